//! `queue-declare`, and what `queue-redeclare` shares with it.

use super::{ARGUMENTS, DEADLINE, VhostSite, WITH_ROUTES};
use crate::arguments::consent::Consent;
use crate::catalog::messages::queue_names::QUEUE;
use crate::catalog::policy::VHOST;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep};
use rmqtop_commands::broker::api::path;
use rmqtop_commands::{Method, Request, Right};
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Alteration, Edit, Policies, Queue, QueueDeclaration};
use rmqtop_model::definitions::policy::keys::KEYS;
use rmqtop_model::definitions::{check_declaration, is_queue_argument};
use rmqtop_model::messages::pairs;
use rmqtop_model::text::words::nearest;
use rmqtop_model::{DefinitionsPart, Keys, QueueKind, Resource, Support};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(crate) const TYPE: &str = "x-queue-type";

pub(crate) static DECLARE: RunbookSpec = RunbookSpec {
    name: "queue-declare",
    known_as: &["declare_queue"],
    group: Group::Routes,
    words: "declare a durable queue",
    args: &[
        Arg {
            help: "its name",
            ask: None,
            ..QUEUE
        },
        Arg {
            key: "type",
            takes: Takes::OneOf(&[
                ("quorum", "replicated"),
                ("classic", "on one member"),
                ("stream", "replicated, and keeps what was read"),
            ]),
            value: "TYPE",
            help: "by default, that of the virtual host",
            ..OPTION
        },
        Arg {
            help: "such as x-max-length=1000; only a policy can change them later without moving the messages",
            ..ARGUMENTS
        },
        VHOST,
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        follow_ups: |_| vec![Fact::Details(Subject::Resources(Resource::Vhosts))],
        permissions: &[Permission::Configure],
        ..WITH_ROUTES
    },
    ..USUAL
};

pub(crate) fn without_type(arguments: &Keys) -> Keys {
    let mut rest = arguments.clone();
    rest.remove(TYPE);
    rest
}

/// Refuses what the broker would refuse, and a mistyped name among `new`, which it would ignore.
pub(crate) fn validate(
    site: &mut VhostSite<'_>,
    arguments: &Keys,
    new: &Keys,
) -> Result<(), Refusal> {
    let version = site.target.model.capability(site.target.now).version;
    let known: Vec<String> = KEYS
        .iter()
        .map(|it| format!("x-{}", it.name))
        .chain(["x-max-priority", "x-single-active-consumer"].map(str::to_owned))
        .collect();
    for name in new
        .keys()
        .filter(|it| !is_queue_argument(it, version.as_ref()))
    {
        let known = known
            .iter()
            .map(String::as_str)
            .filter(|it| is_queue_argument(it, version.as_ref()));
        if let Some(meant) = nearest(name, known) {
            return site.checks.refuse(
                format!("the broker would ignore the argument {}", Shown::new(name)),
                format!("did you mean {meant}?"),
            );
        }
    }
    let row = json!({ "durable": true, "auto_delete": false, "arguments": arguments });
    check_declaration(DefinitionsPart::Queues, &row, version.as_ref(), None).or_else(|rejection| {
        site.checks
            .refuse(rejection.to_string(), "correct the arguments")
    })
}

/// The queue has these arguments, and none of those in `absent`.
pub(crate) fn proof(
    (vhost, name): (&VhostName, &QueueName),
    arguments: &Keys,
    absent: &Keys,
) -> Proof {
    let pointer = |key: &str| format!("/arguments/{}", key.replace('~', "~0").replace('/', "~1"));
    let absent = absent
        .keys()
        .filter(|it| *it != TYPE)
        .map(|key| (pointer(key), Value::Null));
    let present = arguments.iter().map(|(key, value)| {
        (
            if key == TYPE {
                "/type".to_owned()
            } else {
                pointer(key)
            },
            value.clone(),
        )
    });
    Proof {
        goal: format!("{name} exists with these arguments"),
        path: format!(
            "{}?disable_stats=true",
            path(["queues", vhost.0.raw(), name.0.raw()])
        ),
        expected: Expected::Present(absent.chain(present).into_map()),
    }
}

pub(crate) fn step(
    target: Target<'_>,
    (vhost, name): (&VhostName, &QueueName),
    arguments: &Keys,
) -> Step {
    declaration_step(target, &QueueDeclaration::durable(vhost, name, arguments))
}

pub(super) fn declaration_step(target: Target<'_>, queue: &QueueDeclaration) -> Step {
    let QueueDeclaration {
        vhost,
        name,
        arguments,
        ..
    } = queue;
    let mut body = json!({ "durable": !queue.is_transient, "auto_delete": queue.is_auto_delete, "arguments": arguments });
    if let Some((fields, node)) = body.as_object_mut().zip(queue.node.as_ref()) {
        fields.insert("node".to_owned(), node.as_str().into());
    }
    RequestStep {
        id: "declare".to_owned(),
        title: format!("declare the queue {name}"),
        deadline: DEADLINE,
        request: Request::new(
            Method::Put,
            path(["queues", vhost.0.raw(), name.0.raw()]),
            Some(body),
        )
        .needing(Right::Permission)
        .repeatable(),
        proof: proof((vhost, name), arguments, &Keys::new()),
    }
    .at(target)
}

/// What other arguments do to the routes through a queue, and which of them a policy overrides.
pub(crate) fn redeclared(site: &VhostSite<'_>, queue: &Queue) -> Vec<Effect> {
    let edit = Edit::DeclareQueue(QueueDeclaration::durable(
        &site.vhost,
        queue.name(),
        queue.arguments(),
    ));
    [
        site.outlook(Alteration::Edits(&[edit])).effects,
        of_policies(site, queue),
    ]
    .concat()
}

/// The arguments of `queue-declare`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeclareArgs {
    pub(crate) vhost: VhostName,
    pub(crate) queue: QueueName,
    #[serde(default)]
    argument: Vec<String>,
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    kind: Option<String>,
}

pub(crate) fn type_name(kind: QueueKind) -> &'static str {
    match kind {
        QueueKind::Classic => "classic",
        QueueKind::Quorum => "quorum",
        QueueKind::Stream => "stream",
    }
}

pub(crate) fn plan(
    target: Target<'_>,
    args: &DeclareArgs,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let name = &args.queue;
    let model = target.model;
    let mut site = VhostSite::of(target, &[name.0.raw()])?;
    let mut arguments = site.arguments(&args.argument)?;
    if let Some(kind) = args.kind.as_deref()
        && arguments
            .insert(TYPE.to_owned(), kind.into())
            .is_some_and(|it| it != kind)
    {
        return site
            .checks
            .refuse("--type and x-queue-type differ", "give one of them");
    }
    if let Some(present) = site.topology.queue(name).cloned() {
        return existing(site, &present, &arguments);
    } else if name.0.raw().starts_with("amq.") {
        return site.checks.refuse(
            "names that begin with amq. belong to the broker",
            "use another name",
        );
    }
    let listed = model
        .listed_words(Resource::Vhosts, ["vhost", "queue_type"])
        .into_iter()
        .flatten();
    let usual = listed.into_iter().find(|[vhost, kind]| {
        *vhost == site.vhost.0.raw() && ["quorum", "stream", "classic"].contains(kind)
    });
    arguments.extend(
        usual
            .filter(|_| !arguments.contains_key(TYPE))
            .map(|[_, kind]| (TYPE.to_owned(), kind.into())),
    );
    validate(&mut site, &arguments, &arguments)?;
    let (kind, words) = match arguments.get(TYPE).and_then(Value::as_str) {
        Some("quorum") => (QueueType::Quorum, "the quorum queue"),
        Some("stream") => (QueueType::Stream, "the stream"),
        Some(_) => (QueueType::Classic, "the classic queue"),
        None => (QueueType::Classic, "a queue of the broker's default type,"),
    };
    let id = (&site.vhost, name);
    let queue = topology::new_queue(model, id, kind, arguments.clone(), target.now);
    let mut effects = vec![
        Effect::change(format!("vhost {} gets {words} {name}", site.vhost)).leading(),
        Effect::change("until it is bound, only the default exchange reaches it, by its name"),
    ];
    effects.extend(of_policies(&site, &queue));
    let undo = Runbook::QueueDelete.with([
        ("queues", name.0.raw()),
        ("vhost", site.vhost.0.raw()),
        ("if-empty", "if-empty"),
    ]);
    let edit = Edit::DeclareQueue(QueueDeclaration::durable(&site.vhost, name, &arguments));
    Ok(site
        .edit(&[edit], effects, Vec::new(), consent)?
        .undone_with(undo))
}

fn existing(mut site: VhostSite<'_>, present: &Queue, arguments: &Keys) -> Result<Draft, Refusal> {
    let (name, kind, own) = (
        present.name(),
        type_name(present.settings.kind),
        without_type(present.arguments()),
    );
    let has_type = arguments.get(TYPE).is_none_or(|it| it == kind);
    let flags = [
        (
            present.row.durable.map(|is_durable| !is_durable),
            "transient ",
        ),
        (present.row.exclusive, "exclusive "),
        (present.auto_delete, "auto-delete "),
    ];
    let flags: String = flags
        .iter()
        .filter(|(is_set, _)| *is_set == Some(true))
        .map(|(_, word)| *word)
        .collect();
    if has_type && own == without_type(arguments) && flags.is_empty() {
        let steps = vec![step(site.target, (&site.vhost, name), arguments)];
        return site.plan(
            vec![Effect::change(format!("nothing: {name} exists already")).leading()],
            steps,
        );
    }
    let has = if own.is_empty() {
        "no arguments".into()
    } else {
        Shown::new(&pairs::written(&own).join(" "))
    };
    let article = if flags.starts_with(['a', 'e']) {
        "an"
    } else {
        "a"
    };
    let instead = if !flags.is_empty() {
        "use another name, or delete it first".into()
    } else if has_type {
        advice!(
            "{} changes its arguments, and a policy most of their effects",
            Runbook::QueueRedeclare.named()
        )
    } else {
        advice!(
            "{} turns a classic queue into a quorum queue",
            Runbook::QuorumMigrate.named()
        )
    };
    site.checks.refuse(
        format!("{name} exists as {article} {flags}{kind} queue with {has}"),
        instead,
    )
}

fn of_policies(site: &VhostSite<'_>, queue: &Queue) -> Vec<Effect> {
    let Target { model, now, .. } = site.target;
    let policies = Policies::of(
        model.policies.last().map_or(&[], Vec::as_slice),
        &site.vhost,
        Support::of(model, now),
    );
    let operators = Policies::of_operators(model, &site.vhost, now);
    let layers = [("policy", &policies), ("operator policy", &operators)];
    let rules: Vec<_> = layers
        .iter()
        .flat_map(|(layer, all)| {
            all.candidates(&queue.row)
                .into_iter()
                .flatten()
                .map(move |rule| (layer, rule))
        })
        .collect();
    let lowered = [
        "max-length",
        "max-length-bytes",
        "message-ttl",
        "expires",
        "delivery-limit",
    ]
    .into_iter()
    .filter_map(|key| {
        let own = queue.arguments().get(&format!("x-{key}"))?.as_u64()?;
        let limits = rules.iter().filter_map(|(layer, rule)| {
            Some((
                rule.definition.keys().get(key)?.as_u64()?,
                layer,
                &rule.name,
            ))
        });
        let (limit, layer, name) = limits.min().filter(|(limit, ..)| *limit < own)?;
        Some(Effect::change(format!(
            "its effective {key} is {limit}, not {own}: the {layer} {name} sets that"
        )))
    });
    let given = rules.iter().map(|(layer, rule)| {
        Effect::change(format!(
            "the {layer} {} gives it {}",
            rule.name,
            Shown::new(rule.definition.as_str())
        ))
    });
    lowered.chain(given).collect()
}
