//! What an entry reports of a program's course: starts, stops, alarms, lost peers, servers and the VIP. The hosts
//! select the same entries in `scripts/lib/select_events.sh`.

use crate::IncidentKind;
use crate::Program;
use crate::logs::catalogue::fatal::is_fatal;
use crate::logs::client_errors::between;
use crate::{Record, Writer};
use jiff::Timestamp;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogEvent<'a> {
    /// With the host's last entry before it.
    Boot(Option<Timestamp>),
    Shutdown,
    /// `None` for a process of another program.
    OutOfMemory(Option<Program>),
    /// A complaint of the kernel, or a step of the clock.
    HostTrouble,
    Frozen(Program),
    Thawed(Program),
    /// keepalived did not run for so many seconds.
    Stalled(i64),
    /// A session of this server was idle for so many seconds.
    IdleTimeout(&'a str, u64),
    LinkDown(&'a str),
    LinkUp(&'a str),
    /// Somebody ran a command with sudo; `None` if it concerns the host.
    Command(Option<Program>, Intent),
    Stopping(Program, StopBy),
    Exited(Program, Exit<'a>),
    /// The entry says why a program ended or did not start.
    LastWords(Program),
    Starting(Program),
    Ready(Program),
    Reloaded(Program),
    /// With whether the node was silent, rather than closing its connection.
    PeerDown(&'a str, bool),
    /// With whether RabbitMQ has started there, rather than only its Erlang VM being in reach.
    PeerUp(&'a str, bool),
    /// The members have diverged, or one acts on a partition.
    PartitionHandling,
    /// Mnesia has met this node again after a partition, and stays split from it.
    Diverged(&'a str),
    Election,
    /// So many transient queues of this node.
    QueuesDeleted(u64, &'a str),
    AlarmSet(IncidentKind, &'a str),
    AlarmCleared(IncidentKind, &'a str),
    /// The figure that raised an alarm, and its limit.
    Usage(IncidentKind, u64, u64),
    LimitSet(IncidentKind, &'a str),
    /// With whether its message store failed to start.
    VhostDown(&'a str, bool),
    VhostUp(&'a str),
    VhostDeleted(&'a str),
    MaintenanceBegan,
    ListenerStopped,
    /// Also the end of maintenance.
    ListenerStarted,
    /// With the reason.
    ServerDown(&'a str, &'a str),
    ServerDisabled(&'a str),
    ServerUp(&'a str),
    NoServer(&'a str),
    /// Of this VRRP instance.
    Master(&'a str),
    NotMaster(&'a str),
    CheckFailed(&'a str),
    CheckPassed(&'a str),
    AdvertRejected,
    Change,
    /// It only repeats another entry.
    Echo,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Intent {
    Stop,
    Configure,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopBy {
    Systemd,
    Tool,
    Signal,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit<'a> {
    Killed,
    Signal(&'a str),
    Status(&'a str),
}

fn begins(text: &str, openings: &[&str]) -> bool {
    openings.iter().any(|opening| text.starts_with(opening))
}

fn has(text: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| text.contains(part))
}

/// The word after `before`, without its quotes.
fn word_after<'a>(text: &'a str, before: &str) -> Option<&'a str> {
    Some(
        text.split_once(before)?
            .1
            .split_whitespace()
            .next()?
            .trim_matches(['\'', '.', ',']),
    )
}

fn number_after(text: &str, before: &str) -> Option<u64> {
    word_after(text, before)?.parse().ok()
}

impl<'a> LogEvent<'a> {
    pub const fn is_change(self) -> bool {
        matches!(self, Self::Change | Self::VhostDeleted(_))
    }

    pub fn recognise(record: &'a Record) -> Option<Self> {
        let text = record.text.as_str();
        match record.writer {
            Writer::Boot(last_entry) => Some(Self::Boot(last_entry)),
            Writer::Broker if is_fatal(text) => Some(Self::LastWords(Program::Broker)),
            Writer::Broker => Self::of_member(text)
                .or_else(|| Self::of_vhost(text))
                .or_else(|| Self::of_alarm(text)),
            Writer::Haproxy => Self::of_haproxy(text),
            Writer::Keepalived => Self::of_keepalived(text),
            Writer::Systemd(program) => Self::of_systemd(program, text),
            Writer::Kernel => Self::of_kernel(text),
            Writer::Sudo => Self::of_sudo(text),
            Writer::Console => Some(Self::LastWords(Program::Broker)),
            Writer::Api => Some(Self::Change),
            Writer::System if begins(text, &["System is ", "Reached target "]) => {
                Some(Self::Shutdown)
            }
            Writer::System => text
                .contains("clock was stepped")
                .then_some(Self::HostTrouble),
        }
    }

    fn of_member(text: &'a str) -> Option<Self> {
        const BROKER: Program = Program::Broker;
        #[rustfmt::skip]
        const OPENINGS: [(&[&str], LogEvent<'static>); 10] = [
            (&["Starting RabbitMQ "], LogEvent::Starting(BROKER)),
            (&["Server startup complete"], LogEvent::Ready(BROKER)),
            (&["RabbitMQ is asked to stop"], LogEvent::Stopping(BROKER, StopBy::Tool)),
            (&["SIGTERM received"], LogEvent::Stopping(BROKER, StopBy::Signal)),
            (&["Application rabbit exited with reason: stopped"], LogEvent::Echo),
            (&["Partial partition", "Cluster minority", "Autoheal"], LogEvent::PartitionHandling),
            (&["This node is being put into"], LogEvent::MaintenanceBegan),
            (&["stopped TCP listener", "stopped TCP Listener"], LogEvent::ListenerStopped),
            (&["This node is being revived", "started TCP listener", "started TCP Listener"], LogEvent::ListenerStarted),
            (&[
                "Created user", "Deleted user", "Successfully set", "Successfully cleared", "Successfully changed", "Successfully updated",
                "Clearing password", "Adding vhost", "Asked to import definitions", "DB: joining cluster", "Resetting Rabbit", "Clustering with",
                "Removing node", "Feature flags: attempt to enable",
            ], LogEvent::Change),
        ];
        if let Some((_, event)) = OPENINGS.iter().find(|(openings, _)| begins(text, openings)) {
            return Some(*event);
        }
        if let Some(rest) = text.trim_start_matches("rabbit on ").strip_prefix("node ") {
            let (node, state) = rest.split_once(' ')?;
            let node = node.trim_matches('\'');
            return if state == "up" {
                Some(Self::PeerUp(node, text.starts_with("rabbit on ")))
            } else {
                state
                    .starts_with("down")
                    .then(|| Self::PeerDown(node, has(state, &["timeout", "etimedout"])))
            };
        }
        if let Some(node) = text
            .strip_prefix("Node ")
            .and_then(|rest| rest.split_once(" not responding"))
        {
            return Some(Self::PeerDown(node.0.trim_matches('\''), true));
        }
        if text.starts_with("Mnesia") && text.contains("inconsistent_database") {
            let node = word_after(text, "running_partitioned_network,");
            return Some(node.map_or(Self::PartitionHandling, |node| {
                Self::Diverged(node.trim_end_matches(['}', '\'']))
            }));
        }
        if let Some((number, rest)) = text.split_once(" transient queues from ") {
            return Some(Self::QueuesDeleted(
                number.parse().ok()?,
                word_after(rest, "node ")?,
            ));
        }
        // The first term is that of a new queue.
        (text.starts_with("queue ") && number_after(text, "candidate -> leader in term: ")? > 1)
            .then_some(Self::Election)
    }

    fn of_vhost(text: &'a str) -> Option<Self> {
        if let Some(rest) = text.strip_prefix("Unable to recover vhost ") {
            return Some(Self::VhostDown(
                between(rest, "\"", "\"").or(between(rest, "'", "'"))?,
                true,
            ));
        }
        let name = between(text, "vhost '", "'")?;
        if text.starts_with("Deleting vhost") {
            return Some(Self::VhostDeleted(name));
        }
        let has_failed = text.starts_with("Failed to start message store");
        if text.starts_with("Started message store of type persistent") {
            return Some(Self::VhostUp(name));
        }
        (has_failed
            || (text.starts_with("Closing all connections") && text.ends_with("is stopping")))
        .then_some(Self::VhostDown(name, has_failed))
    }

    fn of_alarm(text: &'a str) -> Option<Self> {
        if let Some(limit) = text.strip_prefix("Memory high watermark set to ") {
            return Some(Self::LimitSet(
                IncidentKind::MemoryAlarm,
                limit.split(" (").next()?,
            ));
        }
        if let Some(limit) = text.strip_prefix("Disk free limit set to ") {
            return Some(Self::LimitSet(IncidentKind::DiskAlarm, limit));
        }
        if text.starts_with("vm_memory_high_watermark set") {
            return Some(Self::Usage(
                IncidentKind::MemoryAlarm,
                number_after(text, "used:")?,
                number_after(text, "allowed:")?,
            ));
        }
        if text.starts_with("Free disk space is insufficient") {
            return Some(Self::Usage(
                IncidentKind::DiskAlarm,
                number_after(text, "bytes:")?,
                number_after(text, "Limit:")?,
            ));
        }
        let (resource, rest) = text.split_once(" limit alarm ")?;
        let (kind, node) = match resource {
            "memory resource" => (IncidentKind::MemoryAlarm, word_after(rest, "node ")),
            "disk resource" => (IncidentKind::DiskAlarm, word_after(rest, "node ")),
            "file descriptor" => (IncidentKind::DescriptorAlarm, Some("")),
            _ => return None,
        };
        Some(node.map_or(Self::Echo, |node| {
            if rest.starts_with("set") {
                Self::AlarmSet(kind, node)
            } else {
                Self::AlarmCleared(kind, node)
            }
        }))
    }

    fn of_systemd(program: Program, text: &'a str) -> Option<Self> {
        let status = word_after(text, "status=")
            .filter(|status| text.contains("process exited") && !status.starts_with('0'));
        Some(match status {
            // A failed reload or stop command leaves the program running.
            Some(_) if text.contains("ontrol process") => return None,
            Some("139/n/a") => Self::Exited(program, Exit::Signal("11/SEGV")),
            Some("134/n/a") => Self::Exited(program, Exit::Signal("6/ABRT")),
            Some("9/KILL" | "137/n/a") => Self::Exited(program, Exit::Killed),
            Some(status) if text.contains("code=exited") => {
                Self::Exited(program, Exit::Status(status))
            }
            Some(signal) => Self::Exited(program, Exit::Signal(signal)),
            None if has(text, &["OOM killer", "'oom-kill'", "systemd-oomd killed"]) => {
                Self::OutOfMemory(Some(program))
            }
            None if has(text, &[": Deactivated successfully", ": Succeeded."]) => {
                Self::Stopping(program, StopBy::Signal)
            }
            None if has(
                text,
                &["timed out", "Watchdog timeout", "repeated too quickly"],
            ) =>
            {
                Self::LastWords(program)
            }
            None if text.contains("Unit now frozen") => Self::Frozen(program),
            None if text.contains("Unit now thawed") => Self::Thawed(program),
            None if text.starts_with("Stopping ") => Self::Stopping(program, StopBy::Systemd),
            None if text.starts_with("Starting ") => Self::Starting(program),
            None if text.starts_with("Started ") => Self::Ready(program),
            None => {
                return text
                    .starts_with("Reloaded ")
                    .then_some(Self::Reloaded(program));
            }
        })
    }

    fn of_haproxy(text: &'a str) -> Option<Self> {
        if let [_, _, _, server, times, _, "cD" | "sD", ..] = *text.split(' ').collect::<Vec<_>>() {
            return Some(Self::IdleTimeout(
                server,
                times.rsplit('/').next()?.parse::<u64>().ok()? / 1000,
            ));
        }
        if let Some((proxy, _)) = text.split_once(" has no server available") {
            return Some(Self::NoServer(proxy.rsplit(' ').next()?.trim_matches('\'')));
        }
        let Some(rest) = text.trim_start_matches("Backup ").strip_prefix("Server ") else {
            return has(
                text,
                &[
                    "parsing [",
                    "cannot bind",
                    "Fatal errors",
                    "could not resolve",
                    "config : ",
                ],
            )
            .then_some(Self::LastWords(Program::Haproxy));
        };
        Self::of_server(rest)
    }

    fn of_server(text: &'a str) -> Option<Self> {
        let (server, state) = text.split_once(' ')?;
        let state = state
            .split_once("') ")
            .filter(|_| state.starts_with('('))
            .map_or(state, |(_, state)| state);
        if has(
            state,
            &[
                "maintenance (DNS ",
                "maintenance (No IP",
                "maintenance (unspecified DNS",
            ],
        ) {
            return Some(Self::ServerDown(server, "its name does not resolve"));
        }
        Some(
            if begins(
                state,
                &[
                    "is going DOWN for",
                    "was DOWN and now enters",
                    "enters drain",
                    "is UP/DRAIN",
                    "remains in",
                ],
            ) {
                Self::ServerDisabled(server)
            } else if state.starts_with("is UP") {
                Self::ServerUp(server)
            } else {
                Self::ServerDown(
                    server,
                    between(
                        state.strip_prefix("is DOWN")?,
                        "reason: ",
                        ", check duration",
                    )
                    .unwrap_or("no reason given"),
                )
            },
        )
    }

    fn of_keepalived(text: &'a str) -> Option<Self> {
        let name = between(text, "(", ")");
        if let Some(seconds) = between(text, "timer expired ", ".") {
            return seconds.parse().ok().map(Self::Stalled);
        }
        if let Some(link) = word_after(text, "Netlink reports ") {
            return Some(if text.ends_with("down") {
                Self::LinkDown(link)
            } else {
                Self::LinkUp(link)
            });
        }
        match word_after(text, "Entering ") {
            Some("MASTER") => name.map(Self::Master),
            Some(_) if text.ends_with("(init)") => None,
            Some(_) => name.map(Self::NotMaster),
            None if text.contains("VRRP_Script(") && has(text, &["succeeded", " successful"]) => {
                name.map(Self::CheckPassed)
            }
            None if text.contains("VRRP_Script(") => name.map(Self::CheckFailed),
            None if text.ends_with("Stopping") => {
                Some(Self::Stopping(Program::Keepalived, StopBy::Signal))
            }
            None if text.contains("Starting Keepalived") => Some(Self::Ready(Program::Keepalived)),
            None => has(text, &["invalid passwd", "mismatch", "invalid ip number"])
                .then_some(Self::AdvertRejected),
        }
    }

    fn of_kernel(text: &'a str) -> Option<Self> {
        if let Some((_, victim)) = text.split_once("Killed process ") {
            let name = between(victim, "(", ")")?;
            return Some(Self::OutOfMemory(if name == "beam.smp" {
                Some(Program::Broker)
            } else {
                name.parse().ok()
            }));
        }
        if let Some((device, state)) = text.split_once("Link is ") {
            let link = device
                .trim_end_matches("NIC ")
                .trim_end_matches([' ', ':'])
                .rsplit(' ')
                .next()?;
            return Some(if state.to_lowercase().starts_with("down") {
                Self::LinkDown(link)
            } else {
                Self::LinkUp(link)
            });
        }
        has(
            text,
            &[
                "I/O error",
                "filesystem read-only",
                "table full",
                "soft lockup",
                "blocked for more than",
            ],
        )
        .then_some(Self::HostTrouble)
    }

    fn of_sudo(text: &'a str) -> Option<Self> {
        let (_, command) = text.split_once(" ran ")?;
        let programs = [
            ("rabbit", Program::Broker),
            ("haproxy", Program::Haproxy),
            ("keepalived", Program::Keepalived),
        ];
        let program = programs
            .into_iter()
            .find(|(name, _)| command.contains(name))
            .map(|(_, program)| program);
        if has(
            command,
            &[
                "stop", "restart", "kill", "shutdown", "reboot", "poweroff", "drain", "suspend_",
            ],
        ) {
            return Some(Self::Command(program, Intent::Stop));
        }
        has(
            command,
            &[
                " set_", " clear_", " add_", " delete_", " change_", " import_", " purge_",
                " close_", "reset", " forget_", " reload",
            ],
        )
        .then_some(Self::Command(program, Intent::Configure))
    }
}
