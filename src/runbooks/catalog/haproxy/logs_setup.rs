//! Owns `logs-setup`: gives HAProxy and keepalived log files of their own, which are rotated. Any
//! existing log setup for either of them is kept.

use crate::conditions::judge::config;
use crate::prelude::*;
use crate::steps::deploy::{self, HOSTS, forbidden, meant, restore};
use crate::templates::logs::{Input, Log, logrotate, rsyslog};
use crate::templates::{Edit, changes};
use rmqtop_model::{ConfigKind, FileContent, ServiceName, Stamp};

pub(crate) static LOGS_SETUP: RunbookSpec = RunbookSpec {
    name: "logs-setup",
    known_as: &["rsyslog", "logrotate"],
    group: Group::Front,
    words: "give HAProxy and keepalived log files of their own",
    details: "rsyslog sorts by program, whatever facility they use; logrotate keeps two weeks. \
        Existing rules are kept.",
    args: &[
        Arg {
            help: "by default every host with HAProxy or keepalived",
            ask: Some(|asking: &Asking<'_>| {
                let hosts = fronts(asking.model).into_iter().map(|host| &host.name);
                let choices = hosts.map(|host| Choice::new(host.as_str(), host.as_str()));
                Prompt::Marks(choices.collect(), Marked::All)
            }),
            ..HOSTS
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::None,
    forbids: |asked| {
        let none = || "no HAProxy or keepalived is configured".to_owned();
        fronts(asked.model).is_empty().then(none)
    },
    outside: Some(Outside {
        programs: &[Program::Haproxy, Program::Keepalived],
        why: "which logs to the container engine",
        instead: || {
            "set the logging driver of the container; the logs pane shows what it prints".into()
        },
    }),
    requires: Requirements {
        asks: &[Ask::Of(SourceKind::ConfigFiles)],
        tags: &[],
        ..on_hosts(&[Tool::Service])
    },
    ..USUAL
};

const HAPROXY: Log = Log {
    program: "haproxy",
    path: "/var/log/haproxy.log",
};
const KEEPALIVED: Log = Log {
    program: "Keepalived",
    path: "/var/log/keepalived.log",
};
const DEADLINE: Duration = Duration::from_secs(60);

fn fronts(model: &Model) -> Vec<&HostEntry> {
    let all = model.inventory.hosts.iter();
    all.filter(|host| !logs_of(model, host).is_empty())
        .collect()
}

/// The programs on a host that write logs.
fn logs_of(model: &Model, host: &HostEntry) -> Vec<Log> {
    let speaks = model.inventory.vrrp_hosts().any(|it| it.name == host.name);
    let all = [(host.balancer.is_some(), HAPROXY), (speaks, KEEPALIVED)];
    let here = all.into_iter().filter(|(is_here, _)| *is_here);
    here.map(|(_, log)| log).collect()
}

pub(crate) fn plan(asked: Asked<'_>, hosts: &[HostName]) -> Result<Draft, Refusal> {
    let hosts = meant(asked, fronts(asked.model), hosts, "HAProxy or keepalived")?;
    let (mut evidence, mut steps, mut back) = (Vec::new(), Vec::new(), Vec::new());
    for host in hosts {
        asked.reached(host)?;
        let wanted = wanted(asked, host, &mut evidence)?;
        back.push(on_host(asked, host, &wanted, &mut steps));
    }
    // A failure only runs the undoing steps that follow it. The last host is undone first.
    steps.extend(back.into_iter().rev().flatten());
    let mut checks = Checks::new(asked.action);
    checks.found(&FILE_PLACE, yes("each rule has a file of its own"));
    let is_so = if steps.is_empty() {
        yes(evidence)
    } else {
        deploy::outdated(evidence)
    };
    checks.found(&FILE_SO, is_so);
    checks.plan(asked, Vec::new(), steps)
}

/// The edits to a host's files, each with its file.
type Edits<'a> = Vec<(ConfigKind, &'a FileContent, Edit)>;

fn wanted<'a>(
    asked: Asked<'a>,
    host: &HostEntry,
    evidence: &mut Vec<String>,
) -> Result<Edits<'a>, Refusal> {
    let on = &host.name;
    let logs = logs_of(asked.model, host);
    let proxy = config::file(asked.model, on, ConfigKind::Haproxy, asked.now);
    let sends = |line: &String| {
        let line = line.trim();
        line.starts_with("log 127.0.0.1") || line.starts_with("log localhost")
    };
    // A configuration split over several files may log there too. An unused listener does no
    // harm.
    let may_send = |file: &FileContent| file.lines.iter().any(sends);
    let sends = host.balancer.is_some() && proxy.map_or(true, may_send);
    let mut wanted = Vec::new();
    for (kind, without) in [
        (
            ConfigKind::Rsyslog,
            "see `journalctl -t haproxy -t Keepalived_vrrp`",
        ),
        (ConfigKind::Logrotate, "the files grow"),
    ] {
        let report = config::report(asked.model, on, kind, asked.now);
        let report = report.map_err(|why| forbidden(asked, unknown(why)))?;
        let Some(content) = &report.content else {
            evidence.push(format!("{on} has no {}: {without}", kind.word()));
            // Without rsyslog there are no files to rotate.
            if kind == ConfigKind::Rsyslog {
                break;
            }
            continue;
        };
        // logrotate refuses a file that two rules name.
        let is_rotated = |line: &str| kind == ConfigKind::Logrotate && line.contains("/var/log/*");
        let is_named = |word: &str| {
            let mut lines = report.given.iter().map(Shown::raw);
            lines.any(|line| line.to_lowercase().contains(word) || is_rotated(line))
        };
        let (theirs, ours): (Vec<Log>, Vec<Log>) = logs
            .iter()
            .partition(|log| is_named(&log.program.to_lowercase()));
        for log in theirs {
            let (program, word) = (log.program, kind.word());
            evidence.push(format!("{word} of {on} has a rule for {program} already"));
        }
        let edit = if kind == ConfigKind::Logrotate {
            logrotate(&content.lines, &ours)
        } else if sends && !is_named("imudp") {
            rsyslog(&content.lines, &ours, Input::Loopback)
        } else {
            rsyslog(&content.lines, &ours, Input::AsItIs)
        };
        if let Some(edit) = edit {
            evidence.push(format!("{kind} on {on} changes:"));
            evidence.extend(changes(&content.lines, &edit));
            wanted.push((kind, content, edit));
        } else if is_unread(content) {
            evidence.push(format!(
                "{kind} on {on} is as planned, but rsyslog has not read it yet"
            ));
        } else {
            evidence.push(format!("{kind} on {on} is as planned"));
        }
    }
    Ok(wanted)
}

/// A run may have ended between writing the file and the restart.
fn is_unread(file: &FileContent) -> bool {
    file.is_there && !file.is_read
}

/// Adds the steps that write the files and restart rsyslog, and returns the steps that undo them.
fn on_host(
    asked: Asked<'_>,
    host: &HostEntry,
    wanted: &Edits<'_>,
    steps: &mut Vec<Step>,
) -> Vec<Step> {
    let (on, stamp) = (&host.name, Stamp::new(asked.now.wall));
    let mut back = Vec::new();
    for (kind, file, edit) in wanted {
        let old = restore(on, *kind, &file.path, &stamp, &file.digest);
        back.push(old.taking_back(steps.len()));
        steps.push(deploy::write(on, *kind, file, edit, &stamp));
    }
    let kind = ConfigKind::Rsyslog;
    let now = config::file(asked.model, on, kind, asked.now);
    if wanted.iter().any(|(it, ..)| *it == kind) || now.is_ok_and(is_unread) {
        let restart = |id: &str| {
            let (name, verb) = (ServiceName::rsyslog(), ServiceVerb::Restart);
            let title = format!("restart rsyslog on {on}, which then reads its rules");
            Step::new(format!("{id} {on}"), title, on.clone(), DEADLINE)
                .sends(Change::Service { name, verb })
                .done_when([Question::file_read(on, kind)])
        };
        back.push(restart("back-rsyslog").taking_back(steps.len()));
        steps.push(restart("load-rsyslog"));
    }
    back
}
