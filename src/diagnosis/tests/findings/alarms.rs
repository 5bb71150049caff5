//! What fills a member that has an alarm.

use crate::drain::{BLOCKED, ids};
use crate::{VERSION, found, healthy};
use rmqtop_diagnosis::FindingReport;
use rmqtop_model::{NodeStats, Payload, QueueFigures, QueueType};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::samples::{ABSENT, HUNG, Past, Phase, WELL, flow};
use rmqtop_testkit::scene::{Scene, view};
use rstest::rstest;
use serde_json::{Value, json};

fn alarmed(raise: fn(&mut NodeStats), report: &Value) -> Vec<FindingReport> {
    found(&alarmed_scene(raise, report))
}

fn alarmed_scene(raise: fn(&mut NodeStats), report: &Value) -> Scene {
    let mut scene = healthy();
    for by in 0..3 {
        let mut report = view(by, VERSION, &[]);
        for node in &mut report.nodes {
            let stats = node.stats.as_mut().unwrap();
            (stats.disk_free_limit, stats.memory_limit) = (Some(50_000_000), Some(400_000_000));
        }
        raise(report.nodes[1].stats.as_mut().unwrap());
        scene.sees(by, Payload::Management(report));
    }
    scene.sees(0, flow(report));
    scene
}

fn lacks_disk(stats: &mut NodeStats) {
    (stats.disk_alarm, stats.disk_free) = (Some(true), Some(49_000_000));
}

fn lacks_memory(stats: &mut NodeStats) {
    (stats.memory_alarm, stats.memory_used) = (Some(true), Some(410_000_000));
}

#[test]
fn a_disk_alarm_names_the_queue_that_filled_it_and_ends_no_finding() {
    let flood = Phase {
        published: 5000,
        ..ABSENT
    };
    let queue = Past::of(&[(400, flood), (900, BLOCKED)]).queue("orders");
    let with_free = |free: u64| {
        let disks = json!({ "rabbit@rabbit-node2": [free, 49_000_000] });
        alarmed(lacks_disk, &json!({ "queues": [queue], "disks": disks }))
    };
    let found = with_free(260_000_000);
    assert_eq!(ids(&found), ["D10", "Q12"]);
    let cause = &found[0].causes[0];
    assert!(
        cause.starts_with("messages fill its disk: orders in vhost / (200 MB"),
        "{cause}"
    );
    assert!(cause.contains("queue-export orders --remove"), "{cause}");
    let found = with_free(9_000_000_000);
    assert!(
        found[0].causes[0].starts_with("cause not known"),
        "something else took more: {found:#?}"
    );
}

#[rstest]
#[case::messages(300_000_000, "binary", "messages fill its memory: orders")]
#[case::connections(
    1_000_000,
    "connection_channels",
    "connections and channels take 300 MB"
)]
#[case::statistics(1_000_000, "mgmt_db", "the statistics")]
#[case::nothing_in_particular(1_000_000, "code", "cause not known")]
fn a_memory_alarm_names_what_uses_it(
    #[case] in_queue: u64,
    #[case] part: &str,
    #[case] cause: &str,
) {
    let mut queue = Past::of(&[(60, ABSENT)]).queue("orders");
    queue["memory"] = json!(in_queue);
    let memory =
        json!({ "rabbit@rabbit-node2": [[part, 300_000_000], ["other_proc", 30_000_000]] });
    let found = alarmed(
        lacks_memory,
        &json!({ "queues": [queue], "memory": memory }),
    );
    assert!(found[0].causes[0].starts_with(cause), "{found:#?}");
}

#[test]
fn consumers_that_an_alarm_blocks_follow_from_it() {
    let mut queue = Past::of(&[(30, WELL), (200, HUNG)]).queue("orders");
    queue["close_look"]["clients"][0]["is_blocked"] = json!(true);
    let found = alarmed(lacks_memory, &json!({ "queues": [queue] }));
    assert_eq!(found[0].consequences, ["Q7"]);
    assert!(
        found[1].causes[0].contains("the alarm blocks"),
        "{found:#?}"
    );
}

#[rstest]
#[case::it_has_filled_up(260_000_000, true)]
#[case::it_never_reached_the_limit(49_500_000, false)]
fn unacknowledged_messages_explain_only_a_disk_that_has_filled_up(
    #[case] earlier: u64,
    #[case] is_named: bool,
) {
    let disks = json!({ "rabbit@rabbit-node2": [earlier, 49_000_000] });
    let mut scene = alarmed_scene(lacks_disk, &json!({ "disks": disks }));
    let cluster = Cluster::healthy().with_queue("orders", QueueType::Quorum, &[0, 1, 2]);
    let mut page = cluster.queue_page();
    let figures = QueueFigures {
        unacknowledged: Some(1),
        ..page.rows[0].figures()
    };
    page.rows[0].count(figures);
    scene.sees(0, Payload::Queues(page));
    let causes = found(&scene).remove(0).causes.join("\n");
    assert_eq!(
        causes.contains("unacknowledged in orders"),
        is_named,
        "{causes}"
    );
}
