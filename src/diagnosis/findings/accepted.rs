//! Owns the findings that the operator has accepted, with a reason. They stay visible but do not
//! count until the acceptance expires. Critical findings cannot be accepted.

use super::Severity;
use super::finding::Finding;
use crate::facts::SymptomFact;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use rmqtop_model::{Accepted, Model, Moment, Ordered};

/// Marks accepted findings and their consequences, and sorts them last. Where an acceptance no
/// longer applies, adds the reason.
pub(crate) fn mark(model: &Model, findings: &mut [Finding], now: Moment) {
    if model.inventory.accepted.is_empty() {
        return;
    }
    let today = now.wall.to_zoned_datetime(TimeZone::UTC).date();
    let mut reason = None;
    for finding in findings.iter_mut() {
        // A finding's consequences come directly after it.
        if finding.consequence_of.is_none() {
            let subject = finding.subject.name();
            let accepted = &model.inventory.accepted;
            let answer = accepts(accepted, finding.id(), &subject, finding.severity, today);
            reason = answer.unwrap_or_else(|counts| {
                finding.evidence.push(counts.into());
                None
            });
        }
        finding.accepted.clone_from(&reason);
    }
    findings.order_by_key(|finding| finding.accepted.is_some());
}

/// Why a finding or a lint is accepted; `None` if it is not.
///
/// # Errors
///
/// Returns why it still counts, although the configuration accepts it.
pub(crate) fn accepts(
    accepted: &[Accepted],
    id: &str,
    subject: &str,
    severity: Severity,
    today: Date,
) -> Result<Option<String>, SymptomFact> {
    let fits = |known: &&Accepted| {
        known.id.eq_ignore_ascii_case(id) && known.subject.as_ref().is_none_or(|it| it == subject)
    };
    let Some(known) = accepted.iter().find(fits) else {
        return Ok(None);
    };
    let reason = known.reason.clone();
    match known.until {
        _ if severity == Severity::Critical => Err(SymptomFact::AcceptedButCritical { reason }),
        Some(until) if until < today => Err(SymptomFact::AcceptanceExpired { until, reason }),
        _ => Ok(Some(reason)),
    }
}

/// Lets `fold` put these findings of one rule below a common one, if they are many. Each keeps its subject,
/// and so its identity. Accepted ones stay apart, so that the common one does not bring them back.
pub(crate) fn capped(model: &Model, found: Vec<Finding>) -> Vec<Finding> {
    const LISTED: usize = 50;
    let is_accepted = |it: &Finding| {
        model.inventory.accepted.iter().any(|known| {
            known.id.eq_ignore_ascii_case(it.id()) && known.subject == Some(it.subject.name())
        })
    };
    let (mut all, mut counting): (Vec<_>, Vec<_>) = found.into_iter().partition(is_accepted);
    counting.order_by_key(|finding| std::cmp::Reverse(finding.severity));
    let unlisted = Some(counting.len().saturating_sub(LISTED));
    let listed = counting.into_iter().take(LISTED);
    all.extend(listed.map(|finding| Finding {
        unlisted,
        ..finding
    }));
    all
}
