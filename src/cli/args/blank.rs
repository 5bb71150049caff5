//! Refuses empty values for the options of subcommands, as from an unset shell variable: `--confirm ""` would skip
//! the question, and `--on-critical ""` would alert nobody. Runbooks check their own arguments.

use super::runbook::Given;
use clap::error::ErrorKind;
use clap::{ArgMatches, Command, Subcommand};

/// These only choose what a list or `route` shows.
const MAY_BE_EMPTY: [&str; 5] = ["filter", "sort", "columns", "exchange", "key"];
/// It repeats a name, which may consist of blanks.
const MAY_BE_BLANKS: &str = "confirm";

pub(super) fn refuse(mut command: Command, matches: &ArgMatches) -> Result<(), clap::Error> {
    first(&command, matches).map_or(Ok(()), |name| {
        let words = format!("{name} is empty; give it a value, or leave it out");
        Err(command.error(ErrorKind::InvalidValue, words))
    })
}

/// The name of the first empty argument of a subcommand.
fn first(parent: &Command, matches: &ArgMatches) -> Option<String> {
    let (name, matches) = matches
        .subcommand()
        .filter(|(name, _)| !Given::has_subcommand(name))?;
    let command = parent.find_subcommand(name)?;
    let own = command.get_arguments().find(|arg| {
        let id = arg.get_id().as_str();
        let is_blank =
            |text: &str| text.is_empty() || (text.trim().is_empty() && id != MAY_BE_BLANKS);
        let mut values = matches.try_get_raw(id).ok().flatten().into_iter().flatten();
        !MAY_BE_EMPTY.contains(&id) && values.any(|value| value.to_str().is_some_and(is_blank))
    });
    let own = own.map(|arg| match arg.get_long() {
        Some(long) => format!("--{long}"),
        None => format!("the argument of {name}"),
    });
    own.or_else(|| first(command, matches))
}
