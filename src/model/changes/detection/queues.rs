//! Finds the changes within queues: their leaders, their effective policies, and backlogs that vanish. There may be a
//! hundred thousand queues, so each is remembered by its fingerprint.

use super::{Compared, Look};
use crate::changes::change::{ChangeKind, EffectivePolicy};
use crate::queues::row::fingerprint;
use crate::{NodeName, QueueName, QueueRow, VhostName};
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// Fewer messages may be taken without showing in a rate.
const BACKLOG: u64 = 10;

#[derive(Debug, Clone, Default)]
pub(super) struct LastQueues {
    list: Compared,
    nodes: Vec<NodeName>,
    /// Each queue with the index of its leader in `nodes`, sorted.
    leaders: Vec<(u64, usize)>,
    policies: HashMap<u64, EffectivePolicy>,
    /// Those of the list before, which still has the queues that were just deleted.
    earlier_policies: HashMap<u64, EffectivePolicy>,
    /// The ready messages and the leader of each queue that delivers nothing.
    backlogs: HashMap<u64, (u64, Option<NodeName>)>,
}

impl LastQueues {
    pub(super) fn compare(&mut self, look: &mut Look<'_>) {
        let model = look.model;
        if !self.list.is_behind(&model.queues) {
            return;
        }
        let Ok(page) = model.own_queues(look.now) else {
            return;
        };
        let Some((_, gap)) = self.list.advance(&model.queues, look.now) else {
            return;
        };
        self.compare_leaders(look, &page.rows, gap);
        if !model.counts_apart && look.has_all_members() {
            self.compare_policies(look, &page.rows, gap);
            self.compare_backlogs(look, &page.rows, gap);
        }
    }

    /// The last policy of a queue that has just gone.
    pub(super) fn last_policy(
        &self,
        vhost: &VhostName,
        name: &QueueName,
    ) -> Option<&EffectivePolicy> {
        self.earlier_policies
            .get(&fingerprint(vhost.0.raw(), name.0.raw()))
    }

    fn compare_leaders(&mut self, look: &mut Look<'_>, rows: &[QueueRow], gap: Duration) {
        let mut new = Vec::with_capacity(rows.len());
        let mut moved: BTreeMap<(usize, usize), u64> = BTreeMap::new();
        for row in rows {
            let key = row.fingerprint();
            let place = self
                .leaders
                .binary_search_by_key(&key, |(known, _)| *known)
                .ok();
            let before = place
                .and_then(|place| self.leaders.get(place))
                .map(|(_, leader)| *leader);
            // During an election it keeps its last leader, from which it will have moved.
            let Some(leader) = row
                .leader
                .as_ref()
                .map(|node| self.index_of(node))
                .or(before)
            else {
                continue;
            };
            new.push((key, leader));
            if let Some(before) = before.filter(|before| *before != leader) {
                *moved.entry((before, leader)).or_default() += 1;
            }
        }
        new.sort_unstable();
        self.leaders = new;
        for ((from, to), queues) in moved {
            if let Some((from, to)) = self.nodes.get(from).zip(self.nodes.get(to)) {
                look.note_within(
                    gap,
                    ChangeKind::Leaders {
                        from: from.clone(),
                        to: to.clone(),
                        queues,
                    },
                );
            }
        }
    }

    fn index_of(&mut self, node: &NodeName) -> usize {
        if let Some(index) = self.nodes.iter().position(|known| known == node) {
            return index;
        }
        self.nodes.push(node.clone());
        self.nodes.len() - 1
    }

    /// The queues whose policy has changed in the same way share one change.
    fn compare_policies(&mut self, look: &mut Look<'_>, rows: &[QueueRow], gap: Duration) {
        self.earlier_policies = std::mem::take(&mut self.policies);
        let mut changed: BTreeMap<_, Vec<QueueName>> = BTreeMap::new();
        for row in rows {
            let old = self.earlier_policies.get(&row.fingerprint());
            let Some(new) = effective_policy(row).or_else(|| old.cloned()) else {
                continue;
            };
            if let Some(old) = old.filter(|old| **old != new) {
                changed
                    .entry((&row.vhost, old, new.clone()))
                    .or_default()
                    .push(row.name.clone());
            }
            self.policies.insert(row.fingerprint(), new);
        }
        for ((vhost, from, to), queues) in changed {
            look.note_within(
                gap,
                ChangeKind::QueuePolicy {
                    vhost: vhost.clone(),
                    queues,
                    from: Box::new(from.clone()),
                    to: Box::new(to),
                },
            );
        }
    }

    fn compare_backlogs(&mut self, look: &mut Look<'_>, rows: &[QueueRow], gap: Duration) {
        let before = std::mem::take(&mut self.backlogs);
        for row in rows {
            let figures = row.figures();
            // A consumer may use a protocol whose deliveries are not counted.
            if figures.delivered > Some(0.0) || figures.consumers > Some(0) {
                continue;
            }
            match (figures.ready, before.get(&row.fingerprint())) {
                // A new leader reports 0 at first.
                (Some(0), Some((held, leader))) if *leader == row.leader => {
                    look.note_within(
                        gap,
                        ChangeKind::Emptied {
                            vhost: row.vhost.clone(),
                            queue: row.name.clone(),
                            from: *held,
                        },
                    );
                }
                (Some(ready @ BACKLOG..), _) => {
                    self.backlogs
                        .insert(row.fingerprint(), (ready, row.leader.clone()));
                }
                _ => {}
            }
        }
    }
}

/// `None` for a queue without statistics, whose row lacks its policies.
fn effective_policy(row: &QueueRow) -> Option<EffectivePolicy> {
    row.figures().consumers?;
    Some(EffectivePolicy {
        policy: row.policy.clone(),
        operator_policy: row.operator_policy.clone(),
        definition: row.effective.clone()?,
    })
}
