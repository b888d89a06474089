//! The JSON Schema of plans, for editors: derived from the types that read them, with their
//! comments as descriptions. A comment that ends in ``Default: `x`.`` gives the default.
//!
//! It knows shapes, and not which options go together or what a notation says: `check` does. Where
//! it cannot tell it lets pass, since an editor that marks good plans is switched off.

use std::borrow::Cow;

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Value, json};

use super::{
    RawCapture, RawContent, RawDatacenters, RawDuration, RawGateLoss, RawHttpVersion, RawJson,
    RawMap, RawNames, RawPart, RawPlan, RawRate, RawSize, RawStage, RawStages, RawStatus, RawThink,
    RawThreshold, RawTlsVersion, RawTlsVersions,
};
use crate::plan::Pem;

/// `${env.NAME}` may stand for any value.
const FILLED: &str = r"\$\{env\.";
/// k6's names, which are read as well and not offered.
const ALIASES: &str = "[a-z][A-Z]|^(rps|metadata)$";

/// The schema, in draft 7, which is what editors of YAML read.
pub fn schema() -> Value {
    let settings = SchemaSettings::draft07().with_transform(RecursiveTransform(as_it_is_read));
    let mut schema = settings.into_generator().into_root_schema_for::<RawPlan>();
    schema.insert("title".to_owned(), "Hyperscale plan".into());
    schema.insert("required".to_owned(), json!(["workflows"]));
    schema.to_value()
}

/// The reader of plans takes more than serde's types say.
fn as_it_is_read(schema: &mut Schema) {
    let Some(schema) = schema.as_object_mut() else { return };
    if let Some(said) = schema.get("description").and_then(Value::as_str) {
        let said = said.replace('\n', " ");
        let default = said.split_once("Default: `").and_then(|(_, rest)| rest.strip_suffix("`."));
        let default = default.map(|text| text.parse().unwrap_or_else(|_| Value::from(text)));
        schema.extend(default.map(|value| ("default".to_owned(), value)));
        schema.insert("description".to_owned(), said.into());
    }
    if schema.get("additionalProperties") == Some(&Value::Bool(false)) {
        schema.insert("patternProperties".to_owned(), json!({ ALIASES: true }));
    }
    let kinds = schema.get("type").cloned().unwrap_or_default();
    let kind = kinds.get(0).unwrap_or(&kinds).as_str();
    match kind.filter(|_| !schema.contains_key("pattern")) {
        Some("string") => {
            schema.insert("type".to_owned(), json!(["string", "number", "boolean", "null"]));
            if let Some(words) = schema.remove("enum") {
                let others = json!({ "type": "string", "pattern": format!("{FILLED}|[a-z][A-Z]") });
                schema.insert("anyOf".to_owned(), json!([{ "enum": words }, others]));
            }
        }
        Some(kind @ ("integer" | "boolean")) => {
            schema.remove("format");
            schema.insert("type".to_owned(), json!([kind, "string", "null"]));
            schema.insert("pattern".to_owned(), format!(r"{FILLED}|^(\d+|true|false)$").into());
        }
        Some(_) | None => {}
    }
}

/// Types that read themselves, each with the forms that it takes.
macro_rules! notations {
    ($of:ident; $($type:ident => $schema:expr,)*) => {$(
        impl JsonSchema for $type {
            fn schema_name() -> Cow<'static, str> {
                stringify!($type).into()
            }

            #[allow(unused_variables, reason = "only some are made of others")]
            fn json_schema($of: &mut SchemaGenerator) -> Schema {
                $schema
            }
        }
    )*};
}

notations! { of;
    Pem => text(&["client.pem"]),
    RawDuration => json_schema!({
        "type": ["string", "integer"],
        "maximum": 0,
        "pattern": format!(r"{FILLED}|^\s*[0-9.]"),
        "examples": ["500ms", "30s", "1h30m"],
    }),
    RawRate => text(&["500/s", "30/m"]),
    RawThink => text(&["1s", "1s..3s", "exponential(2s)", "normal(2s, 500ms)"]),
    RawSize => text(&["64MiB"]),
    RawHttpVersion => text(&["auto", "1.1", "2"]),
    RawStatus => either([text(&["2xx", "200..299"]), of.subschema_for::<Vec<String>>()]),
    RawNames => either([text(&[]), of.subschema_for::<Vec<String>>()]),
    RawJson => json_schema!({}),
    RawStages => either([of.subschema_for::<Vec<RawStage>>(), text(&["30s:10, 1m:100"])]),
    RawDatacenters => either([of.subschema_for::<RawNames>(), of.subschema_for::<RawMap<u32>>()]),
    RawGateLoss => either([
        text(&["finish"]),
        fields([("stop_after", of.subschema_for::<RawDuration>())]),
    ]),
    RawTlsVersions => either([
        of.subschema_for::<RawTlsVersion>(),
        fields(["min", "max"].map(|end| (end, of.subschema_for::<RawTlsVersion>()))),
    ]),
    RawCapture => either([
        text(&["$.id", "header:Location", "cookie:sid", r"regex:id=(\d+)", "css:h1"]),
        fields([("from", text(&[])), ("all", of.subschema_for::<bool>()), ("default", text(&[]))]),
    ]),
    RawThreshold => either([
        text(&["p(95)<200", "rate<0.01", "count>=500"]),
        fields([
            ("threshold", text(&["p(95)<200"])),
            ("abort_on_fail", of.subschema_for::<bool>()),
            ("delay_abort_eval", of.subschema_for::<RawDuration>()),
            ("over", of.subschema_for::<RawDuration>()),
        ]),
    ]),
    RawContent => content(&[]),
    RawPart => content(&["filename", "type"]),
}

impl<T: JsonSchema> JsonSchema for RawMap<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        format!("MapOf{}", T::schema_name()).into()
    }

    fn json_schema(of: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "object", "additionalProperties": of.subschema_for::<T>() })
    }
}

fn text(examples: &[&str]) -> Schema {
    json_schema!({ "type": "string", "examples": examples })
}

fn either(forms: [Schema; 2]) -> Schema {
    json_schema!({ "anyOf": forms })
}

fn fields<'a>(all: impl IntoIterator<Item = (&'a str, Schema)>) -> Schema {
    let all: Value = all.into_iter().collect();
    json_schema!({ "type": "object", "properties": all, "additionalProperties": false })
}

fn content(more: &[&str]) -> Schema {
    let names = ["file", "base64", "stored", "text"].iter().chain(more);
    let texts = names.map(|name| (*name, text(&[])));
    either([text(&[]), fields(texts.chain([("json", json_schema!({}))]))])
}
