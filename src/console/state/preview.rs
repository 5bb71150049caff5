//! What the short lists and the previews below them take from the long lists: each member's leaders and clients, and
//! the queues of the selected policy. Counted once for each answer, never for a frame.

use super::App;
use rmqtop_forecast::{Policies, PolicyUse};
use rmqtop_model::{
    IntoTree, Model, Moment, NodeName, PolicyName, QueueRow, SourceKind, Subject, Support,
};
use std::collections::BTreeMap;

pub(crate) const NODES: &str = "nodes";
pub(crate) const HOSTS: &str = "hosts";
const POLICIES: &str = "policies";
/// The panes that show their selected row below the list.
const PANES: [&str; 7] = [NODES, POLICIES, "haproxy", "vip", HOSTS, "runs", "timeline"];
/// No screen has room for more queues of a policy.
const LISTED: usize = 100;

#[derive(Debug, Clone, Default)]
pub(super) struct Counts {
    leaders: PerNode,
    clients: PerNode,
    policy_queues: Option<PolicyQueues>,
    /// The policy, and the generations of the policies and the queues.
    policy_basis: Option<(Subject, u64, u64)>,
}

#[derive(Debug, Clone, Default)]
struct PerNode {
    generation: Option<u64>,
    counts: BTreeMap<NodeName, u64>,
}

/// The queues that a policy matches.
#[derive(Debug, Clone, Default)]
pub(crate) struct PolicyQueues {
    pub(crate) governed: Excerpt,
    /// By the policy that is in force instead.
    pub(crate) taken: BTreeMap<PolicyName, Excerpt>,
}

/// The first of `total` queues.
#[derive(Debug, Clone, Default)]
pub(crate) struct Excerpt {
    pub(crate) rows: Vec<QueueRow>,
    pub(crate) total: usize,
}

impl PerNode {
    fn recount<'a>(&mut self, generation: u64, nodes: impl Iterator<Item = &'a NodeName>) {
        if self.generation.replace(generation) == Some(generation) {
            return;
        }
        let mut counts: BTreeMap<&NodeName, u64> = BTreeMap::new();
        for node in nodes {
            *counts.entry(node).or_default() += 1;
        }
        self.counts = counts
            .into_iter()
            .map(|(node, count)| (node.clone(), count))
            .into_map();
    }

    fn get(&self, node: &NodeName, generation: u64) -> Option<u64> {
        (self.generation == Some(generation)).then(|| self.counts.get(node).copied().unwrap_or(0))
    }
}

impl PolicyQueues {
    fn collect(model: &Model, usage: &PolicyUse, at: Moment) -> Option<Self> {
        let vhost = &usage.policy.vhost;
        let policies = Policies::of(model.policies.last()?, vhost, Support::of(model, at));
        let rule = usage.rule.as_ref().map(|rule| policies.parse(rule));
        let mut queues = Self::default();
        for row in model
            .queues
            .last()?
            .rows
            .iter()
            .filter(|row| row.vhost == *vhost)
        {
            let is_reported = row.policy.as_ref() == Some(&usage.policy.name);
            if !is_reported && rule.as_ref().and_then(|rule| rule.is_for(row)) != Some(true) {
                continue;
            }
            let in_force = row.policy.clone().map(PolicyName);
            let excerpt = match in_force.or_else(|| policies.policy_of(row)) {
                Some(name) if name.0 == usage.policy.name => &mut queues.governed,
                Some(other) => queues.taken.entry(other).or_default(),
                None => continue,
            };
            excerpt.total += 1;
            if excerpt.rows.len() < LISTED {
                excerpt.rows.push(row.clone());
            }
        }
        Some(queues)
    }
}

impl App {
    pub(super) fn has_preview(&self) -> bool {
        PANES.contains(&self.pane().name())
    }

    /// The selected row of `pane`, if that pane is on screen and no details cover it.
    pub(crate) fn previewed(&self, pane: &str, now: Moment) -> Option<Subject> {
        let is_shown = self.pane().name() == pane && self.opened().is_none();
        is_shown.then(|| self.selected(now))?
    }

    pub(crate) fn count_per_node(&mut self) {
        if self.pane().name() != NODES {
            return;
        }
        let queues = &self.model.queues;
        let rows = queues.last().into_iter().flat_map(|page| &page.rows);
        self.counts.leaders.recount(
            queues.generation(),
            rows.filter_map(|row| row.leader.as_ref()),
        );
        let connections = &self.model.connections;
        let rows = connections.last().into_iter().flat_map(|page| &page.rows);
        self.counts.clients.recount(
            connections.generation(),
            rows.filter_map(|row| row.node.as_ref()),
        );
    }

    pub(super) fn collect_policy_queues(&mut self, now: Moment) {
        let model = &self.model;
        let policy = self.previewed(POLICIES, now);
        let basis = policy.map(|policy| {
            (
                policy,
                model.policies.generation(),
                model.queues.generation(),
            )
        });
        if basis != self.counts.policy_basis {
            let usage = basis
                .as_ref()
                .and_then(|(policy, ..)| self.policy_use(policy));
            self.counts.policy_queues =
                usage.and_then(|usage| PolicyQueues::collect(model, usage, self.shown_at(now)));
            self.counts.policy_basis = basis;
        }
    }

    pub(super) fn record_gauges(&mut self, now: Moment) {
        self.count_per_node();
        let mut gauges = std::mem::take(&mut self.gauges);
        self.model
            .remembering(|| gauges.record(&self.model, |node| self.clients_on(node, now), now));
        self.gauges = gauges;
    }

    /// The queues of the selected policy; `None` until the queues are listed.
    pub(crate) fn policy_queues(&self) -> Option<&PolicyQueues> {
        self.counts.policy_queues.as_ref()
    }

    /// How many queues `node` leads; `None` unless all are listed.
    pub(crate) fn leaders_on(&self, node: &NodeName, at: Moment) -> Option<u64> {
        self.model.all_queues(at).ok()?;
        self.counts
            .leaders
            .get(node, self.model.queues.generation())
    }

    /// Whether `node` has an address of its own, at which it reports its connections.
    pub(crate) fn counts_own_clients(&self, node: &NodeName) -> bool {
        let inventory = &self.model.inventory;
        inventory.host_of(node).is_some() && !inventory.api.is_shared
    }

    /// The connections of `node`, by its own count or else by a complete list.
    pub(crate) fn clients_on(&self, node: &NodeName, at: Moment) -> Option<u64> {
        let model = &self.model;
        if self.counts_own_clients(node) {
            return model.connections_of(node, at);
        }
        let page = model.connections.known(SourceKind::Connections, at).ok()?;
        let is_complete = page.gap("connections").is_none() && !model.is_absent(node, at);
        self.counts
            .clients
            .get(node, model.connections.generation())
            .filter(|_| is_complete)
    }
}
