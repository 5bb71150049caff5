//! Owns the commands for a host's lock, and for the transient unit in which a change outlives a
//! lost connection. Where a script cannot be avoided it is a constant, and what varies is an
//! argument.

use crate::read::Read;
use crate::shell::argv::{Argv, script};
use rmqtop_model::Containers;
use rmqtop_scripts::change::{CLEAR_COMMAND_UNIT, COMMAND_OUTPUT, LOCK};
use rmqtop_scripts::read::COMMAND_UNIT;

/// The lock of a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostLock {
    words: String,
}

impl HostLock {
    /// A lock that shows this text, on one line, to anyone else who asks for it.
    pub fn new(words: &str) -> Self {
        Self {
            words: words.replace(['\n', '\r', '\0'], " "),
        }
    }

    /// Prints `taken` and holds the lock until its input ends; or prints `held` and the holder's
    /// text.
    pub fn argv(&self) -> Argv {
        script(LOCK, [&self.words])
    }
}

/// A transient systemd unit that runs one attempt at one step.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnitName(String);

impl UnitName {
    /// The unit for the `nth` attempt at a step of `run`.
    pub fn new(run: &str, step: usize, nth: usize) -> Self {
        let run: String = run
            .chars()
            .filter(|c| c.is_ascii_alphanumeric() || *c == '-')
            .collect();
        Self(format!("rmqtop-{run}-{}-{nth}", step + 1))
    }

    /// The name, without `.service`.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Runs a change in the unit and waits for its end. The unit survives the loss of its caller,
    /// and remains after it exits: `oneshot` makes the start wait for the command, and
    /// `RemainAfterExit` keeps the result. systemd 219 has all these options.
    pub fn start(&self, inner: Argv) -> Argv {
        let mut argv = Argv::new(
            "systemd-run",
            [
                "--quiet",
                &format!("--unit={}", self.0),
                // The default is the command, whose line breaks spoil the unit when systemd reloads.
                "--description=rmqtop",
                "--uid=root",
                "--service-type=oneshot",
                "--remain-after-exit",
                "--",
                "/bin/sh",
            ],
        );
        // systemd expands variables in the commands of a unit, and `$$` means one dollar
        // (systemd.service(5), "Command Lines").
        let words = script(COMMAND_OUTPUT, [&self.0, &inner.program])
            .args
            .into_iter()
            .chain(inner.args);
        argv.args.extend(words.map(|word| word.replace('$', "$$")));
        argv
    }

    /// Reports the state and output of the unit.
    pub fn state(&self) -> Argv {
        script(COMMAND_UNIT, [&self.0])
    }

    /// Removes the unit and its output, and records that its command was started.
    pub fn clear(&self) -> Argv {
        script(CLEAR_COMMAND_UNIT, [&self.0])
    }
}

/// The user who runs the commands that need root.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Rights {
    /// The user who logs in.
    #[default]
    Login,
    /// As root, through `sudo -n`, which never asks.
    Sudo,
}

impl Rights {
    /// The command, with `sudo` in front of it if these rights need that.
    pub fn of(self, argv: Argv) -> Argv {
        match self {
            Self::Login => argv,
            Self::Sudo => sudo(&["-n", "--"], argv),
        }
    }

    /// The command of `read` on a host with these containers, with `sudo` if it needs root.
    pub fn of_read(self, read: &Read, containers: &Containers) -> Argv {
        let argv = read.argv_in(containers);
        if read.wants_root() || read.asks_engine(containers) {
            self.of(argv)
        } else {
            argv
        }
    }

    /// Asks whether `argv` is allowed, without running it; `None` if there is no need to ask.
    pub fn asking(self, argv: Argv) -> Option<Argv> {
        match self {
            Self::Login => None,
            Self::Sudo => Some(sudo(&["-n", "-l", "--"], argv)),
        }
    }
}

fn sudo(options: &[&str], inner: Argv) -> Argv {
    let mut args: Vec<String> = options.iter().map(|word| (*word).to_owned()).collect();
    args.push(inner.program);
    args.extend(inner.args);
    Argv {
        program: "sudo".to_owned(),
        args,
    }
}

#[cfg(test)]
mod tests {
    use super::{HostLock, Rights, UnitName};
    use crate::broker::ctl::CtlVerb;
    use crate::change::Change;
    use crate::shell::argv::script;
    use rmqtop_model::NodeName;
    use std::time::Duration;

    fn stop() -> Change {
        Change::Ctl {
            node: NodeName::parse("rabbit@rabbit-node3").unwrap(),
            verb: CtlVerb::StopApp,
            limit: Duration::from_secs(60),
        }
    }

    #[test]
    fn a_systemd_unit_runs_the_command_unaltered() {
        let unit = UnitName::new("20261122-140231-7f3a", 0, 2);
        assert_eq!(unit.as_str(), "rmqtop-20261122-140231-7f3a-1-2");
        let argv = unit.start(stop().argv());
        let at = argv
            .args
            .iter()
            .position(|arg| arg == unit.as_str())
            .unwrap();
        assert_eq!(argv.args[at + 1], "rabbitmqctl");
        assert_eq!(argv.args[at + 2..], stop().argv().args);
        let script = script("echo \"${1%/*}\"", ["a/b"]);
        let argv = unit.start(script);
        assert_eq!(argv.args[at + 3], "echo \"$${1%/*}\"");
    }

    #[test]
    fn sudo_never_asks_and_takes_no_option_from_the_command() {
        let line = Rights::Sudo.of(stop().argv()).to_string();
        assert_eq!(
            line,
            "sudo -n -- rabbitmqctl -n rabbit@rabbit-node3 -t 60 --silent stop_app"
        );
        assert_eq!(Rights::Login.of(stop().argv()), stop().argv());
        assert_eq!(Rights::Login.asking(stop().argv()), None);
        let asked = Rights::Sudo.asking(stop().argv()).unwrap().to_string();
        assert!(asked.starts_with("sudo -n -l -- rabbitmqctl "), "{asked}");
    }

    #[test]
    fn the_text_of_a_lock_is_one_argument_on_one_line() {
        let argv = HostLock::new("a'b\n$(id)").argv();
        assert_eq!(argv.args.last().unwrap(), "a'b $(id)");
        assert_eq!(argv.args.len(), 4);
    }
}
