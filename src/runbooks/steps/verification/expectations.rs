//! Says what the clients' ports must offer after a run, from what they offered before it, and adds that to the plan: to
//! its last step, and to the turn of each member of a rolling restart or upgrade. Used by the engine.

use super::{PATH_AND_QUEUES, PATH_ONLY, RECOVERY, standby};
use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_model::{
    ClientPort, ClientProtocol, Offer, PortOwner, PortSurvey, PortTest, PortTrial, Reach,
    Requirement, Scenario,
};

/// Whether to greet the ports before it is known what the steps of `action` are.
pub fn may_change_path(action: &Action) -> bool {
    let runbook = Runbook::from(action);
    let is_of_group = matches!(
        action.spec().group,
        Group::Application | Group::Membership | Group::Service | Group::Front
    );
    let is_exception = matches!(runbook, Runbook::ClientsRebalance | Runbook::LogsSetup);
    (is_of_group && !is_exception) || goes_member_by_member(action) || is_bootstrap(action)
}

fn goes_member_by_member(action: &Action) -> bool {
    matches!(
        Runbook::from(action),
        Runbook::RollingRestart | Runbook::Upgrade
    )
}

fn is_bootstrap(action: &Action) -> bool {
    Runbook::from(action) == Runbook::Bootstrap
}

pub fn are_needed(Draft { plan, forecast, .. }: &Draft) -> bool {
    let changes = plan.steps.iter().any(|step| step.change.is_some());
    changes && !plan.is_advice() && (forecast.changes_path || is_bootstrap(&plan.action))
}

/// Whether `survey` is complete, and has nothing against the plan.
pub fn is_enough(survey: &PortSurvey, draft: &Draft, model: &Model, now: Moment) -> bool {
    failed_readings(survey, model, now).is_empty() && !standby::objects(draft, survey, model, now)
}

/// The readings that have failed, though their program runs.
fn failed_readings(survey: &PortSurvey, model: &Model, now: Moment) -> Vec<String> {
    let mut failures = Vec::new();
    if let Some(why) = &survey.unread_listeners
        && model.views(now).next().is_some()
    {
        failures.push(format!("the members' ports are not known: {why}"));
    }
    for (host, _) in model.inventory.balancers() {
        let host = &host.name;
        if let Some(why) = survey.unread_hosts.get(host)
            && model.haproxy_runs(host, now) == Some(true)
        {
            failures.push(format!(
                "the ports of HAProxy on {host} are not known: {why}"
            ));
        }
    }
    failures
}

/// Whether clients are told to connect there.
fn is_entry(owner: &PortOwner, model: &Model) -> bool {
    let inventory = &model.inventory;
    match owner {
        PortOwner::Vip(_) => true,
        PortOwner::Balancer(_) => inventory.vips.is_empty(),
        PortOwner::Member(_) => inventory.vips.is_empty() && inventory.balancers().next().is_none(),
    }
}

/// The cluster before a plan.
struct ClusterBaseline<'a> {
    survey: &'a PortSurvey,
    action: &'a Action,
    model: &'a Model,
    now: Moment,
}

/// Adds the greetings to the steps, and says in the plan what they cannot cover.
pub fn complete(draft: &mut Draft, survey: &PortSurvey, model: &Model, now: Moment) {
    let action = draft.plan.action.clone();
    let baseline = ClusterBaseline {
        survey,
        action: &action,
        model,
        now,
    };
    let end = &draft.forecast.scenario;
    let mut tests = Vec::from_iter(
        survey
            .trials
            .iter()
            .filter_map(|trial| baseline.expectation(trial, end)),
    );
    let is_visible = baseline.covers_entries(&tests);
    let shut = &draft.forecast.shut_ports;
    tests.retain(|test| !shut.iter().any(|port| port.is_same(&test.port)));
    if draft.forecast.takes_away {
        let emptied = baseline.drop_shut(&mut tests, end);
        let has_outage = draft
            .plan
            .effects
            .iter()
            .any(|named| named.kind == Kind::Outage);
        if !emptied.is_empty() && !has_outage {
            let words = format!("no server is left for {}", some(emptied));
            draft
                .plan
                .effects
                .push(Effect::interruption(words).of_kind(Kind::Outage));
        }
    }
    let failures = failed_readings(survey, model, now);
    if draft.forecast.takes_away && !failures.is_empty() {
        let check = PATH_OPEN.came_to(Verdict::Warning, failures);
        draft.plan.preflight.push(check);
    } else {
        draft
            .plan
            .effects
            .extend(failures.into_iter().map(Effect::background));
    }
    draft
        .plan
        .effects
        .extend(baseline.unseen(&tests).into_iter().map(Effect::background));
    if tests.is_empty() {
        return;
    }
    if goes_member_by_member(&action) {
        add_turns(draft, &tests, &baseline);
    }
    add_last(&mut draft.plan.steps, tests);
    if is_visible && let Some(last) = draft.plan.steps.last_mut() {
        last.after
            .retain(|question| *question != Question::PathOpen);
    }
}

fn add_last(steps: &mut Vec<Step>, tests: Vec<PortTest>) {
    let question = Question::ports_answer(tests);
    let Some(last) = steps.last_mut() else {
        return;
    };
    if last.is_verification() {
        if last.id == PATH_AND_QUEUES.0 && !last.after.contains(&Question::PathOpen) {
            PATH_AND_QUEUES.1.clone_into(&mut last.title);
        }
        last.after.push(question);
    } else {
        let (id, title) = PATH_ONLY;
        let step = Step::new(id, title, last.host.clone(), RECOVERY);
        steps.push(step.done_when([question]));
    }
}

/// Greets each member once it has caught up, and before HAProxy lets clients in again.
fn add_turns(draft: &mut Draft, tests: &[PortTest], baseline: &ClusterBaseline<'_>) {
    let steps = &mut draft.plan.steps;
    for place in (1..=steps.len()).rev() {
        let Some(step) = steps.get(place - 1) else {
            continue;
        };
        let Some(Question::VirtualHostsRun { node }) = step.after.first() else {
            continue;
        };
        let mut without = Scenario::default();
        without.stop_node(node);
        let mut ports = tests.to_vec();
        baseline.drop_shut(&mut ports, &without);
        let id = format!("{} {node}", PATH_ONLY.0);
        let title = format!("verify that {node} and the clients' path answer as before");
        let turn = Step::new(id, title, step.host.clone(), RECOVERY);
        steps.insert(place, turn.done_when([Question::ports_answer(ports)]));
        for undone in steps.iter_mut().filter_map(|step| step.takes_back.as_mut()) {
            *undone += usize::from(*undone >= place);
        }
        if let Some(stage) = &mut draft.stage {
            stage.steps.end += 1;
        }
    }
}

impl ClusterBaseline<'_> {
    /// What the port of `trial` must offer in the scenario `end`; `None` if nothing.
    fn expectation(&self, trial: &PortTrial, end: &Scenario) -> Option<PortTest> {
        let port = &trial.test.port;
        let inventory = &self.model.inventory;
        let is_for_amqp = is_entry(&port.owner, self.model)
            && port.protocol == ClientProtocol::Amqp091
            && match port.owner {
                PortOwner::Member(_) => !port.has_tls,
                PortOwner::Vip(_) | PortOwner::Balancer(_) => {
                    inventory.amqp_port.is_none_or(|own| own == port.number)
                }
            };
        if is_bootstrap(self.action) && is_for_amqp && trial.working().is_none() {
            return Some(PortTest {
                offers: [Offer::Greeting].into_set(),
                requirement: Requirement::New,
                ..trial.test.clone()
            });
        }
        let PortOwner::Member(node) = &port.owner else {
            let mut test = as_before(trial)?;
            let rewrites =
                is_bootstrap(self.action) || Runbook::from(self.action) == Runbook::LbDeploy;
            if rewrites && port.protocol.is_amqp() {
                // The configuration decides on the new proxy's address, port and TLS.
                test.offers.retain(|offer| *offer == Offer::Greeting);
                if self.action.undoes().is_some() {
                    // The old file may lack the proxy, which the plan names.
                    test.requirement = Requirement::LikeOthers;
                }
                return is_for_amqp.then_some(test);
            }
            return Some(test);
        };
        if end.without.nodes.contains(node) || end.is_outside(self.model, node, self.now) {
            return None;
        }
        let joins = self.model.is_outsider(node, self.now);
        // `bootstrap` may give the first node of a new cluster another port.
        let is_set_up = is_bootstrap(self.action)
            && !is_for_amqp
            && self.model.is_member(node, self.now) != Some(true);
        match as_before(trial) {
            Some(test) if !joins && !is_set_up => Some(test),
            Some(_) | None if end.has_started(node) => self.like_others(trial),
            Some(_) | None => None,
        }
    }

    /// The mechanisms and the login that all serving members offer on the same port.
    fn like_others(&self, trial: &PortTrial) -> Option<PortTest> {
        let own = &trial.test.port;
        let is_peer = |port: &ClientPort| {
            let PortOwner::Member(node) = &port.owner else {
                return false;
            };
            port.owner != own.owner
                && port.number == own.number
                && port.protocol == own.protocol
                && !self.model.is_outsider(node, self.now)
        };
        let trials = self.survey.trials.iter();
        let peers: Vec<PortTest> = trials
            .filter(|other| is_peer(&other.test.port))
            .filter_map(as_before)
            .collect();
        let first = peers.first()?;
        let mut offers = first.offers.clone();
        offers.retain(|offer| {
            matches!(offer, Offer::Mechanism(_) | Offer::Login)
                && peers.iter().all(|peer| peer.offers.contains(offer))
        });
        // If this machine does not reach the others, it would wait for this one in vain.
        let mut from = trial.test.from.clone();
        if from.len() > 1 && !first.from.iter().any(|used| from.first() == Some(used)) {
            from.remove(0);
        }
        from.truncate(1);
        (!offers.is_empty()).then(|| PortTest {
            port: own.clone(),
            from,
            offers,
            requirement: Requirement::LikeOthers,
        })
    }

    /// Removes the ports of the VIPs and load balancers that lead to no broker in `scenario`. Returns those that are
    /// entries, and that close while AMQP stays open: the forecast names only an outage of AMQP.
    fn drop_shut(&self, tests: &mut Vec<PortTest>, scenario: &Scenario) -> Vec<String> {
        let Self { model, now, .. } = *self;
        let inventory = &model.inventory;
        let doors = inventory.vips.iter().zip(model.reach_in(scenario, now));
        let shut_vips: Vec<_> = doors
            .filter_map(|(vip, door)| matches!(door, Reach::Shut(_)).then_some(vip))
            .collect();
        let shut_balancers = model.shut_balancers(scenario, now);
        let mut proxies = model.side_proxies_in(scenario, now);
        proxies.retain(|proxy| matches!(proxy.reach, Reach::Shut(_)));
        let mut emptied = Vec::new();
        tests.retain(|PortTest { port, .. }| {
            let host = match &port.owner {
                PortOwner::Member(_) => return true,
                PortOwner::Vip(vip) if shut_vips.contains(&vip) => return false,
                PortOwner::Balancer(host) if shut_balancers.contains(&host) => return false,
                PortOwner::Vip(vip) => scenario.holder(model, *vip, now),
                PortOwner::Balancer(host) => Some(inventory.speaker(host).clone()),
            };
            let is_emptied = proxies.iter().any(|proxy| {
                Some(inventory.speaker(proxy.on)) == host.as_ref() && proxy.may_serve(port)
            });
            if is_emptied && is_entry(&port.owner, model) {
                emptied.push(port.to_string());
            }
            !is_emptied
        });
        emptied
    }

    /// Whether a broker must greet at each VIP; without VIPs, at some entry.
    fn covers_entries(&self, tests: &[PortTest]) -> bool {
        let greeted: Vec<&PortOwner> = tests
            .iter()
            .filter(|test| test.port.protocol.is_amqp() && test.offers.contains(&Offer::Greeting))
            .map(|test| &test.port.owner)
            .collect();
        let mut vips = self.model.inventory.vips.iter();
        greeted.iter().any(|owner| is_entry(owner, self.model))
            && vips.all(|vip| greeted.contains(&&PortOwner::Vip(*vip)))
    }

    /// What this operator cannot see before the run, and so not after it. A closed port has been seen.
    fn unseen(&self, tests: &[PortTest]) -> Vec<String> {
        let Self { model, now, .. } = *self;
        let mut ports = BTreeSet::new();
        for trial in &self.survey.trials {
            let port = &trial.test.port;
            let is_used = match &port.owner {
                PortOwner::Member(node) => model.node(node, now).state == NodeState::Running,
                owner @ (PortOwner::Vip(_) | PortOwner::Balancer(_)) => is_entry(owner, model),
            };
            let is_seen = trial.best().is_some_and(|(_, reply)| reply.is_answer());
            if is_used && !is_seen && tests.iter().all(|test| test.port != *port) {
                ports.insert(format!("port {} of {}", port.number, port.owner));
            }
        }
        let mut lines = Vec::new();
        if !ports.is_empty() {
            lines.push(format!(
                "not verified afterwards, because rmqtop gets no answer there now: {}",
                some(ports)
            ));
        }
        let has_binds = |host: &HostEntry| {
            let report = self.survey.reports.get(&host.name);
            report.is_some_and(|report| !report.binds.is_empty())
        };
        let mut balancers = model.inventory.balancers().peekable();
        if balancers.peek().is_some()
            && !balancers.any(|(host, _)| has_binds(host))
            && !is_bootstrap(self.action)
        {
            lines.push(match model.inventory.amqp_port {
                Some(port) => format!("of HAProxy's ports, only {port} is known and verified"),
                None => "no port of HAProxy is known, so none is verified; set `amqp_port`".into(),
            });
        }
        lines
    }
}

/// The test that a port which works now does so in the same way, from the same machine.
fn as_before(trial: &PortTrial) -> Option<PortTest> {
    let (from, reply) = trial.working()?;
    Some(PortTest {
        port: ClientPort {
            has_tls: reply.offers.contains(&Offer::Certificate),
            is_proxied: reply.offers.contains(&Offer::ProxyHeader),
            ..trial.test.port.clone()
        },
        from: vec![from.clone()],
        offers: reply.offers.clone(),
        requirement: Requirement::AsBefore,
    })
}
