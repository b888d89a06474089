//! What plans write in languages that core does not speak: regular expressions, CSS selectors,
//! paths of RFC 9535. Whoever reads plan files brings somebody who does.

use crate::plan::expression::{Expression, Term};
use crate::plan::{CaptureFrom, Function, Plan, PlanError, Rule, Step, Template};

use super::at::At;
use super::flow::each_step;

impl Plan {
    /// Shows everything that is looked for in responses, and every pattern that is written out.
    ///
    /// # Errors
    /// What `judge` says of the first that it refuses, with its place.
    pub fn judge_languages(
        &self,
        judge: impl Fn(&CaptureFrom) -> Result<(), String>,
    ) -> Result<(), PlanError> {
        let root = At::ROOT;
        let at = root.key("workflows");
        for workflow in &self.workflows {
            each_step(workflow, &at.key(&workflow.name), &mut |part, at| {
                let judge = |from: &CaptureFrom, key: &str| {
                    judge(from).map_err(|message| at.key(key).error(message))
                };
                let computed = |of: &Expression, key: &str| {
                    found(of).iter().try_for_each(|from| judge(from, key))
                };
                let filled = |of: &Template, key: &str| {
                    of.expressions().try_for_each(|of| computed(of, key))
                };
                match part.step {
                    Step::Request(request) => {
                        request.captures.iter().try_for_each(|one| judge(&one.from, "capture"))?;
                        let mut checks = request.checks.iter();
                        checks.try_for_each(|one| computed(&one.condition, "check"))?;
                        request.headers.iter().try_for_each(|(_, of)| filled(of, "headers"))?;
                        request.body.iter().try_for_each(|body| filled(&body.text, "body"))?;
                        filled(&request.target, "url")
                    }
                    Step::Set(values) => values.iter().try_for_each(|(_, of)| filled(of, "set")),
                    Step::Block(block) => match &block.rule {
                        Rule::While(of) => computed(of, "while"),
                        Rule::If(of) => computed(of, "if"),
                        Rule::ForEach { list, .. } => computed(list, "for_each"),
                        Rule::Repeat(_) | Rule::Group(_) | Rule::Parallel | Rule::Choose(_) => {
                            Ok(())
                        }
                    },
                    Step::Record(records) => {
                        records.iter().try_for_each(|one| computed(&one.value, "record"))
                    }
                    Step::Think(_) | Step::Pace(_) | Step::Stop(_) => Ok(()),
                }
            })?;
        }
        Ok(())
    }
}

/// What an expression looks for in a response, and the patterns that it writes out.
fn found(of: &Expression) -> Vec<CaptureFrom> {
    let before = of.0.iter().map(Some);
    let before = std::iter::once(None).chain(before);
    let pairs = before.zip(of.0.iter());
    let found = pairs.filter_map(|(before, term)| match (before, term) {
        (_, Term::Found(from)) => Some(from.clone()),
        (
            Some(Term::Text(pattern)),
            Term::Call(Function::Matches | Function::Extract | Function::RandomMatch, _),
        ) => Some(CaptureFrom::Regex(pattern.clone())),
        _ => None,
    });
    found.collect()
}
