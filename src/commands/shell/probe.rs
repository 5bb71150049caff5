//! The probe: one script that an administrator installs on a host, so that a login can watch it without
//! being root. It has the reads of that host with their arguments fixed, and is called with the name of one.
//! Reads that show a secret, or take a path, are not in it.

use super::argv::{Argv, quoted, script};
use super::container::reseated;
use super::script_call::{Place, ScriptCall};
use crate::broker::clients::{CountPublishers, ListSessions, SampleProcesses};
use crate::broker::cookie::Salt;
use crate::host::history::SearchLogs;
use crate::host::lock::Rights;
use crate::host::peers::Peer;
use crate::read::Read;
use rmqtop_model::{
    Digest, HostEntry, HostName, IntoTree, Inventory, Keepalived, Shown, SourceKind,
};
use rmqtop_scripts::lib::{CONTAINER, PROBE};
use rmqtop_scripts::read::{ADVERTS, KEEPALIVED_FILES};
use rmqtop_scripts::{ScriptFile, shared_libraries};
use std::collections::BTreeSet;
use strum::IntoEnumIterator;

/// Where a probe is installed, unless the configuration names another path.
pub const USUAL_PATH: &str = "/usr/local/sbin/rmqtop-probe";

/// The probe of one host, as this release and this configuration need it.
#[derive(Debug, Clone)]
pub struct HostProbe {
    host: HostName,
    path: String,
    names: BTreeSet<String>,
    code: String,
    /// A digest of the code.
    version: String,
}

/// Why the output of a probe cannot be used.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProbeError {
    /// It may answer for another unit or node, or in another format.
    #[error("the probe is outdated; replace {path} with the output of `rights --probe {host}`")]
    Outdated { path: String, host: HostName },
    #[error(
        "the probe {path} did not run ({reason}); `rights --probe {host}` says how to install it"
    )]
    NotRun {
        path: String,
        host: HostName,
        reason: Shown,
    },
}

impl HostProbe {
    pub fn new(inventory: &Inventory, host: &HostEntry, path: &str) -> Self {
        let commands = commands(inventory, host);
        let version = |code: &str| Digest::of(code).as_str().chars().take(16).collect();
        let names = commands
            .iter()
            .map(|command| command.name.clone())
            .into_set();
        let whole = code(&commands);
        Self {
            host: host.name.clone(),
            path: path.to_owned(),
            names,
            version: version(&whole),
            code: whole,
        }
    }

    /// The file to install.
    pub fn text(&self) -> String {
        let Self {
            host,
            path,
            version,
            code,
            ..
        } = self;
        let header = ScriptFile::of(PROBE).map_or("", ScriptFile::header);
        format!(
            "#!/bin/sh\n\
             # The probe of rmqtop for {host}. It only reads. After you have reviewed it, as root:\n#\n\
             #   install -o root -g root -m 755 THIS_FILE {path}\n\
             #   echo 'LOGIN ALL=(root) NOPASSWD: {path}' > /etc/sudoers.d/rmqtop-probe\n#\n\
             # Only root may be able to write to its folder. In rmqtop's configuration, the host gets\n#\n\
             #   probe = \"{path}\"\n#\n\
             {header}\n# shellcheck disable=SC2016,SC2030,SC2031,SC2317 # programs of awk; each read is a subshell\n\n\
             version={version}\n{code}"
        )
    }

    /// The command and its input, if the probe has this read.
    pub fn call<'a>(&self, read: &'a Read) -> Option<(Argv, Option<&'a str>)> {
        let name = name_of(read).filter(|it| self.names.contains(it))?;
        let position = if let Read::Script(call) = read {
            Some(call.place.as_str())
        } else if let Read::History(search) = read {
            Some(search.query.as_str())
        } else {
            None
        };
        Some((Rights::Sudo.of(Argv::new(&self.path, [&name])), position))
    }

    /// The output of the read itself.
    pub fn answer<'a>(&self, output: &'a str, errors: &str) -> Result<&'a str, ProbeError> {
        let (path, host) = (self.path.clone(), self.host.clone());
        let (first, rest) = output.split_once('\n').unwrap_or((output, ""));
        match first.strip_prefix("rmqtop-probe ") {
            Some(version) if version == self.version => Ok(rest),
            Some(_) => Err(ProbeError::Outdated { path, host }),
            None => {
                let reason = Shown::new(errors.lines().last().unwrap_or("it is another program"));
                Err(ProbeError::NotRun { path, host, reason })
            }
        }
    }
}

/// A read of a probe.
struct Command {
    name: String,
    argv: Argv,
    input: Option<&'static str>,
}

/// The name of a read in a probe; `None` if no probe has it.
fn name_of(read: &Read) -> Option<String> {
    let name = match read {
        // A package manager may write its cache, anybody may read the load, and definitions hold passwords.
        Read::Script(call)
            if !matches!(
                call.of,
                SourceKind::Packages | SourceKind::Load | SourceKind::Boot
            ) =>
        {
            return Some(call.of.to_string());
        }
        Read::Ping { node } => return Some(format!("ping_{node}")),
        Read::Nothing => "version",
        Read::CaptureAdverts(_) => "adverts",
        Read::UnitStates { .. } => "unit_states",
        Read::Runtimes => "runtimes",
        Read::HaproxyStatistics { .. } => "haproxy_statistics",
        Read::HaproxyLevel { .. } => "haproxy_level",
        Read::KeepalivedFiles { .. } => "keepalived_files",
        Read::KeepalivedState { .. } => "keepalived_state",
        Read::ClusterStatus { .. } => "cluster_status",
        Read::Contents { .. } => "contents",
        Read::Health { .. } => "health",
        Read::Streams { .. } => "streams",
        Read::Sessions(_) => "sessions",
        Read::History(_) => "history",
        Read::Publishers(_) => "publishers",
        Read::Processes(_) => "processes",
        Read::NodeRelease { .. } => "node_release",
        Read::StartLog { .. } => "start_log",
        Read::Peers { .. } => "peers",
        Read::Journals { of: None } => "journals",
        Read::Script(_)
        | Read::Journals { .. }
        | Read::Addresses
        | Read::WatchAddresses
        | Read::WatchAdverts(_)
        | Read::Definitions { .. }
        | Read::Rights { .. }
        | Read::Programs { .. }
        | Read::Surroundings
        | Read::HaproxyFiles
        | Read::Users { .. }
        | Read::BrokerFacts { .. }
        | Read::Replicas { .. }
        | Read::Declarations { .. }
        | Read::Names { .. }
        | Read::SealedCookie { .. }
        | Read::DataSettings { .. }
        | Read::DataDirectory { .. } => return None,
    };
    Some(name.to_owned())
}

/// What a watcher reads on this host as root, with these very arguments.
fn reads(inventory: &Inventory, host: &HostEntry) -> Vec<Read> {
    let services = &host.services;
    let is_scripted = |kind: &SourceKind| {
        kind.spec().script.is_some() && kind.spec().scope.covers(inventory, host)
    };
    let scripted = SourceKind::iter().filter(is_scripted).map(|of| {
        Read::Script(ScriptCall {
            of,
            node: host.node.clone(),
            services: services.clone(),
            salt: Salt::short(),
            place: Place::default(),
        })
    });
    let peers = Peer::all(inventory, host);
    let mut reads: Vec<Read> = scripted.collect();
    if let Some(node) = &host.node {
        reads.extend(peers.iter().map(|it| Read::Ping {
            node: it.node.clone(),
        }));
        reads.extend([
            Read::ClusterStatus { node: node.clone() },
            Read::Contents { node: node.clone() },
            Read::Health { node: node.clone() },
            Read::Streams { node: node.clone() },
            Read::Publishers(CountPublishers { node: node.clone() }),
            Read::Processes(SampleProcesses { node: node.clone() }),
            Read::NodeRelease { node: node.clone() },
            Read::StartLog {
                node: node.clone(),
                service: services.broker.clone(),
            },
        ]);
    }
    if let Some(socket) = host.balancer.as_ref().and_then(|it| it.socket.clone()) {
        reads.push(Read::HaproxyLevel {
            socket: socket.clone(),
        });
        reads.push(Read::Sessions(ListSessions {
            socket: socket.clone(),
        }));
        reads.push(Read::HaproxyStatistics { socket });
    }
    if host.keepalived == Keepalived::Expected {
        let service = services.keepalived.clone();
        reads.push(Read::KeepalivedState { service });
    }
    reads.extend([
        Read::Runtimes,
        Read::Peers { of: peers },
        Read::Journals { of: None },
        Read::History(SearchLogs::in_probe(host)),
    ]);
    reads.retain(|read| read.wants_root() || read.asks_engine(&services.containers));
    // Every watcher polls the units, and so notices an outdated probe on any host.
    reads.extend([
        Read::UnitStates {
            of: services.clone(),
        },
        Read::Nothing,
    ]);
    reads
}

fn commands(inventory: &Inventory, host: &HostEntry) -> Vec<Command> {
    let containers = &host.services.containers;
    let command = |read: &Read, argv| {
        let (name, input) = (name_of(read)?, read.stdin());
        Some(Command {
            name,
            argv: reseated(containers, read, argv),
            input,
        })
    };
    let reads = reads(inventory, host);
    let mut commands: Vec<Command> = reads
        .iter()
        .filter_map(|it| command(it, it.argv()))
        .collect();
    if host.keepalived == Keepalived::Expected {
        let all = script(KEEPALIVED_FILES, ["--with-includes"]);
        commands.extend(command(&Read::KeepalivedFiles { of: Vec::new() }, all));
        commands.push(Command {
            name: "adverts".to_owned(),
            argv: script(ADVERTS, []),
            input: None,
        });
    }
    commands
}

/// A function for each script, and the list of reads that calls them.
fn code(commands: &[Command]) -> String {
    let mut functions = vec![PROBE.to_owned()];
    let mut arms = Vec::new();
    let header = |text: &str| ScriptFile::of(text).map_or("", ScriptFile::header);
    if commands
        .iter()
        .any(|it| it.argv.words().any(|word| word.starts_with(CONTAINER)))
    {
        functions.push(format!(
            "{}\ncontainers() {{\n{CONTAINER}}}\n",
            header(CONTAINER)
        ));
    }
    functions.extend(shared_libraries().map(|(header, code)| format!("{header}\n{code}")));
    for Command { name, argv, input } in commands {
        let mut words: Vec<String> = argv.words().map(quoted).collect();
        let text = argv
            .args
            .get(1)
            .filter(|_| argv.program == "sh" && !name.contains('@'));
        if let Some(text) = text {
            let body = text.replace(CONTAINER, "containers \"$@\"\nshift 3\n");
            // A probe gets no offset into the log. Leaving that part out keeps installed probes valid.
            let body = body
                .replace(
                    rmqtop_scripts::lib::LOG_OFFSET.trim_start_matches("# lib/log_offset.sh\n"),
                    "",
                )
                .replace("last_hour() {", "recent() {");
            let body = shared_libraries().fold(body, |body, (_, code)| body.replace(code, ""));
            functions.push(format!(
                "{}\nread_{name}() (\n{}\n)\n",
                header(text),
                body.trim_end()
            ));
            words.splice(..4, [format!("read_{name}")]);
        }
        if name == "logs" || name == "history" {
            words.pop();
            words.push("\"$position\"".to_owned());
        }
        let input = input.map(|it| format!("echo {} | ", quoted(it.trim_end())));
        arms.push(format!(
            "    {}) {}{} ;;\n",
            quoted(name),
            input.unwrap_or_default(),
            words.join(" ")
        ));
    }
    format!(
        "{}\nanswer() {{\ncase $1 in\n{}    *) usage ;;\nesac\n}}\nwithout_digests answer \"$1\"",
        functions.join("\n"),
        arms.concat()
    )
}

#[cfg(test)]
mod tests {
    use rmqtop_scripts::read::KEEPALIVED_FILES;
    use std::process::Command;

    #[test]
    fn includes_are_followed_on_the_host() {
        let folder = tempfile::tempdir().unwrap();
        let at = folder.path().to_str().unwrap();
        for (name, text) in [
            (
                "main",
                "$N=b\ninclude {a,${N}}.conf # both\n# include other\n",
            ),
            ("a.conf", "include ${_PWD}/c*\n"),
            ("b.conf", "priority 2\n"),
            ("c1", "priority 3\nauth_pass canary\n"),
            ("other", "canary\n"),
        ] {
            std::fs::write(folder.path().join(name), text).unwrap();
        }
        let text =
            KEEPALIVED_FILES.replace("/etc/keepalived/keepalived.conf", &format!("{at}/main"));
        let said = Command::new("sh")
            .args(["-c", &text, "rmqtop", "--with-includes"])
            .output();
        let said = String::from_utf8(said.unwrap().stdout)
            .unwrap()
            .replace(at, "");
        assert!(
            said.contains(
                "pattern /b.conf\nfile /b.conf\n|priority 2\npattern /c*\nfile /c1\n|priority 3\n"
            ),
            "{said}"
        );
        assert!(!said.contains("canary"), "{said}");
    }
}
