//! What becomes of messages when connections close, or members and links stop. Persistent messages
//! that wait in a durable queue, and the backlog of a link, are losses. What depends on timing, or is
//! transient by the client's choice, is a risk.

mod clients;
mod links;
mod queues;
mod routes;
#[cfg(test)]
mod tests;
mod volatile;

use super::disruption::{Disruption, Extent};
use crate::loss::Outcome;
use crate::routing::topology::{self, Topology};
use rmqtop_model::{
    Census, Exposure, Feature, IntoTree, KnownSeries, Model, Moment, NodeState, QueueId, QueueName,
    QueueType, VhostName,
};
use std::collections::{BTreeMap, BTreeSet};

/// What avoids a loss, in the order in which it is advised.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Precaution {
    CountAtSource,
    CatchUp,
    RaiseLimit,
    Synchronise,
    Acknowledge,
    Consume,
}

/// Why the messages in a queue do not outlast a disconnect or a restart, the gravest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Held {
    /// They wait in a temporary queue that ends.
    Backlog,
    /// They wait in a temporary queue whose client may be among those that are disconnected.
    PossibleBacklog,
    /// They are on their way through a temporary queue.
    Passing,
    /// They are not persistent, and their queue restarts.
    Transient,
    /// Their queue restarts, and the statistics do not say whether they are persistent.
    Unsampled,
}

/// A way to lose messages that a plan names without a count.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Risk {
    Temporary,
    Cancelled,
    Expiry,
    /// Like `Expiry`, where the consumers have much more time than they need to reconnect.
    DistantExpiry,
    Unconsumed,
    Overflow,
    Limit,
    Promotion,
    DeliveryLimit,
    /// Like `DeliveryLimit`, where the statistics speak against it.
    DistantDeliveryLimit,
    Delayed,
    Retained,
    AutoAck,
    Unroutable,
    Unconfirmed,
    DeadLetters,
    DeadLetterRoute,
    /// It names exchanges, not queues.
    Exchanges,
    StreamLeader,
    LinkQueue,
    LinkInFlight,
}

impl Risk {
    /// Whether it comes and goes with ordinary clients, their queues and their traffic.
    pub fn follows_clients(self) -> bool {
        !self.is_of_links()
            && !matches!(
                self,
                Self::Limit | Self::Promotion | Self::Delayed | Self::Retained
            )
    }

    /// Whether the broker's figures speak against it, so that a plan only notes it.
    pub fn is_distant(self) -> bool {
        matches!(self, Self::DistantExpiry | Self::DistantDeliveryLimit)
    }

    /// Whether it concerns messages that a member stores outside any queue, where they cannot be counted.
    pub fn is_of_stored_messages(self) -> bool {
        matches!(self, Self::Delayed | Self::Retained)
    }

    /// Whether it names links, not queues.
    pub fn is_of_links(self) -> bool {
        matches!(self, Self::LinkQueue | Self::LinkInFlight)
    }

    /// Short enough for one row of a plan.
    pub fn words(self) -> &'static str {
        match self {
            Self::Temporary => "temporary queues end with their clients",
            Self::Cancelled => "consumers are cancelled (x-cancel-on-ha-failover)",
            Self::Expiry | Self::DistantExpiry => {
                "queues expire if their consumers stay away too long"
            }
            Self::Unconsumed => "a TTL can drop messages while consumers are away",
            Self::Overflow => "a length limit drops messages if consumers stay away",
            Self::Limit => "what exceeds a length limit is dropped at the start",
            Self::Promotion => "a mirror that lacks some messages can take over",
            Self::DeliveryLimit => "held messages are dropped if at their delivery limit",
            Self::DistantDeliveryLimit => {
                "held messages are dropped if at their delivery limit, which none seems near"
            }
            Self::Delayed => "any messages that wait in delayed exchanges are lost with their node",
            Self::Retained => "any retained MQTT messages are lost with their node",
            Self::AutoAck => "messages on their way to auto-ack consumers are lost",
            Self::Unroutable => {
                "messages sent meanwhile are lost even if confirmed, unless mandatory"
            }
            Self::Unconfirmed => "messages sent meanwhile without confirms are lost",
            Self::DeadLetters => "messages that expire meanwhile can be lost as dead letters",
            Self::DeadLetterRoute => "dead letters are lost, as only temporary queues get them",
            Self::Exchanges => "auto-delete exchanges end too, so publishing to them fails",
            Self::StreamLeader => "stream publishers can hang, or lose confirmed messages",
            Self::LinkQueue => {
                "a link that stops deletes its own queue, so its backlog and what is published until it returns are lost; it \
                 stays down unless a member with its plugin can connect again"
            }
            Self::LinkInFlight => {
                "a link that stops can deliver messages twice, or lose some with a non-default `ack-mode`, and stays down \
                 unless a member with its plugin can connect again"
            }
        }
    }
}

/// What a plan does to messages besides its purpose.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct SideEffects {
    pub outcome: Outcome,
    /// What would avoid the losses.
    pub remedies: BTreeSet<Precaution>,
    /// The fullest of the queues whose messages a move would save, with how many are ready.
    pub movable: Option<(u64, QueueId)>,
    /// The queues or links under each risk.
    pub risks: BTreeMap<Risk, BTreeSet<String>>,
    /// The queues to which clients are known to publish.
    busy: BTreeSet<String>,
    /// The queues with messages that do not outlast the plan, and how many those are.
    pub held: BTreeMap<Held, Vec<(u64, QueueName)>>,
    /// The exclusive queues that may belong to chosen connections, with what they hold.
    pub needs_owners: Vec<(Option<u64>, QueueId)>,
    /// The queues behind the names in `risks`.
    pub queues: BTreeMap<String, QueueId>,
    /// The durable queues that must work afterwards.
    pub census: Census,
    /// How many durable queues may go with their consumers or their link.
    pub temporary_queues: u64,
    /// Whether the answer depends on how many messages queues hold.
    pub needs_counts: bool,
    /// Whether a consumer or a message that the statistics do not show yet could change the answer.
    pub rests_on_statistics: bool,
    /// Whether queues end, which may take auto-delete exchanges with them.
    pub needs_exchanges: bool,
    /// The virtual hosts in which dead letters must be followed.
    pub needs_routes: BTreeSet<VhostName>,
}

impl SideEffects {
    /// Each risk with its queues or links. A plan has room for a few names, so the queues in use come first.
    pub fn risks(&self) -> impl Iterator<Item = (Risk, impl Iterator<Item = &String>)> {
        self.risks.iter().map(|(risk, names)| {
            let busy = names.intersection(&self.busy);
            (*risk, busy.chain(names.difference(&self.busy)))
        })
    }

    pub fn risk(&mut self, risk: Risk, name: &impl ToString) {
        self.risks.entry(risk).or_default().insert(name.to_string());
    }
}

/// What the steps of a plan do to the cluster.
#[derive(Debug, Default)]
pub struct Disturbance {
    /// In the order of the steps.
    pub disruptions: Vec<Disruption>,
    /// Whether a member stops only after its mirrors have caught up.
    pub awaits_mirrors: bool,
}

/// The facts from which side effects follow.
struct Analysis<'a> {
    model: &'a Model,
    exposure: &'a Exposure,
    extent: Extent<'a>,
    topologies: BTreeMap<VhostName, Topology>,
    series: KnownSeries,
    awaits_mirrors: bool,
    condition: Condition,
    /// The queues with unacknowledged messages, as the list of queues shows them.
    held: BTreeSet<QueueId>,
}

/// The state of the cluster that a plan finds.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Condition {
    Sound,
    /// The plan stops a member that hangs, or cannot boot.
    BrokenMember,
    Partitioned,
}

impl Analysis<'_> {
    /// Only a known loss may hold up a repair.
    fn is_repair(&self) -> bool {
        self.condition != Condition::Sound
    }

    /// Names the streams that change their leader while channels publish to them, on a release where that harms.
    fn judge_stream_leaders(&self, now: Moment, effects: &mut SideEffects) {
        let Ok((page, _)) = self.model.listed_queues(now) else {
            return;
        };
        if self
            .series
            .is_some_and(|series| !Feature::MisnumbersStreamResends.is_in(series))
        {
            return;
        }
        for row in page
            .rows
            .iter()
            .filter(|row| row.queue_type == Some(QueueType::Stream))
        {
            let stream = (row.vhost.clone(), row.name.clone());
            // A long list has no rates.
            let may_be_busy = row
                .figures()
                .published
                .map_or(page.is_long(), |rate| rate > 0.0);
            if may_be_busy && self.extent.restarts_stream(&stream, row.leader.as_ref()) {
                effects.risk(Risk::StreamLeader, &qualified(&stream));
            }
        }
    }
}

pub fn predict(
    model: &Model,
    disturbance: &Disturbance,
    exposure: &Exposure,
    now: Moment,
) -> SideEffects {
    let series = model.series(now);
    let extent = Extent::of(&disturbance.disruptions, model, exposure, series);
    let is_broken = |node| {
        !matches!(
            model.node(node, now).state,
            NodeState::Running | NodeState::Unknown
        )
    };
    let condition = if !model.partitions(now).is_empty() {
        Condition::Partitioned
    } else if extent.stopped.iter().copied().any(is_broken) {
        Condition::BrokenMember
    } else {
        Condition::Sound
    };
    let rows = model.queue_rows(now).0.iter();
    let held = rows.filter(|row| row.figures().unacknowledged > Some(0));
    let analysis = Analysis {
        held: held
            .map(|row| (row.vhost.clone(), row.name.clone()))
            .into_set(),
        model,
        exposure,
        condition,
        extent,
        topologies: topology::of_all_vhosts(model, exposure, now),
        series,
        awaits_mirrors: disturbance.awaits_mirrors,
    };
    let busy = model
        .queue_rows(now)
        .0
        .iter()
        .filter(|it| it.figures().published > Some(0.0));
    let mut effects = SideEffects {
        busy: busy
            .map(|it| qualified(&(it.vhost.clone(), it.name.clone())).to_string())
            .into_set(),
        ..SideEffects::default()
    };
    let of_links = analysis.judge_links(&mut effects);
    analysis.judge_queues(&of_links, &mut effects);
    analysis.judge_stream_leaders(now, &mut effects);
    effects
}

/// A queue's name for a sentence about the whole cluster.
pub fn qualified((vhost, name): &QueueId) -> QueueName {
    match vhost.0.raw() {
        "/" => name.clone(),
        other => QueueName::new(&format!("{} in vhost {other}", name.0.raw())),
    }
}
