//! The punctuation of advanced.config: quotes, brackets, commas, and the final dot.

use super::Defect;
use super::document::Document;
use super::rules::REFUSED;

pub(super) fn lint(document: &Document) -> Option<Defect> {
    // A host sends only the names of settings, and `]` if the dot is missing.
    let (line, why) = if document.host().is_some() {
        document
            .text
            .ends_with("]\n")
            .then(|| (document.text.lines().count() - 1, NO_DOT))?
    } else {
        check(&document.text).err()?
    };
    Some(document.defect(
        &REFUSED,
        line,
        "",
        format!("{why}: RabbitMQ does not start"),
    ))
}

const NO_DOT: &str = "the final `.` is missing";

fn check(text: &str) -> Result<(), (usize, &'static str)> {
    let (mut open, mut quote, mut last) = (Vec::new(), None, (1, ' '));
    for (line, content) in (1..).zip(text.lines()) {
        let mut chars = content.chars();
        while let Some(c) = chars.next() {
            match (quote, c) {
                (Some(_), '\\') | (None, '$') => {
                    chars.next();
                }
                (Some((_, mark)), _) => quote = quote.filter(|_| c != mark),
                (None, '%') => break,
                (None, _) if c.is_whitespace() => continue,
                (None, '"' | '\'') => quote = Some((line, c)),
                (None, '[' | '{') if matches!(last.1, ']' | '}') => {
                    return Err((last.0, "a comma is missing"));
                }
                (None, '[') => open.push((line, ']')),
                (None, '{') => open.push((line, '}')),
                (None, ']' | '}') if last.1 == ',' => {
                    return Err((last.0, "nothing follows this comma"));
                }
                (None, ']' | '}') if open.pop().is_none_or(|(_, wanted)| wanted != c) => {
                    return Err((line, "this bracket does not match"));
                }
                (None, _) => {}
            }
            last = (line, c);
        }
    }
    match (quote, open.pop()) {
        (Some((line, _)), _) => Err((line, "a quote is not closed")),
        (_, Some((line, _))) => Err((line, "a bracket is not closed")),
        _ if last.1 != '.' => Err((last.0, NO_DOT)),
        _ => Ok(()),
    }
}
