//! The table of panes, and what they share. Each describes itself in a file of its own: its key and title, its lists
//! with their columns, what `enter` shows for a row, and how it is drawn.

pub(crate) mod access;
mod applications;
pub(crate) mod channels;
mod connections;
mod exchange;
mod findings;
mod haproxy;
mod hosts;
pub(crate) mod links;
mod logs;
mod messages;
pub(crate) mod nodes;
pub(crate) mod overview;
mod path;
pub(crate) mod policies;
mod publishers;
pub mod queues;
mod readers;
mod resources;
mod runs;
pub(crate) mod tabs;
mod timeline;
mod usage;
mod vip;

use crate::details::Page;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::{Pane, Panes};
use crate::state::list::{Faults, Loaded, Value};
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::Listing;
use crate::widgets::{paint, table, text};
use queues::group;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use resources::Of;
use rmqtop_model::text::format;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    Freshness, Gap, Model, Moment, NodeName, Page as Rows, Reading, Resource, SourceKind, Subject,
};
use std::time::Duration;

/// A pane. Everything that the console does with it is based on this.
#[derive(Debug)]
pub struct PaneSpec {
    /// The pane's key, names and lists.
    pub pane: Pane,
    /// Draws the pane.
    pub draw: fn(&mut Buffer, Rect, &Scene<'_>),
    /// Writes everything that is known about a thing in its lists.
    pub detail: fn(&mut Page<'_>, &Subject),
}

/// Every pane, in the order of the help and the wall screen; a session begins at the first. `tabs` groups them.
pub(crate) static ALL_PANES: &[&PaneSpec] = &[
    &overview::PANE,
    &nodes::PANE,
    &queues::PANE,
    &connections::PANE,
    &policies::PANE,
    &haproxy::PANE,
    &vip::PANE,
    &hosts::PANE,
    &runs::PANE,
    &timeline::PANE,
    &channels::PANE,
    &logs::PANE,
    &messages::PANE,
    &Of::<{ Resource::Exchanges as usize }>::PANE,
    &Of::<{ Resource::Bindings as usize }>::PANE,
    &Of::<{ Resource::Consumers as usize }>::PANE,
    &Of::<{ Resource::Flags as usize }>::PANE,
    &Of::<{ Resource::Deprecated as usize }>::PANE,
    &Of::<{ Resource::Streams as usize }>::PANE,
    &applications::PANE,
    &publishers::PANE,
    &readers::PANE,
    &usage::PANE,
    &links::PANE,
    &access::USERS,
    &access::VHOSTS,
];

/// What `rmqtop list` prints under this name. It has a plain table for each resource, also where the console has none.
pub fn printable(name: &str) -> Option<&'static Pane> {
    let all = resources::TABLES.iter().chain(ALL_PANES.iter().copied());
    all.map(|spec| &spec.pane).find(|pane| pane.name() == name)
}

/// The panes as the screen state sees them.
pub fn panes() -> Panes {
    Panes {
        home: &overview::PANE.pane,
        all: ALL_PANES.iter().map(|spec| &spec.pane).collect(),
    }
}

/// The pane in focus.
pub(crate) fn current(scene: &Scene<'_>) -> Option<&'static PaneSpec> {
    let current = scene.app.pane();
    ALL_PANES.iter().copied().find(|spec| spec.pane == *current)
}

/// Writes the details of what can be opened from any pane; `false` for anything else.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "only the pane that lists the others opens them"
)]
pub(crate) fn shared_detail(page: &mut Page<'_>, thing: &Subject) -> bool {
    match thing {
        Subject::Queue { .. } => (queues::PANE.detail)(page, thing),
        Subject::Connection(_) => (connections::PANE.detail)(page, thing),
        Subject::Application(_) => (applications::PANE.detail)(page, thing),
        Subject::Node(_) => page.part(thing),
        Subject::QueueGroup(group) => group::detail(page, group),
        _ if thing.is_exchange() => exchange::detail(page, thing),
        _ => return false,
    }
    true
}

/// Draws the pane in focus.
pub fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    if let Some(spec) = current(scene) {
        (spec.draw)(buf, area, scene);
    }
}

/// Draws the pane's title with the number of rows in its list, if they are known, and any other
/// remarks on them; returns the area below.
fn titled<L: Listing>(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    notes: Vec<Span<'static>>,
) -> Rect {
    titled_as::<L>(buf, area, scene, scene.app.pane().title, notes)
}

/// The same for a list with a title of its own.
fn titled_as<L: Listing>(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    words: &str,
    notes: Vec<Span<'static>>,
) -> Rect {
    let state = scene.app.state_of(L::ID);
    let mut title = vec![paint::title(scene, words, table::focus::<L>(scene))];
    if L::loaded(scene.app) == Loaded::Rows {
        let (shown, choice) = (state.index().len(), &state.choice);
        let is_cut =
            scene.app.scope.is_some() || !choice.filter.is_empty() || choice.faults == Faults::Only;
        let all = is_cut.then(|| L::rows(scene.app, scene.at).len());
        let all = all.filter(|all| *all != shown);
        let of_all = all.map_or_else(String::new, |all| format!(" of {all}"));
        title.push(scene.span(Role::Dim, format!(" {shown}{of_all}")));
    }
    if !state.marked.is_empty() {
        let words = match (state.marked.len(), state.hidden_marks()) {
            (marked, 0) => format!("  {marked} marked"),
            (marked, hidden) => format!("  {marked} marked, {hidden} of them hidden or gone"),
        };
        title.push(scene.span(Role::Accent, words));
    }
    title.extend(notes);
    paint::section(buf, area, scene, title, table::focus::<L>(scene))
}

/// Why the rows of a list are not known; `None` if they are.
fn unanswered<L: Listing>(scene: &Scene<'_>) -> Option<(Role, String)> {
    match L::loaded(scene.app) {
        Loaded::Rows => None,
        Loaded::Failed(failure) => Some((Role::Warn, format!("not known: {failure}"))),
        Loaded::NotYet => Some((Role::Dim, unasked(scene))),
    }
}

/// The placeholder text for data that has not arrived.
pub(crate) fn unasked(scene: &Scene<'_>) -> String {
    if scene.app.is_in_past() {
        "not recorded at that moment".to_owned()
    } else if scene.app.frozen.is_some() {
        "not polled while the screen is paused".to_owned()
    } else {
        format!("asking {}", scene.theme.sign(Glyph::Ellipsis))
    }
}

/// The members whose share the broker's statistics lack, as a phrase.
fn uncounted(scene: &Scene<'_>) -> Option<String> {
    let bare = scene.app.model.uncounted_members(scene.at);
    let names = and(bare.iter().map(|node| scene.short(node)));
    (!bare.is_empty()).then(|| format!("no statistics of {names}"))
}

/// The state of a row that stems from a member that has gone away.
fn outdated(scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.span(Role::Unknown, "outdated")]
}

/// Explains `outdated` in the details of that row.
fn say_outdated(page: &mut Page<'_>, node: &NodeName) {
    let state = page.scene.app.model.node(node, page.scene.at).state;
    let words = format!(
        "outdated: this is from before {node} went away ({})",
        state.words()
    );
    page.say(Role::Unknown, &words);
}

/// A list as its source reports it.
struct Listed<'a, T> {
    page: &'a Reading<Rows<T>>,
    kind: SourceKind,
    /// The noun for its rows.
    things: &'static str,
    /// Notes on the rows, for the title.
    notes: Vec<Span<'static>>,
}

/// Draws a source's list; the title notes what is missing. If there are no rows, says why.
fn draw_listed<L: Listing, T>(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    list: Listed<'_, T>,
) {
    let Listed { page, things, .. } = list;
    let mut notes = list.notes;
    notes.extend(aged(scene, page, list.kind));
    let is_of_clients = matches!(list.kind, SourceKind::Connections | SourceKind::Channels);
    let gap = page.last().and_then(|page| {
        let bare = uncounted(scene).filter(|_| is_of_clients);
        page.gap(things)
            .or(bare.map(|bare| format!("there may be more: {bare}")))
    });
    if let Some(gap) = &gap {
        notes.push(scene.span(Role::Unknown, format!("  {gap}")));
    }
    let body = titled::<L>(buf, area, scene, notes);
    if !scene.app.state_of(L::ID).index().is_empty() {
        table::draw::<L>(buf, body, scene);
        return;
    }
    let (role, words) = unanswered::<L>(scene).unwrap_or_else(|| {
        let is_empty = page.last().is_none_or(|page| page.rows.is_empty());
        let words = match gap {
            _ if !is_empty && scene.app.awaits_count() => {
                format!("which {things} match is not known until they are counted")
            }
            _ if !is_empty => {
                let none = none_left::<L>(scene, things);
                let is_old = page.age(scene.at).is_some_and(|age| age.as_secs() > 15);
                if is_old {
                    none + &scene.app.with_keys("; <poll> looks for new ones")
                } else {
                    none
                }
            }
            // The title says why: the rows may be hidden from this user.
            Some(_gap) => format!("no {things} are shown"),
            None => format!("no {things}"),
        };
        (Role::Dim, words)
    });
    say(buf, body, scene, role, &words);
}

/// Why no row of a list that has some is shown.
fn none_left<L: Listing>(scene: &Scene<'_>, things: &str) -> String {
    let choice = &scene.app.state_of(L::ID).choice;
    let is_cut = !choice.filter.is_empty() || choice.faults == Faults::Only;
    match scene.app.scope.as_ref().filter(|_| !L::IGNORES_SCOPE) {
        Some(scope) if is_cut => format!("in vhost {scope}, {}", table::none_left(things, choice)),
        Some(scope) => format!("no {things} in vhost {scope}; :all shows all virtual hosts"),
        None => table::none_left(things, choice),
    }
}

/// Writes a sentence where the rows of a list would be.
fn say(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, role: Role, words: &str) {
    let lines = text::wrap(words, usize::from(body.width.saturating_sub(4)));
    for (line, at) in lines.into_iter().zip(paint::lines(body)) {
        paint::left(buf, at, vec![scene.span(role, format!("  {line}"))]);
    }
}

/// Shows the age of a list that is stale, or so long that it is rarely polled.
fn aged<T>(scene: &Scene<'_>, list: &Reading<T>, kind: SourceKind) -> Vec<Span<'static>> {
    let row = scene.app.model.spec_of(kind);
    let is_stale = list.freshness(scene.at, row.fresh) == Freshness::Stale
        || list.age(scene.at) > Some(row.interval * 2);
    let is_rare = list.age(scene.at) > Some(kind.spec().interval * 2);
    // Snapshots include long lists less often than other data.
    let is_other = |age: Duration| scene.app.is_in_past() && age >= Duration::from_secs(6);
    let age = list
        .age(scene.at)
        .filter(|age| is_stale || is_rare || is_other(*age));
    let is_as_planned = !is_stale && !scene.app.is_in_past();
    let role = if is_as_planned {
        Role::Dim
    } else {
        Role::Unknown
    };
    let words = age.map(|age| {
        let age = format::short_age(age);
        if scene.app.is_in_past() {
            format!("  as they were {age} earlier")
        } else {
            format!("  listed {age} ago")
        }
    });
    words
        .map(|words| scene.span(role, words))
        .into_iter()
        .collect()
}

/// Draws a list that several sources fill; `gap` says what they lack.
fn draw_gathered<L: Listing>(buf: &mut Buffer, area: Rect, scene: &Scene<'_>, gap: Option<Gap>) {
    let state = scene.app.state_of(L::ID);
    let has_rows = !L::rows(scene.app, scene.at).is_empty();
    let note = gap
        .filter(|_| has_rows)
        .map(|gap| scene.span_raw(Role::Unknown, format!("  {gap}")));
    let body = titled::<L>(buf, area, scene, Vec::from_iter(note));
    match unanswered::<L>(scene) {
        Some((role, words)) => say(buf, body, scene, role, &words),
        None if !has_rows => say(buf, body, scene, Role::Dim, &format!("no {}", L::ID)),
        None if state.index().is_empty() => {
            say(buf, body, scene, Role::Dim, &none_left::<L>(scene, L::ID));
        }
        None => table::draw::<L>(buf, body, scene),
    }
}

/// Whether the rows of such a list are known. `gap` counts only while it has none.
fn gathered<L: Listing>(app: &App, gap: fn(&Model, Moment) -> Option<Gap>) -> Loaded {
    let at = app
        .model
        .sources
        .values()
        .map(|status| status.attempted_at)
        .max()
        .unwrap_or(Moment::ORIGIN);
    match gap(&app.model, at).filter(|_| L::rows(app, at).is_empty()) {
        None => Loaded::Rows,
        Some(Gap::Pending) => Loaded::NotYet,
        Some(gap) => Loaded::Failed(gap.to_string()),
    }
}

/// A row with the model, which knows who its client is.
#[derive(Debug)]
struct OfClient<'a, T> {
    row: &'a T,
    model: &'a Model,
}

impl<T> Clone for OfClient<'_, T> {
    fn clone(&self) -> Self {
        Self { ..*self }
    }
}

impl<T> std::ops::Deref for OfClient<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.row
    }
}

/// Adds the words in a row's columns to the text that a filter searches.
fn words_of<L: Listing>(row: &L::Row<'_>, text: &mut String) {
    for column in L::COLUMNS {
        if let Value::Text(word) = (column.value)(row) {
            text.extend([&*word, " "]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::ALL_PANES;
    use crate::keys::command::COMMANDS;
    use crate::state::focus::Pane;
    use crate::state::list::List;
    use crate::widgets::table;
    use rmqtop_runbooks::Runbook;
    use std::collections::BTreeSet;
    use strum::IntoEnumIterator;

    fn assert_unique<'a>(what: &str, names: impl Iterator<Item = &'a str>) {
        let mut seen = BTreeSet::new();
        for name in names {
            assert!(
                !name.is_empty() && seen.insert(name),
                "{what}: `{name}` twice"
            );
        }
    }

    #[test]
    fn no_two_panes_share_a_name_a_key_or_a_list() {
        let panes = || ALL_PANES.iter().map(|spec| &spec.pane);
        assert_unique("titles", panes().map(|pane| pane.title));
        let commands = panes().map(|pane| &pane.command);
        assert_unique(
            "names",
            commands.clone().chain(COMMANDS).map(|spec| spec.name),
        );
        // An action key may have a meaning for each kind of row.
        let all: Vec<_> = commands.chain(COMMANDS).collect();
        for (index, one) in all.iter().enumerate() {
            for other in all.iter().skip(index + 1) {
                if !one.command.excludes(other.command) {
                    assert_unique("chords", one.chords.iter().chain(other.chords).copied());
                }
            }
        }
        assert_unique("lists", panes().flat_map(Pane::lists).map(List::id));
    }

    #[test]
    fn every_pane_names_a_runbook_that_exists() {
        for runbook in ALL_PANES.iter().filter_map(|spec| spec.pane.runbook) {
            assert!(
                Runbook::iter().any(|known| known.spec().name == runbook),
                "{runbook}"
            );
        }
    }

    /// `shift` with a letter must not mean both a command and a column, nor two columns.
    #[test]
    fn column_ids_and_sort_letters_are_unique_in_each_list() {
        let taken: BTreeSet<&str> = COMMANDS
            .iter()
            .flat_map(|spec| spec.chords)
            .copied()
            .collect();
        for list in ALL_PANES.iter().flat_map(|spec| spec.pane.lists()) {
            let headings = list.headings();
            assert_unique(list.id(), headings.iter().map(|heading| heading.column));
            let mut letters = BTreeSet::new();
            for heading in headings
                .iter()
                .filter(|heading| heading.letter != table::NO_LETTER)
            {
                let letter = heading.letter;
                let chord = format!("shift-{}", letter.to_ascii_lowercase());
                assert!(
                    heading.title.contains(letter),
                    "{letter} in {}",
                    heading.title
                );
                assert!(!taken.contains(chord.as_str()), "{chord} is a command");
                assert!(letters.insert(letter), "{}: {letter} twice", list.id());
            }
        }
    }
}
