//! Checks whether the observations behind a plan are current, or missing for a known reason.

use super::power::seen_by_all;
use crate::conditions::facts::reads_queues;
use crate::prelude::*;
use rmqtop_model::{FailureKind, Reading};

/// The age of a source as text, or its error.
type SourceAge = Result<String, Gap>;

/// Why a source is not current.
struct Gap {
    words: String,
    /// It only timed out, as on a busy host, or its port is not open yet, as during a boot. It is cheap enough to ask again.
    may_pass: bool,
}

/// Whether the data is current enough to change the target.
pub(crate) fn around(target: Target<'_>) -> Judgement {
    let queues = queue_list(target).filter(|_| target.is_running());
    if target.action.requirements().runs_commands() {
        return judged(target.model, of_target(target).chain(queues));
    }
    // Requests depend on no host, and on no member but the one that gets them.
    let own = management(target.model, target.host, target.node, None, target.now);
    judged(target.model, std::iter::once(own).chain(queues))
}

/// Whether the data is current enough to change every member.
pub(crate) fn everywhere(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let runs = |(_, node): (_, &NodeName)| model.node(node, now).state == NodeState::Running;
    let queues = queue_list(target).filter(|_| model.inventory.nodes().any(runs));
    judged(model, of_all(model, now).chain(queues))
}

/// Whether the data is current enough to change HAProxy or keepalived.
pub(crate) fn front(model: &Model, host: &HostName, program: Front, now: Moment) -> Judgement {
    let known = match program {
        Front::Haproxy => {
            let known = model.services.get(host);
            let subject = format!("the service list of {host}");
            age(&subject, known, SourceKind::Services, now)
        }
        Front::Keepalived => {
            let known = model.vrrp.get(host);
            let subject = format!("the state of keepalived on {host}");
            age(&subject, known, SourceKind::Keepalived, now)
        }
    };
    judged(model, std::iter::once(known))
}

fn judged(model: &Model, sources: impl Iterator<Item = SourceAge>) -> Judgement {
    let (mut good, mut bad) = (Vec::new(), Vec::new());
    let mut may_pass = true;
    for source in sources {
        match source {
            Ok(line) => good.push(line),
            Err(gap) => {
                may_pass &= gap.may_pass;
                bad.push(gap.words);
            }
        }
    }
    if bad.is_empty() {
        return yes(good);
    }
    let answer = no(bad);
    Judgement { may_pass, ..answer }.instead(waiting(
        model,
        format!(
            "check the sources ({}) and try again when they answer",
            model.aim.quoted(Rmqtop::Status)
        ),
    ))
}

fn of_target(target: Target<'_>) -> impl Iterator<Item = SourceAge> {
    let Target { model, now, .. } = target;
    let members = model.inventory.nodes().map(move |(host, node)| {
        let others = || vouched(model, &host.name, node, now).filter(|_| node != target.node);
        management(model, host, node, target.via, now)
            .or_else(|fault| seen_by_all(model, node, now).or_else(others).ok_or(fault))
    });
    members.chain([services(model, target.host, target.state, now)])
}

/// If a member's own API fails, the others can still report that the member runs.
fn of_all(model: &Model, now: Moment) -> impl Iterator<Item = SourceAge> {
    model.inventory.nodes().flat_map(move |(host, node)| {
        let own = management(model, host, node, None, now);
        let state = model.node(node, now).state;
        [
            own.or_else(|fault| seen_by_all(model, node, now).ok_or(fault)),
            services(model, host, state, now),
        ]
    })
}

/// The list of queues, if the plan is made from it.
fn queue_list(
    Target {
        action, model, now, ..
    }: Target<'_>,
) -> Option<SourceAge> {
    let queues = Some(&model.queues);
    let age = || age("the queue list", queues, SourceKind::Queues, now);
    reads_queues(action).then(age)
}

/// A member that is not changed, and whose own API we cannot read, counts as running if all others
/// report that. If its host does not answer, it may be gone by now.
fn vouched(model: &Model, host: &HostName, node: &NodeName, now: Moment) -> Option<String> {
    let failure = model.brokers.get(host)?.failure()?;
    let peers = model.peers_say(node, now);
    let is_seen = !peers.is_empty() && peers.iter().all(|(_, runs)| *runs);
    (is_seen && failure.kind.proves_host_alive())
        .then(|| format!("all other members say that {node} runs; its own API: {failure}"))
}

fn asked_just_now(model: &Model, kind: SourceKind, host: &HostName, now: Moment) -> bool {
    let status = model.source(kind, host);
    status.is_some_and(|status| status.is_recent(now))
}

/// The services of a node's host: current, or just requested from a host that does not answer at
/// all.
fn services(model: &Model, host: &HostEntry, state: NodeState, now: Moment) -> SourceAge {
    let (kind, host) = (SourceKind::Services, &host.name);
    let subject = format!("the service list of {host}");
    let known = age(&subject, model.services.get(host), kind, now);
    if known.is_err() && state == NodeState::Unreachable && asked_just_now(model, kind, host, now) {
        return Ok(format!(
            "{subject} is missing, as expected: {host} is unreachable"
        ));
    }
    known
}

/// A member's own view: current, or just requested and missing for a known reason. A node that is
/// not a member of the cluster has other users, and refuses our login.
fn management(
    model: &Model,
    host: &HostEntry,
    node: &NodeName,
    via: Option<&NodeName>,
    now: Moment,
) -> SourceAge {
    let (kind, host) = (SourceKind::Management, &host.name);
    let subject = format!("the management answer of {host}");
    let known = age(&subject, model.brokers.get(host), kind, now);
    if known.is_ok() || !asked_just_now(model, kind, host, now) {
        return known;
    }
    let view = model.node(node, now);
    let listed = via.and_then(|via| model.lists(via, node, now));
    let why = if listed.or_else(|| model.is_member(node, now)) == Some(false) {
        "not a member of the cluster now"
    } else if model.is_blank_member(node, now) {
        "blank"
    } else if view.state.is_away() {
        view.state.words()
    } else if view.state == NodeState::Running && view.draining == Some(true) {
        // Maintenance mode closes the node's own management listener too.
        "in maintenance mode"
    } else {
        return known;
    };
    Ok(format!(
        "{subject} is missing, as expected: {node} is {why}"
    ))
}

fn age<T>(subject: &str, reading: Option<&Reading<T>>, kind: SourceKind, now: Moment) -> SourceAge {
    let Some(reading) = reading else {
        return Err(Gap {
            words: format!("{subject} was never requested"),
            may_pass: false,
        });
    };
    let old = reading.age(now).map(words);
    if reading.current(now, freshness_limit(kind)).is_some() {
        return Ok(format!("{subject} is {} old", old.unwrap_or_default()));
    }
    let words = match (old, reading.failure()) {
        (Some(old), Some(failure)) => format!("{subject} is {old} old, and now fails: {failure}"),
        (Some(old), None) => format!("{subject} is {old} old"),
        (None, Some(failure)) => format!("{subject} fails: {failure}"),
        (None, None) => format!("{subject} has not arrived yet"),
    };
    let is_late = reading
        .failure()
        .is_some_and(|it| matches!(it.kind, FailureKind::Timeout | FailureKind::Refused));
    let may_pass = is_late && !kind.is_listing();
    Err(Gap { words, may_pass })
}

fn words(age: Duration) -> String {
    if age < Duration::from_secs(1) {
        format!("{} ms", age.as_millis())
    } else {
        format!("{} s", age.as_secs())
    }
}
