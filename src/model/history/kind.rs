//! The kinds of incident that logs, samples and journals show.

use serde::Serialize;

/// What happened. `history --format json` prints these names. An incident can only explain those of a later kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum IncidentKind {
    Run,
    Reboot,
    /// Without a shutdown.
    HostDown,
    Frozen,
    LinkDown,
    Partition,
    /// Its peers lost a member that logged nothing of it.
    Unreachable,
    /// A member stopped itself because of a partition.
    Paused,
    OutOfMemory,
    Crash,
    Stop,
    Start,
    Maintenance,
    MemoryAlarm,
    DiskAlarm,
    VhostDown,
    DescriptorAlarm,
    HostTrouble,
    Reload,
    Change,
    PeerLost,
    NoMajority,
    CheckFailed,
    ServerDisabled,
    ServerDown,
    NoServer,
    VipSplit,
    VipVacant,
    VipMove,
    QueuesDeleted,
    Elections,
    ConnectionsClosed,
    IdleTimeout,
    ClientErrors,
    /// Errors that any outage causes: lost connections, and queues that are down.
    Disconnects,
    BrokerErrors,
    MessagesLost,
    /// They left a queue that has a dead-letter exchange, so they may be elsewhere, or have come back.
    DeadLettered,
    QueueStalled,
    Backlog,
    TrafficGap,
}

impl IncidentKind {
    /// Whether a program does not run.
    pub fn is_outage(self) -> bool {
        (Self::Paused..=Self::Start).contains(&self)
    }

    pub fn is_of_queue(self) -> bool {
        (Self::MessagesLost..=Self::Backlog).contains(&self)
    }

    pub fn is_of_vip(self) -> bool {
        (Self::VipSplit..=Self::VipMove).contains(&self)
    }

    /// Whether one HAProxy has stopped using a server.
    pub const fn is_of_server(self) -> bool {
        matches!(self, Self::ServerDisabled | Self::ServerDown)
    }

    /// Whether others cannot reach a host.
    pub fn cuts_off(self) -> bool {
        (Self::Reboot..=Self::Unreachable).contains(&self)
    }

    /// Whether it is what findings report too: errors, or a lack of traffic.
    pub fn is_symptom(self) -> bool {
        self >= Self::ClientErrors
    }
}
