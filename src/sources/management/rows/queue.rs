//! Owns the rows of queues: their wire type, and which of their replicas could take over.

use super::{Flow, definition, rate};
use crate::http::Answer;
use crate::management::wire::{self, Raw};
use foldhash::HashMap;
use rmqtop_model::queues::looping::only_redelivers;
use rmqtop_model::{
    FailureKind, NodeName, Page, QueueFacts, QueueFigures, QueueName, QueuePage, QueueRow,
    QueueType, Shown, SourceFailure, VhostName,
};
use serde::Deserialize;
use serde::de::{Deserializer, Error as _, IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::fmt;
use std::io::Read;
use std::sync::Arc;

wire!(Queue {
    vhost, name, kind as "type", node, leader, members, online, slave_nodes,
    synchronised_slave_nodes, state, sync_messages, durable, exclusive, policy, operator_policy,
    effective as "effective_policy_definition", messages, messages_ready, messages_unacknowledged,
    consumers, consumer_capacity, message_bytes, message_stats, messages_delayed, head_message_timestamp,
});

/// Values from earlier lists that the next one can reuse: most of thousands of queues differ only
/// in name, and few names change between lists.
#[derive(Debug, Default)]
pub(crate) struct ReusedValues {
    /// Keyed by the raw text of the fields.
    facts: HashMap<Box<[u8]>, Arc<QueueFacts>>,
    key: Vec<u8>,
    /// The names in the last list, in order.
    names: Vec<QueueName>,
    /// The position of the next name if nothing has changed.
    next: usize,
}

/// The cached facts are cleared above this number, because most are then outdated.
const FACTS: usize = 4096;
/// How many names to look ahead in the last list, to skip deleted queues.
const AHEAD: usize = 16;

/// Parses a list of queues as it streams in.
pub(crate) fn queues(from: impl Read, known: &mut ReusedValues) -> serde_json::Result<QueuePage> {
    known.next = 0;
    if known.facts.len() > FACTS {
        known.facts.clear();
    }
    let page = wire::list(from, |row| listed(row, known))?;
    known.names = page.rows.iter().map(|row| row.name.clone()).collect();
    Ok(page)
}

/// Like `queues`, but passes each row on instead of keeping it.
pub(crate) fn each_queue(
    from: impl Read,
    mut each: impl FnMut(QueueRow),
) -> serde_json::Result<Page<()>> {
    let mut known = ReusedValues::default();
    wire::list(from, |row| {
        if known.facts.len() > FACTS {
            known.facts.clear();
        }
        queue_row(&wire::exactly(row)?, &mut known).map(&mut each)
    })
}

impl ReusedValues {
    /// The name from the last list, or a new one.
    fn name(&mut self, raw: &str) -> QueueName {
        let ahead = self.names.iter().skip(self.next).take(AHEAD);
        let found = ahead.zip(self.next..).find(|(name, _)| name.0.raw() == raw);
        match found {
            Some((name, at)) => {
                self.next = at + 1;
                name.clone()
            }
            None => QueueName::new(raw),
        }
    }

    fn facts(&mut self, row: &Queue<'_>) -> Option<Arc<QueueFacts>> {
        let fields = [
            row.vhost,
            row.kind,
            row.node,
            row.leader,
            row.members,
            row.online,
            row.slave_nodes,
            row.synchronised_slave_nodes,
            row.state,
            row.durable,
            row.exclusive,
            row.policy,
            row.operator_policy,
            row.effective,
        ];
        self.key.clear();
        // JSON text never contains a zero byte.
        for field in fields {
            if let Some(raw) = field {
                self.key.extend_from_slice(raw.get().as_bytes());
            }
            self.key.push(0);
        }
        for (name, raw) in &row.again {
            for text in [*name, raw.map_or("", RawValue::get)] {
                self.key.extend_from_slice(text.as_bytes());
                self.key.push(0);
            }
        }
        if let Some(known) = self.facts.get(self.key.as_slice()) {
            return Some(Arc::clone(known));
        }
        let facts = Arc::new(facts(row)?);
        self.facts
            .insert(self.key.as_slice().into(), Arc::clone(&facts));
        Some(facts)
    }
}

/// Parses the row of an individually requested queue.
pub(crate) fn single(answer: &Answer) -> Result<QueueRow, SourceFailure> {
    let row: Queue<'_> = wire::whole(answer)?;
    queue_row(&row, &mut ReusedValues::default()).ok_or_else(|| {
        let text = format!("{}: the queue has no name", answer.subject);
        SourceFailure::new(FailureKind::Malformed, text)
    })
}

/// Parses one row of a list.
pub(super) fn listed(row: Raw<'_>, known: &mut ReusedValues) -> Option<QueueRow> {
    queue_row(&wire::exactly(row)?, known)
}

fn queue_row(row: &Queue<'_>, known: &mut ReusedValues) -> Option<QueueRow> {
    // A name is never empty, and without a name the row is useless.
    let name = match wire::unescaped(row.name).filter(|name| !name.is_empty()) {
        Some(unescaped) => known.name(unescaped),
        None => known.name(&wire::string(row.name)?),
    };
    let flow: Flow<'_> = wire::object(row.message_stats);
    let consumers = wire::count(row.consumers);
    let delivered = rate(flow.deliver);
    let facts = known.facts(row)?;
    // A quorum queue reports 0 even while its consumers take everything at once (seen on 4.3).
    let is_measured = |share: &f64| *share > 0.0 || facts.queue_type != Some(QueueType::Quorum);
    let figures = QueueFigures {
        synced: wire::count(row.sync_messages),
        messages: wire::count(row.messages),
        ready: wire::count(row.messages_ready),
        unacknowledged: wire::count(row.messages_unacknowledged),
        consumers,
        capacity: wire::float(row.consumer_capacity)
            .filter(|it| consumers > Some(0) && is_measured(it)),
        bytes: wire::count(row.message_bytes),
        published: rate(flow.publish),
        delivered,
        deliveries: wire::count(flow.deliveries),
        only_redelivers: only_redelivers(delivered, rate(flow.redeliver), rate(flow.ack)),
    };
    // The broker counts 0 for a queue whose process is gone, whatever its files hold.
    let state = facts.state.as_ref().map(Shown::raw);
    if matches!(state, Some("crashed" | "stopped" | "down")) && figures.messages == Some(0) {
        return Some(QueueRow::new(name, facts).counted(QueueFigures::default()));
    }
    let head = wire::count(row.head_message_timestamp).and_then(|seconds| seconds.try_into().ok());
    Some(QueueRow::new(name, facts).counted_in_full(
        figures,
        wire::count(row.messages_delayed),
        head,
    ))
}

fn facts(row: &Queue<'_>) -> Option<QueueFacts> {
    let queue_type = wire::string(row.kind).map(|kind| match kind.as_str() {
        "classic" => QueueType::Classic,
        "quorum" => QueueType::Quorum,
        "stream" => QueueType::Stream,
        other => QueueType::Other(Shown::new(other)),
    });
    let leader = wire::node(row.leader).or_else(|| wire::node(row.node));
    let (members, online) = match queue_type {
        Some(QueueType::Classic) | None => mirrored(row, leader.as_ref()),
        Some(QueueType::Quorum | QueueType::Stream | QueueType::Other(_)) => {
            (wire::nodes(row.members), by_all(row, "online", row.online))
        }
    };
    let is_settling = match queue_type {
        Some(QueueType::Stream) => lists_differ(row, "online", row.online),
        _ => lists_differ(
            row,
            "synchronised_slave_nodes",
            row.synchronised_slave_nodes,
        ),
    };
    Some(QueueFacts {
        vhost: VhostName::new(&wire::string(row.vhost)?),
        queue_type,
        leader,
        members,
        online,
        state: wire::text(row.state),
        durable: wire::flag(row.durable),
        exclusive: wire::flag(row.exclusive),
        policy: wire::text(row.policy),
        operator_policy: wire::text(row.operator_policy),
        effective: row.effective.map(definition),
        is_settling,
        ..QueueFacts::default()
    })
}

/// The copies of a classic queue (its leader and mirrors), and those that could take over. For
/// other types only the member list counts, even though a new queue's row lacks it for a while (up
/// to five seconds, seen on 3.10.8): such a queue may have no replica on the node where it was
/// declared.
fn mirrored(row: &Queue<'_>, leader: Option<&NodeName>) -> (Vec<NodeName>, Vec<NodeName>) {
    let with_leader = |mirrors: Vec<NodeName>| {
        let mut all: Vec<NodeName> = leader.cloned().into_iter().collect();
        all.extend(mirrors);
        all
    };
    let synchronised = row.synchronised_slave_nodes;
    (
        with_leader(wire::nodes(row.slave_nodes)),
        with_leader(by_all(row, "synchronised_slave_nodes", synchronised)),
    )
}

/// The nodes that appear in every occurrence of a field. For a while after a member starts or a
/// leader moves, a row contains a list twice: the current one, and the one the leader last reported
/// (seen on 3.10.8 for up to two minutes, on 4.0.5 for seconds). Only a replica that is in both
/// could take over.
fn by_all(row: &Queue<'_>, field: &str, first: Raw<'_>) -> Vec<NodeName> {
    let mut nodes = wire::nodes(first);
    for (_, later) in row.again.iter().filter(|(name, _)| *name == field) {
        let later = wire::nodes(*later);
        nodes.retain(|node| later.contains(node));
    }
    nodes
}

/// Whether the row has a list twice, and the two differ; see `by_all`. 3.10.8 sorts them, so their order
/// does not tell which is current.
fn lists_differ(row: &Queue<'_>, field: &str, first: Raw<'_>) -> bool {
    let first = wire::nodes(first);
    let mut again = row.again.iter();
    again.any(|(name, later)| *name == field && wire::nodes(*later) != first)
}

#[cfg(test)]
mod tests {
    use super::ReusedValues;
    use crate::management::rows::queues;
    use proptest::prelude::*;

    fn list(rows: &[(String, bool)]) -> String {
        let row = |(name, runs): &(String, bool)| {
            let state = if *runs { "running" } else { "down" };
            format!(
                r#"{{"vhost":"/","name":"{name}","state":"{state}","messages":{}}}"#,
                name.len()
            )
        };
        let rows: Vec<String> = rows.iter().map(row).collect();
        format!("[{}]", rows.join(","))
    }

    fn queue() -> impl Strategy<Value = (String, bool)> {
        ("[a-c]{1,2}", any::<bool>())
    }

    #[test]
    fn a_row_says_whether_its_queue_only_redelivers() {
        for (acks, expected) in [("0.0", true), ("3.0", false)] {
            let text = format!(
                r#"[{{"vhost":"/","name":"q","message_stats":{{"ack_details":{{"rate":{acks}}},
                "deliver_get_details":{{"rate":80.0}},"redeliver_details":{{"rate":79.8}}}}}}]"#
            );
            let page = queues(text.as_bytes(), &mut ReusedValues::default()).unwrap();
            let row = page.rows.first().unwrap();
            assert_eq!(row.figures().only_redelivers, expected);
        }
    }

    #[test]
    fn mirrors_are_settling_while_their_two_lists_differ() {
        for (later, expected) in [("[]", true), (r#"["rabbit@b"]"#, false)] {
            let text = format!(
                r#"[{{"vhost":"/","name":"q","synchronised_slave_nodes":["rabbit@b"],
                "synchronised_slave_nodes":{later}}}]"#
            );
            let page = queues(text.as_bytes(), &mut ReusedValues::default()).unwrap();
            assert_eq!(page.rows.first().unwrap().is_settling, expected);
        }
    }

    #[test]
    fn a_stream_is_settling_while_its_two_lists_differ() {
        for (later, expected) in [(r#"["r@a","r@b"]"#, true), (r#"["r@a"]"#, false)] {
            let text = format!(
                r#"[{{"vhost":"/","name":"s","type":"stream","online":["r@a"],"online":{later}}}]"#
            );
            let page = queues(text.as_bytes(), &mut ReusedValues::default()).unwrap();
            assert_eq!(page.rows.first().unwrap().is_settling, expected);
        }
    }

    proptest! {
        /// Between two lists queues appear, disappear, and change order and state.
        #[test]
        fn cache_from_earlier_lists_never_changes_the_result(
            lists in prop::collection::vec(prop::collection::vec(queue(), 0..40), 1..5),
        ) {
            let mut known = ReusedValues::default();
            for rows in lists {
                let text = list(&rows);
                let alone = queues(text.as_bytes(), &mut ReusedValues::default()).unwrap();
                let page = queues(text.as_bytes(), &mut known).unwrap();
                prop_assert_eq!(&page, &alone);
                let names: Vec<&str> = rows.iter().map(|(name, _)| name.as_str()).collect();
                let read: Vec<&str> = page.rows.iter().map(|row| row.name.0.raw()).collect();
                prop_assert_eq!(read, names);
            }
        }
    }
}
