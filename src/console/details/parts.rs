//! Owns what details are made of, which parts a filter leaves, and how sections share the width. A part is
//! kept or left out whole, so that a word is found even where its line continues on the next row.

use crate::dialogs::view::Lines;
use crate::screen::scene::Scene;
use crate::state::list::Filter;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::paint;
use ratatui::text::Span;
use rmqtop_model::{Ordered, Subject};

/// Empty columns between two columns of sections.
pub(super) const GAP: u16 = 3;

/// A piece of the details.
#[derive(Debug)]
pub(super) enum DetailPart {
    /// The start of a section.
    Heading(String),
    /// One row.
    Line(Vec<Span<'static>>),
    /// A row that opens a thing. Its first span is the indent.
    Link(Subject, Vec<Span<'static>>),
    /// A text, and the rows that it takes.
    Wrapped(String, Lines),
    /// Rows that say what is missing; every filter leaves them.
    Caveat(Lines),
    /// The sections from here on stand in this many columns of this width.
    Spread(u16, u16),
}

/// Rows, with the things that they open.
#[derive(Debug, Clone, Default)]
pub(super) struct DetailSheet {
    pub(super) lines: Lines,
    /// Each thing once, with its row.
    pub(super) links: Vec<(Subject, usize)>,
}

impl DetailSheet {
    /// Adds a section below, after an empty row.
    fn append(&mut self, section: Self) {
        self.lines
            .extend((!self.lines.is_empty() && !section.lines.is_empty()).then(Vec::new));
        let top = self.lines.len();
        self.links.extend(
            section
                .links
                .into_iter()
                .map(|(thing, row)| (thing, row + top)),
        );
        self.lines.extend(section.lines);
    }
}

/// The rows of the parts that pass `filter`, each below the heading of its section. A filter that finds a
/// heading keeps its whole section.
pub(super) fn sheet(
    parts: Vec<DetailPart>,
    filter: Option<&Filter>,
    selected: Option<&Subject>,
    scene: &Scene<'_>,
) -> DetailSheet {
    let passes = |text: &str| filter.is_none_or(|it| it.passes(&mut text.trim().to_owned()));
    let has = |row: &[Span<'_>]| passes(&row.iter().map(|span| &*span.content).collect::<String>());
    let (mut sections, mut heading, mut spread) = (vec![DetailSheet::default()], None, None);
    let (mut is_whole, mut is_found) = (filter.is_none(), filter.is_none());
    let mut linked: Vec<Subject> = Vec::new();
    for part in parts {
        let is_caveat = matches!(part, DetailPart::Caveat(_));
        let (is_kept, mut rows, link) = match part {
            DetailPart::Spread(columns, width) => {
                spread = Some((sections.len(), columns, width));
                continue;
            }
            DetailPart::Heading(words) => {
                is_whole = passes(&words) && !filter.is_some_and(Filter::is_inverse);
                heading = Some(words);
                (is_whole, Lines::new(), None)
            }
            DetailPart::Line(row) => (is_whole || has(&row), vec![row], None),
            DetailPart::Link(thing, row) => (is_whole || has(&row), vec![row], Some(thing)),
            DetailPart::Wrapped(text, rows) => (is_whole || passes(&text), rows, None),
            DetailPart::Caveat(rows) => (false, rows, None),
        };
        is_found |= is_kept;
        if !is_kept && !is_caveat {
            continue;
        }
        sections.extend(heading.take().map(|words| DetailSheet {
            lines: vec![vec![Span::styled(words, scene.bold(Role::Title))]],
            links: Vec::new(),
        }));
        let Some(section) = sections.last_mut() else {
            continue;
        };
        if let Some(thing) = link.filter(|thing| !linked.contains(thing)) {
            rows.iter_mut()
                .filter(|_| Some(&thing) == selected)
                .for_each(|row| select(row, scene));
            section.links.push((thing.clone(), section.lines.len()));
            linked.push(thing);
        }
        section.lines.extend(rows);
    }
    let mut sheet = arranged(sections, spread, scene);
    if !is_found {
        sheet.lines.insert(
            0,
            vec![scene.span(Role::Dim, "  no line matches the filter")],
        );
    }
    sheet
        .links
        .order_by_key(|(thing, _)| linked.iter().position(|it| it == thing));
    sheet
}

fn select(row: &mut Vec<Span<'static>>, scene: &Scene<'_>) {
    row.splice(
        ..1,
        [scene.sign(Role::Accent, Glyph::Cursor), Span::raw(" ")],
    );
    for span in row {
        span.style = span.style.patch(scene.style(Role::Selection));
    }
}

/// `spread` has the first section that stands in a column. Each goes to the shortest one.
fn arranged(
    mut sections: Vec<DetailSheet>,
    spread: Option<(usize, u16, u16)>,
    scene: &Scene<'_>,
) -> DetailSheet {
    let (from, count, width) = spread.unwrap_or((sections.len(), 1, 0));
    let mut columns = vec![DetailSheet::default(); usize::from(count)];
    for section in sections.split_off(from) {
        if let Some(shortest) = columns.iter_mut().min_by_key(|it| it.lines.len()) {
            shortest.append(section);
        }
    }
    let links = columns.iter().flat_map(|it| it.links.clone()).collect();
    let rows = paint::beside(
        scene,
        columns.into_iter().map(|it| it.lines).collect(),
        width,
        GAP,
    );
    let mut sheet = DetailSheet::default();
    sections
        .into_iter()
        .chain([DetailSheet { lines: rows, links }])
        .for_each(|it| sheet.append(it));
    sheet
}
