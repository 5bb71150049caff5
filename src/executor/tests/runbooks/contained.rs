//! Programs in containers: supported commands run inside the container; the others are refused with
//! manual instructions.

use rmqtop_model::{Aim, HostName, Model, Moment, ServiceName};
use rmqtop_runbooks::documents;
use rmqtop_runbooks::{Action, PackageManner, Ways, planner};
use rmqtop_testkit::cluster::{Cluster, node};
use rmqtop_testkit::planning;
use std::collections::{BTreeMap, BTreeSet};

/// Every broker runs in the container `mq`, and the first host's HAProxy in `lb`.
fn contained() -> Model {
    let mut model = Cluster::untold().model(Moment::ORIGIN);
    let name = |text: &str| Some(ServiceName::parse(text).unwrap());
    for host in &mut model.inventory.hosts {
        host.services.containers.broker = name("mq");
    }
    model.inventory.hosts[0].services.containers.haproxy = name("lb");
    model
}

#[test]
fn actions_unsupported_in_containers_are_refused_with_a_reason() {
    let model = contained();
    let first: HostName = model.inventory.hosts[0].name.clone();
    let deploy = |hosts: Vec<HostName>| Action::LbDeploy {
        hosts,
        adopt: None,
        undo: None,
    };
    for (action, container) in [
        (Action::Wipe { node: node(2) }, "mq"),
        (Action::CookieAlign { nodes: Vec::new() }, "mq"),
        (
            Action::Bootstrap {
                packages: PackageManner::Present,
            },
            "mq",
        ),
        (deploy(Vec::new()), "lb"),
        (deploy(vec![first]), "lb"),
    ] {
        let refusal = planning::plan(&action, &model, Moment::ORIGIN).unwrap_err();
        let words = format!("uses the container {container}, ");
        assert!(refusal.reason.contains(&words), "{refusal:?}");
        assert!(refusal.instead.is_some(), "{refusal:?}");
        // The menu shows the same reason.
        let forbidden = planner::forbids(&action, &model, Moment::ORIGIN);
        assert_eq!(forbidden.as_ref(), Some(&refusal.reason));
    }
    // Another host's HAProxy does not run in a container.
    let other = deploy(vec![model.inventory.hosts[1].name.clone()]);
    let forbidden = planner::forbids(&other, &model, Moment::ORIGIN);
    assert_eq!(forbidden, None);
}

#[test]
fn an_exported_script_runs_commands_in_the_container() {
    let model = contained();
    let action = Action::RestartApp { node: node(2) };
    let plan = planning::plan(&action, &model, Moment::ORIGIN).unwrap();
    let ways = Ways {
        ssh: &BTreeMap::new(),
        ssh_config: None,
        sudo: &BTreeSet::new(),
        inventory: &model.inventory,
    };
    let script = documents::script::for_plan(&plan, ways, &Aim::default());
    let sent = "rmqtop mq exec -i mq rabbitmqctl -n rabbit@";
    assert_eq!(script.matches(sent).count(), 2, "{script}");
}
