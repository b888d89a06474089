//! What is made of a job that has ended: its summary, a comparison, files. What can fail of that
//! is tried before any load starts.

use std::path::Path;

use hyperscale_runtime::compare::Comparison;
use hyperscale_runtime::outputs::{Kind, Outputs, Span};
use hyperscale_runtime::report;
use hyperscale_runtime::summary::{Sheet, Summary, Tone};

use crate::args::{Shown, SummaryMode};
use crate::exit::Exit;
use crate::export::{self, Export};
use crate::failure::Failure;
use crate::output;
use crate::relay::Relay;

/// Where a summary is to go.
#[derive(Debug)]
pub(crate) struct Closing {
    mode: SummaryMode,
    color: bool,
    export: Option<Export>,
    report: Option<Export>,
    /// JUnit and Markdown; without a file, for standard output.
    documents: Vec<(Kind, Option<Export>)>,
    /// What feeds all other outputs.
    pub(crate) relay: Relay,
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
        let mut documents = Vec::new();
        for wanted in &shown.out {
            let (kind, place) = wanted.parts().map_err(|error| Failure::new(Exit::Usage, error))?;
            let path = Path::new(place);
            if [&shown.report, &shown.summary_export].iter().any(|of| of.as_deref() == Some(path)) {
                let message = format!("`--out {wanted}` names a file twice: give each its own");
                return Err(Failure::new(Exit::Usage, message));
            }
            if kind.is_document() {
                documents.push((kind, (place != "-").then(|| Export::open(path)).transpose()?));
            }
        }
        Ok(Self {
            mode: shown.summary,
            color,
            baseline: export::read(&shown.baseline)?,
            export: shown.summary_export.as_deref().map(Export::open).transpose()?,
            report: shown.report.as_deref().map(Export::open).transpose()?,
            documents,
            relay: Relay::new(Outputs::open(&shown.out, Span::OneJob).map_err(Failure::other)?),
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
        if matches!(self.mode, SummaryMode::Json | SummaryMode::Disabled) {
            summary.shortfalls().for_each(|shortfall| output::note(&shortfall));
        }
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
        let mut written = printed.and(exported).and(reported);
        for (kind, file) in self.documents {
            let text = match (kind, &comparison) {
                (Kind::Junit, _) => summary.junit(),
                (_, None) => summary.markdown(),
                (_, Some(comparison)) => summary.markdown() + "\n" + &comparison.markdown(),
            };
            written = written.and(file.map_or_else(|| output::text(&text), |of| of.write(&text)));
        }
        match written {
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
