//! One request of a recording with its response, however its recorder has spelt them.

use data_encoding::BASE64;
use reqwest::Url;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::import::body::{Body, Content, Part, essence, is_json};
use crate::import::draft::Draft;
use crate::import::guesses::{self, Offer};
use crate::import::json::Json;
use crate::import::request::Request;
use crate::import::template::{decoded, encoded, literal};

/// Headers that ask whether the recorder's cache is still good.
const CONDITIONS: [&str; 2] = ["if-none-match", "if-modified-since"];

/// Times are milliseconds since 1970.
pub(super) struct Entry<'a> {
    pub(super) raw: &'a Json,
    /// Without its fragment.
    pub(super) url: Option<Url>,
    pub(super) began: f64,
    /// When the first byte of the response came.
    pub(super) answered: f64,
    pub(super) ended: f64,
}

impl<'a> Entry<'a> {
    /// In the order in which they began; one without a time stays behind its neighbour.
    pub(super) fn all(entries: &'a [Json]) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        let began = |raw: &Json| {
            let time = OffsetDateTime::parse(raw["startedDateTime"].text(), &Rfc3339).ok()?;
            Some(time.unix_timestamp() as f64 * 1e3 + f64::from(time.nanosecond()) / 1e6)
        };
        let first = entries.iter().find_map(began).unwrap_or(0.0);
        for raw in entries {
            let began = began(raw).or(all.last().map(|before| before.ended)).unwrap_or(first);
            // What is not known is -1.
            let span = |of: &Json| of.number().unwrap_or(0.0).max(0.0);
            let ended = began + span(&raw["time"]);
            let answered = began.max(ended - span(&raw["timings"]["receive"]));
            let url = Url::parse(raw["request"]["url"].text()).ok().map(without_fragment);
            all.push(Self { raw, url, began, answered, ended });
        }
        all.sort_by(|a, b| a.began.total_cmp(&b.began));
        all
    }

    pub(super) fn page(&self) -> &str {
        self.raw["pageref"].text()
    }

    pub(super) fn host(&self) -> &str {
        self.url.as_ref().and_then(Url::host_str).unwrap_or_default().trim_end_matches('.')
    }

    pub(super) fn origin(&self) -> Option<String> {
        self.url.as_ref().map(|url| url.origin().ascii_serialization())
    }

    /// Method and address, without what may have credentials.
    pub(super) fn title(&self) -> String {
        let path = self.url.as_ref().and_then(|url| url.path().split(';').next());
        let (method, origin) = (self.raw["request"]["method"].text(), self.origin());
        format!("{method} {}{}", origin.unwrap_or_default(), path.unwrap_or_default())
    }

    /// `None` if there was no response.
    pub(super) fn status(&self) -> Option<u16> {
        self.raw["response"]["status"].text().parse().ok().filter(|of| (100..600).contains(of))
    }

    /// The type of the response, without parameters.
    pub(super) fn kind(&self) -> String {
        let said = headers(&self.raw["response"], "content-type").next();
        essence(said.unwrap_or(self.raw["response"]["content"]["mimeType"].text()))
    }

    /// Where it redirects to.
    pub(super) fn location(&self) -> Option<Url> {
        self.status().filter(|status| matches!(status, 301..=303 | 307 | 308))?;
        let response = &self.raw["response"];
        let location =
            headers(response, "location").next().unwrap_or(response["redirectURL"].text());
        self.url.as_ref()?.join(location).ok().map(without_fragment)
    }

    /// The request without its cookies. What it loses is listed in the draft.
    ///
    /// # Errors
    /// Why its address is none.
    pub(super) fn request(&self, draft: &mut Draft) -> Result<Request, &'static str> {
        let raw = &self.raw["request"];
        let mut request = Request::new(raw["method"].text(), &literal(raw["url"].text()))?;
        // Browsers have the query in both places, some other tools only here.
        if !request.path.contains('?') {
            let fields = pairs(&raw["queryString"])
                .map(|(name, value)| [name, value].map(encoded).join("="));
            let query = Vec::from_iter(fields).join("&");
            request.path.extend([if query.is_empty() { "" } else { "?" }, &query]);
        }
        for (name, value) in pairs(&raw["headers"]) {
            let lower = name.to_ascii_lowercase();
            if CONDITIONS.contains(&lower.as_str()) && request.method == "GET" {
                draft.drop("a header about the browser's cache, which a VU has not", &lower);
            } else if name.contains([' ', '/']) {
                // WebPagetest takes the first line of a request for a header if that has a colon.
                draft.drop("what is recorded as a header and is none", &self.title());
            } else if !name.starts_with(':') && !matches!(lower.as_str(), "host" | "cookie") {
                request.add_header(name, &literal(value));
            }
        }
        let data = &raw["postData"];
        let kind =
            request.header("content-type").map_or(literal(data["mimeType"].text()), str::to_owned);
        if let Some(body) = body(data, &kind) {
            request.carry(body, &kind);
        } else if headers(raw, "content-length").any(|length| length != "0") {
            draft.drop("a body that the recording does not have", &self.title());
        }
        Ok(request)
    }

    pub(super) fn cookies_sent(&self) -> Vec<(&'a str, &'a str)> {
        let request = &self.raw["request"];
        let said = headers(request, "cookie").flat_map(|header| header.split(';'));
        let said: Vec<_> = said.filter_map(|cookie| cookie.trim().split_once('=')).collect();
        if said.is_empty() { pairs(&request["cookies"]).collect() } else { said }
    }

    pub(super) fn cookies_set(&self) -> Vec<(&'a str, &'a str)> {
        let response = &self.raw["response"];
        // Firefox has all on the lines of one header. Safari joins them by commas, and lists them.
        let said = headers(response, "set-cookie").flat_map(str::lines);
        let said = said.filter_map(|line| line.split(';').next()?.trim().split_once('='));
        said.chain(pairs(&response["cookies"])).collect()
    }

    /// Values of the response that a request could send back. Of one that is not the last of its
    /// redirects a step can capture only cookies.
    pub(super) fn offers(&self, is_last: bool) -> Vec<Offer> {
        let offer = |from: &str, name: &str, value| Offer {
            name: name.into(),
            from: format!("{from}:{name}"),
            value,
        };
        let mut offers = Vec::new();
        for (name, value) in self.cookies_set() {
            offers.push(offer("cookie", name, decoded(&value.replace('+', "%2B"))));
        }
        if !is_last {
            return offers;
        }
        let (response, kind) = (&self.raw["response"], self.kind());
        for (name, value) in pairs(&response["headers"]) {
            offers.push(offer("header", name, value.to_owned()));
        }
        let text = || String::from_utf8_lossy(&bytes(&response["content"])).into_owned();
        if is_json(&kind) {
            guesses::of_json(&Json::parse(&text()).unwrap_or_default(), "$", "", &mut offers);
        } else if kind.contains("html") {
            guesses::of_html(&text(), &mut offers);
        }
        offers
    }
}

/// The values of a header of a request or a response.
pub(super) fn headers<'a>(message: &'a Json, name: &'a str) -> impl Iterator<Item = &'a str> {
    let all = pairs(&message["headers"]);
    all.filter(move |(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value)
}

fn pairs(list: &Json) -> impl Iterator<Item = (&str, &str)> {
    list.items().iter().map(|pair| (pair["name"].text(), pair["value"].text()))
}

fn without_fragment(mut url: Url) -> Url {
    url.set_fragment(None);
    url
}

/// The `text` of a body, decoded.
fn bytes(content: &Json) -> Vec<u8> {
    let text = content["text"].text().as_bytes();
    let decoded = (content["encoding"].text() == "base64").then(|| BASE64.decode(text).ok());
    decoded.flatten().unwrap_or_else(|| text.to_vec())
}

/// From its text where there is one: recorders disagree on whether `params` are encoded.
fn body(data: &Json, kind: &str) -> Option<Body> {
    match String::from_utf8(bytes(data)) {
        Ok(text) if text.is_empty() => {}
        Ok(text) => return Some(Body::of(&literal(&text), kind)),
        Err(error) => return Some(Body::Whole(Content::Bytes(error.into_bytes()))),
    }
    data["params"].items().first()?;
    if !essence(kind).starts_with("multipart/") {
        let fields = pairs(&data["params"]).map(|(name, value)| (literal(name), literal(value)));
        let mut fields: Vec<_> = fields.collect();
        let names: Vec<_> = fields.iter().map(|(name, _)| name.clone()).collect();
        // A `form` has the values of one name together.
        fields.sort_by_key(|(name, _)| names.iter().position(|known| known == name));
        return Some(Body::Form(fields));
    }
    let parts = data["params"].items().iter().map(|part| {
        let field = |name: &str| part[name].given().map(|text| literal(text.text()));
        // Chrome writes this for what it does not record.
        let text = field("value").filter(|text| text != "(binary)");
        Part {
            name: field("name").unwrap_or_default(),
            filename: field("fileName").or_else(|| text.is_none().then(|| "file".to_owned())),
            kind: field("contentType"),
            content: Content::Text(text.unwrap_or_default()),
        }
    });
    Some(Body::Parts(parts.collect()))
}
