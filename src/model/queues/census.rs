//! The durable queues that a disruptive run must leave working. The list is part of the plan, so that
//! a resumed run compares with the same one, on any machine.

use super::exposure::QueueId;
use super::is_unavailable;
use super::row::QueueRow;
use crate::collections::IntoTree;
use crate::name::{QueueName, VhostName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The fifty journals that a host keeps must fit into one answer.
const MOST_BYTES: usize = 1 << 20;

/// The durable queues before a run, without those that its plan names.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Census {
    vhosts: Vec<(VhostName, Vec<QueueName>)>,
    /// Why queues are missing from it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap: Option<String>,
}

/// The queues of a census that no longer work.
#[derive(Debug, Default)]
pub struct Casualties {
    pub gone: Vec<QueueId>,
    pub down: Vec<QueueId>,
}

impl Census {
    pub fn add(&mut self, (vhost, name): QueueId) {
        match self.vhosts.last_mut() {
            Some((last, names)) if *last == vhost => names.push(name),
            Some(_) | None => self.vhosts.push((vhost, vec![name])),
        }
    }

    /// One that could not be taken.
    pub fn unknown(why: String) -> Self {
        Self {
            vhosts: Vec::new(),
            gap: Some(why),
        }
    }

    pub fn ids(&self) -> impl Iterator<Item = QueueId> {
        let vhosts = self.vhosts.iter();
        vhosts
            .flat_map(|(vhost, names)| names.iter().map(move |name| (vhost.clone(), name.clone())))
    }

    /// A census of some of its queues.
    #[must_use]
    pub fn filtered(&self, is_kept: impl Fn(&QueueId) -> bool) -> Self {
        let mut kept = Self::default();
        self.ids().filter(is_kept).for_each(|id| kept.add(id));
        kept
    }

    pub fn len(&self) -> usize {
        self.vhosts.iter().map(|(_, names)| names.len()).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Leaves out what a journal has no room for.
    pub fn fit_journal(&mut self) {
        let (all, mut bytes) = (self.len(), 0);
        for (_, names) in &mut self.vhosts {
            names.retain(|name| {
                bytes += name.0.raw().len() + "\"\",".len();
                bytes <= MOST_BYTES
            });
        }
        if self.len() < all {
            self.gap = Some(format!(
                "the journal has room for {} of {all} names",
                self.len()
            ));
        }
    }

    pub fn compare(&self, rows: &[QueueRow]) -> Casualties {
        let present: BTreeMap<_, _> = rows
            .iter()
            .map(|row| ((&row.vhost, &row.name), row))
            .into_map();
        let mut casualties = Casualties::default();
        for (vhost, names) in &self.vhosts {
            for name in names {
                match present.get(&(vhost, name)) {
                    None => casualties.gone.push((vhost.clone(), name.clone())),
                    Some(row) if is_unavailable(row) => {
                        casualties.down.push((vhost.clone(), name.clone()));
                    }
                    Some(_) => {}
                }
            }
        }
        casualties
    }
}
