//! Owns the runbook subcommands of `plan` and `run`: generates them from the runbook specs and
//! turns their arguments into an action.

use super::runbook_examples;
use anyhow::{anyhow, bail};
use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgAction, ArgMatches, Command, FromArgMatches, Subcommand, value_parser};
use rmqtop_connections::Cluster;
use rmqtop_executor::Engine;
use rmqtop_model::text::words::capitalised;
use rmqtop_model::{Inventory, NodeName, RunId};
use rmqtop_runbooks::{
    Action, Answers, Arg, Attestation, Consent, Place, Runbook, RunbookSpec, Takes,
};
use strum::IntoEnumIterator;

const VHOST: &str = "vhost";

/// A runbook, with its arguments as they were typed.
#[derive(Debug, Clone)]
pub struct Given {
    spec: &'static RunbookSpec,
    values: Vec<(&'static Arg, String)>,
    has_default_vhost: bool,
}

impl Given {
    pub(crate) fn undoing(run: &RunId, consent: Consent) -> Self {
        let spec = Runbook::RunUndo.spec();
        let values = spec.args.iter().filter_map(|arg| {
            if arg.place == Place::Word {
                Some((arg, run.to_string()))
            } else {
                (consent == Consent::Given).then(|| (arg, arg.key.to_owned()))
            }
        });
        Self {
            spec,
            values: values.collect(),
            has_default_vhost: false,
        }
    }

    /// The requested action, with short node names resolved.
    pub fn action(&self, inventory: &Inventory) -> anyhow::Result<Action> {
        let mut answers = Answers::default();
        for (arg, value) in &self.values {
            arg.check(value).map_err(|fault| anyhow!(fault))?;
            if matches!(arg.takes, Takes::Node) {
                answers.add(arg.key, node_called(inventory, value)?.as_str());
            } else {
                answers.add(arg.key, value);
            }
        }
        self.spec
            .action(&answers)
            .map_err(|fault| anyhow!(fault.words))
    }

    /// Replaces the default virtual host by the user's own, if it has only one.
    pub(crate) async fn in_only_vhost(&mut self, cluster: &Cluster) {
        if self.has_default_vhost
            && let Some(only) = Engine::open(cluster).fleet.api().only_vhost().await
            && let Some((_, vhost)) = self.values.iter_mut().find(|(arg, _)| arg.key == VHOST)
        {
            *vhost = only;
        }
    }

    /// What the operator attests for this plan.
    pub(crate) fn attestation(&self) -> Attestation {
        let mut answers = Answers::default();
        for (arg, value) in &self.values {
            answers.add(arg.key, value);
        }
        Attestation::of(&answers)
    }
}

impl Subcommand for Given {
    fn augment_subcommands(command: Command) -> Command {
        command.subcommands(Runbook::iter().map(subcommand))
    }

    fn augment_subcommands_for_update(command: Command) -> Command {
        Self::augment_subcommands(command)
    }

    fn has_subcommand(name: &str) -> bool {
        Runbook::iter().any(|runbook| runbook.spec().name == name)
    }
}

impl FromArgMatches for Given {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let missing = || clap::Error::new(ErrorKind::MissingSubcommand);
        let (name, given) = matches.subcommand().ok_or_else(missing)?;
        let mut specs = Runbook::iter().map(Runbook::spec);
        let spec = specs.find(|spec| spec.name == name).ok_or_else(missing)?;
        let values = spec
            .args
            .iter()
            .filter(|arg| !arg.is_password())
            .flat_map(|arg| {
                let values = typed(arg, given).into_iter();
                values.map(move |value| (arg, value))
            });
        Ok(Self {
            spec,
            values: values.collect(),
            has_default_vhost: spec.args.iter().any(|arg| arg.key == VHOST)
                && given.value_source(VHOST) == Some(ValueSource::DefaultValue),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

fn subcommand(runbook: Runbook) -> Command {
    let spec = runbook.spec();
    let command = Command::new(spec.name).about(capitalised(spec.words));
    let command = command.long_about(spec.about());
    let command = command.after_help(format!(
        "{}Needs: {}",
        runbook_examples::section(spec.name),
        runbook.requirements().words()
    ));
    // `permission-set --write RE` takes the name of the global flag, whose value clap passes down by its id.
    let has_write = spec.args.iter().any(|arg| arg.key == WRITE);
    let stand_in = clap::Arg::new(WRITE)
        .long("allow-changes")
        .hide(true)
        .action(ArgAction::SetTrue);
    command.args(has_write.then_some(stand_in)).args(
        spec.args
            .iter()
            .filter(|arg| !arg.is_password())
            .map(argument),
    )
}

const WRITE: &str = "write";

fn id(arg: &Arg) -> &'static str {
    if arg.key == WRITE {
        "write-pattern"
    } else {
        arg.key
    }
}

fn argument(arg: &'static Arg) -> clap::Arg {
    let mut made = clap::Arg::new(id(arg)).help(arg.about());
    if !matches!(arg.place, Place::Word | Place::Words | Place::Several) {
        made = made.long(arg.key);
    }
    // The word of rabbitmqadmin's `get`.
    if (arg.key, arg.value) == ("limit", "N") {
        made = made.alias("count");
    }
    made = match arg.takes {
        Takes::Flag { .. } => return made.action(ArgAction::SetTrue),
        Takes::OneOf(words) => {
            let words = words.iter();
            let words = words.map(|(word, help)| PossibleValue::new(*word).help(*help));
            made.value_parser(PossibleValuesParser::new(words))
        }
        Takes::Number(..) => made
            .value_parser(value_parser!(i64))
            .allow_negative_numbers(true),
        Takes::Pattern => made.allow_hyphen_values(true),
        Takes::Text(_) if arg.key == "body" => made.allow_hyphen_values(true),
        Takes::Node | Takes::Text(_) => made,
    };
    made = match arg.place {
        Place::Word | Place::Needed => made.required(true),
        Place::Words | Place::Options => made.num_args(1..).action(ArgAction::Append),
        Place::Several => {
            let made = made.required(true).num_args(1..);
            made.action(ArgAction::Append)
        }
        Place::Option => made,
    };
    if let Some(default) = arg.default {
        made = made.default_value(default);
    }
    made.value_name(arg.value)
}

/// What was typed for `arg`, or its default.
fn typed(arg: &Arg, given: &ArgMatches) -> Vec<String> {
    match arg.takes {
        Takes::Flag { .. } if given.get_flag(arg.key) => vec![arg.key.to_owned()],
        Takes::Flag { .. } => Vec::new(),
        Takes::Number(..) => {
            let number: Option<&i64> = given.get_one(arg.key);
            number.map(ToString::to_string).into_iter().collect()
        }
        Takes::Node | Takes::Text(_) | Takes::Pattern | Takes::OneOf(_) => {
            let values = given.get_many::<String>(id(arg));
            values.into_iter().flatten().cloned().collect()
        }
    }
}

/// Resolves a node name: `rabbit@host` is taken as it is, and a bare name must match exactly one
/// host or node.
fn node_called(inventory: &Inventory, text: &str) -> anyhow::Result<NodeName> {
    if text.contains('@') {
        return Ok(NodeName::parse(text)?);
    }
    let has_name = |host: &str, node: &NodeName| host == text || node.host_part() == text;
    let mut found = inventory
        .nodes()
        .filter(|(host, node)| has_name(host.name.as_str(), node));
    match (found.next(), found.next()) {
        (Some((_, node)), None) => Ok(node.clone()),
        (Some(_), Some(_)) => bail!(
            "`{}` names several nodes; write rabbit@host",
            text.escape_debug()
        ),
        (None, _) => {
            let known: Vec<&str> = inventory.nodes().map(|(_, node)| node.as_str()).collect();
            bail!(
                "no host `{}` has a node; the nodes are: {}",
                text.escape_debug(),
                known.join(", ")
            )
        }
    }
}
