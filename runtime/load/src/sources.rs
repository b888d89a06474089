//! The addresses of this machine that load comes from, as k6's `--local-ips` has them: one for each
//! VU in turn.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// More would only say that a mask is wrong.
const MOST: u128 = 1 << 16;

/// At least one address, or none where the machine chooses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sources(Vec<IpAddr>);

impl FromStr for Sources {
    type Err = String;

    /// Reads `10.0.0.2`, `10.0.0.2-10.0.0.9`, `10.0.1.0/28`, or several of those with commas
    /// between, and finds out whether this machine has them all.
    fn from_str(text: &str) -> Result<Self, String> {
        let mut all = Vec::new();
        for part in text.split(',').map(str::trim) {
            let wrong = || {
                format!(
                    "`{part}` is no address, write `10.0.0.2`, `10.0.0.2-10.0.0.9` or `10.0.0.0/28`"
                )
            };
            let ip = |text: &str| text.trim().parse::<IpAddr>().map_err(|_| wrong());
            let (first, last) = if let Some((first, last)) = part.split_once('-') {
                (ip(first)?, ip(last)?)
            } else if let Some((net, bits)) = part.split_once('/') {
                range(ip(net)?, bits.parse().map_err(|_| wrong())?).ok_or_else(wrong)?
            } else {
                (ip(part)?, ip(part)?)
            };
            let (from, to) = (number(first), number(last));
            if first.is_ipv4() != last.is_ipv4() || from > to {
                return Err(wrong());
            }
            if to - from >= MOST - all.len() as u128 {
                return Err(format!("`{text}` has more than {MOST} addresses"));
            }
            all.extend((from..=to).map(|number| address(number, first.is_ipv4())));
        }
        let missing =
            all.iter().find_map(|ip| UdpSocket::bind((*ip, 0)).err().map(|why| (ip, why)));
        match missing {
            Some((ip, why)) => Err(format!("no load can come from {ip}: {why}")),
            None => Ok(Self(all)),
        }
    }
}

impl Sources {
    /// Where the connections of a VU come from.
    pub(crate) fn of(&self, vu: u64) -> Option<IpAddr> {
        let place = vu.checked_rem(self.0.len() as u64)?;
        self.0.get(place as usize).copied()
    }

    /// How many times the ports of one address there are.
    pub(crate) fn count(&self) -> u64 {
        self.0.len().max(1) as u64
    }
}

fn number(ip: IpAddr) -> u128 {
    match ip {
        IpAddr::V4(ip) => u128::from(ip.to_bits()),
        IpAddr::V6(ip) => ip.to_bits(),
    }
}

fn address(number: u128, is_v4: bool) -> IpAddr {
    if is_v4 {
        Ipv4Addr::from_bits(number as u32).into()
    } else {
        Ipv6Addr::from_bits(number).into()
    }
}

/// The first and the last address of a net that hosts may have.
fn range(net: IpAddr, bits: u32) -> Option<(IpAddr, IpAddr)> {
    let host_bits = (if net.is_ipv4() { 32_u32 } else { 128 }).checked_sub(bits)?;
    let hosts = u128::MAX.checked_shr(128 - host_bits).unwrap_or(0);
    let first = number(net) & !hosts;
    // The ends of an IPv4 net are its name and everybody in it.
    let ends = u128::from(net.is_ipv4() && host_bits > 1);
    let [first, last] = [first + ends, first + hosts - ends];
    Some((address(first, net.is_ipv4()), address(last, net.is_ipv4())))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<String>, String> {
        Sources::from_str(text).map(|all| all.0.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn addresses_ranges_and_nets() {
        assert_eq!(read("127.0.0.9").unwrap(), ["127.0.0.9"]);
        assert_eq!(
            read("127.0.0.2-127.0.0.3, 127.1.0.0/30").unwrap(),
            ["127.0.0.2", "127.0.0.3", "127.1.0.1", "127.1.0.2"]
        );
        assert_eq!(read("127.1.0.4/31").unwrap(), ["127.1.0.4", "127.1.0.5"]);
        for (text, expected) in [
            ("", "is no address"),
            ("127.0.0.3-127.0.0.2", "is no address"),
            ("127.0.0.0/33", "is no address"),
            ("127.0.0.1-::1", "is no address"),
            ("127.0.0.0/8", "more than 65536"),
            ("::/0", "more than 65536"),
            ("192.0.2.1", "no load can come from 192.0.2.1"),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }

    #[test]
    fn vus_take_turns() {
        let sources = Sources::from_str("127.0.0.2-127.0.0.4").unwrap();
        let of = |vu| sources.of(vu).map(|ip| ip.to_string());
        assert_eq!((of(1), of(4)), (Some("127.0.0.3".to_owned()), Some("127.0.0.3".to_owned())));
        assert_eq!((Sources::default().of(1), Sources::default().count()), (None, 1));
    }
}
