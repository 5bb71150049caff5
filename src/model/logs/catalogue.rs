//! The one catalogue of log texts: the words that give each away, what it means, and what to do. Findings, plans and
//! `history` all ask here, and quote a text that is not listed. `rows` has the faults of programs, `clients` those of
//! clients, `fatal` the lines with which a broker ends, and `events` what programs log of their own course.

pub(super) mod clients;
pub(crate) mod events;
pub mod fatal;
mod rows;

pub use rows::LogText;

use super::boot_faults::StartFault;
use crate::text::Shown;

/// Where a text has its meaning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogScope {
    /// The failed start of any program.
    Start,
    /// The failed boot of a broker.
    Boot,
    /// A broker that its cluster turns away, or keeps waiting.
    Joining,
    /// A failed boot that no other row explains. Several faults share such a text, and the next start may succeed.
    LastResort,
    /// Any entry of a broker's log.
    Entry,
    /// An entry that a running broker keeps logging. A single one proves nothing.
    Series,
}

/// The runbook that a remedy names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NamedRunbook {
    QueueDelete,
    ReplicaRepair,
    UserSet,
}

struct Row {
    text: LogText,
    scopes: &'static [LogScope],
    fault: Option<StartFault>,
    runbook: Option<NamedRunbook>,
    /// A line has all of these, in lower case; `|` separates alternatives.
    signs: &'static [&'static str],
    meaning: &'static str,
    remedy: &'static str,
}

/// A line that has the words of a row.
#[derive(Debug, Clone, Copy)]
pub struct FoundText<'a> {
    pub text: LogText,
    pub line: &'a Shown,
    /// The row's first sign, in lower case.
    pub(super) sign: &'static str,
    /// The rest of the line after that.
    pub(super) rest: &'a str,
}

impl Row {
    /// Its first sign and the place of that, if the line has all its signs.
    fn place_in(&self, lower: &str) -> Option<(&'static str, usize)> {
        let mut first = None;
        for choices in self.signs {
            let found = choices
                .split('|')
                .find_map(|sign| Some((sign, lower.find(sign)?)))?;
            first.get_or_insert(found);
        }
        first
    }
}

/// The rows that `lines` have, in the order of the catalogue, each with the first line that has it.
fn search<'a>(
    lines: impl Iterator<Item = &'a Shown>,
    is_wanted: impl Fn(&Row) -> bool,
) -> Vec<FoundText<'a>> {
    let lines: Vec<(&Shown, String)> = lines
        .map(|line| (line, line.as_str().to_ascii_lowercase()))
        .collect();
    let mut found = Vec::new();
    for row in rows::ROWS.iter().filter(|row| is_wanted(row)) {
        for (line, lower) in &lines {
            if let Some((sign, at)) = row.place_in(lower) {
                let rest = line.as_str().get(at + sign.len()..).unwrap_or_default();
                found.push(FoundText {
                    text: row.text,
                    line,
                    sign,
                    rest,
                });
                break;
            }
        }
    }
    found
}

impl LogText {
    /// What one entry says in this scope.
    pub fn of_entry(entry: &str, scope: LogScope) -> Option<Self> {
        let lower = entry.to_ascii_lowercase();
        let mut rows = rows::ROWS.iter();
        rows.find(|row| row.scopes.contains(&scope) && row.place_in(&lower).is_some())
            .map(|row| row.text)
    }

    /// All that the errors of one attempt say in these scopes. One fault causes others, so the first counts.
    pub(super) fn all_in<'a>(errors: &'a [Shown], scopes: &[LogScope]) -> Vec<FoundText<'a>> {
        search(errors.iter(), |row| {
            row.scopes.iter().any(|scope| scopes.contains(scope))
        })
    }

    /// Why a broker's start fails or waits, with the last line that says so.
    pub fn of_start(lines: &[Shown]) -> Option<FoundText<'_>> {
        search(lines.iter().rev(), |row| row.fault.is_some())
            .into_iter()
            .next()
    }

    pub fn is_in(self, entry: &str) -> bool {
        self.row().place_in(&entry.to_ascii_lowercase()).is_some()
    }

    pub(super) fn has_scope(self, scope: LogScope) -> bool {
        self.row().scopes.contains(&scope)
    }

    pub fn fault(self) -> StartFault {
        self.row().fault.unwrap_or(StartFault::Other)
    }

    pub const fn meaning(self) -> &'static str {
        self.row().meaning
    }

    pub const fn remedy(self) -> &'static str {
        self.row().remedy
    }

    pub const fn runbook(self) -> Option<NamedRunbook> {
        self.row().runbook
    }

    #[expect(
        clippy::indexing_slicing,
        reason = "the rows and the variants are declared together"
    )]
    const fn row(self) -> &'static Row {
        &rows::ROWS[self as usize]
    }
}
