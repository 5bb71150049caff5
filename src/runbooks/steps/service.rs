//! Owns the steps on the service of a node: app and Erlang VM together. The state of the
//! service in systemd decides what must be sent first.

use super::STOP_DEADLINE;
use crate::prelude::*;
use rmqtop_commands::host::service::KILL_AFTER;
use rmqtop_model::{ServiceName, UnitState};

/// A node waits up to 300 s for its peers (Mnesia 10 times 30 s; Khepri for a leader), then boots.
const BOOT_DEADLINE: Duration = Duration::from_secs(360);
/// systemd answers at once; only the connection takes time.
const RESET_DEADLINE: Duration = Duration::from_secs(20);
/// The time limit for the stop request, the kill and the cleanup.
const KILL_DEADLINE: Duration = Duration::from_secs(90);

impl<'a> Target<'a> {
    /// A command for the node's service.
    pub(crate) fn systemd(self, verb: ServiceVerb) -> Change {
        let name = self.service();
        Change::Service { name, verb }
    }

    /// Stops the service: app and Erlang VM.
    pub(crate) fn stop_node(self) -> Step {
        let before = match self.state {
            NodeState::Running => self.may_go(),
            NodeState::Starting | NodeState::Restarting | NodeState::Hung => {
                vec![self.does_not_run()]
            }
            NodeState::AppStopped
            | NodeState::Down
            | NodeState::Unreachable
            | NodeState::NotRunning
            | NodeState::Unknown => vec![self.seen_now(NodeState::AppStopped)],
        };
        let title = format!("stop {} of {}", self.service(), self.node);
        self.step("stop-node", title, STOP_DEADLINE)
            .sends(self.systemd(ServiceVerb::Stop))
            .only_if(before)
            .proved_by([self.seen_now(NodeState::Down)])
    }

    /// Stops the service of a node that is not a member, or of a member that cannot boot: no other
    /// member can be asked about it, and none depends on it.
    pub(crate) fn stop_node_outside(self) -> Step {
        let step = self.stop_node().only_if(self.still_outside());
        step.proved_by([self.down()])
    }

    /// Stops the service of a hung node, and kills any process that does not exit.
    pub(crate) fn kill_node(self) -> Step {
        let title = format!(
            "stop {} of {}, and kill it if it has not stopped after {} s",
            self.service(),
            self.node,
            KILL_AFTER.as_secs()
        );
        self.step("kill-node", title, KILL_DEADLINE)
            .sends(self.systemd(ServiceVerb::Kill))
            .only_if([self.does_not_run(), self.others_unchanged()])
            .proved_by([self.down()])
    }

    /// Asked again just before a change that no other member would notice. Minutes may have passed, or
    /// hours if the run was resumed, and the node may have booted or joined.
    pub(crate) fn still_outside(self) -> Vec<Question> {
        let outside = match self.model.lists(self.through(), self.node, self.now) {
            Some(false) => Some(self.not_member()),
            Some(true) if self.is_blank() => Some(Question::standalone(self.node)),
            Some(true) | None => (self.state != NodeState::Running).then(|| self.does_not_run()),
        };
        let others = std::iter::once(self.others_unchanged());
        others.chain(outside).collect()
    }

    fn does_not_run(self) -> Question {
        Question::does_not_run(self.node)
    }

    /// The condition that its Erlang VM is down, according to its host.
    pub(crate) fn down(self) -> Question {
        self.seen_by_host(NodeState::Down)
    }

    /// The name of the node's service.
    pub(crate) fn service(self) -> ServiceName {
        self.host.services.broker.clone()
    }

    /// What systemd reports about the service.
    pub(crate) fn unit(self) -> Option<&'a UnitState> {
        let services = self.model.service(&self.host.name, self.now)?;
        services.rabbitmq.as_ref()
    }

    /// Starts the service with `start`. If its unit is in the failed state, that is cleared first: a unit
    /// that was started too often refuses to start (systemd.unit(5),
    /// `StartLimitBurst`; 5 starts in 600 s in the unit of 4.3).
    pub(crate) fn unlimited(self, start: Step) -> Vec<Step> {
        let node = self.node;
        let title = format!("clear the failed state of {} on {node}", self.service());
        let id = format!("reset-failed-{}", node.short());
        let reset = self
            .step(&id, title, RESET_DEADLINE)
            .sends(self.systemd(ServiceVerb::ResetFailed))
            .proved_by([Question::service_not_failed(node)]);
        let reset = (self.unit() == Some(&UnitState::Failed)).then_some(reset);
        reset.into_iter().chain([start]).collect()
    }

    /// Starts the service while the Erlang VM is down.
    pub(crate) fn start_node(self) -> Step {
        // A unit that was stopped between two attempts is not failed, but their count remains.
        let services = self.model.service(&self.host.name, self.now);
        let life = services.and_then(|it| it.broker.as_ref());
        let has_failed = self.unit() == Some(&UnitState::Inactive)
            && life.is_some_and(|it| !matches!(it.result.raw(), "" | "success"));
        let verb = if self.state == NodeState::Restarting || has_failed {
            ServiceVerb::StartAnew
        } else {
            ServiceVerb::Start
        };
        let title = format!("start {} of {}", self.service(), self.node);
        self.step("start-node", title, BOOT_DEADLINE)
            .sends(self.systemd(verb))
            .only_if([self.seen(NodeState::Down)])
            .proved_by(self.serves())
    }
}
