//! The URL of `bench`, as people type it.

use std::str::FromStr;

/// An address, cut where a plan cuts it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Address {
    /// Scheme, host and port.
    pub(crate) base: String,
    /// Path and query.
    pub(crate) path: String,
}

impl FromStr for Address {
    type Err = String;

    /// `http://` may be left out, and so may the path. What follows `#` is not sent.
    fn from_str(url: &str) -> Result<Self, String> {
        let url = url.split('#').next().unwrap_or_default();
        let (scheme, rest) = match url.split_once("://") {
            Some((scheme, rest)) if !scheme.contains(['/', '?']) => (scheme, rest),
            _ => ("http", url),
        };
        let scheme = scheme.to_ascii_lowercase();
        if matches!(scheme.as_str(), "ws" | "wss") {
            return Err("a WebSocket needs a plan, as bins/examples/chat.yaml".to_owned());
        }
        if !matches!(scheme.as_str(), "http" | "https") {
            return Err(format!("`{scheme}://` is not built, write `http://`"));
        }
        let (host, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        if let Some((user, host)) = host.rsplit_once('@') {
            let write = format!("write `-a {user}`");
            return Err(format!("`{user}@` is not sent, {write} and `{scheme}://{host}{path}`"));
        }
        if host.is_empty() || host.starts_with(':') {
            return Err(format!("there is no host, write `http://localhost{rest}`"));
        }
        let slash = if path.starts_with('/') { "" } else { "/" };
        Ok(Self { base: format!("{scheme}://{host}"), path: format!("{slash}{path}") })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_left_out_is_known() {
        let cases = [
            ("http://h:8080/a?b=c", "http://h:8080", "/a?b=c"),
            ("localhost:8080/x", "http://localhost:8080", "/x"),
            ("HTTP://h", "http://h", "/"),
            ("https://h/a", "https://h", "/a"),
            ("h?q=http://a", "http://h", "/?q=http://a"),
            ("[::1]:80/a#part", "http://[::1]:80", "/a"),
        ];
        for (url, base, path) in cases {
            let expected = Address { base: base.to_owned(), path: path.to_owned() };
            assert_eq!(url.parse(), Ok(expected), "{url}");
        }
    }

    #[test]
    fn what_cannot_be_asked_for_is_refused_with_what_can() {
        let cases = [
            ("ws://h/", "needs a plan"),
            ("ftp://h/", "`ftp://` is not built, write `http://`"),
            ("ann:pw@h/a", "and `http://h/a`"),
            (":8080/a", "write `http://localhost:8080/a`"),
            ("/a", "write `http://localhost/a`"),
            ("", "there is no host"),
        ];
        for (url, expected) in cases {
            let refused = url.parse::<Address>().unwrap_err();
            assert!(refused.contains(expected), "{refused}");
        }
    }
}
