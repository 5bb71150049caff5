//! Owns what this version and metadata store can do, with the reason if they cannot. Sources:
//! RabbitMQ release notes 3.13, 4.0, 4.1, 4.3 and the clustering guide.

use super::broker::{MetadataStore, Version};
use super::releases::Feature;
use crate::model::{self, Model};
use crate::moment::Moment;
use crate::readings::reading::Reading;
use crate::readings::source::SourceKind;

/// The capabilities of the whole cluster: its lowest version and its metadata store.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Capability {
    /// The lowest version among the answering members.
    pub version: Option<Version>,
    /// Mnesia or Khepri.
    pub store: Option<MetadataStore>,
}

impl Capability {
    /// Derives the store if the version alone decides it: Khepri exists from 3.13, and Mnesia ended with
    /// 4.2. Without a version, a missing feature flag says nothing: old releases do not have it yet, and
    /// new ones no longer have it.
    pub fn new(version: Option<Version>, khepri_enabled: Option<Option<bool>>) -> Self {
        let version = version.filter(Version::is_release);
        let store = match version.as_ref().map(Version::series) {
            Some(series) if !Feature::Khepri.is_in(series) => Some(MetadataStore::Mnesia),
            Some(series) if !Feature::Mnesia.is_in(series) => Some(MetadataStore::Khepri),
            series => match khepri_enabled {
                Some(Some(true)) => Some(MetadataStore::Khepri),
                Some(Some(false)) => Some(MetadataStore::Mnesia),
                Some(None) => series.map(|_| MetadataStore::Mnesia),
                None => None,
            },
        };
        Self { version, store }
    }

    /// Whether stopping a member requires that a majority remains: Khepri is a Raft store.
    pub fn needs_majority(&self) -> Option<bool> {
        self.store.map(|store| store == MetadataStore::Khepri)
    }

    /// Whether classic queues can still be mirrored (removed in 4.0).
    pub fn has_mirroring(&self) -> Option<bool> {
        self.version
            .as_ref()
            .map(|version| version.has(Feature::Mirroring))
    }

    /// Whether the management API reports which members are in maintenance mode (3.11.19, 3.12.1).
    pub fn reports_draining(&self) -> Option<bool> {
        self.version
            .as_ref()
            .map(|it| it.has(Feature::DrainInApi) || it.has(Feature::DrainInApiBackport))
    }

    /// Why there can be no RAM members, with version and store; `None` if there can.
    pub fn lacks_ram(&self) -> Option<String> {
        let words = self.words();
        match (self.version.as_ref(), self.needs_majority()) {
            (Some(version), _) if !version.has(Feature::Mnesia) => Some(format!(
                "RAM nodes were removed in RabbitMQ 4.3; this is {words}"
            )),
            (_, Some(true)) => Some(format!("Khepri has no RAM nodes; this is {words}")),
            (None, _) | (_, None) => Some(format!(
                "it is not known whether this cluster ({words}) supports RAM nodes"
            )),
            (Some(_), Some(false)) => None,
        }
    }

    /// As text for a header: `RabbitMQ 3.10.8 · mnesia`.
    pub fn words(&self) -> String {
        let version = match &self.version {
            Some(version) => format!("RabbitMQ {version}"),
            None => "RabbitMQ of an unknown version".to_owned(),
        };
        match self.store {
            Some(store) => format!("{version} · {store}"),
            None => version,
        }
    }
}

impl Model {
    /// What the cluster can do, according to the current views, or else to the last known ones.
    pub fn capability(&self, now: Moment) -> Capability {
        let current = self
            .views(now)
            .filter_map(|(_, report)| report.version.as_ref())
            .min();
        let known = self
            .brokers
            .values()
            .filter_map(Reading::last)
            .filter_map(|report| report.version.as_ref())
            .min();
        Capability::new(
            current.or(known).cloned(),
            self.metadata_store
                .last()
                .map(|report| report.khepri_enabled),
        )
    }

    /// Whether version and store come from current readings (preflight P2).
    pub fn capability_is_current(&self, now: Moment) -> bool {
        let limit = model::freshness_limit(SourceKind::MetadataStore);
        self.views(now).any(|(_, report)| report.version.is_some())
            && (self.metadata_store.current(now, limit).is_some()
                || self
                    .capability(now)
                    .version
                    .is_some_and(|v| !v.has(Feature::Khepri) || !v.has(Feature::Mnesia)))
    }
}

#[cfg(test)]
mod tests {
    use super::Capability;
    use crate::cluster::broker::{MetadataStore, Version};

    #[test]
    fn metadata_store_depends_on_version_and_feature_flag() {
        let store =
            |version: &str, flag| Capability::new(Some(Version::parse(version)), flag).store;
        assert_eq!(store("3.10.8", None), Some(MetadataStore::Mnesia));
        assert_eq!(store("4.3.6", None), Some(MetadataStore::Khepri));
        assert_eq!(store("4.0.5", None), None);
        assert_eq!(
            store("4.0.5", Some(Some(false))),
            Some(MetadataStore::Mnesia)
        );
        assert_eq!(
            store("4.0.5", Some(Some(true))),
            Some(MetadataStore::Khepri)
        );
        assert_eq!(Capability::new(None, Some(None)).store, None);
    }

    #[test]
    fn capabilities_follow_the_release_number() {
        let of = |version: &str| {
            let known = Capability::new(Some(Version::parse(version)), Some(Some(false)));
            (
                known.store,
                known.has_mirroring(),
                known.reports_draining(),
                known.lacks_ram().is_none(),
            )
        };
        let mnesia = Some(MetadataStore::Mnesia);
        assert_eq!(of("3.13.7+x"), (mnesia, Some(true), Some(true), true));
        assert_eq!(of("4.1.0-rc.2"), (mnesia, Some(false), Some(true), true));
        assert_eq!(of("4.0.5-1.el9"), (mnesia, Some(false), Some(true), true));
        assert_eq!(of("3.8.9+rc"), (mnesia, Some(true), Some(false), true));
        // Built from source without a tag: nothing follows from such a number.
        assert_eq!(of("0.0.0+1.gabc"), (mnesia, None, None, false));
    }
}
