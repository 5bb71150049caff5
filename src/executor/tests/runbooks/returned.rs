//! Members that hang or cannot boot: a forgotten member that returns, one with the wrong cookie,
//! and one that does not respond. Covers the commands and their order, a fault at every command,
//! and refusals.

use rmqtop_model::{Moment, NodeType};
use rmqtop_runbooks::{Action, Harm, Plan, Refusal, RunOutcome, StopManner, Verdict};
use rmqtop_testkit::cluster::{Cluster, Life, node};
use rmqtop_testkit::doubles::{Act, World, act, commands, faulted, overtaken, twice};
use rmqtop_testkit::planning;
use rstest::rstest;

fn rejoin() -> Action {
    Action::Rejoin {
        node: node(2),
        to: None,
    }
}

fn align() -> Action {
    Action::CookieAlign {
        nodes: vec![node(2)],
    }
}

fn kill() -> Action {
    Action::StopNode {
        node: node(2),
        manner: StopManner::Kill,
    }
}

fn stop() -> Action {
    Action::StopNode {
        node: node(2),
        manner: StopManner::Orderly,
    }
}

/// A node that died and was forgotten, and whose host came back.
fn forgotten(life: Life) -> Cluster {
    let mut cluster = Cluster::healthy().with_life(2, life);
    cluster.strangers = vec![2];
    cluster.stale = vec![2];
    cluster
}

/// A node that left and runs as a cluster of its own.
fn blank() -> Cluster {
    let mut cluster = Cluster::healthy();
    cluster.strangers = vec![2];
    cluster
}

/// A member whose service keeps crashing.
fn broken() -> Cluster {
    Cluster::healthy().with_life(2, Life::Restarting)
}

fn with_another_cookie() -> Cluster {
    let mut cluster = broken();
    cluster.odd_cookies = vec![2];
    cluster
}

fn planned(action: &Action, cluster: &Cluster) -> Result<Plan, Refusal> {
    planning::plan(action, &cluster.model(Moment::ORIGIN), Moment::ORIGIN)
}

fn ids(plan: &Plan) -> Vec<&str> {
    plan.steps.iter().map(|step| step.id.as_str()).collect()
}

#[rstest]
#[case::between_two_lives(Life::Restarting)]
#[case::waiting(Life::Starting)]
#[case::given_up(Life::Down)]
#[case::cut_off_and_back(Life::Running)]
fn a_forgotten_member_is_stopped_wiped_and_joined(#[case] life: Life) {
    let plan = planned(&rejoin(), &forgotten(life)).unwrap();
    // HAProxy sends no clients to a blank node.
    let mut expected = vec!["lb-out-rabbit-node1", "lb-out-rabbit-node2"];
    if life != Life::Down {
        expected.push("stop-node");
    }
    expected.extend(["set-aside", "start-node", "stop-app", "join", "start-app"]);
    expected.extend([
        "virtual-hosts",
        "lb-back-rabbit-node1",
        "lb-back-rabbit-node2",
    ]);
    assert_eq!(ids(&plan), expected);
    assert!(
        plan.blast_radius()
            .iter()
            .any(|line| line.contains("mnesia.bak-") && line.contains("until you delete it")),
        "{:?}",
        plan.blast_radius()
    );
}

/// The node comes up or joins between two steps. Once it is a working member again, it is left
/// alone.
#[rstest]
#[case::boots(rejoin(), broken(), 2, |cluster: &mut Cluster| cluster.lives[2] = Life::Running)]
#[case::joins(rejoin(), forgotten(Life::Restarting), 2, back)]
#[case::joins_blank(rejoin(), forgotten(Life::Restarting), 5, back)]
#[case::wiped(Action::Wipe { node: node(2) }, forgotten(Life::Restarting), 2, back)]
#[tokio::test(start_paused = true)]
async fn a_member_that_has_recovered_is_not_stopped(
    #[case] action: Action,
    #[case] before: Cluster,
    #[case] after: usize,
    #[case] happens: fn(&mut Cluster),
) {
    let mut world = World::new(before, vec![Act::works(); after]);
    world.lose_after = Some((after, happens));
    let ran = act(world, &action).await;
    assert_eq!(ran.sent.len(), after, "{}", ran.story());
    assert_eq!(ran.cluster.lives[2], Life::Running, "{}", ran.story());
    assert!(!ran.cluster.strangers.contains(&2));
    assert!(matches!(ran.outcome, RunOutcome::Failed { .. }));
}

/// Somebody has joined it to the cluster.
fn back(cluster: &mut Cluster) {
    cluster.lives[2] = Life::Running;
    cluster.strangers.clear();
    cluster.stale.clear();
}

/// From 4.1 on `join_cluster` stops the app itself.
#[test]
fn rejoin_skips_stop_app_on_newer_releases() {
    let mut cluster = forgotten(Life::Restarting);
    cluster.version = "4.3.6".to_owned();
    let plan = planned(&rejoin(), &cluster).unwrap();
    assert!(!ids(&plan).contains(&"stop-app"), "{:?}", ids(&plan));
}

/// The cluster forgets it while its service is stopped and cannot start it again.
#[test]
fn a_member_that_is_still_listed_is_forgotten_between_stop_and_start() {
    let plan = planned(&rejoin(), &broken()).unwrap();
    let order = ids(&plan);
    let at = |id: &str| order.iter().position(|step| *step == id).unwrap();
    assert!(at("stop-node") < at("forget"), "{order:?}");
    assert!(at("forget") < at("set-aside"), "{order:?}");
    assert!(at("set-aside") < at("start-node"), "{order:?}");
    assert!(at("start-node") < at("join"), "{order:?}");
}

#[rstest]
#[case::rejoin_forgotten(rejoin(), forgotten(Life::Restarting))]
#[case::rejoin_waiting(rejoin(), forgotten(Life::Starting))]
#[case::rejoin_listed(rejoin(), broken())]
#[case::rejoin_alive(rejoin(), forgotten(Life::Running))]
#[case::wipe_alive(Action::Wipe { node: node(2) }, forgotten(Life::Running))]
#[case::cookie(align(), with_another_cookie())]
#[case::kill(kill(), Cluster::untold().with_life(2, Life::Hung))]
#[tokio::test(start_paused = true)]
async fn each_runbook_handles_success_faults_and_cluster_changes(
    #[case] action: Action,
    #[case] before: Cluster,
) {
    let count = commands(&planned(&action, &before).unwrap());
    let ran = twice(&action, before.clone(), count).await;
    assert_eq!(ran.sent.len(), count, "{}", ran.story());
    faulted(&action, &before, count, 70).await;
    overtaken(&action, before).await;
}

fn refused(action: &Action, cluster: &Cluster) -> String {
    planned(action, cluster)
        .unwrap_err()
        .advice()
        .unwrap()
        .to_owned()
}

#[test]
fn a_wrong_cookie_is_no_reason_to_wipe_a_member() {
    assert_eq!(
        refused(&rejoin(), &with_another_cookie()),
        "align it: cookie-align rabbit@rabbit-node3"
    );
}

#[test]
fn start_node_names_the_runbook_for_a_member_that_cannot_boot() {
    let start = Action::StartNode { node: node(2) };
    assert_eq!(
        refused(&start, &forgotten(Life::Restarting)),
        "rejoin rabbit@rabbit-node3"
    );
    assert_eq!(
        refused(&start, &with_another_cookie()),
        "cookie-align rabbit@rabbit-node3"
    );
}

/// It was cut off and forgotten but never stopped: neither command would find the cluster that it
/// needs.
#[test]
fn a_node_unaware_that_it_was_forgotten_cannot_join_or_leave() {
    let alive = forgotten(Life::Running);
    let join = Action::Join {
        node: node(2),
        to: None,
        kind: NodeType::Disc,
    };
    let leave = Action::Leave { node: node(2) };
    for action in [join, leave] {
        let instead = refused(&action, &alive);
        assert!(
            instead.starts_with("rejoin rabbit@rabbit-node3"),
            "{instead}"
        );
    }
}

/// A booting member waits for its peers; that does not make it a non-member.
#[test]
fn a_booting_member_is_not_wiped() {
    let booting = Cluster::healthy().with_life(2, Life::Starting);
    assert!(planned(&rejoin(), &booting).is_err());
}

#[test]
fn kill_is_required_for_a_hung_node_and_refused_for_a_running_one() {
    let hung = Cluster::healthy().with_life(2, Life::Hung);
    let node = node(2);
    let restart = Action::RestartNode { node: node.clone() };
    for action in [stop(), restart] {
        assert_eq!(
            refused(&action, &hung),
            format!("kill its process: stop-node {node} --kill")
        );
    }
    assert_eq!(
        refused(&kill(), &Cluster::healthy()),
        format!("stop-node {node}, without --kill")
    );
    assert_eq!(
        (kill().harm(), stop().harm()),
        (Harm::Loss, Harm::Disruption)
    );
}

/// A hung node cannot be asked, so checks that would forbid an orderly stop only warn for a kill.
#[test]
fn a_kill_plan_warns_about_what_it_cannot_check() {
    let mut cluster = Cluster::untold().with_life(2, Life::Hung);
    cluster.maint = vec![0, 1];
    let plan = planned(&kill(), &cluster).unwrap();
    let p11 = plan
        .preflight
        .iter()
        .find(|check| check.id == "P11")
        .unwrap();
    assert_eq!(p11.verdict, Verdict::Warning, "{:?}", p11.evidence);
    let command = plan.steps[0].change.as_ref().unwrap().argv().to_string();
    assert!(
        command.contains("systemctl kill --signal=SIGKILL"),
        "{command}"
    );
}

#[rstest]
#[case::kill(kill())]
#[case::stop(stop())]
fn the_journal_records_how_a_node_was_stopped(#[case] action: Action) {
    let written = serde_json::to_string(&action).unwrap();
    assert_eq!(serde_json::from_str::<Action>(&written).unwrap(), action);
    // As earlier releases wrote it.
    let older = r#"{"runbook":"stop-node","node":"rabbit@rabbit-node3"}"#;
    assert_eq!(serde_json::from_str::<Action>(older).unwrap(), stop());
}

/// A blank node outside the cluster: its API has other users, so its host reports its state.
#[rstest]
#[case::stopped(stop())]
#[case::restarted(Action::RestartNode { node: node(2) })]
#[tokio::test(start_paused = true)]
async fn a_node_that_is_not_a_member_can_be_stopped(#[case] action: Action) {
    let before = blank();
    let count = commands(&planned(&action, &before).unwrap());
    let ran = act(World::new(before, vec![Act::works(); count]), &action).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
}
