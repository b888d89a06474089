//! What the web page costs a browser and a gate. One watcher is a Chromium; the others ask what the
//! page asks, since fifty browsers would leave no core to measure.

use std::time::{Duration, Instant};
use std::{env, fs, thread};

use hyperscale_runtime::trust::{Anchor, client_of_gates};
use reqwest::RequestBuilder;
use sim::scenario::{Cluster as _, Node, Topology};
use tokio::runtime::Runtime;

use crate::browser::Browser;
use crate::real::{Real, runtime_in};

const TOPOLOGY: Topology =
    Topology { gates: 1, datacenters: 1, managers: 1, workers: 1, cores: 2, room: 800 };
const GATE: Node = Node::Gate(0);
const JOBS: usize = 1_000;
/// Frames of more than 50 ms, with their scripts, styles and layout.
const OBSERVE: &str = "window.longest = 0; new PerformanceObserver((all) => all.getEntries()\
    .forEach((one) => longest = Math.max(longest, one.duration)))\
    .observe({ type: 'long-animation-frame' })";

/// The longest frame while a thousand jobs are listed, filtered and opened beside nine watchers.
pub(crate) fn listed() -> String {
    let unlimited = "admission = {submissions_per_10s = 0}";
    let cluster = Real::prepared(TOPOLOGY, |cluster| {
        cluster.edit(GATE, |text| format!("{unlimited}\n{text}"));
    });
    let plan = "workflows: {w: {executor: per-vu-iterations, flow: [get: /]}}";
    let plan = cluster.plan("brief", plan);
    for _ in 1..JOBS {
        assert!(cluster.cli(&["submit", plan.to_str().unwrap()]).status.success());
    }
    let job = wide(&cluster, 10);
    let _others = watchers(&cluster, 9, "/v1/jobs", Duration::from_secs(2));
    let mut browser = opened(&cluster, "#/cluster");
    browser.value("location.hash = '#/jobs'");
    browser.sees(".title", "1,000 jobs");
    browser.reach("Filter");
    ["c", "o", "m"].iter().for_each(|key| browser.press(key));
    browser.reach("Older");
    (0..8).for_each(|_| browser.press("Enter"));
    thread::sleep(Duration::from_secs(10));
    browser.value(&format!("location.hash = '#/jobs/{job}'"));
    browser.sees("tbody th", "/s49");
    thread::sleep(Duration::from_secs(10));
    format!("{JOBS} jobs, 10 watchers: {}", longest(&mut browser))
}

/// What a gate takes while fifty watch a job of fifty steps, for `HYPERSCALE_MINUTES` or an hour.
pub(crate) fn watched() -> String {
    let minutes = env::var("HYPERSCALE_MINUTES").map_or(60, |text| text.parse().unwrap());
    let mut cluster = Real::new(TOPOLOGY);
    let job = wide(&cluster, minutes + 5);
    let alone = busy(&cluster, Duration::from_secs(30));
    let updates = format!("/v1/jobs/{job}/updates?newest=true");
    let _others = watchers(&cluster, 49, &updates, Duration::from_millis(200));
    let mut browser = opened(&cluster, &format!("#/jobs/{job}"));
    let (mut shares, mut memory) = (Vec::new(), Vec::new());
    for _ in 0..minutes {
        shares.push(busy(&cluster, Duration::from_mins(1)));
        memory.push(cluster.vitals(0).last().map_or(0, |(_, kib)| kib >> 10));
    }
    browser.sees("tbody th", "/s49");
    format!(
        "50 watchers of 50 steps, by the minute: the gate took {shares:.1?} % of a core \
         ({alone:.1} without them) and {memory:?} MB; {}",
        longest(&mut browser)
    )
}

/// Starts a job of fifty steps, and gives its name.
fn wide(cluster: &Real, minutes: u32) -> String {
    let flow: Vec<String> = (0..50).map(|step| format!("get: /s{step}")).collect();
    let load = format!("executor: constant-arrival-rate, rate: 4/s, duration: {minutes}m");
    let plan = format!("workflows: {{w: {{{load}, max_vus: 20, flow: [{}]}}}}", flow.join(", "));
    let said = cluster.cli(&["submit", cluster.plan("wide", &plan).to_str().unwrap()]);
    assert!(said.status.success(), "{said:?}");
    String::from_utf8(said.stdout).unwrap().trim().to_owned()
}

fn opened(cluster: &Real, view: &str) -> Browser {
    let mut browser = Browser::start(&cluster.network);
    browser.visit(&format!("{}/{view}", cluster.url(GATE)));
    browser.value(OBSERVE);
    browser.sign_in(&cluster.token.reveal());
    browser.sees(".link", "gate");
    browser
}

fn longest(browser: &mut Browser) -> String {
    match browser.value("longest").as_f64().unwrap() {
        0.0 => "no frame took 50 ms".to_owned(),
        ms => format!("the longest frame took {ms:.0} ms"),
    }
}

/// Each reads a path again and again, and has the page's pulse; until this is dropped.
fn watchers(cluster: &Real, count: usize, path: &str, pause: Duration) -> Runtime {
    let runtime = runtime_in(&cluster.network);
    let asked = [(path, pause), ("/v1/cluster", Duration::from_secs(1))];
    for (path, pause) in asked.repeat(count) {
        let client = client_of_gates(Anchor::Pinned(cluster.token.pin())).unwrap();
        let request = client.no_proxy().build().unwrap().get(cluster.url(GATE) + path);
        let request = request.bearer_auth(cluster.token.reveal());
        runtime.spawn(async move {
            loop {
                if let Err(error) = read(request.try_clone().unwrap()).await {
                    println!("a watcher asks again: {error}");
                }
                tokio::time::sleep(pause).await;
            }
        });
    }
    runtime
}

async fn read(request: RequestBuilder) -> reqwest::Result<()> {
    let mut answer = request.send().await?.error_for_status()?;
    while answer.chunk().await?.is_some() {}
    Ok(())
}

/// The percent of a core that the gate takes over the next span.
fn busy(cluster: &Real, span: Duration) -> f64 {
    // Hundredths of a second, as user and as system.
    let ticks = || {
        let stat = fs::read_to_string(format!("/proc/{}/stat", cluster.processes[&GATE].id()));
        let stat = stat.unwrap();
        stat.split(' ').skip(13).take(2).map(|ticks| ticks.parse::<f64>().unwrap()).sum::<f64>()
    };
    let (began, before) = (Instant::now(), ticks());
    thread::sleep(span);
    (ticks() - before) / began.elapsed().as_secs_f64()
}
