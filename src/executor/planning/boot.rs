//! Reads what the members of a plan apply when they start, for `effects::boot`. The cluster's definitions are read only
//! if a member imports any, and its queues and clients only if those differ.

use crate::engine::Engine;
use rmqtop_model::{
    Definitions, Export, FailureKind, HostName, Model, SourceFailure, SourceId, SourceKind, clock,
};
use rmqtop_runbooks::effects::boot;
use rmqtop_runbooks::{Boot, Consent, Draft, Fact, Imports, Refusal};
use secrecy::ExposeSecret;
use std::collections::BTreeSet;
use tokio::time::Instant;

impl Engine {
    /// Adds what the `boots` of `draft` change. The operator asked at `begun`.
    pub(crate) async fn weigh_boots(
        &self,
        draft: &mut Draft,
        boots: &[Boot],
        consent: Consent,
        model: &mut Model,
        begun: Instant,
    ) -> Result<(), Refusal> {
        if boots.is_empty() {
            return Ok(());
        }
        self.read_boots(boots.iter().map(|boot| boot.host.clone()).collect(), model)
            .await;
        if boot::needs_other_members(boots, model, clock::now()) {
            let members = boot::running_members(model, clock::now()).into_iter();
            let hosts = members.map(|(host, _)| host.name.clone()).collect();
            self.read_boots(hosts, model).await;
        }
        let mut live = None;
        if !Imports::new(draft, boots, model, clock::now()).is_empty() {
            live = Some(Box::pin(self.live_definitions(model)).await);
        }
        let mut fetched = BTreeSet::new();
        while let Some(Ok(live)) = &live {
            let mut facts = Imports::new(draft, boots, model, clock::now()).facts(live, model);
            facts.retain(|fact| fetched.insert(fact.clone()));
            if facts.is_empty() {
                break;
            }
            if facts.contains(&Fact::NewStatistics) {
                self.await_statistics(begun).await;
            }
            Box::pin(self.fetch(&draft.plan.action, &facts, model)).await;
        }
        boot::complete(draft, boots, live.as_ref(), consent, (model, clock::now()))
    }

    /// Asks those of the hosts that have not been asked.
    async fn read_boots(&self, mut hosts: Vec<HostName>, model: &mut Model) {
        hosts.retain(|host| !model.boots.contains_key(host));
        if hosts.is_empty() {
            return;
        }
        let is_asked =
            |source: &SourceId| source.kind == SourceKind::Boot && hosts.contains(&source.host);
        for observation in Box::pin(self.fleet.survey_of(is_asked)).await {
            model.apply(observation);
        }
    }

    /// The API exports them only for an administrator; otherwise `rabbitmqctl` does.
    async fn live_definitions(&self, model: &Model) -> Result<Definitions, SourceFailure> {
        let members = boot::running_members(model, clock::now());
        let Some((_, node)) = members.first() else {
            return Err(SourceFailure::new(FailureKind::Server, "no member runs"));
        };
        let seen = self.survey(|kind| kind == SourceKind::Definitions).await;
        if let Some(definitions) = seen.definitions.last() {
            return Ok(definitions.clone());
        }
        let json = self.fleet.definitions(node).await?;
        Export::parse(json.expose_secret())
            .and_then(|export| export.definitions(None))
            .map_err(|error| SourceFailure::new(FailureKind::Malformed, error.to_string()))
    }
}
