//! Owns a declared broker and how it joins the cluster: the first broker's cookie, membership, and its
//! management API.

use super::SHORT;
use super::packages::Lack;
use crate::prelude::*;
use rmqtop_commands::CookieVerb;
use rmqtop_model::{ClusterName, Feature, NodeStatus, Reading, Version};

const JOIN: Duration = Duration::from_secs(300);

/// A declared broker.
#[derive(Clone, Copy)]
pub(super) struct Broker<'a> {
    pub(super) host: &'a HostEntry,
    pub(super) node: &'a NodeName,
    pub(super) status: &'a NodeStatus,
    pub(super) release: &'a Version,
}

/// Every declared broker, with its reported state or, if it is not installed yet, its expected
/// state.
pub(super) fn all<'a>(asked: Asked<'a>, lacks: &'a [Lack<'_>]) -> Result<Vec<Broker<'a>>, Refusal> {
    let (model, now) = (asked.model, asked.now);
    let mut brokers = Vec::new();
    for (host, node) in model.inventory.nodes() {
        asked.reached(host)?;
        let comes = lacks.iter().find(|it| it.host.name == host.name);
        let comes = comes.and_then(|it| it.node.as_ref());
        let status = Model::current(&model.contents, &host.name, SourceKind::Contents, now);
        let release = model.files_of(&host.name, now);
        let release = release.and_then(|files| files.release.as_ref());
        if let Some((status, release)) = comes
            .map(|it| (&it.0, &it.1))
            .or_else(|| status.zip(release))
        {
            brokers.push(Broker {
                host,
                node,
                status,
                release,
            });
            continue;
        }
        let why = model.contents.get(&host.name).and_then(Reading::failure);
        let why = why.map_or_else(String::new, |failure| format!(": {failure}"));
        let answer = unknown(format!("{node} does not answer{why}"));
        let service = &host.services.broker;
        let answer = answer.instead(format!("start {service} on {}", host.name));
        return Err(Checks::refusal(asked.action, &INSTALLED, answer));
    }
    Ok(brokers)
}

/// Whether these brokers can join without losing anything.
pub(super) fn blank(new: &[&Broker<'_>], first: &Broker<'_>) -> Judgement {
    let full = new.iter().find(|broker| !broker.is_blank());
    let Some(full) = full else {
        return yes(format!("every node that joins {} is blank", first.node));
    };
    let node = full.node;
    let others = full.status.members().filter(|member| *member != node);
    let others: Vec<&NodeName> = others.collect();
    match full.status.holdings {
        _ if !others.is_empty() => no(format!(
            "{node} is a member of another cluster, with {}",
            and(others)
        ))
        .instead(advice!(
            "remove it from that cluster first: {}",
            Runbook::Leave.on(node)
        )),
        Some(held) => no(format!("{node} holds {held}, which would be lost")).instead(advice!(
            "see what joining would destroy: {}",
            Runbook::Join.on(node)
        )),
        None => unknown(format!("{node} does not report what data it holds")),
    }
}

impl Broker<'_> {
    pub(super) fn step(&self, id: &str, title: String, deadline: Duration) -> Step {
        let host = self.host.name.clone();
        Step::new(format!("{id} {host}"), title, host, deadline)
    }

    fn seen(&self, state: NodeState) -> Question {
        Question::host_sees(self.node, state)
    }

    pub(super) fn is_alone(&self) -> bool {
        self.status.members().all(|member| member == self.node)
    }

    /// Whether the broker is known to hold data.
    pub(super) fn is_used(&self) -> bool {
        self.status.holdings.is_some_and(|held| !held.is_fresh())
    }

    pub(super) fn is_blank(&self) -> bool {
        self.is_alone() && self.status.holdings.is_some_and(|held| held.is_fresh())
    }

    /// Gives a node the cookie of the first one. It knows no other node, so nobody else needs the old one.
    pub(super) fn cookie(&self, asked: Asked<'_>, first: &Broker<'_>) -> Option<Step> {
        let (node, host) = (self.node, &self.host.name);
        let shared = Question::cookie_shared(node, first.node);
        if shared.evaluate(asked.model, asked.now).holds() {
            return None;
        }
        let from = first.host.name.clone();
        let title = format!("give {host} the Erlang cookie of {from}; the old one is kept");
        let verb = CookieVerb::Take {
            from,
            service: self.host.services.broker.clone(),
            running: Some(node.clone()),
        };
        let step = self.step("cookie", title, SHORT);
        let runs = Question::runtime_up(node);
        let step = step.sends(Change::Cookie { verb }).only_if([runs]);
        Some(step.proved_by([shared]))
    }

    /// Until 4.0 a node joins with its app stopped; from 4.1 on it stops the app itself.
    pub(super) fn join(&self, first: &Broker<'_>) -> Vec<Step> {
        let node = self.node;
        let blank = Question::blank(node);
        let member = Question::member(node, first.node);
        let runs = Question::peers_see(node, NodeState::Running);
        let (to, kind) = (first.node.clone(), NodeType::Disc);
        let title = format!("join {node} to {to}");
        let join = self
            .step("join", title, JOIN)
            .ctl(node, CtlVerb::JoinCluster { to, kind });
        if self.release.has(Feature::JoinWhileRunning) {
            return vec![self.wait(), join.only_if([blank]).proved_by([member, runs])];
        }
        let stopped = self.seen(NodeState::AppStopped);
        let join = join.only_if([stopped]).proved_by([member]);
        vec![self.wait(), self.stop_app(), join, self.start_app(runs)]
    }

    /// Restarts the app of a blank broker, which then reads its files again.
    pub(super) fn restart(&self) -> [Step; 3] {
        let open = Question::accepts_clients(self.node);
        [self.wait(), self.stop_app(), self.start_app(open)]
    }

    fn wait(&self) -> Step {
        let title = format!("wait until {} accepts clients", self.node);
        self.step("up", title, JOIN)
            .proved_by([Question::accepts_clients(self.node)])
    }

    fn stop_app(&self) -> Step {
        let title = format!("stop the app of {}", self.node);
        let step = self
            .step("stop-app", title, JOIN)
            .ctl(self.node, CtlVerb::StopApp);
        step.only_if([Question::blank(self.node)])
            .proved_by([self.seen(NodeState::AppStopped)])
    }

    fn start_app(&self, proof: Question) -> Step {
        let title = format!("start the app of {}", self.node);
        let step = self
            .step("start-app", title, JOIN)
            .ctl(self.node, CtlVerb::StartApp);
        step.proved_by([proof])
    }

    /// Enables the management API of a member, which knows the users of the cluster.
    pub(super) fn api(&self) -> Step {
        let node = self.node;
        let title = format!("enable the management API of {node}");
        let step = self.step("api", title, SHORT);
        let serves = [
            Question::self_reports(node),
            Question::virtual_hosts_run(node),
        ];
        let (node, limit) = (node.clone(), step.limit());
        step.sends(Change::EnableApi { node, limit })
            .proved_by(serves)
    }

    /// By default a cluster is named after its first node.
    pub(super) fn cluster_name(&self, asked: Asked<'_>) -> Option<Step> {
        let was = self.status.cluster_name.as_ref()?;
        // An earlier run may have created its users, and ended before this step.
        let is_empty = self.status.holdings.is_some_and(|held| held.queues == 0);
        let is_usual = self.is_alone() && is_empty && was.raw().starts_with("rabbit@");
        let name = ClusterName::parse(&asked.model.inventory.cluster).ok()?;
        let title = format!("name the cluster {name}");
        let verb = CtlVerb::SetClusterName { name: name.clone() };
        let step = self.step("name", title, SHORT).ctl(self.node, verb);
        is_usual.then(|| step.proved_by([Question::cluster_named(name)]))
    }
}
