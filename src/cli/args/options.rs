//! Parses the command line, and holds the options that choose a cluster. Its usage errors never repeat a password.

mod tips;

use super::{Cli, Command, Common, blank, help, select, spellings};
use crate::commands::procedure;
use anyhow::Context;
use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, CommandFactory, FromArgMatches};
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::Aim;
use rmqtop_model::text::secrets::mask_argument;
use rmqtop_sources::{BrokerUrl, Protocol};
use std::ffi::OsString;
use tips::with_tips;

const URL_ENV: &str = "RMQTOP_URL";
const EXPECTED: &str = "expected a URL such as http://USER@HOST:15672 or amqp://USER@HOST/VHOST";
/// The id of a URL on its own.
const WORD: &str = "broker";

/// Options of every command.
#[derive(Debug, Clone)]
pub(crate) struct Options {
    pub(crate) common: Common,
    url: Option<BrokerUrl>,
    pub(super) amqp_url: Option<BrokerUrl>,
}

impl From<&Common> for Options {
    fn from(common: &Common) -> Self {
        let common = common.clone();
        Self {
            common,
            url: None,
            amqp_url: None,
        }
    }
}

impl Options {
    /// The URL to use instead of a configuration: that of the command line, or that of the variable
    /// if there is no configuration.
    pub(crate) fn url(&self) -> anyhow::Result<Option<BrokerUrl>> {
        if self.url.is_some() {
            return Ok(self.url.clone());
        }
        let text = std::env::var(URL_ENV).ok();
        // An empty one is an error: it must not stand for the broker on this machine.
        let is_used = |_: &String| !select::is_configured(&self.common);
        let url = text.filter(is_used).map(|text| text.parse()).transpose();
        url.with_context(|| format!("{URL_ENV}: {EXPECTED}"))
    }

    /// Whether an option says which cluster is meant, or how it may be used.
    pub(crate) fn chooses_cluster(&self) -> bool {
        let Common {
            config,
            cluster,
            write,
            ..
        } = &self.common;
        self.url.is_some()
            || self.amqp_url.is_some()
            || config.is_some()
            || cluster.is_some()
            || *write
    }

    /// The same options for the cluster of this name, unless they name one.
    pub(crate) fn or_cluster(&self, name: Option<String>) -> Self {
        let mut options = self.clone();
        options.common.cluster = options.common.cluster.or(name);
        options
    }

    /// The options that choose the cluster, as a suggested command repeats them.
    pub(crate) fn aim(&self) -> Aim {
        let url = self.url().ok().flatten();
        // The broker on this machine has no name that --cluster knows.
        let is_named = |name: &String| {
            url.is_none() && (name != select::LOCAL || select::is_configured(&self.common))
        };
        let file = self.common.config.as_ref();
        let options = [
            ("config", file.map(|it| it.to_string_lossy().into_owned())),
            ("cluster", self.common.cluster.clone().filter(is_named)),
            ("url", url.map(|url| url.to_string())),
            ("amqp-url", self.amqp_url.as_ref().map(ToString::to_string)),
        ];
        let given = options.into_iter();
        Aim::new(
            given
                .filter_map(|(key, value)| Some(format!(" --{key} {}", quoted(&value?))))
                .collect(),
        )
    }
}

/// The command line without a URL on its own.
fn strict() -> clap::Command {
    // `mut_subcommand` would move them to the end of the help.
    Cli::command().mut_subcommands(|sub| match sub.get_name() {
        "plan" | "run" => sub.subcommand(procedure::subcommand()),
        _ => sub,
    })
}

pub(super) fn command() -> clap::Command {
    let url = Arg::new(WORD).value_name("URL").help_heading("Arguments");
    strict().arg(url.help(
        "The same as --url: the management UI's address, HOST:15672, or amqp://USER@HOST/VHOST",
    ))
}

/// Parses the program's arguments, the first of which is its name.
pub(crate) fn parse(args: &[OsString]) -> Result<(Option<Command>, Options), clap::Error> {
    parse_in(args, None)
}

fn cli_of(matches: &ArgMatches) -> Result<Cli, clap::Error> {
    match procedure::given(matches) {
        Some(args) => Ok(Cli {
            command: Some(Command::Procedure(args?)),
            common: Common::from_arg_matches(matches)?,
            url: matches.get_one("url").cloned(),
            amqp_url: matches.get_one("amqp_url").cloned(),
        }),
        None => Cli::from_arg_matches(matches),
    }
}

/// Like `parse`, with another default for `--vhost`.
pub(crate) fn parse_in(
    args: &[OsString],
    vhost: Option<String>,
) -> Result<(Option<Command>, Options), clap::Error> {
    let root = strict();
    let respelled = spellings::respell(&root, args);
    let args = respelled.as_deref().unwrap_or(args);
    let matches = matched(args).map_err(|error| {
        let is_help = |it: &clap::Error| {
            matches!(
                it.kind(),
                ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
            )
        };
        let grouped = || {
            let is_of_subcommand = spellings::subcommand_place(&root, args)
                .is_some_and(|place| args.get(place..) != Some(&["help".into()]));
            let command = help::grouped(command());
            if is_of_subcommand {
                help::with_brief_globals(command)
            } else {
                command
            }
            .try_get_matches_from(args)
            .err()
        };
        is_help(&error)
            .then(grouped)
            .flatten()
            .filter(is_help)
            .unwrap_or(error)
    })?;
    blank::refuse(command(), &matches)?;
    let cli = cli_of(&matches)?;
    if cli
        .common
        .cluster
        .as_ref()
        .is_some_and(|name| name.trim().is_empty())
    {
        return Err(command().error(
            ErrorKind::InvalidValue,
            "--cluster is empty; name a cluster",
        ));
    }
    let options = Options {
        url: given_url(&matches, &cli, args)?,
        amqp_url: given_amqp_url(&cli)?,
        common: cli.common,
    };
    let Some(vhost) = vhost.or_else(|| options.url().ok()??.vhost) else {
        return Ok((cli.command, options));
    };
    let matches = in_vhost(command(), vhost.leak()).try_get_matches_from(args)?;
    Ok((cli_of(&matches)?.command, options))
}

/// Replaces the default of every `--vhost` that has one.
fn in_vhost(command: clap::Command, vhost: &'static str) -> clap::Command {
    let command = command.mut_args(|arg| {
        if arg.get_id() == "vhost" && !arg.get_default_values().is_empty() {
            arg.default_value(vhost)
        } else {
            arg
        }
    });
    command.mut_subcommands(|sub| in_vhost(sub, vhost))
}

fn matched(args: &[OsString]) -> Result<ArgMatches, clap::Error> {
    // A plain word is a mistyped subcommand rather than a host.
    let is_plain = |matches: &ArgMatches| {
        let word = matches.get_one::<String>(WORD);
        word.is_some_and(|it| !it.contains([':', '.', '@']) && it != "localhost")
    };
    let lenient = || command().ignore_errors(true).try_get_matches_from(args);
    let (command, kind) = match command().try_get_matches_from(args) {
        Ok(matches) if !is_plain(&matches) => return Ok(matches),
        Err(error) if !lenient().is_ok_and(|it| is_plain(&it)) => (command(), error.kind()),
        Ok(_) | Err(_) => (strict(), ErrorKind::InvalidSubcommand),
    };
    // clap quotes arguments in its errors, so the one to show is made without the passwords.
    let shown = args.iter().map(|arg| mask_argument(&arg.to_string_lossy()));
    let error = command.try_get_matches_from(shown).err();
    Err(with_tips(error.unwrap_or(clap::Error::new(kind)), args))
}

fn given_url(
    matches: &ArgMatches,
    cli: &Cli,
    args: &[OsString],
) -> Result<Option<BrokerUrl>, clap::Error> {
    let refuse = |kind, words: &str| Err(command().error(kind, words));
    let conflict = |words| refuse(ErrorKind::ArgumentConflict, words);
    let flag = cli.url.as_ref();
    let word = matches.get_one::<String>(WORD);
    let text = flag.or(word);
    // As a file, a queue or a cluster, it would be repeated in errors and in the journal.
    let urls = [text, cli.amqp_url.as_ref()];
    let is_stray =
        |arg: &str| urls.iter().flatten().all(|url| *url != arg) && is_url_with_password(arg);
    let is_init = matches!(cli.command, Some(Command::Init(_)));
    let words = args.iter().filter_map(|arg| arg.to_str());
    if !is_init && words.map(value_of).any(is_stray) {
        let words = "a URL with a password is in the place of another value; write --url before it";
        return refuse(ErrorKind::InvalidValue, words);
    }
    let Some(text) = text else {
        return Ok(None);
    };
    if flag.is_some() && word.is_some() {
        conflict("give only one URL")
    } else if is_init || matches!(cli.command, Some(Command::Demo(_))) {
        conflict("init takes its URL as a TARGET, and demo takes none")
    } else if cli.common.cluster.is_some() || cli.common.config.is_some() {
        conflict("a URL cannot be used with --cluster or --config: it replaces the configuration")
    } else {
        text.parse().map(Some).or_else(|why| {
            let words = format!("the URL: {why}; {EXPECTED}");
            refuse(ErrorKind::InvalidValue, &words)
        })
    }
}

fn given_amqp_url(cli: &Cli) -> Result<Option<BrokerUrl>, clap::Error> {
    let Some(text) = &cli.amqp_url else {
        return Ok(None);
    };
    if matches!(cli.command, Some(Command::Init(_) | Command::Demo(_))) {
        let words = "init and demo take no --amqp-url; a configuration has the table amqp";
        return Err(command().error(ErrorKind::ArgumentConflict, words));
    }
    let url = text
        .parse()
        .ok()
        .filter(|url: &BrokerUrl| url.amqp_port().is_some());
    let words = "--amqp-url: expected amqp://HOST:PORT or amqps://HOST:PORT";
    url.map(Some)
        .ok_or_else(|| command().error(ErrorKind::InvalidValue, words))
}

/// The value of `--key=value`; any other argument as it is.
fn value_of(arg: &str) -> &str {
    let pair = arg.strip_prefix("--").and_then(|it| it.split_once('='));
    pair.map_or(arg, |(_, value)| value)
}

fn is_url_with_password(text: &str) -> bool {
    let scheme = text.split_once("://").map(|(scheme, _)| scheme);
    let has_scheme = scheme.is_some_and(|it| it.parse::<Protocol>().is_ok());
    // With any other port it may be the name of a queue.
    let is_brokers = |url: BrokerUrl| matches!(url.port, Some(5671 | 5672 | 15671 | 15672));
    mask_argument(text) != text
        && (has_scheme || (scheme.is_none() && text.parse().is_ok_and(is_brokers)))
}
