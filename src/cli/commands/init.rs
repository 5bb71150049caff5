//! Owns `rmqtop init`: prompts for what discovery could not determine (if interactive) and writes
//! the entry to the configuration atomically. Changes nothing else.

mod advice;
mod place;

use crate::args::login::{self, Questions, ask};
use crate::args::{Common, select};
use crate::output::{exit_code, progress, say};
use advice::advise;
use anyhow::{Context, bail};
use clap::Args;
use place::{Destination, write_whole};
use rmqtop_commands::broker::api::WATCHERS;
use rmqtop_commands::shell::argv::quoted;
use rmqtop_connections::config::file;
use rmqtop_sources::discover::locate::{confirm, locate};
use rmqtop_sources::discover::{entry, find};
use rmqtop_sources::{
    ApiAccess, ApiTarget, BrokerUrl, Choices, Discovered, DiscoveryTarget, FindError, LeadsTo,
    Reached, Start, TargetError,
};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// Every key of the configuration with its documentation.
const EXAMPLE: &str = include_str!("init/example.toml");

/// Options of `init`.
#[derive(Debug, Args)]
pub struct InitArgs {
    /// SSH destinations (root@192.168.0.12, `local`) or a URL (http, https, amqp, amqps) of the
    /// cluster; one broker's host is enough, but name load balancers that have hosts of their own as well
    #[arg(value_name = "TARGET", required_unless_present = "example")]
    pub targets: Vec<String>,
    /// Passed to `ssh -F`; by default the user's own configuration is used
    #[arg(long, value_name = "FILE")]
    pub ssh_config: Option<PathBuf>,
    /// User of the management API [default: the one of the URL, else guest]
    #[arg(long, value_name = "NAME")]
    pub username: Option<String>,
    /// Instead of a user: a command whose first line of output is an OAuth 2 token
    #[arg(long, value_name = "COMMAND", conflicts_with = "username")]
    pub token_command: Option<String>,
    /// The certificate of the private authority that signed the API's certificate, PEM
    #[arg(long, value_name = "FILE")]
    pub ca_file: Option<PathBuf>,
    /// A client certificate for the API together with its key, PEM
    #[arg(long, value_name = "FILE")]
    pub client_cert: Option<PathBuf>,
    /// Where to write it; `-` for standard output [default: the configuration file]
    #[arg(long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Ask no questions
    #[arg(long)]
    pub yes: bool,
    /// Print every key of the configuration with its documentation, and do nothing else
    #[arg(long)]
    pub example: bool,
}

/// Discovers the cluster and writes its entry.
pub(crate) async fn run(args: &InitArgs, common: &Common) -> anyhow::Result<u8> {
    if args.example {
        io::stdout().write_all(EXAMPLE.as_bytes())?;
        return Ok(0);
    }
    let targets = match targets(args) {
        Ok(targets) => targets,
        Err(error) => {
            say(format!("error: {error}"));
            return Ok(exit_code::USAGE);
        }
    };
    let place = Destination::of(args.output.as_ref(), common)?;
    let before = place.text()?;
    let mut start = Start {
        ssh_config: existing(args.ssh_config.as_deref(), "ssh -F")?,
        access: ApiAccess {
            ca_file: existing(args.ca_file.as_deref(), "--ca-file")?,
            client_cert: existing(args.client_cert.as_deref(), "--client-cert")?,
            token_command: args.token_command.clone(),
        },
        password: None,
        targets,
        user: args.username.clone(),
    };
    let url = args
        .targets
        .iter()
        .find_map(|it| DiscoveryTarget::url(it).ok()?);
    let found = log_in_and_discover(url.as_ref(), &mut start, args).await?;
    report(&found);
    let (choices, is_new) = choose(&place, &before, &found, args, common, start)?;
    let (mut text, changes) = entry::into_text(&before, &found, &choices)
        .with_context(|| format!("cannot change {place}"))?;
    if let Some(url) = url.filter(|_| is_new) {
        text.push_str(&entry::amqp_table(&url, &found, &choices));
    }
    // Never write an entry that cannot be parsed back.
    let checked = file::parse(place.path(), &text);
    checked.context("the discovered entry is not a valid configuration; nothing was written")?;
    finish(&place, &before, &text, &changes, args)?;
    if !found.is_https && (args.ca_file.is_some() || args.client_cert.is_some()) {
        say(
            "\nthe API was found without TLS, which uses no certificate: name its https URL as well",
        );
    }
    if is_new && args.token_command.is_none() {
        advise(&found, &choices);
    }
    if let Destination::File(path) = &place {
        say(format!(
            "\nto open the console: {}",
            console(path, &choices.name, common)
        ));
    }
    Ok(0)
}

/// The absolute path of a file that an option names, because the entry is read from elsewhere.
fn existing(path: Option<&Path>, purpose: &str) -> anyhow::Result<Option<PathBuf>> {
    let path = path.map(std::path::absolute).transpose()?;
    if let Some(path) = &path
        && !path.is_file()
    {
        bail!("there is no file {} for {purpose}", path.display());
    }
    Ok(path)
}

/// The name and user of the entry, and whether it is new.
fn choose(
    place: &Destination,
    before: &str,
    found: &Discovered,
    args: &InitArgs,
    common: &Common,
    start: Start,
) -> anyhow::Result<(Choices, bool)> {
    let standing = entry::standing(place.path(), before, found)
        .context("fix the existing configuration first")?;
    let chosen = common.cluster.clone();
    let standing = standing.filter(|(name, _)| chosen.as_ref().is_none_or(|it| it == name));
    let is_new = standing.is_none();
    let (name, username) = if let Some(entry) = standing {
        entry
    } else {
        let name = chosen.unwrap_or_else(|| entry_name(found));
        if entry::is_taken(before, &name) {
            bail!(
                "{place} already has a cluster {name}, and its nodes are at other addresses: \
                 choose another name for this one with --cluster NAME"
            );
        }
        (name, username(args, found)?)
    };
    let choices = Choices {
        name,
        username,
        ssh_config: start.ssh_config,
        access: start.access,
    };
    Ok((choices, is_new))
}

/// Beside an SSH destination, a URL that leads to no management API is only a gap, and gets no login.
async fn log_in_and_discover(
    url: Option<&BrokerUrl>,
    start: &mut Start,
    args: &InitArgs,
) -> anyhow::Result<Discovered> {
    let is_ssh = |target: &DiscoveryTarget| matches!(target, DiscoveryTarget::Ssh(_));
    let mut gap = None;
    if let Some(url) = url {
        start.targets.retain(is_ssh);
        match locate(url, &start.access).await {
            Ok(target) => log_in(url, target, start, args).await?,
            Err(error) if start.targets.is_empty() => return Err(error.into()),
            Err(error) => gap = Some((error.to_string(), url.user.clone())),
        }
    }
    progress("looking for the cluster (read only)…");
    let mut found = discover(start).await?;
    if let Some((words, user)) = gap {
        found.gaps.push(words);
        found.user = user;
    }
    Ok(found)
}

/// Completes the login for the API of the first URL, which is the one that discovery asks.
async fn log_in(
    url: &BrokerUrl,
    mut target: ApiTarget,
    start: &mut Start,
    args: &InitArgs,
) -> anyhow::Result<()> {
    target.user = args.username.clone().or(target.user.take());
    if args.token_command.is_none() {
        login::complete(&mut target, url, &start.access, questions(args)).await?;
    }
    confirm(url, &target, &start.access).await?;
    start.targets.push(DiscoveryTarget::Api(target));
    Ok(())
}

/// Discovers the cluster. If SSH fails, the error names the ways that need none.
async fn discover(start: &Start) -> anyhow::Result<Discovered> {
    if !cfg!(target_os = "linux")
        && start
            .targets
            .iter()
            .any(|target| matches!(target, DiscoveryTarget::Ssh(host) if host.is_local()))
    {
        bail!(
            "`local` works only on Linux; for a broker on this machine, give http://localhost:15672"
        );
    }
    match (find(start).await, start.targets.first()) {
        (Err(FindError::Host(error)), Some(DiscoveryTarget::Ssh(first))) if !first.is_local() => {
            bail!(
                "{error}\nwithout SSH, give the URL of the management API, such as http://USER@{}:15672; \
             on the broker's own host, run `rmqtop init local`",
                if first.host.contains(':') {
                    "HOST"
                } else {
                    &first.host
                }
            )
        }
        (found, _) => Ok(found?),
    }
}

/// The targets. They are not parsed by clap, because its error messages quote invalid values, and a
/// URL may contain a password.
fn targets(args: &InitArgs) -> Result<Vec<DiscoveryTarget>, TargetError> {
    args.targets
        .iter()
        .map(|text| DiscoveryTarget::parse(text))
        .collect()
}

/// Reports what was found, and what was not.
fn report(found: &Discovered) {
    let store = match found.is_khepri {
        Some(true) => " · khepri",
        Some(false) => " · mnesia",
        None => "",
    };
    let version = found.version.as_deref().unwrap_or("of unknown version");
    let name = found.name.as_deref().unwrap_or("a cluster");
    say(format!("{name}: RabbitMQ {version}{store}"));
    for host in &found.hosts {
        let mut parts: Vec<String> = Vec::new();
        let all = (host.leads_to == LeadsTo::Cluster).then(|| "every member".to_owned());
        parts.extend(all.or_else(|| host.node.as_ref().map(ToString::to_string)));
        parts.extend(host.balancer.as_ref().map(|_| "HAProxy".to_owned()));
        parts.extend(host.keepalived.then(|| "keepalived".to_owned()));
        let way = match (&host.ssh, host.sudo) {
            (Some(ssh), true) => format!("ssh {ssh}, with sudo"),
            (Some(ssh), false) => format!("ssh {ssh}"),
            (None, _) => "no SSH".to_owned(),
        };
        let tunnel = match host.ports {
            Reached::Directly => "",
            Reached::ViaSsh => "; its ports only through SSH",
        };
        say(format!(
            "  {}  {}  ({way}{tunnel})",
            host.name,
            parts.join(", ")
        ));
    }
    for vip in &found.vips {
        say(format!("  VIP {vip}"));
    }
    let unreached = found
        .hosts
        .iter()
        .filter_map(|host| host.unreached.as_ref())
        .map(|(_, why)| why);
    let gaps: Vec<&String> = unreached.chain(&found.gaps).collect();
    if !gaps.is_empty() {
        say("not discovered:");
        for gap in gaps {
            say(format!("  {gap}"));
        }
    }
}

/// The cluster's own name, sanitised so that it needs no shell quoting.
fn entry_name(found: &Discovered) -> String {
    entry::plain_name(found.name.as_deref().unwrap_or_default())
}

fn username(args: &InitArgs, found: &Discovered) -> anyhow::Result<String> {
    let chosen = args.username.clone().or_else(|| found.user.clone());
    match chosen {
        Some(name) => Ok(name),
        None if args.token_command.is_some() => Ok(String::new()),
        None if !questions(args).are_answered() => {
            say(
                "no API user was given, so the entry uses guest, which a broker accepts only from \
                its own host: choose another with --username NAME",
            );
            Ok("guest".to_owned())
        }
        None => {
            let users = found.users.iter().flatten();
            let fitting = users
                .filter(|(name, tags)| name != "guest" && tags.iter().any(|tag| is_enough(tag)));
            let proposed = fitting
                .map(|(name, _)| name.as_str())
                .next()
                .unwrap_or("monitor");
            ask(
                &format!("user of the management API [{proposed}]: "),
                proposed,
            )
        }
    }
}

fn is_enough(tag: &str) -> bool {
    WATCHERS.contains(&tag)
}

fn questions(args: &InitArgs) -> Questions {
    if args.yes {
        Questions::Never
    } else {
        Questions::Allowed
    }
}

fn finish(
    place: &Destination,
    before: &str,
    text: &str,
    changes: &[String],
    args: &InitArgs,
) -> anyhow::Result<()> {
    let path = match place {
        Destination::Stdout(_) => {
            io::stdout().write_all(text.as_bytes())?;
            return Ok(());
        }
        Destination::File(path) => path,
    };
    if before == text {
        say(format!("{place} is up to date: nothing was changed"));
        print_changes(changes);
        return Ok(());
    }
    say(format!("changes of {place}:"));
    print_changes(changes);
    if questions(args).are_answered() {
        let answer = ask("write it? [Y/n] ", "y")?;
        if !answer.to_lowercase().starts_with('y') {
            bail!("nothing was written");
        }
    }
    write_whole(path, text).with_context(|| format!("failed to write {place}; it is unchanged"))?;
    say(format!("written: {place}"));
    Ok(())
}

fn print_changes(changes: &[String]) {
    for change in changes {
        say(format!("  {change}"));
    }
}

fn console(path: &Path, cluster: &str, common: &Common) -> String {
    let is_default = select::default_path().is_ok_and(|default| default == path);
    let mut words = "rmqtop".to_owned();
    if !is_default || common.config.is_some() {
        words.push_str(" --config ");
        words.push_str(&quoted(&path.to_string_lossy()));
    }
    format!("{words} --cluster {}", quoted(cluster))
}

#[cfg(test)]
mod tests {
    use super::{EXAMPLE, entry_name};
    use rmqtop_connections::config::file;
    use rmqtop_sources::Discovered;
    use std::path::Path;
    use toml_edit::{DocumentMut, Item, Table, Value};

    /// The keys that the strict parser accepts in a table of the example. The parser lists them
    /// when it rejects a key that has no close match.
    fn known(document: &DocumentMut, path: &[&str]) -> Vec<String> {
        let mut document = document.clone();
        let mut table: &mut dyn toml_edit::TableLike = document.as_table_mut();
        for key in path {
            let item = table.get_mut(key).unwrap();
            table = if item.is_array_of_tables() {
                item.as_array_of_tables_mut().unwrap().get_mut(0).unwrap()
            } else {
                item.as_table_like_mut().unwrap()
            };
        }
        table.insert("zzzzzzzzzzzz", Item::Value(Value::from(1)));
        let error = file::parse(Path::new("x"), &document.to_string()).unwrap_err();
        let text = error.to_string();
        let (_, keys) = text.split_once("known keys here: ").expect("it names them");
        keys.split(", ").map(str::to_owned).collect()
    }

    fn keys_of(text: &str) -> Vec<String> {
        let lines = text.lines().map(|line| line.trim_start_matches(['#', ' ']));
        let keys = lines
            .filter_map(|line| line.split_once(" = "))
            .map(|(key, _)| key.to_owned());
        keys.collect()
    }

    #[test]
    fn example_is_valid_and_lists_every_key() {
        file::parse(Path::new("/etc/rmqtop.toml"), EXAMPLE).unwrap();
        let document: DocumentMut = EXAMPLE.parse().unwrap();
        let tables: [(&[&str], &str); 8] = [
            (&[], ""),
            (&["clusters", "prod"], "[clusters.prod]"),
            (
                &["clusters", "prod", "management"],
                "[clusters.prod.management]",
            ),
            (&["clusters", "prod", "canary"], "[clusters.prod.canary]"),
            (&["clusters", "prod", "amqp"], "[clusters.prod.amqp]"),
            (
                &["clusters", "prod", "blueprint"],
                "[clusters.prod.blueprint]",
            ),
            (&["clusters", "prod", "hosts"], "[[clusters.prod.hosts]]"),
            (
                &["clusters", "prod", "hosts", "haproxy"],
                "[clusters.prod.hosts.haproxy]",
            ),
        ];
        for (path, head) in tables {
            let (_, part) = EXAMPLE.split_once(head).unwrap();
            let part = part.split("\n[").next().unwrap();
            let listed = keys_of(part);
            for key in known(&document, path) {
                let heads = [format!("{key}]"), format!("[{key}.")];
                let is_table = heads.iter().any(|head| EXAMPLE.contains(head));
                assert!(
                    is_table || listed.contains(&key),
                    "{key} is missing below {head}"
                );
            }
        }
        let services: &Table = document["clusters"]["prod"]["hosts"][0].as_table().unwrap();
        assert_eq!(services["services"].as_inline_table().unwrap().len(), 3);
    }

    #[test]
    fn entry_name_is_the_sanitised_cluster_name() {
        let of = |name: &str| {
            entry_name(&Discovered {
                name: Some(name.to_owned()),
                ..Discovered::default()
            })
        };
        assert_eq!(of("my_rabbitmq_cluster"), "my_rabbitmq_cluster");
        assert_eq!(of("rabbit@mq1.example.org"), "mq1-example-org");
        assert_eq!(of("mq prod/1"), "mq-prod-1");
        assert_eq!(of("é"), "rabbitmq");
    }
}
