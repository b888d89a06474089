//! Descriptions of APIs, and the requests that come of them.

use std::fs;

use super::{Desk, content, has_all, has_none, lines};

const PETS: &str = r##"
openapi: 3.1.0
servers:
  - {url: "http://{host}/v1/", variables: {host: {default: "HOST"}}}
  - url: https://staging.example
security: [{mutual: []}, {oauth: [read]}]
paths:
  /pets/{petId}:
    parameters: [{name: petId, in: path, schema: {type: integer, exclusiveMinimum: 6}}]
    delete: {security: [{key: [], login: []}]}
    patch: {deprecated: true}
  /pets:
    post:
      summary: "Adds a pet\nworkflows: none"
      requestBody: {$ref: "#/components/requestBodies/Pet"}
      responses:
        201: {content: {application/json: {schema: {$ref: "pet.yaml#/Pet"}}}}
    get:
      security: []
      parameters:
        - &list {name: tag, in: query, example: [a b, "${vu}"]}
        - {<<: *list, name: ids, explode: false}
        - {name: f, in: query, style: deepObject, example: {a: {b: 1}}}
        - {name: limit, in: query, schema: {type: integer}}
        - {name: X-Trace, in: header, required: true, schema: {type: string, format: uuid}}
        - $ref: "../outside.yaml#/Leak"
  /photos:
    put:
      requestBody:
        content:
          multipart/form-data:
            schema: {properties: {photo: {type: string, format: binary}, size: {enum: [s, m]}}}
components:
  requestBodies:
    Pet: {content: {application/xml: {}, application/json: {schema: {$ref: "pet.yaml#/Pet"}}}}
  securitySchemes:
    mutual: {type: mutualTLS}
    oauth: {type: oauth2, flows: {clientCredentials: {tokenUrl: "https://sso.example/token"}}}
    key: {type: apiKey, in: query, name: k}
    login: {type: http, scheme: Basic}
"##;

const PET: &str = r##"
Pet:
  allOf:
    - $ref: "#/Named"
    - required: [price]
      properties:
        id: {type: integer, readOnly: true}
        price: {type: number, example: 1.10}
        mother: {$ref: "#/Pet"}
        young: {type: array, items: {$ref: "#/Pet"}}
        chip: {type: [string, "null"], pattern: '^[A-Z]{2}\d+$', minLength: 5}
        kind:
          oneOf: [{$ref: "#/Cat"}, {type: string}]
          discriminator: {propertyName: is, mapping: {cat: "#/Cat"}}
Named: {properties: {name: {type: string, maxLength: 3}}}
Cat: {properties: {is: {type: string}, lives: {type: integer, minimum: 5, multipleOf: 3}}}
"##;

#[test]
fn every_operation_is_sent_with_values_that_fit() {
    let server = content();
    let desk = Desk::with(&[("in", &PETS.replace("HOST", &server.address)), ("pet.yaml", PET)]);
    let (plan, said) = desk.import("openapi in");
    has_all(&said, &["secrets to give as HYPERSCALE_SECRET_NAME: OAUTH, KEY, LOGIN"]);
    has_all(&plan, &["another server: https://staging.example", "from https://sso.example/token"]);
    has_all(
        &plan,
        &["# Adds a pet\n", "not sent: limit.", "deprecated:\n#   PATCH /pets/{petId}\n"],
    );
    has_all(&plan, &["# capture: {pet_id: $.id}", "`petId` in the path is `${pet_id}`, from POST"]);
    has_all(
        &plan,
        &["name: DELETE /pets/{petId}\n", "#   ../outside.yaml#/Leak\n", "`photo` of PUT"],
    );
    for (name, value) in [("OAUTH", "t"), ("KEY", "a&b"), ("LOGIN", "ann:pw")] {
        desk.write(&format!("secrets/{name}"), value);
    }
    let sent = desk.sent(&server, "");
    let query = "tag=a%20b&tag=%24%7Bvu%7D&ids=a%20b,%24%7Bvu%7D&f%5Ba%5D%5Bb%5D=1";
    let list = format!("GET /v1/pets?{query}");
    assert_eq!(
        lines(&sent),
        ["POST /v1/pets", &list, "PUT /v1/photos", "DELETE /v1/pets/7?k=a%26b"]
    );
    let who = Vec::from_iter(sent.iter().map(|request| request.header("authorization")));
    assert_eq!(who, ["Bearer t", "", "Bearer t", "Basic YW5uOnB3"]);
    let pet =
        r#"{"name":"str","price":1.10,"young":[],"chip":"AA111","kind":{"is":"cat","lives":6}}"#;
    assert_eq!([&sent[0].body, sent[0].header("accept")], [pet, "application/json"]);
    assert_eq!(sent[1].header("x-trace").len(), 36);
    has_all(&sent[2].body, &["name=\"photo\"; filename=", "name=\"size\"\r\n\r\ns\r\n"]);
}

#[test]
fn swagger_has_its_own_words_for_the_same() {
    let api = r##"{"swagger": "2.0", "basePath": "/api", "consumes": ["application/xml"],
      "securityDefinitions": {"k": {"type": "apiKey", "in": "header", "name": "X-K"}},
      "definitions": {"Order": {"properties": {
        "no": {"type": "string", "example": 12, "xml": {"attribute": true}},
        "items": {"type": "array", "items": {"default": "a<b", "xml": {"name": "i"}},
          "xml": {"wrapped": true}}}}},
      "paths": {"/orders": {
        "post": {"tags": ["shop"], "security": [{"k": []}], "parameters": [
          {"name": "b", "in": "body", "schema": {"$ref": "#/definitions/Order"}}]},
        "put": {"tags": ["shop"], "parameters": [
          {"name": "on", "in": "query", "required": true, "type": "string", "format": "date"},
          {"name": "n", "in": "formData", "type": "array", "minItems": 2,
           "collectionFormat": "pipes", "items": {"type": "integer"}}]},
        "get": {"tags": ["admin"]}}}}"##;
    let (server, desk) = (content(), Desk::with(&[("in", api)]));
    let (plan, _) = desk.import("openapi in --tag shop");
    has_all(&plan, &["`-e BASE_URL=https://HOST/api`", "#   GET /orders\n"]);
    desk.write("secrets/K", "key");
    let sent = desk.sent(&server, &format!("-e BASE_URL=http://{}/api", server.address));
    assert_eq!(lines(&sent), ["POST /api/orders", "PUT /api/orders?on=2025-01-31"]);
    let order = r#"<Order no="12"><items><i>a&lt;b</i></items></Order>"#;
    assert_eq!([&sent[0].body, sent[0].header("x-k"), &sent[1].body], [order, "key", "n=1%7C1"]);
    has_none(&desk.import("openapi in --method GET").0, &["post:", "put:", "changes data"]);
}

#[test]
fn a_reference_does_not_read_files_that_are_not_the_documents() {
    let outside = tempfile::tempdir().unwrap();
    let far = outside.path().join("far.yaml");
    let leak = "{name: a, in: query, example: LEAKED}";
    fs::write(&far, leak).unwrap();
    let parameters = format!("[$ref: '{}', $ref: .hidden]", far.display());
    let api = format!("openapi: 3.0.0\npaths: {{/a: {{get: {{parameters: {parameters}}}}}}}");
    let (plan, _) = Desk::with(&[("in", &api), (".hidden", leak)]).import("openapi in");
    has_none(&plan, &["LEAKED"]);
    has_all(&plan, &["#   .hidden\n", "far.yaml\n"]);
}

#[test]
fn many_operations_and_schemas_that_all_name_each_other_make_a_plan() {
    let all = Vec::from_iter((0..30).map(|n| format!("p{n}: {{$ref: '#/s/{n}'}}"))).join(", ");
    let names = Vec::from_iter((0..30).map(|n| format!("p{n}"))).join(", ");
    let schemas = (0..30).map(|_| format!("- {{required: [{names}], properties: {{{all}}}}}\n"));
    let paths = String::from_iter((0..300).map(|n| format!("  /{n}: {{get: {{}}}}\n")));
    let post = "{post: {requestBody: {content: {application/json: {schema: {$ref: '#/s/0'}}}}}}";
    let api =
        format!("openapi: 3.0.0\ns:\n{}paths:\n{paths}  /all: {post}", String::from_iter(schemas));
    let desk = Desk::with(&[("in", &api)]);
    has_all(&desk.import("openapi in").1, &["301 requests imported"]);
    has_all(&super::text(&desk.ran("validate plan.yaml").stdout), &["main, main-2 against"]);
}
