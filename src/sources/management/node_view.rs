//! Polls one node for its own view of the cluster: the members, their state and their figures.

use super::versions::Versions;
use super::{CLUSTER_NAME, OVERVIEW, OneNode, VERSION, expect_ok, rows, tags};
use crate::http::Answer;
use crate::source::{AskOne, Source};
use rmqtop_connections::link::SLOW_HOST;
use rmqtop_model::{
    BrokerReport, FailureKind, Payload, SourceFailure, SourceId, SourceKind, ViewScope,
};
use std::sync::Arc;

/// Only the columns that are used: the complete row of a node is ten times as long.
pub(super) const NODES: &str = "nodes?columns=name,type,running,being_drained,partitions,mem_used,mem_limit,\
    mem_alarm,disk_free,disk_free_limit,disk_free_alarm,fd_used,fd_total,proc_used,proc_total,\
    uptime,run_queue,rabbitmq_version";

#[derive(Debug)]
pub(crate) struct NodeView {
    node: OneNode,
    versions: Versions,
    /// The source of the node's load, which its host answers.
    load: Option<Arc<dyn Source>>,
}

impl AskOne for NodeView {
    fn source(&self) -> SourceId {
        self.node.source(SourceKind::Management)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let outcome = self.ask_with_fallback().await;
        let descriptors = outcome
            .as_ref()
            .ok()
            .and_then(|report| self.own_descriptors(report));
        self.node
            .api
            .recent
            .note_descriptors(&self.node.host, descriptors);
        match outcome {
            Err(failure) if failure.kind == FailureKind::Mute => {
                Err(self.ask_host_about(failure).await)
            }
            outcome => outcome.map(Payload::Management),
        }
    }

    async fn is_open(&self) -> bool {
        self.node.api.is_open(&self.node.host).await
    }
}

impl NodeView {
    pub(crate) fn of(node: OneNode) -> Self {
        Self {
            node,
            versions: Versions::default(),
            load: None,
        }
    }

    pub(crate) fn with_load(self, load: Option<Arc<dyn Source>>) -> Self {
        Self { load, ..self }
    }

    /// How many file descriptors the node uses. Behind a single address, each answer may be another member's.
    fn own_descriptors(&self, report: &BrokerReport) -> Option<u64> {
        if self.node.api.nodes.len() <= 1 {
            return None;
        }
        report.node(&self.node.node)?.stats.as_ref()?.fd_used
    }

    /// What its host says about a mute node. That would count as hung, so it is asked before the failure
    /// is reported.
    async fn ask_host_about(&self, failure: SourceFailure) -> SourceFailure {
        let Some(load) = &self.load else {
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
    async fn ask_with_fallback(&self) -> Result<BrokerReport, SourceFailure> {
        let scheduler = &self.node.api.scheduler;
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
        match (whole, own) {
            (Err(failure), Some(own)) if failure.kind.is_silence() => Ok(own),
            (whole, _) => whole,
        }
    }

    async fn ask_whole(&self) -> Result<BrokerReport, SourceFailure> {
        let report = self.ask_as_permitted().await?;
        let OneNode { api, host, node } = &self.node;
        api.learn(host, report.answered_by.as_ref());
        if report.scope == ViewScope::Cluster {
            api.learn_members(host, report.nodes.iter().map(|row| &row.name));
        }
        api.accept(&report, host, node)?;
        Ok(report)
    }

    /// The view with all members, or only with the node that answers if the user may see no more.
    async fn ask_as_permitted(&self) -> Result<BrokerReport, SourceFailure> {
        let OneNode { api, host, node } = &self.node;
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
        rows::tenant_view(node, &expect_ok(self.node.get(OVERVIEW).await?)?)
    }

    async fn ask_with_versions(&self) -> Result<BrokerReport, SourceFailure> {
        if !self.versions.is_new() {
            let mut report = self.view(self.node.members()).await?;
            if self.versions.fill_in(&mut report.nodes) {
                return Ok(report);
            }
        }
        let with_versions = format!("{NODES},applications");
        let report = self.view(self.node.get(&with_versions)).await?;
        self.versions.learn(&report.nodes);
        Ok(report)
    }

    async fn view(
        &self,
        nodes: impl Future<Output = Result<Answer, SourceFailure>>,
    ) -> Result<BrokerReport, SourceFailure> {
        let (overview, nodes) = tokio::join!(self.node.get(OVERVIEW), Box::pin(nodes));
        rows::broker(&expect_ok(overview?)?, &expect_ok(nodes?)?)
    }

    /// What a node can report without contacting its peers. A response proves that its app is
    /// running, because the listener belongs to the app.
    async fn ask_own(&self) -> Result<BrokerReport, SourceFailure> {
        // The answer does not name the node.
        self.node.check()?;
        let (name, version) = tokio::join!(self.node.get(CLUSTER_NAME), self.node.get(VERSION));
        // Releases before 4.0.5 have no dedicated version endpoint.
        let version = version.and_then(expect_ok).ok();
        let mut report = rows::own_view(&self.node.node, &expect_ok(name?)?, version.as_ref())?;
        if tags::is_tenant(&self.node.api, &self.node.host).await? {
            report.scope = ViewScope::Hidden;
        }
        Ok(report)
    }
}
