//! Owns S5: part of an answer could not be parsed. Its content is unknown, so no other check draws
//! conclusions from what is missing.

use crate::facts::SourceFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::{Model, Moment, SourceKind, Subject, UnreadLine};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[
        SourceKind::Management,
        SourceKind::Haproxy,
        SourceKind::Queues,
    ],
    S5 [] {
        title: "rows could not be read",
        impact: "Part of a response has a format that rmqtop does not recognise",
        more: "rmqtop draws no conclusions from the missing rows.",
        needs: "The source that is named.",
        next: "Look at that source with another tool, and report its response as an rmqtop bug.",
        origin: "A rule of rmqtop: nothing is concluded from a row that is missing.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut findings = Vec::new();
    let unread =
        |subject, title: SourceFact| Finding::new(Rule::S5, Severity::Warning, subject, title);
    for (host, report) in model.views(now) {
        if report.skipped_rows > 0 {
            let title = SourceFact::UnreadNodes {
                host: host.clone(),
                rows: report.skipped_rows,
            };
            findings.push(unread(Subject::Host(host.clone()), title));
        }
    }
    let queues = model
        .queues
        .current(now, model.spec_of(SourceKind::Queues).fresh);
    if let Some(page) = queues.filter(|page| page.skipped_rows > 0) {
        let rows = page.skipped_rows;
        findings.push(unread(model.subject(), SourceFact::UnreadQueues { rows }));
    }
    for (host, _) in model.inventory.balancers() {
        let Some(report) = model.balancer(&host.name, now) else {
            continue;
        };
        if !report.unread.is_empty() {
            let title = SourceFact::UnreadStatistics {
                host: host.name.clone(),
                lines: report.unread.len(),
            };
            let finding = unread(Subject::Balancer(host.name.clone()), title);
            findings.push(finding.evidence(report.unread.iter().filter_map(whose)));
        }
    }
    findings
}

/// Names the proxy and server of a line, as far as they could be parsed.
fn whose(line: &UnreadLine) -> Option<SourceFact> {
    let proxy = line.proxy.clone()?;
    Some(match line.server.clone() {
        Some(server) => SourceFact::UnreadServerLine { proxy, server },
        None => SourceFact::UnreadProxyLine { proxy },
    })
}
