//! Owns D10: a memory or disk alarm, which blocks publishers on every node, not only on the one
//! that raised it; and D11: connections through HAProxy break while they are blocked.

mod filling;
mod onset;

use crate::causes::cause::Cause;
use crate::facts::ResourceFact;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::text::words::count;
use rmqtop_model::{
    Alarm, AlarmLimit, AlarmResource, Feature, Model, Moment, NodeStats, Ordered, QueueRow,
    QueueType, SourceKind, Subject,
};
use rmqtop_runbooks::{Runbook, advice};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Management, SourceKind::Alarms],
    D10 [] {
        title: "a memory or disk alarm blocks publishers everywhere",
        impact: "Publishers are blocked on every node of the cluster, not only on the one with the alarm",
        more: "Consumers continue.",
        needs: "The management API of any member.",
        next: "Empty the queues that the finding names: their consumers, queue-export --remove and \
            queue-purge all work during an alarm. If something else fills the member, the finding says what.",
        plans: [QueueExport, QueuePurge],
        check: "Whether its limit differs from the other members'; Usage, for the client or queue that holds the memory; \
            the folders `quorum` and `stream` in its data directory, and its logs, for the disk.",
        origin: "RabbitMQ documentation, Memory and Disk Alarms.",
    }
    D11 [] {
        title: "connections through a load balancer break during an alarm",
        impact: "A blocked publisher that loses its connection does not know which of its messages \
            arrived, and may publish them twice",
        needs: "The statistics of HAProxy, SSH if there is a VIP, and an rmqtop that was watching when the \
            alarm began.",
        next: "End the alarm. Afterwards compare HAProxy's timeouts with the heartbeat (lint L8).",
        origin: "HAProxy management guide, 9.1: cli_abrt, srv_abrt; RabbitMQ documentation, Blocked \
            Connection Notifications.",
    }
};

/// The hosts of members may differ in size, but not by this factor.
const ODD: u64 = 8;

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let found = |alarm: &Alarm| {
        let Alarm { node, resource } = alarm;
        let is_checked = model
            .checked_alarms(now)
            .is_some_and(|all| all.contains(alarm));
        let source = if is_checked {
            SourceKind::Alarms
        } else {
            SourceKind::Management
        };
        let title = ResourceFact::AlarmRaised {
            alarm: alarm.clone(),
            source,
        };
        let mut finding = Finding::new(
            Rule::D10,
            Severity::Critical,
            Subject::Node(node.clone()),
            title,
        )
        .case(resource)
        .evidence(figures(model, alarm, now));
        if let Some(seconds) = onset::alarm_age(model, alarm, now) {
            finding = finding.began(now.earlier(std::time::Duration::from_secs(seconds)));
        }
        finding = filling::named(finding, model, alarm, now).causes(odd_limit(model, alarm, now));
        if resource.has_limit() {
            finding.impact.extend(blocked(model, now));
        }
        answered(model, alarm, finding, now)
    };
    let mut all: Vec<Finding> = model.alarms(now).iter().map(found).collect();
    let root = all
        .first()
        .map(|first| Root::new(Rule::D10, first.subject.clone()));
    all.extend(root.into_iter().flat_map(|root| aborted(model, &root, now)));
    all
}

/// Adds the runbook, or the step that ends the alarm by hand.
fn answered(model: &Model, alarm: &Alarm, finding: Finding, now: Moment) -> Finding {
    let node = &alarm.node;
    let host = model.inventory.host_of(node);
    let is_reached = host.is_some_and(|it| model.takes_commands(it));
    let relief = usual_watermark(model, alarm, now)
        .into_iter()
        .chain(model.relief(alarm, now))
        .find(|limit| is_in_vain(model, alarm, *limit, now) != Some(true))
        .or_else(|| usual_disk_limit(model, alarm, now));
    let on = host.map_or_else(|| node.host_part(), |it| it.name.as_str());
    let is_explained = finding.next_step().is_some();
    let finding = finding.causes(pinned_segments(model, alarm, now));
    let step = match (&alarm.resource, relief) {
        (_, Some(limit)) if is_reached => {
            let look = (finding.causes.is_empty() && alarm.resource == AlarmResource::Memory)
                .then(|| Cause::not_known("the node's details show what uses its memory"));

            return finding
                .causes(look)
                .answered_by(Runbook::AlarmRelief.on(node).word(limit));
        }
        (_, None) if is_explained => return finding,
        (_, Some(AlarmLimit::Memory(percent))) if is_explained => {
            advice!("`rabbitmqctl set_vm_memory_high_watermark 0.{percent}` on {on} buys time")
        }
        (_, Some(AlarmLimit::Disk(limit))) => {
            advice!("`rabbitmqctl set_disk_free_limit {limit}` on {on}")
        }
        (_, Some(AlarmLimit::Memory(percent))) => advice!(
            "let consumers drain the deepest queues; `rabbitmqctl set_vm_memory_high_watermark \
             0.{percent}` on {on} buys time"
        ),
        (AlarmResource::Memory, None) => "let consumers drain the deepest queues, or give the \
                                          host more memory; the node's details show what uses it"
            .into(),
        (AlarmResource::Disk, None) => advice!(
            "free space on the disk of its data directory on {on} (`du -xh -d 3 -t 100M /var` \
             shows what takes it), but delete nothing in that directory; if only the limit is too \
             high, {}",
            if is_reached {
                Runbook::AlarmRelief
                    .on(node)
                    .placeholder("disk=SIZE")
                    .plan(&model.aim)
            } else {
                "`rabbitmqctl set_disk_free_limit SIZE` there".into()
            }
        ),
        (AlarmResource::Other(_), None) => advice!(
            "`rabbitmq-diagnostics alarms` on {on} names what has run out; if it is file \
             descriptors, stop the application that leaks connections"
        ),
    };
    if finding.causes.is_empty() {
        return finding.causes([Cause::not_known(step)]);
    }
    finding.step(step)
}

/// Whether the node uses more memory than this watermark would allow; `None` if that is not known.
fn is_in_vain(model: &Model, alarm: &Alarm, limit: AlarmLimit, now: Moment) -> Option<bool> {
    let AlarmLimit::Memory(percent) = limit else {
        return None;
    };
    let node = model.node(&alarm.node, now);
    let machine = Model::current(&model.machines, &node.host?.name, SourceKind::Machine, now)?;
    let (size, stats) = (machine.memory?.size, node.stats?);
    let used = stats.memory_used?;
    // With a limit beyond the host's memory, the broker counts with another total.
    (stats.memory_limit? <= size).then(|| used >= size / 100 * u64::from(percent))
}

/// The watermark of the other members, if this one's is far lower. Without the size of their hosts, it is the
/// release's default.
fn usual_watermark(model: &Model, alarm: &Alarm, now: Moment) -> Option<AlarmLimit> {
    odd_limit(model, alarm, now).filter(|_| alarm.resource == AlarmResource::Memory)?;
    let nodes = model.nodes(now);
    let others = nodes.iter().filter(|it| it.name != alarm.node);
    let percents = others.filter_map(|node| {
        let machine = Model::current(&model.machines, &node.host?.name, SourceKind::Machine, now)?;
        let per_mille = node
            .stats?
            .memory_limit?
            .checked_div(machine.memory?.size / 1000)?;
        u8::try_from((per_mille + 5) / 10)
            .ok()
            .filter(|percent| (10..=80).contains(percent))
    });
    let has_higher_default = model.capability(now).version?.has(Feature::HigherWatermark);
    let default = if has_higher_default { 60 } else { 40 };
    Some(AlarmLimit::Memory(percents.min().unwrap_or(default)))
}

/// The disk limit of the other members, if the alarm is only due to a far higher one.
fn usual_disk_limit(model: &Model, alarm: &Alarm, now: Moment) -> Option<AlarmLimit> {
    let nodes = model.nodes(now);
    let others = nodes.iter().filter(|it| it.name != alarm.node);
    let usual = others.filter_map(|it| it.stats?.disk_free_limit).max()?;
    let own = model.node(&alarm.node, now).stats?;
    let ample = usual.saturating_mul(ODD);
    (alarm.resource == AlarmResource::Disk
        && own.disk_free_limit? >= ample
        && own.disk_free? >= ample)
        .then_some(AlarmLimit::Disk(usual))
}

/// D11, for each load balancer.
fn aborted(model: &Model, alarm: &Root, now: Moment) -> Vec<Finding> {
    let found = model
        .aborted_before_alarm
        .iter()
        .filter_map(|(host, before)| {
            let since = model.aborted(host, now)?.checked_sub(*before)?;
            let title = ResourceFact::BrokenConnections {
                host: host.clone(),
                connections: since,
            };
            let finding = Finding::new(
                Rule::D11,
                Severity::Warning,
                Subject::Balancer(host.clone()),
                title,
            );
            let probes = ResourceFact::ProbesCounted;
            // Without SSH we probe the VIP ourselves.
            let is_probed = model.balancer(host, now)?.vips_open.is_some();
            (since > 0 && !is_probed).then(|| finding.evidence([probes]).follows(alarm.clone()))
        });
    found.collect()
}

/// How many publishers are blocked; `None` without a current list that shows one.
fn blocked(model: &Model, now: Moment) -> Option<String> {
    let fresh = SourceKind::Connections.spec().fresh;
    let page = model.connections.current(now, fresh)?;
    let blocked = page.rows.iter().filter(|row| row.is_blocked()).count();
    let is_exact = page.is_whole() && page.rows.iter().all(|row| row.state.is_some());
    let least = if is_exact { "" } else { "at least " };
    let verb = if blocked == 1 { "is" } else { "are" };
    let publishers = count(blocked, "publisher");
    (blocked > 0).then(|| {
        format!("{least}{publishers} {verb} blocked; any other client will be once it publishes")
    })
}

/// A limit that is far from those of the other members.
fn odd_limit(model: &Model, alarm: &Alarm, now: Moment) -> Option<ResourceFact> {
    let nodes = model.nodes(now);
    let limits = |is_own: bool| {
        let nodes = nodes
            .iter()
            .filter(move |it| (it.name == alarm.node) == is_own);
        nodes.filter_map(|it| match alarm.resource {
            AlarmResource::Memory => it.stats?.memory_limit,
            AlarmResource::Disk => it.stats?.disk_free_limit,
            AlarmResource::Other(_) => None,
        })
    };
    let own = limits(true).next()?;
    let others = match alarm.resource {
        AlarmResource::Memory => {
            let least = limits(false).min()?;
            (own.saturating_mul(ODD) <= least).then_some(least)?
        }
        AlarmResource::Disk => {
            let most = limits(false).max()?;
            (own >= most.saturating_mul(ODD)).then_some(most)?
        }
        AlarmResource::Other(_) => return None,
    };
    Some(ResourceFact::OddLimit {
        resource: alarm.resource.clone(),
        own,
        others,
    })
}

/// The usage and limit behind the alarm; `None` if they are missing or predate the alarm.
fn figures(model: &Model, alarm: &Alarm, now: Moment) -> Option<ResourceFact> {
    let stats = model.node(&alarm.node, now).stats?;
    match alarm.resource {
        AlarmResource::Memory => {
            let figures = stats.memory_used.zip(stats.memory_limit);
            let (used, limit) = figures.filter(|(used, limit)| used > limit)?;
            Some(ResourceFact::MemoryAboveWatermark { used, limit })
        }
        AlarmResource::Disk => {
            let (free, limit) = disk_shortage(stats)?;
            Some(ResourceFact::DiskBelowLimit { free, limit })
        }
        AlarmResource::Other(_) => None,
    }
}

/// The free space and its limit; `None` if they are missing or predate the alarm.
fn disk_shortage(stats: &NodeStats) -> Option<(u64, u64)> {
    let figures = stats.disk_free.zip(stats.disk_free_limit);
    figures.filter(|(free, limit)| free < limit)
}

/// A quorum queue keeps its whole log from its oldest message on, however short the queue is.
fn pinned_segments(model: &Model, alarm: &Alarm, now: Moment) -> Option<Cause> {
    const SMALL_DIRECTORY: u64 = 100_000_000;
    let node = model.node(&alarm.node, now);
    let (free, limit) = disk_shortage(node.stats?)?;
    let space = node.host.and_then(|host| {
        Model::current(&model.data_spaces, &host.name, SourceKind::DataSpace, now)
    });
    // Without the size of the directory, only a disk that has lately filled up suggests it.
    let could_end_alarm = if let Some(space) = space {
        space.needed() >= SMALL_DIRECTORY.max(limit.saturating_sub(free))
    } else {
        let samples = model.current_flow(now)?.disks.get(&alarm.node)?;
        samples.0.iter().any(|earlier| *earlier >= limit)
    };
    if !could_end_alarm {
        return None;
    }
    let rows = model
        .queue_rows(now)
        .0
        .iter()
        .filter(|_| alarm.resource == AlarmResource::Disk);
    let holds = |row: &&QueueRow| {
        row.queue_type == Some(QueueType::Quorum)
            && row.members.contains(&alarm.node)
            && row.figures().unacknowledged > Some(0)
    };
    let mut holding: Vec<&QueueRow> = rows.filter(holds).collect();
    holding.order_by_key(|row| std::cmp::Reverse(row.figures().deliveries));
    let queues = holding.iter().map(|row| row.name.clone()).collect();
    (!holding.is_empty()).then(|| {
        Cause::unexplained(ResourceFact::Unacknowledged { queues }).then(
            "if the folder `quorum` in its data directory is large, close their consumers: a \
             quorum queue keeps its log from its oldest message on",
        )
    })
}
