//! A whole plan, or a refusal, as a document. `summary` has their short forms.

use crate::advice::refusal::Refusal;
use crate::plan::{Plan, Preflight, Step};
use rmqtop_commands::Change;
use rmqtop_model::{Document, DocumentFormat, Markup};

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

pub fn plan(plan: &Plan, format: DocumentFormat, shown: Repeats) -> String {
    let title = format!("Plan: {} on {}", plan.action, plan.cluster);
    let mut document = Document::titled(format, &title);
    write_checks(&mut document, &plan.preflight);
    document.section(if plan.is_advice() {
        "What to do"
    } else {
        "What it does to clients"
    });
    if plan.effects.is_empty() {
        document.item("nothing");
    }
    document.items(plan.blast_radius());
    if !plan.is_advice() {
        write_steps(&mut document, &plan.steps, shown);
        document.section(&format!("Based on (fingerprint {})", plan.fingerprint));
        document.items(&plan.basis);
    }
    document.into_text()
}

pub fn refusal(refusal: &Refusal, format: DocumentFormat) -> String {
    let mut document = refusal_head(refusal, format);
    if let Some(advice) = refusal.advice() {
        document.labelled("Instead", advice);
    }
    if !refusal.preflight.is_empty() {
        write_checks(&mut document, &refusal.preflight);
    }
    document.into_text()
}

/// A reason may name many queues, which is too long for a heading in a ticket.
pub(super) fn refusal_head(refusal: &Refusal, format: DocumentFormat) -> Document {
    let title = format!("Refused: {}", refusal.action);
    if format == DocumentFormat::Text {
        return Document::titled(format, &format!("{title}: {}", refusal.reason));
    }
    let mut document = Document::titled(format, &title);
    document.paragraph(format!("{}.", refusal.reason));
    document
}

fn write_steps(document: &mut Document, steps: &[Step], shown: Repeats) {
    document.section("Steps");
    let mut is_cut = false;
    let mut previous = None;
    for (number, step) in (1..).zip(steps) {
        let limit = format!("(within {} s)", step.deadline.as_secs());
        document.numbered_item(number, Markup::bold(&step.title).then(" ", limit));
        let is_repeat = previous.is_some_and(|previous| repeats(previous, step));
        previous = Some(step);
        if is_repeat && shown == Repeats::Folded {
            continue;
        }
        if let Some(argv) = step.argv() {
            // A ticket is the record of what was run, so it has whole scripts.
            let command = match document.format() {
                DocumentFormat::Text => argv.brief(),
                DocumentFormat::Markdown => argv.to_string(),
            };
            is_cut |= command != argv.to_string();
            write_command(document, step, &command);
        }
        for (label, questions) in [
            ("skipped if", &step.already),
            ("only if", &step.before),
            ("done when", &step.after),
        ] {
            for question in questions {
                document.subitem(format!("{label}: {question}"));
            }
        }
    }
    if is_cut {
        document.paragraph("…: `rmqtop plan` with `--format sh` shows the commands in full");
    }
}

fn write_command(document: &mut Document, step: &Step, command: &str) {
    let place = Markup::from(format!("{}:", step.place()));
    if command.contains('\n') {
        document.subitem(place);
        document.item_code(command);
    } else {
        document.subitem(place.then(" ", Markup::code(command)));
    }
}

/// A terminal is too narrow for the table, so there the evidence goes below each check.
fn write_checks(document: &mut Document, checks: &[Preflight]) {
    document.section("Checks");
    if document.format() == DocumentFormat::Markdown {
        let rows = checks.iter().map(|check| {
            [
                check.id.clone(),
                check.verdict.word().to_owned(),
                check.title.clone(),
                check.evidence.join("; "),
            ]
        });
        document.table(["check", "verdict", "required", "found"], rows);
        return;
    }
    for check in checks {
        let (statement, evidence) = check.statement();
        document.item(format!(
            "{:<14} {:<3} {statement}",
            check.verdict.word(),
            check.id
        ));
        for line in evidence {
            document.item(format!("{:<18} {line}", ""));
        }
    }
}
