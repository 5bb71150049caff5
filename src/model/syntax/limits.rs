//! How much of a file the parsers take. Each limit is far above real use, and keeps time and memory small.

pub(crate) const LINES: usize = 200_000;
pub(crate) const WORDS: usize = 300_000;
pub(crate) const LINE_BYTES: usize = 16_384;
pub(crate) const EXPANDED_BYTES: usize = 8_000_000;
pub const DEPTH: usize = 16;
pub(crate) const NESTING: usize = 32;
const TERM_LEVELS: usize = 100;
pub(crate) const READINGS: usize = 64;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettingLimit {
    Lines,
    Words,
    LineBytes,
    Expansion,
    Depth,
    Nesting,
    TermLevels,
    Readings,
}

/// Every message about a limit begins like this.
pub const BEYOND: &str = "it exceeds the limit of";

impl std::fmt::Display for SettingLimit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (number, things) = match self {
            Self::Lines => (LINES, "lines"),
            Self::Words => (WORDS, "words"),
            Self::LineBytes => (LINE_BYTES, "bytes in a line"),
            Self::Expansion => (EXPANDED_BYTES, "bytes after expansion"),
            Self::Depth => (DEPTH, "levels of includes or definitions"),
            Self::Nesting => (NESTING, "nested blocks"),
            Self::TermLevels => (TERM_LEVELS, "nested lists and tuples"),
            Self::Readings => (
                READINGS,
                "combinations of conditions that depend on its host",
            ),
        };
        write!(f, "{BEYOND} {number} {things}")
    }
}

/// The limit that a text exceeds as it stands, before anything is expanded. Comment lines have no words.
pub fn exceeded(text: &str) -> Option<SettingLimit> {
    if nests_too_deeply(text) {
        return Some(SettingLimit::TermLevels);
    }
    let mut words = 0;
    text.lines().enumerate().find_map(|(index, line)| {
        if !line.trim_start().starts_with('#') {
            words += line
                .split([' ', '\t', ';', '|', '&', '(', ')', '`'])
                .filter(|it| !it.is_empty())
                .count();
        }
        [
            (index >= LINES, SettingLimit::Lines),
            (line.len() > LINE_BYTES, SettingLimit::LineBytes),
            (words > WORDS, SettingLimit::Words),
        ]
        .into_iter()
        .find_map(|(is_beyond, limit)| is_beyond.then_some(limit))
    })
}

/// Whether a text is a list of Erlang terms, like advanced.config, with too many levels.
fn nests_too_deeply(text: &str) -> bool {
    let lines = text
        .lines()
        .filter(|line| !line.trim_start().starts_with('%'));
    let mut signs = lines.flat_map(str::chars).filter(|c| !c.is_whitespace());
    if signs.next() != Some('[') {
        return false;
    }
    let mut depth: usize = 1;
    for sign in signs {
        match sign {
            '[' | '{' if depth == TERM_LEVELS => return true,
            '[' | '{' => depth += 1,
            ']' | '}' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    false
}
