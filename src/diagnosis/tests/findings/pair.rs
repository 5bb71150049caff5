//! Owns a pair of load balancers and their hosts' reports, for testing the table "A VIP".

use rmqtop_diagnosis::{FindingReport, Severity};
use rmqtop_model::{
    Access, AddressReport, AddressVia, Check, Dad, Daemon, FailureKind, HostAddress, HostEntry,
    HostName, InterfaceState, Inventory, Keepalived, Model, Moment, Observation, Payload,
    ServiceNames, ServiceReport, Shown, SourceFailure, SourceId, SourceKind, UnitState, VipVerdict,
    VrrpConfig, VrrpInstance, VrrpReport,
};
use std::net::IpAddr;
use std::time::Duration;

pub(crate) const VIP: &str = "192.168.0.200";

pub(crate) fn ip(text: &str) -> IpAddr {
    text.parse().unwrap()
}

pub(crate) fn name(host: usize) -> HostName {
    HostName::parse(["lb1", "lb2"][host]).unwrap()
}

/// One instance with the VIP: the first host has the higher priority.
pub(crate) fn instance(host: usize) -> VrrpInstance {
    VrrpInstance {
        name: Shown::new("VI_1"),
        initial_state: Some(Shown::new("BACKUP")),
        priority: Some([100, 50][host]),
        router_id: Some(51),
        interface: Some(Shown::new("eth0")),
        addresses: vec![ip(VIP)],
        ..VrrpInstance::default()
    }
}

/// A pair of load balancers.
#[derive(Clone)]
pub(crate) struct Pair {
    pub(crate) vips: Vec<IpAddr>,
    /// The addresses that each host lists besides its own, with their interfaces and flags.
    pub(crate) lists: [Vec<(&'static str, &'static str, Dad)>; 2],
    pub(crate) vrrp: [Option<VrrpReport>; 2],
    pub(crate) haproxy: [UnitState; 2],
    /// Hosts that do not answer over SSH.
    pub(crate) mute: Vec<usize>,
}

impl Pair {
    /// The first host holds the VIP, and the second could take over.
    pub(crate) fn well() -> Self {
        let report = |host| VrrpReport {
            daemon: Daemon::Active,
            changed: None,
            reloaded: None,
            links: [(Shown::new("eth0"), InterfaceState::Up)].into(),
            config: Ok(VrrpConfig {
                instances: vec![instance(host)],
                gaps: Vec::new(),
            }),
            log: Vec::new(),
        };
        Self {
            vips: vec![ip(VIP)],
            lists: [vec![(VIP, "eth0", Dad::Settled)], Vec::new()],
            vrrp: [Some(report(0)), Some(report(1))],
            haproxy: [UnitState::Active, UnitState::Active],
            mute: Vec::new(),
        }
    }

    pub(crate) fn held_by(mut self, hosts: &[usize]) -> Self {
        for (host, list) in self.lists.iter_mut().enumerate() {
            list.clear();
            if hosts.contains(&host) {
                list.push((VIP, "eth0", Dad::Settled));
            }
        }
        self
    }

    pub(crate) fn report(mut self, host: usize, change: impl FnOnce(&mut VrrpReport)) -> Self {
        change(self.vrrp[host].as_mut().unwrap());
        self
    }

    pub(crate) fn daemon(self, host: usize, daemon: Daemon) -> Self {
        self.report(host, |report| report.daemon = daemon)
    }

    /// keepalived is installed but not configured.
    pub(crate) fn blank(self, host: usize) -> Self {
        let failure = SourceFailure::new(FailureKind::Absent, "keepalived.conf does not exist");
        self.report(host, |report| {
            (report.daemon, report.config) = (Daemon::Inactive, Err(failure));
        })
    }

    pub(crate) fn config(self, host: usize, change: impl FnOnce(&mut VrrpInstance)) -> Self {
        self.report(host, |report| {
            change(&mut report.config.as_mut().unwrap().instances[0]);
        })
    }

    pub(crate) fn log(self, host: usize, lines: &[&str]) -> Self {
        self.report(host, |report| {
            report.log = lines.iter().map(|line| Shown::new(line)).collect();
        })
    }

    pub(crate) fn model(&self) -> (Model, Moment) {
        let entry = |host: usize| HostEntry {
            name: name(host),
            machine: name(host),
            address: format!("192.168.0.1{host}"),
            addresses: Vec::new(),
            access: Access::Ssh,
            node: None,
            balancer: None,
            keepalived: Keepalived::Expected,
            port: None,
            services: ServiceNames::default(),
        };
        let mut model = Model::new(Inventory {
            vips: self.vips.clone(),
            hosts: vec![entry(0), entry(1)],
            ..Inventory::default()
        });
        let now = Moment::ORIGIN.later(Duration::from_secs(9));
        for host in 0..2 {
            for (kind, outcome) in self.says(host) {
                model.apply(Observation {
                    source: SourceId::new(kind, name(host)),
                    at: now,
                    took: Duration::ZERO,
                    outcome,
                });
            }
        }
        (model, now)
    }

    pub(crate) fn says(&self, host: usize) -> Vec<(SourceKind, Result<Payload, SourceFailure>)> {
        let kinds = [
            SourceKind::Vip,
            SourceKind::Services,
            SourceKind::Keepalived,
        ];
        if self.mute.contains(&host) {
            let refused = || SourceFailure::new(FailureKind::Login, "permission denied");
            return kinds.map(|kind| (kind, Err(refused()))).into();
        }
        let own = (["10.0.0.10", "10.0.0.11"][host], "eth0", Dad::Settled);
        let listed = std::iter::once(&own).chain(&self.lists[host]);
        let addresses = listed.map(|(address, interface, dad)| HostAddress {
            interface: Shown::new(interface),
            address: ip(address),
            prefix: 24,
            dad: *dad,
        });
        let services = ServiceReport {
            haproxy: Some(self.haproxy[host].clone()),
            ..ServiceReport::default()
        };
        let mut said = vec![
            (
                SourceKind::Vip,
                Ok(Payload::Vip(AddressReport {
                    via: AddressVia::Poll,
                    addresses: addresses.collect(),
                })),
            ),
            (SourceKind::Services, Ok(Payload::Services(services))),
        ];
        let vrrp = self.vrrp[host].clone();
        said.extend(vrrp.map(|report| (SourceKind::Keepalived, Ok(Payload::Keepalived(report)))));
        said
    }

    pub(crate) fn verdict(&self) -> VipVerdict {
        let (model, now) = self.model();
        model.vip(self.vips[0], now).verdict
    }

    /// The finding about the VIP.
    fn found(&self) -> Option<FindingReport> {
        let (model, now) = self.model();
        let found = rmqtop_testkit::reported(&model, now);
        let mut about = found
            .into_iter()
            .filter(|f| f.subject.name() == self.vips[0].to_string());
        let finding = about.next()?;
        assert_eq!(about.next(), None);
        Some(finding)
    }

    /// Its id, severity and causes.
    pub(crate) fn finding(&self) -> Option<(String, Severity, Vec<String>)> {
        let finding = self.found()?;
        let mut causes = finding.causes;
        causes.retain(|it| !it.starts_with("next: "));
        Some((finding.id, finding.severity, causes))
    }

    /// Its manual step.
    pub(crate) fn step(&self) -> Option<String> {
        let causes = self.found()?.causes;
        causes
            .iter()
            .find_map(|it| Some(it.strip_prefix("next: ")?.to_owned()))
    }

    /// The command of the runbook that fixes it.
    pub(crate) fn answer(&self) -> Option<String> {
        self.found()?.command()
    }
}

pub(crate) fn weighed(weight: i32) -> Vec<Check> {
    vec![Check {
        name: Shown::new("chk"),
        weight,
        notices: Duration::ZERO,
    }]
}
