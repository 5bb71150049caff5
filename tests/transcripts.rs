//! What the program prints without a cluster: its help, its explanations and its lints. The transcripts are in
//! `tests/transcripts/`, and `tests/run transcripts` rewrites them.

use rmqtop_testkit::transcript;
use std::fmt::Write;
use std::process::{Command, Stdio};

/// The command line, its output and its exit code.
fn session(line: &str) -> String {
    let home = tempfile::tempdir().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_rmqtop"));
    command.args(line.split_whitespace()).stdin(Stdio::null());
    command
        .env_clear()
        .env("HOME", home.path())
        .env("TZ", "UTC");
    transcript::of_command(line, &mut command)
}

/// The subcommands that a help text lists.
fn subcommands(help: &str) -> Vec<&str> {
    let mut names = Vec::new();
    let listing = help.lines().skip_while(|line| !line.starts_with("Usage:"));
    for line in listing.take_while(|line| *line != "Options:" && *line != "Arguments:") {
        if let Some(entry) = line.strip_prefix("  ")
            && entry.starts_with(|first: char| first.is_ascii_lowercase())
            && let Some((name, _)) = entry.split_once("  ")
            && name != "help"
        {
            names.push(name);
        }
    }
    names
}

/// Each paragraph that an earlier help text has too is cut to its first line.
fn add_help(all: &mut String, seen: &mut Vec<String>, command: &str) {
    let help = session(&format!("{command} --help"));
    for paragraph in help.split("\n\n") {
        if seen.iter().any(|known| known == paragraph) && paragraph.contains('\n') {
            writeln!(all, "{} …", paragraph.lines().next().unwrap()).unwrap();
        } else {
            writeln!(all, "{paragraph}\n").unwrap();
            seen.push(paragraph.to_owned());
        }
    }
    for name in subcommands(&help) {
        add_help(all, seen, format!("{command} {name}").trim());
    }
}

#[test]
fn help() {
    let mut all = String::new();
    add_help(&mut all, &mut Vec::new(), "");
    assert!(all.contains("$ rmqtop run stop-app --help"));
    transcript::compare("help", &all);
}

#[test]
fn explanations() {
    let mut all = session("explain");
    let id = regex::Regex::new(r"(?m)^ *([A-Z]{1,2}[0-9]+) ").unwrap();
    let ids: Vec<String> = id
        .captures_iter(&all)
        .map(|found| found[1].to_owned())
        .collect();
    assert!(ids.len() > 100, "{all}");
    for id in ids {
        all += &session(&format!("explain {id}"));
    }
    transcript::compare("explanations", &all);
}

#[test]
fn lints() {
    let files = "tests/lint/haproxy.cfg tests/lint/node1.conf tests/lint/node2.conf";
    let all = [
        format!("lint {files}"),
        format!("lint {files} --format json"),
    ];
    transcript::compare("lints", &all.map(|line| session(&line)).concat());
}
