//! Stopping a member temporarily: its clients are redirected first, and return once HAProxy's
//! checks succeed or the member is back in service.

use crate::rotation::{done, plan, told};
use rmqtop_commands::{Change, ServerState, SetServer};
use rmqtop_model::{Moment, SourceKind};
use rmqtop_runbooks::{Action, RunOutcome, Step, StopManner};
use rmqtop_testkit::cluster::{Cluster, Life, node};
use rmqtop_testkit::doubles::{Act, Reply, World, act};
use rmqtop_testkit::planning;
use rstest::rstest;

fn stop() -> Action {
    Action::StopNode {
        node: node(2),
        manner: StopManner::Orderly,
    }
}

fn kill() -> Action {
    Action::StopNode {
        node: node(2),
        manner: StopManner::Kill,
    }
}

/// Clients are redirected before a member stops, but its servers do not stay drained. Whether it is
/// started again with or without rmqtop, HAProxy's checks bring the clients back.
#[rstest]
#[case::app(Action::StopApp { node: node(2) }, Life::Running)]
#[case::service(stop(), Life::Running)]
#[case::maintenance(Action::Drain { node: node(2) }, Life::Running)]
#[case::killed(kill(), Life::Hung)]
#[tokio::test(start_paused = true)]
async fn the_health_checks_bring_a_stopped_member_back(#[case] action: Action, #[case] life: Life) {
    let cluster = Cluster::healthy().with_life(2, life);
    let plan = plan(&action, &cluster);
    let orders: Vec<&SetServer> = plan.steps.iter().filter_map(order).collect();
    let states: Vec<_> = orders.iter().map(|set| (set.state, set.is_down)).collect();
    let (drain, checks) = ((ServerState::Drain, false), (ServerState::Ready, true));
    assert_eq!(states, [drain, drain, checks, checks], "{plan:#?}");
    let ran = done(&action, &cluster).await;
    assert_eq!(
        told(&ran),
        ["drain", "drain", "-", "ready", "ready"],
        "{}",
        ran.story()
    );
    assert_eq!((ran.cluster.out, ran.cluster.spared), (vec![], vec![]));
}

/// A restart that failed between stop and start left the servers drained. The next start first sets
/// them to ready, so that their checks bring the member back.
#[rstest]
#[case(Action::StartNode { node: node(2) }, Life::Down)]
#[case(Action::StartApp { node: node(2) }, Life::AppStopped)]
#[case(Action::RestartApp { node: node(2) }, Life::AppStopped)]
#[tokio::test(start_paused = true)]
async fn servers_left_drained_by_a_failed_restart_are_set_to_ready(
    #[case] action: Action,
    #[case] life: Life,
) {
    let mut cluster = Cluster::healthy().with_life(2, life);
    cluster.spared = vec![(0, 2), (1, 2)];
    let ran = done(&action, &cluster).await;
    assert_eq!(told(&ran), ["ready", "ready", "-"], "{}", ran.story());
    assert!(ran.cluster.spared.is_empty());
}

/// HAProxy has not noticed yet that somebody stopped the app: there is nothing to drain any more.
#[tokio::test(start_paused = true)]
async fn a_member_that_has_just_stopped_is_only_started() {
    let mut cluster = Cluster::healthy().with_life(2, Life::AppStopped);
    let now = Moment::ORIGIN;
    let mut model = cluster.model(now);
    cluster.lives[2] = Life::Running;
    for observation in cluster.look(&[SourceKind::Haproxy], now) {
        model.apply(observation);
    }
    let action = Action::RestartApp { node: node(2) };
    let plan = planning::plan(&action, &model, now).unwrap();
    assert!(
        !plan.steps.iter().any(|step| order(step).is_some()),
        "{plan:#?}"
    );
}

/// HAProxy does not show whether a server that is down is also drained: only its reply to the
/// command does.
#[rstest]
#[case::refused(Reply::Exit(69), "HAProxy refuses it")]
#[case::unheard(Reply::Lost, "unknown whether mq-node3 is still drained")]
#[tokio::test(start_paused = true)]
async fn a_step_that_may_leave_a_server_drained_is_not_done(
    #[case] reply: Reply,
    #[case] words: &str,
) {
    let works = [Act::works(), Act::works(), Act::works()];
    let acts = works.into_iter().chain([Act::new(None, reply)]);
    let ran = act(World::new(Cluster::healthy(), acts), &stop()).await;
    let (RunOutcome::Failed { reason } | RunOutcome::Unknown { reason }) = &ran.outcome else {
        panic!("{}", ran.story());
    };
    assert!(reason.contains(words), "{reason}");
    assert!(reason.contains("by hand: `systemctl start"), "{reason}");
    // The manual instructions name both load balancers.
    let (_, by_hand) = reason.split_once("back into service").unwrap();
    assert_eq!(
        by_hand
            .matches("mq-node3 state ready' | socat - UNIX-CONNECT:/")
            .count(),
        2,
        "{reason}"
    );
}

fn order(step: &Step) -> Option<&SetServer> {
    match &step.change {
        Some(Change::Haproxy(set)) => Some(set),
        _ => None,
    }
}

#[rstest]
#[case(Action::RestartApp { node: node(2) })]
#[case(Action::RestartNode { node: node(2) })]
#[tokio::test(start_paused = true)]
async fn clients_leave_before_a_restart_and_come_back_after_it(#[case] action: Action) {
    let ran = done(&action, &Cluster::healthy()).await;
    assert_eq!(
        told(&ran),
        ["drain", "drain", "-", "-", "ready", "ready"],
        "{}",
        ran.story()
    );
    assert_eq!((ran.cluster.out, ran.cluster.spared), (vec![], vec![]));
}

/// Without a health check, nothing would bring a stopped member back. Its server is left alone, and
/// the plan explains the consequence.
#[test]
fn the_plan_warns_about_a_server_without_a_health_check() {
    let mut cluster = Cluster::healthy();
    cluster.odd_rows = vec![(2, "no check", 1)];
    let plan = plan(&stop(), &cluster);
    assert!(!plan.steps.iter().any(|step| order(step).is_some()));
    let line =
        "HAProxy on rabbit-node1 does not check mq-node3: clients sent there meanwhile are refused";
    assert!(plan.blast_radius().iter().any(|it| it == line), "{plan:#?}");
}
