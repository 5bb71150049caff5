//! A queue's counts: delayed messages, and the age of the oldest.

use crate::queues::{page, pane};
use rmqtop_model::{Payload, QueueFigures};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::shows;

#[test]
fn delayed_messages_and_the_age_of_the_oldest_are_shown_where_the_broker_has_them() {
    let mut stage = pane();
    assert!(!stage.text(200, 50).contains("DELAYED"));
    shows(&stage.text(80, 24), &[&["READY", "UNACKED", "CONSUMERS"]]);
    let mut page = page();
    let figures = QueueFigures {
        messages: Some(12),
        ..page.rows[0].figures()
    };
    let head = stage.now.wall.as_second() - 7200;
    page.rows[0] = page.rows[0]
        .clone()
        .counted_in_full(figures, Some(5), Some(head));
    let mut scene = Scene::healthy("4.3.6");
    scene.sees(0, Payload::Queues(page));
    stage.shows(&scene);
    shows(
        &stage.text(80, 24),
        &[&["UNACKED", "DELAYED"], &["mail", "7", "5"]],
    );
    shows(&stage.text(200, 50), &[&["mail", "7", "5", "2h"]]);
    stage.press("enter");
    shows(
        &stage.text(80, 24),
        &[&["delayed", "5, not due"], &["head", "2h"]],
    );
}
