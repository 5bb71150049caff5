//! Owns the rows of connections and channels: their wire types, and the addresses in their names.

use super::{Flow, rate};
use crate::http::Answer;
use crate::management::rows;
use crate::management::wire::{self, Raw};
use rmqtop_model::clients::connections;
use rmqtop_model::{
    ChannelPage, ChannelRow, ConnectionPage, ConnectionRow, Ends, Page, Shown, SourceFailure,
    VhostName,
};
use serde::Deserialize;
use serde::de::{Deserializer, Error as _, IgnoredAny, MapAccess, Visitor};
use std::fmt;
use std::net::{IpAddr, SocketAddr};

wire!(Connection {
    name, user, vhost, node, host, port, peer_host, peer_port, protocol, state, ssl, channels,
    connected_at, received as "recv_oct_details", sent as "send_oct_details", client_properties,
});
wire!(Properties {
    connection_name,
    product,
    platform,
    version
});
wire!(Channel {
    name,
    user,
    vhost,
    node,
    state,
    consumer_count,
    prefetch_count,
    global_prefetch_count,
    messages_unacknowledged,
    messages_unconfirmed,
    message_stats,
});

/// All connections.
pub(crate) fn connections(answer: &Answer) -> Result<ConnectionPage, SourceFailure> {
    whole(answer, |row| connection(&wire::exactly(row)?))
}

/// All channels.
pub(crate) fn channels(answer: &Answer) -> Result<ChannelPage, SourceFailure> {
    whole(answer, |row| channel(&wire::exactly(row)?))
}

/// Parses a list. The broker's count excludes the rows that it hides from this user.
fn whole<T>(
    answer: &Answer,
    understand: impl FnMut(Raw<'_>) -> Option<T>,
) -> Result<Page<T>, SourceFailure> {
    let page = wire::rows(answer, understand)?;
    Ok(Page {
        exist: page.total,
        ..page
    })
}

fn vhost(raw: Raw<'_>) -> Option<VhostName> {
    wire::string(raw).map(|name| VhostName::new(&name))
}

fn connection(row: &Connection<'_>) -> Option<ConnectionRow> {
    let name = wire::text(row.name)?;
    let properties: Properties<'_> = wire::object(row.client_properties);
    Some(ConnectionRow {
        user: wire::text(row.user),
        vhost: vhost(row.vhost),
        node: wire::node(row.node),
        ends: ends(row).or_else(|| Ends::from_name(name.raw())),
        protocol: wire::text(row.protocol),
        state: wire::text(row.state),
        tls: wire::flag(row.ssl),
        channels: wire::count(row.channels),
        received: rate(row.received),
        sent: rate(row.sent),
        connected_at: wire::count(row.connected_at),
        given_name: wire::text(properties.connection_name),
        library: library(&properties),
        name,
        route: None,
        held_since: None,
    })
}

fn ends(row: &Connection<'_>) -> Option<Ends> {
    Some(Ends {
        client: end(&wire::string(row.peer_host)?, rows::port(row.peer_port)?)?,
        broker: end(&wire::string(row.host)?, rows::port(row.port)?)?,
    })
}

/// An IPv4 address may be written as an IPv6 one.
fn end(ip: &str, port: u16) -> Option<SocketAddr> {
    let ip: IpAddr = ip.parse().ok()?;
    Some(SocketAddr::new(ip.to_canonical(), port))
}

fn library(properties: &Properties<'_>) -> Option<Shown> {
    let [product, platform, version] =
        [properties.product, properties.platform, properties.version].map(wire::string);
    connections::library(product.as_deref(), platform.as_deref(), version.as_deref())
}

fn channel(row: &Channel<'_>) -> Option<ChannelRow> {
    let flow: Flow<'_> = wire::object(row.message_stats);
    let name = wire::text(row.name)?;
    Some(ChannelRow {
        ends: name
            .raw()
            .rsplit_once(" (")
            .and_then(|(connection, _)| Ends::from_name(connection)),
        route: None,
        name,
        user: wire::text(row.user),
        vhost: vhost(row.vhost),
        node: wire::node(row.node),
        state: wire::text(row.state),
        consumers: wire::count(row.consumer_count),
        prefetch: wire::count(row.prefetch_count),
        shared_prefetch: wire::count(row.global_prefetch_count),
        unacknowledged: wire::count(row.messages_unacknowledged),
        unconfirmed: wire::count(row.messages_unconfirmed),
        published: rate(flow.publish),
        delivered: rate(flow.deliver),
        acknowledged: rate(flow.ack),
    })
}

#[cfg(test)]
mod tests {
    use crate::http::Answer;
    use crate::management::rows::{channels, connections};
    use crate::scripted::fixture;
    use rstest::rstest;

    fn answer(body: &str) -> Answer {
        Answer {
            status: reqwest::StatusCode::OK,
            body: body.to_owned(),
            subject: "a list".to_owned(),
        }
    }

    #[rstest]
    fn recorded_connections_have_both_endpoints(
        #[values("3.10", "4.0", "4.3", "4.4")] release: &str,
    ) {
        let body = fixture(release, "healthy", "connections.json").unwrap();
        let page = connections(&answer(&body)).unwrap();
        assert!(!page.rows.is_empty() && page.gap("connections").is_none());
        for row in &page.rows {
            let ends = row.ends.unwrap();
            assert_eq!(ends.broker.port(), 5672);
            assert_eq!(
                row.name.raw(),
                format!("{} -> {}", ends.client, ends.broker)
            );
            assert_eq!(row.state.as_ref().unwrap().raw(), "running");
            // These columns were not recorded, so they are unknown rather than zero.
            assert_eq!((row.received, row.tls), (None, None));
        }
    }

    /// The form of the list that is requested when there are very many connections.
    #[test]
    fn endpoints_come_from_the_name_without_statistics() {
        let body = r#"[{"name":"10.0.0.1:41000 -> 10.0.0.2:5672","user":"shop","node":"rabbit@a"},
            {"name":"::1:41000 -> fe80::2:5672"},{"name":"<rabbit@a.1.2.3>"}]"#;
        let page = connections(&answer(body)).unwrap();
        let ends = |at: usize| page.rows.get(at).unwrap().ends;
        assert_eq!(ends(0).unwrap().client.to_string(), "10.0.0.1:41000");
        assert_eq!(ends(1).unwrap().broker.to_string(), "[fe80::2]:5672");
        assert_eq!(ends(2), None);
    }

    #[test]
    fn official_client_libraries_are_named_by_platform() {
        let of = |properties: &str| {
            let body = format!(r#"[{{"name":"c","client_properties":{properties}}}]"#);
            let page = connections(&answer(&body)).unwrap();
            page.rows.first()?.library.as_ref().map(ToString::to_string)
        };
        let java = r#"{"product":"RabbitMQ","platform":"Java","version":"5.20.0"}"#;
        assert_eq!(of(java).as_deref(), Some("Java 5.20.0"));
        let go = r#"{"product":"AMQP 0.9.1 Client","platform":"golang","version":"1.10.0"}"#;
        assert_eq!(of(go).as_deref(), Some("AMQP 0.9.1 Client 1.10.0"));
        assert_eq!(of("[]"), None);
    }

    #[test]
    fn channel_at_its_prefetch_limit_without_acks_is_stuck() {
        let row = |ack: &str| {
            format!(
                r#"[{{"name":"a:1 -> b:2 (1)","consumer_count":2,"prefetch_count":10,
                "global_prefetch_count":0,"messages_unacknowledged":20,
                "message_stats":{{"ack_details":{{"rate":{ack}}}}}}}]"#
            )
        };
        for (ack, is_stuck) in [("0.0", true), ("3.5", false), ("null", false)] {
            let page = channels(&answer(&row(ack))).unwrap();
            let channel = page.rows.first().unwrap();
            assert_eq!(channel.connection(), "a:1 -> b:2");
            assert_eq!(channel.is_stuck(), is_stuck, "{ack}");
        }
    }
}
