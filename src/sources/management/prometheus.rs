//! Owns the cheapest way to count the messages of all queues: the Prometheus plugin of each node
//! reads a table and wakes no queue (RabbitMQ's guide "Monitoring with Prometheus", the endpoint
//! `/metrics/detailed`). It never gets the password of the management API.

use super::rows::{Exporter, exporters};
use super::{Api, expect_ok};
use crate::http::arriving;
use futures_util::future::join_all;
use memchr::memchr2;
use rmqtop_model::queues::row::fingerprint;
use rmqtop_model::{
    HostName, NodeName, QueueFacts, QueueFigures, QueueName, QueuePage, QueueRow, VhostName,
};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::spawn_blocking;

const NODES: &str = "nodes?columns=name,running,contexts";
const METRICS: &str = "metrics/detailed?family=queue_coarse_metrics";
const READY: &[u8] = b"rabbitmq_detailed_queue_messages_ready{";
const UNACKNOWLEDGED: &[u8] = b"rabbitmq_detailed_queue_messages_unacked{";
const MESSAGES: &[u8] = b"rabbitmq_detailed_queue_messages{";
const IDENTITY: &[u8] = b"rabbitmq_identity_info{";
/// A node with 100,000 queues takes a second or two. After this limit, the management API is used
/// instead.
const LIMIT: Duration = Duration::from_secs(15);

/// The message counts of the queues on all nodes that `host` lists as running. Each row's leader is
/// the node that reported it. `None` if any node cannot be queried this way.
pub(super) async fn depths(api: &Api, host: &HostName) -> Option<Vec<QueueRow>> {
    let mut rows = Vec::new();
    for mut table in of_all::<QueueTable>(api, host).await? {
        rows.append(&mut table.rows);
    }
    Some(rows).filter(|rows| !rows.is_empty())
}

/// The rows of `depths` as a list in the API's order, if they are exactly the `count` queues that exist.
/// The plugin lacks those that are down or new, and a former leader may still report one.
pub(super) fn whole(mut rows: Vec<QueueRow>, count: u64) -> Option<QueuePage> {
    fn name(row: &QueueRow) -> (&str, &str) {
        (row.vhost.0.raw(), row.name.0.raw())
    }
    rows.sort_unstable_by(|one, other| name(one).cmp(&name(other)));
    let are_distinct = rows.is_sorted_by(|one, other| name(one) < name(other));
    (are_distinct && rows.len() as u64 == count).then(|| QueuePage {
        exist: Some(count),
        total: Some(count),
        rows,
        ..QueuePage::default()
    })
}

/// Like `depths`, without the names.
pub(super) async fn counts(api: &Api, host: &HostName) -> Option<Counts> {
    let mut nodes = of_all::<Nameless>(api, host).await?;
    for node in &mut nodes {
        node.queues.sort_unstable();
    }
    nodes
        .iter()
        .any(|node| !node.queues.is_empty())
        .then_some(Counts(nodes))
}

async fn of_all<S: Sink>(api: &Api, host: &HostName) -> Option<Vec<S>> {
    let nodes = api.get(host, NODES).await.and_then(expect_ok).ok()?;
    let asked = exporters(&nodes)?.into_iter().map(|it| ask(api, it));
    join_all(asked).await.into_iter().collect()
}

async fn ask<S: Sink>(api: &Api, exporter: Exporter) -> Option<S> {
    let (client, base) = api.beside(&exporter.node, exporter.scheme, exporter.port)?;
    let (into, pieces) = arriving();
    let reading = spawn_blocking(move || read(pieces, &exporter.node));
    let url = format!("{base}/{METRICS}");
    let answer = client.get_within(&url, LIMIT, Some(into)).await;
    answer.and_then(expect_ok).ok()?;
    reading.await.ok()?
}

/// Parses the metrics as they stream in; `None` if they are malformed or come from another node.
fn read<S: Sink>(from: impl Read, node: &NodeName) -> Option<S> {
    let mut from = BufReader::with_capacity(1 << 16, from);
    let (mut line, mut table) = (Vec::new(), S::default());
    while from.read_until(b'\n', &mut line).ok()? > 0 {
        if let Some(rest) = line.strip_prefix(READY) {
            table.ready(&sample(&text(rest))?, node);
        } else if let Some(rest) = line.strip_prefix(UNACKNOWLEDGED) {
            table.unacknowledged(&sample(&text(rest))?)?;
        } else if let Some(rest) = line.strip_prefix(MESSAGES) {
            table.messages(&sample(&text(rest))?)?;
        } else if let Some(rest) = line.strip_prefix(IDENTITY) {
            let own = format!("rabbitmq_node=\"{node}\"");
            String::from_utf8_lossy(rest).find(&own)?;
        }
        line.clear();
    }
    table.is_complete().then_some(table)
}

/// Checking valid text is several times faster than repairing it.
fn text(bytes: &[u8]) -> Cow<'_, str> {
    str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed)
}

/// Receives the metrics of one node. The plugin reads its table once, and writes each metric in that
/// order.
trait Sink: Default + Send + 'static {
    fn ready(&mut self, sample: &MetricSample<'_>, node: &NodeName);
    /// `None` if the sample belongs to another queue than the one at its position.
    fn unacknowledged(&mut self, sample: &MetricSample<'_>) -> Option<()>;
    /// Likewise. A quorum queue can hold messages that are neither ready nor unacknowledged.
    fn messages(&mut self, sample: &MetricSample<'_>) -> Option<()>;
    fn is_complete(&self) -> bool;
}

/// The message counts of one queue.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Depth {
    ready: u64,
    unacknowledged: u64,
    messages: u64,
}

impl Depth {
    pub(super) fn from_figures(figures: QueueFigures) -> Option<Self> {
        Some(Self {
            ready: figures.ready?,
            unacknowledged: figures.unacknowledged?,
            messages: figures.messages?,
        })
    }

    fn from_ready(sample: &MetricSample<'_>) -> Self {
        Self {
            ready: sample.value,
            ..Self::default()
        }
    }

    fn figures(self) -> QueueFigures {
        QueueFigures {
            messages: Some(self.messages),
            ready: Some(self.ready),
            unacknowledged: Some(self.unacknowledged),
            ..QueueFigures::default()
        }
    }
}

/// The message counts of all nodes, in 32 bytes for each queue.
#[derive(Debug)]
pub(super) struct Counts(Vec<Nameless>);

#[derive(Debug, Default)]
struct Nameless {
    node: Option<NodeName>,
    /// By the hash of vhost and name.
    queues: Vec<(u64, Depth)>,
    /// How many queues have their second count, and their third.
    with_unacknowledged: usize,
    with_messages: usize,
}

impl Counts {
    /// Takes the fingerprint and the counts of each queue.
    pub(super) fn new(mut queues: Vec<(u64, Depth)>) -> Self {
        queues.sort_unstable();
        Self(vec![Nameless {
            queues,
            ..Nameless::default()
        }])
    }

    /// The counts of a queue. A former leader may report it too, so its leader comes first.
    pub(super) fn of(&self, row: &QueueRow) -> Option<QueueFigures> {
        let key = row.fingerprint();
        let leader = self.0.iter().filter(|it| it.node == row.leader);
        let (_, depth) = leader.chain(&self.0).find_map(|it| {
            it.queues
                .get(it.queues.binary_search_by_key(&key, |queue| queue.0).ok()?)
        })?;
        Some(depth.figures())
    }
}

impl Nameless {
    fn depth_at(&mut self, position: usize, sample: &MetricSample<'_>) -> Option<&mut Depth> {
        let (key, depth) = self.queues.get_mut(position)?;
        (*key == fingerprint(&sample.vhost, &sample.queue)).then_some(depth)
    }
}

impl Sink for Nameless {
    fn ready(&mut self, sample: &MetricSample<'_>, node: &NodeName) {
        self.node.get_or_insert_with(|| node.clone());
        let key = fingerprint(&sample.vhost, &sample.queue);
        self.queues.push((key, Depth::from_ready(sample)));
    }

    fn unacknowledged(&mut self, sample: &MetricSample<'_>) -> Option<()> {
        self.depth_at(self.with_unacknowledged, sample)?
            .unacknowledged = sample.value;
        self.with_unacknowledged += 1;
        Some(())
    }

    fn messages(&mut self, sample: &MetricSample<'_>) -> Option<()> {
        self.depth_at(self.with_messages, sample)?.messages = sample.value;
        self.with_messages += 1;
        Some(())
    }

    fn is_complete(&self) -> bool {
        self.with_unacknowledged == self.queues.len() && self.with_messages == self.queues.len()
    }
}

/// The queues of one node.
#[derive(Default)]
struct QueueTable {
    rows: Vec<QueueRow>,
    counts: Nameless,
    /// What the rows of each vhost share.
    facts: BTreeMap<String, Arc<QueueFacts>>,
    /// One row per distinct set of counts, so that equal counts are stored once.
    figures: BTreeMap<Depth, QueueRow>,
}

impl Sink for QueueTable {
    fn is_complete(&self) -> bool {
        self.counts.is_complete()
    }

    fn ready(&mut self, sample: &MetricSample<'_>, node: &NodeName) {
        let facts = self.facts.get(&*sample.vhost).cloned().unwrap_or_else(|| {
            let facts = Arc::new(QueueFacts {
                vhost: VhostName::new(&sample.vhost),
                leader: Some(node.clone()),
                ..QueueFacts::default()
            });
            self.facts
                .insert(sample.vhost.to_string(), Arc::clone(&facts));
            facts
        });
        self.rows
            .push(QueueRow::new(QueueName::new(&sample.queue), facts));
        self.counts.ready(sample, node);
    }

    fn unacknowledged(&mut self, sample: &MetricSample<'_>) -> Option<()> {
        self.counts.unacknowledged(sample)
    }

    fn messages(&mut self, sample: &MetricSample<'_>) -> Option<()> {
        let position = self.counts.with_messages;
        if position >= self.counts.with_unacknowledged {
            return None;
        }
        self.counts.messages(sample)?;
        let &(_, depth) = self.counts.queues.get(position)?;
        let row = self.rows.get_mut(position)?;
        let like = self
            .figures
            .entry(depth)
            .or_insert_with(|| row.clone().counted(depth.figures()));
        row.count_like(like);
        Some(())
    }
}

struct MetricSample<'a> {
    vhost: Cow<'a, str>,
    queue: Cow<'a, str>,
    value: u64,
}

/// Parses `vhost="/",queue="orders"} 7`.
fn sample(line: &str) -> Option<MetricSample<'_>> {
    let (vhost, rest) = label(line.strip_prefix("vhost=\"")?)?;
    let (queue, rest) = label(rest.strip_prefix(",queue=\"")?)?;
    let value = rest.strip_prefix("} ")?.strip_suffix('\n')?.parse().ok()?;
    Some(MetricSample {
        vhost,
        queue,
        value,
    })
}

/// The value of a label, and what follows its closing quote (Prometheus, "Exposition formats").
fn label(text: &str) -> Option<(Cow<'_, str>, &str)> {
    let end = memchr2(b'"', b'\\', text.as_bytes())?;
    let (plain, rest) = text.split_at(end);
    if let Some(rest) = rest.strip_prefix('"') {
        return Some((plain.into(), rest));
    }
    let (mut value, mut rest) = (plain.to_owned(), rest.chars());
    loop {
        value.push(match rest.next()? {
            '"' => return Some((value.into(), rest.as_str())),
            '\\' => match rest.next()? {
                'n' => '\n',
                escaped @ ('"' | '\\') => escaped,
                _ => return None,
            },
            other => other,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::{Counts, Nameless, QueueTable};
    use rmqtop_model::NodeName;

    const TEXT: &str = r#"# TYPE rabbitmq_detailed_queue_messages_ready gauge
rabbitmq_detailed_queue_messages_ready{vhost="/",queue="a\"b\\c,} ä"} 7
rabbitmq_detailed_queue_messages_ready{vhost="shop",queue="paid"} 0
rabbitmq_detailed_queue_messages_unacked{vhost="/",queue="a\"b\\c,} ä"} 2
rabbitmq_detailed_queue_messages_unacked{vhost="shop",queue="paid"} 30
rabbitmq_detailed_queue_messages{vhost="/",queue="a\"b\\c,} ä"} 9
rabbitmq_detailed_queue_messages{vhost="shop",queue="paid"} 50
rabbitmq_detailed_queue_info{vhost="/",queue="other",membership="follower"} 1
rabbitmq_identity_info{rabbitmq_node="rabbit@mq1",rabbitmq_cluster="prod"} 1
"#;

    fn read(text: &str) -> Option<Vec<String>> {
        let node = NodeName::parse("rabbit@mq1").unwrap();
        let nameless = super::read::<Nameless>(text.as_bytes(), &node);
        let table = super::read::<QueueTable>(text.as_bytes(), &node);
        assert_eq!(nameless.is_some(), table.is_some());
        let (mut nameless, table) = (nameless?, table?);
        nameless.queues.sort_unstable();
        let counts = Counts(vec![nameless]);
        let rows = table.rows.iter().map(|row| {
            assert_eq!(counts.of(row), Some(row.figures()));
            let (ready, all) = (
                row.figures().ready.unwrap(),
                row.figures().messages.unwrap(),
            );
            format!("{} {}: {ready} of {all}", row.vhost, row.name)
        });
        Some(rows.collect())
    }

    #[test]
    fn counts_are_matched_to_queues_even_with_escaped_names() {
        assert_eq!(
            read(TEXT).unwrap(),
            [r#"/ a"b\c,} ä: 7 of 9"#, "shop paid: 0 of 50"]
        );
    }

    #[test]
    fn metrics_are_a_whole_list_only_with_each_queue_once() {
        let node = NodeName::parse("rabbit@mq1").unwrap();
        let rows = super::read::<QueueTable>(TEXT.as_bytes(), &node)
            .unwrap()
            .rows;
        let reversed = rows.iter().rev().cloned().collect();
        assert_eq!(super::whole(reversed, 2).unwrap().rows, rows);
        assert_eq!(super::whole(rows.clone(), 3), None, "one is down");
        let twice = [rows.as_slice(), &rows[..1]].concat();
        assert_eq!(super::whole(twice, 3), None, "and one has a former leader");
    }

    #[test]
    fn rejects_foreign_mismatched_or_truncated_metrics() {
        assert_eq!(read(&TEXT.replace("@mq1", "@mq12")), None);
        assert_eq!(read(&TEXT.replacen("paid", "new", 1)), None);
        let (cut_in_a_figure, _) = TEXT.rsplit_once("0\n").unwrap();
        assert_eq!(read(cut_in_a_figure), None);
    }
}
