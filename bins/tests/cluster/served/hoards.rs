//! What tenants can make a machine keep: jobs, plans, updates, and what a VU fills in.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use hyperscale_runtime::trust::{Anchor, Secret, client_of_gates};
use reqwest::{Client, RequestBuilder, Response};
use serde_json::{Value, json};

use crate::fleet::{Fleet, LIMIT};
use crate::harness::{counter, until};

/// Somebody with a token, at the gate of a cluster of one machine.
#[derive(Clone)]
struct Tenant {
    client: Client,
    token: String,
    gate: SocketAddr,
}

impl Tenant {
    fn of_new_cluster() -> (Fleet, Self) {
        let mut fleet = Fleet::new(1);
        fleet.found(0, &["--new"]);
        fleet.settled(0, 1);
        let token = fleet.said(0, "token create greedy --tenant greedy");
        let client = client_of_gates(Anchor::Pinned(token.parse::<Secret>().unwrap().pin()));
        let (client, gate) = (client.unwrap().no_proxy().build().unwrap(), fleet.addr(0, 7400));
        (fleet, Self { client, token, gate })
    }

    fn url(&self, path: &str) -> String {
        format!("https://{}{path}", self.gate)
    }

    /// Asks until it is not told to wait.
    async fn insist(&self, request: RequestBuilder) -> Response {
        loop {
            let again = request.try_clone().unwrap().bearer_auth(&self.token);
            let response = again.send().await.unwrap();
            if ![429, 503].contains(&response.status().as_u16()) {
                return response.error_for_status().unwrap();
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Gives the job's path.
    async fn submit(&self, key: usize, plan: &Value) -> String {
        let request = self.client.post(self.url("/v1/jobs")).header("idempotency-key", key);
        let made = self.insist(request.json(plan)).await;
        made.headers()["location"].to_str().unwrap().to_owned()
    }

    /// Submits so many jobs, and cancels each at once. A tenant may submit only fifty in a burst.
    fn churn(&self, fleet: &Fleet, jobs: usize, plan: &Value) {
        for first in (0..jobs).step_by(50) {
            let token = fleet.said(0, &format!("token create t{first} --tenant t{first}"));
            let (who, plan) = (Self { token, ..self.clone() }, plan.clone());
            fleet.within(async move {
                for key in first..first + 50 {
                    let job = who.submit(key, &plan).await;
                    who.insist(who.client.post(who.url(&format!("{job}/cancel")))).await;
                }
            });
        }
    }
}

fn plan(flow: Vec<Value>) -> Value {
    let workflow = json!({"executor": "constant-vus", "vus": 1, "duration": "10m", "flow": flow});
    json!({"base_url": "demo", "workflows": {"w": workflow}})
}

fn bytes_below(path: &Path) -> u64 {
    match path.read_dir() {
        Ok(entries) => entries.flatten().map(|entry| bytes_below(&entry.path())).sum(),
        Err(_) => path.metadata().map_or(0, |file| file.len()),
    }
}

#[test]
fn a_thousand_jobs_of_others_leave_a_tenant_its_only_one() {
    let (fleet, greedy) = Tenant::of_new_cluster();
    let other = fleet.said(0, &format!("submit {}", fleet.plan("other", 1)));
    fleet.judged(0, &other, "other", 1);
    greedy.churn(&fleet, 1_100, &plan(vec![json!({"think": "1s"}), json!({"get": "/"})]));
    let listed = until("the oldest are gone", LIMIT, || {
        let listed = fleet.said(0, "status");
        (listed.matches("cancelled").count() >= 999).then_some(listed)
    });
    assert!(listed.matches("cancelled").count() < 1_100);
    assert!(listed.split_whitespace().any(|word| word == other), "{other} is gone");
}

#[test]
fn large_plans_that_have_ended_leave_the_journals() {
    let (fleet, greedy) = Tenant::of_new_cluster();
    let step = json!({"post": "/", "body": "x".repeat(60_000)});
    let flow = [vec![json!({"think": "1m"})], vec![step; 32]].concat();
    greedy.churn(&fleet, 100, &plan(flow));
    until("less than the plans is kept", LIMIT, || {
        (bytes_below(&fleet.folder(0)) < 120 << 20).then_some(())
    });
}

#[test]
fn watchers_that_never_read_are_few_and_keep_no_cancel_waiting() {
    let (fleet, greedy) = Tenant::of_new_cluster();
    let steps = (0..250).map(|n| json!({"get": format!("/?n={n}")}));
    let plan = plan(steps.chain([json!({"think": "1s"})]).collect());
    let (job, watchers) = fleet.within(async move {
        let job = greedy.submit(0, &plan).await;
        tokio::time::sleep(Duration::from_secs(3)).await;
        let watch = greedy.client.get(greedy.url(&format!("{job}/updates")));
        let watch = watch.bearer_auth(&greedy.token);
        (job, join_all((0..400).map(|_| watch.try_clone().unwrap().send())).await)
    });
    assert_eq!(watchers.iter().flatten().filter(|answer| answer.status() == 200).count(), 64);
    let job = job.rsplit('/').next().unwrap();
    fleet.said(0, &format!("cancel {job}"));
    assert!(fleet.refused(0, &format!("watch {job} --quiet")).contains("CANCELLED"));
    assert!(fleet.resident(0) < 400 << 10, "{} KiB", fleet.resident(0));
}

#[test]
fn a_body_that_repeats_a_value_beyond_its_bound_is_not_sent() {
    let (fleet, _) = Tenant::of_new_cluster();
    let flow = json!([
        {"set": {"a": "x".repeat(20_000)}},
        {"set": {"b": "${a}".repeat(50)}},
        {"post": "/", "body": "${b}".repeat(250)},
    ]);
    let workflow = json!({"executor": "per-vu-iterations", "vus": 1, "flow": flow});
    let plan = json!({"base_url": "demo", "workflows": {"w": workflow}});
    let plan = fleet.file("repeats.json", &plan.to_string());
    let job = fleet.said(0, &format!("submit {plan}"));
    let output = fleet.tried(0, &format!("watch {job} --quiet --summary json"));
    let result: Value = serde_json::from_slice(&output.stdout).expect("a summary");
    assert!(result["results"]["errors"].to_string().contains("more than 16 MiB"), "{output:?}");
    assert_eq!(counter(&result, "data_sent"), 0);
}

#[test]
fn a_scrape_has_only_so_much_of_a_tenant_and_unread_answers_are_counted() {
    let (fleet, greedy) = Tenant::of_new_cluster();
    let step = |n| json!({"get": "/", "name": format!("{n:0>100}")});
    let flow: Vec<_> = (0..250).map(step).collect();
    let workflow = json!({"executor": "per-vu-iterations", "vus": 1, "flow": flow});
    let workflows = json!({"a": workflow, "b": workflow, "c": workflow, "d": workflow});
    let plan = json!({"base_url": "demo", "workflows": workflows});
    for key in 0..4 {
        let (greedy, plan) = (greedy.clone(), plan.clone());
        let job = fleet.within(async move { greedy.submit(key, &plan).await });
        fleet.tried(0, &format!("watch {} --quiet", job.rsplit('/').next().unwrap()));
    }
    let (text, unread) = fleet.within(async move {
        let scrape = greedy.client.get(greedy.url("/v1/metrics")).bearer_auth(&greedy.token);
        let text = scrape.try_clone().unwrap().send().await.unwrap().text().await.unwrap();
        (text, join_all((0..10).map(|_| scrape.try_clone().unwrap().send())).await)
    });
    assert!(text.contains("\nhyperscale_jobs_left_out "), "{} bytes", text.len());
    assert!(unread.iter().flatten().any(|answer| answer.status() == 429));
}
