//! Queues and bindings as the broker stores them. The management API writes arguments as JSON, which has no
//! void, binary or decimal values, so a migration reads these on a member instead.

use crate::name::{QueueName, VhostName};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde::{Deserialize, Serialize};

/// Bytes in base64: a name, a binding key, or a field table without its length.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Encoded(String);

impl Encoded {
    pub fn of(bytes: &[u8]) -> Self {
        Self(BASE64_STANDARD.encode(bytes))
    }

    pub fn bytes(&self) -> Option<Vec<u8>> {
        BASE64_STANDARD.decode(&self.0).ok()
    }

    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes().unwrap_or_default()).into_owned()
    }
}

/// A binding of a queue.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TypedBinding {
    pub source: Encoded,
    pub key: Encoded,
    /// `None` if AMQP cannot express them.
    pub arguments: Option<Encoded>,
    /// Whether its exchange is deleted with its last binding.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_auto_delete: bool,
}

/// What a classic queue says when it is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum QueueUsage {
    Idle,
    /// It has consumers or unacknowledged messages.
    Busy,
    Down,
}

/// A queue.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Declaration {
    name: Encoded,
    pub is_classic: bool,
    /// `None` if AMQP cannot express them.
    pub arguments: Option<Encoded>,
    pub bindings: Vec<TypedBinding>,
    /// Only a run asks for this and the next.
    pub state: Option<QueueUsage>,
    pub ready: Option<u64>,
}

impl Declaration {
    pub fn name(&self) -> QueueName {
        QueueName::new(&self.name.text())
    }
}

/// One end of a shovel that works inside the broker, without a connection.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct LocalShovel {
    pub name: Encoded,
    pub publishes: bool,
    /// Empty if its URIs cannot be read.
    vhosts: Vec<Encoded>,
    pub queue: Option<Encoded>,
    pub exchange: Option<Encoded>,
}

impl LocalShovel {
    pub fn may_be_in(&self, vhost: &VhostName) -> bool {
        self.vhosts.is_empty() || self.vhosts.iter().any(|it| it.text() == vhost.0.raw())
    }
}

/// A member's answer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct Declarations {
    /// Those of one virtual host.
    pub queues: Vec<Declaration>,
    /// The virtual hosts and names of the queues with a consumer that uses a global prefetch.
    #[serde(default)]
    pub global_qos: Vec<(Encoded, Encoded)>,
    #[serde(default)]
    pub local_shovels: Vec<LocalShovel>,
    /// Whether permissions may come from LDAP or a token.
    #[serde(default)]
    pub has_external_users: bool,
}

impl Declarations {
    /// Finds the answer in what `rabbitmqctl eval` printed.
    pub fn parse(output: &str) -> Option<Self> {
        serde_json::from_str(output.lines().find(|it| it.starts_with('{'))?).ok()
    }
}
