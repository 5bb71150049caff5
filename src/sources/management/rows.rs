//! Owns the wire types of the management API and their conversion to the model. Field names and
//! per-release meanings follow RabbitMQ's HTTP API reference and `operations` notes on 3.10 to 4.3.

pub(super) use client::{channels, connections};
pub(super) use exporter::{Exporter, exporters, stopped};
pub(super) use own::{own_view, tenant_view};
pub(super) use queue::{each_queue, queues};
pub(super) use report::queue;
pub(super) use vhost::{
    bindings, exchanges, exposed_queues, polled_queues, vhost_consumers, vhost_queues,
};

use super::wire::{self, Raw};
use crate::http::Answer;
use rmqtop_model::{
    Alarm, AlarmResource, ApiUser, BrokerReport, Churn, FailureKind, Listener, MessageTotals,
    MetadataStoreReport, NodeName, NodeRow, NodeStats, NodeType, ObjectTotals, Policy, QueueName,
    QuorumMember, Shown, SourceFailure, Turnover, Version, VhostName, ViewScope,
};
use serde::Deserialize;
use serde::de::{Deserializer, Error as _, IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::fmt;

/// Declares a wire type in which every field is optional, borrowed and of any type. The broker may
/// write a field twice, and a derived parser would then reject the whole row; here the field keeps
/// the first value and `again` the later ones. A row with two names is rejected.
macro_rules! wire {
    ($name:ident { $($field:ident $(as $renamed:literal)?),+ $(,)? }) => {
        #[derive(Default)]
        struct $name<'a> {
            $($field: $crate::management::wire::Raw<'a>,)+
            again: Vec<(&'static str, $crate::management::wire::Raw<'a>)>,
        }

        impl<'de> Deserialize<'de> for $name<'de> {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                #[derive(Deserialize)]
                #[serde(field_identifier)]
                #[expect(non_camel_case_types, reason = "named as the fields are")]
                enum Key {
                    $($(#[serde(rename = $renamed)])? $field,)+
                    #[serde(other)]
                    Unread,
                }
                struct Fields;
                impl<'de> Visitor<'de> for Fields {
                    type Value = $name<'de>;

                    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                        f.write_str("an object")
                    }

                    fn visit_map<M: MapAccess<'de>>(
                        self,
                        mut map: M,
                    ) -> Result<Self::Value, M::Error> {
                        let mut read = $name::default();
                        while let Some(key) = map.next_key()? {
                            match key {
                                $(Key::$field => {
                                    let value = map.next_value()?;
                                    if read.$field.is_none() {
                                        read.$field = value;
                                    } else {
                                        read.again.push((stringify!($field), value));
                                    }
                                })+
                                Key::Unread => {
                                    map.next_value::<IgnoredAny>()?;
                                }
                            }
                        }
                        if read.again.iter().any(|(field, _)| *field == "name") {
                            return Err(M::Error::custom("named twice"));
                        }
                        Ok(read)
                    }
                }
                from.deserialize_map(Fields)
            }
        }
    };
}

mod client;
mod exporter;
mod own;
pub(crate) mod queue;
mod report;
mod vhost;

wire!(Overview {
    node,
    cluster_name,
    rabbitmq_version,
    erlang_version,
    disable_stats,
    object_totals,
    listeners,
    queue_totals,
    message_stats,
    churn_rates,
});
wire!(Objects {
    connections,
    channels,
    queues,
    consumers
});
wire!(ListenerWire {
    node,
    protocol,
    port,
    ip_address
});
wire!(Node {
    name, kind as "type", running, being_drained, partitions, mem_used, mem_limit, mem_alarm,
    disk_free, disk_free_limit, disk_free_alarm, fd_used, fd_total, proc_used, proc_total, uptime,
    run_queue, rabbitmq_version, applications,
});
wire!(Application { name, version });
wire!(Totals {
    messages,
    messages_ready,
    messages_unacknowledged
});
wire!(Flow {
    publish as "publish_details", deliver as "deliver_get_details", ack as "ack_details",
    redeliver as "redeliver_details", deliveries as "deliver_get",
});
wire!(ChurnRates {
    connection_created_details,
    connection_closed_details,
    channel_created_details,
    channel_closed_details,
    queue_created_details,
    queue_deleted_details,
});
wire!(Rate { rate });
wire!(PolicyWire { vhost, name, pattern, apply_to as "apply-to", priority, definition });
wire!(UserWire { name, tags });
wire!(Flag { name, state });
wire!(ClusterName { name });
wire!(Check {
    status,
    queues,
    alarms,
    virtual_hosts as "virtual-hosts"
});
wire!(AlarmWire { node, resource });
wire!(Critical { name, virtual_host });

/// A node's own view, from its overview and its list of nodes.
pub(super) fn broker(overview: &Answer, nodes: &Answer) -> Result<BrokerReport, SourceFailure> {
    let head: Overview<'_> = wire::whole(overview)?;
    let mut nodes = wire::rows(nodes, |row| node_row(&wire::exactly(row)?))?;
    if nodes.skipped_rows == 0 {
        leave_strangers_out(&mut nodes.rows);
    }
    Ok(BrokerReport {
        answered_by: wire::node(head.node),
        cluster_name: wire::text(head.cluster_name),
        version: wire::string(head.rabbitmq_version).map(|text| Version::parse(&text)),
        erlang_version: wire::text(head.erlang_version),
        objects: objects(head.object_totals),
        nodes: nodes.rows,
        skipped_rows: nodes.skipped_rows,
        scope: ViewScope::Cluster,
    })
}

/// The members without their figures.
pub(super) fn states(nodes: &Answer) -> Result<Vec<NodeRow>, SourceFailure> {
    wire::every_row(nodes, |row| {
        let row = node_row(&wire::exactly(row)?)?;
        Some(NodeRow { stats: None, ..row })
    })
}

/// Mnesia remembers that a member was cut off even after the cluster has forgotten it (seen on
/// 3.10.8). A node that is no longer a member is not a side of a partition.
fn leave_strangers_out(rows: &mut [NodeRow]) {
    let members: Vec<NodeName> = rows.iter().map(|row| row.name.clone()).collect();
    for row in rows {
        row.partitions.retain(|name| members.contains(name));
    }
}

/// The node that served an overview. One with statistics names it only to a user who monitors.
pub(super) fn identity(overview: &Answer) -> Result<Option<NodeName>, SourceFailure> {
    let head: Overview<'_> = wire::whole(overview)?;
    Ok(wire::node(head.node))
}

fn objects(raw: Raw<'_>) -> ObjectTotals {
    let objects: Objects<'_> = wire::object(raw);
    ObjectTotals {
        connections: wire::count(objects.connections),
        channels: wire::count(objects.channels),
        queues: wire::count(objects.queues),
        consumers: wire::count(objects.consumers),
    }
}

pub(super) fn listeners(raw: Raw<'_>) -> Vec<Listener> {
    let list: Vec<ListenerWire<'_>> = wire::exactly(raw).unwrap_or_default();
    list.into_iter()
        .filter_map(|listener| {
            Some(Listener {
                node: wire::node(listener.node)?,
                protocol: wire::text(listener.protocol)?,
                // A Unix socket has the port 0.
                port: port(listener.port).filter(|port| *port > 0)?,
                bound: wire::text(listener.ip_address)
                    .and_then(|it| it.raw().parse().ok())
                    .filter(|it: &std::net::IpAddr| !it.is_unspecified()),
            })
        })
        .collect()
}

fn rate(raw: Raw<'_>) -> Option<f64> {
    wire::float(wire::object::<Rate<'_>>(raw).rate)
}

fn churn(raw: Raw<'_>) -> Churn {
    let rates: ChurnRates<'_> = wire::object(raw);
    let of = |begun, ended| Turnover {
        begun: rate(begun),
        ended: rate(ended),
    };
    Churn {
        connections: of(
            rates.connection_created_details,
            rates.connection_closed_details,
        ),
        channels: of(rates.channel_created_details, rates.channel_closed_details),
        queues: of(rates.queue_created_details, rates.queue_deleted_details),
    }
}

fn port(raw: Raw<'_>) -> Option<u16> {
    u16::try_from(wire::count(raw)?).ok()
}

fn node_row(row: &Node<'_>) -> Option<NodeRow> {
    let kind = wire::string(row.kind);
    Some(NodeRow {
        name: wire::node(row.name)?,
        node_type: kind.and_then(|kind| match kind.as_str() {
            "disc" | "disk" => Some(NodeType::Disc),
            "ram" => Some(NodeType::Ram),
            _ => None,
        }),
        running: wire::flag(row.running),
        being_drained: wire::flag(row.being_drained),
        partitions: wire::nodes(row.partitions),
        stats: node_stats(row),
    })
}

/// Statistics; `None` if the row has none at all (a stopped node's row has five other keys).
fn node_stats(row: &Node<'_>) -> Option<NodeStats> {
    let stats = NodeStats {
        memory_used: wire::count(row.mem_used),
        memory_limit: wire::count(row.mem_limit),
        memory_alarm: wire::flag(row.mem_alarm),
        disk_free: wire::count(row.disk_free),
        disk_free_limit: wire::count(row.disk_free_limit),
        disk_alarm: wire::flag(row.disk_free_alarm),
        fd_used: wire::count(row.fd_used),
        fd_total: wire::count(row.fd_total),
        proc_used: wire::count(row.proc_used),
        proc_total: wire::count(row.proc_total),
        uptime_ms: wire::count(row.uptime),
        run_queue: wire::count(row.run_queue),
        version: wire::string(row.rabbitmq_version)
            .or_else(|| application_version(row.applications))
            .map(|text| Version::parse(&text)),
    };
    (stats != NodeStats::default()).then_some(stats)
}

/// Before 4.2.4 a row has its version only in the list of its applications.
fn application_version(raw: Raw<'_>) -> Option<String> {
    let applications: Vec<Application<'_>> = wire::exactly(raw).unwrap_or_default();
    let rabbit = applications
        .into_iter()
        .find(|application| wire::string(application.name).as_deref() == Some("rabbit"))?;
    wire::string(rabbit.version)
}

/// Message counts and rates of the cluster. Fails for a user who may not see the nodes, because
/// such a user gets totals only for its own queues.
pub(super) fn totals(answer: &Answer) -> Result<MessageTotals, SourceFailure> {
    let overview: Overview<'_> = wire::whole(answer)?;
    if wire::node(overview.node).is_none() {
        let text = format!("{}: this user sees only its own queues", answer.subject);
        return Err(SourceFailure::new(FailureKind::Forbidden, text));
    }
    Ok(figures(&overview))
}

/// Message counts and rates of the virtual hosts of a user who may not see the nodes. The objects are
/// left out: such a user is told only of its own connections.
pub(super) fn tenant_totals(answer: &Answer) -> Result<MessageTotals, SourceFailure> {
    Ok(MessageTotals {
        objects: ObjectTotals::default(),
        churn: Churn::default(),
        ..figures(&wire::whole(answer)?)
    })
}

fn figures(overview: &Overview<'_>) -> MessageTotals {
    let stats_disabled = wire::flag(overview.disable_stats);
    let queues: Totals<'_> = wire::object(overview.queue_totals);
    let stats: Flow<'_> = wire::object(overview.message_stats);
    MessageTotals {
        messages: wire::count(queues.messages),
        ready: wire::count(queues.messages_ready),
        unacknowledged: wire::count(queues.messages_unacknowledged),
        publish_rate: rate(stats.publish),
        deliver_rate: rate(stats.deliver),
        ack_rate: rate(stats.ack),
        churn: churn(overview.churn_rates),
        objects: if stats_disabled == Some(true) {
            // Without statistics, the connection count covers only the responding node.
            ObjectTotals {
                queues: objects(overview.object_totals).queues,
                ..ObjectTotals::default()
            }
        } else {
            objects(overview.object_totals)
        },
        stats_disabled,
        listeners: listeners(overview.listeners),
    }
}

/// The names of all members, from a list of nodes.
pub(super) fn members(answer: &Answer) -> Result<Vec<NodeName>, SourceFailure> {
    let name = |row: Raw<'_>| wire::node(wire::exactly::<Node<'_>>(row)?.name);
    wire::every_row(answer, name)
}

/// The number of queues; `None` if the overview names no node. For a user who may not see the nodes, the
/// broker counts only those of that user's virtual hosts.
pub(super) fn queue_count(overview: &Answer) -> Result<Option<u64>, SourceFailure> {
    let head: Overview<'_> = wire::whole(overview)?;
    let queues = objects(head.object_totals).queues;
    Ok(wire::node(head.node).and(queues))
}

/// The state of the flag that chooses the metadata store.
pub(super) fn metadata_store(answer: &Answer) -> Result<MetadataStoreReport, SourceFailure> {
    let flags = wire::every_row(answer, |row| {
        let flag: Flag<'_> = wire::exactly(row)?;
        Some((
            wire::text(flag.name)?,
            wire::exactly(flag.state) == Some("enabled"),
        ))
    })?;
    let khepri = flags.iter().find(|(name, _)| name.raw() == "khepri_db");
    let disabled = flags.iter().filter(|(_, is_enabled)| !is_enabled);
    Ok(MetadataStoreReport {
        khepri_enabled: khepri.map(|(_, is_enabled)| *is_enabled),
        disabled: disabled.map(|(name, _)| name.clone()).collect(),
    })
}

/// The names of flags or features.
pub(super) fn names(answer: &Answer) -> Result<Vec<Shown>, SourceFailure> {
    let name = |row: Raw<'_>| wire::text(wire::exactly::<Flag<'_>>(row)?.name);
    wire::every_row(answer, name)
}

/// All policies.
pub(super) fn policies(answer: &Answer) -> Result<Vec<Policy>, SourceFailure> {
    let list = wire::rows(answer, |row| policy(&wire::exactly(row)?))?;
    let (policies, skipped) = (list.rows, list.skipped_rows);
    // Policies affect each other, so an incomplete list is useless.
    if skipped > 0 {
        let all = policies.len() + skipped;
        let text = format!(
            "{}: {skipped} of {all} policies could not be read",
            answer.subject
        );
        return Err(SourceFailure::new(FailureKind::Malformed, text));
    }
    Ok(policies)
}

fn policy(row: &PolicyWire<'_>) -> Option<Policy> {
    Some(Policy {
        vhost: VhostName::new(&wire::string(row.vhost)?),
        name: wire::text(row.name)?,
        pattern: Shown::new(&wire::exactly::<String>(row.pattern)?),
        apply_to: wire::text(row.apply_to),
        priority: wire::exactly(row.priority),
        definition: row.definition.map_or_else(|| Shown::new("{}"), definition),
    })
}

/// The active alarms: none if the check reports ok, otherwise those it lists.
pub(super) fn alarms(answer: &Answer) -> Result<Vec<Alarm>, SourceFailure> {
    let check: Check<'_> = wire::whole(answer)?;
    if answer.status.is_success() && wire::string(check.status).as_deref() == Some("ok") {
        return Ok(Vec::new());
    }
    let listed: Vec<AlarmWire<'_>> = wire::exactly(check.alarms).unwrap_or_default();
    let alarms: Vec<Alarm> = listed.iter().filter_map(alarm).collect();
    if alarms.is_empty() || alarms.len() < listed.len() {
        let text = format!(
            "{}: the check reported neither ok nor any alarms",
            answer.subject
        );
        return Err(SourceFailure::new(FailureKind::Malformed, text));
    }
    Ok(alarms)
}

fn alarm(row: &AlarmWire<'_>) -> Option<Alarm> {
    Some(Alarm {
        node: wire::node(row.node)?,
        resource: AlarmResource::from_word(&wire::string(row.resource)?),
    })
}

/// Some releases send an empty definition as a list or an empty string.
fn definition(raw: &RawValue) -> Shown {
    Shown::new(match raw.get() {
        "[]" | "\"\"" => "{}",
        definition => definition,
    })
}

/// The logged-in user; before 3.9 the tags are a single string.
pub(super) fn user(answer: &Answer) -> Result<ApiUser, SourceFailure> {
    let user: UserWire<'_> = wire::whole(answer)?;
    let listed: Option<Vec<String>> = wire::exactly(user.tags);
    let tags = listed.or_else(|| {
        let text = wire::string(user.tags)?;
        Some(text.split(',').map(str::to_owned).collect())
    });
    if let Some(tags) = tags {
        Ok(ApiUser {
            name: wire::text(user.name).unwrap_or_default(),
            tags: tags.iter().map(|tag| Shown::new(tag)).collect(),
        })
    } else {
        let text = format!("{}: it does not list the user's tags", answer.subject);
        Err(SourceFailure::new(FailureKind::Malformed, text))
    }
}

/// Parses a failed check: a 503 that lists everything that would lose its quorum.
pub(super) fn quorum_critical(answer: &Answer) -> Option<Vec<QuorumMember>> {
    let check: Check<'_> = serde_json::from_str(&answer.body).ok()?;
    let queues: Vec<Critical<'_>> = wire::exactly(check.queues)?;
    if queues.is_empty() {
        return None;
    }
    let members = queues.into_iter().map(|queue| QuorumMember {
        // A process such as `rabbitmq_metadata` does not belong to a virtual host (seen on 4.3.6).
        vhost: VhostName::new(
            &wire::string(queue.virtual_host)
                .filter(|vhost| vhost != "(not applicable)")
                .unwrap_or_default(),
        ),
        name: QueueName::new(&wire::string(queue.name).unwrap_or_else(|| "?".to_owned())),
    });
    Some(members.collect())
}

/// Parses a failed check: a 503 that lists the virtual hosts that are down on the node.
pub(super) fn virtual_hosts_down(answer: &Answer) -> Option<Vec<VhostName>> {
    let check: Check<'_> = serde_json::from_str(&answer.body).ok()?;
    let names: Vec<String> = wire::exactly(check.virtual_hosts)?;
    (!names.is_empty()).then(|| names.iter().map(|name| VhostName::new(name)).collect())
}

/// Fails unless the check explicitly reports ok.
pub(super) fn says_ok(answer: &Answer) -> Result<(), SourceFailure> {
    let check: Check<'_> = wire::whole(answer)?;
    if wire::string(check.status).as_deref() == Some("ok") {
        Ok(())
    } else {
        let text = format!("{}: the check did not report ok", answer.subject);
        Err(SourceFailure::new(FailureKind::Malformed, text))
    }
}
