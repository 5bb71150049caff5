//! Short ways to a plan, for tests that do not look at its summary.

#![allow(dead_code, reason = "each test program uses a part")]

use rmqtop::action::Action;
use rmqtop::engine::Engine;
use rmqtop::model::Model;
use rmqtop::model::moment::Moment;
use rmqtop::model::name::RunId;
use rmqtop::runbook::draft;
use rmqtop::runbook::fence::Attestation;
use rmqtop::runbook::plan::Plan;
use rmqtop::runbook::refusal::Refusal;
use rmqtop::runs::record::Review;

pub(crate) fn plan(action: &Action, model: &Model, now: Moment) -> Result<Plan, Refusal> {
    Ok(draft(action, Attestation::default(), model, now)?
        .finish()
        .plan)
}

pub(crate) trait Planning {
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
