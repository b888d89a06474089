//! Correlation: values that a response gave and a later request sent back. They are guesses, so
//! they are comments: a `capture` to uncomment, and a note where its value belongs.

use std::collections::{BTreeMap, BTreeSet};

use scraper::{Html, Selector};

use super::json::Json;
use super::request::{Place, Request};
use super::secrets::is_credential;
use super::template::{self, decoded, recorded};

/// Names that expressions have a meaning for.
const TAKEN: [&str; 8] =
    ["iteration", "vu", "round", "status", "duration", "size", "url", "secret"];
/// Headers of which a browser chooses the values, by how their names begin.
const OF_BROWSERS: [&str; 7] =
    ["accept", "content-", "cookie", "origin", "referer", "sec-", "user-agent"];

/// A value in a response.
#[derive(Clone, Debug)]
pub(super) struct Offer {
    /// What it is called there.
    pub(super) name: String,
    /// The capture that finds it.
    pub(super) from: String,
    pub(super) value: String,
}

/// Notes on `requests[giver]` the capture, and on `requests[taker]` where its value belongs.
pub(super) fn note(
    requests: &mut [Request],
    (giver, taker): (usize, usize),
    offer: &Offer,
    place: &str,
) {
    let known = requests[giver].captures.iter().find(|(_, from)| *from == offer.from);
    let name = known.map(|(name, _)| name.clone()).unwrap_or_else(|| {
        let mut names = Vec::from(TAKEN);
        names.extend(requests.iter().flat_map(|of| &of.captures).map(|(name, _)| name.as_str()));
        let name = template::identifier(&offer.name, &|name| names.contains(&name));
        requests[giver].captures.push((name.clone(), offer.from.clone()));
        name
    });
    let giver = &requests[giver];
    let from =
        giver.name.clone().unwrap_or_else(|| format!("{} {}", giver.method, giver.bare_path()));
    let note = format!("Guess: {place} is `${{{name}}}`, from {from}.");
    if !requests[taker].notes.contains(&note) {
        requests[taker].notes.push(note);
    }
}

/// Notes every value that a request sent after a response was the first to have it. `offers` has
/// what was answered to each request.
pub(super) fn correlate(requests: &mut [Request], offers: &[Vec<Offer>]) {
    let mut given: BTreeMap<&str, (usize, &Offer)> = BTreeMap::new();
    let mut known = BTreeSet::new();
    for (taker, offers) in offers.iter().enumerate() {
        for (place, name, value) in sent(&mut requests[taker]) {
            let batch = requests[taker].moment.batch;
            let found = given.get(value.as_str()).filter(|(giver, offer)| {
                let is_before = batch.is_none() || requests[*giver].moment.batch != batch;
                is_before && is_telling(offer, &name)
            });
            if let Some((giver, offer)) = found {
                note(requests, (*giver, taker), offer, &place);
            }
            known.insert(value);
        }
        for offer in offers.iter().filter(|offer| !known.contains(&offer.value)) {
            let first = given.entry(&offer.value).or_insert((taker, offer));
            // A small number is many things before it is an id.
            if !is_id(&first.1.name) && is_id(&offer.name) {
                *first = (taker, offer);
            }
        }
    }
}

/// The values of JSON, each with its path.
pub(super) fn of_json(json: &Json, path: &str, name: &str, offers: &mut Vec<Offer>) {
    if !json.text().is_empty() {
        offers.push(Offer { name: name.into(), from: path.into(), value: json.text().into() });
    }
    for (place, item) in json.items().iter().enumerate() {
        of_json(item, &format!("{path}[{place}]"), name, offers);
    }
    for (name, member) in json.members() {
        if name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') && !name.is_empty() {
            of_json(member, &format!("{path}.{name}"), name, offers);
        } else if !name.contains(['\'', '\\', '$']) {
            of_json(member, &format!("{path}['{name}']"), name, offers);
        }
    }
}

/// The hidden fields of a page, and the tokens in its head.
pub(super) fn of_html(page: &str, offers: &mut Vec<Offer>) {
    let page = Html::parse_document(page);
    let kinds = [("input", "[type=hidden i]", "value"), ("meta", "[name*=token i]", "content")];
    for (tag, which, attribute) in kinds {
        let Ok(selector) = Selector::parse(&format!("{tag}{which}")) else { continue };
        for element in page.select(&selector) {
            let Some((name, value)) = element.attr("name").zip(element.attr(attribute)) else {
                continue;
            };
            let from = format!("css:{tag}[name={}]::attr({attribute})", Json::from(name));
            offers.push(Offer { name: name.into(), from, value: value.into() });
        }
    }
}

/// The values of a request: where each stands in words, its name, and itself.
fn sent(request: &mut Request) -> Vec<(String, String, String)> {
    let mut all = Vec::new();
    request.each_text(&mut |place, name, text| {
        let text = recorded(text).unwrap_or_default();
        let mut add = |place: String, name: &str, value| all.push((place, name.to_owned(), value));
        let mut pairs = "";
        match place {
            Place::Path => {
                let (path, query) = text.split_once('?').unwrap_or((&text, ""));
                for (at, part) in path.split('/').enumerate().skip(1) {
                    add(format!("part {at} of the path"), "id", decoded(part));
                }
                pairs = query;
            }
            Place::Body => pairs = &text,
            Place::Header if OF_BROWSERS.iter().any(|of| name.to_lowercase().starts_with(of)) => {}
            Place::Header | Place::Auth => match text.split_once(' ') {
                Some((scheme, rest)) if scheme.eq_ignore_ascii_case("bearer") => {
                    add(format!("the token in `{name}`"), name, rest.to_owned());
                }
                _ => add(format!("the header `{name}`"), name, text.clone()),
            },
            Place::Field => add(format!("the field `{name}`"), name, text.clone()),
        }
        for (name, value) in pairs.split('&').filter_map(|pair| pair.split_once('=')) {
            let name = decoded(name);
            add(format!("the parameter `{name}`"), &name, decoded(value));
        }
    });
    all
}

/// Whether it is more than chance that a request has this value under the name `sent_as`.
fn is_telling(Offer { name, value, .. }: &Offer, sent_as: &str) -> bool {
    let is_opaque =
        value.len() >= 8 && value.contains(|c: char| c.is_ascii_digit()) && !value.contains(' ');
    let is_named = is_credential(name, value) || is_id(name) && is_id(sent_as);
    is_opaque || is_named && value.len() > 1
}

fn is_id(name: &str) -> bool {
    template::words(name).last().is_some_and(|word| matches!(word.as_str(), "id" | "ids" | "uuid"))
}
