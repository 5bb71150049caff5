//! The queries for the catalog of exchanges, bindings and users, and for who consumes which queue. Neither is
//! made on a cluster where it would be costly.

use super::queue_list::Count;
use super::wire::{count_at, text_at};
use super::{Api, connections};
use rmqtop_model::clients::connections::{FEW, library, uncounted_protocol};
use rmqtop_model::queues::depths;
use rmqtop_model::{
    BindingRow, Bound, Catalog, ExchangeRow, FailureKind, Grant, HostName, IntoTree, Keys, Login,
    QueueName, Shown, SourceFailure, Subscription, Subscriptions, VhostName,
};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

const EXCHANGES: &str = "exchanges?disable_stats=true&columns=vhost,name,type,arguments,policy";
const BINDINGS: &str =
    "bindings?columns=vhost,source,destination,destination_type,routing_key,arguments";
const CONNECTIONS: &str = "connections?columns=name,user,protocol,channels,connected_at,container_id,\
    client_properties.connection_name,client_properties.client_id,\
    client_properties.product,client_properties.platform,client_properties.version";
const CONSUMERS: &str = "consumers?columns=queue.vhost,queue.name,channel_details.connection_name,\
    channel_details.user,channel_details.number";

fn text(row: &Value, field: &str) -> Option<String> {
    Some(row.get(field)?.as_str()?.to_owned())
}

fn arguments(row: &Value) -> Keys {
    let keys = row.get("arguments").map(Keys::deserialize);
    keys.and_then(Result::ok).unwrap_or_default()
}

fn exchange(row: &Value) -> Option<(VhostName, ExchangeRow)> {
    let exchange = ExchangeRow {
        name: text(row, "name")?,
        kind: text(row, "type")?,
        arguments: arguments(row),
        policy: text_at(row, "/policy"),
        ..ExchangeRow::default()
    };
    Some((VhostName(text_at(row, "/vhost")?), exchange))
}

fn binding(row: &Value) -> Option<(VhostName, BindingRow)> {
    let destination = text(row, "destination")?;
    let binding = BindingRow {
        source: text(row, "source")?,
        to: match row.get("destination_type")?.as_str()? {
            "queue" => Bound::Queue(QueueName::new(&destination)),
            _ => Bound::Exchange(destination),
        },
        key: text(row, "routing_key")?,
        arguments: arguments(row),
    };
    Some((VhostName(text_at(row, "/vhost")?), binding))
}

/// Before 3.9 the tags are one text.
fn user(row: &Value) -> Option<(Shown, Shown)> {
    let list = row.get("tags")?.as_array().into_iter().flatten();
    let listed = || list.filter_map(Value::as_str).collect::<Vec<_>>().join(",");
    Some((
        text_at(row, "/name")?,
        Shown::new(&text(row, "tags").unwrap_or_else(listed)),
    ))
}

fn grant(row: &Value) -> Option<Grant> {
    let pattern = |field| text(row, field).map(|it| Shown::new(&it));
    Some(Grant {
        user: text_at(row, "/user")?,
        vhost: VhostName(text_at(row, "/vhost")?),
        configure: pattern("configure")?,
        write: pattern("write")?,
        read: pattern("read")?,
    })
}

fn refuse_many(count: Count, most: u64, things: &str) -> Result<(), SourceFailure> {
    if count.is_some_and(|count| count <= most) {
        return Ok(());
    }
    let words = format!("it is not read with more than {most} {things}");
    Err(SourceFailure::new(FailureKind::TooLarge, words))
}

fn hidden(things: &str) -> SourceFailure {
    SourceFailure::new(
        FailureKind::Forbidden,
        format!("the broker does not list the {things}"),
    )
}

/// The broker fails with 500 if a user is deleted while it lists them, so that answer gets a second try.
async fn users(api: &Api, host: &HostName) -> Result<Option<Vec<(Shown, Shown)>>, SourceFailure> {
    let list = || api.every_optional_row(host, "users?columns=name,tags", user);
    match list().await {
        Err(failure) if failure.kind == FailureKind::Server => list().await,
        answer => answer,
    }
}

pub(super) async fn all(
    api: &Api,
    host: &HostName,
    queues: Count,
) -> Result<Catalog, SourceFailure> {
    refuse_many(queues, depths::FEW, "queues")?;
    let (exchanges, bindings, users, grants) = tokio::try_join!(
        api.every_optional_row(host, EXCHANGES, exchange),
        api.every_optional_row(host, BINDINGS, binding),
        users(api, host),
        api.every_optional_row(host, "permissions", grant),
    )?;
    let mut catalog = Catalog {
        users,
        grants,
        ..Catalog::default()
    };
    for (vhost, exchange) in exchanges.ok_or_else(|| hidden("exchanges"))? {
        catalog
            .vhosts
            .entry(vhost)
            .or_default()
            .exchanges
            .push(exchange);
    }
    for (vhost, binding) in bindings.ok_or_else(|| hidden("bindings"))? {
        if !binding.source.is_empty() {
            catalog
                .vhosts
                .entry(vhost)
                .or_default()
                .bindings
                .push(binding);
        }
    }
    Ok(catalog)
}

/// What the client of a connection has said about itself.
pub(super) fn login(row: &Value) -> Login {
    let property = |name: &str| row.get("client_properties")?.get(name)?.as_str();
    let names = [
        "/client_properties/connection_name",
        "/client_properties/client_id",
        "/container_id",
    ];
    Login {
        name: names
            .into_iter()
            .find_map(|field| text_at(row, field).filter(|name| !name.is_empty())),
        user: text_at(row, "/user"),
        connected_at: count_at(row, "/connected_at"),
        library: library(
            property("product"),
            property("platform"),
            property("version"),
        ),
        uncounted: uncounted_protocol(
            text_at(row, "/protocol").as_ref(),
            count_at(row, "/channels"),
        ),
    }
}

/// Whether a consumer has no channel, as with MQTT, AMQP 1.0 and the stream protocol.
pub(super) fn lacks_channel(consumer: &Value) -> bool {
    count_at(consumer, "/channel_details/number") == Some(0)
        || text_at(consumer, "/channel_details/connection_name").is_none()
}

/// The login of each connection.
pub(super) async fn applications(
    api: &Api,
    host: &HostName,
) -> Result<BTreeMap<Shown, Login>, SourceFailure> {
    refuse_many(connections::count(api, host).await?, FEW, "connections")?;
    let named = |row: &Value| Some((text_at(row, "/name")?, login(row)));
    let rows = api.every_optional_row(host, CONNECTIONS, named).await?;
    Ok(rows.into_iter().flatten().into_map())
}

pub(super) async fn subscriptions(
    api: &Api,
    host: &HostName,
) -> Result<Subscriptions, SourceFailure> {
    let clients = applications(api, host).await?;
    let consumer = |row: &Value| {
        let subscription = Subscription {
            vhost: VhostName(text_at(row, "/queue/vhost")?),
            queue: QueueName(text_at(row, "/queue/name")?),
            connection: text_at(row, "/channel_details/connection_name").unwrap_or_default(),
            user: text_at(row, "/channel_details/user"),
        };
        Some((subscription, lacks_channel(row)))
    };
    let rows = api.every_optional_row(host, CONSUMERS, consumer).await?;
    let mut all = Subscriptions {
        clients,
        ..Subscriptions::default()
    };
    for (consumer, is_uncounted) in rows.ok_or_else(|| hidden("consumers"))? {
        all.uncounted
            .extend(is_uncounted.then(|| (consumer.vhost.clone(), consumer.queue.clone())));
        all.consumers
            .extend((!consumer.connection.is_empty()).then_some(consumer));
    }
    Ok(all)
}
