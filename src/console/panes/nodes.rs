//! Owns the table of members.

mod preview;

use super::{PaneSpec, titled};
use crate::details::preview::draw_with_table;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Value};
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::Listing;
use crate::widgets::table::Column;
use crate::widgets::words::{self, Mark};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::text::Span;
use rmqtop_model::cluster::node;
use rmqtop_model::text::format;
use rmqtop_model::{
    AlarmResource, HostName, Moment, NodeState, NodeType, NodeView, ServerRow, Subject,
};
use std::borrow::Cow;
use std::ops::Deref;
use std::time::Duration;

/// A narrower screen shows the names without the part that they share.
const WIDE: u16 = 100;

/// The pane.
pub(crate) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Nodes",
        short: "Nodes",
        command: CommandSpec::pane(
            "nodes",
            &["2"],
            "Every member: state, memory, disk, descriptors.",
        ),
        hint: "",
        list: &Nodes,
        beside: None,
        runbook: None,
    },
    draw,
    detail: |page, thing| page.part(thing),
};

/// A member, and the time of its own last answer.
#[derive(Debug, Clone)]
struct Member<'a> {
    view: NodeView<'a>,
    seen: Option<Duration>,
    is_partitioned: bool,
    alarms: Vec<AlarmResource>,
    clients: Option<u64>,
    leaders: Option<u64>,
    /// Its server on each load balancer; `None` where none is known now.
    servers: Vec<(&'a HostName, Option<&'a ServerRow>)>,
}

impl<'a> Deref for Member<'a> {
    type Target = NodeView<'a>;

    fn deref(&self) -> &NodeView<'a> {
        &self.view
    }
}

#[derive(Debug)]
struct Nodes;

#[rustfmt::skip]
impl Listing for Nodes {
    type Row<'a> = Member<'a>;

    const ID: &'static str = "nodes";
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("node", "NODE", 'N', |it| Value::text(it.name.as_str()), name).names(12, 48),
        Column::<Self>::new("state", "STATE", 'S', |it| Value::text(state_words(it)), state).names(9, 20),
        Column::<Self>::new("type", "TYPE", 'T', |it| it.node_type.map(|kind| kind.to_string()).into(), node_type).sentence(4, 4).drops(1),
        Column::<Self>::new("version", "VERSION", 'V', |it| it.version.map(ToString::to_string).into(), version).names(7, 16).drops(7),
        Column::<Self>::new("memory_used", "MEMORY", 'M', |it| it.stats.and_then(|s| s.memory_used).into(), memory).figures(format::BYTES_WIDTH + 2).drops(5),
        Column::<Self>::new("memory_limit", "LIMIT", 'L', |it| it.stats.and_then(|s| s.memory_limit).into(), memory_limit).figures(format::BYTES_WIDTH).drops(9),
        Column::<Self>::new("memory_percent", "USED", 'U', share, memory_share).figures(4).drops(3),
        Column::<Self>::new("disk_free", "DISK FREE", 'D', |it| it.stats.and_then(|s| s.disk_free).into(), disk).figures(format::BYTES_WIDTH + 2).drops(3),
        Column::<Self>::new("fd_used", "FDS", 'F', |it| it.stats.and_then(|s| s.fd_used).into(), descriptors).figures(11).drops(10),
        Column::<Self>::new("run_queue", "RUNQ", 'Q', |it| it.stats.and_then(|s| s.run_queue).into(), run_queue).figures(format::COUNT_WIDTH).drops(11),
        Column::<Self>::new("uptime_ms", "UPTIME", 'P', |it| it.stats.and_then(|s| s.uptime_ms).into(), uptime).figures(format::AGE_WIDTH).drops(6),
        Column::<Self>::new("drained", "DRAINED", 'A', |it| it.draining.map(|is| if is { "yes" } else { "no" }).into(), drained).words(7).drops(12),
        Column::<Self>::new("age_ms", "SEEN", 'E', |it| it.seen.into(), seen).figures(4).drops(8),
        Column::<Self>::new("clients", "CLIENTS", 'C', |row| row.clients.into(), |row, scene| scene.count(row.clients)).figures(7).drops(1),
        Column::<Self>::new("leaders", "LEADING", 'I', |row| row.leaders.into(), |row, scene| scene.count(row.leaders)).figures(7).drops(4),
        Column::<Self>::new("haproxy", "HAPROXY", 'H', server_states, haproxy).sentence(7, 24).drops(2),
    ];

    fn lacks(app: &App, column: &str) -> bool {
        column == "haproxy" && app.model.inventory.balancers().next().is_none()
    }

    fn rows(app: &App, at: Moment) -> Cow<'_, [Member<'_>]> {
        let partitioned = app.model.partitioned(at);
        let members = app.model.nodes(at).into_iter().map(|view| {
            let host = view.host;
            // If the node has no host of its own, use another member's report.
            let reporter = || Some(app.model.views_on(&view.name, at).next()?.0);
            let reporter = host.map(|host| &host.name).or_else(reporter);
            let report = reporter.and_then(|reporter| app.model.brokers.get(reporter));
            let seen = report.and_then(|reading| reading.age(at));
            let alarms = app.model.alarms_on(&view.name, at);
            let is_partitioned = partitioned.contains(&view.name);
            let clients = app.clients_on(&view.name, at);
            let leaders = app.leaders_on(&view.name, at).filter(|_| view.state == NodeState::Running);
            let servers = servers(app, &view, at);
            Member { view, seen, is_partitioned, alarms, clients, leaders, servers }
        });
        members.collect()
    }

    fn subject(row: &Member<'_>) -> Subject {
        Subject::Node(row.name.clone())
    }

    fn health(row: &Member<'_>) -> Health {
        Health::of(row.state == NodeState::Running && row.draining != Some(true) && !row.is_outside() && !row.is_partitioned && row.alarms.is_empty())
    }

    fn text(row: &Member<'_>, text: &mut String) {
        text.extend([row.name.as_str(), " ", row.state.words()]);
        if row.is_outside() {
            text.extend([" ", node::OUTSIDE]);
        }
        if row.is_partitioned {
            text.extend([" ", &words::partitioned().words]);
        }
    }
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let hidden = (!scene.app.model.sees_members()).then(|| {
        scene.span(
            Role::Dim,
            "  other members and all figures need the tag monitoring",
        )
    });
    let body = titled::<Nodes>(buf, area, scene, hidden.into_iter().collect());
    draw_with_table::<Nodes>(buf, body, scene, preview::write);
}

/// Memory, in thousandths of its limit.
fn share<'r>(row: &'r Member<'_>) -> Value<'r> {
    let percent = |used: u64, limit: u64| (limit > 0).then(|| used as f64 * 100.0 / limit as f64);
    let stats = row.stats;
    stats
        .and_then(|s| percent(s.memory_used?, s.memory_limit?))
        .into()
}

fn name(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let is_wide = scene.app.size().0 >= WIDE;
    let name = if is_wide {
        view.name.as_str()
    } else {
        scene.short(&view.name)
    };
    let mut spans = vec![scene.span_raw(Role::Text, name)];
    if view
        .host
        .is_some_and(|host| scene.app.model.holds_a_vip(&host.name, scene.at))
    {
        spans.extend([Span::raw(" "), scene.sign(Role::Accent, Glyph::Holder)]);
        spans.extend(is_wide.then(|| scene.span(Role::Dim, " VIP")));
    }
    spans
}

fn servers<'a>(
    app: &'a App,
    node: &NodeView<'_>,
    at: Moment,
) -> Vec<(&'a HostName, Option<&'a ServerRow>)> {
    let model = &app.model;
    let worst = |host: &HostName| {
        model.balancer(host, at)?;
        let servers = model
            .known_servers(host)
            .into_iter()
            .map(|known| known.server);
        servers
            .filter(|server| {
                model
                    .member_behind(host, server)
                    .is_some_and(|(behind, _)| *behind == node.name)
            })
            .min_by_key(|server| server.takes_clients())
    };
    model
        .inventory
        .balancers()
        .map(|(host, _)| (&host.name, worst(&host.name)))
        .collect()
}

fn server_states<'r>(row: &'r Member<'_>) -> Value<'r> {
    let states = row
        .servers
        .iter()
        .map(|(_, server)| server.map_or("?", |server| server.status.short()));
    let is_known = row.servers.iter().any(|(_, server)| server.is_some());
    is_known
        .then(|| states.collect::<Vec<_>>().join(" "))
        .into()
}

fn haproxy(row: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let states = row.servers.iter().map(|(host, server)| match server {
        Some(server) => {
            let mark = scene.server_mark(host, server);
            scene.span_raw(mark.role, mark.words.to_lowercase())
        }
        None => scene.sign(Role::Unknown, Glyph::Unknown),
    });
    states
        .flat_map(|state| [Span::raw(" "), state])
        .skip(1)
        .collect()
}

fn state_words(view: &Member<'_>) -> String {
    if view.is_partitioned && view.state == NodeState::Running {
        words::partitioned().words
    } else {
        words::node(view).words
    }
}

fn state(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let mut mark = scene.node_mark(view);
    let is_drained = !view.servers.is_empty()
        && view
            .servers
            .iter()
            .all(|(_, server)| server.is_some_and(|server| server.status.is_set_aside()));
    // A narrow screen may lack the columns that show these.
    if mark.glyph == Glyph::Well && !view.alarms.is_empty() {
        mark = Mark {
            glyph: Glyph::Broken,
            role: Role::Crit,
            words: "alarm".to_owned(),
        };
    } else if mark.glyph == Glyph::Well && is_drained {
        mark = Mark {
            glyph: Glyph::Resting,
            role: Role::Warn,
            words: "drained".to_owned(),
        };
    }
    let mut spans = scene.mark(&mark);
    if view.state != NodeState::Running
        && let Some(since) = scene.app.changes.state_since(&view.name)
    {
        let age = format::short_age(scene.at.since(since));
        spans.push(scene.span(mark.role, format!(" {age}")));
    }
    spans
}

fn node_type(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![match view.node_type {
        Some(NodeType::Ram) => scene.span(Role::Text, NodeType::Ram.to_string()),
        Some(node_type) => scene.span(Role::Dim, node_type.to_string()),
        None => scene.figure(None),
    }]
}

fn version(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![match view.version {
        Some(version) => scene.span_raw(Role::Dim, version.to_string()),
        None => scene.figure(None),
    }]
}

/// An amount of a resource, which stands out during its alarm, even without statistics.
fn amount(
    view: &Member<'_>,
    scene: &Scene<'_>,
    of: &AlarmResource,
    bytes: Option<u64>,
) -> Vec<Span<'static>> {
    let words = bytes.map(format::bytes);
    if view.state != NodeState::Running || !view.alarms.contains(of) {
        return vec![scene.figure(words)];
    }
    let style = scene.style(Role::Crit).add_modifier(Modifier::BOLD);
    vec![Span::styled(
        format!("! {}", words.as_deref().unwrap_or("alarm")),
        style,
    )]
}

fn memory(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let used = view.stats.and_then(|stats| stats.memory_used);
    amount(view, scene, &AlarmResource::Memory, used)
}

fn memory_limit(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let limit = view.stats.and_then(|stats| stats.memory_limit);
    let mut figure = scene.figure(limit.map(format::bytes));
    figure.style = scene.style(Role::Dim);
    vec![figure]
}

fn memory_share(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let share = view
        .stats
        .and_then(|stats| format::share(stats.memory_used?, stats.memory_limit?));
    let mut figure = scene.figure(share);
    if view.state == NodeState::Running && view.alarms.contains(&AlarmResource::Memory) {
        figure.style = scene.bold(Role::Crit);
    }
    vec![figure]
}

fn drained(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![match view.draining {
        Some(true) => scene.span(Role::Warn, "yes"),
        Some(false) => scene.span(Role::Dim, "no"),
        None => scene.figure(None),
    }]
}

fn disk(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let free = view.stats.and_then(|stats| stats.disk_free);
    amount(view, scene, &AlarmResource::Disk, free)
}

fn descriptors(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let Some(used) = view.stats.and_then(|stats| stats.fd_used) else {
        return vec![scene.figure(None)];
    };
    let mut spans = vec![scene.span(Role::Text, format::count(used))];
    if let Some(total) = view.stats.and_then(|stats| stats.fd_total) {
        spans.push(scene.span(Role::Dim, format!("/{}", format::count(total))));
    }
    spans
}

fn run_queue(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let length = view.stats.and_then(|stats| stats.run_queue);
    vec![scene.figure(length.map(format::count))]
}

fn uptime(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let span = view
        .stats
        .and_then(|stats| stats.uptime_ms)
        .map(Duration::from_millis);
    vec![scene.figure(span.map(format::age))]
}

fn seen(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let Some(age) = view.seen else {
        return vec![scene.figure(None)];
    };
    let role = if age.as_secs() > 15 {
        Role::Warn
    } else {
        Role::Dim
    };
    vec![scene.span(role, format::short_age(age))]
}
