//! Owns the table of members.

use super::super::list::Listing;
use super::super::scene::Scene;
use super::super::table::{self, Column};
use super::super::theme::Role;
use super::super::words;
use super::{PaneSpec, titled};
use crate::app::App;
use crate::app::command::CommandSpec;
use crate::app::focus::Pane;
use crate::app::list::{Health, Value};
use crate::model::alarm::Resource;
use crate::model::format;
use crate::model::moment::Moment;
use crate::model::node::{NodeState, NodeView};
use crate::model::subject::Subject;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::text::Span;
use std::borrow::Cow;
use std::ops::Deref;
use std::time::Duration;

/// The pane.
pub static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Nodes",
        short: "Nodes",
        command: CommandSpec::pane(
            "nodes",
            &["2"],
            "Every member: state, memory, disk, descriptors.",
        ),
        hint: "<details> shows memory and listeners; <actions> lists the runbooks",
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
    alarms: Vec<Resource>,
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
        Column::<Self>::new("state", "STATE", 'S', |it| Value::text(state_words(it)), state).words(20),
        Column::<Self>::new("type", "TYPE", 'T', |it| it.node_type.map(|kind| kind.to_string()).into(), node_type).words(4).drops(5),
        Column::<Self>::new("version", "VERSION", 'V', |it| it.version.map(ToString::to_string).into(), version).names(7, 16).drops(4),
        Column::<Self>::new("memory_used", "MEMORY", 'M', |it| it.stats.and_then(|s| s.memory_used).into(), memory).figures(format::BYTES_WIDTH + 2).drops(1),
        Column::<Self>::new("memory_limit", "LIMIT", 'L', |it| it.stats.and_then(|s| s.memory_limit).into(), memory_limit).figures(format::BYTES_WIDTH).drops(6),
        Column::<Self>::new("memory_percent", "USED", 'U', share, memory_share).figures(4).drops(4),
        Column::<Self>::new("disk_free", "DISK FREE", 'D', |it| it.stats.and_then(|s| s.disk_free).into(), disk).figures(format::BYTES_WIDTH + 2).drops(2),
        Column::<Self>::new("fd_used", "FDS", 'F', |it| it.stats.and_then(|s| s.fd_used).into(), descriptors).figures(11).drops(7),
        Column::<Self>::new("run_queue", "RUNQ", 'Q', |it| it.stats.and_then(|s| s.run_queue).into(), run_queue).figures(format::COUNT_WIDTH).drops(8),
        Column::<Self>::new("uptime_ms", "UPTIME", 'P', |it| it.stats.and_then(|s| s.uptime_ms).into(), uptime).figures(format::AGE_WIDTH).drops(3),
        Column::<Self>::new("drained", "DRAINED", 'A', |it| it.draining.map(|is| if is { "yes" } else { "no" }).into(), drained).words(7).drops(9),
        Column::<Self>::new("age_ms", "SEEN", 'E', |it| it.seen.into(), seen).figures(4).drops(5),
    ];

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
            Member { view, seen, is_partitioned, alarms }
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
            text.extend([" ", crate::model::node::OUTSIDE]);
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
    table::draw::<Nodes>(buf, body, scene);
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
    vec![scene.span_raw(Role::Text, view.name.as_str())]
}

fn state_words(view: &Member<'_>) -> String {
    if view.is_partitioned && view.state == NodeState::Running {
        words::partitioned().words
    } else {
        words::node(view).words
    }
}

fn state(view: &Member<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let mark = scene.node_mark(view);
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
    of: &Resource,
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
    amount(view, scene, &Resource::Memory, used)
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
    vec![scene.figure(share)]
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
    amount(view, scene, &Resource::Disk, free)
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
