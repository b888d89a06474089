//! How a folder becomes a machine's: by founding a cluster, or by joining one. Its state is written
//! last, so whatever fails before leaves it as it was.

use std::fs::{self, File};
use std::io::{self, BufReader};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hyperscale_core::directory::{Address, Amendment, Machine, Name, Token};
use hyperscale_core::gate::Backup;
use hyperscale_core::ids::{Boot, ClusterId};

use super::gates::{Gates, Miss};
use super::{AgentError, Folder, State, liaison, tenure};
use crate::api::machines::{self, Issued, Joined, Joining};
use crate::api::view;
use crate::files::Shelf;
use crate::node::{FILES, NodeError};
use crate::store::Disk;
use crate::trust::{Authority, Identity, RoleName, Secret, Subject};
use crate::{backup, boot, clock, formation};

const REPLACE_AFTER: Duration = Duration::from_mins(10);

/// A machine that has no cluster yet.
#[derive(Clone, Debug)]
pub struct Newcomer {
    /// It gets a number behind it if that is taken.
    pub name: Name,
    /// Where its load comes from.
    pub datacenter: Name,
    /// Where others reach it.
    pub address: Address,
    /// Where it listens.
    pub listen: IpAddr,
    /// It is never to have a seat.
    pub only_works: bool,
}

/// A cluster that is to be.
#[derive(Clone, Debug)]
pub struct Founding {
    /// What signs its certificates.
    pub authority: Authority,
    /// Its first tokens.
    pub tokens: Vec<(Name, Token)>,
    /// A machine that is silent for so long loses its seats; else as in the origin, or by default.
    pub replace_after: Option<Duration>,
    /// What it goes on from.
    pub origin: Origin,
}

/// The jobs and policies that a cluster begins with. Machines and tokens are never taken over.
#[derive(Clone, Debug)]
pub enum Origin {
    /// None.
    Nothing,
    /// Those of a backup.
    File(PathBuf),
    /// Those on the disk of the gate that this machine has had.
    Remains(Box<State>),
}

impl Newcomer {
    /// Founds a cluster, of which this is the only machine.
    ///
    /// # Errors
    /// [`AgentError`]; the folder is the machine that it was, if any.
    pub async fn found(self, folder: &Folder, founding: Founding) -> Result<State, AgentError> {
        let Founding { authority, tokens, replace_after, origin } = founding;
        let mut from = origin.ledger(folder).await?;
        from.index = from.index.next();
        let secret = Secret::draw(authority.pin()?);
        let machine = Machine::new(self.name, self.datacenter, self.address.clone(), false);
        let directory = &mut from.ledger.directory;
        let before = Some(directory.replace_after).filter(|span| !span.is_zero());
        let replace_after = replace_after.or(before).unwrap_or(REPLACE_AFTER);
        let founded = directory.founded(from.index, (machine, secret.hash()), replace_after);
        let objected =
            |why| AgentError::Refused { gate: "its gate".to_owned(), why: format!("{why}") };
        *directory = founded.map_err(objected)?;
        for (name, token) in tokens {
            directory.apply(from.index, &Amendment::Grant(name, token)).map_err(objected)?;
        }
        let roster = directory.roster.clone();
        let (id, own) = roster.machines.iter().next().ok_or(AgentError::NoGate)?;
        // Short enough for people, and for JSON.
        let cluster = ClusterId::new(boot::entropy() >> 32);
        let issued = machines::issue(&authority, cluster, *id, own)?;
        let gate = own.gate.ok_or(AgentError::NoGate)?.node;
        let (machine, address, listen, seeds) = (*id, self.address, self.listen, Vec::new());
        let state = State { cluster, machine, secret, address, listen, seeds, roster, issued };
        let gate = state.subject(RoleName::Gate, gate);
        // A key that does not go with a given certificate shows only here.
        state.issued.nodes.get(&gate.node).map(|of| Identity::new(gate, of)).transpose()?;
        let dir = folder.of(gate);
        formation::found_from(&dir, gate, from)?;
        tenure::mark_formed(&dir)?;
        origin.bring_archives(folder, &dir.join(FILES))?;
        folder.write(&state)?;
        Ok(state)
    }

    /// Asks a gate at one of `seeds`, `host:port`, to let it in, until one answers.
    ///
    /// # Errors
    /// [`AgentError::Refused`], or the folder cannot be written.
    pub async fn join(
        self,
        folder: &Folder,
        seeds: Vec<String>,
        token: Secret,
    ) -> Result<State, AgentError> {
        let Self { name, datacenter, address, listen, only_works } = self;
        let (secret, gates) = (Secret::draw(token.pin()), Gates::new(token)?);
        let (name, datacenter) = (name.into_string(), datacenter.into_string());
        let joining = Joining {
            name,
            datacenter,
            address: address.clone(),
            only_works,
            secret: secret.hash(),
        };
        let mut told = Vec::new();
        for gate in seeds.iter().cycle() {
            match gates.call(format!("https://{gate}/v1/machines"), Some(&joining)).await {
                Ok(Joined { cluster, machine, roster }) => {
                    let (seeds, issued) = (seeds.clone(), Issued::default());
                    let state =
                        State { cluster, machine, secret, address, listen, seeds, roster, issued };
                    folder.write(&state)?;
                    return Ok(state);
                }
                Err(miss) if miss.is_final() => {
                    return Err(AgentError::Refused { gate: gate.clone(), why: miss.why });
                }
                Err(Miss { why, .. }) if !told.contains(&gate) => {
                    tracing::warn!(gate, why, "no gate lets this machine in yet; it keeps asking");
                    told.push(gate);
                }
                Err(_) => tokio::time::sleep(liaison::EVERY).await,
            }
        }
        Err(AgentError::Refused { gate: "nobody".to_owned(), why: "no gate is named".to_owned() })
    }
}

impl Origin {
    async fn ledger(&self, folder: &Folder) -> Result<Backup, AgentError> {
        let backup = match self {
            Self::Nothing => return Ok(Backup::blank()),
            Self::File(path) => read(path, None)?,
            Self::Remains(old) => {
                refuse_alive(old).await?;
                let (dir, gate) = gate_of(folder, old)?;
                let (disk, recovered) = Disk::look(&dir, gate)?.ok_or(AgentError::NoGate)?;
                let boot = Boot { disk, ..boot::draw() };
                let backup =
                    Backup::salvaged(gate.node, boot, recovered).map_err(NodeError::from)?;
                // It had a seat, and was never told anything.
                if backup.ledger.directory.roster.machines.is_empty() {
                    return Err(AgentError::NoGate);
                }
                backup
            }
        };
        Ok(backup.reincarnated(clock::wall()))
    }

    fn bring_archives(&self, folder: &Folder, to: &Path) -> Result<(), AgentError> {
        let failed = |error| AgentError::File { path: to.to_owned(), error };
        let shelf = Shelf::open(to).map_err(failed)?;
        match self {
            Self::Nothing => Ok(()),
            Self::File(path) => read(path, Some(&shelf)).map(drop),
            Self::Remains(old) => {
                let mut files =
                    fs::read_dir(gate_of(folder, old)?.0.join(FILES)).into_iter().flatten();
                let link = |file: io::Result<fs::DirEntry>| {
                    file.and_then(|file| fs::hard_link(file.path(), to.join(file.file_name())))
                };
                files.try_for_each(link).map_err(failed)
            }
        }
    }
}

fn read(path: &Path, shelf: Option<&Shelf>) -> Result<Backup, AgentError> {
    let read = File::open(path).and_then(|file| backup::read(BufReader::new(file), shelf));
    read.map_err(|error| AgentError::File { path: path.to_owned(), error })
}

fn gate_of(folder: &Folder, state: &State) -> Result<(PathBuf, Subject), AgentError> {
    let seat = state.own().and_then(|own| own.gate).ok_or(AgentError::NoGate)?;
    let subject = state.subject(RoleName::Gate, seat.node);
    Ok((folder.of(subject), subject))
}

/// A second cluster beside one that works helps nobody.
async fn refuse_alive(old: &State) -> Result<(), AgentError> {
    let gates = Gates::new(old.secret.clone())?;
    for gate in old.gates() {
        let view = gates.call::<view::Machines>(format!("{gate}/v1/machines"), None::<&()>).await;
        if view.is_ok_and(|view| view.has_quorum) {
            return Err(AgentError::Alive(old.cluster));
        }
    }
    Ok(())
}
