use clap::Parser as _;
use hyperscale_core::plan::{
    ConstantArrivalRate, ConstantVus, Executor, HttpVersion, SharedIterations, Step,
};

use super::*;
use crate::args::{Cli, Command};

fn parsed(flags: &[&str]) -> Result<Bench, String> {
    let args = ["hyperscale", "bench"].iter().chain(flags).copied();
    match Cli::try_parse_from(args).map_err(|error| error.to_string())?.command {
        Command::Bench(args) => Ok(*args),
        other => panic!("{other:?}"),
    }
}

fn refused(flags: &[&str]) -> String {
    let args = parsed(flags).expect("each flag by itself is good");
    let failure = plan_file(&args).expect_err("it is refused");
    assert_eq!(failure.exit, Exit::Usage);
    failure.message
}

#[track_caller]
fn planned(flags: &[&str]) -> hyperscale_core::plan::Plan {
    plan_file(&parsed(flags).unwrap()).unwrap_or_else(|failure| panic!("{failure}")).plan
}

#[test]
fn the_plan_is_short_and_says_what_the_flags_say() {
    let text = |flags| plan(&parsed(flags).unwrap()).unwrap();
    let head =
        "name: bench\nbase_url: http://localhost:8080\nmax_redirects: 0\nworkflows:\n  bench:\n";
    let plain = "    executor: shared-iterations\n    vus: 50\n    iterations: 200\n    \
                 max_duration: 168h\n    flow:\n      - get: /a?b=1\n";
    assert_eq!(text(&["localhost:8080/a?b=1"]), format!("{head}{plain}"));
    let full = "    executor: constant-vus\n    vus: 3\n    duration: 1.5s\n    \
                graceful_stop: 0s\n    flow:\n      \
                - method: \"PURGE\"\n        url: /\n        headers:\n          \
                \"X\": \"a: \\\"b\\\"\"\n          \"Content-Type\": \"text/plain\"\n        \
                body: \"1\\n$${2}\"\n        timeout: 2s\n";
    let flags = ["-c3", "-z", "1.5s", "-mpurge", "-H", "X: a: \"b\"", "-T", "text/plain", "-d"];
    let flags = [&flags[..], &["1\n${2}", "-t2s", "localhost:8080"]].concat();
    assert_eq!(text(&flags), format!("{head}{full}"));
}

#[test]
fn each_way_to_say_how_much_has_its_executor() {
    let executor =
        |flags: &[&str]| planned(&[flags, &["h"]].concat()).workflows[0].executor.clone();
    let Executor::SharedIterations(SharedIterations { vus: 7, iterations: 7, .. }) =
        executor(&["-n7"])
    else {
        panic!("no more connections than requests");
    };
    let Executor::ConstantVus(ConstantVus { vus: 50, duration }) = executor(&["-z1m"]) else {
        panic!("-z")
    };
    assert_eq!(duration.as_secs(), 60);
    let Executor::ConstantArrivalRate(ConstantArrivalRate { rate, duration, pool }) =
        executor(&["-q30/m", "-c9"])
    else {
        panic!("-q")
    };
    assert_eq!((rate.count, rate.unit.as_secs(), duration.as_secs(), pool.max), (30, 60, 10, 9));
    assert_eq!(pool.pre_allocated, 9, "`-c` says how many are open");
    for (rate, cap) in [("30", 30), ("120/m", 2)] {
        let exact = planned(&["-n1k", "-q", rate, "h"]);
        assert_eq!(exact.workflows[0].executor.planned_items(), Some(1_000));
        assert_eq!(exact.max_rps, Some(cap), "{rate}");
    }
}

#[test]
fn several_requests_share_a_connection_of_http_2() {
    let plan = planned(&["--http2", "-c8", "-p10", "-z1s", "https://h"]);
    assert_eq!((plan.http.version, plan.http.max_streams), (HttpVersion::Http2, Some(10)));
    assert_eq!(plan.workflows[0].executor.vus(), 80);
    assert_eq!(planned(&["--http2", "h"]).http.max_streams, None);
    assert!(refused(&["-p10", "h"]).contains("--http2"));
}

#[test]
fn what_is_typed_is_sent_and_nothing_is_filled_in() {
    let text = "a\"\\ ${x} $${y}\t\u{1}\u{7f}\u{85}\u{feff}é😀\r\nyes: 1 # no";
    let plan = planned(&["-d", text, "-H", "A: 1", "-H", "a: ${2}", "http://h/${vu}?x=é"]);
    let Step::Request(step) = &plan.workflows[0].flow[0] else { panic!("a request") };
    let only = |template: &hyperscale_core::plan::Template| format!("{:?}", &*template.0);
    assert_eq!(only(&step.body.as_ref().unwrap().text), format!("[Text({text:?})]"));
    assert_eq!(only(&step.target), "[Text(\"/$%7Bvu%7D?x=%C3%A9\")]");
    assert_eq!(
        (step.headers[0].0.as_str(), only(&step.headers[0].1).as_str()),
        ("A", "[Text(\"1, ${2}\")]")
    );
    assert_eq!(step.method, "POST");
}

#[test]
fn flags_that_do_not_fit_are_refused_with_what_does() {
    let cases: [(&[&str], &str); 9] = [
        (&["-n9", "-q30/m", "h"], "`-q 30/m` must be whole requests a second"),
        (&["-n5", "-z5s", "h"], "`-n` says how many and `-z 5s` how long, leave one out"),
        (&["-n0", "-q5", "h"], "`-n 0` asks for nothing"),
        (&["-d30s", "h"], "`-d 30s` is a body here; write `-z 30s` for how long"),
        (&["-H", "X", "h"], "write `-H 'Name: value'`"),
        (&["-H", "Content-Length: 1", "h"], "this header is computed for every request"),
        (&["--insecure", "h"], "`http://` has none"),
        (&["-D", "/nowhere/file", "h"], "`-D /nowhere/file`: No such file"),
        (&["h:99999"], "not a base URL"),
    ];
    for (flags, expected) in cases {
        let message = refused(flags);
        assert!(message.contains(expected), "{flags:?}: {message}");
    }
    let text = plan(&parsed(&["--insecure", "https://h"]).unwrap()).unwrap();
    let expected = "\nbase_url: https://h\ninsecure_skip_tls_verify: true\nhttp_version: 1.1\n";
    assert!(text.contains(expected), "{text}");
    let file = tempfile::NamedTempFile::new().unwrap();
    let message = refused(&["-d", &format!("@{}", file.path().display()), "h"]);
    assert!(message.ends_with("`-D` sends what a file holds"), "{message}");
    assert!(plan_file(&parsed(&["-d30s", "-mPOST", "h"]).unwrap()).is_ok());
}

#[test]
fn impossible_values_are_refused_by_their_flag() {
    let cases: [(&[&str], &str); 7] = [
        (&["-c0", "h"], "0 is not in 1.."),
        (&["-nx", "h"], "`x` is not a number of requests"),
        (&["-z10", "h"], "a duration needs a unit, write `10s` or `10ms`"),
        (&["-q0", "h"], "above zero"),
        (&["-mGET /", "h"], "`GET /` is not a method"),
        (&["-A", "ann:pw", "h"], "who asks (ab) is `-a`"),
        (&["-d1", "-Df", "h"], "cannot be used with"),
    ];
    for (flags, expected) in cases {
        let message = parsed(flags).expect_err(expected);
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn corrected_latencies_are_of_exactly_so_many_arrivals() {
    for (requests, rate) in [(1, "3"), (100, "7"), (1_000, "100"), (10, "7/m"), (99_999, "30000")] {
        let plan = planned(&["-n", &requests.to_string(), "-q", rate, "--latency-correction", "h"]);
        let executor = &plan.workflows[0].executor;
        assert_eq!((executor.is_open_loop(), executor.planned_items()), (true, Some(requests)));
    }
}
