//! How far an upgrade is, and the settings that all of a cluster agree on.

use hyperscale_core::api;
use hyperscale_core::directory::{Machine, Roster};
use hyperscale_core::format::Format;
use serde::{Deserialize, Serialize};

/// Who reads which formats of entries and snapshots, as each has said just now.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Upgrade {
    /// What the gates write. Builds that read it can be mixed and swapped back.
    pub agreed: Format,
    /// The newest that the build of this gate reads.
    pub newest: Format,
    /// Every gate and manager, and every machine that may become one.
    pub readers: Vec<Reader>,
}

/// One of them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reader {
    /// `gate`, `manager` or `spare`.
    pub role: String,
    /// Its number.
    pub node: u64,
    /// Its machine; absent in a cluster of files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// What its group writes; absent if it did not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agreed: Option<Format>,
    /// The newest that it reads; likewise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newest: Option<Format>,
}

/// What holds for all machines of a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// A machine that is silent for so long loses its seats to a spare.
    pub replace_after_seconds: u64,
}

impl Upgrade {
    pub(in crate::api) fn of(agreed: Format, readers: &[api::Reader], roster: &Roster) -> Self {
        let line = |api::Reader { node, tier, formats }: &api::Reader| {
            let seat = |one: &Machine| tier.and_then(|tier| one.seat(tier)).map(|seat| seat.node);
            let machine =
                roster.machines.iter().find(|(id, one)| seat(one).unwrap_or(**id) == *node);
            Reader {
                role: tier.map_or("spare".to_owned(), |tier| tier.to_string()),
                node: node.get(),
                machine: machine.map(|(_, machine)| machine.name.to_string()),
                agreed: formats.map(|of| of.agreed),
                newest: formats.map(|of| of.newest),
            }
        };
        Self { agreed, newest: Format::NEWEST, readers: readers.iter().map(line).collect() }
    }

    /// Those who keep it from being finalized.
    pub fn behind(&self) -> impl Iterator<Item = &Reader> {
        self.readers.iter().filter(|reader| reader.newest < Some(self.newest))
    }

    /// The same in words, with what to do.
    pub fn obstacles(&self) -> String {
        let mut names = Vec::new();
        for Reader { role, node, machine, .. } in self.behind() {
            let name = machine.clone().unwrap_or_else(|| format!("{role} n{node}"));
            if !names.contains(&name) {
                names.push(name);
            }
        }
        format!(
            "{} did not say that it reads format {}: it has an older build, is down, or is out of \
             reach. Start it with the new build, or remove it",
            names.join(", "),
            self.newest
        )
    }
}
