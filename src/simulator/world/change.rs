//! Owns the effect of each change on the simulated cluster, and the reply: one arm per command.
//! `ctl` does the same for `rabbitmqctl`.

use super::{By, Event, Kind, Life, Power, Unit, World, look};
use rmqtop_commands::{
    ApiCall, Change, CookieVerb, DrillFault, DrillVerb, QueuesVerb, ServiceVerb, UpgradeVerb,
};
use rmqtop_model::{NodeName, PolicyRule, ServiceName};
use std::time::Duration;

/// The minimum run time of a RabbitMQ CLI tool, which starts its own Erlang VM.
pub(super) const TOOL: Duration = Duration::from_millis(300);
/// Time until the processes of a hanging service are killed; shortened.
const KILLED_AFTER: Duration = Duration::from_secs(2);

/// The result of a command.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Reply {
    /// Exit status.
    pub code: i32,
    /// Standard output.
    pub stdout: String,
    /// Standard error.
    pub stderr: String,
}

impl Reply {
    /// Success without output.
    pub fn done() -> Self {
        Self::default()
    }

    /// Success with this output.
    pub fn says(stdout: impl Into<String>) -> Self {
        Self {
            stdout: stdout.into(),
            ..Self::default()
        }
    }

    /// Failure.
    pub fn fails(code: i32, words: impl Into<String>) -> Self {
        Self {
            code,
            stdout: String::new(),
            stderr: words.into(),
        }
    }
}

/// What a command waits for before it ends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Awaited {
    /// Waits for this time, then ends with this reply.
    Time(Duration, Reply),
    /// Waits until a broker is running or its start has failed.
    Start(usize, By),
    /// Waits for a broker to stop.
    Stop(usize, By),
    /// Waits for a killed service to exit.
    Kill(usize, Duration),
    /// Waits forever: the command hangs.
    Nothing,
}

/// The progress of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Progress {
    /// It has ended.
    Ended(Reply),
    /// It is waiting.
    Waits(Awaited),
}

impl World {
    /// Starts `change` on host `on`.
    pub fn begin(&mut self, on: usize, change: &Change) -> Progress {
        match change {
            Change::Ctl { node, verb, .. } => self.at_node(node, |world, at| world.ctl(at, verb)),
            Change::Upgrade { node, verb, .. } => {
                self.at_node(node, |world, at| world.maintain(at, *verb))
            }
            Change::Queues { node, verb, .. } => {
                self.at_node(node, |world, at| world.manage_queues(at, verb))
            }
            Change::Service { name, verb } => self.service(on, name, *verb),
            Change::Reboot => self.reboot(on),
            Change::Release(change) => self.change_release(on, change),
            Change::Api { call, .. } => self.call(call),
            Change::Messages { call, .. } => self.handle(call),
            Change::Haproxy(set) => self.set_server(on, set),
            Change::ShutSessions(shut) => self.shut_sessions(on, shut),
            Change::File { path, stamp, verb } => {
                let file = self.hosts.get_mut(on).and_then(|host| host.file(path));
                let changed = file.map_or(Ok(()), |file| file.change(stamp, verb));
                let refused = |words: String| Reply::fails(70, words);
                Progress::Ended(changed.map_or_else(refused, |()| Reply::done()))
            }
            Change::Cookie { verb } => self.cookie(on, verb),
            Change::Drill { verb } => self.drill(on, verb),
            Change::EnableApi { .. }
            | Change::MakeUser { .. }
            | Change::Install { .. }
            | Change::Firewall { .. } => self.ends_with(Reply::done()),
            Change::ForceStandalone { node, .. } => self.at_node(node, Self::stand_alone),
            Change::CopyData { dir, stamp, .. } => self.copy_data(on, dir, stamp),
            Change::SetAside { dir, stamp, .. } => self.set_aside(on, dir, stamp),
        }
    }

    /// The reply of a waiting command; `None` until it has ended.
    pub fn ended(&mut self, awaited: &Awaited) -> Option<Reply> {
        match awaited {
            Awaited::Time(at, reply) => (*at <= self.now).then(|| reply.clone()),
            Awaited::Start(at, by) => self.start_ended(*at, *by),
            Awaited::Stop(at, by) => {
                let life = self.host(*at)?.broker.life;
                let over = match by {
                    By::Service => !self.host(*at)?.broker.has_runtime(),
                    By::Tool => life == Life::AppStopped,
                };
                over.then(Reply::done)
            }
            Awaited::Kill(at, due) => {
                if *due <= self.now && self.host(*at)?.broker.has_runtime() {
                    self.kill(*at, Life::Failed);
                }
                (!self.host(*at)?.broker.has_runtime()).then(Reply::done)
            }
            Awaited::Nothing => None,
        }
    }

    fn start_ended(&self, at: usize, by: By) -> Option<Reply> {
        let broker = &self.host(at)?.broker;
        let log = || broker.log.last().cloned().unwrap_or_default();
        match (broker.life, by) {
            (Life::Running, _) | (Life::AppStopped, By::Service) => Some(Reply::done()),
            (Life::AppStopped, By::Tool) => Some(Reply::fails(69, format!("Error:\n{}\n", log()))),
            (Life::Failed | Life::Off | Life::Between(_), By::Service) => {
                let words = "Job for rabbitmq-server.service failed because the control process \
                             exited with error code.\n";
                Some(Reply::fails(1, words))
            }
            (Life::Failed | Life::Off | Life::Between(_), By::Tool) => Some(self.no_node(at)),
            (Life::Booting(..) | Life::Stopping(..), _) => None,
        }
    }

    /// Ends with this reply after the usual run time of a CLI tool.
    pub(super) fn ends_with(&self, reply: Reply) -> Progress {
        Progress::Waits(Awaited::Time(self.now + TOOL, reply))
    }

    /// The error of a CLI tool that cannot reach the node.
    pub(super) fn no_node(&self, at: usize) -> Reply {
        let node = self
            .host(at)
            .map_or_else(String::new, |host| host.node.to_string());
        let words = format!(
            "Error: unable to perform an operation on node '{node}'. Please see diagnostics information and suggestions below.\n"
        );
        Reply::fails(69, words)
    }

    fn at_node(
        &mut self,
        node: &NodeName,
        then: impl FnOnce(&mut Self, usize) -> Progress,
    ) -> Progress {
        match self.place_of(node) {
            Some(at) if self.host(at).is_some_and(|host| host.broker.hangs) => {
                Progress::Waits(Awaited::Nothing)
            }
            Some(at) => then(self, at),
            None => Progress::Ended(Reply::fails(68, format!("unknown host of {node}\n"))),
        }
    }

    fn maintain(&mut self, at: usize, verb: UpgradeVerb) -> Progress {
        if !self.host(at).is_some_and(|host| host.broker.works()) {
            return self.ends_with(self.no_node(at));
        }
        if let Some(host) = self.hosts.get_mut(at) {
            host.broker.drained = verb == UpgradeVerb::Drain;
        }
        // Leaders of replicated queues move away; single copies stay.
        let up = self.leading();
        let quorum = self
            .queues
            .iter_mut()
            .filter(|queue| queue.kind == Kind::Quorum);
        quorum.for_each(|queue| queue.lead(up));
        self.ends_with(Reply::done())
    }

    fn manage_queues(&mut self, at: usize, verb: &QueuesVerb) -> Progress {
        if !self.host(at).is_some_and(|host| host.broker.works()) {
            return self.ends_with(self.no_node(at));
        }
        let members = self.seen_by(at);
        let place = |node: &NodeName| self.hosts.iter().position(|host| host.node == *node);
        let target = match verb {
            QueuesVerb::Grow { onto: node }
            | QueuesVerb::GrowEven { onto: node }
            | QueuesVerb::Shrink { off: node } => place(node),
            QueuesVerb::Rebalance | QueuesVerb::RebalanceQuorum => None,
        };
        let order: Vec<usize> = members.iter().collect();
        let quorum = self
            .queues
            .iter_mut()
            .filter(|queue| queue.kind == Kind::Quorum);
        for (number, queue) in quorum.enumerate() {
            match (verb, target) {
                (QueuesVerb::GrowEven { .. }, _) if queue.replicas.len() % 2 == 1 => {}
                (QueuesVerb::Grow { .. } | QueuesVerb::GrowEven { .. }, Some(onto))
                    if members.has(onto) =>
                {
                    queue.replicas.add(onto);
                }
                (QueuesVerb::Shrink { .. }, Some(off)) if queue.replicas.len() > 1 => {
                    queue.replicas.remove(off);
                    queue.damaged.remove(off);
                    queue.lead(members.and(queue.replicas));
                }
                (QueuesVerb::Rebalance | QueuesVerb::RebalanceQuorum, _) => {
                    let next = order.get(number % order.len().max(1)).copied();
                    queue.leader = next
                        .filter(|at| queue.replicas.has(*at))
                        .unwrap_or(queue.leader);
                }
                (_, _) => {}
            }
            queue.synced = queue.replicas;
        }
        self.schedule_placement();
        self.ends_with(Reply::done())
    }

    fn service(&mut self, on: usize, name: &ServiceName, verb: ServiceVerb) -> Progress {
        let now = self.now;
        let Some(host) = self
            .hosts
            .get_mut(on)
            .filter(|host| host.power == Power::On)
        else {
            return Progress::Waits(Awaited::Nothing);
        };
        let unit = match verb {
            ServiceVerb::Stop | ServiceVerb::Kill | ServiceVerb::ResetFailed => Unit::Inactive,
            ServiceVerb::Start
            | ServiceVerb::StartAnew
            | ServiceVerb::StartNoBlock
            | ServiceVerb::Restart
            | ServiceVerb::RestartByForce
            | ServiceVerb::Reload
            | ServiceVerb::ReloadProcess => Unit::Active,
            // Every simulated service starts with its host.
            ServiceVerb::Enable => return self.ends_with(Reply::done()),
        };
        let is_renewed = matches!(
            verb,
            ServiceVerb::Restart
                | ServiceVerb::RestartByForce
                | ServiceVerb::Reload
                | ServiceVerb::ReloadProcess
        );
        if *name == host.services.haproxy
            && let Some(balancer) = &mut host.balancer
        {
            if is_renewed {
                balancer.turn(Unit::Inactive, now);
            }
            let starts = balancer.unit != unit;
            balancer.turn(unit, now);
            if starts {
                balancer.read_config(&host.haproxy_cfg.lines, now);
            }
            return self.ends_with(Reply::done());
        }
        if *name == host.services.keepalived
            && let Some(keepalived) = &mut host.keepalived
        {
            keepalived.turn(unit);
            keepalived.read_config();
            return self.ends_with(Reply::done());
        }
        if *name == ServiceName::rsyslog() {
            return self.ends_with(Reply::done());
        }
        if *name != host.services.broker {
            let words = format!("Unit {name}.service not found.\n");
            return Progress::Ended(Reply::fails(5, words));
        }
        self.broker_service(on, verb)
    }

    /// Starts or ends a drill. Starting also schedules the end of the fault, as the unit on a real
    /// host does.
    fn drill(&mut self, on: usize, verb: &DrillVerb) -> Progress {
        let now = self.now;
        let DrillVerb::Begin { fault, lasts, .. } = verb else {
            self.end_drill(on);
            return self.ends_with(Reply::done());
        };
        let second = Duration::from_secs(1);
        match fault {
            DrillFault::Stops(name) => {
                self.service(on, name, ServiceVerb::Stop);
            }
            DrillFault::Hangs(_) => self.happen(&Event::HaproxyHangs(on)),
            DrillFault::CutOff => self.schedule([
                (now + second, Event::HostAway(on)),
                (now + second + *lasts, Event::HostBack(on)),
            ]),
        }
        self.schedule([(now + *lasts, Event::DrillEnds(on))]);
        self.ends_with(Reply::done())
    }

    /// Ends a drill: restores HAProxy and keepalived on this host.
    pub(super) fn end_drill(&mut self, on: usize) {
        for event in [
            Event::HaproxyGoesOn(on),
            Event::Haproxy(on, Unit::Active),
            Event::Keepalived(on, Unit::Active),
        ] {
            self.happen(&event);
        }
    }

    fn broker_service(&mut self, on: usize, verb: ServiceVerb) -> Progress {
        let hangs = self.host(on).is_some_and(|host| host.broker.hangs);
        match verb {
            ServiceVerb::Stop if hangs => Progress::Waits(Awaited::Nothing),
            ServiceVerb::Stop => {
                self.stop(on, By::Service);
                Progress::Waits(Awaited::Stop(on, By::Service))
            }
            ServiceVerb::Kill => {
                if !hangs {
                    self.stop(on, By::Service);
                }
                Progress::Waits(Awaited::Kill(on, self.now + KILLED_AFTER))
            }
            ServiceVerb::Start | ServiceVerb::StartAnew => {
                self.forget_starts(on, verb);
                self.start_service(on);
                Progress::Waits(Awaited::Start(on, By::Service))
            }
            ServiceVerb::StartNoBlock => {
                self.start_service(on);
                Progress::Ended(Reply::done())
            }
            // These verbs apply only to HAProxy and keepalived.
            ServiceVerb::Restart
            | ServiceVerb::RestartByForce
            | ServiceVerb::Reload
            | ServiceVerb::ReloadProcess
            | ServiceVerb::Enable => Progress::Ended(Reply::done()),
            ServiceVerb::ResetFailed => {
                self.forget_starts(on, verb);
                if let Some(host) = self.hosts.get_mut(on)
                    && host.broker.life == Life::Failed
                {
                    host.broker.life = Life::Off;
                }
                Progress::Ended(Reply::done())
            }
        }
    }

    fn forget_starts(&mut self, on: usize, verb: ServiceVerb) {
        if verb != ServiceVerb::Start
            && let Some(host) = self.hosts.get_mut(on)
        {
            host.broker.restarts = 0;
        }
    }

    fn call(&mut self, call: &ApiCall) -> Progress {
        let mut removed = Ok(());
        match call {
            ApiCall::SetPolicy { rule } => self.set_policy(rule.clone()),
            ApiCall::ClearPolicy { vhost, name } => {
                self.policies.retain(|known| !known.is(vhost, name));
                self.policies_changed();
            }
            ApiCall::SyncQueue { queue, .. } => self.sync_queue(queue.0.raw()),
            ApiCall::PurgeQueue { queue, .. } => removed = self.purge_queue(queue.0.raw()),
            ApiCall::CloseConnection { .. }
            | ApiCall::CloseUser { .. }
            | ApiCall::Import { .. }
            | ApiCall::Request(_) => {}
            ApiCall::DeleteQueue { queue, only, .. } => {
                removed = self.delete_queue(queue.0.raw(), only);
            }
        }
        Progress::Ended(match removed {
            Ok(()) => Reply::done(),
            Err((_, reason)) => Reply::fails(1, reason),
        })
    }

    /// Creates or replaces a policy.
    pub fn set_policy(&mut self, rule: PolicyRule) {
        self.policies
            .retain(|known| !known.is(&rule.vhost, &rule.name));
        self.policies.push(rule);
        self.policies_changed();
    }

    /// Removes a policy of the virtual host `/`; returns whether there was one.
    pub fn clear_policy(&mut self, name: &str) -> bool {
        let before = self.policies.len();
        self.policies.retain(|known| known.name.raw() != name);
        self.policies_changed();
        self.policies.len() < before
    }

    /// Synchronises the mirrors of a queue.
    pub fn sync_queue(&mut self, name: &str) {
        let named = self
            .queues
            .iter_mut()
            .filter(|queue| queue.name.0.raw() == name);
        named
            .filter(|queue| look::is_mirrored(queue))
            .for_each(|queue| queue.synced = queue.replicas);
    }

    fn policies_changed(&mut self) {
        look::judge(self.queues.iter_mut(), &self.policies, self.release);
        self.schedule_placement();
        self.move_queues();
    }

    fn cookie(&mut self, on: usize, verb: &CookieVerb) -> Progress {
        let Some(host) = self.hosts.get_mut(on) else {
            return Progress::Waits(Awaited::Nothing);
        };
        Progress::Ended(match verb {
            CookieVerb::Key => Reply::says(sealed(host.cookie)),
            // Never sent: it is turned into an `Open` first.
            CookieVerb::Take { .. } => Reply::fails(64, "a cookie is sealed before it travels\n"),
            CookieVerb::Open { running: None, .. } if host.broker.has_runtime() => Reply::fails(
                70,
                "rabbitmq-server or another Erlang VM of the user rabbitmq runs\n",
            ),
            CookieVerb::Open { .. } => {
                let change = Change::Cookie { verb: verb.clone() }.argv();
                host.cookie = change
                    .args
                    .get(3)
                    .map_or(host.cookie, |text| unsealed(text));
                Reply::done()
            }
        })
    }
}

/// Base64 text that imitates an encrypted cookie: it has the real length, and contains the cookie's
/// number.
pub fn sealed(cookie: u8) -> String {
    format!("{}{:04}", "QUJD".repeat(64), cookie)
}

fn unsealed(text: &str) -> u8 {
    let digits: String = text.chars().skip(4 * 64).collect();
    digits.parse().unwrap_or(0)
}
