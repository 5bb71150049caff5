//! The help of `rmqtop`, `plan` and `run`: examples first, and then the commands in groups, which clap cannot make.

use clap::Command;
use clap::builder::styling::Style;
use rmqtop_model::IntoTree;
use rmqtop_runbooks::{Group, Runbook};
use std::fmt::Write;
use strum::IntoEnumIterator;

const EXAMPLES: &str = "\
  rmqtop http://mq1:15672                         the console; needs no configuration
  rmqtop --url mq1:15672 check                    what is wrong, and what to do
  rmqtop history --since 22:00                    what happened last night
  rmqtop route shop order.new                     where such a message goes
  rmqtop run queue-replay orders.dead --execute   sends dead letters back
  rmqtop demo                                     a simulated cluster to try it on";

const PLAN_EXAMPLES: &str = "\
  rmqtop plan queue-purge orders                  what would be lost
  rmqtop plan rolling-restart --format markdown   for a ticket";

const RUN_EXAMPLES: &str = "\
  rmqtop run queue-look orders --execute                     shows ten messages
  rmqtop run restart-app mq2 --execute                       asks for a confirmation
  rmqtop run restart-app mq2 --execute --confirm rabbit@mq2  the same in a script";

/// A command that is in none of them comes last.
const GROUPS: [(&str, &[&str]); 5] = [
    ("Start", &["demo", "init", "rights"]),
    ("Watch", &["monitor", "status", "watch", "fleet", "report"]),
    (
        "Diagnose",
        &["check", "history", "route", "lint", "what-if", "explain"],
    ),
    (
        "List",
        &[
            "queues",
            "connections",
            "channels",
            "nodes",
            "policies",
            "hosts",
            "logs",
            "list",
        ],
    ),
    (
        "Change",
        &["plan", "run", "runs", "undo", "resume", "abandon"],
    ),
];

/// The everyday runbooks come first.
const FIRST: [Group; 5] = [
    Group::Queues,
    Group::Routes,
    Group::Policies,
    Group::Access,
    Group::Clients,
];

type Section = (&'static str, Vec<&'static str>);

/// A runbook's group says with which rows the console offers it. In the help, similar names stand together.
fn section(runbook: Runbook) -> Group {
    if matches!(runbook, Runbook::QueueDeclare | Runbook::QueueRedeclare) {
        Group::Queues
    } else if runbook == Runbook::UpgradeAdvice {
        Group::Upgrades
    } else {
        runbook.spec().group
    }
}

/// `command` for printing its help. Its subcommands are hidden from clap, so it is not fit for manual pages.
pub(super) fn grouped(command: Command) -> Command {
    let others = Runbook::iter()
        .map(section)
        .filter(|it| !FIRST.contains(it));
    let groups = FIRST.into_iter().chain(others.into_set());
    let members = |group| {
        Runbook::iter()
            .filter(move |runbook| section(*runbook) == group)
            .map(Runbook::spec)
    };
    let runbooks: Vec<Section> = groups
        .map(|it| (it.title(), members(it).map(|it| it.name).collect()))
        .collect();
    let command = command
        .mut_subcommand("plan", |it| {
            listing(it, PLAN_EXAMPLES, &runbooks).override_usage("rmqtop plan [OPTIONS] <RUNBOOK>")
        })
        .mut_subcommand("run", |it| {
            listing(it, RUN_EXAMPLES, &runbooks).override_usage("rmqtop run [OPTIONS] <RUNBOOK>")
        });
    let sections = GROUPS.map(|(title, names)| (title, names.to_vec()));
    listing(command, EXAMPLES, &sections).override_usage("rmqtop [OPTIONS] [URL] [COMMAND]")
}

fn listing(command: Command, examples: &str, sections: &[Section]) -> Command {
    let (bold, heading) = (Style::new().bold(), Style::new().bold().underline());
    let all = || command.get_subcommands().map(Command::get_name);
    let width = all().map(str::len).max().unwrap_or_default();
    let rest = all().filter(|name| sections.iter().all(|(_, names)| !names.contains(name)));
    let mut text = format!(
        "{{about}}\n\n{heading}Examples:{heading:#}\n  {examples}\n\n{{usage-heading}} {{usage}}\n\n{heading}Commands:{heading:#}\n"
    );
    let sections = sections.iter().cloned().chain([("Other", rest.collect())]);
    for (title, names) in sections.filter(|(_, names)| !names.is_empty()) {
        writeln!(text, " {bold}{title}{bold:#}").ok();
        for name in names {
            let about = command.find_subcommand(name).and_then(Command::get_about);
            writeln!(
                text,
                "  {name:width$}  {}",
                about.map_or_default(ToString::to_string)
            )
            .ok();
        }
    }
    let command = command.help_template(text + "\n{all-args}{after-help}");
    command.mut_subcommands(|it| it.hide(true))
}

/// `command` for printing the help of a subcommand, which only names the global options.
pub(super) fn with_brief_globals(command: Command) -> Command {
    fn end_with(command: Command, note: &str) -> Command {
        let own = command.get_after_help().map(|own| format!("{own}\n\n"));
        let command = command.after_help(own.unwrap_or_default() + note);
        command.mut_subcommands(|sub| end_with(sub, note))
    }
    let globals = command
        .get_arguments()
        .filter(|option| option.is_global_set());
    let names: Vec<String> = globals
        .filter_map(|option| Some(format!("--{}", option.get_long()?)))
        .collect();
    let note = format!(
        "Global options, which `rmqtop --help` explains:\n  {}",
        names.join(" ")
    );
    command
        .mut_args(|option| {
            if option.is_global_set() {
                option.hide(true)
            } else {
                option
            }
        })
        .mut_subcommands(|sub| end_with(sub, &note))
}
