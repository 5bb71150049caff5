//! A plain table for each row of the table of resources, with its columns. `rmqtop list` prints all of them, and the
//! console has some as panes.

use super::{Listed, PaneSpec, draw_listed, readers};
use crate::details::Page;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::table::{Align, Column, Width};
use jiff::Timestamp;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::definitions::resource::RESOURCES;
use rmqtop_model::text::format;
use rmqtop_model::{
    Cell, Model, Moment, NodeName, QueueName, Reading, Resource, ResourcePage, ResourceRow,
    ResourceSpec, Shape, SourceKind, Subject, VhostName, Well,
};
use std::borrow::Cow;
use strum::EnumCount;

/// The width of a number like `12.3k`.
const FIGURE: u16 = 6;
/// The width of `2026-12-24 16:45`.
const TIME: u16 = 16;
/// The maximum number of columns of a resource.
const MOST: usize = 9;

pub(super) static TABLES: [PaneSpec; Resource::COUNT] = [
    Of::<0>::PANE,
    Of::<1>::PANE,
    Of::<2>::PANE,
    Of::<3>::PANE,
    Of::<4>::PANE,
    Of::<5>::PANE,
    Of::<6>::PANE,
    Of::<7>::PANE,
    Of::<8>::PANE,
    Of::<9>::PANE,
    Of::<10>::PANE,
    Of::<11>::PANE,
    Of::<12>::PANE,
    Of::<13>::PANE,
    Of::<14>::PANE,
];

/// The resources in row `R` of the table.
#[derive(Debug)]
pub(super) struct Of<const R: usize>;

impl<const R: usize> Of<R> {
    #[expect(clippy::indexing_slicing, reason = "checked when it is compiled")]
    const SPEC: &'static ResourceSpec = &RESOURCES[R];

    const KEYS: &'static [&'static str] = if matches!(Self::SPEC.kind, Resource::Exchanges) {
        &["ctrl-e"]
    } else {
        &[]
    };

    /// The pane.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other titles are short")]
    pub(super) const PANE: PaneSpec = PaneSpec {
        pane: Pane {
            title: Self::SPEC.title,
            short: match Self::SPEC.kind {
                Resource::Flags => "Flags",
                Resource::Deprecated => "Deprecated",
                _ => Self::SPEC.title,
            },
            command: CommandSpec::pane(Self::SPEC.name, Self::KEYS, Self::SPEC.doc),
            hint: "",
            list: &Self,
            beside: None,
            runbook: None,
        },
        draw: draw::<R>,
        detail: detail::<R>,
    };

    const ALL: [Column<Self>; MOST] = [
        column::<R, 0>(),
        column::<R, 1>(),
        column::<R, 2>(),
        column::<R, 3>(),
        column::<R, 4>(),
        column::<R, 5>(),
        column::<R, 6>(),
        column::<R, 7>(),
        column::<R, 8>(),
    ];
}

/// The column with this index, or the first column if the resource has fewer.
#[expect(clippy::indexing_slicing, reason = "checked when it is compiled")]
const fn column<const R: usize, const C: usize>() -> Column<Of<R>> {
    let fields = RESOURCES[R].fields;
    let field = fields[if C < fields.len() { C } else { 0 }];
    #[expect(clippy::cast_possible_truncation, reason = "a heading has few letters")]
    let heading = field.title.len() as u16;
    let (width, align) = match field.shape {
        Shape::Words | Shape::States => (
            Width::Names {
                min: heading,
                max: 60,
            },
            Align::Left,
        ),
        Shape::Times => (Width::Fixed(TIME), Align::Left),
        Shape::Figures | Shape::Rates if heading < FIGURE => (Width::Fixed(FIGURE), Align::Right),
        Shape::Figures | Shape::Rates => (Width::Fixed(heading), Align::Right),
    };
    Column {
        id: field.id,
        title: field.title,
        letter: field.letter,
        width,
        align,
        drop_rank: field.priority,
        value: |row| value(row.cell(C), shape::<R>(C)),
        cell: |row, scene| match row.cell(C) {
            Cell::Word(word) => vec![scene.span_raw(role::<R>(row, C), word.as_str())],
            other @ (Cell::Unknown | Cell::Figure(_)) => {
                vec![scene.figure(words(other, shape::<R>(C), scene))]
            }
        },
    }
}

fn shape<const R: usize>(column: usize) -> Shape {
    let field = Of::<R>::SPEC.fields.get(column);
    field.map_or(Shape::Words, |field| field.shape)
}

/// Highlights a state that is a fault.
fn role<const R: usize>(row: &ResourceRow, column: usize) -> Role {
    let spec = Of::<R>::SPEC;
    let id = spec.fields.get(column).map(|field| field.id);
    let is_state = matches!(spec.well, Well::In(state, _) if Some(state) == id);
    if is_state && !spec.is_well(row) {
        Role::Warn
    } else {
        Role::Text
    }
}

fn value(cell: &Cell, shape: Shape) -> Value<'_> {
    match (cell, shape) {
        (Cell::Unknown, _) => Value::Unknown,
        (Cell::Word(word), _) => Value::text(word.as_str()),
        (Cell::Figure(count), Shape::Figures) => Value::Signed(whole(*count)),
        // Keep all digits, so that the texts sort in time order.
        (Cell::Figure(ms), Shape::Times) => time(*ms).map(|at| format!("{at:.3}")).into(),
        (Cell::Figure(figure), Shape::Rates | Shape::Words | Shape::States) => Some(*figure).into(),
    }
}

#[expect(
    clippy::cast_possible_truncation,
    reason = "counts, and milliseconds since 1970"
)]
fn whole(figure: f64) -> i64 {
    figure as i64
}

fn time(ms: f64) -> Option<Timestamp> {
    Timestamp::from_millisecond(whole(ms)).ok()
}

/// A cell as text; `None` if it is unknown.
fn words(cell: &Cell, shape: Shape, scene: &Scene<'_>) -> Option<String> {
    match cell {
        Cell::Unknown => None,
        Cell::Word(word) => Some(word.to_string()),
        Cell::Figure(figure) if shape == Shape::Times => {
            let at = time(*figure)?.to_zoned_datetime(scene.app.setup.zone.clone());
            Some(at.strftime("%F %H:%M").to_string())
        }
        // A limit of -1 allows any number, and one of 0 allows none.
        Cell::Figure(figure) if *figure < 0.0 => Some(figure.to_string()),
        Cell::Figure(figure) => Some(format::amount(*figure)),
    }
}

impl<const R: usize> Listing for Of<R> {
    type Row<'a> = ResourceRow;

    const ID: &'static str = Self::SPEC.name;
    const COLUMNS: &'static [Column<Self>] = Self::ALL.split_at(Self::SPEC.fields.len()).0;

    // The scope is chosen among them.
    const IGNORES_SCOPE: bool = matches!(Self::SPEC.kind, Resource::Vhosts);

    const ASKS: &'static [SourceKind] = if matches!(Self::SPEC.kind, Resource::Consumers) {
        &[SourceKind::Subscriptions]
    } else if matches!(Self::SPEC.kind, Resource::Streams) {
        &[SourceKind::StreamClients, SourceKind::Subscriptions]
    } else {
        &[]
    };

    fn about(_app: &App) -> Option<Subject> {
        Some(Subject::Resources(Self::SPEC.kind))
    }

    fn rows(app: &App, _at: Moment) -> Cow<'_, [ResourceRow]> {
        let page = reading::<R>(app).and_then(Reading::last);
        page.map_or(&[][..], |page| page.rows.as_slice()).into()
    }

    fn subject(row: &ResourceRow) -> Subject {
        Subject::Resource {
            kind: Self::SPEC.kind,
            name: Self::SPEC.key_of(row),
        }
    }

    fn health(row: &ResourceRow) -> Health {
        Health::of(Self::SPEC.is_well(row))
    }

    fn loaded(app: &App) -> Loaded {
        reading::<R>(app).map_or(Loaded::NotYet, Loaded::by)
    }

    fn text(row: &ResourceRow, text: &mut String) {
        let words = row.0.iter().map(Cell::word).filter(|word| !word.is_empty());
        text.push_str(&words.collect::<Vec<_>>().join(" "));
    }

    fn generation(app: &App) -> u64 {
        reading::<R>(app).map_or(0, Reading::generation)
    }
}

pub(super) fn reading<const R: usize>(app: &App) -> Option<&Reading<ResourcePage>> {
    let kind = Of::<R>::SPEC.kind;
    app.model.resources.of(&Subject::Resources(kind))
}

/// The broker lists only what is in the user's virtual hosts. Hidden queues show that there are others.
fn hidden(spec: &ResourceSpec, scene: &Scene<'_>) -> Option<Span<'static>> {
    let is_in_vhost = spec.key.contains(&"vhost") && spec.kind != Resource::Permissions;
    let queues = scene.app.model.queues.last()?;
    let words = "  only of the vhosts that this user may use";
    let is_all = spec.kind == Resource::Vhosts && queues.exist.is_some();
    (is_in_vhost && !is_all && queues.may_hide()).then(|| scene.span(Role::Unknown, words))
}

pub(super) fn draw<const R: usize>(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let nothing = Reading::default();
    let list = Listed {
        page: reading::<R>(scene.app).unwrap_or(&nothing),
        kind: SourceKind::Resources,
        things: Of::<R>::SPEC.name,
        notes: Vec::from_iter(hidden(Of::<R>::SPEC, scene)),
    };
    draw_listed::<Of<R>, _>(buf, area, scene, list);
}

/// Every field in full.
fn detail<const R: usize>(page: &mut Page<'_>, thing: &Subject) {
    let rows = Of::<R>::rows(page.scene.app, page.scene.at);
    let found = rows.iter().find(|row| Of::<R>::subject(row) == *thing);
    let Some(row) = found.cloned() else {
        return page.say(Role::Text, "this is gone");
    };
    let model = &page.scene.app.model;
    if let Some(stream) =
        named(model, Of::<R>::SPEC, &row, "stream").and_then(|thing| model.queue_row(&thing))
    {
        readers::of_stream(page, stream);
    }
    page.heading(Of::<R>::SPEC.title);
    for (field, cell) in Of::<R>::SPEC.fields.iter().zip(&row.0) {
        let label = field.title.to_lowercase();
        match named(&page.scene.app.model, Of::<R>::SPEC, &row, field.id) {
            Some(thing) => page.linked_fact(&label, Some(thing)),
            None => page.figure(&label, words(cell, field.shape, &page.scene)),
        }
    }
}

/// The queue, exchange, node or client that a field names.
fn named(model: &Model, spec: &ResourceSpec, row: &ResourceRow, id: &str) -> Option<Subject> {
    let word = |id: &str| match row.cell(spec.fields.iter().position(|it| it.id == id)?) {
        Cell::Word(word) => Some(word),
        Cell::Unknown | Cell::Figure(_) => None,
    };
    let (name, vhost) = (word(id)?, || word("vhost").cloned().map(VhostName));
    let is_queue = word("to").is_some_and(|it| it.raw() == "queue");
    Some(match (id, is_queue) {
        ("queue" | "stream", _) | ("destination", true) => {
            Subject::queue(&vhost()?, &QueueName(name.clone()))
        }
        ("source" | "exchange" | "destination", _) => Subject::exchange(&vhost()?, name.raw()),
        ("node" | "leader", _) => Subject::Node(NodeName::parse(name.raw()).ok()?),
        ("connection", _) => Subject::Connection(name.clone()),
        ("application", _) => model
            .application_at(word("connection")?.raw(), word("user"))
            .into(),
        _ => return None,
    })
}
