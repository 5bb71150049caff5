//! The configuration files that a single look reads, because they show what no statistic does. They are its slowest
//! reads, so they begin with its first round.

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, MaybeDone, join_all, maybe_done};
use rmqtop_executor::Engine;
use rmqtop_model::{HostName, Model, Moment, Observation, SourceId, SourceKind};

/// The reads of each host, which may still be under way.
pub(super) struct Files<'e>(Vec<(&'e HostName, MaybeDone<BoxFuture<'e, Vec<Observation>>>)>);

/// Reads the files until `round` has ended.
pub(super) async fn beside<T>(engine: &Engine, round: impl Future<Output = T>) -> (T, Files<'_>) {
    let inventory = &engine.cluster.inventory;
    let has_front = inventory.balancers().next().is_some();
    let reads = inventory.hosts.iter().filter(|_| has_front).map(|host| {
        let is_file = move |source: &SourceId| {
            let is_wanted = (source.kind == SourceKind::Settings && host.node.is_some())
                || (source.kind == SourceKind::ConfigFiles && host.balancer.is_some());
            is_wanted && source.host == host.name
        };
        (
            &host.name,
            maybe_done(engine.fleet.survey_of(is_file).boxed()),
        )
    });
    let mut files = Files(reads.collect());
    let reading = async {
        join_all(files.0.iter_mut().map(|(_, read)| read)).await;
        std::future::pending().await
    };
    let answer = tokio::select! {
        biased;
        answer = round => answer,
        never = reading => never,
    };
    (answer, files)
}

impl Files<'_> {
    /// Waits only for the hosts that have answered, so that a dead one delays no alert.
    pub(super) async fn rest(mut self, model: &Model, now: Moment) -> Vec<Observation> {
        self.0
            .retain(|(host, _)| model.service(host, now).is_some());
        join_all(self.0.iter_mut().map(|(_, read)| read)).await;
        let taken = self
            .0
            .iter_mut()
            .filter_map(|(_, read)| std::pin::Pin::new(read).take_output());
        taken.flatten().collect()
    }
}
