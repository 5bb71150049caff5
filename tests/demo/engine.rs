//! The life of a run after its confirmation: permissions, the cluster lock, stopping it, following
//! it, and resuming it after its process was killed.

use crate::begin;
use crate::runs::{confirmation, node};
use rmqtop_commands::{Confirmation, Denied, Execute};
use rmqtop_executor::{
    ClusterLock, Engine, Holder, RunHandle, StartError, StateDir, StatePlace, journal,
};
use rmqtop_model::{HostName, Mode, Pace, ReadOnly, RunId, clock};
use rmqtop_runbooks::{Action, Plan, RunEvent, RunEventKind, RunNews, RunOutcome, Writer};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;
use tokio::runtime::Builder;
use tokio::sync::mpsc::Receiver;

/// The plan to restart the third member's app.
async fn restart(engine: &Engine) -> Plan {
    let action = Action::RestartApp { node: node(2) };
    engine.plan(&action).await.unwrap()
}

fn started(engine: &Engine, plan: &Plan) -> RunHandle {
    engine
        .start(plan.clone(), &Mode::Operate, &confirmation(plan))
        .unwrap()
}

fn journals(engine: &Engine) -> usize {
    journal::list(&engine.state.open().unwrap()).unwrap().len()
}

fn sent(events: &[RunEvent]) -> Vec<&str> {
    let mut commands = Vec::new();
    for event in events {
        if let RunEventKind::Sending { command, .. } = &event.what {
            commands.push(command.as_str());
        }
    }
    commands
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_without_permission_does_not_start() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let engine = demo.engine();
    let plan = restart(&engine).await;
    let watching = Mode::Monitor(ReadOnly::Session);
    let denied = engine.start(plan.clone(), &watching, &confirmation(&plan));
    assert!(matches!(denied, Err(Denied::ReadOnly(_))), "{denied:?}");
    let other = Confirmation {
        execute: Execute::Yes,
        typed: vec![node(1).to_string()],
    };
    let denied = engine.start(plan, &Mode::Operate, &other);
    assert!(
        matches!(denied, Err(Denied::WrongName { .. })),
        "{denied:?}"
    );
    assert!(engine.runs.live().is_empty());
    assert_eq!(journals(&engine), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_that_is_stopped_immediately_sends_nothing() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let engine = demo.engine();
    let handle = started(&engine, &restart(&engine).await);
    handle.controller.interrupt();
    let ended = handle.ended().await;
    assert!(matches!(ended, Err(StartError::Stopped)), "{ended:?}");
    assert_eq!(journals(&engine), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_does_not_start_while_another_holds_the_cluster_lock() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let engine = demo.engine();
    let plan = restart(&engine).await;
    let holder = Holder {
        who: "anna@ops1".to_owned(),
        what: "rebalance".to_owned(),
        run: RunId("20261122-140231-7f3a".to_owned()),
        since: clock::now().wall,
        pid: std::process::id(),
    };
    let state = engine.state.open().unwrap();
    let lock = ClusterLock::take(&state, &plan.cluster, &holder).unwrap();
    let error = started(&engine, &plan).ended().await.unwrap_err();
    assert!(matches!(error, StartError::Locked(_)), "{error}");
    assert!(error.to_string().contains("anna@ops1"), "{error}");
    assert_eq!(journals(&engine), 0);
    drop(lock);
    let outcome = started(&engine, &plan).ended().await.unwrap();
    assert_eq!(outcome, RunOutcome::Done);
}

/// Collects the events of `run` until its journal is reported.
async fn followed(mut news: Receiver<RunNews>, run: &RunId) -> Vec<RunEvent> {
    let mut events = Vec::new();
    loop {
        match news.recv().await.unwrap() {
            RunNews::Event(event) => events.push(*event),
            RunNews::Looked(_) | RunNews::Tapped(_) => panic!("this run shows no messages"),
            RunNews::Ended { outcome, .. } => panic!("{outcome:?}"),
            RunNews::Journals(look) => {
                let kept = look.unwrap().kept;
                if let Some(kept) = kept.iter().find(|kept| kept.run == *run) {
                    assert_eq!(kept.writer, Writer::Gone);
                    assert!(kept.record.as_ref().unwrap().is_finished());
                    return events;
                }
            }
        }
    }
}

/// Every follower gets each event once, and this process reads the journal of its own run only
/// after the run has ended.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_follower_of_a_run_gets_the_events_of_its_journal() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let engine = demo.engine();
    let (_, pace) = tokio::sync::watch::channel(Pace::Running);
    let (first, second) = (engine.follow(pace.clone()), engine.follow(pace));
    let mut handle = started(&engine, &restart(&engine).await);
    let run = handle.record.run.clone();
    let own = async {
        let mut events = Vec::new();
        while let Some(event) = handle.next().await {
            events.push(event);
        }
        events
    };
    let (own, first, second) = tokio::join!(own, followed(first, &run), followed(second, &run));
    let (written, _tail) = journal::read(&engine.state.open().unwrap(), &run).unwrap();
    assert!(!sent(&written).is_empty());
    assert_eq!(own, written);
    assert_eq!(first, written);
    assert_eq!(second, written);
}

/// Runs `plan` as if its process were killed right after the first command: dropping the async
/// runtime stops the whole run.
fn killed(engine: &Engine, plan: &Plan) -> RunId {
    let process = Builder::new_current_thread().enable_all().build();
    process.unwrap().block_on(async {
        let mut handle = started(engine, plan);
        while let Some(event) = handle.next().await {
            if let RunEventKind::CommandEnded { .. } = event.what {
                break;
            }
        }
        handle.record.run.clone()
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_is_resumed_after_its_process_was_killed() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let engine = demo.engine();
    let plan = restart(&engine).await;
    let other = demo.engine();
    let dying = tokio::task::spawn_blocking(move || killed(&other, &plan));
    let run = dying.await.unwrap();
    let review = engine.review(&run).await.unwrap();
    assert_eq!(review.record.outcome, None);
    assert!(!review.left.is_empty());
    let resume = || {
        let record = review.record.clone();
        let confirmation = confirmation(&record.plan);
        engine.resume(record, &Mode::Operate, &confirmation)
    };
    let outcome = resume().unwrap().ended().await.unwrap();
    assert_eq!(outcome, RunOutcome::Done);
    let (events, _tail) = journal::read(&engine.state.open().unwrap(), &run).unwrap();
    let commands = sent(&events);
    let stops = commands.iter().filter(|line| line.ends_with("stop_app"));
    assert_eq!(stops.count(), 1, "{commands:#?}");
    let error = resume().unwrap().ended().await.unwrap_err();
    assert!(matches!(error, StartError::Moved { .. }), "{error}");
    let over = engine.review(&run).await.unwrap_err();
    assert!(over.reason.contains("it is done"), "{over:?}");
}

/// The machine that started the run is gone, and so is its journal.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_machine_can_finish_a_run() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let plan = restart(&demo.engine()).await;
    let (first, dying) = (demo.engine(), demo.engine());
    let run = tokio::task::spawn_blocking(move || killed(&dying, &plan));
    let run = run.await.unwrap();
    let home = tempfile::tempdir().unwrap();
    let colleague = Engine {
        state: StatePlace::At(StateDir::at(home.path()).unwrap()),
        ..demo.engine()
    };
    let found = colleague.copies(None).await;
    assert_eq!(found.runs.keys().collect::<Vec<_>>(), [&run]);
    assert_eq!(
        (found.answered.len(), found.runs[&run].copies.len()),
        (3, 3)
    );
    assert!(!found.runs[&run].goes_on);
    assert_eq!(journals(&colleague), 0);

    // The host that the plan changes cannot vouch for the copy of the journal.
    let mut misled = colleague.clone();
    misled
        .links
        .remove(&HostName::parse("rabbit-node3").unwrap());
    let refused = misled.review(&run).await.unwrap_err().reason;
    assert!(
        refused.starts_with("the plan changes rabbit-node3, but rabbit-node3 has no copy"),
        "{refused}"
    );
    misled.links.clear();
    let refused = misled.review(&run).await.unwrap_err().reason;
    assert!(
        refused.contains("only the machine that started a run has its journal"),
        "{refused}"
    );

    let record = colleague.review(&run).await.unwrap().record;
    let confirmation = confirmation(&record.plan);
    let resumed = colleague.resume(record, &Mode::Operate, &confirmation);
    let outcome = resumed.unwrap().ended().await.unwrap();
    assert_eq!(outcome, RunOutcome::Done);
    let (events, _tail) = journal::read(&colleague.state.open().unwrap(), &run).unwrap();
    let commands = sent(&events);
    let stops = commands.iter().filter(|line| line.ends_with("stop_app"));
    assert_eq!(stops.count(), 1, "{commands:#?}");
    // The first machine comes back with its own old journal.
    let over = first.review(&run).await.unwrap_err();
    assert!(over.reason.contains("it is done"), "{over:?}");
}
