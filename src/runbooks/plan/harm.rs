//! The one rule for what a plan costs, by its effects and its forecast. `guard` turns the result into the names that the
//! console, a terminal and a script ask for.

use super::Preflight;
use crate::effects::effect::{Kind, Weight};
use crate::effects::forecast::{Extent, Forecast, PathState};
use crate::prelude::*;

/// Why the data of a node outside the cluster is not missed. The cluster's own lists do not show that data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Safety {
    /// The node that is reset holds nothing.
    Blank,
    /// The data of a former member is moved, not deleted.
    SetAside,
    /// The node that is reset is still stopped as a run left it, which found a copy of every queue and removed it.
    Outdated,
}

/// The harm of a plan, with the sentence that says why there is no more.
#[derive(Debug, Clone, Copy)]
pub(super) struct Assessment {
    pub(crate) harm: Harm,
    pub(crate) assurance: Option<&'static str>,
}

/// The checks whose warnings cast no doubt on the data. The effects have what `LOSSES` and `MIRRORS` find.
const NOT_ABOUT_DATA: [&Check; 14] = [
    &NAMES,
    &PORTS,
    &COOKIE,
    &HANDSHAKE,
    &LOSSES,
    &MIRRORS,
    &REPLICAS,
    &DEATH,
    &DRAINABLE,
    &SOCKETS,
    &BALANCERS,
    &VERSIONS,
    &CAN_START,
    &HOSTS_LOCKED,
];

impl From<&Effect> for Harm {
    fn from(effect: &Effect) -> Self {
        // A limit that has nothing to drop yet only puts later messages at risk.
        let is_pending = effect.kind == Kind::Messages && effect.count == Some(0);
        let is_lost =
            effect.weight == Weight::Loss && !is_pending && effect.kind != Kind::AfterKill;
        if is_lost || effect.kind == Kind::NotRuledOut {
            Self::Loss
        } else if effect.is_loss() || matches!(effect.kind, Kind::Outage | Kind::TemporaryQueues) {
            Self::Disruption
        } else {
            Self::None
        }
    }
}

/// The effects can always raise the harm above that of the runbook. Only a forecast, or a copy of all that is removed,
/// can lower it.
pub(super) fn assess(draft: &Draft) -> Assessment {
    let plan = &draft.plan;
    let effects = &plan.effects;
    let named = effects.iter().map(Harm::from).max().unwrap_or(Harm::None);
    let usual = if plan.accepts_loss() {
        Harm::Loss
    } else if saves_all(effects) {
        plan.action.harm().min(Harm::Disruption)
    } else {
        plan.action.harm()
    };
    let mut assessment = Assessment {
        harm: usual,
        assurance: None,
    };
    if !may_lose_data(plan, effects)
        && let Some(foreseen) = foreseen(plan, effects, &draft.forecast)
    {
        assessment.harm = foreseen.harm.min(usual);
        assessment.assurance = foreseen.assurance;
    }
    assessment.harm = assessment.harm.max(named);
    assessment
}

/// Whether a file gets every message that is removed.
fn saves_all(effects: &[Effect]) -> bool {
    let mut losses = effects.iter().filter(|effect| effect.is_loss());
    effects.iter().any(|effect| effect.kind == Kind::Saved)
        && losses.all(|effect| matches!(effect.kind, Kind::AfterKill | Kind::Fields))
}

/// Whether more than the messages of passing clients is in question.
fn may_lose_data(plan: &Plan, effects: &[Effect]) -> bool {
    let doubts_data = |check: &Preflight| {
        check.is_warning() && NOT_ABOUT_DATA.iter().all(|known| known.id != check.id)
    };
    let is_lasting_loss = |effect: &Effect| {
        Harm::from(effect) == Harm::Loss || (effect.is_loss() && !effect.is_transient)
    };
    plan.accepts_loss()
        || effects.iter().any(is_lasting_loss)
        || plan.preflight.iter().any(doubts_data)
}

/// What is known to hold after the steps; `None` if that does not cover the data.
fn foreseen(plan: &Plan, effects: &[Effect], forecast: &Forecast) -> Option<Assessment> {
    let has_risk = effects.iter().any(Effect::is_loss);
    let stays_open = forecast.path == PathState::Open;
    let copied = if has_risk {
        "Every durable queue has a copy elsewhere; some messages are at risk"
    } else {
        "No data is lost: every queue has a copy elsewhere"
    };
    let (is_smooth, assurance) = match (effects.first().map(|effect| effect.kind), forecast.extent)
    {
        (Some(Kind::Safe(safety)), _) => (false, (!has_risk).then_some(safety.assurance())),
        (_, Extent::Path) => (
            stays_open,
            (stays_open && !has_risk).then_some("No data is lost: only the clients' path changes"),
        ),
        (_, Extent::Pause) if forecast.is_covered => {
            (stays_open && forecast.has_other_address, Some(copied))
        }
        (_, Extent::Removal) if forecast.is_covered => (false, Some(copied)),
        (_, Extent::Pause | Extent::Removal | Extent::Other) => return None,
    };
    let resets = plan.steps.iter().any(|step| step.erases().is_some());
    // Beside an outage, a reassuring first line would be all that a tired operator reads.
    let has_outage = effects.iter().any(|effect| effect.kind == Kind::Outage);
    Some(Assessment {
        harm: if is_smooth && !plan.is_doubted() && !resets {
            Harm::None
        } else {
            Harm::Disruption
        },
        assurance: assurance.filter(|_| !has_outage),
    })
}

impl Safety {
    fn assurance(self) -> &'static str {
        match self {
            Self::Blank => "No data is lost: the node is blank",
            Self::SetAside => "No data is deleted: the node's old files are set aside",
            Self::Outdated => "Every queue had a copy elsewhere when this node was removed",
        }
    }
}

impl Plan {
    /// Whether its checks found that the other members have every queue of its node.
    pub(crate) fn found_copies(&self) -> bool {
        let verdict = |check: &Check| {
            self.preflight
                .iter()
                .find(|made| made.id == check.id)
                .map(|made| made.verdict)
        };
        !self.accepts_loss()
            && verdict(&LOSSES) == Some(Verdict::Passed)
            && matches!(
                verdict(&MIRRORS),
                None | Some(Verdict::Passed | Verdict::NotApplicable)
            )
    }
}
