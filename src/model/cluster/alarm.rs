//! Owns alarms: which member blocks publishers, and which resource is short. There are two sources:
//! each member's statistics, and the health check that any node answers for the whole cluster. The
//! check knows at once what the statistics of a newly started member do not show yet, and what they
//! never show if their collection is disabled.

use super::releases::Feature;
use crate::collections::Ordered;
use crate::model::{Model, freshness_limit};
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::readings::source::SourceKind;
use crate::text::{Shown, values};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// The resource that is running out.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AlarmResource {
    /// Memory is above the watermark.
    Memory,
    /// Free disk space is below the limit.
    Disk,
    /// Any other, by the broker's name for it, such as `file descriptors` until 3.x.
    Other(Shown),
}

impl AlarmResource {
    /// Parses the broker's name for it (`resource` of `/api/health/checks/alarms`).
    pub fn from_word(word: &str) -> Self {
        match word {
            "memory" => Self::Memory,
            "disk" | "disk space" | "disk_space" => Self::Disk,
            other => Self::Other(Shown::new(other)),
        }
    }
}

impl fmt::Display for AlarmResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Memory => "memory",
            Self::Disk => "disk",
            Self::Other(word) => word.as_str(),
        })
    }
}

impl AlarmResource {
    /// Whether a configurable limit triggers this resource's alarm.
    pub fn has_limit(&self) -> bool {
        matches!(self, Self::Memory | Self::Disk)
    }
}

/// The limit at which a node raises an alarm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum AlarmLimit {
    /// The memory that the node may use, as a share of the host's: 1 to 100 percent.
    Memory(u8),
    /// The bytes that must stay free on its disk.
    Disk(u64),
}

/// The units of `rabbitmqctl set_disk_free_limit`, the largest first.
const UNITS: [(&str, u64); 8] = [
    ("TB", 1_000_000_000_000),
    ("GB", 1_000_000_000),
    ("MB", 1_000_000),
    ("kB", 1_000),
    ("TiB", 1 << 40),
    ("GiB", 1 << 30),
    ("MiB", 1 << 20),
    ("KiB", 1 << 10),
];

impl AlarmLimit {
    /// The resource that it limits.
    pub fn resource(self) -> AlarmResource {
        match self {
            Self::Memory(_) => AlarmResource::Memory,
            Self::Disk(_) => AlarmResource::Disk,
        }
    }

    /// The limit's value alone: `60`, `500MB`.
    pub fn size(self) -> String {
        match self {
            Self::Memory(percent) => percent.to_string(),
            Self::Disk(bytes) => {
                let mut units = UNITS.iter();
                let whole = units.find(|(_, size)| bytes >= *size && bytes.is_multiple_of(*size));
                whole.map_or_else(
                    || bytes.to_string(),
                    |(unit, size)| format!("{}{unit}", bytes / size),
                )
            }
        }
    }
}

impl fmt::Display for AlarmLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.resource(), self.size())
    }
}

impl FromStr for AlarmLimit {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let memory = |text: &str| {
            let percent = text.strip_suffix('%').unwrap_or(text).parse().ok()?;
            (1..=100)
                .contains(&percent)
                .then_some(Self::Memory(percent))
        };

        let limit = match text
            .split_once('=')
            .map(|(key, value)| (key.trim(), value.trim()))
        {
            Some(("memory", value)) => memory(value),
            Some(("disk", value)) => values::size(value).ok().map(Self::Disk),
            _ => None,
        };
        limit.ok_or_else(|| {
            let text = text.escape_debug();
            format!("`{text}` is neither memory=PERCENT (1 to 100) nor disk=SIZE (such as 200MB)")
        })
    }
}

impl TryFrom<String> for AlarmLimit {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<AlarmLimit> for String {
    fn from(limit: AlarmLimit) -> Self {
        limit.to_string()
    }
}

/// An alarm in force. It blocks publishers on every node, not only on its own (RabbitMQ
/// documentation, "Memory and Disk Alarms").
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Alarm {
    /// The member that raised it.
    pub node: NodeName,
    /// The resource that is short there.
    pub resource: AlarmResource,
}

impl Model {
    /// How many connections to the brokers HAProxy on `host` counts as aborted.
    pub fn aborted(&self, host: &HostName, now: Moment) -> Option<u64> {
        let (entry, report) = (self.inventory.host(host)?, self.balancer(host, now)?);
        let backends = self.broker_backends(entry, report).into_iter();
        backends
            .flat_map(|it| &it.servers)
            .map(|server| server.aborted)
            .sum()
    }

    /// Remembers the count of aborted connections when an alarm begins, and forgets it when it ends.
    pub(crate) fn note_aborted(&mut self, host: &HostName, now: Moment) {
        if !self.alarms(now).iter().any(|it| it.resource.has_limit()) {
            self.aborted_before_alarm.clear();
        } else if let Some(aborted) = self.aborted(host, now) {
            let before = self
                .aborted_before_alarm
                .entry(host.clone())
                .or_insert(aborted);
            // A reload resets the count.
            *before = aborted.min(*before);
        }
    }

    /// Every alarm known to be in force, in the order of the members' names. An empty list does not
    /// prove that all is well: see `no_alarm`.
    pub fn alarms(&self, now: Moment) -> Vec<Alarm> {
        let mut found: Vec<Alarm> = self.checked_alarms(now).unwrap_or_default().to_vec();
        let has_flag = |name: &NodeName| {
            let stats = self
                .current_row(name, now)
                .and_then(|row| row.stats.as_ref());
            stats.is_some_and(|it| [it.memory_alarm, it.disk_alarm].contains(&Some(true)))
        };
        // Rare statistics still show an alarm that has ended.
        let are_outdated = self.statistics_delay() > 0 && self.checked_alarms(now).is_some();
        for name in self
            .members()
            .into_iter()
            .filter(|_| !are_outdated)
            .filter(has_flag)
        {
            let view = self.node(&name, now);
            let Some(stats) = view.stats else { continue };
            let raised = [
                (AlarmResource::Memory, stats.memory_alarm),
                (AlarmResource::Disk, stats.disk_alarm),
            ];
            found.extend(
                raised
                    .into_iter()
                    .filter(|(_, alarm)| *alarm == Some(true))
                    .map(|(resource, _)| Alarm {
                        node: view.name.clone(),
                        resource,
                    }),
            );
        }
        found.order();
        found.dedup();
        found
    }

    /// The resources for which `node` has raised an alarm.
    pub fn alarms_on(&self, node: &NodeName, now: Moment) -> Vec<AlarmResource> {
        let own = self.alarms(now).into_iter().filter(|it| it.node == *node);
        own.map(|it| it.resource).collect()
    }

    /// A limit that would end a memory alarm for a while: 60 percent (the default is 40), and 80
    /// from 4.0 on (the default is 60). `None` for other alarms: how full a disk may get must not
    /// be guessed.
    pub fn relief(&self, alarm: &Alarm, now: Moment) -> Option<AlarmLimit> {
        let version = self.capability(now).version?;
        let percent = if version.has(Feature::HigherWatermark) {
            80
        } else {
            60
        };
        (alarm.resource == AlarmResource::Memory).then_some(AlarmLimit::Memory(percent))
    }

    /// For how long at most any present alarm has lasted, if the cluster was seen without one.
    pub fn longest_alarm_age(&self, now: Moment) -> Option<Duration> {
        self.alarm_free_at.map(|at| now.since(at))
    }

    pub(crate) fn note_alarm_check(&mut self, at: Moment) {
        if self.checked_alarms(at) == Some(&[]) {
            self.alarm_free_at = self.alarm_check.asked_at();
        }
    }

    /// The result of the check for the whole cluster, if current; empty if there is no alarm
    /// anywhere.
    pub fn checked_alarms(&self, now: Moment) -> Option<&[Alarm]> {
        let limit = freshness_limit(SourceKind::Alarms);
        self.alarm_check.current(now, limit).map(Vec::as_slice)
    }
}

#[cfg(test)]
mod tests {
    use super::AlarmLimit;
    use rstest::rstest;

    #[rstest]
    #[case("memory=60", AlarmLimit::Memory(60), "memory=60")]
    #[case("memory=75%", AlarmLimit::Memory(75), "memory=75")]
    #[case("disk=200MB", AlarmLimit::Disk(200_000_000), "disk=200MB")]
    #[case("disk=1.5", AlarmLimit::Disk(0), "")]
    #[case("disk=1 gib", AlarmLimit::Disk(1 << 30), "disk=1GiB")]
    #[case("disk=12345", AlarmLimit::Disk(12_345), "disk=12345")]
    #[case("memory=0", AlarmLimit::Memory(0), "")]
    #[case("memory=0.6", AlarmLimit::Memory(0), "")]
    #[case("disk=MB", AlarmLimit::Disk(0), "")]
    #[case("disk=99999999TB", AlarmLimit::Disk(0), "")]
    fn alarm_limits_are_parsed_and_formatted(
        #[case] text: &str,
        #[case] limit: AlarmLimit,
        #[case] written: &str,
    ) {
        let read = text.parse::<AlarmLimit>();
        if written.is_empty() {
            assert!(read.is_err(), "{read:?}");
        } else {
            assert_eq!(read, Ok(limit));
            assert_eq!(limit.to_string(), written);
        }
    }
}
