//! The episodes of applications, as their queues' samples show them: stalls, backlogs and lost messages.

use super::Episode;
use crate::causes::linker::Thing;
use crate::history::chronicle::Context;
use jiff::Timestamp;
use rmqtop_model::IncidentKind;
use rmqtop_model::LogEvent;
use rmqtop_model::text::format::{age, rate};
use rmqtop_model::text::words::count;
use rmqtop_model::{MessageExit, PastTrouble, Program, QueueFlow, Spell};

pub(crate) fn episodes(context: &Context<'_>) -> Vec<Episode> {
    let traffic = &context.evidence.traffic;
    let starts = traffic
        .starts
        .values()
        .map(|start| start.map_or(i64::MAX, Timestamp::as_second));
    let restarts = context
        .events
        .iter()
        .filter(|(_, event)| *event == LogEvent::Ready(Program::Broker));
    let counted_since = starts
        .chain(restarts.map(|(record, _)| record.at.as_second()))
        .max()
        .unwrap_or(0);
    let mut found = Vec::new();
    for past in &traffic.queues {
        found.extend(
            past.spells(counted_since, traffic.delay)
                .iter()
                .filter_map(|spell| episode(&past.queue, spell)),
        );
    }
    found
}

fn fate(exit: MessageExit) -> String {
    match exit {
        MessageExit::DeliveryLimit(limit) => format!("reached the delivery limit of {limit}"),
        MessageExit::Rejected => "were rejected by its consumers".to_owned(),
        MessageExit::Overflow => "were pushed out by its length limit".to_owned(),
        MessageExit::Refused => "were refused at its length limit".to_owned(),
        MessageExit::Ttl(ttl) if ttl.as_secs() > 0 => format!("expired after {}", age(ttl)),
        MessageExit::Ttl(_) => "expired".to_owned(),
        MessageExit::Unknown => "were dropped, refused or purged".to_owned(),
    }
}

fn cause(trouble: PastTrouble) -> Option<String> {
    match trouble {
        PastTrouble::Unserved => Some("no consumer took any".to_owned()),
        PastTrouble::Held(held) => Some(format!(
            "its consumers held {} and acknowledged none",
            count(held, "message")
        )),
        PastTrouble::Loop(times) => Some(format!(
            "messages were delivered again {}",
            count(times, "time")
        )),
        PastTrouble::Backlog(arrived, finished) => (finished > 0.0).then(|| {
            format!(
                "about {} arrived, and {} were finished",
                rate(arrived),
                rate(finished)
            )
        }),
        PastTrouble::Loss => None,
    }
}

fn episode(queue: &QueueFlow, spell: &Spell) -> Option<Episode> {
    let name = if queue.vhost.0.raw() == "/" {
        queue.name.to_string()
    } else {
        format!("{} (vhost {})", queue.name, queue.vhost)
    };
    let peak = count(spell.peak, "message");
    let may_pass_on = spell
        .lost
        .is_some_and(|(_, exit)| exit != MessageExit::Refused);
    let is_dead_lettered = may_pass_on && queue.settings().dead_letter.is_some();
    let (kind, title) = match (spell.lost, spell.trouble) {
        (Some((lost, exit)), _) => (
            if is_dead_lettered {
                IncidentKind::DeadLettered
            } else {
                IncidentKind::MessagesLost
            },
            format!("about {} of {name} {}", count(lost, "message"), fate(exit)),
        ),
        (None, PastTrouble::Backlog(..)) => (
            IncidentKind::Backlog,
            format!("{name} fell behind by at least {peak}"),
        ),
        (None, PastTrouble::Loop(_)) => (
            IncidentKind::QueueStalled,
            format!("the consumers of {name} kept repeating their work"),
        ),
        (None, PastTrouble::Unserved | PastTrouble::Held(_) | PastTrouble::Loss) => (
            IncidentKind::QueueStalled,
            format!("{name} stood still, and at least {peak} waited"),
        ),
    };
    let effect = may_pass_on.then(|| whereabouts(queue));
    Some(Episode {
        end: spell.end.and_then(|end| Timestamp::from_second(end).ok()),
        names: vec![queue.vhost.0.clone(), queue.name.0.clone()],
        cause: cause(spell.trouble),
        things: vec![Thing::Queue(queue.vhost.clone(), queue.name.clone())],
        effect: effect.map(str::to_owned),
        count: spell.lost.map_or(spell.peak, |(lost, _)| lost),
        ..Episode::new(kind, Timestamp::from_second(spell.start).ok()?, title)
    })
}

/// Where its dead letters went. A policy may have been different at that time.
fn whereabouts(queue: &QueueFlow) -> &'static str {
    if queue.arguments.contains_key("x-dead-letter-exchange") {
        "the queue has a dead-letter exchange; look for them there"
    } else if queue.settings().dead_letter.is_some() {
        "its policy now has a dead-letter exchange; look for them there"
    } else {
        "the queue has no dead-letter exchange"
    }
}
