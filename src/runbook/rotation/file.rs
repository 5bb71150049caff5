//! Owns the steps that write the state of a server into haproxy.cfg, so that it outlives a reload.
//! HAProxy is not reloaded: the running process gets the same state as a command.

use crate::blueprint::haproxy::place::servers_of;
use crate::blueprint::haproxy::server::{self, Setting};
use crate::model::name::Stamp;
use crate::model::source::config_files::{ConfigKind, Content};
use crate::runbook::judge::config;
use crate::runbook::prelude::*;
use crate::runbook::{deploy, lb_deploy};

/// A server by its names in haproxy.cfg: proxy, then server.
pub(in crate::runbook) type Names = (String, String);

/// The step that changes a file, and the one that restores it.
pub(in crate::runbook) struct Rewrite {
    pub(in crate::runbook) write: Step,
    pub(in crate::runbook) restore: Step,
}

/// haproxy.cfg of a host, or why rmqtop cannot edit it.
fn content<'a>(asked: Asked<'a>, on: &HostEntry) -> Result<&'a Content, String> {
    if on.services.containers.haproxy.is_some() {
        return Err(format!("HAProxy on {} runs in a container", on.name));
    }
    config::file(asked.model, &on.name, ConfigKind::Haproxy, asked.now)
}

/// The servers of a node on one load balancer: from its statistics, or from its file if it has none.
pub(in crate::runbook) fn names(asked: Asked<'_>, on: &HostEntry, node: &NodeName) -> Vec<Names> {
    let model = asked.model;
    if let Some(report) = model.balancer(&on.name, asked.now) {
        let servers = model.servers_of(node, on, report).into_iter();
        let names = servers.map(|(proxy, it)| (proxy.name.raw().into(), it.name.raw().into()));
        return names.collect();
    }
    let host = model.inventory.host_of(node);
    let member = host.and_then(|host| lb_deploy::member(asked, on, host, node).ok());
    let known = member.zip(content(asked, on).ok());
    known.map_or_else(Vec::new, |(member, file)| servers_of(&file.lines, &member))
}

/// Whether the file says that rmqtop disabled this server because its node left.
pub(super) fn has_left(asked: Asked<'_>, on: &HostName, proxy: &str, name: &str) -> bool {
    let file = config::file(asked.model, on, ConfigKind::Haproxy, asked.now);
    let line = |file: &Content| {
        let number = server::find(&file.lines, proxy, name)?;
        file.lines.get(number - 1).map(|it| server::has_left(it))
    };
    file.ok().and_then(line) == Some(true)
}

/// The steps that give these servers a setting; `None` if the file already has it.
///
/// # Errors
///
/// Says why the file cannot be edited.
pub(in crate::runbook) fn rewrite(
    asked: Asked<'_>,
    on: &HostEntry,
    servers: &[Names],
    setting: Setting,
) -> Result<Option<Rewrite>, String> {
    if servers.is_empty() {
        return Ok(None);
    }
    let (file, host) = (content(asked, on)?, &on.name);
    let mut lines = Vec::new();
    for (proxy, name) in servers {
        let number = server::find(&file.lines, proxy, name);
        let Some((number, old)) = number.and_then(|it| Some((it, file.lines.get(it - 1)?))) else {
            let name = Shown::new(name);
            return Err(format!("{} on {host} has no line for {name}", file.path));
        };
        let new = server::with(old, setting);
        lines.extend((new != *old).then_some((number, new)));
    }
    if lines.is_empty() {
        return Ok(None);
    }
    lines.sort();
    let which = and(servers.iter().map(|(_, name)| Shown::new(name)));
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
