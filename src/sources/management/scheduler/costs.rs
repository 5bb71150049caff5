//! What requests have lately cost, and the patience, deadlines and pauses that follow from it. Used by
//! the scheduler.

use rmqtop_model::HostName;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// No measurement extends a deadline beyond this.
pub(super) const LONGEST: Duration = Duration::from_secs(120);
/// The paths that a node answers by itself and with no effort: their time shows how slow it is.
const LOCAL: [&str; 3] = ["whoami", "cluster-name", "version"];
/// The lists whose cost grows with the cluster.
const LISTS: [&str; 7] = [
    "queues",
    "connections",
    "channels",
    "consumers",
    "exchanges",
    "bindings",
    "definitions",
];
/// A query that involves all members may take this many times as long as a local one.
const FAN_OUT: u32 = 8;
/// How many times its usual length a wait may become on a slow cluster.
const MOST_STRETCH: u32 = 8;
/// How long a slow local answer counts.
const LATENCY_MEMORY: Duration = Duration::from_secs(60);
/// How long the cost of a list counts; the longest lists are read only every few minutes.
const COST_MEMORY: Duration = Duration::from_mins(30);
/// A part of a list is heavy once it has taken this long.
const HEAVY: Duration = Duration::from_secs(1);
/// After a list that took this long, the other members are asked first.
const OVERLOADED: Duration = Duration::from_secs(10);
const OVERLOAD_MEMORY: Duration = Duration::from_secs(600);
/// The longest pause after a timeout.
const LONGEST_REST: Duration = Duration::from_secs(30);

/// How long something took, and when it ended.
#[derive(Debug, Clone, Copy)]
struct Timing {
    took: Duration,
    at: Instant,
}

impl Timing {
    fn new(took: Duration) -> Self {
        let at = Instant::now();
        Self { took, at }
    }
}

#[derive(Debug)]
pub(crate) struct Costs {
    /// The patience with a prompt cluster.
    pub(crate) usual_patience: Duration,
    /// Whether even one virtual host may have very many queues.
    pub(crate) has_many_queues: bool,
    /// The recent local answers of all nodes: each waits for the slowest.
    latencies: Vec<Timing>,
    /// By path: the last attempt at each list.
    lists: BTreeMap<String, Timing>,
    /// By host: its last list that took very long.
    slow_lists: BTreeMap<HostName, Timing>,
    answered_at: BTreeMap<HostName, Instant>,
    /// Until when a node gets no heavy request. It goes on working at one that was given up.
    rests_until: BTreeMap<HostName, Instant>,
}

/// What a list covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Extent {
    Cluster,
    /// One virtual host, or the names that match a pattern.
    Part,
}

/// `None` if `path` is no long list.
fn extent(path: &str) -> Option<Extent> {
    let route: Vec<&str> = path.split('?').next()?.split('/').collect();
    match route.as_slice() {
        ["connections" | "channels", _name] => None,
        // The broker lists those of all virtual hosts, and then filters them.
        ["vhosts", _, "channels"] => Some(Extent::Cluster),
        ["queues"] if path.contains("&name=") => Some(Extent::Part),
        [list] if LISTS.contains(list) => Some(Extent::Cluster),
        [list, _vhost] if LISTS.contains(list) => Some(Extent::Part),
        _ => None,
    }
}

/// Whether a silent member can hold up the answer.
pub(super) fn needs_peers(path: &str) -> bool {
    !LOCAL.contains(&path) && !path.starts_with("definitions")
}

impl Costs {
    pub(super) fn new(usual_patience: Duration) -> Self {
        Self {
            usual_patience,
            has_many_queues: false,
            latencies: Vec::new(),
            lists: BTreeMap::new(),
            slow_lists: BTreeMap::new(),
            answered_at: BTreeMap::new(),
            rests_until: BTreeMap::new(),
        }
    }

    pub(crate) fn note_answer(&mut self, host: &HostName, path: &str, took: Duration) {
        self.answered_at.insert(host.clone(), Instant::now());
        if LOCAL.contains(&path) {
            self.latencies
                .retain(|older| older.took > took && older.at.elapsed() < LATENCY_MEMORY);
            self.latencies.push(Timing::new(took));
        }
        self.note_list(host, path, took);
    }

    pub(super) fn note_timeout(&mut self, host: &HostName, path: &str, took: Duration) {
        self.note_list(host, path, took);
        if extent(path).is_some() {
            let until = Instant::now() + took.min(LONGEST_REST);
            self.rests_until.insert(host.clone(), until);
        }
    }

    fn note_list(&mut self, host: &HostName, path: &str, took: Duration) {
        if extent(path).is_some() {
            self.lists.retain(|_, last| last.at.elapsed() < COST_MEMORY);
            self.lists.insert(path.to_owned(), Timing::new(took));
            if took >= OVERLOADED {
                self.slow_lists.insert(host.clone(), Timing::new(took));
            }
        }
    }

    /// How long a list lately took on `host`, if that was very long.
    pub(crate) fn overload(&self, host: &HostName) -> Option<Duration> {
        let last = self.slow_lists.get(host)?;
        (last.at.elapsed() < OVERLOAD_MEMORY).then_some(last.took)
    }

    fn last_cost(&self, path: &str) -> Duration {
        self.lists
            .get(path)
            .map_or(Duration::ZERO, |last| last.took)
    }

    pub(super) fn is_heavy(&self, path: &str) -> bool {
        extent(path).is_some_and(|extent| {
            extent == Extent::Cluster || self.has_many_queues || self.last_cost(path) >= HEAVY
        })
    }

    /// How long a small request may take before it is late.
    pub(super) fn patience(&self) -> Duration {
        let mut slowest_first = self.latencies.iter();
        let slowest = slowest_first.find(|sample| sample.at.elapsed() < LATENCY_MEMORY);
        let needed = slowest.map_or(Duration::ZERO, |sample| sample.took * FAN_OUT);
        needed.clamp(self.usual_patience, self.longest_patience())
    }

    pub(super) fn longest_patience(&self) -> Duration {
        self.usual_patience * MOST_STRETCH
    }

    /// What takes `usual` on a prompt cluster may take this long now.
    pub(crate) fn stretch(&self, usual: Duration) -> Duration {
        usual.mul_f64(self.patience().div_duration_f64(self.usual_patience))
    }

    pub(super) fn deadline(&self, host: &HostName, path: &str, usual: Duration) -> Duration {
        if LOCAL.contains(&path) {
            return usual;
        }
        // Giving up a node that answers other requests would only waste the work that it has done.
        let least = if self.has_answered_within(host, usual) {
            usual * 3
        } else {
            usual
        };
        let needed = self.stretch(usual).max(self.last_cost(path) * 3).max(least);
        needed.min(LONGEST).max(usual)
    }

    /// How long a heavy request to `host` must still wait.
    pub(super) fn rest(&self, host: &HostName) -> Duration {
        let until = self.rests_until.get(host);
        until.map_or(Duration::ZERO, |until| until.duration_since(Instant::now()))
    }

    pub(crate) fn has_answered_within(&self, host: &HostName, span: Duration) -> bool {
        self.answered_at
            .get(host)
            .is_some_and(|at| at.elapsed() < span)
    }
}

#[cfg(test)]
mod tests {
    use super::{Costs, OVERLOAD_MEMORY};
    use rmqtop_model::HostName;
    use std::time::Duration;

    #[tokio::test(start_paused = true)]
    async fn only_a_very_slow_list_counts_against_its_member_and_only_for_a_while() {
        let [slow, prompt] = ["mq1", "mq2"].map(|name| HostName::parse(name).unwrap());
        let (mut costs, long) = (Costs::new(Duration::from_secs(2)), Duration::from_secs(22));
        costs.note_answer(&slow, "queues", long);
        costs.note_answer(&prompt, "queues", Duration::from_secs(3));
        costs.note_answer(&prompt, "overview", long);
        assert_eq!(costs.overload(&slow), Some(long));
        assert_eq!(costs.overload(&prompt), None);
        tokio::time::advance(OVERLOAD_MEMORY).await;
        assert_eq!(costs.overload(&slow), None);
    }
}
