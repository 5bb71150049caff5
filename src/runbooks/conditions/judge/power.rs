//! Owns the answers for stopping and starting whole clusters: which members are down, whose Erlang
//! VM is up, and whether each sees all others run.

use super::members::{evidence, silence};
use crate::prelude::*;
use rmqtop_model::{FailureKind, UnitState};

/// Which of these nodes have their Erlang VM up, and which are undecided (`open`), as text.
fn up(
    model: &Model,
    nodes: &[NodeName],
    now: Moment,
    open: fn(&NodeView<'_>) -> bool,
) -> (Vec<String>, Vec<String>) {
    let (mut up, mut gaps) = (Vec::new(), Vec::new());
    for view in nodes.iter().map(|node| model.node(node, now)) {
        if open(&view) {
            gaps.push(evidence(&view));
        } else if !view.state.is_out_of_sight() && view.state != NodeState::Down {
            up.push(format!("{} is {}", view.name, view.state.words()));
        }
    }
    (up, gaps)
}

pub(crate) fn stopped(model: &Model, nodes: &[NodeName], now: Moment) -> Judgement {
    let (up, gaps) = up(model, nodes, now, |view| view.state.is_out_of_sight());
    let mut answering = model.views(now).map(|(host, _)| host).peekable();
    let peers = if answering.peek().is_none() {
        "no member answers any more".to_owned()
    } else {
        format!("not seen running by {}", and(answering))
    };
    let holds = format!("their hosts show no Erlang VM of {}; {peers}", and(nodes));
    Judgement::weighed(&up, &gaps, holds)
}

/// A host that does not answer is not a contradiction: a member that was given up as lost is not
/// expected to answer. For a node without a declared host, only the reports of others count.
pub(crate) fn none_runs(model: &Model, nodes: &[NodeName], now: Moment) -> Judgement {
    let is_open = |view: &NodeView<'_>| view.state == NodeState::Unknown && view.host.is_some();
    let (up, gaps) = up(model, nodes, now, is_open);
    Judgement::weighed(&up, &gaps, format!("nobody sees {} running", and(nodes)))
}

fn unit<'a>(model: &'a Model, node: &NodeName, now: Moment) -> Option<&'a UnitState> {
    model.service(host_of(model, node)?, now)?.rabbitmq.as_ref()
}

pub(crate) fn service_not_failed(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let service = service(model, node);
    match unit(model, node, now) {
        None => unknown(format!("the host of {node} does not report its services")),
        Some(UnitState::Failed) => no(format!("{service} of {node} has failed")),
        Some(state) => yes(format!("{service} of {node} is {}", state.word())),
    }
}

/// The name of the node's service.
fn service<'a>(model: &'a Model, node: &NodeName) -> &'a str {
    let host = model.inventory.host_of(node);
    host.map_or("its service", |host| host.services.broker.as_str())
}

pub(crate) fn accepts_clients(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let known = model.node(node, now).known;
    match known.service.as_ref().and_then(|service| service.listens) {
        Some(true) => yes(format!("the AMQP port of {node} is open")),
        Some(false) => no(format!("the AMQP port of {node} is not open yet")),
        None => unknown(format!("whether {node} accepts clients is not known")),
    }
}

pub(crate) fn runtime_up(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let view = model.node(node, now);
    let services = host_of(model, node).and_then(|host| model.service(host, now));
    let runtimes = services.and_then(|services| services.runtimes.as_ref());
    let Some(runtimes) = runtimes else {
        return if view.state == NodeState::Running {
            yes(format!("{node} runs"))
        } else {
            let why = view.evidence.join("; ");
            unknown(format!(
                "cannot tell whether the Erlang VM of {node} is up: {why}"
            ))
        };
    };
    if runtimes.iter().any(|name| name.raw() == node.name_part()) {
        return yes(format!("the host of {node} shows its Erlang VM up"));
    }
    let (unit, service) = (unit(model, node, now), service(model, node));
    let word = unit.map_or("unknown", UnitState::word);
    let mut words = format!("no Erlang VM of {node} yet; its {service} is {word}");
    if unit == Some(&UnitState::Failed) {
        // The 4.3 unit allows 5 starts in 600 s; the 3.10 unit has systemd's default of 5 in 10 s
        // (`systemctl show -p StartLimitIntervalUSec`).
        words = format!(
            "{words}; `systemctl status {service}` there shows why; after too many starts \
            (start-limit-hit) it needs `systemctl reset-failed {service}` first"
        );
    }
    no(words)
}

/// The statement that `run_together` judges.
pub(crate) fn together(nodes: &[NodeName]) -> String {
    match nodes {
        [only] => format!("{only} runs"),
        several => format!("{} see each other running", and(several)),
    }
}

pub(crate) fn run_together(model: &Model, nodes: &[NodeName], now: Moment) -> Judgement {
    let (mut not, mut gaps, mut odd) = (Vec::new(), Vec::new(), Vec::new());
    for node in nodes {
        let view = model.node(node, now);
        if matches!(view.state, NodeState::Unreachable | NodeState::Unknown) {
            gaps.push(evidence(&view));
        } else if view.state != NodeState::Running {
            let why = complaint(model, node, now);
            not.push(format!("{node} is {}{why}", view.state.words()));
        } else if let Some(own) = host_of(model, node).and_then(|host| model.broker(host, now)) {
            let runs = |other: &NodeName| own.node(other).and_then(|row| row.running) == Some(true);
            let unseen: Vec<_> = nodes.iter().filter(|other| !runs(other)).collect();
            if !unseen.is_empty() {
                not.push(format!("{node} does not see {} running", and(unseen)));
            }
        } else if let Some(words) = seen_by_all(model, node, now) {
            odd.push(words);
        } else {
            gaps.push(silence(model, node).words());
        }
    }
    let holds = if odd.is_empty() {
        together(nodes)
    } else {
        format!("{} run; {}", and(nodes), odd.join("; "))
    };
    Judgement::weighed(&not, &gaps, holds)
}

/// A member whose own API answers with an error (seen on 3.10.8: 500, because a table of tracked
/// connections was missing) counts as running if there are others and all of them report that.
pub(super) fn seen_by_all(model: &Model, node: &NodeName, now: Moment) -> Option<String> {
    let failure = model.brokers.get(host_of(model, node)?)?.failure()?;
    let peers = model.peers_say(node, now);
    let seen = !peers.is_empty() && peers.iter().all(|(_, runs)| *runs);
    (seen && failure.kind == FailureKind::Server).then(|| {
        format!(
            "all others see {node} running, but its own management API fails ({failure}): \
             restart-app {node} may fix that"
        )
    })
}

/// What its service and its log report about a member that is not running.
fn complaint(model: &Model, node: &NodeName, now: Moment) -> String {
    let files = host_of(model, node).and_then(|host| model.files_of(host, now));
    let Some(files) = files else {
        return String::new();
    };
    let unit = files.unit.as_ref().map_or("unknown", UnitState::word);
    let service = service(model, node);
    let Some(log) = files.complaint() else {
        return format!(" ({service} is {unit})");
    };
    let runs = |name: &NodeName| model.node(name, now).state == NodeState::Running;
    let ran = files.ran.iter().flatten();
    let mut awaited = ran.filter(|name| *name != node && !runs(name)).peekable();
    let awaited = if awaited.peek().is_none() {
        String::new()
    } else {
        format!("; it may wait for {}", and(awaited))
    };
    format!(" ({service} is {unit}{awaited}; {log})")
}

fn host_of<'a>(model: &'a Model, node: &NodeName) -> Option<&'a HostName> {
    model.inventory.host_of(node).map(|host| &host.name)
}
