//! The facts about queues, their replicas and their consumers.

mod words;

pub(crate) use words::{Consumers, QueueLimit, WhenFull};

use super::{Fact, facts};
use rmqtop_model::text::format::{age, bytes, rate};
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{
    Marker, MessageRates, NodeName, QueueId, QueueName, QueueTrouble, Repeats, Shown, Version,
    VhostName,
};
use std::collections::BTreeSet;
use std::time::Duration;

// A queue or a client in a `String` is its label.
facts! { QueueFact;
    // Q1, Q2, Q3 and Q8
    Troubled { queues: usize, trouble: QueueTrouble, nodes: Vec<NodeName> } in Queues
        => ("{} {}{}", count(*queues, "queue"), trouble.words(), words::place(trouble, nodes));
    Affected { queues: Vec<QueueId>, more: usize } in Queues
        => ("{}", and(queues.iter().map(words::in_vhost).chain((*more > 0).then(|| format!("{more} more")))));
    OldList { old: Duration } in Queues => ("the queues were listed {} ago", age(*old));
    /// `gap` is what the list says of itself.
    IncompleteList { gap: String } in Queues => ("{gap}: the state of any other queues is not known");
    NoMirrorInSync { queue: QueueName } in Queues => ("{queue} has no mirror in sync");
    QueueCrashedTooOften in Queues => ("the process of the queue crashed too often; its files are still there");

    // Q19
    OfflineMember { node: NodeName, queues: usize } in Queues
        => ("{node} runs, but is an offline member of {}", count(*queues, "quorum queue"));
    QueueNames { queues: Vec<QueueName> } in Queues => ("{}", some(queues));
    MemberBehind { node: NodeName, queues: usize } in Replicas
        => ("{node} is behind on {} and is not catching up", count(*queues, "quorum queue"));
    QueuesBehind { queues: Vec<QueueName> } in Replicas => ("{}", some(queues));
    NoLeaderFollowed in Replicas => ("it runs, but follows no leader");
    ReplicasCrashed { nodes: Vec<NodeName> } in Replicas => ("the replicas on {} have crashed", and(nodes));
    ReplicasStuck { nodes: Vec<NodeName> } in Replicas => ("the replicas on {} run, but do not follow their leaders", and(nodes));

    // Q9, Q10, Q16, Q23 and Q24
    FewReplicas { queues: usize, replicas: usize, node: NodeName } in Queues
        => ("{} with only {}: none is on {node}", count(*queues, "queue"), if *replicas == 1 { "one replica" } else { "two replicas" });
    NoAutomaticReplicas in Queues => ("a member gets no replicas by itself: not after a join, a reset or a shrink");
    NoCoordinator { node: NodeName } in Streams => ("the stream coordinator does not run on {node}");
    ForeignVoter { node: NodeName } in Streams => ("{node} is no member, but votes in the stream coordinator");
    OrphanedStreams { streams: usize } in Streams
        => ("{} cannot be read: the members' stream coordinator has no record of them", count(*streams, "stream"));
    StreamNames { streams: Vec<QueueName> } in Streams => ("{}", some(streams));

    // Q17 and Q18
    NoMajorityLeft { queues: usize, gone: Vec<NodeName> } in Queues
        => ("{} without a majority: the cluster no longer includes {}", count(*queues, "queue"), and(gone));
    NoCopyLeft { queues: usize, gone: Vec<NodeName> } in Queues
        => ("{} without a copy: the cluster no longer includes {}", count(*queues, "queue"), and(gone));
    StrandedQueues { queues: Vec<QueueId> } in Queues => ("{}", some(queues.iter().map(words::in_vhost)));
    CannotForceMajority { release: Version } in Management
        => ("the surviving replicas keep their messages, but RabbitMQ {release} cannot force a majority");

    // Q20
    MigrationLockout { vhost: VhostName } in Queues => ("a migration in vhost {vhost} is locking clients out");
    MigrationUnfinished { vhost: VhostName } in Queues => ("a migration in vhost {vhost} is unfinished");
    MigrationMarker { marker: Marker } in Queues => ("the queue {} marks it", marker.queue());
    HoldingQueues { queues: Vec<QueueName> } in Queues => ("messages may wait in {}", some(queues));

    // Q4, Q5, Q7 and Q12
    Deserted { queue: String, messages: u64 } in Flow => ("{queue} has no consumer, and holds {}", count(*messages, "message"));
    Looped { queue: String } in Flow => ("{queue} has delivered the same messages again and again");
    Looping { queue: String } in Flow => ("{queue} delivers the same messages again and again");
    Stalled { queue: String } in Flow => ("the consumers of {queue} acknowledge nothing");
    Growing { queue: String, messages: u64 } in Flow => ("{queue} keeps growing: it holds {}", count(*messages, "message"));
    Depth { vhost: VhostName, ready: u64, unacknowledged: u64, consumers: u64 } in Flow
        => ("in vhost {vhost}: {ready} ready, {unacknowledged} unacknowledged, {}", count(*consumers, "consumer"));
    Redeliveries { repeats: Repeats } in Flow => ("{} redeliveries and {} in {}",
        repeats.count, words::acknowledgements(repeats.finished), age(Duration::from_secs(repeats.seconds)));
    NothingAcknowledged { waited: Duration, redelivered: u64 } in Flow => ("no message was acknowledged for {}{}",
        age(*waited), if *redelivered == 0 { String::new() } else { format!(", and {redelivered} came back after delivery") });
    AtMaxLength { then: WhenFull } in Flow => ("it has reached its max-length, and {then}");
    Growth { growth: f64, limit: Option<(Duration, QueueLimit)> } in Flow => ("it grows by {}{}",
        rate(*growth), limit.as_ref().map_or_default(|(left, limit)| format!("; in about {} it reaches {limit}", age(*left))));
    MoreConsumers { fact: Box<Fact> } in (fact.origin()) => ("{fact}; the queue's details list the other consumers");
    LiveConnections { clients: BTreeSet<String> } in Flow => ("the broker still receives data from {}", and(clients));

    // Why a queue does not drain
    NoConsumer in Flow => ("no application consumes from it");
    NeverConsumed in Flow => ("no consumers, and no message finished so far");
    HoldsDeadLetters { sources: Vec<QueueName> } in Catalog => ("it collects the dead letters of {}", some(sources));
    ConsumerBlocked { consumer: Consumers } in Flow
        => ("{consumer} publishes on the same connection, so the alarm blocks its acknowledgements too");
    ConsumerHolds { consumer: Consumers, held: u64 } in Flow
        => ("{consumer} holds {} without acknowledging", count(*held, "message"));
    ConsumerTakesNothing { consumer: Consumers } in Flow => ("{consumer} is subscribed, but takes no messages");
    ConsumerHoards { consumer: Consumers } in Flow => ("{consumer} keeps taking messages, and does not acknowledge them");
    SilentConnection { client: String, silence: Duration } in Flow
        => ("the broker has received nothing from {client} for {}, and its connection has no heartbeats", age(*silence));
    ConsumerDropped { consumer: Consumers, every: Duration } in Log
        => ("{consumer} loses its connection about every {}, before it has finished a message", age(*every));
    ReturningMessage { consumer: Consumers, every: Duration } in Flow => ("a message comes back to {consumer} about every {}", age(*every));
    ReturnsAfterTimeout { every: Duration, timeout: Duration } in Flow
        => ("a message comes back about every {}, and the queue's consumer timeout is {}", age(*every), age(*timeout));
    Redelivers { consumer: Consumers } in Flow
        => ("a redelivery loop: {consumer} finishes no message, but requeues it or loses its channel");
    RepeatsWork { consumer: Consumers, pace: MessageRates } in Flow
        => ("{consumer} repeats its work: {} are delivered again, and {} are finished", rate(pace.redelivered), rate(pace.finished));
    SlowConsumers { pace: MessageRates } in Flow
        => ("its consumers are slower than its publishers: {} arrive, and {} are finished",
            rate(pace.finished + pace.growth), rate(pace.finished));
    SlowPollers { pace: MessageRates } in Flow
        => ("the clients that poll it fetch too little: {} arrive, and {} are finished",
            rate(pace.finished + pace.growth), rate(pace.finished));

    // Q22
    StalledConsumers { clients: Vec<String>, queue: String, held: u64, idle: Duration } in Flow
        => ("{} on {queue}: {} held, none acknowledged for {}", some(clients), count(*held, "message"), age(*idle));

    // F2
    OpenTransaction { client: String, messages: u64 } in Flow => ("{client} has {} in an open transaction", count(*messages, "message"));
    AwaitsConfirms { client: String, messages: u64 } in Flow
        => ("{client} is waiting for the broker to confirm {}", count(*messages, "message"));

    // Q13 and Q14
    FullByLength { queue: QueueName, most: u64 } in Flow
        => ("{queue} is full and refuses messages: its limit is {} (max-length)", count(*most, "message"));
    FullBySize { queue: QueueName, most: u64 } in Flow
        => ("{queue} is full and refuses messages: its limit is {} (max-length-bytes)", bytes(*most));
    StuckLetters { queue: QueueName, letters: u64 } in Flow => ("{queue} holds {} that it cannot forward", count(*letters, "dead letter"));
    ConsumerCount { vhost: VhostName, consumers: u64 } in Flow => ("in vhost {vhost}, with {}", count(*consumers, "consumer"));
    DeadLettersRefused { exchange: Shown, key: Option<Shown> } in Flow
        => ("{}{} leads to no queue, or to one that is full or unavailable",
            if exchange.is_empty() { "the default exchange".to_owned() } else { format!("the exchange {exchange}") },
            key.as_ref().map_or_default(|key| format!(" with the routing key {key}")));
}
