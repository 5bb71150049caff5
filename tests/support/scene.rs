//! What is known about the article's cluster at a moment: a model built from observations, as in
//! the program. A test changes one thing at the source that would see it, and checks the result.
//! `cluster` makes the observations. Contains no expected results.

use crate::cluster::{Cluster, Life, host};
use rmqtop_model::{
    AddressReport, BalancerReport, BrokerReport, Daemon, FailureKind, MetadataStoreReport, Model,
    Moment, ObjectTotals, Observation, Payload, ServiceReport, SourceFailure, SourceId, SourceKind,
    Subject, VrrpReport,
};
use std::time::Duration;

/// The article's cluster with clients, and with the apps of some members stopped.
fn with_stopped(version: &str, stopped: &[usize]) -> Cluster {
    let mut cluster = Cluster {
        version: version.to_owned(),
        connections: vec![13, 12, 12],
        counted: Some(ObjectTotals {
            connections: Some(37),
            queues: Some(812),
            ..ObjectTotals::default()
        }),
        ..Cluster::healthy()
    };
    for member in stopped {
        cluster.lives[*member] = Life::AppStopped;
    }
    cluster
}

/// The model and the current time.
#[derive(Debug, Clone)]
pub struct Scene {
    /// What is known.
    pub model: Model,
    /// The current time.
    pub now: Moment,
}

impl Scene {
    /// Nothing has been observed yet.
    pub fn unseen() -> Self {
        Self {
            model: Model::new(with_stopped("3.10.8", &[]).inventory()),
            now: Moment::ORIGIN,
        }
    }

    /// Everything is healthy and was just observed.
    pub fn healthy(version: &str) -> Self {
        let truth = with_stopped(version, &[]);
        let mut scene = Self::unseen();
        for member in 0..3 {
            scene.sees(member, Payload::Management(truth.report(member)));
            scene.sees(member, Payload::Services(truth.services(member)));
            scene.sees(member, Payload::Vip(truth.addresses(member)));
        }
        for member in 0..2 {
            scene.sees(member, Payload::Haproxy(truth.balancer()));
            scene.sees(member, Payload::Keepalived(truth.vrrp(member)));
        }
        let khepri_enabled = (version >= "3.13").then_some(version >= "4.3");
        scene.sees(
            0,
            Payload::MetadataStore(MetadataStoreReport {
                disabled: Vec::new(),
                khepri_enabled,
            }),
        );
        scene
    }

    /// A source of a host reports.
    pub fn sees(&mut self, member: usize, payload: Payload) -> &mut Self {
        let kind = SourceKind::from(&payload);
        self.observe(member, kind, Ok(payload))
    }

    /// A source of a host fails.
    pub fn fails(&mut self, member: usize, kind: SourceKind, why: FailureKind) -> &mut Self {
        let failure = SourceFailure::new(why, format!("{kind} of node{}: {why}", member + 1));
        self.observe(member, kind, Err(failure))
    }

    fn observe(
        &mut self,
        member: usize,
        kind: SourceKind,
        outcome: Result<Payload, SourceFailure>,
    ) -> &mut Self {
        self.observe_as(SourceId::new(kind, host(member)), outcome)
    }

    /// A source reports on a single subject, or fails to.
    pub fn sees_of(
        &mut self,
        thing: &Subject,
        kind: SourceKind,
        outcome: Result<Payload, SourceFailure>,
    ) -> &mut Self {
        let source = SourceId {
            about: Some(thing.clone()),
            ..SourceId::new(kind, host(0))
        };
        self.observe_as(source, outcome)
    }

    fn observe_as(
        &mut self,
        source: SourceId,
        outcome: Result<Payload, SourceFailure>,
    ) -> &mut Self {
        self.model.apply(Observation {
            source,
            at: self.now,
            took: Duration::from_millis(7),
            outcome,
        });
        self.model.follow_changes(self.now);
        self
    }

    /// The app of a node is stopped: its peers see it, its API refuses connections, HAProxy has
    /// noticed.
    pub fn app_stopped(&mut self, member: usize) -> &mut Self {
        self.others_see_stopped(member);
        self.fails(member, SourceKind::Management, FailureKind::Refused);
        for balancer_host in 0..2 {
            self.sees(balancer_host, Payload::Haproxy(balancer(&[member])));
        }
        self
    }

    /// The service is stopped too; the host is up.
    pub fn service_stopped(&mut self, member: usize) -> &mut Self {
        self.app_stopped(member);
        let down = Cluster::healthy().with_life(member, Life::Down);
        self.sees(member, Payload::Services(down.services(member)))
    }

    /// Nothing on a host answers any more.
    pub fn host_silent(&mut self, member: usize) -> &mut Self {
        let mut kinds = vec![
            SourceKind::Management,
            SourceKind::Services,
            SourceKind::Vip,
        ];
        if member < 2 {
            kinds.extend([SourceKind::Haproxy, SourceKind::Keepalived]);
        }
        for kind in kinds {
            self.fails(member, kind, FailureKind::Timeout);
        }
        self
    }

    /// The host of the first member is dead, and the second has taken the VIP over.
    pub fn holder_dead(version: &str) -> Self {
        let mut scene = Self::healthy(version);
        scene.others_see_stopped(0);
        scene.host_silent(0);
        scene.fails(0, SourceKind::MetadataStore, FailureKind::Timeout);
        scene.sees(1, Payload::Haproxy(balancer(&[0])));
        scene.sees(1, Payload::Vip(addresses(1, Vip::Held)));
        scene
    }

    /// The other nodes see this member as stopped.
    pub fn others_see_stopped(&mut self, member: usize) -> &mut Self {
        for other in (0..3).filter(|other| *other != member) {
            let version = self.model.brokers[&host(other)]
                .last()
                .unwrap()
                .version
                .clone()
                .unwrap();
            self.sees(
                other,
                Payload::Management(view(other, version.text.raw(), &[member])),
            );
        }
        self
    }

    /// Time passes; nothing is observed.
    pub fn passes(&mut self, by: Duration) -> &mut Self {
        self.now = self.now.later(by);
        self
    }
}

/// Whether a host holds the VIP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Vip {
    /// It holds the VIP.
    Held,
    /// It does not hold the VIP.
    Absent,
}

/// What a member reports about the cluster, given the members it considers stopped.
pub fn view(by: usize, version: &str, stopped: &[usize]) -> BrokerReport {
    with_stopped(version, stopped).report(by)
}

/// A host with all services up.
pub fn services(member: usize) -> ServiceReport {
    Cluster::healthy().services(member)
}

/// The report of keepalived on a host, with its daemon in this state.
pub fn keepalived(member: usize, daemon: Daemon) -> VrrpReport {
    VrrpReport {
        daemon,
        ..Cluster::healthy().vrrp(member)
    }
}

/// A host's addresses, with or without the VIP.
pub fn addresses(member: usize, vip: Vip) -> AddressReport {
    let cluster = Cluster {
        holder: (vip == Vip::Held).then_some(member),
        ..Cluster::healthy()
    };
    cluster.addresses(member)
}

/// HAProxy with three servers, some of them DOWN.
pub fn balancer(down: &[usize]) -> BalancerReport {
    with_stopped("3.10.8", down).balancer()
}
