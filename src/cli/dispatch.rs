//! Parses the arguments, starts the runtime, and hands over to the subcommand.

use crate::args::options::{self, Options};
use crate::args::{Command, Common};
use crate::commands::{
    check, console, demo, explain, fleet, history, init, lint, list, man, plan, procedure, report,
    resume, rights, route, run, runs, status, undo, watch, what_if,
};
use crate::output::{self, Out, exit_code, log_file};
use rmqtop_connections::{Cluster, system};
use rmqtop_model::{Mode, Requested, input};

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
        *path = input::typed_path(&path);
    }
    if let Err(error) = system::forbid_core_dumps() {
        output::say(format_args!("rmqtop: failed to forbid core dumps: {error}"));
    }
    system::raise_descriptor_limit();
    let on_error = match &command {
        Some(Command::Check(_) | Command::Lint(_)) => exit_code::CHECK_UNKNOWN,
        _ => exit_code::TROUBLE,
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
        Some(Command::Report(args)) => Box::pin(report::run(&options, &args, &out)).await,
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
pub(crate) fn mode(common: &Common, cluster: &Cluster) -> Mode {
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
        _ if std::env::args_os().any(|arg| arg == "check") => exit_code::CHECK_UNKNOWN,
        _ => exit_code::USAGE,
    }
}

/// `rmqtop status | head` is not an error.
fn is_closed_pipe(error: &anyhow::Error) -> bool {
    error
        .chain()
        .filter_map(|cause| cause.downcast_ref::<std::io::Error>())
        .any(|cause| cause.kind() == std::io::ErrorKind::BrokenPipe)
}
