//! Owns access to a host: `Observe` runs a `Read`; `Operate` runs a `Change` and requires a
//! `Permit`. A change is a command over SSH or a write to the management API of the host's node.
//! Sources only ever get an `Observe`. Independent of the `Model` and of runbooks.
//!
//! No change is sent without a permit:
//!
//! ```compile_fail,E0061
//! # use {rmqtop_commands::Change, rmqtop_connections::Operate};
//! async fn sneak(host: &dyn Operate, change: &Change) {
//!     host.change(change, std::time::Duration::from_secs(1)).await;
//! }
//! ```

pub(crate) mod channel;
mod detached;
pub(crate) mod filled;
pub(crate) mod hold;
pub(crate) mod local;
pub(crate) mod login;
mod managed;
mod no_shell;
pub mod outcome;
pub(crate) mod pipe;
#[cfg(test)]
mod probe_tests;

use crate::amqp::connection::AmqpLogin;
use crate::config::Cluster;
use crate::http::haproxy_page::PageWriter;
use crate::http::management::ApiWriter;
use crate::messages::coverage::Coverage;
use crate::ssh::Link;
use crate::way::{Forward, Way};
use filled::FilePasswords;
use futures_util::future::BoxFuture;
use hold::{Hold, HoldError};
use local::Local;
use login::HostLogin;
use managed::ManagedHost;
use no_shell::NoShell;
use outcome::{CommandOutcome, Leftover, Output, RemoteError};
use rmqtop_commands::{
    ApiAddress, Argv, Change, HostLock, HostProbe, JournalPart, Permit, Read, Rights, UnitName,
};
use rmqtop_forecast::{Queue, Topology};
use rmqtop_model::{Access, HostEntry, HostName, IntoTree, QueueName};
use secrecy::SecretString;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// How long a quick command may take on a host whose SSH connection lives. A dead host is noticed
/// sooner, because its connection ends.
pub const SLOW_HOST: Duration = Duration::from_secs(20);

/// The output lines of a command that runs until it is cancelled. The channel closes when the
/// connection or the command ends; the last item then gives the reason.
pub type Lines = mpsc::Receiver<Result<String, RemoteError>>;

/// Everything a command has printed so far, up to 64 KiB, sent again whenever it grows.
pub type Printed = watch::Sender<String>;

/// What a move knows about the queues that get its messages.
#[derive(Debug, Clone)]
pub struct MoveWatch {
    /// Their settings and routes, read again while the move runs.
    pub topology: watch::Receiver<Arc<Topology>>,
    /// The source queue, if it is not among them.
    pub source: Option<Arc<Queue>>,
    /// The queues in which the operator has accepted a loss.
    pub accepted: Vec<QueueName>,
    pub coverage: Coverage,
}

impl MoveWatch {
    /// Knows no queue, so that nothing can be moved.
    pub(crate) fn blind() -> Self {
        Self {
            topology: watch::channel(Arc::default()).1,
            source: None,
            accepted: Vec::new(),
            coverage: Coverage::default(),
        }
    }
}

/// How a link is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum LinkUsage {
    /// Commands come now and then.
    #[default]
    Occasional,
    /// The routine reads come every few seconds.
    Polling,
}

/// Runs commands that only read.
pub trait Observe: Debug + Send + Sync {
    /// Runs `read` to its end, within `limit`, connecting first if needed.
    fn read<'a>(
        &'a self,
        read: &'a Read,
        limit: Duration,
    ) -> BoxFuture<'a, Result<Output, RemoteError>>;

    /// Runs `read` and streams its lines until it ends or the receiver is dropped.
    fn lines<'a>(&'a self, read: &'a Read) -> BoxFuture<'a, Result<Lines, RemoteError>>;

    /// Port forwarding over the same connection, if the link supports it.
    fn forwards(&self) -> Option<&dyn Forward> {
        None
    }

    /// Tells the link how it is used, so that it can prepare for that.
    fn expect(&self, _usage: LinkUsage) {}

    /// Lets the next command connect at once, even if an attempt has just failed.
    fn retry_now(&self) {}

    /// Ends the connection for good, once no command uses it. Dropping does the same.
    fn close(&self) {}
}

/// Runs commands that change something.
pub trait Operate: Observe {
    /// Runs `change` under `permit`. Never retries: after a lost connection the caller asks the
    /// cluster what happened.
    fn change<'a>(
        &'a self,
        permit: &'a Permit,
        change: &'a Change,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome>;

    /// Like `change`, but in `unit`, if the host has systemd units: the command then survives a
    /// lost connection, its end is awaited until `limit` has passed, and its output is passed on.
    fn change_in<'a>(
        &'a self,
        permit: &'a Permit,
        change: &'a Change,
        _unit: &'a UnitName,
        limit: Duration,
        _printed: &'a Printed,
    ) -> BoxFuture<'a, CommandOutcome> {
        self.change(permit, change, limit)
    }

    /// Like `change_in`, for a move of messages, which stops before a queue in `watch` overflows.
    fn change_watching<'a>(
        &'a self,
        permit: &'a Permit,
        change: &'a Change,
        unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
        _watch: MoveWatch,
    ) -> BoxFuture<'a, CommandOutcome> {
        self.change_in(permit, change, unit, limit, printed)
    }

    /// Like `change`, for a command that reads a secret on standard input. A simulated host needs
    /// none.
    fn change_with<'a>(
        &'a self,
        permit: &'a Permit,
        change: &'a Change,
        _secret: &'a SecretString,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        self.change(permit, change, limit)
    }

    /// The result of a command that an earlier process sent in `unit`. Waits for its end within
    /// `limit`, and passes its output on.
    fn collect<'a>(
        &'a self,
        permit: &'a Permit,
        unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
    ) -> BoxFuture<'a, Leftover>;

    /// Takes the lock of the host for as long as the result lives. Never waits for another holder.
    fn hold<'a>(
        &'a self,
        permit: &'a Permit,
        lock: &'a HostLock,
    ) -> BoxFuture<'a, Result<Hold, HoldError>>;

    /// Adds to the copy of a run's journal that the host keeps.
    fn keep_journal<'a>(
        &'a self,
        permit: &'a Permit,
        part: &'a JournalPart,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome>;

    /// The command as it is sent, with `sudo` where the configuration asks for it.
    fn line(&self, change: &Change) -> Argv {
        change.argv()
    }

    /// The first command needed for `change` that the host's `sudo` forbids, with its reason.
    /// `None` if nothing is forbidden. Runs nothing.
    fn refusal<'a>(&'a self, _change: &'a Change) -> BoxFuture<'a, Option<String>> {
        Box::pin(async { None })
    }
}

/// A link to every host of the cluster that has one configured. Does not connect yet.
pub fn links(cluster: &Cluster) -> BTreeMap<HostName, Arc<dyn Operate>> {
    managed(cluster, command_links(cluster), Some(AmqpLogin::of))
}

/// `links`, and one for each other host that has a node. Those carry only requests to its API and AMQP.
pub fn with_other_nodes(
    cluster: &Cluster,
    links: &BTreeMap<HostName, Arc<dyn Operate>>,
) -> BTreeMap<HostName, Arc<dyn Operate>> {
    let hosts = cluster.inventory.nodes().map(|(host, _)| &host.name);
    let others = hosts.filter(|it| !links.contains_key(*it)).map(|host| {
        let link: Arc<dyn Operate> = Arc::new(NoShell(host.clone()));
        (host.clone(), link)
    });
    let mut all = managed(cluster, others.into_map(), Some(AmqpLogin::of));
    all.extend(links.clone());
    all
}

/// Adds to each link the management API of the host's node and the passwords for its files.
/// Operations on messages go to the link too.
pub fn with_api(
    cluster: &Cluster,
    links: BTreeMap<HostName, Arc<dyn Operate>>,
) -> BTreeMap<HostName, Arc<dyn Operate>> {
    managed(cluster, links, None)
}

/// Like `with_api`; `mover` has the login for moving messages over AMQP.
fn managed(
    cluster: &Cluster,
    mut links: BTreeMap<HostName, Arc<dyn Operate>>,
    mover: Option<fn(&Cluster, &HostEntry) -> AmqpLogin>,
) -> BTreeMap<HostName, Arc<dyn Operate>> {
    for host in &cluster.inventory.hosts {
        if let Some(link) = links.remove(&host.name) {
            let way = if cluster.via_ssh.contains(&host.name) {
                Way::through(Arc::clone(&link) as Arc<dyn Observe>)
            } else {
                Way::default()
            };
            let api = host.node.as_ref().map(|_| {
                let at = ApiAddress::of(&cluster.inventory.api, host);
                ApiWriter::new(at, cluster.management.clone(), way.clone())
            });
            let url = host.balancer.as_ref().and_then(|it| it.stats_url.clone());
            let page = cluster.pages.get(&host.name).cloned().unwrap_or_default();
            let page = url.map(|url| PageWriter { url, page, way });
            let passwords = FilePasswords::of(cluster, &host.name);
            let managed = ManagedHost::new(
                link,
                api,
                page,
                mover.map(|login| login(cluster, host)),
                passwords,
                cluster.canary.clone(),
            );
            links.insert(host.name.clone(), Arc::new(managed));
        }
    }
    links
}

/// How the ports of a host are reached, for a cluster that has no links yet.
pub(crate) fn way_to(cluster: &Cluster, host: &HostName) -> Way {
    Way::to(host, cluster, &observers(&command_links(cluster)))
}

/// The links that carry commands.
fn command_links(cluster: &Cluster) -> BTreeMap<HostName, Arc<dyn Operate>> {
    let mut links: BTreeMap<HostName, Arc<dyn Operate>> = BTreeMap::new();
    for host in &cluster.inventory.hosts {
        let rights = if cluster.sudo.contains(&host.name) {
            Rights::Sudo
        } else {
            Rights::Login
        };
        let probe = cluster.probes.get(&host.name);
        let login = HostLogin {
            rights,
            containers: host.services.containers.clone(),
            probe: probe.map(|path| Arc::new(HostProbe::new(&cluster.inventory, host, path))),
        };
        match host.access {
            Access::None => {}
            Access::Local => {
                links.insert(host.name.clone(), Arc::new(Local { login }));
            }
            Access::Ssh => {
                if let Some(destination) = cluster.ssh.get(&host.name) {
                    let config = cluster.ssh_config.clone();
                    let link = Link::with_login(destination.clone(), config, login);
                    links.insert(host.name.clone(), Arc::new(link));
                }
            }
        }
    }
    links
}

/// The same links, for callers that only read.
pub fn observers(
    links: &BTreeMap<HostName, Arc<dyn Operate>>,
) -> BTreeMap<HostName, Arc<dyn Observe>> {
    links
        .iter()
        .map(|(host, link)| (host.clone(), Arc::clone(link) as Arc<dyn Observe>))
        .into_map()
}
