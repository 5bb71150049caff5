//! Works out the cluster that a plan's steps lead to, one step after the other, and asks the model what `what-if` asks:
//! can clients connect, is there a majority, is every queue usable? The refusal of a plan that cuts clients off, its
//! headline, its prompt and its last step all follow from the answer.

mod coverage;

use super::effect::Kind;
use crate::conditions::startability::{Transition, transitions};
use crate::prelude::*;
use coverage::{is_covered, is_plain, reloads_front};
use rmqtop_commands::DrillVerb;
use rmqtop_model::{ClientPort, ClusterPart, Failing, PartCondition, Reach, Scenario, Takeover};
use std::net::IpAddr;

/// What becomes of the clients' path; the gravest last.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PathState {
    #[default]
    Open,
    Unknown(String),
    /// It is shut now, and the steps leave it so.
    StaysShut(String),
    /// It is shut while one program restarts.
    Interrupted(String),
    /// A step leaves it shut.
    Cut(String),
}

/// What the steps take out of service.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Extent {
    /// Nothing, or more than the forecast can judge.
    #[default]
    Other,
    /// Only servers of HAProxy, or the VIP's place.
    Path,
    /// One member pauses.
    Pause,
    /// One member is reset or removed.
    Removal,
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Forecast {
    pub(crate) extent: Extent,
    pub(crate) path: PathState,
    /// What would keep a path open that is cut.
    remedy: Option<Advice>,
    /// Whether the other members are known to keep a majority, the metadata and every durable queue.
    pub(crate) is_covered: bool,
    /// Whether the clients of a member that stops are known to have another address.
    pub(crate) has_other_address: bool,
    /// Whether the steps change HAProxy, keepalived or a member.
    pub(crate) changes_path: bool,
    /// Whether a member stops, joins or leaves.
    pub changes_members: bool,
    /// Whether clients can connect now, and should be able to at the end.
    pub(crate) ends_open: bool,
    /// The members that do not serve at the end.
    pub(crate) left_out: BTreeSet<NodeName>,
    /// The cluster after the last step.
    pub(crate) scenario: Scenario,
    /// Whether a step stops something, or steers clients away from it.
    pub(crate) takes_away: bool,
    /// Each VIP with the other hosts that get it, if only for a while.
    pub(crate) heirs: BTreeSet<(IpAddr, HostName)>,
    /// The ports of VIPs that such a host does not serve, as the plan says.
    pub(crate) shut_ports: Vec<ClientPort>,
}

/// The cluster while its steps are followed.
struct Walk<'a> {
    model: &'a Model,
    now: Moment,
    scenario: Scenario,
    /// Whether clients can connect now, at each entry point.
    present: Vec<Reach>,
    paused: BTreeSet<NodeName>,
    removed: BTreeSet<NodeName>,
    /// The nodes that have left, and serve none of this cluster's clients if they start.
    outside: BTreeSet<NodeName>,
    /// Whether a server gets another state, or keepalived stops.
    steers: bool,
    forecast: Forecast,
}

impl Forecast {
    /// The forecast for these steps, if none of them fails.
    pub(crate) fn of(steps: &[Step], model: &Model, now: Moment) -> Self {
        let acting = steps
            .iter()
            .filter(|step| step.change.is_some() && step.takes_back.is_none());
        let pending: Vec<&Step> = acting
            .skip_while(|step| step.is_already_so(model, now))
            .collect();
        let mut walk = Walk {
            model,
            now,
            scenario: Scenario::default(),
            present: Vec::new(),
            paused: BTreeSet::new(),
            removed: BTreeSet::new(),
            outside: BTreeSet::new(),
            steers: false,
            forecast: Self::default(),
        };
        for step in &pending {
            walk.follow(step);
        }
        let is_plain = pending.iter().all(|step| is_plain(step, model));
        walk.conclude(is_plain)
    }

    pub fn moves_vip(&self) -> bool {
        !self.heirs.is_empty()
    }

    /// The objection to steps that cut off all clients, unless that is what `action` is for.
    pub(crate) fn objection(&self, Asked { action, model, now }: Asked<'_>) -> Option<Judgement> {
        let PathState::Cut(why) = &self.path else {
            return None;
        };
        let is_purpose = matches!(
            Runbook::from(action),
            Runbook::StopCluster | Runbook::VipDrill | Runbook::Bootstrap
        );
        // An only member has no stand-in, and a cluster that is broken must not keep its repair from running.
        let is_sound = model.partitions(now).is_empty()
            && model
                .majority_without(&BTreeSet::new(), now)
                .is_none_or(|majority| majority.holds() != Some(false))
            && (model.members().len() > 1 || !self.changes_members);
        if is_purpose || !is_sound {
            return None;
        }
        Some(Judgement {
            instead: self.remedy.clone(),
            ..no(format!("no client could connect: {why}"))
        })
    }

    /// What the operator has to know about the path.
    pub(crate) fn effect(&self, Asked { action, model, .. }: Asked<'_>) -> Option<Effect> {
        let stops_all = Runbook::from(action) == Runbook::StopCluster
            || (self.changes_members && model.members().len() == 1);
        let words = match &self.path {
            // Its headline says so.
            PathState::Cut(_) if stops_all => return None,
            PathState::Cut(why) | PathState::Interrupted(why) => {
                format!("no client can connect meanwhile: {why}")
            }
            PathState::StaysShut(why) => format!("clients still cannot connect afterwards: {why}"),
            PathState::Unknown(why) if self.extent == Extent::Path => {
                format!("whether clients can connect afterwards is not known: {why}")
            }
            PathState::Open | PathState::Unknown(_) => return None,
        };
        Some(Effect::interruption(words).of_kind(Kind::Outage))
    }
}

impl Walk<'_> {
    fn follow(&mut self, step: &Step) {
        let (model, now) = (self.model, self.now);
        let mut programs = transitions(step, &model.inventory);
        if programs.is_empty()
            && matches!(
                step.change,
                Some(Change::Drill {
                    verb: DrillVerb::Begin { .. }
                })
            )
        {
            // Whatever a drill does to the holder, it is meant to move the VIP.
            programs.push((Program::Keepalived, Transition::Restart));
        }
        let is_restart =
            |(_, transition): &(Program, Transition)| *transition == Transition::Restart;
        if programs.iter().any(is_restart) {
            // A host takes minutes to reboot, and a drill lasts until its last step.
            let is_brief = matches!(step.change, Some(Change::Service { .. }));
            for (program, _) in &programs {
                self.stop(&step.host, *program);
            }
            self.look(is_brief);
        }
        for (program, transition) in &programs {
            if *transition == Transition::Stop {
                self.stop(&step.host, *program);
                self.look(false);
            } else {
                self.start(&step.host, *program);
            }
        }
        if let Some((part, condition)) = step.leaves().filter(|_| programs.is_empty()) {
            self.set(part, condition);
        }
        if let Some(node) = step
            .erases()
            .filter(|node| model.is_member(node, now) != Some(false))
        {
            self.removed.insert(node.clone());
            self.forecast.changes_members = true;
        }
        self.forecast.changes_path |= !programs.is_empty()
            || self.steers
            || self.forecast.changes_members
            || reloads_front(step, model);
    }

    fn set(&mut self, part: ClusterPart, condition: PartCondition) {
        match (part, condition) {
            (ClusterPart::Server { on, backend, name }, condition) => {
                let admits_clients = condition == PartCondition::InService;
                self.scenario
                    .set_server((on, backend, name), admits_clients);
                self.steers = true;
                if !admits_clients {
                    self.look(false);
                }
            }
            (ClusterPart::Broker(node), PartCondition::InService) => {
                self.scenario.start_node(&node);
            }
            (ClusterPart::Broker(node), _) => {
                self.pause(&node);
                self.look(false);
            }
            (ClusterPart::Membership(node), PartCondition::InService) => {
                self.outside.remove(&node);
                self.scenario.join_node(&node);
                self.forecast.changes_members = true;
            }
            (ClusterPart::Membership(node), _) => {
                self.scenario.stop_node(&node);
                self.outside.insert(node);
            }
            (ClusterPart::Program(..) | ClusterPart::Policy(..), _) => {}
        }
    }

    fn pause(&mut self, node: &NodeName) {
        let (model, now) = (self.model, self.now);
        let is_member = model.is_member(node, now) != Some(false);
        if is_member && model.node(node, now).state == NodeState::Running {
            self.paused.insert(node.clone());
        }
        self.forecast.changes_members |= is_member;
        self.scenario.stop_node(node);
    }

    fn node_on(&self, host: &HostName) -> Option<NodeName> {
        self.model.inventory.host(host)?.node.clone()
    }

    fn stop(&mut self, host: &HostName, program: Program) {
        match (program, self.node_on(host)) {
            (Program::Broker, Some(node)) => self.pause(&node),
            (Program::Broker, None) => {}
            (Program::Haproxy, _) => self.stop_haproxy(host),
            (Program::Keepalived, _) => {
                self.steers = true;
                self.scenario.stop_keepalived(self.model, host, self.now);
            }
        }
    }

    /// keepalived's check may give up the VIPs of that host.
    fn stop_haproxy(&mut self, host: &HostName) {
        let (model, now) = (self.model, self.now);
        self.scenario.stop_haproxy(host);
        let host = model.inventory.speaker(host);
        for vip in &model.inventory.vips {
            if model.vip(*vip, now).holders.contains(host)
                && let Takeover::By(heir, _) = model.takeover(host, *vip, Failing::Haproxy, now)
            {
                self.forecast.heirs.insert((*vip, heir));
            }
        }
    }

    fn start(&mut self, host: &HostName, program: Program) {
        let (model, now) = (self.model, self.now);
        match (program, self.node_on(host)) {
            (Program::Broker, Some(node)) if !self.outside.contains(&node) => {
                self.scenario.start_node(&node);
            }
            (Program::Haproxy, _) => self.scenario.start_haproxy(host),
            // It can take the VIP to a host that serves nobody.
            (Program::Keepalived, _) if self.has_keepalived(host) => {
                let before = self.holders();
                self.scenario.start_keepalived(model, host, now);
                if self.holders() != before {
                    self.look(false);
                }
            }
            (Program::Broker | Program::Keepalived, _) => {}
        }
    }

    fn has_keepalived(&self, host: &HostName) -> bool {
        let mut hosts = self.model.inventory.vrrp_hosts();
        hosts.any(|entry| entry.name == *self.model.inventory.speaker(host))
    }

    fn holders(&self) -> Vec<Option<HostName>> {
        let vips = self.model.inventory.vips.iter();
        vips.map(|vip| self.scenario.holder(self.model, *vip, self.now))
            .collect()
    }

    /// Whether clients can connect now and in the scenario, at each VIP; without VIPs, at the best entry point.
    fn doors(&mut self) -> Vec<(Reach, Reach)> {
        let (model, now) = (self.model, self.now);
        let best = |mut doors: Vec<Reach>| {
            if model.inventory.vips.is_empty() {
                doors.order_by_key(|door| matches!(door, Reach::Shut(_)));
                doors.truncate(1);
            }
            doors
        };
        if self.present.is_empty() {
            self.present = best(model.reach_in(&Scenario::default(), now));
        }
        let present = self.present.iter().cloned();
        present
            .zip(best(model.reach_in(&self.scenario, now)))
            .collect()
    }

    /// Notes what clients meet at this point.
    fn look(&mut self, is_brief: bool) {
        let model = self.model;
        for (vip, holder) in model.inventory.vips.iter().zip(self.holders()) {
            if let Some(holder) = holder
                && !model.vip(*vip, self.now).holders.contains(&holder)
            {
                self.forecast.heirs.insert((*vip, holder));
            }
        }
        for (present, then) in self.doors() {
            let state = match (present, then) {
                (_, Reach::Open(_)) | (Reach::Shut(_), _) => PathState::Open,
                (_, Reach::Unknown(why)) => PathState::Unknown(why),
                (_, Reach::Shut(why)) if is_brief => PathState::Interrupted(why),
                (_, Reach::Shut(why)) => PathState::Cut(why),
            };
            if state > self.forecast.path && !matches!(self.forecast.path, PathState::Cut(_)) {
                if matches!(state, PathState::Cut(_)) {
                    self.forecast.remedy = self.remedy();
                }
                self.forecast.path = state;
            }
        }
    }

    /// What would keep the path open, where the model shows that.
    fn remedy(&self) -> Option<Advice> {
        let (model, now) = (self.model, self.now);
        let holder = self.holders().into_iter().flatten().next()?;
        let mut balancers = model.inventory.balancers().map(|(host, _)| &host.name);
        let Some(on) = balancers.find(|host| *model.inventory.speaker(host) == holder) else {
            return Some(advice!(
                "move the VIP first: {}",
                Runbook::VipMove.command()
            ));
        };
        let could_serve = |node: &NodeName| {
            model.node(node, now).state == NodeState::Running
                && model.is_member(node, now) != Some(false)
                && !self.scenario.without.nodes.contains(node)
        };
        let servers = model.known_servers(on).into_iter();
        let aside = servers.filter(|known| {
            let behind = model.member_behind(on, known.server);
            known.server.status.is_set_aside() && behind.is_some_and(|(node, _)| could_serve(node))
        });
        let names: Vec<String> = aside.map(|known| known.server.name.to_string()).collect();
        (!names.is_empty()).then(|| {
            advice!(
                "enable its servers first: {}",
                Runbook::LbServer
                    .command()
                    .word(names.join(","))
                    .word("ready")
            )
        })
    }

    fn conclude(mut self, is_plain: bool) -> Forecast {
        let (model, now) = (self.model, self.now);
        if !self.forecast.changes_path {
            return self.forecast;
        }
        // Only a step that takes something away has looked.
        let takes_away = !self.present.is_empty();
        let doors = self.doors();
        let is_open = |door: &Reach| matches!(door, Reach::Open(_));
        let stays_shut = doors.iter().find_map(|doors| match doors {
            (Reach::Shut(_), Reach::Shut(why)) if takes_away => Some(why.clone()),
            _ => None,
        });
        let members: BTreeSet<NodeName> = self.paused.union(&self.removed).cloned().into_set();
        let only = members.first().filter(|_| members.len() == 1 && is_plain);
        let extent = match only {
            Some(_) if self.removed.is_empty() => Extent::Pause,
            Some(_) => Extent::Removal,
            None if is_plain && self.steers && !self.forecast.changes_members => Extent::Path,
            None => Extent::Other,
        };
        Forecast {
            extent,
            path: stays_shut
                .map_or(PathState::Open, PathState::StaysShut)
                .max(self.forecast.path),
            is_covered: only.is_some_and(|node| is_covered(model, node, extent, now)),
            has_other_address: model.inventory.balancers().next().is_some()
                || members
                    .iter()
                    .all(|node| model.connections_of(node, now) == Some(0)),
            ends_open: doors
                .iter()
                .all(|(now, then)| is_open(now) && is_open(then)),
            left_out: self.scenario.without.nodes.clone(),
            scenario: self.scenario,
            takes_away,
            ..self.forecast
        }
    }
}
