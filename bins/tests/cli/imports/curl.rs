//! Commands of curl, held against what bash and curl make of them.

use std::process::Command;

use super::{Desk, Request, Server, content, has_all, has_none, lines, text};

/// `HOST` is the server.
const SCRIPT: &str = r#"# As Chrome copies them.
curl 'http://HOST/plain?a=1&b=%20' \
  -H 'accept: text/html' -H 'x-empty;' -b 'theme=dark; sid=SECRET-cookie' --compressed ;
curl 'http://HOST/json' -H 'content-type: application/json' -H 'authorization: Bearer SECRET-b' \
  --data-raw $'{"z":1.10,"a":["it\'s\u0021","${vu}","$${env.HOME}"],"${k}":null,"pin":4711}' ;
curl -sSL -XPUT HOST/moved -A 'me/1 ${vu}' -e http://from/ -r 0-9 -m 30 -o /dev/null 2>&1 | cat
curl HOST/form -d user=ann -d 'password=SECRET%26p' --data-urlencode 'q=a b&${c}' -d q=2
curl HOST/raw -d 'mail=a@b&token=SECRET-raw' -H 'X-Api-Key: SECRET-key' -H 'X-Again: SECRET-key'
curl -G "HOST/query?x=1" -d a=1 --data-urlencode 'b=é'
curl HOST/query --url-query 'access_token=SECRET/q' --url-query +a=%41
curl -u 'ann:SECRET pw' HOST/basic --next --oauth2-bearer SECRET-o HOST/next -H 'Accept:'
curl http://bob:SECRET%40u@HOST/user -X PROPFIND -H 'Host: other' -H "X-Shell: $OUTSIDE"
curl HOST/parts -F a=1 -F 'f[]=@a.txt' -F 'f[]=@a.txt;type=x/y;filename="b c"' -F 't=<a.txt' \
  --form-string 'password=@SECRET-part' -F 'q="x;y"'
curl HOST/stripped -d @a.txt && curl HOST/binary --data-binary @a.txt; curl HOST/up/ -T a.txt
curl --json '{"a":' --json '[1]}' 'HOST/{a,b}/[08-10:2]'
export NAME=value
curl "HOST/$NAME" -H 'Content-Type: text/xml' --data-binary @- <<END
<a b="$NAME">
  <password>SECRET-xml</password> \${c}
</a>
END
curl -I --resolve shop.test:PORT:127.0.0.1 http://shop.test:PORT/head
"#;

/// A request without what a client chooses: its own name, `Expect`, an order, a boundary.
fn essence(request: &Request) -> String {
    let kind = request.header("content-type");
    let boundary = kind.split_once("boundary=").map_or("no boundary", |(_, boundary)| boundary);
    let is_own = |name: &str, value: &str| match name {
        "user-agent" => value.starts_with("curl/") || value.starts_with("hyperscale/"),
        // Its codings are those that curl was built with.
        "accept-encoding" => value.contains("gzip"),
        _ => matches!(name, "content-length" | "expect"),
    };
    let mut headers = request.headers.clone();
    headers.retain(|(name, value)| !is_own(name, value));
    headers.sort();
    // curl writes the digits of what it encodes in lower case.
    let path = request.path.replace("%2f", "%2F").replace("%c3%a9", "%C3%A9");
    format!("{} {path} {headers:?} {:?}", request.method, request.body).replace(boundary, "")
}

#[test]
fn a_plan_sends_what_curl_sends() {
    let server = Server::start(|request| match request.path.as_str() {
        "/moved" | "/form" => (307, "Location: /there\r\n".to_owned(), String::new()),
        _ => (200, String::new(), String::new()),
    });
    let port = server.address.rsplit(':').next().unwrap();
    let script = SCRIPT.replace("HOST", &server.address).replace("PORT", port);
    let desk = Desk::with(&[("in.sh", &script), ("a.txt", "one ${vu}\r\ntwo\n")]);
    let mut bash = Command::new("bash");
    bash.env_clear().envs([
        ("PATH", "/usr/local/bin:/usr/bin:/bin"),
        ("LC_ALL", "C.UTF-8"),
        ("OUTSIDE", "o"),
    ]);
    let output = bash.args(["-e", "in.sh"]).current_dir(&desk.0).output().unwrap();
    assert!(output.status.success(), "{}", text(&output.stderr));
    let expected: Vec<_> = server.requests().iter().map(essence).collect();
    assert_eq!(expected.len(), 21);
    let (plan, said) = desk.import("curl in.sh");
    has_none(&(plan.clone() + &said), &["SECRET-", "SECRET%", "SECRET/", "SECRET pw", "4711"]);
    has_all(&plan, &["    json:", "    form:", "    multipart:", "    body: |\n", "timeout: 30s"]);
    let sent = desk.sent(&server, "-e OUTSIDE=o");
    assert!(sent[0].header("accept-encoding").contains("gzip"));
    assert_eq!(sent.len(), expected.len());
    sent.iter().zip(expected).for_each(|(sent, curl)| assert_eq!(essence(sent), curl, "{plan}"));
}

#[test]
fn quotes_of_cmd_send_what_the_browser_sent() {
    let script = r#"curl ^"http://HOST/a?b=^%^24^&c=^\[1^\]^" ^
  -H ^"content-type: application/json^" ^
  -H ^"x-a: ^\^"q^\^" ^| ^$^{vu^}^" ^
  --data-raw ^"^{^\^"a^\^":^\^"1^\^\n^\^\^\^"^\^"^}^" &
curl.exe "http://HOST/b" -X PUT -H "Content-Type: text/plain" --data-raw "say ""50"%""" & go"^

"on"
"#;
    let server = content();
    let desk =
        Desk::with(&[("in", &script.replace("HOST", &server.address).replace('\n', "\r\n"))]);
    desk.import("curl in");
    let sent = desk.sent(&server, "");
    assert_eq!(lines(&sent), ["POST /a?b=%24&c=%5B1%5D", "PUT /b"]);
    assert_eq!(sent[0].header("x-a"), r#""q" | ${vu}"#);
    assert_eq!([&sent[0].body, &sent[1].body], [r#"{"a":"1\n\""}"#, "say \"50%\" & go\non"]);
}

#[test]
fn a_plan_reads_as_a_person_writes_it() {
    let script = r#"curl https://shop.example/login -H 'X-App: web' \
  --json '{"user": "ann", "password": "pw"}'
sleep 1.5
curl "$API/items/7" -H 'X-App: web' -H "Authorization: Bearer $T" --retry 3 -k"#;
    let expected = r#"# Imported from in. `hyperscale run --once` shows what it sends.
# Note: `$API` is taken from the environment, or from `-e API=..`.
#
# It needs these secrets, each in HYPERSCALE_SECRET_NAME or in a file NAME in the folder that
# HYPERSCALE_SECRETS names:
#   PASSWORD  the field `password`
#   T         the shell's `$T`

base_url: ${env.BASE_URL:-https://shop.example}
insecure_skip_tls_verify: true
max_redirects: 0
headers: {X-App: web}

# One user, once. For load: `hyperscale run --vus 10 --duration 1m`.
workflows:
  main:
    executor: per-vu-iterations
    vus: 1
    iterations: 1
    flow:
      - post: /login
        headers: {Accept: application/json}
        json: {user: ann, password: "${secret.PASSWORD}"}
      - think: 1.5s
      - get: ${env.API:-http://localhost}/items/7
        headers: {Authorization: "Bearer ${secret.T}", Accept: "*/*"}

thresholds:
  http_req_failed: [rate<0.01]

# Dropped, a plan has no word for this flag:
#   --retry
"#;
    assert_eq!(Desk::with(&[("in", script)]).import("curl in").0, expected);
}

#[test]
fn bytes_that_are_no_text_stay_as_they_are() {
    let (plan, _) = Desk::with(&[("in", r"curl h --data-binary $'\xff${\x00'")]).import("curl in");
    has_all(&plan, &["body: {base64: /yR7AA==}", "no credentials were looked for"]);
}
