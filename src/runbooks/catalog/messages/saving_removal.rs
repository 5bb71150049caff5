//! A purge of chosen messages, and a purge or a delete that saves them first. Each takes them over AMQP.

use super::amqp_access;
use super::export_file::way_back;
use super::purge_delete::{DEADLINE, copy_note, id, of_queues, purgeable};
use super::queue_choice::batch;
use crate::arguments::consent::Consent;
use crate::catalog::routes::rerouting::deletion;
use crate::conditions::judge::queue::{has_no_consumer, holds_none};
use crate::prelude::*;
use rmqtop_commands::{CheckedDelete, MessageCall};
use rmqtop_forecast::Contents;
use rmqtop_forecast::routing::topology;
use rmqtop_model::DeleteCondition;

pub(super) fn purge(
    target: Target<'_>,
    (vhost, queues): (&VhostName, &[QueueName]),
    consent: Consent,
) -> Result<Draft, Refusal> {
    let topology = topology::of_vhost(target.model, vhost, queues, target.now);
    let (mut checks, batch, file) = batch(target, &topology, (vhost, queues), consent)?;
    let steps = batch.own_steps(&mut checks, "purge")?;
    let which = format!(
        "{} in {} (vhost {vhost})",
        batch.messages(),
        batch.sources()
    );
    let first = match &file {
        Some(_) => Effect::change(format!("{which} will be saved, and then removed")),
        None => Effect::loss(format!("{which} will be deleted for good: no copy is kept"))
            .counting(Some(batch.count())),
    };
    let plan = checks.plan(
        target,
        [vec![first.leading()], batch.caveats()].concat(),
        steps,
    )?;
    let way_back = file.map(|it| way_back(target.model, &it, vhost, &batch.queues(), ""));
    Ok(plan.closing(way_back.unwrap_or_default()))
}

/// Only ready messages can be saved.
fn has_only_ready(row: &QueueRow) -> Judgement {
    let (name, figures) = (&row.name, row.figures());
    match figures.unacknowledged.zip(Contents(figures).withheld()) {
        Some((0, 0)) => has_no_consumer(row),
        Some((0, _)) => no(format!(
            "{name} has messages that are delayed or held for dead lettering, and so cannot be saved"
        ))
        .instead("wait until all its messages are ready"),
        Some(_) => no(format!(
            "{name} has messages that are not ready, and so cannot be saved"
        ))
        .instead("stop its consumers, and wait until all its messages are ready"),
        None => unknown(format!("the broker has not counted {name} yet")),
    }
}

/// The broker or rmqtop checks that a queue is empty and unused as it is deleted.
fn delete_steps(
    target: Target<'_>,
    checks: &mut Checks<'_>,
    (vhost, queues): (&VhostName, &[QueueName]),
) -> Result<Vec<Step>, Refusal> {
    let step = |(place, queue): (usize, &QueueName)| {
        let call = MessageCall::Delete(CheckedDelete {
            vhost: vhost.clone(),
            queue: queue.clone(),
            only: vec![DeleteCondition::IfEmpty, DeleteCondition::IfUnused],
        });
        let id = id("delete", queues.len(), place);
        let title = format!("delete {queue} in vhost {vhost}");
        let gone = Question::queue_gone(vhost, queue);
        let step = amqp_access::step(target, checks, &id, title, DEADLINE, call, gone.clone())?;
        Ok(step.proved_by([gone]))
    };
    queues.iter().enumerate().map(step).collect()
}

pub(super) fn delete(
    target: Target<'_>,
    (vhost, queues): (&VhostName, &[QueueName]),
    only: &[DeleteCondition],
    consent: Consent,
) -> Result<Draft, Refusal> {
    let topology = topology::of_vhost(target.model, vhost, queues, target.now);
    let (mut checks, rows) = of_queues(target, vhost, queues)?;
    let (mut steps, mut effects, mut closing) = (Vec::new(), Vec::new(), Vec::new());
    if rows.iter().all(|it| it.figures().ready == Some(0)) {
        checks.found(
            &QUEUE_PURGEABLE,
            Judgement::gravest(rows.iter().map(purgeable)),
        );
        effects.push(Effect::change("no message is ready, so no file is written"));
    } else {
        let (own, batch, file) = batch(target, &topology, (vhost, queues), Consent::Withheld)?;
        checks = own;
        steps = batch.own_steps(&mut checks, "save")?;
        effects.push(Effect::change(format!(
            "{} in {} will be saved first",
            batch.messages(),
            batch.sources()
        )));
        effects.extend(batch.caveats());
        closing.extend(
            file.iter()
                .flat_map(|it| way_back(target.model, it, vhost, &batch.queues(), " --create")),
        );
    }
    checks.found(
        &QUEUE_UNUSED,
        Judgement::gravest(rows.iter().map(has_only_ready)),
    );
    if only.contains(&DeleteCondition::IfEmpty) {
        checks.found(
            &QUEUE_EMPTY,
            Judgement::gravest(rows.iter().map(holds_none)),
        );
    }
    steps.extend(delete_steps(target, &mut checks, (vhost, queues))?);
    effects.push(Effect::loss(format!(
        "{} of vhost {vhost} will be deleted with all bindings, unless a new message or a consumer has come",
        and(queues)
    )).leading());
    effects.push(copy_note(target));
    let plan = deletion(target, &mut checks, vhost, queues, effects, steps, consent)?;
    Ok(plan.closing(closing))
}
