//! Owns the ways in which an action can be carried out, where it has several. Data only.

use jiff::fmt::friendly::{Spacing, SpanPrinter};
use rmqtop_model::MessageDigest;
use rmqtop_model::moment::duration;
use rmqtop_model::{QueueName, VhostName};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// Which messages leave a queue.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selection {
    /// At most this many from its head; 0 for all that are ready.
    pub limit: u64,
    /// Only these, if there are any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<MessageDigest>,
}

impl Selection {
    /// The first `limit` messages; all for 0.
    pub fn first(limit: u64) -> Self {
        Self {
            limit,
            only: Vec::new(),
        }
    }
}

/// Which queues and messages a purge or a delete takes, and where it saves them first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Removal {
    /// Only the messages that match.
    #[serde(rename = "match", skip_serializing_if = "Option::is_none")]
    pub filter: Option<String>,
    /// Chooses the queues, if none is named.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pattern: Option<String>,
    /// A new file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub save: Option<String>,
    /// At most this many from the head of each queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    /// Only these messages, if there are any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<MessageDigest>,
}

/// How a service is stopped.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StopManner {
    /// It is asked to stop.
    #[default]
    Orderly,
    /// It is asked to stop, and killed if it has not stopped after a while: for a hanging node.
    Kill,
}

impl StopManner {
    /// Whether it is only asked to stop.
    pub fn is_orderly(&self) -> bool {
        *self == Self::Orderly
    }
}

/// What happens to a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::EnumString)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum ServiceOrder {
    /// It is started.
    Start,
    /// It is stopped.
    Stop,
    /// It is stopped and started.
    Restart,
    /// It reads its configuration again and keeps serving.
    Reload,
    /// It will start when its host boots.
    Enable,
}

/// Where dead letters go when they are published again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReplayInto {
    /// To the exchange where each was first published.
    Exchange,
    /// To the queue in which each first died.
    Queue,
}

/// Whether a member's service or its whole host restarts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RestartManner {
    /// Its service.
    #[default]
    Service,
    /// Its host, with everything on it.
    Reboot,
}

impl RestartManner {
    /// Whether only the service is restarted.
    pub fn is_service(&self) -> bool {
        *self == Self::Service
    }
}

/// What happens if packages are missing on a host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PackageManner {
    /// The packages must already be installed.
    #[default]
    Present,
    /// Missing packages are installed.
    Install,
}

impl PackageManner {
    /// Whether they must be there.
    pub fn is_present(&self) -> bool {
        *self == Self::Present
    }
}

/// How long the new state of a server lasts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ServerManner {
    /// Until HAProxy reloads or restarts.
    #[default]
    Runtime,
    /// It is also written into haproxy.cfg.
    Keep,
}

impl ServerManner {
    /// Whether only the running HAProxy is changed.
    pub fn is_runtime(&self) -> bool {
        *self == Self::Runtime
    }
}

/// How long the sessions of a server that gets no new clients may continue, in whole seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Patience(Duration);

impl Patience {
    /// The upper limit: a longer deadline is as good as none.
    const LONGEST: Duration = Duration::from_hours(24);

    /// The time.
    pub fn span(self) -> Duration {
        self.0
    }
}

/// Formats it as an operator writes it: `90s`, `10m`, `1h30m`.
impl fmt::Display for Patience {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let printer = SpanPrinter::new().spacing(Spacing::None);
        f.write_str(&printer.unsigned_duration_to_string(&self.0))
    }
}

impl FromStr for Patience {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let span = duration(text)?;
        if span > Self::LONGEST {
            return Err("give at most 24h".to_owned());
        }
        Ok(Self(Duration::from_secs(span.as_secs())))
    }
}

impl TryFrom<String> for Patience {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Patience> for String {
    fn from(patience: Patience) -> Self {
        patience.to_string()
    }
}

#[cfg(test)]
mod tests {
    use crate::action::Patience;

    /// Journals store the deadline as text, and a resumed run waits as long as the plan said.
    #[test]
    fn deadline_round_trips_as_text() {
        for text in ["0s", "90s", "10m", "1h30m", "1h0m5s", "23h59m59s", "24h"] {
            let read: Patience = text.parse().unwrap();
            let stored = serde_json::to_value(read).unwrap();
            assert_eq!(serde_json::from_value::<Patience>(stored).unwrap(), read);
        }
        let ten: Patience = "600s".parse().unwrap();
        assert_eq!(ten.to_string(), "10m");
        for text in ["", "10", "-5s", "25h", "soon"] {
            assert!(text.parse::<Patience>().is_err(), "{text}");
        }
    }
}

/// What a plan costs, in ascending order. It decides what the operator types to confirm the plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Harm {
    /// It loses nothing, and shuts nobody out.
    None,
    /// It disrupts service, puts messages at risk, or resets or removes a node.
    Disruption,
    /// It destroys data, or that cannot be ruled out.
    Loss,
}

/// Where a move takes messages. What is left out is the same as at their source.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveTarget {
    #[serde(rename = "to", default, skip_serializing_if = "Option::is_none")]
    pub queue: Option<QueueName>,
    #[serde(rename = "to_vhost", default, skip_serializing_if = "Option::is_none")]
    pub vhost: Option<VhostName>,
    /// A cluster of the configuration.
    #[serde(
        rename = "to_cluster",
        default,
        skip_serializing_if = "Option::is_none"
    )]
    pub cluster: Option<String>,
}

impl MoveTarget {
    /// A queue in the virtual host of the source.
    pub fn named(queue: &str) -> Self {
        Self {
            queue: Some(QueueName::new(queue)),
            ..Self::default()
        }
    }

    pub(crate) fn is_beside_source(&self) -> bool {
        self.vhost.is_none() && self.cluster.is_none()
    }
}
