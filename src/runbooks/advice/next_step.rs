//! Owns the rule that no refusal is a dead end. One whose planner named nothing to do gets the step of
//! the check that failed.

use super::Advice;
use super::refusal::Refusal;
use crate::action::{Action, Runbook};
use crate::advice;
use crate::conditions::checks;
use crate::plan::Verdict;
use rmqtop_model::{Aim, Model, Rmqtop};

/// Advice in a table, which is worded once its cluster is known.
pub(crate) type UsualStep = fn(&Aim) -> Advice;

/// The findings have a step for everything that is broken.
pub(crate) const MEND: UsualStep = |aim| {
    advice!(
        "{} says what is wrong, and how to fix it; then plan this again",
        aim.quoted(Rmqtop::Check)
    )
};

/// For a refusal that no check stands behind: a name that is wrong, or a fact that is missing.
const WHY_UNKNOWN: UsualStep = |aim| {
    advice!(
        "if the cluster does not answer, {} says why",
        aim.quoted(Rmqtop::Check)
    )
};

pub(crate) const NOT_KNOWN: UsualStep = |aim| {
    advice!(
        "try again in a moment; if it stays unknown, {} names the source that does not answer, \
         and {} what this login may not see",
        aim.quoted(Rmqtop::Check),
        aim.quoted(Rmqtop::Rights)
    )
};

// What to do if a check fails; its row in `checks` names one of these.
pub(crate) const REPLICATE: UsualStep = |_| {
    advice!(
        "give those queues a copy on another member first ({}, {}), or move their messages away \
         ({})",
        Runbook::QuorumGrow.named(),
        Runbook::MirrorMajority.command(),
        Runbook::QueueMove.named()
    )
};
pub(crate) const CONNECT: UsualStep = |aim| {
    advice!(
        "on those hosts, correct /etc/hosts, the firewall or the Erlang cookie ({} compares \
         them); then plan this again",
        aim.quoted(Rmqtop::Lint)
    )
};
pub(crate) const INSTALL: UsualStep = |_| {
    "install the cluster's release of what this names on that host; then plan this again".into()
};
pub(crate) const GRANT: UsualStep = |aim| {
    advice!(
        "{} says what this login lacks, and how to grant it",
        aim.quoted(Rmqtop::Rights)
    )
};
pub(crate) const CHECK_NODE: UsualStep = |aim| {
    advice!(
        "check in {} that this is the right node; take it out of its other cluster first, and \
         move its messages away",
        aim.quoted(Rmqtop::Status)
    )
};
pub(crate) const MAKE_ROOM: UsualStep = |_| {
    "on that host, mount the data directory or make room on its disk, and delete nothing in it; \
     then plan this again"
        .into()
};
pub(crate) const STOP_REST: UsualStep = |aim| {
    advice!(
        "stop what still runs with {}; then plan this again",
        Runbook::StopNode.command().placeholder("NODE").run(aim)
    )
};
pub(crate) const KEEP_STREAMS: UsualStep = |_| {
    "bring a member with a replica of those streams back, or accept their loss with --accept-loss"
        .into()
};
pub(crate) const ADD_DISC: UsualStep = |aim| {
    advice!(
        "make another member a disc member first: {}",
        Runbook::NodeType
            .command()
            .placeholder("NODE")
            .word("disc")
            .run(aim)
    )
};
pub(crate) const CHANGE_POLICY: UsualStep = |aim| {
    advice!(
        "change that pattern, priority or key with {}; {} shows what applies now",
        Runbook::PolicySet.named(),
        aim.quoted(Rmqtop::Policies)
    )
};
pub(crate) const CONSUME: UsualStep = |_| {
    advice!(
        "let consumers take those messages first, or move them away ({})",
        Runbook::QueueMove.named()
    )
};
pub(crate) const ASK_ADVICE: UsualStep = |aim| {
    advice!(
        "{} says what each queue needs",
        Runbook::QuorumAdvice.command().run(aim)
    )
};
pub(crate) const OTHER_QUEUE: UsualStep = |aim| {
    advice!(
        "name another one: {} lists the queues with their virtual hosts and types",
        aim.quoted(Rmqtop::Queues)
    )
};
pub(crate) const STOP_CLIENTS: UsualStep = |_| {
    advice!(
        "stop its clients, or close their connections ({}); then plan this again",
        Runbook::ConnectionClose.named()
    )
};
pub(crate) const EMPTY_QUEUE: UsualStep = |_| {
    advice!(
        "let consumers empty it, or move its messages away ({}); then plan this again",
        Runbook::QueueMove.named()
    )
};
pub(crate) const OTHER_CONNECTIONS: UsualStep = |aim| {
    advice!(
        "name connections that {} shows now",
        aim.quoted(Rmqtop::Connections)
    )
};
pub(crate) const CORRECT_FILE: UsualStep = |aim| {
    advice!(
        "correct that file or setting on its host ({} shows the lines); then plan this again",
        aim.quoted(Rmqtop::Lint)
    )
};
pub(crate) const CHANGE_SETTINGS: UsualStep =
    |_| "change those settings on each host; then plan this again".into();
pub(crate) const USE_SERVICE: UsualStep = |_| {
    "on that host, run the program as its service, and enable that; then plan this again".into()
};
pub(crate) const RENEW: UsualStep =
    |_| "put a valid certificate and its key into those files; then plan this again".into();
pub(crate) const OTHER_MACHINE: UsualStep =
    |_| "run it on a machine from which clients reach the VIP".into();
pub(crate) const OTHER_ALARM: UsualStep = |aim| {
    advice!(
        "{} shows each alarm with its node and its limit; name those",
        aim.quoted(Rmqtop::Check)
    )
};

/// Advice to wait, and what to do if that does not help.
pub(crate) fn waiting(model: &Model, advice: impl Into<Advice>) -> Advice {
    advice!(
        "{}; if that never comes, {} says why",
        advice.into(),
        model.aim.quoted(Rmqtop::Check)
    )
}

/// Advice that names a goal, and where to find the way to it.
pub(crate) fn aiming(model: &Model, goal: impl Into<Advice>) -> Advice {
    advice!(
        "{}; {} says how",
        goal.into(),
        model.aim.quoted(Rmqtop::Check)
    )
}

impl Refusal {
    /// The same refusal, with advice that leads somewhere.
    #[must_use]
    pub fn with_next_step(mut self, aim: &Aim) -> Self {
        if self.instead.is_none() {
            self.instead = Some(self.step()(aim));
        }
        self
    }

    /// Adds the host's own command, if this starts a member whose host takes no commands from rmqtop.
    /// Nothing that stops a member is offered, because no check would guard it.
    #[must_use]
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
            *advice = advice!("{}; or by hand, {command} on {}", advice, host.name);
        }
        self
    }

    fn step(&self) -> UsualStep {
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
            (None, None) => WHY_UNKNOWN,
        }
    }
}
