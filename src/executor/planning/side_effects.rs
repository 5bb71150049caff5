//! Reads what the side effects of a plan depend on, the cheap facts first, and the others only if the
//! answer turns on them.

use crate::engine::Engine;
use rmqtop_forecast::outage::impact::is_temporary;
use rmqtop_forecast::outage::side_effects::predict;
use rmqtop_forecast::outage::side_effects::qualified;
use rmqtop_forecast::{Disruption, Disturbance, Risk, SideEffects};
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::{
    Census, Exposure, FailureKind, IntoTree, Model, Moment, Ordered, QueueId, Reading,
    SourceFailure, SourceId, SourceKind, Subject, VhostName,
};
use rmqtop_runbooks::effects::{disruption, side_effects};
use rmqtop_runbooks::steps::{departure, verification};
use rmqtop_runbooks::{Consent, Draft, Gaps, Refusal, Survey};
use rmqtop_sources::ExposureReader;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use tokio::time::Instant;

impl Engine {
    /// Adds the side effects, and the step that verifies the run. `model` and `now` are those from which
    /// `draft` was made; the operator asked at `begun`.
    pub(crate) async fn weigh_side_effects(
        &self,
        draft: Draft,
        consent: Consent,
        (model, now): (&mut Model, Moment),
        begun: Instant,
    ) -> Result<Draft, Refusal> {
        if draft.plan.is_advice() {
            return Ok(draft);
        }
        let witness =
            verification::stream_witness(&draft, model, now).map(|(host, _)| host.name.clone());
        let is_asked = |source: &SourceId| {
            source.kind == SourceKind::Streams && Some(&source.host) == witness.as_ref()
        };
        let (weighed, streams) = tokio::join!(
            Box::pin(self.weigh(draft, consent, (model, now), begun)),
            Box::pin(self.fleet.survey_of(is_asked)),
        );
        let (mut draft, census) = weighed?;
        let seen_at = streams.iter().map(|seen| seen.at).max().unwrap_or(now);
        for observation in streams {
            model.apply(observation);
        }
        if let Some(by) = witness.and_then(|host| model.inventory.host(&host)?.node.as_ref()) {
            departure::check_coordinator(&draft.plan, model.streams_of(by, seen_at))?;
        }
        verification::complete(&mut draft, census, model, (now, seen_at));
        Ok(draft)
    }

    /// The draft with its side effects, and the queues that must work afterwards.
    async fn weigh(
        &self,
        draft: Draft,
        consent: Consent,
        (model, now): (&mut Model, Moment),
        begun: Instant,
    ) -> Result<(Draft, Option<Census>), Refusal> {
        let disturbance = disruption::of_plan(&draft.plan, model, now);
        if disturbance.disruptions.is_empty() && !draft.forecast.changes_members {
            return Ok((draft, None));
        }
        let survey = Box::pin(self.survey_side_effects(&disturbance, (model, now), begun)).await;
        side_effects::complete(draft, &disturbance, survey, consent, (&*model, now))
    }

    /// The side effects, with what could not be read for them.
    pub(crate) async fn survey_side_effects(
        &self,
        disturbance: &Disturbance,
        (model, now): (&mut Model, Moment),
        begun: Instant,
    ) -> Survey {
        let listing = async {
            let reader = self.fleet.exposure().await?;
            let exposure = reader.queues().await?;
            Ok::<_, SourceFailure>((reader, exposure))
        };
        let mut gaps = Gaps::default();
        let (reader, exposure) = match listing.await {
            Ok(listed) => listed,
            Err(failure) => {
                let mut effects = predict(model, disturbance, &Exposure::default(), now);
                effects.census.gap = Some(format!(
                    "the queues could not be listed for the plan: {failure}"
                ));
                gaps.fail("the queues", failure);
                return Survey::new(effects, Exposure::default(), gaps);
            }
        };
        let mut surveyor = Surveyor {
            engine: self,
            reader,
            exposure,
            gaps,
            begun,
        };
        let mut effects = Box::pin(surveyor.follow(disturbance, (model, now))).await;
        surveyor.add_node_local(disturbance, &mut effects).await;
        surveyor.finish(effects, model)
    }
}

/// A survey under way. Every reading that it makes ends in `exposure`, in the model, or in `gaps`.
struct Surveyor<'a> {
    engine: &'a Engine,
    reader: ExposureReader,
    exposure: Exposure,
    gaps: Gaps,
    /// When the operator asked.
    begun: Instant,
}

impl Surveyor<'_> {
    /// Works out the side effects again after each reading that they call for.
    async fn follow(
        &mut self,
        disturbance: &Disturbance,
        (model, now): (&mut Model, Moment),
    ) -> SideEffects {
        let is_asked = |it: &Disruption| it.interrupts() && !matches!(it, Disruption::Pause(_));
        let needs_clients = disturbance.disruptions.iter().any(is_asked);
        let is_early = self.engine.is_early(self.begun);
        if needs_clients {
            self.learn_clients(model).await;
        }
        let mut effects = predict(model, disturbance, &self.exposure, now);
        if needs_clients && effects.needs_counts {
            self.add_counts().await;
            effects = predict(model, disturbance, &self.exposure, now);
        }
        if needs_clients && effects.rests_on_statistics && is_early {
            self.engine.await_statistics(self.begun).await;
            self.add_clients().await;
            self.add_counts().await;
            effects = predict(model, disturbance, &self.exposure, now);
        }
        if !effects.needs_owners.is_empty() {
            self.learn_owners(effects.needs_owners, model).await;
            effects = predict(model, disturbance, &self.exposure, now);
        }
        if effects.needs_exchanges {
            let added = self.reader.add_exchanges(&mut self.exposure).await;
            self.gaps.note("the exchanges", added);
            effects = predict(model, disturbance, &self.exposure, now);
        }
        if !effects.needs_routes.is_empty() {
            self.learn_routes(effects.needs_routes, model).await;
            let was_counted = effects.needs_counts;
            effects = predict(model, disturbance, &self.exposure, now);
            // Only the routes show which queues a shovel feeds.
            if effects.needs_counts && !was_counted {
                self.add_counts().await;
                effects = predict(model, disturbance, &self.exposure, now);
            }
        }
        if effects.risks.contains_key(&Risk::DeliveryLimit) {
            let queues = effects.queues.into_values().into_set();
            self.reader
                .add_redeliveries(&mut self.exposure, &queues)
                .await;
            effects = predict(model, disturbance, &self.exposure, now);
        }
        if needs_clients && effects.needs_counts {
            self.note_uncounted(&effects);
        }
        effects
    }

    fn finish(mut self, mut effects: SideEffects, model: &Model) -> Survey {
        effects.census.gap.clone_from(&self.exposure.hidden);
        if let Some(hidden) = &self.exposure.hidden {
            self.gaps.hide(hidden.clone());
        }
        for omitted in model
            .links
            .last()
            .into_iter()
            .flat_map(|links| &links.omitted)
        {
            self.gaps.hide(omitted.to_string());
        }
        self.gaps
            .note("the shovels and federation links", outcome(&model.links));
        // Without statistics, older releases name the policy of a queue, but not what it sets.
        let facts = || {
            self.exposure
                .queues
                .values()
                .map(|queue| &queue.report.facts)
        };
        if facts().any(|facts| facts.policy.is_some()) {
            self.gaps.note("the policies", outcome(&model.policies));
        }
        if facts().any(|facts| facts.operator_policy.is_some()) {
            self.gaps
                .note("the operator policies", outcome(&model.operator_policies));
        }
        Survey::new(effects, self.exposure, self.gaps)
    }

    async fn add_clients(&mut self) {
        let added = self.reader.add_clients(&mut self.exposure).await;
        self.gaps.note("the consumers", added);
    }

    async fn add_counts(&mut self) {
        if let Err(failure) = self.reader.add_counts(&mut self.exposure).await {
            self.gaps.fail("the counts of messages", failure);
        }
    }

    /// A queue that does not answer in time is listed without its count.
    fn note_uncounted(&mut self, effects: &SideEffects) {
        let uncounted = effects.queues.values().find(|id| {
            self.exposure.queues.get(*id).is_some_and(|queue| {
                let row = queue.report.row(&id.1);
                queue.report.auto_delete == Some(true)
                    && row.figures().messages.is_none()
                    && !is_temporary(&row)
                    && !is_unavailable(&row)
            })
        });
        if let Some(id) = uncounted {
            let words = format!("{} did not say what it holds", qualified(id));
            let failure = SourceFailure::new(FailureKind::Mute, words);
            self.gaps.fail("the counts of messages", failure);
        }
    }

    /// Reads the consumers, the links and the operator policies.
    async fn learn_clients(&mut self, model: &mut Model) {
        let engine = self.engine;
        let lacks_links = model.links.last().is_none();
        let wanted = |kind| {
            kind == SourceKind::OperatorPolicies || (kind == SourceKind::Links && lacks_links)
        };
        let (seen, ()) = tokio::join!(engine.observe(wanted), self.add_clients());
        for observation in seen {
            model.apply(observation);
        }
    }

    async fn learn_routes(&mut self, vhosts: BTreeSet<VhostName>, model: &mut Model) {
        let vhosts: Vec<Subject> = vhosts.into_iter().map(Subject::Vhost).collect();
        self.engine.look_into(&vhosts, model).await;
        for reading in vhosts.iter().filter_map(|vhost| model.vhost.of(vhost)) {
            self.gaps.note("the routes", outcome(reading));
        }
    }

    /// Asks who owns these exclusive queues, the fullest first. A new one names its owner with its first statistics.
    async fn learn_owners(&mut self, mut queues: Vec<(Option<u64>, QueueId)>, model: &Model) {
        queues.order_by_key(|(held, _)| Reverse(held.unwrap_or(u64::MAX)));
        let filled = queues.partition_point(|(held, _)| *held != Some(0));
        let with_host = |(_, id): (_, QueueId)| {
            let node = self.exposure.queues.get(&id)?.report.facts.leader.as_ref();
            let host = node.and_then(|node| model.inventory.host_of(node));
            Some((id, host.map(|host| host.name.clone())))
        };
        let mut queues: Vec<_> = queues.into_iter().filter_map(with_host).collect();
        let is_early = self.engine.is_early(self.begun);
        let mut added = self.reader.add_owners(&mut self.exposure, &queues).await;
        queues.truncate(filled);
        queues.retain(|(id, _)| self.exposure.owners.get(id) == Some(&None));
        if is_early && !queues.is_empty() {
            self.engine.await_statistics(self.begun).await;
            self.add_clients().await;
            added = self.reader.add_owners(&mut self.exposure, &queues).await;
        }
        // Nothing depends on the owner of an empty queue.
        if !queues.is_empty() {
            self.gaps.note("the owners of exclusive queues", added);
        }
    }

    /// Adds the messages outside queues that go with a member's data.
    async fn add_node_local(&mut self, disturbance: &Disturbance, effects: &mut SideEffects) {
        for disruption in &disturbance.disruptions {
            let Disruption::Erase(node) = disruption else {
                continue;
            };
            match self.reader.node_local_messages().await {
                Ok(risks) => risks.into_iter().for_each(|risk| effects.risk(risk, node)),
                Err(failure) => return self.gaps.fail("the plugins", failure),
            }
        }
    }
}

/// The failure of a source that was asked.
fn outcome<T>(reading: &Reading<T>) -> Result<(), SourceFailure> {
    reading.failure().cloned().map_or(Ok(()), Err)
}
