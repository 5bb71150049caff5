//! The one table of what differs between releases of RabbitMQ. Other code asks for a feature by its name, and
//! compares no release numbers. Upgrades are in `upgrade_paths`.

use super::broker::Version;
use crate::model::Model;
use crate::readings::reading::Reading;
use std::ops::Range;

type Release = (u16, u16, u16);

const FIRST: Release = (0, 0, 0);
const LATER: Release = (u16::MAX, 0, 0);

macro_rules! features {
    ($($(#[$doc:meta])* $name:ident $releases:expr;)*) => {
        /// Something that only some releases have or do.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Feature { $($(#[$doc])* $name,)* }

        impl Feature {
            fn releases(self) -> Range<Release> {
                match self { $(Self::$name => $releases,)* }
            }
        }
    };
}

features! {
    /// The releases that the lab runs.
    Tested (3, 8, 0)..(4, 5, 0);
    /// A quorum queue ignores a policy that has a key which it does not know; see `policy::support`.
    QuorumPolicyKeys (3, 8, 3)..LATER;
    /// Quorum queues know `overflow` and `expires`.
    QuorumOverflow (3, 8, 10)..LATER;
    /// A quorum queue ignores only the policies that have a key of another queue type.
    QuorumPluginKeys (3, 8, 13)..LATER;
    /// Maintenance mode exists, and leaves mirrored queues alone. From 3.8.8 to 3.8.11 it can hand one to an
    /// empty mirror and drop the others (rabbitmq-server#2749).
    SafeDrain (3, 8, 12)..LATER;
    /// The management API answers 204 to the purge of a quorum queue that has no leader or no majority.
    HidesFailedPurge FIRST..(3, 9, 0);
    /// Streams and their coordinator.
    Streams (3, 9, 0)..LATER;
    /// Forgetting a member deletes the streams whose recorded leader is on it.
    ForgetDeletesStreams (3, 9, 0)..(3, 13, 0);
    /// When a stream's leader changes, a channel that also publishes to other queues resends with the wrong sequence
    /// numbers. Its confirms stop, or are given for messages that are not stored (seen on 3.10.8 and 3.13.7).
    MisnumbersStreamResends (3, 9, 0)..(4, 0, 0);
    /// The durable queues of a stopped member are taken out of routing, so publishes to them are confirmed.
    UnroutesDownQueues FIRST..(3, 11, 0);
    /// Maintenance mode stops the member's federation links. Early releases of 4.1 and 4.2 do not yet.
    DrainStopsFederation (4, 1, 0)..LATER;
    /// Quorum queues know TTLs.
    QuorumTtl (3, 10, 0)..LATER;
    /// `relaxed_checks_on_redeclaration` exists.
    RelaxedRedeclaration (3, 11, 16)..LATER;
    /// The first change, after 3.10, of the policy keys that each queue type accepts; see `policy::support`.
    TypedPolicyKeys (3, 11, 0)..LATER;
    /// The management API says which members are in maintenance mode.
    DrainInApi (3, 12, 1)..LATER;
    /// The same, in late releases of 3.11.
    DrainInApiBackport (3, 11, 19)..(3, 12, 0);
    /// Dropped messages are counted only with the feature flag `drop_unroutable_metric`.
    OptionalUnroutableMetric FIRST..(3, 12, 0);
    /// A policy can apply to one type of queue.
    TypedPolicies (3, 12, 0)..LATER;
    /// `update_vhost_metadata` sets the default queue type.
    DefaultQueueType (3, 12, 0)..LATER;
    /// `rebalance` moves the leaders of streams.
    StreamRebalance (3, 12, 0)..LATER;
    /// `rabbit_quorum_queue:force_shrink_member_to_current_member/2` exists. No release of 3.11 has it.
    ForcedQuorum (3, 12, 0)..LATER;
    /// The second change of the policy keys.
    RevisedPolicyKeys (3, 12, 7)..LATER;
    /// The metadata store Khepri, and `force_standalone_khepri_boot`.
    Khepri (3, 13, 0)..LATER;
    /// The feature flags can be read without the tag `administrator`.
    FlagsForAllUsers (3, 13, 0)..LATER;
    /// A queue is refused if it has an argument of another queue type.
    TypedArguments (3, 10, 0)..LATER;
    /// An import gives a queue without `x-queue-type` the default type of its virtual host.
    ImportsDefaultType (3, 11, 0)..LATER;
    /// Classic queues take `x-queue-leader-locator`.
    ClassicLeaderLocator (4, 0, 0)..LATER;
    /// Consumer timeouts, delayed retries and filter sizes are arguments of one queue type, `x-queue-version`
    /// must be 2, and `x-queue-mode` is not checked.
    RevisedArguments (4, 3, 0)..LATER;
    /// A topic permission is refused if its exchange does not exist.
    TopicPermissionNeedsExchange (4, 3, 2)..LATER;
    /// Operator policies may set more than limits.
    WiderOperatorPolicies (3, 11, 0)..LATER;
    /// Classic queues can be mirrored.
    Mirroring FIRST..(4, 0, 0);
    /// A message is stored in the protocol over which it came.
    MessageContainers (3, 13, 0)..LATER;
    /// Mirroring may be switched off, and Khepri has none.
    MirroringDeprecated (3, 13, 0)..(4, 0, 0);
    /// Quorum queues have a delivery limit unless it is negative.
    DefaultDeliveryLimit (4, 0, 0)..LATER;
    /// The memory alarm is at 60 percent, not 40.
    HigherWatermark (4, 0, 0)..LATER;
    /// `join_cluster` stops the app itself.
    JoinWhileRunning (4, 1, 0)..LATER;
    /// `ready-to-serve-clients` answers without a login.
    ReadinessCheck (4, 1, 1)..LATER;
    /// A new node uses Khepri.
    KhepriByDefault (4, 2, 0)..LATER;
    /// `shrink` refuses a member whose app is stopped.
    ShrinkNeedsRunning (4, 2, 0)..LATER;
    /// A node that joins right after a `reset` is blank after its next restart (rabbitmq-server#14748).
    ResetSpoilsJoin (4, 2, 0)..(4, 3, 0);
    /// The metadata store Mnesia, and RAM nodes.
    Mnesia FIRST..(4, 3, 0);
    /// A purge also takes the dead letters that a quorum queue holds.
    PurgesDeadLetters (4, 3, 0)..LATER;
    /// A message that is put back counts towards its delivery limit.
    CountsRequeues FIRST..(4, 3, 0);
    /// Any quorum queue can hold a message back: for an AMQP 1.0 consumer, and from 4.4 for a publisher.
    DelaysOnRequest (4, 3, 0)..LATER;
    /// The quorum check leaves out the virtual hosts in which a user who is no administrator has no permissions.
    ScopedQuorumCheck (4, 3, 7)..LATER;
    /// Changing or clearing a user's permissions closes its connections in that virtual host.
    PermissionsCloseClients (4, 4, 2)..LATER;
    /// The same, in late releases of 4.3.
    PermissionsCloseClientsBackport (4, 3, 9)..(4, 4, 0);
    /// The key of a topic binding has at most two `#`.
    FewTopicWildcards (4, 3, 5)..LATER;
    /// The arguments `x-member-placement-tag` of quorum queues, and `x-stream-initial-offset` of streams.
    PlacementArguments (4, 4, 0)..LATER;
    /// A quorum queue obeys the header `x-opt-delivery-time` of a publisher.
    ScheduledMessages (4, 4, 0)..LATER;
    /// A Raft group of its own keeps the container ids of AMQP 1.0 that only one connection may have.
    SoleConnections (4, 4, 0)..LATER;
    /// The management API shows a change of a stream's replicas within seconds.
    PromptStreamReplicas (4, 4, 0)..LATER;
}

impl Feature {
    /// Whether the first release of a series has it.
    pub fn is_in(self, (major, minor): (u16, u16)) -> bool {
        self.releases().contains(&(major, minor, 0))
    }
}

impl Version {
    /// Whether this release has the feature.
    pub fn has(&self, feature: Feature) -> bool {
        feature.releases().contains(&self.numbers)
    }
}

impl Model {
    /// Whether a change of a user's permissions may disconnect it. The member that takes the request decides.
    pub fn permissions_close_clients(&self) -> bool {
        let reports = self.brokers.values().filter_map(Reading::last);
        let versions: Vec<&Version> = reports
            .filter_map(|report| report.version.as_ref())
            .collect();
        versions.is_empty()
            || versions.iter().any(|version| {
                version.has(Feature::PermissionsCloseClients)
                    || version.has(Feature::PermissionsCloseClientsBackport)
            })
    }
}
