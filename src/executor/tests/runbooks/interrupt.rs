//! Ctrl-c: the first press lets the command finish; the second exits immediately and reports what is
//! unknown.

use rmqtop_executor::run::control::channel;
use rmqtop_executor::{Controller, Stop};
use rmqtop_model::RunId;
use rmqtop_runbooks::{RunEvent, RunEventKind, RunOutcome, Step};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::doubles::{Act, Reply, World, confirmed, execute, holder, plan, restart_with};
use rstest::rstest;
use std::time::Duration;
use tokio::time::{Instant, sleep};

fn sending(step: usize) -> impl Fn(&RunEventKind) -> bool {
    move |what| matches!(what, RunEventKind::Sending { step: at, .. } if *at == step)
}

#[tokio::test(start_paused = true)]
async fn the_first_interrupt_stops_after_the_step() {
    let world = World::healthy([Act::works()]);
    let ran = restart_with(
        world,
        |_| false,
        |event, controller| {
            if sending(0)(&event.what) {
                controller.interrupt();
            }
        },
    )
    .await;
    assert!(matches!(ran.outcome, RunOutcome::Interrupted { .. }));
    assert_eq!(ran.sent.len(), 1);
    assert_eq!(ran.journal(), ran.events);
    assert_eq!(ran.marks(), "+--");
}

#[tokio::test(start_paused = true)]
async fn the_second_interrupt_abandons_a_running_step() {
    let world = World::healthy([Act::new(None, Reply::Silence)]);
    let ran = restart_with(
        world,
        |_| false,
        |event, controller| {
            if sending(0)(&event.what) {
                controller.interrupt();
                controller.interrupt();
            }
        },
    )
    .await;
    assert!(matches!(ran.outcome, RunOutcome::Unknown { .. }));
    assert_eq!(ran.journal(), ran.events);
    assert_eq!(ran.marks(), "?--");
    // The operator who resumes the run must know what may still be running.
    assert!(ran.story().contains("stop_app"), "{}", ran.story());
}

#[tokio::test(start_paused = true)]
async fn the_second_interrupt_stops_waiting_for_the_cluster() {
    let world = World::healthy([Act::new(None, Reply::Exit(0))]);
    let ran = restart_with(
        world,
        |_| false,
        |event, controller| {
            if matches!(event.what, RunEventKind::Waiting { .. }) {
                controller.interrupt();
                controller.interrupt();
            }
        },
    )
    .await;
    assert!(matches!(ran.outcome, RunOutcome::Unknown { .. }));
    assert_eq!(ran.marks(), "?--");
}

#[tokio::test(start_paused = true)]
async fn the_first_interrupt_ends_a_wait_that_leads_nowhere() {
    let world = World::healthy([Act::new(None, Reply::Exit(0))]);
    let begun = Instant::now();
    let listen = |event: &RunEvent, controller: &Controller| {
        if matches!(event.what, RunEventKind::Waiting { .. }) {
            controller.terminate();
        }
    };
    let ran = restart_with(world, |_| false, listen).await;
    assert_eq!(ran.marks(), "?--", "{}", ran.story());
    assert!(begun.elapsed() < Duration::from_secs(15));
}

#[tokio::test(start_paused = true)]
async fn nothing_is_sent_if_interrupted_before_the_first_command() {
    let world = World::healthy([]);
    let ran = restart_with(
        world,
        |_| false,
        |event, controller| {
            if matches!(event.what, RunEventKind::StepStarted { step: 0 }) {
                controller.interrupt();
                controller.interrupt();
            }
        },
    )
    .await;
    assert!(ran.sent.is_empty());
    assert!(matches!(ran.outcome, RunOutcome::Interrupted { .. }));
    assert_eq!(ran.marks(), "---");
}

/// If nothing was sent yet, one interrupt is enough, and it does not wait for a slow check.
#[rstest]
#[case::interrupted(|controller: &Controller| { controller.interrupt(); })]
#[case::terminated(Controller::terminate)]
#[tokio::test(start_paused = true)]
async fn one_interrupt_ends_a_run_that_has_sent_nothing(#[case] stop: fn(&Controller)) {
    let mut world = World::healthy([]);
    world.slow_from = Some((1, Duration::from_secs(14)));
    let begun = Instant::now();
    let listen = |event: &RunEvent, controller: &Controller| {
        if matches!(event.what, RunEventKind::StepStarted { step: 0 }) {
            stop(controller);
        }
    };
    let ran = restart_with(world, |_| false, listen).await;
    assert!(ran.sent.is_empty());
    assert!(
        matches!(ran.outcome, RunOutcome::Interrupted { .. }),
        "{}",
        ran.story()
    );
    assert!(
        begun.elapsed() < Duration::from_secs(1),
        "{:?}",
        begun.elapsed()
    );
    assert_eq!(ran.journal(), ran.events);
}

/// A run that starts with a wait has not sent anything yet.
#[tokio::test(start_paused = true)]
async fn one_interrupt_ends_a_wait_before_the_first_command() {
    let mut plan = plan(&Cluster::untold());
    let wait = Step {
        change: None,
        before: Vec::new(),
        already: Vec::new(),
        ..plan.steps[0].clone()
    };
    plan.steps.insert(0, wait);
    let permit = confirmed(&plan);
    let listen = |event: &RunEvent, controller: &Controller| {
        if matches!(event.what, RunEventKind::Waiting { .. }) {
            controller.interrupt();
        }
    };
    let ran = execute(World::healthy([]), &plan, permit, |_| false, listen).await;
    assert!(ran.sent.is_empty());
    assert!(
        matches!(ran.outcome, RunOutcome::Interrupted { .. }),
        "{}",
        ran.story()
    );
}

/// The lock of a host was lost with the connection, and the host still considers us its holder.
#[tokio::test(start_paused = true)]
async fn an_interrupt_also_ends_the_wait_for_a_host_lock() {
    let mut world = World::healthy([Act::works()]);
    world.lose_locks_after = Some(1);
    let own = serde_json::to_string(&holder(&RunId("x".to_owned()))).unwrap();
    world.holders = std::iter::once(None)
        .chain((0..200).map(|_| Some(own.clone())))
        .collect();
    let listen = |event: &RunEvent, controller: &Controller| {
        if matches!(event.what, RunEventKind::StepStarted { step: 1 }) {
            let controller = controller.clone();
            tokio::spawn(async move {
                sleep(Duration::from_secs(3)).await;
                controller.interrupt();
                controller.interrupt();
            });
        }
    };
    let ran = restart_with(world, |_| false, listen).await;
    assert_eq!(ran.sent.len(), 1);
    let RunOutcome::Interrupted { reason } = &ran.outcome else {
        panic!("{}", ran.story());
    };
    let expected = "start-app: the operator stopped the run before this step sent anything";
    assert!(reason.starts_with(expected), "{reason}");
}

#[tokio::test(start_paused = true)]
async fn one_interrupt_during_the_last_step_changes_nothing() {
    let world = World::healthy([Act::works(), Act::works()]);
    let ran = restart_with(
        world,
        |_| false,
        |event, controller| {
            if matches!(event.what, RunEventKind::StepStarted { step: 2 }) {
                controller.interrupt();
            }
        },
    )
    .await;
    assert_eq!(ran.outcome, RunOutcome::Done);
}

#[test]
fn a_termination_signal_counts_only_as_the_first_interrupt() {
    let (controller, control) = channel();
    assert_eq!(control.requested(), Stop::No);
    controller.terminate();
    controller.terminate();
    assert_eq!(control.requested(), Stop::AfterStep);
    assert_eq!(controller.interrupt(), Stop::Now);
    controller.terminate();
    assert_eq!(control.requested(), Stop::Now);
}
