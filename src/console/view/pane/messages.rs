//! Owns the messages that `queue-look` fetched: what each is, where it was dead-lettered, and its
//! body. This is a snapshot: the messages were requeued afterwards.

use super::super::list::{Listing, Loaded};
use super::super::modal::detail::Page;
use super::super::paint;
use super::super::scene::Scene;
use super::super::table::{self, Column};
use super::super::theme::Role;
use super::{PaneSpec, titled};
use crate::app::App;
use crate::app::command::CommandSpec;
use crate::app::focus::Pane;
use crate::app::list::{Health, Value};
use crate::app::looked::MESSAGES;
use crate::model::format;
use crate::model::message::{Death, Message, SHOWN};
use crate::model::moment::Moment;
use crate::model::subject::Subject;
use crate::model::text::Shown;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use std::borrow::Cow;
use std::time::Duration;

/// The pane. It has no key of its own: `queue-look` opens it.
pub static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Messages",
        short: "Messages",
        command: CommandSpec::pane(
            MESSAGES,
            &[],
            "The messages of the last queue-look or tap, with headers, deaths and body.",
        ),
        hint: "<details> shows one; <edit> sends it again; <actions> lists what else can be done",
        list: &Messages,
        beside: None,
        runbook: None,
    },
    draw,
    detail,
};

#[derive(Debug)]
struct Messages;

#[rustfmt::skip]
impl Listing for Messages {
    type Row<'a> = Message;

    const ID: &'static str = MESSAGES;
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("number", "NO", 'N', |it| Value::Number(it.number), |it, scene| vec![scene.figure(Some(it.number.to_string()))]).figures(6),
        Column::<Self>::new("exchange", "EXCHANGE", 'E', |it| Value::text(exchange(it)), |it, scene| scene.word(Role::Dim, Some(exchange(it)))).names(8, 24).drops(1),
        Column::<Self>::new("key", "KEY", 'K', |it| Value::text(it.key.as_str()), |it, scene| vec![scene.span_raw(Role::Text, it.key.as_str())]).names(6, 30),
        Column::<Self>::new("died", "DIED", 'D', |it| died(it).into(), |it, scene| scene.word(Role::Warn, died(it))).names(4, 36),
        Column::<Self>::new("size", "SIZE", 'S', |it| Value::Number(it.bytes), |it, scene| vec![scene.figure(Some(format::bytes(it.bytes)))]).figures(format::BYTES_WIDTH),
        Column::<Self>::new("body", "BODY", 'B', |it| Value::text(it.body.start()), |it, scene| vec![scene.span_raw(Role::Dim, it.body.start())]).rest(10, 24),
    ];

    fn rows(app: &App, _at: Moment) -> Cow<'_, [Message]> {
        let looked = app.looked.as_ref();
        looked.map_or(&[][..], |looked| looked.messages.as_slice()).into()
    }

    fn subject(row: &Message) -> Subject {
        Subject::Message(row.number)
    }

    fn health(row: &Message) -> Health {
        Health::of(row.deaths.is_empty() && row.origin().is_none())
    }

    fn loaded(app: &App) -> Loaded {
        if app.looked.is_some() { Loaded::Rows } else { Loaded::NotYet }
    }

    fn text(row: &Message, text: &mut String) {
        text.extend([exchange(row), " ", row.key.as_str()]);
        for death in &row.deaths {
            text.extend([" ", death.queue.as_str(), " ", death.reason.as_str()]);
        }
        for line in row.body.beginning() {
            text.extend([" ", line.as_str()]);
        }
    }
}

fn exchange(message: &Message) -> &str {
    if message.exchange.is_empty() {
        "(default)"
    } else {
        message.exchange.as_str()
    }
}

/// Where and why the message was first dead-lettered.
fn died(message: &Message) -> Option<String> {
    if let Some(origin) = message.origin() {
        return Some(origin.to_string());
    }
    let death = message.first_death()?;
    Some(format!("{} in {}", death.reason, death.queue))
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let mut notes = Vec::new();
    if let Some(looked) = &scene.app.looked {
        let age = scene.at.wall.duration_since(looked.at);
        let age = format::short_age(Duration::try_from(age).unwrap_or_default());
        let words = match (scene.app.tap_runs(), looked.messages.first()) {
            (None, _) => format!("  of {}, as they were {age} ago", looked.queue),
            (Some(runs), last) => {
                let state = if runs {
                    scene.app.with_keys("<interrupt> ends it")
                } else {
                    "ended".to_owned()
                };
                format!(
                    "  tap of {}: {} seen, the newest first; {state}",
                    looked.queue,
                    last.map_or(0, |it| it.number)
                )
            }
        };
        notes.push(scene.span_raw(Role::Dim, words));
        notes.extend(
            looked
                .copies()
                .map(|it| scene.span(Role::Warn, format!("  {it}"))),
        );
    }
    let body = titled::<Messages>(buf, area, scene, notes);
    if !scene.app.state_of(MESSAGES).index().is_empty() {
        let body = below_groups(buf, body, scene);
        table::draw::<Messages>(buf, body, scene);
        return;
    }
    let words = match &scene.app.looked {
        None => scene.app.with_keys("select a queue and press <look>"),
        Some(looked) if looked.messages.is_empty() && scene.app.tap_runs() == Some(true) => {
            "waiting for messages".to_owned()
        }
        Some(looked) if looked.messages.is_empty() => "no message was ready".to_owned(),
        Some(_) => table::none_left("messages", &scene.app.state_of(MESSAGES).choice),
    };
    let words = vec![scene.span(Role::Dim, format!("  {words}"))];
    paint::left(buf, paint::line(body, 0), words);
}

/// Draws the groups of dead letters in the first line, if there are any, and returns the rest.
fn below_groups(buf: &mut Buffer, body: Rect, scene: &Scene<'_>) -> Rect {
    let groups = scene.app.looked.iter().flat_map(|it| it.dead_letters());
    let groups: Vec<String> = groups.map(|it| it.to_string()).collect();
    if groups.is_empty() || body.height < 4 {
        return body;
    }
    let words = format!("  dead letters: {}", groups.join(", "));
    paint::left(
        buf,
        paint::line(body, 0),
        vec![scene.span_raw(Role::Warn, words)],
    );
    Rect {
        y: body.y + 1,
        height: body.height - 1,
        ..body
    }
}

/// A message with everything that it carries.
fn detail(page: &mut Page<'_>, thing: &Subject) {
    let rows = Messages::rows(page.scene.app, page.scene.at);
    let found = rows.iter().find(|row| Messages::subject(row) == *thing);
    let Some(message) = found.cloned() else {
        return page.say(Role::Text, "a later look has replaced this message");
    };
    page.heading("Message");
    page.figure("exchange", Some(exchange(&message).to_owned()));
    page.figure("routing key", Some(message.key.to_string()));
    page.figure("digest", Some(message.digest.to_string()));
    let again = if message.redelivered { "yes" } else { "no" };
    page.figure("redelivered", Some(again.to_owned()));
    for (name, value) in &message.properties {
        page.figure(name.as_str(), Some(value.to_string()));
    }
    if let Some(origin) = message.origin() {
        page.figure("origin", Some(format!("{origin} ({:?})", origin.framework)));
    }
    for death in &message.deaths {
        add_death(page, death);
    }
    if !message.headers.is_empty() {
        page.heading("Headers");
        for (name, value) in &message.headers {
            let value = value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned);
            page.say(Role::Text, Shown::new(&format!("{name}: {value}")).as_str());
        }
    }
    let (form, bytes) = (message.body.form(), message.bytes);
    page.heading(&format!("Body: {form}, {}", format::bytes(bytes)));
    for line in message.body.beginning() {
        page.verbatim(&line);
    }
    if bytes > SHOWN as u64 && message.gzip().is_none() {
        let words = format!("the first {} are shown", format::bytes(SHOWN as u64));
        page.caveat(Role::Dim, &words);
    }
}

fn add_death(page: &mut Page<'_>, death: &Death) {
    let times = match death.count {
        1 => String::new(),
        more => format!(", {more} times"),
    };
    page.heading(&format!(
        "Dead-lettered in {}: {}{times}",
        death.queue, death.reason
    ));
    let zone = page.scene.app.setup.zone.clone();
    let at = death
        .at
        .map(|at| at.to_zoned(zone).strftime("%F %T").to_string());
    page.figure("first at", at);
    let exchange = if death.exchange.is_empty() {
        "(default)"
    } else {
        death.exchange.as_str()
    };
    page.figure("published to", Some(exchange.to_owned()));
    let keys: Vec<&str> = death.keys.iter().map(Shown::as_str).collect();
    page.figure("routing key", Some(keys.join(", ")));
}
