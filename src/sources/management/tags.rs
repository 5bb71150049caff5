//! Owns what is not asked at all, because the tags of the user do not allow it. The broker logs each
//! denial and counts it as a refused login, so regular polling must cause none.

use super::{Api, expect_ok, wire};
use rmqtop_commands::broker::api::{ADMINISTRATORS, POLICYMAKERS, WATCHERS};
use rmqtop_model::{FailureKind, Feature, HostName, Shown, SourceFailure, Version};
use serde_json::Value;

/// The tags of which a GET of `path` needs one on every release (`is_authorized` of each
/// `rabbit_mgmt_wm_*`); `None` if any user of the API may ask.
fn needed_for(path: &str) -> Option<&'static [&'static str]> {
    let route = path.split('?').next().unwrap_or_default();
    match (route.split('/').next().unwrap_or_default(), route) {
        ("nodes" | "auth" | "shovels" | "federation-links", _) => Some(WATCHERS),
        ("parameters", _) => Some(POLICYMAKERS),
        // Early releases show the limits of users to everybody, but not the users themselves.
        (_, "users" | "user-limits" | "permissions" | "definitions") => Some(ADMINISTRATORS),
        _ => None,
    }
}

/// Whether the user is known to have none of these tags.
pub(super) async fn lacks(
    api: &Api,
    host: &HostName,
    tags: &[&str],
) -> Result<bool, SourceFailure> {
    let user = api.known_user(host).await?;
    Ok(user.is_some_and(|it| !it.has_any(tags)))
}

/// Whether the broker shows this user only its own virtual hosts, and no node.
pub(super) async fn is_tenant(api: &Api, host: &HostName) -> Result<bool, SourceFailure> {
    lacks(api, host, WATCHERS).await
}

/// Fails if the broker is known to deny `path` to this user.
pub(super) async fn check_path(
    api: &Api,
    host: &HostName,
    path: &str,
) -> Result<(), SourceFailure> {
    let Some(tags) = needed_for(path) else {
        return Ok(());
    };
    let user = api.known_user(host).await?;
    let Some(user) = user.filter(|it| !it.has_any(tags)) else {
        return Ok(());
    };
    let route = Shown::new(path.split('?').next().unwrap_or_default());
    let (name, tags) = (user.name, tags.join(" or "));
    let text = format!("the user {name} lacks a tag: /api/{route} needs {tags}");
    Err(SourceFailure::new(FailureKind::Forbidden, text))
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
