//! Checks what Cargo cannot see: which code is pure, what a folder must not use, and the rules for files.

use regex::Regex;
use rmqtop_runbooks::Runbook;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use strum::IntoEnumIterator;

/// All other code is pure.
const IMPURE: [&str; 9] = [
    "cli",
    "connections",
    "console/terminal",
    "executor",
    "main",
    "model/clock",
    "model/input",
    "scripts/build",
    "sources",
];

const IO_AND_CLOCK: [&str; 6] = [
    "std::fs",
    "std::process",
    "std::env",
    "Instant::now",
    "Timestamp::now",
    "clock::now",
];

/// What a crate or a folder must not use, though Cargo would let it.
const FORBIDDEN: [(&str, &[&str]); 14] = [
    ("model", &["scripts::change"]),
    ("commands", &["Model"]),
    ("runbooks/templates", &["Model", "rmqtop_commands"]),
    ("runbooks/guard", &["Model"]),
    ("diagnosis/findings", &["input::", "Plan"]),
    ("diagnosis/rules", &["input::", "Plan"]),
    ("connections", &["Model", "Timestamp::now"]),
    (
        "connections/config",
        &["rmqtop_commands", "tokio::", "reqwest::"],
    ),
    ("sources", &["Permit", "openssh::", "Timestamp::now"]),
    ("sources/discover", &["lapin::", "std::fs", "std::process"]),
    ("executor", &["Timestamp::now"]),
    ("executor/steps", &["config::", "secrecy::"]),
    ("executor/journal", &["config::", "secrecy::"]),
    ("console/state", &["ratatui::"]),
];

/// The source files without the tests, by their paths below `src`.
fn sources() -> Vec<(PathBuf, String)> {
    let mut files = files_in("src");
    files.retain(|(path, _)| {
        let module = path.with_extension("");
        !module.iter().any(|part| part == "tests") && !is_in(path, "cli/maintenance")
    });
    files
}

/// Whether a file is the module at `place`, or lies below it.
fn is_in(path: &Path, place: &str) -> bool {
    path.with_extension("").starts_with(place)
}

/// Whether the code has this path, or this whole name.
fn mentions(code: &str, name: &str) -> bool {
    let is_part = |letter: char| letter.is_alphanumeric() || letter == '_';
    code.match_indices(name).any(|(at, _)| {
        let (before, rest) = code.split_at(at);
        let after = rest.strip_prefix(name).unwrap();
        name.contains("::") || !(before.ends_with(is_part) || after.starts_with(is_part))
    })
}

fn files_in(folder: &str) -> Vec<(PathBuf, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder);
    let mut files = Vec::new();
    let mut folders = vec![root.clone()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|ext| ext == "rs") {
                let text = fs::read_to_string(&path).unwrap();
                files.push((path.strip_prefix(&root).unwrap().to_owned(), text));
            }
        }
    }
    files.sort();
    files
}

/// The code without its comments and its test module, which is always at the end.
fn code(text: &str) -> String {
    let body = text.split("#[cfg(test)]\nmod tests").next().unwrap_or(text);
    let lines = body
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"));
    lines.collect::<Vec<_>>().join("\n")
}

#[test]
fn no_module_uses_what_it_must_not() {
    let mut faults = Vec::new();
    for (path, text) in sources() {
        let mut names: Vec<&str> = Vec::new();
        if !IMPURE.iter().any(|place| is_in(&path, place)) {
            names.extend(IO_AND_CLOCK);
            if is_in(&path, "console") {
                names.extend(["tokio::", "anyhow::"]);
            }
        }
        if is_in(&path, "simulator") {
            // It runs in real time; its core has a test of its own.
            names.retain(|name| *name != "Instant::now");
        }
        for (place, forbidden) in FORBIDDEN {
            if is_in(&path, place) {
                names.extend(forbidden);
            }
        }
        let code = code(&text);
        for name in names.into_iter().filter(|name| mentions(&code, name)) {
            faults.push(format!("{} uses {name}", path.display()));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// Cargo builds a crate that `default-members` lacks, but does not run its tests.
#[test]
fn every_crate_is_tested() {
    let manifest = include_str!("../Cargo.toml");
    let (_, members) = manifest.split_once("default-members = [").unwrap();
    let (members, _) = members.split_once(']').unwrap();
    for (path, _) in sources() {
        if path.ends_with("lib.rs") {
            let name = path.parent().unwrap().display();
            assert!(members.contains(&format!("\"src/{name}\"")), "{name}");
        }
    }
}

/// Within a crate, one name is one type, so that the crate can export them all side by side.
#[test]
fn no_crate_has_two_types_of_one_name() {
    let definition = Regex::new(r"(?m)^(?:pub\S* )?(?:struct|enum|trait|type) (\w+)").unwrap();
    let mut known = BTreeMap::new();
    for (path, text) in sources() {
        let package = path.iter().next().unwrap().to_owned();
        for found in definition.captures_iter(&code(&text)) {
            let other = known.insert((package.clone(), found[1].to_owned()), path.clone());
            assert_eq!(other, None, "{} in {}", &found[1], path.display());
        }
    }
}

/// The folders of the catalog are private, so what runbooks share can use only what the catalog exports by name.
#[test]
fn the_machinery_imports_no_runbook() {
    let public_module = Regex::new(r"(?m)^pub\S* mod .*").unwrap();
    let catalog = include_str!("../src/runbooks/catalog.rs");
    assert_eq!(public_module.find(catalog), None);
}

/// A pane is public, so the compiler does not notice if it is missing from the table.
#[test]
fn every_pane_is_in_the_table() {
    let all = sources();
    let (_, table) = all
        .iter()
        .find(|(path, _)| path == Path::new("console/panes.rs"))
        .unwrap();
    for (path, _) in all.iter().filter(|(_, text)| text.contains("static PANE:")) {
        let line = format!("&{}::PANE,", path.file_stem().unwrap().display());
        assert!(table.contains(&line), "`ALL_PANES` lacks {line}");
    }
}

/// The core of the simulator takes the time as an argument and does no I/O, so that runs are
/// reproducible.
#[test]
fn the_simulated_world_is_pure() {
    let pure = ["world", "api", "shell", "scenarios"];
    let serving = ["api/http", "shell/link", "shell/journals"];
    for (path, text) in sources() {
        let is_part = |part: &&str| is_in(&path, &format!("simulator/{part}"));
        if pure.iter().any(is_part) && !serving.iter().any(is_part) {
            for word in ["tokio::", "Instant::now", "rmqtop_connections"] {
                assert!(
                    !code(&text).contains(word),
                    "{} uses {word}",
                    path.display()
                );
            }
        }
    }
}

/// Only the demo knows that the simulator exists.
#[test]
fn only_the_demo_uses_the_simulator() {
    for (path, text) in sources() {
        let is_its = is_in(&path, "simulator") || is_in(&path, "cli/commands/demo");
        assert!(
            is_its || !code(&text).contains("rmqtop_simulator"),
            "{} uses the simulator",
            path.display()
        );
    }
}

/// The compiler sees to the confirmation; the guard knows which names a plan requires.
#[test]
fn only_the_guard_asks_for_a_permit() {
    for (path, text) in sources() {
        if !is_in(&path, "runbooks/guard") {
            assert!(!code(&text).contains("Permit::grant"), "{}", path.display());
        }
    }
}

#[test]
fn every_argument_of_a_remote_command_is_quoted() {
    for (path, text) in sources() {
        let code = code(&text);
        for word in [".raw_arg(", ".raw_args(", ".raw_command(", ".shell("] {
            assert!(!code.contains(word), "{} uses {word}", path.display());
        }
    }
}

#[test]
fn files_start_with_a_module_comment() {
    let mut faults = Vec::new();
    for (path, text) in [files_in("src"), files_in("tests")].concat() {
        if !text.starts_with("//! ") {
            faults.push(format!("{}: does not say what it owns", path.display()));
        }
        if path.file_name().is_some_and(|name| name == "mod.rs") {
            faults.push(format!("{}: foo.rs and foo/, no mod.rs", path.display()));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// The texts with a command that is for no particular cluster: help, explanations, and comments in files.
const WITHOUT_CLUSTER: [(&str, &str); 13] = [
    ("cli/args/runbook_examples.rs", "Example:"),
    ("runbooks/templates.rs", "writes this part"),
    ("cli/args/help.rs", ""),
    ("runbooks/record/closing.rs", "line.split_once"),
    (
        "diagnosis/rules/applications.rs",
        "Read the crash report in",
    ),
    (
        "diagnosis/rules/broker/release.rs",
        "The tests of rmqtop run",
    ),
    (
        "diagnosis/rules/flow/unroutable.rs",
        "shows why a key misses",
    ),
    ("diagnosis/rules/front/outage.rs", "shows the lines"),
    ("commands/shell/argv.rs", "command.starts_with"),
    ("diagnosis/lint/rules.rs", "after each upgrade, by name"),
    ("runbooks/documents/plan.rs", "shows the commands in full"),
    ("console/terminal/modes.rs", "work without one"),
    ("console/dialogs/form/view.rs", "rmqtop run …"),
];

/// A literal command would reach the default cluster when it is pasted.
#[test]
fn commands_in_advice_are_typed() {
    let continuation = Regex::new(r"\\\n *").unwrap();
    // Other verbs could be prose, unless they are in backticks.
    let command = Regex::new(
        r"`rmqtop [a-z{][a-z-]*|rmqtop (run|plan|resume|undo|check|status|rights|lint|list|queues)(?-u:\b)",
    )
    .unwrap();
    let local = ["abandon", "demo", "explain", "init", "monitor", "runs"];
    let mut literal = Vec::new();
    for (path, text) in sources() {
        let name = path.to_string_lossy();
        if name.contains("tests") || name == "model/text/aim.rs" {
            continue;
        }
        for line in continuation.replace_all(&code(&text), "").lines() {
            let is_excused = WITHOUT_CLUSTER
                .iter()
                .any(|(file, words)| name == *file && line.contains(words));
            let asks_cluster = command
                .find_iter(line)
                .any(|found| !local.iter().any(|verb| found.as_str().ends_with(verb)));
            if asks_cluster && !is_excused {
                literal.push(format!("{name}: {}", line.trim()));
            }
        }
    }
    assert!(literal.is_empty(), "use `Rmqtop` and an aim: {literal:#?}");
}

/// A runbook that advice names only in its text has no key in the console.
#[test]
fn runbooks_in_advice_are_values() {
    let names = Runbook::iter()
        .map(<&str>::from)
        .filter(|name| name.contains('-'));
    let names = names.collect::<Vec<_>>().join("|");
    let start = r"(advice!|\.instead|\.then|\.step)\(\s*(format!\(\s*)?";
    let as_text = Regex::new(&format!(r#"{start}"([^"]*[^"\w-])?({names})[^\w-][^"]*"#)).unwrap();
    let mut found = Vec::new();
    for (path, text) in sources() {
        let code = code(&text);
        // The first argument of a plan's step is its id.
        let is_id = |words: &str| words.starts_with(".step") && is_in(&path, "runbooks");
        let sentences = as_text.find_iter(&code).map(|found| found.as_str());
        found.extend(
            sentences
                .filter(|words| !is_id(words))
                .map(|words| format!("{}: {words}", path.display())),
        );
    }
    assert!(
        found.is_empty(),
        "use `advice!` and `Runbook::named`: {found:#?}"
    );
}
