//! The article's cluster (three members, two load balancers, one VIP), with variations and faults.
//! It produces observations as the sources do (`reports`), so that tests use the real model.
//! Members are counted from 0. Contains no expected results.

mod disc;
mod fronts;
pub mod policies;
mod reports;

use rmqtop_model::{
    Access, AmqpEntry, BalancerEntry, BlueprintEntry, FailureKind, HostEntry, HostName, Inventory,
    Keepalived, MetadataStoreReport, Model, Moment, NodeName, ObjectTotals, Observation, Payload,
    PolicyRule, PortKind, QueueFacts, QueueReport, QueueRow, QueueType, ServiceNames,
    SourceFailure, SourceId, SourceKind, Subject, Thresholds, VhostName,
};
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;

/// The virtual address of the article.
pub const VIP: &str = "192.168.0.200";

/// The state of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Life {
    Running,
    AppStopped,
    Down,
    HostDead,
    /// Its service crashes and is restarted.
    Restarting,
    /// Its service is booting, and waits.
    Starting,
    /// Its process is running but does not answer.
    Hung,
}

/// A queue as a test describes it.
#[derive(Debug, Clone)]
pub struct Queue {
    pub name: String,
    pub kind: QueueType,
    /// Indexes of members; the first leads.
    pub members: Vec<usize>,
    pub durable: bool,
    pub messages: u64,
}

/// The state of the cluster, from which observations are made.
#[derive(Debug, Clone)]
pub struct Cluster {
    pub version: String,
    pub khepri: Option<bool>,
    pub lives: Vec<Life>,
    pub queues: Vec<Queue>,
    /// How many of the queues the user may see; `None` for all.
    pub shown: Option<usize>,
    /// Whether the broker reports the depths of its queues.
    pub tells_depths: bool,
    /// Connections per member.
    pub connections: Vec<usize>,
    /// The totals of the overview, if they differ from the objects described here.
    pub counted: Option<ObjectTotals>,
    /// Hosts with HAProxy, by index; they see the servers of running members UP.
    pub balancers: Vec<usize>,
    /// The VIP's holder.
    pub holder: Option<usize>,
    /// Members with a memory alarm.
    pub alarms: Vec<usize>,
    /// Virtual hosts that are not running on a running member.
    pub vhosts_down: Vec<(usize, String)>,
    /// Members whose statistics are missing.
    pub statless: Vec<usize>,
    /// Sources that fail independently of the rest.
    pub mute: Vec<(SourceKind, usize)>,
    /// Servers that HAProxy keeps in MAINT.
    pub maint: Vec<usize>,
    /// (load balancer, server) pairs in DRAIN.
    pub spared: Vec<(usize, usize)>,
    /// (load balancer, server) pairs that were set to MAINT.
    pub out: Vec<(usize, usize)>,
    /// Load balancers whose runtime socket is not configured.
    pub untold: Vec<usize>,
    /// The server port of a second backend on every HAProxy. If set, the configuration names no
    /// backend.
    pub second: Option<u16>,
    /// (load balancer, server) pairs of that backend in MAINT or DRAIN.
    pub second_out: Vec<(usize, usize)>,
    /// Status and weight that HAProxy reports for running members, if not the usual ones.
    pub odd_rows: Vec<(usize, &'static str, u64)>,
    /// HAProxy reaches the members by addresses that are not in the configuration.
    pub inner_net: bool,
    /// Members in maintenance mode.
    pub draining: Vec<usize>,
    /// RAM members.
    pub ram: Vec<usize>,
    /// Nodes that are not members: each is a blank cluster of its own.
    pub strangers: Vec<usize>,
    /// Non-members that are not blank.
    pub laden: Vec<usize>,
    /// Non-members that still consider themselves members. With the data on their disk they can
    /// keep running, but cannot boot.
    pub stale: Vec<usize>,
    /// Hosts that have an Erlang cookie of their own.
    pub odd_cookies: Vec<usize>,
    /// (from, to, port): packets from one host to this port of the other are dropped.
    pub cut: Vec<(usize, usize, PortKind)>,
    /// Hosts whose node's data was moved aside, with the new path.
    pub aside: Vec<(usize, String)>,
    /// The name of the cluster.
    pub name: String,
    /// Its policies.
    pub policies: Vec<PolicyRule>,
    /// A member that has not received the policies yet.
    pub behind: Option<usize>,
    /// Queues whose mirrors have not caught up.
    pub lagging: Vec<String>,
    /// Tags of the user of the management API.
    pub tags: Vec<String>,
    /// For each stopped member, the members that were running when it stopped, if not all.
    pub ran: BTreeMap<usize, Vec<usize>>,
    /// Members whose service systemd considers failed, and does not start before a reset.
    pub failed: Vec<usize>,
    /// Members that were forced to start without waiting for peers.
    pub forced: Vec<usize>,
    /// Members whose data directory is gone.
    pub wiped: Vec<usize>,
    /// How often each host has booted.
    pub boots: Vec<u32>,
    /// (host, service) pairs: the service does not start at boot.
    pub switched_off: Vec<(usize, &'static str)>,
    /// Load balancers whose keepalived is stopped.
    pub unkept: Vec<usize>,
}

impl Cluster {
    /// The article's cluster, healthy.
    pub fn healthy() -> Self {
        Self::of(3)
    }

    /// Healthy, with load balancers that accept no commands: a plan has only the broker's steps.
    pub fn untold() -> Self {
        let untold = vec![0, 1];
        Self {
            untold,
            ..Self::healthy()
        }
    }

    /// A healthy cluster with this many members; the first two are load balancers.
    pub fn of(members: usize) -> Self {
        Self {
            version: "3.10.8".to_owned(),
            khepri: None,
            lives: vec![Life::Running; members],
            queues: Vec::new(),
            shown: None,
            tells_depths: true,
            connections: vec![0; members],
            counted: None,
            balancers: (0..members.min(2)).collect(),
            holder: Some(0),
            alarms: Vec::new(),
            vhosts_down: Vec::new(),
            statless: Vec::new(),
            mute: Vec::new(),
            maint: Vec::new(),
            spared: Vec::new(),
            out: Vec::new(),
            untold: Vec::new(),
            second: None,
            second_out: Vec::new(),
            odd_rows: Vec::new(),
            inner_net: false,
            draining: Vec::new(),
            ram: Vec::new(),
            strangers: Vec::new(),
            laden: Vec::new(),
            stale: Vec::new(),
            odd_cookies: Vec::new(),
            cut: Vec::new(),
            aside: Vec::new(),
            name: "my_rabbitmq_cluster".to_owned(),
            policies: Vec::new(),
            behind: None,
            lagging: Vec::new(),
            tags: vec!["administrator".to_owned()],
            ran: BTreeMap::new(),
            failed: Vec::new(),
            forced: Vec::new(),
            wiped: Vec::new(),
            boots: vec![1; members],
            switched_off: Vec::new(),
            unkept: Vec::new(),
        }
    }

    pub fn with_queue(mut self, name: &str, kind: QueueType, members: &[usize]) -> Self {
        self.queues.push(Queue {
            name: name.to_owned(),
            kind,
            members: members.to_vec(),
            durable: true,
            messages: 40,
        });
        self
    }

    pub fn with_life(mut self, member: usize, life: Life) -> Self {
        self.lives[member] = life;
        self
    }

    pub fn inventory(&self) -> Inventory {
        let host = |index: usize| HostEntry {
            name: host(index),
            machine: host(index),
            address: address(index),
            addresses: vec![address(index).parse().unwrap()],
            access: Access::Ssh,
            node: Some(node(index)),
            balancer: self.balancers.contains(&index).then(|| BalancerEntry {
                backend: self.second.is_none().then(|| "rabbitmq_cluster".to_owned()),
                stats_url: Some(format!("http://{}:8100/stats", address(index))),
                login: None,
                socket: (!self.untold.contains(&index))
                    .then(|| "/run/haproxy/admin.sock".to_owned()),
            }),
            keepalived: if self.balancers.contains(&index) {
                Keepalived::Expected
            } else {
                Keepalived::Absent
            },
            port: None,
            services: ServiceNames::default(),
        };
        Inventory {
            cluster: "prod".to_owned(),
            vips: if self.balancers.is_empty() {
                Vec::new()
            } else {
                vec![VIP.parse().unwrap()]
            },
            amqp_port: Some(5671),
            hosts: (0..self.lives.len()).map(host).collect(),
            api: policies::api(),
            amqp: AmqpEntry::default(),
            blueprint: BlueprintEntry::default(),
            thresholds: Thresholds::default(),
            accepted: Vec::new(),
        }
    }

    /// A model that has received every observation at `now`.
    pub fn model(&self, now: Moment) -> Model {
        let mut model = Model::new(self.inventory());
        for observation in self.look(&EVERYTHING, now) {
            model.apply(observation);
        }
        model.taken_out = fronts::left(&self.out);
        model.drained = fronts::left(&self.spared);
        model
    }

    /// The observations that the sources of these kinds would make at `now`.
    pub fn look(&self, kinds: &[SourceKind], now: Moment) -> Vec<Observation> {
        let mut seen = Vec::new();
        for kind in kinds {
            for index in 0..self.lives.len() {
                if let Some(outcome) = self.source(*kind, index) {
                    seen.push(Observation {
                        source: SourceId::new(*kind, host(index)),
                        at: now,
                        took: Duration::from_millis(5),
                        outcome,
                    });
                }
            }
        }
        seen
    }

    /// The model after a survey of the whole virtual host, which a change of limits needs.
    pub fn surveyed(&self, now: Moment) -> Model {
        let mut model = self.model(now);
        model.apply(self.look_into(&Subject::Vhost(VhostName::new("/")), now));
        model
    }

    /// What any member says about one queue, or about a virtual host without exchanges.
    pub fn look_into(&self, thing: &Subject, now: Moment) -> Observation {
        let report = |row: &QueueRow| QueueReport {
            facts: QueueFacts::clone(row),
            figures: row.figures(),
            ..QueueReport::default()
        };
        let is_whole = matches!(thing, Subject::Vhost(_));
        let page = self.queue_page();
        let mut rows = page.rows.iter();
        let row =
            rows.find(|row| matches!(thing, Subject::Queue { name, .. } if *name == row.name));
        let runs = self.lives.contains(&Life::Running);
        let outcome = match row {
            _ if !runs => Err((FailureKind::Timeout, "no answer within 4 s")),
            _ if is_whole => {
                let queues: Vec<_> = page.rows.iter().map(|it| (&it.name, report(it))).collect();
                let whole = json!({ "queues": queues, "exchanges": [], "bindings": [] });
                Ok(Payload::Vhost(serde_json::from_value(whole).unwrap()))
            }
            None => Err((FailureKind::Absent, "404: not supported there")),
            Some(row) => Ok(Payload::Queue(Box::new(report(row)))),
        };
        let kind = if is_whole {
            SourceKind::Vhost
        } else {
            SourceKind::Queue
        };
        Observation {
            source: SourceId {
                about: Some(thing.clone()),
                ..SourceId::new(kind, host(0))
            },
            at: now,
            took: Duration::from_millis(5),
            outcome: outcome.map_err(|(kind, words)| SourceFailure::new(kind, words)),
        }
    }

    #[expect(
        clippy::too_many_lines,
        clippy::wildcard_enum_match_arm,
        reason = "a table: what each kind of source says, and that the others are silent"
    )]
    fn source(&self, kind: SourceKind, index: usize) -> Option<Result<Payload, SourceFailure>> {
        let life = self.lives[index];
        let fail = |kind, words: &str| Some(Err(SourceFailure::new(kind, words)));
        if self.mute.contains(&(kind, index)) {
            return fail(FailureKind::Timeout, "no answer within 10 s");
        }
        if life == Life::HostDead {
            return match kind {
                SourceKind::Haproxy if !self.balancers.contains(&index) => None,
                SourceKind::Haproxy
                | SourceKind::Vip
                | SourceKind::Management
                | SourceKind::QuorumCritical
                | SourceKind::VirtualHosts
                | SourceKind::PolicyView
                | SourceKind::NodeFiles
                | SourceKind::Services => fail(FailureKind::Timeout, "no answer within 3 s"),
                _ => None,
            };
        }
        // Maintenance mode also closes the node's own API.
        let api = life == Life::Running && !self.draining.contains(&index);
        let serves = |at: &usize| {
            self.lives[*at] == Life::Running
                && !self.draining.contains(at)
                && !self.strangers.contains(at)
        };
        let first = (0..self.lives.len()).find(serves) == Some(index);
        let own = matches!(
            kind,
            SourceKind::Management
                | SourceKind::QuorumCritical
                | SourceKind::VirtualHosts
                | SourceKind::PolicyView
        );
        match kind {
            _ if own && life == Life::Hung => fail(FailureKind::Mute, "connected, and no answer"),
            _ if own && !api => fail(FailureKind::Refused, "connection refused"),
            _ if own && self.strangers.contains(&index) => {
                fail(FailureKind::Unauthorized, "401: the user is not known")
            }
            SourceKind::Management => Some(Ok(Payload::Management(self.report(index)))),
            SourceKind::QuorumCritical => Some(Ok(Payload::QuorumCritical(self.critical(index)))),
            SourceKind::VirtualHosts => {
                let down = self.vhosts_down.iter().filter(|(on, _)| *on == index);
                let down = down.map(|(_, name)| VhostName::new(name)).collect();
                Some(Ok(Payload::VirtualHosts(down)))
            }
            SourceKind::MetadataStore if first => {
                Some(Ok(Payload::MetadataStore(MetadataStoreReport {
                    disabled: Vec::new(),
                    khepri_enabled: self.khepri,
                })))
            }
            SourceKind::Alarms if first => Some(Ok(Payload::Alarms(self.raised()))),
            SourceKind::PolicyView => Some(Ok(Payload::PolicyView(self.policy_view(index)))),
            SourceKind::Policies | SourceKind::User if first => self.policy_word(kind).map(Ok),
            SourceKind::Queues if first => Some(Ok(Payload::Queues(self.queue_page()))),
            SourceKind::Totals if first => Some(Ok(Payload::Totals(self.message_totals()))),
            SourceKind::NodeStatus if life == Life::Running => {
                Some(Ok(Payload::NodeStatus(self.status(index))))
            }
            SourceKind::Contents if life == Life::Running => {
                Some(Ok(Payload::Contents(self.status(index))))
            }
            SourceKind::NodeStatus | SourceKind::Contents => {
                fail(FailureKind::Server, "the app is not running")
            }
            SourceKind::NodeFiles => Some(Ok(Payload::NodeFiles(self.files(index)))),
            SourceKind::Services => Some(Ok(Payload::Services(self.services(index)))),
            SourceKind::Haproxy if self.balancers.contains(&index) => {
                Some(Ok(Payload::Haproxy(self.balancer_of(index))))
            }
            // A host that should not hold the address may still hold it.
            SourceKind::Vip if !self.balancers.is_empty() => {
                Some(Ok(Payload::Vip(self.addresses(index))))
            }
            SourceKind::Keepalived if self.balancers.contains(&index) => {
                Some(Ok(Payload::Keepalived(self.vrrp(index))))
            }
            SourceKind::Names => Some(Ok(Payload::Names(self.names(index)))),
            SourceKind::Cookie => Some(Ok(Payload::Cookie(self.cookie(index)))),
            SourceKind::Data => Some(Ok(Payload::Data(self.data(index)))),
            SourceKind::Machine => Some(Ok(Payload::Machine(self.machine(index)))),
            _ => None,
        }
    }
}

/// Every kind of source that this cluster can answer for.
pub const EVERYTHING: [SourceKind; 21] = [
    SourceKind::Management,
    SourceKind::Contents,
    SourceKind::NodeStatus,
    SourceKind::NodeFiles,
    SourceKind::QuorumCritical,
    SourceKind::VirtualHosts,
    SourceKind::MetadataStore,
    SourceKind::Alarms,
    SourceKind::Queues,
    SourceKind::Totals,
    SourceKind::Services,
    SourceKind::Haproxy,
    SourceKind::Vip,
    SourceKind::Keepalived,
    SourceKind::Policies,
    SourceKind::PolicyView,
    SourceKind::User,
    SourceKind::Names,
    SourceKind::Cookie,
    SourceKind::Data,
    SourceKind::Machine,
];

/// `rabbit@rabbit-node1` for 0.
pub fn node(index: usize) -> NodeName {
    NodeName::parse(&format!("rabbit@rabbit-node{}", index + 1)).unwrap()
}

/// `rabbit-node1` for 0.
pub fn host(index: usize) -> HostName {
    HostName::parse(&format!("rabbit-node{}", index + 1)).unwrap()
}

/// The article's hosts have .12, .14 and .15.
fn address(index: usize) -> String {
    let last = if index == 0 { 12 } else { 13 + index };
    format!("192.168.0.{last}")
}
