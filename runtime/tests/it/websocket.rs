//! WebSockets against a server by another hand, which counts what it hears.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use tungstenite::handshake::derive_accept_key;
use tungstenite::handshake::server::{Request, Response};
use tungstenite::protocol::CloseFrame;
use tungstenite::{Message, WebSocket, accept_hdr};

use crate::plans::run;

/// What one session said: the path with the headers that a test looks at, then every message.
type Heard = Arc<Mutex<Vec<Vec<String>>>>;

/// Says back what it hears, `again` after some noise; `drop` ends the session, `hush` is answered
/// nothing.
fn talk(mut socket: WebSocket<TcpStream>, mut said: Vec<String>) -> Vec<String> {
    if said[0].starts_with("/gone") {
        thread::sleep(Duration::from_millis(200));
        let why = CloseFrame { code: 1011.into(), reason: "out of feeds".into() };
        socket.close(Some(why)).unwrap();
    }
    if said[0].contains("/greet") {
        socket.send(Message::text(r#"{"hello": "ann"}"#)).unwrap();
    }
    while let Ok(message) = socket.read() {
        said.push(match &message {
            Message::Text(text) => text.to_string(),
            Message::Binary(bytes) => format!("{bytes:?}"),
            Message::Close(why) => why.as_ref().map_or(0, |why| why.code.into()).to_string(),
            _ => continue,
        });
        match said.last().unwrap().as_str() {
            "drop" => break,
            "hush" => {}
            "bye" => socket.close(None).unwrap(),
            "late" => {
                thread::sleep(Duration::from_millis(200));
                socket.send(message).unwrap();
            }
            _ if message.is_close() => {}
            "again" => {
                socket.send(Message::text("noise")).unwrap();
                socket.send(message).unwrap();
            }
            _ => socket.send(message).unwrap(),
        }
    }
    said
}

fn server() -> (String, Heard) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, heard) = (listener.local_addr().unwrap().to_string(), Heard::default());
    let all = heard.clone();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let all = all.clone();
            thread::spawn(move || {
                let mut said = Vec::new();
                #[expect(clippy::result_large_err, reason = "the crate's own signature")]
                let look = |request: &Request, response: Response| {
                    let token = request.headers().get("x-token").map(|token| token.to_str());
                    let token = token.transpose().unwrap().unwrap_or_default();
                    said.push(format!("{} {token}", request.uri()).trim_end().to_owned());
                    Ok(response)
                };
                let socket = accept_hdr(stream, look).unwrap();
                let said = talk(socket, said);
                all.lock().unwrap().push(said);
            });
        }
    });
    (address, heard)
}

#[test]
fn a_session_says_what_its_flow_says() {
    let (address, heard) = server();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("two.bin");
    std::fs::write(&file, [7, 0xff]).unwrap();
    let output = run(&format!(
        "base_url: ws://{address}/v1
workflows:
  chat:
    executor: per-vu-iterations
    vus: 2
    iterations: 3
    flow:
      - websocket: /greet?vu=${{vu}}
        headers: {{x-token: t1}}
        check: {{agreed: status == 101}}
      - receive: true
        timeout: 5s
        capture: {{who: $.hello}}
      - send: {{json: {{to: '${{who}}', id: '${{iteration * 0 + 7}}'}}}}
        capture: {{id: $.id}}
      - {{send: 'id ${{id}}', expect: {{body: 'id 7'}}}}
      - send: {{file: '{}'}}
      - ping: true
      - close: 4001
thresholds:
  ws_sessions: [count==6]
  ws_msgs_sent: [count==18]
  ws_reqs: [count==42]
  ws_req_failed: [rate==0]
  ws_ping: ['max>0', 'max<1000']
  'ws_req_duration{{step:ping}}': [max>0]
  checks: [rate==1]
",
        file.display()
    ));
    let said = output.text;
    assert!(output.is_good, "{said}");
    assert!(said.contains("WEBSOCKET") && !said.contains("http_req"), "{said}");
    let mut heard = heard.lock().unwrap().clone();
    heard.sort();
    let session = |vu| {
        let path = format!("/v1/greet?vu={vu} t1");
        vec![
            path,
            r#"{"to":"ann","id":7}"#.into(),
            "id 7".into(),
            "b\"\\x07\\xff\"".into(),
            "4001".into(),
        ]
    };
    assert_eq!(heard, [vec![session(1); 3], vec![session(2); 3]].concat());
}

#[test]
fn what_on_start_opens_lasts_as_long_as_its_vu() {
    let (address, heard) = server();
    let output = run(&format!(
        "base_url: http://{address}
workflows:
  w:
    executor: per-vu-iterations
    vus: 2
    iterations: 3
    on_start: [{{websocket: /own}}]
    flow: [{{send: again, expect: {{body: again}}}}]
    on_stop: [{{send: last}}]
thresholds: {{ws_req_failed: [rate==0], ws_session_duration: [max>0]}}
"
    ));
    assert!(output.is_good, "{}", output.text);
    let session = ["/own", "again", "again", "again", "last", "1000"].map(str::to_owned);
    assert_eq!(*heard.lock().unwrap(), vec![session.to_vec(); 2]);
}

#[test]
fn what_comes_while_a_vu_rests_is_counted() {
    let (address, heard) = server();
    let output = run(&format!(
        "base_url: ws://{address}
workflows:
  w:
    executor: constant-vus
    vus: 3
    duration: 500ms
    graceful_stop: 0s
    on_start: [{{websocket: /greet}}]
    flow: [{{ping: true}}, {{think: 60s}}]
thresholds:
  ws_msgs_received: [count==3]
  ws_session_duration: ['min>50', 'max<2000']
  data_received: ['count>=435']
"
    ));
    assert!(output.is_good, "{}", output.text);
    thread::sleep(Duration::from_millis(100));
    assert_eq!(*heard.lock().unwrap(), vec![["/greet", "1000"].map(str::to_owned).to_vec(); 3]);
}

#[test]
fn a_target_that_ends_a_websocket_is_seen_while_a_vu_rests() {
    let (address, _) = server();
    let output = run(&format!(
        "workflows:
  w:
    executor: constant-vus
    vus: 2
    duration: 1s
    graceful_stop: 0s
    flow: [{{websocket: 'ws://{address}/gone'}}, {{think: 60s}}]
thresholds:
  ws_sessions_dropped: [count==2]
  ws_msgs_received: [count==0]
  ws_session_duration: ['min>=150', 'max<500']
"
    ));
    let said = output.text;
    assert!(output.is_good, "{said}");
    let why = "between steps, the target closed the WebSocket: 1011 out of feeds   2 in w";
    assert!(said.contains(why), "{said}");
}

#[test]
fn an_answer_comes_after_what_it_answers() {
    let (address, _) = server();
    let output = run(&format!(
        "base_url: ws://{address}
workflows:
  w:
    executor: per-vu-iterations
    flow:
      - websocket: /greet
      - {{think: 50ms}}
      - {{name: late, send: late, expect: {{body: late}}, check: {{waited: duration >= 200}}}}
      - name: greeting
        receive: true
        check: {{kept: 'json(\"$.hello\") == \"ann\"', sized: size == 16}}
      - {{send: one}}
      - {{send: two}}
      - {{receive: true, expect: {{body: two}}}}
      - {{receive: true, expect: {{body: one}}}}
      - {{send: bye}}
      - {{think: 50ms}}
      - {{close: 1000}}
thresholds: {{checks: [rate==1], ws_req_failed: [rate==0]}}
"
    ));
    assert!(output.is_good, "{}", output.text);
}

#[test]
fn what_goes_wrong_on_a_websocket_is_told() {
    let (address, _) = server();
    let plain = TcpListener::bind("127.0.0.1:0").unwrap();
    let other = plain.local_addr().unwrap();
    let refusing = thread::spawn(move || {
        let mut stream = plain.accept().unwrap().0;
        let head = head(&stream);
        stream.write_all(b"HTTP/1.1 403 No\r\nContent-Length: 2\r\n\r\nno").unwrap();
        head
    });
    let output = run(&format!(
        "base_url: ws://{address}
workflows:
  w:
    executor: per-vu-iterations
    flow:
      - websocket: /
      - {{name: silent, send: hush, receive: true, timeout: 100ms}}
      - {{name: dropped, send: drop, receive: true}}
      - {{name: after, send: more}}
      - {{name: refused, websocket: 'ws://{other}/'}}
"
    ));
    let said = output.text;
    for what in [
        "silent: no answer came within the step's `timeout`",
        "dropped, after: the target closed",
        "refused answered 403",
    ] {
        assert!(said.contains(what), "{what}: {said}");
    }
    assert!(refusing.join().unwrap().contains("\r\nUpgrade: websocket\r\n"));
}

/// Frames that no server may send, and what is said of them.
const HOSTILE: [(&[u8], &str); 12] = [
    (b"\xc1\x01a", "a frame uses an extension that was not agreed on"),
    (b"HTTP/1.1 200 OK\r\n", "a frame uses an extension that was not agreed on"),
    (b"\x81\x81....a", "a server masks nothing"),
    (b"\x83\x00", "a frame is of no known kind"),
    (b"\x8f\x00", "a frame is of no known kind"),
    (b"\x09\x00", "a control frame is cut, or too long"),
    (b"\x80\x00", "a message goes on that never began"),
    (b"\x01\x00\x81\x00", "a message begins in another"),
    (b"\x81\x01\xff", "a text is not UTF-8"),
    (b"\x88\x01a", "a close has half a code"),
    (b"\x82\x7f\xff\xff\xff\xff\xff\xff\xff\xff", "a message has more than"),
    (b"\x81\x05he", "the target closed the connection of a WebSocket"),
];

fn head(stream: &TcpStream) -> String {
    let mut head = String::new();
    let mut lines = BufReader::new(stream.try_clone().unwrap());
    while !head.ends_with("\r\n\r\n") {
        lines.read_line(&mut head).unwrap();
    }
    head
}

/// Agrees to a WebSocket, sends the frames of the case that the path names, and goes.
fn lie(mut stream: TcpStream) {
    let head = head(&stream);
    let case: usize = head[5..].split(' ').next().unwrap().parse().unwrap();
    let key = head.split("Sec-WebSocket-Key: ").nth(1).unwrap().split('\r').next().unwrap();
    let proof = derive_accept_key(key.as_bytes());
    let agreed = format!(
        "HTTP/1.1 101 Yes\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
         Sec-WebSocket-Accept: {proof}\r\n\r\n"
    );
    let frames = HOSTILE.get(case).map_or(&b"\x81\x04fine"[..], |(frames, _)| frames);
    stream.write_all(&[agreed.as_bytes(), frames].concat()).unwrap();
    thread::sleep(Duration::from_millis(50));
}

#[test]
fn frames_that_lie_end_one_websocket_and_no_run() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            thread::spawn(move || lie(stream));
        }
    });
    // A summary tells eight causes apart.
    for cases in (0..HOSTILE.len()).collect::<Vec<_>>().chunks(6) {
        let mut plan = format!("base_url: ws://{address}\nworkflows:\n  w:\n");
        plan.push_str("    executor: per-vu-iterations\n    flow:\n");
        for case in cases.iter().copied().chain([HOSTILE.len()]) {
            plan.push_str(&format!("      - websocket: /{case}\n"));
            plan.push_str(&format!("      - {{name: c{case}, receive: true, timeout: 5s}}\n"));
        }
        let good = format!("c{}", HOSTILE.len());
        plan.push_str(&format!("thresholds: {{'ws_req_failed{{step:{good}}}': [rate==0]}}\n"));
        let output = run(&plan);
        let said = output.text;
        for case in cases {
            let (frames, why) = HOSTILE[*case];
            assert!(said.contains(why), "{frames:?}: {why}: {said}");
        }
        assert!(said.contains("✓ 'rate==0'"), "{said}");
    }
}

#[test]
fn a_websocket_has_its_own_fields() {
    for (flow, error) in [
        ("{send: a}", "no `websocket` or `sse` was opened before"),
        ("{websocket: /}, {send: a, ping: true}", "`send` is given too"),
        ("{websocket: /}, {close: 1005}", "1005 is no code that a client may close with"),
        ("{websocket: /}, {send: a, headers: {a: b}}", "a `send` has none"),
        ("{websocket: /}, {ping: true, body: a}", "a `ping` has none"),
        ("{websocket: /, flow: [{send: a}]}", "a request has no steps of its own"),
        ("{get: 'ws://a/b'}", "write `websocket: ws://a/b`"),
        (
            "{parallel: [{websocket: /}]}",
            "only requests of HTTP and gRPC are made at the same time",
        ),
    ] {
        let plan = format!(
            "base_url: demo\nworkflows: {{w: {{executor: per-vu-iterations, flow: [{flow}]}}}}\n"
        );
        let output = run(&plan);
        let said = output.text;
        assert!(said.contains(error), "{flow}: {said}");
    }
}

#[test]
fn a_loop_on_what_is_closed_ends_and_dilutes_no_time() {
    let (address, _) = server();
    let output = run(&format!(
        "workflows:
  w:
    executor: per-vu-iterations
    flow:
      - websocket: ws://{address}/gone
      - {{while: 1 == 1, flow: [{{name: hear, receive: true}}]}}
thresholds:
  iterations: [count==1]
  ws_reqs: [count==3]
  ws_req_duration{{step:hear}}: [count<=1]
"
    ));
    assert!(output.is_good, "{}", output.text);
}
