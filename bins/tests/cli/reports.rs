//! What is kept of runs says what their target saw, and can be compared.

use std::fs;
use std::time::Duration;

use super::server::Server;
use super::{hyperscale, text};

#[test]
fn the_timeline_of_a_report_has_every_request_and_no_token() {
    let server = Server::start(|_| (200, String::new(), String::new()));
    let file = tempfile::NamedTempFile::new().unwrap();
    let load = ["bench", "-c3", "-z2500ms", "-w", "-H", "X-Token: hunter2", &server.address];
    assert!(hyperscale(&load).arg("--report").arg(file.path()).output().unwrap().status.success());
    let page = fs::read_to_string(file.path()).unwrap();
    let workflow = hyperscale_runtime::report::read(&page).unwrap().results.workflows.remove(0);
    let requests: u64 = workflow.windows.iter().map(|window| window.requests).sum();
    assert_eq!((requests, workflow.windows[0].vus), (server.requests().len() as u64, 3));
    assert!(page.contains("3 VUs for 2500ms") && !page.contains("hunter2"));
}

#[test]
fn the_action_finds_a_release_that_is_worse() {
    let [before, after] = [200, 503].map(|status| {
        Server::start(move |request| {
            std::thread::sleep(Duration::from_millis(1));
            (if request.path == "/1" { status } else { 200 }, String::new(), String::new())
        })
    });
    let folder = tempfile::tempdir().unwrap();
    let plan = "base_url: ${env.BASE_URL}\nworkflows: {w: {executor: shared-iterations, \
                iterations: 100, flow: [{get: '/${iteration % 2}'}]}}";
    fs::write(folder.path().join("plan.yaml"), plan).unwrap();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../.github/actions/load-test/compare.sh");
    let programs = std::path::Path::new(env!("CARGO_BIN_EXE_hyperscale")).parent().unwrap();
    let [before, after] = [before, after].map(|server| format!("http://{}", server.address));
    let output = std::process::Command::new(script)
        .args(["plan.yaml", &before, &after, "3", "out"])
        .env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap()))
        .current_dir(&folder)
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(99), "{}", text(&output.stderr));
    let posted = fs::read_to_string(folder.path().join("out/comparison.md")).unwrap();
    assert!(posted.contains("| http_req_failed | 0.00% | 50.00% | +50pt |"), "{posted}");
}
