//! What runbooks write to haproxy.cfg and keepalived.conf for a given rmqtop configuration.

use rmqtop_commands::{Change, FileVerb, ServiceVerb};
use rmqtop_model::hosts::config_files::{OTHER_PASSWORD, PASSWORD};
use rmqtop_model::{
    AmqpEntry, AmqpTls, BlueprintEntry, ConfigFile, ConfigKind, DataPath, Digest, FailureKind,
    FileContent, Listener, Model, Moment, Observation, Payload, Shown, SourceFailure, SourceId,
    SourceKind,
};
use rmqtop_runbooks::{Action, Refusal};
use rmqtop_testkit::cluster::{Cluster, host, node};
use rmqtop_testkit::planning;
use rstest::rstest;
use std::time::Duration;

pub(crate) const PROXY: Action = Action::LbDeploy {
    hosts: Vec::new(),
    adopt: None,
    undo: None,
};
const VIP: &str = "\
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    virtual_ipaddress {
        192.168.0.200
    }
}";

fn content(path: &str, text: &str) -> ConfigFile {
    ConfigFile {
        given: vec![Shown::new(path)],
        content: Some(FileContent {
            path: DataPath::parse(path).unwrap(),
            digest: Digest::parse(&"0".repeat(64)).unwrap(),
            is_there: true,
            is_read: true,
            lines: text.lines().map(str::to_owned).collect(),
            secrets: Vec::new(),
        }),
        ..ConfigFile::default()
    }
}

/// The healthy cluster, with an empty haproxy.cfg on each load balancer.
pub(crate) fn model(blueprint: BlueprintEntry) -> Model {
    let mut model = Cluster::healthy().model(Moment::ORIGIN);
    model.inventory.blueprint = blueprint;
    set_page_login(&mut model, Some("mon"));
    for index in 0..2 {
        let files = [
            (ConfigKind::Haproxy, content("/etc/haproxy/haproxy.cfg", "")),
            (
                ConfigKind::Keepalived,
                content("/etc/keepalived/keepalived.conf", VIP),
            ),
        ];
        model.apply(Observation {
            source: SourceId::new(SourceKind::ConfigFiles, host(index)),
            at: Moment::ORIGIN,
            took: Duration::from_millis(5),
            outcome: Ok(Payload::ConfigFiles(files.into())),
        });
    }
    model
}

fn set_page_login(model: &mut Model, user: Option<&str>) {
    for host in &mut model.inventory.hosts {
        if let Some(balancer) = &mut host.balancer {
            balancer.login = user.map(str::to_owned);
        }
    }
}

/// The lines that `action` writes, without their indentation.
pub(crate) fn written(action: &Action, model: &Model) -> Result<Vec<String>, Refusal> {
    let lines = edits(action, model)?.into_iter().flatten();
    Ok(lines.map(|line| line.trim().to_owned()).collect())
}

/// What `action` writes into each file.
fn edits(action: &Action, model: &Model) -> Result<Vec<Vec<String>>, Refusal> {
    let plan = planning::plan(action, model, Moment::ORIGIN)?;
    let changes = plan.steps.into_iter().filter_map(|step| step.change);
    let edits = changes.filter_map(|change| match change {
        Change::File {
            verb: FileVerb::Edit { text, .. },
            ..
        } => Some(text),
        _ => None,
    });
    Ok(edits.collect())
}

/// Gives the load balancers these haproxy.cfg files.
fn holds(model: &mut Model, texts: &[String]) {
    for (index, text) in texts.iter().enumerate() {
        let file = content("/etc/haproxy/haproxy.cfg", text);
        let files = [(ConfigKind::Haproxy, file)];
        model.apply(Observation {
            source: SourceId::new(SourceKind::ConfigFiles, host(index)),
            at: Moment::ORIGIN,
            took: Duration::from_millis(5),
            outcome: Ok(Payload::ConfigFiles(files.into())),
        });
    }
}

/// The same files with a password that differs from the configured one.
fn outdated(texts: &[String]) -> Vec<String> {
    let other = |text: &String| text.replace(PASSWORD, OTHER_PASSWORD);
    texts.iter().map(other).collect()
}

#[rstest]
#[case::usual(BlueprintEntry::default(), "192.168.0.12:5672", "bind :5671")]
#[case::own_port(
    BlueprintEntry { broker_port: Some(5673), ..BlueprintEntry::default() },
    "192.168.0.12:5673",
    "bind :5671"
)]
#[case::with_tls(
    BlueprintEntry { certificate: Some("/etc/mq.pem".to_owned()), ..BlueprintEntry::default() },
    "192.168.0.12:5672",
    "bind :5671 ssl crt /etc/mq.pem"
)]
fn the_proxy_uses_the_configured_ports(
    #[case] blueprint: BlueprintEntry,
    #[case] server: &str,
    #[case] bind: &str,
) {
    let lines = written(&PROXY, &model(blueprint)).unwrap();
    let server = format!("server rabbit-node1 {server} check");
    for line in [bind, &server] {
        assert!(lines.iter().any(|it| it == line), "{line}: {lines:#?}");
    }
}

#[test]
fn the_stats_page_requires_the_login_that_rmqtop_uses() {
    let mut model = model(BlueprintEntry::default());
    let lines = written(&PROXY, &model).unwrap();
    let login = "stats auth mon:<password>";
    assert_eq!(lines.iter().filter(|it| *it == login).count(), 2);
    set_page_login(&mut model, None);
    let refusal = written(&PROXY, &model).unwrap_err();
    assert!(refusal.advice().unwrap().contains("stats_username"));
    let page = "listen page\n    bind :8100\n    stats enable".to_owned();
    holds(&mut model, &[page.clone(), page]);
    assert!(written(&PROXY, &model).is_ok(), "the page is not new");
}

/// It may serve other traffic, which a stop in the rollback would cut off.
#[test]
fn an_haproxy_without_our_ports_is_reloaded_and_never_stopped() {
    let mut model = model(BlueprintEntry::default());
    model.balancers.clear();
    for index in 0..2 {
        model.apply(Observation {
            source: SourceId::new(SourceKind::Haproxy, host(index)),
            at: Moment::ORIGIN,
            took: Duration::from_millis(5),
            outcome: Err(SourceFailure::new(FailureKind::Refused, "refused")),
        });
    }
    assert_eq!(model.haproxy_runs(&host(0), Moment::ORIGIN), Some(false));
    let plan = planning::plan(&PROXY, &model, Moment::ORIGIN).unwrap();
    let verbs = plan.steps.iter().filter_map(|step| match step.change {
        Some(Change::Service { verb, .. }) => Some(verb),
        _ => None,
    });
    // Each host once to load the new file, and once in the rollback.
    assert_eq!(verbs.collect::<Vec<_>>(), [ServiceVerb::Reload; 4]);
}

#[test]
fn an_outdated_stats_password_is_replaced() {
    let mut model = model(BlueprintEntry::default());
    let files = edits(&PROXY, &model).unwrap();
    // The holder of the VIP is the first host but is edited last, so reverse the order.
    let files = files.iter().rev().map(|lines| lines.join("\n"));
    let files: Vec<String> = files.collect();
    holds(&mut model, &files);
    assert_eq!(written(&PROXY, &model).unwrap(), [""; 0]);
    holds(&mut model, &outdated(&files));
    let plan = planning::plan(&PROXY, &model, Moment::ORIGIN).unwrap();
    let said = plan.preflight.iter().flat_map(|check| &check.evidence);
    let said: Vec<&str> = said.map(|line| line.trim()).collect();
    for line in [
        "-     stats auth mon:<other-password>",
        "+     stats auth mon:<password>",
    ] {
        assert!(said.contains(&line), "{said:#?}");
    }
    assert_eq!(edits(&PROXY, &model).unwrap().len(), 2);
}

/// The first host to get a VRRP password would ignore the other, and both would take the VIP.
#[test]
fn adding_a_vrrp_password_to_a_running_pair_is_refused() {
    let deploy = Action::VipDeploy {
        hosts: Vec::new(),
        adopt: Some(Shown::new("VI_1")),
        undo: None,
    };
    assert!(written(&deploy, &model(BlueprintEntry::default())).is_ok());
    let blueprint = BlueprintEntry {
        has_vrrp_password: true,
        ..BlueprintEntry::default()
    };
    let refusal = written(&deploy, &model(blueprint)).unwrap_err();
    let words = "a VRRP password is added: until every host has it, several would hold the VIP";
    assert_eq!(refusal.reason, words);
    let instead = refusal.advice().unwrap();
    assert_eq!(instead, "stop keepalived on rabbit-node2 first");
}

#[rstest]
#[case::as_usual(AmqpTls::Never, None, &[("amqp", 5672), ("amqp/ssl", 5671)], Some((5672, false)))]
#[case::unknown(AmqpTls::Never, None, &[], Some((5672, false)))]
#[case::only_with_tls(AmqpTls::Never, None, &[("amqp/ssl", 5671)], None)]
#[case::allowed(AmqpTls::IfNeeded, None, &[("amqp/ssl", 5681)], Some((5681, true)))]
#[case::not_needed(AmqpTls::IfNeeded, None, &[("amqp", 5672), ("amqp/ssl", 5671)], Some((5672, false)))]
#[case::of_a_port(AmqpTls::IfNeeded, Some(5671), &[("amqp", 5672), ("amqp/ssl", 5671)], Some((5671, true)))]
#[case::wanted(AmqpTls::Always, None, &[("amqp", 5672), ("amqp/ssl", 5681)], Some((5681, true)))]
#[case::behind_another_port(AmqpTls::Always, Some(15671), &[("amqp", 5672)], Some((15671, true)))]
fn the_amqp_port_depends_on_listeners_and_configuration(
    #[case] tls: AmqpTls,
    #[case] port: Option<u16>,
    #[case] listed: &[(&str, u16)],
    #[case] expected: Option<(u16, bool)>,
) {
    let mut model = model(BlueprintEntry::default());
    model.inventory.amqp = AmqpEntry {
        port,
        user: None,
        tls,
    };
    let listeners = listed.iter().map(|(protocol, port)| Listener {
        node: node(0),
        protocol: Shown::new(protocol),
        port: *port,
        bound: None,
    });
    if !listed.is_empty() {
        model.listeners.insert(node(0), listeners.collect());
    }
    assert_eq!(model.message_port(&node(0)), expected);
}
