//! A node that waits at its start: whom it waits for.

use super::*;
use rmqtop_model::{NodeFiles, ServiceLife};
use rstest::rstest;

const TABLES: &str = "Waiting for Mnesia tables for 30000 ms, 9 retries left";
const LEADER: &str = "Waiting for Khepri leader for 30000 ms, 9 retries left";

/// No member answers, and the third one is starting. Its host has reported, those of the others
/// only if they are `down`.
fn third_starts(log: &str, down: &[usize]) -> Scene {
    let mut cluster = Scene::unseen();
    for member in 0..3 {
        cluster.fails(member, SourceKind::Management, FailureKind::Refused);
    }
    for member in down {
        let report = ServiceReport {
            rabbitmq: Some(UnitState::Inactive),
            runtimes: Some(Vec::new()),
            listening: Some(Vec::new()),
            ..services(*member)
        };
        cluster.sees(*member, Payload::Services(report));
    }
    let report = ServiceReport {
        rabbitmq: Some(UnitState::Activating),
        broker: Some(ServiceLife::default()),
        listening: Some(Vec::new()),
        start_log: log.lines().map(Shown::new).collect(),
        ..services(2)
    };
    cluster.sees(2, Payload::Services(report));
    cluster
}

fn title(cluster: &Scene) -> String {
    let is_it = |it: &FindingReport| it.id == "N1" && it.subject.name() == "rabbit@rabbit-node3";
    found(cluster).into_iter().find(is_it).unwrap().title
}

#[rstest]
#[case(TABLES, &[0, 1], "stopped after it (not running: rabbit@rabbit-node1 and rabbit@rabbit-node2)")]
#[case(LEADER, &[1], "elect a leader (not running: rabbit@rabbit-node2)")]
#[case::nothing_known(TABLES, &[], "it waits for members that stopped after it")]
#[case::silent_log("", &[0, 1], "for a majority (not running: rabbit@rabbit-node1 and rabbit@rabbit-node2)")]
#[case::silent_with_a_majority("", &[1], "is starting")]
#[case::no_wait("eaddrinuse", &[0, 1], "another program uses one of its ports")]
fn the_members_that_are_known_to_be_stopped_are_named(
    #[case] log: &str,
    #[case] down: &[usize],
    #[case] ending: &str,
) {
    let title = title(&third_starts(log, down));
    assert!(title.ends_with(ending), "{title}");
}

#[test]
fn its_files_say_which_member_stopped_after_it() {
    let mut cluster = third_starts(TABLES, &[0, 1]);
    let files = NodeFiles {
        ran: Some(vec![node(0), node(2)]),
        ..NodeFiles::default()
    };
    cluster.sees(2, Payload::NodeFiles(files));
    assert_eq!(
        title(&cluster),
        "rabbit@rabbit-node3 is starting: it waits for rabbit@rabbit-node1, which stopped after it"
    );
}
