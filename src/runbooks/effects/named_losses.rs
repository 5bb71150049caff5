//! The certain losses that a plan has named, as a condition of the step that causes them. That step stops at a queue
//! that was not named, and a resume recognises a new loss.

use super::effect::{Stake, Weight};
use crate::plan::difference::is_much_larger;
use crate::prelude::*;
use rmqtop_forecast::outage::impact::{self, is_temporary};
use rmqtop_forecast::outage::side_effects::qualified;
use rmqtop_model::Tally;
use serde::{Deserialize, Serialize};

/// What an operator has confirmed to lose.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedLosses {
    /// The member that is reset or removed with its queues.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    member: Option<NodeName>,
    /// The queues that are deleted or lose messages, with their virtual hosts.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    queues: BTreeSet<QueueName>,
    /// How many effects name a loss.
    losses: usize,
    /// `None` if they were not counted.
    messages: Option<u64>,
}

/// The losses that do not come and go with clients.
fn certain(effects: &[Effect]) -> impl Iterator<Item = &Effect> {
    let losses = effects
        .iter()
        .filter(|effect| effect.weight == Weight::Loss);
    losses.filter(|effect| !effect.is_transient)
}

fn backlogs(effect: &Effect) -> impl Iterator<Item = &QueueName> {
    effect.stakes.iter().filter_map(|stake| {
        let Stake::Backlog(queue) = stake else {
            return None;
        };
        Some(queue)
    })
}

fn name_of(row: &QueueRow) -> QueueName {
    qualified(&(row.vhost.clone(), row.name.clone()))
}

/// The durable queues that have their only copy on `member`.
fn doomed<'m>(model: &'m Model, member: &NodeName, now: Moment) -> Vec<&'m QueueRow> {
    let mut rows = impact::deleted_with(model, member, now);
    rows.retain(|row| !is_temporary(row));
    rows
}

impl NamedLosses {
    /// What the effects of `plan` name.
    pub(crate) fn new(plan: &Plan, model: &Model, now: Moment) -> Self {
        let effects = &plan.effects;
        let member = plan.erased_member().cloned();
        let deleted = member.iter().flat_map(|member| doomed(model, member, now));
        let queues = certain(effects).flat_map(backlogs).cloned();
        let tallies = certain(effects).filter_map(|effect| effect.tally);
        Self {
            queues: queues.chain(deleted.map(name_of)).into_set(),
            member,
            losses: certain(effects).count(),
            messages: tallies.map(Tally::at_least).collect::<Tally>().at_least(),
        }
    }

    /// What `plan` has named among the losses of `today`. Up to 0.3.0 a journal has only its sentences.
    pub(crate) fn confirmed(plan: &Plan, today: &Self) -> Self {
        if let Some(stored) = plan.named_losses() {
            return stored.clone();
        }
        let mut sentences = Vec::new();
        for effect in &plan.effects {
            if effect.weight <= Weight::Unranked {
                sentences.push(effect.to_string());
            }
        }
        let is_mentioned = |queue: &&QueueName| {
            let name = format!(" {queue}");
            sentences.iter().any(|sentence| {
                let mut tails = sentence.split(&name).skip(1);
                tails.any(|tail| tail.is_empty() || tail.starts_with([' ', ',', ';', ':']))
            })
        };
        Self {
            member: today.member.clone(),
            queues: today.queues.iter().filter(is_mentioned).cloned().into_set(),
            losses: if plan.harm() == Harm::Loss {
                today.losses
            } else {
                0
            },
            messages: None,
        }
    }

    /// The effects, all of `today`, that go beyond what was named.
    pub(crate) fn exceeded_by<'e>(
        &self,
        today: &Self,
        effects: &'e [Effect],
        (model, now): (&Model, Moment),
    ) -> Vec<&'e Effect> {
        let has_unnamed_queue = !self.unnamed(model, now).is_empty();
        let is_larger = self
            .messages
            .zip(today.messages)
            .is_some_and(|(was, is)| is_much_larger(was, is));
        // The queues of a member are judged one by one.
        let is_erasure = |effect: &Effect| effect.stakes.contains(&Stake::Erasure);
        let others = certain(effects)
            .filter(|effect| !is_erasure(effect))
            .count();
        let is_new = |effect: &&Effect| {
            is_larger
                || backlogs(effect).any(|queue| !self.queues.contains(queue))
                || if is_erasure(effect) {
                    has_unnamed_queue
                } else {
                    others > self.losses
                }
        };
        certain(effects).filter(is_new).collect()
    }

    /// The member's queues that were not named. An empty one that has a consumer is declared again by its client.
    fn unnamed<'m>(&self, model: &'m Model, now: Moment) -> Vec<&'m QueueRow> {
        let rows = self
            .member
            .iter()
            .flat_map(|member| doomed(model, member, now));
        rows.filter(|row| {
            let figures = row.figures();
            let is_passing = figures.messages == Some(0) && figures.consumers > Some(0);
            !is_passing && !self.queues.contains(&name_of(row))
        })
        .collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.losses == 0
    }

    pub(crate) fn needs(&self) -> &'static [SourceKind] {
        if self.member.is_some() {
            &[SourceKind::Queues]
        } else {
            &[]
        }
    }

    pub(crate) fn statement(&self) -> String {
        match &self.member {
            Some(member) => {
                format!("no queue has its only copy on {member}, except those that the plan names")
            }
            None => "the operator has confirmed the loss that the plan names".to_owned(),
        }
    }

    /// Whether the member can go without a queue that was not named.
    pub(crate) fn judge(&self, model: &Model, now: Moment) -> Result<Judgement, String> {
        let Some(member) = &self.member else {
            return Ok(yes(self.statement()));
        };
        model.all_queues(now)?;
        let unnamed = self.unnamed(model, now);
        if unnamed.is_empty() {
            return Ok(yes(self.statement()));
        }
        let names = some(unnamed.iter().map(|row| name_of(row)));
        let words = format!("{member} has the only copy of {names}, which the plan did not name");
        // The broker counts a new queue within seconds.
        let are_counted = unnamed.iter().any(|row| row.figures().messages.is_some());
        Ok(if are_counted {
            no(words)
        } else {
            unknown(words)
        })
    }
}

impl Plan {
    /// The member that it resets or removes, if its checks have looked for the queues that would go with it.
    pub(crate) fn erased_member(&self) -> Option<&NodeName> {
        let mut checks = self.preflight.iter();
        if !checks.any(|check| check.id == LOSSES.id && check.verdict != Verdict::NotApplicable) {
            return None;
        }
        self.steps.iter().find_map(Step::erases)
    }

    pub(crate) fn named_losses(&self) -> Option<&NamedLosses> {
        let mut conditions = self.steps.iter().flat_map(|step| &step.before);
        conditions.find_map(|question| {
            let Question::LossesNamed { named } = question else {
                return None;
            };
            Some(named)
        })
    }

    /// Stores `named` in the steps from `first` on, in place of what was stored. A member's queues are checked
    /// before it stops, because its mirrors take a moment to be listed as leaders afterwards.
    pub(crate) fn name_losses(&mut self, named: NamedLosses, first: usize) {
        let takes_member = |step: &Step| {
            let stops = matches!(
                &step.change,
                Some(Change::Ctl {
                    verb: CtlVerb::StopApp,
                    ..
                })
            );
            stops || step.erases().is_some()
        };
        let is_place = |step: &Step| match named.member {
            Some(_) => takes_member(step),
            None => step.change.is_some(),
        };
        let Some(place) = self.steps.iter().skip(first).position(is_place) else {
            return;
        };
        for step in &mut self.steps {
            step.before
                .retain(|question| !matches!(question, Question::LossesNamed { .. }));
        }
        if let Some(step) = self.steps.get_mut(first + place) {
            step.before.push(Question::losses_named(named));
        }
    }
}

/// Stores the losses in a plan that destroys something. Steps that take messages have their own counts.
pub fn complete(draft: &mut Draft, model: &Model, now: Moment) {
    let plan = &mut draft.plan;
    let named = NamedLosses::new(plan, model, now);
    let takes_messages = plan.steps.iter().any(|step| step.message_call().is_some());
    if (named.losses > 0 || plan.harm() == Harm::Loss) && !takes_messages && !plan.is_advice() {
        plan.name_losses(named, 0);
    }
}
