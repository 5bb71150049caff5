//! Makes the offers that wait at a prompt, and plans them again after the answer, for every runbook and for `resume`.
//! Changes nothing.

use super::local_files;
use crate::engine::Engine;
use rmqtop_model::RunId;
use rmqtop_runbooks::plan::{difference, fingerprint};
use rmqtop_runbooks::{
    Action, Attestation, Difference, Origin, PlanOffer, PlanRequest, Refusal, Resumption, planner,
};
use std::sync::Arc;

impl Engine {
    /// Plans `action` from fresh observations.
    pub async fn offer(
        &self,
        action: &Action,
        attested: Attestation,
    ) -> Result<PlanOffer, Refusal> {
        planner::refuse_blank(action)?;
        let request = PlanRequest {
            action: action.clone(),
            attested,
            input: local_files::input_file(action).await,
        };
        let proposal = self.plan_patiently(&request).await?;
        Ok(PlanOffer::new(proposal, Origin::Request(Arc::new(request))))
    }

    /// Reviews `run` for a prompt.
    pub async fn offer_rest(&self, run: &RunId) -> Result<PlanOffer, Refusal> {
        Ok(Box::pin(self.resumption(run)).await?.into())
    }

    /// Plans a confirmed offer again. The confirmation covers the result only if that has no `differences`.
    ///
    /// # Errors
    ///
    /// If it would be refused now. `confirmed` can be checked again later.
    pub async fn recheck(&self, confirmed: &PlanOffer) -> Result<PlanOffer, Refusal> {
        match &confirmed.origin {
            Origin::Resumption(was) => Box::pin(self.review_again(was)).await,
            Origin::Request(request) => Box::pin(self.plan_again(confirmed, request)).await,
        }
    }

    async fn plan_again(
        &self,
        confirmed: &PlanOffer,
        request: &PlanRequest,
    ) -> Result<PlanOffer, Refusal> {
        let was = &confirmed.proposal.plan;
        let fresh = self.plan_patiently(request).await?;
        let changes = self.cluster_changes(&was.action, &was.basis, &fresh.plan.basis);
        Ok(confirmed.renewed(fresh, changes))
    }

    async fn review_again(&self, was: &Resumption) -> Result<PlanOffer, Refusal> {
        let record = &was.review.record;
        let is = self.resumption(&record.run).await?;
        let mut differences = Vec::new();
        if is.journal != was.journal {
            differences.push(Difference::Journal);
        } else if let Some((was, is)) = was.outlook.as_ref().zip(is.outlook.as_ref()) {
            differences = difference::between(was, is);
        }
        if differences.is_empty() && was.new_losses.is_empty() {
            differences.extend(is.new_losses.iter().cloned().map(Difference::Effect));
        }
        if differences.is_empty() && is.review.record.plan.harm() > record.plan.harm() {
            differences.push(Difference::Harm);
        }
        if is.first != was.first {
            differences.push(Difference::FirstStep {
                was: was.first,
                is: is.first,
            });
        }
        let changes = self.cluster_changes(&record.plan.action, &was.basis, &is.basis);
        differences.extend(changes.into_iter().map(Difference::Cluster));
        Ok(PlanOffer {
            differences,
            ..is.into()
        })
    }

    fn cluster_changes(&self, action: &Action, was: &[String], is: &[String]) -> Vec<String> {
        fingerprint::changes(action, &self.cluster.inventory, was, is)
    }
}
