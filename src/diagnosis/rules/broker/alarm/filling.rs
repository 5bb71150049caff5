//! What fills a member that has an alarm, and how to free it while publishers are blocked. Used by D10.
//! Something is the cause only if it is large, and the alarm would end without it.

use crate::causes::cause::{Cause, WithStep};
use crate::facts::ResourceFact;
use crate::facts::resources::{MemoryUse, QueueSize};
use crate::findings::finding::Finding;
use crate::rules::broker::{alarm, hogs};
use crate::rules::flow::drain::{needs_permission, on_queue};
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::{
    Aim, Alarm, AlarmResource, DataSpace, Model, Moment, NodeName, Ordered, QueueFlow, QueueType,
    Rmqtop, Shown, SourceKind, UsageRow,
};
use rmqtop_runbooks::{Advice, Runbook, advice};
use std::cmp::Reverse;

/// How many queues, files or parts of the memory are named.
const NAMED: usize = 3;

/// The parts of a member's memory that hold messages, by the beginnings of their names.
const OF_QUEUES: [&str; 5] = ["queue_", "quorum_", "stream_", "msg_index", "binary"];

type Freeing = fn(&Aim) -> Advice;

/// Other parts that grow: the beginnings of their names, what they are, and what frees them.
const OTHER_PARTS: [(&[&str], MemoryUse, Freeing); 6] = [
    (&["connection_"], MemoryUse::Connections, |aim| {
        advice!(
            "stop the application that opens them; {} shows who has the most",
            aim.quoted(Rmqtop::Connections)
        )
    }),
    (
        &["queue_", "quorum_queue_"],
        MemoryUse::QueueProcesses,
        |aim| {
            advice!(
                "delete the queues that nobody uses, with {}",
                Runbook::QueueDelete
                    .command()
                    .left_open("--pattern RE")
                    .plan(aim)
            )
        },
    ),
    (&["mgmt_db", "metrics"], MemoryUse::Statistics, |_| {
        "`rabbitmqctl reset_stats_db` on that member".into()
    }),
    (&["quorum_ets"], MemoryUse::QuorumLog, |_| {
        "give it a higher watermark, or a lower `raft.wal_max_size_bytes` and a restart".into()
    }),
    (&["binary"], MemoryUse::Binaries, |aim| {
        advice!(
            "{} shows whether a client holds them; if none does, `rabbitmqctl force_gc` on \
             that member",
            aim.quoted(Rmqtop::List("usage --sort memory"))
        )
    }),
    (
        &[
            "plugins",
            "other_proc",
            "other_ets",
            "mnesia",
            "metadata_store",
        ],
        MemoryUse::Plugins,
        |_| {
            "`rabbitmq-diagnostics observer` on that member shows the largest; restarting the node \
             frees them"
                .into()
        },
    ),
];

/// The queues on a member with their sizes, the largest first.
struct Sizes<'a>(Vec<(&'a QueueFlow, u64)>);

impl<'a> Sizes<'a> {
    fn on(model: &'a Model, node: &NodeName, size: fn(&QueueFlow) -> u64, now: Moment) -> Self {
        let queues = model.sampled_queues(now).iter();
        let here = queues.filter(|queue| queue.nodes.contains(node));
        let mut sizes: Vec<_> = here.map(|queue| (queue, size(queue))).collect();
        sizes.order_by_key(|(_, size)| Reverse(*size));
        Self(sizes)
    }

    fn total(&self) -> u64 {
        self.0.iter().map(|(_, size)| size).sum()
    }

    /// Those that matter beside the largest.
    fn largest(&self) -> impl Iterator<Item = &(&'a QueueFlow, u64)> {
        let least = self.0.first().map_or(0, |(_, size)| size / 10);
        self.0
            .iter()
            .take(NAMED)
            .filter(move |(_, size)| *size > least)
    }

    fn named(&self) -> Vec<QueueSize> {
        let named = self.largest().map(|(queue, size)| QueueSize {
            name: queue.name.clone(),
            vhost: queue.vhost.clone(),
            size: *size,
            messages: queue.figures.messages.unwrap_or(0),
            is_unread: queue.figures.consumers == Some(0),
        });
        named.collect()
    }

    fn remedy(&self, model: &Model) -> Option<Advice> {
        let (queue, _) = self.0.first()?;
        let (name, figures) = (&queue.name, queue.figures);
        if queue.queue_type == Some(QueueType::Stream) {
            return Some(retention(model, queue));
        }
        if figures.unacknowledged > figures.ready {
            return Some(advice!(
                "restart the consumers of {name}: they hold its messages without acknowledging \
                 them"
            ));
        }
        Some(advice!(
            "empty {name}: let consumers take its messages, save them with {}, or drop them with \
             {}{}",
            on_queue(Runbook::QueueExport, queue)
                .flag("remove")
                .option("output", "messages.jsonl")
                .run(&model.aim),
            on_queue(Runbook::QueuePurge, queue).run(&model.aim),
            needs_permission(model)
        ))
    }
}

fn retention(model: &Model, stream: &QueueFlow) -> Advice {
    advice!(
        "give the stream {} a policy with `max-length-bytes` or `max-age` ({}), or remove it with \
         {}{}",
        stream.name,
        Runbook::PolicySet.named(),
        on_queue(Runbook::QueueDelete, stream).run(&model.aim),
        needs_permission(model)
    )
}

pub(super) fn named(finding: Finding, model: &Model, alarm: &Alarm, now: Moment) -> Finding {
    let found = match alarm.resource {
        AlarmResource::Memory => memory(model, &alarm.node, now),
        AlarmResource::Disk => disk(model, &alarm.node, now),
        AlarmResource::Other(_) => None,
    };
    let (evidence, cause) = found.unwrap_or_default();
    let client = largest_client(model, alarm, now);
    finding
        .evidence(evidence)
        .causes(client.map(|row| hogs::holding(model, row)).or(cause))
        .also_about(client.map(|row| row.subject.clone()))
}

/// The application that holds a good part of the memory during an alarm.
fn largest_client<'a>(model: &'a Model, alarm: &'a Alarm, now: Moment) -> Option<&'a UsageRow> {
    let stats = model
        .node(&alarm.node, now)
        .stats
        .filter(|_| alarm.resource == AlarmResource::Memory)?;
    hogs::largest(model, &alarm.node, stats.memory_used? / 6, now)
        .filter(|row| row.is_application())
}

type Found = (Vec<ResourceFact>, Option<Cause>);

/// The size of the parts whose names begin with one of `names`.
fn size_of_parts(parts: &[(Shown, u64)], names: &[&str]) -> u64 {
    let fits = |name: &str| names.iter().any(|start| name.starts_with(start));
    let own = parts.iter().filter(|(name, _)| fits(name.raw()));
    own.map(|(_, size)| size).sum()
}

fn memory(model: &Model, node: &NodeName, now: Moment) -> Option<Found> {
    let stats = model.node(node, now).stats?;
    let (used, limit) = stats.memory_used.zip(stats.memory_limit)?;
    let parts = model.current_flow(now)?.memory.get(node)?;
    let part = |names: &[&str]| size_of_parts(parts, names);
    let slack = part(&["allocated_unused", "reserved_unallocated"]);
    let in_use = used.saturating_sub(slack);
    // A quorum queue's recent messages are in its log's tables, which its own figures leave out.
    let size = |queue: &QueueFlow| {
        let is_quorum = queue.queue_type == Some(QueueType::Quorum);
        queue
            .memory
            .max(queue.figures.bytes.filter(|_| is_quorum).unwrap_or(0))
    };
    let queues = Sizes::on(model, node, size, now);
    let in_queues = queues
        .largest()
        .map(|(_, size)| size)
        .sum::<u64>()
        .min(part(&OF_QUEUES));
    let others = OTHER_PARTS.iter().map(|(names, what, step)| {
        let is_shared = names
            .iter()
            .any(|name| OF_QUEUES.iter().any(|it| name.starts_with(it)));
        (
            part(names).saturating_sub(if is_shared { in_queues } else { 0 }),
            *what,
            step(&model.aim),
        )
    });
    let (other, what, step) = others.max_by_key(|(size, what, _)| (*size, *what))?;
    let ends_alarm = |size: u64| in_use.saturating_sub(size) < limit;
    // An idle member already spends a third on code, and a quarter on other processes.
    let is_other = other > in_queues && other > in_use / 5 * 2;
    let cause = if is_other && ends_alarm(other) {
        let fact = ResourceFact::MemoryPart {
            part: what,
            size: other,
        };
        Some(fact.then(step))
    } else if in_queues > in_use / 6 && ends_alarm(in_queues) {
        let fact = ResourceFact::MessagesFillMemory {
            queues: queues.named(),
        };
        queues.remedy(model).map(|step| fact.then(step))
    } else {
        None
    };
    let evidence = (!parts.is_empty()).then(|| ResourceFact::LargestMemoryParts {
        parts: parts.iter().take(NAMED).cloned().collect(),
    });
    Some((Vec::from_iter(evidence), cause))
}

/// Whether a queue has more than twice the messages that it had within the last hour.
fn has_doubled(queue: &QueueFlow) -> bool {
    let hour = queue.close_look.iter().flat_map(|look| &look.hour.ready.0);
    let least = hour.chain(&queue.minutes.ready.0).min();
    least.is_some_and(|least| Some(least.saturating_mul(2)) < queue.figures.messages)
}

/// The broker does not report the size of a stream.
fn longest_stream(model: &Model, queues: &Sizes<'_>) -> Option<Cause> {
    let all = queues.0.iter().map(|(queue, _)| *queue);
    let streams = all.filter(|queue| queue.queue_type == Some(QueueType::Stream));
    let stream = streams.max_by_key(|stream| stream.figures.messages)?;
    let sign = ResourceFact::LongestStream {
        stream: stream.name.clone(),
    };
    Some(Cause::unexplained(sign).then(advice!(
        "if the folder `stream` in it takes the space, {}",
        retention(model, stream)
    )))
}

fn disk(model: &Model, node: &NodeName, now: Moment) -> Option<Found> {
    let view = model.node(node, now);
    let (free, limit) = alarm::disk_shortage(view.stats?)?;
    let ends_alarm = |size: u64| size > 0 && free.saturating_add(size) >= limit;
    let size = |queue: &QueueFlow| queue.figures.bytes.max(queue.segment_bytes).unwrap_or(0);
    let queues = Sizes::on(model, node, size, now);
    let in_queues = queues.total();
    let space = view.host.and_then(|host| {
        Model::current(&model.data_spaces, &host.name, SourceKind::DataSpace, now)
    });
    let files = space.map_or(&[][..], |space| &space.large_files);
    let in_files: u64 = files.iter().map(|(_, size)| size).sum();
    let in_data = space.map(DataSpace::needed);
    let samples = model.current_flow(now)?.disks.get(node);
    let most_free = samples.and_then(|free| free.0.iter().max());
    let decline = most_free.map_or(0, |most| most.saturating_sub(free));
    let fallen = ResourceFact::FreeSpaceFallen { decline };
    let mut evidence = Vec::from_iter((decline > 0).then_some(fallen));
    evidence.push(ResourceFact::DataOnDisk {
        in_queues,
        in_directory: in_data,
    });

    let has_grown = queues.largest().any(|(queue, _)| has_doubled(queue));
    let cause = if let Some((path, _)) = files.first()
        && in_files > in_queues.max(in_data.unwrap_or(0) / 2)
        && ends_alarm(in_files)
    {
        let host = view
            .host
            .map_or_else(|| node.host_part(), |host| host.name.as_str());
        let fact = ResourceFact::FilesFillDisk {
            files: files.to_vec(),
        };
        Some(fact.then(format!(
            "move or delete them on {host}; if a program still writes to one, `truncate -s 0 {}`",
            quoted(path.raw())
        )))
    } else if ends_alarm(in_queues) && in_queues >= decline / 4 && decline > 0 && has_grown {
        let fact = ResourceFact::MessagesFillDisk {
            queues: queues.named(),
        };
        queues.remedy(model).map(|step| fact.then(step))
    } else if ends_alarm(in_queues) && in_queues >= (limit / 2).max(decline / 4) {
        let cause = Cause::unexplained(ResourceFact::LargestQueues {
            queues: queues.named(),
        });
        queues.remedy(model).map(|step| cause.then(step))
    } else {
        let is_in_data =
            in_data.is_some_and(|size| ends_alarm(size) && size >= (decline / 2).max(limit / 2));
        if is_in_data {
            longest_stream(model, &queues)
        } else {
            None
        }
    };
    Some((evidence, cause))
}
