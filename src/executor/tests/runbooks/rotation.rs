//! Clients are kept away from a non-member, from before it leaves until it has rejoined. Other
//! states of its servers are left alone.

use rmqtop_commands::Change;
use rmqtop_executor::journal::remembered::taken_out;
use rmqtop_model::{Moment, NodeType};
use rmqtop_runbooks::{Action, Plan, RestartManner, RunOutcome, Step};
use rmqtop_testkit::cluster::{Cluster, Life, host, node};
use rmqtop_testkit::doubles::{Act, Ran, Reply, World, act, commands};
use rmqtop_testkit::planning;
use rstest::rstest;

fn leave() -> Action {
    Action::Leave { node: node(2) }
}

fn forget() -> Action {
    Action::Forget {
        node: node(2),
        via: None,
    }
}

fn wipe() -> Action {
    Action::Wipe { node: node(2) }
}

fn join() -> Action {
    Action::Join {
        node: node(2),
        to: None,
        kind: NodeType::Disc,
    }
}

pub(crate) fn plan(action: &Action, cluster: &Cluster) -> Plan {
    let now = Moment::ORIGIN;
    planning::plan(action, &cluster.model(now), now).unwrap()
}

pub(crate) async fn done(action: &Action, cluster: &Cluster) -> Ran {
    let count = commands(&plan(action, cluster));
    let acts = (0..count).map(|_| Act::works());
    let ran = act(World::new(cluster.clone(), acts), action).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
    ran
}

/// The server states sent to HAProxy, in order; `-` for every other command.
pub(crate) fn told(ran: &Ran) -> Vec<&str> {
    let word = |line: &String| {
        let is_told = line.contains("set server");
        ["maint", "ready", "drain"]
            .into_iter()
            .find(|word| is_told && line.ends_with(word))
            .unwrap_or("-")
    };
    ran.sent.iter().map(word).collect()
}

fn stranger() -> Cluster {
    let mut cluster = Cluster::healthy();
    cluster.strangers = vec![2];
    cluster
}

/// A node that is not a member and holds data.
fn laden() -> Cluster {
    Cluster {
        laden: vec![2],
        ..stranger()
    }
}

#[rstest]
#[case::leaves(leave(), Cluster::healthy())]
#[case::leaves_stopped(leave(), Cluster::healthy().with_life(2, Life::AppStopped))]
#[case::forgotten(forget(), Cluster::healthy())]
#[case::forgotten_dead(forget(), Cluster::healthy().with_life(2, Life::HostDead))]
#[case::wiped(wipe(), laden())]
#[tokio::test(start_paused = true)]
async fn servers_of_a_removed_node_are_taken_out_first_and_stay_out(
    #[case] action: Action,
    #[case] before: Cluster,
) {
    let ran = done(&action, &before).await;
    let told = told(&ran);
    assert_eq!(told[..2], ["maint", "maint"], "{}", ran.story());
    assert!(told[2..].iter().all(|word| *word == "-"), "{}", ran.story());
    assert_eq!(ran.cluster.out, [(0, 2), (1, 2)]);
}

/// A TCP backend to the port of another protocol; the configuration names no backend.
fn mqtt() -> Cluster {
    Cluster {
        second: Some(1883),
        ..Cluster::healthy()
    }
}

/// HAProxy knows the members by addresses that only their hosts report.
fn inner_net() -> Cluster {
    Cluster {
        inner_net: true,
        ..Cluster::healthy()
    }
}

/// A step is verified on the server that its command changed, whatever the plan knew about the
/// member's ports and addresses.
#[rstest]
#[tokio::test(start_paused = true)]
async fn a_step_is_verified_on_the_servers_it_changed(
    #[values(mqtt(), inner_net())] before: Cluster,
    #[values(leave(), forget(), wipe())] action: Action,
) {
    let before = if action == wipe() {
        Cluster {
            strangers: vec![2],
            laden: vec![2],
            ..before
        }
    } else {
        before
    };
    let ran = done(&action, &before).await;
    assert_eq!(ran.cluster.out, [(0, 2), (1, 2)]);
    let second = before
        .second
        .map_or_else(Vec::new, |_| vec![(0, 2), (1, 2)]);
    assert_eq!(ran.cluster.second_out, second, "{}", ran.story());
}

/// Clients return once the node is a member again and ready to serve.
#[tokio::test(start_paused = true)]
async fn a_node_that_has_rejoined_gets_clients_again() {
    let left = done(&leave(), &Cluster::healthy()).await.cluster;
    let ran = done(&join(), &left).await;
    let told = told(&ran);
    assert!(told.ends_with(&["-", "ready", "ready"]), "{}", ran.story());
    assert!(ran.cluster.out.is_empty());
    let stale = Cluster::healthy().with_life(2, Life::AppStopped);
    let rejoin = Action::Rejoin {
        node: node(2),
        to: None,
    };
    let ran = done(&rejoin, &stale).await;
    let told = self::told(&ran);
    assert!(
        told.starts_with(&["maint", "maint", "-"]),
        "{}",
        ran.story()
    );
    assert!(told.ends_with(&["-", "ready", "ready"]), "{}", ran.story());
}

/// A member with servers in two backends, AMQP with and without TLS: each gets its own command and
/// its own proof, and each comes back.
#[rstest]
#[case(leave(), Life::Running, "maint", &[])]
#[case(Action::RollingRestart { only: vec![node(2)], manner: RestartManner::Service }, Life::Running, "drain", &["ready"; 4])]
#[case(Action::Rejoin { node: node(2), to: None }, Life::AppStopped, "maint", &["ready"; 4])]
#[tokio::test(start_paused = true)]
async fn every_server_of_a_member_gets_the_command(
    #[case] action: Action,
    #[case] life: Life,
    #[case] word: &str,
    #[case] back: &[&str],
) {
    let mut cluster = Cluster::healthy().with_life(2, life);
    cluster.second = Some(5671);
    let plan = plan(&action, &cluster);
    let mut ids: Vec<&str> = plan.steps.iter().map(|step| step.id.as_str()).collect();
    ids.sort_unstable();
    assert!(ids.windows(2).all(|two| two[0] != two[1]), "{ids:?}");
    let ran = done(&action, &cluster).await;
    let mut said = told(&ran);
    said.retain(|word| *word != "-");
    assert_eq!(said, [&[word; 4], back].concat(), "{}", ran.story());
    assert_eq!(ran.cluster.second_out.is_empty(), !back.is_empty());
}

/// A server that gets no clients even if its checks succeed is neither taken out nor awaited.
#[rstest]
#[case::no_weight("UP", 0, Life::Running)]
#[case::no_weight_down("UP", 0, Life::AppStopped)]
#[case::by_its_check("NOLB", 1, Life::Running)]
#[tokio::test(start_paused = true)]
async fn a_server_that_gets_no_clients_anyway_is_left_alone(
    #[case] word: &'static str,
    #[case] weight: u64,
    #[case] life: Life,
) {
    let mut cluster = Cluster::healthy().with_life(2, life);
    cluster.odd_rows = vec![(2, word, weight)];
    let action = match life {
        Life::AppStopped => Action::Rejoin {
            node: node(2),
            to: None,
        },
        _ => leave(),
    };
    let ran = done(&action, &cluster).await;
    assert!(
        told(&ran).iter().all(|word| *word == "-"),
        "{}",
        ran.story()
    );
}

/// An operator who took a member's server out had a reason.
#[test]
fn a_member_server_taken_out_by_hand_stays_out() {
    let mut cluster = Cluster::healthy();
    cluster.maint = vec![2];
    let plan = plan(&join(), &cluster);
    assert!(!plan.steps.iter().any(|step| step.id.starts_with("lb-")));
}

/// The server of a node that is not a member stays out too, unless an earlier run took it out. The
/// plan says so.
#[test]
fn a_non_member_server_taken_out_by_hand_stays_out() {
    let rejoin = Action::Rejoin {
        node: node(2),
        to: None,
    };
    let mut cluster = stranger();
    cluster.maint = vec![2];
    for action in [join(), rejoin] {
        let plan = plan(&action, &cluster);
        assert!(!plan.steps.iter().any(|step| step.id.starts_with("lb-")));
        let words = plan.blast_radius().join("\n");
        for on in ["rabbit-node1", "rabbit-node2"] {
            let line = format!(
                "HAProxy on {on} keeps mq-node3 of rabbit@rabbit-node3 in MAINT (no run in the \
                 local journal took it out)"
            );
            assert!(words.contains(&line), "{words}");
        }
    }
}

/// The journal remembers which servers a run took out, until another run puts them back.
#[tokio::test(start_paused = true)]
async fn the_journal_records_which_servers_were_taken_out() {
    let names = |ran: &Ran| {
        let out = taken_out(&ran.state, "prod").unwrap();
        let out = out.into_iter();
        out.map(|(on, _, server)| format!("{on} {}", server.as_str()))
            .collect::<Vec<_>>()
    };
    let left = done(&leave(), &Cluster::healthy()).await;
    assert_eq!(
        names(&left),
        ["rabbit-node1 mq-node3", "rabbit-node2 mq-node3"]
    );
    assert!(taken_out(&left.state, "other").unwrap().is_empty());
    let stale = Cluster::healthy().with_life(2, Life::AppStopped);
    let rejoin = Action::Rejoin {
        node: node(2),
        to: None,
    };
    assert!(names(&done(&rejoin, &stale).await).is_empty());
}

/// An operator takes a server out after the plan was made: the run has nothing to undo there.
#[rstest]
#[case(Action::RollingRestart { only: vec![node(2)], manner: RestartManner::Service }, Life::Running, "drain")]
#[case(Action::Rejoin { node: node(2), to: None }, Life::AppStopped, "maint")]
#[tokio::test(start_paused = true)]
async fn only_what_this_run_took_out_is_put_back(
    #[case] action: Action,
    #[case] life: Life,
    #[case] word: &str,
) {
    let cluster = Cluster::healthy().with_life(2, life);
    let acts = (0..9).map(|_| Act::works());
    let mut world = World::new(cluster, acts);
    world.lose_after = Some((1, |cluster| {
        if !cluster.out.contains(&(1, 2)) {
            cluster.out.push((1, 2));
        }
    }));
    let ran = act(world, &action).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
    let mut said = told(&ran);
    said.retain(|word| *word != "-");
    assert_eq!(said, [word, "ready"], "{}", ran.story());
    assert!(ran.story().contains("left as it is"), "{}", ran.story());
}

/// A load balancer that accepts no commands, or does not answer, is named in the plan.
#[test]
fn a_load_balancer_without_a_socket_is_named() {
    let mut cluster = Cluster::healthy();
    cluster.untold = vec![1];
    for action in [leave(), forget()] {
        let plan = plan(&action, &cluster);
        let out: Vec<&str> = plan
            .steps
            .iter()
            .map(|step| step.id.as_str())
            .filter(|id| id.starts_with("lb-"))
            .collect();
        assert_eq!(out, ["lb-out-rabbit-node1"]);
        let words = plan.blast_radius().join("\n");
        assert!(
            words.contains(
                "HAProxy on rabbit-node2 accepts no commands (your configuration has no \
                `socket` for it): it may send clients to rabbit@rabbit-node3"
            ),
            "{words}"
        );
        assert!(
            words
                .contains("HAProxy on rabbit-node1 no longer sends clients to rabbit@rabbit-node3"),
            "{words}"
        );
    }
    let mut cluster = Cluster::healthy();
    cluster.balancers = Vec::new();
    let words = plan(&leave(), &cluster).blast_radius().join("\n");
    assert!(!words.contains("HAProxy"), "{words}");
}

/// A socket known to refuse commands does not block the plan: the plan names that HAProxy and sends
/// it nothing.
#[rstest]
#[case::leaves(leave(), Cluster::healthy())]
#[case::forgotten_dead(forget(), Cluster::healthy().with_life(2, Life::HostDead))]
#[case::wiped(wipe(), laden())]
#[case::rolls(Action::RollingRestart { only: vec![node(2)], manner: RestartManner::Service }, Cluster::healthy())]
fn a_haproxy_that_accepts_no_commands_gets_none(#[case] action: Action, #[case] cluster: Cluster) {
    let now = Moment::ORIGIN;
    let mut model = cluster.model(now);
    let why = "its level is user, not admin".to_owned();
    model.socket_faults.insert(host(1), why.clone());
    let plan = planning::plan(&action, &model, now).unwrap();
    let is_told = |step: &Step| matches!(step.change, Some(Change::Haproxy(_)));
    let mut told = plan.steps.iter().filter(|step| is_told(step));
    assert!(told.all(|step| step.host == host(0)));
    let evidence = plan.preflight.iter().flat_map(|check| &check.evidence);
    let effects = plan.blast_radius();
    let mut words = effects.iter().chain(evidence);
    assert!(
        words.any(|line| line.contains("HAProxy on rabbit-node2") && line.contains(&why)),
        "{plan:?}"
    );
}

/// A run that ends before it changed the membership says how to put the member back into service.
#[tokio::test(start_paused = true)]
async fn a_run_that_fails_early_says_how_to_undo_it() {
    // Returning its servers fails too.
    let fails = Act::new(None, Reply::Exit(69));
    let acts = [Act::works(), Act::works(), fails, fails, fails];
    let ran = act(World::new(Cluster::healthy(), acts), &leave()).await;
    let RunOutcome::Failed { reason } = &ran.outcome else {
        panic!("{}", ran.story());
    };
    for word in ["back into service", "start_app", "mq-node3 state ready"] {
        assert!(reason.contains(word), "{word}: {reason}");
    }
}

/// A node that runs as a member but does not serve a virtual host has not joined completely.
#[tokio::test(start_paused = true)]
async fn a_join_is_complete_when_every_virtual_host_runs() {
    let mut cluster = stranger();
    cluster.vhosts_down = vec![(2, "orders".to_owned())];
    let acts = (0..8).map(|_| Act::works());
    let ran = act(World::new(cluster, acts), &join()).await;
    let RunOutcome::Failed { reason } = &ran.outcome else {
        panic!("{}", ran.story());
    };
    assert!(reason.contains("orders"), "{reason}");
}
