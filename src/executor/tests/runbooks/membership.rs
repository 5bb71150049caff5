//! The runbooks for membership, node types and replicas: their plans, version gates, refusals, a
//! fault at every step, and that the second run sends nothing.

use rmqtop_model::{
    ClusterName, Moment, NodeType, Observation, Payload, QueueType, SourceKind, ViewScope,
};
use rmqtop_runbooks::{Action, Plan, Question, Refusal, RunOutcome, Verdict};
use rmqtop_testkit::cluster::{Cluster, Life, node};
use rmqtop_testkit::doubles::{
    Act, Outlines, Reply, World, act, commands, faulted, overtaken, resume, twice,
};
use rmqtop_testkit::planning;
use rstest::rstest;
use std::time::Duration;

/// The test cases, named after runbook and starting state. All act on member 3.
const ALL: [&str; 13] = [
    "join",
    "join-stopped",
    "join-ram",
    "rejoin",
    "rejoin-stale",
    "leave",
    "forget",
    "forget-dead",
    "node-type",
    "rename-cluster",
    "quorum-grow",
    "quorum-shrink",
    "rebalance",
];

fn action(name: &str) -> Action {
    let node = node(2);
    let to = None;
    match name {
        "join" | "join-stopped" => Action::Join {
            node,
            to,
            kind: NodeType::Disc,
        },
        "join-ram" => Action::Join {
            node,
            to,
            kind: NodeType::Ram,
        },
        "rejoin" | "rejoin-stale" => Action::Rejoin { node, to },
        "leave" => Action::Leave { node },
        "forget" | "forget-dead" => Action::Forget { node, via: None },
        "node-type" => Action::NodeType {
            node,
            kind: NodeType::Ram,
        },
        "rename-cluster" => Action::RenameCluster {
            name: ClusterName::parse("orders \"west\"").unwrap(),
        },
        "quorum-grow" => Action::QuorumGrow { node },
        "quorum-shrink" => Action::QuorumShrink { node },
        "rebalance" => Action::Rebalance,
        other => panic!("{other}"),
    }
}

/// A cluster on which the runbook has something to do.
fn before(name: &str) -> Cluster {
    let mut cluster = Cluster::healthy();
    match name {
        "join" | "join-ram" | "rejoin" => cluster.strangers = vec![2],
        "join-stopped" => {
            cluster.strangers = vec![2];
            cluster.lives[2] = Life::AppStopped;
        }
        "rejoin-stale" => cluster.lives[2] = Life::AppStopped,
        "forget-dead" => cluster.lives[2] = Life::HostDead,
        "quorum-grow" => cluster = cluster.with_queue("orders", QueueType::Quorum, &[0, 1]),
        "leave" | "forget" | "quorum-shrink" => {
            cluster = cluster.with_queue("orders", QueueType::Quorum, &[2, 0, 1]);
        }
        "rebalance" => {
            for queue in ["orders", "invoices", "events"] {
                cluster = cluster.with_queue(queue, QueueType::Quorum, &[0, 1, 2]);
            }
        }
        _ => {}
    }
    if !matches!(name, "node-type" | "rebalance") {
        cluster = cluster.with_queue("sessions", QueueType::Classic, &[2]);
        if cluster.strangers == [2] || name == "forget-dead" {
            cluster.queues.pop();
        }
    }
    cluster
}

fn plan(name: &str, cluster: &Cluster) -> Result<Plan, Refusal> {
    let now = Moment::ORIGIN;
    planning::plan(&action(name), &cluster.model(now), now)
}

#[test]
fn plans_match_the_snapshot() {
    let mut outlines = Outlines::default();
    for name in ALL {
        let plan = plan(name, &before(name)).unwrap_or_else(|refusal| panic!("{name}: {refusal}"));
        outlines.plan(name, &plan);
    }
    insta::assert_snapshot!("plans", outlines.text());
}

/// The first of three fresh nodes has no other member yet that could confirm its reports.
#[tokio::test(start_paused = true)]
async fn two_fresh_nodes_join_the_first() {
    let mut cluster = Cluster::healthy();
    cluster.strangers = vec![1, 2];
    let join = Action::Join {
        node: node(2),
        to: Some(node(0)),
        kind: NodeType::Disc,
    };
    let count =
        commands(&planning::plan(&join, &cluster.model(Moment::ORIGIN), Moment::ORIGIN).unwrap());
    let ran = twice(&join, cluster, count).await;
    assert_eq!(ran.cluster.members(), [0, 2], "{}", ran.story());
}

#[tokio::test(start_paused = true)]
async fn each_runbook_succeeds_and_a_second_run_sends_nothing() {
    for name in ALL {
        let count = commands(&plan(name, &before(name)).unwrap());
        let ran = twice(&action(name), before(name), count).await;
        assert_eq!(ran.sent.len(), count, "{name}: {}", ran.story());
    }
}

#[tokio::test(start_paused = true)]
async fn handles_a_fault_at_every_step() {
    for name in ALL {
        let count = commands(&plan(name, &before(name)).unwrap());
        faulted(&action(name), &before(name), count, 69).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_is_refused_if_the_cluster_changed_since_planning() {
    for name in ALL {
        overtaken(&action(name), before(name)).await;
    }
}

/// From 4.1 on, a join needs no `stop_app`.
#[rstest]
#[case::mnesia("3.10.8", None, &["stop_app", "join_cluster", "start_app"])]
#[case::mnesia_4("4.0.5", Some(false), &["stop_app", "join_cluster", "start_app"])]
#[case::khepri_4("4.0.5", Some(true), &["stop_app", "join_cluster", "start_app"])]
#[case::from_4_1("4.1.4", Some(true), &["join_cluster", "start_app"])]
#[case::khepri_only("4.3.6", Some(true), &["join_cluster", "start_app"])]
fn join_commands_depend_on_the_version(
    #[case] version: &str,
    #[case] khepri: Option<bool>,
    #[case] expected: &[&str],
) {
    let mut cluster = before("join");
    cluster.version = version.to_owned();
    cluster.khepri = khepri;
    let plan = plan("join", &cluster).unwrap();
    let sent: Vec<String> = plan
        .steps
        .iter()
        .filter_map(|step| Some(step.change.as_ref()?.argv().args[5].clone()))
        .collect();
    assert_eq!(sent, expected);
}

#[rstest]
#[case::ram_on_khepri(
    "join-ram",
    "4.0.5",
    Some(true),
    "Khepri has no RAM nodes; this is RabbitMQ 4.0.5 · khepri"
)]
#[case::ram_on_4_3(
    "join-ram",
    "4.3.6",
    Some(true),
    "RAM nodes were removed in RabbitMQ 4.3; this is RabbitMQ 4.3.6 · khepri"
)]
#[case::type_on_khepri(
    "node-type",
    "4.0.5",
    Some(true),
    "Khepri has no RAM nodes; this is RabbitMQ 4.0.5 · khepri"
)]
#[case::type_on_4_3(
    "node-type",
    "4.3.6",
    Some(true),
    "RAM nodes were removed in RabbitMQ 4.3; this is RabbitMQ 4.3.6 · khepri"
)]
fn actions_that_this_version_does_not_support_are_refused(
    #[case] name: &str,
    #[case] version: &str,
    #[case] khepri: Option<bool>,
    #[case] reason: &str,
) {
    let mut cluster = before(name);
    cluster.version = version.to_owned();
    cluster.khepri = khepri;
    let refusal = plan(name, &cluster).unwrap_err();
    assert_eq!(refusal.reason, reason);
    assert!(refusal.instead.is_some());
}

#[rstest]
#[case("join-ram")]
#[case("node-type")]
fn ram_members_are_allowed_on_4_0_with_mnesia(#[case] name: &str) {
    let mut cluster = before(name);
    cluster.version = "4.0.5".to_owned();
    cluster.khepri = Some(false);
    plan(name, &cluster).unwrap();
}

fn refused(name: &str, cluster: &Cluster) -> String {
    let refusal = plan(name, cluster).unwrap_err();
    let instead = refusal.advice().unwrap_or_default();
    format!("{}\ninstead: {instead}", refusal.reason)
}

/// The only disc member must stay one. A member that cannot shed its replicas keeps its type. The
/// last member neither leaves nor is forgotten. Shrinking leaves no queue without a majority.
#[test]
fn actions_that_would_lose_data_are_refused() {
    let mut outlines = Outlines::default();
    let mut refused = |what: &str, name: &str, cluster: &Cluster| {
        outlines.refusal(what, &plan(name, cluster).expect_err(what));
    };
    let mut only_disc = before("node-type");
    only_disc.ram = vec![0, 1];
    refused("the only disc member becomes RAM", "node-type", &only_disc);
    refused("the only disc member leaves", "leave", &only_disc);
    let replicas = before("node-type").with_queue("orders", QueueType::Quorum, &[2]);
    refused("with the only replica", "node-type", &replicas);
    let stopped = before("node-type")
        .with_queue("orders", QueueType::Quorum, &[0, 1, 2])
        .with_life(2, Life::AppStopped);
    refused("stopped, with a replica", "node-type", &stopped);
    let mut alone = Cluster::healthy();
    alone.lives = vec![Life::Down, Life::Down, Life::Running];
    refused("the last one leaves", "leave", &alone);
    refused("the last one is forgotten", "forget", &alone);
    let stranded = before("quorum-shrink").with_life(1, Life::Down);
    refused(
        "one of two replicas would be left",
        "quorum-shrink",
        &stranded,
    );
    let only = Cluster::healthy().with_queue("only", QueueType::Quorum, &[2]);
    refused("the only replica", "quorum-shrink", &only);
    let mut unseen = Cluster::healthy().with_life(2, Life::HostDead);
    unseen.lives[1] = Life::HostDead;
    unseen.version = "4.3.6".to_owned();
    unseen.khepri = Some(true);
    refused("without a majority", "forget", &unseen);
    insta::assert_snapshot!("refusals", outlines.text());
}

/// The dead member has one of two replicas: the other one alone has no majority to remove it, and
/// would never have a leader again. A stream without another replica online is just as bad.
#[test]
fn forget_is_refused_if_a_queue_has_no_quorum_to_drop_the_replica() {
    let pair = before("forget-dead").with_queue("pair", QueueType::Quorum, &[1, 2]);
    assert!(
        refused("forget-dead", &pair).contains("pair"),
        "{}",
        refused("forget-dead", &pair)
    );
    let mut log = Cluster::healthy().with_queue("log", QueueType::Stream, &[1, 2]);
    log.lives = vec![Life::Running, Life::Down, Life::Running];
    log.khepri = None;
    assert!(
        refused("forget", &log).contains("log"),
        "{}",
        refused("forget", &log)
    );
}

#[test]
fn a_stream_loses_its_only_replica_only_with_consent() {
    let cluster = before("forget-dead").with_queue("events", QueueType::Stream, &[2]);
    let refusal = plan("forget-dead", &cluster).unwrap_err();
    assert!(refusal.reason.ends_with("events in vhost /"), "{refusal}");
    assert!(refusal.advice().unwrap().contains("--accept-loss"));
}

#[test]
fn the_target_of_a_join_must_be_usable() {
    let now = Moment::ORIGIN;
    let join = |to| Action::Join {
        node: node(2),
        to: Some(to),
        kind: NodeType::Disc,
    };
    let cluster = before("join").with_life(1, Life::Down);
    let refused = |to| {
        let refusal = planning::plan(&join(to), &cluster.model(now), now).unwrap_err();
        refusal.reason
    };
    assert_eq!(
        refused(node(1)),
        "rabbit@rabbit-node2 is not running, does not answer, or cannot be reached for commands"
    );
    assert_eq!(
        refused(node(2)),
        "rabbit@rabbit-node3 cannot do this to itself"
    );
    assert_eq!(
        refused(node(7)),
        "rabbit@rabbit-node8 is not in your configuration"
    );
}

/// A silent peer delays the list of members, so a node reports only on itself: the members that are
/// missing from such an answer are not considered gone.
#[test]
fn an_answer_that_covers_one_node_removes_nobody() {
    let now = Moment::ORIGIN;
    let cluster = before("forget-dead");
    let mut model = cluster.model(now);
    for observation in cluster.look(&[SourceKind::Management], now) {
        let Ok(Payload::Management(mut report)) = observation.outcome.clone() else {
            continue;
        };
        let own = report.answered_by.clone();
        report.nodes.retain(|row| Some(&row.name) == own.as_ref());
        report.scope = ViewScope::Itself;
        model.apply(Observation {
            outcome: Ok(Payload::Management(report)),
            ..observation
        });
    }
    for name in ["forget-dead", "rejoin", "leave", "join"] {
        let refusal = planning::plan(&action(name), &model, now).unwrap_err();
        assert!(
            refusal.reason.contains("does not list its members"),
            "{name}: {}",
            refusal.reason
        );
    }
    let gone = Question::NotMember {
        node: node(2),
        by: node(0),
    };
    assert_eq!(gone.evaluate(&model, now).verdict, Verdict::CannotTell);
}

/// For a while the row of a new stream lists no replicas: that does not mean that there are none.
#[rstest]
#[case("forget")]
#[case("leave")]
#[case("node-type")]
fn a_member_is_kept_while_the_replicas_of_a_stream_are_unknown(#[case] name: &str) {
    let cluster = Cluster::healthy().with_queue("new", QueueType::Stream, &[]);
    let now = Moment::ORIGIN;
    let refusal = planning::plan(&action(name), &cluster.model(now), now).unwrap_err();
    assert_eq!(refusal.reason, "the replicas of new are not known");
    assert!(refusal.may_pass);
    let plain = Cluster::healthy().with_queue("old", QueueType::Stream, &[0, 1]);
    let steps = planning::plan(&action(name), &plain.model(now), now)
        .unwrap()
        .steps;
    // The list may not show a replica that the member has just got.
    assert!(steps.iter().any(|step| step.id == "shrink-streams"));
}

/// 4.3 cannot remove replicas from a member whose app is stopped, so `leave` is refused up front
/// and suggests `forget`.
#[rstest]
#[case("4.3.6", Life::AppStopped, false)]
#[case("4.3.6", Life::Running, true)]
#[case("4.0.5", Life::AppStopped, true)]
fn a_stopped_member_with_replicas_cannot_leave_on_4_3(
    #[case] version: &str,
    #[case] life: Life,
    #[case] may_leave: bool,
) {
    let mut cluster = Cluster::healthy()
        .with_queue("orders", QueueType::Quorum, &[0, 1, 2])
        .with_life(2, life);
    cluster.version = version.to_owned();
    let now = Moment::ORIGIN;
    let leave = Action::Leave { node: node(2) };
    let planned = planning::plan(&leave, &cluster.model(now), now);
    assert_eq!(planned.is_ok(), may_leave, "{planned:?}");
    if let Err(refusal) = planned {
        let instead = refusal.advice().unwrap();
        assert!(
            instead.starts_with("forget rabbit@rabbit-node3"),
            "{instead}"
        );
    }
}

/// The other members show the result long before a slow node has finished with its own data.
#[rstest]
#[case("leave", "reset")]
#[case("join", "join_cluster")]
#[case("node-type", "change_cluster_node_type")]
#[tokio::test(start_paused = true)]
async fn a_node_is_not_started_while_its_data_is_being_replaced(
    #[case] name: &str,
    #[case] verb: &str,
) {
    let world = |cluster, acts| World::new(cluster, acts).with_long_waits();
    let good = act(world(before(name), vec![Act::works(); 9]), &action(name)).await;
    let slow = good.sent.iter().position(|line| line.contains(verb));
    let mut acts = vec![Act::works(); 9];
    acts[slow.unwrap()] = Act::new(Some(Duration::ZERO), Reply::TimedOut);
    let starts = |sent: &[String]| sent.iter().any(|line| line.contains("start_app"));

    let ran = act(world(before(name), acts), &action(name)).await;
    assert!(!starts(&ran.sent), "{}", ran.story());
    assert!(matches!(ran.outcome, RunOutcome::Unknown { .. }));

    let mut busy = world(ran.cluster.clone(), vec![Act::works(); 9]);
    busy.at_work = usize::MAX;
    let early = resume(busy, &ran.state, &ran.id).await;
    assert!(!starts(&early.world.sent), "{:?}", early.outcome);

    let ended = world(ran.cluster.clone(), vec![Act::works(); 9]);
    let late = resume(ended, &ran.state, &ran.id).await;
    assert_eq!(late.outcome, RunOutcome::Done);
    assert!(starts(&late.world.sent));
    assert!(!late.world.sent.iter().any(|line| line.contains(verb)));
}
