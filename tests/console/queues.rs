//! The pane of queues: what it shows of each, and how a long list is sorted and filtered.

use super::cluster::{Cluster, node};
use super::scene::Scene;
use super::stage::{Stage, shows};
use insta::assert_snapshot;
use rmqtop::app::availability::Availability;
use rmqtop::app::effect::Effect;
use rmqtop::model::broker::{QueueFacts, QueueFigures, QueuePage, QueueRow, QueueType};
use rmqtop::model::name::{QueueName, VhostName};
use rmqtop::model::observation::{FailureKind, Payload, SourceFailure, SourceKind};
use rmqtop::model::queue::depths::{Sweep, SweptBy};
use rmqtop::model::queue::report::{Binding, Consumer, QueueReport};
use rmqtop::model::subject::Subject;
use rmqtop::model::text::Shown;

/// Four queues with their figures; a replica of `paid` is away, `new` was never counted.
fn page() -> QueuePage {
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
fn queues_are_listed_with_their_replicas_in_words() {
    assert_snapshot!("queues", pane().body(120, 40));
}

#[test]
fn a_letter_sorts_by_its_column_and_again_the_other_way_round() {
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
fn the_filter_searches_all_columns_and_ctrl_z_shows_queues_with_offline_replicas() {
    let mut stage = pane();
    stage.types("/single copy");
    stage.press("enter");
    assert_eq!(names(&stage), ["mail", "new"]);
    stage.press("esc ctrl-z");
    assert_eq!(names(&stage), ["paid"]);
    stage.press("enter");
    let text = stage.text(120, 40);
    assert!(text.contains("rabbit@rabbit-node3  not online"), "{text}");
}

fn queue(name: &str) -> Subject {
    Subject::Queue {
        vhost: VhostName::new("/"),
        name: QueueName::new(name),
    }
}

#[test]
fn one_queue_is_only_asked_about_while_its_details_are_on_screen() {
    let mut stage = pane();
    let looks = |name| vec![Effect::LookInto(Some(queue(name)))];
    assert_eq!(stage.press("enter"), looks("mail"));
    assert_eq!(stage.press("a"), [], "also below a menu");
    assert_eq!(stage.press("esc esc"), [Effect::LookInto(None)]);
    assert_eq!(stage.press("down enter"), looks("paid"));
}

#[test]
fn the_details_say_who_consumes_and_where_each_setting_comes_from() {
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
        // The list is older, and says 7.
        &["ready", "9"],
        &["In the last 30s"],
        &["messages", "▁█", "at most 7"],
        &["operator policy", "none"],
        &["worker", "prefetch 10, does not acknowledge, user shop"],
        &["from an unknown address to rabbit@rabbit-node1, channel 1"],
        &["max-length", "40", "policy short"],
        &["max-length", "100", "argument, not in force"],
        &["amq.topic", "paid.#"],
    ];
    shows(&stage.text(120, 60), &expected);
    // The details of one queue are not shown for another.
    stage.press("esc down enter");
    let text = stage.text(120, 60);
    assert!(
        text.contains("asking …") && !text.contains("worker"),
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
fn an_action_is_for_every_queue_that_is_marked() {
    let mut stage = pane();
    stage.press("space down space");
    assert!(stage.text(120, 40).contains("2 marked"));
    let offers = stage.app.offers(None, stage.now);
    let offer = |name| offers.iter().find(|offer| offer.spec.name == name).unwrap();
    assert_eq!(offer("queue-purge").availability, Availability::Enabled);
    let one = "it works on one queue at a time, but 2 are marked".to_owned();
    assert_eq!(
        offer("queue-move").availability,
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
    // The wait, the form, the typed name, the menu, and the marks.
    stage.press("esc esc esc esc esc");
    assert!(!stage.text(120, 40).contains("marked"));
}

/// Very many queues, listed without figures.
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

fn with_ready(queues: &[(&str, u64)]) -> QueuePage {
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
fn a_sweep_sorts_very_many_queues_and_newer_figures_do_not_move_them() {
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
            &["all counted 2s ago by Prometheus"],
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
fn odd_names_leave_the_figures_in_line_and_a_widened_column_shows_them_whole() {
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
fn a_queue_is_not_called_running_after_its_leader_has_stopped() {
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
fn a_runbook_from_the_palette_above_details_is_for_that_queue_and_not_for_the_marked_ones() {
    let mut stage = pane();
    stage.press("space j space j enter");
    stage.types(":queue-purge");
    let asked = stage.press("enter enter");
    let is_it = |it: &Effect| matches!(it, Effect::Plan { action, .. } if action.to_string() == "queue-purge orders");
    assert!(asked.iter().any(is_it), "{asked:?}");
}

/// The pane after these changes to the list, one answer for each.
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
fn trouble_is_named_even_if_the_broker_says_running() {
    let mut stage = after(&[|rows| rows[2].facts_mut().online.truncate(1)]);
    let rows: &[&[&str]] = &[&["orders", "no majority"], &["paid", "at risk"]];
    shows(&stage.text(80, 24), rows);
    stage.types("/running");
    assert_eq!(names(&stage), ["mail", "new"]);
}

#[test]
fn a_queue_that_grows_since_its_consumers_left_is_a_fault() {
    fn mail(rows: &mut [QueueRow], consumers: u64, messages: u64) {
        rows[0].count(QueueFigures {
            consumers: Some(consumers),
            messages: Some(messages),
            ..QueueFigures::default()
        });
    }
    let steps: [fn(&mut Vec<QueueRow>); 4] = [
        |rows| mail(rows, 1, 3),
        |rows| mail(rows, 0, 5),
        |rows| mail(rows, 0, 40),
        |rows| mail(rows, 1, 40),
    ];
    let faults = |count: usize| {
        let mut stage = after(&steps[..count]);
        stage.press("ctrl-z");
        stage
    };
    assert_eq!(names(&faults(2)), ["paid"], "it has not grown");
    assert_eq!(names(&faults(4)), ["paid"], "a consumer is back");
    let mut stage = faults(3);
    shows(&stage.text(80, 24), &[&["mail", "no consumer"]]);
    stage.press("home enter");
    shows(&stage.text(120, 40), &[&["its last consumer left"]]);
}

#[test]
fn queues_are_found_by_their_policy() {
    let mut stage = after(&[|rows| rows[3].facts_mut().policy = Some(Shown::new("short"))]);
    stage.types("/short");
    assert_eq!(names(&stage), ["new"]);
}

#[test]
fn a_filter_may_begin_like_the_one_for_letters() {
    let mut stage = after(&[|rows| rows[1].name = QueueName::new("paid-failed")]);
    stage.types("/-fai");
    assert_eq!(names(&stage), ["paid-failed"], "and not mail");
}
