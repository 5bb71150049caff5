//! Waits, between a member's stop and its start, until the others have taken its queues out of routing.
//!
//! Before 3.11 each of them does that ten queues at a time, which under load can take minutes. A queue that the member
//! has recovered meanwhile is taken out too, and stays down until the next restart (rabbitmq-server#4563).

use crate::prelude::*;
use rmqtop_model::Feature;

const DEADLINE: Duration = Duration::from_secs(600);
/// With fewer queues in the cluster, the others have finished before a member can boot.
const MANY_QUEUES: u64 = 50;

impl Target<'_> {
    /// `None` if the start cannot overtake the cleanup, or no other member runs.
    pub(crate) fn await_cleanup(self) -> Option<Step> {
        let Self { model, now, .. } = self;
        let version = model.capability(now).version?;
        let is_racy = version.has(Feature::UnroutesDownQueues)
            && model.queue_count(now).is_none_or(|all| all >= MANY_QUEUES)
            && !self.is_outside();
        let (keeper, is_reached) = self.keeper().filter(|_| is_racy)?;
        // The member's own host can ask too, unless its tools are in a container that has stopped.
        let keepers_host = model.inventory.host_of(&keeper).filter(|_| is_reached);
        let host = keepers_host.unwrap_or(self.host).name.clone();
        let title = format!(
            "wait until the others have released the queues of {}",
            self.node
        );
        let step = Step::new("cleanup", title, host, DEADLINE)
            .ctl(&keeper, CtlVerb::AwaitCleanup)
            .done_when([self.others_unchanged()]);
        let already = vec![self.seen(NodeState::Running)];
        Some(Step { already, ..step }.going_on())
    }

    /// These steps, which start the member, after that wait.
    pub(crate) fn after_cleanup(self, start: Vec<Step>) -> Vec<Step> {
        self.await_cleanup().into_iter().chain(start).collect()
    }
}

impl Step {
    /// Whether it is that wait.
    pub fn awaits_cleanup(&self) -> bool {
        matches!(
            self.change,
            Some(Change::Ctl {
                verb: CtlVerb::AwaitCleanup,
                ..
            })
        )
    }
}
