//! Runs the command line and maps its outcome to an exit code; nothing else.

use rmqtop_cli::dispatch;
use std::process::ExitCode;

fn main() -> ExitCode {
    ExitCode::from(dispatch::main())
}
