//! A plan or a refusal as text, JSON, Markdown, or a shell script that a person could run without rmqtop.

use super::written::Written;
use crate::advice::refusal::Refusal;
use crate::plan::{Plan, Preflight, Step, Verdict};
use rmqtop_commands::shell::argv::quoted;
use rmqtop_commands::{Argv, Change, Rights};
use rmqtop_model::text::words::some;
use rmqtop_model::{Aim, HostName, Inventory, Markdown, Markup};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The version of the JSON format; additions do not change it.
const SCHEMA: u8 = 1;

/// How the hosts are reached, for the script.
#[derive(Debug, Clone, Copy)]
pub struct Ways<'a> {
    /// SSH destinations by host; `local` is this machine.
    pub ssh: &'a BTreeMap<HostName, String>,
    /// Passed to `ssh -F`.
    pub ssh_config: Option<&'a Path>,
    /// Hosts on which commands that need root use `sudo`.
    pub sudo: &'a BTreeSet<HostName>,
    /// The hosts, with the containers of their programs.
    pub inventory: &'a Inventory,
}

impl Ways<'_> {
    /// The command as it is sent to a host.
    fn line(&self, host: &HostName, change: &Change) -> Argv {
        let entry = self.inventory.host(host);
        let argv = entry.map_or_else(
            || change.argv(),
            |entry| change.argv_in(&entry.services.containers),
        );
        if self.sudo.contains(host) {
            Rights::Sudo.of(argv)
        } else {
            argv
        }
    }
}

#[derive(Serialize)]
struct PlanDocument<'a> {
    schema: u8,
    plan: &'a Plan,
}

#[derive(Serialize)]
struct RefusalDocument<'a> {
    schema: u8,
    refusal: &'a Refusal,
}

/// The plan as JSON.
///
/// # Errors
///
/// Fails like `serde_json`.
pub fn plan_json(plan: &Plan) -> serde_json::Result<String> {
    serde_json::to_string_pretty(&PlanDocument {
        schema: SCHEMA,
        plan,
    })
}

/// The refusal as JSON.
///
/// # Errors
///
/// Fails like `serde_json`.
pub fn refusal_json(refusal: &Refusal) -> serde_json::Result<String> {
    serde_json::to_string_pretty(&RefusalDocument {
        schema: SCHEMA,
        refusal,
    })
}

/// How a plan's text shows a step that tells one more proxy of a HAProxy the same as the step before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repeats {
    /// By its title.
    Folded,
    /// With its command and its conditions.
    Whole,
}

/// Whether `step` gives the same order to the same HAProxy as `previous`.
fn repeats(previous: &Step, step: &Step) -> bool {
    let (Some(Change::Haproxy(first)), Some(Change::Haproxy(second))) =
        (&previous.change, &step.change)
    else {
        return false;
    };
    previous.host == step.host && first.state == second.state && first.backend != second.backend
}

/// The plan as plain text.
pub fn plan_text(plan: &Plan, shown: Repeats) -> String {
    let mut text = Written::default();
    text.line(format_args!("plan: {} on {}", plan.action, plan.cluster));
    text.blank();
    checks_text(&mut text, &plan.preflight);
    text.blank();
    text.line(if plan.is_advice() {
        "what to do:"
    } else {
        "what it does to clients:"
    });
    if plan.blast_radius.is_empty() {
        text.line("  nothing");
    }
    text.each("  ", &plan.blast_radius);
    text.blank();
    if plan.is_advice() {
        return text.into_text();
    }
    let mut is_cut = false;
    let mut previous = None;
    text.line("steps:");
    for (number, step) in (1..).zip(&plan.steps) {
        let (title, limit) = (&step.title, step.deadline.as_secs());
        text.line(format_args!("  {number}. {title} (within {limit} s)"));
        let is_repeat = previous
            .replace(step)
            .is_some_and(|previous| repeats(previous, step));
        if is_repeat && shown == Repeats::Folded {
            continue;
        }
        if let Some(argv) = step.argv() {
            let brief = argv.brief();
            is_cut |= brief != argv.to_string();
            text.line(format_args!("     {}: {brief}", step.place()));
        }
        text.each("     ", conditions(step));
    }
    if is_cut {
        text.line("  …: `rmqtop plan` with `--format sh` shows the commands in full");
    }
    text.blank();
    text.line(format_args!("based on (fingerprint {}):", plan.fingerprint));
    text.each("  ", &plan.basis);
    text.into_text()
}

/// The refusal as plain text.
pub fn refusal_text(refusal: &Refusal) -> String {
    let mut text = Written::default();
    let (action, reason) = (&refusal.action, &refusal.reason);
    text.line(format_args!("refused: {action}: {reason}"));
    text.each("instead: ", refusal.advice());
    if !refusal.preflight.is_empty() {
        text.blank();
        checks_text(&mut text, &refusal.preflight);
    }
    text.into_text()
}

/// The plan as Markdown.
pub fn plan_markdown(plan: &Plan) -> String {
    let mut document = Markdown::new(format!("Plan: {} on {}", plan.action, plan.cluster));
    checks_markdown(&mut document, &plan.preflight);
    document.section(if plan.is_advice() {
        "What to do"
    } else {
        "What it does to clients"
    });
    if plan.blast_radius.is_empty() {
        document.paragraph("Nothing.");
    }
    document.items(&plan.blast_radius);
    document.section("Steps");
    for (number, step) in (1..).zip(&plan.steps) {
        let limit = format!("within {} s", step.deadline.as_secs());
        document.numbered_item(number, Markup::bold(&step.title).then(", ", limit));
        if let Some(argv) = step.argv() {
            let place = Markup::from(format!("{}:", step.place()));
            let command = argv.to_string();
            if command.contains('\n') {
                document.subitem(place);
                document.item_code(&command);
            } else {
                document.subitem(place.then(" ", Markup::code(&command)));
            }
        }
        for condition in conditions(step) {
            document.subitem(condition);
        }
    }
    document.section("What it is based on");
    document.items(&plan.basis);
    let fingerprint = Markup::from("Fingerprint").then(" ", Markup::code(&plan.fingerprint));
    document.paragraph(fingerprint.then(".", ""));
    document.into_text()
}

/// The refusal as Markdown.
pub fn refusal_markdown(refusal: &Refusal) -> String {
    let mut document = Markdown::new(format!("Refused: {}", refusal.action));
    document.paragraph(format!("{}.", refusal.reason));
    if let Some(instead) = refusal.advice() {
        document.paragraph(format!("Instead: {instead}."));
    }
    checks_markdown(&mut document, &refusal.preflight);
    document.into_text()
}

/// The plan as a script for `sh`. The commands are those that rmqtop would run; the checks are
/// comments, because a script cannot wait for what another node sees. If a step has no such
/// command, the script fails before its first.
pub fn plan_script(plan: &Plan, ways: Ways<'_>, aim: &Aim) -> String {
    let mut text = Written::default();
    text.line("#!/bin/sh");
    text.comment(format_args!("{} on {}", plan.action, plan.cluster));
    text.comment(
        "This script checks nothing by itself. Run it line by line, and continue only \
        when",
    );
    text.comment("everything under \"then\" is true.");
    for check in &plan.preflight {
        let (id, (title, evidence), verdict) = (&check.id, check.statement(), word(check.verdict));
        text.comment(format_args!("{id} {title}: {verdict}"));
        for line in evidence {
            text.comment(format_args!("   {line}"));
        }
    }
    for sentence in &plan.blast_radius {
        text.comment(format_args!("Clients: {sentence}."));
    }
    text.line("set -eu");
    if let Some(reason) = script_obstacle(plan) {
        let message = format!("nothing was done: {reason}");
        text.line(format_args!("echo {} >&2", quoted(&message)));
        text.line("exit 2");
    }
    for (number, step) in (1..).zip(&plan.steps) {
        text.blank();
        text.comment(format_args!("{number}. {}", step.title));
        for question in &step.already {
            text.comment(format_args!("skip if: {question}"));
        }
        for question in &step.before {
            text.comment(format_args!("only if: {question}"));
        }
        if let Some(change) = &step.change {
            let line = if change.is_command() {
                let argv = ways.line(&step.host, change);
                command(&step.host, &argv.to_string(), ways)
            } else {
                aim.step_command(&change.argv().to_string())
            };
            match change.by_hand() {
                None if step.takes_back.is_some() => line.lines().for_each(|it| text.comment(it)),
                None => text.line(line),
                Some(words) => {
                    text.comment(words);
                    line.lines().for_each(|it| text.comment(it));
                }
            }
        }
        let limit = step.deadline.as_secs();
        for question in &step.after {
            text.comment(format_args!("then, within {limit} s: {question}"));
        }
    }
    text.into_text()
}

/// Why a script cannot do the plan's work. It must then run no step: a later one may delete what an earlier one was to save.
fn script_obstacle(plan: &Plan) -> Option<String> {
    let mut has_command = false;
    let mut by_hand = Vec::new();
    for (number, step) in (1_usize..).zip(&plan.steps) {
        if let Some(change) = &step.change
            && step.takes_back.is_none()
        {
            has_command = true;
            by_hand.extend(change.by_hand().map(|_| number));
        }
    }
    match by_hand.as_slice() {
        [] if has_command => None,
        [] => Some("this plan has no command for a shell".to_owned()),
        [step] => Some(format!("a shell cannot do step {step}; see its comments")),
        steps => Some(format!(
            "a shell cannot do steps {}; see their comments",
            some(steps)
        )),
    }
}

/// Quoted once for the host's shell (by `Argv`), and once more for this one.
fn command(host: &HostName, argv: &str, ways: Ways<'_>) -> String {
    match ways.ssh.get(host).map(String::as_str) {
        Some("local") => argv.to_owned(),
        destination => {
            let file = ways.ssh_config.map_or_else(String::new, |path| {
                format!("-F {} ", quoted(&path.to_string_lossy()))
            });
            let destination = destination.unwrap_or(host.as_str());
            format!("ssh {file}-- {} {}", quoted(destination), quoted(argv))
        }
    }
}

fn conditions(step: &Step) -> impl Iterator<Item = String> {
    let conditions = [
        ("skipped if:", &step.already),
        ("only if:", &step.before),
        ("done when:", &step.after),
    ];
    conditions.into_iter().flat_map(|(when, questions)| {
        let questions = questions.iter();
        questions.map(move |question| format!("{when} {question}"))
    })
}

fn checks_text(text: &mut Written, checks: &[Preflight]) {
    text.line("checks:");
    for check in checks {
        let (id, (title, evidence), verdict) = (&check.id, check.statement(), word(check.verdict));
        text.line(format_args!("  {verdict:<14} {id:<3} {title}"));
        text.each("                     ", evidence);
    }
}

fn checks_markdown(document: &mut Markdown, checks: &[Preflight]) {
    let rows = checks.iter().map(|check| {
        [
            check.id.clone(),
            word(check.verdict).to_owned(),
            check.title.clone(),
            check.evidence.join("; "),
        ]
    });
    document.section("Checks");
    document.table(["check", "verdict", "required", "found"], rows);
}

/// The verdict as a word, so that it never depends on colour alone.
pub fn word(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Passed => "passed",
        Verdict::Failed => "FAILED",
        Verdict::CannotTell => "CANNOT TELL",
        Verdict::NotApplicable => "not applicable",
        Verdict::Warning => "warning",
    }
}
