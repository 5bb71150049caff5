//! Owns what a finding means for clients: whether they can connect, and which queues they cannot use.

use super::Severity;
use super::finding::{Finding, Root};
use crate::causes::stall;
use crate::facts::MemberFact;
use crate::rules::{Rule, Trait};
use rmqtop_model::text::words::and;
use rmqtop_model::{Model, Moment, NodeState, Reach, Without};
use std::collections::BTreeMap;

/// Adds the impact on clients to every root finding.
pub(super) fn add(model: &Model, findings: &mut [Finding], now: Moment) {
    let mut queues: BTreeMap<Root, Vec<String>> = BTreeMap::new();
    for finding in findings.iter().filter(|finding| finding.rule == Rule::Q1) {
        if let Some(root) = &finding.consequence_of {
            queues
                .entry(root.clone())
                .or_default()
                .push(finding.title.to_string());
        }
    }
    let mut ways = None;
    for finding in findings.iter_mut().filter(|it| it.consequence_of.is_none()) {
        let shows_reach = finding.severity != Severity::Info && finding.rule.has(Trait::ShowsReach);
        let is_held_up = stall::is_reported_by(model, finding, now);
        let awaited = (shows_reach || is_held_up)
            .then(|| stall::awaited(model, now))
            .flatten();
        if let Some(awaited) = &awaited {
            if is_held_up {
                let waiting = MemberFact::MembersWait {
                    awaited: awaited.clone(),
                };
                let unread = std::mem::replace(&mut finding.title, waiting.into());
                finding.evidence.push(unread.into());
            }
            finding.impact.push("publishers and consumers may be stalled until the others give up on the silent member, usually after a minute".to_owned());
        }
        if shows_reach {
            let ways = ways.get_or_insert_with(|| model.reach(&Without::default(), now));
            let hung = hung_servers(model, now);
            let is_told = |way: &&Reach| {
                (awaited.is_none() && hung.is_none()) || !matches!(way, Reach::Open(_))
            };
            finding
                .impact
                .extend(ways.iter().filter(is_told).map(ToString::to_string));
            finding.impact.extend(hung);
        }
        let key = finding.as_root();
        finding
            .impact
            .extend(queues.remove(&key).into_iter().flatten());
        // S13 is on screen for good, and its title says all.
        let is_entailed =
            !finding.rule.has(Trait::General) && finding.rule != Rule::S13 && !finding.is_quiet();
        if finding.impact.is_empty() && is_entailed {
            let usual = finding.rule.definition().map(|rule| rule.impact.to_owned());
            finding.impact.extend(usual);
        }
    }
}

/// A check that only connects does not notice a member that hangs.
fn hung_servers(model: &Model, now: Moment) -> Option<String> {
    let nodes = model.nodes(now);
    let hung = nodes
        .iter()
        .filter(|node| node.state == NodeState::Hung && !node.known.served_by.is_empty());
    let names: Vec<_> = hung.map(|node| &node.name).collect();
    (!names.is_empty()).then(|| {
        format!(
            "the new clients that HAProxy sends to {} get no answer",
            and(names)
        )
    })
}
