//! The kinds of faults of a failed or waiting start, by what they mean for the cluster. `catalogue` has their texts.

use super::catalogue::LogText;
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

impl StartFault {
    /// The fault in these lines, and the line that shows it; `None` without lines.
    pub fn read(lines: &[Shown]) -> Option<(Self, &Shown)> {
        match LogText::of_start(lines) {
            Some(found) => Some((found.text.fault(), found.line)),
            None => Some((Self::Other, lines.last()?)),
        }
    }

    /// The node that was rejected for its cookie, according to a line.
    pub fn turned_away(line: &Shown) -> Option<&str> {
        let node = line.raw().split('\'').find(|word| word.contains('@'));
        node.filter(|_| LogText::OtherCookie.is_in(line.raw()))
    }

    /// Whether it continues by itself once others are running.
    pub fn waits(self) -> bool {
        matches!(self, Self::Tables | Self::Leader)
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
