//! Finds the losses that have come about since a run began, and that its plan therefore could not name. Used by the
//! engine before each member's turn in a rolling restart or upgrade.

use super::survey::{FailedReading, Survey};
use super::volatile;
use crate::arguments::consent::Consent;
use crate::plan::difference::TRAFFIC;
use crate::prelude::*;
use rmqtop_forecast::outage::impact::is_temporary;
use rmqtop_forecast::outage::side_effects::qualified;
use rmqtop_forecast::{Held, SideEffects};
use rmqtop_model::{Exposure, QueueId};
use std::collections::BTreeMap;

/// What a run found when it began. The default knows no queue, so against it every loss is new.
#[derive(Debug, Default)]
pub struct LossBaseline {
    /// The queues with messages that the run costs, or may cost.
    at_stake: BTreeSet<QueueName>,
    lasting: BTreeSet<QueueId>,
}

/// What one member's turn would lose beyond the plan.
#[derive(Debug)]
pub struct LateLosses {
    pub losses: Vec<String>,
    /// Whether a queue is so new that its statistics may not show a loss yet.
    pub rests_on_statistics: bool,
}

impl LossBaseline {
    /// # Errors
    ///
    /// If a reading failed for the `survey` of the whole plan.
    pub fn new(survey: Survey) -> Result<Self, FailedReading> {
        let (effects, exposure) = survey.into_whole()?;
        let lost = effects.outcome.losses().map(|loss| &loss.queue);
        let held = effects
            .held
            .iter()
            .filter(|(how, _)| **how != Held::Passing);
        let held = held.flat_map(|(_, queues)| queues).map(|(_, name)| name);
        Ok(Self {
            at_stake: lost.chain(held).cloned().into_set(),
            lasting: lasting_queues(&exposure).cloned().into_set(),
        })
    }

    /// Judges the `survey` of a turn. A plan that was made without `consent` names no loss of stored messages at all.
    ///
    /// # Errors
    ///
    /// If a reading failed for the survey.
    pub fn compare(&self, survey: Survey, consent: Consent) -> Result<LateLosses, FailedReading> {
        let (effects, exposure) = survey.into_whole()?;
        let stored = effects.outcome.losses();
        let mut losses: Vec<String> = stored
            .filter(|loss| consent == Consent::Withheld || !self.at_stake.contains(&loss.queue))
            .map(ToString::to_string)
            .collect();
        let held = volatile::effects(&self.newly_held(&effects, &exposure, consent));
        losses.extend(held.iter().map(ToString::to_string));
        let has_new = lasting_queues(&exposure).any(|id| !self.lasting.contains(id));
        Ok(LateLosses {
            losses,
            rests_on_statistics: has_new && effects.rests_on_statistics,
        })
    }

    /// The backlogs of temporary queues and of transient messages that the plan did not name.
    fn newly_held(
        &self,
        effects: &SideEffects,
        exposure: &Exposure,
        consent: Consent,
    ) -> BTreeMap<Held, Vec<(u64, QueueName)>> {
        let consumers = exposure.consumers.iter().flatten();
        let consumed: BTreeSet<QueueName> = consumers.map(|(id, _)| qualified(id)).into_set();
        let mut held = effects.held.clone();
        held.retain(|how, queues| {
            queues.retain(|(messages, name)| {
                let is_new = !self.at_stake.contains(name);
                match how {
                    Held::Backlog => is_new || consent == Consent::Withheld,
                    Held::PossibleBacklog => is_new,
                    // A queue that is being consumed is seldom quite empty.
                    Held::Transient | Held::Unsampled => {
                        is_new && (*messages > TRAFFIC || !consumed.contains(name))
                    }
                    Held::Passing => false,
                }
            });
            !queues.is_empty()
        });
        held
    }
}

fn lasting_queues(exposure: &Exposure) -> impl Iterator<Item = &QueueId> {
    let queues = exposure.queues.iter();
    queues
        .filter(|((_, name), queue)| !is_temporary(&queue.report.row(name)))
        .map(|(id, _)| id)
}
