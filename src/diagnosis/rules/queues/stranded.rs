//! Queues that count on nodes which are no members any more: Q17 (some replicas survive, but no majority) and
//! Q18 (no copy survives).

use crate::causes::cause::{Cause, NextStep};
use crate::facts::QueueFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::remedies::next::on_cluster;
use crate::remedies::remedy::Remedy;
use crate::rules::{Rule, define_check};
use rmqtop_model::{Feature, IntoTree, Model, Moment, NodeName, QueueRow, SourceKind, Stranded};
use rmqtop_runbooks::{Runbook, advice};
use std::collections::BTreeSet;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Queues, SourceKind::Management],
    Q17 [] {
        title: "queues lost their majority when members were removed",
        impact: "These quorum queues or streams are unavailable",
        more: "The surviving replicas keep their messages.",
        needs: "The list of queues, and the members.",
        next: "From 3.12, recover-lost-node --fenced lets them continue. Before that, a host must join \
            under the name of a lost one: rejoin NODE.",
        plans: [RecoverLostNode, Rejoin],
        origin: "RabbitMQ documentation, Quorum Queues: availability. Seen on 3.10.8 and 4.3.6.",
    }
    Q18 [] {
        title: "queues had their only copies on removed members",
        impact: "They are unavailable, and cannot be declared again while they are listed",
        more: "Their messages are only on the disks of those nodes.",
        needs: "The list of queues, and the members.",
        next: "queue-delete frees their names; it does not touch those disks.",
        plans: [QueueDelete],
        origin: "Seen on RabbitMQ 4.3.6 after force_standalone_khepri_boot.",
    }
};

/// How many queues the advice to delete names.
const DELETED_AT_ONCE: usize = 10;

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    if model.queues_are_well && !model.has_streams() {
        return Vec::new();
    }
    // No wait repairs such a queue, so an old list still counts.
    let (Some(page), Some(left)) = (model.queues.last(), model.survivors(now)) else {
        return Vec::new();
    };
    let finding = |kind: Stranded| {
        let is_so = |row: &&QueueRow| left.strand(row) == Some(kind);
        let rows: Vec<&QueueRow> = page.rows.iter().filter(is_so).collect();
        let gone: BTreeSet<&NodeName> = rows.iter().flat_map(|row| left.missed_by(row)).into_set();
        let first = rows.first()?;
        let gone = gone.into_iter().cloned().collect();
        let queues = rows.len();
        let (rule, title, next) = match kind {
            Stranded::Minority => (
                Rule::Q17,
                QueueFact::NoMajorityLeft { queues, gone },
                revive(model, &left.missed_by(first), now),
            ),
            Stranded::NoCopy => (
                Rule::Q18,
                QueueFact::NoCopyLeft { queues, gone },
                vec![free(model, first, &rows).into()],
            ),
        };
        let ids = rows.iter().map(|row| (row.vhost.clone(), row.name.clone()));
        let names = QueueFact::StrandedQueues {
            queues: ids.collect(),
        };
        let finding = Finding::new(rule, Severity::Critical, model.subject(), title);
        Some(finding.evidence([names]).causes(next))
    };
    [Stranded::Minority, Stranded::NoCopy]
        .into_iter()
        .filter_map(finding)
        .collect()
}

/// `gone` are the former members that the first of the queues counts on.
fn revive(model: &Model, gone: &[&NodeName], now: Moment) -> Vec<Cause> {
    let version = model.capability(now).version;
    let old = version.filter(|it| it.is_release() && !it.has(Feature::ForcedQuorum));
    let Some((release, node)) = old.zip(gone.first()) else {
        let step = NextStep::Manual(advice!(
            "{}, once you are sure that those hosts stay off; the \
             queues continue from their surviving replicas, perhaps without the newest messages",
            on_cluster(
                model,
                Runbook::RecoverLostNode.command().left_open("--fenced")
            )
        ));
        return vec![step.into()];
    };

    let step = NextStep::Manual(advice!(
        "bring back the host of {node}, or install an empty one under that name; then {} \
         restores the majority. Add a second host only when the queues work",
        on_cluster(model, Runbook::Rejoin.on(node))
    ));
    vec![
        QueueFact::CannotForceMajority { release }.into(),
        step.into(),
    ]
}

/// The command for some queues of the first one's virtual host.
fn free(model: &Model, first: &QueueRow, rows: &[&QueueRow]) -> NextStep {
    let beside = rows
        .iter()
        .filter(|row| row.vhost == first.vhost)
        .take(DELETED_AT_ONCE);
    let command = Runbook::QueueDelete
        .command()
        .assignment("vhost", &first.vhost.0);
    let delete = Remedy::from(command.words(beside.map(|row| &row.name.0)));
    NextStep::Manual(advice!(
        "{} lets clients declare them again; their messages stay on the lost disks",
        on_cluster(
            model,
            delete.or_by_hand("deleting them in the management UI")
        )
    ))
}
