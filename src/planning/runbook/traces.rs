//! What a step does to a member, a server or a program, in the terms of `model::run_facts`. It follows from the stored
//! plan alone, so the journals of every release have it.

use super::prelude::*;
use crate::invocation::api::ApiCall;
use crate::invocation::haproxy::ServerState;
use crate::invocation::release::ReleaseVerb;
use crate::invocation::{Forgotten, UpgradeVerb};
use crate::model::run_facts::{Condition, Part};

impl Step {
    /// The member to which it belongs; `None` for a step about the whole cluster.
    pub(super) fn member(&self) -> Option<&NodeName> {
        self.after.iter().flat_map(Question::subjects).next()
    }

    /// What it changes, and the condition in which it leaves that.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others take nothing out of service"
    )]
    pub fn leaves(&self) -> Option<(Part, Condition)> {
        Some(match self.change.as_ref()? {
            Change::Ctl { node, verb, .. } => return of_ctl(node, verb),
            Change::Upgrade { node, verb, .. } => (
                Part::Broker(node.clone()),
                match verb {
                    UpgradeVerb::Drain => Condition::Drained,
                    UpgradeVerb::Revive => Condition::InService,
                },
            ),
            Change::Release(change) if change.verb == ReleaseVerb::Boot => {
                (Part::Broker(change.node.clone()), Condition::InService)
            }
            Change::Service { verb, .. } => (
                self.service()?,
                match verb {
                    ServiceVerb::Stop | ServiceVerb::Kill => Condition::Stopped,
                    ServiceVerb::Start
                    | ServiceVerb::StartAnew
                    | ServiceVerb::StartNoBlock
                    | ServiceVerb::Restart
                    | ServiceVerb::RestartByForce => Condition::InService,
                    _ => return None,
                },
            ),
            Change::Haproxy(set) => (
                Part::Server {
                    on: self.host.clone(),
                    backend: set.backend.clone(),
                    name: set.server.clone(),
                },
                match set.state {
                    ServerState::Drain | ServerState::Weight(0) => Condition::Drained,
                    ServerState::Maint => Condition::Stopped,
                    ServerState::Ready | ServerState::Weight(_) => Condition::InService,
                },
            ),
            Change::Api {
                call: ApiCall::ClearPolicy { vhost, name },
                ..
            } => (
                Part::Policy(vhost.clone(), name.clone()),
                Condition::Removed,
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
    fn service(&self) -> Option<Part> {
        let program = self.after.iter().find_map(|question| {
            if matches!(question, Question::VipHeldBy { .. }) {
                return Some(Part::Program(self.host.clone(), Front::Keepalived));
            }
            let (Question::FrontRuns { host, program } | Question::FrontStopped { host, program }) =
                question
            else {
                return None;
            };
            Some(Part::Program(host.clone(), *program))
        });
        program.or_else(|| self.member().cloned().map(Part::Broker))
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
                    Some((Part::Broker(_) | Part::Server { .. }, Condition::InService))
                ))
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others take nothing out of service"
)]
fn of_ctl(node: &NodeName, verb: &CtlVerb) -> Option<(Part, Condition)> {
    Some(match verb {
        CtlVerb::StopApp => (Part::Broker(node.clone()), Condition::AppStopped),
        CtlVerb::StartApp => (Part::Broker(node.clone()), Condition::InService),
        CtlVerb::Reset => (Part::Membership(node.clone()), Condition::Removed),
        CtlVerb::JoinCluster { .. } => (Part::Membership(node.clone()), Condition::InService),
        CtlVerb::ForgetClusterNode { gone }
        | CtlVerb::ForgetOffline { gone }
        | CtlVerb::ForgetSparingQueues { gone }
        | CtlVerb::ForgetSparingStreams(Forgotten { gone })
        | CtlVerb::ForgetOfflineSparingStreams(Forgotten { gone }) => {
            (Part::Membership(gone.clone()), Condition::Removed)
        }
        _ => return None,
    })
}
