//! Owns the columns of the table of sources, and how an answer reaches its place in the model.

use super::observation::{FailureKind, Observation, SourceFailure, SourceId};
use super::reading::{ByHost, OfFew, Reading};
use super::slots::Readings;
use super::source::{Payload, SourceKind};
use super::table::SOURCES;
use crate::collections::Ordered;
use crate::inventory::{Access, HostEntry, Inventory, Keepalived};
use crate::subject::Subject;
use std::sync::LazyLock;
use std::time::Duration;
use strum::EnumCount;

/// Which systems are asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Each node, for itself.
    Node,
    /// Any node, for the whole cluster.
    Cluster,
    /// Each load balancer.
    Balancer,
    /// Each host on which keepalived should run.
    Keepalived,
    /// Each host that has a VIP, or might have one by mistake.
    Address,
    /// Each host.
    Host,
    /// Each VIP, load balancer and broker, as a client.
    Client,
    /// Any node, queried for the one thing that is on screen.
    Thing,
}

impl Scope {
    /// Whether `host` itself gets queries of this scope.
    pub fn covers(self, inventory: &Inventory, host: &HostEntry) -> bool {
        let has_keepalived = host.keepalived == Keepalived::Expected;
        match self {
            Self::Node => host.node.is_some(),
            Self::Balancer => host.balancer.is_some(),
            Self::Keepalived => has_keepalived,
            // A host that should not hold the address may still hold it.
            Self::Address => {
                has_keepalived || (!inventory.vips.is_empty() && host.access != Access::None)
            }
            Self::Host => true,
            Self::Cluster | Self::Client | Self::Thing => false,
        }
    }
}

impl SourceKind {
    /// Whether this source is queried only for `thing`, while that is on screen.
    pub fn is_about(self, thing: &Subject) -> bool {
        matches!(
            (self, thing),
            (Self::Queue, Subject::Queue { .. })
                | (Self::OnScreen, Subject::Queues(_))
                | (Self::Inside, Subject::Node(_))
                | (
                    Self::Resources,
                    Subject::Resources(_) | Subject::Connection(_)
                )
        )
    }
}

/// How actively a cluster is watched.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Pace {
    /// Everything is polled at its own interval.
    #[default]
    Running,
    /// The data of this source is on screen: while it answers quickly, it is polled at every beat. As the pace of a whole
    /// console, it means that somebody is reading the queues.
    Eager,
    /// Nobody works here and all is well: nothing is polled more often than the brokers.
    Resting,
    /// Nothing is polled.
    Paused,
}

/// Who needs the answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Demand {
    /// Everybody: it is polled, and part of `status` and `check`.
    Always,
    /// The console and `watch`, which poll it rarely, and the runbooks that name it. Its failures are
    /// not reported.
    Watchers,
    /// Every plan.
    Plans,
    /// Only the runbooks that name it.
    Runbooks,
    /// Needed only by the pane or detail view that shows it, and polled only while that view is
    /// open.
    Looking,
}

/// The load that a query causes on the other side.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cost {
    /// Almost none.
    Little,
    /// Seconds: it starts an Erlang VM on the host, or searches its disk as root.
    Runtime,
    /// It lists all queues, or all clients, so its duration grows with their number.
    Listing,
}

/// A system that can fail to answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum System {
    /// A node's management API.
    Api,
    /// HAProxy's statistics.
    Haproxy,
    /// A node itself, by `rabbitmqctl` on its host.
    Node,
    /// A host, over SSH.
    Host,
    /// An AMQP handshake through the VIP or a load balancer.
    Amqp,
    /// An AMQP handshake with a broker itself.
    Broker,
}

/// A script on a host, and the parser of its output.
#[derive(Debug, Clone, Copy)]
pub struct Script {
    /// For a POSIX shell, run as root. It only reads. `$1` is the host's node, or nothing, `$2` the
    /// service of its broker, and `$3` a salt of this process, for digests of secrets that must not
    /// leave the host; `$4` and `$5` are the services of `HAProxy` and keepalived. If its last line is
    /// `next …`, it gets the rest of that as `$6` the next time, to go on from there. It exits with
    /// 77 (`EX_NOPERM`) without permission to read.
    pub text: &'static str,
    /// Parses its output; `None` if that is incomplete.
    pub read: fn(&str) -> Option<Payload>,
}

/// A row of the table of sources.
#[derive(Debug, Clone, Copy)]
pub struct SourceSpec {
    /// The kind of query.
    pub kind: SourceKind,
    /// Which systems are asked.
    pub scope: Scope,
    /// Who needs the answer.
    pub demand: Demand,
    /// The load that it causes.
    pub cost: Cost,
    /// The time between two queries, if it is polled.
    pub interval: Duration,
    /// The time between two queries while the console rests, if that is longer.
    pub resting: Option<Duration>,
    /// The time limit for the complete answer.
    pub limit: Duration,
    /// How old an answer may be and still count as current: three intervals or more, so that one
    /// lost answer does not blank a panel.
    pub fresh: Duration,
    /// The system that a finding names if no answer comes; `None` if only the runbook that asked
    /// reports the failure.
    pub silence: Option<System>,
    /// The script that answers it, if one is enough; otherwise `sources` runs the query.
    pub script: Option<Script>,
    /// Stores the answer in its place.
    pub(crate) keep: fn(&mut Readings, Observation),
}

impl SourceKind {
    /// Its row in the table of sources.
    pub fn spec(self) -> &'static SourceSpec {
        // The model asks hundreds of times for each frame.
        static BY_KIND: LazyLock<[&SourceSpec; SourceKind::COUNT]> = LazyLock::new(|| {
            let mut rows = SOURCES.each_ref();
            rows.order_by_key(|row| row.kind);
            rows
        });
        let row = BY_KIND.get(self as usize).filter(|row| row.kind == self);
        row.expect("every kind has a row, as a test proves")
    }

    /// Its name in a sentence: `direct canary`.
    pub fn words(self) -> String {
        self.to_string().replace('_', " ")
    }

    /// Whether an answer takes seconds: such queries only run when a plan or a step needs them.
    pub fn is_costly(self) -> bool {
        self.spec().cost == Cost::Runtime
    }

    /// Whether the broker's work for an answer grows with the number of its queues or clients: such
    /// queries are not repeated.
    pub fn is_listing(self) -> bool {
        self.spec().cost == Cost::Listing
    }

    /// Whether it lists clients, whose addresses a load balancer may hide.
    pub const fn names_clients(self) -> bool {
        matches!(self, Self::Connections | Self::Subscriptions)
    }

    /// Whether any node may answer for the whole cluster.
    pub fn is_of_cluster(self) -> bool {
        self.spec().scope == Scope::Cluster
    }
}

/// The place of the answers of one kind.
pub(crate) trait Slot<T> {
    /// The reading to which an answer of `source` belongs.
    fn reading(&mut self, source: SourceId) -> &mut Reading<T>;
}

impl<T> Slot<T> for ByHost<T> {
    fn reading(&mut self, source: SourceId) -> &mut Reading<T> {
        self.entry(source.host).or_default()
    }
}

impl<T> Slot<T> for Reading<T> {
    fn reading(&mut self, _any: SourceId) -> &mut Reading<T> {
        self
    }
}

impl<T, const MOST: usize> Slot<T> for OfFew<T, MOST> {
    fn reading(&mut self, source: SourceId) -> &mut Reading<T> {
        self.turn_to(source.about)
    }
}

impl Observation {
    /// Stores the answer in `slot`; `typed` converts it to that type.
    pub(crate) fn keep<T: PartialEq>(
        self,
        slot: &mut impl Slot<T>,
        typed: fn(Payload) -> Option<T>,
    ) {
        let Self { source, at, .. } = self;
        let reading = slot.reading(source);
        let value = self.outcome.and_then(|payload| {
            let words = "this is the answer to another question";
            typed(payload).ok_or_else(|| SourceFailure::new(FailureKind::Malformed, words))
        });
        match value {
            Ok(value) => {
                reading.succeed(value, at);
                reading.set_took(self.took);
            }
            Err(failure) => reading.fail(failure, at),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Demand;
    use crate::inventory::Inventory;
    use crate::model::Model;
    use crate::moment::Moment;
    use crate::name::HostName;
    use crate::readings::observation::{FailureKind, Observation, SourceFailure, SourceId};
    use crate::readings::source::SourceKind;
    use rmqtop_scripts::ScriptFile;
    use std::collections::BTreeSet;
    use std::time::Duration;
    use strum::IntoEnumIterator;

    /// The tests of `scripts` check that these only read.
    #[test]
    fn scripts_only_read() {
        for script in SourceKind::iter().filter_map(|kind| kind.spec().script) {
            let name = ScriptFile::of(script.text).unwrap().name;
            assert!(name.starts_with("read/"), "{name}");
        }
    }

    /// Every new kind needs a row, a slot, and a finding or runbook that reports its silence.
    #[test]
    fn every_source_has_a_spec_a_slot_and_a_no_answer_message() {
        let mut slots = BTreeSet::new();
        for kind in SourceKind::iter() {
            let row = kind.spec();
            assert!(
                row.fresh >= row.interval,
                "{kind} is old before it is asked again"
            );
            assert!(
                row.resting.is_none_or(|it| it + row.limit <= row.fresh),
                "{kind} goes stale at rest"
            );
            // Only the runbook that asked reports the result.
            assert!(
                row.silence.is_some() || row.demand != Demand::Always,
                "{kind}"
            );
            let mut model = Model::new(Inventory::default());
            let before = format!("{:?}", model.readings);
            model.apply(Observation {
                source: SourceId::new(kind, HostName::parse("h").unwrap()),
                at: Moment::ORIGIN,
                took: Duration::ZERO,
                outcome: Err(SourceFailure::new(FailureKind::Timeout, "silent")),
            });
            let after = format!("{:?}", model.readings);
            assert_ne!(before, after, "{kind} has no slot");
            assert!(slots.insert(after), "{kind} has the slot of another kind");
        }
    }
}
