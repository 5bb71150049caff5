//! Adds to a finding the incident that is still open on its host, if the history was read. It is evidence, not a cause.

use super::draft::{Draft, Severity};
use crate::model::Model;
use crate::model::format::age;
use crate::model::incidents::{Incident, host_of};
use crate::model::moment::Moment;
use crate::model::subject::Subject;

pub(super) fn add(model: &Model, findings: &mut [Draft], now: Moment) {
    let incidents = model
        .chronicle
        .as_ref()
        .map_or(&[][..], |chronicle| &chronicle.incidents);
    for finding in findings
        .iter_mut()
        .filter(|finding| finding.consequence_of.is_none() && finding.severity > Severity::Info)
    {
        let words = still_open(model, incidents, finding, now);
        finding.evidence.extend(words.map(Into::into));
    }
}

/// The incident on the same host that had not ended when the history was read.
fn still_open(
    model: &Model,
    incidents: &[Incident],
    finding: &Draft,
    now: Moment,
) -> Option<String> {
    let host = if let Subject::Node(node) = &finding.subject {
        host_of(&model.inventory, node.as_str())
    } else if let Subject::Host(host) | Subject::Balancer(host) = &finding.subject {
        host.as_str().into()
    } else {
        return None;
    };
    let incident = incidents
        .iter()
        .rfind(|incident| incident.end.is_none() && incident.host.as_ref() == Some(&host))?;
    let cause = incident
        .cause
        .as_ref()
        .map(|cause| format!(": {cause}"))
        .unwrap_or_default();
    Some(format!(
        "logged {} ago: {}{cause}",
        age(now.wall.duration_since(incident.start).unsigned_abs()),
        incident.title
    ))
}
