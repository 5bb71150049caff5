//! The runs of this machine, from their journals: the list, a live run of another process, the
//! findings that it explains, and resuming or closing an interrupted run.

use insta::assert_snapshot;
use rmqtop_console::{Effect, Modal, Msg};
use rmqtop_model::{SourceKind, Subject};
use rmqtop_runbooks::{
    Action, RestartManner, Review, RunEvent, RunEventKind, RunNews, RunOutcome, RunRecord, Writer,
};
use rmqtop_testkit::cluster::node;
use rmqtop_testkit::plans::{asked_review, kept, plan, reviewed, run_events};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::Stage;
use std::time::Duration;

fn healthy() -> Scene {
    Scene::healthy("3.10.8")
}

/// The run of `plans::run_events`, interrupted half-way because its process was killed.
fn half(id: &str) -> Vec<RunEvent> {
    renamed(id, run_events(6))
}

fn renamed(id: &str, mut events: Vec<RunEvent>) -> Vec<RunEvent> {
    for event in &mut events {
        id.clone_into(&mut event.run.0);
    }
    events
}

fn failed(id: &str) -> Vec<RunEvent> {
    let mut events = half(id);
    let last = events.last().unwrap().clone();
    events.push(RunEvent {
        what: RunEventKind::Ended {
            outcome: RunOutcome::Failed {
                reason: "stop-app: rabbit-node1 still sees rabbit@rabbit-node3 running".to_owned(),
            },
        },
        ..last
    });
    events
}

fn look(stage: &mut Stage, runs: Vec<(Vec<RunEvent>, Writer)>) {
    let kept = runs
        .into_iter()
        .map(|(events, writer)| kept(&events, writer))
        .collect();
    stage.reads(kept);
}

/// The pane with one run of each kind.
pub(crate) fn runs() -> Stage {
    let mut stage = Stage::on(&healthy());
    let mut elsewhere = renamed("20261121-080000-0001", run_events(12));
    if let RunEventKind::Announced { plan, .. } = &mut elsewhere[0].what {
        "staging".clone_into(&mut plan.cluster);
    }
    look(
        &mut stage,
        vec![
            (
                renamed("20261120-070000-0003", run_events(12)),
                Writer::Gone,
            ),
            (elsewhere, Writer::Gone),
            (failed("20261121-093000-0002"), Writer::Gone),
            (half("20261122-110000-0004"), Writer::Gone),
            (half("20261122-140225-0005"), Writer::Elsewhere),
        ],
    );
    stage.press("9");
    stage
}

#[test]
fn runs_are_listed_with_a_summary_of_the_selected_one() {
    assert_snapshot!("runs", runs().body(80, 24));
}

#[test]
fn active_runs_come_first_then_the_most_recent() {
    let stage = runs();
    let ids: Vec<String> = stage.listed().iter().map(Subject::to_string).collect();
    assert_eq!(
        ids,
        [
            "run 20261122-140225-0005",
            "run 20261122-110000-0004",
            "run 20261121-093000-0002",
            "run 20261121-080000-0001",
            "run 20261120-070000-0003",
        ]
    );
}

#[test]
fn empty_run_list_explains_why_it_is_empty() {
    let mut stage = Stage::on(&healthy());
    look(&mut stage, Vec::new());
    stage.press("9");
    let text = stage.text(80, 24);
    assert!(
        text.contains("nothing was run on this machine yet"),
        "{text}"
    );
    let fault = "failed to read the journals".to_owned();
    stage.update(Msg::Runs(RunNews::Journals(Err(fault))));
    let text = stage.text(80, 24);
    assert!(text.contains("the journals cannot be read"), "{text}");
}

#[test]
fn a_run_of_another_process_is_followed_live() {
    let mut stage = Stage::on(&healthy());
    look(&mut stage, vec![(run_events(4), Writer::Elsewhere)]);
    let text = stage.text(120, 40);
    assert!(text.contains("restart-app running"), "{text}");
    stage.press("shift-r");
    let text = stage.text(120, 40);
    assert!(text.contains("another process runs it"), "{text}");
    assert!(text.contains("Stopping rabbit application"), "{text}");
    assert!(text.contains("step 1 of 3"), "{text}");
    stage.passes(Duration::from_secs(3));
    look(&mut stage, vec![(run_events(8), Writer::Elsewhere)]);
    let text = stage.text(120, 40);
    assert!(text.contains("step 2 of 3"), "{text}");
    look(&mut stage, vec![(run_events(12), Writer::Gone)]);
    let text = stage.text(120, 40);
    assert!(text.contains("done after"), "{text}");
    assert!(!text.contains("under way"), "{text}");
}

#[test]
fn run_in_another_process_explains_findings_and_blocks_new_runs() {
    let mut stage = Stage::on(&healthy());
    look(&mut stage, vec![(run_events(6), Writer::Elsewhere)]);
    let mut cluster = healthy();
    cluster.app_stopped(2);
    stage.shows(&cluster);
    assert!(!stage.app.findings.is_empty());
    assert!(stage.app.findings.iter().all(|finding| finding.expected));
    assert!(stage.app.expects(stage.now).nodes.contains(&node(2)));
    let effects = stage.press("2 a enter");
    assert!(effects.is_empty(), "{effects:?}");
    assert!(stage.text(120, 40).contains("another run is under way"));
    stage.press("esc");
    let effects = stage.reads(vec![kept(&run_events(12), Writer::Gone)]);
    let polls = [Effect::PollNow, Effect::LookAt(vec![SourceKind::Names])];
    assert_eq!(effects, polls, "what it fixed is seen at once");
    assert!(stage.app.findings.iter().all(|finding| !finding.expected));
}

#[test]
fn fault_worse_than_the_run_explains_is_reported() {
    let mut stage = Stage::on(&healthy());
    look(&mut stage, vec![(run_events(6), Writer::Elsewhere)]);
    let mut cluster = healthy();
    cluster.service_stopped(2);
    stage.shows(&cluster);
    assert!(stage.app.findings.iter().any(|finding| !finding.expected));
}

#[test]
fn an_interrupted_run_is_reviewed_confirmed_and_resumed() {
    let mut stage = Stage::on(&healthy());
    look(
        &mut stage,
        vec![(half("20261122-140231-7f3a"), Writer::Gone)],
    );
    stage.press("9");
    let text = stage.text(120, 40);
    assert!(text.contains("a resumes or abandons it"), "{text}");
    let ticket = asked_review(&stage.press("a enter"));
    let record = RunRecord::fold(&half("20261122-140231-7f3a")).unwrap();
    let review = Review {
        record: record.clone(),
        left: vec!["1. stop the RabbitMQ application: its command was sent".to_owned()],
    };
    stage.update(reviewed(ticket, review));
    stage.passes(Duration::from_secs(1));
    let text = stage.text(120, 40);
    assert!(text.contains("Remaining steps of run"), "{text}");
    assert!(stage.press("enter").is_empty(), "enter alone does nothing");
    stage.types("rabbit@rabbit-node3");
    let effects = stage.press("enter");
    let [Effect::Resume { record: sent, .. }] = effects.as_slice() else {
        panic!("{effects:?}");
    };
    assert_eq!(**sent, record);
    assert!(stage.app.runs.own().is_some());
    stage.update(Msg::Runs(RunNews::Ended {
        run: record.run,
        outcome: RunOutcome::Refused {
            reason: "failed to lock prod; nothing was sent".to_owned(),
        },
    }));
    let text = stage.text(120, 40);
    assert!(text.contains("refused: failed to lock prod"), "{text}");
    assert!(text.contains("a resumes or abandons it"), "{text}");
}

#[test]
fn pressing_y_abandons_an_interrupted_run() {
    let mut stage = Stage::on(&healthy());
    look(
        &mut stage,
        vec![(failed("20261122-140231-7f3a"), Writer::Gone)],
    );
    stage.press("9 a down enter");
    stage.passes(Duration::from_secs(1));
    let text = stage.text(120, 40);
    assert!(text.contains("cannot be resumed"), "{text}");
    assert!(stage.clone().press("enter").is_empty(), "the default is no");
    let effects = stage.press("y");
    assert!(
        matches!(effects.as_slice(), [Effect::Abandon { .. }]),
        "{effects:?}"
    );
}

#[test]
fn a_finished_or_running_run_cannot_be_resumed() {
    let mut stage = runs();
    for (row, reason) in [
        (0, "it is still running"),
        (3, "it is done"),
        (4, "it is done"),
    ] {
        stage.press("g");
        for _ in 0..row {
            stage.press("j");
        }
        assert!(stage.press("a enter").is_empty());
        let text = stage.text(80, 24);
        assert!(text.contains(reason), "{row}: {text}");
        stage.press("esc");
    }
    assert!(matches!(
        stage.app.modals.last(),
        None | Some(Modal::Run(..))
    ));
}

#[test]
fn in_monitor_mode_no_run_can_be_resumed_or_closed() {
    let mut stage = Stage::watching(&healthy());
    look(
        &mut stage,
        vec![(failed("20261122-140231-7f3a"), Writer::Gone)],
    );
    let effects = stage.press("9 a enter down enter y enter");
    assert!(effects.is_empty(), "{effects:?}");
    assert!(stage.text(80, 24).contains("this session is read-only"));
    assert_eq!(plan().cluster, "prod");
}

#[test]
fn a_rolling_restart_explains_only_the_member_being_restarted() {
    let mut events = run_events(6);
    if let RunEventKind::Announced { plan, .. } = &mut events[0].what {
        plan.action = Action::RollingRestart {
            only: Vec::new(),
            manner: RestartManner::Service,
        };
    }
    let mut stage = Stage::on(&healthy());
    look(&mut stage, vec![(events, Writer::Elsewhere)]);
    let mut cluster = healthy();
    cluster.service_stopped(2);
    stage.shows(&cluster);
    assert_eq!(stage.app.expects(stage.now).nodes, [node(2)].into());
    assert!(stage.text(120, 40).contains("nodes 2/3"));
    let mut other = healthy();
    other.service_stopped(1);
    stage.shows(&other);
    assert!(stage.app.findings.iter().any(|finding| !finding.expected));
}

#[test]
fn the_past_lists_no_run_that_began_later() {
    let mut stage = Stage::on(&healthy());
    let begun = stage.passes(Duration::from_secs(6)).now.wall;
    let id = run_events(1).remove(0).run;
    let record = RunRecord::new(id, "anna@ops1".to_owned(), begun, plan());
    stage.update(Msg::Begun(Ok(Box::new(record))));
    stage.press("esc 9");
    assert_eq!(stage.listed().len(), 1);
    stage.types("{");
    assert!(stage.listed().is_empty());
}
