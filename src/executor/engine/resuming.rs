//! Reviews an interrupted run: which of its steps remain, and what they would do on today's cluster. Changes nothing.

use super::{Engine, PAUSE, unfinished};
use crate::planning::local_files;
use rmqtop_model::{Model, Moment, Rmqtop, RunId, clock};
use rmqtop_runbooks::conditions::checks::FRESH;
use rmqtop_runbooks::conditions::rights;
use rmqtop_runbooks::effects::boot;
use rmqtop_runbooks::effects::side_effects::is_refused_for_loss;
use rmqtop_runbooks::plan::{fingerprint, remainder};
use rmqtop_runbooks::record::resume;
use rmqtop_runbooks::steps::departure;
use rmqtop_runbooks::{
    Consent, Draft, Harm, Method, Plan, PlanRequest, Refusal, Remainder, Resumption, Review,
    RunRecord, Runbook, Verdict, advice, planner,
};
use tokio::time::{Instant, sleep};

/// The draft of the remaining steps, with the model and the time from which it was made.
type Outlook = (Draft, Model, Moment);

impl Engine {
    /// Like `review`, with the new losses, and with what a later review is compared with.
    pub(crate) async fn resumption(&self, run: &RunId) -> Result<Resumption, Refusal> {
        let journal = self.open_run(run).await?;
        let model = self.look_at(&journal).await;
        let now = clock::now();
        let foreign = resume::foreign(&journal.plan, &model, now);
        if !foreign.is_empty() {
            let reason = format!(
                "the plan was made for a different cluster: {}",
                foreign.join("; ")
            );
            return Err(self.not_resumable(journal.plan.action.to_string(), reason));
        }
        let first = resume::first(&journal, &model, now);
        let floor = journal.first_unsent();
        let remainder = Remainder::new(&journal.plan, first, &model, now);
        let mut plan = journal.plan.clone();
        let (mut outlook, mut new_losses) = (None, Vec::new());
        let mut judged = Box::pin(self.judge(&plan, &remainder)).await?;
        let today = judged.as_mut().map(|(_, today)| today);
        let outages = Box::pin(self.review_ports((&journal, first), &mut plan, today)).await;
        if let Some((is_refused, (mut today, seen, at))) = judged {
            let revision =
                remainder::revise(plan, &mut today, (first, floor), is_refused, (&seen, at));
            (plan, new_losses) = (revision.plan, revision.new_losses);
            outlook = Some(today.finish());
        }
        departure::remove_votes(&mut plan, floor, &model, now);
        let harm = match &outlook {
            _ if !new_losses.is_empty() => Harm::Loss,
            Some(outlook) => outlook.plan.harm(),
            None if !outages.is_empty() => Harm::Disruption,
            None if remainder.only_restores() => Harm::None,
            None => plan.harm(),
        };
        if harm != plan.harm() {
            plan.assessed = Some(harm);
        }
        let mut record = journal.clone();
        record.amend(&plan);
        let mut left = resume::left(&record, &model, now);
        if outlook.is_none() {
            left.extend(
                outages
                    .iter()
                    .map(|outage| format!("     accepts: {outage}")),
            );
        }
        new_losses.extend(outages);
        Ok(Resumption {
            first: resume::first(&record, &model, now),
            basis: fingerprint::basis(&model, now),
            review: Review { left, record },
            journal,
            remainder,
            outlook,
            new_losses,
        })
    }

    /// What the remaining steps would do, and whether that is refused with the consent that the run has.
    async fn judge(
        &self,
        plan: &Plan,
        remainder: &Remainder,
    ) -> Result<Option<(bool, Outlook)>, Refusal> {
        if remainder.only_restores() {
            return Ok(None);
        }
        let mut outlook = self.outlook(plan, remainder, plan.consent()).await;
        let is_refused = outlook
            .as_ref()
            .is_err_and(|refused| is_refused_for_loss(&refused.preflight));
        if is_refused {
            outlook = self.outlook(plan, remainder, Consent::Given).await;
        }
        Ok(outlook?.map(|outlook| (is_refused, outlook)))
    }

    async fn outlook(
        &self,
        plan: &Plan,
        remainder: &Remainder,
        consent: Consent,
    ) -> Result<Option<Outlook>, Refusal> {
        match remainder.method(plan) {
            Method::AsConfirmed => Ok(None),
            Method::BySteps => Box::pin(self.follow_steps(plan, remainder, consent))
                .await
                .map(Some),
            Method::ByPlanner => {
                let request = PlanRequest {
                    action: plan.action.clone(),
                    attested: consent.into(),
                    input: local_files::input_file(&plan.action).await,
                };
                match Box::pin(self.draft_patiently(&request)).await {
                    Ok(outlook) => Ok(remainder.covers(plan, &outlook.0.plan).then_some(outlook)),
                    Err(refusal)
                        if is_unsafe(&refusal)
                            || (remainder.is_whole(plan) && fails_anew(plan, &refusal)) =>
                    {
                        Err(refusal)
                    }
                    // The requests that are done may be the reason.
                    Err(_) => Ok(None),
                }
            }
        }
    }

    async fn follow_steps(
        &self,
        plan: &Plan,
        remainder: &Remainder,
        consent: Consent,
    ) -> Result<Outlook, Refusal> {
        let begun = Instant::now();
        let mut is_first = true;
        loop {
            let mut model = Box::pin(self.gather(&plan.action, begun)).await;
            let now = clock::now();
            let weighed = match remainder.draft(plan, &model, now) {
                Ok(draft) => {
                    Box::pin(self.weigh_side_effects(draft, consent, (&mut model, now), begun))
                        .await
                }
                Err(refusal) => Err(refusal),
            };
            match weighed {
                Ok(mut draft) => {
                    let boots = boot::of_plan(&draft.plan, &model, now);
                    Box::pin(self.weigh_boots(&mut draft, &boots, consent, &mut model, begun))
                        .await?;
                    return Ok((draft, model, now));
                }
                Err(refusal)
                    if self.may_pass(&refusal)
                        && (is_first || begun.elapsed() < plan.action.spec().patience) =>
                {
                    is_first = false;
                    sleep(PAUSE).await;
                }
                Err(refusal) => return Err(refusal.with_next_step(self.aim())),
            }
        }
    }

    /// The newest record of `run`, if nothing but the cluster's state can keep it from going on.
    async fn open_run(&self, run: &RunId) -> Result<RunRecord, Refusal> {
        let refuse = |reason: String| self.not_resumable(run.to_string(), reason);
        let state = self
            .state
            .open()
            .map_err(|error| refuse(format!("failed to {error}")))?;
        let record = self.newest(&state, run).await.map_err(refuse)?;
        let record = unfinished(record).map_err(|error| refuse(error.to_string()))?;
        let refuse = |reason: String| self.not_resumable(record.plan.action.to_string(), reason);
        if record.plan.cluster != self.cluster.name {
            let (theirs, ours) = (&record.plan.cluster, &self.cluster.name);
            return Err(refuse(format!("{run} is a run on {theirs}, not on {ours}")));
        }
        planner::refuse_blank(&record.plan.action)?;
        if let Some(error) = record.plan.filter_error() {
            return Err(Refusal {
                instead: Some(advice!(
                    "`rmqtop abandon {run}`, check the filter with {}, and start a new run",
                    Runbook::QueueLook.named()
                )),
                ..refuse(format!("its filter cannot be used again: {error}"))
            });
        }
        if record.plan.has_local_lock() && self.cluster.restrictions().needs_host_lock {
            let answer = rights::watch_only();
            let refusal = refuse(answer.words());
            return Err(Refusal {
                instead: answer.instead,
                ..refusal
            });
        }
        Ok(record)
    }

    pub(super) fn not_resumable(&self, action: String, reason: String) -> Refusal {
        Refusal {
            action,
            reason,
            preflight: Vec::new(),
            instead: Some(advice!(
                "`rmqtop runs` shows what it did, and {} what is left to fix",
                self.aim().quoted(Rmqtop::Check)
            )),
            may_pass: false,
        }
    }
}

/// Whether a reading is missing for a check, or messages would be lost. No finished request explains that.
fn is_unsafe(refusal: &Refusal) -> bool {
    is_refused_for_loss(&refusal.preflight)
        || refusal.preflight.iter().any(|check| {
            check.verdict == Verdict::CannotTell
                || (check.id == FRESH.id && check.verdict == Verdict::Failed)
        })
}

/// Whether a check fails that `plan` has made too. Other refusals say nothing about its requests.
fn fails_anew(plan: &Plan, refusal: &Refusal) -> bool {
    let mut failed = refusal
        .preflight
        .iter()
        .filter(|check| check.verdict == Verdict::Failed);
    failed.any(|check| plan.preflight.iter().any(|made| made.id == check.id))
}
