//! Owns the command that sets one server on one load balancer: whether HAProxy would accept it, its step,
//! and the step that undoes it.

use crate::conditions::judge::balancers;
use crate::conditions::question::BalancerServer;
use crate::prelude::*;
use crate::steps::rotation::{SOCKET_DEADLINE, channel};
use rmqtop_commands::{AdminChannel, ServerState, SetServer};
use rmqtop_model::{
    BalancerEntry, BalancerState, HaproxyName, KnownServer, ServerRow, ServerStatus,
};

/// A server on one load balancer, and the command for it.
pub(crate) struct ServerCommand<'a> {
    pub(super) server: &'a ServerRow,
    pub(super) row: BalancerServer,
    pub(super) set: SetServer,
}

impl ServerCommand<'_> {
    /// The state to restore.
    pub(super) fn back(&self) -> Option<ServerState> {
        Some(match (self.set.state, &self.server.status) {
            (ServerState::Weight(_), _) => {
                ServerState::Weight(self.server.weight?.try_into().ok()?)
            }
            (_, ServerStatus::Maint) => ServerState::Maint,
            (_, ServerStatus::Drain(_) | ServerStatus::DrainByAgent) => ServerState::Drain,
            _ => ServerState::Ready,
        })
    }

    pub(super) fn is(&self, to: ServerState) -> Question {
        Question::server_set(&self.row, to)
    }

    /// The step that sends the command, if `before` holds.
    pub(crate) fn step(&self, before: Vec<Question>) -> Step {
        let id = word(self.set.state);
        self.telling(id, self.set.clone()).only_if(before)
    }

    /// Restores its current state; `None` if that is not known.
    pub(crate) fn undo(&self, id: &str) -> Option<Step> {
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
pub(crate) fn commands_for<'a>(
    asked: Asked<'a>,
    host: &HostEntry,
    entry: &BalancerEntry,
    servers: &[KnownServer<'a>],
    to: ServerState,
) -> Result<Vec<ServerCommand<'a>>, Judgement> {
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
                unknown(format!("HAProxy on {on} cannot be queried"))
            }
        });
    }
    if servers.is_empty() {
        return Err(warning(format!("HAProxy on {on} has no such server")));
    }
    let via = match channel(model, host, entry).and_then(|via| fit(via, to)) {
        Ok(via) => via,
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
            via: via.clone(),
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

/// The channel, if it can set this state.
fn fit(via: AdminChannel, to: ServerState) -> Result<AdminChannel, String> {
    match (&via, to) {
        (AdminChannel::Page(_), ServerState::Weight(_)) => {
            Err("its statistics page cannot set a weight".to_owned())
        }
        _ => Ok(via),
    }
}

/// The answer for a load balancer that cannot be commanded.
pub(super) fn no_commands(on: &HostName, why: &str) -> Judgement {
    no(format!("HAProxy on {on} accepts no commands: {why}"))
        .instead("give every load balancer a `socket` of level admin, and its host `ssh`")
}

/// Refuses a change that HAProxy would not make, or would make without showing it.
fn possible(known: KnownServer<'_>, to: ServerState) -> Result<(), Judgement> {
    let (on, name, status) = (known.on, &known.server.name, &known.server.status);
    let is = format!("{name} is {status} on {on}");
    match (to, status) {
        (ServerState::Drain, status) if status.is_down() => Err(no(format!(
            "{is}: HAProxy does not show whether such a server would be drained"
        ))
        .instead(Advice::from(
            Runbook::LbServer.command().word(name).word("maint"),
        ))),
        (ServerState::Weight(_), status) if status.is_set_aside() => Err(no(format!(
            "{is}: it gets no clients, whatever its weight"
        ))
        .instead(Advice::from(
            Runbook::LbServer.command().word(name).word("ready"),
        ))),
        (_, ServerStatus::MaintByResolution | ServerStatus::MaintVia(_)) => {
            let by = known.server.kept_out_by().unwrap_or_default();
            Err(no(format!("{is}, {by}: a command does not change that")))
        }
        _ => Ok(()),
    }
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
