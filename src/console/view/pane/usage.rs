//! Who uses the brokers: applications and queues by their work and their memory, for the cluster and by node. Also the
//! first rows of one member, for Nodes.

use super::{PaneSpec, say, titled, unanswered, unasked};
use crate::app::App;
use crate::app::command::CommandSpec;
use crate::app::focus::Pane;
use crate::app::list::{Health, Value};
use crate::model::collections::Ordered;
use crate::model::format;
use crate::model::moment::Moment;
use crate::model::name::NodeName;
use crate::model::observation::SourceKind;
use crate::model::subject::Subject;
use crate::model::text::Shown;
use crate::model::usage::{Cpu, UsageReport, UsageRow};
use crate::model::words::count;
use crate::view::list::{Listing, Loaded};
use crate::view::modal::detail::Page;
use crate::view::scene::Scene;
use crate::view::table::{self, Column};
use crate::view::theme::Role;
use crate::view::{paint, text};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use std::borrow::Cow;

/// How many members have a line for their CPU.
const MEMBERS: usize = 3;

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
    detail,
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
        Column::<Self>::new("name", "NAME", 'N', |row| Value::text(row.name.raw()), name).names(16, 44),
        Column::<Self>::new("kind", "KIND", 'K', |row| Value::text(row.kind()),
            |row, scene| scene.word(Role::Dim, Some(row.kind()))).words(11).drops(2),
        Column::<Self>::new("scope", "USER/VHOST", 'U', |row| row.scope.as_ref().map(Shown::as_str).into(),
            |row, scene| scene.word(Role::Dim, row.scope.as_ref().map(Shown::as_str))).names(10, 20).drops(1),
        Column::<Self>::new("node", "NODE", 'O', |row| Value::text(row.nodes.iter().map(NodeName::as_str).collect::<Vec<_>>().join(",")),
            nodes).names(12, 24).drops(if BY_NODE { 0 } else { 3 }),
        Column::<Self>::new("work_percent", "CPU SHARE", 'C', |row| row.share.into(),
            |row, scene| vec![scene.figure(row.share.map(percent))]).figures(9),
        Column::<Self>::new("memory", "MEMORY", 'M', |row| row.memory.into(),
            |row, scene| vec![scene.figure(memory(row))]).figures(8),
        Column::<Self>::new("doing", "DOING", 'D', |row| Value::text(row.doing.as_str()),
            |row, scene| vec![scene.span_raw(Role::Text, row.doing.clone())]).sentence(if BY_NODE { 24 } else { 36 }, 120),
    ];

    fn rows(app: &App, _at: Moment) -> Cow<'_, [UsageRow]> {
        let rows = app.model.usage.last().map(|report| if BY_NODE { &report.rows_by_node } else { &report.rows });
        rows.map_or(&[][..], Vec::as_slice).into()
    }

    fn subject(row: &UsageRow) -> Subject {
        row.subject.clone()
    }

    fn health(_row: &UsageRow) -> Health {
        Health::Well
    }

    fn is_remainder(row: &UsageRow) -> bool {
        row.is_upkeep()
    }

    fn loaded(app: &App) -> Loaded {
        Loaded::by(&app.model.usage)
    }

    fn text(row: &UsageRow, text: &mut String) {
        super::words_of::<Self>(row, text);
    }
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
        .map(format::short_age)
        .unwrap_or_default()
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
            "Clients' full memory and the broker's own work need SSH".to_owned()
        } else {
            format!(
                "Upkeep: {}",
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
    for (role, words) in report
        .map(|report| summary(report, scene))
        .unwrap_or_default()
    {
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
        None => table::draw::<Usage<BY_NODE>>(buf, body, scene),
    }
}

fn sentence(row: &UsageRow) -> String {
    let figures: Vec<String> = row
        .share
        .map(percent)
        .into_iter()
        .chain(memory(row))
        .collect();
    format!("{} ({}) {}", row.name, figures.join(", "), row.doing)
}

/// The rows without details of their own.
fn detail(page: &mut Page<'_>, _thing: &Subject) {
    page.heading("Not of a known application or queue");
    for row in page
        .scene
        .app
        .model
        .usage
        .last()
        .iter()
        .flat_map(|report| &report.rows)
        .filter(|row| row.part.is_some())
    {
        page.say(Role::Text, &sentence(row));
    }
}

/// The row of an application in full, which the table may have cut.
pub(super) fn of_application(page: &mut Page<'_>, thing: &Subject) {
    let report = page
        .scene
        .app
        .model
        .usage
        .known(SourceKind::Usage, page.scene.at);
    if let Some(row) = report
        .ok()
        .and_then(|report| report.rows.iter().find(|row| row.subject == *thing))
    {
        page.say(
            Role::Text,
            &format!("Usage {} ago: {}", age(&page.scene), sentence(row)),
        );
    }
}

/// The first `most` rows of a member.
pub(super) fn of_member(page: &mut Page<'_>, node: &NodeName, most: usize) {
    let app = page.scene.app;
    let Some(report) = app.model.usage.last() else {
        if app.model.sees_members()
            && app.model.is_usage_cheap(page.scene.at)
            && app.model.usage.failure().is_none()
        {
            page.heading("Usage");
            page.say(Role::Dim, &unasked(&page.scene));
        }
        return;
    };
    page.heading(&format!("Usage, estimated {} ago", age(&page.scene)));
    if let Some(used) = report.members.get(node).and_then(|member| member.cpu) {
        page.say(Role::Text, &format!("CPU: {}", cpu(used)));
    }
    for row in report.on(node).take(most) {
        let share = page.scene.span_raw(
            Role::Text,
            format!(
                "  {:>4} {}  ",
                row.share.map(percent).unwrap_or_default(),
                row.name
            ),
        );
        page.line(vec![
            share,
            page.scene.span_raw(Role::Dim, row.doing.clone()),
        ]);
    }
}
