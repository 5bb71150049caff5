//! Whether each classic queue of a virtual host can become a quorum queue, and what its clients would notice.

use crate::model::Model;
use crate::model::fate::migration::{Conversion, SHORT_EXPIRY, holding};
use crate::model::fate::settings::Kind;
use crate::model::fate::topology::{Queue, Topology};
use crate::model::moment::Moment;
use crate::model::name::{QueueName, VhostName};
use crate::model::observation::SourceKind;
use crate::model::policy::Support;
use crate::model::policy::effect::Policies;
use crate::model::releases::Feature;
use crate::model::resource::Resource;
use crate::model::subject::Subject;
use crate::model::text::Shown;
use crate::model::vhost::Bound;
use crate::model::words::and;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

const RELAXED: &str = "quorum_queue.property_equivalence.relaxed_checks_on_redeclaration";

#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display,
)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Readiness {
    #[strum(to_string = "needs a client change")]
    NeedsClientChange,
    #[strum(to_string = "stays classic")]
    StaysClassic,
    #[strum(to_string = "ready")]
    Ready,
}

/// The advice for one classic queue.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct QueueAdvice {
    pub(crate) verdict: Readiness,
    pub(crate) vhost: VhostName,
    pub(crate) name: QueueName,
    pub(crate) reasons: Vec<String>,
    /// Policy keys and arguments.
    pub(crate) loses: Vec<Shown>,
}

impl fmt::Display for QueueAdvice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (vhost {}): {}", self.name, self.vhost, self.verdict)?;
        if !self.reasons.is_empty() {
            write!(f, ": {}", self.reasons.join("; "))?;
        }
        if !self.loses.is_empty() {
            write!(f, "; it would lose {}", and(&self.loses))?;
        }
        Ok(())
    }
}

pub(crate) struct Candidate<'a> {
    pub(crate) queue: &'a Queue,
    pub(crate) advice: QueueAdvice,
    pub(crate) conversion: Conversion,
}

/// What decides whether clients go on working.
struct Clients<'a> {
    is_relaxed: Option<bool>,
    can_relax: bool,
    /// The type of a queue that is declared without one; none on 3.x unless it was set.
    default_type: Option<&'a str>,
    global_qos: BTreeSet<&'a str>,
}

impl Clients<'_> {
    fn judge<'q>(&self, queue: &'q Queue, conversion: Conversion, is_early: bool) -> Candidate<'q> {
        let early = is_early.then_some("before 3.10 quorum queues lack TTLs: upgrade first");
        let obstacles = temporary(queue)
            .or(early)
            .map_or_else(|| conversion.obstacles.clone(), |it| vec![it.to_owned()]);
        let (verdict, reasons) = match self.objections(queue) {
            _ if queue.settings.kind == Kind::Quorum => (
                Readiness::Ready,
                vec!["its migration was not finished".to_owned()],
            ),
            _ if !obstacles.is_empty() => (Readiness::StaysClassic, obstacles),
            none if none.is_empty() => (Readiness::Ready, none),
            objections => (Readiness::NeedsClientChange, objections),
        };
        let loses = conversion
            .lost
            .iter()
            .filter(|_| verdict != Readiness::StaysClassic)
            .map(|it| Shown::new(it))
            .collect();
        Candidate {
            queue,
            advice: QueueAdvice {
                verdict,
                vhost: queue.row.vhost.clone(),
                name: queue.name().clone(),
                reasons,
                loses,
            },
            conversion,
        }
    }

    fn objections(&self, queue: &Queue) -> Vec<String> {
        let is_typed = queue.argument("x-queue-type").is_some();
        let has_classic_arguments = ["x-queue-mode", "x-queue-version", "x-queue-master-locator"]
            .iter()
            .any(|it| queue.argument(it).is_some());
        let mut remedies = Vec::new();
        if self.is_relaxed != Some(true)
            && (is_typed || has_classic_arguments || self.default_type != Some("quorum"))
        {
            remedies.push(match (self.can_relax, self.is_relaxed) {
                (false, _) => format!("upgrade to 3.13, which has {RELAXED}"),
                (true, None) => format!(
                    "make sure of {RELAXED} = true, which not every member reported over SSH"
                ),
                (true, Some(_)) => format!("set {RELAXED} = true on every member and restart it"),
            });
        }
        if self.can_relax && !is_typed && self.default_type.is_none() {
            remedies.push(
                "give the vhost a default type (`rabbitmqctl update_vhost_metadata \
                 VHOST --default-queue-type classic`)"
                    .to_owned(),
            );
        }
        let mut objections = Vec::from_iter((!remedies.is_empty()).then(|| {
            format!(
                "declaring it as before would fail; declare it as a quorum queue, or {}",
                remedies.join(", and ")
            )
        }));
        objections.extend(
            queue
                .argument("x-max-priority")
                .map(|_| "quorum queues do not take x-max-priority".to_owned()),
        );
        objections.extend(
            self.global_qos
                .contains(queue.name().0.raw())
                .then(|| "a consumer uses global QoS, which quorum queues refuse".to_owned()),
        );
        objections
    }
}

/// Why a queue is temporary.
fn temporary(queue: &Queue) -> Option<&'static str> {
    let name = queue.name().0.raw();
    [
        (queue.row.exclusive == Some(true), "it is exclusive"),
        (queue.auto_delete == Some(true), "it is auto-delete"),
        (queue.row.durable == Some(false), "it is not durable"),
        (name.starts_with("amq."), "the broker named it"),
        (
            matches!(name, "." | ".."),
            "the management API has no URL for its name",
        ),
        (
            name.starts_with("mqtt-subscription-")
                || queue.argument("x-internal-purpose").is_some(),
            "a plugin declares it",
        ),
        (
            queue.settings.expires.is_some_and(|it| it < SHORT_EXPIRY),
            "it expires within an hour when unused",
        ),
    ]
    .into_iter()
    .find_map(|(holds, why)| holds.then_some(why))
}

impl Model {
    /// Some columns of a list that was looked into.
    pub(crate) fn listed_words<const N: usize>(
        &self,
        kind: Resource,
        ids: [&str; N],
    ) -> Option<Vec<[&str; N]>> {
        let page = self.resources.of(&Subject::Resources(kind))?.last()?;
        let columns = ids.map(|id| kind.spec().fields.iter().position(|it| it.id == id));
        Some(
            page.rows
                .iter()
                .map(|row| columns.map(|at| at.map_or("", |at| row.cell(at).word())))
                .collect(),
        )
    }

    fn clients_of(&self, vhost: &VhostName, now: Moment) -> Clients<'_> {
        let has = |feature| {
            self.capability(now)
                .version
                .is_some_and(|it| it.has(feature))
        };
        let vhosts = self
            .listed_words(Resource::Vhosts, ["vhost", "queue_type"])
            .unwrap_or_default();
        let set = vhosts
            .into_iter()
            .find(|[name, kind]| *name == vhost.0.raw() && matches!(*kind, "classic" | "quorum"));
        let channels = self.channels.last().into_iter().flat_map(|it| &it.rows);
        let sharing: BTreeSet<&str> = channels
            .filter(|it| it.shared_prefetch > Some(0) && it.vhost.as_ref() == Some(vhost))
            .map(super::connections::ChannelRow::connection)
            .collect();
        let consumers = self
            .listed_words(Resource::Consumers, ["queue", "connection"])
            .unwrap_or_default();
        Clients {
            is_relaxed: self
                .releases_of_nodes(now)
                .map(|all| all.iter().all(|it| it.is_relaxed)),
            can_relax: has(Feature::RelaxedRedeclaration),
            default_type: set
                .map(|[_, kind]| kind)
                .or((!has(Feature::Mirroring)).then_some("classic")),
            global_qos: consumers
                .into_iter()
                .filter(|[_, connection]| sharing.contains(connection))
                .map(|[queue, _]| queue)
                .collect(),
        }
    }

    /// The classic queues, and those whose migration was not finished.
    pub(crate) fn candidates<'a>(
        &self,
        vhost: &VhostName,
        topology: &'a Topology,
        now: Moment,
    ) -> Result<Vec<Candidate<'a>>, String> {
        let report = self
            .vhost
            .of(&Subject::Vhost(vhost.clone()))
            .and_then(|it| it.last())
            .filter(|_| topology.is_whole());
        let mut keys: BTreeMap<&QueueName, Vec<&str>> = BTreeMap::new();
        for binding in &report.ok_or_else(|| self.vhost_gap(vhost))?.bindings {
            if let Bound::Queue(queue) = &binding.to {
                keys.entry(queue).or_default().push(&binding.key);
            }
        }
        let policies = Policies::of(
            self.policies.known(SourceKind::Policies, now)?,
            vhost,
            Support::of(self, now),
        );
        let operators = Policies::of(
            self.operator_policies
                .known(SourceKind::OperatorPolicies, now)?,
            vhost,
            Support::of(self, now),
        );
        let (feeders, clients) = (topology.feeders(&keys), self.clients_of(vhost, now));
        let is_early = self
            .series(now)
            .is_some_and(|it| !Feature::QuorumTtl.is_in(it));
        let open = topology.all_queues().filter(|it| {
            it.settings.kind == Kind::Classic || topology.queue(&holding(it.name())).is_some()
        });
        Ok(open
            .map(|queue| {
                let conversion = topology.conversion(
                    queue,
                    (&policies, &operators),
                    feeders.get(queue.name().0.raw()).map_or(&[], Vec::as_slice),
                );
                clients.judge(queue, conversion, is_early)
            })
            .collect())
    }

    /// The virtual hosts that have queues.
    pub(crate) fn vhosts_with_queues(&self) -> Option<BTreeSet<&VhostName>> {
        Some(
            self.queues
                .last()?
                .rows
                .iter()
                .map(|it| &it.vhost)
                .collect(),
        )
    }
}
