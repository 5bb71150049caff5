//! What the samples of a queue show: Q13 (it is full) and Q14 (its dead letters are stuck).

use super::drain;
use crate::facts::QueueFact;
use crate::findings::accepted::capped;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::{Model, Moment, Overflow, QueueFlow, Shown, SourceKind};
use rmqtop_runbooks::{Runbook, advice};
use serde_json::Value;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Flow],
    Q13 [Late] {
        title: "a queue is full and refuses messages",
        impact: "Publishers that use confirms get a nack; the messages of the others are lost",
        needs: "The management API with statistics.",
        next: "Let consumers catch up, move messages away (queue-move), or raise the limit (policy-set).",
        plans: [QueueMove, PolicySet],
        origin: "RabbitMQ documentation, Queue Length Limit: overflow behaviour.",
    }
    Q14 [Late] {
        title: "dead letters are stuck in a quorum queue",
        impact: "They reach no consumer, and count against the queue's limits and the disk",
        needs: "The management API with statistics.",
        next: "Declare and bind the target of its dead letter exchange (queue-declare, bind), or make room there. The queue \
            tries again within three minutes. Do not change `dead-letter-strategy`: that deletes them.",
        plans: [QueueDeclare],
        origin: "RabbitMQ documentation, Quorum Queues: at-least-once dead lettering.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let queues = model.current_flow(now).map_or(&[][..], |flow| &flow.queues);
    let undrained = if queues.iter().any(|queue| full(queue).is_some()) {
        model.undrained_queues(now)
    } else {
        Vec::new()
    };
    let full = queues.iter().filter_map(full).map(|finding| {
        let mut all = undrained.iter();
        let found = all.find(|it| it.queue.subject() == finding.subject);
        finding.causes(
            found
                .into_iter()
                .flat_map(|it| drain::explain(model, it, now).causes),
        )
    });
    let mut found = capped(model, queues.iter().filter_map(stuck).collect());
    found.extend(capped(model, full.collect()));
    found
}

fn finding(rule: Rule, queue: &QueueFlow, title: QueueFact) -> Finding {
    let consumers = queue
        .figures
        .consumers
        .map(|consumers| QueueFact::ConsumerCount {
            vhost: queue.vhost.clone(),
            consumers,
        });
    Finding::new(rule, Severity::Warning, queue.subject(), title).evidence(consumers)
}

fn stuck(queue: &QueueFlow) -> Option<Finding> {
    let target = (queue.stuck_letters > 0).then(|| queue.settings().dead_letter)??;
    let title = QueueFact::StuckLetters {
        queue: queue.name.clone(),
        letters: queue.stuck_letters,
    };
    Some(
        finding(Rule::Q14, queue, title).causes([QueueFact::DeadLettersRefused {
            exchange: Shown::new(&target.exchange),
            key: target.key.as_deref().map(Shown::new),
        }]),
    )
}

fn full(queue: &QueueFlow) -> Option<Finding> {
    let may_reject =
        queue.arguments.contains_key("x-overflow") || queue.policies.contains_key("overflow");
    let settings = may_reject
        .then(|| queue.settings())
        .filter(|it| it.overflow != Overflow::DropHead)?;
    let held = queue.figures.ready? + queue.stuck_letters;
    // A classic queue refuses the message that would exceed the limit, so it stays just below it.
    let with_next = queue.ready_bytes.map(|size| size + size / held.max(1));
    let name = queue.name.clone();
    let (key, most, title) = if let Some(most) = settings.max_length.filter(|most| held >= *most) {
        (
            "max-length",
            most,
            QueueFact::FullByLength { queue: name, most },
        )
    } else {
        let most = settings.max_bytes.filter(|most| with_next > Some(*most))?;
        (
            "max-length-bytes",
            most,
            QueueFact::FullBySize { queue: name, most },
        )
    };
    let is_argument = queue
        .arguments
        .get(format!("x-{key}").as_str())
        .and_then(Value::as_u64)
        == Some(most);
    let change = match &queue.policy {
        _ if is_argument => advice!(
            "raise `x-{key}` in its application and with {}",
            Runbook::QueueRedeclare.named()
        ),
        Some(policy) => {
            advice!("raise `{key}` in the policy {policy}, or in an operator policy that is lower")
        }
        None => advice!("raise `{key}` in its operator policy"),
    };
    let step = advice!("let its consumers catch up, or {}", change);
    Some(
        finding(Rule::Q13, queue, title)
            .step(step)
            .follows(Root::new(Rule::Q14, queue.subject())),
    )
}
