//! Owns the observations that sources report: which source, when, how long it took, and what it saw
//! or why it failed. A failure is an observation like any other.

use super::source::{Payload, SourceKind};
use crate::clients::certificate::Lapse;
use crate::moment::Moment;
use crate::name::HostName;
use crate::subject::Subject;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// One source: a kind of query sent to one host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SourceId {
    /// The kind of query.
    pub kind: SourceKind,
    /// The queried host.
    pub host: HostName,
    /// The subject of an on-demand query for details.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<Subject>,
}

impl SourceId {
    /// Names a source.
    pub fn new(kind: SourceKind, host: HostName) -> Self {
        let about = None;
        Self { kind, host, about }
    }

    /// Its stable key: a cluster-wide query stays the same source, whichever node answers it.
    pub fn key(&self) -> SourceKey {
        let host = (!self.kind.is_of_cluster()).then(|| self.host.clone());
        (self.kind, host)
    }
}

/// A kind of query and its host; no host means the whole cluster.
pub type SourceKey = (SourceKind, Option<HostName>);

impl fmt::Display for SourceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.kind.words(), self.host)
    }
}

/// One answer of one source, or its failure. It can be serialised: a replay feeds recorded
/// observations to the model as the sources do.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Observation {
    /// The source.
    pub source: SourceId,
    /// When the answer was complete.
    pub at: Moment,
    /// The time from the request to the complete answer.
    pub took: Duration,
    /// What was seen, or why nothing was.
    pub outcome: Result<Payload, SourceFailure>,
}

/// Why a source has no data. Different kinds call for different reactions, so they are never
/// merged.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::Display,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum FailureKind {
    /// The host answered, but nothing listens (connection refused).
    Refused,
    /// No connection within the limit.
    Timeout,
    /// It accepted a connection, but did not answer within the limit.
    Mute,
    /// It answers for itself, but is waiting for a silent member, as all members then do.
    HeldUp,
    /// No route, host unreachable, name not resolved.
    Unreachable,
    /// The connection ended before the answer was complete.
    Lost,
    /// 401: the password or user is wrong. Asking again could lock the account.
    Unauthorized,
    /// 403, or a 401 because of a missing tag: the user may not see this.
    Forbidden,
    /// The thing asked for does not exist there (404, command not found, no such unit).
    Absent,
    /// The other side failed (5xx, command failed).
    Server,
    /// The answer could not be parsed.
    Malformed,
    /// The answer exceeded the size limit.
    TooLarge,
    /// The host key is unknown or has changed; nothing is sent to such a host.
    HostKey,
    /// SSH refused the login.
    Login,
    /// The port is reached through the host's SSH connection, and that failed: nothing is known about
    /// the port.
    Forward,
    /// TLS could not be established.
    Tls,
    /// The inventory has no access for this (no SSH, no statistics address).
    NotConfigured,
    /// The secret could not be read.
    Secret,
    /// The fault is on this machine: a file named in the configuration cannot be read, or a program
    /// is missing.
    Local,
    /// The host's probe is missing, or not allowed.
    Probe,
    /// The host's probe is outdated. In JSON it is `probe` too.
    #[serde(rename = "probe", skip_deserializing)]
    #[strum(to_string = "probe")]
    OutdatedProbe,
    /// It did not answer within the limit, but its host shows that it still works.
    Slow,
}

impl FailureKind {
    /// Whether this shows that the host itself answered at the network level.
    pub fn proves_host_alive(self) -> bool {
        match self {
            Self::Refused
            | Self::Mute
            | Self::HeldUp
            | Self::Slow
            | Self::Unauthorized
            | Self::Forbidden
            | Self::Absent
            | Self::Server
            | Self::Malformed
            | Self::TooLarge
            | Self::HostKey
            | Self::Login
            | Self::Probe
            | Self::OutdatedProbe
            | Self::Tls => true,
            Self::Timeout
            | Self::Unreachable
            | Self::Lost
            | Self::Forward
            | Self::NotConfigured
            | Self::Secret
            | Self::Local => false,
        }
    }

    /// Whether a dead host would look like this: no answer of any sort. A cut connection alone does
    /// not count, because it may have been cut at this end.
    pub fn suggests_host_dead(self) -> bool {
        matches!(self, Self::Timeout | Self::Unreachable)
    }

    /// Whether the connection itself failed, so that nothing was asked.
    pub fn is_of_the_way(self) -> bool {
        matches!(
            self,
            Self::NotConfigured
                | Self::Refused
                | Self::Timeout
                | Self::Unreachable
                | Self::Lost
                | Self::HostKey
                | Self::Login
                | Self::Forward
                | Self::Local
                | Self::Probe
                | Self::OutdatedProbe
        )
    }

    /// Whether the fault lies in the configured login, and so the same for every member.
    pub fn is_of_login(self) -> bool {
        matches!(self, Self::Unauthorized | Self::Forbidden | Self::Secret)
    }

    pub fn is_of_probe(self) -> bool {
        matches!(self, Self::Probe | Self::OutdatedProbe)
    }

    /// Whether the operator's rights or configuration, the broker's release, or a limit keep this out of sight. Any other
    /// failure hides what would usually be seen.
    pub fn is_barrier(self) -> bool {
        matches!(
            self,
            Self::Forbidden
                | Self::Absent
                | Self::NotConfigured
                | Self::TooLarge
                | Self::Probe
                | Self::OutdatedProbe
        )
    }

    /// Whether the other side did not answer in time, connected or not.
    pub fn is_silence(self) -> bool {
        matches!(self, Self::Timeout | Self::Mute | Self::HeldUp | Self::Slow)
    }

    /// Whether repeating the query at the usual interval is pointless or harmful until a person acts.
    pub fn is_settled(self) -> bool {
        matches!(
            self,
            Self::Unauthorized
                | Self::HostKey
                | Self::NotConfigured
                | Self::Secret
                | Self::Local
                | Self::Probe
                | Self::OutdatedProbe
        )
    }
}

/// A failure, described so that an operator can act on it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct SourceFailure {
    /// What sort of failure.
    pub kind: FailureKind,
    /// A lower-case fragment with its subject, such as
    /// `GET http://192.168.0.12:15672/api/nodes: connection refused`.
    pub message: Shown,
    /// Whether the VIPs accepted clients at that moment, if that was tried: if they did, clients
    /// can get past the failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vips_open: Option<bool>,
    /// Set if TLS failed because of the dates of the server's certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lapse: Option<Lapse>,
}

impl SourceFailure {
    /// Describes a failure.
    pub fn new(kind: FailureKind, message: impl AsRef<str>) -> Self {
        Self {
            kind,
            message: Shown::new(message.as_ref()),
            vips_open: None,
            lapse: None,
        }
    }

    /// A failure at `place`, which findings may group with the same failure elsewhere.
    pub fn at(kind: FailureKind, place: &str, words: &str) -> Self {
        Self {
            message: Shown::placed(place, words),
            ..Self::new(kind, "")
        }
    }

    /// Whether TLS failed on the dates of the server's certificate.
    pub fn is_of_lapse(&self) -> bool {
        Lapse::of(self.message.as_str()).is_some()
    }
}
