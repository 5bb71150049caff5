//! Starts the diagnostic log, as `--log-file` and `RMQTOP_LOG` ask. Its lines come from `connections::trace`.

use crate::args::{Command, Common};
use anyhow::{Context, bail};
use std::fs::OpenOptions;
use std::io::{self, IsTerminal};
use std::os::unix::fs::OpenOptionsExt;
use tracing_subscriber::filter::{Targets, filter_fn};
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::prelude::*;

/// Does nothing unless one of the two is given.
pub(crate) fn start(command: Option<&Command>, common: &Common) -> anyhow::Result<()> {
    let asked = std::env::var("RMQTOP_LOG").ok().filter(|it| !it.is_empty());
    let is_full_screen = matches!(
        command,
        None | Some(Command::Monitor(_) | Command::Demo(_) | Command::Fleet(_))
    );
    let writer = match &common.log_file {
        Some(path) => {
            let file = OpenOptions::new()
                .append(true)
                .create(true)
                .mode(0o600)
                .open(path);
            BoxMakeWriter::new(
                file.with_context(|| format!("cannot open the log file {}", path.display()))?,
            )
        }
        None if asked.is_none() || (is_full_screen && io::stderr().is_terminal()) => return Ok(()),
        None => BoxMakeWriter::new(io::stderr),
    };
    let asked = asked.as_deref().unwrap_or("info");
    // A mistyped level would parse as the name of a module, and log nothing.
    let is_meant =
        |it: &Targets| it.default_level().is_some() || it.iter().any(|(name, _)| is_ours(name));
    let Some(filter) = asked.parse().ok().filter(is_meant) else {
        bail!(
            "RMQTOP_LOG is `{}`; expected off, warn for failures only, or info",
            asked.escape_debug()
        );
    };
    let lines = tracing_subscriber::fmt::layer()
        .with_target(false)
        .log_internal_errors(false);
    // Libraries log what they send, passwords included.
    let ours = filter_fn(|event| is_ours(event.target()));
    let subscriber = tracing_subscriber::registry()
        .with(lines.with_writer(writer))
        .with(filter)
        .with(ours);
    tracing::subscriber::set_global_default(subscriber)?;
    tracing::info!(
        "rmqtop {} on {}",
        env!("RMQTOP_VERSION"),
        std::env::consts::OS
    );
    Ok(())
}

fn is_ours(module: &str) -> bool {
    module.starts_with("rmqtop")
}
