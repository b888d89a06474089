//! Credentials, taken out of requests and replaced by `${secret.NAME}`.
//!
//! One is known by its name (`password`, `X-Api-Key`), by its place (`Authorization`, a long
//! cookie) or by its look (a JWT), and is then replaced wherever else it occurs. That is a net and
//! no proof: a key that is only ever a part of a path passes it.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use super::request::{Place, Request};
use super::template::{self, Piece, append, decoded, encoded, literal, mapped, recorded};

/// What the name of a credential has in it, ends with, or has as its last word.
const WITHIN: [&str; 4] = ["password", "passwd", "csrf", "xsrf"];
const ENDS: &str = "accesskey apikey appkey assertion authkey authorization cardnumber \
    codeverifier credential credentials functionskey jwt licensekey passcode passphrase privatekey \
    pwd samlresponse secret secretkey sessid session sessionid sessionkey signature \
    subscriptionkey token";
const LAST: [&str; 8] = ["auth", "cvc", "cvv", "otp", "pass", "pin", "pw", "sig"];
/// Tokens and keys that open nothing.
const HARMLESS: [&str; 5] =
    ["pagetoken", "nexttoken", "continuationtoken", "idempotencykey", "cachekey"];
/// How cookies of analytics begin: they are long, change with every request, and open nothing.
const COUNTERS: [&str; 7] = ["_ga", "_gid", "_gcl", "__utm", "_fbp", "_hj", "_pk_"];
/// From so many bytes on a `key`, a `code` or any cookie is taken for a credential.
const LONG: usize = 16;
/// A shorter credential is not looked for elsewhere: it would be found by chance.
const DISTINCT: usize = 8;

/// What a plan asks for, in the order in which it does.
#[derive(Default)]
pub(super) struct Secrets(Vec<Secret>);

pub(super) struct Secret {
    pub(super) name: String,
    /// What it is, for people.
    pub(super) what: String,
    /// If the input had it.
    pub(super) value: Option<String>,
}

impl Secrets {
    pub(super) fn all(&self) -> &[Secret] {
        &self.0
    }

    /// The hole for a credential that the input names and does not have.
    pub(super) fn wanted(&mut self, name: &str, what: &str) -> String {
        self.hole(name, what, None)
    }

    /// Replaces what is known to be a credential by name, place or look.
    pub(super) fn hide(&mut self, request: &mut Request) {
        request.each_text(&mut |place, name, text| {
            *text = match place {
                Place::Auth if name == "bearer" => self.hidden("token", "the bearer token", text),
                Place::Auth => self.login(text),
                Place::Header if name.eq_ignore_ascii_case("cookie") => self.cookies(text),
                Place::Header if name.to_ascii_lowercase().ends_with("authorization") => {
                    self.authorization(name, text)
                }
                Place::Header if is_credential(name, text) => {
                    self.hidden(name, &format!("the header `{name}`"), text)
                }
                Place::Field if is_credential(name, text) => {
                    self.hidden(name, &format!("the field `{name}`"), text)
                }
                _ => self.searched(text, place == Place::Path),
            };
            *text = self.variables(text, &|name| is_credential(name, "set"));
        });
    }

    /// A template without any of the values that were found so far.
    pub(super) fn without(&self, template: &str) -> String {
        let mut template = template.to_owned();
        for Secret { name, value, .. } in &self.0 {
            let Some(value) = value.as_deref().filter(|value| is_distinct(value)) else { continue };
            let plain = (literal(value), format!("${{secret.{name}}}"));
            for (form, hole) in [plain, (encoded(value), format!("${{url(secret.{name})}}"))] {
                if template.contains(&form) {
                    template = replaced(&template, &form, &hole);
                }
            }
        }
        template
    }

    /// A text for people, which may have credentials that no request has.
    pub(super) fn masked(&mut self, text: &str) -> String {
        let text = self.searched(text, false);
        self.without(&text)
    }

    /// Forgets those that a plan does not ask for.
    pub(super) fn retain(&mut self, is_used: &dyn Fn(&str) -> bool) {
        self.0.retain(|secret| is_used(&secret.name));
    }

    /// Writes each value into a file of its name that only its owner can read.
    ///
    /// # Errors
    /// The first file that cannot be written, or that is there with another value: some other plan
    /// needs that.
    pub(super) fn keep(&self, folder: &Path) -> Result<(), (PathBuf, io::Error)> {
        let made = DirBuilder::new().recursive(true).mode(0o700).create(folder);
        made.map_err(|error| (folder.to_owned(), error))?;
        for Secret { name, value, .. } in &self.0 {
            let (path, Some(value)) = (folder.join(name), value) else { continue };
            if fs::read(&path).is_ok_and(|kept| kept == value.as_bytes()) {
                continue;
            }
            let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
            let written = file.and_then(|mut file| file.write_all(value.as_bytes()));
            written.map_err(|error| (path, error))?;
        }
        Ok(())
    }

    fn hole(&mut self, name: &str, what: &str, value: Option<String>) -> String {
        let is_one = value.as_deref().is_some_and(is_distinct);
        let is_same = |of: &Secret| of.value == value && (is_one || of.what == what);
        let at = self.0.iter().position(is_same).unwrap_or_else(|| {
            let is_taken = |name: &str| self.0.iter().any(|of| of.name.eq_ignore_ascii_case(name));
            let name = template::identifier(name, &is_taken).to_ascii_uppercase();
            self.0.push(Secret { name, what: what.to_owned(), value });
            self.0.len() - 1
        });
        format!("${{secret.{}}}", self.0[at].name)
    }

    /// What stands for a template that is a credential as a whole.
    fn hidden(&mut self, name: &str, what: &str, template: &str) -> String {
        match recorded(template) {
            Some(value) if value.is_empty() => value,
            Some(value) => self.hole(name, what, Some(value)),
            None => {
                let template = mapped(template, &mut |piece| match piece {
                    Piece::Text(text) if text.len() >= DISTINCT => {
                        Some(self.hole(name, what, recorded(text)))
                    }
                    _ => None,
                });
                self.variables(&template, &|_| true)
            }
        }
    }

    /// Makes secrets of variables of the shell: the value of an `env` is submitted with the plan.
    fn variables(&mut self, template: &str, is_secret: &dyn Fn(&str) -> bool) -> String {
        mapped(template, &mut |piece| {
            let Piece::Hole(hole) = piece else { return None };
            let name = hole.strip_prefix("env.").filter(|name| is_secret(name))?;
            Some(self.wanted(name, &format!("the shell's `${name}`")))
        })
    }

    fn login(&mut self, who: &str) -> String {
        let Some((user, password)) = who.split_once(':') else {
            return self.hidden("login", "`user:password`", who);
        };
        // Many APIs take their key as the user.
        let is_key = password.is_empty() || user.len() >= LONG && !user.contains('@');
        let user =
            if is_key { self.hidden("user", "the user of `auth`", user) } else { user.into() };
        format!("{user}:{}", self.hidden("password", "the password of `auth`", password))
    }

    fn authorization(&mut self, name: &str, value: &str) -> String {
        let is_scheme = |word: &str| word.len() <= LONG && word.starts_with(char::is_alphabetic);
        match value.split_once(' ').filter(|(scheme, _)| is_scheme(scheme)) {
            Some((scheme, rest)) => {
                let called = if scheme.eq_ignore_ascii_case("bearer") { "token" } else { name };
                let what = format!("what follows `{scheme}` in the header `{name}`");
                format!("{scheme} {}", self.hidden(called, &what, rest))
            }
            None => self.hidden(name, &format!("the header `{name}`"), value),
        }
    }

    fn cookies(&mut self, header: &str) -> String {
        let cookies = header.split(';').map(|cookie| {
            let Some((written, value)) = cookie.split_once('=') else {
                return self.hidden("cookie", "the header `Cookie`", cookie);
            };
            let name = written.trim();
            let is_long = value.len() >= LONG && !COUNTERS.iter().any(|of| name.starts_with(of));
            if !is_long && !is_credential(name, value) {
                return cookie.to_owned();
            }
            format!("{written}={}", self.hidden(name, &format!("the cookie `{name}`"), value))
        });
        Vec::from_iter(cookies).join(";")
    }

    /// A text of unknown shape without JWTs and the values of `name=`, `"name": "` and `<name>`.
    fn searched(&mut self, template: &str, is_url: bool) -> String {
        let is_name = |c: char| c.is_ascii_alphanumeric() || "_-.%[]".contains(c);
        let (mut out, mut rest) = (String::new(), template);
        while let Some(start) = rest.find(is_name) {
            let end = rest[start..].find(|c| !is_name(c)).map_or(rest.len(), |at| start + at);
            let (word, name) = (&rest[start..end], decoded(&rest[start..end]));
            let span = if is_jwt(word) {
                Some(("jwt", start..end))
            } else {
                // The name first: looking for a value behind every word takes quadratic time.
                let may_be = is_credential(&name, &"-".repeat(LONG));
                let span = may_be.then(|| value_after(rest, start, end)).flatten();
                span.filter(|at| is_credential(&name, &rest[at.clone()])).map(|at| (&*name, at))
            };
            let Some((name, span)) = span else {
                out.push_str(&rest[..end]);
                rest = &rest[end..];
                continue;
            };
            let value = &rest[span.clone()];
            // What fills a hole of an address is encoded when it is sent.
            let plain = recorded(value).filter(|_| is_url).map(|of| literal(&decoded(&of)));
            let what = format!("`{name}` in {}", if is_url { "an address" } else { "a text" });
            out.push_str(&rest[..span.start]);
            append(&mut out, &self.hidden(name, &what, plain.as_deref().unwrap_or(value)));
            rest = &rest[span.end..];
        }
        out + rest
    }
}

/// Whether a value with such a name opens something.
pub(super) fn is_credential(name: &str, value: &str) -> bool {
    let words = template::words(name);
    let (joined, last) = (words.concat(), words.last().map_or("", String::as_str));
    let joined = joined.trim_end_matches(|c: char| c.is_ascii_digit());
    let is_named = WITHIN.iter().any(|part| joined.contains(part))
        || ENDS.split(' ').any(|end| joined.ends_with(end))
        || LAST.contains(&last)
        || matches!(joined, "sid" | "connectsid")
        || matches!(last, "key" | "code") && value.len() >= LONG && !value.contains(' ');
    let is_harmless = HARMLESS.iter().any(|end| joined.ends_with(end));
    is_named && !is_harmless && !matches!(value, "" | "true" | "false" | "null")
}

/// Whether a value is the same thing wherever it occurs. A password that is a word is also a part
/// of paths.
fn is_distinct(value: &str) -> bool {
    value.len() >= DISTINCT && !value.chars().all(|c| c.is_ascii_lowercase())
}

fn is_jwt(word: &str) -> bool {
    word.starts_with("eyJ") && word.matches('.').count() >= 2
}

/// Where the value is of the name that stands at `start..end`.
fn value_after(text: &str, start: usize, end: usize) -> Option<std::ops::Range<usize>> {
    let after = &text[end..];
    let assigned = after.strip_prefix(['"', '\'']).unwrap_or(after).trim_start();
    let assigned = assigned.strip_prefix([':', '=']).map(str::trim_start);
    let quote = assigned.and_then(|of| of.chars().next()).filter(|c| matches!(c, '"' | '\''));
    let (value, length) = if let Some(quote) = quote {
        let value = &assigned?[1..];
        let mut is_escaped = false;
        let length = value.find(|c| {
            let closes = c == quote && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            closes
        });
        (value, length?)
    } else if let Some(value) = after.strip_prefix('=') {
        // A field of a form may have anything but `&`; one in a path, a header or a text may not.
        let is_field = start == 0 || text[..start].ends_with(['&', '?']);
        let ends = if is_field { "&\r\n" } else { "&\r\n?;\"<" };
        (value, value.find(|c| ends.contains(c)).unwrap_or(value.len()))
    } else if text[..start].ends_with(['<', ':']) && after.starts_with(['>', ' ']) {
        let tag = &after[..after.find('<')?];
        let value = &after[tag.find('>')? + 1..];
        (value, value.find('<').filter(|at| !value[..*at].trim().is_empty())?)
    } else {
        return None;
    };
    let from = text.len() - value.len();
    Some(from..from + length)
}

fn replaced(template: &str, form: &str, hole: &str) -> String {
    mapped(template, &mut |piece| {
        let Piece::Text(text) = piece else { return None };
        let mut out = String::new();
        for (place, between) in text.split(form).enumerate() {
            append(&mut out, if place == 0 { "" } else { hole });
            out.push_str(between);
        }
        Some(out)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_known_by_their_names() {
        let names = "password user[password_confirmation] X-API-Key accessToken JSESSIONID \
                     connect.sid client_secret X-Amz-Signature _csrf pwd2";
        for name in names.split(' ') {
            assert!(is_credential(name, "a"), "{name}");
        }
        for name in ["author", "token_type", "pageToken", "shipping", "compass", "key", "code"] {
            assert!(!is_credential(name, "a"), "{name}");
        }
    }

    #[test]
    fn they_are_found_in_texts_of_any_shape() {
        let cases = [
            ("u=a@b&password=p; w&c=1", "u=a@b&password=${secret.PASSWORD}&c=1", "p; w"),
            ("/a;jsessionid=7?b", "/a;jsessionid=${secret.JSESSIONID}?b", "7"),
            (r#"{"pin" : "1\"2", "a": "b"}"#, r#"{"pin" : "${secret.PIN}", "a": "b"}"#, r#"1\"2"#),
            ("<w:Secret a='b'>s</w:Secret>", "<w:Secret a='b'>${secret.SECRET}</w:Secret>", "s"),
            ("login(pass: \"$${p}\")", "login(pass: \"${secret.PASS}\")", "${p}"),
            ("/a/eyJh.eyJz.c-d/b", "/a/${secret.JWT}/b", "eyJh.eyJz.c-d"),
        ];
        for (text, hidden, value) in cases {
            let mut secrets = Secrets::default();
            assert_eq!(secrets.searched(text, false), hidden);
            assert_eq!(secrets.0[0].value.as_deref(), Some(value));
        }
    }
}
