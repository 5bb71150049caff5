//! Work that is left undone is never called done: not after a resume, by an exported script, or by a member's departure.

use rmqtop_executor::journal;
use rmqtop_model::{Aim, Inventory, Moment, QueueName, QueueType, VhostName};
use rmqtop_runbooks::MoveTarget;
use rmqtop_runbooks::documents::{self, run_report};
use rmqtop_runbooks::{Action, Plan, RunOutcome, Selection, Step, Ways};
use rmqtop_testkit::cluster::{Cluster, node};
use rmqtop_testkit::doubles::{Act, Reply, World, act, confirmed, execute, plan, resume};
use rmqtop_testkit::planning;
use rstest::rstest;
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

fn two_queues() -> Cluster {
    Cluster::healthy()
        .with_queue("orders", QueueType::Classic, &[0])
        .with_queue("paid", QueueType::Quorum, &[0, 1, 2])
}

fn move_orders() -> Plan {
    let action = Action::QueueMove {
        vhost: VhostName::new("/"),
        queues: vec![QueueName::new("orders")],
        pattern: None,
        to: MoveTarget::named("paid"),
        which: Selection::first(0),
        filter: None,
        create: None,
        rekey: None,
    };
    let cluster = two_queues();
    let now = Moment::ORIGIN;
    let mut model = cluster.model(now);
    for thing in (action.requirements().looks_into)(&action) {
        model.apply(cluster.look_into(&thing, now));
    }
    planning::plan(&action, &model, now).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_resumed_run_remembers_what_it_has_left_unconfirmed() {
    let mut plan = plan(&Cluster::untold());
    let stop = plan.steps[0].clone();
    let futile_wait = Step {
        id: "futile".to_owned(),
        change: None,
        goes_on: true,
        ..stop
    };
    plan.steps.insert(0, futile_wait);
    let world = World::healthy([Act::works(), Act::new(None, Reply::Exit(69))]);
    let ran = execute(world, &plan, confirmed(&plan), |_| false, |_, _| {}).await;
    assert!(matches!(ran.outcome, RunOutcome::Failed { .. }));
    let world = World::new(ran.cluster.clone(), [Act::works()]);
    let resumed = resume(world, &ran.state, &ran.id).await;
    let RunOutcome::Partial(shortfall) = &resumed.outcome else {
        panic!("{:?}", resumed.outcome);
    };
    assert!(shortfall.to_string().starts_with("futile"), "{shortfall}");
    let record = journal::record(&ran.state, &ran.id).unwrap();
    assert_eq!(run_report::state_word(&record), "done in part");
}

#[test]
fn a_script_that_cannot_do_the_work_fails() {
    let plan = move_orders();
    let ways = Ways {
        ssh: &BTreeMap::new(),
        ssh_config: None,
        sudo: &BTreeSet::new(),
        inventory: &Inventory::default(),
    };
    let script = documents::script::for_plan(&plan, ways, &Aim::default());
    let ended = Command::new("sh").args(["-c", &script]).output().unwrap();
    assert_eq!(ended.status.code(), Some(2), "{script}");
    assert!(String::from_utf8_lossy(&ended.stderr).contains("step 1"));
}

#[rstest]
#[case(Action::Leave { node: node(2) })]
#[case(Action::Forget { node: node(2), via: None })]
#[tokio::test(start_paused = true)]
async fn a_queue_declared_during_a_departure_keeps_no_replica_there(#[case] action: Action) {
    let good = act(World::new(two_queues(), [Act::works(); 12]), &action).await;
    let shrink = good.sent.iter().position(|line| line.contains(" shrink "));
    let mut world = World::new(two_queues(), [Act::works(); 12]);
    world.lose_after = Some((shrink.unwrap() + 1, |cluster| {
        if cluster.queues.iter().all(|queue| queue.name != "late") {
            *cluster = cluster
                .clone()
                .with_queue("late", QueueType::Quorum, &[0, 1, 2]);
        }
    }));
    let ran = act(world, &action).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
    let late = ran.cluster.queues.last().unwrap();
    assert_eq!(late.name, "late");
    assert_eq!(late.members, [0, 1], "{}", ran.story());
}
