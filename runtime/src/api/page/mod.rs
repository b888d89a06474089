//! The web page of a gate: files that are served as they are written, and what a browser is told
//! about whom the page may call, and who may call the gate.
//!
//! The files have no secret and take no token; all that the page shows, it asks of the API. It
//! goes on at another gate when its own is lost, so gates answer the pages of each other, and of
//! nobody else. `app.js` has the map of the scripts.

use std::sync::LazyLock;

use axum::extract::{Path, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use hyperscale_core::plan::raw;

use super::{Api, edge};

macro_rules! files {
    ($($kind:literal: $($name:literal)*;)*) => {
        &[$($(($name, $kind, include_str!($name)),)*)*]
    };
}

/// Name, media type and text.
const FILES: &[(&str, &str, &str)] = files! {
    "text/css; charset=utf-8": "style.css";
    "image/svg+xml": "icon.svg";
    "text/javascript; charset=utf-8":
        "app.js" "chart.js" "cluster.js" "compare.js" "completion.js" "dom.js" "editor.js"
        "format.js" "gates.js" "job.js" "jobs.js" "panels.js" "submit.js" "timeline.js" "watch.js";
};
const INDEX: &str = include_str!("index.html");

/// With trusted types that nobody may make, a browser refuses to take any text for markup.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
    base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
    require-trusted-types-for 'script'; trusted-types 'none'; connect-src 'self'";
/// What the page sends that a browser asks leave for.
const HEADERS: &str = "authorization, idempotency-key, x-hyperscale-relay";

pub(super) async fn index(api: Api) -> Response {
    let gates = api.origins().join(" ");
    let policy = [(header::CONTENT_SECURITY_POLICY, format!("{POLICY} {gates}"))];
    (policy, served("text/html; charset=utf-8", INDEX.replace("{gates}", &gates))).into_response()
}

pub(super) async fn file(Path(name): Path<String>, uri: Uri) -> Response {
    match FILES.iter().find(|(known, ..)| *known == name) {
        Some((_, kind, text)) => served(kind, *text),
        None => edge::no_route(uri).await.into_response(),
    }
}

/// That of plans, from which the editor completes.
pub(super) async fn schema() -> Response {
    static SCHEMA: LazyLock<String> = LazyLock::new(|| raw::schema().to_string());
    served("application/json", SCHEMA.as_str())
}

/// Lets the page of another gate of this cluster ask, and read the answer. No browser adds
/// anything of its own that would count here: there are no cookies.
pub(super) async fn shared(State(api): State<Api>, request: Request, next: Next) -> Response {
    let origin = request.headers().get(header::ORIGIN);
    let origin = origin.filter(|of| of.to_str().is_ok_and(|origin| api.is_gate(origin))).cloned();
    let Some(origin) = origin else { return next.run(request).await };
    let mut response = if request.method() == Method::OPTIONS {
        let leave = [
            (header::ACCESS_CONTROL_ALLOW_HEADERS, HEADERS),
            (header::ACCESS_CONTROL_MAX_AGE, "600"),
        ];
        (StatusCode::NO_CONTENT, leave).into_response()
    } else {
        next.run(request).await
    };
    response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    response.headers_mut().append(header::VARY, HeaderValue::from_static("origin"));
    response
}

impl Api {
    /// Whether a page from there is that of a gate of this cluster.
    pub(super) fn is_gate(&self, origin: &str) -> bool {
        self.origins().iter().any(|own| own == origin)
    }

    fn origins(&self) -> Vec<String> {
        self.gates().values().filter_map(|url| origin(url)).collect()
    }
}

/// A gate's URL as browsers spell it. A machine has chosen its address, which goes into a policy
/// and into markup: what is not plainly a host is left out. So is IPv6, which no policy can name.
fn origin(url: &str) -> Option<String> {
    let (scheme, place) = url.split_once("://")?;
    let is_plain = place.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:".contains(&byte));
    let usual = if scheme == "https" { ":443" } else { ":80" };
    is_plain.then(|| url.strip_suffix(usual).unwrap_or(url).to_ascii_lowercase())
}

fn served(kind: &'static str, body: impl IntoResponse) -> Response {
    let headers = [
        (header::CONTENT_TYPE, kind),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        // Scripts of two builds must not meet.
        (header::CACHE_CONTROL, "no-cache"),
    ];
    (headers, body).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_can_add_nothing_to_the_policy_or_the_page() {
        assert_eq!(origin("https://Gate-1.lan:7400").unwrap(), "https://gate-1.lan:7400");
        assert_eq!(origin("https://gate:443").unwrap(), "https://gate");
        for url in
            ["https://*:7400", "https://a b", "https://a;b", "http://\"><b", "http://[::1]:1"]
        {
            assert_eq!(origin(url), None, "{url}");
        }
    }

    #[test]
    fn the_page_is_small_and_has_every_script_that_one_imports() {
        assert!(FILES.iter().map(|(.., text)| text.len()).sum::<usize>() + INDEX.len() < 100_000);
        for (name, _, text) in FILES {
            assert!(text.lines().count() <= 500, "{name}");
            for imported in text.split(" from \"./").skip(1) {
                let imported = imported.split('"').next().unwrap();
                assert!(FILES.iter().any(|(known, ..)| *known == imported), "{name}: {imported}");
            }
        }
    }
}
