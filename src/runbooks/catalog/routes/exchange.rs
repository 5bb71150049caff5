//! `exchange-declare` and `exchange-delete`.

use super::binding::{doubt, messages};
use super::{
    ARGUMENTS, DEADLINE, EXCHANGE, VhostSite, WITH_ROUTES, creation, inbound_bindings,
    known_exchanges, rerouting, topic_permissions,
};
use crate::advice::undo;
use crate::arguments::consent::{ACCEPT_LOSS, Consent};
use crate::catalog::policy::VHOST;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep, fields, looked_up, lookup};
use rmqtop_commands::broker::api::path;
use rmqtop_commands::{Method, Request, Right};
use rmqtop_forecast::Edit;
use rmqtop_forecast::routing::route_change::edit;
use rmqtop_forecast::routing::route_trace::exchange_called;
use rmqtop_model::definitions::check_declaration;
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::messages::pairs;
use rmqtop_model::{BindingRow, Bound, DefinitionsPart, ExchangeRow};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(crate) static DECLARE: RunbookSpec = RunbookSpec {
    name: "exchange-declare",
    known_as: &["declare_exchange"],
    group: Group::Routes,
    words: "declare a durable exchange",
    details: "With --bind, no message is dropped between creating the exchange and binding it. That needs the tag policymaker.",
    args: &[
        Arg {
            completes: |_, _| Vec::new(),
            ..EXCHANGE
        },
        Arg {
            key: "type",
            place: Place::Needed,
            takes: Takes::Text(|text| fault(given_name(text, "a type"))),
            value: "TYPE",
            help: "direct, topic, fanout, headers, or the type of a plugin",
            ask: Some(|_| Prompt::Text("topic".to_owned())),
            ..OPTION
        },
        Arg {
            help: "such as alternate-exchange=unrouted",
            ..ARGUMENTS
        },
        Arg {
            key: "bind",
            place: Place::Options,
            takes: Takes::Text(|text| {
                fault(given_name(
                    text.split('=').next().unwrap_or_default(),
                    "a queue",
                ))
            }),
            value: "QUEUE[=KEY]",
            label: "bind queues",
            help: "queues to bind in the same run, such as orders=order.*",
            ..OPTION
        },
        VHOST,
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        follow_ups: |asked| {
            [
                vec![Fact::Details(types()), Fact::Source(SourceKind::Admission)],
                rerouting::traffic(asked),
            ]
            .concat()
        },
        optional_tag: Some((POLICYMAKER, creation::BRIDGING)),
        permissions: &[Permission::Configure],
        ..WITH_ROUTES
    },
    ..USUAL
};

pub(crate) static DELETE: RunbookSpec = RunbookSpec {
    name: "exchange-delete",
    known_as: &["delete_exchange"],
    group: Group::Routes,
    words: "delete an exchange with its bindings",
    details: "The definitions are saved first.",
    args: &[
        Arg {
            hints: known_exchanges,
            ..EXCHANGE
        },
        VHOST,
        ACCEPT_LOSS,
    ],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    requires: Requirements {
        follow_ups: |asked| [rerouting::traffic(asked), inbound_bindings::facts(asked)].concat(),
        permissions: &[Permission::Configure],
        ..WITH_ROUTES
    },
    ..USUAL
};

fn types() -> Subject {
    lookup("overview?columns=exchange_types", &["exchange_types"])
}

fn own_exchange<'a>(target: Target<'a>, name: &str) -> Result<VhostSite<'a>, Refusal> {
    if exchange_called(name).is_empty() || name.starts_with("amq.") {
        return Checks::new(target.action).refuse(
            "the exchanges whose names begin with amq. belong to the broker",
            "use another name",
        );
    }
    VhostSite::of(target, &[name])
}

/// The arguments of `exchange-declare`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExchangeArgs {
    pub(crate) vhost: VhostName,
    #[serde(default)]
    argument: Vec<String>,
    #[serde(default)]
    bind: Vec<String>,
    pub(crate) exchange: String,
    #[serde(rename = "type")]
    kind: String,
}

/// The bindings that an `exchange-declare` asks for.
pub(crate) fn declared_bindings(action: &Action) -> Vec<BindingRow> {
    let Action::ExchangeDeclare(args) = action else {
        return Vec::new();
    };
    let binding = |typed: &String| {
        let (queue, key) = typed.split_once('=').unwrap_or((typed, ""));
        BindingRow {
            source: args.exchange.clone(),
            to: Bound::Queue(QueueName::new(queue)),
            key: key.to_owned(),
            arguments: [].into(),
        }
    };
    args.bind.iter().map(binding).collect()
}

fn declaration(exchange: &ExchangeRow) -> Value {
    json!({
        "type": exchange.kind,
        "durable": !exchange.is_transient,
        "auto_delete": exchange.is_auto_delete,
        "internal": exchange.is_internal,
        "arguments": exchange.arguments,
    })
}

pub(super) fn declare_step(
    target: Target<'_>,
    id: &str,
    vhost: &VhostName,
    exchange: &ExchangeRow,
) -> Step {
    let object = path(["exchanges", vhost.0.raw(), &exchange.name]);
    let name = Shown::new(&exchange.name);
    RequestStep {
        id: id.to_owned(),
        title: format!("declare the exchange {name}"),
        deadline: DEADLINE,
        request: Request::new(Method::Put, object.clone(), Some(declaration(exchange)))
            .needing(Right::Permission)
            .repeatable(),
        proof: Proof {
            goal: format!("{name} is a {} exchange", Shown::new(&exchange.kind)),
            path: format!("{object}?disable_stats=true"),
            expected: Expected::Present(fields(
                json!({ "type": exchange.kind, "arguments": exchange.arguments }),
            )),
        },
    }
    .at(target)
}

pub(super) fn delete_step(target: Target<'_>, id: &str, vhost: &VhostName, name: &str) -> Step {
    let object = path(["exchanges", vhost.0.raw(), name]);
    let name = Shown::new(name);
    RequestStep {
        id: id.to_owned(),
        title: format!("delete the exchange {name}"),
        deadline: DEADLINE,
        request: Request::delete(object.clone()).needing(Right::Permission),
        proof: Proof {
            goal: format!("vhost {vhost} has no exchange {name}"),
            path: format!("{object}?disable_stats=true"),
            expected: Expected::Absent([].into()),
        },
    }
    .at(target)
}

/// `the type topic, auto-delete, alternate-exchange=rest`.
fn describe(exchange: &ExchangeRow) -> Shown {
    let flags = [
        (exchange.is_transient, "transient"),
        (exchange.is_auto_delete, "auto-delete"),
        (exchange.is_internal, "internal"),
    ];
    let mut parts = vec![format!("the type {}", exchange.kind)];
    parts.extend(
        flags
            .iter()
            .filter(|(is_set, _)| *is_set)
            .map(|(_, word)| (*word).to_owned()),
    );
    parts.extend(pairs::written(&exchange.arguments));
    Shown::new(&parts.join(", "))
}

fn of_alternate(site: &VhostSite<'_>, new: &ExchangeRow) -> Option<Effect> {
    let other = Shown::new(new.arguments.get("alternate-exchange")?.as_str()?);
    Some(Effect::change(match site.report.exchange(other.raw()) {
        Some(_) => format!("what no binding takes goes to {other}"),
        None => format!("its alternate exchange {other} does not exist"),
    }))
}

pub(crate) fn declare(
    target: Target<'_>,
    args: &ExchangeArgs,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let name = Shown::new(&args.exchange);
    let mut site = own_exchange(target, &args.exchange)?;
    let new = ExchangeRow {
        name: args.exchange.clone(),
        kind: args.kind.clone(),
        arguments: site.arguments(&args.argument)?,
        ..ExchangeRow::default()
    };
    validate(&mut site, &declaration(&new))?;
    let bindings = declared_bindings(target.action);
    let mut effects = Vec::new();
    for binding in &bindings {
        site.require_queue(&QueueName(binding.to.name()))?;
        effects.push(Effect::change(format!(
            "{} will go to {}",
            messages(&new.kind, binding),
            binding.to.name()
        )));
        effects.extend(doubt(&new.kind, binding).map(Effect::change));
    }
    effects.extend(of_alternate(&site, &new));
    let mut edits = vec![Edit::DeclareExchange(new.clone())];
    edits.extend(bindings.into_iter().map(Edit::Bind));
    let (first, undo) = match site.report.exchange(&new.name) {
        None => (
            format!("vhost {} gets the {} exchange {name}", site.vhost, new.kind),
            Runbook::ExchangeDelete.with([("exchange", name.raw()), ("vhost", site.vhost.0.raw())]),
        ),
        Some(present) if declaration(present) != declaration(&new) => {
            let instead =
                "use another name, or delete it first; a policy can set alternate-exchange";
            return site
                .checks
                .refuse(format!("{name} exists with {}", describe(present)), instead);
        }
        Some(_) => match undo::from_edits(&site.vhost, edit::reversal(site.report, &edits)) {
            None => (format!("nothing: {name} exists already"), None),
            undo => (
                format!("{name} exists already, and gets the bindings that it lacks"),
                undo,
            ),
        },
    };
    effects.push(Effect::change(first).leading());
    Ok(site
        .edit(&edits, effects, Vec::new(), consent)?
        .undone_with(undo))
}

pub(crate) fn delete(target: Target<'_>, name: &str, consent: Consent) -> Result<Draft, Refusal> {
    let mut site = own_exchange(target, name)?;
    site.exchange(name)?;
    let own = Bound::Exchange(name.to_owned());
    let all = || site.report.bindings.iter();
    let bindings = all()
        .filter(|binding| binding.source == name || binding.to == own)
        .count();
    let served: BTreeSet<Shown> = all()
        .filter(|binding| binding.source == name)
        .map(|binding| binding.to.name())
        .into_set();
    let known = if site.topology.hidden_queues().is_empty() {
        ""
    } else {
        "at least "
    };
    let mut effects = vec![
        Effect::change(format!(
            "the exchange {} is deleted with {known}{}",
            own.name(),
            count(bindings, "binding")
        ))
        .leading(),
    ];
    effects.extend(
        (!served.is_empty()).then(|| Effect::change(format!("its routes to {} end", some(served)))),
    );
    let (mut steps, gap) = inbound_bindings::removal(&mut site, name, consent)?;
    effects.extend(gap);
    steps.push(delete_step(target, "delete", &site.vhost, name));
    let edits = [Edit::DeleteExchange(name.to_owned())];
    let undo = undo::from_edits(&site.vhost, edit::reversal(site.report, &edits));
    let draft = site
        .edit(&edits, effects, steps, consent)?
        .restorable(target.node);
    Ok(topic_permissions::complete(target, draft.undone_with(undo)))
}

fn validate(site: &mut VhostSite<'_>, body: &Value) -> Result<(), Refusal> {
    let listed = looked_up(site.target, &types())
        .unwrap_or_default()
        .iter()
        .flatten()
        .find_map(Value::as_array);
    let known: Option<BTreeSet<String>> = listed.map(|it| {
        it.iter()
            .filter_map(|it| Some(it.get("name")?.as_str()?.to_owned()))
            .into_set()
    });
    if let Err(rejection) = check_declaration(DefinitionsPart::Exchanges, body, None, known.clone())
    {
        return site.checks.refuse(
            rejection.to_string(),
            format!(
                "correct that; the types are {}",
                and(known.iter().flatten())
            ),
        );
    }
    Ok(())
}
