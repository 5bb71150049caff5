//! The runbooks for virtual hosts and what is defined in them: links, limits, and saved definitions.

pub(super) mod connection_limit;
pub(super) mod definitions_restore;
pub(super) mod link_restart;
pub(super) mod vhost_start;

use super::queue::policy::changing;
use crate::runbook::prelude::*;

/// The checks before an administrator's request about things with these names.
pub(super) fn administering<'a, 'n>(
    target: Target<'a>,
    names: impl IntoIterator<Item = &'n str>,
) -> Result<Checks<'a>, Refusal> {
    let mut checks = changing(target, names)?;
    checks.make(&MAY_ADMINISTER, target);
    checks.verdict()?;
    Ok(checks)
}
