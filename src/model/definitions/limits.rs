//! How many connections each virtual host and each user may have.

use crate::model::Model;
use crate::moment::Moment;
use crate::name::VhostName;
use crate::readings::source::SourceKind;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Whose connections a limit counts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LimitOwner {
    /// All clients of a virtual host.
    Vhost(VhostName),
    /// All clients that log in as this user.
    User(Shown),
}

/// Every virtual host and user that the API shows, each with its limit if it has one.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct LimitReport {
    pub connections: Vec<(LimitOwner, Option<u64>)>,
}

impl fmt::Display for LimitOwner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Vhost(vhost) => write!(f, "vhost {vhost}"),
            Self::User(user) => write!(f, "user {user}"),
        }
    }
}

impl Model {
    pub fn connection_limit(&self, owner: &LimitOwner, now: Moment) -> Result<Option<u64>, String> {
        let mut all = self
            .limits
            .known(SourceKind::Limits, now)?
            .connections
            .iter();
        all.find(|(it, _)| it == owner)
            .map(|(_, limit)| *limit)
            .ok_or_else(|| format!("the broker lists no {owner}"))
    }
}
