//! Prometheus' remote write 1.0: a `WriteRequest` of `prompb/remote.proto`, in snappy's block
//! format. Version 2.0 is not final, and has changed on the wire.

use super::Reading;
use super::exponential::{Exponential, SCALE};
use super::protobuf::{Message, message, varint, zigzag};
use super::series::{Labels, Samples, Value};

/// The longest literal whose length fits two bytes.
const LITERAL_BYTES_MAX: usize = 1 << 16;
const LITERAL_OF_TWO_BYTES: u8 = 61 << 2;

/// Samples of a job, oldest first.
pub(super) fn body(job: &Reading, samples: &[Samples<'_>], is_native: bool) -> Vec<u8> {
    let mut request = message();
    for (series, at) in samples.iter().flat_map(|(all, at)| all.iter().map(|of| (of, *at))) {
        let (name, labels) = (series.family(), job.labels(series));
        if let (Value::Histogram(histogram), true) = (&series.value, is_native) {
            request.nested(1, time_series(name, labels).nested(4, &native(histogram, at)));
            continue;
        }
        for (ending, bound, value) in series.samples() {
            let labels = labels.iter().cloned().chain(bound.map(|bound| ("le".to_owned(), bound)));
            let mut series = time_series(format!("{name}{ending}"), labels.collect());
            request.nested(1, series.nested(2, message().double(1, value).uint(2, at)));
        }
    }
    snappy(&request.0)
}

fn time_series(name: String, mut labels: Labels) -> Message {
    labels.push(("__name__".to_owned(), name));
    labels.sort();
    let mut series = message();
    for (label, value) in &labels {
        series.nested(1, message().text(1, label).text(2, value));
    }
    series
}

/// A `Histogram` of integers with one span.
fn native(of: &Exponential, at: u64) -> Message {
    let mut histogram = message();
    histogram.uint(1, of.count()).double(3, of.sum).sint(4, SCALE).uint(6, of.zeros);
    if !of.counts.is_empty() {
        let before = [0].iter().chain(&of.counts);
        let deltas =
            of.counts.iter().zip(before).map(|(count, before)| count.wrapping_sub(*before));
        histogram.nested(11, message().sint(1, of.first.into()).uint(2, of.counts.len() as u64));
        histogram.packed(12, deltas.map(|delta| zigzag(delta.cast_signed())));
    }
    histogram.uint(15, at);
    histogram
}

/// Literals only, which every decoder reads: a compressor is not worth its bytes in the binary for
/// some tens of kilobytes every five seconds.
fn snappy(plain: &[u8]) -> Vec<u8> {
    let mut block = Vec::new();
    varint(&mut block, plain.len() as u64);
    for literal in plain.chunks(LITERAL_BYTES_MAX) {
        block.push(LITERAL_OF_TWO_BYTES);
        block.extend(((literal.len() - 1) as u16).to_le_bytes());
        block.extend(literal);
    }
    block
}
