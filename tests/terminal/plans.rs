//! The plans of the demo at 80x24: what they open with, what fits, and what they ask for.

use crate::{Seat, demo};
use rstest::rstest;

impl Seat {
    fn text(&self) -> String {
        self.screen.screen().contents()
    }

    /// Opens the form of `runbook` for the queue.
    fn form_for(&mut self, queue: &str, runbook: &str) {
        self.type_keys(b"3");
        self.wait_for("orders.new");
        self.type_keys(format!("/={queue}\r:{runbook}\r").as_bytes());
        self.wait_for("enter shows the plan");
    }

    fn plan(&mut self, keys: &str) -> String {
        self.type_keys(keys.as_bytes());
        self.wait_for("? notes, checks, commands");
        self.text()
    }
}

#[rstest]
#[case::replay("queue-replay", "\r", "will be replayed")]
#[case::moves("queue-move", "\torders.new\r", "move from mail.dead.1")]
fn a_plan_for_messages_keeps_its_notes_one_key_away(
    #[case] runbook: &str,
    #[case] keys: &str,
    #[case] headline: &str,
) {
    let home = tempfile::tempdir().unwrap();
    let mut seat = demo(home.path(), "4.3", 24, 80);
    seat.form_for("mail.dead.1", runbook);
    let screen = seat.plan(keys);
    assert!(
        screen.contains(headline) && screen.contains("Steps"),
        "{screen}"
    );
    assert!(
        !screen.contains("more lines") && !screen.contains("TTL"),
        "{screen}"
    );
    seat.type_keys(b"?");
    seat.wait_for("Notes");
}

#[rstest]
#[case::one(":restart-node\r", "other members run")]
#[case::all(":rolling-restart\r\r", "3 members are restarted one at a time")]
fn the_plan_of_a_restart_fits(
    #[case] keys: &str,
    #[case] headline: &str,
    #[values("3.10", "4.3")] release: &str,
) {
    let home = tempfile::tempdir().unwrap();
    let mut seat = demo(home.path(), release, 24, 80);
    seat.type_keys(b"2");
    seat.wait_for("DISK FREE");
    let screen = seat.plan(keys);
    assert!(
        screen.contains(headline) && screen.contains("Steps"),
        "{screen}"
    );
    assert!(
        !screen.contains("more lines") && !screen.contains("not on screen"),
        "{screen}"
    );
}

#[test]
fn a_purge_proposes_a_copy_and_then_asks_for_one_name() {
    let home = tempfile::tempdir().unwrap();
    let mut seat = demo(home.path(), "4.3", 24, 80);
    seat.form_for("mail.dead.1", "queue-purge");
    // The first form may open before the console has tried the AMQP port.
    for _ in 0..20 {
        if !seat.text().contains("ctrl-u keeps no copy") {
            seat.type_keys(b"\x1b");
            seat.wait_gone("enter shows the plan");
            seat.type_keys(b":queue-purge\r");
            seat.wait_for("enter shows the plan");
        }
    }
    seat.wait_for("ctrl-u keeps no copy");
    let screen = seat.plan("\r");
    assert!(
        screen.contains("they are saved in") && screen.contains("messages/purge-"),
        "{screen}"
    );
    assert!(!screen.contains("Type the cluster"), "{screen}");
    seat.type_keys(b"\x1b");
    seat.wait_for("ctrl-u keeps no copy");
    let screen = seat.plan("\x1b[Z\x15\r");
    assert!(
        screen.contains("deleted for good") && screen.contains("Type the cluster"),
        "{screen}"
    );
}

#[test]
fn a_loss_that_is_scrolled_away_is_counted_beside_the_prompt() {
    let home = tempfile::tempdir().unwrap();
    let mut seat = demo(home.path(), "4.3", 24, 80);
    seat.form_for("mail.dead.1", "queue-delete");
    assert!(!seat.plan("\r").contains("not on screen"));
    seat.type_keys(b"?\x1b[6~");
    seat.wait_for("not on screen: 1 loss (");
}
