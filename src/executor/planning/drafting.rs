//! Gathers the facts for an action and drafts its plan. For `run-undo` that is the plan of the run's way back.

use crate::engine::Engine;
use rmqtop_model::{Model, RunId, SourceKind, clock};
use rmqtop_runbooks::{
    Action, Attestation, Draft, Effect, InputFile, Needs, Refusal, RunRecord, Runbook,
    UndoArguments, WayBack, advice, planner,
};
use tokio::time::Instant;

#[derive(Debug, thiserror::Error)]
pub(super) enum NoWayBack {
    #[error("{0}")]
    Journal(String),
    #[error("it is a run on {0}")]
    OtherCluster(String),
    #[error("that run changed nothing")]
    Unchanged,
    #[error("that run has not ended; resume it or abandon it first")]
    Open,
    #[error("that run of {0} cannot be undone")]
    Irreversible(&'static str),
}

impl NoWayBack {
    fn refusal(&self, asked: &Action) -> Refusal {
        Refusal {
            action: asked.to_string(),
            reason: self.to_string(),
            preflight: Vec::new(),
            instead: Some("`rmqtop runs` shows what each run did".into()),
            may_pass: false,
        }
    }
}

impl Engine {
    fn way_back<'r>(&self, record: &'r RunRecord, asked: &Action) -> Result<WayBack<'r>, Refusal> {
        let RunRecord { run, plan, .. } = record;
        // The opposite of what never happened to a member would be a new disruption.
        let has_happened = plan.action.node().is_none() || record.has_way_back();
        if let Some(restoration) = record.restoration() {
            return Ok(restoration);
        }
        if has_happened && let Some(way_back) = WayBack::new(run, plan) {
            return Ok(way_back);
        }
        let mut refusal = NoWayBack::Irreversible(plan.action.runbook()).refusal(asked);
        if !plan.definitions.is_empty() {
            let restore = Runbook::DefinitionsRestore
                .command()
                .word(run)
                .run(&self.fleet.aim);
            refusal.instead = Some(advice!(
                "{} puts all definitions back as they were before it, and deletes none that \
                     came since",
                restore
            ));
        }
        Err(refusal)
    }

    /// The record of a run on this cluster that has changed something.
    pub(super) async fn past_run(&self, run: &RunId) -> Result<RunRecord, NoWayBack> {
        let state = self
            .state
            .open()
            .map_err(|error| NoWayBack::Journal(format!("failed to {error}")))?;
        let record = self.newest(&state, run).await.map_err(NoWayBack::Journal)?;
        if record.plan.cluster != self.cluster.name {
            Err(NoWayBack::OtherCluster(record.plan.cluster))
        } else if record.outcome.is_none()
            && record.abandoned.is_none()
            && record.restoration().is_none()
        {
            Err(NoWayBack::Open)
        } else if record.steps.iter().all(|step| step.sendings == 0) {
            Err(NoWayBack::Unchanged)
        } else {
            Ok(record)
        }
    }

    /// The draft, and the model from which it was made. The operator asked at `begun`.
    pub(crate) async fn draft(
        &self,
        asked: &Action,
        attested: Attestation,
        begun: Instant,
        input: &InputFile,
    ) -> Result<(Draft, Model), Refusal> {
        let undone = match UndoArguments::from_action(asked).and_then(|arguments| arguments.run) {
            Some(run) => Some(
                Box::pin(self.past_run(&run))
                    .await
                    .map_err(|why| why.refusal(asked))?,
            ),
            None => None,
        };
        let way_back = undone.as_ref().map(|record| self.way_back(record, asked));
        let way_back = way_back.transpose()?;
        let action = way_back.as_ref().map_or(asked, |way_back| &way_back.action);
        loop {
            let is_early = self.is_early(begun);
            let mut model = Box::pin(self.gather(action, begun)).await;
            model.input_file.clone_from(input);
            if let Some(way_back) = &way_back {
                let mut needs = Needs::of(&way_back.guards());
                if way_back.restores_replicas() {
                    needs.kinds.insert(SourceKind::Queues);
                }
                for observation in Box::pin(self.observe(|kind| needs.kinds.contains(&kind))).await
                {
                    model.apply(observation);
                }
                self.look_into(&needs.things, &mut model).await;
                way_back.check(&model, clock::now())?;
            }
            let mut draft = planner::draft(action, attested, &model, clock::now())?;
            if draft.rests_on_statistics && is_early {
                self.await_statistics(begun).await;
                continue;
            }
            if action.vhost().is_some()
                && let Some(seconds) = self.fleet.long_interval()
            {
                draft.plan.effects.push(Effect::change(format!(
                    "sizes, and the counts of more than a few queues, may be {seconds} s old: the brokers \
                     report that rarely"
                )));
            }
            match &way_back {
                Some(way_back) => way_back.complete(&mut draft, &model, clock::now()),
                None => draft.mention_open_runs(&model, clock::now()),
            }
            return Ok((draft, model));
        }
    }
}
