//! A server's state changes on all load balancers or on none.

use rmqtop_commands::ServerState;
use rmqtop_model::{Moment, Shown};
use rmqtop_runbooks::{Action, Refusal, RunOutcome, RunRecord, ServerManner};
use rmqtop_testkit::cluster::{Cluster, Life};
use rmqtop_testkit::doubles::{Act, Reply, World, act, twice};
use rmqtop_testkit::planning;
use rstest::rstest;

fn tell(server: &str, to: &str) -> Action {
    Action::LbServer {
        manner: ServerManner::Runtime,
        server: Shown::new(server),
        to: to.parse().unwrap(),
        shut_after: None,
    }
}

/// Drains `server`, and closes the sessions that remain after this time.
fn empty(server: &str, after: &str) -> Action {
    Action::LbServer {
        manner: ServerManner::Runtime,
        server: Shown::new(server),
        to: ServerState::Drain,
        shut_after: Some(after.parse().unwrap()),
    }
}

/// Two clients each, through either load balancer.
fn busy() -> Cluster {
    Cluster {
        connections: vec![2; 3],
        ..Cluster::healthy()
    }
}

fn refusal(action: &Action, cluster: &Cluster) -> Refusal {
    let now = Moment::ORIGIN;
    planning::plan(action, &cluster.model(now), now).unwrap_err()
}

#[rstest]
#[case::drained("drain")]
#[case::maintained("maint")]
#[tokio::test(start_paused = true)]
async fn a_server_is_taken_out_and_put_back_everywhere(#[case] to: &str) {
    let ran = twice(&tell("mq-node3", to), Cluster::healthy(), 2).await;
    let both = vec![(0, 2), (1, 2)];
    let (drained, out) = (ran.cluster.spared.clone(), ran.cluster.out.clone());
    assert_eq!([drained, out].concat(), both);
    let back = twice(&tell("rabbitmq_cluster/mq-node3", "ready"), ran.cluster, 2).await;
    assert!(back.cluster.spared.is_empty() && back.cluster.out.is_empty());
}

/// The second load balancer refuses, does not answer, or is lost: the first puts the server back
/// into service.
#[rstest]
#[case::refuses(Reply::Exit(69))]
#[case::is_late(Reply::TimedOut)]
#[case::is_lost(Reply::Lost)]
#[tokio::test(start_paused = true)]
async fn a_refusal_by_one_is_undone_on_the_others(#[case] reply: Reply) {
    let acts = [Act::works(), Act::new(None, reply), Act::works()];
    let world = World::new(Cluster::healthy(), acts);
    let ran = act(world, &tell("mq-node3", "drain")).await;
    let RunOutcome::Failed { reason } = &ran.outcome else {
        panic!("{}", ran.story());
    };
    assert!(reason.ends_with("everything was undone"), "{reason}");
    assert!(ran.sent[2].ends_with("mq-node3 ready"), "{:?}", ran.sent);
    assert!(ran.cluster.spared.is_empty(), "{}", ran.story());
    let record = RunRecord::fold(&ran.events).unwrap();
    assert_eq!(
        record.closed().as_deref(),
        Some("it was undone; start a new run")
    );
}

/// Undoing fails too: the run says so, and what is left to do.
#[tokio::test(start_paused = true)]
async fn a_change_that_could_not_be_undone_is_reported() {
    let refuses = Act::new(None, Reply::Exit(69));
    let world = World::new(Cluster::healthy(), [Act::works(), refuses, refuses]);
    let ran = act(world, &tell("mq-node3", "drain")).await;
    let RunOutcome::Unknown { reason } = &ran.outcome else {
        panic!("{}", ran.story());
    };
    assert!(reason.contains("not undone: back rabbit-node1"), "{reason}");
    assert_eq!(ran.cluster.spared, [(0, 2)]);
}

#[rstest]
#[case::unknown(
    "mq-node9",
    "drain",
    Cluster::healthy(),
    "no load balancer is known to have a server mq-node9 for a broker"
)]
#[case::last("mq-node3", "drain", Cluster::healthy().with_life(0, Life::AppStopped).with_life(1, Life::AppStopped), "on rabbit-node1 no other server takes clients")]
#[case::down("mq-node3", "drain", Cluster::healthy().with_life(2, Life::AppStopped), "mq-node3 is DOWN on rabbit-node1: HAProxy does not show whether such a server would be drained")]
#[case::stranger(
    "mq-node3",
    "ready",
    stranger(),
    "rabbit@rabbit-node3 is not a member: clients would reach another cluster's broker"
)]
#[case::weightless("mq-node3", "weight=5", Cluster { maint: vec![2], ..Cluster::healthy() }, "mq-node3 is MAINT on rabbit-node1: it gets no clients, whatever its weight")]
fn an_unsafe_or_impossible_server_change_is_refused(
    #[case] server: &str,
    #[case] to: &str,
    #[case] cluster: Cluster,
    #[case] why: &str,
) {
    assert_eq!(refusal(&tell(server, to), &cluster).reason, why);
}

fn stranger() -> Cluster {
    let mut cluster = Cluster::healthy();
    cluster.strangers = vec![2];
    cluster.maint = vec![2];
    cluster
}

/// If even one load balancer accepts no commands, nothing is sent to the others either.
#[test]
fn every_load_balancer_must_accept_commands() {
    let mut cluster = Cluster::healthy();
    cluster.untold = vec![1];
    let refusal = refusal(&tell("mq-node3", "drain"), &cluster);
    assert!(
        refusal
            .reason
            .starts_with("HAProxy on rabbit-node2 accepts no commands"),
        "{refusal}"
    );
}

/// The sessions are counted until the deadline, and only then closed.
#[tokio::test(start_paused = true)]
async fn remaining_sessions_are_closed_at_the_deadline() {
    let action = empty("mq-node3", "90s");
    let now = Moment::ORIGIN;
    let plan = planning::plan(&action, &busy().model(now), now).unwrap();
    assert_eq!(
        plan.blast_radius()[0],
        "mq-node3 gets no new clients; its 4 sessions can continue for 1m30s, then the rest are \
         closed: their clients reconnect, and unacknowledged messages are redelivered"
    );
    // The scripted cluster has one session count for both load balancers, so the second has none
    // left to close.
    let ran = twice(&action, busy(), 3).await;
    assert_eq!(ran.cluster.connections, [2, 2, 0]);
    assert_eq!(ran.cluster.spared, [(0, 2), (1, 2)]);
    let ended = ran.story();
    let counted = "2 sessions of rabbitmq_cluster/mq-node3 left on rabbit-node1";
    assert!(ended.contains(counted), "{ended}");
}

/// No sessions are closed if all clients have already left.
#[tokio::test(start_paused = true)]
async fn a_server_without_sessions_is_only_drained() {
    twice(&empty("mq-node3", "90s"), Cluster::healthy(), 2).await;
}

/// Failing to close a session is no reason to send new clients to a server being emptied.
#[tokio::test(start_paused = true)]
async fn a_server_stays_drained_if_closing_its_sessions_fails() {
    let acts = [Act::works(), Act::works(), Act::new(None, Reply::Exit(69))];
    let ran = act(World::new(busy(), acts), &empty("mq-node3", "0s")).await;
    let RunOutcome::Failed { reason } = &ran.outcome else {
        panic!("{}", ran.story());
    };
    assert!(!reason.contains("undone"), "{reason}");
    assert!(reason.contains("still to do"), "{reason}");
    assert_eq!(ran.cluster.spared, [(0, 2), (1, 2)]);
    let record = RunRecord::fold(&ran.events).unwrap();
    assert_eq!(record.closed(), None, "it can be resumed");
}

/// An already drained server needs no command, but closing its sessions does.
#[test]
fn closing_sessions_requires_a_socket() {
    let cluster = Cluster {
        untold: vec![1],
        spared: vec![(0, 2), (1, 2)],
        ..busy()
    };
    let now = Moment::ORIGIN;
    let drained = planning::plan(&tell("mq-node3", "drain"), &cluster.model(now), now);
    assert!(drained.is_ok(), "{drained:?}");
    assert_eq!(
        refusal(&empty("mq-node3", "10m"), &cluster).reason,
        "HAProxy on rabbit-node2 accepts no commands: your configuration has no `socket` for it"
    );
}
