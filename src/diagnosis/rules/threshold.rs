//! Owns T1: a value has crossed a threshold that the operator configured.

mod named;

use super::{Rule, define_check};
use crate::causes::cause::NextStep;
use crate::facts::{Fact, ResourceFact, SourceFact};
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use rmqtop_model::{Demand, Model, Moment, NodeView, Ordered, QueueRow, SourceKind, Subject};
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[
        SourceKind::Management,
        SourceKind::Totals,
        SourceKind::Queues,
    ],
    T1 [] {
        title: "a value has crossed a configured threshold",
        impact: "This is outside the range that you consider normal",
        more: "You set this threshold in your configuration.",
        needs: "`thresholds` in your configuration, and the source that reports the value.",
        next: "Find out what drives the value, or change the threshold.",
        origin: "`thresholds` in your configuration.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let limits = &model.inventory.thresholds;
    let mut found = named::check(model, now);
    found.extend(
        limits
            .queue_messages
            .and_then(|most| queues(model, most, now)),
    );
    found.extend(
        limits
            .connections
            .and_then(|most| connections(model, most, now)),
    );
    found.extend(limits.skew.and_then(|most| skew(model, most, now)));
    if let Some(most) = limits.memory_percent {
        let nodes = model.nodes(now);
        found.extend(nodes.iter().filter_map(|node| memory(node, most.into())));
    }
    if let Some(least) = limits.disk_free_percent {
        found.extend(disks(model, least.into(), now));
    }
    if let Some(most) = limits.age_s {
        found.extend(ages(model, Duration::from_secs(most), now));
    }
    found
}

fn beyond(subject: Subject, title: impl Into<Fact>, key: &'static str, limit: u64) -> Finding {
    let evidence = ResourceFact::Threshold { key, limit };
    Finding::new(Rule::T1, Severity::Warning, subject, title).evidence([evidence])
}

fn queues(model: &Model, most: u64, now: Moment) -> Option<Finding> {
    let fresh = SourceKind::Depths.spec().fresh;
    if model.counts_apart && model.depths.current(now, fresh).is_none() {
        return Some(uncounted(model, most));
    }
    let (rows, _) = model.queue_rows(now);
    let messages = |row: &QueueRow| row.figures().messages.unwrap_or(0);
    let mut deep: Vec<&QueueRow> = rows.iter().filter(|row| messages(row) > most).collect();
    let own = &model.inventory.thresholds.queues;
    deep.retain(|row| {
        !own.iter().any(|entry| {
            entry.messages.is_some() && !entry.critical && entry.applies_to(&row.vhost, &row.name)
        })
    });
    if deep.is_empty() {
        return None;
    }
    deep.order_by_key(|row| std::cmp::Reverse(messages(row)));
    let title = ResourceFact::DeepQueues {
        queues: deep.len(),
        limit: most,
    };
    let depths = deep.iter().map(|row| (row.name.clone(), messages(row)));
    let finding = beyond(model.subject(), title, "queue_messages", most);
    Some(finding.evidence([ResourceFact::QueueDepths {
        queues: depths.collect(),
    }]))
}

/// With this many queues, messages are counted only on request.
fn uncounted(model: &Model, most: u64) -> Finding {
    let title = ResourceFact::DepthsUnchecked;
    let severity = if model.depths.failure().is_some() {
        Severity::Unknown
    } else {
        Severity::Info
    };
    let finding = beyond(model.subject(), title, "queue_messages", most);
    let next =
        NextStep::from("sort the queues by READY, which counts them; `check` does it each time");
    Finding {
        severity,
        ..finding
    }
    .causes([next])
}

fn connections(model: &Model, most: u64, now: Moment) -> Option<Finding> {
    // One side of a partition may exceed the limit by itself.
    let of_one_side = || model.current_totals(now)?.objects.connections;
    let open = model
        .connection_count(now)
        .or_else(of_one_side)
        .filter(|open| *open > most)?;
    let title = ResourceFact::OpenConnections { open };
    Some(beyond(model.subject(), title, "connections", most))
}

fn skew(model: &Model, most: u64, now: Moment) -> Option<Finding> {
    let shares = model.shares(now)?;
    let (node, skew) = shares.skew().filter(|(_, skew)| *skew > most)?;
    let title = ResourceFact::ConnectionSkew {
        node: node.clone(),
        percent: skew,
    };
    let finding = beyond(model.subject(), title, "skew", most);
    Some(finding.evidence([ResourceFact::ConnectionShares { shares }]))
}

fn memory(node: &NodeView<'_>, most: u64) -> Option<Finding> {
    let stats = node.stats?;
    let (used, limit) = stats.memory_used.zip(stats.memory_limit)?;
    let percent = used.saturating_mul(100).checked_div(limit)?;
    let title = ResourceFact::WatermarkUse {
        node: node.name.clone(),
        percent,
    };
    (percent > most).then(|| beyond(node.subject(), title, "memory_percent", most))
}

fn disks(model: &Model, least: u64, now: Moment) -> Vec<Finding> {
    let hosts = model.inventory.machines().map(|host| &host.name);
    let fullest = hosts.filter_map(|host| {
        let machine = Model::current(&model.machines, host, SourceKind::Machine, now)?;
        let (disk, space) = machine.fullest()?;
        let percent = space.free.saturating_mul(100).checked_div(space.size)?;
        let title = ResourceFact::SpaceLeft {
            host: host.clone(),
            disk: disk.clone(),
            space: *space,
        };
        let subject = Subject::Host(host.clone());
        (percent < least).then(|| beyond(subject, title, "disk_free_percent", least))
    });
    fullest.collect()
}

/// Sources whose last response is older than the threshold.
fn ages(model: &Model, most: Duration, now: Moment) -> Vec<Finding> {
    let always = model.sources.values().filter(|status| {
        let spec = model.spec_of(status.source.kind);
        // Skip sources that are polled less often than the threshold.
        spec.demand == Demand::Always && spec.interval < most
    });
    let old = always.filter_map(|status| {
        let since = now.since(status.answered_at?);
        let title = SourceFact::OldAnswer {
            source: status.source.clone(),
            since,
        };
        let subject = Subject::Host(status.source.host.clone());
        (since > most).then(|| beyond(subject, title, "age_s", most.as_secs()))
    });
    old.collect()
}
