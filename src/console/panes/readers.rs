//! The readers of streams with their offset and lag: the list, and its sections in other details.

use super::{OfClient, PaneSpec, draw_gathered, gathered, publishers};
use crate::details::Page;
use crate::keys::command::CommandSpec;
use crate::panes;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::Listing;
use crate::widgets::table::Column;
use crate::widgets::text;
use ratatui::text::Span;
use rmqtop_model::clients::activity::BEHIND;
use rmqtop_model::text::format;
use rmqtop_model::{
    ApplicationName, Gap, Identity, Model, Moment, QueueRow, Shown, SourceKind, StreamReader,
    Subject,
};
use std::borrow::Cow;

/// How many lines a section has.
const LISTED: usize = 20;
/// This leaves room for the address on a narrow screen.
const NAME_WIDTH: usize = 26;

pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Stream readers",
        short: "Readers",
        command: CommandSpec::pane(
            Readers::ID,
            &[],
            "Every reader of a stream with its offset and lag, the slowest first.",
        ),
        hint: "<faults> shows only the readers that are behind; <actions> closes a connection",
        list: &Readers,
        beside: None,
        runbook: Some("connection-close"),
    },
    draw: |buf, area, scene| {
        draw_gathered::<Readers>(buf, area, scene, scene.app.model.reader_gap(scene.at));
    },
    detail: |page, _| page.say(Role::Text, "the broker does not name its connection"),
};

#[derive(Debug)]
struct Readers;

#[rustfmt::skip]
impl Listing for Readers {
    type Row<'a> = OfClient<'a, StreamReader>;
    const ID: &'static str = "readers";
    const ASKS: &'static [SourceKind] = &[SourceKind::StreamClients, SourceKind::Publishers, SourceKind::Subscriptions];
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("application", "APPLICATION", 'A', |row| row.identity().map(|client| client.name.to_string()).into(), |row, scene| scene.word(Role::Text, row.identity().map(|client| client.name.to_string()))).names(11, 32),
        Column::<Self>::new("address", "ADDRESS", 'D', |row| row.identity().and_then(|client| client.address()).into(), |row, scene| scene.word(Role::Text, row.identity().and_then(|client| client.address()))).names(15, 44),
        Column::<Self>::new("stream", "STREAM", 'S', |row| Some(row.stream.0.as_str()).into(), |row, scene| scene.word(Role::Text, Some(row.stream.0.as_str()))).names(8, 40),
        Column::<Self>::new("lag", "LAG", 'L', |row| row.lag.into(), |row, scene| scene.count(row.lag)).figures(format::COUNT_WIDTH),
        Column::<Self>::new("offset", "OFFSET", 'O', |row| row.offset.into(), |row, scene| vec![scene.figure(row.offset.map(|offset| offset.to_string()))]).figures(13).drops(1),
        Column::<Self>::new("subscription", "SUBSCRIPTION", 'B', |row| row.name.as_ref().map(Shown::as_str).into(), |row, scene| scene.word(Role::Dim, row.name.as_ref().map(Shown::as_str))).names(12, 32).drops(3),
        Column::<Self>::new("vhost", "VHOST", 'V', |row| Value::text(row.vhost.0.raw()), |row, scene| scene.word(Role::Dim, Some(row.vhost.to_string()))).names(5, 20).drops(2),
        Column::<Self>::new("user", "USER", 'U', |row| row.user.as_ref().map(Shown::as_str).into(), |row, scene| scene.word(Role::Dim, row.user.as_ref().map(Shown::as_str))).names(4, 20).drops(5),
        Column::<Self>::new("connection", "CONNECTION", 'C', |row| row.connection.as_ref().map(Shown::as_str).into(), |row, scene| scene.word(Role::Dim, row.connection.as_ref().map(Shown::as_str))).names(10, 60).drops(6),
        Column::<Self>::new("family", "FAMILY", 'F', |row| row.identity().map(|client| client.application.pattern().to_string()).into(), |row, scene| scene.word(Role::Dim, row.identity().map(|client| client.application.pattern().to_string()))).drops(7),
    ];

    fn rows(app: &App, at: Moment) -> Cow<'_, [Self::Row<'_>]> {
        let model = &app.model;
        model.readers(at).into_iter().map(|row| OfClient { row, model }).collect()
    }

    fn health(row: &Self::Row<'_>) -> Health {
        Health::of(row.lag.map(|lag| lag < BEHIND))
    }

    fn loaded(app: &App) -> Loaded {
        gathered::<Self>(app, Model::reader_gap)
    }

    fn subject(row: &Self::Row<'_>) -> Subject {
        row.connection.clone().map_or(Subject::Clients, Subject::Connection)
    }

    fn text(row: &Self::Row<'_>, text: &mut String) {
        panes::words_of::<Self>(row, text);
    }
}

impl<'a> OfClient<'a, StreamReader> {
    fn identity(&self) -> Option<Cow<'a, Identity>> {
        Some(
            self.model
                .identity_at(self.connection.as_ref()?, self.user.as_ref()),
        )
    }
}

fn slowest<'a>(stream: &QueueRow, scene: &Scene<'a>) -> Option<OfClient<'a, StreamReader>> {
    let model = stream.is_stream().then_some(&scene.app.model)?;
    let row = model.slowest_reader(&stream.vhost, &stream.name, scene.at)?;
    (row.lag >= Some(BEHIND)).then_some(OfClient { row, model })
}

/// The lag of a stream's slowest reader, if that is behind.
pub(super) fn lag_of(stream: &QueueRow, scene: &Scene<'_>) -> Option<u64> {
    slowest(stream, scene)?.lag
}

/// `2.50k behind: audit`.
pub(super) fn laggard(stream: &QueueRow, scene: &Scene<'_>) -> Option<String> {
    let reader = slowest(stream, scene)?;
    Some(format!(
        "{} behind: {}",
        format::count(reader.lag?),
        reader.identity()?.name
    ))
}

fn position(reader: &StreamReader, scene: &Scene<'_>) -> Span<'static> {
    match reader.lag.zip(reader.offset) {
        Some((lag, offset)) => scene.span(
            if lag < BEHIND { Role::Dim } else { Role::Warn },
            format!("lag {:<6} offset {offset}  ", format::count(lag)),
        ),
        None => scene.span(Role::Dim, "has read nothing  "),
    }
}

pub(super) fn of_stream(page: &mut Page<'_>, stream: &QueueRow) {
    let mut readers = Readers::rows(page.scene.app, page.scene.at).into_owned();
    readers.retain(|reader| reader.stream == stream.name && reader.vhost == stream.vhost);
    if readers.is_empty() && stream.figures().consumers == Some(0) {
        return;
    }
    publishers::dated_heading(page, "Readers");
    page.some(&readers, LISTED, |page, reader| {
        let lead = position(reader, &page.scene);
        let Some((client, connection)) = reader.identity().zip(reader.connection.clone()) else {
            return page.say(
                Role::Text,
                &format!("{}a client that the broker does not name", lead.content),
            );
        };
        let name = text::cut_middle(
            client.name.as_str(),
            NAME_WIDTH,
            page.scene.theme.sign(Glyph::Ellipsis),
        );
        let subscription = reader
            .name
            .as_ref()
            .filter(|name| **name != client.name)
            .map(ToString::to_string);
        let rest = client
            .address()
            .into_iter()
            .chain(subscription)
            .map(|word| page.scene.span_raw(Role::Dim, format!("  {word}")))
            .collect();
        page.link(vec![lead], Subject::Connection(connection), &name, rest);
    });
    let lacks_some = stream
        .figures()
        .consumers
        .is_none_or(|all| all > readers.len() as u64);
    match page
        .scene
        .app
        .model
        .reader_gap(page.scene.at)
        .filter(|_| lacks_some)
    {
        Some(Gap::Pending) => page.say(Role::Dim, &panes::unasked(&page.scene)),
        Some(gap) => page.say(Role::Dim, &gap.to_string()),
        None => {}
    }
}

pub(super) fn of_application(page: &mut Page<'_>, name: &ApplicationName) {
    let mut readers = Readers::rows(page.scene.app, page.scene.at).into_owned();
    readers.retain(|reader| {
        reader
            .identity()
            .is_some_and(|client| client.application == *name)
    });
    if !readers.is_empty() {
        publishers::dated_heading(page, "Reads");
    }
    page.some(&readers, LISTED, |page, reader| {
        let lead = position(reader, &page.scene);
        page.link(
            vec![lead],
            Subject::queue(&reader.vhost, &reader.stream),
            reader.stream.0.as_str(),
            Vec::new(),
        );
    });
}
