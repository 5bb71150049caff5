//! The runbooks that lead to quorum queues and to newer releases.

pub(crate) mod feature_enable;
mod migration_checks;
mod migration_effects;
mod migration_policies;
mod migration_queues;
mod obstacles;
pub(crate) mod queue_redeclare;
pub(crate) mod quorum_advice;
pub(crate) mod quorum_migrate;
mod removals;
pub(crate) mod rolling_upgrade;
pub(crate) mod upgrade_advice;
