//! `--out`: files have what the target saw, and a sink that fails is counted and holds nothing up.
//! What servers make of it is held against real ones by `.ci/outputs`.

use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Output};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::SystemTime;

use hyperscale_runtime::summary::{Summary, count_of, rfc3339};
use serde_json::Value;

use super::server::Server;
use super::{hyperscale, text};

/// 150 requests in three seconds, against a threshold that fails.
fn command(folder: &Path, target: &Server, outs: &[&str]) -> Command {
    let plan = format!(
        "base_url: http://{}\nthresholds: {{http_reqs: [count<5, count>5]}}\nworkflows: {{w: {{\
         executor: constant-arrival-rate, rate: 50/s, duration: 3s, max_vus: 150, \
         flow: [{{get: /}}]}}}}",
        target.address
    );
    fs::write(folder.join("plan.yaml"), plan).unwrap();
    let mut command = hyperscale(&["run", "-q", "plan.yaml", "--summary-export", "summary.json"]);
    command.args(outs.iter().flat_map(|out| ["--out", out])).current_dir(folder);
    command
}

fn summary(folder: &Path, output: &Output) -> Summary {
    assert_eq!(output.status.code(), Some(99), "{}", text(&output.stderr));
    serde_json::from_slice(&fs::read(folder.join("summary.json")).unwrap()).unwrap()
}

fn answering(status: u16) -> Server {
    Server::start(move |_| (status, String::new(), String::new()))
}

#[test]
fn lines_add_up_to_what_the_target_saw_and_documents_have_the_thresholds() {
    let (folder, target) = (tempfile::tempdir().unwrap(), answering(200));
    let outs = ["json=-", "csv=seconds.csv", "junit=junit.xml", "markdown=summary.md"];
    let (mut command, began) = (command(folder.path(), &target, &outs), rfc3339(SystemTime::now()));
    let output = command.args(["--summary", "disabled"]).output().unwrap();
    let (summary, seen) = (summary(folder.path(), &output), target.requests().len() as u64);
    let read = |name| fs::read_to_string(folder.path().join(name)).unwrap();

    let lines = text(&output.stdout);
    let lines = Vec::from_iter(lines.lines().map(|line| line.parse::<Value>().unwrap()));
    let requests = Vec::from_iter(lines.iter().map(|line| line["requests"].as_u64().unwrap()));
    let windows = summary.results.workflows[0].windows.iter();
    assert_eq!(requests, Vec::from_iter(windows.map(|window| window.requests)));
    assert_eq!([requests.iter().sum(), count_of(&summary.results.metrics, "http_reqs")], [seen; 2]);
    let times = Vec::from_iter(lines.iter().map(|line| line["time"].as_str().unwrap()));
    assert!(times.is_sorted() && times[0] > began.as_str(), "{began}: {times:?}");
    let csv = read("seconds.csv");
    let column = Vec::from_iter(csv.lines().map(|row| row.split(',').nth(9).unwrap()));
    assert_eq!(column.join(" "), format!("requests {requests:?}").replace(['[', ']', ','], ""));
    assert!(summary.outputs.iter().map(|of| of.sent).eq([requests.len() as u64; 2]));

    assert!(read("junit.xml").contains(r#"tests="4" failures="1" errors="0""#));
    assert!(read("summary.md").contains(&format!("| **http_reqs** | {seen} |")));
}

#[test]
fn sinks_that_fail_are_counted_exactly_and_no_credential_is_shown() {
    let (folder, target) = (tempfile::tempdir().unwrap(), answering(200));
    let mute = TcpListener::bind("127.0.0.1:0").unwrap();
    let echoing = Server::start(|request| (401, String::new(), format!("{request:?}")));
    let attempts = AtomicU32::new(0);
    let restarting = Server::start(move |_| {
        let is_back = attempts.fetch_add(1, Ordering::Relaxed) > 0;
        (if is_back { 204 } else { 503 }, String::new(), String::new())
    });
    let outs = [
        &format!("prometheus=http://me:hunter2@{}/hunter3", restarting.address),
        &format!("otlp=http://{}?key=hunter4", echoing.address),
        &format!("otlp=http://me:hunter5@{}", mute.local_addr().unwrap()),
        "prometheus=http://me:hunter6@127.0.0.1:9",
        "csv=/dev/full",
    ];
    let mut command = command(folder.path(), &target, &outs);
    command.env("OTEL_EXPORTER_OTLP_HEADERS", "Authorization=Bearer%20hunter7");
    let output = command.env("RUST_LOG", "trace").output().unwrap();
    let summary = summary(folder.path(), &output);

    let metrics = &summary.results.metrics;
    let [issued, dropped] = ["http_reqs", "dropped_iterations"].map(|of| count_of(metrics, of));
    assert_eq!((issued, issued + dropped), (target.requests().len() as u64, 150));
    let (writes, rows) = (echoing.requests().len(), summary.results.workflows[0].windows.len());
    let counts = summary.outputs.iter().map(|of| (of.sent as usize, of.dropped as usize));
    let lost = (0, writes);
    assert_eq!(Vec::from_iter(counts), [(writes, 0), lost, lost, lost, (0, rows)]);
    assert_eq!(restarting.requests().len(), writes + 1);
    assert_eq!(restarting.requests()[0].header("authorization"), "Basic bWU6aHVudGVyMg==");
    assert_eq!(echoing.requests()[0].header("authorization"), "Bearer hunter7");

    let printed = text(&output.stdout);
    let full = format!("output csv=/dev/full dropped {rows} of {rows} rows");
    assert!(printed.contains(&full) && printed.contains("401 Unauthorized"), "{printed}");
    let everything = format!("{printed}{}{summary:?}", text(&output.stderr));
    let leak = everything.lines().find(|line| line.contains("hunter") || line.contains("bWU6aH"));
    assert_eq!(leak, None);
}
