//! Runs the command line and maps its outcome to an exit code; nothing else.

use std::process::ExitCode;

fn main() -> ExitCode {
    ExitCode::from(rmqtop::cli::main())
}
