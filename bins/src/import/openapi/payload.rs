//! The body of an operation, in the first of its types that can be made: JSON, a form, parts,
//! XML, or any other as a text.

use super::operation::Operation;
use super::parameter::{Parameter, described, exploded, written};
use super::references::References;
use super::sample::Schema;
use crate::import::body::{Body, Content, FORM, JSON, Part, essence, is_json};
use crate::import::json::Json;
use crate::import::template::literal;

const PARTS: &str = "multipart/form-data";

/// The body and its `Content-Type`, if it has one.
pub(super) fn body(
    operation: &Operation<'_>,
    parameters: &[Parameter<'_>],
) -> Option<(Body, String)> {
    let references = operation.references;
    let content = &references.resolved(&operation.raw["requestBody"])["content"];
    if let Some((kind, media)) = content.members().iter().min_by_key(|(kind, _)| rank(kind)) {
        return Some(of_media(references, kind, references.resolved(media)));
    }
    let consumes: Vec<_> = operation.nearest("consumes").items().iter().map(Json::text).collect();
    if let Some(body) = parameters.iter().find(|parameter| parameter.place() == "body") {
        let kind = consumes.into_iter().min_by_key(|kind| rank(kind));
        return Some(of_media(references, kind.unwrap_or(JSON), body.raw));
    }
    let fields: Vec<_> = parameters.iter().filter(|of| of.place() == "formData").collect();
    let is_file = |field: &Parameter<'_>| field.raw["type"].text() == "file";
    fields.first()?;
    if !fields.iter().any(|of| is_file(of))
        && (consumes.contains(&FORM) || !consumes.contains(&PARTS))
    {
        let fields: Vec<_> = fields.iter().flat_map(|field| field.fields()).collect();
        return Some((form(&fields), FORM.to_owned()));
    }
    let parts = fields.iter().flat_map(|field| {
        field.fields().into_iter().map(|(name, text)| part(&name, &text, is_file(field)))
    });
    Some((Body::Parts(parts.collect()), String::new()))
}

/// Which of several types is taken: the lowest.
pub(super) fn rank(kind: &str) -> u8 {
    match essence(kind).as_str() {
        JSON => 0,
        kind if is_json(kind) || kind == "*/*" => 1,
        FORM => 2,
        PARTS => 3,
        _ => 4,
    }
}

fn of_media(references: &References, kind: &str, media: &Json) -> (Body, String) {
    let (value, schema) =
        (described(references, media), Schema::new(references, &[&media["schema"]]));
    let kind = match essence(kind).as_str() {
        "*/*" | "application/*" | "application/*+json" if !schema.is_file() => JSON,
        kind if kind.contains('*') => "application/octet-stream",
        _ => kind,
    };
    let text = match (essence(kind).as_str(), &value) {
        (FORM, Json::Map(members)) => {
            let fields = members.iter().flat_map(|(name, value)| exploded(name, value, true));
            return (form(&Vec::from_iter(fields)), FORM.to_owned());
        }
        (PARTS, Json::Map(_)) => return (parts(references, &value, &schema, media), String::new()),
        // An example is often the text of JSON, and not its value.
        (kind, Json::Text(text)) if is_json(kind) && text.trim_start().starts_with(['{', '[']) => {
            text.clone()
        }
        (kind, _)
            if is_json(kind) && media["schema"].given().is_none() && value.text() == "string" =>
        {
            "{}".into()
        }
        (kind, _) if is_json(kind) => value.to_string(),
        (kind, Json::Map(_) | Json::List(_)) if kind.ends_with("xml") => {
            xml(references, schema.name().unwrap_or("root"), &value, &schema)
        }
        _ => value.plain(),
    };
    (Body::of(&literal(&text), kind), literal(kind))
}

fn form(fields: &[(String, String)]) -> Body {
    let text = written(fields).join("&").replace("%20", "+");
    Body::of(&text, FORM)
}

fn parts(references: &References, value: &Json, schema: &Schema<'_>, media: &Json) -> Body {
    let mut parts = Vec::new();
    for (name, value) in value.members() {
        let property = property(references, schema, name);
        let is_file =
            property.is_file() || Schema::new(references, &[property.said("items")]).is_file();
        let said = media["encoding"][name.as_str()]["contentType"].text().split(',').next();
        let said = said.filter(|kind| !kind.is_empty() && !kind.contains('*'));
        for value in if let Json::List(items) = value { items } else { std::slice::from_ref(value) }
        {
            let mut part = part(name, &value.plain(), is_file);
            let kind = said.or(matches!(value, Json::Map(_)).then_some(JSON));
            part.kind = kind.map(literal).or(part.kind);
            parts.push(part);
        }
    }
    Body::Parts(parts)
}

/// A file is left empty, which has it listed as one to name.
fn part(name: &str, text: &str, is_file: bool) -> Part {
    Part {
        name: literal(name),
        content: Content::Text(if is_file { String::new() } else { literal(text) }),
        filename: is_file.then(|| "file".to_owned()),
        kind: is_file.then(|| "application/octet-stream".to_owned()),
    }
}

fn property<'a>(references: &'a References, schema: &Schema<'a>, name: &str) -> Schema<'a> {
    let found = schema.properties().into_iter().find(|(known, _)| *known == name);
    Schema::new(references, &found.map(|(_, schemas)| schemas).unwrap_or_default())
}

/// A value as the elements that its schema's `xml` says; prefixes of namespaces are left out.
fn xml<'a>(references: &'a References, name: &str, value: &Json, schema: &Schema<'a>) -> String {
    let escaped =
        |text: &str| text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;");
    let said = schema.said("xml");
    let own = said["name"].given().map_or(name, Json::text);
    let space = said["namespace"].given().map(|of| format!(" xmlns=\"{}\"", escaped(of.text())));
    let (mut attributes, mut within) = (space.unwrap_or_default(), String::new());
    match value {
        Json::List(items) => {
            let item = Schema::new(references, &[schema.said("items")]);
            within.extend(items.iter().map(|value| xml(references, name, value, &item)));
            if !said["wrapped"].is_true() {
                return within;
            }
        }
        Json::Map(members) => {
            for (name, value) in members {
                let property = property(references, schema, name);
                let said = property.said("xml");
                if said["attribute"].is_true() {
                    let name = said["name"].given().map_or(name.as_str(), Json::text);
                    attributes.push_str(&format!(" {name}=\"{}\"", escaped(&value.plain())));
                } else {
                    within.push_str(&xml(references, name, value, &property));
                }
            }
        }
        _ => within = escaped(&value.plain()),
    }
    format!("<{own}{attributes}>{within}</{own}>")
}
