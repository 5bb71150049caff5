//! Minutes may pass between the plan and its first command, so the checks of the plan are repeated
//! before that command.

use rmqtop_runbooks::{Action, RestartManner, RunOutcome, StopManner};
use rmqtop_testkit::cluster::{Cluster, node};
use rmqtop_testkit::doubles::{Happening, World, act};
use rstest::rstest;

/// The runbooks guarded by P4 (no alarms) and P11 (another server is available).
fn guarded() -> Vec<Action> {
    let node = node(2);
    vec![
        Action::StopApp { node: node.clone() },
        Action::RestartApp { node: node.clone() },
        Action::StopNode {
            node: node.clone(),
            manner: StopManner::Orderly,
        },
        Action::RestartNode { node: node.clone() },
        Action::Drain { node: node.clone() },
        Action::Leave { node: node.clone() },
        Action::Forget {
            node: node.clone(),
            via: None,
        },
        Action::RollingRestart {
            only: vec![node],
            manner: RestartManner::Service,
        },
    ]
}

#[rstest]
#[case::an_alarm(|cluster: &mut Cluster| cluster.alarms = vec![0], "rabbit@rabbit-node1 has a memory alarm")]
#[case::no_other_server(|cluster: &mut Cluster| cluster.maint = vec![0, 1], "only the server of rabbit@rabbit-node3 takes clients")]
#[tokio::test(start_paused = true)]
async fn a_failed_check_before_the_first_command_stops_the_run(
    #[case] happens: Happening,
    #[case] words: &str,
) {
    for action in guarded() {
        let mut world = World::new(Cluster::healthy(), []);
        world.meanwhile.insert(1, happens);
        let ran = act(world, &action).await;
        assert!(ran.sent.is_empty(), "{action}: {}", ran.story());
        assert_ne!(ran.outcome, RunOutcome::Done, "{action}");
        assert!(ran.story().contains(words), "{action}: {}", ran.story());
    }
}
