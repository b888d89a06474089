//! Which entries of a recording are load for its own site. Nobody wants to load the servers of
//! others by mistake, so those have to be asked for.

use super::entry::{Entry, headers};
use crate::args::Har;
use crate::import::sheet::commonest;

/// What Chrome calls static files, how their types begin, and how their names end.
const RESOURCES: [&str; 6] = ["font", "image", "manifest", "media", "script", "stylesheet"];
const KINDS: [&str; 7] =
    ["image/", "font/", "audio/", "video/", "text/css", "application/font", "application/wasm"];
const ENDS: &str =
    "avif css eot gif ico jpeg jpg js map mjs mp3 mp4 otf png svg ttf wasm webm webp woff woff2";
/// Below these labels of a country anybody has a name, as below `com`.
const PUBLIC: [&str; 9] = ["ac", "co", "com", "edu", "gov", "ne", "net", "or", "org"];

pub(super) struct Filter<'a> {
    args: &'a Har,
    /// Those that the user has visited.
    sites: Vec<&'a str>,
}

impl<'a> Filter<'a> {
    pub(super) fn new(entries: &'a [Entry<'a>], args: &'a Har) -> Self {
        let (mut pages, mut sites) = (Vec::new(), Vec::new());
        for (at, entry) in entries.iter().enumerate() {
            if entry.page().is_empty() || pages.contains(&entry.page()) {
                continue;
            }
            pages.push(entry.page());
            // Only its first entry can be the page itself: frames and trackers look the same.
            if !entry.kind().contains("html") && entry.location().is_none() {
                continue;
            }
            sites.push(site(entry.host()));
            let mut location = entry.location();
            for later in &entries[at + 1..] {
                if location.is_some() && later.url == location {
                    sites.push(site(later.host()));
                    location = later.location();
                }
            }
        }
        if sites.is_empty() {
            let asked = entries.iter().filter(|entry| !entry.host().is_empty());
            let (files, others): (Vec<_>, Vec<_>) = asked.partition(|entry| is_static(entry));
            let telling = if others.is_empty() { files } else { others };
            let all: Vec<_> = telling.iter().map(|entry| site(entry.host())).collect();
            sites.extend(commonest(&all).map(|(site, _)| site));
        }
        Self { args, sites }
    }

    /// Why an entry is dropped, and what it is called in the list of such.
    pub(super) fn refusal(&self, entry: &Entry<'_>) -> Option<(&'static str, String)> {
        let Har { only, skip, third_party, keeps_static, .. } = self.args;
        let (host, raw) = (entry.host(), entry.raw);
        let is_among = |hosts: &[String]| hosts.iter().any(|above| is_within(host, above));
        let scheme = entry.url.as_ref().map_or("", |url| url.scheme());
        if !matches!(scheme, "http" | "https" | "ws" | "wss") {
            let what = if scheme.is_empty() { "no address".into() } else { format!("{scheme}:") };
            return Some(("no request of HTTP", what));
        }
        if is_among(skip) || !only.is_empty() && !is_among(only) {
            return Some(("not chosen by `--only` and `--skip`", host.to_owned()));
        }
        if only.is_empty() && !third_party && !self.sites.contains(&site(host)) {
            return Some((
                "of another site (`--only` or `--third-party` keeps it)",
                host.to_owned(),
            ));
        }
        let upgrades =
            headers(&raw["request"], "upgrade").any(|to| to.eq_ignore_ascii_case("websocket"));
        let why = if scheme.starts_with("ws") || upgrades {
            "a WebSocket, which needs a `websocket` step"
        } else if entry.kind() == "text/event-stream" {
            "a stream of events, which needs an `sse` step"
        } else if !keeps_static && is_static(entry) {
            "a static file (`--static` keeps it)"
        } else if matches!(raw["_fromCache"].text(), "disk" | "memory")
            || matches!(raw["_fetchType"].text(), "Disk Cache" | "Memory Cache")
            || headers(&raw["response"], "non-authoritative-reason").next().is_some()
        {
            "the browser answered it by itself"
        } else if raw["response"]["status"].given().is_some() && entry.status().is_none() {
            "it was blocked, or never answered"
        } else {
            return None;
        };
        Some((why, entry.title()))
    }
}

fn is_static(entry: &Entry<'_>) -> bool {
    let (kind, path) = (entry.kind(), entry.url.as_ref().map_or("", |url| url.path()));
    let end = path.rsplit_once('.').map_or("", |(_, end)| end);
    let is_file = RESOURCES.contains(&entry.raw["_resourceType"].text())
        || KINDS.iter().any(|start| kind.starts_with(start))
        || kind.ends_with("javascript")
        || ENDS.split(' ').any(|known| known.eq_ignore_ascii_case(end));
    is_file && entry.raw["request"]["method"].text().eq_ignore_ascii_case("GET")
}

fn is_within(host: &str, above: &str) -> bool {
    let above = above.trim_start_matches(['*', '.']).to_ascii_lowercase();
    host.strip_suffix(&above).is_some_and(|below| below.is_empty() || below.ends_with('.'))
}

/// The name that somebody has registered: `shop.co.uk` of `api.shop.co.uk`. A guess, since the list
/// of public suffixes is as large as all of `import`.
fn site(host: &str) -> &str {
    let labels: Vec<_> = host.rsplit('.').collect();
    let count = match labels[..] {
        [last, ..] if last.parse::<u8>().is_ok() => return host,
        [country, second, ..] if country.len() == 2 && PUBLIC.contains(&second) => 3,
        _ => 2,
    };
    host.rmatch_indices('.').nth(count - 1).map_or(host, |(at, _)| &host[at + 1..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_of_one_owner_are_one_site() {
        let hosts = ["a.b.shop.com", "api.shop.co.uk", "www.shop.de", "localhost", "10.0.0.7"];
        assert_eq!(hosts.map(site), ["shop.com", "shop.co.uk", "shop.de", "localhost", "10.0.0.7"]);
        assert!(is_within("a.shop.com", "*.Shop.com") && !is_within("myshop.com", "shop.com"));
    }
}
