//! Owns the steps that write the state of a server into haproxy.cfg, so that it outlives a reload.
//! HAProxy is not reloaded: the running process gets the same state as a command.

use super::server;
use crate::conditions::judge::config;
use crate::prelude::*;
use crate::steps::{deploy, rotation};
use crate::templates::haproxy::place::servers_of;
use crate::templates::haproxy::server::Setting;
use rmqtop_model::{ConfigKind, FileContent, ServerStatus, Stamp};

/// A server by its names in haproxy.cfg: proxy, then server.
pub(crate) type ServerNames = (String, String);

/// The step that changes a file, and the one that restores it.
pub(crate) struct Rewrite {
    pub(crate) write: Step,
    pub(crate) restore: Step,
}

/// haproxy.cfg of a host, or why rmqtop cannot edit it.
fn content<'a>(asked: Asked<'a>, on: &HostEntry) -> Result<&'a FileContent, String> {
    if on.services.containers.haproxy.is_some() {
        return Err(format!("HAProxy on {} runs in a container", on.name));
    }
    config::file(asked.model, &on.name, ConfigKind::Haproxy, asked.now)
}

/// The AMQP servers of a node on one load balancer: from its statistics, or from its file if it has none.
///
/// # Errors
///
/// Says why neither is known.
pub(crate) fn amqp_names(
    asked: Asked<'_>,
    on: &HostEntry,
    node: &NodeName,
) -> Result<Vec<ServerNames>, String> {
    let model = asked.model;
    if let Some(report) = model.balancer(&on.name, asked.now) {
        let servers = model.servers_of(node, on, report).into_iter();
        let names = servers.map(|(proxy, it)| (proxy.name.raw().into(), it.name.raw().into()));
        return Ok(names.collect());
    }
    let file = content(asked, on)?;
    let Some(host) = model.inventory.host_of(node) else {
        return Err(format!("your configuration names no host for {node}"));
    };
    let member = server::member(asked, on, host, node).map_err(|refusal| refusal.reason)?;
    Ok(servers_of(&file.lines, &member))
}

/// The same for the proxies of every protocol.
fn names(asked: Asked<'_>, on: &HostEntry, node: &NodeName) -> Result<Vec<ServerNames>, String> {
    let model = asked.model;
    if model.balancer(&on.name, asked.now).is_some() {
        let servers = model.all_servers_of(node, &on.name).into_iter();
        let names = servers.map(|known| {
            (
                known.backend.name.raw().into(),
                known.server.name.raw().into(),
            )
        });
        return Ok(names.collect());
    }
    let mut names = amqp_names(asked, on, node)?.into_set();
    names.extend(model.configured_servers_of(node, on));
    Ok(Vec::from_iter(names))
}

/// Whether a server is out of service, and no run has taken it out for its member.
fn is_held_out(asked: Asked<'_>, on: &HostName, proxy: &str, name: &str) -> bool {
    let backend = asked
        .model
        .balancer(on, asked.now)
        .and_then(|report| report.backend(proxy));
    let mut servers = backend.into_iter().flat_map(|backend| &backend.servers);
    let is_out = servers.any(|server| {
        server.name.raw() == name
            && matches!(
                server.status,
                ServerStatus::Maint | ServerStatus::MaintVia(_) | ServerStatus::Drain(_)
            )
    });
    let mut ours = asked.model.taken_out.iter();
    is_out
        && !ours.any(|(host, backend, server)| {
            host == on && backend.as_str() == proxy && server.as_str() == name
        })
}

/// Whether the file says that rmqtop disabled this server because its node left.
pub(super) fn has_left(asked: Asked<'_>, on: &HostName, proxy: &str, name: &str) -> bool {
    let file = config::file(asked.model, on, ConfigKind::Haproxy, asked.now);
    let line = |file: &FileContent| {
        let number = crate::templates::haproxy::server::find(&file.lines, proxy, name)?;
        file.lines
            .get(number - 1)
            .map(|it| crate::templates::haproxy::server::has_left(it))
    };
    file.ok().and_then(line) == Some(true)
}

/// The steps that give these servers a setting; `None` if the file already has it.
///
/// # Errors
///
/// Says why the file cannot be edited.
pub(crate) fn rewrite(
    asked: Asked<'_>,
    on: &HostEntry,
    servers: &[ServerNames],
    setting: Setting,
) -> Result<Option<Rewrite>, String> {
    if servers.is_empty() {
        return Ok(None);
    }
    let (file, host) = (content(asked, on)?, &on.name);
    let mut lines = Vec::new();
    for (proxy, name) in servers {
        let number = crate::templates::haproxy::server::find(&file.lines, proxy, name);
        let Some((number, old)) = number.and_then(|it| Some((it, file.lines.get(it - 1)?))) else {
            return Err(no_line(file, host, name));
        };
        let new = if setting == Setting::Left && is_held_out(asked, host, proxy, name) {
            crate::templates::haproxy::server::left_while_out(old)
        } else {
            crate::templates::haproxy::server::with(old, setting)
        };
        if new != *old && old.contains(char::REPLACEMENT_CHARACTER) {
            return Err(format!(
                "line {number} of {} on {host} is not UTF-8",
                file.path
            ));
        }
        lines.extend((new != *old).then_some((number, new)));
    }
    if lines.is_empty() {
        return Ok(None);
    }
    lines.order();
    let names: BTreeSet<_> = servers.iter().map(|(_, name)| name).into_set();
    let which = and(names.into_iter().map(|name| Shown::new(name)));
    let does = match setting {
        Setting::Left | Setting::Disabled => format!("disable {which}"),
        Setting::Joined | Setting::Enabled => format!("enable {which}"),
        Setting::Weight(weight) => format!("give {which} weight {weight}"),
    };
    let (stamp, kind) = (Stamp::new(asked.now.wall), ConfigKind::Haproxy);
    let title = format!(
        "{does} in {} on {host}, so that it survives a reload",
        file.path
    );
    Ok(Some(Rewrite {
        write: deploy::replace_lines(host, file, lines, &stamp, title),
        restore: deploy::restore(host, kind, &file.path, &stamp, &file.digest),
    }))
}

fn no_line(file: &FileContent, on: &HostName, server: &str) -> String {
    format!(
        "{} on {on} has no line for {}",
        file.path,
        Shown::new(server)
    )
}

/// One step for each load balancer among `hosts` whose file must change for these nodes, and the reason
/// for each file that cannot be edited.
fn everywhere<'a>(
    asked: Asked<'_>,
    hosts: impl Iterator<Item = &'a HostEntry>,
    nodes: &[NodeName],
    setting: Setting,
) -> (Vec<Step>, Vec<(&'a HostName, String)>) {
    let (mut steps, mut faults) = (Vec::new(), Vec::new());
    for host in hosts {
        let names: Result<Vec<_>, _> = nodes.iter().map(|node| names(asked, host, node)).collect();
        let mut names = match names {
            Ok(names) => names.concat(),
            Err(why) => {
                faults.push((&host.name, why));
                continue;
            }
        };
        // A server from a template or another file must not keep the others from being written.
        if let Ok(file) = content(asked, host) {
            let missing = names.extract_if(.., |(proxy, name)| {
                crate::templates::haproxy::server::find(&file.lines, proxy, name).is_none()
            });
            faults.extend(missing.map(|(_, name)| (&host.name, no_line(file, &host.name, &name))));
        }
        match rewrite(asked, host, &names, setting) {
            Ok(rewrite) => steps.extend(rewrite.map(|rewrite| rewrite.write)),
            Err(why) => faults.push((&host.name, why)),
        }
    }
    faults.dedup();
    (steps, faults)
}

/// The steps that keep nodes out after a reload of HAProxy, and a warning for each file that cannot be
/// edited. They come last in a plan: a file that cannot be written must not keep a dead member in its
/// cluster. A HAProxy that accepts no commands is skipped, because no `join` could enable the server
/// there again.
pub(crate) fn out(asked: Asked<'_>, nodes: &[NodeName]) -> (Vec<Step>, Vec<Effect>) {
    let hosts = asked.model.inventory.balancers();
    let hosts = hosts.filter(|(host, entry)| rotation::channel(asked.model, host, entry).is_ok());
    let (steps, faults) = everywhere(asked, hosts.map(|(host, _)| host), nodes, Setting::Left);
    let nodes = and(nodes);
    let risk = |(on, why)| {
        format!(
            "after a reload, HAProxy on {on} sends clients to {nodes} again, unless you disable its \
            server in haproxy.cfg ({why})"
        )
    };
    (
        steps,
        faults.into_iter().map(risk).map(Effect::change).collect(),
    )
}

/// The steps that undo `out` for a node that has joined, and a warning for each load balancer that is
/// out of reach.
pub(super) fn back(target: Target<'_>) -> (Vec<Step>, Vec<String>) {
    let (model, node) = (target.model, target.node);
    let hosts = model.inventory.balancers().map(|(host, _)| host);
    let hosts =
        hosts.filter(|it| it.access != Access::None && it.services.containers.haproxy.is_none());
    let (steps, mut faults) = everywhere(
        target.into(),
        hosts,
        std::slice::from_ref(node),
        Setting::Joined,
    );
    // A running HAProxy shows by itself whether the server is disabled.
    faults.retain(|(on, _)| model.balancer(on, target.now).is_none());
    let risk = |(on, why)| {
        format!(
            "haproxy.cfg of {on} may still disable {node}: run join again when that host answers ({why})"
        )
    };
    (steps, faults.into_iter().map(risk).collect())
}
