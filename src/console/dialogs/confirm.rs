//! Owns the confirmation of a plan. Default is No: enter alone, pasted text, held keys and keys
//! pressed in the first half second confirm nothing.

pub(crate) mod view;

use super::{Scroll, is_deliberate};
use crate::keys::command::Command;
use crate::keys::text_field::{Edit, Field};
use crate::state::msg::KeyPress;
use crokey::key;
use rmqtop_commands::{Confirmation, Need};
use rmqtop_model::{ConfirmRule, Model, Moment, NodeName, Ordered};
use rmqtop_runbooks::{
    Action, Plan, PlanOffer, Proposal, Resumption, Review, RunRecord, Summary, guard,
};
use std::sync::Arc;
use std::time::Duration;

/// Earlier key presses were meant for what was on screen before.
pub const ARMS_AFTER: Duration = Duration::from_millis(500);

/// What is being confirmed.
#[derive(Debug, Clone)]
pub enum Purpose {
    /// Running the plan.
    Run,
    /// Resuming an interrupted run.
    Resume(Box<Review>),
    /// Closing an interrupted run for good.
    Abandon(Box<RunRecord>),
}

/// A plan that waits for its confirmation.
#[derive(Debug, Clone)]
pub struct Confirm {
    /// What is being confirmed.
    pub purpose: Purpose,
    /// The plan.
    pub plan: Plan,
    /// The names to type, in order; empty for plans confirmed with y.
    pub demands: Vec<Demand>,
    /// How far the plan is scrolled.
    pub scroll: Scroll,
    /// Why the last attempt to confirm failed.
    pub objection: Option<String>,
    pub(crate) summary: Summary,
    /// Whether the background, the checks and the commands are shown too.
    pub(crate) shows_details: bool,
    /// What the engine plans again after the confirmation; `None` if a run is only closed.
    pub(crate) offer: Option<Arc<PlanOffer>>,
    /// Whether a resume would lose more than its plan named, and the operator has yet to accept that.
    pub(crate) awaits_consent: bool,
    /// What else stands for the name of its node, the shortest first.
    aliases: Vec<String>,
    opened_at: Moment,
    at: usize,
}

/// A name that must be typed.
#[derive(Debug, Clone)]
pub struct Demand {
    /// The name.
    pub need: Need,
    /// The typed text.
    pub field: Field,
}

/// The result of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// No decision yet.
    Open,
    /// The operator declined.
    Closed,
    /// The operator confirmed, with the typed text.
    Confirmed(Confirmation),
}

impl Demand {
    /// Whether the name was typed exactly.
    pub fn is_met(&self) -> bool {
        self.field.text() == self.need.name()
    }
}

impl Confirm {
    pub(crate) fn offering(offer: PlanOffer, model: &Model, now: Moment) -> Self {
        let confirm = match offer.review() {
            Some(review) => Self {
                purpose: Purpose::Resume(Box::new(review.clone())),
                ..Self::proposing(offer.proposal.clone(), now)
            },
            None => Self::proposing(offer.proposal.clone(), now),
        };
        let awaits_consent = offer
            .resumption()
            .is_some_and(|rest| !rest.new_losses.is_empty());
        let offer = Some(Arc::new(offer));
        let rule = model.restrictions.confirm;
        let node = confirm
            .plan
            .action
            .node()
            .filter(|_| rule == ConfirmRule::Fitted);
        Self {
            offer,
            awaits_consent,
            demands: demands(&confirm.plan, rule),
            aliases: node.map_or_default(|node| host_names(model, node)),
            ..confirm
        }
    }

    fn proposing(proposal: Proposal, now: Moment) -> Self {
        let demands = demands(&proposal.plan, ConfirmRule::Strict);
        Self::asking(Purpose::Run, proposal, demands, now)
    }

    /// Every text that meets `demand`, the shortest first.
    pub(crate) fn names<'a>(&'a self, demand: &'a Demand) -> impl Iterator<Item = &'a str> {
        let name = demand.need.name();
        let is_node = self
            .plan
            .action
            .node()
            .is_some_and(|node| node.as_str() == name);
        let aliases = self.aliases.iter().filter(move |_| is_node);
        aliases.map(String::as_str).chain([name])
    }

    /// Asks whether to close a run for good; this sends nothing, so `y` is enough.
    pub fn abandoning(record: RunRecord, now: Moment) -> Self {
        let plan = record.plan.clone();
        let purpose = Purpose::Abandon(Box::new(record));
        Self::asking(purpose, plan.into(), Vec::new(), now)
    }

    fn asking(
        purpose: Purpose,
        Proposal { plan, summary, .. }: Proposal,
        demands: Vec<Demand>,
        now: Moment,
    ) -> Self {
        Self {
            purpose,
            plan,
            awaits_consent: false,
            aliases: Vec::new(),
            summary,
            shows_details: false,
            demands,
            scroll: Scroll::default(),
            objection: None,
            offer: None,
            opened_at: now,
            at: 0,
        }
    }

    /// The time until keys are accepted; zero once they are.
    pub fn arms_in(&self, now: Moment) -> Duration {
        ARMS_AFTER.saturating_sub(now.since(self.opened_at))
    }

    /// What the remaining steps of a resumed run would do today.
    pub(crate) fn outlook(&self) -> Option<&Summary> {
        Some(&self.offer.as_ref()?.resumption()?.outlook.as_ref()?.summary)
    }

    /// Whether the effects that a resumed run was planned with are outdated by what is known today.
    pub(crate) fn is_judged(&self) -> bool {
        let resumption = self.offer.as_ref().and_then(|offer| offer.resumption());
        resumption.is_some_and(Resumption::is_judged)
    }

    /// The index of the name being typed.
    pub fn at(&self) -> usize {
        self.at
    }

    /// The look at the messages that the plan's filter would remove.
    pub(crate) fn look_at_matches(&self) -> Option<Action> {
        self.plan
            .look_at_matches()
            .filter(|_| matches!(self.purpose, Purpose::Run))
    }

    /// Rejects pasted text and tells the operator.
    pub fn pasted(&mut self) {
        let how = if self.demands.is_empty() {
            "press y"
        } else {
            "type the name"
        };
        self.objection = Some(format!("pasting does not confirm: {how}"));
    }

    pub(super) fn key(
        &mut self,
        press: KeyPress,
        moving: Option<Command>,
        page: usize,
        now: Moment,
    ) -> Answer {
        if moving == Some(Command::Back) {
            return Answer::Closed;
        }
        if let Some(command) = moving
            && command != Command::Open
        {
            if let Some(motion) = command.motion() {
                self.scroll.turn(motion, page);
            }
            return Answer::Open;
        }
        if !is_deliberate(press) {
            return Answer::Open;
        }
        if self.asks_for_details(press) {
            (self.shows_details, self.scroll) = (!self.shows_details, Scroll::default());
            return Answer::Open;
        }
        if !self.arms_in(now).is_zero() {
            self.objection =
                Some("a key came before the prompt was ready, and was ignored".to_owned());
            if self.demands.is_empty() {
                // Most terminals report a held key as repeated presses, so a press only counts as
                // deliberate after a pause.
                self.opened_at = now;
            }
            return Answer::Open;
        }
        self.objection = None;
        if self.awaits_consent {
            self.awaits_consent = press.typed != Some('A');
            return Answer::Open;
        }
        if self.demands.is_empty() {
            return match press.chord {
                key!(y) | key!(shift - y) => Answer::Confirmed(guard::by_prompt(&self.plan)),
                key!(n) | key!(shift - n) => Answer::Closed,
                _ => Answer::Open,
            };
        }
        if moving == Some(Command::Open) {
            return self.enter();
        }
        if let Some(demand) = self.demands.get_mut(self.at) {
            let _edit: Edit = demand.field.key(press);
        }
        Answer::Open
    }

    fn enter(&mut self) -> Answer {
        let Some(demand) = self.demands.get(self.at) else {
            return Answer::Open;
        };
        if demand.field.text().is_empty() {
            return Answer::Open;
        }
        if self.names(demand).all(|name| name != demand.field.text()) {
            let name = self.names(demand).next().unwrap_or_default();
            self.objection = Some(format!(
                "that is not {name}; nothing was done; ctrl-u clears it"
            ));
            return Answer::Open;
        }
        if self.at + 1 < self.demands.len() {
            self.at += 1;
            return Answer::Open;
        }
        Answer::Confirmed(guard::by_prompt(&self.plan))
    }

    /// A question mark is typed only where the name goes on with one.
    fn asks_for_details(&self, press: KeyPress) -> bool {
        let demand = self.demands.get(self.at);
        let rest = demand.and_then(|it| it.need.name().strip_prefix(it.field.text()));
        press.chord == key!(f1)
            || (press.typed == Some('?') && !rest.is_some_and(|it| it.starts_with('?')))
    }
}

fn demands(plan: &Plan, rule: ConfirmRule) -> Vec<Demand> {
    let demand = |need| Demand {
        need,
        field: Field::default(),
    };
    guard::asks(plan, rule).into_iter().map(demand).collect()
}

/// The names of a node's host that stand for no other node, the shortest first.
fn host_names(model: &Model, node: &NodeName) -> Vec<String> {
    let names_of = |node: &NodeName| -> Vec<String> {
        let configured = model
            .inventory
            .host_of(node)
            .map(|host| host.name.to_string());
        configured
            .into_iter()
            .chain([node.host_part().to_owned()])
            .collect()
    };
    let mut names = names_of(node);
    for other in model.members().iter().filter(|other| *other != node) {
        names.retain(|name| !names_of(other).contains(name));
    }
    names.order_by_key(String::len);
    names
}
