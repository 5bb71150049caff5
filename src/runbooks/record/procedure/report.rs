//! The words for a procedure: its outline, where it stands, and its record as text or as Markdown.

use super::{
    Attempt, Decision, FailureChoice, ProcedureOutcome, ProcedureRecord, ProcedureStepState,
};
use jiff::Timestamp;
use rmqtop_model::procedure::filled;
use rmqtop_model::text::secrets::mask;
use rmqtop_model::text::shown_lines;
use rmqtop_model::text::words::count;
use rmqtop_model::{Document, DocumentFormat, Markup, Shown, Task};
use std::fmt::Write;

/// Said wherever a command is about to run.
pub const UNCHECKED: &str = "Commands run on this machine, as you. Their effects are unknown: rmqtop cannot check or undo them.";

fn time(at: Timestamp) -> impl std::fmt::Display {
    at.strftime("%Y-%m-%d %H:%M:%S UTC")
}

impl Attempt {
    /// How it ended.
    fn result(&self) -> String {
        let mut words = match &self.outcome {
            None => "its end is unknown".to_owned(),
            Some(ProcedureOutcome::Done) => "done".to_owned(),
            Some(ProcedureOutcome::DoneInPart(rest)) => format!("done in part: {rest}"),
            Some(ProcedureOutcome::Lapsed(reason)) => reason.clone(),
            Some(ProcedureOutcome::Agreed) => format!("{} said yes", self.who),
            Some(ProcedureOutcome::Declined) => format!("{} said no", self.who),
            Some(ProcedureOutcome::NotRun(reason)) => format!("not run: {reason}"),
            Some(ProcedureOutcome::Failed(reason)) => format!("failed: {reason}"),
            Some(ProcedureOutcome::Unknown(reason)) => format!("its end is unknown: {reason}"),
        };
        if let Some(run) = &self.run {
            write!(words, " (run {run})").ok();
        }
        words
    }

    /// How it ended, and what the operator made of that.
    pub fn words(&self) -> String {
        let parts =
            std::iter::once(self.result()).chain(self.decisions.iter().map(Decision::words));
        Shown::new(&parts.collect::<Vec<_>>().join("; ")).to_string()
    }

    /// The same, with the time of each part.
    fn timed(&self, is_running: bool) -> String {
        let is_instant = matches!(
            self.outcome,
            Some(
                ProcedureOutcome::Agreed | ProcedureOutcome::Declined | ProcedureOutcome::Lapsed(_)
            )
        );
        let start = (!is_instant).then(|| format!("{} started it", self.who));
        let start = start.map(|words| (Some(self.started), words));
        let end = (
            self.ended,
            if is_running {
                "running".to_owned()
            } else {
                self.result()
            },
        );
        let decisions = self
            .decisions
            .iter()
            .map(|decision| (Some(decision.at), decision.words()));
        let parts = start.into_iter().chain([end]).chain(decisions);
        let parts = parts.map(|(at, words)| {
            at.map_or_else(String::new, |at| format!("{}: ", time(at))) + &words
        });
        Shown::new(&parts.collect::<Vec<_>>().join("; ")).to_string()
    }
}

impl Decision {
    fn words(&self) -> String {
        format!("{} chose: {}", self.who, self.choice.words())
    }
}

impl ProcedureRecord {
    pub fn has_commands_left(&self) -> bool {
        let rest = self
            .procedure
            .steps
            .iter()
            .skip(self.next_step().unwrap_or(usize::MAX));
        rest.into_iter()
            .any(|step| matches!(step.task, Task::Command(_)))
    }

    pub fn values_line(&self) -> String {
        let values = self.procedure.parameters.iter().filter_map(|parameter| {
            let value = self.source.values.get(&parameter.name)?;
            Some(format!("{}={}", parameter.name, Shown::new(value)))
        });
        values.collect::<Vec<_>>().join("  ")
    }

    /// What became of a step, once it was begun.
    pub fn note(&self, step: usize) -> Option<String> {
        let attempt = self.last_attempt(step)?;
        Some(match self.state(step) {
            ProcedureStepState::Running => "running".to_owned(),
            ProcedureStepState::Pending
            | ProcedureStepState::Undecided
            | ProcedureStepState::Done
            | ProcedureStepState::Skipped => attempt.words(),
        })
    }

    /// Such as `stopped at step 3 of 5`.
    pub fn standing(&self) -> String {
        let all = self.attempts.len();
        let Some(next) = self.next_step() else {
            let chose = |choice: FailureChoice, words: &str| {
                let last = (0..all).filter_map(|step| self.last_attempt(step)?.decisions.last());
                let times = last.filter(|decision| decision.choice == choice).count();
                (times > 0).then(|| format!(", {} {words}", count(times, "step")))
            };
            let others = [
                chose(FailureChoice::ByHand, "by hand"),
                chose(FailureChoice::Skip, "skipped"),
            ];
            let others: String = others.into_iter().flatten().collect();
            let extent = if self.has_gaps() { " in part" } else { "" };
            return format!("done{extent}{others}");
        };
        let verb = match &self.abandoned_by {
            Some(_) => "abandoned at",
            None if self.is_live => "running",
            None => "stopped at",
        };
        format!("{verb} step {} of {all}", next + 1)
    }

    /// A step in full: its title if it has one, and then every line of its task.
    pub fn step_lines(&self, index: usize) -> Vec<String> {
        let Some((_, step, task)) = self.steps().nth(index) else {
            return Vec::new();
        };
        let mut lines: Vec<String> = step
            .title
            .iter()
            .map(|title| Shown::new(&filled(title, &self.source.values)).to_string())
            .collect();
        for (place, line) in shown_lines(&task.text()).iter().enumerate() {
            let kind = if place == 0 { task.kind() } else { "" };
            lines.push(format!("{kind:<7} {line}"));
        }
        lines
    }

    /// The steps from `first` on, numbered, each with what became of it.
    pub fn checklist(&self, first: usize) -> String {
        let mut lines = Vec::new();
        for step in first..self.attempts.len() {
            for (place, line) in self.step_lines(step).iter().enumerate() {
                lines.push(match place {
                    0 => format!("{:>3}. {line}", step + 1),
                    _ => format!("     {line}"),
                });
            }
            lines.extend(self.note(step).map(|note| format!("     -> {note}")));
        }
        lines.join("\n")
    }

    pub fn heading(&self) -> String {
        let heading = format!(
            "procedure {} on {}: {}",
            self.name(),
            self.source.cluster,
            self.procedure.title
        );
        Shown::new(&heading).to_string()
    }

    fn history(&self, step: usize) -> impl Iterator<Item = (String, &Attempt)> {
        let attempts = self.attempts.get(step).map_or(&[][..], Vec::as_slice);
        attempts.iter().enumerate().map(move |(place, attempt)| {
            let is_running =
                place + 1 == attempts.len() && self.state(step) == ProcedureStepState::Running;
            (attempt.timed(is_running), attempt)
        })
    }

    /// Every attempt, with its output.
    pub fn text(&self) -> String {
        let mut lines = vec![
            self.heading(),
            format!("{} by {}: {}", self.run, self.who, self.standing()),
            self.values_line(),
        ];
        lines.retain(|line| !line.is_empty());
        for step in 0..self.attempts.len() {
            lines.push(format!(
                "{:>3}. {}",
                step + 1,
                self.step_lines(step).join("\n     ")
            ));
            for (words, attempt) in self.history(step) {
                lines.push(format!("     -> {words}"));
                let output = attempt.output.iter();
                lines.extend(output.map(|line| format!("        | {}", Shown::new(line))));
            }
        }
        lines.join("\n")
    }

    /// For a ticket. An outline has no run yet.
    pub fn markdown(&self) -> String {
        let mut document = Document::titled(DocumentFormat::Markdown, &self.procedure.title);
        document.item(format!("Cluster: {}", self.source.cluster));
        document.item(format!("File: {}", self.source.file.display()));
        let has_begun = self.attempts.iter().any(|attempts| !attempts.is_empty());
        if has_begun {
            let started = time(self.started);
            document.item(format!("Run: {}, by {}, {started}", self.run, self.who));
            document.item(format!("Outcome: {}", self.standing()));
        }
        for (name, value) in &self.source.values {
            document.item(Markup::code(name).then(": ", value));
        }
        for (index, step, task) in self.steps() {
            let number = index + 1;
            document.section(&match &step.title {
                Some(title) => format!("Step {number}: {}", filled(title, &self.source.values)),
                None => format!("Step {number}"),
            });
            document.code(&without_secrets(&task.text()));
            for (words, attempt) in self.history(index) {
                document.paragraph(words);
                if !attempt.output.is_empty() {
                    document.code(&without_secrets(&attempt.output.join("\n")));
                }
            }
            if has_begun && self.last_attempt(index).is_none() {
                document.paragraph("Not reached.");
            }
        }
        document.section("The file");
        document.code(&without_secrets(&self.source.text));
        document.into_text()
    }
}

/// A command, its output or the procedure's file, fit for a ticket.
fn without_secrets(text: &str) -> String {
    let lines = shown_lines(&mask(text));
    let lines: Vec<&str> = lines.iter().map(Shown::as_str).collect();
    lines.join("\n")
}
