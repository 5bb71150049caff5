//! Owns the table of traffic: each frontend and each server on each load balancer, with its sessions,
//! waiting clients, errors and weight, and how long a failure would go unnoticed.

use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::paint;
use crate::widgets::table::{self, Column};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::{Backend, Entrance, Frontend, HostName, Moment, ServerRow, SourceKind, Subject};
use std::borrow::Cow;
use std::time::Duration;

/// A frontend or a server on one load balancer.
#[derive(Debug, Clone)]
pub(super) struct TrafficRow<'a> {
    on: &'a HostName,
    subject: Subject,
    name: &'a str,
    status: &'a str,
    takes_clients: bool,
    sessions: Option<u64>,
    limit: Option<u64>,
    rate: Option<u64>,
    queued: Option<u64>,
    server: Option<&'a ServerRow>,
    detection: Option<Duration>,
}

impl<'a> TrafficRow<'a> {
    fn of_frontend(on: &'a HostName, frontend: &'a Frontend, backend: &Backend) -> Self {
        Self {
            on,
            subject: Subject::Proxy {
                balancer: on.clone(),
                name: frontend.name.clone(),
            },
            name: frontend.name.as_str(),
            status: frontend.status.as_str(),
            takes_clients: frontend.entrance() == Entrance::Open,
            sessions: frontend.sessions,
            limit: frontend.session_limit,
            rate: frontend.rate,
            queued: backend.queued,
            server: None,
            detection: None,
        }
    }

    fn of_server(app: &App, on: &'a HostName, server: &'a ServerRow, backend: &Backend) -> Self {
        Self {
            on,
            subject: Subject::Server {
                balancer: Some(on.clone()),
                backend: Some(backend.name.clone()),
                name: server.name.clone(),
            },
            name: server.name.as_str(),
            status: server.status.short(),
            takes_clients: server.takes_clients(),
            sessions: server.sessions,
            limit: None,
            rate: server.rate,
            queued: server.queued,
            server: Some(server),
            detection: app.detection(on, &backend.name, &server.name),
        }
    }

    /// A counter that only servers have.
    fn count(
        &self,
        figure: fn(&ServerRow) -> Option<u64>,
        scene: &Scene<'_>,
    ) -> Vec<Span<'static>> {
        self.server
            .map_or_else(Vec::new, |server| scene.count(figure(server)))
    }
}

/// The frontends and servers of the load balancers that answer.
#[derive(Debug)]
pub(super) struct TrafficTable;

#[rustfmt::skip]
impl Listing for TrafficTable {
    type Row<'a> = TrafficRow<'a>;

    const ID: &'static str = "traffic";
    const ASKS: &'static [SourceKind] = &[SourceKind::ConfigFiles];
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("host", "HOST", 'H', |it| Value::text(it.on.as_str()), |it, scene| scene.word(Role::Dim, Some(it.on.as_str()))),
        Column::<Self>::new("name", "NAME", 'N', |it| Value::text(it.name), name),
        Column::<Self>::new("status", "STATUS", 'S', |it| Value::text(it.status), |it, scene| scene.word(if it.takes_clients { Role::Dim } else { Role::Warn }, Some(it.status))).names(6, 10),
        Column::<Self>::new("sessions", "SESS", 'E', |it| it.sessions.into(), |it, scene| scene.count(it.sessions)).figures(5),
        Column::<Self>::new("limit", "LIMIT", 'L', |it| it.limit.into(), |it, scene| it.limit.map_or_else(Vec::new, |_| scene.count(it.limit))).figures(5).drops(7),
        Column::<Self>::new("rate", "RATE", 'A', |it| it.rate.into(), |it, scene| scene.rate(it.rate.map(|rate| rate as f64))).figures(format::RATE_WIDTH).drops(5),
        Column::<Self>::new("queued", "QUEUED", 'Q', |it| it.queued.into(), |it, scene| scene.count(it.queued)).figures(6).drops(4),
        Column::<Self>::new("errors", "ERRORS", 'O', |it| it.server.and_then(|it| it.errors).into(), |it, scene| it.count(|it| it.errors, scene)).figures(6).drops(2),
        Column::<Self>::new("retries", "RETRIES", 'T', |it| it.server.and_then(|it| it.retries).into(), |it, scene| it.count(|it| it.retries, scene)).figures(7).drops(6),
        Column::<Self>::new("weight", "WEIGHT", 'W', |it| it.server.and_then(|it| it.weight).into(), |it, scene| it.count(|it| it.weight, scene)).figures(6).drops(1),
        Column::<Self>::new("detection", "DETECTION TIME", 'C', |it| it.detection.into(), detection).figures(14).drops(3),
    ];

    fn rows(app: &App, at: Moment) -> Cow<'_, [TrafficRow<'_>]> {
        let mut rows: Vec<TrafficRow<'_>> = Vec::new();
        for (host, _) in app.model.inventory.balancers() {
            let on = &host.name;
            let Some(report) = app.model.balancer(on, at) else { continue };
            for backend in app.model.broker_backends(host, report) {
                for frontend in report.entrances(backend.name.raw()) {
                    let row = TrafficRow::of_frontend(on, frontend, backend);
                    if rows.iter().all(|it| it.subject != row.subject) {
                        rows.push(row);
                    }
                }
                rows.extend(backend.servers.iter().map(|server| TrafficRow::of_server(app, on, server, backend)));
            }
        }
        rows.into()
    }

    fn subject(row: &TrafficRow<'_>) -> Subject {
        row.subject.clone()
    }

    fn health(row: &TrafficRow<'_>) -> Health {
        Health::of(row.takes_clients && row.queued.is_none_or(|queued| queued == 0))
    }

    fn loaded(app: &App) -> Loaded {
        let mut all = app.model.balancers.values().map(Loaded::by);
        all.clone().find(|it| *it == Loaded::Rows).or_else(|| all.next()).unwrap_or(Loaded::NotYet)
    }

    fn text(row: &TrafficRow<'_>, text: &mut String) {
        text.extend([row.on.as_str(), " ", row.name, " ", row.status]);
    }
}

pub(super) fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    if area.is_empty() || TrafficTable::loaded(scene.app) != Loaded::Rows {
        return;
    }
    let focus = table::focus::<TrafficTable>(scene);
    let is_folded = area.height < 3;
    let note = if is_folded {
        scene.app.with_keys("  <next-list> shows it")
    } else {
        "  errors and retries since the last reload".to_owned()
    };
    let title = vec![
        paint::title(scene, "Traffic", focus),
        scene.span(Role::Dim, note),
    ];
    let body = paint::section(buf, area, scene, title, focus);
    if !is_folded {
        table::draw::<TrafficTable>(buf, body, scene);
    }
}

fn name(row: &TrafficRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let indent = if row.server.is_some() { "  " } else { "" };
    scene.word(Role::Text, Some(format!("{indent}{}", row.name)))
}

fn detection(row: &TrafficRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let words = row.detection.map(format::age);
    row.server
        .map_or_else(Vec::new, |_| scene.word(Role::Dim, words))
}
