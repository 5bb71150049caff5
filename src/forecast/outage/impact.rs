//! Owns the what-if: what would be lost or unavailable without a member. Pure functions over the
//! model; preflight checks and the blast radius use the same code.

mod ranking;

pub use ranking::{Ranking, fullest_first, is_temporary};

use rmqtop_model::text::words::some;
use rmqtop_model::{
    Backend, HostName, IntoTree, Model, Moment, NodeName, NodeType, Placed, QueueName, QueueRow,
    QueueType, QuorumMember, ServerRow, Tally,
};
use std::collections::BTreeSet;

/// What stopping a member's app would do, as far as the queues show.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StopImpact {
    /// Durable queues without another usable copy: unavailable while the app is stopped.
    pub unavailable: Vec<QueueName>,
    /// Messages in them.
    pub unavailable_messages: Tally,
    /// Queues that do not survive the stop: not durable or exclusive, and no other copy.
    pub deleted: Vec<QueueName>,
    /// Messages in them.
    pub deleted_messages: Tally,
    /// Replicated queues and streams led there, which get a new leader.
    pub leaders: u64,
    /// Quorum queues and streams that would lose their quorum, by the members shown online.
    pub quorum_lost: Vec<QuorumMember>,
    /// Connections that close; `None` if not known.
    pub connections: Option<u64>,
    /// Why some queues are not included, so that the lists are a lower bound.
    pub gap: Option<String>,
}

/// What stopping `node`'s app would do.
pub fn stop_impact(model: &Model, node: &NodeName, now: Moment) -> StopImpact {
    loss_of(model, &[node.clone()].into_set(), now)
}

/// What stopping these nodes together would do.
pub fn loss_of(model: &Model, nodes: &BTreeSet<NodeName>, now: Moment) -> StopImpact {
    let connections = nodes.iter().map(|node| model.connections_of(node, now));
    let mut impact = StopImpact {
        connections: connections.sum(),
        ..StopImpact::default()
    };
    let rows = match model.listed_queues(now) {
        Ok((page, gap)) => {
            impact.gap = gap;
            page.rows.as_slice()
        }
        Err(gap) => {
            impact.gap = Some(gap);
            &[]
        }
    };
    let mut unplaced = Vec::new();
    for row in rows {
        let is_lost = loses_quorum(row, nodes);
        let leader = row.leader.as_ref().filter(|leader| nodes.contains(*leader));
        if leader.is_some() && is_unplaced(row) {
            unplaced.push(&row.name);
        } else if leader.is_some() && !is_lost {
            // Without a majority, no leader is elected.
            impact.count_led(row, nodes);
        }
        if is_lost {
            impact.quorum_lost.push(QuorumMember {
                vhost: row.vhost.clone(),
                name: row.name.clone(),
            });
        }
    }
    if impact.gap.is_none() && !unplaced.is_empty() {
        impact.gap = Some(format!("the replicas of {} are not known", some(unplaced)));
    }
    impact
}

/// The classic queues that have no usable copy but on these nodes.
pub fn only_copies<'a>(
    model: &'a Model,
    nodes: &BTreeSet<NodeName>,
    now: Moment,
) -> Vec<&'a QueueRow> {
    let rows = model.queue_rows(now).0.iter();
    rows.filter(|row| is_only_on(row, nodes)).collect()
}

/// The queues and streams that the removal of `node` deletes.
pub fn deleted_with<'a>(model: &'a Model, node: &NodeName, now: Moment) -> Vec<&'a QueueRow> {
    let gone = [node.clone()].into_set();
    let rows = model.queue_rows(now).0.iter();
    rows.filter(|row| is_deleted_with(row, &gone)).collect()
}

/// The load balancers where `node` is the last server that accepts clients, and those where
/// this is unknown.
pub fn last_server_on(
    model: &Model,
    node: &NodeName,
    now: Moment,
) -> (Vec<HostName>, Vec<HostName>) {
    let (mut last, mut unknown) = (Vec::new(), Vec::new());
    for (host, _) in model.inventory.balancers() {
        let Some(report) = model.balancer(&host.name, now) else {
            unknown.push(host.name.clone());
            continue;
        };
        let backends = model.broker_backends(host, report);
        let is_others = |server: &&ServerRow| {
            let behind = model.member_behind(&host.name, server);
            behind.is_none_or(|(found, _)| found != node && !model.is_outsider(found, now))
        };
        let none_left = |backend: &&Backend| {
            let mut others = backend.servers.iter().filter(is_others);
            !others.any(ServerRow::takes_clients)
        };
        let lacks = |backend: &&Backend| report.may_lack_servers(backend.name.raw());
        let mut emptied = backends.iter().filter(|backend| none_left(backend));
        // If no server is known to be its own, any of these may be.
        let is_placed = model.placed(node, host, now) != Placed::Unknown;
        if backends.is_empty() || !is_placed {
            unknown.push(host.name.clone());
        } else if emptied.clone().any(|backend| !lacks(backend)) {
            last.push(host.name.clone());
        } else if emptied.next().is_some() {
            unknown.push(host.name.clone());
        }
    }
    (last, unknown)
}

/// What removing a member's replicas and data for good would do, as far as the queues show.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RemovalImpact {
    /// Classic queues without another usable copy, and streams without another replica: deleted.
    pub deleted: Vec<QueueName>,
    /// Messages in them.
    pub deleted_messages: Tally,
    /// Quorum queues with a replica there.
    pub quorum: Vec<QueueName>,
    /// Streams with a replica there.
    pub streams: Vec<QueueName>,
    /// Quorum queues whose remaining replicas would not have a majority, or that would have none
    /// left, or that have no majority now and so cannot drop a replica; streams without another
    /// replica online.
    pub stranded: Vec<QueueName>,
    /// Queues whose replicas are not known yet: the row of a new queue lacks them for a while (up
    /// to five seconds, seen on 3.10.8).
    pub unplaced: Vec<QueueName>,
    /// Quorum queues that would be left with an even number of replicas.
    pub even: usize,
    /// Why some queues are not included, so that the lists are a lower bound.
    pub gap: Option<String>,
}

/// What removing `node` for good would do.
pub fn removal_impact(model: &Model, node: &NodeName, now: Moment) -> RemovalImpact {
    let mut impact = RemovalImpact::default();
    let gone = [node.clone()].into_set();
    let page = match model.listed_queues(now) {
        Ok((page, gap)) => {
            impact.gap = gap;
            page
        }
        Err(gap) => {
            impact.gap = Some(gap);
            return impact;
        }
    };
    for row in &page.rows {
        if is_deleted_with(row, &gone) {
            impact.deleted.push(row.name.clone());
            impact.deleted_messages += row.figures().messages;
        }
        match row.queue_type {
            Some(QueueType::Quorum | QueueType::Stream) if row.members.is_empty() => {
                impact.unplaced.push(row.name.clone());
            }
            Some(QueueType::Quorum) if row.members.contains(node) => {
                impact.quorum.push(row.name.clone());
                let left = row.members.len() - 1;
                let online = others_online(row, &gone);
                // Removing a replica needs the agreement of a majority of the current ones.
                let agree = row.online.len() > row.members.len() / 2;
                if left == 0 || online < left / 2 + 1 || !agree {
                    impact.stranded.push(row.name.clone());
                } else if left % 2 == 0 {
                    impact.even += 1;
                }
            }
            Some(QueueType::Stream) if row.members.contains(node) => {
                impact.streams.push(row.name.clone());
                if row.members.len() > 1 && others_online(row, &gone) == 0 {
                    impact.stranded.push(row.name.clone());
                }
            }
            Some(_) | None => {}
        }
    }
    impact
}

/// Whether another disc member than `node` is known; `None` if a type is unknown.
pub fn another_disc_member(model: &Model, node: &NodeName, now: Moment) -> Option<bool> {
    let others = model.nodes(now);
    let others = others
        .iter()
        .filter(|view| view.name != *node && model.is_member(&view.name, now) != Some(false));
    let types: Vec<Option<NodeType>> = others.map(|view| view.node_type).collect();
    if types.contains(&Some(NodeType::Disc)) {
        Some(true)
    } else if types.contains(&None) {
        None
    } else {
        Some(false)
    }
}

impl StopImpact {
    /// Counts a queue that one of the nodes leads.
    fn count_led(&mut self, row: &QueueRow, gone: &BTreeSet<NodeName>) {
        let messages = row.figures().messages;
        if !is_only_copy(row, gone) {
            self.leaders += 1;
        } else if is_temporary(row) {
            self.deleted.push(row.name.clone());
            self.deleted_messages += messages;
        } else {
            self.unavailable.push(row.name.clone());
            self.unavailable_messages += messages;
        }
    }
}

/// A classic queue without another copy that may take over: it has none, or only unsynchronised
/// mirrors, which are not promoted on a controlled shutdown (classic queue mirroring guide,
/// `ha-promote-on-shutdown`, default `when-synced`).
pub(super) fn is_only_copy(row: &QueueRow, gone: &BTreeSet<NodeName>) -> bool {
    // If the type is unknown, so are the replicas.
    !matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream))
        && !row
            .online
            .iter()
            .any(|member| !gone.contains(member) && row.members.contains(member))
}

/// A quorum queue or a stream whose replicas are not listed, as in its first seconds.
pub fn is_unplaced(row: &QueueRow) -> bool {
    matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream)) && row.members.is_empty()
}

fn is_only_on(row: &QueueRow, nodes: &BTreeSet<NodeName>) -> bool {
    row.leader
        .as_ref()
        .is_some_and(|leader| nodes.contains(leader))
        && is_only_copy(row, nodes)
}

fn is_deleted_with(row: &QueueRow, gone: &BTreeSet<NodeName>) -> bool {
    let has_no_other = matches!(row.members.as_slice(), [only] if gone.contains(only));
    is_only_on(row, gone) || (row.queue_type == Some(QueueType::Stream) && has_no_other)
}

fn others_online(row: &QueueRow, gone: &BTreeSet<NodeName>) -> usize {
    row.online
        .iter()
        .filter(|member| !gone.contains(*member))
        .count()
}

/// Going by the members shown: without these nodes, those online would not be a majority.
pub(super) fn loses_quorum(row: &QueueRow, gone: &BTreeSet<NodeName>) -> bool {
    let replicated = matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream));
    if !replicated || !row.members.iter().any(|member| gone.contains(member)) {
        return false;
    }
    others_online(row, gone) < row.members.len() / 2 + 1
}
