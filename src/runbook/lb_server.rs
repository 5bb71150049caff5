//! Owns `lb-server`: sets a server to the same state on every load balancer. If one refuses, the
//! others are put back, so that no load balancer uses a server that another has taken out. With a
//! deadline, the sessions of a server that gets no new clients are awaited, and then shut.

mod sessions;

use super::checks::{BALANCERS, NO_STRANGER, SERVERS_SETTABLE};
use super::hint::{Completion, Typing};
use super::judge::balancers;
use super::prelude::*;
use super::question::BalancerServer;
use super::rotation::SOCKET_DEADLINE;
use super::rotation::socket;
use crate::action::Patience;
use crate::invocation::haproxy::{ServerState, SetServer};
use crate::model::balancer::{ServerRow, ServerStatus};
use crate::model::front::BalancerState;
use crate::model::inventory::BalancerEntry;
use crate::model::name::HaproxyName;
use crate::model::path::KnownServer;
use crate::model::policy::given_name;

pub(super) static LB_SERVER: RunbookSpec = RunbookSpec {
    name: "lb-server",
    known_as: &["haproxy set server"],
    group: Group::Front,
    words: "drain, disable or reweight a server on every HAProxy",
    details: "If one load balancer refuses, the others are reverted. A restart or reload of \
        HAProxy undoes it.",
    args: &[
        Arg {
            key: "server",
            place: Place::Word,
            takes: Takes::Text(|text| fault(given_name(text, "a server"))),
            value: "SERVER",
            label: "server",
            help: "its name in haproxy.cfg, or BACKEND/SERVER",
            ask: Some(ask_server),
            ..OPTION
        },
        Arg {
            key: "to",
            place: Place::Word,
            takes: Takes::Text(|text| fault(text.parse::<ServerState>())),
            value: "drain|maint|ready|weight=N",
            label: "do",
            help: "drain: no new clients; maint: no checks either; ready: clients again; weight=N: its share",
            ask: Some(|asking| {
                let is_aside = selected(asking).any(|it| it.server.status.is_set_aside());
                Prompt::Text(if is_aside { "ready" } else { "drain" }.to_owned())
            }),
            completes: words,
            ..OPTION
        },
        Arg {
            key: "shut-after",
            takes: Takes::Text(|text| fault(text.parse::<Patience>())),
            value: "DURATION",
            label: "shut after",
            help: "with drain or maint: close the remaining sessions after this time (90s, 10m)",
            ..OPTION
        },
    ],
    make: Some(|given| {
        let to = given.read("to", str::parse)?;
        let shut_after = given.has("shut-after");
        let shut_after = shut_after.then(|| given.read("shut-after", str::parse));
        if shut_after.is_some() && !matches!(to, ServerState::Drain | ServerState::Maint) {
            let why = "sessions can be closed only after drain or maint";
            return Err(Fault::new("shut-after", why));
        }
        Ok(Action::LbServer {
            server: given.read("server", |text| given_name(text, "a server"))?,
            to,
            shut_after: shut_after.transpose()?,
        })
    }),
    tier: |action| {
        let takes_out = matches!(
            action,
            Action::LbServer {
                to: ServerState::Drain | ServerState::Maint,
                ..
            }
        );
        if takes_out {
            Tier::Disrupt
        } else {
            Tier::Change
        }
    },
    forbids: |asked| {
        let mut balancers = asked.model.inventory.balancers();
        let none = || "your configuration names no load balancer".to_owned();
        balancers.next().is_none().then(none)
    },
    ..USUAL
};

/// Every server of the brokers on any load balancer, by its last statistics.
pub(super) fn known(model: &Model) -> impl Iterator<Item = KnownServer<'_>> {
    let balancers = model.inventory.balancers();
    balancers.flat_map(|(host, _)| model.known_servers(&host.name))
}

/// The servers with this name.
fn named<'m>(model: &'m Model, wanted: &str) -> Vec<KnownServer<'m>> {
    let is_called = |known: &KnownServer<'_>| {
        let (backend, server) = (known.backend.name.raw(), known.server.name.raw());
        server == wanted || wanted.split_once('/') == Some((backend, server))
    };
    known(model).filter(is_called).collect()
}

/// The selected server, on each load balancer.
fn selected<'m>(asking: &Asking<'m>) -> impl Iterator<Item = KnownServer<'m>> {
    let wanted = asking.server.clone();
    let is_it = move |known: &KnownServer<'_>| {
        let wanted = wanted.as_ref();
        wanted.is_some_and(|wanted| known.subject(None).is_about(wanted))
    };
    known(asking.model).filter(is_it)
}

/// Its name, with its backend only where another one has a server of that name.
fn called(model: &Model, it: KnownServer<'_>) -> String {
    let is_other = |other: KnownServer<'_>| {
        other.server.name == it.server.name && other.backend.name != it.backend.name
    };
    if known(model).any(is_other) {
        it.subject(None).name()
    } else {
        it.server.name.to_string()
    }
}

fn ask_server(asking: &Asking<'_>) -> Prompt {
    // The same server may be marked on each load balancer.
    if let Some(refusal) = asking.refuse_several("server", |it| Some(it.server()?.name())) {
        return refusal;
    }
    let mut seen = BTreeSet::new();
    let mut choices = Vec::new();
    for known in known(asking.model) {
        let name = called(asking.model, known);
        if seen.insert(name.clone()) {
            let state = known.server.state();
            choices.push(Choice::new(&name, &name).noted(&state));
        }
    }
    if choices.is_empty() {
        return Prompt::Unanswerable("no load balancer lists a server for the brokers".to_owned());
    }
    let selected = selected(asking).next().map(|it| called(asking.model, it));
    Prompt::pick(choices).beginning_at(&selected.unwrap_or_default())
}

fn words(text: &str, _: Typing<'_>) -> Vec<Completion> {
    let words = ["drain", "maint", "ready", "weight="].into_iter();
    let fitting = words.filter(|word| word.starts_with(text) && *word != text);
    let completion = |word: &str| Completion {
        text: word.to_owned(),
        word: word.to_owned(),
    };
    fitting.map(completion).collect()
}

/// The servers with this name; on a load balancer that has no such name, the servers of the same
/// member.
fn meant<'m>(asked: Asked<'m>, wanted: &str) -> Result<Vec<KnownServer<'m>>, Refusal> {
    let model = asked.model;
    let mut found = named(model, wanted);
    let behind = |known: &KnownServer<'m>| Some(model.member_behind(known.on, known.server)?.0);
    let members: BTreeSet<&NodeName> = found.iter().filter_map(behind).collect();
    let mut checks = Checks::new(asked.action);
    if found.is_empty() {
        let names: BTreeSet<&str> = known(model).map(|it| it.server.name.as_str()).collect();
        if names.is_empty() {
            let reason = "no load balancer has shown its servers yet";
            return checks.refuse(
                reason,
                "check the sources of the load balancers: rmqtop status",
            );
        }
        let reason = format!("no load balancer is known to have a server {wanted} for a broker");
        return checks.refuse(reason, format!("name one of them: {}", and(names)));
    }
    if members.len() > 1 {
        let reason = format!(
            "{wanted} is not the same member everywhere: {}",
            and(members)
        );
        return checks.refuse(reason, "name its backend too: BACKEND/SERVER");
    }
    if let Some(member) = members.first().filter(|_| !wanted.contains('/')) {
        let has_name = |on: &HostName| found.iter().any(|it| it.on == on);
        let others = known(model).filter(|it| behind(it) == Some(*member) && !has_name(it.on));
        let others: Vec<_> = others.collect();
        found.extend(others);
    }
    Ok(found)
}

/// A server on one load balancer, and the command for it.
pub(super) struct ServerCommand<'a> {
    server: &'a ServerRow,
    row: BalancerServer,
    set: SetServer,
}

impl ServerCommand<'_> {
    /// The state to restore.
    fn back(&self) -> Option<ServerState> {
        Some(match (self.set.state, &self.server.status) {
            (ServerState::Weight(_), _) => {
                ServerState::Weight(self.server.weight?.try_into().ok()?)
            }
            (_, ServerStatus::Maint) => ServerState::Maint,
            (_, ServerStatus::Drain(_) | ServerStatus::DrainByAgent) => ServerState::Drain,
            _ => ServerState::Ready,
        })
    }

    fn is(&self, to: ServerState) -> Question {
        Question::server_set(&self.row, to)
    }

    /// The step that sends the command, if `before` holds.
    pub(super) fn step(&self, before: Vec<Question>) -> Step {
        let id = word(self.set.state);
        self.telling(id, self.set.clone()).only_if(before)
    }

    /// Restores its current state; `None` if that is not known.
    pub(super) fn undo(&self, id: &str) -> Option<Step> {
        let state = self.back()?;
        let set = SetServer {
            state,
            ..self.set.clone()
        };
        Some(self.telling(id, set))
    }

    fn telling(&self, id: &str, set: SetServer) -> Step {
        let (on, row, to) = (&self.row.on, &self.row, set.state);
        let title = format!("{} on {on}", deed(row, to));
        Step::new(
            format!("{id} {on} {row}"),
            title,
            on.clone(),
            SOCKET_DEADLINE,
        )
        .sends(Change::Haproxy(set))
        .proved_by([self.is(to)])
    }
}

/// The commands for its servers on one load balancer, or why none is sent.
pub(super) fn commands_for<'a>(
    asked: Asked<'a>,
    host: &HostEntry,
    entry: &BalancerEntry,
    servers: &[KnownServer<'a>],
    to: ServerState,
) -> Result<Vec<ServerCommand<'a>>, Answer> {
    let (model, now, on) = (asked.model, asked.now, &host.name);
    if model.balancer(on, now).is_none() {
        return Err(match model.balancer_state(host, now) {
            BalancerState::Down => warning(format!(
                "HAProxy on {on} is not running, so it gets no command: when it starts, haproxy.cfg \
                 applies"
            )),
            BalancerState::Unreachable => warning(format!(
                "{on} does not answer from here, so it gets no command: if its HAProxy runs, it \
                 continues as before"
            )),
            BalancerState::Up | BalancerState::Unknown => {
                unknown(format!("HAProxy on {on} cannot be asked"))
            }
        });
    }
    if servers.is_empty() {
        return Err(warning(format!("HAProxy on {on} has no such server")));
    }
    let socket = match socket(model, host, entry) {
        Ok(socket) => socket,
        Err(_) if servers.iter().all(|it| balancers::fits(it.server, to)) => {
            return Err(yes(format!("HAProxy on {on} already has this setting")));
        }
        Err(why) => return Err(no_commands(on, &why)),
    };
    let one = |known: &KnownServer<'a>| {
        possible(*known, to)?;
        let name = |name: &Shown| {
            HaproxyName::parse(name.raw()).map_err(|it| no_commands(on, &it.to_string()))
        };
        let (backend, server) = (name(&known.backend.name)?, name(&known.server.name)?);
        let set = SetServer {
            socket: socket.clone(),
            backend,
            server,
            state: to,
            is_down: false,
        };
        let (server, row) = (known.server, BalancerServer::of(on, &set));
        Ok(ServerCommand { server, row, set })
    };
    servers.iter().map(one).collect()
}

fn no_commands(on: &HostName, why: &str) -> Answer {
    no(format!("HAProxy on {on} accepts no commands: {why}"))
        .instead("give every load balancer a `socket` of level admin, and its host `ssh`")
}

/// Refuses a change that HAProxy would not make, or would make without showing it.
fn possible(known: KnownServer<'_>, to: ServerState) -> Result<(), Answer> {
    let (on, name, status) = (known.on, &known.server.name, &known.server.status);
    let is = format!("{name} is {status} on {on}");
    match (to, status) {
        (ServerState::Drain, status) if status.is_down() => Err(no(format!(
            "{is}: HAProxy does not show whether such a server would be drained"
        ))
        .instead(format!("lb-server {name} maint"))),
        (ServerState::Weight(_), status) if status.is_set_aside() => {
            Err(no(format!("{is}: it gets no clients, whatever its weight"))
                .instead(format!("lb-server {name} ready")))
        }
        (_, ServerStatus::MaintByResolution | ServerStatus::MaintVia(_)) => {
            let by = known.server.kept_out_by().unwrap_or_default();
            Err(no(format!("{is}, {by}: a command does not change that")))
        }
        _ => Ok(()),
    }
}

pub(super) fn plan(
    asked: Asked<'_>,
    wanted: &Shown,
    to: ServerState,
    shut_after: Option<Patience>,
) -> Result<Plan, Refusal> {
    let model = asked.model;
    let mut checks = Checks::new(asked.action);
    let servers = meant(asked, wanted.raw())?;
    let (mut all, mut answers) = (Vec::new(), Vec::new());
    for balancer in model.inventory.balancers() {
        let on = &balancer.0.name;
        let own = servers.iter().filter(|it| it.on == on).copied();
        let own: Vec<_> = own.collect();
        match commands_for(asked, balancer.0, balancer.1, &own, to) {
            Ok(commands) => {
                answers.push(yes(format!(
                    "HAProxy on {on} accepts commands on its socket"
                )));
                all.extend(commands);
            }
            // Its sessions can only be shut with a command, even if its servers need none.
            Err(answer) if shut_after.is_some() && answer.verdict == Verdict::Passed => {
                let socket = socket(model, balancer.0, balancer.1);
                answers.push(socket.map_or_else(|why| no_commands(on, &why), |_| answer));
            }
            Err(answer) => answers.push(answer),
        }
    }
    checks.found(&SERVERS_SETTABLE, Answer::gravest(answers));
    if matches!(to, ServerState::Ready | ServerState::Weight(1..)) {
        checks.found(&NO_STRANGER, of_the_cluster(asked, &servers));
    }
    let takes_out = matches!(
        to,
        ServerState::Drain | ServerState::Maint | ServerState::Weight(0)
    );
    let rows: Vec<BalancerServer> = all.iter().map(|it| it.row.clone()).collect();
    if takes_out {
        checks.found(&BALANCERS, balancers::without(model, &rows, asked.now));
    }
    checks.verdict()?;
    let others = takes_out.then_some(Question::others_serve(rows));
    let mut steps = steps(&all, others.as_ref(), to);
    // Comes after the undo steps: a session that cannot be shut must not trigger them.
    let shut = shut_after.map(|after| sessions::steps(&all, wanted, after));
    steps.extend(shut.into_iter().flatten());
    checks.plan(asked, effects(&all, wanted, to, shut_after), steps)
}

/// Clients must not reach a broker outside this cluster.
fn of_the_cluster(asked: Asked<'_>, servers: &[KnownServer<'_>]) -> Answer {
    let (model, now) = (asked.model, asked.now);
    let mut behind = servers.iter();
    let node = behind.find_map(|known| Some(model.member_behind(known.on, known.server)?.0));
    let Some(node) = node else {
        return warning("rmqtop cannot match this server to a member");
    };
    match model.is_member(node, now) {
        Some(true) => yes(format!("{node} is a member")),
        Some(false) => no(format!(
            "{node} is not a member: clients would reach another cluster's broker"
        ))
        .instead(format!("join it first: join {node}")),
        None => warning(format!("whether {node} is a member is not known")),
    }
}

/// One step for each server, and then one that puts each back in case a later one fails.
fn steps(all: &[ServerCommand<'_>], others: Option<&Question>, to: ServerState) -> Vec<Step> {
    let one = |(place, command): (usize, &ServerCommand<'_>)| {
        let so_far = all.iter().take(place).map(|earlier| earlier.is(to));
        command.step(others.cloned().into_iter().chain(so_far).collect())
    };
    let back = |(place, command): (usize, &ServerCommand<'_>)| {
        let step = command.undo("back")?.taking_back(place);
        Some(step)
    };
    let steps = all.iter().enumerate().map(one);
    let ways_back = all.iter().enumerate().filter(|_| all.len() > 1);
    steps.chain(ways_back.filter_map(back)).collect()
}

fn word(to: ServerState) -> &'static str {
    match to {
        ServerState::Ready => "ready",
        ServerState::Drain => "drain",
        ServerState::Maint => "maint",
        ServerState::Weight(_) => "weight",
    }
}

/// Describes the change to a server.
fn deed(row: &BalancerServer, to: ServerState) -> String {
    match to {
        ServerState::Ready => format!("let {row} get clients"),
        ServerState::Drain => format!("drain {row}"),
        ServerState::Maint => format!("put {row} into maintenance"),
        ServerState::Weight(weight) => format!("give {row} weight {weight}"),
    }
}

/// What clients notice, in sentences.
fn effects(
    all: &[ServerCommand<'_>],
    wanted: &Shown,
    to: ServerState,
    shut_after: Option<Patience>,
) -> Vec<String> {
    let sessions: u64 = all
        .iter()
        .filter_map(|command| command.server.sessions)
        .sum();
    let sessions = count(sessions, "session");
    let shut = shut_after.map(|after| sessions::fate(&sessions, after));
    let goes_on = match (to, shut) {
        (ServerState::Drain | ServerState::Maint, Some(fate)) => {
            format!("{wanted} gets no new clients; {fate}")
        }
        (ServerState::Ready, _) => format!("{wanted} gets new clients once its checks succeed"),
        (ServerState::Weight(1..), _) => {
            format!("{wanted} gets a different share of the new clients")
        }
        (ServerState::Drain | ServerState::Weight(0), _) => {
            format!(
                "{wanted} gets no new clients; its {sessions} can continue until the clients leave"
            )
        }
        (ServerState::Maint, _) => format!(
            "{wanted} gets no new clients; its {sessions} can continue, unless haproxy.cfg closes \
             them (`on-marked-down shutdown-sessions`)"
        ),
    };
    vec![
        goes_on,
        "a restart or reload of HAProxy undoes it".to_owned(),
    ]
}
