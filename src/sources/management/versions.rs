//! Owns the memory of the members' versions. Before 4.2.4 a node's row has its version only in the list
//! of its applications, which is ten times as long as all the rest. A version changes only with a restart,
//! so that list is requested only for a member whose start is new.

use rmqtop_model::{IntoTree, NodeName, NodeRow, Version};
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// An uptime lags by up to one interval of the broker's statistics, five seconds by default.
const LAG: Duration = Duration::from_secs(10);

/// What one node last reported about each running member.
#[derive(Debug, Default)]
pub(super) struct Versions(Mutex<Option<BTreeMap<NodeName, Life>>>);

#[derive(Debug)]
struct Life {
    version: Version,
    uptime: Duration,
    seen_at: Instant,
}

impl Versions {
    fn known(&self) -> MutexGuard<'_, Option<BTreeMap<NodeName, Life>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the applications must be listed.
    pub(super) fn is_new(&self) -> bool {
        self.known().is_none()
    }

    /// Remembers rows that were requested with their applications.
    pub(super) fn learn(&self, rows: &[NodeRow]) {
        let lives = rows.iter().filter_map(|row| {
            let stats = row.stats.as_ref()?;
            let life = Life {
                version: stats.version.clone()?,
                uptime: Duration::from_millis(stats.uptime_ms?),
                seen_at: Instant::now(),
            };
            Some((row.name.clone(), life))
        });
        *self.known() = Some(lives.into_map());
    }

    /// Adds the versions that rows lack. Returns `false` if one is unknown, or its member may have restarted.
    pub(super) fn fill_in(&self, rows: &mut [NodeRow]) -> bool {
        let mut known = self.known();
        let is_complete = rows.iter_mut().all(|NodeRow { name, stats, .. }| {
            let Some(stats) = stats.as_mut().filter(|it| it.version.is_none()) else {
                return true;
            };
            let uptime = stats.uptime_ms.map(Duration::from_millis);
            let life = known.as_ref().and_then(|known| known.get(name));
            let same = life.filter(|life| {
                let least = life.uptime + life.seen_at.elapsed().saturating_sub(LAG);
                uptime >= Some(least)
            });
            stats.version = same.map(|life| life.version.clone());
            same.is_some()
        });
        // A slow node may have no time for two requests, so the next poll starts with the long one.
        known.take_if(|_| !is_complete);
        is_complete
    }
}

#[cfg(test)]
mod tests {
    use super::Versions;
    use rmqtop_model::{NodeName, NodeRow, NodeStats, Version};
    use rstest::rstest;
    use std::time::Duration;

    fn row(uptime_s: u64, version: Option<&str>) -> NodeRow {
        NodeRow {
            name: NodeName::parse("rabbit@h").unwrap(),
            node_type: None,
            running: Some(true),
            being_drained: None,
            partitions: Vec::new(),
            stats: Some(NodeStats {
                uptime_ms: Some(uptime_s * 1000),
                version: version.map(Version::parse),
                ..NodeStats::default()
            }),
        }
    }

    #[test]
    fn a_version_that_the_applications_lacked_is_requested_again() {
        let versions = Versions::default();
        versions.learn(&[row(100, None)]);
        assert!(!versions.fill_in(&mut [row(105, None)]));
        assert!(versions.is_new());
    }

    #[rstest]
    #[case::statistics_lag(5, 100, true)]
    #[case::much_later(3600, 3695, true)]
    #[case::restarted(30, 8, false)]
    #[case::restarted_during_a_pause(3600, 3000, false)]
    #[tokio::test(start_paused = true)]
    async fn a_version_is_remembered_until_a_restart(
        #[case] seconds: u64,
        #[case] uptime_s: u64,
        #[case] is_same: bool,
    ) {
        let versions = Versions::default();
        versions.learn(&[row(100, Some("3.10.8"))]);
        tokio::time::advance(Duration::from_secs(seconds)).await;
        let mut rows = [row(uptime_s, None)];
        assert_eq!(versions.fill_in(&mut rows), is_same);
        assert_eq!(versions.is_new(), !is_same);
        assert_eq!(rows, [row(uptime_s, is_same.then_some("3.10.8"))]);
    }
}
