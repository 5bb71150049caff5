//! The one table of what can lead to what, for the present and the past. `linker` applies it. All times are in seconds.

/// The clocks of the hosts, and two logs of one host, may differ by this much.
pub(crate) const SLACK: i64 = 2;
/// What health checks and clients need to notice something.
const REACTION: i64 = 20;
/// Members give up on a silent peer after at most this long (`net_ticktime`).
pub(crate) const TICK_TIME: i64 = 80;
/// A member begins to boot this long before it is ready.
const RECOVERY: i64 = 90;
/// The broker notices a dead connection only after two heartbeats, and keeps its exclusive queues until then.
const HEARTBEATS: i64 = 200;

/// What an occurrence does to the cluster, or suffers. Most have several.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Harm {
    // What people do.
    Run,
    /// Something that a run can order.
    Orderable,
    /// A user, a permission, a policy or a virtual host was set.
    Setting,
    /// Among many settings, a shared name means little.
    ManySettings,

    // Hosts and members.
    Boot,
    /// Other hosts cannot reach it.
    CutOff,
    LinkDown,
    Partition,
    /// Its peers lost a member that logged nothing of it.
    Unreachable,
    Paused,
    Stopped,
    BrokerStopped,
    Started,
    MemberAway,
    Maintenance,
    PeerLost,
    /// A majority or transient queues are lost.
    MemberMissed,
    Elections,
    NoDescriptors,
    /// A member logs that it lacks descriptors or disk space. It then fails in many ways.
    Shortage,

    // The clients' path.
    HaproxyAway,
    /// Anything after which keepalived may give the VIP up.
    FrontAway,
    CheckFailed,
    ServerDown,
    ServerDisabled,
    NoServer,
    VipSplit,
    VipVacant,
    VipMove,
    IdleTimeout,
    PortFails,
    /// No client can work.
    NoService,
    BlocksPublishers,
    BreaksConnections,
    /// Connections die, and neither end is told.
    Silence,

    // What the brokers log.
    Errors,
    /// The errors of channels and connections, apart from those of the protocol.
    ChannelErrors,
    ProtocolViolations,
    Refusals,
    NotFound,
    FailedHandshakes,
    ClosedByOperator,
    MassReconnect,
    Dropped,
    /// A dead connection times out, or still holds its queues.
    Lingering,
    /// Clients keep reconnecting for over a minute.
    Retries,
    QueueUnavailable,
    QueueCrashes,
    Remarks,
    /// A member got no answer from others.
    PeersMissed,

    // Queues and traffic.
    /// Messages wait, vanish or stay away.
    Stall,
    NoInput,
    NoOutput,
    /// The samples of a queue show a backlog, a standstill or a loss.
    QueueTrouble,
    /// A state of a queue that can stop its publishers too.
    QueueFault,
    /// A state of a queue that only its consumers feel.
    Undrained,
    /// A queue is full, or its clients are refused.
    Rejections,
    Vanishing,
    Lagging,
    /// A queue lacks consumers, or they do not keep up.
    ConsumerFault,
}

/// What a cause and its effect must have in common.
#[derive(Debug, Clone, Copy)]
pub(super) enum Relation {
    /// The cause reaches the whole cluster, so their times are enough. Without those, it takes a `Thing`.
    Cluster,
    /// Something that few others use.
    Thing,
    /// Anything that the cause names.
    Target,
    Queue,
    /// The cause lies within the effect's virtual host, if that has one.
    Place,
    Host,
    /// The effect shows the cause's host to another, or another to a host that is cut off.
    Contact,
    Balancer,
    FormerHolder,
}

/// When the effect begins, with how much earlier and how much later it may do so; or how the two end.
#[derive(Debug, Clone, Copy)]
pub(super) enum Timing {
    During(i64, i64),
    AtStart(i64, i64),
    AtEnd(i64, i64),
    /// At the start or at the end.
    AtEdge(i64, i64),
    EndsTogether,
    /// The cause goes on, or they end together.
    LastsAsLong,
    EndsFirst,
}

pub(super) struct Mechanism {
    pub(super) causes: &'static [Harm],
    pub(super) effects: &'static [Harm],
    pub(super) relation: Relation,
    /// All of these must hold.
    pub(super) timing: &'static [Timing],
}

macro_rules! mechanisms {
    ($($($cause:ident)|+ => $($effect:ident)|+, same $relation:ident $(, $timing:ident $(($lead:expr, $lag:expr))?)*;)+) => {
        &[$(Mechanism {
            causes: &[$(Harm::$cause),+],
            effects: &[$(Harm::$effect),+],
            relation: Relation::$relation,
            timing: &[$(Timing::$timing $(($lead, $lag))?),*],
        }),+]
    };
}

pub(super) static MECHANISMS: &[Mechanism] = mechanisms! {
    Run => Orderable, same Target, During(SLACK, SLACK);
    // A client is refused at its next login.
    Setting => Refusals, same Thing, During(0, 120);
    Setting | ManySettings => Refusals | ClosedByOperator, same Thing, During(0, SLACK * 2);

    // Hosts and members.
    Boot => LinkDown | Stopped, same Host, During(SLACK, SLACK);
    Boot => Started, same Host, During(SLACK, 180);
    Unreachable => Started, same Host, During(SLACK, REACTION);
    // A restart is what heals a partition.
    Partition => BrokerStopped, same Cluster, During(TICK_TIME, 0), EndsFirst;
    CutOff => Paused, same Cluster, During(SLACK, TICK_TIME);
    MemberAway => PeerLost | MemberMissed, same Contact, During(SLACK, SLACK * 2);
    Boot => PeerLost | MemberMissed, same Contact, During(SLACK, TICK_TIME);
    MemberAway | Maintenance => Elections, same Cluster, During(SLACK, REACTION);
    MemberAway => PeersMissed, same Thing, AtStart(0, 0);

    // The clients' path.
    HaproxyAway | Boot => CheckFailed, same Host, During(SLACK, REACTION);
    MemberAway | Maintenance | NoDescriptors => ServerDown, same Contact, During(SLACK, REACTION / 2);
    ServerDown | ServerDisabled => NoServer, same Balancer, During(SLACK, 0);
    CutOff => VipSplit, same Contact, During(SLACK, SLACK);
    FrontAway => VipVacant, same Host, During(SLACK, SLACK);
    FrontAway => VipMove, same FormerHolder, During(SLACK, SLACK * 2);
    FrontAway => VipMove, same Host, AtEnd(SLACK, REACTION * 3);
    NoService => PortFails, same Thing;
    PortFails => FailedHandshakes, same Thing, AtStart(0, 0);

    // Connections. The broker takes HAProxy's timeout for a client that has left.
    Silence => IdleTimeout, same Cluster, AtStart(0, 0);
    IdleTimeout => Dropped, same Cluster, During(SLACK, SLACK);
    MassReconnect => Dropped, same Cluster, AtStart(0, 0);
    BreaksConnections | BlocksPublishers => Dropped | Lingering | Remarks | QueueCrashes, same Cluster, AtEdge(SLACK, REACTION);
    Silence => Lingering | Remarks, same Cluster, AtEdge(SLACK, HEARTBEATS);
    // The fault itself may have begun a minute before the member noticed it.
    PeerLost => Dropped | Lingering | QueueUnavailable | Remarks | QueueCrashes, same Cluster, AtStart(SLACK, SLACK * 2);
    // Some clients connect again after each attempt to use a queue that is down.
    MemberAway | Maintenance => Retries, same Cluster, During(0, 0), EndsTogether;

    // Errors. A booting member recovers its stores, and its transient queues are deleted.
    MemberAway | Maintenance => Dropped | Lingering | QueueUnavailable | NotFound | Remarks | QueueCrashes,
        same Cluster, During(0, 0), AtEnd(RECOVERY, 0);
    MemberAway | Maintenance => QueueUnavailable, same Cluster, During(SLACK, REACTION);
    MemberAway | Maintenance => NotFound, same Cluster, AtEdge(SLACK, REACTION / 2);
    // One that fails logs much on its way.
    MemberAway => Remarks | QueueCrashes, same Host, During(REACTION / 2, 0);
    Shortage => Dropped | Lingering | QueueUnavailable | Remarks | QueueCrashes | NoInput | NoOutput, same Cluster, During(SLACK, SLACK);
    // The queues that have crashed during it stay down.
    Shortage => QueueUnavailable, same Thing, During(0, 600);
    ChannelErrors | ProtocolViolations => Remarks | QueueCrashes, same Cluster, AtStart(SLACK, SLACK);
    // A client that has lost a channel by one error often goes on using it.
    ChannelErrors => ProtocolViolations, same Thing, During(0, SLACK);

    // Queues and traffic.
    Errors => Stall, same Thing, AtStart(0, 0);
    // Clients come back from a short break.
    NoService => NoInput | NoOutput | QueueTrouble, same Cluster, AtStart(0, 0), LastsAsLong;
    BlocksPublishers => NoInput | NoOutput, same Cluster, During(0, SLACK);
    BreaksConnections => NoInput | NoOutput, same Cluster, AtStart(0, 60);
    MemberAway => NoInput | NoOutput, same Thing, AtStart(0, 0);
    QueueTrouble => NoOutput, same Place, During(0, 0);
    QueueFault => NoInput | NoOutput, same Queue;
    Undrained => NoOutput, same Queue;
    Rejections => Vanishing, same Queue;
    Vanishing | Lagging => ConsumerFault, same Queue;
};
