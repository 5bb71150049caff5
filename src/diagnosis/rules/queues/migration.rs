//! Owns Q20: a migration has begun and not ended. Its marker and its holding queues show that to every machine.

use crate::causes::cause::NextStep;
use crate::facts::QueueFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::remedies::next;
use crate::rules::{Rule, define_check};
use rmqtop_model::queues::migration::is_auxiliary;
use rmqtop_model::{Marker, Model, Moment, QueueRow, Rmqtop, SourceKind, VhostName};
use rmqtop_runbooks::{Runbook, advice};
use std::collections::BTreeMap;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Queues],
    Q20 [] {
        title: "a queue migration is unfinished",
        impact: "Until it finishes, the clients of the virtual host may be locked out, and messages may \
            wait in queues named rmqtop.holding.*, where no consumer gets them",
        more: "None is lost.",
        needs: "The list of queues.",
        next: "If no rmqtop is working on it, resume its run, from any machine. Do not delete the \
            rmqtop.holding.* queues.",
        origin: "quorum-migrate declares a queue rmqtop.migration.RUN first, and deletes it last.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let Ok((page, _)) = model.listed_queues(now) else {
        return Vec::new();
    };
    let mut vhosts: BTreeMap<&VhostName, Vec<&QueueRow>> = BTreeMap::new();
    for row in page.rows.iter().filter(|it| is_auxiliary(&it.name)) {
        vhosts.entry(&row.vhost).or_default().push(row);
    }
    let found = vhosts.into_iter();
    found
        .map(|(vhost, rows)| finding(model, vhost, &rows))
        .collect()
}

fn finding(model: &Model, vhost: &VhostName, rows: &[&QueueRow]) -> Finding {
    let markers: Vec<Marker> = rows.iter().filter_map(|it| Marker::of(&it.name)).collect();
    let held = rows.iter().map(|it| &it.name);
    let held: Vec<_> = held
        .filter(|name| Marker::of(name).is_none())
        .cloned()
        .collect();
    let title = if markers.iter().any(|marker| marker.pause.is_some()) {
        QueueFact::MigrationLockout {
            vhost: vhost.clone(),
        }
    } else {
        QueueFact::MigrationUnfinished {
            vhost: vhost.clone(),
        }
    };
    let again = Runbook::QuorumMigrate
        .command()
        .option("vhost", vhost.0.as_str())
        .flag("ready-only")
        .run(&model.aim);
    let next = match markers.last() {
        Some(Marker { run, .. }) => NextStep::Manual(advice!(
            "unless that run is still in progress, {}; if it was abandoned, {}",
            model.aim.quoted(Rmqtop::resume(run)),
            again
        )),
        None => NextStep::Manual(advice!(
            "`rmqtop runs --hosts` lists the run, and {} finishes it; if it was abandoned, \
             {}",
            model.aim.quoted(Rmqtop::resume("RUN")),
            again
        )),
    };
    let next = if next::may_run(model, Runbook::QuorumMigrate, None) {
        next
    } else {
        NextStep::Manual(advice!(
            "have the operator who began it finish it: {}",
            next
        ))
    };
    let holding = (!held.is_empty()).then_some(QueueFact::HoldingQueues { queues: held });
    let markers = markers.into_iter();
    Finding::new(Rule::Q20, Severity::Critical, model.subject(), title)
        .evidence(markers.map(|marker| QueueFact::MigrationMarker { marker }))
        .evidence(holding)
        .causes([next])
}
