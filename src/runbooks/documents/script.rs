//! A plan as a shell script that a person could run without rmqtop.

use crate::plan::{Plan, Step};
use rmqtop_commands::shell::argv::quoted;
use rmqtop_commands::{Argv, Change, Rights};
use rmqtop_model::text::words::some;
use rmqtop_model::{Aim, HostName, Inventory};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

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

/// The commands are those that rmqtop would run. The checks are comments, because a script cannot wait for what another
/// node sees. If a step has no such command, the script fails before its first.
pub fn for_plan(plan: &Plan, ways: Ways<'_>, aim: &Aim) -> String {
    let mut lines = vec![
        "#!/bin/sh".to_owned(),
        comment(&format!("{} on {}", plan.action, plan.cluster)),
        comment(
            "This script checks nothing by itself. Run it line by line, and continue only when",
        ),
        comment("everything under \"then\" is true."),
    ];
    for check in &plan.preflight {
        let (statement, evidence) = check.statement();
        lines.push(comment(&format!(
            "{} {statement}: {}",
            check.id,
            check.verdict.word()
        )));
        for line in evidence {
            lines.push(comment(&format!("   {line}")));
        }
    }
    for effect in &plan.effects {
        lines.push(comment(&format!("Clients: {effect}.")));
    }
    lines.push("set -eu".to_owned());
    if let Some(reason) = obstacle(plan) {
        let message = format!("nothing was done: {reason}");
        lines.push(format!("echo {} >&2", quoted(&message)));
        lines.push("exit 2".to_owned());
    }
    for (number, step) in (1..).zip(&plan.steps) {
        lines.push(String::new());
        lines.push(comment(&format!("{number}. {}", step.title)));
        lines.extend(step_lines(step, ways, aim));
    }
    lines.join("\n") + "\n"
}

fn step_lines(step: &Step, ways: Ways<'_>, aim: &Aim) -> Vec<String> {
    let mut lines = Vec::new();
    for question in &step.already {
        lines.push(comment(&format!("skip if: {question}")));
    }
    for question in &step.before {
        lines.push(comment(&format!("only if: {question}")));
    }
    if let Some(change) = &step.change {
        let line = if change.is_command() {
            command(&step.host, &ways.line(&step.host, change).to_string(), ways)
        } else {
            aim.step_command(&change.argv().to_string())
        };
        if let Some(instruction) = change.by_hand() {
            lines.push(comment(instruction));
        }
        if change.by_hand().is_some() || step.takes_back.is_some() {
            lines.extend(line.lines().map(comment));
        } else {
            lines.push(line);
        }
    }
    let limit = step.deadline.as_secs();
    for question in &step.after {
        lines.push(comment(&format!("then, within {limit} s: {question}")));
    }
    lines
}

/// One line, whatever the names in `text` contain.
fn comment(text: &str) -> String {
    format!("# {}", text.replace(char::is_control, " "))
}

/// Why a script cannot do the plan's work. It must then run no step: a later one may delete what an earlier one was to save.
fn obstacle(plan: &Plan) -> Option<String> {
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
