//! Owns the checks before a member is removed permanently: what is lost, and whether that is
//! allowed.

use super::disk::own_word;
use super::joining::copied;
use super::quorum;
use crate::prelude::*;
use rmqtop_forecast::outage::impact;
use rmqtop_forecast::{Ranking, RemovalImpact};
use rmqtop_model::NodeStatus;

/// What to do if the list of queues is incomplete.
const SEE_ALL: &str = "make all queues visible: a user sees only the queues in virtual hosts where \
    it has permissions (`rabbitmqctl set_permissions -p VHOST USER '^$' '^$' '^$'`)";

pub(crate) fn losses(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let impact = impact::removal_impact(model, target.node, now);
    let deleted = Ranking::new(impact::deleted_with(model, target.node, now)).map(|names| {
        let have = if impact.deleted.len() == 1 {
            "has its"
        } else {
            "have their"
        };
        let queues = count(impact.deleted.len(), "queue");
        format!("{queues} {have} only copy here: {names}")
    });
    match (impact.gap, deleted) {
        (Some(gap), deleted) => {
            let gap = format!("which queues would be lost is not known: {gap}");
            unknown([gap].into_iter().chain(deleted).collect::<Vec<_>>()).instead(SEE_ALL)
        }
        (None, Some(deleted)) => warning(deleted),
        (None, None) => yes("none"),
    }
}

pub(crate) fn backup(target: Target<'_>) -> Judgement {
    let Some((keeper, _)) = target.keeper() else {
        return no("no other member is running: the definitions would be lost with this node")
            .instead(aiming(target.model, "bring another member up first"));
    };
    let kept = format!("{keeper} keeps users, virtual hosts and policies");
    if target.exporter().is_some() {
        return yes(format!("{kept}; {}", copied("")));
    }
    no("no backup can be saved, because commands reach no running member").instead(advice!(
        "give the host of {keeper} an `ssh` in your configuration, or start the app first: {}",
        Runbook::StartApp.on(target.node)
    ))
}

pub(crate) fn disc(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    if model.capability(now).store == Some(MetadataStore::Khepri) {
        return moot("Khepri has only disc members");
    }
    match impact::another_disc_member(model, target.node, now) {
        Some(true) => yes("there is one"),
        Some(false) => no(format!("{} is the only disc member", target.node)).instead(advice!(
            "turn a RAM member into a disc member first: {}",
            Runbook::NodeType.command().placeholder("NODE").word("disc")
        )),
        None => unknown("whether another member is a disc member is not known"),
    }
}

/// Quorum queues survive the permanent loss of a replica.
pub(crate) fn replicas(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let impact = impact::removal_impact(model, target.node, now);
    if !impact.stranded.is_empty() {
        let mut instead = quorum::others_first(model, target.node, now);
        if target.state == NodeState::Unreachable {
            instead = advice!(
                "{}; if hosts are lost for good, {} saves those queues",
                instead,
                Runbook::RecoverLostNode
                    .command()
                    .left_open("--fenced")
                    .run(&model.aim)
            );
        }
        return no(format!(
            "without its replica on {} these queues would lose their majority, or have already \
             lost it: {}",
            target.node,
            some(&impact.stranded)
        ))
        .instead(instead);
    }
    if let Some(words) = unseen(&impact) {
        // 3.10 lists no replicas for a stream that has lost its leader.
        if impact.gap.is_none() && matches!(target.state, NodeState::Down | NodeState::Unreachable)
        {
            return unknown(words).instead(advice!(
                "start {} again, so that they are listed; if its host is lost for good, switch \
                 it off and run {}",
                target.node,
                Runbook::RecoverLostNode
                    .command()
                    .left_open("--fenced")
                    .run(&model.aim)
            ));
        }
        return unknown(words);
    }
    let words = format!(
        "{} would lose a replica",
        count(impact.quorum.len(), "quorum queue")
    );
    // A change of type gives those replicas back.
    if impact.even == 0 || matches!(target.action, Action::NodeType { .. }) {
        return yes(words);
    }
    let even = format!(
        "{} would be left with an even number of replicas, which is no safer than one fewer",
        count(impact.even, "queue")
    );
    warning(vec![even, words])
}

pub(crate) fn unreplicated(target: Target<'_>) -> Judgement {
    let (model, node, now) = (target.model, target.node, target.now);
    let impact = impact::removal_impact(model, node, now);
    let gap = unseen(&impact);
    let held = [impact.quorum, impact.streams].concat();
    if !held.is_empty() {
        let (replicas, names) = (count(held.len(), "replica"), some(&held));
        return no(format!(
            "wiping {node} would destroy {replicas} still needed by the other members: {names}"
        ))
        .instead(advice!(
            "remove them first: {}; for streams, rabbitmq-streams delete_replica",
            Runbook::QuorumShrink.on(node)
        ));
    }
    gap.map_or_else(|| yes("none"), unknown)
}

/// Why the list of replicas may be incomplete.
fn unseen(impact: &RemovalImpact) -> Option<String> {
    if let Some(gap) = &impact.gap {
        return Some(format!("where the replicas are is not known: {gap}"));
    }
    (!impact.unplaced.is_empty())
        .then(|| format!("the replicas of {} are not known", some(&impact.unplaced)))
}

pub(crate) fn death(target: Target<'_>) -> Judgement {
    let (model, node, now) = (target.model, target.node, target.now);
    let evidence = model.node(node, now).evidence;
    match target.state {
        NodeState::Running | NodeState::AppStopped => {
            moot("it can be reached, and is stopped first")
        }
        NodeState::Unreachable => {
            let peers = model.peers_say(node, now);
            let away = peers.iter().filter(|(_, runs)| !runs).count();
            let count_words = format!(
                "{node} is down according to {away} of the {} members that answer",
                peers.len()
            );
            if away > 0 && away == peers.len() {
                yes([evidence, vec![count_words]].concat())
            } else {
                no(count_words).instead(waiting(model, "wait, and check it again"))
            }
        }
        NodeState::Down => {
            let (host, service) = (&target.host.name, &target.host.services.broker);
            let line = format!(
                "its host {host} is up: if {service} starts there again, it still considers itself \
                a member; rejoin it, or keep the service disabled"
            );
            warning([vec![line], evidence].concat())
        }
        NodeState::Starting | NodeState::Restarting | NodeState::Hung => {
            let line = format!("{node} is {}, not down", target.state.words());
            no([vec![line], evidence].concat())
                .instead(advice!("stop it first: {}", Runbook::StopNode.on(node)))
        }
        NodeState::NotRunning | NodeState::Unknown => {
            let line = format!("whether {node} is really down is not known");
            unknown([vec![line], evidence].concat()).instead(format!(
                "find out its state first: check its sources in {}",
                model.aim.quoted(Rmqtop::Status)
            ))
        }
    }
}

/// Whether no cluster depends on the data of a node any more.
pub(crate) fn stranger(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let (node, own) = (target.node, &target.host.name);
    let (mut lists, mut denies) = (Vec::new(), Vec::new());
    for (host, report) in model.views(now).filter(|(host, _)| *host != own) {
        match report.lists(node) {
            Some(true) => lists.push(format!("{host} lists {node} as a member")),
            Some(false) => denies.push(format!("{host} does not list {node}")),
            None => {}
        }
    }
    let status = own_word(model, node, &model.statuses, SourceKind::NodeStatus, now).ok();
    // The node's own member list only counts while it runs: it may belong to another cluster.
    let status = status.filter(|status| status.running.contains(node));
    let mates = status.into_iter().flat_map(NodeStatus::members);
    // A node that does not list the member has forgotten it, even if the member disagrees.
    let mates = mates.filter(|mate| *mate != node && model.lists(mate, node, now) != Some(false));
    lists.extend(mates.map(|mate| format!("{node} reports that it is clustered with {mate}")));
    if !lists.is_empty() {
        no(lists).instead(advice!(
            "take it out first: {}, or {}",
            Runbook::Leave.on(node),
            Runbook::Forget.on(node)
        ))
    } else if denies.is_empty() {
        unknown(format!("no member reports whether {node} is a member"))
            .instead(aiming(model, "bring a member up first"))
    } else {
        yes(denies)
    }
}
