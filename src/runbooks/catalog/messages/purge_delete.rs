//! Owns `queue-purge` and `queue-delete`. What they remove is gone for good: the plan says how much, and
//! a queue that it calls empty or unused must still be empty or unused right before the change.

use super::export_file::{SAVE, SAVE_PURGED};
use super::message_choice::{LIMIT, MATCH, ONLY};
use super::queue_choice::{self, PATTERN, follow_ups, named_or_matched};
use super::queue_names::{QUEUES, WHOLE_QUEUES, looked_up};
use super::{amqp_access, saving_removal};
use crate::arguments::consent::Consent;
use crate::catalog::policy;
use crate::catalog::routes::rerouting::{self, deletion};
use crate::conditions::judge::joining::copied;
use crate::conditions::judge::queue::{
    free, has_no_consumer, holds_none, not_asked, served, there,
};
use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_commands::{ApiCall, CheckedDelete, MessageCall};
use rmqtop_forecast::Contents;
use rmqtop_forecast::routing::topology;
use rmqtop_model::{DeleteCondition, Feature, KnownSeries, QueueFigures, Tally};

pub(crate) static PURGE: RunbookSpec = RunbookSpec {
    name: "queue-purge",
    known_as: &["purge_queue"],
    group: Group::Queues,
    words: "delete ready messages from queues",
    details: "By default it deletes all, and a quorum queue also loses its delayed messages and the dead letters that it still holds. \
        Unacknowledged messages stay. Purged messages are not dead-lettered.",
    args: &[
        Arg {
            place: Place::Words,
            ..QUEUES
        },
        policy::VHOST_OF_CHOICE,
        PATTERN,
        MATCH,
        LIMIT,
        ONLY,
        SAVE_PURGED,
        ACCEPT_SIDE_EFFECTS,
    ],
    make: Some(|given| {
        let (vhost, queues, removal) = named_or_matched(given)?;
        Ok(Action::QueuePurge {
            vhost,
            queues,
            removal,
        })
    }),
    harm: |_| Harm::Loss,
    forbids: |asked| no_member_runs(asked).or_else(|| is_stream(asked)),
    patience: amqp_access::COUNTED_WITHIN,
    requires: Requirements {
        looks_into: looked_up,
        follow_ups,
        permissions: &[Permission::Read],
        ..API_ONLY
    },
    ..USUAL
};

pub(crate) static DELETE: RunbookSpec = RunbookSpec {
    name: "queue-delete",
    known_as: &["delete_queue"],
    group: Group::Queues,
    words: "delete queues with their messages and bindings",
    details: "A copy of the definitions is saved first: it has their arguments and bindings. With a \
        condition, a quorum queue is counted and deleted over AMQP.",
    args: &[
        WHOLE_QUEUES,
        policy::VHOST_OF_CHOICE,
        PATTERN,
        Arg {
            key: "if-empty",
            takes: Takes::Flag {
                field: "only",
                off: "with their messages",
                on: "only those without messages",
            },
            label: "messages",
            help: "only if they have no messages",
            ..OPTION
        },
        Arg {
            key: "if-unused",
            takes: Takes::Flag {
                field: "only",
                off: "with their consumers",
                on: "only those without consumers",
            },
            label: "consumers",
            help: "only if they have no consumers",
            ..OPTION
        },
        SAVE,
        ACCEPT_SIDE_EFFECTS,
    ],
    make: Some(|given| {
        let asked = [
            ("if-empty", DeleteCondition::IfEmpty),
            ("if-unused", DeleteCondition::IfUnused),
        ];
        let asked = asked.into_iter().filter(|(key, _)| given.has(key));
        let (vhost, queues, removal) = named_or_matched(given)?;
        Ok(Action::QueueDelete {
            vhost,
            queues,
            only: asked.map(|(_, condition)| condition).collect(),
            removal,
        })
    }),
    harm: |_| Harm::Loss,
    forbids: no_member_runs,
    patience: amqp_access::COUNTED_WITHIN,
    requires: Requirements {
        looks_into: looked_up,
        follow_ups: |asked| {
            [
                follow_ups(asked),
                whole_vhosts(asked),
                rerouting::traffic(asked),
            ]
            .concat()
        },
        permissions: &[Permission::Configure],
        ..API_ONLY
    },
    ..USUAL
};

/// The broker answers when it is done; its statistics follow within seconds.
pub(super) const DEADLINE: Duration = Duration::from_secs(60);

/// Why a stream is not purged, as far as the last list shows.
fn is_stream(asked: Asked<'_>) -> Option<String> {
    let (vhost, queues) = (asked.action.vhost()?, asked.action.source_queues());
    let rows = queues
        .iter()
        .map(|queue| there(asked.model, vhost, queue, asked.now).1);
    let answer = Judgement::gravest(rows.flatten().map(|row| purgeable(&row)));
    (!answer.holds()).then(|| answer.words())
}

/// Whether the queue can be purged.
pub(crate) fn purgeable(row: &QueueRow) -> Judgement {
    let name = &row.name;
    if row.queue_type == Some(QueueType::Stream) {
        no(format!(
            "{name} is a stream, which cannot be purged: its retention settings drop the oldest \
             messages"
        ))
        .instead(advice!(
            "set max-age or max-length-bytes for it: {}",
            Runbook::PolicySet.command().placeholder("NAME")
        ))
    } else {
        yes(format!("{name} is no stream"))
    }
}

/// The conditions on which a queue can be deleted.
type Judged = (&'static Check, DeleteCondition, fn(&QueueRow) -> Judgement);
const CONDITIONS: [Judged; 2] = [
    (&QUEUE_EMPTY, DeleteCondition::IfEmpty, holds_none),
    (&QUEUE_UNUSED, DeleteCondition::IfUnused, has_no_consumer),
];

/// The id of a step for one of several queues.
pub(crate) fn id(verb: &str, queues: usize, place: usize) -> String {
    if queues == 1 {
        verb.to_owned()
    } else {
        format!("{verb}-{}", place + 1)
    }
}

/// Each queue with its share of a sum, where there are several.
fn shares(rows: &[QueueRow], share: impl Fn(&QueueFigures) -> Option<u64>) -> Option<Effect> {
    let share = |row: &QueueRow| {
        let share = share(&row.figures());
        let share = share.map_or_else(|| "unknown".to_owned(), |share| share.to_string());
        format!("{} ({share})", row.name)
    };
    let roster = Effect::change("these are").of_kind(Kind::Roster);
    (rows.len() > 1).then(|| roster.naming(rows.iter().map(share)))
}

/// The only queue, or how many there are.
fn these(rows: &[QueueRow]) -> String {
    match rows {
        [one] => one.name.to_string(),
        several => count(several.len(), "queue"),
    }
}

/// The target is the member whose management API gets the requests.
pub(crate) fn purge(
    target: Target<'_>,
    vhost: &VhostName,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let (queues, spared) = queue_choice::queues(target, vhost)?;
    let mut draft = if queue_choice::needs_amqp(target.action) {
        saving_removal::purge(target, (vhost, &queues), consent)
    } else {
        purge_whole(target, vhost, &queues)
    }?;
    draft.plan.effects.extend(spared);
    Ok(draft)
}

fn purge_whole(
    target: Target<'_>,
    vhost: &VhostName,
    queues: &[QueueName],
) -> Result<Draft, Refusal> {
    let (mut checks, rows) = of_queues(target, vhost, queues)?;
    let answers = rows.iter().map(purgeable);
    checks.found(&QUEUE_PURGEABLE, Judgement::gravest(answers));
    let series = target.model.series(target.now);
    let blast = purge_effects(vhost, &rows, series);
    let step = |(place, row): (usize, &QueueRow)| {
        let queue = &row.name;
        let call = ApiCall::PurgeQueue {
            vhost: vhost.clone(),
            queue: queue.clone(),
        };
        let title = format!("purge {queue} in vhost {vhost}");
        let from = Contents(row.figures()).purgeable(series).unwrap_or(0);
        let id = id("purge", rows.len(), place);
        let mut step = policy::asks(target, &id, title, DEADLINE, call)
            .done_when([Question::queue_purged(vhost, queue, from)]);
        if row.queue_type == Some(QueueType::Quorum)
            && series.is_some_and(|series| Feature::HidesFailedPurge.is_in(series))
        {
            step.after.push(Question::queue_served(vhost, queue));
        }
        // One look at the members serves for all; each queue confirms its own purge.
        step.before.retain(|_| place == 0);
        step
    };
    let steps = rows.iter().enumerate().map(step).collect();
    checks.plan(target, blast, steps)
}

/// What a purge deletes, and what it leaves.
fn purge_effects(vhost: &VhostName, rows: &[QueueRow], series: KnownSeries) -> Vec<Effect> {
    let purgeable = |figures: &QueueFigures| Contents(*figures).purgeable(series);
    let sum = |of: fn(QueueFigures) -> Option<u64>| -> u64 {
        rows.iter().filter_map(|row| of(row.figures())).sum()
    };
    let purged: Tally = rows.iter().map(|row| purgeable(&row.figures())).collect();
    let are_ready = rows
        .iter()
        .all(|row| purgeable(&row.figures()) == row.figures().ready);
    let messages = purged.of(if are_ready {
        "ready message"
    } else {
        "message"
    });
    let words = format!(
        "{messages} in {} (vhost {vhost}) will be deleted for good: no copy is kept",
        these(rows)
    );
    let mut lines = vec![
        Effect::loss(words).tallying(purged).leading(),
        Effect::background(
            "that is the last count, and newer ones go too; no dead-letter exchange gets them",
        ),
    ];
    lines.extend(match sum(|figures| Contents(figures).withheld()) {
        0 => None,
        some if are_ready => Some(Effect::change(format!(
            "{} waiting to be dead-lettered will stay",
            count(some, "message")
        ))),
        some => Some(Effect::change(format!(
            "{some} of them are not ready: they are delayed, or wait to be dead-lettered"
        ))),
    });
    lines.extend(shares(rows, purgeable));
    let held = sum(|figures| figures.unacknowledged);
    if held > 0 {
        lines.push(Effect::change(format!(
            "{} held by consumers will stay, and will be requeued unless acknowledged",
            count(held, "message")
        )));
    }
    lines
}

/// The target is the member whose management API gets the requests.
pub(crate) fn delete(
    target: Target<'_>,
    vhost: &VhostName,
    only: &[DeleteCondition],
    consent: Consent,
) -> Result<Draft, Refusal> {
    let (queues, spared) = queue_choice::queues(target, vhost)?;
    let mut draft = if queue_choice::needs_amqp(target.action) {
        saving_removal::delete(target, (vhost, &queues), only, consent)
    } else {
        delete_whole(target, vhost, &queues, only, consent).map_err(|refusal| Refusal {
            may_pass: refusal.may_pass
                || only.contains(&DeleteCondition::IfEmpty)
                    && may_be_emptied(target, vhost, &queues),
            ..refusal
        })
    }?;
    draft.plan.effects.extend(spared);
    Ok(draft)
}

/// Whether the messages in the statistics may have gone since, as just after a purge. Only a classic queue counts when
/// it is asked.
fn may_be_emptied(target: Target<'_>, vhost: &VhostName, queues: &[QueueName]) -> bool {
    let direct = topology::of_vhost(target.model, vhost, queues, target.now);
    let rows = queues
        .iter()
        .filter_map(|it| there(target.model, vhost, it, target.now).1);
    let filled: Vec<QueueRow> = rows
        .filter(|row| row.figures().messages > Some(0))
        .collect();
    let may_be_empty = |row: &QueueRow| {
        let is_unread =
            row.queue_type == Some(QueueType::Quorum) && row.figures().consumers == Some(0);
        is_unread
            || direct
                .queue(&row.name)
                .is_some_and(|it| it.row.figures().messages == Some(0))
    };
    !filled.is_empty() && filled.iter().all(may_be_empty)
}

fn delete_whole(
    target: Target<'_>,
    vhost: &VhostName,
    queues: &[QueueName],
    only: &[DeleteCondition],
    consent: Consent,
) -> Result<Draft, Refusal> {
    let (mut checks, rows) = of_queues(target, vhost, queues)?;
    check_conditions(&rows, only, &mut checks)?;
    let is_quorum = |row: &QueueRow| row.queue_type == Some(QueueType::Quorum);
    let needs_amqp = !only.is_empty() && rows.iter().any(is_quorum);
    let amqp = needs_amqp
        .then(|| amqp_access::address(target, &mut checks))
        .transpose()?;
    let step = |(place, row): (usize, &QueueRow)| {
        // A queue shown as empty or unused must still be empty or unused.
        let kept = CONDITIONS.iter().filter(|(_, _, judge)| judge(row).holds());
        let kept: Vec<DeleteCondition> = kept.map(|(_, condition, _)| *condition).collect();
        let queue = &row.name;
        let still = kept.iter().map(|condition| match condition {
            DeleteCondition::IfEmpty => Question::queue_empty(vhost, queue),
            DeleteCondition::IfUnused => Question::queue_unused(vhost, queue),
        });
        let before = target.takes_requests().into_iter().chain(still);
        let before: Vec<Question> = before.collect();
        let title = format!("delete {queue} in vhost {vhost}");
        let id = id("delete", rows.len(), place);
        let gone = Question::queue_gone(vhost, queue);
        let (vhost, queue) = (vhost.clone(), queue.clone());
        let step = if let Some(at) = amqp.clone().filter(|_| is_quorum(row)) {
            let call = MessageCall::Delete(CheckedDelete {
                vhost,
                queue,
                only: kept,
            });
            target
                .step(&id, title, DEADLINE)
                .sends(Change::Messages { call, at })
        } else {
            // A stream ignores them, but rmqtop reads its total first.
            let only = if checks_conditions(row) || !only.is_empty() {
                kept
            } else {
                Vec::new()
            };
            policy::asks(
                target,
                &id,
                title,
                DEADLINE,
                ApiCall::DeleteQueue { vhost, queue, only },
            )
        };
        step.only_if(before).proved_by([gone])
    };
    let steps = rows.iter().enumerate().map(step).collect();
    let mut blast = loss(vhost, &rows);
    blast.push(copy_note(target));
    blast.extend(unenforced(&rows));
    deletion(target, &mut checks, vhost, queues, blast, steps, consent)
}

fn check_conditions(
    rows: &[QueueRow],
    only: &[DeleteCondition],
    checks: &mut Checks<'_>,
) -> Result<(), Refusal> {
    for (check, condition, judge) in CONDITIONS {
        let answer = if only.contains(&condition) {
            Judgement::gravest(rows.iter().map(judge))
        } else {
            not_asked()
        };
        checks.found(check, answer);
    }
    let is_consumed = |row: &&QueueRow| {
        row.queue_type == Some(QueueType::Quorum) && row.figures().consumers > Some(0)
    };
    if let Some(row) = rows
        .iter()
        .find(is_consumed)
        .filter(|_| only.contains(&DeleteCondition::IfEmpty))
    {
        checks.verdict()?;
        let reason = format!(
            "{} cannot be shown to be empty: a consumer may hold new messages",
            row.name
        );
        return checks.refuse(reason, "stop its consumers first");
    }
    Ok(())
}

/// Quorum queues reject the conditions of a delete, and streams ignore them (seen on 4.3.6).
fn checks_conditions(row: &QueueRow) -> bool {
    matches!(row.queue_type, Some(QueueType::Classic) | None)
}

/// Names the queues that look empty, and for which the broker does not check that.
fn unenforced(rows: &[QueueRow]) -> Option<Effect> {
    let rows = rows
        .iter()
        .filter(|row| holds_none(row).holds() && !checks_conditions(row));
    let names: Vec<_> = rows.map(|row| &row.name).collect();
    (!names.is_empty()).then(|| Effect::possible_loss(format!(
        "the broker does not check that {} is empty: a message of the last few seconds may be lost",
        some(names)
    )))
}

/// The checks before a change to queues, and their rows.
pub(crate) fn of_queues<'a>(
    target: Target<'a>,
    vhost: &VhostName,
    queues: &[QueueName],
) -> Result<(Checks<'a>, Vec<QueueRow>), Refusal> {
    let names = queues.iter().map(|queue| queue.0.raw());
    let mut checks = policy::changing(target, names.chain([vhost.0.raw()]))?;
    let found = queues.iter();
    let found = found.map(|queue| there(target.model, vhost, queue, target.now));
    let (answers, rows): (Vec<Judgement>, Vec<Option<QueueRow>>) = found.unzip();
    checks.found(&QUEUE_THERE, Judgement::gravest(answers));
    checks.verdict()?;
    let rows: Vec<QueueRow> = rows.into_iter().flatten().collect();
    checks.found(&QUEUE_FREE, Judgement::gravest(rows.iter().map(free)));
    checks.found(&QUEUE_SERVED, Judgement::gravest(rows.iter().map(served)));
    Ok((checks, rows))
}

/// What is lost with the queues, in sentences.
fn loss(vhost: &VhostName, rows: &[QueueRow]) -> Vec<Effect> {
    let messages: Tally = rows.iter().map(|row| row.figures().messages).collect();
    let consumers: Tally = rows.iter().map(|row| row.figures().consumers).collect();
    let consumers = match consumers.whole() {
        Some(0) => Effect::background("no consumer is connected"),
        _ => Effect::interruption(format!("{} will be cancelled", consumers.of("consumer"))),
    };
    let whole = format!(
        "{} of vhost {vhost} will be deleted for good with {}, as last counted",
        these(rows),
        messages.of("message")
    );
    let shares = shares(rows, |figures| figures.messages);
    std::iter::once(Effect::loss(whole).tallying(messages).leading())
        .chain(shares)
        .chain([consumers])
        .collect()
}

/// What the copy of the definitions has, even if no host exports them.
pub(super) fn copy_note(Target { model, .. }: Target<'_>) -> Effect {
    match model
        .user
        .last()
        .filter(|it| !it.has_any(ADMINISTRATOR.names))
    {
        None => Effect::background(copied(" of all definitions")),
        Some(user) => Effect::background(format!(
            "before anything is sent, at least the queues, exchanges, bindings and policies that {} may see are \
             saved on this machine, without messages; an administrator can restore them",
            user.name
        )),
    }
}
