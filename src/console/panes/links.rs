//! Every shovel and federation upstream: its ends, its state, its traffic, and the broker's reason if it is down.

use super::{PaneSpec, aged, none_left, say, titled, unanswered, words_of};
use crate::details::Page;
use crate::details::preview::draw_with_table;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::Listing;
use crate::widgets::table::Column;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::text::words::some;
use rmqtop_model::{
    BrokerLink, LinkDefinition, LinkKind, LinkName, LinkReport, LinkSide, Model, Moment, Ordered,
    QueueRow, Resource, Shown, SourceKind, Subject, VhostName,
};
use std::borrow::Cow;
use std::collections::BTreeMap;

pub(crate) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Links",
        short: "Shovels and federation",
        command: CommandSpec::pane(
            LinkList::ID,
            &[">"],
            "Every shovel and federation upstream: its ends, state, rate, backlog and the broker's reason.",
        ),
        hint: "",
        list: &LinkList,
        beside: None,
        runbook: None,
    },
    draw,
    detail,
};

/// A shovel, or an upstream with all its links.
#[derive(Debug, Clone)]
struct LinkRow<'a> {
    kind: LinkKind,
    /// `None` for a shovel from a configuration file.
    vhost: Option<&'a VhostName>,
    name: &'a Shown,
    definition: Option<&'a LinkDefinition>,
    /// Those that are down come first.
    states: Vec<&'a BrokerLink>,
    /// Whether the API reports states of its kind.
    is_reported: bool,
    /// The queue that it empties, if that is on this cluster.
    source: Option<&'a QueueRow>,
    rate: Option<f64>,
}

impl LinkRow<'_> {
    fn state(&self) -> &str {
        match self.states.first().map(|link| link.state.as_str()) {
            Some("missing") => "not started",
            Some(state) => state,
            None if self.is_reported && self.kind == LinkKind::Federation => "unused",
            None if self.is_reported => "not started",
            None => "unknown",
        }
    }

    fn is_well(&self) -> bool {
        self.is_reported && self.states.iter().all(|link| link.runs())
    }

    fn reason(&self) -> Option<String> {
        match self.states.first() {
            Some(link) if link.runs() => Some(String::new()),
            Some(link) => link.reason.as_ref().map(ToString::to_string),
            None if self.is_reported => (self.kind == LinkKind::Federation)
                .then(|| "no policy uses this upstream".to_owned()),
            None => Some(format!("its state needs the plugin {}", self.kind.plugin())),
        }
    }

    fn from(&self) -> Option<String> {
        Some(self.definition?.end(LinkSide::Source).to_string())
    }

    fn to(&self) -> Option<String> {
        match (self.kind, self.definition) {
            (LinkKind::Shovel, Some(shovel)) => Some(shovel.end(LinkSide::Destination).to_string()),
            (LinkKind::Shovel, None) => self
                .states
                .first()?
                .destination
                .as_ref()
                .map(ToString::to_string),
            (LinkKind::Federation, _) if self.states.is_empty() => None,
            (LinkKind::Federation, _) => Some(some(
                self.states.iter().filter_map(|link| link.serves.as_ref()),
            )),
        }
    }

    fn backlog(&self) -> Option<u64> {
        self.source?.figures().messages
    }

    fn noun(&self) -> &'static str {
        match self.kind {
            LinkKind::Shovel => "shovel",
            LinkKind::Federation => "upstream",
        }
    }
}

fn subject(kind: LinkKind, name: &Shown, vhost: Option<&VhostName>) -> Subject {
    Subject::Resource {
        kind: match kind {
            LinkKind::Shovel => Resource::Shovels,
            LinkKind::Federation => Resource::Federation,
        },
        name: vhost.map_or_else(
            || name.clone(),
            |vhost| Shown::new(&format!("{} ({})", name.raw(), vhost.0.raw())),
        ),
    }
}

/// The definition of the link that a row or a finding is about. A finding names only one that is down.
pub(crate) fn definition_of<'a>(app: &'a App, thing: &Subject) -> Option<&'a LinkDefinition> {
    let report = app.model.links.last()?;
    let is_meant = |link: &&LinkDefinition| {
        let LinkName { kind, vhost, name } = &link.id;
        subject(*kind, name, Some(vhost)) == *thing
            || (subject(*kind, name, None) == *thing
                && report.states_of(&link.id).iter().any(|state| !state.runs()))
    };
    let mut meant = report.definitions.iter().flatten().filter(is_meant);
    meant.next().filter(|_| meant.next().is_none())
}

fn source_queue<'a>(model: &'a Model, link: &LinkDefinition) -> Option<&'a QueueRow> {
    let uri = link
        .addresses(LinkSide::Source)
        .first()
        .filter(|uri| uri.leads_to(&model.inventory))?;
    model.queue_row(&Subject::queue(
        &uri.vhost()?,
        &link.queue(LinkSide::Source)?,
    ))
}

fn rows_of<'a>(model: &'a Model, report: &'a LinkReport) -> Vec<LinkRow<'a>> {
    let mut rows = BTreeMap::new();
    let blank = |(vhost, name, kind)| LinkRow {
        kind,
        vhost,
        name,
        definition: None,
        states: Vec::new(),
        is_reported: !report.unlisted.contains(&kind),
        source: None,
        rate: None,
    };
    for link in report.definitions.iter().flatten() {
        let key = (Some(&link.id.vhost), &link.id.name, link.id.kind);
        rows.insert(
            key,
            LinkRow {
                definition: Some(link),
                source: source_queue(model, link),
                ..blank(key)
            },
        );
    }
    for link in &report.links {
        let key = (link.vhost.as_ref(), &link.name, link.kind);
        rows.entry(key)
            .or_insert_with(|| blank(key))
            .states
            .push(link);
    }
    for (id, rate) in &report.rates {
        if let Some(row) = rows.get_mut(&(Some(&id.vhost), &id.name, id.kind)) {
            row.rate = Some(*rate);
        }
    }
    for row in rows.values_mut() {
        row.states.order_by_key(|link| link.runs());
        // The queue's rate is the link's own while nobody else consumes it, and it is newer.
        let figures = row.source.map(QueueRow::figures);
        if row.is_well()
            && let Some(figures) = figures.filter(|figures| figures.consumers == Some(1))
        {
            row.rate = figures.delivered.or(row.rate);
        }
    }
    rows.into_values().collect()
}

#[derive(Debug)]
struct LinkList;

#[rustfmt::skip]
impl Listing for LinkList {
    type Row<'a> = LinkRow<'a>;

    const ID: &'static str = "links";
    const ASKS: &'static [SourceKind] = &[SourceKind::Links];
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("link", "LINK", 'L', |row| Value::text(row.name.raw()), |row, scene| scene.word(Role::Text, Some(row.name.as_str()))).names(8, 32),
        Column::<Self>::new("vhost", "VHOST", 'V', |row| row.vhost.map(|vhost| vhost.0.raw()).into(), |row, scene| scene.word(Role::Dim, row.vhost.map(ToString::to_string))).names(5, 20).drops(3),
        Column::<Self>::new("kind", "KIND", 'K', |row| Value::text(row.noun()), |row, scene| scene.word(Role::Dim, Some(row.noun()))).words(8).drops(4),
        Column::<Self>::new("state", "STATE", 'S', |row| Value::text(row.state()), state).names(9, 13),
        Column::<Self>::new("from", "FROM", 'F', |row| row.from().into(), |row, scene| scene.word(Role::Text, row.from())).names(10, 50),
        Column::<Self>::new("to", "TO", 'T', |row| row.to().into(), |row, scene| scene.word(Role::Text, row.to())).names(10, 50),
        Column::<Self>::new("rate", "RATE", 'A', |row| row.rate.into(), |row, scene| scene.rate(row.rate)).figures(7).drops(2),
        Column::<Self>::new("backlog", "BACKLOG", 'B', |row| row.backlog().into(), |row, scene| scene.count(row.backlog())).figures(7).drops(1),
        Column::<Self>::new("reason", "REASON", 'E', |row| row.reason().into(), |row, scene| scene.word(Role::Dim, row.reason())).sentence(16, 90).drops(5),
    ];

    fn rows(app: &App, _at: Moment) -> Cow<'_, [LinkRow<'_>]> {
        app.model.links.last().map_or_default(|report| rows_of(&app.model, report)).into()
    }

    fn subject(row: &LinkRow<'_>) -> Subject {
        subject(row.kind, row.name, row.vhost)
    }

    fn health(row: &LinkRow<'_>) -> Health {
        Health::of(row.is_well())
    }

    fn loaded(app: &App) -> Loaded {
        Loaded::by(&app.model.links)
    }

    fn text(row: &LinkRow<'_>, text: &mut String) {
        words_of::<Self>(row, text);
    }
}

fn state(row: &LinkRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let (role, glyph) = match (row.is_reported, row.is_well(), row.states.is_empty()) {
        (false, ..) => (Role::Unknown, Glyph::Unknown),
        (_, false, _) => (Role::Warn, Glyph::Warning),
        (_, true, true) => (Role::Dim, Glyph::Resting),
        (_, true, false) => return scene.word(Role::Text, Some(row.state())),
    };
    vec![
        scene.sign(role, glyph),
        scene.span_raw(role, format!(" {}", row.state())),
    ]
}

/// What cannot be shown, each with the way to get it.
fn gaps(report: &LinkReport) -> Vec<String> {
    let mut gaps = Vec::new();
    for kind in &report.unlisted {
        gaps.push(format!(
            "for {kind}s, run `rabbitmq-plugins enable {}` on every member",
            kind.plugin()
        ));
    }
    if report.definitions.is_none() {
        gaps.push("their ends need the tag policymaker or administrator".to_owned());
    }
    gaps
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let links = &scene.app.model.links;
    let gaps = links.last().map_or_default(gaps);
    let has_rows = !scene.app.state_of(LinkList::ID).index().is_empty();
    let mut notes = aged(scene, links, SourceKind::Links);
    notes.extend(
        gaps.first()
            .filter(|_| has_rows)
            .map(|gap| scene.span(Role::Dim, format!("  {gap}"))),
    );
    let body = titled::<LinkList>(buf, area, scene, notes);
    if has_rows {
        return draw_with_table::<LinkList>(buf, body, scene, detail);
    }
    let (role, words) = unanswered::<LinkList>(scene).unwrap_or_else(|| {
        let none = if LinkList::rows(scene.app, scene.at).is_empty() {
            "no links".to_owned()
        } else {
            none_left::<LinkList>(scene, "links")
        };
        (Role::Dim, [vec![none], gaps].concat().join("; "))
    });
    say(buf, body, scene, role, &words);
}

fn detail(page: &mut Page<'_>, thing: &Subject) {
    let (app, at) = (page.scene.app, page.scene.at);
    let rows = LinkList::rows(app, at);
    let Some(row) = rows.iter().find(|row| LinkList::subject(row) == *thing) else {
        return page.say(Role::Text, "this is gone");
    };
    for link in row.states.iter().filter(|link| !link.runs()) {
        page.say(
            Role::Warn,
            &format!("the {} is {}", link.title(), link.condition()),
        );
    }
    if row.states.is_empty() && row.is_reported {
        let words = format!(
            "no link runs until a policy has the key federation-upstream={}; <policies> opens the policies",
            row.name
        );
        page.say(Role::Text, &app.with_keys(&words));
    }
    page.figure("from", row.from());
    page.figure("to", row.to());
    if let Some(queue) = row.source {
        page.linked_fact(
            "source queue",
            Some(Subject::queue(&queue.vhost, &queue.name)),
        );
        page.figure("backlog", row.backlog().map(format::count));
    }
    page.figure("rate", row.rate.map(format::rate));
    if let Some(link) = row.definition {
        for uri in link
            .uris
            .values()
            .flatten()
            .filter(|uri| uri.host().is_some())
        {
            page.figure(
                "connects to",
                Some(Shown::new(&uri.to_string()).to_string()),
            );
        }
        page.figure(
            "acknowledges",
            Some(Shown::new(link.ack_mode()).to_string()),
        );
        let is_shown =
            |key: &str| key == "ack-mode" || key.ends_with("-queue") || key.contains("-exchange");
        for (key, value) in link.settings.iter().filter(|(key, _)| !is_shown(key)) {
            page.figure(
                Shown::new(key).as_str(),
                Some(Shown::new(&value.to_string()).to_string()),
            );
        }
    }
    if let Some(link) = row.states.first() {
        page.figure("runs on", link.node.as_ref().map(ToString::to_string));
    }
}
