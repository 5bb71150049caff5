//! Owns what a host prints about its HAProxy and its keepalived.

use super::broker::lines;
use crate::world::{ConfigFile, HAPROXY, KEEPALIVED, LOGROTATE, RSYSLOG, Reply, Unit, World};
use rmqtop_commands::FilePattern;

/// The answer of the runtime socket; refused if HAProxy is not running.
pub(super) fn or_refused(text: Option<String>) -> Reply {
    text.map_or_else(
        || {
            Reply::fails(
                1,
                "socat: E connect(…, /run/haproxy/admin.sock): Connection refused\n",
            )
        },
        Reply::says,
    )
}

/// The configuration files, as the script prints them.
pub(super) fn config_files(world: &World, at: usize) -> String {
    let Some(host) = world.host(at) else {
        return String::new();
    };
    let keepalived = host.keepalived.as_ref().map(|it| &it.config);
    let files = [
        ("haproxy", HAPROXY, Some(&host.haproxy_cfg)),
        ("keepalived", KEEPALIVED, keepalived),
        ("rsyslog", RSYSLOG, Some(&host.rsyslog)),
        ("logrotate", LOGROTATE, Some(&host.logrotate)),
    ];
    let files = files.into_iter().map(|(kind, path, file)| {
        let lines = file.map_or(&[][..], |file| &file.lines).iter();
        let lines: Vec<String> = lines.map(|line| format!("|{line}\n")).collect();
        let digest = file.map_or_default(ConfigFile::digest);
        let lines = lines.concat();
        format!("of {kind}\nfile {path}\nat {path}\ndigest {digest}\n{lines}")
    });
    let files: Vec<String> = files.collect();
    files.concat() + "end\n"
}

/// The port of a running HAProxy. The host's addresses are left out: only `knock` can connect to them.
pub(super) fn binds(world: &World, at: usize) -> String {
    match world.host(at) {
        Some(host) if host.front().is_some() => {
            format!("front :5671 plain {}:5672\nend\n", host.name)
        }
        Some(_) | None => "end\n".to_owned(),
    }
}

/// keepalived's service state, processes, links and log.
pub(super) fn state(world: &World, at: usize) -> String {
    let keepalived = world.host(at).and_then(|host| host.keepalived.as_ref());
    let Some(keepalived) = keepalived else {
        return "LoadState=not-found\nActiveState=inactive\nSubState=dead\nprocesses=0\n\
                link=lo unknown\nlink=eth0 up\nend\n"
            .to_owned();
    };
    let (words, processes) = match keepalived.unit {
        Unit::Active => ("ActiveState=active\nSubState=running", 2),
        Unit::Inactive => ("ActiveState=inactive\nSubState=dead", 0),
        Unit::Failed => ("ActiveState=failed\nSubState=failed", 0),
    };
    let log = lines("log", &keepalived.log);
    format!(
        "LoadState=loaded\n{words}\nprocesses={processes}\nlink=lo unknown\nlink=eth0 up\n{log}end\n"
    )
}

/// keepalived's configuration: a single file with no includes and the password removed.
pub(super) fn files(world: &World, at: usize, of: &[FilePattern]) -> String {
    let Some(host) = world.host(at) else {
        return String::new();
    };
    let mut lines = vec![format!("id {}", host.name)];
    match (&host.keepalived, of) {
        // The file has no includes.
        (_, [_, ..]) => lines.extend(of.iter().map(|of| format!("pattern {}", of.as_str()))),
        (None, []) => lines.push(format!("main {KEEPALIVED}")),
        (Some(keepalived), []) => {
            lines.push(format!("main {KEEPALIVED}\nfile {KEEPALIVED}"));
            lines.extend(
                keepalived
                    .config
                    .lines
                    .iter()
                    .map(|line| format!("|{line}")),
            );
        }
    }
    lines.push("end\n".to_owned());
    lines.join("\n")
}
