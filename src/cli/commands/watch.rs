//! Owns `rmqtop watch`: a stream of changes. Every line is written as soon as it is known.

mod on_critical;

use crate::output::Out;
use clap::{Args, ValueEnum};
use jiff::Timestamp;
use rmqtop_connections::Cluster;
use rmqtop_diagnosis::FindingChange;
use rmqtop_diagnosis::OpenFindings;
use rmqtop_diagnosis::findings::{self, follow_up, needs};
use rmqtop_diagnosis::{Criticals, Finding, RunClues, Seen};
use rmqtop_model::ChangeKind;
use rmqtop_model::{HostName, Model, Moment, Observation, Pace, RunId, SourceKind, clock};
use rmqtop_runbooks::record::learn_runs;
use rmqtop_runbooks::{RunNews, RunRecord, StoredRun};
use serde::Serialize;
use std::collections::BTreeMap;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc::Receiver;
use tokio::sync::watch::Sender;
use tokio::task::JoinSet;

/// How many observations can be queued for the model.
const QUEUED: usize = 256;

/// How long to wait for running `--on-critical` commands on exit.
const LAST_CALL: std::time::Duration = std::time::Duration::from_secs(5);

/// Options of `watch`.
#[derive(Debug, Args)]
#[expect(clippy::doc_markdown, reason = "the comments are the help text")]
pub struct WatchArgs {
    /// Output format
    #[arg(long, value_enum, default_value_t = WatchFormat::Jsonl)]
    pub format: WatchFormat,
    /// Run this command with `sh -c` once when a critical finding has lasted for three seconds, and once
    /// when it is over: with the finding as JSON on its standard input, and RMQTOP_EVENT (opened, closed),
    /// RMQTOP_CLUSTER, RMQTOP_ID, RMQTOP_SUBJECT and RMQTOP_TITLE in its environment
    #[arg(long, value_name = "CMD")]
    pub on_critical: Option<String>,
}

/// The output formats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum WatchFormat {
    /// One JSON object per line
    Jsonl,
    /// Human-readable text
    #[value(alias = "table")]
    Text,
}

/// One line of the stream.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Line {
    /// When it was seen.
    pub at: Timestamp,
    /// What changed.
    #[serde(flatten)]
    pub what: Event,
}

/// What a line reports.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Event {
    Cluster(ChangeKind),
    Finding(Box<FindingChange>),
}

/// Applies observations to the model and reports the resulting changes.
#[derive(Debug, Default)]
pub struct Watcher {
    model: Model,
    open: OpenFindings,
    findings: Vec<Finding>,
    /// The run in progress on this machine.
    run: Option<RunRecord>,
    /// Every run on the cluster, from this machine and from the hosts.
    runs: BTreeMap<RunId, StoredRun>,
    clues: RunClues,
    seen: Seen,
    /// The sources behind the open findings.
    followed: std::collections::BTreeSet<SourceKind>,
    /// Asks these hosts for their journals.
    hosts_to_ask: Sender<Vec<HostName>>,
}

impl Watcher {
    /// Starts from the declared inventory.
    pub fn new(model: Model) -> Self {
        Self {
            model,
            ..Self::default()
        }
    }

    /// Applies one observation and returns the changes.
    pub fn fold(&mut self, observation: Observation, now: Moment) -> Vec<Line> {
        self.model.apply(observation);
        self.changes(now)
    }

    /// Applies all that has arrived before it judges. One at a time, a busy machine would fall behind, and call the answers stale.
    fn catch_up(
        &mut self,
        first: Option<Observation>,
        waiting: &mut Receiver<Observation>,
    ) -> Vec<Line> {
        for observation in first
            .into_iter()
            .chain(std::iter::from_fn(|| waiting.try_recv().ok()))
        {
            self.model.apply(observation);
        }
        self.changes(clock::now())
    }

    fn learn(&mut self, runs: Vec<StoredRun>) {
        let is_ours = |kept: &StoredRun| {
            kept.record
                .as_ref()
                .is_ok_and(|record| record.plan.cluster == self.model.inventory.cluster)
        };
        self.runs.extend(
            runs.into_iter()
                .filter(is_ours)
                .map(|kept| (kept.run.clone(), kept)),
        );
    }

    /// The changes since the last call, including those caused only by data ageing.
    pub fn changes(&mut self, now: Moment) -> Vec<Line> {
        let expected = self.run.as_ref().map(|run| run.expects(&self.model, now));
        self.model.expected = expected.unwrap_or_default();
        let runs = self
            .runs
            .values()
            .filter_map(|kept| Some((kept.record.as_deref().ok()?, kept.writer)));
        learn_runs(&mut self.model, runs, now);
        let logged = self.model.follow_changes(now);
        let findings = findings::review(&self.model, &mut self.seen, now);
        self.followed = follow_up::sources(&self.model, &findings, now);
        if let Some(hosts) = self.clues.renew(&self.model, findings.iter()) {
            self.hosts_to_ask.send_replace(hosts);
        }
        self.findings = findings;
        let of_cluster = logged
            .into_iter()
            .filter(|change| is_printed(&change.kind))
            .map(|change| Event::Cluster(change.kind));
        let of_findings = self
            .open
            .look(&self.model, &self.findings, now)
            .into_iter()
            .map(|change| Event::Finding(Box::new(change)));
        of_cluster
            .chain(of_findings)
            .map(|what| Line { at: now.wall, what })
            .collect()
    }
}

/// Watches until interrupted or until standard output is closed.
pub(crate) async fn run(cluster: &Cluster, args: &WatchArgs, out: &Out) -> anyhow::Result<u8> {
    let engine = out.engine(cluster);
    let (seen, mut observations) = tokio::sync::mpsc::channel(QUEUED);
    let mut watch = engine.fleet.watch(&seen);
    // Only the sources should keep the channel open.
    drop(seen);
    let mut watcher = Watcher::new(engine.empty_model());
    let mut own_runs = engine.follow(Sender::new(Pace::Running).subscribe());
    let mut host_runs = engine.follow_hosts(watcher.hosts_to_ask.subscribe());
    let mut stop = std::pin::pin!(stop_signal()?);
    let (mut criticals, mut calls) = (Criticals::default(), JoinSet::new());
    // Data also ages between observations: a silent source must not look fresh.
    let mut ageing = tokio::time::interval(std::time::Duration::from_secs(1));
    ageing.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    let outcome = loop {
        let observation = tokio::select! {
            biased;
            () = &mut stop => break Ok(0),
            Some(RunNews::Journals(Ok(look))) = own_runs.recv() => { watcher.learn(look.kept); None }
            Some(runs) = host_runs.recv() => { watcher.learn(runs); None }
            _ = ageing.tick() => None,
            observation = observations.recv() => match observation {
                Some(observation) => Some(observation),
                None => break Ok(0),
            },
        };
        if observation.is_none() {
            let mut wanted = needs::due(&watcher.model, clock::now());
            wanted.extend(&watcher.followed);
            wanted.extend(findings::background::sources(&watcher.model, clock::now()));
            watch.look_at(&wanted);
        }
        // Looking for a run is cheap; the journal of one is read again only once a second.
        if observation.is_none() || watcher.run.is_none() {
            let before = std::mem::replace(&mut watcher.run, engine.under_way());
            // What the run has repaired must not raise an alert while the next poll is pending.
            if before.is_some() && watcher.run.is_none() {
                watch.poll_now();
            }
        }
        let changes = watcher.catch_up(observation, &mut observations);
        if let Err(error) = changes
            .iter()
            .try_for_each(|change| print(change, args.format, out))
        {
            break Err(error);
        }
        if let Some(command) = &args.on_critical {
            for alert in criticals.look(&watcher.findings, clock::now()) {
                calls.spawn(on_critical::call(
                    alert,
                    command.clone(),
                    cluster.name.clone(),
                ));
            }
        }
        while calls.try_join_next().is_some() {}
    };
    // The last command may still be running; if it hangs, it is killed on exit.
    let calls = async { while calls.join_next().await.is_some() {} };
    drop(tokio::time::timeout(LAST_CALL, calls).await);
    watch.close().await;
    engine.close();
    outcome
}

fn stop_signal() -> std::io::Result<impl Future<Output = ()>> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut hangup = signal(SignalKind::hangup())?;
    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
            _ = hangup.recv() => {}
        }
    })
}

fn print(change: &Line, format: WatchFormat, out: &Out) -> anyhow::Result<()> {
    let line = match format {
        WatchFormat::Jsonl => serde_json::to_string(change)?,
        WatchFormat::Text => {
            let words = match &change.what {
                Event::Cluster(change) => change.to_string(),
                Event::Finding(change) => describe(change),
            };
            format!("{}  {words}", change.at.strftime("%H:%M:%S%.3f"))
        }
    };
    Ok(out.line(&line)?)
}

/// Leaves out temporary queues, and starts from before the watch.
fn is_printed(change: &ChangeKind) -> bool {
    let is_temporary = matches!(change, ChangeKind::Object { place, .. } if place.is_temporary);
    !is_temporary
        && !matches!(
            change,
            ChangeKind::NodeStarted {
                is_restart: false,
                ..
            }
        )
}

fn describe(change: &FindingChange) -> String {
    match change {
        FindingChange::Opened { finding } if finding.consequence_of.is_some() => {
            format!("so: {}", finding.title)
        }
        FindingChange::Opened { finding } if finding.expected => {
            format!("expected: {}", finding.title)
        }
        FindingChange::Opened { .. } | FindingChange::Closed { .. } => change.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rmqtop_model::{FailureKind, SourceFailure, SourceId, SourceKind, clock};

    #[test]
    fn every_waiting_answer_is_applied_before_judging() {
        let (seen, mut waiting) = tokio::sync::mpsc::channel(QUEUED);
        let hosts = ["one", "two", "three"].map(|name| HostName::parse(name).unwrap());
        for host in &hosts {
            let answer = Observation {
                source: SourceId::new(SourceKind::Management, host.clone()),
                at: clock::now(),
                took: std::time::Duration::ZERO,
                outcome: Err(SourceFailure::new(FailureKind::Mute, "silent")),
            };
            seen.try_send(answer).unwrap();
        }
        let mut watcher = Watcher::default();
        watcher.catch_up(None, &mut waiting);
        for host in &hosts {
            assert!(
                watcher.model.source(SourceKind::Management, host).is_some(),
                "{host}"
            );
        }
    }
}
