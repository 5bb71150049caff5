//! A member whose files would keep it from starting is not stopped, and a start that fails says why.

use crate::begin;
use crate::runs::{confirmation, node};
use rmqtop_cli::commands::status;
use rmqtop_model::{Mode, clock};
use rmqtop_runbooks::{Action, RunOutcome, StopManner, Verdict};
use rmqtop_simulator::{Event, Release, Scenario, StartTrouble};
use rmqtop_testkit::planning::Planning;

const PLACE: &str = "line 7 of /etc/rabbitmq/rabbitmq.conf";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_cannot_start_again_is_not_restarted() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let engine = demo.engine();
    let trouble = Event::Trouble(2, Some(StartTrouble::Config));
    demo.simulation.stage.with(|world| world.happen(&trouble));
    let node = node(2);
    for action in [
        Action::RestartNode { node: node.clone() },
        Action::RestartApp { node: node.clone() },
    ] {
        let refusal = engine.plan(&action).await.unwrap_err();
        assert!(refusal.reason.contains(PLACE), "{refusal:?}");
        assert!(refusal.advice().unwrap().contains(PLACE));
    }
    let manner = StopManner::default();
    let stop = engine
        .plan(&Action::StopNode { node, manner })
        .await
        .unwrap();
    let check = stop.preflight.iter().find(|it| it.id == "P110").unwrap();
    assert_eq!(check.verdict, Verdict::Warning);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_that_break_after_the_plan_prevent_the_stop() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let engine = demo.engine();
    let restart = Action::RestartNode { node: node(2) };
    let plan = engine.plan(&restart).await.unwrap();
    let trouble = Event::Trouble(2, Some(StartTrouble::Config));
    demo.simulation.stage.with(|world| world.happen(&trouble));
    let run = engine.start(plan.clone(), &Mode::Operate, &confirmation(&plan));
    let outcome = run.unwrap().ended().await.unwrap();
    let (RunOutcome::Failed { reason } | RunOutcome::Refused { reason }) = outcome else {
        panic!("{outcome:?}");
    };
    assert!(reason.contains("would not start again"), "{reason}");
    assert!(reason.contains(PLACE), "{reason}");
    let model = status::look(&engine).await;
    assert!(!model.node(&node(2), clock::now()).state.is_away());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_start_that_fails_says_why_long_before_its_deadline() {
    let demo = begin(Scenario::NodeDown, Release::R43).await;
    let engine = demo.engine();
    demo.simulation.stage.with(|world| {
        (0..3).for_each(|at| world.happen(&Event::Trouble(at, Some(StartTrouble::Config))));
    });
    let model = status::look(&engine).await;
    let mut nodes = model.nodes(clock::now()).into_iter();
    let node = nodes.find(|it| it.state.is_away()).unwrap().name;
    let plan = engine.plan(&Action::StartNode { node }).await.unwrap();
    let run = engine.start(plan.clone(), &Mode::Operate, &confirmation(&plan));
    let outcome = run.unwrap().ended().await.unwrap();
    let RunOutcome::Failed { reason } = outcome else {
        panic!("{outcome:?}");
    };
    assert!(
        reason.starts_with("start-node: RabbitMQ does not start on "),
        "{reason}"
    );
    assert!(
        reason.contains(&format!("correct or remove {PLACE}")),
        "{reason}"
    );
}
