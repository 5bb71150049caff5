//! The query for who uses the brokers. The API tells what clients and queues do, and the work of their own processes.
//! Where SSH is possible, a sample of all Erlang processes replaces that work, and adds their memory.

mod churn;
mod holders;
mod lists;

use super::{Api, ClusterView};
use crate::hosts::cluster_status::evaluated;
use crate::polling::poller::awaited;
use crate::source::{HostAccess, Source, seen};
use churn::LastCatch;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, join_all};
use rmqtop_commands::{Read, SampleProcesses};
use rmqtop_model::{
    BrokerPart, Cpu, Figure, HostName, Load, NodeName, Observation, Owner, Payload, Shown,
    SourceFailure, SourceId, SourceKind, UsageReport,
};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

/// For how long at most other polls hold their lists back, which would delay these and show as the management API's work.
const QUIET: Duration = Duration::from_secs(30);
/// How long the sample waits for the list that is under way.
const LAST_LIST: Duration = Duration::from_secs(10);
/// How long the tool may take to print its result and end.
const TOOL_EXIT: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Usage {
    api: Arc<Api>,
    cluster: ClusterView,
    hosts: Vec<(HostAccess, NodeName)>,
    last_catch: LastCatch,
}

/// The output of `read/processes.erl`.
#[derive(Debug, Deserialize)]
struct Processes {
    cpu: Option<Cpu>,
    work: f64,
    #[serde(default)]
    began_ms_ago: u64,
    owners: Vec<Owned>,
    #[serde(default)]
    api_callers: BTreeMap<Shown, u8>,
    new_connections: Vec<Owner>,
    new_channels: Vec<Owner>,
}

#[derive(Debug, Deserialize)]
struct Owned {
    owner: Owner,
    work: f64,
    memory: u64,
    mailbox: f64,
}

async fn sample(api: &Api, host: &HostAccess, node: &NodeName) -> Result<Processes, SourceFailure> {
    let read = Read::Processes(SampleProcesses { node: node.clone() });
    let mut processes: Processes = evaluated(&host.read(SourceKind::Usage, &read).await?, node)?;
    // On a busy host the tool takes far longer to start than to sample.
    let began =
        Instant::now().checked_sub(Duration::from_millis(processes.began_ms_ago) + TOOL_EXIT);
    if began.is_none_or(|began| api.scheduler.has_worked_since(began)) {
        for owned in processes
            .owners
            .iter_mut()
            .filter(|owned| owned.owner == Owner::Part(BrokerPart::Api))
        {
            owned.owner = Owner::Part(BrokerPart::OwnQueries);
        }
    }
    Ok(processes)
}

fn add_processes(report: &mut UsageReport, node: &NodeName, processes: &Processes) {
    for load in report.loads.iter_mut().filter(|load| load.node == *node) {
        (load.work, load.memory) = (None, None);
    }
    for owned in &processes.owners {
        let mut load = Load {
            work: Some(owned.work),
            memory: Some(owned.memory),
            ..Load::new(node.clone(), owned.owner.clone())
        };
        if owned.owner != Owner::Part(BrokerPart::Rest) {
            load.figures.add(Figure::Mailbox, owned.mailbox);
        }
        report.loads.push(load);
    }
    let member = report.members.entry(node.clone()).or_default();
    member.work = Some(processes.work);
    member.cpu = processes.cpu;
    member.api_callers.clone_from(&processes.api_callers);
}

impl Usage {
    pub(crate) fn new(api: Arc<Api>, hosts: Vec<(HostAccess, NodeName)>) -> Self {
        Self {
            cluster: ClusterView::new(Arc::clone(&api), SourceKind::Usage),
            api,
            hosts,
            last_catch: LastCatch::default(),
        }
    }

    async fn sample_members(&self, gaps: &mut Vec<Shown>) -> BTreeMap<NodeName, Processes> {
        let asked: Vec<_> = self
            .hosts
            .iter()
            .map(|(host, node)| sample(&self.api, host, node))
            .collect();
        let outcomes = join_all(asked).await;
        let mut sampled = BTreeMap::new();
        for ((_, node), outcome) in self.hosts.iter().zip(outcomes) {
            match outcome {
                Ok(processes) => sampled.extend([(node.clone(), processes)]),
                Err(failure) => gaps.push(Shown::new(&format!(
                    "the processes of {node} are not known: {failure}"
                ))),
            }
        }
        sampled
    }

    async fn ask(&self) -> (HostName, Result<UsageReport, SourceFailure>) {
        let is_quiet = Notify::new();
        let hold_lists = async {
            let quiet = self.api.scheduler.quiet.write().await;
            is_quiet.notify_one();
            sleep(QUIET).await;
            drop(quiet);
            std::future::pending().await
        };
        let read = async {
            let _in_time = timeout(LAST_LIST, is_quiet.notified()).await;
            Box::pin(self.read()).await
        };
        tokio::select! { answer = read => answer, never = hold_lists => never }
    }

    async fn read(&self) -> (HostName, Result<UsageReport, SourceFailure>) {
        let mut report = UsageReport::default();
        let sampled = Box::pin(self.sample_members(&mut report.gaps)).await;
        let (host, queues) = self.cluster.responder().await;
        let begun = Instant::now();
        let listed = match queues {
            Ok(queues) => Box::pin(lists::add(&self.api, &host, queues, &mut report)).await,
            Err(failure) => Err(failure),
        };
        report.listing = begun.elapsed();
        let rates = match listed {
            Ok(rates) => rates,
            Err(failure) if sampled.is_empty() => return (host, Err(failure)),
            Err(failure) => {
                report.gaps.push(Shown::new(&format!(
                    "what they are doing is not known: {failure}"
                )));
                Vec::new()
            }
        };
        let brief = Box::pin(churn::loads(
            &self.api,
            &host,
            &rates,
            &sampled,
            &report.loads,
            &self.last_catch,
        ))
        .await;
        for (node, processes) in &sampled {
            add_processes(&mut report, node, processes);
        }
        report.loads.extend(brief);
        Box::pin(holders::assign(&self.api, &host, &mut report.loads)).await;
        (host, Ok(report))
    }
}

impl Source for Usage {
    fn id(&self) -> SourceId {
        self.cluster.id()
    }

    fn observe(&self) -> BoxFuture<'_, Observation> {
        async {
            let begun = Instant::now();
            let (host, report) = awaited(Box::pin(self.ask())).await;
            seen(
                SourceId::new(SourceKind::Usage, host),
                begun,
                report.map(Box::new).map(Payload::Usage),
            )
        }
        .boxed()
    }
}
