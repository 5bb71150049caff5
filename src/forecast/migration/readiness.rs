//! Whether each classic queue of a virtual host can become a quorum queue, and what its clients would notice.

use super::clients;
use super::conversion::{Conversion, Rules};
use crate::policies::in_force::Policies;
use crate::routing::topology::{Queue, Topology};
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::queues::migration::{SHORT_EXPIRY, holding, is_auxiliary};
use rmqtop_model::text::format::bytes;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    Bound, Encoded, Feature, IntoTree, Model, Moment, Original, PastMigration, PolicyName,
    QueueKind, QueueMigration, QueueName, Shown, SourceKind, Subject, Support, VhostName,
    VhostReport,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display,
)]
#[serde(rename_all = "snake_case")]
pub enum Readiness {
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
    pub verdict: Readiness,
    pub(crate) vhost: VhostName,
    pub(crate) name: QueueName,
    pub reasons: Vec<String>,
    /// Policy keys and arguments.
    pub loses: Vec<Shown>,
    /// What was not checked, and what changes without breaking a client.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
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
        self.notes.iter().try_for_each(|it| write!(f, "; {it}"))
    }
}

#[derive(Debug)]
pub struct Candidate<'a> {
    pub queue: &'a Queue,
    pub advice: QueueAdvice,
    pub conversion: Conversion,
}

impl<'a> Candidate<'a> {
    fn new(queue: &'a Queue, conversion: Conversion, objections: Vec<String>) -> Self {
        let (verdict, reasons) = match objections {
            _ if !conversion.obstacles.is_empty() => {
                (Readiness::StaysClassic, conversion.obstacles.clone())
            }
            none if none.is_empty() => (Readiness::Ready, none),
            objections => (Readiness::NeedsClientChange, objections),
        };
        let loses = conversion
            .lost
            .iter()
            .filter(|_| verdict != Readiness::StaysClassic)
            .map(|it| Shown::new(it))
            .collect();
        let advice = QueueAdvice {
            verdict,
            vhost: queue.row.vhost.clone(),
            name: queue.name().clone(),
            reasons,
            loses,
            notes: Vec::new(),
        };
        Self {
            queue,
            advice,
            conversion,
        }
    }

    /// One that has its new type already, and only needs its messages or bindings back.
    fn unfinished(queue: &'a Queue, mut conversion: Conversion) -> Self {
        conversion.obstacles.clear();
        let mut candidate = Self::new(queue, conversion, Vec::new());
        candidate.advice.reasons = vec!["its migration was not finished".to_owned()];
        candidate
    }

    /// Whether it is on a member that does not answer.
    pub fn is_down(&self) -> bool {
        is_unavailable(&self.queue.row)
    }
}

/// What a conversion in a virtual host depends on.
struct Surroundings<'a> {
    report: &'a VhostReport,
    rules: Rules,
    feeders: BTreeMap<&'a str, Vec<&'a Queue>>,
}

impl<'a> Surroundings<'a> {
    fn feeders_of(&self, queue: &Queue) -> &[&'a Queue] {
        self.feeders
            .get(queue.name().0.raw())
            .map_or(&[], Vec::as_slice)
    }
}

/// Why a queue is temporary.
fn temporary(queue: &Queue) -> Option<&'static str> {
    let name = queue.name().0.raw();
    [
        (queue.row.exclusive == Some(true), "it is exclusive"),
        (queue.auto_delete == Some(true), "it is auto-delete"),
        (queue.row.durable == Some(false), "it is not durable"),
        (name.starts_with("amq."), "it is server-named"),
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

/// The policies in `removed` go before the run ends.
fn surroundings<'a>(
    model: &'a Model,
    (vhost, topology): (&VhostName, &'a Topology),
    removed: &[&PolicyName],
    now: Moment,
) -> Result<Surroundings<'a>, String> {
    let report = model
        .vhost
        .of(&Subject::Vhost(vhost.clone()))
        .and_then(|it| it.last())
        .filter(|_| topology.is_whole())
        .ok_or_else(|| model.vhost_gap(vhost))?;
    let mut keys: BTreeMap<&QueueName, Vec<&str>> = BTreeMap::new();
    for binding in &report.bindings {
        if let Bound::Queue(queue) = &binding.to {
            keys.entry(queue).or_default().push(&binding.key);
        }
    }
    let support = Support::of(model, now);
    let present = model.policies.known(SourceKind::Policies, now)?;
    let mut remaining = present.clone();
    remaining.retain(|it| removed.iter().all(|name| name.0 != it.name));
    let operators = model
        .operator_policies
        .known(SourceKind::OperatorPolicies, now)?;
    Ok(Surroundings {
        report,
        rules: Rules {
            present: Policies::of(present, vhost, support),
            remaining: Policies::of(&remaining, vhost, support),
            operators: Policies::of(operators, vhost, support),
        },
        feeders: topology.feeders(&keys),
    })
}

/// The conversion of a queue, with the obstacles that lie outside its settings.
fn conversion(
    model: &Model,
    (topology, around): (&Topology, &Surroundings<'_>),
    (queue, former): (&Queue, Option<&Original>),
) -> Conversion {
    let conversion = topology.conversion((queue, former), &around.rules, around.feeders_of(queue));
    with_obstacles(model, topology, queue, conversion)
}

/// A queue that is declared again as `new`.
pub fn redeclaration<'a>(
    model: &Model,
    topology: &Topology,
    (old, new): (&'a Queue, &Queue),
    now: Moment,
) -> Result<Candidate<'a>, String> {
    let around = surroundings(model, (&old.row.vhost, topology), &[], now)?;
    let conversion = topology.redeclaration((old, new), &around.rules, around.feeders_of(old));
    let mut conversion = with_obstacles(model, topology, old, conversion);
    conversion
        .obstacles
        .splice(..0, temporary(old).map(str::to_owned));
    Ok(Candidate::new(old, conversion, Vec::new()))
}

fn with_obstacles(
    model: &Model,
    topology: &Topology,
    queue: &Queue,
    mut conversion: Conversion,
) -> Conversion {
    let average = queue.contents().all().part(1).bytes;
    let limit = model.max_message_size().filter(|it| average > Some(*it));
    conversion.obstacles.extend(limit.map(|it| {
        format!(
            "it has messages larger than max_message_size ({}), which cannot be published again: \
             consume them, or raise that setting",
            bytes(it)
        )
    }));
    let shovels = model.declarations.iter().flatten();
    let mut shovels = shovels.flat_map(|it| &it.local_shovels);
    let shovel = shovels.find(|it| {
        let exchange = it.exchange.as_ref().map(Encoded::text);
        it.may_be_in(&queue.row.vhost)
            && match &it.queue {
                Some(name) => name.text() == queue.name().0.raw(),
                None => it.publishes && topology.may_reach(exchange.as_deref(), queue.name()),
            }
    });
    conversion.obstacles.extend(shovel.map(|it| {
        format!(
            "the local shovel {} uses it, and has no connection that a pause could close: delete \
             the shovel until the queue is migrated",
            Shown::new(&it.name.text())
        )
    }));
    conversion
}

/// The classic queues, and those whose migration was not finished.
pub fn candidates<'a>(
    model: &Model,
    vhost: &VhostName,
    topology: &'a Topology,
    now: Moment,
) -> Result<Vec<Candidate<'a>>, String> {
    let around = surroundings(model, (vhost, topology), &[], now)?;
    let clients = clients::clients_of(model, (vhost, around.report), now);
    let early = model
        .series(now)
        .filter(|it| !Feature::QuorumTtl.is_in(*it))
        .map(|_| "before 3.10 quorum queues lack TTLs: upgrade first");
    let open = topology.all_queues().filter(|it| {
        let is_held = topology.queue(&holding(it.name())).is_some();
        (it.settings.kind == QueueKind::Classic || is_held) && !is_auxiliary(it.name())
    });
    let judge = |queue: &'a Queue| {
        let mut conversion = conversion(model, (topology, &around), (queue, None));
        if queue.settings.kind == QueueKind::Quorum {
            return Candidate::unfinished(queue, conversion);
        }
        if let Some(reason) = temporary(queue).or(early) {
            conversion.obstacles = vec![reason.to_owned()];
        }
        let mut candidate = Candidate::new(queue, conversion, clients.objections(queue));
        if candidate.advice.verdict != Readiness::StaysClassic {
            candidate.advice.notes = clients.notes(queue);
        }
        candidate
    };
    Ok(open.map(judge).collect())
}

/// The queues of `past` that are quorum queues, or whose messages are still in a holding queue. Each
/// becomes classic again. Those without an original in the journal are left out.
pub fn reversals<'a>(
    model: &Model,
    (past, topology): (&PastMigration, &'a Topology),
    removed: &[&PolicyName],
    now: Moment,
) -> Result<Vec<Candidate<'a>>, String> {
    let around = surroundings(model, (&past.vhost, topology), removed, now)?;
    let clients = clients::clients_of(model, (&past.vhost, around.report), now);
    let judge = |earlier: &QueueMigration| {
        let (queue, former) = topology
            .queue(&earlier.name)
            .zip(earlier.original.as_ref())?;
        let mut conversion = conversion(model, (topology, &around), (queue, Some(former)));
        conversion.migration.types = Some(former.table.clone());
        // Without it, the default type would decide.
        if clients.default_type.is_some() {
            let arguments = &mut conversion.migration.arguments;
            arguments.insert("x-queue-type".to_owned(), "classic".into());
        }
        if queue.settings.kind == QueueKind::Quorum {
            Some(Candidate::new(queue, conversion, Vec::new()))
        } else {
            let holding = topology.queue(&earlier.holding());
            holding.map(|_| Candidate::unfinished(queue, conversion))
        }
    };
    Ok(past.queues.iter().filter_map(judge).collect())
}

/// The virtual hosts that have queues.
pub fn vhosts_with_queues(model: &Model) -> Option<BTreeSet<&VhostName>> {
    Some(
        model
            .queues
            .last()?
            .rows
            .iter()
            .map(|it| &it.vhost)
            .into_set(),
    )
}
