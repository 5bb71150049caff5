//! The one log of changes. The Timeline and `watch` follow it; findings, details and `history` search it.

use super::change::{Change, ChangeKind, ObjectKind};
use super::detection::LastStates;
use super::span;
use super::splits::Splits;
use crate::{
    ApplicationName, Model, Moment, NodeName, NodeState, Policy, PolicyPattern, QueueName,
    QueueRow, Subject, VhostName,
};
use jiff::Timestamp;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

const KEPT: Duration = Duration::from_hours(2);
const MOST: usize = 800;
/// Of more changes of queues and clients at once, only so many are kept.
const AT_ONCE: usize = 100;
/// The answers of one round of polls arrive within this time.
const ONE_ROUND: Duration = Duration::from_millis(1500);

#[derive(Debug, Clone, Default)]
pub struct ChangeLog {
    /// What the logs say of the time before the first look; the oldest first.
    earlier: Arc<[Change]>,
    /// In the order in which they were noticed.
    entries: VecDeque<Arc<Change>>,
    pub(super) last: Box<LastStates>,
    first_look: Option<Timestamp>,
    pub splits: Splits,
}

impl Model {
    /// Logs what has changed since the last call, also by age alone, and returns it. Call it after each batch of
    /// observations: one answer beside the older ones of its round can look like a state of its own.
    pub fn follow_changes(&mut self, now: Moment) -> Vec<Change> {
        let mut last = std::mem::take(&mut self.changes.last);
        let found = self.remembering(|| last.compare(self, now));
        let log = &mut self.changes;
        log.last = last;
        log.first_look.get_or_insert(now.wall);
        let mut room = AT_ONCE;
        for change in found.iter().filter(|change| is_worth_keeping(&change.kind)) {
            if is_of_clients(&change.kind) {
                let Some(less) = room.checked_sub(1) else {
                    continue;
                };
                room = less;
            }
            log.add(change.clone());
        }
        found
    }

    /// The changes that concern any of these things, the latest first.
    pub fn changes_of<'a>(&'a self, things: &'a [Subject]) -> impl Iterator<Item = &'a Change> {
        let all = self.changes.with_earlier().rev();
        all.filter(|change| things.iter().any(|thing| change.kind.concerns(thing, self)))
    }

    /// The applications that consume from this queue, or that did until it lost its last consumer.
    pub fn recent_consumers(&self, row: &QueueRow) -> Vec<ApplicationName> {
        let listed = self.consumers_of(&row.vhost, &row.name).unwrap_or_default();
        if !listed.is_empty() {
            return listed.into_keys().collect();
        }
        for change in self.changes.entries().rev() {
            if let ChangeKind::Consumers {
                vhost, queue, from, ..
            } = &change.kind
                && (vhost, queue) == (&row.vhost, &row.name)
                && !from.clients.is_empty()
            {
                return from
                    .clients
                    .iter()
                    .map(|group| group.application.clone())
                    .collect();
            }
        }
        Vec::new()
    }
}

impl ChangeLog {
    /// Earlier changes are mostly not known.
    pub fn since(&self) -> Timestamp {
        self.first_look.unwrap_or(Timestamp::MAX)
    }

    /// Takes from the logs what the readings cannot have shown.
    pub fn learn_earlier(&mut self, logged: &[Change]) {
        let earlier = logged.iter().filter(|change| change.at < self.since());
        self.earlier = earlier.cloned().collect();
    }

    /// What the logs say of the time before the first look, and then `entries`.
    pub fn with_earlier(&self) -> impl DoubleEndedIterator<Item = &Change> {
        self.earlier.iter().chain(self.entries())
    }

    /// What the readings have shown; the oldest first.
    pub fn entries(&self) -> impl DoubleEndedIterator<Item = &Change> + Clone {
        self.entries.iter().map(Arc::as_ref)
    }

    /// When this member last stopped, started, or entered or left maintenance. An older reading of it proves nothing.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others are not about a member's service"
    )]
    pub fn of_member(&self, member: &NodeName) -> Option<&Change> {
        self.entries().rfind(|change| match &change.kind {
            ChangeKind::Node { node, to, ran, .. } => {
                node == member
                    && (change.kind.is_departure()
                        || (*to == NodeState::Running && *ran == Some(false)))
            }
            ChangeKind::NodeStarted { node, .. } | ChangeKind::Maintenance { node, .. } => {
                node == member
            }
            _ => false,
        })
    }

    /// Whether a policy that matches this queue was set, changed or cleared after `since`.
    pub(crate) fn has_new_policy(
        &self,
        vhost: &VhostName,
        name: &QueueName,
        since: Timestamp,
    ) -> bool {
        self.entries().any(|change| {
            let ChangeKind::Policy { policy, .. } = &change.kind else {
                return false;
            };
            change.at > since && matches(policy, vhost, name)
        })
    }

    pub fn has_deleted(&self, queue: &Subject) -> bool {
        self.entries().any(|change| {
            let ChangeKind::Object {
                kind, to, place, ..
            } = &change.kind
            else {
                return false;
            };
            *kind == ObjectKind::Queue && to.is_none() && place.subject.as_ref() == Some(queue)
        })
    }

    /// Whether the number of a queue's consumers has changed since their names were read, or an application is missing.
    pub fn lacks_consumer_names(&self) -> bool {
        self.last.clients.wants_new_list
    }

    /// Whether the VIP has ever accepted a connection from this machine.
    pub fn was_vip_open(&self) -> bool {
        self.last.front.was_vip_open
    }

    /// Forgets what the next readings would be compared with.
    pub(crate) fn forget_last_states(&mut self) {
        *self.last = LastStates::default();
    }

    fn add(&mut self, change: Change) {
        let now = change.at;
        // No broker stops and starts within a moment: its sources have merely answered one after the other.
        if let ChangeKind::Node {
            node,
            to: NodeState::Running,
            ..
        } = &change.kind
            && let Some(last) = self.of_member(node)
            && last.kind.is_departure()
            && span::between(last.at, now) <= ONE_ROUND
        {
            let absence = last.clone();
            return self.entries.retain(|entry| **entry != absence);
        }
        while self
            .entries
            .front()
            .is_some_and(|oldest| span::between(oldest.at, now) > KEPT)
        {
            self.entries.pop_front();
        }
        if self.entries.len() >= MOST {
            // Applications must not crowd out the cluster.
            let minor = self
                .entries()
                .take(MOST / 2)
                .position(|old| is_of_clients(&old.kind));
            self.entries.remove(minor.unwrap_or(0));
        }
        self.entries.push_back(Arc::new(change));
    }
}

fn is_worth_keeping(kind: &ChangeKind) -> bool {
    let is_temporary = matches!(kind, ChangeKind::Object { place, .. } if place.is_temporary);
    let is_first_known = matches!(
        kind,
        ChangeKind::Node {
            from: Some(NodeState::Unknown),
            ran: None,
            ..
        }
    );
    !is_temporary
        && !is_first_known
        && !kind.is_first_sighting()
        && !matches!(kind, ChangeKind::Source { .. })
}

/// Whether applications make such changes all day.
const fn is_of_clients(kind: &ChangeKind) -> bool {
    matches!(
        kind,
        ChangeKind::Consumers { .. }
            | ChangeKind::Application { .. }
            | ChangeKind::Emptied { .. }
            | ChangeKind::Object {
                kind: ObjectKind::Queue | ObjectKind::Binding,
                ..
            }
    )
}

/// Whether the pattern of a policy matches this queue.
fn matches(policy: &Policy, vhost: &VhostName, name: &QueueName) -> bool {
    policy.vhost == *vhost
        && policy
            .apply_to
            .as_ref()
            .is_none_or(|kind| kind.raw() != "exchanges")
        && PolicyPattern::new(policy.pattern.raw()).matches(name.0.raw()) == Some(true)
}
