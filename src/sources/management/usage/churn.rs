//! Finds who opens the connections and channels that are gone before the broker has any statistics of them, and
//! estimates their work.

use super::{Processes, lists};
use crate::management::Api;
use crate::management::wire::text_at;
use futures_util::future::join_all;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::{BrokerPart, Figure, HostName, IntoTree, Load, NodeName, Ordered, Owner, Shown};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// A member's rate below this is everyday coming and going.
const NOTABLE: f64 = 2.0;
/// How often the open connections are looked at, and those of how many users.
const LOOKS: usize = 12;
const USERS: usize = 20;
/// Each of those lists scans the connections of every member. All looks together may scan so many.
const SCANNED: usize = 100_000;
/// A broker that needs longer for one look is asked no more.
const SLOW_LOOK: Duration = Duration::from_millis(400);
const CATCH_STANDS: Duration = Duration::from_secs(100);
const BETWEEN_LOOKS: Duration = Duration::from_millis(70);
/// The fewest reductions that a request costs the client's own processes, and the most that a message does.
const PER_REQUEST: f64 = 200.0;
const PER_MESSAGE: f64 = 700.0;

/// What comes and goes on a member, each second.
#[derive(Debug)]
pub(super) struct Churn {
    pub(super) node: NodeName,
    pub(super) connections: f64,
    pub(super) channels: f64,
    pub(super) queues: f64,
    /// Of queues that exist already.
    pub(super) declarations: f64,
}

/// The lists that show the connections of this very moment, `most` at most. On 4.3 only those by user do.
async fn live_lists(api: &Api, host: &HostName, listed: &[Load], most: usize) -> Vec<String> {
    let known = api
        .optional_rows(host, "users?columns=name", |row| text_at(row, "/name"))
        .await;
    let known = known.ok().flatten().unwrap_or_default().rows;
    let mut users = known.into_iter().map(|user| (user, 0_usize)).into_map();
    for load in listed {
        if let Owner::Client { login, .. } = &load.owner
            && let Some(user) = &login.user
        {
            *users.entry(user.clone()).or_default() += 1;
        }
    }
    // A client that keeps reconnecting has few connections in the list.
    let mut users = Vec::from_iter(users);
    users.order_by_key(|(_, connections)| *connections);
    let by_user = users
        .iter()
        .take(USERS.min(most.saturating_sub(1)))
        .map(|(user, _)| {
            format!(
                "connections/username/{}?columns=name,user",
                encoded(user.raw())
            )
        });
    by_user
        .chain(["connections?disable_stats=true&columns=name,user".to_owned()])
        .collect()
}

/// The connections that one look shows and the next does not.
async fn catch(api: &Api, host: &HostName, listed: &[Load]) -> Vec<Owner> {
    let connections = listed
        .iter()
        .filter(|load| matches!(load.owner, Owner::Client { .. }))
        .count();
    let requests = SCANNED / connections.max(1);
    let mut paths = live_lists(api, host, listed, requests / 4).await;
    let mut caught = Vec::new();
    let mut seen: BTreeSet<Shown> = BTreeSet::new();
    let mut new: BTreeMap<Shown, Owner> = BTreeMap::new();
    for look in 0..LOOKS.min(requests / paths.len()) {
        let begun = Instant::now();
        let row = |row: &Value| text_at(row, "/name").zip(lists::owner(row));
        let asked: Vec<_> = paths
            .iter()
            .map(|path| api.optional_rows(host, path, row))
            .collect();
        let mut pages = join_all(asked).await.into_iter();
        let mut open = BTreeMap::new();
        paths.retain(|_| {
            pages
                .next()
                .and_then(Result::ok)
                .flatten()
                .map(|page| open.extend(page.rows))
                .is_some()
        });
        caught.extend(
            new.into_iter()
                .filter(|(name, _)| !open.contains_key(name))
                .map(|(_, owner)| owner),
        );
        open.retain(|name, _| seen.insert(name.clone()) && look > 0);
        new = open;
        if caught.len() >= 3 || (look > 0 && begun.elapsed() > SLOW_LOOK) {
            break;
        }
        tokio::time::sleep(BETWEEN_LOOKS).await;
    }
    caught
}

/// The client whose work is not explained by its messages, if it fits this many requests a second.
fn suspect(listed: &[Load], node: &NodeName, rate: f64) -> Option<Owner> {
    let unexplained = |load: &Load| {
        let messages: f64 = [
            Figure::Publishes,
            Figure::Deliveries,
            Figure::Fetches,
            Figure::EmptyPolls,
        ]
        .map(|figure| load.figures.get(figure))
        .iter()
        .sum();
        load.work.unwrap_or(0.0) - messages * PER_MESSAGE
    };
    let clients = listed
        .iter()
        .filter(|load| load.node == *node && matches!(load.owner, Owner::Client { .. }));
    let first = clients.max_by(|one, other| unexplained(one).total_cmp(&unexplained(other)))?;
    (unexplained(first) >= (rate * PER_REQUEST).max(10_000.0)).then(|| first.owner.clone())
}

/// Divides a member's rate among the clients that were caught.
fn divide(node: &NodeName, figure: Figure, rate: f64, caught: &[Owner]) -> Vec<Load> {
    let unknown = [Owner::Part(BrokerPart::BriefClients)];
    let owners = if caught.is_empty() { &unknown } else { caught };
    let each = rate / owners.len() as f64;
    let load = |owner: &Owner| {
        let mut load = Load {
            work: Some(each * figure.weight()),
            ..Load::new(node.clone(), owner.clone())
        };
        load.figures.add(figure, each);
        load
    };
    owners
        .iter()
        .filter(|_| rate >= NOTABLE)
        .map(load)
        .collect()
}

/// The clients that were last caught reconnecting. Brief connections are often missed, so a catch stands for a while,
/// as long as the churn goes on.
#[derive(Debug, Default)]
pub(super) struct LastCatch(Mutex<Option<(Instant, Vec<Owner>)>>);

impl LastCatch {
    fn update(&self, caught: Vec<Owner>, is_churning: bool) -> Vec<Owner> {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|(at, _)| !is_churning || at.elapsed() > CATCH_STANDS);
        if !caught.is_empty() {
            *last = Some((Instant::now(), caught));
        }
        last.iter().flat_map(|(_, owners)| owners.clone()).collect()
    }
}

pub(super) async fn loads(
    api: &Api,
    host: &HostName,
    rates: &[Churn],
    sampled: &BTreeMap<NodeName, Processes>,
    listed: &[Load],
    last: &LastCatch,
) -> Vec<Load> {
    let mut anywhere: Vec<Owner> = sampled
        .values()
        .flat_map(|member| member.new_connections.clone())
        .collect();
    let is_churning = rates.iter().any(|churn| churn.connections >= NOTABLE);
    if anywhere.is_empty() && listed.len() <= 10_000 && is_churning {
        anywhere = catch(api, host, listed).await;
    }
    let anywhere = last.update(anywhere, is_churning);
    let mut loads = Vec::new();
    for churn in rates {
        loads.extend(of_member(
            churn,
            sampled.get(&churn.node),
            &anywhere,
            listed,
        ));
    }
    loads
}

/// `anywhere` are the clients that were caught connecting to any member.
fn of_member(
    churn: &Churn,
    own: Option<&Processes>,
    anywhere: &[Owner],
    listed: &[Load],
) -> Vec<Load> {
    let Churn {
        node,
        connections,
        channels,
        queues,
        declarations,
    } = churn;
    let connecting = own
        .map(|member| member.new_connections.as_slice())
        .filter(|caught| !caught.is_empty())
        .unwrap_or(anywhere);
    let mut loads = divide(node, Figure::NewConnections, *connections, connecting);
    // A new connection brings a channel, and often declares its queues.
    let beyond = |rate: f64| {
        if rate > connections * 3.0 {
            rate - connections
        } else {
            0.0
        }
    };
    let guess = |figure, likely, rate| match suspect(listed, node, rate) {
        Some(owner) => divide(node, likely, rate, &[owner]),
        None => divide(node, figure, rate, &[]),
    };
    loads.extend(match own.filter(|member| !member.new_channels.is_empty()) {
        Some(member) => divide(
            node,
            Figure::NewChannels,
            beyond(*channels),
            &member.new_channels,
        ),
        None => guess(
            Figure::NewChannels,
            Figure::LikelyNewChannels,
            beyond(*channels),
        ),
    });
    loads.extend(guess(
        Figure::NewQueues,
        Figure::LikelyNewQueues,
        beyond(*queues),
    ));
    loads.extend(guess(
        Figure::Declarations,
        Figure::LikelyDeclarations,
        beyond(*declarations),
    ));
    loads
}
