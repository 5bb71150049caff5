//! The detectors, which notice an outage by its effect on messages and clients, and the passes that keep their
//! list short.

mod given_log;
pub(crate) mod lagging;
pub(crate) mod log_hints;
pub(crate) mod ports;
pub(crate) mod reconnects;
pub(crate) mod repeats;

pub(crate) mod stopped;
pub mod vanishing;

pub(crate) use crate::facts::symptoms::words::queue_label;

use super::Rule;
use crate::facts::SymptomFact;
use crate::facts::symptoms::words::Tally;
use crate::findings::Severity;
use crate::findings::finding::{Finding, Root};
use rmqtop_model::{Model, Ordered};
use std::cmp::Reverse;

/// How many further cases a finding lists.
const LISTED: usize = 5;

/// Drops the symptoms that a rule reports in full.
pub(crate) fn drop_explained(found: &mut Vec<Finding>) {
    let all: Vec<Root> = found.iter().map(Finding::as_root).collect();
    found.retain(|finding| {
        // A rule that knows an entry or a port quotes it itself.
        if matches!(finding.rule, Rule::F3 | Rule::F4) {
            let root = finding.part_of.as_ref();
            return root.is_none_or(|root| all.iter().all(|other| other.rule != root.rule));
        }
        let is_alike = |other: &Root| {
            other.subject == finding.subject
                && matches!(other.rule, Rule::Q4 | Rule::Q12 | Rule::Q13)
        };
        finding.rule != Rule::F5 || finding.severity > Severity::Info || !all.iter().any(is_alike)
    });
}

pub(crate) fn merge_loose(model: &Model, found: &mut Vec<Finding>) {
    for rule in [Rule::F2, Rule::F3, Rule::F4, Rule::F6] {
        merge(model, found, rule);
    }
}

/// Leaves one unexplained finding of this rule: the gravest, and of those the newest. It lists the others.
fn merge(model: &Model, found: &mut Vec<Finding>, rule: Rule) {
    // A stop that is a warning has evidence of its own, which says nothing about other queues.
    let is_loose = |finding: &mut Finding| {
        finding.rule == rule
            && finding.consequence_of.is_none()
            && (rule != Rule::F2 || finding.severity == Severity::Info)
    };
    let mut loose: Vec<Finding> = found.extract_if(.., is_loose).collect();
    loose.order_by_key(|finding| {
        Reverse((
            finding.severity,
            finding.span.began.filter(|_| rule == Rule::F2),
        ))
    });
    let mut loose = loose.into_iter();
    let Some(mut first) = loose.next() else {
        return;
    };

    // Jobs end all day, and share one finding.
    if rule == Rule::F2 {
        let own = std::mem::replace(&mut first.subject, model.subject());
        first.also_about.push(own);
    }
    if rule == Rule::F2 && loose.len() > 0 {
        first.title = SymptomFact::Likewise {
            fact: Box::new(first.title),
            others: loose.len(),
        }
        .into();
    }
    let unlisted = Tally {
        number: loose.len().saturating_sub(LISTED),
        origin: first.title.origin(),
    };
    for other in loose.take(LISTED) {
        let fact = Box::new(other.title.clone());
        let case = match other.next_step() {
            Some(step) if Some(step) != first.next_step() => SymptomFact::OtherCaseWithStep {
                fact,
                step: Box::new(step.clone()),
            },
            Some(_) | None => SymptomFact::OtherCase { fact },
        };
        first.evidence.push(case.into());
    }
    if unlisted.number > 0 {
        first = first.evidence([SymptomFact::UnlistedCases { cases: unlisted }]);
    }
    found.push(first);
}
