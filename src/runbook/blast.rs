//! Owns the blast radius in sentences: what an operator loses, and for how long, if the plan is
//! run. The figures come from `model::impact`.

use super::prelude::*;
use crate::model::balancer::{ServerRow, ServerStatus};
use crate::model::impact::StopImpact;
use crate::model::list::Tally;

/// What clients lose when the target stops, until `until` holds.
pub(super) fn of_stop(target: Target<'_>, until: &str) -> Vec<String> {
    if target.state != NodeState::Running {
        return Vec::new();
    }
    let mut sentences = without(target, until);
    if target.model.members().len() == 1 {
        sentences.push("it is the only member: the whole cluster is down meanwhile".to_owned());
    }
    sentences
}

/// The effect of killing a hanging node. It cannot report what it still serves.
pub(super) fn of_kill(target: Target<'_>, until: &str) -> Vec<String> {
    if target.state == NodeState::Down {
        return Vec::new();
    }
    let node = target.node;
    let killed =
        format!("{node} is killed if it does not exit: data not yet written to disk is lost");
    let without = without(target, until);
    std::iter::once(killed).chain(without).collect()
}

/// What is unavailable without the target.
fn without(target: Target<'_>, until: &str) -> Vec<String> {
    let impact = target.model.stop_impact(target.node, target.now);
    let mut sentences = Vec::new();
    if let Some((queues, names)) = queues(&impact.deleted) {
        let messages = messages(impact.deleted_messages, target);
        sentences.push(format!(
            "{queues} will be deleted (exclusive or non-durable): {names}; {messages} lost"
        ));
    }
    if let Some((queues, names)) = queues(&impact.unavailable) {
        let messages = messages(impact.unavailable_messages, target);
        sentences.push(format!(
            "{queues} with the only usable copy here will be unavailable until {until}: {names}; \
             {messages} in them; the non-persistent ones are lost"
        ));
    }
    sentences.extend(moved(&impact));
    sentences.extend(on_the_servers(target, until));
    sentences.extend(on_the_vip(target));
    sentences.extend(bound(impact.gap));
    sentences
}

/// The number of queues and their names; `None` if there are none.
fn queues(names: &[QueueName]) -> Option<(String, String)> {
    (!names.is_empty()).then(|| (count(names.len(), "queue"), some(names)))
}

/// The effect on clients of stopping every member, until the cluster starts again.
pub(super) fn of_whole_stop(model: &Model, now: Moment) -> Vec<String> {
    let known =
        |count: Option<u64>| count.map_or_else(|| "not known".to_owned(), |n| n.to_string());
    let mut sentences = vec![format!(
        "the whole cluster is down until start-cluster; queues: {}, messages in them: {}; classic \
        queues lose their non-persistent messages",
        known(model.queue_count(now)),
        known(model.figures(now).messages)
    )];
    let (rows, gap) = model.queue_rows(now);
    let gone = rows
        .iter()
        .filter(|row| row.durable == Some(false) || row.exclusive == Some(true));
    let gone: Vec<_> = gone.map(|row| row.name.clone()).collect();
    sentences.extend(queues(&gone).map(|(queues, names)| {
        format!("{queues} will be deleted (exclusive or non-durable): {names}")
    }));
    sentences.extend(bound(gap));
    let connections = known(model.connection_count(now));
    sentences.push(format!("connections that close: {connections}"));
    let balancers = model.inventory.balancers().map(|(host, _)| &host.name);
    sentences.extend(
        balancers.map(|host| format!("HAProxy on {host} has no server left: it refuses clients")),
    );
    for vip in model.vips(now) {
        let address = vip.address;
        sentences.extend(vip.holders.iter().map(|holder| {
            format!(
                "{address} stays on {holder}, unless a keepalived check fails, but has no broker \
                behind it"
            )
        }));
    }
    sentences
}

/// The effect of maintenance mode on clients. Queues with their only copy there stay available
/// through the other members.
pub(super) fn of_drain(target: Target<'_>) -> Vec<String> {
    let (node, host) = (target.node, &target.host.name);
    let until = "it is revived or restarted";
    let impact = target.model.stop_impact(node, target.now);
    let mut sentences = moved(&impact);
    sentences.extend(queues(&impact.unavailable).map(|(queues, _)| {
        format!(
            "the only usable copy of {queues} is here; clients reach it through the other members"
        )
    }));
    sentences.push(format!("replicas on {node} are not updated until {until}"));
    sentences.push(format!("the management API of {host} closes too"));
    sentences.extend(on_the_servers(target, until));
    sentences.extend(on_the_vip(target));
    sentences.extend(bound(impact.gap));
    sentences
}

/// The effect of starting a node with no data; `aside` is where its old data is kept, if there is
/// any.
pub(super) fn of_wipe(target: Target<'_>, aside: Option<&str>) -> Vec<String> {
    let node = target.node;
    let fate = aside.map_or_else(
        || format!("{node} starts blank: it has no data to move aside"),
        |aside| {
            format!(
                "{node} starts blank: its queues, messages, users, virtual hosts and policies \
            remain only in {aside}, until you delete it"
            )
        },
    );
    let mut sentences = vec![fate];
    sentences.extend(closes(target));
    sentences.push(format!(
        "if rabbitmq.conf lets {node} find its peers by itself, it may join them when it starts"
    ));
    sentences
}

/// What a node that joins does not get automatically.
pub(super) fn without_replicas(node: &NodeName) -> String {
    format!(
        "some quorum queues or streams get no replica on {node}: `quorum-grow {node}` adds them"
    )
}

/// The effect of removing a member for good, with its data.
pub(super) fn of_removal(target: Target<'_>, fate: &str) -> Vec<String> {
    let removal = target.model.removal_impact(target.node, target.now);
    let mut sentences = vec![fate.to_owned()];
    if let Some((queues, names)) = queues(&removal.deleted) {
        let messages = messages(removal.deleted_messages, target);
        sentences.push(format!(
            "{queues} with the only usable copy here will be deleted: {names}; {messages} lost"
        ));
    }
    for (lost, thing) in [
        (&removal.quorum, "quorum queue"),
        (&removal.streams, "stream"),
    ] {
        let verb = if lost.len() == 1 {
            "loses"
        } else {
            "each lose"
        };
        let words = || format!("{} {verb} a replica", count(lost.len(), thing));
        sentences.extend((!lost.is_empty()).then(words));
    }
    sentences.extend(closes(target));
    sentences.extend(bound(removal.gap));
    sentences
}

/// What clients of the target notice at once, if it runs.
fn closes(target: Target<'_>) -> Vec<String> {
    if target.state != NodeState::Running {
        return Vec::new();
    }
    let mut sentences = moved(&target.model.stop_impact(target.node, target.now));
    sentences.extend(on_the_vip(target));
    sentences
}

fn moved(impact: &StopImpact) -> Vec<String> {
    let leaders = (impact.leaders > 0).then(|| {
        let queues = count(impact.leaders, "replicated queue");
        format!("{queues} led by this node will elect a new leader")
    });
    let connections = match impact.connections {
        Some(0) => None,
        Some(1) => Some("1 connection closes".to_owned()),
        Some(several) => Some(format!("{several} connections close")),
        None => Some("connections close; how many is not known".to_owned()),
    };
    leaders.into_iter().chain(connections).collect()
}

fn bound(gap: Option<String>) -> Option<String> {
    gap.map(|gap| format!("{gap}: more queues may be affected than are named here"))
}

/// What the load balancers do with the target's servers while it is down.
pub(super) fn on_the_servers(target: Target<'_>, until: &str) -> Vec<String> {
    let mut sentences = Vec::new();
    for (on, mut servers) in target.servers() {
        servers.retain(|server| server.takes_clients());
        let words = |server: &&ServerRow| {
            let name = &server.name;
            if server.status == ServerStatus::NoCheck {
                format!(
                    "HAProxy on {on} does not check {name}: clients sent there meanwhile are \
                     refused"
                )
            } else {
                format!("HAProxy on {on} takes {name} out until {until}")
            }
        };
        sentences.extend(servers.iter().map(words));
    }
    sentences
}

fn on_the_vip(target: Target<'_>) -> Vec<String> {
    // The VIP leaves a host that reboots.
    if target.action.reboots() {
        return Vec::new();
    }
    let host = &target.host.name;
    let mut held = target.model.vips(target.now);
    held.retain(|vip| vip.is_held_on(host, &target.model.inventory));
    let words = held.iter().map(|vip| {
        let address = vip.address;
        format!(
            "{host} holds {address}: clients that bypass HAProxy and connect to its broker are \
            refused"
        )
    });
    words.collect()
}

/// The number of messages in some queues; if that is unknown, the total of all queues from the
/// statistics. That is not an upper bound: a queue reports its figures every
/// `collect_statistics_interval` (5 s by default), and a new one has not reported any yet (seen on
/// 3.10.8).
fn messages(tally: Tally, target: Target<'_>) -> String {
    let words = tally.of("message");
    match (tally.whole(), target.model.figures(target.now).messages) {
        (None, Some(all)) => {
            format!("{words} (the cluster recently had {all} in all)")
        }
        (None, None) | (Some(_), _) => words,
    }
}
