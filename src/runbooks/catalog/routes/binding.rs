//! `bind` and `unbind`.

use super::{
    ARGUMENTS, DEADLINE, EXCHANGE, KEY, VhostSite, WITH_ROUTES, complete_exchange, complete_queue,
    known_exchanges, rerouting, topic_permissions,
};
use crate::advice::undo;
use crate::arguments::Answers;
use crate::arguments::consent::{ACCEPT_LOSS, Consent};
use crate::catalog::policy::VHOST;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep, fields, looked_up, lookup};
use rmqtop_commands::broker::api::{encoded, path};
use rmqtop_commands::{Method, Request, Right};
use rmqtop_forecast::Edit;
use rmqtop_forecast::routing::route_change::edit;
use rmqtop_forecast::routing::route_trace::{exchange_called, exchange_label};
use rmqtop_model::definitions::policy::{can_be_addressed, given_name};
use rmqtop_model::definitions::vhost::is_built_in_type;
use rmqtop_model::messages::pairs;
use rmqtop_model::{BindingRow, Bound};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

const ARGS: &[Arg] = &[
    Arg {
        help: "the exchange that the messages come from",
        hints: known_exchanges,
        ..EXCHANGE
    },
    Arg {
        key: "to",
        takes: Takes::Text(|text| fault(given_name(text, "a queue"))),
        value: "QUEUE",
        label: "to queue",
        help: "the queue that gets them",
        completes: complete_queue,
        ..OPTION
    },
    Arg {
        key: "to-exchange",
        place: Place::Option,
        label: "or to exchange",
        help: "the exchange that gets them",
        completes: complete_exchange,
        ..EXCHANGE
    },
    Arg {
        help: "the routing key; a topic exchange takes * for one word and # for any number",
        ..KEY
    },
    Arg {
        help: "for a headers exchange, the headers to match, and x-match=all or any",
        ..ARGUMENTS
    },
    VHOST,
    ACCEPT_LOSS,
];

const NEEDS: Requirements = Requirements {
    follow_ups,
    permissions: &[Permission::Write, Permission::Read],
    ..WITH_ROUTES
};

pub(crate) static BIND: RunbookSpec = RunbookSpec {
    name: "bind",
    known_as: &["queue_bind", "add_binding"],
    group: Group::Routes,
    words: "bind a queue or an exchange to an exchange",
    args: ARGS,
    make: Some(|given| with_one_destination(&BIND, given)),
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: NEEDS,
    ..USUAL
};

pub(crate) static UNBIND: RunbookSpec = RunbookSpec {
    name: "unbind",
    known_as: &["queue_unbind", "delete_binding"],
    group: Group::Routes,
    words: "remove a binding",
    details: "The plan says where its messages go afterwards.",
    args: ARGS,
    make: Some(|given| with_one_destination(&UNBIND, given)),
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    requires: NEEDS,
    ..USUAL
};

fn with_one_destination(spec: &RunbookSpec, given: &Answers) -> Result<Action, Fault> {
    let action = spec.plain_action(given)?;
    if given.has("to") == given.has("to-exchange") {
        return Err(Fault::new("to", "give either --to or --to-exchange"));
    }
    Ok(action)
}

/// The arguments of `bind` and `unbind`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BindingArgs {
    pub(crate) vhost: VhostName,
    #[serde(default)]
    argument: Vec<String>,
    pub(crate) exchange: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    to: Option<QueueName>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    to_exchange: Option<String>,
}

fn follow_ups(asked: Asked<'_>) -> Vec<Fact> {
    let (Action::Bind(args) | Action::Unbind(args)) = asked.action else {
        return Vec::new();
    };
    let between = listed(&args.vhost, &args.exchange, &args.destination());
    let mut facts = vec![Fact::Details(between)];
    facts.extend(rerouting::traffic(asked));
    facts
}

impl BindingArgs {
    fn destination(&self) -> Bound {
        if let Some(queue) = &self.to {
            return Bound::Queue(queue.clone());
        }
        let exchange = self.to_exchange.as_deref().unwrap_or_default();
        Bound::Exchange(exchange_called(exchange).to_owned())
    }
}

/// `messages to shop with order.*`.
pub(super) fn messages(kind: &str, binding: &BindingRow) -> String {
    let source = exchange_label(&binding.source);
    let condition = match kind {
        "direct" | "topic" if binding.key.is_empty() => "an empty key".to_owned(),
        "direct" | "topic" => binding.key.clone(),
        "fanout" => String::new(),
        "headers" if binding.match_mode().starts_with("any") => {
            match pairs::written(binding.matched_headers()).as_slice() {
                [] => return format!("no messages to {source}"),
                headers => headers.join(" or "),
            }
        }
        "headers" => pairs::written(binding.matched_headers()).join(" and "),
        "x-delayed-message" => binding.condition(),
        // The key may be a weight, or mean nothing.
        _ => return format!("some messages to {source}"),
    };
    if condition.is_empty() {
        format!("all messages to {source}")
    } else {
        format!("messages to {source} with {}", Shown::new(&condition))
    }
}

/// The page that lists the bindings between two objects.
fn page(vhost: &VhostName, source: &str, to: &Bound) -> String {
    let kind = if matches!(to, Bound::Queue(_)) {
        "q"
    } else {
        "e"
    };
    path([
        "bindings",
        vhost.0.raw(),
        "e",
        source,
        kind,
        to.name().raw(),
    ])
}

pub(super) fn listed(vhost: &VhostName, source: &str, to: &Bound) -> Subject {
    lookup(
        &page(vhost, source, to),
        &["routing_key", "arguments", "properties_key"],
    )
}

fn identity(binding: &BindingRow) -> Value {
    json!({ "routing_key": binding.key, "arguments": binding.arguments })
}

fn requested<'a>(
    target: Target<'a>,
    args: &BindingArgs,
) -> Result<(VhostSite<'a>, BindingRow), Refusal> {
    let source = exchange_called(&args.exchange);
    let to = args.destination();
    if source.is_empty() || to == Bound::Exchange(String::new()) {
        let reason = "the default exchange takes no bindings: it reaches every queue by its name";
        return Checks::new(target.action)
            .refuse(reason, "name another exchange, such as amq.direct");
    }
    let mut site = VhostSite::of(target, &[source, to.name().raw()])?;
    site.exchange(source)?;
    match &to {
        Bound::Queue(queue) => drop(site.require_queue(queue)?),
        Bound::Exchange(exchange) => site.exchange(exchange).map(|_row| ())?,
    }
    let key = args.key.clone().unwrap_or_default();
    let arguments = site.arguments(&args.argument)?;
    Ok((
        site,
        BindingRow {
            source: source.to_owned(),
            to,
            key,
            arguments,
        },
    ))
}

/// The same binding as an action of `runbook`.
fn as_action(runbook: Runbook, vhost: &VhostName, binding: &BindingRow) -> Option<Action> {
    let (to, arguments) = (binding.to.name(), pairs::written(&binding.arguments));
    let option = if matches!(binding.to, Bound::Queue(_)) {
        "to"
    } else {
        "to-exchange"
    };
    let answers = [
        ("exchange", binding.source.as_str()),
        (option, to.raw()),
        ("key", &binding.key),
        ("vhost", vhost.0.raw()),
    ];
    runbook.with(
        answers
            .into_iter()
            .chain(arguments.iter().map(|it| ("argument", it.as_str()))),
    )
}

pub(crate) fn bind_step(
    target: Target<'_>,
    id: &str,
    vhost: &VhostName,
    binding: &BindingRow,
) -> Step {
    let (page, source, to) = (
        page(vhost, &binding.source, &binding.to),
        exchange_label(&binding.source),
        binding.to.name(),
    );
    RequestStep {
        id: id.to_owned(),
        title: format!("bind {to} to {source}"),
        deadline: DEADLINE,
        request: Request::new(Method::Post, page.clone(), Some(identity(binding)))
            .needing(Right::Permission)
            .repeatable(),
        proof: Proof {
            goal: format!("{source} has the binding to {to}"),
            path: page,
            expected: Expected::Present(fields(identity(binding))),
        },
    }
    .at(target)
}

/// A likely mistake.
pub(super) fn doubt(kind: &str, binding: &BindingRow) -> Option<&'static str> {
    let is_glued = |word: &str| word.len() > 1 && word.contains(['*', '#']);
    let names_headers = binding.arguments.keys().any(|it| it != "x-match");
    Some(match kind {
        "direct" if binding.key.contains(['*', '#']) => "a direct exchange takes * and # literally",
        "topic" if binding.key.split('.').any(is_glued) => {
            "* and # only stand for whole words between dots"
        }
        "fanout" if !binding.key.is_empty() => "a fanout exchange ignores the key",
        "headers" if !binding.key.is_empty() && !names_headers => {
            "a headers exchange ignores the key; --argument names headers"
        }
        "headers"
            if binding.matched_headers().count()
                < binding
                    .arguments
                    .keys()
                    .filter(|name| *name != "x-match")
                    .count() =>
        {
            "header names that begin with x- are ignored, unless x-match is all-with-x or any-with-x (from 3.10)"
        }
        "direct" | "topic" | "fanout" if !binding.arguments.is_empty() => {
            "only a headers exchange reads the arguments"
        }
        _ => return None,
    })
}

/// Exchanges that share their messages out do that anew whenever their bindings change.
fn redistribution(kind: &str) -> Option<Effect> {
    (!is_built_in_type(kind) && kind != "x-delayed-message").then(|| {
        Effect::change(format!(
            "this is an exchange of the type {}: messages may then reach other queues than before",
            Shown::new(kind)
        ))
    })
}

pub(crate) fn bind(
    target: Target<'_>,
    args: &BindingArgs,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let (mut site, binding) = requested(target, args)?;
    let kind = site.exchange(&binding.source)?.kind.as_str();
    let these = messages(kind, &binding);
    let to = binding.to.name();
    let first = if site.report.bindings.contains(&binding) {
        format!("nothing: {these} go to {to} already")
    } else {
        format!("{these} will go to {to}")
    };
    let mut effects = vec![Effect::change(first).leading()];
    effects.extend(redistribution(kind));
    effects.extend(doubt(kind, &binding).map(Effect::change));
    let edits = [Edit::Bind(binding)];
    let undo = way_back(&site, &edits);
    Ok(site
        .edit(&edits, effects, Vec::new(), consent)?
        .undone_with(undo))
}

/// The opposite runbook, unless an auto-delete exchange must come back too.
fn way_back(site: &VhostSite<'_>, edits: &[Edit]) -> Option<Action> {
    let reversal = edit::reversal(site.report, edits);
    match reversal.as_slice() {
        [Edit::Bind(binding)] => as_action(Runbook::Bind, &site.vhost, binding),
        [Edit::Unbind(binding)] => as_action(Runbook::Unbind, &site.vhost, binding),
        _ => undo::from_edits(&site.vhost, reversal),
    }
}

/// The binding that is meant. Its arguments may be left out if no other has its key.
fn existing<'a>(site: &mut VhostSite<'a>, wanted: &BindingRow) -> Result<&'a BindingRow, Refusal> {
    let between: Vec<&BindingRow> = site
        .report
        .bindings
        .iter()
        .filter(|it| it.source == wanted.source && it.to == wanted.to)
        .collect();
    let keyed: Vec<&BindingRow> = between
        .iter()
        .copied()
        .filter(|it| it.key == wanted.key)
        .collect();
    match (keyed.iter().find(|it| **it == wanted), keyed.as_slice()) {
        (Some(found), _) => Ok(found),
        (None, [only]) if wanted.arguments.is_empty() => Ok(only),
        (None, _) => {
            let (source, to) = (exchange_label(&wanted.source), wanted.to.name());
            let commands = between
                .iter()
                .filter_map(|it| as_action(Runbook::Unbind, &site.vhost, it));
            let instead = if between.is_empty() {
                format!(
                    "{} shows them",
                    site.target.model.aim.quoted(Rmqtop::List("bindings"))
                )
            } else {
                format!("name one that exists: {}", some(commands))
            };
            site.checks
                .refuse(format!("{source} has no such binding to {to}"), instead)
        }
    }
}

pub(crate) fn unbind(
    target: Target<'_>,
    args: &BindingArgs,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let (mut site, wanted) = requested(target, args)?;
    let binding = existing(&mut site, &wanted)?;
    let steps = vec![unbind_step(&mut site, binding)?];
    let kind = site.exchange(&binding.source)?.kind.as_str();
    let these = messages(kind, binding);
    let first = Effect::change(format!(
        "the binding that sends {these} to {} is removed",
        binding.to.name()
    ))
    .leading();
    let mut effects = vec![first];
    effects.extend(redistribution(kind));
    let edits = [Edit::Unbind(binding.clone())];
    let undo = way_back(&site, &edits);
    let copies =
        Vec::from_iter(matches!(undo, Some(Action::RunUndo(_))).then(|| target.node.clone()));
    let draft = site.edit(&edits, effects, steps, consent)?.copying(copies);
    Ok(topic_permissions::complete(target, draft.undone_with(undo)))
}

pub(super) fn unbind_step(site: &mut VhostSite<'_>, binding: &BindingRow) -> Result<Step, Refusal> {
    let rows = looked_up(
        site.target,
        &listed(&site.vhost, &binding.source, &binding.to),
    )
    .map_err(|why| site.checks.refused(why))?;
    let own = [json!(binding.key), json!(binding.arguments)];
    let name = rows
        .iter()
        .find(|it| it.starts_with(&own))
        .and_then(|it| it.last()?.as_str());
    let Some(name) = name.filter(|it| can_be_addressed(it)) else {
        return site.checks.refuse(
            "the management API has no URL for this binding",
            "remove it with a client",
        );
    };
    let (page, source, to) = (
        page(&site.vhost, &binding.source, &binding.to),
        exchange_label(&binding.source),
        binding.to.name(),
    );
    let step = RequestStep {
        id: "unbind".to_owned(),
        title: format!("unbind {to} from {source}"),
        deadline: DEADLINE,
        request: Request::delete(format!("{page}/{}", encoded(name))).needing(Right::Permission),
        proof: Proof {
            goal: format!("{source} no longer has the binding to {to}"),
            path: page,
            expected: Expected::Absent(fields(identity(binding))),
        },
    };
    Ok(step.at(site.target))
}
