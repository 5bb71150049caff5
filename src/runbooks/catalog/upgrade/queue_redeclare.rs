//! `queue-redeclare`: gives a queue other arguments. A working queue goes through the mover of a migration; a crashed one
//! can only be deleted and declared.

use super::migration_queues::{MigratedQueues, markers};
use super::quorum_migrate::{NEEDS, PAUSE_CLIENTS, check_cluster, pause_of, replace};
use crate::arguments::consent::{self, ACCEPT_LOSS, Consent};
use crate::catalog::messages::amqp_access::{placement, reaches_target};
use crate::catalog::messages::queue_names::QUEUE;
use crate::catalog::policy::{VHOST_OF_CHOICE, asks};
use crate::catalog::routes::binding::bind_step;
use crate::catalog::routes::queue_declare::{self, TYPE, type_name, without_type};
use crate::catalog::routes::{ARGUMENTS, DEADLINE, VhostSite};
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, fields};
use rmqtop_commands::ApiCall;
use rmqtop_commands::broker::api::path;
use rmqtop_forecast::Queue;
use rmqtop_forecast::migration::readiness;
use rmqtop_forecast::routing::topology;
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::messages::pairs;
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::queues::migration::holding;
use rmqtop_model::{Bound, Keys, QueueKind};
use serde::{Deserialize, Serialize};

pub(crate) static REDECLARE: RunbookSpec = RunbookSpec {
    name: "queue-redeclare",
    group: Group::Upgrades,
    words: "change a queue's arguments, keeping its messages",
    details: "Its bindings, its type and its other arguments stay. A crashed queue is replaced by an empty one, with --accept-loss.",
    args: &[
        QUEUE,
        Arg {
            label: "set",
            help: "the arguments to add or change, such as x-max-length=1000",
            ..ARGUMENTS
        },
        Arg {
            key: "without",
            place: Place::Options,
            takes: Takes::Text(|text| fault(given_name(text, "an argument"))),
            value: "K",
            label: "remove",
            help: "the arguments to remove",
            ..OPTION
        },
        VHOST_OF_CHOICE,
        PAUSE_CLIENTS,
        ACCEPT_LOSS,
    ],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    patience: Duration::from_secs(20),
    requires: Requirements {
        looks_into: |action| {
            let Action::QueueRedeclare(args) = action else {
                return Vec::new();
            };
            vec![
                Subject::queue(&args.vhost, &args.queue),
                Subject::Vhost(args.vhost.clone()),
            ]
        },
        follow_ups: |asked| vec![Fact::Declarations(asked.action.vhost().cloned())],
        ..NEEDS
    },
    ..USUAL
};

/// The arguments of `queue-redeclare`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedeclareArgs {
    pub(crate) vhost: VhostName,
    pub(crate) queue: QueueName,
    #[serde(default)]
    argument: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pause: Option<Shown>,
    #[serde(default)]
    without: Vec<String>,
}

fn new_arguments(
    site: &mut VhostSite<'_>,
    args: &RedeclareArgs,
    queue: &Queue,
) -> Result<Keys, Refusal> {
    let (name, kind, set) = (
        queue.name(),
        type_name(queue.settings.kind),
        site.arguments(&args.argument)?,
    );
    if set.get(TYPE).is_some_and(|it| it != kind) || args.without.iter().any(|key| key == TYPE) {
        return site.checks.refuse(
            format!("{name} keeps its type"),
            advice!(
                "{} turns a classic queue into a quorum queue",
                Runbook::QuorumMigrate.named()
            ),
        );
    }
    let mut arguments = queue.arguments().clone();
    if let Some(absent) = args
        .without
        .iter()
        .flat_map(|it| it.split(' '))
        .find(|it| arguments.remove(*it).is_none())
    {
        return site.checks.refuse(
            format!("{name} has no argument {}", Shown::new(absent)),
            advice!(
                "its details show them; what a policy sets is changed with {}",
                Runbook::PolicySet.named()
            ),
        );
    }
    arguments.extend(set.clone());
    arguments.insert(TYPE.to_owned(), kind.into());
    queue_declare::validate(site, &arguments, &set)?;
    Ok(arguments)
}

/// The arguments of `to` that `from` lacks or has otherwise, and those that only `from` has.
fn difference(from: &Keys, to: &Keys) -> (Vec<String>, Vec<String>) {
    let (from, to) = (without_type(from), without_type(to));
    let set = pairs::written(
        to.iter()
            .filter(|(name, value)| from.get(*name) != Some(value)),
    );
    (
        set,
        from.into_keys().filter(|it| !to.contains_key(it)).collect(),
    )
}

pub(crate) fn plan(
    target: Target<'_>,
    args: &RedeclareArgs,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let name = args.queue.clone();
    // A classic queue is created on the member through which it is declared.
    let home = home(target.model, &args.vhost, &name);
    let target = Asked::from(target).among(home).unwrap_or(target);
    let mut site = VhostSite::of(target, &[name.0.raw()])?;
    if let Some(marker) = markers(&site.topology).first() {
        return site.checks.refuse(
            format!("the run {} has not finished moving queues", marker.run),
            target.model.aim.bare(Rmqtop::resume(&marker.run)),
        );
    }
    let old = site.require_queue(&name)?;
    let arguments = new_arguments(&mut site, args, &old)?;
    let (set, removed) = difference(old.arguments(), &arguments);
    if is_unavailable(&old.row) {
        return crashed(site, &old, &arguments, consent);
    } else if old.settings.kind == QueueKind::Stream {
        return site.checks.refuse(
            format!("{name} is a stream, whose messages cannot be moved"),
            advice!(
                "a policy changes its retention: {}",
                Runbook::PolicySet.named()
            ),
        );
    } else if site.topology.queue(&holding(&name)).is_some() {
        return site.checks.refuse(
            format!("{} is left from an unfinished run", holding(&name)),
            advice!(
                "move its messages back with {}, and delete it",
                Runbook::QueueMove.named()
            ),
        );
    } else if set.is_empty() && removed.is_empty() {
        return site.plan(
            vec![Effect::change(format!("nothing: {name} has these arguments already")).leading()],
            Vec::new(),
        );
    }
    moved(site, args, &old, &arguments, consent)
}

/// The member of a classic queue.
fn home<'m>(model: &'m Model, vhost: &VhostName, name: &QueueName) -> Option<&'m NodeName> {
    let facts = placement(model, vhost, name)?;
    let is_classic = matches!(facts.queue_type, Some(QueueType::Classic) | None);
    facts.leader.as_ref().filter(|_| is_classic)
}

/// Whether an argument or a policy lets the broker choose the member.
fn has_locator(old: &Queue, arguments: &Keys) -> bool {
    let definition = old.row.effective.as_ref();
    let policy: Keys = definition
        .and_then(|json| serde_json::from_str(json.raw()).ok())
        .unwrap_or_default();
    ["queue-master-locator", "queue-leader-locator"]
        .into_iter()
        .flat_map(|key| [policy.get(key), arguments.get(&format!("x-{key}"))])
        .flatten()
        .any(|locator| locator != "client-local")
}

/// Where the new queue will live.
fn relocation(site: &VhostSite<'_>, old: &Queue, arguments: &Keys) -> Option<Effect> {
    let target = site.target;
    let name = old.name();
    if target.model.members().len() == 1 {
        return None;
    }
    Some(Effect::change(
        match home(target.model, &site.vhost, name) {
            None => format!("the broker chooses the members and the leader of {name} anew"),
            Some(home) if has_locator(old, arguments) => {
                format!("{name} may leave {home}: its queue locator chooses the member")
            }
            Some(home) if !reaches_target(target) => {
                format!("{name} may leave {home}: rmqtop's address can lead to another member")
            }
            Some(home) if home != target.node => format!(
                "{name} moves to {}, because rmqtop cannot run commands on {home}",
                target.node
            ),
            Some(home) => {
                format!("{name} stays on {home}, unless rabbitmq.conf sets a queue locator")
            }
        },
    ))
}

fn crashed(
    mut site: VhostSite<'_>,
    old: &Queue,
    arguments: &Keys,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let (target, name, vhost) = (site.target, old.name(), site.vhost.clone());
    let home = home(target.model, &vhost, name)
        .filter(|node| target.model.node(node, target.now).state == NodeState::Running);
    let Some(home) =
        home.filter(|_| old.row.durable != Some(false) && old.auto_delete != Some(true))
    else {
        return site.checks.refuse(
            format!("{name} is down"),
            aiming(site.target.model, "bring back its members first"),
        );
    };
    let answer = no(format!(
        "{name} has crashed, and replacing it deletes its messages; their count is not known"
    ));
    consent::weigh(
        &mut site.checks,
        &NO_SIDE_LOSS,
        answer.instead(advice!(
            "first try: {}",
            Runbook::RestartApp
                .command()
                .word(home)
                .bare(&site.target.model.aim)
        )),
        consent,
    );
    let delete = delete_step(target, &vhost, old);
    let bindings = site
        .report
        .bindings
        .iter()
        .filter(|it| it.to == Bound::Queue(name.clone()));
    let bindings = bindings
        .zip(1..)
        .map(|(it, number): (_, usize)| bind_step(target, &format!("bind-{number}"), &vhost, it));
    let steps: Vec<Step> = [
        delete,
        queue_declare::step(target, (&vhost, name), arguments),
    ]
    .into_iter()
    .chain(bindings)
    .collect();
    let first = format!(
        "{name} is replaced by an empty queue with {}; how many messages are lost is not known",
        count(steps.len() - 2, "binding")
    );
    let mut effects = vec![Effect::loss(first).leading()];
    effects.extend(relocation(&site, old, arguments));
    Ok(site
        .plan(effects, steps)?
        .copying(vec![target.node.clone()]))
}

fn effects(old: &Queue, arguments: &Keys) -> [Effect; 2] {
    let (name, load) = (old.name(), old.contents().all());
    let (set, removed) = difference(old.arguments(), arguments);
    let changes = set
        .iter()
        .map(|it| format!("gets {it}"))
        .chain(removed.iter().map(|it| format!("loses {it}")));
    let messages = load
        .messages
        .map_or_else(|| "its messages".to_owned(), |it| count(it, "message"));
    let first = Effect::change(format!(
        "{name} {}; its bindings and {messages} stay",
        Shown::new(&and(changes))
    ))
    .leading();
    [
        first,
        Effect::interruption(
            "a client that still declares it with the old arguments is refused from then on",
        ),
    ]
}

fn moved(
    mut site: VhostSite<'_>,
    args: &RedeclareArgs,
    old: &Queue,
    arguments: &Keys,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let (target, name) = (site.target, old.name());
    let Target { model, now, .. } = target;
    check_cluster(target, &mut site.checks)?;
    let new = topology::new_queue(
        model,
        (&site.vhost, name),
        old.row.queue_type.clone().unwrap_or(QueueType::Classic),
        arguments.clone(),
        now,
    );
    let candidate = readiness::redeclaration(model, &site.topology, (old, &new), now)
        .map_err(|why| site.checks.refused(why))?;
    if let Some(obstacle) = candidate.conversion.obstacles.first() {
        return site.checks.refuse(
            format!("{name} cannot be declared again: {obstacle}"),
            advice!(
                "remove that obstacle, or use a policy: {}",
                Runbook::PolicySet.named()
            ),
        );
    }
    let load = old.contents().all();
    let outcome = site.topology.publish_into(&new, load);
    let harm = consent::answer(
        outcome.losses().filter(|_| load.messages != Some(0)),
        "the new arguments drop no message".to_owned(),
        "let its consumers empty it first",
    );
    let place = (&site.vhost, &site.topology);
    let pause =
        pause_of(target, place, args.pause.as_ref()).map_err(|why| site.checks.refused(why))?;
    let forecast = queue_declare::redeclared(&site, &new);
    let relocation = relocation(&site, old, arguments);
    let mut draft = replace(
        target,
        site.checks,
        place,
        (MigratedQueues::redeclaring(candidate), pause),
        (vec![harm], consent),
    )?;
    let proof = queue_declare::proof((&site.vhost, name), arguments, old.arguments()).question();
    for step in draft
        .plan
        .steps
        .iter_mut()
        .filter(|it| it.migrates().is_some())
    {
        step.already.push(proof.clone());
        step.after.push(proof.clone());
    }
    draft
        .plan
        .effects
        .extend(effects(old, arguments).into_iter().chain(forecast));
    draft.plan.effects.extend(relocation);
    Ok(draft.undone_with(way_back(args, old, arguments)))
}

fn way_back(args: &RedeclareArgs, old: &Queue, arguments: &Keys) -> Option<Action> {
    let (set, removed) = difference(arguments, old.arguments());
    let back = set
        .iter()
        .map(|it| ("argument", it.as_str()))
        .chain(removed.iter().map(|it| ("without", it.as_str())));
    let own = [
        ("queue", old.name().0.raw()),
        ("vhost", args.vhost.0.raw()),
        ("pause-clients", args.pause.as_ref().map_or("", Shown::raw)),
    ];
    Runbook::QueueRedeclare.with(own.into_iter().chain(back))
}

fn delete_step(target: Target<'_>, vhost: &VhostName, old: &Queue) -> Step {
    let name = old.name();
    let call = ApiCall::DeleteQueue {
        vhost: vhost.clone(),
        queue: name.clone(),
        only: Vec::new(),
    };
    let mut delete = asks(target, "delete", format!("delete {name}"), DEADLINE, call)
        .done_when([Question::queue_gone(vhost, name)]);
    // It may have come back since the plan, with its messages.
    let list = format!("{}?columns=name,state", path(["queues", vhost.0.raw()]));
    let state = serde_json::json!({ "name": name.0.raw(), "state": old.row.state.as_ref().map(Shown::raw) });
    let expected = Expected::Present(fields(state));
    delete.before.push(
        Proof {
            goal: format!("{name} is still down"),
            path: list,
            expected,
        }
        .question(),
    );
    delete
}
