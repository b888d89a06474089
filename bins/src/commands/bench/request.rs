//! What is sent and how it travels, as the lines of a plan.

use std::collections::BTreeSet;
use std::path::Path;

use hyperscale_runtime::plan_text;

use super::address::Address;
use super::{habits, usage};
use crate::args::{Connection, Request};
use crate::failure::Failure;

/// Lines of a plan, without their indentation.
#[derive(Debug)]
pub(super) struct Lines {
    /// Those at its top.
    pub(super) options: Vec<String>,
    /// Those of its one request.
    pub(super) step: Vec<String>,
}

/// What the flags say. `version` is of HTTP, for a host that has a choice and where none is said.
pub(super) fn lines(args: &Request, version: &str) -> Result<Lines, Failure> {
    let all = addresses(args)?;
    let Some(Address { base, path }) = all.first() else {
        return Err(usage(format!("{} has no address: write one on each line", args.url)));
    };
    let is_secure = all.iter().any(|one| one.base.starts_with("https"));
    let mut options = vec![format!("base_url: {}", quoted(base))];
    options.extend(connection(&args.connection, base, is_secure.then_some(version))?);
    options.push(format!("max_redirects: {}", args.redirect));
    let url = if args.urls_from_file {
        options.extend(rows(&all));
        scalar("${urls.url}")
    } else if args.rand_regex_url {
        scalar(&format!("${{random_match('{}')}}", pattern(path)))
    } else {
        quoted(path)
    };
    let body = body(args)?;
    let method = args.method.as_deref().unwrap_or(if body.is_some() { "POST" } else { "GET" });
    let mut step = match method {
        "GET" | "POST" | "PUT" | "PATCH" | "DELETE" | "HEAD" | "OPTIONS" => {
            vec![format!("{}: {url}", method.to_ascii_lowercase())]
        }
        _ => vec![format!("method: {}", quoted(method)), format!("url: {url}")],
    };
    step.extend((args.urls_from_file || args.rand_regex_url).then(|| format!("name: {method}")));
    let headers = headers(args)?;
    step.extend(headers.first().map(|_| "headers:".to_owned()));
    step.extend(
        headers.iter().map(|(name, value)| format!("  {}: {}", quoted(name), quoted(value))),
    );
    step.extend(args.basic.iter().map(|who| format!("auth: {{basic: {}}}", quoted(who))));
    step.extend(body);
    step.extend(args.timeout.iter().map(|timeout| format!("timeout: {timeout}")));
    Ok(Lines { options, step })
}

fn addresses(args: &Request) -> Result<Vec<Address>, Failure> {
    let url = &args.url;
    if !args.urls_from_file {
        let is_plan = [".yaml", ".yml"].iter().any(|end| url.ends_with(end));
        if is_plan && Path::new(url).is_file() {
            return Err(usage(format!("`{url}` is a plan: write `hyperscale run {url}`")));
        }
        return Ok(vec![url.parse().map_err(|why| usage(format!("`{url}`: {why}")))?]);
    }
    let text =
        plan_text::read_text(Path::new(url)).map_err(|why| usage(format!("{url}: {why}")))?;
    let lines = (1..).zip(text.trim_start_matches('\u{feff}').lines().map(str::trim));
    let lines = lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
    lines
        .map(|(at, line)| line.parse().map_err(|why| usage(format!("{url}:{at}: {why}"))))
        .collect()
}

/// Addresses as rows to draw from. Those of the first host are paths.
fn rows(all: &[Address]) -> Vec<String> {
    let is_other = |one: &&Address| one.base != all[0].base;
    let others: BTreeSet<_> = all.iter().filter(is_other).map(|one| scalar(&one.base)).collect();
    let mut lines = vec![format!("other_hosts: [{}]", Vec::from_iter(others).join(", "))];
    lines.push("data:\n  urls:\n    order: random\n    columns: [url]\n    rows:".to_owned());
    lines.extend(all.iter().map(|one| {
        let base = if is_other(&one) { one.base.as_str() } else { "" };
        format!("      - [{}]", scalar(&format!("{base}{}", one.path)))
    }));
    lines
}

/// A pattern as oha reads it, in which a dot is a dot, for between the quotes of an expression.
fn pattern(path: &str) -> String {
    path.replace(r"\.", ".").replace('.', r"\.").replace('\'', r"\'")
}

/// `version`: what is spoken over TLS unless the flags say it; `None` where there is no TLS.
fn connection(
    args: &Connection,
    base: &str,
    version: Option<&str>,
) -> Result<Vec<String>, Failure> {
    if args.insecure && version.is_none() {
        return Err(usage("`--insecure` is about certificates, and `http://` has none"));
    }
    let mut hosts = Vec::new();
    for rule in &args.connect_to {
        let (at, _) = rule.match_indices(':').nth(1).ok_or_else(|| {
            usage(format!("`--connect-to {rule}`: write `shop.example:443:10.0.0.7:8443`"))
        })?;
        hosts.push((&rule[..at], rule[at + 1..].to_owned()));
    }
    let host = base.split_once("://").map_or(base, |(_, host)| host);
    hosts.extend(args.unix_socket.iter().map(|path| (host, format!("unix:{path}"))));
    let hosts: Vec<_> =
        hosts.iter().map(|(from, to)| format!("{}: {}", scalar(from), scalar(to))).collect();
    let version = args.http2.then_some("2").or(args.http_version.as_deref()).or(version);
    let scheme = |proxy: &str| if proxy.contains("://") { "" } else { "http://" };
    let identity = args.cert.as_deref().map(scalar).zip(args.key.as_deref().map(scalar));
    let lines = [
        args.insecure.then(|| "insecure_skip_tls_verify: true".to_owned()),
        version.map(|version| format!("http_version: {version}")),
        args.disable_keepalive.then(|| "no_connection_reuse: true".to_owned()),
        args.proxy.as_ref().map(|to| format!("proxy: {}", scalar(&format!("{}{to}", scheme(to))))),
        hosts.first().map(|_| format!("hosts: {{{}}}", hosts.join(", "))),
        args.ipv4.then(|| "dns: {policy: only_ipv4}".to_owned()),
        args.ipv6.then(|| "dns: {policy: only_ipv6}".to_owned()),
        args.cacert.as_ref().map(|file| format!("tls_ca: {}", scalar(file))),
        identity.map(|(cert, key)| format!("tls_auth: [{{cert: {cert}, key: {key}}}]")),
    ];
    Ok(lines.into_iter().flatten().collect())
}

/// Names and values; one that is given twice has both values, as HTTP joins them.
fn headers(args: &Request) -> Result<Vec<(String, String)>, Failure> {
    let named =
        [("Content-Type", &args.content_type), ("Accept", &args.accept), ("Host", &args.host)];
    let named =
        named.into_iter().filter_map(|(name, value)| Some(format!("{name}: {}", value.as_ref()?)));
    let mut headers: Vec<(String, String)> = Vec::new();
    for header in args.headers.iter().cloned().chain(named) {
        let Some((name, value)) = header.split_once(':') else {
            return Err(usage(format!("`-H {header}` has no value, write `-H 'Name: value'`")));
        };
        let (name, value) = (name.trim(), value.trim());
        let joint = if name.eq_ignore_ascii_case("cookie") { "; " } else { ", " };
        match headers.iter_mut().find(|(known, _)| known.eq_ignore_ascii_case(name)) {
            Some((_, values)) => values.push_str(&format!("{joint}{value}")),
            None => headers.push((name.to_owned(), value.to_owned())),
        }
    }
    Ok(headers)
}

/// The line of the body, if there is one.
fn body(args: &Request) -> Result<Option<String>, Failure> {
    if let Some(path) = &args.body_file {
        let name = path.to_string_lossy();
        std::fs::metadata(path).map_err(|error| usage(format!("`-D {name}`: {error}")))?;
        return Ok(Some(format!("body: {{file: {}}}", scalar(&name))));
    }
    if !args.parts.is_empty() {
        let parts = args.parts.iter().map(|text| part(text)).collect::<Result<Vec<_>, _>>()?;
        return Ok(Some(format!("multipart: {{{}}}", parts.join(", "))));
    }
    let bare = args.method.is_none() && args.content_type.is_none();
    match &args.body {
        Some(text) if bare && habits::is_span(text) => Err(usage(format!(
            "`-d {text}` is a body here; write `-z {text}` for how long, or add `-m POST`"
        ))),
        Some(text)
            if bare && text.strip_prefix('@').is_some_and(|file| Path::new(file).is_file()) =>
        {
            Err(usage(format!("`-d {text}` would send this text, `-D` sends what a file holds")))
        }
        body => Ok(body.as_ref().map(|text| format!("body: {}", quoted(text)))),
    }
}

/// A part as curl writes it: `name=value`, `name=@file`, `name=@file;type=image/png`.
fn part(text: &str) -> Result<String, Failure> {
    let wrong = || usage(format!("`-F {text}` is no part: write `name=value` or `name=@file`"));
    let (name, value) = text.split_once('=').ok_or_else(wrong)?;
    let Some(file) = value.strip_prefix('@') else {
        return Ok(format!("{}: {}", scalar(name), quoted(value)));
    };
    let fields = format!("file={file}");
    let fields = fields.split(';').map(|field| field.split_once('=').ok_or_else(wrong));
    let fields =
        fields.map(|field| field.map(|(key, of)| format!("{}: {}", key.trim(), scalar(of))));
    Ok(format!("{}: {{{}}}", scalar(name), fields.collect::<Result<Vec<_>, _>>()?.join(", ")))
}

/// Text that YAML reads back as it is, without holes; between quotes unless it is a plain address.
fn quoted(text: &str) -> String {
    let is_address = text.starts_with('/') || text.starts_with("http");
    let plain = |c: char| c.is_ascii_alphanumeric() || "/:.-_~?=&%+".contains(c);
    if is_address && text.chars().all(plain) && !text.ends_with(':') {
        return text.to_owned();
    }
    scalar(&text.replace("${", "$${"))
}

/// Text between quotes, with whatever holes it has.
pub(crate) fn scalar(text: &str) -> String {
    let mut out = String::from("\"");
    for c in text.chars() {
        match c {
            '"' | '\\' => out.extend(['\\', c]),
            '\n' => out.push_str("\\n"),
            '\t' => out.push_str("\\t"),
            ' '..='~' | '\u{a1}'..='\u{d7ff}' | '\u{10000}'..
                if !"\u{2028}\u{2029}".contains(c) =>
            {
                out.push(c);
            }
            c => out.push_str(&format!("\\u{:04X}", u32::from(c))),
        }
    }
    out + "\""
}
