//! A runbook acts on the marked or selected rows. If it cannot, it says why, and never picks
//! another target.

use crate::screens::healthy;
use crate::{policies, queues};
use rmqtop_console::{Availability, Effect, Msg};
use rmqtop_model::{Death, Looked, Message, QueueName, VhostName};
use rmqtop_runbooks::Removal;
use rmqtop_runbooks::{Action, Consent, Plan, ReplayInto, RunNews, Selection};
use rmqtop_testkit::plans::{answered, asked, plan, run_events};
use rmqtop_testkit::stage::{Stage, shows};
use rstest::rstest;
use std::time::Duration;

/// The first twelve messages of `queue`, each dead-lettered `deaths` times.
fn messages(queue: &str, deaths: usize) -> Stage {
    let mut stage = queues::pane();
    let message = |number| Message {
        number,
        digest: format!("{number:012}").try_into().unwrap(),
        deaths: vec![Death::default(); deaths],
        ..Message::default()
    };
    let looked = Looked {
        replaced: 0,
        vhost: VhostName::new("/"),
        queue: QueueName::new(queue),
        at: stage.now.wall,
        messages: (1..=12).map(message).collect(),
    };
    stage.update(Msg::Runs(RunNews::Looked(looked.into())));
    stage
}

/// The action for which these keys request a plan.
pub(crate) fn planned(stage: &mut Stage, keys: &str) -> String {
    let effects = stage.press(keys);
    let [Effect::Plan { action, .. }] = effects.as_slice() else {
        panic!("{effects:?}\n{}", stage.text(120, 40));
    };
    action.to_string()
}

fn refusal(stage: &Stage, runbook: &str) -> Option<String> {
    let mut offers = stage.app.offers(None, stage.now).into_iter();
    match offers
        .find(|it| it.spec.name == runbook)
        .unwrap()
        .availability
    {
        Availability::Enabled => None,
        Availability::Disabled(reason) => Some(reason),
    }
}

#[rstest]
#[case::the_marked_ones("space j space", &[1, 2])]
#[case::from_the_middle("j space j j space", &[2, 4])]
#[case::those_looked_at("j", &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12])]
fn only_dead_letters_that_were_viewed_are_replayed(#[case] keys: &str, #[case] numbers: &[u64]) {
    let mut stage = messages("paid", 1);
    stage.press(keys);
    let only: Vec<String> = numbers
        .iter()
        .map(|it| format!("--only={it:012}"))
        .collect();
    assert_eq!(
        planned(&mut stage, "a enter enter"),
        format!("queue-replay paid {}", only.join(" "))
    );
}

#[test]
fn many_messages_leave_room_for_the_questions_of_the_form() {
    let mut stage = messages("paid", 1);
    stage.press("a enter");
    shows(
        &stage.text(80, 24),
        &[&["into", "queue"], &["queue-replay paid (12 messages)"]],
    );
}

#[test]
fn all_marked_queues_are_replayed() {
    let mut stage = queues::pane();
    stage.press("space j space");
    stage.types(":queue-replay");
    assert_eq!(planned(&mut stage, "enter enter"), "queue-replay mail paid");
}

#[test]
fn messages_that_were_replaced_by_copies_need_a_new_look() {
    let mut stage = messages("paid", 1);
    let mut looked = Looked::clone(stage.app.looked.as_ref().unwrap());
    looked.replaced = 2;
    stage.update(Msg::Runs(RunNews::Looked(looked.into())));
    shows(&stage.text(120, 40), &[&["2 at the delivery limit"]]);
    assert!(
        refusal(&stage, "queue-replay")
            .unwrap()
            .ends_with("look again")
    );
}

#[test]
fn messages_that_were_never_dead_lettered_are_moved() {
    let mut stage = messages("paid", 0);
    stage.press("space j space a enter tab");
    stage.types("mail");
    let action = planned(&mut stage, "enter");
    assert_eq!(
        action,
        "queue-move paid --to=mail --only=000000000001 --only=000000000002"
    );
}

#[test]
fn a_loss_is_accepted_in_the_form() {
    let mut stage = messages("paid", 0);
    stage.press("a enter tab");
    stage.types("mail");
    shows(&stage.text(120, 40), &[&["message loss", "refuse if any"]]);
    let effects = stage.press("backtab backtab right enter");
    assert!(
        matches!(effects.as_slice(), [Effect::Plan { attested, .. }] if *attested == Consent::Given.into()),
        "{effects:?}\n{}",
        stage.text(120, 40)
    );
}

#[test]
fn marked_messages_are_purged_but_their_queue_is_not_deleted() {
    let mut stage = messages("paid", 1);
    stage.press("space j j space");
    let whole = "it acts on whole queues, not on marked messages";
    assert_eq!(refusal(&stage, "queue-delete").as_deref(), Some(whole));
    stage.press(":");
    stage.types("queue-purge");
    assert_eq!(
        planned(&mut stage, "enter enter"),
        "queue-purge paid --only=000000000001 --only=000000000003"
    );
}

#[rstest]
#[case::their_queue("paid", 0)]
#[case::another_queue("mail", 12)]
fn messages_are_cleared_once_a_run_changes_their_queue(#[case] queue: &str, #[case] left: usize) {
    let mut stage = messages("paid", 1);
    let effects = stage.press("a enter enter");
    let action = Action::QueueReplay {
        vhost: VhostName::new("/"),
        queues: vec![QueueName::new(queue)],
        into: ReplayInto::Exchange,
        which: Selection::first(3),
        filter: None,
        rekey: None,
    };
    let plan = Plan { action, ..plan() };
    let (ticket, answer) = (asked(&effects).ticket, Ok(plan.clone()));
    stage.update(answered(ticket, answer));
    stage.passes(Duration::from_secs(1)).types(queue);
    stage.press("enter");
    for event in run_events(12).into_iter().skip(1) {
        stage.ran(event);
    }
    stage.press("esc");
    assert_eq!(stage.listed().len(), left, "{}", stage.text(120, 40));
}

#[test]
fn a_purged_queue_is_no_longer_marked() {
    let mut stage = queues::pane();
    stage.press("space");
    stage.types(":queue-purge");
    let effects = stage.press("enter enter");
    let action = Action::QueuePurge {
        vhost: VhostName::new("/"),
        queues: vec![QueueName::new("mail")],
        removal: Removal::default(),
    };
    let plan = Plan { action, ..plan() };
    let (ticket, answer) = (asked(&effects).ticket, Ok(plan));
    stage.update(answered(ticket, answer));
    stage.passes(Duration::from_secs(1)).types("mail");
    stage.press("enter");
    stage.types("prod");
    stage.press("enter");
    assert_eq!(stage.app.list_state().marked.len(), 1);
    for event in run_events(12).into_iter().skip(1) {
        stage.ran(event);
    }
    assert_eq!(
        stage.app.list_state().marked.len(),
        0,
        "{}",
        stage.text(120, 40)
    );
}

#[test]
fn replay_stays_with_the_queue_when_no_message_is_listed() {
    let mut stage = messages("paid", 1);
    stage.types("/nothing");
    stage.press("enter");
    let asking = stage.app.asking(None, stage.now);
    let names: Vec<&str> = asking.queues.iter().map(|it| it.name.0.raw()).collect();
    assert_eq!(names, ["paid"]);
}

#[test]
fn replay_is_refused_if_the_queue_is_gone() {
    let why = refusal(&messages("gone", 1), "queue-replay");
    assert_eq!(why.as_deref(), Some("gone is no longer listed"));
}

#[rstest]
#[case("8", "service", "host")]
#[case("5", "policy-clear", "policy")]
#[case("5", "policy-set", "policy")]
fn single_target_runbook_refuses_several_marked_rows(
    #[case] pane: &str,
    #[case] runbook: &str,
    #[case] thing: &str,
) {
    let mut stage = Stage::on(&policies::article("3.10.8"));
    stage.press(&format!("{pane} space"));
    assert_eq!(refusal(&stage, runbook), None);
    stage.press("j space");
    let why = format!("one {thing} at a time only, but 2 are marked");
    assert_eq!(refusal(&stage, runbook), Some(why));
}

#[test]
fn server_marked_on_both_load_balancers_counts_once() {
    let mut stage = Stage::on(&healthy());
    stage.press("6 tab");
    stage.types("/mq-node2");
    stage.press("enter space j space");
    assert_eq!(stage.app.list_state().marked.len(), 2);
    let action = planned(&mut stage, "a enter enter");
    assert_eq!(action, "lb-server mq-node2 drain");
}

#[test]
fn several_marked_servers_are_set_in_one_run() {
    let mut stage = Stage::on(&healthy());
    stage.press("6 space j space");
    let action = planned(&mut stage, "a enter enter");
    assert_eq!(action, "lb-server mq-node1,mq-node2 drain");
}

#[rstest]
#[case::down("j space j j ctrl-space", 1..4)]
#[case::up("j j space k k ctrl-space", 0..3)]
#[case::without_a_mark("j ctrl-space", 1..2)]
fn a_range_is_marked_up_to_the_nearest_mark(
    #[case] keys: &str,
    #[case] rows: std::ops::Range<usize>,
) {
    let mut stage = queues::pane();
    stage.press(keys);
    let wanted = stage.listed()[rows].iter().cloned().collect();
    assert_eq!(stage.app.list_state().marked, wanted);
}
