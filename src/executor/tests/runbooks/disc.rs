//! The runbooks that touch a host's disk (`wipe` and `cookie-align`), and the name and cookie
//! checks before a join. Covers plans, refusals, a fault at every step, and that a second run sends
//! nothing. No cookie is ever reported.

use rmqtop_model::{
    DataPath, DataReport, DataState, Model, Moment, NameReport, NodeType, Payload, PortKind, Shown,
    SourceKind,
};
use rmqtop_runbooks::{Action, Plan, Refusal, Verdict};
use rmqtop_testkit::cluster::{Cluster, Life, host, node};
use rmqtop_testkit::doubles::{Outlines, World, act, commands, faulted, overtaken, twice};
use rmqtop_testkit::planning;
use rstest::rstest;

/// The test cases, named after runbook and starting state. All act on member 3.
const ALL: [&str; 5] = [
    "wipe",
    "wipe-stopped",
    "wipe-empty",
    "cookie-align",
    "cookie-align-stopped",
];

fn action(name: &str) -> Action {
    match name {
        "wipe" | "wipe-stopped" | "wipe-empty" => Action::Wipe { node: node(2) },
        "cookie-align" => Action::CookieAlign { nodes: Vec::new() },
        "cookie-align-stopped" => Action::CookieAlign {
            nodes: vec![node(2)],
        },
        other => panic!("{other}"),
    }
}

/// A cluster of two, and a third node on which the runbook has something to do.
fn before(name: &str) -> Cluster {
    let mut cluster = Cluster::healthy();
    cluster.strangers = vec![2];
    match name {
        "wipe" => cluster.laden = vec![2],
        // Like a member that was kicked out.
        "wipe-stopped" => cluster.lives[2] = Life::AppStopped,
        "wipe-empty" => {
            cluster.lives[2] = Life::Down;
            cluster.aside = vec![(2, "/var/lib/rabbitmq/mnesia.bak-20260101-000000".to_owned())];
        }
        "cookie-align" => cluster.odd_cookies = vec![2],
        "cookie-align-stopped" => {
            cluster.odd_cookies = vec![2];
            cluster.lives[2] = Life::Down;
        }
        other => panic!("{other}"),
    }
    cluster
}

fn planned(action: &Action, model: &Model) -> Result<Plan, Refusal> {
    planning::plan(action, model, Moment::ORIGIN)
}

fn plan(name: &str) -> Plan {
    let model = before(name).model(Moment::ORIGIN);
    planned(&action(name), &model).unwrap_or_else(|refusal| panic!("{name}: {refusal}"))
}

#[test]
fn plans_match_the_snapshot() {
    let mut outlines = Outlines::default();
    for name in ALL {
        outlines.plan(name, &plan(name));
    }
    insta::assert_snapshot!("plans", outlines.text());
}

#[tokio::test(start_paused = true)]
async fn each_runbook_succeeds_and_a_second_run_sends_nothing() {
    for name in ALL {
        let count = commands(&plan(name));
        let ran = twice(&action(name), before(name), count).await;
        assert_eq!(ran.sent.len(), count, "{name}: {}", ran.story());
    }
}

#[tokio::test(start_paused = true)]
async fn handles_a_fault_at_every_step() {
    for name in ALL {
        let count = commands(&plan(name));
        faulted(&action(name), &before(name), count, 70).await;
    }
}

/// Output that is not a key is not reported, and the change is not sent.
#[tokio::test(start_paused = true)]
async fn a_cookie_that_cannot_be_encrypted_is_not_copied() {
    let name = "cookie-align-stopped";
    let mut world = World::new(before(name), []);
    world.seals_nothing = Some("sh: 1: openssl: not found");
    let ran = act(world, &action(name)).await;
    assert_eq!((ran.sent.len(), ran.marks().as_str()), (0, "X"));
    assert!(
        ran.story().contains("openssl: not found"),
        "{}",
        ran.story()
    );
}

#[tokio::test(start_paused = true)]
async fn a_run_is_refused_if_the_cluster_changed_since_planning() {
    for name in ALL {
        overtaken(&action(name), before(name)).await;
    }
}

/// Asserts that `action` is refused with this reason and this alternative.
fn refused(action: &Action, model: &Model, reason: &str, instead: &str) {
    let refusal = planned(action, model).unwrap_err();
    let told = refusal.advice().unwrap_or_default();
    assert!(refusal.reason.contains(reason), "{}", refusal.reason);
    assert!(told.contains(instead), "{told}");
}

#[test]
fn a_member_is_not_wiped() {
    let mut cluster = Cluster::healthy();
    let wipe = Action::Wipe { node: node(2) };
    let first = "leave rabbit@rabbit-node3, or forget rabbit@rabbit-node3";
    let lists = "rabbit-node1 lists rabbit@rabbit-node3";
    refused(&wipe, &cluster.model(Moment::ORIGIN), lists, first);
    cluster.lives[2] = Life::Down;
    refused(&wipe, &cluster.model(Moment::ORIGIN), lists, first);
    cluster.strangers = vec![2];
    cluster.lives[2] = Life::HostDead;
    let model = cluster.model(Moment::ORIGIN);
    refused(&wipe, &model, "unreachable", "restore rabbit-node3");
}

#[rstest]
#[case(DataState::Link, "rabbit@rabbit-node3", "a symbolic link")]
#[case(DataState::Mount, "rabbit@rabbit-node3", "a file system of its own")]
#[case(DataState::Directory, "other@rabbit-node3", "other@rabbit-node3")]
fn data_that_may_belong_to_something_else_is_not_moved(
    #[case] state: DataState,
    #[case] holds: &str,
    #[case] reason: &str,
) {
    let mut cluster = before("wipe-stopped");
    cluster.mute.push((SourceKind::Data, 2));
    let mut model = cluster.model(Moment::ORIGIN);
    let wipe = Action::Wipe { node: node(2) };
    refused(&wipe, &model, "", "move it by hand");
    let report = DataReport {
        dir: DataPath::parse("/srv/mq/mnesia").unwrap(),
        by: Shown::new("MNESIA_BASE in /etc/rabbitmq/rabbitmq-env.conf"),
        state,
        holds: vec![Shown::new(holds)],
        runtimes: 1,
        aside: Vec::new(),
    };
    let mut seen = cluster.look(&[SourceKind::Data], Moment::ORIGIN);
    seen.retain(|seen| seen.source.host.as_str() == "rabbit-node3");
    let mut seen = seen.pop().unwrap();
    seen.outcome = Ok(Payload::Data(report));
    model.apply(seen);
    refused(&wipe, &model, reason, "by hand, with the service stopped");
}

#[test]
fn a_running_member_keeps_its_cookie() {
    let mut cluster = Cluster::healthy();
    cluster.odd_cookies = vec![2];
    let align = Action::CookieAlign { nodes: Vec::new() };
    let model = cluster.model(Moment::ORIGIN);
    refused(
        &align,
        &model,
        "rabbit@rabbit-node3 is a member",
        "stop-node rabbit@rabbit-node3",
    );
    let first = Action::CookieAlign {
        nodes: vec![node(0)],
    };
    refused(
        &first,
        &model,
        "rabbit@rabbit-node1 is a running member",
        "name only nodes other than rabbit@rabbit-node1",
    );
}

fn join() -> Action {
    Action::Join {
        node: node(2),
        to: None,
        kind: NodeType::Disc,
    }
}

#[test]
fn a_refused_join_gives_the_reason() {
    let mut cluster = Cluster::healthy();
    cluster.strangers = vec![2];
    cluster.odd_cookies = vec![2];
    let model = cluster.model(Moment::ORIGIN);
    refused(
        &join(),
        &model,
        "cookie",
        "cookie-align rabbit@rabbit-node3",
    );

    cluster.odd_cookies = Vec::new();
    cluster.mute.push((SourceKind::Names, 2));
    let mut model = cluster.model(Moment::ORIGIN);
    let mut seen = cluster.look(&[SourceKind::Names], Moment::ORIGIN);
    let mut seen = seen.pop().unwrap();
    seen.outcome = Ok(Payload::Names(NameReport::default()));
    model.apply(seen.clone());
    // If the Erlang VMs reach each other, the result of getent does not matter.
    let plan = planning::plan(&join(), &model, Moment::ORIGIN).unwrap();
    let names = plan.preflight.iter().find(|check| check.id == "P14");
    assert_eq!(names.unwrap().verdict, Verdict::Warning);

    cluster.lives[2] = Life::AppStopped;
    let mut model = cluster.model(Moment::ORIGIN);
    model.apply(seen);
    refused(&join(), &model, "cannot resolve", "/etc/hosts");
}

/// One Erlang port blocked in one direction refuses the join; a blocked API port only warns.
#[test]
fn a_closed_port_keeps_a_node_from_joining() {
    let mut cluster = Cluster::healthy();
    cluster.strangers = vec![2];
    cluster.lives[2] = Life::AppStopped;
    cluster.cut = vec![(0, 2, PortKind::Erlang)];
    let model = cluster.model(Moment::ORIGIN);
    let why = "rabbit-node1 gets no answer at port 25672 of rabbit-node3 (Erlang)";
    refused(&join(), &model, why, "open these ports");

    let mut cluster = Cluster::healthy();
    cluster.strangers = vec![2];
    let ports = |cluster: &Cluster| {
        let plan = planning::plan(&join(), &cluster.model(Moment::ORIGIN), Moment::ORIGIN).unwrap();
        let check = plan.preflight.iter().find(|check| check.id == "P84");
        check.unwrap().verdict
    };
    assert_eq!(ports(&cluster), Verdict::Passed);
    cluster.cut = vec![(0, 2, PortKind::Api)];
    assert_eq!(ports(&cluster), Verdict::Warning);
}

#[test]
fn a_join_without_any_api_names_the_missing_plugin() {
    let mut cluster = Cluster::healthy();
    cluster.lives = vec![Life::AppStopped; 3];
    let model = cluster.model(Moment::ORIGIN);
    refused(
        &join(),
        &model,
        "no other member runs",
        "rabbitmq_management",
    );
}

#[test]
fn a_disc_member_does_not_join_as_ram() {
    let action = Action::Join {
        node: node(2),
        to: None,
        kind: NodeType::Ram,
    };
    let model = Cluster::healthy().model(Moment::ORIGIN);
    refused(
        &action,
        &model,
        "already a disc member",
        "node-type rabbit@rabbit-node3 ram",
    );
}

/// If the data volume is not mounted, a blank node would start under a member's name.
#[test]
fn a_member_without_its_data_is_not_started() {
    let mut cluster = Cluster::healthy().with_life(2, Life::Down);
    cluster.wiped = vec![2];
    let action = Action::StartNode { node: node(2) };
    let model = cluster.model(Moment::ORIGIN);
    refused(
        &action,
        &model,
        "holds no data of rabbit@rabbit-node3",
        "forget rabbit@rabbit-node3",
    );
    let restart = Action::RestartNode { node: node(2) };
    assert!(planning::plan(&restart, &model, Moment::ORIGIN).is_err());

    let start = Action::StartCluster;
    let plan = planning::plan(&start, &model, Moment::ORIGIN).unwrap();
    assert!(plan.steps.iter().all(|step| step.host != host(2)));
    assert_eq!(
        plan.blast_radius(),
        [
            "rabbit@rabbit-node3 stays down, because its data directory is gone, so it would start \
             blank: data held only there is unavailable"
        ]
    );

    // A node that is not a member has nothing to lose.
    cluster.strangers = vec![2];
    let model = cluster.model(Moment::ORIGIN);
    let action = Action::StartNode { node: node(2) };
    assert!(planning::plan(&action, &model, Moment::ORIGIN).is_ok());

    // A forgotten node keeps crashing because of its old data.
    cluster.wiped.clear();
    let model = cluster.model(Moment::ORIGIN);
    let refusal = planning::plan(&action, &model, Moment::ORIGIN).unwrap_err();
    let instead = refusal.advice().unwrap();
    assert!(
        instead.starts_with("rejoin rabbit@rabbit-node3"),
        "{instead}"
    );
}
