//! What a host's kernel knows about a broker that answers late: whether it still sends data, and what it
//! waits for. It tells a slow member from a frozen one.

use crate::readings::source::{Payload, SourceKind};
use crate::readings::spec::{Cost, Demand, Script, SourceSpec};
use crate::readings::usual::{SSH, secs};
use rmqtop_scripts::read::LOAD;
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[rustfmt::skip]
pub(crate) const ROW: SourceSpec = SourceSpec {
    kind: SourceKind::Load, demand: Demand::Looking, cost: Cost::Little,
    interval: secs(30), fresh: secs(60), silence: None,
    script: Some(Script { text: LOAD, read: |text| LoadReport::parse(text).map(Payload::Load) }),
    keep: |known, seen| seen.keep(&mut known.loads, Payload::try_as_load),
    ..SSH
};

/// Half of `HUNG`: data that is this recent was sent while the broker's API was silent.
const JUST_NOW: Duration = secs(5);

/// What a process can wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum Bottleneck {
    Cpu,
    Memory,
    Io,
}

/// The load of one broker and its host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct LoadReport {
    /// The one-minute load average, and the number of processors.
    pub average: Option<(f64, u32)>,
    /// The percentage of recent time that was spent waiting, if the kernel counts that.
    pub waits: Vec<(Bottleneck, u32)>,
    /// The CPU limit of its service, in percent of one processor.
    pub quota: Option<u64>,
    /// The time since it last sent data to a client or a peer.
    idle_for: Option<Duration>,
    /// Whether its own service spent most of the last ten seconds waiting for a CPU.
    is_starved: bool,
}

impl LoadReport {
    fn parse(text: &str) -> Option<Self> {
        let mut report = Self::default();
        for line in text.trim_end().strip_suffix("end")?.lines() {
            match line.split(' ').collect::<Vec<_>>().as_slice() {
                ["load", average, processors] => {
                    report.average = average.parse().ok().zip(processors.parse().ok());
                }
                ["waits", what, share] => report
                    .waits
                    .extend(what.parse().ok().zip(share.parse().ok())),
                ["quota", time, period] => {
                    let limit: Option<(u64, u64)> = time.parse().ok().zip(period.parse().ok());
                    report.quota = limit
                        .and_then(|(time, period)| time.saturating_mul(100).checked_div(period));
                }
                ["sent", millis] => {
                    report.idle_for = millis.parse().ok().map(Duration::from_millis);
                }
                ["starved"] => report.is_starved = true,
                _ => {}
            }
        }
        Some(report)
    }

    /// Whether the broker has just sent data or waited for a CPU. A frozen one does neither.
    pub fn is_working(&self) -> bool {
        self.is_starved || self.idle_for.is_some_and(|idle| idle < JUST_NOW)
    }

    /// What the broker waits for, if anything stands out.
    pub fn bottleneck(&self) -> Option<Bottleneck> {
        let longest = self.waits.iter().max_by_key(|(_, share)| *share);
        if let Some(&(what, share)) = longest {
            return (share >= 50).then_some(what);
        }
        let is_crowded = self
            .average
            .is_some_and(|(load, processors)| load >= f64::from(processors) * 2.0);
        (is_crowded || self.quota.is_some_and(|percent| percent < 100)).then_some(Bottleneck::Cpu)
    }
}

#[cfg(test)]
mod tests {
    use super::{Bottleneck, LoadReport};
    use rstest::rstest;

    #[rstest]
    #[case(
        "load 0.4 2\nwaits cpu 91\nwaits io 3\nquota 5000 100000\nsent 40\nend\n",
        true,
        Some(Bottleneck::Cpu)
    )]
    #[case(
        "load 9.0 2\nwaits cpu 2\nwaits io 80\nquota max 100000\nsent 0\nend\n",
        true,
        Some(Bottleneck::Io)
    )]
    #[case("load 0.1 2\nwaits cpu 0\nsent 10400\nend\n", false, None)]
    #[case("waits cpu 99\nstarved\nsent 9000\nend\n", true, Some(Bottleneck::Cpu))]
    #[case("load 11.5 2\nend\n", false, Some(Bottleneck::Cpu))]
    fn a_report_says_whether_the_broker_works_and_what_it_lacks(
        #[case] text: &str,
        #[case] sends: bool,
        #[case] lacks: Option<Bottleneck>,
    ) {
        let report = LoadReport::parse(text).unwrap();
        assert_eq!((report.is_working(), report.bottleneck()), (sends, lacks));
    }
}
