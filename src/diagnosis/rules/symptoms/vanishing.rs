//! F1: messages leave a queue without being consumed. A TTL or a limit that works as designed is only described, for the
//! queue's details.

use crate::causes::cause::WithStep;
use crate::causes::cause::{Cause, NextStep};
use crate::facts::symptoms::words::{self, Fate};
use crate::facts::{RouteFact, SymptomFact};
use crate::findings::accepted::capped;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::broker::slow;
use crate::rules::flow::clients;
use crate::rules::{Rule, define_check};
use rmqtop_forecast::routing::topology;
use rmqtop_model::ChangeKind;
use rmqtop_model::definitions::catalog::exchange_name;
use rmqtop_model::text::format::rate;
use rmqtop_model::{
    Deficit, MessageExit, Model, Moment, QueueFlow, QueueName, Shown, SourceKind, Subject,
};
use rmqtop_runbooks::{Advice, Runbook, advice};
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Flow],
    F1 [Late, Symptom, Queues] {
        title: "messages leave a queue without being consumed",
        impact: "Their work is not done, and their publishers are not told",
        needs: "The management API with statistics.",
        next: "If a consumer keeps failing on these messages, stop it so that they stay in the queue. Otherwise raise the TTL or the limit \
               that the finding names, or give the queue a dead-letter exchange.",
        origin: "The brokers' samples: what came in, less what was consumed, less the queue's growth.",
    }
};

struct Loss<'a> {
    queue: &'a QueueFlow,
    deficit: Deficit,
    fate: Fate,
}

fn losses(model: &Model, now: Moment) -> impl Iterator<Item = Loss<'_>> {
    let watched = model
        .sampled_queues(now)
        .iter()
        .filter(|queue| queue.close_look.is_some());
    watched.filter_map(move |queue| Loss::new(model, queue, now))
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    // One channel counts both deliveries and acknowledgements, so these agree even if a member reports late.
    let proven = losses(model, now)
        .filter(|loss| loss.is_by_consumers() || !slow::is_struggling(model, now));
    capped(
        model,
        proven.filter_map(|loss| loss.finding(model)).collect(),
    )
}

/// Whether the bindings would show if dead letters arrive.
pub(crate) fn needs_routes(model: &Model, now: Moment) -> bool {
    losses(model, now).any(|loss| loss.fate != Fate::Dropped)
}

/// How messages leave this queue unconsumed, unless a finding says it.
pub fn describe(model: &Model, queue: &Subject, now: Moment) -> Option<String> {
    let queue = model
        .sampled_queues(now)
        .iter()
        .find(|sampled| sampled.subject() == *queue)?;
    let loss = Loss::new(model, queue, now).filter(|loss| loss.severity().is_none())?;
    Some(format!(
        "{} leave unconsumed: {}; {}",
        rate(loss.per_second()),
        words::exit(loss.deficit.exit),
        loss.destination()
    ))
}

impl<'a> Loss<'a> {
    fn new(model: &Model, queue: &'a QueueFlow, now: Moment) -> Option<Self> {
        let deficit = model.deficit(queue, now)?;
        let fate = queue
            .settings()
            .dead_letter
            .map_or(Fate::Dropped, |target| {
                match topology::dead_letter_queues(model, (&queue.vhost, &queue.name), &target, now)
                {
                    Some(queues)
                        if matches!(queues.as_slice(), [(only, _)] if *only == queue.name)
                            && deficit.exit != MessageExit::Rejected =>
                    {
                        Fate::Cycle
                    }
                    Some(queues)
                        if !queues.is_empty()
                            && queues
                                .iter()
                                .all(|(name, _)| leads_back(model, queue, name, now)) =>
                    {
                        Fate::Retried(queues.into_iter().map(|(name, _)| name).collect())
                    }
                    Some(queues) if !queues.is_empty() => {
                        Fate::Caught(queues.into_iter().map(|(name, _)| name).collect())
                    }
                    Some(_) if target.key.is_some() || !target.exchange.is_empty() => {
                        Fate::Unrouted
                    }
                    Some(_) | None => Fate::DeadLettered,
                }
            });
        Some(Self {
            queue,
            deficit,
            fate,
        })
    }

    const fn is_by_consumers(&self) -> bool {
        matches!(
            self.deficit.exit,
            MessageExit::DeliveryLimit(_) | MessageExit::Rejected
        )
    }

    /// `None` for what may well be designed: a delay queue, retries, or a feed that keeps only its latest values.
    fn severity(&self) -> Option<Severity> {
        let Deficit {
            missing,
            finished,
            is_new,
            exit,
            ..
        } = self.deficit;
        let has_takers =
            self.queue.figures.consumers > Some(0) || finished > 0 || self.is_by_consumers();
        let is_total = has_takers && finished * 10 <= missing;
        let is_latest_only = self.queue.settings().max_length == Some(1);
        match (&self.fate, exit) {
            (_, MessageExit::Refused) => Some(Severity::Warning),
            (Fate::Unrouted | Fate::Cycle, _) | (Fate::Dropped, MessageExit::DeliveryLimit(_)) => {
                Some(Severity::Critical)
            }
            (Fate::Caught(_) | Fate::Retried(_) | Fate::DeadLettered, _) => {
                (is_total || (is_new && missing > finished * 2)).then_some(Severity::Warning)
            }
            (Fate::Dropped, MessageExit::Rejected) if is_total || is_new => {
                Some(Severity::Critical)
            }
            (Fate::Dropped, MessageExit::Rejected) => Some(Severity::Warning),
            (Fate::Dropped, _) if !has_takers => is_new.then_some(Severity::Warning),
            (Fate::Dropped, _) if finished == 0 || (is_new && !is_latest_only) => {
                Some(Severity::Critical)
            }
            (Fate::Dropped, _) => {
                (self.queue.is_persistent && !is_latest_only).then_some(Severity::Warning)
            }
        }
    }

    fn per_second(&self) -> f64 {
        self.deficit.missing as f64 / self.deficit.span as f64
    }

    fn destination(&self) -> SymptomFact {
        let exchange = exchange_name(
            &self
                .queue
                .settings()
                .dead_letter
                .map_or_default(|target| target.exchange),
        );
        SymptomFact::Destination {
            fate: self.fate.clone(),
            exchange,
        }
    }

    /// Where to change the setting that applies.
    fn raising(&self, key: &str) -> Advice {
        let queue = self.queue;
        let argument = queue
            .arguments
            .get(&format!("x-{key}"))
            .and_then(serde_json::Value::as_u64);
        let policy = queue.policies.get(key).and_then(serde_json::Value::as_u64);
        if argument.is_some_and(|own| policy.is_none_or(|other| own <= other)) {
            return advice!(
                "raise `x-{key}` in its application and with {}",
                Runbook::QueueRedeclare.named()
            );
        }
        let places = [
            ("policy", &queue.policy),
            ("operator policy", &queue.operator_policy),
        ];
        let places: Vec<String> = places
            .iter()
            .filter_map(|(kind, name)| Some(format!("the {kind} {}", name.as_ref()?)))
            .collect();
        advice!("raise or remove `{key}` in {}", places.join(" or "))
    }

    /// If the last change of its policy has taken its dead-letter exchange away.
    fn lost_dead_lettering(&self, model: &Model) -> Option<Cause> {
        let queue = [self.queue.subject()];
        let last = model
            .changes_of(&queue)
            .find(|change| matches!(change.kind, ChangeKind::QueuePolicy { .. }))?;
        let ChangeKind::QueuePolicy { from, to, .. } = &last.kind else {
            return None;
        };
        if self.fate != Fate::Dropped || !from.definition.raw().contains("\"dead-letter-exchange\"")
        {
            return None;
        }
        let former = from.policy.clone()?;
        let step = if let Some(policy) = &to.policy {
            advice!(
                "give {policy} that `dead-letter-exchange` too, or narrow its pattern ({})",
                Runbook::PolicySet.named()
            )
        } else {
            advice!("set {former} again ({})", Runbook::PolicySet.named())
        };
        Some(
            RouteFact::DeadLetteringLost {
                from: former,
                to: to.policy.clone(),
            }
            .then(step),
        )
    }

    fn cause(&self, model: &Model) -> Cause {
        let queue = self.queue;
        let who = if queue.clients().is_empty() {
            "its consumer".to_owned()
        } else {
            format!("the consumer {}", clients::describe(model, queue.clients()))
        };
        let consume = match (queue.figures.consumers, self.deficit.finished) {
            (Some(0), 0) => "start the application that consumes it".to_owned(),
            (_, 0) => format!("restart {who}, which finishes nothing"),
            (_, finished) => format!(
                "make its consumers {:.1} times as fast",
                (self.deficit.missing + finished) as f64 / finished as f64
            ),
        };
        let keep = if matches!(self.fate, Fate::Caught(_) | Fate::DeadLettered) {
            advice!(
                "{} then brings the dead letters back",
                Runbook::QueueReplay.named()
            )
        } else {
            "a dead-letter queue would keep them".into()
        };
        if matches!(self.fate, Fate::Retried(_)) {
            return NextStep::from(format!(
                "read in the log of {who} why it fails on them, and make it give a message up \
                 after a few rounds"
            ))
            .into();
        }
        let step = match self.deficit.exit {
            MessageExit::DeliveryLimit(_) | MessageExit::Rejected => advice!(
                "stop {who}, so that the messages wait; start it when it is repaired or rolled \
                 back; {}",
                keep
            ),
            MessageExit::Ttl(_) => advice!("{}, or {consume}", self.raising("message-ttl")),
            MessageExit::Overflow | MessageExit::Refused => advice!(
                "{}, or {consume}",
                self.raising(if queue.settings().max_length.is_some() {
                    "max-length"
                } else {
                    "max-length-bytes"
                })
            ),
            MessageExit::Unknown => {
                return Cause::not_known(advice!(
                    "see whether the publisher sets an `expiration`, in its code or with {} on \
                     its exchange: raise that, or {consume}; if it sets none, find the job that \
                     purges the queue",
                    Runbook::Tap.named()
                ));
            }
        };
        NextStep::Manual(step).into()
    }

    /// How to give the dead letters a route.
    fn rerouting(&self, model: &Model) -> Option<Advice> {
        if self.fate == Fate::Cycle {
            return Some(
                "set `dead-letter-routing-key` in its policy or arguments to the key of the queue \
                 that should get them"
                    .into(),
            );
        }
        let target = self
            .queue
            .settings()
            .dead_letter
            .filter(|_| self.fate == Fate::Unrouted)?;
        let key = target.key.as_deref().map(Shown::new);
        let exchange = Shown::new(&target.exchange);
        let routing = model.catalog.last()?.vhosts.get(&self.queue.vhost)?;
        let runbook = if target.exchange.is_empty() {
            let declare = Runbook::QueueDeclare.command();
            match key {
                Some(key) => declare.word(key),
                None => declare.placeholder("KEY"),
            }
        } else if routing
            .exchanges
            .iter()
            .any(|known| known.name == target.exchange)
        {
            let bind = Runbook::Bind
                .command()
                .word(exchange)
                .left_open("--to QUEUE");
            match key {
                Some(key) => bind.option("key", key),
                None => bind.left_open("--key KEY"),
            }
        } else {
            let declare = Runbook::ExchangeDeclare.command().word(exchange);
            declare.option("type", "fanout").left_open("--bind QUEUE")
        };
        let own_key = if target.key.is_none() {
            "; they keep the routing key with which they were published"
        } else {
            ""
        };
        Some(advice!(
            "give the dead letters a queue: {}{own_key}",
            runbook.option("vhost", &self.queue.vhost.0).run(&model.aim)
        ))
    }

    fn finding(&self, model: &Model) -> Option<Finding> {
        let Self { queue, deficit, .. } = self;
        let is_loss = matches!(self.fate, Fate::Dropped | Fate::Unrouted | Fate::Cycle);
        let title = SymptomFact::Vanishing {
            vhost: queue.vhost.clone(),
            queue: queue.name.clone(),
            fate: self.fate.clone(),
            per_second: self.per_second(),
            exit: deficit.exit,
        };
        let balance = SymptomFact::Balance {
            span: deficit.span,
            missing: deficit.missing,
            finished: deficit.finished,
            redelivered: deficit.redelivered,
            since: deficit.since,
        };
        let is_delay = matches!(self.fate, Fate::Unrouted | Fate::Cycle)
            && !self.is_by_consumers()
            && !queue.was_consumed;
        let mut finding = Finding::new(Rule::F1, self.severity()?, queue.subject(), title);
        finding.is_loss = is_loss;
        if is_loss {
            finding = finding.evidence([self.destination()]);
        } else {
            finding.impact.push(self.destination().to_string());
        }
        if let Some(read_at) = model.flow.seen_at().filter(|_| deficit.is_new) {
            finding = finding.began(read_at.earlier(Duration::from_secs(deficit.since)));
        }
        Some(
            finding
                .evidence([balance])
                .evidence(clients::whereabouts(model, queue.clients()))
                .causes(self.lost_dead_lettering(model))
                .causes(self.rerouting(model).map(NextStep::Manual))
                .causes((!is_delay).then(|| self.cause(model)))
                .also_about(
                    queue
                        .clients()
                        .iter()
                        .map(|client| client.identity(model).application),
                ),
        )
    }
}

/// Whether the messages in `target` expire into `queue` again.
fn leads_back(model: &Model, queue: &QueueFlow, target: &QueueName, now: Moment) -> bool {
    let mut sampled = model.sampled_queues(now).iter();
    let Some(route) = sampled
        .find(|other| other.vhost == queue.vhost && other.name == *target)
        .and_then(|other| other.settings().dead_letter)
    else {
        return false;
    };
    let reached = topology::dead_letter_queues(model, (&queue.vhost, target), &route, now)
        .unwrap_or_default();
    reached.iter().any(|(name, _)| *name == queue.name)
}
