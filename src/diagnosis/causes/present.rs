//! Describes findings and logged errors to the linker: what harm each does or suffers, when it began, and what it touches.

use super::linker::{Occurrence, Onset, Thing};
use super::mechanisms::Harm;
use super::stall;
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::rules::{Rule, Trait};
use rmqtop_model::changes::span;
use rmqtop_model::metrics::flow::STEP;
use rmqtop_model::{ClientError, Model, Moment, Resource, StoppedActivity, Subject};

/// The samples date an effect up to this many seconds too late.
pub(crate) const SAMPLE_LAG: u64 = 50;
/// A client's first retry, and with it the first sign of a cause, may come this many seconds after its traffic has stopped.
const RETRY: u64 = 20;
/// Peers and health checks notice a silent member within this many seconds.
const NOTICED: u64 = 90;
/// Refusals are counted for five minutes, so a series of this age may be older.
const COUNTED: u64 = 240;
/// Older samples are a minute apart.
const FINE_SAMPLES: u64 = 600;

/// What these errors name. Applications without a name of their own cannot be told apart.
pub(crate) fn named_by(error: &ClientError) -> Vec<Thing> {
    let mut things = Vec::from_iter(error.vhost.clone().map(Thing::Vhost));
    things.extend(error.user.clone().map(Thing::User));
    if let (Some(vhost), Some(queue)) = (&error.vhost, &error.queue) {
        things.push(Thing::Queue(vhost.clone(), queue.clone()));
    }
    if error.application.is_some() || !error.applications.is_empty() {
        things.extend(error.clients().into_iter().map(Thing::Application));
    }
    things
}

pub(crate) fn logged_error(error: &ClientError) -> Occurrence {
    Occurrence {
        harms: vec![Harm::Errors],
        onset: Some(Onset::exact(error.first)),
        things: named_by(error),
        ..Occurrence::default()
    }
}

/// A finding as the cause of others.
pub(super) fn cause(model: &Model, finding: &Finding, now: Moment) -> Occurrence {
    let mut harms = Vec::new();
    if reports_errors(finding.rule) && finding.span.began.is_some() {
        harms.push(Harm::Errors);
    }
    if finding.severity >= Severity::Warning {
        harms.extend(harms_done(model, finding, now));
    }
    let mut things: Vec<Thing> = finding.things().flat_map(things_of).collect();
    things.extend_from_slice(&finding.touches);
    for (harm, thing) in [
        (Harm::NoService, Thing::AllClients),
        (Harm::BlocksPublishers, Thing::AllClients),
        (Harm::MemberAway, Thing::Peers),
        (Harm::PortFails, Thing::Handshakes),
    ] {
        if harms.contains(&harm) {
            things.push(thing);
        }
    }
    Occurrence {
        harms,
        onset: onset_of_cause(model, finding, now),
        things,
        ..Occurrence::default()
    }
}

/// A finding as something that clients or messages suffer. Other queues that stopped with it may have other causes, so
/// only its own subject counts.
pub(crate) fn effect(model: &Model, finding: &Finding, now: Moment) -> Occurrence {
    let mut things = things_of(&finding.subject);
    things.extend_from_slice(&finding.touches);
    if matches!(finding.rule, Rule::F2 | Rule::F4) && finding.subject == Subject::Clients {
        things.push(Thing::AllClients);
    } else if finding.blames_peers {
        things.push(Thing::Peers);
    }
    if let Some(row) = model.queue_row(&finding.subject) {
        things.extend(row.leader.clone().map(Thing::Member));
        if matches!(finding.activity, None | Some(StoppedActivity::Consuming)) {
            things.extend(
                model
                    .recent_consumers(row)
                    .into_iter()
                    .map(Thing::Application),
            );
        }
    }
    let onset = finding.span.began.map(|began| {
        let is_coarse = span::between(began, now.wall).as_secs() > FINE_SAMPLES;
        let coarse = if is_coarse { 120 } else { 0 };
        Onset::around(
            began,
            SAMPLE_LAG + coarse + model.statistics_delay(),
            RETRY + coarse,
        )
    });
    Occurrence {
        harms: harms_suffered(finding),
        onset,
        things,
        ..Occurrence::default()
    }
}

/// Whether it counts errors or refusals of clients. F3 is left out, since an unknown entry may as well be an effect.
pub(super) const fn reports_errors(rule: Rule) -> bool {
    use Rule::{A1, A2, A3, A4, A5, A6, A7, A8, A9, S10, S11, S14};
    matches!(
        rule,
        A1 | A2 | A3 | A4 | A5 | A6 | A7 | A8 | A9 | S10 | S11 | S14
    )
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others explain no symptom"
)]
fn harms_done(model: &Model, finding: &Finding, now: Moment) -> Vec<Harm> {
    use Rule::{
        A1, A4, D4, D6, D10, D18, F1, F4, F5, F8, H1, H3, H7, N2, N5, Q4, Q5, Q7, Q8, Q12, Q13,
        Q22, T1, V4,
    };
    let rule = finding.rule;
    let is_critical = finding.severity == Severity::Critical;
    let mut harms = Vec::new();
    harms.extend(match rule {
        // A drained member keeps its queues and its peers.
        N2 => Some(Harm::Maintenance),
        D10 if is_critical => Some(Harm::BlocksPublishers),
        Q13 | A1 | A4 => Some(Harm::Rejections),
        F1 => Some(Harm::Vanishing),
        F4 if finding.span.began.is_some() => Some(Harm::PortFails),
        F5 => Some(Harm::Lagging),
        F8 => Some(Harm::MassReconnect),
        _ => None,
    });
    let is_on_path =
        rule.has(Trait::Path) || matches!(rule, D4 | D6 | D18 | H1 | H3 | H7 | N5 | V4);
    if is_critical && is_on_path {
        harms.push(Harm::NoService);
    }
    if (rule.has(Trait::Member) && rule != N2)
        || rule.has(Trait::Partition)
        || stall::is_reported_by(model, finding, now)
    {
        harms.push(Harm::MemberAway);
    }
    if matches!(finding.subject, Subject::Queue { .. }) {
        harms.extend(match rule {
            T1 | Q8 => None,
            // Dropped messages starve only a consumer that is there.
            F1 => {
                let row = model.queue_row(&finding.subject);
                row.is_some_and(|row| row.figures().consumers > Some(0))
                    .then_some(Harm::Undrained)
            }
            Q4 | Q5 | Q7 | Q12 | Q22 | F5 => Some(Harm::Undrained),
            _ => Some(Harm::QueueFault),
        });
    }
    harms
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the others are no symptoms")]
pub(super) fn harms_suffered(finding: &Finding) -> Vec<Harm> {
    let mut harms = Vec::new();
    if matches!(finding.rule, Rule::F2 | Rule::F5 | Rule::Q4) {
        harms.push(Harm::Stall);
    }
    // The brokers log what happens to each of the clients that are cut off together.
    let applications = finding
        .touches
        .iter()
        .filter(|thing| matches!(thing, Thing::Application(_)));
    let is_of_many = applications.count() != 1;
    let lacks_input = matches!(
        finding.activity,
        Some(StoppedActivity::Publishing | StoppedActivity::Arriving)
    );
    harms.extend(match finding.rule {
        _ if finding.blames_peers => Some(Harm::PeersMissed),
        Rule::A3 | Rule::A7 if is_of_many => Some(Harm::Dropped),
        Rule::F3 if is_of_many && finding.severity == Severity::Info => Some(Harm::Dropped),
        Rule::A6 if finding.touches.contains(&Thing::Handshakes) => Some(Harm::FailedHandshakes),
        Rule::F1 => Some(Harm::Vanishing),
        Rule::F2 if lacks_input => Some(Harm::NoInput),
        Rule::F2 => Some(Harm::NoOutput),
        Rule::F4 => Some(Harm::PortFails),
        Rule::Q4 | Rule::Q5 | Rule::Q7 | Rule::Q12 => Some(Harm::ConsumerFault),
        _ => None,
    });
    harms
}

fn onset_of_cause(model: &Model, finding: &Finding, now: Moment) -> Option<Onset> {
    let rule = finding.rule;
    if let Some(began) = finding.span.began {
        let may_be_older = matches!(rule, Rule::S10 | Rule::S11 | Rule::S14)
            && span::between(began, now.wall).as_secs() >= COUNTED;
        return Some(if may_be_older {
            Onset::around(began, u64::MAX, 0)
        } else if reports_errors(rule) || matches!(rule, Rule::D10 | Rule::F4) {
            Onset::around(began, STEP.as_secs(), 0)
        } else {
            Onset::around(began, NOTICED, NOTICED)
        });
    }
    // What the first look has found may be days old.
    let sighted = finding.first_seen.filter(|at| *at < now.wall)?;
    if let (Rule::D18, Subject::Vip(address)) = (rule, &finding.subject)
        && let Some(split) = model.holders_changed(*address)
    {
        return Some(Onset::around(split.wall, 0, NOTICED));
    }
    Some(Onset::around(sighted, NOTICED, NOTICED))
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "no fault is shared through the others"
)]
fn things_of(subject: &Subject) -> Vec<Thing> {
    match subject {
        Subject::Queue { vhost, name } => vec![
            Thing::Queue(vhost.clone(), name.clone()),
            Thing::Vhost(vhost.clone()),
        ],
        Subject::Vhost(vhost) => vec![Thing::Vhost(vhost.clone())],
        Subject::Node(node) => vec![Thing::Member(node.clone())],
        Subject::Vip(address) => vec![Thing::Vip(*address)],
        Subject::Host(host)
        | Subject::Balancer(host)
        | Subject::Proxy { balancer: host, .. }
        | Subject::Server {
            balancer: Some(host),
            ..
        } => vec![Thing::Host(host.clone())],
        Subject::Resource {
            kind: Resource::Users,
            name,
        } => vec![Thing::User(name.clone())],
        _ => Vec::new(),
    }
}
