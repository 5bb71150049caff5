//! The steps of a repair, each with its proof.

use super::Repair;
use crate::prelude::*;
use crate::steps::rotation;
use rmqtop_model::{DataPath, ReplicaChoice};

const REMOVE_DEADLINE: Duration = Duration::from_secs(180);
/// Renaming a folder does not depend on its contents.
const MOVE_DEADLINE: Duration = Duration::from_secs(60);
/// The leaders copy all their messages.
const RESTORE_DEADLINE: Duration = Duration::from_secs(3600);
const VERIFY_DEADLINE: Duration = Duration::from_secs(60);
/// How many queues are looked up afterwards.
const MOST_VERIFIED: usize = 50;
/// What each queue adds to a deadline.
const PER_QUEUE: Duration = Duration::from_secs(1);

impl Repair<'_> {
    fn deadline(&self, base: Duration) -> Duration {
        base + PER_QUEUE * u32::try_from(self.groups().count()).unwrap_or(u32::MAX)
    }

    fn spare(&self) -> Question {
        Question::replicas_spare(self.target.node, self.target.through(), &self.choice)
    }

    fn removed(&self) -> Question {
        Question::replicas_removed(self.target.node, self.target.through(), &self.choice)
    }

    /// The command asks each queue's other replicas once more, right before it removes one.
    pub(super) fn remove(&self) -> Step {
        let (target, node) = (self.target, self.target.node);
        let runs = target.seen(NodeState::Running);
        let own =
            |which: &str| format!("set the {which} replicas on {node} aside, and remove them");
        let (title, before) = match self.choice {
            ReplicaChoice::All => (
                format!("remove {node} from all its quorum queues"),
                vec![target.down(), self.spare()],
            ),
            ReplicaChoice::Damaged(_) => (own("damaged"), vec![runs]),
            ReplicaChoice::Named(..) => (own("named"), vec![runs, self.spare()]),
        };
        let (by, host) = if target.is_running() {
            (node, target.host())
        } else {
            (target.through(), target.through_host())
        };
        let verb = CtlVerb::RemoveReplicas {
            off: node.clone(),
            which: self.choice.clone(),
            stamp: self.stamp.clone(),
        };
        Step::new(
            "remove-replicas",
            title,
            host,
            self.deadline(REMOVE_DEADLINE),
        )
        .ctl(by, verb)
        .only_if(before)
        .proved_by([self.removed()])
    }

    pub(super) fn restore(&self) -> Step {
        let (node, by) = (self.target.node, self.target.through());
        let title = format!("give {node} new replicas, and wait until they are current");
        let (host, deadline) = (self.target.through_host(), self.deadline(RESTORE_DEADLINE));
        Step::new("restore-replicas", title, host, deadline)
            .ctl(by, CtlVerb::RestoreReplicas { onto: node.clone() })
            .only_if([self.target.seen(NodeState::Running)])
            .proved_by([Question::replicas_replaced(node, by)])
    }

    /// Looks up some of the queues in the management API; `None` if this user sees none of them.
    pub(super) fn verify(&self) -> Option<Step> {
        let Target {
            model, node, now, ..
        } = self.target;
        let chosen = self.report.chosen(node, &self.choice);
        let mut queues: BTreeSet<_> = chosen.map(|((vhost, name), _)| (vhost, name)).into_set();
        if let Ok((page, Some(_))) = model.listed_queues(now) {
            let listed: BTreeSet<_> = page
                .rows
                .iter()
                .map(|row| (&row.vhost, &row.name))
                .into_set();
            queues.retain(|queue| listed.contains(queue));
        }
        let sample = queues.iter().take(MOST_VERIFIED);
        let sample: Vec<_> = sample
            .map(|&(vhost, name)| (vhost.clone(), name.clone()))
            .collect();
        if sample.is_empty() {
            return None;
        }
        let title = format!("verify that the queues have their replicas on {node}");
        let step = Step::new(
            "verify-replicas",
            title,
            self.target.through_host(),
            VERIFY_DEADLINE,
        );
        Some(step.done_when([Question::replicas_listed(node, sample)]))
    }

    /// The steps for a member that does not run. Even one that looks down may be between two attempts.
    pub(super) fn reboot(&self, dir: Option<&DataPath>) -> Vec<Step> {
        let (target, node, stamp) = (self.target, self.target.node, &self.stamp);
        let stop = target.stop_node().only_if([Question::does_not_run(node)]);
        let mut steps = vec![stop.proved_by([target.down()]), self.remove()];
        steps.extend(dir.map(|dir| {
            let title = format!("move {dir} to {}", dir.aside(stamp));
            let change = Change::SetAside {
                service: target.service(),
                dir: dir.clone(),
                stamp: stamp.clone(),
            };
            target
                .step("set-aside", title, MOVE_DEADLINE)
                .sends(change)
                .only_if([target.down(), self.removed(), self.spare()])
                .proved_by([Question::replicas_aside(node, dir, stamp)])
        }));
        // Its failed boots may have used up systemd's limit of starts.
        let start = target
            .start_node()
            .sends(target.systemd(ServiceVerb::StartAnew));
        let mut returning = vec![start, self.restore()];
        returning.extend(self.verify());
        steps.extend(rotation::started(target, returning));
        steps
    }
}
