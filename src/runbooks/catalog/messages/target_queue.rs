//! The queue that a move or an import fills: whether it is there or is declared first, and whether it keeps what
//! it gets.

use super::amqp_access;
use crate::arguments::consent::{self, Consent};
use crate::catalog::routes;
use crate::conditions::judge::fate::known;
use crate::conditions::judge::queue::{free, there};
use crate::prelude::*;
use rmqtop_commands::{MessageCall, NewQueue};
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Fate, Load, Outcome, Queue, Topology};
use rmqtop_model::NoQueue;
use rmqtop_model::definitions::policy::given_name;

pub(super) const TO: Arg = Arg {
    key: "to",
    place: Place::Needed,
    takes: Takes::Text(|text| fault(given_name(text, "a queue"))),
    value: "QUEUE",
    help: "the target queue, in the same vhost",
    completes: routes::complete_queue,
    ..OPTION
};

pub(super) const CREATE: Arg = Arg {
    key: "create",
    takes: Takes::Flag {
        field: "create",
        off: "refuse",
        on: "declare it",
    },
    label: "if missing",
    help: "create a missing target as a durable queue of the source queue's type",
    ..OPTION
};

pub(super) const REKEY: Arg = Arg {
    key: "rekey",
    takes: Takes::Flag {
        field: "rekey",
        off: "is kept",
        on: "may become the queue's name",
    },
    label: "routing key",
    help: "let a message get its queue's name as its routing key, and lose CC",
    ..OPTION
};

/// What a replay or an import does with a routing key that needs a temporary exchange.
pub(super) fn key_effect(action: &Action) -> Effect {
    if action.rekeys() {
        Effect::change(
            "without the permission to declare an exchange, a message loses CC, and may get its queue's name as \
             its routing key",
        )
    } else {
        Effect::background(
            "each keeps its routing key and CC. If those could lead to another queue, it goes through a temporary \
             exchange, rmqtop.via.*; without the permission to declare that, it is left where it is",
        )
    }
}

pub(super) const DEADLINE: Duration = Duration::from_secs(60);

pub(super) struct TargetQueue<'a> {
    vhost: &'a VhostName,
    name: &'a QueueName,
    /// Set if it is declared first.
    new: Option<NewQueue>,
}

impl<'a> TargetQueue<'a> {
    /// With a type to `create`, a missing queue is added to `topology`.
    pub(crate) fn of(
        Target { model, now, .. }: Target<'_>,
        checks: &mut Checks<'_>,
        topology: &mut Topology,
        (vhost, name): (&'a VhostName, &'a QueueName),
        create: Option<QueueType>,
    ) -> Result<Self, Refusal> {
        let is_absent = matches!(model.queue_at(vhost, name, now), Err(NoQueue::Absent));
        let mut queue = Self {
            vhost,
            name,
            new: None,
        };
        if let Some(kind) = create.filter(|_| is_absent) {
            let is_quorum = kind == QueueType::Quorum;
            queue.new = Some(NewQueue {
                vhost: vhost.clone(),
                queue: name.clone(),
                queue_type: if is_quorum { "quorum" } else { "classic" }.to_owned(),
            });
            topology::add_queue(model, topology, (vhost, name), kind, now);
            let is_allowed = !name.0.raw().starts_with("amq.") && name.0.raw().len() <= 255;
            let answer = if is_allowed {
                yes(format!("{name} is declared first"))
            } else {
                no("a queue name cannot begin with amq. or be longer than 255 bytes")
                    .instead("choose another name")
            };
            checks.found(&QUEUE_TARGET, answer);
        } else {
            let (mut answer, row) = there(model, vhost, name, now);
            answer.instead = answer.instead.map(|it| {
                if is_absent {
                    advice!("{}; --create declares it", it)
                } else {
                    it
                }
            });
            checks.found(&QUEUE_TARGET, row.as_ref().map_or(answer, free));
        }
        checks.verdict()?;
        known(topology, model, vhost, name, now).map_err(|gap| checks.refused(gap.words()))?;
        Ok(queue)
    }

    /// What becomes of `load` there. `instead` is the advice if it does not fit.
    pub(crate) fn weigh(
        &self,
        checks: &mut Checks<'_>,
        topology: &Topology,
        (load, instead): (Load, String),
        consent: Consent,
    ) -> Result<Outcome, Refusal> {
        let outcome = topology.move_into(self.queue(checks, topology)?, load);
        self.judge(checks, &outcome, instead, consent);
        Ok(outcome)
    }

    pub(super) fn queue<'t>(
        &self,
        checks: &mut Checks<'_>,
        topology: &'t Topology,
    ) -> Result<&'t Queue, Refusal> {
        let queue = topology.queue(self.name);
        queue.ok_or_else(|| checks.refused(format!("{} is not known", self.name)))
    }

    /// Records whether it keeps what it gets, by this `outcome`.
    pub(super) fn judge(
        &self,
        checks: &mut Checks<'_>,
        outcome: &Outcome,
        instead: String,
        consent: Consent,
    ) {
        let name = self.name;
        let answer = consent::answer(
            outcome.misfits(),
            format!("{name} has room for them"),
            instead,
        );
        if outcome
            .misfits()
            .any(|it| it.queue == *name && it.fate == Fate::Rejected)
        {
            // Nothing would be lost, and no consent makes them fit.
            checks.found(&QUEUE_ROOM, answer);
        } else {
            consent::weigh(checks, &QUEUE_ROOM, answer, consent);
        }
    }

    /// What the run watches.
    pub(super) fn scope(&self, topology: &Topology) -> Subject {
        if topology.is_whole() {
            Subject::Vhost(self.vhost.clone())
        } else {
            Subject::queue(self.vhost, self.name)
        }
    }

    pub(crate) fn effects(&self, topology: &Topology) -> Vec<Effect> {
        let name = self.name;
        let declared = self.new.as_ref().map(|it| {
            Effect::change(format!(
                "{name} is declared as a durable {} queue, without arguments or bindings",
                it.queue_type
            ))
        });
        let is_read = topology.queue(name).is_some_and(Queue::has_consumers);
        let read =
            is_read.then(|| Effect::change(format!("{name} has consumers, who get them at once")));
        declared.into_iter().chain(read).collect()
    }

    pub(super) fn declaration(&self) -> Option<&NewQueue> {
        self.new.as_ref()
    }

    /// The step that declares it.
    pub(crate) fn step(
        &self,
        target: Target<'_>,
        checks: &mut Checks<'_>,
    ) -> Result<Option<Step>, Refusal> {
        let Some(new) = self.new.clone() else {
            return Ok(None);
        };
        let (title, proof) = (
            format!("declare {}", self.name),
            Question::queue_served(self.vhost, self.name),
        );
        let call = MessageCall::Declare(new);
        let step = amqp_access::step(
            target,
            checks,
            "declare",
            title,
            DEADLINE,
            call,
            proof.clone(),
        )?;
        Ok(Some(step.proved_by([proof])))
    }
}
