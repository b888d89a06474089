//! A recording (HAR 1.2) as the flow of one user.
//!
//! What the browser did by itself is left to the VU, which does the same: it follows redirects and
//! keeps cookies. What was open at the same time is sent at once, and the time in which nothing
//! was open is a pause. Messages of WebSockets and streams of events are not replayed.

mod entry;
mod filter;

use std::time::Duration;

use hyperscale_core::limits::PARALLEL_MAX;
use hyperscale_core::plan::MAX_REDIRECTS;

use super::draft::Draft;
use super::guesses;
use super::json::Json;
use super::request::{Moment, Request};
use super::template::literal;
use crate::args::Har;
use entry::Entry;
use filter::Filter;

/// Milliseconds from which a gap is somebody's pause, and not the browser's work.
const THINK_MIN: f64 = 500.0;
/// Whoever took longer was away.
const THINK_MAX: f64 = 60_000.0;
/// Milliseconds within which a browser follows a redirect.
const FOLLOWED_WITHIN: f64 = 10_000.0;

/// The requests of a recording that the flags keep.
///
/// # Errors
/// A text that is no recording.
pub(super) fn draft(text: &str, args: &Har) -> Result<Draft, String> {
    let root = Json::parse(text).map_err(|error| format!("no JSON: {error}"))?;
    let log = &root["log"];
    if log["entries"].given().is_none() {
        return Err(
            "there is no `log.entries`: in a browser, choose \"Save all as HAR\"".to_owned()
        );
    }
    let entries = Entry::all(log["entries"].items());
    let filter = Filter::new(&entries, args);
    let mut draft = Draft { is_recorded: true, ..Draft::default() };
    let mut kept = Vec::new();
    for entry in &entries {
        match filter.refusal(entry) {
            Some((why, what)) => draft.drop(why, &what),
            None => kept.push(entry),
        }
    }
    let mut session = Session {
        args,
        pages: log["pages"].items(),
        draft,
        moment: Moment::default(),
        batched: 0,
        answered: 0.0,
        ended: None,
        jar: Vec::new(),
        coming: Vec::new(),
    };
    let mut offers = Vec::new();
    for chain in chains(kept) {
        let Some(request) = session.request(&chain) else { continue };
        offers.push(
            chain
                .iter()
                .enumerate()
                .flat_map(|(at, of)| of.offers(at + 1 == chain.len()))
                .collect(),
        );
        session.draft.requests.push(request);
    }
    guesses::correlate(&mut session.draft.requests, &offers);
    Ok(session.draft)
}

/// Each entry with those that its redirects led to. A VU follows all of them or none, so where the
/// last is missing each is a chain of its own.
fn chains<'a>(entries: Vec<&'a Entry<'a>>) -> Vec<Vec<&'a Entry<'a>>> {
    let mut left: Vec<_> = entries.into_iter().map(Some).collect();
    let mut chains = Vec::new();
    for first in 0..left.len() {
        let Some(mut last) = left[first] else { continue };
        let mut places = vec![first];
        while let Some(location) = last.location() {
            let later = left.iter().enumerate().skip(places[places.len() - 1] + 1);
            let mut later = later.filter_map(|(at, entry)| Some((at, (*entry)?)));
            let next = later.find(|(_, entry)| entry.url.as_ref() == Some(&location));
            let is_soon =
                |(_, next): &(usize, &Entry<'_>)| next.began < last.ended + FOLLOWED_WITHIN;
            let Some((at, next)) = next.filter(is_soon) else { break };
            places.push(at);
            last = next;
        }
        if last.location().is_some() || places.len() > usize::from(MAX_REDIRECTS) + 1 {
            places.truncate(1);
        }
        chains.push(places.into_iter().filter_map(|at| left[at].take()).collect());
    }
    chains
}

/// What is known after the requests so far. Times are milliseconds.
struct Session<'a> {
    args: &'a Har,
    pages: &'a [Json],
    draft: Draft,
    /// Of the newest requests, which are sent at once; and how many they are.
    moment: Moment,
    batched: usize,
    /// When the first of them was answered: what began later may have needed that answer.
    answered: f64,
    /// When the last of all ended.
    ended: Option<f64>,
    /// Cookies that the VU will have got by itself: name, value and host.
    jar: Vec<[&'a str; 3]>,
    /// Those that it gets once the newest requests are answered.
    coming: Vec<[&'a str; 3]>,
}

impl<'a> Session<'a> {
    /// The request that leads to all of a chain.
    fn request(&mut self, chain: &[&'a Entry<'a>]) -> Option<Request> {
        let (first, last) = (*chain.first()?, *chain.last()?);
        let mut request = match first.request(&mut self.draft) {
            Ok(request) => request,
            Err(why) => {
                self.draft.drop(why, &first.title());
                return None;
            }
        };
        request.moment = self.advance(first, last);
        for (name, value) in first.cookies_sent() {
            let is_got =
                |of: &[&str; 3]| of[0] == name && (of[1] == value || of[2] == first.host());
            if !self.jar.iter().any(is_got) {
                request.add_header("Cookie", &literal(&format!("{name}={value}")));
            }
        }
        for entry in chain {
            let set = entry.cookies_set().into_iter();
            self.coming.extend(set.map(|(name, value)| [name, value, entry.host()]));
            if let Some(other) = entry.origin().filter(|origin| *origin != request.base) {
                self.draft.set("other_hosts", Json::List(vec![Json::Text(literal(&other))]));
            }
        }
        if chain.len() > 1 {
            request.notes.push(format!("Redirects lead to {}.", last.title()));
            request.fields.extend(arrival(last).map(|check| ("check", check)));
        } else if last.location().is_some() {
            request.fields.push(("redirects", 0.into()));
        }
        // Without its conditions a request that was answered with 304 gets all.
        let status = last.status().map(|status| if status == 304 { 200 } else { status });
        // Who is sent to a login page gets 200, which tells nothing only where that was recorded.
        let is_telling = |status: &u16| matches!(status, 201..=205 | 400..);
        if let Some(status) = status.filter(|of| is_telling(of) || self.args.status_checks) {
            request.fields.push(("expect", Json::pair("status", status.into())));
        }
        Some(request)
    }

    /// Where a chain stands in the flow.
    fn advance(&mut self, first: &Entry<'_>, last: &Entry<'_>) -> Moment {
        let page = self.page(first);
        let joins = !self.args.no_batch
            && (1..PARALLEL_MAX).contains(&self.batched)
            && first.began < self.answered
            && page == self.moment.page;
        let gap = self.ended.map_or(0.0, |ended| first.began - ended);
        self.ended = Some(self.ended.map_or(last.ended, |ended| ended.max(last.ended)));
        if joins {
            self.batched += 1;
            self.answered = self.answered.min(last.answered);
            return Moment { think: Duration::ZERO, ..self.moment.clone() };
        }
        self.jar.append(&mut self.coming);
        (self.batched, self.answered) = (1, last.answered);
        let gap = if gap < THINK_MIN || self.args.no_think { 0.0 } else { gap };
        if gap > THINK_MAX {
            self.draft
                .drop("what a pause has beyond a minute", &format!("before {}", first.title()));
        }
        let think = Duration::from_millis((gap.min(THINK_MAX) / 100.0).round() as u64 * 100);
        self.moment = Moment { think, page, batch: Some(self.draft.requests.len()) };
        self.moment.clone()
    }

    /// The page of an entry. What a page still asks for after the next has begun counts to that.
    fn page(&self, entry: &Entry<'_>) -> Option<(usize, String)> {
        let own = self.pages.iter().position(|page| page["id"].text() == entry.page());
        let Some(own) = own.filter(|own| self.moment.page.as_ref().is_none_or(|of| of.0 < *own))
        else {
            return self.moment.page.clone();
        };
        let title = self.pages[own]["title"].text().trim();
        // Chrome's title is the address, whose query may have credentials.
        let title = match reqwest::Url::parse(title).ok().filter(|url| url.has_host()) {
            Some(url) => url.path().to_owned(),
            None => title.split('?').next().unwrap_or_default().to_owned(),
        };
        Some((own, literal(format!("{} {title}", own + 1).trim_end())))
    }
}

/// The check that redirects end where they did: a login that fails mostly ends at its form, with
/// 200. Of the path it takes the words before the first that may be an id or a credential.
fn arrival(last: &Entry<'_>) -> Option<Json> {
    let is_word = |part: &&str| {
        (1..=24).contains(&part.len())
            && part.bytes().all(|of| of.is_ascii_lowercase() || b"-_.".contains(&of))
    };
    let words = last.url.as_ref()?.path_segments()?.take_while(is_word);
    let path: String = words.flat_map(|word| ["/", word]).collect();
    // Not in the query, where a login page notes whence one came.
    let test = format!(r#"matches(url, "^[a-z]+://[^/]*{path}")"#);
    (!path.is_empty()).then(|| Json::pair(&format!("ends at {path}"), Json::Text(test)))
}
