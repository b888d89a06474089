//! Why the text of a plan was refused.

use std::fmt;

use hyperscale_core::plan::nearest;
use serde::de::{Expected, Unexpected};

/// More names are of no help in a list.
const LISTED_MAX: usize = 10;

/// A place in a text; both count from 1, columns in characters.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Position {
    /// The line.
    pub line: u64,
    /// The column.
    pub column: u64,
}

/// Why the text of a plan was refused. Displayed on one line: `plan.yaml:12:7: message, hint`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TextError {
    /// The name of the text, usually a file's.
    pub source: String,
    /// Where, unless the text as a whole is wrong.
    pub position: Option<Position>,
    /// What is wrong.
    pub message: String,
    /// What would help.
    pub hint: Option<String>,
    /// The line at `position`.
    pub quote: Option<Box<str>>,
}

impl TextError {
    pub(super) fn new(source: &str, position: Option<Position>, message: String) -> Self {
        Self { source: source.to_owned(), position, message, hint: None, quote: None }
    }

    /// The same with its line of `text`.
    pub(super) fn quoting(self, text: &str) -> Self {
        let line = self.position.and_then(|at| text.lines().nth(at.line.checked_sub(1)? as usize));
        Self { quote: line.map(|line| line.trim_start_matches('\u{feff}').into()), ..self }
    }
}

impl fmt::Display for TextError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:", self.source)?;
        if let Some(Position { line, column }) = self.position {
            write!(f, "{line}:{column}:")?;
        }
        write!(f, " {}", OneLine(&self.message))?;
        self.hint.iter().try_for_each(|hint| write!(f, ", {}", OneLine(hint)))
    }
}

/// What is wrong with a text that has no name yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Refusal {
    /// Where, as soon as it is known.
    position: Option<Position>,
    message: String,
    hint: Option<String>,
}

impl Refusal {
    pub(super) fn at(position: Position, message: impl Into<String>) -> Self {
        Self { position: Some(position), message: message.into(), hint: None }
    }

    pub(super) fn with_hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// The same, with this place unless it has one.
    pub(super) fn or_at(self, position: Position) -> Self {
        Self { position: self.position.or(Some(position)), ..self }
    }

    pub(super) fn of(self, source: &str) -> TextError {
        let Self { position, message, hint } = self;
        TextError { source: source.to_owned(), position, message, hint, quote: None }
    }

    fn unknown(what: &str, name: &str, expected: &[&str]) -> Self {
        let near = || nearest(name, expected.iter().copied());
        let near = || near().map(|name| format!("did you mean `{name}`?"));
        let hint = k6(name).map(str::to_owned).or_else(near);
        Self { position: None, message: format!("unknown {what} `{name}`"), hint }
    }
}

/// Where something of k6 stands here, if it has another name or place.
fn k6(name: &str) -> Option<&'static str> {
    Some(match name {
        "scenarios" => "k6's scenarios are `workflows` here",
        "options" => "what k6 has in `options` stands at the top of the plan",
        "checks" => "a step has `check: {is ok: status == 200}`",
        "then" => "what is to be done stands in `flow`",
        "message" => "the message of a `grpc` is its `json`",
        "exec" => "the steps stand in the workflow's `flow`",
        "http2" => {
            "it is what an `https://` target is asked for; `http_version: 2` takes nothing else"
        }
        "del" => "write `delete: /path`",
        "for" => "write `repeat: 3`, or `for_each: \"${ids}\"`",
        "log" | "console" => {
            "`run --http-debug=failed` shows requests that failed, `--http-debug` all"
        }
        "cookies" => "write `headers: {Cookie: \"a=b\"}`",
        "ws" => "a WebSocket is opened by a step `websocket: /path`",
        "batch" | "batch_per_host" | "batchPerHost" => "`parallel` sends all that it has at once",
        "user_agent" | "userAgent" => "it stands at the top of the plan",
        "min_iteration_duration" | "minIterationDuration" => "end the flow with `pace: 10s`",
        "http_debug" | "httpDebug" => "it is an option of the command: `run --http-debug`",
        "summary_trend_stats" | "summaryTrendStats" => "the summary has all of them",
        "hosts" => "they stand at the top of the plan",
        "break" => "a loop ends with its condition: `while: not done`",
        "sleep" | "wait_time" | "think_time" => "a pause is a step of its own: `think: 1s..3s`",
        "steps" => "the steps stand in a workflow's `flow`",
        "users" | "threads" | "concurrency" => "a workflow has `vus`",
        "status" | "assert" => "write `expect: {status: 200}`",
        "tasks" => "the steps stand in `flow`, where `choose` takes one of several by its `weight`",
        "recycle" | "stop_thread" | "share_mode" => {
            "`order: unique` uses each row once, and ends when there is none left"
        }
        "window" => "a threshold about every minute has `over: 1m`",
        "on_start" | "on_stop" => "it stands beside the workflow's `flow`",
        "setup" | "teardown" | "data" | "thresholds" => "it stands at the top of the plan",
        "params" => "`headers` and `timeout` are fields of the step",
        "vus" | "duration" | "iterations" | "stages" | "executor" | "flow" => {
            "it belongs to a workflow: `workflows: {main: {executor: constant-vus, ..}}`"
        }
        "requests" | "http" => "requests are steps of the workflow's `flow`: `- get: /path`",
        _ => return None,
    })
}

impl serde::de::Error for Refusal {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self { position: None, message: message.to_string(), hint: None }
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::custom(format_args!("expected {expected}, found {found}"))
    }

    fn unknown_field(name: &str, expected: &'static [&'static str]) -> Self {
        let refusal = Self::unknown("field", name, expected);
        let all = || match expected.len() {
            _ if expected.contains(&"base64") => {
                "write `json: {..}`, or `{file: a.bin}`".to_owned()
            }
            ..=LISTED_MAX => format!("expected one of `{}`", expected.join("`, `")),
            _ => "`hyperscale new` writes a plan with the usual fields".to_owned(),
        };
        Self { hint: Some(refusal.hint.unwrap_or_else(all)), ..refusal }
    }

    fn unknown_variant(name: &str, expected: &'static [&'static str]) -> Self {
        let refusal = Self::unknown("value", name, expected);
        let all = || Some(format!("expected one of `{}`", expected.join("`, `")));
        Self { hint: refusal.hint.or_else(all), ..refusal }
    }

    fn missing_field(name: &'static str) -> Self {
        Self::custom(format_args!("`{name}` is missing"))
    }

    fn duplicate_field(name: &'static str) -> Self {
        Self::custom(format_args!("`{name}` is given twice"))
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Refusal {}

/// Text that may quote a plan, which may break a line anywhere.
struct OneLine<'a>(&'a str);

impl fmt::Display for OneLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.chars().try_for_each(|c| match c {
            c if c.is_control() => write!(f, "{}", c.escape_default()),
            c => write!(f, "{c}"),
        })
    }
}

impl std::error::Error for TextError {}
