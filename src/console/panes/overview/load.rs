//! Draws the load of the members on the Overview: memory and disk against their limits, and how the clients are spread.

use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::paint::{self, Focused};
use crate::widgets::text;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::{Churn, NodeView, Shares};
use std::fmt::Display;

/// The section's height, including its title.
pub(super) fn height(scene: &Scene<'_>) -> u16 {
    let members = scene.app.model.members().len();
    u16::try_from(members).unwrap_or(u16::MAX).saturating_add(1)
}

/// Draws a row for each member.
pub(super) fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let model = &scene.app.model;
    if area.height <= 1 {
        return paint::fitted(buf, area, scene, summary(scene));
    }
    let mut title = vec![paint::title(scene, "Load", Focused::No)];
    title.extend(skews(scene));
    title.push(scene.span(Role::Dim, churn(scene)));
    let body = paint::section(buf, area, scene, title, Focused::No);
    let nodes = model.nodes(scene.at);
    let clients = |node: &NodeView<'_>| model.connections_of(&node.name, scene.at);
    let most = nodes.iter().filter_map(clients).max().unwrap_or(0);
    let names = nodes
        .iter()
        .map(|node| text::width(scene.short(&node.name)));
    let name_width = u16::try_from(names.max().unwrap_or(0))
        .unwrap_or(20)
        .min(20);
    let bar_width = body.width.saturating_sub(name_width + 4) / 3;
    for (node, at) in nodes.iter().zip(paint::lines(body)) {
        let lead = Rect {
            x: at.x + 2,
            width: name_width,
            ..at
        };
        let short = scene.span_raw(Role::Text, scene.short(&node.name));
        paint::fitted(buf, lead, scene, vec![short]);
        let bars = [
            memory_bar(node),
            disk_bar(node),
            clients_bar(clients(node), most),
        ];
        let mut x = lead.right() + 2;
        // If space is short, drop the clients bar first: clients have no limit.
        for (bar, least) in bars.into_iter().zip([18, 22, 0]) {
            let width = bar_width.saturating_sub(2).max(least);
            let place = Rect { x, width, ..at }.intersection(at);
            x += width + 2;
            draw_bar(buf, place, scene, bar);
        }
    }
}

/// The fullest memory and the fullest disk, in one line.
fn summary(scene: &Scene<'_>) -> Vec<Span<'static>> {
    let nodes = scene.app.model.nodes(scene.at);
    let mut spans = vec![Span::raw("  ")];
    for (bar_of, shows_share) in [
        (memory_bar as fn(&NodeView<'_>) -> Bar, true),
        (disk_bar, false),
    ] {
        let mut fullest: Option<(&NodeView<'_>, Bar, f64)> = None;
        for node in &nodes {
            let bar = bar_of(node);
            if let Some(share) = bar.share
                && fullest.as_ref().is_none_or(|(_, _, most)| share >= *most)
            {
                fullest = Some((node, bar, share));
            }
        }
        let Some((node, bar, share)) = fullest else {
            continue;
        };
        let mut text = bar.figure.unwrap_or_default();
        if shows_share {
            text = format!("{text}, {:.0}% of its limit", share * 100.0);
        }
        let mut role = Role::Text;
        if share >= NEAR {
            role = Role::Warn;
            text = format!("{text} on {}", scene.short(&node.name));
        }
        spans.push(scene.span(Role::Dim, format!("fullest {} ", bar.label)));
        spans.push(scene.span_raw(role, text + "   "));
    }
    spans
}

/// How many connections, channels and queues begin and end each second, if any do.
fn churn(scene: &Scene<'_>) -> String {
    let Churn {
        connections,
        channels,
        queues,
    } = scene.app.model.figures_of_one_side(scene.at).churn;
    let all = [
        ("clients", connections),
        ("channels", channels),
        ("queues", queues),
    ];
    let mut parts = Vec::new();
    for (name, rates) in all {
        if rates.begun > Some(0.0) || rates.ended > Some(0.0) {
            parts.push(format!("  {name}"));
            parts.extend(rates.begun.map(|rate| format!(" +{}", format::rate(rate))));
            parts.extend(rates.ended.map(|rate| format!(" -{}", format::rate(rate))));
        }
    }
    parts.concat()
}

/// Names the member and the load balancer that have far more than their share of the clients.
fn skews(scene: &Scene<'_>) -> impl Iterator<Item = Span<'static>> {
    let model = &scene.app.model;
    let member = skew(model.shares(scene.at), |node| scene.short(node).to_owned());
    let balancer = skew(model.balancer_shares(scene.at), |host| {
        format!("HAProxy on {host}")
    });
    let all = member.into_iter().chain(balancer);
    all.map(|words| scene.span(Role::Warn, words))
}

fn skew<Name: PartialEq + Display>(
    shares: Option<Shares<Name>>,
    called: impl Fn(&Name) -> String,
) -> Option<String> {
    let shares = shares.filter(|shares| !shares.crowded().is_empty())?;
    let (name, percent) = shares.skew()?;
    Some(format!(
        "  {} has {percent}% more clients than its share",
        called(name)
    ))
}

fn memory_bar(node: &NodeView<'_>) -> Bar {
    let memory = node
        .stats
        .and_then(|stats| stats.memory_used.zip(stats.memory_limit));
    Bar {
        label: "memory",
        share: memory.map(|(used, limit)| share(used, limit)),
        figure: memory.map(|(used, _)| format::bytes(used)),
        is_limited: true,
    }
}

/// The disk counts as full when its free space has shrunk to the limit.
fn disk_bar(node: &NodeView<'_>) -> Bar {
    let disk = node
        .stats
        .and_then(|stats| stats.disk_free.zip(stats.disk_free_limit));
    Bar {
        label: "disk",
        share: disk.map(|(free, limit)| share(limit, free)),
        figure: disk.map(|(free, _)| format!("{} free", format::bytes(free))),
        is_limited: true,
    }
}

/// `most` is the highest client count of any member.
fn clients_bar(clients: Option<u64>, most: u64) -> Bar {
    Bar {
        label: "clients",
        share: clients.map(|count| share(count, most)),
        figure: clients.map(format::count),
        is_limited: false,
    }
}

fn share(part: u64, whole: u64) -> f64 {
    part as f64 / whole.max(1) as f64
}

/// A part of a whole, drawn as a bar.
struct Bar {
    label: &'static str,
    /// Above 1 beyond the limit; `None` if it is not known.
    share: Option<f64>,
    figure: Option<String>,
    /// Whether the whole is a limit, so that a full bar is a fault.
    is_limited: bool,
}

/// A limit is near from this share upwards.
const NEAR: f64 = 0.8;

fn draw_bar(buf: &mut Buffer, at: Rect, scene: &Scene<'_>, bar: Bar) {
    let figure = scene.figure(bar.figure);
    let label = scene.span(Role::Dim, format!("{} ", bar.label));
    let x = paint::left(buf, at, vec![label]);
    let width = paint::spans_width(std::slice::from_ref(&figure)).max(format::COUNT_WIDTH);
    paint::right(buf, at, vec![figure]);
    let room = at.right().saturating_sub(x + width + 1);
    let Some(share) = bar.share else {
        return;
    };
    if room < 3 {
        return;
    }
    let role = match share {
        share if bar.is_limited && share >= 1.0 => Role::Crit,
        share if bar.is_limited && share >= NEAR => Role::Warn,
        _ => Role::Dim,
    };
    let cells = scene.bar(role, share, room);
    let place = Rect {
        x,
        width: room,
        ..at
    };
    paint::left(buf, place, cells);
}
