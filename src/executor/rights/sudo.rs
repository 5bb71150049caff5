//! Owns the sudoers lines: which programs rmqtop runs as root on a host, taken from the commands
//! themselves, and whether `sudo` allows them there.

use super::{Kind, Known, Need, State};
use rmqtop_commands::{Place, Read, Salt, ScriptCall};
use rmqtop_model::text::words::and;
use rmqtop_model::{HostEntry, IntoTree, Keepalived, Shown, SourceKind, Sudoer};
use rmqtop_runbooks::conditions::rights::for_family;
use rmqtop_runbooks::{Programs, Runbook};
use strum::IntoEnumIterator;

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
    let asks_root = |read: &&Read| read.wants_root() || read.asks_engine(containers);
    let reads = reads.iter().filter(asks_root);
    reads
        .map(|read| read.argv_in(containers).program)
        .into_set()
}

/// Every program that rmqtop runs as root on this host.
pub(super) fn all_programs(host: &HostEntry) -> Programs {
    let groups = Runbook::iter().map(|it| it.spec().group);
    let programs = groups.flat_map(|group| for_family(group, host));
    programs.chain(for_watching(host)).into_set()
}

impl Known<'_> {
    /// The programs that watching runs as root on this host, apart from a probe.
    pub(super) fn watched_with(&self, host: &HostEntry) -> Programs {
        if self.cluster.probes.contains_key(&host.name) {
            Programs::new()
        } else {
            for_watching(host)
        }
    }

    /// The sudoers line of each probe.
    pub(super) fn probe_lines(&self) -> impl Iterator<Item = Need> {
        self.cluster.probes.iter().map(|(host, path)| {
            let login = self
                .logins
                .get(host)
                .and_then(|it| it.as_ref().ok()?.name.as_ref());
            let (state, reason) = match self.probes.get(host) {
                Some(Ok(())) => (State::There, None),
                Some(Err(it)) if it.kind.is_of_probe() => {
                    (State::Missing, Some(it.message.to_string()))
                }
                Some(Err(it)) => (State::Unknown, Some(it.to_string())),
                None => (State::Unknown, None),
            };
            Need {
                kind: Kind::Sudo,
                of: vec![host.to_string()],
                what: format!(
                    "{} ALL=(root) NOPASSWD: {path}",
                    login.map_or("LOGIN", Shown::as_str)
                ),
                state,
                reason,
            }
        })
    }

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
fn judge(login: &Sudoer, programs: &Programs, uses_sudo: bool) -> (String, State, Option<String>) {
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
