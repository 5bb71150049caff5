//! A plan or refusal as short as a terminal needs it: what matters first, and a line for each step.

use super::export::word;
use super::plan::{Plan, Preflight, Refusal, Step, Verdict};
use super::written::Written;
use crate::invocation::Change;
use crate::model::words::count;

pub(crate) fn plan(plan: &Plan) -> String {
    let mut text = Written::default();
    text.line(format_args!("plan: {} on {}", plan.action, plan.cluster));
    if plan.blast_radius.is_empty() {
        text.line("- no effect on clients or data");
    }
    text.each("- ", effects(plan));
    checks(&mut text, &plan.preflight, "");
    // A step that is repeated on each load balancer shares its line.
    let stem = |step: &Step| {
        step.title
            .replacen(&format!("HAProxy on {}", step.host), "each HAProxy", 1)
    };
    let mut number = 1;
    for steps in plan
        .steps
        .chunk_by(|one, next| one.host != next.host && stem(one) == stem(next))
    {
        let title = match steps {
            [only] => only.title.clone(),
            several => several.first().map(stem).unwrap_or_default(),
        };
        let last = number + steps.len() - 1;
        let numbers = if last == number {
            number.to_string()
        } else {
            format!("{number}-{last}")
        };
        text.line(format_args!("{numbers:>5}. {title}"));
        number = last + 1;
    }
    text.into_text()
}

/// Losses first. Other effects on one member share a line, and what HAProxy does is left to the steps.
fn effects(plan: &Plan) -> Vec<String> {
    if plan.is_advice() {
        return plan.blast_radius.clone();
    }
    let steers = plan
        .steps
        .iter()
        .any(|it| matches!(it.change, Some(Change::Haproxy(_))));
    let is_step =
        |line: &String| steers && line.contains("HAProxy on ") && line.contains(" out until ");
    let is_loss = |line: &String| {
        [
            " lost",
            " deleted",
            " dropped",
            " lose a replica",
            " loses a replica",
        ]
        .iter()
        .any(|it| line.contains(it))
    };
    let (losses, mut others): (Vec<String>, Vec<String>) = plan
        .blast_radius
        .iter()
        .filter(|it| is_loss(it) || !is_step(it))
        .cloned()
        .partition(is_loss);
    others.dedup_by(|next, line| {
        let same = next
            .split_once(": ")
            .filter(|(member, _)| member.contains('@') && line.starts_with(&format!("{member}: ")));
        line.extend(same.into_iter().flat_map(|(_, effect)| ["; ", effect]));
        same.is_some()
    });
    [losses, others].concat()
}

pub(crate) fn refusal(refusal: &Refusal) -> String {
    let mut text = Written::default();
    text.line(format_args!(
        "refused: {}: {}",
        refusal.action, refusal.reason
    ));
    text.each("instead: ", &refusal.instead);
    checks(&mut text, &refusal.preflight, &refusal.reason);
    text.into_text()
}

/// `said` stands above already.
fn checks(text: &mut Written, checks: &[Preflight], said: &str) {
    for check in checks.iter().filter(|it| !it.is_quiet()) {
        let evidence: Vec<&str> = check
            .evidence
            .iter()
            .map(String::as_str)
            .filter(|it| *it != said)
            .collect();
        let words = if evidence.is_empty() {
            format!("it requires that {}", check.title)
        } else {
            evidence.join("; ")
        };
        text.line(format_args!(
            "{} {}: {words}",
            word(check.verdict),
            check.id
        ));
    }
    let passed = checks
        .iter()
        .filter(|it| it.verdict == Verdict::Passed)
        .count();
    if passed > 0 {
        text.line(format_args!(
            "{} passed; --verbose shows everything",
            count(passed, "check")
        ));
    }
}
