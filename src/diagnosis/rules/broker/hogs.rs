//! Names the application or queue that holds a member's memory or causes its work, with a remedy aimed at it. Used by the
//! findings about memory and slow members.

use crate::causes::cause::{Cause, WithStep};
use crate::facts::ResourceFact;
use crate::facts::resources::{HeldMemory, Hog};
use crate::remedies::next::on_cluster;
use rmqtop_model::{Figure, Model, Moment, NodeName, SourceKind, UsageRow};
use rmqtop_runbooks::{Advice, Runbook, advice};

/// With less of a member's work, in percent, it is one of many.
const LION_SHARE: f64 = 35.0;

fn who(row: &UsageRow) -> Hog {
    let name = row.name.clone();
    match row.scope.clone() {
        Some(user) if row.is_application() => Hog::Application { name, user },
        Some(vhost) => Hog::Queue { name, vhost },
        None => Hog::Other { name },
    }
}

/// The application or queue with most of a member's memory, if it has at least `least` bytes.
pub(super) fn largest<'a>(
    model: &'a Model,
    node: &'a NodeName,
    least: u64,
    now: Moment,
) -> Option<&'a UsageRow> {
    let rows = model.usage.known(SourceKind::Usage, now).ok()?.on(node);
    rows.filter(|row| row.part.is_none() && row.memory >= Some(least))
        .max_by_key(|row| row.memory)
}

pub(super) fn holding(model: &Model, row: &UsageRow) -> Cause {
    let memory = row.memory.unwrap_or(0);
    let is_least = row.may_hold_more && row.figures.count(Figure::Uncommitted) == 0;
    let held = HeldMemory {
        holder: who(row),
        size: memory,
        is_least,
    };
    let doing = row.doing.clone();
    let close = match row.largest.as_ref().filter(|(own, _)| *own >= memory / 2) {
        Some((_, connection)) => {
            on_cluster(model, Runbook::ConnectionClose.command().word(connection)).into()
        }
        None => Advice::from("restarting it"),
    };
    match row.figures.count(Figure::Uncommitted) {
        _ if !row.is_application() => ResourceFact::HoldsMemory { held, doing }
            .then("get its messages consumed, or stop the application that fills or declares it"),
        0 if row.figures.count(Figure::Queues) > 0 => {
            ResourceFact::HoldsMemoryWithQueues { held, doing }.then(
                "restart it, and make it acknowledge its messages and delete the queues that it no \
                 longer needs",
            )
        }
        0 => ResourceFact::HoldsMemory { held, doing }.then(advice!(
            "{} frees that; then make it close what it opens, and read what it subscribes to",
            close
        )),
        messages => ResourceFact::HoldsMemoryInTransaction { held, messages }.then(advice!(
            "{} frees that, and discards those messages; then make it commit sooner",
            close
        )),
    }
}

/// Who causes most of a member's work, unless its CPU goes to other programs.
pub(super) fn busiest(model: &Model, node: &NodeName, now: Moment) -> Option<Cause> {
    let report = model.usage.known(SourceKind::Usage, now).ok()?;
    let member = report.members.get(node)?;
    if member.cpu.is_some_and(|cpu| cpu.broker * 4.0 < cpu.host) {
        return None;
    }
    let row = report
        .on(node)
        .find(|row| !row.is_upkeep() && row.share >= Some(LION_SHARE) && row.is_heavy())?;
    let step = row.patterns.first().map_or_else(
        || "slow that traffic down, or add CPUs".to_owned(),
        |pattern| pattern.habit.remedy().to_owned(),
    );
    Some(
        ResourceFact::CausesWork {
            holder: who(row),
            percent: row.share?,
            is_of_all_work: member.work.is_some(),
            node: node.clone(),
            doing: row.doing.clone(),
        }
        .then(format!("{step}; do not restart the broker")),
    )
}
