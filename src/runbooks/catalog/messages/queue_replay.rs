//! Owns `queue-replay`: dead letters go back to where they came from, over AMQP. Each is confirmed there
//! before it is acknowledged here.

use super::amqp_access;
use super::message_choice::{LIMIT, MATCH, ONLY, selection};
use super::move_steps::{Batch, MoveRequest};
use super::queue_names::{self, QUEUES, named};
use super::target_queue::{REKEY, key_effect};
use crate::action::{ReplayInto, Selection};
use crate::arguments::consent::{self, ACCEPT_LOSS, Consent};
use crate::catalog::policy::VHOST_OF_CHOICE;
use crate::effects::effect::Weight;
use crate::prelude::*;
use rmqtop_commands::{Destination, Outlet};
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Audience, Fate, Load, Outcome, Queue, Topology};

pub(crate) static REPLAY: RunbookSpec = RunbookSpec {
    name: "queue-replay",
    group: Group::Queues,
    words: "republish dead letters to where they came from",
    details: "A message is replayed only if it will reach the queue that dead-lettered it, and no queue would overflow. \
              Other messages stay.",
    args: &[
        QUEUES,
        VHOST_OF_CHOICE,
        Arg {
            key: "into",
            takes: Takes::OneOf(&[
                ("queue", "only the queue that first dead-lettered each"),
                (
                    "exchange",
                    "the original exchange, and so every queue bound with its key",
                ),
            ]),
            value: "PLACE",
            help: "only the queue that first dead-lettered each, or the exchange where it was first published",
            default: Some("queue"),
            ..OPTION
        },
        LIMIT,
        MATCH,
        ONLY,
        REKEY,
        ACCEPT_LOSS,
    ],
    make: Some(|given| {
        let (vhost, queues) = named(given)?;
        let into = given.read("into", |text| serde_json::from_value(text.into()))?;
        Ok(Action::QueueReplay {
            vhost,
            queues,
            into,
            which: selection(given)?,
            filter: given.optional(MATCH.key),
            rekey: given.flag("rekey"),
        })
    }),
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    patience: amqp_access::COUNTED_WITHIN,
    requires: Requirements {
        asks: amqp_access::ASKS,
        looks_into: queue_names::looked_up,
        follow_ups: whole_vhosts,
        uses_amqp: true,
        permissions: &[Permission::Write, Permission::Read],
        ..API_ONLY
    },
    ..USUAL
};

/// How many of the queues that dead-letter into the source are judged; the run watches them all.
const JUDGED: usize = 200;

/// What the plan names, and the queues that the run need not watch. Without consent it stops short of every
/// loss, so the plan names none.
fn consented(outcomes: Vec<Outcome>, consent: Consent) -> (Outcome, Vec<QueueName>) {
    let mut outcome = Outcome(outcomes.into_iter().flat_map(|it| it.0).collect());
    let accepted = match consent {
        // A queue that rejects a letter is still watched: other queues, or its dead-letter exchange,
        // would get a copy of a letter that stays.
        Consent::Given => {
            let rejecting = outcome.misfits().filter(|it| it.fate == Fate::Rejected);
            let (rejecting, mut queues) = (
                consent::queues(rejecting),
                consent::queues(outcome.misfits()),
            );
            queues.retain(|name| !rejecting.contains(name));
            queues
        }
        Consent::Withheld => {
            let misfits = consent::queues(outcome.misfits());
            outcome
                .0
                .retain(|it| it.key.is_none() && !misfits.contains(&it.queue));
            Vec::new()
        }
    };
    (outcome, accepted)
}

/// The target is the member through which the messages go.
pub(crate) fn plan(
    target: Target<'_>,
    vhost: &VhostName,
    into: ReplayInto,
    which: &Selection,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let queues = target.action.source_queues();
    let (topology, filter) = (
        topology::of_vhost(target.model, vhost, queues, target.now),
        target.action.filter(),
    );
    let request = MoveRequest {
        vhost,
        queues,
        which,
        filter,
        outlet: Outlet::Broker,
    };
    let (mut checks, batch) = Batch::of(target, &topology, request, consent)?;
    if !topology.is_whole() {
        // Without the bindings no letter is certain to reach its queue, so consent would not help.
        checks.found(&QUEUE_ROOM, unknown(target.model.vhost_gap(vhost)));
        checks.verdict()?;
    }
    let (to, audience) = match into {
        ReplayInto::Exchange => (Destination::Exchange, Audience::Bound),
        ReplayInto::Queue => (Destination::OwnQueue, Audience::Own),
    };
    let mut origins = topology.origins(queues);
    origins.truncate(JUDGED);
    let replay = Replay {
        topology: &topology,
        origins,
        audience,
    };
    let outcomes = replay.outcomes(batch.load(), audience);
    consent::weigh(
        &mut checks,
        &QUEUE_ROOM,
        replay.room(&batch, &outcomes),
        consent,
    );
    let (outcome, accepted) = consented(outcomes, consent);
    let watched = (Some(&Subject::Vhost(vhost.clone())), &accepted);
    let steps = batch.steps(&mut checks, "replay", &to, watched, |call| {
        let (queue, messages) = (&call.from, count(call.count, "message"));
        let title = format!("replay up to {messages} from {queue}");
        (
            title,
            Question::queue_left(vhost, queue, call.count, call.had),
        )
    })?;
    let effects = [
        effects(target.action, &batch, vhost, into, &replay),
        consent::effects(&outcome),
        batch.caveats(),
    ];
    checks.plan(target, effects.concat(), steps)
}

/// The queues in which the letters may have died. Only their headers say in which, and a plan may not
/// fetch them.
struct Replay<'t> {
    topology: &'t Topology,
    origins: Vec<&'t Queue>,
    audience: Audience,
}

impl Replay<'_> {
    /// For each origin, what happens if all letters died there.
    fn outcomes(&self, load: Load, audience: Audience) -> Vec<Outcome> {
        let each = self.origins.iter();
        each.map(|origin| self.topology.replay(origin, load, audience))
            .collect()
    }

    /// Refuses if the letters do not fit wherever they died; warns if that depends on where they did.
    fn room(&self, batch: &Batch<'_>, outcomes: &[Outcome]) -> Judgement {
        let fits = |outcome: &Outcome| outcome.misfits().next().is_none();
        let misfits = || outcomes.iter().flat_map(Outcome::misfits);
        let names = some(self.origins.iter().map(|it| it.name()));
        if outcomes.is_empty() {
            return warning(
                "no queue is known to dead-letter into this queue; a message that finds no room stays here",
            );
        } else if outcomes.iter().all(fits) {
            return yes(format!(
                "there is room for them all, if they were dead-lettered from {names}"
            ));
        } else if outcomes.iter().any(fits) {
            let full = some(consent::queues(misfits()));
            return warning(format!(
                "the messages may come from {names}, and {full} cannot take them all; a message that finds no room stays here"
            ));
        }
        let all_fit = |load, audience| self.outcomes(load, audience).iter().all(fits);
        let own =
            (self.audience == Audience::Bound && all_fit(batch.load(), Audience::Own)).then(|| {
                "send each only to the queue that dead-lettered it, with --into queue".to_owned()
            });
        let is_countable = !self
            .origins
            .iter()
            .any(|it| it.settings.limits_properties());
        let fewer = || batch.fewer(|load| is_countable && all_fit(load, self.audience));
        let raise = || format!("raise the limits of {}", some(consent::queues(misfits())));
        consent::answer(
            misfits(),
            String::new(),
            own.or_else(fewer).unwrap_or_else(raise),
        )
    }
}

/// Where the letters go, and how they change.
fn effects(
    action: &Action,
    batch: &Batch<'_>,
    vhost: &VhostName,
    into: ReplayInto,
    replay: &Replay<'_>,
) -> Vec<Effect> {
    // From known origins, the queues that get a copy are named.
    let copies = if replay.origins.is_empty() {
        Weight::Change
    } else {
        Weight::Background
    };
    let (place, how) = match into {
        ReplayInto::Exchange => (
            "the exchange where it was first published",
            Effect::new(
                copies,
                "every queue bound with its key gets it again; --into queue avoids that",
            ),
        ),
        ReplayInto::Queue => (
            "the queue that first dead-lettered it, and to no other one",
            key_effect(action),
        ),
    };
    let (messages, sources) = (batch.messages(), batch.sources());
    vec![
        Effect::change(format!(
            "{messages} of {sources} (vhost {vhost}) will be replayed, each to {place}"
        ))
        .leading(),
        how,
        Effect::background(
            "they are published as new: without the x-death headers that consumers use to count \
             attempts. One that Spring, MassTransit or NServiceBus put here goes instead to the origin in its \
             headers, without those of its failure",
        ),
        Effect::background(
            "a message that had its own TTL gets it back, unless that is under a second or the message would be dropped when it expires",
        ),
    ]
}
