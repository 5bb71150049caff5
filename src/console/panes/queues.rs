//! Owns the table of queues: each queue's leader, online replicas and messages. There may be a hundred
//! thousand queues. `detail` shows one.

mod consumers_and_routes;
mod detail;
pub(crate) mod group;

pub(super) use consumers_and_routes::link;

use super::{Listed, PaneSpec, draw_listed, readers};
use crate::keys::command::CommandSpec;
use crate::panes;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::Listing;
use crate::widgets::table::{self, Column, NO_LETTER};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_forecast::Contents;
use rmqtop_model::queues::{family, is_well, may_hide_mirrors, trouble};
use rmqtop_model::text::format;
use rmqtop_model::{
    BacklogReason, Moment, NodeName, QueueRow, QueueTrouble, QueueType, Shown, SourceKind, Subject,
};
use std::borrow::Cow;
use std::time::Duration;

/// The pane.
pub static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Queues",
        short: "Queues",
        command: CommandSpec::pane(
            "queues",
            &["3"],
            "Every queue: its leader, its replicas that are online, and its messages.",
        ),
        hint: "<look>: messages  shift+letter: sort  <filter>: filter  <mark>: mark  <actions>: actions",
        list: &Queues,
        beside: None,
        runbook: Some("queue-look"),
    },
    draw,
    detail: detail::detail,
};

#[derive(Debug)]
struct Queues;

#[rustfmt::skip]
impl Listing for Queues {
    type Row<'a> = QueueRow;

    const ID: &'static str = "queues";
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("queue", "QUEUE", 'Q', |it| Value::text(it.name.0.raw()), name).names(16, 60),
        Column::<Self>::new("vhost", "VHOST", 'V', |it| Value::text(it.vhost.0.raw()), vhost).names(5, 20).drops(1),
        Column::<Self>::new("type", "TYPE", 'T', |it| kind(it).into(), |it, scene| scene.word(Role::Dim, kind(it))).words(7).drops(2),
        Column::<Self>::new("policy", "POLICY", 'O', |it| policy(it).into(), |it, scene| scene.word(Role::Dim, policy(it))).names(6, 24).drops(8),
        Column::<Self>::new("leader", "LEADER", 'L', |it| it.leader.as_ref().map(NodeName::as_str).into(), leader).names(6, 30).drops(5),
        Column::<Self>::new("replicas", "REPLICAS", 'P', |it| replicas(it).into(), online).words(12).drops(4),
        Column::<Self>::new("ready", "READY", 'Y', |it| it.figures().ready.into(), ready).figures(format::COUNT_WIDTH),
        Column::<Self>::new("unacked", "UNACKED", 'U', |it| it.figures().unacknowledged.into(), |it, scene| scene.count(it.figures().unacknowledged.filter(|_| !it.is_stream()))).figures(7),
        Column::<Self>::new("delayed", "DELAYED", NO_LETTER, |row| delayed(row).into(), |row, scene| scene.count(delayed(row))).figures(7).drops(1),
        Column::<Self>::new("head_age", "HEAD AGE", NO_LETTER, |row| row.head_timestamp().map_or(Value::Unknown, Value::Time), |row, scene| vec![scene.figure(head_age(row, scene).map(format::short_age))]).figures(8).drops(5),
        Column::<Self>::new("bytes", "BYTES", 'E', |it| it.figures().bytes.into(), |it, scene| vec![scene.figure(it.figures().bytes.map(format::bytes))]).figures(format::BYTES_WIDTH).drops(9),
        Column::<Self>::new("publish", "PUBLISH", 'B', |it| it.figures().published.into(), |it, scene| scene.rate(it.figures().published)).figures(format::RATE_WIDTH).drops(2),
        Column::<Self>::new("deliver", "DELIVER", 'D', |it| it.figures().delivered.into(), |it, scene| scene.rate(it.figures().delivered)).figures(format::RATE_WIDTH).drops(3),
        Column::<Self>::new("consumers", "CONSUMERS", 'C', |it| it.figures().consumers.into(), |it, scene| scene.count(it.figures().consumers)).figures(9),
        Column::<Self>::new("capacity", "CAPACITY", 'A', |it| capacity(it).into(), |it, scene| vec![scene.figure(capacity(it).map(|percent| format!("{percent}%")))]).figures(8).drops(10),
        Column::<Self>::new("state", "STATE", 'S', |it| state_word(it).into(), state).names(7, 13).drops(1),
        Column::<Self>::new("family", "FAMILY", 'F', |it| Value::text(family::pattern(it.name.0.raw())), |it, scene| scene.word(Role::Dim, Some(family::pattern(it.name.0.as_str())))).drops(11),
    ];

    fn rows(app: &App, _at: Moment) -> Cow<'_, [QueueRow]> {
        listed(app).into()
    }

    fn subject(row: &QueueRow) -> Subject {
        Subject::queue(&row.vhost, &row.name)
    }

    fn health(row: &QueueRow) -> Health {
        Health::of(is_well(row) && row.backlog.is_none())
    }

    fn loaded(app: &App) -> Loaded {
        Loaded::by(&app.model.queues)
    }

    /// A very long list is not searched for them in every frame.
    fn lacks(app: &App, column: &str) -> bool {
        let has_some = |has: fn(&QueueRow) -> bool| {
            if app.model.counts_apart {
                app.model.on_screen.last().is_some_and(|page| page.rows.iter().any(has))
            } else {
                listed(app).iter().any(has)
            }
        };
        match column {
            "delayed" => !has_some(|row| row.delayed().is_some()),
            "head_age" => !has_some(|row| row.head_timestamp().is_some()),
            _ => false,
        }
    }

    fn text(row: &QueueRow, text: &mut String) {
        text.extend([row.name.0.as_str(), " ", row.vhost.0.as_str()]);
        let leader = row.leader.as_ref().map(NodeName::as_str);
        let replicas = replicas(row);
        for word in [kind(row), policy(row), leader, state_word(row), replicas.as_deref()].into_iter().flatten() {
            text.extend([" ", word]);
        }
    }

    /// A very long queue list is only swept on demand, or for the metrics it is sorted or filtered by.
    fn asks(app: &App) -> &'static [SourceKind] {
        if app.has_streams() && !app.model.counts_apart {
            return &[SourceKind::StreamClients];
        }
        let used = app.state_of(Self::ID).choice.uses(&PANE.pane.list.headings());
        let sweep = SWEEPS.iter().find(|(_, columns)| columns.iter().any(|it| used.contains(it)));
        sweep.filter(|_| app.model.counts_apart).map_or(app.sweep_on_demand(), |(kind, _)| std::slice::from_ref(kind))
    }

    fn about(app: &App) -> Option<Subject> {
        let all = app.model.counts_apart.then_some(listed(app))?;
        let rows = table::around::<Self>(app).filter_map(|row| all.get(row));
        Some(Subject::Queues(rows.map(|row| (row.vhost.clone(), row.name.clone())).collect()))
    }

    fn latest<'r, 'a>(row: &'r Self::Row<'a>, scene: &Scene<'r>) -> &'r Self::Row<'a> {
        scene.app.model.seen_on_screen(row, scene.at).unwrap_or(row)
    }

    fn generation(app: &App) -> u64 {
        app.model.queues.generation()
    }
}

/// The queues as they were last listed.
fn listed(app: &App) -> &[QueueRow] {
    let page = app.model.queues.last();
    page.map_or(&[], |page| page.rows.as_slice())
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let list = Listed {
        page: &scene.app.model.queues,
        kind: SourceKind::Queues,
        things: "queues",
        notes: ages(scene),
    };
    draw_listed::<Queues, _>(buf, area, scene, list);
}

/// The columns that a very long list fills only after its most expensive sweep.
pub const STATISTICS: &[&str] = &["bytes", "publish", "deliver", "consumers", "capacity"];

/// The sweeps and the columns that need them; the first fetches all metrics.
static SWEEPS: [(SourceKind, &[&str]); 2] = [
    (SourceKind::Statistics, STATISTICS),
    (SourceKind::Depths, &["ready", "unacked"]),
];

/// The age of the metrics in a very long queue list: for the rows on screen, and for the last sweep.
fn ages(scene: &Scene<'_>) -> Vec<Span<'static>> {
    let (app, model) = (scene.app, &scene.app.model);
    if !model.counts_apart || model.queues.last().is_none() {
        return Vec::new();
    }
    let rows = || table::around::<Queues>(app).filter_map(|row| listed(app).get(row));
    let is_seen = |row| model.seen_on_screen(row, scene.at).is_some();
    // A queue that is down has no figures, however often it is asked for.
    let is_blank = |row: &QueueRow| trouble(row).is_some() && !row.is_counted();
    let are_seen = rows().all(|row| is_seen(row) || is_blank(row));
    let mut notes = Vec::new();
    if let Some(age) = model.on_screen.age(scene.at).filter(|_| are_seen) {
        notes.push(scene.span(Role::Dim, format!("  rows {} old", format::short_age(age))));
    }
    let asked = Queues::asks(app).first().copied();
    let sweep = if asked == Some(SourceKind::Statistics) {
        &model.statistics
    } else {
        &model.depths
    };
    let failure = sweep
        .failure()
        .filter(|_| asked.is_some())
        .or(model.on_screen.failure());
    match sweep.last().zip(sweep.age(scene.at)) {
        Some((by, age)) if asked.is_some() || !are_seen => {
            let which = match model.queues_uncounted {
                0 => "all".to_owned(),
                newer => format!("all but {newer}"),
            };
            let words = format!("  {which} counted {} ago by {by}", format::short_age(age));
            notes.push(scene.span(Role::Dim, words));
        }
        None if asked.is_some() && failure.is_none() => {
            notes.push(scene.span(Role::Unknown, "  counting all queues …"));
        }
        Some(_) | None => {}
    }
    let again = sweep.last().map_or("", |_| " again");
    let failure = failure.map(|why| format!("  not counted{again}: {why}"));
    let existed = model
        .queues
        .last()
        .and_then(|page| page.exist.and(page.exist.max(page.total)));
    let unlisted = model.queue_count(scene.at).zip(existed);
    let unlisted = unlisted.and_then(|(now, then)| now.checked_sub(then).filter(|more| *more > 0));
    let unlisted = unlisted.map(|more| format!("  {more} more are not listed yet"));
    let doubts = failure.into_iter().chain(unlisted);
    notes.extend(doubts.map(|words| scene.span(Role::Unknown, words)));
    notes
}

pub(super) fn kind(row: &QueueRow) -> Option<&str> {
    row.queue_type.as_ref().map(|kind| match kind {
        QueueType::Classic => "classic",
        QueueType::Quorum => "quorum",
        QueueType::Stream => "stream",
        QueueType::Other(name) => name.as_str(),
    })
}

fn policy(row: &QueueRow) -> Option<&str> {
    row.policy.as_ref().map(Shown::as_str)
}

/// The consumer capacity, in whole percent.
fn capacity(row: &QueueRow) -> Option<f64> {
    row.figures().capacity.map(|share| (share * 100.0).round())
}

/// The queue's replicas as text; `None` if the broker has not counted them yet.
fn replicas(row: &QueueRow) -> Option<String> {
    let is_classic = matches!(row.queue_type, Some(QueueType::Classic));
    match (row.online.len(), row.members.len()) {
        (_, 0) if !is_classic => None,
        _ if is_classic && may_hide_mirrors(row) => None,
        (_, 0 | 1) => Some("single copy".to_owned()),
        (synchronised, all) if is_classic => Some(format!("{synchronised}/{all} in sync")),
        (online, all) => Some(format!("{online}/{all} online")),
    }
}

/// After a run, the old count must not pass for its result.
pub(super) fn ready(row: &QueueRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    if scene.app.refreshing.has(row, scene.at) {
        return vec![scene.sign(Role::Expected, Glyph::Ellipsis)];
    }
    scene.count(row.figures().ready.filter(|_| !row.is_stream()))
}

/// The cheaper lists show only whether a queue withholds any message.
fn delayed(row: &QueueRow) -> Option<u64> {
    let withheld = Contents(row.figures()).withheld();
    row.delayed().or(withheld.filter(|count| *count == 0))
}

/// The age of its next message, if that has a timestamp in the past.
fn head_age(row: &QueueRow, scene: &Scene<'_>) -> Option<Duration> {
    scene
        .at
        .wall
        .duration_since(row.head_timestamp()?)
        .try_into()
        .ok()
}

fn name(row: &QueueRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.span_raw(Role::Text, row.name.0.as_str())]
}

fn vhost(row: &QueueRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.span_raw(Role::Dim, row.vhost.0.as_str())]
}

fn leader(row: &QueueRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.word(Role::Dim, row.leader.as_ref().map(|node| scene.short(node)))
}

fn online(row: &QueueRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let is_whole = row.members.len() < 2 || row.online.len() == row.members.len();
    let role = if is_whole { Role::Dim } else { Role::Warn };
    scene.word(role, replicas(row))
}

/// The queue's worst problem, or else the broker's state, which can be `running` despite a problem.
fn state_word(row: &QueueRow) -> Option<&str> {
    match trouble(row) {
        None | Some(QueueTrouble::Thin) if row.backlog.is_some() => {
            row.backlog.map(BacklogReason::short)
        }
        None => row.state.as_ref().map(Shown::as_str),
        Some(trouble) => Some(trouble.short()),
    }
}

pub(super) fn state(row: &QueueRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    if scene.app.model.outdated_by(row, scene.at).is_some() {
        return panes::outdated(scene);
    }
    if scene.app.refreshing.has(row, scene.at) {
        return vec![scene.span(Role::Expected, "refreshing")];
    }
    if let Some(stuck) = scene
        .app
        .model
        .stuck_letters(row, scene.at)
        .filter(|_| trouble(row).is_none())
    {
        return vec![scene.span(Role::Warn, format!("{} stuck", format::count(stuck)))];
    }
    if let Some(lag) = readers::lag_of(row, scene).filter(|_| trouble(row).is_none()) {
        return vec![scene.span(Role::Warn, format!("{} behind", format::count(lag)))];
    }
    let role = match trouble(row) {
        None if row.backlog.is_none() => Role::Dim,
        None | Some(QueueTrouble::Thin) => Role::Warn,
        Some(_) => Role::Crit,
    };
    scene.word(role, state_word(row))
}
