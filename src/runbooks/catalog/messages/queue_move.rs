//! Owns `queue-move`: messages go from queues to another one, over AMQP. Each is confirmed there
//! before it is acknowledged here.

use super::amqp_access;
use super::message_choice::{LIMIT, MATCH, ONLY, selection};
use super::move_steps::{Batch, MoveRequest};
use super::queue_choice::{self, PATTERN};
use super::queue_names::{self, QUEUES, named};
use super::target_place::{TO_CLUSTER, TO_VHOST, TargetPlace};
use super::target_queue::{self, CREATE, REKEY, TO, TargetQueue, key_effect};
use crate::action::{MoveTarget, Selection};
use crate::arguments::Answers;
use crate::arguments::consent::{self, ACCEPT_LOSS, Consent};
use crate::catalog::policy;
use crate::catalog::routes::creation::numbered;
use crate::prelude::*;
use rmqtop_commands::{Destination, DistantQueue, MessageCall, MessageMove, NewQueue, Outlet};
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Queue, Topology};

pub(crate) static MOVE: RunbookSpec = RunbookSpec {
    name: "queue-move",
    group: Group::Queues,
    words: "move messages from queues to another one",
    details: "The target may be in another virtual host or cluster. It is refused if the target would not keep \
        them all. Each message leaves its queue only after the broker has confirmed the copy.",
    args: &[
        Arg {
            place: Place::Words,
            ..QUEUES
        },
        policy::VHOST_OF_CHOICE,
        Arg {
            place: Place::Option,
            help: "the target queue; in another vhost or cluster, by default the one of the same name",
            ..TO
        },
        TO_VHOST,
        TO_CLUSTER,
        PATTERN,
        LIMIT,
        MATCH,
        ONLY,
        CREATE,
        Arg {
            help: "give the messages the target's name as their routing key, and remove CC",
            ..REKEY
        },
        ACCEPT_LOSS,
    ],
    make: Some(make),
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    patience: amqp_access::COUNTED_WITHIN,
    requires: Requirements {
        asks: amqp_access::ASKS,
        looks_into: queue_names::looked_up,
        follow_ups,
        uses_amqp: true,
        permissions: &[Permission::Write, Permission::Read],
        ..API_ONLY
    },
    ..USUAL
};

fn make(given: &Answers) -> Result<Action, Fault> {
    let (vhost, queues) = named(given)?;
    let pattern = given.optional(PATTERN.key);
    if queues.is_empty() == pattern.is_none() {
        return Err(Fault::new(
            "queues",
            "name the queues, or give --pattern instead",
        ));
    }
    if pattern.is_some() && given.has(ONLY.key) {
        return Err(Fault::new(ONLY.key, "--only takes messages of one queue"));
    }
    let other_vhost = given
        .optional(TO_VHOST.key)
        .map(|name| VhostName::new(&name));
    let to = MoveTarget {
        queue: given.optional(TO.key).map(|name| QueueName::new(&name)),
        vhost: other_vhost.filter(|other| *other != vhost),
        cluster: given.optional(TO_CLUSTER.key),
    };
    if to == MoveTarget::default() {
        return Err(Fault::new(
            TO.key,
            "name the target queue, or another vhost or cluster",
        ));
    }
    Ok(Action::QueueMove {
        vhost,
        queues,
        pattern,
        to,
        which: selection(given)?,
        filter: given.optional(MATCH.key),
        create: given.flag("create"),
        rekey: given.flag("rekey"),
    })
}

/// A routing key may be the name of any queue, so the target's virtual host is read whole.
fn follow_ups(asked: Asked<'_>) -> Vec<Fact> {
    let Action::QueueMove {
        vhost,
        queues,
        pattern,
        to,
        ..
    } = asked.action
    else {
        return Vec::new();
    };
    let mut facts = queue_choice::of_pattern(asked);
    if to.is_beside_source() {
        facts.extend(whole_vhosts(asked));
        return facts;
    }
    let receivers = match (&to.queue, pattern) {
        (Some(queue), _) => vec![queue.clone()],
        (None, None) => queues.clone(),
        (None, Some(pattern)) => match queue_choice::matched(asked, (vhost, pattern)) {
            Ok([chosen, _]) if chosen.len() <= queue_names::MOST => chosen,
            Ok(_) | Err(_) => return facts,
        },
    };
    facts.push(Fact::Target {
        cluster: asked.action.target_cluster(asked.model).map(str::to_owned),
        vhost: to.vhost.as_ref().unwrap_or(vhost).clone(),
        queues: receivers,
    });
    facts
}

fn routing_key(action: &Action, to: &QueueName, sink: Option<&Queue>) -> Effect {
    if !action.rekeys() {
        return key_effect(action);
    }
    let unless = match sink.and_then(|queue| queue.settings.dead_letter.as_ref()) {
        Some(route) if route.key.is_none() => {
            ", unless its dead-letter exchange needs the message's own"
        }
        Some(_) | None => "",
    };
    Effect::change(format!(
        "CC is removed, and the routing key becomes {to}{unless}"
    ))
}

/// A plan in the making, which gains the steps and effects of one target queue after another.
struct MovePlan<'a> {
    /// The member through which the messages leave.
    source: Target<'a>,
    place: TargetPlace<'a>,
    is_elsewhere: bool,
    topology: Topology,
    consent: Consent,
    checks: Checks<'a>,
    effects: Vec<Effect>,
    steps: Vec<Step>,
}

impl MovePlan<'_> {
    /// Sends `batch` to the queue `to`, which is declared like `model_queue` if it is missing and may be created.
    fn add(
        &mut self,
        batch: &Batch<'_>,
        to: &QueueName,
        model_queue: Option<&Queue>,
    ) -> Result<(), Refusal> {
        let action = self.source.action;
        let kind = created_type(action, model_queue);
        let name = (self.place.vhost, to);
        let receiver = TargetQueue::of(
            self.place.member,
            &mut self.checks,
            &mut self.topology,
            name,
            kind,
        )?;
        let topology = &self.topology;
        let sink = topology.queue(to);
        let fewer = batch.fewer(|load| {
            sink.filter(|queue| !queue.settings.limits_properties())
                .is_some_and(|queue| topology.move_into(queue, load).misfits().next().is_none())
        });
        let instead =
            fewer.unwrap_or_else(|| format!("raise the limits of {to}, or name another target"));
        let outcome = receiver.weigh(
            &mut self.checks,
            topology,
            (batch.load(), instead),
            self.consent,
        )?;
        self.effects.push(routing_key(action, to, sink));
        if sink.is_some_and(|queue| queue.settings.limits_properties()) {
            self.effects.push(Effect::change(format!(
                "properties count towards the byte limit of {to}: the move stops if it is full"
            )));
        }
        self.effects.extend(consent::effects(&outcome));
        self.effects.extend(receiver.effects(topology));
        let mut has = sink
            .and_then(|queue| queue.row.figures().messages)
            .unwrap_or(0);
        let scope = receiver.scope(topology);
        if let Some(new) = receiver.declaration() {
            self.declare(new)?;
        }
        let destination = self.destination(to)?;
        let accepted = consent::queues(outcome.misfits());
        let place = &self.place;
        let steps = batch.steps(
            &mut self.checks,
            "move",
            &destination,
            (Some(&scope), &accepted),
            |call| {
                let described = describe(action, call, (place, to), has);
                has += call.count;
                described
            },
        )?;
        self.steps.extend(steps);
        self.checks.verdict()
    }

    fn destination(&mut self, to: &QueueName) -> Result<Destination, Refusal> {
        if !self.is_elsewhere {
            return Ok(Destination::Queue(to.clone()));
        }
        Ok(Destination::Elsewhere(Box::new(DistantQueue {
            vhost: self.place.vhost.clone(),
            queue: to.clone(),
            at: self.place.address(&mut self.checks)?,
        })))
    }

    fn declare(&mut self, new: &NewQueue) -> Result<(), Refusal> {
        let change = Change::Messages {
            call: MessageCall::Declare(new.clone()),
            at: self.place.address(&mut self.checks)?,
        };
        let step = self.source.step(
            "declare",
            format!("declare {}", new.queue),
            target_queue::DEADLINE,
        );
        let proof = Question::queue_served(&new.vhost, &new.queue).on(self.place.cluster);
        self.steps.push(
            step.sends(change)
                .only_if(self.source.takes_requests())
                .proved_by([proof]),
        );
        Ok(())
    }
}

/// The type of a missing target; `None` unless it may be created.
fn created_type(action: &Action, model_queue: Option<&Queue>) -> Option<QueueType> {
    let Action::QueueMove {
        create: Some(_), ..
    } = action
    else {
        return None;
    };
    let kind = model_queue.and_then(|queue| queue.row.queue_type.clone());
    Some(kind.unwrap_or(QueueType::Classic))
}

fn summary(batch: &Batch<'_>, to: &MoveTarget, place: &TargetPlace<'_>) -> Effect {
    let (messages, origin, place) = (batch.messages(), batch.sources(), place.describe());
    Effect::change(match &to.queue {
        Some(queue) => {
            format!("{messages} will move from {origin} to the end of {queue} ({place})")
        }
        None => format!(
            "{messages} will move from {origin} to the end of the queue of the same name in {place}"
        ),
    })
    .leading()
}

/// The title and the proof of a step whose target has `has` messages before it.
fn describe(
    action: &Action,
    call: &MessageMove,
    (place, to): (&TargetPlace<'_>, &QueueName),
    has: u64,
) -> (String, Question) {
    let MessageMove { vhost, from, .. } = call;
    let target = match call.to.elsewhere() {
        Some(_) => format!("{to} in {}", place.describe()),
        None => to.to_string(),
    };
    if action.filter().is_some() {
        let title = format!("move the matching messages from {from} to {target}");
        return (title, Question::queue_served(vhost, from));
    }
    // A message leaves only after its copy was confirmed, so the source alone is proof enough.
    let proof = match call.to.elsewhere() {
        Some(_) => Question::queue_left(vhost, from, call.count, call.had),
        None => Question::queue_moved(vhost, from, to, call.count, (call.had, has)),
    };
    (
        format!(
            "move {} from {from} to {target}",
            count(call.count, "message")
        ),
        proof,
    )
}

/// The target is the member through which the messages leave.
pub(crate) fn plan(
    target: Target<'_>,
    vhost: &VhostName,
    to: &MoveTarget,
    which: &Selection,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let Target {
        action, model, now, ..
    } = target;
    let (mut from, spared) = queue_choice::queues(target, vhost)?;
    let target_vhost = to.vhost.as_ref().unwrap_or(vhost);
    let is_elsewhere = target_vhost != vhost || action.target_cluster(model).is_some();
    if !is_elsewhere && action.queue_pattern().is_some() && from.len() > 1 {
        from.retain(|queue| Some(queue) != to.queue.as_ref());
    }
    let sources = topology::of_vhost(model, vhost, &from, now);
    let request = MoveRequest {
        vhost,
        queues: &from,
        which,
        filter: action.filter(),
        outlet: Outlet::Broker,
    };
    let (mut checks, batch) = Batch::of(target, &sources, request, consent)?;
    let is_target = |queue: &&QueueName| to.queue.as_ref().is_none_or(|to| to == *queue);
    if !is_elsewhere && let Some(both) = from.iter().find(is_target) {
        let reason = format!("{both} is both a source and the target");
        return checks.refuse(reason, "name another target: --to QUEUE");
    }
    let place = if to.is_beside_source() {
        TargetPlace::here(target, vhost)
    } else {
        checks.verdict()?;
        let place = TargetPlace::elsewhere(target, target_vhost)?;
        place.require_permissions()?;
        place
    };
    let summary = summary(&batch, to, &place);
    let mut plan = MovePlan {
        source: target,
        topology: topology::of_vhost(
            place.member.model,
            place.vhost,
            from.iter().chain(&to.queue),
            now,
        ),
        place,
        is_elsewhere,
        consent,
        checks,
        effects: vec![summary],
        steps: Vec::new(),
    };
    let added = match &to.queue {
        Some(to) => plan.add(
            &batch,
            to,
            from.first().and_then(|name| sources.queue(name)),
        ),
        None => batch
            .by_queue()
            .try_for_each(|(queue, own)| plan.add(&own, queue.name(), Some(queue))),
    };
    added.map_err(|refusal| plan.place.locate(refusal))?;
    plan.finish(spared.into_iter().chain(batch.caveats()))
}

impl MovePlan<'_> {
    fn finish(mut self, caveats: impl Iterator<Item = Effect>) -> Result<Draft, Refusal> {
        let mut effects = Vec::new();
        for effect in self.effects.into_iter().chain(caveats) {
            if !effects.contains(&effect) {
                effects.push(effect);
            }
        }
        if self.steps.len() > 1 && self.is_elsewhere {
            self.checks.merge_repeats();
        }
        self.checks.plan(self.source, effects, numbered(self.steps))
    }
}
