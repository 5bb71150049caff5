//! Divides the hosts' time among the polled sources. Cheap sources get all that they ask for, and the costly ones
//! share the rest, with a double share for what is on screen.

use super::Cadence;
use super::pause::{IDLE_SHARE, is_vital};
use rmqtop_model::{Demand, Ordered, SourceId, SourceKey, SourceKind};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// The share of the time that all sources together may take at rest, and any one of them otherwise.
const TWENTIETH: f64 = 0.05;
/// The share of all long lists together while somebody works in the console.
const ACTIVE_LISTS: f64 = 0.15;
/// A source that has not answered for this long is no longer polled.
const FORGOTTEN: Duration = Duration::from_secs(300);

#[derive(Debug, Clone, Default)]
pub(crate) struct Budget(Arc<Mutex<BTreeMap<SourceKey, Claim>>>);

/// What a source would take at its own intervals.
#[derive(Debug)]
struct Claim {
    active: f64,
    resting: f64,
    work: Duration,
    at: Instant,
}

/// The shortest intervals that keep a source within its share.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Allowance {
    pub(super) active: Duration,
    pub(super) resting: Duration,
}

impl Budget {
    /// Enters the time that an answer took.
    pub(super) fn charge(&self, source: &SourceId, cadence: Cadence, work: Duration) -> Allowance {
        let mut claims = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        claims.retain(|_, claim| claim.at.elapsed() < FORGOTTEN);
        let earlier = claims.remove(&source.key());
        // The quickest answer is mostly the network's time, which costs the hosts nothing.
        let round_trip = claims
            .values()
            .map(|claim| claim.work)
            .min()
            .unwrap_or_default();
        let net = work.saturating_sub(round_trip.min(Duration::from_millis(300)));
        let is_on_demand = source.kind.spec().demand == Demand::Looking;
        let interval = if is_on_demand {
            earlier
                .map_or(FORGOTTEN, |claim| claim.at.elapsed())
                .max(cadence.interval)
        } else {
            cadence.interval
        };
        let is_list = source.kind.is_listing();
        claims.insert(
            source.key(),
            Claim {
                active: if is_list {
                    net.div_duration_f64(interval)
                } else {
                    0.0
                },
                resting: net.div_duration_f64(interval.max(cadence.resting.unwrap_or_default())),
                work,
                at: Instant::now(),
            },
        );
        let mut active = work * IDLE_SHARE;
        if is_list {
            active = active.max(net.div_f64(fair_share(
                claims.values().map(|claim| claim.active).collect(),
                ACTIVE_LISTS,
            )));
        }
        // What is on screen, and what shows that a member has stopped, is not slowed down further.
        if is_on_demand || is_vital(source.kind) {
            return Allowance {
                active,
                resting: Duration::ZERO,
            };
        }
        let share = resting_share(&claims, source.kind);
        Allowance {
            active,
            resting: net.div_f64(share),
        }
    }
}

/// The most time that a source of this kind may take at rest.
fn resting_share(claims: &BTreeMap<SourceKey, Claim>, kind: SourceKind) -> f64 {
    let parts = claims.iter().flat_map(|((kind, _), claim)| {
        let votes = votes(*kind);
        (0..votes).map(move |_| claim.resting / f64::from(votes))
    });
    fair_share(parts.collect(), TWENTIETH) * f64::from(votes(kind))
}

/// What the Overview shows, and how stopped traffic is noticed, gets twice the share of another costly source.
fn votes(kind: SourceKind) -> u8 {
    let comes_first = matches!(
        kind,
        SourceKind::Queues | SourceKind::Totals | SourceKind::Flow
    );
    1 + u8::from(comes_first)
}

/// The most that one of these claims may get, so that all add up to `total` at most.
fn fair_share(mut claims: Vec<f64>, total: f64) -> f64 {
    claims.order_by(f64::total_cmp);
    let mut left = total;
    for (served, claim) in claims.iter().enumerate() {
        let equal = left / (claims.len() - served) as f64;
        if *claim > equal {
            return equal;
        }
        left -= claim;
    }
    total
}

#[cfg(test)]
mod tests {
    use super::*;
    use rmqtop_model::HostName;

    #[tokio::test(start_paused = true)]
    async fn costly_sources_share_what_the_cheap_ones_leave() {
        let budget = Budget::default();
        let round = || {
            [
                (SourceKind::Alarms, 0),
                (SourceKind::Management, 50),
                (SourceKind::Queues, 1000),
                (SourceKind::Totals, 400),
            ]
            .map(|(kind, millis)| {
                let source = SourceId::new(kind, HostName::parse("h").unwrap());
                let allowance =
                    budget.charge(&source, Cadence::of(kind), Duration::from_millis(millis));
                (allowance.resting + Duration::from_millis(1)).as_secs()
            })
        };
        round();
        assert_eq!(round(), [0, 0, 50, 20]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_queues_are_served_before_an_equally_costly_source() {
        let budget = Budget::default();
        let round = || {
            [SourceKind::Queues, SourceKind::Admission].map(|kind| {
                let source = SourceId::new(kind, HostName::parse("h").unwrap());
                let took = Duration::from_secs(2);
                budget.charge(&source, Cadence::of(kind), took).resting
            })
        };
        round();
        let [queues, logs] = round();
        assert!(queues.mul_f64(1.9) < logs, "{queues:?} {logs:?}");
    }
}
