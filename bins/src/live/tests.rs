use hyperscale_core::report::JobStatus;
use hyperscale_runtime::api::stats::Window;
use hyperscale_runtime::api::view::{Step, Workflow};
use hyperscale_runtime::summary::Threshold;
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::crossterm::event::KeyCode;

use super::keys::Choices;
use super::*;
use crate::fake;

fn job(second: u32) -> Job {
    let step =
        |name: &str, p95, failed| Step { name: name.to_owned(), p95, failed, ..Step::default() };
    let (from, until, p95) = (second - 1, second, Some(2.0));
    let workflow = Workflow {
        name: "shop".to_owned(),
        status: "running".to_owned(),
        plan_time: second.into(),
        second,
        measured_until: second.into(),
        vus: 8,
        window: Some(Window { from, until, requests: 250, rate: 250.0, p95, ..Window::default() }),
        steps: vec![step("Login", Some(1.0), 5), step("search", Some(90.0), 0)],
        ..Workflow::default()
    };
    let crossed = |metric: &str, expression: &str| Threshold {
        metric: metric.to_owned(),
        expression: expression.to_owned(),
        ok: Some(false),
        observed: Some(90.0),
    };
    Job {
        workflows: vec![workflow],
        thresholds: vec![crossed("http_reqs", "count>500"), crossed("http_req_duration", "max<50")],
        expected_end: 40.0,
        ..Job::from(&fake::view(JobStatus::Running))
    }
}

fn board(now: Instant) -> Board {
    let mut board = Board::default();
    assert!((1..=12).all(|second| board.on_update(job(second), now)));
    assert!(!board.on_update(job(12), now));
    board
}

/// What a terminal of a size shows after these keys.
fn seen((columns, rows): (u16, u16), keys: &str) -> String {
    let mut choices = Choices::default();
    assert!(keys.chars().all(|key| choices.on_key(KeyCode::Char(key).into()).is_none()));
    let mut terminal = Terminal::new(TestBackend::new(columns, rows)).unwrap();
    terminal.draw(|frame| panels::draw(frame, &board(Instant::now()), &mut choices)).unwrap();
    terminal.backend().to_string()
}

#[test]
fn a_line_has_what_is_wrong_first_and_says_when_it_is_old() {
    let now = Instant::now();
    let mut board = board(now);
    let begin = "j17 running  [###-------] 28s left  5 failed";
    assert_eq!(board.line(80), format!("{begin}  250 req/s  p(95)=2ms  8 VUs"));
    assert_eq!(board.line(46), begin);
    board.on_time(now + Duration::from_secs(9));
    assert!(board.line(80).contains("19s left  no news for 9s"), "{}", board.line(80));
}

#[test]
fn keys_sort_and_filter_and_a_count_has_time() {
    let plain = seen((80, 24), "");
    for said in ["requests/s", "✗     90ms max<50", "-       90 count>500", "shop 8 VUs"] {
        assert!(plain.contains(said), "{said}: {plain}");
    }
    let sorted = seen((80, 24), "s");
    assert!(plain.find("Login") < plain.find("search"), "{plain}");
    assert!(sorted.find("Login") > sorted.find("search"), "{sorted}");
    let filtered = seen((80, 24), "/lO");
    assert!(filtered.contains("Login") && !filtered.contains("search"), "{filtered}");
}

#[test]
fn no_terminal_is_too_small() {
    for size in [(1, 0), (1, 1), (3, 40), (20, 30), (200, 3), (40, 12)] {
        seen(size, "wjjjj");
    }
}

#[test]
fn only_a_cancel_that_is_confirmed_is_one_and_typing_quits_nothing() {
    let asked = |keys: &str| {
        let mut choices = Choices::default();
        keys.chars().find_map(|key| choices.on_key(KeyCode::Char(key).into()))
    };
    assert_eq!(
        ["cy", "cny", "q", "/q"].map(asked),
        [Some(Asked::Cancel), None, Some(Asked::Quit), None]
    );
}
