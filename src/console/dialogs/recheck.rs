//! Leads from a confirmation to its run. The engine plans again first, while the confirmed plan stays below, so that a
//! refusal or a cancelled wait loses nothing that was typed.

use super::Modal;
use super::confirm::{Confirm, Purpose};
use crate::state::App;
use crate::state::effect::{Effect, Recheck};
use crate::state::msg::Planned;
use crate::state::notice::Tone;
use rmqtop_commands::Confirmation;
use rmqtop_model::Moment;
use rmqtop_runbooks::guard;

impl App {
    pub(super) fn confirmed(
        &mut self,
        mut confirm: Box<Confirm>,
        confirmation: Confirmation,
        now: Moment,
    ) -> Vec<Effect> {
        let Some(offer) = confirm.offer.clone() else {
            return self.carry_out(*confirm, confirmation);
        };
        let action = confirm.plan.action.clone();
        if matches!(confirm.purpose, Purpose::Run) {
            self.aside = Some(action.clone());
        }
        let key = if confirm.demands.is_empty() {
            "y"
        } else {
            "enter"
        };
        confirm.objection = Some(format!("nothing was sent; {key} tries again"));
        self.modals.push(Modal::Confirm(confirm));
        self.notice = None;
        let ticket = self.begin_survey(action, now);
        self.recheck = Some(ticket);
        vec![Effect::Recheck(Recheck { ticket, offer })]
    }

    /// Runs the plan if it still holds; otherwise shows what has changed, or why it is refused now.
    pub(crate) fn rechecked(
        &mut self,
        Planned { ticket, answer }: Planned,
        now: Moment,
    ) -> Vec<Effect> {
        if !self.end_survey(ticket) {
            return Vec::new();
        }
        let offer = match *answer {
            Ok(offer) => offer,
            Err(refused) => {
                self.modals.push(Modal::refusing(refused));
                self.say(
                    Tone::Refused,
                    "the confirmed plan is kept for another try",
                    now,
                );
                return Vec::new();
            }
        };
        self.modals
            .pop_if(|modal| matches!(modal, Modal::Confirm(_)));
        let holds = offer.differences.is_empty();
        let confirm = Confirm::offering(offer, &self.model, now);
        if !holds {
            return self.stays(Modal::Confirm(Box::new(confirm)));
        }
        let confirmation = guard::by_prompt(&confirm.plan);
        self.carry_out(confirm, confirmation)
    }

    fn carry_out(&mut self, confirm: Confirm, confirmation: Confirmation) -> Vec<Effect> {
        match confirm.purpose {
            Purpose::Run => self.execute(confirm.plan, confirmation),
            Purpose::Resume(review) => vec![Effect::Resume {
                record: Box::new(review.record),
                confirmation,
            }],
            Purpose::Abandon(record) => vec![Effect::Abandon { record }],
        }
    }
}
