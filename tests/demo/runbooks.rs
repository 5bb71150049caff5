//! The smaller runbooks, each on a cluster in the right state for it.

use crate::begin;
use crate::runs::{
    again, all_well, confirmation, done, node, run, until, well_once_mirrors_catch_up,
};
use rmqtop_cli::Demo;
use rmqtop_cli::commands::status::look;
use rmqtop_model::{
    ClusterName, ConnectionRow, Looked, Mode, NodeType, Payload, QueueName, Shown, SourceKind,
    Start, VhostName, clock,
};
use rmqtop_runbooks::MoveTarget;
use rmqtop_runbooks::Removal;
use rmqtop_runbooks::{Action, ReplayInto, RestartManner, RunOutcome, Selection, StopManner};
use rmqtop_simulator::{Event, Kind, MemberSet, Release, Scenario};
use rmqtop_testkit::planning::Planning;
use rstest::rstest;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// Applies events, and waits for their consequences.
async fn happens(demo: &Demo, events: &[Event]) {
    for event in events {
        demo.simulation.stage.with(|world| world.happen(event));
        demo.simulation.stage.skip(Duration::from_secs(4));
    }
    demo.simulation.settled().await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_service_is_stopped_started_and_restarted(
    #[values(Release::R310, Release::R40, Release::R44)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let stop = Action::StopNode {
        node: node(2),
        manner: StopManner::Orderly,
    };
    done(&demo, stop.clone()).await;
    again(&demo, stop).await;
    done(&demo, Action::StartNode { node: node(2) }).await;
    again(&demo, Action::StartNode { node: node(2) }).await;
    done(&demo, Action::RestartNode { node: node(1) }).await;
    well_once_mirrors_catch_up(&demo).await;
}

/// Each host goes silent for a while, then comes back with all its services. Clients can always
/// connect, because the VIP moves away before its host reboots.
#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_host_reboots_in_turn(#[values(Release::R310, Release::R43)] release: Release) {
    let demo = begin(Scenario::Healthy, release).await;
    let reboot = Action::RollingRestart {
        only: Vec::new(),
        manner: RestartManner::Reboot,
    };
    let sent = done(&demo, reboot).await;
    let orders = sent.iter().filter(|line| line.starts_with("systemctl"));
    let orders: Vec<&String> = orders.collect();
    let reboot = "systemctl reboot";
    assert_eq!(
        orders,
        [reboot, reboot, "systemctl stop keepalived", reboot]
    );
    let booted = demo.simulation.stage.with(|world| {
        let hosts = world.hosts().iter().map(|host| host.booted.unwrap());
        hosts.collect::<Vec<_>>()
    });
    // The holder of the VIP comes last.
    assert!(booted[1] < booted[2] && booted[2] < booted[0], "{booted:?}");
    all_well(&demo).await;
}

/// The plan names the intermediate releases and the features that the upgrade removes. It sends
/// nothing.
#[rstest]
#[case(Release::R310, "3.10 → 3.11 → 3.12 → 3.13 → 4.2 → 4.4", true)]
#[case(Release::R40, "4.0 → 4.2 → 4.4", false)]
#[case(Release::R43, "4.3 → 4.4", false)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_upgrade_path_to_a_newer_release_is_shown(
    #[case] release: Release,
    #[case] way: &str,
    #[case] loses_mirrors: bool,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let advice = Action::UpgradeAdvice { to: None };
    let plan = demo.engine().plan(&advice).await.unwrap();
    let told = |id: &str| {
        let mut checks = plan.preflight.iter();
        checks
            .find(|check| check.id == id)
            .unwrap()
            .evidence
            .join("\n")
    };
    assert_eq!(told("P75"), way);
    assert_eq!(told("P77").contains("4.4 has no ha-mode"), loses_mirrors);
    // The experimental flag of 4.0 does not have to be enabled.
    let flags = if release == Release::R43 { 4 } else { 3 };
    assert_eq!(
        told("P76"),
        format!("{flags} stable feature flags are enabled")
    );
    assert!(plan.is_advice() && plan.steps.is_empty());
    let last = "upgrade to the latest 4.4, with Erlang 27 to 29";
    assert!(plan.blast_radius().contains(&last.to_owned()), "{plan:#?}");
}

/// Whichever side is trusted, the members on the other side restart, and all agree again.
#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_cluster_recovers_from_a_partition(
    #[values(Release::R310, Release::R40)] release: Release,
    #[values(0, 2)] trusted: usize,
) {
    let demo = begin(Scenario::Partition, release).await;
    let recover = Action::RecoverPartition {
        trust: node(trusted),
    };
    let early = run(&demo, &recover).await.unwrap_err();
    assert_eq!(
        early.advice().unwrap(),
        "restore the network between them first; `rmqtop check` says how"
    );
    happens(&demo, &[Event::Healed]).await;
    until(&demo, |found| found.iter().any(|(id, _)| id == "N3")).await;
    let sent = done(&demo, recover.clone()).await;
    let verbs = ["stop_app", "systemctl stop", "systemctl start"];
    let order: Vec<_> = sent
        .iter()
        .filter_map(|line| verbs.iter().position(|verb| line.contains(verb)))
        .collect();
    let expected: &[usize] = if trusted == 0 {
        &[0, 1, 2]
    } else {
        &[0, 0, 1, 1, 2, 2]
    };
    assert_eq!(order, expected, "{sent:#?}");
    again(&demo, recover).await;
    well_once_mirrors_catch_up(&demo).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_member_is_forgotten_offline_on_the_last_survivor() {
    let demo = begin(Scenario::LostLastNode, Release::R310).await;
    let (lost, survivor) = (node(2), node(1));
    let forget = Action::ForgetOffline {
        node: lost.clone(),
        on: survivor.clone(),
    };
    done(&demo, forget.clone()).await;
    again(&demo, forget).await;
    let model = look(&demo.engine()).await;
    assert_eq!(model.lists(&survivor, &lost, clock::now()), Some(false));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hung_node_is_killed_and_started() {
    let demo = begin(Scenario::HungNode, Release::R43).await;
    let kill = Action::StopNode {
        node: node(2),
        manner: StopManner::Kill,
    };
    done(&demo, kill).await;
    done(&demo, Action::StartNode { node: node(2) }).await;
    all_well(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn quorum_queues_shrink_grow_and_rebalance(
    #[values(Release::R310, Release::R40, Release::R44)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let on_third = |demo: &Demo| {
        demo.simulation.stage.with(|world| {
            let quorum = world
                .queues()
                .iter()
                .filter(|queue| queue.kind == Kind::Quorum);
            quorum.filter(|queue| queue.replicas.has(2)).count()
        })
    };
    let before = on_third(&demo);
    done(&demo, Action::QuorumShrink { node: node(2) }).await;
    assert_eq!(on_third(&demo), 0);
    done(&demo, Action::QuorumGrow { node: node(2) }).await;
    again(&demo, Action::QuorumGrow { node: node(2) }).await;
    assert_eq!(on_third(&demo), before);
    done(&demo, Action::Rebalance).await;
    all_well(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_is_renamed(
    #[values(Release::R310, Release::R40, Release::R44)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let name = ClusterName::parse("the other one").unwrap();
    let rename = Action::RenameCluster { name };
    done(&demo, rename.clone()).await;
    again(&demo, rename).await;
    let name = demo.simulation.stage.with(|world| world.name().to_owned());
    assert_eq!(name, "the other one");
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cookie_is_aligned(
    #[values(Release::R310, Release::R40, Release::R44)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    happens(&demo, &[Event::ServiceStops(2), Event::Cookie(2, 7)]).await;
    let align = Action::CookieAlign {
        nodes: vec![node(2)],
    };
    done(&demo, align.clone()).await;
    again(&demo, align).await;
    done(&demo, Action::StartNode { node: node(2) }).await;
    all_well(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_becomes_a_ram_node_and_a_disc_node_again(
    #[values(Release::R310, Release::R40)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    done(&demo, Action::QuorumShrink { node: node(2) }).await;
    for kind in [NodeType::Ram, NodeType::Disc] {
        let turn = Action::NodeType {
            node: node(2),
            kind,
        };
        done(&demo, turn.clone()).await;
        again(&demo, turn).await;
    }
    all_well(&demo).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mirrors_are_created_and_synchronised() {
    let demo = begin(Scenario::Healthy, Release::R310).await;
    let mirrors = |demo: &Demo, name: &str| -> (MemberSet, MemberSet) {
        demo.simulation.stage.with(|world| {
            let queue = world
                .queues()
                .iter()
                .find(|queue| queue.name.0.raw() == name)
                .unwrap();
            (queue.replicas, queue.synced)
        })
    };
    assert_eq!(mirrors(&demo, "orders.paid").0.len(), 3);
    // A mirror that was down misses the messages published in the meantime.
    let away = demo.simulation.stage.with(|world| {
        let queue = world
            .queues()
            .iter()
            .find(|queue| queue.name.0.raw() == "orders.paid")
            .unwrap();
        (0..3).find(|at| *at != queue.leader).unwrap()
    });
    happens(
        &demo,
        &[Event::ServiceStops(away), Event::ServiceStarts(away)],
    )
    .await;
    let (replicas, synced) = mirrors(&demo, "orders.paid");
    assert_eq!((replicas.len(), synced.len()), (3, 2));
    let sync = Action::MirrorSync {
        vhost: VhostName::new("/"),
        queue: QueueName::new("orders.paid"),
    };
    done(&demo, sync.clone()).await;
    again(&demo, sync).await;
    let majority = Action::MirrorMajority {
        vhost: VhostName::new("/"),
        pattern: Shown::new("^audit"),
    };
    done(&demo, majority.clone()).await;
    again(&demo, majority).await;
    assert_eq!(mirrors(&demo, "audit").0.len(), 2);
}

/// HAProxy on the same host also listens on an AMQP port. It must not be mistaken for the stopped
/// broker.
#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_on_a_load_balancer_host_is_forgotten_and_rejoins(
    #[values(Release::R310, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let (node, via) = (node(1), None);
    done(
        &demo,
        Action::Forget {
            node: node.clone(),
            via,
        },
    )
    .await;
    let found = rmqtop_testkit::reported(&look(&demo.engine()).await, clock::now());
    let stopped = found.iter().find(|finding| finding.id == "N1").unwrap();
    assert_eq!(
        stopped.runbook.as_ref().map(ToString::to_string).as_deref(),
        Some("rejoin"),
        "{stopped:?}"
    );
    done(&demo, Action::Rejoin { node, to: None }).await;
    all_well(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_left_is_wiped(
    #[values(Release::R310, Release::R40, Release::R44)] release: Release,
) {
    let demo = begin(Scenario::NodeDown, release).await;
    let forget = Action::Forget {
        node: node(2),
        via: None,
    };
    done(&demo, forget).await;
    done(&demo, Action::Wipe { node: node(2) }).await;
    let aside = demo
        .simulation
        .stage
        .with(|world| world.hosts()[2].aside.len());
    assert_eq!(aside, 1);
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_queue_is_purged_and_deleted(#[values(Release::R310, Release::R43)] release: Release) {
    let demo = begin(Scenario::Healthy, release).await;
    let messages = |name: &str| {
        demo.simulation.stage.with(|world| {
            let mut queues = world.queues().iter();
            let queue = queues.find(|queue| queue.name.0.raw() == name);
            queue.map(|queue| queue.messages)
        })
    };
    let shift = Action::QueueMove {
        vhost: VhostName::new("/"),
        queues: vec![QueueName::new("orders.paid")],
        pattern: None,
        to: MoveTarget::named("stock"),
        which: Selection::first(0),
        filter: None,
        create: None,
        rekey: None,
    };
    done(&demo, shift).await;
    // Use one queue of each type without clients: a queue that was empty at planning time must
    // still be empty.
    demo.simulation.stage.declare(66).await;
    for name in ["orders.paid.8", "orders.new.8"] {
        let (vhost, queue) = (VhostName::new("/"), QueueName::new(name));
        let purge = Action::QueuePurge {
            vhost: vhost.clone(),
            queues: vec![queue.clone()],
            removal: Removal::default(),
        };
        done(&demo, purge).await;
        assert!(messages(name).is_some());
        let delete = Action::QueueDelete {
            vhost,
            queues: vec![queue],
            only: Vec::new(),
            removal: Removal::default(),
        };
        done(&demo, delete).await;
        assert_eq!(messages(name), None);
    }
    all_well(&demo).await;
}

/// The messages that `queue-look` shows.
async fn shown(demo: &Demo, queue: &str) -> Arc<Looked> {
    let look = Action::QueueLook {
        vhost: VhostName::new("/"),
        queue: QueueName::new(queue),
        limit: 5,
        from: Start::Last,
        filter: None,
    };
    let engine = demo.engine();
    let plan = engine.plan(&look).await.unwrap();
    let confirmation = confirmation(&plan);
    assert!(confirmation.typed.is_empty(), "a look is a simple change");
    let started = engine.start(plan, &Mode::Operate, &confirmation);
    let mut handle = started.unwrap();
    while handle.next().await.is_some() {}
    let looked = handle.looked.clone().unwrap();
    assert_eq!(handle.ended().await.unwrap(), RunOutcome::Done);
    looked
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_letters_are_shown_and_replayed() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let dead = "mail.dead";
    let looked = shown(&demo, dead).await;
    let deaths = looked.messages.iter().map(|it| it.first_death().unwrap());
    let queues: Vec<String> = deaths.map(|death| death.queue.to_string()).collect();
    assert_eq!(queues, ["mail"; 5]);
    assert!(looked.messages[0].body.start().contains("customer"));
    let replay = |queue: &str| Action::QueueReplay {
        vhost: VhostName::new("/"),
        queues: vec![QueueName::new(queue)],
        into: ReplayInto::Exchange,
        which: Selection::first(0),
        filter: None,
        rekey: None,
    };
    done(&demo, replay(dead)).await;
    let refusal = demo.engine().plan(&replay(dead)).await.unwrap_err();
    assert_eq!(refusal.reason, format!("no message is ready in {dead}"));
    all_well(&demo).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_are_closed_by_name_or_by_user() {
    let demo = begin(Scenario::Healthy, Release::R310).await;
    let open = async || {
        let engine = demo.engine();
        let seen = engine.observe(|kind| kind == SourceKind::Connections).await;
        let outcome = seen.into_iter().next().unwrap().outcome.unwrap();
        let Payload::Connections(page) = outcome else {
            panic!("{outcome:?}");
        };
        page.rows
    };
    let close = |connections: Vec<Shown>, user: Option<&str>| Action::ConnectionClose {
        connections,
        user: user.map(Shown::new),
        reason: Shown::new("a test"),
    };
    let before = open().await;
    let two: Vec<Shown> = before.iter().take(2).map(|row| row.name.clone()).collect();
    let address = Shown::new(&before[0].ends.unwrap().client.to_string());
    let by_address = close(vec![address], None);
    let instead = demo.engine().plan(&by_address).await.unwrap_err().instead;
    assert!(instead.unwrap().words().contains(two[0].as_str()));
    let sent = done(&demo, close(two.clone(), None)).await;
    assert_eq!(sent.len(), 2, "{sent:?}");
    assert!(sent[0].contains("X-Reason: a test"), "{}", sent[0]);
    let refusal = demo.engine().plan(&close(two, None)).await.unwrap_err();
    assert!(refusal.reason.contains("already closed"), "{refusal}");
    done(&demo, close(Vec::new(), Some("mail"))).await;
    let is_of_mail = |row: &&ConnectionRow| row.user == Some(Shown::new("mail"));
    let after = open().await;
    let names = |rows: &[ConnectionRow]| -> BTreeSet<Shown> {
        rows.iter()
            .filter(is_of_mail)
            .map(|row| row.name.clone())
            .collect()
    };
    assert!(names(&before).is_disjoint(&names(&after)));
}

/// Both load balancers get rsyslog and logrotate rules.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn haproxy_and_keepalived_get_log_files() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let setup = Action::LogsSetup { hosts: Vec::new() };
    // A failure on the second host must also roll back the first, so the undo steps come last.
    let steps = demo.engine().plan(&setup).await.unwrap().steps;
    let undoes: Vec<bool> = steps.iter().map(|it| it.takes_back.is_some()).collect();
    assert_eq!(undoes, [[false; 6], [true; 6]].concat());
    let sent = done(&demo, setup.clone()).await;
    let restarts = sent
        .iter()
        .filter(|line| *line == "systemctl restart rsyslog");
    assert_eq!((sent.len(), restarts.count()), (6, 2), "{sent:#?}");
    again(&demo, setup).await;
    all_well(&demo).await;
}
