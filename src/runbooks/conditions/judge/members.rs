//! Owns the state of one member, as reported by the other members, its host, or itself; and who is a
//! member of what, according to the lists of the members.

use super::disk::own_word;
use crate::prelude::*;
use rmqtop_model::{ClusterName, FailureKind, NodeStatus, Patience};

pub(crate) fn peers_see(
    model: &Model,
    node: &NodeName,
    state: NodeState,
    now: Moment,
) -> Judgement {
    let peers = model.peers_say(node, now);
    if peers.is_empty() {
        return unknown(format!("no other member can be asked about {node}"));
    }
    let (up, down): (Vec<_>, Vec<_>) = peers.into_iter().partition(|(_, runs)| *runs);
    let names = |peers: &[(&HostName, bool)]| and(peers.iter().map(|(host, _)| *host));
    if state == NodeState::Running {
        return if down.is_empty() {
            yes(format!("{node} runs, according to {}", names(&up)))
        } else {
            no(format!(
                "{node} is not running, according to {}",
                names(&down)
            ))
        };
    }
    if !up.is_empty() {
        return no(format!("{node} still runs, according to {}", names(&up)));
    }
    // The others cannot distinguish a stopped app from a dead Erlang VM; the host can.
    let seen = model.node(node, now).state;
    let unseen = format!("{node} is not running, according to {}", names(&down));
    if seen == state {
        yes(format!("{unseen}; it is {}", seen.words()))
    } else if seen.is_out_of_sight() {
        unknown(format!(
            "{unseen}, but whether its Erlang VM is up is not known"
        ))
    } else {
        no(format!("{node} is {}, not {}", seen.words(), state.words()))
    }
}

pub(crate) fn host_sees(
    model: &Model,
    node: &NodeName,
    state: NodeState,
    now: Moment,
) -> Judgement {
    let seen = model.node(node, now);
    let failure = seen
        .host
        .and_then(|host| model.brokers.get(&host.name)?.failure());
    let is_refused = failure.is_some_and(|failure| failure.kind == FailureKind::Refused);
    if seen.state.is_out_of_sight() {
        return unknown(evidence(&seen));
    }
    // Its API may be off while the app runs: only a closed port shows that the app is stopped.
    if seen.state == NodeState::AppStopped && !is_refused {
        return unknown(format!(
            "the Erlang VM of {node} is up; whether its app runs is not known"
        ));
    }
    let words = format!("{node} is {}, according to its host", seen.state.words());
    so(seen.state == state, words)
}

pub(crate) fn does_not_run(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let seen = model.node(node, now);
    if seen.state == NodeState::Running {
        no(format!("{node} runs now"))
    } else if matches!(seen.state, NodeState::Unknown | NodeState::Unreachable) {
        unknown(evidence(&seen))
    } else {
        yes(format!("{node} is {}", seen.state.words()))
    }
}

/// The evidence on a member whose state is not known.
pub(super) fn evidence(view: &NodeView<'_>) -> String {
    format!("{}: {}", view.name, view.evidence.join("; "))
}

pub(crate) fn self_reports(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let Some(host) = model.inventory.host_of(node) else {
        return unknown(format!("the host of {node} is not in your configuration"));
    };
    let report = model.broker(&host.name, now);
    match report.and_then(|report| report.node(node)?.running) {
        Some(true) => yes(format!("{node} itself reports that it runs")),
        Some(false) => no(format!("{node} itself reports that it is not running")),
        None => silence(model, node),
    }
}

/// Why a member's own API does not report its state. A closed one opens once its app runs.
pub(super) fn silence(model: &Model, node: &NodeName) -> Judgement {
    let host = model.inventory.host_of(node);
    let api = format!("the management API of {node}");
    match host.and_then(|host| model.brokers.get(&host.name)?.failure()) {
        Some(failure) if failure.kind == FailureKind::Refused => {
            no(format!("{api} is not open yet"))
        }
        Some(failure) => unknown(format!("{api} fails: {failure}")),
        None => unknown(format!("{api} does not answer")),
    }
}

pub(crate) fn others_unchanged(model: &Model, running: &[NodeName], now: Moment) -> Judgement {
    let (mut gone, mut gaps) = (Vec::new(), Vec::new());
    for name in running {
        let state = model.node(name, now).state;
        if state.is_away() {
            gone.push(format!("{name} was running and is {} now", state.words()));
        } else if state == NodeState::Unknown {
            gaps.push(format!("whether {name} still runs is unknown"));
        }
    }
    Judgement::weighed(&gone, &gaps, "the other members run as before".to_owned())
}

pub(crate) fn drained(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    match model.node(node, now).draining {
        Some(true) => yes(format!("{node} is in maintenance mode")),
        Some(false) => no(format!("{node} is not in maintenance mode")),
        None => unknown(format!(
            "no member says whether {node} is in maintenance mode"
        )),
    }
}

/// The members in the cluster of `by` that answer, `by` first: those that list `node`, and those
/// that do not. `None` if `by` itself does not answer.
fn lists<'a>(
    model: &'a Model,
    node: &NodeName,
    by: &'a NodeName,
    now: Moment,
) -> Option<(Vec<&'a NodeName>, Vec<&'a NodeName>)> {
    let own = model.broker(&model.inventory.host_of(by)?.name, now)?;
    own.lists(node)?;
    let others = model.inventory.nodes().map(|(_, member)| member);
    let others = others.filter(|name| *name != by && *name != node && own.node(name).is_some());
    let asked = std::iter::once(by).chain(others);
    let (mut lists, mut denies) = (Vec::new(), Vec::new());
    for member in asked {
        match model.lists(member, node, now) {
            Some(true) => lists.push(member),
            Some(false) => denies.push(member),
            None => {}
        }
    }
    Some((lists, denies))
}

fn silent(by: &NodeName) -> Judgement {
    unknown(format!("{by} does not list its members"))
}

pub(crate) fn member(model: &Model, node: &NodeName, by: &NodeName, now: Moment) -> Judgement {
    match lists(model, node, by, now) {
        None => silent(by),
        Some((lists, denies)) if denies.is_empty() => {
            yes(format!("{node} is a member, according to {}", and(lists)))
        }
        Some((_, denies)) => no(format!(
            "{node} is not a member, according to {}",
            and(denies)
        )),
    }
}

pub(crate) fn not_member(model: &Model, node: &NodeName, by: &NodeName, now: Moment) -> Judgement {
    match lists(model, node, by, now) {
        None => silent(by),
        Some((lists, denies)) if lists.is_empty() => yes(format!(
            "{node} is not a member, according to {}",
            and(denies)
        )),
        Some((lists, _)) => no(format!(
            "{node} is still a member, according to {}",
            and(lists)
        )),
    }
}

pub(crate) fn forgotten(model: &Model, node: &NodeName, on: &NodeName, now: Moment) -> Judgement {
    match model.lists(on, node, now) {
        Some(true) => return no(format!("{on} still lists {node} as a member")),
        Some(false) => return yes(format!("{on} does not list {node} as a member")),
        None => {}
    }
    let host = model.inventory.host_of(on);
    let files = host.and_then(|host| model.files_of(&host.name, now));
    match files.map(|files| files.patience) {
        Some(Patience::Forced) => yes(format!(
            "{on} is marked to boot without waiting for the others, as expected after the removal"
        )),
        Some(Patience::Waits) => no(format!("{on} would still wait for {node}")),
        None => unknown(format!("the state on the disk of {on} is not known")),
    }
}

pub(crate) fn alone(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let status = own_word(model, node, &model.statuses, SourceKind::NodeStatus, now);
    solitude(node, status)
}

fn solitude(node: &NodeName, status: Result<&NodeStatus, String>) -> Judgement {
    let status = match status {
        Ok(status) => status,
        Err(why) => return unknown(format!("{node} does not report its status: {why}")),
    };
    let mut others = status.members().filter(|member| *member != node).peekable();
    if others.peek().is_some() {
        no(format!("{node} lists {} as members", and(others)))
    } else if status.running.contains(node) {
        yes(format!("{node} runs as a cluster of its own"))
    } else {
        no(format!("{node} is not running"))
    }
}

pub(crate) fn standalone(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    solitude(
        node,
        own_word(model, node, &model.contents, SourceKind::Contents, now),
    )
}

/// A fresh node has one virtual host, one user, and nothing else to lose.
pub(crate) fn blank(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let status = own_word(model, node, &model.contents, SourceKind::Contents, now);
    let alone = solitude(node, status.clone());
    if !alone.holds() {
        return alone;
    }
    match status.map(|status| status.holdings) {
        Ok(Some(held)) if held.queues == 0 && held.users <= 1 && held.vhosts <= 1 => {
            yes(format!("{node} runs as a cluster of its own, and is blank"))
        }
        Ok(Some(held)) => no(format!("{node} holds {held}")),
        Ok(None) => unknown(format!("{node} does not report what data it holds")),
        Err(words) => unknown(words),
    }
}

pub(crate) fn type_is(model: &Model, node: &NodeName, kind: NodeType, now: Moment) -> Judgement {
    let own = model.inventory.host_of(node).map(|host| &host.name);
    let views = model.views(now).filter(|(host, _)| Some(*host) != own);
    let says = views.filter_map(|(host, report)| Some((host, report.node(node)?.node_type?)));
    let (same, other): (Vec<_>, Vec<_>) = says.partition(|(_, says)| *says == kind);
    if same.is_empty() && other.is_empty() {
        return unknown(format!("no other member reports the type of {node}"));
    }
    let words = |(host, says): &(&HostName, NodeType)| format!("{says} according to {host}");
    if other.is_empty() {
        let hosts = and(same.iter().map(|(host, _)| host));
        return yes(format!("{node} is {kind} according to {hosts}"));
    }
    no(format!("{node} is {}", and(other.iter().map(words))))
}

pub(crate) fn cluster_named(model: &Model, name: &ClusterName, now: Moment) -> Judgement {
    let (mut so, mut other) = (Vec::new(), Vec::new());
    for (host, report) in model.member_views(now) {
        match &report.cluster_name {
            Some(is) if is.raw() == name.as_str() => so.push(host),
            Some(is) => other.push(format!("{host} calls it {is}")),
            None => {}
        }
    }
    if !other.is_empty() {
        no(other.join("; "))
    } else if so.is_empty() {
        unknown("no node reports the cluster name")
    } else {
        yes(format!("according to {}, it is called {name}", and(so)))
    }
}
