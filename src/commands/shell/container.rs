//! Owns the routing of commands to programs in Docker or Podman containers. Every command is built
//! for a host without containers; this module runs it in the right container, or adds shell
//! functions that replace `systemctl` and other tools and query the container instead.
//!
//! Container names are passed as arguments. Every command looks up which of the two engines has the
//! container, so the result is never stale.

use super::argv::{Argv, script};
use crate::change::Change;
use crate::host::service::{KILL_AFTER, ServiceVerb};
use crate::read::Read;
use rmqtop_model::{Containers, Program, ServiceName, SourceKind};
use rmqtop_scripts::change::{CONTAINER_ENABLE, CONTAINER_STOP};
use rmqtop_scripts::lib::{
    CONTAINER, CONTAINER_INSIDE, CONTAINER_ROOT, ENGINE_COMMAND, INSTALLATION,
};
use std::time::Duration;

/// How long a container may take to stop before its engine kills it, as systemd does with a service.
const STOP_AFTER: Duration = Duration::from_secs(90);

/// Where a command runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Seat {
    /// On the host, regardless of containers.
    Host,
    /// On the host, with the shell functions.
    Beside,
    /// Like `Beside`, with the broker's files below `$box_root`.
    Below,
    /// In the container of this program.
    Inside(Program),
}

impl Read {
    /// Its command on a host with these containers.
    pub fn argv_in(&self, containers: &Containers) -> Argv {
        reseated(containers, self, self.argv())
    }

    /// Whether it asks an engine, which only root may do.
    pub fn asks_engine(&self, containers: &Containers) -> bool {
        self.argv_in(containers) != self.argv()
    }
}

impl Change {
    /// Its command on a host with these containers.
    pub fn argv_in(&self, containers: &Containers) -> Argv {
        let seat = match self {
            Self::Service { name, verb } if containers.has(name) => {
                // The HAProxy image requests a soft stop, which waits for every client.
                let is_haproxy = containers.haproxy.as_ref() == Some(name);
                let limit = if is_haproxy {
                    Duration::from_secs(2)
                } else {
                    STOP_AFTER
                };
                return order(name, *verb, limit);
            }
            _ if !self.is_command() => Seat::Host,
            Self::Ctl { .. } | Self::Upgrade { .. } | Self::Queues { .. } => {
                Seat::Inside(Program::Broker)
            }
            Self::Haproxy(_) | Self::ShutSessions(_) | Self::ForceStandalone { .. } => Seat::Beside,
            Self::Service { .. }
            | Self::Reboot
            | Self::Api { .. }
            | Self::Messages { .. }
            | Self::File { .. }
            | Self::Cookie { .. }
            | Self::Drill { .. }
            | Self::MakeUser { .. }
            | Self::EnableApi { .. }
            | Self::Install { .. }
            | Self::Firewall { .. }
            | Self::SetAside { .. }
            | Self::CopyData { .. }
            | Self::Release(_) => Seat::Host,
        };
        let is_of_broker = seat == Seat::Inside(Program::Broker)
            || matches!(
                self,
                Self::ForceStandalone { .. }
                    | Self::Cookie { .. }
                    | Self::MakeUser { .. }
                    | Self::EnableApi { .. }
                    | Self::SetAside { .. }
                    | Self::CopyData { .. }
                    | Self::Release(_)
            );
        let argv = seated(containers, self.argv(), seat);
        if is_of_broker {
            installed(containers, argv)
        } else {
            argv
        }
    }
}

/// Gives a command the programs and folders of a broker outside a package.
fn installed(containers: &Containers, argv: Argv) -> Argv {
    let Some(installation) = &containers.installation else {
        return argv;
    };
    let mut outer = script(INSTALLATION, installation.values());
    outer.args.extend(argv.words().map(str::to_owned));
    outer
}

fn has_any(containers: &Containers) -> bool {
    containers.broker.is_some() || containers.haproxy.is_some() || containers.keepalived.is_some()
}

fn seated(containers: &Containers, argv: Argv, seat: Seat) -> Argv {
    let is_script = argv.program == "sh";
    let text = match seat {
        Seat::Host => return argv,
        Seat::Inside(program) => match containers.of(program) {
            None => return argv,
            // The broker's tools switch to the right user themselves.
            Some(name) if !is_script => {
                let words = ["exec", "-i", name.as_str(), &argv.program].map(str::to_owned);
                return engine(name, words.into_iter().chain(argv.args));
            }
            Some(_) => format!("{CONTAINER}look_into \"$in_{program}\" \"$@\""),
        },
        Seat::Beside | Seat::Below if !has_any(containers) => return argv,
        Seat::Beside | Seat::Below if !is_script => format!("{CONTAINER}\"$@\""),
        Seat::Beside => format!("{CONTAINER}{}", script_of(&argv)),
        Seat::Below => format!("{CONTAINER}{CONTAINER_ROOT}{}", script_of(&argv)),
    };
    let name = |program| containers.of(program).map_or("-", ServiceName::as_str);
    let names = [Program::Broker, Program::Haproxy, Program::Keepalived].map(name);
    let mut seated = script(&text, names);
    match seat {
        Seat::Inside(_) => {
            let within = format!("{CONTAINER_INSIDE}{}", script_of(&argv));
            let words = ["sh", "-c", &within].map(str::to_owned);
            seated.args.extend(words);
            seated.args.extend(argv.args.into_iter().skip(2));
        }
        // Skip `-c`, the script, and its name.
        Seat::Beside | Seat::Below if is_script => {
            seated.args.extend(argv.args.into_iter().skip(3));
        }
        Seat::Beside | Seat::Below | Seat::Host => {
            seated.args.push(argv.program);
            seated.args.extend(argv.args);
        }
    }
    seated
}

/// Runs `argv` where `read` runs.
pub(super) fn reseated(containers: &Containers, read: &Read, argv: Argv) -> Argv {
    let seat = match (read, &containers.installation, &containers.broker) {
        // Only `installed` knows where that epmd is, and who may run it.
        (Read::Runtimes, Some(_), None) => Seat::Host,
        _ => seat_of(read),
    };
    let is_of_broker = matches!(seat, Seat::Below | Seat::Inside(Program::Broker))
        && read.wants_root()
        || matches!(read, Read::Runtimes | Read::Programs { .. });
    let argv = seated(containers, argv, seat);
    if is_of_broker {
        installed(containers, argv)
    } else {
        argv
    }
}

/// The text of `sh -c TEXT`.
fn script_of(argv: &Argv) -> &str {
    argv.args.get(1).map_or("", String::as_str)
}

/// A command for the engine that has this container.
fn engine(container: &ServiceName, words: impl IntoIterator<Item = String>) -> Argv {
    let mut argv = script(ENGINE_COMMAND, [container.as_str()]);
    argv.args.extend(words);
    argv
}

/// The container equivalent of a `systemctl` command.
fn order(container: &ServiceName, verb: ServiceVerb, limit: Duration) -> Argv {
    let (stop_after, kill_after) = (limit.as_secs(), KILL_AFTER.as_secs());
    let words = match verb {
        ServiceVerb::Stop => format!("stop -t {stop_after}"),
        ServiceVerb::Kill => format!("stop -t {kill_after}"),
        ServiceVerb::Restart => format!("restart -t {stop_after}"),
        ServiceVerb::RestartByForce => "restart -t 0".to_owned(),
        ServiceVerb::Start | ServiceVerb::StartAnew | ServiceVerb::StartNoBlock => {
            "start".to_owned()
        }
        ServiceVerb::Reload | ServiceVerb::ReloadProcess => "kill --signal=HUP".to_owned(),
        ServiceVerb::Enable => "update --restart=always".to_owned(),
        // Container engines have no start counter to reset.
        ServiceVerb::ResetFailed => return Argv::new("true", []),
    };
    let text = match verb {
        ServiceVerb::Stop | ServiceVerb::Kill => CONTAINER_STOP,
        ServiceVerb::Enable => CONTAINER_ENABLE,
        ServiceVerb::Start
        | ServiceVerb::StartAnew
        | ServiceVerb::StartNoBlock
        | ServiceVerb::ResetFailed
        | ServiceVerb::Restart
        | ServiceVerb::RestartByForce
        | ServiceVerb::Reload
        | ServiceVerb::ReloadProcess => ENGINE_COMMAND,
    };
    let mut argv = script(text, [container.as_str()]);
    let words = words.split(' ').chain([container.as_str()]);
    argv.args.extend(words.map(str::to_owned));
    argv
}

fn seat_of(read: &Read) -> Seat {
    match read {
        Read::Script(call) => seat_of_script(call.of),
        Read::StartLog { .. } | Read::History(_) => Seat::Below,
        Read::Addresses
        | Read::WatchAddresses
        | Read::WatchAdverts(_)
        | Read::CaptureAdverts(_)
        | Read::Nothing
        | Read::Rights { .. }
        | Read::Journals { .. }
        | Read::Programs { .. }
        | Read::Sessions(_)
        | Read::Surroundings => Seat::Host,
        Read::HaproxyFiles => Seat::Inside(Program::Haproxy),
        Read::UnitStates { .. }
        | Read::Runtimes
        | Read::HaproxyStatistics { .. }
        | Read::HaproxyLevel { .. }
        | Read::KeepalivedState { .. } => Seat::Beside,
        Read::KeepalivedFiles { .. } => Seat::Inside(Program::Keepalived),
        Read::ClusterStatus { .. }
        | Read::Contents { .. }
        | Read::Health { .. }
        | Read::Streams { .. }
        | Read::Publishers(_)
        | Read::Processes(_)
        | Read::Replicas { .. }
        | Read::NodeRelease { .. }
        | Read::Declarations { .. }
        | Read::Definitions { .. }
        | Read::Ping { .. }
        | Read::Users { .. }
        | Read::BrokerFacts { .. }
        | Read::Names { .. }
        | Read::Peers { .. }
        | Read::SealedCookie { .. }
        | Read::DataSettings { .. }
        | Read::DataDirectory { .. } => Seat::Inside(Program::Broker),
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "most scripts run beside the programs"
)]
fn seat_of_script(source: SourceKind) -> Seat {
    match source {
        SourceKind::Load => Seat::Host,
        SourceKind::NodeFiles | SourceKind::Cookie | SourceKind::Boot => {
            Seat::Inside(Program::Broker)
        }
        SourceKind::Logs
        | SourceKind::Settings
        | SourceKind::StartFailure
        | SourceKind::StartCheck
        | SourceKind::Admission
        | SourceKind::Listeners
        | SourceKind::Certificates => Seat::Below,
        _ => Seat::Beside,
    }
}

#[cfg(test)]
mod tests {
    use crate::broker::ctl::CtlVerb;
    use crate::change::Change;
    use crate::host::service::ServiceVerb;
    use crate::read::Read;
    use crate::shell::argv::{Argv, script};
    use rmqtop_model::{Containers, NodeName, ServiceName, ServiceNames};
    use rmqtop_scripts::lib::CONTAINER;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;
    use std::time::Duration;

    /// A host whose broker runs in the container `mq`.
    fn contained() -> ServiceNames {
        let mq = || ServiceName::parse("mq").unwrap();
        ServiceNames {
            broker: mq(),
            containers: Containers {
                broker: Some(mq()),
                ..Containers::default()
            },
            ..ServiceNames::default()
        }
    }

    fn stop_app() -> Change {
        Change::Ctl {
            node: NodeName::parse("rabbit@a").unwrap(),
            verb: CtlVerb::StopApp,
            limit: Duration::from_secs(60),
        }
    }

    /// Runs a command on a fake host where Podman has `mq` in this state and Docker has no
    /// containers.
    fn run(argv: &Argv, state: &str) -> (Option<i32>, String) {
        let folder = tempfile::tempdir().unwrap();
        let tool = |name: &str, text: &str| {
            let path = folder.path().join(name);
            std::fs::write(&path, format!("#!/bin/sh\n{text}\n")).unwrap();
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        };
        tool("docker", "echo 'Error: No such container: mq' >&2; exit 1");
        let podman = format!(
            r#"case "$*" in
            'container exists mq') ;;
            'container inspect '*mq) echo 'mq|{state}|1|packages|137|2|"2026-01-01T00:00:00Z"|"2026-01-01T00:00:00Z"|always|A=b ' ;;
            'container inspect '*) echo 'no such container' >&2; exit 125 ;;
            logs*) printf '\033[38;5;87mstarted\033[0m\n' ;;
            *) echo "podman $*" ;;
            esac"#
        );
        tool("podman", &podman);
        tool("systemctl", r#"echo "systemd $*""#);
        let path = format!("{}:/usr/bin:/bin", folder.path().display());
        let mut command = Command::new("/bin/sh");
        let output = command.args(&argv.args).env("PATH", path).output().unwrap();
        let said = [output.stdout, output.stderr].concat();
        (output.status.code(), String::from_utf8(said).unwrap())
    }

    #[test]
    fn commands_are_unchanged_on_a_host_without_containers() {
        let none = Containers::default();
        assert_eq!(stop_app().argv_in(&none), stop_app().argv());
        assert!(!Read::Runtimes.asks_engine(&none));
        assert!(Read::Runtimes.asks_engine(&contained().containers));
        assert_eq!(
            Read::Addresses.argv_in(&contained().containers).program,
            "ip"
        );
    }

    #[test]
    fn tools_run_through_the_engine_that_has_the_container() {
        let argv = stop_app().argv_in(&contained().containers);
        let (code, said) = run(&argv, "running");
        let expected = "podman exec -i mq rabbitmqctl -n rabbit@a -t 60 --silent stop_app\n";
        assert_eq!((code, said.as_str()), (Some(0), expected));
        let brief = "docker exec -i mq rabbitmqctl -n rabbit@a -t 60 --silent stop_app";
        assert_eq!(argv.brief(), brief);
    }

    #[test]
    fn service_verbs_map_to_container_engine_commands() {
        for (verb, expected) in [
            (ServiceVerb::Start, "podman start mq"),
            (ServiceVerb::StartAnew, "podman start mq"),
            (ServiceVerb::Stop, "podman stop -t 90 mq"),
            // After the timeout, the engine kills it.
            (ServiceVerb::Kill, "podman stop -t 30 mq"),
            (ServiceVerb::Restart, "podman restart -t 90 mq"),
            (ServiceVerb::Reload, "podman kill --signal=HUP mq"),
        ] {
            let name = contained().broker;
            let order = Change::Service { name, verb };
            let argv = order.argv_in(&contained().containers);
            let expected = format!("{expected}\n");
            assert_eq!(run(&argv, "running"), (Some(0), expected));
        }
        // HAProxy is a systemd service on this host.
        let name = contained().haproxy;
        let verb = ServiceVerb::Stop;
        let order = Change::Service { name, verb };
        assert_eq!(order.argv_in(&contained().containers), order.argv());
    }

    #[test]
    fn container_state_is_reported_as_a_systemd_state() {
        let services = contained();
        let read = Read::UnitStates {
            of: services.clone(),
        };
        let argv = read.argv_in(&services.containers);
        for (state, active, sub) in [
            ("running", "active", "running"),
            ("restarting", "activating", "auto-restart"),
            ("exited", "inactive", "exited"),
        ] {
            let (code, said) = run(&argv, state);
            assert_eq!(code, Some(0), "{said}");
            let (broker, haproxy) = said.split_once("\n\n").unwrap();
            for line in [format!("ActiveState={active}"), format!("SubState={sub}")] {
                assert!(broker.lines().any(|found| found == line), "{line}: {said}");
            }
            // HAProxy is a systemd unit on this host.
            assert!(haproxy.starts_with("systemd show "), "{said}");
        }
        let (_, said) = run(&argv, "exited");
        assert!(
            said.contains("ExecMainCode=2\nExecMainStatus=9\n"),
            "{said}"
        );
    }

    /// If the container is neither running nor exited, the state of its Erlang VM is unknown.
    #[test]
    fn exited_container_has_no_erlang_vm() {
        let argv = Read::Runtimes.argv_in(&contained().containers);
        assert_eq!(run(&argv, "exited"), (Some(0), String::new()));
        assert_eq!(run(&argv, "paused").0, Some(127));
        let (code, said) = run(&argv, "running");
        assert_eq!(
            (code, said.as_str()),
            (Some(0), "podman exec -i mq epmd -names\n")
        );
    }

    #[test]
    fn a_broker_without_a_log_file_is_read_through_its_engine() {
        let text = format!("{CONTAINER}container_logs '' 1 haproxy keepalived \"$1\"");
        let said = |file, state| run(&script(&text, ["mq", "-", "-", file]), state).1;
        for state in ["running", "exited"] {
            assert_eq!(said("/no/such.log", state), "file broker started\n");
        }
        assert_eq!(said("/bin/sh", "running"), "");
    }
}
