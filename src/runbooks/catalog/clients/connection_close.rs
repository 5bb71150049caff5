//! Owns `connection-close`: brokers close client connections. The clients then reconnect (to a load
//! balancer after an outage, or with new rights) or stay away.

use crate::arguments::Answers;
use crate::catalog::policy;
use crate::prelude::*;
use rmqtop_commands::ApiCall;
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::{ConnectionRow, Page};

pub(crate) static CLOSE: RunbookSpec = RunbookSpec {
    name: "connection-close",
    known_as: &["close_connection", "close_all_connections"],
    group: Group::Clients,
    words: "close client connections; clients may reconnect",
    details: "Name the connections, or name a user to close all of that user's connections.",
    args: &[
        Arg {
            key: "connections",
            place: Place::Words,
            takes: Takes::Text(|text| fault(given_name(text, "a connection"))),
            value: "CONNECTION",
            help: "their full names; for a client's address or application, the plan lists those",
            ask: Some(marked_or_selected),
            ..OPTION
        },
        Arg {
            key: "user",
            takes: Takes::Text(|text| fault(given_name(text, "a user"))),
            value: "USER",
            help: "closes every connection of this user",
            ask: Some(|asking| {
                // Only marked or selected connections can be chosen.
                if asking.connections.is_empty() {
                    Prompt::Text(String::new())
                } else {
                    Prompt::Settled
                }
            }),
            ..OPTION
        },
        Arg {
            key: "reason",
            takes: Takes::Text(|text| fault(reason(text))),
            value: "TEXT",
            help: "the reason given to clients and in the broker's log",
            default: Some("closed by an operator"),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    make: Some(|given| {
        let (connections, user) = named(given)?;
        let reason = given.read("reason", reason)?;
        Ok(Action::ConnectionClose {
            connections,
            user,
            reason,
        })
    }),
    harm: |action| {
        let is_one =
            matches!(action, Action::ConnectionClose { connections, .. } if connections.len() == 1);
        if is_one { Harm::None } else { Harm::Disruption }
    },
    forbids: no_member_runs,
    requires: Requirements {
        asks: &[Ask::Of(SourceKind::Connections)],
        follow_ups,
        optional_tag: Some((ADMINISTRATOR, "to close the connections of other users")),
        ..API_ONLY
    },
    ..USUAL
};

/// The maximum number of named connections in one run; each gets its own step.
const MOST: usize = 50;
/// How many of a user's connections are tracked, to verify that they close.
const REMEMBERED: usize = 200;
const DEADLINE: Duration = Duration::from_secs(30);

fn marked_or_selected(asking: &Asking<'_>) -> Prompt {
    let choice = |row: &ConnectionRow| {
        let user = row.user.as_ref().map(|user| format!("user {user}"));
        let name = &row.name;
        Choice::new(name.raw(), name.as_str()).noted(&user.unwrap_or_default())
    };
    let mut choices: Vec<Choice> = asking.connections.iter().map(choice).collect();
    match asking.connections.as_slice() {
        [] => Prompt::Settled,
        [one] => {
            let all = one.user.as_ref().map(|user| {
                let words = format!("every connection of the user {user}");
                Choice::new("", &words).with("user", user.raw())
            });
            choices.extend(all);
            Prompt::pick(choices)
        }
        _ => Prompt::Marks(choices, Marked::Each),
    }
}

fn named(given: &Answers) -> Result<(Vec<Shown>, Option<Shown>), Fault> {
    let names = given.all("connections");
    let connections: Vec<Shown> = names.iter().map(|name| Shown::new(name)).collect();
    let user = given.has("user").then(|| given.shown("user"));
    match (connections.len(), &user) {
        (0, None) => Err(Fault::whole(
            "name a connection, or a user: --user USER".to_owned(),
        )),
        (1.., Some(_)) => Err(Fault::new("user", "name connections or a user, not both")),
        (all, _) if all > MOST => {
            let words = format!("{} are too many for one run: at most {MOST}", names.len());
            Err(Fault::new("connections", &words))
        }
        _ => Ok((connections, user)),
    }
}

/// The target is the member whose management API gets the requests.
pub(crate) fn plan(
    target: Target<'_>,
    connections: &[Shown],
    user: Option<&Shown>,
    reason: &Shown,
) -> Result<Draft, Refusal> {
    let names = connections.iter().chain(user).map(Shown::raw);
    let mut checks = policy::changing(target, names)?;
    let (answer, rows) = meant(target, connections, user);
    // The broker lets everybody close their own connections.
    let asker = target.model.user.last();
    let mut owners = rows.iter().map(|it| it.user.as_ref()).chain(user.map(Some));
    if owners.any(|owner| owner != asker.map(|it| &it.name)) {
        checks.make(&MAY_ADMINISTER, target);
    }
    checks.found(&CONNECTION_THERE, answer);
    checks.verdict()?;
    let close = |id: &str, what: String, call, names: Vec<Shown>| {
        policy::asks(target, id, what, DEADLINE, call)
            .done_when([Question::connections_closed(names)])
    };
    // On 3.10 the request for all connections of a user fails, unless an administrator sends it.
    let at_once = user.filter(|_| asker.is_none_or(|it| it.has_any(ADMINISTRATOR.names)));
    let found: Vec<Shown> = rows.iter().map(|row| row.name.clone()).collect();
    let connections = user.map_or(connections, |_| &found);
    if at_once.is_none() && connections.len() > MOST {
        let reason =
            format!("only an administrator can close more than {MOST} connections in one run");
        return checks.refuse(
            reason,
            format!(
                "name some of those that {} shows",
                target.model.aim.quoted(Rmqtop::Connections)
            ),
        );
    }
    if at_once.is_none()
        && let Some(name) = shared_name(target.model, connections)
    {
        return checks.refuse(
            format!("several connections are named {name}, as on a Unix socket, and the broker may close any of them"),
            "as an administrator, close all connections of its user with --user",
        );
    }
    let steps = if let Some(user) = at_once {
        let closed = connections.iter().take(REMEMBERED).cloned();
        let request = ApiCall::CloseUser {
            user: user.clone(),
            reason: reason.clone(),
        };
        let what = format!("close {} of user {user}", count(rows.len(), "connection"));
        vec![close("close", what, request, closed.collect())]
    } else {
        let one = |(place, name): (usize, &Shown)| {
            let request = ApiCall::CloseConnection {
                name: name.clone(),
                reason: reason.clone(),
            };
            let id = match connections.len() {
                1 => "close".to_owned(),
                _ => format!("close-{}", place + 1),
            };
            close(&id, format!("close {name}"), request, vec![name.clone()])
        };
        connections.iter().enumerate().map(one).collect()
    };
    checks.plan(target, effects(&rows), steps)
}

/// One of `names` that more than one connection has.
fn shared_name<'n>(model: &Model, names: &'n [Shown]) -> Option<&'n Shown> {
    let rows = &model.connections.last()?.rows;
    names
        .iter()
        .find(|name| rows.iter().filter(|row| row.name == **name).count() > 1)
}

/// A connection is listed with the first statistics after it has opened.
fn follow_ups(Asked { action, model, .. }: Asked<'_>) -> Vec<Fact> {
    let Action::ConnectionClose {
        connections, user, ..
    } = action
    else {
        return Vec::new();
    };
    let is_missing = |page: &Page<ConnectionRow>| {
        let found = page
            .rows
            .iter()
            .filter(|row| is_meant(row, connections, user.as_ref()));
        found.count() < connections.len().max(1)
    };
    Vec::from_iter(
        model
            .connections
            .last()
            .is_some_and(is_missing)
            .then_some(Fact::NewStatistics),
    )
}

fn is_meant(row: &ConnectionRow, connections: &[Shown], user: Option<&Shown>) -> bool {
    match user {
        Some(user) => row.user.as_ref() == Some(user),
        None => connections.contains(&row.name),
    }
}

/// The connections to close, if they are known.
fn meant<'a>(
    target: Target<'a>,
    connections: &[Shown],
    user: Option<&Shown>,
) -> (Judgement, Vec<&'a ConnectionRow>) {
    let fresh = freshness_limit(SourceKind::Connections);
    let Some(page) = target.model.connections.current(target.now, fresh) else {
        let why = target.model.connections.absence(target.now);
        return (
            unknown(format!("the connections are not known: {why}")),
            Vec::new(),
        );
    };
    let rows = page
        .rows
        .iter()
        .filter(|row| is_meant(row, connections, user));
    let rows: Vec<&ConnectionRow> = rows.collect();
    let answer = match (rows.len(), user) {
        (0, Some(user)) => no(format!(
            "user {user} has no connection that is older than a few seconds"
        ))
        .instead(advice!(
            "to keep out a client that reconnects all the time: {}",
            Runbook::ConnectionLimit
                .command()
                .word("0")
                .option("user", user.raw())
                .run(&target.model.aim)
        )),
        (found, None) if found < connections.len() => {
            let is_gone = |name: &&Shown| !rows.iter().any(|row| row.name == **name);
            let gone = some(connections.iter().filter(is_gone));
            match full_names(target.model, page, connections) {
                Some(names) => no(format!("not the full name of a connection: {gone}")).instead(
                    Runbook::ConnectionClose
                        .command()
                        .words(names)
                        .run(&target.model.aim),
                ),
                None => no(format!(
                    "already closed, or not a connection's name: {gone}"
                )),
            }
        }
        (found, _) => yes(format!("{} found", count(found, "connection"))),
    };
    (answer, rows)
}

/// The arguments for the connections of these addresses or applications, as the lists show them. A run needs full names,
/// or it would close the new connections of an application when it is resumed.
fn full_names(model: &Model, page: &Page<ConnectionRow>, given: &[Shown]) -> Option<Vec<Shown>> {
    let is_alias = |row: &ConnectionRow| {
        let identity = model.identity_of(row);
        let mut aliases = vec![identity.name.to_string(), identity.application.to_string()];
        let own = row
            .ends
            .and_then(|ends| model.behind_balancer(ends, row.connected_at));
        for address in row.ends.map(|ends| ends.client).into_iter().chain(own) {
            aliases.push(address.to_string());
        }
        given.iter().any(|name| aliases.contains(&name.to_string()))
    };
    let rows = page
        .rows
        .iter()
        .filter(|row| is_alias(row) || given.contains(&row.name));
    let names: Vec<_> = rows.take(MOST).map(|row| row.name.clone()).collect();
    page.rows.iter().any(is_alias).then_some(names)
}

/// What clients notice, in sentences.
fn effects(rows: &[&ConnectionRow]) -> Vec<Effect> {
    let mut applications: Vec<String> = rows
        .iter()
        .filter_map(|row| row.given_name.as_ref().or(row.user.as_ref()))
        .map(ToString::to_string)
        .collect();
    applications.order();
    applications.dedup();
    vec![
        Effect::interruption(format!(
            "{} of {} will be closed; most clients reconnect within seconds, perhaps to another \
             node",
            count(rows.len(), "connection"),
            some(applications)
        ))
        .leading(),
        Effect::change(
            "their unacknowledged messages are redelivered, and their exclusive queues are deleted",
        ),
    ]
}

/// A reason travels in an HTTP header.
fn reason(text: &str) -> Result<Shown, String> {
    match text.chars().find(|c| !c.is_ascii()) {
        Some(c) => Err(format!("clients would not get {c:?}: use ASCII only")),
        None => given_name(text, "a reason").map_err(|fault| fault.to_string()),
    }
}
