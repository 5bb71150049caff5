//! Tells the last member of a recovered cluster from a node that has left it. Both list only themselves.

use super::{Api, queue_list};
use futures_util::future::join_all;
use rmqtop_model::{FailureKind, HostName, QueuePage, QueueType};
use std::time::Duration;
use tokio::time::timeout;

/// Long enough for one repeated SYN.
const KNOCK: Duration = Duration::from_millis(1500);

/// Whether the node of `host` has queues, while all others are silent or blank. One that has left has none.
pub(super) async fn is_on(api: &Api, host: &HostName) -> bool {
    if !matches!(queue_list::count(api, host).await, Ok(Some(1..))) {
        return false;
    }
    let others = api.hosts().filter(|other| *other != host);
    let silent = join_all(others.map(|other| is_silent_or_blank(api, other))).await;
    silent.into_iter().all(std::convert::identity)
}

async fn is_silent_or_blank(api: &Api, host: &HostName) -> bool {
    match timeout(KNOCK, api.is_open(host)).await {
        // A host that has come back empty has no queues, and usually other users.
        Ok(true) => match queue_list::count(api, host).await {
            Ok(count) => count == Some(0),
            Err(failure) => failure.kind == FailureKind::Unauthorized,
        },
        // Either nothing listens, or there is no route.
        Ok(false) => {
            let failure = api.get(host, "whoami").await.err();
            failure.is_some_and(|it| !it.kind.proves_host_alive())
        }
        Err(_elapsed) => true,
    }
}

/// 3.10 goes on listing a stream's replicas as online after their nodes have been forgotten.
pub(super) fn corrected(api: &Api, host: &HostName, mut page: QueuePage) -> QueuePage {
    if let (Some(true), Some(own)) = (api.is_alone(host), api.declared_on(host)) {
        let rows = page.rows.iter_mut();
        for row in rows.filter(|row| row.queue_type == Some(QueueType::Stream)) {
            row.retain_online(|node| node == own || !api.nodes.contains(node));
        }
    }
    page
}
