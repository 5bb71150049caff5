//! Owns what is not asked at all, because the tags of the user do not allow it. The broker logs each
//! denial and counts it as a refused login, so regular polling must cause none.

use super::{Api, expect_ok, rows, wire};
use crate::invocation::api::ADMINISTRATORS;
use crate::model::broker::Version;
use crate::model::name::HostName;
use crate::model::observation::{FailureKind, SourceFailure};
use crate::model::releases::Feature;
use serde_json::Value;

/// Whether the user is known to have none of these tags.
pub(super) async fn lacks(
    api: &Api,
    host: &HostName,
    tags: &[&str],
) -> Result<bool, SourceFailure> {
    let user = expect_ok(api.get(host, "whoami").await?).and_then(|it| rows::user(&it));
    Ok(user.is_ok_and(|it| !it.has_any(tags)))
}

/// Fails if this release hides its feature flags from this user.
pub(super) async fn check_flags(api: &Api, host: &HostName) -> Result<(), SourceFailure> {
    if !lacks(api, host, ADMINISTRATORS).await? {
        return Ok(());
    }
    let answer = api.get(host, "overview?disable_stats=true&columns=rabbitmq_version");
    let overview: Value = wire::whole(&expect_ok(answer.await?)?)?;
    let version = wire::text_at(&overview, "/rabbitmq_version");
    let version = version.map(|it| Version::parse(it.raw()));
    if version.is_none_or(|it| it.has(Feature::FlagsForAllUsers)) {
        return Ok(());
    }
    let words = "not asked: this release shows its feature flags only to administrators";
    Err(SourceFailure::new(FailureKind::NotConfigured, words))
}
