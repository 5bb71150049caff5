//! A finding that a run in progress causes stays visible, but raises no alert. A fault that
//! no run causes, such as an alarm or a VIP without a holder, counts even if it concerns the run's
//! target.

use super::Severity;
use super::finding::Finding;
use crate::rules::{Rule, Trait};
use rmqtop_model::{Model, Moment, Ordered, Subject};

impl Finding {
    pub(crate) fn may_be_expected(&self) -> bool {
        let is_of_front = matches!(
            self.rule,
            Rule::H1 | Rule::D20 | Rule::V1 | Rule::V2 | Rule::N5
        );
        self.counts()
            && self.severity > Severity::Info
            && (is_of_front || self.rule.has(Trait::ByMemberRun) && self.rule != Rule::S1)
    }
}

/// Marks the expected findings and their consequences, and sorts them after the others.
pub(super) fn mark(model: &Model, findings: &mut [Finding], now: Moment) {
    if model.expected.is_empty() {
        return;
    }
    let mut is_expected = false;
    for finding in findings.iter_mut() {
        // A finding's consequences come directly after it.
        if finding.consequence_of.is_none() {
            is_expected = is_caused(model, finding, now);
        }
        // A run may stop a load balancer, but then the VIP must move.
        let is_outage = finding.rule == Rule::D19 && finding.severity == Severity::Critical;
        if is_expected && is_outage {
            finding.consequence_of = None;
        }
        finding.expected = is_expected && !is_outage;
    }
    findings.order_by_key(|finding| finding.expected);
}

fn is_caused(model: &Model, finding: &Finding, now: Moment) -> bool {
    if finding.rule == Rule::R2 {
        return true;
    }
    let expected = &model.expected;
    let is_of_member = || {
        let node = model.node_of(&finding.subject);
        node.is_some_and(|node| expected.nodes.contains(&node))
    };
    let is_named = match (finding.rule, &finding.subject) {
        (Rule::S3, server) => expected.has_server(server),
        (Rule::H1 | Rule::D20, Subject::Balancer(host)) => expected.balancers.contains(host),
        (Rule::V1 | Rule::V2, _) => expected.moves_vips,
        // A member that stops leaves its mirrors to others, and comes back with empty ones.
        (Rule::Q8, _) => !expected.nodes.is_empty(),
        (Rule::N5, _) => {
            let mut away = model.nodes(now).into_iter().filter(|it| it.state.is_away());
            away.all(|it| expected.nodes.contains(&it.name))
        }
        _ => false,
    };
    is_named || (finding.rule.has(Trait::ByMemberRun) && is_of_member())
}
