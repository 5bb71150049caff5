//! Judges the queues of a cluster that has given up members. A node that no member lists counts as lost too.

use super::queues::quorum;
use crate::prelude::*;
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::{Stranded, Survivors};

fn survivors<'m>(
    model: &'m Model,
    lost: &[NodeName],
    now: Moment,
) -> Result<Survivors<'m>, String> {
    let listed = model.survivors(now);
    let listed = listed.ok_or_else(|| "no member lists the members".to_owned())?;
    Ok(listed.without(lost))
}

/// `a in vhost /, b in vhost shop and 3 more`; `None` if there are none.
pub(crate) fn named<'r>(rows: impl Iterator<Item = &'r QueueRow>) -> Option<String> {
    let names = rows.map(|row| format!("{} in vhost {}", row.name, row.vhost));
    let mut names = names.peekable();
    names.peek().is_some().then(|| some(names))
}

/// Says so if the list is not complete: the command itself covers the other queues.
fn all_listed(holds: &str, gap: Option<String>) -> Judgement {
    yes(gap.map_or_else(|| holds.to_owned(), |gap| format!("{holds}, but {gap}")))
}

pub(crate) fn dropped(model: &Model, lost: &[NodeName], now: Moment) -> Result<Judgement, String> {
    let ((page, gap), left) = (model.listed_queues(now)?, survivors(model, lost, now)?);
    let counts_on_lost =
        |row: &&QueueRow| left.leave(row).is_none() && !left.missed_by(row).is_empty();
    Ok(match named(quorum(page).filter(counts_on_lost)) {
        Some(names) => no(format!("a lost node still has replicas of {names}")),
        None => all_listed(
            "no quorum queue with a majority has a replica on a lost node",
            gap,
        ),
    })
}

pub(crate) fn restored(model: &Model, lost: &[NodeName], now: Moment) -> Result<Judgement, String> {
    let ((page, gap), left) = (model.listed_queues(now)?, survivors(model, lost, now)?);
    let lacks_majority = |row: &&QueueRow| match left.leave(row) {
        Some(Stranded::Minority) => true,
        Some(Stranded::NoCopy) => false,
        None => is_unavailable(row),
    };
    Ok(match named(quorum(page).filter(lacks_majority)) {
        Some(names) => no(format!("still without a majority: {names}")),
        None => all_listed(
            "every quorum queue with a surviving replica has a majority",
            gap,
        ),
    })
}

/// Streams are left out: the list can show a former leader's view of one for two minutes.
pub(crate) fn up(model: &Model, lost: &[NodeName], now: Moment) -> Result<Judgement, String> {
    let ((page, gap), left) = (model.listed_queues(now)?, survivors(model, lost, now)?);
    let unavailable = || {
        let rows = page.rows.iter().filter(|row| is_unavailable(row));
        rows.filter(|row| row.queue_type != Some(QueueType::Stream))
    };
    if let Some(names) = named(unavailable().filter(|row| left.leave(row).is_none())) {
        return Ok(no(format!("not available yet: {names}")));
    }
    let holds = named(unavailable()).map_or_else(
        || "no classic or quorum queue is down".to_owned(),
        |names| {
            format!(
                "unavailable without the lost nodes: {names}; {} says what to do",
                model.aim.quoted(Rmqtop::Check)
            )
        },
    );
    Ok(all_listed(&holds, gap))
}
