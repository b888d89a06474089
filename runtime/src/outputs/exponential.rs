//! Histograms as Prometheus and OpenTelemetry have them: bounds are powers of `2^(2^-SCALE)`.

use hyperscale_core::stats::Histogram;
use serde::{Deserialize, Serialize};

/// Eight buckets for a doubling, each 9 % wide, as k6 writes them.
pub(super) const SCALE: i64 = 3;
const PER_DOUBLING: i32 = 1 << SCALE;

/// Bucket `i` counts the values above `2^((i-1)/8)`, up to `2^(i/8)`.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Exponential {
    /// Values that are 0.
    pub(super) zeros: u64,
    /// The bucket of the first of `counts`.
    pub(super) first: i16,
    pub(super) counts: Vec<u64>,
    /// Of all values.
    pub(super) sum: f64,
}

impl Exponential {
    /// Adds samples, of which each is `unit` times what it was recorded as. Those of a recorded
    /// bucket stay together, so one within a thousandth above a bound may count as below it.
    pub(super) fn add(&mut self, samples: &Histogram, unit: f64) {
        self.sum += samples.sum_us() as f64 * unit;
        let (mut place, mut bound) = (0, 0.0);
        for (recorded, count) in samples.buckets() {
            let value = recorded as f64 * unit;
            // They ascend, and most share their bucket with the one before.
            if value > bound {
                let bucket = (value.log2() * f64::from(PER_DOUBLING)).ceil();
                bound = (bucket / f64::from(PER_DOUBLING)).exp2();
                place = self.place(bucket as i16);
            }
            let sum = if recorded == 0 { &mut self.zeros } else { &mut self.counts[place] };
            *sum = sum.saturating_add(count);
        }
    }

    pub(super) fn count(&self) -> u64 {
        self.counts.iter().copied().fold(self.zeros, u64::saturating_add)
    }

    /// How many values are at most `2^power`.
    pub(super) fn up_to(&self, power: i32) -> u64 {
        let buckets = power * PER_DOUBLING - i32::from(self.first) + 1;
        let counts = self.counts.iter().take(buckets.try_into().unwrap_or(0));
        counts.copied().fold(self.zeros, u64::saturating_add)
    }

    /// Where a bucket is in `counts`, which grow to have it.
    fn place(&mut self, bucket: i16) -> usize {
        if self.counts.is_empty() {
            self.first = bucket;
        } else if bucket < self.first {
            self.counts.splice(..0, vec![0; self.first.abs_diff(bucket).into()]);
            self.first = bucket;
        }
        let place = bucket.abs_diff(self.first).into();
        self.counts.resize(self.counts.len().max(place + 1), 0);
        place
    }
}

#[cfg(test)]
mod tests {
    use hyperscale_core::stats::Recorder;
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Below 2048 µs recordings are exact.
        #[test]
        fn every_sample_is_between_the_bounds_of_its_bucket(
            parts in vec(vec(0..2048_u64, 0..20), 1..4),
        ) {
            let mut sum = Exponential::default();
            for part in &parts {
                let mut recorder = Recorder::new();
                part.iter().for_each(|us| recorder.record(*us));
                sum.add(&recorder.snapshot(), 1e-6);
            }
            let all = parts.concat();
            let seconds = || all.iter().map(|us| *us as f64 / 1e6);
            let up_to = |bound: f64| seconds().filter(|value| *value <= bound).count() as u64;
            let bound = |bucket: i16| 2_f64.powf(f64::from(bucket) / 8.0);
            for (bucket, count) in (sum.first..).zip(&sum.counts) {
                prop_assert_eq!(*count, up_to(bound(bucket)) - up_to(bound(bucket - 1)));
            }
            for power in -22..0 {
                prop_assert_eq!(sum.up_to(power), up_to(2_f64.powi(power)));
            }
            prop_assert_eq!((sum.zeros, sum.count()), (up_to(0.0), all.len() as u64));
        }
    }
}
