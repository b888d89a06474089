//! The text of a plan: what all requests have in common at its top, pages as groups, what was sent
//! at once as `parallel`. It judges nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hyperscale_core::limits::{GROUPS_MAX, STEPS_MAX};

use super::draft::{Draft, Dropped};
use super::json::Json;
use super::layout::{Layout, flow};
use super::request::Request;
use super::template::{line, recorded};

const SHORTCUTS: [&str; 7] = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];
/// Bytes of a path and query that still make a good name in a summary.
const NAME_BYTES: usize = 60;
/// Pauses that leave enough of the ten minutes that an iteration has unless the plan says more.
const THINK_MAX: Duration = Duration::from_secs(300);

/// A plan that is being written.
pub(super) struct Sheet<'a> {
    requests: &'a [Request],
    draft: &'a Draft,
    /// What stands at the top, and so in no step.
    base: &'a str,
    headers: Vec<(String, String)>,
    auth: Option<&'a (&'static str, String)>,
    follows_none: bool,
    out: Layout,
}

impl<'a> Sheet<'a> {
    /// A plan of these requests, with the options of a draft.
    pub(super) fn new(requests: &'a [Request], draft: &'a Draft) -> Self {
        let several = requests.first().filter(|_| requests.len() > 1);
        let mut headers = Vec::new();
        // A step can give a header of the plan another value, but cannot go without it.
        for (name, _) in several.iter().flat_map(|first| &first.headers) {
            let values: Option<Vec<_>> = requests.iter().map(|of| of.header(name)).collect();
            if let Some((value, 2..)) = commonest(&values.unwrap_or_default()) {
                headers.push((name.clone(), value.to_owned()));
            }
        }
        let auth = several.filter(|first| requests.iter().all(|of| of.auth == first.auth));
        let bases: Vec<_> = requests.iter().map(|request| request.base.as_str()).collect();
        Self {
            requests,
            draft,
            base: commonest(&bases).map_or("", |(base, _)| base),
            headers,
            auth: auth.and_then(|first| first.auth.as_ref()),
            follows_none: requests.iter().all(|of| of.fields.contains(&("redirects", 0.into()))),
            out: Layout::default(),
        }
    }

    /// Where requests go that name their host, whatever `base_url` is.
    pub(super) fn other_bases(&self) -> BTreeSet<&'a str> {
        self.requests.iter().map(|of| of.base.as_str()).filter(|of| *of != self.base).collect()
    }

    /// The plan alone.
    pub(super) fn text(mut self) -> String {
        self.plan();
        self.out.text
    }

    /// The plan, below what it needs and above what it lacks.
    pub(super) fn with_comments(mut self) -> String {
        let Draft { source, notes, secrets, dropped, .. } = self.draft;
        let source = source.as_deref().unwrap_or("standard input");
        let first = format!("Imported from {source}. `hyperscale run --once` shows what it sends.");
        self.out.comment(0, &first);
        notes.iter().for_each(|note| self.out.comment(0, &format!("Note: {note}.")));
        if let Some(width) = secrets.all().iter().map(|secret| secret.name.len()).max() {
            self.out.remark(0, "");
            let how = "It needs these secrets, each in HYPERSCALE_SECRET_NAME or in a file NAME in \
                       the folder that HYPERSCALE_SECRETS names:";
            self.out.comment(0, how);
            for secret in secrets.all() {
                self.out.remark(0, &format!("  {:width$}  {}", secret.name, secret.what));
            }
        }
        self.out.gap();
        self.plan();
        for Dropped { why, what } in dropped {
            self.out.gap();
            self.out.comment(0, &format!("Dropped, {why}:"));
            for (what, count) in what {
                let times = if *count > 1 { format!(" ({count} times)") } else { String::new() };
                self.out.remark(0, &format!("  {what}{times}"));
            }
        }
        self.out.text
    }

    fn plan(&mut self) {
        let is_fixed = recorded(self.base).is_some() && !self.base.contains('}');
        let base =
            if is_fixed { format!("${{env.BASE_URL:-{}}}", self.base) } else { self.base.into() };
        self.out.entry(0, "base_url", &Json::Text(base));
        self.draft.options.iter().for_each(|(name, value)| self.out.entry(0, name, value));
        if self.follows_none {
            self.out.entry(0, "max_redirects", &0.into());
        }
        if let Some((kind, who)) = self.auth {
            self.out.entry(0, "auth", &Json::pair(kind, who.as_str().into()));
        }
        if !self.headers.is_empty() {
            self.out.entry(0, "headers", &Json::texts(&self.headers));
        }
        self.out.gap();
        self.out.comment(0, "One user, once. For load: `hyperscale run --vus 10 --duration 1m`.");
        self.out.key(0, "workflows");
        let most = if self.draft.is_recorded { usize::MAX } else { STEPS_MAX };
        for (place, requests) in self.requests.chunks(most).enumerate() {
            let name = if place == 0 { "main".to_owned() } else { format!("main-{}", place + 1) };
            self.workflow(&name, requests);
        }
        self.out.gap();
        self.out.key(0, "thresholds");
        self.out.entry(2, "http_req_failed", &Json::List(vec!["rate<0.01".into()]));
        if self.requests.iter().any(|of| of.fields.iter().any(|(name, _)| *name == "check")) {
            self.out.entry(2, "checks", &Json::List(vec!["rate>0.99".into()]));
        }
    }

    fn workflow(&mut self, name: &str, requests: &[Request]) {
        self.out.key(2, name);
        self.out.entry(4, "executor", &"per-vu-iterations".into());
        self.out.entry(4, "vus", &1.into());
        self.out.entry(4, "iterations", &1.into());
        let thinks: Duration = requests.iter().map(|request| request.moment.think).sum();
        if thinks > THINK_MAX {
            self.out.entry(4, "max_duration", &span(thinks * 2));
        }
        self.out.key(4, "flow");
        let pages: Vec<_> = requests.chunk_by(|a, b| a.moment.page == b.moment.page).collect();
        for (place, page) in pages.iter().enumerate() {
            // The time of a page does not begin with the reading of the one before.
            self.think(6, &page[0]);
            match page[0].moment.page.as_ref().filter(|_| pages.len() > 1) {
                Some((_, title)) if place < GROUPS_MAX => {
                    self.out.item();
                    self.out.entry(8, "group", &label(title));
                    self.out.key(8, "flow");
                    self.page(10, page);
                }
                beyond => {
                    beyond.iter().for_each(|(_, of)| self.out.comment(6, &format!("Page: {of}")));
                    self.page(6, page);
                }
            }
        }
    }

    fn page(&mut self, indent: usize, requests: &[Request]) {
        let together =
            |a: &Request, b: &Request| a.moment.batch.is_some() && a.moment.batch == b.moment.batch;
        for (place, batch) in requests.chunk_by(together).enumerate() {
            if place > 0 {
                self.think(indent, &batch[0]);
            }
            if let [request] = batch {
                self.step(indent, request);
            } else {
                self.out.item();
                self.out.key(indent + 2, "parallel");
                batch.iter().for_each(|request| self.step(indent + 4, request));
            }
        }
    }

    fn think(&mut self, indent: usize, before: &Request) {
        if !before.moment.think.is_zero() {
            self.out.item();
            self.out.entry(indent + 2, "think", &span(before.moment.think));
        }
    }

    /// `indent` is that of its dash.
    fn step(&mut self, indent: usize, request: &Request) {
        let Request { method, path, .. } = request;
        request.notes.iter().for_each(|note| self.out.comment(indent, note));
        let base = if request.base == self.base { "" } else { &request.base };
        let (url, shortcut) = (Json::Text(format!("{base}{path}")), method.to_ascii_lowercase());
        let mut fields = if SHORTCUTS.contains(&method.as_str()) {
            vec![(shortcut.as_str(), url)]
        } else {
            vec![("method", method.as_str().into()), ("url", url)]
        };
        let is_long = path.len() > NAME_BYTES && path.contains('?');
        let short = is_long.then(|| format!("{method} {base}{}", request.bare_path()));
        fields.extend(request.name.as_ref().or(short.as_ref()).map(|name| ("name", name_of(name))));
        let auth = request.auth.as_ref().filter(|_| self.auth.is_none());
        fields.extend(auth.map(|(kind, who)| ("auth", Json::pair(kind, who.as_str().into()))));
        let mut headers = request.headers.clone();
        headers.retain(|(name, value)| {
            !self.headers.iter().any(|of| of.0.eq_ignore_ascii_case(name) && of.1 == *value)
        });
        fields.extend(headers.first().map(|_| ("headers", Json::texts(&headers))));
        fields.extend(request.body.iter().map(|body| body.field()));
        let is_own = |field: &&(&str, Json)| !self.follows_none || field.0 != "redirects";
        fields.extend(request.fields.iter().filter(is_own).cloned());
        self.out.item();
        fields.iter().for_each(|(name, value)| self.out.entry(indent + 2, name, value));
        if !request.captures.is_empty() {
            let captures = flow(&Json::texts(&request.captures));
            self.out.remark(indent + 2, &format!("capture: {captures}"));
        }
    }
}

/// The text that occurs most, the first of such, and how often.
pub(super) fn commonest<'a>(texts: &[&'a str]) -> Option<(&'a str, usize)> {
    let mut counts = BTreeMap::new();
    texts.iter().for_each(|text| *counts.entry(*text).or_insert(0) += 1);
    texts.iter().rev().map(|text| (*text, counts[text])).max_by_key(|(_, count)| *count)
}

/// A time as plans have it, to the millisecond.
pub(super) fn span(time: Duration) -> Json {
    let millis = time.as_millis();
    Json::Text(if millis < 1000 {
        format!("{millis}ms")
    } else {
        format!("{}s", millis as f64 / 1e3)
    })
}

/// A name has no holes, and room for the number that a second of its kind gets.
fn name_of(text: &str) -> Json {
    let parts: Vec<_> = text.split('{').map(|part| part.trim_end_matches('$')).collect();
    let text = line(&parts.join("{"));
    text[..text.floor_char_boundary(2 * NAME_BYTES)].trim().into()
}

/// The name of a group is the value of a tag, too.
fn label(title: &str) -> Json {
    name_of(&name_of(title).text().replace(['{', '}', ','], ""))
}
