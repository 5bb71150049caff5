//! Owns the faults that a broker's log reports about a failed or waiting start, recognised by the
//! messages of RabbitMQ and Erlang. Sources: `rabbit_prelaunch_dist`, `rabbit_mnesia`,
//! `rabbit_khepri`, `rabbit_table` and Erlang's `dist_util`, releases 3.10 to 4.3.

use crate::text::Shown;

/// Why a start fails or waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum StartFault {
    /// No running member lists it: the cluster has forgotten it, or the others have started blank.
    Forgotten,
    /// Its Erlang cookie is different.
    Cookie,
    /// Its disk is full.
    DiskFull,
    /// An Erlang VM with its name is already running.
    NameTaken,
    /// Another program uses one of its ports.
    PortTaken,
    /// Its release or feature flags do not match the cluster's.
    Release,
    /// Its configuration is invalid.
    Config,
    /// It waits for members that stopped after it (Mnesia).
    Tables,
    /// It waits for a majority to elect a leader (Khepri).
    Leader,
    /// Something else.
    Other,
    /// The cluster uses a feature that its release denies.
    Deprecated,
    /// Its Erlang speaks another version of Mnesia's protocol than that of the others.
    Protocol,
}

/// Messages of each kind, in lower case. The most serious come first: a node with a wrong cookie
/// also waits for its peers.
const SIGNS: [(&str, StartFault); 26] = [
    // The broker reports this as `inconsistent_cluster` too.
    ("mnesia protocol negotiation failed", StartFault::Protocol),
    ("inconsistent_cluster", StartFault::Forgotten),
    ("thinks it's clustered with", StartFault::Forgotten),
    ("invalid challenge", StartFault::Cookie),
    ("challenge reply", StartFault::Cookie),
    ("authentication failed", StartFault::Cookie),
    ("enospc", StartFault::DiskFull),
    ("no space left", StartFault::DiskFull),
    ("duplicate_node_name", StartFault::NameTaken),
    ("already running on", StartFault::NameTaken),
    ("seems to be in use by another", StartFault::NameTaken),
    ("eaddrinuse", StartFault::PortTaken),
    ("dist_port_already_used", StartFault::PortTaken),
    ("address already in use", StartFault::PortTaken),
    ("incompatible_feature_flags", StartFault::Release),
    ("deprecated_features", StartFault::Deprecated),
    ("schema_integrity_check_failed", StartFault::Release),
    ("feature flags", StartFault::Release),
    ("failed_to_prepare_configuration", StartFault::Config),
    ("failed to prepare configuration", StartFault::Config),
    ("error generating configuration", StartFault::Config),
    ("error while waiting for mnesia", StartFault::Tables),
    ("waiting for mnesia tables", StartFault::Tables),
    ("timeout_waiting_for_tables", StartFault::Tables),
    ("leader", StartFault::Leader),
    ("khepri", StartFault::Leader),
];

impl StartFault {
    /// The fault in these lines, and the line that shows it; `None` without lines.
    pub fn read(lines: &[Shown]) -> Option<(Self, &Shown)> {
        for (sign, fault) in SIGNS {
            let has = |line: &&Shown| line.raw().to_lowercase().contains(sign);
            if let Some(line) = lines.iter().rev().find(has) {
                return Some((fault, line));
            }
        }
        Some((Self::Other, lines.last()?))
    }

    /// The node that was rejected for its cookie, according to a line.
    pub fn turned_away(line: &Shown) -> Option<&str> {
        let words = line.raw();
        let is_cookie = |(sign, fault): &(&str, Self)| {
            *fault == Self::Cookie && words.to_lowercase().contains(sign)
        };
        SIGNS.iter().find(|sign| is_cookie(sign))?;
        words.split('\'').find(|word| word.contains('@'))
    }

    /// Whether it continues by itself once others are running.
    pub fn waits(self) -> bool {
        matches!(self, Self::Tables | Self::Leader)
    }

    /// The fault as text.
    pub fn words(self) -> &'static str {
        match self {
            Self::Forgotten => "the other members no longer count it as a member",
            Self::Cookie => "its Erlang cookie differs from that of the others",
            Self::DiskFull => "its disk is full",
            Self::NameTaken => "an Erlang VM with the same name is already running",
            Self::PortTaken => "another program uses one of its ports",
            Self::Release => "its release or feature flags do not match those of the cluster",
            Self::Config => "its configuration is invalid",
            Self::Tables => "it waits for members that stopped after it",
            Self::Leader => "it waits for a majority of the members to elect a leader",
            Self::Deprecated => {
                "the cluster uses a feature that its release denies, such as mirrored queues"
            }
            Self::Protocol => {
                "its Erlang speaks another version of Mnesia's protocol than that of the others"
            }
            Self::Other => "its log has an error",
        }
    }

    /// The manual fix, if no runbook handles the fault.
    pub fn advice(self) -> &'static str {
        match self {
            Self::Forgotten => {
                "if the running members have the cluster's data, rejoin makes it a member again; its queue \
                 replicas are lost"
            }
            Self::Cookie => "stop it, then give it the cookie of the others",
            Self::DiskFull => {
                "free space on the disk of its data, but delete nothing in that folder"
            }
            Self::NameTaken => "stop the other Erlang VM with that name: `rabbitmqctl shutdown`",
            Self::PortTaken => "stop the program that uses the port; `ss -ltnp` shows it",
            Self::Release => "install the release of the other members",
            Self::Config => {
                "correct the setting that its log names, in rabbitmq.conf or advanced.config"
            }
            Self::Tables | Self::Leader => {
                "start the other members; it continues once they are running"
            }
            Self::Deprecated => {
                "stop using the feature that its log names; clear policies with `ha-mode`"
            }
            Self::Protocol => "install the Erlang release of the other members, and keep its data",
            Self::Other => "read the end of its log",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::StartFault;
    use crate::text::Shown;
    use rstest::rstest;

    #[rstest]
    #[case(
        "{error,{inconsistent_cluster,\"Node 'rabbit@b' thinks it's clustered with node 'rabbit@a', but 'rabbit@a' disagrees\"}}",
        StartFault::Forgotten
    )]
    #[case(
        "** Connection attempt from node 'rabbit@c' rejected. Invalid challenge reply. **",
        StartFault::Cookie
    )]
    #[case("{error,{file_error,\"LATEST.LOG\",enospc}}", StartFault::DiskFull)]
    #[case(
        "ERROR: node with name \"rabbit\" is already running on host \"b\"",
        StartFault::NameTaken
    )]
    #[case(
        "Failed to start Ranch listener for port 5672: eaddrinuse",
        StartFault::PortTaken
    )]
    #[case(
        "Error while waiting for Mnesia tables: {timeout_waiting_for_tables,['rabbit@a']}",
        StartFault::Tables
    )]
    #[case(
        "Waiting for Khepri leader for 30000 ms, 9 retries left",
        StartFault::Leader
    )]
    #[case("BOOT FAILED", StartFault::Other)]
    fn a_fault_is_recognised_by_its_message(#[case] line: &str, #[case] fault: StartFault) {
        let lines = [Shown::new(line)];
        assert_eq!(StartFault::read(&lines), Some((fault, &lines[0])));
    }

    #[test]
    fn wrong_cookie_takes_priority_over_the_wait_it_causes() {
        let lines = [
            Shown::new(
                "** Connection attempt from node 'rabbit@c' rejected. Invalid challenge reply. **",
            ),
            Shown::new("Waiting for Khepri leader for 30000 ms, 3 retries left"),
        ];
        let read = StartFault::read(&lines).map(|(fault, _)| fault);
        assert_eq!(read, Some(StartFault::Cookie));
        assert_eq!(StartFault::read(&[]), None);
    }
}
