//! Owns the messages that `queue-look` fetched: what each is, where it was dead-lettered, and its
//! body. This is a snapshot: the messages were requeued afterwards.

mod coverage;

use super::{PaneSpec, titled};
use crate::details::Page;
use crate::keys::command::CommandSpec;
use crate::runbooks::fetched_messages::MESSAGES;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, ListChoice, Loaded, Value};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::paint;
use crate::widgets::table::{self, Column};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rmqtop_model::messages::SHOWN;
use rmqtop_model::text::format;
use rmqtop_model::{Death, Message, MessageFilter, Moment, Shown, Subject, Verdict};
use std::borrow::Cow;
use std::time::Duration;

/// The pane. It has no key of its own: `queue-look` opens it.
pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Messages",
        short: "Messages",
        command: CommandSpec::pane(
            MESSAGES,
            &[],
            "The messages of the last queue-look or tap, with headers, deaths and body.",
        ),
        hint: "<filter> finds ids, headers and bodies; <edit> sends a message again",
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
        Column::<Self>::new("exchange", "EXCHANGE", 'E', |it| Value::text(exchange(it)), |it, scene| scene.word(Role::Dim, Some(exchange(it)))).names(8, 24).drops(4),
        Column::<Self>::new("key", "KEY", 'K', |it| Value::text(it.key.as_str()), |it, scene| vec![scene.span_raw(Role::Text, it.key.as_str())]).names(6, 30),
        Column::<Self>::new("id", "ID", 'I', |row| id(row).into(), |row, scene| scene.word(Role::Text, id(row))).names(4, 20).drops(2),
        Column::<Self>::new("timestamp", "AGE", 'A', |row| timestamp(row).map_or(Value::Unknown, Value::Time), |row, scene| vec![scene.figure(age(row, scene))]).figures(5).drops(3),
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
        Health::of(!row.is_dead_letter())
    }

    fn loaded(app: &App) -> Loaded {
        if app.looked.is_some() { Loaded::Rows } else { Loaded::NotYet }
    }

    fn lacks(app: &App, column: &str) -> bool {
        let mut all = app.looked.iter().flat_map(|looked| &looked.messages);
        match column {
            "id" => all.all(|message| id(message).is_none()),
            "timestamp" => all.all(|message| timestamp(message).is_none()),
            "died" => !all.any(Message::is_dead_letter),
            _ => false,
        }
    }

    /// The filters of `--match`, so that a search of the whole queue finds the same. Two columns are no fields there.
    fn matching(rows: &[Message], filter: &str, at: Moment) -> Option<Result<Vec<bool>, String>> {
        let column = ListChoice { filter: filter.to_owned(), ..ListChoice::default() }.searched(&PANE.pane.list.headings());
        if matches!(filter, "" | "!") || matches!(column, Some("number" | "id")) {
            return None;
        }
        let filter = MessageFilter::parse(filter, at.wall).map_err(|error| error.to_string());
        Some(filter.map(|filter| rows.iter().map(|message| filter.judge_fetched(message) == Verdict::Yes).collect()))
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

fn property<'a>(message: &'a Message, name: &str) -> Option<&'a str> {
    let (_, value) = message
        .properties
        .iter()
        .find(|(own, _)| own.raw() == name)?;
    Some(value.as_str())
}

fn id(message: &Message) -> Option<&str> {
    property(message, "message-id")
}

fn timestamp(message: &Message) -> Option<jiff::Timestamp> {
    property(message, "timestamp")?.parse().ok()
}

fn age(message: &Message, scene: &Scene<'_>) -> Option<String> {
    let age = scene.at.wall.duration_since(timestamp(message)?);
    Duration::try_from(age).ok().map(format::short_age)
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
            (None, _) => format!("  {}, {age} ago", coverage::title(scene.app, looked)),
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
    let mut body = titled::<Messages>(buf, area, scene, notes);
    for (role, words) in coverage::notes(scene.app) {
        paint::fitted(
            buf,
            paint::line(body, 0),
            scene,
            vec![scene.span_raw(role, format!("  {words}"))],
        );
        body = paint::below(body, 1);
    }
    if !scene.app.state_of(MESSAGES).index().is_empty() {
        let body = below_groups(buf, body, scene);
        table::draw::<Messages>(buf, body, scene);
        return;
    }
    let words = match &scene.app.looked {
        None if scene.app.browsed().is_some() => scene
            .app
            .with_keys("the queue has changed; <look> looks again"),
        None => scene.app.with_keys("select a queue and press <look>"),
        Some(looked) if looked.messages.is_empty() && scene.app.tap_runs() == Some(true) => {
            "waiting for messages".to_owned()
        }
        Some(looked) => coverage::why_empty(scene.app, looked),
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
    if let Some(age) = age(&message, &page.scene) {
        page.figure("age", Some(age));
    }
    page.figure("digest", Some(message.digest.to_string()));
    let again = if message.redelivered { "yes" } else { "no" };
    page.figure("redelivered", Some(again.to_owned()));
    for (name, value) in &message.properties {
        let unit = if name.raw() == "expiration" {
            " ms"
        } else {
            ""
        };
        page.figure(name.as_str(), Some(format!("{value}{unit}")));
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
        .map(|at| at.to_zoned_datetime(zone).strftime("%F %T").to_string());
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
