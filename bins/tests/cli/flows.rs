//! What users do: loops, conditions, values, checks.

use std::collections::BTreeMap;
use std::sync::Barrier;

use super::server::{Request, Server};
use super::{hyperscale, run, text};

fn answer(request: &Request) -> (u16, String, String) {
    let page = |status, body: &str| (status, "X-Page: 1\r\n".to_owned(), body.to_owned());
    match request.path.as_str() {
        "/form" => page(200, "<form><input name=csrf value='a&quot;1'></form> 3 left"),
        "/list" => page(200, r#"{"items": [{"id": 7, "on": true}, {"id": "b", "on": false}]}"#),
        "/gone" => page(404, "gone"),
        _ => page(200, "ok"),
    }
}

/// What a VU asks for in one iteration of such steps.
fn asked(steps: &str) -> Vec<String> {
    let server = Server::start(answer);
    let workflow = format!("    executor: per-vu-iterations\n    flow:\n{steps}");
    let output = run(&format!("base_url: http://{}\nworkflows:\n  w:\n{workflow}", server.address));
    assert_eq!(output.status.code(), Some(0), "{}", text(&[output.stdout, output.stderr].concat()));
    let requests = server.requests().into_iter();
    requests.map(|one| format!("{} {}", one.path, one.body).trim_end().to_owned()).collect()
}

#[test]
fn a_visit_follows_its_plan_and_fills_in_what_it_found() {
    let seen = asked(
        r#"
      - get: /form
        capture:
          csrf: css:input[name=csrf]::attr(value)
          left: regex:(\d+) left
          none: {from: "cookie:sid", default: guest}
      - {name: pay, post: /pay, json: {csrf: "${csrf}", left: "${left - 1}", who: "${none}"}}
      - get: /list
        capture: {ids: {from: "$.items[*].id", all: true}, on: "$.items[?@.on == true].id"}
      - set: {total: 0, key: "${base64('ann:x')}"}
      - for_each: "${ids}"
        as: id
        flow:
          - {name: item, post: "/items/${id}", json: {id: "${id}", n: "${round}"}}
          - set: {total: "${total + round}"}
      - {name: total, get: "/total/${total}/${key}?on=${on}"}
      - while: round < 3 and status == 200
        flow: [{name: more, get: "/more/${round}"}]
      - {get: /gone, expect: {status: 404}}
      - if: status == 404 and not failed
        flow: [{name: then, get: /then}, {stop: iteration}]
        else: [{name: else, get: /else}]
      - {name: never, get: /never}
"#,
    );
    let expected = [
        "/form",
        r#"/pay {"csrf":"a\u00221","left":2,"who":"guest"}"#,
        "/list",
        r#"/items/7 {"id":7,"n":1}"#,
        r#"/items/b {"id":"b","n":2}"#,
        "/total/3/YW5uOng%3D?on=7",
        "/more/1",
        "/more/2",
        "/gone",
        "/then",
    ];
    assert_eq!(seen, expected.map(|line| line.replace("\\u0022", "\\\"")));
}

#[test]
fn checks_are_counted_one_by_one_with_an_example_and_fail_no_request() {
    let server = Server::start(answer);
    let output = run(&format!(
        r#"
base_url: http://{}
workflows:
  w:
    executor: per-vu-iterations
    iterations: 4
    tags: {{team: a}}
    flow:
      - group: visit
        flow:
          - name: list
            get: /list
            tags: {{page: list}}
            check:
              is on: json("$.items[0].on") and header("X-Page") == 1
              is new: json("$.items[1].id") == "c"
      - {{get: /form, check: {{three left: regex("(\\d+) left") == 3}}}}
thresholds:
  http_req_failed: ["rate==0"]
  "checks{{check:is on}}": ["rate==1"]
  "checks{{check:is new}}": ["rate==0"]
  "http_reqs{{page:list,team:a}}": ["count==4"]
  "http_reqs{{group:visit}}": ["count==4"]
  "group_duration{{group:visit}}": ["count==4"]
"#,
        server.address
    ));
    let said = text(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{said}{}", text(&output.stderr));
    assert!(said.contains("✓ w/list: is on\n"), "{said}");
    let example = "✗ w/list: is new   0 passed, 4 failed, e.g. $.items[1].id was b\n";
    assert!(said.contains(example), "{said}");
    assert!(said.contains("✓ w/GET /form: three left\n"), "{said}");
    assert!(said.contains("group visit"), "{said}");
}

/// One VU prepares what all need, and cleans up whatever happened.
#[test]
fn setup_hands_its_values_to_everybody_and_teardown_runs_after_an_abort() {
    let server = Server::start(answer);
    let output = run(&format!(
        r#"
base_url: http://{}
env: {{TEAM: "a b"}}
headers: {{X-Made: "${{setup.id}}"}}
setup:
  - {{name: prepare, get: /list, capture: {{id: "$.items[0].id"}}}}
workflows:
  w:
    executor: constant-vus
    vus: 3
    duration: 20s
    auth: {{basic: "ann:${{env.TEAM}}"}}
    flow: [{{get: "/use/${{setup.id}}"}}, {{think: 10ms}}]
teardown:
  - {{name: clean, delete: "/made/${{setup.id}}"}}
thresholds:
  "http_reqs{{workflow:w}}": [{{threshold: "count<20", abort_on_fail: true, delay_abort_eval: 2s}}]
"#,
        server.address
    ));
    let said = text(&output.stdout);
    assert_eq!(output.status.code(), Some(99), "{said}{}", text(&output.stderr));
    let requests = server.requests();
    let paths: Vec<_> = requests.iter().map(|request| request.path.as_str()).collect();
    assert_eq!((paths[0], *paths.last().unwrap()), ("/list", "/made/7"));
    let uses = &requests[1..requests.len() - 1];
    assert!(uses.iter().all(|one| one.path == "/use/7"), "{paths:?}");
    assert!(uses.iter().all(|one| one.header("authorization") == "Basic YW5uOmEgYg=="));
    assert!(requests[1..].iter().all(|one| one.header("x-made") == "7"), "once it is made");
    assert!(uses.len() > 300, "it was not delayed: {}", uses.len());
}

#[test]
fn the_command_line_changes_a_plan_and_secrets_are_in_no_output() {
    let server = Server::start(answer);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("plan.yaml");
    let plan = r#"
base_url: "http://${env.HOST}"
workflows:
  w:
    executor: per-vu-iterations
    vus: 9
    iterations: 9
    max_duration: 1m
    auth: {bearer: "${secret.TOKEN}"}
    headers: {X-As-Given: "${env.ODD}"}
    flow: [{get: "/${env.PAGE:-none}/${vu}?q=${url('a b')}", check: {none: status == 1}}]
"#;
    std::fs::write(&path, plan).unwrap();
    let path = path.to_str().unwrap();
    let host = format!("HOST={}", server.address);
    let odd = "ODD=${vu}$${x}";
    let args = ["run", "-q", "-e", &host, "-e", odd, "--vus", "2", "--iterations", "2", path];
    let output = hyperscale(&args).env("HYPERSCALE_SECRET_TOKEN", "s3cret").output().unwrap();
    let said = text(&[output.stdout, output.stderr].concat());
    assert_eq!(output.status.code(), Some(0), "{said}");
    assert!(!said.contains("s3cret"), "{said}");
    let requests = server.requests();
    assert_eq!(requests.len(), 2);
    assert!(requests.iter().all(|one| one.header("authorization") == "Bearer s3cret"));
    assert!(requests.iter().all(|one| one.path.starts_with("/none/")));
    assert!(requests.iter().all(|one| one.path.ends_with("?q=a%20b")), "encoded once");
    assert!(requests.iter().all(|one| one.header("x-as-given") == "${vu}$${x}"));

    let output = hyperscale(&args).output().unwrap();
    assert_eq!(output.status.code(), Some(104));
    assert!(text(&output.stderr).contains("set `HYPERSCALE_SECRET_TOKEN`"));
    let output = hyperscale(&["validate", path]).output().unwrap();
    let missing = "`HOST` has no value, give it one with `-e HOST=VALUE`";
    assert!(in_one_line(&output.stderr).contains(missing), "{}", text(&output.stderr));
    let args = ["run", "-e", &host, "-e", odd, "--duration", "5s", path];
    let output = hyperscale(&args).output().unwrap();
    let steady = ["validate", "-e", &host, "-e", odd, "--vus", "1", "--duration", "5s", path];
    assert_eq!(hyperscale(&steady).output().unwrap().status.code(), Some(0));
    let wrong = "`duration` is an option of constant-vus, constant-arrival-rate";
    assert!(text(&output.stderr).contains(wrong), "{}", text(&output.stderr));
}

#[test]
fn choices_keep_to_their_weights() {
    let server = Server::start(answer);
    let output = run(&format!(
        "base_url: http://{}
workflows:
  w:
    executor: shared-iterations
    vus: 4
    iterations: 400
    flow:
      - choose:
          - {{weight: 3, flow: [{{get: /a}}]}}
          - {{flow: [{{get: /b}}]}}
",
        server.address
    ));
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    let mut counts = BTreeMap::<_, usize>::new();
    server.requests().into_iter().for_each(|one| *counts.entry(one.path).or_default() += 1);
    assert_eq!(counts["/a"] + counts["/b"], 400);
    assert!((270..330).contains(&counts["/a"]), "{counts:?}");
}

#[test]
fn what_is_wrong_with_a_flow_is_said_with_its_place() {
    let cases = [
        (
            "{if: stauts == 200, flow: [{get: /}]}",
            ":6:14: unknown name `${stauts}`, did you mean `status`?",
        ),
        ("{get: '/${ids.a}'}", "unknown name `${ids.a}`"),
        ("{post: /, json: '{\"a\": 1}'}", "leave out the quotes around it, or send it as `body`"),
        ("{get: /, check: {ok: 'r => r.status'}}", "write only what should hold: `status == 200`"),
        ("{get: /, check: {ok: 200}}", "a check looks at the response"),
        ("{get: /, tags: {name: a}}", "write `name: a` into the step"),
        ("{get: /, name: 'a ${vu}'}", "a name is the same for every request"),
        ("{get: /, multipart: {a: {file: no.png}}}", ":6:40: cannot read `no.png`"),
        ("{if: failed, then: []}", "what is to be done stands in `flow`"),
        ("{get: /, capture: {a: 'regex:(x'}}", "`(x` is no regular expression: unclosed group"),
        ("{get: /, check: {a: 'matches(status, \"[\")'}}", "`[` is no regular expression"),
        ("{repeat: 2, flow: [{get: /a}], get: /}", "a step is a request or a `repeat`, not both"),
        ("{loop: 3}", "`loop` is not built yet"),
        ("{parallel: []}", "1 to 32 requests are possible here"),
        ("{parallel: [{think: 1s}]}", "only requests of HTTP and gRPC are made"),
        ("{if: 'json(\"$.a\")', flow: [{get: /}]}", "only a `check` looks into a response"),
    ];
    for (step, message) in cases {
        let flow = format!("    flow:\n      - {step}\n      - {{get: /z}}\n");
        let plan =
            format!("base_url: demo\nworkflows:\n  w:\n    executor: per-vu-iterations\n{flow}");
        let output = run(&plan);
        let said = in_one_line(&output.stderr);
        assert_eq!(output.status.code(), Some(104), "{said}");
        assert!(said.contains(message), "{step}: {said}");
    }
}

/// Each answer waits for the other request.
#[test]
fn requests_in_parallel_are_under_way_together() {
    let both = Barrier::new(2);
    let server = Server::start(move |request| {
        if request.path != "/then" {
            both.wait();
        }
        (200, String::new(), format!(r#"{{"at": "{}"}}"#, request.path))
    });
    let output = run(&format!(
        r#"
base_url: http://{}
workflows:
  w:
    executor: per-vu-iterations
    iterations: 3
    flow:
      - parallel:
          - {{get: /a, capture: {{a: $.at}}, check: {{is a: json("$.at") == "/a"}}}}
          - {{get: /b, capture: {{b: $.at}}}}
      - {{name: then, post: /then, body: "${{a}} ${{b}}"}}
thresholds: {{http_reqs: ["count==9"], http_req_failed: ["rate==0"], checks: ["rate==1"]}}
"#,
        server.address
    ));
    let said = text(&[output.stdout, output.stderr].concat());
    assert_eq!(output.status.code(), Some(0), "{said}");
    let requests = server.requests();
    let last: Vec<_> = requests.iter().filter(|one| one.path == "/then").collect();
    assert_eq!(last.len(), 3);
    assert!(last.iter().all(|one| one.body == "/a /b"), "{last:?}");
    assert_eq!(server.connections(), 2);
}

#[test]
fn a_plan_has_metrics_of_its_own() {
    let server = Server::start(answer);
    let output = run(&format!(
        r#"
base_url: http://{}
metrics: {{left: trend, found: rate, sold: counter, paid: counter}}
workflows:
  w:
    executor: per-vu-iterations
    iterations: 4
    flow:
      - {{get: /form, capture: {{left: 'regex:(\d+) left'}}}}
      - record: {{left: "${{left / 2}}", found: iteration == 0, sold: 2, paid: 0.3}}
thresholds:
  left: ["avg==1.5", "p(95)<2"]
  found: ["rate==0.25"]
  sold: ["count==8"]
  paid: ["count==1.2"]
"#,
        server.address
    ));
    let said = text(&[output.stdout, output.stderr].concat());
    assert_eq!(output.status.code(), Some(0), "{said}");
    let custom = said.split("CUSTOM\n").nth(1).unwrap_or_default();
    assert!(custom.contains("found..........................: 25.00%     1 out of 4"), "{said}");
    assert!(custom.contains("left...........................: avg=1.5      min=1.5"), "{said}");
    assert!(custom.contains("sold...........................: 8 "), "{said}");
    assert!(custom.contains("paid...........................: 1.2 "), "{said}");
}

#[test]
fn a_session_that_is_stopped_begins_again() {
    let server = Server::start(answer);
    let output = run(&format!(
        "base_url: http://{}
workflows:
  w:
    executor: per-vu-iterations
    iterations: 4
    on_start: [{{get: /login}}]
    flow:
      - {{get: /a}}
      - {{if: iteration == 1, flow: [{{stop: session}}]}}
      - {{get: /b}}
",
        server.address
    ));
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    let paths: Vec<_> = server.requests().into_iter().map(|one| one.path).collect();
    assert_eq!(paths, ["/login", "/a", "/b", "/a", "/login", "/a", "/b", "/a", "/b"]);
}

/// A table for those who come from k6 ends with a script and its plan.
#[test]
fn the_plan_beside_its_k6_script_does_what_it_says() {
    let page = include_str!("../../examples/k6.md");
    let plan = page.split("```yaml\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
    let output = run(plan);
    let said = text(&[output.stdout, output.stderr].concat());
    assert_eq!(output.status.code(), Some(0), "{said}");
    assert!(said.contains("✓ visits/GET /items: has items\n"), "{said}");
}

/// What people want of lists and objects first.
#[test]
fn members_are_taken_out_of_what_was_captured() {
    let seen = asked(
        r#"
      - {get: /list, capture: {ids: {from: "$.items[*].id", all: true}, first: "$.items[0]"}}
      - {get: "/a/${ids[0]}/${ids[-1]}/${ids.length}/${first.id}"}
      - {post: /b, json: {on: "${first.on}", all: "${ids}"}}
      - for_each: "${ids}"
        flow: [{if: item == "b", flow: [{get: "/c/${item}"}], else: [{set: {last: "${item}"}}]}]
      - {repeat: 2, flow: [{repeat: 2, flow: [{group: g, flow: [{get: "/d/${last}"}]}]}]}
      - {get: "/d/${last}"}
"#,
    );
    let d = "/d/7";
    assert_eq!(
        seen,
        ["/list", "/a/7/b/2/7", r#"/b {"on":true,"all":[7,"b"]}"#, "/c/b", d, d, d, d, d]
    );
}

/// Whoever stops a run while it prepares wants to find nothing left behind.
#[test]
fn teardown_knows_what_an_interrupted_setup_made() {
    let server = Server::start(answer);
    let plan = format!(
        r#"
base_url: http://{}
setup: [{{name: make, get: /list, capture: {{id: "$.items[0].id"}}}}, {{think: 20s}}]
teardown: [{{delete: "/made/${{setup.id}}"}}]
workflows: {{w: {{executor: per-vu-iterations, flow: [{{get: /never}}]}}}}
timeout: 1s
"#,
        server.address
    );
    let output = run(&plan);
    let said = text(&[output.stdout, output.stderr].concat());
    let paths: Vec<_> = server.requests().into_iter().map(|one| one.path).collect();
    assert_eq!(paths, ["/list", "/made/7"], "{said}");
}

#[test]
fn secrets_are_neither_shown_nor_handed_on() {
    let server = Server::start(answer);
    let address = &server.address;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("plan.yaml");
    let run = |flow: &str, more: &str| {
        let workflow = format!("{{executor: per-vu-iterations, flow: {flow}}}");
        let plan = format!("base_url: http://{address}\n{more}\nworkflows: {{w: {workflow}}}\n");
        std::fs::write(&path, plan).unwrap();
        let mut command = hyperscale(&["run", "-q", "--http-debug", path.to_str().unwrap()]);
        let output = command.env("HYPERSCALE_SECRET_K", "t0p&s/ret").output().unwrap();
        let said = text(&[output.stdout, output.stderr].concat());
        let forms = ["t0p&s/ret", "t0p%26s%2Fret", "YWJjOnQwcCZzL3JldA=="];
        assert!(!forms.iter().any(|form| said.contains(form)), "{said}");
        said
    };
    let set = r#"{set: {k: "${secret.K}"}}"#;
    let step = r#"{get: /a, headers: {X-K: "${k}"}, check: {is it: 'k == "y"'}}"#;
    let said = run(&format!("[{set}, {step}]"), "");
    assert!(said.contains("e.g. value was ***"), "{said}");
    assert!(said.contains("GET /a HTTP/1.1\n") && said.contains("X-K: ***\n"), "{said}");
    assert!(said.contains("HTTP/1.1 200 ") && said.contains("\n\nok\n"), "{said}");
    let step = r#"{post: /a, auth: {basic: "abc:${secret.K}"}, form: {k: "${secret.K}"}}"#;
    let said = run(&format!("[{step}]"), "");
    assert!(said.contains("Authorization: ***\n") && said.contains("k=***"), "{said}");
    let said = run(r#"[{get: "/${setup.k}"}]"#, &format!("setup: [{set}, {{get: /a}}]"));
    assert!(said.contains("write `${secret.NAME}` where it is needed"), "{said}");
}

#[test]
fn times_of_good_requests_are_told_from_those_that_failed() {
    let server = Server::start(|request| {
        if request.path == "/slow" {
            std::thread::sleep(std::time::Duration::from_millis(300));
            return (500, String::new(), String::new());
        }
        (200, String::new(), String::new())
    });
    let output = run(&format!(
        r#"
workflows:
  w:
    executor: per-vu-iterations
    flow: [{{get: "http://{0}/a"}}, {{get: "http://{0}/a"}}, {{get: "http://{0}/slow"}}]
thresholds:
  "http_req_duration{{expected_response:true}}": ["max<250", "count==2"]
  "http_req_duration{{expected_response:false}}": ["min>250"]
  http_req_duration: ["max>250"]
"#,
        server.address
    ));
    let said = text(&[output.stdout, output.stderr].concat());
    assert_eq!(output.status.code(), Some(0), "{said}");
    assert!(said.contains("/a #2\n"), "{said}");
}

/// A page of links, each relative to the page.
#[test]
fn links_of_a_list_lead_on_from_where_they_were_found() {
    let server = Server::start(|request| {
        let page = "<a href='one'></a><a href='/two'></a><a href='?three'></a>";
        let body = if request.path == "/dir/page" { page } else { "" };
        (200, "Set-Cookie: csrf=t1\r\n".to_owned(), body.to_owned())
    });
    let output = run(&format!(
        r#"
base_url: http://{}
metrics: {{bad: rate}}
workflows:
  w:
    executor: per-vu-iterations
    flow:
      - get: /dir/page
        capture: {{links: {{from: "css:a::attr(href)", all: true}}, sid: "cookie:csrf"}}
        check: {{is ok: status == 200}}
      - record: {{bad: not passed}}
      - for_each: "${{links}}"
        flow: [{{get: "${{item}}", check: {{has it: 'cookie("csrf") == "t1"'}}}}]
      - {{get: "${{links[0]}}"}}
      - {{post: /form, form: {{csrf: "${{sid}}", topping: [onion, 7]}}}}
thresholds: {{checks: ["rate==1"], bad: ["rate==0"]}}
"#,
        server.address
    ));
    let said = text(&[output.stdout, output.stderr].concat());
    assert_eq!(output.status.code(), Some(0), "{said}");
    let requests = server.requests();
    let paths: Vec<_> = requests.iter().map(|one| one.path.as_str()).collect();
    assert_eq!(paths, ["/dir/page", "/dir/one", "/two", "/dir/page?three", "/dir/one", "/form"]);
    assert_eq!(requests.last().unwrap().body, "csrf=t1&topping=onion&topping=7");
}

/// As somebody does who tries a plan.
#[test]
fn any_plan_can_be_run_once() {
    let server = Server::start(answer);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("plan.yaml");
    let a = "{executor: constant-vus, vus: 50, duration: 1h, flow: [{get: /a}]}";
    let b = "{executor: constant-arrival-rate, rate: 1000/s, duration: 1h, flow: [{get: /b}]}";
    let plan = format!("base_url: http://{}\nworkflows: {{a: {a}, b: {b}}}", server.address);
    std::fs::write(&path, plan).unwrap();
    let output = hyperscale(&["run", "-q", "-i", "1", path.to_str().unwrap()]).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    let mut paths: Vec<_> = server.requests().into_iter().map(|one| one.path).collect();
    paths.sort();
    assert_eq!(paths, ["/a", "/b"]);
}

/// What is wrong with a plan, without its line: `place: reason, fix`.
fn in_one_line(error: &[u8]) -> String {
    let error = text(error);
    let part = |lead| error.lines().find_map(|line| line.trim().strip_prefix(lead)).unwrap_or("");
    format!("{}: {}, {}", part("--> "), part("error: "), part("= help: "))
}
