//! Owns every symbol on the screen, each with its ASCII equivalent. One symbol has one meaning
//! everywhere.

/// The symbols that a terminal can show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Charset {
    /// All symbols.
    Unicode,
    /// 7-bit ASCII only.
    Ascii,
}

/// A symbol with a meaning.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::EnumIter)]
pub enum Glyph {
    /// Running, up, ok.
    Well,
    /// Degraded, going down, warning.
    Warning,
    /// Down, critical.
    Broken,
    /// Stopped on purpose, drained, in maintenance.
    Resting,
    /// Unknown or stale.
    Unknown,
    /// Caused by a run under way.
    Expected,
    /// Holds the virtual address.
    Holder,
    /// Pinned read-only.
    ReadOnly,
    /// For information.
    Info,
    /// An unknown value.
    NoValue,
    /// A selected row.
    Cursor,
    /// A marked row.
    Marked,
    /// A branch of a tree.
    Branch,
    /// The last branch of a tree.
    LastBranch,
    /// A vertical tree line that passes this row.
    Trunk,
    /// A horizontal rule.
    Rule,
    /// A vertical rule.
    Wall,
    /// An intact edge.
    Edge,
    /// A broken edge.
    BrokenEdge,
    /// An edge whose state is unknown.
    DoubtfulEdge,
    /// From one to the other.
    Arrow,
    /// Something was left out here.
    Ellipsis,
    /// Separates words on one line.
    Dot,
    /// The enter key.
    Enter,
    /// Marks the sorted column, with the smallest value first.
    Ascending,
    /// Marks the sorted column, with the greatest value first.
    Descending,
}

impl Glyph {
    /// The symbol, and its ASCII equivalent.
    const fn pair(self) -> (&'static str, &'static str) {
        match self {
            Self::Well => ("●", "*"),
            Self::Warning => ("▲", "!"),
            Self::Broken => ("✖", "x"),
            Self::Resting => ("◌", "o"),
            Self::Unknown => ("?", "?"),
            Self::Expected => ("◐", "~"),
            Self::Holder => ("◆", "#"),
            Self::ReadOnly => ("⊘", "RO"),
            Self::Info => ("·", "."),
            Self::NoValue => ("–", "-"),
            Self::Cursor => ("▌", ">"),
            Self::Marked => ("✓", "+"),
            Self::Branch => ("├─", "|-"),
            Self::LastBranch => ("└─", "`-"),
            Self::Trunk => ("│ ", "| "),
            Self::Rule => ("─", "-"),
            Self::Wall => ("│", "|"),
            Self::Edge => ("──", "--"),
            Self::BrokenEdge => ("╌╌✖", "--x"),
            Self::DoubtfulEdge => ("╌╌?", "--?"),
            Self::Arrow => ("→", "->"),
            Self::Ellipsis => ("…", "~"),
            Self::Dot => ("·", "-"),
            Self::Enter => ("↵", "enter"),
            Self::Ascending => ("↑", "^"),
            Self::Descending => ("↓", "v"),
        }
    }

    /// The symbol in this character set.
    pub const fn sign(self, charset: Charset) -> &'static str {
        match charset {
            Charset::Unicode => self.pair().0,
            Charset::Ascii => self.pair().1,
        }
    }
}

impl Charset {
    /// A sparkline of these values; the largest fills the row's height.
    pub fn bars(self, figures: &[u64]) -> String {
        self.bars_up_to(7, figures)
    }

    /// Bars that leave a gap below the row above, so that those of a table do not run together.
    pub(crate) fn low_bars(self, figures: &[u64]) -> String {
        self.bars_up_to(5, figures)
    }

    fn bars_up_to(self, highest: u128, figures: &[u64]) -> String {
        let steps = match self {
            Self::Unicode => ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'],
            Self::Ascii => ['_', '.', ':', '-', '=', '+', '*', '#'],
        };
        let top = figures.iter().copied().max().unwrap_or(0).max(1);
        let step = |figure: &u64| {
            let at = u128::from(*figure) * highest / u128::from(top);
            usize::try_from(at).ok().and_then(|at| steps.get(at))
        };
        figures.iter().filter_map(step).collect()
    }
}

/// Converts every other symbol in our own texts for the ASCII set. Names from outside are not
/// changed.
pub(crate) fn plain(text: &str, charset: Charset) -> String {
    if charset == Charset::Unicode || text.is_ascii() {
        return text.to_owned();
    }
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '…' => out.push('~'),
            '–' | '─' | '╌' | '·' => out.push('-'),
            '│' => out.push('|'),
            '┬' | '├' | '└' | '┼' | '┴' | '┤' | '┘' => out.push('+'),
            '━' => out.push('='),
            '‹' => out.push('<'),
            '›' => out.push('>'),
            '→' => out.push_str("->"),
            '↵' => out.push_str("enter"),
            '↑' => out.push_str("up"),
            '↓' => out.push_str("down"),
            '▁'..='█' => out.push('#'),
            other => out.push(other),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::{Charset, Glyph};
    use strum::IntoEnumIterator;

    #[test]
    fn every_glyph_has_an_ascii_fallback() {
        for glyph in Glyph::iter() {
            assert!(glyph.sign(Charset::Ascii).is_ascii(), "{glyph:?}");
        }
    }

    #[test]
    fn largest_value_has_the_highest_bar() {
        assert_eq!(Charset::Unicode.bars(&[0, 5, 10, u64::MAX]), "▁▁▁█");
        assert_eq!(Charset::Ascii.bars(&[0, 7, 14]), "_-#");
        assert_eq!(Charset::Ascii.bars(&[0, 0]), "__");
    }

    #[test]
    fn state_glyphs_are_distinct_in_both_charsets() {
        let states = [
            Glyph::Well,
            Glyph::Warning,
            Glyph::Broken,
            Glyph::Resting,
            Glyph::Unknown,
            Glyph::Expected,
            Glyph::Holder,
        ];
        for charset in [Charset::Unicode, Charset::Ascii] {
            let mut signs: Vec<_> = states.iter().map(|g| g.sign(charset)).collect();
            signs.sort_unstable();
            signs.dedup();
            assert_eq!(signs.len(), states.len());
        }
    }
}
