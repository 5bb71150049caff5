//! Owns the configuration entry that discovery produces. Renders a new entry as text, with unknown
//! values as comments; `update` edits an existing one. Pure; the entry never contains a secret.

#[cfg(test)]
mod tests;
mod update;

use super::found::{FoundBalancer, FoundHost, LeadsTo, Reached};
use super::url::BrokerUrl;
use super::{ApiAccess, Discovered};
use rmqtop_connections::config::file;
use rmqtop_connections::{Cluster, ConfigError};
use rmqtop_model::HostEntry;
use std::path::{Path, PathBuf};
use toml_edit::{DocumentMut, InlineTable, Value};

/// The settings that discovery cannot find out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Choices {
    /// The cluster's name in the configuration.
    pub name: String,
    /// The user of the management API.
    pub username: String,
    /// Passed to `ssh -F`.
    pub ssh_config: Option<PathBuf>,
    /// What else the management API needs.
    pub access: ApiAccess,
}

/// The keys of `management` that the operator gave, with their values.
fn given(access: &ApiAccess) -> Vec<(&'static str, String)> {
    let text = |path: &PathBuf| path.to_string_lossy().into_owned();
    let keys = [
        ("token_command", access.token_command.clone()),
        ("ca_file", access.ca_file.as_ref().map(text)),
        ("client_cert", access.client_cert.as_ref().map(text)),
    ];
    let given = keys
        .into_iter()
        .filter_map(|(key, value)| Some((key, value?)));
    given.collect()
}

/// The environment variables that an entry names for its secrets.
pub const PASSWORD_ENV: &str = "RMQTOP_PASSWORD";
const HAPROXY_PASSWORD_ENV: &str = "RMQTOP_HAPROXY_PASSWORD";

/// Why a file cannot be changed.
#[derive(Debug, thiserror::Error)]
pub enum EntryError {
    /// It is not valid TOML.
    #[error("{0}")]
    Toml(#[from] toml_edit::TomlError),
    /// The cluster is written in a form that rmqtop does not edit.
    #[error(
        "the entry of cluster {0} is not written as tables ([clusters.{0}] and [[clusters.{0}.hosts]])"
    )]
    Form(String),
}

/// The name and API user of the existing entry that declares one of the discovered nodes.
///
/// # Errors
///
/// If the file is not a valid configuration; nothing may then be added to it.
pub fn standing(
    path: &Path,
    text: &str,
    found: &Discovered,
) -> Result<Option<(String, String)>, ConfigError> {
    let is_begun = text
        .parse::<DocumentMut>()
        .map_or(true, |document| document.contains_key("clusters"));
    if !is_begun {
        return Ok(None);
    }
    let config = file::parse(path, text)?;
    // Clusters at different sites may use the same names; their addresses distinguish them.
    let is_here = |entry: &HostEntry, cluster: &Cluster, host: &FoundHost| {
        let ssh = cluster.ssh.get(&entry.name);
        entry.address == host.address
            || ssh.is_some() && ssh == host.ssh.as_ref()
            || resolve_alike(&entry.address, &host.address)
    };
    let declares = |cluster: &Cluster| {
        let mut hosts = found.hosts.iter();
        hosts.any(|host| {
            let entry = host
                .node
                .as_ref()
                .and_then(|node| cluster.inventory.host_of(node));
            entry.is_some_and(|entry| is_here(entry, cluster, host))
        })
    };
    let entry = config
        .clusters
        .into_values()
        .find(|cluster| declares(cluster));
    Ok(entry.map(|cluster| (cluster.name, cluster.management.username)))
}

/// An entry that was made from a URL has names where SSH finds addresses.
fn resolve_alike(one: &str, other: &str) -> bool {
    let resolved = |name: &str| {
        std::net::ToSocketAddrs::to_socket_addrs(&(name, 0))
            .into_iter()
            .flatten()
    };
    let known: Vec<_> = resolved(one).collect();
    resolved(other).any(|it| known.contains(&it))
}

/// Whether the file already has a cluster with this name.
pub fn is_taken(text: &str, name: &str) -> bool {
    let document = text.parse::<DocumentMut>().ok();
    let clusters = document.as_ref().and_then(|it| it.get("clusters"));
    clusters.is_some_and(|clusters| clusters.get(name).is_some())
}

/// The file's text with the cluster in it, and one line for each change; no lines if nothing
/// changed.
///
/// # Errors
///
/// If the text cannot be edited.
pub fn into_text(
    text: &str,
    found: &Discovered,
    choices: &Choices,
) -> Result<(String, Vec<String>), EntryError> {
    let mut document: DocumentMut = text.parse()?;
    let known = document
        .get("clusters")
        .and_then(|clusters| clusters.get(&choices.name));
    if known.is_some() {
        let changes = update::cluster(&mut document, found, choices)?;
        return Ok((document.to_string(), changes));
    }
    let mut whole = String::new();
    if text.trim().is_empty() {
        whole = format!("default_cluster = {}\n", quoted(&choices.name));
    } else {
        whole.push_str(text.trim_end());
        whole.push('\n');
    }
    whole.push('\n');
    whole.push_str(&render(found, choices));
    Ok((whole, vec![format!("cluster {} is new", choices.name)]))
}

/// A cluster's own name as one that needs no quoting in a shell.
pub fn plain_name(own: &str) -> String {
    let own = own.split('@').next_back().unwrap_or_default();
    let plain = own.replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "-");
    match plain.trim_matches('-') {
        "" => "rabbitmq".to_owned(),
        name => name.to_owned(),
    }
}

/// The table `amqp` that follows a new entry which was found by `url`. The TLS of a URL holds for AMQP
/// too, which gets the same password.
pub fn amqp_table(url: &BrokerUrl, found: &Discovered, choices: &Choices) -> String {
    let name = toml_edit::Key::new(&choices.name).to_string();
    let mut lines = vec![format!("\n[clusters.{name}.amqp]")];
    // Members at their own addresses tell their own ports; the URL's may be a load balancer's.
    let is_only_way = found.hosts.iter().all(|host| host.address == url.host);
    let port = url
        .amqp_port()
        .filter(|_| is_only_way && found.hosts.len() == 1);
    lines.extend(port.map(|port| format!("port = {port}")));
    if url.is_tls() || (found.is_https && url.amqp_port().is_none()) {
        lines.push("tls = true  # false sends the password unencrypted".to_owned());
        let files = given(&choices.access).into_iter();
        let files = files.filter(|(key, _)| *key != "token_command");
        lines.extend(files.map(|(key, value)| format!("{key} = {}", quoted(&value))));
    } else if found.is_https {
        lines.push("tls = false  # as in the URL; the password goes unencrypted".to_owned());
    } else {
        lines.push(
            "# tls = true  # without it, TLS is used only if a broker requires it".to_owned(),
        );
    }
    lines.join("\n") + "\n"
}

fn quoted(word: &str) -> String {
    Value::from(word).to_string()
}

/// A new entry.
fn render(found: &Discovered, choices: &Choices) -> String {
    let name = toml_edit::Key::new(&choices.name).to_string();
    let mut lines = vec![format!("[clusters.{name}]")];
    let vips: Vec<String> = found
        .vips
        .iter()
        .map(|vip| quoted(&vip.to_string()))
        .collect();
    lines.push(match vips.as_slice() {
        [] => "# vip = \"…\"  # the address that keepalived moves; not found".to_owned(),
        [vip] => format!("vip = {vip}"),
        several => format!("vip = [{}]", several.join(", ")),
    });
    lines.push(match found.amqp_port {
        Some(port) => format!("amqp_port = {port}"),
        None => "# amqp_port = 5672  # the port for clients on the load balancers".to_owned(),
    });
    if let Some(path) = &choices.ssh_config {
        lines.push(format!("ssh_config = {}", quoted(&path.to_string_lossy())));
    }
    lines.push(format!("\n[clusters.{name}.management]"));
    lines.extend(management(found, choices));
    for host in &found.hosts {
        lines.push(format!("\n[[clusters.{name}.hosts]]"));
        lines.extend(host_lines(host));
    }
    lines.join("\n") + "\n"
}

fn management(found: &Discovered, choices: &Choices) -> Vec<String> {
    let others = "or password_file = \"…\" (mode 0600), or password_command = \"…\"";
    let mut lines = Vec::new();
    if choices.access.token_command.is_none() {
        lines.push(format!("username = {}", quoted(&choices.username)));
        lines.push(format!(
            "password_env = {}  # {others}",
            quoted(PASSWORD_ENV)
        ));
    }
    let keys = given(&choices.access).into_iter();
    lines.extend(keys.map(|(key, value)| format!("{key} = {}", quoted(&value))));
    if found.is_https {
        lines.push("scheme = \"https\"".to_owned());
    }
    if found.is_https && choices.access.ca_file.is_none() {
        let words = "if a private authority signed the certificate";
        lines.push(format!("# ca_file = \"…\"  # {words}"));
    }
    lines.push(match found.port {
        Some(port) => format!("port = {port}"),
        None => "# port = 15672  # no member listens on it now".to_owned(),
    });
    if !found.prefix.is_empty() {
        lines.push(format!("path_prefix = {}", quoted(&found.prefix)));
    }
    lines
}

fn host_lines(host: &FoundHost) -> Vec<String> {
    let ssh = match (&host.ssh, &host.unreached) {
        _ if host.leads_to == LeadsTo::Cluster => {
            "# this address answers for the whole cluster, so no host can be watched, and no runbook can act on one"
                .to_owned()
        }
        (Some(ssh), _) => format!("ssh = {}", quoted(ssh)),
        (None, Some((tried, why))) => format!("# ssh = {}  # {}", quoted(tried), one_line(why)),
        (None, None) => {
            let words = "without it the host cannot be watched, and no runbook can act there";
            format!(
                "# ssh = {}  # {words}",
                quoted(&format!("root@{}", host.address))
            )
        }
    };
    let mut lines = vec![
        format!("name = {}", quoted(&host.name)),
        ssh,
        format!("address = {}", quoted(&host.address)),
    ];
    let node = host
        .node
        .as_ref()
        .map(|node| format!("node = {}", quoted(node.as_str())));
    let port = host.port.map(|port| format!("port = {port}"));
    let sudo = host.sudo.then(|| "sudo = true".to_owned());
    let via_ssh = (host.ports == Reached::ViaSsh).then(|| "via_ssh = true".to_owned());
    let inline = |key: &str, table: InlineTable| format!("{key} = {}", table.to_string().trim());
    let balancer = host
        .balancer
        .as_ref()
        .map(|it| inline("haproxy", haproxy(it)));
    let keepalived = host.keepalived.then(|| "keepalived = true".to_owned());
    let named = [
        ("services", &host.services),
        ("container", &host.containers),
        ("install", &host.install),
    ];
    let named = named.into_iter().filter(|(_, names)| !names.is_empty());
    let named = named.map(|(key, names)| inline(key, names_of(names)));
    let known = [node, port, sudo, via_ssh, balancer, keepalived];
    lines.extend(known.into_iter().flatten().chain(named));
    lines
}

/// Joins the lines of a reason, because a line break would end the TOML comment.
fn one_line(text: &str) -> String {
    text.split(|c: char| c.is_control())
        .collect::<Vec<_>>()
        .join(" ")
}

fn haproxy(balancer: &FoundBalancer) -> InlineTable {
    let mut table = InlineTable::new();
    let stats = balancer.stats.as_ref().map(|url| ("stats", url.as_str()));
    let user = balancer.user.iter().flat_map(|user| {
        [
            ("username", user.as_str()),
            ("password_env", HAPROXY_PASSWORD_ENV),
        ]
    });
    let socket = balancer
        .socket
        .as_ref()
        .map(|path| ("socket", path.as_str()));
    let backend = balancer
        .backend
        .as_ref()
        .map(|name| ("backend", name.as_str()));
    let all = stats.into_iter().chain(user).chain(socket).chain(backend);
    for (key, value) in all {
        table.insert(key, value.into());
    }
    table
}

/// The units or containers of the programs.
fn names_of(names: &[(&'static str, String)]) -> InlineTable {
    let mut table = InlineTable::new();
    for (program, name) in names {
        table.insert(*program, name.as_str().into());
    }
    table
}
