//! Owns which rows of a list are shown, in which order, and where the cursor is. All of this is an
//! index over the rows, rebuilt only if data, filter or sorting changed; keys and frames just read
//! it. Only its pane knows what a row looks like.

mod column_choice;
mod filter;
pub(crate) mod growth;
mod sorting;

pub(crate) use column_choice::Columns;
pub use filter::Filter;
pub(crate) use sorting::{Order, Sorting};

use super::App;
use filter::kept;
use growth::Growth;
use jiff::Timestamp;
use rmqtop_model::VhostName;
use rmqtop_model::{Moment, Reading, SourceKind, Subject};
use sorting::sort;
use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

/// A selectable list as the screen state sees it.
pub trait List: fmt::Debug + Sync {
    /// Its name, which is unique among lists.
    fn id(&self) -> &'static str;
    /// Changes whenever its rows may have changed.
    fn generation(&self, app: &App) -> u64;
    /// Whether the rows are known yet: before the first answer, no rows does not mean an empty list.
    fn loaded(&self, app: &App) -> Loaded;
    /// The sources that are polled only while this list is on screen.
    fn asks(&self, app: &App) -> &'static [SourceKind];
    /// The list's subject, if it is polled only while the list is on screen.
    fn about(&self, app: &App) -> Option<Subject>;
    /// The pane that `enter` opens from a row's details, showing the related items.
    fn leads_to(&self) -> Option<&'static str>;
    /// Where new rows appear.
    fn growth(&self) -> Growth;
    /// The columns by which it can be sorted, from left to right.
    fn headings(&self) -> Vec<Heading>;
    /// Its rows, in the order of the data.
    fn open<'a>(&self, app: &'a App, at: Moment) -> Box<dyn Rows + 'a>;
    /// What can be opened from the details of `thing`, in their order.
    fn links(&self, _app: &App, _thing: &Subject, _now: Moment) -> Vec<Subject> {
        Vec::new()
    }
    /// Whether this cluster has nothing for that column.
    fn lacks(&self, _app: &App, _column: &str) -> bool {
        false
    }
    /// Whether its order is the news, so that the view stays at its top.
    fn is_ranking(&self) -> bool {
        false
    }
}

/// Whether the rows of a list are known: before the first answer, an empty list proves nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Loaded {
    /// The rows are known.
    Rows,
    /// There is no answer yet.
    NotYet,
    /// The source has never answered, for this reason.
    Failed(String),
}

impl Loaded {
    /// Derives the state from the list's reading.
    pub fn by<T>(list: &Reading<T>) -> Self {
        match (list.last(), list.failure()) {
            (Some(_), _) => Self::Rows,
            (None, Some(failure)) => Self::Failed(failure.to_string()),
            (None, None) => Self::NotYet,
        }
    }
}

/// The rows of a list, by their position in the data.
pub trait Rows {
    /// The number of rows.
    fn count(&self) -> usize;
    /// The subject of a row.
    fn subject(&self, row: usize) -> Option<Subject>;
    /// The depth of a row in a tree; 0 in flat lists.
    fn depth(&self, row: usize) -> usize;
    /// Whether a row is shown when only faults are shown.
    fn health(&self, row: usize) -> Health;
    /// Adds the text that a filter searches.
    fn text(&self, row: usize, text: &mut String);
    /// The sort keys of the rows in this column.
    fn values(&self, column: &str) -> Vec<Value<'_>>;
    /// The values of a row, in the order of the columns.
    fn cells(&self, row: usize) -> Vec<Value<'_>>;
    /// The virtual host of a row, if the list has a column for that.
    fn vhost(&self, _row: usize) -> Option<Cow<'_, str>> {
        None
    }
    /// Whether a row is shown while the console is confined to one virtual host.
    fn is_in_scope(&self, _row: usize) -> bool {
        true
    }
    /// Whether each row passes this filter, or why it is invalid; `None` unless the list has its own kind of filter.
    fn matching(&self, _filter: &str, _at: Moment) -> Option<Result<Vec<bool>, String>> {
        None
    }
}

/// Whether a row is shown when only faults are shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    /// The row is healthy.
    Well,
    /// The row has a fault, or its state is unknown.
    Fault,
}

impl Health {
    /// Converts an "is healthy" flag; `None` means unknown.
    pub fn of(well: impl Into<Option<bool>>) -> Self {
        match well.into() {
            Some(true) => Self::Well,
            Some(false) | None => Self::Fault,
        }
    }
}

/// A sort key. Unknown values come last in both orders.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Value<'r> {
    /// A number.
    Number(u64),
    /// A number that may be negative.
    Signed(i64),
    /// A rate or another measurement.
    Rate(Rate),
    /// A name or another text.
    Text(Cow<'r, str>),
    /// A word with its sort rank.
    Ranked(u8, &'static str),
    /// A point in time. It is saved in UTC, and searched in the operator's time zone.
    Time(Timestamp),
    /// Not known.
    #[default]
    Unknown,
}

impl<'r> Value<'r> {
    /// A name or another text.
    pub fn text(text: impl Into<Cow<'r, str>>) -> Self {
        Self::Text(text.into())
    }
}

impl<'r> From<Option<&'r str>> for Value<'r> {
    fn from(word: Option<&'r str>) -> Self {
        word.map_or(Self::Unknown, Self::text)
    }
}

impl From<Option<String>> for Value<'_> {
    fn from(word: Option<String>) -> Self {
        word.map_or(Self::Unknown, Self::text)
    }
}

impl From<Option<Duration>> for Value<'_> {
    fn from(span: Option<Duration>) -> Self {
        let ms = span.and_then(|span| u64::try_from(span.as_millis()).ok());
        ms.into()
    }
}

impl From<Option<f64>> for Value<'_> {
    fn from(rate: Option<f64>) -> Self {
        rate.map_or(Self::Unknown, |rate| Self::Rate(Rate(rate)))
    }
}

/// A measurement. It is sortable and never `NaN`.
#[derive(Debug, Clone, Copy)]
pub struct Rate(pub f64);

impl Ord for Rate {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.total_cmp(&other.0)
    }
}

impl PartialOrd for Rate {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Rate {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Rate {}

impl From<Option<u64>> for Value<'_> {
    fn from(figure: Option<u64>) -> Self {
        figure.map_or(Self::Unknown, Self::Number)
    }
}

/// A column by which a list can be sorted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Heading {
    /// The column's id.
    pub column: &'static str,
    /// Its heading.
    pub title: &'static str,
    /// `shift` with this letter sorts by the column.
    pub letter: char,
    /// The initial sort direction.
    pub order: Order,
}

impl Heading {
    /// Whether `name` is its id or its title, ignoring case.
    pub fn is_called(&self, name: &str) -> bool {
        self.column.eq_ignore_ascii_case(name) || self.title.eq_ignore_ascii_case(name)
    }

    /// Whether `shift` with this letter sorts by the column.
    pub(crate) fn has_letter(&self, letter: Option<char>) -> bool {
        letter == Some(self.letter)
    }

    /// The sorting when this column is first chosen.
    pub fn sorting(&self) -> Sorting {
        Sorting {
            column: self.column,
            order: self.order,
        }
    }
}

/// Whether a list hides rows without a fault.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Faults {
    /// Everything is shown.
    #[default]
    Off,
    /// Only rows with a fault are shown.
    Only,
}

/// The operator's choice of what a list shows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ListChoice {
    /// The filter as typed; empty matches every row.
    pub filter: String,
    /// Whether only rows with a fault are shown.
    pub faults: Faults,
    /// The sort order; `None` keeps the order of the data.
    pub sorting: Option<Sorting>,
}

impl ListChoice {
    /// The one of these columns that the filter searches; `None` if it searches whole rows.
    pub fn searched(&self, headings: &[Heading]) -> Option<&'static str> {
        filter::split(&self.filter, headings).0
    }

    /// The columns whose values the sorting and the filter need.
    pub fn uses(&self, headings: &[Heading]) -> Vec<&'static str> {
        let sorted = self.sorting.map(|it| it.column);
        sorted.into_iter().chain(self.searched(headings)).collect()
    }
}

/// The state of one list.
#[derive(Debug, Clone, Default)]
pub struct ListState {
    /// The operator's choice.
    pub choice: ListChoice,
    /// The operator's choice of columns.
    pub columns: Columns,
    /// Whether the operator has seen the hint of its pane.
    pub(super) is_introduced: bool,
    /// Whether the sorting comes from an earlier session.
    pub(crate) is_sorting_recalled: bool,
    /// The things that the operator marked.
    pub marked: BTreeSet<Subject>,
    /// How many marked things are not among the visible rows.
    hidden_marks: usize,
    /// The selected thing, with its position in the data; `None` for the first row.
    cursor: Option<(Subject, usize)>,
    /// The selection's last position in the index, in case the selected thing disappears.
    place: usize,
    /// The rows that are shown, in order.
    index: Vec<usize>,
    /// The number of rows that the view is laid out for.
    in_view: usize,
    /// The generation and the choice for which the index was built.
    made_for: Option<(u64, ListChoice)>,
    /// Why the filter is invalid; an invalid filter hides nothing.
    fault: Option<String>,
}

impl ListState {
    /// The state of a list that was never shown.
    pub(crate) const NEW: Self = Self {
        choice: ListChoice {
            filter: String::new(),
            faults: Faults::Off,
            sorting: None,
        },
        columns: Columns::USUAL,
        is_introduced: false,
        is_sorting_recalled: false,
        marked: BTreeSet::new(),
        hidden_marks: 0,
        cursor: None,
        place: 0,
        index: Vec::new(),
        in_view: 0,
        made_for: None,
        fault: None,
    };

    /// The rows that are shown, in order, by their position in the data.
    pub fn index(&self) -> &[usize] {
        &self.index
    }

    /// The selected position in the index: where the selected thing is, or where it last was.
    pub fn selected(&self) -> usize {
        self.place.min(self.index.len().saturating_sub(1))
    }

    /// How many marked things are not among the visible rows.
    pub fn hidden_marks(&self) -> usize {
        self.hidden_marks.min(self.marked.len())
    }

    /// Why the filter is invalid; an invalid filter hides nothing.
    pub fn fault(&self) -> Option<&str> {
        self.fault.as_deref()
    }

    /// The selected thing.
    pub(crate) fn subject(&self, rows: &dyn Rows) -> Option<Subject> {
        rows.subject(*self.index.get(self.selected())?)
    }

    /// The virtual host of the selected row.
    pub(crate) fn vhost(&self, rows: &dyn Rows) -> Option<VhostName> {
        Some(VhostName::new(
            &rows.vhost(*self.index.get(self.selected())?)?,
        ))
    }

    /// Moves the cursor to this entry of the index.
    pub(crate) fn select(&mut self, place: usize, rows: &dyn Rows) {
        self.place = place;
        self.in_view = self.in_view.max(place + 1);
        let row = self.index.get(place).copied();
        self.cursor = row.and_then(|row| Some((rows.subject(row)?, row)));
    }

    /// Moves the cursor to `subject`, as soon as that is listed.
    pub(crate) fn await_row(&mut self, subject: Subject) {
        self.cursor = Some((subject, 0));
        self.forget_index();
    }

    /// Sorts by this column, or reverses the direction if the list is already sorted by it.
    pub(crate) fn sort(&mut self, heading: Heading) {
        let now = self.choice.sorting;
        let again = now.filter(|sorting| sorting.column == heading.column);
        let sorting = again.map_or(heading.sorting(), Sorting::reversed);
        self.choice.sorting = Some(sorting);
        self.is_sorting_recalled = false;
        if self.selected() == 0 {
            // Whoever sorts from the top wants to see the new top.
            self.cursor = None;
        }
    }

    /// Forces the index to be rebuilt, because the rows have changed.
    pub(super) fn forget_index(&mut self) {
        self.made_for = None;
    }

    /// Whoever types a queue's whole name means that queue.
    fn select_exact_match(&mut self, rows: &dyn Rows) {
        const SEARCHED: usize = 1000;
        let is_exact = |row: &usize| matches!(rows.subject(*row), Some(Subject::Queue { name, .. }) if name.0.raw() == self.choice.filter);
        if !self.index.get(self.selected()).is_some_and(is_exact)
            && let Some(place) = self.index.iter().take(SEARCHED).position(is_exact)
        {
            self.select(place, rows);
        }
    }

    /// Rebuilds the index, unless it was built for exactly this state of the data.
    pub(crate) fn refresh(&mut self, list: &dyn List, app: &App, at: Moment) {
        let generation = list.generation(app);
        if matches!(&self.made_for, Some((made, choice)) if *made == generation && *choice == self.choice)
        {
            return;
        }
        let before = self.before();
        let rows = list.open(app, at);
        (self.index, self.fault) = kept(list, &*rows, &self.choice, &app.setup.zone, at);
        if app.scope.is_some() {
            self.index.retain(|row| rows.is_in_scope(*row));
        }
        if let Some(sorting) = self.choice.sorting {
            sort(&mut self.index, rows.values(sorting.column), sorting.order);
        }
        self.follow(&*rows);
        if list.is_ranking() && app.modals.is_empty() {
            self.keep_top(before, app.page());
        }
        if self
            .made_for
            .as_ref()
            .is_some_and(|(_, choice)| choice.filter != self.choice.filter)
        {
            if self
                .cursor
                .as_ref()
                .is_some_and(|(subject, _)| self.subject(&*rows).as_ref() != Some(subject))
            {
                // The filter has hidden the selected row.
                self.place = 0;
            }
            self.select_exact_match(&*rows);
        }
        self.hidden_marks = if self.marked.is_empty() {
            0
        } else {
            let shown = self.index.iter().filter_map(|row| rows.subject(*row));
            let shown = shown.filter(|subject| self.marked.contains(subject));
            self.marked.len().saturating_sub(shown.count())
        };
        self.grow(list.growth(), before, &*rows);
        self.made_for = Some((generation, self.choice.clone()));
    }

    /// Finds the selected thing again. Because rows come and go, the search starts at its last
    /// position.
    fn follow(&mut self, rows: &dyn Rows) {
        let Some((subject, row)) = &mut self.cursor else {
            return;
        };
        let is_it = |row: &usize| rows.subject(*row).as_ref() == Some(subject);
        let from = (*row).min(rows.count().saturating_sub(1));
        let around = |away: usize| [from.checked_sub(away), from.checked_add(away)];
        let found =
            (0..rows.count()).find_map(|away| around(away).into_iter().flatten().find(is_it));
        if let Some(found) = found {
            *row = found;
            let place = self.index.iter().position(|row| *row == found);
            self.place = place.unwrap_or(self.place);
        }
    }
}
