//! Checks what Cargo cannot see: the layers inside each crate, which modules are pure, and the rules for files.

use regex::Regex;
use rmqtop::action::Runbook;
use std::fs;
use std::path::{Path, PathBuf};
use strum::IntoEnumIterator;

/// The modules of each crate. Each may use only those before it.
const LAYERS: [(&str, &[&str]); 7] = [
    (
        "core",
        &["syntax", "scripts", "model", "invocation", "input", "clock"],
    ),
    (
        "planning",
        &["blueprint", "action", "runbook", "guard", "runs"],
    ),
    ("diagnosis", &["findings", "lint", "timeline"]),
    ("io", &["system", "config", "remote", "sources", "discover"]),
    ("execution", &["executor", "engine"]),
    ("console", &["app", "view", "tui"]),
    ("simulator", &["sim"]),
];

/// All other modules are pure.
const IMPURE: [&str; 11] = [
    "input", "clock", "system", "config", "remote", "sources", "discover", "executor", "engine",
    "tui", "cli",
];

const IO_AND_CLOCK: [&str; 6] = [
    "std::fs",
    "std::process",
    "std::env",
    "Instant::now",
    "Timestamp::now",
    "crate::clock",
];

/// What a module must not use, though its crate may.
const FORBIDDEN: [(&str, &[&str]); 13] = [
    ("model", &["scripts::change"]),
    ("invocation", &["model::Model"]),
    ("blueprint", &["crate::model", "crate::invocation"]),
    ("guard", &["model::Model"]),
    ("findings", &["crate::input", "runbook::plan"]),
    (
        "config",
        &[
            "crate::guard",
            "crate::invocation",
            "model::Model",
            "tokio::",
            "reqwest::",
        ],
    ),
    ("remote", &["model::Model", "Timestamp::now"]),
    ("sources", &["crate::guard", "openssh::", "Timestamp::now"]),
    (
        "discover",
        &[
            "crate::guard",
            "openssh::",
            "lapin::",
            "std::fs",
            "std::process",
        ],
    ),
    (
        "executor",
        &["crate::config", "secrecy::", "Timestamp::now"],
    ),
    ("engine", &["Timestamp::now"]),
    ("app", &["tokio::", "ratatui::", "anyhow::"]),
    ("view", &["tokio::", "crossterm::", "anyhow::"]),
];

/// The source files, by their paths inside their crates.
fn sources() -> Vec<(PathBuf, String)> {
    let inside = |(path, text): (PathBuf, String)| {
        let inner = LAYERS
            .iter()
            .find_map(|(name, _)| path.strip_prefix(name).ok());
        (inner.unwrap_or(&path).to_owned(), text)
    };
    files_in("src").into_iter().map(inside).collect()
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

/// The module of a file: its first folder, or its file name at the top level.
fn module_of(path: &Path) -> String {
    let first = path
        .components()
        .next()
        .unwrap()
        .as_os_str()
        .to_string_lossy();
    first.trim_end_matches(".rs").to_owned()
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
fn every_dependency_points_the_right_way() {
    let mut faults = Vec::new();
    for (path, text) in sources() {
        let module = module_of(&path);
        if ["main", "lib", "build", "cli"].contains(&module.as_str()) {
            continue;
        }
        let from_here = LAYERS.iter().find_map(|(_, modules)| {
            modules.get(modules.iter().position(|name| *name == module)?..)
        });
        let from_here = from_here.unwrap_or_else(|| panic!("`{module}` is not in LAYERS"));
        for above in from_here.iter().skip(1) {
            if code(&text).contains(&format!("crate::{above}")) {
                faults.push(format!("{} uses `{above}`", path.display()));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn no_module_uses_what_it_must_not() {
    let mut faults = Vec::new();
    for (path, text) in sources() {
        let module = module_of(&path);
        let mut words: Vec<&str> = Vec::new();
        if !IMPURE.contains(&module.as_str()) && !["main", "build"].contains(&module.as_str()) {
            words.extend(IO_AND_CLOCK);
        }
        if module == "sim" {
            // It runs in real time; its core has a test of its own.
            words.retain(|word| *word != "Instant::now");
        }
        let rows = FORBIDDEN.iter().filter(|(name, _)| *name == module);
        words.extend(rows.flat_map(|(_, words)| *words));
        let code = code(&text);
        for word in words.into_iter().filter(|word| code.contains(word)) {
            faults.push(format!("{} uses {word}", path.display()));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// Cargo builds a crate that `default-members` lacks, but does not run its tests.
#[test]
fn every_crate_is_tested_and_says_that_it_is_internal() {
    let manifest = include_str!("../Cargo.toml");
    let (_, members) = manifest.split_once("default-members = [").unwrap();
    let (members, _) = members.split_once(']').unwrap();
    for (path, text) in files_in("src") {
        if path.ends_with("lib.rs") && path != Path::new("lib.rs") {
            let name = module_of(&path);
            assert!(members.contains(&format!("\"src/{name}\"")), "{name}");
            assert!(text.contains("This crate is internal"), "{name}");
        }
    }
}

/// Only the table names runbooks, and only `runbook.rs` uses the table.
#[test]
fn the_machinery_imports_no_runbook() {
    for (path, text) in sources() {
        let is_in_catalog = path.to_string_lossy().starts_with("runbook/catalog");
        // The catalog of the model and its source is that of exchanges and users.
        let code = code(&text).replace("model::catalog::", "");
        let is_source = path.starts_with("sources");
        let uses = code
            .matches(if is_source {
                "runbook::catalog::"
            } else {
                "catalog::"
            })
            .count();
        assert!(
            is_in_catalog || uses == usize::from(path == Path::new("runbook.rs")),
            "{}",
            path.display()
        );
    }
}

/// A pane is public, so the compiler does not notice if it is missing from the table.
#[test]
fn every_pane_is_in_the_table() {
    let all = sources();
    let (_, table) = all
        .iter()
        .find(|(path, _)| path == Path::new("view/pane.rs"))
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
    for (path, text) in sources() {
        let pure = ["world", "api", "shell", "stats", "scenario"];
        let is_in = |part| path.to_string_lossy().starts_with(&format!("sim/{part}"));
        if pure.into_iter().any(is_in) {
            for word in ["tokio::", "Instant::now", "crate::remote", "crate::config"] {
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
        let is_its = module_of(&path) == "sim" || path == Path::new("cli/demo.rs");
        assert!(
            is_its || !code(&text).contains("crate::sim"),
            "{} uses the simulator",
            path.display()
        );
    }
}

#[test]
fn only_the_guard_creates_a_permit() {
    for (path, text) in sources() {
        if module_of(&path) != "guard" {
            assert!(
                !code(&text).contains("Permit {"),
                "{} makes a Permit",
                path.display()
            );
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
    for (path, text) in [sources(), files_in("tests")].concat() {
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
    ("cli/runbook_examples.rs", "Example:"),
    ("blueprint.rs", "writes this part"),
    ("cli/help.rs", ""),
    ("runs/closing.rs", "line.split_once"),
    ("findings/applications.rs", "Read the crash report in"),
    ("findings/broker/release.rs", "The tests of rmqtop run"),
    ("findings/flow/unroutable.rs", "shows why a key misses"),
    ("findings/front/outage.rs", "shows the lines"),
    ("invocation/argv.rs", "command.starts_with"),
    ("lint/rules.rs", "after each upgrade, by name"),
    ("runbook/export.rs", "shows the commands in full"),
    ("tui/terminal.rs", "work without one"),
    ("view/modal/form.rs", "rmqtop run …"),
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
        if name.contains("tests") || name == "model/aim.rs" {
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
        let is_id = |words: &str| words.starts_with(".step") && path.starts_with("runbook");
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
