//! Whom a certificate names, and whose a disk is.

use std::fmt;

use hyperscale_core::ids::{ClusterId, NodeId};
use rustls::pki_types::CertificateDer;
use serde::{Deserialize, Serialize};

/// `.internal` is never delegated, so no public authority certifies a name below it.
const DOMAIN: &str = "hyperscale.internal";

/// One node of one cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Subject {
    /// The cluster.
    pub cluster: ClusterId,
    /// The role.
    pub role: RoleName,
    /// The node.
    pub node: NodeId,
}

/// What a node is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RoleName {
    /// Takes jobs.
    Gate,
    /// Schedules a datacenter.
    Manager,
    /// Generates load.
    Worker,
}

impl Subject {
    /// The name that its certificate has.
    pub fn name(self) -> String {
        format!("{}.{}.{}.{DOMAIN}", self.node, self.role, self.cluster)
    }

    /// Whom a certificate names; nobody, if it names several. Says nothing of who signed it.
    pub fn of(certificate: &CertificateDer<'_>) -> Option<Self> {
        let parsed = webpki::EndEntityCert::try_from(certificate).ok()?;
        let mut named = parsed.valid_dns_names().filter_map(Self::named);
        named.next().filter(|_| named.next().is_none())
    }

    /// Whether a host's name would pass for a node's.
    pub fn is_reserved(host: &str) -> bool {
        host.trim_end_matches('.').to_ascii_lowercase().ends_with(DOMAIN)
    }

    fn named(name: &str) -> Option<Self> {
        let labels: Vec<_> = name.strip_suffix(DOMAIN)?.split('.').collect();
        let [node, role, cluster, ""] = labels[..] else { return None };
        let mut roles = [RoleName::Gate, RoleName::Manager, RoleName::Worker].into_iter();
        Some(Self {
            cluster: ClusterId::new(cluster.strip_prefix('c')?.parse().ok()?),
            role: roles.find(|one| one.to_string() == role)?,
            node: NodeId::new(node.strip_prefix('n')?.parse().ok()?),
        })
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} of cluster {}", self.role, self.node, self.cluster)
    }
}

impl fmt::Display for RoleName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Gate => "gate",
            Self::Manager => "manager",
            Self::Worker => "worker",
        })
    }
}
