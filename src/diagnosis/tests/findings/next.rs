//! The next step of a finding that has no runbook of its own.

use crate::pair::Pair;
use crate::{found, healthy};
use rmqtop_diagnosis::FindingReport;
use rmqtop_model::{
    ApiUser, ConfigFile, ConfigFiles, ConfigKind, Daemon, DataPath, Digest, FileContent, Met,
    NameReport, Payload, PortKind, PortTried, ServerStatus, Shown,
};
use rmqtop_testkit::cluster::VIP;
use rmqtop_testkit::scene;
use rstest::rstest;

fn step(all: &[FindingReport], id: &str) -> String {
    let finding = all.iter().find(|it| it.id == id).unwrap();
    let step = finding.causes.iter().find_map(|it| it.split_once("next: "));
    step.unwrap().1.to_owned()
}

#[test]
fn a_silent_host_is_brought_back_before_it_is_given_up() {
    let mut scene = healthy();
    scene.host_silent(2);
    let step = step(&found(&scene), "N1");
    assert!(step.starts_with("power rabbit-node3 on"), "{step}");
}

#[rstest]
#[case("Unauthorized", "refuses the login", "`Authorization` header")]
#[case("Not Found", "does not have the path", "a path that this release has")]
#[case("Service Unavailable", "is not healthy", "`curl`")]
fn an_http_check_is_not_taken_for_a_firewall(
    #[case] text: &str,
    #[case] cause: &str,
    #[case] repair: &str,
) {
    let mut scene = healthy();
    for on in [0, 1] {
        let mut report = scene::balancer(&[0, 1, 2]);
        for server in report.backends.iter_mut().flat_map(|it| &mut it.servers) {
            server.status = ServerStatus::Down(None);
            server.check_status = Some(Shown::new("L7STS"));
            server.check_text = Some(Shown::new(text));
        }
        scene.sees(on, Payload::Haproxy(report));
    }
    let all = found(&scene);
    assert!(all[0].causes[0].contains(cause), "{all:#?}");
    assert!(step(&all, "D4").contains(repair), "{all:#?}");
}

#[rstest]
#[case::former_addresses(Met::Silent, true)]
#[case::a_second_network(Met::Open, false)]
fn a_name_that_leads_nowhere_is_given_with_both_addresses(
    #[case] met: Met,
    #[case] is_named: bool,
) {
    let mut scene = healthy();
    scene.service_stopped(2);
    let mut report = NameReport::default();
    for number in [1, 2] {
        let address = format!("10.9.9.{number}").parse().unwrap();
        let name = format!("rabbit-node{number}");
        report.found.push((Shown::new(&name), address));
        report.ports.push(PortTried {
            of: Shown::new(&format!("rabbit@{name}")),
            door: PortKind::Epmd,
            port: 4369,
            met,
        });
    }
    scene.sees(2, Payload::Names(report));
    let first = found(&scene).remove(0);
    let names = first.causes[0].contains("rabbit-node1 to 10.9.9.1 instead of 192.168.0.");
    assert_eq!(
        (names, first.runbook.is_none()),
        (is_named, is_named),
        "{first:#?}"
    );
}

#[rstest]
#[case("monitoring", None)]
#[case(
    "management",
    Some("`systemctl start rabbitmq-server` on rabbit-node3")
)]
fn a_runbook_that_the_user_may_not_run_becomes_a_manual_step(
    #[case] tag: &str,
    #[case] by_hand: Option<&str>,
) {
    let mut scene = healthy();
    scene.service_stopped(2);
    let user = ApiUser {
        name: Shown::new("app"),
        tags: vec![Shown::new(tag)],
    };
    scene.sees(0, Payload::User(user));
    let all = found(&scene);
    assert_eq!(all[0].runbook.is_none(), by_hand.is_some(), "{all:#?}");
    assert!(by_hand.is_none_or(|it| step(&all, "N1") == it), "{all:#?}");
}

#[rstest]
#[case::nowhere(
    Pair::well().held_by(&[]).config(0, |it| it.addresses.clear()).config(1, |it| it.addresses.clear()),
    "`rmqtop run vip-deploy`"
)]
#[case::removed(
    Pair::well().held_by(&[]).log(0, &["(VI_1) Entering MASTER STATE"]).daemon(1, Daemon::Inactive),
    "`rmqtop run service lb1 keepalived restart`"
)]
#[case::left_behind(Pair::well().held_by(&[0, 1]).daemon(1, Daemon::Inactive), "remove 192.168.0.200 on lb2")]
#[case::two_routers(
    Pair::well().held_by(&[0, 1]).config(1, |it| it.router_id = Some(52)),
    "on lb1 and lb2, allow IP protocol 112"
)]
fn the_step_for_a_vip_follows_its_cause(#[case] pair: Pair, #[case] begins: &str) {
    let step = pair.step().unwrap();
    assert!(step.starts_with(begins), "{step}");
}

#[rstest]
#[case("", "no_accept", Some("remove `no_accept`"))]
#[case("vrrp_strict", "", Some("remove `vrrp_strict`"))]
#[case("vrrp_strict", "accept", Some("remove `vrrp_strict`"))]
#[case("vrrp_strict", "accept\nversion 3", None)]
#[case("vrrp_strict", "strict_mode", None)]
#[case("vrrp_strict", "priority 255", None)]
#[case("vrrp_strict", "include more.conf", None)]
#[case("", "", None)]
fn a_holder_that_drops_the_packets_of_its_vip_is_named(
    #[case] global: &str,
    #[case] own: &str,
    #[case] edit: Option<&str>,
) {
    let text = format!(
        "global_defs {{\n{global}\n}}\nvrrp_instance VI_1 {{\n{own}\nvirtual_ipaddress {{\n{VIP}/32\n}}\n}}"
    );
    let content = Some(FileContent {
        path: DataPath::parse("/etc/keepalived/keepalived.conf").unwrap(),
        digest: Digest::parse(&"0".repeat(64)).unwrap(),
        is_there: true,
        is_read: true,
        lines: text.lines().map(str::to_owned).collect(),
        secrets: Vec::new(),
    });
    let file = ConfigFile {
        content,
        ..ConfigFile::default()
    };
    let files = ConfigFiles::from([(ConfigKind::Keepalived, file)]);
    let mut scene = healthy();
    scene.sees(0, Payload::ConfigFiles(files));
    for (sessions, edit) in [(1, None), (0, edit)] {
        let mut report = scene::balancer(&[]);
        for server in report.backends.iter_mut().flat_map(|it| &mut it.servers) {
            server.sessions = Some(sessions);
        }
        scene.sees(0, Payload::Haproxy(report));
        let all = found(&scene);
        assert_eq!(all.iter().any(|it| it.id == "V4"), edit.is_some());
        assert!(edit.is_none_or(|edit| step(&all, "V4").starts_with(edit)));
    }
}
