//! Owns the refusal of commands for a service that does not control its program: HAProxy or keepalived
//! was started by hand, or has no service. `systemctl stop` would do nothing, `restart` would start a
//! second process, and `reload` would fail after a file has been changed. Only HAProxy can be reloaded
//! without its service.

use crate::prelude::*;
use rmqtop_commands::{DrillFault, DrillVerb};
use rmqtop_model::{Daemon, FailureKind, Keepalived, ServiceName, UnitState};

const OTHER_NAME: &str = "if another service or a container runs it, name that in `services` or \
                          `container` in your configuration";

/// Why the service of a program is of no use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Unmanaged {
    /// The program runs, but its service does not.
    ByHand,
    /// The host has no such service.
    NoService,
}

/// Sends each reload of a HAProxy that was started by hand to the process itself.
pub(super) fn reload_by_hand(model: &Model, steps: &mut [Step], now: Moment) {
    for step in steps {
        if let Some(Change::Service {
            name,
            verb: verb @ ServiceVerb::Reload,
        }) = &mut step.change
            && let Some(host) = model.inventory.host(&step.host)
            && *name == host.services.haproxy
            && host.services.containers.haproxy.is_none()
            && state(model, &host.name, Front::Haproxy, now) == Some(Unmanaged::ByHand)
        {
            *verb = ServiceVerb::ReloadProcess;
        }
    }
}

/// The answer that forbids `steps`, if one of them commands such a service.
pub(super) fn forbids(model: &Model, steps: &[Step], now: Moment) -> Option<Judgement> {
    steps.iter().find_map(|step| {
        let host = model.inventory.host(&step.host)?;
        let names = commanded(step.change.as_ref()?);
        let programs = [Front::Haproxy, Front::Keepalived].into_iter();
        let mut programs =
            programs.filter(|it| has(host, *it) && names.contains(&host.services.of(*it)));
        if names.contains(&&host.services.broker) && lacks_systemd(model, host, now) {
            let on = &host.name;
            let reason =
                format!("systemd does not run on {on}, so rmqtop cannot start or stop the broker");
            return Some(no(reason).instead(format!("do it by hand; {OTHER_NAME}")));
        }
        programs.find_map(|program| {
            let state = state(model, &host.name, program, now)?;
            // A package brings its service along.
            let comes = state == Unmanaged::NoService && installs(steps, &host.name);
            (!comes).then(|| state.answer(host, program))
        })
    })
}

fn lacks_systemd(model: &Model, host: &HostEntry, now: Moment) -> bool {
    let services = model.service(&host.name, now);
    services.is_some_and(|it| it.rabbitmq == Some(UnitState::without_systemd()))
}

/// The answer that forbids relying on the service of this program, if it is of no use.
pub(crate) fn of(
    model: &Model,
    host: &HostEntry,
    program: Front,
    now: Moment,
) -> Option<Judgement> {
    Some(state(model, &host.name, program, now)?.answer(host, program))
}

/// The services to which a change sends commands.
fn commanded(change: &Change) -> Vec<&ServiceName> {
    if let Change::Service { name, verb } = change {
        return Vec::from_iter((*verb != ServiceVerb::ReloadProcess).then_some(name));
    }
    let Change::Drill {
        verb: DrillVerb::Begin {
            fault, services, ..
        },
    } = change
    else {
        return Vec::new();
    };
    match fault {
        DrillFault::Stops(_) | DrillFault::Hangs(_) => services.iter().collect(),
        DrillFault::CutOff => Vec::new(),
    }
}

fn installs(steps: &[Step], host: &HostName) -> bool {
    let mut own = steps.iter().filter(|step| step.host == *host);
    own.any(|step| matches!(step.change, Some(Change::Install { .. })))
}

fn state(model: &Model, host: &HostName, program: Front, now: Moment) -> Option<Unmanaged> {
    let (is_by_hand, is_missing) = match program {
        Front::Keepalived => {
            let daemon = &model.keepalived(host, now)?.daemon;
            (*daemon == Daemon::ByHand, *daemon == Daemon::NotFound)
        }
        Front::Haproxy => {
            let unit = model.service(host, now)?.haproxy.as_ref()?;
            let is_off =
                unit.is_missing() || matches!(unit, UnitState::Inactive | UnitState::Failed);
            (
                is_off && haproxy_is_there(model, host, now),
                unit.is_missing(),
            )
        }
    };
    let missing = is_missing.then_some(Unmanaged::NoService);
    is_by_hand.then_some(Unmanaged::ByHand).or(missing)
}

/// Whether the last query met a process. Statistics stay current for a while after it has ended.
fn haproxy_is_there(model: &Model, host: &HostName, now: Moment) -> bool {
    match model.page_failure(host, now) {
        None => model.balancer(host, now).is_some(),
        Some(failure) => {
            failure.kind == FailureKind::Unauthorized || model.balancer_hangs(host, now)
        }
    }
}

impl Unmanaged {
    fn answer(self, host: &HostEntry, program: Front) -> Judgement {
        let (on, service) = (&host.name, host.services.of(program));
        let noun = host.services.noun_of(service);
        let orders = match program {
            Front::Haproxy => "start or stop",
            Front::Keepalived => "start, stop or reload",
        };
        match self {
            Self::ByHand => no(format!(
                "{program} runs on {on} outside its {noun}, so rmqtop cannot {orders} it"
            ))
            .instead(format!(
                "do it by hand, or end the process and let the {noun} `{service}` run it; \
                 {OTHER_NAME}"
            )),
            Self::NoService => no(format!(
                "{on} has no {noun} `{service}`, so rmqtop cannot start, stop or reload {program}"
            ))
            .instead(format!(
                "do it by hand, or install {program} with its {noun}; {OTHER_NAME}"
            )),
        }
    }
}

pub(crate) fn has(host: &HostEntry, program: Front) -> bool {
    match program {
        Front::Haproxy => host.balancer.is_some(),
        Front::Keepalived => host.keepalived == Keepalived::Expected,
    }
}
