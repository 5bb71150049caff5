//! Who uses the brokers: applications and queues by their work and their memory, for the cluster and by node. Also the
//! first rows of one member, for Nodes.

mod detail;

pub(super) use detail::{of_application, of_member};

use super::{PaneSpec, say, titled, unanswered};
use crate::keys::command::CommandSpec;
use crate::panes;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::list::{self, Listing};
use crate::widgets::paint::{self, Focused};
use crate::widgets::table::{self, Column};
use crate::widgets::text;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::text::words::count;
use rmqtop_model::{
    Cpu, Habit, Moment, NodeName, Ordered, Shown, SourceKind, Subject, UsagePattern, UsageReport,
    UsageRow,
};
use std::borrow::Cow;

/// How many members have a line for their CPU.
const MEMBERS: usize = 3;
/// The width of a share of 100 %.
const BAR: u16 = 10;
/// The rows below the list, for what to change.
const ADVICE_ROWS: u16 = 4;

pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Usage",
        short: "Usage",
        command: CommandSpec::pane(
            OfCluster::ID,
            &["h"],
            "Who causes the brokers' work and holds their memory, the heaviest first.",
        ),
        hint: "M sorts by memory; tab shows each node's share",
        list: &Usage::<false>,
        beside: Some(&Usage::<true>),
        runbook: None,
    },
    draw: |buf, area, scene| {
        if scene.app.list().id() == ByNode::ID {
            draw::<true>(buf, area, scene);
        } else {
            draw::<false>(buf, area, scene);
        }
    },
    detail: detail::detail,
};

#[derive(Debug)]
struct Usage<const BY_NODE: bool>;
type OfCluster = Usage<false>;
type ByNode = Usage<true>;

#[rustfmt::skip]
impl<const BY_NODE: bool> Listing for Usage<BY_NODE> {
    type Row<'a> = UsageRow;

    const ID: &'static str = if BY_NODE { "node-usage" } else { "usage" };
    const ASKS: &'static [SourceKind] = &[SourceKind::Usage];
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("name", "NAME", 'N', |row| Value::text(row.name.raw()), name).names(14, 24),
        Column::<Self>::new("kind", "KIND", 'K', |row| Value::text(row.kind()),
            |row, scene| scene.word(Role::Dim, Some(row.kind()))).words(11).drops(5),
        Column::<Self>::new("scope", "USER/VHOST", 'U', |row| row.scope.as_ref().map(Shown::as_str).into(),
            |row, scene| scene.word(Role::Dim, row.scope.as_ref().map(Shown::as_str))).names(10, 20).drops(4),
        Column::<Self>::new("node", "NODE", 'O', |row| Value::text(row.nodes.iter().map(NodeName::as_str).collect::<Vec<_>>().join(",")),
            nodes).names(5, 24).drops(if BY_NODE { 0 } else { 6 }),
        Column::<Self>::new("work_percent", "CPU SHARE", 'C', |row| row.share.into(),
            share).figures(BAR + 6),
        Column::<Self>::new("memory", "MEMORY", 'M', |row| row.memory.into(),
            |row, scene| vec![scene.figure(memory(row))]).figures(8),
        Column::<Self>::new("publish", "IN", 'I', |row| traffic(row).map(|(published, _)| published).into(),
            |row, scene| scene.rate(traffic(row).map(|(published, _)| published))).figures(format::RATE_WIDTH).drops(2),
        Column::<Self>::new("deliver", "OUT", 'T', |row| traffic(row).map(|(_, delivered)| delivered).into(),
            |row, scene| scene.rate(traffic(row).map(|(_, delivered)| delivered))).figures(format::RATE_WIDTH).drops(3),
        Column::<Self>::new("doing", "UNUSUAL", 'S', |row| Value::text(doing(row)),
            |row, scene| vec![scene.span_raw(Role::Warn, unusual(row).next().unwrap_or_default())]).sentence(7, 48),
        Column::<Self>::new("remedy", "REMEDY", 'E', |row| row.patterns.first().map(|pattern| pattern.habit.remedy()).into(),
            |row, scene| vec![scene.span(Role::Dim, row.patterns.first().map_or("", |pattern| pattern.habit.remedy()))]).names(6, 90).drops(7),
    ];

    fn ranks() -> bool {
        true
    }

    /// Closing an application's connections needs their list.
    fn asks(app: &App) -> &'static [SourceKind] {
        if app.may_change() { &[SourceKind::Usage, SourceKind::Connections] } else { Self::ASKS }
    }

    fn rows(app: &App, _at: Moment) -> Cow<'_, [UsageRow]> {
        let rows = app.model.usage.last().map(|report| if BY_NODE { &report.rows_by_node } else { &report.rows });
        rows.map_or(&[][..], Vec::as_slice).into()
    }

    fn subject(row: &UsageRow) -> Subject {
        row.subject.clone()
    }

    fn health(row: &UsageRow) -> Health {
        Health::of(row.patterns.is_empty())
    }

    fn is_remainder(row: &UsageRow) -> bool {
        row.is_upkeep()
    }

    fn loaded(app: &App) -> Loaded {
        Loaded::by(&app.model.usage)
    }

    fn text(row: &UsageRow, text: &mut String) {
        panes::words_of::<Self>(row, text);
    }
}

fn share(row: &UsageRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let Some(share) = row.share else {
        return vec![scene.figure(None)];
    };
    let role = if row.is_upkeep() {
        Role::Dim
    } else {
        Role::Accent
    };
    let mut spans = scene.bar(role, share / 100.0, BAR);
    spans.push(scene.figure(Some(format!("{:>6}", percent(share)))));
    spans
}

/// The broker's own parts have none.
fn traffic(row: &UsageRow) -> Option<(f64, f64)> {
    row.part.is_none().then(|| row.figures.traffic())
}

fn unusual(row: &UsageRow) -> impl Iterator<Item = String> {
    row.patterns.iter().map(|pattern| pattern.words.clone())
}

/// All that is known of its activity, for a script and a filter. Only a fan-out is not among its own figures.
fn doing(row: &UsageRow) -> String {
    let fan_outs = row
        .patterns
        .iter()
        .filter(|pattern| pattern.habit == Habit::FanOut);
    let parts: Vec<&str> = std::iter::once(row.doing.as_str())
        .chain(fan_outs.map(|pattern| pattern.words.as_str()))
        .collect();
    parts.join("; ")
}

/// A pattern with what to change, and the key that helps meanwhile.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "only the application can change the others"
)]
fn advice(row: &UsageRow, pattern: &UsagePattern, app: &App) -> String {
    let key = match pattern.habit {
        _ if !app.may_change() => "",
        Habit::NoPrefetch | Habit::Hoarding if row.is_application() => {
            "; <client-close> closes its connections and requeues the messages"
        }
        Habit::OpenTransaction => {
            "; <client-close> closes its connections and discards the transaction"
        }
        Habit::ManyChannels | Habit::ManyConsumers | Habit::ManyQueues if row.is_application() => {
            "; <client-close> closes its connections"
        }
        Habit::ManyConnections if app.limit_for(&row.subject).is_some() => {
            "; <fix> limits its user"
        }
        Habit::Backlog if matches!(row.subject, Subject::Queue { .. }) => {
            "; <edit> opens its policy"
        }
        _ => "",
    };
    format!(
        "{}: {}{}",
        pattern.words,
        pattern.habit.remedy(),
        app.with_keys(key)
    )
}

/// Draws what to change about the selected row at the bottom, and returns the room above that.
fn above_advice<const BY_NODE: bool>(buf: &mut Buffer, body: Rect, scene: &Scene<'_>) -> Rect {
    let (rows, selected) = list::shown::<Usage<BY_NODE>>(scene);
    if body.height < 3 * ADVICE_ROWS || rows.iter().all(|row| row.patterns.is_empty()) {
        return body;
    }
    let height = body.height - ADVICE_ROWS;
    let Some(row) = rows.get(selected) else {
        return body;
    };
    let title = vec![scene.span_raw(Role::Text, row.name.as_str())];
    let below = paint::section(buf, paint::below(body, height), scene, title, Focused::No);
    let width = usize::from(body.width.saturating_sub(4));
    let mut lines: Vec<String> = row
        .patterns
        .iter()
        .flat_map(|pattern| text::wrap(&advice(row, pattern, scene.app), width))
        .collect();
    let role = if lines.is_empty() {
        Role::Dim
    } else {
        Role::Text
    };
    if lines.is_empty() {
        lines.push(if row.part.is_some() {
            row.doing.clone()
        } else {
            "nothing unusual".to_owned()
        });
    }
    for (line, at) in lines.into_iter().zip(paint::lines(below)) {
        paint::left(buf, at, vec![scene.span_raw(role, format!("  {line}"))]);
    }
    Rect { height, ..body }
}

fn percent(share: f64) -> String {
    if share < 1.0 {
        "<1 %".to_owned()
    } else {
        format!("{share:.0} %")
    }
}

fn memory(row: &UsageRow) -> Option<String> {
    let sign = if row.may_hold_more { ">" } else { "" };
    Some(format!("{sign}{}", format::bytes(row.memory?)))
}

fn name(row: &UsageRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.word(
        if row.is_upkeep() {
            Role::Dim
        } else {
            Role::Text
        },
        Some(row.name.as_str()),
    )
}

fn nodes(row: &UsageRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let only = row.nodes.first().filter(|_| row.nodes.len() == 1);
    scene.word(
        Role::Dim,
        Some(only.map_or_else(
            || count(row.nodes.len(), "node"),
            |node| scene.short(node).to_string(),
        )),
    )
}

fn cpu(
    Cpu {
        broker,
        host,
        cores,
    }: Cpu,
) -> String {
    format!(
        "RabbitMQ {broker:.0} %, whole host {:.0} % of {} %",
        host.max(broker).min(f64::from(cores * 100)),
        cores * 100
    )
}

fn age(scene: &Scene<'_>) -> String {
    scene
        .app
        .model
        .usage
        .age(scene.at)
        .map_or_default(format::short_age)
}

/// The lines above the table.
fn summary(report: &UsageReport, scene: &Scene<'_>) -> Vec<(Role, String)> {
    let mut members: Vec<_> = report
        .members
        .iter()
        .filter_map(|(node, member)| Some((node, member.cpu?)))
        .collect();
    if members.len() > MEMBERS {
        members.order_by(|one, other| other.1.broker.total_cmp(&one.1.broker));
    }
    let mut lines = Vec::new();
    let upkeep: Vec<String> = report
        .rows
        .iter()
        .filter(|row| row.is_upkeep() && row.share >= Some(1.0))
        .filter_map(|row| Some(format!("{} {}", row.name, percent(row.share?))))
        .collect();
    lines.push((
        Role::Dim,
        if report.members.values().all(|member| member.work.is_none()) {
            "Clients and queues only; the broker's own work needs SSH".to_owned()
        } else {
            format!(
                "Broker overhead: {}",
                if upkeep.is_empty() {
                    "under 1 %".to_owned()
                } else {
                    upkeep.join(", ")
                }
            )
        },
    ));
    lines.extend(
        report
            .gaps
            .first()
            .map(|gap| (Role::Unknown, gap.to_string())),
    );
    lines.extend(
        scene
            .app
            .model
            .usage
            .failure()
            .map(|failure| (Role::Warn, format!("not updated: {failure}"))),
    );
    lines.reverse();
    lines.extend(members.iter().take(MEMBERS).map(|(node, used)| {
        (
            Role::Text,
            format!("CPU of {}: {}", scene.short(node), cpu(*used)),
        )
    }));
    lines
}

fn draw<const BY_NODE: bool>(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let report = scene.app.model.usage.last();
    let whole = if BY_NODE { "each node" } else { "the cluster" };
    let is_old = scene
        .app
        .model
        .usage
        .age(scene.at)
        .is_some_and(|age| age.as_secs() > 45);
    let note = report.map(|_| {
        scene.span(
            if is_old { Role::Unknown } else { Role::Dim },
            format!("  estimates for {whole}, {} ago", age(scene)),
        )
    });
    let mut body = titled::<Usage<BY_NODE>>(buf, area, scene, Vec::from_iter(note));
    for (role, words) in report.map_or_default(|report| summary(report, scene)) {
        for line in text::wrap(&words, usize::from(body.width.saturating_sub(4)))
            .into_iter()
            .take(2)
        {
            paint::left(
                buf,
                paint::line(body, 0),
                vec![scene.span_raw(role, format!("  {line}"))],
            );
            body = paint::below(body, 1);
        }
    }
    let state = scene.app.state_of(Usage::<BY_NODE>::ID);
    match unanswered::<Usage<BY_NODE>>(scene) {
        Some((Role::Dim, words)) if scene.app.frozen.is_none() => say(
            buf,
            body,
            scene,
            Role::Dim,
            &format!("{words} a sample takes a few seconds, and longer on busy hosts"),
        ),
        Some((role, words)) => say(buf, body, scene, role, &words),
        None if state.index().is_empty() => say(
            buf,
            body,
            scene,
            Role::Dim,
            &table::none_left("rows", &state.choice),
        ),
        None => {
            let body = above_advice::<BY_NODE>(buf, body, scene);
            table::draw::<Usage<BY_NODE>>(buf, body, scene);
        }
    }
}
