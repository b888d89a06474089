//! One request of the API.

use hyperscale_runtime::plan_text::Attached;
use reqwest::Method;

use crate::exit::Exit;
use crate::failure::Failure;

/// One request, repeatable.
pub(super) struct Ask<'a> {
    pub(super) method: Method,
    pub(super) path: String,
    pub(super) headers: Vec<(&'static str, String)>,
    /// With its type.
    pub(super) body: Option<(&'static str, &'a str)>,
    /// What the gate may lack.
    pub(super) files: &'a [Attached],
}

impl<'a> Ask<'a> {
    pub(super) fn new(method: Method, path: impl Into<String>) -> Self {
        Self { method, path: path.into(), headers: Vec::new(), body: None, files: &[] }
    }

    pub(super) fn header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    /// Whatever the last attempt heard, one before it may have reached a log.
    pub(super) fn doubted(&self, mut failure: Failure) -> Failure {
        if failure.exit == Exit::Unavailable && self.method != Method::GET {
            failure.message += "\nif a gate has taken it, it may still be done: ";
            let key =
                self.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case("idempotency-key"));
            failure.message += &key.map_or("repeat it to be sure".to_owned(), |(_, key)| {
                format!("repeat it with `--key {key}`, which makes no second job")
            });
        }
        failure
    }

    pub(super) fn attaching(self, files: &'a [Attached]) -> Self {
        Self { files, ..self }
    }

    pub(super) fn body(mut self, kind: &'static str, body: &'a str) -> Self {
        self.body = Some((kind, body));
        self
    }
}
