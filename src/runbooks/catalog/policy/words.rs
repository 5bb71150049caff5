//! Owns the blast radius of policies in sentences: which queues get which policy, and which keys
//! they gain and lose.

use crate::effects::effect::{Kind, Stake};
use crate::prelude::*;
use rmqtop_forecast::{Exposure, Policies, Preview, Ready, Shift};
use rmqtop_model::definitions::policy::DEFAULT_VHOST;
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::{Access, ApplyTo, Policy, PolicyName, PolicyRule, Support, Tally};
use serde_json::Value;

/// The mirroring and dead-lettering that queues lose, which a plan says first, and how to keep them.
pub(super) fn exposed(exposure: &Exposure) -> Vec<Effect> {
    let lapses = exposure.lapses.iter().map(|lapse| {
        Effect::possible_loss(lapse.headline())
            .naming_queues(&lapse.queues)
            .risking([Stake::Setting(Some(lapse.safeguard.key()))])
            .leading()
    });
    let advice = exposure
        .kept
        .iter()
        .map(|kept| Effect::background(format!("policies are never merged; you can keep {kept}")));
    lapses.chain(advice).collect()
}

/// The effect of setting `rule`, apart from what it does to messages.
pub(super) fn of_set(target: Target<'_>, rule: &PolicyRule, preview: &Preview) -> Vec<Effect> {
    let shifted: usize = preview.shifts.values().map(Vec::len).sum();
    let (name, vhost) = (&rule.name, &rule.vhost);
    let mut all = vec![Effect::change(match shifted {
        _ if rule.apply_to == ApplyTo::Exchanges => format!("the policy {name} is set for exchanges of vhost {vhost}, which are not listed here"),
        0 => format!("the policy {name} is set in vhost {vhost}; no existing queue changes, but it may apply to queues declared later"),
        some => format!("the policy {name} is set in vhost {vhost}, and changes {}", count(some, "queue")),
    })
    .leading()];
    let mut changes = effects(preview);
    changes.extend(missed(target, vhost, preview));
    let operators = Policies::of_operators(target.model, vhost, target.now);
    let (rows, _) = target.model.queue_rows(target.now);
    changes.extend(capped(&operators, rows, rule, preview));
    changes.extend(not_listed(target));
    all.extend(changes.into_iter().map(Effect::change));
    all.extend(mirroring(target, rule, preview));
    all.extend((rule.apply_to == ApplyTo::All).then(|| {
        Effect::change("it applies to exchanges too; --apply-to queues leaves them alone")
    }));
    all.extend(blocked(target, rule, preview).map(Effect::interruption));
    all
}

/// Sending the same policy again does nothing (seen on 3.10.8).
const CATCH_UP: &str =
    "RabbitMQ applies all policies again when any policy of the vhost changes, even in priority";

/// On 3.10.8 a classic queue returns with the policy that it had when it went down. 4.0.5 updates it.
fn missed(target: Target<'_>, vhost: &VhostName, preview: &Preview) -> Option<String> {
    if !Support::of(target.model, target.now).is_early() {
        return None;
    }
    let mut rows = shifted_rows(target, vhost, preview);
    rows.retain(|row| row.queue_type == Some(QueueType::Classic) && is_unavailable(row));
    let names = names(&rows)?;
    Some(format!(
        "on this release a classic queue that is down misses this change, even after it returns: \
         {names}; {CATCH_UP}"
    ))
}

/// The text for a change that the cluster has already, but these queues have not.
pub(super) fn behind(rows: &[&QueueRow]) -> Effect {
    let names = some(rows.iter().map(|row| &row.name));
    Effect::change(format!(
        "this change was made before, but has not reached {names}; the run only waits for that. \
         A queue may miss a change while it is down; {CATCH_UP}"
    ))
    .leading()
}

/// The queues for which something changes.
fn shifted_rows<'a>(target: Target<'a>, vhost: &VhostName, preview: &Preview) -> Vec<&'a QueueRow> {
    let moved: BTreeSet<&QueueName> = preview.shifts.values().flatten().into_set();
    let rows = target.model.queue_rows(target.now).0.iter();
    rows.filter(|row| row.vhost == *vhost && moved.contains(&row.name))
        .collect()
}

/// The queues that come under `rule`.
fn coming<'a>(rows: &'a [QueueRow], rule: &PolicyRule, preview: &Preview) -> Vec<&'a QueueRow> {
    let coming = preview.shifts.iter();
    let coming = coming.filter(|(shift, _)| shift.to.contains(&rule.name));
    let coming: BTreeSet<&QueueName> = coming.flat_map(|(_, queues)| queues).into_set();
    let is_coming = |row: &&QueueRow| row.vhost == rule.vhost && coming.contains(&row.name);
    rows.iter().filter(is_coming).collect()
}

/// Says where an operator policy may override `rule` (RabbitMQ documentation, Operator Policies).
pub(super) fn capped(
    operators: &Policies,
    rows: &[QueueRow],
    rule: &PolicyRule,
    preview: &Preview,
) -> Option<String> {
    let mut rows = coming(rows, rule, preview);
    rows.retain(|row| operators.operator_policy_of(row).is_some());
    let names = names(&rows)?;
    let caps: BTreeSet<PolicyName> = rows
        .iter()
        .filter_map(|row| operators.operator_policy_of(row))
        .into_set();
    let caps = caps.iter().map(|name| match operators.named(name) {
        Some(cap) => format!("{name} {}", Shown::new(cap.definition.as_str())),
        None => name.to_string(),
    });
    Some(format!(
        "the operator policy {} applies too, and the lower limit wins: {names}",
        some(caps)
    ))
}

/// The names of some queues; `None` if there is none.
fn names(rows: &[&QueueRow]) -> Option<String> {
    (!rows.is_empty()).then(|| some(rows.iter().map(|row| &row.name)))
}

/// The effect on the queues that are listed.
pub(super) fn effects(preview: &Preview) -> Vec<String> {
    let queues = |number| count(number, "queue");
    let mut sentences = shifts(preview);
    if !preview.unmoved.is_empty() {
        let unmoved = queues(preview.unmoved.len());
        sentences.push(format!(
            "nothing changes for {unmoved} where it already applies"
        ));
    }
    for (over, under) in &preview.beaten {
        let (number, names) = (queues(under.len()), some(under));
        sentences.push(format!(
            "{over} matches too, has a higher priority, and stays in force on {number}: {names}"
        ));
    }
    if preview.unclear > 0 {
        let unclear = queues(preview.unclear);
        sentences.push(format!(
            "only the broker can tell whether it applies to {unclear} more of those listed"
        ));
    }
    sentences
}

/// The effect of removing `rule`.
pub(super) fn of_clear(target: Target<'_>, rule: &PolicyRule, preview: &Preview) -> Vec<Effect> {
    let (mut sentences, name) = (shifts(preview), &rule.name);
    if sentences.is_empty() {
        sentences.push(format!("{name} is in force on no queue that is listed"));
    }
    sentences.extend(missed(target, &rule.vhost, preview));
    sentences.extend(not_listed(target));
    if matches!(rule.apply_to, ApplyTo::All | ApplyTo::Exchanges) {
        sentences.push("exchanges lose it too; they are not listed here".to_owned());
    }
    let removed = Effect::change(format!(
        "the policy {name} is removed from vhost {}",
        rule.vhost
    ));
    std::iter::once(removed.leading())
        .chain(sentences.into_iter().map(Effect::change))
        .collect()
}

fn shifts(preview: &Preview) -> Vec<String> {
    let shifts = preview.shifts.iter();
    shifts
        .map(|(shift, queues)| format!("{}: {}", shifted(shift, queues.len()), some(queues)))
        .collect()
}

fn shifted(shift: &Shift, queues: usize) -> String {
    let now = match &shift.from {
        Some(from) => format!("{} under the policy {from}", count(queues, "queue")),
        None => format!("{} without a policy", count(queues, "queue")),
    };
    let s = if queues == 1 { "s" } else { "" };
    let mut words = match shift.to.as_slice() {
        [] => format!("{now} will have no policy"),
        [to] if shift.from.as_ref() == Some(to) => format!("{now} keep{s} it"),
        [to] => format!("{now} come{s} under {to}"),
        several => {
            return format!(
                "{now}: one of {}, which have the same priority, is chosen at random",
                and(several)
            );
        }
    };
    let parts = [
        ("gain", &shift.gains),
        ("change", &shift.changes),
        ("lose", &shift.loses),
    ];
    for (verb, keys) in parts {
        if !keys.is_empty() {
            words = format!("{words}, {verb}{s} {}", keys.join(" "));
        }
    }
    words
}

/// Queues that the preview does not include.
fn not_listed(target: Target<'_>) -> Option<String> {
    let (_, gap) = target.model.queue_rows(target.now);
    gap.map(|gap| format!("{gap}: more may be affected in the same way"))
}

/// Why a policy that matches some queues applies to none.
pub(super) fn unsupported(ready: &Ready, rows: &[QueueRow]) -> Option<String> {
    if rows.iter().any(|row| ready.is_for(row) == Some(true)) {
        return None;
    }
    let names = names(
        &rows
            .iter()
            .filter(|row| ready.skips(row))
            .collect::<Vec<_>>(),
    )?;
    Some(format!(
        "the queues that match ignore it, because their type lacks one of its keys: {names}"
    ))
}

/// What a new `ha-mode` does to the queues that exist.
fn mirroring(target: Target<'_>, rule: &PolicyRule, preview: &Preview) -> Vec<Effect> {
    let keys = rule.definition.keys();
    let text = |key: &str| keys.get(key).and_then(Value::as_str);
    let mut rows = coming(target.model.queue_rows(target.now).0, rule, preview);
    rows.retain(|row| {
        row.queue_type == Some(QueueType::Classic)
            && row.exclusive != Some(true)
            && text("ha-mode").is_some()
    });
    let among = |is_meant: &dyn Fn(&QueueRow) -> bool| {
        names(
            &rows
                .iter()
                .copied()
                .filter(|row| is_meant(row))
                .collect::<Vec<_>>(),
        )
    };
    let nodes = keys.get("ha-params").and_then(Value::as_array);
    let moved = among(&|row| {
        nodes
            .zip(row.leader.as_ref())
            .is_some_and(|(nodes, leader)| nodes.iter().all(|node| node != leader.as_str()))
    });
    let behind = among(&|row| {
        text("ha-sync-mode") != Some("automatic")
            && row.members.len() < 2
            && row.figures().messages > Some(0)
    });
    let moved = moved.map(|names| {
        let words = format!(
            "these move to a named node once a mirror there is in sync, which redelivers what is \
             unacknowledged, and cancels consumers with x-cancel-on-ha-failover: {names}"
        );
        Effect::interruption(words).of_kind(Kind::Outage)
    });
    let behind = behind.map(|names| {
        Effect::change(format!(
            "new mirrors lack the waiting messages until you run mirror-sync: {names}"
        ))
    });
    moved.into_iter().chain(behind).collect()
}

/// Mirrors that synchronise automatically block their queue meanwhile.
fn blocked(target: Target<'_>, rule: &PolicyRule, preview: &Preview) -> Option<String> {
    let automatic = Value::String("automatic".to_owned());
    let keys = rule.definition.keys();
    if keys.get("ha-sync-mode") != Some(&automatic) {
        return None;
    }
    let messages: Tally = shifted_rows(target, &rule.vhost, preview)
        .iter()
        .map(|row| row.figures().messages)
        .collect();
    Some(format!(
        "with ha-sync-mode automatic a queue is blocked while a new mirror synchronises: {} are in \
         the queues above",
        messages.of("message")
    ))
}

/// How to restore the current policy.
pub(super) fn undo(target: Target<'_>, back: Option<&Action>, name: &PolicyName) -> Effect {
    let Some(back) = back else {
        return Effect::change(format!(
            "the current {name} cannot be read here: note it down first, so that you can restore it"
        ));
    };
    // Without SSH the cluster may be in no configuration, and a URL may have another default for the vhost.
    let mut hosts = target.model.inventory.hosts.iter();
    let is_default = back.vhost().is_some_and(|it| it.0.raw() == DEFAULT_VHOST);
    let names_vhost = is_default && hosts.all(|host| host.access == Access::None);
    let vhost = if names_vhost { " --vhost=/" } else { "" };
    Effect::background(format!(
        "to undo: {}",
        target
            .model
            .aim
            .bare(Rmqtop::run(format!("{back}{vhost} --execute")))
    ))
}

/// The warning for removing a policy that rmqtop cannot restore.
pub(super) fn unread(known: &[Policy], name: &PolicyName) -> Effect {
    let found = known.iter().find(|policy| policy.name == name.0);
    let definition = found.map_or("", |policy| policy.definition.as_str());
    Effect::change(format!(
        "{name} cannot be parsed here, so rmqtop cannot restore it; it sets {definition}"
    ))
}

/// The text for a policy that does not exist.
pub(super) fn absent(before: &Policies, vhost: &VhostName, name: &PolicyName) -> Effect {
    let known = before.ready.iter().map(|ready| &ready.rule.name);
    let known = if before.ready.is_empty() {
        "this virtual host has no policies".to_owned()
    } else {
        format!("there is {}", and(known))
    };
    Effect::change(format!("vhost {vhost} has no policy {name}; {known}")).leading()
}
