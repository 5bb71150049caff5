//! Owns what a run in progress disturbs on purpose.

use crate::name::{HaproxyName, HostName, NodeName};
use crate::subject::Subject;
use std::collections::BTreeSet;

/// The things whose state a run explains; none without a run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Expected {
    /// The members that it is changing.
    pub nodes: BTreeSet<NodeName>,
    /// The servers that it took out of use.
    pub servers: BTreeSet<HaproxyName>,
    /// The hosts whose HAProxy it stops or restarts.
    pub balancers: BTreeSet<HostName>,
    /// Whether it stops a keepalived or its HAProxy, so that a VIP moves or has no standby.
    pub moves_vips: bool,
}

impl Expected {
    /// Whether nothing is expected.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether `subject` is one of its servers.
    pub fn has_server(&self, subject: &Subject) -> bool {
        matches!(subject, Subject::Server { name, .. } if self.servers.iter().any(|it| it.as_str() == name.raw()))
    }

    /// Adds what `other` expects.
    pub fn add(&mut self, other: Self) {
        self.nodes.extend(other.nodes);
        self.servers.extend(other.servers);
        self.balancers.extend(other.balancers);
        self.moves_vips |= other.moves_vips;
    }
}
