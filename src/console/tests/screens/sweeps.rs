//! With a large number of queues, the list is polled rarely and counted only on request; the screen
//! shows the age of the data.

use crate::queues::many;
use rmqtop_console::panes::panes;
use rmqtop_console::{App, Effect, SavedAs, Setup};
use rmqtop_model::queues::depths::RARELY;
use rmqtop_model::{
    Mode, Payload, QueueFacts, QueueFigures, QueueName, QueuePage, QueueRow, Shown, SourceKind,
    Sweep, SweptBy,
};
use rmqtop_testkit::scene::{Scene, view};
use rmqtop_testkit::stage::{Stage, shows};
use std::time::Duration;

/// A sweep that finds this many messages in one queue.
fn swept(messages: u64) -> Payload {
    let row = QueueRow::new(QueueName::new("q000007"), QueueFacts::default());
    let figures = QueueFigures {
        messages: Some(messages),
        ..QueueFigures::default()
    };
    Payload::Depths(Sweep {
        by: SweptBy::Prometheus,
        page: QueuePage {
            rows: vec![row.counted(figures)],
            ..QueuePage::default()
        },
    })
}

fn list(scene: &Scene) -> QueuePage {
    scene.model.queues.last().unwrap().clone()
}

fn asks(kinds: &[SourceKind]) -> Effect {
    Effect::LookAt(kinds.to_vec())
}

#[test]
fn a_queue_that_is_down_does_not_hide_the_age_of_the_other_rows() {
    let mut scene = many(3000);
    let mut page = list(&scene);
    page.rows[0].facts_mut().state = Some(Shown::new("down"));
    let figures = QueueFigures {
        messages: Some(1),
        ..QueueFigures::default()
    };
    let others = page.rows[1..200].iter();
    let rows = others.map(|row| row.clone().counted(figures)).collect();
    scene.sees(0, Payload::Queues(page));
    scene.sees(
        0,
        Payload::OnScreen(QueuePage {
            rows,
            ..QueuePage::default()
        }),
    );
    let mut stage = Stage::on(&scene);
    stage.press("3");
    shows(&stage.text(120, 40), &[&["Queues 3000", "rows ", " old"]]);
}

#[test]
fn a_long_list_is_current_until_the_next_one_and_shows_its_age() {
    let mut scene = many(3000);
    scene.model.inventory.thresholds.age_s = Some(60);
    let mut page = list(&scene);
    page.rows[0].facts_mut().state = Some(Shown::new("crashed"));
    scene.sees(0, Payload::Queues(page)).passes(RARELY);
    assert!(scene.model.all_queues(scene.now).is_ok());
    let found = rmqtop_testkit::reported(&scene.model, scene.now);
    let crashed = found.iter().find(|it| it.id == "Q1").unwrap();
    assert!(
        format!("{crashed:?}").contains("the queues were listed 4m"),
        "{crashed:?}"
    );
    let is_late = |title: &str| title.starts_with("queues of") && title.contains("last answered");
    assert!(!found.iter().any(|it| is_late(&it.title)), "{found:?}");
    let mut stage = Stage::on(&scene);
    stage.press("3");
    shows(&stage.text(120, 40), &[&["listed 4m ago"]]);
    scene.passes(RARELY * 2);
    assert!(scene.model.all_queues(scene.now).is_err());
}

#[test]
fn overview_counts_on_demand_and_shows_the_age_of_the_counts() {
    let mut scene = many(3000);
    let mut stage = Stage::on(&scene);
    shows(&stage.text(200, 50), &[&["press # to count all queues"]]);
    assert_eq!(stage.types("#"), [asks(&[SourceKind::Depths])]);
    stage.shows(scene.sees(0, swept(100)));
    let again = Payload::Queues(list(&many(3000)));
    stage.shows(scene.passes(Duration::from_secs(1)).sees(0, again));
    let expected: [&[&str]; 2] = [&["QUEUE 2s ago"], &["q000007", "100"]];
    shows(&stage.text(200, 50), &expected);
    let pause = Duration::from_secs(29);
    stage
        .passes(pause)
        .shows(scene.passes(pause).sees(0, swept(460)));
    shows(&stage.text(200, 50), &[&["q000007", "460", "+12"]]);
    assert_eq!(stage.press("2"), [asks(&[])]);
    assert_eq!(stage.press("1"), [], "coming back does not count again");
}

#[test]
fn saving_a_long_queue_list_needs_recent_message_counts() {
    let save = |stage: &mut Stage| {
        stage.types(":save-csv");
        stage.press("enter").contains(&Effect::Save(SavedAs::Csv))
    };
    let mut scene = many(3000);
    let mut stage = Stage::on(&scene);
    stage.press("3");
    assert!(!save(&mut stage));
    shows(&stage.text(120, 40), &[&["# counts them, then save again"]]);
    assert!(stage.types("#").contains(&asks(&[SourceKind::Depths])));
    stage.shows(scene.sees(0, swept(100)));
    assert!(save(&mut stage));
    let ages = stage.app.sweep_ages(stage.now).unwrap();
    assert!(
        ages.starts_with("messages 2s old, no other figures"),
        "{ages}"
    );
    stage.passes(Duration::from_secs(600));
    assert!(!save(&mut stage));
}

#[test]
fn restored_sort_order_does_not_start_a_sweep() {
    let scene = many(3000);
    let mut stage = Stage::on(&scene);
    let setup = Setup {
        views: Ok(serde_json::from_str(r#"{"queues": {"sort": "consumers"}}"#).unwrap()),
        ..Setup::new("prod", Mode::Operate)
    };
    stage.app = App::new(setup, scene.model.inventory.clone(), panes());
    stage.shows(&scene);
    let sweep = asks(&[SourceKind::Statistics]);
    assert!(!stage.press("3").contains(&sweep));
    assert_eq!(stage.app.list_state().choice.sorting, None);
    shows(
        &stage.text(120, 40),
        &[&["not sorted by consumers: that would count"]],
    );
    assert!(stage.press("shift-c").contains(&sweep));
}

#[test]
fn a_long_title_gives_way_to_the_position_in_the_list() {
    let mut scene = many(3000);
    let mut stage = Stage::on(&scene);
    stage.press("3 space shift-y");
    scene.sees(0, swept(5));
    stage.passes(Duration::from_secs(20)).shows(&scene);
    shows(&stage.text(80, 24), &[&["Queues 3000", "… 1-18 of 3000"]]);
}

#[test]
fn a_filter_by_depth_finds_nothing_only_after_a_count() {
    let mut scene = many(3000);
    let mut stage = Stage::on(&scene);
    stage.press("3");
    stage.types("/ready:>0");
    shows(
        &stage.text(120, 40),
        &[&["not known until they are counted"]],
    );
    stage.shows(scene.sees(0, swept(0)));
    let partly = ["all but 2999 counted"];
    shows(&stage.text(120, 40), &[&partly, &["no queues match"]]);
}

#[test]
fn a_small_overview_has_room_for_the_counts() {
    for (width, height) in [(60, 20), (80, 24)] {
        let mut stage = Stage::on(&many(3000));
        stage.draw(width, height);
        assert_eq!(stage.types("#"), [asks(&[SourceKind::Depths])]);
    }
}

#[test]
fn the_formats_begin_at_one_that_is_possible() {
    let mut stage = Stage::on(&many(3));
    stage.press("3");
    stage.types(":save-csv");
    assert!(stage.press("enter").contains(&Effect::Save(SavedAs::Csv)));
    assert!(
        stage
            .press("ctrl-s enter")
            .contains(&Effect::Save(SavedAs::Csv))
    );
    stage.press("1");
    assert!(
        stage
            .press("ctrl-s enter")
            .contains(&Effect::Save(SavedAs::Text))
    );
}

#[test]
fn queues_that_are_newer_than_a_long_list_are_counted() {
    let mut scene = many(3000);
    for member in 0..3 {
        let mut report = view(member, "4.0.5", &[]);
        report.objects.queues = Some(3007);
        scene.sees(member, Payload::Management(report));
    }
    let mut stage = Stage::on(&scene);
    stage.press("3");
    shows(&stage.text(200, 50), &[&["7 more are not listed yet"]]);
    // Queues that are down are listed, but were not counted.
    let mut page = scene.model.queues.last().unwrap().clone();
    page.exist = Some(2000);
    scene.sees(0, Payload::Queues(page));
    stage.shows(&scene);
    shows(&stage.text(200, 50), &[&[" 7 more are not listed yet"]]);
}
