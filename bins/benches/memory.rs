//! What memory load takes: `cargo bench -p hyperscale --bench memory -- [SECONDS]` (120).
//!
//! An idle VU, from how much more resident memory 8,000 have than 1,000, each after its first
//! request; and what is added while a closed loop of 64 connections, and one that opens another for
//! every request, run for so long, from a tenth of the time on. Prints, and asserts nothing. Needs
//! nginx, two cores and 20,000 open files.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod nginx;

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use nginx::{PLAIN, SECURE, SECURE_HTTP2, Server};

/// Of an idle VU, bytes, from two numbers of them.
const FEW: u64 = 1_000;
const MANY: u64 = 8_000;

/// A plan that runs on the second core.
struct Load {
    process: Child,
    summary: std::path::PathBuf,
}

impl Load {
    fn start(folder: &Path, plan: &str) -> Self {
        let (file, summary) = (folder.join("plan.yaml"), folder.join("summary.json"));
        fs::write(&file, plan).unwrap();
        let mut command = Command::new("taskset");
        command.args(["-c", "1", env!("CARGO_BIN_EXE_hyperscale"), "run", "--quiet"]);
        command.args(["--cores", "1", "--summary-export"]).arg(&summary).arg(file);
        let process = command.stdout(Stdio::null()).spawn().expect("taskset is installed");
        Self { process, summary }
    }

    /// Resident memory in KiB.
    fn memory(&self) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.process.id())).unwrap();
        let line = status.lines().find(|line| line.starts_with("VmRSS:")).unwrap();
        line.split_whitespace().nth(1).unwrap().parse().unwrap()
    }

    /// How many requests it made, once it is over.
    fn requests(mut self) -> u64 {
        self.process.wait().unwrap();
        let summary = fs::read(self.summary).unwrap();
        let summary: serde_json::Value = serde_json::from_slice(&summary).unwrap();
        let metrics = summary["results"]["metrics"].as_array().unwrap();
        let requests = metrics.iter().find(|one| one["name"] == "http_reqs").unwrap();
        requests["values"]["count"].as_u64().unwrap()
    }
}

fn plan(url: &str, options: &str, vus: u64, seconds: u64, flow: &str) -> String {
    format!(
        "base_url: {url}\ninsecure_skip_tls_verify: true\n{options}\nworkflows:\n  w: {{executor: \
         constant-vus, vus: {vus}, duration: {seconds}s, graceful_stop: 0s, flow: [{flow}]}}\n"
    )
}

fn main() {
    let seconds = std::env::args().find_map(|arg| arg.parse().ok()).unwrap_or(120);
    let folder = tempfile::tempdir().unwrap();
    let _nginx = Server::nginx(folder.path());
    for (name, url) in [("plain", PLAIN), ("TLS", SECURE), ("HTTP/2", SECURE_HTTP2)] {
        let idle = [FEW, MANY].map(|vus| {
            let flow = "{get: /}, {think: 60s}";
            let load = Load::start(folder.path(), &plan(url, "", vus, 20, flow));
            sleep(Duration::from_secs(18));
            let memory = load.memory();
            load.requests();
            memory
        });
        let each = idle[1].saturating_sub(idle[0]) as f64 / (MANY - FEW) as f64;
        println!("an idle VU, {name}: {each:.1} KB ({} MB with {MANY})", idle[1] >> 10);
    }
    for (name, options) in
        [("64 connections", ""), ("a connection each", "no_connection_reuse: true")]
    {
        let load = Load::start(folder.path(), &plan(PLAIN, options, 64, seconds, "{get: /}"));
        sleep(Duration::from_secs(seconds / 10));
        let early = load.memory();
        sleep(Duration::from_secs(seconds - seconds / 10 - 1));
        let late = load.memory();
        let (added, requests) = (late as i64 - early as i64, load.requests());
        println!("{requests} requests, {name}: {added} KB more, {} MB in all", late >> 10);
    }
}
