//! What is made of a job that has ended: its summary, a comparison, files. What can fail of that
//! is tried before any load starts.

use hyperscale_runtime::compare::Comparison;
use hyperscale_runtime::report;
use hyperscale_runtime::summary::{Sheet, Summary, Tone};

use crate::args::{Shown, SummaryMode};
use crate::exit::Exit;
use crate::export::{self, Export};
use crate::failure::Failure;
use crate::output;

/// Where a summary is to go.
#[derive(Debug)]
pub(crate) struct Closing {
    mode: SummaryMode,
    color: bool,
    export: Option<Export>,
    report: Option<Export>,
    baseline: Vec<Summary>,
    advice: Vec<&'static str>,
}

impl Closing {
    /// Reads the baseline and opens the files.
    ///
    /// # Errors
    /// The first that cannot be; no file has changed.
    pub(crate) fn prepare(shown: &Shown, color: bool) -> Result<Self, Failure> {
        if shown.report.is_some() && shown.report == shown.summary_export {
            let message = "`--report` and `--summary-export` name the same file: give each its own";
            return Err(Failure::new(Exit::Usage, message));
        }
        Ok(Self {
            mode: shown.summary,
            color,
            baseline: export::read(&shown.baseline)?,
            export: shown.summary_export.as_deref().map(Export::open).transpose()?,
            report: shown.report.as_deref().map(Export::open).transpose()?,
            advice: Vec::new(),
        })
    }

    /// The same, with what only this command knows to advise.
    pub(crate) fn advising<const N: usize>(self, advice: [Option<&'static str>; N]) -> Self {
        Self { advice: advice.into_iter().flatten().collect(), ..self }
    }

    /// The same, which prints in another way.
    pub(crate) fn printing(self, mode: SummaryMode) -> Self {
        Self { mode, ..self }
    }

    /// Prints and writes all of it, of a job that ended so.
    ///
    /// # Errors
    /// The first thing that could not be written; the others have been.
    pub(crate) fn close(self, summary: &Summary, exit: Exit) -> Result<Exit, Failure> {
        let comparison = self.comparison(summary);
        let compared = comparison.as_ref().map(|of| of.text(self.color)).unwrap_or_default();
        let json = || serde_json::to_string_pretty(summary).unwrap_or_default() + "\n";
        let text = match self.mode {
            SummaryMode::Compact => summary.compact(self.color) + &compared + &self.advice(summary),
            SummaryMode::Full => output::for_terminal(summary.text(self.color)) + &compared,
            SummaryMode::Json => json(),
            SummaryMode::Disabled => String::new(),
        };
        let printed = output::text(&text);
        let exported = self.export.map_or(Ok(()), |file| file.write(&json()));
        let page = || report::html(summary, comparison.as_ref());
        let reported = self.report.map_or(Ok(()), |file| file.write(&page()));
        match printed.and(exported).and(reported) {
            Ok(()) => Ok(exit),
            // What the job ended with says more than that its summary was lost.
            Err(failure) if exit != Exit::Ok => Err(Failure { exit, ..failure }),
            Err(failure) => Err(failure),
        }
    }

    fn comparison(&self, summary: &Summary) -> Option<Comparison> {
        let compare = || Comparison::of(&self.baseline, std::slice::from_ref(summary));
        (!self.baseline.is_empty()).then(compare)
    }

    /// What to look at next.
    fn advice(&self, summary: &Summary) -> String {
        let lacks = summary.results.errors.iter().any(|failed| failed.error == "generator");
        let report = match &self.report {
            Some(file) => format!("Charts and all metrics: {}", file.path().display()),
            None => "All metrics: --summary full. Charts: --report FILE.html".to_owned(),
        };
        let doctor = lacks.then_some("What this machine lacks: hyperscale doctor");
        let mut sheet = Sheet::new(false);
        sheet.gap();
        for line in doctor.iter().chain(&self.advice).chain([&&*report]) {
            sheet.line(Tone::Plain, line);
        }
        sheet.into_text()
    }
}
