//! Where a cluster lets load go. No plan can say this of itself: the gate that takes it writes it
//! in, and refuses what it can tell from the text. Workers ask again with the addresses they found.
//!
//! Does not do: resolve names, or see what lies behind a proxy.

use core::fmt;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use core::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::bounded::BoundedVec;
use crate::limits::TARGET_RULES_MAX;

/// Link-local addresses and the metadata services of clouds, which hand out a machine's
/// credentials, and sockets, which lead to its daemons.
const DENIED: [&str; 7] = [
    "169.254.0.0/16",
    "fe80::/10",
    "fd00:ec2::/32",
    "fd20:ce::254",
    "100.100.100.200",
    "168.63.129.16",
    "unix",
];
const NAME_BYTES_MAX: usize = 253;

/// The lists that hold for a job. A destination has to pass all of them.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Targets {
    /// Built in, the cluster's, the tenant's; without those that are empty.
    pub lists: BoundedVec<TargetList, 3>,
    /// A server of the process that makes the load, which no list is about.
    #[serde(skip)]
    pub exempt: Option<SocketAddr>,
}

/// What one party allows.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TargetList {
    /// If there are any, nothing else is allowed.
    pub allow: BoundedVec<TargetRule, TARGET_RULES_MAX>,
    /// Goes before `allow`.
    pub deny: BoundedVec<TargetRule, TARGET_RULES_MAX>,
}

/// `shop.example`, `*.example`, `10.0.0.0/8`, `*` or `unix`, perhaps with `:443` or `:8000-8999`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct TargetRule {
    hosts: Hosts,
    ports: (u16, u16),
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Hosts {
    Any,
    Sockets,
    Name(String),
    /// With its leading dot.
    Below(String),
    Net(IpAddr, u32),
}

/// What is known of where a connection to a host would lead.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lookup {
    /// Nothing yet: it is refused only if no address could save it.
    Pending,
    /// The resolver's answer.
    Resolved(IpAddr),
    /// The plan's own answer, for which an allowed name does not vouch.
    Given(IpAddr),
    /// A socket of the machine.
    Socket,
    /// A proxy knows.
    Hidden,
}

impl Targets {
    /// Whether load may go there.
    ///
    /// # Errors
    /// Why not, with the rule.
    pub fn check(&self, host: &str, port: u16, lookup: Lookup) -> Result<(), String> {
        let name = host.trim_end_matches('.').to_ascii_lowercase();
        let address = match lookup {
            Lookup::Resolved(address) | Lookup::Given(address) => Some(address),
            Lookup::Pending | Lookup::Hidden => name.parse().ok(),
            Lookup::Socket => None,
        };
        if address.is_some_and(|address| Some(SocketAddr::new(address, port)) == self.exempt) {
            return Ok(());
        }
        let address = address.map(reached);
        let covers = |rule: &TargetRule, allows: bool| {
            let is_named = !allows || !matches!(lookup, Lookup::Given(_) | Lookup::Socket);
            let is_host = match &rule.hosts {
                Hosts::Any => true,
                Hosts::Sockets => lookup == Lookup::Socket,
                Hosts::Name(whole) => is_named && name == *whole,
                Hosts::Below(end) => is_named && name.ends_with(end),
                Hosts::Net(net, bits) => address
                    .map_or(allows && lookup == Lookup::Pending, |of| is_within(of, *net, *bits)),
            };
            is_host && (rule.ports.0..=rule.ports.1).contains(&port)
        };
        let found = address.map(|address| address.to_string()).filter(|found| *found != name);
        let found = found.map_or_else(String::new, |found| format!(" ({found})"));
        let refuse =
            |why| Err(format!("this cluster sends no load to {host}:{port}{found}: {why}"));
        for TargetList { allow, deny } in &self.lists {
            if let Some(rule) = deny.iter().find(|rule| covers(rule, false)) {
                return refuse(format!("`{rule}` is denied"));
            }
            if !allow.is_empty() && !allow.iter().any(|rule| covers(rule, true)) {
                let all: Vec<_> = allow.iter().map(ToString::to_string).collect();
                return refuse(format!("it allows {}", all.join(", ")));
            }
        }
        Ok(())
    }
}

impl TargetRule {
    /// What every cluster denies, unless its own list allows it in the same words.
    pub fn built_in() -> impl Iterator<Item = Self> {
        DENIED.into_iter().filter_map(|rule| rule.parse().ok())
    }

    /// These ports of a machine, as others and as the machine itself reach them.
    pub fn of_machine(host: &str, ports: (u16, u16)) -> impl Iterator<Item = Self> {
        let all = [host, "127.0.0.0/8", "::1"].into_iter().filter_map(hosts);
        all.map(move |hosts| Self { hosts, ports })
    }
}

impl FromStr for TargetRule {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (host, ports) = split_port(text);
        let ports = ports.unwrap_or("0-65535");
        let (first, last) = ports.split_once('-').unwrap_or((ports, ports));
        let ports = first.parse().ok().zip(last.parse().ok()).filter(|(first, last)| first <= last);
        hosts(host).zip(ports).map(|(hosts, ports)| Self { hosts, ports }).ok_or_else(|| {
            format!(
                "`{text}` is no rule like shop.example, *.example:443, 10.0.0.0/8:8000-8999, \
                 [fd00::/8]:80, * or unix"
            )
        })
    }
}

impl fmt::Display for TargetRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let host = match &self.hosts {
            Hosts::Any => "*".to_owned(),
            Hosts::Sockets => "unix".to_owned(),
            Hosts::Name(name) => name.clone(),
            Hosts::Below(end) => format!("*{end}"),
            Hosts::Net(net, bits) if *bits == width(*net) => net.to_string(),
            Hosts::Net(net, bits) => format!("{net}/{bits}"),
        };
        let apart = if host.contains(':') { format!("[{host}]") } else { host.clone() };
        match self.ports {
            (0, u16::MAX) => f.write_str(&host),
            (first, last) if first == last => write!(f, "{apart}:{first}"),
            (first, last) => write!(f, "{apart}:{first}-{last}"),
        }
    }
}

impl TryFrom<String> for TargetRule {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<TargetRule> for String {
    fn from(rule: TargetRule) -> Self {
        rule.to_string()
    }
}

/// A host without brackets, and what follows its colon.
pub fn split_port(text: &str) -> (&str, Option<&str>) {
    match (text.strip_prefix('[').and_then(|rest| rest.split_once(']')), text.split_once(':')) {
        (Some((host, "")), _) => (host, None),
        (Some((host, rest)), _) => (host, Some(rest.strip_prefix(':').unwrap_or_default())),
        (None, Some((host, port))) if !port.contains(':') => (host, Some(port)),
        (None, _) => (text, None),
    }
}

fn hosts(text: &str) -> Option<Hosts> {
    let (net, bits) = text.split_once('/').map_or((text, None), |(net, bits)| (net, Some(bits)));
    if let Ok(net) = net.parse() {
        let bits = bits.map_or(Ok(width(net)), str::parse).ok()?;
        return (bits <= width(net)).then_some(Hosts::Net(net, bits));
    }
    let text = text.trim_end_matches('.').to_ascii_lowercase();
    // Without a letter it is a mistyped address, which would never match.
    let is_name = |name: &str| {
        name.len() <= NAME_BYTES_MAX
            && name.bytes().any(|byte| byte.is_ascii_alphabetic())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte))
    };
    match text.strip_prefix('*') {
        Some("") => Some(Hosts::Any),
        Some(end) => (end.starts_with('.') && is_name(end)).then(|| Hosts::Below(end.to_owned())),
        None if text == "unix" => Some(Hosts::Sockets),
        None => is_name(&text).then_some(Hosts::Name(text)),
    }
}

/// The address that the kernel connects to.
fn reached(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        other @ (IpAddr::V4(_) | IpAddr::V6(_)) => other,
    }
}

const fn width(address: IpAddr) -> u32 {
    if address.is_ipv4() { Ipv4Addr::BITS } else { Ipv6Addr::BITS }
}

fn is_within(address: IpAddr, net: IpAddr, bits: u32) -> bool {
    match (address, net) {
        (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros() >= bits,
        (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros() >= bits,
        (IpAddr::V4(_) | IpAddr::V6(_), _) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::Lookup::{Given, Hidden, Pending, Resolved, Socket};
    use super::*;

    fn targets(allow: &[&str], deny: &[&str]) -> Targets {
        let rules = |all: &[&str]| {
            all.iter().map(|rule| rule.parse().unwrap()).collect::<Vec<_>>().try_into().unwrap()
        };
        let list = TargetList { allow: rules(allow), deny: rules(deny) };
        Targets { lists: vec![list].try_into().unwrap(), exempt: None }
    }

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    #[test]
    fn rules_are_written_as_they_are_read() {
        for rule in ["*", "*:22", "*.a.b:1-9", "a", "10.0.0.0/8:80", "[fd00::/8]:80", "::1", "unix"]
        {
            assert_eq!(rule.parse::<TargetRule>().unwrap().to_string(), rule);
        }
        for rule in ["", "10.0.0/8", "10.0.0", "1.1.1.1/33", "*a", "a:9-1", "http://a", "[::1]80"] {
            assert!(rule.parse::<TargetRule>().is_err(), "{rule}");
        }
    }

    #[test]
    fn no_spelling_reaches_what_is_denied() {
        let all = targets(&[], &[&DENIED[..], &["127.0.0.0/8:7400", "*.prod"]].concat());
        for (host, lookup) in [
            ("169.254.169.254", Pending),
            ("169.254.169.254", Hidden),
            ("::ffff:169.254.169.254", Pending),
            ("2852039166", Resolved(ip("169.254.169.254"))),
            ("a", Given(ip("0.0.0.0"))),
            ("a", Socket),
            ("Shop.PROD.", Pending),
        ] {
            assert!(all.check(host, 7400, lookup).is_err(), "{host} {lookup:?}");
        }
        assert_eq!(all.check("127.0.0.1", 7399, Pending), Ok(()));
        assert_eq!(all.check("notprod", 80, Pending), Ok(()));
    }

    #[test]
    fn an_allowed_name_does_not_vouch_for_an_address_that_the_plan_gives_it() {
        let all = targets(&["shop:443", "10.0.0.0/8"], &[]);
        let allows = |host, port, lookup| all.check(host, port, lookup).is_ok();
        assert!(allows("shop", 443, Resolved(ip("8.8.8.8"))) && allows("shop", 443, Hidden));
        assert!(!allows("shop", 443, Given(ip("8.8.8.8"))) && !allows("shop", 443, Socket));
        assert!(!allows("shop", 80, Resolved(ip("8.8.8.8"))));
        assert!(allows("other", 80, Pending) && allows("other", 80, Given(ip("10.1.1.1"))));
        assert!(!allows("other", 80, Hidden) && !allows("11.0.0.1", 80, Pending));
    }
}
