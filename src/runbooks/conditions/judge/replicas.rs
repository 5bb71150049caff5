//! Judges the replicas of quorum queues by their own answers, which cover every virtual host whatever the
//! API user may see.

use super::disk::own_word;
use crate::prelude::*;
use rmqtop_forecast::outage::impact;
use rmqtop_forecast::outage::side_effects::qualified;
use rmqtop_model::{
    DataPath, QueueId, ReplicaChoice, ReplicaFolder, ReplicaReport, ReplicaState, Reserve, Stamp,
};

pub(crate) fn names<'a>(queues: impl IntoIterator<Item = &'a QueueId>) -> Option<String> {
    let mut names = queues.into_iter().map(qualified).peekable();
    names.peek().is_some().then(|| some(names))
}

/// Whether every chosen queue has a current majority without `node`.
pub(crate) fn spare(report: &ReplicaReport, node: &NodeName, choice: &ReplicaChoice) -> Judgement {
    let with = |reserve| {
        let chosen = report.chosen(node, choice);
        names(chosen.filter_map(|(id, group)| (group.reserve(node) == reserve).then_some(id)))
    };
    if let Some(queues) = with(Reserve::Minority) {
        no(format!(
            "without {node}, there is no working majority for {queues}"
        ))
    } else if let Some(queues) = with(Reserve::Nothing) {
        no(format!("{node} has the only replica of {queues}"))
    } else if let Some(queues) = with(Reserve::Unproved) {
        unknown(format!(
            "the other replicas of {queues} run, but are not known to be current"
        ))
    } else {
        let queues = count(report.chosen(node, choice).count(), "quorum queue");
        yes(format!("{queues} with a current majority without {node}"))
    }
}

/// Whether no chosen replica is left on `node`. A damaged one without a majority elsewhere stays.
pub(crate) fn removed(
    report: &ReplicaReport,
    node: &NodeName,
    choice: &ReplicaChoice,
) -> Judgement {
    let takes_all = !matches!(choice, ReplicaChoice::Damaged(_));
    let left = report.chosen(node, choice).filter(|(_, group)| {
        group.replicas.contains_key(node) && (takes_all || group.reserve(node) == Reserve::Majority)
    });
    match names(left.map(|(id, _)| id)) {
        Some(left) => no(format!("{node} is still a member of {left}")),
        None => yes(format!("{node} has no replica left to replace")),
    }
}

/// Whether the repair of `node` has ended. It ends only once every new replica has been current.
pub(crate) fn replaced(report: &ReplicaReport, node: &NodeName) -> Judgement {
    let is_current = |state: Option<&ReplicaState>| state == Some(&ReplicaState::Current);
    let own = || report.chosen(node, &ReplicaChoice::All);
    if !report.unfinished.contains(node) {
        let current = own().filter(|(_, it)| is_current(it.replicas.get(node)));
        let current = count(current.count(), "current replica");
        return yes(format!("{node} has {current}, and none is missing"));
    }
    let due = own().filter(|(_, it)| it.owed.contains(node) && !is_current(it.replicas.get(node)));
    no(match names(due.map(|(id, _)| id)) {
        Some(due) => format!("{node} has no current replica of {due}"),
        None => format!("the repair of {node} has not finished"),
    })
}

/// Whether the management API has `node` as a member of those of the queues that still exist. Unlike `replaced`, this
/// does not depend on what the scripts know of the broker's internals.
pub(crate) fn listed(
    model: &Model,
    node: &NodeName,
    queues: &[QueueId],
    now: Moment,
) -> Result<Judgement, String> {
    let (page, gap) = model.listed_queues(now)?;
    let mut short = Vec::new();
    for id @ (vhost, name) in queues {
        let mut rows = page.rows.iter();
        match (
            rows.find(|row| row.name == *name && row.vhost == *vhost),
            &gap,
        ) {
            (Some(row), _) if !row.members.contains(node) => short.push(id),
            (None, Some(gap)) => return Err(gap.clone()),
            (Some(_), _) | (None, None) => {}
        }
    }
    Ok(match names(short) {
        Some(short) => no(format!("{node} is no member of {short}"))
            .instead(Runbook::QuorumGrow.on(node).run(&model.aim)),
        None => yes(format!("the management API lists the replicas on {node}")),
    })
}

pub(crate) fn folder<'a>(
    model: &'a Model,
    node: &NodeName,
    now: Moment,
) -> Result<&'a ReplicaFolder, String> {
    let folders = &model.replica_folders;
    own_word(model, node, folders, SourceKind::ReplicaFolder, now)
}

pub(crate) fn aside(folder: &ReplicaFolder, dir: &DataPath, stamp: &Stamp) -> Judgement {
    let aside = dir.aside(stamp);
    if folder.aside.iter().any(|it| it.raw() == aside) {
        yes(format!("the old replicas are in {aside}"))
    } else {
        no(format!("there is no {aside}"))
    }
}

/// Whether only streams whose replicas the broker lists in two ways would lose their quorum with `node`.
fn awaits_statistics(model: &Model, node: &NodeName, now: Moment) -> bool {
    let lost = impact::stop_impact(model, node, now).quorum_lost;
    let rows = model.queue_rows(now).0;
    !lost.is_empty()
        && lost.iter().all(|queue| {
            rows.iter()
                .any(|row| row.is_settling && row.name == queue.name && row.vhost == queue.vhost)
        })
}

/// What gives queues another working replica: a repair where one is damaged.
pub(crate) fn strengthen(model: &Model, spared: &NodeName, now: Moment) -> Advice {
    if awaits_statistics(model, spared, now) {
        return "try again in two minutes: the broker still lists the replicas that a former \
                leader saw beside the current ones"
            .into();
    }
    let offline = model.offline_replicas(now);
    if let Some(node) = offline.keys().find(|it| **it != spared) {
        let repair = Runbook::ReplicaRepair.on(node).run(&model.aim);
        return if model.has_damaged_replicas(node, now) {
            advice!("replace the damaged replicas on {node}: {}", repair)
        } else {
            advice!(
                "wait for the replicas on {node} to show as online; if that never comes, {}",
                repair
            )
        };
    }
    let rows = || model.queue_rows(now).0.iter();
    let lacks = |node: &NodeName| {
        rows().any(|row| {
            matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream))
                && row.members.contains(spared)
                && !row.members.contains(node)
        })
    };
    let others = model.members().into_iter().filter(|it| it != spared);
    let mut free = others.filter(|it| model.hosts_replicas(it, now) && lacks(it));
    // Two replicas do not survive a stop either.
    let needs_two = rows().any(|row| {
        matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream))
            && row.members == std::slice::from_ref(spared)
    });
    match free.next() {
        Some(node) => {
            let nodes = [node].into_iter().chain(free.next().filter(|_| needs_two));
            let grow: Vec<Advice> = nodes
                .map(|node| Runbook::QuorumGrow.on(&node).run(&model.aim))
                .collect();
            advice!("give the queues more members: {}", Advice::list(&grow, and))
        }
        None if model.strength(now) == (2, 2) => {
            "two replicas need each other: join a third member first".into()
        }
        None => {
            advice!(
                "wait until every replica is online; if that never comes, {} names the member \
                 to repair",
                model.aim.quoted(Rmqtop::Check)
            )
        }
    }
}
