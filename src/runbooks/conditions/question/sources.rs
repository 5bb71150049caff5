//! The sets of sources that several questions need.

use rmqtop_model::SourceKind;

pub(super) const MANAGEMENT: &[SourceKind] = &[SourceKind::Management];
pub(super) const STATES: &[SourceKind] = &[SourceKind::Management, SourceKind::Services];
pub(super) const FILES: &[SourceKind] = &[SourceKind::Management, SourceKind::NodeFiles];
pub(super) const STATUS: &[SourceKind] = &[SourceKind::NodeStatus];
pub(super) const QUEUES: &[SourceKind] = &[SourceKind::Queues];
pub(super) const SURVIVAL: &[SourceKind] = &[SourceKind::Queues, SourceKind::Management];
/// What decides the settings of a queue, besides its arguments.
pub(super) const SETTINGS: &[SourceKind] = &[
    SourceKind::Management,
    SourceKind::Policies,
    SourceKind::OperatorPolicies,
];
/// No sources: questions about single queues look each one up separately, see `Question::looks_into`.
pub(super) const ALONE: &[SourceKind] = &[];
pub(super) const QUORUMS: &[SourceKind] = &[SourceKind::QuorumCritical, SourceKind::Management];
pub(super) const POLICIES: &[SourceKind] = &[SourceKind::Management, SourceKind::PolicyView];
pub(super) const HAPROXY: &[SourceKind] = &[SourceKind::Haproxy];
/// The owner of a server follows from the ports on which a member listens and the addresses of its
/// host.
pub(super) const SERVERS: &[SourceKind] =
    &[SourceKind::Haproxy, SourceKind::Management, SourceKind::Vip];
/// The clients' path, from the VIP to the members.
pub(super) const PATH: &[SourceKind] = &[
    SourceKind::Vip,
    SourceKind::Haproxy,
    SourceKind::Management,
    SourceKind::Services,
];
