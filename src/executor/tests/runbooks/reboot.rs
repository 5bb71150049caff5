//! `rolling-restart --reboot`: what it refuses, in which order hosts reboot, where the VIP is meanwhile,
//! and that no host reboots twice.

use rmqtop_model::{Access, Keepalived, Model, Moment, QueueType};
use rmqtop_runbooks::{Action, Plan, Refusal, RestartManner, RunOutcome};
use rmqtop_testkit::cluster::{Cluster, host, node};
use rmqtop_testkit::doubles::{Act, Outlines, Reply, World, act, resume};
use rmqtop_testkit::planning;
use std::time::Duration;

fn reboots(only: &[usize]) -> Action {
    Action::RollingRestart {
        only: only.iter().map(|index| node(*index)).collect(),
        manner: RestartManner::Reboot,
    }
}

fn cluster() -> Cluster {
    let mut cluster = Cluster::healthy().with_queue("orders", QueueType::Quorum, &[0, 1, 2]);
    cluster.version = "4.3.6".to_owned();
    cluster.khepri = Some(true);
    cluster
}

fn plan_on(model: &Model, only: &[usize]) -> Result<Plan, Refusal> {
    planning::plan(&reboots(only), model, Moment::ORIGIN)
}

fn plan(cluster: &Cluster, only: &[usize]) -> Result<Plan, Refusal> {
    plan_on(&cluster.model(Moment::ORIGIN), only)
}

#[test]
fn the_plan_matches_the_snapshot() {
    let mut outlines = Outlines::default();
    outlines.plan("all", &plan(&cluster(), &[]).unwrap());
    insta::assert_snapshot!("plans", outlines.text());
}

#[test]
fn the_action_displays_and_round_trips_through_json() {
    let action = reboots(&[2]);
    let words = "rolling-restart --only rabbit@rabbit-node3 --reboot";
    assert_eq!(action.to_string(), words);
    let json = serde_json::to_string(&action).unwrap();
    assert_eq!(serde_json::from_str::<Action>(&json).unwrap(), action);
    // Older journals do not record the manner of the restart.
    let old = r#"{"runbook":"rolling-restart","only":[]}"#;
    let old: Action = serde_json::from_str(old).unwrap();
    assert_eq!(old.to_string(), "rolling-restart");
}

/// The refusal names whatever would not come back or would go down with the host, and the remedy.
#[test]
fn unsafe_reboots_are_refused() {
    let mut outlines = Outlines::default();
    let mut refused = |what: &str, only: &[usize], model: &Model| {
        outlines.refusal(what, &plan_on(model, only).expect_err(what));
    };
    for (at, unit) in [(2, "rabbitmq-server"), (1, "haproxy"), (0, "keepalived")] {
        let mut cluster = cluster();
        cluster.switched_off = vec![(at, unit)];
        refused(unit, &[], &cluster.model(Moment::ORIGIN));
    }
    let mut alone = cluster();
    alone.unkept = vec![1];
    refused("no standby", &[], &alone.model(Moment::ORIGIN));
    let mut twins = cluster().model(Moment::ORIGIN);
    twins.inventory.hosts[2].machine = host(1);
    refused("two nodes on one host", &[2], &twins);
    let mut here = cluster().model(Moment::ORIGIN);
    here.inventory.hosts[2].access = Access::Local;
    refused("this machine", &[2], &here);
    let mut silent = cluster().model(Moment::ORIGIN);
    silent.machines.remove(&host(2));
    refused("unknown", &[2], &silent);
    insta::assert_snapshot!("refusals", outlines.text());
}

/// A disabled service does not matter on a host that is not rebooted.
#[test]
fn only_hosts_that_reboot_are_checked() {
    let mut cluster = cluster();
    cluster.switched_off = vec![(1, "haproxy")];
    assert!(plan(&cluster, &[2]).is_ok());
}

/// A load balancer without a member stays as it is, and the plan says so.
#[test]
fn a_host_without_a_member_is_not_rebooted() {
    let mut model = cluster().model(Moment::ORIGIN);
    let mut front = model.inventory.hosts[2].clone();
    (front.name, front.machine, front.node) = (host(7), host(7), None);
    front.keepalived = Keepalived::Absent;
    model.inventory.hosts.push(front);
    let plan = plan_on(&model, &[]).unwrap();
    let words = "only the members' hosts reboot: rabbit-node8 stays as it is".to_owned();
    assert!(plan.blast_radius().contains(&words), "{plan:#?}");
    assert!(plan.steps.iter().all(|step| step.host != host(7)));
}

/// The holder of the VIP comes last, and releases it before rebooting; each host boots once.
#[tokio::test(start_paused = true)]
async fn every_host_reboots_once() {
    let ran = act(World::new(cluster(), vec![Act::soon(); 30]), &reboots(&[])).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
    assert_eq!(ran.cluster.boots, [2; 3]);
    assert_eq!(ran.cluster.holder, Some(0));
    assert!(ran.cluster.draining.is_empty() && ran.cluster.spared.is_empty());
    let whole = ran.sent.iter().filter(|line| line.starts_with("systemctl"));
    let whole: Vec<&String> = whole.collect();
    let reboot = "systemctl reboot";
    assert_eq!(whole, [reboot, reboot, "systemctl stop keepalived", reboot]);
}

/// A reboot always drops the connection; the host's next boot proves success.
#[tokio::test(start_paused = true)]
async fn a_lost_connection_is_not_a_failure() {
    let late = Act::new(Some(Duration::from_secs(200)), Reply::Lost);
    let acts = [vec![Act::works(); 3], vec![late], vec![Act::works(); 3]].concat();
    let ran = act(World::new(cluster(), acts), &reboots(&[2])).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
    assert_eq!(ran.cluster.boots, [1, 1, 2]);
}

/// A host that never comes back ends the run, before another one is touched; a resumed run does not
/// reboot it again.
#[tokio::test(start_paused = true)]
async fn the_run_stops_at_a_host_that_does_not_come_back() {
    let gone = Act::new(None, Reply::Lost);
    let acts = [vec![Act::works(); 3], vec![gone]].concat();
    let ran = act(World::new(cluster(), acts), &reboots(&[])).await;
    let story = ran.story();
    assert!(matches!(ran.outcome, RunOutcome::Unknown { .. }), "{story}");
    assert_eq!(ran.sent.len(), 4, "{story}");
    let mut cluster = ran.cluster.clone();
    cluster.boots[1] += 1;
    cluster.draining.clear();
    cluster.spared.retain(|(on, _)| *on != 1);
    let resumed = resume(
        World::new(cluster, vec![Act::soon(); 30]),
        &ran.state,
        &ran.id,
    )
    .await;
    assert_eq!(resumed.outcome, RunOutcome::Done);
    assert_eq!(resumed.world.cluster.boots, [2; 3]);
}

/// The VIP moved to the host that is next to reboot: the run stops rather than cut off its clients.
#[tokio::test(start_paused = true)]
async fn a_vip_that_moved_meanwhile_ends_the_run() {
    let mut cluster = cluster();
    cluster.balancers = vec![0, 2];
    let mut world = World::new(cluster, vec![Act::works(); 30]);
    world.lose_after = Some((6, |cluster| cluster.holder = Some(2)));
    let ran = act(world, &reboots(&[1, 2])).await;
    let story = ran.story();
    assert!(matches!(ran.outcome, RunOutcome::Failed { .. }), "{story}");
    assert_eq!((ran.sent.len(), ran.cluster.boots), (6, vec![1, 2, 1]));
    let why = "rabbit-node3 still holds 192.168.0.200";
    assert!(story.contains(why), "{story}");
}
