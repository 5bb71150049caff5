//! Released methods that the program itself has outgrown: those whose refusal has its advice only as text, and one
//! that nothing calls.

use super::Engine;
use super::copies::HostCopies;
use crate::action::Action;
use crate::model::name::{HostName, RunId};
use crate::runbook::fence::Attestation;
use crate::runbook::plan::{Plan, Refusal};
use crate::runs::record::{Review, RunRecord};
use futures_util::future::join_all;
use std::time::Duration;
use tokio::time::timeout;

/// How long an alert waits for the runs of other machines: the readings that it rests on age meanwhile.
const GLANCE: Duration = Duration::from_secs(2);

impl Engine {
    /// Plans from fresh observations. If a refusal may resolve itself, it retries for a while.
    pub async fn plan(&self, action: &Action) -> Result<Plan, Refusal> {
        Ok(self
            .propose(action, Attestation::default())
            .await?
            .into_plan())
    }

    /// Like `plan`, for an operator who attests that the lost hosts stay off (`--fenced`).
    pub async fn plan_fenced(&self, action: &Action) -> Result<Plan, Refusal> {
        Ok(self.propose(action, Attestation::FENCED).await?.into_plan())
    }

    /// Determines the remaining steps of `run` from fresh observations of the cluster. Nothing is
    /// sent.
    ///
    /// # Errors
    ///
    /// If it cannot be resumed here and now, or would lose more than its plan has named.
    pub async fn review(&self, run: &RunId) -> Result<Review, Refusal> {
        let resumption = Box::pin(self.resumption(run)).await?;
        if resumption.new_losses.is_empty() {
            return Ok(resumption.review);
        }
        let action = resumption.journal.plan.action.to_string();
        Err(self
            .not_resumable(action, resumption.new_loss_words())
            .into())
    }

    /// The unfinished runs that hold the lock on one of the hosts that are `asked`.
    pub async fn under_way_elsewhere(&self, asked: impl Fn(&HostName) -> bool) -> Vec<RunRecord> {
        let mut links = self.links.clone();
        links.retain(|host, _| asked(host));
        let ask = async {
            // No run has this id, so the hosts name only the holders of their locks.
            let held = HostCopies::over(&links, Some(&RunId("none".to_owned()))).await;
            let copies = held
                .holders
                .iter()
                .map(|run| HostCopies::over(&links, Some(run)));
            join_all(copies).await
        };
        let found = timeout(GLANCE, ask).await.unwrap_or_default();
        let runs = found.iter().flat_map(|found| found.runs.values());
        let records = runs
            .filter(|abroad| abroad.goes_on)
            .filter_map(|abroad| abroad.record().ok());
        records.filter(|record| !record.is_finished()).collect()
    }
}
