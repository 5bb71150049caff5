//! Finds and greets the ports that clients use: beside the other readings of a plan, and again for a resume.
//! `steps::verification` says what follows from the replies. Changes nothing.

use crate::engine::Engine;
use crate::run::greetings::greet_all;
use futures_util::future::join_all;
use rmqtop_commands::{Place, Read, Salt, ScriptCall};
use rmqtop_connections::link::SLOW_HOST;
use rmqtop_model::{
    HostEntry, Listener, ListenerReport, Model, Moment, ObjectQuery, Payload, PortSources,
    PortSurvey, Shown, SourceKind, Subject, Version,
};
use rmqtop_runbooks::steps::verification::{capacity, expectations, regressions, standby};
use rmqtop_runbooks::{
    Action, Attestation, Draft, Effect, InputFile, Plan, Refusal, RunRecord, Step, StepOutcome,
    StepRecord,
};
use serde_json::Value;
use std::future::pending;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// From this series on, AMQP 1.0 needs no plugin.
const NATIVE_AMQP_1_0: u16 = 4;

impl Engine {
    /// Drafts a plan, and adds the greetings that verify it.
    pub(crate) async fn plan_with_ports(
        &self,
        action: &Action,
        attested: Attestation,
        begun: Instant,
        input: InputFile,
    ) -> Result<(Draft, Model, Moment), Refusal> {
        let drafted = CancellationToken::new();
        let drafting = async {
            let outcome = Box::pin(self.plan_once(action, attested, begun, input)).await;
            drafted.cancel();
            outcome
        };
        let surveying = async {
            if !expectations::may_change_path(action) {
                return Ok::<_, Refusal>(None);
            }
            Ok(Some(Box::pin(self.survey_ports(drafted.cancelled())).await))
        };
        let ((mut draft, model, now), early) = tokio::try_join!(drafting, surveying)?;
        if !expectations::are_needed(&draft) {
            return Ok((draft, model, now));
        }
        let survey = match early {
            Some(survey) if expectations::is_enough(&survey, &draft, &model, now) => survey,
            // Nothing is refused for one failed reading, or for a greeting that was cut short.
            Some(_) => Box::pin(self.survey_ports(pending())).await,
            None => Box::pin(self.survey_ports(async {})).await,
        };
        standby::weigh(&mut draft, &survey, attested.consent, &model, now)?;
        capacity::weigh(&mut draft, &survey, &model, now);
        expectations::complete(&mut draft, &survey, &model, now);
        Ok((draft, model, now))
    }

    /// The outages that an operator accepts by resuming `journal` at the step `first`. `plan` then names them, and no
    /// longer stops at them. `today` is the draft of its remaining steps.
    pub(crate) async fn review_ports(
        &self,
        (journal, first): (&RunRecord, usize),
        plan: &mut Plan,
        today: Option<&mut (Draft, Model, Moment)>,
    ) -> Vec<Effect> {
        let has_stopped_there = matches!(
            journal.steps.get(first).and_then(StepRecord::outcome),
            Some(StepOutcome::Failed { .. } | StepOutcome::Unknown { .. })
        );
        let mut outages = Vec::new();
        if let Some(tests) = plan.steps.get(first).and_then(Step::port_tests)
            && has_stopped_there
        {
            let trials = Box::pin(greet_all(&*self.knock, tests, pending())).await;
            outages = regressions::accept(plan, first, &trials);
        }
        let Some((draft, model, now)) = today else {
            return outages;
        };
        if draft.forecast.moves_vip() {
            let survey = Box::pin(self.survey_ports(pending())).await;
            outages.extend(standby::accept(plan, draft, &survey, model, *now));
        }
        draft.plan.effects.extend(outages.iter().cloned());
        outages
    }

    async fn survey_ports(&self, hurry: impl Future<Output = ()>) -> PortSurvey {
        let inventory = &self.cluster.inventory;
        let hosts = inventory.hosts.iter().map(|host| self.ports_of(host));
        let (reports, listeners, may_speak_amqp_1_0) = tokio::join!(
            join_all(hosts),
            Box::pin(self.listeners()),
            Box::pin(self.may_speak_amqp_1_0())
        );
        let mut survey = PortSurvey {
            unread_listeners: listeners.as_ref().err().cloned(),
            ..PortSurvey::default()
        };
        for (host, report) in inventory.hosts.iter().zip(reports) {
            let name = host.name.clone();
            match report {
                Some(Ok(report)) => survey.reports.extend([(name, report)]),
                Some(Err(why)) => survey.unread_hosts.extend([(name, why)]),
                None => {}
            }
        }
        let tests = PortSources {
            inventory,
            listeners: &listeners.unwrap_or_default(),
            reports: &survey.reports,
            via_ssh: &self.cluster.via_ssh,
            may_speak_amqp_1_0,
        }
        .tests();
        survey.trials = greet_all(&*self.knock, &tests, hurry).await;
        survey
    }

    /// `None` without access to the host.
    async fn ports_of(&self, host: &HostEntry) -> Option<Result<ListenerReport, Shown>> {
        let link = self.links.get(&host.name)?;
        let script = SourceKind::Listeners.spec().script?;
        let read = Read::Script(ScriptCall {
            of: SourceKind::Listeners,
            node: host.node.clone(),
            services: host.services.clone(),
            salt: Salt::short(),
            place: Place::default(),
        });
        Some(match link.read(&read, SLOW_HOST).await {
            Ok(output) => (script.read)(&output.stdout)
                .and_then(Payload::try_as_listeners)
                .ok_or_else(|| Shown::new("the answer is incomplete")),
            Err(error) => Err(Shown::new(&error.to_string())),
        })
    }

    async fn listeners(&self) -> Result<Vec<Listener>, Shown> {
        let seen = self.fleet.survey(&[SourceKind::Totals]).await.pop();
        match seen.map(|seen| seen.outcome.map(Payload::try_as_totals)) {
            Some(Ok(Some(totals))) => Ok(totals.listeners),
            Some(Err(failure)) => Err(Shown::new(&failure.to_string())),
            Some(Ok(None)) | None => Ok(Vec::new()),
        }
    }

    /// Whatever is not known counts as a yes.
    async fn may_speak_amqp_1_0(&self) -> bool {
        let (versions, plugins) = tokio::join!(
            self.column("overview", "rabbitmq_version"),
            self.column("nodes", "enabled_plugins")
        );
        let (Some(versions), Some(plugins)) = (versions, plugins) else {
            return true;
        };
        let is_native = |version: &Value| {
            let version = version.as_str().map(Version::parse);
            version.is_none_or(|version| version.numbers.0 >= NATIVE_AMQP_1_0)
        };
        let mut names = plugins.iter().filter_map(Value::as_array).flatten();
        versions.iter().any(is_native) || names.any(|name| *name == "rabbitmq_amqp1_0")
    }

    async fn column(&self, path: &str, name: &str) -> Option<Vec<Value>> {
        let query = Subject::Object(ObjectQuery {
            path: format!("{path}?columns={name}"),
            fields: vec![format!("/{name}")],
            has_uris: false,
        });
        let seen = self.fleet.look_into(&query).await.pop()?;
        let rows = seen.outcome.ok()?.try_as_object()?.rows?;
        Some(rows.into_iter().flatten().collect())
    }
}
