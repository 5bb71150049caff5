//! Finds the hosts that resolve a member's name to an address that is not that member's, as `lint` does for
//! their hosts files. `cut_off` and partitions name these before they blame a firewall.

use crate::causes::cause::{Cause, NextStep};
use crate::facts::MemberFact;
use crate::findings::finding::Finding;
use crate::rules::Rule;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    Found, HostEntry, HostName, IntoTree, Met, Model, Moment, NameReport, NodeName, NodeState,
    PortKind, Rmqtop, SourceKind,
};
use rmqtop_runbooks::advice;
use std::collections::BTreeSet;
use std::net::IpAddr;

/// A name that leads one host astray.
pub(super) struct StaleName<'m> {
    pub(super) on: &'m HostName,
    pub(super) node: &'m NodeName,
    found: IpAddr,
    right: IpAddr,
}

pub(super) fn stale(model: &Model, now: Moment) -> Vec<StaleName<'_>> {
    let mut all = Vec::new();
    for (here, _) in model.inventory.nodes() {
        let Some(report) = Model::current(&model.names, &here.name, SourceKind::Names, now) else {
            continue;
        };
        for (there, node) in model.inventory.nodes() {
            let known = addresses(model, there, node, now);
            let (Found::Elsewhere(found), Some(right)) =
                (report.finds(node, &known), known.first())
            else {
                continue;
            };
            // A host may have a second network for the cluster, so the address must also fail.
            let mut others = model.inventory.hosts.iter();
            let is_foreign = found.is_loopback() || others.any(|it| it.addresses.contains(&found));
            let fails = match (epmd(report, node), model.node(node, now).state) {
                (None | Some(Met::Open), _) | (_, NodeState::Unreachable) => false,
                (Some(Met::Refused), state) => state == NodeState::Running,
                (Some(Met::Silent | Met::Rejected), _) => true,
            };
            let is_apart = !here.addresses.contains(right) && !right.is_loopback();
            all.extend((is_apart && (is_foreign || fails)).then_some(StaleName {
                on: &here.name,
                node,
                found,
                right: *right,
            }));
        }
    }
    all
}

fn epmd(report: &NameReport, node: &NodeName) -> Option<Met> {
    let tried = report.ports_of(node).find(|it| it.door == PortKind::Epmd);
    tried.map(|it| it.met)
}

/// Where the other hosts reach a member by its name, and then its declared addresses.
fn addresses(model: &Model, host: &HostEntry, node: &NodeName, now: Moment) -> Vec<IpAddr> {
    let reports = model.names.keys();
    let reports = reports.filter_map(|on| Model::current(&model.names, on, SourceKind::Names, now));
    let reached = reports.filter_map(|report| match report.finds(node, &[]) {
        Found::There(at) if epmd(report, node) == Some(Met::Open) => Some(at),
        Found::There(_) | Found::Elsewhere(_) | Found::Nowhere => None,
    });
    let is_foreign = |at: &IpAddr| {
        let mut others = model
            .inventory
            .hosts
            .iter()
            .filter(|it| it.name != host.name);
        at.is_loopback() || others.any(|it| it.addresses.contains(at))
    };
    let reached = reached.filter(|at| !is_foreign(at));
    reached.chain(host.addresses.iter().copied()).collect()
}

/// The cause as `first` sees it, and the repair for all hosts; `None` without a stale name there.
pub(super) fn blame(all: &[StaleName<'_>], first: &HostName) -> Option<(Cause, String)> {
    let own: Vec<&StaleName<'_>> = all.iter().filter(|it| it.on == first).collect();
    own.first()?;
    let names = own
        .iter()
        .map(|stale| (stale.node.host_part().to_owned(), stale.found, stale.right));
    let cause = Cause::from(MemberFact::NamesStale {
        host: first.clone(),
        names: names.collect(),
    });
    let hosts: BTreeSet<&HostName> = all.iter().map(|it| it.on).into_set();
    let entries = all.iter();
    let entries = entries.map(|it| format!("`{} {}`", it.right, it.node.host_part()));
    let repair = format!(
        "correct /etc/hosts, or DNS, on {}: {}",
        and(hosts),
        and(entries.into_set())
    );
    Some((cause, repair))
}

/// Gives D16 its cause, if members that run cannot find each other.
pub(super) fn explain_partition(model: &Model, finding: &mut Finding, now: Moment) {
    if finding.rule != Rule::D16 {
        return;
    }
    let all = stale(model, now);
    if let Some((cause, repair)) = all.first().and_then(|it| blame(&all, it.on)) {
        finding.causes = vec![cause];
        let step = NextStep::Manual(advice!(
            "{repair}; then {}",
            model.aim.quoted(Rmqtop::Check)
        ));
        finding.causes.push(step.into());
    }
}
