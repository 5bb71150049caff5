//! Owns what a finding means for clients: whether they can connect, and which queues they cannot use.

use super::{Finding, Severity, explanation};
use crate::model::Model;
use crate::model::moment::Moment;
use crate::model::reach::Without;
use std::collections::BTreeMap;

/// Findings that may keep clients from connecting.
const OF_THE_WAY: [&str; 17] = [
    "N1", "N2", "N4", "N5", "D1", "D2", "D3", "D4", "D6", "D18", "N3", "H1", "H2", "H3", "V1",
    "V2", "V3",
];

/// Adds the impact on clients to every root finding.
pub(super) fn add(model: &Model, findings: &mut [Finding], now: Moment) {
    let mut queues: BTreeMap<(String, String), Vec<String>> = BTreeMap::new();
    for finding in findings.iter().filter(|finding| finding.id == "Q1") {
        if let Some(root) = &finding.consequence_of {
            let root = (root.id.clone(), root.subject.name());
            queues.entry(root).or_default().push(finding.title.clone());
        }
    }
    let mut ways = None;
    for finding in findings.iter_mut().filter(|it| it.consequence_of.is_none()) {
        if finding.severity != Severity::Info && OF_THE_WAY.contains(&finding.id.as_str()) {
            let ways = ways.get_or_insert_with(|| model.reach(&Without::default(), now));
            finding.impact.extend(ways.iter().map(ToString::to_string));
        }
        let key = (finding.id.clone(), finding.subject.name());
        finding
            .impact
            .extend(queues.remove(&key).into_iter().flatten());
        // S13 is on screen for good, and its title says all.
        if finding.impact.is_empty() && finding.id != "S13" {
            let means = explanation(&finding.id).map(|explained| explained.means);
            finding.impact.extend(means.map(first_sentence));
        }
    }
}

fn first_sentence(text: &str) -> String {
    let end = text.find(". ").unwrap_or(text.len());
    text.get(..end)
        .unwrap_or(text)
        .trim_end_matches('.')
        .to_owned()
}
