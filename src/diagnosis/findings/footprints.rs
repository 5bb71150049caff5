//! When each finding began and what it touches, in the terms of `model::causality`.

use super::broker::{admission, restart};
use super::draft::{Draft, Rule, Trait};
use crate::model::Model;
use crate::model::causality::{Footprint, Thing};
use crate::model::flow::{STEP, Series};
use crate::model::moment::Moment;
use crate::model::name::NodeName;
use crate::model::node::{NodeState, NodeView};
use crate::model::subject::Subject;
use std::time::Duration;

/// The samples date an effect up to this many seconds too late.
pub(super) const SAMPLE_LAG: u64 = 50;
/// A client's first retry, and with it the first sign of a cause, may come this many seconds after its traffic has stopped.
const RETRY: u64 = 20;
/// Peers and health checks notice a silent member within this many seconds, and a restart takes no longer.
const NOTICED: u64 = 90;
/// Refusals are counted for five minutes, so a series of this age may be older.
const COUNTED: u64 = 240;
/// Older samples are a minute apart.
const FINE_SAMPLES: u64 = 600;

fn ago(seconds: u64, before: u64, after: u64, now: Moment) -> Footprint {
    Footprint::around(
        now.earlier(Duration::from_secs(seconds)).wall,
        before,
        after,
    )
}

fn things(finding: &Draft) -> Vec<Thing> {
    let mut things = Vec::new();
    for subject in finding.things() {
        if let Subject::Queue { vhost, name } = subject {
            things.push(Thing::Queue(vhost.clone(), name.clone()));
        } else if let Subject::Node(node) = subject {
            things.push(Thing::Member(node.clone()));
        }
    }
    if let Some(onset) = &finding.onset {
        things.extend(onset.vhosts.iter().cloned().map(Thing::Vhost));
        things.extend(onset.users.iter().cloned().map(Thing::User));
    }
    things
}

/// Something that clients or messages suffer.
pub(super) fn of_effect(model: &Model, finding: &Draft, now: Moment) -> Footprint {
    let time = finding.onset.as_ref().map_or(Footprint::UNDATED, |onset| {
        let coarse = if onset.seconds_ago > FINE_SAMPLES {
            120
        } else {
            0
        };
        ago(
            onset.seconds_ago,
            SAMPLE_LAG + coarse + model.statistics_delay(),
            RETRY + coarse,
            now,
        )
    });
    let leader = model
        .queue_row(&finding.subject)
        .and_then(|row| row.leader.clone());
    // A stop of the whole cluster has no virtual host of its own.
    let vhosts = finding.things().filter_map(|thing| {
        let (Subject::Queue { vhost, .. } | Subject::Vhost(vhost)) = thing else {
            return None;
        };
        Some(Thing::Vhost(vhost.clone()))
    });
    time.touching(things(finding))
        .touching(vhosts.chain(leader.map(Thing::Member)).chain([Thing::Path]))
}

/// The state of a queue.
pub(super) fn of_queue(finding: &Draft) -> Footprint {
    Footprint::UNDATED.touching(
        things(finding)
            .into_iter()
            .filter(|thing| matches!(thing, Thing::Queue(..))),
    )
}

/// Errors or refusals of some clients; `None` without a time.
pub(super) fn of_errors(model: &Model, finding: &Draft, now: Moment) -> Option<Footprint> {
    let onset = finding.onset.as_ref()?;
    let may_be_older =
        matches!(finding.rule, Rule::S10 | Rule::S11 | Rule::S14) && onset.seconds_ago >= COUNTED;
    let grants = model
        .catalog
        .last()
        .into_iter()
        .flat_map(|catalog| catalog.grants.iter().flatten());
    let permitted =
        grants.filter(|grant| onset.vhosts.is_empty() && onset.users.contains(&grant.user));
    let time = ago(
        onset.seconds_ago,
        if may_be_older {
            u64::MAX
        } else {
            STEP.as_secs()
        },
        0,
        now,
    );
    Some(
        time.touching(things(finding)).touching(
            permitted
                .map(|grant| Thing::Vhost(grant.vhost.clone()))
                .chain([Thing::Path]),
        ),
    )
}

/// A fault that can hit any client. One that nothing dates is taken to be about `assumed` seconds old.
pub(super) fn of_outage(
    model: &Model,
    finding: &Draft,
    assumed: Option<u64>,
    now: Moment,
) -> Footprint {
    let dated = match (&finding.subject, finding.rule) {
        (Subject::Node(node), Rule::D10) => {
            alarm_age(model, node, now).map(|age| ago(age, STEP.as_secs(), u64::MAX, now))
        }
        (Subject::Node(node), rule) if rule.has(Trait::Member) => {
            let servers = admission::servers(model, node, now);
            let down = servers
                .iter()
                .filter(|known| known.server.status.is_down())
                .filter_map(|known| known.server.last_change_s);
            down.max().map(|age| ago(age, NOTICED, NOTICED, now))
        }
        _ if super::stall::is_reported_by(model, finding, now) => Some(ago(0, NOTICED, 0, now)),
        _ => finding
            .onset
            .as_ref()
            .map(|onset| ago(onset.seconds_ago, RETRY, SAMPLE_LAG, now)),
    };
    let time = dated.or(assumed.map(|age| ago(age, NOTICED, u64::MAX, now)));
    time.unwrap_or(Footprint::UNDATED)
        .touching(things(finding))
        .touching([Thing::Path])
}

/// For how many seconds at most an alarm has lasted: by the log, the member's samples, and the last steady publishing.
fn alarm_age(model: &Model, node: &NodeName, now: Moment) -> Option<u64> {
    let flow = model.current_flow(now)?;
    let entries = model.errors_beginning(&(0..=FINE_SAMPLES), now).into_iter();
    let logged = entries
        .filter(|entry| entry.latest.sets_alarm())
        .map(|entry| {
            now.wall
                .duration_since(entry.first)
                .as_secs()
                .unsigned_abs()
        });
    let since = |samples: Option<&Series>, is_sound: &dyn Fn(u64) -> bool| {
        let back = samples?
            .0
            .iter()
            .rev()
            .position(|sample| is_sound(*sample))?;
        Some((back as u64 + 1) * 60 + model.statistics_delay())
    };
    // The limit itself may have changed, so only samples on both sides of it count.
    let sampled = model.node(node, now).stats.and_then(|stats| {
        let memory = stats
            .memory_limit
            .filter(|limit| stats.memory_used > Some(*limit));
        let disk = stats
            .disk_free_limit
            .filter(|limit| stats.disk_free < Some(*limit));
        let memory =
            memory.and_then(|limit| since(flow.memory_used.get(node), &|used| used < limit));
        memory.max(disk.and_then(|limit| since(flow.disks.get(node), &|free| free > limit)))
    });
    let published = flow
        .totals
        .published
        .silence(STEP.as_secs())
        .map(|silence| silence.seconds + RETRY);
    let by_samples = sampled.into_iter().chain(published).min();
    logged.max().or(by_samples
        .zip(model.flow.age(now))
        .map(|(seconds, age)| seconds + age.as_secs()))
}

/// The members that have lately been away while another one served. Their clients were cut off before they started.
pub(super) fn of_restarts(model: &Model, now: Moment) -> Vec<(NodeName, Footprint)> {
    let mut nodes = model.nodes(now);
    nodes.retain(|node| node.state == NodeState::Running);
    // The uptime does not show a restart of the app.
    let serving = |node: &NodeView<'_>| {
        let checked = admission::servers(model, &node.name, now)
            .iter()
            .filter_map(|known| known.server.last_change_s)
            .max();
        let seen = restart::recent_start(node)
            .into_iter()
            .chain(model.is_back_for(&node.name, now));
        seen.map(|span| span.as_secs())
            .chain(checked)
            .min()
            .unwrap_or(u64::MAX)
    };
    let oldest = nodes.iter().map(serving).max().unwrap_or(0);
    let back = nodes
        .iter()
        .filter(|node| serving(node) < FINE_SAMPLES.min(oldest.saturating_sub(SAMPLE_LAG)));
    back.map(|node| {
        (
            node.name.clone(),
            ago(serving(node), NOTICED + model.statistics_delay(), 0, now).touching([Thing::Path]),
        )
    })
    .collect()
}
