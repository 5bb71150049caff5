//! Prints the events of a run: all of them in a pipe, and one line for each step on a terminal.

use super::Out;
use crate::commands::run::RunFormat;
use rmqtop_commands::shell::argv::brief;
use rmqtop_runbooks::{
    Action, Noticed, Plan, RunEvent, RunEventKind, RunOutcome, RunRecord, Step, StepOutcome,
};
use std::io::IsTerminal;

/// How many lines of its output a step shows if it went wrong.
const TAIL: usize = 3;

/// How much of a run is printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Narration {
    Events(RunFormat),
    Steps,
}

impl Narration {
    pub(crate) fn of(format: RunFormat, is_verbose: bool) -> Self {
        if format == RunFormat::Text && !is_verbose && std::io::stdout().is_terminal() {
            Self::Steps
        } else {
            Self::Events(format)
        }
    }

    pub(crate) fn format(self) -> RunFormat {
        match self {
            Self::Events(format) => format,
            Self::Steps => RunFormat::Text,
        }
    }

    /// `record` has the event already.
    pub(crate) fn print(
        self,
        event: &RunEvent,
        record: &RunRecord,
        out: &Out,
    ) -> anyhow::Result<()> {
        match self {
            Self::Events(format) => print_event(event, &record.plan, format, out),
            Self::Steps => print_step(event, record, out),
        }
    }
}

/// The words for the end of a step, and how many lines of its output follow them.
fn step_end(own: Option<&Step>, outcome: &StepOutcome) -> (String, usize) {
    let counts = own.is_some_and(|it| it.message_call().is_some());
    match outcome {
        StepOutcome::Done { .. } if counts => (outcome.to_string(), 0),
        StepOutcome::Done { .. } => ("done".to_owned(), 0),
        StepOutcome::AlreadySo { .. } => ("nothing to do".to_owned(), 0),
        StepOutcome::NotRun { .. } => ("not run".to_owned(), 0),
        // The run ends with the reason, unless this step only takes an earlier one back.
        _ if own.is_some_and(|it| it.takes_back.is_some()) => (outcome.to_string(), TAIL),
        StepOutcome::Failed { .. } => ("failed".to_owned(), TAIL),
        StepOutcome::Stopped { .. } => ("stopped".to_owned(), TAIL),
        StepOutcome::Unknown { .. } => ("not known".to_owned(), TAIL),
    }
}

/// Of many deletes, only the last and those that go wrong keep their line.
fn is_routine(plan: &Plan, step: usize, outcome: &StepOutcome) -> bool {
    matches!(outcome, StepOutcome::Done { .. })
        && step + 1 < plan.steps.len()
        && plan.steps.len() > 10
        && matches!(plan.action, Action::QueueDelete { .. })
        && plan.action.saves_to().is_none()
}

/// The current step rewrites its line until it ends.
fn print_step(event: &RunEvent, record: &RunRecord, out: &Out) -> anyhow::Result<()> {
    let plan = &record.plan;
    let head = |step: usize| {
        let title = plan.steps.get(step).map_or("", |it| it.title.as_str());
        format!(
            "{:>6.1}s  {}/{} {title}",
            event.elapsed.as_secs_f64(),
            step + 1,
            plan.steps.len()
        )
    };
    match &event.what {
        RunEventKind::StepStarted { step } => out.status(&head(*step))?,
        RunEventKind::Output { step, line, .. } => {
            out.status(&format!("{}: {line}", head(*step)))?;
        }
        RunEventKind::Waiting { step, words, .. } => {
            out.status(&format!("{}: {words}", head(*step)))?;
        }
        RunEventKind::Sending { .. }
        | RunEventKind::CommandEnded { .. }
        | RunEventKind::Shortfall { .. } => {}
        RunEventKind::StepEnded {
            step,
            outcome: StepOutcome::NotRun { .. },
        } if record
            .steps
            .get(*step)
            .is_some_and(|step| step.started.is_none()) => {}
        RunEventKind::StepEnded { step, outcome } if is_routine(plan, *step, outcome) => {}
        RunEventKind::Ended { .. } if record.standing().is_some() => out.status("")?,
        RunEventKind::StepEnded { step, outcome } => {
            let (end, tail) = step_end(plan.steps.get(*step), outcome);
            out.status("")?;
            out.line(&format!("{}: {end}", head(*step)))?;
            let ended = record.steps.get(*step).into_iter();
            for line in ended.flat_map(|step| step.last_words(tail)) {
                out.line(&format!("           | {line}"))?;
            }
        }
        // The line of its last step has the result.
        RunEventKind::Ended {
            outcome: RunOutcome::Done,
        } if plan
            .steps
            .last()
            .is_some_and(|it| it.message_call().is_some()) => {}
        RunEventKind::Announced { .. }
        | RunEventKind::Resumed { .. }
        | RunEventKind::Amended { .. }
        | RunEventKind::Abandoned { .. }
        | RunEventKind::Uncopied { .. }
        | RunEventKind::Noticed { .. }
        | RunEventKind::Ended { .. } => {
            out.status("")?;
            print_event(event, plan, RunFormat::Text, out)?;
        }
    }
    Ok(())
}

/// Prints an event.
pub(crate) fn print_event(
    event: &RunEvent,
    plan: &Plan,
    format: RunFormat,
    out: &Out,
) -> anyhow::Result<()> {
    match format {
        RunFormat::Jsonl => out.line(&serde_json::to_string(event)?)?,
        RunFormat::Text => {
            if let Some(line) = narrate(&event.what, plan, out) {
                let at = out.dim(format!("{:>6.1}s", event.elapsed.as_secs_f64()));
                out.line(&format!("{at}  {line}"))?;
            }
        }
    }
    Ok(())
}

/// Formats an event as a line; `None` if the event has nothing to show.
fn narrate(what: &RunEventKind, plan: &Plan, out: &Out) -> Option<String> {
    let total = plan.steps.len();
    let title = |step: usize| plan.steps.get(step).map_or("", |step| step.title.as_str());
    Some(match what {
        RunEventKind::Announced { definitions, .. } if definitions.is_empty() => return None,
        RunEventKind::Announced { definitions, .. } => {
            let paths: Vec<String> = definitions
                .iter()
                .map(|path| path.display().to_string())
                .collect();
            let previous = if matches!(plan.action, Action::DefinitionsSave { .. }) {
                ""
            } else {
                "previous "
            };
            format!(
                "the {previous}definitions are saved in {}",
                paths.join(" and ")
            )
        }
        RunEventKind::Resumed { who, .. } => format!("resumed by {who}"),
        RunEventKind::Abandoned { who, .. } => format!("closed by {who}"),
        RunEventKind::StepStarted { step } => {
            format!("step {} of {total}: {}", step + 1, title(*step))
        }
        RunEventKind::Sending { command, .. } => {
            format!("  $ {}", out.aim().step_command(&brief(command)))
        }
        RunEventKind::Output { line, .. } => format!("  | {line}"),
        RunEventKind::CommandEnded { words, .. } => format!("  {words}"),
        RunEventKind::Waiting { words, .. } => format!("  waiting: {words}"),
        RunEventKind::Shortfall { words, .. } => format!("  in part: {words}"),
        RunEventKind::Uncopied { host, reason } => {
            format!("  {host} could not add to its copy of the journal: {reason}")
        }
        // There is an advert every second, and the summary has those that matter. An amended plan was just shown.
        RunEventKind::Amended { .. }
        | RunEventKind::Noticed {
            noticed: Noticed::Advert { .. },
            ..
        } => return None,
        RunEventKind::Noticed { after, noticed } => {
            format!("  at {:.2} s {noticed}", after.as_secs_f64())
        }
        RunEventKind::StepEnded { step, outcome } => {
            format!("step {} {outcome}", step + 1)
        }
        RunEventKind::Ended {
            outcome: RunOutcome::Done,
        } => "done: the cluster confirmed every step".to_owned(),
        RunEventKind::Ended { outcome } => outcome.to_string(),
    })
}
