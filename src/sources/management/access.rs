//! The query for who may do what, and how much of it: permissions, topic permissions and limits as one list.

use super::resource::cell;
use super::{Api, expect_ok, wire};
use rmqtop_model::{
    HostName, Ordered, Payload, ResourcePage, ResourceRow, ResourceSpec, SourceFailure,
};
use serde_json::{Value, json};

pub(super) async fn list(
    api: &Api,
    host: &HostName,
    spec: &ResourceSpec,
) -> Result<Payload, SourceFailure> {
    let (permissions, topics, of_users, of_vhosts) = tokio::try_join!(
        rows_at(api, host, "permissions"),
        rows_at(api, host, "topic-permissions"),
        rows_at(api, host, "user-limits"),
        rows_at(api, host, "vhost-limits")
    )?;
    let mut entries = Vec::new();
    for owner in of_users.iter().chain(&of_vhosts) {
        for (key, most) in owner
            .get("value")
            .and_then(Value::as_object)
            .into_iter()
            .flatten()
        {
            let counted = key.trim_start_matches("max-");
            entries.push(json!({ "user": owner.get("user"), "vhost": owner.get("vhost"), "kind": "limit", "exchange": counted, "limit": most }));
        }
    }
    for (kind, grants) in [("permission", permissions), ("topic", topics)] {
        for mut grant in grants {
            if let Some(fields) = grant.as_object_mut() {
                fields.insert("kind".to_owned(), kind.into());
            }
            entries.push(grant);
        }
    }
    let row =
        |entry: &Value| ResourceRow(spec.fields.iter().map(|field| cell(entry, field)).collect());
    let mut rows: Vec<ResourceRow> = entries.iter().map(row).collect();
    rows.order_by_cached_key(|row| (spec.text(row, "kind") != Some("limit"), spec.key_of(row)));
    let total = Some(rows.len() as u64);
    Ok(Payload::Resources(ResourcePage {
        total,
        exist: total,
        rows,
        ..ResourcePage::default()
    }))
}

async fn rows_at(api: &Api, host: &HostName, path: &str) -> Result<Vec<Value>, SourceFailure> {
    wire::every_row(&expect_ok(api.get(host, path).await?)?, |row| {
        wire::exactly(row)
    })
}
