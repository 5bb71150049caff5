//! Owns `vip-drill`: deliberately causes a fault on the VIP holder. Another host must take the VIP and
//! serve clients; the drill measures how long clients are affected, and then repairs the fault.

use super::vip_move::{After, VIP_MOVE, afterwards, holder, ready};
use crate::conditions::judge::{balancers, config, fresh, front};
use crate::plan::{Capture, Drill};
use crate::prelude::*;
use crate::templates::haproxy::place::client_port;
use rmqtop_commands::{DrillFault, DrillVerb};
use rmqtop_model::{ConfigKind, Failing, Preempts, Takeover, VipView};
use std::net::SocketAddr;

/// The ids of the steps whose times the report of a drill uses. Journals hold them.
impl Drill {
    pub(crate) const CLIENTS_STEP: &str = "clients";
    pub(crate) const REPAIR_STEP: &str = "mend";
}

pub(crate) static VIP_DRILL: RunbookSpec = RunbookSpec {
    name: "vip-drill",
    known_as: &["failover test"],
    group: Group::Front,
    words: "test whether another host takes the VIP in time",
    details: "Causes a fault on the host that holds the VIP, measures how long clients are \
        affected, and repairs it.",
    args: &[
        Arg {
            key: "mode",
            takes: Takes::OneOf(&[
                ("keepalived", "keepalived stops there: the usual handover"),
                ("haproxy", "HAProxy stops there: does keepalived notice?"),
                ("hang", "HAProxy hangs there: does its check notice?"),
                ("host", "the host is cut off from the network"),
            ]),
            value: "MODE",
            label: "what fails",
            help: "what fails on the VIP holder: keepalived, haproxy, hang or host",
            default: Some("keepalived"),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::Disruption,
    forbids: VIP_MOVE.forbids,
    outside: Some(Outside {
        programs: &[Program::Haproxy, Program::Keepalived],
        why: "which systemd would not start again if the drill were interrupted",
        instead: || {
            advice!(
                "stop and start the program yourself: {}",
                Runbook::Service
                    .command()
                    .placeholder("HOST")
                    .word("keepalived")
                    .word("stop")
            )
        },
    }),
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::ConfigFiles),
            Ask::Of(SourceKind::Settings),
        ],
        tags: &[],
        ..on_hosts(&[Tool::Service])
    },
    ..USUAL
};

/// Members count each other as gone after 45 seconds at the earliest, unless `net_ticktime` is changed.
const LONGEST_CUT: Duration = Duration::from_secs(40);
/// Another host must have the VIP within this time, regardless of the forecast.
const PATIENCE: Duration = Duration::from_secs(20);
/// The time for a host to come back, and for its checks to pass.
const BACK: Duration = Duration::from_secs(90);
/// A flapping VIP would show within this time.
const SETTLED: Duration = Duration::from_secs(6);
/// How long the fault stays for the old clients to reconnect. An idle one notices only at its next
/// heartbeat, which may take longer.
const RECONNECTS: Duration = Duration::from_secs(15);

fn other_mode() -> Advice {
    advice!(
        "try another mode: {}",
        Runbook::VipDrill.command().option("mode", "keepalived")
    )
}

/// The hosts and the fault of a drill.
struct Scene<'a> {
    from: &'a HostEntry,
    held: Vec<VipView>,
    mode: Failing,
    /// The node that is cut off with the host.
    node: Option<&'a NodeName>,
    /// Whether the VIP comes back afterwards.
    after: After,
    /// How long another host may take to acquire the VIP.
    patience: Duration,
}

pub(crate) fn plan(asked: Asked<'_>, mode: Failing) -> Result<Draft, Refusal> {
    let (model, now) = (asked.model, asked.now);
    let mut checks = Checks::new(asked.action);
    let vips = model.vips(now);
    let from = holder(asked, &vips)?;
    asked.reached(from)?;
    let on = &from.name;
    possible(asked, from, mode)?;
    let held: Vec<VipView> = vips
        .into_iter()
        .filter(|vip| vip.holders.contains(on))
        .collect();
    checks.found(&FRESH, fresh::front(model, on, Front::Keepalived, now));
    checks.found(&VIP_READY, ready(asked.model, &held, None));
    checks.verdict()?;
    let standbys = held.iter().flat_map(|vip| &vip.standbys);
    let standbys = standbys.filter_map(|host| model.inventory.host(host));
    let serving = standbys.map(|host| front::awaits(model, host, now));
    checks.found(&FRONT_SERVES, Judgement::gravest(serving));
    let node = cut_off(asked, from, mode)?;
    if let Some(node) = node {
        checks.of_stop(asked.at(node)?, NOT_RUNNING);
    }
    let Some((vip, port)) = held.first().zip(port(asked, from)) else {
        return checks.refuse(
            "the client port on the VIP is not known",
            "add `amqp_port` to the cluster in your configuration",
        );
    };
    let at = SocketAddr::new(vip.address, port);
    let takeover = model.takeover(on, vip.address, mode, now);
    checks.found(&TAKEN_OVER, foreseen(&takeover, mode));
    let within = match &takeover {
        Takeover::By(_, within) => *within,
        Takeover::Never(_) | Takeover::Unknown(_) => Duration::ZERO,
    };
    let scene = Scene {
        after: afterwards(asked, from, &held),
        patience: PATIENCE.max(within + Duration::from_secs(10)),
        from,
        held,
        mode,
        node,
    };
    let hosts = model.inventory.vrrp_hosts();
    let drill = Drill {
        at,
        hosts: hosts.map(|host| host.name.clone()).collect(),
        foretold: takeover.to_string(),
        lasts: scene.lasts(),
        capture: scene.capture(asked),
    };
    let effects = scene.effects(&takeover);
    Ok(checks
        .plan(asked, effects, scene.steps(asked))?
        .measuring(drill))
}

/// Whether this can fail on the host, and be measured from here.
fn possible(asked: Asked<'_>, from: &HostEntry, mode: Failing) -> Result<(), Refusal> {
    let on = &from.name;
    let mut checks = Checks::new(asked.action);
    if matches!(mode, Failing::Haproxy | Failing::Hang) && from.balancer.is_none() {
        let reason = format!("{on} holds the VIP, and your configuration names no HAProxy there");
        return checks.refuse(reason, other_mode());
    }
    if mode == Failing::Host && from.access == Access::Local {
        let reason = format!("rmqtop runs on {on}, and would cut itself off");
        return checks.refuse(reason, "run it on another machine");
    }
    Ok(())
}

/// The node that the fault cuts off. It may be declared in another entry for the same machine.
fn cut_off<'a>(
    asked: Asked<'a>,
    from: &HostEntry,
    mode: Failing,
) -> Result<Option<&'a NodeName>, Refusal> {
    let nodes = asked.model.inventory.nodes();
    let nodes = nodes.filter(|(host, _)| mode == Failing::Host && host.machine == from.machine);
    let nodes: Vec<&NodeName> = nodes.map(|(_, node)| node).collect();
    // A member only reports whether the quorums survive without itself.
    if nodes.len() > 1 {
        let reason = format!(
            "{} run on one host: the drill would cut them off at once",
            and(&nodes)
        );
        return Checks::new(asked.action).refuse(reason, other_mode());
    }
    Ok(nodes.first().copied())
}

/// The client port, from rmqtop's configuration or else from HAProxy's.
fn port(asked: Asked<'_>, on: &HostEntry) -> Option<u16> {
    asked.model.inventory.amqp_port.or_else(|| {
        let balancer = on.balancer.as_ref()?;
        let file = config::file(asked.model, &on.name, ConfigKind::Haproxy, asked.now);
        client_port(&file.ok()?.lines, balancer.backend.as_deref())
    })
}

fn foreseen(takeover: &Takeover, mode: Failing) -> Judgement {
    let words = takeover.to_string();
    match takeover {
        Takeover::By(..) => yes(match mode {
            Failing::Haproxy | Failing::Hang => format!("{words}, if its check notices the fault"),
            Failing::Keepalived | Failing::Host => words,
        }),
        Takeover::Never(_) => no(words),
        Takeover::Unknown(_) => unknown(words),
    }
}

impl Scene<'_> {
    /// How long the fault lasts if nobody ends it earlier.
    fn lasts(&self) -> Duration {
        match self.mode {
            Failing::Host => self.patience.min(LONGEST_CUT),
            Failing::Keepalived | Failing::Haproxy | Failing::Hang => self.patience * 2,
        }
    }

    /// The fault to inject, and its step title.
    fn fault(&self) -> (DrillFault, String) {
        let (on, services) = (&self.from.name, &self.from.services);
        match self.mode {
            Failing::Keepalived => {
                let fault = DrillFault::Stops(services.keepalived.clone());
                (fault, format!("stop keepalived on {on}"))
            }
            Failing::Haproxy => {
                let fault = DrillFault::Stops(services.haproxy.clone());
                (fault, format!("stop HAProxy on {on}"))
            }
            Failing::Hang => {
                let fault = DrillFault::Hangs(services.haproxy.clone());
                (fault, format!("freeze HAProxy on {on}"))
            }
            Failing::Host => {
                let title = format!("cut {on} off from the network");
                (DrillFault::CutOff, title)
            }
        }
    }

    /// What must run on the host after the drill.
    fn programs(&self) -> Vec<Front> {
        let haproxy = self.from.balancer.as_ref().map(|_| Front::Haproxy);
        std::iter::once(Front::Keepalived).chain(haproxy).collect()
    }

    fn runs(&self) -> Vec<Question> {
        let runs = |program| Question::front_runs(&self.from.name, program);
        self.programs().into_iter().map(runs).collect()
    }

    fn taken(&self) -> Vec<Question> {
        let taken = |vip: &VipView| Question::vip_taken(vip.address, &self.from.name);
        self.held.iter().map(taken).collect()
    }

    /// Where the VIPs are after the drill.
    fn settled(&self) -> Vec<Question> {
        let host = match (self.mode, self.after) {
            // Both hosts held the VIP, and now they agree again.
            (Failing::Host, _) => None,
            (_, After::Stopped) => Some(self.from.name.clone()),
            (_, After::Standby) => return self.taken(),
        };
        let with = |vip: &VipView| Question::vip_with(vip.address, &host);
        self.held.iter().map(with).collect()
    }

    /// The time until the VIP is where it should be.
    fn back(&self, asked: Asked<'_>) -> Duration {
        let on = &self.from.name;
        let delays = self.held.iter().filter_map(|vip| {
            match asked.model.instance(on, vip.address, asked.now)?.preempts() {
                Preempts::After(delay) => Some(delay),
                Preempts::AtOnce | Preempts::Never => None,
            }
        });
        BACK + delays.max().unwrap_or_default()
    }

    fn begin(&self) -> Step {
        let (fault, title) = self.fault();
        let lasts = self.lasts();
        let services = self.programs().into_iter();
        let services = services.map(|program| self.from.services.of(program).clone());
        let verb = DrillVerb::Begin {
            fault,
            services: services.collect(),
            lasts,
        };
        let seconds = lasts.as_secs();
        let title =
            format!("{title}, for at most {seconds} s, and wait for another host to take the VIP");
        let quorum = self.node.map(Question::not_quorum_critical);
        Step::new("drill", title, self.from.name.clone(), self.patience)
            .sends(Change::Drill { verb })
            .only_if(Vec::from_iter(quorum))
            .done_when(self.taken())
            .steady_for(Duration::from_secs(1))
    }

    /// A standby hears the holder's adverts, and sends its own afterwards.
    fn capture(&self, asked: Asked<'_>) -> Option<Capture> {
        let (model, now, vip) = (asked.model, asked.now, self.held.first()?);
        let on = vip.standbys.first()?.clone();
        let senders = model.inventory.vrrp_hosts().flat_map(|host| {
            let listed = model
                .address(&host.name, now)
                .into_iter()
                .flat_map(|it| &it.addresses);
            let own = listed.filter(|it| it.flaw().is_none() && it.address != vip.address);
            own.map(|it| (it.address, host.name.clone()))
        });
        Some(Capture {
            router_id: model
                .instance(&on, vip.address, now)
                .and_then(|it| it.router_id),
            senders: senders.collect(),
            on,
        })
    }

    /// Waits for the clients of the holder to arrive on the standbys; `None` if it has none.
    fn clients(&self, asked: Asked<'_>) -> Option<Step> {
        let sessions = |on: &[HostName]| balancers::sessions(asked.model, on, asked.now);
        let standbys = &self.held.first()?.standbys;
        let old = sessions(std::slice::from_ref(&self.from.name)).filter(|some| *some > 0)?;
        let back = Question::sessions_back(standbys, old + sessions(standbys)?);
        let title = format!(
            "wait at most {} s for {} to reconnect",
            RECONNECTS.as_secs(),
            count(old, "client")
        );
        let step = Step::new(
            Drill::CLIENTS_STEP,
            title,
            standbys.first()?.clone(),
            RECONNECTS,
        );
        Some(step.done_when([back]).going_on())
    }

    fn steps(&self, asked: Asked<'_>) -> Vec<Step> {
        let on = &self.from.name;
        let step = |id: &str, title: String| Step::new(id, title, on.clone(), self.back(asked));
        let whole = [self.runs(), self.settled()].concat();
        let mut steps = vec![self.begin()];
        steps.extend(self.clients(asked));
        if self.mode == Failing::Host {
            let back = step("back", format!("wait until {on} is back"));
            steps.push(back.done_when(whole).steady_for(SETTLED));
            return steps;
        }
        let title = match self.after {
            After::Stopped => format!("repair the fault, and wait for the VIP to return to {on}"),
            After::Standby => format!("repair the fault: {on} is the standby"),
        };
        let verb = DrillVerb::End;
        let end = Change::Drill { verb };
        let repair = step(Drill::REPAIR_STEP, title)
            .sends(end.clone())
            .done_when(whole);
        let undo = step("undo", format!("repair the fault on {on}")).sends(end);
        let undo = undo.done_when(self.runs()).taking_back(0);
        steps.extend([repair.steady_for(SETTLED), undo]);
        steps
    }

    /// What clients notice, in sentences.
    fn effects(&self, takeover: &Takeover) -> Vec<Effect> {
        let on = &self.from.name;
        let addresses = and(self.held.iter().map(|vip| vip.address));
        let without = match takeover {
            Takeover::By(..) => "until another host has it".to_owned(),
            Takeover::Never(_) | Takeover::Unknown(_) => {
                format!("for up to {} s", self.patience.as_secs())
            }
        };
        let breaks = format!(
            "every connection through {addresses} breaks, and clients cannot connect {without}"
        );
        let back = format!(
            "{addresses} comes back to {on} afterwards, which breaks the connections again"
        );
        let back = (self.after == After::Stopped).then_some(back);
        let node = self.node.map(|node| {
            let seconds = self.lasts().as_secs();
            format!(
                "{node} is cut off for {seconds} s too, and the queues it leads elect new leaders"
            )
        });
        let others = back.into_iter().chain(node).map(Effect::interruption);
        std::iter::once(Effect::interruption(breaks).leading())
            .chain(others)
            .collect()
    }
}
