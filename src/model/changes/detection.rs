//! Compares the model with what it held at the last look. Each part remembers only what it needs for that.

mod clients;
mod files;
mod front;
mod members;
mod policies;
mod queues;
mod topology;

use super::change::{Change, ChangeKind};
use crate::{FailureKind, Model, Moment, NodeState, Reading, SourceId, SourceKey};
use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Debug, Clone, Default)]
pub(super) struct LastStates {
    pub(super) front: front::LastFront,
    members: members::LastMembers,
    /// The sources that fail, as they were reported.
    failing: BTreeMap<SourceKey, SourceId>,
    files: files::LastFiles,
    policies: policies::LastPolicies,
    queues: queues::LastQueues,
    topology: topology::LastTopology,
    pub(super) clients: clients::LastClients,
}

/// One look at the model, and the changes that it has found.
struct Look<'a> {
    model: &'a Model,
    now: Moment,
    found: Vec<Change>,
}

impl Look<'_> {
    /// A change that a frequent reading has shown.
    fn note(&mut self, kind: ChangeKind) {
        self.note_within(Duration::ZERO, kind);
    }

    fn note_within(&mut self, unseen_for: Duration, kind: ChangeKind) {
        self.found.push(Change {
            at: self.now.wall,
            unseen_for,
            kind,
        });
    }

    /// A change whose time is known.
    fn note_at(&mut self, at: Moment, kind: ChangeKind) {
        self.found.push(Change {
            at: at.wall,
            unseen_for: Duration::ZERO,
            kind,
        });
    }

    /// While a member is away, the broker leaves out what lives there.
    fn has_all_members(&self) -> bool {
        let mut nodes = self.model.nodes(self.now).into_iter();
        !self.is_split()
            && nodes.all(|node| node.state == NodeState::Running || node.member == Some(false))
    }

    fn is_split(&self) -> bool {
        !self.model.partitioned(self.now).is_empty()
    }
}

/// Which answer of a source was last compared.
#[derive(Debug, Clone, Copy, Default)]
struct Compared(Option<(Moment, u64)>);

impl Compared {
    fn is_behind<T>(self, reading: &Reading<T>) -> bool {
        reading
            .seen_at()
            .is_some_and(|at| self.0 != Some((at, reading.generation())))
    }

    /// The answer, if it is a new one, and how long ago the one before it was read.
    fn advance<'a, T>(
        &mut self,
        reading: &'a Reading<T>,
        now: Moment,
    ) -> Option<(&'a T, Duration)> {
        if !self.is_behind(reading) {
            return None;
        }
        let before = self.0.replace((reading.seen_at()?, reading.generation()));
        Some((
            reading.last()?,
            before.map_or_default(|(at, _)| now.since(at)),
        ))
    }
}

/// Stores a value. Returns the one before it, if there was another.
fn replace<K: Ord, V: PartialEq + Copy>(known: &mut BTreeMap<K, V>, key: K, value: V) -> Option<V> {
    known.insert(key, value).filter(|before| *before != value)
}

impl LastStates {
    /// The changes of the VIP come first.
    pub(super) fn compare(&mut self, model: &Model, now: Moment) -> Vec<Change> {
        let mut look = Look {
            model,
            now,
            found: Vec::new(),
        };
        self.front.compare_vips(&mut look);
        self.members.compare(&mut look);
        self.front.compare_programs(&mut look);
        self.compare_sources(&mut look);
        self.files.compare(&mut look);
        self.policies.compare(&mut look);
        self.queues.compare(&mut look);
        self.topology.compare(&mut look, &self.queues);
        self.clients.compare(&mut look);
        look.found
    }

    fn compare_sources(&mut self, look: &mut Look<'_>) {
        let model = look.model;
        // A source that is not configured was never asked.
        let failure = |key: &SourceKey| {
            let failure = model.sources.get(key)?.failure.as_ref()?;
            (failure.kind != FailureKind::NotConfigured).then_some(failure)
        };
        for (_, source) in self.failing.extract_if(.., |key, _| failure(key).is_none()) {
            look.note(ChangeKind::Source {
                source,
                error: None,
            });
        }
        for (key, status) in &model.sources {
            if let Some(failure) = failure(key)
                && !self.failing.contains_key(key)
            {
                self.failing.insert(key.clone(), status.source.clone());
                look.note(ChangeKind::Source {
                    source: status.source.clone(),
                    error: Some(failure.message.clone()),
                });
            }
        }
    }
}
