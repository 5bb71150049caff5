//! Owns the cause and the remedy of queues that fail on a member although it runs, for Q1 and Q2, and Q19
//! (damaged replicas that those two do not show).

use crate::causes::cause::{Cause, NextStep};
use crate::facts::QueueFact;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::remedies::next::{may_run, on_member};
use crate::remedies::remedy::Remedy;
use crate::rules::broker::restart::recent_start;
use crate::rules::{Rule, define_check};
use rmqtop_forecast::outage::side_effects::qualified;
use rmqtop_model::queues::trouble;
use rmqtop_model::{
    IntoTree, Model, Moment, NodeName, QueueRow, QueueTrouble, QueueType, ReplicaState, SourceKind,
    Subject,
};
use rmqtop_runbooks::advice::repairs;
use rmqtop_runbooks::{Advice, Runbook, advice};
use std::collections::BTreeSet;
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Queues],
    Q19 [ByMemberRun] {
        title: "replicas of quorum queues are damaged",
        impact: "The queues work, but tolerate one failure fewer: a replica has crashed, or has stopped \
            following its leader",
        needs: "The list of queues. A replica that runs but lags shows only over SSH, and is looked for \
            only while another one is offline.",
        next: "replica-repair NODE replaces them from the other members.",
        plans: [ReplicaRepair],
        check: "Whether its disk or its network is stalled. If not, its log may have diverged from its leader's, as \
            after lost writes.",
        origin: "Seen on RabbitMQ 3.10 and 4.3 with a damaged segment file.",
    }
};

/// How long the replicas of a member that has started may take to show as online.
const STARTING: Duration = Duration::from_secs(60);

/// How long they take to start.
const SETTLES: Duration = Duration::from_secs(10);

/// Whether the replicas themselves should be asked.
pub(crate) fn is_suspected(model: &Model, now: Moment) -> bool {
    let mut hosts = model.inventory.nodes();
    hosts.any(|(host, _)| model.takes_commands(host))
        && (!model.offline_replicas(now).is_empty() || !stuck(model, now).is_empty())
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut found = stuck(model, now);
    for (node, mut rows) in model.offline_replicas(now) {
        rows.retain(|row| trouble(row).is_none());
        let is_named = found
            .iter()
            .any(|it| it.subject == Subject::Node(node.clone()));
        if !rows.is_empty() && !is_named {
            let title = QueueFact::OfflineMember {
                node: node.clone(),
                queues: rows.len(),
            };
            let finding = Finding::new(
                Rule::Q19,
                Severity::Warning,
                Subject::Node(node.clone()),
                title,
            );
            let queues = rows.iter().map(|row| row.name.clone()).collect();
            let finding = finding.evidence([QueueFact::QueueNames { queues }]);
            found.push(repair(finding, model, node, now));
        }
    }
    found
}

/// The replicas that run, and so are listed as online, but do not follow their leaders.
fn stuck(model: &Model, now: Moment) -> Vec<Finding> {
    let groups = model
        .replica_report(now)
        .into_iter()
        .flat_map(|it| &it.groups);
    let nodes = groups.clone().flat_map(|it| &it.replicas);
    let nodes = nodes.filter_map(|(node, state)| (*state == ReplicaState::Stuck).then_some(node));
    let nodes: BTreeSet<&NodeName> = nodes.into_set();
    let finding = |node: &NodeName| {
        let own = groups
            .clone()
            .filter(|it| it.replicas.get(node) == Some(&ReplicaState::Stuck));
        let queues: Vec<_> = own.flat_map(|it| &it.queues).map(qualified).collect();
        let title = QueueFact::MemberBehind {
            node: node.clone(),
            queues: queues.len(),
        };
        let finding = Finding::new(
            Rule::Q19,
            Severity::Warning,
            Subject::Node(node.clone()),
            title,
        );
        let finding = finding
            .evidence([QueueFact::QueuesBehind { queues }])
            .causes([Cause::unexplained(QueueFact::NoLeaderFollowed)]);
        offer(finding, model, node)
    };
    let running = nodes
        .into_iter()
        .filter(|it| model.hosts_replicas(it, now) && !has_just_started(model, it, now));
    running.map(finding).collect()
}

/// Adds the cause and the next step to Q1 or Q2, whose queues fail on `nodes`.
pub(super) fn explain(
    finding: Finding,
    model: &Model,
    (trouble, nodes): (&QueueTrouble, &[&NodeName]),
    rows: &[&QueueRow],
    now: Moment,
) -> Finding {
    let (idle, away): (Vec<&NodeName>, Vec<&NodeName>) = nodes
        .iter()
        .copied()
        .partition(|it| model.hosts_replicas(it, now));
    let Some(node) = idle.first() else {
        let member = rows.first().and_then(|it| it.online.first());
        return finding.causes(member.filter(|_| nodes.is_empty()).map(|node| {
            NextStep::Wait(advice!(
                "wait for their leader election; if that never comes, {}",
                on_member(model, Runbook::RestartApp, node)
            ))
        }));
    };
    // A repair needs the majority that the return of this member brings.
    if let Some(first) = away.first().filter(|_| *trouble != QueueTrouble::Thin) {
        let finding =
            finding.causes(is_damaged(model, node, now).then(|| damage(model, &idle, now)));
        return finding.follows(Root::member(first));
    }
    let quorum = rows
        .iter()
        .find(|it| it.queue_type == Some(QueueType::Quorum));
    let restart = on_member(model, Runbook::RestartApp, node);
    let Some(row) = quorum else {
        // Its supervisor has given up, so waiting does not help.
        if *trouble == QueueTrouble::Stopped("crashed") {
            let step = advice!(
                "remove the cause that the log of {node} gives, and then {}",
                restart
            );
            return finding.causes([QueueFact::QueueCrashedTooOften]).step(step);
        }
        return finding.step(NextStep::Wait(advice!(
            "wait for {node} to start them again; if that never comes, remove the cause that \
             its log gives, and {}",
            restart
        )));
    };
    if *trouble == QueueTrouble::Thin || !is_damaged(model, node, now) {
        return repair(finding, model, node, now);
    }
    let next = match row.online.first() {
        Some(survivor) => repairs::of_lost_majority(model, survivor, node, now),
        None => advice!(
            "copy the `quorum` folder in the data directory of {node}, and restore the queue's \
             files from a backup"
        ),
    };
    finding.causes([
        damage(model, &idle, now),
        NextStep::Manual(advice!(
            "if the log of {node} blames its disk or its limits, correct that, and \
             {}. If the files are damaged: {}",
            restart,
            next
        ))
        .into(),
    ])
}

fn damage(model: &Model, nodes: &[&NodeName], now: Moment) -> Cause {
    let mut groups = model
        .replica_report(now)
        .into_iter()
        .flat_map(|report| &report.groups);
    let has_crashed = groups.any(|group| {
        nodes
            .iter()
            .any(|node| group.replicas.get(*node) == Some(&ReplicaState::Dead))
    });
    let nodes = nodes.iter().copied().cloned().collect();
    if has_crashed {
        QueueFact::ReplicasCrashed { nodes }.into()
    } else {
        QueueFact::ReplicasStuck { nodes }.into()
    }
}

/// A member stops its replicas for maintenance too, and starts them last, so only a later report is proof.
fn is_damaged(model: &Model, node: &NodeName, now: Moment) -> bool {
    let reports = model
        .sources
        .values()
        .filter(|status| status.source.kind == SourceKind::Replicas);
    let asked = reports
        .filter_map(|status| Some(status.answered_at?.earlier(status.took + SETTLES).wall))
        .max();
    let is_current = model
        .changes
        .of_member(node)
        .is_none_or(|change| asked > Some(change.at));
    is_current && model.has_damaged_replicas(node, now)
}

fn has_just_started(model: &Model, node: &NodeName, now: Moment) -> bool {
    let times = [
        model.is_back_for(node, now),
        recent_start(&model.node(node, now)),
    ];
    times.into_iter().flatten().any(|it| it < STARTING)
}

fn repair(finding: Finding, model: &Model, node: &NodeName, now: Moment) -> Finding {
    if !is_damaged(model, node, now) {
        let then = if may_run(model, Runbook::ReplicaRepair, Some(node)) {
            Advice::from(on_member(model, Runbook::ReplicaRepair, node))
        } else {
            "look in its log for `State machine … terminating`, which says why".into()
        };
        return finding.step(NextStep::Wait(advice!(
            "wait for the replicas on {node} to show as online; if that never comes, {}",
            then
        )));
    }
    offer(finding.causes([damage(model, &[node], now)]), model, node)
}

fn offer(finding: Finding, model: &Model, node: &NodeName) -> Finding {
    if !model
        .inventory
        .host_of(node)
        .is_some_and(|it| model.takes_commands(it))
    {
        return finding.step(format!(
            "on the host of {node}, copy the `quorum` folder in its data directory, and run for \
             each queue `rabbitmq-queues delete_member --vhost VHOST QUEUE {node}`, then the same \
             with add_member"
        ));
    }
    if finding.subject == Subject::Node(node.clone()) {
        finding.answered_by(Remedy::for_subject(Runbook::ReplicaRepair))
    } else {
        finding.answered_by(Runbook::ReplicaRepair.on(node))
    }
}
