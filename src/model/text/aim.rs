//! The commands in rmqtop's advice. Only an `Aim` puts one into words, so that a pasted command goes to no other
//! cluster. Findings and planners use the aim of their model.

use crate::name::RunId;
use std::fmt::Display;

/// A command that asks a cluster. It has no `Display`, which would leave the cluster out.
#[derive(Debug)]
pub enum Rmqtop {
    Check,
    /// `check` with a broker's log from a file.
    CheckLog,
    Connections,
    Lint,
    /// The rows of this pane.
    List(&'static str),
    /// The log lines with these words.
    Logs(&'static str),
    Plan(String),
    Policies,
    LogFaults,
    /// Prints the probe of a host.
    Probe,
    Queues,
    Resume(String),
    Rights,
    Route,
    Run(String),
    Status,
    Undo(RunId),
}

impl Rmqtop {
    /// Runs a runbook, whose arguments are quoted for a shell.
    pub fn run(runbook: impl Display) -> Self {
        Self::Run(runbook.to_string())
    }

    /// Plans a runbook, whose arguments are quoted for a shell.
    pub fn plan(runbook: impl Display) -> Self {
        Self::Plan(runbook.to_string())
    }

    /// Resumes a run, given by its id or a placeholder.
    pub fn resume(run: impl Display) -> Self {
        Self::Resume(run.to_string())
    }

    /// The pane or the runbook, as the palette finds it; `None` if it needs a shell.
    fn in_console(&self) -> Option<String> {
        Some(match self {
            Self::Check => ":overview".to_owned(),
            Self::Connections => ":connections".to_owned(),
            Self::List(pane) => format!(":{}", pane.split(' ').next()?),
            Self::Logs(filter) => format!(":logs /{filter}"),
            Self::LogFaults => ":logs".to_owned(),
            Self::Plan(runbook) | Self::Run(runbook) => runbook.clone(),
            Self::Policies => ":policies".to_owned(),
            Self::Queues => ":queues".to_owned(),
            Self::Route => ":route".to_owned(),
            Self::Status => ":nodes".to_owned(),
            Self::CheckLog
            | Self::Lint
            | Self::Probe
            | Self::Resume(_)
            | Self::Rights
            | Self::Undo(_) => return None,
        })
    }

    fn into_words(self) -> String {
        match self {
            Self::Check => "check".to_owned(),
            Self::CheckLog => "check --broker-log FILE".to_owned(),
            Self::Connections => "connections".to_owned(),
            Self::Lint => "lint".to_owned(),
            Self::List(pane) => format!("list {pane}"),
            Self::Logs(filter) => format!("logs --filter '{filter}'"),
            Self::LogFaults => "logs --faults".to_owned(),
            Self::Plan(runbook) => format!("plan {runbook}"),
            Self::Policies => "policies".to_owned(),
            Self::Probe => "rights --probe HOST".to_owned(),
            Self::Queues => "queues".to_owned(),
            Self::Resume(run) => format!("resume {run}"),
            Self::Rights => "rights".to_owned(),
            Self::Route => "route EXCHANGE KEY".to_owned(),
            Self::Run(runbook) => format!("run {runbook}"),
            Self::Status => "status".to_owned(),
            Self::Undo(run) => format!("undo {run}"),
        }
    }
}

/// How advice names a command.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Aim {
    /// The options that choose a cluster, each after a space. They hold no password.
    options: String,
    /// Whether the reader is in a console, and needs no shell.
    is_in_console: bool,
}

impl Aim {
    pub const fn new(options: String) -> Self {
        Self {
            options,
            is_in_console: false,
        }
    }

    #[must_use]
    pub fn in_console(self) -> Self {
        Self {
            is_in_console: true,
            ..self
        }
    }

    /// Whether the cluster is chosen with `--key value`.
    pub fn has_option(&self, key: &str, value: &str) -> bool {
        let words: Vec<&str> = self.options.split(' ').collect();
        words
            .array_windows()
            .any(|[option, given]| option.strip_prefix("--") == Some(key) && *given == value)
    }

    /// The command in backticks, for the middle of a sentence.
    pub fn quoted(&self, command: Rmqtop) -> String {
        match command.in_console() {
            Some(words) if self.is_in_console => format!("`{words}`"),
            Some(_) | None => format!("`rmqtop {}{}`", command.into_words(), self.options),
        }
    }

    /// Short for `quoted` with `Rmqtop::run`.
    pub fn run(&self, runbook: impl Display) -> String {
        self.quoted(Rmqtop::run(runbook))
    }

    /// The command without backticks, for the end of a line.
    pub fn bare(&self, command: Rmqtop) -> String {
        self.with_words(command.into_words())
    }

    /// The command line of a step, as a journal stores it. It names the cluster if its program is rmqtop.
    pub fn step_command(&self, line: &str) -> String {
        line.strip_prefix("rmqtop ")
            .map_or_else(|| line.to_owned(), |words| self.with_words(words))
    }

    /// Like `bare`, for the words of a caller of the library.
    pub fn with_words(&self, words: impl Display) -> String {
        format!("rmqtop{} {words}", self.options)
    }
}

#[cfg(test)]
mod tests {
    use super::{Aim, Rmqtop};

    #[test]
    fn the_console_needs_no_shell_for_what_it_has() {
        let aim = Aim::new(" -c p".to_owned()).in_console();
        assert_eq!(
            aim.quoted(Rmqtop::List("publishers --faults")),
            "`:publishers`"
        );
        assert_eq!(aim.run("start-app n1"), "`start-app n1`");
        assert_eq!(aim.quoted(Rmqtop::Lint), "`rmqtop lint -c p`");
    }

    #[test]
    fn a_command_is_aimed_and_a_name_in_it_is_not() {
        let aim = Aim::new(" -c p".to_owned());
        let command = || Rmqtop::run("x '`rmqtop check`'");
        assert_eq!(aim.bare(command()), "rmqtop -c p run x '`rmqtop check`'");
        assert_eq!(
            aim.quoted(command()),
            "`rmqtop run x '`rmqtop check`' -c p`"
        );
    }
}
