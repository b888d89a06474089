//! The gate's web page in a real browser, by keyboard alone.

use std::time::Instant;

use serde_json::{Value, json};

use crate::browser::Browser;
use crate::fleet::Fleet;
use crate::harness::counter;

/// What would run, were it taken for markup.
const HOSTILE: &str = "<img src=x onerror=document.body.remove()>";
/// How many requests the page shows.
const REQUESTS: &str = "Number(document.querySelector('.tiles dd')?.innerText.replaceAll(',', ''))";

#[test]
fn a_page_submits_watches_and_cancels_and_goes_on_when_its_gate_dies() {
    let mut fleet = Fleet::new(3);
    let join = fleet.found(0, &["--new"]);
    (1..3).for_each(|machine| fleet.start(machine, &join));
    let mut browser = Browser::start(&fleet.network);
    fleet.settled(0, 3);
    let token = fleet.said(0, "token create alice");
    let gates = [0, 1, 2].map(|machine| format!("https://{}", fleet.addr(machine, 7400)));

    browser.visit(&format!("{}/#/submit", gates[0]));
    browser.sign_in("wrong");
    browser.wait("document.querySelector('form .bad')");
    browser.sign_in(&token);
    writes_and_submits(&mut browser);
    browser.sees(".verdict.good", "PASSED: 1 of 1 thresholds held");
    browser.sees("tbody th", HOSTILE);
    assert_eq!(browser.value(REQUESTS), 20);
    let first = browser.value("location.hash.split('/').pop()");
    completes(&mut browser);

    // The browser believes only the first gate so far, and the job is another's.
    let load = "{executor: constant-arrival-rate, rate: 30/s, duration: 10m, max_vus: 30, \
        flow: [get: /]}";
    // One workflow for each machine, so that the one which dies has load.
    let plan = format!(
        "base_url: {}\nindex_header: true\nthresholds: {{http_req_failed: [rate<0.5]}}\n\
         workflows: {{a: {load}, b: {load}, c: {load}}}",
        fleet.target.url()
    );
    let (plan, own) = (fleet.file("long.yaml", &plan), fleet.addr(1, 7400));
    let job = fleet.said(1, &format!("submit {plan} --gate {own} --token {token}"));
    browser.visit(&format!("{}/#/jobs/{job}", gates[0]));
    browser.wait(&format!("{REQUESTS} > 90"));
    assert!(fleet.log(1).contains("job started"), "{}", fleet.log(1));

    browser.visit(&gates[2]);
    browser.visit(&format!("{}/#/jobs/{job}", gates[1]));
    browser.sign_in(&token);
    browser.wait(&format!("{REQUESTS} > 90 && document.querySelector('.line[d^=M]')"));
    fleet.kill(1);
    goes_on(&mut browser, &own.to_string());

    browser.reach("Cancel job");
    browser.press("Enter");
    browser.reach("Cancel it");
    browser.press("Enter");
    browser.sees(".verdict", "CANCELLED");
    browser.sees(".losses", "may have been issued");
    browser.sees(".held", "rate<0.5");
    assert_eq!(browser.value("document.querySelectorAll('.good').length"), 0);
    let result = fleet.tried(0, &format!("result {job} --summary json")).stdout;
    let result: Value = serde_json::from_slice(&result).unwrap();
    assert_eq!(browser.value(REQUESTS), counter(&result, "http_reqs"));

    compares_and_shows_the_cluster(&mut browser, [&job, first.as_str().unwrap()]);
    assert_eq!(browser.complaints, [""; 0]);
    keeps_to_its_policy(&mut browser, &fleet.target.url());
    assert!(!fleet.log(0).contains("plans/check") && fleet.log(0).contains("POST /v1/jobs"));
}

fn keeps_to_its_policy(browser: &mut Browser, elsewhere: &str) {
    let refused = format!(
        "new Promise((tell) => {{ onsecuritypolicyviolation = (of) => tell(of.effectiveDirective); \
         fetch({elsewhere:?}.replace('http:', 'https:')).catch(() => setTimeout(tell, 5000)) }})"
    );
    assert_eq!(browser.value(&refused), "connect-src");
    assert_eq!(browser.value("try { document.body.innerHTML = '' } catch { 'no' }"), "no");
}

fn writes_and_submits(browser: &mut Browser) {
    browser.sees("#judgement", "The plan is valid");
    browser.reach("Plan");
    browser.press("Ctrl+a");
    browser.write(&format!(
        "base_url: demo\nthresholds: {{http_req_failed: [rate<0.01]}}\nworkflows:\n  a:\n    \
         flow: [{{name: '{HOSTILE}', get: /}}]\n    iterations: 20\n    exec"
    ));
    browser.sees("[aria-selected=true]", "executor");
    browser.press("Enter");
    browser.write("per-vu-iterationz");
    browser.sees("#judgement", "Line 7, column 15");
    browser.sees(".wrong mark", "per-vu-iterationz");
    browser.press("Backspace");
    browser.press("Ctrl+ ");
    browser.sees("[aria-selected=true]", "per-vu-iterations");
    browser.press("Tab");
    browser.press("Ctrl+Enter");
}

/// What the editor offers first at the end of a text.
fn completes(browser: &mut Browser) {
    let step = "workflows:\n  a:\n    flow:\n";
    let cases = [
        ("thre".to_owned(), json!("thresholds")),
        ("name: a\nnam".to_owned(), json!(null)),
        ("# thre".to_owned(), json!(null)),
        ("name: the thre".to_owned(), json!(null)),
        (format!("{step}    - get: /\n\n      capt"), json!("capture")),
        (format!("{step}      - get: /\n    exec"), json!("executor")),
        (format!("{step}      - {{get: \"/{{\", expect: {{stat"), json!("status")),
        ("workflows: {a: {\n  stages: [{target: 1}, {targ".to_owned(), json!("target")),
    ];
    for (text, offer) in cases {
        let asked = format!(
            "Promise.all([import('/page/completion.js'), fetch('/plan.schema.json')]).then(\
             async ([{{ offers }}, schema]) => [offers(await schema.json(), {text:?}, {}).items\
             [0]?.label])",
            text.len()
        );
        assert_eq!(browser.value(&asked), json!([offer]), "{text}");
    }
}

/// After the gate was killed that served the page and owned the job.
fn goes_on(browser: &mut Browser, dead: &str) {
    let killed = Instant::now();
    let link = "document.querySelector('.link').innerText";
    browser.wait(&format!("{link} && !{link}.includes({dead:?})"));
    let (linked, before) = (killed.elapsed(), browser.value(REQUESTS));
    // More than one update of the dead gate adds, which may not have been drawn yet.
    browser.wait(&format!("{REQUESTS} > {before} + 135"));
    println!(
        "the page had another gate after {linked:.1?}, figures after {:.1?}",
        killed.elapsed()
    );
    browser.sees(".note.doubtful", "are late or missing");
    assert_eq!(browser.value("document.querySelectorAll('.good').length"), 0);
}

fn compares_and_shows_the_cluster(browser: &mut Browser, jobs: [&str; 2]) {
    browser.reach("Jobs");
    browser.press("Enter");
    browser.sees(".badge.plain", "completed");
    let degraded = "import('/page/format.js').then((of) => \
        of.standing({ status: 'completed', degraded: true }))";
    assert_eq!(browser.value(degraded), json!(["bad", "degraded"]));
    for chosen in jobs {
        browser.reach(&format!("Compare {chosen}"));
        browser.press(" ");
    }
    browser.reach("Compare 2 jobs");
    browser.press("Enter");
    browser.sees(".note", "a run is degraded");
    browser.sees("tbody th", "http_req_duration");

    browser.reach("Cluster");
    browser.press("Enter");
    browser.sees(".nodes .is-bad", "m1");
    browser.sees(".gates .is-good", "leads");
}
