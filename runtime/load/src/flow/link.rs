//! Links that a target gave out, or that a row gives, as paths to ask for (RFC 3986, section 5.2).
//!
//! A path or a whole address of the run's own host is followed as it is; what is relative counts
//! from the request whose response gave it. What RFC 3986 has no room for is percent-encoded, what
//! is encoded stays. An address elsewhere is refused by name. Opens nothing, follows no redirect.

use super::template::append_encoded;
use crate::http::target::Target;

/// Why a link cannot be followed. Nothing was sent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum LinkError {
    /// It leads elsewhere.
    #[error("`{0}` is no host of the plan: name it in `other_hosts`")]
    Elsewhere(String),
    /// There is nothing to follow.
    #[error("there is no link: what should have given it was not found")]
    Empty,
}

/// Where a link was found: what is relative counts from there.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Found<'a> {
    /// In the response to a request for this path and query.
    At(&'a [u8]),
    /// In the plan, whose paths are below the base URL.
    InPlan,
}

/// Appends the path and query that `link` stands for.
///
/// # Errors
/// A link without text or to another host; `out` is as it was.
pub(crate) fn follow(
    link: &[u8],
    found: Found<'_>,
    target: &Target,
    out: &mut Vec<u8>,
) -> Result<(), LinkError> {
    let link = link.trim_ascii();
    if link.is_empty() {
        return Err(LinkError::Empty);
    }
    let link = link.split(|b| *b == b'#').next().unwrap_or_default();
    let host_end = host_end(link);
    let (host, path) = link.split_at(host_end.unwrap_or(0));
    if host_end.is_some() && !is_own(host, target) {
        return Err(LinkError::Elsewhere(String::from_utf8_lossy(host).into_owned()));
    }
    let base = match (found, path.first()) {
        _ if host_end.is_some() => &[],
        (Found::InPlan, _) => target.prefix.as_bytes(),
        (Found::At(_), Some(b'/')) => &[],
        (Found::At(base), None) => base,
        (Found::At(base), Some(b'?')) => without_query(base),
        (Found::At(base), Some(_)) => folder(base),
    };
    let start = out.len();
    out.extend_from_slice(base);
    // The base URL is a folder, whether or not it ends in a slash.
    let is_below =
        host_end.is_none() && matches!(found, Found::InPlan) && path.first() != Some(&b'?');
    if path.first() != Some(&b'/') && (base.is_empty() || is_below) {
        out.push(b'/');
    }
    append_encoded(out, path);
    remove_dots(out, start);
    Ok(())
}

/// The host that a link names, with its scheme if it has one.
pub(crate) fn host(link: &[u8]) -> Option<&[u8]> {
    let link = link.trim_ascii();
    host_end(link).map(|end| &link[..end])
}

/// Where the host of a link ends, if it names one: `scheme://host` or `//host`. A scheme without a
/// host, as of `mailto:a`, ends where the link does.
fn host_end(link: &[u8]) -> Option<usize> {
    let is_delimiter = |b: &u8| b"/?#".contains(b);
    let scheme = link.iter().position(|b| *b == b':' || is_delimiter(b));
    let scheme = scheme.filter(|at| *at > 0 && link[*at] == b':').map_or(0, |colon| colon + 1);
    let Some(rest) = link[scheme..].strip_prefix(b"//") else {
        return (scheme > 0).then_some(link.len());
    };
    let host = rest.iter().position(is_delimiter).unwrap_or(rest.len());
    Some(scheme + 2 + host)
}

/// Whether an address without a path is that of the target.
pub(crate) fn is_own(address: &[u8], target: &Target) -> bool {
    let plain = |of: &Target| Target {
        prefix: String::new(),
        host: of.host.to_ascii_lowercase(),
        authority: String::new(),
        ..of.clone()
    };
    let same = |address: &str| Target::parse(address).is_ok_and(|of| plain(&of) == plain(target));
    match std::str::from_utf8(address) {
        Ok(address) if address.starts_with("//") => {
            ["http:", "https:"].iter().any(|scheme| same(&format!("{scheme}{address}")))
        }
        Ok(address) => same(address),
        Err(_) => false,
    }
}

fn without_query(path: &[u8]) -> &[u8] {
    path.split(|b| *b == b'?').next().unwrap_or_default()
}

/// The path up to its last slash.
fn folder(base: &[u8]) -> &[u8] {
    let path = without_query(base);
    path.iter().rposition(|b| *b == b'/').map_or(&[], |slash| &path[..=slash])
}

/// Takes `.` and `..` out of the path that begins at `start`.
fn remove_dots(out: &mut Vec<u8>, start: usize) {
    let path_end = out[start..].iter().position(|b| *b == b'?').map_or(out.len(), |at| start + at);
    if !out[start..path_end].windows(2).any(|pair| pair == b"/.") {
        return;
    }
    let query = out.split_off(path_end);
    let path = out.split_off(start);
    let mut segments = path.split(|b| *b == b'/').skip(1).peekable();
    while let Some(segment) = segments.next() {
        let is_last = segments.peek().is_none();
        match segment {
            b"." | b".." => {
                if segment == b".." {
                    let kept = out[start..].iter().rposition(|b| *b == b'/').unwrap_or(0);
                    out.truncate(start + kept);
                }
                if is_last {
                    out.push(b'/');
                }
            }
            _ => {
                out.push(b'/');
                out.extend_from_slice(segment);
            }
        }
    }
    out.extend_from_slice(&query);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn followed(link: &str, found: Found<'_>) -> Result<String, LinkError> {
        let target = Target::parse("http://shop:8080/v1").unwrap();
        let mut out = b"GET ".to_vec();
        follow(link.as_bytes(), found, &target, &mut out)?;
        Ok(String::from_utf8(out).unwrap().split_off(4))
    }

    #[test]
    fn links_of_a_response_count_from_its_request() {
        // The base and the right column are those of RFC 3986, section 5.4, below this host.
        let cases = [
            ("g", "/b/c/g"),
            ("./g", "/b/c/g"),
            ("g/", "/b/c/g/"),
            ("/g", "/g"),
            ("?y", "/b/c/d;p?y"),
            ("g?y", "/b/c/g?y"),
            ("#s", "/b/c/d;p?q"),
            ("g#s", "/b/c/g"),
            (";x", "/b/c/;x"),
            (".", "/b/c/"),
            ("./", "/b/c/"),
            ("..", "/b/"),
            ("../g", "/b/g"),
            ("../..", "/"),
            ("../../g", "/g"),
            ("../../../g", "/g"),
            ("/./g", "/g"),
            ("/../g", "/g"),
            ("g.", "/b/c/g."),
            ("..g", "/b/c/..g"),
            ("./../g", "/b/g"),
            ("g;x=1/../y", "/b/c/y"),
            ("g?y/../x", "/b/c/g?y/../x"),
        ];
        for (link, path) in cases {
            assert_eq!(followed(link, Found::At(b"/b/c/d;p?q")).as_deref(), Ok(path), "{link}");
        }
    }

    #[test]
    fn a_link_is_followed_as_it_was_given_out() {
        let cases = [
            ("/orders/7?page=2&q=a%20b", "/orders/7?page=2&q=a%20b"),
            ("http://shop:8080/orders?x=http://a", "/orders?x=http://a"),
            ("HTTP://Shop:8080", "/"),
            ("http://shop:8080?x", "/?x"),
            ("//shop:8080/a", "/a"),
            (" /a b/é|100% ", "/a%20b/%C3%A9%7C100%25"),
            ("/a?u=http://x", "/a?u=http://x"),
        ];
        for (link, path) in cases {
            assert_eq!(followed(link, Found::At(b"/")).as_deref(), Ok(path), "{link}");
        }
    }

    #[test]
    fn paths_of_rows_are_below_the_base_url() {
        let cases = [
            ("/items", "/v1/items"),
            ("items/5", "/v1/items/5"),
            ("?x=1", "/v1?x=1"),
            ("http://shop:8080/items", "/items"),
        ];
        for (link, path) in cases {
            assert_eq!(followed(link, Found::InPlan).as_deref(), Ok(path), "{link}");
        }
    }

    #[test]
    fn what_leads_elsewhere_or_nowhere_is_refused_by_name() {
        let elsewhere = [
            ("http://other/x", "http://other"),
            ("http://shop/x", "http://shop"),
            ("https://shop:8080/", "https://shop:8080"),
            ("//shop:8080@evil/x", "//shop:8080@evil"),
            ("mailto:ann@shop", "mailto:ann@shop"),
        ];
        for (link, shown) in elsewhere {
            let refused = Err(LinkError::Elsewhere(shown.to_owned()));
            assert_eq!(followed(link, Found::At(b"/")), refused);
        }
        assert_eq!(followed(" ", Found::At(b"/")), Err(LinkError::Empty));
    }
}
