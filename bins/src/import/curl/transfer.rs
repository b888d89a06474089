//! What curl sends for its flags, but for its own `User-Agent` and `Expect`.

use std::path::Path;

use super::flags::Flags;
use super::payload::{Payload, Reader};
use super::{Command, connection, glob, seconds};
use crate::import::draft::Draft;
use crate::import::request::Request;
use crate::import::sheet::span;
use crate::import::template::{Piece, encoded, pieces};

/// What `--compressed` asks for, and what is read of responses.
const CODINGS: &str = "deflate, gzip, br, zstd";
/// Flags that are a header unless `-H` says it.
const HEADERS: [(&str, &str); 3] =
    [("user-agent", "User-Agent"), ("referer", "Referer"), ("range", "Range")];

/// Adds a request for each address of a transfer, and the options that it needs.
///
/// # Errors
/// Flags that curl would refuse together.
pub(super) fn add(
    flags: &Flags,
    command: &Command,
    folder: &Path,
    draft: &mut Draft,
) -> Result<(), String> {
    let line = format!("line {}", command.line);
    if !flags.has("url") {
        return Err("there is no address".to_owned());
    }
    for name in flags.dropped() {
        draft.drop("a plan has no word for this flag", &format!("--{name}"));
    }
    let payload = Reader { input: command.input.as_deref(), folder, draft }.payload(flags)?;
    for url in flags.all("url") {
        let urls = if flags.has("globoff") { Some(vec![url]) } else { glob::expanded(&url) };
        let Some(urls) = urls else {
            draft.drop("too many addresses for a flow: use `data` or `${random(1, 9)}`", &line);
            continue;
        };
        for url in urls {
            match request(flags, &payload, &url, draft) {
                Ok(request) => {
                    connection::add(flags, &request.base, folder, draft);
                    draft.requests.push(request);
                }
                Err(why) => draft.drop(why, &line),
            }
        }
    }
    Ok(())
}

fn request(
    flags: &Flags,
    payload: &Payload,
    url: &str,
    draft: &mut Draft,
) -> Result<Request, &'static str> {
    let otherwise = match &payload.body {
        _ if flags.has("head") => "HEAD",
        Some(_) if flags.has("upload-file") => "PUT",
        Some(_) => "POST",
        None => "GET",
    };
    let mut request = Request::new(&flags.last("request").unwrap_or(otherwise.into()), url)?;
    // A variable that begins an address has its scheme, too.
    if matches!(pieces(url)[..], [Piece::Text(""), Piece::Hole(_), ..]) && !url.contains("://") {
        request.base = request.base.replacen("http://", "", 1);
    }
    if let Some(file) = flags.last("upload-file").filter(|_| request.path.ends_with('/')) {
        let name = file.rsplit('/').next().unwrap_or_default();
        request.path.push_str(&encoded(name));
    }
    if !payload.query.is_empty() {
        let joint = if request.path.contains('?') { "&" } else { "?" };
        let longer = format!("h{}{joint}{}", request.path, payload.query.join("&"));
        request.path = Request::new("", &longer)?.path;
    }
    let removed = headers(flags, &mut request, draft);
    if let Some((body, kind)) = &payload.body {
        let kind = if removed.iter().any(|name| name == "content-type") { "" } else { kind };
        let body = body.shaped(request.header("content-type").unwrap_or(kind));
        request.carry(body, kind);
    }
    let who = flags.last("user").map(|who| if who.contains(':') { who } else { who + ":" });
    let who = who.or(request.auth.take().map(|(_, who)| who));
    request.auth = who.map(|who| (if flags.has("digest") { "digest" } else { "basic" }, who));
    request.auth = flags.last("oauth2-bearer").map(|token| ("bearer", token)).or(request.auth);
    if !flags.has("location") && !flags.has("location-trusted") {
        request.fields.push(("redirects", 0.into()));
    } else if let Some(most) = flags.last("max-redirs").and_then(|of| of.parse::<u8>().ok()) {
        request.fields.push(("redirects", u16::from(most).into()));
    }
    let timeout = flags.last("max-time").and_then(|of| seconds(&of)).filter(|of| !of.is_zero());
    request.fields.extend(timeout.map(|timeout| ("timeout", span(timeout))));
    Ok(request)
}

/// Gives a request its headers; those that `-H 'Name:'` takes away, in lower case.
fn headers(flags: &Flags, request: &mut Request, draft: &mut Draft) -> Vec<String> {
    let mut removed = Vec::new();
    for header in flags.all("header") {
        match header.split_once(':').map(|(name, value)| (name, value.trim())) {
            Some((name, "")) => removed.push(name.to_ascii_lowercase()),
            // Old browsers copy the `:authority` of HTTP/2, with its colon or without.
            Some(("", _)) => {}
            Some((name, value)) => request.add_header(name, value),
            None => match header.strip_suffix(';') {
                Some(name) => request.add_header(name, ""),
                None => draft.drop("a `-H` is a file, or has no `:`", &request.title()),
            },
        }
    }
    if request.header("host") == request.base.split_once("://").map(|(_, host)| host) {
        request.remove_header("host");
    }
    for cookies in flags.all("cookie") {
        if cookies.contains('=') || cookies.contains("${env.") {
            request.add_header("Cookie", &cookies);
        } else {
            draft.drop("cookies of a file; those that responses set are kept", "--cookie FILE");
        }
    }
    let named = HEADERS.iter().filter_map(|(flag, name)| {
        let value = flags.last(flag)?;
        let unit = if *flag == "range" { "bytes=" } else { "" };
        Some((*name, format!("{unit}{}", value.trim_end_matches(";auto"))))
    });
    let accept = ("Accept", if flags.has("json") { "application/json" } else { "*/*" }.to_owned());
    let codings = flags.has("compressed").then(|| ("Accept-Encoding", CODINGS.to_owned()));
    for (name, value) in named.chain([accept]).chain(codings) {
        let is_said = request.header(name).is_some() || removed.contains(&name.to_lowercase());
        if !is_said && !value.is_empty() {
            request.add_header(name, &value);
        }
    }
    removed
}
