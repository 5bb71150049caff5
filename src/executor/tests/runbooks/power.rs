//! The runbooks for whole clusters: their order, plans and refusals, a fault at every step, and
//! that the second run sends nothing. A cluster stopped from one machine can be started from
//! another.

use rmqtop_commands::{Change, CtlVerb};
use rmqtop_executor::journal::remembered::last_stop;
use rmqtop_model::{Moment, QueueType, SourceKind, StopRecord};
use rmqtop_runbooks::{Action, Plan, Refusal, RunOutcome, Verdict};
use rmqtop_testkit::cluster::{Cluster, Life, host, node};
use rmqtop_testkit::doubles::{
    Act, Outlines, Ran, Reply, World, act, clock, faulted, resume, twice,
};
use rmqtop_testkit::{effects, planning};
use rstest::rstest;
use std::time::Duration;

/// The test cases, named after runbook and starting state.
const ALL: [&str; 11] = [
    "stop-cluster",
    "stop-cluster-ram",
    "stop-cluster-part",
    "start-cluster",
    "start-cluster-ram",
    "start-cluster-khepri",
    "start-cluster-failed",
    "forget-offline",
    "recover-lost-node",
    "recover-lost-node-khepri",
    "recover-lost-node-alone",
];

fn action(name: &str) -> Action {
    if name.starts_with("stop-cluster") {
        Action::StopCluster
    } else if name.starts_with("start-cluster") {
        Action::StartCluster
    } else if name.starts_with("recover-lost-node") {
        Action::RecoverLostNode
    } else {
        Action::ForgetOffline {
            node: node(2),
            on: node(1),
        }
    }
}

/// All members are down, and the third stopped last. Each remembers which members were running when
/// it stopped.
fn down() -> Cluster {
    let mut cluster = Cluster::healthy();
    cluster.lives = vec![Life::Down; 3];
    cluster.ran = [(0, vec![0, 1, 2]), (1, vec![1, 2]), (2, vec![2])].into();
    cluster
}

/// Like `down`, but the third member's host is gone.
fn lost() -> Cluster {
    down().with_life(2, Life::HostDead)
}

fn khepri(mut cluster: Cluster) -> Cluster {
    cluster.version = "4.3.6".to_owned();
    cluster.khepri = Some(true);
    cluster
}

fn before(name: &str) -> Cluster {
    let served = || {
        let mut cluster = Cluster::healthy()
            .with_queue("orders", QueueType::Quorum, &[1, 0, 2])
            .with_queue("events", QueueType::Quorum, &[1, 0, 2])
            .with_queue("audit", QueueType::Quorum, &[2, 0, 1])
            .with_queue("sessions", QueueType::Classic, &[2]);
        cluster.connections = vec![2, 3, 1];
        cluster
    };
    match name {
        "stop-cluster" => served(),
        // The RAM member leads the most queues, but must still not be the last to stop.
        "stop-cluster-ram" => Cluster {
            ram: vec![1],
            ..served()
        },
        "stop-cluster-part" => served()
            .with_life(0, Life::Down)
            .with_life(2, Life::AppStopped),
        "start-cluster" => down(),
        "start-cluster-ram" => Cluster {
            ram: vec![1],
            ..down()
        },
        "start-cluster-khepri" => khepri(down()),
        // systemd considers two services failed; one of them is the first to start.
        "start-cluster-failed" => Cluster {
            failed: vec![0, 2],
            ..down()
        },
        "forget-offline" | "recover-lost-node" => lost(),
        "recover-lost-node-khepri" => {
            khepri(lost()).with_queue("orders", QueueType::Quorum, &[2, 0, 1])
        }
        "recover-lost-node-alone" => {
            khepri(lost().with_life(1, Life::HostDead)).with_queue("jobs", QueueType::Classic, &[0])
        }
        other => panic!("{other}"),
    }
}

fn plan_on(action: &Action, cluster: &Cluster) -> Result<Plan, Refusal> {
    let now = Moment::ORIGIN.later(Duration::from_secs(600));
    planning::plan(action, &cluster.model(now), now)
}

fn plan(name: &str, cluster: &Cluster) -> Result<Plan, Refusal> {
    plan_on(&action(name), cluster)
}

fn commands(plan: &Plan, cluster: &Cluster) -> usize {
    let is_down =
        |plan_host: &_| (0..3).any(|at| host(at) == *plan_host && cluster.lives[at] == Life::Down);
    let stops = plan.action == Action::StopCluster;
    let sends = plan.steps.iter().filter(|step| step.change.is_some());
    sends.filter(|step| !(stops && is_down(&step.host))).count()
}

/// A successful run sends one command for each step that has one.
fn steps_sent(name: &str) -> usize {
    let cluster = before(name);
    commands(&plan(name, &cluster).unwrap(), &cluster)
}

fn works(name: &str) -> World {
    World::new(before(name), (0..steps_sent(name)).map(|_| Act::soon()))
}

/// How many commands a successful run sends.
async fn sends(name: &str) -> usize {
    act(works(name), &action(name)).await.sent.len()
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

#[tokio::test(start_paused = true)]
async fn each_runbook_succeeds_and_a_second_run_sends_nothing() {
    for name in ALL {
        let count = steps_sent(name);
        let ran = twice(&action(name), before(name), count).await;
        assert!(ran.sent.len() <= count, "{name}: {}", ran.story());
    }
}

#[tokio::test(start_paused = true)]
async fn handles_a_fault_at_every_step() {
    for name in ALL {
        let count = sends(name).await;
        faulted(&action(name), &before(name), count, 1).await;
    }
}

/// The process of a run is killed during each of its commands, and somebody resumes the run.
#[tokio::test(start_paused = true)]
async fn a_killed_run_is_resumed() {
    for name in ALL {
        let count = sends(name).await;
        for at in 0..count {
            let acts = (0..count).map(|n| {
                if n == at {
                    Act::new(Some(Duration::ZERO), Reply::TimedOut)
                } else {
                    Act::soon()
                }
            });
            let mut world = World::new(before(name), acts).with_long_waits();
            world.blind_after = Some(at + 1);
            let ran = act(world, &action(name)).await;
            assert!(matches!(ran.outcome, RunOutcome::Unknown { .. }));
            // The command takes effect although nobody is watching.
            let mut cluster = ran.cluster.clone();
            if ran.sent.len() > at {
                let step = &ran.record().plan.steps.clone()[sending(&ran, at)];
                let on = (0..3).find(|member| host(*member) == step.host).unwrap();
                effects::take_effect(&mut cluster, on, step.change.as_ref().unwrap());
            }
            let world = World::new(cluster, (at + 1..count).map(|_| Act::soon()));
            let gone_on = resume(world, &ran.state, &ran.id).await;
            assert_eq!(gone_on.outcome, RunOutcome::Done, "{name} {at}");
            assert_eq!(gone_on.world.sent.len(), count - at - 1, "{name} {at}");
        }
    }
}

/// The step of the n-th command.
fn sending(ran: &Ran, nth: usize) -> usize {
    let record = ran.record();
    let sent = record.steps.iter().enumerate();
    let mut sent = sent.filter(|(_, step)| step.command.is_some());
    sent.nth(nth).unwrap().0
}

#[test]
fn an_impossible_action_is_refused_with_a_reason() {
    let offline = |lost, on| Action::ForgetOffline {
        node: node(lost),
        on: node(on),
    };
    let mut alone = down();
    alone.ran = [(0, vec![0]), (1, vec![1]), (2, vec![0, 1, 2])].into();
    let mut unread = down();
    unread.mute.push((SourceKind::NodeFiles, 1));
    let mut only_ram = Cluster::healthy();
    only_ram.ram = vec![1];
    only_ram.lives = vec![Life::Down, Life::Running, Life::Down];
    let mut one_left = khepri(lost());
    one_left.lives[1] = Life::HostDead;
    let mut wiped = down();
    wiped.wiped = vec![2];
    let mut ram = lost();
    ram.ram = vec![1];
    let cases = vec![
        ("start_last_lost", Action::StartCluster, lost()),
        ("start_last_wiped", Action::StartCluster, wiped),
        ("start_two_alone", Action::StartCluster, alone),
        ("start_unread", Action::StartCluster, unread),
        ("start_no_majority", Action::StartCluster, one_left.clone()),
        ("stop_only_ram", Action::StopCluster, only_ram),
        ("offline_khepri", offline(2, 1), khepri(lost())),
        (
            "offline_running",
            offline(2, 1),
            Cluster::healthy().with_life(2, Life::HostDead),
        ),
        ("offline_not_newest", offline(2, 0), lost()),
        ("offline_not_lost", offline(2, 1), down()),
        ("offline_ram", offline(2, 1), ram),
        ("offline_itself", offline(2, 2), down()),
        ("recover_nobody_lost", Action::RecoverLostNode, down()),
        (
            "recover_minority_runs",
            Action::RecoverLostNode,
            Cluster::healthy()
                .with_life(1, Life::HostDead)
                .with_life(2, Life::HostDead),
        ),
        (
            "recover_running",
            Action::RecoverLostNode,
            Cluster::healthy().with_life(2, Life::HostDead),
        ),
    ];
    let mut outlines = Outlines::default();
    for (name, action, cluster) in cases {
        outlines.refusal(name, &plan_on(&action, &cluster).expect_err(name));
    }
    insta::assert_snapshot!("refusals", outlines.text());
}

/// A member that hangs, or crashes at every start, cannot be started with the others.
#[rstest]
#[case(Cluster::healthy().with_life(0, Life::Down), Life::Hung, Some("stop-node rabbit@rabbit-node3 --kill"))]
#[case(down(), Life::Restarting, Some("remove the cause of that error"))]
#[case(down(), Life::Starting, None)]
fn a_member_that_cannot_start_must_be_repaired_first(
    #[case] others: Cluster,
    #[case] life: Life,
    #[case] instead: Option<&str>,
) {
    let cluster = others.with_life(2, life);
    match (plan_on(&Action::StartCluster, &cluster), instead) {
        (Ok(_), None) => {}
        (Err(refusal), Some(words)) => {
            let told = refusal.advice().unwrap();
            assert!(told.contains(words), "{told}");
        }
        (planned, _) => panic!("{planned:?}"),
    }
}

/// A host that was considered lost comes back after this many commands, and its node boots: it is
/// not forgotten then.
#[rstest]
#[case("recover-lost-node-alone", 1)]
#[case("recover-lost-node-khepri", 2)]
#[tokio::test(start_paused = true)]
async fn a_member_that_comes_back_is_not_forgotten(#[case] name: &str, #[case] after: usize) {
    let mut world = works(name);
    world.lose_after = Some((after, |cluster| cluster.lives[2] = Life::Starting));
    let ran = act(world, &action(name)).await;
    assert_eq!(ran.sent.len(), after, "{}", ran.story());
    let RunOutcome::Failed { reason } = &ran.outcome else {
        panic!("{}", ran.story());
    };
    let words = "rabbit@rabbit-node3 is starting";
    assert!(reason.contains(words), "{reason}");
}

/// A resumed run does not forget it either: the command had no effect, and is not sent again.
#[rstest]
#[case("forget-offline")]
#[case("recover-lost-node")]
#[tokio::test(start_paused = true)]
async fn a_member_that_came_back_is_not_forgotten_by_a_resumed_run(#[case] name: &str) {
    let fails = Act::new(None, Reply::Exit(69));
    let ran = act(World::new(before(name), [fails]), &action(name)).await;
    let back = before(name).with_life(2, Life::Starting);
    let resumed = resume(World::new(back, []), &ran.state, &ran.id).await;
    assert!(resumed.world.sent.is_empty());
    assert!(matches!(resumed.outcome, RunOutcome::Failed { .. }));
}

/// A member that runs without a majority is allowed to continue alone, without a restart.
#[test]
fn a_member_that_runs_without_a_majority_can_continue_alone() {
    let mut cluster = khepri(lost().with_life(1, Life::HostDead));
    cluster.lives[0] = Life::Running;
    let plan = plan_on(&Action::RecoverLostNode, &cluster).unwrap();
    let ids: Vec<&str> = plan.steps.iter().map(|step| step.id.as_str()).collect();
    assert_eq!(ids[0], "force-standalone-rabbit-node1", "{ids:?}");
    assert_eq!(plan.definitions, [node(0)]);
}

/// The classic queues and replicas of the second survivor are kept.
#[test]
fn every_survivor_of_a_minority_stays_a_member() {
    let mut cluster = Cluster::of(5);
    cluster.lives = vec![Life::HostDead; 5];
    cluster.lives[..2].copy_from_slice(&[Life::Down, Life::AppStopped]);
    let plan = plan_on(&Action::RecoverLostNode, &khepri(cluster)).unwrap();
    assert_eq!(plan.steps[0].id, "stop-rabbit-node2");
    let regroups = CtlVerb::RegroupStore {
        survivors: vec![node(0), node(1)],
        lost: vec![node(2), node(3), node(4)],
    };
    let mut changes = plan.steps.iter().filter_map(|step| step.change.as_ref());
    assert!(changes.any(|it| matches!(it, Change::Ctl { verb, .. } if *verb == regroups)));
}

#[rstest]
#[case("forget-offline")]
#[case("recover-lost-node")]
fn members_that_wait_or_pause_are_stopped_first(#[case] name: &str) {
    let cluster = lost()
        .with_life(0, Life::Starting)
        .with_life(1, Life::AppStopped);
    let plan = plan(name, &cluster).unwrap();
    let ids: Vec<&str> = plan.steps.iter().map(|step| step.id.as_str()).collect();
    assert_eq!(
        ids[..4],
        [
            "stop-rabbit-node1",
            "stop-rabbit-node2",
            "forget-offline-rabbit-node3",
            "start-rabbit-node2"
        ]
    );
}

/// The whole rack lost power: each member saw all the others running until the end.
#[test]
fn members_that_went_down_together_start_together() {
    let mut cluster = down();
    cluster.ran.clear();
    let plan = plan_on(&Action::StartCluster, &cluster).unwrap();
    let started = plan.steps.iter().filter(|step| step.change.is_some());
    assert_eq!(started.count(), 3);
}

/// A missing member that did not stop last does not prevent the others from starting.
#[test]
fn a_lost_member_that_did_not_stop_last_is_left_out() {
    let mut cluster = down().with_life(0, Life::HostDead);
    cluster.ran.remove(&0);
    let plan = plan_on(&Action::StartCluster, &cluster).unwrap();
    let sends = plan.steps.iter().filter(|step| step.change.is_some());
    let hosts: Vec<_> = sends.map(|step| step.host.clone()).collect();
    assert_eq!(hosts, [host(2), host(1)]);
    assert!(plan.blast_radius()[0].contains("rabbit@rabbit-node1 stays down"));
}

/// The journal of the stop is found again, and compared with what the disks record.
#[tokio::test(start_paused = true)]
async fn the_journal_records_the_stop_order() {
    let ran = act(works("stop-cluster"), &Action::StopCluster).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
    let mut record = last_stop(&ran.state, "prod").unwrap().unwrap();
    assert_eq!(record.run, ran.id.to_string());
    record.run = "20261122-140231-7f3a".to_owned();
    let order: Vec<_> = record
        .stopped
        .iter()
        .map(|(node, _)| node.clone())
        .collect();
    assert_eq!(order, [node(2), node(1), node(0)]);
    assert_eq!(record.planned.durable_queues, Some(4));
    assert_eq!(record.planned.only_on(&node(2)).unwrap().len(), 1);
    assert_eq!(last_stop(&ran.state, "other").unwrap(), None);

    let judged = |record: StopRecord| {
        let now = clock();
        let mut model = ran.cluster.model(now);
        model.remembered = Some(record);
        planning::plan(&Action::StartCluster, &model, now).unwrap()
    };
    let same_stop = |plan: &Plan| {
        let mut checks = plan.preflight.iter();
        checks.find(|check| check.id == "P45").unwrap().verdict
    };
    let plan = judged(record.clone());
    assert_eq!(same_stop(&plan), Verdict::Passed);
    let mut reversed = record;
    reversed.stopped.reverse();
    let otherwise = judged(reversed);
    assert_eq!(same_stop(&otherwise), Verdict::Warning);
    // The disks decide the start order; the journal only affects the expected queue count.
    let started = |plan: &Plan| {
        let acts = plan.steps.iter().filter(|step| step.change.is_some());
        acts.map(|step| step.host.clone()).collect::<Vec<_>>()
    };
    assert_eq!(started(&plan), [host(0), host(1), host(2)]);
    assert_eq!(started(&otherwise), started(&plan));
}

#[rstest]
#[tokio::test(start_paused = true)]
async fn members_that_were_starting_may_come_up_at_any_time(#[values(1, 2, 4, 8)] look: usize) {
    let mut starting = down();
    starting.lives = vec![Life::Starting; 3];
    let mut world = World::new(starting, []);
    world
        .meanwhile
        .insert(look, |cluster| cluster.lives = vec![Life::Running; 3]);
    let ran = act(world, &Action::StartCluster).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
    assert!(ran.sent.is_empty());
}
