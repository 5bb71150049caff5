//! Owns the faults that a drill causes on a host. Each lasts as long as a systemd unit: when the
//! unit ends, for any reason, the host repairs the fault.

use super::{Argv, script};
use crate::model::name::ServiceName;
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

/// `$1` causes the fault and `$2` repairs it. The unit has a fixed name, so a second drill on the
/// same host is refused.
const BEGIN: &str = concat!(
    r#"exec systemd-run --quiet --collect --unit=rmqtop-drill "#,
    r#"--property=ExecStopPost="/bin/sh -c '$2'" /bin/sh -c "$1""#,
);
/// The unit may have ended by itself.
const END: &str = "systemctl stop rmqtop-drill 2> /dev/null; exit 0";

/// Packets are dropped before anything else sees them, and ARP too; otherwise the host would still
/// answer for the VIP. Only rmqtop uses these two tables.
const CUT: &str = concat!(
    "nft \"add table inet rmqtop_drill; ",
    "add chain inet rmqtop_drill in { type filter hook input priority -500; policy drop; }; ",
    "add chain inet rmqtop_drill out { type filter hook output priority -500; policy drop; }; ",
    "add rule inet rmqtop_drill in iif lo accept; add rule inet rmqtop_drill out oif lo accept; ",
    "add table arp rmqtop_drill; ",
    "add chain arp rmqtop_drill in { type filter hook input priority 0; policy drop; }; ",
    "add chain arp rmqtop_drill out { type filter hook output priority 0; policy drop; }\"",
);
const JOIN: &str = "nft delete table inet rmqtop_drill; nft delete table arp rmqtop_drill";

impl DrillVerb {
    pub(super) fn argv(&self) -> Argv {
        let Self::Begin {
            fault,
            services,
            lasts,
        } = self
        else {
            return script(END, []);
        };
        let services: Vec<&str> = services.iter().map(ServiceName::as_str).collect();
        let start = format!("systemctl start {}", services.join(" "));
        let (breaks, repairs) = match fault {
            DrillFault::Stops(name) => (format!("systemctl stop {name}"), start),
            DrillFault::Hangs(name) => (
                format!("systemctl kill --signal=SIGSTOP {name}"),
                format!("systemctl kill --signal=SIGCONT {name}; {start}"),
            ),
            DrillFault::CutOff => (format!("sleep 1; {CUT}"), JOIN.to_owned()),
        };
        let breaks = format!("{breaks} && exec sleep {}", lasts.as_secs());
        match fault {
            DrillFault::CutOff => {
                let needs_nft = format!("nft list tables > /dev/null && {BEGIN}");
                script(&needs_nft, [&breaks, &repairs])
            }
            DrillFault::Stops(_) | DrillFault::Hangs(_) => script(BEGIN, [&breaks, &repairs]),
        }
    }
}
