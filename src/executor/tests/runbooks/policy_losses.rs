//! Which queues a policy reaches on each release, and what it costs those that hold nothing yet.

use rmqtop_model::QueueType::{Classic, Quorum, Stream};
use rmqtop_model::{Definition, Moment, PolicyRule, QueueType, Subject, Support, VhostName};
use rmqtop_runbooks::Action;
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::cluster::policies::rule;
use rstest::rstest;

const NOW: Moment = Moment::ORIGIN;

fn with_orders(version: &str, kind: QueueType, messages: u64) -> Cluster {
    let mut cluster = Cluster::healthy().with_queue("orders", kind, &[0]);
    (cluster.version, cluster.khepri) = (version.to_owned(), Some(false));
    for queue in &mut cluster.queues {
        queue.messages = messages;
    }
    cluster
}

fn effects(cluster: &Cluster, action: &Action) -> String {
    let mut model = cluster.surveyed(NOW);
    model.apply(cluster.look_into(&Subject::Vhost(VhostName::new("/")), NOW));
    let (plan, _) = crate::policy::accepting(action, &model);
    plan.blast_radius().join("\n")
}

fn set(definition: &str) -> Action {
    Action::PolicySet {
        rule: rule("own", "^orders", 9, definition),
        operator: None,
    }
}

#[rstest]
#[case("3.8.2", Quorum, "ha-mode", true)]
#[case("3.8.9", Quorum, "delivery-limit", true)]
#[case("3.8.9", Quorum, "overflow", false)]
#[case("3.8.9", Quorum, "expires", false)]
#[case("3.8.9", Classic, "delivery-limit", true)]
#[case("3.8.12", Quorum, "expires", true)]
#[case("3.8.12", Quorum, "federation-upstream", false)]
#[case("3.8.13", Quorum, "federation-upstream", true)]
#[case("3.8.35", Quorum, "message-ttl", false)]
#[case("3.8.35", Quorum, "ha-mode", false)]
#[case("3.8.35", Classic, "delivery-limit", true)]
#[case("3.9.29", Classic, "delivery-limit", true)]
#[case("3.9.29", Classic, "max-age", false)]
#[case("3.9.29", Classic, "queue-leader-locator", false)]
#[case("3.9.29", Quorum, "message-ttl", false)]
#[case("3.9.29", Quorum, "queue-leader-locator", false)]
#[case("3.9.29", Stream, "delivery-limit", false)]
#[case("3.10.0", Classic, "delivery-limit", false)]
#[case("3.10.0", Quorum, "message-ttl", true)]
#[case("3.10.0", Quorum, "queue-leader-locator", true)]
fn a_policy_applies_by_the_rules_of_its_release(
    #[case] version: &str,
    #[case] kind: QueueType,
    #[case] key: &str,
    #[case] applies: bool,
) {
    let model = with_orders(version, Classic, 0).model(NOW);
    let definition = Definition::parse(&format!(r#"{{"{key}":1}}"#)).unwrap();
    assert_eq!(
        definition.suits(Some(&kind), Support::of(&model, NOW)),
        applies
    );
}

#[rstest]
#[case("3.8.9", true)]
#[case("3.9.9", true)]
#[case("3.10.8", false)]
fn a_delivery_limit_spares_classic_queues_only_from_3_10(
    #[case] version: &str,
    #[case] drops: bool,
) {
    let action = set(r#"{"max-length":10,"delivery-limit":5}"#);
    let said = effects(&with_orders(version, Classic, 500), &action);
    assert_eq!(
        said.contains("490 messages will be dropped"),
        drops,
        "{said}"
    );
}

#[test]
fn a_ttl_takes_the_whole_policy_from_a_quorum_queue_of_3_9() {
    let dead_letters = rule("own", "^orders", 9, r#"{"dead-letter-exchange":"dead"}"#);
    let cluster = with_orders("3.9.9", Quorum, 5).with_policy(dead_letters);
    let said = effects(
        &cluster,
        &set(r#"{"dead-letter-exchange":"dead","message-ttl":60000}"#),
    );
    assert!(said.contains("1 queue loses dead-lettering"), "{said}");
}

#[rstest]
#[case::empty(0, None, "will be deleted with its bindings")]
#[case::lowered(0, Some(r#"{"expires":3600000}"#), "will be deleted with its bindings")]
#[case::filled(
    20,
    None,
    "20 messages will be dropped from orders: it has no consumer, and is deleted with its bindings"
)]
fn a_queue_that_begins_to_expire_goes_with_its_bindings(
    #[case] messages: u64,
    #[case] before: Option<&str>,
    #[case] effect: &str,
) {
    let mut cluster = with_orders("3.10.8", Classic, messages);
    cluster
        .policies
        .extend(before.map(|keys| rule("own", "^orders", 9, keys)));
    let said = effects(&cluster, &set(r#"{"expires":10000}"#));
    assert!(said.contains(effect), "{said}");
}

#[test]
fn an_expiry_that_takes_over_is_named() {
    let own = rule("own", "^orders", 9, r#"{"max-length":1000}"#);
    let cluster = with_orders("3.10.8", Classic, 0)
        .with_policy(rule("all", "^", 0, r#"{"expires":10000}"#))
        .with_policy(own.clone());
    let PolicyRule { vhost, name, .. } = own;
    let said = effects(
        &cluster,
        &Action::PolicyClear {
            vhost,
            name,
            operator: None,
        },
    );
    assert!(said.contains("will be deleted with its bindings"), "{said}");
}

#[test]
fn a_longer_expiry_is_no_risk() {
    let short = rule("own", "^orders", 9, r#"{"expires":10000}"#);
    let cluster = with_orders("3.10.8", Classic, 0).with_policy(short);
    let said = effects(&cluster, &set(r#"{"expires":60000}"#));
    assert!(!said.contains("deleted"), "{said}");
}

#[rstest]
#[case(r#"{"message-ttl":10000}"#, "that waits for 10s is dropped")]
#[case(r#"{"delivery-limit":3}"#, "that exceeds delivery-limit 3 is dropped")]
fn an_empty_queue_is_at_risk_of_what_it_gets_later(#[case] keys: &str, #[case] effect: &str) {
    let said = effects(&with_orders("3.10.8", Quorum, 0), &set(keys));
    assert!(said.contains(effect), "{said}");
}
