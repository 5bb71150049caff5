//! Owns the impact of losing the thing whose details are open, or the selected node; for the clients, how many
//! losses they survive. Computed only once per change, because that reads every queue.

use crate::dialogs::Modal;
use crate::state::App;
use crate::state::preview::NODES;
use rmqtop_diagnosis::Effect;
use rmqtop_diagnosis::what_if::what_if;
use rmqtop_forecast::Redundancy;
use rmqtop_forecast::outage::{impact, redundancy};
use rmqtop_model::text::words::count;
use rmqtop_model::{Moment, NodeName, NodeState, Reach, Subject, Without};
use std::time::Duration;

/// How long a preview keeps its answer on a cluster with very many queues, if nothing happens.
const KEPT: Duration = Duration::from_secs(30);

/// The effects, with the subject and the generation they were computed for.
#[derive(Debug, Clone, Default)]
pub(crate) struct Loss {
    of: Option<(Subject, u64)>,
    counted_at: Option<Moment>,
    summary: Option<String>,
    effects: Vec<Effect>,
    redundancy: Vec<Redundancy>,
}

impl App {
    /// Recomputes the impact if other details are open or something has changed.
    pub(crate) fn count_loss(&mut self, now: Moment) {
        let details = self.modals.iter().rev().find_map(|modal| {
            if let Modal::Detail(subject, ..) = modal {
                fails(subject)
            } else {
                None
            }
        });
        let previewed = self.previewed(NODES, now);
        if previewed
            .as_ref()
            .is_some_and(|node| self.keeps_loss(node, now))
        {
            return;
        }
        let of = details.or(previewed).map(|thing| (thing, self.judged));
        if of != self.loss.of {
            let at = self.shown_at(now);
            let mut loss = Loss::default();
            match &of {
                Some((Subject::Clients, _)) => {
                    loss.redundancy = redundancy::assess(&self.model, at);
                }
                Some((thing, _)) => loss.effects = what_if(&self.model, thing, at),
                None => {}
            }
            if let Some((Subject::Node(node), _)) = &of {
                loss.summary = Some(self.summarize_loss(node, at));
            }
            self.loss = Loss {
                of,
                counted_at: Some(at),
                ..loss
            };
        }
    }

    fn keeps_loss(&self, node: &Subject, now: Moment) -> bool {
        let changed_at = self
            .changes
            .entries()
            .next()
            .map(|entry| entry.at)
            .max(self.model.queues.changed_at());
        self.model.counts_apart
            && self.frozen.is_none()
            && self
                .loss
                .of
                .as_ref()
                .is_some_and(|(counted, _)| counted == node)
            && self
                .loss
                .counted_at
                .is_some_and(|at| now.since(at) < KEPT && changed_at <= Some(at))
    }

    fn summarize_loss(&self, node: &NodeName, at: Moment) -> String {
        let model = &self.model;
        let mut clauses = Vec::new();
        let ways = model.reach(&Without::thing(model, &Subject::Node(node.clone())), at);
        clauses.extend(
            ways.iter()
                .find(|way| matches!(way, Reach::Shut(_)))
                .map(ToString::to_string),
        );
        let (left, all) = model.running_without(node, at);
        if all > 1 && left * 2 <= all {
            let is_certain = model
                .nodes(at)
                .iter()
                .all(|member| member.state != NodeState::Unknown);
            clauses.push(
                if is_certain {
                    "no majority"
                } else {
                    "perhaps no majority"
                }
                .to_owned(),
            );
        }
        let impact = impact::stop_impact(model, node, at);
        clauses.push(
            match (
                impact.unavailable.len() + impact.quorum_lost.len(),
                &impact.gap,
            ) {
                (0, None) => "no durable queue stops".to_owned(),
                (0, Some(_)) => "effect on queues not known".to_owned(),
                (stopped, None) => format!("{} unavailable", count(stopped, "queue")),
                (stopped, Some(_)) => format!("at least {} unavailable", count(stopped, "queue")),
            },
        );
        if !impact.deleted.is_empty() {
            clauses.push(format!(
                "{} deleted",
                count(impact.deleted.len(), "temporary queue")
            ));
        }
        if let Some(clients @ 1..) = self.clients_on(node, at) {
            clauses.push(format!("{} disconnected", count(clients, "client")));
        }
        clauses.join("; ")
    }

    /// The loss of the selected node, in one sentence.
    pub(crate) fn loss_summary(&self) -> Option<&str> {
        self.loss.summary.as_deref()
    }

    /// What would happen if the thing whose details are open failed now, the worst first.
    pub fn loss(&self) -> &[Effect] {
        &self.loss.effects
    }

    /// The redundancy of each layer, while the details of the clients are open.
    pub fn redundancy(&self) -> &[Redundancy] {
        &self.loss.redundancy
    }
}

/// The thing whose failure these details describe. A load balancer shares the details of its host.
fn fails(subject: &Subject) -> Option<Subject> {
    if let Subject::Balancer(host) = subject {
        return Some(Subject::Host(host.clone()));
    }
    let can_fail = matches!(
        subject,
        Subject::Clients
            | Subject::Node(_)
            | Subject::Host(_)
            | Subject::Vip(_)
            | Subject::Server { .. }
    );
    can_fail.then(|| subject.clone())
}
