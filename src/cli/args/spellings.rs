//! Accepts the spellings that people bring from other tools: `exchanges` for `list exchanges`, rabbitmqctl's
//! `list_queues`, kubectl's `events` and `-o json`. Used before the command line is parsed.

use crate::commands::list::list_names;
use clap::Command;
use std::ffi::OsString;

/// Other names for what a subcommand or a list shows.
#[rustfmt::skip]
const SYNONYMS: [(&str, &[&str]); 5] = [
    ("history", &["events", "incidents", "timeline"]),
    ("check", &["alarms", "findings", "health", "diagnose", "doctor"]),
    ("status", &["overview", "cluster_status", "cluster-status"]),
    ("usage", &["cpu", "memory", "top"]),
    ("flags", &["feature_flags", "feature-flags"]),
];
const FORMAT_OPTIONS: [&str; 3] = ["-o", "--output", "--formatter"];
const FORMATS: [&str; 4] = ["json", "csv", "table", "text"];

/// The place of the first argument that is neither a global option, nor its value, nor a URL.
pub(super) fn subcommand_place(command: &Command, args: &[OsString]) -> Option<usize> {
    let mut place = 1;
    loop {
        let word = args.get(place)?.to_str()?;
        if !word.starts_with('-') && !word.contains([':', '.', '@']) && word != "localhost" {
            return Some(place);
        }
        let has_value = command.get_arguments().any(|option| {
            option
                .get_long()
                .is_some_and(|long| word.strip_prefix("--") == Some(long))
                && option.get_action().takes_values()
        });
        place += 1 + usize::from(has_value);
    }
}

/// The arguments in the spelling that clap knows; `None` if they need no other.
pub(super) fn respell(command: &Command, args: &[OsString]) -> Option<Vec<OsString>> {
    let (before, rest) = args.split_at(subcommand_place(command, args)?);
    let (name, after, is_list) = match rest {
        [list, name, after @ ..] if list == "list" => (name.to_str()?, after, true),
        [word, after @ ..] => {
            let word = word.to_str()?;
            let name = ["list_", "list-"]
                .iter()
                .find_map(|prefix| word.strip_prefix(prefix));
            (name.unwrap_or(word), after, name.is_some())
        }
        [] => return None,
    };
    let synonym = SYNONYMS.iter().find(|(_, others)| others.contains(&name));
    let name = synonym.map_or(name, |(own, _)| own);
    let is_report = !is_list && ["status", "check", "history", "fleet", "runs"].contains(&name);
    let after = if name == "explain" && !is_list {
        as_one_phrase(after)
    } else if synonym.is_some() || is_report || list_names().any(|known| known == name) {
        with_own_format_option(after)
    } else {
        return None;
    };
    let list = command.find_subcommand(name).is_none().then_some("list");
    let mut respelled = before.to_vec();
    respelled.extend(list.into_iter().chain([name]).map(OsString::from));
    respelled.extend(after);
    Some(respelled)
}

fn with_own_format_option(args: &[OsString]) -> Vec<OsString> {
    let is_among = |words: &[&str], arg: &OsString| words.iter().any(|word| arg == word);
    let mut respelled = args.to_vec();
    for (option, value) in respelled.iter_mut().zip(args.iter().skip(1)) {
        if is_among(&FORMAT_OPTIONS, option) && is_among(&FORMATS, value) {
            *option = "--format".into();
        }
    }
    for option in respelled.iter_mut().filter(|it| *it == "--json") {
        *option = "--format=json".into();
    }
    respelled
}

/// Joins the words before the first option, so that they need no quotes.
fn as_one_phrase(args: &[OsString]) -> Vec<OsString> {
    let is_word = |arg: &&OsString| *arg == "-" || !arg.as_encoded_bytes().starts_with(b"-");
    let (words, options) = args.split_at(args.iter().take_while(is_word).count());
    let phrase = (!words.is_empty()).then(|| words.join(" ".as_ref()));
    phrase.into_iter().chain(options.to_vec()).collect()
}

/// Whether the subcommand prints a list.
pub(super) fn is_list(command: &Command, args: &[OsString]) -> bool {
    let name = subcommand_place(command, args).and_then(|place| args.get(place));
    name.is_some_and(|name| name == "list" || list_names().any(|known| name == known))
}
