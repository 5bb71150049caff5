//! Owns the lowest part of the path: a server as its load balancer sees it, and the node behind it.

use super::{BalancerUse, Room, Widths, traffic};
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::text;
use crate::widgets::words::{self, Mark};
use ratatui::style::{Modifier, Style};
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::text::words::and;
use rmqtop_model::{HostName, MatchBasis, NodeName, NodeState, Placed, ServerRow};

fn padded(text: &str, width: usize, mark: &str) -> String {
    let cut = text::cut_middle(text, width, mark);
    let gap = width.saturating_sub(text::width(&cut));
    format!("{cut}{}", " ".repeat(gap))
}

/// Writes a server's row.
pub(super) fn server(
    scene: &Scene<'_>,
    host: &HostName,
    row: &ServerRow,
    label: &str,
    widths: &Widths,
    spans: &mut Vec<Span<'static>>,
) {
    let model = &scene.app.model;
    let is_current = model.balancer(host, scene.at).is_some();
    let traffic = traffic(scene, host);
    let cut = scene.theme.sign(Glyph::Ellipsis);
    let mark = if is_current {
        scene.server_mark(host, row)
    } else {
        Mark {
            glyph: Glyph::Unknown,
            role: Role::Unknown,
            words: row.status.short().to_owned(),
        }
    };
    let is_quiet = traffic == BalancerUse::Standby && mark.glyph == Glyph::Well || !is_current;
    let name = padded(label, widths.server, cut);
    let name_role = if is_quiet { Role::Dim } else { Role::Text };
    spans.push(scene.span_raw(name_role, name));
    spans.push(Span::raw("  "));
    let mut edge = edge(scene, host, row, &mark, is_current, is_quiet);
    if widths.room == Room::Tight {
        edge.truncate(EDGE_WITHOUT_SESSIONS);
    }
    spans.extend(edge);
    if widths.room == Room::Wide {
        let check = words::check(row, CHECK).filter(|_| !row.takes_clients());
        let text = padded(&check.unwrap_or_default(), CHECK, cut);
        spans.push(Span::raw(" "));
        spans.push(scene.span_raw(if is_current { mark.role } else { Role::Unknown }, text));
    }
    spans.push(Span::raw("  "));
    behind(scene, host, row, widths, spans, is_quiet);
}

/// The width of the last check.
const CHECK: usize = 17;

/// How many `edge` spans precede the session count.
const EDGE_WITHOUT_SESSIONS: usize = 3;

/// The edge to the server with its status and sessions, drawn where it would break.
fn edge(
    scene: &Scene<'_>,
    on: &HostName,
    row: &ServerRow,
    mark: &Mark,
    is_current: bool,
    is_quiet: bool,
) -> Vec<Span<'static>> {
    let sign = match (&row.status, is_current) {
        (_, false) => scene.sign(Role::Unknown, Glyph::DoubtfulEdge),
        (status, true) if status.is_down() => Span::styled(
            scene.theme.sign(Glyph::BrokenEdge),
            consequence(scene, on, row, mark),
        ),
        (_, true) => Span::raw(format!("  {}", scene.theme.sign(mark.glyph)))
            .style(scene.style(mark.sign_role())),
    };
    let word = Span::styled(
        format!("{:<8}", mark.words),
        if is_current {
            consequence(scene, on, row, mark)
        } else {
            scene.theme.stale()
        },
    );
    let mut figure = scene.sessions(on, row);
    let gap = usize::from(format::COUNT_WIDTH).saturating_sub(text::width(&figure.content));
    if !is_current {
        figure.style = scene.theme.stale();
    } else if is_quiet {
        figure.style = scene.style(Role::Dim);
    }
    vec![
        sign,
        Span::raw(" "),
        word,
        Span::raw(" ".repeat(gap)),
        figure,
    ]
}

/// If the node behind a server is not running, that is the cause and bright; the resulting state on
/// HAProxy is less so.
fn consequence(scene: &Scene<'_>, on: &HostName, row: &ServerRow, mark: &Mark) -> Style {
    let style = scene.style(mark.role);
    let model = &scene.app.model;
    let node = model.member_behind(on, row).map(|(node, _)| node);
    if node.is_some_and(|node| model.node(node, scene.at).state != NodeState::Running) {
        style.remove_modifier(Modifier::BOLD)
    } else {
        style
    }
}

/// The node behind a server.
fn behind(
    scene: &Scene<'_>,
    on: &HostName,
    row: &ServerRow,
    widths: &Widths,
    spans: &mut Vec<Span<'static>>,
    is_quiet: bool,
) {
    let Some((node, basis)) = scene.app.model.member_behind(on, row) else {
        spans.push(scene.span(Role::Unknown, "no known node behind it"));
        return;
    };
    let sign = match basis {
        MatchBasis::Address => " ",
        // Only the names match, so it is drawn as an assumption.
        MatchBasis::Name => "~",
    };
    spans.push(scene.span(Role::Dim, sign));
    spans.extend(node_words(scene, node, widths, Behind::Server, is_quiet));
}

/// Whether a server's name on the same line already identifies the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Behind {
    Server,
    Nothing,
}

fn node_words(
    scene: &Scene<'_>,
    node: &NodeName,
    widths: &Widths,
    behind: Behind,
    is_quiet: bool,
) -> Vec<Span<'static>> {
    let view = scene.app.model.node(node, scene.at);
    let mark = scene.node_mark(&view);
    let cut = scene.theme.sign(Glyph::Ellipsis);
    let name = padded(scene.short(node), widths.node, cut);
    let name_role = if is_quiet && mark.glyph == Glyph::Well {
        Role::Dim
    } else {
        Role::Text
    };
    let mut spans = vec![scene.span_raw(name_role, name), Span::raw("  ")];
    if widths.room == Room::Tight && behind == Behind::Server {
        spans.clear();
    }
    spans.extend(scene.mark(&mark));
    if view.state != NodeState::Running
        && let Some(since) = scene.app.changes.state_since(node)
    {
        let age = format::short_age(scene.at.since(since));
        spans.push(scene.span(mark.role, format!(" {age}")));
    }
    let alarms = scene.app.model.alarms_on(node, scene.at);
    if widths.room == Room::Wide && view.state == NodeState::Running && alarms.is_empty() {
        if let Some(node_type) = view.node_type {
            spans.push(scene.span(Role::Dim, format!("  {node_type}")));
        }
        if let Some(used) = view.stats.and_then(|stats| stats.memory_used) {
            spans.push(scene.span(Role::Dim, format!("  {}", format::bytes(used))));
        }
    }
    if view.state == NodeState::Running && !alarms.is_empty() {
        spans.push(Span::styled(
            format!("  {} alarm", and(alarms)),
            scene.style(Role::Crit).add_modifier(Modifier::BOLD),
        ));
    }
    spans
}

/// A node that no load balancer points to.
pub(super) fn loose_node(
    scene: &Scene<'_>,
    node: &NodeName,
    widths: &Widths,
    spans: &mut Vec<Span<'static>>,
) {
    spans.extend(node_words(scene, node, widths, Behind::Nothing, false));
    let model = &scene.app.model;
    let placed = |wanted: Placed| {
        let mut all = model.inventory.balancers();
        all.any(|(host, _)| model.placed(node, host, scene.at) == wanted)
    };
    // An unreadable line may point to this node.
    if placed(Placed::Missing) && !placed(Placed::Unknown) {
        spans.push(scene.span(Role::Warn, "  behind no load balancer"));
    }
    let is_unread = |host: &HostName| {
        let report = model.balancer(host, scene.at);
        report.is_some_and(|report| !report.unread.is_empty())
    };
    if placed(Placed::Unknown)
        && model
            .inventory
            .balancers()
            .any(|(host, _)| is_unread(&host.name))
    {
        let words = "  its server may be on a line that could not be read";
        spans.push(scene.span(Role::Unknown, words));
    }
}
