//! Owns the views that cover only the node that answers: while it waits for a silent peer, and for a
//! user without the tag `monitoring`.

use super::{ClusterName, Overview};
use crate::http::Answer;
use crate::management::wire;
use rmqtop_model::{
    BrokerReport, FailureKind, NodeName, NodeRow, SourceFailure, Version, ViewScope,
};

/// A node's report on itself only: its cluster name, its version, and the fact that it responds.
pub(crate) fn own_view(
    node: &NodeName,
    name: &Answer,
    version: Option<&Answer>,
) -> Result<BrokerReport, SourceFailure> {
    let name: ClusterName<'_> = wire::whole(name)?;
    let version = version.and_then(|answer| serde_json::from_str::<String>(&answer.body).ok());
    Ok(BrokerReport {
        cluster_name: wire::text(name.name),
        version: version.map(|text| Version::parse(&text)),
        ..alone(node.clone(), ViewScope::Itself)
    })
}

/// What an overview without statistics tells a user who may not list the nodes. Its counts cover only
/// that user's virtual hosts, so they are left out.
pub(crate) fn tenant_view(
    declared: &NodeName,
    overview: &Answer,
) -> Result<BrokerReport, SourceFailure> {
    let head: Overview<'_> = wire::whole(overview)?;
    let Some(version) = wire::string(head.rabbitmq_version) else {
        let text = format!("{}: it names no version of RabbitMQ", overview.subject);
        return Err(SourceFailure::new(FailureKind::Malformed, text));
    };
    let node = wire::node(head.node).unwrap_or_else(|| declared.clone());
    Ok(BrokerReport {
        cluster_name: wire::text(head.cluster_name),
        version: Some(Version::parse(&version)),
        erlang_version: wire::text(head.erlang_version),
        ..alone(node, ViewScope::Hidden)
    })
}

/// A response proves that the app of `node` runs, because the listener belongs to the app.
fn alone(node: NodeName, scope: ViewScope) -> BrokerReport {
    BrokerReport {
        answered_by: Some(node.clone()),
        nodes: vec![NodeRow {
            name: node,
            node_type: None,
            running: Some(true),
            being_drained: None,
            partitions: Vec::new(),
            stats: None,
        }],
        scope,
        ..BrokerReport::default()
    }
}
