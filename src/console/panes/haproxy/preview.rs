//! The selected server below the load balancers: its sessions over time, its last failed check, and every proxy that
//! leads to the brokers.

use crate::details::Page;
use crate::screen::scene::Scene;
use crate::state::gauges::Gauge;
use crate::theme::Role;
use crate::widgets::chart::level::Level;
use crate::widgets::glyphs::Glyph;
use crate::widgets::{paint, text, words};
use jiff::Timestamp;
use ratatui::text::Span;
use rmqtop_model::IncidentKind;
use rmqtop_model::text::words::count;
use rmqtop_model::{HostName, KnownServer, Shown, Subject};

const CELL: u16 = 24;

pub(super) fn write(page: &mut Page<'_>, thing: &Subject) {
    let model = &page.scene.app.model;
    let hosts = model.inventory.balancers();
    let servers: Vec<_> = hosts
        .filter_map(|(host, _)| model.known_server(&host.name, thing))
        .collect();
    page.levels(
        servers
            .iter()
            .map(|known| sessions(&page.scene, known))
            .collect(),
    );
    if !servers.is_empty() {
        last_failed_check(page, &servers);
    }
    if page.preview_rows() > Some(12) {
        page.line(Vec::new());
    }
    proxies(page);
    page.spread();
    page.findings_about(|finding| finding.subject.is_about(thing));
    page.changes(thing);
}

fn sessions(scene: &Scene<'_>, known: &KnownServer<'_>) -> Level {
    let present = scene
        .app
        .model
        .balancer(known.on, scene.at)
        .and(known.server.sessions);
    let gauge = Gauge::Sessions(known.subject(Some(known.on)));
    Level {
        name: format!("sessions via {}", known.on),
        figure: scene.count(present),
        points: scene.app.gauges.points(&gauge, present, scene.at),
        limit: None,
        hue: 2,
        is_filled: true,
    }
}

/// When a check last failed and why, as this console saw it or else as HAProxy logged it.
fn failure(scene: &Scene<'_>, known: &KnownServer<'_>) -> Option<(Timestamp, String)> {
    let seen = scene
        .app
        .gauges
        .failed_check(&known.subject(Some(known.on)), scene.at);
    if let Some((at, server)) = seen {
        return Some((
            at,
            words::check(server, usize::MAX).unwrap_or_else(|| server.state()),
        ));
    }
    let name = Shown::new(&known.full_name());
    let mut changes = scene.app.model.changes.with_earlier().rev();
    changes.find_map(|change| {
        let logged = change.kind.logged()?;
        if logged.kind != IncidentKind::ServerDown
            || !logged.names.contains(&name)
            || !logged.is_seen_by(known.on)
        {
            return None;
        }
        Some((change.at, logged.cause.clone()?))
    })
}

fn last_failed_check(page: &mut Page<'_>, servers: &[KnownServer<'_>]) {
    let failures = servers
        .iter()
        .filter_map(|known| Some((failure(&page.scene, known)?, known.on)));
    match failures.max() {
        Some(((at, reason), host)) => {
            let words = format!("Last failed check: {} on {host}, {reason}", page.clock(at));
            page.say(Role::Text, &words);
        }
        None => page.say(Role::Dim, "Last failed check: none seen"),
    }
}

/// A row for each proxy, and a column for each load balancer.
pub(super) fn proxies(page: &mut Page<'_>) {
    let scene = page.scene.clone();
    let model = &scene.app.model;
    let hosts = model.inventory.balancers().map(|(host, _)| &host.name);
    let balancers: Vec<_> = hosts.map(|host| (host, model.all_servers(host))).collect();
    let mut names: Vec<&Shown> = Vec::new();
    for (known, _) in balancers.iter().flat_map(|(_, servers)| servers) {
        if !names.contains(&&known.backend.name) {
            names.push(&known.backend.name);
        }
    }
    let mut columns = vec![vec![vec![scene.span(Role::Dim, "  PROXY")]]];
    if let Some(first) = columns.first_mut() {
        let cut = |name: &Shown| {
            text::cut_middle(
                name.as_str(),
                usize::from(CELL) - 2,
                scene.theme.sign(Glyph::Ellipsis),
            )
        };
        first.extend(
            names
                .iter()
                .map(|name| scene.word(Role::Text, Some(format!("  {}", cut(name))))),
        );
    }
    for (host, servers) in &balancers {
        let cells = names.iter().map(|name| {
            let own = servers
                .iter()
                .map(|(known, _)| *known)
                .filter(|known| known.backend.name == **name);
            proxy_cell(&scene, host, &own.collect::<Vec<_>>())
        });
        columns.push(
            std::iter::once(scene.word(Role::Dim, Some(host.as_str())))
                .chain(cells)
                .collect(),
        );
    }
    for line in paint::beside(&scene, columns, CELL, 2) {
        page.line(line);
    }
}

fn proxy_cell(
    scene: &Scene<'_>,
    host: &HostName,
    servers: &[KnownServer<'_>],
) -> Vec<Span<'static>> {
    if scene.app.model.balancer(host, scene.at).is_none() {
        return vec![scene.span(Role::Unknown, "not known")];
    } else if servers.is_empty() {
        return vec![scene.span(Role::Dim, "not configured here")];
    }
    let up = servers
        .iter()
        .filter(|known| known.server.takes_clients())
        .count();
    let role = match up {
        0 => Role::Crit,
        _ if up < servers.len() => Role::Warn,
        _ => Role::Text,
    };
    let sessions: Option<u64> = servers.iter().map(|known| known.server.sessions).sum();
    vec![
        scene.span(role, format!("{up}/{} up  ", servers.len())),
        scene.figure(sessions.map(|sessions| count(sessions, "session"))),
    ]
}
