//! The proxies for other protocols than AMQP: which servers are a member's, how runs take them out and put them back,
//! and what findings and `what-if` say about them.

use crate::rotation::{done, plan, told};
use rmqtop_commands::Change;
use rmqtop_diagnosis::Severity;
use rmqtop_diagnosis::what_if::what_if;
use rmqtop_model::{Model, Moment, Payload, ServerRow, ServerStatus, Shown, SourceKind, Subject};
use rmqtop_runbooks::{Action, Plan, RestartManner, RunEventKind, RunOutcome, ServerManner};
use rmqtop_testkit::cluster::{Cluster, Life, host, node};
use rmqtop_testkit::doubles::{Act, Reply, World, act};
use rmqtop_testkit::planning;
use rstest::rstest;

const NOW: Moment = Moment::ORIGIN;
const AMQP: &str = "rabbitmq_cluster/mq-node3";

fn proxy_to(port: u16) -> Cluster {
    Cluster {
        second: Some(port),
        ..Cluster::healthy()
    }
}

fn leave() -> Action {
    Action::Leave { node: node(2) }
}

fn restart() -> Action {
    Action::RollingRestart {
        only: vec![node(2)],
        manner: RestartManner::Service,
    }
}

/// The model, after `edit` has changed the servers of the second proxy on each load balancer.
fn edited(cluster: &Cluster, edit: impl Fn(&mut [ServerRow])) -> Model {
    let mut model = cluster.model(NOW);
    for mut observation in cluster.look(&[SourceKind::Haproxy], NOW) {
        if let Ok(Payload::Haproxy(report)) = &mut observation.outcome {
            edit(&mut report.backends[1].servers);
        }
        model.apply(observation);
    }
    model
}

/// The servers that get a command on the first load balancer.
fn commanded(plan: &Plan) -> Vec<String> {
    let steps = plan
        .steps
        .iter()
        .filter(|step| step.host == host(0) && step.takes_back.is_none());
    let names = steps.filter_map(|step| match &step.change {
        Some(Change::Haproxy(set)) => Some(format!("{}/{}", set.backend, set.server)),
        _ => None,
    });
    names.collect()
}

#[rstest]
#[case::mqtt(1883, &[AMQP, "second/iot-c"])]
#[case::mysql(3306, &[AMQP])]
fn the_port_decides_whatever_the_name(
    #[case] port: u16,
    #[case] expected: &[&str],
    #[values(0, 2, 3)] listed: usize,
) {
    let mut model = edited(&proxy_to(port), |servers| {
        servers[2].name = Shown::new("iot-c");
    });
    model
        .listeners
        .retain(|name, _| (0..listed).any(|at| node(at) == *name));
    assert_eq!(
        commanded(&planning::plan(&leave(), &model, NOW).unwrap()),
        expected
    );
}

#[test]
fn a_listener_on_another_address_of_the_host_is_another_service() {
    let mut model = proxy_to(1883).model(NOW);
    for listener in model.listeners.values_mut().flatten() {
        listener.bound = (listener.port == 1883).then(|| [127, 0, 0, 1].into());
    }
    assert_eq!(
        commanded(&planning::plan(&leave(), &model, NOW).unwrap()),
        [AMQP]
    );
}

#[test]
fn a_proxy_without_addresses_is_named_and_left_alone() {
    let model = edited(&proxy_to(1883), |servers| servers[2].address = None);
    let plan = planning::plan(&leave(), &model, NOW).unwrap();
    assert_eq!(commanded(&plan), [AMQP]);
    let words = plan.blast_radius().join("\n");
    assert!(
        words.contains("does not show where it sends the clients of second"),
        "{words}"
    );
}

#[tokio::test(start_paused = true)]
async fn the_servers_of_one_load_balancer_get_their_commands_together() {
    let ran = done(&leave(), &proxy_to(1883)).await;
    let order = ran.events.iter().filter_map(|event| match event.what {
        RunEventKind::Sending { step: ..4, .. } => Some('s'),
        RunEventKind::StepEnded { step: ..4, .. } => Some('e'),
        _ => None,
    });
    assert_eq!(order.collect::<String>(), "sseessee");
}

#[tokio::test(start_paused = true)]
async fn a_server_that_somebody_disables_after_the_plan_stays_out() {
    let mut world = World::new(proxy_to(1883), vec![Act::works(); 9]);
    world.lose_after = Some((1, |cluster| {
        if !cluster.second_out.contains(&(1, 2)) {
            cluster.second_out.push((1, 2));
        }
    }));
    let ran = act(world, &restart()).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
    assert_eq!(told(&ran), [["drain"; 3], ["-"; 3], ["ready"; 3]].concat());
    assert_eq!(ran.cluster.second_out, [(1, 2)]);
}

#[rstest]
#[tokio::test(start_paused = true)]
async fn the_other_servers_return_if_one_command_fails(#[values(0, 1, 2, 3)] failing: usize) {
    let mut acts = vec![Act::works(); 7];
    acts[failing] = Act::new(None, Reply::Exit(69));
    let ran = act(World::new(proxy_to(1883), acts), &leave()).await;
    assert!(
        matches!(ran.outcome, RunOutcome::Failed { .. }),
        "{}",
        ran.story()
    );
    assert!(
        ran.cluster.out.is_empty() && ran.cluster.second_out.is_empty(),
        "{}",
        ran.story()
    );
    assert_eq!(ran.cluster.lives[2], Life::Running);
}

#[test]
fn a_rolling_restart_points_to_clients_rebalance() {
    let mut cluster = Cluster::healthy();
    cluster.connections[2] = 40;
    assert!(plan(&restart(), &cluster).closing[0].ends_with("rmqtop run clients-rebalance"));
}

#[rstest]
#[case::same_name("mq-node3", "UP", &[AMQP, "second/mq-node3"], false)]
#[case::disabled("mq-node3", "MAINT", &[AMQP], false)]
#[case::one_proxy("second/mq-node3", "UP", &["second/mq-node3"], false)]
#[case::only_amqp(AMQP, "UP", &[AMQP], true)]
fn lb_server_acts_on_names(
    #[case] name: &str,
    #[case] status: &str,
    #[case] expected: &[&str],
    #[case] advises: bool,
) {
    let model = edited(&proxy_to(1883), |servers| {
        servers[2].status = ServerStatus::parse(status);
    });
    let action = Action::LbServer {
        server: Shown::new(name),
        to: "drain".parse().unwrap(),
        shut_after: None,
        manner: ServerManner::Runtime,
    };
    let plan = planning::plan(&action, &model, NOW).unwrap();
    assert_eq!(commanded(&plan), expected);
    assert_eq!(
        plan.blast_radius()
            .concat()
            .contains("lb-server second/mq-node3 drain"),
        advises
    );
}

#[test]
fn the_last_server_of_a_proxy_is_named() {
    let cluster = Cluster {
        second_out: vec![(0, 0), (0, 1)],
        ..proxy_to(1883)
    };
    let words = plan(&restart(), &cluster).blast_radius().join("\n");
    assert!(
        words.contains("HAProxy on rabbit-node1 has no server for second"),
        "{words}"
    );
    let worst = what_if(&cluster.model(NOW), &Subject::Node(node(2)), NOW).remove(0);
    assert_eq!(worst.severity, Severity::Critical);
    assert_eq!(
        worst.words,
        "second: clients cannot connect: HAProxy on rabbit-node1 has no broker left"
    );
}

fn found(model: &Model) -> Vec<String> {
    let all = rmqtop_testkit::reported(model, NOW).into_iter();
    let own = all.filter(|finding| finding.id.starts_with('H'));
    own.map(|finding| {
        format!(
            "{} {:?} {}",
            finding.id,
            finding.severity,
            finding.command().unwrap_or_default()
        )
    })
    .map(|line| line.trim_end().to_owned())
    .collect()
}

#[rstest]
#[case::healthy(1883, ["UP"; 3], &[])]
#[case::another_service(3306, ["DOWN"; 3], &[])]
#[case::rising(1883, ["UP", "UP", "DOWN 1/2"], &[])]
#[case::down(1883, ["UP", "UP", "DOWN"], &["H10 Warning"])]
#[case::forgotten(1883, ["UP", "UP", "MAINT"], &["H10 Warning lb-server second/mq-node3 ready"])]
#[case::all_down(1883, ["DOWN"; 3], &["H9 Critical", "H9 Warning"])]
fn findings_follow_the_servers(
    #[case] port: u16,
    #[case] states: [&str; 3],
    #[case] expected: &[&str],
) {
    let model = edited(&proxy_to(port), |servers| {
        for (server, state) in servers.iter_mut().zip(states) {
            server.status = ServerStatus::parse(state);
        }
    });
    assert_eq!(found(&model), expected);
}

#[test]
fn a_blank_node_that_gets_clients_is_reported_but_a_stopped_one_is_not() {
    let blank = Cluster {
        strangers: vec![2],
        out: vec![(0, 2), (1, 2)],
        ..proxy_to(1883)
    };
    assert_eq!(
        found(&blank.model(NOW)),
        ["H8 Critical lb-server second/mq-node3 maint"]
    );
    assert!(found(&proxy_to(1883).with_life(2, Life::AppStopped).model(NOW)).is_empty());
}
