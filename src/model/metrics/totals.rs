//! Owns the metrics of the whole cluster: from a source that counts all of it, or summed over its
//! members. A missing part makes the sum unknown, never smaller.

use crate::cluster::broker::{MessageTotals, ViewScope};
use crate::cluster::node::{NodeState, NodeView};
use crate::model::{Model, freshness_limit};
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::queues::row::QueueRow;
use crate::readings::list::Tally;
use crate::readings::source::SourceKind;
use std::fmt::Display;
use std::time::Duration;

/// A member sends its first statistics five seconds after its start.
const SETTLED: Duration = Duration::from_secs(20);

/// The client connections of each member that takes clients, or of each such load balancer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shares<Name = NodeName>(Vec<(Name, u64)>);

impl<Name: PartialEq + Display> Shares<Name> {
    /// The total number of connections.
    pub fn total(&self) -> u64 {
        self.0.iter().map(|(_, count)| count).sum()
    }

    /// The count for one member.
    pub fn of(&self, node: &Name) -> u64 {
        let mut all = self.0.iter();
        all.find(|(name, _)| name == node)
            .map_or(0, |(_, count)| *count)
    }

    fn fair(&self) -> u64 {
        self.total().div_ceil(self.0.len().max(1) as u64)
    }

    /// Members that exceed their share by more than a quarter and more than two, each with its excess.
    pub fn crowded(&self) -> Vec<(&Name, u64)> {
        let fair = self.fair();
        let is_crowded = |(_, count): &&(Name, u64)| *count > fair + (fair / 4).max(2);
        let crowded = self.0.iter().filter(is_crowded);
        crowded.map(|(name, count)| (name, count - fair)).collect()
    }

    /// Members with less than half their share.
    pub fn lonely(&self) -> Vec<&Name> {
        let fair = self.fair();
        let lonely = self.0.iter().filter(|(_, count)| count * 2 < fair);
        lonely.map(|(name, _)| name).collect()
    }

    /// The member with the most connections, and by how many percent it exceeds an even share.
    pub fn skew(&self) -> Option<(&Name, u64)> {
        let (name, most) = self.0.iter().max_by_key(|(_, count)| *count)?;
        let members = self.0.len() as u64;
        let percent = (most * members * 100).checked_div(self.total())?;
        Some((name, percent.saturating_sub(100)))
    }

    /// `13 on rabbit@a, 12 on rabbit@b`.
    pub fn words(&self) -> String {
        let words = self
            .0
            .iter()
            .map(|(name, count)| format!("{count} on {name}"));
        words.collect::<Vec<_>>().join(", ")
    }
}

impl Model {
    /// Message counts, rates and numbers of objects, if current.
    pub fn current_totals(&self, now: Moment) -> Option<&MessageTotals> {
        self.totals
            .current(now, freshness_limit(SourceKind::Totals))
    }

    /// The members that run, but have long been without statistics. The broker's totals and its lists of
    /// clients lack their share.
    pub fn uncounted_members(&self, now: Moment) -> Vec<&NodeName> {
        let is_listed = |name| {
            let mut views = self
                .views(now)
                .filter(|(_, it)| it.scope == ViewScope::Cluster);
            views.any(|(_, it)| it.node(name).is_some_and(|row| row.running == Some(true)))
        };
        let bare = self.without_statistics.iter();
        let bare = bare.filter(|(name, since)| now.since(**since) > SETTLED && is_listed(*name));
        let bare = bare.filter(|_| !self.keeps_no_statistics(now));
        bare.map(|(name, _)| name).collect()
    }

    /// Whether the broker's totals cover the cluster. In a partition each side counts only itself, and a
    /// user who does not monitor gets the totals of its own virtual hosts.
    fn counts_all(&self, now: Moment) -> bool {
        self.sees_members()
            && self.partitioned(now).is_empty()
            && self.uncounted_members(now).is_empty()
    }

    /// The figures of the whole cluster; nothing is known while they lack a member that runs.
    pub fn figures(&self, now: Moment) -> MessageTotals {
        if self.counts_all(now) {
            self.figures_of_one_side(now)
        } else {
            MessageTotals::default()
        }
    }

    /// Like `current_totals`, but if the broker keeps no statistics, uses the queues' own message
    /// counts. Unknown values are missing.
    pub fn figures_of_one_side(&self, now: Moment) -> MessageTotals {
        let mut totals = self.current_totals(now).cloned().unwrap_or_default();
        if totals.messages.is_none()
            && !self.counts_apart
            && let Ok(page) = self.own_queues(now)
        {
            let sum = |count: fn(&QueueRow) -> Option<u64>| {
                page.rows.iter().map(count).collect::<Tally>().whole()
            };
            totals.messages = sum(|row| row.figures().messages);
            totals.ready = sum(|row| row.figures().ready);
            totals.unacknowledged = sum(|row| row.figures().unacknowledged);
        }
        totals
    }

    /// The messages that wait for a consumer. The broker's `total` also counts all that streams keep, which only a list with
    /// figures can tell apart.
    pub fn waiting_messages(&self, total: Option<u64>) -> Option<u64> {
        let Some(page) = self.queues.last().filter(|_| self.separates_streams()) else {
            return total;
        };
        let queues = page.rows.iter().filter(|row| !row.is_stream());
        total.map(|_| queues.filter_map(|row| row.figures().ready).sum())
    }

    pub fn separates_streams(&self) -> bool {
        !self.counts_apart
            && self.has_streams()
            && self
                .queues
                .last()
                .is_some_and(|page| !page.may_hide() || !self.sees_members())
    }

    /// Whether the broker is configured to keep no statistics.
    pub fn keeps_no_statistics(&self, now: Moment) -> bool {
        let totals = self.current_totals(now);
        totals.and_then(|totals| totals.stats_disabled) == Some(true)
    }

    /// The number of queues in the cluster, including those hidden from the user.
    pub fn queue_count(&self, now: Moment) -> Option<u64> {
        let mut views = self.member_views(now);
        let counted = views.find_map(|(_, report)| report.objects.queues);
        let counted = counted.or_else(|| self.current_totals(now)?.objects.queues)?;
        // Mnesia does not count queues that are down, but lists them.
        let listed = self
            .queues
            .current(now, freshness_limit(SourceKind::Queues));
        let listed = listed.filter(|_| !self.queues_are_well);
        Some(counted.max(listed.and_then(|page| page.total).unwrap_or(0)))
    }

    /// Client connections to the cluster, from the statistics, or summed over the members' own
    /// counts if the statistics lack some members.
    pub fn connection_count(&self, now: Moment) -> Option<u64> {
        // Not through `figures`, which may add up all queues.
        let counted = self.current_totals(now).filter(|_| self.counts_all(now));
        let counted = counted.and_then(|totals| totals.objects.connections);
        counted.or_else(|| {
            let members = self.sees_members().then(|| self.members())?;
            let own = members
                .iter()
                .filter(|name| self.is_member(name, now) != Some(false))
                .map(|name| self.connections_of(name, now));
            own.collect::<Tally>().whole()
        })
    }

    /// How the clients are spread over the members that take them; `None` if one reports no count.
    pub fn shares(&self, now: Moment) -> Option<Shares> {
        let serves = |view: &NodeView<'_>| {
            view.state == NodeState::Running
                && view.draining != Some(true)
                && view.member != Some(false)
        };
        let nodes = self.nodes(now).into_iter().filter(serves);
        let counts = nodes.map(|view| {
            let count = self.connections_of(&view.name, now)?;
            Some((view.name, count))
        });
        counts.collect::<Option<Vec<_>>>().map(Shares)
    }

    /// How the clients are spread over the load balancers that should share them: those with a VIP, or
    /// all if there is no VIP. `None` if one reports no count.
    pub fn balancer_shares(&self, now: Moment) -> Option<Shares<HostName>> {
        let all = self.inventory.balancers().map(|(host, _)| host);
        let has_no_vip = self.inventory.vips.is_empty();
        let serving = all.filter(|host| has_no_vip || self.holds_a_vip(&host.name, now));
        let counts = serving.map(|host| {
            let report = self.balancer(&host.name, now)?;
            Some((host.name.clone(), self.sessions_on(host, report)))
        });
        counts.collect::<Option<Vec<_>>>().map(Shares)
    }

    /// Client connections to `node`, by its own count; none if its app is not running.
    pub fn connections_of(&self, node: &NodeName, now: Moment) -> Option<u64> {
        if matches!(
            self.node(node, now).state,
            NodeState::AppStopped | NodeState::Down
        ) {
            return Some(0);
        }
        let host = self.inventory.host_of(node)?;
        self.broker(&host.name, now)?.objects.connections
    }
}
