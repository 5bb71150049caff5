//! Runbooks run to the end on the embedded cluster through the real executor, and a second run
//! finds that nothing is left to do and sends nothing.

use crate::{begin, planned, roots};
use rmqtop_cli::Demo;
use rmqtop_cli::commands::status::look;
use rmqtop_commands::{Confirmation, Execute};
use rmqtop_executor::journal;
use rmqtop_model::DocumentFormat;
use rmqtop_model::{
    ApplyTo, Definition, Failing, Front, HaproxyName, HostName, Mode, NodeName, NodeType,
    PolicyName, PolicyRule, RunId, Shown, VhostName,
};
use rmqtop_runbooks::documents;
use rmqtop_runbooks::guard::needs;
use rmqtop_runbooks::{
    Action, Noticed, Plan, Refusal, RestartManner, RunEvent, RunEventKind, RunOutcome, RunRecord,
    ServiceOrder, Verdict,
};
use rmqtop_simulator::{CheckScript, Event, Release, Scenario, Unit, World};
use rstest::rstest;
use std::time::{Duration, Instant};

pub(crate) fn node(at: usize) -> NodeName {
    NodeName::parse(&format!("rabbit@rabbit-node{}", at + 1)).unwrap()
}

/// The confirmation that `plan` requires.
pub(crate) fn confirmation(plan: &Plan) -> Confirmation {
    let typed = needs(plan).into_iter().map(|need| need.name().to_owned());
    Confirmation {
        execute: Execute::Yes,
        typed: typed.collect(),
    }
}

/// Plans `action` on the current state, confirms it, and runs it to completion. Returns the plan
/// and the events.
pub(crate) async fn run(demo: &Demo, action: &Action) -> Result<(Plan, Vec<RunEvent>), Refusal> {
    let plan = planned(demo, action).await?;
    Ok(execute(demo, plan).await)
}

pub(crate) async fn execute(demo: &Demo, plan: Plan) -> (Plan, Vec<RunEvent>) {
    let engine = demo.engine();
    crate::rights::are_listed(demo, &plan);
    let confirmation = confirmation(&plan);
    let mut handle = engine
        .start(plan.clone(), &Mode::Operate, &confirmation)
        .unwrap();
    let mut events = Vec::new();
    while let Some(event) = handle.next().await {
        events.push(event);
    }
    handle.ended().await.unwrap();
    (plan, events)
}

/// Runs the action, asserts that it succeeds, and returns the commands sent.
pub(crate) async fn done(demo: &Demo, action: Action) -> Vec<String> {
    let events = match run(demo, &action).await {
        Ok((_, events)) => events,
        Err(refusal) => panic!(
            "{action}: {}",
            documents::refusal(&refusal, DocumentFormat::Text)
        ),
    };
    let (mut sent, mut end) = (Vec::new(), None);
    for event in events {
        if let RunEventKind::Sending { command, .. } = event.what {
            sent.push(command);
        } else if let RunEventKind::Ended { outcome } = event.what {
            end = Some(outcome);
        }
    }
    assert_eq!(end, Some(RunOutcome::Done), "{action}: sent {sent:#?}");
    sent
}

/// Runs the action again and asserts that it sends nothing.
pub(crate) async fn again(demo: &Demo, action: Action) {
    let sent = done(demo, action).await;
    assert_eq!(sent, Vec::<String>::new());
}

pub(crate) async fn all_well(demo: &Demo) {
    until(demo, <[_]>::is_empty).await;
}

/// Like `all_well`, once the consumers have taken the messages that restarted mirrors lack.
pub(crate) async fn well_once_mirrors_catch_up(demo: &Demo) {
    until(demo, |found| found.iter().all(|(id, _)| id == "Q8")).await;
    demo.simulation.stage.skip(Duration::from_secs(120));
    all_well(demo).await;
}

/// Waits until the findings are as expected.
pub(crate) async fn until(demo: &Demo, is_so: impl Fn(&[(String, String)]) -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let found = roots(&look(&demo.engine()).await);
        if is_so(&found) {
            return;
        }
        assert!(Instant::now() < deadline, "{found:#?}");
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_app_is_restarted(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let sent = done(&demo, Action::RestartApp { node: node(2) }).await;
    assert!(
        sent.iter().any(|line| line.ends_with("stop_app")),
        "{sent:?}"
    );
    all_well(&demo).await;
    done(&demo, Action::StopApp { node: node(1) }).await;
    again(&demo, Action::StopApp { node: node(1) }).await;
    done(&demo, Action::StartApp { node: node(1) }).await;
    again(&demo, Action::StartApp { node: node(1) }).await;
    well_once_mirrors_catch_up(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_member_is_restarted_in_turn(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let restart = Action::RollingRestart {
        only: Vec::new(),
        manner: RestartManner::Service,
    };
    done(&demo, restart).await;
    all_well(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_leaves_and_joins_again(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    done(&demo, Action::Leave { node: node(2) }).await;
    again(&demo, Action::Leave { node: node(2) }).await;
    let join = Action::Join {
        node: node(2),
        to: None,
        kind: NodeType::Disc,
    };
    done(&demo, join.clone()).await;
    again(&demo, join).await;
    all_well(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dead_member_is_forgotten_and_comes_back(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::NodeDown, release).await;
    let forget = Action::Forget {
        node: node(2),
        via: None,
    };
    done(&demo, forget.clone()).await;
    again(&demo, forget).await;
    let rejoin = Action::Rejoin {
        node: node(2),
        to: None,
    };
    done(&demo, rejoin.clone()).await;
    again(&demo, rejoin).await;
    all_well(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_cluster_is_stopped_and_started(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    done(&demo, Action::StopCluster).await;
    again(&demo, Action::StopCluster).await;
    done(&demo, Action::StartCluster).await;
    again(&demo, Action::StartCluster).await;
    well_once_mirrors_catch_up(&demo).await;
}

/// rabbit-node1 holds the VIP.
#[rstest]
#[case("rabbit-node2", Front::Haproxy)]
#[case("rabbit-node1", Front::Keepalived)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn haproxy_and_keepalived_are_stopped_started_and_reloaded(
    #[case] host: &str,
    #[case] program: Front,
) {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let service = |order| Action::Service {
        host: HostName::parse(host).unwrap(),
        program,
        order,
    };
    done(&demo, service(ServiceOrder::Stop)).await;
    // The next run would be refused while the VIP is still moving to another host.
    let is_held = |found: &[(String, String)]| found.iter().all(|(id, _)| id != "D6");
    until(&demo, |found| !found.is_empty() && is_held(found)).await;
    again(&demo, service(ServiceOrder::Stop)).await;
    done(&demo, service(ServiceOrder::Start)).await;
    again(&demo, service(ServiceOrder::Start)).await;
    all_well(&demo).await;
    let reload = done(&demo, service(ServiceOrder::Reload)).await;
    assert_eq!(reload.len(), 1, "{reload:?}");
    done(&demo, service(ServiceOrder::Restart)).await;
    again(&demo, service(ServiceOrder::Enable)).await;
    all_well(&demo).await;
}

/// rabbit-node1 has the higher priority, so its keepalived has to stay stopped.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_vip_moves_and_comes_back() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let host = |name: &str| HostName::parse(name).unwrap();
    let away = Action::VipMove {
        to: Some(host("rabbit-node2")),
    };
    assert_eq!(done(&demo, away.clone()).await.len(), 1);
    again(&demo, away).await;
    let start = Action::Service {
        host: host("rabbit-node1"),
        program: Front::Keepalived,
        order: ServiceOrder::Start,
    };
    done(&demo, start).await;
    all_well(&demo).await;
}

/// The last run of a demo.
fn last(demo: &Demo) -> RunRecord {
    let runs = journal::list(&demo.engine().state.open().unwrap()).unwrap();
    runs.into_iter().next().unwrap().1.unwrap()
}

#[rstest]
#[case::keepalived(Failing::Keepalived)]
#[case::haproxy(Failing::Haproxy)]
#[case::hang(Failing::Hang)]
#[case::host(Failing::Host)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drill_measures_client_downtime_and_leaves_no_trace(#[case] mode: Failing) {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    done(&demo, Action::VipDrill { mode }).await;
    let record = last(&demo);
    let measured = record.measured();
    assert!(
        measured[0].contains("no client could connect for"),
        "{measured:#?}"
    );
    let took = |host: &str| {
        let host = HostName::parse(host).unwrap();
        record
            .noticed
            .iter()
            .position(|(_, it)| *it == Noticed::Took { host: host.clone() })
    };
    assert!(took("rabbit-node2").is_some(), "{:#?}", record.noticed);
    assert!(
        took("rabbit-node2") < took("rabbit-node1"),
        "{:#?}",
        record.noticed
    );
    let said = measured.join("\n");
    assert!(
        said.contains("on the wire: rabbit-node1 sent priority"),
        "{said}"
    );
    assert!(said.contains("old clients"), "{said}");
    let chart = record.chart().unwrap();
    assert_eq!(chart.matches("<path").count(), 3, "a line for each step");
    assert!(
        chart.matches("<circle").count() > 5,
        "a dot for each advert"
    );
    all_well(&demo).await;
}

/// If the weight is smaller than the difference between the priorities, the check cannot move the
/// VIP.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_drill_undoes_the_injected_fault() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let light = Event::Scripts(CheckScript::Works, 2);
    demo.simulation.stage.with(|world| world.happen(&light));
    let mode = Failing::Haproxy;
    let (plan, events) = run(&demo, &Action::VipDrill { mode }).await.unwrap();
    let warned = plan
        .preflight
        .iter()
        .find(|check| check.id == "P81")
        .unwrap();
    assert_eq!(warned.verdict, Verdict::Warning);
    let Some(RunEventKind::Ended {
        outcome: RunOutcome::Failed { reason },
    }) = events.last().map(|event| &event.what)
    else {
        panic!("{events:#?}");
    };
    assert!(reason.contains("still holds"), "{reason}");
    assert!(reason.ends_with("everything was undone"), "{reason}");
    let unit = |world: &mut World| world.host(0).unwrap().balancer.as_ref().unwrap().unit;
    assert_eq!(demo.simulation.stage.with(unit), Unit::Active);
}

/// rmqtop adopts an existing proxy section; undo restores the old file byte for byte.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_haproxy_config_is_deployed_and_restored() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let file = |at: usize| {
        let of = |world: &mut World| world.host(at).unwrap().haproxy_cfg.lines.clone();
        demo.simulation.stage.with(of)
    };
    let before = (file(0), file(1));
    let deploy = |adopt: Option<&str>, undo: Option<RunId>| Action::LbDeploy {
        hosts: Vec::new(),
        adopt: adopt.map(|name| HaproxyName::parse(name).unwrap()),
        undo,
    };
    let refusal = run(&demo, &deploy(None, None)).await.unwrap_err();
    let instead = refusal.advice().unwrap_or_default();
    assert!(
        instead.ends_with("lb-deploy --adopt rabbitmq_cluster"),
        "{refusal}: {instead}"
    );
    let sent = done(&demo, deploy(Some("rabbitmq_cluster"), None)).await;
    assert_eq!(sent.len(), 4, "{sent:#?}");
    assert!(file(0).iter().any(|line| line.contains("leastconn")));
    again(&demo, deploy(None, None)).await;
    let runs = journal::list(&demo.engine().state.open().unwrap()).unwrap();
    let mut runs = runs
        .into_iter()
        .map(|(id, record)| (id, record.unwrap().plan.action));
    let adopted = runs.find(|(_, action)| *action == deploy(Some("rabbitmq_cluster"), None));
    let undo = deploy(None, Some(adopted.unwrap().0));
    assert_eq!(done(&demo, undo).await.len(), 4);
    assert_eq!((file(0), file(1)), before);
    all_well(&demo).await;
}

/// rmqtop adopts an existing VRRP instance without moving the VIP. From then on, the VIP does not
/// move back after an HAProxy failure.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_keepalived_config_is_deployed_and_restored() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let file = |at: usize| {
        let of = |world: &mut World| world.host(at).unwrap().keepalived.clone();
        demo.simulation.stage.with(of).unwrap().config.lines
    };
    let before = (file(0), file(1));
    let deploy = |adopt: Option<&str>, undo: Option<RunId>| Action::VipDeploy {
        hosts: Vec::new(),
        adopt: adopt.map(Shown::new),
        undo,
    };
    let refusal = run(&demo, &deploy(None, None)).await.unwrap_err();
    let instead = refusal.advice().unwrap_or_default();
    assert!(
        instead.ends_with("vip-deploy --adopt VI_1"),
        "{refusal}: {instead}"
    );
    let sent = done(&demo, deploy(Some("VI_1"), None)).await;
    assert_eq!(sent.len(), 4, "{sent:#?}");
    // The holder of the VIP comes last.
    assert!(sent[0].contains("priority 90"), "{sent:#?}");
    again(&demo, deploy(None, None)).await;
    all_well(&demo).await;
    let runs = journal::list(&demo.engine().state.open().unwrap()).unwrap();
    let mut runs = runs
        .into_iter()
        .map(|(id, record)| (id, record.unwrap().plan.action));
    let adopted = runs.find(|(_, action)| *action == deploy(Some("VI_1"), None));
    let undo = deploy(None, Some(adopted.unwrap().0));
    assert_eq!(done(&demo, undo).await.len(), 4);
    assert_eq!((file(0), file(1)), before);
    all_well(&demo).await;
}

/// Clients that failed over to another member do not move back by themselves.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_come_back_to_a_member_that_was_away() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    done(&demo, Action::RestartNode { node: node(2) }).await;
    let rebalance = Action::ClientsRebalance { at_once: 5 };
    let sent = done(&demo, rebalance.clone()).await;
    let closed = sent
        .iter()
        .filter(|line| line.contains("close_connections"));
    assert!(closed.count() > 1, "{sent:?}");
    again(&demo, rebalance).await;
    all_well(&demo).await;
}

/// A restart restores the old limit, and the alarm returns.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn raising_the_limit_clears_an_alarm() {
    let demo = begin(Scenario::MemoryAlarm, Release::R43).await;
    until(&demo, |found| found.iter().any(|(id, _)| id == "D10")).await;
    let relief = |limit: &str| Action::AlarmRelief {
        node: node(1),
        limit: limit.parse().unwrap(),
    };
    let refusal = run(&demo, &relief("disk=1MB")).await.unwrap_err();
    assert!(refusal.reason.ends_with("has no disk alarm"), "{refusal}");
    done(&demo, relief("memory=80")).await;
    all_well(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_is_set_and_cleared(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let rule = PolicyRule {
        vhost: VhostName::new("/"),
        name: PolicyName(Shown::new("short")),
        pattern: Shown::new("^stock"),
        apply_to: ApplyTo::Queues,
        priority: 5,
        definition: Definition::parse(r#"{"max-length":500}"#).unwrap(),
    };
    let set = Action::PolicySet {
        rule,
        operator: None,
    };
    done(&demo, set.clone()).await;
    again(&demo, set).await;
    let clear = Action::PolicyClear {
        vhost: VhostName::new("/"),
        name: PolicyName(Shown::new("short")),
        operator: None,
    };
    done(&demo, clear.clone()).await;
    again(&demo, clear).await;
    all_well(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_is_drained_and_revived(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    done(&demo, Action::Drain { node: node(1) }).await;
    again(&demo, Action::Drain { node: node(1) }).await;
    done(&demo, Action::Revive { node: node(1) }).await;
    again(&demo, Action::Revive { node: node(1) }).await;
    all_well(&demo).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_that_waits_for_a_lost_member_is_recovered(
    #[values(Release::R310, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::LostLastNode, release).await;
    done(&demo, Action::RecoverLostNode).await;
    let model = look(&demo.engine()).await;
    let running = demo.simulation.stage.with(|world| world.seen_by(1).len());
    let left = if release == Release::R43 { 1 } else { 2 };
    assert_eq!(running, left, "{:#?}", roots(&model));
}

/// The member that stopped first waits for the others: it does not start alone.
#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_started_out_of_order_waits_for_its_peers(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    done(&demo, Action::StopCluster).await;
    let stage = &demo.simulation.stage;
    // Find the member that stopped first.
    let first = stage.with(|world| {
        let hosts = world.hosts().iter().enumerate();
        let first = hosts.min_by_key(|(_, host)| host.broker.ended);
        first.map(|(at, _)| at).unwrap()
    });
    stage.with(|world| world.happen(&Event::ServiceStarts(first)));
    until(&demo, |found| {
        let mut found = found.iter();
        found.any(|(id, words)| id == "N1" && words.contains("it waits for"))
    })
    .await;
    done(&demo, Action::StartCluster).await;
    well_once_mirrors_catch_up(&demo).await;
}
