//! The types that only questions take as arguments.

use super::sources::MANAGEMENT;
use rmqtop_commands::SetServer;
use rmqtop_model::{HaproxyName, HostName, SourceKind};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A server on one load balancer, by its names there.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BalancerServer {
    /// On which host.
    pub on: HostName,
    /// The proxy it belongs to.
    pub backend: HaproxyName,
    /// Its name.
    pub server: HaproxyName,
}

impl BalancerServer {
    /// The server that a command changes.
    pub(crate) fn of(on: &HostName, set: &SetServer) -> Self {
        Self {
            on: on.clone(),
            backend: set.backend.clone(),
            server: set.server.clone(),
        }
    }
}

impl fmt::Display for BalancerServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.backend.as_str(), self.server.as_str())
    }
}

/// Which interface reports maintenance mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MaintenanceWord {
    /// The management API of any member (from 3.11.19 and 3.12.1 on).
    Api,
    /// `rabbitmqctl cluster_status`, on another member if one answers.
    Status,
}

impl MaintenanceWord {
    pub(super) fn who(self) -> &'static str {
        match self {
            Self::Api => "the management API",
            Self::Status => "`rabbitmqctl cluster_status`",
        }
    }

    pub(super) fn needs(self) -> &'static [SourceKind] {
        match self {
            Self::Api => MANAGEMENT,
            Self::Status => &[SourceKind::Management, SourceKind::NodeStatus],
        }
    }
}
