//! Sends a migration, again if it meets a fault that may pass, and through another member if its own is lost.
//! Each attempt finds out for itself what an earlier one has left to do.

use super::moving::{Lookout, not_run};
use super::words::LEFT_BEFORE;
use crate::run::Run;
use crate::run::control::Stop;
use rmqtop_commands::{ApiAddress, Attempt, Change, MessageCall, Migration};
use rmqtop_forecast::Topology;
use rmqtop_forecast::routing::topology;
use rmqtop_model::{HostEntry, IntoTree, Model, NodeName, NodeState, SourceKind};
use rmqtop_runbooks::{Question, RunEventKind, Step, StepOutcome};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const ATTEMPTS: usize = 4;
/// How long the members may take to give up one that is lost: `net_ticktime` and a half, with a margin.
const REGROUPING: Duration = Duration::from_secs(120);
const PAUSE: Duration = Duration::from_secs(1);

/// The step, carried out through another member.
fn moved(step: &Step, (host, node): (&HostEntry, &NodeName), model: &Model) -> Step {
    let mut step = step.clone();
    step.host = host.name.clone();
    step.before.retain(|it| it.subjects().is_empty());
    if let Some(Change::Api { at, .. }) = &mut step.change {
        *at = ApiAddress::of(&model.inventory.api, host);
    }
    if let Some(Change::Messages { call, at }) = &mut step.change {
        at.host.clone_from(&host.address);
        let port = model.message_port(node).filter(|it| it.1 == at.with_tls);
        at.port = port.map_or(at.port, |it| it.0);
        if let MessageCall::Migrate(call) = call {
            call.node.clone_from(node);
        }
    }
    step
}

impl Run<'_> {
    /// A portable step on another member, if its own does not answer and that one does.
    pub(super) async fn on_running_member(&mut self, step: &Step) -> Option<Step> {
        if !self.plan.is_portable(step) {
            return None;
        }
        let members = [SourceKind::Management].into_set();
        let model = self.look([].iter(), &members).await?.model;
        let now = (self.setting.clock)();
        let hosts = &self.setting.hosts;
        let mut usable = model.inventory.nodes().filter(|(host, node)| {
            model.views(now).any(|(by, _)| *by == host.name)
                && model.node(node, now).state == NodeState::Running
                && hosts.held().any(|it| it == hosts.machine(&host.name))
        });
        let first = usable.next().filter(|(host, _)| host.name != step.host)?;
        let has_own = usable.any(|(host, _)| host.name == step.host);
        (!has_own).then(|| moved(step, first, &model))
    }

    pub(super) async fn migrate(
        &mut self,
        index: usize,
        planned: &Step,
        call: &Migration,
    ) -> StepOutcome {
        let question = Question::VhostKnown {
            vhost: call.vhost.clone(),
        };
        let mut step = self
            .on_running_member(planned)
            .await
            .unwrap_or_else(|| planned.clone());
        if let Some(outcome) = self.check(index, &step).await {
            return outcome;
        }
        let mut topology = match self.whole_vhost(call, &question).await {
            Ok(topology) => topology,
            Err(gap) => return not_run(&gap),
        };
        let mut attempt = 1;
        loop {
            if let Some(Change::Messages {
                call: MessageCall::Migrate(sent),
                ..
            }) = &mut step.change
            {
                sent.attempt = Some(Attempt {
                    run: self.id.clone(),
                    is_last: attempt == ATTEMPTS,
                });
                if attempt > 1 || self.earlier.contains_key(&index) {
                    sent.queues = call.queues_after(&self.migrated);
                }
            }
            let Some(change) = &step.change else {
                return not_run("the step has no command");
            };
            let lookout = Lookout::fixed(question.clone(), topology.clone());
            let outcome = self.act(index, &step, change, Some(&lookout)).await;
            let is_open = match outcome {
                StepOutcome::Unknown { .. } => true,
                // The member was lost after it had been chosen.
                StepOutcome::NotRun { .. } => attempt > 1,
                StepOutcome::Done { .. }
                | StepOutcome::AlreadySo { .. }
                | StepOutcome::Failed { .. }
                | StepOutcome::Stopped { .. } => false,
            };
            if !is_open || attempt == ATTEMPTS || self.setting.control.requested() == Stop::Now {
                return outcome;
            }
            attempt += 1;
            let words = format!("attempt {attempt} of {ATTEMPTS} follows when the members answer");
            self.emit(RunEventKind::Waiting { step: index, words });
            // The run corrects the bindings of an old topology itself.
            topology = self.regrouped(call, &question).await.unwrap_or(topology);
            step = self
                .on_running_member(planned)
                .await
                .unwrap_or_else(|| planned.clone());
        }
    }

    async fn whole_vhost(
        &mut self,
        call: &Migration,
        question: &Question,
    ) -> Result<Topology, String> {
        let seen = self.look([question].into_iter(), &BTreeSet::new()).await;
        let model = seen.ok_or(LEFT_BEFORE)?.model;
        let topology = topology::of_vhost(&model, &call.vhost, [], (self.setting.clock)());
        if topology.is_whole() {
            Ok(topology)
        } else {
            Err(model.vhost_gap(&call.vhost))
        }
    }

    /// Waits until the virtual host can be listed again, which a silent member delays.
    async fn regrouped(&mut self, call: &Migration, question: &Question) -> Option<Topology> {
        let begun = Instant::now();
        while begun.elapsed() < REGROUPING && self.setting.control.requested() != Stop::Now {
            sleep(PAUSE).await;
            if let Ok(topology) = self.whole_vhost(call, question).await {
                return Some(topology);
            }
        }
        None
    }
}
