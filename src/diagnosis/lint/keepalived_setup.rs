//! One host's configuration of keepalived, as the lints see it: its keepalived.conf, and those of the given files that
//! it includes.

use super::document::Document;
use regex::bytes::RegexBuilder;
use rmqtop_model::syntax::keepalived::read;
use rmqtop_model::syntax::limits::{BEYOND, DEPTH};
use rmqtop_model::{FileLine, Files, IntoTree, KeepalivedConfig, Ordered, Statement};
use std::collections::BTreeMap;

/// How many `include` lines are followed at each level; the others are reported as not read.
const INCLUDES: usize = 1000;

/// The blocks that instances refer to: their indexes in the configuration's body, by keyword and then by name.
type BlockIndex = BTreeMap<String, BTreeMap<String, Vec<usize>>>;

/// A main file with the files that it includes.
pub(super) struct Setup<'a> {
    /// The file with which keepalived starts.
    pub(super) main: &'a Document,
    included: Vec<&'a Document>,
    /// The statements of all of them.
    pub(super) config: KeepalivedConfig,
    blocks: BlockIndex,
}

impl<'a> Setup<'a> {
    /// The configurations in these files. A file that another one includes is only a part of that.
    pub(super) fn all(sources: &[&'a Document]) -> Vec<Self> {
        let candidates: Vec<Self> = sources.iter().map(|main| Self::of(main, sources)).collect();
        let mut are_parts = Vec::new();
        for setup in &candidates {
            let contains_it =
                |other: &Self| other.includes(setup.main) && !setup.includes(other.main);
            are_parts.push(candidates.iter().any(contains_it));
        }
        let mut setups = Vec::new();
        for (setup, is_part) in candidates.into_iter().zip(are_parts) {
            if !is_part {
                setups.push(setup);
            }
        }
        setups
    }

    /// Reads `main`, and looks for what it includes among `given`.
    pub(super) fn of(main: &'a Document, given: &[&'a Document]) -> Self {
        let mut files = Files {
            main: main.name.clone(),
            texts: [(main.name.clone(), main.text.clone())].into_map(),
            ..Files::default()
        };
        let mut config = read(&files);
        let mut included = Vec::new();
        // Included files are not fetched from a host.
        let levels = if main.host().is_some() { 0 } else { DEPTH + 1 };
        for _ in 0..levels {
            let resolved_before = files.matches.len();
            for include in config.wanted.iter().take(INCLUDES) {
                let documents = resolve_include(&include.pattern, main, given);
                if documents.is_empty() {
                    continue;
                }
                let mut names = Vec::new();
                for document in documents {
                    files
                        .texts
                        .insert(document.name.clone(), document.text.clone());
                    names.push(document.name.clone());
                    included.push(document);
                }
                files.matches.insert(include.pattern.clone(), names);
            }
            if files.matches.len() == resolved_before {
                break;
            }
            config = read(&files);
        }
        Self {
            main,
            included,
            blocks: index_blocks(&config),
            config,
        }
    }

    /// The top-level blocks of one kind.
    pub(super) fn blocks(&self, keyword: &str) -> impl Iterator<Item = &Statement> + use<'_> {
        let by_name = self.blocks.get(keyword).into_iter();
        let indexes = by_name.flat_map(BTreeMap::values).flatten();
        indexes.filter_map(|index| self.config.body.get(*index))
    }

    /// The blocks of one kind and name, in the order of the file.
    pub(super) fn named(
        &self,
        keyword: &str,
        name: &str,
    ) -> impl DoubleEndedIterator<Item = &Statement> + use<'_> {
        let indexes = self
            .blocks
            .get(keyword)
            .and_then(|by_name| by_name.get(name));
        let indexes = indexes.into_iter().flatten();
        indexes.filter_map(|index| self.config.body.get(*index))
    }

    /// The message of the parser, if it gave up at one of its limits.
    pub(super) fn exceeded_limit(&self) -> Option<&str> {
        let mut messages = self.config.faults.iter().map(|fault| fault.what.as_str());
        messages.find(|message| message.starts_with(BEYOND))
    }

    pub(super) fn includes(&self, source: &Document) -> bool {
        self.included
            .iter()
            .any(|document| document.name == source.name)
    }

    /// The file in which a statement stands.
    pub(super) fn file_of(&self, statement: &Statement) -> &'a Document {
        self.file_at(&statement.at)
    }

    pub(super) fn file_at(&self, at: &FileLine) -> &'a Document {
        let mut included = self.included.iter().copied();
        let found = included.find(|document| document.name == at.file);
        found.unwrap_or(self.main)
    }

    /// Whether the statements are all that is written, on any host: missing files, conditions and
    /// definitions may add or remove any line.
    pub(super) fn is_plain(&self) -> bool {
        let files = self.included.iter().chain([&self.main]);
        let mut lines = files.flat_map(|document| document.text.lines());
        !lines.any(|line| line.trim_start().starts_with(['@', '$', '~']))
            && self.config.wanted.is_empty()
            && self.config.faults.is_empty()
    }
}

fn index_blocks(config: &KeepalivedConfig) -> BlockIndex {
    let mut blocks = BlockIndex::new();
    for (index, block) in config.body.iter().enumerate() {
        let keyword = block.keyword();
        if keyword.starts_with("vrrp_")
            || ["global_defs", "track_file", "virtual_server"].contains(&keyword)
        {
            let name = block.value().unwrap_or_default();
            let by_name = blocks.entry(keyword.to_owned()).or_default();
            by_name.entry(name.to_owned()).or_default().push(index);
        }
    }
    blocks
}

/// The files that an `include` means, in keepalived's order. They are often a copy of /etc/keepalived in another
/// place, so the ends of the pattern are first tried in the folder of the main file.
fn resolve_include<'a>(
    pattern: &str,
    main: &Document,
    given: &[&'a Document],
) -> Vec<&'a Document> {
    let pattern = parts(pattern);
    let main_path = parts(&main.name);
    let folder = main_path.split_last().map_or_default(|(_, folder)| folder);
    let mut candidates = Vec::new();
    for start in 0..pattern.len() {
        let (_, end) = pattern.split_at(start);
        // Without its folder, `*.conf` would take the files of other hosts for parts.
        if !matches!(end, [name] if name.starts_with('*')) {
            candidates.push([folder, end].concat());
        }
    }
    candidates.push(pattern);

    let mut documents = Vec::new();
    for candidate in candidates {
        for document in given {
            let is_main_by_wildcard = document.name == main.name && candidate != main_path;
            if !is_main_by_wildcard && matches_glob(&candidate, &parts(&document.name)) {
                documents.push(*document);
            }
        }
        if !documents.is_empty() {
            break;
        }
    }
    documents.order_by(|a, b| a.name.cmp(&b.name));
    documents.dedup();
    documents
}

/// The folders and the name in a path.
fn parts(path: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    for part in path.split('/').filter(|part| !matches!(*part, "" | ".")) {
        if part != ".." || parts.pop_if(|last| *last != "..").is_none() {
            parts.push(part);
        }
    }
    parts
}

fn matches_glob(pattern: &[&str], path: &[&str]) -> bool {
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
        glob.is_ok_and(|glob| glob.is_match(name.as_bytes()))
    };
    pattern.len() == path.len() && pattern.iter().zip(path).all(is_like)
}
