//! Owns the choice of configuration file and cluster, also by a URL.

mod amqp;
mod by_url;

use super::Common;
use super::login::{self, GUEST, Questions};
use super::options::Options;
use super::runbook::Given;
use crate::dispatch;
use crate::output::say;
use anyhow::{Context, bail};
use etcetera::BaseStrategy;
use jiff::tz::TimeZone;
use rmqtop_connections::OtherClusters;
use rmqtop_connections::config::file::{self, procedure};
use rmqtop_connections::{Amqp, Cluster, Config, Management, Scheme, SecretSource, Typed, system};
use rmqtop_console::keys::keymap::rebound;
use rmqtop_console::panes::panes;
use rmqtop_console::{CommandSpec, Rgb, Setup};
use rmqtop_diagnosis::findings::explanation;
use rmqtop_diagnosis::lint::rules;
use rmqtop_model::{
    Access, AccessRule, BlueprintEntry, ConfirmRule, HostEntry, HostName, Inventory, Keepalived,
    Mode, NodeName, ServiceNames, Thresholds,
};
use rmqtop_sources::discover::entry::PASSWORD_ENV;
use rmqtop_sources::discover::{accepts, node_at};
use rmqtop_sources::{ApiAccess, DiscoveryTarget};
use secrecy::SecretString;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use tokio::runtime::Handle;

/// The name of the broker on this machine, without a configuration.
pub(super) const LOCAL: &str = "local";

/// What to do about the name of a cluster that was only ever opened by its URL.
const OPENED_BY_URL: &str = "if you opened it by a URL, give --url URL, without --cluster";

/// The selected cluster: the named one or the default; without a configuration, that of `RMQTOP_URL` or
/// the local broker.
pub(crate) fn cluster(common: &Common) -> anyhow::Result<Cluster> {
    Options::from(common).cluster()
}

impl Options {
    pub(crate) fn cluster(&self) -> anyhow::Result<Cluster> {
        self.choose(Questions::Never)
    }

    /// Prompts once for each password whose variable is not set, if there is a terminal.
    pub(crate) fn cluster_to_ask(&self) -> anyhow::Result<Cluster> {
        with_passwords(self.choose(Questions::Allowed)?)
    }

    /// The cluster for a runbook. If its URL names no virtual host, the user's only one is the default.
    pub(crate) async fn cluster_for(&self, runbook: &mut Given) -> anyhow::Result<Cluster> {
        let cluster = self.cluster_to_ask()?;
        if self.url()?.is_some_and(|url| url.vhost.is_none()) {
            Box::pin(runbook.in_only_vhost(&cluster)).await;
        }
        Ok(cluster)
    }

    pub(crate) fn clusters_to_ask(&self) -> anyhow::Result<Vec<Cluster>> {
        let common = &self.common;
        if common.cluster.is_some() {
            bail!("this command covers all clusters: leave out --cluster");
        }
        let (None, Some(config)) = (self.url()?, config(common)?) else {
            return Ok(vec![self.cluster_to_ask()?]);
        };
        let path = path(common)?;
        let ask = |cluster: Cluster| {
            understood(&cluster).with_context(|| format!("in {}", path.display()))?;
            with_passwords(probing(common, cluster))
        };
        config.clusters.into_values().map(ask).collect()
    }

    fn choose(&self, questions: Questions) -> anyhow::Result<Cluster> {
        let mut cluster = self.find(questions)?;
        if let Some(url) = &self.amqp_url {
            amqp::follow_option(&mut cluster, url);
        }
        Ok(cluster)
    }

    fn find(&self, questions: Questions) -> anyhow::Result<Cluster> {
        let common = &self.common;
        let (path, wanted) = (path(common)?, common.cluster.as_deref());
        // Also with a URL: a broken configuration may be one that forbids changes.
        let config = config(common)?;
        let others = config.as_ref().map_or_default(OtherClusters::new);
        if let Some(url) = self.url()? {
            let cluster = waited(by_url::cluster(&url, config));
            let cluster = cluster.context("a URL needs an async runtime")??;
            if let Some(wanted) = wanted.filter(|it| *it != cluster.name) {
                bail!("the cluster at {url} is {}, not {wanted}", cluster.name);
            }
            return Ok(probing(common, Cluster { others, ..cluster }));
        }
        let Some(config) = config else {
            if let Some(name) = wanted {
                bail!(
                    "there is no cluster `{name}`: your configuration {} does not exist; \
                     {OPENED_BY_URL}",
                    path.display()
                );
            }
            let mut cluster = local_broker(questions)?;
            amqp::guess(&mut cluster);
            return Ok(cluster);
        };
        let cluster = config.choose(wanted).map_err(|error| match wanted {
            Some(_) => anyhow::anyhow!("{error}; {OPENED_BY_URL}"),
            None => error.into(),
        });
        let cluster = cluster.with_context(|| format!("in {}", path.display()))?;
        understood(cluster).with_context(|| format!("in {}", path.display()))?;
        Ok(probing(
            common,
            Cluster {
                others,
                ..cluster.clone()
            },
        ))
    }
}

/// Waits for `work` in a function that is not async; `None` outside a runtime.
fn waited<T>(work: impl Future<Output = T>) -> Option<T> {
    let runtime = Handle::try_current().ok()?;
    Some(tokio::task::block_in_place(|| runtime.block_on(work)))
}

/// Allows probes, unless the session is read-only.
fn probing(common: &Common, cluster: Cluster) -> Cluster {
    let may_probe = dispatch::mode(common, &cluster).may_probe().ok();
    Cluster {
        may_probe,
        ..cluster
    }
}

/// Validates the settings that the config parser cannot check: colours and accepted ids.
fn understood(cluster: &Cluster) -> anyhow::Result<()> {
    let name = &cluster.name;
    if let Some(color) = &cluster.color
        && Rgb::named(color).is_none()
    {
        bail!(
            "the color `{}` of cluster `{name}` is unknown; write {}, or #rrggbb",
            color.escape_debug(),
            Rgb::WORDS
        );
    }
    let is_known = |id: &str| {
        let mut lints = rules::ALL.iter();
        explanation(id).is_some() || lints.any(|rule| rule.id.eq_ignore_ascii_case(id))
    };
    let mut accepted = cluster.inventory.accepted.iter();
    if let Some(wrong) = accepted.find(|accepted| !is_known(&accepted.id)) {
        bail!(
            "cluster `{name}` accepts `{}`, and there is no such finding or lint; `rmqtop explain` lists \
             them",
            wrong.id.escape_debug()
        );
    }
    Ok(())
}

/// The configuration; `None` if none was given and the default file does not exist.
fn config(common: &Common) -> anyhow::Result<Option<Config>> {
    let path = path(common)?;
    if common.config.is_none() && !path.exists() {
        return Ok(None);
    }
    Ok(Some(file::load(&path)?))
}

/// Whether a configuration is named, or the default one exists.
pub(crate) fn is_configured(common: &Common) -> bool {
    common.config.is_some() || default_path().is_ok_and(|path| path.exists())
}

/// The folder of a cluster's procedures.
pub(crate) fn procedures(common: &Common, cluster: &str) -> Option<PathBuf> {
    procedure::folder(&path(common).ok()?, cluster)
}

fn path(common: &Common) -> anyhow::Result<PathBuf> {
    common.config.clone().map_or_else(default_path, Ok)
}

/// The console settings for `cluster` from the configuration: the other clusters and the operator's
/// key bindings.
pub(crate) fn setup(common: &Common, cluster: &Cluster, mode: Mode) -> anyhow::Result<Setup> {
    let mut setup = Setup {
        color: cluster.color.clone(),
        zone: TimeZone::system(),
        ..Setup::new(&cluster.name, mode)
    };
    if let Some(config) = config(common)? {
        setup.commands = Some(commands(common, &config)?);
        let others = config.clusters.into_keys();
        setup.others = others.filter(|name| *name != cluster.name).collect();
    }
    Ok(setup)
}

/// The commands with the operator's keys, for a console that needs nothing else from the configuration.
/// It also opens if the default file is broken.
pub(crate) fn own_commands(common: &Common) -> anyhow::Result<Option<Vec<&'static CommandSpec>>> {
    let config = match config(common) {
        Err(_broken) if common.config.is_none() => None,
        read => read?,
    };
    config.map(|config| commands(common, &config)).transpose()
}

fn commands(common: &Common, config: &Config) -> anyhow::Result<Vec<&'static CommandSpec>> {
    let (panes, path) = (panes(), path(common)?);
    let lists: Vec<_> = panes.lists().collect();
    let commands = rebound(panes.commands(), &lists, &config.keys);
    commands.with_context(|| format!("in {}", path.display()))
}

fn with_passwords(mut cluster: Cluster) -> anyhow::Result<Cluster> {
    if !Questions::Allowed.are_answered() {
        return Ok(cluster);
    }
    let name = cluster.name.clone();
    let mut typed: BTreeMap<String, Typed> = BTreeMap::new();
    for (user, source) in cluster.logins_mut() {
        let Some(variable) = source.unset_variable().map(str::to_owned) else {
            continue;
        };
        if !typed.contains_key(&variable) {
            let question = format!("password of {user} on {name} ({variable} is not set): ");
            let answer = rpassword::prompt_password(question).context("no password was given")?;
            typed.insert(variable.clone(), Typed::new(SecretString::from(answer)));
        }
        if let Some(password) = typed.get(&variable) {
            *source = SecretSource::Typed(password.clone());
        }
    }
    Ok(cluster)
}

/// `rmqtop/config.toml` in the user's configuration folder.
pub(crate) fn default_path() -> anyhow::Result<PathBuf> {
    let folders = etcetera::choose_base_strategy().context("no home folder")?;
    Ok(folders.config_dir().join("rmqtop").join("config.toml"))
}

/// The login for the broker on this host, and its node name if it answers, which may be a long name.
fn local_login(questions: Questions) -> anyhow::Result<(String, SecretSource, Option<NodeName>)> {
    let DiscoveryTarget::Api(target) = DiscoveryTarget::parse("http://127.0.0.1:15672")? else {
        bail!("the local broker has no URL");
    };
    let node_for = |user: &str, password: &SecretSource| {
        waited(node_at(&target, user, &password.read().ok()?)).flatten()
    };
    let password = match std::env::var_os(PASSWORD_ENV) {
        Some(_) => SecretSource::Env(PASSWORD_ENV.to_owned()),
        None => SecretSource::Guest,
    };
    let node = node_for(GUEST, &password);
    let is_refused = |secret: SecretString| {
        waited(accepts(&target, &ApiAccess::default(), GUEST, &secret)) == Some(Some(false))
    };
    if node.is_some() || !password.read().is_ok_and(is_refused) {
        return Ok((GUEST.to_owned(), password, node));
    }
    say(
        "the broker on this machine refuses guest; name another user with --url \
         http://USER@localhost:15672, or once with `rmqtop init local --username USER`",
    );
    if !questions.are_answered() {
        return Ok((GUEST.to_owned(), password, None));
    }
    let user = login::ask_user("localhost")?;
    let typed = login::password_of_variable().filter(|_| user != GUEST);
    let typed = typed.map_or_else(|| login::ask_password(&user, "localhost"), Ok)?;
    let password = SecretSource::Typed(Typed::new(typed));
    let node = node_for(&user, &password);
    Ok((user, password, node))
}

/// The broker on this host, with the default user unless it refuses that.
fn local_broker(questions: Questions) -> anyhow::Result<Cluster> {
    let (username, password, node) = local_login(questions)?;
    local_cluster(username, password, node)
}

/// A cluster without hosts, for a command that reads only files.
pub(crate) fn no_cluster() -> anyhow::Result<Cluster> {
    let mut cluster = local_cluster(
        String::new(),
        SecretSource::Typed(Typed::new(String::new().into())),
        None,
    )?;
    cluster.inventory.hosts.clear();
    Ok(cluster)
}

fn local_cluster(
    username: String,
    password: SecretSource,
    node: Option<NodeName>,
) -> anyhow::Result<Cluster> {
    let name = system::machine_name();
    let short = name.split('.').next().unwrap_or_default().to_owned();
    let host = HostName::parse(&short)?;
    let node = match node {
        Some(node) => node,
        None => NodeName::parse(&format!("rabbit@{short}"))?,
    };
    let entry = HostEntry {
        name: host.clone(),
        machine: host,
        address: "127.0.0.1".to_owned(),
        addresses: vec![std::net::Ipv4Addr::LOCALHOST.into()],
        access: if cfg!(target_os = "linux") {
            Access::Local
        } else {
            Access::None
        },
        node: Some(node),
        balancer: None,
        keepalived: Keepalived::Absent,
        port: None,
        services: ServiceNames::default(),
    };
    let management = Management {
        scheme: Scheme::Http,
        port: 15672,
        path_prefix: String::new(),
        username,
        password,
        ca_file: None,
        client_cert: None,
    };
    let inventory = Inventory {
        cluster: LOCAL.to_owned(),
        hosts: vec![entry],
        api: management.entry(),
        blueprint: BlueprintEntry::default(),
        thresholds: Thresholds::default(),
        accepted: Vec::new(),
        ..Inventory::default()
    };
    Ok(Cluster {
        name: LOCAL.to_owned(),
        access: AccessRule::ReadWrite,
        confirm: ConfirmRule::default(),
        may_probe: None,
        color: None,
        ssh_config: None,
        inventory,
        ssh: BTreeMap::new(),
        probes: BTreeMap::new(),
        sudo: BTreeSet::new(),
        via_ssh: BTreeSet::new(),
        pages: BTreeMap::new(),
        management,
        canary: None,
        amqp: Amqp::default(),
        vrrp_password: None,
        others: OtherClusters::default(),
    })
}
