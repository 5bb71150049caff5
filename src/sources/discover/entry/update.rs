//! Owns updates to an existing entry: only values that differ are changed. Anything that was not
//! discovered is kept, as are the operator's own choices: how to reach hosts and which user logs
//! in.

use super::{Choices, EntryError, given, haproxy, host_lines, names_of};
use crate::discover::Discovered;
use crate::discover::found::{FoundHost, Reached};
use std::net::IpAddr;
use toml_edit::{ArrayOfTables, DocumentMut, InlineTable, Item, Table, Value};

/// Updates the entry of a cluster, and lists what changed.
pub(super) fn cluster(
    document: &mut DocumentMut,
    found: &Discovered,
    choices: &Choices,
) -> Result<Vec<String>, EntryError> {
    let fault = || EntryError::Form(choices.name.clone());
    let clusters = document
        .get_mut("clusters")
        .and_then(Item::as_table_like_mut);
    let cluster = clusters.and_then(|clusters| clusters.get_mut(&choices.name));
    let cluster = cluster.and_then(Item::as_table_mut).ok_or_else(fault)?;
    let mut changes = Vec::new();
    front(cluster, found, &mut changes);
    let api = cluster.get_mut("management").and_then(Item::as_table_mut);
    let api = api.ok_or_else(fault)?;
    management(api, found, &mut changes);
    access(api, choices, &mut changes);
    let rows = cluster
        .get_mut("hosts")
        .and_then(Item::as_array_of_tables_mut);
    hosts(rows.ok_or_else(fault)?, found, &mut changes)?;
    Ok(changes)
}

/// Updates the VIPs and the client port.
fn front(cluster: &mut Table, found: &Discovered, changes: &mut Vec<String>) {
    if !found.vips.is_empty() && !holds_all(cluster.get("vip"), found) {
        let vips: Vec<String> = found.vips.iter().map(ToString::to_string).collect();
        let value = match vips.as_slice() {
            [vip] => Value::from(vip.as_str()),
            several => several.iter().map(String::as_str).collect::<Value>(),
        };
        set(cluster, "vip", value, "the cluster", changes);
    }
    if let Some(port) = found.amqp_port {
        set(
            cluster,
            "amqp_port",
            i64::from(port).into(),
            "the cluster",
            changes,
        );
    }
}

/// Updates the management API settings; adds no key for a default value.
fn management(table: &mut Table, found: &Discovered, changes: &mut Vec<String>) {
    let Some(port) = found.port else { return };
    // An encrypted connection is never changed to a plain one.
    if table.get("scheme").and_then(Item::as_str) == Some("https") && !found.is_https {
        return;
    }
    let (scheme, usual) = if found.is_https {
        ("https", 15671)
    } else {
        ("http", 15672)
    };
    let keys = [
        ("port", i64::from(port).into(), port == usual),
        ("scheme", scheme.into(), !found.is_https),
        (
            "path_prefix",
            found.prefix.as_str().into(),
            found.prefix.is_empty(),
        ),
    ];
    for (key, value, is_usual) in keys {
        if !is_usual || table.contains_key(key) {
            set(table, key, value, "management", changes);
        }
    }
}

/// Sets what the operator gave on the command line.
fn access(table: &mut Table, choices: &Choices, changes: &mut Vec<String>) {
    for (key, value) in given(&choices.access) {
        set(table, key, value.into(), "management", changes);
    }
    if choices.access.token_command.is_some() {
        for key in [
            "username",
            "password_env",
            "password_file",
            "password_command",
        ] {
            let removed = table.remove(key);
            changes.extend(removed.map(|_| format!("management: token_command replaces {key}")));
        }
    }
}

fn hosts(
    rows: &mut ArrayOfTables,
    found: &Discovered,
    changes: &mut Vec<String>,
) -> Result<(), EntryError> {
    for host in &found.hosts {
        let at = rows.iter().position(|table| is_it(table, host));
        if let Some(table) = at.and_then(|at| rows.get_mut(at)) {
            update_address(table, host, found.is_https, changes);
            update_host(table, host, changes);
        } else {
            changes.push(format!("{} is new", host.name));
            rows.push(as_table(host)?);
        }
    }
    for table in rows.iter() {
        let name = table.get("name").and_then(Item::as_str).unwrap_or_default();
        let is_member = table.contains_key("node");
        if is_member && !found.hosts.iter().any(|host| is_it(table, host)) {
            let words = "is in the file but has left the cluster: remove the entry";
            changes.push(format!("{name} {words}"));
        }
    }
    Ok(())
}

fn holds_all(item: Option<&Item>, found: &Discovered) -> bool {
    let words: Vec<&str> = match item.and_then(Item::as_value) {
        Some(Value::String(word)) => vec![word.value()],
        Some(Value::Array(words)) => words.iter().filter_map(Value::as_str).collect(),
        _ => Vec::new(),
    };
    let mut vips = found.vips.iter();
    vips.all(|vip| words.iter().any(|word| word.parse() == Ok(*vip)))
}

fn is_it(table: &Table, host: &FoundHost) -> bool {
    let word = |key| table.get(key).and_then(Item::as_str);
    match (word("node"), &host.node) {
        (Some(known), Some(node)) => known == node.as_str(),
        _ => word("name") == Some(&host.name),
    }
}

fn as_table(host: &FoundHost) -> Result<Table, EntryError> {
    let document: DocumentMut = host_lines(host).join("\n").parse()?;
    let mut table = document.as_table().clone();
    table.decor_mut().set_prefix("\n");
    Ok(table)
}

/// An IP address is preferred, but with TLS a name, because certificates are for names.
fn update_address(table: &mut Table, host: &FoundHost, is_https: bool, changes: &mut Vec<String>) {
    let is_ip = |address: &str| address.parse::<IpAddr>().is_ok();
    let Some(old) = table.get("address").and_then(Item::as_str) else {
        return;
    };
    let is_better = if is_https {
        is_ip(old) && (is_ip(&host.address) || host.ssh.is_some())
    } else {
        is_ip(&host.address)
    };
    if is_better {
        set(
            table,
            "address",
            host.address.as_str().into(),
            &host.name,
            changes,
        );
    }
}

/// Sets `ssh`, `sudo` and `via_ssh` only where they are missing.
fn update_host(table: &mut Table, host: &FoundHost, changes: &mut Vec<String>) {
    let name = host.name.as_str();
    if let Some(ssh) = &host.ssh
        && !table.contains_key("ssh")
    {
        set(table, "ssh", ssh.as_str().into(), name, changes);
        if host.sudo {
            set(table, "sudo", true.into(), name, changes);
        }
    }
    let is_local = table.get("ssh").and_then(Item::as_str) == Some("local");
    if host.ports == Reached::ViaSsh && !is_local && !table.contains_key("via_ssh") {
        set(table, "via_ssh", true.into(), name, changes);
    }
    if let Some(node) = &host.node {
        set(table, "node", node.as_str().into(), name, changes);
    }
    if let Some(port) = host.port {
        set(table, "port", i64::from(port).into(), name, changes);
    }
    if host.keepalived {
        set(table, "keepalived", true.into(), name, changes);
    }
    for (key, names) in [
        ("services", &host.services),
        ("container", &host.containers),
        ("install", &host.install),
    ] {
        if !names.is_empty() {
            update_inline(table, key, names_of(names), name, changes);
        }
    }
    if let Some(balancer) = &host.balancer {
        update_inline(table, "haproxy", haproxy(balancer), name, changes);
    }
}

/// Sets the keys of an inline table, keeping existing keys that were not discovered.
fn update_inline(
    table: &mut Table,
    key: &str,
    wanted: InlineTable,
    of: &str,
    changes: &mut Vec<String>,
) {
    let Some(known) = table.get_mut(key).and_then(Item::as_table_like_mut) else {
        set(table, key, wanted.into(), of, changes);
        return;
    };
    let has_login = known.contains_key("username");
    for (inner, value) in wanted {
        // The operator chooses the user and the source of the password.
        if has_login && matches!(inner.as_str(), "username" | "password_env") {
            continue;
        }
        let before = known.get(&inner).and_then(Item::as_value).cloned();
        if before
            .as_ref()
            .is_some_and(|before| is_same(before, &value))
        {
            continue;
        }
        changes.push(described(
            of,
            &format!("{key}.{inner}"),
            before.as_ref(),
            &value,
        ));
        known.insert(&inner, Item::Value(value));
    }
}

fn set(table: &mut Table, key: &str, value: Value, of: &str, changes: &mut Vec<String>) {
    let before = table.get(key).and_then(Item::as_value).cloned();
    if before
        .as_ref()
        .is_some_and(|before| is_same(before, &value))
    {
        return;
    }
    changes.push(described(of, key, before.as_ref(), &value));
    let mut value = value;
    if let Some(before) = before {
        // Keep the comments and spaces around it.
        *value.decor_mut() = before.decor().clone();
    }
    table.insert(key, Item::Value(value));
}

fn described(of: &str, key: &str, before: Option<&Value>, value: &Value) -> String {
    let bare = |value: &Value| value.clone().decorated("", "").to_string();
    match before {
        Some(before) => format!("{of}: {key} was {}, is {}", bare(before), bare(value)),
        None => format!("{of}: {key} is {}", bare(value)),
    }
}

fn is_same(a: &Value, b: &Value) -> bool {
    let bare = |value: &Value| value.clone().decorated("", "").to_string();
    match (a.as_str(), b.as_str()) {
        (Some(a), Some(b)) => a == b,
        _ => bare(a) == bare(b),
    }
}
