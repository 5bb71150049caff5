//! Owns the order of remedies for a running member that turns clients away, whatever the reason: first its
//! server is taken out, then the member is repaired, and then S3 says to put the server back.

pub(crate) mod denials;
mod grant;
pub(crate) mod out_of_descriptors;
pub(crate) mod unread;

use super::vhost;
use crate::facts::ResourceFact;
use crate::findings::finding::{Finding, Root};
use crate::rules::{Rule, certificate};
use rmqtop_model::{IntoTree, KnownServer, Model, Moment, NodeName, Subject};
use rmqtop_runbooks::{Runbook, Suggestion};
use std::collections::BTreeSet;

/// The finding that says why this member turns away the clients of its load balancers.
pub(crate) fn root(model: &Model, node: &NodeName, now: Moment) -> Option<Root> {
    let own = |rule| Some(Root::new(rule, Subject::Node(node.clone())));
    if out_of_descriptors::shortage(model, node, now).is_some() {
        own(Rule::S15)
    } else if !vhost::down_on(model, node, now).is_empty() {
        own(Rule::Q6)
    } else if denials::full_node(model, node, now).is_some() {
        own(Rule::S11)
    } else {
        certificate::keeps_out(model, node, now).then(|| Root::new(Rule::S7, model.subject()))
    }
}

/// Whether a finding needs to know who holds the connections of this member.
pub(crate) fn is_crowded(model: &Model, node: &NodeName, now: Moment) -> bool {
    out_of_descriptors::shortage(model, node, now).is_some()
        || denials::full_node(model, node, now).is_some()
}

/// The servers of a member on the load balancers that answer.
pub(crate) fn servers<'m>(model: &'m Model, node: &NodeName, now: Moment) -> Vec<KnownServer<'m>> {
    let balancers = model.inventory.balancers().map(|(host, _)| &host.name);
    let answering = balancers.filter(|on| model.balancer(on, now).is_some());
    let all = answering.flat_map(|on| model.known_servers(on));
    all.filter(|it| model.member_behind(it.on, it.server).map(|(of, _)| of) == Some(node))
        .collect()
}

fn can_set_servers(model: &Model) -> bool {
    let mut balancers = model.inventory.balancers();
    balancers.all(|(host, entry)| model.takes_commands(host) && entry.socket.is_some())
}

/// The command that puts these servers into a state.
pub(super) fn set_servers(servers: &[KnownServer<'_>], state: &str) -> Suggestion {
    let names: BTreeSet<&str> = servers.iter().map(|it| it.server.name.as_str()).into_set();
    Runbook::LbServer
        .command()
        .word(Vec::from_iter(names).join(","))
        .word(state)
}

/// Offers to take the member's servers out while that helps clients, and otherwise adds the `repair`.
pub(crate) fn remedied(
    model: &Model,
    node: &NodeName,
    now: Moment,
    finding: Finding,
    repair: impl FnOnce(Finding) -> Finding,
) -> Finding {
    let mut used = servers(model, node, now);
    used.retain(|it| it.server.takes_clients());
    let has_relief = |it: &KnownServer<'_>| {
        let others = it.backend.servers.iter().filter(|it| it.takes_clients());
        let mut members = others.filter_map(|other| model.member_behind(it.on, other));
        members.any(|(other, _)| other != node && root(model, other, now).is_none())
    };
    if used.is_empty() || !used.iter().all(has_relief) {
        return repair(finding);
    }
    if !can_set_servers(model) {
        let by_hand = used.iter().map(|known| ResourceFact::ServerToDrainByHand {
            on: known.on.clone(),
            backend: known.backend.name.clone(),
            server: known.server.name.clone(),
        });
        return repair(finding.evidence(by_hand));
    }
    let aim = model.aim.clone();
    finding
        .evidence([ResourceFact::ServerToDrain { aim }])
        .answered_by(set_servers(&used, "drain"))
}

/// The findings that explain this one, if they are reported: a member without descriptors also fails its
/// health checks and its API, and an expired certificate also fails rmqtop's own requests.
pub(crate) fn explaining(model: &Model, finding: &Finding, about: Option<&NodeName>) -> Vec<Root> {
    let short = |node: &NodeName| Root::new(Rule::S15, Subject::Node(node.clone()));
    match (finding.rule, about) {
        _ if finding.blames_certificate => vec![Root::new(Rule::S7, model.subject())],
        (
            Rule::S1
            | Rule::N1
            | Rule::N7
            | Rule::N8
            | Rule::D1
            | Rule::D2
            | Rule::D3
            | Rule::S2
            | Rule::Q6,
            Some(node),
        ) => vec![short(node)],
        (Rule::D13 | Rule::D19 | Rule::D20 | Rule::D25, _) => {
            model.members().iter().map(short).collect()
        }
        _ => Vec::new(),
    }
}
