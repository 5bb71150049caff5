//! The filter in the details of a row.

use rmqtop_model::{
    Binding, Payload, QueueName, QueueReport, QueueType, Shown, SourceKind, Subject, VhostName,
};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, shows};

/// The details of a queue with the bindings `key.0` to `key.5002`.
fn many_bindings() -> Stage {
    let binding = |number| Binding {
        source: Shown::new("amq.topic"),
        key: Shown::new(&format!("key.{number}")),
        arguments: std::collections::BTreeMap::default(),
    };
    let report = QueueReport {
        bindings: (0..5003).map(binding).collect(),
        ..QueueReport::default()
    };
    let mut scene = Scene::healthy("4.0.5");
    let cluster = Cluster::healthy().with_queue("mail", QueueType::Classic, &[2]);
    scene.sees(0, Payload::Queues(cluster.queue_page()));
    let mail = Subject::queue(&VhostName::new("/"), &QueueName::new("mail"));
    let report = Ok(Payload::Queue(Box::new(report)));
    scene.sees_of(&mail, SourceKind::Queue, report);
    let mut stage = Stage::on(&scene);
    stage.press("3 enter");
    stage
}

#[test]
fn a_filter_searches_bindings_that_the_details_leave_out() {
    let mut stage = many_bindings();
    stage.types(r"/~\.700$");
    let unsearched = &["and 3 more, which the filter does not search"][..];
    let text = stage.text(80, 24);
    shows(&text, &[&["Fed by"], &["amq.topic", "key.700"], unsearched]);
    assert_eq!(text.matches("amq.topic").count(), 1, "{text}");
    stage.press("esc");
    stage.types("/key.5001");
    shows(&stage.text(80, 24), &[&["no line matches"], unsearched]);
    stage.press("esc");
    // The heading has this word, the line does not.
    stage.types("/!fed");
    stage.press("enter shift-g");
    shows(&stage.text(80, 50), &[&["key.4999"]]);
}

#[test]
fn only_a_changed_filter_scrolls_back_to_the_top() {
    let mut stage = many_bindings();
    let is_at_top = |stage: &mut Stage| stage.text(80, 24).contains("key.0");
    stage.types("/key");
    assert!(is_at_top(&mut stage));
    stage.press("pagedown");
    assert!(!is_at_top(&mut stage));
    stage.press("left right");
    assert!(!is_at_top(&mut stage), "the cursor has only moved");
    stage.types(".");
    assert!(is_at_top(&mut stage));
}
