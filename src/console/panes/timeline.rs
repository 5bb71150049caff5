//! Owns the timeline: the incidents of the last day and all that changed since, the latest first, with
//! the cause where one is known.

use super::{PaneSpec, titled};
use crate::details::Page;
use crate::details::preview::draw_with_table;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Value};
use crate::state::timeline::{Event, TimelineEntry};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::table::{self, Column};
use crate::widgets::{paint, words};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::ChangeKind;

use rmqtop_diagnosis::Incident;
use rmqtop_model::definitions::catalog::MOST_BINDINGS;
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::{Moment, Subject};
use std::borrow::Cow;

/// How many of the things that share an entry its details list.
const MEMBERS: usize = 200;

/// The pane.
pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Timeline",
        short: "Timeline",
        command: CommandSpec::pane(
            "timeline",
            &["0"],
            "The incidents of the last day, and what has changed since: states, findings, runs, clients, settings and files.",
        ),
        hint: "<earlier> and <later> step the whole console through the last half hour",
        list: &Timeline,
        beside: None,
        runbook: None,
    },
    draw,
    detail,
};

#[derive(Debug)]
struct Timeline;

#[rustfmt::skip]
impl Listing for Timeline {
    type Row<'a> = &'a TimelineEntry;

    const ID: &'static str = "timeline";
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("time", "TIME", 'T', |it| Value::Time(it.at.wall), |it, scene| time(it, scene)).words(8),
        Column::<Self>::new("change", "CHANGE", 'E', |it| Value::text(it.words()), |it, scene| scene.mark(&words::change(it))).sentence(30, 90),
        Column::<Self>::new("cause", "CAUSE", 'S', |it| it.cause.as_deref().into(), |it, scene| cause(it, scene)).sentence(30, 90).drops(1),
    ];

    fn rows(app: &App, _at: Moment) -> Cow<'_, [&TimelineEntry]> {
        app.changes.entries().collect()
    }

    fn ranks() -> bool {
        true
    }

    fn subject(row: &&TimelineEntry) -> Subject {
        Subject::Change { number: row.number, about: Box::new(row.about.clone()) }
    }

    fn health(row: &&TimelineEntry) -> Health {
        Health::of(matches!(words::change(row).role, Role::Dim | Role::Text | Role::Accent))
    }

    fn text(row: &&TimelineEntry, text: &mut String) {
        text.extend([&row.words(), " ", row.cause.as_deref().unwrap_or_default()]);
    }
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let mut body = titled::<Timeline>(
        buf,
        area,
        scene,
        vec![scene.span(Role::Dim, coverage(scene))],
    );
    if let Some((role, words)) = reach(scene) {
        paint::fitted(
            buf,
            paint::line(body, 0),
            scene,
            vec![scene.span_raw(role, format!("  {words}"))],
        );
        body = paint::below(body, 1);
    }
    if !scene.app.state_of(Timeline::ID).index().is_empty() {
        draw_with_table::<Timeline>(buf, body, scene, detail);
        return;
    }
    let words = if scene.app.changes.entries().next().is_none() {
        "nothing has changed since the console was started".to_owned()
    } else {
        table::none_left("changes", &scene.app.state_of(Timeline::ID).choice)
    };
    paint::left(
        buf,
        paint::line(body, 0),
        vec![scene.span(Role::Dim, format!("  {words}"))],
    );
}

/// How late changes of topology and access appear, or why they do not.
fn coverage(scene: &Scene<'_>) -> String {
    let model = &scene.app.model;
    match model.catalog.last() {
        _ if model.counts_apart => format!("  topology is not followed beyond {FEW} queues"),
        Some(catalog) if catalog.is_large() => {
            format!("  bindings and access are not followed beyond {MOST_BINDINGS} bindings")
        }
        Some(catalog) if catalog.users.is_none() => {
            "  topology up to a minute late; access needs an administrator".to_owned()
        }
        Some(_) | None => "  topology and access up to a minute late".to_owned(),
    }
}

fn time(row: &TimelineEntry, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let at = row.at.wall.to_zoned_datetime(scene.app.setup.zone.clone());
    vec![scene.span(Role::Dim, at.strftime("%H:%M:%S").to_string())]
}

fn cause(row: &TimelineEntry, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let words = row.cause.as_deref().unwrap_or_default();
    vec![scene.span_raw(Role::Dim, words)]
}

/// One change, and everything that is known about its subject now.
fn detail(page: &mut Page<'_>, thing: &Subject) {
    let Subject::Change { number, about } = thing else {
        return;
    };
    let mut entries = page.scene.app.changes.entries();
    let Some(entry) = entries.find(|entry| entry.number == *number).cloned() else {
        return page.say(Role::Text, "this change is too old");
    };
    page.set_title(page.clock(entry.at.wall));
    if let Event::Incident(incident) = &entry.what {
        return incident_detail(page, incident);
    }
    page.heading("Change");
    page.say(Role::Text, &entry.words());
    if let Some(cause) = &entry.cause {
        page.say(Role::Dim, cause);
    }
    if let Event::Cluster(change) = &entry.what {
        values(page, change);
        // These are about more than their subject.
        if matches!(&**change, ChangeKind::File { .. })
            || matches!(&**change, ChangeKind::QueuePolicy { queues, .. } if queues.len() > 1)
        {
            return;
        }
    }
    if let Event::Group(change) = &entry.what {
        return page.some(change.members(), MEMBERS, |page, name| {
            page.say(Role::Dim, name);
        });
    }
    if let Event::Finding(change) = &entry.what {
        evidence(
            page,
            "Evidence while it was open",
            &change.finding().evidence,
        );
    }
    if page.preview_rows().is_some() {
        return present_evidence(page, about);
    }
    if matches!(**about, Subject::Queue { .. }) || about.is_exchange() {
        let model = &page.scene.app.model;
        let is_exchange = model
            .catalog
            .last()
            .is_some_and(|it| it.exchange(about).is_some());
        page.heading("Now");
        if is_exchange || model.queue_row(about).is_some() {
            return page.link_to(about);
        }
        return page.say(
            Role::Dim,
            "it is no longer listed; the broker does not say who removed it",
        );
    }
    page.part(about);
}

/// The old and new values that do not fit into the sentence of a change.
fn values(page: &mut Page<'_>, change: &ChangeKind) {
    if let ChangeKind::Policy { from, to, .. } = change {
        page.say(
            Role::Dim,
            "it may be a minute older: policies are read rarely outside their pane",
        );
        page.figure("before", from.as_ref().map(ToString::to_string));
        page.figure("after", to.as_ref().map(ToString::to_string));
    } else if let ChangeKind::File { from, to, .. } = change {
        for (heading, lines) in [("Removed", from), ("Added", to)] {
            page.heading(heading);
            page.some(lines, MEMBERS, Page::verbatim);
        }
    } else if let ChangeKind::QueuePolicy { queues, .. } = change
        && queues.len() > 1
    {
        page.some(queues, MEMBERS, |page, queue| page.verbatim(&queue.0));
    }
}

fn evidence(page: &mut Page<'_>, heading: &str, lines: &[String]) {
    if !lines.is_empty() {
        page.heading(heading);
    }
    for line in lines {
        page.say(Role::Text, line);
    }
}

/// The evidence for the state in which the subject of a change is now.
fn present_evidence(page: &mut Page<'_>, about: &Subject) {
    let model = &page.scene.app.model;
    if let Subject::Vip(address) = about {
        evidence(page, "Now", &model.vip(*address, page.scene.at).evidence);
    } else if let Some(name) = model.node_of(about) {
        let node = model.node(&name, page.scene.at);
        evidence(
            page,
            &format!("{name} now: {}", node.state.words()),
            &node.evidence,
        );
    }
    page.findings_about(|finding| finding.subject.is_about(about));
}

/// What is known of the time before the console was started.
fn reach(scene: &Scene<'_>) -> Option<(Role, String)> {
    let earlier = &scene.app.earlier;
    if earlier.is_searching {
        return Some((
            Role::Dim,
            "searching the logs of the last 24 hours".to_owned(),
        ));
    }
    let chronicle = earlier.chronicle.as_ref()?;
    Some(match chronicle.coverage.missing.as_slice() {
        [] => (
            Role::Dim,
            format!(
                "the last 24 hours, from the {}",
                chronicle
                    .coverage
                    .describe(chronicle.window.since, &scene.app.setup.zone)
            ),
        ),
        missing => (
            Role::Unknown,
            format!("the past lacks {}", missing.join("; ")),
        ),
    })
}

fn incident_detail(page: &mut Page<'_>, incident: &Incident) {
    let zone = page.scene.app.setup.zone.clone();
    page.heading("Incident");
    page.say(Role::Text, &incident.summary());
    page.say(
        Role::Dim,
        &zone
            .to_datetime(incident.start)
            .strftime("began on %A, %b %-d, at %T")
            .to_string(),
    );
    for (heading, lines) in [
        ("Cause", incident.cause.as_slice()),
        ("Clients", &incident.clients),
        ("Consequences", &incident.consequences),
    ] {
        if !lines.is_empty() {
            page.heading(heading);
            page.say(Role::Text, &lines.join("; "));
        }
    }
    if !incident.evidence.is_empty() {
        page.heading("Log entries");
    }
    for record in &incident.evidence {
        page.say(
            Role::Dim,
            &format!(
                "{} {} {}: {}",
                zone.to_datetime(record.at).strftime("%T"),
                record.host,
                record.writer,
                record.text
            ),
        );
    }
}
