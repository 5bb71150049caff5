//! Owns `lb-server`: sets a server to the same state on every load balancer. If one refuses, the
//! others are put back, so that no load balancer uses a server that another has taken out. With a
//! deadline, the sessions of a server that gets no new clients are awaited, and then shut.

mod choice;
mod command;
mod keep;
mod sessions;

pub(crate) use choice::known;
pub(crate) use command::{ServerCommand, commands_for};

use crate::action::{Patience, ServerManner};
use crate::advice::undo::with_old_state;
use crate::arguments::hint::{Completion, Typing};
use crate::conditions::checks::{BALANCERS, NO_STRANGER, SERVERS_SETTABLE};
use crate::conditions::judge::balancers;
use crate::conditions::question::BalancerServer;
use crate::effects::effect::Weight;
use crate::prelude::*;
use crate::steps::rotation::channel;
use crate::steps::rotation::file::Rewrite;
use rmqtop_commands::ServerState;
use rmqtop_model::KnownServer;
use rmqtop_model::definitions::policy::given_name;

pub(crate) static LB_SERVER: RunbookSpec = RunbookSpec {
    name: "lb-server",
    known_as: &["haproxy set server"],
    group: Group::Front,
    words: "drain, disable or reweight a server on every HAProxy",
    details: "If one load balancer refuses, the others are reverted. A restart or reload of \
        HAProxy undoes it, unless --keep also writes it into haproxy.cfg.",
    args: &[
        Arg {
            key: "server",
            place: Place::Word,
            takes: Takes::Text(|text| fault(given_name(text, "a server"))),
            value: "SERVER",
            label: "server",
            help: "its name in haproxy.cfg, or BACKEND/SERVER; commas separate several",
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
        Arg {
            key: "keep",
            takes: Takes::Flag {
                field: "manner",
                off: "until HAProxy reloads",
                on: "also in haproxy.cfg",
            },
            label: "lasts",
            help: "also write it into haproxy.cfg, so that it survives a reload; not with drain",
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    make: Some(|given| {
        let to = given.read("to", str::parse)?;
        let shut_after = given.has("shut-after");
        let shut_after = shut_after.then(|| given.read("shut-after", str::parse));
        if shut_after.is_some() && !matches!(to, ServerState::Drain | ServerState::Maint) {
            let why = "sessions can be closed only after drain or maint";
            return Err(Fault::new("shut-after", why));
        }
        if given.has("keep") && to == ServerState::Drain {
            let why = "haproxy.cfg cannot drain a server: use maint or weight=0";
            return Err(Fault::new("keep", why));
        }
        Ok(Action::LbServer {
            manner: if given.has("keep") {
                ServerManner::Keep
            } else {
                ServerManner::Runtime
            },
            server: given.read("server", |text| given_name(text, "a server"))?,
            to,
            shut_after: shut_after.transpose()?,
        })
    }),
    harm: |action| {
        let takes_out = matches!(
            action,
            Action::LbServer {
                to: ServerState::Drain | ServerState::Maint,
                ..
            }
        );
        if takes_out {
            Harm::Disruption
        } else {
            Harm::None
        }
    },
    forbids: |asked| {
        let mut balancers = asked.model.inventory.balancers();
        let none = || "your configuration names no load balancer".to_owned();
        balancers.next().is_none().then(none)
    },
    requires: Requirements {
        asks: &[Ask::Of(SourceKind::ConfigFiles)],
        tags: &[],
        ..on_hosts(&[])
    },
    ..USUAL
};

/// The selected server, on each load balancer.
fn selected<'m>(asking: &Asking<'m>) -> impl Iterator<Item = KnownServer<'m>> {
    let wanted = asking.server.clone();
    let is_it = move |known: &KnownServer<'_>| {
        let wanted = wanted.as_ref();
        wanted.is_some_and(|wanted| known.subject(None).is_about(wanted))
    };
    known(asking.model)
        .chain(choice::side(asking.model))
        .filter(is_it)
}

/// Its name, with its backend only where another one has a server of that name.
fn called(model: &Model, it: KnownServer<'_>) -> String {
    let is_other = |other: KnownServer<'_>| {
        other.server.name == it.server.name && other.backend.name != it.backend.name
    };
    if known(model).all(|amqp| !std::ptr::eq(amqp.server, it.server)) {
        it.full_name()
    } else if known(model).any(is_other) {
        it.subject(None).name()
    } else {
        it.server.name.to_string()
    }
}

fn ask_server(asking: &Asking<'_>) -> Prompt {
    let mut seen = BTreeSet::new();
    let mut choices = Vec::new();
    for known in known(asking.model) {
        let name = called(asking.model, known);
        if seen.insert(name.clone()) {
            let state = known.server.state();
            choices.push(Choice::new(&name, &name).noted(&state));
        }
    }
    for known in choice::side(asking.model) {
        let name = known.full_name();
        if seen.insert(name.clone()) {
            choices.push(Choice::new(&name, &name).noted(&known.server.state()));
        }
    }
    if choices.is_empty() {
        return Prompt::Unanswerable("no load balancer lists a server for the brokers".to_owned());
    }
    // The same server may be marked on each load balancer.
    let is_marked = |it: &KnownServer<'_>| {
        let mut marks = asking.marks.iter().filter_map(Subject::server);
        marks.any(|mark| it.subject(None).is_about(mark))
    };
    let marked = known(asking.model).filter(is_marked);
    let marked: BTreeSet<String> = marked.map(|it| called(asking.model, it)).into_set();
    if marked.len() > 1 {
        let all = Vec::from_iter(marked).join(",");
        choices.insert(0, Choice::new(&all, &all).noted("all marked servers"));
        return Prompt::pick(choices).beginning_at(&all);
    }
    let selected = selected(asking).next().map(|it| called(asking.model, it));
    if let Some(server) = asking.server.as_ref().filter(|_| selected.is_none()) {
        return Prompt::Unanswerable(format!("{server} is not known to lead to a broker"));
    }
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

pub(crate) fn plan(
    asked: Asked<'_>,
    wanted: &Shown,
    to: ServerState,
    shut_after: Option<Patience>,
    manner: ServerManner,
) -> Result<Draft, Refusal> {
    let model = asked.model;
    let mut checks = Checks::new(asked.action);
    let mut servers: Vec<KnownServer<'_>> = Vec::new();
    for name in wanted.raw().split(',') {
        let mut found = choice::meant(asked, name)?;
        found.retain(|new| !servers.iter().any(|it| std::ptr::eq(it.server, new.server)));
        servers.extend(found);
    }
    let (all, answer) = commands(asked, &servers, to, shut_after);
    checks.found(&SERVERS_SETTABLE, answer);
    if matches!(to, ServerState::Ready | ServerState::Weight(1..)) {
        checks.found(&NO_STRANGER, of_the_cluster(asked, &servers));
    }
    let takes_out = matches!(
        to,
        ServerState::Drain | ServerState::Maint | ServerState::Weight(0)
    );
    let mut rows: Vec<BalancerServer> = all.iter().map(|it| it.row.clone()).collect();
    let empty = balancers::emptied(model, asked.now);
    rows.retain(|row| !empty.contains(&&row.on));
    if takes_out {
        checks.found(&BALANCERS, balancers::without(model, &rows, asked.now));
    }
    checks.verdict()?;
    let others = takes_out.then_some(Question::others_serve(rows));
    let kept = keep::plan(asked, &servers, to, manner).map_err(|why| {
        let answer = no(why).instead("leave out --keep, and edit haproxy.cfg yourself");
        Checks::refusal(asked.action, &FILE_PLACE, answer)
    })?;
    let mut steps = steps(&all, kept.rewrites, others.as_ref(), to);
    // Comes after the undo steps: a session that cannot be shut must not trigger them.
    let shut = shut_after.map(|after| sessions::steps(&all, wanted, after));
    steps.extend(shut.into_iter().flatten());
    let weight = shut_after.map_or(Weight::Change, |_| Weight::Interruption);
    let mut effects = vec![
        Effect::new(weight, effect(&all, wanted, to, shut_after)).leading(),
        Effect::change(kept.sentence),
    ];
    effects.extend(choice::still_used(asked, &servers, to).filter(|_| takes_out));
    let old: Option<Vec<ServerState>> = all.iter().map(ServerCommand::back).collect();
    let undo = old.and_then(|old| with_old_state(asked.action, old));
    Ok(checks.plan(asked, effects, steps)?.undone_with(undo))
}

/// The commands for all load balancers, and whether every one of them accepts its own.
fn commands<'a>(
    asked: Asked<'a>,
    servers: &[KnownServer<'a>],
    to: ServerState,
    shut_after: Option<Patience>,
) -> (Vec<ServerCommand<'a>>, Judgement) {
    let (mut all, mut answers) = (Vec::new(), Vec::new());
    for (host, entry) in asked.model.inventory.balancers() {
        let on = &host.name;
        let own: Vec<_> = servers.iter().filter(|it| it.on == on).copied().collect();
        match commands_for(asked, host, entry, &own, to) {
            Ok(commands) => {
                let via = commands.first().map(|it| it.set.via.to_string());
                let via = via.unwrap_or_default();
                answers.push(yes(format!("HAProxy on {on} accepts commands on {via}")));
                all.extend(commands);
            }
            // Its sessions can only be shut with a command, even if its servers need none.
            Err(answer) if shut_after.is_some() && answer.verdict == Verdict::Passed => {
                let via = channel(asked.model, host, entry);
                answers.push(via.map_or_else(|why| command::no_commands(on, &why), |_| answer));
            }
            Err(answer) => answers.push(answer),
        }
    }
    (all, Judgement::gravest(answers))
}

/// Clients must not reach a broker outside this cluster.
fn of_the_cluster(asked: Asked<'_>, servers: &[KnownServer<'_>]) -> Judgement {
    let (model, now) = (asked.model, asked.now);
    let nodes: BTreeSet<&NodeName> = servers
        .iter()
        .filter_map(|known| choice::member(model, known))
        .into_set();
    if nodes.is_empty() {
        return warning("rmqtop cannot match this server to a member");
    }
    Judgement::gravest(nodes.into_iter().map(|node| {
        match model.is_member(node, now) {
            Some(true) => yes(format!("{node} is a member")),
            Some(false) => no(format!(
                "{node} is not a member: clients would reach another cluster's broker"
            ))
            .instead(advice!("join it first: {}", Runbook::Join.on(node))),
            None => warning(format!("whether {node} is a member is not known")),
        }
    }))
}

/// One step for each server, and then one that puts each back in case a later one fails.
fn steps(
    all: &[ServerCommand<'_>],
    files: Vec<Rewrite>,
    others: Option<&Question>,
    to: ServerState,
) -> Vec<Step> {
    let one = |(place, command): (usize, &ServerCommand<'_>)| {
        let so_far = all.iter().take(place).map(|earlier| earlier.is(to));
        command.step(others.cloned().into_iter().chain(so_far).collect())
    };
    let back = |(place, command): (usize, &ServerCommand<'_>)| {
        let step = command.undo("back")?.taking_back(place);
        Some(step)
    };
    let mut steps: Vec<Step> = all.iter().enumerate().map(one).collect();
    let mut undo: Vec<Step> = all.iter().enumerate().filter_map(back).collect();
    for Rewrite { write, restore } in files {
        undo.push(restore.taking_back(steps.len()));
        steps.push(write);
    }
    if steps.len() > 1 {
        steps.extend(undo);
    }
    steps
}

/// What clients notice.
fn effect(
    all: &[ServerCommand<'_>],
    wanted: &Shown,
    to: ServerState,
    shut_after: Option<Patience>,
) -> String {
    let sessions: u64 = all
        .iter()
        .filter_map(|command| command.server.sessions)
        .sum();
    let sessions = count(sessions, "session");
    let shut = shut_after.map(|after| sessions::fate(&sessions, after));
    let wanted = if wanted.raw().contains(',') {
        format!("the group {wanted}")
    } else {
        wanted.to_string()
    };
    match (to, shut) {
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
    }
}
