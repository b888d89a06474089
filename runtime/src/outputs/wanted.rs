//! An output as somebody wrote it. It may have a password, so it is checked here and not by the
//! parsers of flags and files, whose errors quote what they refuse.

use std::fmt;

use hyperscale_core::plan::nearest;
use reqwest::Url;
use serde::{Deserialize, Serialize, Serializer};

use super::OutputError;

/// The names of kinds; k6's for the same come last.
const NAMES: [(&str, Kind); 9] = [
    ("json", Kind::Json),
    ("csv", Kind::Csv),
    ("junit", Kind::Junit),
    ("markdown", Kind::Markdown),
    ("prometheus", Kind::Prometheus),
    ("prometheus-classic", Kind::PrometheusClassic),
    ("otlp", Kind::Otlp),
    ("experimental-prometheus-rw", Kind::Prometheus),
    ("opentelemetry", Kind::Otlp),
];
/// So many of them are ours.
const OWN: usize = 7;

/// `KIND=WHERE`. However it is printed, a URL is only its scheme, host and port.
#[derive(Clone, PartialEq, Eq, Deserialize)]
pub struct Wanted(String);

/// What an output is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A line of JSON for every window.
    Json,
    /// A row for every window.
    Csv,
    /// Thresholds as test cases.
    Junit,
    /// The summary for a pull request.
    Markdown,
    /// Remote write 1.0, with native histograms.
    Prometheus,
    /// The same with buckets as series, which every receiver takes.
    PrometheusClassic,
    /// OTLP metrics over HTTP.
    Otlp,
}

impl Wanted {
    /// Its kind, and where it goes: a path, `-` for standard output, or a URL with its credentials.
    ///
    /// # Errors
    /// The kind is unknown, or its place is missing or of the wrong sort.
    pub fn parts(&self) -> Result<(Kind, &str), OutputError> {
        let (name, place) = self.split();
        let Some((_, kind)) = NAMES.into_iter().find(|(known, _)| *known == name) else {
            let own = || NAMES[..OWN].iter().map(|(name, _)| *name);
            let meant = nearest(name, own()).map(|near| format!(" did you mean `{near}`?"));
            let (meant, all) = (meant.unwrap_or_default(), Vec::from_iter(own()).join(", "));
            let fix = format!("write KIND=WHERE, where KIND is one of {all}");
            return Err(OutputError(format!("output `{self}` is of no known kind:{meant} {fix}")));
        };
        match (kind, place) {
            (Kind::Otlp, "") => Ok((kind, "http://localhost:4318")),
            (Kind::Prometheus | Kind::PrometheusClassic, "") => Ok((kind, "http://localhost:9090")),
            _ if kind.is_server() || !(place.is_empty() || place.contains("://")) => {
                Ok((kind, place))
            }
            _ => Err(OutputError(format!("output `{self}` goes to a file: write `{name}=FILE`"))),
        }
    }

    /// Whether its URL has a user or a password.
    pub fn has_credentials(&self) -> bool {
        let url = Url::parse(self.split().1);
        url.is_ok_and(|url| !url.username().is_empty() || url.password().is_some())
    }

    fn split(&self) -> (&str, &str) {
        self.0.split_once('=').unwrap_or((&self.0, ""))
    }
}

impl Kind {
    /// Whether it is made of the summary, once.
    pub const fn is_document(self) -> bool {
        matches!(self, Self::Junit | Self::Markdown)
    }

    pub(super) const fn is_rows(self) -> bool {
        matches!(self, Self::Json | Self::Csv)
    }

    pub(super) const fn is_server(self) -> bool {
        matches!(self, Self::Prometheus | Self::PrometheusClassic | Self::Otlp)
    }

    pub(super) fn name(self) -> &'static str {
        NAMES.into_iter().find(|(_, kind)| *kind == self).map_or("", |(name, _)| name)
    }
}

impl From<String> for Wanted {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl fmt::Display for Wanted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, place) = self.split();
        // A URL that was given without its kind.
        if name.contains([':', '@']) {
            return f.write_str("…");
        }
        let is_file = NAMES.iter().any(|(known, kind)| *known == name && !kind.is_server());
        // Some services have their tokens in the path or the query.
        match Url::parse(place).map(|url| url.origin()) {
            _ if place.is_empty() => f.write_str(name),
            Ok(origin) if origin.is_tuple() => write!(f, "{name}={}", origin.ascii_serialization()),
            _ if is_file && !place.contains("://") => write!(f, "{name}={place}"),
            _ => write!(f, "{name}=…"),
        }
    }
}

impl fmt::Debug for Wanted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for Wanted {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Outputs, Span};
    use super::*;

    #[test]
    fn however_it_is_miswritten_nothing_that_is_said_of_it_has_the_password() {
        for text in [
            "prometheus=https://me:hunter2@host:9090/hunter2?key=hunter2",
            "prometheus=me:hunter2@host",
            "prometheus=https://me:hunter2@host:99999",
            "promethus=https://me:hunter2@host",
            "https://me:hunter2@host/?a=b",
            "csv=https://me:hunter2@host",
            "otlp=grpc://me:hunter2@host",
        ] {
            let wanted = [Wanted::from(text.to_owned())];
            let opened = Outputs::open(&wanted, Span::OneJob);
            let said = format!("{wanted:?} {} {opened:?}", serde_json::json!(wanted));
            assert!(!said.contains("hunter2"), "{said}");
        }
    }

    #[test]
    fn a_mistake_is_told_with_its_fix() {
        let told = |all: &[&str]| {
            let all: Vec<_> = all.iter().map(|text| Wanted::from((*text).to_owned())).collect();
            Outputs::open(&all, Span::OneJob).unwrap_err().to_string()
        };
        assert!(told(&["jsonl=a"]).contains("did you mean `json`?"));
        assert!(told(&["csv"]).ends_with("write `csv=FILE`"));
        assert!(told(&["otlp=host:4318"]).contains("http:// or https://"));
        assert!(told(&["junit=a", "markdown=a"]).ends_with("give each its own"));
        assert!(told(&["csv=/no/such/folder/a"]).starts_with("output `csv=/no/such/folder/a`: "));
    }
}
