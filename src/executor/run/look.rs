//! Owns how a run observes the cluster for its questions: afresh each time, the cheap sources first, and
//! within a time limit.

use super::Run;
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::{FailureKind, Model, Observation, Payload, SourceKind};
use rmqtop_runbooks::{Needs, Question, Verdict};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::timeout;

/// The time limit for one check of the cluster, regardless of the observer's own limits.
const LOOK_LIMIT: Duration = Duration::from_secs(60);
/// The time limit for a check that lists queues or queries the nodes directly, which starts an
/// Erlang VM on each host.
const COSTLY_LOOK_LIMIT: Duration = Duration::from_secs(180);
/// After a list, the next check waits as long as that took. After a very long or a failed one it waits
/// this many times as long, like the pollers, but never longer than `LONGEST_REST`.
const LISTING_SHARE: u32 = 20;
const LONGEST_REST: Duration = Duration::from_secs(60);

/// The result of a check, and how long to pause before the next one.
pub(crate) struct LookResult {
    /// Boxed, because it is held while the run waits.
    pub(crate) model: Box<Model>,
    pub(crate) rest: Duration,
}

impl Run<'_> {
    /// Observes everything that `probes` and the other arguments need. Costly sources are only
    /// asked if the rest leaves a probe undecided. `None` if the operator left.
    pub(crate) async fn look<'a>(
        &mut self,
        probes: impl Iterator<Item = &'a Question> + Clone,
        also: &BTreeSet<SourceKind>,
    ) -> Option<LookResult> {
        let mut needs = Needs::of(probes.clone());
        needs.kinds.extend(also);
        let seen = self.look_at(&needs).await?;
        let now = (self.setting.clock)();
        let open = probes
            .filter(|probe| {
                !probe
                    .needs_else()
                    .iter()
                    .all(|kind| needs.kinds.contains(kind))
            })
            .filter(|probe| {
                let answer = probe.evaluate(&seen.model, now);
                answer.verdict == Verdict::CannotTell
            });
        let dear: Vec<SourceKind> = open.flat_map(Question::needs_else).copied().collect();
        if dear.is_empty() {
            return Some(seen);
        }
        needs.kinds.extend(dear);
        self.look_at(&needs).await
    }

    /// Checks once. Starts with nothing but the inventory, so that whatever this check did not see
    /// is unknown.
    pub(crate) async fn look_at(&mut self, needs: &Needs) -> Option<LookResult> {
        let mut model = Box::new(Model::new(self.setting.model.inventory.clone()));
        model.metadata_store = self.setting.model.metadata_store.clone();
        model.aim = self.setting.model.aim.clone();
        model.recall_ports(self.setting.model);
        let takes_its_time = |kind: &SourceKind| kind.is_costly() || kind.is_listing();
        let limit = if needs.kinds.iter().any(takes_its_time) {
            COSTLY_LOOK_LIMIT
        } else {
            LOOK_LIMIT
        };
        let stopped = self.stopped();
        let observer = &mut *self.setting.observer;
        let looking = async {
            if let Some((cluster, needs)) = &needs.target {
                model.target = Some(observer.look_at_target(cluster, needs).await);
            }
            observer.look(needs).await
        };
        let observations = tokio::select! {
            biased;
            () = stopped => return None,
            seen = timeout(limit, looking) => seen.unwrap_or_default(),
        };
        let mut rest = Duration::ZERO;
        for observation in observations {
            if observation.source.kind.is_listing() {
                let share = observation.took.saturating_mul(if is_short(&observation) {
                    1
                } else {
                    LISTING_SHARE
                });
                rest = rest.max(share.min(LONGEST_REST));
            }
            model.apply(observation);
        }
        Some(LookResult { model, rest })
    }
}

/// Whether a listing has cost the broker little.
fn is_short(listing: &Observation) -> bool {
    match &listing.outcome {
        Ok(Payload::Queues(page)) => !page.is_long(),
        Ok(Payload::PolicyView(view)) => !view.queues.is_long(),
        Ok(Payload::Vhost(report)) => report.queues.len() as u64 <= FEW,
        Ok(_) => true,
        Err(failure) => failure.kind != FailureKind::Mute,
    }
}
