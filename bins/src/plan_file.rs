//! A plan on disk.

use std::fmt;
use std::path::Path;

use annotate_snippets::{AnnotationKind, Level, Renderer, Snippet};
use hyperscale_core::plan::{Plan, Step, Word};
use hyperscale_runtime::plan_text::{self, Attached, Given, Opened, TextError};

use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

/// A plan that was read and checked.
#[derive(Clone, PartialEq)]
pub(crate) struct PlanFile {
    /// As the roles use it.
    pub(crate) plan: Plan,
    /// As it is submitted: complete, but for stored files.
    pub(crate) text: String,
    /// Those.
    pub(crate) files: Vec<Attached>,
}

/// The text may have the key of a client certificate.
impl fmt::Debug for PlanFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PlanFile").field("plan", &self.plan).finish_non_exhaustive()
    }
}

impl PlanFile {
    /// Reads and checks a plan; what the command line says goes before what the file does.
    ///
    /// # Errors
    /// Exit 104 with the first thing that is wrong and where.
    pub(crate) fn read(path: &Path, given: &Given) -> Result<Self, Failure> {
        let opened = plan_text::open(path, given).map_err(|error| {
            let hint = match path.to_str().unwrap_or_default() {
                url if url.contains("://") => {
                    Some(format!("one URL is loaded with `hyperscale bench {url}`"))
                }
                name if name.ends_with(".js") || name.ends_with(".ts") => {
                    Some("a plan is no script: see bins/examples/k6.md".to_owned())
                }
                name if name != "-" && !path.exists() => {
                    Some(format!("`hyperscale new {name}` writes one"))
                }
                _ => None,
            };
            let error = TextError { hint: hint.or(error.hint), ..error };
            Failure::new(Exit::Invalid, annotated(&error).unwrap_or_else(|| error.to_string()))
        });
        Self::of(opened?)
    }

    /// A plan that was read elsewhere.
    ///
    /// # Errors
    /// As [`PlanFile::read`].
    pub(crate) fn of(Opened { raw, plan, files, notes }: Opened) -> Result<Self, Failure> {
        notes.iter().for_each(|line| output::note(&format!("note: {line}")));
        for (name, rows, vus) in plan.shared_rows() {
            output::note(&format!(
                "note: `{name}` has {rows} rows for up to {vus} VUs: some have the same row"
            ));
        }
        for workflow in plan.workflows.iter().filter(|workflow| workflow.holds_sessions()) {
            let mut steps = workflow.repeated().iter().filter_map(Step::request);
            if let Some(step) = steps.find(|step| step.talk.word() == Some(Word::Open)) {
                output::note(&format!("note: `{}` closes what `on_start` opened", step.name));
            }
        }
        let text = plan_text::to_json(&raw).map_err(|error| Failure::new(Exit::Invalid, error))?;
        Ok(Self { plan, text, files })
    }

    /// One line about it.
    pub(crate) fn describe(&self) -> String {
        let names: Vec<&str> =
            self.plan.workflows.iter().map(|workflow| workflow.name.as_str()).collect();
        let mut targets: Vec<&str> = Vec::new();
        for workflow in &self.plan.workflows {
            let target = self.plan.base_url_of(workflow);
            if !targets.contains(&target) {
                targets.push(target);
            }
        }
        let targets = targets.join(", ");
        let cap = self.plan.max_rps.map(|cap| format!(", at most {cap} requests/s"));
        let cap = cap.unwrap_or_default();
        format!("plan {}: {} against {targets}{cap}", self.plan.name, names.join(", "))
    }
}

/// The reason, the line with a caret, and the fix, if the error has a place.
fn annotated(error: &TextError) -> Option<String> {
    let (at, line) = (error.position?, error.quote.as_deref()?);
    let column = line.char_indices().nth(at.column.saturating_sub(1) as usize);
    let from = column.map_or(line.len(), |(from, _)| from);
    let word = line[from..].split([' ', ',']).next()?;
    let word =
        if word.contains(['{', '[']) { word } else { word.trim_end_matches([':', '}', ']']) };
    let caret = AnnotationKind::Primary.span(from..from + word.len());
    let quote = Snippet::source(line).path(&error.source).line_start(at.line as usize);
    let told = Level::ERROR
        .no_name()
        .primary_title(&error.message)
        .element(quote.annotation(caret))
        .elements(error.hint.iter().map(|hint| Level::HELP.message(hint)));
    Some(Renderer::plain().term_width(output::columns()).render(&[told]))
}
