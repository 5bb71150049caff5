//! Fills in what older releases leave out of a list of queues, with small requests. What cannot be added in time stays
//! unknown. A short list is requested with statistics and a long one without, and each lacks other things.

use super::queue_list::PLAIN;
use super::replicas::{self, Online};
use super::{Api, POLICIES, expect_ok, queue, rows};
use rmqtop_model::queues::is_mirrored;
use rmqtop_model::{
    HostName, NodeName, Policy, QueueFacts, QueueFigures, QueuePage, QueueRow, QueueType, Shown,
};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::timeout;

/// The time limit for all these requests: a node may wait for a dead peer.
pub(super) const LIMIT: Duration = Duration::from_secs(3);
/// How many streams are asked for their replicas, one request each.
const STREAMS: usize = 200;
/// How many streams with two replicas are asked for a third. In a cluster of two, that recurs with every list.
const GROWING_STREAMS: usize = 10;

/// What a list lacks. It does not grow with the list, so a list can be noted as it streams by.
#[derive(Debug, Default)]
pub(super) struct Gaps {
    /// What is known before anything is asked.
    known: Supplement,
    /// Whether a row names its policy without what that sets.
    lacks_definitions: bool,
    /// The streams that are listed without replicas.
    streams: Vec<QueueRow>,
    /// The streams that may have gained a replica since their statistics.
    growing: Vec<QueueRow>,
    /// Whether the state or the replicas of a row are wrong if a member is down.
    needs_stopped_members: bool,
    /// The members whose replicas are absent or not online, according to statistics.
    missing: BTreeSet<NodeName>,
}

/// The answers that close the gaps of a list.
#[derive(Debug, Default)]
pub(super) struct Supplement {
    /// Whether the list was short enough to be requested with statistics.
    has_statistics: bool,
    policies: Vec<Policy>,
    streams: Vec<QueueRow>,
    stopped: Vec<NodeName>,
    online: Online,
}

impl Gaps {
    /// Notes what `row` lacks.
    pub(super) fn note(&mut self, row: &QueueRow) {
        self.lacks_definitions |= row.lacks_definition();
        self.needs_stopped_members |= replicas::may_overstate(row)
            || may_be_down(row, self.known.has_statistics)
            || (lacks_state(row) && row.lacks_definition());
        if self.known.has_statistics {
            self.missing.extend(replicas::missing(row).cloned());
            if replicas::may_have_grown(row) && self.growing.len() < GROWING_STREAMS {
                self.growing.push(row.clone());
            }
        } else if is_unplaced_stream(row) && self.streams.len() < STREAMS {
            self.streams.push(row.clone());
        }
    }

    /// Asks for what was noted, and for nothing else.
    pub(super) async fn ask(self, api: &Api, host: &HostName) -> Supplement {
        let mut found = self.known;
        let all = async {
            if self.lacks_definitions {
                found.policies = policies(api, host).await.unwrap_or_default();
            }
            if self.needs_stopped_members || !self.missing.is_empty() {
                found.stopped = stopped_members(api, host).await.unwrap_or_default();
            }
            for stream in &self.streams {
                found
                    .streams
                    .extend(stream_with_replicas(stream, api, host).await);
            }
            let (online, stopped) = (&mut found.online, &found.stopped);
            online.ask_all(&self.missing, stopped, api, host).await;
            online.ask_each(&found.streams, stopped, api, host).await;
            online.ask_each(&self.growing, stopped, api, host).await;
        };
        let _in_time = timeout(api.stretch(LIMIT), Box::pin(all)).await;
        found
    }
}

impl Supplement {
    /// Completes the list, or a part of it.
    pub(super) fn add_to(&self, page: &mut QueuePage) {
        page.define(&self.policies);
        for row in &mut page.rows {
            let is_own = |it: &&QueueRow| it.name == row.name && it.vhost == row.vhost;
            if is_unplaced_stream(row)
                && let Some(own) = self.streams.iter().find(is_own)
            {
                *row.facts_mut() = QueueFacts::clone(own);
            }
            let has_stopped = |node| self.stopped.contains(node);
            if row.leader.as_ref().is_some_and(has_stopped) && may_be_down(row, self.has_statistics)
            {
                row.facts_mut().state = Some(Shown::new("down"));
            }
            self.online.correct(row, &self.stopped);
            // During an election, 4.0.5 reports a quorum queue as down and empty.
            if row.state.as_ref().is_some_and(|it| it.raw() == "down")
                && row.figures().messages == Some(0)
            {
                let unknown = QueueFigures::default();
                row.count(unknown);
            }
        }
    }
}

/// Adds all that is missing.
pub(super) async fn fill(page: &mut QueuePage, api: &Api, host: &HostName) {
    let mut gaps = Gaps::default();
    gaps.known.has_statistics = !page.is_long();
    // A plan or a run acts on this list, so it pays to ask for replicas that the statistics do not show yet.
    let doubts_replicas = gaps.known.has_statistics && api.surveys.any();
    for row in &page.rows {
        gaps.note(row);
        if doubts_replicas {
            gaps.missing
                .extend(replicas::absent(row, &api.nodes).cloned());
        }
    }
    gaps.ask(api, host).await.add_to(page);
}

/// Without statistics, 3.10.8 and 4.0.5 only name the policy of a queue. Adds what it sets; if that
/// fails, it stays unknown.
pub(super) async fn define(page: &mut QueuePage, api: &Api, host: &HostName) {
    if page.rows.iter().any(QueueRow::lacks_definition) {
        page.define(&policies(api, host).await.unwrap_or_default());
    }
}

async fn policies(api: &Api, host: &HostName) -> Option<Vec<Policy>> {
    let answer = api.get(host, POLICIES).await.and_then(expect_ok);
    rows::policies(&answer.ok()?).ok()
}

fn is_unplaced_stream(row: &QueueRow) -> bool {
    row.queue_type == Some(QueueType::Stream) && row.members.is_empty()
}

/// A stream with its replicas. On 3.10.8 only its statistics name them; 4.0.5 omits them from a list
/// with totals.
async fn stream_with_replicas(row: &QueueRow, api: &Api, host: &HostName) -> Option<QueueRow> {
    let own = queue::again(row, &format!("columns={PLAIN}"), api, host).await?;
    (!own.members.is_empty()).then_some(own)
}

/// `live` says only that the queue is declared, not that it runs.
fn lacks_state(row: &QueueRow) -> bool {
    row.state.as_ref().is_none_or(|state| state.raw() == "live")
}

/// 3.10.8 does not call a stream or a mirrored queue `down` if its leader stops without a successor.
fn may_be_down(row: &QueueRow, has_statistics: bool) -> bool {
    // In a short list, such a queue has lost its policy too.
    let is_blank = has_statistics
        && row.queue_type == Some(QueueType::Classic)
        && row.figures().messages.is_none();
    lacks_state(row)
        && (is_unplaced_stream(row) || (row.members.len() == 1 && (is_blank || is_mirrored(row))))
}

/// Whether every member is known to run. Otherwise the count of queues may lack those that are down.
pub(super) async fn all_run(api: &Api, host: &HostName) -> bool {
    stopped_members(api, host)
        .await
        .is_some_and(|it| it.is_empty())
}

/// The members that do not run, if the node of `host` tells.
pub(super) async fn stopped_members(api: &Api, host: &HostName) -> Option<Vec<NodeName>> {
    let nodes = api.get(host, "nodes?columns=name,running").await;
    Some(rows::stopped(&nodes.and_then(expect_ok).ok()?))
}

#[cfg(test)]
mod tests {
    use super::{Gaps, Supplement};
    use crate::management::rows;
    use crate::management::rows::queue::ReusedValues;
    use rmqtop_model::queues::trouble;
    use rmqtop_model::{NodeName, QueueRow, QueueTrouble};

    /// The row with these fields while only the member `r@a` runs.
    fn completed(fields: &str) -> QueueRow {
        let list =
            format!(r#"[{{"vhost":"/","name":"q","members":["r@a","r@b","r@c"],{fields}}}]"#);
        let mut page = rows::queues(list.as_bytes(), &mut ReusedValues::default()).unwrap();
        let (mut gaps, mut found) = (Gaps::default(), Supplement::default());
        gaps.note(&page.rows[0]);
        if gaps.needs_stopped_members {
            found.stopped = ["r@b", "r@c"].map(|it| NodeName::parse(it).unwrap()).into();
        }
        found.add_to(&mut page);
        page.rows.remove(0)
    }

    #[test]
    fn a_replica_on_a_stopped_member_is_not_online() {
        let row =
            completed(r#""type":"stream","state":"running","node":"r@a","online":["r@a","r@c"]"#);
        assert_eq!(trouble(&row), Some(QueueTrouble::NoMajority));
    }

    #[test]
    fn a_queue_that_is_down_is_not_known_to_be_empty() {
        for (state, messages) in [("down", None), ("running", Some(0))] {
            let row = completed(&format!(
                r#""type":"quorum","state":"{state}","messages":0"#
            ));
            assert_eq!(row.figures().messages, messages);
        }
    }
}
