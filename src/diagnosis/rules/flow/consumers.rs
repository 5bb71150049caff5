//! Q22: one consumer of a queue is stalled, while others work.

use super::clients::{labels, whereabouts};
use crate::facts::QueueFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::symptoms::queue_label;
use crate::rules::{Rule, define_check};
use rmqtop_model::{ConsumingClient, IntoTree, Model, Moment, QueueFlow, SourceKind, Subject};
use rmqtop_runbooks::Runbook;
use std::collections::BTreeSet;
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Flow],
    Q22 [] {
        title: "one consumer acknowledges nothing, while others work",
        impact: "The messages that it holds reach no other consumer",
        needs: "The management API with statistics, and consumers that use AMQP 0-9-1.",
        next: "Restart that client, or close its connection (connection-close); either requeues what it holds. Give it a prefetch limit.",
        plans: [ConnectionClose],
        check: "Whether that client hangs, whether it acknowledges at all, and whether one task or batch can take this \
            long.",
        origin: "RabbitMQ documentation, Consumer Prefetch.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    model
        .sampled_queues(now)
        .iter()
        .filter_map(|queue| finding(model, queue))
        .collect()
}

fn finding(model: &Model, queue: &QueueFlow) -> Option<Finding> {
    // An alarm keeps the broker from reading the acknowledgements of a client that also publishes.
    let stalled = queue
        .close_look
        .as_ref()?
        .stalled
        .iter()
        .filter(|consumer| !consumer.client.is_blocked);
    let idle = stalled.clone().map(|consumer| consumer.seconds).min()?;
    let held: u64 = stalled.clone().map(|consumer| consumer.held).sum();
    let clients: Vec<ConsumingClient> = stalled.map(|consumer| consumer.client.clone()).collect();
    let title = QueueFact::StalledConsumers {
        clients: labels(model, &clients),
        queue: queue_label(&queue.vhost, &queue.name),
        held,
        idle: Duration::from_secs(idle),
    };
    let connections: BTreeSet<&str> = clients
        .iter()
        .map(|client| client.connection.raw())
        .into_set();
    Some(
        Finding::new(Rule::Q22, Severity::Warning, queue.subject(), title)
            .evidence(whereabouts(model, &clients))
            .causes(super::drain::silent_client(model, &clients))
            .also_about(
                clients
                    .iter()
                    .map(|client| client.identity(model).application),
            )
            .also_about(
                clients
                    .iter()
                    .map(|client| Subject::Connection(client.connection.clone())),
            )
            .answered_by(Runbook::ConnectionClose.command().words(connections)),
    )
}
