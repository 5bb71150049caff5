//! Owns which policy keys each queue type supports, by release. One unsupported key is enough: the
//! policy then does not apply to such queues at all (`rabbit_queue_type:is_policy_applicable`).

use crate::model::Model;
use crate::model::broker::{QueueType, Version};
use crate::model::moment::Moment;
use crate::model::releases::Feature;
use QueueType::{Classic, Quorum, Stream};
use Support::{Before3_12_7, Before4_0, Current, Early};

/// Which keys the queue types of a release support.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Support {
    /// Up to 3.10.
    Early,
    /// From 4.0, and unknown releases.
    #[default]
    Current,
    /// From 3.11 to 3.12.6.
    Before3_12_7,
    /// From 3.12.7 to 3.13.
    Before4_0,
}

const ALWAYS: &[Support] = &[Early, Before3_12_7, Before4_0, Current];
const FROM_3_12_7: &[Support] = &[Before4_0, Current];
const BEFORE_4_0: &[Support] = &[Early, Before3_12_7, Before4_0];

/// Each key, the queue types that do not support it, and the releases in which they do not. These
/// are the `unsupported_policies` of `rabbit_classic_queue`, `rabbit_quorum_queue` and
/// `rabbit_stream_queue` from 3.10.0 to 4.3.5, except `single-active-consumer` and
/// `selector-field*`, which those brokers accept in no policy.
static UNSUPPORTED: &[(&str, &[QueueType], &[Support])] = &[
    ("dead-letter-exchange", &[Stream], ALWAYS),
    ("dead-letter-routing-key", &[Stream], ALWAYS),
    ("dead-letter-strategy", &[Classic, Stream], ALWAYS),
    ("delivery-limit", &[Classic, Stream], ALWAYS),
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
    ("message-ttl", &[Stream], ALWAYS),
    ("overflow", &[Stream], ALWAYS),
    ("queue-leader-locator", &[Classic], BEFORE_4_0),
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
        match version {
            _ if !version.is_release() => Current,
            it if !it.has(Feature::TypedPolicyKeys) => Early,
            it if !it.has(Feature::RevisedPolicyKeys) => Before3_12_7,
            it if it.has(Feature::Mirroring) => Before4_0,
            _ => Current,
        }
    }

    /// Whether a policy with this key can apply to queues of this type.
    pub(super) fn allows(self, queue_type: &QueueType, key: &str) -> bool {
        !UNSUPPORTED.iter().any(|(name, types, releases)| {
            *name == key && types.contains(queue_type) && releases.contains(&self)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::Support;
    use crate::model::broker::Version;
    use crate::model::policy::Definition;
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
