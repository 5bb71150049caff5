//! Owns S17: a host answers, but not whether its member turns clients away.

use crate::causes::cause::NextStep;
use crate::facts::SourceFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::model::freshness_limit;
use rmqtop_model::{Model, Moment, NodeState, Rmqtop, SourceKind};
use rmqtop_runbooks::advice;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Admission],
    S17 [] {
        title: "it is not known whether a member turns clients away",
        impact: "An expired certificate, refused logins or exhausted descriptors may go unreported",
        needs: "Nothing: the failed query is the evidence.",
        next: "Look at the load of its host, and check again.",
        origin: "A rule of rmqtop: missing data never counts as healthy.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let found = model.inventory.nodes().filter_map(|(host, node)| {
        let failure = model.unread_admission(&host.name, now)?;
        let view = model.node(node, now);
        // The query is rare, so a failure outlasts the reboot that caused it.
        let back = model.is_back_for(node, now);
        let is_settled = back.is_none_or(|it| it > freshness_limit(SourceKind::Admission));
        (is_settled && view.state == NodeState::Running).then(|| {
            let title = SourceFact::AdmissionUnread { node: node.clone() };
            let failed = SourceFact::FailedRequest {
                message: failure.message.clone(),
            };
            let next = NextStep::Manual(advice!(
                "look at the load of {}, then {}",
                host.name,
                model.aim.quoted(Rmqtop::Check)
            ));
            Finding::new(Rule::S17, Severity::Unknown, view.subject(), title)
                .evidence([failed])
                .causes([next])
        })
    });
    found.collect()
}
