//! What is measured stands in the tables beside the examples. The tests of the schema say the same
//! of fields.

use std::collections::BTreeSet;

use hyperscale_core::plan::Metric;

use crate::tree::{self, File};

const TABLES: &str = "bins/examples/README.md";

/// Every word within back-ticks.
fn code_words(markdown: &str) -> BTreeSet<&str> {
    let spans = markdown.split('`').skip(1).step_by(2);
    spans.flat_map(|span| span.split(|c: char| !c.is_alphanumeric() && c != '_')).collect()
}

fn missing<'a>(names: impl IntoIterator<Item = &'a str>, markdown: &str) -> Vec<&'a str> {
    let told = code_words(markdown);
    names.into_iter().filter(|name| !told.contains(name)).collect()
}

fn text<'a>(files: &'a [File], path: &str) -> &'a str {
    let file = files.iter().find(|file| file.path == path);
    file.and_then(|file| file.text.as_deref()).unwrap_or_else(|| panic!("{path} is a text"))
}

#[test]
fn every_metric_has_its_row() {
    let files = tree::files(&tree::root());
    let metrics = Metric::ALL.into_iter().map(Metric::name);
    assert_eq!(missing(metrics, text(&files, TABLES)), [""; 0], "{TABLES} says nothing of them");
}

#[test]
fn a_name_without_a_row_is_seen() {
    assert_eq!(missing(["a", "c", "d"], "a `{c: 1}` d `a_d`"), ["a", "d"]);
}
