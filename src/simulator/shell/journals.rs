//! Owns the journal copies on a simulated host, and mimics the scripts of `host::journals`.

use rmqtop_commands::JournalPart;
use rmqtop_commands::host::journals::{GOES_ON_OTHERWISE, TOO_SHORT};
use rmqtop_model::RunId;
use std::collections::BTreeMap;
use std::fmt::Write;

/// The journal copies on one host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Journals(BTreeMap<RunId, String>);

impl Journals {
    /// Appends a part to its run's copy and returns the exit code.
    pub fn add(&mut self, part: &JournalPart) -> i32 {
        let copy = self.0.entry(part.run.clone()).or_default();
        let from = usize::try_from(part.from).unwrap_or(usize::MAX);
        let Some(over) = copy.get(from..) else {
            return TOO_SHORT;
        };
        if let Some(new) = part.text.strip_prefix(over) {
            copy.push_str(new);
        } else if part.opens {
            copy.clone_from(&part.text);
        } else if !over.starts_with(&part.text) {
            return GOES_ON_OTHERWISE;
        }
        0
    }

    /// The copy of a run.
    pub fn of(&self, run: &RunId) -> Option<&str> {
        self.0.get(run).map(String::as_str)
    }

    /// The host's output for all its journal copies, or for one; `holder` describes the lock's owner.
    pub fn print(&self, of: Option<&RunId>, holder: Option<&str>) -> String {
        let mut text = String::new();
        if let Some(words) = holder {
            // Writing to a string cannot fail.
            writeln!(text, "holder {words}").ok();
        }
        let is_wanted = |run: &RunId| of.is_none_or(|of| of == run);
        for (run, copy) in self.0.iter().filter(|(run, _)| is_wanted(run)) {
            writeln!(text, "journal {run}\n{copy}").ok();
        }
        text + "end\n"
    }
}
