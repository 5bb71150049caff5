//! Short ways to a plan, for tests that do not look at its summary.

use rmqtop_executor::Engine;
use rmqtop_model::{Model, Moment, RunId};
use rmqtop_runbooks::planner::draft;
use rmqtop_runbooks::{Action, Attestation, Plan, Refusal, Review};

pub fn plan(action: &Action, model: &Model, now: Moment) -> Result<Plan, Refusal> {
    Ok(draft(action, Attestation::default(), model, now)?
        .finish()
        .plan)
}

pub trait Planning {
    async fn plan(&self, action: &Action) -> Result<Plan, Refusal>;
    async fn plan_fenced(&self, action: &Action) -> Result<Plan, Refusal>;
    /// The rest of a run, which must lose no more than its plan has named.
    async fn review(&self, run: &RunId) -> Result<Review, Refusal>;
}

impl Planning for Engine {
    async fn plan(&self, action: &Action) -> Result<Plan, Refusal> {
        Ok(self.propose(action, Attestation::default()).await?.plan)
    }

    async fn plan_fenced(&self, action: &Action) -> Result<Plan, Refusal> {
        Ok(self.propose(action, Attestation::FENCED).await?.plan)
    }

    async fn review(&self, run: &RunId) -> Result<Review, Refusal> {
        let offer = self.offer_rest(run).await?;
        let rest = offer.resumption().unwrap();
        assert!(rest.new_losses.is_empty(), "{}", rest.new_loss_words());
        Ok(rest.review.clone())
    }
}
