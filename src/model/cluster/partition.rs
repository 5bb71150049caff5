//! Owns the sides of a partition: who is cut off from whom and, if the brokers report it (Mnesia),
//! which members would have to restart to end it.

use crate::collections::IntoTree;
use crate::inventory::Access;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::NodeName;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The state of a running member on either side of a partition.
pub const PARTITIONED: &str = "partitioned";

impl Model {
    /// Each member that reports a partition, with the member it was cut off from. They notice it as
    /// soon as they reach each other again, and remember it until all of one side have stopped
    /// (`rabbit_node_monitor`, `handle_dead_rabbit`).
    pub fn partitions(&self, now: Moment) -> BTreeSet<(NodeName, NodeName)> {
        let rows = self
            .member_views(now)
            .flat_map(|(_, report)| &report.nodes)
            .flat_map(|row| row.partitions.iter().map(|other| (&row.name, other)));
        rows.map(|(one, other)| (one.clone(), other.clone()))
            .into_set()
    }

    /// Pairs in which the first member reports the second as not running, while the second answers and
    /// says that it is. A member that does not answer is skipped: it may be dead, and its peers notice
    /// that at different times.
    pub fn denials(&self, now: Moment) -> BTreeSet<(NodeName, NodeName)> {
        let mut pairs = BTreeSet::new();
        for name in self.members() {
            if !self.is_disputed(&name, now) || !self.says_of_itself(&name, now) {
                continue;
            }
            for (host, report) in self.views_on(&name, now) {
                let by = self
                    .inventory
                    .host(host)
                    .and_then(|host| host.node.as_ref());
                let denied = report.node(&name).and_then(|row| row.running) == Some(false);
                if let Some(by) = by.filter(|by| denied && **by != name) {
                    pairs.insert((by.clone(), name.clone()));
                }
            }
        }
        pairs
    }

    fn says_of_itself(&self, name: &NodeName, now: Moment) -> bool {
        let own = self
            .inventory
            .host_of(name)
            .and_then(|host| self.broker(&host.name, now));
        let row = own.and_then(|report| report.node(name));
        row.and_then(|row| row.running) == Some(true)
    }

    /// The members on either side of a partition that is reported, or that has lasted; empty without
    /// one. Each side counts only itself.
    pub fn partitioned(&self, now: Moment) -> BTreeSet<NodeName> {
        let denials = self.denials(now).into_iter();
        let lasting = denials.filter(|(_, name)| self.is_settled(name, now));
        let pairs = lasting.chain(self.partitions(now));
        pairs.flat_map(|(one, other)| [one, other]).into_set()
    }

    /// The members that keep their data if `trusted` keeps its own, and those that must then
    /// restart.
    pub fn sides(&self, trusted: &NodeName, now: Moment) -> (Vec<NodeName>, Vec<NodeName>) {
        let pairs = self.partitions(now);
        let apart = |one: &NodeName, other: &NodeName| {
            pairs.contains(&(one.clone(), other.clone()))
                || pairs.contains(&(other.clone(), one.clone()))
        };
        let (mut kept, mut others) = (vec![trusted.clone()], Vec::new());
        let members = self.members().into_iter();
        let members = members.filter(|it| self.is_member(it, now) != Some(false));
        for member in members.filter(|it| it != trusted) {
            let is_apart = kept.iter().any(|it| apart(it, &member));
            if is_apart { &mut others } else { &mut kept }.push(member);
        }
        (kept, others)
    }

    /// A member of the side whose data is best kept: the largest side, or on a tie the one with the most
    /// clients. A member whose host can be reached by commands is preferred. `None` without a partition.
    pub fn best_side(&self, now: Moment) -> Option<NodeName> {
        let torn: BTreeSet<NodeName> = self
            .partitions(now)
            .into_iter()
            .map(|(one, _)| one)
            .into_set();
        torn.into_iter().min_by_key(|member| {
            let (kept, others) = self.sides(member, now);
            let clients = kept.iter().filter_map(|it| self.connections_of(it, now));
            let host = self.inventory.host_of(member);
            let is_reached = host.is_some_and(|host| host.access != Access::None);
            (others.len(), Reverse(clients.sum::<u64>()), !is_reached)
        })
    }
}
