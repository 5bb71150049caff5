//! Groups the panes under tabs, and steps through them.

use crate::keys::command::CommandSpec;
use crate::state::App;
use crate::state::focus::Pane;
use rmqtop_model::Access;

#[derive(Debug)]
pub(crate) struct Tab {
    pub(crate) title: &'static str,
    /// By name. The key of the first is that of the tab.
    panes: &'static [&'static str],
}

#[rustfmt::skip]
pub(crate) static TABS: &[Tab] = &[
    Tab { title: "Overview", panes: &["overview"] },
    Tab { title: "Cluster", panes: &["nodes", "haproxy", "vip", "hosts", "logs", "usage", "flags", "deprecated"] },
    Tab { title: "Queues", panes: &["queues", "streams", "readers", "messages"] },
    Tab { title: "Clients", panes: &["connections", "applications", "channels", "consumers", "publishers"] },
    Tab { title: "Routing", panes: &["policies", "exchanges", "bindings", "links"] },
    Tab { title: "Access", panes: &["users", "vhosts"] },
    Tab { title: "History", panes: &["runs", "timeline"] },
];

/// The lists of `rmqtop list` that are part of another pane, each with that pane.
#[rustfmt::skip]
pub(crate) static MERGED: &[(CommandSpec, &str)] = &[
    (CommandSpec::pane("shovels", &[], "Opens Links."), "links"),
    (CommandSpec::pane("federation", &[], "Opens Links."), "links"),
    (CommandSpec::pane("permissions", &[], "Opens Users, with the permissions of each."), "users"),
    (CommandSpec::pane("limits", &[], "Opens Virtual hosts, with the limits of each."), "vhosts"),
    (CommandSpec::pane("definitions", &[], "Opens Virtual hosts, where a offers to save and restore definitions."), "vhosts"),
];

impl Tab {
    pub(crate) fn has(&self, pane: &Pane) -> bool {
        self.panes.contains(&pane.name())
    }

    /// Those that this cluster has something for, and the open one.
    pub(crate) fn panes(&self, app: &App) -> Vec<&'static Pane> {
        let panes = self.panes.iter().filter_map(|name| app.pane_named(name));
        panes
            .filter(|pane| app.has_part_for(pane) || *pane == app.pane())
            .collect()
    }
}

impl App {
    pub(crate) fn pane_named(&self, name: &str) -> Option<&'static Pane> {
        let merged = MERGED.iter().find(|(command, _)| command.name == name);
        let name = merged.map_or(name, |(_, pane)| pane);
        self.panes
            .all
            .iter()
            .copied()
            .find(|pane| pane.name() == name)
    }

    /// A pane about a part that the cluster lacks has no place among the tabs; its key still works.
    pub(crate) fn has_part_for(&self, pane: &Pane) -> bool {
        let inventory = &self.model.inventory;
        match pane.name() {
            "haproxy" => inventory.balancers().next().is_some(),
            "vip" => !inventory.vips.is_empty() || inventory.vrrp_hosts().next().is_some(),
            "hosts" | "logs" => inventory
                .hosts
                .iter()
                .any(|host| host.access != Access::None),
            _ => true,
        }
    }

    /// Goes to the pane `steps` further right; past the end of a tab, that is in the next one.
    pub(crate) fn step_pane(&mut self, steps: isize) {
        let panes: Vec<&'static Pane> = TABS.iter().flat_map(|tab| tab.panes(self)).collect();
        let here = panes
            .iter()
            .position(|pane| *pane == self.pane())
            .unwrap_or(0);
        if let Some(pane) =
            panes.get((here + panes.len()).saturating_add_signed(steps) % panes.len().max(1))
        {
            self.trail.visit(pane);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::TABS;
    use crate::panes::ALL_PANES;

    #[test]
    fn every_pane_is_in_one_tab() {
        let mut grouped: Vec<&str> = TABS.iter().flat_map(|tab| tab.panes).copied().collect();
        let mut all: Vec<&str> = ALL_PANES.iter().map(|spec| spec.pane.name()).collect();
        grouped.sort_unstable();
        all.sort_unstable();
        assert_eq!(grouped, all);
    }
}
