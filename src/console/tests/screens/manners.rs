//! Conveniences that operators know from other tools: column and pattern filters, going back in
//! time, saving files, mouse clicks, and settings that persist across sessions.

use crate::queues;
use crate::screens::{app_stopped, healthy};
use crossterm::event::{Event, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rmqtop_console::keys::keymap::rebound;
use rmqtop_console::panes::panes;
use rmqtop_console::screen::draw_on;
use rmqtop_console::terminal::input;
use rmqtop_console::{App, ClusterLine, Effect, KeyRules, Leaving, Msg, SavedAs, Setup, Views};
use rmqtop_model::{Daemon, FailureKind, Mode, Pace, Payload, SourceKind, Subject};
use rmqtop_runbooks::{Action, Plan};
use rmqtop_testkit::plans::{answered, asked, plan, run_events};
use rmqtop_testkit::scene::{Scene, Vip, addresses, keepalived};
use rmqtop_testkit::stage::{Stage, rows, shows};
use std::time::Duration;

fn names(stage: &Stage) -> Vec<String> {
    stage.listed().iter().map(Subject::name).collect()
}

/// Filters the queues mail (7 ready), paid (12,000), orders (0) and new (unknown).
#[rstest::rstest]
#[case("queue:a", &["mail", "paid"])]
#[case("READY: >5", &["mail", "paid"])]
#[case("ready:>10k", &["paid"])]
#[case("ready:<1", &["orders"])]
#[case("ready:0", &["paid", "orders"])]
#[case("ready:=0", &["orders"])]
#[case("queue:=order", &[])]
#[case("!=MAIL", &["paid", "orders", "new"])]
#[case("ready:<=7", &["mail", "orders"])]
#[case("ready:>=12k", &["paid"])]
#[case("type:!quorum", &["mail", "new"])]
#[case("!type:quorum", &["mail", "new"])]
#[case("~^(MAIL|new)", &["mail", "new"])]
#[case("queue:~^.{4}$", &["mail", "paid"])]
#[case("~^.{4}$", &["mail", "paid"])]
#[case("queue:-f od", &["orders"])]
#[case("!~^(MAIL|new)", &["paid", "orders"])]
#[case("!queue:-f od", &["mail", "paid", "new"])]
#[case("!ready:>5", &["orders", "new"])]
#[case("!~", &["mail", "paid", "orders", "new"])]
#[case("unknown:a", &[])]
fn filter_supports_columns_comparisons_and_patterns(#[case] typed: &str, #[case] left: &[&str]) {
    let mut stage = queues::pane();
    stage.types(&format!("/{typed}"));
    assert_eq!(names(&stage), left);
}

#[test]
fn invalid_filter_shows_an_error_and_hides_nothing() {
    let mut stage = queues::pane();
    stage.types("/~(a");
    assert_eq!(names(&stage).len(), 4);
    let text = stage.text(120, 40);
    assert!(text.contains("not a regular expression"), "{text}");
    stage.press("ctrl-u");
    stage.types("ready:>many");
    assert_eq!(names(&stage).len(), 4);
    assert!(stage.text(120, 40).contains("\"many\" is not a number"));
}

/// A healthy cluster, then a node whose app is stopped, ten seconds apart.
fn with_a_past() -> Stage {
    let mut stage = Stage::on(&healthy());
    stage.passes(Duration::from_secs(10)).shows(&app_stopped());
    stage.passes(Duration::from_secs(3));
    stage
}

#[test]
fn the_whole_console_goes_back_in_time_and_returns() {
    let mut stage = with_a_past();
    assert!(stage.text(120, 40).contains("nodes 2/3"));
    // It skips the snapshot that was just recorded.
    let pauses = [Effect::SetPace(Pace::Paused), Effect::LookAt(Vec::new())];
    assert_eq!(stage.press("{"), pauses);
    let text = stage.text(120, 40);
    shows(&text, &[&["nodes 3/3", "13s AGO"]]);
    assert!(!text.contains("app stopped"), "{text}");
    stage.press("0");
    assert!(stage.listed().is_empty(), "nothing had changed yet");
    stage.press("{");
    assert!(stage.text(120, 40).contains("nothing older is kept"));
    stage.press("1 a");
    let text = stage.text(120, 40);
    assert!(
        text.contains("the console is paused; p continues"),
        "{text}"
    );
    stage.press("esc } }");
    let text = stage.text(120, 40);
    assert!(
        text.contains("nodes 2/3") && !text.contains("AGO"),
        "{text}"
    );
    stage.press("{ {");
    let of_ports = Effect::LookAt(vec![SourceKind::Names]);
    assert_eq!(stage.press("p"), [Effect::SetPace(Pace::Running), of_ports]);
    assert!(stage.text(120, 40).contains("nodes 2/3"));
}

#[test]
fn ctrl_s_offers_the_file_formats() {
    let mut stage = queues::pane();
    stage.press("ctrl-s");
    let text = stage.text(120, 40);
    shows(
        &text,
        &[&["save-text"], &["save-svg"], &["save-json"], &["save-csv"]],
    );
    stage.types("csv");
    assert_eq!(stage.press("enter"), [Effect::Save(SavedAs::Csv)]);
    stage.update(Msg::Reported(Ok("saved /tmp/queues.csv".to_owned())));
    assert!(stage.text(120, 40).contains("saved /tmp/queues.csv"));
}

/// An empty file would wrongly suggest that there are no rows.
#[test]
fn list_that_has_not_loaded_is_not_saved_as_empty() {
    let mut stage = Stage::on(&Scene::healthy("4.3.6"));
    stage.press("3 ctrl-s");
    stage.types("json");
    assert_eq!(stage.press("enter"), []);
    shows(
        &stage.text(120, 40),
        &[&["the rows of this list are not known"]],
    );
}

fn click(stage: &mut Stage, words: &str) {
    let area = Rect::new(0, 0, 120, 40);
    stage.draw(area.width, area.height);
    let mut buf = Buffer::empty(area);
    let drawn = draw_on(&mut buf, area, &stage.app, &stage.theme, stage.now);
    let row = rows(&buf).iter().position(|row| row.contains(words));
    let click = Event::Mouse(MouseEvent {
        kind: MouseEventKind::Down(MouseButton::Left),
        column: 9,
        row: u16::try_from(row.unwrap()).unwrap(),
        modifiers: KeyModifiers::NONE,
    });
    let msg = input::message(click, &stage.app, &drawn).unwrap();
    stage.update(msg);
}

#[test]
fn a_click_selects_a_row_and_a_second_one_opens_it() {
    let mut stage = queues::pane();
    click(&mut stage, "orders");
    let selected = stage.app.selected(stage.now).map(|it| it.name());
    assert_eq!(selected.as_deref(), Some("orders"));
    assert!(stage.app.modals.is_empty());
    click(&mut stage, "orders");
    shows(&stage.text(120, 40), &[&["Replicas"]]);
}

#[test]
fn columns_and_sorting_persist_to_the_next_session() {
    let mut stage = queues::pane();
    let kept = |effects: Vec<Effect>| match effects.as_slice() {
        [Effect::Keep(views)] => views.clone(),
        other => panic!("{other:?}"),
    };
    kept(stage.press("shift-y"));
    let views: Views = kept(stage.press("ctrl-w down space esc"));
    let text = serde_json::to_string(&views).unwrap();
    let setup = Setup {
        views: Ok(serde_json::from_str(&text).unwrap()),
        ..Setup::new("prod", Mode::Operate)
    };
    let model = stage.app.model.clone();
    stage.app = App::new(setup, model.inventory.clone(), panes());
    stage.app.model = model;
    stage.sees(Vec::new());
    stage.press("3");
    assert_eq!(names(&stage), ["paid", "mail", "orders", "new"]);
    let text = stage.text(120, 40);
    assert!(text.contains("READY↓") && !text.contains("VHOST"), "{text}");
}

#[test]
fn palette_finds_other_clusters_and_lists_recent_commands_first() {
    let mut stage = Stage::on(&Scene::healthy("4.3.6"));
    stage.app.setup.others = vec!["staging".to_owned()];
    stage.types(":stag");
    shows(&stage.text(120, 40), &[&["cluster staging"]]);
    let to = Leaving::To("staging".to_owned());
    assert_eq!(stage.press("enter"), [Effect::Quit(to)]);
    stage.types(":hosts");
    stage.press("enter");
    stage.types(":");
    let text = stage.text(120, 40);
    let place = |name: &str| text.find(name).unwrap();
    assert!(place("hosts ") < place("overview "), "{text}");
    stage.press("esc");
    stage.types(":hpy");
    shows(&stage.text(120, 40), &[&["haproxy"]]);
}

#[test]
fn pausing_adds_nothing_to_the_timeline() {
    let mut stage = Stage::on(&healthy());
    stage.press("p");
    stage.passes(Duration::from_secs(60));
    stage.press("p");
    stage.sees(Vec::new());
    stage.press("0");
    assert!(stage.listed().is_empty(), "{}", stage.text(120, 40));
    stage.passes(Duration::from_secs(1)).shows(&app_stopped());
    stage.passes(Duration::from_secs(20)).shows(&app_stopped());
    assert!(!stage.listed().is_empty(), "changes are seen again");
}

#[test]
fn a_filter_is_shown_even_on_a_narrow_screen() {
    let mut stage = Stage::on(&healthy());
    stage.press("ctrl-z");
    for width in [60, 80, 120] {
        let text = stage.text(width, 24);
        assert!(text.contains("faults only  esc shows all"), "{text}");
    }
}

#[test]
fn the_palette_shows_the_state_of_other_clusters() {
    let mut stage = Stage::on(&healthy());
    stage.app.setup.others = vec!["staging".to_owned()];
    assert_eq!(stage.types(":"), []);
    assert_eq!(
        stage.types("cluster"),
        [Effect::Glance("staging".to_owned())]
    );
    let other = Stage::on(&app_stopped());
    let line = Box::new(Ok(ClusterLine::of(
        &other.app.model,
        &other.app.findings,
        other.now,
    )));
    stage.update(Msg::Glanced {
        cluster: "staging".to_owned(),
        line,
    });
    shows(
        &stage.text(120, 40),
        &[&["cluster staging", "nodes 2/3", "✖", "rabbit-node3"]],
    );
}

#[test]
fn palette_accepts_and_remembers_a_filter_while_details_are_open() {
    let mut stage = queues::pane();
    for typed in [":que /paid", ":paid"] {
        stage.press("esc 2 enter");
        stage.types(typed);
        stage.press("enter");
        assert!(stage.app.modals.is_empty());
        assert_eq!(stage.listed().len(), 1, "{typed}");
    }
}

#[test]
fn a_filter_in_details_keeps_their_lines_and_leaves_the_list_alone() {
    let mut stage = queues::pane();
    stage.press("enter");
    let whole = stage.text(80, 24);
    stage.types("/leader");
    let found = stage.text(80, 24);
    shows(&found, &[&["leader", "rabbit-node3"], &["/leader"]]);
    assert!(
        whole.contains("durable") && !found.contains("durable"),
        "{found}"
    );
    // The letters are not commands, although `l` opens the logs and `a` the actions.
    assert_eq!((stage.app.modals.len(), stage.listed().len()), (1, 4));
    stage.types("x");
    stage.press("enter");
    let nothing = [
        &["no line matches the filter"][..],
        &["/leaderx", "esc shows all"],
    ];
    shows(&stage.text(80, 24), &nothing);
    stage.press("esc");
    assert_eq!(stage.text(80, 24), whole);
    stage.press("esc");
    assert!(stage.app.modals.is_empty());
}

#[test]
fn a_pane_shows_its_hint_once_and_in_full() {
    let mut stage = Stage::on(&healthy());
    stage.app.setup.hints = true;
    for pane in panes().all {
        for is_first in [true, false] {
            stage.types(&format!(":{}", pane.name()));
            let is_kept = stage
                .press("enter")
                .iter()
                .any(|it| matches!(it, Effect::Keep(_)));
            let (screen, has_hint) = (rows(&stage.draw(80, 24)), !pane.hint.is_empty());
            let is_shown = has_hint && screen[22].trim() == stage.app.with_keys(pane.hint);
            assert_eq!([is_kept, is_shown], [is_first && has_hint; 2]);
            assert!(screen[23].ends_with("? help  q quit"), "{screen:#?}");
        }
    }
}

#[test]
fn a_hint_is_shown_after_a_click_and_after_details() {
    let mut stage = Stage::on(&healthy());
    stage.app.setup.hints = true;
    let hosts = panes().all.into_iter().find(|it| it.name() == "hosts");
    let effects = stage.update(Msg::TabClicked(hosts.unwrap()));
    assert!(effects.iter().any(|it| matches!(it, Effect::Keep(_))));
    stage.press("enter enter");
    shows(&stage.text(120, 40), &[&["stops following"]]);
}

#[test]
fn sort_key_cannot_be_rebound_to_a_command() {
    let panes = panes();
    let lists: Vec<_> = panes.lists().collect();
    let fault = |chord: &str| {
        let rules = KeyRules::from([("copy".to_owned(), vec![chord.to_owned()])]);
        let fault = rebound(panes.commands(), &lists, &rules).err();
        fault.map(|fault| fault.to_string())
    };
    let words =
        "[keys] gives `copy` the key `shift-y`, which sorts queues by READY; choose another";
    assert_eq!(fault("shift-y").as_deref(), Some(words));
    assert!(fault("ctrl-i").unwrap().contains("the same key, `tab`"));
    assert_eq!(fault("y"), None);
    assert_eq!(fault("alt-p"), None);
}

#[test]
fn a_sort_key_goes_to_the_list_that_has_its_column() {
    let mut stage = Stage::on(&healthy());
    stage.press("6 shift-e");
    let sorting = stage.app.list_state().choice.sorting;
    assert_eq!(sorting.map(|it| it.column), Some("sessions"));
}

#[test]
fn list_without_columns_points_to_one_that_can_be_sorted_and_saved() {
    let words = "this list has no columns to sort or save; tab goes to one that has";
    let mut stage = Stage::on(&healthy());
    stage.press("6");
    assert_eq!(stage.press("shift-z"), []);
    shows(&stage.text(80, 24), &[&[words]]);
    stage.types(":save-csv");
    assert_eq!(stage.press("enter"), []);
    shows(&stage.text(80, 24), &[&[words]]);
}

#[test]
fn bell_rings_once_per_critical_finding_and_only_if_enabled() {
    for (cluster, bell, rings) in [
        (app_stopped(), true, 1),
        (app_stopped(), false, 0),
        (healthy(), true, 0),
    ] {
        let mut stage = Stage::on(&cluster);
        stage.app.setup.bell = bell;
        let ticks = (0..6).flat_map(|_| stage.passes(Duration::from_secs(1)).update(Msg::Ticked));
        assert_eq!(ticks.filter(|it| *it == Effect::Bell).count(), rings);
    }
}

#[test]
fn plan_can_be_closed_reopened_and_undone() {
    let mut stage = Stage::on(&healthy());
    let plan = Plan {
        undo: Some(Box::new(Action::StartCluster)),
        ..plan()
    };
    for (way, key) in [("2 shift-g a", "enter"), ("esc 1", "ctrl-p")] {
        stage.press(way);
        let effects = stage.press(key);
        assert!(matches!(&effects[..], [Effect::Plan { action, .. }] if *action == plan.action));
        stage.update(answered(asked(&effects).ticket, Ok(plan.clone())));
    }
    stage
        .passes(Duration::from_secs(1))
        .types("rabbit@rabbit-node3");
    stage.press("enter");
    for event in run_events(12).into_iter().skip(1) {
        stage.ran(event);
    }
    assert_eq!(stage.press("esc ctrl-p"), [], "it is no longer aside");
    stage.types(":undo");
    let undo = super::marks::planned(&mut stage, "enter");
    assert_eq!(undo, format!("run-undo {}", run_events(12)[0].run));
}

#[test]
fn vip_move_shows_its_cause_once_that_is_known() {
    let mut cluster = healthy();
    let mut stage = Stage::on(&cluster);
    stage.press("7");
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    stage.shows(&cluster);
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    stage.shows(&cluster);
    let cause = "keepalived stopped on rabbit-node1";
    assert!(!stage.text(120, 40).contains(cause));
    cluster.sees(0, Payload::Keepalived(keepalived(0, Daemon::Inactive)));
    stage.passes(Duration::from_secs(2)).shows(&cluster);
    assert!(stage.text(120, 40).contains(cause));
}

#[test]
fn colon_q_quits_and_more_letters_open_the_queues() {
    let mut stage = Stage::on(&healthy());
    stage.types(":que");
    stage.press("enter");
    assert_eq!(stage.app.pane().name(), "queues");
    stage.types(":q");
    assert_eq!(stage.press("enter"), [Effect::Quit(Leaving::Done)]);
}

#[test]
fn a_vip_move_after_a_power_cut_is_listed() {
    let mut cluster = healthy();
    let mut stage = Stage::on(&cluster);
    cluster.fails(0, SourceKind::Vip, FailureKind::Timeout);
    stage.shows(&cluster);
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    stage.shows(&cluster);
    let moves: Vec<String> = stage.app.changes.moves().map(|it| it.words()).collect();
    assert_eq!(
        moves,
        ["VIP 192.168.0.200 moved from rabbit-node1 to rabbit-node2"]
    );
}

#[test]
fn the_timeline_shows_no_guess_and_then_the_real_cause() {
    let mut cluster = healthy();
    let mut stage = Stage::on(&cluster);
    cluster.fails(2, SourceKind::Management, FailureKind::Refused);
    stage.shows(&cluster);
    let causes = |stage: &Stage| {
        let causes = stage
            .app
            .changes
            .entries()
            .filter_map(|it| it.cause.clone());
        causes.collect::<Vec<_>>().join("\n")
    };
    assert_eq!(causes(&stage), "");
    stage
        .passes(Duration::from_secs(2))
        .shows(cluster.app_stopped(2));
    assert!(!causes(&stage).contains("the plugin"), "{}", causes(&stage));
}

#[test]
fn the_selection_stays_on_what_a_filter_found() {
    let mut stage = queues::pane();
    stage.types("/paid");
    stage.press("enter esc");
    assert_eq!(names(&stage).len(), 4);
    assert_eq!(stage.app.selected(stage.now).unwrap().name(), "paid");
}

#[test]
fn one_key_returns_from_the_logs_of_a_thing() {
    let mut stage = queues::pane();
    stage.press("l esc");
    assert_eq!(stage.app.pane().name(), "queues");
}

#[test]
fn letters_after_a_slash_are_never_commands() {
    let mut stage = queues::pane();
    stage.press("enter");
    assert_eq!(stage.types("/paid"), []);
    assert_eq!(stage.app.filter_of_details(), Some("paid"));
    stage.press("esc esc ?");
    assert_eq!(stage.types("/pause"), []);
    assert!(stage.app.frozen.is_none());
}
