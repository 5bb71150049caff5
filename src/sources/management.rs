//! Owns the queries to the management API: each node's own view, and cluster-wide queries that any
//! node can answer. `wire` and `rows` parse the responses; nothing here evaluates them.

mod absence;
mod activity;
mod api;
mod catalog;
mod checks;
mod clients;
mod cluster;
mod definitions;
mod definitions_copy;
mod export;
mod exposure;
#[cfg(test)]
mod fixtures;
mod flow;
mod gaps;
mod health_tool;
mod inside;
mod last_member;
mod limits;
mod links;
mod lists;
mod logins;
mod object;
mod policies;
mod prometheus;
mod queue;
mod recent;
mod replicas;
mod resource;
mod rows;
pub(crate) mod samples;
mod scheduler;
mod statistics_interval;
mod strangers;
mod tags;
#[cfg(test)]
mod tests;
mod usage;
mod versions;
mod vhost;
mod wire;

pub(crate) use api::Api;
pub(crate) use checks::{QuorumCheck, VirtualHostCheck};
pub(crate) use cluster::{ClusterView, ThingView};
pub(crate) use definitions::internal_exchanges;
pub(crate) use definitions_copy::{readable_export, whole_export};
pub use export::QueueExport;
pub use exposure::ExposureReader;
pub(crate) use flow::Flow;
pub(crate) use inside::InsideNode;
pub(crate) use logins::Logins;
pub(crate) use policies::PolicyCheck;
pub(crate) use queue::{OneQueue, SomeQueues};
pub(crate) use resource::AllOf;
pub(crate) use usage::Usage;
pub(crate) use vhost::WholeVhost;

use crate::http::Answer;
use crate::source::{AskOne, Source};
use rmqtop_connections::link::SLOW_HOST;
use rmqtop_model::{
    BrokerReport, FailureKind, HostName, Listener, NodeName, Payload, SourceFailure, SourceId,
    SourceKind, ViewScope,
};
use std::sync::Arc;
use std::time::Duration;
use versions::Versions;

/// A node that has not responded within this time gets a cheaper query. The scheduler stretches it
/// for a slow cluster.
const PATIENCE: Duration = Duration::from_millis(1500);
/// Only the columns that are used: the complete row of a node is ten times as long.
const NODES: &str = "nodes?columns=name,type,running,being_drained,partitions,mem_used,mem_limit,\
    mem_alarm,disk_free,disk_free_limit,disk_free_alarm,fd_used,fd_total,proc_used,proc_total,\
    uptime,run_queue,rabbitmq_version";
const OVERVIEW: &str = "overview?disable_stats=true";
const LISTENERS: &str = "overview?columns=listeners";
const CLUSTER_NAME: &str = "cluster-name";
const VERSION: &str = "version";
const POLICIES: &str = "policies";

/// One node, queried through its own API.
#[derive(Debug, Clone)]
pub(crate) struct OneNode {
    pub(crate) api: Arc<Api>,
    pub(crate) host: HostName,
    pub(crate) node: NodeName,
}

impl OneNode {
    fn source(&self, kind: SourceKind) -> SourceId {
        SourceId::new(kind, self.host.clone())
    }

    async fn get(&self, path: &str) -> Result<Answer, SourceFailure> {
        self.api.get(&self.host, path).await
    }

    /// Fails if the last response that named a node came from a different one.
    fn check(&self) -> Result<(), SourceFailure> {
        self.api.check(&self.host, &self.node)
    }
}

/// A node's own view of the cluster.
#[derive(Debug)]
pub(crate) struct NodeView(
    OneNode,
    Versions,
    /// The source of its load, which its host answers.
    Option<Arc<dyn Source>>,
);

impl AskOne for NodeView {
    fn source(&self) -> SourceId {
        self.0.source(SourceKind::Management)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let outcome = self.ask_patiently().await;
        let OneNode { api, host, node } = &self.0;
        let own = outcome
            .iter()
            .flat_map(|report| &report.nodes)
            .find(|row| row.name == *node);
        // Behind one address, each answer may be another member's.
        let descriptors = own
            .filter(|_| api.nodes.len() > 1)
            .and_then(|row| row.stats.as_ref()?.fd_used);
        api.recent.note_descriptors(host, descriptors);
        match outcome {
            Err(failure) if failure.kind == FailureKind::Mute => Err(self.examine(failure).await),
            outcome => outcome.map(Payload::Management),
        }
    }

    async fn is_open(&self) -> bool {
        self.0.api.is_open(&self.0.host).await
    }
}

impl NodeView {
    pub(crate) fn of(node: OneNode) -> Self {
        Self(node, Versions::default(), None)
    }

    pub(crate) fn with_load(self, load: Option<Arc<dyn Source>>) -> Self {
        Self(self.0, self.1, load)
    }

    /// What its host says about a mute node. That would count as hung, so it is asked before the failure
    /// is reported.
    async fn examine(&self, failure: SourceFailure) -> SourceFailure {
        let Some(load) = &self.2 else {
            return failure;
        };
        let seen = load.observe().await;
        match seen.outcome {
            Ok(Payload::Load(report)) if report.is_working() => SourceFailure {
                kind: FailureKind::Slow,
                ..failure
            },
            // The SSH connection to a frozen host would have failed sooner.
            Err(fault)
                if seen.took >= SLOW_HOST
                    || (fault.kind == FailureKind::Server && seen.took >= SLOW_HOST / 2) =>
            {
                let words = format!("{failure}; its host is too slow to tell whether it works");
                SourceFailure::new(FailureKind::HeldUp, words)
            }
            Ok(_) | Err(_) => failure,
        }
    }

    /// The full view, or as much as the node can report while a peer is unresponsive: every
    /// cluster-wide query hangs until the Erlang VM gives up on that peer (`net_ticktime`, a
    /// minute).
    async fn ask_patiently(&self) -> Result<BrokerReport, SourceFailure> {
        let scheduler = &self.0.api.scheduler;
        let mut own = None;
        let fall_back = async {
            scheduler.be_patient().await;
            own = Box::pin(self.ask_own()).await.ok();
            let report = own.clone()?;
            scheduler.await_members().await;
            Some(report)
        };
        let whole = tokio::select! {
            whole = Box::pin(self.ask_whole()) => whole,
            Some(report) = fall_back => return Ok(report),
        };
        whole.or_else(|failure| own.filter(|_| failure.kind.is_silence()).ok_or(failure))
    }

    async fn ask_whole(&self) -> Result<BrokerReport, SourceFailure> {
        let report = self.ask_as_permitted().await?;
        let OneNode { api, host, node } = &self.0;
        api.learn(host, report.answered_by.as_ref());
        if report.scope == ViewScope::Cluster {
            api.learn_members(host, report.nodes.iter().map(|row| &row.name));
        }
        api.accept(&report, host, node)?;
        Ok(report)
    }

    /// The view with all members, or only with the node that answers if the user may see no more.
    async fn ask_as_permitted(&self) -> Result<BrokerReport, SourceFailure> {
        let OneNode { api, host, node } = &self.0;
        if !tags::is_tenant(api, host).await? {
            match self.ask_with_versions().await {
                Err(denial) if denial.kind == FailureKind::Forbidden => {
                    // The tag may just have been taken away.
                    api.ask_for_user(host).await;
                    if !tags::is_tenant(api, host).await? {
                        return Err(denial);
                    }
                }
                outcome => return outcome,
            }
        }
        rows::tenant_view(node, &expect_ok(self.0.get(OVERVIEW).await?)?)
    }

    async fn ask_with_versions(&self) -> Result<BrokerReport, SourceFailure> {
        let ask = async |path: &str| {
            let (overview, nodes) = tokio::join!(self.0.get(OVERVIEW), self.0.get(path));
            rows::broker(&expect_ok(overview?)?, &expect_ok(nodes?)?)
        };
        if !self.1.is_new() {
            let mut report = ask(NODES).await?;
            if self.1.fill_in(&mut report.nodes) {
                return Ok(report);
            }
        }
        let report = ask(&format!("{NODES},applications")).await?;
        self.1.learn(&report.nodes);
        Ok(report)
    }

    /// What a node can report without contacting its peers. A response proves that its app is
    /// running, because the listener belongs to the app.
    async fn ask_own(&self) -> Result<BrokerReport, SourceFailure> {
        // The answer does not name the node.
        self.0.check()?;
        let (name, version) = tokio::join!(self.0.get(CLUSTER_NAME), self.0.get(VERSION));
        // Releases before 4.0.5 have no dedicated version endpoint.
        let version = version.and_then(expect_ok).ok();
        let mut report = rows::own_view(&self.0.node, &expect_ok(name?)?, version.as_ref())?;
        if tags::is_tenant(&self.0.api, &self.0.host).await? {
            report.scope = ViewScope::Hidden;
        }
        Ok(report)
    }
}

/// Parses an answer that may be very long, without delaying the screen or other polls.
async fn parse_aside<T: Send + 'static>(
    answer: Answer,
    parse: impl FnOnce(&Answer) -> Result<T, SourceFailure> + Send + 'static,
) -> Result<T, SourceFailure> {
    let text = format!("{}: the list could not be read", answer.subject);
    let parsed = tokio::task::spawn_blocking(move || parse(&answer)).await;
    parsed.map_err(|_ended| SourceFailure::new(FailureKind::Local, text))?
}

fn expect_ok(answer: Answer) -> Result<Answer, SourceFailure> {
    if answer.status.is_success() {
        Ok(answer)
    } else {
        Err(failure_of(&answer))
    }
}

/// Converts an error status to a failure, with the broker's own reason if it gives one.
fn failure_of(answer: &Answer) -> SourceFailure {
    let code = answer.status.as_u16();
    let (kind, words) = match code {
        300..=399 => (
            FailureKind::Malformed,
            "redirected; redirects are not followed",
        ),
        // The broker explains a 403 in JSON; an HTML page comes from a proxy in front of it.
        403 if wire::reason(answer).is_none() => (
            FailureKind::Server,
            "refused by something in front of RabbitMQ",
        ),
        403 => (
            FailureKind::Forbidden,
            "the user is not allowed to see this; it needs the tag monitoring",
        ),
        // Every release has these pages.
        404 if ["/api/overview", "/api/whoami"]
            .iter()
            .any(|it| answer.subject.contains(it)) =>
        {
            (
                FailureKind::Absent,
                "no management API is at this path; if the broker has management.path_prefix, set path_prefix",
            )
        }
        404 | 405 => (FailureKind::Absent, "not supported there"),
        500..=599 => (FailureKind::Server, "the server failed"),
        _ => (FailureKind::Server, "the request was refused"),
    };
    let reason = wire::reason(answer).map_or_else(String::new, |reason| format!(": {reason}"));
    let text = format!("{}: {code}: {words}{reason}", answer.subject);
    SourceFailure::new(kind, text)
}

/// The listeners of all members, as the node on `host` lists them.
pub(crate) async fn listeners(api: &Api, host: &HostName) -> Result<Vec<Listener>, SourceFailure> {
    #[derive(serde::Deserialize)]
    struct Overview<'a> {
        #[serde(borrow)]
        listeners: Option<&'a serde_json::value::RawValue>,
    }
    let answer = expect_ok(api.get(host, LISTENERS).await?)?;
    Ok(rows::listeners(
        wire::whole::<Overview<'_>>(&answer)?.listeners,
    ))
}
