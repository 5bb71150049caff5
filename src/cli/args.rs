//! Owns the command line: its types (whose doc comments are the help text), cluster selection, and
//! one file per subcommand. The only module that prints.

mod blank;
pub(crate) mod broker_log;
mod help;
pub(crate) mod login;
pub(crate) mod options;
pub(crate) mod runbook;
mod runbook_examples;
pub(crate) mod select;
mod spellings;
pub(crate) mod time_range;

use crate::commands::check::CheckArgs;
use crate::commands::demo::DemoArgs;
use crate::commands::explain::ExplainArgs;
use crate::commands::fleet::FleetArgs;
use crate::commands::history::HistoryArgs;
use crate::commands::init::InitArgs;
use crate::commands::lint::LintArgs;
use crate::commands::list::ListCommand;
use crate::commands::man::ManArgs;
use crate::commands::plan::PlanArgs;
use crate::commands::procedure::ProcedureArgs;
use crate::commands::report::ReportArgs;
use crate::commands::resume::{AbandonArgs, ResumeArgs};
use crate::commands::rights::RightsArgs;
use crate::commands::route::RouteArgs;
use crate::commands::run::RunArgs;
use crate::commands::runs::RunsArgs;
use crate::commands::status::StatusArgs;
use crate::commands::undo::UndoArgs;
use crate::commands::watch::WatchArgs;
use crate::commands::what_if::WhatIfArgs;
use clap::{Args, Parser, Subcommand, ValueEnum};
use rmqtop_model::moment;
use std::path::PathBuf;
use std::time::Duration;

/// Says what is wrong with a RabbitMQ cluster and its applications, and fixes it safely.
#[derive(Debug, Parser)]
#[command(name = "rmqtop", version = env!("RMQTOP_VERSION"), max_term_width = 100)]
#[expect(clippy::doc_markdown, reason = "the comments are the help text")]
pub struct Cli {
    /// The command to run; without one, the console
    #[command(subcommand)]
    pub command: Option<Command>,
    /// Options of every command.
    #[command(flatten)]
    pub common: Common,
    /// A broker's URL, instead of a configuration; without either, RMQTOP_URL. The password may also come from
    /// RMQTOP_PASSWORD or a prompt
    #[arg(
        long,
        global = true,
        value_name = "URL",
        help_heading = "Global options"
    )]
    pub(crate) url: Option<String>,
    /// Where to connect for messages, if that is not where the management API says: amqp://HOST:PORT, or amqps:// for
    /// TLS. The login is the same unless this URL has one
    #[arg(
        long,
        global = true,
        value_name = "URL",
        help_heading = "Global options"
    )]
    amqp_url: Option<String>,
}

/// Options of every command.
#[derive(Debug, Clone, Args)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a flag of the command line"
)]
#[expect(clippy::doc_markdown, reason = "the comments are the help text")]
#[command(next_help_heading = "Global options")]
pub struct Common {
    /// Configuration file [default: rmqtop/config.toml in your configuration folder]
    #[arg(long, global = true, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Cluster of the configuration [default: its default_cluster]
    #[arg(long, global = true, value_name = "NAME")]
    pub cluster: Option<String>,
    /// When to use colour; NO_COLOR is honoured
    #[arg(long, global = true, value_enum, default_value_t = ColorChoice::Auto)]
    pub color: ColorChoice,
    /// Watch only: nothing can be changed in this session
    #[arg(long, global = true, conflicts_with = "write")]
    pub read_only: bool,
    /// Colours of the console: dark, light, high-contrast, mono, nord, gruvbox, or a file
    #[arg(long, global = true, value_name = "THEME", default_value = "dark")]
    pub theme: String,
    /// Use only ASCII characters in the console
    #[arg(long, global = true)]
    pub ascii: bool,
    /// Ring the bell of the terminal for each new critical finding in the console
    #[arg(long, global = true)]
    pub bell: bool,
    /// Allow changes, unless the cluster's configuration forbids them [default]
    #[arg(long, global = true)]
    pub write: bool,
    /// Append each request and command to this file, with duration and outcome; RMQTOP_LOG filters it
    #[arg(long, global = true, value_name = "FILE")]
    pub log_file: Option<PathBuf>,
}

/// When to colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ColorChoice {
    /// If standard output is a terminal
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// The console, read-only for the whole session
    Monitor(MonitorArgs),
    /// The console on a simulated cluster; nothing real is touched
    Demo(DemoArgs),
    /// Find a cluster from its URL or a host, and write the configuration
    Init(InitArgs),
    /// One snapshot: nodes, load balancers, VIP and findings
    Status(StatusArgs),
    /// Findings only; exit 0 ok, 1 warning, 2 critical, 3 unknown
    Check(CheckArgs),
    /// All clusters of the configuration, a line each
    Fleet(FleetArgs),
    /// What stops working without a host, a node, a server or a VIP
    WhatIf(WhatIfArgs),
    /// The sudo lines, tags and ports that you need, and which are missing
    Rights(RightsArgs),
    /// Mistakes in the files of RabbitMQ, HAProxy and keepalived
    Lint(LintArgs),
    /// What a finding, a lint or a check means, and what to do
    Explain(ExplainArgs),
    /// The rows of a pane.
    #[command(flatten)]
    List(ListCommand),
    /// A stream of changes: VIP moves, states and findings
    Watch(WatchArgs),
    /// What a runbook would do; changes nothing
    Plan(PlanArgs),
    /// Run a runbook; without --execute, the same as plan
    Run(RunArgs),
    /// The journal: every run, or one in full
    Runs(RunsArgs),
    /// Show the rest of an interrupted run; with --execute, run it
    Resume(ResumeArgs),
    /// Show the way back of a run; with --execute, take it
    Undo(UndoArgs),
    /// Close an interrupted run for good; sends nothing
    Abandon(AbandonArgs),
    /// Shell completions on standard output
    Completions {
        /// The shell to print completions for
        shell: clap_complete::Shell,
    },
    /// The first manual page on standard output, or all pages in a folder
    Man(ManArgs),
    /// Markdown for a hand-over: state, findings and runs
    Report(ReportArgs),
    /// Where a message would go; sends nothing
    Route(RouteArgs),
    /// What happened last night, from the logs and samples that the cluster has kept
    History(HistoryArgs),
    /// `plan procedure` and `run procedure`.
    #[command(skip)]
    Procedure(ProcedureArgs),
}

/// Options of `monitor`.
#[derive(Debug, Args)]
pub struct MonitorArgs {
    /// For a wall screen: show each pane in turn for this long (20s, 2m); a key keeps the pane for
    /// another turn
    #[arg(long, value_name = "DURATION", value_parser = turn)]
    pub rotate: Option<Duration>,
}

/// Parses how long each pane is shown; it must be long enough to read the pane.
fn turn(text: &str) -> Result<Duration, String> {
    let turn = moment::duration(text)?;
    if turn < Duration::from_secs(1) {
        return Err("a pane is shown for at least 1s".to_owned());
    }
    Ok(turn)
}

/// The whole command line, with a URL on its own and the procedures.
pub fn command() -> clap::Command {
    options::command()
}
