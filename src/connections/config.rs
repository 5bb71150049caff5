//! Owns the loaded configuration: clusters, hosts, and where secrets come from. It is validated
//! here, so that every other module can trust it. No I/O beyond reading its files.

pub mod file;
pub(crate) mod secret;

use rmqtop_model::Shown;
use rmqtop_model::{
    AccessRule, ApiEntry, ConfirmRule, HostName, IntoTree, Inventory, MayProbe, Restrictions,
};
use secret::SecretSource;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

/// The whole configuration.
#[derive(Debug, Clone, Default)]
pub struct Config {
    /// The cluster used when none is named.
    pub default_cluster: Option<String>,
    /// All clusters, by name.
    pub clusters: BTreeMap<String, Cluster>,
    /// Key bindings that override the console's defaults.
    pub keys: BTreeMap<String, Vec<String>>,
}

/// One cluster.
#[derive(Debug, Clone)]
pub struct Cluster {
    /// Its name in the file.
    pub name: String,
    /// Whether the cluster is read-only, regardless of the flags.
    pub access: AccessRule,
    /// How a person confirms its plans.
    pub confirm: ConfirmRule,
    /// The right to probe, once a session that is not read-only has granted it.
    pub may_probe: Option<MayProbe>,
    /// The frame's colour, as written.
    pub color: Option<String>,
    /// Passed to `ssh -F`.
    pub ssh_config: Option<PathBuf>,
    /// Hosts, nodes, load balancers, VIPs.
    pub inventory: Inventory,
    /// SSH destinations, by host; absent for hosts without SSH.
    pub ssh: BTreeMap<HostName, String>,
    /// Hosts on which commands that need root run through `sudo -n`.
    pub sudo: BTreeSet<HostName>,
    /// The path of the probe on each host that has one.
    pub probes: BTreeMap<HostName, String>,
    /// Hosts whose ports are reached through the SSH connection.
    pub via_ssh: BTreeSet<HostName>,
    /// How the management API is reached.
    pub management: Management,
    /// How the statistics page of each load balancer is read, by its host.
    pub pages: BTreeMap<HostName, Page>,
    /// AMQP handshakes; off unless present.
    pub canary: Option<Canary>,
    /// AMQP settings for accessing messages, where they differ from the defaults.
    pub amqp: Amqp,
    /// The source of the VRRP password, if one is configured.
    pub vrrp_password: Option<SecretSource>,
    /// The clusters to which a run on this one may send messages.
    pub others: OtherClusters,
}

/// The clusters of the configuration, by name.
#[derive(Debug, Clone, Default)]
pub struct OtherClusters(Arc<BTreeMap<String, Cluster>>);

/// Why a cluster gets no messages.
#[derive(Debug, thiserror::Error)]
pub enum NoTarget {
    #[error("your configuration has no cluster {0}; `rmqtop init URL` adds one")]
    Unknown(Shown),
    #[error("your configuration marks the cluster {0} as read_only")]
    ReadOnly(String),
    #[error("the cluster {0} has a probe and no api_changes, so it counts as read_only")]
    Probed(String),
}

impl OtherClusters {
    pub fn new(config: &Config) -> Self {
        Self(Arc::new(config.clusters.clone()))
    }

    /// The cluster of this name, if the configuration lets rmqtop change it.
    pub fn target(&self, name: &str) -> Result<&Cluster, NoTarget> {
        let Some(cluster) = self.0.get(name) else {
            return Err(NoTarget::Unknown(Shown::new(name)));
        };
        if cluster.access == AccessRule::ReadOnly {
            Err(NoTarget::ReadOnly(cluster.name.clone()))
        } else if cluster.restrictions().needs_host_lock {
            Err(NoTarget::Probed(cluster.name.clone()))
        } else {
            Ok(cluster)
        }
    }
}

impl Cluster {
    /// Every login with the source of its password.
    pub fn logins_mut(&mut self) -> impl Iterator<Item = (&str, &mut SecretSource)> {
        let management = &mut self.management;
        let api = (management.username.as_str(), &mut management.password);
        let pages = self
            .pages
            .values_mut()
            .filter_map(|page| page.login.as_mut());
        let pages = pages.map(|login| (login.username.as_str(), &mut login.password));
        let canary = self.canary.as_mut();
        let canary = canary.map(|it| (it.username.as_str(), &mut it.password));
        [api].into_iter().chain(pages).chain(canary)
    }

    /// What its probes rule out. A login that is root, or has `sudo`, can do more than its probe.
    pub fn restrictions(&self) -> Restrictions {
        let is_root = |host| {
            let login = self.ssh.get(host).map(|it| it.trim_start_matches("ssh://"));
            login.is_some_and(|it| it.starts_with("root@"))
        };
        let probed = self.probes.keys();
        let probed = probed.filter(|it| !self.sudo.contains(*it) && !is_root(*it));
        Restrictions {
            probed: probed.cloned().into_set(),
            needs_host_lock: !self.probes.is_empty() && self.access != AccessRule::ApiChanges,
            confirm: self.confirm,
        }
    }

    /// Whether the VIPs are reached through SSH, which is the case if no host that may hold them is
    /// reached directly.
    pub fn has_vips_via_ssh(&self) -> bool {
        let mut hosts = self.inventory.vrrp_hosts().peekable();
        hosts.peek().is_some() && hosts.all(|host| self.via_ssh.contains(&host.name))
    }
}

/// How the management API is reached.
#[derive(Debug, Clone)]
pub struct Management {
    /// `http` or `https`.
    pub scheme: Scheme,
    /// Port on every node.
    pub port: u16,
    /// `management.path_prefix`, without trailing slash.
    pub path_prefix: String,
    /// User; empty with a token, which identifies the user.
    pub username: String,
    /// Where the password, or the token, comes from.
    pub password: SecretSource,
    /// The certificate of a private CA, in PEM format.
    pub ca_file: Option<PathBuf>,
    /// A client certificate with its key, PEM.
    pub client_cert: Option<PathBuf>,
}

impl Management {
    /// The address of the API, without the secret.
    pub fn entry(&self) -> ApiEntry {
        let shown = |path: &PathBuf| path.to_string_lossy().into_owned();
        ApiEntry {
            scheme: self.scheme.to_string(),
            port: self.port,
            path_prefix: self.path_prefix.clone(),
            user: self.username.clone(),
            ca_file: self.ca_file.as_ref().map(shown),
            client_cert: self.client_cert.as_ref().map(shown),
            is_shared: false,
        }
    }
}

/// A path prefix as it stands in a URL. RabbitMQ too accepts one without its leading slash.
pub fn path_prefix(written: &str) -> String {
    match written.trim_matches('/') {
        "" => String::new(),
        path => format!("/{path}"),
    }
}

/// URL schemes of the management API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Deserialize, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Scheme {
    /// Plain.
    Http,
    /// TLS.
    Https,
}

/// Settings for reading a load balancer's statistics page, apart from its address.
#[derive(Debug, Clone, Default)]
pub struct Page {
    /// The certificate of a private CA, in PEM format.
    pub ca_file: Option<PathBuf>,
    /// The login it asks for; `None` if it needs none.
    pub login: Option<Login>,
}

/// A user with a password.
#[derive(Debug, Clone)]
pub struct Login {
    /// User.
    pub username: String,
    /// Where the password comes from.
    pub password: SecretSource,
}

/// Settings for the AMQP connections of runbooks, apart from the port.
#[derive(Debug, Clone, Default)]
pub struct Amqp {
    /// The certificate of a private CA, in PEM format.
    pub ca_file: Option<PathBuf>,
    /// A client certificate with its key, PEM.
    pub client_cert: Option<PathBuf>,
    /// The password of a separate AMQP user; `None` to use the management API's.
    pub password: Option<SecretSource>,
}

/// AMQP handshakes through the VIP and each load balancer, and with each broker.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Canary {
    /// User.
    pub username: String,
    /// Where the password comes from.
    pub password: SecretSource,
    /// Virtual host, `/` by default.
    pub vhost: String,
    /// Whether clients connect with TLS.
    pub tls: bool,
    /// The name in the certificate that clients see; `None` for each target's own address.
    pub tls_name: Option<String>,
    /// The certificate of a private CA, in PEM format.
    pub ca_file: Option<PathBuf>,
    /// A client certificate with its key, PEM.
    pub client_cert: Option<PathBuf>,
    /// Whether it also sends a message through a queue of its own.
    pub round_trip: bool,
    /// The port of the brokers themselves.
    pub broker_port: u16,
    /// Whether the brokers themselves speak TLS on it.
    pub broker_tls: bool,
}

/// Why no cluster could be chosen.
#[derive(Debug, thiserror::Error)]
pub enum ChoiceError {
    /// No cluster of that name.
    #[error("no cluster `{name}` in your configuration; it has: {}", known.join(", "))]
    Unknown {
        /// The name asked for.
        name: String,
        /// The configured clusters.
        known: Vec<String>,
    },
    /// Several clusters and no default.
    #[error(
        "several clusters and no default_cluster; choose one with --cluster: {}",
        known.join(", ")
    )]
    Ambiguous {
        /// The configured clusters.
        known: Vec<String>,
    },
    /// No cluster at all.
    #[error("your configuration declares no cluster")]
    Empty,
}

impl Config {
    /// The cluster with this name, or else the default one, or else the only one.
    pub fn choose(&self, name: Option<&str>) -> Result<&Cluster, ChoiceError> {
        let known = || self.clusters.keys().cloned().collect();
        match name.or(self.default_cluster.as_deref()) {
            Some(name) => self.clusters.get(name).ok_or_else(|| ChoiceError::Unknown {
                name: name.to_owned(),
                known: known(),
            }),
            None if self.clusters.len() > 1 => Err(ChoiceError::Ambiguous { known: known() }),
            None => self.clusters.values().next().ok_or(ChoiceError::Empty),
        }
    }
}
