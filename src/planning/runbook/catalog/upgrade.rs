//! The runbooks that lead to quorum queues and to newer releases.

pub(super) mod feature_enable;
mod migration_checks;
mod migration_effects;
mod migration_policies;
mod migration_queues;
mod obstacles;
pub(super) mod queue_redeclare;
pub(super) mod quorum_advice;
pub(super) mod quorum_migrate;
mod removals;
pub(super) mod rolling_upgrade;
pub(super) mod upgrade_advice;
