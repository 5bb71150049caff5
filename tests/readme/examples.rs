//! The commands in the manual and in the help are valid.

use crate::{manual, output, pages, read};
use clap::error::ErrorKind;
use rmqtop_cli::args;

/// The lines in the `sh` blocks of a page, without their comments.
fn shell_lines(text: &str) -> impl Iterator<Item = &str> {
    let blocks = text.split("```sh\n").skip(1);
    let lines = blocks.flat_map(|block| block.split("```").next().unwrap().lines());
    let lines = lines.map(|line| line.split(" #").next().unwrap().trim());
    lines.filter(|line| !line.is_empty())
}

/// How the command line parser takes this line, up to its first pipe; `None` if it is not a call of
/// rmqtop. It knows only single quotes.
fn parsed(line: &str) -> Option<Result<(), ErrorKind>> {
    let line = line.replace("cargo run -- ", "rmqtop ");
    let call = line.split(" | ").next().unwrap();
    let mut words = Vec::new();
    for (at, part) in call.split('\'').enumerate() {
        match at % 2 {
            0 => words.extend(part.split_whitespace()),
            _ => words.push(part),
        }
    }
    let parse = || match args::command().try_get_matches_from(&words) {
        Err(error) if error.kind() != ErrorKind::DisplayHelp => Err(error.kind()),
        Ok(_) | Err(_) => Ok(()),
    };
    (words.first() == Some(&"rmqtop")).then(parse)
}

/// Both in `sh` blocks and in code spans.
#[test]
fn every_call_of_rmqtop_is_a_valid_command_line() {
    let (mut valid, mut invalid) = (0, Vec::new());
    for page in pages() {
        let text = read(&page);
        let prose = text.split("```").step_by(2);
        let spans = prose.flat_map(|prose| prose.split('`').skip(1).step_by(2));
        for line in shell_lines(&text).chain(spans) {
            match parsed(line) {
                Some(Ok(())) => valid += 1,
                Some(Err(kind)) => invalid.push(format!("{}: {line}: {kind}", page.display())),
                None => {}
            }
        }
    }
    assert!(invalid.is_empty(), "{invalid:#?}");
    assert!(valid > 100, "only {valid} calls were found");
}

/// `tests/e2e/cases/examples.sh` runs the calls of `rmqtop`.
#[test]
fn the_readme_has_no_other_commands_than_those_that_are_tested() {
    let readme = read("README.md");
    let others =
        shell_lines(&readme).filter(|line| parsed(line).is_none() || line.starts_with("cargo"));
    assert_eq!(
        others.collect::<Vec<_>>(),
        [
            "cargo install --path . --locked",
            "cargo run -- demo",
            "./tests/run"
        ]
    );
    for words in [
        &["init", "--example"][..],
        &["demo", "--list"],
        &["man"],
        &["--version"],
    ] {
        assert!(!output(words).is_empty(), "{words:?}");
    }
}

/// The manual mentions each, by its name alone or in a call.
#[test]
fn every_subcommand_is_named() {
    let text: String = manual().into_iter().map(read).collect();
    for sub in args::command().get_subcommands() {
        let name = sub.get_name();
        let mention = regex::Regex::new(&format!("`{name}`|rmqtop {name}[ `]")).unwrap();
        assert!(mention.is_match(&text), "{name}");
    }
}

#[test]
fn the_help_begins_with_examples_that_parse_and_groups_every_command() {
    let cli = args::command();
    let (plan, run) = (
        cli.find_subcommand("plan").unwrap(),
        cli.find_subcommand("run").unwrap(),
    );
    for (words, command, group) in [
        (&["--help"][..], &cli, "\n Diagnose\n  check "),
        (&["plan", "--help"], plan, "\n Membership\n  join "),
        (&["run", "-h"], run, "Commands:\n Queues\n  queue-"),
    ] {
        let help = output(words);
        let mut examples = help.split("\n\n").nth(1).unwrap().lines();
        assert_eq!(examples.next(), Some("Examples:"));
        for example in examples {
            let line = example.trim().split("  ").next().unwrap();
            assert_eq!(parsed(line), Some(Ok(())), "{line}");
        }
        assert!(help.contains(group), "{help}");
        for name in command.get_subcommands().map(clap::Command::get_name) {
            assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "{name}");
        }
    }
}

#[test]
fn the_examples_of_runbooks_parse() {
    let cli = args::command();
    let runbooks = cli.find_subcommand("run").unwrap().get_subcommands();
    let mut examples = 0;
    for help in runbooks.filter_map(clap::Command::get_after_help) {
        for line in help
            .to_string()
            .lines()
            .filter(|line| line.starts_with("  rmqtop "))
        {
            assert_eq!(parsed(line.trim()), Some(Ok(())), "{line}");
            examples += 1;
        }
    }
    assert_eq!(examples, 28);
}

#[rstest::rstest]
#[case("list queues --vhost shop --format text")]
#[case("queues --vhost shop")]
#[case("list bindings --vhost shop")]
#[case("status --format text")]
#[case("check --format table --since 22:00")]
#[case("history --format table")]
#[case("plan queue-look orders --count 1")]
fn sibling_commands_take_the_same_options(#[case] words: &str) {
    assert_eq!(parsed(&format!("rmqtop {words}")), Some(Ok(())));
}

#[rstest::rstest]
#[case(&["exchanges", "--help"], "<PANE>")]
#[case(&["--cluster", "list", "list_queues", "--help"], "The queues")]
#[case(&["list", "logs", "--help"], "--since")]
#[case(&["explain", "disk", "alarm"], "D10")]
#[case(&["explain", "PRECONDITION_FAILED - inequivalent arg 'x-queue-type'"], "A1 ")]
#[case(&["explain", "NOT_FOUND - no queue 'orders' in vhost '/'"], "A2 ")]
#[case(&["events", "--since", "1h", "--help"], "--until")]
#[case(&["list", "alarms", "-o", "json", "--help"], "exit 0 ok")]
#[case(&["list", "queues", "--json", "--help"], "--format")]
fn a_guess_leads_to_its_command(#[case] words: &[&str], #[case] expected: &str) {
    let printed = output(words);
    assert!(printed.contains(expected), "{printed}");
}

#[rstest::rstest]
#[case("list queues -p shop", "--vhost")]
#[case("list queues --no-consumers", "--filter consumers:0")]
#[case("list bindings --exchange shop", "--filter TEXT")]
#[case("logs mq2", "--filter TEXT")]
#[case("explain orders --vhost shop", "`check` says")]
#[case("run move-messages", "queue-move")]
#[case("top queues", "queues --sort ready")]
#[case("memory mq1", "--filter node:NAME")]
#[case("connections --user app", "--filter user:NAME")]
#[case("shovel dead orders", "shovel-set")]
fn a_wrong_guess_is_told_the_right_words(#[case] line: &str, #[case] expected: &str) {
    let output = std::process::Command::new(env!("CARGO_BIN_EXE_rmqtop"))
        .args(line.split(' '))
        .output()
        .unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains(expected), "{error}");
}

#[test]
fn only_the_first_help_explains_the_global_options() {
    assert!(output(&["--help"]).contains("NO_COLOR"));
    for words in [
        &["status", "--help"][..],
        &["run", "queue-purge", "-h"],
        &["help", "check"],
    ] {
        let help = output(words);
        assert!(
            help.contains("--color") && !help.contains("NO_COLOR"),
            "{help}"
        );
    }
}
