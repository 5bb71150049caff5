//! A run that is stopped during preparation sends nothing, and its followers are notified.

use crate::config::file;
use crate::engine::Engine;
use crate::engine::prepare::StartError;
use crate::executor::Links;
use crate::executor::state::{StateDir, StatePlace};
use crate::guard::{Confirmation, Execute, Mode};
use crate::invocation::journals::JournalPart;
use crate::invocation::keep::{HostLock, UnitName};
use crate::invocation::{Change, CtlVerb, Read};
use crate::model::name::{HostName, NodeName};
use crate::model::observation::FailureKind;
use crate::model::text::Shown;
use crate::remote::hold::{Hold, HoldError};
use crate::remote::outcome::{CommandOutcome, Leftover, Output, RemoteError};
use crate::remote::{Lines, Observe, Operate, Printed};
use crate::runbook::plan::{Plan, Step};
use crate::runbook::question::Question;
use crate::runs::event::RunOutcome;
use crate::runs::record::RunNews;
use futures_util::future::BoxFuture;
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
        _permit: &'a crate::guard::Permit,
        change: &'a Change,
        _limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        panic!("{} was sent", change.argv())
    }

    fn collect<'a>(
        &'a self,
        _permit: &'a crate::guard::Permit,
        _unit: &'a UnitName,
        _limit: Duration,
        _printed: &'a Printed,
    ) -> BoxFuture<'a, Leftover> {
        Box::pin(async { Leftover::Nothing })
    }

    fn hold<'a>(
        &'a self,
        _permit: &'a crate::guard::Permit,
        _lock: &'a HostLock,
    ) -> BoxFuture<'a, Result<Hold, HoldError>> {
        Box::pin(async {
            self.asked.notify_one();
            std::future::pending().await
        })
    }

    fn keep_journal<'a>(
        &'a self,
        _permit: &'a crate::guard::Permit,
        _part: &'a JournalPart,
        _limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        panic!("a run that never began has no journal")
    }
}

fn plan() -> Plan {
    let node = NodeName::parse("rabbit@a").unwrap();
    Plan {
        action: crate::action::Action::StopApp { node: node.clone() },
        cluster: "one".to_owned(),
        fingerprint: String::new(),
        basis: Vec::new(),
        preflight: Vec::new(),
        blast_radius: Vec::new(),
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
    let mut news =
        engine.follow(tokio::sync::watch::channel(crate::model::source::Pace::Running).1);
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
