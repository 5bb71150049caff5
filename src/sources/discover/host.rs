//! Owns the probing of one host: our login user, the programs it runs, its HAProxy and keepalived
//! configuration and, if a broker is running, that broker's view of the cluster.

use super::balancer::{self, BalancerFacts};
use super::surroundings::{BROKER, HAPROXY, KEEPALIVED, Surroundings};
use super::target::Destination;
use crate::hosts::{cluster_status, names};
use crate::keepalived::Keepalived;
use crate::source::HostAccess;
use rmqtop_commands::{Read, Rights};
use rmqtop_connections::config::path_prefix;
use rmqtop_connections::{Link, Local, Observe, Output, RemoteError};
use rmqtop_model::{
    Containers, FailureKind, HostName, IntoTree, NodeName, Ordered, ServiceName, Shown, VrrpConfig,
};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// The timeout of each read, long enough for a slow host.
const LIMIT: Duration = Duration::from_secs(15);

/// What was discovered about one host.
#[derive(Debug, Clone)]
pub(super) struct HostFacts {
    pub(super) destination: Destination,
    pub(super) who: Surroundings,
    pub(super) balancer: Option<BalancerFacts>,
    pub(super) vrrp: Option<VrrpConfig>,
    /// The brokers that answered.
    pub(super) brokers: Vec<BrokerFacts>,
    /// What could not be discovered, and why.
    pub(super) gaps: Vec<String>,
}

/// A broker's view of its cluster.
#[derive(Debug, Clone)]
pub(super) struct BrokerFacts {
    pub(super) node: NodeName,
    /// The process id of its Erlang VM.
    pub(super) pid: u32,
    pub(super) name: String,
    pub(super) version: String,
    pub(super) members: Vec<NodeName>,
    /// Whether its own management API uses TLS, and its port.
    pub(super) api: Option<(bool, u16)>,
    /// The port of that API without TLS.
    pub(super) plain_api: Option<u16>,
    /// Its AMQP ports.
    pub(super) amqp: Vec<u16>,
    pub(super) prefix: String,
    pub(super) is_khepri: bool,
    pub(super) vhosts: Vec<String>,
    /// Users with their tags.
    pub(super) users: Option<Vec<(String, Vec<String>)>>,
    /// The addresses to which this host resolves the members' hosts.
    pub(super) addresses: BTreeMap<String, IpAddr>,
}

/// Probes the first destination that accepts our login, or returns the first error. `alias` is the
/// host's name in the names of its nodes.
pub(super) async fn ask_any(
    destinations: Vec<Destination>,
    alias: &str,
    ssh_config: Option<&PathBuf>,
) -> Result<HostFacts, RemoteError> {
    let mut first = None;
    for destination in destinations {
        match ask(destination, Some(alias), ssh_config).await {
            Ok(facts) => return Ok(facts),
            Err(error) => first = first.or(Some(error)),
        }
    }
    Err(first.unwrap_or_else(|| RemoteError {
        destination: Shown::new("?"),
        kind: FailureKind::NotConfigured,
        message: Shown::new("no destination is known"),
    }))
}

/// Runs all probes on one host.
pub(super) async fn ask(
    destination: Destination,
    alias: Option<&str>,
    ssh_config: Option<&PathBuf>,
) -> Result<HostFacts, RemoteError> {
    let link = |rights, containers| -> Arc<dyn Observe> {
        if destination.is_local() {
            Arc::new(Local::new(rights, containers))
        } else {
            let ssh_config = ssh_config.cloned();
            Arc::new(Link::new(
                destination.as_str(),
                ssh_config,
                rights,
                containers,
            ))
        }
    };
    let plain = link(Rights::Login, Containers::default());
    let output = plain.read(&Read::Surroundings, LIMIT).await?;
    let mut who = Surroundings::read(&output.stdout);
    who.aliases.extend(alias.map(str::to_owned));
    if !output.stdout.ends_with("end\n") || who.name.is_empty() {
        return Err(RemoteError {
            destination: Shown::new(destination.as_str()),
            kind: FailureKind::Malformed,
            message: Shown::new(cluster_status::complaint(&output)),
        });
    }
    let is_plain = who.is_root || !who.may_sudo;
    let rights = if is_plain {
        Rights::Login
    } else {
        Rights::Sudo
    };
    let link = link(rights, who.containers());
    let mut facts = HostFacts {
        destination,
        who,
        balancer: None,
        vrrp: None,
        brokers: Vec::new(),
        gaps: Vec::new(),
    };
    if !facts.who.is_root && !facts.who.may_sudo {
        let words = "the login is not root, and sudo asks for a password or refuses: runbooks and some reads need root";
        facts.gap(words);
    }
    for key in facts.who.by_hand() {
        facts.gap(&format!(
            "no service runs its {key}: it is watched, but runbooks cannot start or stop it"
        ));
    }
    facts.ask_balancer(link.as_ref()).await;
    facts.ask_keepalived(&link).await;
    facts.ask_broker(link.as_ref()).await;
    Ok(facts)
}

impl HostFacts {
    fn gap(&mut self, words: &str) {
        self.gaps.push(format!("{}: {words}", self.who.name));
    }

    async fn ask_balancer(&mut self, link: &dyn Observe) {
        if !self.who.has(HAPROXY) {
            return;
        }
        match link.read(&Read::HaproxyFiles, LIMIT).await {
            Ok(output) => {
                let (text, missing) = files(&output.stdout);
                if self.who.runs(HAPROXY) {
                    for file in missing {
                        self.gap(&format!("{file} cannot be read"));
                    }
                }
                self.balancer = Some(balancer::read(&text));
            }
            Err(error) => self.gap(&format!("HAProxy's files cannot be read: {error}")),
        }
    }

    async fn ask_keepalived(&mut self, link: &Arc<dyn Observe>) {
        if !self.who.has(KEEPALIVED) {
            return;
        }
        // The package installs an example configuration.
        if !self.who.runs(KEEPALIVED) {
            self.gap(
                "keepalived is installed but is not running, so its virtual addresses are left \
                out",
            );
            return;
        }
        let Ok(host) = HostName::parse(&self.who.name) else {
            return;
        };
        let reach = HostAccess {
            host,
            link: Some(Arc::clone(link)),
        };
        let container = self.who.container(KEEPALIVED);
        let service = container.or_else(|| self.who.unit(KEEPALIVED));
        let service = service.unwrap_or_else(ServiceName::keepalived);
        match Keepalived::new(reach, service).read_files().await {
            Ok(config) => {
                self.gaps
                    .extend(config.gaps.iter().map(ToString::to_string));
                self.vrrp = Some(config);
            }
            Err(failure) => self.gaps.push(failure.message.to_string()),
        }
    }

    async fn ask_broker(&mut self, link: &dyn Observe) {
        if !self.who.has(BROKER) {
            return;
        }
        let hosts = self.who.host_parts();
        let is_broker = |name: &&String| !name.starts_with("rabbitmqcli");
        let names: Vec<&String> = self.who.runtimes.iter().filter(is_broker).collect();
        let mut said = None;
        for name in names {
            let nodes = hosts.iter().map(|host| format!("{name}@{host}"));
            let nodes: Vec<NodeName> = nodes.filter_map(|it| NodeName::parse(&it).ok()).collect();
            for node in nodes {
                match facts_of(link, node).await {
                    Ok(facts) => {
                        self.brokers.push(facts);
                        break;
                    }
                    Err(words) => said = said.or(Some(words)),
                }
            }
            // The other names are those of other Erlang programs.
            if self.brokers.len() >= self.who.brokers.len().max(1) {
                return;
            }
        }
        if self.brokers.is_empty() {
            let words = said.unwrap_or_else(|| "no broker is registered with epmd".to_owned());
            self.gap(&format!("its broker could not be queried: {words}"));
        }
    }

    /// What this node said, if it runs here.
    pub(super) fn broker(&self, node: &NodeName) -> Option<&BrokerFacts> {
        self.brokers.iter().find(|it| it.node == *node)
    }

    /// The unit in which this node runs here.
    pub(super) fn unit_of(&self, node: &NodeName) -> Option<&str> {
        self.who.brokers.get(&self.broker(node)?.pid)?.as_deref()
    }
}

async fn facts_of(link: &dyn Observe, node: NodeName) -> Result<BrokerFacts, String> {
    let read = Read::BrokerFacts { node: node.clone() };
    let output = link
        .read(&read, LIMIT)
        .await
        .map_err(|error| error.to_string())?;
    let said: Option<BrokerFactsJson> = first_json(&output.stdout);
    let said = said.ok_or_else(|| cluster_status::complaint(&output).to_owned())?;
    let members = said.members.iter();
    let mut members: Vec<NodeName> = members
        .filter_map(|name| NodeName::parse(name).ok())
        .collect();
    members.order();
    let read_users = Read::Users { node: node.clone() };
    let read_names = Read::Names {
        of: members.clone(),
    };
    let (users, names) = tokio::join!(link.read(&read_users, LIMIT), link.read(&read_names, LIMIT));
    Ok(BrokerFacts {
        node,
        pid: said.pid,
        api: said.api(),
        plain_api: said.port("http"),
        amqp: said.amqp(),
        name: said.name,
        version: said.version,
        members,
        prefix: path_prefix(&said.prefix),
        is_khepri: said.khepri,
        vhosts: said.vhosts,
        users: users.ok().and_then(|output| self::users(&output.stdout)),
        addresses: names.map_or_default(|output| addresses(&output)),
    })
}

/// The output of `Read::BrokerFacts`.
#[derive(Deserialize)]
struct BrokerFactsJson {
    name: String,
    version: String,
    prefix: String,
    pid: u32,
    khepri: bool,
    vhosts: Vec<String>,
    members: Vec<String>,
    listeners: Vec<SaidListener>,
}

#[derive(Deserialize)]
struct SaidListener {
    protocol: String,
    port: u16,
}

impl BrokerFactsJson {
    fn amqp(&self) -> Vec<u16> {
        let is_amqp = |it: &&SaidListener| matches!(it.protocol.as_str(), "amqp" | "amqp/ssl");
        self.listeners
            .iter()
            .filter(is_amqp)
            .map(|it| it.port)
            .collect()
    }

    fn port(&self, protocol: &str) -> Option<u16> {
        let mut listeners = self.listeners.iter();
        let listener = listeners.find(|listener| listener.protocol == protocol)?;
        Some(listener.port)
    }

    /// Prefers TLS if both ports are open.
    fn api(&self) -> Option<(bool, u16)> {
        let encrypted = self.port("https").map(|port| (true, port));
        encrypted.or_else(|| self.port("http").map(|port| (false, port)))
    }
}

#[derive(Deserialize)]
struct User {
    user: String,
    tags: Vec<String>,
}

/// The first JSON object or array; the tools print warnings before it, and `ok` after it.
fn first_json<T: for<'a> Deserialize<'a>>(text: &str) -> Option<T> {
    let (start, _) = text.char_indices().find(|(_, c)| matches!(c, '{' | '['))?;
    let mut values = serde_json::Deserializer::from_str(text.get(start..)?).into_iter();
    values.next()?.ok()
}

fn users(text: &str) -> Option<Vec<(String, Vec<String>)>> {
    let users: Vec<User> = first_json(text)?;
    Some(users.into_iter().map(|row| (row.user, row.tags)).collect())
}

/// Addresses that others can reach; a host often resolves its own name to a loopback address.
fn addresses(output: &Output) -> BTreeMap<String, IpAddr> {
    let report = names::report(&output.stdout);
    let found = report
        .found
        .iter()
        .filter(|(_, address)| !address.is_loopback())
        .filter(|(_, address)| !matches!(address, IpAddr::V6(v6) if v6.is_unicast_link_local()));
    found
        .map(|(name, address)| (name.raw().to_owned(), *address))
        .into_map()
}

/// The files printed by `Read::HaproxyFiles`, joined, and those it could not read.
fn files(text: &str) -> (String, Vec<String>) {
    let (mut all, mut missing) = (String::new(), Vec::new());
    for line in text.lines() {
        if let Some(content) = line.strip_prefix('|') {
            all.push_str(content);
            all.push('\n');
        } else if let Some(file) = line.strip_prefix("missing ") {
            missing.push(file.to_owned());
        }
    }
    (all, missing)
}

#[cfg(test)]
mod tests {
    use super::{BrokerFactsJson, addresses, files, first_json, users};
    use rmqtop_connections::Output;
    use serde_json::Value;

    /// `getent` exits with 2 if one name has no address, and still prints the others.
    #[test]
    fn members_get_the_addresses_that_getent_prints() {
        let output = Output {
            code: Some(2),
            stdout: "127.0.1.1       mq1.example mq1\n192.168.0.15    mq3.example mq3\n".to_owned(),
            stderr: String::new(),
        };
        let address = "192.168.0.15".parse().unwrap();
        let expected = ["mq3", "mq3.example"].map(|name| (name.to_owned(), address));
        assert_eq!(addresses(&output), expected.into());
    }

    #[test]
    fn text_around_json_is_ignored() {
        let value: Value = first_json("warning\n{\"a\":1}\nok\n").unwrap();
        assert_eq!(value["a"], 1);
        let known = users("[\n{\"user\":\"guest\",\"tags\":[\"administrator\"]}\n]\n").unwrap();
        assert_eq!(
            known,
            [("guest".to_owned(), vec!["administrator".to_owned()])]
        );
        assert_eq!(users("Error: no"), None);
    }

    /// The output is from 3.10.8, except for the ports.
    #[test]
    fn the_tls_port_is_preferred() {
        let api = |listeners: &str| {
            let text = format!(
                r#"{{"khepri":false,"listeners":[{listeners}],"members":["rabbit@a"],"name":"mq","pid":7,"prefix":"","version":"3.10.8","vhosts":["/"]}}
ok
"#
            );
            first_json::<BrokerFactsJson>(&text).unwrap().api()
        };
        let amqp = r#"{"port":5672,"protocol":"amqp"}"#;
        let tls = r#"{"port":15671,"protocol":"https"}"#;
        let plain = r#"{"port":15672,"protocol":"http"}"#;
        assert_eq!(api(&format!("{plain},{tls}")), Some((true, 15671)));
        assert_eq!(api(&format!("{amqp},{plain}")), Some((false, 15672)));
        assert_eq!(api(amqp), None);
    }

    #[test]
    fn files_are_joined_in_order() {
        let (text, missing) = files("file /a\n|global\n|\nmissing /b\nfile /c\n|listen x\nend\n");
        assert_eq!(text, "global\n\nlisten x\n");
        assert_eq!(missing, ["/b"]);
    }
}
