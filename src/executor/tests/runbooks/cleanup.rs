//! Before 3.11, a member with many queues starts only after the other members' cleanup.

use rmqtop_model::{Access, Moment, QueueType};
use rmqtop_runbooks::{Action, RestartManner};
use rmqtop_testkit::cluster::{Cluster, host, node};
use rmqtop_testkit::doubles::{Act, Reply, World, act};
use rmqtop_testkit::planning;
use rstest::rstest;

fn cluster(version: &str, queues: usize) -> Cluster {
    let mut cluster = (0..queues).fold(Cluster::healthy(), |cluster, number| {
        cluster.with_queue(&format!("plain{number}"), QueueType::Classic, &[2])
    });
    version.clone_into(&mut cluster.version);
    cluster
}

fn rolling(manner: RestartManner) -> Action {
    let only = vec![node(2)];
    Action::RollingRestart { only, manner }
}

/// The first word of each step's id.
fn steps(cluster: &Cluster, action: &Action) -> String {
    let plan = planning::plan(action, &cluster.model(Moment::ORIGIN), Moment::ORIGIN).unwrap();
    let words = plan
        .steps
        .iter()
        .filter_map(|step| step.id.split(' ').next());
    words.collect::<Vec<_>>().join(" ")
}

#[rstest]
#[case(Action::RestartApp { node: node(2) }, "stop-app cleanup start-app")]
#[case(Action::RestartNode { node: node(2) }, "stop-node cleanup start-node")]
#[case(rolling(RestartManner::Service), "stop-node cleanup start-node")]
#[case(rolling(RestartManner::Reboot), "stop-app cleanup reboot")]
fn only_old_releases_with_many_queues_wait(#[case] action: Action, #[case] expected: &str) {
    let planned = steps(&cluster("3.10.8", 60), &action);
    assert!(planned.contains(expected), "{planned}");
    for (version, queues) in [("3.10.8", 3), ("3.12.13", 60)] {
        let planned = steps(&cluster(version, queues), &action);
        assert!(!planned.contains("cleanup"), "{planned}");
    }
}

#[test]
fn the_members_own_host_asks_if_no_other_takes_commands() {
    let mut model = cluster("3.10.8", 60).model(Moment::ORIGIN);
    for other in &mut model.inventory.hosts[..2] {
        other.access = Access::None;
    }
    let action = Action::RestartApp { node: node(2) };
    let plan = planning::plan(&action, &model, Moment::ORIGIN).unwrap();
    let wait = plan.steps.iter().find(|step| step.awaits_cleanup());
    assert_eq!(wait.map(|step| &step.host), Some(&host(2)));
}

#[tokio::test(start_paused = true)]
async fn a_wait_that_fails_is_reported_and_the_member_starts() {
    let action = Action::RestartApp { node: node(2) };
    let world = |acts| World::new(cluster("3.10.8", 60), acts);
    let plain = act(world(vec![Act::works(); 30]), &action).await;
    assert!(
        !plain.story().contains("not confirmed"),
        "{}",
        plain.story()
    );
    let is_wait = |line: &String| line.contains("rabbit_node_monitor");
    let mut acts = vec![Act::works(); 30];
    acts[plain.sent.iter().position(is_wait).unwrap()] = Act::new(None, Reply::Lost);
    let ran = act(world(acts), &action).await;
    let story = ran.story();
    assert!(story.contains("cleanup is not confirmed"), "{story}");
    assert_eq!(ran.sent, plain.sent, "{story}");
    assert!(ran.outcome.is_done(), "{story}");
}
