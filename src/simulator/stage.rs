//! Owns the running simulation: its clock, and the configuration and links through which rmqtop
//! accesses it. Binds only to loopback, and shuts everything down when dropped.

use crate::api::USER;
use crate::api::http::{self, Gate, Site};
use crate::clients::AtVip;
use crate::faults::Faults;
use crate::shell::link::HostLink;
use crate::world::{BACKEND, Host, VIP, World};
use rmqtop_connections::OtherClusters;
use rmqtop_connections::{Amqp, Cluster, Knock, Management, Operate, Page, Scheme, SecretSource};
use rmqtop_model::{
    Access, AccessRule, AmqpEntry, BalancerEntry, BlueprintEntry, ConfirmRule, HostEntry, HostName,
    IntoTree, Inventory, Keepalived, Mode, Thresholds,
};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// The name of the demo's cluster in its configuration; typed to confirm destructive plans.
pub(crate) const NAME: &str = "DEMO";
/// The colour of its frame.
const COLOR: &str = "magenta";
/// The address that all ports bind to.
const LOOPBACK: &str = "127.0.0.1";
/// HAProxy's runtime socket on the simulated hosts; the file does not exist.
const SOCKET: &str = "/run/haproxy/admin.sock";

/// The cluster and its clock, shared.
#[derive(Debug, Clone)]
pub struct Stage(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    world: Mutex<World>,
    /// When the simulation began.
    begun: Instant,
    /// The age of the cluster at that time, plus the time skipped since.
    head: Mutex<Duration>,
    faults: Faults,
}

impl Stage {
    fn new(world: World) -> Self {
        Self(Arc::new(Inner {
            begun: Instant::now(),
            head: Mutex::new(world.now()),
            world: Mutex::new(world),
            faults: Faults::default(),
        }))
    }

    /// The readings that are made to fail.
    pub fn faults(&self) -> &Faults {
        &self.0.faults
    }

    /// Reads or changes the cluster, after bringing it up to the current time.
    pub fn with<T>(&self, then: impl FnOnce(&mut World) -> T) -> T {
        let inner = &self.0;
        let head = *inner.head.lock().unwrap_or_else(PoisonError::into_inner);
        let mut world = inner.world.lock().unwrap_or_else(PoisonError::into_inner);
        world.step(head + inner.begun.elapsed());
        then(&mut world)
    }

    /// Declares queues until there are this many; returns as soon as the work has started. Other
    /// users of the cluster block until it is done.
    pub async fn declare(&self, queues: usize) {
        let stage = self.clone();
        let (begun, has_begun) = oneshot::channel();
        tokio::task::spawn_blocking(move || {
            stage.with(|world| {
                // The receiver is gone if the simulation has ended.
                let _gone = begun.send(());
                world.declare(queues);
            });
        });
        let _over = has_begun.await;
    }

    /// Fast-forwards the clock; events due in that time happen immediately.
    pub fn skip(&self, time: Duration) {
        let mut head = self.0.head.lock().unwrap_or_else(PoisonError::into_inner);
        *head += time;
    }
}

/// A running simulation; dropping it ends it.
#[derive(Debug)]
pub struct Simulation {
    /// The cluster and its clock.
    pub stage: Stage,
    /// The configuration that rmqtop uses for it.
    pub cluster: Cluster,
    /// The command links to its hosts.
    pub links: BTreeMap<HostName, Arc<dyn Operate>>,
    keeper: JoinHandle<()>,
    /// The number of completed port update rounds.
    rounds: watch::Receiver<u64>,
}

impl Simulation {
    /// Starts the simulation of `world`.
    ///
    /// # Errors
    ///
    /// If no port of the loopback address can be bound.
    pub async fn begin(world: World) -> io::Result<Self> {
        let mut gates = Vec::new();
        let (mut hosts, mut pages, mut ssh) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
        for (at, host) in world.hosts().iter().enumerate() {
            let api = Gate::new(Site::Api(at))?;
            let page = host
                .balancer
                .as_ref()
                .map(|_| Gate::new(Site::Page(at)))
                .transpose()?;
            hosts.push(entry(host, api.port(), page.as_ref().map(Gate::port)));
            if page.is_some() {
                pages.insert(host.name.clone(), Page::default());
            }
            ssh.insert(host.name.clone(), format!("root@{}", host.address));
            gates.push(api);
            gates.extend(page);
        }
        let names: Vec<HostName> = hosts.iter().map(|host| host.name.clone()).collect();
        let stage = Stage::new(world);
        for gate in &mut gates {
            gate.follow(&stage).await;
        }
        let (count, rounds) = watch::channel(0);
        let door = |(at, name): (usize, HostName)| {
            let door: Arc<dyn Operate> = Arc::new(HostLink::new(stage.clone(), at, &name));
            (name, door)
        };
        Ok(Self {
            links: names.into_iter().enumerate().map(door).into_map(),
            cluster: cluster(hosts, pages, ssh),
            keeper: tokio::spawn(http::keep(gates, stage.clone(), count)),
            rounds,
            stage,
        })
    }
}

impl Simulation {
    /// A probe that connects the way the simulated clients do.
    pub fn knock(&self) -> Arc<dyn Knock> {
        Arc::new(AtVip(self.stage.clone()))
    }

    /// Waits until every port matches the current state of the cluster.
    pub async fn settled(&self) {
        let mut rounds = self.rounds.clone();
        // The current round may have passed a port already.
        let wanted = *rounds.borrow() + 2;
        // The channel closes only when the simulation ends.
        let _over = rounds.wait_for(|count| *count >= wanted).await;
    }
}

impl Drop for Simulation {
    fn drop(&mut self) {
        self.keeper.abort();
    }
}

fn entry(host: &Host, port: u16, page: Option<u16>) -> HostEntry {
    HostEntry {
        name: host.name.clone(),
        // The address is only used for HTTP; `addresses` matches servers to nodes.
        address: LOOPBACK.to_owned(),
        addresses: vec![host.address],
        access: Access::Ssh,
        node: Some(host.node.clone()),
        balancer: page.map(|page| BalancerEntry {
            backend: Some(BACKEND.to_owned()),
            stats_url: Some(format!("http://{LOOPBACK}:{page}/stats")),
            login: None,
            socket: Some(SOCKET.to_owned()),
        }),
        keepalived: match host.keepalived {
            Some(_) => Keepalived::Expected,
            None => Keepalived::Absent,
        },
        machine: host.name.clone(),
        port: Some(port),
        services: host.services.clone(),
    }
}

fn cluster(
    hosts: Vec<HostEntry>,
    pages: BTreeMap<HostName, Page>,
    ssh: BTreeMap<HostName, String>,
) -> Cluster {
    let management = Management {
        scheme: Scheme::Http,
        port: 0,
        path_prefix: String::new(),
        username: USER.to_owned(),
        password: SecretSource::Guest,
        ca_file: None,
        client_cert: None,
    };
    Cluster {
        name: NAME.to_owned(),
        access: AccessRule::ReadWrite,
        confirm: ConfirmRule::default(),
        color: Some(COLOR.to_owned()),
        ssh_config: None,
        inventory: Inventory {
            cluster: NAME.to_owned(),
            vips: VIP.parse().into_iter().collect(),
            // No client port: this machine does not have the VIP, so connecting would fail.
            amqp_port: None,
            hosts,
            api: management.entry(),
            amqp: AmqpEntry::default(),
            blueprint: BlueprintEntry::default(),
            thresholds: Thresholds::default(),
            accepted: Vec::new(),
        },
        ssh,
        probes: BTreeMap::new(),
        sudo: BTreeSet::new(),
        via_ssh: BTreeSet::new(),
        management,
        pages,
        canary: None,
        others: OtherClusters::default(),
        may_probe: Mode::Operate.may_probe().ok(),
        amqp: Amqp::default(),
        vrrp_password: None,
    }
}
