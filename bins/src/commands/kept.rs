//! `compare` and `report`: what is made of runs that were kept, in files or by a cluster.

use std::path::{Path, PathBuf};

use hyperscale_runtime::compare::{Change, Comparison};
use hyperscale_runtime::report;
use hyperscale_runtime::summary::Summary;

use super::remote;
use crate::args::{Compare, Remote, Report};
use crate::exit::Exit;
use crate::export::{self, Export};
use crate::failure::Failure;
use crate::output;

pub(super) async fn compare(args: &Compare, color: bool) -> Result<Exit, Failure> {
    let before = runs(&args.before, &args.remote).await?;
    let comparison = Comparison::of(&before, &runs(&args.after, &args.remote).await?);
    if comparison.rows.is_empty() {
        let Compare { before, after, .. } = args;
        let message =
            format!("{before} and {after} have no figure in common: name runs of one plan");
        return Err(Failure::other(message));
    }
    match args {
        Compare { json: true, .. } => output::json(&comparison)?,
        Compare { markdown: true, .. } => output::text(&comparison.markdown())?,
        _ => output::text(&comparison.text(color))?,
    }
    let fails = args.fail_if_worse && comparison.change == Change::Worse;
    Ok(if fails { Exit::Thresholds } else { Exit::Ok })
}

pub(super) async fn report(args: &Report) -> Result<Exit, Failure> {
    let all = runs(&args.run, &args.remote).await?;
    let [run] = &all[..] else {
        let message = format!("`{}` has {} runs: name one of them", args.run, all.len());
        return Err(Failure::new(Exit::Usage, message));
    };
    let comparison = match &args.baseline {
        Some(before) => Some(Comparison::of(&runs(before, &args.remote).await?, &all)),
        None => None,
    };
    let path = args.output.clone().unwrap_or_else(|| Path::new(&args.run).with_extension("html"));
    Export::open(&path)?.write(&report::html(run, comparison.as_ref()))?;
    output::note(&format!("wrote {}", path.display()));
    Ok(Exit::Ok)
}

/// The runs of files, folders and jobs, between commas.
async fn runs(list: &str, cluster: &Remote) -> Result<Vec<Summary>, Failure> {
    let mut all = Vec::new();
    for name in list.split(',') {
        let is_job = name.strip_prefix('j').unwrap_or(name).parse::<u64>().is_ok();
        if is_job && !Path::new(name).exists() {
            all.push(remote::summary(&mut remote::client(cluster)?, name).await?);
        } else {
            all.extend(export::read(&[PathBuf::from(name)])?);
        }
    }
    Ok(all)
}
