//! What an operator does, key by key, and the effects that the console requests.

use crokey::key;
use rmqtop_commands::{Confirmation, Execute};
use rmqtop_console::{Effect, KeyPress, Leaving, Modal, Msg, Stroke, Ticket};
use rmqtop_model::{Observation, Pace, Payload, RunId, SourceId, SourceKind, Subject};
use rmqtop_runbooks::{Action, RunNews, RunOutcome};
use rmqtop_testkit::cluster::{host, node};
use rmqtop_testkit::plans::{answered, asked, plan, refusal, run_events};
use rmqtop_testkit::scene::{Scene, Vip, addresses};
use rmqtop_testkit::stage::Stage;
use std::time::Duration;

fn healthy() -> Scene {
    Scene::healthy("3.10.8")
}

/// A console that has shown the plan to restart the third node for one second.
fn confirming() -> Stage {
    let mut stage = Stage::on(&healthy());
    let effects = stage.press("2 shift-g a enter");
    let ticket = asked(&effects).ticket;
    stage.update(answered(ticket, Ok(plan())));
    stage.passes(Duration::from_secs(1));
    stage
}

fn executed(effects: &[Effect]) -> usize {
    effects
        .iter()
        .filter(|effect| matches!(effect, Effect::Execute { .. }))
        .count()
}

#[test]
fn an_action_is_surveyed_shown_confirmed_and_only_then_run() {
    let mut stage = Stage::on(&healthy());
    let effects = stage.press("2 shift-g a enter");
    let [Effect::Plan { ticket, action, .. }] = effects.as_slice() else {
        panic!("{effects:?}");
    };
    assert_eq!(*action, Action::RestartApp { node: node(2) });
    let ticket = *ticket;
    stage.update(answered(ticket, Ok(plan())));
    stage.passes(Duration::from_secs(1));
    assert_eq!(
        executed(&stage.press("enter")),
        0,
        "enter alone does nothing"
    );
    stage.types("rabbit@rabbit-node2");
    assert_eq!(executed(&stage.press("enter")), 0, "another name");
    assert!(stage.text(120, 40).contains("that is not rabbit-node3"));
    stage.press("ctrl-u");
    stage.types("rabbit@rabbit-node3");
    let effects = stage.press("enter");
    let [
        Effect::Execute {
            plan: sent,
            confirmation,
        },
    ] = effects.as_slice()
    else {
        panic!("{effects:?}");
    };
    assert_eq!(**sent, plan(), "the plan that was shown, whole");
    let expected = Confirmation {
        execute: Execute::Yes,
        typed: vec!["rabbit@rabbit-node3".to_owned()],
    };
    assert_eq!(*confirmation, expected);
    assert!(stage.app.runs.own().is_some());
}

#[test]
fn paging_through_a_plan_skips_no_line() {
    let seen = |key: &str| {
        let mut stage = confirming();
        stage.update(Msg::Resized {
            width: 80,
            height: 20,
        });
        stage.types("?");
        let mut lines = std::collections::BTreeSet::new();
        for _ in 0..100 {
            lines.extend(stage.body(80, 20).lines().map(str::to_owned));
            stage.press(key);
        }
        lines.retain(|line| !line.contains(" below, PgDn") && !line.contains("not on screen"));
        lines
    };
    let by_line = seen("down");
    assert!(by_line.len() > 20, "the plan must not fit on one page");
    assert_eq!(seen("pagedown"), by_line);
}

#[test]
fn only_typing_the_name_confirms() {
    let mut stage = confirming();
    stage.update(Msg::Paste("rabbit@rabbit-node3".to_owned()));
    let text = stage.text(120, 40);
    assert!(text.contains("pasting does not confirm"), "{text}");
    assert_eq!(executed(&stage.press("enter")), 0, "a paste");

    let mut stage = confirming();
    stage.types("rabbit@rabbit-node3");
    let held = KeyPress {
        chord: key!(enter),
        typed: None,
        stroke: Stroke::Held,
    };
    assert_eq!(executed(&stage.update(Msg::Key(held))), 0, "a held key");

    let mut stage = Stage::on(&healthy());
    let ticket = asked(&stage.press("2 shift-g a enter")).ticket;
    stage.update(answered(ticket, Ok(plan())));
    stage.passes(Duration::from_millis(499));
    stage.types("rabbit@rabbit-node3");
    stage.passes(Duration::from_secs(1));
    assert_eq!(executed(&stage.press("enter")), 0, "typed too soon");
}

#[test]
fn late_plan_for_a_cancelled_request_is_dropped() {
    let mut stage = Stage::on(&healthy());
    let ticket = asked(&stage.press("2 shift-g a enter")).ticket;
    stage.press("esc");
    stage.update(answered(ticket, Ok(plan())));
    assert!(stage.app.modals.is_empty());
    stage.press("a enter");
    stage.update(answered(ticket, Ok(plan())));
    assert!(
        matches!(stage.app.modals.last(), Some(Modal::Surveying(asked)) if asked.ticket != ticket),
        "the answer to the first question is not one to the second"
    );
    assert_ne!(ticket, Ticket(0));
}

#[test]
fn a_refusal_says_why_and_runs_nothing() {
    let mut stage = Stage::on(&healthy());
    let ticket = asked(&stage.press("2 shift-g a enter")).ticket;
    stage.update(answered(ticket, Err(refusal())));
    let text = stage.text(120, 40);
    assert!(text.contains("would lose the quorum of 3 queues"), "{text}");
    assert!(text.contains("cannot tell"), "{text}");
    assert_eq!(executed(&stage.press("enter y enter esc")), 0);
}

#[test]
fn read_only_mode_shows_the_action_as_disabled_with_a_reason() {
    let mut stage = Stage::watching(&healthy());
    let effects = stage.press("2 shift-g a enter enter");
    assert!(effects.is_empty(), "{effects:?}");
    let text = stage.text(120, 40);
    assert!(text.contains("restart-app"), "{text}");
    assert!(text.contains("this session is read-only"), "{text}");
    assert!(text.contains("READ-ONLY"), "{text}");
}

#[test]
fn first_interrupt_stops_after_the_step_and_second_quits() {
    let mut stage = confirming();
    stage.types("rabbit@rabbit-node3");
    stage.press("enter");
    for event in run_events(3) {
        stage.ran(event);
    }
    let run = RunId("20261122-140231-7f3a".to_owned());
    stage.press("esc");
    assert!(stage.app.modals.is_empty(), "a run can be left on its own");
    assert!(stage.press("q").is_empty(), "q does not leave a run behind");
    assert_eq!(
        stage.press("ctrl-c"),
        [Effect::StopRun { run: run.clone() }]
    );
    assert!(stage.text(120, 40).contains("stopping"));
    assert_eq!(
        stage.press("ctrl-c"),
        [Effect::Quit(Leaving::RunLeft { run })]
    );
}

#[test]
fn a_run_that_has_ended_is_not_said_to_stop_later() {
    let mut stage = confirming();
    stage.types("rabbit@rabbit-node3");
    stage.press("enter");
    for (number, event) in run_events(12).into_iter().enumerate() {
        if number == 3 {
            stage.press("ctrl-c");
        }
        assert_eq!(
            stage.text(120, 40).contains("nothing more is taken"),
            number >= 3
        );
        stage.ran(event);
    }
    assert!(!stage.text(120, 40).contains("nothing more is taken"));
}

#[test]
fn run_view_can_be_closed_and_reopened_after_the_run_ends() {
    let mut stage = confirming();
    stage.types("rabbit@rabbit-node3");
    stage.press("enter esc");
    for event in run_events(12) {
        stage.ran(event);
    }
    assert!(stage.text(120, 40).contains("R shows it"));
    stage.press("shift-r");
    assert!(stage.text(120, 40).contains("done after"));
    stage.press("esc");
    assert_eq!(stage.press("q"), [Effect::Quit(Leaving::Done)]);
}

#[test]
fn a_run_that_stops_reporting_is_unknown_and_never_done() {
    let mut stage = confirming();
    stage.types("rabbit@rabbit-node3");
    stage.press("enter");
    for event in run_events(3) {
        stage.ran(event);
    }
    stage.update(Msg::Runs(RunNews::Ended {
        run: RunId("20261122-140231-7f3a".to_owned()),
        outcome: RunOutcome::Unknown {
            reason: "the run fell silent".to_owned(),
        },
    }));
    let text = stage.text(120, 40);
    assert!(
        text.contains("outcome unknown after 1.4s: the run fell silent"),
        "{text}"
    );
}

#[test]
fn the_effects_of_a_run_are_expected_only_while_it_runs() {
    let mut stage = confirming();
    stage.types("rabbit@rabbit-node3");
    stage.press("enter");
    for event in run_events(6) {
        stage.ran(event);
    }
    let mut cluster = healthy();
    cluster.app_stopped(2);
    stage.shows(&cluster);
    assert!(!stage.app.findings.is_empty());
    assert!(stage.app.findings.iter().all(|finding| finding.expected));
    for event in run_events(12) {
        stage.ran(event);
    }
    assert!(stage.app.findings.iter().all(|finding| !finding.expected));
}

#[test]
fn selection_follows_the_item_not_the_row() {
    let mut stage = Stage::on(&healthy());
    stage.press("2 shift-g");
    assert_eq!(stage.app.selected(stage.now), Some(Subject::Node(node(2))));
    stage.types("/");
    stage.types("node3");
    stage.press("enter");
    assert_eq!(stage.listed().len(), 1);
    assert_eq!(stage.app.selected(stage.now), Some(Subject::Node(node(2))));
    stage.press("esc");
    assert_eq!(stage.listed().len(), 3);
    assert_eq!(stage.app.selected(stage.now), Some(Subject::Node(node(2))));
}

#[test]
fn filter_and_faults_only_narrow_the_list() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    let mut stage = Stage::on(&cluster);
    stage.press("2");
    stage.types("/!node3");
    stage.press("enter");
    assert_eq!(stage.listed().len(), 2);
    stage.press("esc ctrl-z");
    let rows = stage.listed();
    assert_eq!(rows.len(), 1);
    assert_eq!(rows[0], Subject::Node(node(2)));
    assert!(stage.text(120, 40).contains("faults only"));
    stage.press("1 ctrl-z");
    let rows = stage.listed();
    let servers = |row: &&Subject| matches!(row, Subject::Server { .. });
    assert_eq!(
        rows.iter().filter(servers).count(),
        2,
        "one on each load balancer"
    );
    assert!(
        rows.iter().any(|row| matches!(row, Subject::Balancer(_))),
        "what they hang from"
    );
}

#[test]
fn fuzzy_filter_matches_non_adjacent_letters() {
    let mut stage = Stage::on(&healthy());
    stage.press("2");
    stage.types("/-f rbn3");
    let rows = stage.listed();
    assert_eq!(rows.len(), 1);
    assert_eq!(rows[0], Subject::Node(node(2)));
    stage.press("ctrl-u");
    stage.types("-f 3z");
    assert!(stage.listed().is_empty());
}

#[test]
fn copies_the_name_of_the_selected_item() {
    let mut stage = Stage::on(&healthy());
    let effects = stage.press("2 shift-g c");
    assert_eq!(effects, [Effect::Copy("rabbit@rabbit-node3".to_owned())]);
    assert!(stage.text(120, 40).contains("copied rabbit@rabbit-node3"));
}

#[test]
fn runbook_can_be_started_from_the_findings_list() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    let mut stage = Stage::on(&cluster);
    let effects = stage.press("tab a enter");
    assert!(
        matches!(effects.as_slice(), [Effect::Plan { action: Action::StartApp { node: about }, .. }] if *about == node(2)),
        "{effects:?}"
    );
}

/// Two hosts hold the VIP: no runbook repairs that, and the menu does not offer one.
#[test]
fn a_finding_without_a_runbook_says_so() {
    let mut cluster = healthy();
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    let mut stage = Stage::on(&cluster);
    stage.press("tab a");
    let text = stage.text(120, 40);
    assert!(
        text.contains("the details of D18 say what to do; type to find"),
        "{text}"
    );
}

#[test]
fn a_run_replaces_the_details_of_its_finding() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    let mut stage = Stage::on(&cluster);
    let effects = stage.press("tab enter a enter");
    let ticket = asked(&effects).ticket;
    stage.update(answered(ticket, Ok(plan())));
    stage.passes(Duration::from_secs(1));
    stage.types("rabbit@rabbit-node3");
    assert_eq!(executed(&stage.press("enter")), 1);
    assert!(
        matches!(stage.app.modals.as_slice(), [Modal::Run(..)]),
        "{:?}",
        stage.app.modals
    );
}

#[test]
fn view_history_goes_back_and_forward() {
    let mut stage = Stage::on(&healthy());
    stage.press("2 7");
    stage.types("-");
    assert_eq!(stage.app.pane().name(), "nodes");
    stage.types("-");
    assert_eq!(stage.app.pane().name(), "vip");
    stage.types("[");
    assert_eq!(stage.app.pane().name(), "nodes");
    stage.types("]");
    assert_eq!(stage.app.pane().name(), "vip");
    stage.types("[");
    stage.types(":");
    stage.types("hapr");
    stage.press("enter");
    assert_eq!(stage.app.pane().name(), "haproxy");
    stage.types("]");
    assert_eq!(stage.app.pane().name(), "haproxy", "a new way ends the old");
    stage.types("--");
    assert_eq!(stage.app.pane().name(), "haproxy");
}

#[test]
fn pause_freezes_the_screen_and_its_clock() {
    let mut stage = Stage::on(&healthy());
    assert_eq!(stage.press("p"), [Effect::SetPace(Pace::Paused)]);
    let before = stage.text(120, 40);
    let mut cluster = healthy();
    cluster.app_stopped(2);
    let moved = Observation {
        source: SourceId::new(SourceKind::Vip, host(1)),
        at: stage.now,
        took: Duration::ZERO,
        outcome: Ok(Payload::Vip(addresses(1, Vip::Held))),
    };
    stage.sees(vec![moved]);
    stage.passes(Duration::from_secs(60));
    stage.update(Msg::Ticked);
    let after = stage.text(120, 40);
    assert!(after.contains("PAUSED 1m"), "{after}");
    assert!(
        stage.app.wake_after(stage.now) > Duration::from_secs(1),
        "it counts only minutes"
    );
    let body = |text: &str| text.lines().skip(3).map(str::to_owned).collect::<Vec<_>>();
    assert_eq!(body(&before), body(&after), "nothing moves under the eye");
    assert!(
        stage.press("2 a enter").is_empty(),
        "no acting on a frozen picture"
    );
    stage.press("esc");
    assert_eq!(stage.press("p"), [Effect::SetPace(Pace::Running)]);
}

#[test]
fn a_move_of_the_vip_is_reported() {
    let mut stage = Stage::on(&healthy());
    let mut cluster = healthy();
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    stage.shows(&cluster);
    let text = stage.text(120, 40);
    assert!(
        text.contains("VIP 192.168.0.200 moved from rabbit-node1 to rabbit-node2"),
        "{text}"
    );
    stage.press("7");
    let text = stage.text(120, 40);
    assert!(text.contains("rabbit-node1 → rabbit-node2"), "{text}");
}

#[test]
fn help_lists_every_command_and_explains_disabled_ones() {
    let mut stage = Stage::on(&healthy());
    stage.press("?");
    let mut help = String::new();
    for _ in 0..8 {
        help.push_str(&stage.text(120, 40));
        stage.press("pagedown");
    }
    // Help has one name for each pane.
    let merged = [
        "shovels",
        "federation",
        "permissions",
        "limits",
        "definitions",
    ];
    for spec in stage
        .app
        .commands()
        .iter()
        .filter(|spec| !merged.contains(&spec.name))
    {
        assert!(help.contains(spec.name), "{}", spec.name);
    }
    assert!(help.contains("Not now:"), "{help}");
    stage.press("esc");
    assert!(stage.press("shift-r").is_empty());
    assert!(
        stage
            .text(120, 40)
            .contains("nothing was run in this session")
    );
}
