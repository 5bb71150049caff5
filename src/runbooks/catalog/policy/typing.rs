//! Owns the hints about a policy while it is typed: which names its pattern matches,
//! and which queues gain and lose what. It uses the plan's judges on polled data.

use super::words;
use crate::arguments::hint::{Hint, Typing};
use crate::conditions::judge::rule::conflict;
use crate::prelude::*;
use rmqtop_forecast::policies::in_force::{PREVIEWED, preview, previewed};
use rmqtop_forecast::{Policies, Ready};
use rmqtop_model::definitions::policy::pattern::lone_dots;
use rmqtop_model::{
    ApplyTo, Cell, Definition, Policy, PolicyName, PolicyPattern, PolicyRule, Resource, Support,
};
use std::collections::BTreeMap;

/// How many sentences about the effect are shown; the plan has them all.
const SENTENCES: usize = 4;

fn vhost(typing: Typing<'_>) -> VhostName {
    VhostName(typing.answers.shown("vhost"))
}

fn apply_to(typing: Typing<'_>) -> ApplyTo {
    ApplyTo::parse(typing.answers.text("apply-to")).unwrap_or_default()
}

/// The policy as typed so far.
fn typed(typing: Typing<'_>) -> PolicyRule {
    let answers = typing.answers;
    PolicyRule {
        vhost: vhost(typing),
        name: PolicyName(answers.shown("name")),
        pattern: answers.shown("pattern"),
        apply_to: apply_to(typing),
        priority: answers.text("priority").parse().unwrap_or(0),
        definition: Definition::typed(answers.text("definition"))
            .unwrap_or_else(|_fault| Definition::of(&BTreeMap::new())),
    }
}

/// Hints for the name: whether it is new or, before anything is typed, which names exist. The
/// question's help explains replacement.
pub(super) fn of_name(typing: Typing<'_>) -> Vec<Hint> {
    let name = typing.answers.shown("name");
    let Some(known) = typing.model.policies.last() else {
        return Vec::new();
    };
    let vhost = vhost(typing);
    if name.is_empty() {
        let there = known.iter().filter(|policy| policy.vhost == vhost);
        let there = some(there.map(|policy| &policy.name));
        let words = if there.is_empty() {
            format!("vhost {vhost} has no policy yet: any name will do")
        } else {
            format!("a new name, or one of these to replace it: {there}")
        };
        return vec![Hint::Fact(words)];
    }
    let is_there = |policy: &Policy| policy.vhost == vhost && policy.name == name;
    if known.iter().any(is_there) {
        return Vec::new();
    }
    let words = "a new policy; the others stay";
    vec![Hint::Fact(words.to_owned())]
}

/// Which queues and exchanges the pattern matches.
pub(super) fn of_pattern(typing: Typing<'_>) -> Vec<Hint> {
    let text = typing.answers.text("pattern");
    let pattern = match PolicyPattern::new(text) {
        PolicyPattern::Invalid(fault) => return vec![Hint::Fault(fault.at)],
        PolicyPattern::Beyond(why) => {
            let words = format!("only the broker can tell what it matches: {why}");
            return vec![Hint::Doubt(words)];
        }
        pattern @ (PolicyPattern::Known(_) | PolicyPattern::Pcre(_)) => pattern,
    };
    let rule = typed(typing);
    let (vhost, apply_to) = (rule.vhost.clone(), rule.apply_to);
    let mut hints = Vec::new();
    if apply_to != ApplyTo::Exchanges && typing.model.queues.last().is_some() {
        let ready = Ready::new(rule, Support::of(typing.model, typing.now));
        let (rows, is_cut) = previewed(typing.model);
        let found = rows.iter().filter(|row| ready.is_for(row) == Some(true));
        let of = if is_cut {
            format!(" of the first {PREVIEWED}")
        } else {
            String::new()
        };
        hints.push(match words::unsupported(&ready, rows).filter(|_| !is_cut) {
            Some(words) => Hint::Doubt(words),
            None => matches("queue", &of, found.map(|row| &row.name)),
        });
    }
    if matches!(apply_to, ApplyTo::All | ApplyTo::Exchanges)
        && let Some(exchanges) = exchanges(typing.model, &vhost)
    {
        let is_matched = |name: &&Shown| pattern.matches(name.raw()) == Some(true);
        let found = exchanges.into_iter().filter(is_matched);
        hints.push(matches("exchange", "", found));
    }
    let dots = lone_dots(text);
    if let Some(at) = dots.first() {
        let words =
            format!("a dot matches any character (see character {at}); \\. matches only a dot");
        hints.push(Hint::Fact(words));
    }
    hints
}

/// The names of the exchanges, if they were listed.
fn exchanges<'a>(model: &'a Model, vhost: &VhostName) -> Option<Vec<&'a Shown>> {
    let kind = Resource::Exchanges;
    let page = model.resources.of(&Subject::Resources(kind))?.last()?;
    // The default exchange has no name, and no policy.
    let unnamed = kind.spec().fields.first().and_then(|field| field.empty);
    let named = page
        .rows
        .iter()
        .filter_map(|row| match (row.cell(0), row.cell(1)) {
            (Cell::Word(name), Cell::Word(of)) if *of == vhost.0 => Some(name),
            _ => None,
        });
    Some(named.filter(|name| Some(name.raw()) != unnamed).collect())
}

fn matches(thing: &str, of: &str, names: impl Iterator<Item = impl ToString>) -> Hint {
    let names: Vec<String> = names.map(|name| name.to_string()).collect();
    if names.is_empty() {
        return Hint::Effect(format!("no {thing}{of} matches"));
    }
    let number = count(names.len(), thing);
    Hint::Effect(format!("{number}{of}: {}", some(names)))
}

/// Other policies of the same priority that match the same queues. Once the form is complete, the
/// outlook shows them instead.
pub(super) fn of_priority(typing: Typing<'_>) -> Vec<Hint> {
    let rule = typed(typing);
    let has_definition = Definition::given(typing.answers.text("definition")).is_ok();
    if has_definition && !typing.answers.text("name").is_empty() {
        return Vec::new();
    }
    let is_valid = matches!(
        PolicyPattern::new(rule.pattern.raw()),
        PolicyPattern::Known(_) | PolicyPattern::Pcre(_)
    );
    let Some(policies) = typing.model.policies.last().filter(|_| is_valid) else {
        return Vec::new();
    };
    let (rows, is_cut) = previewed(typing.model);
    let conflicts = Policies::of(policies, &rule.vhost, Support::of(typing.model, typing.now))
        .conflicts(&rule, rows);
    let doubts = conflicts.iter().take(SENTENCES);
    with_extent(
        doubts.map(|it| Hint::Doubt(conflict(it, &rule))).collect(),
        is_cut,
    )
}

/// Previews which queues would gain and lose which keys if the policy were set now.
pub(super) fn foretells(asked: Asked<'_>) -> Vec<Hint> {
    let Action::PolicySet {
        rule,
        operator: None,
    } = asked.action
    else {
        return Vec::new();
    };
    let (Some(policies), Some(_)) = (asked.model.policies.last(), asked.model.queues.last()) else {
        let words = "policies and queues are not known yet: the plan fetches them";
        return vec![Hint::Fact(words.to_owned())];
    };
    let (rows, is_cut) = previewed(asked.model);
    let before = Policies::of(policies, &rule.vhost, Support::of(asked.model, asked.now));
    let conflicts = before.conflicts(rule, rows);
    let doubts = conflicts.iter().map(|it| Hint::Doubt(conflict(it, rule)));
    let (after, ready) = (before.with(rule), before.parse(rule));
    let preview = preview(&before, &after, &ready, rows);
    let mut effects = words::effects(&preview);
    let operators = Policies::of_operators(asked.model, &rule.vhost, asked.now);
    effects.extend(words::capped(&operators, rows, rule, &preview));
    let mut hints: Vec<Hint> = doubts.chain(effects.into_iter().map(Hint::Fact)).collect();
    if hints.is_empty() {
        hints.push(Hint::Fact("no queue changes".to_owned()));
    }
    let more = hints.len().saturating_sub(SENTENCES);
    hints.truncate(SENTENCES);
    if more > 0 {
        hints.push(Hint::Fact("the plan shows the rest".to_owned()));
    }
    with_extent(hints, is_cut)
}

/// Puts first that the hints cover only some queues, so that this is the last line to be cut off.
fn with_extent(mut hints: Vec<Hint>, is_cut: bool) -> Vec<Hint> {
    if is_cut && !hints.is_empty() {
        let words = format!("of the first {PREVIEWED} queues (the plan covers all):");
        hints.insert(0, Hint::Fact(words));
    }
    hints
}
