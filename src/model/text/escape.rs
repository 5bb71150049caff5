//! One escaper for each output format, so that names and messages stay text wherever they are written.

#[cfg(test)]
mod tests;

use super::{Shown, must_escape};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use std::borrow::Cow;

/// One word for a POSIX shell.
pub fn shell(word: &str) -> String {
    let bare = |c: char| c.is_ascii_alphanumeric() || "@%_-+=:,./".contains(c);
    if !word.is_empty() && word.chars().all(bare) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

/// Lines for a terminal, or a whole JSON document: what a terminal would obey becomes `\uXXXX`. In JSON that
/// is the same character, so values stay exact.
pub fn terminal(text: &str) -> Cow<'_, str> {
    let is_unsafe = |c: char| must_escape(c) && !matches!(c, '\n' | '\t');
    if !text.contains(is_unsafe) {
        return text.into();
    }
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        if is_unsafe(c) {
            safe.extend(
                c.encode_utf16(&mut [0; 2])
                    .iter()
                    .map(|unit| format!("\\u{unit:04x}")),
            );
        } else {
            safe.push(c);
        }
    }
    safe.into()
}

/// A text cell that no spreadsheet takes for a formula. The CSV writer adds the quotes.
pub fn csv(text: &str) -> String {
    let shown = Shown::new(text);
    let is_formula = shown
        .as_str()
        .trim_start()
        .starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    format!("{}{shown}", if is_formula { "'" } else { "" })
}

/// Text for a heading, paragraph, list item or table cell.
pub(super) fn markdown(text: &str) -> String {
    let shown = Shown::new(text.trim());
    let mut safe = String::with_capacity(text.len());
    for c in shown.as_str().chars() {
        let opens_list = if safe.is_empty() {
            "+-=".contains(c)
        } else {
            ".)".contains(c) && safe.bytes().all(|it| it.is_ascii_digit())
        };
        if opens_list || "\\`*_|<>[]#&~$".contains(c) {
            safe.push('\\');
        }
        safe.push(c);
    }
    safe
}

/// More backticks than `code` has in a row, and at least `least`.
fn backticks(code: &str, least: usize) -> String {
    "`".repeat(
        code.split(|c| c != '`')
            .map(|run| run.len() + 1)
            .fold(least, usize::max),
    )
}

/// One line as Markdown code.
pub(super) fn code_span(code: &str) -> String {
    let (ticks, gap) = (
        backticks(code, 1),
        if code.contains('`') || code.is_empty() {
            " "
        } else {
            ""
        },
    );
    format!("{ticks}{gap}{}{gap}{ticks}", Shown::new(code))
}

/// A shell command as a Markdown block.
pub(super) fn code_block(code: &str) -> String {
    let fence = backticks(code, 3);
    format!("{fence}sh\n{}\n{fence}", terminal(code))
}

/// The content of an SVG element.
pub fn xml(text: &str) -> String {
    Shown::new(text)
        .as_str()
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}

/// A line of a Nagios plugin. A bar would begin the performance data, and has no escape.
pub fn nagios(line: &str) -> String {
    line.replace('|', "/").replace('\n', " ")
}

/// The label of a figure in the performance data.
pub fn nagios_label(name: &str) -> String {
    if name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
        return name.to_owned();
    }
    format!("'{}'", nagios(name).replace(['\'', '='], " "))
}

/// A path as the URI reference that SARIF demands.
pub fn uri(path: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'/')
        .remove(b'.')
        .remove(b'-')
        .remove(b'_');
    utf8_percent_encode(path, RESERVED).to_string()
}

/// The text of a SARIF message, in which brackets make links, and braces placeholders.
pub fn sarif(text: &str) -> String {
    text.replace('[', "\\[")
        .replace(']', "\\]")
        .replace('{', "{{")
        .replace('}', "}}")
}
