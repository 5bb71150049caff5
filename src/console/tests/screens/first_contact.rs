//! What a newcomer does in the first minute, at 80x24.

use crate::marks::planned;
use crate::queues;
use rmqtop_console::keys::command::COMMANDS;
use rmqtop_console::keys::keymap::rebound;
use rmqtop_console::{Command, KeyRules};
use rmqtop_model::{Payload, QueueFigures, QueueType, VhostName};
use rmqtop_runbooks::Runbook;
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, shows};
use strum::IntoEnumIterator;

#[test]
fn help_begins_with_the_keys_of_the_pane() {
    let mut stage = queues::pane();
    stage.press("?");
    let page = stage.text(80, 24);
    shows(
        &page,
        &[
            &["Keys in Queues"],
            &["/", "filter"],
            &["a", "actions"],
            &["m", "look"],
        ],
    );
    assert!(!page.contains("forget"), "{page}");
}

#[test]
fn one_key_asks_for_a_look_at_the_selected_queue() {
    let mut stage = queues::pane();
    let first = planned(&mut stage, "m");
    assert!(first.starts_with("queue-look "), "{first}");
}

#[test]
fn a_configuration_keeps_the_key_that_a_look_got_later() {
    let rules = KeyRules::from([("pause".to_owned(), vec!["m".to_owned()])]);
    let commands = rebound(COMMANDS.iter(), &[], &rules).unwrap();
    let keys = |command| {
        commands
            .iter()
            .find(|it| it.command == command)
            .unwrap()
            .chords
    };
    assert_eq!(
        (keys(Command::Pause), keys(Command::Look)),
        (&["m"][..], &[][..])
    );
}

#[test]
fn what_was_opened_for_the_first_row_stays_with_it() {
    let mut stage = queues::pane();
    stage.press("shift-y a");
    let mut page = queues::page();
    for row in &mut page.rows {
        let ready = if row.name.0.raw() == "mail" {
            99_000
        } else {
            1
        };
        row.count(QueueFigures {
            ready: Some(ready),
            ..QueueFigures::default()
        });
    }
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(page));
    stage.shows(&scene);
    assert_eq!(planned(&mut stage, "enter enter"), "queue-look paid");
}

#[test]
fn columns_that_tell_no_rows_apart_go_first() {
    let cluster = Cluster::healthy()
        .with_queue("a", QueueType::Classic, &[0])
        .with_queue("b", QueueType::Classic, &[0]);
    let mut page = cluster.queue_page();
    page.rows[1].facts_mut().vhost = VhostName::new("tenant");
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(page));
    let mut stage = Stage::on(&scene);
    stage.press("3");
    let screen = stage.text(80, 24);
    shows(&screen, &[&["VHOST", "READY", "UNACKED"]]);
    assert!(
        !screen.contains("LEADER") && !screen.contains("REPLICAS"),
        "{screen}"
    );
}

#[test]
fn every_description_fits_the_menu() {
    for runbook in Runbook::iter() {
        let words = runbook.spec().words;
        assert!(words.len() <= 55, "{words}");
    }
}
