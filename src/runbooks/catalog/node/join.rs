//! `join` and `rejoin`: a node becomes a member, whatever the cluster and its own disk still record about it. The
//! commands depend on the release: until 4.0 a node joins with its app stopped; from 4.1 on it stops the app itself.

use super::leave::{removal_steps, weigh_streams};
use super::{replication, wipe};
use crate::arguments::consent::Consent;
use crate::conditions::judge::joining::holds_nothing;
use crate::effects::blast;
use crate::prelude::*;
use crate::spec::lacks_ram;
use crate::steps::rotation::{BalancerCommand, Servers};
use rmqtop_model::{Feature, PartCondition, UnitState};

/// The member through which a node joins.
const TO: Arg = Arg {
    key: "to",
    label: "through",
    help: "the member to join through, which also confirms the join; by default any running one",
    ..OPTION
};

pub(crate) static JOIN: RunbookSpec = RunbookSpec {
    name: "join",
    known_as: &["join_cluster"],
    group: Group::Membership,
    words: "join a node to the cluster; its data is lost",
    details: "HAProxy uses it again once it serves every virtual host. Quorum queues and streams \
        with an even number of replicas then get one there, and its mirrors are synchronised.",
    args: &[
        NODE,
        TO,
        Arg {
            key: "ram",
            takes: Takes::Flag {
                field: "kind",
                off: "disc",
                on: "ram",
            },
            label: "as",
            help: "a RAM member keeps the metadata in memory only (Mnesia, until 4.2)",
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    begins: &[NodeState::Running, NodeState::AppStopped],
    forbids: |asked| {
        let is_ram = matches!(asked.action, Action::Join { kind, .. } if *kind == NodeType::Ram);
        if is_ram && let Some(reason) = lacks_ram(asked) {
            Some(reason)
        } else if asked.is_member() == Some(true) {
            Some("it is already a member".to_owned())
        } else {
            None
        }
    },
    takes_down: Down::Current,
    requires: Requirements {
        asks: &[
            Ask::Queues,
            Ask::Of(SourceKind::NodeStatus),
            Ask::Of(SourceKind::Names),
            Ask::Of(SourceKind::Cookie),
            Ask::Of(SourceKind::ConfigFiles),
            Ask::TakenOut,
            Ask::Mirrors,
        ],
        optional_tag: Some((ADMINISTRATOR, "to synchronise mirrors")),
        ..on_hosts(&[Tool::Ctl, Tool::Service, Tool::Queues])
    },
    ..USUAL
};

pub(crate) static REJOIN: RunbookSpec = RunbookSpec {
    name: "rejoin",
    known_as: &["join_cluster again"],
    group: Group::Membership,
    words: "rejoin a node that was forgotten or lost its data",
    details: "The cluster may still list it. If it was forgotten while down and can no longer \
        boot, rmqtop stops it, moves its data aside, and joins it blank.",
    args: &[
        NODE,
        Arg {
            ask: Some(|_| Prompt::Settled),
            ..TO
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    begins: &[
        NodeState::AppStopped,
        NodeState::Running,
        NodeState::Down,
        NodeState::Starting,
        NodeState::Restarting,
    ],
    takes_down: Down::Current,
    requires: Requirements {
        asks: &[
            Ask::Queues,
            Ask::Of(SourceKind::NodeStatus),
            // A node that cannot boot starts with an empty disk.
            Ask::Of(SourceKind::NodeFiles),
            Ask::Of(SourceKind::Names),
            Ask::Of(SourceKind::Cookie),
            Ask::Of(SourceKind::Data),
            Ask::Of(SourceKind::ConfigFiles),
            Ask::TakenOut,
            Ask::Mirrors,
        ],
        optional_tag: Some((ADMINISTRATOR, "to synchronise mirrors")),
        ..on_hosts(&[Tool::Ctl, Tool::Service, Tool::Queues])
    },
    ..USUAL
};

const JOIN_DEADLINE: Duration = Duration::from_secs(300);
/// A virtual host starts with its node; large ones must read their message stores.
const VHOSTS_DEADLINE: Duration = Duration::from_secs(180);

pub(crate) fn join(target: Target<'_>, kind: NodeType) -> Result<Draft, Refusal> {
    let node = target.node;
    let via = target.through();
    if kind == NodeType::Ram
        && let Some(reason) = target.model.capability(target.now).lacks_ram()
    {
        let mut checks = Checks::new(target.action);
        return checks.refuse(reason, "join it as a disc member, without --ram");
    }
    let mut checks = join_checks(target);
    if target.is_forgotten() {
        return checks.refuse(
            format!("{node} does not know that {via} has forgotten it, and cannot join"),
            advice!("{}, which moves its data aside", Runbook::Rejoin.on(node)),
        );
    }
    checks.refuse_blank(target)?;
    require_running_vm(target, &mut checks)?;
    let mut steps = join_steps(target, kind, Arrival::AsSeen(&[]));
    if !target.is_listed() {
        let mut effects = vec![destroyed(target)];
        replication::restore(target, &mut steps, &mut effects);
        effects.extend(Servers::of(target).kept);
        let plan = checks.plan(target, effects, steps)?;
        return Ok(plan.copying(nodes_to_back_up(target)));
    }
    let known_as = target.model.node(node, target.now).node_type;
    if kind == NodeType::Ram && known_as == Some(NodeType::Disc) {
        return checks.refuse(
            format!("{node} is already a disc member, and joining would not change that"),
            Advice::from(Runbook::NodeType.on(node).word("ram")),
        );
    }
    if target.state == NodeState::AppStopped {
        return checks.refuse(
            format!("{node} is already a member; its app is stopped"),
            advice!(
                "{}, or {} if it cannot start",
                Runbook::StartApp.on(node),
                Runbook::Rejoin.on(node)
            ),
        );
    }
    checks.plan(target, Vec::new(), steps)
}

/// Like `join`, after the cluster has forgotten its old records of the node. A node that cannot
/// boot starts with an empty disk: it considers itself a member of a cluster that has forgotten it,
/// or its data is unusable.
pub(crate) fn rejoin(target: Target<'_>, consent: Consent) -> Result<Draft, Refusal> {
    let listed = target.is_listed();
    let cannot_boot = cannot_boot(target);
    let mut checks = join_checks(target);
    if cannot_boot {
        checks.make_all([&CURABLE, &DATA], target);
    } else {
        require_running_vm(target, &mut checks)?;
    }
    let is_stale = listed && (cannot_boot || target.state == NodeState::AppStopped);
    if is_stale {
        checks.make_all([&MAJORITY, &DISC, &LOSSES, &REPLICAS], target);
        weigh_streams(target, &mut checks, consent);
    }
    checks.verdict()?;
    let servers = Servers::of(target);
    let mut steps = Vec::new();
    let mut effects = Vec::new();
    let mut arrival = Arrival::AsSeen(&[]);
    if is_stale || cannot_boot {
        steps = servers.take_out(target, &target.still_outside());
        arrival = Arrival::AsSeen(&servers.used);
    }
    if cannot_boot {
        let fresh = wipe::on_nothing(target)?;
        // While the cluster forgets it, nothing may start it again.
        steps.extend(fresh.stop);
        if listed {
            let fate = format!("the cluster forgets {}, and it joins again", target.node);
            effects = blast::of_removal(target, fate);
            let state = NodeState::Down;
            steps.extend(removal_steps(Target { state, ..target }));
        }
        effects.extend(wipe_effects(target, fresh.aside.as_deref()));
        steps.extend(fresh.begin);
        arrival = Arrival::Blank(&servers.used);
    } else if is_stale {
        effects = blast::of_removal(target, format!("{} is reset, and joins again", target.node));
        steps.extend(removal_steps(target));
    } else if !listed {
        effects.push(destroyed(target));
    }
    steps.extend(join_steps(target, NodeType::Disc, arrival));
    let mut definitions = Vec::new();
    if is_stale || !listed {
        definitions = nodes_to_back_up(target);
        replication::restore(target, &mut steps, &mut effects);
    }
    if !listed {
        effects.extend(servers.kept);
    }
    let plan = checks.plan(target, effects, steps)?;
    Ok(plan.copying(definitions))
}

/// Whether a node cannot boot as a member with its current data: it keeps crashing, waits for a
/// cluster that has forgotten it, still considers itself a member, or was given up.
fn cannot_boot(target: Target<'_>) -> bool {
    match target.state {
        _ if target.is_blank() => true,
        NodeState::Restarting => true,
        NodeState::Starting => !target.is_listed(),
        NodeState::Down => !target.is_listed() || target.unit() == Some(&UnitState::Failed),
        // Its data is stale: the cluster continued without it.
        NodeState::Running | NodeState::AppStopped => target.is_forgotten(),
        NodeState::Unreachable | NodeState::NotRunning | NodeState::Hung | NodeState::Unknown => {
            false
        }
    }
}

/// The nodes whose definitions are copied before a node joins: those that stay, and those that are
/// destroyed.
fn nodes_to_back_up(target: Target<'_>) -> Vec<NodeName> {
    let mut nodes = vec![target.through().clone()];
    if target.state == NodeState::Running {
        nodes.push(target.node.clone());
    }
    nodes
}

/// The cluster has gone on without a former member that serves nobody, so it misses nothing of that one's data.
fn wipe_effects(target: Target<'_>, aside: Option<&str>) -> Vec<Effect> {
    let mut effects = blast::of_wipe(target, aside);
    let is_unused = !target.is_listed() && !target.is_running();
    if is_unused && let Some(fate) = effects.first_mut() {
        let safety = if aside.is_some() {
            Safety::SetAside
        } else {
            Safety::Blank
        };
        *fate = Effect::change(fate.to_string()).safe(safety).leading();
    }
    effects
}

/// Whether it is still stopped as a run left it, which removed it at no loss.
fn is_outdated(target: Target<'_>) -> bool {
    if target.state != NodeState::AppStopped {
        return false;
    }
    let mut was_stopped = false;
    let mut was_removed = false;
    for leftover in target.model.leftovers(target.now) {
        if leftover.is_confirmed && leftover.trace.part.node() == Some(target.node) {
            let condition = &leftover.trace.condition;
            was_stopped |= *condition == PartCondition::AppStopped;
            was_removed |= *condition == PartCondition::Removed && leftover.run.found_copies;
        }
    }
    was_stopped && was_removed
}

pub(crate) fn destroyed(target: Target<'_>) -> Effect {
    if is_outdated(target) {
        let words = format!(
            "{} is reset, which deletes its outdated data, and joins the cluster",
            target.node
        );
        return Effect::change(words).safe(Safety::Outdated).leading();
    }
    if holds_nothing(target) {
        let words = format!(
            "{} joins the cluster, and takes over its users and policies",
            target.node
        );
        return Effect::change(words).safe(Safety::Blank).leading();
    }
    Effect::loss(format!(
        "everything that {} holds is destroyed: queues, messages, users, virtual hosts, policies",
        target.node
    ))
    .leading()
}

fn join_checks(target: Target<'_>) -> Checks<'_> {
    let mut checks = Checks::of_change(target);
    checks.make(&COMPANY, target);
    let entry = [
        &HOLDINGS, &COPIES, &VERSIONS, &NAMES, &PORTS, &COOKIE, &HANDSHAKE,
    ];
    if target.is_listed() && !cannot_boot(target) {
        for check in entry {
            checks.skip(check, "it is already a member");
        }
    } else if (cannot_boot(target) && !target.is_running()) || is_outdated(target) {
        let (of_data, others) = entry.split_at(2);
        let why = if cannot_boot(target) {
            "its data is moved aside"
        } else {
            "the run that removed it has checked its data"
        };
        for check in of_data {
            checks.skip(check, why);
        }
        checks.make_all(others.iter().copied(), target);
    } else {
        checks.make_all(entry, target);
    }
    checks
}

fn require_running_vm(target: Target<'_>, checks: &mut Checks<'_>) -> Result<(), Refusal> {
    let node = target.node;
    let host = &target.host.name;
    checks.require(
        target,
        Target::is_up,
        "and only a node whose Erlang VM is up can join",
    )?;
    if target.state == NodeState::AppStopped || !target.model.refuses_api(host) {
        return Ok(());
    }
    checks.refuse(
        format!("{node} runs, but its management API is not open"),
        format!("on {host}: rabbitmq-plugins enable rabbitmq_management"),
    )
}

/// A node's state before the steps that join it, and the load balancers where this run took it out.
#[derive(Debug, Clone, Copy)]
enum Arrival<'a> {
    /// As observed.
    AsSeen(&'a [BalancerCommand]),
    /// Running with an empty disk, after the earlier steps.
    Blank(&'a [BalancerCommand]),
}

/// The steps that let a node join; if it is a member, each step finds nothing to do.
fn join_steps(target: Target<'_>, kind: NodeType, arrival: Arrival<'_>) -> Vec<Step> {
    let node = target.node;
    let via = target.through();
    let (is_blank, taken_out) = match arrival {
        Arrival::AsSeen(taken_out) => (false, taken_out),
        Arrival::Blank(taken_out) => (true, taken_out),
    };
    let version = target.model.capability(target.now).version;
    let stops_first = version
        .as_ref()
        .is_none_or(|version| !version.has(Feature::JoinWhileRunning))
        && (is_blank || !target.is_listed());
    let mut steps = Vec::new();
    let mut taken_out = taken_out.to_vec();
    let may_be_reset = !is_blank && !target.is_listed() && target.state == NodeState::AppStopped;
    if may_be_reset && version.is_some_and(|version| version.has(Feature::ResetSpoilsJoin)) {
        let servers = Servers::of(target);
        steps = servers.take_out(target, &target.still_outside());
        steps.push(start_alone(target));
        taken_out = servers.used;
    }
    let mut before = vec![target.others_unchanged(), target.not_member()];
    if stops_first {
        let stop = target.stop_app_outside();
        // An Erlang VM that was restarted meanwhile has also started its app.
        before.extend(stop.after.clone());
        if is_blank || target.state == NodeState::Running {
            steps.push(stop);
        }
    }
    let join = CtlVerb::JoinCluster {
        to: via.clone(),
        kind,
    };
    let member = Question::member(node, via);
    let title = format!("join {node} to {via}");
    steps.push(
        target
            .step("join", title, JOIN_DEADLINE)
            .ctl(node, join)
            .only_if(before)
            .proved_by([member]),
    );
    let ram_proof = (kind == NodeType::Ram).then(|| Question::type_is(node, kind));
    let start = target
        .start_app()
        .proved_by([Question::peers_see(node, NodeState::Running)]);
    steps.push(start.and_until(ram_proof));
    steps.push(await_vhosts(target));
    steps.extend(Servers::of(target).put_back(target, &taken_out));
    steps.extend(target.balancers_but(&taken_out));
    steps
}

/// After a `reset`, only a start of its own gives a node a whole metadata store.
fn start_alone(target: Target<'_>) -> Step {
    Step {
        id: "start-alone".to_owned(),
        ..target
            .start_app()
            .proved_by([Question::standalone(target.node)])
    }
}

/// A running node may fail to start a virtual host, and with it all of its queues.
fn await_vhosts(target: Target<'_>) -> Step {
    let title = format!("wait until {} serves every virtual host", target.node);
    target
        .step("virtual-hosts", title, VHOSTS_DEADLINE)
        .proved_by([Question::virtual_hosts_run(target.node)])
}
