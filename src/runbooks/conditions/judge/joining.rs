//! Checks whether a node can join another node's cluster: its data, its release, and whether both can
//! reach and authenticate each other.

use super::disk::{cookie_shared, own_word};
use crate::prelude::*;
use rmqtop_model::FoundText;
use rmqtop_model::LogText;
use rmqtop_model::{Found, Met, NodeStatus, StartFault};

/// The report of the joining node about itself, or why it is missing.
fn status(target: Target<'_>) -> Result<&NodeStatus, String> {
    let (model, node, now) = (target.model, target.node, target.now);
    own_word(model, node, &model.statuses, SourceKind::NodeStatus, now)
        .map_err(|why| format!("{node} does not report its own state: {why}"))
}

/// Whether the node runs alone, and is as empty as a fresh installation.
pub(crate) fn holds_nothing(target: Target<'_>) -> bool {
    let alone = status(target)
        .ok()
        .filter(|status| target.is_running() && status.members().eq([target.node]));
    let held = alone.and_then(|status| status.holdings);
    held.is_some_and(|held| held.is_fresh())
}

pub(crate) fn holdings(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    if target.state != NodeState::Running {
        return warning(
            "the joining node is not running, so its data cannot be checked; all of it is lost",
        );
    }
    let status = match status(target) {
        Ok(status) => status,
        Err(why) => return unknown(why),
    };
    let mut others = status
        .members()
        .filter(|member| *member != target.node)
        .peekable();
    let is_member = others.peek().is_some();
    let with = and(others);
    if target
        .via
        .is_some_and(|via| model.is_forgotten_by(via, target.node, now))
    {
        return warning(format!(
            "the joining node still thinks it is clustered with {with}, which has forgotten it: everything it \
            has received since is missing from the cluster"
        ));
    }
    if is_member {
        return no(format!(
            "the joining node is a member of another cluster, with {with}"
        ))
        .instead("remove it from that cluster first");
    }
    let Some(held) = status.holdings else {
        return unknown("the joining node does not report what data it holds");
    };
    let words = format!("the joining node holds {held}");
    if held.queues == 0 {
        return yes(words);
    }
    let via = target.via.and_then(|via| model.inventory.host_of(via));
    match via.and_then(|host| model.broker(&host.name, now)?.objects.queues) {
        Some(cluster) if cluster > held.queues as u64 => warning(format!(
            "{words}; all of it is destroyed; the cluster holds {}",
            count(cluster, "queue")
        )),
        Some(cluster) => no(format!(
            "{words}, the cluster only {}: joining destroys the node's queues",
            count(cluster, "queue")
        ))
        .instead("join the other way round, or delete its queues first"),
        None => unknown(format!("{words}; the cluster's queue count is not known")),
    }
}

/// Applies `judge` to the target and the member that it joins through.
pub(crate) fn between(
    target: Target<'_>,
    judge: fn(Target<'_>, &NodeName) -> Judgement,
) -> Judgement {
    match target.via {
        Some(via) => judge(target, via),
        None => moot("no other member takes part"),
    }
}

pub(crate) fn copies(target: Target<'_>, via: &NodeName) -> Judgement {
    let node = target.node;
    if target.state == NodeState::Running {
        let copied = copied(" of both");
        return yes(format!(
            "the definitions of {node} are destroyed, those of {via} stay; {copied}"
        ));
    }
    let copied = copied(&format!(" of the definitions of {via}"));
    warning(format!(
        "the definitions of {node} are destroyed without a backup, because it is not running; \
         {copied}"
    ))
}

/// What happens to definitions before a run that destroys some.
pub(crate) fn copied(of: &str) -> String {
    format!(
        "before anything is sent, a copy{of} is saved on this machine, with password hashes but \
        without messages"
    )
}

pub(crate) fn versions(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let running = status(target)
        .ok()
        .and_then(|status| status.version.as_ref());
    let files = model.files_of(&target.host.name, now);
    // The installed release is the one that will start.
    let own = running.or_else(|| files?.release.as_ref());
    match (own, model.capability(now).version) {
        (Some(own), Some(cluster)) if own.series() == cluster.series() => yes(format!(
            "the node has RabbitMQ {own}, the cluster {cluster}"
        )),
        (Some(own), Some(cluster)) => no(format!(
            "the node has RabbitMQ {own}, the cluster {cluster}"
        ))
        .instead("install the cluster's release on it first"),
        (None, _) if target.state != NodeState::Running => warning(
            "the node is not running, so its version is not known; the broker refuses an incompatible one",
        ),
        (None, _) | (_, None) => {
            unknown("the RabbitMQ version of the node or of the cluster is not known")
        }
    }
}

pub(crate) fn cookie(target: Target<'_>, via: &NodeName) -> Judgement {
    let (model, node, now) = (target.model, target.node, target.now);
    let shared = cookie_shared(model, node, via, now).unwrap_or_else(unknown);
    match shared.verdict {
        Verdict::CannotTell => warning(format!(
            "the Erlang cookies could not be compared: {}",
            shared.words()
        )),
        Verdict::Failed => shared.instead(advice!("align it: {}", Runbook::CookieAlign.on(node))),
        Verdict::Passed | Verdict::NotApplicable | Verdict::Warning => shared,
    }
}

pub(crate) fn handshake(target: Target<'_>, via: &NodeName) -> Judgement {
    if target.state != NodeState::Running {
        return warning(format!(
            "the node is not running, so its connection to {via} was not tested"
        ));
    }
    let status = status(target).ok();
    let tried = status.and_then(|status| status.reached.iter().find(|(name, _)| name == via));
    let host = &target.host.name;
    match tried {
        Some((_, None)) => yes(format!("rabbitmq-diagnostics on {host} reaches {via}")),
        Some((_, Some(why))) => no(format!(
            "rabbitmq-diagnostics on {host} does not reach {via}: {why}"
        ))
        .instead("compare /etc/hosts, the Erlang cookie, and the ports 4369 and 25672"),
        // It lists the member as running, so their Erlang VMs are connected.
        None if status.is_some_and(|status| status.running.contains(via)) => {
            yes(format!("its Erlang VM is connected to {via}"))
        }
        None => unknown(format!("whether {host} reaches {via} is not known")),
    }
}

pub(crate) fn names(target: Target<'_>, via: &NodeName) -> Judgement {
    let Target { model, now, .. } = target;
    let (mut good, mut bad, mut gaps) = (Vec::new(), Vec::new(), Vec::new());
    for (by, of) in [(target.node, via), (via, target.node)] {
        let found = found(model, by, of, now);
        match found.verdict {
            Verdict::Passed => good.extend(found.evidence),
            Verdict::Failed => bad.extend(found.evidence),
            Verdict::CannotTell | Verdict::NotApplicable | Verdict::Warning => {
                gaps.extend(found.evidence);
            }
        }
    }
    if bad.is_empty() {
        return if gaps.is_empty() {
            yes(good)
        } else {
            warning([gaps, good].concat())
        };
    }
    let lines = [bad, good, gaps].concat();
    // The Erlang VMs do reach each other: getent may show another of a host's names or addresses.
    if handshake(target, via).verdict == Verdict::Passed {
        return warning(lines);
    }
    no(lines).instead("put every node's name and address into /etc/hosts on every host")
}

/// Whether the host of `by` resolves the host of `of` to its configured address.
fn found(model: &Model, by: &NodeName, of: &NodeName, now: Moment) -> Judgement {
    let entries = (model.inventory.host_of(by), model.inventory.host_of(of));
    let (Some(here), Some(there)) = entries else {
        return unknown(format!("the hosts of {by} and {of} are not both declared"));
    };
    let here = &here.name;
    let report = match own_word(model, by, &model.names, SourceKind::Names, now) {
        Ok(report) => report,
        Err(why) => {
            return unknown(format!(
                "whether {here} can resolve {of} is not known: {why}"
            ));
        }
    };
    let (name, declared) = (of.host_part(), &there.addresses);
    match report.finds(of, declared) {
        Found::Nowhere => no(format!("{here} cannot resolve {name}")),
        Found::There(at) => yes(format!("{here} resolves {name} to {at}")),
        Found::Elsewhere(at) => no(format!(
            "{here} resolves {name} to {at}, but rmqtop's configuration says {}",
            and(declared)
        )),
    }
}

/// Whether the hosts of both reach each other's ports.
pub(crate) fn ports(target: Target<'_>, via: &NodeName) -> Judgement {
    let pairs = [(target.node, via), (via, target.node)];
    let answer = reached(target.model, pairs, target.now);
    // Its Erlang VM reaches the other one now, so only the reverse direction can be closed.
    if answer.verdict == Verdict::Failed && handshake(target, via).verdict == Verdict::Passed {
        return warning(answer.evidence);
    }
    answer
}

/// Whether the first host of each pair reaches the ports of the second. Those of epmd and Erlang must be
/// open; a closed port for clients or for the management API only matters to those who use it.
pub(crate) fn reached<'a>(
    model: &Model,
    pairs: impl IntoIterator<Item = (&'a NodeName, &'a NodeName)>,
    now: Moment,
) -> Judgement {
    let (mut good, mut doubts, mut bad) = (Vec::new(), Vec::new(), Vec::new());
    for (by, of) in pairs {
        let report = match own_word(model, by, &model.names, SourceKind::Names, now) {
            Ok(report) => report,
            Err(why) => {
                doubts.push(format!("whether {by} reaches {of} is not known: {why}"));
                continue;
            }
        };
        let (here, there) = (by.host_part(), of.host_part());
        let (mut open, mut idle) = (Vec::new(), false);
        for tried in report.ports_of(of) {
            let (port, word) = (tried.port, tried.door.word());
            let words = match tried.met {
                Met::Open => {
                    open.push(port);
                    continue;
                }
                // Nothing listens there while the node is down, but its host answers.
                Met::Refused if model.node(of, now).state != NodeState::Running => {
                    idle = true;
                    continue;
                }
                Met::Refused => "is refused",
                Met::Silent => "gets no answer",
                Met::Rejected => "is rejected",
            };
            let line = format!("{here} {words} at port {port} of {there} ({word})");
            if tried.door.joins() {
                bad.push(line);
            } else {
                doubts.push(line);
            }
        }
        if !open.is_empty() {
            good.push(format!("{here} reaches {there} at {}", and(open)));
        } else if idle {
            good.push(format!("{here} reaches {there}, where nothing listens yet"));
        } else if report.ports.is_empty() {
            doubts.push(format!(
                "{here} cannot test the ports of {there}: it has no bash"
            ));
        }
    }
    if !bad.is_empty() {
        return no([bad, doubts, good].concat())
            .instead("open these ports between all members' hosts");
    }
    if doubts.is_empty() {
        yes(good)
    } else {
        warning([doubts, good].concat())
    }
}

pub(crate) fn curable(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    if target.is_blank() {
        return moot("it is up, and blank");
    }
    if matches!(target.state, NodeState::Running | NodeState::AppStopped) {
        return moot("it is up, and was forgotten");
    }
    let services = model.service(&target.host.name, now);
    let log = services.map_or(&[][..], |services| &services.start_log);
    let Some(FoundText { text, line, .. }) = LogText::of_start(log) else {
        return warning(log.last().map_or_else(
            || "the node's log does not say why it does not boot".to_owned(),
            |line| format!("its log has an error: {line}"),
        ));
    };
    let words = format!("{}: {line}", text.meaning());
    match text.fault() {
        StartFault::Forgotten => yes(words),
        StartFault::Tables | StartFault::Leader
            if target
                .via
                .and_then(|via| model.lists(via, target.node, now))
                != Some(true) =>
        {
            yes(words)
        }
        StartFault::Other => warning(words),
        StartFault::Cookie => no(words).instead(Advice::from(Runbook::CookieAlign.on(target.node))),
        StartFault::Tables
        | StartFault::Leader
        | StartFault::DiskFull
        | StartFault::NameTaken
        | StartFault::PortTaken
        | StartFault::Release
        | StartFault::Deprecated
        | StartFault::Protocol
        | StartFault::Config => no(words).instead(text.remedy()),
    }
}
