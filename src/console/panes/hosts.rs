//! Owns the table of hosts: their services, load, memory, disk and clock. A host's own metrics are
//! polled only while they are on screen.

use super::{PaneSpec, logs, titled, unasked};
use crate::details::Page;
use crate::details::preview::draw_with_table;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Value};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::table::Column;
use crate::widgets::words::{self, Mark};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::hosts::machine::CLOCK_SLACK;
use rmqtop_model::text::format;
use rmqtop_model::{
    Access, HostEntry, HostName, MachineReport, Model, Moment, SourceKind, Space, Subject,
};
use std::borrow::Cow;

/// The pane.
pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Hosts",
        short: "Hosts",
        command: CommandSpec::pane(
            "hosts",
            &["8"],
            "Every host: its services, its load, memory, disks and clock.",
        ),
        hint: "<details> shows ports and lints of a host; <its-logs> its logs",
        list: &Hosts,
        beside: None,
        runbook: None,
    },
    draw,
    detail,
};

/// A limit is near if less than this share is left, in percent.
const SCARCE: u64 = 10;

/// What is known about a host. Marks are `None` where the service does not belong on the host.
#[derive(Debug, Clone)]
struct HostRow<'a> {
    entry: &'a HostEntry,
    broker: Option<Mark>,
    haproxy: Option<Mark>,
    keepalived: Option<Mark>,
    machine: Option<&'a MachineReport>,
    /// Seconds by which its clock is ahead of ours.
    ahead: Option<i64>,
    /// Four digits of a salted digest of its Erlang cookie.
    cookie: Option<String>,
    /// Whether its cookie differs from the one that most hosts have.
    has_odd_cookie: bool,
}

impl<'a> HostRow<'a> {
    fn new(model: &'a Model, entry: &'a HostEntry, at: Moment) -> Self {
        let host = &entry.name;
        let [broker, haproxy, keepalived] = words::services(model, entry, at);
        let digest = |host| {
            Model::current(&model.cookies, host, SourceKind::Cookie, at)?
                .digest
                .as_ref()
        };
        let all: Vec<_> = model.cookies.keys().filter_map(digest).collect();
        let same = all.iter().filter(|it| Some(**it) == digest(host)).count();
        Self {
            entry,
            broker,
            haproxy,
            keepalived,
            machine: model.machine(host, at),
            ahead: model.clock_ahead(host, at),
            cookie: digest(host).cloned().map(String::from),
            has_odd_cookie: same > 0 && same * 2 <= all.len(),
        }
    }

    fn marks(&self) -> impl Iterator<Item = &Mark> {
        [&self.broker, &self.haproxy, &self.keepalived]
            .into_iter()
            .flatten()
    }

    fn memory(&self) -> Option<Space> {
        self.machine?.memory
    }

    fn disk(&self) -> Option<Space> {
        self.machine?.fullest().map(|(_, space)| *space)
    }

    fn is_late(&self) -> bool {
        let ahead = self.ahead.map(i64::unsigned_abs);
        ahead.is_some_and(|seconds| seconds > CLOCK_SLACK)
    }

    fn is_off(&self) -> bool {
        self.machine
            .is_some_and(|it| it.not_started().next().is_some())
    }
}

#[derive(Debug)]
struct Hosts;

#[rustfmt::skip]
impl Listing for Hosts {
    type Row<'a> = HostRow<'a>;

    const ID: &'static str = "hosts";
    const ASKS: &'static [SourceKind] = &[SourceKind::Machine, SourceKind::Cookie];
    const LEADS_TO: Option<&'static str> = Some(logs::NAME);
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("host", "HOST", 'H', |it| Value::text(it.entry.name.as_str()), |it, scene| scene.word(Role::Text, Some(it.entry.name.as_str()))).names(10, 40),
        Column::<Self>::new("broker", "BROKER", 'B', |it| word(it.broker.as_ref()).into(), |it, scene| scene.service(it.broker.as_ref())).words(12),
        Column::<Self>::new("haproxy", "HAPROXY", 'X', |it| word(it.haproxy.as_ref()).into(), |it, scene| scene.service(it.haproxy.as_ref())).words(12),
        Column::<Self>::new("keepalived", "KEEPALIVED", 'K', |it| word(it.keepalived.as_ref()).into(), |it, scene| scene.service(it.keepalived.as_ref())).words(12),
        Column::<Self>::new("load", "LOAD", 'L', |it| it.machine.and_then(|m| m.load).into(), load).figures(9).drops(4),
        Column::<Self>::new("memory_free", "MEM FREE", 'M', |it| it.memory().map(|it| it.free).into(), |it, scene| left(it.memory(), scene)).figures(8).drops(3),
        Column::<Self>::new("disk_free", "DISK FREE", 'D', |it| it.disk().map(|it| it.free).into(), |it, scene| left(it.disk(), scene)).figures(9).drops(2),
        Column::<Self>::new("clock", "CLOCK", 'C', |it| it.ahead.map_or(Value::Unknown, Value::Signed), clock).figures(10).drops(5),
        Column::<Self>::new("cookie", "COOKIE", 'O', |it| it.cookie.as_deref().into(), cookie).words(12).drops(6),
    ];

    fn lacks(app: &App, column: &str) -> bool {
        let inventory = &app.model.inventory;
        (column == "haproxy" && inventory.balancers().next().is_none())
            || (column == "keepalived" && inventory.vrrp_hosts().next().is_none())
    }

    fn rows(app: &App, at: Moment) -> Cow<'_, [HostRow<'_>]> {
        let hosts = app.model.inventory.hosts.iter();
        hosts.map(|entry| HostRow::new(&app.model, entry, at)).collect()
    }

    fn subject(row: &HostRow<'_>) -> Subject {
        Subject::Host(row.entry.name.clone())
    }

    fn health(row: &HostRow<'_>) -> Health {
        let is_up = row.marks().all(|mark| mark.role == Role::Dim);
        let is_scarce = [row.memory(), row.disk()].into_iter().flatten().any(is_scarce);
        Health::of(is_up && !is_scarce && !row.is_late() && !row.is_off() && !row.has_odd_cookie)
    }

    fn text(row: &HostRow<'_>, text: &mut String) {
        text.push_str(row.entry.name.as_str());
        for mark in row.marks() {
            text.extend([" ", &mark.words]);
        }
    }
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let body = titled::<Hosts>(buf, area, scene, Vec::new());
    draw_with_table::<Hosts>(buf, body, scene, preview);
}

fn word(mark: Option<&Mark>) -> Option<&str> {
    mark.map(|mark| mark.words.as_str())
}

/// The load average and the number of processors.
fn load(row: &HostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let known = row.machine.and_then(|it| it.load.zip(it.processors));
    let Some((load, processors)) = known else {
        return vec![scene.figure(None)];
    };
    let is_busy = load > processors as f64;
    let role = if is_busy { Role::Warn } else { Role::Text };
    vec![
        scene.span(role, format!("{load:.2}")),
        scene.span(Role::Dim, format!("/{processors}")),
    ]
}

fn cookie(row: &HostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let mut spans = scene.word(Role::Dim, row.cookie.as_deref());
    spans.extend(
        row.has_odd_cookie
            .then(|| scene.span(Role::Warn, " differs")),
    );
    spans
}

fn is_scarce(space: Space) -> bool {
    space.free < space.size / 100 * SCARCE
}

fn left(space: Option<Space>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    match space {
        Some(space) if is_scarce(space) => vec![scene.span(Role::Warn, format::bytes(space.free))],
        other => vec![scene.figure(other.map(|space| format::bytes(space.free)))],
    }
}

fn clock(row: &HostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let Some(ahead) = row.ahead else {
        return vec![scene.figure(None)];
    };
    if !row.is_late() {
        return vec![scene.span(Role::Dim, "in sync")];
    }
    let sign = if ahead > 0 { "+" } else { "-" };
    let off = format::age(std::time::Duration::from_secs(ahead.unsigned_abs()));
    vec![scene.span(Role::Warn, format!("{sign}{off}"))]
}

/// Writes the host's own metrics and everything else known about it.
fn detail(page: &mut Page<'_>, thing: &Subject) {
    let Subject::Host(host) = thing else {
        return;
    };
    page.say(Role::Dim, "enter shows its logs");
    machine(page, host);
    page.part(thing);
}

fn machine(page: &mut Page<'_>, host: &HostName) {
    let reading = page.scene.app.model.machines.get(host);
    let machine = page.scene.app.model.machine(host, page.scene.at).cloned();
    page.heading("Machine");
    let Some(machine) = machine else {
        let why = reading.map_or_else(
            || unasked(&page.scene),
            |reading| reading.absence(page.scene.at),
        );
        return page.say(Role::Unknown, &why);
    };
    for (program, version) in &machine.versions {
        page.figure(program.as_str(), Some(version.to_string()));
    }
    page.figure("up for", machine.uptime.map(format::age));
    let spaces = machine
        .disks
        .iter()
        .map(|(place, space)| (place.as_str(), *space));
    let memory = machine.memory.map(|space| ("memory", space));
    for (place, Space { size, free }) in memory.into_iter().chain(spaces) {
        let words = format!("{} of {} free", format::bytes(free), format::bytes(size));
        page.figure(place, Some(words));
    }
    for unit in machine.not_started() {
        page.say(Role::Warn, &format!("{unit} does not start at boot"));
    }
}

/// The selected host below the list: the end of its logs, and its services.
fn preview(page: &mut Page<'_>, thing: &Subject) {
    let Subject::Host(host) = thing else { return };
    let entry = page.scene.app.model.inventory.host(host);
    if entry.is_none_or(|entry| entry.access == Access::None) {
        return page.say(
            Role::Dim,
            "its services and logs need SSH, which is not configured for this host",
        );
    }
    let rows = page.preview_rows().unwrap_or(0);
    log_tail(
        page,
        host,
        rows.saturating_sub(if rows < 20 { 6 } else { 11 }).max(3),
    );
    page.spread();
    page.services(host);
    machine(page, host);
    page.findings_about(|finding| finding.subject == *thing);
    page.vrrp(host);
}

fn log_tail(page: &mut Page<'_>, host: &HostName, rows: usize) {
    let logs = &page.scene.app.model.logs;
    page.heading("Log");
    let Some(reading) = logs.pages.get(host) else {
        let answers = page.scene.app.model.answers_ssh(host);
        return page.say(
            Role::Dim,
            &if answers {
                unasked(&page.scene)
            } else {
                "not known: the host does not answer".to_owned()
            },
        );
    };
    let closed = reading
        .last()
        .into_iter()
        .flat_map(|answer| &answer.closed)
        .map(ToString::to_string);
    let gaps: Vec<String> = closed
        .chain(reading.failure().map(ToString::to_string))
        .collect();
    let own = logs.rows().iter().rev().filter(|row| row.host == *host);
    let latest: Vec<_> = own.take(rows.saturating_sub(gaps.len())).collect();
    if latest.is_empty() && gaps.is_empty() {
        page.say(Role::Dim, logs.absence());
    }
    let width = latest
        .last()
        .map_or(0, |row| page.clock(row.entry.at).len());
    for row in latest.into_iter().rev() {
        let lead = format!(
            "  {:>width$}  {:<10} ",
            page.clock(row.entry.at),
            row.entry.program
        );
        page.line(
            [
                vec![page.scene.span(Role::Dim, lead)],
                logs::message(row, &page.scene),
            ]
            .concat(),
        );
    }
    for gap in gaps {
        page.say(Role::Unknown, &gap);
    }
}
