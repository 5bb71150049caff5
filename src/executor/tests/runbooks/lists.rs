//! Plans and runs when the list of queues is incomplete, lacks figures, or takes the broker a long
//! time.

use rmqtop_model::{ClusterName, Model, Moment, QueueType, SourceKind};
use rmqtop_runbooks::conditions::facts;
use rmqtop_runbooks::{Action, Plan, Refusal, RunOutcome, Verdict};
use rmqtop_testkit::cluster::{Cluster, EVERYTHING, Life, Queue, node};
use rmqtop_testkit::doubles::{Act, Reply, World, act};
use rmqtop_testkit::planning;
use rstest::rstest;
use std::time::Duration;

fn plan(action: &Action, cluster: &Cluster) -> Result<Plan, Refusal> {
    let now = Moment::ORIGIN;
    planning::plan(action, &cluster.model(now), now)
}

/// The list of all queues is only requested if it can change the plan.
#[test]
fn plans_that_skip_the_queue_list_do_not_depend_on_it() {
    let queues = || {
        Cluster::healthy()
            .with_queue("orders", QueueType::Quorum, &[2, 0])
            .with_queue("old", QueueType::Classic, &[2])
    };
    let is = |life| queues().with_life(2, life);
    let all_down = Cluster {
        lives: vec![Life::Down; 3],
        ..queues()
    };
    let mut drained = queues();
    drained.draining = vec![2];
    let of = || node(2);
    let name = ClusterName::parse("other").unwrap();
    let cases = [
        (Action::StartApp { node: of() }, is(Life::AppStopped)),
        (Action::StartNode { node: of() }, is(Life::Down)),
        (Action::Revive { node: of() }, drained),
        (Action::CookieAlign { nodes: vec![of()] }, is(Life::Down)),
        (Action::RenameCluster { name }, queues()),
        (Action::StartCluster, is(Life::Down)),
        (Action::StartCluster, all_down.clone()),
        (
            Action::ForgetOffline {
                node: of(),
                on: node(1),
            },
            all_down.clone().with_life(2, Life::HostDead),
        ),
        (
            Action::RecoverLostNode,
            all_down.with_life(2, Life::HostDead),
        ),
    ];
    let now = Moment::ORIGIN;
    for (action, cluster) in cases {
        assert!(!facts::reads_queues(&action), "{action}");
        let mut unasked = Model::new(cluster.inventory());
        let kinds = EVERYTHING.into_iter();
        let kinds: Vec<SourceKind> = kinds.filter(|kind| *kind != SourceKind::Queues).collect();
        for observation in cluster.look(&kinds, now) {
            unasked.apply(observation);
        }
        let with = planning::plan(&action, &cluster.model(now), now).unwrap();
        let without = planning::plan(&action, &unasked, now);
        assert_eq!(Ok(with), without, "{action}");
    }
}

/// Queues that are on member 3 only, one of them not durable.
fn only_there() -> Cluster {
    let mut cluster = Cluster::healthy()
        .with_queue("invoices", QueueType::Classic, &[2])
        .with_queue("sessions", QueueType::Classic, &[2]);
    cluster.queues[1].durable = false;
    cluster
}

/// The cluster as seen by a user without permissions on the virtual host.
fn unseen() -> Cluster {
    Cluster {
        shown: Some(0),
        ..only_there()
    }
}

#[test]
fn no_member_is_removed_if_the_list_is_incomplete() {
    for action in [
        Action::Leave { node: node(2) },
        Action::Forget {
            node: node(2),
            via: None,
        },
    ] {
        assert!(plan(&action, &only_there()).is_ok());
        let refusal = plan(&action, &unseen()).unwrap_err();
        let p7 = refusal.preflight.iter().find(|check| check.id == "P7");
        assert_eq!(p7.unwrap().verdict, Verdict::CannotTell);
        assert!(
            refusal.reason.ends_with("0 of 2 queues are visible to mon"),
            "{}",
            refusal.reason
        );
    }
}

#[test]
fn an_incomplete_list_gives_a_lower_bound_for_what_a_stop_affects() {
    let action = Action::RestartApp { node: node(2) };
    let blast = plan(&action, &unseen()).unwrap().blast_radius();
    let bound = "0 of 2 queues are visible to mon: more queues may be affected than are named here";
    assert!(blast.iter().any(|line| line == bound), "{blast:#?}");
}

/// New queues, and a broker that keeps no statistics, report no message counts; the total of all
/// queues lags too.
#[rstest]
#[case::some(None, 80)]
#[case::none(Some(0), 0)]
fn an_unknown_message_count_is_not_zero(#[case] each: Option<u64>, #[case] all: u64) {
    let mut cluster = Cluster {
        tells_depths: false,
        ..only_there()
    };
    for queue in &mut cluster.queues {
        queue.messages = each.unwrap_or(queue.messages);
    }
    let action = Action::Leave { node: node(2) };
    let blast = plan(&action, &cluster).unwrap().blast_radius().join("; ");
    let words =
        format!("with an unknown number of messages (the cluster recently had {all} in all)");
    assert!(blast.contains(&words), "{words} in {blast}");
    assert!(!blast.contains(" 0 messages"), "{blast}");
}

#[test]
fn a_member_counts_its_own_connections() {
    let mut cluster = only_there();
    cluster.connections = vec![9, 2, 17];
    let action = Action::RestartApp { node: node(2) };
    let blast = plan(&action, &cluster).unwrap().blast_radius();
    assert!(
        blast.contains(&"17 connections close".to_owned()),
        "{blast:#?}"
    );
    cluster.mute = vec![(SourceKind::Totals, 0)];
    let now = Moment::ORIGIN;
    assert_eq!(cluster.model(now).connection_count(now), Some(28));
    cluster.mute.push((SourceKind::Management, 1));
    assert_eq!(cluster.model(now).connection_count(now), None);
}

/// Six thousand queues, as reported by a broker without statistics.
fn many() -> Cluster {
    let mut cluster = Cluster::untold();
    cluster.queues = (0..6000)
        .map(|at| Queue {
            name: format!("orders.{at}"),
            kind: QueueType::Classic,
            members: vec![at % 3],
            durable: true,
            messages: 0,
        })
        .collect();
    cluster.tells_depths = false;
    "4.3.6".clone_into(&mut cluster.version);
    cluster.khepri = Some(true);
    cluster
}

/// The members themselves report whether a quorum depends on them, so no queues are listed for
/// that.
#[tokio::test(start_paused = true)]
async fn a_run_skips_the_queue_list_if_the_members_can_answer() {
    let action = Action::RestartApp { node: node(2) };
    let ran = act(World::new(many(), [Act::works(), Act::works()]), &action).await;
    assert_eq!(ran.outcome, RunOutcome::Done);
    assert_eq!(ran.listings, []);
}

/// A wait that needs the list limits the load on the broker: listing takes at most 5% of the time.
#[tokio::test(start_paused = true)]
async fn queue_listings_are_throttled_during_a_wait() {
    let mut cluster = many();
    cluster.queues.push(Queue {
        name: "invoices".to_owned(),
        kind: QueueType::Quorum,
        members: vec![0, 1, 2],
        durable: true,
        messages: 0,
    });
    let takes = Duration::from_secs(2);
    let mut world = World::new(
        cluster,
        [Act::new(Some(Duration::from_secs(100)), Reply::Exit(0))],
    );
    world.listing_takes = takes;
    let action = Action::QuorumShrink { node: node(2) };
    let ran = act(world, &action).await;
    assert_eq!(ran.outcome, RunOutcome::Done);
    let waits = ran.listings.windows(2).skip(1);
    assert!(ran.listings.len() > 2, "{:?}", ran.listings);
    for pair in waits {
        let between = pair[1] - pair[0];
        assert!(between >= takes * 20, "{:?}", ran.listings);
    }
}
