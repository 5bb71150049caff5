//! Owns what keeps a program from starting, judged by its host as it is now: its own check of its files,
//! what `lint` knows where that check cannot run, and space, owners and names.

use super::{Diagnosis, Startup};
use crate::haproxy::state::Front;
use crate::hosts::config_check::ConfigVerdict;
use crate::hosts::start_report::{DiskSpace, Flag, Inspection, RejectedSetting, RejectionKind};
use crate::logs::boot_faults::StartFault;
use crate::logs::lines::Program;
use crate::model::Model;
use crate::readings::source::SourceKind;
use crate::syntax::rabbitmq::{self, values};
use crate::text::escape::shell;
use crate::text::{Shown, format};

/// With less, the broker cannot write even its small files.
const NO_SPACE: u64 = 64_000;
/// The default of `disk_free_limit`.
const ENOUGH_SPACE: u64 = 50_000_000;
/// The ends of the names of files that the broker opens for writing at every boot.
const BOOT_FILES: [&str; 7] = [
    ".dets",
    ".wal",
    ".DAT",
    ".LOG",
    ".pid",
    "/quorum",
    "/coordination",
];

pub(super) fn all(startup: Startup<'_>) -> Vec<Diagnosis> {
    let inspection = startup.inspection();
    let masked = inspection.filter(|it| it.has(Flag::Masked)).map(|_| {
        let step = format!("run `systemctl unmask {}`", startup.service());
        Diagnosis::manual(StartFault::Other, "its service is masked", step)
    });
    let mut all = Vec::from_iter(masked);
    match startup.program {
        Program::Haproxy => all.extend(of_front(startup, Front::Haproxy)),
        Program::Keepalived => all.extend(of_front(startup, Front::Keepalived)),
        Program::Broker => {
            if let Some(inspection) = inspection {
                all.extend(of_broker(inspection));
                all.extend(stale_name(startup, inspection));
            }
            if inspection.is_none_or(|it| !it.has(Flag::Checked)) {
                all.extend(linted(startup));
            }
        }
    }
    all
}

/// The verdict of the program's own check; `None` if it was not made.
pub(super) fn fit(startup: Startup<'_>, program: Front) -> Option<ConfigVerdict> {
    let (checks, host) = (&startup.model.config_checks, &startup.host.name);
    Some(Model::current(checks, host, SourceKind::ConfigCheck, startup.now)?.of(program))
}

fn of_front(startup: Startup<'_>, program: Front) -> Option<Diagnosis> {
    let ConfigVerdict::Refused(said) = fit(startup, program)? else {
        return None;
    };
    Some(Diagnosis {
        evidence: Some(Shown::new(&said)),
        ..rejected_by_front(program, &said)
    })
}

/// The cause behind what HAProxy or keepalived says about its files.
pub(super) fn rejected_by_front(program: Front, said: &str) -> Diagnosis {
    let first = said.split("; ").next().unwrap_or(said);
    let place = place_in(first).unwrap_or_else(|| format!("the configuration of {program}"));
    let after = |marker: &str| {
        let rest = first.split_once(marker)?.1;
        rest.split([' ', '\'']).find(|it| !it.is_empty())
    };
    let (sentence, step) = if let Some(name) = after("interface ").filter(|_| is_absent(first)) {
        (
            format!("{place} names the interface {name}, which does not exist"),
            format!("correct {place}; `ip -br link` lists the interfaces"),
        )
    } else if let Some(name) = after("resolve address ") {
        (
            format!("{place} names the server {name}, which does not resolve"),
            format!("make {name} resolve, for example in /etc/hosts, or correct {place}"),
        )
    } else {
        // HAProxy puts its reason after the last of several prefixes.
        let reason = first.rsplit_once("] : ").map_or(first, |(_, it)| it);
        let reason = reason.trim_end_matches('.');
        (
            format!("{program} rejects {place}: {reason}"),
            format!("correct {place}, or restore the file that it names"),
        )
    };
    Diagnosis::manual(StartFault::Config, sentence, step)
}

pub(super) fn is_absent(said: &str) -> bool {
    said.contains("doesn't exist")
}

/// From HAProxy's `[/etc/haproxy/haproxy.cfg:24]`, or keepalived's `(/etc/keepalived.conf: Line 29)`.
fn place_in(said: &str) -> Option<String> {
    said.split(['[', '(']).find_map(|part| {
        let (file, line) = part.split([']', ')']).next()?.split_once(':')?;
        let line: usize = line.trim_start_matches(" Line ").parse().ok()?;
        file.starts_with('/')
            .then(|| format!("line {line} of {file}"))
    })
}

fn of_broker(inspection: &Inspection) -> Vec<Diagnosis> {
    let rejected = inspection.rejections.iter();
    let mut all: Vec<Diagnosis> = rejected.map(|it| rejected_file(inspection, it)).collect();
    for (at, space) in inspection.spaces.iter().enumerate() {
        // The first folder holds its data. It can do without a log.
        let is_certain = at == 0 && (space.lacks_inodes || space.free_bytes < NO_SPACE);
        all.extend(space.is_short().then(|| Diagnosis {
            is_certain,
            ..full(space)
        }));
    }
    all.extend(cookie(inspection));
    all.extend(unwritable(inspection));
    all
}

fn rejected_file(inspection: &Inspection, rejection: &RejectedSetting) -> Diagnosis {
    let RejectedSetting {
        file, key, reason, ..
    } = rejection;
    let place = match rejection.line {
        0 => file.to_string(),
        line => format!("line {line} of {file}"),
    };
    let of_access = |sentence: String, step: String| Diagnosis {
        is_certain: !inspection.has(Flag::Privileged),
        ..Diagnosis::manual(StartFault::Config, sentence, step)
    };
    let sentence = match rejection.kind {
        RejectionKind::Unreadable => {
            let account = account(inspection);
            let step = format!("run `chown {account} {}`", shell(file.as_str()));
            let sentence = format!("the user {account} cannot read {file}");
            return of_access(sentence, step);
        }
        RejectionKind::Combination => {
            let sentence = format!("RabbitMQ rejects the settings for `{key}` in {place}");
            let step = format!("correct the settings for `{key}` in {place}");
            return Diagnosis::manual(StartFault::Config, sentence, step).uncertain();
        }
        RejectionKind::Value if !reason.is_empty() => {
            let sentence = format!("`{key}` on {place} is invalid: {reason}");
            let step = format!("correct {place}, or the file that it names");
            return of_access(sentence, step);
        }
        RejectionKind::Value => format!("`{key}` on {place} has a value of the wrong type"),
        RejectionKind::Syntax => format!("{place} is neither `key = value` nor a comment"),
        RejectionKind::Shell => format!("the shell finds a syntax error at {place}, or before it"),
        RejectionKind::Terms => format!("the Erlang terms have a syntax error at {place}"),
        RejectionKind::Key => match values::misspelt(key.as_str()) {
            Some(why) => format!("{place} is misspelt: {why}"),
            None => format!("{place} sets `{key}`, which this release does not have"),
        },
    };
    in_file(sentence, &place)
}

fn in_file(sentence: String, place: &str) -> Diagnosis {
    let step = format!("correct or remove {place}");
    Diagnosis::manual(StartFault::Config, sentence, step)
}

/// The lines that `lint` reports as LN1.
fn linted(startup: Startup<'_>) -> Vec<Diagnosis> {
    let (settings, host) = (&startup.model.settings, &startup.host.name);
    let settings = Model::current(settings, host, SourceKind::Settings, startup.now);
    let files = settings.iter().flat_map(|it| &it.files);
    let mut all = Vec::new();
    for (file, lines) in files.filter(|(file, _)| !file.raw().ends_with("config")) {
        let text = lines.join("\n");
        let config = rabbitmq::read(&text);
        let refused = config.refused.iter();
        let refused =
            refused.map(|line| (*line, "it is neither `key = value` nor a comment".into()));
        let settings = config.settings.iter();
        let wrong = settings.filter_map(|it| Some((it.line, values::objection(it)?)));
        for (line, why) in refused.chain(wrong) {
            let (place, why) = (format!("line {line} of {file}"), Shown::new(&why));
            all.push(in_file(format!("{place} is wrong: {why}"), &place));
        }
    }
    all
}

impl DiskSpace {
    pub(super) fn is_short(&self) -> bool {
        self.lacks_inodes || self.free_bytes < ENOUGH_SPACE
    }
}

pub(super) fn full(space: &DiskSpace) -> Diagnosis {
    let folder = &space.folder;
    let (left, option) = if space.lacks_inodes {
        ("no inodes left".to_owned(), "--inodes -t 1000")
    } else {
        (
            format!("{} free", format::bytes(space.free_bytes)),
            "-h -t 100M",
        )
    };
    let step = format!(
        "free space on the disk of {folder}, but delete nothing in the broker's data; `du -x -d 4 {option} \
         $(stat -c %m {})` shows what uses it",
        shell(folder.as_str())
    );
    let sentence = format!("the disk of {folder} is full: it has {left}");
    Diagnosis::manual(StartFault::DiskFull, sentence, step)
}

pub(super) fn account(inspection: &Inspection) -> &str {
    inspection
        .account
        .as_ref()
        .map_or("rabbitmq", Shown::as_str)
}

fn cookie(inspection: &Inspection) -> Option<Diagnosis> {
    let (cookie, account) = (inspection.cookie.as_ref()?, account(inspection));
    let (path, word) = (&cookie.path, shell(cookie.path.as_str()));
    let mut step = format!("run `chown {account}: {word} && chmod 400 {word}`");
    let sentence = if !cookie.is_readable {
        format!("the user {account} cannot read the Erlang cookie {path}")
    } else if cookie.mode & 0o077 != 0 {
        let mode = cookie.mode;
        format!(
            "the Erlang cookie {path} has mode {mode:o}, and Erlang accepts it only for its owner"
        )
    } else if cookie.size == 0 {
        step = format!("copy {path} from another member, and {step}");
        format!("the Erlang cookie {path} is empty")
    } else {
        return None;
    };
    Some(Diagnosis::manual(StartFault::Other, sentence, step))
}

/// Only a suspicion, because a router may lead that address back to the host.
pub(super) fn stale_name(startup: Startup<'_>, inspection: &Inspection) -> Option<Diagnosis> {
    let (name, found) = (
        startup.host.node.as_ref()?.host_part(),
        inspection.elsewhere?,
    );
    let declared = &startup.host.addresses;
    let right = match declared.first() {
        _ if declared.contains(&found) => return None,
        Some(address) => format!("its address {address}"),
        None => "its address".to_owned(),
    };
    let sentence = format!("its host resolves its own name {name} to {found}, and not to {right}");
    let step = format!("give {name} {right} in /etc/hosts, or in DNS");
    Some(Diagnosis::manual(StartFault::Other, sentence, step).uncertain())
}

/// No owner or mode matters on such a file system.
fn read_only(inspection: &Inspection) -> Option<Diagnosis> {
    let mount = inspection.read_only.as_ref()?;
    let step = format!(
        "run `mount -o remount,rw {}` (after `fsck`, where `dmesg` shows errors of that disk)",
        shell(mount.as_str())
    );
    let sentence = format!("the file system at {mount} is mounted read-only");
    Some(Diagnosis::manual(StartFault::Other, sentence, step))
}

/// A stray file of root does no harm, so only those that every boot needs are certain.
pub(super) fn unwritable(inspection: &Inspection) -> Option<Diagnosis> {
    if let Some(diagnosis) = read_only(inspection) {
        return Some(diagnosis);
    }
    let data = inspection.data.as_ref()?;
    let is_needed =
        |path: &Shown| path == data || BOOT_FILES.iter().any(|end| path.raw().ends_with(end));
    let paths = inspection.unwritable.iter();
    let (path, owner) = paths.min_by_key(|(path, _)| !is_needed(path))?;
    let account = account(inspection);
    let base = data.as_str().rsplit_once('/').map_or("", |(it, _)| it);
    let is_data = !base.is_empty() && path.as_str().starts_with(base);
    let target = shell(if is_data { base } else { path.as_str() });
    let (sentence, step) = if owner.as_str() == account {
        (
            format!("the user {account} cannot write {path}"),
            format!("run `chmod -R u+rwX {target}`"),
        )
    } else {
        (
            format!("{owner} owns {path}, and the user {account} cannot write it"),
            format!("run `chown -R {account}: {target}`"),
        )
    };
    Some(Diagnosis {
        is_certain: is_needed(path),
        ..Diagnosis::manual(StartFault::Other, sentence, step)
    })
}
