//! Stops and starts one member: its app (`stop-app`, `start-app`, `restart-app`), its service (`stop-node`, `start-
//! node`, `restart-node`: app and Erlang VM together), and maintenance mode (`drain`, `revive`). The load balancers
//! send it no new clients first; HAProxy and keepalived on its own host keep running. Steps that already hold are shown
//! and skipped.

use crate::action::StopManner;
use crate::effects::blast;
use crate::prelude::*;
use crate::steps::rotation;

pub(crate) static RESTART_APP: RunbookSpec = RunbookSpec {
    name: "restart-app",
    group: Group::Application,
    words: "stop and start the RabbitMQ application",
    harm: |_| Harm::Disruption,
    begins: &[NodeState::Running, NodeState::AppStopped],
    takes_out: true,
    args: &[NODE, ACCEPT_SIDE_EFFECTS],
    requires: Requirements {
        asks: &[Ask::Queues, Ask::ClosedApi, Ask::Drained],
        ..on_hosts(&[Tool::Ctl])
    },
    ..USUAL
};

pub(crate) static STOP_APP: RunbookSpec = RunbookSpec {
    name: "stop-app",
    known_as: &["stop_app"],
    group: Group::Application,
    words: "stop the RabbitMQ app; its Erlang VM stays up",
    harm: |_| Harm::Disruption,
    begins: &[NodeState::Running],
    takes_out: true,
    args: &[NODE, ACCEPT_SIDE_EFFECTS],
    requires: Requirements {
        asks: &[Ask::Queues, Ask::ClosedApi],
        ..on_hosts(&[Tool::Ctl])
    },
    ..USUAL
};

pub(crate) static START_APP: RunbookSpec = RunbookSpec {
    name: "start-app",
    known_as: &["start_app"],
    group: Group::Application,
    words: "start the RabbitMQ application",
    harm: |_| Harm::None,
    begins: &[NodeState::AppStopped],
    requires: Requirements {
        asks: &[Ask::Drained],
        ..on_hosts(&[Tool::Ctl])
    },
    ..USUAL
};

pub(crate) static START_NODE: RunbookSpec = RunbookSpec {
    name: "start-node",
    known_as: &["systemctl start"],
    group: Group::Service,
    words: "start the service: app and Erlang VM",
    details: "If systemd reports the service as failed, it is reset first. It refuses a member \
        whose data is missing, for example because a volume is not mounted. If the start fails, it \
        says why.",
    harm: |_| Harm::None,
    begins: &[NodeState::Down, NodeState::Restarting],
    takes_down: Down::Current,
    requires: Requirements {
        asks: &[Ask::Of(SourceKind::Data), Ask::Drained],
        ..on_hosts(&[Tool::Service])
    },
    ..USUAL
};

pub(crate) static STOP_NODE: RunbookSpec = RunbookSpec {
    name: "stop-node",
    known_as: &["systemctl stop", "shutdown", "kill"],
    group: Group::Service,
    words: "stop the service: app and Erlang VM",
    details: "For a member that hangs, use --kill: data not yet written to disk is lost.",
    args: &[
        NODE,
        Arg {
            key: "kill",
            takes: Takes::Flag {
                field: "manner",
                off: "stop it normally",
                on: "kill it",
            },
            label: "how",
            help: "kill the Erlang VM; data not yet written to disk is lost",
            ask: Some(ask_how_to_stop),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |action| {
        let is_orderly = matches!(action, Action::StopNode { manner, .. } if manner.is_orderly());
        if is_orderly {
            Harm::Disruption
        } else {
            Harm::Loss
        }
    },
    begins: &[
        NodeState::Running,
        NodeState::AppStopped,
        NodeState::Starting,
        NodeState::Restarting,
        NodeState::Hung,
    ],
    takes_down: Down::Current,
    takes_out: true,
    requires: Requirements {
        asks: &[Ask::Queues, Ask::ClosedApi],
        ..on_hosts(&[Tool::Service])
    },
    ..USUAL
};

pub(crate) static RESTART_NODE: RunbookSpec = RunbookSpec {
    name: "restart-node",
    known_as: &["systemctl restart"],
    group: Group::Service,
    words: "restart the service: app and Erlang VM",
    harm: |_| Harm::Disruption,
    begins: &[NodeState::Running, NodeState::AppStopped, NodeState::Down],
    takes_down: Down::Current,
    takes_out: true,
    args: &[NODE, ACCEPT_SIDE_EFFECTS],
    requires: Requirements {
        asks: &[
            Ask::Queues,
            Ask::ClosedApi,
            Ask::Of(SourceKind::Data),
            Ask::Drained,
        ],
        ..on_hosts(&[Tool::Service])
    },
    ..USUAL
};

pub(crate) static DRAIN: RunbookSpec = RunbookSpec {
    name: "drain",
    known_as: &["rabbitmq-upgrade drain"],
    group: Group::Service,
    words: "begin maintenance mode: no clients, no leaders",
    harm: |_| Harm::Disruption,
    begins: &[NodeState::Running],
    takes_out: true,
    args: &[NODE, ACCEPT_SIDE_EFFECTS],
    requires: Requirements {
        asks: &[Ask::Queues, Ask::Maintenance],
        ..on_hosts(&[Tool::Upgrade])
    },
    ..USUAL
};

pub(crate) static REVIVE: RunbookSpec = RunbookSpec {
    name: "revive",
    known_as: &["rabbitmq-upgrade revive"],
    group: Group::Service,
    words: "end maintenance mode",
    harm: |_| Harm::None,
    begins: &[NodeState::Running],
    requires: Requirements {
        asks: &[Ask::Maintenance, Ask::Drained],
        ..on_hosts(&[Tool::Upgrade])
    },
    ..USUAL
};

/// Prompts for how to stop a node only if it is not running; a running node stops on request.
fn ask_how_to_stop(asking: &Asking<'_>) -> Prompt {
    let state = asking
        .node
        .map(|node| asking.model.node(node, asking.now).state);
    let manners = Prompt::pick(vec![
        Choice::new("", "stop it normally"),
        Choice::new("kill", "kill it").noted("if it has not exited after 30 s"),
    ]);
    match state {
        Some(NodeState::Running) | None => Prompt::Settled,
        Some(NodeState::Hung) => manners.beginning_at("kill"),
        Some(_) => manners,
    }
}

pub(crate) fn stop_app(target: Target<'_>) -> Result<Draft, Refusal> {
    plan_app_stop(
        target,
        "stops its app",
        rotation::stopped(target, target.stop_app()),
    )
}

/// If the app is already stopped, it is only started.
pub(crate) fn restart_app(target: Target<'_>) -> Result<Draft, Refusal> {
    refuse_if_removed(target, &mut Checks::new(target.action))?;
    let start = target.after_cleanup(vec![target.start_app()]);
    plan_app_stop(
        target,
        "restarts its app",
        rotation::restarted(target, target.stop_app(), start),
    )
}

/// Refuses to start the app of a node that its cluster removed while it was down.
fn refuse_if_removed(target: Target<'_>, checks: &mut Checks<'_>) -> Result<(), Refusal> {
    if target.is_running() || !target.beside_a_member().is_forgotten() {
        return Ok(());
    }
    let node = target.node;
    let reason =
        format!("the cluster has removed {node}: its app cannot start until it joins again");
    checks.refuse(reason, Advice::from(Runbook::Rejoin.on(node)))
}

fn plan_app_stop(target: Target<'_>, verb: &str, steps: Vec<Step>) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(target.action);
    checks.of_stop(target, "the app is already stopped: clients lose nothing");
    checks.require(
        target,
        Target::is_up,
        "and this needs its Erlang VM to be up",
    )?;
    checks.plan(
        target,
        blast::of_stop(target, verb, "the app runs again"),
        steps,
    )
}

pub(crate) fn start_app(target: Target<'_>) -> Result<Draft, Refusal> {
    let mut checks = Checks::of_start(target);
    refuse_if_removed(target, &mut checks)?;
    checks.require(
        target,
        Target::is_up,
        "and this needs its Erlang VM to be up",
    )?;
    let steps = rotation::started(target, target.after_cleanup(vec![target.start_app()]));
    checks.plan(target, Vec::new(), steps)
}

pub(crate) fn drain(target: Target<'_>) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(target.action);
    let mut effects = Vec::new();
    if target.draining() {
        checks.of_nothing(target, "it is already in maintenance mode");
    } else if target.lacks_safe_drain() {
        let reason =
            "before RabbitMQ 3.8.12, maintenance mode is missing or can empty mirrored queues";
        return checks.refuse(
            reason,
            advice!("stop its app: {}", Runbook::StopApp.on(target.node)),
        );
    } else {
        checks.of_stop(target, NOT_RUNNING);
        effects = blast::of_drain(target);
    }
    checks.require(target, Target::is_running, ONLY_RUNNING)?;
    checks.plan(target, effects, rotation::stopped(target, target.drain()))
}

pub(crate) fn revive(target: Target<'_>) -> Result<Draft, Refusal> {
    let mut checks = Checks::of_start(target);
    checks.require(target, Target::is_running, ONLY_RUNNING)?;
    let steps = rotation::started(target, vec![target.revive()]);
    checks.plan(target, Vec::new(), steps)
}

const ONLY_RUNNING: &str = "and only a running member can be in maintenance mode";

pub(crate) fn start_node(target: Target<'_>) -> Result<Draft, Refusal> {
    let mut checks = Checks::of_start(target);
    checks.make(&DATA_THERE, target);
    let can_start = |target: Target<'_>| {
        matches!(target.state, NodeState::Running | NodeState::Down) || target.may_be_retried()
    };
    checks.require(target, can_start, "neither running nor down")?;
    let mut start = target.start_node();
    if target.may_be_retried() {
        // systemd may begin the next attempt at any moment, and a start only joins that.
        start.before.clear();
    }
    let steps = rotation::started(target, target.after_cleanup(target.unlimited(start)));
    checks.plan(target, Vec::new(), steps)
}

pub(crate) fn stop_node(target: Target<'_>, manner: StopManner) -> Result<Draft, Refusal> {
    if manner == StopManner::Kill {
        return kill(target);
    }
    let (checks, step) = service_stop(target);
    plan_service_stop(target, checks, "stops", rotation::stopped(target, step))
}

/// If it is already down, it is only started.
pub(crate) fn restart_node(target: Target<'_>) -> Result<Draft, Refusal> {
    let (mut checks, step) = service_stop(target);
    checks.make(&DATA_THERE, target);
    let start = target.after_cleanup(target.unlimited(target.start_node()));
    plan_service_stop(
        target,
        checks,
        "restarts",
        rotation::restarted(target, step, start),
    )
}

/// A node that is not a member can be stopped in any state of the cluster.
fn service_stop(target: Target<'_>) -> (Checks<'_>, Step) {
    let mut checks = Checks::new(target.action);
    if target.is_outside() {
        checks.of_nothing(target, "it is not a member: nothing depends on it");
        (checks, target.beside_a_member().stop_node_outside())
    } else {
        checks.of_stop(target, NOT_RUNNING);
        (checks, target.stop_node())
    }
}

fn plan_service_stop(
    target: Target<'_>,
    mut checks: Checks<'_>,
    verb: &str,
    steps: Vec<Step>,
) -> Result<Draft, Refusal> {
    let responds = |target: Target<'_>| target.state != NodeState::Hung;
    checks.require(target, responds, "so it would not stop normally")?;
    checks.require(target, Target::is_seen, UNSEEN)?;
    checks.plan(target, blast::of_stop(target, verb, "it runs again"), steps)
}

const UNSEEN: &str = "so rmqtop cannot tell what it would stop";

/// Plans the kill of a node that no longer answers, so no report from it can forbid this. A running
/// node is not killed.
fn kill(target: Target<'_>) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(target.action);
    checks.make(&FRESH, target);
    for check in [&CAPABILITY, &PARTITION, &COMPANY, &BALANCERS, &DRAINABLE] {
        checks.advise(check, target);
    }
    if target.is_running() {
        let node = target.node;
        let reason = format!("{node} runs and answers, and would stop normally");
        return checks.refuse(
            reason,
            advice!("{}, without --kill", Runbook::StopNode.on(node)),
        );
    }
    checks.require(target, Target::is_seen, UNSEEN)?;
    let effects = blast::of_kill(target, "it runs again");
    checks.plan(
        target,
        effects,
        rotation::stopped(target, target.kill_node()),
    )
}
