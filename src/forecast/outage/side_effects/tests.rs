//! The side effects for single queues and links. `tests/conservation` asks a real cluster the same.

use super::{Disturbance, Held, Precaution, Risk, SideEffects};
use crate::outage::disruption::Disruption;
use crate::outage::disruption::Disruption::{Drain, Erase, Start, Stop, StopLink};
use rmqtop_model::{
    BrokerLink, ExposedClient, ExposedQueue, ExposedSubscription, Exposure, LinkReport, Model,
    Moment, NodeName, QueueFacts, QueueFigures, QueueName, QueueReport, QueueType, VhostName,
};
use rstest::rstest;
use serde_json::{Value, json};
use std::time::Duration;

fn now() -> Moment {
    Moment::new(Duration::ZERO, jiff::Timestamp::UNIX_EPOCH)
}

fn node(number: u8) -> NodeName {
    NodeName::parse(&format!("rabbit@mq{number}")).unwrap()
}

/// A durable classic queue on the first member, with 90 ready and 10 unacknowledged messages.
fn queue(arguments: Value) -> ExposedQueue {
    let report = QueueReport {
        facts: QueueFacts {
            vhost: VhostName::new("/"),
            queue_type: Some(QueueType::Classic),
            leader: Some(node(1)),
            durable: Some(true),
            ..QueueFacts::default()
        },
        figures: QueueFigures {
            messages: Some(100),
            ready: Some(90),
            unacknowledged: Some(10),
            ..QueueFigures::default()
        },
        arguments: serde_json::from_value(arguments).unwrap(),
        ..QueueReport::default()
    };
    ExposedQueue {
        report,
        ..ExposedQueue::default()
    }
}

fn auto_delete(change: fn(&mut ExposedQueue)) -> ExposedQueue {
    let mut queue = queue(json!({}));
    queue.report.auto_delete = Some(true);
    change(&mut queue);
    queue
}

fn effects(
    queue: ExposedQueue,
    consumers: Option<&[u8]>,
    disruptions: Vec<Disruption>,
) -> SideEffects {
    let id = (VhostName::new("/"), QueueName::new("orders"));
    let consumer = |on: &u8| ExposedSubscription {
        ends_on_failover: false,
        client: ExposedClient {
            node: Some(node(*on)),
            ..ExposedClient::default()
        },
        acknowledges: true,
    };
    let exposure = Exposure {
        consumers: consumers.map(|all| [(id.clone(), all.iter().map(consumer).collect())].into()),
        queues: [(id, queue)].into(),
        ..Exposure::default()
    };
    let disturbance = Disturbance {
        disruptions,
        awaits_mirrors: false,
    };
    super::predict(&Model::default(), &disturbance, &exposure, now())
}

fn lost(effects: &SideEffects) -> Vec<Option<u64>> {
    effects.outcome.losses().map(|it| it.count).collect()
}

#[rstest]
#[case::last_consumer(auto_delete(|_| ()), Some(&[3][..]), Drain(node(3)), Some(100))]
#[case::another_consumer_stays(auto_delete(|_| ()), Some(&[2, 3][..]), Stop(node(3)), None)]
#[case::unknown_consumers(auto_delete(|_| ()), None, Stop(node(3)), Some(100))]
#[case::short_expiry(queue(json!({"x-expires": 1000})), Some(&[3][..]), Stop(node(1)), Some(100))]
#[case::returns_overflow(queue(json!({"x-max-length": 90})), Some(&[3][..]), Drain(node(3)), Some(10))]
#[case::returns_are_kept(queue(json!({"x-max-length": 10, "x-overflow": "reject-publish"})), Some(&[3][..]), Stop(node(3)), None)]
#[case::restart_trims(queue(json!({"x-max-length": 10, "x-overflow": "reject-publish"})), Some(&[3][..]), Stop(node(1)), Some(90))]
fn waiting_persistent_messages_are_a_loss(
    #[case] queue: ExposedQueue,
    #[case] consumers: Option<&[u8]>,
    #[case] disruption: Disruption,
    #[case] expected: Option<u64>,
) {
    assert_eq!(
        lost(&effects(queue, consumers, vec![disruption])),
        Vec::from_iter(expected.map(Some))
    );
}

#[test]
fn no_policy_is_advised_against_the_limit_of_an_argument() {
    let effects = effects(
        queue(json!({"x-max-length": 90})),
        Some(&[3]),
        vec![Drain(node(3))],
    );
    assert_eq!(effects.remedies, [Precaution::Consume].into());
    let orders = (VhostName::new("/"), QueueName::new("orders"));
    assert_eq!(effects.movable, Some((90, orders)));
}

#[rstest]
#[case::transient(auto_delete(|it| it.transient = 100), Risk::Temporary)]
#[case::uncounted(auto_delete(|it| it.report.figures = QueueFigures::default()), Risk::Temporary)]
#[case::exclusive(auto_delete(|it| it.report.facts.exclusive = Some(true)), Risk::Temporary)]
#[case::in_flight(auto_delete(|it| (it.report.figures.ready, it.report.acknowledged) = (Some(0), Some(5.0))), Risk::Temporary)]
#[case::long_expiry(queue(json!({"x-expires": 840_000})), Risk::Expiry)]
#[case::distant_expiry(queue(json!({"x-expires": 1_800_000})), Risk::DistantExpiry)]
#[case::ttl(queue(json!({"x-message-ttl": 60_000})), Risk::Unconsumed)]
fn the_rest_is_only_named(#[case] queue: ExposedQueue, #[case] risk: Risk) {
    let effects = effects(queue, Some(&[3]), vec![Stop(node(3))]);
    assert_eq!(lost(&effects), []);
    assert_eq!(effects.risks, [(risk, ["orders".to_owned()].into())].into());
}

fn changed(change: fn(&mut ExposedQueue)) -> ExposedQueue {
    let mut queue = queue(json!({}));
    change(&mut queue);
    queue
}

fn non_durable(messages: u64, ready: u64) -> ExposedQueue {
    let mut queue = changed(|queue| queue.report.facts.durable = Some(false));
    queue.report.figures.messages = Some(messages);
    queue.report.figures.ready = Some(ready);
    queue
}

#[rstest]
#[case::all_persistent(changed(|_| ()), None)]
#[case::some_transient(changed(|queue| queue.transient = 30), Some((Held::Transient, 30)))]
#[case::just_filled(changed(|queue| queue.unsampled = 100), Some((Held::Unsampled, 100)))]
#[case::empty_temporary(non_durable(0, 0), None)]
#[case::one_waits(non_durable(1, 1), Some((Held::Backlog, 1)))]
#[case::a_few_in_hand(non_durable(3, 0), Some((Held::Passing, 3)))]
#[case::many_in_hand(non_durable(300, 0), Some((Held::Backlog, 300)))]
fn a_stop_counts_only_what_does_not_outlast_it(
    #[case] queue: ExposedQueue,
    #[case] expected: Option<(Held, u64)>,
) {
    let effects = effects(queue, Some(&[3]), vec![Stop(node(1))]);
    let held: Vec<_> = effects
        .held
        .iter()
        .map(|(how, queues)| (*how, queues[0].0))
        .collect();
    assert_eq!(held, Vec::from_iter(expected));
}

#[rstest]
#[case(vec![Stop(node(1)), Start(node(1))], 1)]
#[case(vec![Stop(node(2))], 1)]
#[case::join(vec![], 1)]
#[case(vec![Stop(node(1))], 0)]
#[case(vec![Stop(node(1)), Erase(node(1)), Start(node(1))], 0)]
fn a_queue_is_missed_unless_the_plan_explains_it(
    #[case] disruptions: Vec<Disruption>,
    #[case] missed: usize,
) {
    let census = effects(queue(json!({})), Some(&[3]), disruptions).census;
    assert_eq!(census.compare(&[]).gone.len(), missed);
}

#[rstest]
#[case("running", |it| StopLink(Box::new(it)), 1)]
#[case("terminated", |it| StopLink(Box::new(it)), 0)]
#[case("blocked", |_| Stop(node(1)), 1)]
#[case("running", |_| Stop(node(1)), 0)]
#[case("blocked", |_| Stop(node(2)), 0)]
fn a_remote_backlog_is_presumed_only_with_a_reason(
    #[case] state: &str,
    #[case] disrupt: fn(BrokerLink) -> Disruption,
    #[case] losses: usize,
) {
    let link = json!({"kind": "shovel", "name": "relay", "node": node(1), "state": state, "buffered_exchange": "events"});
    let link: BrokerLink = serde_json::from_value(link).unwrap();
    let (mut model, now) = (Model::default(), now());
    model.links.succeed(
        LinkReport {
            links: vec![link.clone()],
            ..LinkReport::default()
        },
        now,
    );
    let disturbance = Disturbance {
        disruptions: vec![disrupt(link)],
        awaits_mirrors: false,
    };
    assert_eq!(
        lost(&super::predict(
            &model,
            &disturbance,
            &Exposure::default(),
            now
        ))
        .len(),
        losses
    );
}
