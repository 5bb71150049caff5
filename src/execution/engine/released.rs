//! The engine's released methods whose refusal has its advice only as text.

use super::Engine;
use crate::action::Action;
use crate::model::name::RunId;
use crate::runbook::fence::Attestation;
use crate::runbook::plan::{Plan, Refusal};
use crate::runs::record::Review;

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
}
