//! `replica-repair`, and the findings and refusals that lead to it.

use crate::runs::{again, all_well, done, node, until, well_once_mirrors_catch_up};
use crate::{begin, begin_with};
use rmqtop_cli::Demo;
use rmqtop_cli::commands::status::look;
use rmqtop_model::{HostName, Observation, QueueName, SourceId, SourceKind, clock};
use rmqtop_runbooks::{Action, Refusal, Verdict};
use rmqtop_simulator::{Event, Kind, MemberSet, Release, Scenario, StartTrouble};
use rmqtop_testkit::planning::Planning;
use rstest::rstest;
use serde_json::json;
use std::time::Duration;

const WAL_DAMAGED: [Event; 3] = [
    Event::Trouble(2, Some(StartTrouble::Wal)),
    Event::BrokerDies(2),
    Event::ServiceStarts(2),
];

fn repair(at: usize, queues: &[&str]) -> Action {
    Action::ReplicaRepair {
        node: node(at),
        queues: queues.iter().map(|it| QueueName::new(it)).collect(),
        vhost: None,
    }
}

async fn happens(demo: &Demo, events: &[Event]) {
    for event in events {
        demo.simulation.stage.with(|world| world.happen(event));
    }
    demo.simulation.stage.skip(Duration::from_secs(8));
    demo.simulation.settled().await;
}

/// Every queue's name, and the replicas of the quorum queues.
fn queues(demo: &Demo) -> Vec<(QueueName, Option<MemberSet>)> {
    demo.simulation.stage.with(|world| {
        let all = world.queues().iter();
        all.map(|it| {
            (
                it.name.clone(),
                (it.kind == Kind::Quorum).then_some(it.replicas),
            )
        })
        .collect()
    })
}

fn first_quorum_queue(demo: &Demo) -> String {
    let (name, _) = queues(demo).into_iter().find(|it| it.1.is_some()).unwrap();
    name.to_string()
}

async fn refused(demo: &Demo, action: &Action) -> (String, String) {
    let Refusal {
        reason, instead, ..
    } = demo.engine().plan(action).await.unwrap_err();
    (reason, instead.unwrap().words().to_owned())
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_crashed_replica_is_found_and_replaced(
    #[values(Release::R310, Release::R44)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let before = queues(&demo);
    happens(&demo, &[Event::ReplicaDamaged(2, 0)]).await;
    until(&demo, |found| found.iter().any(|(id, _)| id == "Q2")).await;
    let found = rmqtop_testkit::reported(&look(&demo.engine()).await, clock::now());
    let thin = found.iter().find(|it| it.id == "Q2").unwrap();
    assert!(thin.causes[0].contains("have crashed"), "{thin:#?}");
    assert_eq!(thin.command().unwrap(), repair(2, &[]).to_string());

    // This plan reads only the list of queues, where the replicas of a slow member look the same.
    let (_, instead) = refused(&demo, &Action::RestartNode { node: node(1) }).await;
    assert!(instead.starts_with("wait for the replicas"), "{instead}");
    assert!(instead.contains(&thin.command().unwrap()), "{instead}");
    let (_, instead) = refused(&demo, &repair(1, &[&first_quorum_queue(&demo)])).await;
    assert!(instead.contains(&thin.command().unwrap()), "{instead}");

    let sent = done(&demo, repair(2, &[])).await;
    assert_eq!(sent.len(), 2, "nothing is stopped: {sent:#?}");
    assert_eq!(queues(&demo), before);
    all_well(&demo).await;
    again(&demo, repair(2, &[])).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_with_a_damaged_wal_boots_again_and_keeps_its_classic_queues(
    #[values(Release::R310, Release::R44)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let before = queues(&demo);
    happens(&demo, &WAL_DAMAGED).await;
    let (reason, _) = refused(&demo, &repair(2, &[&first_quorum_queue(&demo)])).await;
    assert!(reason.contains("share one WAL"), "{reason}");
    done(&demo, repair(2, &[])).await;
    assert_eq!(queues(&demo), before);
    well_once_mirrors_catch_up(&demo).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shared_files_stay_while_one_queue_has_no_majority_elsewhere() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    happens(&demo, &[Event::ReplicaDamaged(1, 0)]).await;
    happens(&demo, &WAL_DAMAGED).await;
    let (reason, instead) = refused(&demo, &repair(2, &[])).await;
    let queue = first_quorum_queue(&demo);
    assert!(
        reason.ends_with(&format!("there is no working majority for {queue}")),
        "{reason}"
    );
    assert!(
        instead.starts_with("copy the data directory of rabbit@rabbit-node1"),
        "{instead}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_named_replica_is_replaced_and_a_mistyped_one_is_not() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let (before, queue) = (queues(&demo), first_quorum_queue(&demo));
    let (_, instead) = refused(&demo, &repair(2, &[&format!("{queue}x")])).await;
    assert_eq!(instead, format!("did you mean {queue}?"));
    assert_eq!(done(&demo, repair(2, &[&queue])).await.len(), 2);
    assert_eq!(queues(&demo), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_plan_does_not_grow_with_the_number_of_queues() {
    let demo = begin_with(Some(10_000), Scenario::Healthy, Release::R43).await;
    happens(&demo, &[Event::BrokerDies(2)]).await;
    let before = queues(&demo);
    let sent = done(&demo, repair(2, &[])).await;
    assert!(sent.len() == 4 && sent.iter().all(|it| it.len() < 20_000));
    assert_eq!(queues(&demo), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopped_app_is_repaired_like_a_member_that_is_down() {
    let demo = begin(Scenario::AppStopped, Release::R43).await;
    let before = queues(&demo);
    done(&demo, repair(2, &[])).await;
    assert_eq!(queues(&demo), before);
    all_well(&demo).await;
}

/// On a later release, the scripts may take a repair for finished that is not.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_management_api_shows_a_replica_that_was_not_added_again() {
    let demo = begin(Scenario::DamagedReplica, Release::R44).await;
    let plan = demo.engine().plan(&repair(2, &[])).await.unwrap();
    let proof = &plan.steps.last().unwrap().after[0];
    assert_eq!(proof.needs(), [SourceKind::Queues]);
    for (step, verdict) in [(0, Verdict::Failed), (1, Verdict::Passed)] {
        let change = plan.steps[step].change.as_ref().unwrap();
        demo.simulation.stage.with(|world| world.begin(2, change));
        happens(&demo, &[]).await;
        let model = look(&demo.engine()).await;
        assert_eq!(proof.evaluate(&model, clock::now()).verdict, verdict);
    }
}

/// The first run ends after its removal, and nobody resumes it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_run_adds_the_replicas_that_the_first_removed() {
    let demo = begin(Scenario::DamagedReplica, Release::R43).await;
    let before = queues(&demo);
    let plan = demo.engine().plan(&repair(2, &[])).await.unwrap();
    let removal = plan.steps[0].change.as_ref().unwrap();
    demo.simulation.stage.with(|world| world.begin(2, removal));
    assert_ne!(queues(&demo), before);
    assert_eq!(done(&demo, repair(2, &[])).await.len(), 1);
    assert_eq!(queues(&demo), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_queue_without_a_majority_keeps_its_files_and_holds_up_no_other() {
    let demo = begin(Scenario::DamagedReplica, Release::R43).await;
    happens(
        &demo,
        &[Event::ReplicaDamaged(1, 0), Event::ReplicaDamaged(2, 1)],
    )
    .await;
    assert_eq!(done(&demo, repair(2, &[])).await.len(), 2);
    until(&demo, |found| matches!(found, [(id, _)] if id == "Q1")).await;
    let found = rmqtop_testkit::reported(&look(&demo.engine()).await, clock::now());
    let lost = found.iter().find(|it| it.id == "Q1").unwrap();
    let next = lost.causes.last().unwrap();
    assert!(
        lost.runbook.is_none() && next.starts_with("next: "),
        "{lost:#?}"
    );
    let (_, instead) = refused(&demo, &repair(2, &[])).await;
    assert!(instead.contains("force_shrink_member"), "{instead}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_runs_but_does_not_follow_is_found() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let mut model = look(&demo.engine()).await;
    let replicas = json!({
        "rabbit@rabbit-node1": "current", "rabbit@rabbit-node2": "current", "rabbit@rabbit-node3": "stuck",
    });
    let group = json!({ "replicas": replicas, "owed": [], "queues": [["/", "orders"]] });
    let payload = json!({ "replicas": { "groups": [group], "unfinished": [] } });
    let host = HostName::parse("rabbit-node1").unwrap();
    model.apply(Observation {
        source: SourceId::new(SourceKind::Replicas, host),
        at: clock::now(),
        took: Duration::ZERO,
        outcome: Ok(serde_json::from_value(payload).unwrap()),
    });
    let found = rmqtop_testkit::reported(&model, clock::now());
    let lags = found.iter().find(|it| it.id == "Q19").unwrap();
    assert_eq!(lags.command().unwrap(), repair(2, &[]).to_string());
}
