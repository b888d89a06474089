//! Numbers as a summary has them; the others are those of the engine's own messages.

pub(super) use hyperscale_load::format::short;
pub use hyperscale_load::format::{bytes, duration_ms, percent, rfc3339, seconds};

/// The share of the load that a result rests on.
pub(crate) fn coverage(coverage: Option<f64>) -> String {
    match coverage {
        // Rounding must not hide a hole.
        Some(share) if share < 1.0 => format!("{:.2}%", (share * 10_000.0).floor() / 100.0),
        Some(_) => "100%".to_owned(),
        None => "nothing ran".to_owned(),
    }
}

/// Rounded to six decimals, which survive a round trip through JSON text.
pub(super) fn micros(value: f64) -> f64 {
    (value * 1e6).round() / 1e6
}
