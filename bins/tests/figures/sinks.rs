//! A minute of load without outputs, and one with sinks that are dead, slow, full and restarting:
//! how far each second at the target is from the plan, and whether every write is accounted for.

use std::net::Ipv4Addr;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use serde_json::Value;
use sim::scenario::Load;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

use crate::files;
use crate::harness::program;
use crate::target::Target;

const LOAD: Load = Load { rate: 500, seconds: 60, datacenters: 0, vus: 0 };

/// By the time since its start: after how long a server confirms a write, or that it hangs up.
type Mood = fn(Duration) -> Option<Duration>;

const MOODS: [(&str, Mood); 3] = [
    ("well", |_| Some(Duration::ZERO)),
    ("slow", |_| Some(Duration::from_secs(8))),
    ("restarting", |at| (at.as_secs() % 25 < 13).then_some(Duration::ZERO)),
];

pub(crate) fn take() -> Result<String, String> {
    let runtime = Runtime::new().unwrap();
    let target = Target::start(runtime.handle(), Ipv4Addr::LOCALHOST.into());
    let mut lines = vec![format!("without outputs: {}", run(&target, "alone", &[]).0)];
    let servers = MOODS.map(|(_, mood)| runtime.block_on(serve(mood)));
    let mut outs = Vec::from_iter(servers.iter().map(|(url, _)| format!("prometheus={url}")));
    outs.extend(["otlp=http://127.0.0.1:9", "csv=/dev/full"].map(str::to_owned));
    let lines_file = tempfile::NamedTempFile::new().unwrap();
    outs.push(format!("json={}", lines_file.path().display()));
    let (curve, summary) = run(&target, "beside", &outs);
    lines.push(format!("with them: {curve}"));

    let confirmed = servers.map(|(_, confirmed)| confirmed.load(Ordering::Relaxed));
    let rows = std::fs::read_to_string(&lines_file).unwrap().lines().count() as u64;
    let names = MOODS.map(|(name, _)| name).into_iter().chain(["dead", "full"]);
    for (at, name) in names.enumerate() {
        let [sent, dropped] = ["sent", "dropped"].map(|of| summary["outputs"][at][of].as_u64());
        let (sent, dropped) = (sent.unwrap(), dropped.unwrap());
        let got = confirmed.get(at).copied().unwrap_or(0);
        let all = if name == "full" { rows } else { confirmed[0] };
        let line = format!("  {name}: {sent} sent and {dropped} dropped of {all}; it took {got}");
        if sent != got || sent + dropped != all {
            return Err(line);
        }
        lines.push(line);
    }
    Ok(lines.join("\n"))
}

/// What the target saw, and the summary.
fn run(target: &Target, key: &str, outs: &[String]) -> (String, Value) {
    let (plan, began) = (tempfile::NamedTempFile::new().unwrap(), Instant::now());
    std::fs::write(&plan, files::plan(key, &LOAD, &target.url())).unwrap();
    let mut command = Command::new(program());
    command.args(["run", "-q", "--summary", "json"]).arg(plan.path());
    let output = command.args(outs.iter().flat_map(|out| ["--out", out])).output().unwrap();
    let served = target.served(key, began);
    let mut seconds = vec![0_u64; LOAD.seconds as usize];
    for arrival in &served {
        let second = (arrival.at - served[0].at).as_secs().min(u64::from(LOAD.seconds) - 1);
        seconds[second as usize] += 1;
    }
    seconds.sort_unstable();
    let (all, least, most) = (served.len(), seconds[0], seconds[seconds.len() - 1]);
    let curve = format!("{all} requests, from {least} to {most} in a second of {}", LOAD.rate);
    (curve, serde_json::from_slice(&output.stdout).unwrap())
}

/// Its URL, and how many writes it has confirmed to somebody who still waited.
async fn serve(mood: Mood) -> (String, Arc<AtomicU64>) {
    let (listener, began) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), Instant::now());
    let (url, confirmed) = (format!("http://{}", listener.local_addr().unwrap()), Arc::default());
    let count = Arc::<AtomicU64>::clone(&confirmed);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            if let Some(wait) = mood(began.elapsed()) {
                confirm(BufReader::new(stream), wait, &count).await;
            }
        }
    });
    (url, confirmed)
}

async fn confirm(
    mut stream: BufReader<TcpStream>,
    wait: Duration,
    count: &AtomicU64,
) -> Option<()> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        stream.read_line(&mut head).await.ok().filter(|read| *read > 0)?;
    }
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "))?;
    stream.read_exact(&mut vec![0; length.parse().ok()?]).await.ok()?;
    tokio::time::timeout(wait, stream.read_u8()).await.err()?;
    count.fetch_add(1, Ordering::Relaxed);
    stream.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n").await.ok()
}
