//! The query for a copy of the definitions that needs no host: the export for an administrator, and for
//! other users one that is assembled from the lists that they may read.

use super::{Api, expect_ok, internal_exchanges, tags};
use rmqtop_commands::broker::api::ADMINISTRATORS;
use rmqtop_model::{Export, FailureKind, HostName, IntoTree, SourceFailure};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;

const VHOSTS: &str = "vhosts?disable_stats=true&columns=name,metadata";
const QUEUES: &str =
    "queues?disable_stats=true&columns=vhost,name,type,durable,auto_delete,exclusive,arguments";
const EXCHANGES: &str =
    "exchanges?disable_stats=true&columns=vhost,name,type,durable,auto_delete,internal,arguments";
const BINDINGS: &str =
    "bindings?columns=vhost,source,destination,destination_type,routing_key,arguments";
const VERSION: &str = "overview?disable_stats=true&columns=rabbitmq_version";

/// An administrator's export, with what the API leaves out: internal exchanges, and until 3.13 the metadata of virtual
/// hosts, such as their default queue type.
pub(crate) async fn whole_export(
    api: &Api,
    host: &HostName,
    limit: Duration,
) -> Result<Export, SourceFailure> {
    let get = async |path| expect_ok(api.get_within(host, path, limit, None).await?);
    let mut export = Export::parse(&get("definitions").await?.body).map_err(malformed)?;
    let (mut internal, vhosts) = tokio::try_join!(internal_exchanges(api, host), get(VHOSTS))?;
    internal.retain(is_declared);
    export.add_exchanges(internal);
    export.add_metadata(&serde_json::from_str::<Vec<Value>>(&vhosts.body).map_err(malformed)?);
    Ok(export)
}

pub(crate) async fn readable_export(
    api: &Api,
    host: &HostName,
    limit: Duration,
) -> Result<Export, SourceFailure> {
    let get = async |path| expect_ok(api.get_within(host, path, limit, None).await?);
    if !tags::lacks(api, host, ADMINISTRATORS).await? {
        return whole_export(api, host, limit).await;
    }
    let list =
        async |path| serde_json::from_str::<Vec<Value>>(&get(path).await?.body).map_err(malformed);
    let (vhosts, mut queues, mut exchanges, mut bindings, policies, overview) = tokio::try_join!(
        list(VHOSTS),
        list(QUEUES),
        list(EXCHANGES),
        list(BINDINGS),
        list("policies"),
        get(VERSION)
    )?;
    let overview: Value = serde_json::from_str(&overview.body).map_err(malformed)?;
    let version = overview
        .get("rabbitmq_version")
        .cloned()
        .unwrap_or_default();
    // Like the broker's own export, it leaves out what belongs to a connection or is always there.
    let id = |row: &Value, name: &str| (row["vhost"].to_string(), row[name].to_string());
    let exclusive = queues.extract_if(.., |it| it["exclusive"] == true);
    let exclusive: BTreeSet<_> = exclusive.map(|it| id(&it, "name")).into_set();
    for queue in queues.iter_mut().filter_map(Value::as_object_mut) {
        queue.remove("exclusive");
    }
    exchanges.retain(|it| is_declared(it) && it["type"] != "x-federation-upstream");
    bindings.retain(|it| {
        let is_exclusive =
            it["destination_type"] == "queue" && exclusive.contains(&id(it, "destination"));
        it["source"] != "" && !is_exclusive
    });
    Ok(Export::of([
        ("rabbitmq_version", version),
        ("vhosts", json!(vhosts)),
        ("queues", json!(queues)),
        ("exchanges", json!(exchanges)),
        ("bindings", json!(bindings)),
        ("policies", json!(policies)),
    ]))
}

/// Whether somebody declared this exchange; the others come with every virtual host.
fn is_declared(exchange: &Value) -> bool {
    let name = exchange["name"].as_str();
    name.is_some_and(|it| !it.is_empty() && !it.starts_with("amq."))
}

/// The error names no content, which may be a password hash.
fn malformed(_error: impl std::error::Error) -> SourceFailure {
    SourceFailure::new(
        FailureKind::Malformed,
        "the API's definitions cannot be parsed",
    )
}
