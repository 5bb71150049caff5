//! What operators and their scripts gave earlier releases, and what those left on disk: configurations,
//! themes, flags and state files are all still accepted.

use crate::{Home, RELEASES, files_in, text_of};
use clap::{Arg, Command};
use rmqtop_cli::args;
use rmqtop_cli::commands::kept;
use rmqtop_connections::config::file;
use rmqtop_console::{Charset, ColorDepth, Theme, Views};
use rmqtop_diagnosis::Seen;
use rmqtop_executor::ClusterLock;
use rstest::rstest;
use serde::Serialize;
use serde_json::Value;
use std::fs::{self, File};
use std::path::Path;

#[test]
fn configurations_and_themes_are_accepted() {
    for release in RELEASES {
        for (name, text) in files_in(&format!("{release}/config")) {
            file::parse(Path::new(&name), &text).unwrap();
        }
        for (name, text) in files_in(&format!("{release}/themes")) {
            Theme::parse(&name, &text, ColorDepth::TrueColor, Charset::Unicode).unwrap();
        }
    }
}

/// Copies a state file to the place where its release kept it.
fn restore(home: &Home, release: &str, file: &str) -> String {
    let text = text_of(&format!("{release}/state/{file}"));
    fs::write(home.folder.path().join("rmqtop").join(file), &text).unwrap();
    text
}

fn assert_kept(text: &str, read: &impl Serialize) {
    let was: Value = serde_json::from_str(text).unwrap();
    let is = serde_json::to_value(read).unwrap();
    for (name, entry) in was.as_object().unwrap() {
        for (key, value) in entry.as_object().unwrap() {
            assert_eq!(is[name][key], *value, "{name}.{key}");
        }
    }
}

#[rstest]
fn saved_views_and_findings_are_found_and_read(
    #[values(RELEASES[1], RELEASES[2], RELEASES[3], RELEASES[4], RELEASES[5], RELEASES[6], RELEASES[7])]
    release: &str,
) {
    let home = Home::new();
    let text = restore(&home, release, "views.json");
    assert_kept(&text, &kept::read::<Views>(&home.state.views()).unwrap());
    let text = restore(&home, release, "findings-prod-85729c0e3537be14.json");
    assert_kept(
        &text,
        &kept::read::<Seen>(&home.state.findings("prod")).unwrap(),
    );
}

#[test]
fn the_lock_of_an_earlier_release_is_seen_with_its_holder() {
    for release in RELEASES {
        let home = Home::new();
        restore(&home, release, "locks/prod-85729c0e3537be14.lock");
        let file = File::open(home.state.lock("prod")).unwrap();
        file.lock().unwrap();
        let holder = ClusterLock::holder(&home.state, "prod").unwrap();
        assert_eq!(holder.who, "ops@desk");
    }
}

fn flag<'a>(command: &'a Command, name: &str) -> Option<&'a Arg> {
    let name = name.strip_prefix("--")?;
    command.get_arguments().find(|arg| {
        arg.get_long() == Some(name) || arg.get_all_aliases().unwrap_or_default().contains(&name)
    })
}

/// Each word is a `--flag` or a positional `ARG`; then `=` if it takes a value, with the choices if it
/// has any; then `!` if it is required.
fn assert_accepts(command: &Command, path: &str, words: &str) {
    let mut positionals = command.get_positionals();
    let mut required = Vec::new();
    for word in words.split_whitespace() {
        let mut parts = word.trim_end_matches('!').split('=');
        let (name, values) = (parts.next().unwrap(), parts.next());
        let arg = match name {
            "ARG" => positionals.next(),
            _ => flag(command, name),
        };
        let arg = arg.unwrap_or_else(|| panic!("{path} has no {name}"));
        assert_eq!(
            arg.get_action().takes_values(),
            values.is_some(),
            "{path} {name}"
        );
        let choices = arg.get_possible_values();
        for value in values.unwrap_or_default().split_terminator('|') {
            let is_known = choices.iter().any(|choice| choice.matches(value, false));
            assert!(choices.is_empty() || is_known, "{path} {name} {value}");
        }
        required.extend(word.ends_with('!').then(|| arg.get_id()));
    }
    for arg in command.get_arguments().filter(|arg| arg.is_required_set()) {
        assert!(
            required.contains(&arg.get_id()),
            "{path} now requires {arg}"
        );
    }
}

#[test]
fn every_command_accepts_every_flag() {
    let mut rmqtop = args::command();
    rmqtop.build();
    for release in RELEASES {
        for line in text_of(&format!("{release}/flags.txt")).lines() {
            let (path, words) = line.split_once(':').unwrap();
            let mut names = path.split(' ').skip(1);
            let command = names.try_fold(&rmqtop, Command::find_subcommand);
            let command = command.unwrap_or_else(|| panic!("there is no {path}"));
            assert_accepts(command, path, words);
        }
    }
}
