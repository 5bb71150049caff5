//! Owns the `systemctl` commands for a host's services, and the script that reads their state.

use crate::shell::argv::{self, Argv};
use rmqtop_model::{ServiceName, ServiceNames};
use rmqtop_scripts::change::{RELOAD_HAPROXY, RESTART_BY_FORCE, START_ANEW, STOP_OR_KILL};
use rmqtop_scripts::read::UNIT_STATES;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A `systemctl` command for a service of a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ServiceVerb {
    /// Stops it: first the RabbitMQ application, then the Erlang VM.
    Stop,
    /// Starts it, and waits until it has booted.
    Start,
    /// Resets its start counter and starts it. A service that crashed repeatedly may have reached
    /// systemd's start limit, whatever its state is now (systemctl(1), `reset-failed`).
    StartAnew,
    /// Starts it without waiting.
    StartNoBlock,
    /// Asks it to stop, and kills every process of its control group after `KILL_AFTER`. systemd
    /// does not restart a service that it was asked to stop.
    Kill,
    /// Clears its `failed` state and its start counter, so that it can be started again
    /// (systemctl(1), `reset-failed`).
    ResetFailed,
    /// Stops it and starts it.
    Restart,
    /// Kills its processes and starts it. One that hangs would hold a restart up for 90 seconds.
    RestartByForce,
    /// Reloads its configuration.
    Reload,
    /// Makes it start at boot.
    Enable,
    /// Reloads a HAProxy that runs outside this service.
    ReloadProcess,
}

/// How long a hanging service has to stop before it is killed.
pub const KILL_AFTER: Duration = Duration::from_secs(30);

impl ServiceVerb {
    pub(crate) fn argv(self, name: &ServiceName) -> Argv {
        let name = name.as_str();
        match self {
            Self::Stop => Argv::new("systemctl", ["stop", name]),
            Self::Start => Argv::new("systemctl", ["start", name]),
            Self::StartAnew => Argv::new("sh", ["-c", START_ANEW, "rmqtop", name]),
            Self::StartNoBlock => Argv::new("systemctl", ["start", "--no-block", name]),
            Self::Kill => {
                let seconds = KILL_AFTER.as_secs().to_string();
                Argv::new("sh", ["-c", STOP_OR_KILL, "rmqtop", name, &seconds])
            }
            Self::ResetFailed => Argv::new("systemctl", ["reset-failed", name]),
            Self::Restart => Argv::new("systemctl", ["restart", name]),
            Self::RestartByForce => Argv::new("sh", ["-c", RESTART_BY_FORCE, "rmqtop", name]),
            Self::Reload => Argv::new("systemctl", ["reload", name]),
            Self::ReloadProcess => argv::script(RELOAD_HAPROXY, [name]),
            Self::Enable => Argv::new("systemctl", ["enable", name]),
        }
    }
}

/// Asks for the state of the broker and of HAProxy, in this order, and what listens on their host.
pub(crate) fn states(of: &ServiceNames) -> Argv {
    let [broker, haproxy] = [&of.broker, &of.haproxy].map(ServiceName::as_str);
    Argv::new("sh", ["-c", UNIT_STATES, "rmqtop", broker, haproxy])
}
