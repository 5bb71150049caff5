//! `vhost-create` and `vhost-delete`.

use super::{ADMINISTERING, clients_of};
use crate::catalog::policy::changing;
use crate::catalog::routes::DEADLINE;
use crate::catalog::routes::rerouting::{RouteOutlook, traffic};
use crate::effects::effect::Kind;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep, looked_up, lookup};
use rmqtop_commands::broker::api::path;
use rmqtop_commands::shell::argv;
use rmqtop_commands::{Method, Request};
use rmqtop_forecast::Alteration;
use rmqtop_model::Tally;
use rmqtop_model::definitions::policy::given_name;
use serde_json::json;

const NAME: Arg = Arg {
    key: "vhost",
    place: Place::Word,
    takes: Takes::Text(|text| fault(given_name(text, "a virtual host"))),
    value: "VHOST",
    help: "its name",
    ..OPTION
};

pub(crate) static CREATE: RunbookSpec = RunbookSpec {
    name: "vhost-create",
    known_as: &["add_vhost"],
    group: Group::Access,
    words: "create a virtual host",
    args: &[Arg {
        key: "name",
        ..NAME
    }],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        asks: &[],
        looks_into: |action| {
            let Action::VhostCreate { name } = action else {
                return Vec::new();
            };
            vec![protection(name.0.raw())]
        },
        ..ADMINISTERING
    },
    ..USUAL
};

pub(crate) static DELETE: RunbookSpec = RunbookSpec {
    name: "vhost-delete",
    known_as: &["delete_vhost"],
    group: Group::Access,
    words: "delete a virtual host with all its messages",
    details: "The definitions are saved first; the messages are not.",
    args: &[NAME],
    forbids: no_member_runs,
    requires: Requirements {
        looks_into: |action| {
            let vhost = action.vhost().cloned().unwrap_or_default();
            vec![protection(vhost.0.raw()), Subject::Vhost(vhost)]
        },
        asks: &[Ask::Of(SourceKind::Connections), Ask::Of(SourceKind::Links)],
        follow_ups: traffic,
        ..ADMINISTERING
    },
    ..USUAL
};

/// The broker deletes the queues one by one.
const DELETION: Duration = Duration::from_secs(600);

fn page(vhost: &str) -> String {
    format!("{}?disable_stats=true", path(["vhosts", vhost]))
}

fn protection(vhost: &str) -> Subject {
    lookup(&page(vhost), &["protected_from_deletion"])
}

pub(crate) fn create(target: Target<'_>, shown: &VhostName) -> Result<Draft, Refusal> {
    let name = shown.0.raw();
    let mut checks = changing(target, [name])?;
    let exists = !looked_up(target, &protection(name))
        .map_err(|why| checks.refused(why))?
        .is_empty();
    // For one that exists, the request would clear its description and tags. It is not sent then.
    let step = RequestStep {
        id: "create".to_owned(),
        title: format!("create vhost {shown}"),
        deadline: DEADLINE,
        request: Request::new(Method::Put, path(["vhosts", name]), Some(json!({}))),
        proof: Proof {
            goal: format!("vhost {shown} exists"),
            path: page(name),
            expected: Expected::Present([].into()),
        },
    };
    let effects = if exists {
        vec![Effect::change(format!("nothing: vhost {shown} exists already")).leading()]
    } else {
        vec![
            Effect::change(format!("vhost {shown} is created")).leading(),
            Effect::change("you may do everything in it; other users need permission-set"),
        ]
    };
    let undo = Runbook::VhostDelete
        .with([("vhost", name)])
        .filter(|_| !exists);
    Ok(checks
        .plan(target, effects, vec![step.at(target)])?
        .undone_with(undo))
}

pub(crate) fn delete(target: Target<'_>, vhost: &VhostName) -> Result<Draft, Refusal> {
    let model = target.model;
    let mut checks = changing(target, [vhost.0.raw()])?;
    let rows = looked_up(target, &protection(vhost.0.raw())).map_err(|why| checks.refused(why))?;
    if rows.iter().flatten().any(|it| *it == true) {
        return checks.refuse(
            format!("vhost {vhost} is protected from deletion"),
            format!(
                "lift that with `rabbitmqctl disable_vhost_deletion_protection {}`",
                argv::quoted(vhost.0.as_str())
            ),
        );
    }
    let Some(report) = model.vhost_report(vhost) else {
        let first = "its messages must be counted first: give yourself permissions in it";
        let instead = advice!("{first}, or start it with {}", Runbook::VhostStart.named());
        return checks.refuse(model.vhost_gap(vhost), instead);
    };
    let mut queues: Vec<(&QueueName, Option<u64>)> = report
        .queues
        .iter()
        .map(|(name, it)| (name, it.figures.messages))
        .collect();
    queues.order_by_key(|(_, messages)| std::cmp::Reverse(messages.unwrap_or(u64::MAX)));
    let messages: Tally = queues.iter().map(|(_, messages)| *messages).collect();
    let first = format!(
        "vhost {vhost} is deleted for good, with {} in {}, and any that arrive meanwhile",
        messages.of("message"),
        count(queues.len(), "queue")
    );
    let mut effects = vec![Effect::loss(first).tallying(messages).leading()];
    queues.retain(|(_, messages)| *messages != Some(0));
    let shares = queues.iter().map(|(name, messages)| {
        format!(
            "{name} ({})",
            messages.map_or_else(|| "not known".to_owned(), |it| it.to_string())
        )
    });
    effects.extend((!queues.is_empty()).then(|| {
        Effect::change("the messages are in")
            .of_kind(Kind::Roster)
            .naming(shares)
    }));
    effects.extend(
        clients_of(model, None, Some(vhost))
            .map(|it| Effect::interruption(format!("{it} will be closed, and cannot come back"))),
    );
    effects.push(Effect::change(
        "its exchanges, bindings, policies, shovels and permissions go too; they are saved first",
    ));
    effects.push(Effect::change(
        "any retained MQTT messages, and any in delayed exchanges, are neither counted nor saved",
    ));
    effects.extend(
        RouteOutlook::new(target, vhost, Alteration::DeleteVhost)
            .unwrap_or_default()
            .effects,
    );
    let steps = vec![delete_step(target, vhost)];
    Ok(checks.plan(target, effects, steps)?.restorable(target.node))
}

fn delete_step(target: Target<'_>, vhost: &VhostName) -> Step {
    let step = RequestStep {
        id: "delete".to_owned(),
        title: format!("delete vhost {vhost}"),
        deadline: DELETION,
        request: Request::delete(path(["vhosts", vhost.0.raw()])),
        proof: Proof {
            goal: format!("there is no vhost {vhost}"),
            path: page(vhost.0.raw()),
            expected: Expected::Absent([].into()),
        },
    };
    step.at(target)
}
