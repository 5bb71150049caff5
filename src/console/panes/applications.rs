//! The table of applications, and the details of one: its findings, its queues and its connections.

use super::queues::group;
use super::{Listed, PaneSpec, connections, draw_listed, publishers, readers, unasked, usage};
use crate::details::Page;
use crate::details::navigation::APPLICATIONS;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::Listing;
use crate::widgets::table::Column;
use crate::widgets::words::Mark;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::queues::family;
use rmqtop_model::text::format;
use rmqtop_model::text::words::{and, count};
use rmqtop_model::{
    Application, ApplicationTraffic, ClientOrigin, Moment, Ordered, Route, SourceKind, Subject,
};
use std::borrow::Cow;
use std::fmt::Display;

/// How many connections, queues and machines the details list.
const LISTED: usize = 50;
const QUEUES: usize = 12;
const MACHINES: usize = 6;

pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Applications",
        short: "Applications",
        command: CommandSpec::pane(
            APPLICATIONS,
            &["w"],
            "Who is connected: clients by the name that they give, with their rates, queues and errors.",
        ),
        hint: "<details> shows an application's queues and errors; <actions> closes its connections",
        list: &Applications,
        beside: None,
        runbook: Some("connection-close"),
    },
    draw,
    detail,
};

#[derive(Debug)]
struct Applications;

#[rustfmt::skip]
impl Listing for Applications {
    type Row<'a> = Application;

    const ID: &'static str = APPLICATIONS;
    const ASKS: &'static [SourceKind] = &[SourceKind::Connections, SourceKind::Channels, SourceKind::Subscriptions];
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("application", "APPLICATION", 'A', |it| Value::text(it.name.text().raw()), |it, scene| scene.word(Role::Text, Some(it.name.to_string()))).names(12, 32),
        Column::<Self>::new("user", "USER", 'U', |it| Value::text(joined(&it.users)), |it, scene| scene.word(Role::Dim, Some(joined(&it.users)))).names(4, 20).drops(1),
        Column::<Self>::new("connections", "CONNS", 'C', |it| Value::Number(it.connections.len() as u64), |it, scene| scene.count(Some(it.connections.len() as u64))).figures(5),
        Column::<Self>::new("channels", "CHANNELS", 'H', |it| it.traffic.map(|sum| sum.channels).into(), |it, scene| scene.count(it.traffic.map(|sum| sum.channels))).figures(8).drops(5),
        Column::<Self>::new("publish", "PUBLISH", 'B', |it| it.figure(|sum| sum.published).into(), |it, scene| scene.rate(it.figure(|sum| sum.published))).figures(format::RATE_WIDTH),
        Column::<Self>::new("deliver", "DELIVER", 'D', |it| it.figure(|sum| sum.delivered).into(), |it, scene| scene.rate(it.figure(|sum| sum.delivered))).figures(format::RATE_WIDTH),
        Column::<Self>::new("ack", "ACK", 'K', |it| it.figure(|sum| sum.acknowledged).into(), |it, scene| scene.rate(it.figure(|sum| sum.acknowledged))).figures(format::RATE_WIDTH).drops(6),
        Column::<Self>::new("unacked", "UNACKED", 'N', |it| it.figure(|sum| sum.unacknowledged).into(), |it, scene| scene.count(it.figure(|sum| sum.unacknowledged))).figures(7).drops(2),
        Column::<Self>::new("state", "STATE", 'S', |it| Value::text(state(it).words), state_cell).names(7, 16),
        Column::<Self>::new("queues", "CONSUMES", 'M', |it| consumed(it).into(), |it, scene| scene.word(Role::Text, it.queue_families.clone())).rest(8, 8).drops(2),
        Column::<Self>::new("errors", "ERRORS", 'E', |it| errors(it).into(), |it, scene| scene.word(if it.is_failing() { Role::Warn } else { Role::Dim }, errors(it))).sentence(6, 70).drops(3),
        Column::<Self>::new("library", "LIBRARY", 'L', |it| Value::text(joined(&it.libraries)), |it, scene| scene.word(Role::Dim, Some(joined(&it.libraries)))).names(7, 30).drops(8),
        Column::<Self>::new("address", "FROM", 'O', |row| Value::text(joined(row.machines.keys())), |row, scene| scene.word(Role::Dim, origin(row))).names(4, 44).drops(3),
        Column::<Self>::new("byte_rate", "BYTES", 'Y', |row| bytes(row).into(), |row, scene| vec![scene.figure(bytes(row).map(format::byte_rate))]).figures(format::BYTE_RATE_WIDTH).drops(7),
        Column::<Self>::new("family", "FAMILY", 'F', |row| Value::text(joined(&row.families)), |row, scene| scene.word(Role::Dim, Some(joined(&row.families)))).drops(9),
        Column::<Self>::new("growth", "CONNS/MIN", 'I', |row| row.growth.into(), |row, scene| vec![scene.figure(row.growth.map(format::amount))]).figures(9).drops(10),
    ];

    fn lacks(app: &App, column: &str) -> bool {
        column == "growth" && app.applications().iter().all(|row| row.growth.is_none())
    }

    fn rows(app: &App, _at: Moment) -> Cow<'_, [Application]> {
        app.applications().into()
    }

    fn subject(row: &Application) -> Subject {
        row.subject()
    }

    fn health(row: &Application) -> Health {
        Health::of(row.blocked == 0 && !row.is_failing() && row.growth.is_none() && row.lag.is_none()) }

    fn loaded(app: &App) -> Loaded {
        Loaded::by(&app.model.connections)
    }

    fn text(row: &Application, text: &mut String) {
        let words = [joined(&row.users), joined(&row.libraries), state(row).words, consumed(row).unwrap_or_default(), joined(row.machines.keys()), joined(&row.names)];
        text.extend([row.name.text().as_str(), " ", &words.join(" ")]);
    }

    fn generation(app: &App) -> u64 {
        app.client_generation()
    }
}

fn joined(names: impl IntoIterator<Item = impl Display>) -> String {
    let names = names.into_iter().map(|name| name.to_string());
    names.collect::<Vec<_>>().join(", ")
}

fn consumed(row: &Application) -> Option<String> {
    Some(joined(row.queues.as_ref()?.keys().map(|(_, queue)| queue)))
}

/// How often the broker has logged each error, and its words.
fn errors(row: &Application) -> Option<String> {
    let errors = row.errors.as_ref()?.iter();
    Some(joined(errors.map(|error| {
        format!("{}x {}", error.count, error.latest.words)
    })))
}

fn state(row: &Application) -> Mark {
    let (glyph, role, words) = if row.blocked > 0 {
        (Glyph::Broken, Role::Crit, "blocked")
    } else if row.is_failing() {
        (Glyph::Warning, Role::Warn, "errors")
    } else {
        (Glyph::Well, Role::Dim, "running")
    };
    Mark {
        glyph,
        role,
        words: words.to_owned(),
    }
}

fn state_cell(row: &Application, scene: &Scene<'_>) -> Vec<Span<'static>> {
    if let Some(growth) = row.growth.filter(|_| row.blocked == 0) {
        return vec![scene.span(Role::Warn, gain(growth))];
    }
    if let Some(lag) = row.lag.filter(|_| row.blocked == 0) {
        return vec![scene.span(Role::Warn, format!("{} behind", format::count(lag)))];
    }
    match state(row) {
        Mark {
            glyph: Glyph::Well,
            words,
            ..
        } => scene.word(Role::Dim, Some(words)),
        mark => scene.mark(&mark),
    }
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let lacks_logs = scene.app.model.broker_logs(scene.at).is_empty();
    let list = Listed {
        page: &scene.app.model.connections,
        kind: SourceKind::Connections,
        things: "connections",
        notes: Vec::from_iter(lacks_logs.then(|| {
            scene.span(
                Role::Dim,
                "  errors are not known without the brokers' logs",
            )
        })),
    };
    draw_listed::<Applications, _>(buf, area, scene, list);
}

fn detail(page: &mut Page<'_>, thing: &Subject) {
    let app = page.scene.app;
    let said = page.lead_with_findings(thing, &[]);
    usage::of_application(page, thing);
    let Some(application) = app.applications().iter().find(|it| it.subject() == *thing) else {
        return match Applications::loaded(app) {
            Loaded::Rows => page.say(Role::Text, "it has no open connection now"),
            Loaded::NotYet => page.say(Role::Dim, &unasked(&page.scene)),
            Loaded::Failed(why) => page.say(Role::Warn, &format!("not known: {why}")),
        };
    };
    logged(page, application, &said);
    if let Some(growth) = application.growth {
        page.say(
            Role::Warn,
            &format!(
                "It keeps opening connections, and they stay open: {}.",
                gain(growth)
            ),
        );
    }
    page.spread();
    machines(page, application);
    readers::of_application(page, &application.name);
    page.heading("Consumes");
    match &application.queues {
        None => page.say(Role::Dim, "not known"),
        Some(queues) if queues.is_empty() => {
            page.say(Role::Dim, "no subscriptions (basic.get is not visible)");
        }
        Some(all) => {
            let all = Vec::from_iter(all);
            let families = family::group(&all, |((vhost, name), _)| (vhost, name.0.raw()));
            page.some(&families, QUEUES, |page, group| {
                let ((vhost, name), _) = group.first;
                let consumers: usize = group.members.iter().map(|(_, number)| **number).sum();
                group::link_family(
                    page,
                    group,
                    (vhost, name),
                    &format!("{} here", count(consumers, "consumer")),
                );
            });
        }
    }
    publishers::of_application(page, &application.name);
    traffic(page, application);
    members(page, application);
}

fn members(page: &mut Page<'_>, application: &Application) {
    let app = page.scene.app;
    page.heading(&count(application.connections.len(), "connection"));
    page.some(&application.connections, LISTED, |page, name| {
        let thing = Subject::Connection(name.clone());
        let Some(row) = app.model.connection_of(&thing) else {
            return;
        };
        let proxy = matches!(row.route, Some(Route::Through(_))).then_some(" via LB");
        let node = row
            .node
            .as_ref()
            .map(|node| format!(" to {}", page.scene.short(node)));
        let mut rest = vec![page.scene.span_raw(
            Role::Dim,
            format!(
                "{}{}  ",
                proxy.unwrap_or_default(),
                node.unwrap_or_default()
            ),
        )];
        rest.extend(connections::state(&row, &page.scene));
        let identity = app.model.identity_of(&row);
        if identity.is_named && application.names.len() > 1 {
            rest.insert(
                0,
                page.scene
                    .span_raw(Role::Text, format!("  {}", identity.name)),
            );
        }
        let from = connections::own_end(&row, &app.model).unwrap_or_else(|| name.to_string());
        page.link(Vec::new(), thing, &from, rest);
    });
}

/// Its errors in the broker's words, with their remedy unless a finding has `said` one.
fn logged(page: &mut Page<'_>, application: &Application, said: &[String]) {
    let errors = application.errors.iter().flatten();
    for (place, error) in errors.enumerate() {
        if place == 0 {
            page.heading("In the brokers' logs");
        }
        let role = if error.is_harmful {
            Role::Text
        } else {
            Role::Dim
        };
        page.say(
            role,
            &format!("{}: {}", count(error.count, "time"), error.latest.words),
        );
        if error.is_harmful && said.is_empty() {
            let remedy = error.remedy(&page.scene.app.model.aim);
            page.say(Role::Dim, &format!("next: {remedy}"));
        }
    }
}

fn traffic(page: &mut Page<'_>, application: &Application) {
    page.heading("Traffic");
    let rate = |figure: fn(ApplicationTraffic) -> f64| application.figure(figure).map(format::rate);
    page.figure("publishes", rate(|sum| sum.published));
    page.figure("receives", rate(|sum| sum.delivered));
    page.figure("acknowledges", rate(|sum| sum.acknowledged));
    page.figure(
        "holds unacknowledged",
        application
            .figure(|sum| sum.unacknowledged)
            .map(format::count),
    );
    page.figure(
        "bytes to the broker",
        application.received.map(format::byte_rate),
    );
    page.figure(
        "bytes from the broker",
        application.sent.map(format::byte_rate),
    );
    page.figure(
        "channels",
        application.figure(|sum| sum.channels).map(format::count),
    );
    page.figure("user", Some(joined(&application.users)));
    page.figure(
        "library",
        Some(joined(&application.libraries)).filter(|it| !it.is_empty()),
    );
    if !application.uncounted.is_empty() {
        page.say(
            Role::Dim,
            &format!(
                "For {} the broker counts bytes, but no messages.",
                and(&application.uncounted)
            ),
        );
    }
    if application.errors.is_none() {
        page.say(
            Role::Dim,
            "Its errors are not known without the brokers' logs.",
        );
    }
}

fn gain(per_minute: f64) -> String {
    if per_minute < 1.0 {
        format!("+{:.0} conns/h", (per_minute * 60.0).ceil())
    } else {
        format!("+{per_minute:.0} conns/min")
    }
}

fn bytes(row: &Application) -> Option<f64> {
    row.received.map(|_| row.throughput())
}

/// The machine with most of its connections, and how many others are known.
fn origin(row: &Application) -> Option<String> {
    let is_own = |origin: &&ClientOrigin| matches!(origin, ClientOrigin::Own(_));
    let (first, _) = row
        .machines
        .iter()
        .max_by_key(|(origin, number)| (is_own(origin), **number))?;
    Some(match row.machines.keys().filter(is_own).count() {
        0 | 1 => first.to_string(),
        all => format!("{first} +{}", all - 1),
    })
}

fn machines(page: &mut Page<'_>, application: &Application) {
    let (mut own, hidden): (Vec<_>, Vec<_>) = application
        .machines
        .iter()
        .partition(|(origin, _)| matches!(origin, ClientOrigin::Own(_)));
    own.order_by_key(|(_, number)| std::cmp::Reverse(**number));
    if !application.machines.is_empty() {
        page.heading("Machines");
    }
    page.some(&own, MACHINES, |page, (origin, number)| {
        let words = std::iter::once(count(**number, "connection"))
            .chain(application.growth_at(**origin).map(gain));
        page.figure(&format!("{origin} "), Some(joined(words)));
    });
    for (origin, number) in &hidden {
        page.say(
            Role::Dim,
            &format!(
                "{} from somewhere behind {origin}",
                count(**number, "connection")
            ),
        );
    }
    if !hidden.is_empty() {
        connections::say_hidden(page);
    }
}
