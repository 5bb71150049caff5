//! Owns the inventory of one virtual host: its queues with their arguments, its exchanges and its
//! bindings. It is read only for a plan or a run that must know where messages go.

use crate::model::{Model, freshness_limit};
use crate::moment::Moment;
use crate::name::{QueueName, VhostName};
use crate::queues::report::QueueReport;
use crate::queues::settings::Keys;
use crate::readings::reading::Reading;
use crate::readings::source::SourceKind;
use crate::subject::Subject;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Everything in a virtual host that routes or holds messages.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct VhostReport {
    /// Its queues, without their consumers, bindings and history.
    pub queues: Vec<(QueueName, QueueReport)>,
    pub exchanges: Vec<ExchangeRow>,
    pub bindings: Vec<BindingRow>,
    /// `None` if they could not be listed.
    #[serde(default)]
    pub consumers: Option<Vec<ConsumerRow>>,
    /// The queues that have answered a `basic.get`.
    #[serde(default)]
    pub polled: Vec<QueueName>,
    /// The messages that wait in each delayed exchange; `None` unless every member has counted its own.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub delayed: BTreeMap<String, Option<u64>>,
}

/// A consumer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ConsumerRow {
    pub queue: QueueName,
    pub channel: String,
    #[serde(default)]
    pub user: Option<Shown>,
    pub is_exclusive: bool,
    /// Whether it may hold any number of unacknowledged messages.
    pub is_unlimited: bool,
    pub arguments: Keys,
}

/// An exchange.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "the flags of its declaration"
)]
pub struct ExchangeRow {
    pub name: String,
    /// `direct`, `topic`, or the type of a plugin.
    pub kind: String,
    pub arguments: Keys,
    /// The policy in force.
    pub policy: Option<Shown>,
    /// No client may publish to it.
    #[serde(default)]
    pub is_internal: bool,
    /// It is deleted with its last binding.
    #[serde(default)]
    pub is_auto_delete: bool,
    #[serde(default)]
    pub is_transient: bool,
}

/// Whether exchanges of this type need no plugin. Each of their bindings matches regardless of the others.
pub fn is_built_in_type(kind: &str) -> bool {
    matches!(kind, "direct" | "topic" | "fanout" | "headers")
}

/// A binding of a queue or of an exchange.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BindingRow {
    pub source: String,
    pub to: Bound,
    pub key: String,
    pub arguments: Keys,
}

/// How the names of a tap's objects begin.
pub const TAP: &str = "rmqtop.tap.";

pub fn is_tap(name: &str) -> bool {
    name.starts_with(TAP)
}

impl BindingRow {
    pub fn match_mode(&self) -> &str {
        self.arguments
            .get("x-match")
            .and_then(|mode| mode.as_str())
            .unwrap_or("all")
    }

    /// The arguments that a headers exchange compares.
    pub fn matched_headers(&self) -> impl Iterator<Item = (&String, &serde_json::Value)> {
        let reads_all = self.match_mode().ends_with("-with-x");
        self.arguments
            .iter()
            .filter(move |(name, _)| *name != "x-match" && (reads_all || !name.starts_with("x-")))
    }

    /// Its key and its arguments, as far as it has them.
    pub fn condition(&self) -> String {
        let arguments = self
            .arguments
            .iter()
            .map(|(key, value)| match value.as_str() {
                Some(text) => format!("{key}={text}"),
                None => format!("{key}={value}"),
            });
        let key = Some(self.key.clone()).filter(|key| !key.is_empty());
        key.into_iter()
            .chain(arguments)
            .collect::<Vec<_>>()
            .join(" ")
    }
}

/// The destination of a binding.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Bound {
    Queue(QueueName),
    Exchange(String),
}

impl Bound {
    pub fn name(&self) -> Shown {
        match self {
            Self::Queue(queue) => queue.0.clone(),
            Self::Exchange(name) => Shown::new(name),
        }
    }
}

impl VhostReport {
    pub fn exchange(&self, name: &str) -> Option<&ExchangeRow> {
        self.exchanges.iter().find(|it| it.name == name)
    }
}

/// The exchanges before one exchange, with the bindings that decide whether a message gets there.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Upstream {
    pub goal: String,
    pub exchanges: Vec<ExchangeRow>,
    /// The alternate exchange of each that has one.
    pub alternates: BTreeMap<String, String>,
    pub bindings: Vec<BindingRow>,
}

impl Upstream {
    fn has(&self, name: &str) -> bool {
        self.exchanges.iter().any(|exchange| exchange.name == name)
    }

    /// Whether a binding of `source` matters; `next` is its destination, if that is an exchange. Any binding can keep a
    /// message from an alternate exchange.
    pub fn depends_on(&self, source: &str, next: Option<&str>) -> bool {
        let alternate = self.alternates.get(source).map(String::as_str);
        let mut exits = next.into_iter().chain(alternate);
        self.has(source) && exits.any(|name| name == self.goal || self.has(name))
    }
}

/// How the names of the exchanges begin that a move declares for itself.
pub const DETOUR: &str = "rmqtop.via.";

impl Model {
    pub fn current_vhost(&self, vhost: &VhostName, now: Moment) -> Option<&VhostReport> {
        self.vhost
            .of(&Subject::Vhost(vhost.clone()))?
            .current(now, freshness_limit(SourceKind::Vhost))
    }

    /// The whole virtual host, if it was read.
    pub fn vhost_report(&self, vhost: &VhostName) -> Option<&VhostReport> {
        self.vhost.of(&Subject::Vhost(vhost.clone()))?.last()
    }

    /// Why the whole virtual host is not known.
    pub fn vhost_gap(&self, vhost: &VhostName) -> String {
        let reading = self.vhost.of(&Subject::Vhost(vhost.clone()));
        let failure = reading.and_then(Reading::failure);
        let why = failure.map_or_else(|| "it was not read".to_owned(), ToString::to_string);
        format!("the queues and bindings of vhost {vhost} are not known: {why}")
    }
}

impl VhostReport {
    pub fn has(&self, object: &Bound) -> bool {
        match object {
            Bound::Queue(queue) => self.queues.iter().any(|(name, _)| name == queue),
            Bound::Exchange(name) => self.exchange(name).is_some(),
        }
    }
}
