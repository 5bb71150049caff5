//! The queries to the management API. `node_view` asks each node for its own view, and `cluster` asks any node about
//! the whole cluster. `wire` and `rows` parse the responses; nothing here evaluates them.

mod absence;
mod access;
mod activity;
mod api;
mod catalog;
mod checks;
mod client_properties;
mod cluster;
mod connections;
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
mod logins;
mod members;
mod node_view;
mod object;
mod policies;
mod prometheus;
mod queue;
mod queue_list;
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
pub(crate) mod vhost_totals;
mod wire;

pub(crate) use api::Api;
pub(crate) use checks::{QuorumCheck, VirtualHostCheck};
pub(crate) use client_properties::ClientProperties;
pub(crate) use cluster::{ClusterView, ThingView};
pub(crate) use definitions::internal_exchanges;
pub(crate) use definitions_copy::{readable_export, whole_export};
pub use export::QueueExport;
pub use exposure::ExposureReader;
pub(crate) use flow::Flow;
pub(crate) use inside::InsideNode;
pub(crate) use logins::Logins;
pub(crate) use node_view::NodeView;
pub(crate) use policies::PolicyCheck;
pub(crate) use queue::{OneQueue, SomeQueues};
pub(crate) use resource::AllOf;
pub(crate) use usage::Usage;
pub(crate) use vhost::WholeVhost;

use crate::http::Answer;
use rmqtop_model::{
    FailureKind, HostName, Listener, NodeName, SourceFailure, SourceId, SourceKind,
};
use std::sync::Arc;
use std::time::Duration;

/// A node that has not responded within this time gets a cheaper query. The scheduler stretches it
/// for a slow cluster.
const PATIENCE: Duration = Duration::from_millis(1500);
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
            .any(|page| answer.subject.contains(page)) =>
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
