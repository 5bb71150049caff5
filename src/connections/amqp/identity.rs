//! Proves that an AMQP connection belongs to the cluster of a management API, which must see something that only
//! this connection has made. No proof touches a message or publishes, so all work during an alarm. Used by
//! `connection`.
//!
//! | the API sees | needs |
//! |---|---|
//! | the connection, by its addresses | no proxy, tunnel or mapped port on the way |
//! | an exclusive queue with a random name | the permission to configure it |
//! | the connection, by a random client property | statistics, which take seconds |

use super::relay::Greeting;
use crate::http::identity::Identity;
use crate::http::management::Session;
use lapin::options::{QueueDeclareOptions, QueueDeleteOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Connection, ConnectionProperties};
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::inventory::amqp_route::PROOF_QUEUE;
use rmqtop_model::{Shown, VhostName, clock};
use serde::Deserialize;
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// How long one answer may take.
const ANSWER: Duration = Duration::from_secs(5);
/// How long a new connection is looked for. The broker lists it a moment after its login.
const TRACKED_WITHIN: Duration = Duration::from_millis(60);
/// How long a busy member may take to learn of a new queue.
const REPLICATED_WITHIN: Duration = Duration::from_secs(3);
/// Statistics are collected every five seconds, and cached for as long.
const COUNTED_WITHIN: Duration = Duration::from_secs(11);

/// What a cluster calls itself.
#[derive(Debug)]
pub(super) struct ClusterNames {
    name: String,
    members: BTreeSet<String>,
}

/// Asks the management API about one connection.
pub(super) struct Witness<'a> {
    api: Option<&'a Session<'a>>,
    /// Encoded for a path.
    vhost: String,
    nonce: String,
}

impl<'a> Witness<'a> {
    pub(crate) fn new(api: Option<&'a Session<'a>>, vhost: &VhostName) -> Self {
        Self {
            api,
            vhost: encoded(vhost.0.raw()),
            nonce: format!("{:016x}", RandomState::new().hash_one(clock::now().wall)),
        }
    }

    pub(super) fn marked(&self, properties: ConnectionProperties) -> ConnectionProperties {
        properties.with_client_property("proof".into(), self.nonce.as_str().into())
    }

    async fn read(&self, path: &str) -> Option<String> {
        timeout(ANSWER, self.api?.read(path)).await.ok()?
    }

    pub(super) async fn cluster(&self) -> Option<ClusterNames> {
        #[derive(Deserialize)]
        struct Named {
            name: String,
        }
        #[derive(Deserialize)]
        struct Vhost {
            cluster_state: serde_json::Map<String, serde_json::Value>,
        }
        let Named { name } = serde_json::from_str(&self.read("cluster-name").await?).ok()?;
        let mut members = BTreeSet::new();
        if name.contains('@') {
            // Every user may read which members its virtual hosts have.
            let vhosts: Vec<Vhost> =
                serde_json::from_str(&self.read("vhosts?columns=cluster_state").await?).ok()?;
            members.extend(
                vhosts
                    .into_iter()
                    .flat_map(|vhost| vhost.cluster_state.into_iter().map(|(node, _)| node)),
            );
        }
        Some(ClusterNames { name, members })
    }

    /// `socket` is the name that the broker gives the connection if nothing stands between them.
    pub(crate) async fn judge(&self, connection: &Connection, socket: Option<&str>) -> Identity {
        if let Some(socket) = socket
            && self
                .sees(&format!("connections/{}", encoded(socket)), TRACKED_WITHIN)
                .await
                == Some(true)
        {
            return Identity::Same;
        }
        match self.sees_own_queue(connection).await {
            Some(true) => Identity::Same,
            Some(false) => Identity::Different,
            None => Identity::Unknown,
        }
    }

    async fn sees(&self, path: &str, within: Duration) -> Option<bool> {
        let begun = Instant::now();
        loop {
            let is_last = begun.elapsed() > within;
            let has = timeout(ANSWER, self.api?.has(path)).await.ok()??;
            if has || is_last {
                return Some(has);
            }
            sleep(begun.elapsed().min(within / 4)).await;
        }
    }

    /// The queue has no bindings, and goes with the connection if we are killed.
    async fn sees_own_queue(&self, connection: &Connection) -> Option<bool> {
        self.api?;
        let name = format!("{PROOF_QUEUE}{}", self.nonce);
        let channel = timeout(ANSWER, connection.create_channel())
            .await
            .ok()?
            .ok()?;
        let options = QueueDeclareOptions {
            exclusive: true,
            ..QueueDeclareOptions::default()
        };
        let mut arguments = FieldTable::default();
        arguments.insert(
            "x-queue-type".into(),
            AMQPValue::LongString("classic".into()),
        );
        let declared = channel.queue_declare(name.as_str().into(), options, arguments);
        timeout(ANSWER, declared).await.ok()?.ok()?;
        let seen = self
            .sees(&format!("queues/{}/{name}", self.vhost), REPLICATED_WITHIN)
            .await;
        let deleted = channel.queue_delete(name.as_str().into(), QueueDeleteOptions::default());
        let _deleted = timeout(ANSWER, deleted).await;
        let _closed = timeout(ANSWER, channel.close(200, "done".into())).await;
        seen
    }

    /// The slow proof, for a guessed address that would be refused otherwise.
    pub(super) async fn finds_in_statistics(&self) -> bool {
        let path = format!(
            "vhosts/{}/connections?columns=client_properties.proof",
            self.vhost
        );
        let begun = Instant::now();
        while begun.elapsed() < COUNTED_WITHIN
            && let Some(listed) = self.read(&path).await
        {
            if listed.contains(&self.nonce) {
                return true;
            }
            sleep(Duration::from_millis(500)).await;
        }
        false
    }
}

/// The name in the broker's greeting, if that is plainly not the cluster's. In a cluster that nobody has named, each
/// member gives a name of its own, which looks like that of its node.
pub(super) fn stranger(
    greeting: Option<&Greeting>,
    cluster: Option<&ClusterNames>,
) -> Option<Shown> {
    let (theirs, ClusterNames { name, members }) = (&greeting?.cluster_name, cluster?);
    let short = |name: &str| name.split('.').next().map(str::to_lowercase);
    let is_member = |name: &str| members.iter().any(|member| short(member) == short(name));
    // A container's host name need not be that of its node.
    let may_be_member =
        members.len() != 1 && theirs.contains('@') && (is_member(theirs) || !is_member(name));
    let is_ours = theirs == name || (name.contains('@') && may_be_member);
    (!is_ours).then(|| Shown::new(theirs))
}

#[cfg(test)]
mod tests {
    use super::{ClusterNames, stranger};
    use crate::amqp::relay::Greeting;
    use rstest::rstest;

    #[rstest]
    #[case("prod", "prod", &[], false)]
    #[case("staging", "prod", &[], true)]
    #[case("rabbit@b", "prod", &[], true)]
    #[case("rabbit@b", "rabbit@a", &["rabbit@a"], true)]
    #[case("rabbit@b.example", "rabbit@a.example", &["rabbit@a", "rabbit@b"], false)]
    #[case("rabbit@c", "rabbit@a", &["rabbit@a", "rabbit@b"], true)]
    #[case("rabbit@4f1c", "rabbit@9e02", &["rabbit@a", "rabbit@b"], false)]
    fn only_a_name_that_no_member_gives_is_plainly_foreign(
        #[case] greeted: &str,
        #[case] name: &str,
        #[case] members: &[&str],
        #[case] is_foreign: bool,
    ) {
        let greeting = Greeting {
            cluster_name: greeted.to_owned(),
        };
        let cluster = ClusterNames {
            name: name.to_owned(),
            members: members.iter().map(ToString::to_string).collect(),
        };
        assert_eq!(
            stranger(Some(&greeting), Some(&cluster)).is_some(),
            is_foreign
        );
    }
}
