//! What a job that has ended comes to, and how jobs compare, in the sentences and tones that the
//! command line and reports have. A client that shows these judges nothing itself.

use axum::Json;
use axum::extract::{Path, Query};
use hyperscale_core::directory::Scope;
use serde::Deserialize;
use serde_json::{Value, json};

use super::access::Need;
use super::{Answer, Api, Problem, jobs};
use crate::compare::Comparison;
use crate::summary::{Summary, Tone, count_of};

/// Runs of one side of a comparison: all are in memory at once, with their windows.
const RUNS_MAX: usize = 10;

/// Jobs between commas.
#[derive(Deserialize)]
pub(super) struct Sides {
    before: String,
    after: String,
}

pub(super) async fn of_job(api: Api, Path(id): Path<String>) -> Answer<Json<Value>> {
    let summary = jobs::with_windows(&api, id).await?;
    let (Summary { results, cluster, .. }, (tone, headline)) = (&summary, summary.headline());
    // Thresholds may bear it, but the page promises that green is all of the load.
    let is_short = count_of(&results.metrics, "dropped_iterations") > 0;
    let tone = if tone == Tone::Good && is_short { Tone::Doubtful } else { tone };
    let thresholds = results.thresholds.iter().map(|one| {
        let miss = summary.miss(one).unwrap_or_default();
        row(one.tone(), &[one.metric.clone(), one.expression.clone(), one.reading(), miss])
    });
    let losses = cluster.losses.iter().map(|one| {
        let text = cluster.told(one);
        json!({"workflow": one.workflow, "from": one.from, "until": one.until, "text": text})
    });
    Ok(Json(json!({
        "tone": tone.name(),
        "headline": headline,
        "byline": summary.byline(),
        "warnings": summary.warnings(),
        "thresholds": thresholds.collect::<Value>(),
        "losses": losses.collect::<Value>(),
        "errors": results.errors,
        "checks": results.checks.results,
    })))
}

pub(super) async fn comparison(api: Api, Query(sides): Query<Sides>) -> Answer<Json<Value>> {
    let (before, after) = (runs(&api, &sides.before).await?, runs(&api, &sides.after).await?);
    let comparison = Comparison::of(&before, &after);
    if comparison.rows.is_empty() {
        let Sides { before, after } = sides;
        let detail =
            format!("{before} and {after} have no figure in common: name runs of one plan");
        return Err(Problem::conflict("not-comparable", "They cannot be compared", detail).into());
    }
    let rows = comparison.notable().map(|one| row(one.change.tone(), &one.cells()));
    Ok(Json(json!({
        "tone": comparison.change.tone().name(),
        "headline": comparison.headline(),
        "warnings": comparison.warnings,
        "is_degraded": before.iter().chain(&after).any(|run| run.degraded),
        "columns": Comparison::COLUMNS,
        "rows": rows.collect::<Value>(),
    })))
}

async fn runs(api: &Api, list: &str) -> Answer<Vec<Summary>> {
    let count = list.split(',').count();
    if count > RUNS_MAX {
        let detail = format!("a side has {count} jobs, at most {RUNS_MAX}: name fewer");
        return Err(Problem::bad_request(detail).into());
    }
    let mut runs = Vec::new();
    for id in list.split(',') {
        // Whose job it is, is otherwise seen to by the path.
        api.allows(Need::Token(Scope::Viewer), Some(id)).await?;
        runs.push(jobs::with_windows(api, id.to_owned()).await?);
    }
    Ok(runs)
}

fn row(tone: Tone, cells: &[String]) -> Value {
    json!({"tone": tone.name(), "cells": cells})
}
