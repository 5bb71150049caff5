//! A user without the tag `monitoring`: it sees its own virtual hosts, and the node that answers.

use super::*;
use crate::one_address::managed;
use rmqtop_console::ClusterLine;
use rmqtop_diagnosis::what_if;
use rmqtop_forecast::Layer;
use rmqtop_forecast::outage::redundancy;
use rmqtop_model::{BrokerReport, MessageTotals, QueuePage, Subject, ViewScope};

fn answer_of(number: usize) -> Payload {
    let whole = view(number, VERSION, &[]);
    let mut own = whole.node(&node(number)).unwrap().clone();
    own.stats = None;
    Payload::Management(BrokerReport {
        answered_by: Some(node(number)),
        version: whole.version,
        nodes: vec![own],
        scope: ViewScope::Hidden,
        ..BrokerReport::default()
    })
}

fn hosted() -> Scene {
    let mut cluster = managed();
    cluster.sees(0, answer_of(0));
    let page = QueuePage {
        total: Some(0),
        ..QueuePage::default()
    };
    cluster.sees(0, Payload::Queues(page));
    cluster
}

fn severities(cluster: &Scene) -> Vec<(String, Severity)> {
    let all = found(cluster).into_iter();
    all.map(|it| (it.id, it.severity)).collect()
}

#[test]
fn one_line_says_what_is_hidden_whichever_member_answers() {
    let mut cluster = hosted();
    for by in [0, 2, 1, 0] {
        cluster.passes(Duration::from_secs(2));
        cluster.sees(0, answer_of(by));
        assert_eq!(severities(&cluster), [("S13".to_owned(), Severity::Info)]);
        let note = found(&cluster).remove(0);
        assert!(note.title.ends_with("lacks the tag monitoring"));
        assert!(note.impact.is_empty() && note.evidence.is_empty());
        assert_eq!(cluster.model.members(), [node(by)]);
        let answering = cluster.model.node(&node(by), cluster.now);
        assert_eq!(answering.state, NodeState::Running);
        assert_eq!(answering.version.unwrap().to_string(), VERSION);
    }
}

#[test]
fn nothing_is_concluded_about_the_cluster() {
    let mut cluster = hosted();
    let own = MessageTotals {
        messages: Some(7),
        ..MessageTotals::default()
    };
    cluster.sees(0, Payload::Totals(own));
    let (model, now) = (&cluster.model, cluster.now);
    assert_eq!(model.figures(now).messages, None);
    assert_eq!(model.connection_count(now), None);
    let layers = redundancy::assess(model, now);
    let members = layers.iter().find(|it| it.layer == Layer::Members);
    assert_eq!(members.unwrap().spare, None);
    let line = serde_json::to_value(ClusterLine::of(model, &[], now)).unwrap();
    assert!(line["members"].is_null(), "{line}");
    let effects = what_if::what_if(model, &Subject::Node(node(0)), now);
    assert_eq!(effects[0].severity, Severity::Unknown, "{effects:?}");
}

#[test]
fn a_threshold_on_hidden_figures_is_unknown() {
    let mut cluster = hosted();
    cluster.model.inventory.thresholds.memory_percent = Some(80);
    let unknown = ("S13".to_owned(), Severity::Unknown);
    assert_eq!(severities(&cluster), [unknown]);
}

#[test]
fn own_queues_that_could_not_be_listed_are_unknown() {
    let mut cluster = hosted();
    let page = QueuePage {
        total: Some(2),
        ..QueuePage::default()
    };
    cluster.sees(0, Payload::Queues(page));
    assert!(severities(&cluster).contains(&("Q3".to_owned(), Severity::Unknown)));
}

#[test]
fn a_silent_api_is_unknown() {
    let mut cluster = hosted();
    cluster.sees(0, answer_of(1));
    cluster.passes(Duration::from_secs(60));
    cluster.fails(0, SourceKind::Management, FailureKind::Timeout);
    assert_eq!(worst(&found(&cluster)), Some(Severity::Unknown));
}

#[test]
fn the_members_appear_with_the_tag() {
    let mut cluster = hosted();
    cluster.passes(Duration::from_secs(2));
    cluster.sees(0, Payload::Management(view(1, VERSION, &[])));
    assert!(found(&cluster).iter().all(|it| it.id != "S13"));
    assert_eq!(cluster.model.strength(cluster.now), (3, 3));
}
