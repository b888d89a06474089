//! Redirects: the request that follows a response which leads elsewhere (RFC 9110, section 15.4).
//!
//! A `POST` that is moved, and whatever is told to see another page, becomes a `GET` without a
//! body; all else is repeated as it was. What a step says to its own host alone (`Authorization`,
//! `Cookie`) goes to no other. Opens nothing, and counts nothing.

use bytes::Bytes;

use super::cookies::path_of;
use super::link::{self, Found, LinkError};
use super::sites::Sites;

/// Headers that are about a body.
const OF_BODY: [&[u8]; 7] = [
    b"content-type",
    b"content-length",
    b"content-encoding",
    b"content-language",
    b"content-location",
    b"transfer-encoding",
    b"expect",
];
/// Headers for the host that a step names.
const OF_HOST: [&[u8]; 3] = [b"authorization", b"cookie", b"proxy-authorization"];

/// A request on its way.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sent<'a> {
    /// Which of the run's hosts it went to.
    pub(crate) site: usize,
    /// All of it.
    pub(crate) bytes: &'a [u8],
    /// The length of its head.
    pub(crate) head: usize,
    /// The stored files in its body.
    pub(crate) files: &'a [(usize, Bytes)],
}

/// Whether a response with this status may lead elsewhere.
pub(crate) fn leads_on(status: u16) -> bool {
    matches!(status, 301 | 302 | 303 | 307 | 308)
}

/// Replaces `out` by the request that follows; which host it is for, and the length of its head.
///
/// # Errors
/// `location` leads to no host of the plan, or nowhere.
pub(crate) fn follow(
    sent: Sent<'_>,
    (status, location): (u16, &[u8]),
    sites: &Sites,
    out: &mut Vec<u8>,
) -> Result<(usize, usize), LinkError> {
    let site = sites.of(location)?.unwrap_or(sent.site);
    let target = &sites.all()[site];
    let (head, body) = sent.bytes.split_at(sent.head);
    let method = head.split(|b| *b == b' ').next().unwrap_or_default();
    let becomes_get = match status {
        301 | 302 => method == b"POST",
        303 => method != b"GET" && method != b"HEAD",
        _ => false,
    };
    out.clear();
    out.extend_from_slice(if becomes_get { b"GET" } else { method });
    out.push(b' ');
    link::follow(location, Found::At(path_of(head)), target, out)?;
    out.extend_from_slice(b" HTTP/1.1\r\n");
    let is_elsewhere = site != sent.site;
    if is_elsewhere {
        out.extend_from_slice(b"Host: ");
        out.extend_from_slice(target.authority.as_bytes());
        out.extend_from_slice(b"\r\n");
    }
    for line in head.split_inclusive(|b| *b == b'\n').skip(1) {
        let name = line.split(|b| *b == b':').next().unwrap_or_default();
        let is_one = |names: &[&[u8]]| names.iter().any(|one| name.eq_ignore_ascii_case(one));
        let is_left = becomes_get && is_one(&OF_BODY)
            || is_elsewhere && (is_one(&OF_HOST) || is_one(&[b"host"]));
        if !is_left {
            out.extend_from_slice(line);
        }
    }
    let length = out.len();
    if !becomes_get {
        out.extend_from_slice(body);
    }
    Ok((site, length))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEAD: &str = "Host: a\r\nAuthorization: Bearer t\r\nContent-Type: text/plain\r\n\
                        Content-Length: 2\r\nX-Own: 1\r\n\r\n";

    fn followed(method: &str, status: u16, location: &str) -> Result<(usize, String), LinkError> {
        let sites = Sites::of_urls(&["http://a", "https://b:81"]);
        let head = format!("{method} /v1/login?x HTTP/1.1\r\n{HEAD}");
        let bytes = format!("{head}hi");
        let sent = Sent { site: 0, bytes: bytes.as_bytes(), head: head.len(), files: &[] };
        let mut out = Vec::new();
        let (site, length) = follow(sent, (status, location.as_bytes()), &sites, &mut out)?;
        assert!(out[..length].ends_with(b"\r\n\r\n"));
        Ok((site, String::from_utf8(out).unwrap()))
    }

    #[test]
    fn what_is_moved_is_asked_for_again_and_a_post_becomes_a_get() {
        let own = "Host: a\r\nAuthorization: Bearer t\r\nX-Own: 1\r\n\r\n";
        for (method, status) in [("POST", 301), ("POST", 302), ("POST", 303), ("PUT", 303)] {
            let expected = format!("GET /v1/account HTTP/1.1\r\n{own}");
            assert_eq!(followed(method, status, "account"), Ok((0, expected)), "{method} {status}");
        }
        for (method, status) in [("POST", 307), ("POST", 308), ("PUT", 302), ("HEAD", 303)] {
            let expected = format!("{method} /here HTTP/1.1\r\n{HEAD}hi");
            assert_eq!(followed(method, status, "/here"), Ok((0, expected)), "{method} {status}");
        }
    }

    #[test]
    fn another_host_hears_nothing_that_was_for_the_first() {
        let expected = "GET /x HTTP/1.1\r\nHost: b:81\r\nX-Own: 1\r\n\r\n".to_owned();
        assert_eq!(followed("POST", 302, "https://b:81/x#top"), Ok((1, expected)));
        let elsewhere = LinkError::Elsewhere("http://c".to_owned());
        assert_eq!(followed("GET", 302, "http://c/x"), Err(elsewhere));
        assert_eq!(followed("GET", 302, ""), Err(LinkError::Empty));
    }
}
