//! Owns the configuration entry with which a new cluster is watched: read-only, as the monitoring user,
//! without SSH. It contains no secret.

use crate::prelude::*;
use rmqtop_commands::broker::user::{MONITOR, MONITOR_PASSWORD};
use rmqtop_model::text::secrets::mask_urls;
use rmqtop_model::{BalancerEntry, Inventory, Keepalived};

/// A TOML string: JSON escapes the same way.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// The entry, if the monitoring user has a password: from the step `users` or from an earlier run.
pub(super) fn closing(asked: Asked<'_>, users: Option<&Step>) -> Vec<String> {
    let mut hosts = asked.model.settings.iter();
    let earlier = hosts.find(|(_, it)| it.last().is_some_and(|it| it.has_monitor_password));
    let keeper = users.map(|it| &it.host).or(earlier.map(|(host, _)| host));
    keeper.map_or_else(Vec::new, |host| lines(&asked.model.inventory, host))
}

/// The lines of the entry. `keeper` is the host that has the password.
fn lines(inventory: &Inventory, keeper: &HostName) -> Vec<String> {
    let (table, api) = (
        format!("clusters.{}", quoted(&inventory.cluster)),
        &inventory.api,
    );
    let mut lines = vec![
        "# To watch this cluster from another machine, put this into its configuration.".to_owned(),
        format!("# The password is in {MONITOR_PASSWORD} on {keeper}."),
        format!("[{table}]"),
        "read_only = true".to_owned(),
    ];
    let vips: Vec<String> = inventory
        .vips
        .iter()
        .map(|it| quoted(&it.to_string()))
        .collect();
    lines.extend((!vips.is_empty()).then(|| format!("vip = [{}]", vips.join(", "))));
    lines.extend(
        inventory
            .amqp_port
            .map(|port| format!("amqp_port = {port}")),
    );
    lines.extend([
        format!("[{table}.management]"),
        format!("username = {}", quoted(MONITOR)),
        "password_env = \"RMQTOP_PASSWORD\"".to_owned(),
        format!("scheme = {}", quoted(&api.scheme)),
        format!("port = {}", api.port),
    ]);
    let prefix = Some(&api.path_prefix).filter(|it| !it.is_empty());
    lines.extend(prefix.map(|it| format!("path_prefix = {}", quoted(it))));
    for host in &inventory.hosts {
        lines.extend([
            format!("[[{table}.hosts]]"),
            format!("name = {}", quoted(host.name.as_str())),
            format!("address = {}", quoted(&host.address)),
        ]);
        lines.extend(
            host.node
                .as_ref()
                .map(|it| format!("node = {}", quoted(it.as_str()))),
        );
        lines.extend(host.port.map(|port| format!("port = {port}")));
        lines.extend(host.balancer.as_ref().and_then(balancer));
        lines.extend(
            (host.keepalived == Keepalived::Expected).then(|| "keepalived = true".to_owned()),
        );
    }
    lines
}

/// `None` without a statistics page: a socket needs SSH.
fn balancer(entry: &BalancerEntry) -> Option<String> {
    let mut keys = vec![format!(
        "stats = {}",
        quoted(&mask_urls(entry.stats_url.as_ref()?))
    )];
    keys.extend(
        entry
            .backend
            .as_ref()
            .map(|it| format!("backend = {}", quoted(it))),
    );
    if let Some(user) = &entry.login {
        keys.push(format!("username = {}", quoted(user)));
        keys.push("password_env = \"RMQTOP_STATS_PASSWORD\"".to_owned());
    }
    Some(format!("haproxy = {{ {} }}", keys.join(", ")))
}
