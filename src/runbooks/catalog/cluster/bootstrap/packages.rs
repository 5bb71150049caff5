//! Owns the packages: what a host lacks, whether its own package manager may and can install it, and
//! whether the brokers are on the same release series afterwards.

use super::broker::Broker;
use crate::action::PackageManner;
use crate::conditions::judge::packages;
use crate::prelude::*;
use rmqtop_model::hosts::packages::release;
use rmqtop_model::{Holdings, MachineReport, Manager, NodeStatus, Package, Version};

/// A mirror may be slow, and another installation may hold the package manager's lock.
const INSTALL: Duration = Duration::from_mins(15);

/// The packages that a host lacks, with the versions to be installed.
pub(super) struct Lack<'a> {
    pub(super) host: &'a HostEntry,
    manager: Manager,
    packages: Vec<(Package, Shown)>,
    /// The node that will run there if RabbitMQ gets installed: new, standalone and blank.
    pub(super) node: Option<(NodeStatus, Version)>,
}

/// The packages to install on each host.
///
/// # Errors
///
/// A refusal if something is missing and may not, or cannot, be installed.
pub(super) fn lacks(asked: Asked<'_>, manner: PackageManner) -> Result<Vec<Lack<'_>>, Refusal> {
    let refuse = |answer| Checks::refusal(asked.action, &INSTALLED, answer);
    let mut missing = Vec::new();
    for host in &asked.model.inventory.hosts {
        asked.reached(host)?;
        let packages = missing_on(asked, host).map_err(refuse)?;
        if !packages.is_empty() {
            missing.push((host, packages));
        }
    }
    if manner == PackageManner::Present && !missing.is_empty() {
        let words = missing.iter().flat_map(|(host, packages)| {
            let words = move |package| format!("{package} is not installed on {}", host.name);
            packages.iter().map(words)
        });
        let answer = no(words.collect::<Vec<_>>());
        return Err(refuse(answer.instead(advice!(
            "let rmqtop install it: {}",
            Runbook::Bootstrap.command().flag("install")
        ))));
    }
    let all = missing.into_iter();
    all.map(|(host, packages)| Lack::new(asked, host, &packages).map_err(refuse))
        .collect()
}

/// The required packages that a host lacks.
fn missing_on(asked: Asked<'_>, host: &HostEntry) -> Result<Vec<Package>, Judgement> {
    let (model, now) = (asked.model, asked.now);
    let machine = Model::current(&model.machines, &host.name, SourceKind::Machine, now);
    let Some(machine) = machine else {
        let words = format!("what is installed on {} is not known", host.name);
        return Err(unknown(words));
    };
    let report = packages::report(model, &host.name, now);
    let has_broker = || {
        let files = model.files_of(&host.name, now);
        let answers = model.contents.get(&host.name).and_then(|it| it.last());
        answers.is_some() || files.is_none_or(|files| files.release.is_some())
    };
    let speaks = model.inventory.vrrp_hosts().any(|it| it.name == host.name);
    let has_socket = host.balancer.as_ref().is_some_and(|it| it.socket.is_some());
    let wanted = [
        (Package::RabbitmqServer, host.node.is_some()),
        (Package::Haproxy, host.balancer.is_some()),
        (Package::Keepalived, speaks),
        (Package::Socat, has_socket),
    ];
    let lacks = |package: &Package| {
        let is_installed = report.is_some_and(|it| it.installed.contains_key(package));
        // Not every program comes from a package.
        let runs_without = match package {
            Package::RabbitmqServer => has_broker(),
            Package::Haproxy | Package::Keepalived => has(machine, *package),
            // Without a report, assume that it is present.
            Package::Socat => report.is_none(),
        };
        !is_installed && !runs_without
    };
    let wanted = wanted.into_iter().filter(|(_, is_wanted)| *is_wanted);
    Ok(wanted.map(|(package, _)| package).filter(lacks).collect())
}

fn has(machine: &MachineReport, package: Package) -> bool {
    let mut programs = machine.versions.iter();
    programs.any(|(program, _)| program.raw() == package.to_string())
}

impl<'a> Lack<'a> {
    fn new(asked: Asked<'a>, host: &'a HostEntry, packages: &[Package]) -> Result<Self, Judgement> {
        let on = &host.name;
        let Some(report) = packages::report(asked.model, on, asked.now) else {
            return Err(unknown(format!(
                "the packages available on {on} are not known"
            )));
        };
        let Some(manager) = report.manager else {
            let words = format!("{on} has neither apt nor dnf nor yum");
            let instead = format!("install {} there", and(packages));
            return Err(no(words).instead(instead));
        };
        let version = |package: &Package| {
            let found = report.candidates.get(package);
            found
                .map(|version| (*package, version.clone()))
                .ok_or_else(|| {
                    let instead = match manager {
                        Manager::Apt => "add its repository there, and run apt-get update",
                        Manager::Dnf | Manager::Yum => "add its repository there",
                    };
                    no(format!(
                        "{manager} on {on} cannot find the package {package}"
                    ))
                    .instead(instead)
                })
        };
        let packages = packages
            .iter()
            .map(version)
            .collect::<Result<Vec<_>, _>>()?;
        let broker = packages
            .iter()
            .find(|(package, _)| *package == Package::RabbitmqServer);
        let node = host.node.as_ref().zip(broker).map(|(node, (_, version))| {
            let status = NodeStatus {
                cluster_name: Some(Shown::new(node.as_str())),
                disc: vec![node.clone()],
                running: vec![node.clone()],
                holdings: Some(Holdings {
                    users: 1,
                    vhosts: 1,
                    ..Holdings::default()
                }),
                ..NodeStatus::default()
            };
            (status, release(version))
        });
        Ok(Self {
            host,
            manager,
            packages,
            node,
        })
    }

    /// The packages with their versions.
    fn words(&self) -> String {
        let words = |(package, version): &(Package, Shown)| format!("{package} {version}");
        and(self.packages.iter().map(words))
    }

    /// The step that installs them with the host's package manager.
    pub(super) fn step(&self) -> Step {
        let (host, manager) = (self.host.name.clone(), self.manager);
        let title = format!("install {} on {host} with {manager}", self.words());
        let packages: Vec<Package> = self.packages.iter().map(|(package, _)| *package).collect();
        let there = Question::installed(&host, &packages);
        Step::new(format!("install {host}"), title, host, INSTALL)
            .sends(Change::Install { manager, packages })
            .proved_by([there])
    }
}

/// Whether every program is or will be installed, and all brokers share a release series.
pub(super) fn answer(lacks: &[Lack<'_>], brokers: &[Broker<'_>]) -> Judgement {
    let series: BTreeSet<_> = brokers.iter().map(|it| it.release.series()).into_set();
    if series.len() > 1 {
        let releases = brokers.iter();
        let releases = releases.map(|it| format!("{} on {}", it.release, it.host.name));
        return no(format!("the releases differ: {}", and(releases)))
            .instead("install the same series on every host first");
    }
    if lacks.is_empty() {
        return yes("RabbitMQ, HAProxy and keepalived are installed where they belong");
    }
    let comes = |it: &Lack<'_>| format!("{} gets {} from {}", it.host.name, it.words(), it.manager);
    yes(lacks.iter().map(comes).collect::<Vec<_>>())
}
