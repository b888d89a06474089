//! The series of jobs in Prometheus' text format 0.0.4, for a scrape.

use std::collections::BTreeMap;

use super::Reading;
use super::series::Value;

/// The lines of one name have to follow each other, whichever job they are of.
pub(crate) fn text(jobs: &[Reading]) -> String {
    let mut families = BTreeMap::<String, String>::new();
    for (job, series) in jobs.iter().flat_map(|job| job.series.iter().map(move |of| (job, of))) {
        let name = series.family();
        let kind = match series.value {
            Value::Counter(_) => "counter",
            Value::Gauge(_) => "gauge",
            Value::Histogram(_) => "histogram",
        };
        let lines = families.entry(name.clone());
        let lines = lines.or_insert_with(|| format!("# TYPE {name} {kind}\n"));
        let pair = |(label, value): &(String, String)| format!("{label}=\"{}\"", escaped(value));
        let labels = Vec::from_iter(job.labels(series).iter().map(pair)).join(",");
        for (ending, bound, value) in series.samples() {
            let bound = bound.map(|bound| format!(",le=\"{bound}\"")).unwrap_or_default();
            *lines += &format!("{name}{ending}{{{labels}{bound}}} {value}\n");
        }
    }
    families.into_values().collect()
}

fn escaped(value: &str) -> String {
    value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
