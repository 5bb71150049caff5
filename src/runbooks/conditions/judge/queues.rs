//! Owns where replicas, mirrors and leaders are, from the list of queues. Only a complete list
//! proves that there are no others: queues that could not be listed never count as absent.

use crate::prelude::*;
use rmqtop_commands::Growth;
use rmqtop_forecast::outage::side_effects::qualified;
use rmqtop_model::{Feature, QueuePage, QueueTrouble, QuorumVerdict, queues};
use serde_json::Value;
use std::collections::BTreeMap;

/// The largest group that is complete if one replica more than a majority is up: of four, three are
/// a majority.
const WHOLE_IF_SAFE: usize = 4;
/// Up to this many queues are synchronised one after the other; for more, their policy must do it.
pub(crate) const MOST_BY_HAND: usize = 10;

pub(crate) fn is_classic(row: &QueueRow) -> bool {
    matches!(row.queue_type, Some(QueueType::Classic) | None)
}

pub(crate) fn quorum(page: &QueuePage) -> impl Iterator<Item = &QueueRow> {
    let rows = page.rows.iter();
    rows.filter(|row| row.queue_type == Some(QueueType::Quorum))
}

/// Whether the queues of a former member are gone, so that clients can declare them again.
pub(crate) fn forgotten(page: &QueuePage, node: &NodeName) -> Judgement {
    let rows = page.rows.iter();
    match names(rows.filter(|row| is_classic(row) && row.leader.as_ref() == Some(node))) {
        Some(left) => no(format!("still listed on {node}: {left}")),
        None => yes(format!("no classic queue is listed on {node}")),
    }
}

fn names<'a>(rows: impl IntoIterator<Item = &'a QueueRow>) -> Option<String> {
    let mut names = rows
        .into_iter()
        .map(|row| qualified(&(row.vhost.clone(), row.name.clone())))
        .peekable();
    names.peek().is_some().then(|| some(names))
}

pub(crate) fn no_replicas(page: &QueuePage, node: &NodeName) -> Judgement {
    if let Some(left) = names(quorum(page).filter(|row| row.members.contains(node))) {
        no(format!("{node} still has replicas of {left}"))
    } else if let Some(open) = names(quorum(page).filter(|row| row.members.is_empty())) {
        unknown(format!("the replicas of {open} are not known"))
    } else {
        yes(format!("no quorum queue has a replica on {node}"))
    }
}

pub(crate) fn all_replicas(page: &QueuePage, node: &NodeName) -> Judgement {
    if let Some(lacking) = names(quorum(page).filter(|row| !row.members.contains(node))) {
        no(format!("{node} has no replica of {lacking}"))
    } else if let Some(offline) = names(quorum(page).filter(|row| !row.online.contains(node))) {
        no(format!(
            "the replicas of {offline} on {node} are not online"
        ))
    } else {
        let count = quorum(page).count();
        yes(format!(
            "every quorum queue has an online replica on {node} ({count} in all)"
        ))
    }
}

/// Like `all_replicas`, after `rabbitmq-queues grow NODE even`.
pub(crate) fn restored(page: &QueuePage, node: &NodeName) -> Judgement {
    let here = || quorum(page).filter(|row| row.members.contains(node));
    if let Some(lacking) = names(quorum(page).filter(|row| Growth::Even.lacks(&row.members, node)))
    {
        no(format!("{node} has no replica of {lacking}"))
    } else if let Some(offline) = names(here().filter(|row| !row.online.contains(node))) {
        no(format!(
            "the replicas of {offline} on {node} are not online"
        ))
    } else {
        yes(format!(
            "{node} has online replicas of {}",
            count(here().count(), "quorum queue")
        ))
    }
}

pub(crate) fn is_mirrored(row: &QueueRow) -> bool {
    is_classic(row) && row.members.len() > 1
}

/// Judges by the list of queues, and by what the members themselves report about every queue in
/// which they take part. A member reports no critical queue only if each of its queues has one
/// replica more than a majority up, as the Erlang VMs see it at that moment
/// (`rabbit_quorum_queue:filter_quorum_critical`). For a small group that is the better evidence,
/// because it proves the group complete, while the list shows the leader's last statistics, which
/// may be five seconds old. It also covers queues that could not be listed.
pub(crate) fn replicas_online(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let doubtful = doubtful(model, now);
    let members = model.members().into_iter();
    let members = members.filter(|name| model.is_member(name, now) != Some(false));
    // Then no group is larger than what these reports prove complete.
    let is_small = members.count() <= WHOLE_IF_SAFE;
    let has_mirrors = model.capability(now).has_mirroring() != Some(false);
    if doubtful.is_empty() && is_small && !has_mirrors {
        return yes(format!(
            "no member is quorum critical: all replicas on {node} are online"
        ));
    }
    let (page, gap) = match model.listed_queues(now) {
        Ok(listed) => listed,
        Err(gap) => return unknown(gap),
    };
    let is_known_whole = |row: &QueueRow| doubtful.is_empty() && row.members.len() <= WHOLE_IF_SAFE;
    let here = || quorum(page).filter(move |row| row.members.contains(node));
    let offline = here().filter(|row| !row.online.contains(node) && !is_known_whole(row));
    if let Some(offline) = names(offline) {
        return no(format!(
            "the replicas of {offline} on {node} are not online"
        ));
    }
    if let Some(lacking) = names(without_mirrors(model, page, now)) {
        return no(format!("the mirrors of {lacking} are not back"));
    }
    let count = here().count();
    match gap {
        None => yes(format!(
            "every quorum queue replica on {node} is online ({count} in all)"
        )),
        Some(_) if doubtful.is_empty() => yes(format!(
            "the {count} replicas of quorum queues on {node} that could be listed are online, and no member is quorum critical"
        )),
        Some(gap) => unknown(format!(
            "{gap}, and {} does not report that no quorum depends on it",
            and(doubtful)
        )),
    }
}

/// Classic queues with fewer copies on the running members than their policy requires. A member
/// that just started recreates its mirrors shortly after its API is up.
fn without_mirrors<'a>(model: &Model, page: &'a QueuePage, now: Moment) -> Vec<&'a QueueRow> {
    if model.capability(now).has_mirroring() == Some(false) {
        return Vec::new();
    }
    let mut running = model.nodes(now);
    running.retain(|view| view.state == NodeState::Running);
    let running: Vec<_> = running.iter().map(|view| view.name.as_str()).collect();
    // An exclusive queue is never mirrored, whatever policy matches it.
    let mirrored = page
        .rows
        .iter()
        .filter(|row| is_classic(row) && row.exclusive != Some(true));
    mirrored
        .filter(|row| row.members.len() < copies_wanted(row, &running))
        .collect()
}

/// How many copies the policy in force wants, limited by the running members (`ha-mode`, classic
/// queue mirroring guide).
fn copies_wanted(row: &QueueRow, running: &[&str]) -> usize {
    let definition = row.effective.as_ref();
    let definition = definition.and_then(|json| serde_json::from_str::<Value>(json.raw()).ok());
    let definition = definition.unwrap_or_default();
    let params = definition.get("ha-params");
    let wanted = match definition.get("ha-mode").and_then(Value::as_str) {
        Some("all") => running.len(),
        Some("exactly") => {
            let count = params.and_then(Value::as_u64).unwrap_or(1);
            usize::try_from(count).unwrap_or(usize::MAX)
        }
        Some("nodes") => {
            let listed = params.and_then(Value::as_array).into_iter().flatten();
            let listed = listed.filter_map(Value::as_str);
            listed.filter(|name| running.contains(name)).count()
        }
        _ => 0,
    };
    wanted.min(running.len())
}

/// Members that do not report that every quorum survives without them.
fn doubtful(model: &Model, now: Moment) -> Vec<&NodeName> {
    let members = model.inventory.nodes().filter(|(host, member)| {
        let verdict = Model::current(&model.quorum, &host.name, SourceKind::QuorumCritical, now);
        model.is_member(member, now) != Some(false) && verdict != Some(&QuorumVerdict::Safe)
    });
    members.map(|(_, member)| member).collect()
}

/// Like `rabbitmq-upgrade await_online_synchronized_mirror`: one mirror that can take over is
/// enough.
pub(crate) fn mirrors_ready(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let (rows, gap) = model.queue_rows(now);
    let is_led = |row: &&QueueRow| row.leader.as_ref() == Some(node) && row.members.len() > 1;
    let mirrored = || rows.iter().filter(|row| is_classic(row)).filter(is_led);
    let lone = mirrored().filter(|row| row.online.iter().all(|member| member == node));
    if let Some(lone) = names(lone) {
        return no(format!("no mirror of {lone} is synchronised"));
    }
    match (gap, mirrored().count()) {
        (Some(gap), _) => unknown(gap),
        (None, 0) => yes(format!("{node} leads no mirrored queue")),
        (None, count) => yes(format!(
            "every mirrored queue that {node} leads has a synchronised mirror ({count} in all)"
        )),
    }
}

/// Mirrored queues led by the target whose mirrors could not take over.
pub(crate) fn mirrors_behind(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    if model.capability(now).has_mirroring() == Some(false) {
        return moot("RabbitMQ 4.0 and later have no mirrored queues");
    }
    let (page, gap) = match model.listed_queues(now) {
        Ok(listed) => listed,
        Err(gap) => return unknown(format!("the state of the mirrors is not known: {gap}")),
    };
    let is_behind = |row: &&QueueRow| {
        let mut members = row.members.iter();
        is_classic(row)
            && row.leader.as_ref() == Some(target.node)
            && members.any(|member| !row.online.contains(member))
    };
    let words = |row: &QueueRow| {
        let (name, vhost) = (&row.name, &row.vhost);
        format!(
            "{name} in vhost {vhost} has mirrors that are not synchronised; run mirror-sync first"
        )
    };
    let mut lines: Vec<_> = page.rows.iter().filter(is_behind).map(words).collect();
    lines.extend(gap.map(|gap| format!("{gap}: the others are not known")));
    if lines.is_empty() {
        yes("no mirror is out of sync")
    } else {
        no(lines)
    }
}

pub(crate) fn listed(Target { model, now, .. }: Target<'_>) -> Judgement {
    let gap = match model.all_queues(now) {
        Ok(page) => return yes(format!("there are {}", page.rows.len())),
        Err(gap) => gap,
    };
    let mut words = vec![
        format!(
            "{gap}: for the others, the run only waits until the members report that no quorum \
            is at risk"
        ),
        "the leaders are not spread at the end: rebalance afterwards".to_owned(),
    ];
    if model.capability(now).has_mirroring() != Some(false) {
        words.push("the run does not wait for their mirrors either".to_owned());
    }
    no(words)
}

/// Only a warning if there are few: the run waits for them before it takes the next leader away.
pub(crate) fn mirrors_follow(Target { model, now, .. }: Target<'_>) -> Judgement {
    if model.capability(now).has_mirroring() == Some(false) {
        return moot("RabbitMQ 4.0 and later have no mirrored queues");
    }
    let Some(by_hand) = synchronised_by_hand(model, now) else {
        return warning("the sync mode of the mirrors is not known");
    };
    if by_hand.is_empty() {
        return match model.all_queues(now) {
            Ok(_) => yes("all mirrors synchronise automatically"),
            Err(gap) => warning(format!(
                "{gap}: the sync mode of the other queues is not known"
            )),
        };
    }
    if by_hand.len() > MOST_BY_HAND {
        let count = by_hand.len();
        return no(format!(
            "the mirrors of {count} queues synchronise only on request (ha-sync-mode)"
        ))
        .instead(advice!(
            "set \"ha-sync-mode\":\"automatic\" in their policy for the time being: {}",
            Runbook::PolicySet.command().placeholder("NAME")
        ));
    }
    let words = |row: &&QueueRow| {
        format!(
            "{} in vhost {} is blocked while the run synchronises its mirrors, after each member (ha-sync-mode)",
            row.name, row.vhost
        )
    };
    warning(by_hand.iter().map(words).collect::<Vec<_>>())
}

/// Mirrored queues whose new mirrors lack the older messages until they are told to copy them;
/// `None` if the queues are not known. Whether a queue has messages now does not matter, because it
/// may have some when a member is restarted.
pub(crate) fn synchronised_by_hand(model: &Model, now: Moment) -> Option<Vec<&QueueRow>> {
    if model.capability(now).has_mirroring() == Some(false) {
        return Some(Vec::new());
    }
    let (page, _) = model.listed_queues(now).ok()?;
    let mirrored = page.rows.iter().filter(|row| is_mirrored(row));
    Some(mirrored.filter(|row| !is_automatic(model, row)).collect())
}

/// Whether the policy in force says so; an unknown policy counts as no.
fn is_automatic(model: &Model, row: &QueueRow) -> bool {
    let mut policies = model.policies.last().into_iter().flatten();
    policies.any(|policy| {
        let definition = policy.definition.raw();
        policy.vhost == row.vhost
            && Some(&policy.name) == row.policy.as_ref()
            && definition.contains(r#""ha-sync-mode":"automatic""#)
    })
}

/// Queues that another member could lead, counted by leader. The broker moves leaders until none
/// has more than an equal share, rounded up, as far as the replicas of its queues allow that
/// (`rabbit_amqqueue:rebalance`); it moves streams only since 3.12.
pub(crate) fn spread<'a>(
    model: &Model,
    rows: impl IntoIterator<Item = &'a QueueRow>,
    now: Moment,
) -> Judgement {
    let version = model.capability(now).version;
    let moves_streams = version.is_none_or(|version| version.has(Feature::StreamRebalance));
    let mut running = model.nodes(now);
    running.retain(|view| view.state == NodeState::Running);
    // For some seconds, the list still shows the replicas of a member that has come back as offline.
    let can_lead = |row: &QueueRow, node: &NodeName| {
        row.online.contains(node)
            || (row.queue_type == Some(QueueType::Quorum)
                && running
                    .iter()
                    .any(|view| view.name == *node && view.draining != Some(true)))
    };
    let is_movable = |row: &&QueueRow| match row.queue_type {
        Some(QueueType::Stream) => moves_streams && row.online.len() > 1,
        Some(QueueType::Other(_)) => false,
        Some(QueueType::Classic | QueueType::Quorum) | None => row.online.len() > 1,
    };
    let rows: Vec<&QueueRow> = rows.into_iter().filter(is_movable).collect();
    let movable = || rows.iter().copied();
    let mut led: BTreeMap<&NodeName, usize> = BTreeMap::new();
    for leader in movable().filter_map(|row| row.leader.as_ref()) {
        *led.entry(leader).or_default() += 1;
    }
    let share = led.values().sum::<usize>().div_ceil(running.len().max(1));
    let leads = |node: &NodeName| led.get(node).copied().unwrap_or(0);
    // This leader has too many queues, and could pass one to a replica whose member leads at least two
    // fewer.
    let could_give = |row: &QueueRow| {
        let count = row.leader.as_ref().map_or(0, leads);
        let mut others = row.online.iter().chain(&row.members);
        count > share && others.any(|other| can_lead(row, other) && leads(other) + 1 < count)
    };
    let counts = led
        .iter()
        .map(|(node, count)| format!("{node} leads {count}"));
    let counts = counts.collect::<Vec<_>>().join(", ");
    if movable().any(could_give) {
        return no(format!("{counts}; a fair share is {share}"));
    }
    if led.is_empty() {
        return yes("there is no replicated queue");
    }
    let limit = if led.values().all(|count| *count <= share) {
        ""
    } else {
        ", which their replicas do not allow"
    };
    yes(format!("{counts}; a fair share is {share}{limit}"))
}

pub(crate) fn up(page: &QueuePage) -> Judgement {
    let faults = page.rows.iter().filter_map(|row| {
        let trouble = queues::trouble(row).filter(|trouble| *trouble != QueueTrouble::Thin)?;
        Some(format!(
            "{} in vhost {} {}",
            row.name,
            row.vhost,
            trouble.words()
        ))
    });
    let mut faults = faults.peekable();
    if faults.peek().is_some() {
        return no(some(faults));
    }
    match page.gap("queues") {
        Some(gap) => unknown(format!("{gap}; none of these is down or in minority")),
        None => yes(format!(
            "none of {} queues is down or in minority",
            page.rows.len()
        )),
    }
}

pub(crate) fn back(model: &Model, at_least: u64, now: Moment) -> Judgement {
    let recorded = format!("{at_least} that survive a restart were recorded at the stop");
    match model.queue_count(now) {
        None => unknown("how many queues there are is not known"),
        Some(total) if total >= at_least => yes(format!("{total} queues exist; {recorded}")),
        Some(total) => no(format!("{total} queues exist, but {recorded}")),
    }
}
