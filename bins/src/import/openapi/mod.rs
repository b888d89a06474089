//! An API as OpenAPI 3 or Swagger 2 describes it: a request for each operation, with examples where
//! there are any and made-up values where there are none. The document is not validated, and what
//! it lacks is done without.

mod operation;
mod parameter;
mod pattern;
mod payload;
mod references;
mod sample;
mod security;

use hyperscale_core::plan::nearest;

use super::draft::Draft;
use super::guesses::{self, Offer};
use super::json::Json;
use super::yaml;
use crate::args::OpenApi;
use operation::Operation;
use references::References;

const METHODS: [&str; 9] =
    ["get", "post", "put", "patch", "delete", "head", "options", "trace", "query"];

/// The requests of the operations that the flags keep.
///
/// # Errors
/// A text that describes no API, or a flag that names nothing in it.
pub(super) fn draft(text: &str, args: &OpenApi) -> Result<Draft, String> {
    let root = yaml::parse(text)?;
    if !root["openapi"].text().starts_with('3') && !root["swagger"].text().starts_with('2') {
        return Err("there is neither `openapi: 3.x` nor `swagger: \"2.0\"` at its top".to_owned());
    }
    let references = References::new(root, &args.files.file);
    let (root, mut draft) = (references.root(), Draft::default());
    let mut operations = operations(&references, &mut draft);
    check(args, &operations)?;
    operations.retain(|operation| {
        let why = refusal(operation, args);
        why.inspect(|why| draft.drop(why, &operation.title())).is_none()
    });
    // What is deleted cannot be read or changed any more, and has to outlive what is below it.
    operations.sort_by_key(|of| {
        (of.method == "delete").then(|| usize::MAX - of.path.matches('/').count())
    });
    operations.retain(|operation| match operation.request(&mut draft) {
        Ok(request) => {
            draft.requests.push(request);
            true
        }
        Err(why) => {
            draft.drop(why, &operation.title());
            false
        }
    });
    guess(&operations, &mut draft);
    for (name, _) in root["webhooks"].members() {
        draft.drop("a webhook, which the API sends", name);
    }
    for reference in references.missed() {
        draft.drop("a `$ref` leads nowhere, to the network or out of the folder", &reference);
    }
    if operations.iter().any(|of| !matches!(of.method, "get" | "head" | "options")) {
        draft.note("it changes data at its target; `--method get` imports what only reads".into());
    }
    Ok(draft)
}

fn operations<'a>(references: &'a References, draft: &mut Draft) -> Vec<Operation<'a>> {
    let mut all = Vec::new();
    for (path, item) in references.root()["paths"].members() {
        if path.starts_with("x-") {
            continue;
        }
        let item = references.resolved(item);
        let usual = item.members().iter().filter(|(method, _)| METHODS.contains(&method.as_str()));
        for (method, raw) in usual.chain(item["additionalOperations"].members()) {
            let raw = references.resolved(raw);
            let operation = Operation { references, path, method, item, raw };
            if !raw["callbacks"].members().is_empty() {
                draft.drop("callbacks, which the API sends", &operation.title());
            }
            all.push(operation);
        }
    }
    all
}

/// Whether the flags name what there is: a mistyped one would drop operations in silence.
fn check(args: &OpenApi, operations: &[Operation<'_>]) -> Result<(), String> {
    let tags: Vec<_> =
        operations.iter().flat_map(|of| of.raw["tags"].items()).map(Json::text).collect();
    let methods: Vec<_> = operations.iter().map(|of| of.method).chain(METHODS).collect();
    for (what, given, known) in [("tag", &args.tag, tags), ("method", &args.method, methods)] {
        if let Some(wrong) = given.iter().find(|name| !is_among(name, &known)) {
            let near = nearest(wrong, known).map(|near| format!(", did you mean `{near}`?"));
            return Err(format!(
                "no operation has the {what} `{wrong}`{}",
                near.unwrap_or_default()
            ));
        }
    }
    Ok(())
}

fn is_among(name: &str, names: &[&str]) -> bool {
    names.iter().any(|known| known.eq_ignore_ascii_case(name))
}

fn refusal(operation: &Operation<'_>, args: &OpenApi) -> Option<&'static str> {
    let tags: Vec<_> = operation.raw["tags"].items().iter().map(Json::text).collect();
    let is_chosen = |given: &[String], own: &[&str]| {
        given.is_empty() || given.iter().any(|name| is_among(name, own))
    };
    if !is_chosen(&args.tag, &tags) || !is_chosen(&args.method, &[operation.method]) {
        return Some("not chosen by `--tag` and `--method`");
    }
    operation.raw["deprecated"].is_true().then_some("deprecated")
}

/// Notes where the `{id}` of `/pets/{id}` may come from: from the answer of an earlier `/pets`,
/// rather of one that made a pet than of one that lists those of others.
fn guess(operations: &[Operation<'_>], draft: &mut Draft) {
    let mut offers: Vec<Option<Vec<Offer>>> = vec![None; operations.len()];
    for (taker, operation) in operations.iter().enumerate() {
        for (at, _) in operation.path.match_indices("/{") {
            let (above, rest) = (&operation.path[..at], &operation.path[at + 2..]);
            let name = rest.split('}').next().unwrap_or_default();
            let mut givers = ["post", "get"].into_iter().filter_map(|method| {
                let is_giver = |of: &Operation<'_>| {
                    of.method == method && of.path.trim_end_matches('/') == above
                };
                operations[..taker].iter().position(is_giver)
            });
            let found = givers.find_map(|giver| {
                let offers = offers[giver].get_or_insert_with(|| operations[giver].offers());
                let fitting =
                    offers.iter().filter(|offer| offer.name == name || offer.name == "id");
                let best =
                    fitting.min_by_key(|of| (of.from.matches('.').count(), of.name != name))?;
                Some((giver, Offer { name: name.to_owned(), ..best.clone() }))
            });
            if let Some((giver, offer)) = found {
                let place = format!("`{name}` in the path");
                guesses::note(&mut draft.requests, (giver, taker), &offer, &place);
            }
        }
    }
}
