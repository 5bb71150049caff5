//! Owns the layout of the Overview: the path with the findings next to it, or below it if the
//! screen is narrow. On a large screen, the figures of the cluster fill the room below the path.

mod chart;
mod depth;
mod load;

use super::super::glyphs::Glyph;
use super::super::list::{self, Listing};
use super::super::paint::{self, Focused};
use super::super::scene::Scene;
use super::super::theme::Role;
use super::findings::Findings;
use super::path::tree::Path;
use super::{PaneSpec, findings, path};
use crate::app::command::CommandSpec;
use crate::app::focus::Pane;
use crate::model::broker::{Churn, Turnover};
use crate::model::format;
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::Span;

/// From this width on, the findings are next to the path.
const SIDE_BY_SIDE: u16 = 110;

/// The pane.
pub static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Overview",
        short: "Home",
        command: CommandSpec::pane(
            "overview",
            &["1"],
            "The live path from the clients to the nodes, with the findings beside it.",
        ),
        hint: "<next-list> goes to the findings, <details> shows their evidence, <actions> offers \
            fixes",
        list: &Path,
        beside: Some(&Findings),
        runbook: None,
    },
    draw,
    detail: |page, thing| page.part(thing),
};

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let (rows, selected) = list::shown::<Path>(scene);
    let path_rows = u16::try_from(rows.len()).unwrap_or(u16::MAX);
    scene.lacks_rankings.set(true);
    if area.width >= SIDE_BY_SIDE {
        let right = (u32::from(area.width) * 38 / 100).clamp(42, 76);
        let right = u16::try_from(right).unwrap_or(42);
        let [left, gap, right] = area.layout(&Layout::horizontal([
            Constraint::Min(0),
            Constraint::Length(2),
            Constraint::Length(right),
        ]));
        let _ = gap;
        let needed = path_rows.saturating_add(1);
        let [upper, lower] = left.layout(&Layout::vertical([
            Constraint::Length(needed.min(left.height)),
            Constraint::Min(0),
        ]));
        path::draw(buf, upper, scene, &rows, selected);
        below_path(buf, paint::below(lower, 1), scene);
        findings::draw(buf, right, scene);
        return;
    }
    if scene.app.is_low() {
        if scene.app.list().id() == Path::ID {
            path::draw(buf, area, scene, &rows, selected);
        } else {
            findings::draw(buf, area, scene);
        }
        return;
    }
    let needed = path_rows.saturating_add(1).min(area.height * 2 / 3);
    let [upper, lower] = area.layout(&Layout::vertical([
        Constraint::Length(needed),
        Constraint::Min(0),
    ]));
    path::draw(buf, upper, scene, &rows, selected);
    findings::draw(buf, lower, scene);
}

/// Heights of the sections below the path, each with its title.
const MESSAGES: u16 = 3;
const CHURN: u16 = 2;
const CHARTS: (u16, u16) = (5, 12);

type Draw = fn(&mut Buffer, Rect, &Scene<'_>);

/// As many sections as fit, the most important first: messages, members, charts, queues. The charts take
/// the remaining space.
fn below_path(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let gap = 1;
    let members = load::height(scene);
    let mut room = area.height;
    let mut take = |height: u16| {
        let fits = height <= room;
        room -= if fits { (height + gap).min(room) } else { 0 };
        fits
    };
    let has_messages = take(MESSAGES);
    let has_members = take(members);
    let has_charts = take(CHARTS.0);
    let has_queues = take(depth::HEIGHT);
    scene.lacks_rankings.set(!has_queues);
    // Client churn is part of the messages section, if there is room.
    let messages_height = MESSAGES + if take(CHURN) { CHURN } else { 0 };
    let charts = (CHARTS.0 + room).min(CHARTS.1);
    let sections: [(bool, u16, Draw); 4] = [
        (has_messages, messages_height, messages),
        (has_charts, charts, chart::draw),
        (has_members, members, load::draw),
        (has_queues, depth::HEIGHT, depth::draw),
    ];
    let mut rest = area;
    for (_, height, draw) in sections.into_iter().filter(|(fits, ..)| *fits) {
        let at = Rect {
            height: height.min(rest.height),
            ..rest
        };
        draw(buf, at, scene);
        rest = paint::below(rest, height + gap);
    }
}

/// The message flow of the cluster, from one node that keeps statistics.
fn messages(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let model = &scene.app.model;
    let mut title = vec![paint::title(scene, "Messages", Focused::No)];
    let totals = model.figures_of_one_side(scene.at);
    if totals.messages.is_some() && !model.partitioned(scene.at).is_empty() {
        title.extend(doubt(scene, "of one side of the partition"));
    } else if model.current_totals(scene.at).is_none() || model.keeps_no_statistics(scene.at) {
        title.extend(doubt(scene, &why_no_totals(scene)));
    } else if !model.sees_members() {
        title.push(scene.span(Role::Dim, "  in this user's virtual hosts"));
    } else if let Some(bare) = super::uncounted(scene) {
        title.extend(doubt(scene, &format!("too low: {bare}")));
    } else if let missing @ 1.. = scene.app.changes.depth.unavailable {
        let queues = crate::model::words::count(missing, "unavailable queue");
        title.extend(doubt(scene, &format!("without {queues}")));
    }
    let body = paint::section(buf, area, scene, title, Focused::No);
    let count = |value: Option<u64>| scene.figure(value.map(format::count));
    let rate = |value: Option<f64>| scene.figure(value.map(format::rate));
    let Churn {
        connections,
        channels,
        queues,
    } = totals.churn;
    let turnover = |done: &'static str, part: fn(Turnover) -> Option<f64>| {
        [
            (done, Span::default()),
            ("clients", rate(part(connections))),
            ("channels", rate(part(channels))),
            ("queues", rate(part(queues))),
        ]
    };
    let rows = [
        [
            ("ready", count(totals.ready)),
            ("unacked", count(totals.unacknowledged)),
            ("queues", count(model.queue_count(scene.at))),
            ("connected", count(model.connection_count(scene.at))),
        ],
        [
            ("publish", rate(totals.publish_rate)),
            ("deliver", rate(totals.deliver_rate)),
            ("ack", rate(totals.ack_rate)),
            ("consumers", count(totals.objects.consumers)),
        ],
        turnover("opened", |it| it.begun),
        turnover("closed", |it| it.ended),
    ];
    let cell = (body.width.saturating_sub(2) / 4).min(24);
    for (row, at) in rows.into_iter().zip(paint::lines(body)) {
        for (index, (label, figure)) in (0u16..).zip(row) {
            let room = Rect {
                x: at.x + 2 + index * cell,
                width: cell.saturating_sub(2),
                ..at
            };
            paint::left(buf, room, vec![scene.span(Role::Dim, label)]);
            paint::right(buf, room, vec![figure]);
        }
    }
}

fn why_no_totals(scene: &Scene<'_>) -> String {
    let reading = &scene.app.model.totals;
    match reading.failure() {
        Some(failure) => failure.to_string(),
        None if scene.app.model.keeps_no_statistics(scene.at) => {
            "the broker is configured to keep no statistics".to_owned()
        }
        None if reading.seen_at().is_some() => "the last figures are too old".to_owned(),
        None => "not answered yet".to_owned(),
    }
}

/// A note for a title, on what its figures lack.
fn doubt(scene: &Scene<'_>, words: &str) -> Vec<Span<'static>> {
    vec![
        Span::raw("  "),
        scene.sign(Role::Unknown, Glyph::Unknown),
        scene.span(Role::Dim, format!(" {words}")),
    ]
}
