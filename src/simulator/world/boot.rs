//! Owns how hosts and their brokers start and stop: which members a starting node waits for, why a
//! start fails, and what a broker remembers about its peers when it stops. On Mnesia a member waits
//! for those that stopped after it; on Khepri it waits for a majority.

use super::{By, Event, Kind, Life, MemberSet, PeerView, Power, Progress, Reply, Unit, World};
use std::time::Duration;

/// Duration of a boot that need not wait for peers.
const BOOT: Duration = Duration::from_millis(2500);
/// Duration of a stop.
const STOP: Duration = Duration::from_millis(800);
/// How long a rebooting host takes to stop its services.
const SHUTDOWN: Duration = Duration::from_secs(1);
/// How long a rebooting host is unreachable; shortened.
const DARK: Duration = Duration::from_secs(4);
/// How long a start waits for other members: ten times thirty seconds.
const PATIENCE: Duration = Duration::from_secs(300);
/// Waits shorter than this are not logged.
const FIRST_WAIT: Duration = Duration::from_secs(3);
/// Time until systemd restarts a service (`RestartSec`), shortened.
const RESTART: Duration = Duration::from_secs(4);
/// Time until the replicas on a member that came back have caught up.
const CATCH_UP: Duration = Duration::from_millis(1500);

/// The progress of a boot.
enum Verdict {
    Goes,
    Waits(String),
    Fails(String),
}

impl World {
    /// Reboots a host: it stops its services in order, is unreachable for a while, then boots.
    pub(super) fn reboot(&mut self, at: usize) -> Progress {
        for event in [
            Event::Keepalived(at, Unit::Inactive),
            Event::Haproxy(at, Unit::Inactive),
            Event::ServiceStops(at),
        ] {
            self.happen(&event);
        }
        let dark = self.now + SHUTDOWN;
        self.schedule([
            (dark, Event::HostGone(at)),
            (dark + DARK, Event::HostBoots(at)),
        ]);
        Progress::Ended(Reply::done())
    }

    /// Every simulated service starts with its host.
    pub(super) fn boot_host(&mut self, at: usize) {
        if let Some(host) = self.hosts.get_mut(at) {
            (host.power, host.booted) = (Power::On, Some(self.now));
            host.broker.silent = None;
        }
        self.start_service(at);
        for event in [
            Event::Haproxy(at, Unit::Active),
            Event::Keepalived(at, Unit::Active),
        ] {
            self.happen(&event);
        }
    }

    /// Starts the service of a broker, unless it is up.
    pub(super) fn start_service(&mut self, at: usize) {
        let now = self.now;
        if let Some(host) = self.hosts.get_mut(at)
            && !host.broker.has_runtime()
        {
            host.broker.data.is_there = true;
            host.broker.log.clear();
            host.broker.turn(Life::Booting(now, By::Service), now);
        }
    }

    /// Starts the app in a running Erlang VM.
    pub(super) fn start_app(&mut self, at: usize) {
        let now = self.now;
        if let Some(host) = self.hosts.get_mut(at)
            && host.broker.life == Life::AppStopped
        {
            host.broker.log.clear();
            host.broker.turn(Life::Booting(now, By::Tool), now);
        }
    }

    /// Stops the app, or the whole service.
    pub(super) fn stop(&mut self, at: usize, by: By) {
        let over = self.now + STOP;
        let now = self.now;
        let Some(host) = self.hosts.get_mut(at) else {
            return;
        };
        let broker = &mut host.broker;
        match (broker.life, by) {
            (Life::Off | Life::Failed | Life::Between(_), By::Service) => {
                broker.turn(Life::Off, now);
            }
            (Life::Off | Life::Failed | Life::Between(_) | Life::AppStopped, By::Tool) => {}
            (
                Life::AppStopped | Life::Running | Life::Booting(..) | Life::Stopping(..),
                By::Service,
            )
            | (Life::Running | Life::Booting(..) | Life::Stopping(..), By::Tool) => {
                broker.turn(Life::Stopping(over, by), now);
            }
        }
        self.schedule_placement();
    }

    /// Kills the broker's processes, as in a crash.
    pub(super) fn kill(&mut self, at: usize, then: Life) {
        let now = self.now;
        if let Some(host) = self.hosts.get_mut(at) {
            host.broker.turn(then, now);
        }
        self.schedule_placement();
    }

    /// Advances every start and stop.
    pub(super) fn boot_all(&mut self) {
        for at in self.places() {
            let Some(host) = self.host(at).filter(|host| host.power == Power::On) else {
                continue;
            };
            match host.broker.life {
                Life::Between(again) if again <= self.now => {
                    self.turn(at, Life::Booting(self.now, By::Service));
                }
                Life::Stopping(over, by) if over <= self.now => {
                    let next = match by {
                        By::Service => Life::Off,
                        By::Tool => Life::AppStopped,
                    };
                    self.turn(at, next);
                }
                Life::Booting(since, by) if since + BOOT <= self.now => self.boot(at, by, since),
                Life::Off
                | Life::Failed
                | Life::Between(_)
                | Life::Stopping(..)
                | Life::Booting(..)
                | Life::AppStopped
                | Life::Running => {}
            }
        }
        self.note_who_runs();
    }

    fn turn(&mut self, at: usize, life: Life) {
        let now = self.now;
        if let Some(host) = self.hosts.get_mut(at) {
            host.broker.turn(life, now);
        }
        self.forget_partitions();
        self.schedule_placement();
    }

    fn boot(&mut self, at: usize, by: By, since: Duration) {
        match self.verdict(at) {
            Verdict::Goes => self.booted(at),
            Verdict::Waits(line) => {
                let waited = self.now.saturating_sub(since);
                if waited > PATIENCE {
                    self.failed(at, by, "timeout_waiting_for_tables: BOOT FAILED".to_owned());
                } else if waited > FIRST_WAIT
                    && let Some(host) = self.hosts.get_mut(at)
                {
                    host.broker.logs(line);
                }
            }
            Verdict::Fails(line) => self.failed(at, by, line),
        }
    }

    fn failed(&mut self, at: usize, by: By, line: String) {
        let again = self.now + RESTART;
        let Some(host) = self.hosts.get_mut(at) else {
            return;
        };
        host.broker.logs(line);
        let next = match by {
            By::Tool => Life::AppStopped,
            By::Service => {
                host.broker.restarts += 1;
                Life::Between(again)
            }
        };
        self.turn(at, next);
    }

    /// Completes a boot: the node refreshes its member list and its replicas start to catch up.
    fn booted(&mut self, at: usize) {
        let (now, caught_up) = (self.now, self.now + CATCH_UP);
        let elders = self
            .works()
            .iter()
            .find(|other| *other != at && self.would_meet(at, *other));
        let known = elders
            .and_then(|other| self.host(other))
            .map(|host| host.broker.data.clone());
        let Some(host) = self.hosts.get_mut(at) else {
            return;
        };
        if let Some(known) = known {
            (host.broker.data.known_members, host.broker.data.ram) =
                (known.known_members, known.ram);
        }
        let broker = &mut host.broker;
        broker.data.forced = false;
        broker.drained = false;
        broker.partitions = MemberSet::default();
        broker.caught_up = caught_up;
        broker.log.clear();
        broker.turn(Life::Running, now);
        for queue in &mut self.queues {
            if queue.leader != at {
                queue.empty_mirror(at);
            }
            if queue.kind == Kind::Quorum {
                queue.synced = queue.replicas;
            }
        }
        self.schedule_placement();
    }

    /// Whether two nodes would form a cluster if both were running: they can reach each other and
    /// list each other as members.
    fn would_meet(&self, a: usize, b: usize) -> bool {
        self.are_mates(a, b) && self.reach(a, b)
    }

    fn verdict(&self, at: usize) -> Verdict {
        let Some(host) = self.host(at) else {
            return Verdict::Goes;
        };
        if let Some(trouble) = host.broker.trouble {
            return Verdict::Fails(trouble.line().to_owned());
        }
        let data = &host.broker.data;
        let others = data.known_members.without(MemberSet::only(at));
        if others.is_empty() || data.forced {
            return Verdict::Goes;
        }
        let near: MemberSet = others
            .iter()
            .filter(|other| self.reach(at, *other))
            .collect();
        let works = self.works();
        let disowns = |other: &usize| works.has(*other) && !self.are_mates(at, *other);
        if let Some(other) = near.iter().find(disowns)
            && let Some(other) = self.host(other)
        {
            let (own, other) = (&host.node, &other.node);
            return Verdict::Fails(format!(
                "{{error,{{inconsistent_cluster,\"Node '{own}' thinks it's clustered with node '{other}', but '{other}' disagrees\"}}}}"
            ));
        }
        let comes = |other: &usize| {
            self.host(*other).is_some_and(|host| {
                matches!(host.broker.life, Life::Running | Life::Booting(..))
                    && self.are_mates(at, *other)
            })
        };
        let coming: MemberSet = near.iter().filter(comes).collect();
        let waits = |line: String| Verdict::Waits(self.turned_away(at, others).unwrap_or(line));
        if self.release.is_khepri() {
            let mut up = coming;
            up.add(at);
            return if data.known_members.is_majority(up) {
                Verdict::Goes
            } else {
                waits("Waiting for Khepri leader for 30000 ms, 9 retries left".to_owned())
            };
        }
        let ran = data
            .last_running
            .and(data.known_members)
            .without(MemberSet::only(at));
        let missing = ran.without(coming);
        if missing.is_empty() || !coming.and(works).is_empty() {
            Verdict::Goes
        } else {
            waits(self.waits_for(missing))
        }
    }

    /// The line that a node logs if a peer runs with a different cookie.
    fn turned_away(&self, at: usize, others: MemberSet) -> Option<String> {
        let own = self.host(at)?.cookie;
        let odd = |other: &usize| {
            self.host(*other).is_some_and(|host| {
                host.power == Power::On && host.broker.has_runtime() && host.cookie != own
            })
        };
        let peer = &self.host(others.iter().find(odd)?)?.node;
        Some(format!(
            "** Connection attempt from node '{peer}' rejected. Invalid challenge reply. **"
        ))
    }

    fn waits_for(&self, missing: MemberSet) -> String {
        let names: Vec<String> = missing
            .iter()
            .filter_map(|other| Some(format!("'{}'", self.host(other)?.node)))
            .collect();
        let names = names.join(",");
        format!("Error while waiting for Mnesia tables: {{timeout_waiting_for_tables,[{names}]}}")
    }

    /// Each running member records which others are running; the last record stays on disk when it
    /// stops.
    fn note_who_runs(&mut self) {
        for at in self.works().iter() {
            let seen = self.seen_by(at);
            if let Some(host) = self.hosts.get_mut(at) {
                host.broker.data.last_running = seen;
            }
        }
    }

    /// A member forgets a partition once none of the nodes it was cut off from is running.
    fn forget_partitions(&mut self) {
        let works = self.works();
        for host in &mut self.hosts {
            if host.broker.partitions.and(works).is_empty() {
                host.broker.partitions = MemberSet::default();
            }
        }
    }

    /// Reconnects all pairs that were cut off; on Mnesia each remembers the partition.
    pub(super) fn heal(&mut self) {
        let pairs = std::mem::take(&mut self.cuts);
        for (a, b) in pairs {
            for (one, other) in [(a, b), (b, a)] {
                let meets = self.sees(one, other) == Some(PeerView::Running);
                if let Some(host) = self.hosts.get_mut(one)
                    && meets
                    && !self.release.is_khepri()
                {
                    host.broker.partitions.add(other);
                }
            }
        }
        self.schedule_placement();
    }
}
