//! The facts that can be the cause of a finding: one row each, with where it is read and its one sentence. A fact is
//! a state that was read, a program's own words, or an entry of a journal. None is a guess.

use rmqtop_model::LogText;
use rmqtop_model::text::format::{age, bytes, rate};
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{
    AlarmResource, ApplicationName, Bottleneck, Daemon, FailureKind, GreetingFault, HeaderMismatch,
    HostName, MessageRates, NodeName, NodeState, ProcessExit, QueueName, Shown, SourceKind,
    TlsFault,
};
use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

/// Where a fact is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    Reading(SourceKind),
    /// A broker's log.
    Log,
    /// The journal of a run.
    Journal,
    /// The configuration of rmqtop.
    Configuration,
}

macro_rules! origin {
    (Log) => {
        Origin::Log
    };
    (Journal) => {
        Origin::Journal
    };
    (Configuration) => {
        Origin::Configuration
    };
    ($source:ident) => {
        Origin::Reading(SourceKind::$source)
    };
}

/// Each row is `Name { fields } in Origin => (sentence);`.
macro_rules! facts {
    ($($(#[$doc:meta])* $name:ident $({ $($field:ident: $type:ty),+ })? in $origin:ident => ($($sentence:tt)+);)+) => {
        #[derive(Debug, Clone, PartialEq, strum::IntoStaticStr)]
        pub enum Fact { $($(#[$doc])* $name $({ $($field: $type),+ })?,)+ }

        impl Fact {
            pub const fn origin(&self) -> Origin {
                match self { $(Self::$name { .. } => origin!($origin),)+ }
            }
        }

        impl fmt::Display for Fact {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self { $(Self::$name $({ $($field),+ })? => write!(f, $($sentence)+),)+ }
            }
        }
    };
}

facts! {
    // Members.
    MemberAway { node: NodeName, state: NodeState } in Management => ("{node} is {}", state.words());
    MemberDrained { node: NodeName } in Management => ("{node} is drained");
    NoMemberRuns in Management => ("no member runs");
    AllMembersDrained in Management => ("every member is drained for maintenance, and accepts no clients");
    AllMembersRefuse in Management => ("the brokers refuse connections on their management ports too");
    Forgotten in Management => ("the other members have forgotten it, but it still counts itself as one of them");
    Unlisted in Management => ("it was forgotten, or never joined: the other members do not list it");
    WaitsForFormerCluster in Management
        => ("no other member lists it: it was forgotten or reset, and is waiting for a cluster it does not belong to");
    PartitionReported in Management
        => ("they lost contact with each other; they have reconnected, but the changes made on each side are never merged");
    OtherNodeName in RunningNodes => ("RabbitMQ keeps its data by node name, so it runs without that of the member");
    /// `noun` is "process" or "container".
    Exited { noun: &'static str, exit: ProcessExit } in Services => ("its {noun} {}", exit.words());
    /// `noun` is "service" or "container".
    Stopped { noun: &'static str } in Services => ("its {noun} was stopped");
    Stopping { noun: &'static str } in Services => ("its {noun} is being stopped");
    StartLimitHit in Services => ("it was restarted too often and systemd gave up");
    ServiceFailed { exit: Option<ProcessExit> } in Services
        => ("its service failed{}", exit.as_ref().map_or_default(|exit| format!(": it {}", exit.words())));
    ContainerExited in Services => ("its container exited");
    StartFailure { reason: String } in StartFailure => ("{reason}");
    NamesUnknown { host: HostName, names: Vec<String> } in Names => ("{host} cannot resolve the names of {}", and(names));
    /// Each name with the address that it has there, and the right one.
    NamesStale { host: HostName, names: Vec<(String, IpAddr, IpAddr)> } in Names
        => ("{host} resolves {}", some(names.iter().map(|(name, found, right)| format!("{name} to {found} instead of {right}"))));
    PeersUnreachable { host: HostName, peers: Vec<String> } in Names => ("{host} cannot reach {}", and(peers));
    ForeignFile { owner: Shown, path: Shown } in Admission => ("{owner} owns {path}, so the broker cannot write its message store");

    // Their resources.
    OddLimit { resource: AlarmResource, own: u64, others: u64 } in Management
        => ("its {} is {}, but {} on the other members", if *resource == AlarmResource::Memory { "watermark" } else { "limit" }, bytes(*own), bytes(*others));
    MemoryPart { part: &'static str, size: u64 } in Flow => ("{part} take {}", bytes(*size));
    MessagesFillMemory { queues: Vec<QueueSize> } in Flow => ("messages fill its memory: {}", and(queues));
    MessagesFillDisk { queues: Vec<QueueSize> } in Flow => ("messages fill its disk: {}", and(queues));
    FilesFillDisk { files: Vec<(Shown, u64)> } in DataSpace
        => ("other files fill its disk: {}", and(files.iter().map(|(path, size)| format!("{path} ({})", bytes(*size)))));
    /// `detail` begins with its punctuation.
    HoldsMemory { holder: String, size: u64, is_least: bool, detail: String } in Usage
        => ("{holder} holds {} {}{detail}", if *is_least { "at least" } else { "about" }, bytes(*size));
    CausesWork { holder: String, percent: f64, of: &'static str, node: NodeName, detail: String } in Usage
        => ("{holder} causes about {percent:.0} % of the {of} on {node}{detail}");
    WaitsFor { resource: Bottleneck } in Load => ("RabbitMQ is waiting for {}", noun(*resource));
    HoldsConnections { user: Shown, connections: u64 } in Admission => ("the user {user} holds {connections} connections");
    IdleConnections { application: ApplicationName } in Connections => ("most connections of {application} are idle");
    ManyChannels { application: ApplicationName, channels: u64 } in Connections
        => ("one connection of {application} has {}", count(*channels, "channel"));
    UnusedQueues { pattern: String, unused: usize } in Queues => ("{unused} queues named {pattern} have no consumer");

    // Queues and their clients.
    QueueCrashedTooOften in Queues => ("the process of the queue crashed too often; its files are still there");
    ReplicasCrashed { nodes: Vec<NodeName> } in Replicas => ("the replicas on {} have crashed", and(nodes));
    ReplicasStuck { nodes: Vec<NodeName> } in Replicas => ("the replicas on {} run, but do not follow their leaders", and(nodes));
    CannotForceMajority { release: String } in Management
        => ("the surviving replicas keep their messages, but RabbitMQ {release} cannot force a majority");
    NoConsumer in Flow => ("no application consumes from it");
    NeverConsumed in Flow => ("no consumers, and no message finished so far");
    HoldsDeadLetters { sources: Vec<QueueName> } in Catalog => ("it collects the dead letters of {}", some(sources));
    ConsumerBlocked { consumer: String } in Flow
        => ("{consumer} publishes on the same connection, so the alarm blocks its acknowledgements too");
    ConsumerHolds { consumer: String, held: u64 } in Flow => ("{consumer} holds {} without acknowledging", count(*held, "message"));
    ConsumerTakesNothing { consumer: String } in Flow => ("{consumer} is subscribed, but takes no messages");
    ConsumerHoards { consumer: String } in Flow => ("{consumer} keeps taking messages, and does not acknowledge them");
    SilentConnection { client: String, silence: Duration } in Flow
        => ("the broker has received nothing from {client} for {}, and its connection has no heartbeats", age(*silence));
    ConsumerDropped { consumer: String, every: Duration } in Log
        => ("{consumer} loses its connection about every {}, before it has finished a message", age(*every));
    Redelivers { consumer: String } in Flow
        => ("a redelivery loop: {consumer} finishes no message, but requeues it or loses its channel");
    RepeatsWork { consumer: String, pace: MessageRates } in Flow
        => ("{consumer} repeats its work: {} are delivered again, and {} are finished", rate(pace.redelivered), rate(pace.finished));
    SlowConsumers { pace: MessageRates } in Flow
        => ("its consumers are slower than its publishers: {} arrive, and {} are finished", rate(pace.finished + pace.growth), rate(pace.finished));
    SlowPollers { pace: MessageRates } in Flow
        => ("the clients that poll it fetch too little: {} arrive, and {} are finished", rate(pace.finished + pace.growth), rate(pace.finished));
    OpenTransaction { client: String, messages: u64 } in Flow => ("{client} has {} in an open transaction", count(*messages, "message"));
    AwaitsConfirms { client: String, messages: u64 } in Flow => ("{client} is waiting for the broker to confirm {}", count(*messages, "message"));
    DeadLettersRefused { exchange: Shown, key: Option<Shown> } in Flow
        => ("{}{} leads to no queue, or to one that is full or unavailable",
            if exchange.is_empty() { "the default exchange".to_owned() } else { format!("the exchange {exchange}") },
            key.as_ref().map_or_default(|key| format!(" with the routing key {key}")));

    // Routes and links.
    CeleryBroadcast in Flow => ("Celery sends events and commands whether or not anybody listens");
    MqttPublishers in Flow => ("MQTT clients publish whether or not anybody subscribes");
    DirectReplies in Flow => ("its virtual host has direct replies, which this release counts as unroutable although they arrive");
    NoHeadersMatch in Flow => ("no binding of the exchange matched their headers; a number does not match a text");
    NoSuchQueue in Flow => ("no queue is named after their routing key");
    NoBinding in Flow => ("the exchange has no binding");
    NoKeyMatches in Flow => ("no binding of the exchange matched their routing key");
    BindingRemoved { name: String } in Catalog => ("its binding {name} was removed");
    DeadLetteringLost { from: Shown, to: Option<Shown> } in Queues => ("{}", match to {
        Some(to) if to == from => format!("its policy {from} has lost its dead-letter exchange"),
        Some(to) => format!("the policy {to} has replaced {from}, which gave it a dead-letter exchange"),
        None => format!("the policy {from}, which gave it a dead-letter exchange, no longer applies"),
    });
    PolicyOutranked { winner: Shown, loser: Shown } in Policies
        => ("the policy {winner} outranks {loser}, which would give it an alternate exchange");
    LinkError { reason: Shown } in Links => ("the broker says: {reason}");
    LinkBlocked in Links => ("its destination has a memory or disk alarm; it continues when that ends");
    LinkNotRunning in Links => ("it is defined, but no member runs it");

    // The brokers' logs.
    ClientErrors { account: String } in Log => ("{account}");
    KnownEntry { text: LogText } in Log => ("{}", text.meaning());
    FailedBoot { reason: String } in Log => ("{reason}");
    InvalidCredentials in Log => ("its password is old or wrong, or the user does not exist");
    LoopbackUser in Log => ("this user may only connect from the broker's own host");

    // HAProxy.
    UnknownBackend { backends: Vec<Shown> } in Haproxy
        => ("`backend` in rmqtop's configuration names none of HAProxy's backends ({}), or the one that it names is `disabled`", and(backends));
    NoServerLines { backend: Shown } in Haproxy => ("`{backend}` in haproxy.cfg names no server");
    ServerNamesUnresolved { host: HostName } in Haproxy => ("no server name resolves on {host}: DNS or its resolver fails");
    AllWeightsZero in Haproxy => ("every server has weight 0");
    AllServersDisabled in Haproxy => ("every server is disabled, manually or by `disabled` in haproxy.cfg");
    AllServersDrained in Haproxy => ("somebody took every server out of rotation");
    AllAgentsDown in Haproxy => ("every server's agent says that it is down");
    BalancerCutOff { host: HostName, others: Vec<HostName> } in Haproxy => ("{host} cannot reach running brokers that {} reaches", and(others));
    FrontendPaused in Haproxy => ("somebody paused it; `enable frontend` on the runtime socket opens it");
    HaproxyStopping in Haproxy => ("the process is stopping: every frontend is closed");
    FrontendShutDown in Haproxy => ("somebody shut it down (`shutdown frontend`); only a reload of HAProxy brings it back");
    MaxconnZero in Haproxy => ("somebody used `set maxconn frontend` on its socket; a reload of HAProxy undoes that");
    /// `limit` names one of the three.
    MaxconnReached { limit: &'static str } in Haproxy => ("more clients than {limit} allows");
    HttpMode in Haproxy => ("its section of haproxy.cfg, or `defaults`, says `mode http`");
    OtherProtocol { entrance: u16, port: u16, protocol: Shown } in Haproxy => ("port {entrance} leads to {port}, where the brokers speak {protocol}");
    GreetingFailed { address: Shown, fault: GreetingFault } in ServerGreetings
        => ("an AMQP greeting of {address} fails: {}", match fault { GreetingFault::Refused(why) | GreetingFault::Silent(why) | GreetingFault::Untried(why) => why });
    ProxyHeaderMismatch { mismatch: HeaderMismatch } in ConfigFiles => ("{}", match mismatch {
        HeaderMismatch::Missing => "rabbitmq.conf has `proxy_protocol = true`, but the `server` lines lack `send-proxy`",
        HeaderMismatch::Unexpected => "the `server` lines have `send-proxy`, but rabbitmq.conf lacks `proxy_protocol = true`",
    });
    BrokerAnswersAtVip { ports: String } in Connections
        => ("the broker on the VIP's holder listens on all addresses, so it answers on {ports} itself");

    // Its health checks. `from` is the load balancer, and `said` what its check reports.
    Unchecked { hosts: Vec<HostName> } in Haproxy => ("HAProxy on {} does not check it (no `check`)", and(hosts));
    ChecksFailing { hosts: Vec<HostName> } in Haproxy => ("its checks on {} are failing, but have not reached the limit yet (`fall`)", and(hosts));
    CheckOnlyConnects { hosts: Vec<HostName> } in Haproxy
        => ("HAProxy on {} checks only that the port accepts connections, and it still does; or the next check is due", and(hosts));
    AddressesDiffer { one: (String, HostName), other: (String, HostName) } in Haproxy
        => ("the load balancers do not have the same configuration: {} on {}, {} on {}", one.0, one.1, other.0, other.1);
    AgentSaysDown { from: HostName } in Haproxy => ("its agent reported it as down to HAProxy on {from}");
    TracksDownServer { tracked: Shown } in Haproxy => ("it tracks {tracked}, which is DOWN there");
    CheckLoginRefused { said: String } in Haproxy => ("the management API refuses the login of HAProxy's health check{said}");
    CheckPathMissing { said: String } in Haproxy => ("the management API does not have the path that HAProxy's health check asks for{said}");
    CheckSaysUnhealthy { said: String } in Haproxy => ("the management API tells HAProxy's health check that the node is not healthy{said}");
    CheckPortRefused { from: HostName, to: String } in Haproxy => ("HAProxy on {from} checks {to}, not the port of its clients, and is refused there");
    CheckHasNoRoute { from: HostName, to: String } in Haproxy => ("{from} has no route to {to}");
    CheckTimesOut { from: HostName, to: String } in Haproxy => ("{to} does not answer {from}");
    CheckHandshakeFails { from: HostName, to: String, said: String } in Haproxy => ("the TLS handshake from {from} with {to} fails{said}");
    CheckGetsOtherAnswer { from: HostName, to: String, said: String } in Haproxy
        => ("{from} reaches {to}, but does not get the answer that haproxy.cfg expects{said}");
    CheckSocketError { from: HostName, said: String } in Haproxy => ("the check from {from} ends in a socket error{said}");
    CheckRefused { from: HostName, to: String } in Haproxy => ("{to} refuses connections from {from}");
    CheckRefusedHere { from: HostName, to: String, others: Vec<HostName> } in Haproxy => ("{to} refuses connections from {from}, but not from {}", and(others));
    AllPortsRefuse { from: HostName, to: String } in Haproxy => ("{to} refuses connections from {from}, and its management port does too");
    NoAmqpListener { node: NodeName } in Management => ("{node} has no listener for AMQP");
    WrongServerPort { port: u16, node: NodeName, listens: Vec<u16> } in Haproxy
        => ("haproxy.cfg sends clients to port {port}, and {node} accepts AMQP on {}", and(listens));

    // keepalived and the VIP.
    NoInstance { address: IpAddr } in Keepalived => ("no VRRP instance of any host has {address}");
    NoKeepalivedFile { hosts: Vec<HostName> } in Keepalived => ("there is no keepalived.conf on {}", and(hosts));
    KeepalivedStopped { hosts: Vec<HostName> } in Keepalived => ("keepalived is stopped on {}", and(hosts));
    KeepalivedFollowedHaproxy { host: HostName, after: Duration } in Services
        => ("HAProxy exited on {host}, and keepalived stopped {:.1} s later", after.as_secs_f64());
    KeepalivedFrozen { host: HostName } in Keepalived => ("{}", Daemon::Frozen.on(host));
    KeepalivedMissing { host: HostName } in Keepalived
        => ("keepalived on {host} is not installed, or its service has another name (set services.keepalived)");
    KeepalivedContainerMissing { host: HostName, name: String } in Keepalived
        => ("the container {name} on {host} has another name (set container.keepalived), or was removed");
    CannotTakeOver { reason: String } in Keepalived => ("{reason}");
    MasterWithoutAddress { host: HostName, instance: Shown, interface: Shown } in Keepalived
        => ("{instance} is MASTER on {host} without the address: someone removed it from {interface}");
    AddressWithoutKeepalived { host: HostName, state: String } in Keepalived
        => ("{host} has the address although keepalived is {state} there: it was added by hand, or left behind");
    AddressWithoutInstance { host: HostName } in Keepalived => ("{host} has the address although no VRRP instance there has it: it was added by hand");
    AddressOnStandby { host: HostName, state: Shown } in Keepalived => ("{host} has the address although keepalived is {state} there: it was added by hand");
    UndeclaredHolder { host: HostName } in Configuration => ("{host} has the address, although your configuration has no keepalived there");
    NoOtherKeepalived in Configuration => ("your configuration declares keepalived on no other host");
    RouterIdsDiffer { ids: Vec<u8> } in Keepalived => ("virtual_router_id differs: {}", and(ids));
    UnicastAndMulticast in Keepalived => ("one host sends to unicast_peer, the other to multicast");
    PeerNotNamed { host: HostName, peer: HostName } in Keepalived => ("unicast_peer on {host} does not name {peer}");
    AdvertsRejected { host: HostName, line: Shown } in Keepalived => ("keepalived on {host} rejects the other's adverts: {line}");
    AdvertsLost { from: HostName, to: HostName } in Adverts => ("the adverts of {from} do not reach {to}");
    NoPreempt { host: HostName } in Keepalived => ("nopreempt keeps {host} from taking it back");
    NoHaproxyCheck { host: HostName, instance: Shown } in Keepalived => ("{instance} on {host} does not track an HAProxy check");
    WeightsTooSmall { host: HostName, lowest: i64, rival: i64, weights: Vec<String> } in Keepalived
        => ("with every check failed {host} still has priority {lowest}, not below {rival}: the weights ({}) are too small", and(weights));
    DropsVipPackets { keyword: &'static str } in ConfigFiles
        => ("keepalived.conf has `{keyword}`, with which keepalived adds a firewall rule against the VIP");
    HostsUnasked { hosts: Vec<HostName> } in Vip => ("{} cannot be queried over SSH", and(hosts));

    // Certificates and ports.
    CertificateNotLoaded in Certificates => ("the file has been renewed, but is not loaded yet");
    CertificateInvalid in Listeners => ("its certificate is not valid now");
    ChainEndsEarly { issuer: Shown } in Listeners => ("it does not send the certificate of {issuer}, and this machine does not trust that");
    NoListener { protocol: Shown } in Listeners => ("no member lists a listener for {protocol}");

    // What keeps rmqtop from reading.
    SourceFails { kind: FailureKind, is_api: bool } in Management => ("{}", failure_meaning(*kind, *is_api).unwrap_or_default());
    TlsFails { fault: TlsFault } in Management => ("{}", fault.cause());
    ProbeDoesNotFit { command: String } in Services => ("a probe fits one release and configuration: install what {command} prints");
    HiddenVhosts in Queues => ("the user has no permissions on some virtual hosts (an administrator grants them with permission-set)");
    CanaryMisconfigured { cluster: String } in Canary
        => ("`[clusters.{cluster}.canary]` in your configuration does not match the brokers; clients use their own logins");
    CanaryLacksPermission in Canary => ("it lacks a permission");

    // Runs.
    ByRun { account: String } in Journal => ("{account}");
}

/// A queue among those that fill a member.
#[derive(Debug, Clone, PartialEq)]
pub struct QueueSize {
    pub(crate) label: String,
    pub(crate) size: u64,
    pub(crate) messages: u64,
    pub(crate) is_unread: bool,
}

impl fmt::Display for QueueSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unread = if self.is_unread { ", no consumer" } else { "" };
        write!(
            f,
            "{} ({}, {}{unread})",
            self.label,
            bytes(self.size),
            count(self.messages, "message")
        )
    }
}

pub(crate) const fn noun(bottleneck: Bottleneck) -> &'static str {
    match bottleneck {
        Bottleneck::Cpu => "CPU",
        Bottleneck::Memory => "memory",
        Bottleneck::Io => "the disk",
    }
}

/// What a failed reading says by itself; `None` if that is no more than its title does.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others say nothing more"
)]
pub(crate) const fn failure_meaning(kind: FailureKind, is_api: bool) -> Option<&'static str> {
    Some(match kind {
        FailureKind::HeldUp => {
            "a member does not answer, and the others wait for it until net_ticktime expires"
        }
        FailureKind::Unreachable => "no route, or the name does not resolve",
        FailureKind::Lost => "the connection was cut",
        FailureKind::Unauthorized => {
            "the user or the password is wrong; no further attempts for now"
        }
        FailureKind::Forbidden if is_api => "the user lacks the tag `monitoring`",
        FailureKind::Forbidden => "the user has no permission to see it",
        FailureKind::Absent => "the endpoint, the program or the file does not exist there",
        FailureKind::Malformed => "the answer is not that of the expected program",
        FailureKind::HostKey => {
            "the host was reinstalled, or somebody is intercepting the connection: compare the key before accepting it"
        }
        FailureKind::Login => "the SSH key is not accepted there",
        FailureKind::Forward => {
            "it is reached through SSH (`via_ssh`), which refuses the connection or forwards no ports"
        }
        FailureKind::Secret => "the password could not be read",
        _ => return None,
    })
}
