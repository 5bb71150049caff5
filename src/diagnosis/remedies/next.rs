//! Owns the rule that no critical finding is a dead end. One whose check gave it neither a runbook nor
//! a step gets one here: that of the finding that must be mended first, or one for its kind.

mod access;
mod cut_off;
mod front;
mod member;
mod names;

pub(crate) use access::{may_run, on_cluster, on_member};
pub(crate) use cut_off::needs_ports;
pub(crate) use front::{order, service_runbook};

use crate::causes::cause::NextStep;
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::rules::{Definition, Rule, Trait};
use rmqtop_model::{Model, Moment, Rmqtop};
use rmqtop_runbooks::{Advice, Runbook, advice};

/// Gives a step to each root cause that needs one.
pub(crate) fn add(model: &Model, findings: &mut [Finding], now: Moment) {
    // Members come first, because other findings borrow their steps.
    let members = findings.iter_mut().filter(|it| !it.expected);
    for finding in members.filter(|it| it.rule.has(Trait::Member)) {
        member::complete(model, finding, now);
    }
    for finding in findings.iter_mut() {
        names::explain_partition(model, finding, now);
        access::fit(model, finding);
    }
    front::explain_empty_backends(findings);
    let steps = findings.iter().map(|finding| {
        let is_open = finding.severity == Severity::Critical && finding.counts();
        is_open.then(|| step(model, finding, findings, now))?
    });
    let steps: Vec<Option<NextStep>> = steps.collect();
    for (finding, step) in findings.iter_mut().zip(steps) {
        if let Some(step) = step {
            finding.runbook = None;
            finding.causes.push(step.into());
        }
    }
}

/// The step that a finding lacks; `None` if it has one.
fn step(model: &Model, finding: &Finding, all: &[Finding], now: Moment) -> Option<NextStep> {
    if let Some(remedy) = &finding.runbook {
        // The restart of a side would wait for a member that hangs.
        let hung = all.iter().find(|it| kills(it) && !it.expected);
        let hung = hung.filter(|_| remedy.runbook == Runbook::RecoverPartition);
        return hung.and_then(|lender| lender.run_step(model));
    }
    if finding.next_step().is_some() {
        return None;
    }
    let own = if matches!(finding.rule, Rule::N5 | Rule::Q1 | Rule::S9 | Rule::D25) {
        borrowed(model, all, is_of_member)
    } else {
        of_rule(model, finding.rule).or_else(|| front::step(model, finding, all, now))
    };
    own.or_else(|| Some(in_general(finding.rule.definition()?).into()))
}

/// The step that depends only on the rule.
#[expect(clippy::wildcard_enum_match_arm, reason = "few rules have one")]
fn of_rule(model: &Model, rule: Rule) -> Option<NextStep> {
    Some(match rule {
        Rule::D16 => NextStep::from(format!(
            "restore the network between the sides (ports 4369 and 25672, in both \
             directions); then {}",
            model.aim.quoted(Rmqtop::Check)
        )),
        Rule::N3 => NextStep::Wait(advice!(
            "wait for the other side to report it too; if that never comes, {}",
            match on_cluster(model, Runbook::RecoverPartition) {
                NextStep::Run(..) => advice!(
                    "choose a member of the side to keep for {}",
                    Runbook::RecoverPartition
                        .command()
                        .left_open("--trust NODE")
                        .plan(&model.aim)
                ),
                NextStep::Manual(step) | NextStep::Wait(step) => step,
            }
        )),
        Rule::S1 => NextStep::from(
            "on the host's console, compare `ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` with the key \
             that `ssh` shows here; only if they match, remove the old key with `ssh-keygen -R HOST` and \
             log in once",
        ),
        Rule::S11 => NextStep::Manual(advice!(
            "{} shows who holds them: stop that application, or {}; a node's own limit is \
             `connection_max` in rabbitmq.conf",
            model.aim.quoted(Rmqtop::Connections),
            match on_cluster(model, Runbook::ConnectionLimit) {
                NextStep::Run(..) => advice!(
                    "raise the limit with {}",
                    Runbook::ConnectionLimit
                        .command()
                        .placeholder("N")
                        .left_open("--vhost VHOST")
                        .plan(&model.aim)
                ),
                NextStep::Manual(_) | NextStep::Wait(_) =>
                    "have an administrator raise the limit".into(),
            }
        )),
        _ => return None,
    })
}

fn is_of_member(rule: Rule) -> bool {
    rule.has(Trait::Member)
}

/// The step of a finding whose rule `lends`. A runbook is preferred, and waiting helps nobody else.
fn borrowed(model: &Model, all: &[Finding], lends: fn(Rule) -> bool) -> Option<NextStep> {
    let lenders = || all.iter().filter(|it| !it.expected && lends(it.rule));
    let starts = |it: &&Finding| {
        let runbook = it.runbook.as_ref().map(|remedy| remedy.runbook);
        matches!(
            runbook,
            Some(Runbook::StartApp | Runbook::StartNode | Runbook::Revive)
        )
    };
    // A member that hangs would hold up the start of any other.
    let mut commands = lenders()
        .filter(|it| kills(it))
        .chain(lenders().filter(starts))
        .chain(lenders())
        .filter_map(|lender| lender.run_step(model));
    commands.next().or_else(|| {
        let steps = lenders().filter_map(Finding::next_step);
        steps
            .min_by_key(|step| matches!(step, NextStep::Wait(_)))
            .cloned()
    })
}

/// Whether its runbook kills a member that hangs.
fn kills(finding: &Finding) -> bool {
    finding.runbook.as_ref().is_some_and(|remedy| remedy.kills)
}

/// The manual's advice for a kind of finding, as the end of a sentence.
fn in_general(rule: &Definition) -> Advice {
    let mut letters = rule.next.trim_end_matches('.').chars();
    let first = letters.next().map(|it| it.to_ascii_lowercase());
    let runbooks = rule.plans.iter().copied().map(Runbook::named);
    Advice::naming(first.into_iter().chain(letters).collect(), runbooks)
}

impl Finding {
    /// The finding whose runbook mends it: itself, or the one among `all` whose step it borrows.
    pub fn mended_by<'f>(&'f self, all: &'f [Self]) -> Option<&'f Self> {
        if self.runbook.is_some() {
            return Some(self);
        }
        let NextStep::Run(remedy, _) = self.next_step()? else {
            return None;
        };
        all.iter()
            .find(|lender| lender.command().as_ref() == Some(remedy))
    }

    /// Its runbook, as the step that other findings borrow.
    fn run_step(&self, model: &Model) -> Option<NextStep> {
        Some(NextStep::Run(self.command()?, model.aim.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::in_general;
    use crate::findings::ALL_CHECKS;
    use rmqtop_runbooks::Runbook;
    use strum::IntoEnumIterator;

    #[test]
    fn a_rules_own_advice_has_the_runbooks_that_it_names() {
        for rule in ALL_CHECKS.iter().flat_map(|check| check.rules) {
            let advice = in_general(rule);
            let words: Vec<&str> = rule
                .next
                .split([' ', '`', '(', ')', ',', '.', ';', ':'])
                .collect();
            for runbook in Runbook::iter() {
                let name = runbook.spec().name;
                let is_named = words.contains(&name);
                let has_key = advice.runbooks().contains(&runbook.named());
                // A name without a hyphen may be an English word.
                let is_english = is_named && !name.contains('-');
                assert!(is_named == has_key || is_english, "{name}: {}", rule.next);
            }
        }
    }
}
