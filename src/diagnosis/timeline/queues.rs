//! Owns the moves of queue leaders. There may be a hundred thousand queues, so it keeps only each
//! queue's hash and leader index, and compares them only when a new list arrives.

use super::Change;
use rmqtop_model::{Model, Moment, NodeName};
use std::collections::BTreeMap;

/// The leader of every queue at the last poll.
#[derive(Debug, Clone, Default)]
pub(super) struct Leaders {
    generation: u64,
    nodes: Vec<NodeName>,
    /// Each queue's hash and the index of its leader in `nodes`, sorted by hash.
    queues: Vec<(u64, usize)>,
}

impl Leaders {
    /// How many leaders moved from one node to another since the last list.
    pub(super) fn look(&mut self, model: &Model, now: Moment) -> Vec<Change> {
        let generation = model.queues.generation();
        if generation == self.generation {
            return Vec::new();
        }
        let Ok(page) = model.own_queues(now) else {
            return Vec::new();
        };
        let mut new: Vec<(u64, usize)> = Vec::with_capacity(page.rows.len());
        for row in &page.rows {
            if let Some(leader) = &row.leader {
                new.push((row.fingerprint(), self.place(leader)));
            } else if let Ok(at) = self
                .queues
                .binary_search_by_key(&row.fingerprint(), |it| it.0)
            {
                // During an election it keeps its last leader, from which it will have moved.
                new.extend(self.queues.get(at));
            }
        }
        new.sort_unstable();
        let old = std::mem::replace(&mut self.queues, new);
        self.generation = generation;
        let mut moved: BTreeMap<(usize, usize), u64> = BTreeMap::new();
        let mut rest = old.as_slice();
        for (queue, leader) in &self.queues {
            while let Some(((known, before), after)) = rest.split_first()
                && known <= queue
            {
                if known == queue && before != leader {
                    *moved.entry((*before, *leader)).or_default() += 1;
                }
                rest = after;
            }
        }
        let changes = moved.into_iter().filter_map(|((from, to), queues)| {
            Some(Change::Leaders {
                from: self.nodes.get(from)?.clone(),
                to: self.nodes.get(to)?.clone(),
                queues,
            })
        });
        changes.collect()
    }

    fn place(&mut self, node: &NodeName) -> usize {
        let known = self.nodes.iter().position(|known| known == node);
        known.unwrap_or_else(|| {
            self.nodes.push(node.clone());
            self.nodes.len() - 1
        })
    }
}
