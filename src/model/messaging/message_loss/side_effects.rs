//! What becomes of messages when connections close, or members and links stop. Persistent messages
//! that wait in a durable queue, and the backlog of a link, are losses. What depends on timing, or is
//! transient by the client's choice, is a risk.

mod links;
mod queues;
#[cfg(test)]
mod tests;

use super::Outcome;
use super::disruption::{Disruption, Extent};
use super::settings::Series;
use super::topology::Topology;
use crate::model::Model;
use crate::model::census::Census;
use crate::model::exposure::{Exposure, QueueId};
use crate::model::moment::Moment;
use crate::model::name::{QueueName, VhostName};
use crate::model::node::NodeState;
use crate::model::words::some;
use std::collections::{BTreeMap, BTreeSet};

/// A way to lose messages that a plan names, and for which it is not refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Risk {
    Temporary,
    Expiry,
    Unconsumed,
    Limit,
    Promotion,
    DeliveryLimit,
    AutoAck,
    Unroutable,
    Unconfirmed,
    DeadLetters,
    LinkQueue,
    LinkInFlight,
}

impl Risk {
    fn words(self) -> &'static str {
        match self {
            Self::Temporary => {
                "exclusive and auto-delete queues are deleted, with their messages, when their clients disconnect"
            }
            Self::Expiry => {
                "queues with `expires` are deleted if their consumers stay away that long"
            }
            Self::Unconsumed => {
                "while consumers are away, messages can be lost to a TTL or a length limit"
            }
            Self::Limit => {
                "what exceeds a length limit is dropped when a classic queue starts, even with reject-publish"
            }
            Self::Promotion => {
                "an unsynchronised mirror can take over, and the messages that it lacks are lost"
            }
            Self::DeliveryLimit => {
                "unacknowledged messages are redelivered, or dropped if they are at the delivery limit"
            }
            Self::AutoAck => "messages on their way to consumers that do not acknowledge are lost",
            Self::Unroutable => {
                "what is published to a queue while its node is down is confirmed and dropped, unless it is mandatory"
            }
            Self::Unconfirmed => {
                "what publishers without confirms send to a queue while its node is down is lost"
            }
            Self::DeadLetters => {
                "messages that expire while their queue or its dead-letter queue is down can be lost"
            }
            Self::LinkQueue => {
                "a link that stops deletes its own queue, so its backlog and what is published until it returns are lost"
            }
            Self::LinkInFlight => {
                "a link that stops can deliver messages twice; with a non-default `ack-mode`, some can be lost"
            }
        }
    }
}

/// What a plan does to messages besides its purpose.
#[derive(Debug, Default)]
pub(crate) struct SideEffects {
    pub(crate) outcome: Outcome,
    /// What would avoid the losses.
    pub(crate) remedies: BTreeSet<&'static str>,
    /// The queues or links under each risk.
    pub(crate) risks: BTreeMap<Risk, BTreeSet<String>>,
    /// The queues to which clients are known to publish.
    busy: BTreeSet<String>,
    /// The durable queues that must work afterwards.
    pub(crate) census: Census,
    /// How many durable queues may go with their consumers or their link.
    pub(crate) temporary_queues: u64,
    /// Whether the answer depends on how many messages queues hold.
    pub(crate) needs_counts: bool,
    /// Whether a consumer or a message that the statistics do not show yet could change the answer.
    pub(crate) rests_on_statistics: bool,
    /// The virtual hosts in which dead letters must be followed.
    pub(crate) needs_routes: BTreeSet<VhostName>,
}

impl SideEffects {
    /// One line for each risk. It has room for a few names, so the queues in use come first.
    pub(crate) fn risk_lines(&self) -> impl Iterator<Item = String> {
        self.risks.iter().map(|(risk, names)| {
            let names = names
                .intersection(&self.busy)
                .chain(names.difference(&self.busy));
            format!("{}: {}", risk.words(), some(names))
        })
    }

    fn risk(&mut self, risk: Risk, name: &impl ToString) {
        self.risks.entry(risk).or_default().insert(name.to_string());
    }
}

/// What the steps of a plan do to the cluster.
#[derive(Debug, Default)]
pub(crate) struct Disturbance {
    /// In the order of the steps.
    pub(crate) disruptions: Vec<Disruption>,
    /// Whether a member stops only after its mirrors have caught up.
    pub(crate) awaits_mirrors: bool,
}

/// The facts from which side effects follow.
struct Analysis<'a> {
    model: &'a Model,
    exposure: &'a Exposure,
    extent: Extent<'a>,
    topologies: BTreeMap<VhostName, Topology>,
    series: Series,
    awaits_mirrors: bool,
    condition: Condition,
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
}

impl Model {
    pub(crate) fn side_effects(
        &self,
        disturbance: &Disturbance,
        exposure: &Exposure,
        now: Moment,
    ) -> SideEffects {
        let series = self.series(now);
        let extent = Extent::of(&disturbance.disruptions, self, exposure, series);
        let is_broken = |node| {
            !matches!(
                self.node(node, now).state,
                NodeState::Running | NodeState::Unknown
            )
        };
        let condition = if !self.partitions(now).is_empty() {
            Condition::Partitioned
        } else if extent.stopped.iter().copied().any(is_broken) {
            Condition::BrokenMember
        } else {
            Condition::Sound
        };
        let analysis = Analysis {
            model: self,
            exposure,
            condition,
            extent,
            topologies: self.topologies(exposure, now),
            series,
            awaits_mirrors: disturbance.awaits_mirrors,
        };
        let busy = self
            .queue_rows(now)
            .0
            .iter()
            .filter(|it| it.figures().published > Some(0.0));
        let mut effects = SideEffects {
            busy: busy
                .map(|it| qualified(&(it.vhost.clone(), it.name.clone())).to_string())
                .collect(),
            ..SideEffects::default()
        };
        let of_links = analysis.judge_links(&mut effects);
        analysis.judge_queues(&of_links, &mut effects);
        effects
    }
}

/// A queue's name for a sentence about the whole cluster.
pub(crate) fn qualified((vhost, name): &QueueId) -> QueueName {
    match vhost.0.raw() {
        "/" => name.clone(),
        other => QueueName::new(&format!("{} in vhost {other}", name.0.raw())),
    }
}
