//! Owns the record of queues whose last consumer left while rmqtop was watching. A single list only
//! shows that they have no consumer now.

use crate::model::broker::{Backlog, QueuePage, QueueRow};
use crate::model::moment::Moment;
use crate::model::name::{QueueName, VhostName};
use std::collections::{BTreeMap, HashSet};

/// A queue that has lost all its consumers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Deserted {
    /// When it was first seen without them.
    pub since: Moment,
    /// How many messages it had then.
    pub messages: u64,
}

/// The deserted queues, by virtual host and name.
pub type DesertedQueues = BTreeMap<(VhostName, QueueName), Deserted>;

/// Compares two consecutive lists. A list without consumer counts, as with very many queues, clears
/// the record. Queues that have grown since are marked in `seen`.
pub(super) fn note(
    known: &mut DesertedQueues,
    before: &QueuePage,
    seen: &mut QueuePage,
    at: Moment,
) {
    fn with(page: &QueuePage, fits: fn(u64) -> bool) -> impl Iterator<Item = &QueueRow> {
        let rows = page.rows.iter();
        rows.filter(move |row| row.figures().consumers.is_some_and(fits))
    }
    let served: HashSet<_> = with(before, |consumers| consumers > 0)
        .map(|row| (&row.vhost, &row.name))
        .collect();
    let idle: HashSet<_> = with(seen, |consumers| consumers == 0)
        .map(|row| (&row.vhost, &row.name))
        .collect();
    known.retain(|(vhost, name), _| idle.contains(&(vhost, name)));
    for row in with(seen, |consumers| consumers == 0) {
        if served.contains(&(&row.vhost, &row.name)) {
            let messages = row.figures().messages.unwrap_or_default();
            let left = Deserted {
                since: at,
                messages,
            };
            known.insert((row.vhost.clone(), row.name.clone()), left);
        }
    }
    if known.is_empty() {
        return;
    }
    for row in &mut seen.rows {
        let left = known.get(&(row.vhost.clone(), row.name.clone()));
        if left.is_some_and(|left| row.figures().messages > Some(left.messages)) {
            row.facts_mut().backlog = Some(Backlog::Deserted);
        }
    }
}
