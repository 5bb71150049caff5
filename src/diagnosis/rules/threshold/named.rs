//! T1 for the queues and exchanges that a pattern names.

use super::beyond;
use crate::facts::ResourceFact;
use crate::findings::Severity;
use crate::findings::accepted::capped;
use crate::findings::finding::Finding;
use rmqtop_model::{
    Model, Moment, QueueFigures, QueueFlow, QueueName, QueueThresholds, Resource, SourceKind,
    Subject, VhostName,
};
use std::cmp::Ordering;
use std::cmp::Ordering::{Greater, Less};
use std::time::Duration;

/// A key of the configuration, the side on which its limit is crossed, that limit, the figure that it limits, and what that counts.
type ThresholdKey = (
    &'static str,
    Ordering,
    fn(&QueueThresholds) -> Option<u64>,
    fn(QueueFigures) -> Option<u64>,
    &'static str,
);

#[rustfmt::skip]
const KEYS: [ThresholdKey; 5] = [
    ("messages", Greater, |it| it.messages, |it| it.messages, "message"),
    ("ready", Greater, |it| it.ready, |it| it.ready, "ready message"),
    ("unacknowledged", Greater, |it| it.unacknowledged, |it| it.unacknowledged, "unacknowledged message"),
    ("min_consumers", Less, |it| it.min_consumers, |it| it.consumers, "consumer"),
    ("max_consumers", Greater, |it| it.max_consumers, |it| it.consumers, "consumer"),
];

pub(super) fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut found = capped(model, quiet_exchanges(model, now));
    let entries = &model.inventory.thresholds.queues;
    if entries.is_empty() {
        return found;
    }
    let sampled = model.current_flow(now).map_or(&[][..], |it| &it.queues);
    let (queues, source) = counted(model, sampled, now);
    for (key, side, limit, figure, unit) in KEYS {
        let crossed = queues.iter().filter_map(|&(vhost, name, figures)| {
            let value = figure(figures)?;
            let (limit, severity) = gravest_crossed(
                entries,
                |entry| limit(entry).filter(|_| entry.applies_to(vhost, name)),
                |limit| value.cmp(&limit) == side,
            )?;
            let title = ResourceFact::QueueFigure {
                queue: name.clone(),
                value,
                unit,
                side,
                limit,
                source,
            };
            Some(Finding {
                severity,
                ..beyond(Subject::queue(vhost, name), title, key, limit)
            })
        });
        found.extend(capped(model, crossed.collect()));
    }
    let at = model.flow.seen_at().unwrap_or(now);
    found.extend(capped(
        model,
        sampled
            .iter()
            .filter_map(|it| old_head(entries, it, at))
            .collect(),
    ));
    found
}

/// The figures of the queues, and the source that has them.
fn counted<'m>(
    model: &'m Model,
    sampled: &'m [QueueFlow],
    now: Moment,
) -> (
    Vec<(&'m VhostName, &'m QueueName, QueueFigures)>,
    SourceKind,
) {
    if model.counts_apart {
        let all = sampled
            .iter()
            .map(|queue| (&queue.vhost, &queue.name, queue.figures));
        return (all.collect(), SourceKind::Flow);
    }
    let (rows, _) = model.queue_rows(now);
    let all = rows
        .iter()
        .map(|row| (&row.vhost, &row.name, row.figures()));
    (all.collect(), SourceKind::Queues)
}

/// For each severity, the first entry that sets the limit decides.
fn gravest_crossed(
    entries: &[QueueThresholds],
    limit_of: impl Fn(&QueueThresholds) -> Option<u64>,
    is_crossed: impl Fn(u64) -> bool,
) -> Option<(u64, Severity)> {
    [Severity::Critical, Severity::Warning]
        .into_iter()
        .find_map(|severity| {
            let limit = entries
                .iter()
                .filter(|entry| entry.critical == (severity == Severity::Critical))
                .find_map(&limit_of)?;
            is_crossed(limit).then_some((limit, severity))
        })
}

fn old_head(entries: &[QueueThresholds], queue: &QueueFlow, at: Moment) -> Option<Finding> {
    let waited = u64::try_from(at.wall.as_second().checked_sub(queue.head_timestamp?)?).ok()?;
    let (limit, severity) = gravest_crossed(
        entries,
        |entry| {
            entry
                .oldest_s
                .filter(|_| entry.applies_to(&queue.vhost, &queue.name))
        },
        |limit| waited > limit,
    )?;
    let title = ResourceFact::OldHead {
        queue: queue.name.clone(),
        waited: Duration::from_secs(waited),
    };
    Some(Finding {
        severity,
        ..beyond(queue.subject(), title, "oldest_s", limit)
    })
}

fn quiet_exchanges(model: &Model, now: Moment) -> Vec<Finding> {
    let exchanges = model
        .current_flow(now)
        .into_iter()
        .flat_map(|it| &it.exchanges);
    exchanges
        .filter_map(|exchange| {
            let mut entries = model.inventory.thresholds.exchanges.iter();
            let least = entries
                .find(|it| it.applies_to(&exchange.vhost, &exchange.name))?
                .min_per_minute;
            let got = exchange.incoming.increase_within(Duration::from_secs(60));
            let title = ResourceFact::QuietExchange {
                exchange: exchange.name.clone(),
                messages: got,
                least,
            };
            (got < least).then(|| {
                beyond(
                    Subject::Resource {
                        kind: Resource::Exchanges,
                        name: exchange.name.clone(),
                    },
                    title,
                    "min_per_minute",
                    least,
                )
            })
        })
        .collect()
}
