//! `bootstrap` on blank hosts: which steps it needs, what it installs or refuses, and the default
//! type of new queues.

use rmqtop_commands::Change;
use rmqtop_model::{
    BlueprintEntry, FailureKind, Firewall, FirewallReport, Manager, Model, Moment, NodeFiles,
    Observation, Package, PackageReport, Payload, QueueDefault, SettingsReport, Shown,
    SourceFailure, SourceId, SourceKind, Zone,
};
use rmqtop_runbooks::{Action, PackageManner, Plan, Refusal, Verdict};
use rmqtop_testkit::cluster::{Cluster, host};
use rmqtop_testkit::planning;
use rstest::rstest;
use std::time::Duration;

/// Three new hosts with brokers, each with its own cookie and a closed management API.
fn blank(release: &str) -> Model {
    let cluster = Cluster {
        version: release.to_owned(),
        balancers: Vec::new(),
        holder: None,
        strangers: vec![0, 1, 2],
        odd_cookies: vec![1, 2],
        mute: (0..3).map(|at| (SourceKind::Management, at)).collect(),
        ..Cluster::healthy()
    };
    cluster.model(Moment::ORIGIN)
}

/// The third host has no RabbitMQ, and apt offers this version.
fn without_broker(candidate: Option<&str>) -> Model {
    let mut model = blank("4.3.6");
    model.contents.remove(&host(2));
    let gone = SourceFailure::new(FailureKind::Server, "rabbitmqctl: not found");
    let version = candidate.map(|version| (Package::RabbitmqServer, Shown::new(version)));
    let packages = PackageReport {
        manager: Some(Manager::Apt),
        candidates: version.into_iter().collect(),
        ..PackageReport::default()
    };
    for (kind, outcome) in [
        (SourceKind::Contents, Err(gone)),
        (
            SourceKind::NodeFiles,
            Ok(Payload::NodeFiles(NodeFiles::default())),
        ),
        (SourceKind::Packages, Ok(Payload::Packages(packages))),
    ] {
        model.apply(Observation {
            source: SourceId::new(kind, host(2)),
            at: Moment::ORIGIN,
            took: Duration::ZERO,
            outcome,
        });
    }
    model
}

fn plan(model: &Model, packages: PackageManner) -> Result<Plan, Refusal> {
    planning::plan(&Action::Bootstrap { packages }, model, Moment::ORIGIN)
}

fn ids(plan: &Plan) -> Vec<&str> {
    plan.steps.iter().map(|step| step.id.as_str()).collect()
}

#[test]
fn blank_nodes_join_the_first_one() {
    let plan = plan(&blank("4.3.6"), PackageManner::Present).unwrap();
    let expected = [
        "user rabbit-node1",
        "cookie rabbit-node2",
        "cookie rabbit-node3",
        "up rabbit-node2",
        "join rabbit-node2",
        "up rabbit-node3",
        "join rabbit-node3",
        "api rabbit-node2",
        "api rabbit-node3",
        "name rabbit-node1",
    ];
    assert_eq!(ids(&plan), expected);
}

#[test]
fn an_old_release_is_made_to_count_unroutable_messages() {
    let plan = plan(&blank("3.10.8"), PackageManner::Present).unwrap();
    let last = plan.steps.last().unwrap();
    assert!(last.title.starts_with("enable drop_unroutable_metric"));
}

#[test]
fn missing_packages_are_refused_or_installed_first() {
    let model = without_broker(Some("4.3.6-1"));
    let refusal = plan(&model, PackageManner::Present).unwrap_err();
    assert_eq!(
        refusal.reason,
        "rabbitmq-server is not installed on rabbit-node3"
    );
    assert!(refusal.advice().unwrap().ends_with("bootstrap --install"));

    let plan = plan(&model, PackageManner::Install).unwrap();
    let first = &plan.steps[0];
    assert_eq!(
        first.title,
        "install rabbitmq-server 4.3.6-1 on rabbit-node3 with apt"
    );
    let install = Change::Install {
        manager: Manager::Apt,
        packages: vec![Package::RabbitmqServer],
    };
    assert_eq!(first.change.as_ref(), Some(&install));
    assert!(install.needs_unit(), "it ends with the connection");
    assert!(ids(&plan).contains(&"join rabbit-node3"));
}

#[rstest]
#[case::another_series(Some("4.0.5-6"), "the releases differ: ")]
#[case::no_candidate(None, "apt on rabbit-node3 cannot find the package rabbitmq-server")]
fn incompatible_packages_are_not_installed(#[case] candidate: Option<&str>, #[case] why: &str) {
    let refusal = plan(&without_broker(candidate), PackageManner::Install).unwrap_err();
    assert!(refusal.reason.starts_with(why), "{refusal}");
}

#[rstest]
#[case("3.10.8", QueueDefault::Mirrored, Ok("mirror-majority"))]
#[case("4.0.5", QueueDefault::Mirrored, Err("RabbitMQ 4.0.5 has no mirrors"))]
#[case(
    "3.10.8",
    QueueDefault::Quorum,
    Err("the default queue type can be changed from RabbitMQ 3.12 on")
)]
#[case("4.3.6", QueueDefault::Quorum, Ok("--default-queue-type quorum"))]
fn new_queues_are_replicated_if_the_release_supports_it(
    #[case] release: &str,
    #[case] wanted: QueueDefault,
    #[case] expected: Result<&str, &str>,
) {
    let mut model = blank(release);
    model.inventory.blueprint.queue_default = Some(wanted);
    let plan = plan(&model, PackageManner::Present).unwrap();
    let step = plan
        .steps
        .iter()
        .find(|step| step.id == "queues rabbit-node1");
    let command = step.and_then(|step| step.change.as_ref());
    let command = command.map(|change| change.argv().to_string());
    match expected {
        Ok(part) => assert!(command.unwrap().contains(part)),
        Err(why) => {
            assert_eq!(command, None);
            assert!(plan.blast_radius().iter().any(|line| line.starts_with(why)));
        }
    }
}

#[rstest]
#[case::ours_is_wrong([600, 601, 600], Verdict::Passed)]
#[case::one_is_ahead([0, 90, 0], Verdict::Warning)]
fn the_clocks_of_the_hosts_are_compared(#[case] ahead: [u64; 3], #[case] verdict: Verdict) {
    let mut model = blank("4.3.6");
    for (reading, ahead) in model.machines.values_mut().zip(ahead) {
        let mut report = reading.last().unwrap().clone();
        report.clock = Some(Moment::ORIGIN.later(Duration::from_secs(ahead)).wall);
        reading.succeed(report, Moment::ORIGIN);
    }
    let plan = plan(&model, PackageManner::Present).unwrap();
    let check = plan.preflight.iter().find(|check| check.id == "P85");
    assert_eq!(check.unwrap().verdict, verdict);
}

#[rstest]
#[case("disabled", true)]
#[case("masked", false)]
#[case("enabled", false)]
fn a_disabled_broker_service_is_enabled(#[case] word: &str, #[case] is_enabled: bool) {
    let mut model = blank("4.3.6");
    let reading = model.machines.get_mut(&host(1)).unwrap();
    let mut report = reading.last().unwrap().clone();
    report.starts = vec![(Shown::new("rabbitmq-server"), Shown::new(word))];
    reading.succeed(report, Moment::ORIGIN);
    let plan = plan(&model, PackageManner::Present).unwrap();
    assert_eq!(
        ids(&plan).contains(&"enable-rabbitmq-server rabbit-node2"),
        is_enabled
    );
}

/// Gives every host a firewall of this kind that lets nothing in.
fn behind(mut model: Model, program: Firewall) -> Model {
    let zone = Zone {
        name: "public".to_owned(),
        is_default: true,
        ..Zone::default()
    };
    let zones = if program == Firewall::Iptables {
        Vec::new()
    } else {
        vec![zone]
    };
    let report = FirewallReport {
        may_admit_vrrp: false,
        program: Some(program),
        zones,
        saved_in: None,
    };
    for at in 0..3 {
        model
            .firewalls
            .entry(host(at))
            .or_default()
            .succeed(report.clone(), Moment::ORIGIN);
    }
    model
}

#[test]
fn erlang_is_opened_only_for_the_other_members() {
    let model = behind(blank("4.3.6"), Firewall::Firewalld);
    let plan = plan(&model, PackageManner::Present).unwrap();
    let Some(Change::Firewall { openings, .. }) = &plan.steps[0].change else {
        panic!("{:?}", ids(&plan));
    };
    let from = |traffic: &str| {
        let own = openings
            .iter()
            .filter(|it| it.traffic.to_string() == traffic);
        own.map(|it| it.from).collect::<Vec<_>>()
    };
    let peers = [1, 2].map(|at| model.inventory.hosts[at].addresses.first().copied());
    assert!(peers.iter().all(Option::is_some));
    for erlang in ["4369", "25672", "35672-35682"] {
        assert_eq!(from(erlang), peers);
    }
    assert_eq!(from("15672"), [None]);
}

#[test]
fn a_machine_with_two_nodes_is_opened_once_for_the_ports_of_both() {
    let mut model = behind(blank("4.3.6"), Firewall::Firewalld);
    model.inventory.hosts[2].machine = host(1);
    let settings = SettingsReport {
        amqp_port: Some(5673),
        erlang_port: Some(25673),
        ..SettingsReport::default()
    };
    let reading = model.settings.entry(host(2)).or_default();
    reading.succeed(settings, Moment::ORIGIN);
    let plan = plan(&model, PackageManner::Present).unwrap();
    let opened = plan.steps.iter().filter_map(|step| {
        let Some(Change::Firewall { openings, .. }) = &step.change else {
            return None;
        };
        Some(openings.iter().map(|it| it.traffic.to_string()).collect())
    });
    let opened: Vec<Vec<String>> = opened.collect();
    assert_eq!(opened.len(), 2, "{opened:?}");
    for port in ["5672", "5673", "25672", "25673"] {
        assert!(opened[1].iter().any(|it| it == port), "{opened:?}");
    }
    assert!(!opened[0].iter().any(|it| it.ends_with("5673")));
}

#[test]
fn iptables_rules_are_named_and_not_edited() {
    let plan = plan(
        &behind(blank("4.3.6"), Firewall::Iptables),
        PackageManner::Present,
    )
    .unwrap();
    assert!(!ids(&plan).iter().any(|id| id.starts_with("firewall")));
    let check = plan
        .preflight
        .iter()
        .find(|check| check.id == "P86")
        .unwrap();
    assert_eq!(check.verdict, Verdict::Warning);
    assert!(check.evidence[0].contains("TCP 25672"), "{check:?}");
}

#[test]
fn the_firewall_of_a_working_cluster_is_left_alone() {
    let cluster = Cluster {
        balancers: Vec::new(),
        holder: None,
        ..Cluster::healthy()
    };
    let model = behind(cluster.model(Moment::ORIGIN), Firewall::Ufw);
    let plan = plan(&model, PackageManner::Present).unwrap();
    assert!(
        !ids(&plan).iter().any(|id| id.starts_with("firewall")),
        "{:?}",
        ids(&plan)
    );
    assert_eq!(plan.closing, Vec::<String>::new());
}

#[rstest]
#[case::as_its_package_started_it(true)]
#[case::with_servers_that_are_not_recognised(false)]
fn a_running_load_balancer_is_opened_only_if_it_has_no_proxy(#[case] is_new: bool) {
    let mut model = behind(
        crate::written::model(BlueprintEntry::default()),
        Firewall::Ufw,
    );
    model.inventory.amqp_port = Some(5671);
    for reading in model.machines.values_mut() {
        let mut machine = reading.last().unwrap().clone();
        for (program, version) in [("haproxy", "2.6.12"), ("keepalived", "2.2.7")] {
            machine
                .versions
                .push((Shown::new(program), Shown::new(version)));
        }
        reading.succeed(machine, Moment::ORIGIN);
    }
    for reading in model.balancers.values_mut() {
        let mut report = reading.last().unwrap().clone();
        report.backends.retain(|_| !is_new);
        for server in report
            .backends
            .iter_mut()
            .flat_map(|backend| &mut backend.servers)
        {
            (server.name, server.address) = (Shown::new("other"), None);
        }
        reading.succeed(report, Moment::ORIGIN);
    }
    let plan = plan(&model, PackageManner::Present).unwrap();
    let opens_amqp = plan.steps.iter().any(|step| {
        matches!(&step.change, Some(Change::Firewall { openings, .. })
            if openings.iter().any(|opening| opening.traffic.to_string() == "5671"))
    });
    assert_eq!(opens_amqp, is_new, "{:?}", ids(&plan));
}

#[test]
fn a_peer_without_a_known_address_is_not_opened_for_everybody() {
    let mut model = behind(blank("4.3.6"), Firewall::Ufw);
    model.inventory.hosts[2].addresses.clear();
    model.addresses.clear();
    // The others still resolve its name.
    let plan_of = |model: &Model| plan(model, PackageManner::Present);
    let command = plan_of(&model).unwrap().steps[0]
        .argv()
        .unwrap()
        .to_string();
    assert!(!command.contains("from any to any port 25672"), "{command}");
    model.names.clear();
    let refusal = plan_of(&model).unwrap_err();
    assert!(
        refusal
            .reason
            .ends_with("rabbit-node3 in, whose IP address is not known"),
        "{refusal}"
    );
}

/// Its API may be firewalled on purpose.
#[test]
fn a_member_in_use_whose_api_does_not_answer_is_not_opened() {
    let mute = vec![(SourceKind::Management, 2)].into_iter().collect();
    let cluster = Cluster {
        balancers: Vec::new(),
        holder: None,
        mute,
        ..Cluster::healthy()
    };
    let model = behind(cluster.model(Moment::ORIGIN), Firewall::Ufw);
    let plan = plan(&model, PackageManner::Present).unwrap();
    assert!(
        !ids(&plan).iter().any(|id| id.starts_with("firewall")),
        "{:?}",
        ids(&plan)
    );
}
