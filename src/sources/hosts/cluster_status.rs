//! Owns the direct query to a node through `rabbitmqctl` on its host, for its view of the cluster.
//! This starts an Erlang VM there, so it runs only on demand and is never polled.

use crate::source::{AskOne, HostAccess};
use futures_util::future::join_all;
use rmqtop_commands::Read;
use rmqtop_connections::Output;
use rmqtop_model::{
    FailureKind, Holdings, NodeName, NodeStatus, Payload, Shown, SourceFailure, SourceId,
    SourceKind, Version,
};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::time::Duration;

/// The time limit for each of two consecutive queries, from connecting to the last line. The tools have
/// shorter limits of their own, but take long to start on a slow host.
const LIMIT: Duration = Duration::from_secs(42);
/// The time limit if no second query follows: a host that has just booted is busy.
const ALONE: Duration = Duration::from_secs(85);

/// What a node reports about its cluster.
#[derive(Debug)]
pub(crate) struct StatusOfNode {
    pub(crate) reach: HostAccess,
    pub(crate) node: NodeName,
    /// The other nodes of the inventory.
    pub(crate) others: Vec<NodeName>,
}

impl AskOne for StatusOfNode {
    fn source(&self) -> SourceId {
        self.reach.source(SourceKind::NodeStatus)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let node = self.node.clone();
        let output = self
            .reach
            .link()?
            .read(&Read::ClusterStatus { node }, LIMIT)
            .await?;
        let mut status = parse(&output.stdout, &self.node).ok_or_else(|| {
            let text = format!(
                "rabbitmqctl cluster_status of {}: {}",
                self.node,
                complaint(&output)
            );
            SourceFailure::new(kind_of(&output), text)
        })?;
        let is_alone = status.members().count() == 1;
        let sees_nobody = status.running.iter().all(|node| *node == self.node);
        // A node can join only if it is standalone, or was forgotten by members it no longer sees;
        // only then do its contents and the nodes it can reach matter.
        if sees_nobody && !self.others.is_empty() {
            let tries = self
                .others
                .iter()
                .map(async |other| Some((other.clone(), self.ping(other).await?.err())));
            let holdings = async {
                if is_alone {
                    self.holdings().await
                } else {
                    None
                }
            };
            let (holdings, reached) = tokio::join!(holdings, join_all(tries));
            status.holdings = holdings;
            status.reached = reached.into_iter().flatten().collect();
        }
        Ok(Payload::NodeStatus(status))
    }
}

impl StatusOfNode {
    async fn holdings(&self) -> Option<Holdings> {
        let (reach, node) = (self.reach.clone(), self.node.clone());
        let all = ContentsOfNode { reach, node }.read(LIMIT).await.ok()?;
        all.holdings
    }

    /// Whether `other` can be reached from this host, or why not; `None` if a busy host did not
    /// answer in time.
    async fn ping(&self, other: &NodeName) -> Option<Result<(), Shown>> {
        let read = Read::Ping {
            node: other.clone(),
        };
        let link = self.reach.link().ok()?;
        match link.read(&read, LIMIT).await {
            Ok(output) if output.code == Some(0) => Some(Ok(())),
            Ok(output) => Some(Err(Shown::new(complaint(&output)))),
            Err(error) if error.kind == FailureKind::Timeout => None,
            Err(error) => Some(Err(Shown::new(&error.to_string()))),
        }
    }
}

/// The members that a node knows, and what it holds. One query, whereas `StatusOfNode` runs
/// several.
#[derive(Debug)]
pub(crate) struct ContentsOfNode {
    pub(crate) reach: HostAccess,
    pub(crate) node: NodeName,
}

impl ContentsOfNode {
    async fn read(&self, limit: Duration) -> Result<NodeStatus, SourceFailure> {
        let node = self.node.clone();
        let read = Read::Contents { node };
        let output = self.reach.link()?.read(&read, limit).await?;
        contents(&output.stdout).ok_or_else(|| {
            let text = format!("rabbitmqctl eval of {}: {}", self.node, complaint(&output));
            SourceFailure::new(kind_of(&output), text)
        })
    }
}

impl AskOne for ContentsOfNode {
    fn source(&self) -> SourceId {
        self.reach.source(SourceKind::Contents)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        self.read(ALONE).await.map(Payload::Contents)
    }
}

/// Why the output of a tool cannot be used: if it succeeded, asking again will not help.
fn kind_of(output: &Output) -> FailureKind {
    if output.code == Some(0) {
        FailureKind::Malformed
    } else {
        FailureKind::Server
    }
}

/// The JSON that an expression of `rabbitmqctl eval` has printed.
pub(crate) fn evaluated<T: DeserializeOwned>(
    output: &Output,
    node: &NodeName,
) -> Result<T, SourceFailure> {
    let json = output.stdout.lines().find(|line| line.starts_with('{'));
    json.and_then(|it| serde_json::from_str(it).ok())
        .ok_or_else(|| {
            let text = format!("rabbitmqctl eval of {node}: {}", complaint(output));
            SourceFailure::new(kind_of(output), text)
        })
}

/// The streams and their coordinator, as one node sees them.
#[derive(Debug)]
pub(crate) struct StreamsOfNode {
    pub(crate) reach: HostAccess,
    pub(crate) node: NodeName,
}

impl AskOne for StreamsOfNode {
    fn source(&self) -> SourceId {
        self.reach.source(SourceKind::Streams)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let read = Read::Streams {
            node: self.node.clone(),
        };
        let output = self.reach.read(SourceKind::Streams, &read).await?;
        evaluated(&output, &self.node).map(Payload::Streams)
    }
}

/// The replicas of quorum queues, as they answer one node.
#[derive(Debug)]
pub(crate) struct ReplicasOfNode {
    pub(crate) reach: HostAccess,
    pub(crate) node: NodeName,
}

impl AskOne for ReplicasOfNode {
    fn source(&self) -> SourceId {
        self.reach.source(SourceKind::Replicas)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let node = self.node.clone();
        let read = Read::Replicas { node };
        let output = self.reach.read(SourceKind::Replicas, &read).await?;
        evaluated(&output, &self.node).map(Payload::Replicas)
    }
}

/// The first useful line of a command's error output: the tools begin with a line that only says
/// `Error:`.
pub(crate) fn complaint(output: &Output) -> &str {
    let mut lines = output.stderr.lines().chain(output.stdout.lines());
    lines
        .find(|line| !matches!(line.trim(), "" | "Error:"))
        .unwrap_or("its output could not be parsed")
}

/// Parses the JSON of `Read::Contents`. `None` if it names no member.
fn contents(text: &str) -> Option<NodeStatus> {
    let json = text.lines().find(|line| line.starts_with('{'))?;
    let said: Value = serde_json::from_str(json).ok()?;
    let number = |key: &str| usize::try_from(said.get(key)?.as_u64()?).ok();
    let word = |key: &str| said.get(key).and_then(Value::as_str);
    let read = NodeStatus {
        cluster_name: word("cluster_name").map(Shown::new),
        version: word("version").map(Version::parse),
        disc: names(said.get("members")),
        running: names(said.get("running")),
        holdings: Some(Holdings {
            queues: number("queues")?,
            users: number("users")?,
            vhosts: number("vhosts")?,
            others: number("others")?,
        }),
        ..NodeStatus::default()
    };
    read.members().next()?;
    Some(read)
}

/// Parses the JSON of `cluster_status`, which may follow a banner. `None` if it names no member.
fn parse(text: &str, node: &NodeName) -> Option<NodeStatus> {
    let (_, json) = text.split_once('{')?;
    let status: Value = serde_json::from_str(&format!("{{{json}")).ok()?;
    let maintenance = status.get("maintenance_status").and_then(Value::as_object);
    let maintenance = maintenance
        .into_iter()
        .flatten()
        .filter_map(|(name, words)| {
            let name = NodeName::parse(name).ok()?;
            Some((name, under_maintenance(words.as_str()?)?))
        });
    let version = status.get("versions").and_then(|versions| {
        versions
            .get(node.as_str())?
            .get("rabbitmq_version")?
            .as_str()
    });
    let (disc, ram) = (
        names(status.get("disk_nodes")),
        names(status.get("ram_nodes")),
    );
    let running = running(
        status.get("running_nodes"),
        &[disc.as_slice(), &ram].concat(),
    )?;
    let read = NodeStatus {
        cluster_name: status
            .get("cluster_name")
            .and_then(Value::as_str)
            .map(Shown::new),
        version: version.map(Version::parse),
        disc,
        ram,
        running,
        maintenance: maintenance.collect(),
        holdings: None,
        reached: Vec::new(),
    };
    read.members().next()?;
    Some(read)
}

/// Before 3.13 the text in the JSON contains colour codes (rabbitmq-server#8557).
fn under_maintenance(words: &str) -> Option<bool> {
    if words.contains("not under maintenance") {
        Some(false)
    } else if words.contains("marked for maintenance") {
        Some(true)
    } else {
        None
    }
}

/// Some 4.1 releases join the names into one string (rabbitmq-server#14398). `None` for any other shape.
fn running(value: Option<&Value>, members: &[NodeName]) -> Option<Vec<NodeName>> {
    let Some(Value::String(joined)) = value else {
        return value.is_none_or(Value::is_array).then(|| names(value));
    };
    let (mut rest, mut found) = (joined.as_str(), Vec::new());
    while !rest.is_empty() {
        let fitting = members
            .iter()
            .filter_map(|it| Some((it, rest.strip_prefix(it.as_str())?)));
        let (member, after) = fitting.min_by_key(|(_, after)| after.len())?;
        found.push(member.clone());
        rest = after;
    }
    Some(found)
}

/// Parses a list of names.
fn names(value: Option<&Value>) -> Vec<NodeName> {
    let list = value.and_then(Value::as_array);
    list.into_iter()
        .flatten()
        .filter_map(|name| NodeName::parse(name.as_str()?).ok())
        .collect()
}

/// Asks a node for its release.
#[derive(Debug)]
pub(crate) struct ReleaseOfNode {
    pub(crate) reach: HostAccess,
    pub(crate) node: NodeName,
}

impl AskOne for ReleaseOfNode {
    fn source(&self) -> SourceId {
        self.reach.source(SourceKind::NodeRelease)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let read = Read::NodeRelease {
            node: self.node.clone(),
        };
        evaluated(
            &self.reach.read(SourceKind::NodeRelease, &read).await?,
            &self.node,
        )
        .map(Payload::NodeRelease)
    }
}

#[cfg(test)]
mod tests {
    use super::{contents, parse};
    use rmqtop_model::NodeName;

    /// The output of a 3.10.8 node, shortened.
    const DRAINED: &str = "{\"alarms\":[],\"cluster_name\":\"my_cluster\",\
        \"disk_nodes\":[\"rabbit@a\",\"rabbit@b\"],\
        \"maintenance_status\":{\"rabbit@a\":\"not under maintenance\",\
        \"rabbit@b\":\"\\uB100[35mmarked for maintenance\\uB100[0m\"},\
        \"ram_nodes\":[\"rabbit@c\"],\"running_nodes\":[\"rabbit@a\"],\
        \"versions\":{\"rabbit@a\":{\"rabbitmq_version\":\"3.10.8\"}}}";

    fn name(text: &str) -> NodeName {
        NodeName::parse(text).unwrap()
    }

    #[test]
    fn maintenance_is_read_despite_colour_codes() {
        let status = parse(DRAINED, &name("rabbit@a")).unwrap();
        assert_eq!(status.draining(&name("rabbit@a")), Some(false));
        assert_eq!(status.draining(&name("rabbit@b")), Some(true));
        assert_eq!(status.draining(&name("rabbit@c")), None);
        assert_eq!(status.members().count(), 3);
        assert_eq!(status.running, [name("rabbit@a")]);
        assert_eq!(status.version.unwrap().numbers, (3, 10, 8));
    }

    /// The answer of a new 4.3.6 node.
    #[test]
    fn parses_the_contents_of_a_node() {
        let text = "{\"running\":[\"rabbit@a\"],\"version\":\"4.3.6\",\"cluster_name\":\"rabbit@a\",\
            \"members\":[\"rabbit@a\"],\"vhosts\":1,\"queues\":0,\"users\":1,\"others\":0}\nok\n";
        let read = contents(text).unwrap();
        assert!(read.holdings.unwrap().is_fresh());
        assert_eq!(
            (&read.disc, &read.running),
            (&vec![name("rabbit@a")], &read.disc)
        );
        let laden = contents(&text.replace("\"queues\":0", "\"queues\":2")).unwrap();
        assert!(!laden.holdings.unwrap().is_fresh());
        assert_eq!(contents("Error: unable to perform"), None);
        assert_eq!(contents(&text.replace("\"others\":0", "\"more\":0")), None);
    }

    #[test]
    fn an_error_message_is_not_a_status() {
        for text in [
            "",
            "Error: unable to connect",
            "{}",
            "{\"disk_nodes\":\"rabbit@a\"}",
        ] {
            assert_eq!(parse(text, &name("rabbit@a")), None, "{text}");
        }
    }
}
