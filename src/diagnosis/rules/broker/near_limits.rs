//! Owns N7: a member is near an Erlang VM limit, and will refuse clients when it reaches it;
//! and N8: it will soon run out of memory, disk space or file descriptors at its current rate.

use super::rising_memory;
use crate::causes::cause::{Cause, NextStep};
use crate::facts::ResourceFact;
use crate::facts::resources::VmLimit;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check, holder};
use rmqtop_model::{Model, Moment, NodeState, NodeView, SampleSeries, SourceKind, Supply};
use rmqtop_runbooks::advice;
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Management],
    N7 [] {
        title: "a member is near a limit at which it refuses clients",
        impact: "Each connection takes a file descriptor and several Erlang processes",
        more: "Near the limit, new clients are refused.",
        needs: "The management API of any member.",
        next: "See which clients open so many connections (the Connections pane). Raise the service's \
            limit, and restart the node.",
        origin: "RabbitMQ documentation, Networking: open file handle limit; Runtime Tuning.",
    }
    N8 [] {
        title: "a member will soon run out of memory, disk space or file descriptors",
        impact: "If this goes on, an alarm will block all publishers, or the member will refuse new \
            clients",
        more: "At the current rate that takes a day at most.",
        needs: "The management API; for file descriptors, an rmqtop that has watched for ten minutes.",
        next: "For memory, open Usage. For disk space, look for growing queues or logs. For file descriptors, look for a connection leak.",
        origin: "RabbitMQ documentation, Free Disk Space Alarms; Networking: open file handle limit.",
    }
};

/// At this usage, in percent, little time is left. Up to 3.13 a node stops accepting clients once
/// connections take 90 % of its descriptors (`file_handle_cache`).
const NEAR: u64 = 75;
const FULL: u64 = 88;

/// How many minutes ahead a rate is trusted.
const SOON: u64 = 60;
/// The same for a rate that has lasted an hour.
const DAY: u64 = 24 * 60;

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let nodes = model.nodes(now).into_iter();
    let running = nodes.filter(|view| view.state == NodeState::Running);
    let mut found = Vec::new();
    for view in running {
        found.extend(near(model, &view, now));
        found.extend(rising_memory::finding(model, &view, now));
        for supply in [Supply::Disk, Supply::Descriptors] {
            found.extend(runs_out(model, &view, supply, now));
        }
    }
    found
}

/// N8. Once nothing is left, D10 or N7 reports it.
fn runs_out(model: &Model, view: &NodeView<'_>, supply: Supply, now: Moment) -> Option<Finding> {
    let node = &view.name;
    let left = supply.left(view.stats?).filter(|left| *left > 0)?;
    let watched = model
        .trends
        .get(node)
        .and_then(|it| it.per_minute(supply, now));
    let sampled = model
        .current_flow(now)
        .and_then(|it| it.disks.get(node))
        .filter(|_| matches!(supply, Supply::Disk));
    let rates = [
        (watched, SOON),
        (sampled.and_then(|it| decline(it, 1)), SOON),
        (sampled.and_then(|it| decline(it, 6)), DAY),
    ];
    let per_minute = rates
        .into_iter()
        .find_map(|(rate, ahead)| rate.filter(|it| *it > 0 && left.div_ceil(*it) <= ahead))?;
    let within = Duration::from_secs(left.div_ceil(per_minute) * 60);
    let node = node.clone();
    let (title, figures, impact, next) = match supply {
        Supply::Disk => (
            ResourceFact::DiskRunsOut { node, within },
            ResourceFact::DiskDecline { left, per_minute },
            "publishers will then be blocked on every node",
            "look for growing queues, and at the logs on its disk",
        ),
        Supply::Descriptors => (
            ResourceFact::DescriptorsRunOut { node, within },
            ResourceFact::DescriptorDecline { left, per_minute },
            "it will then accept no new clients",
            "look for a client that opens connections and never closes them",
        ),
    };
    let mut finding = Finding::new(Rule::N8, Severity::Warning, view.subject(), title);
    finding.impact.push(impact.to_owned());
    Some(finding.evidence([figures]).causes([Cause::not_known(next)]))
}

fn near(model: &Model, view: &NodeView<'_>, now: Moment) -> Vec<Finding> {
    let Some(stats) = view.stats else {
        return Vec::new();
    };
    let service = view
        .host
        .map_or("its service", |host| host.services.broker.as_str());
    let container = view
        .host
        .and_then(|host| host.services.containers.broker.as_ref());
    let raise = if let Some(container) = container {
        NextStep::Manual(advice!(
            "recreate the container {container} with a higher `--ulimit nofile`"
        ))
    } else {
        NextStep::Manual(advice!(
            "raise `LimitNOFILE` of {service} (`systemctl edit`), then restart the node"
        ))
    };
    let limits = [
        (
            stats.fd_used.zip(stats.fd_total),
            VmLimit::Descriptors,
            raise,
        ),
        (
            stats.proc_used.zip(stats.proc_total),
            VmLimit::Processes,
            NextStep::from(
                "raise `+P` in RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS, then restart the node",
            ),
        ),
    ];
    let found = limits.into_iter().filter_map(|(figures, things, next)| {
        let (used, total) = figures.filter(|(_, total)| *total > 0)?;
        let percent = used.saturating_mul(100) / total;
        let severity = match percent {
            FULL.. => Severity::Critical,
            NEAR.. => Severity::Warning,
            _ => return None,
        };
        let clients = model.connections_of(&view.name, now);
        let title = ResourceFact::NearLimit {
            node: view.name.clone(),
            percent,
            things,
        };
        let finding = Finding::new(Rule::N7, severity, view.subject(), title)
            .evidence([ResourceFact::LimitUse {
                used,
                total,
                things,
            }])
            .evidence(clients.map(|connections| ResourceFact::ClientConnections { connections }));
        Some(with_holder(finding, model, view, total, now).causes([next]))
    });
    found.collect()
}

/// The median decline per minute, if each of the last ten steps of `minutes` had one.
fn decline(free: &SampleSeries, minutes: usize) -> Option<u64> {
    let samples = SampleSeries(
        free.tail(10 * minutes)
            .iter()
            .copied()
            .step_by(minutes)
            .collect(),
    );
    let used = samples
        .steps(10)
        .map(|(before, after)| before.checked_sub(after).filter(|it| *it > 0));
    let mut used: Vec<u64> = used
        .collect::<Option<Vec<_>>>()
        .filter(|it| it.len() == 10)?;
    used.sort_unstable();
    Some(used.get(4)? / minutes as u64)
}

fn with_holder(
    finding: Finding,
    model: &Model,
    view: &NodeView<'_>,
    limit: u64,
    now: Moment,
) -> Finding {
    let holder = holder::on_node(model, &view.name, now);
    let is_large = |held: usize| held as u64 * 20 >= limit;
    let capping = holder
        .as_ref()
        .filter(|holder| is_large(holder.connections.len()))
        .and_then(|holder| holder.capping(model, limit));
    finding
        .evidence(holder.map(|holder| holder.fact()))
        .causes(capping)
}

/// Whether a member is so near a limit that its finding should name who holds its connections.
pub(crate) fn needs_connections(model: &Model, now: Moment) -> bool {
    model
        .nodes(now)
        .iter()
        .any(|view| !near(model, view, now).is_empty())
}
