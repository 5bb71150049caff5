//! Owns the configuration file: its strict TOML types, their validation, and errors that name the
//! file, the line and what was probably meant. Reads one file and nothing else.

mod amqp;
mod blueprint;
mod canary;
mod haproxy;
mod host;
mod judged;
mod machines;
pub mod procedure;
mod words;

use super::OtherClusters;
use super::secret::SecretSource;
use super::{Cluster, Config, Management, Scheme};
use crate::{config, system};
use amqp::RawAmqp;
use blueprint::RawBlueprint;
use canary::RawCanary;
use host::RawHost;
use judged::RawAccepted;
use rmqtop_model::text::{secrets, values};
use rmqtop_model::{AccessRule, ConfirmRule, DecodedFile, IntoTree, Inventory, Thresholds, input};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use toml::Spanned;
use words::{OneOrMany, explain};

/// Why a configuration cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file could not be read.
    #[error("cannot read your configuration {path}: {source}")]
    Read {
        /// Which file.
        path: PathBuf,
        /// Why.
        source: std::io::Error,
    },
    /// The file has an invalid entry.
    #[error("{path}:{line}: {message}", path = path.display())]
    Invalid {
        /// Which file.
        path: PathBuf,
        /// Line, from 1.
        line: usize,
        /// What is wrong, and what was probably meant.
        message: String,
    },
}

/// Reads and validates a file. Relative paths in it are relative to its folder.
pub fn load(path: &Path) -> Result<Config, ConfigError> {
    let text = input::read(path, input::TOML_MB)
        .and_then(DecodedFile::toml)
        .map_err(|source| ConfigError::Read {
            path: path.to_owned(),
            source,
        })?;
    parse(path, &text)
}

/// Validates the text of a file.
pub fn parse(path: &Path, text: &str) -> Result<Config, ConfigError> {
    let invalid = |at: usize, message: String| ConfigError::Invalid {
        path: path.to_owned(),
        line: line_of(text, at),
        message: secrets::mask_urls(&message).into_owned(),
    };
    let raw: RawConfig = toml::from_str(text).map_err(|error| {
        invalid(
            error.span().map_or(0, |s| s.start),
            explain(error.message()),
        )
    })?;
    if raw.clusters.is_empty() {
        let message = "your configuration declares no cluster; `rmqtop init root@HOST` finds one and \
                       writes it, `rmqtop init --example` shows every key";
        return Err(invalid(0, message.to_owned()));
    }
    let folder = path.parent().unwrap_or(Path::new("."));
    let mut clusters = BTreeMap::new();
    for (name, cluster) in raw.clusters {
        let cluster = cluster
            .validate(&name, folder)
            .map_err(|f| invalid(f.at, f.message))?;
        clusters.insert(name, cluster);
    }
    let default_cluster = match raw.default_cluster {
        Some(name) if !clusters.contains_key(name.get_ref()) => {
            let known: Vec<&str> = clusters.keys().map(String::as_str).collect();
            let message = format!(
                "default_cluster names `{}`, but the clusters are: {}",
                name.get_ref(),
                known.join(", ")
            );
            return Err(invalid(name.span().start, message));
        }
        name => name.map(Spanned::into_inner),
    };
    Ok(Config {
        default_cluster,
        clusters,
        keys: raw
            .keys
            .into_iter()
            .map(|(name, keys)| (name, keys.0))
            .into_map(),
    })
}

/// An error at a byte offset of the file.
struct FileFault {
    at: usize,
    message: String,
}

impl FileFault {
    fn new(at: usize, message: &str) -> Self {
        let message = message.to_owned();
        Self { at, message }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawConfig {
    default_cluster: Option<Spanned<String>>,
    #[serde(default)]
    clusters: BTreeMap<String, RawCluster>,
    #[serde(default)]
    keys: BTreeMap<String, OneOrMany>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawCluster {
    #[serde(default)]
    read_only: bool,
    #[serde(default)]
    api_changes: bool,
    #[serde(default)]
    confirm: ConfirmRule,
    procedures: Option<PathBuf>,
    color: Option<String>,
    vip: Option<Spanned<OneOrMany>>,
    amqp_port: Option<u16>,
    ssh_config: Option<PathBuf>,
    management: Spanned<RawManagement>,
    canary: Option<RawCanary>,
    amqp: Option<Spanned<RawAmqp>>,
    blueprint: Option<Spanned<RawBlueprint>>,
    #[serde(default)]
    thresholds: Thresholds,
    #[serde(default)]
    accepted: Vec<RawAccepted>,
    hosts: Spanned<Vec<RawHost>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawManagement {
    username: Option<Spanned<String>>,
    password_env: Option<String>,
    password_file: Option<PathBuf>,
    password_command: Option<OneOrMany>,
    token_command: Option<Spanned<OneOrMany>>,
    #[serde(default = "http")]
    scheme: Scheme,
    port: Option<u16>,
    #[serde(default)]
    path_prefix: String,
    ca_file: Option<PathBuf>,
    client_cert: Option<PathBuf>,
}

fn http() -> Scheme {
    Scheme::Http
}

impl RawCluster {
    fn access(&self) -> AccessRule {
        match (self.read_only, self.api_changes) {
            (true, _) => AccessRule::ReadOnly,
            (false, true) => AccessRule::ApiChanges,
            (false, false) => AccessRule::ReadWrite,
        }
    }

    fn validate(self, name: &str, folder: &Path) -> Result<Cluster, FileFault> {
        let (hosts_at, access) = (self.hosts.span().start, self.access());
        let (mut ssh, mut pages, mut probes) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let (mut sudo, mut via_ssh) = (BTreeSet::new(), BTreeSet::new());
        let (mut hosts, mut places) = (Vec::new(), Vec::new());
        let (mut names, mut nodes) = (BTreeSet::new(), BTreeSet::new());
        let blueprint = self.blueprint.map(|raw| blueprint::validate(raw, folder));
        let blueprint = blueprint.transpose()?.unwrap_or_default();
        for raw in self.hosts.into_inner() {
            let raw = raw.with_bare_address()?;
            let host = raw.name.get_ref().clone();
            raw.is_alone(&mut names, &mut nodes)?;
            via_ssh.extend(raw.is_via_ssh()?.then(|| host.clone()));
            probes.extend(raw.probe()?.map(|path| (host.clone(), path)));
            sudo.extend(raw.sudo.then_some(host));
            places.push(raw.place());
            hosts.push(raw.validate(folder, &blueprint.page, &mut ssh, &mut pages)?);
        }
        let management = validate_management(self.management, folder)?;
        machines::join(&mut hosts, &ssh, &places, management.port)?;
        if nodes.is_empty() {
            return Err(no_broker(name, hosts_at));
        }
        let canary = self.canary.map(|raw| raw.validate(&management, folder));
        let canary = canary.transpose()?;
        let (messages, amqp) = amqp::validate(self.amqp, &management, folder)?;
        let accepted = self.accepted.into_iter().map(RawAccepted::validate);
        Ok(Cluster {
            name: name.to_owned(),
            access,
            may_probe: None,
            confirm: self.confirm,
            color: self.color,
            ssh_config: self.ssh_config.map(|path| input::path(folder, path)),
            inventory: Inventory {
                cluster: name.to_owned(),
                vips: self.vip.map(addresses).transpose()?.unwrap_or_default(),
                amqp_port: self.amqp_port.or(blueprint.entry.client_port()),
                hosts,
                api: management.entry(),
                amqp: messages,
                blueprint: blueprint.entry,
                thresholds: self.thresholds,
                accepted: accepted.collect::<Result<_, _>>()?,
            },
            ssh,
            sudo,
            probes,
            via_ssh,
            pages,
            management,
            canary,
            amqp,
            vrrp_password: blueprint.vrrp_password,
            others: OtherClusters::default(),
        })
    }
}

fn no_broker(cluster: &str, at: usize) -> FileFault {
    FileFault {
        at,
        message: format!("cluster `{cluster}` has no broker: give at least one host a `node`"),
    }
}

fn addresses(words: Spanned<OneOrMany>) -> Result<Vec<IpAddr>, FileFault> {
    let at = words.span().start;
    let parse = |word: String| {
        values::ip(&word).map_err(|error| FileFault {
            at,
            message: format!("vip: `{word}`: {error}"),
        })
    };
    words.into_inner().0.into_iter().map(parse).collect()
}

fn validate_management(
    raw: Spanned<RawManagement>,
    folder: &Path,
) -> Result<Management, FileFault> {
    let at = raw.span().start;
    let raw = raw.into_inner();
    let keys = (raw.password_env, raw.password_file, raw.password_command);
    let (username, password) = match (raw.username, raw.token_command) {
        (Some(username), None) => {
            let at = username.span().start;
            let username = username.into_inner();
            let password = secret(keys, folder, at, &username)?;
            (username, password)
        }
        (None, Some(command)) if keys.0.is_none() && keys.1.is_none() && keys.2.is_none() => {
            (String::new(), token(command)?)
        }
        (Some(_) | None, Some(command)) => {
            let at = command.span().start;
            let message = "token_command replaces username and password: keep either token_command \
                           alone, or username with its password";
            return Err(FileFault::new(at, message));
        }
        (None, None) => {
            let message = "management has no username: give username with one of password_env, \
                           password_file, password_command; or token_command alone";
            return Err(FileFault::new(at, message));
        }
    };
    Ok(Management {
        password,
        port: raw.port.unwrap_or(match raw.scheme {
            Scheme::Http => 15672,
            Scheme::Https => 15671,
        }),
        scheme: raw.scheme,
        path_prefix: config::path_prefix(&raw.path_prefix),
        username,
        ca_file: raw.ca_file.map(|path| input::path(folder, path)),
        client_cert: raw.client_cert.map(|path| input::path(folder, path)),
    })
}

fn token(command: Spanned<OneOrMany>) -> Result<SecretSource, FileFault> {
    let at = command.span().start;
    let words = command.into_inner().into_argv();
    if words.first().is_none_or(String::is_empty) {
        return Err(FileFault::new(at, "token_command names no program"));
    }
    Ok(SecretSource::Token(words))
}

type SecretKeys = (Option<String>, Option<PathBuf>, Option<OneOrMany>);

fn secret(
    keys: SecretKeys,
    folder: &Path,
    at: usize,
    user: &str,
) -> Result<SecretSource, FileFault> {
    password(keys, folder, at, "", &format!("user `{user}`"))
}

/// The source of a password whose keys begin with `prefix`. Errors name its owner as `whose`.
fn password(
    keys: SecretKeys,
    folder: &Path,
    at: usize,
    prefix: &str,
    whose: &str,
) -> Result<SecretSource, FileFault> {
    let mut found = Vec::new();
    if let Some(name) = keys.0 {
        system::add_secret_variable(&name);
        found.push(SecretSource::Env(name));
    }
    if let Some(path) = keys.1 {
        found.push(SecretSource::File(input::path(folder, path)));
    }
    if let Some(words) = keys.2 {
        found.push(SecretSource::Command(words.into_argv()));
    }
    match (found.pop(), found.is_empty()) {
        (Some(source), true) => Ok(source),
        (None, _) => Err(FileFault {
            at,
            message: format!(
                "no password for {whose}: give one of {prefix}password_env, {prefix}password_file, \
                 {prefix}password_command"
            ),
        }),
        (Some(_), false) => Err(FileFault {
            at,
            message: format!(
                "several passwords for {whose}: keep one of {prefix}password_env, \
                 {prefix}password_file, {prefix}password_command"
            ),
        }),
    }
}

fn line_of(text: &str, at: usize) -> usize {
    text.bytes().take(at).filter(|byte| *byte == b'\n').count() + 1
}
