//! What is shown of a time's samples.

use hyperscale_core::stats::{Histogram, Recorded};

use super::document::{Gauge, Trend};

/// In milliseconds; `None` without samples.
pub(super) fn trend(samples: &Histogram) -> Option<Trend> {
    let quantiles = samples.quantiles([50_000, 90_000, 95_000, 99_000, 99_900]);
    let [med, p90, p95, p99, p999] = quantiles.map(|value| value.map(ms));
    Some(Trend {
        avg: samples.mean_ns()? as f64 / 1e6,
        min: ms(samples.min()?),
        med: med?,
        max: ms(samples.max()?),
        p90: p90?,
        p95: p95?,
        p99: p99?,
        p999: p999?,
        count: samples.count(),
    })
}

/// Of a metric of the plan's own, in its own unit; `None` without samples.
pub(super) fn recorded_trend(of: &Recorded) -> Option<Trend> {
    let at = |share| of.quantile(share).map(ms);
    Some(Trend {
        avg: ms(of.sum_milli) / of.samples as f64,
        min: ms(of.min_milli),
        med: at(50_000)?,
        max: ms(of.max_milli),
        p90: at(90_000)?,
        p95: at(95_000)?,
        p99: at(99_000)?,
        p999: at(99_900)?,
        count: of.samples,
    })
}

/// Of a gauge of the plan's own; `None` without samples.
pub(super) fn gauge(of: &Recorded) -> Option<Gauge> {
    let (value, min, max) = (ms(of.last.1), ms(of.min_milli), ms(of.max_milli));
    (of.samples > 0).then_some(Gauge { value, min, max })
}

/// Its values by the names that thresholds have for them.
pub(super) const fn columns(trend: &Trend) -> [(&'static str, f64); 8] {
    [
        ("avg", trend.avg),
        ("min", trend.min),
        ("med", trend.med),
        ("max", trend.max),
        ("p(90)", trend.p90),
        ("p(95)", trend.p95),
        ("p(99)", trend.p99),
        ("p(99.9)", trend.p999),
    ]
}

/// Percentiles with their milliseconds, as far into the tail as there are samples for.
pub(super) fn percentiles(samples: &Histogram) -> Vec<[f64; 2]> {
    const WHOLE: u32 = 100_000;
    const AT: [u32; 24] = [
        1_000, 10_000, 25_000, 40_000, 50_000, 60_000, 70_000, 75_000, 80_000, 85_000, 90_000,
        93_000, 95_000, 97_000, 98_000, 99_000, 99_500, 99_800, 99_900, 99_950, 99_980, 99_990,
        99_995, 99_999,
    ];
    let count = samples.count();
    let all = AT.into_iter().zip(samples.quantiles(AT));
    let known = all.filter(|(at, _)| count.saturating_mul((WHOLE - at).into()) >= WHOLE.into());
    known.filter_map(|(at, us)| Some([f64::from(at) / 1e3, ms(us?)])).collect()
}

/// Thousandths of what is shown.
fn ms(us: u64) -> f64 {
    us as f64 / 1000.0
}
