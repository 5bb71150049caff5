//! Owns the keepalived configuration of one host: its keepalived.conf together with those of the
//! given files that it includes.

use super::document::Document;
use regex::bytes::RegexBuilder;
use rmqtop_model::syntax::keepalived::read;
use rmqtop_model::syntax::limits::{BEYOND, DEPTH};
use rmqtop_model::{FileLine, Files, IntoTree, KeepalivedConfig, Ordered, Statement};
use std::collections::BTreeMap;

/// A main file with the files that it includes.
pub(super) struct Setup<'a> {
    /// The file with which keepalived starts.
    pub(super) main: &'a Document,
    included: Vec<&'a Document>,
    /// The statements of all of them.
    pub(super) config: KeepalivedConfig,
    /// The places in the body of the blocks that instances refer to, by keyword and name.
    blocks: BTreeMap<String, BTreeMap<String, Vec<usize>>>,
}

impl<'a> Setup<'a> {
    /// The configurations in these files. A file that another one includes is only a part of that.
    pub(super) fn all(sources: &[&'a Document]) -> Vec<Self> {
        let all: Vec<Self> = sources.iter().map(|main| Self::of(main, sources)).collect();
        let is_part = |it: &Self| {
            all.iter()
                .any(|other| other.includes(it.main) && !it.includes(other.main))
        };
        let parts: Vec<bool> = all.iter().map(is_part).collect();
        all.into_iter()
            .zip(parts)
            .filter_map(|(it, is_part)| (!is_part).then_some(it))
            .collect()
    }

    /// Reads `main`, and looks for what it includes among `given`.
    pub(super) fn of(main: &'a Document, given: &[&'a Document]) -> Self {
        let mut files = Files {
            main: main.name.clone(),
            texts: [(main.name.clone(), main.text.clone())].into_map(),
            ..Files::default()
        };
        let (mut config, mut included) = (read(&files), Vec::new());
        // Included files are not fetched from a host.
        for _ in (0..=DEPTH).filter(|_| main.host().is_none()) {
            let known = files.matches.len();
            for wanted in config.wanted.iter().take(INCLUDES) {
                let found = matching(&wanted.pattern, main, given);
                if found.is_empty() {
                    continue;
                }
                let texts = found.iter().map(|it| (it.name.clone(), it.text.clone()));
                files.texts.extend(texts);
                let names = found.iter().map(|it| it.name.clone()).collect();
                files.matches.insert(wanted.pattern.clone(), names);
                included.extend(found);
            }
            if files.matches.len() == known {
                break;
            }
            config = read(&files);
        }
        let mut blocks: BTreeMap<String, BTreeMap<String, Vec<usize>>> = BTreeMap::new();
        for (at, block) in config.body.iter().enumerate().filter(|(_, it)| {
            it.keyword().starts_with("vrrp_")
                || ["global_defs", "track_file", "virtual_server"].contains(&it.keyword())
        }) {
            blocks
                .entry(block.keyword().to_owned())
                .or_default()
                .entry(block.value().unwrap_or_default().to_owned())
                .or_default()
                .push(at);
        }
        Self {
            main,
            included,
            config,
            blocks,
        }
    }

    /// The top-level blocks of one kind.
    pub(super) fn blocks(&self, keyword: &str) -> impl Iterator<Item = &Statement> + use<'_> {
        let (places, body) = (
            self.blocks
                .get(keyword)
                .into_iter()
                .flat_map(BTreeMap::values)
                .flatten(),
            &self.config.body,
        );
        places.filter_map(|at| body.get(*at))
    }

    /// Those with this name, in the order of the file.
    pub(super) fn named(
        &self,
        keyword: &str,
        name: &str,
    ) -> impl DoubleEndedIterator<Item = &Statement> + use<'_> {
        let (places, body) = (
            self.blocks.get(keyword).and_then(|it| it.get(name)),
            &self.config.body,
        );
        places.into_iter().flatten().filter_map(|at| body.get(*at))
    }

    /// The limit at which the reading ended.
    pub(super) fn beyond(&self) -> Option<&str> {
        self.config
            .faults
            .iter()
            .map(|it| it.what.as_str())
            .find(|it| it.starts_with(BEYOND))
    }

    pub(super) fn includes(&self, source: &Document) -> bool {
        self.included.iter().any(|it| it.name == source.name)
    }

    /// The file in which a statement stands.
    pub(super) fn file_of(&self, statement: &Statement) -> &'a Document {
        self.file_at(&statement.at)
    }

    pub(super) fn file_at(&self, at: &FileLine) -> &'a Document {
        let mut included = self.included.iter().copied();
        let found = included.find(|it| it.name == at.file);
        found.unwrap_or(self.main)
    }

    /// Whether the statements are all that is written, on any host: missing files, conditions and
    /// definitions may add or remove any line.
    pub(super) fn is_plain(&self) -> bool {
        let files = self.included.iter().chain([&self.main]);
        let mut lines = files.flat_map(|it| it.text.lines());
        !lines.any(|line| line.trim_start().starts_with(['@', '$', '~']))
            && self.config.wanted.is_empty()
            && self.config.faults.is_empty()
    }
}

/// The files that a pattern means, in keepalived's order. They are often a copy of /etc/keepalived
/// in another place, so the end of the pattern is first tried in the folder of the main file.
fn matching<'a>(pattern: &str, main: &Document, given: &[&'a Document]) -> Vec<&'a Document> {
    let (pattern, mut folder) = (parts(pattern), parts(&main.name));
    folder.pop();
    let ends = (0..pattern.len()).filter_map(|at| pattern.get(at..));
    // Without its folder, `*.conf` would take the files of other hosts for parts.
    let is_telling = |end: &&[&str]| !matches!(end, [only] if only.starts_with('*'));
    let moved = ends
        .filter(is_telling)
        .map(|end| [folder.as_slice(), end].concat());
    let mut found = moved.chain([pattern.clone()]).map(|pattern| {
        let others = given
            .iter()
            .copied()
            .filter(|it| it.name != main.name || pattern == parts(&main.name));
        let found = others.filter(|it| fits(&pattern, &parts(&it.name)));
        found.collect::<Vec<_>>()
    });
    let mut found = found.find(|it| !it.is_empty()).unwrap_or_default();
    found.order_by(|a, b| a.name.cmp(&b.name));
    found.dedup();
    found
}

/// The folders and the name in a path.
fn parts(path: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    for part in path.split('/').filter(|it| !matches!(*it, "" | ".")) {
        if part != ".." || parts.pop_if(|last| *last != "..").is_none() {
            parts.push(part);
        }
    }
    parts
}

/// Whether a path matches a glob pattern.
fn fits(pattern: &[&str], path: &[&str]) -> bool {
    let is_like = |(pattern, name): (&&str, &&str)| {
        let pieces = pattern.chars().map(|c| match c {
            '*' => ".*".to_owned(),
            '?' => ".".to_owned(),
            '[' | ']' | '-' => c.to_string(),
            _ => regex::escape(&c.to_string()),
        });
        let text = pieces.collect::<String>().replace("[!", "[^");
        let glob = RegexBuilder::new(&format!("^{text}$"))
            .unicode(false)
            .build();
        glob.is_ok_and(|it| it.is_match(name.as_bytes()))
    };
    pattern.len() == path.len() && pattern.iter().zip(path).all(is_like)
}

/// How many `include` lines are followed at each level; the others are reported as not read.
const INCLUDES: usize = 1000;
