//! Plans, confirms, executes and resumes runs on a scripted world.

use super::audit::FullDisc;
use super::links::{Link, Watcher};
use super::{Ran, Resumed, World, clock};
use crate::cluster::{Cluster, host, node};
use crate::planning;
use rmqtop_commands::{Confirmation, Execute, Permit};
use rmqtop_connections::{Knock, Operate, OverNetwork};
use rmqtop_executor::run::{self, control, run};
use rmqtop_executor::{
    ClusterLock, Controller, Holder, HostLockError, HostLocks, Journal, Links, Setting, StateDir,
};
use rmqtop_model::{Mode, RunId, Shown};
use rmqtop_runbooks::guard::{needs, permit};
use rmqtop_runbooks::{Action, Plan, RunEvent, RunEventKind, RunNews, RunOutcome, RunRecord};
use std::sync::{Arc, Mutex};
use tokio::sync::mpsc;

/// The plan to restart member 3's app, on the cluster as it is now.
pub fn plan(cluster: &Cluster) -> Plan {
    planned(cluster, &Action::RestartApp { node: node(2) })
}

/// The plan of `action`, on the cluster as it is now.
fn planned(cluster: &Cluster, action: &Action) -> Plan {
    let now = clock();
    planning::plan(action, &cluster.model(now), now).unwrap()
}

/// The permit for `plan`.
pub fn confirmed(plan: &Plan) -> Permit {
    let typed = needs(plan).into_iter().map(|need| need.name().to_owned());
    let confirmation = Confirmation {
        execute: Execute::Yes,
        typed: typed.collect(),
    };
    permit(plan, &Mode::Operate, &confirmation).unwrap()
}

/// Plans a restart of member 3's app and runs it to completion.
pub async fn restart(world: World) -> Ran {
    restart_with(world, |_| false, |_, _| {}).await
}

/// Plans `action` and runs it to completion.
pub async fn act(world: World, action: &Action) -> Ran {
    let plan = planned(&world.cluster, action);
    let permit = confirmed(&plan);
    // The world is large, and would otherwise be part of every caller's future.
    Box::pin(execute(world, &plan, permit, |_| false, |_, _| {})).await
}

/// Like `restart`, with a journal that fails at an event and a listener that may interrupt.
pub async fn restart_with(
    world: World,
    fails_at: fn(&RunEventKind) -> bool,
    listen: impl FnMut(&RunEvent, &Controller),
) -> Ran {
    let plan = plan(&world.cluster);
    let permit = confirmed(&plan);
    execute(world, &plan, permit, fails_at, listen).await
}

/// Runs `plan` under `permit`.
pub async fn execute(
    world: World,
    plan: &Plan,
    permit: Permit,
    fails_at: fn(&RunEventKind) -> bool,
    listen: impl FnMut(&RunEvent, &Controller),
) -> Ran {
    let home = tempfile::tempdir().unwrap();
    let state = StateDir::at(home.path()).unwrap();
    let id = RunId::new(clock().wall);
    let journal = Journal::create(&state, &id).unwrap();
    let begin = Begin::Run(id.clone(), plan);
    let (outcome, events, world) =
        drive(world, &state, (journal, fails_at), listen, begin, permit).await;
    Ran {
        outcome,
        events,
        sent: world.sent,
        listings: world.listings,
        cluster: world.cluster,
        copies: world.copies,
        state,
        id,
        _home: home,
    }
}

/// Why the locks for a run on `world` cannot be taken.
pub async fn unheld(world: World) -> HostLockError {
    let plan = plan(&world.cluster);
    let link: Arc<dyn Operate> = Arc::new(Link(Arc::new(Mutex::new(world)), 2));
    let links: Links = [(host(2), link)].into();
    let mine = holder(&RunId("x".to_owned()));
    HostLocks::take(&plan, &links, &confirmed(&plan), &mine)
        .await
        .unwrap_err()
}

/// Resumes the run whose journal is in `state`; reports like `execute`.
pub async fn resume(world: World, state: &StateDir, id: &RunId) -> Resumed {
    let reopened = Journal::reopen(state, id).unwrap();
    let record = RunRecord::fold(&reopened.events).unwrap();
    let permit = confirmed(&record.plan);
    let torn = reopened.torn.clone();
    let begin = Begin::Resume(&record, torn);
    let journal = (reopened.journal, no_fault as fn(&RunEventKind) -> bool);
    let (outcome, events, world) = drive(world, state, journal, |_, _| {}, begin, permit).await;
    Resumed {
        outcome,
        before: reopened.events,
        events,
        world,
    }
}

fn no_fault(_: &RunEventKind) -> bool {
    false
}

enum Begin<'a> {
    Run(RunId, &'a Plan),
    Resume(&'a RunRecord, Option<Shown>),
}

async fn drive(
    world: World,
    state: &StateDir,
    (mut journal, fails_at): (Journal, fn(&RunEventKind) -> bool),
    mut listen: impl FnMut(&RunEvent, &Controller),
    begin: Begin<'_>,
    permit: Permit,
) -> (RunOutcome, Vec<RunEvent>, World) {
    let model = world.cluster.model(clock());
    let world = Arc::new(Mutex::new(world));
    world.lock().unwrap().journal = journal.path().to_owned();
    let lock = ClusterLock::take(state, "prod", &holder(&RunId("x".to_owned()))).unwrap();
    let members = model.inventory.hosts.len();
    let link = |at| Arc::new(Link(world.clone(), at)) as Arc<dyn Operate>;
    let links: Links = (0..members).map(|at| (host(at), link(at))).collect();
    let mine = holder(&RunId("x".to_owned()));
    let locked = match &begin {
        Begin::Run(_, plan) => *plan,
        Begin::Resume(record, _) => &record.plan,
    };
    let mut hosts = HostLocks::take(locked, &links, &permit, &mine)
        .await
        .unwrap();
    let (controller, control) = control::channel();
    let (sender, mut receiver) = mpsc::unbounded_channel();
    journal.subscribe(sender);
    let mut watcher = Watcher(world.clone());
    let listener = async {
        let mut events = Vec::new();
        while let Some(RunNews::Event(event)) = receiver.recv().await {
            listen(&event, &controller);
            events.push(*event);
        }
        events
    };
    let running = async {
        let mut audit = FullDisc::new(journal, fails_at);
        let setting = Setting {
            model: &model,
            observer: &mut watcher,
            links: &links,
            audit: &mut audit,
            lock: &lock,
            hosts: &mut hosts,
            knock: &(Arc::new(OverNetwork::default()) as Arc<dyn Knock>),
            control,
            clock,
            who: "ops@desk".to_owned(),
            definitions: Vec::new(),
        };
        match begin {
            Begin::Run(id, plan) => run(id, plan, permit, setting).await,
            Begin::Resume(record, torn) => run::resume(record, torn, permit, setting).await,
        }
    };
    let (outcome, events) = tokio::join!(running, listener);
    drop((links, watcher, hosts));
    let world = Arc::into_inner(world).unwrap().into_inner().unwrap();
    (outcome, events, world)
}

pub fn holder(run: &RunId) -> Holder {
    Holder {
        who: "ops@desk".to_owned(),
        what: "restart-app rabbit@rabbit-node3".to_owned(),
        run: run.clone(),
        since: clock().wall,
        pid: std::process::id(),
    }
}
