//! N15: the hosts are new, and no cluster has been built on them. Every other finding then follows from that.

use crate::facts::MemberFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::{Model, Moment, NodeView, SourceKind};
use rmqtop_runbooks::Runbook;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Services, SourceKind::NodeStatus],
    N15 [] {
        title: "no cluster is set up on the hosts",
        impact: "Clients have no cluster to connect to",
        more: "Each host has either no RabbitMQ, or an empty node that runs alone.",
        needs: "SSH to every host.",
        next: "Run bootstrap, with --install if packages are missing.",
        origin: "RabbitMQ documentation, Clustering: a new node is a cluster of its own.",
    }
};

/// What shows that the node's host is new.
fn evidence(model: &Model, node: &NodeView<'_>, now: Moment) -> Option<MemberFact> {
    let host = &node.host?.name;
    if node.lacks_broker() {
        return Some(MemberFact::NoBroker { host: host.clone() });
    }
    let status = Model::current(&model.statuses, host, SourceKind::NodeStatus, now)?;
    let is_new = status.members().eq([&node.name]) && status.holdings?.is_fresh();
    is_new.then(|| MemberFact::AloneAndEmpty {
        node: node.name.clone(),
    })
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    if !model.may_be_unbuilt() {
        return Vec::new();
    }
    let nodes = model.nodes(now);
    let evidence: Option<Vec<MemberFact>> = nodes
        .iter()
        .map(|node| evidence(model, node, now))
        .collect();
    let Some(evidence) = evidence else {
        return Vec::new();
    };
    let title = MemberFact::Unbuilt { hosts: nodes.len() };
    let finding =
        Finding::new(Rule::N15, Severity::Critical, model.subject(), title).evidence(evidence);
    vec![if nodes.iter().any(NodeView::lacks_broker) {
        finding.answered_by(Runbook::Bootstrap.command().flag("install"))
    } else {
        finding.answered_by(Runbook::Bootstrap)
    }]
}
