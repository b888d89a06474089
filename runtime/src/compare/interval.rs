//! The difference of two means, and how far from it the true one may be.

use serde::Serialize;
use statrs::distribution::{ContinuousCDF as _, Normal, StudentsT};

/// A difference with its confidence interval.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub struct Interval {
    /// What was seen.
    pub estimate: f64,
    /// The true one is between these.
    pub bounds: [f64; 2],
}

impl Interval {
    /// Student's, for three or more samples in all. Their deviation is pooled, so that many runs
    /// before can judge a single one after, and is at least `least`. The true difference is outside
    /// with the chance `alarm`.
    pub(super) fn of_samples(before: &[f64], after: &[f64], least: f64, alarm: f64) -> Self {
        let sizes = [before.len() as f64, after.len() as f64];
        let error = deviation(&[before, after]).max(least) * (1. / sizes[0] + 1. / sizes[1]).sqrt();
        let t = StudentsT::new(0.0, 1.0, sizes[0] + sizes[1] - 2.0).ok();
        let margin = t.map_or(f64::INFINITY, |t| t.inverse_cdf(1.0 - alarm / 2.0) * error);
        Self::around(mean(after) - mean(before), margin)
    }

    /// The same of one sample a side, whose deviation is known from elsewhere.
    pub(super) fn of_two(before: f64, after: f64, deviation: f64, alarm: f64) -> Self {
        let z = Normal::standard().inverse_cdf(1.0 - alarm / 2.0);
        Self::around(after - before, z * deviation * std::f64::consts::SQRT_2)
    }

    /// On another scale; `scale` keeps the order.
    pub(super) fn map(self, scale: fn(f64) -> f64) -> Self {
        Self { estimate: scale(self.estimate), bounds: self.bounds.map(scale) }
    }

    fn around(estimate: f64, margin: f64) -> Self {
        Self { estimate, bounds: [estimate - margin, estimate + margin] }
    }
}

pub(super) fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

/// The standard deviation of values from the mean of their own group.
pub(super) fn deviation(groups: &[&[f64]]) -> f64 {
    let squares = groups.iter().flat_map(|group| {
        let mean = mean(group);
        group.iter().map(move |value| (value - mean).powi(2))
    });
    let freedom: usize = groups.iter().map(|group| group.len() - 1).sum();
    (squares.sum::<f64>() / freedom as f64).sqrt()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Student's data on sleep, of which R's `t.test(var.equal = TRUE)` says this.
    #[test]
    fn the_interval_is_that_of_the_textbooks() {
        let before = [0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0.0, 2.0];
        let after = [1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4];
        let [low, high] = Interval::of_samples(&before, &after, 0.0, 0.05).bounds;
        assert_eq!(format!("{low:.4} {high:.4}"), "-0.2039 3.3639");
    }
}
