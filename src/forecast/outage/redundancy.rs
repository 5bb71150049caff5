//! Owns the redundancy of each layer: how many more failures it takes before clients notice more than a
//! reconnect.

use rmqtop_model::text::words::count;
use rmqtop_model::{
    CheckScript, Failing, Model, Moment, NodeName, NodeState, QueueRow, QueueTrouble, QueueType,
    Reach, Takeover, VipVerdict, Without, queues,
};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// A layer on the path of clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Layer {
    /// The hosts that may hold the VIPs.
    Vip,
    /// The load balancers.
    LoadBalancers,
    /// The majority of members.
    Members,
    /// The replicas of durable queues.
    Queues,
}

impl Layer {
    /// Its name in a sentence.
    pub const fn words(self) -> &'static str {
        match self {
            Self::Vip => "VIP",
            Self::LoadBalancers => "load balancers",
            Self::Members => "members",
            Self::Queues => "queues",
        }
    }
}

/// The redundancy of one layer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Redundancy {
    /// The layer.
    pub layer: Layer,
    /// How many more of its parts may fail; `None` if that is not known.
    pub spare: Option<usize>,
    /// The same with its reason, as a sentence.
    pub words: String,
}

impl Redundancy {
    /// `working` parts, of which the layer needs `needed`.
    fn new(layer: Layer, working: Option<usize>, needed: usize, why: &str) -> Self {
        let verdict = match working.map(|working| working.checked_sub(needed)) {
            None => "not known".to_owned(),
            Some(None) => "lost".to_owned(),
            Some(Some(0)) => "survives no failure".to_owned(),
            Some(Some(spare)) => format!("survives {}", count(spare, "failure")),
        };
        Self {
            layer,
            spare: working.map(|working| working.saturating_sub(needed)),
            words: format!("{verdict}: {why}"),
        }
    }
}

/// The redundancy of each layer that this cluster has, in the order in which clients pass them.
pub fn assess(model: &Model, now: Moment) -> Vec<Redundancy> {
    let layers = [
        spare_holders(model, now),
        spare_balancers(model, now),
        spare_members(model, now),
        spare_replicas(model, now),
    ];
    layers.into_iter().flatten().collect()
}

/// Whether this is one broker with nothing in front of it, which was never meant to be redundant.
pub fn is_single_broker(model: &Model) -> bool {
    let inventory = &model.inventory;
    let has_front = inventory.balancers().next().is_some() || !inventory.vips.is_empty();
    !has_front && model.sees_members() && model.members().len() == 1
}

fn spare_holders(model: &Model, now: Moment) -> Option<Redundancy> {
    let hosts = model.vips(now).into_iter().map(|vip| {
        let able = (!matches!(vip.verdict, VipVerdict::Unknown | VipVerdict::Split))
            .then(|| vip.holders.len() + vip.standbys.len());
        (able, vip.address, vip.holders.len())
    });
    let (able, address, holders) = hosts.min()?;
    let why = match able {
        Some(able) => format!("{} can hold {address}", count(able, "host")),
        None if holders > 1 => format!("{address} has several holders"),
        None => format!("not every host that may hold {address} can be read"),
    };
    Some(Redundancy::new(Layer::Vip, able, 1, &why))
}

fn spare_balancers(model: &Model, now: Moment) -> Option<Redundancy> {
    let all = model.inventory.balancers();
    let all: Vec<Reach> = all
        .map(|(host, _)| model.at_balancer(host, &Without::default().into(), now))
        .collect();
    let open = all.iter().filter(|it| matches!(it, Reach::Open(_))).count();
    let is_known = !all.iter().any(|it| matches!(it, Reach::Unknown(_)));
    if let Some(why) = unclear_takeover(model, now).filter(|_| open > 1) {
        return Some(Redundancy::new(Layer::LoadBalancers, None, 1, &why));
    }
    let why = format!("{open} of {} can serve clients", all.len());
    let (open, why) = match stuck_vip(model, now).filter(|_| open > 1) {
        Some(stuck) => (1, stuck),
        None => (open, why),
    };
    let layer = Redundancy::new(Layer::LoadBalancers, is_known.then_some(open), 1, &why);
    (!all.is_empty()).then_some(layer)
}

fn unclear_takeover(model: &Model, now: Moment) -> Option<String> {
    model.vips(now).into_iter().find_map(|vip| {
        let holder = vip
            .holders
            .first()
            .filter(|it| model.check_script(it) == Some(CheckScript::NotUnderstood))?;
        let Takeover::Unknown(why) = model.takeover(holder, vip.address, Failing::Haproxy, now)
        else {
            return None;
        };
        Some(why)
    })
}

/// A second load balancer is of no use if the VIP does not follow: says so, if that is the case.
pub fn stuck_vip(model: &Model, now: Moment) -> Option<String> {
    model.vips(now).into_iter().find_map(|vip| {
        let (holder, address) = (vip.holders.first()?, vip.address);
        let takeover = model.takeover(holder, address, Failing::Haproxy, now);
        matches!(takeover, Takeover::Never(_))
            .then(|| format!("{address} would stay on {holder} if its HAProxy failed"))
    })
}

fn spare_members(model: &Model, now: Moment) -> Option<Redundancy> {
    if !model.sees_members() {
        return Some(Redundancy::new(Layer::Members, None, 1, "they are hidden"));
    }
    let mut members = model.nodes(now);
    members.retain(|node| node.member != Some(false));
    let (running, all) = (
        model.together(&members, &BTreeSet::new(), now),
        members.len(),
    );
    let is_known = members.iter().all(|node| node.state != NodeState::Unknown);
    let majority = all / 2 + 1;
    let nodes = (running + 1).saturating_sub(majority);
    let up = members.iter().filter(|it| it.state == NodeState::Running);
    let machines = machines_with(model, nodes, up.map(|it| &it.name));
    let shared = if machines < nodes {
        ", and some share a machine"
    } else {
        ""
    };
    let seen = if is_known { "running" } else { "seen running" };
    let why = format!("{running} of {all} {seen}, a majority is {majority}{shared}");
    (all > 0).then(|| Redundancy::new(Layer::Members, is_known.then_some(machines), 1, &why))
}

/// The fewest machines that carry `wanted` of these nodes.
fn machines_with<'a>(
    model: &Model,
    wanted: usize,
    nodes: impl Iterator<Item = &'a NodeName>,
) -> usize {
    let mut carried: BTreeMap<&str, usize> = BTreeMap::new();
    for node in nodes {
        let host = model.inventory.host_of(node);
        let machine = host.map_or_else(|| node.host_part(), |host| host.machine.as_str());
        *carried.entry(machine).or_default() += 1;
    }
    let mut loads: Vec<usize> = carried.into_values().collect();
    loads.sort_unstable();
    let (mut machines, mut left) = (0, wanted);
    while left > 0 {
        left = left.saturating_sub(loads.pop().unwrap_or(1));
        machines += 1;
    }
    machines
}

/// The weakest queue decides. Exclusive and transient queues are meant to be lost.
fn spare_replicas(model: &Model, now: Moment) -> Option<Redundancy> {
    let (page, gap) = match model.listed_queues(now) {
        Ok(listed) => listed,
        Err(why) => return Some(Redundancy::new(Layer::Queues, None, 1, &why)),
    };
    if let Some(gap) = gap {
        return Some(Redundancy::new(Layer::Queues, None, 1, &gap));
    }
    let lasts = |row: &&QueueRow| row.durable != Some(false) && row.exclusive != Some(true);
    let lasting = page.rows.iter().filter(lasts);
    let members = model.members();
    let is_shared = machines_with(model, members.len(), members.iter()) < members.len();
    let machines = |row: &QueueRow| {
        let nodes = failures_to_stop(row)?;
        let mirrors = row
            .online
            .iter()
            .filter(|it| row.leader.as_ref() != Some(it));
        let replicas = row.leader.iter().chain(mirrors);
        // Grouping the replicas of 100,000 queues takes time.
        Some(if is_shared {
            machines_with(model, nodes, replicas)
        } else {
            nodes
        })
    };
    let all: Vec<usize> = lasting.filter_map(machines).collect();
    let least = *all.iter().min()?;
    let weakest = all.iter().filter(|it| **it == least).count();
    let state = match least {
        0 => "cannot be used".to_owned(),
        least => format!("would stop after {}", count(least, "failure")),
    };
    let why = format!("{weakest} of {} {state}", count(all.len(), "durable queue"));
    Some(Redundancy::new(Layer::Queues, Some(least), 1, &why))
}

/// How many members must fail to stop a queue; `None` for a new queue that lists no replicas yet.
fn failures_to_stop(row: &QueueRow) -> Option<usize> {
    let is_raft = matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream));
    match queues::trouble(row) {
        Some(trouble) if trouble != QueueTrouble::Thin => Some(0),
        _ if is_raft && row.members.is_empty() => None,
        _ if is_raft => Some(row.online.len().saturating_sub(row.members.len() / 2)),
        // The leader, and the mirrors that have all its messages.
        _ => Some(
            1 + row
                .online
                .iter()
                .filter(|it| row.leader.as_ref() != Some(it))
                .count(),
        ),
    }
}
