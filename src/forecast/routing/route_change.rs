//! The forecast for a change of a virtual host. A planner states its change; `Model::forecast` applies it as the broker
//! would, and compares where the messages of every source end before and after.

mod address;
mod channels;
mod comparison;
pub mod edit;
mod landing;
#[cfg(test)]
mod tests;
mod traffic;

pub use address::{Address, Selector};
pub use edit::{Edit, QueueDeclaration};
pub use landing::End;
pub(crate) use landing::Landing;
pub use traffic::traffic_subjects;

use super::route_trace::Envelope;
use super::routes::{Key, overlap};
use super::topology::{self, Layers};
use crate::loss::Outcome;
use comparison::Comparison;
use rmqtop_model::{
    Model, Moment, PolicyName, PolicyPattern, PolicyRule, QueueName, Shown, VhostName, VhostReport,
};
use traffic::Traffic;

/// What a runbook does to a virtual host.
#[derive(Debug, Clone, Copy)]
pub enum Alteration<'a> {
    Edits(&'a [Edit]),
    /// A policy is set or removed. `policy` counts what its limits cut off at once.
    Policy(&'a PolicyName, Option<&'a PolicyRule>),
    /// A user may no longer publish to some exchange.
    DenyPublishing {
        user: &'a str,
        old: &'a PolicyPattern,
        new: &'a PolicyPattern,
    },
    Publish {
        envelope: &'a Envelope,
        bytes: u64,
    },
    DeleteVhost,
}

/// Who sends messages to an exchange.
#[derive(Debug, Clone, PartialEq)]
pub enum Sender {
    /// Any clients.
    Publishers,
    /// A queue, with its dead letters.
    Queue(QueueName),
    Shovel(Shown),
    FederationLink,
    /// A delayed exchange, which routes each message when it is due.
    Delay,
}

/// The messages that a sender is known to hold, and would send after the change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Backlog {
    None,
    Counted(u64),
    Uncounted,
}

impl From<Option<u64>> for Backlog {
    fn from(count: Option<u64>) -> Self {
        match count {
            Some(0) => Self::None,
            Some(count) => Self::Counted(count),
            None => Self::Uncounted,
        }
    }
}

/// Messages that end elsewhere after the change.
#[derive(Debug, Clone)]
pub struct Diversion {
    pub sender: Sender,
    pub address: Address,
    pub backlog: Backlog,
    /// Messages per second into the exchange or the sending queue, whatever their keys; `None` if none were seen.
    pub rate: Option<f64>,
    pub was: Landing,
    pub is: Landing,
}

impl Diversion {
    /// Whether the broker then drops messages that a queue or their sender keeps now.
    pub fn loses(&self) -> bool {
        match (self.was.end, self.is.end) {
            (End::Dropped, _) | (_, End::Kept | End::Refused | End::Closed) => false,
            (End::Partly, End::Partly) => self.was.beyond(&self.is).next().is_some(),
            (_, End::Dropped | End::Partly) => true,
        }
    }
}

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Consequences {
    pub diversions: Vec<Diversion>,
    /// What becomes of messages that queues hold now.
    pub outcome: Outcome,
    /// The auto-delete exchanges that go with their last binding.
    pub vanishing: Vec<String>,
    /// The queues that are down, and whose bindings the broker does not list.
    pub hidden: Vec<QueueName>,
    /// Whether shovels may send here that this user cannot list.
    pub hides_shovels: bool,
    /// Whether the brokers' logs were read, and show no client that retries a missing exchange.
    pub has_no_retries: bool,
    /// Whether a queue is taken to be empty, to have room or to be unused by figures that are some seconds old.
    pub rests_on_statistics: bool,
}

/// `None` if the virtual host was not read whole.
pub fn forecast(
    model: &Model,
    vhost: &VhostName,
    alteration: Alteration<'_>,
    now: Moment,
) -> Option<Consequences> {
    let report = model.current_vhost(vhost, now)?;
    Some(consequences(
        report,
        topology::layers(model, vhost, now),
        &traffic::observed(model, vhost, now),
        alteration,
    ))
}

fn consequences(
    report: &VhostReport,
    mut layers: Layers,
    traffic: &Traffic,
    alteration: Alteration<'_>,
) -> Consequences {
    let before = layers.topology(report);
    let mut changed = report.clone();
    let mut vanishing = Vec::new();
    match alteration {
        Alteration::Edits(edits) => {
            vanishing = edit::apply(&mut changed, edits);
            for exchange in &mut changed.exchanges {
                if !before.has_exchange(&exchange.name) {
                    exchange.policy = layers.policy_for_exchange(&exchange.name);
                }
            }
        }
        Alteration::Policy(name, rule) => layers.change_policy(name, rule, &mut changed.exchanges),
        Alteration::DeleteVhost => changed.exchanges.clear(),
        Alteration::DenyPublishing { .. } | Alteration::Publish { .. } => {}
    }
    let after = layers.topology(&changed);
    let mut comparison = Comparison::new(&before, &after);
    comparison.follow_publishers(traffic);
    match alteration {
        Alteration::Edits(_) | Alteration::Policy(..) => {
            comparison.follow_dead_letters();
            comparison.follow_shovels(traffic);
            comparison.follow_closed_exchanges(report, traffic);
        }
        Alteration::DenyPublishing { user, old, new } => {
            comparison.deny_publishing(report, user);
            if traffic.stays_permitted(old, new) {
                comparison.soften_losses();
            }
        }
        Alteration::Publish { envelope, bytes } => comparison.publish(envelope, bytes),
        Alteration::DeleteVhost => comparison
            .found
            .diversions
            .retain(|diversion| diversion.rate.is_some()),
    }
    comparison.follow_delayed(&report.delayed);
    Consequences {
        vanishing,
        hidden: before.hidden_queues(),
        hides_shovels: traffic.shovels.is_none(),
        has_no_retries: traffic
            .retried
            .as_ref()
            .is_some_and(std::collections::BTreeSet::is_empty),
        ..comparison.found
    }
}

pub fn topic_matches(pattern: &str, key: &str) -> bool {
    overlap(pattern, Key::Exact(key))
}

pub fn topics_overlap(one: &str, other: &str) -> bool {
    overlap(one, Key::Like(other))
}
