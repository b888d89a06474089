//! OpenTelemetry's metrics as binary protobuf: an `ExportMetricsServiceRequest`, cumulative.
//! Names and units are such that a translation to Prometheus gives the names of remote write.

use std::collections::BTreeMap;

use super::Reading;
use super::exponential::SCALE;
use super::protobuf::{Message, after_varint, message};
use super::series::{BYTES, SECONDS, Samples, Series, Value};

const CUMULATIVE: u64 = 2;

/// Samples of a job, oldest first.
pub(super) fn body(job: &Reading, samples: &[Samples<'_>]) -> Vec<u8> {
    let mut scope = message();
    scope.nested(1, message().text(1, "hyperscale").text(2, env!("CARGO_PKG_VERSION")));
    let mut families = BTreeMap::<&str, (&Series, Message)>::new();
    for (series, at) in samples.iter().flat_map(|(all, at)| all.iter().map(|of| (of, *at))) {
        let (_, data) = families.entry(&series.name).or_insert((series, message()));
        data.nested(1, &point(job, series, at));
    }
    for (Series { name, unit, value, .. }, mut data) in families.into_values() {
        let unit = match unit.as_str() {
            SECONDS => "s",
            BYTES => "By",
            _ => "",
        };
        let mut metric = message();
        metric.text(1, name).text(3, unit);
        match value {
            Value::Gauge(_) => metric.nested(5, &data),
            Value::Counter(_) => metric.nested(7, data.uint(2, CUMULATIVE).uint(3, true.into())),
            Value::Histogram(_) => metric.nested(10, data.uint(2, CUMULATIVE)),
        };
        scope.nested(2, &metric);
    }
    let (mut resource, mut request) = (message(), message());
    resource.nested(1, &attribute("service.name", "hyperscale"));
    request.nested(1, message().nested(1, &resource).nested(2, &scope));
    request.0
}

/// `partial_success.rejected_data_points` of an answer, unless there are none. Both are first in
/// their messages.
pub(super) fn rejected(answer: &[u8]) -> Option<u64> {
    let (_, partial) = after_varint(answer.strip_prefix(b"\x0a")?)?;
    let (points, _) = after_varint(partial.strip_prefix(b"\x08")?)?;
    (points > 0).then_some(points)
}

/// A `NumberDataPoint` or an `ExponentialHistogramDataPoint`.
fn point(job: &Reading, series: &Series, at: u64) -> Message {
    let nanos = |millis: u64| millis.saturating_mul(1_000_000);
    let mut point = message();
    point.fixed(2, nanos(job.started_ms.min(at))).fixed(3, nanos(at));
    let attributes = match &series.value {
        Value::Counter(value) | Value::Gauge(value) => {
            point.double(4, *value);
            7
        }
        Value::Histogram(of) => {
            // Here a bucket is numbered by its lower bound.
            let (offset, counts) = (i64::from(of.first) - 1, of.counts.iter().copied());
            point.fixed(4, of.count()).double(5, of.sum).sint(6, SCALE).fixed(7, of.zeros);
            point.nested(8, message().sint(1, offset).packed(2, counts));
            1
        }
    };
    for (key, value) in &job.labels(series) {
        point.nested(attributes, &attribute(key, value));
    }
    point
}

fn attribute(key: &str, value: &str) -> Message {
    let mut pair = message();
    pair.text(1, key).nested(2, message().text(1, value));
    pair
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_success_may_have_rejected_points_or_only_a_warning() {
        assert_eq!(rejected(b"\x0a\x07\x08\xac\x02\x12\x02no"), Some(300));
        for whole in [&b""[..], b"\x0a\x00", b"\x0a\x04\x12\x02hm", b"\x0a\x02\x08\x00", b"{}"] {
            assert_eq!(rejected(whole), None);
        }
    }
}
