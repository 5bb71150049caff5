//! Servers that stay out of rotation when HAProxy reloads, on the embedded cluster.

use crate::begin;
use crate::runs::{again, all_well, done, node, until};
use rmqtop_cli::Demo;
use rmqtop_model::{Front, HostName, NodeType, Shown};
use rmqtop_runbooks::{Action, ServerManner, ServiceOrder};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;

/// haproxy.cfg of the first load balancer.
fn file(demo: &Demo) -> Vec<String> {
    let stage = &demo.simulation.stage;
    stage.with(|world| world.host(0).unwrap().haproxy_cfg.lines.clone())
}

/// Reloads the first load balancer, and returns which of its servers are in maintenance then.
async fn out_after_reload(demo: &Demo) -> Vec<bool> {
    let reload = Action::Service {
        host: HostName::parse("rabbit-node1").unwrap(),
        program: Front::Haproxy,
        order: ServiceOrder::Reload,
    };
    done(demo, reload).await;
    demo.simulation.stage.with(|world| {
        let servers = &world.host(0).unwrap().balancer.as_ref().unwrap().servers;
        let states = servers.iter().map(|server| server.admin.to_string());
        states.map(|state| state == "maint").collect()
    })
}

fn set(server: &str, to: &str, manner: ServerManner) -> Action {
    Action::LbServer {
        server: Shown::new(server),
        to: to.parse().unwrap(),
        shut_after: None,
        manner,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_left_stays_out_after_a_reload_until_it_joins() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let before = file(&demo);
    done(&demo, Action::Leave { node: node(2) }).await;
    assert_eq!(out_after_reload(&demo).await, [false, false, true]);
    let (to, kind) = (None, NodeType::Disc);
    done(
        &demo,
        Action::Join {
            node: node(2),
            to,
            kind,
        },
    )
    .await;
    assert_eq!(file(&demo), before);
    assert_eq!(out_after_reload(&demo).await, [false; 3]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_kept_state_survives_a_reload() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let (before, both) = (file(&demo), "mq-node2,mq-node3");
    done(&demo, set(both, "maint", ServerManner::Runtime)).await;
    assert_eq!(out_after_reload(&demo).await, [false; 3]);
    done(&demo, set(both, "maint", ServerManner::Keep)).await;
    assert_eq!(out_after_reload(&demo).await, [false, true, true]);
    again(&demo, set(both, "maint", ServerManner::Keep)).await;

    let ready = set(both, "ready", ServerManner::Runtime);
    let plan = demo.engine().plan(&ready).await.unwrap();
    assert!(plan.blast_radius()[1].contains("may undo it"), "{plan:#?}");
    done(&demo, set(both, "ready", ServerManner::Keep)).await;
    assert_eq!(file(&demo), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_servers_at_once_are_refused() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let all = set("mq-node1,mq-node2,mq-node3", "drain", ServerManner::Runtime);
    let refusal = demo.engine().plan(&all).await.unwrap_err();
    assert!(refusal.reason.contains("no other server"), "{refusal}");
}

/// Its clients leave, and come back once it is back in service.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_is_drained_and_put_back_into_service() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let told = |to: &str, shut_after: Option<&str>| Action::LbServer {
        manner: ServerManner::Runtime,
        server: Shown::new("mq-node3"),
        to: to.parse().unwrap(),
        shut_after: shut_after.map(|after| after.parse().unwrap()),
    };
    let tell = |to: &str| told(to, None);
    let sent = done(&demo, tell("drain")).await;
    assert_eq!(sent.len(), 2, "{sent:?}");
    again(&demo, tell("drain")).await;
    until(&demo, |found| found.iter().any(|(id, _)| id == "S3")).await;
    let sent = done(&demo, told("drain", Some("1s"))).await;
    assert_eq!(sent.len(), 1, "sessions come through the VIP: {sent:?}");
    done(&demo, tell("ready")).await;
    again(&demo, tell("ready")).await;
    done(&demo, tell("weight=5")).await;
    again(&demo, tell("weight=5")).await;
    all_well(&demo).await;
}
