//! The side effects of a plan, together with what could not be read for them. The engine makes a survey, and
//! cannot take it apart: `side_effects` and `late_losses` judge the effects and the failures together.

use crate::prelude::*;
use rmqtop_forecast::{ClosedClients, Disruption, Disturbance, SideEffects};
use rmqtop_model::{Exposure, SourceFailure};

/// A reading that a check needs, and that this operator could have had.
#[derive(Debug, Clone, thiserror::Error)]
#[error("failed to read {subject}: {failure}")]
pub struct FailedReading {
    subject: &'static str,
    failure: SourceFailure,
}

/// What a survey lacks.
#[derive(Debug, Default)]
pub struct Gaps {
    /// What this operator can never see. A plan says so, and goes on.
    pub(crate) hidden: Vec<String>,
    pub(crate) failed: Vec<FailedReading>,
}

impl Gaps {
    /// Notes a failure to read `subject`, which every user can read on every release.
    pub fn fail(&mut self, subject: &'static str, failure: SourceFailure) {
        self.failed.push(FailedReading { subject, failure });
    }

    /// Notes how the reading of `subject` went, which the user's rights or the broker's settings may hide.
    pub fn note(&mut self, subject: &'static str, outcome: Result<(), SourceFailure>) {
        match outcome {
            Ok(()) => {}
            Err(failure) if failure.kind.is_barrier() => {
                self.hide(format!("{subject} cannot be seen: {failure}"));
            }
            Err(failure) => self.fail(subject, failure),
        }
    }

    pub fn hide(&mut self, words: String) {
        if !self.hidden.contains(&words) {
            self.hidden.push(words);
        }
    }
}

#[derive(Debug)]
#[must_use]
pub struct Survey {
    pub(crate) effects: SideEffects,
    exposure: Exposure,
    pub(crate) gaps: Gaps,
}

impl Survey {
    pub fn new(effects: SideEffects, exposure: Exposure, gaps: Gaps) -> Self {
        Self {
            effects,
            exposure,
            gaps,
        }
    }

    /// The effects, with the queues and clients from which they follow.
    ///
    /// # Errors
    ///
    /// The first reading that failed.
    pub(super) fn into_whole(self) -> Result<(SideEffects, Exposure), FailedReading> {
        match self.gaps.failed.into_iter().next() {
            Some(failed) => Err(failed),
            None => Ok((self.effects, self.exposure)),
        }
    }
}

/// Whether the steps interrupt only what is known not to serve. Such a plan must work with the API down.
pub(super) fn is_repair(disturbance: &Disturbance, model: &Model, now: Moment) -> bool {
    // A member is called hung even if only its management API is, so that counts only for a plan that kills it.
    let is_away = |node: &NodeName| {
        let state = model.node(node, now).state;
        let is_killed = disturbance
            .disruptions
            .contains(&Disruption::Kill(node.clone()));
        state.is_away() && (state != NodeState::Hung || is_killed)
    };
    let mut members = model.members();
    members.retain(|node| model.is_member(node, now) != Some(false));
    let away = members.iter().filter(|node| is_away(node)).count();
    let may_need_majority = model.capability(now).needs_majority() != Some(false);
    if away > 0 && may_need_majority && away * 2 >= members.len() {
        return true;
    }
    let serves_nothing = |node: &NodeName| is_away(node) || is_fresh(node, model, now);
    if !members.is_empty() && members.iter().all(serves_nothing) {
        return true;
    }
    let mut disruptions = disturbance.disruptions.iter();
    disruptions.all(|disruption| match disruption {
        Disruption::Start(_) | Disruption::RestartStreams(_) => true,
        Disruption::Drain(node)
        | Disruption::Stop(node)
        | Disruption::Kill(node)
        | Disruption::Erase(node)
        | Disruption::Disconnect(
            ClosedClients::OfNode(node) | ClosedClients::Through(_, Some(node)),
        ) => is_away(node),
        Disruption::Disconnect(ClosedClients::Through(host, None) | ClosedClients::AtVip(host)) => {
            model.haproxy_runs(host, now) == Some(false)
        }
        Disruption::Disconnect(
            ClosedClients::Named(_) | ClosedClients::OfUser(_) | ClosedClients::OfUserIn(..),
        )
        | Disruption::Pause(_)
        | Disruption::MoveLeaders
        | Disruption::StopLink(_) => false,
    })
}

/// Whether `rabbitmqctl` shows the node as a new installation, whose API a firewall may still hide.
fn is_fresh(node: &NodeName, model: &Model, now: Moment) -> bool {
    let Some(host) = model.inventory.host_of(node) else {
        return false;
    };
    let Some(status) = Model::current(&model.contents, &host.name, SourceKind::Contents, now)
    else {
        return false;
    };
    status.members().eq([node]) && status.holdings.is_some_and(|held| held.is_fresh())
}
