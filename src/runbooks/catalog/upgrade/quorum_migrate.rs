//! `quorum-migrate`: turns classic queues into quorum queues in place, or back. All queues share one step,
//! because the connection that it opens before the pause has to last through it.

use super::migration_checks::{
    connected_clients, idle, lost_in_a_pause, lost_without_a_pause, members, open_exchanges,
    rerouted, room,
};
use super::migration_queues::{MigratedQueues, markers};
use super::{migration_effects, migration_policies, quorum_advice};
use crate::arguments::consent::{self, ACCEPT_LOSS, Consent};
use crate::catalog::clients::connection_limit;
use crate::catalog::messages::amqp_access;
use crate::catalog::messages::queue_names::QUEUES;
use crate::catalog::policy::{VHOST, changing};
use crate::conditions::judge::queue::unblocked;
use crate::prelude::*;
use crate::steps::deploy::UNDO;
use rmqtop_commands::{MessageCall, Migration};
use rmqtop_forecast::Topology;
use rmqtop_forecast::routing::topology;
use rmqtop_model::{Goal, LimitOwner, PastMigration, Pause};

pub(crate) static MIGRATE: RunbookSpec = RunbookSpec {
    name: "quorum-migrate",
    group: Group::Upgrades,
    words: "turn classic queues into quorum queues",
    details: "Names, bindings, messages, their order and the effect of policies are kept.",
    args: &[
        Arg {
            place: Place::Words,
            help: "by default, every queue that can be a quorum queue",
            ask: Some(|asking| match (asking.queues.as_slice(), QUEUES.ask) {
                ([_, ..], Some(marked)) => marked(asking),
                _ => Prompt::Text(String::new()),
            }),
            ..QUEUES
        },
        Arg {
            ask: Some(|asking| {
                if asking.queues.is_empty() {
                    Prompt::Text("/".to_owned())
                } else {
                    Prompt::Settled
                }
            }),
            ..VHOST
        },
        PAUSE_CLIENTS,
        Arg {
            key: "clients-ready",
            takes: Takes::Flag {
                field: "ready",
                off: "as before",
                on: "quorum queues, or none",
            },
            label: "they declare",
            help: "the clients have been changed for quorum queues, or declare none",
            ..OPTION
        },
        Arg {
            key: "ready-only",
            takes: Takes::Flag {
                field: "ready_only",
                off: "refuse the plan",
                on: "leave it, and list it",
            },
            label: "if not ready",
            help: "migrate the queues that are ready, and list the others",
            ..OPTION
        },
        Arg {
            help: "turn the queues of this run back into classic ones, with their present messages",
            ask: Some(|_| Prompt::Text(String::new())),
            ..UNDO
        },
        ACCEPT_LOSS,
    ],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    // The rate of a publisher that has stopped takes this long to reach 0.
    patience: Duration::from_secs(20),
    requires: NEEDS,
    ..USUAL
};

pub(super) const NEEDS: Requirements = Requirements {
    asks: &[
        Ask::Of(SourceKind::Links),
        Ask::Maintenance,
        Ask::Of(SourceKind::OperatorPolicies),
        Ask::Of(SourceKind::Channels),
        Ask::Of(SourceKind::Connections),
        Ask::Of(SourceKind::NodeRelease),
        Ask::Of(SourceKind::Limits),
        Ask::Of(SourceKind::Definitions),
    ],
    looks_into: quorum_advice::looks_into,
    follow_ups,
    tags: &[ADMINISTRATOR],
    uses_amqp: true,
    permissions: &[Permission::Configure, Permission::Write, Permission::Read],
    ..on_hosts(&[Tool::Ctl])
};

pub(super) const PAUSE_CLIENTS: Arg = Arg {
    key: "pause-clients",
    takes: Takes::Flag {
        field: "pause",
        off: "have been stopped",
        on: "are kept out meanwhile",
    },
    label: "clients",
    help: "close the connections of the virtual host, and keep clients out meanwhile",
    ..OPTION
};

const DEADLINE: Duration = Duration::from_hours(24);

/// The journal of a run to undo, the virtual host, and the journals of its unfinished migrations.
fn follow_ups(Asked { action, model, now }: Asked<'_>) -> Vec<Fact> {
    let Action::QuorumMigrate { vhost, .. } = action else {
        return Vec::new();
    };
    let vhost = match action.reverts().cloned() {
        None => vhost,
        Some(run) => match model.migrations.get(&run) {
            Some(Ok(past)) => &past.vhost,
            Some(Err(_)) | None => return vec![Fact::Migration(run)],
        },
    };
    let unfinished = markers(&topology::of_vhost(model, vhost, [], now));
    let own = [
        Fact::Details(Subject::Vhost(vhost.clone())),
        Fact::Declarations(Some(vhost.clone())),
    ];
    let journals = unfinished.into_iter().map(|it| Fact::Migration(it.run));
    own.into_iter().chain(journals).collect()
}

/// The migration that `--undo` names.
fn undone<'a>(target: Target<'a>, vhost: &VhostName) -> Result<Option<&'a PastMigration>, Refusal> {
    let Some(run) = target.action.reverts() else {
        return Ok(None);
    };
    let (why, instead) = match target.model.migrations.get(run) {
        Some(Ok(past)) if !past.goal.is_quorum() => (
            "it has undone a migration itself".to_owned(),
            advice!("run {} without --undo", Runbook::QuorumMigrate.named()),
        ),
        Some(Ok(past)) if past.vhost != *vhost && vhost.0.raw() != "/" => (
            format!("it migrated vhost {}, not {vhost}", past.vhost),
            "leave out --vhost".into(),
        ),
        Some(Ok(past)) => return Ok(Some(past)),
        Some(Err(why)) => (why.clone(), "`rmqtop runs --hosts` lists the runs".into()),
        None => (
            "its journal was not read".to_owned(),
            "plan it again".into(),
        ),
    };
    Checks::new(target.action).refuse(format!("the run {run} cannot be undone: {why}"), instead)
}

/// The pause that an unfinished run has begun, or else a new one if it is `asked` for.
pub(super) fn pause_of(
    target: Target<'_>,
    (vhost, topology): (&VhostName, &Topology),
    asked: Option<&Shown>,
) -> Result<Option<Pause>, String> {
    let owner = LimitOwner::Vhost(vhost.clone());
    let limit = target.model.connection_limit(&owner, target.now)?;
    let begun = markers(topology).into_iter().find_map(|it| it.pause);
    Ok(begun
        .filter(|_| limit == Some(0))
        .or(asked.map(|_| Pause { limit })))
}

pub(crate) fn plan(
    target: Target<'_>,
    (vhost, named): (&VhostName, &[QueueName]),
    pause: Option<&Shown>,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let Target { model, now, .. } = target;
    let past = undone(target, vhost)?;
    let vhost = past.map_or(vhost, |it| &it.vhost);
    let mut checks = changing(target, [vhost.0.raw()])?;
    check_cluster(target, &mut checks)?;
    let topology = topology::of_vhost(model, vhost, [], now);
    let place = (vhost, &topology);
    let pause = pause_of(target, place, pause).map_err(|why| checks.refused(why))?;
    let selection = MigratedQueues::of(target, &mut checks, vhost, &topology, named, past)?;
    if selection.is_empty() {
        let mut effects = vec![Effect::change("nothing: no queue is left to migrate").leading()];
        effects.extend(selection.left_out.iter().map(Effect::change));
        return checks.plan(target, effects, Vec::new());
    }
    replace(
        target,
        checks,
        place,
        (selection, pause),
        (Vec::new(), consent),
    )
}

pub(super) fn check_cluster(target: Target<'_>, checks: &mut Checks<'_>) -> Result<(), Refusal> {
    checks.verdict()?;
    checks.found(&WHOLE, members(target));
    checks.make(&ONE_RELEASE, target);
    checks.found(&PUBLISHING, unblocked(target.model, target.now));
    Ok(())
}

/// The plan that replaces the selected queues; `known` are harms that the caller has found.
pub(super) fn replace(
    target: Target<'_>,
    mut checks: Checks<'_>,
    (vhost, topology): (&VhostName, &Topology),
    (mut selection, pause): (MigratedQueues<'_>, Option<Pause>),
    (known, consent): (Vec<Judgement>, Consent),
) -> Result<Draft, Refusal> {
    let model = target.model;
    let lost = if pause.is_some() {
        Some(lost_in_a_pause(topology))
    } else {
        // First, because accepting a loss does not free a queue that is in use.
        let clients = connected_clients(target, vhost);
        checks.found(&QUEUES_IDLE, idle(&selection.chosen, clients));
        (!selection.chosen.is_empty()).then(|| lost_without_a_pause(vhost, clients))
    };
    let harms: Vec<Judgement> = lost
        .into_iter()
        .chain(known)
        .chain(rerouted(topology, &selection.chosen))
        .collect();
    if !harms.is_empty() {
        consent::weigh(
            &mut checks,
            &NO_SIDE_LOSS,
            Judgement::gravest(harms),
            consent,
        );
    }
    checks.found(&COPY_FITS, room(target, &selection.chosen));
    checks.verdict()?;
    let user = amqp_access::address(target, &mut checks)?.user;
    let exchanges = open_exchanges(target, vhost, &user).map_err(|why| checks.refused(why))?;
    let queues = selection.migrations(model, topology, pause);
    let call = Migration {
        vhost: vhost.clone(),
        node: target.node.clone(),
        queues: queues.map_err(|why| checks.refused(why))?,
        pause,
        exchanges,
        goal: selection.goal,
        undoes: target.action.reverts().cloned(),
        max_message_size: model.max_message_size(),
        can_mute_all: matches!(&model.declarations, Some(Ok(it)) if !it.has_external_users),
        redeclares: selection.redeclares,
        attempt: None,
    };
    assemble(target, checks, (call, topology), &selection)
}

fn assemble(
    target: Target<'_>,
    mut checks: Checks<'_>,
    (call, topology): (Migration, &Topology),
    selection: &MigratedQueues<'_>,
) -> Result<Draft, Refusal> {
    let MigratedQueues {
        chosen, obsolete, ..
    } = selection;
    let policies = migration_policies::steps(target, (&call.vhost, call.goal), chosen, obsolete);
    let mut effects = migration_effects::effects(target, (&call, topology), chosen);
    effects.extend(
        rerouted(topology, chosen)
            .into_iter()
            .flat_map(|it| it.evidence)
            .map(Effect::change),
    );
    effects.extend(
        [
            policies.effects,
            selection.taken_over(),
            selection.left_out.clone(),
        ]
        .concat()
        .into_iter()
        .map(Effect::change),
    );
    let owner = LimitOwner::Vhost(call.vhost.clone());
    let admit = call
        .pause
        .map(|it| connection_limit::step(target, "admit", &owner, it.limit));
    let closing = selection.left_out.clone();
    let mut steps = policies.before;
    steps.push(step(target, &mut checks, call, &steps)?);
    steps.extend(admit.into_iter().chain(policies.after));
    let plan = checks.plan(target, effects, steps)?;
    Ok(plan.closing(closing).copying(vec![target.node.clone()]))
}

fn step(
    target: Target<'_>,
    checks: &mut Checks<'_>,
    call: Migration,
    policies: &[Step],
) -> Result<Step, Refusal> {
    let names: Vec<QueueName> = call.queues.iter().map(|it| it.name.clone()).collect();
    let proof = match call.goal {
        Goal::Quorum => Question::migrated(&call.vhost, &names),
        Goal::Classic => Question::migrated_back(&call.vhost, &names),
    };
    let title = if names.is_empty() {
        "end the unfinished migration".to_owned()
    } else if call.redeclares {
        format!(
            "move the messages of {} aside, declare and bind it anew, and move them back",
            some(&names)
        )
    } else {
        format!("migrate {}", some(&names))
    };
    let known = Question::vhost_known(&call.vhost);
    let call = MessageCall::Migrate(call);
    let mut step = amqp_access::step(
        target,
        checks,
        "migrate",
        title,
        DEADLINE,
        call,
        proof.clone(),
    )?;
    step.before.extend([Question::Unblocked, known]);
    step.before
        .extend(policies.iter().flat_map(|it| it.after.clone()));
    Ok(step.proved_by([proof]))
}
