//! Plans for hosts that the lab cannot run, from what their programs are documented to answer: `SELinux`,
//! keepalived 1.3, HAProxy 2.1. Also the article's HAProxy, which has no service.

use crate::written::{PROXY, model, written};
use rmqtop_commands::{Change, ServiceVerb};
use rmqtop_model::{
    BlueprintEntry, Front, Model, Moment, Observation, SourceId, SourceKind, UnitState,
};
use rmqtop_runbooks::{Action, Plan, Question, RestartManner, ServiceOrder, Verdict};
use rmqtop_testkit::cluster::{Cluster, host, node};
use rmqtop_testkit::planning;
use rstest::rstest;
use std::time::Duration;

const NOW: Moment = Moment::ORIGIN;

/// The article's cluster, where scripts print this on both load balancers.
fn answering(answers: &[(SourceKind, &str)]) -> Model {
    let mut model = model(BlueprintEntry::default());
    model.inventory.amqp_port = Some(5671);
    for (kind, text) in answers {
        for index in 0..2 {
            model.apply(Observation {
                source: SourceId::new(*kind, host(index)),
                at: NOW,
                took: Duration::ZERO,
                outcome: Ok((kind.spec().script.unwrap().read)(text).unwrap()),
            });
        }
    }
    model
}

fn vip_deploy() -> Action {
    serde_json::from_str(r#"{"runbook":"vip-deploy","hosts":[],"adopt":"VI_1"}"#).unwrap()
}

fn verdict(plan: &Plan, id: &str) -> Option<Verdict> {
    plan.preflight
        .iter()
        .find(|it| it.id == id)
        .map(|it| it.verdict)
}

#[test]
fn a_check_that_selinux_would_block_is_not_deployed() {
    let plan = |boolean: &str| {
        let checked = format!("checked keepalived 0\n{boolean}end\n");
        let answers = [
            (SourceKind::Settings, "enforcing 1\nend\n"),
            (SourceKind::ConfigCheck, &checked),
        ];
        planning::plan(&vip_deploy(), &answering(&answers), NOW)
    };
    let refusal = plan("connects keepalived 0\n").unwrap_err();
    assert!(
        refusal
            .advice()
            .unwrap()
            .ends_with("setsebool -P keepalived_connect_any 1")
    );
    assert_eq!(
        verdict(&plan("connects keepalived 1\n").unwrap(), "P97"),
        None
    );
    assert_eq!(verdict(&plan("").unwrap(), "P97"), Some(Verdict::Warning));
}

#[test]
fn selinux_refuses_a_proxy_unless_haproxy_already_gets_through() {
    let mut model = answering(&[(SourceKind::Settings, "enforcing 1\nconnects 0 0\nend\n")]);
    assert_eq!(
        verdict(&planning::plan(&PROXY, &model, NOW).unwrap(), "P97"),
        Some(Verdict::Warning)
    );
    model.balancers.clear();
    let refusal = planning::plan(&PROXY, &model, NOW).unwrap_err();
    assert!(
        refusal.reason.ends_with("haproxy_connect_any is off"),
        "{refusal:?}"
    );
}

#[test]
fn a_keepalived_that_cannot_check_its_file_is_neither_passed_nor_awaited() {
    let model = answering(&[(SourceKind::ConfigCheck, "checked keepalived -1\nend\n")]);
    let plan = planning::plan(&vip_deploy(), &model, NOW).unwrap();
    assert_eq!(verdict(&plan, "P63"), Some(Verdict::Warning));
    let mut conditions = plan.steps.iter().flat_map(|step| &step.before);
    assert!(!conditions.any(|it| matches!(it, Question::ConfigFits { .. })));
}

#[rstest]
#[case("2.1.8", false)]
#[case("2.2.9-2+deb11u6", true)]
fn haproxy_gets_only_a_check_that_it_knows(#[case] version: &str, #[case] asks_the_api: bool) {
    let mut model = answering(&[(
        SourceKind::Machine,
        &format!("version haproxy {version}\nend\n"),
    )]);
    let newest = Cluster {
        version: "4.3.6".to_owned(),
        ..Cluster::healthy()
    };
    model.brokers = newest.model(NOW).brokers.clone();
    let lines = written(&PROXY, &model).unwrap().concat();
    assert_eq!(lines.contains("http-check send"), asks_the_api);
    assert_eq!(lines.contains("tcp-check"), !asks_the_api);
}

#[test]
fn a_haproxy_without_a_service_is_reloaded_as_a_process() {
    let mut model = answering(&[(SourceKind::ConfigCheck, "checked haproxy 0\nend\n")]);
    let mut services = Cluster::healthy().services(0);
    services.haproxy = Some(UnitState::missing());
    model
        .services
        .get_mut(&host(0))
        .unwrap()
        .succeed(services, NOW);
    for (on, sent) in [(0, ServiceVerb::ReloadProcess), (1, ServiceVerb::Reload)] {
        let action = Action::Service {
            host: host(on),
            program: Front::Haproxy,
            order: ServiceOrder::Reload,
        };
        let plan = planning::plan(&action, &model, NOW).unwrap();
        assert!(matches!(plan.steps[0].change, Some(Change::Service { verb, .. }) if verb == sent));
    }
}

/// On 3.8.9, `drain` empties mirrored queues even if their mirrors are in sync.
#[rstest]
#[case("3.8.3", false)]
#[case("3.8.11", false)]
#[case("3.8.12", true)]
fn maintenance_mode_is_used_only_where_it_keeps_messages(
    #[case] version: &str,
    #[case] is_safe: bool,
) {
    let mut cluster = Cluster::healthy();
    cluster.version = version.to_owned();
    let plan = |action| planning::plan(&action, &cluster.model(NOW), NOW);
    let rolling = Action::RollingRestart {
        only: Vec::new(),
        manner: RestartManner::Service,
    };
    let steps = plan(rolling).unwrap().steps;
    let count = |id: &str| steps.iter().filter(|it| it.id.starts_with(id)).count();
    let expected = if is_safe { (3, 0) } else { (0, 3) };
    assert_eq!((count("drain"), count("stop-app")), expected);
    assert_eq!(plan(Action::Drain { node: node(2) }).is_ok(), is_safe);
}
