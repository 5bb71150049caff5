//! Messages as a browser: what was read and what was not, the filter, and the keys on messages.

use crate::marks::planned;
use crate::queues;
use rmqtop_console::Msg;
use rmqtop_model::{Body, Looked, Message, QueueName, RunId, Subject, VhostName};
use rmqtop_runbooks::{Plan, RunNews, RunOutcome, RunRecord, Runbook};
use rmqtop_testkit::plans::plan;
use rmqtop_testkit::stage::{Stage, shows};
use rstest::rstest;

fn message(number: u64) -> Message {
    let body = format!(r#"{{"order":{{"id":{}}}}}"#, number + 100);
    Message {
        number,
        digest: format!("{number:012}").try_into().unwrap(),
        properties: vec![("message-id".into(), format!("m-{number}").as_str().into())],
        headers: [("tenant".to_owned(), format!("acme{number}").into())]
            .into_iter()
            .collect(),
        bytes: body.len() as u64,
        body: Body::of(body.as_bytes(), body.len()),
        ..Message::default()
    }
}

/// A look at ten messages has found this many. `paid` has 12,000 ready, and `mail` 7.
fn look_at(stage: &mut Stage, queue: &str, found: u64) {
    let action = Runbook::QueueLook.with([("queue", queue)]).unwrap();
    let run = RunId(format!("20261122-140231-{found:04}"));
    let record = RunRecord::new(
        run.clone(),
        "anna".to_owned(),
        stage.now.wall,
        Plan { action, ..plan() },
    );
    stage.update(Msg::Begun(Ok(Box::new(record))));
    let looked = Looked {
        replaced: 0,
        vhost: VhostName::new("/"),
        queue: QueueName::new(queue),
        at: stage.now.wall,
        messages: (1..=found).map(message).collect(),
    };
    stage.update(Msg::Runs(RunNews::Looked(looked.into())));
    stage.update(Msg::Runs(RunNews::Ended {
        run,
        outcome: RunOutcome::Done,
    }));
}

fn browser(queue: &str, found: u64) -> Stage {
    let mut stage = queues::pane();
    look_at(&mut stage, queue, found);
    stage
}

fn filter(stage: &mut Stage, text: &str) {
    stage.types(&format!("/{text}"));
    stage.press("enter");
}

#[test]
fn it_says_how_many_were_read_and_a_key_reads_more() {
    let mut stage = browser("paid", 10);
    shows(
        &stage.text(80, 24),
        &[
            &["read 10 of 12000 ready"],
            &["11990 not read", "m reads more"],
        ],
    );
    assert_eq!(planned(&mut stage, "m"), "queue-look paid --limit=50");
}

#[test]
fn a_look_that_finds_fewer_than_were_counted_says_so() {
    let text = browser("mail", 5).text(80, 24);
    shows(
        &text,
        &[
            &["read all 5 ready"],
            &["7 were last counted", "had expired"],
        ],
    );
}

#[test]
fn a_short_look_has_read_everything() {
    let text = browser("mail", 7).text(80, 24);
    assert!(
        text.contains("read all 7 ready") && !text.contains("not read"),
        "{text}"
    );
}

#[rstest]
#[case("m-7")]
#[case("acme7")]
#[case(r#""id":107"#)]
#[case("header.tenant:=acme7")]
#[case("body.order.id:=107")]
#[case("message-id:=m-7")]
#[case("no:=7")]
fn the_filter_finds_ids_headers_and_bodies_without_the_broker(#[case] text: &str) {
    let mut stage = browser("paid", 10);
    let effects = [stage.types(&format!("/{text}")), stage.press("enter")].concat();
    assert!(!format!("{effects:?}").contains("Plan"), "{effects:?}");
    assert_eq!(stage.listed(), [Subject::Message(7)]);
}

#[rstest]
#[case("tenant:acme7")]
#[case("tenant=acme7")]
fn a_filter_that_only_looks_like_a_field_says_so(#[case] text: &str) {
    let mut stage = browser("mail", 7);
    filter(&mut stage, text);
    shows(
        &stage.text(80, 24),
        &[&["searched as text", "header.tenant:"]],
    );
}

#[test]
fn the_form_for_a_copy_has_the_body_with_its_own_spacing() {
    let mut stage = browser("mail", 7);
    shows(&stage.text(200, 50), &[&["e send a copy"]]);
    stage.press("e");
    shows(&stage.text(200, 50), &[&[r#"{"order":{"id":101}}"#]]);
}

#[test]
fn a_filter_without_a_match_offers_the_search_of_the_whole_queue() {
    let mut stage = browser("paid", 10);
    filter(&mut stage, "m-17");
    shows(
        &stage.text(80, 24),
        &[
            &["no match among the 10 that were read"],
            &["s searches the whole queue"],
        ],
    );
    assert_eq!(
        planned(&mut stage, "s"),
        "queue-look paid --limit=50 --match=m-17"
    );
}

#[test]
fn the_search_key_asks_for_a_filter() {
    let mut stage = browser("paid", 10);
    stage.types("sm-17");
    assert!(planned(&mut stage, "enter").ends_with("--match=m-17"));
}

#[test]
fn reading_more_keeps_the_filter_and_drops_the_marks() {
    let mut stage = browser("paid", 10);
    filter(&mut stage, "m-1");
    stage.press("space");
    look_at(&mut stage, "paid", 12);
    assert_eq!(stage.listed().len(), 4);
    assert!(stage.app.list_state().marked.is_empty());
}

#[rstest]
#[case::selected("j", &[2])]
#[case::marked("space j j space k", &[1, 3])]
fn a_key_deletes_only_the_chosen_messages(#[case] keys: &str, #[case] numbers: &[u64]) {
    let mut stage = browser("paid", 10);
    stage.press(keys);
    let only: Vec<_> = numbers
        .iter()
        .map(|number| format!("--only={number:012}"))
        .collect();
    assert_eq!(
        planned(&mut stage, "x"),
        format!("queue-purge paid {}", only.join(" "))
    );
}

#[test]
fn the_destination_of_a_move_is_completed() {
    let mut stage = browser("paid", 10);
    stage.types("vord");
    assert_eq!(
        planned(&mut stage, "tab enter"),
        "queue-move paid --to=orders --only=000000000001"
    );
}
