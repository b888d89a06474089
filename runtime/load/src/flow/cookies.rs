//! The cookies of a VU, by RFC 6265: kept as responses set them, sent with the requests that they
//! are for.
//!
//! A cookie for the domain of its host is taken whatever that domain is: there is no list of public
//! suffixes, and a VU meets no hosts but those of its plan. Knows nothing of iterations.

use cookie::Cookie;

use crate::http::target::Target;

/// The cookies, those with the longest paths first.
#[derive(Debug, Clone, Default)]
pub(crate) struct Jar(Vec<Kept>);

#[derive(Debug, Clone)]
struct Kept {
    name: Box<str>,
    value: Box<str>,
    /// In lower case.
    domain: Box<str>,
    /// Not for hosts below the domain.
    is_host_only: bool,
    path: Box<str>,
    is_secure: bool,
    /// In nanoseconds of the clock.
    expires: u64,
}

impl Jar {
    /// Whether there is none.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Forgets all.
    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    /// Takes the value of a `Set-Cookie` in the response of `host` to a request for `path`. What is
    /// no cookie, or none for that host, is left out, as browsers do.
    pub(crate) fn set(&mut self, line: &[u8], host: &Target, path: &[u8], now: u64) {
        let text = std::str::from_utf8(line).ok();
        let Some(cookie) = text.and_then(|text| Cookie::parse(text.trim()).ok()) else { return };
        let own = host.host.to_ascii_lowercase();
        let named = cookie.domain().filter(|domain| !domain.is_empty());
        let domain = named.map_or_else(|| own.clone(), str::to_ascii_lowercase);
        if !belongs(&own, &domain) {
            return;
        }
        let written = cookie.path().filter(|path| path.starts_with('/'));
        let kept = Kept {
            name: cookie.name().into(),
            value: cookie.value().into(),
            is_host_only: named.is_none(),
            domain: domain.into(),
            path: written.map_or_else(|| folder(path), Box::from),
            is_secure: cookie.secure() == Some(true),
            expires: expires(&cookie, now),
        };
        self.put(kept);
        self.0.retain(|kept| kept.expires > now);
    }

    /// The value of a cookie; of several with that name, the one with the longest path.
    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|kept| *kept.name == *name).map(|kept| &*kept.value)
    }

    /// Adds those of another jar, which go before its own.
    pub(crate) fn take_over(&mut self, other: &Self) {
        for kept in &other.0 {
            let is_same = |old: &&Kept| {
                (&old.name, &old.domain, &old.path) == (&kept.name, &kept.domain, &kept.path)
            };
            if self.0.iter().find(is_same).is_none_or(|old| old.value != kept.value) {
                self.put(kept.clone());
            }
        }
    }

    fn put(&mut self, kept: Kept) {
        self.0.retain(|old| {
            (&old.name, &old.domain, &old.path) != (&kept.name, &kept.domain, &kept.path)
        });
        let longer = self.0.partition_point(|other| other.path.len() >= kept.path.len());
        self.0.insert(longer, kept);
    }

    /// Replaces `out` by a request with the cookies that it is to carry; `head` is the length of
    /// its head. The length of the new head; `None`, and `out` as it was, if there are none.
    pub(crate) fn add(
        &self,
        (request, head): (&[u8], usize),
        host: &Target,
        now: u64,
        out: &mut Vec<u8>,
    ) -> Option<usize> {
        if self.is_empty() {
            return None;
        }
        let own = host.host.to_ascii_lowercase();
        let path = path_of(request);
        let path = path.split(|b| *b == b'?').next().unwrap_or_default();
        let mut fitting = self.0.iter().filter(|kept| kept.fits(host, &own, path, now)).peekable();
        fitting.peek()?;
        // A request has one such line: what its step says comes first.
        let line = line_of(&request[..head]);
        let at = line.unwrap_or(head.saturating_sub(2));
        out.clear();
        out.extend_from_slice(&request[..at]);
        out.extend_from_slice(if line.is_some() { b"; " } else { b"Cookie: " });
        for (place, kept) in fitting.enumerate() {
            out.extend_from_slice(if place == 0 { b"" } else { b"; " });
            out.extend_from_slice(kept.name.as_bytes());
            out.push(b'=');
            out.extend_from_slice(kept.value.as_bytes());
        }
        if line.is_none() {
            out.extend_from_slice(b"\r\n");
        }
        let head = out.len() + head - at;
        out.extend_from_slice(&request[at..]);
        Some(head)
    }
}

impl Kept {
    fn fits(&self, host: &Target, own: &str, path: &[u8], now: u64) -> bool {
        let is_for_host =
            if self.is_host_only { *own == *self.domain } else { belongs(own, &self.domain) };
        let below = path.strip_prefix(self.path.as_bytes());
        let is_for_path = below.is_some_and(|rest| {
            rest.is_empty() || rest.starts_with(b"/") || self.path.ends_with('/')
        });
        is_for_host && is_for_path && (host.is_secure || !self.is_secure) && now < self.expires
    }
}

/// The path and query that a request asks for.
pub(crate) fn path_of(request: &[u8]) -> &[u8] {
    request.split(|b| *b == b' ').nth(1).unwrap_or_default()
}

/// Where the value of the `Cookie` line ends.
fn line_of(head: &[u8]) -> Option<usize> {
    let mut end = 0;
    for line in head.split_inclusive(|b| *b == b'\n') {
        end += line.len();
        if line.get(..7).is_some_and(|name| name.eq_ignore_ascii_case(b"cookie:")) {
            return Some(end - 2);
        }
    }
    None
}

/// Whether a host is the domain or below it. An address has nothing below it.
fn belongs(host: &str, domain: &str) -> bool {
    let above = host.strip_suffix(domain);
    above.is_some_and(|above| {
        above.is_empty() || above.ends_with('.') && host.parse::<std::net::IpAddr>().is_err()
    })
}

/// Where a cookie without a path belongs: the folder of what was asked for.
fn folder(path: &[u8]) -> Box<str> {
    let path = path.split(|b| *b == b'?').next().unwrap_or_default();
    let end = path.iter().rposition(|b| *b == b'/').unwrap_or(0);
    String::from_utf8_lossy(if end == 0 { b"/" } else { &path[..end] }).into()
}

/// When a cookie ends by the clock that says `now`. A session's lasts.
fn expires(cookie: &Cookie<'_>, now: u64) -> u64 {
    let left = match (cookie.max_age(), cookie.expires_datetime()) {
        (Some(age), _) => age.whole_nanoseconds(),
        (None, Some(at)) => (at - cookie::time::OffsetDateTime::now_utc()).whole_nanoseconds(),
        (None, None) => return u64::MAX,
    };
    now.saturating_add(u64::try_from(left.max(0)).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(url: &str) -> Target {
        Target::parse(url).unwrap()
    }

    /// What a request for `path` carries.
    fn sent(jar: &Jar, url: &str, path: &str, now: u64) -> String {
        let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\n\r\nbody");
        let mut out = Vec::new();
        let Some(head) =
            jar.add((request.as_bytes(), request.len() - 4), &target(url), now, &mut out)
        else {
            return String::new();
        };
        let (text, body) = out.split_at(head);
        assert_eq!(body, b"body");
        let text = std::str::from_utf8(text).unwrap().strip_suffix("\r\n\r\n").unwrap();
        text.split_once("\r\nCookie: ").unwrap().1.to_owned()
    }

    fn jar(url: &str, path: &str, lines: &[&str]) -> Jar {
        let mut jar = Jar::default();
        lines.iter().for_each(|line| jar.set(line.as_bytes(), &target(url), path.as_bytes(), 5));
        jar
    }

    #[test]
    fn a_cookie_goes_to_its_host_and_below_its_path() {
        let jar =
            jar("http://a.shop", "/v1/login?x=/", &["sid=1", "all=2; Path=/", "v=3; Path=/v1"]);
        assert_eq!(sent(&jar, "http://a.shop", "/v1/account", 6), "sid=1; v=3; all=2");
        assert_eq!(sent(&jar, "http://A.Shop:81", "/v1?y", 6), "sid=1; v=3; all=2");
        assert_eq!(sent(&jar, "http://a.shop", "/v10", 6), "all=2");
        assert_eq!(sent(&jar, "http://b.shop", "/v1", 6), "");
        assert_eq!(sent(&jar, "http://x.a.shop", "/v1", 6), "");
    }

    #[test]
    fn a_domain_covers_what_is_below_it_and_is_never_anothers() {
        let jar = jar(
            "http://a.shop",
            "/",
            &["s=1; Domain=.Shop", "b=2; domain=b.shop", "n=3; Domain=hop"],
        );
        assert_eq!(sent(&jar, "http://b.shop", "/", 6), "s=1");
        assert_eq!(sent(&jar, "http://shop", "/", 6), "s=1");
        assert_eq!(sent(&jar, "http://workshop", "/", 6), "");
        let address =
            self::jar("http://10.0.0.1", "/", &["a=1; Domain=0.0.1", "b=2; Domain=10.0.0.1"]);
        assert_eq!(sent(&address, "http://10.0.0.1", "/", 6), "b=2");
    }

    #[test]
    fn a_cookie_lasts_as_long_as_it_says_and_a_newer_one_replaces_it() {
        let mut jar = jar(
            "http://a",
            "/",
            &[
                "t=1; Max-Age=1; Expires=Thu, 01 Jan 1970 00:00:00 GMT",
                "old=1; Expires=Thu, 01-Jan-1970 00:00:01 GMT",
                "s=1",
                "s=2",
                "gone=1",
                "gone=; Max-Age=0",
                "no cookie",
            ],
        );
        assert_eq!(sent(&jar, "http://a", "/", 6), "t=1; s=2");
        assert_eq!(sent(&jar, "http://a", "/", 1_000_000_006), "s=2");
        jar.set(b"s=; Max-Age=-1", &target("http://a"), b"/", 6);
        assert_eq!(sent(&jar, "http://a", "/", 1_000_000_006), "");
    }

    #[test]
    fn what_is_secure_goes_over_tls_only() {
        let jar = jar("https://a", "/", &["s=1; Secure; HttpOnly; SameSite=Lax"]);
        assert_eq!(
            (sent(&jar, "https://a", "/", 6), sent(&jar, "http://a", "/", 6)),
            ("s=1".to_owned(), String::new())
        );
    }

    #[test]
    fn what_a_step_says_is_on_the_same_line() {
        let jar = jar("http://a", "/", &["s=1"]);
        let request = b"GET / HTTP/1.1\r\ncookie: own=2\r\nHost: a\r\n\r\n";
        let mut out = Vec::new();
        let head = jar.add((request, request.len()), &target("http://a"), 6, &mut out);
        assert_eq!(out, b"GET / HTTP/1.1\r\ncookie: own=2; s=1\r\nHost: a\r\n\r\n");
        assert_eq!(head, Some(out.len()));
    }
}
