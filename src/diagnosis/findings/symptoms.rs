//! The detectors, which notice an outage by its effect on messages and clients, and the pass that lets the other rules explain
//! what they noticed.

mod given_log;
pub(super) mod lagging;
mod links;
pub(super) mod log_hints;
pub(super) mod ports;
pub(super) mod repeats;
mod stop_clues;
pub(super) mod stopped;
pub(super) mod vanishing;

use super::draft::{Draft, Rule, Severity, Trait};
use crate::model::Model;
use crate::model::collections::Ordered;
use crate::model::format::age;
use crate::model::moment::Moment;
use crate::model::name::{QueueName, VhostName};
use std::cmp::Reverse;
use std::time::Duration;

/// How many further cases a finding lists.
const LISTED: usize = 5;

pub(super) fn seconds(count: u64) -> String {
    age(Duration::from_secs(count))
}

/// `orders`, or `orders (vhost shop)`.
pub(super) fn queue_label(vhost: &VhostName, name: &QueueName) -> String {
    if vhost.0.raw() == "/" {
        name.to_string()
    } else {
        format!("{name} (vhost {vhost})")
    }
}

/// Puts each symptom below the finding that explains it, and lets independent signs confirm each other.
pub(super) fn explain(model: &Model, mut found: Vec<Draft>, now: Moment) -> Vec<Draft> {
    if !found.iter().any(|finding| {
        finding.rule.has(Trait::Symptom) || finding.onset.is_some() || finding.blames_peers
    }) {
        return found;
    }
    // A rule that knows an entry or a port quotes it itself.
    let rules: Vec<Rule> = found.iter().map(|finding| finding.rule).collect();
    found.retain(|finding| {
        !matches!(finding.rule, Rule::F3 | Rule::F4)
            || finding
                .consequence_of
                .as_ref()
                .is_none_or(|root| !rules.contains(&root.rule))
    });
    let all = found.clone();
    found.retain(|finding| {
        finding.rule != Rule::F5
            || finding.severity > Severity::Info
            || !all.iter().any(|other| {
                other.subject == finding.subject
                    && matches!(other.rule, Rule::Q4 | Rule::Q12 | Rule::Q13)
            })
    });
    let candidates = links::Candidates {
        model,
        all: &all,
        now,
    };
    for finding in &mut found {
        candidates.explain(finding);
    }
    for rule in [Rule::F2, Rule::F3, Rule::F4, Rule::F6] {
        merge(model, &mut found, rule);
    }
    found
}

/// Leaves one unexplained finding of this rule: the gravest, and of those the newest. It lists the others.
fn merge(model: &Model, found: &mut Vec<Draft>, rule: Rule) {
    let roots: Vec<_> = found.iter().map(Draft::as_root).collect();
    let is_loose = |finding: &mut Draft| {
        finding.rule == rule
            && finding
                .consequence_of
                .as_ref()
                .is_none_or(|root| !roots.contains(root))
    };
    let mut loose: Vec<Draft> = found.extract_if(.., is_loose).collect();
    loose.order_by_key(|finding| {
        (
            Reverse(finding.severity),
            finding
                .onset
                .as_ref()
                .filter(|_| rule == Rule::F2)
                .map(|onset| onset.seconds_ago),
        )
    });
    let mut loose = loose.into_iter();
    let Some(mut first) = loose.next() else {
        return;
    };
    if rule == Rule::F2 && first.severity == Severity::Info {
        first.subject = model.subject();
        first.also_about.clear();
    }
    if rule == Rule::F2 && loose.len() > 0 {
        first.title = format!("{}; likewise {} more", first.title, loose.len());
    }
    let unlisted = loose.len().saturating_sub(LISTED);
    let others = loose
        .take(LISTED)
        .map(|other| {
            match other
                .next_step()
                .filter(|step| Some(*step) != first.next_step())
            {
                Some(step) => format!("also: {}; for that: {}", other.title, step.words()),
                None => format!("also: {}", other.title),
            }
        })
        .collect::<Vec<_>>();
    found.push(
        first
            .evidence(others)
            .evidence((unlisted > 0).then(|| format!("and {unlisted} more"))),
    );
}
