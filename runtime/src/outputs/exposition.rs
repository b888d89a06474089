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

impl Reading {
    /// About the bytes of its lines.
    pub(crate) fn exposed_bytes(&self) -> usize {
        let of_series = self.series.iter().map(|series| {
            let labels = self.labels(series);
            let labels = labels.iter().map(|(label, value)| label.len() + value.len() + 4);
            (labels.sum::<usize>() + 70) * series.samples().len()
        });
        of_series.sum()
    }
}

fn escaped(value: &str) -> String {
    value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
