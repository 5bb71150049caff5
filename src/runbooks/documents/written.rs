//! Builds plain text and shell scripts line by line.

use std::fmt::{Display, Write};

/// Text built line by line.
#[derive(Debug, Default)]
pub(crate) struct Written(String);

impl Written {
    pub(crate) fn line(&mut self, line: impl Display) {
        // Writing to a string cannot fail.
        writeln!(self.0, "{line}").ok();
    }

    /// Adds one line per item, each with the same prefix.
    pub(crate) fn each(&mut self, begins: &str, lines: impl IntoIterator<Item = impl Display>) {
        for line in lines {
            self.line(format_args!("{begins}{line}"));
        }
    }

    pub(crate) fn blank(&mut self) {
        self.0.push('\n');
    }

    /// Adds a shell comment, whatever names it contains.
    pub(crate) fn comment(&mut self, words: impl Display) {
        let flat = words.to_string().replace(char::is_control, " ");
        self.line(format_args!("# {flat}"));
    }

    pub(crate) fn into_text(self) -> String {
        self.0
    }
}
