//! The cause of a change, as far as the present findings show it. Used by the Timeline.

use super::cause::Cause;
use super::linker::{Occurrence, Thing};
use super::mechanisms::Harm;
use super::present;
use crate::findings::finding::Finding;
use crate::rules::{Rule, Trait};
use rmqtop_model::{ChangeKind, Model, Moment, NodeName, NodeState, ServerStatus};

/// What a run is expected to cause has none. Nor has a recovery, since what is still wrong does not explain it.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "no finding explains the others"
)]
pub fn cause(
    model: &Model,
    change: &ChangeKind,
    findings: &[Finding],
    now: Moment,
) -> Option<Cause> {
    match change {
        ChangeKind::Node {
            to: NodeState::Running,
            ..
        }
        | ChangeKind::Server {
            to: ServerStatus::Up(None),
            ..
        } => None,
        ChangeKind::Node { .. } | ChangeKind::Server { .. } | ChangeKind::Vip { .. } => {
            let finding =
                reported_by(model, change, findings).filter(|finding| !finding.expected)?;
            finding.cause_among(findings)
        }
        ChangeKind::Source { error: Some(_), .. } => {
            let host = change.subject(model);
            let silences = findings
                .iter()
                .filter(|finding| finding.rule == Rule::S1 && finding.subject == host);
            let root = silences
                .filter(|silence| !silence.expected)
                .find_map(|silence| silence.root_among(findings))?;
            Some(root.title.clone().into())
        }
        ChangeKind::Leaders { from, .. } => of_leaders(model, from, findings, now),
        _ => None,
    }
}

/// The finding that reports the state after this change. One about a member's disk does not say why it stopped.
pub fn reported_by<'a>(
    model: &Model,
    change: &ChangeKind,
    findings: &'a [Finding],
) -> Option<&'a Finding> {
    let subject = change.subject(model);
    let is_of_member = matches!(change, ChangeKind::Node { .. });
    findings.iter().find(|finding| {
        finding.subject.is_about(&subject)
            && (!is_of_member || finding.rule.has(Trait::Member) || finding.expected)
    })
}

/// Only the member that they have left can explain a move of leaders.
fn of_leaders(
    model: &Model,
    member: &NodeName,
    findings: &[Finding],
    now: Moment,
) -> Option<Cause> {
    let elections = Occurrence {
        harms: vec![Harm::Elections],
        things: vec![Thing::Member(member.clone())],
        ..Occurrence::default()
    };
    let mut faults = findings.iter().filter(|finding| !finding.expected);
    let cause = faults.find(|finding| present::cause(model, finding, now).explains(&elections))?;
    Some(cause.title.clone().into())
}
