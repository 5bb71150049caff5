//! Owns the load of the members on the Overview: memory and disk against their limits, and how the
//! clients are spread.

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
    let name = u16::try_from(names.max().unwrap_or(0))
        .unwrap_or(20)
        .min(20);
    let group = body.width.saturating_sub(name + 4) / 3;
    for (node, at) in nodes.iter().zip(paint::lines(body)) {
        let lead = Rect {
            x: at.x + 2,
            width: name,
            ..at
        };
        let short = scene.span_raw(Role::Text, scene.short(&node.name));
        paint::fitted(buf, lead, scene, vec![short]);
        let gauges = gauges(node, clients(node), most);
        let mut x = lead.right() + 2;
        // If space is short, drop the clients bar first: clients have no limit.
        for (gauge, least) in gauges.into_iter().zip([18, 22, 0]) {
            let width = group.saturating_sub(2).max(least);
            let place = Rect { x, width, ..at }.intersection(at);
            x += width + 2;
            put(buf, place, scene, gauge);
        }
    }
}

/// The fullest memory and the fullest disk, in one line.
fn summary(scene: &Scene<'_>) -> Vec<Span<'static>> {
    let nodes = scene.app.model.nodes(scene.at);
    let all: Vec<[Bar; 3]> = nodes.iter().map(|node| gauges(node, None, 0)).collect();
    let mut spans = vec![Span::raw("  ")];
    for place in 0..2 {
        let known = nodes
            .iter()
            .zip(&all)
            .filter_map(|(node, gauges)| Some((node, gauges.get(place)?)));
        let known = known.filter_map(|(node, gauge)| Some((node, gauge, gauge.share?)));
        if let Some((node, gauge, share)) = known.max_by(|one, other| one.2.total_cmp(&other.2)) {
            let (role, on) = if share >= NEAR {
                (Role::Warn, format!(" on {}", scene.short(&node.name)))
            } else {
                (Role::Text, String::new())
            };
            let of_limit = if place == 0 {
                format!(", {:.0}% of its limit", share * 100.0)
            } else {
                String::new()
            };
            spans.push(scene.span(Role::Dim, format!("fullest {} ", gauge.label)));
            spans.push(scene.span_raw(
                role,
                format!(
                    "{}{of_limit}{on}   ",
                    gauge.figure.as_deref().unwrap_or_default()
                ),
            ));
        }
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
    let moving = all.into_iter().filter_map(|(name, it)| {
        let rate = |sign: char, rate: Option<f64>| {
            rate.map_or_default(|it| format!(" {sign}{}", format::rate(it)))
        };
        (it.begun > Some(0.0) || it.ended > Some(0.0))
            .then(|| format!("  {name}{}{}", rate('+', it.begun), rate('-', it.ended)))
    });
    moving.collect()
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

/// The bars of a member; `most` is the highest client count of any member.
fn gauges(node: &NodeView<'_>, clients: Option<u64>, most: u64) -> [Bar; 3] {
    let stats = node.stats;
    let memory = stats.and_then(|it| Some((it.memory_used?, it.memory_limit?)));
    let disk = stats.and_then(|it| Some((it.disk_free_limit?, it.disk_free?)));
    [
        // The disk counts as full when its free space has shrunk to the limit.
        gauge(
            "memory",
            memory,
            memory.map(|(used, _)| format::bytes(used)),
        ),
        gauge(
            "disk",
            disk,
            disk.map(|(_, free)| format!("{} free", format::bytes(free))),
        ),
        Bar {
            is_limited: false,
            ..gauge(
                "clients",
                clients.map(|count| (count, most)),
                clients.map(format::count),
            )
        },
    ]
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

fn gauge(label: &'static str, parts: Option<(u64, u64)>, figure: Option<String>) -> Bar {
    let share = parts.map(|(part, whole)| part as f64 / whole.max(1) as f64);
    Bar {
        label,
        is_limited: true,
        share,
        figure,
    }
}

/// A limit is near from this share upwards.
const NEAR: f64 = 0.8;

fn put(buf: &mut Buffer, at: Rect, scene: &Scene<'_>, gauge: Bar) {
    let figure = scene.figure(gauge.figure);
    let label = scene.span(Role::Dim, format!("{} ", gauge.label));
    let x = paint::left(buf, at, vec![label]);
    let width = paint::spans_width(std::slice::from_ref(&figure)).max(format::COUNT_WIDTH);
    paint::right(buf, at, vec![figure]);
    let room = at.right().saturating_sub(x + width + 1);
    let Some(share) = gauge.share.filter(|_| room >= 3) else {
        return;
    };
    let role = match share {
        share if gauge.is_limited && share >= 1.0 => Role::Crit,
        share if gauge.is_limited && share >= NEAR => Role::Warn,
        _ => Role::Dim,
    };
    let bar = scene.bar(role, share, room);
    let place = Rect {
        x,
        width: room,
        ..at
    };
    paint::left(buf, place, bar);
}
