//! Forecasts for small virtual hosts. `tests/conservation` asks a real broker the same.

use super::traffic::{Shovel, Traffic};
use super::{
    Alteration, Backlog, Consequences, Edit, End, QueueDeclaration, Sender, consequences, edit,
};
use crate::routing::topology::Layers;
use rmqtop_model::{BindingRow, Bound, ExchangeRow, QueueName, VhostName, VhostReport};
use rstest::rstest;
use serde_json::{Value, json};

fn binding(source: &str, key: &str, queue: &str) -> BindingRow {
    BindingRow {
        source: source.to_owned(),
        to: Bound::Queue(QueueName::new(queue)),
        key: key.to_owned(),
        arguments: [].into(),
    }
}

fn exchange(name: &str) -> ExchangeRow {
    ExchangeRow {
        name: name.to_owned(),
        kind: "topic".to_owned(),
        ..ExchangeRow::default()
    }
}

/// `shop` sends `order.*` to `orders`, and `dlx` sends it to `dead`.
fn shop(messages: u64, arguments: Value) -> VhostReport {
    let queue = |name, arguments| {
        Edit::DeclareQueue(QueueDeclaration::durable(
            &VhostName::new("/"),
            &QueueName::new(name),
            &serde_json::from_value(arguments).unwrap(),
        ))
    };
    let mut report = VhostReport::default();
    edit::apply(
        &mut report,
        &[
            queue("orders", arguments),
            queue("dead", json!({})),
            queue("rmqtop.tap.1", json!({})),
            Edit::DeclareExchange(exchange("shop")),
            Edit::DeclareExchange(exchange("dlx")),
            Edit::Bind(binding("shop", "order.*", "orders")),
            Edit::Bind(binding("dlx", "order.*", "dead")),
        ],
    );
    report.queues[0].1.figures.messages = Some(messages);
    report.queues[0].1.figures.ready = Some(messages);
    report
}

fn after(report: &VhostReport, traffic: &Traffic, edits: &[Edit]) -> Consequences {
    let layers = Layers {
        policies: None,
        operators: None,
        series: Some((4, 3)),
    };
    consequences(report, layers, traffic, Alteration::Edits(edits))
}

fn lost_backlog(found: &Consequences) -> Option<Backlog> {
    let mut lossy = found
        .diversions
        .iter()
        .filter(|diversion| diversion.loses());
    Some(
        lossy
            .find(|diversion| diversion.sender != Sender::Publishers)?
            .backlog,
    )
}

#[rstest]
#[case::another_key("invoice", "dead", 100, Some(Backlog::Counted(100)))]
#[case::some_keys("order.new", "dead", 100, Some(Backlog::Counted(100)))]
#[case::a_tap("#", "rmqtop.tap.1", 100, Some(Backlog::Counted(100)))]
#[case::a_wider_pattern("order.#", "dead", 100, None)]
#[case::nothing_waits("invoice", "dead", 0, Some(Backlog::None))]
fn dead_letters_keep_their_own_keys(
    #[case] key: &str,
    #[case] queue: &str,
    #[case] messages: u64,
    #[case] lost: Option<Backlog>,
) {
    let mut report = shop(messages, json!({ "x-dead-letter-exchange": "dlx" }));
    report.bindings.push(binding("dlx", key, queue));
    let found = after(
        &report,
        &Traffic::default(),
        &[Edit::Unbind(binding("dlx", "order.*", "dead"))],
    );
    assert_eq!(lost_backlog(&found), lost);
}

#[rstest]
#[case::unbound("new", vec![Edit::DeclareExchange(exchange("new"))], true)]
#[case::bound("new", vec![Edit::DeclareExchange(exchange("new")), Edit::Bind(binding("new", "#", "dead"))], false)]
#[case::unblocked("shop", vec![Edit::Unbind(binding("shop", "order.*", "orders"))], true)]
#[case::stopped("shop", vec![Edit::DeleteExchange("shop".to_owned())], false)]
fn a_waiting_shovel_loses_its_backlog_to_an_open_exchange(
    #[case] to: &str,
    #[case] edits: Vec<Edit>,
    #[case] loses: bool,
) {
    let shovel = Shovel {
        name: "relay".into(),
        exchange: Some(to.to_owned()),
        key: None,
        local_queue: None,
        has_own_queue: false,
        backlog: Some(50),
    };
    let traffic = Traffic {
        shovels: Some(vec![shovel]),
        ..Traffic::default()
    };
    let report = shop(
        1,
        json!({ "x-max-length": 1, "x-overflow": "reject-publish" }),
    );
    assert_eq!(
        lost_backlog(&after(&report, &traffic, &edits)),
        loses.then_some(Backlog::Counted(50))
    );
}

#[rstest]
#[case("drop-head", End::Kept, 1)]
#[case("reject-publish", End::Refused, 0)]
fn a_full_queue_drops_or_refuses_new_traffic(
    #[case] overflow: &str,
    #[case] end: End,
    #[case] losses: usize,
) {
    let traffic = Traffic {
        rates: [("dlx".to_owned(), 5.0)].into(),
        ..Traffic::default()
    };
    let report = shop(9, json!({ "x-max-length": 9, "x-overflow": overflow }));
    let found = after(
        &report,
        &traffic,
        &[Edit::Bind(binding("dlx", "#", "orders"))],
    );
    assert_eq!(found.diversions[0].is.end, end);
    assert_eq!(found.outcome.losses().count(), losses);
}

#[test]
fn a_reversal_brings_back_a_chain_of_auto_delete_exchanges() {
    let mut report = shop(0, json!({}));
    report.exchanges[0].is_auto_delete = true;
    report.exchanges.push(ExchangeRow {
        is_auto_delete: true,
        ..exchange("front")
    });
    report.bindings.push(BindingRow {
        to: Bound::Exchange("shop".to_owned()),
        ..binding("front", "#", "")
    });
    let edits = [Edit::DeleteQueue(QueueName::new("orders"))];
    let mut changed = report.clone();
    assert_eq!(edit::apply(&mut changed, &edits), ["shop", "front"]);
    edit::apply(&mut changed, &edit::reversal(&report, &edits));
    assert!(
        report
            .exchanges
            .iter()
            .all(|exchange| changed.exchanges.contains(exchange))
    );
    assert!(
        report
            .bindings
            .iter()
            .all(|binding| changed.bindings.contains(binding))
    );
    assert!(
        report
            .queues
            .iter()
            .all(|queue| changed.queues.contains(queue))
    );
}

#[rstest]
#[case::unbound(
    Edit::Unbind(binding("shop", "order.*", "orders")),
    Some(100),
    Some(Backlog::Counted(100))
)]
#[case::deleted(Edit::DeleteExchange("shop".to_owned()), Some(100), Some(Backlog::Counted(100)))]
#[case::queue_deleted(
    Edit::DeleteQueue(QueueName::new("orders")),
    None,
    Some(Backlog::Uncounted)
)]
#[case::nothing_waits(Edit::DeleteExchange("shop".to_owned()), Some(0), None)]
#[case::bound(Edit::Bind(binding("shop", "#", "dead")), Some(100), None)]
fn delayed_messages_need_their_route(
    #[case] edit: Edit,
    #[case] waiting: Option<u64>,
    #[case] lost: Option<Backlog>,
) {
    let mut report = shop(0, json!({}));
    report.delayed.insert("shop".to_owned(), waiting);
    let found = after(&report, &Traffic::default(), &[edit]).diversions;
    let delayed = found
        .iter()
        .find(|diversion| diversion.sender == Sender::Delay);
    assert_eq!(delayed.map(|diversion| diversion.backlog), lost);
}
