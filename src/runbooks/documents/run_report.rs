//! Owns a run as a report: as text, and as Markdown that reads like an incident report. No I/O; the
//! caller writes.

use super::export;
use crate::plan::{Plan, Verdict};
use crate::record::event::{RunOutcome, StepOutcome};
use crate::record::run::{RunRecord, StepRecord, StepState};
use rmqtop_model::Aim;
use rmqtop_model::text::escape::{code_block, code_span, markdown as escaped};
use std::fmt::Write;
use std::time::Duration;

/// The state of a run in one word, for a list, and whether it can be resumed.
pub fn state_word(record: &RunRecord) -> String {
    let word = match (&record.abandoned, &record.outcome) {
        (Some(_), _) => return "abandoned".to_owned(),
        (None, Some(outcome)) => outcome.word(),
        (None, None) => "not finished",
    };
    match record.closed() {
        None => format!("{word}, can be resumed"),
        Some(_) => word.to_owned(),
    }
}

/// How the run ended, in one sentence.
pub fn conclusion(record: &RunRecord) -> String {
    let end = end_of(record);
    match &record.abandoned {
        Some(signature) => format!(
            "{end} {} closed it at {}.",
            signature.who,
            signature.at.strftime("%Y-%m-%d %H:%M:%SZ")
        ),
        None => end,
    }
}

fn end_of(record: &RunRecord) -> String {
    match &record.outcome {
        None => "It is not finished: it is still running, or its process was killed.".to_owned(),
        Some(RunOutcome::Done) => {
            format!(
                "Done in {}; the cluster confirmed every step.",
                seconds(record.elapsed)
            )
        }
        Some(outcome) => sentence(&record.standing().map_or_else(
            || outcome.to_string(),
            |[done, left]| format!("{}: {done}; {left}", outcome.parts().0),
        )),
    }
}

fn sentence(words: &str) -> String {
    let mut chars = words.chars();
    let first = chars.next().map(|c| c.to_ascii_uppercase());
    first.into_iter().chain(chars).chain(['.']).collect()
}

/// The run as plain text.
pub fn text(record: &RunRecord) -> String {
    aimed_text(record, &Aim::default())
}

/// Like `text`, with commands that name their cluster.
pub fn aimed_text(record: &RunRecord, aim: &Aim) -> String {
    let mut lines = vec![
        format!(
            "{}  {} on {}",
            record.run, record.plan.action, record.plan.cluster
        ),
        format!(
            "by {} at {}",
            record.who,
            record.started.strftime("%Y-%m-%d %H:%M:%SZ")
        ),
    ];
    lines.extend(record.resumed.iter().map(|signature| {
        format!(
            "resumed by {} at {}",
            signature.who,
            signature.at.strftime("%Y-%m-%d %H:%M:%SZ")
        )
    }));
    lines.extend(copies(record).map(|(what, path)| format!("{what}: {path}")));
    lines.push(conclusion(record));
    lines.extend(record.measured());
    lines.extend(record.closing_lines(aim));
    lines.push(String::new());
    for (index, step) in record.steps.iter().enumerate() {
        lines.push(format!(
            "{}. {}  [{}]  {}",
            index + 1,
            step.title,
            step.host,
            state_words(step)
        ));
        lines.extend(
            details(step, aim)
                .into_iter()
                .map(|line| format!("   {line}")),
        );
    }
    lines.join("\n")
}

/// The run as Markdown.
pub fn markdown(record: &RunRecord) -> String {
    aimed_markdown(record, &Aim::default())
}

/// Like `markdown`, with commands that name their cluster.
pub fn aimed_markdown(record: &RunRecord, aim: &Aim) -> String {
    let plan = &record.plan;
    let mut out = format!(
        "# {} on {}\n\n{}\n\n",
        escaped(&plan.action.to_string()),
        escaped(&plan.cluster),
        escaped(&conclusion(record))
    );
    let mut facts = vec![
        ("Run", record.run.to_string()),
        ("By", record.who.clone()),
        (
            "Started",
            record.started.strftime("%Y-%m-%d %H:%M:%S UTC").to_string(),
        ),
    ];
    facts.extend(record.resumed.iter().map(|signature| {
        let at = signature.at.strftime("%Y-%m-%d %H:%M:%S UTC");
        ("Resumed", format!("by {} at {at}", signature.who))
    }));
    facts.push(("Took", seconds(record.elapsed)));
    facts.extend(copies(record));
    out.push_str("| | |\n|---|---|\n");
    for (name, value) in facts {
        // Writing to a string cannot fail.
        writeln!(out, "| {name} | {} |", escaped(&value)).ok();
    }
    out.push_str(&before(plan));
    out.push_str(&noticed(record));
    out.push_str("\n## What was done\n\n");
    for (index, step) in record.steps.iter().enumerate() {
        let at = when(record, step);
        writeln!(
            out,
            "{}. **{}** on {}{at}: {}",
            index + 1,
            escaped(&step.title),
            step.host,
            escaped(&state_words(step))
        )
        .ok();
        if let Some(command) = &step.command {
            let command = code_block(&aim.step_command(command)).replace('\n', "\n   ");
            writeln!(out, "\n   {command}\n").ok();
        }
        if let Some(end) = &step.command_end {
            writeln!(out, "   - the command: {}", escaped(end)).ok();
        }
        for line in &step.output {
            writeln!(out, "   - it printed: {}", code_span(line.as_str())).ok();
        }
    }
    out
}

/// What clients noticed in a drill.
fn noticed(record: &RunRecord) -> String {
    if record.plan.drill.is_none() {
        return String::new();
    }
    let mut out = String::from("\n## What clients noticed\n\n");
    for line in record.measured() {
        writeln!(out, "- {}", escaped(&line)).ok();
    }
    out.push_str("\n| after | |\n|---|---|\n");
    for (at, noticed) in record.changes() {
        let noticed = escaped(&noticed.to_string());
        writeln!(out, "| {:.2} s | {noticed} |", at.as_secs_f64()).ok();
    }
    out
}

/// When a step began, by the wall clock, and how long it took.
fn when(record: &RunRecord, step: &StepRecord) -> String {
    let Some(begun) = step.started else {
        return String::new();
    };
    let took = step.ended.map_or_else(String::new, |ended| {
        format!(" ({})", seconds(ended.saturating_sub(begun)))
    });
    match record.started.checked_add(begun) {
        Ok(at) => format!(" at {}{took}", at.strftime("%H:%M:%S")),
        Err(_beyond_time) => took,
    }
}

/// The copies of definitions, each with a label.
fn copies(record: &RunRecord) -> impl Iterator<Item = (&'static str, String)> {
    let paths = record.definitions.iter();
    paths.map(|path| ("Previous definitions", path.display().to_string()))
}

/// The state before the first step.
fn before(plan: &Plan) -> String {
    let mut out = String::from("\n## Before the run\n\n");
    if plan.blast_radius.is_empty() {
        out.push_str("Nothing was expected to be lost or unavailable.\n");
    }
    for line in &plan.blast_radius {
        writeln!(out, "- {}", escaped(line)).ok();
    }
    out.push_str("\n| check | | found |\n|---|---|---|\n");
    for check in &plan.preflight {
        writeln!(
            out,
            "| {} {} | {} | {} |",
            check.id,
            escaped(&check.title),
            verdict_word(check.verdict),
            escaped(&check.evidence.join("; "))
        )
        .ok();
    }
    out
}

fn details(step: &StepRecord, aim: &Aim) -> Vec<String> {
    let mut lines = Vec::new();
    lines.extend(
        step.brief_command()
            .map(|command| format!("$ {}", aim.step_command(&command))),
    );
    lines.extend(step.output.iter().map(|line| format!("| {line}")));
    lines.extend(step.command_end.clone());
    if step.outcome().is_none() {
        lines.extend(
            step.waiting
                .as_ref()
                .map(|words| format!("last seen: {words}")),
        );
    }
    lines
}

fn state_words(step: &StepRecord) -> String {
    match &step.state {
        StepState::Pending => "not started".to_owned(),
        StepState::Checking => "its preconditions were being checked".to_owned(),
        StepState::Sent => "its command was sent, but its result is not known".to_owned(),
        StepState::Waiting => "it was waiting for its postcondition".to_owned(),
        StepState::Over { result } => match (result, &step.shortfall) {
            (StepOutcome::Done { .. }, Some(shortfall)) => format!("done in part: {shortfall}"),
            _ => result.to_string(),
        },
    }
}

fn verdict_word(verdict: Verdict) -> &'static str {
    export::word(verdict)
}

fn seconds(duration: Duration) -> String {
    format!("{:.1} s", duration.as_secs_f64())
}
