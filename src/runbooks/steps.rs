//! Owns the steps that several runbooks share, and the texts for states from which they cannot
//! start. Each step is confirmed by another member if one can be asked.

mod cleanup;
pub mod departure;
pub(crate) mod deploy;
pub(crate) mod mirror_policy;
pub(crate) mod request;
pub(crate) mod rotation;
mod service;
pub mod verification;

use crate::advice::repairs;
use crate::conditions::judge::balancers;
use crate::conditions::question::MaintenanceWord;
use crate::prelude::*;
use rmqtop_commands::UpgradeVerb;
use rmqtop_forecast::outage::impact;
use rmqtop_model::{Diagnosis, Feature, Repair, ServerRow};
use rotation::{BALANCER_DEADLINE, BalancerCommand};

const STOP_DEADLINE: Duration = Duration::from_secs(120);
const START_DEADLINE: Duration = Duration::from_secs(300);
/// The broker first marks the member and then moves thousands of leaders: the command must not time
/// out in between.
const DRAIN_DEADLINE: Duration = Duration::from_secs(600);
const REVIVE_DEADLINE: Duration = Duration::from_secs(60);

/// Gives each step an id that is unique across the steps of several members.
pub(crate) fn for_member(node: &NodeName, mut steps: Vec<Step>) -> Vec<Step> {
    for step in &mut steps {
        step.id = match step.id.split_once(' ') {
            Some((word, place)) => format!("{word} {node} {place}"),
            None => format!("{} {node}", step.id),
        };
    }
    steps
}

impl<'a> Target<'a> {
    pub(crate) fn host(self) -> HostName {
        self.host.name.clone()
    }

    /// Whether the target runs, or would once its app is started.
    pub(crate) fn is_up(self) -> bool {
        matches!(self.state, NodeState::Running | NodeState::AppStopped)
    }

    pub(crate) fn is_running(self) -> bool {
        self.state == NodeState::Running
    }

    /// Whether its state can be seen at all.
    pub(crate) fn is_seen(self) -> bool {
        !self.state.is_out_of_sight()
    }

    /// Whether the target is in maintenance mode.
    pub(crate) fn draining(self) -> bool {
        self.model.node(self.node, self.now).draining == Some(true)
    }

    /// The other nodes that run.
    fn running_others(self) -> impl Iterator<Item = NodeView<'a>> {
        let others = self.model.nodes(self.now).into_iter();
        others.filter(move |view| view.name != *self.node && view.state == NodeState::Running)
    }

    /// A running member other than the target: it also has all definitions of the cluster. Returned
    /// with whether commands can reach its host; such a member is preferred.
    pub(crate) fn keeper(self) -> Option<(NodeName, bool)> {
        let others = self.running_others();
        let others = others.filter(|it| self.model.is_member(&it.name, self.now) != Some(false));
        let others = others.map(|view| {
            let is_reached = view
                .host
                .is_some_and(|host| self.model.takes_commands(host));
            (view.name, is_reached)
        });
        others.min_by_key(|(_, is_reached)| !is_reached)
    }

    /// The member that exports the definitions before the target is removed: another one, or else the target itself.
    /// `None` if commands reach no running member.
    pub(crate) fn exporter(self) -> Option<NodeName> {
        let (keeper, is_reached) = self.keeper()?;
        if is_reached {
            return Some(keeper);
        }
        let can_export =
            self.is_running() && !self.is_blank() && self.model.takes_commands(self.host);
        can_export.then(|| self.node.clone())
    }

    /// The nodes whose definitions are copied before the target is removed; none if it is not a
    /// member.
    pub(crate) fn kept(self) -> Vec<NodeName> {
        if self.is_listed() {
            Vec::from_iter(self.exporter())
        } else {
            Vec::new()
        }
    }

    /// Asks another member for the state or, if none answers, the host.
    pub(crate) fn seen(self, state: NodeState) -> Question {
        let alone = self.model.peers_say(self.node, self.now).is_empty();
        match (alone, state) {
            (false, _) => Question::peers_see(self.node, state),
            (true, NodeState::Running) if !self.is_outside() => Question::self_reports(self.node),
            (true, _) => self.seen_by_host(state),
        }
    }

    /// What must hold before the target gets a request. Any member may be behind an only address, and
    /// then the request itself shows whether one runs.
    pub(crate) fn takes_requests(self) -> Vec<Question> {
        let is_known = self.model.inventory.only_node().is_none();
        Vec::from_iter(is_known.then(|| self.seen(NodeState::Running)))
    }

    /// Whether another member reports that the target is not a member: then it has its own users,
    /// so its API refuses our login, and nobody depends on it.
    pub(crate) fn is_outside(self) -> bool {
        match self.via {
            Some(by) => self.model.lists(by, self.node, self.now) == Some(false),
            None => self.model.is_member(self.node, self.now) == Some(false),
        }
    }

    /// This target, paired with a member that reports the target as not a member.
    pub(crate) fn beside_a_member(self) -> Self {
        let kept = self.keeper().map(|(name, _)| name);
        let mut nodes = self.model.inventory.nodes();
        let by = nodes.find(|(_, node)| Some(*node) == kept.as_ref());
        let via = by.map(|(_, node)| node).or(self.via);
        Self { via, ..self }
    }

    /// Like `seen`, but while the members disagree about who is running, only the member and its
    /// host are believed.
    fn seen_now(self, state: NodeState) -> Question {
        match (self.is_split(), state) {
            (false, _) => self.seen(state),
            (true, NodeState::Running) => Question::self_reports(self.node),
            (true, _) => self.seen_by_host(state),
        }
    }

    pub(crate) fn seen_by_host(self, state: NodeState) -> Question {
        Question::host_sees(self.node, state)
    }

    /// Whether any member reports a partition, or the members disagree about who runs.
    fn is_split(self) -> bool {
        !self.model.disagreements.is_empty() || !self.model.partitions(self.now).is_empty()
    }

    /// The conditions that the target runs according to the others, and serves its own API.
    pub(crate) fn serves(self) -> Vec<Question> {
        let mut runs = vec![self.seen(NodeState::Running)];
        if !self.is_outside() {
            runs.push(Question::self_reports(self.node));
        }
        // Without another member to ask, both questions are the same.
        runs.dedup();
        runs
    }

    /// The other member through which the target is changed; the target itself without one.
    pub(crate) fn through(self) -> &'a NodeName {
        self.via.unwrap_or(self.node)
    }

    pub(crate) fn through_host(self) -> HostName {
        let host = self.model.inventory.host_of(self.through());
        host.map_or_else(|| self.host(), |host| host.name.clone())
    }

    /// Whether the other member lists the target as a member of its cluster.
    pub(crate) fn is_listed(self) -> bool {
        self.model.lists(self.through(), self.node, self.now) == Some(true)
    }

    /// Whether the target is alive and considers itself a member of a cluster that has forgotten
    /// it.
    pub(crate) fn is_forgotten(self) -> bool {
        let (model, through) = (self.model, self.through());
        model.is_forgotten_by(through, self.node, self.now)
    }

    /// Whether the target is listed as a member, but runs as a cluster of its own.
    pub(crate) fn is_blank(self) -> bool {
        self.model.is_blank_member(self.node, self.now)
    }

    /// Neither the other member nor its cluster knows the target.
    pub(crate) fn not_member(self) -> Question {
        Question::not_member(self.node, self.through())
    }

    /// The other members that run now must still be running.
    pub(crate) fn others_unchanged(self) -> Question {
        let running: Vec<NodeName> = self.running_others().map(|view| view.name).collect();
        Question::others_unchanged(self.node, running)
    }

    /// Must hold right before something is removed from the cluster.
    pub(crate) fn may_go(self) -> Vec<Question> {
        let again = STOPPING.iter().filter_map(|check| check.question(self));
        // A node in maintenance mode cannot be queried, but the others report that it has no
        // leaders.
        let drained = self.draining().then(|| self.drained());
        let runs = std::iter::once(self.seen_now(NodeState::Running));
        runs.chain(again).chain(drained).collect()
    }

    /// Load balancers that report their servers, and on which another server is expected: the only
    /// member of a cluster has none.
    pub(crate) fn asked_balancers(self) -> Vec<HostName> {
        if self.model.running_without(self.node, self.now).1 <= 1 {
            return Vec::new();
        }
        let (_, unasked) = impact::last_server_on(self.model, self.node, self.now);
        let balancers = self.model.inventory.balancers();
        let empty = balancers::emptied(self.model, self.now);
        let asked = balancers
            .filter(|(host, _)| !unasked.contains(&host.name) && !empty.contains(&&host.name));
        asked.map(|(host, _)| host.name.clone()).collect()
    }

    /// A step on the target.
    pub(crate) fn step(self, id: &str, title: String, deadline: Duration) -> Step {
        Step::new(id, title, self.host(), deadline)
    }

    /// Stops the app.
    pub(crate) fn stop_app(self) -> Step {
        let title = format!("stop the app of {}", self.node);
        self.step("stop-app", title, STOP_DEADLINE)
            .ctl(self.node, CtlVerb::StopApp)
            .only_if(self.may_go())
            .proved_by([self.seen_now(NodeState::AppStopped)])
    }

    /// Stops the app of a node that is not a member: no other node can be asked.
    pub(crate) fn stop_app_outside(self) -> Step {
        let runs = self.seen_by_host(NodeState::Running);
        self.stop_app()
            .only_if([runs, self.others_unchanged(), self.not_member()])
            .proved_by([self.seen_by_host(NodeState::AppStopped)])
    }

    /// Starts the app. Only the plan's fingerprint must match: once the app is stopped, starting it is
    /// how to recover, especially if another member has failed meanwhile.
    pub(crate) fn start_app(self) -> Step {
        let title = format!("start the app of {}", self.node);
        self.step("start-app", title, START_DEADLINE)
            .ctl(self.node, CtlVerb::StartApp)
            .proved_by(self.serves())
    }

    /// The condition that the member is in maintenance mode.
    fn drained(self) -> Question {
        Question::drained(self.node, self.maintenance_word())
    }

    /// Whether the release has no maintenance mode, or one that loses messages.
    pub(crate) fn lacks_safe_drain(self) -> bool {
        let version = self.model.capability(self.now).version;
        version.is_some_and(|it| !it.has(Feature::SafeDrain))
    }

    /// Puts the member into maintenance mode.
    pub(crate) fn drain(self) -> Step {
        let title = format!("put {} into maintenance mode", self.node);
        self.step("drain", title, DRAIN_DEADLINE)
            .upgrade(self.node, UpgradeVerb::Drain)
            .only_if(self.may_go())
            .proved_by([self.drained()])
    }

    /// Takes the member out of maintenance mode.
    pub(crate) fn revive(self) -> Step {
        let node = self.node;
        let revived = Question::not_drained(node, self.maintenance_word());
        let title = format!("take {node} out of maintenance mode");
        // Maintenance mode closes its API, so without another member only its own status can tell.
        let runs = if self.draining() && self.model.peers_say(node, self.now).is_empty() {
            Question::drained(node, MaintenanceWord::Status)
        } else {
            self.seen(NodeState::Running)
        };
        self.step("revive", title, REVIVE_DEADLINE)
            .upgrade(self.node, UpgradeVerb::Revive)
            .only_if([runs])
            .proved_by([revived, Question::self_reports(node)])
    }

    /// Waits for the load balancers that should use the member again, except those to which the run
    /// itself sends commands; `None` if that leaves no load balancer.
    pub(crate) fn balancers_but(self, orders: &[BalancerCommand]) -> Option<Step> {
        let mut on = self.waiting_balancers();
        on.retain(|host| !orders.iter().any(|(is, _)| is == host));
        let title = format!("wait until the load balancers use {} again", self.node);
        let step = self.step("load-balancers", title, BALANCER_DEADLINE);
        (!on.is_empty()).then(|| step.done_when([Question::balancers_use(self.node, on)]))
    }

    /// Its AMQP servers on each load balancer that answers.
    fn servers(self) -> impl Iterator<Item = (&'a HostName, Vec<&'a ServerRow>)> {
        self.model
            .inventory
            .balancers()
            .filter_map(move |(host, _)| {
                let report = self.model.balancer(&host.name, self.now)?;
                let servers = self.model.servers_of(self.node, host, report).into_iter();
                Some((&host.name, servers.map(|(_, server)| server).collect()))
            })
    }

    /// Load balancers that use the member now, or do not use it only because it is down. A server
    /// that an administrator took out is not awaited.
    pub(crate) fn waiting_balancers(self) -> Vec<HostName> {
        let away = self.state != NodeState::Running || self.draining();
        // With weight 0 it gets no clients even when it is up.
        let comes_back = |server: &ServerRow| server.status.is_down() && server.weight != Some(0);
        let uses = |server: &ServerRow| server.takes_clients() || (away && comes_back(server));
        self.servers()
            .filter(|(_, servers)| !servers.is_empty() && servers.iter().all(|server| uses(server)))
            .map(|(on, _)| on.clone())
            .collect()
    }

    fn maintenance_word(self) -> MaintenanceWord {
        if self.model.capability(self.now).reports_draining() == Some(true) {
            MaintenanceWord::Api
        } else {
            MaintenanceWord::Status
        }
    }

    /// The evidence for its state; `wanted` continues the sentence that names it.
    pub(crate) fn state_reason(self, wanted: &str) -> String {
        let (node, state) = (self.node, self.state.words());
        let evidence = self.model.node(node, self.now).evidence.join("; ");
        format!("{node} is {state}, {wanted}: {evidence}")
    }

    /// Why it does not start.
    fn diagnosis(self) -> Option<Diagnosis> {
        let startup = self.model.start_of(self.host, Program::Broker, self.now);
        startup.diagnosis()
    }

    /// Whether it only waits for the others, or what made it fail has been repaired.
    pub(crate) fn may_start(self) -> bool {
        self.diagnosis()
            .is_some_and(|it| matches!(it.repair, Repair::Wait | Repair::Start))
    }

    /// Whether systemd restarts it, and only an attempt can show whether the cause is still there.
    pub(crate) fn may_be_retried(self) -> bool {
        let is_open = |it: Diagnosis| matches!(it.repair, Repair::Start | Repair::Manual(_));
        self.state == NodeState::Restarting && self.diagnosis().is_none_or(is_open)
    }

    /// How to fix the start of a node that is booting or keeps crashing.
    fn lets_it_start(self) -> Advice {
        let node = self.node;
        let Some(diagnosis) = self.diagnosis() else {
            return if self.state == NodeState::Starting {
                advice!("wait until {node} has started")
            } else {
                advice!(
                    "{}, which says why if it fails",
                    Runbook::StartNode.on(node)
                )
            };
        };
        let startup = self.model.start_of(self.host, Program::Broker, self.now);
        match Runbook::fixing(diagnosis.fault) {
            Some(runbook) => runbook.on(node).into(),
            None => repairs::of_start(startup, &diagnosis),
        }
    }

    /// What to do first about a state from which a runbook cannot start.
    pub(crate) fn first(self) -> Advice {
        let (node, host) = (self.node, &self.host.name);
        match self.state {
            NodeState::Running => advice!("stop it first: {}", Runbook::StopNode.on(node)),
            NodeState::AppStopped => advice!("start its app: {}", Runbook::StartApp.on(node)),
            NodeState::Down => {
                advice!("start its Erlang VM first: {}", Runbook::StartNode.on(node))
            }
            NodeState::Unreachable => aiming(
                self.model,
                format!("restore {host} or the connection to it first"),
            ),
            NodeState::Starting | NodeState::Restarting => self.lets_it_start(),
            NodeState::Hung => advice!(
                "kill its process: {}",
                Runbook::StopNode.on(node).flag("kill")
            ),
            NodeState::NotRunning | NodeState::Unknown => {
                advice!(
                    "find out its state first: check the sources of {host} in {}",
                    self.model.aim.quoted(Rmqtop::Status)
                )
            }
        }
    }
}
