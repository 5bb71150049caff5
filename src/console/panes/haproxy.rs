//! Owns the load balancers side by side: one row for each server, one group of columns for each
//! load balancer; or one below the other if the screen is narrow.

mod preview;
mod traffic;

use super::path::tree::{Branch, server, server_label};
use super::{PaneSpec, say, titled};
use crate::details::preview::draw as draw_preview;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded};
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::{self, Listing};
use crate::widgets::paint::{self, Focused};
use crate::widgets::table::{first_shown, focus, mark, none_left};
use crate::widgets::text;
use crate::widgets::words::{self, Mark};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::text::words::count;
use rmqtop_model::{
    Freshness, HostName, MatchBasis, Moment, ServerRow, Shown, SourceKind, Subject, model,
};
use std::borrow::Cow;
use traffic::TrafficTable;

/// The width of a group with all its columns, and with the fewest.
const GROUP: (u16, u16) = (47, 27);

/// The rows that the selected server needs above the traffic.
const PREVIEW_ROWS: u16 = 14;

/// The pane.
pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "HAProxy",
        short: "HAProxy",
        command: CommandSpec::pane(
            "haproxy",
            &["6"],
            "Every load balancer side by side, server by server.",
        ),
        hint: "",
        list: &Servers,
        beside: Some(&TrafficTable),
        runbook: Some("lb-server"),
    },
    draw,
    detail: |page, thing| {
        page.part(thing);
        page.heading("Proxies of the brokers");
        preview::proxies(page);
    },
};

/// The servers of all load balancers, each of them once.
#[derive(Debug)]
struct Servers;

impl Listing for Servers {
    type Row<'a> = Branch;

    const ID: &'static str = "servers";

    fn rows(app: &App, at: Moment) -> Cow<'_, [Branch]> {
        let model = &app.model;
        let mut rows: Vec<Branch> = Vec::new();
        for (host, _) in model.inventory.balancers() {
            let is_current = model.balancer(&host.name, at).is_some();
            for known in model.known_servers(&host.name) {
                let mut new = server(model, known);
                if let Subject::Server { balancer, .. } = &mut new.subject {
                    *balancer = None;
                }
                if !is_current {
                    new.health = Health::Fault;
                }
                match rows.iter_mut().find(|row| row.subject == new.subject) {
                    Some(row) if new.health == Health::Fault => row.health = Health::Fault,
                    Some(_) => {}
                    None => rows.push(new),
                }
            }
        }
        rows.into()
    }

    fn subject(row: &Branch) -> Subject {
        row.subject.clone()
    }

    fn health(row: &Branch) -> Health {
        row.health
    }

    fn loaded(app: &App) -> Loaded {
        let all = app.model.inventory.balancers();
        let readings = all.map(|(host, _)| app.model.balancers.get(&host.name).map(Loaded::by));
        let states: Vec<Loaded> = readings.map(|it| it.unwrap_or(Loaded::NotYet)).collect();
        // Each load balancer shows its own reason for not answering.
        let is_known = states.is_empty() || states.contains(&Loaded::Rows);
        if is_known {
            Loaded::Rows
        } else {
            Loaded::NotYet
        }
    }

    fn text(row: &Branch, text: &mut String) {
        text.push_str(&row.text);
    }
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let (rows, selected) = list::shown::<Servers>(scene);
    let balancers = scene.app.model.inventory.balancers();
    let hosts: Vec<&HostName> = balancers.map(|(host, _)| &host.name).collect();
    let on = (!hosts.is_empty()).then(|| format!(" on {}", count(hosts.len(), "host")));
    let on = on.map(|words| scene.span(Role::Dim, words));
    let body = titled::<Servers>(buf, area, scene, Vec::from_iter(on));
    if hosts.is_empty() {
        let words = "your configuration has no load balancer";
        return say(buf, body, scene, Role::Dim, words);
    }
    if rows.is_empty() && !Servers::rows(scene.app, scene.at).is_empty() {
        let words = none_left("servers", &scene.app.state_of(Servers::ID).choice);
        say(buf, body, scene, Role::Dim, &words);
        return traffic::draw(buf, paint::below(body, 2), scene);
    }
    servers(buf, body, scene, &rows, selected, &hosts);
}

/// The load balancers side by side if they fit, and the traffic below them.
fn servers(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    rows: &[Branch],
    selected: usize,
    hosts: &[&HostName],
) {
    // Side by side at 80 columns, unless a load balancer needs the room to say why it does not answer.
    let are_current = hosts
        .iter()
        .all(|host| scene.app.model.balancer(host, scene.at).is_some());
    let lead = lead_width(scene, rows) - u16::from(are_current && body.width <= 80);
    let count = u16::try_from(hosts.len().max(1)).unwrap_or(u16::MAX);
    let share = body.width.saturating_sub(lead) / count;
    if share >= GROUP.1 {
        let plan = Plan {
            lead,
            group: share.min(GROUP.0 + 4),
        };
        let needed = u16::try_from(rows.len() + 2).unwrap_or(u16::MAX);
        let height = needed.min(body.height * 2 / 3);
        block(
            buf,
            Rect { height, ..body },
            scene,
            rows,
            selected,
            hosts,
            plan,
        );
        lower_half(buf, paint::below(body, height), scene);
        return;
    }
    if focus::<TrafficTable>(scene) == Focused::Yes {
        // Stacked load balancers may leave no room for the traffic table.
        return traffic::draw(buf, body, scene);
    }
    let plan = Plan {
        lead,
        group: body.width.saturating_sub(lead).min(GROUP.0 + 4),
    };
    let mut rest = body;
    for host in hosts {
        let needed = u16::try_from(rows.len())
            .unwrap_or(u16::MAX)
            .saturating_add(2);
        let at = Rect {
            height: needed.min(rest.height),
            ..rest
        };
        let hosts = std::slice::from_ref(host);
        block(buf, at, scene, rows, selected, hosts, plan);
        rest = paint::below(rest, needed.saturating_add(1));
    }
    // It begins with the empty row below the last load balancer.
    lower_half(
        buf,
        paint::below(
            body,
            (body.height - rest.height).saturating_sub(u16::from(rest.height > 0)),
        ),
        scene,
    );
}

/// The selected server and the traffic. If only one fits, the focus decides.
fn lower_half(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let rows = scene.app.state_of(TrafficTable::ID).index().len();
    let free = area
        .height
        .saturating_sub(u16::try_from(rows + 3).unwrap_or(u16::MAX));
    let has_servers = !scene.app.state_of(Servers::ID).index().is_empty();
    let height = match focus::<Servers>(scene) {
        _ if !has_servers => 0,
        _ if free >= PREVIEW_ROWS => free,
        Focused::Yes if area.height > 8 => area.height - 1,
        Focused::Yes | Focused::No => 0,
    };
    draw_preview::<Servers>(buf, Rect { height, ..area }, scene, preview::write);
    let rest = paint::below(area, height);
    traffic::draw(buf, paint::below(rest, u16::from(rest.height > 1)), scene);
}

/// The positions of the columns.
#[derive(Debug, Clone, Copy)]
struct Plan {
    lead: u16,
    group: u16,
}

/// The width of the server and node names.
fn lead_width(scene: &Scene<'_>, rows: &[Branch]) -> u16 {
    let names = names_width(scene, rows);
    u16::try_from(2 + names.0 + 2 + names.1 + 3).unwrap_or(u16::MAX)
}

fn names_width(scene: &Scene<'_>, rows: &[Branch]) -> (usize, usize) {
    let server = rows.iter();
    let server = server.map(|row| text::width(&server_label(rows, &row.subject)));
    let members = scene.app.model.members();
    let node = members.iter().map(|node| text::width(scene.short(node)));
    (
        server.max().unwrap_or(6).clamp(6, 24),
        node.max().unwrap_or(4).clamp(6, 20),
    )
}

fn block(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    rows: &[Branch],
    selected: usize,
    hosts: &[&HostName],
    plan: Plan,
) {
    for (index, host) in (0u16..).zip(hosts) {
        let at = Rect {
            x: area.x + plan.lead + index * plan.group,
            width: plan.group.saturating_sub(2),
            ..area
        };
        head(buf, paint::line(at, 0), scene, host);
        let labels = vec![scene.span(Role::Dim, labels(at.width))];
        paint::left(buf, paint::line(at, 1), labels);
    }
    let names = names_width(scene, rows);
    let lead = format!("  {:<w$}  NODE", "SERVER", w = names.0);
    paint::left(buf, paint::line(area, 1), vec![scene.span(Role::Dim, lead)]);
    let body = paint::below(area, 2);
    let first = first_shown(rows.len(), selected, usize::from(body.height));
    for ((number, row), at) in rows.iter().enumerate().skip(first).zip(paint::lines(body)) {
        scene.place(at, Servers::ID, number);
        if number == selected {
            paint::select(buf, at, scene, focus::<Servers>(scene));
        }
        mark::<Servers>(buf, at, scene, row);
        let inside = Rect {
            x: at.x + 2,
            width: plan.lead.saturating_sub(2),
            ..at
        };
        paint::left(buf, inside, names_cells(scene, rows, &row.subject, names));
        for (index, host) in (0u16..).zip(hosts) {
            let x = at.x + plan.lead + index * plan.group;
            let cell = Rect {
                x,
                width: plan
                    .group
                    .saturating_sub(2)
                    .min(at.right().saturating_sub(x)),
                ..at
            };
            group(buf, cell, scene, host, &row.subject);
        }
    }
}

fn names_cells(
    scene: &Scene<'_>,
    rows: &[Branch],
    server: &Subject,
    names: (usize, usize),
) -> Vec<Span<'static>> {
    let cut = scene.theme.sign(Glyph::Ellipsis);
    let label = server_label(rows, server);
    let label = text::cut_middle(&label, names.0, cut);
    let gap = names.0.saturating_sub(text::width(&label)) + 2;
    let mut spans = vec![
        scene.span_raw(Role::Text, label),
        Span::raw(" ".repeat(gap)),
    ];
    let model = &scene.app.model;
    let matched = model.inventory.balancers().find_map(|(host, _)| {
        let known = model.known_server(&host.name, server)?;
        model.member_behind(&host.name, known.server)
    });
    match matched {
        Some((node, basis)) => {
            let sign = if basis == MatchBasis::Name { "~" } else { "" };
            let room = names.1 + 1 - sign.len();
            let short = text::cut_middle(scene.short(node), room, cut);
            spans.push(scene.span_raw(Role::Dim, format!("{sign}{short}")));
        }
        None => spans.push(scene.sign(Role::Unknown, Glyph::Unknown)),
    }
    spans
}

/// The line for a load balancer itself.
fn head(buf: &mut Buffer, at: Rect, scene: &Scene<'_>, host: &HostName) {
    let model = &scene.app.model;
    let holds = model.holds_a_vip(host, scene.at);
    let mut spans = vec![Span::styled(host.to_string(), scene.bold(Role::Text))];
    if holds {
        spans.push(Span::raw(" "));
        spans.push(scene.sign(Role::Accent, Glyph::Holder));
        spans.push(scene.span(Role::Dim, " VIP"));
    }
    spans.push(Span::raw("  "));
    let reading = model.balancers.get(host);
    let limit = model::freshness_limit(SourceKind::Haproxy);
    let age = reading.and_then(|reading| reading.age(scene.at));
    match reading.map(|reading| reading.freshness(scene.at, limit)) {
        Some(Freshness::Fresh) => {
            let via = reading
                .and_then(|reading| reading.last())
                .map(|report| report.via)
                .filter(|_| at.width > GROUP.1);
            let via = via.map_or_else(String::new, |via| format!("via {via}, "));
            let age = format::short_age(age.unwrap_or_default());
            let old = if via.is_empty() { "" } else { " old" };
            spans.push(scene.span(Role::Dim, format!("{via}{age}{old}")));
        }
        Some(Freshness::Stale) => {
            let age = format::short_age(age.unwrap_or_default());
            if let Some(fault) = scene.balancer_fault(host) {
                spans.extend(scene.mark(&fault));
                spans.push(scene.span(Role::Unknown, format!(", rows {age} old")));
            } else {
                spans.push(scene.span(Role::Unknown, format!("? stale, {age} old")));
            }
        }
        Some(Freshness::Failed) => {
            let why = reading
                .and_then(|reading| reading.failure())
                .map_or_else(String::new, ToString::to_string);
            spans.push(scene.sign(Role::Crit, Glyph::Broken));
            spans.push(scene.span(Role::Crit, format!(" {why}")));
        }
        Some(Freshness::Pending) | None => {
            spans.push(scene.sign(Role::Unknown, Glyph::Unknown));
            spans.push(scene.span(Role::Unknown, " not answered yet"));
        }
    }
    paint::fitted(buf, at, scene, spans);
}

/// The width of the status.
const STATUS: usize = 11;

fn labels(width: u16) -> String {
    let check = check_width(width);
    let mut text = format!("{:<STATUS$} {:>5}", "STATUS", "SESS");
    if width >= 25 {
        text.push_str("  SINCE");
    }
    if check > 0 {
        text.push_str("  CHECK");
    }
    text
}

/// The width left for the check: all or nothing, so that no word is cut.
fn check_width(width: u16) -> usize {
    let used = STATUS + 1 + 5 + 2 + 5 + 2;
    let left = usize::from(width).saturating_sub(used);
    if left >= 17 { left } else { 0 }
}

/// The state of one server on one load balancer.
fn group(buf: &mut Buffer, at: Rect, scene: &Scene<'_>, host: &HostName, subject: &Subject) {
    let found = scene.app.model.known_server(host, subject);
    let Some(server) = found.map(|known| known.server) else {
        let report = scene
            .app
            .model
            .balancers
            .get(host)
            .and_then(|reading| reading.last());
        let backend = if let Subject::Server { backend, .. } = subject {
            backend.as_ref().map_or("", Shown::raw)
        } else {
            ""
        };
        let may_lack = report.is_some_and(|report| report.may_lack_servers(backend));
        let sign = if may_lack {
            scene.span(Role::Unknown, "a line could not be read")
        } else if scene.app.model.known_servers(host).is_empty() {
            scene.figure(None)
        } else {
            scene.span(Role::Warn, "not configured here")
        };
        paint::left(buf, at, vec![sign]);
        return;
    };
    let is_current = scene.app.model.balancer(host, scene.at).is_some();
    let mark = if is_current {
        scene.server_mark(host, server)
    } else {
        Mark {
            glyph: Glyph::Unknown,
            role: Role::Unknown,
            words: server.status.short().to_owned(),
        }
    };
    let mut spans = cells(scene, host, server, &mark, at.width);
    if !is_current {
        for span in spans.iter_mut().skip(1) {
            span.style = scene.theme.stale();
        }
    }
    paint::left(buf, at, spans);
}

fn cells(
    scene: &Scene<'_>,
    host: &HostName,
    server: &ServerRow,
    mark: &Mark,
    width: u16,
) -> Vec<Span<'static>> {
    let sessions = scene.sessions(host, server);
    let gap = 6usize.saturating_sub(text::width(&sessions.content));
    let mut spans = vec![
        scene.sign(mark.sign_role(), mark.glyph),
        scene.span_raw(mark.role, format!(" {:<w$}", mark.words, w = STATUS - 2)),
        Span::raw(" ".repeat(gap)),
        sessions,
    ];
    if width >= 25 {
        let since = server
            .last_change_s
            .map(|seconds| format::short_age(std::time::Duration::from_secs(seconds)));
        let since = since.unwrap_or_else(|| scene.theme.sign(Glyph::NoValue).to_owned());
        spans.push(scene.span_raw(Role::Dim, format!("  {since:>5}")));
    }
    if check_width(width) > 0 {
        let role = if server.takes_clients() {
            Role::Dim
        } else {
            mark.role
        };
        let words = words::check(server, check_width(width)).unwrap_or_default();
        spans.push(scene.span_raw(role, format!("  {words}")));
    }
    spans
}
