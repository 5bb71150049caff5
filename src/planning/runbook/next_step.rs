//! Owns the rule that no refusal is a dead end. One whose planner named nothing to do gets the step of
//! the check that failed.

use super::checks;
use super::plan::{Refusal, Verdict};
use crate::action::{Action, Runbook};
use crate::model::Model;
use crate::model::aim::{Advice, Aim, Rmqtop};
use std::fmt::Display;

/// The findings have a step for everything that is broken.
pub(super) const MEND: Advice = |aim| {
    format!(
        "{} says what is wrong, and how to mend it; then plan this again",
        aim.quoted(Rmqtop::Check)
    )
};

/// For a refusal that no check stands behind: a name that is wrong, or a fact that is missing.
const CORRECT: Advice = |aim| {
    format!(
        "correct what this names, and try again; if something does not answer or is not known, \
         {} says why",
        aim.quoted(Rmqtop::Check)
    )
};

pub(super) const NOT_KNOWN: Advice = |aim| {
    format!(
        "try again in a moment; if it stays unknown, {} names the source that does not answer, \
         and {} what this login may not see",
        aim.quoted(Rmqtop::Check),
        aim.quoted(Rmqtop::Rights)
    )
};

// What to do if a check fails; its row in `checks` names one of these.
pub(super) const REPLICATE: Advice = |_| {
    "give those queues a copy on another member first (quorum-grow, mirror-majority), or move \
     their messages away (queue-move)"
        .to_owned()
};
pub(super) const CONNECT: Advice = |aim| {
    format!(
        "on those hosts, correct /etc/hosts, the firewall or the Erlang cookie ({} compares \
         them); then plan this again",
        aim.quoted(Rmqtop::Lint)
    )
};
pub(super) const INSTALL: Advice = |_| {
    "install the cluster's release of what this names on that host; then plan this again".to_owned()
};
pub(super) const GRANT: Advice = |aim| {
    format!(
        "{} says what this login lacks, and how to grant it",
        aim.quoted(Rmqtop::Rights)
    )
};
pub(super) const CHECK_NODE: Advice = |aim| {
    format!(
        "check in {} that this is the right node; take it out of its other cluster first, and \
         move its messages away",
        aim.quoted(Rmqtop::Status)
    )
};
pub(super) const MAKE_ROOM: Advice = |_| {
    "on that host, mount the data directory or make room on its disk, and delete nothing in it; \
     then plan this again"
        .to_owned()
};
pub(super) const STOP_REST: Advice = |aim| {
    format!(
        "stop what still runs with {}; then plan this again",
        aim.run("stop-node NODE")
    )
};
pub(super) const KEEP_STREAMS: Advice = |_| {
    "bring a member with a replica of those streams back, or accept their loss with --accept-loss"
        .to_owned()
};
pub(super) const ADD_DISC: Advice = |aim| {
    format!(
        "make another member a disc member first: {}",
        aim.run("node-type NODE disc")
    )
};
pub(super) const CHANGE_POLICY: Advice = |aim| {
    format!(
        "change that pattern, priority or key with policy-set; {} shows what applies now",
        aim.quoted(Rmqtop::Policies)
    )
};
pub(super) const CONSUME: Advice =
    |_| "let consumers take those messages first, or move them away (queue-move)".to_owned();
pub(super) const ASK_ADVICE: Advice =
    |aim| format!("{} says what each queue needs", aim.run("quorum-advice"));
pub(super) const OTHER_QUEUE: Advice = |aim| {
    format!(
        "name another one: {} lists the queues with their virtual hosts and types",
        aim.quoted(Rmqtop::Queues)
    )
};
pub(super) const STOP_CLIENTS: Advice = |_| {
    "stop its clients, or close their connections (connection-close); then plan this again"
        .to_owned()
};
pub(super) const EMPTY_QUEUE: Advice = |_| {
    "let consumers empty it, or move its messages away (queue-move); then plan this again"
        .to_owned()
};
pub(super) const OTHER_CONNECTIONS: Advice = |aim| {
    format!(
        "name connections that {} shows now",
        aim.quoted(Rmqtop::Connections)
    )
};
pub(super) const CORRECT_FILE: Advice = |aim| {
    format!(
        "correct that file or setting on its host ({} shows the lines); then plan this again",
        aim.quoted(Rmqtop::Lint)
    )
};
pub(super) const CHANGE_SETTINGS: Advice =
    |_| "change those settings on each host; then plan this again".to_owned();
pub(super) const USE_SERVICE: Advice = |_| {
    "on that host, run the program as its service, and enable that; then plan this again".to_owned()
};
pub(super) const RENEW: Advice =
    |_| "put a valid certificate and its key into those files; then plan this again".to_owned();
pub(super) const OTHER_MACHINE: Advice =
    |_| "run it on a machine from which clients reach the VIP".to_owned();
pub(super) const OTHER_ALARM: Advice = |aim| {
    format!(
        "{} shows each alarm with its node and its limit; name those",
        aim.quoted(Rmqtop::Check)
    )
};

/// Advice to wait, and what to do if that does not help.
pub(super) fn waiting(model: &Model, advice: impl Display) -> String {
    format!(
        "{advice}; if that never comes, {} says why",
        model.aim.quoted(Rmqtop::Check)
    )
}

/// Advice that names a goal, and where to find the way to it.
pub(super) fn aiming(model: &Model, goal: impl Display) -> String {
    format!("{goal}; {} says how", model.aim.quoted(Rmqtop::Check))
}

#[doc(hidden)]
impl Refusal {
    /// The same refusal, with advice that leads somewhere.
    pub fn with_next_step(mut self, aim: &Aim) -> Self {
        if self.instead.is_none() {
            self.instead = Some(self.step()(aim));
        }
        self
    }

    /// Adds the host's own command, if this starts a member whose host takes no commands from rmqtop.
    /// Nothing that stops a member is offered, because no check would guard it.
    pub fn or_by_hand(mut self, action: &Action, model: &Model) -> Self {
        let host = action.node().and_then(|it| model.inventory.host_of(it));
        let Some(host) = host.filter(|it| !model.takes_commands(it)) else {
            return self;
        };
        let services = &host.services;
        let commands = [
            (
                Runbook::StartNode,
                services.ordering(&services.broker, "start"),
            ),
            (Runbook::StartApp, services.tool("rabbitmqctl start_app")),
            (Runbook::Revive, services.tool("rabbitmq-upgrade revive")),
        ];
        let own = commands.iter().find(|(it, _)| *it == Runbook::from(action));
        if let Some(((_, command), advice)) = own.zip(self.instead.as_mut()) {
            *advice = format!("{advice}; or by hand, {command} on {}", host.name);
        }
        self
    }

    fn step(&self) -> Advice {
        let behind = |verdict| {
            let mut checks = self.preflight.iter();
            checks.find(|it| it.verdict == verdict)
        };
        match (behind(Verdict::Failed), behind(Verdict::CannotTell)) {
            (Some(check), _) => {
                let row = checks::ALL.iter().find(|row| row.id == check.id);
                row.map_or(MEND, |row| row.advice)
            }
            (None, Some(_)) => NOT_KNOWN,
            (None, None) => CORRECT,
        }
    }
}
