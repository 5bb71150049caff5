//! The life of a run, for the console and the command line alike: observe, plan, review, lock, prepare, execute,
//! follow, resume and abandon. It knows neither the screen nor any command-line argument.

pub(crate) mod copies;
pub mod follow;
mod history;
mod host_runs;
mod new_queues;
pub mod prepare;
pub mod recording;
mod resuming;
pub(crate) mod run;

use crate::journal::state_dir::{StateDir, StatePlace};
use crate::journal::{self, JournalError, expected};
use crate::run::links::Links;
use futures_util::FutureExt;
use futures_util::future::join_all;
use rmqtop_connections::{Cluster, Knock, OverNetwork, link};
use rmqtop_model::{
    Aim, Model, Moment, Observation, RunId, Shown, SourceId, SourceKind, Subject, VhostName, clock,
};
use rmqtop_runbooks::arguments::consent;
use rmqtop_runbooks::conditions::startability;
use rmqtop_runbooks::effects::{boot, named_losses, reloads};
use rmqtop_runbooks::record::resume;
use rmqtop_runbooks::steps::departure;
use rmqtop_runbooks::{
    Action, Attestation, Draft, InputFile, Needs, PlanRequest, Proposal, Refusal, RunRecord,
    planner,
};
use rmqtop_sources::Fleet;
use run::OwnRuns;
use std::sync::Arc;
use std::time::Duration;
use strum::IntoEnumIterator;
use tokio::time::{Instant, sleep, sleep_until};

const PAUSE: Duration = Duration::from_millis(500);

/// A model that knows only the configuration.
pub fn empty_model(cluster: &Cluster) -> Model {
    let mut model = Model::new(cluster.inventory.clone());
    model.restrictions = cluster.restrictions();
    if let Some(canary) = &cluster.canary
        && canary.round_trip
    {
        model.canary_login = Some((Shown::new(&canary.username), VhostName::new(&canary.vhost)));
    }
    model
}

/// One cluster, with the links to its hosts and everything else that its runs need.
#[derive(Debug, Clone)]
pub struct Engine {
    /// The cluster's declared configuration.
    pub cluster: Cluster,
    /// Every source.
    pub fleet: Arc<Fleet>,
    /// The link to each host; it changes nothing without a permit.
    pub links: Links,
    /// Connects the way a client does.
    pub knock: Arc<dyn Knock>,
    /// Where runs are stored.
    pub state: StatePlace,
    /// The runs that were started here.
    pub runs: OwnRuns,
    /// Whether a plan, or a look at new queues, is repeated while its objection may resolve itself.
    pub is_patient: bool,
}

impl Engine {
    /// Sets up the links without connecting yet.
    pub fn open(cluster: &Cluster) -> Self {
        Self::aimed(cluster, Aim::default())
    }

    /// Like `open`, with advice that names the cluster.
    pub fn aimed(cluster: &Cluster, aim: Aim) -> Self {
        Self::new(cluster, link::links(cluster), StatePlace::OfUser, aim)
    }

    /// Like `open`, with these links, and with the journals stored in `state`.
    pub fn over(cluster: &Cluster, links: Links, state: StatePlace) -> Self {
        Self::new(cluster, links, state, Aim::default())
    }

    pub(crate) fn new(cluster: &Cluster, links: Links, state: StatePlace, aim: Aim) -> Self {
        let observers = link::observers(&links);
        let mut fleet = Fleet::new(cluster, &observers);
        fleet.aim = aim;
        Self {
            cluster: cluster.clone(),
            fleet: Arc::new(fleet),
            links,
            knock: Arc::new(OverNetwork::new(cluster, observers)),
            state,
            runs: OwnRuns::default(),
            is_patient: true,
        }
    }

    /// For a new engine on a simulation, whose figures never lag.
    #[must_use]
    pub fn without_statistics_lag(mut self) -> Self {
        if let Some(fleet) = Arc::get_mut(&mut self.fleet) {
            fleet.statistics_lag = Duration::ZERO;
        }
        self
    }

    /// Whether the brokers' figures may still be from before `begun`.
    pub(crate) fn is_early(&self, begun: Instant) -> bool {
        begun.elapsed() < self.fleet.statistics_lag
    }

    /// Waits until they are not.
    pub(crate) async fn await_statistics(&self, begun: Instant) {
        let wait = sleep_until(begun + self.fleet.statistics_lag);
        self.fleet.awaiting(SourceKind::Statistics, wait).await;
    }

    pub fn aim(&self) -> &Aim {
        &self.fleet.aim
    }

    /// A model that knows only the configuration, and how advice names the cluster.
    pub fn empty_model(&self) -> Model {
        let mut model = empty_model(&self.cluster);
        model.aim = self.aim().clone();
        model.zone = Some(jiff::tz::TimeZone::system());
        model
    }

    /// Polls these sources once, and returns a model with only their answers.
    pub async fn survey(&self, wanted: impl Fn(SourceKind) -> bool) -> Model {
        let mut model = self.empty_model();
        for observation in self.observe(wanted).await {
            model.apply(observation);
        }
        model
    }

    /// The run that a process on this machine is executing on the cluster.
    pub fn under_way(&self) -> Option<RunRecord> {
        expected::under_way(&self.state.open().ok()?, &self.cluster.name)
    }

    /// Polls these sources once.
    pub async fn observe(&self, wanted: impl Fn(SourceKind) -> bool) -> Vec<Observation> {
        let kinds: Vec<SourceKind> = SourceKind::iter().filter(|kind| wanted(*kind)).collect();
        self.fleet.survey(&kinds).await
    }

    /// Plans `action` with what the operator has attested.
    pub async fn propose(
        &self,
        action: &Action,
        attested: Attestation,
    ) -> Result<Proposal, Refusal> {
        Ok(self.offer(action, attested).await?.proposal)
    }

    pub(crate) async fn plan_patiently(&self, request: &PlanRequest) -> Result<Proposal, Refusal> {
        let (draft, ..) = self.draft_patiently(request).await?;
        Ok(draft.finish())
    }

    /// The complete draft, with the model and the time from which it was made.
    async fn draft_patiently(
        &self,
        request: &PlanRequest,
    ) -> Result<(Draft, Model, Moment), Refusal> {
        let PlanRequest {
            action,
            attested,
            input,
        } = request;
        let begun = Instant::now();
        let patience = action.spec().patience;
        let mut is_first = true;
        loop {
            match Box::pin(self.plan_with_ports(action, *attested, begun, input.clone())).await {
                // On a busy machine the first attempt alone may use up the whole time limit.
                Err(refusal)
                    if self.may_pass(&refusal) && (is_first || begun.elapsed() < patience) =>
                {
                    is_first = false;
                    sleep(PAUSE).await;
                }
                Err(refusal) => {
                    let refusal = refusal.with_next_step(self.aim());
                    return Err(refusal.or_by_hand(action, &self.empty_model()));
                }
                Ok(plan) => return Ok(plan),
            }
        }
    }

    fn may_pass(&self, refusal: &Refusal) -> bool {
        self.is_patient && refusal.may_pass
    }

    /// Keeps `action` from the configured addresses that lead to another cluster. A repair over SSH must work whatever
    /// the API says.
    pub(crate) async fn bar_strangers(&self, action: &Action) {
        let requirements = action.requirements();
        if requirements.uses_amqp || !requirements.runs_commands() {
            Box::pin(self.fleet.api().bar_strangers()).await;
        }
    }

    pub(crate) async fn plan_once(
        &self,
        action: &Action,
        attested: Attestation,
        begun: Instant,
        input: InputFile,
    ) -> Result<(Draft, Model, Moment), Refusal> {
        let ((mut draft, mut model), lock) = tokio::try_join!(
            Box::pin(self.draft(action, attested, begun, &input)),
            Box::pin(self.ask_about_lock(action).map(Ok)),
        )?;
        let now = clock::now();
        let sockets = self.try_sockets(&draft.plan).await;
        if !sockets.faults.is_empty() {
            // Replan without the sockets that reject commands: the plan names them but does not use them.
            model.socket_faults.clone_from(&sockets.faults);
            let action = if matches!(action, Action::RunUndo(_)) {
                &draft.plan.action
            } else {
                action
            };
            draft = planner::draft(action, attested, &model, clock::now())?;
        }
        let plan = &mut draft.plan;
        departure::remove_votes(plan, 0, &model, now);
        self.check_programs(plan).await?;
        self.check_rights(plan).await?;
        self.check_lock(plan, &model, lock).await?;
        self.check_clients(plan).await?;
        sockets.note(plan);
        let stopped = startability::stopped(plan, &model, now);
        let boots = boot::of_plan(plan, &model, now);
        let is_asked = |source: &SourceId| {
            if source.kind == SourceKind::Boot {
                return boots.iter().any(|boot| boot.host == source.host);
            }
            let mut own = stopped.iter().filter(|program| program.host == source.host);
            own.any(|program| program.sources().contains(&source.kind))
        };
        let weighing =
            Box::pin(self.weigh_side_effects(draft, attested.consent, (&mut model, now), begun));
        let (draft, inspected) = tokio::join!(
            self.fleet.awaiting(SourceKind::Queues, weighing),
            Box::pin(self.fleet.survey_of(is_asked)),
        );
        let seen_at = inspected
            .iter()
            .map(|observation| observation.at)
            .max()
            .unwrap_or(now);
        for observation in inspected {
            model.apply(observation);
        }
        let mut draft = draft?;
        startability::complete(&mut draft, &stopped, &model, seen_at)?;
        reloads::complete(&mut draft, &model);
        consent::require_consent(&mut draft, attested.consent)?;
        Box::pin(self.weigh_boots(&mut draft, &boots, attested.consent, &mut model, begun)).await?;
        named_losses::complete(&mut draft, &model, now);
        Ok((draft, model, now))
    }

    /// Polls only the sources that decide how the run of `record` continues; the slow ones come first,
    /// because other answers would be stale by the time they finish.
    pub async fn look_at(&self, record: &RunRecord) -> Model {
        self.look_for(resume::needs(record)).await
    }

    /// Polls the sources that some questions need.
    pub async fn look_for(&self, needs: Needs) -> Model {
        let (slow, quick): (Vec<_>, Vec<_>) = needs
            .kinds
            .into_iter()
            .partition(|kind: &SourceKind| kind.is_costly());
        let mut model = self.survey(|kind| slow.contains(&kind)).await;
        for observation in self.observe(|kind| quick.contains(&kind)).await {
            model.apply(observation);
        }
        self.look_into(&needs.things, &mut model).await;
        if let Some((cluster, needs)) = needs.target {
            model.target = Some(match self.of_target(&cluster) {
                Ok(target) => Ok(target.look_as_target(*needs).await),
                Err(error) => Err(error.to_string()),
            });
        }
        model
    }

    /// What `route` needs to know.
    pub async fn survey_routes(&self, vhost: &VhostName) -> Model {
        let kinds = [
            SourceKind::Management,
            SourceKind::Policies,
            SourceKind::OperatorPolicies,
            SourceKind::Subscriptions,
        ];
        let mut model = self.survey(|kind| kinds.contains(&kind)).await;
        self.look_into(&[Subject::Vhost(vhost.clone())], &mut model)
            .await;
        model
    }

    /// Polls the details of each of these subjects.
    pub(crate) async fn look_into(
        &self,
        things: impl IntoIterator<Item = &Subject>,
        model: &mut Model,
    ) {
        model.resources.keep_all();
        model.vhost.keep_all();
        model.objects.keep_all();
        let asked = things.into_iter().map(|thing| self.fleet.look_into(thing));
        for observation in join_all(asked).await.into_iter().flatten() {
            model.apply(observation);
        }
    }

    /// Closes every connection.
    pub fn close(&self) {
        for link in self.links.values() {
            link.close();
        }
    }
}

/// Why a run cannot be resumed.
#[derive(Debug, thiserror::Error)]
pub enum NotResumable {
    /// The run is over.
    #[error("{run} cannot be resumed: {reason}")]
    Closed {
        /// The run.
        run: RunId,
        /// Why.
        reason: String,
    },
    /// Its journal cannot be read.
    #[error("failed to {0}")]
    Journal(#[from] JournalError),
}

/// The run `id` from its journal, if it can be resumed.
///
/// # Errors
///
/// If it is over, or its journal cannot be read.
pub fn resumable(state: &StateDir, id: &RunId) -> Result<RunRecord, NotResumable> {
    unfinished(journal::record(state, id)?)
}

fn unfinished(record: RunRecord) -> Result<RunRecord, NotResumable> {
    match record.closed() {
        None => Ok(record),
        Some(reason) => Err(NotResumable::Closed {
            run: record.run,
            reason,
        }),
    }
}
