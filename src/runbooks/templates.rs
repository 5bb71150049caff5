//! Owns the generated part of a load balancer's configuration files, and its position between two
//! marks in a file that others also edit. Pure: takes facts and the lines of a file, returns an
//! edit.

pub mod haproxy;
pub(crate) mod hosts;
pub mod keepalived;
pub(crate) mod logs;
pub mod rabbitmq;

use rmqtop_model::Line;
use rmqtop_model::syntax::haproxy::lex;

/// A replacement of lines in a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// The 1-based line before which the new lines are inserted; the line count plus one to append.
    pub at: usize,
    /// The lines to remove.
    pub drop: Vec<usize>,
    /// The new lines.
    pub text: Vec<String>,
}

impl Edit {
    /// Replaces the lines `drop` with `text`, or appends it. `None` if the file already has it.
    fn of(lines: &[String], drop: Vec<usize>, text: Vec<String>) -> Option<Self> {
        let at = drop.first().copied().unwrap_or(lines.len() + 1);
        let same = drop.iter().copied().eq(at..at + text.len());
        let is_so = same && lines.get(at - 1..at - 1 + text.len()) == Some(text.as_slice());
        (!is_so).then_some(Self { at, drop, text })
    }
}

/// The removed and added lines, for display. Trailing comments are left out: they may contain text
/// that must not appear in a plan.
pub fn changes(lines: &[String], edit: &Edit) -> Vec<String> {
    let old: Vec<&String> = edit
        .drop
        .iter()
        .filter_map(|number| lines.get(number - 1))
        .collect();
    let is_in = |all: &[&String], line: &str| all.iter().any(|it| it.trim() == line.trim());
    let new: Vec<&String> = edit.text.iter().collect();
    let gone = old.iter().filter(|line| !is_in(&new, line));
    let come = new.iter().filter(|line| !is_in(&old, line));
    let bare = |line: &str| match lex(line).first() {
        Some(Line {
            comment: Some(at),
            words,
            ..
        }) if !words.is_empty() => line
            .get(..at.start)
            .unwrap_or_default()
            .trim_end()
            .to_owned(),
        Some(_) | None => line.trim_end().to_owned(),
    };
    let gone = gone.map(|line| format!("- {}", bare(line)));
    gone.chain(come.map(|line| format!("+ {}", line.trim_end())))
        .collect()
}

/// The marker lines around our part of a file; each cluster has its own pair.
struct Marks {
    begin: String,
    end: String,
}

impl Marks {
    fn of(cluster: &str) -> Self {
        let cluster = cluster.replace(char::is_control, " ");
        Self {
            begin: format!("# rmqtop: begin {cluster}: "),
            end: format!("# rmqtop: end {cluster}"),
        }
    }

    /// The 1-based line numbers of our part, marks included; empty in a file without marks.
    fn range(&self, lines: &[String]) -> std::ops::Range<usize> {
        let place = |is_it: &dyn Fn(&str) -> bool| lines.iter().position(|line| is_it(line.trim()));
        let begin = place(&|line| line.starts_with(&self.begin));
        let marked = begin.zip(place(&|line| line == self.end));
        marked
            .filter(|(begin, end)| begin < end)
            .map_or(0..0, |(begin, end)| begin + 1..end + 2)
    }

    /// Wraps `body` in the marks, which name `runbook` as its author.
    fn around(self, runbook: &str, body: Vec<String>) -> Vec<String> {
        let begin = format!(
            "{}`rmqtop run {runbook}` writes this part; your own lines go below its end.",
            self.begin
        );
        [vec![begin], body, vec![self.end]].concat()
    }
}
