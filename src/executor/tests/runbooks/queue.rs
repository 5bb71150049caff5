//! Purging and deleting queues: what the plan says about messages and consumers, what it refuses,
//! and a run with a fault at every possible point.

use insta::assert_snapshot;
use rmqtop_commands::Need;
use rmqtop_model::{DeleteCondition, Moment, Payload, QueueName, QueueType, Start, VhostName};
use rmqtop_runbooks::MoveTarget;
use rmqtop_runbooks::Removal;
use rmqtop_runbooks::guard::needs;
use rmqtop_runbooks::{Action, Harm, Plan, Refusal, RunOutcome, Selection};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::doubles::{
    Act, Outlines, Ran, Reply, World, act, confirmed, execute, faulted, overtaken, resume,
};
use rmqtop_testkit::planning;
use rstest::rstest;

fn purge(queue: &str) -> Action {
    Action::QueuePurge {
        vhost: VhostName::new("/"),
        queues: vec![QueueName::new(queue)],
        removal: Removal::default(),
    }
}

fn delete(queue: &str, only: &[DeleteCondition]) -> Action {
    Action::QueueDelete {
        vhost: VhostName::new("/"),
        queues: vec![QueueName::new(queue)],
        only: only.to_vec(),
        removal: Removal::default(),
    }
}

/// Forty messages in each queue but the empty one.
fn with_queues() -> Cluster {
    let mut cluster = Cluster::healthy()
        .with_queue("orders", QueueType::Classic, &[0])
        .with_queue("paid", QueueType::Quorum, &[0, 1, 2])
        .with_queue("history", QueueType::Stream, &[0, 1, 2])
        .with_queue("empty", QueueType::Classic, &[1]);
    cluster.queues.last_mut().unwrap().messages = 0;
    cluster
}

fn planned(cluster: &Cluster, action: &Action) -> Result<Plan, Refusal> {
    let now = Moment::ORIGIN;
    planning::plan(action, &cluster.model(now), now)
}

#[test]
fn plans_say_what_is_lost() {
    let mut outlines = Outlines::default();
    for action in [
        purge("orders"),
        delete("paid", &[]),
        delete(
            "empty",
            &[DeleteCondition::IfEmpty, DeleteCondition::IfUnused],
        ),
    ] {
        let plan = planned(&with_queues(), &action).unwrap();
        assert_eq!(action.harm(), Harm::Loss);
        let typed = needs(&plan);
        let typed: Vec<&str> = typed.iter().map(Need::name).collect();
        assert_eq!(typed.len(), 2, "the queue and the cluster: {typed:?}");
        outlines.plan(&action.to_string(), &plan);
    }
    assert_snapshot!("plans", outlines.text());
}

#[test]
fn harmful_or_impossible_actions_are_refused() {
    let reason = |action: &Action| planned(&with_queues(), action).unwrap_err().reason;
    assert!(reason(&purge("history")).contains("history is a stream, which cannot be purged"));
    assert_eq!(reason(&purge("nope")), "vhost / has no queue nope");
    let only = [DeleteCondition::IfEmpty];
    assert_eq!(reason(&delete("paid", &only)), "paid has 40 messages");
    // A broker would still delete the stream.
    assert_eq!(reason(&delete("history", &only)), "history has 40 messages");
    let mut blind = with_queues();
    blind.shown = Some(1);
    let refusal = planned(&blind, &purge("paid")).unwrap_err();
    assert!(refusal.reason.contains("is not known"), "{refusal}");
}

#[tokio::test(start_paused = true)]
async fn a_queue_is_purged_and_deleted_and_faults_end_the_run() {
    for action in [purge("orders"), delete("paid", &[])] {
        let ran = act(World::new(with_queues(), [Act::soon()]), &action).await;
        assert_eq!(ran.outcome, RunOutcome::Done, "{action}: {}", ran.story());
        faulted(&action, &with_queues(), 1, 400).await;
        overtaken(&action, with_queues()).await;
    }
}

/// Minutes may pass between the plan and its confirmation.
#[tokio::test(start_paused = true)]
async fn a_queue_that_is_no_longer_empty_is_not_deleted() {
    let mut world = World::new(with_queues(), []);
    world
        .meanwhile
        .insert(1, |cluster| cluster.queues.last_mut().unwrap().messages = 3);
    let ran = act(world, &delete("empty", &[])).await;
    let RunOutcome::Refused { reason } = &ran.outcome else {
        panic!("{:?}", ran.outcome);
    };
    assert!(reason.contains("empty has 3 messages"), "{reason}");
    assert!(ran.sent.is_empty());
}

fn shift(from: &str, to: &str, limit: u64) -> Action {
    Action::QueueMove {
        vhost: VhostName::new("/"),
        queues: from.split(' ').map(QueueName::new).collect(),
        pattern: None,
        to: MoveTarget::named(to),
        which: Selection::first(limit),
        filter: None,
        create: None,
        rekey: None,
    }
}

/// The plan of a move to a queue that was declared with these arguments.
fn moving(action: &Action, arguments: &str) -> Result<Plan, Refusal> {
    with_arguments(&with_queues(), action, arguments)
}

fn with_arguments(cluster: &Cluster, action: &Action, arguments: &str) -> Result<Plan, Refusal> {
    with_returned(cluster, action, arguments, Some(0))
}

/// `returned` is how many ready messages have been delivered before, if the broker says.
fn with_returned(
    cluster: &Cluster,
    action: &Action,
    arguments: &str,
    returned: Option<u64>,
) -> Result<Plan, Refusal> {
    let now = Moment::ORIGIN;
    let mut model = cluster.model(now);
    for thing in (action.requirements().looks_into)(action) {
        let mut seen = cluster.look_into(&thing, now);
        if let Ok(Payload::Queue(report)) = &mut seen.outcome {
            report.arguments = serde_json::from_str(arguments).unwrap();
            report.returned = returned;
            report.figures.unacknowledged = Some(0);
        }
        model.apply(seen);
    }
    planning::plan(action, &model, now)
}

#[test]
fn a_partial_move_warns_that_it_goes_by_position() {
    let warns = |from, limit, arguments| {
        let plan = moving(&shift(from, "empty", limit), arguments).unwrap();
        format!("{plan:?}").contains("may differ from those that you looked at")
    };
    assert!(warns("paid", 10, "{}"));
    assert!(!warns("paid", 0, "{}"), "all of them go");
    assert!(warns("orders", 10, "{}"), "a consumer may have taken some");
}

#[test]
fn messages_are_only_moved_to_a_queue_with_room_for_them() {
    let mut outlines = Outlines::default();
    let plan = moving(&shift("paid", "orders", 0), "{}").unwrap();
    outlines.plan("all of a quorum queue", &plan);
    assert_snapshot!("move", outlines.text());

    let full = r#"{"x-max-length":50}"#;
    let refusal = moving(&shift("paid", "orders", 0), full).unwrap_err();
    assert!(
        refusal.reason.contains("holds at most 50 messages"),
        "{refusal}"
    );
    assert!(moving(&shift("paid", "orders", 10), full).is_ok());
    let reason = |from, to| moving(&shift(from, to, 0), "{}").unwrap_err().reason;
    assert_eq!(reason("paid", "nope"), "vhost / has no queue nope");
    assert_eq!(
        reason("paid", "paid"),
        "paid is both a source and the target"
    );
    assert_eq!(reason("empty", "paid"), "no message is ready in empty");
    assert!(reason("history", "paid").contains("a stream"));
    let unseen = planned(&with_queues(), &shift("paid", "orders", 0)).unwrap_err();
    assert!(unseen.reason.contains("may hold is not known"), "{unseen}");
}

#[test]
fn several_queues_get_a_step_each_and_share_the_room_of_the_target() {
    let action = shift("orders paid", "empty", 10);
    let plan = moving(&action, r#"{"x-max-length":20}"#).unwrap();
    let titles: Vec<&str> = plan.steps.iter().map(|it| it.title.as_str()).collect();
    assert_eq!(
        titles,
        [
            "move 10 messages from orders to empty",
            "move 10 messages from paid to empty"
        ]
    );
    assert!(
        plan.blast_radius()[0]
            .starts_with("20 ready messages will move from orders (10) and paid (10)")
    );
    let refusal = moving(&action, r#"{"x-max-length":19}"#).unwrap_err();
    assert!(refusal.reason.contains("holds at most 19"), "{refusal}");

    let plan = moving(&shift("empty paid", "orders", 0), "{}").unwrap();
    assert_eq!(plan.steps.len(), 1);
    assert!(
        plan.blast_radius()
            .concat()
            .contains("no message is ready: empty")
    );
}

#[test]
fn chosen_messages_are_sought_in_the_whole_queue() {
    let action = r#"{"runbook":"queue-move","vhost":"/","queues":["paid"],"to":"empty","limit":0,"only":["0123456789ab"]}"#;
    let action = serde_json::from_str(action).unwrap();
    let mut cluster = with_queues();
    cluster.version = "4.0.5".into();
    cluster.queues.iter_mut().for_each(|it| it.messages = 1001);
    let plan = with_arguments(&cluster, &action, "{}").unwrap();
    assert_eq!(plan.steps[0].title, "move 1 message from paid to empty");
    assert!(plan.picks_messages());
    let plan = with_arguments(&cluster, &action, r#"{"x-delivery-limit":-1}"#).unwrap();
    let effects = plan.blast_radius().join("\n");
    assert!(effects.contains("up to 1001 messages of paid"), "{effects}");
    assert!(effects.contains("to the end of paid"), "{effects}");
}

#[tokio::test(start_paused = true)]
async fn an_alarm_that_begins_after_the_plan_stops_a_move() {
    let plan = moving(&shift("paid", "empty", 30), "{}").unwrap();
    let mut cluster = with_queues();
    cluster.alarms = vec![0];
    let world = World::new(cluster, []);
    let ran = Box::pin(execute(
        world,
        &plan,
        confirmed(&plan),
        |_| false,
        |_, _| {},
    ))
    .await;
    assert!(
        ran.outcome.to_string().contains("would block the copies"),
        "{}",
        ran.outcome
    );
}

/// The queue has forty messages, and ten are shown.
#[rstest]
#[case::no_limit("4.0.5", "{}", true)]
#[case::room_for_ten("4.0.5", r#"{"x-max-length":50,"x-overflow":"reject-publish"}"#, true)]
#[case::room_for_nine("4.0.5", r#"{"x-max-length":49,"x-overflow":"reject-publish"}"#, false)]
#[case::a_full_ring_takes_them_back("4.0.5", r#"{"x-max-length":40}"#, true)]
#[case::above_its_limit("4.0.5", r#"{"x-max-length":39}"#, false)]
#[case::too_many_bytes("4.0.5", r#"{"x-max-length-bytes":1}"#, false)]
#[case::no_delivery_limit("3.10.8", r#"{"x-max-length":39}"#, true)]
#[case::minus_one_is_no_limit("4.0.5", r#"{"x-max-length":39,"x-delivery-limit":-1}"#, true)]
#[case::but_was_the_lowest("3.10.8", r#"{"x-max-length":39,"x-delivery-limit":-1}"#, false)]
#[case::looks_do_not_count("4.3.6", r#"{"x-max-length":39}"#, true)]
fn a_look_needs_room_for_copies_if_it_counts_as_a_delivery(
    #[case] version: &'static str,
    #[case] arguments: &str,
    #[case] is_allowed: bool,
) {
    let mut cluster = with_queues();
    cluster.version = version.into();
    let look = Action::QueueLook {
        vhost: VhostName::new("/"),
        queue: QueueName::new("paid"),
        limit: 10,
        from: Start::Last,
        filter: None,
    };
    match with_arguments(&cluster, &look, arguments) {
        Ok(_) => assert!(is_allowed),
        Err(refusal) => assert!(
            !is_allowed && refusal.reason.contains("last delivery"),
            "{refusal}"
        ),
    }
}

/// One of them may be past a limit that was lowered since.
#[rstest]
fn a_look_needs_room_for_copies_if_messages_may_have_been_returned(
    #[values(Some(3), None)] returned: Option<u64>,
) {
    let mut cluster = with_queues();
    cluster.version = "4.3.6".into();
    let look = Action::QueueLook {
        vhost: VhostName::new("/"),
        queue: QueueName::new("paid"),
        limit: 10,
        from: Start::Last,
        filter: None,
    };
    assert!(with_returned(&cluster, &look, "{}", returned).is_ok());
    let refusal = with_returned(&cluster, &look, r#"{"x-max-length":39}"#, returned).unwrap_err();
    assert!(refusal.reason.contains("last delivery"), "{refusal}");
}

/// Thirty of forty were to be moved, and the connection broke before any report.
async fn broken_move() -> Ran {
    let plan = moving(&shift("paid", "empty", 30), "{}").unwrap();
    let world = World::new(with_queues(), [Act::new(None, Reply::Lost)]);
    Box::pin(execute(
        world,
        &plan,
        confirmed(&plan),
        |_| false,
        |_, _| {},
    ))
    .await
}

#[rstest]
#[case::some_have_left(28, Some(18))]
#[case::none_has_left(40, Some(30))]
#[case::all_have_left(10, None)]
#[tokio::test(start_paused = true)]
async fn a_resumed_move_takes_only_the_rest(#[case] has: u64, #[case] rest: Option<u64>) {
    let ran = broken_move().await;
    let mut cluster = with_queues();
    cluster
        .queues
        .iter_mut()
        .find(|it| it.name == "paid")
        .unwrap()
        .messages = has;
    let resumed = resume(World::new(cluster, [Act::works()]), &ran.state, &ran.id).await;
    assert_eq!(resumed.outcome, RunOutcome::Done);
    let line =
        rest.map(|rest| format!("rmqtop run queue-move paid --to empty --vhost / --limit {rest}"));
    assert_eq!(resumed.world.sent, Vec::from_iter(line));
}

#[tokio::test(start_paused = true)]
async fn messages_are_not_moved_during_an_alarm_nor_to_a_queue_that_is_gone() {
    let action = shift("paid", "empty", 30);
    let (mut alarmed, mut gone) = (with_queues(), with_queues());
    alarmed.alarms = vec![0];
    gone.queues.pop();
    for (cluster, why) in [
        (alarmed, "would block the copies"),
        (gone, "has no queue empty"),
    ] {
        let refusal = with_arguments(&cluster, &action, "{}").unwrap_err();
        assert!(refusal.reason.contains(why), "{refusal}");
        let ran = broken_move().await;
        let resumed = resume(World::new(cluster, []), &ran.state, &ran.id).await;
        assert!(
            resumed.outcome.to_string().contains(why),
            "{}",
            resumed.outcome
        );
        assert!(resumed.world.sent.is_empty());
    }
}
