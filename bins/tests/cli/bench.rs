//! `bench URL` against a server that counts.

use std::process::Output;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::server::Server;
use super::{hyperscale, run, text};

fn server() -> Server {
    Server::start(|_| (200, String::new(), "well".to_owned()))
}

fn bench(args: &[&str]) -> Output {
    let output = hyperscale(&[&["bench", "--quiet"], args].concat()).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    output
}

#[test]
fn one_url_is_200_requests_over_50_connections() {
    let server = server();
    let output = bench(&[&format!("{}/items?page=1", server.address)]);
    let requests = server.requests();
    assert_eq!(requests.len(), 200);
    assert!(server.connections() <= 50, "{}", server.connections());
    assert!(requests.iter().all(|one| one.method == "GET" && one.path == "/items?page=1"));
    assert!(text(&output.stdout).contains("http_reqs"));
}

#[test]
fn a_number_of_requests_is_exact() {
    let server = server();
    for requests in [1, 7, 1234] {
        let before = server.requests().len();
        bench(&["-c", "13", "-n", &requests.to_string(), &server.address]);
        assert_eq!(server.requests().len() - before, requests);
    }
}

/// The counter of this name in the summary of a run with these flags.
fn counted(flags: &[&str], names: [&str; 2]) -> [usize; 2] {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("summary.json");
    bench(&[&["--summary-export", path.to_str().unwrap()], flags].concat());
    let summary: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    let metrics = summary["results"]["metrics"].as_array().unwrap();
    names.map(|name| {
        let found = metrics.iter().find(|one| one["name"] == name).unwrap();
        usize::try_from(found["values"]["count"].as_u64().unwrap()).unwrap()
    })
}

#[test]
fn a_rate_is_kept_and_what_could_not_be_sent_in_time_is_told() {
    let server = server();
    let flags = ["-q", "100", "-z", "2s", &server.address];
    let [sent, dropped] = counted(&flags, ["http_reqs", "dropped_iterations"]);
    assert_eq!((server.requests().len(), sent + dropped), (sent, 200));
    assert!(sent > 100, "{sent}");
}

#[test]
fn a_time_is_over_in_time() {
    let server = server();
    let started = Instant::now();
    let flags = ["-c", "2", "-z", "1s", &server.address];
    let [sent, iterations] = counted(&flags, ["http_reqs", "iterations"]);
    assert!(started.elapsed() >= Duration::from_secs(1));
    assert_eq!(iterations, sent);
    // What is open at the deadline is cut off, and counted apart.
    let seen = server.requests().len();
    assert!((sent..=sent + 2).contains(&seen), "{sent} reported, {seen} seen");
    assert!(sent > 10, "as many as two connections get: {sent}");
}

#[test]
fn the_printed_plan_does_the_same() {
    let server = server();
    let url = format!("http://{}/é", server.address);
    let flags =
        ["-n3", "-m", "put", "-H", "X-A: b", "-T", "text/plain", "-d", "a \"${b}\"\n", &url];
    bench(&flags);
    let printed = hyperscale(&[&["bench", "--plan"], &flags[..]].concat()).output().unwrap();
    assert_eq!(server.requests().len(), 3, "nothing is sent for a plan");
    let again = run(&text(&printed.stdout));
    assert_eq!(again.status.code(), Some(0), "{}", text(&again.stderr));
    let requests = server.requests();
    assert_eq!(requests.len(), 6);
    for request in requests {
        let headers = ["x-a", "content-type"].map(|name| request.header(name).to_owned());
        assert_eq!((request.method.as_str(), request.path.as_str()), ("PUT", "/%C3%A9"));
        assert_eq!(
            (headers, request.body.as_str()),
            (["b", "text/plain"].map(str::to_owned), "a \"${b}\"\n")
        );
    }
}

#[test]
fn a_flag_of_another_program_is_answered_with_ours() {
    let answer = |args: &[&str]| {
        let output = hyperscale(&[&["bench"], args].concat()).output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        text(&output.stderr)
    };
    assert!(answer(&["-R", "100", "h"]).contains("`-R`: what others mean by it is `-q`"));
    assert!(answer(&["-t4", "-c100", "-d30s", "h"]).contains("threads (wrk) are `--cores`"));
    assert!(answer(&["-c100", "-d30s", "h"]).contains("write `-z 30s` for how long"));
}

#[test]
fn addresses_are_drawn_from_a_pattern_or_from_a_file() {
    let [one, other] = [(); 2].map(|()| Server::start(|_| (200, String::new(), String::new())));
    let asked = |server: &Server| {
        let paths = server.requests().into_iter().map(|request| request.path);
        Vec::from_iter(paths.collect::<std::collections::BTreeSet<_>>())
    };
    let pattern = format!(r"{}/(a|b/c)\?n=[12]{{1}}.x", one.address);
    let flags = ["bench", "-c4", "-A", "a/b", "-a", "ann:pw", "--rand-regex-url", &pattern];
    let output = hyperscale(&flags).output().unwrap();
    let all = ["/a?n=1.x", "/a?n=2.x", "/b/c?n=1.x", "/b/c?n=2.x"];
    assert_eq!(asked(&one), all, "{}", text(&output.stderr));
    let first = &one.requests()[0];
    assert_eq!((first.header("accept"), first.header("authorization")), ("a/b", "Basic YW5uOnB3"));
    let file = tempfile::NamedTempFile::new().unwrap();
    let list = format!("http://{}/z\r\n\r\n{}/y?q=%20\r\n", one.address, other.address);
    std::fs::write(&file, list).unwrap();
    let output = hyperscale(&["bench", "--urls-from-file"]).arg(file.path()).output().unwrap();
    assert_eq!(asked(&other), ["/y?q=%20"], "{}", text(&output.stderr));
    assert_eq!((asked(&one).len(), one.requests().len() + other.requests().len()), (5, 400));
}

#[test]
fn a_ping_is_one_request_and_fails_with_it() {
    let server = Server::start(|_| (503, "X-Why: tired\r\n".to_owned(), "later".to_owned()));
    let output = hyperscale(&["ping", &server.address]).output().unwrap();
    let said = text(&output.stdout);
    assert!(said.contains("X-Why: tired") && said.contains("later\n\nconnecting "), "{said}");
    assert_eq!((output.status.code(), server.requests().len()), (Some(1), 1));
}
