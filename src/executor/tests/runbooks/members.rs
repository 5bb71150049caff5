//! The runbooks on one member's app, service and maintenance mode: their plans, what they refuse, a
//! fault at every step, and that the second run sends nothing.

use rmqtop_model::{Moment, NodeName, QueueType, SourceKind};
use rmqtop_runbooks::conditions::facts;
use rmqtop_runbooks::{Action, Plan, Refusal, RunOutcome, StopManner, Verdict};
use rmqtop_testkit::cluster::{Cluster, Life, node};
use rmqtop_testkit::doubles::{Act, Outlines, Reply, World, act, commands, overtaken, twice};
use rmqtop_testkit::planning;
use rstest::rstest;
use std::time::Duration;

fn stop(node: NodeName, manner: StopManner) -> Action {
    Action::StopNode { node, manner }
}

/// The runbook called `name`, on member 3.
fn action(name: &str) -> Action {
    let node = node(2);
    match name {
        "stop-app" => Action::StopApp { node },
        "start-app" => Action::StartApp { node },
        "restart-app" => Action::RestartApp { node },
        "stop-node" => stop(node, StopManner::Orderly),
        "start-node" => Action::StartNode { node },
        "restart-node" => Action::RestartNode { node },
        "drain" => Action::Drain { node },
        "revive" => Action::Revive { node },
        other => panic!("{other}"),
    }
}

/// A cluster on which the runbook has something to do.
fn before(name: &str) -> Cluster {
    let mut cluster = Cluster::untold()
        .with_queue("orders", QueueType::Quorum, &[2, 0, 1])
        .with_queue("invoices", QueueType::Classic, &[2]);
    cluster.connections = vec![5, 0, 37];
    match name {
        "start-app" => cluster.lives[2] = Life::AppStopped,
        "start-node" => cluster.lives[2] = Life::Down,
        "revive" => cluster.draining = vec![2],
        _ => {}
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
    let names = [
        "stop-app",
        "start-app",
        "stop-node",
        "start-node",
        "restart-node",
        "drain",
        "revive",
    ];
    for name in names {
        outlines.plan(name, &plan(name, &before(name)).unwrap());
    }
    // The first member to start has no peer that could report version and store. That must not keep
    // the cluster down.
    let mut cluster = Cluster::untold();
    cluster.lives = vec![Life::Down; 3];
    outlines.plan(
        "start-node, the first",
        &plan("start-node", &cluster).unwrap(),
    );
    insta::assert_snapshot!("plans", outlines.text());
}

/// Every command works, and the cluster shows its effect a little later.
#[rstest]
#[tokio::test(start_paused = true)]
async fn each_runbook_succeeds_and_a_second_run_sends_nothing(
    #[values("stop-app", "start-app", "stop-node", "start-node", "drain", "revive")] name: &str,
    #[values("3.10.8", "4.0.5", "4.3.6")] version: &str,
) {
    let mut cluster = before(name);
    cluster.version = version.to_owned();
    cluster.khepri = (version == "4.0.5").then_some(false);
    let ran = twice(&action(name), cluster, 1).await;
    assert_eq!(ran.sent.len(), 1);
}

/// The command fails, does nothing, is lost before or after it takes effect, times out, or cannot
/// be observed afterwards.
#[rstest]
#[tokio::test(start_paused = true)]
async fn handles_a_fault_at_the_first_step(
    #[values("stop-app", "start-app", "stop-node", "start-node", "drain", "revive")] name: &str,
    #[values(
        ("fails", 'X'),
        ("does_nothing", 'X'),
        ("lost_before", '?'),
        ("lost_after", '+'),
        ("late", '+'),
        ("blind", '?')
    )]
    (fault, mark): (&str, char),
) {
    let mut world = World::new(before(name), [fault_of(fault)]).with_long_waits();
    if fault == "blind" {
        world.blind_after = Some(1);
    }
    let ran = act(world, &action(name)).await;
    assert_eq!(ran.journal(), ran.events);
    assert_eq!(ran.sent.len(), 1);
    let rest = if mark == '+' { '+' } else { '-' };
    let marks = ran.marks();
    assert!(marks.starts_with(mark), "{}", ran.story());
    assert!(
        marks.chars().skip(1).all(|mark| mark == rest),
        "{}",
        ran.story()
    );
}

/// The second of two commands goes wrong: the service is left stopped, and the run says so.
#[rstest]
#[tokio::test(start_paused = true)]
async fn handles_a_fault_at_the_second_step(
    #[values(("fails", "+X-"), ("lost_before", "+?-"), ("lost_after", "+++"), ("late", "+++"))]
    (fault, marks): (&str, &str),
) {
    let acts = [Act::works(), fault_of(fault)];
    let ran = act(
        World::new(before("restart-node"), acts),
        &action("restart-node"),
    )
    .await;
    assert_eq!(ran.marks(), marks, "{}", ran.story());
}

fn fault_of(fault: &str) -> Act {
    match fault {
        "fails" => Act::new(None, Reply::Exit(69)),
        "does_nothing" => Act::new(None, Reply::Exit(0)),
        "lost_before" => Act::new(None, Reply::Lost),
        "lost_after" => Act::lost_after_its_effect(),
        "late" => Act::new(Some(Duration::from_secs(40)), Reply::TimedOut),
        "blind" => Act::works(),
        other => panic!("{other}"),
    }
}

#[rstest]
#[tokio::test(start_paused = true)]
async fn a_run_is_refused_if_the_cluster_changed_since_planning(
    #[values("stop-app", "start-app", "stop-node", "start-node", "drain", "revive")] name: &str,
) {
    overtaken(&action(name), before(name)).await;
}

/// `rabbitmq-upgrade drain` may exit with 69 and still drain the node: the cluster state decides.
#[tokio::test(start_paused = true)]
async fn a_drain_that_exits_with_an_error_may_have_worked() {
    let complains = Act::new(Some(Duration::ZERO), Reply::Exit(69));
    let ran = act(World::new(before("drain"), [complains]), &action("drain")).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
}

#[rstest]
#[case("start-app", Life::Down, "start-node rabbit@rabbit-node3")]
#[case("start-node", Life::AppStopped, "start-app rabbit@rabbit-node3")]
#[case("stop-node", Life::HostDead, "restore rabbit-node3")]
#[case("drain", Life::AppStopped, "start-app rabbit@rabbit-node3")]
#[case("revive", Life::AppStopped, "start-app rabbit@rabbit-node3")]
fn an_unsuitable_starting_state_is_refused(
    #[case] name: &str,
    #[case] life: Life,
    #[case] first: &str,
) {
    let refusal = plan(name, &Cluster::untold().with_life(2, life)).unwrap_err();
    let instead = refusal.advice().unwrap();
    assert!(instead.contains(first), "{instead}");
}

/// Every runbook that takes a member out of service makes the same checks as a restart.
#[rstest]
fn a_second_member_is_not_taken_out_of_service(
    #[values("stop-app", "stop-node", "restart-node", "drain")] name: &str,
) {
    let refusal = plan(name, &before(name).with_life(1, Life::AppStopped)).unwrap_err();
    assert!(
        refusal.reason.contains("orders in vhost /"),
        "{}",
        refusal.reason
    );
    let failed = |id: &str| {
        let mut checks = refusal.preflight.iter();
        checks.any(|check| check.id == id && check.verdict == Verdict::Failed)
    };
    assert!(failed("P5") && failed("P6"));
}

/// Its API is closed, so it cannot be asked. The full queue list shows that no queue needs it.
#[test]
fn a_drained_member_may_be_stopped() {
    let mut cluster = before("stop-node");
    cluster.version = "4.3.6".to_owned();
    cluster.khepri = Some(true);
    cluster.draining = vec![2];
    plan("stop-node", &cluster).unwrap();
    let refusal = plan("stop-node", &cluster.with_life(1, Life::Down)).unwrap_err();
    assert!(refusal.reason.contains("orders"), "{}", refusal.reason);
}

/// Until 3.11.19 the API does not report maintenance mode, so the CLI tools are asked if a running
/// member has closed its API. A drained member can be stopped directly on every release.
#[rstest]
#[case("3.10.8", None)]
#[case("4.0.5", Some(false))]
#[case("4.3.6", Some(true))]
#[tokio::test(start_paused = true)]
async fn a_drained_member_is_stopped_directly(#[case] version: &str, #[case] khepri: Option<bool>) {
    for name in ["stop-app", "stop-node", "restart-node"] {
        let mut cluster = before(name);
        cluster.version = version.to_owned();
        cluster.khepri = khepri;
        cluster.draining = vec![2];
        let known = cluster.model(Moment::ORIGIN);
        let asks = facts::also_asks(&action(name), &known, Moment::ORIGIN);
        let is_old = version.starts_with("3.10");
        assert_eq!(asks.contains(&SourceKind::NodeStatus), is_old, "{name}");
        let count = commands(&plan(name, &cluster).unwrap());
        let acts = (0..count).map(|_| Act::works());
        let ran = act(World::new(cluster, acts), &action(name)).await;
        assert_eq!(ran.outcome, RunOutcome::Done, "{name}: {}", ran.story());
    }
}

/// One of two load balancers is dead. The other serves clients, so brokers can still be stopped.
#[test]
fn a_dead_load_balancer_does_not_prevent_the_stop_of_a_broker() {
    let mut cluster = Cluster::of(5).with_life(4, Life::HostDead);
    cluster.balancers = vec![0, 4];
    let checks = plan("stop-app", &cluster).map(|plan| plan.preflight);
    let checks = checks.unwrap_or_else(|refusal| panic!("{refusal}: {:?}", refusal.preflight));
    let p11 = checks.iter().find(|check| check.id == "P11").unwrap();
    assert_eq!(p11.verdict, Verdict::Warning, "{:?}", p11.evidence);
}

/// A single-node cluster has no other server to take its clients, but can still be restarted.
#[rstest]
#[case(Action::RestartNode { node: node(0) })]
#[case(Action::StopNode { node: node(0), manner: StopManner::Orderly })]
#[case(Action::RestartApp { node: node(0) })]
#[tokio::test(start_paused = true)]
async fn the_only_member_can_be_stopped(#[case] action: Action) {
    let now = Moment::ORIGIN;
    let cluster = Cluster::of(1);
    let plan = planning::plan(&action, &cluster.model(now), now).unwrap();
    let p11 = plan.preflight.iter().find(|check| check.id == "P11");
    assert_eq!(p11.unwrap().verdict, Verdict::Warning);
    let acts = (0..commands(&plan)).map(|_| Act::works());
    let ran = act(World::new(cluster, acts), &action).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
}
