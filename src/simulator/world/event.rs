//! Owns the events of the simulated cluster: faults and their ends, as scheduled by a scenario.

use super::{
    Air, Balancer, By, CheckScript, Client, Data, Host, Life, Power, StartTrouble, Unit, World,
};
use std::time::Duration;

/// An event. Members and hosts are counted from 0.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The app of a broker is stopped.
    AppStops(usize),
    /// The service of a broker is stopped.
    ServiceStops(usize),
    /// The service of a broker is started.
    ServiceStarts(usize),
    /// A broker crashes, and systemd does not restart it.
    BrokerDies(usize),
    /// A broker hangs: it keeps its ports open but does not answer.
    BrokerHangs(usize),
    /// A host goes down, with everything on it.
    HostGone(usize),
    /// A host that was down boots, and its services start.
    HostBoots(usize),
    /// A host is cut off from the network; everything on it keeps running.
    HostAway(usize),
    /// A host that was cut off is reachable again.
    HostBack(usize),
    /// A host goes down and loses its disk with all broker data.
    HostLost(usize),
    /// A broker uses this many bytes of memory.
    Memory(usize, u64),
    /// A broker has this many bytes of free disk space.
    DiskFree(usize, u64),
    /// Sets or clears the fault that makes a broker fail to start.
    Trouble(usize, Option<StartTrouble>),
    /// A broker gets a file of definitions to import when it starts.
    Imports(usize, String),
    /// The Erlang cookie of a host changes.
    Cookie(usize, u8),
    /// This many clients are connected to a broker directly.
    Bypass(usize, usize),
    /// Two brokers can no longer reach each other.
    Cut(usize, usize),
    /// All brokers can reach each other again.
    Healed,
    /// A host's HAProxy changes to this state.
    Haproxy(usize, Unit),
    /// A drill on a host ends.
    DrillEnds(usize),
    /// A host's HAProxy freezes.
    HaproxyHangs(usize),
    /// A frozen HAProxy resumes.
    HaproxyGoesOn(usize),
    /// A host's keepalived changes to this state.
    Keepalived(usize, Unit),
    /// Sets the state and weight of the check script on every keepalived.
    Scripts(CheckScript, i32),
    /// Sets whether keepalived instances receive each other's advertisements.
    Air(Air),
    /// A member's replica of the quorum queue with this number crashes on a damaged file.
    ReplicaDamaged(usize, usize),
}

impl World {
    /// Applies `event` now.
    pub fn happen(&mut self, event: &Event) {
        let now = self.now;
        match *event {
            Event::AppStops(at) => self.stop(at, By::Tool),
            Event::ServiceStops(at) => self.stop(at, By::Service),
            Event::ServiceStarts(at) => self.start_service(at),
            Event::BrokerDies(at) => self.kill(at, Life::Failed),
            Event::BrokerHangs(at) => self.with(at, |host| {
                host.broker.hangs = true;
                host.broker.silent = Some(now);
            }),
            Event::HostGone(at) => {
                let ran = self.works().has(at);
                self.kill(at, Life::Off);
                self.with(at, |host| {
                    host.power = Power::Gone;
                    host.broker.silent = ran.then_some(now);
                });
            }
            Event::HostBoots(at) => self.boot_host(at),
            Event::HostAway(at) => self.cut_off(at, Power::Gone, Some(now)),
            Event::HostBack(at) => self.cut_off(at, Power::On, None),
            Event::DrillEnds(at) => self.end_drill(at),
            Event::HaproxyHangs(at) => self.with_haproxy(at, |it| it.hangs = true),
            Event::HaproxyGoesOn(at) => self.with_haproxy(at, |it| it.hangs = false),
            Event::HostLost(at) => {
                self.happen(&Event::HostGone(at));
                self.kins += 1;
                let kin = self.kins;
                self.with(at, |host| {
                    host.broker.data = Data {
                        is_there: false,
                        ..Data::blank(at, kin)
                    };
                });
            }
            Event::Memory(at, bytes) => self.with(at, |host| host.broker.memory = bytes),
            Event::DiskFree(at, bytes) => self.with(at, |host| host.broker.disk_free = bytes),
            Event::Trouble(at, trouble) => self.with(at, |host| host.broker.trouble = trouble),
            Event::Imports(at, ref json) => {
                self.with(at, |host| host.broker.definitions = Some(json.clone()));
            }
            Event::Cookie(at, cookie) => self.with(at, |host| host.cookie = cookie),
            Event::Bypass(on, count) => self.bypass(on, count),
            Event::Cut(a, b) => {
                self.cuts.insert((a.min(b), a.max(b)));
            }
            Event::ReplicaDamaged(at, number) => self.damage_replica(at, number),
            Event::Healed => self.heal(),
            Event::Haproxy(at, unit) => self.turn_haproxy(at, unit),
            Event::Keepalived(at, unit) => self.with(at, |host| {
                host.keepalived.iter_mut().for_each(|it| it.turn(unit));
            }),
            Event::Scripts(script, weight) => self.turn_scripts(script, weight),
            Event::Air(air) => self.air = air,
        }
        self.schedule_placement();
    }

    fn bypass(&mut self, on: usize, count: usize) {
        let clients = self.clients.iter_mut().take(count);
        clients.for_each(|client| *client = Client::Direct { on });
    }

    fn with(&mut self, at: usize, change: impl FnOnce(&mut Host)) {
        if let Some(host) = self.hosts.get_mut(at) {
            change(host);
        }
    }

    fn with_haproxy(&mut self, at: usize, change: impl FnMut(&mut Balancer)) {
        self.with(at, |host| host.balancer.iter_mut().for_each(change));
    }

    /// Sets whether a host can be reached; everything on it keeps running.
    fn cut_off(&mut self, at: usize, power: Power, silent: Option<Duration>) {
        self.with(at, |host| {
            (host.power, host.broker.silent) = (power, silent);
        });
    }

    fn turn_scripts(&mut self, script: CheckScript, weight: i32) {
        let hosts = self.hosts.iter_mut();
        for each in hosts.filter_map(|host| host.keepalived.as_mut()) {
            each.script = script;
            each.weigh(weight);
        }
    }

    fn turn_haproxy(&mut self, at: usize, unit: Unit) {
        let now = self.now;
        self.with(at, |host| {
            if let Some(balancer) = &mut host.balancer {
                balancer.turn(unit, now);
            }
        });
    }

    /// Jumps over a time in which nothing happens, before the console opens.
    pub(crate) fn skip_quiet_time(&mut self, time: Duration) {
        self.now += time;
        self.unserved = Duration::ZERO;
    }

    /// Advances the time before the console opens.
    pub fn pass(&mut self, time: Duration) {
        self.step(self.now + time);
    }
}
