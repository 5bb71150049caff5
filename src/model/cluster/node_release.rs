//! What a node itself says about its release, and the room for a copy of its data.

use crate::model::Model;
use crate::model::moment::Moment;
use crate::model::name::NodeName;
use crate::model::node::NodeState;
use crate::model::text::Shown;
use serde::{Deserialize, Serialize};

/// A node's release, and its settings that an upgrade or a migration depends on.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NodeRelease {
    pub(crate) version: Shown,
    pub(crate) members: Vec<NodeName>,
    /// Whether a quorum queue may be declared again as a classic one.
    pub(crate) is_relaxed: bool,
    pub(crate) max_message_size: Option<u64>,
    /// The deprecated features that its configuration permits.
    pub(crate) permitted: Vec<String>,
    /// The users of connections whose frames are smaller than 4.1 accepts.
    pub(crate) small_frames: Vec<Shown>,
    /// `None` if the node could not read them, or an older probe answered.
    #[serde(default)]
    pub(crate) extensions: Option<Box<Extensions>>,
}

/// What a node runs beside the settings of rabbitmq.conf.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Extensions {
    /// The major release of its Erlang.
    pub(crate) erlang: u16,
    /// The plugins that run, without libraries.
    pub(crate) plugins: Vec<Shown>,
    /// Each file of Erlang terms with each `application.name` that it sets.
    pub(crate) terms: Vec<(Shown, Shown)>,
    /// The shovels and federation upstreams that use TLS and do not say whether to verify the server.
    pub(crate) unverified_links: Vec<Shown>,
    /// The same for its LDAP client.
    pub(crate) is_ldap_unverified: bool,
}

/// The size of a node's data and the free space beside it, in bytes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DataSpace {
    pub(crate) used: u64,
    pub(crate) free: u64,
}

impl DataSpace {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut sizes = text
            .split_whitespace()
            .map(|it| it.parse::<u64>().ok()?.checked_mul(1024));
        Some(Self {
            used: sizes.next()??,
            free: sizes.next()??,
        })
    }
}

impl Model {
    /// The answer of every running member; `None` if one is missing.
    pub(crate) fn releases_of_nodes(&self, now: Moment) -> Option<Vec<&NodeRelease>> {
        let running = self
            .nodes(now)
            .into_iter()
            .filter(|it| it.state == NodeState::Running && it.member != Some(false));
        running
            .map(|it| {
                self.node_releases
                    .get(&self.inventory.host_of(&it.name)?.name)?
                    .last()
            })
            .collect()
    }
}
