//! `cluster init`, `join`, `replace` and `show`: the state directory of one gate or manager,
//! offline.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::Duration;

use hyperscale_core::gate::Backup;
use hyperscale_core::ids::{ClusterId, DiskId, NodeId};
use hyperscale_core::wire::frame::MAGIC;
use hyperscale_runtime::config::{self, VoterFile};
use hyperscale_runtime::formation::{self, Founded, Founding, Standing};
use hyperscale_runtime::transport::Dial;
use hyperscale_runtime::trust::{RoleName, Subject};

use super::upgrade;
use crate::args::{Formation, Remote};
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

/// How long a peer has to show that it runs.
const PATIENCE: Duration = Duration::from_millis(500);

/// What a file says of its node.
struct Voter {
    owner: Subject,
    dir: PathBuf,
    peers: Vec<Dial>,
}

/// Does what is asked.
///
/// # Errors
/// Exit 104; nothing was changed unless the message says so.
pub(crate) async fn perform(
    action: &Formation,
    remote: &Remote,
    json: bool,
) -> Result<Exit, Failure> {
    let lines = match action {
        Formation::Backup { file } => return super::saving::backup(remote, file).await,
        Formation::Upgrade { finalize } => return upgrade::show(remote, *finalize, json).await,
        Formation::Settings { replace_after } => {
            return upgrade::settings(remote, replace_after.map(|span| span.0), json).await;
        }
        Formation::Init { config } => founded(config, Founding::Init)?,
        Formation::Join { config } => founded(config, Founding::Join)?,
        Formation::Replace { config, disk } => founded(config, Founding::Replace(*disk))?,
        Formation::Show { config } => shown(&voter(config)?)?,
    };
    for line in lines {
        output::line(line)?;
    }
    Ok(Exit::Ok)
}

fn voter(config: &Path) -> Result<Voter, Failure> {
    let (cluster, role, node, dir, peers) =
        match config::read_voter(config).map_err(Failure::invalid)? {
            VoterFile::Gate(file) => {
                let peers = file.dials();
                (file.cluster, RoleName::Gate, file.node, file.state_dir, peers)
            }
            VoterFile::Manager(file) => {
                let peers = file.dials();
                (file.cluster, RoleName::Manager, file.node, file.state_dir, peers)
            }
        };
    let owner = Subject { cluster: ClusterId::new(cluster), role, node: NodeId::new(node) };
    Ok(Voter { owner, dir, peers })
}

fn founded(config: &Path, how: Founding) -> Result<Vec<String>, Failure> {
    let Voter { owner, dir, peers } = voter(config)?;
    if how != Founding::Init && peers.is_empty() {
        let message = format!("{}: no peers to join are configured", config.display());
        return Err(Failure::invalid(message));
    }
    if how == Founding::Init
        && let Some(Dial { node, addr }) = peers.iter().find(|peer| is_running(peer))
    {
        return Err(Failure::invalid(format!(
            "peer {node} runs at {addr}, and `init` would found a second group beside it; nothing \
             was changed. A node that lost its state takes `cluster replace`, a new one `cluster \
             join`. For a new group, stop its peers first"
        )));
    }
    let founded = match (how, owner.role) {
        (Founding::Init, RoleName::Gate) => formation::found_from(&dir, owner, Backup::blank()),
        _ => formation::found(&dir, owner, how),
    };
    let Founded { disk, group } = founded.map_err(Failure::invalid)?;
    let mut lines = vec![format!("{}: {owner}, disk {disk}", dir.display())];
    lines.push(match (how, group) {
        (Founding::Init, Some(group)) => format!("founded group {group} with this node alone"),
        (Founding::Replace(lost), _) => format!("joins in the place of disk {lost} once started"),
        (Founding::Init | Founding::Join, _) => "joins its peers once started".to_owned(),
    });
    Ok(lines)
}

/// Peers that are found by SRV records are not asked: a node that meets them withdraws then.
fn is_running(peer: &Dial) -> bool {
    let mut found = peer.addr.trim_start_matches("dns://").to_socket_addrs().into_iter().flatten();
    found.any(|addr| greets(addr).unwrap_or(false))
}

/// A proxy accepts connections whether anybody is behind it or not; a node answers: with its
/// greeting, or with an alert of TLS.
fn greets(addr: SocketAddr) -> io::Result<bool> {
    let mut stream = TcpStream::connect_timeout(&addr, PATIENCE)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.write_all(&[0; 8])?;
    let mut first = MAGIC.map(|_| 0);
    stream.read_exact(&mut first)?;
    Ok(first == MAGIC || first.starts_with(&[0x15, 3]))
}

fn shown(voter: &Voter) -> Result<Vec<String>, Failure> {
    let Voter { owner, dir, .. } = voter;
    let Some(standing) = formation::standing(dir, *owner).map_err(Failure::invalid)? else {
        return Err(Failure::invalid(format!("{} holds no state of {owner}", dir.display())));
    };
    let Standing { disk, running, group, joins, term, vote, membership, last } = standing;
    let running = if running { ", running" } else { "" };
    let mut lines = vec![format!("{}: {owner}, disk {disk}{running}", dir.display())];
    match (group, joins) {
        (Some(group), _) => lines.push(format!("group       {group}")),
        (None, Some(Some(lost))) => lines.push(format!("joining in the place of disk {lost}")),
        (None, _) => lines.push("joining".to_owned()),
    }
    lines.push(format!("term        {term}, voted for {}", named(vote)));
    lines.push(format!("last entry  {last}"));
    let voters = membership.voters.iter().map(|member| ("voter", member));
    let learners = membership.learners.iter().map(|member| ("learner", member));
    for (kind, member) in voters.chain(learners) {
        lines.push(format!("{kind:<11} {}, disk {}", member.node, member.disk));
    }
    Ok(lines)
}

fn named(disk: Option<DiskId>) -> String {
    disk.map_or("nobody".to_owned(), |disk| format!("disk {disk}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(dir: &Path, peers: &str) -> PathBuf {
        let path = dir.join("manager.toml");
        let text = format!(
            "cluster = 1\nnode = 2\ndatacenter = \"dc\"\nlisten = \"127.0.0.1:1\"\n\
             state_dir = {:?}\n{peers}",
            dir.join("state")
        );
        std::fs::write(&path, text).expect("written");
        path
    }

    const PEERS: &str =
        "peers = [{node = 2, addr = \"127.0.0.1:2\"}, {node = 3, addr = \"127.0.0.1:3\"}]\n";

    fn show(config: &Path) -> Vec<String> {
        shown(&voter(config).expect("valid")).expect("shown")
    }

    #[test]
    fn init_founds_once_and_show_tells() {
        let dir = tempfile::tempdir().expect("a folder");
        let config = file(dir.path(), PEERS);
        let failure = shown(&voter(&config).expect("valid")).expect_err("empty");
        assert!(failure.message.contains("holds no state of manager n2 of cluster c1"));
        let lines = founded(&config, Founding::Init).expect("founded");
        assert!(lines[0].contains("manager n2 of cluster c1, disk d"), "{lines:?}");
        assert!(lines[1].starts_with("founded group g"), "{lines:?}");
        let again = founded(&config, Founding::Init).expect_err("twice");
        assert_eq!(again.exit, Exit::Invalid);
        assert!(again.message.contains("not empty"), "{again}");
        let shown = show(&config);
        assert_eq!(shown[0], lines[0]);
        assert!(shown[1].starts_with("group       g"), "{shown:?}");
        assert_eq!(shown[2..4], ["term        t0, voted for nobody", "last entry  i0"]);
        assert!(shown[4].starts_with("voter       n2, disk d"), "{shown:?}");
    }

    #[test]
    fn joining_needs_peers_and_says_whose_place_is_taken() {
        let dir = tempfile::tempdir().expect("a folder");
        let alone = founded(&file(dir.path(), ""), Founding::Join).expect_err("nobody");
        assert!(alone.message.contains("no peers"), "{alone}");
        let config = file(dir.path(), PEERS);
        let lines = founded(&config, Founding::Replace(DiskId::new(7))).expect("written");
        assert_eq!(lines[1], "joins in the place of disk d7 once started");
        assert_eq!(show(&config)[1], "joining in the place of disk d7");
    }

    #[test]
    fn a_worker_has_nothing_to_found() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("worker.toml");
        std::fs::write(&path, "cluster = 1\nnode = 2\nmanagers = []\n").expect("written");
        let failure = founded(&path, Founding::Init).expect_err("stateless");
        assert!(failure.message.contains("not the file of a gate or a manager"), "{failure}");
    }
}
