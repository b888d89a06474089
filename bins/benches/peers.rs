//! What a request costs against other load generators, measured in turn on the same minute:
//! `cargo bench -p hyperscale --bench peers -- [PAIRS] [SECONDS] [A PART OF A NAME]` (20 pairs of
//! 3 s, of every figure).
//!
//! nginx answers on the first core, pinned; every generator has the second, pinned, and 64
//! connections. A figure is processor time per request, user and system, of the whole process; the
//! ratio is ours by the peer's, with the 95 % interval of its mean over the pairs, taken of
//! logarithms. A peer that is not installed is left out and named. Prints, and asserts nothing.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod echo;
mod nginx;

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use nginx::{PLAIN, SECURE, SECURE_HTTP2, Server};

const PROGRAM: &str = env!("CARGO_BIN_EXE_hyperscale");

/// User and system time of all children that have ended, in seconds.
fn spent() -> f64 {
    let stat = fs::read_to_string("/proc/self/stat").unwrap();
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap().split_whitespace().collect();
    (fields[13].parse::<f64>().unwrap() + fields[14].parse::<f64>().unwrap()) / 100.0
}

/// Microseconds of processor time per request; `None` if the program is not installed.
fn cost(program: &[&str], count: fn(&str) -> Option<f64>) -> Option<f64> {
    let before = spent();
    let mut command = Command::new("taskset");
    command.args(["-c", "1"]).args(program).stdin(Stdio::null());
    let output = command.output().expect("taskset is installed");
    let said = String::from_utf8_lossy(&output.stdout);
    if output.status.code() == Some(127) {
        return None;
    }
    let requests = count(&said).unwrap_or_else(|| {
        panic!("{program:?}: {said}{}", String::from_utf8_lossy(&output.stderr))
    });
    Some((spent() - before) * 1e6 / requests)
}

/// The first number after `label`.
fn after(said: &str, label: &str) -> Option<f64> {
    let rest = &said[said.find(label)? + label.len()..];
    let digits = rest.trim_start_matches(|c: char| !c.is_ascii_digit());
    digits.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

/// Requests that failed may have cost less.
fn ours(said: &str) -> Option<f64> {
    after(said, "_reqs ").filter(|_| said.contains("without errors"))
}

/// The number before `requests in`.
fn wrk(said: &str) -> Option<f64> {
    said.split(" requests in").next()?.split_whitespace().last()?.parse().ok()
}

fn ab(said: &str) -> Option<f64> {
    after(said, "Complete requests:")
}

fn oha(said: &str) -> Option<f64> {
    after(said, "[200]")
}

/// The number before `succeeded`.
fn h2load(said: &str) -> Option<f64> {
    said.split(" succeeded").next()?.split_whitespace().last()?.parse().ok()
}

struct Figure {
    name: &'static str,
    ours: Vec<String>,
    peer: Vec<String>,
    count: fn(&str) -> Option<f64>,
}

fn figures(folder: &Path, seconds: u64) -> Vec<Figure> {
    let bench =
        |rest: &str| words(format!("{PROGRAM} bench --quiet --cores 1 -z {seconds}s {rest}"));
    let plan = |name: &str, options: &str, step: &str| {
        run(&folder.join(name), seconds, options, &format!("flow: [{step}]"))
    };
    let wrk_of = |url: &str| words(format!("wrk -t1 -c64 -d{seconds}s {url}"));
    let read = "{get: /, expect: {body: ok}, capture: {id: $.id}}";
    let afresh = "no_connection_reuse: true\ntls_session_resumption: false\nbase_url: ";
    vec![
        Figure {
            name: "plain, wrk",
            ours: bench(&format!("-c 64 {PLAIN}")),
            peer: wrk_of(PLAIN),
            count: wrk,
        },
        Figure {
            name: "captured and checked, wrk",
            ours: plan("read.yaml", &format!("base_url: {PLAIN}"), read),
            peer: wrk_of(PLAIN),
            count: wrk,
        },
        Figure {
            name: "https, wrk",
            ours: bench(&format!("-c 64 --insecure {SECURE}")),
            peer: wrk_of(SECURE),
            count: wrk,
        },
        Figure {
            name: "https, a connection each, ab",
            ours: plan("afresh.yaml", &format!("{afresh}{SECURE}"), "{get: /}"),
            peer: words(format!("ab -q -c 64 -t {seconds} -n 10000000 {SECURE}")),
            count: ab,
        },
        Figure {
            name: "bench, oha",
            ours: bench(&format!("-c 64 {PLAIN}")),
            peer: words(format!("oha --no-tui -c 64 -z {seconds}s {PLAIN}")),
            count: oha,
        },
        Figure {
            name: "http/2, 64 x 1, h2load",
            ours: bench(&format!("--insecure --http2 -c 64 {SECURE_HTTP2}")),
            peer: words(format!("h2load -c 64 -m 1 -D {seconds} {SECURE_HTTP2}")),
            count: h2load,
        },
        Figure {
            name: "http/2, 8 x 10, h2load",
            ours: bench(&format!("--insecure --http2 -c 8 -p 10 {SECURE_HTTP2}")),
            peer: words(format!("h2load -c 8 -m 10 -D {seconds} {SECURE_HTTP2}")),
            count: h2load,
        },
    ]
}

/// gRPC beside our own HTTP/2 on the same path, and WebSockets beside `echo`.
fn protocols(folder: &Path, seconds: u64) -> [Figure; 3] {
    let proto = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/carts.proto");
    let options = format!("base_url: {SECURE_HTTP2}");
    let call = "flow: [{grpc: shop.Carts/Add, json: {user_id: 7}}]";
    let grpc = |name, file, plain| Figure {
        name,
        ours: run(&folder.join("grpc.yaml"), seconds, &format!("{options}\nproto: {proto}"), call),
        peer: run(&folder.join(file), seconds, &options, plain),
        count: ours,
    };
    let say =
        format!("on_start: [{{websocket: /}}], flow: [{{send: {}, receive: true}}]", echo::SAID);
    let itself = std::env::current_exe().unwrap();
    [
        grpc("grpc, our http/2 GET", "get.yaml", "flow: [{get: /shop.Carts/Add}]"),
        grpc(
            "grpc, our http/2 POST",
            "post.yaml",
            "flow: [{post: /shop.Carts/Add, body: 7 bytes}]",
        ),
        Figure {
            name: "websocket, tungstenite",
            ours: run(
                &folder.join("ws.yaml"),
                seconds,
                &format!("base_url: ws://{}", echo::ADDRESS),
                &say,
            ),
            peer: words(format!("{} echo-client 1 {seconds}", itself.display())),
            count: |said| after(said, ""),
        },
    ]
}

/// Writes a plan for 64 VUs; the command that runs it.
fn run(path: &Path, seconds: u64, options: &str, steps: &str) -> Vec<String> {
    let text = format!(
        "{options}\ninsecure_skip_tls_verify: true\nworkflows:\n  w: {{executor: constant-vus, \
         vus: 64, duration: {seconds}s, {steps}}}\n"
    );
    fs::write(path, text).unwrap();
    words(format!("{PROGRAM} run --quiet --cores 1 {}", path.display()))
}

fn words(text: String) -> Vec<String> {
    text.split(' ').map(str::to_owned).collect()
}

fn main() {
    let mut numbers = std::env::args().filter_map(|arg| arg.parse::<u64>().ok());
    let (pairs, seconds) = (numbers.next().unwrap_or(20), numbers.next().unwrap_or(3));
    let wanted = std::env::args().skip(1).find(|arg| arg.starts_with(char::is_alphabetic));
    let wanted = match wanted.as_deref() {
        Some("echo-server") => return echo::serve(),
        Some("echo-client") => return echo::ask(seconds),
        wanted => wanted.unwrap_or_default(),
    };
    let _echo = Server::start(std::env::current_exe().unwrap(), &["echo-server".as_ref()]);
    let folder = tempfile::tempdir().unwrap();
    let _nginx = Server::nginx(folder.path());
    println!(
        "{:<30} {:>9} {:>9} {:>7}  95 % of {pairs} pairs",
        "µs/request", "ours", "peer", "ratio"
    );
    let all = figures(folder.path(), seconds).into_iter().chain(protocols(folder.path(), seconds));
    for figure in all.filter(|figure| figure.name.contains(wanted)) {
        let Figure { name, count, .. } = figure;
        let [own, peer] = [&figure.ours, &figure.peer]
            .map(|words| words.iter().map(String::as_str).collect::<Vec<_>>());
        let mut costs = Vec::new();
        for pair in 0..pairs {
            // Who goes first changes, so that a machine that slows down slows both.
            let measured = if pair % 2 == 0 {
                let first = cost(&own, ours);
                (first, cost(&peer, count))
            } else {
                let first = cost(&peer, count);
                (cost(&own, ours), first)
            };
            let (Some(own), Some(peer)) = measured else { break };
            costs.push((own, peer));
        }
        if costs.is_empty() {
            println!("{name:<30} not installed: {}", peer[0]);
            continue;
        }
        let n = costs.len() as f64;
        let mean = |of: &dyn Fn(&(f64, f64)) -> f64| costs.iter().map(of).sum::<f64>() / n;
        let log = mean(&|(own, peer)| (own / peer).ln());
        let variance = mean(&|(own, peer)| ((own / peer).ln() - log).powi(2)) * n / (n - 1.0);
        // Student's t for 19 degrees of freedom; close enough for others.
        let margin = 2.093 * (variance / n).sqrt();
        println!(
            "{name:<30} {:>9.2} {:>9.2} {:>7.2}  {:.2} to {:.2}",
            mean(&|(own, _)| *own),
            mean(&|(_, peer)| *peer),
            log.exp(),
            (log - margin).exp(),
            (log + margin).exp()
        );
    }
}
