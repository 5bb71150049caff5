//! The table that draws every list. If the columns do not fit, the least important are dropped; numbers are never cut.
//! Only the rows on screen are requested.

mod fit;
mod margins;

pub(crate) use fit::Width;

use super::glyphs::Glyph;
use super::list::Listing;
use super::paint::{self, Focused};
use super::text;
use crate::details::navigation;
use crate::screen;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::list::Faults;
use crate::state::list::growth::Growth;
use crate::state::list::{Heading, ListChoice, Order, Sorting, Value};
use crate::theme::Role;
use fit::{fitting, is_uniform, wanted, widths};
use margins::Margins;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::IntoTree;
use std::collections::BTreeMap;

/// Empty columns between two columns.
const GAP: u16 = 2;
/// The column for the cursor.
const MARGIN: u16 = 2;
/// For a column whose letters all sort by other columns.
pub(crate) const NO_LETTER: char = '\0';

/// One column of a list.
pub struct Column<L: Listing> {
    /// Its name, which is unique among the columns of a list.
    pub id: &'static str,
    /// Its heading.
    pub title: &'static str,
    /// `shift` with this letter sorts by the column. The heading highlights the letter.
    pub letter: char,
    /// Its width.
    pub width: Width,
    /// The alignment of its cells.
    pub align: Align,
    /// If there is no room, the highest rank is dropped first; 0 is never dropped.
    pub drop_rank: u8,
    /// The sort key of its rows.
    pub value: for<'r, 'a> fn(&'r L::Row<'a>) -> Value<'r>,
    /// Its cell in a row.
    pub cell: fn(&L::Row<'_>, &Scene<'_>) -> Vec<Span<'static>>,
}

impl<L: Listing> Column<L> {
    /// A column of names that is never dropped.
    pub const fn new(
        id: &'static str,
        title: &'static str,
        letter: char,
        value: for<'r, 'a> fn(&'r L::Row<'a>) -> Value<'r>,
        cell: fn(&L::Row<'_>, &Scene<'_>) -> Vec<Span<'static>>,
    ) -> Self {
        Self {
            id,
            title,
            letter,
            width: Width::Names { min: 8, max: 40 },
            align: Align::Left,
            drop_rank: 0,
            value,
            cell,
        }
    }

    /// Makes the column as wide as its names, within these limits.
    #[must_use]
    pub const fn names(mut self, min: u16, max: u16) -> Self {
        self.width = Width::Names { min, max };
        self
    }

    /// Makes the column hold sentences, within these width limits.
    #[must_use]
    pub const fn sentence(mut self, min: u16, max: u16) -> Self {
        self.width = Width::Sentence { min, max };
        self
    }

    /// Makes the column hold sentences that take the rest of the line.
    #[must_use]
    pub const fn rest(mut self, min: u16, readable: u16) -> Self {
        self.width = Width::Rest { min, readable };
        self
    }

    /// Makes the column hold text of a fixed width.
    #[must_use]
    pub const fn words(mut self, width: u16) -> Self {
        self.width = Width::Fixed(width);
        self
    }

    /// Makes the column hold numbers of a fixed width.
    #[must_use]
    pub const fn figures(mut self, width: u16) -> Self {
        self.align = Align::Right;
        self.words(width)
    }

    /// Lets the column be dropped if there is no room, the highest rank first.
    #[must_use]
    pub const fn drops(mut self, rank: u8) -> Self {
        self.drop_rank = rank;
        self
    }

    /// The column as the screen state sees it. Names initially sort from A to Z, numbers from the
    /// largest down.
    pub(crate) fn heading(&self) -> Heading {
        Heading {
            column: self.id,
            title: self.title,
            letter: self.letter,
            order: match self.align {
                Align::Left => Order::Ascending,
                Align::Right => Order::Descending,
            },
        }
    }
}

impl<L: Listing> std::fmt::Debug for Column<L> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Column")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}

/// The alignment of a column's cells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Align {
    /// Names and words.
    Left,
    /// Numbers.
    Right,
}

/// The first row to show, so that the selected one is on screen with its neighbours.
pub(crate) fn first_shown(total: usize, selected: usize, height: usize) -> usize {
    selected
        .saturating_sub(height / 2)
        .min(total.saturating_sub(height))
}

/// The rows on screen of a list that fills its pane, by their position in the data. A few more on both
/// sides keep the result stable over several cursor steps.
pub(crate) fn around<L: Listing>(app: &App) -> impl Iterator<Item = usize> {
    const STEP: usize = 8;
    let (state, (width, height)) = (app.state_of(L::ID), app.size());
    let [_, pane, _] = screen::regions(Rect::new(0, 0, width, height));
    // Below the title and the headings.
    let height = usize::from(paint::below(pane, 2).height);
    let first = first_shown(state.in_view(), state.selected(), height) / STEP * STEP;
    state
        .index()
        .iter()
        .skip(first)
        .take(height + STEP - 1)
        .copied()
}

/// The text to show when the operator's filters, or the scope, hide all `things`.
pub(crate) fn none_left(things: &str, choice: &ListChoice) -> String {
    if !choice.filter.is_empty() {
        format!("no {things} match the filter")
    } else if choice.faults == Faults::Only {
        format!("no {things} with a fault")
    } else {
        format!("no {things} in this virtual host; :all shows all")
    }
}

/// Draws headings and the rows that fit; if those are not all, the line above the section shows
/// which ones they are.
pub(crate) fn draw<L: Listing>(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let state = scene.app.state_of(L::ID);
    let (total, selected) = (state.index().len(), state.selected());
    let body = paint::below(area, 1);
    let height = usize::from(body.height);
    let first = first_shown(state.in_view(), selected, height);
    let rows = L::rows(scene.app, scene.at);
    let on_screen = state.index().iter().skip(first).take(height);
    let shown: Vec<&L::Row<'_>> = on_screen
        .filter_map(|row| Some(L::latest(rows.get(*row)?, scene)))
        .collect();
    let (area, margins) = Margins::take::<L>(area, &shown, scene);
    let (columns, widths) = lay_out_columns::<L>(&rows, &shown, area.width, scene);
    if focus::<L>(scene) == Focused::Yes {
        note_dropped_columns(&columns, scene);
    }
    let places = places(&widths, area);
    let end = places.last().map_or(area.x, |last| last.right());
    let (y, top) = (area.y, paint::line(body, 0));
    margins.heading(buf, Rect { y, ..top }, end, scene);
    for (column, at) in columns.iter().zip(&places) {
        heading(buf, *at, scene, column, state.choice.sorting);
    }
    for ((row, at), number) in shown.iter().zip(paint::lines(body)).zip(first..) {
        scene.place(at, L::ID, number);
        if number == selected {
            paint::select(buf, at, scene, focus::<L>(scene));
        }
        mark::<L>(buf, at, scene, row);
        for (column, place) in columns.iter().zip(&places) {
            cell(buf, Rect { y: at.y, ..*place }, scene, column, row);
        }
        margins.row(buf, at, end, scene, &L::subject(row));
    }
    if total == 0 && !rows.is_empty() {
        let words = none_left("rows", &state.choice);
        let words = vec![scene.span(Role::Dim, format!("  {words}"))];
        paint::left(buf, top, words);
    }
    if total > height && height > 0 {
        let words = format!(" {}-{} of {total}", first + 1, first + shown.len());
        let width = body.width;
        position(buf, Rect { width, ..area }, scene, words);
    }
}

/// The columns that fit into `width`, and their widths.
fn lay_out_columns<'a, L: Listing>(
    rows: &[L::Row<'a>],
    shown: &[&L::Row<'a>],
    width: u16,
    scene: &Scene<'_>,
) -> (Vec<&'static Column<L>>, Vec<u16>) {
    let mut wanted_widths = Vec::new();
    for column in chosen::<L>(scene) {
        wanted_widths.push((column, wanted(column, shown, scene)));
    }
    let drop_first = uniform::<L>(rows, shown, scene);
    let never_drop = telling_apart::<L>(rows, shown);
    let state = scene.app.state_of(L::ID);
    let kept = fitting(wanted_widths, width, state, &drop_first, never_drop);
    let columns = kept.iter().map(|(column, _)| *column).collect();
    (columns, widths(&kept, width))
}

/// Tells the rest of the screen which columns of the focused list are not drawn.
fn note_dropped_columns<L: Listing>(drawn: &[&Column<L>], scene: &Scene<'_>) {
    let ids = L::COLUMNS.iter().map(|column| column.id);
    let dropped = ids.filter(|id| drawn.iter().all(|column| column.id != *id));
    scene.crowded_out.replace(dropped.collect());
}

/// The columns that tell no rows apart. Of a long list, only the rows on screen and a sample are compared.
fn uniform<'a, L: Listing>(
    rows: &[L::Row<'a>],
    shown: &[&L::Row<'a>],
    scene: &Scene<'_>,
) -> Vec<&'static str> {
    const SAMPLE: usize = 64;
    // The next row of a log may come from anywhere.
    let is_comparable = rows.len() > 1 && L::GROWTH == Growth::Anywhere;
    let compared = || {
        shown
            .iter()
            .copied()
            .chain(rows.iter().step_by(rows.len() / SAMPLE + 1))
    };
    let columns = L::COLUMNS
        .iter()
        .filter(|column| column.drop_rank > 0 && is_comparable);
    columns
        .filter(|column| is_uniform(column, compared(), scene))
        .map(|column| column.id)
        .collect()
}

/// The column without which a name on screen could be taken for another row's: its virtual host, or an application's
/// user. Of a long list, only the rows on screen and a sample are compared.
fn telling_apart<'a, L: Listing>(
    rows: &[L::Row<'a>],
    shown: &[&L::Row<'a>],
) -> Option<&'static str> {
    const SAMPLE: usize = 2000;
    let find = |ids: &[&str]| {
        ids.iter()
            .find_map(|id| L::COLUMNS.iter().find(|column| column.id == *id))
    };
    let (name, scope) = if L::ID == navigation::APPLICATIONS {
        (find(&["application"])?, find(&["user"])?)
    } else {
        (
            find(&[
                "queue",
                "stream",
                "exchange",
                "destination",
                "policy",
                "shovel",
            ])?,
            find(&["vhost"])?,
        )
    };
    let scopes: BTreeMap<_, _> = shown
        .iter()
        .map(|row| ((name.value)(row), (scope.value)(row)))
        .into_map();
    let mut compared = shown
        .iter()
        .copied()
        .chain(rows.iter().step_by(rows.len() / SAMPLE + 1));
    compared
        .any(|row| {
            scopes
                .get(&(name.value)(row))
                .is_some_and(|own| *own != (scope.value)(row))
        })
        .then_some(scope.id)
}

/// Shows on the rule above the table which rows are on screen.
fn position(buf: &mut Buffer, area: Rect, scene: &Scene<'_>, words: String) {
    let rule = Rect {
        y: area.y.saturating_sub(1),
        height: 1,
        ..area
    };
    let mut words = vec![scene.span(Role::Dim, words)];
    // Without the position, a list may seem to begin here. So a long title ends early.
    let from = rule.right().saturating_sub(paint::spans_width(&words));
    let is_rule = |cell: &Cell| cell.symbol() == scene.theme.sign(Glyph::Rule);
    if !buf.cell((from, rule.y)).is_some_and(is_rule) {
        words.insert(0, scene.sign(Role::Dim, Glyph::Ellipsis));
    }
    paint::right(buf, rule, words);
}

/// Shows beside a row that it is marked.
pub(crate) fn mark<L: Listing>(buf: &mut Buffer, at: Rect, scene: &Scene<'_>, row: &L::Row<'_>) {
    let state = scene.app.state_of(L::ID);
    if !state.marked.is_empty() && state.marked.contains(&L::subject(row)) {
        let beside = Rect {
            x: at.x + MARGIN - 1,
            width: 1,
            ..at
        };
        paint::left(
            buf,
            beside.intersection(at),
            vec![scene.sign(Role::Accent, Glyph::Marked)],
        );
    }
}

/// Whether this list receives the keys.
pub(crate) fn focus<L: Listing>(scene: &Scene<'_>) -> Focused {
    Focused::on(L::ID, scene.app.list().id())
}

/// The positions of columns with these widths in the first line of `area`.
fn places(widths: &[u16], area: Rect) -> Vec<Rect> {
    let mut x = area.x + MARGIN;
    let place = |width: &u16| {
        let place = Rect {
            x,
            width: (*width).min(area.right().saturating_sub(x)),
            ..paint::line(area, 0)
        };
        x = x.saturating_add(width + GAP);
        place
    };
    widths.iter().map(place).collect()
}

/// A heading: the letter that sorts by it stands out, and an arrow marks the sorted column.
fn heading<L: Listing>(
    buf: &mut Buffer,
    at: Rect,
    scene: &Scene<'_>,
    column: &Column<L>,
    sorting: Option<Sorting>,
) {
    let sorted = sorting.filter(|sorting| sorting.column == column.id);
    let role = if sorted.is_some() {
        Role::Accent
    } else {
        Role::Dim
    };
    let title = match column.title.split_once(column.letter) {
        Some((before, after)) => vec![
            scene.span(role, before),
            scene.span(Role::Text, column.letter.to_string()),
            scene.span(role, after),
        ],
        None => vec![scene.span(role, column.title)],
    };
    let end = match column.align {
        Align::Left => paint::left(buf, at, title),
        Align::Right => {
            paint::right(buf, at, title);
            at.right()
        }
    };
    // In the gap before the next column, so that nothing moves.
    let arrow = match sorted.map(|sorting| sorting.order) {
        Some(Order::Ascending) => Glyph::Ascending,
        Some(Order::Descending) => Glyph::Descending,
        None => return,
    };
    let after = Rect {
        x: end,
        width: 1,
        ..at
    };
    let arrow = vec![scene.sign(Role::Accent, arrow)];
    paint::left(buf, after.intersection(buf.area), arrow);
}

/// Writes one cell.
fn cell<L: Listing>(
    buf: &mut Buffer,
    at: Rect,
    scene: &Scene<'_>,
    column: &Column<L>,
    row: &L::Row<'_>,
) {
    let mut spans = margins::cell(column, row, scene);
    if matches!(column.width, Width::Sentence { .. } | Width::Rest { .. }) {
        paint::fitted(buf, at, scene, spans);
        return;
    }
    if let (Width::Names { .. }, Some(name)) = (column.width, spans.first_mut()) {
        let mark = scene.theme.sign(Glyph::Ellipsis);
        *name = Span::styled(
            text::cut_middle(&name.content, usize::from(at.width), mark),
            name.style,
        );
    }
    match column.align {
        Align::Left => {
            paint::left(buf, at, spans);
        }
        Align::Right => paint::right(buf, at, spans),
    }
}

/// The columns that are not hidden, in the operator's order.
fn chosen<L: Listing>(scene: &Scene<'_>) -> Vec<&'static Column<L>> {
    let state = scene.app.state_of(L::ID);
    let all = L::COLUMNS.iter();
    let columns = all.filter(|column| !state.columns.is_hidden(column.id));
    let columns = columns.filter(|column| !L::lacks(scene.app, column.id));
    // A family shows in the names themselves.
    let columns = columns.filter(|column| {
        column.id != "family" || state.choice.uses(&[column.heading()]).contains(&column.id)
    });
    state
        .columns
        .in_order(columns.collect(), |column| column.id)
}

#[cfg(test)]
mod tests {
    use super::first_shown;

    #[test]
    fn the_selected_row_is_always_on_screen() {
        for total in [0usize, 1, 5, 100_000] {
            for height in [1usize, 3, 40] {
                for selected in [0, total / 2, total.saturating_sub(1)] {
                    let first = first_shown(total, selected, height);
                    assert!(first <= selected && selected < first + height.max(1));
                    assert!(first == 0 || first + height <= total);
                }
            }
        }
    }
}
