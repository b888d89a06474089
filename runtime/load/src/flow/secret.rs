//! `${secret.NAME}`: values that stand in no plan, ledger, log or summary.
//!
//! The process that sends the load has them, from its environment: `HYPERSCALE_SECRET_NAME`, or a
//! file of that name in the folder `HYPERSCALE_SECRETS`, as containers mount them. Nothing else of
//! the environment can be asked for, since anybody may submit a plan.

use std::collections::BTreeMap;
use std::path::Path;

use data_encoding::BASE64;
use hyperscale_core::plan::Plan;

use super::template::{append_json, append_percent};

/// Values by name.
pub(crate) type Secrets = BTreeMap<String, Vec<u8>>;

const PREFIX: &str = "HYPERSCALE_SECRET_";
const FOLDER: &str = "HYPERSCALE_SECRETS";

/// Whether this process knows every secret that a plan asks for.
///
/// # Errors
/// The first that it does not, and how to give it.
pub fn check(plan: &Plan) -> Result<(), String> {
    found(plan.secrets()).map(drop)
}

/// The secrets of these names.
///
/// # Errors
/// The first that this process does not have, and how to give it.
pub(super) fn found<'a>(names: impl IntoIterator<Item = &'a str>) -> Result<Secrets, String> {
    names.into_iter().map(|name| Ok((name.to_owned(), read(name)?))).collect()
}

/// A text for others, with `***` for every secret in it.
pub(crate) fn hidden(text: String, secrets: &Secrets) -> String {
    secrets.values().filter(|secret| !secret.is_empty()).fold(text, |text, secret| {
        forms(secret).iter().fold(text, |text, form| text.replace(form, "***"))
    })
}

/// A secret as requests and responses may have it, the longest form first.
fn forms(secret: &[u8]) -> Vec<String> {
    let (mut url, mut json) = (Vec::new(), Vec::new());
    append_percent(&mut url, secret);
    append_json(&mut json, secret);
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let form = text(&url).replace("%20", "+");
    let mut forms = vec![text(secret), text(&url), text(&json), form, BASE64.encode(secret)];
    forms.sort_by_key(|form| std::cmp::Reverse(form.len()));
    forms
}

fn read(name: &str) -> Result<Vec<u8>, String> {
    let variable = format!("{PREFIX}{}", name.replace(['-', '.'], "_"));
    if let Ok(value) = std::env::var(&variable) {
        return Ok(value.into_bytes());
    }
    // A name has no `/`, but may be `..`.
    let folder = std::env::var(FOLDER).ok().filter(|_| !name.starts_with('.'));
    let file = folder.and_then(|folder| std::fs::read(Path::new(&folder).join(name)).ok());
    let text = file.map(|text| text.trim_ascii_end().to_vec());
    text.ok_or_else(|| {
        format!(
            "the secret `{name}` is not known where the load is made: set `{variable}`, or put it \
             into a file `{name}` in the folder that `{FOLDER}` names"
        )
    })
}
