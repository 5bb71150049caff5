//! What a change of membership leaves behind: Q9 (queues or streams have two replicas, although a member
//! could hold a third), Q16 (they have one), Q10 (the stream coordinator counts on a member that does not run it),
//! Q23 (it counts on a node that is no member) and Q24 (it has no record of some streams).

use crate::causes::cause::NextStep;
use crate::facts::QueueFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::remedies::remedy::Remedy;
use crate::rules::{Rule, define_check};
use rmqtop_model::{
    Model, Moment, NodeName, NodeState, NodeView, QueueName, QueueRow, QueueType, SourceKind,
    StreamReport, Subject,
};
use rmqtop_runbooks::Runbook;
use std::collections::BTreeMap;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Queues, SourceKind::Management],
    Q9 [ByMemberRun] {
        title: "quorum queues or streams have only two replicas",
        impact: "They work, but stop if either replica does: a majority of two is two",
        needs: "The list of queues.",
        next: "quorum-grow NODE adds replicas on that member.",
        plans: [QuorumGrow],
        origin: "RabbitMQ documentation, Quorum Queues: replica management.",
    }
    Q10 [ByMemberRun] {
        title: "the stream coordinator has lost a member",
        impact: "Streams look healthy, but tolerate one failure fewer: if the coordinator loses its \
            majority, no stream can elect a new leader",
        needs: "SSH to the brokers. It is checked every two minutes while there are streams.",
        next: "quorum-grow NODE adds the member back to the coordinator.",
        plans: [QuorumGrow],
        origin: "Seen on RabbitMQ 3.12 to 4.1 after a member was reset and joined again.",
    }
    Q23 [ByMemberRun] {
        title: "a node that is no member votes in the stream coordinator",
        impact: "If that node wins an election, it evicts the members, and no stream can be read",
        needs: "SSH to the brokers. It is checked every two minutes while there are streams.",
        next: "forget NODE removes its vote.",
        plans: [Forget],
        origin: "Seen on RabbitMQ 4.3 after a member was reset.",
    }
    Q24 [Queues] {
        title: "the stream coordinator has lost its members, and with them the streams",
        impact: "Clients can neither read these streams nor publish to them, though their files are whole",
        needs: "SSH to the brokers. It is checked every two minutes while there are streams.",
        next: "Do not delete the streams. The manual has the repair, in recovery.md under \"Unreadable streams\".",
        origin: "Seen on RabbitMQ 4.3 after a member that was reset won an election.",
    }
    Q16 [ByMemberRun, Late] {
        title: "quorum queues or streams have only one replica",
        impact: "They stop with the member that has the replica, and are lost if its disk fails",
        needs: "The list of queues, and at least three members.",
        next: "quorum-grow NODE adds replicas on that member; run it for two members.",
        plans: [QuorumGrow],
        origin: "RabbitMQ documentation, Quorum Queues: controlling the initial replication factor.",
    }
};

fn can_take_replicas(view: &NodeView<'_>, model: &Model, now: Moment) -> bool {
    let serves = view.state == NodeState::Running && view.draining != Some(true);
    serves && view.member == Some(true) && !model.is_blank_member(&view.name, now)
}

/// Whether the rule says nothing, because a member that has or could take a replica is away.
pub(crate) fn is_suspended(rule: Rule, model: &Model, now: Moment) -> bool {
    let is_away =
        |view: &NodeView<'_>| view.member != Some(false) && !can_take_replicas(view, model, now);
    // The list of queues can show that before the members do.
    let is_short = |row: &QueueRow| row.members.len() <= 2 && row.online.len() < row.members.len();
    matches!(rule, Rule::Q9 | Rule::Q10 | Rule::Q16)
        && (model.nodes(now).iter().any(is_away) || model.queue_rows(now).0.iter().any(is_short))
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut members = model.nodes(now);
    members.retain(|view| can_take_replicas(view, model, now));
    let members: Vec<&NodeName> = members.iter().map(|it| &it.name).collect();
    // Each report covers all members, which are asked in turn.
    let answers = || {
        model
            .stream_readings(now)
            .filter(|reading| reading.failure().is_none())
    };
    let reports = answers().filter(|reading| {
        reading
            .seen_at()
            .is_some_and(|at| !model.has_changed_since(at, now))
    });
    let newest = reports.max_by_key(|reading| reading.seen_at());
    let report = newest.and_then(|reading| reading.known(SourceKind::Streams, now).ok());
    // The list can show a former leader's view of a stream for two minutes.
    let is_awaited = newest.is_none()
        && answers().next().is_some()
        && model.has_changed_since(now.earlier(std::time::Duration::from_secs(120)), now);
    let has_grown = |row: &QueueRow| {
        row.queue_type == Some(QueueType::Stream)
            && report.map_or(is_awaited || row.is_settling, |report| {
                report.has_spare_replica(&row.name)
            })
    };
    let mut found = report.map_or_else(Vec::new, |report| of_coordinator(model, report, &members));
    for (rule, replicas) in [(Rule::Q9, 2), (Rule::Q16, 1)] {
        let has_them = |row: &&QueueRow| {
            row.members.len() == replicas && row.online.len() == replicas && members.len() > 2
        };
        let rows = model
            .queue_rows(now)
            .0
            .iter()
            .filter(has_them)
            .filter(|row| !has_grown(row));
        for (node, queues) in thin(rows, &members) {
            let title = QueueFact::FewReplicas {
                queues: queues.len(),
                replicas,
                node: node.clone(),
            };
            found.push(finding(rule, node, title).evidence([QueueFact::QueueNames { queues }]));
        }
    }
    found
}

/// What is wrong with the coordinator's voters, unless it has lost the streams altogether.
fn of_coordinator(model: &Model, report: &StreamReport, members: &[&NodeName]) -> Vec<Finding> {
    let orphans = report.orphans();
    if !orphans.is_empty() {
        let title = QueueFact::OrphanedStreams {
            streams: orphans.len(),
        };
        let streams = orphans.into_iter().cloned().collect();
        let step = "do not delete them; the manual has the repair, in recovery.md under \"Unreadable streams\"";
        let draft = Finding::new(
            Rule::Q24,
            Severity::Critical,
            Subject::Cluster(model.inventory.cluster.clone()),
            title,
        );
        return vec![
            draft
                .evidence([QueueFact::StreamNames { streams }])
                .step(NextStep::Manual(step.into())),
        ];
    }
    let stranger = |node: &NodeName| {
        let title = QueueFact::ForeignVoter { node: node.clone() };
        Finding::new(
            Rule::Q23,
            Severity::Warning,
            Subject::Node(node.clone()),
            title,
        )
        .answered_by(Remedy::for_subject(Runbook::Forget))
    };
    let lost = members.iter().filter(|node| report.has_lost(node));
    let lost = lost.map(|&node| {
        let title = QueueFact::NoCoordinator { node: node.clone() };
        finding(Rule::Q10, node, title)
    });
    report
        .strangers()
        .into_iter()
        .map(stranger)
        .chain(lost)
        .collect()
}

/// The replicated queues, by the first member that has none of their replicas.
fn thin<'a>(
    pairs: impl Iterator<Item = &'a QueueRow>,
    members: &[&'a NodeName],
) -> BTreeMap<&'a NodeName, Vec<QueueName>> {
    let mut thin: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for row in pairs {
        let is_raft = matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream));
        if let Some(free) = members
            .iter()
            .find(|it| is_raft && !row.members.contains(it))
        {
            thin.entry(*free).or_default().push(row.name.clone());
        }
    }
    thin
}

fn finding(rule: Rule, node: &NodeName, title: QueueFact) -> Finding {
    Finding::new(rule, Severity::Warning, Subject::Node(node.clone()), title)
        .evidence([QueueFact::NoAutomaticReplicas])
        .answered_by(Remedy::for_subject(Runbook::QuorumGrow))
}
