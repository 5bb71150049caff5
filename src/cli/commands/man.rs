//! Owns the output generated from the command-line types: `rmqtop man` (the manual pages) and
//! `rmqtop completions`.

use crate::args;
use anyhow::Context;
use clap::Args;
use clap_complete::Shell;
use clap_mangen::Man;
use std::fs;
use std::io::Write;
use std::path::PathBuf;

/// Options of `man`.
#[derive(Debug, Args)]
pub struct ManArgs {
    /// Write a page for every command into this folder [default: the first page, to standard output]
    #[arg(long, value_name = "DIR")]
    pub output: Option<PathBuf>,
}

/// Prints or writes the pages.
pub(crate) fn run(args: &ManArgs) -> anyhow::Result<u8> {
    let command = args::command();
    if let Some(dir) = &args.output {
        let write = || {
            fs::create_dir_all(dir)?;
            clap_mangen::generate_to(command, dir)
        };
        write().with_context(|| format!("failed to write the manual into {}", dir.display()))?;
    } else {
        let mut page = Vec::new();
        Man::new(command).render(&mut page)?;
        std::io::stdout().write_all(&page)?;
    }
    Ok(0)
}

/// Prints the completion script for `shell`.
pub(crate) fn completions(shell: Shell) -> anyhow::Result<u8> {
    // Buffer the script first: the generator panics on a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut args::command(), "rmqtop", &mut script);
    std::io::stdout().write_all(&script)?;
    Ok(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args;
    use std::collections::BTreeSet;

    #[test]
    fn every_command_has_a_man_page_listing_its_options() {
        let dir = tempfile::tempdir().unwrap();
        let output = Some(dir.path().to_owned());
        run(&ManArgs { output }).unwrap();
        let mut command = args::command();
        command.build();
        let mut expected: BTreeSet<String> = BTreeSet::from(["rmqtop.1".to_owned()]);
        let commands = command.get_subcommands();
        for sub in commands.filter(|sub| sub.get_name() != "help") {
            let name = format!("rmqtop-{}.1", sub.get_name());
            let page = fs::read_to_string(dir.path().join(&name)).unwrap();
            for long in sub.get_arguments().filter_map(clap::Arg::get_long) {
                // Hyphens in an option are escaped so that they cannot break the line.
                let option = format!("\\-\\-{}", long.replace('-', "\\-"));
                assert!(page.contains(&option), "{name} does not name --{long}");
            }
            expected.insert(name);
        }
        let written = fs::read_dir(dir.path()).unwrap();
        let written: BTreeSet<String> = written
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        let missing: Vec<_> = expected.difference(&written).collect();
        assert!(missing.is_empty(), "{missing:?}");
    }
}
