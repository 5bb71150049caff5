//! A file as the rules see it: with its kind, and an index of its lines.

use super::rules::LintRule;
use super::{Defect, Kind, Source, hosts, logs, rabbitmq};
use rmqtop_model::Section;
use rmqtop_model::syntax::haproxy::live::certain;
use rmqtop_model::syntax::{keepalived, limits};

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Document {
    pub(super) name: String,
    pub(super) text: String,
    line_starts: Vec<usize>,
}

impl Document {
    pub(super) fn of(source: &Source) -> Self {
        let breaks = memchr::memchr_iter(b'\n', source.text.as_bytes()).map(|at| at + 1);
        Self {
            name: source.name.clone(),
            text: source.text.clone(),
            line_starts: std::iter::once(0).chain(breaks).collect(),
        }
    }

    pub(super) fn all(sources: &[Source]) -> Vec<Self> {
        sources.iter().map(Self::of).collect()
    }

    /// A line by its number, from 1.
    pub(super) fn line(&self, number: usize) -> &str {
        let start = self.line_starts.get(number.saturating_sub(1));
        start
            .and_then(|start| self.text.get(*start..)?.lines().next())
            .unwrap_or_default()
    }

    /// The kind of file, mostly by its content, because copies and templates have any name. The first test that fits
    /// decides: the most distinctive come first.
    pub(super) fn kind(&self) -> Kind {
        let text = &self.text;
        let has_line_starting_with = |words: &[&str]| {
            let mut lines = text.lines();
            lines.any(|line| {
                let first = line.split_whitespace().next();
                first.is_some_and(|first| words.contains(&first))
            })
        };
        let marks = ["{{", "{% ", "{%-", "<%"];
        let has_template_syntax = |line: &str| {
            let code = line.split(['#', '!']).next().unwrap_or_default();
            !code.trim_start().starts_with('%') && marks.iter().any(|mark| code.contains(mark))
        };
        let is_named = |name: &str| {
            self.name
                .rsplit('/')
                .next()
                .is_some_and(|it| it.eq_ignore_ascii_case(name))
        };
        let ending = self.name.rsplit_once('.');
        let is_cfg = ending.is_some_and(|(_, it)| it.eq_ignore_ascii_case("cfg"));
        if limits::exceeded(text).is_some() {
            Kind::Other
        } else if text.starts_with("#!") {
            Kind::Script
        } else if text.lines().any(has_template_syntax)
            && (text.contains("{{ ") || text.contains("<%") || !rabbitmq::is_terms(text))
        {
            // Nested Erlang tuples also begin with `{{`, but without a space.
            Kind::Template
        } else if has_line_starting_with(&["vrrp_instance", "vrrp_script", "global_defs"]) {
            Kind::Keepalived
        } else if has_line_starting_with(&["listen", "frontend", "backend", "defaults"])
            || (has_line_starting_with(&["global"]) && is_cfg)
        {
            Kind::Haproxy
        } else if !is_named("rabbitmq.conf")
            && (only_includes(text) || (is_named("keepalived.conf") && text.contains(['{', '~'])))
        {
            // A keepalived.conf may have all its blocks in other files.
            Kind::Keepalived
        } else if logs::options(text).is_some() {
            Kind::Options
        } else if rabbitmq::is_terms(text) {
            Kind::Terms
        } else if hosts::is_hosts_file(text) {
            Kind::Hosts
        } else if rmqtop_model::syntax::rabbitmq::is_rabbitmq_conf(text)
            || (is_named("rabbitmq.conf") && self.host().is_none())
        {
            // A local file is linted by its name alone, so that one full of mistakes is not passed over.
            Kind::Rabbitmq
        } else {
            Kind::Other
        }
    }

    /// The host that the file came from.
    pub(super) fn host(&self) -> Option<&str> {
        self.name.split_once(":/").map(|(host, _)| host)
    }

    /// Whether both files may be on one host.
    pub(super) fn is_beside(&self, other: &Self) -> bool {
        let hosts = self.host().zip(other.host());
        hosts.is_none_or(|(ours, theirs)| ours == theirs)
    }

    /// The defect of this haproxy.cfg, if it is there however its `.if` conditions turn out.
    pub(super) fn in_force(&self, judge: impl Fn(&[Section]) -> Option<Defect>) -> Option<Defect> {
        certain(&self.text, |all| judge(all).into_iter().collect()).pop()
    }

    /// A defect that marks `part` of a line, or the whole line if `part` is not found in it.
    pub(super) fn defect(
        &self,
        rule: &'static LintRule,
        line: usize,
        part: &str,
        words: impl Into<String>,
    ) -> Defect {
        let text = self.line(line);
        let (start, part) = match text.find(part).filter(|_| !part.is_empty()) {
            Some(at) => (at, part),
            None => (text.len() - text.trim_start().len(), text.trim()),
        };
        let before = text.get(..start).unwrap_or_default().chars().count();
        Defect {
            rule,
            file: self.name.clone(),
            line,
            columns: before..before + part.chars().count(),
            words: words.into(),
            better: None,
            accepted: None,
        }
    }
}

/// Whether a file has nothing but keepalived's `include` lines; those of nginx end with a semicolon.
fn only_includes(text: &str) -> bool {
    let config = keepalived::read_alone("", text);
    let mut wanted = config.wanted.iter();
    config.body.is_empty() && wanted.any(|it| !it.pattern.ends_with(';'))
}
