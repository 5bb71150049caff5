//! Owns the steps that make the programs of the cluster start with their hosts. Red Hat packages leave a
//! service disabled.

use super::SHORT;
use crate::conditions::unmanaged::has;
use crate::prelude::*;
use rmqtop_model::ServiceName;

/// Enables a program in front of the brokers.
pub(super) fn enable_front(host: &HostEntry, program: Front) -> Step {
    let starts = Question::starts_with_host(&host.name, program);
    enable(
        host,
        host.services.of(program),
        &program.to_string(),
        starts,
    )
}

fn enable(host: &HostEntry, name: &ServiceName, words: &str, starts: Question) -> Step {
    let (on, name, verb) = (&host.name, name.clone(), ServiceVerb::Enable);
    let title = format!("enable {words} at boot on {on}");
    Step::new(format!("enable-{name} {on}"), title, on.clone(), SHORT)
        .sends(Change::Service { name, verb })
        .proved_by([starts])
}

/// Enables every configured program that is disabled, unless one of the `planned` steps does.
pub(super) fn steps(asked: Asked<'_>, planned: &[Step]) -> Vec<Step> {
    let mut steps = Vec::new();
    for host in &asked.model.inventory.hosts {
        let machine = asked.model.machine(&host.name, asked.now);
        // A masked service was turned off on purpose.
        let is_disabled = |name: &ServiceName| {
            let mut units = machine.iter().flat_map(|it| &it.starts);
            units.any(|(unit, word)| unit.raw() == name.as_str() && word.raw() == "disabled")
        };
        let broker = &host.services.broker;
        if host.node.is_some() && is_disabled(broker) {
            let starts = Question::broker_starts_with_host(&host.name);
            steps.push(enable(host, broker, "RabbitMQ", starts));
        }
        for program in [Front::Haproxy, Front::Keepalived] {
            if has(host, program) && is_disabled(host.services.of(program)) {
                steps.push(enable_front(host, program));
            }
        }
    }
    steps.retain(|step| planned.iter().all(|other| other.id != step.id));
    steps
}
