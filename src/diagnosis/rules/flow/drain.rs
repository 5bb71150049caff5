//! Queues that do not drain: Q4 (no consumer), Q5 (a loop), Q7 (stalled consumers) and Q12 (growth). The model
//! decides; this turns its answer into facts, for the findings and for the queue's details.

mod remedy;

pub(crate) use remedy::{needs_permission, of_dead_letters, on_queue, silent_client};

use super::clients;
use crate::causes::cause::Cause;
use crate::facts::queues::{QueueLimit, WhenFull};
use crate::facts::{Fact, QueueFact};
use crate::findings::accepted::capped;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::rules::symptoms::queue_label;
use crate::rules::{Rule, applications, define_check};
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::{
    ApplicationName, DrainObstacle, IntoTree, Model, Moment, Overflow, QueueFigures, QueueRow,
    SourceKind, Subject, Supply, Symptom, Undrained,
};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Flow],
    Q4 [] {
        title: "a queue has been growing since its last consumer left",
        impact: "Messages wait until a consumer connects again",
        more: "If they fill the memory or the disk of a member, publishers are blocked everywhere.",
        needs: "The management API with statistics. The brokers' logs show consumers that are turned away.",
        next: "Start the application that consumes it. If the broker turns it away, the finding says why.",
        origin: "RabbitMQ documentation, Consumers.",
    }
    Q5 [] {
        title: "a queue delivers the same messages again and again",
        impact: "Its consumers repeat their work, and the messages behind these may wait for ever",
        needs: "The statistics of at most 2000 queues.",
        next: "Stop the consumer, set the message aside with queue-move --limit 1, and start it again. Let \
            it reject such messages without requeueing them.",
        plans: [QueueMove],
        check: "Whether the application fails on one message, and whether its jobs outlast its heartbeat, the queue's \
            consumer timeout or a proxy's idle timeout.",
        origin: "RabbitMQ documentation, Quorum Queues: poison message handling.",
    }
    Q7 [] {
        title: "the consumers of a queue acknowledge nothing",
        impact: "Its messages wait, and the broker keeps those that the consumers hold",
        needs: "The statistics of at most 2000 queues.",
        next: "Restart the consumers that the finding names; that requeues what they hold. If a message may \
            take this long, accept the finding.",
        check: "Whether the application hangs or has paused, whether its code acknowledges at all, and how long its \
            longest job takes. Without heartbeats, a connection that a NAT or a firewall has dropped stays open at \
            the broker.",
        origin: "RabbitMQ documentation, Consumer Acknowledgements: channel prefetch.",
    }
    Q12 [Late] {
        title: "a queue keeps growing",
        impact: "Its messages wait longer and longer",
        more: "If they fill the memory or the disk of a member, publishers are blocked everywhere.",
        needs: "The management API with statistics.",
        next: "Add as many consumers as the finding says. Streams and delay queues are not reported; accept \
            the finding for another queue that is meant to fill up.",
        origin: "Alert rules of the RabbitMQ cluster operator: QueueIsGrowing.",
    }
};

/// A limit that is further away is not worth a line.
const FAR: Duration = Duration::from_hours(168);

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut by_rule: BTreeMap<Rule, Vec<Finding>> = BTreeMap::new();
    for found in model.undrained_queues(now) {
        if found.symptom.is_some() && !has_recovered(model, &found) {
            let finding = explain(model, &found, now);
            by_rule.entry(finding.rule).or_default().push(finding);
        }
    }
    let all = by_rule.into_values();
    all.flat_map(|found| capped(model, found)).collect()
}

/// The finding about this queue; it is info while its state may still be normal.
pub fn explain(model: &Model, found: &Undrained<'_>, now: Moment) -> Finding {
    let queue = &found.queue;
    // The row beside it may be newer than the samples.
    let row = model
        .queue_row(&queue.subject())
        .filter(|_| model.queues.seen_at() > model.flow.seen_at());
    let figures = row.map(QueueRow::figures).filter(|row| {
        row.messages.is_some() && row.consumers == queue.figures.consumers && !model.counts_apart
    });
    let figures = figures.unwrap_or(queue.figures);
    let (rule, title) = rule_and_title(found, &figures);
    let may_delay =
        rule == Rule::Q12 && found.obstacle == DrainObstacle::NoConsumer && queue.may_delay();
    let severity = if found.symptom.is_none() || may_delay {
        Severity::Info
    } else {
        Severity::Warning
    };
    let state = QueueFact::Depth {
        vhost: queue.vhost.clone(),
        ready: figures.ready.unwrap_or(0),
        unacknowledged: figures.unacknowledged.unwrap_or(0),
        consumers: figures.consumers.unwrap_or(0),
    };
    dated(
        Finding::new(rule, severity, queue.subject(), title),
        model,
        found,
    )
    .evidence([state])
    .evidence(progress(found))
    .evidence(outlook(model, found, now))
    .evidence(machines(model, found))
    .evidence(remedy::heartbeats(model, queue))
    .causes(remedy::causes(model, found, now))
    .also_about(culprits(model, found))
    .follows(root(model, found, rule, now))
}

fn rule_and_title(found: &Undrained<'_>, figures: &QueueFigures) -> (Rule, QueueFact) {
    let queue = queue_label(&found.queue.vhost, &found.queue.name);
    let messages = figures.messages.unwrap_or(0);
    match found.symptom {
        Some(Symptom::Deserted) => (Rule::Q4, QueueFact::Deserted { queue, messages }),
        Some(Symptom::Looping) if figures.unacknowledged == Some(0) => {
            (Rule::Q5, QueueFact::Looped { queue })
        }
        Some(Symptom::Looping) => (Rule::Q5, QueueFact::Looping { queue }),
        Some(Symptom::Stalled) => (Rule::Q7, QueueFact::Stalled { queue }),
        Some(Symptom::Growing) | None => (Rule::Q12, QueueFact::Growing { queue, messages }),
    }
}

/// The finding that explains this one, if it is reported.
fn root(model: &Model, found: &Undrained<'_>, rule: Rule, now: Moment) -> Root {
    let queue = &found.queue;
    let is_blocked = queue.clients().iter().any(|client| client.is_blocked);
    let alarms = model.alarms(now).into_iter();
    let mut alarms = alarms.filter(|_| is_blocked && rule == Rule::Q7);
    if let DrainObstacle::TurnedAway(error) = &found.obstacle {
        applications::root(error)
    } else if let Some(alarm) = alarms.next() {
        Root::new(Rule::D10, Subject::Node(alarm.node))
    } else if queue
        .close_look
        .as_ref()
        .is_some_and(|look| !look.stalled.is_empty())
    {
        Root::new(Rule::Q22, queue.subject())
    } else {
        Root::new(Rule::Q13, queue.subject())
    }
}

/// Adds since when its messages have waited.
fn dated(finding: Finding, model: &Model, found: &Undrained<'_>) -> Finding {
    match model.flow.seen_at() {
        Some(read_at) if finding.rule != Rule::Q12 && !found.waited.is_zero() => {
            finding.began(read_at.earlier(found.waited))
        }
        _ => finding,
    }
}

/// Only the first few clients are known.
fn machines(model: &Model, found: &Undrained<'_>) -> Option<Fact> {
    let clients = found.queue.clients();
    let known = clients::whereabouts(model, clients)?;
    let may_lack_some =
        clients.len() > 2 && found.queue.figures.consumers > Some(clients.len() as u64);
    Some(if may_lack_some {
        let fact = Box::new(known);
        QueueFact::MoreConsumers { fact }.into()
    } else {
        known
    })
}

/// The applications that keep the queue from draining.
fn culprits(model: &Model, found: &Undrained<'_>) -> BTreeSet<ApplicationName> {
    if let DrainObstacle::TurnedAway(error) = &found.obstacle {
        return error.clients();
    }
    let clients = found.queue.clients().iter();
    clients
        .map(|client| client.identity(model).application)
        .into_set()
}

/// What has and has not happened.
fn progress(found: &Undrained<'_>) -> Option<QueueFact> {
    if let DrainObstacle::Loop(repeats) = found.obstacle {
        return Some(QueueFact::Redeliveries { repeats });
    }
    let is_stuck = !matches!(
        found.obstacle,
        DrainObstacle::Slow(_) | DrainObstacle::Rework(_)
    ) && !found.waited.is_zero()
        && !found.queue.has_uncounted_consumers()
        && (found.queue.was_consumed || found.obstacle != DrainObstacle::NoConsumer);
    is_stuck.then_some(QueueFact::NothingAcknowledged {
        waited: found.waited,
        redelivered: found.redelivered,
    })
}

/// How fast it grows, and the first limit that it will reach.
fn outlook(model: &Model, found: &Undrained<'_>, now: Moment) -> Option<QueueFact> {
    let (queue, growth) = (&found.queue, found.growth);
    let (settings, figures) = (queue.settings(), queue.figures);
    let then = match settings.overflow {
        Overflow::DropHead if settings.dead_letter.is_some() => WhenFull::DeadLetters,
        Overflow::DropHead => WhenFull::Drops,
        Overflow::Reject | Overflow::RejectAndDeadLetter => WhenFull::Refuses,
    };
    if settings
        .max_length
        .is_some_and(|most| figures.ready >= Some(most))
    {
        return Some(QueueFact::AtMaxLength { then });
    }
    if growth <= 0.0 {
        return None;
    }
    let size = figures.bytes.zip(figures.messages);
    let size = size.and_then(|(bytes, messages)| bytes.checked_div(messages));
    let fitting = |bytes: u64| bytes.checked_div(size?);
    let by_length = settings.max_length.zip(figures.ready);
    let by_length =
        by_length.map(|(most, ready)| (most.saturating_sub(ready), QueueLimit::Length(then)));
    let by_size = settings.max_bytes.zip(queue.ready_bytes);
    let by_size = by_size.and_then(|(most, used)| fitting(most.saturating_sub(used)));
    let by_size = by_size.map(|room| (room, QueueLimit::Size(then)));
    let by_disk = queue.nodes.iter().filter_map(|node| {
        let left = Supply::Disk.left(model.node(node, now).stats?)?;
        Some((fitting(left)?, QueueLimit::Disk(node.clone())))
    });
    let first = by_length.into_iter().chain(by_size).chain(by_disk).min();
    let limit = first.and_then(|(room, limit)| {
        let left = Duration::try_from_secs_f64(room as f64 / growth).ok()?;
        (left < FAR).then_some((left, limit))
    });
    Some(QueueFact::Growth { growth, limit })
}

/// The finding that explains why the queue of this one does not drain.
pub(crate) fn explaining(
    model: &Model,
    finding: &Finding,
    roots: &BTreeMap<Root, Severity>,
    now: Moment,
) -> Option<Root> {
    let Subject::Queue { vhost, name } = &finding.subject else {
        return None;
    };
    if !matches!(
        finding.rule,
        Rule::Q4 | Rule::Q5 | Rule::Q7 | Rule::Q12 | Rule::F2
    ) {
        return None;
    }
    let unavailable = roots.keys().find(|root| root.rule == Rule::Q1)?;
    let mut rows = model.queue_rows(now).0.iter();
    rows.any(|row| row.name == *name && row.vhost == *vhost && is_unavailable(row))
        .then(|| unavailable.clone())
}

/// Whether the list of queues, which is read more often than the samples, shows that it is over.
fn has_recovered(model: &Model, found: &Undrained<'_>) -> bool {
    let queue = found.queue.subject();
    let Some(figures) = model.figures_since_samples(&queue) else {
        return false;
    };
    let is_empty = figures.messages == Some(0);
    let drains = figures.delivered > figures.published.or(Some(0.0)) && !figures.only_redelivers;
    match found.symptom {
        Some(Symptom::Deserted) => {
            model.queues.seen_at() > model.flow.asked_at()
                && (is_empty || figures.consumers > Some(0))
        }
        Some(Symptom::Looping) => is_empty,
        // A consumer that hoards takes all that arrives, so its rate proves no recovery.
        Some(Symptom::Stalled) if found.obstacle != DrainObstacle::Hoarding => {
            is_empty || drains || figures.consumers == Some(0)
        }
        Some(Symptom::Stalled | Symptom::Growing) | None => {
            model.has_drained(&queue, found.queue.figures.messages.unwrap_or(0))
        }
    }
}

/// What is seen to keep this queue from draining, even if that is no finding yet.
pub(crate) fn obstacle(model: &Model, queue: &Subject, now: Moment) -> Option<Cause> {
    let undrained = model.undrained_queues(now);
    let found = undrained
        .iter()
        .find(|found| found.queue.subject() == *queue)?;
    remedy::causes(model, found, now)
        .into_iter()
        .find(|cause| cause.fact().is_some())
}
