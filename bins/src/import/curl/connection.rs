//! Flags about how curl connects. A plan says that once, for all its requests.

use std::path::Path;

use super::flags::Flags;
use super::payload::seen_from;
use crate::import::draft::Draft;
use crate::import::json::Json;

/// Gives the draft the options for a request to `base`. Files are named from `folder`.
pub(super) fn add(flags: &Flags, base: &str, folder: &Path, draft: &mut Draft) {
    let switches = [
        ("insecure", "insecure_skip_tls_verify", Json::Bool(true)),
        ("http1.1", "http_version", Json::Number("1.1".to_owned())),
        ("http2-prior-knowledge", "http_version", 2.into()),
        ("tlsv1.3", "tls_version", "tls1.3".into()),
        ("ipv4", "dns", Json::pair("policy", "only_ipv4".into())),
        ("ipv6", "dns", Json::pair("policy", "only_ipv6".into())),
    ];
    for (_, name, value) in switches.into_iter().filter(|(flag, ..)| flags.has(flag)) {
        draft.set(name, value);
    }
    if let Some(file) = flags.last("cacert") {
        draft.set("tls_ca", Json::Text(seen_from(folder, &file)));
    }
    if let Some(cert) = flags.last("cert") {
        // What follows a colon is the password of the key.
        let cert = seen_from(folder, cert.split(':').next().unwrap_or_default());
        let key = flags.last("key").map_or(cert.clone(), |key| seen_from(folder, &key));
        let identity = Json::texts(&[("cert".to_owned(), cert), ("key".to_owned(), key)]);
        draft.set("tls_auth", Json::List(vec![identity]));
    }
    proxy(flags, draft);
    let host = base.split_once("://").map_or(base, |(_, host)| host);
    let socket = flags.last("unix-socket").map(|path| format!("unix:{path}"));
    let mut hosts = Vec::from_iter(socket.map(|socket| (host.to_owned(), socket)));
    for rule in [flags.all("resolve"), flags.all("connect-to")].concat() {
        let mut parts = rule.trim_start_matches('+').splitn(3, ':');
        let [name, port, to] = [(); 3].map(|()| parts.next().unwrap_or_default());
        let name = if name.is_empty() { host.split(':').next().unwrap_or_default() } else { name };
        let to = to.split(',').next().unwrap_or_default().trim_end_matches(':');
        let to = to.strip_prefix('[').and_then(|to| to.strip_suffix(']')).unwrap_or(to);
        hosts.push((format!("{name}:{port}").trim_end_matches(':').to_owned(), to.to_owned()));
    }
    for (name, to) in hosts {
        draft.set("hosts", Json::pair(&name, Json::Text(to)));
    }
}

fn proxy(flags: &Flags, draft: &mut Draft) {
    let Some(proxy) = flags.last("proxy").filter(|proxy| !proxy.is_empty()) else { return };
    let (scheme, rest) = proxy.split_once("://").unwrap_or(("http", &proxy));
    let host = rest.rsplit('@').next().unwrap_or_default();
    let mut who = "";
    if host != rest || flags.has("proxy-user") {
        // A proxy is asked before there is a request, and so before there are secrets.
        who = "${env.PROXY_LOGIN:-user:password}@";
        draft.note("the proxy's `user:password` is taken from `-e PROXY_LOGIN=..`".to_owned());
    }
    draft.set("proxy", Json::Text(format!("{scheme}://{who}{host}")));
    if let Some(hosts) = flags.last("noproxy") {
        draft.set("no_proxy", Json::List(hosts.split(',').map(Json::from).collect()));
    }
}
