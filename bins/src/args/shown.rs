//! Flags about what is shown of runs, and kept.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use hyperscale_runtime::outputs::Wanted;

use super::Remote;
use crate::live::Extent;

#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Output")]
pub(crate) struct Shown {
    /// Progress in one line, without charts and keys
    #[arg(long)]
    pub(crate) no_tui: bool,
    /// What is printed at the end
    #[arg(long, alias = "summary-mode", env = "HYPERSCALE_SUMMARY", value_name = "MODE")]
    #[arg(value_enum, default_value_t)]
    pub(crate) summary: SummaryMode,
    /// Write the summary as JSON
    #[arg(long, value_name = "FILE")]
    pub(crate) summary_export: Option<PathBuf>,
    /// Write a report with charts, as one HTML file
    #[arg(long, value_name = "FILE")]
    pub(crate) report: Option<PathBuf>,
    /// Also send numbers there: json=FILE and csv=FILE a line a second, junit=FILE, markdown=FILE,
    /// prometheus=URL, prometheus-classic=URL, otlp=URL; repeatable
    #[arg(long, value_name = "KIND=WHERE")]
    pub(crate) out: Vec<Wanted>,
    /// Compare with earlier runs: summaries, reports, or folders of them, between commas
    #[arg(long, value_name = "FILES", value_delimiter = ',')]
    pub(crate) baseline: Vec<PathBuf>,
}

/// What is printed of a job that has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub(crate) enum SummaryMode {
    /// What fits a screen.
    #[default]
    Compact,
    /// Every metric, as k6 shows them.
    Full,
    /// The document of --summary-export.
    Json,
    /// Nothing.
    Disabled,
}

#[derive(Args, Debug)]
pub(crate) struct Compare {
    /// Runs before: summaries, reports, folders of them, or jobs, between commas
    pub(crate) before: String,
    /// Runs after, likewise. Five a side, taken in turn, tell a change from noise
    pub(crate) after: String,
    /// Exit with 99 if something is worse than noise explains
    #[arg(long)]
    pub(crate) fail_if_worse: bool,
    /// Print Markdown
    #[arg(long, conflicts_with = "json")]
    pub(crate) markdown: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) remote: Remote,
}

#[derive(Args, Debug)]
pub(crate) struct Report {
    /// A job that has ended, or a file of --summary-export
    pub(crate) run: String,
    /// Where to [default: RUN.html]
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
    /// Compare with earlier runs, as `compare` takes them
    #[arg(long, value_name = "RUNS")]
    pub(crate) baseline: Option<String>,
    #[command(flatten)]
    pub(crate) remote: Remote,
}

impl Shown {
    /// How much is wanted of a job while it runs.
    pub(crate) fn extent(&self, quiet: bool) -> Extent {
        let prints = self.out.iter().any(|out| out.parts().is_ok_and(|(_, place)| place == "-"));
        match (quiet, self.no_tui) {
            (true, _) => Extent::Quiet,
            (false, _) if prints => Extent::Lines,
            (false, true) => Extent::Line,
            (false, false) => Extent::Screen,
        }
    }

    /// Whether a file is named that only the end of a job gives a meaning.
    pub(crate) const fn names_files(&self) -> bool {
        self.summary_export.is_some() || self.report.is_some() || !self.baseline.is_empty()
    }
}
