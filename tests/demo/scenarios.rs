//! Each scenario produces its expected finding and no false ones.

use crate::{begin, begin_with, roots};
use rmqtop_cli::Demo;
use rmqtop_cli::commands::status::look;
use rmqtop_simulator::{Event, Release, Scenario};
use rstest::rstest;
use std::time::Duration;

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_scenario_shows_its_finding_and_no_others(
    #[values(
        Scenario::Healthy,
        Scenario::NodeDown,
        Scenario::AppStopped,
        Scenario::HungNode,
        Scenario::BadDeployment,
        Scenario::DamagedReplica,
        Scenario::SplitVip,
        Scenario::NoStandby,
        Scenario::MemoryAlarm,
        Scenario::Partition,
        Scenario::BrokenCheckScript,
        Scenario::FullDisk,
        Scenario::LostLastNode,
        Scenario::LastNight,
        Scenario::Tutorial,
        Scenario::PowerCut,
        Scenario::PoisonMessage
    )]
    scenario: Scenario,
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(scenario, release).await;
    let found = roots(&look(&demo.engine()).await);
    let mut ids: Vec<&str> = found.iter().map(|(id, _)| id.as_str()).collect();
    let mut expected: Vec<&str> = scenario.mark().into_iter().collect();
    expected.extend(scenario.beside(release));
    ids.sort_unstable();
    expected.sort_unstable();
    assert_eq!(ids, expected, "{found:#?}");
}

/// The findings after `time` has passed and the simulated ports have caught up.
async fn found_after(demo: &Demo, time: Duration) -> Vec<String> {
    demo.simulation.stage.skip(time);
    demo.simulation.settled().await;
    let found = roots(&look(&demo.engine()).await);
    found.into_iter().map(|(id, _)| id).collect()
}

/// If nobody intervenes, one fault leads to the next.
#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_stage_of_the_incident_shows_its_finding(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Incident, release).await;
    let nothing: Vec<String> = Vec::new();
    assert_eq!(found_after(&demo, Duration::ZERO).await, nothing);
    // 100 s: memory is full.
    assert_eq!(found_after(&demo, Duration::from_secs(94)).await, ["D10"]);
    // 170 s: the kernel has killed that broker.
    let found = found_after(&demo, Duration::from_secs(70)).await;
    assert!(found.contains(&"N1".to_owned()), "{found:?}");
    assert!(!found.contains(&"D10".to_owned()), "{found:?}");
    // 300 s: a second one hangs, and there is no majority.
    let found = found_after(&demo, Duration::from_secs(130)).await;
    assert!(found.contains(&"N5".to_owned()), "{found:?}");
    // 440 s: HAProxy has failed, and its VIP has moved.
    let found = found_after(&demo, Duration::from_secs(140)).await;
    assert!(found.contains(&"H1".to_owned()), "{found:?}");
    assert!(!found.iter().any(|id| id.starts_with('V')), "{found:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_busy_cluster_is_healthy() {
    // A debug build on a busy machine would time out listing 100,000 queues.
    let demo = begin_with(Some(20_000), Scenario::Busy, Release::R43).await;
    let found = roots(&look(&demo.engine()).await);
    assert_eq!(found, []);
}

/// Mnesia remembers a partition until somebody restarts one side; Khepri recovers by itself.
#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mnesia_remembers_a_partition_that_has_ended(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Partition, release).await;
    demo.simulation
        .stage
        .with(|world| world.happen(&Event::Healed));
    let found = found_after(&demo, Duration::from_secs(3)).await;
    let expected: &[&str] = if release == Release::R43 {
        &[]
    } else {
        &["N3"]
    };
    assert_eq!(found, expected);
}

/// A member that has just hung slows the others down. They still report their own state, and no
/// false finding names them.
#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hung_member_causes_no_false_findings_about_its_peers(
    #[values(Release::R310, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let engine = demo.engine();
    look(&engine).await;
    demo.simulation
        .stage
        .with(|world| world.happen(&Event::BrokerHangs(2)));
    let found = roots(&look(&engine).await);
    let others = [
        "rabbit-node1:",
        "rabbit-node2:",
        "rabbit@rabbit-node1:",
        "rabbit@rabbit-node2:",
    ];
    let of_others = found
        .iter()
        .find(|(_, words)| others.iter().any(|it| words.starts_with(it)));
    assert_eq!(of_others, None, "{found:#?}");
    assert!(found.iter().any(|(id, _)| id == "N1"), "{found:#?}");
}
