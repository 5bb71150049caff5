//! Before a filter removes messages, the console offers a look at them.

use crate::marks::planned;
use crate::queues;
use insta::assert_snapshot;
use rmqtop_console::Effect;
use rmqtop_console::dialogs::confirm::ARMS_AFTER;
use rmqtop_executor::journal::parse_event;
use rmqtop_runbooks::{RunEvent, RunEventKind, RunOutcome, RunRecord, StepOutcome};
use rmqtop_testkit::plans::{answered, asked, run_events};
use rmqtop_testkit::stage::Stage;
use serde_json::Value;

/// Answers the request among `effects` with the plan of a released journal.
fn answer(stage: &mut Stage, effects: &[Effect], runbook: &str) {
    let folder = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../tests/fixtures/released/a603a899/journals"
    );
    let journal = std::fs::read_to_string(format!("{folder}/{runbook}.jsonl")).unwrap();
    let first: Value = serde_json::from_str(journal.lines().next().unwrap()).unwrap();
    let announced = parse_event(&first["event"].to_string()).unwrap();
    let plan = RunRecord::fold(&[announced]).unwrap().plan;
    let (ticket, answer) = (asked(effects).ticket, Ok(plan));
    stage.update(answered(ticket, answer));
    stage.passes(ARMS_AFTER);
}

#[test]
fn the_matches_are_shown_and_the_removal_waits() {
    let mut stage = queues::pane();
    stage.types("aqueue-purge");
    let effects = stage.press("enter enter");
    answer(&mut stage, &effects, "queue-export");
    assert_snapshot!("removal_with_a_filter", stage.text(80, 24));
    assert_eq!(
        planned(&mut stage, "tab"),
        "queue-look quorum --limit=100 --match=poison"
    );
    let effects = stage.press("esc tab");
    answer(&mut stage, &effects, "queue-look");
    assert!(!stage.text(80, 24).contains("shows the matches"));
    let effects = stage.press("y");
    assert!(
        matches!(effects.as_slice(), [Effect::Execute { plan, .. }] if plan.action.runbook() == "queue-look")
    );
    stage.press("esc");
    let proof = vec!["3 found; 2 could not be judged".to_owned()];
    let (step, outcome) = (0, StepOutcome::Done { proof });
    let ended = RunEventKind::Ended {
        outcome: RunOutcome::Done,
    };
    for what in [RunEventKind::StepEnded { step, outcome }, ended] {
        stage.ran(RunEvent {
            what,
            ..run_events(1).remove(0)
        });
    }
    let screen = stage.text(80, 24);
    assert!(
        screen.contains("goes back; 3 found; 2 could not be judged"),
        "{screen}"
    );
    assert!(planned(&mut stage, "ctrl-p").starts_with("queue-export quorum"));
}

#[test]
fn blanks_in_a_form_are_no_filter() {
    let mut stage = queues::pane();
    stage.types("aqueue-purge");
    stage.press("enter tab space");
    assert!(stage.press("enter").is_empty(), "{}", stage.text(80, 24));
    assert!(stage.text(80, 24).contains("--match is empty"));
    assert_eq!(planned(&mut stage, "backspace enter"), "queue-purge mail");
}
