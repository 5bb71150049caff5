//! What the plan of a migration says: only the changes that apply to its queues and their clients.

use crate::arguments::consent;
use crate::catalog::messages::amqp_access::conversion;
use crate::prelude::*;
use rmqtop_commands::Migration;
use rmqtop_commands::messages::window;
use rmqtop_forecast::loss::transfer::{FOREIGN_USER_ID, REPUBLISHING, SCHEDULING};
use rmqtop_forecast::{Candidate, Topology};
use rmqtop_model::text::format::age;
use rmqtop_model::{Feature, Goal, Pause, QueueMigration};
use std::collections::BTreeMap;

/// Closing the connections, and reading the queues.
const PAUSING: Duration = Duration::from_secs(3);

fn has(Target { model, now, .. }: Target<'_>, feature: Feature) -> bool {
    model.series(now).is_some_and(|it| feature.is_in(it))
}

pub(super) fn priorities(target: Target<'_>) -> Option<String> {
    let line = "a quorum queue delivers messages with a high priority first, so those that carry priorities \
        are reordered";
    (!has(target, Feature::Mirroring)).then(|| line.to_owned())
}

fn pause_effects(call: &Migration, topology: &Topology, pause: Pause) -> Vec<Effect> {
    let effort: Duration = call.queues.iter().map(QueueMigration::effort).sum();
    let mut lines = vec![Effect::interruption(format!(
        "every client of vhost {} is disconnected and kept out for roughly {}; if rmqtop is killed, until \
         the run is resumed",
        call.vhost,
        age(PAUSING + effort)
    ))];
    if pause.limit == Some(0) {
        let line = "the connection limit is 0 already, and stays so: lift it with connection-limit";
        lines.push(Effect::change(line));
    }
    lines.extend(consent::effects(&topology.lost_in_a_pause()));
    lines.extend(
        topology
            .risks_of_a_pause()
            .into_iter()
            .map(Effect::possible_loss),
    );
    lines
}

/// The chosen queues of which something `holds`.
fn those(chosen: &[Candidate<'_>], holds: impl Fn(&Candidate<'_>) -> bool) -> Option<String> {
    let names: Vec<_> = chosen
        .iter()
        .filter(|it| holds(it))
        .map(|it| it.queue.name())
        .collect();
    (!names.is_empty()).then(|| some(names))
}

/// Whether it has messages, or may get some before the pause.
fn has_traffic(it: &Candidate<'_>) -> bool {
    let figures = it.queue.row.figures();
    figures.messages != Some(0) || figures.published > Some(0.0) || it.queue.has_readers()
}

/// How the queues behave afterwards.
fn of_queues(target: Target<'_>, goal: Goal, chosen: &[Candidate<'_>]) -> Vec<String> {
    let lost: BTreeSet<&Shown> = chosen.iter().flat_map(|it| &it.advice.loses).into_set();
    let mut lines = Vec::from_iter((!lost.is_empty()).then(|| format!("they lose {}", and(lost))));
    let has_mirrors = has(target, Feature::Mirroring);
    if goal.is_quorum() {
        let limited = those(chosen, |it| {
            let settings = &it.conversion.settings;
            settings.delivery_limit.is_some() && settings.dead_letter.is_none()
        });
        lines.extend(limited.map(|it| {
            format!("from then on, a message of {it} is dropped at its delivery limit, which is 20 by default")
        }));
        lines.extend(priorities(target));
        if has(target, Feature::ScheduledMessages) {
            lines.push(SCHEDULING.to_owned());
        }
        let unlimited = those(chosen, |it| {
            has_mirrors && it.conversion.settings.delivery_limit.is_none()
        });
        lines.extend(
            unlimited
                .map(|it| format!("a message that a consumer requeues goes to the back of {it}")),
        );
    } else {
        let node = target.node;
        lines.push(if has_mirrors {
            format!("a classic queue has one copy unless its policy mirrors it; by default its leader is on {node}")
        } else {
            format!("each has one copy from then on, by default on {node}: this release has no mirrors")
        });
        lines.push("a client that declares one of them as a quorum queue fails".to_owned());
    }
    let mut notes: BTreeMap<&str, Vec<&QueueName>> = BTreeMap::new();
    for it in chosen {
        for note in &it.advice.notes {
            notes.entry(note).or_default().push(it.queue.name());
        }
    }
    lines.extend(
        notes
            .iter()
            .map(|(note, names)| format!("{}: {note}", some(names))),
    );
    lines
}

/// What happens to the messages that are moved.
fn of_messages(target: Target<'_>, topology: &Topology, chosen: &[Candidate<'_>]) -> Vec<Effect> {
    let moved =
        |holds: &dyn Fn(&Candidate<'_>) -> bool| those(chosen, |it| has_traffic(it) && holds(it));
    let inflow = topology.inflow();
    let lines = [
        moved(&|_| true).map(|_| Effect::background(REPUBLISHING)),
        moved(&|_| true).map(|_| Effect::change(FOREIGN_USER_ID)),
        // Its publisher may have gone, so the connections prove nothing.
        moved(&|_| true).and_then(|_| conversion(target)),
        moved(&|_| true).map(|_| {
            let likely = moved(&|it| topology.shares_an_address(it.queue.name()));
            Effect::background(format!(
                "a waiting message whose exchange does not lead to its queue alone{} shows the exchange \
                 rmqtop.via.….EXCHANGE, also in its STOMP destination; queue-replay still uses the original one",
                likely.map_or_default(|it| format!(", as in {it},"))
            ))
        }),
        moved(&|it| !has(target, Feature::Mirroring) && inflow.gets_dead_letters(it.queue.name()))
            .map(|it| Effect::change(format!("the x-death counts of the messages in {it} restart when they are next dead-lettered"))),
        those(chosen, |it| it.conversion.migration.feeders.iter().any(|it| !it.has_ttl)).map(|it| {
            Effect::possible_loss(format!(
                "a message whose own TTL ends in a quorum queue is lost if it is \
                 dead-lettered by name while {it} is replaced"
            ))
        }),
        moved(&|_| true).map(|_| {
            Effect::background("after a kill, `resume` loses nothing, but the messages that were on their way arrive twice")
        }),
        moved(&|it| it.conversion.migration.delivery_limit.is_some())
            .map(|it| Effect::possible_loss(format!("a kill uses up a delivery of those in {it}, and drops one that has none left"))),
        those(chosen, lacks_headroom).map(|it| {
            Effect::change(format!(
                "{it}: after a kill, max-length may leave no room for the last \
                 messages, which then stay in the holding queue; raise it first"
            ))
        }),
    ];
    lines.into_iter().flatten().collect()
}

pub(super) fn effects(
    target: Target<'_>,
    (call, topology): (&Migration, &Topology),
    chosen: &[Candidate<'_>],
) -> Vec<Effect> {
    let messages: u64 = call.queues.iter().filter_map(|it| it.messages).sum();
    let first = those(chosen, |_| !call.redeclares).map(|it| {
        Effect::change(format!(
            "{it} become {} queues, with {}",
            call.goal,
            count(messages, "message")
        ))
        .leading()
    });
    let mut lines = Vec::from_iter(first);
    lines.extend(
        call.pause
            .into_iter()
            .flat_map(|it| pause_effects(call, topology, it)),
    );
    if call.pause.is_none() {
        lines.extend(those(chosen, |_| true).map(|names| {
            Effect::possible_loss(format!(
                "clients are not kept out: a message sent by name to {names} is lost while the queue is replaced"
            ))
        }));
    }
    if !chosen.is_empty() {
        lines.extend(
            of_queues(target, call.goal, chosen)
                .into_iter()
                .filter(|_| !call.redeclares)
                .map(Effect::change),
        );
        lines.extend(of_messages(target, topology, chosen));
    }
    lines
}

fn lacks_headroom(
    Candidate {
        queue, conversion, ..
    }: &Candidate<'_>,
) -> bool {
    let messages = queue.row.figures().messages.unwrap_or(0);
    conversion
        .migration
        .max_length
        .is_some_and(|most| messages + messages.min(window(messages) as u64) > most)
}
