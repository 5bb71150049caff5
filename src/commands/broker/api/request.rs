//! One request that changes something, as data. Planners make it, and `connections` sends it. The other variants of
//! `ApiCall` are translated into it here.

use super::{ADMINISTRATORS, ApiCall, Method, POLICYMAKERS, encoded};
use rmqtop_model::{LimitOwner, NodeName, Shown, VhostName, Withheld};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// A request to the management API. It stands in plans and journals, so it must hold no secret.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Request {
    pub method: Method,
    /// After `/api/`; see `path`.
    pub path: String,
    pub body: Option<Value>,
    pub right: Right,
    pub disrupts: Vec<Disrupts>,
    /// Whether a resumed run may send it again at once, instead of waiting for the effect of the first one.
    pub is_repeatable: bool,
    /// What the body of a user gains when it is sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<Password>,
    /// What the URIs in the body of a link gain when it is sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link_login: Option<LinkLogin>,
}

/// The URIs of a link keep the passwords that the broker has stored, except for one user.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LinkLogin {
    /// Who gets a new password.
    pub user: Option<String>,
    #[serde(skip)]
    pub password: Withheld<Option<String>>,
}

/// A request for a user that has no password clears the user's password.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Password {
    /// Whether the present hash is sent again.
    pub is_kept: bool,
    #[serde(skip)]
    pub new: Withheld<Option<String>>,
    /// The arguments of `rabbitmqctl` that do the same.
    pub by_hand: Vec<String>,
}

/// What the API user needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Right {
    /// No tag: a permission in the virtual host is enough.
    Permission,
    Policymaker,
    Administrator,
}

/// What a request disrupts. `effects::disruption` works out which clients and links that reaches.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Disrupts {
    Connection(Shown),
    ConnectionsOf(Shown),
    /// Permissions that this user has are replaced or cleared.
    Permissions {
        user: Shown,
        vhost: VhostName,
    },
    /// The queues of this member start from their files.
    QueuesOn(NodeName),
    Shovel {
        vhost: VhostName,
        name: Shown,
    },
    Link {
        vhost: VhostName,
        id: Shown,
    },
}

/// A path whose segments may be any names.
pub fn path<const N: usize>(segments: [&str; N]) -> String {
    segments.map(encoded).join("/")
}

impl Right {
    pub(super) fn tags(self) -> &'static [&'static str] {
        match self {
            Self::Permission => &[],
            Self::Policymaker => POLICYMAKERS,
            Self::Administrator => ADMINISTRATORS,
        }
    }
}

impl Request {
    pub fn new(method: Method, path: String, body: Option<Value>) -> Self {
        Self {
            method,
            path,
            body,
            right: Right::Administrator,
            disrupts: Vec::new(),
            is_repeatable: false,
            password: None,
            link_login: None,
        }
    }

    pub fn delete(path: String) -> Self {
        Self::new(Method::Delete, path, None)
    }

    #[must_use]
    pub fn needing(self, right: Right) -> Self {
        Self { right, ..self }
    }

    #[must_use]
    pub fn disrupting(mut self, what: Disrupts) -> Self {
        self.disrupts.push(what);
        self
    }

    #[must_use]
    pub fn repeatable(mut self) -> Self {
        self.is_repeatable = true;
        self
    }

    pub fn start_vhost(vhost: &VhostName, node: &NodeName) -> Self {
        let path = format!("vhosts/{}/start/{node}", encoded(vhost.0.raw()));
        Self::new(Method::Post, path, Some(json!({}))).disrupting(Disrupts::QueuesOn(node.clone()))
    }

    /// Only a dynamic shovel can be restarted.
    pub fn restart_shovel(vhost: &VhostName, name: &Shown) -> Self {
        let path = path(["shovels", "vhost", vhost.0.raw(), name.raw(), "restart"]);
        Self::delete(path).disrupting(Disrupts::Shovel {
            vhost: vhost.clone(),
            name: name.clone(),
        })
    }

    /// Restarts a federation link, by the `id` that its member gave it.
    pub fn restart_link(vhost: &VhostName, id: &Shown, node: &NodeName) -> Self {
        let link = path(["federation-links", "vhost", vhost.0.raw(), id.raw()]);
        Self::delete(format!("{link}/{node}/restart")).disrupting(Disrupts::Link {
            vhost: vhost.clone(),
            id: id.clone(),
        })
    }

    /// Sets `max-connections`, or clears it without a `limit`.
    pub fn limit_connections(owner: &LimitOwner, limit: Option<u64>) -> Self {
        let path = format!("{}/max-connections", limits_path(owner));
        let request = match limit {
            Some(most) => Self::new(Method::Put, path, Some(json!({ "value": most }))),
            None => Self::delete(path),
        };
        request.repeatable()
    }

    pub fn enable_flag(flag: &Shown) -> Self {
        let path = path(["feature-flags", flag.raw(), "enable"]);
        Self::new(Method::Put, path, Some(json!({}))).repeatable()
    }
}

impl ApiCall {
    /// A policy is always sent with all four keys, because a missing one would fall back to its default. The body of
    /// an import is read when it is sent.
    pub fn request(&self) -> Request {
        use Method::{Post, Put};
        match self {
            Self::Request(request) => request.clone(),
            Self::SetPolicy { rule } => {
                let body = json!({
                    "pattern": rule.pattern.raw(),
                    "definition": Value::from_iter(rule.definition.keys()),
                    "priority": rule.priority,
                    "apply-to": rule.apply_to.to_string(),
                });
                let path = path(["policies", rule.vhost.0.raw(), rule.name.raw()]);
                Request::new(Put, path, Some(body)).needing(Right::Policymaker)
            }
            Self::ClearPolicy { vhost, name } => {
                Request::delete(path(["policies", vhost.0.raw(), name.raw()]))
                    .needing(Right::Policymaker)
            }
            Self::PurgeQueue { vhost, queue } => {
                Request::delete(path(["queues", vhost.0.raw(), queue.0.raw(), "contents"]))
                    .needing(Right::Permission)
            }
            Self::DeleteQueue { vhost, queue, only } => {
                let only: Vec<String> = only.iter().map(|it| format!("{it}=true")).collect();
                let sign = if only.is_empty() { "" } else { "?" };
                let queue = path(["queues", vhost.0.raw(), queue.0.raw()]);
                Request::delete(format!("{queue}{sign}{}", only.join("&")))
                    .needing(Right::Permission)
            }
            Self::CloseConnection { name, .. } => {
                Request::delete(path(["connections", name.raw()]))
                    .disrupting(Disrupts::Connection(name.clone()))
            }
            Self::CloseUser { user, .. } => {
                Request::delete(path(["connections", "username", user.raw()]))
                    .disrupting(Disrupts::ConnectionsOf(user.clone()))
            }
            Self::SyncQueue { vhost, queue } => {
                let path = path(["queues", vhost.0.raw(), queue.0.raw(), "actions"]);
                Request::new(Post, path, Some(json!({ "action": "sync" })))
            }
            Self::Import { .. } => Request::new(Post, path(["definitions"]), None),
        }
    }
}

pub fn limits_path(owner: &LimitOwner) -> String {
    match owner {
        LimitOwner::Vhost(vhost) => path(["vhost-limits", vhost.0.raw()]),
        LimitOwner::User(user) => path(["user-limits", user.raw()]),
    }
}
