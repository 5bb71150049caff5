//! The facts about routes, shovels and federation links, and about what is not seen of the flow of messages.

use super::{Fact, facts};
use rmqtop_model::text::format::age;
use rmqtop_model::text::words::{count, some};
use rmqtop_model::{BrokerLink, IntoTree, Shown, VhostName};
use std::time::Duration;

// A client in a `String` is its label.
facts! { RouteFact;
    // Q11
    Unroutable { messages: u64, vhosts: Vec<VhostName> } in Flow => ("{}{} reached no queue in the last 5 minutes",
        count(*messages, "message"), if vhosts.is_empty() { String::new() } else { format!(" in vhost {}", some(vhosts)) });
    UnroutableAt { messages: u64, exchange: Shown, vhost: VhostName } in Flow
        => ("{} to the exchange {exchange} in vhost {vhost} reached no queue in the last 5 minutes", count(*messages, "message"));
    RoutedAgain { fact: Box<Fact>, quiet: Duration } in (fact.origin()) => ("{fact}, but none for {}", age(*quiet));
    UnroutedTotals { dropped: u64, returned: u64 } in Flow
        => ("in the whole cluster: {dropped} dropped, {returned} returned to their publishers");
    SendersInCluster { clients: Vec<String> } in Flow => ("in the whole cluster, unroutable messages come from {}", some(clients));
    SendersInVhost { clients: Vec<String> } in Flow => ("in its vhost, unroutable messages come from {}", some(clients));
    SendersAt { exchange: Shown, vhost: VhostName, clients: Vec<String> } in Publishers
        => ("at the exchange {exchange} in vhost {vhost}, unroutable messages come from {}", some(clients));
    HiddenExchanges { vhost: VhostName } in Flow => ("rmqtop sees no exchange of {vhost}, so it cannot tell whether this is harmless; \
        its user needs a permission there, and `^$` is enough");
    Unbound in Flow => ("it has no binding");
    BoundKeys { keys: Vec<Shown> } in Flow
        => ("its bindings have the keys {}", some(keys.iter().map(|key| format!("`{key}`")).into_set()));

    // Why messages reach no queue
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
    UnboundUpstream in Flow => ("it is the upstream of a federation link, and has no binding");

    // Q15
    LinkDown { link: Box<BrokerLink> } in Links => ("the {} {} moves no messages ({})", link.kind, link.name, link.condition());
    LinkTargets { served: Vec<Shown> } in Links => ("it feeds {}", some(served));
    LinkEntry { words: Shown } in Log => ("the log says: {words}");
    LinkError { reason: Shown } in Links => ("the broker says: {reason}");
    LinkBlocked in Links => ("its destination has a memory or disk alarm; it continues when that ends");
    LinkNotRunning in Links => ("it is defined, but no member runs it");

    // S12 and S18
    FlowUnchecked in Flow => ("message flow is not fully checked");
    FlowOmitted { omission: Shown } in Flow => ("{omission}");
    LinksOmitted { omission: Shown } in Links => ("{omission}");
    UncountedDrops { flag: Shown } in MetadataStore => ("dropped messages are not counted without the feature flag {flag}");
    FlowFailure { message: Shown } in Flow => ("{message}");
    LinksFailure { message: Shown } in Links => ("{message}");
    StaleFlow { old: Duration } in Flow => ("the last answer is {} s old", old.as_secs());
    RareStatistics { seconds: u64 } in Flow => ("queue depths and members' figures may be {seconds} s old");
}
