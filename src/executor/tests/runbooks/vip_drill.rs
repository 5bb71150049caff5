//! Which hosts and nodes `vip-drill` has to consider.

use rmqtop_model::{Failing, Model, Moment, ServiceName};
use rmqtop_runbooks::{Action, Plan, Refusal};
use rmqtop_testkit::cluster::{Cluster, host};
use rmqtop_testkit::planning;

fn model() -> Model {
    let mut model = Cluster::healthy().model(Moment::ORIGIN);
    model.inventory.amqp_port = Some(5671);
    model
}

fn plan(model: &Model, mode: Failing) -> Result<Plan, Refusal> {
    planning::plan(&Action::VipDrill { mode }, model, Moment::ORIGIN)
}

#[test]
fn only_containers_in_front_on_the_holder_prevent_a_drill() {
    let mut model = model();
    let name = ServiceName::parse("box").ok();
    model.inventory.hosts[0].services.containers.broker = name.clone();
    model.inventory.hosts[1].services.containers.haproxy = name.clone();
    plan(&model, Failing::Keepalived).unwrap();
    model.inventory.hosts[0].services.containers.haproxy = name;
    let reason = plan(&model, Failing::Keepalived).unwrap_err().reason;
    assert!(reason.starts_with("rabbit-node1 uses the container box"));
}

#[test]
fn a_host_with_two_nodes_is_not_cut_off() {
    let mut model = model();
    model.inventory.hosts[2].machine = host(0);
    let reason = plan(&model, Failing::Host).unwrap_err().reason;
    let words = "rabbit@rabbit-node1 and rabbit@rabbit-node3 run on one host";
    assert!(reason.starts_with(words), "{reason}");
    plan(&model, Failing::Keepalived).unwrap();
}
