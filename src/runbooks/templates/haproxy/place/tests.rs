//! Tests placing our proxy in files that others wrote.

use super::{ProxyObstacle, client_port};
use crate::templates::haproxy::{BackendMember, HealthCheck, Page, Proxy};
use crate::templates::{Edit, changes};
use proptest::prelude::*;
use rstest::rstest;

/// The configuration from the article, plus lines that rmqtop did not write.
const ARTICLE: &str = "\
global
    stats socket /run/haproxy/admin.sock level admin

defaults
    mode tcp
    timeout client 120s

listen rabbitmq_cluster
    bind :5671
    # ours since 2019
    balance roundrobin
    maxconn 3000
    server mq-node1 rabbit-node1:5672 check inter 5000 rise 2 fall 3 weight 1
    server mq-node2 rabbit-node2:5672 check inter 5000 rise 2 fall 3 source 10.0.0.9 # pw: canary
    server old 10.0.0.77:5672 check

listen monitor
    bind :8100
    mode http
";

fn proxy() -> Proxy {
    let member = |at: usize| BackendMember {
        name: format!("rabbit-node{at}"),
        address: format!("192.168.0.1{at}"),
        port: 5672,
        is_out: false,
        hosts: vec![format!("rabbit-node{at}"), format!("192.168.0.1{at}")],
        known_as: vec![format!("mq-node{at}")],
    };
    Proxy {
        cluster: "prod".to_owned(),
        name: "rabbitmq".to_owned(),
        port: Some(5671),
        has_ipv6: false,
        certificate: None,
        check: HealthCheck::Amqp,
        page: None,
        socket: None,
        members: (1..=3).map(member).collect(),
    }
}

/// The edit that is needed; `None` if the file is up to date.
fn edit(
    before: &[String],
    proxy: &Proxy,
    adopt: Option<&str>,
) -> Result<Option<Edit>, ProxyObstacle> {
    super::edit(before, proxy, adopt).map(|placed| placed.edit)
}

fn with_page() -> Proxy {
    Proxy {
        page: Some(Page {
            host: String::new(),
            port: 8100,
            path: "/stats".to_owned(),
            login: None,
        }),
        ..proxy()
    }
}

fn lines(text: &str) -> Vec<String> {
    text.lines().map(str::to_owned).collect()
}

/// Applies an edit as the script on a host would.
fn edited(lines: &[String], edit: &Edit) -> Vec<String> {
    let mut new = Vec::new();
    for (number, line) in (1..).zip(lines) {
        if number == edit.at {
            new.extend_from_slice(&edit.text);
        }
        if !edit.drop.contains(&number) {
            new.push(line.clone());
        }
    }
    if edit.at > lines.len() {
        new.extend_from_slice(&edit.text);
    }
    new
}

#[test]
fn a_foreign_proxy_is_changed_only_if_it_is_adopted() {
    let before = lines(ARTICLE);
    assert_eq!(
        edit(&before, &proxy(), None),
        Err(ProxyObstacle::Serves("rabbitmq_cluster".to_owned()))
    );
    assert_eq!(
        edit(&before, &proxy(), Some("monitor")),
        Err(ProxyObstacle::Missing("monitor".to_owned()))
    );
    let wanted = edit(&before, &proxy(), Some("rabbitmq_cluster"))
        .unwrap()
        .unwrap();
    let after = edited(&before, &wanted);
    let text = after.join("\n");
    // Existing settings that we do not manage stay in the same proxy.
    let end = after
        .iter()
        .position(|line| line.starts_with("# rmqtop: end"))
        .unwrap();
    assert_eq!(
        after[end + 1..end + 5],
        [
            "    bind :5671",
            "    # ours since 2019",
            "    maxconn 3000",
            "    server old 10.0.0.77:5672 check",
        ]
    );
    for line in [
        "    balance leastconn",
        "    server mq-node1 rabbit-node1:5672 check weight 1",
        "    server mq-node2 rabbit-node2:5672 check source 10.0.0.9",
        "    server rabbit-node3 192.168.0.13:5672 check",
    ] {
        assert!(after.iter().any(|it| it == line), "{line} of\n{text}");
    }
    assert!(!text.contains("roundrobin"), "{text}");
    let diff = changes(&before, &wanted);
    assert!(!diff.concat().contains("canary"), "{diff:?}");
    assert!(
        diff.contains(&"-     balance roundrobin".to_owned()),
        "{diff:?}"
    );
    assert!(
        diff.contains(&"+     balance leastconn".to_owned()),
        "{diff:?}"
    );
    // The proxy is now ours and up to date.
    assert_eq!(edit(&after, &proxy(), None), Ok(None), "{text}");
}

#[test]
fn appends_a_proxy_to_a_file_that_has_none() {
    let before = lines("global\n    maxconn 100\n");
    let wanted = edit(&before, &proxy(), None).unwrap().unwrap();
    let after = edited(&before, &wanted);
    assert_eq!(after[..2], before[..]);
    assert!(after.contains(&"listen rabbitmq".to_owned()));
    assert!(after.contains(&"    bind :5671".to_owned()));
    assert_eq!(edit(&after, &proxy(), None), Ok(None));
    // A member that has left is removed, and nothing else changes.
    let mut fewer = proxy();
    fewer.members.pop();
    let less = edit(&after, &fewer, None).unwrap().unwrap();
    assert_eq!(
        changes(&after, &less),
        ["-     server rabbit-node3 192.168.0.13:5672 check"]
    );
}

/// The page comes before the proxy, and belongs to our part too.
#[test]
fn adds_a_statistics_page_if_there_is_none() {
    let with_page = with_page();
    let bare = lines("global\n    maxconn 100\n");
    let wanted = edit(&bare, &with_page, None).unwrap().unwrap();
    let after = edited(&bare, &wanted);
    let heads = after.iter().filter(|line| line.starts_with("listen "));
    assert_eq!(
        heads.collect::<Vec<_>>(),
        ["listen rabbitmq_statistics", "listen rabbitmq"]
    );
    assert_eq!(edit(&after, &with_page, None), Ok(None));
    // Somebody has added their own page on the same port, so ours is removed.
    let theirs = lines("listen monitor\n    bind :8100\n    stats uri /stats\n");
    let both = [after, theirs].concat();
    let less = edit(&both, &with_page, None).unwrap().unwrap();
    assert!(changes(&both, &less).contains(&"-     bind :8100".to_owned()));
    let article = edit(&lines(ARTICLE), &with_page, Some("rabbitmq_cluster"));
    let taken = ProxyObstacle::Taken("monitor".into(), "rabbitmq_cluster".into(), ":8100".into());
    assert_eq!(article, Err(taken));
}

/// The file after an edit. A second edit must find nothing to do.
fn deployed(before: &str, proxy: &Proxy, adopt: Option<&str>) -> Vec<String> {
    let before = lines(before);
    let after = edited(&before, &edit(&before, proxy, adopt).unwrap().unwrap());
    assert_eq!(edit(&after, proxy, None), Ok(None), "{after:#?}");
    after
}

#[rstest]
#[case::none("", 1)]
#[case::for_reading_only("stats socket /run/haproxy/info.sock level user", 1)]
#[case::by_another_path("stats socket /var/run/haproxy/admin.sock", 0)]
#[case::for_administrators("stats socket /run/other.sock level admin", 0)]
fn adds_a_runtime_socket_if_there_is_none(#[case] theirs: &str, #[case] added: usize) {
    let socket = Some("/run/haproxy/admin.sock".to_owned());
    let after = deployed(
        &format!("global\n {theirs}\n"),
        &Proxy { socket, ..proxy() },
        None,
    );
    let ours = "    stats socket /run/haproxy/admin.sock mode 660 level admin";
    assert_eq!(after.iter().filter(|line| *line == ours).count(), added);
}

#[rstest]
#[case::shorter("listen mq\n bind :5671\n timeout client 50s", &["client 3m", "server 3m"])]
#[case::longer("listen mq\n bind :5671\n timeout client 3h", &["server 3m", "client 3h"])]
#[case::inherited("defaults\n timeout server 3h\nlisten mq\n bind :5671", &["server 3h", "client 3m"])]
#[case::a_backend("backend mq", &["server 3m"])]
fn adoption_never_shortens_a_timeout(#[case] head: &str, #[case] expected: &[&str]) {
    let before = format!("{head}\n server a rabbit-node1:5672\n");
    let after = deployed(&before, &with_page(), Some("mq"));
    let set = after
        .iter()
        .filter_map(|it| it.trim().strip_prefix("timeout "));
    let idle = set.filter(|it| it.starts_with("client") || it.starts_with("server"));
    // Skip the timeouts of the statistics page.
    let idle = idle.filter(|it| !it.ends_with(" 30s"));
    assert_eq!(idle.collect::<Vec<_>>(), expected);
}

/// Two clusters share a load balancer: neither touches the other's part.
#[test]
fn each_cluster_has_its_own_part() {
    let of_first = edit(&[], &proxy(), None).unwrap().unwrap().text;
    let mut other = Proxy {
        cluster: "prod two".to_owned(),
        port: Some(5673),
        ..proxy()
    };
    for member in &mut other.members {
        member.hosts = vec![format!("other-{}", member.name)];
        member.known_as.clear();
    }
    let both = edited(&of_first, &edit(&of_first, &other, None).unwrap().unwrap());
    assert_eq!(both[..of_first.len()], of_first[..]);
    assert_eq!(edit(&both, &proxy(), None), Ok(None));
    assert_eq!(edit(&both, &other, None), Ok(None));
    assert_eq!(
        edit(&both, &proxy(), Some("amqps")),
        Err(ProxyObstacle::Managed("rabbitmq".to_owned()))
    );
}

/// A proxy to a web page on a broker's host is not a proxy for the brokers.
#[test]
fn a_server_belongs_to_the_cluster_only_if_it_uses_a_brokers_amqp_port() {
    let before = lines("listen ui\n    bind :80\n    server n1 rabbit-node1:15672\n");
    assert_eq!(
        edit(&before, &proxy(), Some("ui")),
        Err(ProxyObstacle::Missing("ui".to_owned()))
    );
    assert!(edit(&before, &proxy(), None).unwrap().is_some());
}

/// A node that left the cluster must get no clients until it is a member again.
#[test]
fn a_node_that_is_not_a_member_is_disabled() {
    let mut without = proxy();
    without.members[2].is_out = true;
    let before = edit(&[], &without, None).unwrap().unwrap().text;
    let line = "    server rabbit-node3 192.168.0.13:5672 check";
    let left = format!("{line} disabled # rmqtop: not a member");
    assert!(before.contains(&left), "{before:#?}");
    // Without our comment, an operator has disabled it.
    let kept = before
        .iter()
        .map(|it| it.replace(" # rmqtop: not a member", ""));
    assert_eq!(
        edit(&kept.collect::<Vec<_>>(), &proxy(), None).unwrap(),
        None
    );
    let joined = edit(&before, &proxy(), None).unwrap().unwrap().text;
    assert!(joined.contains(&line.to_owned()), "{joined:#?}");
}

#[test]
fn two_proxies_on_one_port_are_refused() {
    for (bind, is_taken) in [
        ("*:5671", true),
        ("0.0.0.0:5671", true),
        ("10.0.0.100:5671", true),
        ("[::]:5600-5700", true),
        ("127.0.0.1:80,:5670", false),
    ] {
        let taken = lines(&format!(
            "listen web\n  bind {bind}\n  server a 10.1.1.1:80\n"
        ));
        let found = edit(&taken, &proxy(), None);
        let is_refused = matches!(found, Err(ProxyObstacle::Taken(..)));
        assert_eq!(is_refused, is_taken, "{bind}: {found:?}");
    }
    let portless = Proxy {
        port: None,
        ..proxy()
    };
    assert_eq!(edit(&[], &portless, None), Err(ProxyObstacle::NoPort));
}

#[test]
fn with_ipv6_the_proxy_listens_in_both_families() {
    let both = Proxy {
        has_ipv6: true,
        ..proxy()
    };
    let old = edited(&[], &edit(&[], &proxy(), None).unwrap().unwrap());
    let new = edited(&old, &edit(&old, &both, None).unwrap().unwrap());
    let binds: Vec<&String> = new.iter().filter(|it| it.contains("bind ")).collect();
    assert_eq!(binds, ["    bind :::5671 v4v6"]);
    assert_eq!(client_port(&new, None), Some(5671));
    assert_eq!(edit(&new, &both, None), Ok(None));
    let taken = lines("listen web\n  bind 10.0.0.1:5671\n");
    assert!(matches!(
        edit(&taken, &both, None),
        Err(ProxyObstacle::Taken(..))
    ));
}

proptest! {
    /// All other lines of a file stay there, in order, and a second edit finds nothing to do.
    #[test]
    fn foreign_lines_are_kept(
        words in proptest::collection::vec(
            prop_oneof![
                Just("listen a"), Just("backend b"), Just("defaults"), Just("# note"), Just(""),
                Just("  option redispatch"), Just("  server x 10.9.9.9:80 check"), Just("  bind :80"),
                Just("  tcp-request connection reject"), Just("  acl it src 10.0.0.0/8"),
            ],
            0..30,
        ),
    ) {
        let before: Vec<String> = words.iter().map(|line| (*line).to_owned()).collect();
        let Some(wanted) = edit(&before, &proxy(), None).unwrap() else {
            return Err(TestCaseError::fail("it had none"));
        };
        let after = edited(&before, &wanted);
        prop_assert_eq!(&after[..before.len()], &before[..]);
        prop_assert_eq!(edit(&after, &proxy(), None), Ok(None));
    }
}

#[test]
fn client_port_is_read_from_the_backends_frontend() {
    let port = |text: &str, proxy| {
        let lines: Vec<String> = text.lines().map(str::to_owned).collect();
        client_port(&lines, proxy)
    };
    let file = "listen stats\n bind :8100\nfrontend amqp\n bind 10.0.0.9:5671 ssl\n default_backend mq\n\
                backend mq\n server a 10.0.0.1:5672\nlisten other\n bind :9\n server b 10.0.0.1:1";
    assert_eq!(port(file, None), Some(5671));
    assert_eq!(port(file, Some("other")), Some(9));
    assert_eq!(port(file, Some("gone")), None);
}

#[test]
fn tls_and_a_statistics_login_are_added_on_request() {
    let wanted = Proxy {
        certificate: Some("/etc/haproxy/mq.pem".to_owned()),
        page: Some(Page {
            host: String::new(),
            port: 8100,
            path: "/stats".to_owned(),
            login: Some("mon:<password>".to_owned()),
        }),
        ..proxy()
    };
    let new = edit(&[], &wanted, None).unwrap().unwrap().text;
    for line in [
        "    bind :5671 ssl crt /etc/haproxy/mq.pem",
        "    stats auth mon:<password>",
    ] {
        assert!(new.iter().any(|it| it == line), "{new:#?}");
    }
    assert_eq!(edit(&new, &wanted, None), Ok(None));
}
