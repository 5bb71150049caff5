//! Owns the plan as data: checks with their answers, blast radius, and steps with their conditions.
//! A plan is complete before it starts; the same value is shown, confirmed, exported and executed.

pub mod difference;
pub(crate) mod draft;
pub mod fingerprint;
pub(crate) mod harm;
mod matches;
pub mod remainder;
pub(crate) mod target;

use crate::action::{Action, Harm};
use crate::conditions::checks::{CONNECTIONS, HOSTS_LOCKED, LOSS_ACCEPTED, VIP};
use crate::conditions::question::Question;
use crate::effects::effect::Effect;
use rmqtop_commands::{
    AmqpAddress, Argv, Change, CtlVerb, MessageCall, MessageMove, Migration, Outlet, QueuesVerb,
    ServerState, UpgradeVerb,
};
use rmqtop_model::{HostName, NodeName, WholeStop};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

/// What will be done, why it may be done, and how each step is verified.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Plan {
    /// The requested action.
    pub action: Action,
    /// The cluster's name in the configuration.
    pub cluster: String,
    /// Fingerprint of the cluster's state on which the plan is based; checked again before every
    /// step.
    pub fingerprint: String,
    /// The lines behind the fingerprint, one per subject, so that a change can be named.
    pub basis: Vec<String>,
    /// Checks made before the plan was offered.
    pub preflight: Vec<Preflight>,
    /// What will be lost, unavailable or different. JSON has their sentences.
    #[serde(rename = "blast_radius")]
    pub effects: Vec<Effect>,
    /// What its steps cost; after a resume, the remaining ones. A draft lacks it, and so do old journals.
    #[serde(rename = "harm", skip_serializing_if = "Option::is_none")]
    pub assessed: Option<Harm>,
    /// The steps, in order.
    pub steps: Vec<Step>,
    /// What a stop of the whole cluster stores in the journal for its start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stop: Option<WholeStop>,
    /// The nodes whose definitions are copied to this machine before anything is sent.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub definitions: Vec<NodeName>,
    /// The measurements to take during a drill.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drill: Option<Drill>,
    /// The action that restores the previous state, if a single one can.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undo: Option<Box<Action>>,
    /// Lines for the operator, shown once the run has succeeded.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub closing: Vec<String>,
}

/// The measurements to take while a plan runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Drill {
    /// Where clients connect: at a VIP.
    pub at: SocketAddr,
    /// The hosts that may hold it.
    pub hosts: Vec<HostName>,
    /// The expected outcome for the VIP.
    pub foretold: String,
    /// The host repairs the fault automatically after this time at the latest.
    pub lasts: Duration,
    /// Where the adverts are captured, if a second host can be asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capture: Option<Capture>,
}

/// A capture of VRRP adverts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capture {
    /// The host that runs tcpdump.
    pub on: HostName,
    /// The virtual router whose adverts count; `None` for all.
    pub router_id: Option<u8>,
    /// The addresses of the hosts that may send them.
    pub senders: Vec<(IpAddr, HostName)>,
}

impl Plan {
    /// The sentences of its effects.
    pub fn blast_radius(&self) -> Vec<String> {
        self.effects.iter().map(ToString::to_string).collect()
    }

    /// What it costs. Until it is assessed, that is the usual harm of its action.
    pub fn harm(&self) -> Harm {
        match self.assessed {
            Some(harm) => harm,
            None if self.accepts_loss() => Harm::Loss,
            None => self.action.harm(),
        }
    }

    /// Whether it was made with `--accept-loss`.
    pub(crate) fn accepts_loss(&self) -> bool {
        self.preflight.iter().any(|it| it.id == LOSS_ACCEPTED.id)
    }

    /// Whether a check has a doubt about the cluster. A local lock is none.
    pub(crate) fn is_doubted(&self) -> bool {
        let mut checks = self.preflight.iter();
        checks.any(|check| check.is_warning() && check.id != HOSTS_LOCKED.id)
    }

    /// Whether it was confirmed with the warning that only this machine is locked.
    pub fn has_local_lock(&self) -> bool {
        self.preflight.iter().any(|it| it.id == HOSTS_LOCKED.id)
    }

    /// Whether any member can carry out this step. A migration must go on when its own is lost, because
    /// clients wait for its end.
    pub fn is_portable(&self, step: &Step) -> bool {
        matches!(
            self.action,
            Action::QuorumMigrate { .. } | Action::QueueRedeclare(_)
        ) && self.steps.iter().any(|it| it.migrates().is_some())
            && matches!(
                step.change,
                Some(Change::Api { .. } | Change::Messages { .. })
            )
    }

    /// Whether it moves single messages. The journal only counts those, so it cannot be resumed.
    pub fn picks_messages(&self) -> bool {
        let mut calls = self.steps.iter().filter_map(Step::message_call);
        // Nor may a purge of the first few delete more after a kill.
        let is_limited = self
            .action
            .removal()
            .is_some_and(|removal| removal.limit.is_some());
        calls.any(|call| {
            let deletes = matches!(call, MessageCall::Scan(it) if it.outlet == Outlet::Nowhere);
            call.taken().is_some_and(|it| !it.only.is_empty()) || (deletes && is_limited)
        })
    }

    /// A tap takes no lock, and keeps no other run waiting.
    pub fn is_tap(&self) -> bool {
        matches!(self.action, Action::Tap(_))
    }

    /// Why it cannot be resumed, whatever its journal says.
    pub fn unrepeatable(&self) -> Option<&'static str> {
        let sets_password = |step: &Step| matches!(&step.change, Some(Change::Api { call, .. }) if call.request().password.is_some_and(|it| !it.is_kept));
        [
            (
                self.is_tap(),
                "a tap leaves nothing behind; start a new one",
            ),
            (
                matches!(self.action, Action::Publish(_)),
                "no journal keeps a message; see whether it arrived, or publish it again",
            ),
            (
                self.steps.iter().any(sets_password),
                "no journal keeps a password; set it again",
            ),
        ]
        .into_iter()
        .find_map(|(holds, why)| holds.then_some(why))
    }

    /// Whether operators must carry out the plan by hand, because rmqtop has nothing to run.
    pub fn is_advice(&self) -> bool {
        self.action.spec().is_advice
    }

    /// The step that the one at `index` undoes: it puts back a server that an earlier one took out.
    pub fn undone_by(&self, index: usize) -> Option<usize> {
        let put_back = self.steps.get(index)?;
        let Some(Change::Haproxy(ready)) = &put_back.change else {
            return None;
        };
        if ready.state != ServerState::Ready {
            return None;
        }
        let takes_out = |step: &Step| {
            let Some(Change::Haproxy(set)) = &step.change else {
                return false;
            };
            step.host == put_back.host
                && (&set.backend, &set.server) == (&ready.backend, &ready.server)
                && set.state != ServerState::Ready
        };
        let earlier = self.steps.iter().take(index);
        earlier
            .enumerate()
            .rfind(|(_, step)| takes_out(step))
            .map(|(at, _)| at)
    }

    /// The digest of the whole plan. A permit is bound to it, so that no other plan can be run
    /// under it.
    pub fn digest(&self) -> String {
        let text = serde_json::to_string(self).unwrap_or_else(|_| format!("{self:?}"));
        fingerprint::digest(text.as_bytes())
    }
}

/// A check that was made before the first step, with its answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Preflight {
    /// As in `checks::ALL`.
    pub id: String,
    /// The title of the check.
    pub title: String,
    /// The result.
    pub verdict: Verdict,
    /// The facts behind it, one per line.
    pub evidence: Vec<String>,
}

impl Preflight {
    /// Whether the operator need not read it.
    pub fn is_quiet(&self) -> bool {
        matches!(self.verdict, Verdict::Passed | Verdict::NotApplicable)
    }

    /// Whether a summary warns of it. Any member has connections, and one holds the VIP; the effects say so.
    pub(crate) fn is_warning(&self) -> bool {
        !self.is_quiet() && ![CONNECTIONS.id, VIP.id].contains(&self.id.as_str())
    }

    /// Its first line, and the evidence below. A check that did not pass begins with what it found, because its title
    /// says the opposite.
    pub fn statement(&self) -> (&str, &[String]) {
        match self.evidence.split_first() {
            Some((found, rest)) if !self.is_quiet() => (found, rest),
            _ => (&self.title, &self.evidence),
        }
    }
}

/// The result of a check. "Cannot tell" never counts as a pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// The check holds.
    Passed,
    /// The check does not hold; the plan is refused.
    Failed,
    /// The result is unknown; the plan is refused unless the check is advisory.
    CannotTell,
    /// The check does not apply to this cluster; the evidence says why.
    NotApplicable,
    /// The check fails or is undecided, but does not block the plan; the operator sees a warning.
    Warning,
}

impl Verdict {
    /// A word, so that the verdict never depends on colour alone.
    pub fn word(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Failed => "FAILED",
            Self::CannotTell => "CANNOT TELL",
            Self::NotApplicable => "not applicable",
            Self::Warning => "warning",
        }
    }
}

/// One step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Step {
    /// Short id, unique in the plan: `stop-app`.
    pub id: String,
    /// What it does, as text.
    pub title: String,
    /// The host that it runs on.
    pub host: HostName,
    /// The command; `None` if the step only waits for its postcondition.
    pub change: Option<Change>,
    /// The command as its host gets it, if that differs because a program runs in a container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contained: Option<Argv>,
    /// Must hold right before the command is sent.
    pub before: Vec<Question>,
    /// If all of these already hold, the step is `AlreadySo` and nothing is sent. Empty: it is
    /// always sent.
    pub already: Vec<Question>,
    /// Must all hold before the step counts as done. Never empty.
    pub after: Vec<Question>,
    /// The time limit from sending the command until the postcondition holds.
    pub deadline: Duration,
    /// How long the postconditions must keep holding: some faults show only after a while.
    #[serde(default, skip_serializing_if = "Duration::is_zero")]
    pub steady: Duration,
    /// Whether the run continues even if the deadline passes first: a later step deals with what is
    /// left.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub goes_on: bool,
    /// If set, the step runs only if the run fails, and undoes the step at this index if that was sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub takes_back: Option<usize>,
}

impl Step {
    /// The queues that it migrates.
    pub fn migrates(&self) -> Option<&Migration> {
        let Some(Change::Messages {
            call: MessageCall::Migrate(call),
            ..
        }) = &self.change
        else {
            return None;
        };
        Some(call)
    }

    /// The messages that it moves, and the broker through which they go.
    pub fn moves(&self) -> Option<(&MessageMove, &AmqpAddress)> {
        let Some(Change::Messages { call, at }) = &self.change else {
            return None;
        };
        Some((call.taken()?, at))
    }

    /// What it does over AMQP.
    pub fn message_call(&self) -> Option<&MessageCall> {
        let Some(Change::Messages { call, .. }) = &self.change else {
            return None;
        };
        Some(call)
    }

    /// A step without a command or proof; add `done_when` or `proved_by`.
    pub(crate) fn new(
        id: impl Into<String>,
        title: impl Into<String>,
        host: HostName,
        deadline: Duration,
    ) -> Self {
        Self {
            id: id.into(),
            title: title.into(),
            host,
            change: None,
            contained: None,
            before: Vec::new(),
            already: Vec::new(),
            after: Vec::new(),
            deadline,
            steady: Duration::ZERO,
            goes_on: false,
            takes_back: None,
        }
    }

    /// Requires the proof to hold for this long before the step is done.
    pub(crate) fn steady_for(self, steady: Duration) -> Self {
        Self { steady, ..self }
    }

    /// Lets the run continue after the deadline, even if the goal was not reached.
    pub(crate) fn going_on(self) -> Self {
        let goes_on = true;
        Self { goes_on, ..self }
    }

    /// Runs the step only if this one or one between them fails, to undo the one at this index.
    pub(crate) fn taking_back(self, step: usize) -> Self {
        Self {
            title: format!("only if a step fails: {}", self.title),
            takes_back: Some(step),
            ..self
        }
    }

    pub(crate) fn sends(self, change: Change) -> Self {
        let change = Some(change);
        Self { change, ..self }
    }

    /// Runs `rabbitmqctl` on this node.
    pub(crate) fn ctl(self, node: &NodeName, verb: CtlVerb) -> Self {
        let (node, limit) = (node.clone(), self.limit());
        self.sends(Change::Ctl { node, verb, limit })
    }

    /// Runs `rabbitmq-upgrade` on this node.
    pub(crate) fn upgrade(self, node: &NodeName, verb: UpgradeVerb) -> Self {
        let (node, limit) = (node.clone(), self.limit());
        self.sends(Change::Upgrade { node, verb, limit })
    }

    /// Runs `rabbitmq-queues` on this node.
    pub(crate) fn queues(self, node: &NodeName, verb: QueuesVerb) -> Self {
        let (node, limit) = (node.clone(), self.limit());
        self.sends(Change::Queues { node, verb, limit })
    }

    /// A command times out before its step does, so that its own message reaches the journal.
    pub(crate) fn limit(&self) -> Duration {
        self.deadline.saturating_sub(Duration::from_secs(10))
    }

    /// Runs the step only if all of `before` holds.
    pub(crate) fn only_if(self, before: impl Into<Vec<Question>>) -> Self {
        let before = before.into();
        Self { before, ..self }
    }

    /// Always runs the step, and is done when all of `after` holds.
    pub(crate) fn done_when(self, after: impl Into<Vec<Question>>) -> Self {
        let (already, after) = (Vec::new(), after.into());
        Self {
            already,
            after,
            ..self
        }
    }

    /// Skips the step if all of `proof` already holds.
    pub(crate) fn proved_by(self, proof: impl Into<Vec<Question>>) -> Self {
        let step = self.done_when(proof);
        let already = step.after.clone();
        Self { already, ..step }
    }

    /// Adds conditions that must also hold before the step is done, but do not prove it on their own.
    pub(crate) fn and_until(mut self, more: impl IntoIterator<Item = Question>) -> Self {
        self.after.extend(more);
        self
    }

    /// Its command, for its line in the plan.
    pub fn argv(&self) -> Option<Argv> {
        let change = self.change.as_ref()?;
        let contained = self.contained.clone();
        Some(contained.unwrap_or_else(|| change.argv()))
    }

    /// Where the change runs, as shown in the plan; an API request is sent from this machine.
    pub fn place(&self) -> String {
        match &self.change {
            Some(change) if !change.is_command() => "from here".to_owned(),
            Some(_) | None => format!("on {}", self.host),
        }
    }
}
