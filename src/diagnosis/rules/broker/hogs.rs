//! Names the application or queue that holds a member's memory or causes its work, with a remedy aimed at it. Used by the
//! findings about memory and slow members.

use crate::causes::cause::Cause;
use crate::causes::fact::Fact;
use crate::remedies::next::on_cluster;
use rmqtop_model::text::words::count;
use rmqtop_model::{Figure, Model, Moment, NodeName, SourceKind, UsageRow};
use rmqtop_runbooks::{Advice, Runbook, advice};

/// With less of a member's work, in percent, it is one of many.
const LION_SHARE: f64 = 35.0;

fn who(row: &UsageRow) -> String {
    match &row.scope {
        Some(user) if row.is_application() => format!("{} (user {user})", row.name),
        Some(vhost) => format!("the queue {} (vhost {vhost})", row.name),
        None => format!("the {}", row.name),
    }
}

fn doing(row: &UsageRow) -> String {
    if row.doing.is_empty() {
        String::new()
    } else {
        format!(": {}", row.doing)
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
    let holds = |detail: String| Fact::HoldsMemory {
        holder: who(row),
        size: memory,
        is_least,
        detail,
    };
    let close = match row.largest.as_ref().filter(|(own, _)| *own >= memory / 2) {
        Some((_, connection)) => {
            on_cluster(model, Runbook::ConnectionClose.command().word(connection)).into()
        }
        None => Advice::from("restarting it"),
    };
    match row.figures.count(Figure::Uncommitted) {
        _ if !row.is_application() => holds(doing(row))
            .then("get its messages consumed, or stop the application that fills or declares it"),
        0 if row.figures.count(Figure::Queues) > 0 => {
            holds(format!(", with its queues{}", doing(row))).then(
                "restart it, and make it acknowledge its messages and delete the queues that it no \
                 longer needs",
            )
        }
        0 => holds(doing(row)).then(advice!(
            "{} frees that; then make it close what it opens, and read what it subscribes to",
            close
        )),
        open => holds(format!(
            ": {} in an open transaction",
            count(open, "message")
        ))
        .then(advice!(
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
    let whole = if member.work.is_some() {
        "work"
    } else {
        "clients' and queues' work"
    };
    Some(
        Fact::CausesWork {
            holder: who(row),
            percent: row.share?,
            of: whole,
            node: node.clone(),
            detail: doing(row),
        }
        .then(format!("{step}; do not restart the broker")),
    )
}
