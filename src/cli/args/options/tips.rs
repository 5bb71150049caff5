//! Adds to a usage error what was probably meant.

use super::strict;
use crate::args::spellings;
use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use rmqtop_model::Ordered;
use rmqtop_runbooks::Runbook;
use std::ffi::OsString;
use strum::IntoEnumIterator;

/// Some of the lists that have a column of users.
const WITH_USER: [&str; 2] = ["connections", "channels"];
/// How other clients of RabbitMQ are told a broker and a login.
const FOREIGN_FLAGS: [&str; 11] = [
    "-H",
    "-P",
    "-U",
    "-u",
    "-p",
    "--host",
    "--port",
    "--uri",
    "--user",
    "--username",
    "--password",
];
const URL_TIP: &str = "name a broker and its user with --url, as in --url http://USER@HOST:15672";
const VHOST_TIP: &str = "name a virtual host with --vhost";
const EXPLAIN_TIP: &str =
    "`explain` describes rules; `check` says what is wrong with a queue or a node";
const USER_TIP: &str = "choose the rows of a user with --filter user:NAME";
const USAGE_TIPS: [&str; 2] = [
    "for one node, use --filter node:NAME; for the largest, --sort memory",
    "for the deepest queues, use `queues --sort ready`",
];
const LIST_TIPS: [&str; 3] = [
    "choose rows with --filter TEXT, or by a column, as in --filter consumers:0",
    "choose columns with --columns A,B; for the largest, use --sort COLUMN and pipe it to head",
    "lists show the present; for the past, `history` and `logs` take --since",
];
const MOST_SUGGESTIONS: usize = 4;
/// Above every rank of a whole or a mistyped name.
const BY_WORDS: u8 = 8;

/// Adds what was probably meant: a runbook by one of its other names, or a URL.
pub(super) fn with_tips(mut error: clap::Error, args: &[OsString]) -> clap::Error {
    let context = |kind| error.get(kind).map(ToString::to_string);
    let subcommand = context(ContextKind::InvalidSubcommand);
    let wrong = subcommand.clone().or(context(ContextKind::InvalidArg));
    let wrong = wrong.unwrap_or_default();
    let is_unexpected = subcommand.is_some() || error.kind() == ErrorKind::UnknownArgument;
    let is_in_url = wrong.contains("://") || FOREIGN_FLAGS.contains(&wrong.as_str());
    let is_misspelt = error.get(ContextKind::SuggestedArg).is_some();
    let has_any = |words: &[&str]| args.iter().any(|arg| words.iter().any(|word| arg == word));
    let tips: &[&str] = match wrong.as_str() {
        _ if !is_unexpected => &[],
        // It is a virtual host for rabbitmqctl, and a password for rabbitmqadmin.
        "-p" => &[VHOST_TIP, URL_TIP],
        "--user" if has_any(&WITH_USER) => &[USER_TIP, URL_TIP],
        _ if is_in_url => &[URL_TIP],
        _ if !is_misspelt && has_any(&["usage"]) && has_any(&["list"]) => &USAGE_TIPS,
        _ if !is_misspelt && spellings::is_list(&strict(), args) => &LIST_TIPS,
        _ if !is_misspelt && has_any(&["explain"]) => &[EXPLAIN_TIP],
        _ => &[],
    };
    if !tips.is_empty() {
        let tips = tips.iter().map(|tip| StyledStr::from(*tip)).collect();
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    } else if let Some(typed) = subcommand {
        let is_runbook = has_any(&["plan", "run"]);
        let before = if is_runbook { "" } else { "plan " };
        let names = runbooks_like(&typed.to_lowercase()).into_iter();
        let mut names: Vec<String> = names.map(|name| format!("{before}{name}")).collect();
        if let Some(ContextValue::Strings(similar)) = error.get(ContextKind::SuggestedSubcommand)
            && (!is_runbook || names.is_empty())
        {
            names.splice(..0, similar.iter().cloned());
        }
        if !names.is_empty() {
            let names = ContextValue::Strings(names);
            error.insert(ContextKind::SuggestedSubcommand, names);
        }
    }
    error
}

/// The runbooks that the console would offer first for this text.
fn runbooks_like(typed: &str) -> Vec<&'static str> {
    let specs = Runbook::iter().map(Runbook::spec);
    let mut ranked: Vec<(u8, &str)> = specs
        .filter_map(|spec| {
            // Its words in another order rank last.
            let by_words = || {
                typed.split(['-', '_']).try_fold(BY_WORDS, |sum, word| {
                    Some(sum.saturating_add(spec.rank(word)?))
                })
            };
            Some((
                spec.rank(typed)
                    .or(spec.typo_rank(typed))
                    .or_else(by_words)?,
                spec.name,
            ))
        })
        .collect();
    ranked.order_by_key(|(rank, _)| *rank);
    // The first two ranks are matches of a name.
    let worst = ranked.first().map_or(0, |(best, _)| *best.max(&1));
    let good = ranked.into_iter().filter(|(rank, _)| *rank <= worst);
    good.map(|(_, name)| name).take(MOST_SUGGESTIONS).collect()
}
