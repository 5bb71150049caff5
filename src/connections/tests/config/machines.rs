//! Checks the nodes, ports, services and containers of one machine.

use crate::{ARTICLE, parse, with};
use rstest::rstest;

/// A second node on the machine of the third host.
fn second_node(keys: &str) -> String {
    format!(
        "{ARTICLE}\n[[clusters.prod.hosts]]\nname = \"rabbit-node3b\"\n\
         ssh = \"root@192.168.0.15\"\nnode = \"hare@rabbit-node3\"\n{keys}\n"
    )
}

#[test]
fn two_nodes_on_one_machine_have_their_own_port_and_service() {
    let text = second_node("port = 15673\nservices = { broker = \"rabbitmq-server@2\" }");
    let config = parse(&text).unwrap();
    let inventory = &config.clusters["prod"].inventory;
    let (first, second) = (&inventory.hosts[2], &inventory.hosts[3]);
    assert_eq!(second.machine, first.name);
    assert_eq!(inventory.api.url(second), "http://192.168.0.15:15673/api/");
    assert_eq!(inventory.api.url(first), "http://192.168.0.15:15672/api/");
    assert_eq!(second.services.broker.as_str(), "rabbitmq-server@2");
    assert_eq!(second.services.keepalived.as_str(), "keepalived");
    assert_eq!(inventory.machines().count(), 3);
}

#[rstest]
#[case::same_port(
    "services = { broker = \"rabbitmq-server@2\" }",
    "hosts `rabbit-node3` and `rabbit-node3b` are the same machine, and the management port of both \
     nodes is 15672; give each node its own `port`"
)]
#[case::same_service(
    "port = 15673",
    "hosts `rabbit-node3` and `rabbit-node3b` are the same machine, and `rabbitmq-server` is the broker \
     service of both; name each with `services = { broker = … }`"
)]
fn two_nodes_on_one_machine_cannot_share_a_port_or_service(
    #[case] keys: &str,
    #[case] message: &str,
) {
    let error = parse(&second_node(keys)).unwrap_err();
    assert!(error.ends_with(message), "{error}");
}

#[test]
fn rejects_a_second_keepalived_on_one_machine() {
    let text = with(
        "node = \"rabbit@rabbit-node3\"",
        "node = \"rabbit@rabbit-node3\"\nkeepalived = true",
    );
    let second = second_node(
        "port = 15673\nservices = { broker = \"rabbitmq-server@2\" }\nkeepalived = true",
    );
    let text = text + second.strip_prefix(ARTICLE).unwrap();
    let error = parse(&text).unwrap_err();
    assert!(
        error.ends_with(
            "hosts `rabbit-node3` and `rabbit-node3b` are the same machine; keep `keepalived = true` on \
             one of them"
        ),
        "{error}"
    );
}

#[rstest]
#[case(
    "services = { broker = \"rabbit*\" }",
    "`rabbit*` is not the name of a systemd service"
)]
#[case("services = { rabbitmq = \"a\" }", "unknown key `rabbitmq`")]
#[case("port = 0", "port of host `rabbit-node3b` is 0; expected 1 to 65535")]
fn rejects_an_invalid_service_or_port(#[case] keys: &str, #[case] message: &str) {
    let error = parse(&second_node(keys)).unwrap_err();
    assert!(error.contains(message), "{error}");
    let line = second_node(keys).lines().count();
    assert!(error.contains(&format!("config.toml:{line}:")), "{error}");
}

#[test]
fn service_name_defaults_to_the_container_name() {
    let host = |keys: &str| {
        let config = parse(&second_node(&format!("port = 15673\n{keys}"))).unwrap();
        config.clusters["prod"].inventory.hosts[3].services.clone()
    };
    let plain = host("container = { broker = \"rabbitmq\" }");
    assert_eq!(plain.broker.as_str(), "rabbitmq");
    assert_eq!(plain.containers.broker, Some(plain.broker.clone()));
    assert_eq!(
        (plain.haproxy.as_str(), plain.containers.haproxy),
        ("haproxy", None)
    );
    let unit = host("container = { broker = \"mq\" }\nservices = { broker = \"mq-container\" }");
    assert_eq!(unit.broker.as_str(), "mq-container");
    assert_eq!(unit.containers.broker.unwrap().as_str(), "mq");
    // A unit with the name of its container is still a unit.
    let same = host("container = { broker = \"mq\" }\nservices = { broker = \"mq\" }");
    assert_eq!(same.broker.as_str(), "mq.service");
}

#[rstest]
#[case(
    "container = { haproxy = \"lb\" }",
    "host `rabbit-node3b` has the container `lb`, but not its program; add `haproxy`"
)]
#[case(
    "container = { broker = \"a b\" }",
    "expected its name, as `docker ps`"
)]
fn rejects_an_invalid_container(#[case] keys: &str, #[case] message: &str) {
    let text = second_node(&format!("port = 15673\n{keys}"));
    let error = parse(&text).unwrap_err();
    assert!(error.contains(message), "{error}");
    let line = text.lines().count();
    assert!(error.contains(&format!("config.toml:{line}:")), "{error}");
}
