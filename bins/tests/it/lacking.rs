//! What the load generator lacks is told, with the fix, and is no failure of the target.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::process::{Command, Stdio};

/// Answers every request with 200 and keeps every connection.
fn target() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            std::thread::spawn(move || {
                while stream.read(&mut [0; 1024]).is_ok_and(|bytes| bytes > 0) {
                    let answer = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
                    // A client that is gone is judged by what it prints.
                    drop(stream.write_all(answer));
                }
            });
        }
    });
    port
}

/// What a run with so many open files prints.
fn limited(files: u32, workflow: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    let plan = dir.path().join("plan.yaml");
    let text = format!(
        "base_url: http://127.0.0.1:{}\nworkflows: {{w: {{{workflow}, flow: [{{get: /}}, {{think: \
         300ms}}]}}}}\n",
        target()
    );
    fs::write(&plan, text).unwrap();
    let script = format!("ulimit -n {files}; exec \"$0\" run -q --summary full --cores 1 \"$1\"");
    let mut shell = Command::new("sh");
    shell.args(["-c", &script, env!("CARGO_BIN_EXE_hyperscale")]).arg(&plan);
    let output = shell.stdin(Stdio::null()).output().unwrap();
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

#[test]
fn open_files_that_are_missing_are_told_with_the_fix() {
    let closed = limited(80, "executor: constant-vus, vus: 200, duration: 1s");
    assert!(closed.contains("80 files") && closed.contains("`ulimit -n`"), "{closed}");
    assert!(!closed.contains("error:refused"), "{closed}");
    // How many connections an open loop comes to need is not known before.
    let open = "executor: constant-arrival-rate, rate: 300/s, duration: 1s, max_vus: 200";
    let open = limited(80, open);
    assert!(open.contains("error:generator") && open.contains("`ulimit -n`"), "{open}");
    assert!(!open.contains("error:refused"), "{open}");
}
