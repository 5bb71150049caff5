//! Owns the runbooks for whole clusters: `stop-cluster`, `start-cluster`, `forget-offline` and
//! `recover-lost-node`, and what they share: the members while no broker answers, and the steps
//! that start them. `order` decides who starts first.

mod order;
mod recover;
mod rescue;
mod standalone;
mod standing;
pub(crate) mod start;
pub(crate) mod stop;

pub(crate) use recover::{forget_offline, recover_lost};

use crate::arguments::fence::FENCED;
use crate::prelude::*;
use crate::steps::rotation::BALANCER_DEADLINE;
use rmqtop_model::UnitState;

pub(crate) static STOP_CLUSTER: RunbookSpec = RunbookSpec {
    name: "stop-cluster",
    known_as: &["systemctl stop, all"],
    words: "stop every member and record the order",
    details: "RAM members stop first. The broker on the host with the VIP stops last.",
    args: &[ACCEPT_SIDE_EFFECTS],
    harm: |_| Harm::Disruption,
    forbids: |asked| {
        let stopped = [
            NodeState::Down,
            NodeState::Unreachable,
            NodeState::NotRunning,
        ];
        let reason = || "no member runs".to_owned();
        asked.all_are(&stopped).then(reason)
    },
    takes_down: Down::SoFar,
    requires: Requirements {
        asks: &[Ask::Queues],
        ..on_hosts(&[Tool::Ctl, Tool::Service])
    },
    ..USUAL
};

pub(crate) static START_CLUSTER: RunbookSpec = RunbookSpec {
    name: "start-cluster",
    known_as: &["systemctl start, all"],
    words: "start every member in the right order",
    details: "On Mnesia the member that stopped last starts first; the members' disks show which \
        one that is, so you can run this from any machine. On Khepri a majority starts together.",
    args: &[],
    harm: |_| Harm::None,
    forbids: |asked| {
        let reason = || "every member is already running".to_owned();
        asked.all_are(&[NodeState::Running]).then(reason)
    },
    takes_down: Down::All,
    requires: Requirements {
        asks: &[Ask::Of(SourceKind::NodeFiles)],
        ..on_hosts(&[Tool::Ctl, Tool::Service])
    },
    ..USUAL
};

/// Running the CLI tool offline needs the broker's files.
const OFFLINE: Outside = Outside {
    programs: &[Program::Broker],
    why: "which cannot run commands while its broker is down",
    instead: || {
        "start a container of the same image with its volumes and a shell, and run `rabbitmqctl \
        forget_cluster_node --offline` there"
            .into()
    },
};

pub(crate) static FORGET_OFFLINE: RunbookSpec = RunbookSpec {
    name: "forget-offline",
    known_as: &["forget_cluster_node --offline"],
    group: Group::Membership,
    words: "remove a lost member while the cluster is down",
    details: "Works on the disk of the survivor with the newest data (Mnesia, until 4.2).",
    args: &[
        NODE,
        Arg {
            key: "on",
            place: Place::Needed,
            value: "SURVIVOR",
            label: "on the disk of",
            help: "the survivor that stopped last: its disk has the latest state",
            ..OPTION
        },
    ],
    begins: &[NodeState::Down, NodeState::Unreachable],
    forbids: a_member_runs,
    takes_down: Down::Current,
    outside: Some(OFFLINE),
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::NodeFiles),
            Ask::Of(SourceKind::ConfigFiles),
            Ask::TakenOut,
        ],
        ..on_hosts(&[Tool::Ctl, Tool::Service])
    },
    ..USUAL
};

pub(crate) static RECOVER_LOST_NODE: RunbookSpec = RunbookSpec {
    name: "recover-lost-node",
    known_as: &["force_boot"],
    words: "continue without members that are lost for good",
    details: "The lost members are forgotten, and the others start; members that wait are stopped \
        first. On Khepri without a majority, the survivors continue with their newest metadata. With \
        --fenced the survivors' data is copied, and quorum queues and streams without a majority \
        continue from their surviving replicas (from 3.12); their newest messages may be missing.",
    args: &[FENCED, ACCEPT_SIDE_EFFECTS],
    forbids: |asked| a_member_runs(asked).filter(|_| !may_have_lost(asked)),
    takes_down: Down::All,
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::NodeFiles),
            Ask::Of(SourceKind::ConfigFiles),
            Ask::TakenOut,
            Ask::Of(SourceKind::Data),
            Ask::Of(SourceKind::DataSpace),
        ],
        // A member lists no queues while it waits for a silent one.
        follow_ups: |Asked { model, now, .. }| {
            let (running, members) = model.strength(now);
            Vec::from_iter((running == members).then_some(Fact::Source(SourceKind::Queues)))
        },
        ..on_hosts(&[Tool::Ctl, Tool::Service])
    },
    ..USUAL
};

/// What gives up the lost members, as advice.
fn give_up(model: &Model) -> Advice {
    Runbook::RecoverLostNode
        .command()
        .left_open("--fenced")
        .run(&model.aim)
}

/// The time limit from the systemd command until the Erlang VM is registered.
const RUNTIME_DEADLINE: Duration = Duration::from_secs(60);
/// A node waits up to 300 s for the others (Mnesia 10 times 30 s; Khepri for a leader), then boots.
const BOOT_DEADLINE: Duration = Duration::from_secs(420);
/// Queues recover after their node has started: large ones must read their index.
const QUEUES_DEADLINE: Duration = Duration::from_secs(180);

/// Why the data of a survivor cannot be edited offline: the cluster is running.
fn a_member_runs(asked: Asked<'_>) -> Option<String> {
    let nodes = asked.model.nodes(asked.now);
    let running = nodes.iter().find(|node| node.state == NodeState::Running)?;
    Some(format!("use forget instead: {} is running", running.name))
}

/// Whether a member is out of sight, or queues count on former ones.
fn may_have_lost(Asked { model, now, .. }: Asked<'_>) -> bool {
    let mut rows = model.queue_rows(now).0.iter();
    model.nodes(now).iter().any(|it| it.state.is_out_of_sight())
        || rows.any(|it| model.is_stranded(it, now))
}

/// The choice between waiting for members and giving them up.
fn wait_or_give_up(model: &Model, lost: &str) -> Advice {
    advice!(
        "wait for {lost}, then {} loses nothing; if that never comes, make sure that what is \
         lost stays off, and run {}",
        Runbook::StartCluster.named(),
        give_up(model)
    )
}

/// The declared nodes that are, or may be, members: all of them if no broker answers.
///
/// # Errors
///
/// A refusal if a member is not declared, or its host cannot be reached for commands.
fn members(asked: Asked<'_>) -> Result<Vec<Target<'_>>, Refusal> {
    let declared: Vec<_> = asked
        .model
        .inventory
        .nodes()
        .map(|(_, node)| node)
        .collect();
    let members = asked.model.members();
    if let Some(undeclared) = members.iter().find(|name| !declared.contains(name)) {
        asked.at(undeclared)?;
    }
    if declared.is_empty() {
        return Checks::new(asked.action).refuse(
            "your configuration names no node",
            "add `node = …` to the hosts that run a broker",
        );
    }
    let members = declared.into_iter();
    let members = members.filter(|node| asked.model.is_member(node, asked.now) != Some(false));
    members.map(|node| asked.at(node)).collect()
}

/// An id that is unique in a plan with a step of this kind for each member.
fn id(verb: &str, node: &NodeName) -> String {
    format!("{verb}-{}", node.short())
}

impl Target<'_> {
    /// Starts the service and continues as soon as the Erlang VM is up: the app may wait for
    /// members that are started next.
    fn start_runtime(self) -> Step {
        let (node, service) = (self.node, self.service());
        let title = format!("start {service} of {node}; its app may wait for the others");
        // A member that waits has no Erlang VM between two attempts, and is not stopped either.
        let waits = matches!(self.state, NodeState::Starting | NodeState::Restarting);
        let stopped = (!waits).then(|| Question::stopped(vec![node.clone()]));
        self.step(&id("start", node), title, RUNTIME_DEADLINE)
            .sends(self.systemd(ServiceVerb::StartNoBlock))
            .only_if(Vec::from_iter(stopped))
            .proved_by([Question::runtime_up(node)])
    }

    /// Starts the app of a member whose Erlang VM is up but does not boot by itself; otherwise its
    /// service.
    fn start_any(self) -> Vec<Step> {
        let idles =
            self.state == NodeState::AppStopped && self.unit().is_some_and(UnitState::is_up);
        if idles {
            let id = id("start-app", self.node);
            let runs = Question::self_reports(self.node);
            let step = self.start_app().proved_by([runs]);
            return vec![Step { id, ..step }];
        }
        self.unlimited(self.start_runtime())
    }
}

/// Waits until `nodes` run, and each sees the others running.
pub(crate) fn run_together(host: HostName, step: &str, nodes: &[NodeName]) -> Step {
    let title = match nodes {
        [one] => format!("wait until {one} runs"),
        several => format!("wait until {} run and see each other", and(several)),
    };
    let together = Question::run_together(nodes.to_vec());
    Step::new(step, title, host, BOOT_DEADLINE).proved_by([together])
}

/// Waits until no queue is down and, if the number is known, until there are as many as before.
fn queues_well(host: HostName, durable: Option<u64>) -> Step {
    let mut after = vec![Question::QueuesUp];
    after.extend(durable.map(Question::queues_back));
    let title = "wait until no queue is down or without a majority";
    Step::new("queues", title, host, QUEUES_DEADLINE).proved_by(after)
}

/// Like `queues_well`, for the queues that can do without the lost nodes.
fn surviving_queues_well(host: HostName, lost: &[NodeName]) -> Step {
    let title = "wait for the queues that do not need the lost nodes";
    Step::new("queues", title, host, QUEUES_DEADLINE)
        .proved_by([Question::surviving_queues_up(lost.to_vec())])
}

/// Waits until the load balancers use all of these members, if any was in use.
fn balancers_use(host: HostName, members: &[Target<'_>]) -> Option<Step> {
    let used = members.iter().filter_map(|target| {
        let on = target.waiting_balancers();
        (!on.is_empty()).then(|| Question::balancers_use(target.node, on))
    });
    let used: Vec<_> = used.collect();
    let title = "wait until the load balancers use the members again";
    let step = Step::new("load-balancers", title, host, BALANCER_DEADLINE);
    (!used.is_empty()).then(|| step.proved_by(used))
}
