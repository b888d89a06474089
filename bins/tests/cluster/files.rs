//! Configuration files of a cluster's nodes, and plans.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::Path;

use sim::scenario::load::{PAUSE, datacenter, named};
use sim::scenario::{DRIFT_PPM, Group, Load, Node, REPLACE_WAIT, RESULT_GRACE, TTL, Topology};

/// The number of a node in every file.
pub(crate) fn number(node: Node) -> u64 {
    match node {
        Node::Gate(n) => 1 + u64::from(n),
        Node::Manager(dc, n) => 100 * (u64::from(dc) + 1) + u64::from(n),
        Node::Worker(dc, n) => 1_000 * (u64::from(dc) + 1) + u64::from(n),
    }
}

/// Where everybody listens.
#[derive(Debug, Default)]
pub(crate) struct Places {
    /// Gates for clients.
    pub(crate) api: BTreeMap<Node, SocketAddr>,
    /// Gates for gates; managers for managers, gates and workers.
    pub(crate) nodes: BTreeMap<Node, SocketAddr>,
}

/// The node of this number among these.
pub(crate) fn numbered(topology: Topology, wanted: u64) -> Option<Node> {
    topology.nodes().into_iter().find(|node| number(*node) == wanted)
}

/// Whether clusters do without TLS and tokens: to see what those cost.
pub(crate) fn is_plain() -> bool {
    std::env::var_os("HYPERSCALE_PLAIN").is_some()
}

/// A node's file.
pub(crate) fn config(topology: Topology, node: Node, places: &Places, dir: &Path) -> String {
    let state = dir.join(node.to_string());
    let mut text = format!("cluster = 7\nnode = {}\n", number(node));
    if is_plain() {
        text += "insecure = true\n";
    } else {
        let [ca, cert, key, root] =
            ["ca", "pem", "key", "token"].map(|kind| state.with_extension(kind));
        let root = if matches!(node, Node::Gate(_)) {
            format!(", root_token = {root:?}")
        } else {
            String::new()
        };
        let _ = writeln!(text, "tls = {{ca = {ca:?}, cert = {cert:?}, key = {key:?}{root}}}");
    }
    let lease = format!("lease = {{ttl_ms = {}, drift_ppm = {DRIFT_PPM}}}\n", TTL.as_millis());
    match node {
        Node::Gate(_) => {
            let _ = write!(
                text,
                "state_dir = {state:?}\napi = \"{}\"\nresult_grace_ms = {}\n",
                places.api[&node],
                RESULT_GRACE.as_millis()
            );
            if topology.gates > 1 {
                let listen = places.nodes[&node];
                let gates = topology.members(Group::Gates).into_iter();
                let gates: Vec<String> = gates.map(|gate| gate_peer(gate, places)).collect();
                let gates = gates.join(", ");
                let _ = write!(text, "listen = \"{listen}\"\npeers = [{gates}]\n");
            }
            for dc in 0..topology.datacenters {
                let managers = peers(topology.managers_of(dc), places);
                let name = datacenter(dc);
                let _ = write!(text, "[[datacenters]]\nname = {name:?}\nmanagers = {managers}\n");
            }
        }
        Node::Manager(dc, _) => {
            let _ = write!(
                text,
                "state_dir = {state:?}\ndatacenter = {:?}\nlisten = \"{}\"\n\
                 replace_wait_ms = {}\n{lease}",
                datacenter(dc),
                places.nodes[&node],
                REPLACE_WAIT.as_millis()
            );
            if topology.managers > 1 {
                let managers = peers(topology.managers_of(dc), places);
                let _ = writeln!(text, "peers = {managers}");
            }
        }
        Node::Worker(dc, _) => {
            let managers = peers(topology.managers_of(dc), places);
            let Topology { cores, room, .. } = topology;
            let _ = write!(
                text,
                "cores = {cores}\nroom_per_mille = {room}\nmanagers = {managers}\n{lease}"
            );
        }
    }
    text
}

fn peers(nodes: impl Iterator<Item = Node>, places: &Places) -> String {
    let peer = |node| format!("{{node = {}, addr = \"{}\"}}", number(node), places.nodes[&node]);
    format!("[{}]", nodes.map(peer).collect::<Vec<_>>().join(", "))
}

fn gate_peer(gate: Node, places: &Places) -> String {
    let (addr, api) = (places.nodes[&gate], places.api[&gate]);
    format!("{{node = {}, addr = \"{addr}\", api = \"{api}\"}}", number(gate))
}

/// A load as the text of a plan whose workflow is called like the key.
pub(crate) fn plan(key: &str, load: &Load, url: &str) -> String {
    let key = named(key);
    let names: Vec<String> = (0..load.datacenters).map(datacenter).collect();
    let datacenters = match names.is_empty() {
        true => String::new(),
        false => format!("datacenters: [{}]\n", names.join(", ")),
    };
    let Load { rate, seconds, vus, .. } = load;
    let (executor, pause) = match vus {
        0 => {
            (format!("constant-arrival-rate\n    rate: {rate}/s\n    max_vus: 120"), String::new())
        }
        _ => (format!("constant-vus\n    vus: {vus}"), format!("      - think: {PAUSE:?}\n")),
    };
    format!(
        "name: {key}\nbase_url: {url}\nindex_header: true\n{datacenters}workflows:\n  {key}:\n    \
         executor: {executor}\n    duration: {seconds}s\n    graceful_stop: 5s\n    \
         flow:\n      - {{name: hit, get: /, timeout: 5s}}\n{pause}"
    )
}
