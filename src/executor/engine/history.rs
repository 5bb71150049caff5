//! Gathers the evidence of a span of time from the hosts, the brokers and the journals of runs. It only reads, and goes on
//! without whatever does not answer.

use super::Engine;
use super::recording::{self, Entry};
use crate::journal;
use futures_util::future::join_all;
use jiff::SignedDuration;
use rmqtop_commands::{Change, Read, SearchLogs, Selection};
use rmqtop_model::{
    Access, FailureKind, HostEntry, HostName, IntoTree, Shown, SourceFailure, SourceKind, clock,
};
use rmqtop_model::{ChartSeries, Gathered, HostLogs, PastRun, SampleQuery, Search, Window};
use rmqtop_runbooks::{RunOutcome, RunRecord};
use std::time::Duration;

/// A host ends its search after two minutes.
const LIMIT: Duration = Duration::from_secs(200);
/// An incident may begin before the time in question, and end after it.
const MARGIN: SignedDuration = SignedDuration::from_hours(1);

impl Engine {
    /// The output of a search, and what it says about the host's logs.
    pub async fn search_logs(
        &self,
        host: &HostEntry,
        window: Window,
        selection: &Selection,
    ) -> Result<(String, HostLogs), SourceFailure> {
        let search = self.search(host, window, selection).await?;
        let logs = search.parse(host)?;
        Ok((search.stdout, logs))
    }

    async fn search(
        &self,
        host: &HostEntry,
        window: Window,
        selection: &Selection,
    ) -> Result<Search, SourceFailure> {
        let link = self
            .links
            .get(&host.name)
            .filter(|_| host.access != Access::None);
        let link = link.ok_or_else(|| {
            SourceFailure::new(FailureKind::NotConfigured, "no ssh is configured")
        })?;
        let since = clock::now().wall;
        let output = link
            .read(
                &Read::History(SearchLogs::new(host, window.since, window.until, selection)),
                LIMIT,
            )
            .await?;
        let until = clock::now().wall;
        Ok(Search {
            stdout: output.stdout,
            stderr: output.stderr,
            asked: Window { since, until },
        })
    }

    /// `answered` is called for each host.
    pub async fn history(
        &self,
        window: Window,
        most_queues: u64,
        answered: &(dyn Fn(&HostName) + Sync),
    ) -> Gathered {
        let inventory = &self.cluster.inventory;
        let wider = window.widened(MARGIN);
        let selection = Selection::Events {
            now: clock::now().wall,
        };
        let search = async |host: &HostEntry| {
            let found = self.search(host, wider, &selection).await;
            answered(&host.name);
            (host.name.clone(), found)
        };
        let traffic = async {
            // This fetches the password, if a command provides it.
            self.observe(|kind| kind == SourceKind::User).await;
            self.fleet
                .samples()
                .await?
                .traffic(wider, most_queues)
                .await
        };
        let searches: Vec<_> = inventory
            .hosts
            .iter()
            .map(|host| Box::pin(search(host)))
            .collect();
        let (searches, traffic, runs, foreign_instances) = tokio::join!(
            join_all(searches),
            Box::pin(traffic),
            Box::pin(self.past_runs()),
            Box::pin(self.foreign_instances())
        );
        let gathered = Gathered {
            window,
            searches,
            traffic,
            runs,
            foreign_instances,
        };
        recording::append(&Entry::History(&gathered));
        gathered
    }

    /// The VRRP instances that hold none of the cluster's VIPs, on the hosts where another one does.
    async fn foreign_instances(&self) -> Vec<(Shown, Shown)> {
        let mut foreign = Vec::new();
        for seen in self.observe(|kind| kind == SourceKind::Keepalived).await {
            let Some(config) = seen
                .outcome
                .ok()
                .and_then(|answer| answer.try_as_keepalived()?.config.ok())
            else {
                continue;
            };
            let own: Vec<&Shown> = self
                .cluster
                .inventory
                .vips
                .iter()
                .filter_map(|vip| Some(&config.holding(*vip)?.name))
                .collect();
            let others = config
                .instances
                .iter()
                .filter(|instance| !own.is_empty() && !own.contains(&&instance.name));
            foreign.extend(
                others.map(|instance| (seen.source.host.as_str().into(), instance.name.clone())),
            );
        }
        foreign
    }

    /// The runs of this machine, and those of which the hosts keep copies.
    async fn past_runs(&self) -> Vec<PastRun> {
        let copies = self
            .copies(None)
            .await
            .runs
            .into_iter()
            .filter_map(|(id, abroad)| Some((id, past_run(&abroad.record().ok()?)?)));
        let own = self
            .state
            .open()
            .ok()
            .and_then(|state| journal::list(&state).ok())
            .unwrap_or_default();
        let own = own.into_iter().filter_map(|(id, record)| {
            Some((
                id,
                past_run(
                    &record
                        .ok()
                        .filter(|record| record.plan.cluster == self.cluster.name)?,
                )?,
            ))
        });
        copies.chain(own).into_map().into_values().collect()
    }

    pub async fn chart_samples(&self, query: &SampleQuery) -> Result<ChartSeries, SourceFailure> {
        self.fleet.samples().await?.chart(query).await
    }
}

/// `None` if it sent nothing. Its other arguments may quote messages.
fn past_run(record: &RunRecord) -> Option<PastRun> {
    let sent = || record.steps.iter().filter(|step| step.sent.is_some());
    let last = sent().filter_map(|step| step.sent).max()?;
    let action = &record.plan.action;
    let target = action.acts_on().named().map(|(_, name)| Shown::new(name));
    let outcome = record
        .outcome
        .as_ref()
        .map_or("unfinished", RunOutcome::word);
    let commanded = record
        .plan
        .steps
        .iter()
        .zip(&record.steps)
        .filter(|(step, done)| {
            done.sent.is_some() && step.change.as_ref().is_some_and(Change::is_command)
        });
    let left = record
        .standing()
        .filter(|_| record.is_finished())
        .map_or_default(|[_, left]| format!("; {left}"));
    Some(PastRun {
        title: format!(
            "the runbook {}{}: {outcome}{left}",
            action.runbook(),
            target.as_ref().map_or_default(|name| format!(" {name}"))
        ),
        author: format!("{} as {}", record.who, record.run),
        start: record.started,
        end: record.started.checked_add(record.elapsed).ok()?.max(last),
        targets: commanded
            .map(|(step, _)| step.host.as_str().into())
            .chain(target)
            .collect(),
    })
}
