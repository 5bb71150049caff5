//! HAProxy and keepalived that were started by hand, or have no service, get no command.

use rmqtop_model::{Daemon, Failing, Front, Model, Moment, UnitState};
use rmqtop_runbooks::{Action, RestartManner, ServiceOrder};
use rmqtop_testkit::cluster::{Cluster, host};
use rmqtop_testkit::planning;
use rstest::rstest;

const NOW: Moment = Moment::ORIGIN;

/// The first host, which holds the VIP, reports these states; its HAProxy serves.
fn model(haproxy: UnitState, keepalived: Daemon) -> Model {
    let cluster = Cluster::healthy();
    let mut model = cluster.model(NOW);
    model.inventory.amqp_port = Some(5671);
    let (mut services, mut vrrp) = (cluster.services(0), cluster.vrrp(0));
    (services.haproxy, vrrp.daemon) = (Some(haproxy), keepalived);
    let reading = model.services.get_mut(&host(0)).unwrap();
    reading.succeed(services, NOW);
    model.vrrp.get_mut(&host(0)).unwrap().succeed(vrrp, NOW);
    model
}

fn service(on: usize, program: Front, order: ServiceOrder) -> Action {
    Action::Service {
        host: host(on),
        program,
        order,
    }
}

fn assert_refused(action: &Action, model: &Model, words: &str) {
    let refusal = planning::plan(action, model, NOW).unwrap_err();
    assert!(refusal.reason.starts_with(words), "{refusal:?}");
    assert!(refusal.advice().unwrap().starts_with("do it by hand"));
}

#[rstest]
fn a_program_started_by_hand_gets_no_order(
    #[values(UnitState::Inactive, UnitState::Failed, UnitState::missing())] unit: UnitState,
    #[values(Front::Haproxy, Front::Keepalived)] program: Front,
) {
    let model = model(unit, Daemon::ByHand);
    let words = format!("{program} runs on rabbit-node1 outside its service");
    for order in [
        ServiceOrder::Start,
        ServiceOrder::Stop,
        ServiceOrder::Restart,
        ServiceOrder::Reload,
        ServiceOrder::Enable,
    ] {
        // `older_hosts` has the reload of HAProxy.
        if (program, order) != (Front::Haproxy, ServiceOrder::Reload) {
            assert_refused(&service(0, program, order), &model, &words);
        }
    }
    planning::plan(&service(1, program, ServiceOrder::Start), &model, NOW).unwrap();
}

#[test]
fn no_start_is_planned_without_a_service() {
    let model = model(UnitState::Active, Daemon::NotFound);
    let start = service(0, Front::Keepalived, ServiceOrder::Start);
    assert_refused(&start, &model, "rabbit-node1 has no service `keepalived`");
}

#[test]
fn runbooks_that_stop_keepalived_are_refused_too() {
    let model = model(UnitState::Active, Daemon::ByHand);
    let reboot = Action::RollingRestart {
        only: Vec::new(),
        manner: RestartManner::Reboot,
    };
    let drill = |mode| Action::VipDrill { mode };
    for action in [Action::VipMove { to: None }, drill(Failing::Hang), reboot] {
        assert_refused(&action, &model, "keepalived runs on rabbit-node1 outside");
    }
    // Cutting the host off needs no service.
    planning::plan(&drill(Failing::Host), &model, NOW).unwrap();
}
