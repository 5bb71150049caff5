//! Reads a runbook with its arguments in the palette, as findings, refusals and the manual print it. The options that
//! confirm are dropped, because the console asks for itself.

use crate::state::App;
use crate::state::effect::Effect;
use crate::state::notice::Tone;
use rmqtop_model::text::secrets::mask;
use rmqtop_model::{Aim, Moment, Shown};
use rmqtop_runbooks::{Action, Answers, Arg, Consent, Place, Runbook, RunbookSpec, Takes};
use strum::IntoEnumIterator;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum CommandLineError {
    #[error("it has no option --{0}")]
    NoOption(Shown),
    #[error("--{0} needs a value")]
    NoValue(&'static str),
    #[error("it does not take {0}")]
    Surplus(Shown),
    #[error("that command is for another cluster: {0}")]
    OtherCluster(Shown),
    #[error("the console has no standard input; name a file")]
    NoInput,
    #[error("{0}")]
    Invalid(String),
}

/// The line without `rmqtop run` and the like.
pub(super) fn without_program(line: &str) -> &str {
    let line = line.trim().trim_matches('`').trim_start_matches(':');
    let line = line.strip_prefix("rmqtop ").unwrap_or(line);
    let mut rests = ["run ", "plan ", "list "]
        .into_iter()
        .filter_map(|verb| line.strip_prefix(verb));
    rests.next().unwrap_or(line).trim_start()
}

/// The options that choose a cluster, and may stand before the verb.
const AIMING: [&str; 4] = ["--cluster", "--config", "--url", "--amqp-url"];

/// The runbook and its arguments; `None` unless the line has both.
pub(super) fn split(line: &str) -> Option<(&'static RunbookSpec, Vec<String>)> {
    let words = shell_words::split(line).ok()?;
    let pairs = words.chunks(2).take_while(|pair| {
        pair.first()
            .is_some_and(|word| AIMING.contains(&word.as_str()))
    });
    let (aiming, rest) = words.split_at_checked(pairs.count() * 2)?;
    let rest = match rest {
        [verb, rest @ ..] if verb == "run" || verb == "plan" => rest,
        _ => rest,
    };
    let (name, arguments) = rest.split_first()?;
    let spec = Runbook::iter()
        .map(Runbook::spec)
        .find(|spec| spec.name == name)?;
    let arguments = [arguments, aiming].concat();
    (!arguments.is_empty()).then_some((spec, arguments))
}

/// Each argument with its value.
fn parse(
    spec: &'static RunbookSpec,
    words: &[String],
    (cluster, aim): (&str, &Aim),
) -> Result<Vec<(&'static Arg, String)>, CommandLineError> {
    let is_positional =
        |arg: &Arg| matches!(arg.place, Place::Word | Place::Words | Place::Several);
    let takes_many =
        |arg: &&Arg| matches!(arg.place, Place::Words | Place::Several | Place::Options);
    let mut positional = spec.args.iter().filter(|arg| is_positional(arg));
    let mut given: Vec<(&'static Arg, String)> = Vec::new();
    let mut words = words.iter();
    while let Some(word) = words.next() {
        let Some(option) = word.strip_prefix("--") else {
            let arg = given
                .last()
                .map(|(arg, _)| *arg)
                .filter(takes_many)
                .or_else(|| positional.next());
            given.push((
                arg.ok_or_else(|| CommandLineError::Surplus(Shown::new(word)))?,
                word.clone(),
            ));
            continue;
        };
        let (key, attached) = option
            .split_once('=')
            .map_or((option, None), |(key, value)| (key, Some(value)));
        if matches!(key, "" | "execute" | "accept-loss") {
            continue;
        }
        let mut value = || attached.or_else(|| words.next().map(String::as_str));
        let arg = spec
            .args
            .iter()
            .find(|arg| arg.key == key && !is_positional(arg) && !arg.is_password());
        match (arg, key) {
            (Some(arg), _) if matches!(arg.takes, Takes::Flag { .. }) => {
                given.push((arg, key.to_owned()));
            }
            (Some(arg), _) => given.push((
                arg,
                value()
                    .ok_or(CommandLineError::NoValue(arg.key))?
                    .to_owned(),
            )),
            (None, "confirm") => drop(value()),
            (None, _) if AIMING.contains(&format!("--{key}").as_str()) => {
                let is_own =
                    |name: &&str| (key, *name) == ("cluster", cluster) || aim.has_option(key, name);
                if let Some(other) = value().filter(|name| !is_own(name)) {
                    return Err(CommandLineError::OtherCluster(Shown::new(&mask(other))));
                }
            }
            (None, _) => return Err(CommandLineError::NoOption(Shown::new(key))),
        }
    }
    Ok(given)
}

impl App {
    fn action_of_line(
        &self,
        spec: &'static RunbookSpec,
        words: &[String],
    ) -> Result<Action, CommandLineError> {
        let mut answers = Answers::default();
        let given = parse(spec, words, (&self.setup.cluster, &self.model.aim))?;
        for (arg, value) in &given {
            arg.check(value).map_err(CommandLineError::Invalid)?;
            let mut nodes = self
                .model
                .inventory
                .nodes()
                .filter(|_| matches!(arg.takes, Takes::Node));
            let node =
                nodes.find(|(host, node)| host.name.as_str() == value || node.host_part() == value);
            answers.add(
                arg.key,
                node.map_or(value.as_str(), |(_, node)| node.as_str()),
            );
        }
        for arg in spec.args {
            answers.add_default(arg);
        }
        let action = spec
            .action(&answers)
            .map_err(|fault| CommandLineError::Invalid(fault.words))?;
        if action.input_file().is_some_and(|file| file == "-") {
            return Err(CommandLineError::NoInput);
        }
        Ok(action)
    }

    /// As in a shell, a line without `--vhost` means the virtual host `/`, whatever the scope.
    pub(crate) fn plan_command_line(
        &mut self,
        spec: &'static RunbookSpec,
        words: &[String],
        now: Moment,
    ) -> Vec<Effect> {
        let action = self
            .action_of_line(spec, words)
            .map_err(|error| error.to_string());
        match self.forbids_any().map_or(action, Err) {
            Ok(action) => self.ask_for_plan(action, Consent::Withheld, now),
            Err(reason) => {
                self.say(Tone::Refused, format!("{}: {reason}", spec.name), now);
                Vec::new()
            }
        }
    }
}
