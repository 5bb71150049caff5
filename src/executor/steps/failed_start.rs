//! Owns what a run does about a start that fails: it ends the wait as soon as the host shows that the
//! program will not come up, and gives the step the same cause and repair as a finding.

use crate::run::Run;
use rmqtop_model::{
    Daemon, Diagnosis, Front, HostEntry, HostName, IntoTree, Model, Moment, Program, Repair,
    SourceKind, Subject, UnitState,
};
use rmqtop_runbooks::advice::repairs;
use rmqtop_runbooks::conditions::startability::transitions;
use rmqtop_runbooks::{Needs, Question, Step, StepOutcome, Transition};
use std::time::Duration;
use tokio::time::Instant;

/// The pause between two diagnoses, because each starts an Erlang VM on the host.
const PAUSE: Duration = Duration::from_secs(5);
/// Members that boot together may fail once or twice, and then start.
const RETRIES: u32 = 2;

/// What a service shows after its start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Trouble {
    /// It has failed, and will be started again.
    Retried,
    /// It has failed too often, or for good.
    Lasting,
}

impl Run<'_> {
    /// The programs that the run has started, and on which the goal of this step depends.
    fn awaited(&self, index: usize, step: &Step) -> Vec<(HostName, Program)> {
        let inventory = &self.setting.model.inventory;
        let mut started: Vec<(HostName, Program)> = Vec::new();
        for (at, earlier) in self.plan.steps.iter().enumerate().take(index + 1) {
            let node = inventory
                .host(&earlier.host)
                .and_then(|it| it.node.as_ref());
            for (program, transition) in transitions(earlier, inventory) {
                let is_about = |question: &Question| match Front::of(program) {
                    None => node.is_some_and(|it| question.subjects().contains(&it)),
                    Some(front) => matches!(question, Question::FrontRuns { host, program }
                        if *host == earlier.host && *program == front),
                };
                started.retain(|(host, known)| (host, *known) != (&earlier.host, program));
                let is_own = at == index && transition == Transition::Start;
                if transition != Transition::Stop && (is_own || step.after.iter().any(is_about)) {
                    started.push((earlier.host.clone(), program));
                }
            }
        }
        started
    }

    /// The end of a step whose goal cannot come, according to `seen`. `due` is the time of the next
    /// diagnosis.
    pub(super) async fn failed_start(
        &mut self,
        index: usize,
        step: &Step,
        seen: &Model,
        due: &mut Instant,
    ) -> Option<StepOutcome> {
        if step.goes_on || Instant::now() < *due {
            return None;
        }
        let now = (self.setting.clock)();
        for (host, program) in self.awaited(index, step) {
            let Some(trouble) = trouble(seen, &host, program, now) else {
                continue;
            };
            let diagnosed = self.diagnose(&host, program).await;
            *due = Instant::now() + PAUSE;
            let Some((diagnosis, reason)) = diagnosed else {
                continue;
            };
            let may_pass = matches!(diagnosis.repair, Repair::Wait | Repair::Start);
            if diagnosis.is_certain || (trouble == Trouble::Lasting && !may_pass) {
                self.diagnosed = Some(index);
                return Some(StepOutcome::Failed { reason });
            }
        }
        None
    }

    /// Adds the cause to the outcome of a start that has failed in any other way.
    pub(super) async fn explain_failure(
        &mut self,
        index: usize,
        step: &Step,
        outcome: StepOutcome,
    ) -> StepOutcome {
        let StepOutcome::Failed { reason } = &outcome else {
            return outcome;
        };
        if self.diagnosed == Some(index) {
            return outcome;
        }
        for (host, program) in self.awaited(index, step) {
            if let Some((_, cause)) = self.diagnose(&host, program).await {
                let reason = format!("{reason}; {cause}");
                return StepOutcome::Failed { reason };
            }
        }
        outcome
    }

    /// The diagnosis, and its text with the repair.
    async fn diagnose(&mut self, host: &HostName, program: Program) -> Option<(Diagnosis, String)> {
        let own = match program {
            Program::Broker => [SourceKind::StartCheck, SourceKind::Settings],
            Program::Haproxy | Program::Keepalived => {
                [SourceKind::StartFailure, SourceKind::ConfigCheck]
            }
        };
        let mut needs = Needs::default();
        needs.kinds.extend(own);
        let only = own.map(|kind| (kind, [Subject::Host(host.clone())].into_set()));
        needs.only.extend(only);
        let mut model = self.look_at(&needs).await?.model;
        // The states come last, because they age soonest.
        let mut states = Needs::default();
        states.kinds.insert(SourceKind::Services);
        for observation in self.setting.observer.look(&states).await {
            model.apply(observation);
        }
        let entry: &HostEntry = model.inventory.host(host)?;
        let startup = model.start_of(entry, program, (self.setting.clock)());
        let diagnosis = startup.diagnosis()?;
        let said = diagnosis.evidence.as_ref();
        let said = said.filter(|it| !diagnosis.sentence.contains(it.as_str()));
        let said = said.map_or_else(String::new, |it| format!(" (it says: {it})"));
        let name = Front::of(program).map_or_else(|| "RabbitMQ".to_owned(), |it| it.to_string());
        let advice = repairs::of_start(startup, &diagnosis);
        let words = format!(
            "{name} does not start on {host}: {}{said}; next: {}",
            diagnosis.sentence,
            advice.words()
        );
        Some((diagnosis, words))
    }
}

fn trouble(seen: &Model, host: &HostName, program: Program, now: Moment) -> Option<Trouble> {
    match program {
        Program::Broker => {
            let report = seen.service(host, now)?;
            let life = report.broker.as_ref()?;
            let has_failed = !matches!(life.result.raw(), "" | "success");
            if report.rabbitmq != Some(UnitState::Activating) {
                let has_ended = report.rabbitmq.as_ref().is_some_and(|it| !it.is_up());
                (has_ended && has_failed).then_some(Trouble::Lasting)
            } else if life.restarts >= RETRIES {
                Some(Trouble::Lasting)
            } else {
                (has_failed || life.restarts > 0).then_some(Trouble::Retried)
            }
        }
        Program::Haproxy => (seen.service(host, now)?.haproxy == Some(UnitState::Failed))
            .then_some(Trouble::Lasting),
        Program::Keepalived => {
            (seen.keepalived(host, now)?.daemon == Daemon::Failed).then_some(Trouble::Lasting)
        }
    }
}
