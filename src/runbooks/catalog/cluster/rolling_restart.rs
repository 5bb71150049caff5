//! Owns `rolling-restart`: each member in turn is taken out by the load balancers, put into
//! maintenance mode, restarted, and put back only when its replicas have caught up. If a member
//! does not come back, the run ends, and the others keep serving. With `--reboot` its host boots again
//! instead (`reboot`).

mod reboot;

use crate::action::RestartManner;
use crate::catalog::replicas::{mirror, quorum};
use crate::conditions::judge::queues::synchronised_by_hand;
use crate::effects::blast;
use crate::plan::draft::Stage;
use crate::prelude::*;
use crate::steps::{for_member, rotation};
use reboot::Machine;
use rmqtop_commands::QueuesVerb;

pub(crate) static ROLLING_RESTART: RunbookSpec = RunbookSpec {
    name: "rolling-restart",
    known_as: &["systemctl restart, one by one"],
    words: "restart one member at a time, while the others serve",
    details: "The member whose host holds the VIP comes last. HAProxy drains each member first, \
        and uses it again once its virtual hosts run, its replicas are online and its mirrors are \
        in sync. No further member restarts during an alarm. At the end, queue leaders are \
        rebalanced. With --reboot the hosts of the members reboot, one at a time; the VIP leaves \
        each host first.",
    args: &[
        Arg {
            key: "only",
            place: Place::Options,
            value: "NODE",
            label: "restarts",
            help: "restart only these members; the holder of the VIP goes last",
            ask: Some(|asking| Prompt::Marks(asking.nodes(), Marked::All)),
            ..OPTION
        },
        Arg {
            key: "reboot",
            takes: Takes::Flag {
                field: "manner",
                off: "restart their services",
                on: "reboot their hosts",
            },
            label: "how",
            help: "reboot the hosts, for instance after a system upgrade",
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    takes_down: Down::Current,
    takes_out: true,
    requires: Requirements {
        asks: &[
            Ask::Queues,
            Ask::Maintenance,
            Ask::Mirrors,
            Ask::Of(SourceKind::Machine),
        ],
        optional_tag: Some((ADMINISTRATOR, "to synchronise mirrors")),
        ..on_hosts(&[Tool::Ctl, Tool::Service, Tool::Upgrade, Tool::Queues])
    },
    ..USUAL
};

/// The timeout given for `rabbitmq-upgrade await_online_quorum_plus_one` in the upgrade guide.
const QUORUM_DEADLINE: Duration = Duration::from_secs(600);

pub(crate) fn plan(
    asked: Asked<'_>,
    only: &[NodeName],
    manner: RestartManner,
) -> Result<Draft, Refusal> {
    let Asked { action, model, now } = asked;
    let members = order(model, only, now);
    let targets = members.iter().map(|node| asked.at(node));
    let targets = targets.collect::<Result<Vec<_>, _>>()?;
    let mut checks = Checks::new(action);
    let Some(first) = targets.first().copied() else {
        return Err(checks.refused("your configuration names no node"));
    };
    check(&mut checks, first, &targets)?;
    let machines = match manner {
        RestartManner::Service => Vec::new(),
        RestartManner::Reboot => reboot::machines(&mut checks, &targets)?,
    };
    let steps = one_by_one(&targets, &machines, |target| vec![target.start_node()]);
    let (done, does) = match manner {
        RestartManner::Service => ("restarted", "restart it"),
        RestartManner::Reboot => ("rebooted", "reboot its host"),
    };
    let stage = stage(&steps, &targets, does);
    Ok(checks
        .plan(first, effects(&targets, &machines, done), steps)?
        .staged(stage)
        .closing(Vec::from_iter(uneven_clients(first))))
}

/// The advice that ends the run, unless the cluster is known to have no clients.
pub(crate) fn uneven_clients(target: Target<'_>) -> Option<String> {
    let advice = format!(
        "clients stay where they reconnected, so the last member has few; to spread them: {}",
        target.model.aim.bare(Rmqtop::run("clients-rebalance"))
    );
    (target.model.connection_count(target.now) != Some(0)).then_some(advice)
}

/// The steps for all members. `start` brings back one whose service was stopped.
pub(crate) fn one_by_one(
    targets: &[Target<'_>],
    machines: &[Machine<'_>],
    mut start: impl FnMut(Target<'_>) -> Vec<Step>,
) -> Vec<Step> {
    let Some(first @ Target { model, now, .. }) = targets.first().copied() else {
        return Vec::new();
    };
    let by_hand = synchronised_by_hand(model, now).filter(|_| targets.len() > 1);
    let by_hand = by_hand.unwrap_or_default();
    let steps = targets.iter().enumerate();
    let steps =
        steps.flat_map(|(at, target)| member(*target, &by_hand, machines.get(at), start(*target)));
    let synchronised = mirror::sync_steps(first, "sync-first", &behind(targets));
    let spread = model.all_queues(now).is_ok();
    let spread = spread.then(|| quorum::rebalance_step(first).going_on());
    synchronised
        .into_iter()
        .chain(steps)
        .chain(spread)
        .collect()
}

/// The mirrored queues of these members that are not in sync now. Nothing else would synchronise them, and
/// the first member's step would wait in vain.
fn behind<'a>(targets: &[Target<'a>]) -> Vec<&'a QueueRow> {
    let all = targets
        .first()
        .and_then(|it| synchronised_by_hand(it.model, it.now));
    let mut rows = all.unwrap_or_default();
    rows.retain(|row| {
        row.online.len() < row.members.len()
            && targets.iter().any(|it| row.members.contains(it.node))
    });
    rows
}

/// The requested members, or all; one whose host holds a VIP comes last, so that a problem first
/// shows up on the others.
pub(crate) fn order(model: &Model, only: &[NodeName], now: Moment) -> Vec<NodeName> {
    let mut nodes = model.members();
    if only.is_empty() {
        nodes.retain(|node| model.is_member(node, now) != Some(false));
    } else {
        // Unknown nodes are refused by name.
        let strangers = only.iter().filter(|node| !nodes.contains(node));
        let strangers: Vec<_> = strangers.cloned().collect();
        nodes.retain(|node| only.contains(node));
        nodes.extend(strangers);
    }
    nodes.order_by_key(|node| {
        let host = model.inventory.host_of(node);
        host.is_some_and(|host| model.holds_a_vip(&host.name, now))
    });
    nodes
}

pub(crate) fn check(
    checks: &mut Checks<'_>,
    first: Target<'_>,
    targets: &[Target<'_>],
) -> Result<(), Refusal> {
    let (model, now) = (first.model, first.now);
    let mut nodes = targets.iter().map(|target| target.node);
    if let Some(node) = nodes.find(|node| model.is_member(node, now) == Some(false)) {
        let reason = format!("{node} is not a member of the cluster");
        return checks.refuse(reason, advice!("join it first: {}", Runbook::Join.on(node)));
    }
    for check in [&FRESH, &CAPABILITY] {
        checks.make_each(check, targets);
    }
    checks.make_all([&WHOLE, &PARTITION, &ALARMS], first);
    let of_each = [
        &QUORUM,
        &MAJORITY,
        &MIRRORS,
        &CONNECTIONS,
        &VIP,
        &BALANCERS,
        &DRAINABLE,
    ];
    // This check assumes that the host stays up; `reboot` has a stricter one.
    let is_asked = |check: &&Check| check.id != VIP.id || !first.action.reboots();
    for check in of_each.into_iter().filter(is_asked) {
        checks.make_each(check, targets);
    }
    checks.make(&LISTED, first);
    if targets.len() > 1 || !behind(targets).is_empty() {
        checks.make(&MIRRORS_FOLLOW, first);
        if synchronised_by_hand(model, now).is_some_and(|queues| !queues.is_empty()) {
            checks.make(&MAY_SYNCHRONISE, first);
        }
    }
    let node = first.node;
    if model.running_without(node, now).1 <= 1 {
        let reason =
            format!("{node} is the only member: the whole cluster would be down meanwhile");
        return checks.refuse(
            reason,
            advice!("restart it alone: {}", Runbook::RestartNode.on(node)),
        );
    }
    Ok(())
}

/// The steps that are repeated for each member; `does` is what happens while it is out of service.
pub(crate) fn stage(steps: &[Step], targets: &[Target<'_>], does: &str) -> Stage {
    let begins =
        |step: &Step| matches!(step.after.first(), Some(Question::NotQuorumCritical { .. }));
    let follows = |step: &Step| {
        matches!(
            step.change,
            Some(Change::Queues {
                verb: QueuesVerb::Rebalance,
                ..
            })
        )
    };
    let whom = if targets.len() == 1 {
        ""
    } else {
        "each member in turn: "
    };
    Stage {
        steps: steps.iter().position(begins).unwrap_or(0)
            ..steps.iter().position(follows).unwrap_or(steps.len()),
        title: format!("{whom}drain it, {does}, await its replicas, let clients in"),
    }
}

/// `machines` are the hosts that reboot; `done` is what happens to each.
pub(crate) fn effects(targets: &[Target<'_>], machines: &[Machine<'_>], done: &str) -> Vec<Effect> {
    let (thing, names): (_, Vec<&str>) = if machines.is_empty() {
        (
            "member",
            targets.iter().map(|target| target.node.as_str()).collect(),
        )
    } else {
        ("host", machines.iter().map(Machine::name).collect())
    };
    let mut effects = match names.as_slice() {
        [one] => {
            vec![Effect::interruption(format!("{one} is {done} while the others serve")).leading()]
        }
        several => vec![
            Effect::interruption(format!(
                "{} are {done} one at a time, while the others serve",
                count(several.len(), thing)
            ))
            .leading(),
            Effect::background(format!("in this order: {}", several.join(", "))),
        ],
    };
    effects.extend(blast::without(targets, "it runs again"));
    effects.extend(
        reboot::others(targets)
            .filter(|_| !machines.is_empty())
            .map(Effect::change),
    );
    for (target, machine) in targets.iter().zip(machines) {
        effects.extend(
            machine
                .effects()
                .into_iter()
                .map(|effect| effect.on(target.node)),
        );
    }
    effects
}

/// The steps that restart one member and then synchronise the mirrors of these queues. If `machine`
/// is given, it is rebooted instead.
fn member(
    target: Target<'_>,
    by_hand: &[&QueueRow],
    machine: Option<&Machine<'_>>,
    start: Vec<Step>,
) -> Vec<Step> {
    let (node, orders) = (target.node, rotation::drains(target));
    let mut drain = if target.lacks_safe_drain() {
        target.stop_app()
    } else {
        target.drain()
    };
    let drained = [drain.after.clone(), vec![target.others_unchanged()]].concat();
    // This is awaited while all members still serve.
    let mut steps = vec![quorum(target)];
    if let Some(machine) = machine {
        drain.before.extend(machine.may_begin());
        let drains = rotation::drained(target, &orders, drain);
        steps.extend(machine.rebooted(drains, drained));
    } else {
        steps.extend(rotation::drained(target, &orders, drain));
        steps.push(target.stop_node().only_if(drained));
        steps.extend(target.after_cleanup(start));
    }
    steps.push(caught_up(target));
    steps.extend(mirror::sync_steps(target, "sync", by_hand));
    steps.extend(rotation::used_again(target, &orders));
    for_member(node, steps)
}

/// No queue may depend on the member that restarts: one replica more than a majority must be online, as
/// reported by the member itself, which covers every queue in which it takes part.
fn quorum(target: Target<'_>) -> Step {
    let (model, node) = (target.model, target.node);
    let title = format!("wait until no quorum depends on {node}");
    let mut after = vec![Question::not_quorum_critical(node), Question::NoAlarms];
    let mirroring = model.capability(target.now).has_mirroring() != Some(false);
    if mirroring && model.all_queues(target.now).is_ok() {
        after.push(Question::mirrors_ready(node));
    }
    let step = target.step("quorum", title, QUORUM_DEADLINE);
    step.only_if([target.others_unchanged()]).done_when(after)
}

fn caught_up(target: Target<'_>) -> Step {
    let node = target.node;
    let title = format!("wait until {node} serves and its replicas have caught up");
    target.step("replicas", title, QUORUM_DEADLINE).done_when([
        Question::virtual_hosts_run(node),
        Question::replicas_online(node),
        Question::not_quorum_critical(node),
    ])
}
