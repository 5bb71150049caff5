//! `permission-set` and `permission-clear`. Their plans name the queues and exchanges that a user gains and loses.

use super::topic;
use super::{ADMINISTERING, USER, accounts, clients_of, is_own, require_account, users_lookup};
use crate::arguments::consent::Consent;
use crate::catalog::policy::{VHOST, changing};
use crate::catalog::routes::rerouting::{RouteOutlook, traffic};
use crate::catalog::routes::{DEADLINE, EXCHANGE};
use crate::effects::effect::Kind;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep, fields, looked_up, lookup};
use rmqtop_commands::broker::api::path;
use rmqtop_commands::{Disrupts, Method, Request};
use rmqtop_forecast::Alteration;
use rmqtop_forecast::routing::route_trace::{DEFAULT_EXCHANGE, exchange_label};
use rmqtop_model::PolicyPattern;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

const PATTERN: Arg = Arg {
    takes: Takes::Pattern,
    value: "RE",
    ..OPTION
};

const TOPIC: Arg = Arg {
    key: "topic",
    place: Place::Option,
    label: "only on topic",
    help: "set the topic permission for this exchange instead: the patterns then match routing keys",
    ..EXCHANGE
};

const NEEDS: Requirements = Requirements {
    looks_into: |action| {
        let (Action::PermissionSet(given) | Action::PermissionClear(given)) = action else {
            return Vec::new();
        };
        vec![
            users_lookup(),
            lookup(&object(given), &KINDS),
            topic_lookup(&given.vhost),
            Subject::Vhost(given.vhost.clone()),
        ]
    },
    follow_ups: traffic,
    ..ADMINISTERING
};

pub(crate) static SET: RunbookSpec = RunbookSpec {
    name: "permission-set",
    known_as: &["set_permissions", "grant"],
    group: Group::Access,
    words: "set what a user may do in a virtual host",
    details: "A pattern matches any part of a name: .* is everything, and ^$ nothing. A permission that you omit stays unchanged.",
    args: &[
        USER,
        Arg {
            key: "configure",
            help: "the queues and exchanges that it may declare and delete; .* for all, ^$ for none",
            ..PATTERN
        },
        Arg {
            key: "write",
            help: "the exchanges to which it may publish, and the queues that it may bind; .* for all",
            ..PATTERN
        },
        Arg {
            key: "read",
            help: "the queues that it may consume, and the exchanges to which it may bind; .* for all",
            ..PATTERN
        },
        Arg {
            key: "add",
            takes: Takes::Flag {
                field: "add",
                off: "are replaced",
                on: "stay, and these are added",
            },
            label: "its patterns",
            help: "add these patterns to the user's present ones",
            ..OPTION
        },
        VHOST,
        TOPIC,
        ACCEPT_SIDE_EFFECTS,
    ],
    make: Some(|given| {
        let action = SET.plain_action(given)?;
        if given.has(TOPIC.key) && (given.has("configure") || given.has("add")) {
            return Err(Fault::new(
                TOPIC.key,
                "a topic permission takes only --write and --read",
            ));
        }
        KINDS
            .iter()
            .any(|it| given.has(it))
            .then_some(action)
            .ok_or_else(|| Fault::new("configure", "give --configure, --write or --read"))
    }),
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: NEEDS,
    ..USUAL
};

pub(crate) static CLEAR: RunbookSpec = RunbookSpec {
    name: "permission-clear",
    known_as: &["clear_permissions", "revoke"],
    group: Group::Access,
    words: "take a virtual host away from a user",
    args: &[
        USER,
        VHOST,
        Arg {
            help: "remove only the topic permission for this exchange, which allows every key again",
            ..TOPIC
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    requires: NEEDS,
    ..USUAL
};

const KINDS: [&str; 3] = ["configure", "write", "read"];
const NOTHING: &str = "^$";

/// In the order of `KINDS`, as the broker has them: an empty one means `NOTHING`.
type Patterns = [String; 3];

/// The arguments of `permission-set`; `permission-clear` has no patterns.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PermissionArgs {
    pub(crate) vhost: VhostName,
    pub(crate) user: Shown,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    add: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    configure: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) read: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) write: Option<String>,
    /// The exchange of a topic permission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    topic: Option<String>,
}

fn object(given: &PermissionArgs) -> String {
    path(["permissions", given.vhost.0.raw(), given.user.raw()])
}

fn effective(pattern: &str) -> &str {
    if pattern.is_empty() { NOTHING } else { pattern }
}

fn as_json(patterns: &Patterns) -> Value {
    KINDS
        .into_iter()
        .zip(patterns)
        .map(|(kind, pattern)| (kind, json!(pattern)))
        .collect()
}

/// The checks, and the present permissions of the user.
fn present<'a>(
    target: Target<'a>,
    given: &PermissionArgs,
) -> Result<(Checks<'a>, Option<Patterns>), Refusal> {
    let mut checks = changing(target, [given.user.raw(), given.vhost.0.raw()])?;
    let all = accounts(target, &mut checks)?;
    require_account(target.model, &all, given.user.raw(), &mut checks)?;
    let rows =
        looked_up(target, &lookup(&object(given), &KINDS)).map_err(|why| checks.refused(why))?;
    let patterns = rows.first().map(|row| {
        [0, 1, 2].map(|at| {
            row.get(at)
                .and_then(Value::as_str)
                .unwrap_or_default()
                .to_owned()
        })
    });
    Ok((checks, patterns))
}

fn union(old: &str, new: &str) -> String {
    match effective(old) {
        NOTHING => new.to_owned(),
        old if old == new
            || old.ends_with(&format!("|{new}"))
            || PolicyPattern::new(old).matches_everything() == Some(true) =>
        {
            old.to_owned()
        }
        // A flag such as (?i) would extend to the new part.
        old if old.contains("(?") => format!("(?:{old})|{new}"),
        old => format!("{old}|{new}"),
    }
}

/// The request is sent only while the permissions are those of the plan, so that its way back is right.
fn step(
    target: Target<'_>,
    given: &PermissionArgs,
    before: Option<&Patterns>,
    after: Option<&Patterns>,
) -> Step {
    let (user, vhost) = (given.user.clone(), given.vhost.clone());
    let proof = |patterns: Option<&Patterns>, which: &str| Proof {
        goal: format!(
            "{user} has {} permissions in vhost {vhost}",
            patterns.map_or("no", |_| which)
        ),
        path: object(given),
        expected: patterns.map_or_else(
            || Expected::Absent([].into()),
            |it| Expected::Present(fields(as_json(it))),
        ),
    };
    let mut request = Request::new(
        after.map_or(Method::Delete, |_| Method::Put),
        object(given),
        after.map(as_json),
    );
    if before.is_some() && before != after {
        let (user, vhost) = (user.clone(), vhost.clone());
        request = request.disrupting(Disrupts::Permissions { user, vhost });
    }
    let mut step = RequestStep {
        id: "permissions".to_owned(),
        title: format!(
            "{} the permissions of {user} in vhost {vhost}",
            after.map_or("clear", |_| "set")
        ),
        deadline: DEADLINE,
        request: request.repeatable(),
        proof: proof(after, "the new"),
    }
    .at(target);
    step.before.push(proof(before, "the same").question());
    step
}

/// What the user gains and loses among the queues and exchanges that exist, and whether it loses anything.
fn differences(
    target: Target<'_>,
    vhost: &VhostName,
    before: &Patterns,
    after: &Patterns,
) -> (Vec<Effect>, bool) {
    let Some(report) = target.model.vhost_report(vhost) else {
        return (vec![Effect::change(target.model.vhost_gap(vhost))], true);
    };
    let queues: Vec<Shown> = report
        .queues
        .iter()
        .map(|(name, _)| name.0.clone())
        .collect();
    let mut exchanges: Vec<Shown> = report
        .exchanges
        .iter()
        .map(|it| exchange_label(&it.name))
        .collect();
    exchanges.order_by_key(|it| it.raw().starts_with("amq."));
    let (mut effects, mut loses) = (Vec::new(), false);
    for ((kind, old), new) in KINDS
        .into_iter()
        .zip(before)
        .zip(after)
        .filter(|((_, old), new)| effective(old) != effective(new))
    {
        let [old, new] = [old, new].map(|it| PolicyPattern::new(effective(it)));
        let only = |one: &PolicyPattern, other: &PolicyPattern| {
            let parts = [("queue", &queues), ("exchange", &exchanges)]
                .into_iter()
                .filter_map(|(noun, all)| {
                    let names: Vec<&Shown> = all
                        .iter()
                        .filter(|it| {
                            one.matches(it.raw()) != Some(false)
                                && other.matches(it.raw()) != Some(true)
                        })
                        .collect();
                    match names.len() {
                        0 => None,
                        number if number == all.len() && number > 1 => {
                            Some(format!("every {noun}"))
                        }
                        1 => Some(format!("the {noun} {}", some(names))),
                        _ => Some(format!("the {noun}s {}", some(names))),
                    }
                });
            Some(parts.collect::<Vec<_>>().join(", and ")).filter(|it| !it.is_empty())
        };
        let (gained, lost) = (only(&new, &old), only(&old, &new));
        loses |= lost.is_some();
        effects.extend((gained.is_none() && lost.is_none()).then(|| {
            Effect::change(format!(
                "{kind}: no present queue or exchange is gained or lost"
            ))
        }));
        effects.extend(
            lost.map(|it| Effect::interruption(format!("{kind}: it loses {it}")))
                .into_iter()
                .chain(gained.map(|it| Effect::change(format!("{kind}: it gains {it}")))),
        );
    }
    (effects, loses)
}

pub(super) fn topic_lookup(vhost: &VhostName) -> Subject {
    lookup(
        &path(["vhosts", vhost.0.raw(), "topic-permissions"]),
        &["user", "exchange", "write", "read"],
    )
}

/// The topic permissions that restrict the user on the exchanges that it gains.
fn topic_limits(
    target: Target<'_>,
    given: &PermissionArgs,
    before: Option<&Patterns>,
    after: &Patterns,
) -> Vec<Effect> {
    let before = before.cloned().unwrap_or_default();
    let mut effects = Vec::new();
    for row in looked_up(target, &topic_lookup(&given.vhost)).unwrap_or_default() {
        let [user, exchange, write, read] =
            [0, 1, 2, 3].map(|at| row.get(at).and_then(Value::as_str).unwrap_or_default());
        let permits =
            |pattern: &str| PolicyPattern::new(effective(pattern)).matches(exchange) == Some(true);
        for (((kind, old), new), keys) in KINDS
            .into_iter()
            .zip(&before)
            .zip(after)
            .skip(1)
            .zip([write, read].map(effective))
        {
            if user == given.user.raw()
                && permits(new)
                && !permits(old)
                && PolicyPattern::new(keys).matches_everything() != Some(true)
            {
                effects.push(Effect::change(format!(
                    "{kind}: its topic permission on {} still refuses every routing key that does not match {}",
                    Shown::new(exchange), Shown::new(keys)
                )));
            }
        }
    }
    effects
}

/// What another pattern for `write` does to the user's clients.
fn of_publishing(
    target: Target<'_>,
    given: &PermissionArgs,
    old: &PolicyPattern,
    new: &PolicyPattern,
) -> RouteOutlook {
    let Some(report) = target.model.vhost_report(&given.vhost) else {
        return RouteOutlook::default();
    };
    let only = |one: &PolicyPattern, other: &PolicyPattern, name: &str| {
        one.matches(name) != Some(false) && other.matches(name) != Some(true)
    };
    let mut outlook = RouteOutlook::default();
    if report
        .exchanges
        .iter()
        .any(|exchange| only(old, new, exchange_label(&exchange.name).raw()))
    {
        outlook = RouteOutlook::new(
            target,
            &given.vhost,
            Alteration::DenyPublishing {
                user: given.user.raw(),
                old,
                new,
            },
        )
        .unwrap_or_default();
        outlook.effects.push(Effect::interruption(
            "a publish that is no longer permitted closes its channel, with the consumers on it",
        ));
    }
    if new.matches(DEFAULT_EXCHANGE) == Some(false)
        && report
            .queues
            .iter()
            .any(|(name, _)| only(new, old, name.0.raw()))
    {
        outlook.effects.push(Effect::change("write on a queue only lets it bind that queue: publishing by a queue's name needs write on amq.default"));
    }
    outlook
}

fn finish(
    target: Target<'_>,
    mut checks: Checks<'_>,
    first: String,
    (before, after): (Option<Patterns>, Option<Patterns>),
    consent: Consent,
    given: &PermissionArgs,
) -> Result<Draft, Refusal> {
    let (user, vhost) = (given.user.raw(), given.vhost.clone());
    let (mut effects, loses) = differences(
        target,
        &vhost,
        &before.clone().unwrap_or_default(),
        &after.clone().unwrap_or_default(),
    );
    effects.push(Effect::change(first).leading());
    effects.extend(
        after
            .iter()
            .flat_map(|after| topic_limits(target, given, before.as_ref(), after)),
    );
    if let Some(clients) = clients_of(target.model, Some(user), Some(&vhost)) {
        let closes =
            before.is_some() && before != after && target.model.permissions_close_clients();
        let outage = |words: String| Effect::interruption(words).of_kind(Kind::Outage);
        if closes {
            effects.push(outage(format!("the broker disconnects {clients}")));
        }
        if loses || after.is_none() {
            effects.push(outage(format!(
                "that hits {clients}, at the latest when they open a channel or reconnect"
            )));
        }
    }
    let own = [("user", user), ("vhost", vhost.0.raw())];
    let undo = match &before {
        _ if before == after => None,
        None => Runbook::PermissionClear
            .with(own)
            .filter(|_| !is_own(target.model, user)),
        Some(old) => Runbook::PermissionSet.with(
            own.into_iter()
                .chain(KINDS.into_iter().zip(old.iter().map(|it| effective(it)))),
        ),
    };
    let steps = vec![step(target, given, before.as_ref(), after.as_ref())];
    let [old, new] = [before, after].map(|patterns| {
        let [_, write, _] = patterns.unwrap_or_default();
        PolicyPattern::new(effective(&write))
    });
    Ok(of_publishing(target, given, &old, &new)
        .plan(target, &mut checks, effects, steps, consent)?
        .undone_with(undo))
}

pub(crate) fn set(
    target: Target<'_>,
    given: &PermissionArgs,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let (checks, before) = present(target, given)?;
    if let Some(exchange) = &given.topic {
        return topic::set(target, checks, given, exchange);
    }
    let mut after = before
        .clone()
        .unwrap_or_else(|| KINDS.map(|_| NOTHING.to_owned()));
    for (new, pattern) in [&given.configure, &given.write, &given.read]
        .into_iter()
        .zip(&mut after)
    {
        if let Some(new) = new.as_deref() {
            *pattern = given
                .add
                .as_ref()
                .map_or_else(|| new.to_owned(), |_| union(pattern, new));
        }
    }
    let each = KINDS
        .into_iter()
        .zip(&after)
        .map(|(kind, it)| format!("{kind} {}", Shown::new(effective(it))));
    let first = format!(
        "in vhost {}, {} may {}",
        given.vhost,
        given.user.clone(),
        and(each)
    );
    finish(target, checks, first, (before, Some(after)), consent, given)
}

pub(crate) fn clear(
    target: Target<'_>,
    given: &PermissionArgs,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let ((mut checks, before), user) = (present(target, given)?, given.user.clone());
    if let Some(exchange) = &given.topic {
        return topic::clear(target, checks, given, exchange);
    }
    if before.is_some() && is_own(target.model, user.raw()) {
        return checks.refuse(
            format!(
                "rmqtop logs in as {user}, and would lock itself out of vhost {}",
                given.vhost
            ),
            "do this as another administrator",
        );
    }
    let first = match before {
        Some(_) => format!("{user} can no longer connect to vhost {}", given.vhost),
        None => format!(
            "nothing: {user} has no permissions in vhost {}",
            given.vhost
        ),
    };
    finish(target, checks, first, (before, None), consent, given)
}
