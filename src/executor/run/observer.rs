//! Owns the trait through which a run observes the cluster. Unlike the observations of the pollers,
//! an answer is requested and awaited, so that a step never decides on outdated facts.

use crate::engine::Engine;
use futures_util::future::{BoxFuture, join_all};
use rmqtop_model::Model;
use rmqtop_model::{Observation, SourceId, Subject, VhostName};
use rmqtop_runbooks::conditions::facts;
use rmqtop_runbooks::{Needs, Plan, Step};
use std::fmt::Debug;

/// Observes the cluster now.
pub trait Observer: Debug + Send {
    /// Queries every host that can supply the needed data, in parallel, and returns all answers and
    /// failures. Each query has its own time limit.
    ///
    /// Whatever is missing from the result is unknown; nothing comes from a cache.
    fn look<'a>(&'a mut self, needs: &'a Needs) -> BoxFuture<'a, Vec<Observation>>;

    /// Asks the other cluster that gets the messages of the run.
    fn look_at_target<'a>(
        &'a mut self,
        cluster: &'a str,
        _needs: &'a Needs,
    ) -> BoxFuture<'a, Result<Box<Model>, String>> {
        Box::pin(async move { Err(format!("the cluster {cluster} cannot be read")) })
    }

    /// Called after a change to the cluster. APIs that rejected the login, and were skipped to avoid an
    /// account lockout, may be tried again: a node that has joined has different users from the blank
    /// node.
    fn forgive(&mut self) {}
}

/// Runs the sources' own queries on demand.
#[derive(Debug, Clone)]
pub(crate) struct FleetObserver {
    engine: Engine,
    /// The virtual host to which the run's requests are confined.
    vhost: Option<VhostName>,
    /// Set once the run has asked another cluster.
    target: Option<Engine>,
}

impl FleetObserver {
    /// Observes a run of `plan`. Its comparison of the durable queues covers every virtual host.
    pub(crate) fn for_plan(engine: &Engine, plan: &Plan) -> Self {
        let compares = plan.steps.iter().any(Step::is_verification);
        Self {
            engine: engine.clone(),
            vhost: if compares {
                None
            } else {
                facts::only_vhost(&plan.action).cloned()
            },
            target: None,
        }
    }
}

impl Observer for FleetObserver {
    fn look<'a>(&'a mut self, needs: &'a Needs) -> BoxFuture<'a, Vec<Observation>> {
        Box::pin(async {
            let wanted = |source: &SourceId| {
                let is_one = |one: &Subject| self.engine.fleet.is_of(source, one);
                let only = needs.only.get(&source.kind);
                needs.kinds.contains(&source.kind)
                    && only.is_none_or(|ones| ones.iter().any(is_one))
            };
            let things = needs
                .things
                .iter()
                .map(|thing| self.engine.fleet.look_into(thing));
            let (mut seen, alone) = tokio::join!(
                self.engine.fleet.survey_within(self.vhost.as_ref(), wanted),
                join_all(things)
            );
            seen.extend(alone.into_iter().flatten());
            seen
        })
    }

    fn look_at_target<'a>(
        &'a mut self,
        cluster: &'a str,
        needs: &'a Needs,
    ) -> BoxFuture<'a, Result<Box<Model>, String>> {
        Box::pin(async move {
            let target = match &mut self.target {
                Some(target) => target,
                unopened => unopened.insert(
                    self.engine
                        .of_target(cluster)
                        .map_err(|error| error.to_string())?,
                ),
            };
            Ok(target.look_as_target(needs.clone()).await)
        })
    }

    fn forgive(&mut self) {
        // Such a run changes no member and no password.
        if self.vhost.is_some() {
            self.engine.fleet.api().end_pauses();
        } else {
            self.engine.fleet.forgive();
        }
    }
}
