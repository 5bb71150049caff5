//! What a plan costs, by its forecast and its effects. The console's headline and prompt follow from that.

use super::effect::{Kind, Weight};
use super::forecast::{Extent, Forecast, PathState};
use super::plan::Preflight;
use super::prelude::*;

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

/// In ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// Nothing is lost or at risk, service goes on, and the change can be undone.
    None,
    /// No stored data is lost.
    Disruption,
    /// Data is lost, or that is not known.
    Loss,
}

/// The harm of a plan, with the sentence that says why there is no more.
#[derive(Debug, Clone, Copy)]
pub struct Assessment {
    pub harm: Harm,
    pub assurance: Option<&'static str>,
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

impl From<Tier> for Harm {
    fn from(tier: Tier) -> Self {
        match tier {
            Tier::Change => Self::None,
            Tier::Disrupt => Self::Disruption,
            Tier::Destroy => Self::Loss,
        }
    }
}

impl From<Harm> for Tier {
    fn from(harm: Harm) -> Self {
        match harm {
            Harm::None => Self::Change,
            Harm::Disruption => Self::Disrupt,
            Harm::Loss => Self::Destroy,
        }
    }
}

impl From<&Effect> for Harm {
    fn from(effect: &Effect) -> Self {
        // A limit that has nothing to drop yet only puts later messages at risk.
        let is_pending = effect.kind == Kind::Messages && effect.count == Some(0);
        if effect.weight == Weight::Loss && !is_pending && effect.kind != Kind::AfterKill {
            Self::Loss
        } else if effect.is_loss() || effect.kind == Kind::Outage {
            Self::Disruption
        } else {
            Self::None
        }
    }
}

impl Assessment {
    /// For a plan of which only the tier is known.
    pub(crate) fn presumed(tier: Tier) -> Self {
        Self {
            harm: tier.into(),
            assurance: None,
        }
    }

    /// The effects can always raise the harm above `tier`, that of the runbook. Only a forecast can lower it.
    pub(super) fn of(plan: &Plan, effects: &[Effect], forecast: &Forecast, tier: Tier) -> Self {
        let named = effects.iter().map(Harm::from).max().unwrap_or(Harm::None);
        let doubts_data = |check: &Preflight| {
            check.is_warning() && NOT_ABOUT_DATA.iter().all(|known| known.id != check.id)
        };
        let is_open_to_loss = named == Harm::Loss
            || plan.accepts_loss()
            || effects
                .iter()
                .any(|effect| effect.is_loss() && !effect.is_transient)
            || plan.preflight.iter().any(doubts_data);
        let has_risk = effects.iter().any(Effect::is_loss);
        match foreseen(effects, forecast, has_risk).filter(|_| !is_open_to_loss) {
            Some(Self { harm, assurance }) => {
                let doubt = if plan.is_doubted() {
                    Harm::Disruption
                } else {
                    Harm::None
                };
                Self {
                    harm: harm.max(named).max(doubt).min(named.max(tier.into())),
                    assurance,
                }
            }
            None => Self {
                harm: named.max(tier.into()),
                assurance: None,
            },
        }
    }
}

/// What is known to hold after the steps; `None` if that does not cover the data.
fn foreseen(effects: &[Effect], forecast: &Forecast, has_risk: bool) -> Option<Assessment> {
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
    // Beside an outage, a reassuring first line would be all that a tired operator reads.
    let has_outage = effects.iter().any(|effect| effect.kind == Kind::Outage);
    Some(Assessment {
        harm: if is_smooth {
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
