//! The logs pane: all hosts in one list, which follows new entries only when scrolled to the end.

use rmqtop_console::{Effect, Role};
use rmqtop_model::{
    FailureKind, Level, LogEntry, LogPage, Observation, Payload, Program, Shown, SourceId,
    SourceKind,
};
use rmqtop_testkit::cluster::host;
use rmqtop_testkit::scene::{self, Scene};
use rmqtop_testkit::stage::{Stage, cell, has_row, shows};
use std::time::Duration;

/// An entry logged at this second of the minute before the console was opened.
fn entry(second: i64, level: Level, text: &str) -> LogEntry {
    let minute: jiff::Timestamp = "2026-11-22T14:01:00Z".parse().unwrap();
    LogEntry {
        at: minute + jiff::SignedDuration::from_secs(second),
        program: Program::Broker,
        level,
        text: Shown::new(text),
        more: Vec::new(),
    }
}

fn page(entries: Vec<LogEntry>) -> Payload {
    Payload::Logs(LogPage {
        entries,
        closed: Vec::new(),
    })
}

/// Two hosts with interleaved log entries.
fn scene() -> Scene {
    let mut scene = Scene::healthy("4.3.6");
    let mut crash = entry(4, Level::Error, "crasher:");
    crash.more = vec![Shown::new("  exception error: \u{1b}[2J")];
    let first = entry(1, Level::Info, "Server startup complete");
    scene.sees(0, page(vec![first, crash]));
    let down = entry(2, Level::Warning, "rabbit on node 'a' down");
    scene.sees(1, page(vec![down]));
    scene
}

fn pane() -> Stage {
    let mut stage = Stage::on(&scene());
    stage.types(":logs");
    stage.press("enter");
    stage
}

/// Delivers new entries from the first host's log.
fn comes(stage: &mut Stage, entries: Vec<LogEntry>) {
    let seen = Observation {
        source: SourceId::new(SourceKind::Logs, host(0)),
        at: stage.now,
        took: Duration::ZERO,
        outcome: Ok(page(entries)),
    };
    stage.sees(vec![seen]);
}

fn many(from: i64, count: i64) -> Vec<LogEntry> {
    let all = from..from + count;
    all.map(|at| entry(at, Level::Info, &format!("entry {at}.")))
        .collect()
}

#[test]
fn entries_of_all_hosts_are_sorted_by_time() {
    for (width, height) in [(200, 50), (120, 40), (80, 24)] {
        let mut stage = pane();
        let text = stage.text(width, height);
        let rows: &[&[&str]] = &[
            &["Logs 3"],
            &["TIME", "HOST", "MESSAGE"],
            &["14:01:01", "rabbit-node1", "· Server startup"],
            &["14:01:02", "rabbit-node2", "▲ rabbit on"],
            &["▌ 14:01:04", "rabbit-node1", "✖ crasher:  +1"],
        ];
        shows(&text, rows);
        if width > 80 {
            let rows: &[&[&str]] = &[
                &["TIME", "HOST", "PROGRAM", "LEVEL", "MESSAGE"],
                &["14:01:01", "broker", "info"],
                &["14:01:02", "broker", "warning"],
                &["14:01:04", "broker", "error"],
            ];
            shows(&text, rows);
        }
        let place = |words: &str| text.find(words).unwrap();
        assert!(place("14:01:01") < place("14:01:02") && place("14:01:02") < place("14:01:04"));
        let crit = stage.theme.style(Role::Crit).fg;
        assert_eq!(Some(cell(&stage.draw(width, height), "✖ crasher").fg), crit);
    }
    let mut stage = pane();
    stage.press("ctrl-z");
    assert_eq!(stage.listed().len(), 2);
    stage.press("enter");
    let detail: &[&[&str]] = &[&["level", "error"], &["exception error: \\x1b[2J"]];
    shows(&stage.text(120, 40), detail);
}

#[test]
fn long_message_hides_other_columns_only_on_a_narrow_screen() {
    let mut stage = pane();
    comes(&mut stage, vec![entry(9, Level::Error, &"x".repeat(400))]);
    let cut = |length: usize| format!("✖ {}…", "x".repeat(length));
    shows(
        &stage.text(80, 24),
        &[&["rabbit-node1", "broker", &cut(39)]],
    );
    shows(&stage.text(120, 40), &[&["broker", "error", &cut(69)]]);
}

#[test]
fn the_view_follows_new_entries_only_at_the_end() {
    let mut stage = pane();
    comes(&mut stage, many(10, 60));
    shows(&stage.text(120, 30), &[&["▌ 14:02:09", "entry 69."]]);
    stage.press("k k");
    let before = stage.text(120, 30);
    comes(&mut stage, many(70, 20));
    let after = stage.text(120, 30);
    shows(
        &after,
        &[&["Logs 83", "20 more arrived"], &["▌", "entry 67."]],
    );
    let lines = |text: &str| -> Vec<String> {
        let lines = text.lines().filter(|line| line.contains("entry "));
        lines.map(str::to_owned).collect()
    };
    assert_eq!(lines(&before), lines(&after));
    // A late entry belongs before the selected one, and does not count as new.
    comes(&mut stage, vec![entry(9, Level::Info, "late")]);
    assert_eq!(lines(&before), lines(&stage.text(120, 30)));
    assert!(has_row(&stage.text(120, 30), &["20 more arrived"]));
    stage.press("j j j");
    assert!(has_row(&stage.text(120, 30), &["19 more arrived"]));
    stage.press("end");
    comes(&mut stage, many(90, 1));
    let text = stage.text(120, 30);
    shows(&text, &[&["▌", "entry 90."]]);
    assert!(!text.contains("came since"), "{text}");
}

#[test]
fn unreadable_logs_are_reported_once() {
    let mut scene = scene();
    scene.fails(2, SourceKind::Logs, FailureKind::NotConfigured);
    let closed = "/var/log/x.log can only be read by root and the group adm";
    let page = LogPage {
        entries: Vec::new(),
        closed: vec![Shown::new(closed)],
    };
    scene.sees(1, Payload::Logs(page));
    let mut stage = Stage::on(&scene);
    stage.types(":logs");
    stage.press("enter");
    let rows: &[&[&str]] = &[
        &["rabbit-node2: /var/log/x.log can only be read by root"],
        &["rabbit-node3: logs of node3"],
    ];
    shows(&stage.text(120, 30), rows);
}

#[test]
fn host_details_open_its_logs_which_are_polled_only_while_shown() {
    let mut stage = Stage::on(&scene());
    stage.press("8 j enter");
    shows(&stage.text(120, 40), &[&["enter shows its logs"]]);
    let looks = Effect::LookAt(vec![SourceKind::Logs]);
    assert_eq!(stage.press("enter"), [looks]);
    shows(
        &stage.text(120, 40),
        &[&["Logs 1"], &["rabbit-node2", "down"]],
    );
    assert_eq!(stage.press("1"), [Effect::LookAt(Vec::new())]);
}

/// Timestamps are compared as text, so one without a fraction must sort before one with a fraction.
#[test]
fn whole_second_sorts_before_its_fractions() {
    let mut part = entry(1, Level::Info, "second");
    part.at += jiff::SignedDuration::from_micros(36);
    let mut scene = Scene::healthy("4.3.6");
    scene.sees(
        0,
        page(vec![
            entry(1, Level::Info, "first"),
            entry(2, Level::Info, "third"),
        ]),
    );
    scene.sees(1, page(vec![part]));
    let mut stage = Stage::on(&scene);
    stage.types(":logs");
    stage.press("enter shift-t");
    let text = stage.text(120, 40);
    let mut places = ["first", "second", "third"].map(|word| text.find(word).unwrap());
    if places[0] > places[2] {
        places.reverse();
    }
    assert!(places.is_sorted(), "{text}");
}

#[test]
fn l_opens_the_log_of_the_selected_node_also_from_its_details() {
    for keys in ["2 j l", "2 j enter l", "8 j l"] {
        let mut stage = Stage::on(&scene());
        stage.press(keys);
        let text = stage.text(120, 40);
        assert!(text.contains("rabbit on node 'a' down"), "{keys}: {text}");
        assert!(!text.contains("Server startup complete"), "{keys}: {text}");
    }
}

#[test]
fn l_on_a_queue_shows_the_entries_that_name_it() {
    let mut stage = super::queues::pane();
    let queue = stage.listed().remove(0).name();
    let named = format!("queue '{queue}' in vhost '/': detected a new leader");
    stage.press("l");
    let texts = [
        named.clone(),
        "Server startup complete".to_owned(),
        format!("queue '{queue}2' is another one, and so are {queue}.dead and old-{queue}."),
    ];
    let entries = texts.iter().zip(1..);
    let entries = entries.map(|(text, second)| entry(second, Level::Info, text));
    comes(&mut stage, entries.collect());
    assert_eq!(stage.listed().len(), 1);
    assert!(stage.text(200, 50).contains(&named));
}

#[test]
fn logs_that_were_out_of_reach_are_no_fault_once_ssh_works_again() {
    let mut scene = scene();
    let is_fault = |scene: &Scene| {
        let found = rmqtop_testkit::reported(&scene.model, scene.now);
        found
            .iter()
            .any(|it| it.title.contains("logs of rabbit-node1"))
    };
    let second = Duration::from_secs(1);
    scene
        .passes(second)
        .fails(0, SourceKind::Logs, FailureKind::Unreachable);
    assert!(is_fault(&scene));
    scene
        .passes(second)
        .sees(0, Payload::Services(scene::services(0)));
    assert!(!is_fault(&scene));
}

#[test]
fn the_past_has_the_entries_that_were_read_by_then() {
    let mut stage = pane();
    for second in [10, 20] {
        comes(stage.passes(Duration::from_secs(10)), many(second, 1));
    }
    stage.press("{");
    let text = stage.text(120, 40);
    shows(&text, &[&["Logs 4"], &["entry 10."]]);
    stage.press("{");
    shows(&stage.text(120, 40), &[&["Logs 3"], &["startup complete"]]);
    stage.press("} }");
    shows(&stage.text(120, 40), &[&["Logs 5"], &["entry 20."]]);
}

#[test]
fn the_past_of_a_wall_screen_keeps_no_entry_alive() {
    let mut stage = Stage::rotating(&scene(), Duration::from_secs(20));
    stage.types(":logs");
    stage.press("enter");
    comes(stage.passes(Duration::from_secs(10)), many(10, 1000));
    assert_eq!(stage.app.model.logs.rows().len(), 1000);
    stage.press("{");
    shows(&stage.text(120, 40), &[&["no entries are kept"]]);
}
