//! Draws a healthy path from left to right, for an Overview with room for it. A path with a fault is a tree.
//!
//! ```text
//! 37 clients ─── VIP 192.168.0.200 ─┬─ ◆ HAProxy mq1  37 sessions ─┬─ ● mq1  13 clients
//!                                   └─   HAProxy mq2  standby ─────┼─ ● mq2  12 clients
//!                                                                  └─ ● mq3  12 clients
//! ```

use super::tree::Path;
use super::{BalancerUse, clients, sessions, traffic};
use crate::dialogs::view::{Lines, indented};
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::Listing;
use crate::widgets::paint::{self, Focused};
use crate::widgets::table;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::words::count;
use rmqtop_model::{HostName, NodeName};

/// The rows that the rest of the Overview needs.
const REST: usize = 24;

#[derive(Debug)]
pub(super) struct Diagram {
    lines: Lines,
    /// The width of the clients, who carry the cursor.
    first_width: u16,
}

impl Diagram {
    /// `None` without room, or unless every load balancer serves every member, as the lines would claim.
    pub(super) fn fitting(scene: &Scene<'_>, area: Rect) -> Option<Self> {
        let model = &scene.app.model;
        let members = model.members();
        let hosts: Vec<&HostName> = model
            .inventory
            .balancers()
            .map(|(host, _)| &host.name)
            .collect();
        let height = members.len().max(hosts.len());
        let serves_all = |host: &&HostName| {
            members.iter().all(|node| {
                model
                    .all_servers_of(node, host)
                    .into_iter()
                    .next()
                    .is_some()
            })
        };
        if height + REST > usize::from(area.height)
            || hosts.is_empty()
            || !hosts.iter().all(serves_all)
        {
            return None;
        }
        let mut first = Vec::new();
        clients(scene, &mut first);
        let first_width = paint::spans_width(&first);
        let mut hops = vec![vec![first]];
        match model.vips(scene.at).as_slice() {
            [] => {}
            [vip] => hops.push(vec![vec![
                scene.span(Role::Dim, "VIP "),
                scene.span(Role::Text, vip.address.to_string()),
            ]]),
            _ => return None,
        }
        hops.push(hosts.iter().map(|host| balancer(scene, host)).collect());
        hops.push(members.iter().map(|node| member(scene, node)).collect());
        let lines: Lines = (0..height).map(|row| line(scene, &hops, row)).collect();
        let fits = lines
            .iter()
            .all(|line| paint::spans_width(line) <= indented(area).width);
        fits.then_some(Self { lines, first_width })
    }

    pub(super) fn height(&self) -> usize {
        self.lines.len()
    }

    pub(super) fn draw(&self, buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
        let focused = table::focus::<Path>(scene);
        let first = Rect {
            width: self.first_width + 3,
            ..paint::line(area, 0)
        };
        scene.place(first, Path::ID, 0);
        paint::select(buf, first, scene, focused);
        for (line, at) in self.lines.iter().zip(paint::lines(area)) {
            paint::left(buf, indented(at), line.clone());
        }
        if focused == Focused::Yes {
            let hint = vec![
                scene.span(Role::Accent, "↓"),
                scene.span(Role::Dim, " expand"),
            ];
            paint::left(buf, indented(paint::line(area, 1)), hint);
        }
    }
}

/// One row across all hops, with the lines between them.
fn line(scene: &Scene<'_>, hops: &[Lines], row: usize) -> Vec<Span<'static>> {
    let mut spans = Vec::new();
    for (place, hop) in hops.iter().enumerate() {
        let own = hop.get(row).map_or(&[][..], Vec::as_slice);
        spans.extend_from_slice(own);
        let Some(next) = hops.get(place + 1) else {
            break;
        };
        let widest = hop
            .iter()
            .map(|cell| paint::spans_width(cell))
            .max()
            .unwrap_or(0);
        let edge = |hop: &Lines| if row < hop.len() { "─" } else { " " };
        let before = edge(hop).repeat(usize::from(widest - paint::spans_width(own)) + 1);
        let joint = joint(row, hop.len(), next.len());
        spans.push(scene.span(Role::Dim, format!(" {before}{joint}{} ", edge(next))));
    }
    spans
}

/// Where the lines of `left` things meet those of `right` things in this row.
fn joint(row: usize, left: usize, right: usize) -> char {
    let [middle, last] = match (row < left, row < right) {
        _ if row == 0 => ['┬', '─'],
        (true, true) => ['┼', '┴'],
        (true, false) => ['┤', '┘'],
        (false, true) => ['├', '└'],
        (false, false) => [' ', ' '],
    };
    if row + 1 < left.max(right) {
        middle
    } else {
        last
    }
}

fn balancer(scene: &Scene<'_>, host: &HostName) -> Vec<Span<'static>> {
    let model = &scene.app.model;
    if traffic(scene, host) == BalancerUse::Standby {
        return vec![scene.span_raw(Role::Dim, format!("  HAProxy {host}  standby"))];
    }
    let mut spans = Vec::new();
    if model
        .vips(scene.at)
        .iter()
        .any(|vip| vip.holders.contains(host))
    {
        spans.extend([scene.sign(Role::Accent, Glyph::Holder), Span::raw(" ")]);
    }
    spans.push(scene.span(Role::Dim, "HAProxy "));
    spans.push(scene.span_raw(Role::Text, format!("{host}  ")));
    spans.extend(sessions(scene, host, model.balancer(host, scene.at)));
    spans
}

fn member(scene: &Scene<'_>, node: &NodeName) -> Vec<Span<'static>> {
    let model = &scene.app.model;
    let mark = scene.node_mark(&model.node(node, scene.at));
    let mut spans = vec![
        scene.sign(mark.sign_role(), mark.glyph),
        scene.span_raw(Role::Text, format!(" {}  ", scene.short(node))),
    ];
    let clients = model.connections_of(node, scene.at);
    spans.extend(clients.map(|clients| scene.span(Role::Dim, count(clients, "client"))));
    spans
}
