//! Owns the lints for RabbitMQ, HAProxy and keepalived files. Each file is parsed as its program
//! would parse it, and checked against the other files given. Pure: the caller reads the files.

mod check;
pub mod cluster;
mod coverage;
mod document;
pub mod haproxy;
mod host;
mod hosts;
mod instance;
mod joined;
mod keepalived;
mod keepalived_setup;
mod logs;
mod members;
mod nesting;
mod rabbitmq;
mod ranking;
mod redaction;
pub mod rules;
mod saved;
mod terms;
#[cfg(test)]
mod tests;
mod vrrp;

pub use redaction::shown;

use crate::findings::Severity;
use document::Document;
use keepalived_setup::Setup;
use rmqtop_model::{MetadataStore, Ordered};
use rules::LintRule;
use std::ops::Range;

/// The quotes that word processors and web pages put in place of plain ones.
const CURLY: [char; 5] = ['“', '”', '„', '‘', '’'];

/// A file with its text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Source {
    /// The name as given.
    pub name: String,
    /// Its text.
    pub text: String,
}

/// The kind of a file, detected from its content, because file names are unreliable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
pub enum Kind {
    /// haproxy.cfg.
    #[strum(to_string = "haproxy.cfg")]
    Haproxy,
    /// keepalived.conf.
    #[strum(to_string = "keepalived.conf")]
    Keepalived,
    /// A script, such as keepalived's HAProxy check.
    #[strum(to_string = "a script")]
    Script,
    /// The options with which keepalived starts.
    #[strum(to_string = "keepalived's options")]
    Options,
    /// rabbitmq.conf, or a part of it.
    #[strum(to_string = "rabbitmq.conf")]
    Rabbitmq,
    /// Settings of RabbitMQ as Erlang terms.
    #[strum(to_string = "a file of Erlang terms")]
    Terms,
    /// Host names and their addresses.
    #[strum(to_string = "/etc/hosts")]
    Hosts,
    /// A template for a configuration management tool, which the programs do not read directly.
    #[strum(to_string = "a template")]
    Template,
    /// Something else.
    #[strum(to_string = "another file")]
    Other,
}

/// Facts about a cluster that are not in its files.
#[derive(Debug, Clone, Default)]
struct ClusterFacts {
    /// Its metadata store.
    store: Option<MetadataStore>,
    /// The members' hosts, each with the name that the other members use for it.
    members: Vec<(String, String)>,
}

/// Something wrong in a file, on a host or in a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Defect {
    /// The rule that found it.
    pub rule: &'static LintRule,
    /// The file name, or the host or cluster name if the defect is not in a file.
    pub file: String,
    /// The line number, from 1; 0 if the defect is not in a file.
    pub line: usize,
    /// Which characters of the line, from 0.
    pub columns: Range<usize>,
    /// What is wrong, as a sentence without a full stop.
    pub words: String,
    /// The suggested replacement: one or more lines.
    pub better: Option<String>,
    /// Why it is accepted; an accepted defect does not affect the result.
    pub accepted: Option<Acceptance>,
}

/// Why a defect is accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acceptance {
    /// The reason that was given.
    pub reason: String,
    /// Where it was given.
    pub place: DefectPlace,
}

/// Where a defect is accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DefectPlace {
    /// In a comment of the file.
    File,
    /// In the configuration of rmqtop.
    Configuration,
}

impl Source {
    /// What kind of file it is, by its content and its name.
    pub fn kind(&self) -> Kind {
        Document::of(self).kind()
    }

    /// The line with this 1-based number.
    pub fn line(&self, number: usize) -> &str {
        let line = self.text.lines().nth(number.saturating_sub(1));
        line.unwrap_or_default()
    }
}

impl Defect {
    /// A defect that is not tied to a file; `of` names the host or the cluster.
    fn without_file(rule: &'static LintRule, of: &str, words: impl Into<String>) -> Self {
        Self {
            rule,
            file: of.to_owned(),
            line: 0,
            columns: 0..0,
            words: words.into(),
            better: None,
            accepted: None,
        }
    }

    /// The name of the affected host or cluster.
    pub fn place(&self) -> &str {
        self.file.split(':').next().unwrap_or_default()
    }

    fn better(self, line: impl Into<String>) -> Self {
        let better = Some(line.into());
        Self { better, ..self }
    }
}

/// The kind of each file. Whatever a keepalived.conf includes is a part of it. A script counts if a
/// keepalived.conf runs it, or if its name suggests a check.
pub fn kinds(sources: &[Source]) -> Vec<Kind> {
    kinds_of(&Document::all(sources))
}

fn kinds_of(sources: &[Document]) -> Vec<Kind> {
    let mut kinds: Vec<Kind> = sources.iter().map(Document::kind).collect();
    let mains = of(sources, &kinds, Kind::Keepalived);
    let parts = [mains.clone(), of(sources, &kinds, Kind::Other)].concat();
    let setups: Vec<Setup<'_>> = mains.iter().map(|it| Setup::of(it, &parts)).collect();
    for (source, kind) in sources.iter().zip(&mut kinds) {
        if setups.iter().any(|it| it.includes(source)) {
            *kind = Kind::Keepalived;
        }
    }
    let configs = of(sources, &kinds, Kind::Keepalived);
    let known = sources.iter().zip(&kinds).map(|(source, kind)| match kind {
        Kind::Script | Kind::Other if check::is_known(source, &configs) => Kind::Script,
        Kind::Script => Kind::Other,
        Kind::Haproxy
        | Kind::Keepalived
        | Kind::Options
        | Kind::Rabbitmq
        | Kind::Terms
        | Kind::Hosts
        | Kind::Template
        | Kind::Other => *kind,
    });
    known.collect()
}

fn of<'a>(sources: &'a [Document], kinds: &[Kind], wanted: Kind) -> Vec<&'a Document> {
    let all = sources.iter().zip(kinds);
    all.filter(|(_, kind)| **kind == wanted)
        .map(|(source, _)| source)
        .collect()
}

/// All defects, by file and then by line. The files may come from several hosts.
pub fn all(sources: &[Source]) -> Vec<Defect> {
    judged(&Document::all(sources), &ClusterFacts::default())
}

fn judged(sources: &[Document], known: &ClusterFacts) -> Vec<Defect> {
    let kinds = kinds_of(sources);
    let of = |kind| of(sources, &kinds, kind);
    let (proxies, configs) = (of(Kind::Haproxy), of(Kind::Keepalived));
    let mut found: Vec<Defect> = proxies
        .iter()
        .flat_map(|it| haproxy::lint(it, &proxies))
        .collect();
    found.extend(keepalived::lint(&configs));
    let (members, terms) = (of(Kind::Rabbitmq), of(Kind::Terms));
    found.extend(rabbitmq::lint(&members, &terms, &proxies, known));
    found.extend(terms.iter().filter_map(|it| terms::lint(it)));
    found.extend(terms.iter().flat_map(|document| nesting::lint(document)));
    found.extend(hosts::lint(&of(Kind::Hosts), known));
    let scripts = of(Kind::Script);
    found.extend(scripts.iter().flat_map(|it| check::lint(it, &configs)));
    for options in of(Kind::Options) {
        let shared = proxies
            .iter()
            .filter(|proxy| proxy.is_beside(options))
            .filter_map(|proxy| proxy.in_force(|all| logs::lint(options, proxy, all)));
        found.extend(shared);
    }
    for defect in &mut found {
        let source = sources.iter().find(|source| source.name == defect.file);
        defect.accepted = source.and_then(|source| accepted(source, defect));
    }
    let place = |defect: &Defect| {
        let file = sources.iter().position(|source| source.name == defect.file);
        (file, defect.line, defect.columns.start, defect.rule.id)
    };
    found.order_by_cached_key(place);
    found.dedup_by_key(|it| place(it));
    found
}

/// Looks for `# rmqtop: accept L5 REASON` on the defect's line or in the comment above it. Critical
/// defects cannot be accepted.
fn accepted(source: &Document, defect: &Defect) -> Option<Acceptance> {
    let above = defect
        .line
        .checked_sub(1)
        .map(|line| source.line(line).trim_start());
    let above = above.filter(|line| line.starts_with(['#', '!']));
    let lines = std::iter::once(source.line(defect.line)).chain(above);
    let mut said = lines.filter_map(|line| line.split_once("# rmqtop: accept "));
    let reason = said.find_map(|(_, said)| {
        let (id, reason) = said.split_once(' ')?;
        id.eq_ignore_ascii_case(defect.rule.id)
            .then(|| reason.trim().to_owned())
    })?;
    let is_minor = defect.rule.severity < Severity::Critical && !reason.is_empty();
    let place = DefectPlace::File;
    is_minor.then_some(Acceptance { reason, place })
}
