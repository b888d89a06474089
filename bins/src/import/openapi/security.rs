//! Who an operation's request says it is. Each scheme becomes a secret of its name; no token is
//! asked for.

use super::operation::Operation;
use crate::import::draft::Draft;
use crate::import::json::Json;
use crate::import::request::Request;
use crate::import::template::{encoded, literal};

/// Meets the first of the operation's requirements that a plan can meet.
pub(super) fn add(operation: &Operation<'_>, request: &mut Request, draft: &mut Draft) {
    let (references, root) = (operation.references, operation.references.root());
    let schemes =
        root["components"]["securitySchemes"].given().unwrap_or(&root["securityDefinitions"]);
    let scheme = |name: &str| references.resolved(&schemes[name]);
    let choices = operation.nearest("security").items();
    let is_met = |of: &&Json| of.members().iter().all(|(name, _)| !kind(scheme(name)).is_empty());
    let mut named = choices.iter().filter(|choice| !choice.members().is_empty());
    let Some(chosen) = named.clone().find(is_met).or_else(|| named.next()) else { return };
    for (name, _) in chosen.members() {
        let (scheme, kind) = (scheme(name), kind(scheme(name)));
        let key = scheme["name"].text();
        let mut secret = |what: &str| draft.secrets.wanted(name, &format!("`{name}`: {what}"));
        match (kind, scheme["in"].text()) {
            ("basic" | "digest", _) => request.auth = Some((kind, secret("`user:password`"))),
            ("bearer", _) => request.auth = Some((kind, secret(&token(scheme)))),
            ("key", "query") => {
                let joint = if request.path.contains('?') { '&' } else { '?' };
                let secret = secret(&format!("the parameter `{key}`"));
                request.path.push_str(&format!("{joint}{}={secret}", encoded(key)));
            }
            ("key", "cookie") => {
                let secret = secret(&format!("the cookie `{key}`"));
                request.add_header("Cookie", &format!("{}={secret}", literal(key)));
            }
            ("key", _) => {
                request.remove_header(key);
                request.add_header(key, &secret(&format!("the header `{key}`")));
            }
            _ => draft.drop("a security scheme that is not known, or needs `tls_auth`", name),
        }
    }
}

/// How a scheme is met: by this field of `auth`, or by a `key`; empty if it is not.
fn kind(scheme: &Json) -> &'static str {
    match (scheme["type"].text(), scheme["scheme"].text().to_ascii_lowercase().as_str()) {
        ("basic", _) | ("http", "basic") => "basic",
        ("http", "digest") => "digest",
        ("oauth2" | "openIdConnect", _) | ("http", "bearer") => "bearer",
        ("apiKey", _) => "key",
        _ => "",
    }
}

/// What a token is, with where to get it.
fn token(scheme: &Json) -> String {
    let mut flows = scheme["flows"].members().iter().map(|(_, flow)| flow).chain([scheme]);
    let from = flows.find_map(|flow| flow["tokenUrl"].given().or(flow["openIdConnectUrl"].given()));
    from.map_or("a bearer token".to_owned(), |from| format!("a bearer token from {}", from.text()))
}
