//! Lints for hosts and whole clusters: settings that will lose clients later.

use rmqtop_diagnosis::{Kind, Linted, Source};
use rmqtop_model::{
    ConfigFile, ConfigFiles, ConfigKind, CookieFile, DataPath, Digest, FailureKind, FileContent,
    MachineReport, Payload, Selinux, SettingsReport, Shown, SourceKind,
};
use rmqtop_runbooks::templates::haproxy::{self, place};
use rmqtop_runbooks::templates::rabbitmq;
use rmqtop_runbooks::{BackendMember, HaproxyCheck, HealthCheck, Instance, Page, Proxy, Settings};
use rmqtop_testkit::cluster::{VIP, host};
use rmqtop_testkit::scene::Scene;
use rstest::rstest;

/// A host with its packages' default settings.
fn usual() -> SettingsReport {
    SettingsReport {
        files: vec![(
            Shown::new("/etc/rabbitmq/rabbitmq.conf"),
            vec!["heartbeat = 30".to_owned()],
        )],
        listens_anywhere: Some(false),
        listens_anywhere_v6: Some(false),
        selinux: None,
        has_monitor_password: false,
        amqp_port: None,
        erlang_port: None,
        cookie: Some(CookieFile {
            owner: Shown::new("rabbitmq"),
            mode: 0o400,
            user: Some(Shown::new("rabbitmq")),
        }),
    }
}

fn file(path: &str, lines: &[&str]) -> ConfigFile {
    let content = FileContent {
        path: DataPath::parse(path).unwrap(),
        digest: Digest::parse(&"0".repeat(64)).unwrap(),
        is_there: true,
        is_read: true,
        lines: lines.iter().map(|line| (*line).to_owned()).collect(),
        secrets: Vec::new(),
    };
    ConfigFile {
        content: Some(content),
        ..ConfigFile::default()
    }
}

/// The files of a host whose HAProxy binds to this address.
fn files(bind: &str) -> ConfigFiles {
    let bind = format!("  bind {}", bind.replace("VIP", VIP));
    let proxy = ["listen mq", &bind, "  timeout client 3h"];
    let names = [
        "127.0.0.1 localhost",
        "192.168.0.12 rabbit-node1",
        "192.168.0.14 rabbit-node2",
        "192.168.0.15 rabbit-node3",
    ];
    ConfigFiles::from([
        (
            ConfigKind::Haproxy,
            file("/etc/haproxy/haproxy.cfg", &proxy),
        ),
        (ConfigKind::Hosts, file("/etc/hosts", &names)),
    ])
}

/// The rule ids and line numbers of the defects of this host or cluster.
fn found(scene: &Scene, place: &str) -> Vec<(&'static str, usize)> {
    let linted = Linted::of(&scene.model, scene.now);
    let defects = linted.defects.iter().filter(|it| it.place() == place);
    defects.map(|it| (it.rule.id, it.line)).collect()
}

fn cookie(owner: &str, mode: u32) -> SettingsReport {
    let user = Some(Shown::new("rabbitmq"));
    let owner = Shown::new(owner);
    let cookie = Some(CookieFile { owner, mode, user });
    SettingsReport { cookie, ..usual() }
}

fn selinux(connects: bool) -> SettingsReport {
    let selinux = Some(Selinux {
        is_enforcing: false,
        will_enforce: Some(true),
        lets_haproxy_connect: Some(connects),
    });
    SettingsReport { selinux, ..usual() }
}

fn allowed() -> SettingsReport {
    SettingsReport {
        listens_anywhere: Some(true),
        ..usual()
    }
}

#[rstest]
#[case::as_packages_leave_it(usual(), ":5670", &[])]
#[case::others_may_read_the_cookie(cookie("rabbitmq", 0o440), ":5670", &[("LN43", 0)])]
#[case::the_cookie_of_root(cookie("root", 0o400), ":5670", &[("LN43", 0)])]
#[case::a_mode_that_erlang_accepts(cookie("rabbitmq", 0o700), ":5670", &[])]
#[case::haproxy_needs_the_vip(usual(), "VIP:5670", &[("LN45", 2)])]
#[case::it_may_listen_anywhere(allowed(), "VIP:5670", &[])]
#[case::it_asks_for_that_itself(usual(), "VIP:5670 transparent", &[])]
#[case::its_own_address(usual(), "192.168.0.12:5670", &[])]
#[case::permissive_until_the_next_start(selinux(false), ":5670", &[("LN34", 0)])]
#[case::haproxy_is_allowed(selinux(true), ":5670", &[])]
fn finds_defects_in_host_settings(
    #[case] settings: SettingsReport,
    #[case] bind: &str,
    #[case] expected: &[(&str, usize)],
) {
    let mut scene = Scene::healthy("4.3.6");
    scene.sees(0, Payload::Settings(settings));
    scene.sees(0, Payload::ConfigFiles(files(bind)));
    assert_eq!(found(&scene, host(0).as_str()), expected);
}

/// The third host has neither HAProxy nor keepalived, whatever is installed there.
#[test]
fn only_services_that_a_host_needs_must_start_at_boot() {
    let mut scene = Scene::healthy("4.3.6");
    let starts = ["rabbitmq-server", "haproxy", "keepalived"];
    let starts = starts.map(|unit| (Shown::new(unit), Shown::new("disabled")));
    let report = MachineReport {
        starts: starts.to_vec(),
        ..MachineReport::default()
    };
    for member in [0, 2] {
        scene.sees(member, Payload::Machine(report.clone()));
    }
    assert_eq!(found(&scene, host(0).as_str()), [("LN35", 0); 3]);
    assert_eq!(found(&scene, host(2).as_str()), [("LN35", 0)]);
}

/// `ignore` is the default, and only Mnesia obeys the setting.
#[rstest]
#[case::mnesia("3.10.8", &[], true)]
#[case::set("3.10.8", &["cluster_partition_handling = autoheal"], false)]
#[case::khepri("4.3.6", &[], false)]
fn mnesia_members_need_a_partition_handling_setting(
    #[case] version: &str,
    #[case] lines: &[&str],
    #[case] expected: bool,
) {
    let mut scene = Scene::healthy(version);
    let lines = lines.iter().map(|line| (*line).to_owned()).collect();
    let files = vec![(Shown::new("/etc/rabbitmq/rabbitmq.conf"), lines)];
    for member in 0..3 {
        let files = files.clone();
        scene.sees(
            member,
            Payload::Settings(SettingsReport { files, ..usual() }),
        );
    }
    let cluster = scene.model.inventory.cluster.clone();
    let has_it = found(&scene, &cluster).contains(&("L21", 0));
    assert_eq!(has_it, expected);
}

/// Without any response no defects are reported, and the missing data is listed.
#[test]
fn hosts_that_do_not_answer_have_no_defects() {
    let scene = Scene::unseen();
    let linted = Linted::of(&scene.model, scene.now);
    assert_eq!(linted.defects, []);
    let about_third = linted.unread.iter().filter(|it| it.contains("node3"));
    // Its /etc/hosts, and its settings.
    assert_eq!(about_third.count(), 2, "{:?}", linted.unread);
}

#[test]
fn a_source_that_fails_is_named() {
    let mut scene = Scene::unseen();
    scene.fails(1, SourceKind::Machine, FailureKind::Server);
    let optional = [
        SourceKind::Firewall,
        SourceKind::Names,
        SourceKind::MetadataStore,
        SourceKind::Vip,
    ];
    for kind in optional {
        scene.fails(1, kind, FailureKind::Server);
    }
    let Linted { unread, hints, .. } = Linted::of_watched(&scene.model, scene.now);
    for what in ["feature flags", "user's tags"] {
        assert!(hints.concat().contains(what), "{hints:?}");
    }
    let optional = optional.into_iter().map(|kind| (&hints, kind));
    for (lines, kind) in optional.chain([(&unread, SourceKind::Machine)]) {
        let why = format!("were skipped: {kind} of node2");
        assert!(lines.iter().any(|it| it.contains(&why)), "{lines:?}");
    }
}

#[test]
fn hosts_without_ssh_are_one_line() {
    let mut scene = super::one_address::managed();
    for kind in [SourceKind::Machine, SourceKind::Firewall] {
        scene.fails(0, kind, FailureKind::NotConfigured);
    }
    let Linted { unread, hints, .. } = Linted::of_hosts(&scene.model, scene.now);
    assert_eq!([unread, hints].concat(), ["Host checks skipped: no SSH"]);
}

#[test]
fn several_files_of_haproxy_are_named_as_the_reason() {
    let given = ["/etc/haproxy/haproxy.cfg", "/etc/haproxy/services.d/mq.cfg"];
    let several = ConfigFile {
        given: given.map(Shown::new).to_vec(),
        ..ConfigFile::default()
    };
    let mut scene = Scene::healthy("4.3.6");
    let files = ConfigFiles::from([(ConfigKind::Haproxy, several)]);
    scene.sees(0, Payload::ConfigFiles(files));
    let unread = Linted::of(&scene.model, scene.now).unread;
    let words = format!("consists of {}", given.join(", "));
    assert!(unread.iter().any(|it| it.ends_with(&words)), "{unread:?}");
}

#[test]
fn several_files_of_haproxy_are_judged_as_one_and_keep_their_lines() {
    let parts = [
        ("/etc/main.cfg", "defaults\n  mode http"),
        ("/etc/d/empty.cfg", ""),
        (
            "/etc/d/mq.cfg",
            "listen mq\n  bind :5672\n  maxconn 1\n  maxconn 2\n  server a a:5672",
        ),
    ];
    let mut several = ConfigFile::default();
    for (path, text) in parts {
        let lines = text.lines().map(str::to_owned).collect();
        several.given.push(Shown::new(path));
        several.related.files.push((Shown::new(path), lines));
    }
    let mut scene = Scene::healthy("4.3.6");
    let files = ConfigFiles::from([(ConfigKind::Haproxy, several)]);
    scene.sees(0, Payload::ConfigFiles(files));
    let linted = Linted::of(&scene.model, scene.now);
    let shown = linted.defects.iter().filter_map(|defect| {
        let source = linted.sources.iter().find(|it| it.name == defect.file)?;
        Some((source.line(defect.line).trim(), defect.words.as_str()))
    });
    let shown: Vec<(&str, &str)> = shown.collect();
    let inherits = |it: &(&str, &str)| it.0 == "listen mq" && it.1.ends_with("an HTTP request");
    assert!(shown.iter().any(inherits), "{shown:?}");
    let overridden = ("maxconn 1", "line 4 overrides this");
    assert!(shown.contains(&overridden), "{shown:?}");
    assert!(!linted.unread.iter().any(|it| it.contains("/etc/d")));
}

#[test]
fn the_check_script_of_a_host_is_linted() {
    let mut conf = file(
        "/etc/keepalived/keepalived.conf",
        &["vrrp_script up {", "  script", "}"],
    );
    conf.related.commands = vec![(2, "  script \"/etc/up\"".to_owned())];
    let script = ["#!/bin/sh\r", "systemctl stop keepalived", "exit 1"];
    conf.related.files = vec![(Shown::new("/etc/up"), script.map(str::to_owned).to_vec())];
    let mut scene = Scene::healthy("4.3.6");
    let files = ConfigFiles::from([(ConfigKind::Keepalived, conf)]);
    scene.sees(0, Payload::ConfigFiles(files));
    assert_eq!(found(&scene, host(0).as_str()), [("LN30", 1), ("L16", 2)]);
}

fn written_haproxy(check: HealthCheck) -> Vec<String> {
    let member = |at: usize| BackendMember {
        name: format!("node{at}"),
        address: format!("10.0.0.{at}"),
        port: 5672,
        is_out: false,
        hosts: Vec::new(),
        known_as: Vec::new(),
    };
    let proxy = Proxy {
        cluster: "prod".to_owned(),
        name: "rabbitmq".to_owned(),
        port: Some(5670),
        has_ipv6: true,
        certificate: None,
        check,
        members: (1..=3).map(member).collect(),
        page: Some(Page {
            host: String::new(),
            port: 8100,
            path: "/stats".to_owned(),
            login: Some("mon:7f3a".to_owned()),
        }),
        socket: None,
    };
    let placed = place::edit(&[], &proxy, None).unwrap();
    [haproxy::global(None), placed.edit.unwrap().text].concat()
}

fn written_keepalived(at: u8, check: HaproxyCheck) -> Vec<String> {
    let instance = Instance {
        cluster: "prod".to_owned(),
        known_as: None,
        interface: "eth0".to_owned(),
        router_id: 51,
        priority: 110 - 10 * at,
        own: [10, 0, 0, at].into(),
        peers: vec![[10, 0, 0, 3 - at].into()],
        addresses: vec![[10, 0, 0, 200].into()],
        password: Some("7f3a".to_owned()),
        check: Some(check),
    };
    let placed = rmqtop_runbooks::templates::keepalived::place::edit(&[], &instance, None).unwrap();
    placed.edit.unwrap().text
}

#[rstest]
fn the_files_that_rmqtop_writes_have_no_defects(
    #[values(
        HealthCheck::Amqp,
        HealthCheck::Api { port: 15672, path: "/api/".to_owned() }
    )]
    check: HealthCheck,
    #[values(None, Some(8100))] page: Option<u16>,
) {
    let mut sources = Vec::new();
    for at in [1, 2] {
        let host = format!("10.0.0.{at}");
        let settings = Settings {
            listener: format!("{host}:5672").parse().ok(),
            pauses_minority: true,
            keeps_disk_reserve: true,
        };
        let asks = page.map_or(HaproxyCheck::Exists, |port| HaproxyCheck::Answers {
            host,
            port,
        });
        let broker = rabbitmq::edit(&[], settings).unwrap().text;
        for (path, lines, kind) in [
            (
                "haproxy/haproxy.cfg",
                written_haproxy(check.clone()),
                Kind::Haproxy,
            ),
            (
                "keepalived/keepalived.conf",
                written_keepalived(at, asks),
                Kind::Keepalived,
            ),
            ("rabbitmq/conf.d/20-rmqtop.conf", broker, Kind::Rabbitmq),
        ] {
            let source = Source {
                name: format!("node{at}:/etc/{path}"),
                text: lines.join("\n") + "\n",
            };
            assert_eq!(source.kind(), kind);
            sources.push(source);
        }
    }
    let linted = Linted::of_files(sources);
    assert_eq!(linted.defects, []);
    assert_eq!(linted.unread, [""; 0]);
}
