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
}

/// The rows of the parts that pass `filter`, each below the heading of its section. The heading counts
/// as a part of their text, so its words find the whole section.
pub(super) fn lines(parts: Vec<Part>, filter: Option<&Filter>, scene: &Scene<'_>) -> Lines {
    let (mut lines, mut heading, mut is_headed) = (Lines::new(), String::new(), true);
    for part in parts {
        let (text, rows) = match part {
            Part::Heading(words) => {
                (heading, is_headed) = (words, false);
                (String::new(), Lines::new())
            }
            Part::Line(row) => (row.iter().map(|span| &*span.content).collect(), vec![row]),
            Part::Wrapped(text, rows) => (text, rows),
        };
        let passes =
            |it: &Filter| !rows.is_empty() && it.passes(&mut format!("{} {heading}", text.trim()));
        if !filter.is_none_or(passes) {
            continue;
        }
        if !std::mem::replace(&mut is_headed, true) {
            lines.extend((!lines.is_empty()).then(Vec::new));
            lines.push(vec![Span::styled(heading.clone(), scene.bold(Role::Title))]);
        }
        lines.extend(rows);
    }
    if lines.is_empty() && filter.is_some() {
        lines.push(vec![scene.span(Role::Dim, "  no line matches the filter")]);
    }
    lines
}
