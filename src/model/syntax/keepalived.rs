//! Owns the language of keepalived.conf (`lib/parser.c` of keepalived 2.2 to 2.4): tokens that
//! cover every byte of a file, and the statements keepalived itself would see after includes,
//! conditions, definitions and sequences.
//!
//! It reads no files: it reports which ones the includes need, and the caller supplies them.

mod expand;
mod lexer;
#[cfg(test)]
mod tests;

pub use expand::{Include, read};
pub use lexer::{ConfToken, TokenKind, lex};

use std::collections::BTreeMap;

/// The files that are known so far.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Files {
    /// Absolute path of the main file.
    pub main: String,
    /// Text of each file, by absolute path.
    pub texts: BTreeMap<String, String>,
    /// The files that match each include pattern.
    pub matches: BTreeMap<String, Vec<String>>,
    /// What `@` conditions compare with: `--config-id`, or else the host's name up to the first
    /// dot.
    pub id: String,
}

/// The configuration as keepalived would see it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct KeepalivedConfig {
    /// Statements outside any block.
    pub body: Vec<Statement>,
    /// What could not be parsed, in order.
    pub faults: Vec<SyntaxFault>,
    /// Includes whose files are not known yet.
    pub wanted: Vec<Include>,
}

/// Parses a single file without resolving its includes.
pub fn read_alone(name: &str, text: &str) -> KeepalivedConfig {
    read(&Files {
        main: name.to_owned(),
        texts: [(name.to_owned(), text.to_owned())].into(),
        ..Files::default()
    })
}

/// A keyword with its values, and the block that follows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Statement {
    /// Words without quotes; the first is the keyword.
    pub words: Vec<String>,
    /// Its position.
    pub at: FileLine,
    /// Its last line in the same file: the closing brace, if it has a block.
    pub end: usize,
    /// Statements between the braces after it, if there are any.
    pub block: Option<Vec<Statement>>,
}

impl Statement {
    /// The keyword.
    pub fn keyword(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    /// The first value.
    pub fn value(&self) -> Option<&str> {
        self.words.get(1).map(String::as_str)
    }

    /// The statements of its block; empty without one.
    pub fn inner(&self) -> &[Self] {
        self.block.as_deref().unwrap_or_default()
    }
}

/// A line in a file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileLine {
    /// Absolute path.
    pub file: String,
    /// The line number, from 1.
    pub line: usize,
}

/// Something that could not be parsed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SyntaxFault {
    /// Its position.
    pub at: FileLine,
    /// The reason, as a lower-case fragment.
    pub what: String,
}
