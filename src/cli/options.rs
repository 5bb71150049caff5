//! Owns the whole command line: the released `Cli`, which can gain no field, with the options that
//! came later; and its usage errors, which never repeat a password.

mod tips;

use super::{Cli, Command, Common, select, spellings};
use crate::discover::url::{BrokerUrl, Protocol};
use crate::invocation::quoted;
use crate::model::aim::Aim;
use crate::model::incidents::window::Window;
use crate::model::text::secrets::mask_argument;
use anyhow::Context;
use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, CommandFactory, FromArgMatches};
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;
use tips::with_tips;

const URL_ENV: &str = "RMQTOP_URL";
const EXPECTED: &str = "expected a URL such as http://USER@HOST:15672 or amqp://USER@HOST/VHOST";
/// The ids of `--url URL`, and of the URL on its own.
const FLAG: &str = "url";
const WORD: &str = "broker";
const AMQP: &str = "amqp-url";
const VERBOSE: &str = "verbose";
const BROKER_LOG: &str = "broker-log";
const VHOST: &str = "vhost";
const ACCEPT_LOSS: &str = "accept-loss";
/// The lists that may have a column of virtual hosts.
const WITH_VHOST: [&str; 5] = ["queues", "connections", "channels", "policies", "list"];

/// Options of every command.
#[derive(Debug, Clone)]
pub(super) struct Options {
    pub(super) common: Common,
    url: Option<BrokerUrl>,
    pub(super) amqp_url: Option<BrokerUrl>,
    /// The files of `check --broker-log`.
    pub(super) broker_logs: Vec<PathBuf>,
    /// `check --verbose`.
    pub(super) is_verbose: bool,
    /// From `--since` and `--until`, if either was given.
    pub(super) window: Option<Window>,
    /// `--vhost` of a list.
    pub(super) vhost: Option<String>,
    /// `resume --accept-loss`.
    pub(super) accepts_loss: bool,
}

impl From<&Common> for Options {
    fn from(common: &Common) -> Self {
        let common = common.clone();
        Self {
            common,
            url: None,
            amqp_url: None,
            broker_logs: Vec::new(),
            is_verbose: false,
            window: None,
            vhost: None,
            accepts_loss: false,
        }
    }
}

impl Options {
    /// The URL to use instead of a configuration: that of the command line, or that of the variable
    /// if there is no configuration.
    pub(super) fn url(&self) -> anyhow::Result<Option<BrokerUrl>> {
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
    pub(super) fn chooses_cluster(&self) -> bool {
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
    pub(super) fn or_cluster(&self, name: Option<String>) -> Self {
        let mut options = self.clone();
        options.common.cluster = options.common.cluster.or(name);
        options
    }

    /// The options that choose the cluster, as a suggested command repeats them.
    pub(super) fn aim(&self) -> Aim {
        let url = self.url().ok().flatten();
        // The broker on this machine has no name that --cluster knows.
        let is_named = |name: &String| {
            url.is_none() && (name != select::LOCAL || select::is_configured(&self.common))
        };
        let file = self.common.config.as_ref();
        let options = [
            ("config", file.map(|it| it.to_string_lossy().into_owned())),
            ("cluster", self.common.cluster.clone().filter(is_named)),
            (FLAG, url.map(|url| url.to_string())),
            (AMQP, self.amqp_url.as_ref().map(ToString::to_string)),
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
    let url = Arg::new(FLAG).long(FLAG).value_name("URL").global(true);
    let url = url.help(
        "A broker's URL, instead of a configuration; without either, RMQTOP_URL. The password may \
         also come from RMQTOP_PASSWORD or a prompt",
    );
    let amqp = Arg::new(AMQP).long(AMQP).value_name("URL").global(true).help(
        "Where to connect for messages, if that is not where the management API says: amqp://HOST:PORT, or \
         amqps:// for TLS. The login is the same unless this URL has one",
    );
    let log = Arg::new(BROKER_LOG).long(BROKER_LOG).value_name("FILE");
    let log = log.action(clap::ArgAction::Append).value_parser(clap::value_parser!(PathBuf)).help(
        "Read the brokers' log from this file, or with - from standard input, instead of over SSH: for \
         example what `docker logs` or `kubectl logs` prints. Repeat it for each member",
    );
    // `mut_subcommand` would move `check` to the end of the help.
    let command = Cli::command().mut_subcommands(|sub| match sub.get_name() {
        "check" => sub.arg(log.clone().conflicts_with("all")).arg(
            Arg::new(VERBOSE)
                .long(VERBOSE)
                .action(clap::ArgAction::SetTrue)
                .help("Show every finding with its evidence, as in a pipe"),
        ),
        "history" => sub
            .args(time_range(
                "Tell what happened from this time on [default: 24h]",
            ))
            .arg(log.clone().num_args(1..)),
        "logs" => sub
            .args(time_range(
                "Search the logs from this time on [default: the last entries; with a filter, 24h]",
            ))
            .arg(log.clone().num_args(1..)),
        "report" => sub.args(time_range(
            "Draft a post-mortem of the incidents from this time on",
        )),
        "plan" | "run" => sub.subcommand(super::procedure::subcommand()),
        "resume" => sub.arg(
            Arg::new(ACCEPT_LOSS)
                .long(ACCEPT_LOSS)
                .action(clap::ArgAction::SetTrue)
                .help("Go on though the remaining steps lose more than the plan named; confirmed like a purge"),
        ),
        name if WITH_VHOST.contains(&name) => sub.arg(
            Arg::new(VHOST)
                .long(VHOST)
                .value_name("VHOST")
                .help("Only the rows of this virtual host"),
        ),
        _ => sub,
    });
    command.args([url, amqp].map(|arg| arg.help_heading("Global options")))
}

pub(super) fn command() -> clap::Command {
    let url = Arg::new(WORD).value_name("URL").help_heading("Arguments");
    strict().arg(url.help(
        "The same as --url: the management UI's address, HOST:15672, or amqp://USER@HOST/VHOST",
    ))
}

/// Parses the program's arguments, the first of which is its name.
pub(super) fn parse(args: &[OsString]) -> Result<(Option<Command>, Options), clap::Error> {
    parse_in(args, None)
}

fn cli_of(matches: &ArgMatches) -> Result<Cli, clap::Error> {
    match super::procedure::given(matches) {
        Some(args) => Ok(Cli {
            command: Some(Command::Procedure(args?)),
            common: Common::from_arg_matches(matches)?,
        }),
        None => Cli::from_arg_matches(matches),
    }
}

/// Like `parse`, with another default for `--vhost`.
pub(super) fn parse_in(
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
            let command = super::help::grouped(command());
            if is_of_subcommand {
                super::help::with_brief_globals(command)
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
    super::blank::refuse(command(), &matches)?;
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
        amqp_url: given_amqp_url(&matches, &cli)?,
        broker_logs: given_logs(&matches),
        is_verbose: has_flag(&matches, "check", VERBOSE),
        accepts_loss: has_flag(&matches, "resume", ACCEPT_LOSS),
        window: given_window(&matches)?,
        vhost: WITH_VHOST
            .iter()
            .find_map(|name| matches.subcommand_matches(name)?.get_one(VHOST).cloned()),
        common: cli.common,
    };
    let Some(vhost) = vhost.or_else(|| options.url().ok()??.vhost) else {
        return Ok((cli.command, options));
    };
    let matches = in_vhost(command(), vhost.leak()).try_get_matches_from(args)?;
    Ok((cli_of(&matches)?.command, options))
}

fn has_flag(matches: &ArgMatches, subcommand: &str, flag: &str) -> bool {
    let own = matches.subcommand_matches(subcommand);
    own.is_some_and(|own| own.get_flag(flag))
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
    let [flag, word] = [FLAG, WORD].map(|id| matches.get_one::<String>(id));
    let text = flag.or(word);
    // As a file, a queue or a cluster, it would be repeated in errors and in the journal.
    let urls = [text, matches.get_one::<String>(AMQP)];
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

fn given_logs(matches: &ArgMatches) -> Vec<PathBuf> {
    let check = ["check", "history", "logs"]
        .into_iter()
        .find_map(|name| matches.subcommand_matches(name));
    let paths = check.and_then(|check| check.get_many::<PathBuf>(BROKER_LOG));
    paths.into_iter().flatten().cloned().collect()
}

fn given_amqp_url(matches: &ArgMatches, cli: &Cli) -> Result<Option<BrokerUrl>, clap::Error> {
    let Some(text) = matches.get_one::<String>(AMQP) else {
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

fn time_range(help: &str) -> [Arg; 2] {
    let time = |name: &'static str| {
        Arg::new(name)
            .long(name)
            .value_name("TIME")
            .allow_hyphen_values(true)
            .display_order(0)
    };
    [
        time("since").help(format!(
            "{help}. Write 2h, 03:10, yesterday or '2026-12-31 22:00'"
        )),
        time("until").help("Up to this time [default: now]"),
    ]
}

/// A duration, or how long ago a time of `--since` was.
pub(super) fn time_since(text: &str) -> Result<Duration, String> {
    crate::model::moment::duration(text).or_else(|_no_duration| {
        let now = crate::clock::now()
            .wall
            .to_zoned_datetime(jiff::tz::TimeZone::system());
        let window = Window::parse(Some(text), None, &now).map_err(|error| error.to_string())?;
        Ok(window.until.duration_since(window.since).unsigned_abs())
    })
}

fn given_window(matches: &ArgMatches) -> Result<Option<Window>, clap::Error> {
    let Some(("history" | "logs" | "report", own)) = matches.subcommand() else {
        return Ok(None);
    };
    let [since, until] = ["since", "until"].map(|id| own.get_one::<String>(id).map(String::as_str));
    let now = crate::clock::now()
        .wall
        .to_zoned_datetime(jiff::tz::TimeZone::system());
    let window = since
        .or(until)
        .map(|_| Window::parse(since, until, &now))
        .transpose();
    window.map_err(|error| {
        clap::Error::raw(
            ErrorKind::InvalidValue,
            format!("{}\n", crate::model::escape::terminal(&error.to_string())),
        )
    })
}
