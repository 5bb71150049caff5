//! Owns the checks of cluster health: release and store, partitions, alarms, virtual hosts and running
//! members.

use super::disk;
use crate::prelude::*;

const HIDDEN: &str = "the broker hides its members from this user";

pub(crate) fn capability(
    Target {
        action, model, now, ..
    }: Target<'_>,
) -> Judgement {
    let capability = model.capability(now);
    if capability.store.is_some() && model.capability_is_current(now) {
        yes(capability.words())
    } else if capability.version.is_none() {
        unknown("the RabbitMQ version is not known")
    } else if !action.requirements().runs_commands() {
        let release = capability.words();
        moot(format!(
            "{release}; this plan does not depend on the metadata store"
        ))
    } else {
        unknown("whether the metadata store is Mnesia or Khepri is not known")
    }
}

pub(crate) fn partition(Target { model, now, .. }: Target<'_>) -> Judgement {
    if !model.sees_members() {
        return unknown(HIDDEN);
    }
    let mut split: Vec<String> = Vec::new();
    for (host, report) in model.member_views(now) {
        let rows = report.nodes.iter().filter(|row| !row.partitions.is_empty());
        let words = rows.map(|row| {
            let from = and(&row.partitions);
            format!(
                "{host} reports a partition: {} was cut off from {from}",
                row.name
            )
        });
        split.extend(words);
    }
    let disagreed = model.disagreements.keys();
    split.extend(disagreed.map(|name| format!("the members disagree on whether {name} runs")));
    if split.is_empty() {
        return yes("the members agree on which nodes are running");
    }
    no(split).instead(waiting(
        model,
        advice!(
            "wait until they agree; after a partition, see {}",
            Runbook::RecoverPartition.named()
        ),
    ))
}

/// Whether no running member remembers that it was cut off from another.
pub(crate) fn no_partition(model: &Model, now: Moment) -> Judgement {
    if model.member_views(now).next().is_none() {
        return unknown("no member answers");
    }
    match model.partitions(now).first() {
        None => yes("no member reports a partition"),
        Some((one, other)) => no(format!("{one} reports that it was cut off from {other}")),
    }
}

pub(crate) fn no_alarms(model: &Model, now: Moment) -> Judgement {
    let raised = model.alarms(now);
    let raised = raised.iter().map(|alarm| {
        let (node, resource) = (&alarm.node, &alarm.resource);
        format!("{node} has a {resource} alarm: publishers are blocked")
    });
    let raised: Vec<_> = raised.collect();
    let words = raised.join("; ");
    // A member's statistics lag by up to five seconds; the health check does not.
    if !raised.is_empty() && model.checked_alarms(now).is_some_and(<[_]>::is_empty) {
        return unknown(format!(
            "{words}, according to its statistics; the health check no longer reports an alarm"
        ));
    }
    if !raised.is_empty() {
        return no(words).instead(aiming(
            model,
            "clear the alarm first: consume messages, or free memory or disk",
        ));
    }
    if model.checked_alarms(now).is_some() {
        return yes("the cluster's health check reports no alarm");
    }
    // Without that check, every running member must show it in its statistics.
    let running = model.nodes(now).into_iter();
    let running = running.filter(|view| view.state == NodeState::Running);
    let is_silent = |view: &NodeView<'_>| {
        let stats = view.stats;
        stats.is_none_or(|stats| stats.memory_alarm.is_none() || stats.disk_alarm.is_none())
    };
    let (silent, clear): (Vec<_>, Vec<_>) = running.partition(is_silent);
    let names = |views: Vec<NodeView<'_>>| and(views.into_iter().map(|view| view.name));
    if !silent.is_empty() {
        unknown(format!(
            "whether {} has an alarm is not known",
            names(silent)
        ))
    } else if clear.is_empty() {
        unknown("no member reports whether an alarm is active")
    } else {
        yes(format!(
            "no alarm on {}, according to the statistics",
            names(clear)
        ))
    }
}

/// Queues, exchanges and messages belong to a virtual host, which may fail to start on a node that
/// runs (`rabbit_vhost_sup_sup:check`).
pub(crate) fn virtual_hosts_run(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let down = disk::own_word(
        model,
        node,
        &model.vhosts_down,
        SourceKind::VirtualHosts,
        now,
    );
    match down {
        Err(words) => unknown(words),
        Ok(down) if down.is_empty() => yes(format!("every virtual host runs on {node}")),
        Ok(down) => no(format!(
            "the virtual hosts {} are not running on {node}",
            and(down)
        )),
    }
}

pub(crate) fn company(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    // If the target is not a member, use the member list of the node through which it is changed.
    let of_cluster = |name: &NodeName| {
        let listed = |via: &NodeName| name == via || model.lists(via, name, now) == Some(true);
        target.via.is_none_or(listed)
    };
    let mut others = model.nodes(now);
    others.retain(|view| view.name != *target.node && of_cluster(&view.name));
    if others.is_empty() {
        return moot("it is the only member");
    }
    others.retain(|view| view.state == NodeState::Running);
    if !others.is_empty() {
        let runs = others.iter().map(|view| format!("{} runs", view.name));
        return yes(runs.collect::<Vec<_>>());
    }
    let wait = match model.capability(now).store {
        Some(MetadataStore::Mnesia) => {
            "on Mnesia it starts alone only if it was the last one to stop; otherwise it waits up \
            to 300 s for the others"
        }
        Some(MetadataStore::Khepri) => {
            "on Khepri it waits up to 300 s for a majority of members, in any order"
        }
        None => {
            "on Mnesia it starts alone only if it was the last one to stop, on Khepri only with a \
            majority of members; otherwise it waits up to 300 s for the others"
        }
    };
    no(format!("no other member is running: {wait}"))
}

pub(crate) fn nothing_else(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let mut others = model.nodes(now);
    others.retain(|view| view.name != *target.node && view.draining == Some(true));
    if others.is_empty() {
        return yes("none, as far as the members report");
    }
    let words = |view: &NodeView<'_>| {
        format!(
            "{} is in maintenance mode: somebody is working on it",
            view.name
        )
    };
    no(others.iter().map(words).collect::<Vec<_>>())
}

pub(crate) fn whole(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    if !model.sees_members() {
        return unknown(HIDDEN);
    }
    let (mut away, mut gaps, mut good) = (Vec::new(), Vec::new(), Vec::new());
    let (mut instead, mut doubts) = (None, Vec::new());
    for view in model.nodes(now) {
        let node = &view.name;
        if model.is_member(node, now) == Some(false) {
            good.push(format!(
                "{node} is configured, but is not a member: it is left alone"
            ));
        } else if view.state == NodeState::Unknown {
            let why = view.evidence.join("; ");
            gaps.push(format!("the state of {node} is not known: {why}"));
        } else if view.state != NodeState::Running {
            away.push(format!("{node} is {}", view.state.words()));
            instead.get_or_insert_with(|| first(target, &view));
        } else if view.draining == Some(false) {
            good.push(format!("{node} runs"));
        } else if view.draining.is_none() {
            doubts.push(format!(
                "whether {node} is in maintenance mode is not known"
            ));
        } else {
            away.push(format!("{node} is in maintenance mode"));
            instead.get_or_insert_with(|| {
                advice!(
                    "if nobody is working on it, end its maintenance mode first: {}",
                    Runbook::Revive.on(node)
                )
            });
        }
    }
    // Older releases show maintenance mode only over SSH, and a request needs only that all members run.
    if target.action.requirements().runs_commands() {
        gaps.append(&mut doubts);
    }
    let verdict = match (away.is_empty(), gaps.is_empty(), doubts.is_empty()) {
        (false, ..) => Verdict::Failed,
        (true, false, _) => Verdict::CannotTell,
        (true, true, false) => Verdict::Warning,
        (true, true, true) => Verdict::Passed,
    };
    let answer = Judgement::new(verdict, [away, gaps, doubts, good].concat());
    Judgement { instead, ..answer }
}

/// The first step to take for a member that is down.
fn first(target: Target<'_>, view: &NodeView<'_>) -> Advice {
    let (node, state) = (&view.name, view.state);
    view.host.map_or_else(
        || advice!("give {node} a host in your configuration"),
        |host| {
            let away = Target {
                node,
                host,
                state,
                ..target
            };
            away.first()
        },
    )
}
