//! Owns the faults that a drill causes on a host. Each lasts as long as a systemd unit: when the
//! unit ends, for any reason, the host repairs the fault.

use crate::shell::argv::{Argv, script};
use rmqtop_model::ServiceName;
use rmqtop_scripts::change::{DRILL_BEGIN, DRILL_END};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The beginning of a fault, or its end.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DrillVerb {
    /// Starts the fault.
    Begin {
        /// What fails.
        fault: DrillFault,
        /// The services that run again afterwards.
        services: Vec<ServiceName>,
        /// The maximum duration.
        lasts: Duration,
    },
    /// Ends the fault.
    End,
}

/// What fails.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DrillFault {
    /// This service is stopped.
    Stops(ServiceName),
    /// The processes of this service are frozen.
    Hangs(ServiceName),
    /// The host neither sends nor receives anything. It begins a second later, so that the command
    /// can still return.
    CutOff,
}

impl DrillVerb {
    pub(crate) fn argv(&self) -> Argv {
        let Self::Begin {
            fault,
            services,
            lasts,
        } = self
        else {
            return script(DRILL_END, []);
        };
        let seconds = lasts.as_secs().to_string();
        let mut argv = match fault {
            DrillFault::Stops(name) => script(DRILL_BEGIN, ["stop", &seconds, name.as_str()]),
            DrillFault::Hangs(name) => script(DRILL_BEGIN, ["freeze", &seconds, name.as_str()]),
            DrillFault::CutOff => return script(DRILL_BEGIN, ["cut-off", &seconds]),
        };
        argv.args
            .extend(services.iter().map(ServiceName::to_string));
        argv
    }
}
