//! Checks the per-host SSH settings.

use crate::{ARTICLE, parse, with};
use rmqtop_model::HostName;

#[test]
fn sudo_is_set_per_host() {
    let config = parse(ARTICLE).unwrap();
    assert!(config.clusters["prod"].sudo.is_empty());
    let text = with(
        "ssh = \"root@192.168.0.15\"",
        "ssh = \"ops@192.168.0.15\"\nsudo = true",
    );
    let config = parse(&text).unwrap();
    let sudo: Vec<&str> = config.clusters["prod"]
        .sudo
        .iter()
        .map(HostName::as_str)
        .collect();
    assert_eq!(sudo, ["rabbit-node3"]);
}

#[test]
fn via_ssh_requires_a_remote_ssh_destination() {
    let ssh = "ssh = \"root@192.168.0.15\"";
    let read = |instead: &str| parse(&with(ssh, instead));
    let config = read(&format!("{ssh}\nvia_ssh = true")).unwrap();
    let hosts = config.clusters["prod"].via_ssh.iter();
    let hosts: Vec<&str> = hosts.map(HostName::as_str).collect();
    assert_eq!(hosts, ["rabbit-node3"]);
    let config = read("via_ssh = false").unwrap();
    assert!(config.clusters["prod"].via_ssh.is_empty());
    let line = ARTICLE.lines().position(|line| line == ssh).unwrap() + 1;
    let cases = [
        ("via_ssh = true", "has no ssh"),
        ("via_ssh = true\nssh = \"local\"", "is this machine"),
    ];
    for (keys, words) in cases {
        let error = read(keys).unwrap_err();
        assert!(
            error.contains(&format!("config.toml:{line}: host `rabbit-node3`")),
            "{error}"
        );
        assert!(error.contains(words), "{error}");
    }
}
