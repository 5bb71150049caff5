//! The selected member below the list: its charts, what holds its memory, and what stops without it.

use crate::details::Page;
use crate::panes::{unasked, usage};
use crate::screen::scene::Scene;
use crate::state::gauges::Gauge;
use crate::theme::Role;
use crate::widgets::chart::level::Level;
use crate::widgets::paint;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::{AlarmResource, NodeState, NodeView, Ordered, Subject};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// A smaller preview has one line for the memory, and one sentence for a failure.
const ROOMY: (usize, usize) = (111, 18);
const MEMORY_HUE: usize = 0;

pub(super) fn write(page: &mut Page<'_>, thing: &Subject) {
    let Subject::Node(name) = thing else { return };
    let app = page.scene.app;
    let node = app.model.node(name, page.scene.at);
    let is_running = node.state == NodeState::Running;
    let is_roomy = page.width() >= ROOMY.0 && page.preview_rows() >= Some(ROOMY.1);
    page.headlines_of_node(&node);
    page.levels(charts(&page.scene, &node));
    if is_running && !is_roomy {
        memory_line(page, thing);
        if let Some(summary) = app.loss_summary() {
            page.say(Role::Text, &format!("Without it: {summary}"));
        }
    }
    page.spread();
    if is_running {
        usage::of_member(page, name, if is_roomy { 4 } else { 2 });
    }
    if !is_running {
        page.heading("Evidence");
        for line in &node.evidence {
            page.say(Role::Text, line);
        }
    } else if is_roomy {
        memory_bars(page, thing);
        page.without(thing);
    }
    page.changes(thing);
    if is_roomy {
        if app.model.inventory.balancers().next().is_some() {
            page.servers_before(name);
        }
        if is_running {
            page.listeners(name);
        }
        if page.width() >= 60 {
            page.views_of_each_other();
        }
    }
}

fn charts(scene: &Scene<'_>, node: &NodeView<'_>) -> Vec<Level> {
    let app = scene.app;
    let alarms = app.model.alarms_on(&node.name, scene.at);
    let bytes = |resource, value: Option<u64>, limit: Option<u64>| {
        let mut figure = scene.figure(value.map(format::bytes));
        figure.style = scene.bold(if alarms.contains(&resource) {
            Role::Crit
        } else {
            Role::Text
        });
        let limit = limit
            .map(|limit| scene.span(Role::Dim, format!("  alarm at {}", format::bytes(limit))));
        std::iter::once(figure).chain(limit).collect()
    };
    let points = |gauge, present| app.gauges.points(&gauge, present, scene.at);
    let stats = node.stats.cloned().unwrap_or_default();
    let clients = app.clients_on(&node.name, scene.at);
    vec![
        Level {
            name: "memory".to_owned(),
            figure: bytes(AlarmResource::Memory, stats.memory_used, stats.memory_limit),
            points: points(Gauge::Memory(node.name.clone()), stats.memory_used),
            limit: stats.memory_limit,
            hue: MEMORY_HUE,
            is_filled: true,
        },
        Level {
            name: "disk free".to_owned(),
            figure: bytes(AlarmResource::Disk, stats.disk_free, stats.disk_free_limit),
            points: points(Gauge::DiskFree(node.name.clone()), stats.disk_free),
            limit: stats.disk_free_limit,
            hue: 3,
            is_filled: false,
        },
        Level {
            name: "clients".to_owned(),
            figure: scene.count(clients),
            points: points(Gauge::Clients(node.name.clone()), clients),
            limit: None,
            hue: 2,
            is_filled: true,
        },
    ]
}

/// Groups the categories of `rabbitmq-diagnostics memory_breakdown`.
fn group(category: &str) -> &'static str {
    match category {
        // Mostly the bodies of messages.
        "binary" => "binaries",
        "msg_index" | "quorum_ets" => "queues",
        "mgmt_db" | "metrics" => "statistics",
        "mnesia" | "metadata_store" | "metadata_store_ets" => "metadata",
        "plugins" => "plugins",
        "code" | "atom" | "other_system" => "runtime",
        "allocated_unused" | "reserved_unallocated" => "unused",
        _ if category.starts_with("connection_") => "connections",
        _ if category.contains("queue_") => "queues",
        _ => "other",
    }
}

/// The bytes of each group, the largest first. If they are not known, writes why.
fn memory_use(page: &mut Page<'_>, node: &Subject) -> Vec<(&'static str, u64)> {
    let model = &page.scene.app.model;
    let reading = model.inside.of(node);
    let report = reading
        .and_then(|reading| reading.current(page.scene.at, std::time::Duration::from_secs(90)));
    let mut groups: BTreeMap<&str, u64> = BTreeMap::new();
    for (category, bytes) in report.iter().flat_map(|report| &report.memory) {
        let sum = groups.entry(group(category.as_str())).or_default();
        *sum = sum.saturating_add(*bytes);
    }
    if groups.is_empty() {
        let reason = match reading.and_then(|reading| reading.failure()) {
            _ if !model.sees_members() => "needs the tag monitoring".to_owned(),
            _ if model
                .node_of(node)
                .is_some_and(|name| model.is_member(&name, page.scene.at) == Some(false)) =>
            {
                "known only of members".to_owned()
            }
            Some(failure) => failure.to_string(),
            None if report.is_some() => "the node could not count it in time".to_owned(),
            None if !page.scene.app.modals.is_empty() => "not read yet".to_owned(),
            None => unasked(&page.scene),
        };
        page.line(vec![
            page.scene
                .span_raw(Role::Dim, format!("  memory by use: {reason}")),
        ]);
    }
    let mut groups = Vec::from_iter(groups);
    groups.order_by_key(|(_, bytes)| Reverse(*bytes));
    groups
}

fn bar(scene: &Scene<'_>, bytes: u64, largest: u64, width: usize) -> Span<'static> {
    let cells = bytes.saturating_mul(width as u64).div_ceil(largest.max(1));
    let bar = scene.span(
        Role::Text,
        "━".repeat(usize::try_from(cells).unwrap_or(width)),
    );
    bar.style(scene.theme.series(MEMORY_HUE))
}

fn memory_line(page: &mut Page<'_>, node: &Subject) {
    let groups = memory_use(page, node);
    let Some(&(_, largest)) = groups.first() else {
        return;
    };
    let scene = &page.scene;
    let mut line = Vec::new();
    for (name, bytes) in groups {
        let next = [
            scene.span(Role::Dim, format!("  {name} ")),
            bar(scene, bytes, largest, 8),
            scene.span(Role::Text, format!(" {} ", format::bytes(bytes))),
        ];
        if usize::from(paint::spans_width(&line) + paint::spans_width(&next)) > page.width() {
            break;
        }
        line.extend(next);
    }
    page.line(line);
}

fn memory_bars(page: &mut Page<'_>, node: &Subject) {
    let reading = page.scene.app.model.inside.of(node);
    let age = reading
        .and_then(|reading| reading.age(page.scene.at))
        .filter(|age| age.as_secs() >= 15);
    let age = age.map(|age| format!(", {} ago", format::short_age(age)));
    page.heading(&format!("Memory{}", age.unwrap_or_default()));
    let groups = memory_use(page, node);
    let largest = groups.first().map_or(0, |(_, bytes)| *bytes);
    for (name, bytes) in groups {
        let scene = &page.scene;
        page.line(vec![
            scene.span(Role::Dim, format!("  {name:<12}")),
            scene.span(Role::Text, format!("{:>7}  ", format::bytes(bytes))),
            bar(scene, bytes, largest, page.width().saturating_sub(26)),
        ]);
    }
}
