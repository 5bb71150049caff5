//! The README's tables match the program, its commands work, and it stays short.

#![expect(
    clippy::unwrap_used,
    clippy::string_slice,
    reason = "a test fails by panicking"
)]

use clap::CommandFactory;
use rmqtop::action::Runbook;
use rmqtop::app::command::{COMMANDS, Group};
use rmqtop::cli::Cli;
use rmqtop::findings::{CHECKS, explanations};
use rmqtop::lint;
use rmqtop::runbook::checks;
use rmqtop::view::pane::PANES;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;
use strum::IntoEnumIterator;

const README: &str = include_str!("../README.md");

/// The lines of a section, by its heading.
fn section(heading: &str) -> &'static str {
    let (_, rest) = README.split_once(&format!("\n## {heading}\n")).unwrap();
    rest.split("\n## ").next().unwrap()
}

#[test]
fn the_readme_is_short() {
    assert!(README.lines().count() <= 250, "{}", README.lines().count());
}

/// The tables of the README that are generated from the program, by their headings.
fn tables() -> [(&'static str, String); 3] {
    let keys = Group::iter().map(|group| {
        let panes = PANES.iter().map(|spec| &spec.pane.command);
        let commands = panes.chain(COMMANDS).filter(|spec| spec.group == group);
        let names = commands.map(|spec| {
            if spec.chords.is_empty() {
                return format!("`:{}`", spec.name);
            }
            let chords: Vec<String> = spec.chords.iter().map(|key| format!("`{key}`")).collect();
            format!("{} {}", chords.join(" or "), spec.name)
        });
        [
            group.title().to_owned(),
            names.collect::<Vec<_>>().join(", "),
        ]
    });
    let runbooks = Runbook::iter().map(Runbook::spec).map(|spec| {
        let usage = spec.usage().replace('|', "\\|");
        [format!("`{usage}`"), spec.about()]
    });
    // The checks with a single finding share the last row.
    let all = CHECKS.iter().map(|check| check.finds.to_vec());
    let (single, mut rows): (Vec<_>, Vec<_>) = all.partition(|finds| finds.len() == 1);
    rows.push(single.concat());
    let findings = rows.iter().map(|finds| {
        let found = finds
            .iter()
            .map(|it| (it.id, format!("{} ({})", it.title, it.id)));
        let (ids, words): (Vec<&str>, Vec<String>) = found.unzip();
        [ids.join(", "), words.join("; ")]
    });
    [
        ("Use", table(["what for", "keys and their commands"], keys)),
        ("Runbooks", table(["runbook", "what it does"], runbooks)),
        (
            "What it finds",
            table(["finding", "what is wrong"], findings),
        ),
    ]
}

fn table(head: [&str; 2], rows: impl Iterator<Item = [String; 2]>) -> String {
    let rows = rows.map(|[first, second]| format!("| {first} | {second} |\n"));
    let head = format!("| {} | {} |\n|---|---|\n", head[0], head[1]);
    head + &rows.collect::<Vec<_>>().concat()
}

/// `text`, with the first table below `heading` replaced by `table`.
fn with_table(text: &str, heading: &str, table: &str) -> String {
    let section = text.find(&format!("\n## {heading}\n")).unwrap();
    let begin = section + text[section..].find("\n| ").unwrap() + 1;
    let end = begin + text[begin..].find("\n\n").unwrap() + 1;
    format!("{}{table}{}", &text[..begin], &text[end..])
}

/// Set `RMQTOP_BLESS=1` to regenerate the tables.
#[test]
fn the_tables_match_the_program() {
    let made = tables()
        .iter()
        .fold(README.to_owned(), |text, (heading, table)| {
            with_table(&text, heading, table)
        });
    if std::env::var_os("RMQTOP_BLESS").is_some() {
        fs::write("README.md", made).unwrap();
        return;
    }
    assert_eq!(
        README, made,
        "RMQTOP_BLESS=1 cargo test --test readme makes the tables anew"
    );
}

/// The ids, such as `"N1"`, in the source of the findings.
fn ids(text: &str) -> impl Iterator<Item = String> {
    let is_id = |word: &&str| {
        let mut chars = word.chars();
        let first = chars.next();
        let rest = chars.as_str();
        first.is_some_and(|c| "DSVHNQT".contains(c))
            && !rest.is_empty()
            && rest.chars().all(|c| c.is_ascii_digit())
    };
    text.split('"').filter(is_id).map(str::to_owned)
}

fn sources(folder: &Path, all: &mut String) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            sources(&path, all);
        } else {
            all.push_str(&fs::read_to_string(path).unwrap());
        }
    }
}

/// Every id that a check can report needs an explanation, or the README would miss it. No other id
/// may have one.
#[test]
fn every_finding_is_explained_and_no_id_is_used_twice() {
    let mut text = String::new();
    sources(Path::new("src/findings"), &mut text);
    let explains = "id: \"";
    let given: BTreeSet<String> = ids(&text.replace(explains, "")).collect();
    let known: BTreeSet<String> = explanations().map(|it| it.id.to_owned()).collect();
    assert_eq!(given, known);
    let findings = explanations().map(|it| it.id);
    let defects = lint::rules::ALL.iter().map(|rule| rule.id);
    let checks = checks::ALL.iter().map(|check| check.id);
    let ids: Vec<&str> = findings.chain(defects).chain(checks).collect();
    let distinct: BTreeSet<&&str> = ids.iter().collect();
    assert_eq!(ids.len(), distinct.len(), "{ids:?}");
}

/// Commands of the README that are not run here, and why.
const NOT_RUN: [(&str, &str); 12] = [
    (
        "cargo run --release -- demo",
        "a console; the tests of the demo and of the terminal run it",
    ),
    ("./tests/run", "it runs this test"),
    (
        "cargo run --release -- demo --scenario node-down",
        "a console",
    ),
    (
        "cargo run --release -- demo --scenario incident",
        "a console",
    ),
    (
        "tests/lab/open",
        "it needs root and a terminal; the end-to-end tests use the same lab",
    ),
    (
        "tests/lab/lab ssh rabbit-node3 rabbitmqctl stop_app",
        "the end-to-end tests do it",
    ),
    (
        "tests/lab/lab kill rabbit-node2",
        "the end-to-end tests do it",
    ),
    (
        "cargo install --path . --locked",
        "a build of several minutes",
    ),
    ("tests/package", "tests/run does it"),
    (
        "rmqtop init root@192.168.0.12",
        "the end-to-end tests do it",
    ),
    ("rmqtop init --example", "run below, by another name"),
    (
        "cargo run --release -- demo --list",
        "run below, by another name",
    ),
];

#[test]
fn every_command_is_run_or_explicitly_exempt() {
    let blocks = README.split("\n```sh\n").skip(1);
    let lines = blocks.flat_map(|block| block.split("\n```").next().unwrap().lines());
    let listed: BTreeSet<&str> = lines
        .map(|line| line.split(" #").next().unwrap().trim())
        .collect();
    let known: BTreeSet<&str> = NOT_RUN.iter().map(|(command, _)| *command).collect();
    assert_eq!(listed, known);
    for words in [
        &["init", "--example"][..],
        &["demo", "--list"],
        &["man"],
        &["--version"],
    ] {
        let output = Command::new(env!("CARGO_BIN_EXE_rmqtop"))
            .args(words)
            .output()
            .unwrap();
        assert!(output.status.success(), "{words:?}");
        assert!(!output.stdout.is_empty(), "{words:?}");
    }
}

/// The table of subcommands is complete.
#[test]
fn every_subcommand_is_named() {
    let command = Cli::command();
    let table = section("Use").split("```").nth(1).unwrap();
    for sub in command.get_subcommands().map(clap::Command::get_name) {
        assert!(table.contains(sub), "{sub}");
    }
}

/// The sample entry is a valid configuration.
#[test]
fn the_sample_configuration_is_valid() {
    let text = section("Configure").split("```toml\n").nth(1).unwrap();
    let text = text.split("```").next().unwrap();
    rmqtop::config::file::parse(Path::new("/etc/rmqtop.toml"), text).unwrap();
}
