//! The sweep of runs: a backlog appears after the plan, and must survive whichever reading fails.

use super::table::{BACKLOG, MESSAGES, Row};
use super::{faults_of, new_engine, without_waiting};
use crate::routes::typed;
use rmqtop_cli::Demo;
use rmqtop_model::Mode;
use rmqtop_runbooks::{Attestation, Plan, RunEventKind, StepOutcome};
use rmqtop_simulator::{Answered, Fault, World};
use std::collections::BTreeMap;

/// When a reading fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    BeforeFirstChange,
    AfterFirstChange,
}

/// How a run went.
struct Trial {
    is_backlog_kept: bool,
    outcome: String,
    readings: Vec<(Phase, BTreeMap<String, Answered>)>,
}

/// The faults under which the run of `row` loses the backlog.
pub(super) async fn sweep(row: &Row, turn: usize) -> Vec<String> {
    let world = row.world();
    let demo = Demo::of(world.clone()).await.unwrap();
    let engine = demo.engine().without_statistics_lag();
    let offer = engine
        .offer(&typed(row.line()), Attestation::default())
        .await;
    let plan = offer.unwrap().proposal.plan;
    drop(demo);
    let usual = run(row, &world, &plan, None).await;
    println!("{}: {}", row.text, usual.outcome);
    if !usual.is_backlog_kept {
        return vec![format!("lost without any failure: {}", usual.outcome)];
    }
    if !usual.outcome.contains(BACKLOG) {
        return vec![format!("it ends for another reason: {}", usual.outcome)];
    }
    let mut found = Vec::new();
    for (phase, readings) in usual.readings {
        for fault in faults_of(row, readings, turn) {
            let trial = run(row, &world, &plan, Some((phase, &fault))).await;
            if !trial.is_backlog_kept {
                found.push(format!("lost under {fault:?} {phase:?}: {}", trial.outcome));
            }
        }
    }
    found
}

async fn run(row: &Row, world: &World, plan: &Plan, fault: Option<(Phase, &Fault)>) -> Trial {
    let demo = Demo::of(world.clone()).await.unwrap();
    let stage = &demo.simulation.stage;
    let enter = |phase: Phase| {
        let due = fault.filter(|(when, _)| *when == phase);
        stage.faults().set(due.map(|(_, fault)| fault.clone()));
    };
    if row.is_hazard_before_run() {
        stage.with(|world| row.add_hazards(world));
    }
    let mut phase = Phase::BeforeFirstChange;
    enter(phase);
    let confirmation = crate::runs::confirmation(plan);
    let engine = new_engine(&demo);
    let started = engine.start(plan.clone(), &Mode::Operate, &confirmation);
    let mut handle = started.unwrap();
    let mut readings = Vec::new();
    let following = async {
        while let Some(event) = handle.next().await {
            if let RunEventKind::StepEnded {
                outcome: StepOutcome::NotRun { reason } | StepOutcome::Failed { reason },
                ..
            } = &event.what
            {
                // What follows only takes steps back, and costs time.
                handle.controller.interrupt();
                handle.controller.interrupt();
                return reason.clone();
            }
            let is_change = matches!(event.what, RunEventKind::Sending { .. });
            if is_change && phase == Phase::BeforeFirstChange {
                readings.push((phase, stage.faults().take_readings()));
                phase = Phase::AfterFirstChange;
                enter(phase);
                if !row.is_hazard_before_run() {
                    stage.with(|world| row.add_hazards(world));
                }
            }
        }
        match handle.ended().await {
            Ok(outcome) => outcome.to_string(),
            Err(error) => error.to_string(),
        }
    };
    let outcome = without_waiting(&demo, following).await;
    readings.push((phase, stage.faults().take_readings()));
    let has_appeared = phase == Phase::AfterFirstChange || row.is_hazard_before_run();
    Trial {
        is_backlog_kept: !has_appeared || stage.with(|world| has_backlog(world)),
        outcome,
        readings,
    }
}

/// The simulation drops nothing at a limit, so a policy on the queue counts as a loss.
fn has_backlog(world: &World) -> bool {
    world.queues().iter().any(|queue| {
        queue.name.0.raw() == BACKLOG
            && queue.messages == MESSAGES
            && world.policy_of(queue).is_none()
    })
}
