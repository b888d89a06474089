//! `hyperscale run` against nginx: our count is its count.

use std::fs;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;

use crate::harness::{counter, free_port_of, program, until};

struct Nginx {
    child: Child,
    port: u16,
    /// The same over TLS, with the certificate in `cert.pem`.
    tls_port: u16,
    /// The same with HTTP/2, on connections that end in order after seven requests.
    http2_port: u16,
    dir: tempfile::TempDir,
}

impl Nginx {
    fn start() -> Option<Self> {
        let dir = tempfile::tempdir().unwrap();
        let port = free_port_of(Ipv4Addr::LOCALHOST.into());
        let tls_port = free_port_of(Ipv4Addr::LOCALHOST.into());
        let http2_port = free_port_of(Ipv4Addr::LOCALHOST.into());
        let rcgen::CertifiedKey { cert, signing_key } =
            rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
        fs::write(dir.path().join("cert.pem"), cert.pem()).unwrap();
        fs::write(dir.path().join("key.pem"), signing_key.serialize_pem()).unwrap();
        let home = dir.path().display();
        let config = format!(
            "daemon off; worker_processes 1; pid {home}/pid; error_log {home}/error.log;\n\
             events {{ worker_connections 1024; }}\n\
             http {{ access_log off; keepalive_requests 100000000;\n\
             client_body_temp_path {home}/b;\n\
             proxy_temp_path {home}/p; fastcgi_temp_path {home}/f; uwsgi_temp_path {home}/u;\n\
             scgi_temp_path {home}/s;\n\
             ssl_certificate {home}/cert.pem; ssl_certificate_key {home}/key.pem;\n\
             server {{ listen 127.0.0.1:{port}; listen 127.0.0.1:{tls_port} ssl;\n\
             location / {{ return 200 'ok'; }}\n\
             location = /status {{ stub_status; }} }}\n\
             server {{ listen 127.0.0.1:{http2_port} ssl http2; keepalive_requests 7;\n\
             location / {{ return 200 $server_protocol; }} }} }}\n"
        );
        fs::write(dir.path().join("nginx.conf"), config).unwrap();
        let child = Command::new("/usr/sbin/nginx")
            .arg("-p")
            .arg(dir.path())
            .arg("-c")
            .arg(dir.path().join("nginx.conf"))
            .stderr(Stdio::null())
            .spawn()
            .ok()?;
        let nginx = Self { child, port, tls_port, http2_port, dir };
        until("nginx answers", Duration::from_secs(10), || {
            TcpStream::connect(("127.0.0.1", nginx.port)).ok()
        });
        Some(nginx)
    }

    /// Requests served, the asking one included.
    fn requests(&self) -> u64 {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).unwrap();
        write!(stream, "GET /status HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n").unwrap();
        let mut text = String::new();
        stream.read_to_string(&mut text).unwrap();
        let counts = text.lines().skip_while(|line| !line.starts_with("server accepts")).nth(1);
        counts.unwrap().split_whitespace().nth(2).unwrap().parse().unwrap()
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        let _ = Command::new("kill").arg(self.child.id().to_string()).status();
        let _ = self.child.wait();
    }
}

fn run(plan: &str) -> Value {
    let dir = tempfile::tempdir().unwrap();
    let (path, summary) = (dir.path().join("plan.yaml"), dir.path().join("summary.json"));
    fs::write(&path, plan).unwrap();
    let status = Command::new(program())
        .args(["run", "-q", path.to_str().unwrap(), "--summary-export"])
        .arg(&summary)
        .status()
        .unwrap();
    assert!(status.success(), "{status}");
    serde_json::from_slice(&fs::read(summary).unwrap()).unwrap()
}

/// A handshake for each connection, of which the plan decides how many there are.
#[test]
fn over_tls_nginx_serves_what_is_reported() {
    let Some(nginx) = Nginx::start() else {
        println!("not covered: nginx is not installed");
        return;
    };
    let cert = nginx.dir.path().join("cert.pem");
    for (options, handshakes) in [("", 4), ("no_connection_reuse: true", 400)] {
        let before = nginx.requests();
        let result = run(&format!(
            "base_url: https://localhost:{}\ntls_ca: {}\n{options}\nworkflows:\n  load: \
             {{executor: per-vu-iterations, vus: 4, iterations: 100, flow: [{{get: /}}]}}\n",
            nginx.tls_port,
            cert.display()
        ));
        let served = nginx.requests() - before - 1;
        assert_eq!((counter(&result, "http_reqs"), served), (400, 400), "{options}");
        let metrics = result["results"]["metrics"].as_array().unwrap();
        let found = metrics.iter().find(|one| one["name"] == "http_req_tls_handshaking").unwrap();
        assert_eq!(found["values"]["count"], handshakes, "{options}");
    }
}

/// What nginx did not begin as it ended a connection is sent again and counted once.
#[test]
fn over_http_2_nothing_is_lost_when_connections_end() {
    let Some(nginx) = Nginx::start() else {
        println!("not covered: nginx is not installed");
        return;
    };
    let step = "{get: /, expect: {body: HTTP/2.0}}";
    let flow = [
        ("", format!("[{step}]"), 1),
        ("max_streams: 10", format!("[{step}]"), 1),
        ("", format!("[{{parallel: [{step}, {step}, {step}]}}]"), 3),
    ];
    for (options, flow, each) in flow {
        let before = nginx.requests();
        let result = run(&format!(
            "base_url: https://localhost:{}\ninsecure_skip_tls_verify: true\n{options}\n\
             workflows:\n  \
             load: {{executor: per-vu-iterations, vus: 8, iterations: 50, flow: {flow}}}\n\
             thresholds: {{http_req_failed: [rate<=0]}}\n",
            nginx.http2_port
        ));
        let served = nginx.requests() - before - 1;
        assert_eq!((counter(&result, "http_reqs"), served), (400 * each, 400 * each), "{options}");
    }
}

/// What `bench` prints for nginx over TLS, and how many requests nginx served for it.
fn benched(nginx: &Nginx, host: &str, flags: &[&str]) -> (String, u64) {
    let before = nginx.requests();
    let output = Command::new(program())
        .args(["bench", "--quiet", "--summary", "full", "-n", "100", "-c", "4"])
        .args(flags)
        .arg(format!("https://{host}:{}/", nginx.tls_port))
        .output()
        .unwrap();
    let printed = [output.stdout, output.stderr].concat();
    (String::from_utf8(printed).unwrap(), nginx.requests() - before - 1)
}

#[test]
fn a_certificate_that_nobody_signed_is_refused_with_the_flag_that_takes_it() {
    let Some(nginx) = Nginx::start() else {
        println!("not covered: nginx is not installed");
        return;
    };
    let (refused, served) = benched(&nginx, "localhost", &[]);
    assert!(served == 0 && refused.contains("`--insecure`"), "{refused}");
    for host in ["localhost", "127.0.0.1"] {
        let (taken, served) = benched(&nginx, host, &["--insecure"]);
        assert_eq!(served, 100, "{taken}");
    }
}

/// Our count and nginx's for one run.
fn counts(workflow: &str) -> Option<(u64, u64)> {
    let Some(nginx) = Nginx::start() else {
        println!("not covered: nginx is not installed");
        return None;
    };
    let before = nginx.requests();
    let result = run(&format!(
        "base_url: http://127.0.0.1:{}\nworkflows:\n  load: {{{workflow}, \
         flow: [{{name: hit, get: /}}]}}\n",
        nginx.port
    ));
    let after = nginx.requests();
    Some((counter(&result, "http_reqs"), after - before - 1))
}

#[test]
fn a_closed_loop_reports_what_nginx_served() {
    let Some((ours, theirs)) = counts("executor: constant-vus, vus: 20, duration: 5s") else {
        return;
    };
    println!("closed loop: {ours} reported, {theirs} served");
    assert!(ours > 1000);
    assert_eq!(ours, theirs);
}

#[test]
fn an_open_loop_reports_what_nginx_served_and_keeps_its_rate() {
    let workflow = "executor: constant-arrival-rate, rate: 2000/s, duration: 10s, max_vus: 200";
    let Some((ours, theirs)) = counts(workflow) else { return };
    println!("open loop: {ours} reported, {theirs} served, 20000 planned");
    assert_eq!(ours, theirs);
    assert!(ours.abs_diff(20_000) <= 20, "{ours} of 20000");
}

#[test]
fn iterations_are_all_done_and_no_more() {
    let Some((ours, theirs)) = counts("executor: shared-iterations, vus: 7, iterations: 1000")
    else {
        return;
    };
    assert_eq!((ours, theirs), (1000, 1000));
}
