//! Owns the health checks that a node answers only for itself: whether a quorum depends on it, and
//! whether its virtual hosts are running. The endpoints check whichever node responds, so that node
//! must be identified.

use super::wire::text_at;
use super::{OneNode, expect_ok, failure_of, rows};
use crate::http::Answer;
use crate::management;
use crate::source::AskOne;
use rmqtop_model::{Payload, QuorumVerdict, SourceFailure, SourceId, SourceKind, VhostName};
use serde_json::Value;
use std::time::Duration;

const QUORUM: &str = "health/checks/node-is-quorum-critical";
const VIRTUAL_HOSTS: &str = "health/checks/virtual-hosts";
/// A virtual host that is being added or deleted is down for a moment, which is no fault.
const VHOST_STARTS: Duration = Duration::from_secs(3);
/// On a busy member it takes longer, so one that nobody has used yet gets this many such waits.
const UNUSED_ROUNDS: u8 = 5;

/// Whether a node can shut down without breaking a quorum. Queried only on demand, never polled.
#[derive(Debug)]
pub(crate) struct QuorumCheck(pub(crate) OneNode);

impl AskOne for QuorumCheck {
    fn source(&self) -> SourceId {
        self.0.source(SourceKind::QuorumCritical)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let verdict = verdict(&self.0, QUORUM, rows::quorum_critical).await?;
        Ok(Payload::QuorumCritical(match verdict {
            Some(members) => QuorumVerdict::Critical(members),
            None => QuorumVerdict::Safe,
        }))
    }
}

/// Virtual hosts that are down on a running node.
#[derive(Debug)]
pub(crate) struct VirtualHostCheck(pub(crate) OneNode);

impl AskOne for VirtualHostCheck {
    fn source(&self) -> SourceId {
        self.0.source(SourceKind::VirtualHosts)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let ask = || verdict(&self.0, VIRTUAL_HOSTS, rows::virtual_hosts_down);
        let mut down: Vec<VhostName> = ask().await?.unwrap_or_default();
        for round in 0..UNUSED_ROUNDS {
            if down.is_empty() || (round == 1 && are_unused(&self.0, &down).await != Some(true)) {
                break;
            }
            tokio::time::sleep(self.0.api.stretch(VHOST_STARTS)).await;
            let still = ask().await?.unwrap_or_default();
            down.retain(|vhost| still.contains(vhost));
        }
        Ok(Payload::VirtualHosts(down))
    }
}

/// Whether none of these virtual hosts has had a queue or a client.
async fn are_unused(of: &OneNode, vhosts: &[VhostName]) -> Option<bool> {
    let answer = of.get("vhosts?columns=name,messages,recv_oct").await;
    let rows: Vec<Value> = serde_json::from_str(&answer.and_then(expect_ok).ok()?.body).ok()?;
    let mut used = rows
        .iter()
        .filter(|row| row.get("messages").or(row.get("recv_oct")).is_some())
        .filter_map(|row| text_at(row, "/name"));
    Some(!used.any(|name| vhosts.contains(&VhostName(name))))
}

/// The result of a check, accepted only from the declared node: another node's result could wrongly
/// allow this one to be stopped. `None` means success; otherwise `read` parses the failure, which
/// is a 503 with a list.
async fn verdict<T>(
    of: &OneNode,
    path: &str,
    read: fn(&Answer) -> Option<T>,
) -> Result<Option<T>, SourceFailure> {
    let (identity, answer) = tokio::join!(identify(of), of.get(path));
    of.check()?;
    let answer = answer?;
    let verdict = if answer.status == reqwest::StatusCode::SERVICE_UNAVAILABLE {
        // A 503 without the list is an ordinary failure.
        match read(&answer) {
            Some(what) => Some(what),
            None => return Err(failure_of(&answer)),
        }
    } else {
        rows::says_ok(&expect_ok(answer)?)?;
        None
    };
    identity?;
    Ok(verdict)
}

/// Finds out which node responds. Falls back to the last known name if the query fails.
async fn identify(of: &OneNode) -> Result<(), SourceFailure> {
    let answer = of.get(management::OVERVIEW).await;
    match answer
        .and_then(expect_ok)
        .and_then(|answer| rows::identity(&answer))
    {
        Ok(node) => of.api.learn(&of.host, node.as_ref()),
        Err(_unknown) if of.api.learnt(&of.host).is_some() => (),
        Err(failure) => return Err(failure),
    }
    Ok(())
}
