//! Asks `rabbitmqctl` for a health check whose endpoint the management API lacks, as it does before 3.8.10.

use crate::hosts::cluster_status::evaluated;
use crate::http::Answer;
use crate::source::HostAccess;
use reqwest::StatusCode;
use rmqtop_commands::Read;
use rmqtop_connections::Observe;
use rmqtop_model::{
    FailureKind, HostEntry, HostName, IntoTree, Inventory, NodeName, SourceFailure, SourceKind,
};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Each endpoint, with the list in its answer.
const CHECKS: [(&str, &str); 3] = [
    ("health/checks/alarms", "alarms"),
    ("health/checks/node-is-quorum-critical", "queues"),
    ("health/checks/virtual-hosts", "virtual-hosts"),
];

/// The tool on the host of one node.
#[derive(Debug)]
pub(super) struct HealthTool {
    reach: HostAccess,
    node: NodeName,
    is_needed: AtomicBool,
    /// The latest answer, and when it came. Checks that are asked at the same time share it.
    latest: Mutex<Option<(Instant, Lists)>>,
}

type Lists = BTreeMap<String, Vec<Value>>;

impl HealthTool {
    pub(super) fn all(
        inventory: &Inventory,
        links: &BTreeMap<HostName, Arc<dyn Observe>>,
    ) -> BTreeMap<HostName, Self> {
        let tool = |(host, node): (&HostEntry, &NodeName)| {
            let reach = HostAccess {
                host: host.name.clone(),
                link: links.get(&host.name).cloned(),
            };
            (
                host.name.clone(),
                Self {
                    reach,
                    node: node.clone(),
                    is_needed: AtomicBool::new(false),
                    latest: Mutex::default(),
                },
            )
        };
        inventory
            .nodes()
            .filter(|(host, _)| links.contains_key(&host.name))
            .map(tool)
            .into_map()
    }

    /// Whether this kind of source has had to use the tool, which takes seconds on a busy host.
    pub(super) fn answers(&self, kind: SourceKind) -> bool {
        let is_check = matches!(
            kind,
            SourceKind::Alarms | SourceKind::QuorumCritical | SourceKind::VirtualHosts
        );
        is_check && self.is_needed.load(Ordering::Relaxed)
    }

    async fn ask(&self) -> Result<Lists, SourceFailure> {
        let asked = Instant::now();
        let mut latest = self.latest.lock().await;
        if let Some((_, lists)) = latest.as_ref().filter(|(came, _)| *came > asked) {
            return Ok(lists.clone());
        }
        let read = Read::Health {
            node: self.node.clone(),
        };
        let output = self.reach.read(SourceKind::NodeStatus, &read).await?;
        let lists: Lists = evaluated(&output, &self.node)?;
        *latest = Some((Instant::now(), lists.clone()));
        Ok(lists)
    }

    /// What the endpoint would answer, if `answer` says that there is none; otherwise `answer`.
    pub(super) async fn instead_of(
        &self,
        path: &str,
        answer: Answer,
    ) -> Result<Answer, SourceFailure> {
        let is_missing = matches!(
            answer.status,
            StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED
        );
        let Some((_, key)) = CHECKS.into_iter().find(|(it, _)| is_missing && *it == path) else {
            return Ok(answer);
        };
        self.is_needed.store(true, Ordering::Relaxed);
        let lists = self.ask().await?;
        let subject = format!("rabbitmqctl eval of {}", self.node);
        let (status, body) = match lists.get(key) {
            Some(list) if list.is_empty() => (StatusCode::OK, json!({"status": "ok"})),
            Some(list) => (
                StatusCode::SERVICE_UNAVAILABLE,
                json!({"status": "failed", key: list}),
            ),
            None => {
                return Err(SourceFailure::new(
                    FailureKind::Malformed,
                    format!("{subject}: no {key}"),
                ));
            }
        };
        Ok(Answer {
            status,
            body: body.to_string(),
            subject,
        })
    }
}
