//! Owns the refusal of operations that cannot work on a program in a Docker or Podman container. Each
//! runbook's spec names such operations and the manual alternative.

use crate::action::Action;
use crate::advice::Advice;
use crate::plan::Step;
use crate::plan::target::Asked;
use rmqtop_model::{HostEntry, Inventory, Program};

/// An operation on a program from outside that cannot work if the program runs in a container.
#[derive(Debug, Clone, Copy)]
pub struct Outside {
    /// Which programs.
    pub programs: &'static [Program],
    /// The reason, worded to follow the container's name.
    pub why: &'static str,
    /// What to do instead.
    pub(crate) instead: fn() -> Advice,
}

/// Files that a container gets from its image or from wherever they are mounted.
pub(crate) const FILES: &str = "whose files come from its image or its volumes";

impl Outside {
    /// Why the operation is impossible on this host; `None` if it is possible.
    pub(crate) fn forbids(self, host: &HostEntry) -> Option<String> {
        let containers = &host.services.containers;
        let mut programs = self.programs.iter();
        let container = programs.find_map(|program| containers.of(*program))?;
        let (on, why) = (&host.name, self.why);
        Some(format!("{on} uses the container {container}, {why}"))
    }
}

/// Why the action cannot be done with the containers of its hosts; `None` if it can.
pub(crate) fn forbids(asked: Asked<'_>) -> Option<String> {
    let outside = asked.action.spec().outside?;
    let hosts = asked.model.inventory.hosts.iter();
    let mut hosts = hosts.filter(|host| concerns(asked, host));
    hosts.find_map(|host| outside.forbids(host))
}

/// The steps, with their commands rewritten for hosts that use containers.
pub(crate) fn as_sent(mut steps: Vec<Step>, inventory: &Inventory) -> Vec<Step> {
    for step in &mut steps {
        let host = inventory.host(&step.host);
        step.contained = step.change.as_ref().zip(host).and_then(|(change, host)| {
            let argv = change.argv_in(&host.services.containers);
            (argv != change.argv()).then_some(argv)
        });
    }
    steps
}

/// Whether the action would change something on this host.
fn concerns(asked: Asked<'_>, host: &HostEntry) -> bool {
    if let Action::LbDeploy { hosts, .. }
    | Action::VipDeploy { hosts, .. }
    | Action::LogsSetup { hosts } = asked.action
    {
        return hosts.is_empty() || hosts.contains(&host.name);
    }
    if let Action::ForgetOffline { on, .. } = asked.action {
        return host.node.as_ref() == Some(on);
    }
    if let Action::VipDrill { .. } = asked.action {
        let vips = asked.model.vips(asked.now);
        return vips.iter().any(|vip| vip.holders.contains(&host.name));
    }
    let node = asked.action.node();
    node.is_none() || host.node.as_ref() == node
}
