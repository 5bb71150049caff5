//! Finds the changes of VIPs, HAProxy and keepalived.

use super::{Look, replace};
use crate::changes::change::{ChangeKind, LimitName, VipState};
use crate::{
    BalancerReport, Daemon, Front, HostEntry, HostName, Model, Moment, ServerStatus, Shown,
    Subject, VipMoves, VipVerdict, VipView,
};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

#[derive(Debug, Clone, Default)]
pub(in crate::changes) struct LastFront {
    vips: BTreeMap<IpAddr, VipState>,
    /// The last holders of each address, even if it has been lost since.
    last_holders: VipMoves,
    holders: VipMoves,
    /// The last sole holder of each address.
    sole_holders: BTreeMap<IpAddr, HostName>,
    /// The addresses that no host has held for a moment, since they last had a sole holder.
    vacated: Vec<IpAddr>,
    programs: BTreeMap<(HostName, Front), bool>,
    servers: BTreeMap<(HostName, Shown, Shown), ServerStatus>,
    session_limits: BTreeMap<(HostName, Shown), Option<u64>>,
    /// How many seconds each HAProxy had run at least, and the states of its servers.
    haproxies: BTreeMap<HostName, (u64, Vec<ServerStatus>)>,
    keepalived_reloads: BTreeMap<HostName, Option<Shown>>,
    checks: BTreeMap<(HostName, Shown), bool>,
    pub(in crate::changes) was_vip_open: bool,
}

impl Model {
    /// keepalived takes an address back so quickly that both readings arrive in one batch.
    pub(crate) fn note_vacancies(&mut self, at: Moment) {
        let mut vacant = Vec::new();
        for (address, holder) in &self.changes.last.front.sole_holders {
            let is_vacant = self
                .holders
                .get(address)
                .is_some_and(|(holders, _)| holders.is_empty());
            if is_vacant
                && self.address(holder, at).is_some()
                && !self.changes.last.front.vacated.contains(address)
            {
                vacant.push(*address);
            }
        }
        self.changes.last.front.vacated.extend(vacant);
    }
}

impl LastFront {
    pub(super) fn compare_vips(&mut self, look: &mut Look<'_>) {
        self.was_vip_open |= look.model.vip_is_open(look.now) == Some(true);
        for vip in look.model.vips(look.now) {
            let address = vip.address;
            let is_handover = self.compare_sole_holder(look, &vip);
            if !vip.holders.is_empty()
                && let Some(from) = self.last_holders.look(&vip)
            {
                look.note(ChangeKind::VipMoved {
                    address,
                    from,
                    to: vip.holders.clone(),
                    verdict: vip.verdict,
                    is_handover,
                });
            }
            // A holder that cannot be asked may still hold the address.
            let is_certain = !vip.holders.is_empty() || vip.verdict == VipVerdict::None;
            let left = if is_certain {
                self.holders.look(&vip)
            } else {
                None
            };
            let to = VipState {
                holders: vip.holders,
                verdict: vip.verdict,
            };
            let from = self.vips.insert(address, to.clone());
            if from.as_ref() != Some(&to) {
                look.note(ChangeKind::Vip {
                    address,
                    from,
                    to,
                    left,
                });
            }
        }
    }

    /// Returns whether the address has another sole holder. During a handover no host holds it, or two do.
    fn compare_sole_holder(&mut self, look: &mut Look<'_>, vip: &VipView) -> bool {
        let [holder] = vip.holders.as_slice() else {
            return false;
        };
        let before = self.sole_holders.insert(vip.address, holder.clone());
        let was_vacant = self.vacated.contains(&vip.address);
        self.vacated.retain(|address| *address != vip.address);
        if was_vacant && before.as_ref() == Some(holder) {
            look.note(ChangeKind::VipRegained {
                address: vip.address,
                host: holder.clone(),
            });
        }
        before.is_some_and(|before| before != *holder)
    }

    pub(super) fn compare_programs(&mut self, look: &mut Look<'_>) {
        let model = look.model;
        for (host, _) in model.inventory.balancers() {
            self.compare_running(
                look,
                &host.name,
                Front::Haproxy,
                model.haproxy_runs(&host.name, look.now),
            );
            if let Some(report) = model.balancer(&host.name, look.now) {
                self.compare_servers(look, host, report);
                self.compare_session_limits(look, &host.name, report);
            }
            self.compare_haproxy_age(look, &host.name);
        }
        for host in model.inventory.vrrp_hosts() {
            self.compare_keepalived(look, &host.name);
        }
    }

    /// `runs` is `None` while that is not known.
    fn compare_running(
        &mut self,
        look: &mut Look<'_>,
        host: &HostName,
        program: Front,
        runs: Option<bool>,
    ) {
        if let Some(to) = runs
            && replace(&mut self.programs, (host.clone(), program), to).is_some()
        {
            look.note(ChangeKind::Program {
                host: host.clone(),
                program,
                to,
            });
        }
    }

    fn compare_servers(&mut self, look: &mut Look<'_>, host: &HostEntry, report: &BalancerReport) {
        for backend in look.model.broker_backends(host, report) {
            for server in &backend.servers {
                let to = server.status.clone();
                let key = (host.name.clone(), backend.name.clone(), server.name.clone());
                let from = self.servers.insert(key.clone(), to.clone());
                if from.as_ref() != Some(&to) {
                    let (balancer, backend, server) = key;
                    look.note(ChangeKind::Server {
                        balancer,
                        backend,
                        server,
                        from,
                        to,
                    });
                }
            }
        }
    }

    fn compare_session_limits(
        &mut self,
        look: &mut Look<'_>,
        host: &HostName,
        report: &BalancerReport,
    ) {
        for frontend in &report.frontends {
            let to = frontend.session_limit;
            if let Some(from) = replace(
                &mut self.session_limits,
                (host.clone(), frontend.name.clone()),
                to,
            ) {
                let subject = Subject::Proxy {
                    balancer: host.clone(),
                    name: frontend.name.clone(),
                };
                look.note(ChangeKind::Limit {
                    subject,
                    name: LimitName::Maxconn,
                    from,
                    to,
                });
            }
        }
    }

    /// A new process begins the time of every server anew, even of one that has kept its state.
    fn compare_haproxy_age(&mut self, look: &mut Look<'_>, host: &HostName) {
        let answers = look
            .model
            .balancers
            .get(host)
            .is_some_and(|reading| reading.failure().is_none());
        let Some(report) = look.model.balancer(host, look.now).filter(|_| answers) else {
            self.haproxies.remove(host);
            return;
        };
        let servers = report.backends.iter().flat_map(|backend| &backend.servers);
        let Some(age) = servers
            .clone()
            .filter_map(|server| server.last_change_s)
            .max()
        else {
            return;
        };
        let states: Vec<ServerStatus> = servers.map(|server| server.status.clone()).collect();
        let before = self.haproxies.insert(host.clone(), (age, states.clone()));
        if before
            .is_some_and(|(older, old_states)| age < older && has_kept_one(&old_states, &states))
        {
            let started = look.now.earlier(Duration::from_secs(age));
            look.note_at(
                started,
                ChangeKind::Reloaded {
                    host: host.clone(),
                    program: Front::Haproxy,
                },
            );
        }
    }

    fn compare_keepalived(&mut self, look: &mut Look<'_>, host: &HostName) {
        let model = look.model;
        let Some(report) = model.keepalived(host, look.now) else {
            return;
        };
        let before = self
            .keepalived_reloads
            .insert(host.clone(), report.reloaded.clone());
        if report.reloaded.is_some() && before.is_some_and(|before| before != report.reloaded) {
            look.note(ChangeKind::Reloaded {
                host: host.clone(),
                program: Front::Keepalived,
            });
        }
        if matches!(report.daemon, Daemon::Inactive | Daemon::Failed) {
            return self.compare_running(look, host, Front::Keepalived, Some(false));
        }
        self.compare_running(
            look,
            host,
            Front::Keepalived,
            (!report.daemon.is_down()).then_some(true),
        );
        for address in &model.inventory.vips {
            let Some(instance) = model.instance(host, *address, look.now) else {
                continue;
            };
            let logged = report.logged(instance);
            for check in &instance.checks {
                if let Some(to) = logged.passes(check)
                    && replace(&mut self.checks, (host.clone(), check.name.clone()), to).is_some()
                {
                    look.note(ChangeKind::Check {
                        host: host.clone(),
                        name: check.name.clone(),
                        to,
                    });
                }
            }
        }
    }
}

/// Whether any server is as usable as it was.
fn has_kept_one(old: &[ServerStatus], new: &[ServerStatus]) -> bool {
    let state = |status: &ServerStatus| (status.is_down(), status.is_set_aside());
    old.iter()
        .zip(new)
        .any(|(old, new)| state(old) == state(new))
}
