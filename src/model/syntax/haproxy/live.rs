//! Owns what HAProxy does before it interprets keywords: conditional blocks and variables
//! (configuration manual 2.3 and 2.4). A condition may depend on the release or the environment,
//! so one file can have several readings.

use super::{Line, Section, Word, grouped, lex};
use crate::syntax::limits::{
    self, EXPANDED_BYTES, LINE_BYTES, NESTING, READINGS, SettingLimit, WORDS,
};
use std::collections::BTreeMap;

/// Stands for words that did not leave their host.
pub const HIDDEN: &str = "…";

/// The sections in force, for each way in which the open conditions may turn out; `None` if there
/// are too many.
pub fn readings(text: &str) -> Option<Vec<Vec<Section>>> {
    within_limits(text).ok()
}

/// Like `readings`, with the limit that prevents them.
pub fn within_limits(text: &str) -> Result<Vec<Vec<Section>>, SettingLimit> {
    limits::exceeded(text).map_or(Ok(()), Err)?;
    let mut lines = lex(text);
    lines.retain(|line| !line.words.is_empty());
    let words: usize = lines.iter().map(|line| line.words.len()).sum();
    let mut expanded = 0;
    let (mut done, mut open) = (Vec::new(), vec![Vec::new()]);
    while let Some(guesses) = open.pop() {
        let given = guesses.len();
        let mut reader = LiveReader {
            guesses,
            expanded,
            ..LiveReader::default()
        };
        done.push(grouped(lines.iter().filter_map(|line| reader.line(line))));
        reader.beyond.map_or(Ok(()), Err)?;
        expanded = reader.expanded;
        let all = done.len() + open.len() + reader.guesses.len() - given;
        if all > READINGS {
            return Err(SettingLimit::Readings);
        }
        if all * words > WORDS {
            return Err(SettingLimit::Words);
        }
        for at in given..reader.guesses.len() {
            let same = reader.guesses.iter().copied().take(at);
            open.push(same.chain([true]).collect());
        }
    }
    Ok(done)
}

/// What `judge` finds in every reading of a file.
pub fn certain<T: PartialEq>(text: &str, judge: impl Fn(&[Section]) -> Vec<T>) -> Vec<T> {
    let readings = readings(text).unwrap_or_default();
    let each = readings.iter().map(|sections| judge(sections));
    let common = each.reduce(|mut common, more| {
        if common != more {
            common.retain(|it| more.contains(it));
        }
        common
    });
    common.unwrap_or_default()
}

impl Word {
    /// Whether HAProxy sees something else here: a variable's value, or words that were hidden.
    pub fn is_unknown(&self) -> bool {
        self.expands || self.text == HIDDEN
    }
}

/// The state of one `.if` … `.endif`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Block {
    /// No branch was taken so far.
    Waiting,
    Taken,
    /// An earlier branch was taken, or the whole block is skipped.
    Over,
}

#[derive(Default)]
struct LiveReader {
    /// The outcomes of the open conditions, in order. Further ones are taken as false.
    guesses: Vec<bool>,
    guessed: usize,
    blocks: Vec<Block>,
    /// The variables that the file sets; `None` if the value is unknown.
    variables: BTreeMap<String, Option<String>>,
    /// The bytes of all words so far, in all readings.
    expanded: usize,
    beyond: Option<SettingLimit>,
}

impl LiveReader {
    /// The line with its variables expanded, if it is in force.
    fn line(&mut self, line: &Line) -> Option<Line> {
        let mut line = self.beyond.is_none().then(|| line.clone())?;
        let mut length = 0;
        for word in &mut line.words {
            if word.expands
                && let Some(text) = self.expanded(&word.text)
            {
                (word.text, word.expands) = (text, false);
            }
            length += word.text.len();
            if length > LINE_BYTES {
                self.beyond = Some(SettingLimit::LineBytes);
                return None;
            }
        }
        self.expanded += length;
        if self.expanded > EXPANDED_BYTES {
            self.beyond = Some(SettingLimit::Expansion);
        } else if self.blocks.len() > NESTING {
            self.beyond = Some(SettingLimit::Nesting);
        }
        let is_live = self.blocks.iter().all(|block| *block == Block::Taken);
        let block = match line.keyword() {
            ".if" if is_live => self.branch(&line),
            ".if" => Block::Over,
            word @ (".elif" | ".else") => match self.blocks.pop()? {
                Block::Waiting if word == ".else" => Block::Taken,
                Block::Waiting => self.branch(&line),
                Block::Taken | Block::Over => Block::Over,
            },
            ".endif" => {
                self.blocks.pop();
                return None;
            }
            _ if is_live => {
                self.note(&line);
                return Some(line);
            }
            _ => return None,
        };
        self.blocks.push(block);
        None
    }

    fn branch(&mut self, line: &Line) -> Block {
        let words = || line.words.iter().skip(1);
        let condition: String = words().map(|word| word.text.as_str()).collect();
        let known = self.holds(&condition);
        let known = known.filter(|_| !words().any(Word::is_unknown));
        if known.unwrap_or_else(|| self.guess()) {
            Block::Taken
        } else {
            Block::Waiting
        }
    }

    fn guess(&mut self) -> bool {
        if self.guessed == self.guesses.len() {
            self.guesses.push(false);
        }
        self.guessed += 1;
        self.guesses.get(self.guessed - 1) == Some(&true)
    }

    /// `None` unless the file alone decides the condition.
    fn holds(&self, condition: &str) -> Option<bool> {
        let bare = condition.trim_start_matches('!');
        let is_negated = (condition.len() - bare.len()) % 2 == 1;
        let call = bare.strip_suffix(')').and_then(|it| it.split_once('('));
        let holds = match call.filter(|(_, inner)| !inner.contains(['(', ')'])) {
            Some(("defined", name)) => self.variables.contains_key(name).then_some(true)?,
            Some((test @ ("streq" | "strneq"), both)) => {
                let (left, right) = both.split_once(',')?;
                (left == right) == (test == "streq")
            }
            Some(_) => return None,
            None => bare.parse::<i64>().ok()? != 0,
        };
        Some(holds != is_negated)
    }

    fn note(&mut self, line: &Line) {
        let name = || line.word(1).unwrap_or_default().to_owned();
        let value = || {
            let known = line.words.get(2).filter(|word| !word.is_unknown());
            known.map(|word| word.text.clone())
        };
        match line.keyword() {
            "setenv" => {
                self.variables.insert(name(), value());
            }
            "presetenv" => {
                self.variables.entry(name()).or_insert_with(value);
            }
            "unsetenv" | "resetenv" => self.variables.clear(),
            _ => {}
        }
    }

    /// `None` unless the file sets every variable in the text.
    fn expanded(&self, text: &str) -> Option<String> {
        let mut parts = text.split('$');
        let mut expanded = parts.next()?.to_owned();
        for part in parts {
            let (name, rest) = if let Some(braced) = part.strip_prefix('{') {
                let (inner, rest) = braced.split_once('}')?;
                // A default value follows the dash.
                (inner.split('-').next()?, rest)
            } else {
                let end = part.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
                part.split_at(end.unwrap_or(part.len()))
            };
            expanded.push_str(self.variables.get(name)?.as_ref()?);
            expanded.push_str(rest);
            if expanded.len() > LINE_BYTES {
                break;
            }
        }
        Some(expanded)
    }
}

#[cfg(test)]
mod tests {
    use super::readings;
    use rstest::rstest;

    #[rstest]
    #[case::constants(".if 0\nx a\n.elif 1\nx b\n.elif 1\nx c\n.else\nx d\n.endif\nx e", &["b e"])]
    #[case::nested(".if 0\n.if feature(X)\nx a\n.else\nx b\n.endif\n.else\nx c\n.endif", &["c"])]
    #[case::open(".if defined(A)\nx a\n.elif feature(B)\nx b\n.else\nx c\n.endif", &["a", "b", "c"])]
    #[case::compound(".if 0 || feature(B)\nx a\n.endif", &["", "a"])]
    #[case::hidden(".if 0 …\nx a\n.endif", &["", "a"])]
    #[case::negated("setenv A 1\n.if ! defined(A)\nx a\n.endif", &[""])]
    #[case::compared("setenv A b\n.if streq(\"$A\",b)\nx a\n.endif", &["a"])]
    #[case::compared_with_the_environment(".if streq(\"$A\",b)\nx a\n.endif", &["", "a"])]
    #[case::variables("setenv A 1\npresetenv A 2\npresetenv B 3\nx \"$A:${B}0${A-9}\"", &["1:301"])]
    #[case::not_set("x \"${A-9}\"\nsetenv A …\nx \"$A\"\nsetenv A 1\nx '$A'", &["${A-9} $A $A"])]
    fn only_live_lines_are_read(#[case] text: &str, #[case] expected: &[&str]) {
        let all = readings(&format!("global\n{text}\n")).unwrap();
        let values = all.iter().map(|sections| {
            let values = sections[0].all("x").filter_map(|line| line.word(1));
            values.collect::<Vec<_>>().join(" ")
        });
        let mut values: Vec<String> = values.collect();
        values.sort();
        assert_eq!(values, expected);
    }

    #[test]
    fn too_many_open_conditions_give_no_reading() {
        assert_eq!(readings(&".if defined(A)\n.endif\n".repeat(7)), None);
    }
}
