//! Plans and `what-if` name the fullest durable queues first, and count the empty ones.

use crate::rotation::plan;
use rmqtop_diagnosis::what_if::what_if;
use rmqtop_forecast::outage::impact;
use rmqtop_model::{Moment, QueueFigures, QueueType, Subject};
use rmqtop_runbooks::plan::difference;
use rmqtop_runbooks::{Action, Attestation, Proposal, planner};
use rmqtop_testkit::cluster::{Cluster, Queue, node};
use rstest::rstest;

const RANKED: &str = "errors7 (700), errors6 (600), errors5 (500), errors4 (400), errors3 (300), \
    2 more with messages, 20 empty";

fn busy() -> Cluster {
    let mut cluster = Cluster::healthy();
    for (prefix, number, durable, step) in [
        ("device", 30, false, 1000),
        ("idle", 20, true, 0),
        ("errors", 7, true, 100),
    ] {
        cluster.queues.extend((1..=number).map(|nth| Queue {
            name: format!("{prefix}{nth}"),
            kind: QueueType::Classic,
            members: vec![2],
            durable,
            messages: nth * step,
        }));
    }
    cluster
}

fn assert_ranked(words: &str) {
    assert!(words.contains(RANKED), "{words}");
    assert!(
        !words.contains("device") && !words.contains("idle"),
        "{words}"
    );
}

#[rstest]
#[case(Action::Leave { node: node(2) })]
#[case(Action::Forget { node: node(2), via: None })]
#[case(Action::RestartApp { node: node(2) })]
fn a_plan_names_the_fullest_durable_queues(#[case] action: Action) {
    assert_ranked(&plan(&action, &busy()).blast_radius().join("\n"));
}

#[test]
fn what_if_names_the_fullest_durable_queues() {
    let now = Moment::ORIGIN;
    let effects = what_if(&busy().model(now), &Subject::Node(node(2)), now);
    let words = format!("{effects:?}");
    assert_ranked(&words);
    assert!(words.contains("30 temporary queues"), "{words}");
}

#[test]
fn a_stream_without_listed_replicas_is_promised_no_leader() {
    let now = Moment::ORIGIN;
    let cluster = Cluster::healthy().with_queue("events", QueueType::Stream, &[2]);
    let (mut model, mut page) = (cluster.model(now), cluster.queue_page());
    page.rows.retain(|row| row.name.0.raw() == "events");
    (page.exist, page.total) = (Some(1), Some(1));
    let facts = page.rows[0].facts_mut();
    (facts.members, facts.online) = (Vec::new(), Vec::new());
    model.queues.succeed(page, now);
    let impact = impact::stop_impact(&model, &node(2), now);
    assert_eq!(impact.leaders, 0);
    assert_eq!(impact.gap.unwrap(), "the replicas of events are not known");
}

/// A `leave` while one of the empty queues has these figures.
fn leave_with(mut cluster: Cluster, messages: u64, consumers: u64) -> Proposal {
    let now = Moment::ORIGIN;
    cluster = cluster.with_queue("work", QueueType::Classic, &[2]);
    let (mut model, mut page) = (cluster.model(now), cluster.queue_page());
    page.rows.last_mut().unwrap().count(QueueFigures {
        messages: Some(messages),
        consumers: Some(consumers),
        ..QueueFigures::default()
    });
    model.queues.succeed(page, now);
    let leave = Action::Leave { node: node(2) };
    let draft = planner::draft(&leave, Attestation::default(), &model, now);
    draft.unwrap().finish()
}

#[rstest]
#[case::traffic(busy(), 20, 1, false)]
#[case::a_backlog(busy(), 21, 1, true)]
#[case::nobody_consumes(busy(), 1, 0, true)]
#[case::the_first_loss(Cluster::healthy(), 1, 1, true)]
fn a_leave_asks_again_when_an_empty_queue_fills(
    #[case] cluster: Cluster,
    #[case] messages: u64,
    #[case] consumers: u64,
    #[case] asks: bool,
) {
    let confirmed = leave_with(cluster.clone(), 0, consumers);
    let news = difference::between(&confirmed, &leave_with(cluster, messages, consumers));
    assert_eq!(!news.is_empty(), asks, "{news:?}");
}
