//! Says in one line what a successful run changed. The line rests on the run's record alone, so it stays true whatever
//! happens to the cluster afterwards.

use super::event::{RunOutcome, StepOutcome};
use super::run::RunRecord;
use crate::Runbook;
use crate::action::{Action, ServiceOrder};
use crate::plan::Step;
use rmqtop_commands::{Change, ServerState};
use rmqtop_model::text::words::{and, count};
use rmqtop_model::{IntoTree, NodeType};
use std::collections::BTreeSet;

impl RunRecord {
    /// What it changed; `None` unless it succeeded, or if it only gives advice.
    pub fn result(&self) -> Option<String> {
        let plan = &self.plan;
        if self.outcome != Some(RunOutcome::Done) || plan.is_advice() {
            return None;
        }
        if let Action::DefinitionsSave { output, .. } = &plan.action {
            let place = output
                .as_ref()
                .map_or_else(|| "the state directory".to_owned(), ToString::to_string);
            return Some(format!("saved the definitions to {place}"));
        }
        if self.changing_steps().next().is_none() {
            return Some("nothing had to be changed".to_owned());
        }
        member_result(&plan.action)
            .or_else(|| self.cluster_result())
            .or_else(|| self.message_total())
            .or_else(|| self.last_proof())
    }

    /// The steps that changed something, each with its proof.
    fn changing_steps(&self) -> impl DoubleEndedIterator<Item = (&Step, &[String])> {
        let steps = self.plan.steps.iter().zip(&self.steps);
        steps.filter_map(|(step, record)| match record.outcome() {
            Some(StepOutcome::Done { proof }) if step.change.is_some() => {
                Some((step, proof.as_slice()))
            }
            // It was sent before the run was interrupted.
            Some(StepOutcome::AlreadySo { proof }) if record.sendings > 0 => {
                Some((step, proof.as_slice()))
            }
            _ => None,
        })
    }

    /// The hosts that got such a change: by name if they are few.
    fn hosts(&self, is_meant: fn(&Change) -> bool) -> Option<String> {
        let steps = self
            .changing_steps()
            .filter(|(step, _)| step.change.as_ref().is_some_and(is_meant));
        let hosts: BTreeSet<_> = steps.map(|(step, _)| &step.host).into_set();
        match hosts.len() {
            0 => None,
            1 | 2 => Some(and(hosts)),
            many => Some(count(many, "host")),
        }
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the proofs of the others say it"
    )]
    fn cluster_result(&self) -> Option<String> {
        let action = &self.plan.action;
        let services = || self.hosts(|change| matches!(change, Change::Service { .. }));
        let all = || self.hosts(|_| true);
        Some(match action {
            Action::RollingRestart { .. } if action.reboots() => {
                format!(
                    "rebooted {}",
                    self.hosts(|change| matches!(change, Change::Reboot))?
                )
            }
            Action::RollingRestart { .. } => format!("restarted RabbitMQ on {}", services()?),
            Action::StopCluster => format!("stopped RabbitMQ on {}", services()?),
            Action::StartCluster => format!("started RabbitMQ on {}", services()?),
            Action::Upgrade { to, .. } => {
                let hosts = self.hosts(|change| matches!(change, Change::Release(_)))?;
                format!("upgraded RabbitMQ to {to} on {hosts}")
            }
            Action::Bootstrap { .. } => format!("set up {}", all()?),
            Action::LbDeploy { .. } => format!("changed HAProxy's configuration on {}", all()?),
            Action::VipDeploy { .. } => format!("changed keepalived's configuration on {}", all()?),
            Action::LbServer { server, to, .. } => {
                let state = match to {
                    ServerState::Ready => "READY".to_owned(),
                    ServerState::Drain => "DRAIN".to_owned(),
                    ServerState::Maint => "MAINT".to_owned(),
                    ServerState::Weight(weight) => format!("weight {weight}"),
                };
                format!("set {server} to {state} on {}", all()?)
            }
            Action::Service {
                host,
                program,
                order,
            } => {
                let verb = match order {
                    ServiceOrder::Start => "started",
                    ServiceOrder::Stop => "stopped",
                    ServiceOrder::Restart => "restarted",
                    ServiceOrder::Reload => "reloaded",
                    ServiceOrder::Enable => "enabled",
                };
                format!("{verb} {program} on {host}")
            }
            Action::PolicySet { rule, .. } => {
                format!(
                    "set the {} {} of vhost {}",
                    self.plan.action.policy_layer().noun(),
                    rule.name,
                    rule.vhost
                )
            }
            Action::PolicyClear { vhost, name, .. } => {
                format!(
                    "removed the {} {name} of vhost {vhost}",
                    self.plan.action.policy_layer().noun()
                )
            }
            _ => return None,
        })
    }

    /// The sum over several queues. A step that was sent again has counted only its last part.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others take no messages"
    )]
    fn message_total(&self) -> Option<String> {
        let verb = match self.plan.action.spec().runbook()? {
            Runbook::QueuePurge => "removed from",
            Runbook::QueueMove => "moved from",
            Runbook::QueueImport => "published to",
            _ => return None,
        };
        let (mut messages, mut queues) = (0, 0_usize);
        for (step, proof) in self.changing_steps() {
            if step
                .message_call()
                .is_some_and(|call| call.taken().is_some())
            {
                messages += proof.first()?.split(' ').next()?.parse::<u64>().ok()?;
                queues += 1;
            }
        }
        let is_whole = self.steps.iter().all(|step| step.sendings <= 1);
        (is_whole && queues > 1)
            .then(|| format!("{} {verb} {queues} queues", count(messages, "message")))
    }

    /// The cluster's own word on the last change.
    fn last_proof(&self) -> Option<String> {
        let (_, proof) = self.changing_steps().next_back()?;
        let proof = proof.first()?;
        Some(match self.changing_steps().count() {
            1 => proof.clone(),
            changes => format!("{changes} changes; after the last, {proof}"),
        })
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others act on no single member"
)]
fn member_result(action: &Action) -> Option<String> {
    let node = action.node()?;
    Some(match action {
        Action::StopApp { .. } => format!("stopped the app of {node}"),
        Action::StartApp { .. } => format!("started the app of {node}"),
        Action::RestartApp { .. } => format!("restarted the app of {node}"),
        Action::StopNode { .. } => format!("stopped {node}"),
        Action::StartNode { .. } => format!("started {node}"),
        Action::RestartNode { .. } => format!("restarted {node}"),
        Action::Drain { .. } => format!("{node} went into maintenance mode"),
        Action::Revive { .. } => format!("{node} returned to service"),
        Action::Join { .. } => format!("{node} joined the cluster"),
        Action::Rejoin { .. } => format!("{node} joined the cluster anew"),
        Action::Leave { .. } => format!("{node} left the cluster, and was reset"),
        Action::Forget { .. } | Action::ForgetOffline { .. } => {
            format!("removed {node} from the cluster")
        }
        Action::Wipe { .. } => format!("moved the data of {node} aside"),
        Action::NodeType {
            kind: NodeType::Disc,
            ..
        } => format!("{node} became a disc node"),
        Action::NodeType {
            kind: NodeType::Ram,
            ..
        } => format!("{node} became a RAM node"),
        _ => return None,
    })
}
