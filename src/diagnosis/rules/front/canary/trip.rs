//! Owns S9: clients can connect, but the canary's message does not come back.

use super::ways;
use crate::causes::cause::WithStep;
use crate::facts::vip::ClientEndpoint;
use crate::facts::{SourceFact, VipFact};
use crate::findings::finding::{Finding, Root};
use crate::findings::{Severity, is_blind};
use crate::rules::Rule;
use rmqtop_model::inventory::CANARY_PERMISSIONS;
use rmqtop_model::{Denial, DenialReason, Greeting, Model, Moment, RoundTrip, Subject};
use rmqtop_runbooks::Runbook;
use std::collections::BTreeMap;

/// How a broker's log names a canary's queue, and the exchange that it publishes to.
const QUEUE: &str = "queue 'rmqtop.canary.";
const EXCHANGE: &str = "exchange 'amq.default'";

/// The current round trips, each with its path.
fn all(model: &Model, now: Moment) -> Vec<(ClientEndpoint, &RoundTrip)> {
    let trips = ways(model).filter_map(|(way, place)| {
        let Greeting::Served(report) = model.greeting(&way, now)? else {
            return None;
        };
        Some((place, report.round_trip.as_ref()?))
    });
    trips.collect()
}

/// S9.
pub(super) fn stuck(model: &Model, now: Moment) -> Option<Finding> {
    let trips = all(model, now);
    let mut reasons: BTreeMap<String, (&RoundTrip, Vec<ClientEndpoint>)> = BTreeMap::new();
    let mut root = Root::majority(model);
    for (place, trip) in &trips {
        match trip {
            RoundTrip::Done { .. } | RoundTrip::Denied(_) => continue,
            RoundTrip::Blocked(_) => match model.alarms(now).first() {
                Some(alarm) => root = Root::new(Rule::D10, Subject::Node(alarm.node.clone())),
                None if is_blind(model, now) => {}
                // The alarm has ended since.
                None => continue,
            },
            RoundTrip::Failed(_) => {}
        }
        let (_, at) = reasons.entry(trip.failure()?).or_insert((trip, Vec::new()));
        at.push(place.clone());
    }
    let failed: Vec<ClientEndpoint> = reasons.values().flat_map(|(_, at)| at).cloned().collect();
    let (severity, title) = match failed.len() {
        0 => return None,
        // One slow answer may be a busy moment.
        several if several > 1 && several == trips.len() => {
            (Severity::Critical, VipFact::AllTripsFail)
        }
        _ => (Severity::Warning, VipFact::TripsFail { at: failed }),
    };
    let lines = reasons
        .into_values()
        .map(|(trip, at)| VipFact::TripFailure {
            at,
            trip: trip.clone(),
        });
    Some(
        Finding::new(Rule::S9, severity, model.subject(), title)
            .evidence(lines)
            .follows(root),
    )
}

/// S6: the canary logs in, but may not use its queue. Where it sends nothing from here, the brokers' logs
/// show what it was refused elsewhere.
pub(super) fn denied(model: &Model, now: Moment) -> Option<Finding> {
    let trips = all(model, now);
    let refusal = if trips.is_empty() {
        let denials = model.ongoing_denials(now);
        let own = denials.iter().find(|it| is_own(model, &it.denial))?;
        let line = own.denial.line.clone();
        VipFact::CanaryRefusalLogged { line }
    } else {
        trips.iter().find_map(|(_, trip)| match trip {
            RoundTrip::Denied(said) => Some(VipFact::CanaryRefusal { said: said.clone() }),
            RoundTrip::Done { .. } | RoundTrip::Blocked(_) | RoundTrip::Failed(_) => None,
        })?
    };
    let title = VipFact::CanaryMayNotSend;
    let [configure, write, read] = CANARY_PERMISSIONS;
    let grant = Runbook::PermissionSet
        .command()
        .placeholder("USER")
        .left_open("--vhost VHOST")
        .flag("add")
        .option("configure", configure)
        .option("write", write)
        .option("read", read);
    let cause = SourceFact::CanaryLacksPermission.then(grant.run(&model.aim));
    let finding = Finding::new(Rule::S6, Severity::Warning, model.subject(), title);
    Some(finding.evidence([refusal]).causes([cause]))
}

/// Whether a canary was refused, and no client: that of this configuration, or of another.
pub(crate) fn is_canary_refusal(model: &Model, denial: &Denial) -> bool {
    denial.is_canary || denial.line.as_str().contains(QUEUE) || is_own(model, denial)
}

/// Whether the configured canary was refused its queue or the exchange that it publishes to.
fn is_own(model: &Model, denial: &Denial) -> bool {
    let (DenialReason::Resource(user, vhost), Some((own_user, own_vhost))) =
        (&denial.reason, &model.canary_login)
    else {
        return false;
    };
    let line = denial.line.as_str();
    (user, vhost) == (own_user, own_vhost) && (line.contains(QUEUE) || line.contains(EXCHANGE))
}

#[cfg(test)]
mod tests {
    use super::{denied, is_canary_refusal};
    use rmqtop_model::{HostName, Model, Moment, Observation, SourceId, SourceKind, VhostName};
    use rstest::rstest;

    #[rstest]
    #[case::its_publish("exchange 'amq.default'", "/", "canary", true, true)]
    #[case::its_queue("queue 'rmqtop.canary.1'", "/", "canary", true, true)]
    #[case::another_canary("queue 'rmqtop.canary.1'", "/", "other", true, false)]
    #[case::another_user("exchange 'amq.default'", "/", "app", false, false)]
    #[case::another_vhost("exchange 'amq.default'", "shop", "canary", false, false)]
    #[case::a_client_with_its_login("exchange 'orders'", "/", "canary", false, false)]
    fn a_session_that_sends_nothing_tells_refusals_apart(
        #[case] resource: &str,
        #[case] vhost: &str,
        #[case] user: &str,
        #[case] is_of_a_canary: bool,
        #[case] is_reported: bool,
    ) {
        let log = format!(
            "log\ntimes 9\nline 1970-01-01 00:00:01.0+00:00 [error] <0.1.0> Channel error on connection <0.2.0> (a:1 -> b:2), channel 1:\n\
             line operation basic.publish caused a channel exception access_refused: \
             write access to {resource} in vhost '{vhost}' refused for user '{user}'\nclock 2 +0000\nend\n"
        );
        let read = SourceKind::Admission.spec().script.unwrap().read;
        let mut model = Model::default();
        model.canary_login = Some(("canary".into(), VhostName::new("/")));
        model.apply(Observation {
            source: SourceId::new(SourceKind::Admission, HostName::parse("node1").unwrap()),
            at: Moment::ORIGIN,
            took: std::time::Duration::ZERO,
            outcome: Ok(read(&log).unwrap()),
        });
        let denial = &model.ongoing_denials(Moment::ORIGIN)[0].denial;
        assert_eq!(is_canary_refusal(&model, denial), is_of_a_canary);
        assert_eq!(denied(&model, Moment::ORIGIN).is_some(), is_reported);
    }
}
