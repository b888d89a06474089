//! Recordings, replayed against a server that gives other cookies and tokens than were recorded.

use serde_json::{Value, json};

use super::{Desk, Server, content, has_all, has_none, lines};

/// An entry of a page that began so many milliseconds into the recording, and took 100.
fn entry(page: &str, began: u32, request: &str, more: Value) -> Value {
    let (method, url) = request.split_once(' ').unwrap();
    let pairs = |of: &Value| -> Vec<Value> {
        let lines =
            of.as_array().into_iter().flatten().filter_map(|of| of.as_str()?.split_once(": "));
        lines.map(|(name, value)| json!({"name": name, "value": value})).collect()
    };
    let (seconds, millis, sent) = (began / 1000, began % 1000, pairs(&more["sent"]));
    json!({
        "pageref": page,
        "startedDateTime": format!("2025-01-31T12:00:{seconds:02}.{millis:03}+01:00"),
        "time": 100,
        "request": {"method": method, "url": url, "headers": sent, "postData": more["post"]},
        "response": {
            "status": more["status"].as_u64().unwrap_or(200),
            "headers": pairs(&more["got"]),
            "content": {"mimeType": more["type"], "text": more["text"]},
        },
    })
}

fn recording(host: &str, entries: &[Value]) -> String {
    let pages =
        json!([{"id": "a", "title": "http://HOST/?key=1"}, {"id": "b", "title": "Cart, {full}"}]);
    json!({"log": {"pages": pages, "entries": entries}}).to_string().replace("HOST", host)
}

fn visit(host: &str) -> String {
    let page = "<input type=hidden name=_csrf value=RECORDED-csrf>";
    let form = "_csrf=RECORDED-csrf&password=RECORDED-pw";
    let form = json!({"mimeType": "application/x-www-form-urlencoded", "text": form});
    let first = [":path: /", "Host: x", "If-None-Match: 1"];
    let moved = ["Location: /me", "Set-Cookie: a=1\nsid=RECORDED-sid; Path=/"];
    let parts = "--b\r\nContent-Disposition: form-data; name=\"note\"\r\n\r\n${vu}\r\n--b\r\n\
        Content-Disposition: form-data; name=\"f\"; filename=\"a.png\"\r\n\r\n\r\n--b--\r\n";
    let parts = json!({"mimeType": "multipart/form-data; boundary=b", "text": parts});
    let (cookies, bearer) =
        ("Cookie: lang=en; sid=RECORDED-sid", "Authorization: Bearer RECORDED-t");
    let answer = r#"{"token": "RECORDED-t", "carts": [{"id": 4711}]}"#;
    let entries = [
        entry(
            "a",
            0,
            "GET http://HOST/",
            json!({"type": "text/html", "text": page, "sent": first}),
        ),
        entry("a", 110, "GET http://HOST/logo?v=1", json!({"type": "image/png"})),
        entry("a", 120, "POST http://ads.example/seen?who=RECORDED-ad", json!({})),
        entry("a", 130, "GET http://HOST/blocked", json!({"status": 0})),
        entry("a", 140, "GET ws://HOST/chat", json!({"status": 101})),
        entry(
            "a",
            800,
            "POST http://HOST/login",
            json!({"post": form, "status": 302, "got": moved}),
        ),
        entry("b", 1600, "GET http://HOST/gone", json!({"status": 404, "sent": [cookies]})),
        entry(
            "a",
            900,
            "GET http://HOST/me",
            json!({"type": "application/json", "text": answer, "sent": [cookies]}),
        ),
        entry(
            "b",
            1650,
            "PUT http://HOST/carts/4711",
            json!({"post": parts, "sent": [cookies, bearer]}),
        ),
        entry(
            "b",
            1800,
            "GET http://HOST/out",
            json!({"status": 302, "got": ["Location: http://ads.example/"]}),
        ),
        entry("b", 1900, "GET http://ads.example/", json!({})),
    ];
    recording(host, &entries)
}

fn shop() -> Server {
    Server::start(|request| {
        let (status, headers, body) = match request.path.as_str() {
            "/" => (200, "", "<input type=hidden name=_csrf value=fresh-csrf>"),
            "/login" => (302, "Location: /me\r\nSet-Cookie: sid=fresh\r\n", ""),
            "/me" => (200, "", r#"{"token": "fresh-t", "carts": [{"id": 8}]}"#),
            "/gone" => (404, "", ""),
            "/out" => (302, "Location: http://ads.example/\r\n", ""),
            _ => (200, "", ""),
        };
        (status, headers.to_owned(), body.to_owned())
    })
}

#[test]
fn a_visit_is_replayed_with_the_cookies_and_redirects_of_the_replay() {
    let server = shop();
    let desk = Desk::with(&[("in", &visit(&server.address))]);
    let (plan, said) = desk.import("har in");
    has_none(&(plan.clone() + &said), &["RECORDED", "key=1"]);
    has_all(
        &plan,
        &[
            "- group: 1 /\n",
            "- think: 700ms\n",
            "\n      - think: 600ms\n      - group: 2 Cart full\n",
        ],
    );
    has_all(&plan, &["- parallel:\n              - get: /gone\n"]);
    has_all(
        &plan,
        &[
            "/logo\n",
            "#   ads.example (2 times)\n",
            "/blocked\n",
            "/chat\n",
            "#   if-none-match\n",
            "#   `f` of PUT",
        ],
    );
    let mut sent = desk.sent(&server, "");
    sent[3..5].sort_by(|a, b| a.method.cmp(&b.method));
    let expected = ["GET /", "POST /login", "GET /me", "GET /gone", "PUT /carts/4711", "GET /out"];
    assert_eq!(lines(&sent), expected);
    assert_eq!([sent[0].header("host"), sent[0].header("if-none-match")], [&server.address, ""]);
    assert_eq!(sent[1].body, "_csrf=RECORDED-csrf&password=RECORDED-pw");
    assert_eq!(sent[4].header("cookie"), "lang=en; sid=fresh");
    assert_eq!(sent[4].header("authorization"), "Bearer RECORDED-t");
    has_all(&sent[4].body, &["name=\"note\"\r\n\r\n${vu}\r\n", "filename=\"a.png\""]);
}

#[test]
fn guesses_work_once_they_are_uncommented() {
    let server = shop();
    let desk = Desk::with(&[("in", &visit(&server.address))]);
    let (plan, _) = desk.import("har in --no-think --no-batch");
    has_none(&plan, &["think:", "parallel:"]);
    let guesses = [
        "Guess: the field `_csrf` is `${csrf}`, from GET /.",
        "Guess: part 2 of the path is `${id}`, from POST /login.",
        "Guess: the token in `Authorization` is `${token}`, from POST /login.",
    ];
    has_all(&plan, &guesses);
    assert_eq!(plan.matches("Guess:").count(), guesses.len(), "{plan}");
    let edits = [
        ("# capture", "capture"),
        ("secret.CSRF", "csrf"),
        ("secret.TOKEN", "token"),
        ("4711", "${id}"),
    ];
    desk.write("plan.yaml", &edits.iter().fold(plan, |plan, (old, new)| plan.replace(old, new)));
    let sent = desk.sent(&server, "");
    assert!(sent[1].body.starts_with("_csrf=fresh-csrf&"), "{}", sent[1].body);
    assert_eq!([&sent[4].path, sent[4].header("authorization")], ["/carts/8", "Bearer fresh-t"]);
}

#[test]
fn flags_choose_hosts_and_files() {
    let desk = Desk::with(&[("in", &visit("www.shop.example"))]);
    let asks = |flags: &str| {
        let (plan, _) = desk.import(&format!("har in {flags}"));
        ["get: /logo", "/seen", "post: /login", "status: 200"].map(|step| plan.contains(step))
    };
    has_all(&desk.import("har in --third-party").1, &["requests also go to http://ads.example\n"]);
    assert_eq!(asks("--static"), [true, false, true, false]);
    assert_eq!(asks("--third-party --status-checks"), [false, true, true, true]);
    assert_eq!(asks("--only ads.example"), [false, true, false, false]);
    assert_eq!(asks("--third-party --skip shop.example"), [false, true, false, false]);
}

#[test]
fn a_long_recording_keeps_within_what_a_plan_may_have() {
    let server = content();
    let params = json!({"params": [{"name": "a", "value": "1 2"}, {"name": "b", "value": "${c}"}]});
    let burst =
        (0..40).map(|n| entry("0", 0, &format!("POST http://HOST/{n}"), json!({"post": params})));
    let html = || json!({"type": "text/html"});
    let pages = (1..20).map(|n| entry(&n.to_string(), n * 200, "GET http://HOST/", html()));
    let titles: Vec<_> = (0..20).map(|n| json!({"id": n.to_string(), "title": "Shop"})).collect();
    let log = json!({"log": {"pages": titles, "entries": Vec::from_iter(burst.chain(pages))}});
    let desk = Desk::with(&[("in", &log.to_string().replace("HOST", &server.address))]);
    let (plan, _) = desk.import("har in");
    assert_eq!(
        ["- parallel:", "- group:", "# Page:"].map(|of| plan.matches(of).count()),
        [2, 16, 4]
    );
    let sent = desk.sent(&server, "");
    assert_eq!((sent.len(), sent[0].body.as_str()), (59, "a=1+2&b=%24%7Bc%7D"));
}

#[test]
fn a_login_that_ends_at_its_form_again_does_not_pass() {
    let server = Server::start(|request| match request.path.as_str() {
        "/login" => (302, "Location: /form?next=/me\r\n".to_owned(), String::new()),
        _ => (200, String::new(), String::new()),
    });
    let moved = json!({"status": 302, "got": ["Location: /me"]});
    let entries = [
        entry("a", 0, "POST http://HOST/login", moved),
        entry("a", 110, "GET http://HOST/me", json!({})),
    ];
    let desk = Desk::with(&[("in", &recording(&server.address, &entries))]);
    let (plan, _) = desk.import("har in");
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("plan.yaml"), plan).unwrap();
    let mut run = std::process::Command::new(env!("CARGO_BIN_EXE_hyperscale"));
    let output = run.args(["run", "plan.yaml"]).current_dir(folder.path()).output().unwrap();
    assert_eq!(output.status.code(), Some(99), "{output:?}");
    has_all(&String::from_utf8_lossy(&output.stdout), &["ends at /me"]);
}
