//! Owns what a host reports about itself: its load, memory, disks and clock, the versions of its
//! programs, and which services start with it.

use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::readings::source::{Payload, SourceKind};
use crate::readings::spec::Script;
use crate::text::Shown;
use jiff::Timestamp;
use rmqtop_scripts::read::MACHINE;
use serde::{Deserialize, Serialize};
use std::time::Duration;

pub(crate) const SCRIPT: Script = Script {
    text: MACHINE,
    read: |text| read(text).map(Payload::Machine),
};

/// A host's report about itself. Missing values are `None`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct MachineReport {
    /// Its clock, in whole seconds.
    pub clock: Option<Timestamp>,
    /// The kernel's boot id, which changes with every boot.
    pub boot: Option<Shown>,
    /// The time since the host booted.
    pub uptime: Option<Duration>,
    /// The one-minute load average.
    pub load: Option<f64>,
    /// Processors.
    pub processors: Option<u64>,
    /// Memory, in bytes.
    pub memory: Option<Space>,
    /// The file systems of the system, the node's data and the logs.
    pub disks: Vec<(Shown, Space)>,
    /// Services, and whether each starts with the host: `enabled`, `disabled`, `masked`, …
    pub starts: Vec<(Shown, Shown)>,
    /// Programs with their versions.
    pub versions: Vec<(Shown, Shown)>,
}

/// A size in bytes, and what is left of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Space {
    /// The total size.
    pub size: u64,
    /// The free space.
    pub free: u64,
}

/// The difference between two clocks that network delay can explain, in seconds.
pub const CLOCK_SLACK: u64 = 2;

impl Model {
    /// What a host reports about itself, if current.
    pub fn machine(&self, host: &HostName, now: Moment) -> Option<&MachineReport> {
        Self::current(&self.machines, host, SourceKind::Machine, now)
    }

    /// How many seconds the host's clock is ahead of ours.
    pub fn clock_ahead(&self, host: &HostName, now: Moment) -> Option<i64> {
        let seen = self.machines.get(host)?.seen_at()?;
        Some(self.machine(host, now)?.clock?.as_second() - seen.wall.as_second())
    }
}

impl MachineReport {
    /// Services that will not run after a restart of the host.
    pub fn not_started(&self) -> impl Iterator<Item = &Shown> {
        let is_off = |word: &Shown| matches!(word.as_str(), "disabled" | "masked");
        let off = self.starts.iter().filter(move |(_, word)| is_off(word));
        off.map(|(unit, _)| unit)
    }

    /// The disk with the smallest share left.
    pub fn fullest(&self) -> Option<&(Shown, Space)> {
        let left = |space: &Space| space.free.saturating_mul(1000) / space.size.max(1);
        self.disks.iter().min_by_key(|(_, space)| left(space))
    }
}

/// `None` if the output has no end.
fn read(text: &str) -> Option<MachineReport> {
    let mut report = MachineReport::default();
    let mut is_whole = false;
    for line in text.lines() {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        let mut parts = rest.splitn(3, ' ');
        let mut part = || parts.next().filter(|part| !part.is_empty());
        match word {
            "clock" => report.clock = Timestamp::from_second(rest.parse().ok()?).ok(),
            "boot" => report.boot = part().map(Shown::new),
            "uptime" => report.uptime = rest.parse().ok().map(Duration::from_secs),
            "load" => {
                report.load = part().and_then(|it| it.parse().ok());
                report.processors = part().and_then(|it| it.parse().ok());
            }
            "memory" => report.memory = space(part(), part()),
            "disk" => {
                let space = space(part(), part());
                report.disks.extend(part().map(Shown::new).zip(space));
            }
            "start" => {
                let unit = part().map(Shown::new);
                report.starts.extend(unit.zip(part().map(Shown::new)));
            }
            "version" => {
                let (program, version) = rest.split_once(' ').unwrap_or((rest, ""));
                if !version.is_empty() {
                    let pair = (Shown::new(program), Shown::new(version));
                    report.versions.push(pair);
                }
            }
            "end" => is_whole = true,
            _ => {}
        }
    }
    is_whole.then_some(report)
}

/// Parses two sizes given in units of 1024 bytes.
fn space(size: Option<&str>, free: Option<&str>) -> Option<Space> {
    let bytes = |figure: Option<&str>| Some(figure?.parse::<u64>().ok()?.saturating_mul(1024));
    Some(Space {
        size: bytes(size)?,
        free: bytes(free)?,
    })
}

#[cfg(test)]
mod tests {
    use super::{Space, read};
    use crate::text::Shown;
    use rmqtop_scripts::read::MACHINE;
    use std::process::Command;

    /// The answer is from a Debian host where `HAProxy` is installed but disabled.
    #[test]
    fn parses_every_fact_and_rejects_truncated_output() {
        let text = "clock 1766080000\nboot 0f2d\nuptime 86400\nload 0.15 2\nmemory 2000 500\n\
            disk 1000 250 /\ndisk 4000 4000 /var/lib/rabbitmq\n\
            start rabbitmq-server enabled\nstart haproxy disabled\nstart keepalived \n\
            version system Debian GNU/Linux 12 (bookworm)\nversion haproxy 2.6.12-1\nend\n";
        let report = read(text).unwrap();
        let memory = Space {
            size: 2_048_000,
            free: 512_000,
        };
        assert_eq!(report.memory, Some(memory));
        assert_eq!(report.processors, Some(2));
        assert_eq!(report.boot, Some(Shown::new("0f2d")));
        assert_eq!(report.fullest().unwrap().0.as_str(), "/");
        let off: Vec<&str> = report.not_started().map(Shown::as_str).collect();
        assert_eq!(off, ["haproxy"]);
        assert_eq!(
            report.versions[0].1.as_str(),
            "Debian GNU/Linux 12 (bookworm)"
        );
        assert_eq!(read(text.trim_end_matches("end\n")), None);
    }

    #[test]
    fn script_works_on_this_machine() {
        let services = ["sh", "", "rabbitmq-server", "", "haproxy", "keepalived"];
        let output = Command::new("sh")
            .args(["-c", MACHINE])
            .args(services)
            .output();
        let text = String::from_utf8(output.unwrap().stdout).unwrap();
        let report = read(&text).unwrap();
        assert!(report.clock.is_some() && report.memory.is_some(), "{text}");
        assert!(report.boot.is_some(), "{text}");
        assert!(!report.disks.is_empty(), "{text}");
    }
}
