//! What makes quorum queues, streams and mirrors whole again after a member has joined, and what a run says
//! about those that it leaves with fewer copies. The broker itself restores none of them.

use crate::catalog::replicas::{mirror, quorum};
use crate::conditions::judge::queues::{MOST_BY_HAND, synchronised_by_hand};
use crate::conditions::judge::rule;
use crate::effects::blast;
use crate::prelude::*;
use rmqtop_commands::Growth;
use rmqtop_commands::broker::api::ADMINISTRATORS;

/// A member that has just started creates its mirrors within seconds.
const MIRRORS_DEADLINE: Duration = Duration::from_secs(30);

/// Appends the steps that give a member that comes back empty its copies, and their effects. They come after
/// the load balancers, so that a long copy keeps no client away.
pub(crate) fn restore(target: Target<'_>, steps: &mut Vec<Step>, blast: &mut Vec<Effect>) {
    let Target {
        model, node, now, ..
    } = target;
    let (rows, gap) = model.queue_rows(now);
    let (short, others): (Vec<&QueueRow>, Vec<&QueueRow>) = raft_queues(rows)
        .partition(|row| gap.is_none() && Growth::Even.lacks(&replicas_without(row, node), node));
    if short
        .iter()
        .any(|row| row.queue_type == Some(QueueType::Quorum))
    {
        steps.push(quorum::grow_even(target));
    }
    if quorum::may_have_streams(target) {
        steps.push(quorum::grow_streams(target, Growth::Even, blast));
    }
    if !short.is_empty() {
        blast.push(Effect::change(format!(
            "the leaders copy these to {node} while they serve: {}",
            names(&short)
        )));
    }
    if gap.is_some() || !others.is_empty() {
        blast.push(blast::without_replicas(node));
    }
    let behind = synchronised_by_hand(model, now).unwrap_or_default();
    if behind.is_empty() {
        return;
    }
    if behind.len() > MOST_BY_HAND || !rule::rights(target, ADMINISTRATORS).holds() {
        return blast.push(Effect::change(unsynchronised(&behind)));
    }
    blast.push(Effect::interruption(format!(
        "new mirrors are synchronised, and their queue accepts and delivers nothing meanwhile: {}",
        names(&behind)
    )));
    let wait = target.step(
        "mirrors",
        format!("wait until {node} has its mirrors"),
        MIRRORS_DEADLINE,
    );
    steps.push(wait.done_when([Question::replicas_online(node)]).going_on());
    steps.extend(mirror::sync_steps(target, "sync", &behind));
}

/// What is not whole once the target has gone, for the end of the run.
pub(super) fn left_behind(
    Target {
        model, node, now, ..
    }: Target<'_>,
) -> Vec<String> {
    let is_thin =
        |row: &&QueueRow| row.members.contains(node) && (2..=3).contains(&row.members.len());
    let thin: Vec<&QueueRow> = raft_queues(model.queue_rows(now).0)
        .filter(is_thin)
        .collect();
    let mut behind = synchronised_by_hand(model, now).unwrap_or_default();
    behind.retain(|row| row.members.contains(node));
    let thin = (!thin.is_empty()).then(|| {
        format!(
            "too few replicas to survive another fault, until a `join` or `quorum-grow NODE`: {}",
            names(&thin)
        )
    });
    thin.into_iter()
        .chain((!behind.is_empty()).then(|| unsynchronised(&behind)))
        .collect()
}

pub(super) fn raft_queues(rows: &[QueueRow]) -> impl Iterator<Item = &QueueRow> {
    rows.iter()
        .filter(|row| matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream)))
}

fn replicas_without(row: &QueueRow, node: &NodeName) -> Vec<NodeName> {
    row.members
        .iter()
        .filter(|it| *it != node)
        .cloned()
        .collect()
}

fn names(rows: &[&QueueRow]) -> String {
    some(rows.iter().map(|row| &row.name))
}

fn unsynchronised(rows: &[&QueueRow]) -> String {
    format!(
        "new mirrors lack the older messages until `mirror-sync QUEUE`: {}",
        names(rows)
    )
}
