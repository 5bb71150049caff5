//! The model's answers for small virtual hosts. `tests/conservation` asks a real broker the same.

use super::Fate::{DeadLettered, Dropped, Rejected, Unknown};
use super::replay::{Audience, Route, Undeliverable};
use super::room::{NoRoom, Room, Size};
use super::{Fate, Outcome};
use crate::policies::in_force::Policies;
use crate::policies::losses::{PolicyChange, PolicyOutcome};
use crate::routing::detour::NameAsKey;
use crate::routing::routes::Routes;
use crate::routing::topology::{Load, Queue, Topology};
use rmqtop_model::QueueType::{Classic, Quorum, Stream};
use rmqtop_model::queues::retention::merged;
use rmqtop_model::{
    BindingRow, Bound, ExchangeRow, Keys, Policy, PolicyName, PolicyRule, QueueFacts, QueueFigures,
    QueueName, QueueRow, QueueType, Settings, Shown, Support, VhostName,
};
use rstest::rstest;
use serde_json::{Map, Value, json};

const SERIES: Option<(u16, u16)> = Some((4, 0));
/// The size of every message.
const BYTES: u64 = 1000;

fn keys(value: Value) -> Keys {
    serde_json::from_value(value).unwrap()
}

fn load(messages: u64) -> Load {
    Load {
        messages: Some(messages),
        bytes: Some(messages * BYTES),
    }
}

fn queue(name: &str, kind: QueueType, ready: u64, arguments: Value) -> Queue {
    let arguments = keys(arguments);
    let settings = Settings::of(Some(&kind), &arguments, &Keys::new(), SERIES);
    let facts = QueueFacts {
        vhost: VhostName::new("/"),
        queue_type: Some(kind),
        ..QueueFacts::default()
    };
    let figures = QueueFigures {
        messages: Some(ready),
        ready: Some(ready),
        unacknowledged: Some(0),
        consumers: Some(0),
        bytes: Some(ready * BYTES),
        ..QueueFigures::default()
    };
    Queue {
        row: QueueRow::new(QueueName::new(name), facts).counted(figures),
        settings,
        auto_delete: Some(false),
        returned: Some(0),
        arguments,
        imposed: Keys::new(),
    }
}

/// Each binding is the exchange, which is named after its type, the key and the queue.
fn vhost(queues: impl IntoIterator<Item = Queue>, bindings: &[(&str, &str, &str)]) -> Topology {
    let exchanges = ["direct", "fanout", "topic"].map(|kind| ExchangeRow {
        name: kind.to_owned(),
        kind: kind.to_owned(),
        ..ExchangeRow::default()
    });
    let binding = |(source, key, to): &(&str, &str, &str)| BindingRow {
        source: (*source).to_owned(),
        to: Bound::Queue(QueueName::new(to)),
        key: (*key).to_owned(),
        arguments: Keys::new(),
    };
    let bindings: Vec<_> = bindings.iter().map(binding).collect();
    let queues = queues.into_iter().map(|it| (it.name().clone(), it));
    Topology {
        queues: queues.collect(),
        routes: Some(Routes::new(&exchanges, &bindings, |_| Keys::new())),
        series: SERIES,
    }
}

fn named<'a>(topology: &'a Topology, name: &str) -> &'a Queue {
    topology.queue(&QueueName::new(name)).unwrap()
}

/// The messages that do not stay in a queue.
fn departures(outcome: &Outcome) -> Vec<(&str, Fate, u64)> {
    let shares = outcome.0.iter().filter(|it| it.key.is_some());
    let shares = shares.filter(|it| it.fate != Fate::Kept);
    shares
        .map(|it| (it.queue.0.raw(), it.fate, it.count.unwrap()))
        .collect()
}

/// Ten messages are moved to `to`, which has five. `spill` has room for two, `park` for any number.
#[rstest]
#[case::no_limit(Classic, json!({}), &[])]
#[case::an_exact_fit(Classic, json!({"x-max-length": 15}), &[])]
#[case::one_too_many(Classic, json!({"x-max-length": 14}), &[("to", Dropped, 1)])]
#[case::too_many_bytes(Classic, json!({"x-max-length-bytes": 14_999}), &[("to", Unknown, 15)])]
#[case::rejected(Classic, json!({"x-max-length": 2, "x-overflow": "reject-publish"}), &[("to", Rejected, 10)])]
#[case::a_mode_that_quorum_queues_lack(Quorum, json!({"x-max-length": 5, "x-overflow": "reject-publish-dlx"}), &[("to", Dropped, 10)])]
#[case::a_long_ttl(Classic, json!({"x-message-ttl": 3_600_000}), &[])]
#[case::a_short_ttl(Classic, json!({"x-message-ttl": 50}), &[("to", Dropped, 10)])]
#[case::a_queue_that_expires(Classic, json!({"x-expires": 1000}), &[("to", Dropped, 10)])]
#[case::a_small_stream(Stream, json!({"x-max-length-bytes": 9999}), &[("to", Unknown, 15)])]
#[case::dead_lettered(Classic, json!({"x-max-length": 5, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "park"}), &[("to", DeadLettered, 10)])]
#[case::into_a_full_queue(Classic, json!({"x-max-length": 5, "x-dead-letter-exchange": "fanout"}), &[("to", DeadLettered, 10), ("spill", Dropped, 8)])]
#[case::no_such_exchange(Classic, json!({"x-max-length": 5, "x-dead-letter-exchange": "gone"}), &[("to", Dropped, 10)])]
#[case::only_some_keys_are_routed(Classic, json!({"x-max-length": 5, "x-dead-letter-exchange": "direct"}), &[("to", Unknown, 10)])]
#[case::a_cycle(Classic, json!({"x-message-ttl": 50, "x-dead-letter-exchange": ""}), &[("to", Dropped, 10)])]
fn a_move_meets_the_limits_of_its_target(
    #[case] kind: QueueType,
    #[case] arguments: Value,
    #[case] expected: &[(&str, Fate, u64)],
) {
    let queues = [
        queue("to", kind, 5, arguments),
        queue("spill", Classic, 0, json!({"x-max-length": 2})),
        queue("park", Classic, 0, json!({})),
    ];
    let topology = vhost(queues, &[("fanout", "", "spill"), ("direct", "k", "park")]);
    let outcome = topology.move_into(named(&topology, "to"), load(10));
    assert_eq!(departures(&outcome), expected);
}

#[test]
fn a_queue_that_was_not_counted_is_not_taken_as_empty() {
    let mut to = queue("to", Classic, 0, json!({"x-max-length": 100}));
    to.row.count(QueueFigures::default());
    let outcome = Topology::default().move_into(&to, load(1));
    let loss = outcome.losses().next().unwrap();
    assert_eq!((loss.fate, loss.count), (Unknown, None));
}

#[rstest]
#[case::the_policy_is_lower(json!({"x-max-length": 9}), json!({"max-length": 5}), json!({}), 5)]
#[case::the_argument_is_lower(json!({"x-max-length": 3}), json!({"max-length": 5}), json!({}), 3)]
#[case::the_operator_is_lower(json!({}), json!({"max-length": 5}), json!({"max-length": 2}), 2)]
#[case::the_operator_is_higher(json!({}), json!({"max-length": 5}), json!({"max-length": 7}), 5)]
fn the_lowest_limit_counts(
    #[case] arguments: Value,
    #[case] policy: Value,
    #[case] operator: Value,
    #[case] most: u64,
) {
    let policies = merged(&keys(policy), &keys(operator));
    let settings = Settings::of(Some(&Classic), &keys(arguments), &policies, SERIES);
    assert_eq!(settings.max_length, Some(most));
}

#[rstest]
#[case((3, 10), None)]
#[case((4, 0), Some(20))]
#[case((4, 3), None)]
fn a_look_uses_up_deliveries_on_some_releases(
    #[case] series: (u16, u16),
    #[case] limit: Option<u64>,
) {
    let settings = Settings::of(Some(&Quorum), &Keys::new(), &Keys::new(), Some(series));
    assert_eq!(settings.requeue_limit(), limit);
}

fn policy(name: &str, pattern: &str, priority: i64, definition: &Value) -> Policy {
    Policy {
        vhost: VhostName::new("/"),
        name: Shown::new(name),
        pattern: Shown::new(pattern),
        apply_to: Some(Shown::new("queues")),
        priority: Some(priority),
        definition: Shown::new(&definition.to_string()),
    }
}

/// The outcome if the policy `high`, which is in force on `orders`, becomes `new`.
fn changed(orders: &Queue, (low, high): (&Value, &Value), new: Option<Policy>) -> PolicyOutcome {
    let all = [
        policy("low", r"^(?!amq\.)", 0, low),
        policy("high", "^orders$", 9, high),
    ];
    let before = &Policies::of(&all, &VhostName::new("/"), Support::default());
    let name = &PolicyName(Shown::new("high"));
    let topology = vhost([orders.under(before.named(name), SERIES)], &[]);
    let rule = new.map(|it| PolicyRule::of(&it).unwrap());
    let rule = rule.as_ref();
    PolicyChange { before, name, rule }.outcome(&topology)
}

#[test]
fn only_a_limit_that_the_operator_wrote_is_intended() {
    let orders = queue("orders", Classic, 100, json!({}));
    let (tight, ample) = (json!({"max-length": 1}), json!({"max-length": 1000}));
    let lost = [("orders", Dropped, 99)];

    let cleared = changed(&orders, (&tight, &ample), None);
    assert_eq!(departures(&cleared.side_effects), lost);
    let narrowed = Some(policy("high", "^other$", 9, &ample));
    let narrowed = changed(&orders, (&tight, &ample), narrowed);
    assert_eq!(departures(&narrowed.side_effects), lost);

    let written = Some(policy("high", "^orders$", 9, &tight));
    let written = changed(&orders, (&ample, &ample), written);
    assert_eq!(departures(&written.intended), lost);
    assert_eq!(departures(&written.side_effects), []);
}

#[test]
fn a_first_ttl_sends_no_waiting_message_to_a_full_dead_letter_queue() {
    let orders = queue(
        "orders",
        Classic,
        50,
        json!({"x-dead-letter-exchange": "fanout"}),
    );
    let dead = queue("dead", Classic, 0, json!({"x-max-length": 5}));
    let topology = vhost([orders, dead], &[("fanout", "", "dead")]);
    let before = &Policies::of(&[], &VhostName::new("/"), Support::default());
    let rule = PolicyRule::of(&policy(
        "brief",
        "^orders$",
        0,
        &json!({"message-ttl": 1000}),
    ))
    .unwrap();
    let (name, rule) = (&rule.name, Some(&rule));
    let outcome = PolicyChange { before, name, rule }.outcome(&topology);
    assert_eq!(departures(&outcome.side_effects), []);
    let warnings: Vec<&str> = outcome
        .side_effects
        .0
        .iter()
        .map(|it| it.cause.as_str())
        .collect();
    assert_eq!(
        warnings,
        ["from then on, dead may drop what expires in orders"]
    );
}

#[rstest]
#[case(1000, true)]
#[case(30, false)]
#[case(20, false)]
fn a_lower_argument_overrides_a_policy(#[case] limit: u64, #[case] is_overridden: bool) {
    let orders = queue("orders", Quorum, 10, json!({"x-max-length": 30}));
    let new = policy("high", "^orders$", 9, &json!({ "max-length": limit }));
    let old = json!({"message-ttl": 1000});
    let outcome = changed(&orders, (&old, &old), Some(new));
    assert_eq!(outcome.overridden.contains_key("max-length"), is_overridden);
}

#[rstest]
#[case(1001, false)]
#[case(999, true)]
fn only_a_lower_limit_needs_a_new_count(#[case] limit: u64, #[case] waits: bool) {
    let orders = queue("orders", Quorum, 10, json!({}));
    let new = policy("high", "^orders$", 9, &json!({ "max-length": limit }));
    let outcome = changed(
        &orders,
        (&json!({}), &json!({"max-length": 1000})),
        Some(new),
    );
    assert_eq!(outcome.rests_on_statistics, waits);
}

/// A limit of one message takes over, which rejects what exceeds it.
#[rstest]
#[case::the_limit_comes_first(Classic, json!({}), "drop-head", true)]
#[case::it_rejected_before(Classic, json!({}), "reject-publish", false)]
#[case::its_argument_wins(Classic, json!({"x-overflow": "drop-head"}), "reject-publish", true)]
#[case::the_policy_wins(Quorum, json!({"x-overflow": "drop-head"}), "drop-head", false)]
fn only_a_queue_that_rejects_in_time_keeps_its_excess(
    #[case] kind: QueueType,
    #[case] arguments: Value,
    #[case] before: &str,
    #[case] drops: bool,
) {
    let orders = queue("orders", kind, 100, arguments);
    let low = json!({"max-length": 1, "overflow": "reject-publish"});
    let high = json!({"max-length": 1000, "overflow": before});
    let cleared = changed(&orders, (&low, &high), None);
    let expected = Vec::from_iter(drops.then_some(("orders", Dropped, 99)));
    assert_eq!(departures(&cleared.side_effects), expected);
}

#[test]
fn held_dead_letters_go_with_a_purge_or_with_their_strategy() {
    let mut orders = queue("orders", Quorum, 1, json!({}));
    let figures = QueueFigures {
        messages: Some(38),
        ..orders.row.figures()
    };
    orders.row.count(figures);
    assert_eq!(orders.contents().purgeable(Some((4, 2))), Some(1));
    assert_eq!(orders.contents().purgeable(Some((4, 3))), Some(38));
    let holding = json!({
        "dead-letter-exchange": "gone",
        "dead-letter-strategy": "at-least-once",
        "overflow": "reject-publish",
    });
    let cleared = changed(&orders, (&json!({"max-length": 1000}), &holding), None);
    assert_eq!(departures(&cleared.side_effects), [("orders", Dropped, 37)]);
}

/// `work` dead-letters into `dead`; `audit` gets what `work` gets, and has room for two more.
fn with_dead_letters() -> Topology {
    let to_dead = json!({"x-dead-letter-exchange": "fanout"});
    let queues = [
        queue("work", Classic, 0, to_dead),
        queue("audit", Classic, 8, json!({"x-max-length": 10})),
        queue("dead", Classic, 30, json!({})),
    ];
    let bindings = [
        ("fanout", "", "dead"),
        ("topic", "eu.*", "work"),
        ("topic", "#", "audit"),
    ];
    vhost(queues, &bindings)
}

#[test]
fn a_replay_fills_every_queue_that_is_bound_beside_its_own() {
    let topology = with_dead_letters();
    let origins = topology.origins(&[QueueName::new("dead")]);
    assert_eq!(origins, [named(&topology, "work")]);
    let replayed = |audience| topology.replay(origins[0], load(30), audience);
    assert_eq!(
        departures(&replayed(Audience::Bound)),
        [("audit", Dropped, 28)]
    );
    assert_eq!(departures(&replayed(Audience::Own)), []);
}

#[test]
fn a_letter_is_sent_only_where_its_own_queue_gets_it() {
    let (topology, work) = (with_dead_letters(), QueueName::new("work"));
    let route = |exchange, key: &str| {
        topology.route_back(&work, (exchange, &[key.to_owned()]), &Map::new())
    };
    let both = vec![QueueName::new("audit"), work.clone()];
    assert_eq!(route("topic", "eu.1"), Ok(Route::Original(both)));
    let by_bcc = Err(Undeliverable::NoRoute(work.clone()));
    assert_eq!(route("topic", "us.1"), by_bcc);
    assert_eq!(route("", "audit"), Ok(Route::Alone));
    assert!(topology.is_unused_key("us.1") && !topology.is_unused_key("audit"));
    assert!(!Topology::default().is_unused_key("us.1"));
}

#[rstest]
#[case::neither_is_routed(&[], NameAsKey::Harmless)]
#[case::only_the_key(&[("direct", "k", "one")], NameAsKey::Harmless)]
#[case::only_the_name(&[("direct", "to", "one")], NameAsKey::Needed)]
#[case::both_to_one_queue(&[("direct", "k", "one"), ("direct", "to", "one")], NameAsKey::Harmless)]
#[case::each_to_its_own(&[("direct", "k", "one"), ("direct", "to", "two")], NameAsKey::Duplicates)]
fn a_moved_message_can_still_be_dead_lettered_once(
    #[case] bindings: &[(&str, &str, &str)],
    #[case] expected: NameAsKey,
) {
    let queues = [
        queue(
            "to",
            Classic,
            0,
            json!({"x-dead-letter-exchange": "direct"}),
        ),
        queue("one", Classic, 0, json!({})),
        queue("two", Classic, 0, json!({})),
    ];
    let topology = vhost(queues, bindings);
    assert_eq!(topology.name_as_key(&QueueName::new("to"), "k"), expected);
}

#[test]
fn the_room_of_a_queue_shrinks_with_our_messages_and_with_those_of_others() {
    let to = queue("to", Classic, 1, json!({"x-max-length-bytes": 4000}));
    let size = Size {
        body: BYTES,
        properties: 50,
    };
    let mut room = Room::of(&to);
    room.add(&to, size);
    room.add(&to, size);
    assert_eq!(room.fits(&to, size), Ok(()));
    room.recount(&to, 4);
    assert!(matches!(room.fits(&to, size), Err(NoRoom::Bytes { .. })));
    room.recount(&to, 0);
    assert_eq!(room.fits(&to, size), Ok(()));
}

/// `work` has five messages, and a client that consumes or polls. `retry` has ten, which expire into it.
/// Nobody is known to read `stale`.
#[rstest]
#[case::no_limit(json!({}), &[], "of their own")]
#[case::a_ttl(json!({"x-message-ttl": 600_000}), &[("work", Unknown, 5)], "those in work")]
#[case::a_long_ttl(json!({"x-message-ttl": 7_200_000}), &[], "those in work")]
#[case::dead_lettered(json!({"x-message-ttl": 50, "x-dead-letter-exchange": "fanout"}), &[], "those in work")]
#[case::filled_by_retries(json!({"x-max-length": 12}), &[("work", Dropped, 3)], "of their own")]
#[case::expires_soon(json!({"x-expires": 600_000}), &[("work", Dropped, 5)], "are lost: work")]
#[case::expires_late(json!({"x-expires": 7_200_000}), &[], "deletes work")]
fn a_pause_of_the_clients(
    #[case] arguments: Value,
    #[case] lost: &[(&str, Fate, u64)],
    #[case] risk: &str,
    #[values(false, true)] is_polled: bool,
) {
    let mut work = queue("work", Classic, 5, arguments);
    work.row = work.row.clone().counted(QueueFigures {
        consumers: Some(u64::from(!is_polled)),
        deliveries: is_polled.then_some(1),
        ..work.row.figures()
    });
    let delay = json!({"x-message-ttl": 50, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "work"});
    let queues = [
        work,
        queue("retry", Classic, 10, delay),
        queue("stale", Classic, 7, json!({"x-message-ttl": 50})),
        queue("park", Classic, 0, json!({})),
    ];
    let topology = vhost(queues, &[("fanout", "", "park")]);
    assert_eq!(departures(&topology.lost_in_a_pause()), lost);
    let (unread, risks): (Vec<_>, Vec<_>) = topology
        .risks_of_a_pause()
        .into_iter()
        .partition(|it| it.contains("if a client polls"));
    let (unread, risks) = (unread.join("\n"), risks.join("\n"));
    assert!(risks.contains(risk) && !risks.contains("stale"), "{risks}");
    assert!(
        unread.contains("stale") && !unread.contains("work"),
        "{unread}"
    );
}

/// Nothing is lost within an hour as far as the queues tell, but what waits in `delay` can be due any moment.
#[rstest]
#[case::own_ttls("x-max-length", json!({"x-dead-letter-exchange": "fanout"}), true)]
#[case::bytes("x-max-length-bytes", json!({"x-dead-letter-exchange": "fanout"}), true)]
#[case::a_long_ttl("x-max-length", json!({"x-message-ttl": 7_200_000, "x-dead-letter-exchange": "fanout"}), true)]
#[case::own_keys("x-max-length", json!({"x-dead-letter-exchange": ""}), true)]
#[case::elsewhere("x-max-length", json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "park"}), false)]
#[case::no_dead_letters("x-max-length", json!({}), false)]
#[case::no_limit("x-max-priority", json!({"x-dead-letter-exchange": "fanout"}), false)]
fn a_pause_names_the_limits_that_dead_letters_can_exceed(
    #[case] limit: &str,
    #[case] delay: Value,
    #[case] is_named: bool,
) {
    let work = queue("work", Classic, 0, json!({limit: 5}));
    let queues = [work, queue("delay", Classic, 10, delay)];
    let risks = vhost(queues, &[("fanout", "", "work")]).risks_of_a_pause();
    let found = risks.iter().any(|it| it.contains("length limit of work"));
    assert_eq!(found, is_named, "{risks:?}");
}
