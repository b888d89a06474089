//! Outputs of a cluster: who sees which job, and what they have when its gate dies.

use std::fs;
use std::process::Stdio;

use serde_json::{Value, json};

use super::access::call;
use crate::fleet::{Fleet, LIMIT};
use crate::harness::{counter, until};

#[test]
fn a_scrape_has_a_tenants_jobs_only_and_a_watchers_lines_outlive_the_gate() {
    let (mut fleet, folder) = (Fleet::new(3), tempfile::tempdir().unwrap());
    let (results, lines) = (folder.path().join("results"), folder.path().join("seconds.jsonl"));
    let out = format!("--out=markdown={}", results.display());
    let mut join = fleet.found(0, &["--new", &out]);
    join.push(out);
    (1..3).for_each(|machine| fleet.start(machine, &join));
    fleet.settled(0, 3);
    // Its load would be lost with it, and be in the lines only.
    fleet.said(0, "machines drain m0");
    let [shop, bank] =
        ["shop", "bank"].map(|of| fleet.said(0, &format!("token create {of} --tenant {of}")));
    let plan = fleet.plan("sale", 6);
    let job =
        fleet.said(0, &format!("submit {plan} --gate {} --token {shop}", fleet.addr(0, 7400)));

    let read = |token, path: &str| call(&fleet, token, "get", path, &json!(null));
    let is_shown = |text: &str| text.contains("hyperscale_http_reqs_total{testid=");
    until("it is scraped", LIMIT, || is_shown(&read(&shop, "/v1/metrics").1).then_some(()));
    assert_eq!(read(&bank, "/v1/metrics"), (200, String::new()));
    assert_eq!(read(&bank, &format!("/v1/jobs/{job}/reading")).0, 404);
    assert!(!read(&bank, "/metrics").1.contains("sale"));

    let watch = format!("watch {job} -q --summary json --out json={}", lines.display());
    let mut watch = fleet.command(1).args(watch.split(' ')).stdout(Stdio::piped()).spawn().unwrap();
    until("a line is written", LIMIT, || (fs::metadata(&lines).ok()?.len() > 0).then_some(()));
    fleet.kill(0);
    let result: Value = serde_json::from_reader(watch.stdout.take().unwrap()).unwrap();
    watch.wait().unwrap();

    let (mut second, mut requests) = (json!(0), 0);
    for line in fs::read_to_string(&lines).unwrap().lines() {
        let line: Value = line.parse().unwrap();
        assert_eq!(line["from"], second);
        (second, requests) = (line["until"].clone(), requests + line["requests"].as_u64().unwrap());
    }
    assert_eq!(requests, counter(&result, "http_reqs"), "{result}");
    let document = results.join(format!("{job}.md"));
    let document = until("the next gate has written", LIMIT, || fs::read_to_string(&document).ok());
    assert!(document.contains(&format!("| **http_reqs** | {requests} |")), "{document}");
    let sent = || [1, 2].map(|of| fleet.metric(of, "output_sent_total", "markdown"));
    until("one gate counts it", LIMIT, || (sent().iter().sum::<f64>() == 1.0).then_some(()));
}
