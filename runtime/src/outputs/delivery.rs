//! What became of an output, as a summary has it.

use serde::{Deserialize, Serialize};

use crate::summary::several;

/// What was given to an output is `sent` and `dropped`, once that is closed.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Delivery {
    /// `KIND=WHERE`; of a URL only scheme, host and port.
    pub output: String,
    /// `json`, `prometheus` and so on.
    pub kind: String,
    /// What is counted: `row`, `write` (of all series of a job) or `file`.
    pub unit: String,
    /// Those that were written, or that the server has confirmed.
    pub sent: u64,
    /// Those that it refused, that found no room, or that were unconfirmed at the end.
    pub dropped: u64,
    /// Whether the totals there are the job's. A write makes up for all that were dropped before.
    pub has_totals: bool,
    /// What went wrong last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl Delivery {
    /// What is missing there, if anything is.
    pub fn shortfall(&self) -> Option<String> {
        let Self { output, unit, sent, dropped, has_totals, error, .. } = self;
        let all = several(sent + dropped, unit);
        let totals = if *has_totals { "its totals are right" } else { "its totals are too low" };
        let why = error.as_ref().map(|error| format!(": {error}")).unwrap_or_default();
        (*dropped > 0 || !has_totals)
            .then(|| format!("output {output} dropped {dropped} of {all}, {totals}{why}"))
    }
}
