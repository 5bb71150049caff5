//! The query for HAProxy's counters of trouble. The socket comes first, because only it counts dropped logs.

use super::{Haproxy, SOCKET_LIMIT};
use crate::source::AskOne;
use rmqtop_commands::Read;
use rmqtop_model::{
    Counted, Counters, FailureKind, HaproxyCounter, Payload, Shown, SourceFailure, SourceId,
    SourceKind,
};

const COLUMNS: [(&str, Counted); 5] = [
    ("chkdown", Counted::Downs),
    ("chkfail", Counted::FailedChecks),
    ("econ", Counted::ConnectErrors),
    ("wretr", Counted::Retries),
    ("dcon", Counted::Denied),
];

#[derive(Debug)]
pub(crate) struct HaproxyCounters(pub(crate) Haproxy);

impl HaproxyCounters {
    async fn over_socket(&self) -> Option<Counters> {
        let read = Read::HaproxyStatistics {
            socket: self.0.entry.socket.clone()?,
        };
        parse(
            &self
                .0
                .access
                .link()
                .ok()?
                .read(&read, SOCKET_LIMIT)
                .await
                .ok()?
                .stdout,
        )
    }
}

impl AskOne for HaproxyCounters {
    fn source(&self) -> SourceId {
        self.0.access.source(SourceKind::HaproxyCounters)
    }

    async fn fetch_password(&self) -> Result<(), SourceFailure> {
        self.0.fetch_password().await
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let counters = match (self.over_socket().await, &self.0.entry.stats_url) {
            (None, Some(url)) => parse(
                &self
                    .0
                    .client
                    .get(&format!("{url};csv;norefresh"))
                    .await?
                    .body,
            ),
            (counters, _) => counters,
        };
        counters
            .map(Payload::HaproxyCounters)
            .ok_or_else(|| SourceFailure::new(FailureKind::Malformed, "HAProxy gave no statistics"))
    }
}

fn parse(text: &str) -> Option<Counters> {
    let (table, info) = text.split_once("\n\nName: ").unwrap_or((text, ""));
    let mut reader = csv::ReaderBuilder::new()
        .flexible(true)
        .from_reader(table.trim_start().strip_prefix("# ")?.as_bytes());
    let header = reader.headers().ok()?.clone();
    let columns = COLUMNS.map(|(name, counted)| (header.iter().position(|it| it == name), counted));
    let mut all = Vec::new();
    for row in reader.records().flatten() {
        all.extend(columns.iter().filter_map(|(place, counted)| {
            Some((
                HaproxyCounter {
                    counted: *counted,
                    proxy: row.get(0)?.into(),
                    server: row.get(1)?.into(),
                },
                row.get((*place)?)?.parse().ok()?,
            ))
        }));
    }
    let dropped = info
        .lines()
        .find_map(|line| line.strip_prefix("DroppedLogs: ")?.parse().ok());
    all.extend(dropped.map(|value| {
        (
            HaproxyCounter {
                counted: Counted::DroppedLogs,
                proxy: Shown::default(),
                server: Shown::default(),
            },
            value,
        )
    }));
    all.retain(|(_, value)| *value > 0);
    Some(Counters(all))
}
