//! A server that takes metrics by POST.
//!
//! Its credentials are in its URL or in headers from the environment. They go to that URL and
//! nowhere else: no redirect is followed, and they are taken out of whatever it answers.

use std::time::Duration;

use data_encoding::BASE64;
use reqwest::header::{self, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Client, StatusCode, Url, redirect};
use tokio::runtime::{Builder, Runtime};

use super::sink::{Carrier, Miss, Parcel};
use super::{Kind, otlp};
use crate::trust;

const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// So much of an answer is read,
const ANSWER_BYTES_MAX: usize = 4 << 10;
/// and so much of it is quoted.
const QUOTED_CHARS_MAX: usize = 160;
/// A shorter word of a URL or a header is no secret, and would be found all over an answer.
const SECRET_BYTES_MIN: usize = 6;

/// It has no `Debug`, which would show its credentials.
pub(super) struct Server {
    kind: Kind,
    url: Url,
    client: Client,
    secrets: Vec<String>,
    /// Made on the sink's thread: one that is dropped within another runtime panics.
    runtime: Option<Runtime>,
}

impl Server {
    pub(super) fn new(kind: Kind, place: &str) -> Result<Self, String> {
        let url = Url::parse(place).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let mut url = url.ok_or("it takes a URL that begins with http:// or https://")?;
        let (path, variable) = match kind {
            Kind::Otlp => ("/v1/metrics", "OTEL_EXPORTER_OTLP_HEADERS"),
            _ => ("/api/v1/write", "HYPERSCALE_PROMETHEUS_HEADERS"),
        };
        let said = std::env::var(variable).unwrap_or_default();
        let mut headers = headers(&said)
            .ok_or_else(|| format!("{variable} is not of the form NAME=VALUE,NAME=VALUE"))?;
        let secrets = secrets(&url, &headers);
        if url.path() == "/" {
            url.set_path(path);
        }
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/x-protobuf"));
        if kind != Kind::Otlp {
            headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("snappy"));
            headers.insert("x-prometheus-remote-write-version", HeaderValue::from_static("0.1.0"));
        }
        let client = trust::client_of_others(url.scheme() == "https")
            .map_err(|error| error.to_string())?
            .user_agent(concat!("hyperscale/", env!("CARGO_PKG_VERSION")))
            .default_headers(headers)
            .redirect(redirect::Policy::none())
            .timeout(ANSWER_WITHIN)
            .build()
            .map_err(cause)?;
        Ok(Self { kind, url, client, secrets, runtime: None })
    }

    async fn post(&self, body: Vec<u8>) -> Result<(), Miss> {
        let sent = self.client.post(self.url.clone()).body(body).send().await;
        let mut response = sent.map_err(|error| Miss::Again(cause(error)))?;
        let (status, mut answer) = (response.status(), Vec::new());
        while answer.len() < ANSWER_BYTES_MAX
            && let Ok(Some(piece)) = response.chunk().await
        {
            answer.extend(piece);
        }
        if status.is_success() {
            return match otlp::rejected(&answer).filter(|_| self.kind == Kind::Otlp) {
                Some(points) => Err(Miss::Never(format!("it rejected {points} data points"))),
                None => Ok(()),
            };
        }
        let why = format!("it answered {status}{}", self.quoted(&answer));
        let may_pass = status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS;
        Err(if may_pass { Miss::Again(why) } else { Miss::Never(why) })
    }

    /// What a server says, fit for a terminal and a log.
    fn quoted(&self, answer: &[u8]) -> String {
        let mut text = String::from_utf8_lossy(answer).into_owned();
        if self.kind == Kind::Prometheus && text.contains("native histograms") {
            return ": it has no native histograms; switch them on, or use `prometheus-classic`"
                .to_owned();
        }
        for secret in &self.secrets {
            text = text.replace(secret, "…");
        }
        let shown = text.chars().map(|of| if of.is_control() { ' ' } else { of });
        match String::from_iter(shown.take(QUOTED_CHARS_MAX)).trim() {
            "" => String::new(),
            shown => format!(": {shown}"),
        }
    }
}

impl Carrier for Server {
    fn carry(&mut self, parcel: &Parcel) -> Result<(), Miss> {
        let new = || Builder::new_current_thread().enable_all().build();
        let runtime = self.runtime.take().map_or_else(new, Ok);
        let runtime = runtime.map_err(|error| Miss::Again(error.to_string()))?;
        let outcome = runtime.block_on(self.post(parcel.bytes.clone()));
        self.runtime = Some(runtime);
        outcome
    }
}

/// The innermost, which has no URL.
fn cause(error: reqwest::Error) -> String {
    let error: &dyn std::error::Error = &error.without_url();
    let causes = std::iter::successors(Some(error), |error| error.source());
    causes.last().map(ToString::to_string).unwrap_or_default()
}

/// As OpenTelemetry has them in the environment: between commas, values percent-encoded.
fn headers(said: &str) -> Option<HeaderMap> {
    let pairs = said.split(',').filter(|pair| !pair.trim().is_empty()).map(|pair| {
        let (name, value) = pair.split_once('=')?;
        let mut value = HeaderValue::try_from(decoded(value.trim())).ok()?;
        value.set_sensitive(true);
        Some((HeaderName::try_from(name.trim()).ok()?, value))
    });
    pairs.collect()
}

fn decoded(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// Every word that is sent and may be one, the longest first: one may be a part of another.
fn secrets(url: &Url, headers: &HeaderMap) -> Vec<String> {
    let [user, password] = [url.username(), url.password().unwrap_or_default()].map(decoded);
    let values = headers.values().filter_map(|value| value.to_str().ok());
    let words = values.chain([url.path(), url.query().unwrap_or_default()]);
    let words = words.flat_map(|text| text.split([' ', '/', '&', '=']));
    let mut all = Vec::from_iter(words.flat_map(|word| [word.to_owned(), decoded(word)]));
    all.extend([BASE64.encode(format!("{user}:{password}").as_bytes()), user]);
    all.retain(|word| word.len() >= SECRET_BYTES_MIN);
    all.extend(Some(password).filter(|password| !password.is_empty()));
    all.sort_by_key(|word| std::cmp::Reverse(word.len()));
    all
}
