//! Checks the queues that were declared or filled while a run goes from member to member. Its plan could not name them,
//! so the run stops before a member's turn, its steps for one member, if that would cost their messages.

use super::Engine;
use crate::run::LossCheck;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_model::text::words::some;
use rmqtop_model::{SourceKind, clock};
use rmqtop_runbooks::effects::disruption;
use rmqtop_runbooks::record::resume::BASIS;
use rmqtop_runbooks::{FailedReading, LateLosses, LossBaseline, Plan, RunRecord, Survey};
use tokio::time::{Instant, sleep};

/// The API of a member that has just restarted may need some seconds, and so may its consumers.
const RETRIES: usize = 3;
/// What the side effects of a turn depend on, besides the sources of every run (`BASIS`) and the queues.
const SOURCES: [SourceKind; 3] = [
    SourceKind::Management,
    SourceKind::Policies,
    SourceKind::Vip,
];

#[derive(Debug)]
pub(super) struct NewQueues<'a> {
    engine: &'a Engine,
    plan: &'a Plan,
    /// Without it, every loss counts as new.
    baseline: Result<LossBaseline, FailedReading>,
}

impl<'a> NewQueues<'a> {
    /// `None` unless the run goes member by member. A reading that fails does not keep it from starting, because its
    /// first steps may restore service.
    pub(super) async fn begin(engine: &'a Engine, record: &'a RunRecord) -> Option<Self> {
        let plan = record.goes_member_by_member().then_some(&record.plan)?;
        let baseline = LossBaseline::new(Box::pin(read_side_effects(engine, plan, None)).await);
        Some(Self {
            engine,
            plan,
            baseline,
        })
    }

    /// Unknown is no consent: if a reading keeps failing, the run stops.
    async fn reason_to_stop(&self, step: usize) -> Option<String> {
        let mut found = self.late_losses(step).await;
        let retries = if self.engine.is_patient { RETRIES } else { 0 };
        for retry in 0..retries {
            // The statistics may be from before this turn, so a first all-clear that rests on them is read again.
            let is_clear = found.as_ref().is_ok_and(|late| {
                late.losses.is_empty() && (retry > 0 || !late.rests_on_statistics)
            });
            if is_clear {
                break;
            }
            sleep(self.engine.fleet.statistics_lag).await;
            found = self.late_losses(step).await;
        }
        let losses = match found {
            Ok(late) if late.losses.is_empty() => return None,
            Ok(late) => some(late.losses),
            Err(failed) => return Some(format!("new queues could not be checked: {failed}")),
        };
        Some(match &self.baseline {
            Ok(_) => format!("the plan did not name this loss: {losses}"),
            Err(failed) => format!(
                "the plan may not have named this loss: {losses}; when the run began, it {failed}"
            ),
        })
    }

    async fn late_losses(&self, step: usize) -> Result<LateLosses, FailedReading> {
        let survey = Box::pin(read_side_effects(self.engine, self.plan, Some(step))).await;
        let nothing_known = LossBaseline::default();
        let baseline = self.baseline.as_ref().unwrap_or(&nothing_known);
        baseline.compare(survey, self.plan.consent())
    }
}

impl LossCheck for NewQueues<'_> {
    fn objection(&self, step: usize) -> BoxFuture<'_, Option<String>> {
        self.reason_to_stop(step).boxed()
    }
}

/// The side effects of the turn that begins with the step `first`, or else of the whole plan.
async fn read_side_effects(engine: &Engine, plan: &Plan, first: Option<usize>) -> Survey {
    let is_wanted = |kind: SourceKind| BASIS.contains(&kind) || SOURCES.contains(&kind);
    let mut model = engine.survey(is_wanted).await;
    let now = clock::now();
    let disturbance = match first {
        Some(first) => disruption::of_turn(plan, first, &model, now),
        None => disruption::of_plan(plan, &model, now),
    };
    // The survey waits for statistics that are newer than `begun`. An early date skips that wait, which
    // `reason_to_stop` makes only if they matter.
    let long_ago = Instant::now().checked_sub(engine.fleet.statistics_lag);
    let begun = long_ago.unwrap_or_else(Instant::now);
    engine
        .survey_side_effects(&disturbance, (&mut model, now), begun)
        .await
}
