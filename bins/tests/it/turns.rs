//! `hyperscale run` tells what happened: workflows that took turns lived in turn.

use std::fs;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

/// Three workflows that wait for no other by the plan, and can only run alone; and one that never
/// runs.
fn plan() -> Value {
    let workflow = json!({
        "executor": "constant-arrival-rate", "rate": "50/s", "duration": "1s", "max_vus": 10,
        "priority": "exclusive", "flow": [{"name": "home", "get": "/"}],
    });
    let mut never = workflow.clone();
    (never["after"], never["when"]) = (json!(["a"]), json!("failed"));
    json!({
        "name": "turns", "base_url": "demo",
        "workflows": {"a": workflow, "b": workflow, "c": workflow, "never": never},
        "thresholds": {"http_reqs": ["rate>90"], "http_reqs{workflow:never}": ["count>0"]},
    })
}

fn rate(metrics: &Value) -> f64 {
    let metrics = metrics.as_array().unwrap();
    let found = metrics.iter().find(|metric| metric["name"] == "http_reqs").unwrap();
    found["values"]["rate"].as_f64().unwrap()
}

#[test]
fn workflows_in_turn_are_rated_and_seen_in_turn() {
    let dir = tempfile::tempdir().unwrap();
    let [plan_file, export] = ["plan.json", "summary.json"].map(|name| dir.path().join(name));
    fs::write(&plan_file, plan().to_string()).unwrap();
    let mut run = Command::new(env!("CARGO_BIN_EXE_hyperscale"));
    run.args(["run", "-q", "--cores", "1", "--summary-export"]).arg(&export).arg(&plan_file);
    let output = run.stdin(Stdio::null()).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(99), "{text}");
    assert!(text.contains("count>0: not run"), "{text}");

    let told: Value = serde_json::from_str(&fs::read_to_string(&export).unwrap()).unwrap();
    let results = &told["results"];
    let mut ended = 0.0;
    for workflow in results["workflows"].as_array().unwrap().iter().take(3) {
        let [start, duration] = ["start", "duration"].map(|key| workflow[key].as_f64().unwrap());
        assert!(start >= ended, "{text}");
        ended = start + duration;
    }
    let lived = told["config"]["duration"].as_f64().unwrap();
    assert!((3.0..=ended).contains(&lived), "{lived} of {ended}");
    let overall = rate(&results["metrics"]);
    assert!(overall <= 50.0, "{overall}/s of at most 50/s");
    let judged = results["thresholds"].as_array().unwrap();
    assert_eq!([&judged[0]["ok"], &judged[1]["ok"]], [&json!(false), &Value::Null]);
    assert!((judged[0]["observed"].as_f64().unwrap() - overall).abs() < 1e-5);
}
