//! Owns the description of a list: its rows, its columns, and the subject of each row. `state`
//! filters, sorts and selects by this description; `table` and the panes draw by it.

use super::table::Column;
use crate::details;
use crate::panes::channels;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::list::growth::Growth;
use crate::state::list::{Heading, Health, List, Loaded, Rows, Value};
use rmqtop_model::{Moment, SourceKind, Subject};
use std::borrow::Cow;
use std::fmt;

/// A list of a pane. Everything that the console does with its rows is based on this.
pub trait Listing: fmt::Debug + Sync + Sized + 'static {
    /// A row, borrowed from the state while that is being read.
    type Row<'a>: Clone + 'a;

    /// Its name, which is unique among lists.
    const ID: &'static str;
    /// The sources that are polled only while this list is on screen.
    const ASKS: &'static [SourceKind] = &[];
    /// The pane that `enter` opens from a row's details, showing the related items.
    const LEADS_TO: Option<&'static str> = None;
    /// Whether it shows all its rows even while the console is confined to one virtual host.
    const IGNORES_SCOPE: bool = false;
    /// Where new rows appear.
    const GROWTH: Growth = Growth::Anywhere;
    /// Its columns, from left to right; none if the pane draws its rows itself.
    const COLUMNS: &'static [Column<Self>] = &[];

    /// Its rows. If there may be many, they are borrowed from their place in the model.
    fn rows(app: &App, at: Moment) -> Cow<'_, [Self::Row<'_>]>;

    /// The subject of a row: the selection follows this, not the row.
    fn subject(row: &Self::Row<'_>) -> Subject;

    /// Whether a row is shown when only faults are shown.
    fn health(row: &Self::Row<'_>) -> Health;

    /// Whether a source has delivered the rows. Rows that the console itself keeps are always known.
    fn loaded(_app: &App) -> Loaded {
        Loaded::Rows
    }

    /// Adds the text that a filter searches.
    fn text(row: &Self::Row<'_>, text: &mut String);

    /// The sources to poll now because this list is on screen.
    fn asks(_app: &App) -> &'static [SourceKind] {
        Self::ASKS
    }

    /// The row to draw: the few rows on screen may have newer data.
    fn latest<'r, 'a>(row: &'r Self::Row<'a>, _scene: &Scene<'r>) -> &'r Self::Row<'a> {
        row
    }

    /// Whether a column is about a part that this cluster does not have; the console leaves it out.
    fn lacks(_app: &App, _column: &str) -> bool {
        false
    }

    /// Whether it stays below the others when the list is sorted by a figure.
    fn is_remainder(_row: &Self::Row<'_>) -> bool {
        false
    }

    /// See `List::is_ranking`.
    fn ranks() -> bool {
        false
    }

    /// See `Rows::matching`.
    fn matching(
        _rows: &[Self::Row<'_>],
        _filter: &str,
        _at: Moment,
    ) -> Option<Result<Vec<bool>, String>> {
        None
    }

    /// The depth of a row in a tree.
    fn depth(_row: &Self::Row<'_>) -> usize {
        0
    }

    /// The list's subject, if it is polled only while the list is on screen.
    fn about(_app: &App) -> Option<Subject> {
        None
    }

    /// Changes whenever the rows may have changed. For long lists, this is the generation of their
    /// own reading.
    fn generation(app: &App) -> u64 {
        app.generation()
    }
}

/// The visible rows in order, and the position of the selected one. For short lists.
pub(crate) fn shown<'a, L: Listing>(scene: &Scene<'a>) -> (Vec<L::Row<'a>>, usize) {
    let state = scene.app.state_of(L::ID);
    let rows = L::rows(scene.app, scene.at);
    let index = state.index().iter();
    let shown = index.filter_map(|row| rows.get(*row).cloned()).collect();
    (shown, state.selected())
}

struct Opened<'a, L: Listing>(Cow<'a, [L::Row<'a>]>, &'a App);

impl<L: Listing> List for L {
    fn id(&self) -> &'static str {
        L::ID
    }

    fn generation(&self, app: &App) -> u64 {
        <L as Listing>::generation(app) + app.flag_generation()
    }

    fn loaded(&self, app: &App) -> Loaded {
        <L as Listing>::loaded(app)
    }

    fn asks(&self, app: &App) -> &'static [SourceKind] {
        <L as Listing>::asks(app)
    }

    fn about(&self, app: &App) -> Option<Subject> {
        <L as Listing>::about(app)
    }

    fn leads_to(&self) -> Option<&'static str> {
        L::LEADS_TO
    }

    fn growth(&self) -> Growth {
        L::GROWTH
    }

    fn lacks(&self, app: &App, column: &str) -> bool {
        <L as Listing>::lacks(app, column)
    }

    fn is_ranking(&self) -> bool {
        L::ranks()
    }

    fn headings(&self) -> Vec<Heading> {
        L::COLUMNS.iter().map(Column::heading).collect()
    }

    fn open<'a>(&self, app: &'a App, at: Moment) -> Box<dyn Rows + 'a> {
        Box::new(Opened::<'a, L>(L::rows(app, at), app))
    }

    fn links(&self, app: &App, thing: &Subject, now: Moment) -> Vec<Subject> {
        details::links(app, thing, now)
    }
}

impl<L: Listing> Rows for Opened<'_, L> {
    fn count(&self) -> usize {
        self.0.len()
    }

    fn subject(&self, row: usize) -> Option<Subject> {
        self.0.get(row).map(L::subject)
    }

    fn depth(&self, row: usize) -> usize {
        self.0.get(row).map_or(0, L::depth)
    }

    fn health(&self, row: usize) -> Health {
        let is_flagged = |row| self.1.has_flags() && self.1.flag(&L::subject(row)).is_some();
        match self.0.get(row) {
            Some(row) if is_flagged(row) => Health::Fault,
            row => row.map_or(Health::Well, L::health),
        }
    }

    fn text(&self, row: usize, text: &mut String) {
        if let Some(row) = self.0.get(row) {
            L::text(row, text);
            // What the screen shows beside the row's own words.
            let (app, thing) = (self.1, L::subject(row));
            if let Some(flag) = app.flag(&thing) {
                text.extend([" ", flag.word]);
            }
            if let Some(client) = channels::application(app, &thing) {
                text.extend([
                    " ",
                    client.name.as_str(),
                    " ",
                    &client.address().unwrap_or_default(),
                ]);
            }
        }
    }

    fn values(&self, column: &str) -> Vec<Value<'_>> {
        let column = L::COLUMNS.iter().find(|it| it.id == column);
        let value = column.map(|column| column.value);
        value.map_or_else(Vec::new, |value| {
            self.0
                .iter()
                .map(|row| match value(row) {
                    Value::Number(_) | Value::Rate(_) if L::is_remainder(row) => Value::Unknown,
                    own @ (Value::Number(_)
                    | Value::Rate(_)
                    | Value::Signed(_)
                    | Value::Text(_)
                    | Value::Ranked(..)
                    | Value::Time(_)
                    | Value::Unknown) => own,
                })
                .collect()
        })
    }

    fn vhost(&self, row: usize) -> Option<Cow<'_, str>> {
        let column = L::COLUMNS.iter().find(|column| column.id == "vhost")?;
        if let Value::Text(name) = (column.value)(self.0.get(row)?) {
            Some(name)
        } else {
            None
        }
    }

    fn is_in_scope(&self, row: usize) -> bool {
        let app = self.1;
        let Some(scope) = app.scope.as_ref().filter(|_| !L::IGNORES_SCOPE) else {
            return true;
        };
        match self.vhost(row) {
            Some(name) => name == scope.0.raw() || name == scope.0.as_str(),
            None => self
                .subject(row)
                .is_none_or(|thing| app.is_in_scope(&thing)),
        }
    }

    fn matching(&self, filter: &str, at: Moment) -> Option<Result<Vec<bool>, String>> {
        L::matching(&self.0, filter, at)
    }

    fn cells(&self, row: usize) -> Vec<Value<'_>> {
        let cells = |row| {
            L::COLUMNS
                .iter()
                .map(|column| (column.value)(row))
                .collect()
        };
        self.0.get(row).map_or_else(Vec::new, cells)
    }
}
