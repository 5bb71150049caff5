//! Owns which runbooks are offered for a node and for the cluster, and why one is not available
//! now. Reasons that are visible in the current state are given at once; the plan checks the rest.

use super::fetched_messages::MESSAGES;
use crate::dialogs::form::Form;
use crate::keys::availability::{Availability, PAUSED};
use crate::state::App;
use rmqtop_model::PolicyLayer;
use rmqtop_model::{Mode, Moment, NodeName, Ordered, Subject};
use rmqtop_runbooks::conditions::rights;
use rmqtop_runbooks::{Action, Asking, Fault, Group, Harm, Runbook, RunbookSpec, planner};
use strum::IntoEnumIterator;

/// A runbook as the menu offers it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Offer {
    /// The runbook.
    pub spec: &'static RunbookSpec,
    /// How much harm it can do, if its default answers determine that.
    pub harm: Option<Harm>,
    /// Whether it is available now.
    pub availability: Availability,
}

impl App {
    /// Every runbook, with the reason if it is unavailable. If no node is selected, cluster runbooks
    /// come first, preceded by queue runbooks if a queue is selected.
    pub fn offers(&self, node: Option<&NodeName>, now: Moment) -> Vec<Offer> {
        let asking = self.asking(node, now);
        let mut offers: Vec<Offer> = Runbook::iter()
            .map(|runbook| self.offer(runbook.spec(), &asking))
            .collect();
        offers.order_by_key(|offer| offer.spec.group);
        if node.is_none() {
            let is_off_queue =
                |spec: &RunbookSpec| !asking.queues.is_empty() && spec.group != Group::Queues;
            offers.order_by_key(|offer| (is_off_queue(offer.spec), offer.spec.is_on_node()));
        }
        offers
    }

    /// The context for the default answers of a runbook on `node`, or on the cluster.
    pub fn asking<'a>(&'a self, node: Option<&'a NodeName>, now: Moment) -> Asking<'a> {
        let chosen = self.with_connections(self.chosen(now));
        let has_messages = matches!(chosen.first(), Some(Subject::Message(_)));
        let mut chosen: Vec<Subject> = chosen.iter().map(|it| self.home_of(it)).collect();
        chosen.dedup();
        if chosen.is_empty() && self.list().id() == MESSAGES {
            chosen.extend(
                self.looked
                    .as_deref()
                    .map(|looked| Subject::queue(&looked.vhost, &looked.queue)),
            );
        }
        let model = &self.model;
        let nodes: Vec<NodeName> = chosen.iter().filter_map(|it| model.node_of(it)).collect();
        let connections = chosen.iter().filter_map(|it| model.connection_of(it));
        let mut connections: Vec<_> = connections.collect();
        connections.dedup_by(|one, other| one.name == other.name);
        Asking {
            model,
            node,
            host: chosen.iter().find_map(|it| model.host_behind(it)),
            server: chosen.iter().find_map(Subject::server).cloned(),
            policy: chosen.iter().find_map(|it| self.policy_use(it)),
            queues: chosen.iter().filter_map(|it| model.queue_row(it)).collect(),
            connections,
            looked: self.looked.as_deref().filter(|_| has_messages),
            marks: &self.list_state().marked,
            marked: if nodes.len() > 1 { nodes } else { Vec::new() },
            scope: self.scope.as_ref(),
            policy_layer: PolicyLayer::Ordinary,
            now: self.shown_at(now),
        }
    }

    /// The offer for one runbook.
    pub fn offer(&self, spec: &'static RunbookSpec, asking: &Asking<'_>) -> Offer {
        let usual = Form::asking(spec, asking);
        let action = usual.action().ok();
        // The node is chosen in the form, which then shows any objection to it.
        let is_open = spec.is_on_node() && asking.node.is_none();
        let judged = action.as_ref().filter(|_| !is_open);
        let reason = self
            .forbids_any()
            .or_else(|| {
                let shows_messages = [Runbook::Tap, Runbook::QueueLook]
                    .iter()
                    .any(|it| it.spec() == spec);
                (shows_messages && self.runs.has_tap())
                    .then(|| self.with_keys("a tap is running; <interrupt> ends it"))
            })
            .or_else(|| rights::unavailable(spec, &self.model))
            .or_else(|| judged.and_then(|it| rights::denied(it, &self.model)))
            .or_else(|| judged.and_then(|it| planner::forbids(it, &self.model, asking.now)))
            .or(usual.unanswerable);
        Offer {
            spec,
            harm: action.as_ref().map(Action::harm),
            availability: reason.map_or(Availability::Enabled, Availability::Disabled),
        }
    }

    /// The action that results from the answers in `form`.
    ///
    /// # Errors
    ///
    /// Why the action is not possible: an invalid answer, or the state of the cluster.
    pub fn form_action(&self, form: &Form, now: Moment) -> Result<Action, Fault> {
        if let Some(fault) = form.fault() {
            return Err(fault);
        }
        let action = form.action()?;
        match self
            .forbids_any()
            .or_else(|| rights::denied(&action, &self.model))
            .or_else(|| planner::forbids(&action, &self.model, now))
        {
            None => Ok(action),
            Some(reason) => Err(Fault::whole(reason)),
        }
    }

    /// Why no action at all is available.
    pub(crate) fn forbids_any(&self) -> Option<String> {
        if let Mode::Monitor(reason) = &self.setup.mode {
            Some(reason.to_string())
        } else if self
            .under_way()
            .is_some_and(|run| !run.record.plan.is_tap())
        {
            Some("another run is under way".to_owned())
        } else if self.frozen.is_some() {
            Some(self.with_keys(PAUSED))
        } else {
            None
        }
    }
}
