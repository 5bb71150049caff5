//! Owns what a host reports about the starts of its programs: how each last failed, and the facts
//! that decide whether it can start now. `logs::start_failures` draws the conclusions.

use crate::logs::lines::Program;
use crate::readings::source::Payload;
use crate::readings::spec::Script;
use crate::text::Shown;
use rmqtop_scripts::read::{START_CHECK, START_FAILURE};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

pub(crate) const OF_FAILURE: Script = Script {
    text: START_FAILURE,
    read: |text| read(text).map(Payload::StartFailure),
};

pub(crate) const OF_CHECK: Script = Script {
    text: START_CHECK,
    read: |text| read(text).map(Payload::StartCheck),
};

/// The programs of one host that were inspected.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartReport(Vec<(Program, Inspection)>);

impl StartReport {
    pub(crate) fn of(&self, program: Program) -> Option<&Inspection> {
        let found = self.0.iter().find(|(it, _)| *it == program);
        found.map(|(_, inspection)| inspection)
    }
}

/// What was found about one program.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inspection {
    /// Its last failure, unless it has started since.
    pub(crate) failure: Option<Failure>,
    flags: Vec<Flag>,
    /// What the broker's own parsers reject.
    pub(crate) rejections: Vec<RejectedSetting>,
    pub(crate) data: Option<Shown>,
    /// The user of its service.
    pub(crate) account: Option<Shown>,
    pub(crate) spaces: Vec<DiskSpace>,
    pub(crate) cookie: Option<Cookie>,
    /// Paths that its user cannot write, each with its owner.
    pub(crate) unwritable: Vec<(Shown, Shown)>,
    /// The sockets of other programs; `None` if they were not listed.
    pub(crate) listeners: Option<Vec<TakenPort>>,
    /// Its limit on open files.
    pub(crate) descriptors: Option<u64>,
    /// The mount point of its data, if that is mounted read-only.
    #[serde(default)]
    pub(crate) read_only: Option<Shown>,
    /// What the name of its node resolves to, if the host does not have that address.
    #[serde(default)]
    pub(crate) elsewhere: Option<IpAddr>,
    /// The file that lists its enabled plugins.
    #[serde(default)]
    pub(crate) plugins: Option<Shown>,
    /// The enabled plugin that has a module which the error of its boot names.
    #[serde(default)]
    pub(crate) blamed: Option<Shown>,
    /// The definitions that it imports at boot.
    #[serde(default)]
    pub(crate) definitions: Option<Shown>,
}

/// A fact without a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum Flag {
    Masked,
    /// One of its files, or a file that the error names, has changed since the failure.
    Changed,
    /// The broker's parsers ran to their end.
    Checked,
    /// The host resolves the name of its node.
    Resolves,
    /// Its service has groups or mounts with which it may read files that its user alone cannot.
    Privileged,
    /// It may listen on an address that the host does not have.
    Nonlocal,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Failure {
    /// Whether it had started, and ended later.
    pub has_run: bool,
    /// systemd's word: `exit-code`, `signal`, `oom-kill`, …
    pub(crate) result: Shown,
    pub(crate) errors: Vec<Shown>,
}

/// A place in a file with which the broker does not start.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RejectedSetting {
    pub(crate) kind: RejectionKind,
    pub(crate) file: Shown,
    /// From 1; 0 if it is not known.
    pub(crate) line: usize,
    pub(crate) key: Shown,
    /// The schema's words for a value that fails validation.
    pub(crate) reason: Shown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum RejectionKind {
    Syntax,
    Terms,
    /// rabbitmq-env.conf is no shell script.
    Shell,
    Unreadable,
    Key,
    Value,
    /// Several settings do not fit together, perhaps only because some were left out of the check.
    Combination,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DiskSpace {
    pub(crate) folder: Shown,
    pub(crate) free_bytes: u64,
    pub(crate) lacks_inodes: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cookie {
    pub path: Shown,
    pub(crate) is_readable: bool,
    pub(crate) mode: u32,
    pub(crate) size: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TakenPort {
    pub(crate) port: u16,
    pub(crate) process: u32,
    pub(crate) program: Shown,
}

impl Inspection {
    pub fn has(&self, flag: Flag) -> bool {
        self.flags.contains(&flag)
    }

    /// `None` for a line that is not understood.
    fn add(&mut self, word: &str, rest: &str) -> Option<()> {
        match word {
            "failed" => {
                let (stage, result) = rest.split_once(' ')?;
                self.failure = Some(Failure {
                    has_run: stage == "run",
                    result: Shown::new(result),
                    errors: Vec::new(),
                });
            }
            "said" => self.failure.as_mut()?.errors.push(Shown::new(rest)),
            "refused" => self.rejections.push(rejection(rest)?),
            "data" => self.data = Some(Shown::new(rest)),
            "readonly" => self.read_only = Some(Shown::new(rest)),
            "elsewhere" => self.elsewhere = rest.parse().ok(),
            "plugins" => self.plugins = Some(Shown::new(rest)),
            "blames" => self.blamed = Some(Shown::new(rest)),
            "definitions" => self.definitions = Some(Shown::new(rest)),
            "account" => self.account = Some(Shown::new(rest)),
            "space" => self.spaces.push(space(rest)?),
            "cookie" => self.cookie = Some(cookie(rest)?),
            "unwritable" => {
                let (owner, path) = rest.split_once(' ')?;
                self.unwritable.push((Shown::new(path), Shown::new(owner)));
            }
            "descriptors" => self.descriptors = rest.parse().ok(),
            "sockets" => self.listeners = Some(Vec::new()),
            "listens" => {
                let [port, process, program] = fields(rest)?;
                self.listeners.as_mut()?.push(TakenPort {
                    port: port.parse().ok()?,
                    process: process.parse().ok()?,
                    program: Shown::new(program),
                });
            }
            flag => self.flags.push(flag.parse().ok()?),
        }
        Some(())
    }
}

/// The last field may hold blanks.
fn fields<const N: usize>(text: &str) -> Option<[&str; N]> {
    let fields: Vec<&str> = text.splitn(N, ' ').collect();
    fields.try_into().ok()
}

fn rejection(text: &str) -> Option<RejectedSetting> {
    let mut fields = text.split('\t');
    Some(RejectedSetting {
        kind: fields.next()?.parse().ok()?,
        file: Shown::new(fields.next()?),
        line: fields.next().map_or(Some(0), |it| it.parse().ok())?,
        key: Shown::new(fields.next().unwrap_or_default()),
        reason: Shown::new(fields.next().unwrap_or_default()),
    })
}

fn space(text: &str) -> Option<DiskSpace> {
    let [blocks, size, free_inodes, inodes, folder] = fields(text)?;
    let blocks: u64 = blocks.parse().ok()?;
    Some(DiskSpace {
        folder: Shown::new(folder),
        free_bytes: blocks.saturating_mul(size.parse().ok()?),
        // Btrfs counts no inodes.
        lacks_inodes: free_inodes == "0" && inodes != "0",
    })
}

fn cookie(text: &str) -> Option<Cookie> {
    let [is_readable, mode, size, path] = fields(text)?;
    Some(Cookie {
        path: Shown::new(path),
        is_readable: is_readable == "1",
        mode: u32::from_str_radix(mode, 8).ok()?,
        size: size.parse().ok()?,
    })
}

/// `None` if the output has no end. A fact that cannot be read is left out, and so stays unknown.
fn read(text: &str) -> Option<StartReport> {
    let mut programs: Vec<(Program, Inspection)> = Vec::new();
    for line in text.lines() {
        match line.split_once(' ').unwrap_or((line, "")) {
            ("end", "") => return Some(StartReport(programs)),
            ("of", program) => programs.push((program.parse().ok()?, Inspection::default())),
            (word, rest) => programs.last_mut()?.1.add(word, rest).unwrap_or_default(),
        }
    }
    None
}
