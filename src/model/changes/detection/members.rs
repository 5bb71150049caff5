//! Finds the changes of members: their state, starts, maintenance, contact with their peers, and limits.

use super::{Look, replace};
use crate::changes::change::{ChangeKind, LimitName};
use crate::{Moment, NodeName, NodeState, NodeView};
use std::collections::BTreeMap;
use std::time::Duration;

/// A member's uptime may begin this long after it was seen running.
const BOOT: Duration = Duration::from_secs(60);
/// A member that started longer ago than this is no news.
const YOUNG: Duration = Duration::from_mins(15);

#[derive(Debug, Clone, Default)]
pub(super) struct LastMembers {
    states: BTreeMap<NodeName, NodeState>,
    /// Whether each ran, when that was last known.
    running: BTreeMap<NodeName, bool>,
    /// When each last stopped or started.
    switched_at: BTreeMap<NodeName, Moment>,
    uptimes: BTreeMap<NodeName, Duration>,
    draining: BTreeMap<NodeName, bool>,
    in_contact: BTreeMap<NodeName, bool>,
    limits: BTreeMap<(NodeName, LimitName), u64>,
}

impl LastMembers {
    pub(super) fn compare(&mut self, look: &mut Look<'_>) {
        for view in look.model.nodes(look.now) {
            self.compare_state(look, &view);
            self.compare_uptime(look, &view);
            self.compare_limits(look, &view);
        }
        self.compare_contacts(look);
    }

    fn compare_state(&mut self, look: &mut Look<'_>, view: &NodeView<'_>) {
        let (node, to) = (&view.name, view.state);
        let from = self.states.insert(node.clone(), to);
        if from != Some(to) {
            let ran = self.running.get(node).copied();
            look.note(ChangeKind::Node {
                node: node.clone(),
                from,
                to,
                ran,
            });
        }
        let runs = to == NodeState::Running;
        if to != NodeState::Unknown && replace(&mut self.running, node.clone(), runs).is_some() {
            self.switched_at.insert(node.clone(), look.now);
        }
        if runs
            && let Some(to) = view.draining
            && replace(&mut self.draining, node.clone(), to).is_some()
        {
            look.note(ChangeKind::Maintenance {
                node: node.clone(),
                to,
            });
        }
    }

    /// Only the uptime shows a start before the first reading, or between two.
    fn compare_uptime(&mut self, look: &mut Look<'_>, view: &NodeView<'_>) {
        let Some(uptime) = view
            .stats
            .and_then(|stats| stats.uptime_ms)
            .map(Duration::from_millis)
        else {
            return;
        };
        let before = self.uptimes.insert(view.name.clone(), uptime);
        let is_new = before.is_none_or(|before| uptime + BOOT < before);
        let started = look.now.earlier(uptime);
        let is_known = self
            .switched_at
            .get(&view.name)
            .is_some_and(|at| at.wall >= started.earlier(BOOT).wall);
        if is_new && !is_known && uptime < YOUNG {
            self.switched_at.insert(view.name.clone(), started);
            look.note_at(
                started,
                ChangeKind::NodeStarted {
                    node: view.name.clone(),
                    is_restart: before.is_some(),
                },
            );
        }
    }

    fn compare_limits(&mut self, look: &mut Look<'_>, view: &NodeView<'_>) {
        let Some(stats) = view.stats else { return };
        for (name, to) in [
            (LimitName::Memory, stats.memory_limit),
            (LimitName::Disk, stats.disk_free_limit),
        ] {
            if let Some(limit) = to
                && let Some(from) = replace(&mut self.limits, (view.name.clone(), name), limit)
            {
                look.note(ChangeKind::Limit {
                    subject: view.subject(),
                    name,
                    from: Some(from),
                    to,
                });
            }
        }
    }

    /// A member has lost contact if it alone misses a peer, and that peer has not just started or stopped.
    fn compare_contacts(&mut self, look: &mut Look<'_>) {
        let denials = look.model.denials(look.now);
        let long_ago = look.now.earlier(BOOT).wall;
        for node in look.model.members() {
            let is_alone = |missed: &NodeName| {
                denials
                    .iter()
                    .all(|(by, other)| other != missed || *by == node)
            };
            let is_steady = |missed: &NodeName| {
                self.switched_at
                    .get(missed)
                    .is_none_or(|at| at.wall < long_ago)
            };
            let is_cut_off = denials
                .iter()
                .any(|(by, missed)| *by == node && is_alone(missed) && is_steady(missed));
            if (is_cut_off || denials.is_empty())
                && replace(&mut self.in_contact, node.clone(), !is_cut_off).is_some()
            {
                look.note(ChangeKind::Contact {
                    node,
                    to: !is_cut_off,
                });
            }
        }
    }
}
