//! Owns the correction of a queue's replicas. Its statistics can be wrong both ways: they may list a
//! replica that has stopped, or lack one that is back or new.

use super::gaps::{LIMIT, stopped_members};
use super::{Api, queue, queue_list};
use rmqtop_model::{HostName, NodeName, QueueRow, QueueType};
use std::collections::{BTreeMap, BTreeSet};
use tokio::time::timeout;

/// Without statistics, the broker looks the replicas up when it is asked.
const CURRENT: &str = "disable_stats=true&columns=vhost,name,type,members,online";

/// The replicas as they are now, by the fingerprint of their queue.
#[derive(Debug, Default)]
pub(super) struct Online(BTreeMap<u64, QueueRow>);

impl Online {
    /// Asks about all queues in one request, unless every `missing` member has `stopped`.
    pub(super) async fn ask_all(
        &mut self,
        missing: &BTreeSet<NodeName>,
        stopped: &[NodeName],
        api: &Api,
        host: &HostName,
    ) {
        if missing.iter().any(|node| !stopped.contains(node))
            && let Ok(page) = queue_list::read_short(api, host, &format!("queues?{CURRENT}")).await
        {
            self.learn(&page.rows);
        }
    }

    /// Asks about each of `rows` that lacks a replica on a member that has not `stopped`.
    pub(super) async fn ask_each(
        &mut self,
        rows: &[QueueRow],
        stopped: &[NodeName],
        api: &Api,
        host: &HostName,
    ) {
        for row in rows {
            if may_have_grown(row) || missing(row).any(|node| !stopped.contains(node)) {
                self.learn(queue::again(row, CURRENT, api, host).await.as_slice());
            }
        }
    }

    fn learn(&mut self, rows: &[QueueRow]) {
        let online = rows.iter().map(|row| (row.fingerprint(), row.clone()));
        self.0.extend(online);
    }

    /// Adds the replicas that are back or new to `row`, and removes those of `stopped` members.
    pub(super) fn correct(&self, row: &mut QueueRow, stopped: &[NodeName]) {
        let current = (!self.0.is_empty())
            .then(|| self.0.get(&row.fingerprint()))
            .flatten();
        if let Some(current) = current
            && absent(row, &current.members).next().is_some()
        {
            let is_online = |it: &&NodeName| row.online.contains(it) || !row.members.contains(it);
            row.facts_mut().online = current.online.iter().filter(is_online).cloned().collect();
            row.facts_mut().members.clone_from(&current.members);
        }
        if (may_have_grown(row) || missing(row).next().is_some())
            && let Some(online) = current.map(|it| &it.online)
            && online.len() > row.online.len()
        {
            row.facts_mut().online.clone_from(online);
            if online.len() > row.members.len() {
                row.facts_mut().members.clone_from(online);
            }
        }
        if may_overstate(row) && !stopped.is_empty() {
            row.facts_mut().online.retain(|it| !stopped.contains(it));
        }
    }
}

/// The members of a stream that are not listed as online. They may be back: the statistics of a former
/// leader outlive it by up to two minutes (seen on 4.3.6). Quorum queues are left as reported, because
/// without statistics 4.3.6 lists the stopped replica of a drained member as online.
pub(super) fn missing(row: &QueueRow) -> impl Iterator<Item = &NodeName> {
    let is_stream = row.queue_type == Some(QueueType::Stream);
    let members = row.members.iter();
    members.filter(move |node| is_stream && !row.online.contains(node))
}

/// Those of `nodes` that have no replica according to `row`. Statistics list a new one some seconds late
/// (seen on 3.10.8 and 4.3.6).
pub(super) fn absent<'a>(
    row: &QueueRow,
    nodes: impl IntoIterator<Item = &'a NodeName>,
) -> impl Iterator<Item = &'a NodeName> {
    let is_placed = matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream))
        && !row.members.is_empty();
    nodes
        .into_iter()
        .filter(move |node| is_placed && !row.members.contains(node))
}

/// The statistics of a former leader also lack a replica that was added since (seen on 4.1.3).
pub(super) fn may_have_grown(row: &QueueRow) -> bool {
    row.queue_type == Some(QueueType::Stream) && row.members.len() == 2 && row.online.len() == 2
}

/// Without a majority, the coordinator of streams cannot record that a replica has stopped: 3.10.8 lists
/// it as online for as long as that lasts.
pub(super) fn may_overstate(row: &QueueRow) -> bool {
    row.queue_type == Some(QueueType::Stream) && row.online.len() > 1
}

/// Corrects queues that were requested by name. What cannot be checked in time stays as reported.
pub(super) async fn correct(rows: &mut [QueueRow], api: &Api, host: &HostName) {
    let is_doubtful = |row: &QueueRow| may_overstate(row) || missing(row).next().is_some();
    if !rows.iter().any(is_doubtful) {
        return;
    }
    let (mut online, mut stopped) = (Online::default(), Vec::new());
    let all = Box::pin(async {
        stopped = stopped_members(api, host).await.unwrap_or_default();
        online.ask_each(rows, &stopped, api, host).await;
    });
    let _in_time = timeout(api.stretch(LIMIT), all).await;
    for row in rows {
        online.correct(row, &stopped);
    }
}
