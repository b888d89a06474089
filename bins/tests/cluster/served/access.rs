//! What each token can and cannot do: the lines of SECURITY.md about the API.

use std::fs;
use std::thread::sleep;
use std::time::Duration;

use futures_util::stream;
use hyperscale_runtime::files::name;
use hyperscale_runtime::trust::{Anchor, Secret, client_of_gates};
use reqwest::{Body, Method};
use serde_json::{Value, json};

use crate::fleet::{Fleet, LIMIT};
use crate::harness::{Small, until};

/// Status and body of one request to the gate of machine 0.
pub(super) fn call(
    fleet: &Fleet,
    token: &str,
    method: &str,
    path: &str,
    body: &Value,
) -> (u16, String) {
    let own = fs::read_to_string(fleet.folder(0).join("machine.json")).unwrap();
    let own: Secret =
        serde_json::from_str::<Value>(&own).unwrap()["secret"].as_str().unwrap().parse().unwrap();
    let client = client_of_gates(Anchor::Pinned(own.pin())).unwrap().no_proxy().build().unwrap();
    let url = format!("https://{}{path}", fleet.addr(0, 7400));
    let request = client
        .request(method.to_uppercase().parse::<Method>().unwrap(), url)
        .bearer_auth(token)
        .header("idempotency-key", "k")
        .json(body);
    fleet.within(async {
        let response = request.send().await.unwrap();
        (
            response.status().as_u16(),
            String::from_utf8_lossy(&response.bytes().await.unwrap()).into_owned(),
        )
    })
}

#[test]
fn every_route_takes_the_role_that_the_document_names_and_no_lesser() {
    let mut fleet = Fleet::new(2);
    let join = fleet.found(0, &["--new"]);
    fleet.settled(0, 1);
    let [viewer, operator, admin, joins] = ["viewer", "operator", "admin", "join-worker"]
        .map(|role| fleet.said(0, &format!("token create a-{role} --role {role}")));
    // It asks to be more than its token allows.
    fleet.start(1, &["--join", &join[1], "--token", &joins]);
    fleet.settled(0, 2);
    let kept = until("it has certificates", LIMIT, || {
        let kept: Value =
            serde_json::from_slice(&fs::read(fleet.folder(1).join("machine.json")).ok()?).ok()?;
        (kept["issued"]["nodes"].as_object()?.len() == 1).then_some(kept)
    });
    assert!(kept["issued"]["authority"].is_null());
    assert_eq!(kept["roster"]["machines"][kept["machine"].to_string()]["only_works"], true);
    let worker = kept["secret"].as_str().unwrap();

    let document: Value =
        serde_json::from_str(&call(&fleet, "", "get", "/openapi.json", &json!(null)).1).unwrap();
    let bearers = [
        ("", &[][..]),
        (worker, &[]),
        (&joins, &["join-worker"]),
        (&viewer, &["viewer"]),
        (&operator, &["viewer", "operator"]),
        (&admin, &["viewer", "operator", "admin", "join-worker"]),
    ];
    for (path, methods) in document["paths"].as_object().unwrap() {
        // The machine of that number is the first.
        let path = path.replace("{number}", "1").replace("{id}", "j999").replace(['{', '}'], "");
        for (method, operation) in methods.as_object().unwrap() {
            for (token, roles) in bearers {
                let may = operation["x-role"] == "none"
                    || roles.iter().any(|role| operation["x-role"] == *role);
                if !(may && path == "/v1/drain") {
                    let (status, body) = call(&fleet, token, method, &path, &json!(null));
                    assert_eq!(
                        ![401, 403].contains(&status),
                        may,
                        "{method} {path} as {roles:?}: {body}"
                    );
                }
            }
        }
    }
    assert!(fleet.log(0).contains("audit: POST /v1/drain who=\"a-operator\""));
    let everything = [fleet.log(0), fleet.log(1), fleet.said(0, "token list --json")].concat();
    assert!(
        [&viewer, &operator, &admin, &joins, worker]
            .iter()
            .all(|token| !everything.contains(&token[36..]))
    );
}

#[test]
fn tenants_know_nothing_of_each_other_and_a_revoked_token_is_refused_within_a_second() {
    let mut fleet = Fleet::new(4);
    let join = fleet.found(0, &["--new"]);
    (1..3).for_each(|machine| fleet.start(machine, &join));
    fleet.settled(0, 3);
    let [shop, bank, brief] = ["shop --tenant shop", "bank --tenant bank", "brief --expires 1s"]
        .map(|of| {
            format!(
                "--gate {} --token {}",
                fleet.addr(2, 7400),
                fleet.said(0, &format!("token create {of}"))
            )
        });
    fleet.said(0, "policy set --tenant shop --max-jobs 1");
    let plan = fleet.plan("long", 600);
    let job = fleet.said(3, &format!("submit {plan} --key same {shop}"));
    assert!(fleet.refused(3, &format!("submit {plan} {shop}")).contains("may have 1 jobs"));
    assert_eq!(fleet.said(3, &format!("status {bank}")), "");
    for asked in ["status", "result", "stats", "explain", "watch", "cancel"] {
        assert!(
            fleet.refused(3, &format!("{asked} {job} {bank}")).contains("does not exist"),
            "{asked}"
        );
    }
    let compared = format!("/v1/comparison?before={job}&after={job}");
    let of_bank = bank.rsplit(' ').next().unwrap();
    assert_eq!(call(&fleet, of_bank, "get", &compared, &json!(null)).0, 404);
    assert_ne!(fleet.said(3, &format!("submit {plan} --key same {bank}")), job);
    assert!(!fleet.said(3, &format!("policy {bank}")).contains("shop"));
    let alone = "base_url: http://shop\nworkflows: {w: {executor: per-vu-iterations, vus: 1, \
                 priority: exclusive, flow: [{get: /}]}}";
    let alone = fleet.file("alone.yaml", alone);
    let said = fleet.refused(3, &format!("submit {alone} {bank}"));
    assert!(said.contains("keeps other tenants waiting"), "{said}");

    // Also by a gate that cannot hear of it.
    let cuts = [(0, 2), (1, 2)].into_iter().filter(|_| fleet.network.has_cuts());
    cuts.for_each(|(from, to)| fleet.network.cut(Fleet::node(from), Fleet::node(to)));
    fleet.said(0, "token revoke shop");
    sleep(Duration::from_secs(1));
    let token = shop.rsplit(' ').next().unwrap();
    let client = client_of_gates(Anchor::Pinned(token.parse::<Secret>().unwrap().pin())).unwrap();
    let request =
        client.no_proxy().build().unwrap().post(format!("https://{}/v1/jobs", fleet.addr(2, 7400)));
    let status = fleet.within(request.bearer_auth(token).send()).unwrap().status().as_u16();
    assert!([401, 503].contains(&status), "it got as far as its missing key: {status}");
    fleet.network.heal();
    assert!(fleet.refused(3, &format!("cancel {job} {shop}")).contains("revoked"));
    assert!(fleet.refused(3, &format!("status {brief}")).contains("has expired"));
    let foreign = format!("--gate {} --token hys_{}", fleet.addr(2, 7400), "0".repeat(64));
    assert!(fleet.refused(3, &format!("status {foreign}")).contains("the token was not sent"));
}

#[test]
fn load_goes_nowhere_that_a_policy_denies_whatever_a_name_resolves_to() {
    let mut fleet = Fleet::new(1);
    fleet.found(0, &["--new"]);
    fleet.settled(0, 1);
    let submit = |head: &str| {
        let flow = "workflows: {w: {executor: per-vu-iterations, vus: 1, flow: [{get: /}]}}";
        format!("submit {} --watch --quiet", fleet.file("plan.yaml", &format!("{head}\n{flow}\n")))
    };
    let denied = |head: &str, rule: &str| {
        let said = fleet.refused(0, &submit(head)).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(said.contains("sends no load") && said.contains(rule), "{head}: {said}");
    };
    denied("base_url: http://169.254.169.254", "169.254.0.0/16");
    denied("base_url: http://[::ffff:169.254.169.254]", "169.254.0.0/16");
    denied("base_url: http://2852039166", "169.254.0.0/16");
    denied("base_url: http://shop\nhosts: {shop: 169.254.169.254}", "169.254.0.0/16");
    denied("base_url: http://shop\nproxy: http://169.254.169.254:80", "169.254.0.0/16");
    denied("base_url: https://localhost:7400", ":7400-7402");
    fleet.said(0, "policy set --allow *.shop.example");
    denied(&format!("base_url: {}", fleet.target.url()), "*.shop.example");
    let own = format!(
        "base_url: http://a.shop.example\nhosts: {{a.shop.example: {}}}",
        fleet.network.hub()
    );
    denied(&own, "*.shop.example");
    fleet.said(0, &submit("base_url: demo"));
}

#[test]
fn a_token_that_is_revoked_while_its_body_comes_does_nothing() {
    let mut fleet = Fleet::new(1);
    fleet.found(0, &["--new"]);
    fleet.settled(0, 1);
    let token = fleet.said(0, "token create fired --role admin");
    let client = client_of_gates(Anchor::Pinned(token.parse::<Secret>().unwrap().pin())).unwrap();
    let (pieces, body) = tokio::sync::mpsc::channel::<std::io::Result<String>>(2);
    let body = stream::unfold(body, async |mut body| Some((body.recv().await?, body)));
    let url = format!("https://{}/v1/tokens", fleet.addr(0, 7400));
    let request = client.no_proxy().build().unwrap().post(url).bearer_auth(token);
    let request = request.header("content-type", "application/json").body(Body::wrap_stream(body));
    pieces.blocking_send(Ok(" ".repeat(60_000))).unwrap();
    std::thread::scope(|scope| {
        let held = scope.spawn(|| fleet.within(request.send()).unwrap().status().as_u16());
        sleep(Duration::from_millis(500));
        fleet.said(0, "token revoke fired");
        sleep(Duration::from_secs(1));
        let _ = pieces.blocking_send(Ok(json!({"name": "heir", "role": "admin"}).to_string()));
        drop(pieces);
        assert_eq!(held.join().unwrap(), 401);
    });
}

#[test]
fn files_leave_room_for_the_journal() {
    let mut fleet = Fleet::new(1);
    let Some(_disk) = Small::at(fleet.folder(0), 16) else {
        return println!("not covered: a small disk");
    };
    fleet.found(0, &["--new"]);
    fleet.settled(0, 1);
    let token = fleet.said(0, "token create greedy --tenant greedy");
    // Each size until it is refused, so that no gap is left.
    for bytes in [4 << 20, 512 << 10, 64 << 10, 8 << 10, 1 << 10] {
        let is_refused = (0..20).any(|n| {
            let body = json!(format!("{n}{}", "x".repeat(bytes)));
            let path = format!("/v1/files/{}", name(body.to_string().as_bytes()).hash);
            let (status, said) = call(&fleet, &token, "put", &path, &body);
            assert!(status == 201 || said.contains("left to the journal"), "{status}: {said}");
            status == 507
        });
        assert!(is_refused);
    }
    (0..20).for_each(|n| drop(fleet.said(0, &format!("token create t{n}"))));
    fleet.said(0, "token revoke greedy");
}
