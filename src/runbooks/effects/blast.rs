//! The effects of stopping, draining or removing members. The figures come from `outage::impact`.

use super::effect::{Kind, Stake};
use crate::plan::difference::TRAFFIC;
use crate::prelude::*;
use crate::steps::rotation::{Seen, called, seen};
use rmqtop_forecast::outage::impact::{self, is_temporary};
use rmqtop_forecast::outage::side_effects::qualified;
use rmqtop_forecast::{Ranking, StopImpact};
use rmqtop_model::{ServerStatus, Tally, Without};
use std::collections::BTreeMap;

/// What clients lose when the target stops, until `until` holds. `verb` says what happens to it.
pub(crate) fn of_stop(target: Target<'_>, verb: &str, until: &str) -> Vec<Effect> {
    if target.state != NodeState::Running {
        return Vec::new();
    }
    let Target {
        model, node, now, ..
    } = target;
    let others = model.nodes(now).into_iter();
    let others = others.filter(|it| {
        it.name != *node && it.state == NodeState::Running && it.member != Some(false)
    });
    let headline = Effect::interruption(match (others.count(), model.members().len()) {
        (_, 1) => {
            format!("{node} {verb}; it is the only member: the whole cluster is down meanwhile")
        }
        (1, _) => format!("{node} {verb}, while 1 other member runs"),
        (others, _) => format!("{node} {verb}, while {others} other members run"),
    });
    [vec![headline.leading()], without(&[target], until)].concat()
}

/// The effect of killing a hanging node. It cannot report what it still serves.
pub(crate) fn of_kill(target: Target<'_>, until: &str) -> Vec<Effect> {
    if target.state == NodeState::Down {
        return Vec::new();
    }
    let node = target.node;
    let killed =
        format!("{node} is killed if it does not exit: data not yet written to disk is lost");
    [
        vec![Effect::possible_loss(killed).leading()],
        without(&[target], until),
    ]
    .concat()
}

/// What is lost or unavailable if these members stop, one after the other.
pub(crate) fn without(targets: &[Target<'_>], until: &str) -> Vec<Effect> {
    let impact = |target: &Target<'_>| impact::stop_impact(target.model, target.node, target.now);
    let impacts: Vec<StopImpact> = targets.iter().map(impact).collect();
    let only_copies = targets.iter().flat_map(|target| {
        impact::only_copies(target.model, &[target.node.clone()].into_set(), target.now)
    });
    let mut effects = Vec::new();
    if let Some(queues) = Ranking::new(only_copies.filter(|row| !is_temporary(row))) {
        let when = if targets.len() > 1 {
            "with their member".to_owned()
        } else {
            format!("until {until}")
        };
        let number = queues.names().len();
        let verb = if number == 1 { "is" } else { "are" };
        let words = format!(
            "{} with no other copy {verb} down {when}",
            count(number, "queue")
        );
        effects.push(
            Effect::interruption(words)
                .of_kind(Kind::Outage)
                .ranking(&queues),
        );
    }
    effects.extend(moved(&impacts));
    for target in targets {
        effects.extend(on_the_servers(*target, until));
        effects.extend(on_the_vip(*target));
    }
    effects.extend(bound(impacts.into_iter().find_map(|it| it.gap)));
    effects
}

/// The effect on clients of stopping every member, until the cluster starts again.
pub(crate) fn of_whole_stop(model: &Model, now: Moment) -> Vec<Effect> {
    let known =
        |count: Option<u64>| count.map_or_else(|| "not known".to_owned(), |n| n.to_string());
    let down = format!(
        "the whole cluster is down until start-cluster; queues: {}, messages in them: {}",
        known(model.queue_count(now)),
        known(model.figures(now).messages)
    );
    let mut effects = vec![Effect::interruption(down).leading()];
    let (_, gap) = model.queue_rows(now);
    effects.extend(bound(gap));
    let connections = known(model.connection_count(now));
    effects.push(Effect::interruption(format!(
        "connections that close: {connections}"
    )));
    let balancers = model.inventory.balancers().map(|(host, _)| &host.name);
    effects.extend(balancers.map(|host| {
        Effect::background(format!(
            "HAProxy on {host} has no server left: it refuses clients"
        ))
    }));
    for vip in model.vips(now) {
        let address = vip.address;
        effects.extend(vip.holders.iter().map(|holder| {
            Effect::background(format!(
                "{address} stays on {holder}, unless a keepalived check fails, but has no broker \
                behind it"
            ))
        }));
    }
    effects
}

/// The effect of maintenance mode on clients. Queues with their only copy there stay available
/// through the other members.
pub(crate) fn of_drain(target: Target<'_>) -> Vec<Effect> {
    let (node, host) = (target.node, &target.host.name);
    let until = "it is revived or restarted";
    let impact = impact::stop_impact(target.model, node, target.now);
    let headline = Effect::interruption(format!(
        "{node} enters maintenance mode: no clients, no leaders"
    ));
    let mut effects = vec![headline.leading()];
    effects.extend(moved(std::slice::from_ref(&impact)));
    effects.extend((!impact.unavailable.is_empty()).then(|| {
        let queues = count(impact.unavailable.len(), "queue");
        Effect::background(format!(
            "the only usable copy of {queues} is here; clients reach it through the other members"
        ))
    }));
    effects.push(Effect::change(format!(
        "replicas on {node} are not updated until {until}"
    )));
    effects.push(Effect::change(format!(
        "the management API of {host} closes too"
    )));
    effects.extend(on_the_servers(target, until));
    effects.extend(on_the_vip(target));
    effects.extend(bound(impact.gap));
    effects
}

/// The effect of starting a node with no data; `aside` is where its old data is kept, if there is
/// any.
pub(crate) fn of_wipe(target: Target<'_>, aside: Option<&str>) -> Vec<Effect> {
    let node = target.node;
    let fate = aside.map_or_else(
        || Effect::change(format!("{node} starts blank: it has no data to move aside")),
        |aside| {
            Effect::loss(format!(
                "{node} starts blank: its queues, messages, users, virtual hosts and policies \
            remain only in {aside}, until you delete it"
            ))
        },
    );
    let mut effects = vec![fate.leading()];
    effects.extend(closes(target));
    effects.push(Effect::background(format!(
        "if rabbitmq.conf lets {node} find its peers by itself, it may join them when it starts"
    )));
    effects
}

/// What a node that joins does not get automatically.
pub(crate) fn without_replicas(node: &NodeName) -> Effect {
    Effect::change(format!(
        "some quorum queues or streams get no replica on {node}: `quorum-grow {node}` adds them"
    ))
}

/// The effect of removing a member for good, with its data. `fate` says what becomes of the node.
pub(crate) fn of_removal(target: Target<'_>, fate: String) -> Vec<Effect> {
    let removal = impact::removal_impact(target.model, target.node, target.now);
    let deleted = impact::deleted_with(target.model, target.node, target.now).into_iter();
    let durable = deleted.filter(|row| !is_temporary(row));
    let mut effects = vec![Effect::change(fate).leading()];
    // The broker keeps the definition of a stream that has no replica left.
    let (streams, queues): (Vec<_>, Vec<_>) =
        durable.partition(|row| row.queue_type == Some(QueueType::Stream));
    let lost_streams = streams.len();
    effects.extend(of_erased(queues, ("queue", "will be deleted"), target));
    effects.extend(of_erased(
        streams,
        (
            "stream",
            "will be lost, but stay listed until `queue-delete`",
        ),
        target,
    ));
    for (lost, thing) in [
        (removal.quorum.len(), "quorum queue"),
        (removal.streams.len().saturating_sub(lost_streams), "stream"),
    ] {
        let verb = if lost == 1 { "loses" } else { "each lose" };
        let words = || format!("{} {verb} a replica", count(lost, thing));
        effects.extend((lost > 0).then(words).map(Effect::change));
    }
    effects.extend(closes(target));
    effects.extend(bound(removal.gap));
    effects
}

/// The loss of the durable queues or streams that have their only copy on the target.
fn of_erased(
    rows: Vec<&QueueRow>,
    (noun, fate): (&str, &str),
    target: Target<'_>,
) -> Option<Effect> {
    // Empty queues come and go with their clients, and a queue that is being consumed is seldom quite empty.
    let backlogs = rows.iter().filter(|row| {
        let figures = row.figures();
        let is_consumed = figures.consumers > Some(0);
        figures.messages > Some(if is_consumed { TRAFFIC } else { 0 })
    });
    let backlogs =
        backlogs.map(|row| Stake::Backlog(qualified(&(row.vhost.clone(), row.name.clone()))));
    let stakes: Vec<Stake> = backlogs.chain([Stake::Erasure]).collect();
    // What is published until the member goes is lost too.
    let is_fed = rows.iter().any(|row| row.figures().published > Some(0.0));
    let queues = Ranking::new(rows)?;
    let words = format!(
        "{} with {} and no other usable copy {fate}",
        count(queues.names().len(), noun),
        messages(queues.messages, target)
    );
    Some(
        Effect::loss(words)
            .of_kind(if is_fed {
                Kind::NotRuledOut
            } else {
                Kind::Other
            })
            .tallying(queues.messages)
            .ranking(&queues)
            .risking(stakes),
    )
}

/// What clients of the target notice at once, if it runs.
fn closes(target: Target<'_>) -> Vec<Effect> {
    if target.state != NodeState::Running {
        return Vec::new();
    }
    let moved = moved(&[impact::stop_impact(target.model, target.node, target.now)]);
    moved
        .into_iter()
        .chain(as_last_server(target))
        .chain(on_the_vip(target))
        .collect()
}

/// The clients and the leaders that have to move.
fn moved(impacts: &[StopImpact]) -> Option<Effect> {
    let connections = match impacts.iter().map(|it| it.connections).sum() {
        Some(0_u64) => None,
        Some(1) => Some("1 connection closes".to_owned()),
        Some(several) => Some(format!("{several} connections close")),
        None => Some("connections close; how many is not known".to_owned()),
    };
    let leaders: u64 = impacts.iter().map(|it| it.leaders).sum();
    let leaders =
        (leaders > 0).then(|| format!("{} will elect a new leader", count(leaders, "queue")));
    let parts: Vec<String> = connections.into_iter().chain(leaders).collect();
    (!parts.is_empty()).then(|| Effect::interruption(parts.join("; ")))
}

fn bound(gap: Option<String>) -> Option<Effect> {
    gap.map(|gap| {
        Effect::possible_loss(format!(
            "{gap}: more queues may be affected than are named here"
        ))
    })
}

/// What the load balancers do with the target's servers while it is down.
pub(crate) fn on_the_servers(target: Target<'_>, until: &str) -> Vec<Effect> {
    let mut effects = Vec::from_iter(as_last_server(target));
    let mut checked: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (on, seen) in seen(target) {
        if let Seen::Server(known, _) = seen
            && known.server.takes_clients()
        {
            let name = called(target.model, known);
            if known.server.status == ServerStatus::NoCheck {
                let words = format!(
                    "HAProxy on {on} does not check {name}: clients sent there meanwhile are refused"
                );
                effects.push(Effect::interruption(words).of_kind(Kind::Outage));
            } else {
                checked.entry(on.to_string()).or_default().push(name);
            }
        }
    }
    for (on, names) in checked {
        effects.push(Effect::background(format!(
            "HAProxy on {on} takes {} out until {until}",
            and(names)
        )));
    }
    effects
}

/// The proxies for other protocols that depend on the target. For AMQP, a check refuses that.
fn as_last_server(target: Target<'_>) -> Option<Effect> {
    let Target {
        model, node, now, ..
    } = target;
    let without = Without::thing(model, &Subject::Node(node.clone()));
    let emptied = model.emptied_side_proxies(&without, now);
    let proxies: BTreeSet<_> = emptied.iter().map(|proxy| &proxy.backend.name).into_set();
    let hosts: BTreeSet<_> = emptied.iter().map(|proxy| proxy.on).into_set();
    (!emptied.is_empty()).then(|| {
        Effect::interruption(format!(
            "without {node}, HAProxy on {} has no server for {}: those clients cannot connect",
            and(hosts),
            and(proxies)
        ))
        .of_kind(Kind::Outage)
    })
}

fn on_the_vip(target: Target<'_>) -> Vec<Effect> {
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
    words.map(Effect::background).collect()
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
