//! What a step does to a member, a server or a program, in the terms of `cluster::run_facts`. It follows from the stored
//! plan alone, so the journals of every release have it.

use crate::prelude::*;
use rmqtop_commands::{ApiCall, Forgotten, ReleaseVerb, ServerState, UpgradeVerb};
use rmqtop_model::{ClusterPart, PartCondition};

impl Step {
    /// The member to which it belongs; `None` for a step about the whole cluster.
    pub(crate) fn member(&self) -> Option<&NodeName> {
        self.after.iter().flat_map(Question::subjects).next()
    }

    /// What it changes, and the condition in which it leaves that.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others take nothing out of service"
    )]
    pub fn leaves(&self) -> Option<(ClusterPart, PartCondition)> {
        Some(match self.change.as_ref()? {
            Change::Ctl { node, verb, .. } => return of_ctl(node, verb),
            Change::Upgrade { node, verb, .. } => (
                ClusterPart::Broker(node.clone()),
                match verb {
                    UpgradeVerb::Drain => PartCondition::Drained,
                    UpgradeVerb::Revive => PartCondition::InService,
                },
            ),
            Change::Release(change) if change.verb == ReleaseVerb::Boot => (
                ClusterPart::Broker(change.node.clone()),
                PartCondition::InService,
            ),
            Change::Service { verb, .. } => (
                self.service()?,
                match verb {
                    ServiceVerb::Stop | ServiceVerb::Kill => PartCondition::Stopped,
                    ServiceVerb::Start
                    | ServiceVerb::StartAnew
                    | ServiceVerb::StartNoBlock
                    | ServiceVerb::Restart
                    | ServiceVerb::RestartByForce => PartCondition::InService,
                    _ => return None,
                },
            ),
            Change::Haproxy(set) => (
                ClusterPart::Server {
                    on: self.host.clone(),
                    backend: set.backend.clone(),
                    name: set.server.clone(),
                },
                match set.state {
                    ServerState::Drain | ServerState::Weight(0) => PartCondition::Drained,
                    ServerState::Maint => PartCondition::Stopped,
                    ServerState::Ready | ServerState::Weight(_) => PartCondition::InService,
                },
            ),
            Change::Api {
                call: ApiCall::ClearPolicy { vhost, name },
                ..
            } => (
                ClusterPart::Policy(vhost.clone(), name.clone()),
                PartCondition::Removed,
            ),
            _ => return None,
        })
    }

    /// The node whose data it discards, or whose place in the cluster.
    pub(crate) fn erases(&self) -> Option<&NodeName> {
        let Some(Change::Ctl { node, verb, .. }) = &self.change else {
            return None;
        };
        if let CtlVerb::ForgetClusterNode { gone }
        | CtlVerb::ForgetSparingStreams(Forgotten { gone }) = verb
        {
            return Some(gone);
        }
        matches!(
            verb,
            CtlVerb::Reset | CtlVerb::JoinCluster { .. } | CtlVerb::ChangeClusterNodeType { .. }
        )
        .then_some(node)
    }

    /// The configuration names the services, so only the step's proof says whose this one is.
    fn service(&self) -> Option<ClusterPart> {
        let program = self.after.iter().find_map(|question| {
            if matches!(question, Question::VipHeldBy { .. }) {
                return Some(ClusterPart::Program(self.host.clone(), Front::Keepalived));
            }
            let (Question::FrontRuns { host, program } | Question::FrontStopped { host, program }) =
                question
            else {
                return None;
            };
            Some(ClusterPart::Program(host.clone(), *program))
        });
        program.or_else(|| self.member().cloned().map(ClusterPart::Broker))
    }

    /// Whether it only gives service back, so that it may follow a request to stop.
    pub fn is_restorative(&self) -> bool {
        let has_stop = matches!(
            self.change,
            Some(Change::Service {
                verb: ServiceVerb::Restart | ServiceVerb::RestartByForce,
                ..
            })
        );
        self.takes_back.is_some()
            || (!has_stop
                && matches!(
                    self.leaves(),
                    Some((
                        ClusterPart::Broker(_) | ClusterPart::Server { .. },
                        PartCondition::InService
                    ))
                ))
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others take nothing out of service"
)]
fn of_ctl(node: &NodeName, verb: &CtlVerb) -> Option<(ClusterPart, PartCondition)> {
    Some(match verb {
        CtlVerb::StopApp => (ClusterPart::Broker(node.clone()), PartCondition::AppStopped),
        CtlVerb::StartApp => (ClusterPart::Broker(node.clone()), PartCondition::InService),
        CtlVerb::Reset => (
            ClusterPart::Membership(node.clone()),
            PartCondition::Removed,
        ),
        CtlVerb::JoinCluster { .. } => (
            ClusterPart::Membership(node.clone()),
            PartCondition::InService,
        ),
        CtlVerb::ForgetClusterNode { gone }
        | CtlVerb::ForgetOffline { gone }
        | CtlVerb::ForgetSparingQueues { gone }
        | CtlVerb::ForgetSparingStreams(Forgotten { gone })
        | CtlVerb::ForgetOfflineSparingStreams(Forgotten { gone }) => (
            ClusterPart::Membership(gone.clone()),
            PartCondition::Removed,
        ),
        _ => return None,
    })
}
