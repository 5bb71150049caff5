//! Owns the live path: clients, virtual address, load balancers, servers, nodes as a tree. The live
//! path is normal, the standby path dim, a broken edge is drawn broken at the place where it broke,
//! and unknown states are drawn as unknown.

mod diagram;
mod server;
pub(crate) mod tree;

use crate::dialogs::view;
use crate::screen::scene::Scene;
use crate::state::list::{Health, ListChoice};
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::{self, Listing};
use crate::widgets::paint::{self, Focused};
use crate::widgets::table::{self, first_shown};
use crate::widgets::text;
use crate::widgets::words::{self, Mark};
use diagram::Diagram;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::text::words::{and, count};
use rmqtop_model::{
    BalancerReport, BalancerState, HostName, NodeName, NodeState, Outlook, SourceFailure, Subject,
    VipVerdict, VipView,
};
use tree::{Branch, Path, server_label};

/// The rows of the path that are on screen. It is folded to its faults until the cursor moves into it.
#[derive(Debug)]
pub(super) struct PathSheet {
    all: Vec<Branch>,
    /// The positions among them of those on screen.
    shown: Vec<usize>,
    selected: usize,
    is_unfolded: bool,
    /// What is drawn in place of a healthy path, if there is room.
    diagram: Option<Diagram>,
}

impl PathSheet {
    pub(super) fn of(scene: &Scene<'_>, area: Rect) -> Self {
        let (all, selected) = list::shown::<Path>(scene);
        let is_narrowed = scene.app.state_of(Path::ID).choice != ListChoice::default();
        let is_unfolded =
            table::focus::<Path>(scene) == Focused::Yes && (selected > 0 || is_narrowed);
        let (model, partitioned) = (&scene.app.model, scene.app.model.partitioned(scene.at));
        let is_notable = |row: &Branch| {
            let is_flagged = |node: NodeName| {
                partitioned.contains(&node) || scene.app.flag(&Subject::Node(node)).is_some()
            };
            let is_unready = matches!(&row.subject, Subject::Balancer(host)
                if traffic(scene, host) == BalancerUse::Standby && model.readiness(host, scene.at) != Outlook::Ready);
            row.health == Health::Fault
                || is_unready
                || (scene.app.has_flags() && model.node_of(&row.subject).is_some_and(is_flagged))
        };
        let (mut shown, mut needed) = (Vec::new(), 0);
        for (place, row) in all.iter().enumerate().rev() {
            if is_unfolded || row.depth == 0 || row.depth < needed || is_notable(row) {
                needed = row.depth;
                shown.push(place);
            }
        }
        shown.reverse();
        let is_healthy = shown.len() == 1 && !is_narrowed;
        Self {
            diagram: is_healthy.then(|| Diagram::fitting(scene, area)).flatten(),
            all,
            shown,
            selected,
            is_unfolded,
        }
    }

    pub(super) const fn is_unfolded(&self) -> bool {
        self.is_unfolded
    }

    pub(super) const fn is_tree(&self) -> bool {
        self.shown.len() > 1
    }

    pub(super) fn height(&self) -> u16 {
        let rows = self
            .diagram
            .as_ref()
            .map_or(self.shown.len(), Diagram::height);
        u16::try_from(rows).unwrap_or(u16::MAX)
    }

    pub(super) fn draw(&self, buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
        if let Some(diagram) = self
            .diagram
            .as_ref()
            .filter(|_| area.height >= self.height())
        {
            return diagram.draw(buf, area, scene);
        }
        let rows: Vec<Branch> = self
            .shown
            .iter()
            .filter_map(|place| self.all.get(*place).cloned())
            .collect();
        let selected = if self.is_unfolded { self.selected } else { 0 };
        let first = first_shown(rows.len(), selected, usize::from(area.height));
        let widths = Widths::measure(scene, &self.all, area.width);
        let on_screen = rows.iter().zip(&self.shown).enumerate().skip(first);
        for ((index, (row, place)), at) in on_screen.zip(paint::lines(area)) {
            scene.place(at, Path::ID, *place);
            if index == selected {
                paint::select(buf, at, scene, table::focus::<Path>(scene));
            }
            let mut spans = trunk(scene, &rows, index);
            line(scene, &self.all, row, &widths, &mut spans);
            if row.depth == 0 && rows.len() < self.all.len() {
                summary(scene, &mut spans);
            }
            if let folded @ 1.. = self.folded_servers(*place) {
                spans
                    .push(scene.span(Role::Dim, format!("  {} ok", count(folded, "other server"))));
            }
            paint::fitted(buf, view::indented(at), scene, spans);
        }
    }

    /// How many healthy servers the load balancer in this place hides, if it shows any other.
    fn folded_servers(&self, place: usize) -> usize {
        let mut rows = self.all.iter().enumerate().skip(place);
        if !rows
            .next()
            .is_some_and(|(_, row)| matches!(row.subject, Subject::Balancer(_)))
        {
            return 0;
        }
        let servers = rows.take_while(|(_, row)| matches!(row.subject, Subject::Server { .. }));
        let (shown, folded): (Vec<_>, Vec<_>) =
            servers.partition(|(place, _)| self.shown.contains(place));
        if shown.is_empty() { 0 } else { folded.len() }
    }
}

/// The rest of the path in a few words.
fn summary(scene: &Scene<'_>, spans: &mut Vec<Span<'static>>) {
    let (model, at) = (&scene.app.model, scene.at);
    let mut hop = |words: String| {
        spans.extend([
            scene.span(Role::Faint, " → "),
            scene.span_raw(Role::Dim, words),
        ]);
    };
    let share = |good: usize, all: usize, thing: &str| {
        if good == all {
            count(all, thing)
        } else {
            format!("{good} of {}", count(all, thing))
        }
    };
    match model.vips(at).as_slice() {
        [] => {}
        [vip] if !vip.holders.is_empty() => hop(format!("VIP on {}", and(&vip.holders))),
        [_] => hop("VIP".to_owned()),
        several => hop(count(several.len(), "VIP")),
    }
    let states: Vec<_> = model
        .inventory
        .balancers()
        .map(|(host, _)| model.balancer_state(host, at))
        .collect();
    if !states.is_empty() {
        hop(share(
            states.iter().filter(|it| **it == BalancerState::Up).count(),
            states.len(),
            "LB",
        ));
    }
    let nodes = model.nodes(at);
    if model.sees_members() {
        hop(share(
            nodes
                .iter()
                .filter(|it| it.state == NodeState::Running)
                .count(),
            nodes.len(),
            "node",
        ));
    }
    if table::focus::<Path>(scene) == Focused::Yes {
        spans.extend([
            scene.span(Role::Accent, "   ↓"),
            scene.span(Role::Dim, " expand"),
        ]);
    }
}

/// The widths of the server rows.
#[derive(Debug, Clone, Copy)]
struct Widths {
    server: usize,
    node: usize,
    /// Whether there is room for the check, the node type and the memory.
    room: Room,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Room {
    Wide,
    Narrow,
    /// Also drops the sessions and the name of the node behind a server.
    Tight,
}

impl Widths {
    fn measure(scene: &Scene<'_>, rows: &[Branch], width: u16) -> Self {
        let longest = |names: &mut dyn Iterator<Item = usize>| names.max().unwrap_or(0);
        let server = longest(&mut rows.iter().filter_map(|row| {
            let is_server = matches!(row.subject, Subject::Server { .. });
            is_server.then(|| text::width(&server_label(rows, &row.subject)))
        }));
        let members = scene.app.model.members();
        let node = longest(&mut members.iter().map(|node| text::width(scene.short(node))));
        let most = usize::from(width) / 4;
        Self {
            server: server.clamp(4, most.max(8)),
            node: node.clamp(4, most.max(8)),
            room: match width {
                92.. => Room::Wide,
                68..92 => Room::Narrow,
                _ => Room::Tight,
            },
        }
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the path only has these; other things are in other lists"
)]
fn line(
    scene: &Scene<'_>,
    rows: &[Branch],
    row: &Branch,
    widths: &Widths,
    spans: &mut Vec<Span<'static>>,
) {
    match &row.subject {
        Subject::Clients => clients(scene, spans),
        Subject::Vip(address) => vip(scene, &scene.app.model.vip(*address, scene.at), spans),
        Subject::Balancer(host) => balancer(scene, host, spans),
        Subject::Server {
            balancer: Some(host),
            ..
        } => {
            if let Some(known) = scene.app.model.known_server(host, &row.subject) {
                let label = server_label(rows, &row.subject);
                server::server(scene, host, known.server, &label, widths, spans);
            }
        }
        Subject::Node(node) => server::loose_node(scene, node, widths, spans),
        _ => {}
    }
}

/// The connectors before a row, which depend on the rows after it.
fn trunk(scene: &Scene<'_>, rows: &[Branch], index: usize) -> Vec<Span<'static>> {
    let Some(row) = rows.get(index) else {
        return Vec::new();
    };
    let goes_on = |depth: usize| {
        rows.iter()
            .skip(index + 1)
            .take_while(|later| later.depth >= depth)
            .any(|later| later.depth == depth)
    };
    let mut spans = Vec::new();
    for depth in 1..row.depth {
        spans.push(if goes_on(depth) {
            scene.sign(Role::Faint, Glyph::Trunk)
        } else {
            Span::raw("  ")
        });
        spans.push(Span::raw(" "));
    }
    if row.depth > 0 {
        let glyph = if goes_on(row.depth) {
            Glyph::Branch
        } else {
            Glyph::LastBranch
        };
        spans.push(scene.sign(Role::Faint, glyph));
        spans.push(Span::raw(" "));
    }
    spans
}

fn clients(scene: &Scene<'_>, spans: &mut Vec<Span<'static>>) {
    let connections = scene.app.model.connection_count(scene.at);
    spans.push(scene.figure(connections.map(format::count)));
    let plural = if connections == Some(1) { "" } else { "s" };
    spans.push(scene.span(Role::Dim, format!(" client{plural}")));
}

fn vip(scene: &Scene<'_>, view: &VipView, spans: &mut Vec<Span<'static>>) {
    let port = scene.app.model.inventory.amqp_port;
    let mut address = view.address.to_string();
    if let Some(port) = port {
        address = format!("{address}:{port}");
    }
    spans.push(scene.span(Role::Dim, "VIP "));
    spans.push(Span::styled(address, scene.bold(Role::Text)));
    spans.push(Span::raw("  "));
    let mark = words::vip(view.verdict);
    if view.holders.is_empty() {
        spans.extend(broken(scene, &mark));
        return;
    }
    for (number, holder) in view.holders.iter().enumerate() {
        if number > 0 {
            spans.push(scene.span(Role::Crit, " and "));
        }
        spans.push(scene.sign(Role::Accent, Glyph::Holder));
        spans.push(scene.span_raw(Role::Text, format!(" {holder}")));
    }
    // After a pause, the timeline lags for some seconds.
    let last = scene.app.changes.last_move(view.address);
    if let Some(seen) = last
        && let [holder] = seen.to
        && seen.to == view.holders
        && !seen.from.contains(holder)
        && seen.caveat.is_empty()
    {
        let age = format::age(scene.at.since(seen.at));
        spans.push(scene.span(Role::Dim, format!("  moved here {age} ago")));
    }
    if view.verdict != VipVerdict::Ok {
        spans.push(Span::raw("  "));
        spans.extend(scene.mark(&mark));
    }
}

/// A broken or uncertain edge, followed by the reason.
fn broken(scene: &Scene<'_>, mark: &Mark) -> Vec<Span<'static>> {
    let edge = if mark.glyph == Glyph::Unknown {
        Glyph::DoubtfulEdge
    } else {
        Glyph::BrokenEdge
    };
    vec![
        scene.sign(mark.role, edge),
        Span::raw(" "),
        scene.span(mark.role, &mark.words),
    ]
}

/// Whether clients use this load balancer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BalancerUse {
    Live,
    Standby,
    /// The holder of the address is unknown.
    Unknown,
}

fn traffic(scene: &Scene<'_>, host: &HostName) -> BalancerUse {
    match scene.app.model.carries_clients(host, scene.at) {
        Some(true) => BalancerUse::Live,
        Some(false) => BalancerUse::Standby,
        None => BalancerUse::Unknown,
    }
}

fn balancer(scene: &Scene<'_>, host: &HostName, spans: &mut Vec<Span<'static>>) {
    let model = &scene.app.model;
    let traffic = traffic(scene, host);
    let name_role = if traffic == BalancerUse::Standby {
        Role::Dim
    } else {
        Role::Text
    };
    spans.push(scene.span(Role::Dim, "HAProxy "));
    spans.push(scene.span_raw(name_role, host.as_str()));
    spans.push(Span::raw("  "));
    if let Some(mut fault) = scene.balancer_fault(host) {
        fault.words.push_str(&why(scene, host));
        spans.extend(broken(scene, &fault));
        return;
    }
    let entry = model.inventory.host(host);
    if entry.is_none_or(|entry| model.balancer_state(entry, scene.at) != BalancerState::Up) {
        spans.extend(not_known(scene, host));
        return;
    }
    spans.extend(sessions(scene, host, model.balancer(host, scene.at)));
    if traffic == BalancerUse::Standby {
        let words = match model.readiness(host, scene.at) {
            Outlook::Ready => "  standby",
            Outlook::Unknown => "  standby?",
            Outlook::Unable => "  cannot take over",
        };
        spans.push(scene.span(Role::Dim, words));
    }
}

fn not_known(scene: &Scene<'_>, host: &HostName) -> Vec<Span<'static>> {
    let reading = scene.app.model.balancers.get(host);
    let Some(reading) = reading.filter(|it| it.last().is_some() || it.failure().is_some()) else {
        return vec![
            scene.sign(Role::Unknown, Glyph::Unknown),
            scene.span(Role::Unknown, " not answered yet"),
        ];
    };
    let last = match reading.age(scene.at) {
        Some(age) => format!("last answer {} ago", format::age(age)),
        None => "not known".to_owned(),
    };
    let mark = Mark {
        glyph: Glyph::Unknown,
        role: Role::Unknown,
        words: format!("{last}{}", why(scene, host)),
    };
    broken(scene, &mark)
}

fn why(scene: &Scene<'_>, host: &HostName) -> String {
    let failure = scene
        .app
        .model
        .balancers
        .get(host)
        .and_then(|r| r.failure());
    failure.map_or_else(String::new, |failure| format!(": {}", kind_words(failure)))
}

/// A two-word summary of a failure; the findings have the full sentence.
fn kind_words(failure: &SourceFailure) -> String {
    failure.kind.to_string().replace('_', " ")
}

fn sessions(
    scene: &Scene<'_>,
    host: &HostName,
    report: Option<&BalancerReport>,
) -> Vec<Span<'static>> {
    let model = &scene.app.model;
    let known = model.inventory.host(host).zip(report);
    let backends = known.map_or_else(Vec::new, |(entry, report)| {
        model.broker_backends(entry, report)
    });
    let current = sum(backends.iter().map(|backend| backend.sessions));
    let limit = match (report, backends.as_slice()) {
        (Some(report), [backend]) => {
            let entrances = report.entrances(backend.name.raw());
            sum(entrances.iter().map(|frontend| frontend.session_limit))
        }
        _ => None,
    };
    let mut spans = vec![scene.figure(current.map(format::count))];
    if let Some(limit) = limit {
        spans.push(scene.span(Role::Dim, format!("/{limit}")));
    }
    spans.push(scene.span(Role::Dim, " sessions"));
    spans
}

/// The sum of all values; `None` if one is unknown, or there are none.
fn sum(figures: impl Iterator<Item = Option<u64>>) -> Option<u64> {
    let figures: Vec<u64> = figures.collect::<Option<_>>()?;
    (!figures.is_empty()).then(|| figures.iter().sum())
}
