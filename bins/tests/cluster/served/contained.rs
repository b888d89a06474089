//! Plans and responses that no bound on their size tames: they end a process, and not the machine.

use std::fs;

use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use super::access::call;
use crate::fleet::{Fleet, LIMIT};
use crate::harness::{counter, until};

fn machine() -> Fleet {
    let mut fleet = Fleet::new(1);
    fleet.found(0, &["--new", "--worker-memory", "256MiB"]);
    fleet.settled(0, 1);
    fleet
}

/// Submits a plan that reads this page once, and waits until the worker is lost for that reason.
fn poison(fleet: &Fleet, page: String, why: &str) -> String {
    let hub = fleet.network.hub();
    let addr = fleet.within(async move {
        let listener = TcpListener::bind((hub, 0)).await.unwrap();
        let addr = listener.local_addr().unwrap();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
            let response =
                format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{page}", page.len());
            stream.write_all(response.as_bytes()).await.unwrap();
        });
        addr
    });
    let plan = format!(
        "base_url: http://{addr}\nworkflows: {{w: {{executor: per-vu-iterations, vus: 1, \
         flow: [{{get: /, capture: {{a: 'css:a'}}}}]}}}}"
    );
    let job = fleet.said(0, &format!("submit {}", fleet.file("poison.yaml", &plan)));
    until(why, LIMIT, || fleet.log(0).contains(why).then_some(()));
    job
}

/// The same gate and manager as from the start run a job that lacks nothing.
fn is_unharmed(fleet: &mut Fleet) {
    let job = fleet.said(0, &format!("submit {}", fleet.plan("after", 1)));
    let result = fleet.judged(0, &job, "after", 1);
    assert_eq!(result["status"], "completed", "{result}");
    assert!(counter(&result, "http_reqs") > 0);
    assert_eq!(fleet.ended(0), None);
    assert_eq!(fleet.metric(0, "election_won", ""), 2.0);
}

#[test]
fn a_page_that_takes_gigabytes_costs_the_worker_alone() {
    let mut fleet = machine();
    // Every paragraph opens it again.
    let bold: String = (0..1_000).map(|n| format!(" a{n:04}")).collect();
    let page = format!("<p><b{bold}>{}", "<p>x".repeat(200_000));
    let job = poison(&fleet, page, "more than 256 MiB");
    let said = fleet.refused(0, &format!("watch {job} --quiet"));
    assert!(said.contains("1 lost"), "{said}");
    is_unharmed(&mut fleet);
    assert_eq!(fleet.metric(0, "worker_restarts", ""), 1.0);
    assert!(fleet.resident(0) < 128 << 10);
}

#[test]
fn a_page_that_takes_minutes_keeps_no_core_and_no_process_outlives_its_machine() {
    let mut fleet = machine();
    poison(&fleet, "<div>".repeat(200_000), "was stuck");
    is_unharmed(&mut fleet);
    let children = fleet.children(0);
    assert_eq!(children.len(), 2, "a worker and a checker");
    fleet.kill(0);
    let lives = |child| {
        let status =
            fs::read_to_string(format!("/proc/{}/status", rustix::process::Pid::as_raw(child)));
        status.is_ok_and(|status| !status.contains("(zombie)"))
    };
    until("they have ended", LIMIT, || (!children.iter().any(|of| lives(Some(*of)))).then_some(()));
}

#[test]
fn a_plan_that_takes_minutes_to_check_is_refused() {
    let mut fleet = machine();
    let token = fleet.said(0, "token create costly");
    let captures = ('a'..='j').map(|name| (name.to_string(), json!(r"regex:\w{200}")));
    let step = json!({"get": "/", "capture": serde_json::Map::from_iter(captures)});
    let workflow = json!({"executor": "per-vu-iterations", "vus": 1, "flow": vec![step; 200]});
    let plan = json!({"base_url": "demo", "workflows": {"w": workflow}});
    let (status, said) = call(&fleet, &token, "post", "/v1/jobs", &plan);
    assert!(status == 422 && said.contains("more than 5 s of a core"), "{status}: {said}");
    is_unharmed(&mut fleet);
}
