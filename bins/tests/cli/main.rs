//! The command line as a process against a small server: what is sent, what is printed, how it
//! ends.

mod aborts;
mod bench;
mod controlled;
mod examples;
mod files;
mod flows;
mod forecast;
mod hosts;
mod https;
mod imports;
mod mistakes;
mod network;
mod output;
mod outputs;
mod recordings;
mod reports;
mod server;
mod sessions;
mod signals;
mod values;

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};

/// `hyperscale` with these arguments, not started; its summaries have every metric.
fn hyperscale(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_hyperscale"));
    command
        .args(args)
        .env_remove("RUST_LOG")
        .env("HYPERSCALE_SUMMARY", "full")
        .stdin(Stdio::null());
    command
}

/// Runs a plan from standard input, quietly.
fn run(plan: &str) -> Output {
    let mut command = hyperscale(&["run", "--quiet", "-"]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdin.take().unwrap().write_all(plan.as_bytes()).unwrap();
    child.wait_with_output().unwrap()
}

/// A plan in a folder, that loads the shop inside for so long.
fn demo_plan(folder: &Path, duration: &str) -> String {
    let path = folder.join("demo.yaml");
    let flow = "flow: [{get: /items}, {think: 50ms}]";
    let workflow = format!("{{executor: constant-vus, vus: 1, duration: {duration}, {flow}}}");
    std::fs::write(&path, format!("base_url: demo\nworkflows: {{w: {workflow}}}\n")).unwrap();
    path.to_str().unwrap().to_owned()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
