//! Messages and definitions go into real files and come back.

use crate::begin;
use crate::runs::done;
use rmqtop_cli::Demo;
use rmqtop_model::{QueueName, VhostName};
use rmqtop_runbooks::{Action, Selection};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

const DEAD: &str = "mail.dead";

fn messages(demo: &Demo, name: &str) -> Option<usize> {
    demo.simulation.stage.with(|world| {
        let queue = world.queues().iter().find(|it| it.name.0.raw() == name);
        queue.map(|it| usize::try_from(it.messages).unwrap())
    })
}

fn lines(path: &Path) -> Vec<Value> {
    let text = fs::read_to_string(path).unwrap();
    let parse = |line| serde_json::from_str(line).unwrap();
    text.lines().map(parse).collect()
}

fn import(path: &Path, to: &str) -> Action {
    Action::QueueImport {
        file: path.to_str().unwrap().into(),
        vhost: VhostName::new("/"),
        to: Some(QueueName::new(to)),
        from: None,
        create: Some("create".into()),
        rekey: None,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_removes_nothing_and_fills_a_new_queue() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let folder = tempfile::tempdir().unwrap();
    let (path, had) = (folder.path().join("dead"), messages(&demo, DEAD));
    let export = Action::QueueExport {
        vhost: VhostName::new("/"),
        queue: QueueName::new(DEAD),
        output: path.to_str().unwrap().into(),
        filter: None,
        which: Selection::first(0),
        remove: None,
    };
    done(&demo, export.clone()).await;
    assert_eq!(
        (Some(lines(&path).len()), messages(&demo, DEAD)),
        (had, had)
    );
    let refusal = demo.engine().plan(&export).await.unwrap_err();
    assert!(refusal.reason.contains("never overwritten"), "{refusal}");
    done(&demo, import(&path, "mail.again")).await;
    assert_eq!(messages(&demo, "mail.again"), had);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_purge_removes_only_what_matches_and_was_saved() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let folder = tempfile::tempdir().unwrap();
    let (path, had) = (folder.path().join("dead"), messages(&demo, DEAD).unwrap());
    let purge = json!({
        "runbook": "queue-purge", "vhost": "/", "queues": [DEAD], "match": "reason:expired", "save": path
    });
    done(&demo, serde_json::from_value(purge).unwrap()).await;
    let saved = lines(&path).len();
    assert!(0 < saved && saved < had, "{saved} of {had}");
    assert_eq!(messages(&demo, DEAD), Some(had - saved));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bad_line_is_named_before_anything_is_published() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "{\"body\":\"a\"}\n\n{\"bdy\":\"secret\"}\n").unwrap();
    let plan = demo.engine().plan(&import(file.path(), DEAD)).await;
    let reason = plan.unwrap_err().reason;
    assert!(reason.contains("line 3"), "{reason}");
    assert!(!reason.contains("secret"), "{reason}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn saved_definitions_can_be_restored() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("definitions");
    let save = Action::DefinitionsSave {
        output: Some(path.to_str().unwrap().into()),
        vhost: None,
    };
    done(&demo, save).await;
    assert!(fs::read_to_string(&path).unwrap().contains(DEAD));
    let restore = Action::DefinitionsRestore {
        from: path.to_str().unwrap().into(),
        vhost: None,
        undo: None,
    };
    done(&demo, restore).await;
}
