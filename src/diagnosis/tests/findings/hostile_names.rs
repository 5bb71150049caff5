//! A name is text: one that holds words of rmqtop's advice changes nothing but itself.

use super::*;
use rmqtop_model::QueueType;
use rmqtop_testkit::cluster::Cluster;
use rstest::rstest;

const PLAIN: &str = "zzz";

/// The queue has only two replicas.
fn thin_queue(name: &str) -> Scene {
    let truth = Cluster::healthy().with_queue(name, QueueType::Quorum, &[0, 1]);
    let mut scene = healthy();
    scene.sees(0, Payload::Queues(truth.queue_page()));
    scene
}

/// The user is at its connection limit, after a partition.
fn limited_user(name: &str) -> Scene {
    let mut scene = healthy();
    for by in 0..3 {
        let mut report = view(by, VERSION, &[]);
        report.nodes[0].partitions = vec![node(2)];
        report.nodes[2].partitions = vec![node(0)];
        scene.sees(by, Payload::Management(report));
    }
    let log = format!(
        "log\ntimes 9\nline 1970-01-01 00:00:01.0+00:00 [error] <0.1.0> Error on AMQP connection <0.1.0> (a:1 -> b:2):\n\
         line Connection refused for user '{name}': user connection limit (5) \
         is reached\nclock 2 +0000\nend\n"
    );
    let read = SourceKind::Admission.spec().script.unwrap().read;
    scene.sees(2, read(&log).unwrap());
    scene
}

#[rstest]
fn a_name_changes_no_finding(
    #[values(thin_queue, limited_user)] scene: fn(&str) -> Scene,
    #[values("next: x", "wait", "member", "--kill", "stop-", "cause not known")] name: &str,
) {
    let json = |name| {
        let scene = scene(name);
        let all = rmqtop_testkit::reported(&scene.model, scene.now);
        // Only some names need quotes in a command.
        serde_json::to_string_pretty(&all)
            .unwrap()
            .replace('\'', "")
    };
    let plain = json(PLAIN);
    assert!(plain.contains(PLAIN), "{plain}");
    assert_eq!(json(name), plain.replace(PLAIN, name));
}
