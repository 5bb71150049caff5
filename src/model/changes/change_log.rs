//! What has lately changed in the cluster, as far as two readings show it. A change is a fact, and claims no cause.
//! Findings list the changes that came just before them, and report those that keep returning.

mod detection;
pub mod topology;

use super::causality::Thing;
use super::span;
use crate::clients::identity::ApplicationName;
use crate::cluster::broker::Policy;
use crate::collections::IntoTree;
use crate::definitions::policy::pattern::PolicyPattern;
use crate::haproxy::state::Front;
use crate::model::Model;
use crate::name::{HostName, NodeName, QueueName, VhostName};
use crate::queues::row::QueueRow;
use crate::text::Shown;
use crate::text::words::and;
use detection::LastStates;
use jiff::Timestamp;
use std::collections::VecDeque;
use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;
use topology::{Item, ObjectKind, Verb, placed};

const KEPT: Duration = Duration::from_mins(30);
const MOST: usize = 400;

#[derive(Debug, Clone, Default)]
pub struct ChangeLog {
    /// In the order in which they were noticed.
    entries: VecDeque<Arc<Change>>,
    last: LastStates,
    first_reading: Option<Timestamp>,
    /// The last time during which the members could not collect each other's statistics.
    split: Option<RangeInclusive<Timestamp>>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// It happened no later than this …
    pub at: Timestamp,
    /// … and at most so much earlier.
    pub unseen_for: Duration,
    pub kind: ChangeKind,
}

#[derive(Debug, Clone, PartialEq)]
pub enum ChangeKind {
    On(Switch),
    Off(Switch),
    /// Its statistics do not tell a reload from a quick restart.
    HaproxyReloaded(HostName),
    KeepalivedReloaded(HostName),
    /// Its holder was without the address for a while, and no other host took it.
    VipDropped(IpAddr, HostName),
    /// The address, and its new holders.
    VipMoved(IpAddr, Vec<HostName>),
    Policy(Verb, Policy, PolicyKind),
    Topology(ObjectKind, Verb, String, Item),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
pub enum PolicyKind {
    #[strum(to_string = "policy")]
    Regular,
    #[strum(to_string = "operator policy")]
    Operator,
}

/// Something that is either on or off.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Switch {
    Member(NodeName),
    Maintenance(NodeName),
    /// Whether a running member sees its running peers.
    Contact(NodeName),
    Program(HostName, Front),
    /// A check of keepalived, which is on while it passes.
    Check(HostName, Shown),
    /// A server of HAProxy, which is off while somebody has taken it out.
    Server(HostName, Shown),
    /// A queue's consumers.
    Consumers(VhostName, QueueName, Vec<ApplicationName>),
}

/// How close a change is to a finding, the farthest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Closeness {
    Path,
    Vhost,
    Subject,
}

impl ChangeLog {
    /// Earlier changes are mostly not known.
    pub fn since(&self) -> Timestamp {
        self.first_reading.unwrap_or(Timestamp::MAX)
    }

    /// The oldest first.
    pub fn entries(&self) -> impl DoubleEndedIterator<Item = &Change> + Clone {
        self.entries.iter().map(Arc::as_ref)
    }

    /// When this member last stopped, started, or entered or left maintenance. An older reading of it proves nothing.
    pub fn of_member(&self, node: &NodeName) -> Option<&Change> {
        self.entries().rfind(|change| {
            matches!(change.kind.switch(), Some(Switch::Member(own) | Switch::Maintenance(own)) if own == node)
        })
    }

    /// Whether samples from this time may lack a running member's share, which looks like a stop or a loss.
    pub(crate) fn was_split_at(&self, at: Timestamp) -> bool {
        self.split.as_ref().is_some_and(|split| split.contains(&at))
    }

    pub fn has_split_since(&self, at: Timestamp) -> bool {
        self.split.as_ref().is_some_and(|split| *split.end() >= at)
    }

    /// Whether a policy that matches this queue was set, changed or cleared after `since`.
    pub(crate) fn has_new_policy(
        &self,
        vhost: &VhostName,
        name: &QueueName,
        since: Timestamp,
    ) -> bool {
        self.entries().any(|change| {
            change.at > since && matches!(&change.kind, ChangeKind::Policy(_, policy, _) if matches(policy, vhost, name))
        })
    }

    pub fn has_deleted(&self, queue: &crate::subject::Subject) -> bool {
        self.entries().any(|change| {
            matches!(&change.kind, ChangeKind::Topology(ObjectKind::Queue, Verb::Removed, _, item) if item.about.as_ref() == Some(queue))
        })
    }

    /// Forgets what the next readings would be compared with.
    pub(crate) fn forget_last_states(&mut self) {
        self.last = LastStates::default();
    }

    fn add(&mut self, change: Change) {
        let now = change.at;
        self.entries
            .retain(|old| span::between(old.at, now) <= KEPT);
        if self.entries.len() >= MOST {
            // Applications must not crowd out the cluster.
            let minor = self.entries().position(|old| old.kind.vhost().is_some());
            self.entries.remove(minor.unwrap_or(0));
        }
        self.entries.push_back(Arc::new(change));
    }
}

impl Model {
    /// The applications that consumed from this queue at the last look, as far as they give their names.
    fn named_consumers(&self, row: &QueueRow) -> Vec<ApplicationName> {
        let Some(known) = self.subscriptions.last() else {
            return Vec::new();
        };
        let own = known
            .consumers
            .iter()
            .filter(|consumer| consumer.queue == row.name && consumer.vhost == row.vhost);
        let names = own.filter_map(|consumer| {
            let name = known.clients.get(&consumer.connection)?.name.as_ref()?;
            Some(ApplicationName::new(Some(name), consumer.user.as_ref(), ""))
        });
        Vec::from_iter(names.into_set())
    }

    /// The applications that consume from this queue, or that did until it lost its last consumer.
    pub fn recent_consumers(&self, row: &QueueRow) -> Vec<ApplicationName> {
        let listed = self.named_consumers(row);
        let former = self.changes.entries().rev().find_map(|change| {
            let Switch::Consumers(vhost, name, applications) = change.kind.switch()? else {
                return None;
            };
            (*vhost == row.vhost && *name == row.name && !applications.is_empty())
                .then_some(applications)
        });
        former
            .filter(|_| listed.is_empty())
            .cloned()
            .unwrap_or(listed)
    }
}

impl Change {
    pub fn earliest(&self) -> Timestamp {
        self.at.saturating_sub(self.unseen_for).unwrap_or(self.at)
    }
}

impl ChangeKind {
    pub const fn switch(&self) -> Option<&Switch> {
        match self {
            Self::On(switch) | Self::Off(switch) => Some(switch),
            Self::HaproxyReloaded(_)
            | Self::KeepalivedReloaded(_)
            | Self::VipDropped(..)
            | Self::VipMoved(..)
            | Self::Policy(..)
            | Self::Topology(..) => None,
        }
    }

    fn vhost(&self) -> Option<&VhostName> {
        match self {
            Self::On(Switch::Consumers(vhost, ..)) | Self::Off(Switch::Consumers(vhost, ..)) => {
                Some(vhost)
            }
            Self::Policy(_, policy, _) => Some(&policy.vhost),
            Self::Topology(.., item) => item.place.as_ref().map(|(vhost, _)| vhost),
            Self::On(_)
            | Self::Off(_)
            | Self::HaproxyReloaded(_)
            | Self::KeepalivedReloaded(_)
            | Self::VipDropped(..)
            | Self::VipMoved(..) => None,
        }
    }

    /// Whether `other` is the same change once more.
    pub fn repeats(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::VipMoved(own, _), Self::VipMoved(other, _)) => own == other,
            (
                Self::Off(Switch::Consumers(vhost, name, _)),
                Self::Off(Switch::Consumers(other, queue, _)),
            ) => (vhost, name) == (other, queue),
            _ => self == other,
        }
    }

    /// `None` if it has nothing to do with these things. A virtual host counts only if no single queue or user is
    /// among them.
    pub fn closeness(&self, things: &[Thing]) -> Option<Closeness> {
        let mut queues = things.iter().filter_map(|thing| {
            let Thing::Queue(vhost, name) = thing else {
                return None;
            };
            Some((vhost, name))
        });
        let is_wide = queues.clone().next().is_none()
            && !things.iter().any(|thing| matches!(thing, Thing::User(_)));
        let has = |thing: Thing| things.contains(&thing);
        let has_vip = things.iter().any(|thing| matches!(thing, Thing::Vip(_)));
        let (is_own, is_on_path) = match self {
            Self::On(Switch::Contact(_)) => return None,
            Self::On(switch) | Self::Off(switch) => match switch {
                Switch::Member(node) | Switch::Maintenance(node) | Switch::Contact(node) => {
                    (has(Thing::Member(node.clone())), true)
                }
                Switch::Check(..) => (has_vip, true),
                Switch::Program(host, _) | Switch::Server(host, _) => {
                    (has(Thing::Host(host.clone())), true)
                }
                Switch::Consumers(vhost, name, _) => {
                    (queues.any(|own| own == (vhost, name)), false)
                }
            },
            Self::HaproxyReloaded(host) => (has(Thing::Host(host.clone())), true),
            Self::KeepalivedReloaded(_) => (has_vip, true),
            Self::VipMoved(address, _) | Self::VipDropped(address, _) => {
                (has(Thing::Vip(*address)), true)
            }
            Self::Policy(_, policy, _) => (
                queues.any(|(vhost, name)| matches(policy, vhost, name)),
                false,
            ),
            Self::Topology(ObjectKind::User | ObjectKind::Permission, _, _, item) => {
                (item.user.clone().map(Thing::User).is_some_and(has), false)
            }
            Self::Topology(.., item) => (
                queues.any(|(vhost, name)| {
                    item.queue.as_ref() == Some(name) && self.vhost() == Some(vhost)
                }),
                false,
            ),
        };
        let is_in_vhost = is_wide
            && self
                .vhost()
                .is_some_and(|vhost| has(Thing::Vhost(vhost.clone())) || has(Thing::AllClients));
        let is_routine = matches!(
            self,
            Self::On(Switch::Consumers(..)) | Self::Off(Switch::Consumers(..))
        );
        if is_own {
            Some(Closeness::Subject)
        } else if is_in_vhost && !is_routine {
            Some(Closeness::Vhost)
        } else {
            (is_on_path && has(Thing::Path)).then_some(Closeness::Path)
        }
    }

    pub fn describe(&self) -> String {
        match self {
            Self::On(switch) => switch.describe().0,
            Self::Off(switch) => switch.describe().1,
            Self::HaproxyReloaded(host) => format!("HAProxy on {host} was reloaded or restarted"),
            Self::KeepalivedReloaded(host) => format!("keepalived on {host} was reloaded"),
            Self::VipDropped(address, host) => {
                format!("{host} lost the VIP {address}, and took it back")
            }
            Self::VipMoved(address, to) => format!("the VIP {address} moved to {}", and(to)),
            Self::Policy(verb, policy, kind) => {
                let name = placed(&policy.name, &policy.vhost);
                match verb {
                    Verb::Added => format!("the {kind} {name} was set: {}", policy.definition),
                    Verb::Changed => {
                        format!("the {kind} {name} was changed to {}", policy.definition)
                    }
                    Verb::Removed | Verb::Emptied => format!("the {kind} {name} was cleared"),
                }
            }
            Self::Topology(ObjectKind::Queue, Verb::Added, name, _) => {
                format!("the queue {name} was declared")
            }
            Self::Topology(ObjectKind::Queue, Verb::Removed, name, _) => {
                format!("the queue {name} was deleted")
            }
            Self::Topology(kind, Verb::Changed, name, item) => {
                format!("the {kind} {name} was changed to {}", item.value)
            }
            Self::Topology(kind, verb, name, _) => format!("the {kind} {name} was {verb}"),
        }
    }
}

/// Whether the pattern of a policy matches this queue.
pub fn matches(policy: &Policy, vhost: &VhostName, name: &QueueName) -> bool {
    policy.vhost == *vhost
        && policy
            .apply_to
            .as_ref()
            .is_none_or(|kind| kind.raw() != "exchanges")
        && PolicyPattern::new(policy.pattern.raw()).matches(name.0.raw()) == Some(true)
}

impl Switch {
    /// For on, and for off.
    fn describe(&self) -> (String, String) {
        let pair = |thing: String, on: &str, off: &str| {
            (format!("{thing} {on}"), format!("{thing} {off}"))
        };
        match self {
            Self::Member(node) => pair(node.to_string(), "came up", "went away"),
            Self::Contact(node) => pair(
                node.to_string(),
                "regained contact with its peers",
                "lost contact with its peers",
            ),
            Self::Maintenance(node) => {
                pair(node.to_string(), "was drained", "left maintenance mode")
            }
            Self::Program(host, program) => pair(
                format!(
                    "{} on {host}",
                    if *program == Front::Haproxy {
                        "HAProxy"
                    } else {
                        "keepalived"
                    }
                ),
                "started",
                "stopped",
            ),
            Self::Check(host, name) => pair(
                format!("keepalived's check {name} on {host}"),
                "passed again",
                "failed",
            ),
            Self::Server(host, name) => pair(
                format!("the server {name} on {host}"),
                "was put back",
                "was taken out",
            ),
            Self::Consumers(vhost, name, applications) => {
                let queue = placed(name, vhost);
                let names = match applications.as_slice() {
                    [] => String::new(),
                    names => format!(" ({})", and(names)),
                };
                (
                    format!("{queue} got a consumer"),
                    format!("{queue} lost its last consumer{names}"),
                )
            }
        }
    }
}
