//! The queues pane: what it shows for each queue, and how a long list is sorted and filtered.

use insta::assert_snapshot;
use rmqtop_console::{Availability, Effect};
use rmqtop_model::{
    Binding, Consumer, FailureKind, Payload, QueueFacts, QueueFigures, QueueName, QueuePage,
    QueueReport, QueueRow, QueueType, Shown, SourceFailure, SourceKind, Subject, Sweep, SweptBy,
    VhostName,
};
use rmqtop_testkit::cluster::{Cluster, node};
use rmqtop_testkit::samples::{ABSENT, Past, WELL, flow};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, shows};

/// Four queues with their counts; a replica of `paid` is offline, and `new` has no counts.
pub(crate) fn page() -> QueuePage {
    let cluster = Cluster::healthy()
        .with_queue("mail", QueueType::Classic, &[2])
        .with_queue("paid", QueueType::Quorum, &[0, 1, 2])
        .with_queue("orders", QueueType::Quorum, &[0, 1, 2])
        .with_queue("new", QueueType::Classic, &[1]);
    let mut page = cluster.queue_page();
    for (row, ready) in page
        .rows
        .iter_mut()
        .zip([Some(7), Some(12_000), Some(0), None])
    {
        row.count(QueueFigures {
            ready,
            unacknowledged: ready.map(|_| 0),
            ..QueueFigures::default()
        });
        if row.name.0.raw() == "paid" {
            row.facts_mut().online.retain(|member| *member != node(2));
        }
    }
    page
}

pub(crate) fn pane() -> Stage {
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(page()));
    let mut stage = Stage::on(&scene);
    stage.press("3");
    stage
}

fn names(stage: &Stage) -> Vec<String> {
    stage.listed().iter().map(Subject::name).collect()
}

#[test]
fn queues_are_listed_with_their_replica_status() {
    assert_snapshot!("queues", pane().body(120, 40));
}

#[test]
fn sort_key_sorts_by_its_column_and_reverses_on_repeat() {
    let mut stage = pane();
    assert_eq!(names(&stage), ["mail", "paid", "orders", "new"]);
    stage.press("shift-y");
    assert_eq!(names(&stage), ["paid", "mail", "orders", "new"]);
    assert!(stage.text(80, 24).contains("READY↓"));
    stage.press("shift-y");
    let order = ["orders", "mail", "paid", "new"];
    assert_eq!(names(&stage), order, "what is unknown comes last");
    stage.press("shift-q");
    assert_eq!(names(&stage), ["mail", "new", "orders", "paid"]);
}

#[test]
fn a_sort_keeps_the_selected_queue_except_at_the_top() {
    let selected_after = |keys| {
        let mut stage = pane();
        stage.press(keys);
        stage.app.selected(stage.now).unwrap().name()
    };
    assert_eq!(selected_after("down down shift-q"), "orders");
    assert_eq!(selected_after("down up shift-y"), "paid", "the deepest");
}

#[test]
fn the_cursor_stays_on_its_queue_when_others_come_and_go() {
    let mut stage = pane();
    stage.press("shift-q down down");
    let selected = |stage: &Stage| stage.app.selected(stage.now).map(|it| it.name());
    assert_eq!(selected(&stage).as_deref(), Some("orders"));
    let mut fewer = page();
    fewer.rows.remove(0);
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(page()));
    scene.sees(0, Payload::Queues(fewer));
    stage.shows(&scene);
    assert_eq!(names(&stage), ["new", "orders", "paid"]);
    assert_eq!(selected(&stage).as_deref(), Some("orders"));
}

#[test]
fn filter_searches_all_columns_and_ctrl_z_shows_degraded_queues() {
    let mut stage = pane();
    stage.types("/single copy");
    stage.press("enter");
    assert_eq!(names(&stage), ["mail", "new"]);
    stage.press("esc ctrl-z");
    assert_eq!(names(&stage), ["paid"]);
    stage.press("enter");
    let text = stage.text(120, 40);
    shows(&text, &[&["replica", "rabbit@rabbit-node3", "not online"]]);
}

pub(super) fn queue(name: &str) -> Subject {
    Subject::Queue {
        vhost: VhostName::new("/"),
        name: QueueName::new(name),
    }
}

#[test]
fn details_show_consumers_and_the_source_of_each_setting() {
    let keys = |json: &str| serde_json::from_str(json).unwrap();
    let consumer = Consumer {
        tag: Shown::new("worker"),
        channel: Some(Shown::new("10.0.0.5:41000 -> 192.168.0.12:5672 (1)")),
        user: Some(Shown::new("shop")),
        node: Some(node(0)),
        ends: None,
        prefetch: Some(10),
        acknowledges: Some(false),
        active: Some(true),
    };
    let report = QueueReport {
        arguments: keys(r#"{"x-max-length":100}"#),
        effective: keys(r#"{"max-length":40}"#),
        facts: QueueFacts {
            policy: Some(Shown::new("short")),
            ..(*page().rows[0]).clone()
        },
        figures: QueueFigures {
            ready: Some(9),
            messages: Some(9),
            ..QueueFigures::default()
        },
        consumers: Some(vec![consumer]),
        bindings: vec![Binding {
            source: Shown::new("amq.topic"),
            key: Shown::new("paid.#"),
            arguments: keys("{}"),
        }],
        depths: vec![0, 7],
        ..QueueReport::default()
    };
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(page()));
    scene.sees_of(
        &queue("mail"),
        SourceKind::Queue,
        Ok(Payload::Queue(Box::new(report))),
    );
    let mut stage = Stage::on(&scene);
    stage.press("3 enter");
    let expected: [&[&str]; 9] = [
        &["ready", "9"], // The list is older, and says 7.
        &["0┴", "now"],
        &["shop@10.0.0.5", "1 consumer"],
        &["operator policy", "none"],
        &["prefetch 10, auto-ack"],
        &["what is rejected or expires is dropped"],
        &["max-length", "40", "policy short"],
        &["max-length", "overridden: 100", "argument"],
        &["amq.topic", "paid.#"],
    ];
    shows(&stage.text(120, 60), &expected);
    // The details of one queue are not shown for another.
    stage.press("esc down enter");
    let text = stage.text(120, 60);
    assert!(
        text.contains("asking …") && !text.contains("auto-ack"),
        "{text}"
    );
}

#[test]
fn a_queue_hidden_from_the_user_shows_why() {
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(page()));
    let failure = SourceFailure::new(FailureKind::Absent, "404");
    scene.sees_of(&queue("mail"), SourceKind::Queue, Err(failure));
    let mut stage = Stage::on(&scene);
    stage.press("3 enter");
    let text = stage.text(120, 60);
    assert!(
        text.contains("this user has no permission in its vhost"),
        "{text}"
    );
}

/// The queues exist; this user has no permission in their vhost.
#[test]
fn hidden_queues_are_not_reported_as_no_queues() {
    let mut scene = Scene::healthy("4.3.6");
    let hidden = QueuePage {
        exist: Some(20_000),
        total: Some(0),
        user: Some(Shown::new("mon")),
        ..QueuePage::default()
    };
    scene.sees(0, Payload::Queues(hidden));
    let mut stage = Stage::on(&scene);
    stage.press("3");
    let expected: [&[&str]; 2] = [
        &["0 of 20000 queues are visible to mon"],
        &["no queues are shown"],
    ];
    shows(&stage.text(120, 40), &expected);
}

#[test]
fn action_applies_to_all_marked_queues() {
    let mut stage = pane();
    stage.press("space down space");
    assert!(stage.text(120, 40).contains("2 marked"));
    let offers = stage.app.offers(None, stage.now);
    let offer = |name| offers.iter().find(|offer| offer.spec.name == name).unwrap();
    assert_eq!(offer("queue-purge").availability, Availability::Enabled);
    let one = "one queue at a time only, but 2 are marked".to_owned();
    assert_eq!(
        offer("queue-look").availability,
        Availability::Disabled(one)
    );
    stage.press("a");
    stage.types("queue-purge");
    let shown = stage.press("enter");
    assert_eq!(shown, [], "the form is open");
    let text = stage.text(120, 40);
    assert!(text.contains("mail") && text.contains("paid"), "{text}");
    let effects = stage.press("enter");
    let [Effect::Plan { action, .. }] = effects.as_slice() else {
        panic!("{effects:?}");
    };
    assert_eq!(action.to_string(), "queue-purge mail paid");
    // Dismisses the wait, the form, the typed name, the menu, and the marks.
    stage.press("esc esc esc esc esc");
    assert!(!stage.text(120, 40).contains("marked"));
}

/// A large number of queues, listed without counts.
pub(crate) fn many(count: u64) -> Scene {
    let row = |at| QueueRow::new(QueueName::new(&format!("q{at:06}")), QueueFacts::default());
    let mut scene = Scene::healthy("4.0.5");
    let page = QueuePage {
        exist: Some(count),
        total: Some(count),
        rows: (0..count).map(row).collect(),
        ..QueuePage::default()
    };
    scene.sees(0, Payload::Queues(page));
    scene
}

pub(crate) fn with_ready(queues: &[(&str, u64)]) -> QueuePage {
    let row = |(name, ready): &(&str, u64)| {
        let figures = QueueFigures {
            ready: Some(*ready),
            ..QueueFigures::default()
        };
        QueueRow::new(QueueName::new(name), QueueFacts::default()).counted(figures)
    };
    QueuePage {
        rows: queues.iter().map(row).collect(),
        ..QueuePage::default()
    }
}

#[test]
fn with_very_many_queues_only_those_on_screen_are_fetched() {
    let mut stage = Stage::on(&many(100_000));
    stage.draw(200, 50);
    for key in ["3", "pagedown", "pagedown", "shift-g"] {
        let effects = stage.press(key);
        let [Effect::LookInto(Some(Subject::Queues(asked)))] = effects.as_slice() else {
            panic!("{key}: {effects:?}");
        };
        let text = stage.body(200, 50);
        let shown = asked.iter().filter(|(_, name)| text.contains(name.0.raw()));
        assert_eq!(shown.count(), text.matches("q0").count(), "{text}");
        assert!(asked.len() < 60);
    }
    assert_eq!(stage.press("k"), []);
    assert_eq!(stage.press("2"), [Effect::LookInto(None)]);
}

#[test]
fn sweep_sorts_a_long_list_and_newer_counts_do_not_reorder_it() {
    let mut scene = many(3000);
    let mut stage = Stage::on(&scene);
    let asks = |kinds: &[SourceKind]| Effect::LookAt(kinds.to_vec());
    assert!(
        stage
            .press("3 shift-y")
            .contains(&asks(&[SourceKind::Depths]))
    );
    shows(&stage.text(120, 40), &[&["counting all queues"]]);
    let page = with_ready(&[("q000007", 555), ("q002999", 777)]);
    scene.sees(
        0,
        Payload::Depths(Sweep {
            by: SweptBy::Prometheus,
            page,
        }),
    );
    scene.sees(0, Payload::OnScreen(with_ready(&[("q000007", 888)])));
    stage.shows(&scene);
    assert_eq!(names(&stage)[..2], ["q002999", "q000007"]);
    shows(
        &stage.text(120, 40),
        &[
            &["all but 2998 counted 2s ago by Prometheus"],
            &["q002999", "777"],
            &["q000007", "888"],
        ],
    );
    assert!(
        stage
            .press("shift-c")
            .contains(&asks(&[SourceKind::Statistics]))
    );
    assert!(stage.press("shift-q").contains(&asks(&[])));
}

#[test]
fn a_wide_character_does_not_cover_the_frame_of_a_dialog() {
    let wide = "订".repeat(12);
    let mut scene = Scene::healthy("4.0.5");
    let names: Vec<String> = (0..16).map(|it| format!("{it}{wide}")).collect();
    let rows: Vec<_> = names.iter().map(|name| (name.as_str(), 1)).collect();
    scene.sees(0, Payload::Queues(with_ready(&rows)));
    let mut stage = Stage::on(&scene);
    stage.press("3 ctrl-w");
    let buf = stage.draw(80, 24);
    let has = |text: &str| {
        buf.content.windows(text.chars().count()).any(|cells| {
            cells
                .iter()
                .map(ratatui::buffer::Cell::symbol)
                .collect::<String>()
                == text
        })
    };
    assert!(has("订 │") && !has("订│"), "{}", stage.text(80, 24));
}

#[test]
fn odd_names_keep_columns_aligned_and_fit_a_widened_column() {
    let long = "x".repeat(255);
    let names = ["订单队列", "תור\u{202e}abc", "\u{1b}[2Jred", &long];
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(
        0,
        Payload::Queues(with_ready(&names.map(|name| (name, 987)))),
    );
    let mut stage = Stage::on(&scene);
    stage.press("3");
    for width in [80, 200] {
        let buf = stage.draw(width, 24);
        let place = |y| (0..width).find(|x| buf[(*x, y)].symbol() == "9").unwrap();
        assert_eq!([5, 6, 7].map(place), [place(8); 3]);
        let text = stage.text(width, 24);
        assert!(
            text.contains("x…x") && !text.contains(['\u{1b}', '\u{202e}']),
            "{text}"
        );
    }
    assert!(!stage.text(300, 24).contains(&long));
    stage.press("ctrl-w w esc");
    assert!(stage.text(300, 24).contains(&long));
}

#[test]
fn the_sorted_column_is_never_dropped() {
    let mut stage = pane();
    assert!(!stage.text(80, 24).contains("CAPACITY"));
    stage.press("shift-a");
    assert!(stage.text(80, 24).contains("CAPACITY"));
}

#[test]
fn queue_is_not_shown_as_running_after_its_leader_stops() {
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(page())).app_stopped(2);
    let mut stage = Stage::on(&scene);
    stage.press("3");
    shows(
        &stage.text(120, 40),
        &[&["mail", "outdated"], &["new", "running"]],
    );
}

#[test]
fn palette_runbook_targets_the_open_queue_not_the_marked_ones() {
    let mut stage = pane();
    stage.press("space j space j enter");
    stage.types(":queue-purge");
    let asked = stage.press("enter enter");
    let is_it = |it: &Effect| matches!(it, Effect::Plan { action, .. } if action.to_string() == "queue-purge orders");
    assert!(asked.iter().any(is_it), "{asked:?}");
}

/// The pane after these changes to the list, with one response per change.
fn after(changes: &[fn(&mut Vec<QueueRow>)]) -> Stage {
    let mut scene = Scene::healthy("3.10.8");
    for change in changes {
        let mut page = page();
        change(&mut page.rows);
        scene.sees(0, Payload::Queues(page));
    }
    let mut stage = Stage::on(&scene);
    stage.press("3");
    stage
}

#[test]
fn degraded_queue_is_flagged_even_if_the_broker_says_running() {
    let mut stage = after(&[|rows| rows[2].facts_mut().online.truncate(1)]);
    let rows: &[&[&str]] = &[&["orders", "no majority"], &["paid", "at risk"]];
    shows(&stage.text(80, 24), rows);
    stage.types("/running");
    assert_eq!(names(&stage), ["mail", "new"]);
}

#[test]
fn queue_growing_after_its_consumers_left_is_a_fault() {
    let faults = |seconds: u64, consumers: u64| {
        let (mut scene, mut page) = (Scene::healthy("3.10.8"), page());
        let past = [(30, WELL), (seconds, ABSENT), (10, WELL)];
        let queue = Past::of(&past[..2 + usize::from(consumers > 0)]).queue("mail");
        scene.sees(0, flow(&serde_json::json!({ "queues": [queue] })));
        page.rows[0].count(QueueFigures {
            consumers: Some(consumers),
            messages: Some(seconds * 5),
            ..QueueFigures::default()
        });
        scene.sees(0, Payload::Queues(page));
        let mut stage = Stage::on(&scene);
        stage.press("3 ctrl-z");
        stage
    };
    assert!(!faults(200, 1).text(80, 24).contains("no consumer"));
    shows(&faults(200, 0).text(80, 24), &[&["mail", "no consumer"]]);
    let mut stage = faults(20, 0);
    assert_eq!(names(&stage), ["paid"], "it may come back");
    stage.press("ctrl-z");
    stage.types("/mail");
    stage.press("enter home enter");
    let text = stage.text(120, 40);
    shows(&text, &[&["no application consumes from it"]]);
    assert!(
        text.find("Why it does not drain") < text.find("durable"),
        "{text}"
    );
}

#[test]
fn queues_can_be_filtered_by_policy() {
    let mut stage = after(&[|rows| rows[3].facts_mut().policy = Some(Shown::new("short"))]);
    stage.types("/short");
    assert_eq!(names(&stage), ["new"]);
}

#[test]
fn filter_that_only_resembles_the_fuzzy_prefix_is_literal() {
    let mut stage = after(&[|rows| rows[1].name = QueueName::new("paid-failed")]);
    stage.types("/-fai");
    assert_eq!(names(&stage), ["paid-failed"], "and not mail");
}

#[test]
fn the_action_menu_names_the_selected_queue_or_counts_the_marked_ones() {
    let mut stage = pane();
    let first = names(&stage).remove(0);
    stage.press("a");
    let text = stage.text(80, 24);
    assert!(text.contains(&format!("Actions on {first} ")), "{text}");
    stage.press("esc space j space a");
    let text = stage.text(80, 24);
    assert!(text.contains("Actions on 2 marked rows"), "{text}");
}
