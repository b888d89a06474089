//! What is known of a flow before it runs: which values are links, what it computes, and which of
//! that is always the same.

use std::collections::BTreeSet;

use hyperscale_core::plan::expression::Known;
use hyperscale_core::plan::expression::{Expression, Term, Value, Values};
use hyperscale_core::plan::{
    CaptureFrom, DIGEST, Draws, Function, Piece, Plan, RequestStep, Rule, Slice, Step, Talk,
    Workflow,
};

use super::function;
use super::look;
use super::secret::{self, Secrets};
use super::template::Hole;

/// Slots with links that requests follow, and with what those were made of.
pub(super) fn links(workflow: &Workflow) -> BTreeSet<u16> {
    let targets = workflow.requests().filter_map(|step| step.target.0.first());
    let mut links: BTreeSet<u16> = targets.filter_map(Piece::captured).collect();
    loop {
        let known = links.len();
        for step in &workflow.flow {
            let made: Vec<_> = match step {
                Step::Set(values) => values.iter().map(|(to, of)| (*to, of.captured())).collect(),
                Step::Block(block) => match &block.rule {
                    Rule::ForEach { list, slot } => vec![(*slot, list.captured())],
                    _ => Vec::new(),
                },
                _ => Vec::new(),
            };
            let made = made.into_iter().filter(|(to, _)| links.contains(to));
            let of: Vec<_> = made.filter_map(|(_, of)| of).collect();
            links.extend(of);
        }
        if links.len() == known {
            return links;
        }
    }
}

/// Where the value of a hole comes from, for somebody who misses it.
pub(crate) fn source(slice: &Slice, hole: &Hole) -> String {
    if let Hole::Row { source, column } | Hole::RowJson { source, column } = hole {
        let source = slice.data.get(usize::from(*source));
        let column = source.and_then(|source| source.columns.get(usize::from(*column)));
        let name = source.zip(column).map(|(source, column)| format!("{}.{column}", source.name));
        return name.map_or("a value of its row".to_owned(), |name| format!("`{name}` of its row"));
    }
    if let Hole::Computed { expression, .. } = hole
        && expression.0.iter().any(|term| matches!(term, Term::Known(Known::Given(_))))
    {
        return "a value that another workflow had".to_owned();
    }
    let captured = hole.base().and_then(|slot| {
        slice.workflow.requests().find_map(|request| {
            let capture = request.captures.iter().find(|capture| capture.slot == slot)?;
            Some(format!("`{}` of `{}`", look::place(&capture.from), request.name))
        })
    });
    captured.unwrap_or_else(|| "a value".to_owned())
}

/// The step with headers written out that are the same for every request.
pub(super) fn settled(step: &RequestStep, secrets: &Secrets) -> RequestStep {
    let mut step = step.clone();
    let pieces = step.headers.iter_mut().flat_map(|(_, text)| text.0.iter_mut());
    for piece in pieces {
        if let Piece::Computed(of) = piece
            && let Some(text) = constant(of, secrets)
        {
            *piece = Piece::Text(text);
        }
    }
    step
}

/// The header lines of a plan's first call of gRPC to its own target that are known before it runs.
pub(crate) fn metadata(plan: &Plan) -> String {
    let own = plan.workflows.iter().filter(|of| plan.base_url_of(of) == plan.base_url);
    let call = own.flat_map(Workflow::requests).find(|step| step.talk == Talk::Call);
    // Whoever submits a plan may not know them.
    let secrets = secret::found(plan.secrets()).unwrap_or_default();
    let headers = call.map(|step| settled(step, &secrets).headers).unwrap_or_default();
    let lines = headers.iter().filter(|(name, text)| {
        let is_ours = ["content-type", "te", "host", DIGEST].contains(&&*name.to_lowercase());
        !is_ours && text.is_constant() && !text.written().contains(['\r', '\n'])
    });
    lines.map(|(name, text)| format!("{name}: {}\r\n", text.written())).collect()
}

/// The value of an expression that asks for nothing of its iteration.
fn constant(of: &Expression, secrets: &Secrets) -> Option<String> {
    let is_constant = of.0.iter().all(|term| match term {
        Term::Known(_) | Term::Found(_) => false,
        Term::Call(function, _) => function::is_pure(*function),
        Term::Text(_) | Term::Json(_) | Term::Secret(_) | Term::Apply(_) => true,
    });
    let value = is_constant.then(|| of.value(&Nothing(secrets)))?;
    String::from_utf8(value.bytes()?.to_vec()).ok()
}

/// Knows secrets only.
struct Nothing<'a>(&'a Secrets);

impl Values for Nothing<'_> {
    fn read(&self, _: Known) -> Value {
        Value::Unknown
    }

    fn find(&self, _: &CaptureFrom) -> Value {
        Value::Unknown
    }

    fn secret(&self, name: &str) -> Value {
        self.0.get(name).map_or(Value::Unknown, |secret| Value::Text(secret.clone()))
    }

    fn call(&self, function: Function, values: &[Value]) -> Value {
        let draws = Draws { seed: 0, workflow: 0, index: 0, vu: 0 };
        function::call(function, values, &draws, &Default::default())
    }
}
