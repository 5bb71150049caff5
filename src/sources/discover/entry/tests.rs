//! Checks what a discovery writes, and what it leaves alone.

use super::{Choices, into_text, is_taken, standing};
use crate::discover::found::{FoundBalancer, FoundHost, Reached};
use crate::discover::{ApiAccess, Discovered};
use rmqtop_connections::config::file;
use rmqtop_model::NodeName;
use std::path::Path;

fn choices(name: &str) -> Choices {
    Choices {
        name: name.to_owned(),
        username: "monitor".to_owned(),
        ssh_config: None,
        access: ApiAccess::default(),
    }
}

fn host(number: u8) -> FoundHost {
    FoundHost {
        name: format!("mq{number}"),
        ssh: Some(format!("root@10.0.0.{number}")),
        address: format!("10.0.0.{number}"),
        node: NodeName::parse(&format!("rabbit@mq{number}")).ok(),
        ..FoundHost::default()
    }
}

fn found() -> Discovered {
    let front = FoundHost {
        balancer: Some(FoundBalancer {
            stats: Some("http://10.0.0.1:8100/stats".to_owned()),
            user: Some("admin".to_owned()),
            socket: Some("/run/h.sock".to_owned()),
            backend: Some("mq \"q\"".to_owned()),
        }),
        keepalived: true,
        sudo: true,
        ..host(1)
    };
    Discovered {
        port: Some(15672),
        amqp_port: Some(5671),
        vips: vec!["10.0.0.200".parse().unwrap()],
        hosts: vec![front, host(2)],
        ..Discovered::default()
    }
}

#[test]
fn new_entry_is_a_valid_configuration() {
    let (text, _) = into_text("", &found(), &choices("prod")).unwrap();
    let config = file::parse(Path::new("/etc/x.toml"), &text).unwrap();
    let cluster = config.choose(None).unwrap();
    assert_eq!(cluster.inventory.vips, found().vips);
    assert_eq!(cluster.ssh.len(), 2);
    assert_eq!(cluster.sudo.len(), 1);
    let (_, balancer) = cluster.inventory.balancers().next().unwrap();
    assert_eq!(balancer.backend.as_deref(), Some("mq \"q\""));
    assert_eq!(
        cluster
            .pages
            .values()
            .next()
            .unwrap()
            .login
            .as_ref()
            .unwrap()
            .username,
        "admin"
    );
}

/// Without SSH, VIP and API, the unknown keys become comments.
#[test]
fn unknown_keys_become_comments() {
    let mut bare = found();
    bare.vips.clear();
    (bare.port, bare.amqp_port, bare.is_https) = (None, None, true);
    bare.hosts[0].balancer = None;
    bare.hosts[1].ssh = None;
    bare.hosts[1].unreached = Some(("root@10.0.0.2".to_owned(), "timed out\nreally".to_owned()));
    let (text, _) = into_text("", &bare, &choices("p q.r")).unwrap();
    let config = file::parse(Path::new("/etc/x.toml"), &text).unwrap();
    assert_eq!(config.clusters.keys().collect::<Vec<_>>(), ["p q.r"]);
    for comment in [
        "# vip = ",
        "# amqp_port = ",
        "# port = ",
        "# ssh = \"root@10.0.0.2\"  # timed out really",
    ] {
        assert!(text.contains(comment), "{comment} in {text}");
    }
}

#[test]
fn a_second_discovery_changes_nothing() {
    let (text, _) = into_text("", &found(), &choices("prod")).unwrap();
    let (again, changes) = into_text(&text, &found(), &choices("prod")).unwrap();
    assert_eq!((again, changes), (text, Vec::new()));
}

#[test]
fn only_values_that_differ_are_edited() {
    let (text, _) = into_text("", &found(), &choices("prod")).unwrap();
    let other = "\n[clusters.other]  # mine\nmanagement = { username = \"x\", password_env = \"Y\" }\n\
                 [[clusters.other.hosts]]\nname = \"a\"\nnode = \"rabbit@a\"\n# the end\n";
    let text = format!("# ours\n{text}{other}")
        .replace("amqp_port = 5671", "amqp_port = 5671   # of the proxy")
        .replace("ssh = \"root@10.0.0.2\"", "ssh = \"jump-to-mq2\"")
        .replace("username = \"admin\"", "username = \"me\"");
    let mut new = found();
    new.amqp_port = Some(5672);
    new.hosts[0].balancer.as_mut().unwrap().socket = Some("/run/new.sock".to_owned());
    new.hosts[1].port = Some(15673);
    new.hosts.push(host(3));
    let (after, changes) = into_text(&text, &new, &choices("prod")).unwrap();
    assert_eq!(
        changes,
        [
            "the cluster: amqp_port was 5671, is 5672",
            "mq1: haproxy.socket was \"/run/h.sock\", is \"/run/new.sock\"",
            "mq2: port is 15673",
            "mq3 is new",
        ]
    );
    assert!(after.starts_with("# ours\n"), "{after}");
    assert!(after.ends_with(other), "{after}");
    for kept in [
        "amqp_port = 5672   # of the proxy",
        "ssh = \"jump-to-mq2\"",
        "username = \"me\"",
    ] {
        assert!(after.contains(kept), "{kept} in {after}");
    }
    let config = file::parse(Path::new("/etc/x.toml"), &after).unwrap();
    assert_eq!(config.clusters["prod"].inventory.hosts.len(), 3);
    let without: Discovered = Discovered {
        hosts: vec![host(1)],
        ..found()
    };
    let (_, changes) = into_text(&after, &without, &choices("prod")).unwrap();
    assert!(
        changes
            .iter()
            .any(|it| it.starts_with("mq2 is in the file but has left the cluster")),
        "{changes:?}"
    );
}

#[test]
fn another_cluster_is_appended() {
    let (text, _) = into_text("", &found(), &choices("prod")).unwrap();
    let (both, _) = into_text(&text, &found(), &choices("test")).unwrap();
    assert!(both.starts_with(&text));
    let config = file::parse(Path::new("/etc/x.toml"), &both).unwrap();
    assert_eq!(config.default_cluster.as_deref(), Some("prod"));
    assert_eq!(config.clusters.len(), 2);
}

#[test]
fn entry_is_matched_by_its_nodes_not_its_name() {
    let path = Path::new("/etc/x.toml");
    let known = |text: &str| standing(path, text, &found()).unwrap();
    assert_eq!(known("# nothing yet\n"), None);
    let (text, _) = into_text("", &found(), &choices("ours")).unwrap();
    let entry = ("ours".to_owned(), "monitor".to_owned());
    assert_eq!(known(&text), Some(entry));
    assert_eq!(known(&text.replace("rabbit@mq", "rabbit@other")), None);
    let elsewhere = text.replace("10.0.0.", "10.9.0.");
    assert_eq!(known(&elsewhere), None, "the same names in another place");
    assert!(is_taken(&text, "ours") && !is_taken(&text, "theirs"));
    assert!(standing(path, "[clusters.x]\nbad = 1\n", &found()).is_err());
    assert!(standing(path, "= no toml", &found()).is_err());
}

/// Both listeners may be open; that is no reason to send the password unencrypted.
#[test]
fn tls_entry_is_not_downgraded_to_http() {
    let secure = Discovered {
        is_https: true,
        port: Some(15671),
        ..found()
    };
    let (text, _) = into_text("", &secure, &choices("prod")).unwrap();
    let (after, changes) = into_text(&text, &found(), &choices("prod")).unwrap();
    assert_eq!((after, changes), (text, Vec::new()));
}

#[test]
fn token_certificates_and_via_ssh_get_into_new_and_existing_entries() {
    let (existing, _) = into_text("", &found(), &choices("prod")).unwrap();
    let (mut found, mut choices) = (found(), choices("prod"));
    found.hosts[1].ports = Reached::ViaSsh;
    choices.access = ApiAccess {
        ca_file: Some("/etc/ca.pem".into()),
        client_cert: Some("/etc/me.pem".into()),
        token_command: Some("get-token mq".to_owned()),
    };
    for before in ["", &existing] {
        let (text, _) = into_text(before, &found, &choices).unwrap();
        let config = file::parse(Path::new("/etc/x.toml"), &text).unwrap();
        let (cluster, access) = (&config.clusters["prod"], &choices.access);
        assert!(cluster.management.password.is_token(), "{text}");
        assert_eq!(cluster.management.ca_file, access.ca_file);
        assert_eq!(cluster.management.client_cert, access.client_cert);
        assert_eq!(cluster.via_ssh.len(), 1);
        assert_eq!(into_text(&text, &found, &choices).unwrap().0, text);
    }
}

#[test]
fn with_tls_a_name_replaces_an_address_and_is_never_replaced() {
    let by_address = Discovered {
        is_https: true,
        ..found()
    };
    let mut by_name = by_address.clone();
    by_name.hosts[1].address = "mq2.example.net".to_owned();
    let (text, _) = into_text("", &by_address, &choices("prod")).unwrap();
    let (named, _) = into_text(&text, &by_name, &choices("prod")).unwrap();
    assert!(named.contains("address = \"mq2.example.net\""), "{named}");
    let (again, _) = into_text(&named, &by_address, &choices("prod")).unwrap();
    assert_eq!(again, named);
}
