//! When each finding began and what it touches, in the terms of `changes::causality`. Used to link findings, and to choose
//! the changes that came just before one.

use super::stall;
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::rules::{Rule, Trait};
use rmqtop_model::changes::span;
use rmqtop_model::metrics::flow::STEP;
use rmqtop_model::{
    ClientError, Footprint, Model, Moment, Resource, StoppedActivity, Subject, Thing,
};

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
pub(crate) fn of_error(error: &ClientError) -> Vec<Thing> {
    let queue = error.vhost.clone().zip(error.queue.clone());
    let is_named = error.application.is_some() || !error.applications.is_empty();
    let applications = error.clients().into_iter().filter(|_| is_named);
    let things = [
        error.vhost.clone().map(Thing::Vhost),
        error.user.clone().map(Thing::User),
        queue.map(|(vhost, name)| Thing::Queue(vhost, name)),
    ];
    let things = things.into_iter().flatten();
    things.chain(applications.map(Thing::Application)).collect()
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "no change is about the others"
)]
fn of_subject(subject: &Subject) -> Vec<Thing> {
    match subject {
        Subject::Queue { vhost, name } => {
            vec![
                Thing::Queue(vhost.clone(), name.clone()),
                Thing::Vhost(vhost.clone()),
            ]
        }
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

/// All that it is about.
pub(super) fn things(finding: &Finding) -> Vec<Thing> {
    let subjects = finding.things().flat_map(of_subject);
    subjects.chain(finding.touches.iter().cloned()).collect()
}

/// Something that clients or messages suffer. Other queues that stopped at the same time may have other causes.
pub(crate) fn of_effect(model: &Model, finding: &Finding, now: Moment) -> Footprint {
    let time = finding.span.began.map_or(Footprint::UNDATED, |began| {
        let is_coarse = span::between(began, now.wall).as_secs() > FINE_SAMPLES;
        let coarse = if is_coarse { 120 } else { 0 };
        Footprint::around(
            began,
            SAMPLE_LAG + coarse + model.statistics_delay(),
            RETRY + coarse,
        )
    });
    let time = time
        .touching([Thing::Path])
        .touching(finding.touches.iter().cloned());
    if matches!(finding.rule, Rule::F2 | Rule::F4) && finding.subject == Subject::Clients {
        return time.touching([Thing::AllClients]);
    }
    let row = model.queue_row(&finding.subject);
    let leader = row.and_then(|row| row.leader.clone()).map(Thing::Member);
    let is_of_consumers = finding
        .activity
        .is_none_or(|activity| activity == StoppedActivity::Consuming);
    let consumers = row
        .filter(|_| is_of_consumers)
        .map(|row| model.recent_consumers(row));
    let consumers = consumers.into_iter().flatten().map(Thing::Application);
    time.touching(of_subject(&finding.subject))
        .touching(consumers.chain(leader))
        .touching(finding.blames_peers.then_some(Thing::Peers))
}

/// The present state of a queue.
pub(super) fn of_queue(finding: &Finding) -> Footprint {
    let queues = things(finding).into_iter();
    Footprint::UNDATED.touching(queues.filter(|thing| matches!(thing, Thing::Queue(..))))
}

/// Errors or refusals of some clients; `None` without a time.
pub(super) fn of_errors(model: &Model, finding: &Finding, now: Moment) -> Option<Footprint> {
    let began = finding.span.began?;
    let may_be_older = matches!(finding.rule, Rule::S10 | Rule::S11 | Rule::S14)
        && span::between(began, now.wall).as_secs() >= COUNTED;
    let before = if may_be_older {
        u64::MAX
    } else {
        STEP.as_secs()
    };
    let things = things(finding);
    // A refused login names no virtual host.
    let grants = model
        .catalog
        .last()
        .into_iter()
        .flat_map(|catalog| catalog.grants.iter().flatten());
    let is_placed = things.iter().any(|thing| matches!(thing, Thing::Vhost(_)));
    let permitted =
        grants.filter(|grant| !is_placed && things.contains(&Thing::User(grant.user.clone())));
    let vhosts: Vec<Thing> = permitted
        .map(|grant| Thing::Vhost(grant.vhost.clone()))
        .collect();
    Some(
        Footprint::around(began, before, 0)
            .touching(things)
            .touching(vhosts)
            .touching([Thing::Path]),
    )
}

pub(super) fn blocks_all_clients(cause: &Finding) -> bool {
    cause.severity == Severity::Critical
        && (cause.rule.has(Trait::Path)
            || matches!(
                cause.rule,
                Rule::D4
                    | Rule::D6
                    | Rule::D10
                    | Rule::D18
                    | Rule::H1
                    | Rule::H3
                    | Rule::H7
                    | Rule::N5
                    | Rule::V4
            ))
}

pub(super) fn takes_members(model: &Model, cause: &Finding, now: Moment) -> bool {
    // A drained member keeps its queues and its peers.
    (cause.rule.has(Trait::Member) && cause.rule != Rule::N2)
        || cause.rule.has(Trait::Partition)
        || stall::is_reported_by(model, cause, now)
}

/// When a second host was seen to take the VIP of this finding.
fn split_at(model: &Model, finding: &Finding) -> Option<Moment> {
    let (Rule::D18, Subject::Vip(address)) = (finding.rule, &finding.subject) else {
        return None;
    };
    model.holders_changed(*address)
}

/// A fault of a member or of the clients' path. If no evidence dates it, it began shortly before it was first seen, or earlier.
pub(super) fn of_outage(model: &Model, finding: &Finding, now: Moment) -> Footprint {
    let sighted = finding.first_seen.filter(|at| *at < now.wall);
    let time = match (finding.span.began, sighted) {
        (Some(began), _) if finding.rule == Rule::D10 => {
            Footprint::around(began, STEP.as_secs(), u64::MAX)
        }
        (Some(began), _) => Footprint::around(began, NOTICED, NOTICED),
        (None, Some(_)) if let Some(at) = split_at(model, finding) => {
            Footprint::around(at.wall, 0, NOTICED)
        }
        (None, Some(sighted)) => Footprint::around(sighted, NOTICED, NOTICED),
        (None, None) => Footprint::UNDATED,
    };
    time.touching(things(finding))
        .touching([Thing::Path])
        .touching(blocks_all_clients(finding).then_some(Thing::AllClients))
        .touching(takes_members(model, finding, now).then_some(Thing::Peers))
}
