//! `rmqtop rights` lists every program that rmqtop really runs, and what the embedded cluster allows.

use crate::begin;
use futures_util::future::BoxFuture;
use rmqtop_cli::Demo;
use rmqtop_commands::{Change, Read};
use rmqtop_connections::{Lines, Observe, Output, RemoteError};
use rmqtop_executor::rights::sudo;
use rmqtop_executor::{Kind, State};
use rmqtop_model::{HostName, SourceKind};
use rmqtop_runbooks::conditions::rights;
use rmqtop_runbooks::{Plan, Runbook};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_sources::Fleet;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use strum::IntoEnumIterator;

/// Asserts that `plan` needs only the rights that `rmqtop rights` lists for its runbook.
pub(crate) fn are_listed(demo: &Demo, plan: &Plan) {
    let runbook = Runbook::from(&plan.action);
    let group = runbook.spec().group;
    for step in &plan.steps {
        let Some(change) = &step.change else { continue };
        if let Change::Api { call, .. } = change {
            let mut listed = rights::tags(group).iter();
            let is_listed = listed.any(|(of, tags)| {
                of.contains(&runbook) && tags.iter().all(|it| call.tags().contains(it))
            });
            assert!(call.tags().is_empty() || is_listed, "{call:?}");
        }
        if change.is_command() {
            let host = demo.simulation.cluster.inventory.host(&step.host).unwrap();
            let listed = rights::for_family(group, host);
            let program = change.argv().program;
            assert!(listed.contains(&program), "{program} of {}", plan.action);
        }
    }
}

/// `are_listed` only checks runbooks that these tests run, so they must run every runbook.
#[test]
fn the_rights_of_every_runbook_are_checked() {
    // Bootstrap needs hosts on which no node has been started yet, and the embedded cluster has
    // none.
    let elsewhere = [Runbook::Bootstrap];
    let files = fs::read_dir("tests/demo").unwrap();
    let text: String = files
        .map(|file| file.unwrap().path())
        .filter(|path| path.is_file())
        .map(|path| fs::read_to_string(path).unwrap())
        .collect();
    for runbook in Runbook::iter().filter(|it| !elsewhere.contains(it)) {
        let mut actions = text.split("Action::").skip(1);
        let name = format!("{runbook:?}");
        let end = |c: char| !c.is_alphanumeric();
        let is_it = |rest: &str| rest.split(end).next() == Some(name.as_str());
        let is_typed = text.contains(&format!("typed(\"{} ", runbook.spec().name));
        assert!(
            is_typed || actions.any(is_it),
            "no test of the demo runs {name}"
        );
    }
}

/// Records which programs are run as root.
#[derive(Debug)]
struct Noted {
    link: Arc<dyn Observe>,
    programs: Arc<Mutex<BTreeSet<String>>>,
}

impl Observe for Noted {
    fn read<'a>(
        &'a self,
        read: &'a Read,
        limit: Duration,
    ) -> BoxFuture<'a, Result<Output, RemoteError>> {
        if read.wants_root() {
            self.programs.lock().unwrap().insert(read.argv().program);
        }
        self.link.read(read, limit)
    }

    fn lines<'a>(&'a self, read: &'a Read) -> BoxFuture<'a, Result<Lines, RemoteError>> {
        assert!(!read.wants_root(), "{read:?}");
        self.link.lines(read)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_program_that_a_source_runs_as_root_is_listed() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let cluster = &demo.simulation.cluster;
    let mut notes = BTreeMap::new();
    let mut links: BTreeMap<HostName, Arc<dyn Observe>> = BTreeMap::new();
    for (host, link) in &demo.simulation.links {
        let programs = Arc::new(Mutex::new(BTreeSet::new()));
        notes.insert(host.clone(), Arc::clone(&programs));
        let link = Arc::clone(link) as Arc<dyn Observe>;
        links.insert(host.clone(), Arc::new(Noted { link, programs }));
    }
    let kinds: Vec<SourceKind> = SourceKind::iter().collect();
    Fleet::new(cluster, &links).survey(&kinds).await;
    for (host, programs) in notes {
        let listed = sudo::for_watching(cluster.inventory.host(&host).unwrap());
        let programs = programs.lock().unwrap().clone();
        assert!(programs.contains("sh") && programs.contains("rabbitmqctl"));
        assert!(
            programs.is_subset(&listed),
            "{host}: {programs:?}, {listed:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_healthy_cluster_grants_every_required_right() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let parts = demo.engine().rights().await;
    assert_eq!(parts[0].purpose, "watching");
    let runbooks: usize = parts.iter().map(|part| part.runbooks.len()).sum();
    assert_eq!(runbooks, Runbook::iter().count());
    let all = || parts.iter().flat_map(|part| &part.needs);
    for need in all() {
        assert_eq!(need.state, State::There, "{need:#?}");
    }
    for kind in [Kind::Sudo, Kind::User, Kind::FromHere, Kind::BetweenHosts] {
        assert!(all().any(|need| need.kind == kind), "{kind:?}");
    }
}
