//! The facts about the members' memory, disks, descriptors and limits, who uses them, and whom the members turn away.

use super::{Fact, Origin, facts};
use rmqtop_model::clients::identity::addresses;
use rmqtop_model::text::format::{age, bytes, share};
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{
    Aim, Alarm, AlarmResource, ApplicationName, Bottleneck, ClientOrigin, HostName, LimitOwner,
    NodeName, QueueName, Rmqtop, Shares, Shown, SourceKind, Space, VhostName,
};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

facts! { ResourceFact;
    // Alarms: D10, D11.
    AlarmRaised { alarm: Alarm, source: SourceKind } in (Origin::Reading(*source))
        => ("{} alarm on {}{}", alarm.resource, alarm.node, alarm_effect(&alarm.resource));
    MemoryAboveWatermark { used: u64, limit: u64 } in Management => ("memory used {}, watermark {}", bytes(*used), bytes(*limit));
    DiskBelowLimit { free: u64, limit: u64 } in Management => ("disk free {}, limit {}", bytes(*free), bytes(*limit));
    OddLimit { resource: AlarmResource, own: u64, others: u64 } in Management
        => ("its {} is {}, but {} on the other members",
            if *resource == AlarmResource::Memory { "watermark" } else { "limit" }, bytes(*own), bytes(*others));
    BrokenConnections { host: HostName, connections: u64 } in Haproxy
        => ("{} through HAProxy on {host} broke since the alarm began", count(*connections, "connection"));
    ProbesCounted in Haproxy => ("HAProxy also counts probes that connect and leave");

    // What fills a member.
    LargestMemoryParts { parts: Vec<(Shown, u64)> } in Flow
        => ("its largest parts: {}", some(parts.iter().map(|(name, size)| format!("{name} {}", bytes(*size)))));
    MemoryPart { part: MemoryUse, size: u64 } in Flow => ("{part} take {}", bytes(*size));
    MessagesFillMemory { queues: Vec<QueueSize> } in Flow => ("messages fill its memory: {}", and(queues));
    MessagesFillDisk { queues: Vec<QueueSize> } in Flow => ("messages fill its disk: {}", and(queues));
    FilesFillDisk { files: Vec<(Shown, u64)> } in DataSpace
        => ("other files fill its disk: {}", and(files.iter().map(|(path, size)| format!("{path} ({})", bytes(*size)))));
    FreeSpaceFallen { decline: u64 } in Flow => ("free space has fallen by {} within the last hour", bytes(*decline));
    DataOnDisk { in_queues: u64, in_directory: Option<u64> } in Flow
        => ("its queues hold {}{}", bytes(*in_queues), in_directory.map_or_default(|size| format!(", its data directory {}", bytes(size))));
    LargestQueues { queues: Vec<QueueSize> } in Flow => ("its largest queues are {}", and(queues));
    LongestStream { stream: QueueName } in Flow => ("its data directory is large, and the longest stream is {stream}");
    Unacknowledged { queues: Vec<QueueName> } in Queues => ("messages are unacknowledged in {}", some(queues));

    // Who uses a member. `doing` is the model's description of a row of Usage, and may be empty.
    HoldsMemory { held: HeldMemory, doing: String } in Usage => ("{held}{}", after_colon(doing));
    HoldsMemoryWithQueues { held: HeldMemory, doing: String } in Usage => ("{held}, with its queues{}", after_colon(doing));
    HoldsMemoryInTransaction { held: HeldMemory, messages: u64 } in Usage
        => ("{held}: {} in an open transaction", count(*messages, "message"));
    CausesWork { holder: Hog, percent: f64, is_of_all_work: bool, node: NodeName, doing: String } in Usage
        => ("{holder} causes about {percent:.0} % of the {} on {node}{}",
            if *is_of_all_work { "work" } else { "clients' and queues' work" }, after_colon(doing));
    WaitsFor { resource: Bottleneck } in Load => ("RabbitMQ is waiting for {}", noun(*resource));

    // Who holds what is limited.
    HoldsConnections { user: Shown, connections: u64 } in Admission => ("the user {user} holds {connections} connections");
    LargestHolder { held: HeldConnections } in Connections => ("{held}");
    LimitHolder { fact: Box<Fact>, application: ApplicationName, user: Shown, connections: usize } in (fact.origin())
        => ("{fact}; {application} of user {user} holds {connections}");
    HoldersListed { aim: Aim } in Connections => ("{} lists who holds them", aim.quoted(Rmqtop::Connections));
    IdleConnections { application: ApplicationName } in Connections => ("most connections of {application} are idle");
    HoldsChannels { application: ApplicationName, channels: u64, connections: usize, within: Option<Duration> } in Connections
        => ("{application} holds {} on {}{}", count(*channels, "channel"), count(*connections, "connection"),
            within.map_or_default(|span| format!(", gathered within {}", age(span))));
    ManyChannels { application: ApplicationName, channels: u64 } in Connections
        => ("one connection of {application} has {}", count(*channels, "channel"));
    LargestFamily { names: FamilyNames, size: usize, total: usize, unused: usize } in Queues
        => ("{size} of the {total} queues there are named {names}, and {unused} of those have no consumer");
    UnusedQueues { names: FamilyNames, unused: usize } in Queues => ("{unused} queues named {names} have no consumer");

    // Near a limit: N7, N8.
    NearLimit { node: NodeName, percent: u64, things: VmLimit } in Management
        => ("{node} uses {percent} % of its {things}; at the limit {}", things.effect());
    LimitUse { used: u64, total: u64, things: VmLimit } in Management => ("{used} of {total} {things}");
    ClientConnections { connections: u64 } in Management => ("client connections: {connections}");
    DiskRunsOut { node: NodeName, within: Duration } in Management
        => ("at this rate {node} will reach its disk limit in about {}", age(*within));
    DiskDecline { left: u64, per_minute: u64 } in Management
        => ("{} left above the limit, {} less every minute", bytes(*left), bytes(*per_minute));
    DescriptorsRunOut { node: NodeName, within: Duration } in Management
        => ("at this rate {node} will run out of file descriptors in about {}", age(*within));
    DescriptorDecline { left: u64, per_minute: u64 } in Management => ("{left} left, {per_minute} fewer every minute");
    MemoryRunsOut { node: NodeName, within: Duration } in Management
        => ("at this rate {node} will reach its memory limit in about {}", age(*within));
    MemoryRise { used: u64, limit: u64, per_minute: u64 } in Flow
        => ("{} of {} used, {} more every minute", bytes(*used), bytes(*limit), bytes(*per_minute));

    // A member that turns clients away: S11, S15.
    OutOfDescriptors { node: NodeName, source: SourceKind } in (Origin::Reading(*source))
        => ("{node} has run out of file descriptors: it accepts no new clients");
    OpenDescriptors { used: u64, limit: u64, sockets: Option<u64>, source: SourceKind } in (Origin::Reading(*source))
        => ("{used} of {limit} are open{}", sockets.map_or_default(|most| format!("; this release allows {most} sockets")));
    SocketPeers { peers: Vec<(u64, Shown)> } in Admission
        => ("sockets: {}", some(peers.iter().map(|(sockets, peer)| format!("{sockets} from {peer}"))));
    NodeFull { node: NodeName, limit: u64 } in Admission
        => ("{node} refuses new clients: it has reached its limit of {limit} connections");
    LoggedShortage { line: Shown } in Log => ("its log: {line}");
    ProxiedConnections { sessions: u64 } in Haproxy => ("{sessions} connections come through HAProxy, which can close them");
    ServerToDrain { aim: Aim } in Haproxy
        => ("first take its server out, so that clients reach the other members; {} then names the repair", aim.quoted(Rmqtop::Check));
    ServerToDrainByHand { on: HostName, backend: Shown, server: Shown } in Haproxy
        => ("until it is repaired: `set server {backend}/{server} state drain` on the runtime socket of {on}");

    // Refused clients: S10, S11, S14, S16.
    RefusedLogins { logins: u64, within: Duration } in Logins => ("the brokers refused {logins} logins in the last {}", age(*within));
    RefusedByProtocol { host: HostName, refused: BTreeMap<Shown, u64> } in Logins
        => ("{host}: {}", and(refused.iter().map(|(protocol, logins)| format!("{logins} over {protocol}"))));
    RefusedLogin { user: Shown } in Log => ("the brokers refused the login of {user}");
    MissingVhost { vhost: VhostName } in Log => ("clients were refused: there is no virtual host {vhost}");
    NoPermissions { user: Shown, vhost: VhostName } in Log
        => ("the user {user} was refused: it has no permissions in the virtual host {vhost}");
    NarrowPermissions { user: Shown, vhost: VhostName } in Log
        => ("the user {user} was refused: its permissions in the virtual host {vhost} are too narrow");
    ConfigureRefused in Log
        => ("`configure` also lets it delete the object; if it only declares passively, grant `--write` or `--read` instead");
    ConnectionLimit { owner: LimitOwner, limit: u64 } in Log
        => ("new clients are refused: {owner} has reached its limit of {}", count(*limit, "connection"));
    UserChannelLimit { user: Shown, limit: u64 } in Log => ("new channels were refused: the user {user} has reached its limit of {limit}");
    NodeChannelLimit { host: HostName, limit: u64 } in Log
        => ("new channels were refused: the node on {host} has reached its limit of {limit}");
    ClientCertificateExpired in Log => ("TLS handshakes failed: a client's certificate has expired");
    BrokerCertificateRejected in Log => ("TLS handshakes failed: clients reject a broker certificate as expired");
    RepeatedRefusal { fact: Box<Fact>, times: u64 } in (fact.origin()) => ("{fact}; {}", count(*times, "time"));
    LoggedRefusals { times: u64, within: Duration, hosts: Vec<HostName>, peer: Option<Shown>, line: Shown } in Log
        => ("{times} times in {}{}{}: {line}", age(*within),
            if hosts.is_empty() { String::new() } else { format!(" on {}", and(hosts)) },
            peer.as_ref().map_or_default(|peer| format!(", last from {peer}")));

    // Thresholds: T1.
    Threshold { key: &'static str, limit: u64 } in Configuration => ("your configuration sets `{key} = {limit}`");
    DeepQueues { queues: usize, limit: u64 } in Queues
        => ("{} {} more than {}", count(*queues, "queue"), if *queues == 1 { "has" } else { "have" }, count(*limit, "message"));
    QueueDepths { queues: Vec<(QueueName, u64)> } in Queues
        => ("{}", some(queues.iter().map(|(name, messages)| format!("{name} {messages}"))));
    DepthsUnchecked in Queues => ("queue depths are not checked: there are too many queues to count their messages often");
    OpenConnections { open: u64 } in Totals => ("{open} client connections are open");
    ConnectionSkew { node: NodeName, percent: u64 } in Management => ("{node} has {percent} % more connections than an even share");
    ConnectionShares { shares: Shares } in Management => ("connections: {}", shares.words());
    WatermarkUse { node: NodeName, percent: u64 } in Management => ("{node} uses {percent} % of its memory watermark");
    SpaceLeft { host: HostName, disk: Shown, space: Space } in Machine
        => ("{disk} on {host} has {} of its space left", share(space.free, space.size).unwrap_or_default());
    /// `unit` is what `value` counts, in the singular.
    QueueFigure { queue: QueueName, value: u64, unit: &'static str, side: Ordering, limit: u64, source: SourceKind }
        in (Origin::Reading(*source))
        => ("{queue} has {}, {} than {limit}", count(*value, unit), if side.is_lt() { "fewer" } else { "more" });
    OldHead { queue: QueueName, waited: Duration } in Flow => ("the message at the head of {queue} is {} old", age(*waited));
    QuietExchange { exchange: Shown, messages: u64, least: u64 } in Flow
        => ("the exchange {exchange} got {} in the last minute, fewer than {least}", count(*messages, "message"));
}

fn alarm_effect(resource: &AlarmResource) -> &'static str {
    match resource {
        AlarmResource::Memory | AlarmResource::Disk => ": publishers are blocked on every node",
        // `rabbit_alarm` (up to 3.x): the node accepts no new connections during the alarm.
        AlarmResource::Other(word) if word.raw().contains("file") => {
            ": it accepts no new connections"
        }
        AlarmResource::Other(_) => "",
    }
}

/// What fills a member's memory beside messages. Of two that are equally large, the later is named.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum MemoryUse {
    Connections,
    Binaries,
    Plugins,
    QueueProcesses,
    QuorumLog,
    Statistics,
}

impl fmt::Display for MemoryUse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Connections => "connections and channels",
            Self::Binaries => "message bodies that no queue accounts for",
            Self::Plugins => "plugins and other processes or tables",
            Self::QueueProcesses => "the processes of its many queues",
            Self::QuorumLog => "the recent log entries of quorum queues",
            Self::Statistics => "the statistics of the management plugin",
        })
    }
}

/// A queue among those that fill a member.
#[derive(Debug, Clone, PartialEq)]
pub struct QueueSize {
    pub(crate) name: QueueName,
    pub(crate) vhost: VhostName,
    pub(crate) size: u64,
    pub(crate) messages: u64,
    pub(crate) is_unread: bool,
}

impl fmt::Display for QueueSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unread = if self.is_unread { ", no consumer" } else { "" };
        write!(
            f,
            "{} in vhost {} ({}, {}{unread})",
            self.name,
            self.vhost,
            bytes(self.size),
            count(self.messages, "message")
        )
    }
}

/// Who holds a member's memory or causes its work.
#[derive(Debug, Clone, PartialEq)]
pub enum Hog {
    Application { name: Shown, user: Shown },
    Queue { name: Shown, vhost: Shown },
    Other { name: Shown },
}

impl fmt::Display for Hog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Application { name, user } => write!(f, "{name} (user {user})"),
            Self::Queue { name, vhost } => write!(f, "the queue {name} (vhost {vhost})"),
            Self::Other { name } => write!(f, "the {name}"),
        }
    }
}

#[derive(Debug, Clone, PartialEq)]
pub struct HeldMemory {
    pub(crate) holder: Hog,
    pub(crate) size: u64,
    /// Whether it may hold more.
    pub(crate) is_least: bool,
}

impl fmt::Display for HeldMemory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let about = if self.is_least { "at least" } else { "about" };
        write!(f, "{} holds {about} {}", self.holder, bytes(self.size))
    }
}

fn after_colon(words: &str) -> String {
    if words.is_empty() {
        String::new()
    } else {
        format!(": {words}")
    }
}

pub(crate) const fn noun(bottleneck: Bottleneck) -> &'static str {
    match bottleneck {
        Bottleneck::Cpu => "CPU",
        Bottleneck::Memory => "memory",
        Bottleneck::Io => "the disk",
    }
}

/// An application's part of some connections.
#[derive(Debug, Clone, PartialEq)]
pub struct HeldConnections {
    pub(crate) application: ApplicationName,
    pub(crate) user: Shown,
    pub(crate) own: usize,
    pub(crate) total: usize,
    pub(crate) origins: BTreeSet<Option<ClientOrigin>>,
    /// How many it has opened lately, and within what time.
    pub(crate) trend: Option<(usize, Duration)>,
    /// The age of the list, if clearly fewer connections have been counted since.
    pub(crate) outdated: Option<Duration>,
}

impl fmt::Display for HeldConnections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.outdated {
            Some(span) => write!(f, "{} ago, the user {} held", age(span), self.user)?,
            None => write!(f, "the user {} holds", self.user)?,
        }
        write!(
            f,
            " {} of {} connections as the application {}",
            self.own, self.total, self.application
        )?;
        if let Some(machines) = addresses(self.origins.iter().copied()) {
            write!(f, ", from {machines}")?;
        }
        if let Some((opened, span)) = self.trend {
            write!(f, "; it opened {opened} within {}", age(span))?;
        }
        Ok(())
    }
}

/// What the queues of a family are called.
#[derive(Debug, Clone, PartialEq)]
pub enum FamilyNames {
    Pattern(Shown),
    /// Their names have nothing in common but their form.
    Like(QueueName),
}

impl fmt::Display for FamilyNames {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Pattern(pattern) => write!(f, "{pattern}"),
            Self::Like(first) => write!(f, "like {first}"),
        }
    }
}

/// What the Erlang VM has only so many of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VmLimit {
    Descriptors,
    Processes,
}

impl VmLimit {
    const fn effect(self) -> &'static str {
        match self {
            Self::Descriptors => "it accepts no clients",
            Self::Processes => "new connections and channels fail",
        }
    }
}

impl fmt::Display for VmLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Descriptors => "file descriptors",
            Self::Processes => "Erlang processes",
        })
    }
}
