//! Owns which policy keys each queue type supports, by release. One unsupported key is enough: the
//! policy then does not apply to such queues at all (`rabbit_queue_type:is_policy_applicable`).

use super::Support::{
    Before3_8_3, Before3_8_10, Before3_8_13, Before3_9, Before3_10, Before3_12_7, Before4_0,
    Current, Early,
};
use crate::cluster::broker::Version;
use crate::cluster::releases::Feature;
use crate::model::Model;
use crate::moment::Moment;
use crate::queues::row::QueueType;
use crate::queues::row::QueueType::{Classic, Quorum, Stream};

/// Which keys the queue types of a release support.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Support {
    /// 3.10.
    Early,
    /// From 4.0, and unknown releases.
    #[default]
    Current,
    /// From 3.11 to 3.12.6.
    Before3_12_7,
    /// From 3.12.7 to 3.13.
    Before4_0,
    /// Up to 3.8.2.
    Before3_8_3,
    /// From 3.8.3 to 3.8.9.
    Before3_8_10,
    /// From 3.8.10 to 3.8.12.
    Before3_8_13,
    /// From 3.8.13 to the end of 3.8.
    Before3_9,
    /// 3.9.
    Before3_10,
}

const ALWAYS: &[Support] = &[
    Before3_9,
    Before3_10,
    Early,
    Before3_12_7,
    Before4_0,
    Current,
];
const FROM_3_10: &[Support] = &[Early, Before3_12_7, Before4_0, Current];
const FROM_3_12_7: &[Support] = &[Before4_0, Current];
const BEFORE_4_0: &[Support] = &[Before3_10, Early, Before3_12_7, Before4_0];

/// From 3.8.3 to 3.8.12, a quorum queue takes a policy only if it has no other key than these. Even the key of a
/// plugin rules it out (`rabbit_quorum_queue:is_policy_applicable`).
const FIRST_QUORUM_KEYS: [&str; 7] = [
    "dead-letter-exchange",
    "dead-letter-routing-key",
    "delivery-limit",
    "max-in-memory-bytes",
    "max-in-memory-length",
    "max-length",
    "max-length-bytes",
];
/// Those that it also takes from 3.8.10.
const LATER_QUORUM_KEYS: [&str; 2] = ["expires", "overflow"];

/// Each key, the queue types that do not support it, and the releases in which they do not. These
/// are the `unsupported_policies` of `rabbit_classic_queue`, `rabbit_quorum_queue` and
/// `rabbit_stream_queue` from 3.8.13 to 4.3.5, except `single-active-consumer` and
/// `selector-field*`, which those brokers accept in no policy.
static UNSUPPORTED: &[(&str, &[QueueType], &[Support])] = &[
    ("dead-letter-exchange", &[Stream], ALWAYS),
    ("dead-letter-routing-key", &[Stream], ALWAYS),
    ("dead-letter-strategy", &[Classic, Stream], FROM_3_10),
    ("delivery-limit", &[Classic], FROM_3_10),
    ("delivery-limit", &[Stream], ALWAYS),
    ("expires", &[Stream], ALWAYS),
    ("ha-mode", &[Quorum, Stream], ALWAYS),
    ("ha-params", &[Quorum, Stream], ALWAYS),
    ("ha-promote-on-failure", &[Quorum, Stream], ALWAYS),
    ("ha-promote-on-shutdown", &[Quorum, Stream], ALWAYS),
    ("ha-sync-mode", &[Quorum, Stream], ALWAYS),
    ("initial-cluster-size", &[Classic, Quorum], ALWAYS),
    ("max-age", &[Classic, Quorum], ALWAYS),
    ("max-in-memory-bytes", &[Classic], FROM_3_12_7),
    ("max-in-memory-bytes", &[Stream], ALWAYS),
    ("max-in-memory-length", &[Classic], FROM_3_12_7),
    ("max-in-memory-length", &[Stream], ALWAYS),
    ("max-length", &[Stream], ALWAYS),
    ("max-priority", &[Quorum, Stream], ALWAYS),
    ("message-ttl", &[Quorum], &[Before3_9, Before3_10]),
    ("message-ttl", &[Stream], ALWAYS),
    ("overflow", &[Stream], ALWAYS),
    ("queue-leader-locator", &[Classic], BEFORE_4_0),
    ("queue-leader-locator", &[Quorum], &[Before3_10]),
    ("queue-master-locator", &[Quorum, Stream], ALWAYS),
    ("queue-mode", &[Quorum, Stream], ALWAYS),
    ("stream-max-segment-size-bytes", &[Classic, Quorum], ALWAYS),
    ("target-group-size", &[Classic, Stream], FROM_3_12_7),
];

impl Support {
    /// That of the cluster's release.
    pub fn of(model: &Model, now: Moment) -> Self {
        let version = model.capability(now).version;
        version.as_ref().map_or(Current, Self::of_release)
    }

    fn of_release(version: &Version) -> Self {
        if !version.is_release() {
            return Current;
        }
        let ends = [
            (Feature::QuorumPolicyKeys, Before3_8_3),
            (Feature::QuorumOverflow, Before3_8_10),
            (Feature::QuorumPluginKeys, Before3_8_13),
            (Feature::Streams, Before3_9),
            (Feature::QuorumTtl, Before3_10),
            (Feature::TypedPolicyKeys, Early),
            (Feature::RevisedPolicyKeys, Before3_12_7),
        ];
        match ends.into_iter().find(|(end, _)| !version.has(*end)) {
            Some((_, support)) => support,
            None if version.has(Feature::Mirroring) => Before4_0,
            None => Current,
        }
    }

    /// Whether the release is older than 3.11.
    pub fn is_early(self) -> bool {
        !matches!(self, Before3_12_7 | Before4_0 | Current)
    }

    /// Whether a policy with this key can apply to queues of this type.
    pub(super) fn allows(self, queue_type: &QueueType, key: &str) -> bool {
        match self {
            Before3_8_3 => true,
            // On 3.8, a classic queue takes every policy.
            Before3_8_10 | Before3_8_13 | Before3_9 if *queue_type != Quorum => true,
            Before3_8_10 => FIRST_QUORUM_KEYS.contains(&key),
            Before3_8_13 => FIRST_QUORUM_KEYS.contains(&key) || LATER_QUORUM_KEYS.contains(&key),
            Before3_9 | Before3_10 | Early | Before3_12_7 | Before4_0 | Current => {
                !UNSUPPORTED.iter().any(|(name, types, releases)| {
                    *name == key && types.contains(queue_type) && releases.contains(&self)
                })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::cluster::broker::Version;
    use crate::definitions::policy::{Definition, Support};
    use rstest::rstest;

    #[rstest]
    #[case("3.10.8", true, false)]
    #[case("3.11.28", true, false)]
    #[case("3.12.6", true, false)]
    #[case("3.12.7", false, false)]
    #[case("3.13.7", false, false)]
    #[case("4.0.0", false, true)]
    #[case("4.3.6", false, true)]
    #[case("0.0.0", false, true)]
    fn the_keys_of_classic_queues_depend_on_the_release(
        #[case] release: &str,
        #[case] in_memory: bool,
        #[case] locator: bool,
    ) {
        let support = Support::of_release(&Version::parse(release));
        let suits = |text| Definition::given(text).unwrap().suits(None, support);
        assert_eq!(
            suits(r#"{"max-in-memory-length":0,"max-length":1}"#),
            in_memory
        );
        assert_eq!(suits(r#"{"queue-leader-locator":"balanced"}"#), locator);
    }
}
