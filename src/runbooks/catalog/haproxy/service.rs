//! Owns `service`: HAProxy or keepalived of one host is started, stopped or reloaded. A program that
//! would refuse its configuration is neither stopped nor reloaded, and the last way for clients to
//! reach a broker stays open.

use crate::action::ServiceOrder;
use crate::conditions::judge::{fresh, front};
use crate::conditions::unmanaged::has;
use crate::effects::disruption::haproxy_has;
use crate::prelude::*;
use crate::steps::deploy::settled;
use rmqtop_model::{ConfigKind, Daemon, UnitState, VipView};

pub(crate) static SERVICE: RunbookSpec = RunbookSpec {
    name: "service",
    known_as: &[
        "haproxy reload",
        "keepalived start",
        "stop haproxy",
        "start haproxy",
        "stop keepalived",
    ],
    group: Group::Front,
    words: "start, stop or reload HAProxy or keepalived",
    details: "The configuration is checked first, so a program that could not start again is never \
        stopped.",
    args: &[
        Arg {
            key: "host",
            place: Place::Word,
            takes: Takes::Text(|text| fault(HostName::parse(text))),
            value: "HOST",
            help: "the host, by its name in your configuration",
            ask: Some(ask_host),
            ..OPTION
        },
        Arg {
            key: "program",
            place: Place::Word,
            takes: Takes::OneOf(&[
                ("haproxy", "the load balancer"),
                ("keepalived", "it keeps the VIP on a host that serves"),
            ]),
            value: "PROGRAM",
            help: "haproxy or keepalived",
            ask: Some(|asking| {
                let programs = [Front::Haproxy, Front::Keepalived];
                let choice = |it: Front| Choice::new(it.into(), &it.to_string());
                let prompt = Prompt::pick(programs.map(choice).to_vec());
                prompt.beginning_at(likely(asking).map_or("", |it| it.program.into()))
            }),
            ..OPTION
        },
        Arg {
            key: "order",
            place: Place::Word,
            takes: Takes::OneOf(ORDERS),
            value: "ORDER",
            label: "do",
            help: "what to do with it",
            ask: Some(|asking| {
                let choice = |(word, help): &(&str, &str)| Choice::new(word, word).noted(help);
                let prompt = Prompt::pick(ORDERS.iter().map(choice).collect());
                let is_down = likely(asking).is_some_and(|it| it.runs == Some(false));
                prompt.beginning_at(if is_down { "start" } else { "reload" })
            }),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |action| {
        let Action::Service { order, .. } = action else {
            return Harm::Disruption;
        };
        match order {
            ServiceOrder::Start | ServiceOrder::Enable => Harm::None,
            ServiceOrder::Stop | ServiceOrder::Restart | ServiceOrder::Reload => Harm::Disruption,
        }
    },
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::ConfigFiles),
            Ask::Of(SourceKind::ConfigCheck),
            Ask::Of(SourceKind::Machine),
            Ask::Of(SourceKind::Settings),
        ],
        tags: &[],
        ..on_hosts(&[Tool::Service])
    },
    ..USUAL
};

/// Longer than an election with the default `advert_int`.
const ELECTION: Duration = Duration::from_secs(5);

const ORDERS: &[(&str, &str)] = &[
    ("start", "it serves again"),
    ("stop", "it stops serving clients"),
    ("restart", "its sessions close"),
    ("reload", "it reads its configuration and keeps running"),
    ("enable", "it starts when its host boots"),
];

const DEADLINE: Duration = Duration::from_secs(60);

/// A program on a host.
#[derive(Debug, Clone, Copy)]
struct Served<'a> {
    host: &'a HostEntry,
    program: Front,
    /// Whether the program runs; `None` if unknown.
    runs: Option<bool>,
}

/// Every declared program on every host.
fn declared<'a>(asking: &Asking<'a>) -> Vec<Served<'a>> {
    let (model, now) = (asking.model, asking.now);
    let on_host = |host: &'a HostEntry| {
        let programs = [Front::Haproxy, Front::Keepalived].into_iter();
        let there = programs.filter(|program| has(host, *program));
        there.map(move |program| Served {
            host,
            program,
            runs: front::runs(model, &host.name, program, now).decided(),
        })
    };
    model.inventory.hosts.iter().flat_map(on_host).collect()
}

/// The best default: prefers the selected host, then a service that is down.
fn likely<'a>(asking: &Asking<'a>) -> Option<Served<'a>> {
    let all = declared(asking);
    let rank = |it: &Served<'_>| (asking.host != Some(&it.host.name), it.runs != Some(false));
    all.into_iter().min_by_key(rank)
}

fn ask_host(asking: &Asking<'_>) -> Prompt {
    if let Some(refusal) = asking.refuse_several("host", |it| asking.model.host_behind(it)) {
        return refusal;
    }
    let Some(first) = likely(asking) else {
        let why = "no HAProxy or keepalived is configured";
        return Prompt::Unanswerable(why.to_owned());
    };
    let mut choices: Vec<Choice> = Vec::new();
    let all = declared(asking);
    for host in all.iter().map(|it| it.host.name.as_str()) {
        if choices.iter().any(|choice| choice.value == host) {
            continue;
        }
        let own = all.iter().filter(|it| it.host.name.as_str() == host);
        let words = own.map(|it| match it.runs {
            Some(true) => format!("{} runs", it.program),
            Some(false) => format!("{} is down", it.program),
            None => format!("{} is not known", it.program),
        });
        let words: Vec<String> = words.collect();
        choices.push(Choice::new(host, host).noted(&words.join(", ")));
    }
    Prompt::pick(choices).beginning_at(first.host.name.as_str())
}

pub(crate) fn plan(
    asked: Asked<'_>,
    host: &HostName,
    program: Front,
    order: ServiceOrder,
) -> Result<Draft, Refusal> {
    let (model, now) = (asked.model, asked.now);
    let entry = find(asked, host, program)?;
    asked.reached(entry)?;
    let mut checks = Checks::new(asked.action);
    checks.found(&FRESH, fresh::front(model, host, program, now));
    let mut step = step(asked, entry, program, order);
    if program == Front::Keepalived && !matches!(order, ServiceOrder::Stop | ServiceOrder::Enable) {
        step = with_one_holder(asked, step);
    }
    let already = Judgement::gravest(step.already.iter().map(|it| it.evaluate(model, now)));
    let is_so = !step.already.is_empty() && already.holds();
    for (check, answer) in of(asked, entry, program, order) {
        if is_so {
            checks.skip(&check, "nothing needs to be done");
        } else {
            checks.found(&check, answer);
        }
    }
    let effects = if is_so {
        Vec::new()
    } else {
        effects(asked, entry, program, order)
    };
    checks.plan(asked, effects, vec![step])
}

fn find<'a>(asked: Asked<'a>, host: &HostName, program: Front) -> Result<&'a HostEntry, Refusal> {
    let inventory = &asked.model.inventory;
    if let Some(entry) = inventory.host(host).filter(|entry| has(entry, program)) {
        return Ok(entry);
    }
    let others = inventory.hosts.iter().filter(|entry| has(entry, program));
    let others: Vec<&HostName> = others.map(|entry| &entry.name).collect();
    let instead = if others.is_empty() {
        format!(
            "add `{}` to that host in your configuration",
            <&str>::from(program)
        )
    } else {
        format!("name {}", and(others))
    };
    let reason = format!("your configuration names no {program} on {host}");
    Checks::new(asked.action).refuse(reason, instead)
}

/// The checks before the operation, with their answers.
fn of(
    asked: Asked<'_>,
    host: &HostEntry,
    program: Front,
    order: ServiceOrder,
) -> Vec<(Check, Judgement)> {
    let (model, now) = (asked.model, asked.now);
    let fits = || front::accepts(model, &host.name, program, now);
    let can_stop = || front::can_stop(model, host, program, now);
    let awaits = || match program {
        Front::Keepalived => (FRONT_SERVES, front::awaits(model, host, now)),
        Front::Haproxy => (FRONT_SERVES, moot("HAProxy does not move the VIP")),
    };
    match order {
        ServiceOrder::Enable => Vec::new(),
        // A start that fails breaks nothing.
        ServiceOrder::Start => vec![(CONFIG_FITS.advising(), fits()), awaits()],
        ServiceOrder::Reload => vec![(CONFIG_FITS, fits())],
        ServiceOrder::Stop => vec![(FRONT_SPARE, can_stop())],
        // A restart may be the only way to repair the program.
        ServiceOrder::Restart => vec![
            (CONFIG_FITS, fits()),
            (FRONT_SPARE.advising(), can_stop()),
            awaits(),
        ],
    }
}

pub(crate) fn step(
    asked: Asked<'_>,
    host: &HostEntry,
    program: Front,
    order: ServiceOrder,
) -> Step {
    let (name, on) = (host.services.of(program).clone(), &host.name);
    let (verb, does) = match order {
        ServiceOrder::Start if has_failed(asked, on, program) => (ServiceVerb::StartAnew, "start"),
        ServiceOrder::Start => (ServiceVerb::Start, "start"),
        ServiceOrder::Stop => (ServiceVerb::Stop, "stop"),
        ServiceOrder::Restart if hangs(asked, on, program) => {
            (ServiceVerb::RestartByForce, "restart")
        }
        ServiceOrder::Restart => (ServiceVerb::Restart, "restart"),
        ServiceOrder::Reload => (ServiceVerb::Reload, "reload"),
        ServiceOrder::Enable => (ServiceVerb::Enable, "enable"),
    };
    let title = if order == ServiceOrder::Enable {
        format!("enable {program} at boot on {on}")
    } else {
        format!("{does} {program} on {on}")
    };
    let step = Step::new(does, title, on.clone(), DEADLINE).sends(Change::Service { name, verb });
    let runs = Question::front_runs(on, program);
    match order {
        ServiceOrder::Start => step.proved_by([runs]),
        ServiceOrder::Stop => step.proved_by([Question::front_stopped(on, program)]),
        ServiceOrder::Enable => step.proved_by([Question::starts_with_host(on, program)]),
        ServiceOrder::Restart => {
            let fits = Question::config_fits(on, program);
            step.only_if([fits]).done_when([runs])
        }
        ServiceOrder::Reload => {
            let fits = Question::config_fits(on, program);
            let step = step.only_if([fits, runs.clone()]).done_when([runs]);
            if program == Front::Haproxy {
                until_reloaded(asked, on, step)
            } else {
                step
            }
        }
    }
}

/// If HAProxy's new process cannot start, as when a port is taken, the old one keeps serving.
fn until_reloaded(asked: Asked<'_>, on: &HostName, step: Step) -> Step {
    let pending = asked.model.pending_faults(on, ConfigKind::Haproxy);
    let is_read = pending.map(|_| Question::file_read(on, ConfigKind::Haproxy));
    step.and_until(is_read).steady_for(settled(Front::Haproxy))
}

/// A program that hangs does not stop when it is asked to.
fn hangs(asked: Asked<'_>, host: &HostName, program: Front) -> bool {
    match program {
        Front::Haproxy => asked.model.balancer_hangs(host, asked.now),
        Front::Keepalived => asked.model.keepalived_is_frozen(host, asked.now),
    }
}

/// systemd may refuse to start a failed service until its count of starts is cleared.
fn has_failed(asked: Asked<'_>, host: &HostName, program: Front) -> bool {
    let (model, now) = (asked.model, asked.now);
    match program {
        Front::Haproxy => {
            let services = model.service(host, now);
            services.is_some_and(|it| it.haproxy == Some(UnitState::Failed))
        }
        Front::Keepalived => {
            let report = model.keepalived(host, now);
            report.is_some_and(|it| it.daemon == Daemon::Failed)
        }
    }
}

/// What clients notice, in sentences.
pub(crate) fn effects(
    asked: Asked<'_>,
    host: &HostEntry,
    program: Front,
    order: ServiceOrder,
) -> Vec<Effect> {
    let (model, now) = (asked.model, asked.now);
    let on = &host.name;
    let vips = model.vips(now);
    let held = vips
        .iter()
        .filter(|vip| vip.is_held_on(on, &model.inventory));
    match (program, order) {
        (Front::Keepalived, ServiceOrder::Start) => {
            let comes = vips.iter().filter(|vip| {
                let is_elsewhere = !vip.holders.is_empty() && !vip.holders.contains(on);
                is_elsewhere && vip.expected.as_ref() == Some(on)
            });
            let words = comes.map(|vip| {
                let (address, from) = (vip.address, and(&vip.holders));
                Effect::interruption(format!(
                    "{address} moves here from {from}: connections through it break, and \
                    clients reconnect"
                ))
            });
            words.collect()
        }
        (_, ServiceOrder::Start | ServiceOrder::Enable)
        | (Front::Keepalived, ServiceOrder::Reload) => Vec::new(),
        (Front::Haproxy, ServiceOrder::Reload) => {
            let sessions = of_reload(asked, on);
            std::iter::once(sessions)
                .chain(returning(asked, on))
                .collect()
        }
        (Front::Haproxy, ServiceOrder::Stop | ServiceOrder::Restart) => {
            let report = model.balancer(on, now);
            let sessions = report.map(|report| model.sessions_on(host, report));
            let closes = match sessions {
                Some(sessions) => Effect::interruption(format!(
                    "{} through {on} close",
                    count(sessions, "session")
                )),
                None => Effect::interruption(format!("every session through {on} closes")),
            };
            let barred = held.map(|vip| {
                let address = vip.address;
                Effect::interruption(format!(
                    "{on} holds {address}: clients that connect there are refused until HAProxy \
                     runs again or keepalived has moved the address"
                ))
            });
            let lost = returning(asked, on).filter(|_| order == ServiceOrder::Restart);
            std::iter::once(closes).chain(barred).chain(lost).collect()
        }
        (Front::Keepalived, ServiceOrder::Stop | ServiceOrder::Restart) => {
            held.map(|vip| moves(vip, on, order)).collect()
        }
    }
}

/// What becomes of the open sessions when HAProxy reloads.
fn of_reload(asked: Asked<'_>, on: &HostName) -> Effect {
    if haproxy_has(asked.model, on, "hard-stop-after") == Some(true) {
        Effect::interruption(format!(
            "every session through {on} closes, because haproxy.cfg has hard-stop-after"
        ))
    } else {
        Effect::change(
            "open sessions stay with the old process until they end, and its statistics no longer count them",
        )
    }
}

/// A keepalived that disagrees with its peers takes the VIP too, but only after it has missed three adverts.
fn with_one_holder(asked: Asked<'_>, step: Step) -> Step {
    let vips = asked.model.vips(asked.now);
    let held = vips.iter().filter(|vip| vip.holders.len() == 1);
    let questions: Vec<Question> = held
        .map(|vip| Question::vip_with(vip.address, None::<HostName>))
        .collect();
    if questions.is_empty() {
        return step;
    }
    step.and_until(questions).steady_for(ELECTION)
}

fn moves(vip: &VipView, from: &HostName, order: ServiceOrder) -> Effect {
    let address = vip.address;
    let to = match vip.standbys.as_slice() {
        [] => format!("{from} gives {address} up, and no host is known to take it"),
        standbys => format!("{address} moves to {}", and(standbys)),
    };
    let back = if order == ServiceOrder::Restart {
        ", and perhaps back"
    } else {
        ""
    };
    Effect::interruption(format!(
        "{to}{back}: connections through it break, and clients reconnect"
    ))
}

/// State set through the runtime socket does not survive a restart.
pub(crate) fn returning(asked: Asked<'_>, on: &HostName) -> Option<Effect> {
    let known = asked.model.known_servers(on);
    let aside = known
        .iter()
        .filter(|known| known.server.status.is_set_aside());
    let names: Vec<_> = aside.map(|known| &known.server.name).collect();
    (!names.is_empty()).then(|| {
        Effect::change(format!(
            "manual settings are lost: {} may get clients again, unless haproxy.cfg keeps it out",
            some(names)
        ))
    })
}
