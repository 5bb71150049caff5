//! The exchanges, bindings, users and permissions of the whole cluster. The console reads them once a minute,
//! for its timeline and for the details of queues and exchanges.

use super::resource::Resource;
use super::vhost::{BindingRow, ExchangeRow};
use crate::name::VhostName;
use crate::subject::Subject;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A catalog with more bindings is only read while it is on screen.
pub const MOST_BINDINGS: usize = 20_000;

/// What the broker shows this user.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Catalog {
    pub vhosts: BTreeMap<VhostName, Routing>,
    /// Each user with its tags; `None` unless this user is an administrator.
    pub users: Option<Vec<(Shown, Shown)>>,
    pub grants: Option<Vec<Grant>>,
}

/// The exchanges of a virtual host, and their bindings without those of the default exchange.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Routing {
    pub exchanges: Vec<ExchangeRow>,
    pub bindings: Vec<BindingRow>,
}

/// The permissions of a user in a virtual host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    pub user: Shown,
    pub vhost: VhostName,
    pub configure: Shown,
    pub write: Shown,
    pub read: Shown,
}

impl Catalog {
    pub(crate) fn bindings(&self) -> usize {
        self.vhosts.values().map(|it| it.bindings.len()).sum()
    }

    pub fn is_large(&self) -> bool {
        self.bindings() > MOST_BINDINGS
    }

    /// The exchange that `subject` names, with its virtual host.
    pub fn exchange(&self, subject: &Subject) -> Option<(&VhostName, &Routing, &ExchangeRow)> {
        self.vhosts.iter().find_map(|(vhost, routing)| {
            let mut exchanges = routing.exchanges.iter();
            let found = exchanges.find(|it| Subject::exchange(vhost, &it.name) == *subject)?;
            Some((vhost, routing, found))
        })
    }
}

/// The name under which an exchange is listed.
pub fn exchange_name(name: &str) -> Shown {
    Shown::new(if name.is_empty() { "(default)" } else { name })
}

impl Subject {
    /// An exchange, as its row in the list identifies it.
    pub fn exchange(vhost: &VhostName, name: &str) -> Self {
        Self::Resource {
            kind: Resource::Exchanges,
            name: Shown::new(&format!("{} {}", exchange_name(name).raw(), vhost.0.raw())),
        }
    }

    pub const fn is_exchange(&self) -> bool {
        matches!(
            self,
            Self::Resource {
                kind: Resource::Exchanges,
                ..
            }
        )
    }
}
