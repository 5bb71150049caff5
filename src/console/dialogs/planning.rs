//! Leads from a submitted form to the request for its plan, and shows the plan or the refusal that answers it.

use super::confirm::Confirm;
use super::form::Form;
use super::{Modal, Surveying};
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::msg::Ticket;
use crate::state::notice::Tone;
use rmqtop_commands::{Confirmation, Execute};
use rmqtop_model::Moment;
use rmqtop_runbooks::{Action, Attestation, Consent, PlanOffer, Refusal, Runbook, RunbookSpec};

impl App {
    /// Requests the plan for the answers in the form; the form stays below it, so that nothing
    /// typed is lost.
    pub(super) fn submit(&mut self, mut form: Form, now: Moment) -> Vec<Effect> {
        if form.is_route() {
            return self.publish_along(&form, now);
        }
        let asked = self.form_action(&form, now);
        let is_asking = form.has_choice();
        let attested = form.attestation();
        match asked {
            Ok(action) => {
                if is_asking {
                    self.modals.push(Modal::Form(Box::new(form)));
                }
                self.ask_for_plan(action, attested, now)
            }
            Err(fault) if is_asking => {
                form.object(fault);
                self.stays(Modal::Form(Box::new(form)))
            }
            Err(fault) => {
                self.say(Tone::Refused, fault.words, now);
                Vec::new()
            }
        }
    }

    /// Plans a look with the form's first answers. The key that asked for it confirms a harmless one.
    pub(crate) fn look_at_once(&mut self, now: Moment) -> Vec<Effect> {
        let spec = Runbook::QueueLook.spec();
        let under = self.modals.len();
        // It applies to the selected queue, not to the marked ones.
        let marked = std::mem::take(&mut self.list_state_mut().marked);
        self.drafts.remove(spec.name);
        self.begin_if_possible(spec, now);
        let form = self.modals.drain(under..).next();
        let action = match form {
            Some(Modal::Form(form)) => self.form_action(&form, now).ok(),
            _ => None,
        };
        self.list_state_mut().marked = marked;
        self.quick_look = None;
        let Some(action) = action else {
            return Vec::new();
        };
        let effects = self.ask_for_plan(action, Consent::Withheld, now);
        self.quick_look = Some(Ticket(self.tickets));
        effects
    }

    /// Shows the plan or refusal that arrived, if the console is still waiting for it.
    pub(crate) fn planned(
        &mut self,
        ticket: Ticket,
        answer: Result<PlanOffer, Refusal>,
        now: Moment,
    ) -> Vec<Effect> {
        if !self.end_survey(ticket) {
            return Vec::new();
        }
        let modal = match answer {
            Ok(PlanOffer { proposal, .. })
                if self.quick_look == Some(ticket) && proposal.summary.is_harmless_look =>
            {
                let confirmation = Confirmation {
                    execute: Execute::Yes,
                    typed: Vec::new(),
                };
                return self.execute(proposal.plan, confirmation);
            }
            Ok(offer) => Modal::Confirm(Box::new(Confirm::offering(offer, &self.model, now))),
            Err(refused) => Modal::refusing(refused),
        };
        self.modals.push(modal);
        Vec::new()
    }

    /// Shows that the cluster is being read for `action`.
    pub(super) fn begin_survey(&mut self, action: Action, now: Moment) -> Ticket {
        let ticket = self.next_ticket();
        self.awaited.clear();
        self.alternative = 0;
        self.last_planned = Some(action.clone());
        self.modals.push(Modal::Surveying(Surveying {
            ticket,
            action,
            since: now,
        }));
        ticket
    }

    /// Closes that modal; `false` if the operator no longer waits for this answer.
    pub(super) fn end_survey(&mut self, ticket: Ticket) -> bool {
        self.modals
            .pop_if(|modal| matches!(modal, Modal::Surveying(asked) if asked.ticket == ticket))
            .is_some()
    }

    /// The demo can play an older release, which has what a later one removed.
    pub(crate) fn with_demo_hint(&self, spec: &RunbookSpec, reason: &str, now: Moment) -> String {
        let capability = self.model.capability(now);
        let is_removed = match spec.runbook() {
            Some(Runbook::MirrorMajority | Runbook::MirrorSync) => {
                capability.has_mirroring() == Some(false)
            }
            Some(Runbook::NodeType) => capability.needs_majority() == Some(true),
            _ => false,
        };
        let hint = if is_removed && !self.scenarios.is_empty() {
            self.with_keys("<palette>demo tutorial has it; ")
        } else {
            String::new()
        };
        format!("{hint}{reason}")
    }

    /// Plans the refused action again, with its losses accepted. The plan still has to be confirmed.
    pub(super) fn accept_loss(&mut self, now: Moment) -> Vec<Effect> {
        // The new plan replaces one that was refused after its confirmation.
        self.modals
            .pop_if(|modal| matches!(modal, Modal::Confirm(_)));
        match self.last_planned.take() {
            Some(action) => self.ask_for_plan(action, Consent::Given, now),
            None => Vec::new(),
        }
    }

    /// Shows that the cluster is surveyed, and asks for the plan of `action`.
    pub(crate) fn ask_for_plan(
        &mut self,
        action: Action,
        attested: impl Into<Attestation>,
        now: Moment,
    ) -> Vec<Effect> {
        if !self.may_change() {
            return Vec::new();
        }
        let ticket = self.begin_survey(action.clone(), now);
        let request = Effect::Plan {
            ticket,
            action,
            attested: attested.into(),
        };
        self.last_request = Some(request.clone());
        vec![request]
    }

    /// Repeats the request that the open refusal answers.
    pub(crate) fn plan_again(&mut self, now: Moment) -> Vec<Effect> {
        let Some((mut request, action)) = self.last_request.clone().zip(self.last_planned.clone())
        else {
            return Vec::new();
        };
        self.modals.pop();
        self.modals.pop_if(
            |modal| matches!(modal, Modal::Confirm(confirm) if confirm.plan.action == action),
        );
        self.notice = None;
        if let Effect::Plan { ticket, .. } | Effect::Review { ticket, .. } = &mut request {
            *ticket = self.begin_survey(action, now);
        }
        vec![request]
    }
}
