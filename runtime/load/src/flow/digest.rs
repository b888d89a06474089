//! Digest authentication (RFC 7616): the request that follows a server's challenge.
//!
//! The first request says nothing of who asks. It is repeated with a digest of the password, of the
//! server's nonce and of the request. A challenge with `qop=auth-int` alone, or in an algorithm
//! other than MD5 and SHA-256, is not answered. A nonce is used once, as in k6: each request of a
//! step is two. Sends nothing.

use data_encoding::HEXLOWER;
use md5::{Digest, Md5};
use ring::digest::{SHA256, digest};

use super::cookies::path_of;
use super::redirect::Sent;

/// What a challenge says, by lower-case name.
type Challenge = Vec<(String, String)>;

/// Writes the request that answers one of the challenges to `out`; the length of its head.
/// `credentials` are `user:password`, and `fresh` is a number that was not used before.
pub(crate) fn answer(
    sent: Sent<'_>,
    credentials: &[u8],
    challenges: &[Vec<u8>],
    fresh: u64,
    out: &mut Vec<u8>,
) -> Option<usize> {
    let credentials = std::str::from_utf8(credentials).ok()?;
    let (head, body) = sent.bytes.split_at(sent.head);
    let method = std::str::from_utf8(head.split(|b| *b == b' ').next()?).ok()?;
    let asked = (method, std::str::from_utf8(path_of(sent.bytes)).ok()?);
    let challenges = challenges.iter().filter_map(|text| std::str::from_utf8(text).ok());
    let value = challenges
        .flat_map(parse)
        .find_map(|challenge| authorization(&challenge, credentials, asked, fresh))?;
    out.clear();
    for line in head.strip_suffix(b"\r\n")?.split_inclusive(|b| *b == b'\n') {
        let name = line.split(|b| *b == b':').next().unwrap_or_default();
        if !name.eq_ignore_ascii_case(b"authorization") {
            out.extend_from_slice(line);
        }
    }
    out.extend_from_slice(b"Authorization: ");
    out.extend_from_slice(value.as_bytes());
    out.extend_from_slice(b"\r\n\r\n");
    let length = out.len();
    out.extend_from_slice(body);
    Some(length)
}

/// The value of `Authorization`, if the challenge is one that can be answered.
fn authorization(
    challenge: &Challenge,
    credentials: &str,
    (method, path): (&str, &str),
    fresh: u64,
) -> Option<String> {
    let said =
        |name: &str| challenge.iter().find(|(key, _)| key == name).map(|(_, of)| of.as_str());
    let (realm, nonce) = (said("realm")?, said("nonce")?);
    let algorithm = said("algorithm").unwrap_or("MD5").to_ascii_uppercase();
    let hash = match algorithm.trim_end_matches("-SESS") {
        "MD5" => |text: String| HEXLOWER.encode(&Md5::digest(text)),
        "SHA-256" => |text: String| HEXLOWER.encode(digest(&SHA256, text.as_bytes()).as_ref()),
        _ => return None,
    };
    let is_plain = |qop: &str| qop.split(',').any(|one| one.trim().eq_ignore_ascii_case("auth"));
    let qop = said("qop");
    if qop.is_some_and(|qop| !is_plain(qop)) {
        return None;
    }
    let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
    let cnonce = format!("{fresh:016x}");
    let mut secret = hash(format!("{user}:{realm}:{password}"));
    if algorithm.ends_with("-SESS") {
        secret = hash(format!("{secret}:{nonce}:{cnonce}"));
    }
    let request = hash(format!("{method}:{path}"));
    let response = hash(match qop {
        Some(_) => format!("{secret}:{nonce}:00000001:{cnonce}:auth:{request}"),
        None => format!("{secret}:{nonce}:{request}"),
    });
    let quoted = |text: &str| text.replace('\\', "\\\\").replace('"', "\\\"");
    let [user, realm, nonce] = [user, realm, nonce].map(quoted);
    let mut value = format!("Digest username=\"{user}\", realm=\"{realm}\", nonce=\"{nonce}\"");
    value.push_str(&format!(", uri=\"{path}\", response=\"{response}\""));
    if said("algorithm").is_some() {
        value.push_str(&format!(", algorithm={algorithm}"));
    }
    if let Some(opaque) = said("opaque") {
        value.push_str(&format!(", opaque=\"{}\"", quoted(opaque)));
    }
    if qop.is_some() {
        value.push_str(&format!(", qop=auth, nc=00000001, cnonce=\"{cnonce}\""));
    }
    Some(value)
}

/// The digest challenges of a `WWW-Authenticate`, which may hold several of any scheme.
fn parse(text: &str) -> Vec<Challenge> {
    let mut found: Vec<Option<Challenge>> = Vec::new();
    for part in parts(text) {
        let (name, value) = part.split_once('=').unwrap_or((part, ""));
        // `Digest realm="a"` begins a challenge.
        let name = match name.trim().split_once(' ') {
            Some((scheme, name)) => {
                found.push(scheme.eq_ignore_ascii_case("digest").then(Vec::new));
                name
            }
            None => name,
        };
        if let Some(Some(challenge)) = found.last_mut() {
            challenge.push((name.trim().to_ascii_lowercase(), unquoted(value.trim())));
        }
    }
    found.into_iter().flatten().collect()
}

/// What stands between commas that are in no quotes.
fn parts(text: &str) -> Vec<&str> {
    let (mut parts, mut from, mut is_quoted, mut is_escaped) = (Vec::new(), 0, false, false);
    for (at, letter) in text.char_indices() {
        match letter {
            _ if is_escaped => is_escaped = false,
            '\\' if is_quoted => is_escaped = true,
            '"' => is_quoted = !is_quoted,
            ',' if !is_quoted => {
                parts.push(text.get(from..at).unwrap_or_default().trim());
                from = at + 1;
            }
            _ => {}
        }
    }
    parts.push(text.get(from..).unwrap_or_default().trim());
    parts
}

fn unquoted(value: &str) -> String {
    let inner = value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    let Some(inner) = inner else { return value.to_owned() };
    let mut letters = inner.chars();
    let next =
        || letters.next().and_then(|one| if one == '\\' { letters.next() } else { Some(one) });
    std::iter::from_fn(next).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of RFC 7616, section 3.9.1, with its client nonce.
    const NONCE: &str = "7ypf/xlj9XXwfDPEoM4URrv/xwf94BcCAzFZH4GiTo0v";

    fn answered(challenge: &str) -> Option<String> {
        let head = "GET /dir/index.html HTTP/1.1\r\nHost: a\r\nAuthorization: old\r\n\r\n";
        let sent = Sent { site: 0, bytes: head.as_bytes(), head: head.len(), files: &[] };
        let mut out = Vec::new();
        let credentials = b"Mufasa:Circle of Life";
        let length = answer(sent, credentials, &[challenge.as_bytes().to_vec()], 7, &mut out)?;
        assert_eq!(length, out.len());
        let text = String::from_utf8(out).unwrap();
        assert!(!text.contains("old") && text.ends_with("\r\n\r\n"));
        Some(text.lines().find_map(|line| line.strip_prefix("Authorization: "))?.to_owned())
    }

    #[test]
    fn a_challenge_is_answered_in_its_algorithm() {
        let lead = format!(
            "Basic realm=\"x, y\", Digest realm=\"http-auth@example.org\", nonce=\"{NONCE}\""
        );
        // By RFC 2069, without a nonce of the client; both checked against Python's hashlib.
        let old = answered(&lead).unwrap();
        assert!(old.contains("response=\"7b2cc3b30e75b4777ea31027084363fd\""), "{old}");
        let text = format!("{lead}, qop=\"auth, auth-int\", algorithm=SHA-256, opaque=\"o\"");
        let new = answered(&text).unwrap();
        assert!(
            new.contains(
                "response=\"0787b5cbadefcf6fec85b665200cab35757665e88d3630a6f4a18ae607cf5163\""
            ),
            "{new}"
        );
        assert!(
            new.contains("opaque=\"o\"") && new.contains("cnonce=\"0000000000000007\""),
            "{new}"
        );
    }

    #[test]
    fn what_cannot_be_answered_is_left_alone() {
        let lead = format!("Digest realm=\"a\", nonce=\"{NONCE}\"");
        for text in ["Basic realm=\"a\"", "Digest realm=\"a\"", "", "Digest"] {
            assert_eq!(answered(text), None, "{text}");
        }
        assert_eq!(answered(&format!("{lead}, qop=\"auth-int\"")), None);
        assert_eq!(answered(&format!("{lead}, algorithm=SHA-512-256")), None);
    }
}
