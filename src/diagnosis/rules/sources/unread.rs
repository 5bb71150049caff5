//! Owns S5: part of an answer could not be parsed. Its content is unknown, so no other check draws
//! conclusions from what is missing.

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
    let mut say = |subject: Subject, count: usize, one: &str, of: String, which: Vec<String>| {
        let what = if count == 1 {
            format!("1 {one}")
        } else {
            format!("{count} {one}s")
        };
        let title = format!("{what} of {of} could not be read");
        let finding = Finding::new(Rule::S5, Severity::Warning, subject, title);
        findings.push(finding.evidence(which));
    };
    for (host, report) in model.views(now) {
        if report.skipped_rows > 0 {
            let of = format!("the nodes that {host} lists");
            say(
                Subject::Host(host.clone()),
                report.skipped_rows,
                "row",
                of,
                Vec::new(),
            );
        }
    }
    let queues = model
        .queues
        .current(now, model.spec_of(SourceKind::Queues).fresh);
    if let Some(page) = queues.filter(|page| page.skipped_rows > 0) {
        let of = "the queues".to_owned();
        say(model.subject(), page.skipped_rows, "row", of, Vec::new());
    }
    for (host, _) in model.inventory.balancers() {
        let Some(report) = model.balancer(&host.name, now) else {
            continue;
        };
        if !report.unread.is_empty() {
            let of = format!("HAProxy's statistics on {}", host.name);
            let which = report.unread.iter().filter_map(whose).collect();
            let subject = Subject::Balancer(host.name.clone());
            say(subject, report.unread.len(), "line", of, which);
        }
    }
    findings
}

/// Names the proxy and server of a line, as far as they could be parsed.
fn whose(line: &UnreadLine) -> Option<String> {
    let proxy = line.proxy.as_ref()?;
    Some(match &line.server {
        Some(server) => format!("the line of {server} in {proxy}"),
        None => format!("a line of {proxy}"),
    })
}
