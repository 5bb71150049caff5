//! F5: a consumer whose deliveries the broker does not count falls behind. Queues are judged by their depth, and the readers of
//! streams by their lag.

use crate::causes::cause::Cause;
use crate::facts::SymptomFact;
use crate::facts::symptoms::words::LaggingConsumer;
use crate::findings::accepted::capped;
use crate::rules::flow::drain;

use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::flow::clients::{describe, whereabouts};
use crate::rules::{Rule, define_check};
use rmqtop_model::{Model, Moment, QueueFlow, Shown, SourceKind, StalledReader, Subject};
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Flow],
    F5 [Late, Symptom] {
        title: "a stream, MQTT or AMQP 1.0 consumer falls behind, or a new backlog has no consumer",
        impact: "Its messages wait longer and longer",
        needs: "The management API with statistics; for streams, the plugin rabbitmq_stream_management.",
        next: "Read the log of the client that the finding names, and restart it if it hangs.",
        check: "Whether the client hangs or grants no credit, and whether this is a burst that it works off later.",
        origin: "The brokers' samples: the depth of a queue, and the data sent to a reader.",
    }
};

/// Up to this many seconds it may be a burst, or a batch.
const PATIENCE: u64 = 90;

const fn severity(seconds: u64) -> Severity {
    if seconds < PATIENCE {
        Severity::Info
    } else {
        Severity::Warning
    }
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let readers = model
        .current_flow(now)
        .map_or(&[][..], |flow| &flow.stalled_readers);
    let mut found: Vec<Finding> = model
        .sampled_queues(now)
        .iter()
        .filter_map(|queue| of_queue(model, queue).or_else(|| of_unread(model, queue, now)))
        .collect();
    for finding in readers.iter().map(|reader| of_reader(model, reader)) {
        match found
            .iter_mut()
            .find(|known| known.subject == finding.subject)
        {
            Some(known) => {
                let fact = Box::new(finding.title);
                known.evidence.push(SymptomFact::OtherCase { fact }.into());
            }
            None => found.push(finding),
        }
    }
    capped(model, found)
}

/// The broker does not say which connection an AMQP 1.0 consumer has.
pub(crate) fn needs_connections(model: &Model, now: Moment) -> bool {
    model
        .sampled_queues(now)
        .iter()
        .any(|queue| queue.clients().is_empty() && queue.uncounted_backlog().is_some())
}

fn consumers(model: &Model, queue: &QueueFlow) -> LaggingConsumer {
    if !queue.clients().is_empty() {
        return LaggingConsumer::Known {
            clients: describe(model, queue.clients()),
        };
    }
    if let Some(session) = queue.name.0.as_str().strip_prefix("mqtt-subscription-") {
        let id = session.trim_end_matches("qos1").trim_end_matches("qos0");
        return LaggingConsumer::Mqtt { id: Shown::new(id) };
    }
    let rows = model
        .connections
        .last()
        .into_iter()
        .flat_map(|page| &page.rows);
    let candidates = rows.filter(|row| {
        row.vhost.as_ref() == Some(&queue.vhost)
            && row
                .login()
                .uncounted
                .is_some_and(|protocol| protocol.raw() == "AMQP 1.0")
    });
    let candidates = candidates
        .filter_map(|row| {
            Some((
                model.identity_of(row).application.clone(),
                row.user.clone()?,
            ))
        })
        .collect();
    LaggingConsumer::Unknown { candidates }
}

fn of_queue(model: &Model, queue: &QueueFlow) -> Option<Finding> {
    let backlog = queue.uncounted_backlog()?;
    if model.has_drained(&queue.subject(), backlog.grown) {
        return None;
    }
    let title = SymptomFact::FallingBehind {
        vhost: queue.vhost.clone(),
        queue: queue.name.clone(),
        grown: backlog.grown,
        lasted: backlog.seconds,
    };
    let held = queue.figures.unacknowledged?;
    let consumer = consumers(model, queue);
    let cause = Cause::unexplained(if held == 0 {
        SymptomFact::ConsumerIdle { consumer }
    } else {
        SymptomFact::ConsumerSlow { consumer }
    });
    Some(
        Finding::new(Rule::F5, severity(backlog.seconds), queue.subject(), title)
            .evidence([SymptomFact::UncountedWork { held }])
            .causes([cause.then(
                "restart it, which requeues what it holds; if it works, add consumers; if it gets \
                 nothing, look for a growing Send-Q in `ss -tn` on its way",
            )]),
    )
}

fn of_reader(model: &Model, reader: &StalledReader) -> Finding {
    let title = SymptomFact::ReaderStalled {
        client: reader.client.describe(model),
        vhost: reader.vhost.clone(),
        stream: reader.stream.clone(),
        lasted: reader.seconds,
        lag: reader.lag,
    };
    let cause = Cause::unexplained(SymptomFact::ReaderConnected);
    Finding::new(
        Rule::F5,
        severity(reader.seconds),
        Subject::queue(&reader.vhost, &reader.stream),
        title,
    )
    .evidence(whereabouts(model, std::slice::from_ref(&reader.client)))
    .causes([
        cause.then("restart that application; make sure that it resumes from its stored offset")
    ])
    .also_about([reader.client.identity(model).application])
}

/// Its consumer may be about to start, so this stays info until Q12 takes over.
fn of_unread(model: &Model, queue: &QueueFlow, now: Moment) -> Option<Finding> {
    let read_at = model.flow.seen_at()?;
    if model
        .figures_since_samples(&queue.subject())
        .is_some_and(|figures| figures.messages == Some(0) || figures.consumers > Some(0))
    {
        return None;
    }
    let backlog = queue.unread_backlog().filter(|backlog| {
        (60..600).contains(&backlog.seconds)
            && !queue.may_delay()
            && queue.minutes.ready.increase(2) > 0
    })?;
    let title = SymptomFact::UnreadBacklog {
        vhost: queue.vhost.clone(),
        queue: queue.name.clone(),
        grown: backlog.grown,
        lasted: backlog.seconds,
    };
    let finding = Finding::new(Rule::F5, Severity::Info, queue.subject(), title)
        .began(read_at.earlier(Duration::from_secs(backlog.seconds)));
    Some(match drain::of_dead_letters(model, queue, now) {
        Some(cause) => finding.causes([cause]),
        None => finding.step(
            "start its consumer, or find what has begun to route messages there: a new binding, \
             policy or routing key",
        ),
    })
}
