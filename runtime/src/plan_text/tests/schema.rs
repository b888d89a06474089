//! The schema agrees with the reader of plans, with the examples, and with their tables.

use hyperscale_core::plan::raw::schema;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::{GOOD, altered, examples};
use crate::plan_text::{parse_and_check, tree};

/// What another hand's validator says of a plan as it is written.
fn judged(text: &str) -> Result<(), String> {
    let (mut compiler, mut all) = (boon::Compiler::new(), boon::Schemas::new());
    compiler.add_resource("plan.json", schema()).unwrap();
    let compiled = compiler.compile("plan.json", &mut all).unwrap();
    all.validate(&written(&tree::read(text).unwrap()), compiled).map_err(|why| format!("{why:#}"))
}

fn written(node: &tree::Node<'_>) -> Value {
    let name = |key| String::deserialize(key).unwrap();
    match &node.value {
        tree::Value::Plain(text) => text.parse().unwrap_or_else(|_| json!(text)),
        tree::Value::Text(text) => json!(text),
        tree::Value::List(items) => items.iter().map(written).collect(),
        tree::Value::Map(entries) => {
            entries.iter().map(|(key, of)| (name(key), written(of))).collect()
        }
    }
}

/// Every field: the type that has it, its name, its schema.
fn fields() -> Vec<(String, String, Value)> {
    let mut types = schema()["definitions"].as_object().unwrap().clone();
    types.insert("RawPlan".to_owned(), schema());
    let own = |(owner, of): (String, Value)| {
        let all = of["properties"].as_object().cloned().into_iter().flatten();
        all.map(move |(name, field)| (owner.clone(), name, field))
    };
    types.into_iter().flat_map(own).collect()
}

#[test]
fn good_plans_pass_and_typing_errors_do_not() {
    for entry in std::fs::read_dir(examples()).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|of| of == "yaml") {
            assert_eq!(judged(&std::fs::read_to_string(&path).unwrap()), Ok(()), "{path:?}");
        }
    }
    assert_eq!([judged(GOOD), judged(&altered("max_vus", "maxVUs"))], [Ok(()), Ok(())]);
    let typed = [
        ("vus: 2", "vsu: 2"),
        ("vus: 2", "vus: many"),
        ("duration: 2m", "duration: 120"),
        ("constant-vus", "constant"),
        ("body: token", "bdoy: token"),
    ];
    for (good, bad) in typed {
        assert!(judged(&altered(good, bad)).is_err(), "{bad}");
    }
}

#[test]
fn every_field_is_described_and_in_the_tables() {
    let tables = std::fs::read_to_string(examples().join("README.md")).unwrap();
    let code = tables.split('`').skip(1).step_by(2);
    let words: Vec<_> =
        code.flat_map(|of| of.split(|c: char| !c.is_alphanumeric() && c != '_')).collect();
    assert!(fields().len() > 120);
    for (owner, name, field) in fields() {
        assert!(field["description"].is_string() && words.contains(&&*name), "{owner}.{name}");
    }
}

#[test]
fn a_default_that_is_written_out_changes_no_plan() {
    let loads = [
        json!({"executor": "shared-iterations"}),
        json!({"executor": "ramping-vus", "stages": "1s:5"}),
        json!({"executor": "ramping-arrival-rate", "stages": "1s:5", "max_vus": 9}),
    ];
    let plans = loads.map(|mut load| {
        (load["flow"], load["after"]) = (json!([{"get": "/"}]), json!("setup"));
        let data = json!({"d": {"columns": ["a"], "rows": [["1"]]}});
        let (url, steps) = ("https://shop.example", &load["flow"]);
        json!({
            "base_url": url, "data": data, "setup": steps, "teardown": steps,
            "workflows": {"w": load},
        })
    });
    let checked = |plan: &Value| parse_and_check(&plan.to_string(), "plan");
    let defaults = fields().into_iter().filter(|(.., field)| !field["default"].is_null());
    let defaults: Vec<_> = defaults.filter(|(owner, ..)| owner != "RawStored").collect();
    assert!(defaults.len() > 25);
    for (owner, name, field) in defaults {
        let at = match owner.as_str() {
            "RawWorkflow" => "/workflows/w",
            "RawStep" => "/workflows/w/flow/0",
            "RawData" => "/data/d",
            _ => "",
        };
        let is_same = plans.iter().any(|plan| {
            let mut said = plan.clone();
            said.pointer_mut(at).unwrap()[&name] = field["default"].clone();
            checked(&said) == Ok(checked(plan).unwrap())
        });
        assert!(is_same, "{owner}.{name}");
    }
}
