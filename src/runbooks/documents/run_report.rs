//! A run as a report: as text, and as Markdown that reads like an incident report.

use crate::plan::Plan;
use crate::record::event::{RunOutcome, StepOutcome};
use crate::record::run::{RunRecord, StepRecord, StepState};
use rmqtop_model::text::words::capitalised;
use rmqtop_model::{Aim, Document, DocumentFormat, Markup};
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
        Some(outcome) => {
            let words = match record.standing() {
                Some([done, left]) => format!("{}: {done}; {left}.", outcome.parts().0),
                None => format!("{outcome}."),
            };
            capitalised(&words)
        }
    }
}

/// The run as plain text. Its commands name their cluster by `aim`.
pub fn text(record: &RunRecord, aim: &Aim) -> String {
    const TIME: &str = "%Y-%m-%d %H:%M:%SZ";
    let mut document = Document::new(DocumentFormat::Text);
    document.paragraph(format!(
        "{}  {} on {}",
        record.run, record.plan.action, record.plan.cluster
    ));
    document.paragraph(format!(
        "by {} at {}",
        record.who,
        record.started.strftime(TIME)
    ));
    for signature in &record.resumed {
        document.paragraph(format!(
            "resumed by {} at {}",
            signature.who,
            signature.at.strftime(TIME)
        ));
    }
    for (label, path) in copies(record) {
        document.paragraph(format!("{label}: {path}"));
    }
    document.paragraph(conclusion(record));
    document.items(record.measured());
    document.items(record.closing_lines(aim));
    document.gap();
    for (number, step) in (1..).zip(&record.steps) {
        document.numbered_item(
            number,
            format!("{}  [{}]  {}", step.title, step.host, state_words(step)),
        );
        for line in details(step, aim) {
            document.subitem(line);
        }
    }
    document.into_text()
}

/// The run as Markdown. Its commands name their cluster by `aim`.
pub fn markdown(record: &RunRecord, aim: &Aim) -> String {
    let plan = &record.plan;
    let mut document = Document::titled(
        DocumentFormat::Markdown,
        &format!("{} on {}", plan.action, plan.cluster),
    );
    document.paragraph(conclusion(record));
    document.table(["", ""], facts(record));
    before_the_run(&mut document, plan);
    if plan.drill.is_some() {
        what_clients_noticed(&mut document, record);
    }
    document.section("What was done");
    for (number, step) in (1..).zip(&record.steps) {
        let result = format!("{}{}: {}", step.host, when(record, step), state_words(step));
        document.numbered_item(number, Markup::bold(&step.title).then(" on ", result));
        if let Some(command) = &step.command {
            document.item_code(&aim.step_command(command));
        }
        if let Some(end) = &step.command_end {
            document.subitem(format!("the command: {end}"));
        }
        for line in &step.output {
            document.subitem(Markup::from("it printed").then(": ", Markup::code(line.as_str())));
        }
    }
    document.into_text()
}

/// Who ran it and when, each fact with its label.
fn facts(record: &RunRecord) -> Vec<[String; 2]> {
    const TIME: &str = "%Y-%m-%d %H:%M:%S UTC";
    let mut facts = vec![
        ("Run", record.run.to_string()),
        ("By", record.who.clone()),
        ("Started", record.started.strftime(TIME).to_string()),
    ];
    for signature in &record.resumed {
        let at = signature.at.strftime(TIME);
        facts.push(("Resumed", format!("by {} at {at}", signature.who)));
    }
    facts.push(("Took", seconds(record.elapsed)));
    facts.extend(copies(record));
    let rows = facts.into_iter();
    rows.map(|(label, value)| [label.to_owned(), value])
        .collect()
}

fn what_clients_noticed(document: &mut Document, record: &RunRecord) {
    document.section("What clients noticed");
    document.items(record.measured());
    let mut rows = Vec::new();
    for (at, noticed) in record.changes() {
        rows.push([format!("{:.2} s", at.as_secs_f64()), noticed.to_string()]);
    }
    document.table(["after", ""], rows);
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

fn before_the_run(document: &mut Document, plan: &Plan) {
    document.section("Before the run");
    if plan.effects.is_empty() {
        document.paragraph("Nothing was expected to be lost or unavailable.");
    }
    document.items(plan.blast_radius());
    let rows = plan.preflight.iter().map(|check| {
        [
            format!("{} {}", check.id, check.title),
            check.verdict.word().to_owned(),
            check.evidence.join("; "),
        ]
    });
    document.table(["check", "", "found"], rows);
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

fn seconds(duration: Duration) -> String {
    format!("{:.1} s", duration.as_secs_f64())
}
