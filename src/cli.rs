//! Owns the command line: its types (whose doc comments are the help text), cluster selection, and
//! one file per subcommand. The only module that prints.

mod alarm;
mod blank;
mod broker_log;
pub mod check;
pub mod console;
pub mod demo;
pub mod explain;
pub mod fleet;
mod handover;
mod help;
mod history;
pub mod init;
pub mod kept;
pub mod lint;
pub mod list;
mod log_file;
mod login;
pub mod man;
mod messages;
mod narration;
mod options;
pub mod outcome;
pub mod output;
pub mod plan;
mod procedure;
mod progress;
mod prompt;
pub mod report;
pub mod resume;
pub mod rights;
mod route;
pub mod run;
pub mod runbook;
mod runbook_examples;
pub mod runs;
pub mod save;
pub mod select;
mod spellings;
pub mod status;
mod time_range;
mod turns;
mod undo;
pub mod watch;
pub mod what_if;

use crate::config::Cluster;
use crate::guard::{Mode, Requested};
use clap::{Args, Parser, Subcommand, ValueEnum};
use options::Options;
use output::Out;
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
    url: Option<String>,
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
    Demo(demo::DemoArgs),
    /// Find a cluster from its URL or a host, and write the configuration
    Init(init::InitArgs),
    /// One snapshot: nodes, load balancers, VIP and findings
    Status(status::StatusArgs),
    /// Findings only; exit 0 ok, 1 warning, 2 critical, 3 unknown
    Check(check::CheckArgs),
    /// All clusters of the configuration, a line each
    Fleet(fleet::FleetArgs),
    /// What stops working without a host, a node, a server or a VIP
    WhatIf(what_if::WhatIfArgs),
    /// The sudo lines, tags and ports that you need, and which are missing
    Rights(rights::RightsArgs),
    /// Mistakes in the files of RabbitMQ, HAProxy and keepalived
    Lint(lint::LintArgs),
    /// What a finding, a lint or a check means, and what to do
    Explain(explain::ExplainArgs),
    /// The rows of a pane.
    #[command(flatten)]
    List(list::ListCommand),
    /// A stream of changes: VIP moves, states and findings
    Watch(watch::WatchArgs),
    /// What a runbook would do; changes nothing
    Plan(plan::PlanArgs),
    /// Run a runbook; without --execute, the same as plan
    Run(run::RunArgs),
    /// The journal: every run, or one in full
    Runs(runs::RunsArgs),
    /// Show the rest of an interrupted run; with --execute, run it
    Resume(resume::ResumeArgs),
    /// Show the way back of a run; with --execute, take it
    Undo(undo::UndoArgs),
    /// Close an interrupted run for good; sends nothing
    Abandon(resume::AbandonArgs),
    /// Shell completions on standard output
    Completions {
        /// The shell to print completions for
        shell: clap_complete::Shell,
    },
    /// The first manual page on standard output, or all pages in a folder
    Man(man::ManArgs),
    /// Markdown for a hand-over: state, findings and runs
    Report(handover::ReportArgs),
    /// Where a message would go; sends nothing
    Route(route::RouteArgs),
    /// What happened last night, from the logs and samples that the cluster has kept
    History(history::HistoryArgs),
    /// `plan procedure` and `run procedure`.
    #[command(skip)]
    Procedure(procedure::ProcedureArgs),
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
    let turn = crate::model::moment::duration(text)?;
    if turn < Duration::from_secs(1) {
        return Err("a pane is shown for at least 1s".to_owned());
    }
    Ok(turn)
}

/// The whole command line, with a URL on its own and the procedures.
pub fn command() -> clap::Command {
    options::command()
}

/// Parses the program's arguments, runs the command and returns its exit code.
pub fn main() -> u8 {
    let args: Vec<_> = std::env::args_os().collect();
    match options::parse(&args) {
        Ok((command, options)) => run(command, options),
        Err(error) => usage(&error),
    }
}

fn run(command: Option<Command>, mut options: Options) -> u8 {
    let common = &mut options.common;
    for path in common.config.iter_mut().chain(&mut common.log_file) {
        *path = crate::input::typed_path(&path);
    }
    if let Err(error) = crate::system::forbid_core_dumps() {
        output::say(format_args!("rmqtop: failed to forbid core dumps: {error}"));
    }
    crate::system::raise_descriptor_limit();
    let on_error = match &command {
        Some(Command::Check(_) | Command::Lint(_)) => outcome::CHECK_UNKNOWN,
        _ => outcome::TROUBLE,
    };
    // glibc gives each thread a heap that stays at its peak. `monitor` runs for weeks, so its screen and its
    // sources keep to one thread each; moving between two, they would slowly fill both heaps.
    let is_pinned = matches!(command, Some(Command::Monitor(_)));
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(if is_pinned { 1 } else { 2 })
        .enable_all()
        .build()
        .map_err(anyhow::Error::from);
    let runtime = log_file::start(command.as_ref(), common).and(runtime);
    let work = Box::pin(dispatch(command, options));
    let result = runtime.and_then(|runtime| {
        if is_pinned {
            runtime.block_on(work)
        } else {
            runtime.block_on(beside_the_sources(work))
        }
    });
    match result {
        Ok(code) => code,
        Err(error) if is_closed_pipe(&error) => 0,
        Err(error) => {
            if let Some(error) = error.downcast_ref() {
                return usage(error);
            }
            output::say(format_args!("rmqtop: {}", output::chain(&error)));
            on_error
        }
    }
}

/// Runs `command` on the worker threads, like all other tasks. The thread that starts the async
/// runtime stays idle; otherwise every response and timer would have to wake it.
async fn beside_the_sources(
    command: impl Future<Output = anyhow::Result<u8>> + Send + 'static,
) -> anyhow::Result<u8> {
    match tokio::spawn(command).await {
        Ok(result) => result,
        Err(ended) => std::panic::resume_unwind(ended.into_panic()),
    }
}

async fn dispatch(command: Option<Command>, mut options: Options) -> anyhow::Result<u8> {
    options.common.read_only |= matches!(command, Some(Command::Monitor(_)));
    let (out, common) = (Out::of(&options), &options.common);
    let cluster = || options.cluster_to_ask();
    match command {
        Some(Command::Status(args)) => {
            let cluster = cluster()?;
            status::run(&cluster, &args, &out.about(&cluster.name)).await
        }
        Some(Command::Check(args)) => Box::pin(check::run(&options, &args, &out)).await,
        Some(Command::Fleet(args)) => {
            fleet::run(options.clusters_to_ask()?, &args, &options, &out).await
        }
        Some(Command::Report(args)) => Box::pin(handover::run(&options, &args, &out)).await,
        Some(Command::Route(args)) => Box::pin(route::run(&options, &args, &out)).await,
        Some(Command::History(args)) => Box::pin(history::run(&options, &args, &out)).await,
        Some(Command::WhatIf(args)) => what_if::run(&cluster()?, &args, &out).await,
        // A probe needs no password.
        Some(Command::Rights(args)) if args.probe.is_some() => {
            rights::run(&options.cluster()?, &args, &out).await
        }
        Some(Command::Rights(args)) => rights::run(&cluster()?, &args, &out).await,
        Some(Command::Lint(args)) => lint::run(&args, &options, &out).await,
        Some(Command::Explain(args)) => explain::run(&args, &out),
        Some(Command::List(list)) => Box::pin(list::run(&options, &list, &out)).await,
        Some(Command::Watch(args)) => watch::run(&cluster()?, &args, &out).await,
        Some(Command::Plan(mut args)) => {
            let cluster = options.cluster_for(&mut args.runbook).await?;
            plan::run(&cluster, &args, &out).await
        }
        Some(Command::Run(mut args)) => {
            let cluster = options.cluster_for(&mut args.runbook).await?;
            run::run(&cluster, &mode(common, &cluster), &args, &out).await
        }
        Some(Command::Procedure(args)) => Box::pin(procedure::run(&options, args, &out)).await,
        Some(Command::Runs(args)) => runs::run(&options, &args, &out).await,
        Some(Command::Resume(args)) => Box::pin(resume::resume(&options, &args, &out)).await,
        Some(Command::Undo(args)) => Box::pin(undo::run(&options, args, &out)).await,
        Some(Command::Abandon(args)) => resume::abandon(common, &args, &out),
        Some(Command::Completions { shell }) => man::completions(shell),
        Some(Command::Man(args)) => man::run(&args),
        Some(Command::Init(args)) => init::run(&args, common).await,
        Some(Command::Demo(args)) => demo::run(&args, common, &out).await,
        Some(Command::Monitor(args)) => console::run(options, args.rotate).await,
        None => console::run(options, None).await,
    }
}

/// Whether this session may change this cluster.
fn mode(common: &Common, cluster: &Cluster) -> Mode {
    let requested = if common.read_only {
        Requested::Watch
    } else {
        Requested::Operate
    };
    Mode::of(requested, cluster.access, &cluster.name)
}

/// Prints a usage error or the help, and returns the exit code: 0 for help, 3 for `check` (so that
/// a monitoring system does not mistake a typing error for a broken cluster), otherwise 64
/// (sysexits).
pub fn usage(error: &clap::Error) -> u8 {
    drop(error.print());
    match error.exit_code() {
        0 => 0,
        _ if std::env::args_os().any(|arg| arg == "check") => outcome::CHECK_UNKNOWN,
        _ => outcome::USAGE,
    }
}

/// `rmqtop status | head` is not an error.
fn is_closed_pipe(error: &anyhow::Error) -> bool {
    error
        .chain()
        .filter_map(|cause| cause.downcast_ref::<std::io::Error>())
        .any(|cause| cause.kind() == std::io::ErrorKind::BrokenPipe)
}
