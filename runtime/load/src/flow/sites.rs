//! The hosts that a run may ask: first that of its base URL, then every other that its steps name,
//! those of rows that give whole addresses, and all others of the plan.
//!
//! A link of a response is followed to these and nowhere else: no target sends the load to somebody
//! who is not in the plan. Opens nothing.

use hyperscale_core::plan::{Piece, Slice};

use super::link::{self, LinkError};
use crate::http::target::{Target, TargetError};

/// At least one host.
#[derive(Debug, Clone)]
pub(crate) struct Sites {
    all: Vec<Target>,
    /// How many of them the base URL and the steps name.
    steady: usize,
    /// Whether a step goes below the base URL, or may.
    asks_base: bool,
}

impl Sites {
    /// What a slice names.
    ///
    /// # Errors
    /// The first address that is none.
    pub(crate) fn named(slice: &Slice, base_url: &str) -> Result<Self, TargetError> {
        let mut sites = Self { all: vec![Target::parse(base_url)?], steady: 1, asks_base: false };
        let targets = slice.workflow.requests().filter_map(|step| step.target.0.first());
        for target in targets.clone() {
            match target {
                Piece::Text(text) if !text.starts_with('/') => sites.add(text.as_bytes())?,
                _ => sites.asks_base = true,
            }
        }
        sites.steady = sites.all.len();
        for target in targets {
            let Piece::Row { source, column } = target else { continue };
            let source = slice.data.get(usize::from(*source));
            let links = source.into_iter().flat_map(|source| source.column(usize::from(*column)));
            for link in links {
                sites.add(link.as_bytes())?;
            }
        }
        // The shop inside has an address of its own, and no link leads there from outside.
        for host in slice.hosts.iter().filter(|host| *host != "demo") {
            sites.add(host.as_bytes())?;
        }
        Ok(sites)
    }

    /// These.
    #[cfg(test)]
    pub(crate) fn of_urls(urls: &[&str]) -> Self {
        let all: Vec<_> = urls.iter().map(|url| Target::parse(url).unwrap()).collect();
        Self { steady: all.len(), all, asks_base: true }
    }

    fn add(&mut self, address: &[u8]) -> Result<(), TargetError> {
        if let Err(LinkError::Elsewhere(host)) = self.of(address) {
            let scheme = if host.starts_with("//") { "http:" } else { "" };
            self.all.push(Target::parse(&format!("{scheme}{host}"))?);
        }
        Ok(())
    }

    /// Which of them an address leads to; `None` if it names no host.
    ///
    /// # Errors
    /// The host of an address that is none of them.
    pub(crate) fn of(&self, address: &[u8]) -> Result<Option<usize>, LinkError> {
        let Some(host) = link::host(address) else { return Ok(None) };
        let place = self.all.iter().position(|site| link::is_own(host, site));
        let elsewhere = || LinkError::Elsewhere(String::from_utf8_lossy(host).into_owned());
        place.map(Some).ok_or_else(elsewhere)
    }

    /// All of them.
    pub(crate) fn all(&self) -> &[Target] {
        &self.all
    }

    /// Whether a host is one of the base URL and the steps, not only of rows or links.
    pub(crate) fn is_steady(&self, place: usize) -> bool {
        place < self.steady
    }

    /// Those that every iteration asks.
    pub(crate) fn steady(&self) -> &[Target] {
        &self.all[usize::from(!self.asks_base && self.steady > 1)..self.steady]
    }
}
