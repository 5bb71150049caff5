//! The facts about members: their states, partitions, releases and virtual hosts.

mod words;

pub(crate) use words::{Awaited, Door, Query, Sides, SignOfLife, Strain};

use super::{Origin, facts};
use crate::remedies::remedy::Remedy;
use rmqtop_model::text::format::age;
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{
    HostName, NodeName, NodeState, NodeView, ProcessExit, Shown, SourceFailure, SourceKind,
    Version, VhostName,
};
use std::net::IpAddr;
use std::time::Duration;
use words::{agreeing, because, no_majority, times};

facts! { MemberFact;
    // The state of a member, or of all.
    MemberRuns { node: NodeName } in Management => ("{node} runs");
    MemberAway { node: NodeName, state: NodeState } in Management => ("{node} is {}", state.words());
    MemberDrained { node: NodeName } in Management => ("{node} is drained");
    /// A line of `NodeView::evidence`. The model words it, and does not say which of the member's sources gave it.
    StateReason { description: String } in Management => ("{description}");
    NoMemberRuns in Management => ("no member runs");
    AllMembersDrained in Management => ("every member is drained for maintenance, and accepts no clients");
    AllMembersRefuse in Management => ("the brokers refuse connections on their management ports too");
    MembersWait { awaited: Awaited } in Management => ("the members are waiting for {awaited}");

    // N1. A `Shown` host is the declared one, or else the node's short name. `up` and `down` are those that see it so.
    AppStopped { host: Shown } in Services => ("the app on {host} is stopped");
    BrokerDown { host: Shown } in Services => ("RabbitMQ is down on {host}, the host is up");
    FormerMemberDown { node: NodeName } in Services => ("{node} is not a member of the cluster, and is down");
    FormerMemberSilent { node: NodeName } in Management => ("{node} is not a member of the cluster, and its host does not answer");
    HostSilent { host: Shown } in Management => ("the host {host} does not answer");
    HostSilentFromHere { host: Shown, node: NodeName, up: Vec<String> } in Management
        => ("the host {host} does not answer from here; {} still {} {node} running", and(up), agreeing(up, "sees", "see"));
    NotRunning { node: NodeName, down: Vec<String> } in Management
        => ("{node} is not running ({} {} so)", and(down), agreeing(down, "says", "say"));
    Starting { node: NodeName, since: Option<Duration>, why: Option<Box<Self>>, left: Option<Duration> } in Services => (
        "{node} is starting{}{}{}",
        since.map_or_default(|since| format!(", for {} s so far", since.as_secs())),
        because(why.as_deref()),
        left.map_or_default(|left| format!("; systemd gives up in {} s", left.as_secs()))
    );
    FirstRestart { host: Shown } in Services => ("RabbitMQ on {host} exited and is restarting");
    CrashLoop { host: Shown, restarts: u32, why: Option<Box<Self>> } in Services
        => ("RabbitMQ on {host} crashes and is restarted{}{}", times(*restarts), because(why.as_deref()));
    Hung { node: NodeName } in Management => ("{node} hangs: it accepts connections but does not answer");
    HungOrOverloaded { node: NodeName } in Management => ("{node} hangs or is overloaded: it accepts connections but does not answer");
    HostHung { host: HostName } in Management => ("the host {host} hangs: its programs accept connections but do not answer");
    ServesUnread { node: NodeName, door: Door } in Management
        => ("{} accepts connections, but {door}: the state of {node} is not known", door.host);
    Shunned { node: NodeName, door: Door } in Haproxy => ("no load balancer reaches {node}, and {door}");
    AllHostsSilent { host: Shown } in Management => ("no host answers from here, including {host}");
    StateDisputed { node: NodeName, up: Vec<String>, down: Vec<String> } in Management
        => ("{} {} {node} running, {} {} not", and(up), agreeing(up, "sees", "see"), and(down), agreeing(down, "does", "do"));
    StateUnknown { node: NodeName, door: Door } in Management => ("whether {node} runs is not known: {door}");

    // Why it does not run.
    Unlisted in Management => ("it was forgotten, or never joined: the other members do not list it");
    ListedByNobody in Management => ("no other member lists it");
    WaitsForFormerCluster in Management
        => ("no other member lists it: it was forgotten or reset, and is waiting for a cluster it does not belong to");
    /// `noun` is "process" or "container".
    Exited { noun: &'static str, exit: ProcessExit } in Services => ("its {noun} {}", exit.words());
    /// `noun` is "service" or "container".
    Stopped { noun: &'static str } in Services => ("its {noun} was stopped");
    Stopping { noun: &'static str } in Services => ("its {noun} is being stopped");
    StartLimitHit in Services => ("it was restarted too often and systemd gave up");
    ServiceFailed { exit: Option<ProcessExit> } in Services
        => ("its service failed{}", exit.as_ref().map_or_default(|exit| format!(": it {}", exit.words())));
    ContainerExited in Services => ("its container exited");
    /// `reason` is the sentence of the model's `Diagnosis`.
    StartLogged { line: Shown } in StartFailure => ("{line}");
    StartFailure { reason: String } in StartFailure => ("{reason}");
    WaitsForLastStopped { later: Vec<NodeName> } in NodeFiles => ("it waits for {}, which stopped after it", and(later));
    WaitsForMissing { wait: Box<Self>, missing: Vec<NodeName> } in (wait.origin()) => ("{wait} (not running: {})", and(missing));
    MayWaitForMajority { missing: Vec<NodeName> } in Management => ("it may be waiting for a majority (not running: {})", and(missing));
    NamesUnknown { host: HostName, names: Vec<String> } in Names => ("{host} cannot resolve the names of {}", and(names));
    /// Each name with the address that it has there, and the right one.
    NamesStale { host: HostName, names: Vec<(String, IpAddr, IpAddr)> } in Names
        => ("{host} resolves {}", some(names.iter().map(|(name, found, right)| format!("{name} to {found} instead of {right}"))));
    PeersUnreachable { host: HostName, peers: Vec<String> } in Names => ("{host} cannot reach {}", and(peers));

    // What is seen if the cause is not, and what keeps a runbook from helping.
    NotLostByPeers in Management => ("no other member has lost it so far");
    LostByPeers in Management => ("the other members have lost it too");
    HostUndeclared in Configuration => ("its host is not in your configuration");
    SshNotConfigured { host: HostName } in Configuration => ("no SSH is configured for {host}");
    SshFails { failure: SourceFailure } in Services => ("SSH: {failure}");
    HostExplainsNothing in Services => ("what its host reports does not explain it");
    RunbookSshFails { runbook: Box<Remedy>, host: HostName } in Services => ("{runbook} needs SSH to {host}, which fails");
    RunbookLacksSsh { runbook: Box<Remedy> } in Configuration => ("{runbook} needs SSH to its host");

    // N2, N4 and N10.
    InMaintenance { node: NodeName } in Management => ("{node} is drained: it accepts no clients");
    ClassicQueuesStay { queues: usize } in Queues => ("classic queues that stay on it: {queues}");
    Stranger { node: NodeName } in Management => ("{node} runs, but is not a member of the cluster");
    StrangerInUse { node: NodeName, balancers: Vec<String> } in Management
        => ("{node} is not a member of the cluster, but gets clients from {}", and(balancers));
    NotInMemberLists in Management => ("the other members do not list it");
    Forgotten in Management => ("the other members have forgotten it, but it still counts itself as one of them");
    Blank { node: NodeName } in Management => ("{node} came back blank, and runs as a cluster of its own");
    ListsOnlyItself in Management => ("the other members list it, but it lists only itself");
    GetsClients { balancers: Vec<String> } in Haproxy => ("it gets clients from {}", and(balancers));

    // N5. If no member runs, only their hosts can say so.
    MajorityStopped { away: usize, all: usize }
        in (Origin::Reading(if away == all { SourceKind::Services } else { SourceKind::Management }))
        => ("{}", no_majority(*away, *all, ["is running", "is not running", "are not running"]));
    MajoritySilent { away: usize, all: usize } in Management
        => ("{}", no_majority(*away, *all, ["answers", "does not answer", "do not answer"]));
    KhepriNeedsMajority in MetadataStore
        => ("the metadata store Khepri needs a majority: nothing can be declared, and a starting member waits for one");
    ReplicasNeedMajority in Queues => ("quorum queues and streams need a majority of their replicas");
    EachHasFinding in Management => ("each of these members has a finding of its own");

    // N3 and D16.
    Partition { sides: Sides } in Management => ("network partition: {sides}");
    StillApart { sides: Sides } in Management => ("still apart: {sides}");
    MutualDoubt { sides: Sides } in Management => ("the members do not see each other: {sides}");
    OneSidedDoubt { doubters: Vec<NodeName>, doubted: Vec<NodeName> } in Management
        => ("{} {} not see {}, which {}", and(doubters), agreeing(doubters, "does", "do"), and(doubted), agreeing(doubted, "runs", "run"));
    WasCutOff { node: NodeName, from: NodeName } in Management => ("{node} reports that it was cut off from {from}");
    PartitionReported in Management
        => ("they lost contact with each other; they have reconnected, but the changes made on each side are never merged");
    Denied { by: NodeName, node: NodeName } in Management => ("{by} reports that {node} is not running; {node} itself reports running");
    PeersDisagree { node: NodeName } in Management => ("the other members disagree on whether {node} runs");
    SeenRunning { by: HostName } in Management => ("{by} sees it running");
    SeenNotRunning { by: HostName } in Management => ("{by} sees it not running");
    DisagreementAge { seconds: u64 } in Management => ("for {seconds} s");

    // N6, N9 and N11.
    MixedReleases { releases: Vec<Shown> } in Management => ("the members run different releases: {}", and(releases));
    MembersOnRelease { release: Shown, nodes: Vec<NodeName> } in Management => ("{release}: {}", and(nodes));
    UntestedRelease { version: Version } in Management => ("rmqtop is not tested with RabbitMQ {version}");
    ClocksApart { early: HostName, late: HostName, seconds: u64 } in Machine
        => ("the clock of {early} is {seconds} s ahead of that of {late}");
    ClockOffsets { seconds_ahead: Vec<(i64, HostName)> } in Machine
        => ("compared with this machine: {}", and(seconds_ahead.iter().map(|(ahead, host)| format!("{host} {ahead:+} s"))));

    // N12, N14 and D15.
    RecentStarts { nodes: Vec<NodeName> } in Management => ("{} started in the last ten minutes", and(nodes));
    Uptimes { uptimes: Vec<Duration> } in Management => ("up for {}", some(uptimes.iter().copied().map(age)));
    SlowMembers { nodes: Vec<NodeName> } in Management => ("{} {} running, but slow", and(nodes), agreeing(nodes, "is", "are"));
    SlowCluster { query: Query, took: Duration } in Management => ("the cluster answers slowly: {query} took {} s", took.as_secs());
    Strained { node: NodeName, strain: Box<Strain> } in Management => ("{node}: {strain}");
    NoStatistics { node: NodeName } in Management => ("{node} runs, but reports no statistics");
    StatisticsOfOthers { nodes: Vec<NodeName> } in Management => ("statistics are available for {}", and(nodes));

    // N13 and N15.
    Impostor { other: NodeName, host: HostName, node: NodeName } in RunningNodes => ("{other} runs on {host} instead of {node}");
    ImpostorInUse { impostor: Box<Self> } in (impostor.origin()) => ("{impostor}, and gets a share of the clients");
    OtherNodeName in RunningNodes => ("RabbitMQ keeps its data by node name, so it runs without that of the member");
    Unbuilt { hosts: usize } in Services => ("no cluster is set up on these {}; bootstrap builds it", count(*hosts, "host"));
    NoBroker { host: HostName } in Services => ("{host} has no RabbitMQ service of the configured name, and runs no broker");
    AloneAndEmpty { node: NodeName } in NodeStatus => ("{node} runs alone, and is empty");

    // Q6.
    VhostsStopped { vhosts: Vec<VhostName>, node: NodeName } in VirtualHosts
        => ("the virtual {} {} {} stopped on {node}", agreeing(vhosts, "host", "hosts"), some(vhosts), agreeing(vhosts, "is", "are"));
    ForeignFile { owner: Shown, path: Shown } in Admission => ("{owner} owns {path}, so the broker cannot write its message store");
}

/// The reasons for the state of a member.
pub(crate) fn state_reasons(node: &NodeView<'_>) -> impl Iterator<Item = MemberFact> {
    let lines = node.evidence.iter().cloned();
    lines.map(|description| MemberFact::StateReason { description })
}
