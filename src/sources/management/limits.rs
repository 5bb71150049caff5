//! The query for the connection limits of users and virtual hosts.

use super::Api;
use super::wire::{count_at, text_at};
use rmqtop_model::{HostName, IntoTree, LimitOwner, LimitReport, Shown, SourceFailure, VhostName};
use serde_json::Value;
use std::collections::BTreeMap;

pub(super) async fn all(api: &Api, host: &HostName) -> Result<LimitReport, SourceFailure> {
    let list = async |path: &str, name: &str| {
        let read =
            |row: &Value| Some((text_at(row, name)?, count_at(row, "/value/max-connections")));
        api.every_optional_row(host, path, read).await
    };
    let (vhosts, of_vhosts, users, of_users) = tokio::try_join!(
        list("vhosts?disable_stats=true&columns=name", "/name"),
        list("vhost-limits", "/vhost"),
        list("users?columns=name", "/name"),
        list("user-limits", "/user")
    )?;
    let of_vhost: fn(Shown) -> LimitOwner = |name| LimitOwner::Vhost(VhostName(name));
    let mut report = LimitReport::default();
    for (lists, owner) in [
        (vhosts.zip(of_vhosts), of_vhost),
        (users.zip(of_users), LimitOwner::User),
    ] {
        let (names, limits) = lists.unwrap_or_default();
        let all: BTreeMap<Shown, Option<u64>> = names.into_iter().chain(limits).into_map();
        report
            .connections
            .extend(all.into_iter().map(|(name, limit)| (owner(name), limit)));
    }
    Ok(report)
}
