//! Owns the sudoers lines: which programs rmqtop runs as root on a host, taken from the commands
//! themselves, and whether `sudo` allows them there.

use super::{Kind, Known, Need, State};
use crate::invocation::call::{Place, ScriptCall};
use crate::invocation::cookie::Salt;
use crate::invocation::journals::JournalPart;
use crate::invocation::keep::{HostLock, UnitName};
use crate::invocation::{Change, CtlVerb, QueuesVerb, Read, ServiceVerb, UpgradeVerb};
use crate::model::inventory::{HostEntry, Keepalived};
use crate::model::name::RunId;
use crate::model::observation::SourceKind;
use crate::model::text::Shown;
use crate::model::words::and;
use crate::runbook::spec::Group;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use strum::IntoEnumIterator;

/// Programs by their names.
pub type Programs = BTreeSet<String>;

/// Who logs in on a host, and which programs that user may run as root.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Login {
    name: Option<Shown>,
    is_root: bool,
    /// Each installed program with its path, and whether `sudo` allows it.
    programs: BTreeMap<String, (Shown, bool)>,
    is_whole: bool,
}

impl Login {
    /// Parses the answer to `Read::Rights`.
    pub(super) fn read(text: &str) -> Self {
        let mut login = Self::default();
        for line in text.lines() {
            let words: Vec<&str> = line.splitn(3, ' ').collect();
            match words.as_slice() {
                ["login", uid, name] => {
                    login.name = Some(Shown::new(name));
                    login.is_root = *uid == "0";
                }
                [verdict @ ("allowed" | "refused"), program, path] => {
                    let found = (Shown::new(path), *verdict == "allowed");
                    login.programs.insert((*program).to_owned(), found);
                }
                ["end"] => login.is_whole = true,
                _ => {}
            }
        }
        login
    }
}

/// The programs that sources and plans run as root on this host.
pub fn for_watching(host: &HostEntry) -> Programs {
    let script = ScriptCall {
        of: SourceKind::Machine,
        node: None,
        services: host.services.clone(),
        salt: Salt::new(),
        place: Place::default(),
    };
    let mut reads = vec![Read::Script(script)];
    if let Some(node) = &host.node {
        let node = || node.clone();
        reads.extend([
            Read::ClusterStatus { node: node() },
            Read::Ping { node: node() },
        ]);
    }
    let socket = host.balancer.as_ref().and_then(|it| it.socket.clone());
    reads.extend(socket.map(|socket| Read::HaproxyStatistics { socket }));
    if host.keepalived == Keepalived::Expected {
        let service = host.services.keepalived.clone();
        reads.push(Read::KeepalivedState { service });
    }
    let containers = &host.services.containers;
    let asks_root = |read: &&Read| read.wants_root() || containers.asks_engine(read);
    let reads = reads.iter().filter(asks_root);
    reads.map(|read| containers.read(read).program).collect()
}

/// The programs that these runbooks run as root on this host.
pub fn for_family(group: Group, host: &HostEntry) -> Programs {
    let unit = UnitName::new("", 0, 0);
    // Every run locks every host, and keeps a copy of its journal there.
    let part = JournalPart {
        run: RunId(String::new()),
        from: 0,
        opens: true,
        text: String::new(),
    };
    let mut programs = Programs::from([HostLock::new("").argv().program, part.argv().program]);
    for change in changes(group, host) {
        let argv = host.services.containers.change(&change);
        programs.insert(argv.program.clone());
        if change.needs_unit() {
            programs.insert(unit.start(argv).program);
        }
    }
    programs
}

/// Every program that rmqtop runs as root on this host.
pub(super) fn all_programs(host: &HostEntry) -> Programs {
    let groups = crate::action::Runbook::iter().map(|it| it.spec().group);
    let programs = groups.flat_map(|group| for_family(group, host));
    programs.chain(for_watching(host)).collect()
}

/// One change for each program that these runbooks call; their scripts need only `sh`.
/// `tests/demo/rights.rs` compares it with a plan of every runbook.
fn changes(group: Group, host: &HostEntry) -> Vec<Change> {
    let limit = Duration::ZERO;
    let service = || Change::Service {
        name: host.services.broker.clone(),
        verb: ServiceVerb::Start,
    };
    let Some(node) = &host.node else {
        return match group {
            Group::Front | Group::Cluster => vec![service()],
            Group::Application
            | Group::Membership
            | Group::Service
            | Group::Replicas
            | Group::Queues
            | Group::Policies
            | Group::Clients
            | Group::Alarms => Vec::new(),
        };
    };
    let node = || node.clone();
    let (ctl, drain, queues) = (CtlVerb::StopApp, UpgradeVerb::Drain, QueuesVerb::Rebalance);
    let ctl = || Change::Ctl {
        node: node(),
        verb: ctl.clone(),
        limit,
    };
    let upgrade = || Change::Upgrade {
        node: node(),
        verb: drain,
        limit,
    };
    let queues = || Change::Queues {
        node: node(),
        verb: queues.clone(),
        limit,
    };
    match group {
        Group::Application | Group::Alarms => vec![ctl()],
        Group::Membership => vec![ctl(), service(), queues()],
        Group::Front => vec![ctl(), service()],
        Group::Service => vec![service(), upgrade()],
        Group::Replicas => vec![queues()],
        Group::Queues | Group::Policies | Group::Clients => Vec::new(),
        Group::Cluster => {
            let plugins = Change::EnableApi {
                node: node(),
                limit,
            };
            vec![ctl(), service(), upgrade(), queues(), plugins]
        }
    }
}

impl Known<'_> {
    /// The sudoers lines for these programs. With `is_first`, also lists root logins, which need none.
    pub(super) fn sudo(&self, of: impl Fn(&HostEntry) -> Programs, is_first: bool) -> Vec<Need> {
        let needs = self.hosts().filter_map(|host| {
            let uses_sudo = self.cluster.sudo.contains(&host.name);
            let programs = of(host);
            if programs.is_empty() {
                return None;
            }
            let (what, state, reason) = match self.logins.get(&host.name) {
                Some(Ok(login)) if login.is_whole && login.is_root => {
                    let what = "a login as root, which needs no line in sudoers";
                    is_first.then(|| (what.to_owned(), State::There, None))?
                }
                Some(Ok(login)) if login.is_whole => judge(login, &programs, uses_sudo),
                silent => {
                    let what = format!("the right to run {} as root", and(&programs));
                    let reason = match silent {
                        Some(Err(error)) => error.to_string(),
                        Some(Ok(_)) | None => "the host did not answer completely".to_owned(),
                    };
                    (what, State::Unknown, Some(reason))
                }
            };
            Some(Need {
                kind: Kind::Sudo,
                of: vec![host.name.to_string()],
                what,
                state,
                reason,
            })
        });
        needs.collect()
    }
}

/// The sudoers line for a login other than root, and whether it is in effect.
fn judge(login: &Login, programs: &Programs, uses_sudo: bool) -> (String, State, Option<String>) {
    let name = login.name.as_ref().map_or("", Shown::as_str);
    let (mut paths, mut refused, mut absent) = (Vec::new(), Vec::new(), Vec::new());
    for program in programs {
        match login.programs.get(program) {
            Some((path, is_allowed)) => {
                paths.push(path.as_str());
                if !is_allowed {
                    refused.push(program);
                }
            }
            None => absent.push(program),
        }
    }
    if paths.is_empty() {
        let reason = format!("{} cannot be found there", and(absent));
        let what = format!("the right to run {} as root", and(programs));
        return (what, State::Unknown, Some(reason));
    }
    let line = format!("{name} ALL=(root) NOPASSWD: {}", paths.join(", "));
    if !refused.is_empty() {
        let reason = format!(
            "sudo does not let {name} run {} without a password",
            and(refused)
        );
        return (line, State::Missing, Some(reason));
    }
    if !uses_sudo {
        let reason =
            format!("{name} is not root, and the host has no `sudo = true` in your configuration");
        return (line, State::Missing, Some(reason));
    }
    let reason = (!absent.is_empty()).then(|| format!("{} cannot be found there", and(absent)));
    (line, State::There, reason)
}
