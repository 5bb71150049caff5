//! Owns the table of connections: who owns each one, how it reached its broker, and whether it may
//! publish. Connections are polled only while they are on screen.

use super::channels::{self, absent, route, through};
use super::{Listed, OfClient, PaneSpec, draw_listed};
use crate::details::Page;
use crate::keys::command::CommandSpec;
use crate::panes;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::table::Column;
use crate::widgets::words;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::Reading;
use rmqtop_model::text::format;
use rmqtop_model::{ConnectionRow, Model, Moment, NodeName, Route, Shown, SourceKind, Subject};
use std::borrow::Cow;
use std::time::Duration;

/// The pane.
pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Connections",
        short: "Connections",
        command: CommandSpec::pane(
            "connections",
            &["4"],
            "Every connection: its user, its load balancer, and its state.",
        ),
        hint: "<details> shows a connection; twice, its channels; <applications> groups them",
        list: &Connections,
        beside: None,
        runbook: Some("connection-close"),
    },
    draw,
    detail,
};

#[derive(Debug)]
struct Connections;

#[rustfmt::skip]
impl Listing for Connections {
    type Row<'a> = OfClient<'a, ConnectionRow>;

    const ID: &'static str = "connections";
    const ASKS: &'static [SourceKind] = &[SourceKind::Connections];
    const LEADS_TO: Option<&'static str> = Some(channels::NAME);
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("user", "USER", 'U', |it| word(it.user.as_ref()).into(), |it, scene| scene.word(Role::Text, word(it.user.as_ref()))).names(4, 20),
        Column::<Self>::new("application", "APPLICATION", 'A', |it| word(application(it)).into(), |it, scene| scene.word(Role::Text, label(it))).names(11, 32),
        Column::<Self>::new("through", "THROUGH", 'T', |it| through(it.route.as_ref()).into(), |it, scene| route(it.route.as_ref(), scene)).names(7, 24),
        Column::<Self>::new("node", "NODE", 'N', |it| it.node.as_ref().map(NodeName::as_str).into(), |row, scene| node(row, scene)).names(4, 30).drops(3),
        Column::<Self>::new("state", "STATE", 'S', |it| word(it.state.as_ref()).into(), |row, scene| state(row, scene)).words(16),
        Column::<Self>::new("in", "IN", 'I', |it| it.received.into(), |it, scene| flow(it.received, scene)).figures(format::BYTE_RATE_WIDTH).drops(2),
        Column::<Self>::new("out", "OUT", 'O', |it| it.sent.into(), |it, scene| flow(it.sent, scene)).figures(format::BYTE_RATE_WIDTH).drops(2),
        Column::<Self>::new("channels", "CHANNELS", 'C', |it| it.channels.into(), |it, scene| scene.count(it.channels)).figures(8).drops(4),
        Column::<Self>::new("vhost", "VHOST", 'V', |it| it.vhost.as_ref().map(|vhost| vhost.0.as_str()).into(), |row, scene| vhost(row, scene)).names(5, 20).drops(5),
        Column::<Self>::new("tls", "TLS", 'L', |it| tls(it).into(), |it, scene| scene.word(Role::Dim, tls(it))).words(3).drops(6),
        Column::<Self>::new("library", "LIBRARY", 'B', |it| word(it.library.as_ref()).into(), |it, scene| scene.word(Role::Dim, word(it.library.as_ref()))).names(7, 30).drops(7),
        Column::<Self>::new("client", "CLIENT", 'E', |it| client(it).into(), |it, scene| scene.word(Role::Dim, own_end(it, it.model))).names(6, 52).drops(1),
        Column::<Self>::new("address", "ADDRESS", 'D', |row| row.model.identity_of(row).address().into(), |row, scene| scene.word(Role::Dim, row.model.identity_of(row).address())).names(7, 44).drops(8),
        Column::<Self>::new("family", "FAMILY", 'F', |row| Some(row.model.identity_of(row).application.pattern().to_string()).into(), |row, scene| scene.word(Role::Dim, Some(row.model.identity_of(row).application.pattern().to_string()))).drops(9),
    ];

    fn lacks(app: &App, column: &str) -> bool {
        column == "through" && app.model.inventory.balancers().next().is_none()
    }

    fn rows(app: &App, _at: Moment) -> Cow<'_, [Self::Row<'_>]> {
        listed(app).iter().map(|row| OfClient { row, model: &app.model }).collect()
    }

    fn subject(row: &Self::Row<'_>) -> Subject {
        Subject::Connection(row.name.clone())
    }

    fn health(row: &Self::Row<'_>) -> Health {
        Health::of(row.route != Some(Route::Direct) && !row.is_blocked())
    }

    fn loaded(app: &App) -> Loaded {
        Loaded::by(&app.model.connections)
    }

    fn text(row: &Self::Row<'_>, text: &mut String) {
        text.push_str(row.name.as_str());
        let identity = row.model.identity_of(row);
        text.extend([" ", identity.name.as_str(), " ", &identity.address().unwrap_or_default()]);
        let words = [&row.user, &row.given_name, &row.library, &row.state, &row.protocol];
        let words = words.into_iter().flatten().map(Shown::as_str);
        let places = [through(row.route.as_ref()), row.node.as_ref().map(NodeName::as_str), row.vhost.as_ref().map(|vhost| vhost.0.as_str())];
        for word in words.chain(places.into_iter().flatten()) {
            text.extend([" ", word]);
        }
    }

    fn generation(app: &App) -> u64 {
        app.client_generation()
    }
}

/// The connections as they were last listed.
fn listed(app: &App) -> &[ConnectionRow] {
    let page = app.model.connections.last();
    page.map_or(&[], |page| page.rows.as_slice())
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let mut notes = Vec::new();
    let direct = scene.app.model.direct_connections;
    if direct > 0 {
        notes.push(Span::raw("  "));
        let words = format!("{direct} bypassing load balancers");
        notes.extend(scene.mark(&words::direct(words)));
    }
    let first = listed(scene.app).first();
    if first.is_some_and(|row| row.state.is_none()) {
        let totals = scene.app.model.totals.last();
        let is_disabled = totals.is_some_and(|totals| totals.stats_disabled == Some(true));
        let words = if is_disabled {
            "  no states and rates: the broker keeps no statistics"
        } else {
            "  too many to read their states and rates"
        };
        notes.push(scene.span(Role::Dim, words));
    }
    let list = Listed {
        page: &scene.app.model.connections,
        kind: SourceKind::Connections,
        things: "connections",
        notes,
    };
    draw_listed::<Connections, _>(buf, area, scene, list);
}

fn word(word: Option<&Shown>) -> Option<&str> {
    word.map(Shown::as_str)
}

/// The name that the client application reports, or else its library.
fn application(row: &ConnectionRow) -> Option<&Shown> {
    row.given_name.as_ref().or(row.library.as_ref())
}

fn node(row: &ConnectionRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.word(Role::Dim, row.node.as_ref().map(|node| scene.short(node)))
}

fn vhost(row: &ConnectionRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.word(Role::Dim, row.vhost.as_ref().map(|vhost| vhost.0.as_str()))
}

/// The connection's state, and how long it has been blocked.
pub(super) fn state(row: &ConnectionRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    if absent(row.node.as_ref(), scene).is_some() {
        return panes::outdated(scene);
    }
    let Some(mark) = words::held(row) else {
        return scene.word(Role::Dim, word(row.state.as_ref()));
    };
    let mut spans = scene.mark(&mark);
    if let Some(age) = held_for(row, scene).map(format::short_age) {
        spans.push(scene.span(Role::Dim, format!(" {age}+")));
    }
    spans
}

/// How long, at least, it had been blocked when it was listed. It may have been released since.
fn held_for(row: &ConnectionRow, scene: &Scene<'_>) -> Option<Duration> {
    let listed_at = scene.app.model.connections.seen_at()?;
    Some(listed_at.since(row.held_since?)).filter(|held| held.as_secs() > 0)
}

fn flow(rate: Option<f64>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.figure(rate.map(format::byte_rate))]
}

fn tls(row: &ConnectionRow) -> Option<&'static str> {
    row.tls.map(|tls| if tls { "yes" } else { "no" })
}

fn client(row: &ConnectionRow) -> Option<String> {
    row.ends.map(|ends| ends.client.to_string())
}

/// Writes the details of one connection.
fn detail(page: &mut Page<'_>, thing: &Subject) {
    let mut rows = listed(page.scene.app).iter();
    let found = rows.find(|row| matches!(thing, Subject::Connection(name) if *name == row.name));
    let Some(row) = found else {
        return match Connections::loaded(page.scene.app) {
            Loaded::NotYet => page.say(Role::Dim, &panes::unasked(&page.scene)),
            Loaded::Rows | Loaded::Failed(_) => page.say(Role::Text, "this connection is closed"),
        };
    };
    let scene = &page.scene;
    let age = panes::aged(scene, &scene.app.model.connections, SourceKind::Connections);
    if let Some(note) = age.first() {
        page.say(Role::Unknown, note.content.trim_start());
    }
    if let Some(node) = absent(row.node.as_ref(), &page.scene) {
        panes::say_outdated(page, node);
    }
    let identity = page.scene.app.model.identity_of(row);
    page.heading("Client");
    let text = |word: &Option<Shown>| word.as_ref().map(ToString::to_string);
    page.figure("user", text(&row.user));
    page.linked_fact("application", Some(identity.application.clone().into()));
    if identity.name != *identity.application.text() {
        page.figure("name", Some(identity.name.to_string()));
    }
    page.figure("library", text(&row.library));
    page.figure("vhost", row.vhost.as_ref().map(ToString::to_string));
    page.heading("Path to the broker");
    page.figure("from", own_end(row, &page.scene.app.model));
    if identity.is_hidden() {
        say_hidden(page);
    }
    match &row.route {
        Some(Route::Through(host)) => page.figure("through HAProxy on", Some(host.to_string())),
        Some(Route::Direct) => page.say(
            Role::Warn,
            "directly, bypassing the load balancers: it stays on this node, and if the node fails, \
             it has to find another one itself",
        ),
        None => page.figure("through HAProxy on", None),
    }
    page.figure("to", row.ends.map(|ends| ends.broker.to_string()));
    page.linked_fact("node", row.node.clone().map(Subject::Node));
    page.figure("protocol", text(&row.protocol));
    page.figure("TLS up to the broker", tls(row).map(str::to_owned));
    state_section(page, row);
    properties_section(page, thing);
}

fn properties_section(page: &mut Page<'_>, connection: &Subject) {
    page.heading("Client properties");
    let reading = page.scene.app.model.resources.of(connection);
    match (
        reading.and_then(Reading::last),
        reading.and_then(Reading::failure),
    ) {
        (Some(properties), _) => {
            for row in &properties.rows {
                page.figure(row.cell(0).word(), Some(row.cell(1).word().to_owned()));
            }
        }
        (None, Some(failure)) => page.say(Role::Warn, &format!("not known: {failure}")),
        (None, None) => page.say(Role::Dim, &panes::unasked(&page.scene)),
    }
}

fn state_section(page: &mut Page<'_>, row: &ConnectionRow) {
    page.heading("State");
    page.figure("state", row.state.as_ref().map(ToString::to_string));
    if row.is_held() {
        let since = held_for(row, &page.scene);
        let least = since.map(|held| format!("at least {}", format::age(held)));
        let unknown = || "not known: it was blocked when first seen".to_owned();
        page.figure(
            "blocked for",
            least.or_else(|| row.held_since.is_none().then(unknown)),
        );
        page.say(
            Role::Warn,
            "a member has an alarm: nobody can publish until it clears",
        );
    }
    page.figure("received", row.received.map(format::byte_rate));
    page.figure("sent", row.sent.map(format::byte_rate));
    page.figure("channels", row.channels.map(format::count));
    page.say(Role::Dim, "enter lists its channels");
}

/// Its own name, which may be the id of an MQTT client, or else its library.
fn label(row: &OfClient<'_, ConnectionRow>) -> Option<String> {
    let identity = row.model.identity_of(row);
    identity
        .is_named
        .then_some(&identity.name)
        .or(row.library.as_ref())
        .map(ToString::to_string)
}

/// The client's address and port; marked if they are the load balancer's.
pub(super) fn own_end(row: &ConnectionRow, model: &Model) -> Option<String> {
    let ends = row.ends?;
    let own = model
        .behind_balancer(ends, row.connected_at)
        .unwrap_or(ends.client);
    Some(if model.identity_of(row).is_hidden() {
        format!("{own} (LB)")
    } else {
        own.to_string()
    })
}

/// Says why a client's own address is not known.
pub(super) fn say_hidden(page: &mut Page<'_>) {
    let model = &page.scene.app.model;
    let reason = match model.sessions.values().find_map(|table| table.failure()) {
        Some(failure) => failure.to_string(),
        None if !model.has_session_tables() => {
            "the client's own needs HAProxy's runtime socket".to_owned()
        }
        None => "the client was not in HAProxy's last list of sessions".to_owned(),
    };
    page.say(
        Role::Dim,
        &format!("(LB) is the load balancer's address: {reason}"),
    );
}
