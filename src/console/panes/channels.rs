//! The table of channels: how many messages each may hold, holds and moves. Channels are polled only while they are on
//! screen.

use super::{Listed, PaneSpec, draw_listed};
use crate::details::Page;
use crate::keys::command::CommandSpec;
use crate::panes;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::table::Column;
use crate::widgets::words;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::{ChannelRow, Identity, Moment, NodeName, Route, Shown, SourceKind, Subject};
use std::borrow::Cow;

/// The pane's name, which the connections pane links to.
pub(crate) const NAME: &str = "channels";

pub(crate) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Channels",
        short: "Channels",
        command: CommandSpec::pane(
            NAME,
            &["ctrl-n"],
            "Every channel: its prefetch limit, its unacknowledged messages, and its rates.",
        ),
        hint: "<faults> shows only the channels that are stuck; <actions> closes a connection",
        list: &Channels,
        beside: None,
        runbook: Some("connection-close"),
    },
    draw,
    detail,
};

#[derive(Debug)]
struct Channels;

#[rustfmt::skip]
impl Listing for Channels {
    type Row<'a> = ChannelRow;

    const ID: &'static str = NAME;
    const ASKS: &'static [SourceKind] = &[SourceKind::Channels, SourceKind::Subscriptions];
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("channel", "CHANNEL", 'C', |row| Value::text(row.name.as_str()), name).names(16, 64),
        Column::<Self>::new("user", "USER", 'U', |row| row.user.as_ref().map(Shown::as_str).into(), |row, scene| scene.word(Role::Dim, row.user.as_ref().map(Shown::as_str))).names(4, 20).drops(3),
        Column::<Self>::new("through", "THROUGH", 'T', |row| through(row.route.as_ref()).into(), |row, scene| route(row.route.as_ref(), scene)).names(7, 24).drops(6),
        Column::<Self>::new("node", "NODE", 'N', |row| row.node.as_ref().map(NodeName::as_str).into(), node).names(4, 30).drops(4),
        Column::<Self>::new("vhost", "VHOST", 'V', |row| row.vhost.as_ref().map(|vhost| vhost.0.as_str()).into(), vhost).names(5, 20).drops(6),
        Column::<Self>::new("state", "STATE", 'S', |row| state(row).into(), state_cell).words(8).drops(5),
        Column::<Self>::new("consumers", "CONSUMERS", 'O', |row| row.consumers.into(), |row, scene| scene.count(row.consumers)).figures(9).drops(2),
        Column::<Self>::new("prefetch", "PREFETCH", 'P', |row| row.limit().into(), prefetch).figures(8),
        Column::<Self>::new("unacked", "UNACKED", 'K', |row| row.unacknowledged.into(), unacknowledged).figures(7),
        Column::<Self>::new("publish", "PUBLISH", 'B', |row| row.published.into(), |row, scene| scene.rate(row.published)).figures(format::RATE_WIDTH).drops(1),
        Column::<Self>::new("deliver", "DELIVER", 'D', |row| row.delivered.into(), |row, scene| scene.rate(row.delivered)).figures(format::RATE_WIDTH).drops(1),
        Column::<Self>::new("ack", "ACK", 'A', |row| row.acknowledged.into(), |row, scene| scene.rate(row.acknowledged)).figures(format::RATE_WIDTH).drops(1),
    ];

    fn rows(app: &App, _at: Moment) -> Cow<'_, [ChannelRow]> {
        listed(app).into()
    }

    fn subject(row: &ChannelRow) -> Subject {
        Subject::Channel(row.name.clone())
    }

    fn health(row: &ChannelRow) -> Health {
        Health::of(!row.is_stuck())
    }

    fn loaded(app: &App) -> Loaded {
        Loaded::by(&app.model.channels)
    }

    fn text(row: &ChannelRow, text: &mut String) {
        text.push_str(row.name.as_str());
        let places = [through(row.route.as_ref()), row.node.as_ref().map(NodeName::as_str), row.vhost.as_ref().map(|vhost| vhost.0.as_str())];
        let words = [row.user.as_ref().map(Shown::as_str), state(row)];
        for word in words.into_iter().chain(places).flatten() {
            text.extend([" ", word]);
        }
    }

    fn generation(app: &App) -> u64 {
        app.client_generation()
    }
}

/// The channels as they were last listed.
fn listed(app: &App) -> &[ChannelRow] {
    let page = app.model.channels.last();
    page.map_or(&[], |page| page.rows.as_slice())
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let list = Listed {
        page: &scene.app.model.channels,
        kind: SourceKind::Channels,
        things: "channels",
        notes: Vec::new(),
    };
    draw_listed::<Channels, _>(buf, area, scene, list);
}

/// The application of a channel, if the connections are known.
pub(crate) fn application<'a>(app: &'a App, thing: &Subject) -> Option<&'a Identity> {
    let Subject::Channel(name) = thing else {
        return None;
    };
    let (connection, _number) = name.raw().rsplit_once(" (")?;
    app.model.directory.identities.get(&Shown::new(connection))
}

/// Its application, then the client's port and the channel's number.
fn name(row: &ChannelRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let number = row.name.as_str().rsplit_once(' ').map(|(_, number)| number);
    let known = application(scene.app, &Channels::subject(row))
        .zip(row.ends)
        .zip(number);
    let named = known.map(|((application, ends), number)| {
        format!("{} :{} {number}", application.name, ends.client.port())
    });
    scene.word(
        Role::Text,
        Some(named.unwrap_or_else(|| row.name.to_string())),
    )
}

fn state(row: &ChannelRow) -> Option<&str> {
    if row.is_stuck() {
        Some("stuck")
    } else {
        row.state.as_ref().map(Shown::as_str)
    }
}

fn state_cell(row: &ChannelRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    if absent(row.node.as_ref(), scene).is_some() {
        return panes::outdated(scene);
    }
    let role = if row.is_stuck() {
        Role::Warn
    } else {
        Role::Dim
    };
    scene.word(role, state(row))
}

/// The node of a client, if it has gone away.
pub(super) fn absent<'r>(node: Option<&'r NodeName>, scene: &Scene<'_>) -> Option<&'r NodeName> {
    node.filter(|node| scene.app.model.is_absent(node, scene.at))
}

fn node(row: &ChannelRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.word(Role::Dim, row.node.as_ref().map(|node| scene.short(node)))
}

fn vhost(row: &ChannelRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.word(Role::Dim, row.vhost.as_ref().map(|vhost| vhost.0.as_str()))
}

fn prefetch(row: &ChannelRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    match row.limit() {
        Some(0) => vec![scene.span(Role::Dim, "no limit")],
        limit => scene.count(limit),
    }
}

fn unacknowledged(row: &ChannelRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    match row.unacknowledged {
        Some(count) if row.is_stuck() => vec![scene.span(Role::Warn, format::count(count))],
        count => scene.count(count),
    }
}

pub(super) fn through(route: Option<&Route>) -> Option<&str> {
    route.map(|route| match route {
        Route::Through(host) => host.as_str(),
        Route::Direct => "direct",
    })
}

pub(super) fn route(route: Option<&Route>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    match route {
        Some(Route::Direct) => scene.mark(&words::direct("direct")),
        Some(Route::Through(_)) | None => scene.word(Role::Dim, through(route)),
    }
}

/// Writes the details of one channel.
fn detail(page: &mut Page<'_>, thing: &Subject) {
    let mut rows = listed(page.scene.app).iter();
    let found = rows.find(|row| Channels::subject(row) == *thing);
    let Some(row) = found else {
        return page.say(Role::Text, "this channel is closed");
    };
    if let Some(node) = absent(row.node.as_ref(), &page.scene) {
        panes::say_outdated(page, node);
    }
    page.heading("Channel");
    let application = page
        .scene
        .app
        .model
        .application_at(row.connection(), row.user.as_ref());
    page.linked_fact("application", Some(application.into()));
    page.linked_fact(
        "connection",
        Some(Subject::Connection(Shown::new(row.connection()))),
    );
    page.figure(
        "from",
        page.scene
            .app
            .model
            .identity_at(&Shown::new(row.connection()), None)
            .address(),
    );
    page.figure("user", row.user.as_ref().map(ToString::to_string));
    page.figure("vhost", row.vhost.as_ref().map(ToString::to_string));
    page.linked_fact("node", row.node.clone().map(Subject::Node));
    page.figure("state", row.state.as_ref().map(ToString::to_string));
    page.heading("Consumers");
    if row.is_stuck() {
        page.say(
            Role::Warn,
            "they have reached the prefetch limit and acknowledge nothing: they get no more",
        );
    }
    let limit = |limit: Option<u64>| {
        limit.map(|limit| match limit {
            0 => "no limit".to_owned(),
            limit => format::count(limit),
        })
    };
    page.figure("consumers", row.consumers.map(format::count));
    page.figure("prefetch per consumer", limit(row.prefetch));
    page.figure("prefetch of the channel", limit(row.shared_prefetch));
    page.figure("unacknowledged", row.unacknowledged.map(format::count));
    page.heading("Messages");
    page.figure("published", row.published.map(format::rate));
    page.figure("unconfirmed", row.unconfirmed.map(format::count));
    page.figure("delivered", row.delivered.map(format::rate));
    page.figure("acknowledged", row.acknowledged.map(format::rate));
}
