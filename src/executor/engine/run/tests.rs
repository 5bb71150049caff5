//! A run that is stopped during preparation sends nothing, and its followers are notified.

use crate::engine::Engine;
use crate::engine::prepare::StartError;
use crate::journal::state_dir::{StateDir, StatePlace};
use crate::run::links::Links;
use futures_util::future::BoxFuture;
use rmqtop_commands::{
    Change, Confirmation, CtlVerb, Execute, HostLock, JournalPart, Permit, Read, UnitName,
};
use rmqtop_connections::config::file;
use rmqtop_connections::{
    CommandOutcome, Hold, HoldError, Leftover, Lines, Observe, Operate, Output, Printed,
    RemoteError,
};
use rmqtop_model::{FailureKind, HostName, Mode, NodeName, Pace, Shown};
use rmqtop_runbooks::{Action, Plan, Question, RunNews, RunOutcome, Step};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

/// A host that never answers the request for its lock.
#[derive(Debug, Default)]
struct Silent {
    asked: Notify,
}

fn never() -> RemoteError {
    RemoteError {
        destination: Shown::new("root@a"),
        kind: FailureKind::Lost,
        message: Shown::new("a stopped run asks nothing"),
    }
}

impl Observe for Silent {
    fn read<'a>(
        &'a self,
        _read: &'a Read,
        _limit: Duration,
    ) -> BoxFuture<'a, Result<Output, RemoteError>> {
        Box::pin(async { Err(never()) })
    }

    fn lines<'a>(&'a self, _read: &'a Read) -> BoxFuture<'a, Result<Lines, RemoteError>> {
        Box::pin(async { Err(never()) })
    }
}

impl Operate for Silent {
    fn change<'a>(
        &'a self,
        _permit: &'a Permit,
        change: &'a Change,
        _limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        panic!("{} was sent", change.argv())
    }

    fn collect<'a>(
        &'a self,
        _permit: &'a Permit,
        _unit: &'a UnitName,
        _limit: Duration,
        _printed: &'a Printed,
    ) -> BoxFuture<'a, Leftover> {
        Box::pin(async { Leftover::Nothing })
    }

    fn hold<'a>(
        &'a self,
        _permit: &'a Permit,
        _lock: &'a HostLock,
    ) -> BoxFuture<'a, Result<Hold, HoldError>> {
        Box::pin(async {
            self.asked.notify_one();
            std::future::pending().await
        })
    }

    fn keep_journal<'a>(
        &'a self,
        _permit: &'a Permit,
        _part: &'a JournalPart,
        _limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        panic!("a run that never began has no journal")
    }
}

fn plan() -> Plan {
    let node = NodeName::parse("rabbit@a").unwrap();
    Plan {
        action: Action::StopApp { node: node.clone() },
        cluster: "one".to_owned(),
        fingerprint: String::new(),
        basis: Vec::new(),
        preflight: Vec::new(),
        effects: Vec::new(),
        assessed: None,
        steps: vec![Step {
            id: "stop-app".to_owned(),
            title: "stop".to_owned(),
            host: HostName::parse("a").unwrap(),
            change: Some(Change::Ctl {
                node: node.clone(),
                verb: CtlVerb::StopApp,
                limit: Duration::from_secs(60),
            }),
            before: Vec::new(),
            already: Vec::new(),
            after: vec![Question::SelfReports { node }],
            deadline: Duration::from_secs(60),
            steady: Duration::ZERO,
            goes_on: false,
            takes_back: None,
            contained: None,
        }],
        stop: None,
        definitions: Vec::new(),
        drill: None,
        undo: None,
        closing: Vec::new(),
    }
}

#[tokio::test(start_paused = true)]
async fn run_stopped_during_preparation_sends_nothing() {
    let text = "[clusters.one]\n[[clusters.one.hosts]]\nname = \"a\"\naddress = \"192.0.2.1\"\nnode = \"rabbit@a\"\n[clusters.one.management]\nusername = \"mon\"\npassword_env = \"NONE\"\n";
    let config = file::parse(Path::new("/etc/rmqtop/config.toml"), text).unwrap();
    let cluster = config.choose(None).unwrap().clone();
    let silent = Arc::new(Silent::default());
    let link: Arc<dyn Operate> = silent.clone();
    let links: Links = [(HostName::parse("a").unwrap(), link)].into();
    let home = tempfile::tempdir().unwrap();
    let state = StateDir::at(home.path()).unwrap();
    let engine = Engine::over(&cluster, links, StatePlace::At(state.clone()));
    let mut news = engine.follow(tokio::sync::watch::channel(Pace::Running).1);
    let confirmation = Confirmation {
        execute: Execute::Yes,
        typed: vec!["rabbit@a".to_owned()],
    };
    let handle = engine.start(plan(), &Mode::Operate, &confirmation).unwrap();
    let run = handle.record.run.clone();
    silent.asked.notified().await;
    engine.runs.stop(&run);
    let ended = handle.ended().await;
    assert!(matches!(ended, Err(StartError::Stopped)), "{ended:?}");
    let mut last = news.recv().await.unwrap();
    while let RunNews::Journals(_) = last {
        last = news.recv().await.unwrap();
    }
    let reason = "the operator stopped the run before it began; nothing was sent".to_owned();
    let outcome = RunOutcome::Interrupted { reason };
    assert_eq!(last, RunNews::Ended { run, outcome });
    engine.runs.all_ended().await;
    let journals = std::fs::read_dir(state.runs()).unwrap();
    assert_eq!(journals.count(), 0);
}
