//! Which queues a migration takes: those that are named or ready, and those that an unfinished run has left without
//! their messages or their bindings.
//!
//! A queue cannot change its type, so it is deleted and declared again. Its messages wait in a *holding queue*
//! meanwhile. A `Marker` queue shows that a run is unfinished, and a *pause* keeps clients out of the virtual host.

use super::migration_policies::SHIELD;
use crate::prelude::*;
use rmqtop_forecast::migration::readiness;
use rmqtop_forecast::{Candidate, Queue, Readiness, Topology};
use rmqtop_model::queues::migration::{HOLDING, holding};
use rmqtop_model::{
    Goal, Marker, Original, PastMigration, Pause, PolicyPattern, PolicyRule, QueueKind,
    QueueMigration,
};
use std::collections::BTreeMap;

/// How many of the queues that are left out get a line of their own.
const LISTED: usize = 20;

pub(super) struct MigratedQueues<'a> {
    pub(super) goal: Goal,
    pub(super) chosen: Vec<Candidate<'a>>,
    /// The policies of an undone run that no queue needs afterwards.
    pub(super) obsolete: Vec<&'a PolicyRule>,
    /// Lines about the queues that stay as they are.
    pub(super) left_out: Vec<String>,
    /// Whether its queue keeps its type.
    pub(super) redeclares: bool,
    markers: Vec<Marker>,
    /// The queues that an unfinished run had begun with, from its journal.
    begun: Vec<QueueMigration>,
}

/// The unfinished migrations of a virtual host.
pub(super) fn markers(topology: &Topology) -> Vec<Marker> {
    let names = topology.all_queues().map(Queue::name);
    names.filter_map(Marker::of).collect()
}

/// The policies that `past` has set, and that name no quorum queue besides those that are turned back.
fn obsolete<'a>(
    model: &Model,
    past: &'a PastMigration,
    topology: &Topology,
    named: &[QueueName],
) -> Vec<&'a PolicyRule> {
    let stays = |it: &&QueueName| {
        let is_quorum = topology
            .queue(it)
            .is_some_and(|it| it.settings.kind == QueueKind::Quorum);
        is_quorum && !named.is_empty() && !named.contains(it)
    };
    let staying: Vec<&QueueName> = past
        .queues
        .iter()
        .map(|it| &it.name)
        .filter(stays)
        .collect();
    let present = model.policies.last().map_or(&[][..], Vec::as_slice);
    let is_obsolete = |rule: &&PolicyRule| {
        let pattern = PolicyPattern::new(rule.pattern.raw());
        rule.name.0.raw() != SHIELD
            && present.iter().any(|it| {
                (&it.name, &it.vhost, &it.pattern) == (&rule.name.0, &rule.vhost, &rule.pattern)
            })
            && staying
                .iter()
                .all(|it| pattern.matches(it.0.raw()) == Some(false))
    };
    past.policies.iter().filter(is_obsolete).collect()
}

/// Why a queue cannot be migrated now, or a warning.
fn verdict(it: &Candidate<'_>, action: &Action) -> Judgement {
    match it.advice.verdict {
        _ if it.queue.row.figures().messages.is_none() => unknown(format!(
            "the broker has not counted {} yet",
            it.queue.name()
        )),
        Readiness::Ready if action.reverts().is_some() => yes("the journal has their originals"),
        Readiness::Ready => yes("quorum-advice finds them ready"),
        Readiness::NeedsClientChange if action.vouches_for_clients() => warning(vec![
            "--clients-ready: clients that have not been changed will fail".to_owned(),
            it.advice.reasons.join("; "),
        ]),
        Readiness::NeedsClientChange => no(it.advice.to_string()).instead(
            "do that, or add --ready-only to leave such queues out; once the clients have \
                 been changed, add --clients-ready",
        ),
        Readiness::StaysClassic if action.reverts().is_some() => no(format!(
            "{} cannot be turned back: {}",
            it.queue.name(),
            it.advice.reasons.join("; ")
        ))
        .instead("do that, or add --ready-only to leave such queues out"),
        Readiness::StaysClassic => no(it.advice.to_string()),
    }
}

fn left_out(skipped: &[Candidate<'_>], action: &Action) -> Vec<String> {
    let (down, others): (Vec<&Candidate<'_>>, Vec<_>) = skipped.iter().partition(|it| it.is_down());
    let names = |these: &[&Candidate<'_>]| {
        (!these.is_empty()).then(|| some(these.iter().map(|it| it.queue.name())))
    };
    let mut lines = Vec::from_iter(names(&down).map(|it| {
        format!("these are down and are not touched; migrate them when their member is back: {it}")
    }));
    let listed = if action.takes_only_ready() { LISTED } else { 0 };
    let (own, rest) = others.split_at(listed.min(others.len()));
    lines.extend(own.iter().map(|it| {
        format!(
            "left out: {}: {}",
            it.queue.name(),
            it.advice.reasons.join("; ")
        )
    }));
    lines.extend(names(rest).map(|it| format!("these stay as they are (see quorum-advice): {it}")));
    lines
}

/// The queues of unfinished runs that have a holding queue, are missing, or may lack bindings.
fn begun(
    model: &Model,
    topology: &Topology,
    markers: &[Marker],
) -> Result<Vec<QueueMigration>, String> {
    let mut found: BTreeMap<QueueName, QueueMigration> = BTreeMap::new();
    for Marker { run, .. } in markers {
        let past = model
            .migrations
            .get(run)
            .ok_or("its journal was not read")?;
        let past = past
            .as_ref()
            .map_err(|why| format!("the run {run} is unfinished, and {why}"))?;
        let is_unfinished = |migration: &&QueueMigration| {
            // A queue that is missing has neither type, and so counts as replaced.
            let present = topology.queue(&migration.name);
            let is_classic = present.map(|queue| queue.settings.kind == QueueKind::Classic);
            let was_classic = migration
                .original
                .as_ref()
                .map(|original| original.is_classic);
            let may_lack_bindings = migration.may_be_open && is_classic != was_classic;
            topology.queue(&migration.holding()).is_some() || may_lack_bindings
        };
        found.extend(
            past.queues
                .iter()
                .filter(is_unfinished)
                .map(|it| (it.name.clone(), it.clone())),
        );
    }
    Ok(found.into_values().collect())
}

impl<'a> MigratedQueues<'a> {
    /// Chooses among the `named` queues, or among all if there are none. With `undone`, it turns the queues of that
    /// earlier migration back.
    pub(super) fn of(
        Target {
            action, model, now, ..
        }: Target<'_>,
        checks: &mut Checks<'_>,
        vhost: &VhostName,
        topology: &'a Topology,
        named: &[QueueName],
        undone: Option<&'a PastMigration>,
    ) -> Result<Self, Refusal> {
        let obsolete = undone.map_or_else(Vec::new, |past| obsolete(model, past, topology, named));
        let removed: Vec<_> = obsolete.iter().map(|it| &it.name).collect();
        let all = match undone {
            Some(past) => readiness::reversals(model, (past, topology), &removed, now),
            None => readiness::candidates(model, vhost, topology, now),
        };
        let mut all = all.map_err(|why| checks.refused(why))?;
        let markers = markers(topology);
        let begun = match begun(model, topology, &markers) {
            Ok(begun) => begun,
            Err(why) => return checks.refuse(why, without_journal()),
        };
        let has_holding_queue =
            |it: &Candidate<'_>| topology.queue(&holding(it.queue.name())).is_some();
        all.retain(|it| {
            named.is_empty() || named.contains(it.queue.name()) || has_holding_queue(it)
        });
        let is_skipped = |it: &Candidate<'_>| match it.advice.verdict {
            _ if it.is_down() => true,
            _ if has_holding_queue(it) => false,
            Readiness::Ready => false,
            Readiness::NeedsClientChange => {
                action.takes_only_ready() && !action.vouches_for_clients()
            }
            Readiness::StaysClassic => {
                action.takes_only_ready() || (named.is_empty() && undone.is_none())
            }
        };
        let (skipped, mut chosen): (Vec<_>, Vec<_>) = all.into_iter().partition(is_skipped);
        // What was begun has to end, whatever its clients do.
        let answers = chosen
            .iter()
            .filter(|it| !has_holding_queue(it))
            .map(|it| verdict(it, action));
        let objections = objections_to_names(topology, named, undone, &begun);
        checks.found(
            &CONVERTIBLE,
            Judgement::gravest(objections.into_iter().chain(answers)),
        );
        let goal = if undone.is_some() {
            Goal::Classic
        } else {
            Goal::Quorum
        };
        put_in_order(&mut chosen, goal);
        let selection = Self {
            goal,
            chosen,
            obsolete: if skipped.is_empty() {
                obsolete
            } else {
                Vec::new()
            },
            left_out: left_out(&skipped, action),
            redeclares: false,
            markers,
            begun,
        };
        selection.refuse_leftovers(checks, topology, &skipped)?;
        Ok(selection)
    }

    /// One queue that is declared again.
    pub(super) fn redeclaring(candidate: Candidate<'a>) -> Self {
        Self {
            goal: if candidate.queue.settings.kind == QueueKind::Quorum {
                Goal::Quorum
            } else {
                Goal::Classic
            },
            chosen: vec![candidate],
            obsolete: Vec::new(),
            left_out: Vec::new(),
            redeclares: true,
            markers: Vec::new(),
            begun: Vec::new(),
        }
    }

    fn refuse_leftovers(
        &self,
        checks: &mut Checks<'_>,
        topology: &Topology,
        skipped: &[Candidate<'_>],
    ) -> Result<(), Refusal> {
        let own = self
            .chosen
            .iter()
            .chain(skipped)
            .map(|it| holding(it.queue.name()));
        let known: BTreeSet<QueueName> = own
            .chain(self.begun.iter().map(QueueMigration::holding))
            .into_set();
        let mut names = topology.all_queues().map(Queue::name);
        match names.find(|it| it.0.raw().starts_with(HOLDING) && !known.contains(it)) {
            Some(held) => checks.refuse(
                format!("{held} is left from an unfinished migration"),
                advice!(
                    "resume that run, or migrate its queue first; {} brings back a missing one",
                    Runbook::DefinitionsRestore.command().placeholder("RUN")
                ),
            ),
            None => Ok(()),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.chosen.is_empty() && self.markers.is_empty()
    }

    pub(super) fn taken_over(&self) -> Vec<String> {
        let runs = self.markers.iter().map(|it| &it.run);
        runs.map(|run| {
            format!("it finishes what the run {run} has begun, and ends that run's pause")
        })
        .collect()
    }

    /// The queues as the journal records them, each with its original.
    pub(super) fn migrations(
        &mut self,
        model: &Model,
        topology: &Topology,
        pause: Option<Pause>,
    ) -> Result<Vec<QueueMigration>, String> {
        let declarations = model
            .declarations
            .as_ref()
            .ok_or("the declarations were not read")?;
        let declarations = declarations
            .as_ref()
            .map_err(|why| format!("the declarations are not known: {why}"))?;
        let declared: BTreeMap<_, _> = declarations
            .queues
            .iter()
            .map(|it| (it.name(), it))
            .into_map();
        let mut begun: BTreeMap<_, _> = self
            .begun
            .drain(..)
            .map(|it| (it.name.clone(), it))
            .into_map();
        let (inflow, mut queues) = (topology.inflow(), Vec::new());
        for Candidate {
            queue, conversion, ..
        } in &self.chosen
        {
            let (mut migration, name) = (conversion.migration.clone(), queue.name());
            let own = declared
                .get(name)
                .ok_or_else(|| format!("{name} no longer exists"))?;
            let is_exact = own.bindings.iter().all(|it| it.arguments.is_some());
            let table = own.arguments.clone().filter(|_| is_exact);
            let table = table.ok_or_else(|| {
                format!("AMQP cannot express the arguments of {name} or of its bindings")
            })?;
            if let Some(earlier) = begun.remove(name) {
                (migration.original, migration.may_be_open) =
                    (earlier.original, earlier.may_be_open);
            } else if self.redeclares || queue.settings.kind == self.goal.replaces() {
                // Without a holding queue, a message would be lost while the queue is gone. So nothing may be able to
                // publish: no client, no user whom the pause misses, and not the broker itself. An auto-delete
                // exchange would go with the queue's binding.
                migration.skips_holding = pause.is_some()
                    && !self.redeclares
                    && !declarations.has_external_users
                    && !inflow.feeds(name)
                    && own.bindings.iter().all(|it| !it.is_auto_delete);
                migration.original = Some(Original {
                    is_classic: own.is_classic,
                    arguments: queue.arguments().clone(),
                    table,
                    bindings: own.bindings.clone(),
                    policy: conversion.present.clone(),
                });
            }
            queues.push(migration);
        }
        Ok(begun
            .into_values()
            .map(|it| self.with_current_goal(topology, it))
            .chain(queues)
            .collect())
    }

    /// A queue of an earlier run that is missing or has its new type. That run may have had the other goal.
    fn with_current_goal(&self, topology: &Topology, mut queue: QueueMigration) -> QueueMigration {
        let is_wanted = |it: &&Original| it.is_classic != self.goal.is_quorum();
        if let Some(original) = queue.original.as_ref().filter(is_wanted) {
            queue.arguments = topology.new_arguments(&original.arguments, Some(original));
            queue
                .arguments
                .insert("x-queue-type".to_owned(), self.goal.to_string().into());
            queue.types = None;
        }
        queue.skips_holding = false;
        queue
    }
}

/// First the queues that have their new type already. Those that expire or dead-letter come last, so that the queues
/// which get their dead letters are finished before them, as far as that is possible.
fn put_in_order(chosen: &mut [Candidate<'_>], goal: Goal) {
    chosen.order_by_key(|candidate| {
        let settings = &candidate.queue.settings;
        (
            settings.kind == goal.replaces(),
            settings.ttl.is_some(),
            settings.dead_letter.is_some(),
        )
    });
}

fn without_journal() -> Advice {
    advice!(
        "resume that run on the machine that began it. If its journal is gone, make sure that no \
         queue or binding is missing, delete the queue rmqtop.migration.* with {}, and plan \
         again",
        Runbook::QueueDelete.named()
    )
}

/// The objections to queues that are named or undone, and cannot be.
fn objections_to_names(
    topology: &Topology,
    named: &[QueueName],
    undone: Option<&PastMigration>,
    begun: &[QueueMigration],
) -> Vec<Judgement> {
    let kind = |name: &QueueName| topology.queue(name).map(|it| it.settings.kind);
    let Some(past) = undone else {
        let unknown = named
            .iter()
            .filter(|name| begun.iter().all(|it| it.name != **name));
        let unknown = unknown.filter(|it| kind(it).is_none_or(|it| it == QueueKind::Stream));
        return unknown
            .map(|it| no(format!("there is no classic queue {it}")))
            .collect();
    };
    let foreign = named
        .iter()
        .filter(|name| past.queues.iter().all(|it| it.name != **name));
    let foreign = foreign.map(|it| {
        no(format!("that run did not migrate {it}")).instead("name one of its queues, or none")
    });
    let meant = past
        .queues
        .iter()
        .filter(|it| named.is_empty() || named.contains(&it.name));
    let lacking: Vec<&QueueName> = meant
        .filter(|it| it.original.is_none())
        .map(|it| &it.name)
        .collect();
    let lacking = (!lacking.is_empty()).then(|| {
        no(format!(
            "the journal lacks the original declarations of {}: an earlier release migrated them",
            some(lacking)
        ))
        .instead(advice!(
            "declare classic queues under other names, and fill them with {}",
            Runbook::QueueMove.named()
        ))
    });
    foreign.chain(lacking).collect()
}
