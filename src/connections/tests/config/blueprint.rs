//! Checks the settings for the files that runbooks write.

use crate::{ARTICLE, parse, with};
use rmqtop_connections::{Cluster, SecretSource};
use rmqtop_model::AmqpTls;
use rstest::rstest;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

/// The article's cluster with these keys in its blueprint.
fn read(keys: &str) -> Result<Cluster, String> {
    let text = format!("{ARTICLE}\n[clusters.prod.blueprint]\n{keys}\n");
    parse(&text).map(|config| config.clusters["prod"].clone())
}

/// The statistics page of a load balancer with these keys.
fn page_of(haproxy: &str, blueprint: &str) -> Result<Option<String>, String> {
    let text = format!(
        "{ARTICLE}\n[[clusters.prod.hosts]]\nname = \"lb\"\naddress = \"fd00::9\"\nhaproxy = {{ {haproxy} }}\n\
         [clusters.prod.blueprint]\n{blueprint}\n"
    );
    let mut hosts = parse(&text)?.clusters["prod"].inventory.hosts.clone();
    Ok(hosts.pop().unwrap().balancer.unwrap().stats_url)
}

#[test]
fn load_balancer_without_a_stats_url_gets_the_default() {
    let usual = page_of("", "stats_port = 8200").unwrap();
    assert_eq!(usual.as_deref(), Some("http://[fd00::9]:8200/stats"));
    let own = "http://lb:8100/own";
    let page = page_of(&format!("stats = \"{own}\""), "stats_port = 8200");
    assert_eq!(page.unwrap().as_deref(), Some(own));
    let error = page_of("", "").unwrap_err();
    assert!(error.contains("has neither stats nor socket"), "{error}");
}

#[rstest]
#[case::no_port("broker_port = 0", "blueprint.broker_port is 0; expected 1 to 65535")]
#[case::no_page("stats_port = 0", "blueprint.stats_port is 0; expected 1 to 65535")]
#[case::a_user_with_a_colon(
    "stats_username = \"a:b\"",
    "blueprint.stats_username is `a:b`; expected letters, digits and . _ - @"
)]
#[case::no_password(
    "stats_username = \"mon\"",
    "no password for the statistics page: give one of stats_password_env, stats_password_file"
)]
#[case::a_literal_password(
    "vrrp_password = \"x\"",
    "a password is never written here; use vrrp_password_env, vrrp_password_file or"
)]
#[case::a_relative_certificate(
    "tls = { cert = \"mq.pem\" }",
    "blueprint.tls.cert is `mq.pem`; expected a path on the load balancers"
)]
#[case::a_key_that_haproxy_does_not_find(
    "tls = { cert = \"/etc/mq.pem\", key = \"/etc/mq.key\" }",
    "blueprint.tls.key is `/etc/mq.key`; expected /etc/mq.pem.key, where HAProxy looks for it"
)]
#[case::unknown("queue_kind = \"quorum\"", "unknown key `queue_kind`")]
fn a_mistake_is_reported_with_its_line(#[case] keys: &str, #[case] message: &str) {
    let error = read(keys).unwrap_err();
    let line = ARTICLE.lines().count() + 3;
    let place = format!("config.toml:{line}: ");
    assert!(error.contains(&place), "{error}\nexpected at {place}");
    assert!(error.contains(message), "{error}");
}

#[test]
fn the_shared_statistics_login_applies_to_hosts_without_their_own() {
    let keys = "stats_username = \"mon\"\nstats_password_env = \"STATS\"";
    let cluster = read(keys).unwrap();
    for (host, entry) in cluster.inventory.balancers() {
        assert_eq!(entry.login.as_deref(), Some("mon"));
        let login = cluster.pages[&host.name].login.clone().unwrap();
        assert_eq!(login.password, SecretSource::Env("STATS".to_owned()));
    }
    let own = with(
        "backend = \"rabbitmq_cluster\" }",
        "username = \"own\", password_env = \"OWN\" }",
    );
    let text = format!("{own}\n[clusters.prod.blueprint]\n{keys}\n");
    let clusters = parse(&text).unwrap().clusters;
    let users = clusters["prod"].inventory.balancers();
    let users: Vec<_> = users
        .map(|(_, entry)| entry.login.clone().unwrap())
        .collect();
    assert_eq!(users, ["own", "mon"]);
}

/// keepalived would use the first eight characters, and nobody would notice.
#[test]
fn rejects_a_password_that_keepalived_would_truncate() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("vrrp");
    let key = format!("vrrp_password_file = \"{}\"", path.display());
    // The file need not exist for monitoring only.
    assert!(read(&key).unwrap().inventory.blueprint.has_vrrp_password);
    for (word, why) in [
        ("canary-7f", "it has more than 8 characters"),
        ("can{ry", "keepalived.conf takes only letters, digits"),
    ] {
        std::fs::write(&path, word).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600)).unwrap();
        let error = read(&key).unwrap_err();
        assert!(error.contains(why), "{error}");
        assert!(!error.contains(word), "{error}");
    }
    std::fs::write(&path, "canary-7").unwrap();
    assert!(read(&key).is_ok());
}

#[test]
fn amqp_port_defaults_to_5671_with_tls() {
    let text = ARTICLE.replace("amqp_port = 5671\n", "");
    let port = |keys: &str| {
        let text = format!("{text}\n[clusters.prod.blueprint]\n{keys}\n");
        parse(&text).unwrap().clusters["prod"].inventory.amqp_port
    };
    assert_eq!(port(""), None);
    assert_eq!(port("tls = { cert = \"/etc/haproxy/mq.pem\" }"), Some(5671));
}

#[test]
fn amqp_settings_are_parsed_and_validated() {
    let amqp = |keys: &str| {
        let text = format!("{ARTICLE}\n[clusters.prod.amqp]\n{keys}\n");
        parse(&text).map(|config| config.clusters["prod"].clone())
    };
    let own =
        amqp("port = 5673\nusername = \"mover\"\npassword_env = \"MOVER\"\nca_file = \"ca.pem\"");
    let own = own.unwrap();
    let entry = &own.inventory.amqp;
    assert_eq!(
        (entry.port, entry.user.as_deref()),
        (Some(5673), Some("mover"))
    );
    assert_eq!(entry.tls, AmqpTls::Always);
    assert_eq!(own.amqp.ca_file, Some(PathBuf::from("/etc/rmqtop/ca.pem")));
    assert_eq!(amqp("").unwrap().inventory.amqp.tls, AmqpTls::IfNeeded);
    assert_eq!(read("").unwrap().inventory.amqp.tls, AmqpTls::Never);
    for (keys, why) in [
        ("port = 0", "amqp.port is 0; expected 1 to 65535"),
        (
            "password_env = \"MOVER\"",
            "amqp has a password, but no username",
        ),
        ("username = \"mover\"", "no password for user `mover`"),
    ] {
        let error = amqp(keys).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
}
