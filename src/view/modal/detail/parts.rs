//! Owns what details are made of, and which parts a filter leaves. A part is kept or left out whole,
//! so that a word is found even where its line continues on the next row.

use crate::app::list::Filter;
use crate::view::modal::Lines;
use crate::view::scene::Scene;
use crate::view::theme::Role;
use ratatui::text::Span;

/// A piece of the details.
#[derive(Debug)]
pub(super) enum Part {
    /// The start of a section.
    Heading(String),
    /// One row.
    Line(Vec<Span<'static>>),
    /// A text, and the rows that it takes.
    Wrapped(String, Lines),
    /// Rows that say what is missing; every filter leaves them.
    Caveat(Lines),
}

/// The rows of the parts that pass `filter`, each below the heading of its section. A filter that finds a
/// heading keeps its whole section.
pub(super) fn lines(parts: Vec<Part>, filter: Option<&Filter>, scene: &Scene<'_>) -> Lines {
    let passes = |text: &str| filter.is_none_or(|it| it.passes(&mut text.trim().to_owned()));
    let (mut lines, mut heading, mut is_headed) = (Lines::new(), String::new(), true);
    let (mut is_whole, mut is_found) = (filter.is_none(), filter.is_none());
    for part in parts {
        let is_caveat = matches!(part, Part::Caveat(_));
        let (is_kept, rows) = match part {
            Part::Heading(words) => {
                is_whole = passes(&words) && !filter.is_some_and(Filter::is_inverse);
                (heading, is_headed) = (words, false);
                (is_whole, Lines::new())
            }
            Part::Line(row) => {
                let text = || row.iter().map(|span| &*span.content).collect::<String>();
                (is_whole || passes(&text()), vec![row])
            }
            Part::Wrapped(text, rows) => (is_whole || passes(&text), rows),
            Part::Caveat(rows) => (false, rows),
        };
        is_found |= is_kept;
        if !is_kept && !is_caveat {
            continue;
        }
        if !std::mem::replace(&mut is_headed, true) {
            lines.extend((!lines.is_empty()).then(Vec::new));
            lines.push(vec![Span::styled(heading.clone(), scene.bold(Role::Title))]);
        }
        lines.extend(rows);
    }
    if !is_found {
        lines.insert(
            0,
            vec![scene.span(Role::Dim, "  no line matches the filter")],
        );
    }
    lines
}
