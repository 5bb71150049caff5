//! The query for the export of everything, with what an export omits and what decides whether the broker
//! accepts an import.

use super::{Api, expect_ok, parse_aside, wire};
use rmqtop_model::{
    Definitions, Export, FailureKind, HostName, ImportExtensions, IntoTree, SourceFailure,
    SourceKind,
};
use serde_json::Value;
use std::collections::BTreeSet;

const EXCHANGES: &str =
    "exchanges?disable_stats=true&columns=vhost,name,type,durable,auto_delete,internal,arguments";

pub(super) async fn all(api: &Api, host: &HostName) -> Result<Definitions, SourceFailure> {
    let limit = SourceKind::Definitions.spec().limit;
    let answer = expect_ok(api.get_within(host, "definitions", limit, None).await?)?;
    let (internal, extensions) = tokio::join!(internal_exchanges(api, host), extensions(api, host));
    let internal = internal?;
    parse_aside(answer, move |answer| {
        let parsed = Export::parse(&answer.body).and_then(|mut export| {
            export.add_exchanges(internal);
            export.definitions(None)
        });
        let mut definitions = parsed.map_err(|error| {
            SourceFailure::new(
                FailureKind::Malformed,
                format!("{}: {error}", answer.subject),
            )
        })?;
        definitions.extensions = extensions;
        Ok(definitions)
    })
    .await
}

/// The internal exchanges, which an export omits though it has their bindings
/// (`rabbit_definitions:list_exchanges`). Federation makes its own again.
pub(crate) async fn internal_exchanges(
    api: &Api,
    host: &HostName,
) -> Result<Vec<Value>, SourceFailure> {
    let read = |row: &Value| {
        (row["internal"] == true && row["type"] != "x-federation-upstream").then(|| row.clone())
    };
    let listed = api
        .every_optional_row(host, EXCHANGES, |row| Some(read(row)))
        .await?;
    Ok(listed.into_iter().flatten().flatten().collect())
}

async fn extensions(api: &Api, host: &HostName) -> ImportExtensions {
    let rows = async |path| {
        let listed = api.optional_rows(host, path, |row| Some(row.clone())).await;
        listed.ok().flatten().unwrap_or_default().rows
    };
    let (nodes, features, overview) = tokio::join!(
        rows("nodes?columns=applications.name"),
        rows("deprecated-features"),
        api.get(host, "overview?columns=exchange_types")
    );
    let overview = overview
        .and_then(expect_ok)
        .and_then(|it| wire::whole::<Value>(&it));
    let within = |rows: &[Value], list: &str| {
        let all = rows
            .iter()
            .filter_map(|it| it.get(list)?.as_array())
            .flatten();
        Some(names(all)).filter(|it| !it.is_empty())
    };
    ImportExtensions {
        applications: within(&nodes, "applications"),
        exchange_types: within(overview.ok().as_slice(), "exchange_types"),
        denied_features: names(features.iter().filter(|it| it["state"] == "denied")),
    }
}

fn names<'a>(rows: impl Iterator<Item = &'a Value>) -> BTreeSet<String> {
    rows.filter_map(|it| it["name"].as_str())
        .map(str::to_owned)
        .into_set()
}
