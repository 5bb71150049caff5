//! Owns the trait through which a run observes the cluster. Unlike the observations of the pollers,
//! an answer is requested and awaited, so that a step never decides on outdated facts.

use futures_util::future::{BoxFuture, join_all};
use rmqtop_model::{Observation, SourceId, Subject, VhostName};
use rmqtop_runbooks::conditions::facts;
use rmqtop_runbooks::{Needs, Plan, Step};
use rmqtop_sources::Fleet;
use std::fmt::Debug;
use std::sync::Arc;

/// Observes the cluster now.
pub trait Observer: Debug + Send {
    /// Queries every host that can supply the needed data, in parallel, and returns all answers and
    /// failures. Each query has its own time limit.
    ///
    /// Whatever is missing from the result is unknown; nothing comes from a cache.
    fn look<'a>(&'a mut self, needs: &'a Needs) -> BoxFuture<'a, Vec<Observation>>;

    /// Called after a change to the cluster. APIs that rejected the login, and were skipped to avoid an
    /// account lockout, may be tried again: a node that has joined has different users from the blank
    /// node.
    fn forgive(&mut self) {}
}

/// Runs the sources' own queries on demand.
#[derive(Debug, Clone)]
pub(crate) struct FleetObserver(
    Arc<Fleet>,
    /// The virtual host to which the run's requests are confined.
    Option<VhostName>,
);

impl FleetObserver {
    /// Observes a run of `plan` through `fleet`. Its comparison of the durable queues covers every virtual host.
    pub(crate) fn for_plan(fleet: Arc<Fleet>, plan: &Plan) -> Self {
        let compares = plan.steps.iter().any(Step::is_verification);
        Self(
            fleet,
            facts::only_vhost(&plan.action)
                .filter(|_| !compares)
                .cloned(),
        )
    }
}

impl Observer for FleetObserver {
    fn look<'a>(&'a mut self, needs: &'a Needs) -> BoxFuture<'a, Vec<Observation>> {
        Box::pin(async {
            let wanted = |source: &SourceId| {
                let is_one = |one: &Subject| self.0.is_of(source, one);
                let only = needs.only.get(&source.kind);
                needs.kinds.contains(&source.kind)
                    && only.is_none_or(|ones| ones.iter().any(is_one))
            };
            let things = needs.things.iter().map(|thing| self.0.look_into(thing));
            let (mut seen, alone) = tokio::join!(
                self.0.survey_within(self.1.as_ref(), wanted),
                join_all(things)
            );
            seen.extend(alone.into_iter().flatten());
            seen
        })
    }

    fn forgive(&mut self) {
        // Such a run changes no member and no password.
        if self.1.is_some() {
            self.0.api().end_pauses();
        } else {
            self.0.forgive();
        }
    }
}
