//! Owns the lifecycle of a run, for the console and the command line alike: observe, plan, review,
//! lock, prepare, execute, follow, resume, abandon. Independent of the screen and of command-line
//! arguments.

pub mod copies;
pub mod follow;
pub mod prepare;
mod probes;
pub mod rights;
pub mod run;
mod saved_definitions;
mod side_effects;

use crate::action::Action;
use crate::config::Cluster;
use crate::executor::Links;
use crate::executor::journal::{self, JournalError};
use crate::executor::record::{Review, RunRecord};
use crate::executor::remembered::{drained, last_stop, replaced, taken_out};
use crate::executor::state::{StateDir, StatePlace};
use crate::executor::{expected, resume};
use crate::model::Model;
use crate::model::name::RunId;
use crate::model::observation::{Observation, SourceKind};
use crate::model::source::{Demand, Scope};
use crate::model::subject::Subject;
use crate::remote::knock::{Knock, OverNetwork};
use crate::runbook;
use crate::runbook::loss::Consent;
use crate::runbook::plan::{Plan, Refusal};
use crate::runbook::spec::Ask;
use crate::runbook::survey::all_vhosts;
use crate::runbook::survey::{missing_vhost, rests_on_statistics};
use crate::sources::Fleet;
use futures_util::future::join_all;
use run::OwnRuns;
use std::sync::Arc;
use std::time::Duration;
use strum::IntoEnumIterator;
use tokio::time::{Instant, sleep, sleep_until};

/// A sweep this short leaves the other answers fresh enough for a plan.
const QUICK_SWEEP: Duration = Duration::from_secs(2);
/// By default a queue reports its figures every five seconds.
const STATISTICS: Duration = Duration::from_millis(5500);
const PAUSE: Duration = Duration::from_millis(500);
/// Reading more than these takes so long that the members have to be asked again.
const VHOSTS_AT_ONCE: usize = 4;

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
}

impl Engine {
    /// Sets up the links without connecting yet.
    pub fn open(cluster: &Cluster) -> Self {
        Self::over(cluster, crate::remote::links(cluster), StatePlace::OfUser)
    }

    /// Like `open`, with these links, and with the journals stored in `state`.
    pub fn over(cluster: &Cluster, links: Links, state: StatePlace) -> Self {
        let fleet = Arc::new(Fleet::new(cluster, &crate::remote::observers(&links)));
        Self {
            cluster: cluster.clone(),
            fleet,
            links,
            knock: Arc::new(OverNetwork),
            state,
            runs: OwnRuns::default(),
        }
    }

    /// Polls these sources once, and returns a model with only their answers.
    pub async fn survey(&self, wanted: impl Fn(SourceKind) -> bool) -> Model {
        let mut model = Model::new(self.cluster.inventory.clone());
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

    /// Plans from fresh observations. If a refusal may resolve itself, it retries for a while.
    pub async fn plan(&self, action: &Action) -> Result<Plan, Refusal> {
        self.plan_with(action, Consent::Withheld).await
    }

    /// Like `plan`; `consent` says whether messages may be lost as a side effect.
    pub(crate) async fn plan_with(
        &self,
        action: &Action,
        consent: Consent,
    ) -> Result<Plan, Refusal> {
        let begun = Instant::now();
        let patience = action.spec().patience;
        let mut is_first = true;
        loop {
            match Box::pin(self.plan_once(action, consent, begun)).await {
                // On a busy machine the first attempt alone may use up the whole time limit.
                Err(refusal) if refusal.may_pass && (is_first || begun.elapsed() < patience) => {
                    is_first = false;
                    sleep(PAUSE).await;
                }
                ended => return ended,
            }
        }
    }

    /// Polls everything that a plan of `action` depends on.
    async fn survey_for(&self, action: &Action) -> Model {
        let members = |kind| kind == SourceKind::Management && runbook::asks_by_members(action);
        let known = self.survey(members).await;
        let asks = runbook::also_asks(action, &known, crate::clock::now());
        // Run slow queries first: other answers would be stale by the time they finish.
        let mut model = self.survey(|kind| asks.contains(&kind)).await;
        let others = |kind: SourceKind| {
            kind.spec().scope != Scope::Client
                && matches!(kind.spec().demand, Demand::Always | Demand::Plans)
                && !asks.contains(&kind)
                && (kind != SourceKind::Queues || runbook::reads_queues(action))
        };
        for observation in self.observe(others).await {
            model.apply(observation);
        }
        self.look_into(&(action.spec().looks_into)(action), &mut model)
            .await;
        let vhost = missing_vhost(action, &model, crate::clock::now());
        self.look_into(&vhost, &mut model).await;
        let vhosts = all_vhosts(action, &model);
        for some in vhosts.chunks(VHOSTS_AT_ONCE) {
            self.look_into(some, &mut model).await;
        }
        if vhosts.len() > VHOSTS_AT_ONCE {
            for observation in self.observe(others).await {
                model.apply(observation);
            }
        }
        model
    }

    /// Adds what a plan of `action` must know of earlier runs. Without a journal on this machine,
    /// only the hosts are asked.
    fn recall(&self, action: &Action, model: &mut Model) {
        let (asks, name) = (action.spec().asks, &self.cluster.name);
        let journals = |ask| asks.contains(&ask).then(|| self.state.open().ok())?;
        if let Some(state) = journals(Ask::Of(SourceKind::NodeFiles)) {
            model.remembered = last_stop(&state, name).unwrap_or_default();
        }
        if let Some(state) = journals(Ask::TakenOut) {
            model.taken_out = taken_out(&state, name).unwrap_or_default();
        }
        if let Some(state) = journals(Ask::Drained) {
            model.drained = drained(&state, name).unwrap_or_default();
        }
        if let Some(run) = action.undoes()
            && let Ok(state) = self.state.open()
        {
            model.replaced = replaced(&state, run).unwrap_or_default();
        }
    }

    /// Adds the message counts of a very long queue list. If that is slow, polls everything else again.
    async fn sweep(&self, action: &Action, model: &mut Model) {
        for counted in self.observe(|kind| kind == SourceKind::Depths).await {
            if counted.took > QUICK_SWEEP {
                *model = self.survey_for(action).await;
            }
            model.apply(counted);
        }
    }

    async fn plan_once(
        &self,
        action: &Action,
        consent: Consent,
        begun: Instant,
    ) -> Result<Plan, Refusal> {
        let mut model = self.survey_for(action).await;
        // A queue that looks empty may have filled just before the operator asked.
        if begun.elapsed() < STATISTICS && rests_on_statistics(action, &model, crate::clock::now())
        {
            sleep_until(begun + STATISTICS).await;
            model = self.survey_for(action).await;
        }
        if model.needs_sweep() && runbook::counts_messages(action) {
            self.sweep(action, &mut model).await;
        }
        self.recall(action, &mut model);
        self.read_definitions(action, &mut model).await;
        let now = crate::clock::now();
        let mut plan = runbook::plan_with(action, consent, &model, now)?;
        let sockets = self.try_sockets(&plan).await;
        if !sockets.faults.is_empty() {
            // Replan without the sockets that reject commands: the plan names them but does not use them.
            model.socket_faults.clone_from(&sockets.faults);
            plan = runbook::plan_with(action, consent, &model, crate::clock::now())?;
        }
        self.check_programs(&mut plan).await?;
        self.check_rights(&mut plan).await?;
        self.check_clients(&mut plan).await?;
        sockets.note(&mut plan);
        Box::pin(self.weigh_side_effects(plan, consent, (&mut model, now), begun)).await
    }

    /// Determines the remaining steps of `run` from fresh observations of the cluster. Nothing is
    /// sent.
    ///
    /// # Errors
    ///
    /// If it cannot be resumed here and now.
    pub async fn review(&self, run: &RunId) -> Result<Review, Refusal> {
        let refuse = |action: String, reason: String| Refusal {
            action,
            reason,
            preflight: Vec::new(),
            instead: None,
            may_pass: false,
        };
        let state = self
            .state
            .open()
            .map_err(|error| refuse(run.to_string(), format!("failed to {error}")))?;
        let record = self.newest(&state, run).await;
        let record = record.map_err(|reason| refuse(run.to_string(), reason))?;
        let record =
            unfinished(record).map_err(|error| refuse(run.to_string(), error.to_string()))?;
        if record.plan.cluster != self.cluster.name {
            let (theirs, ours) = (&record.plan.cluster, &self.cluster.name);
            let reason = format!("{run} is a run on {theirs}, not on {ours}");
            return Err(refuse(record.plan.action.to_string(), reason));
        }
        let model = self.look_at(&record).await;
        let now = crate::clock::now();
        let foreign = resume::foreign(&record.plan, &model, now);
        if !foreign.is_empty() {
            let reason = format!(
                "the plan was made for a different cluster: {}",
                foreign.join("; ")
            );
            return Err(refuse(record.plan.action.to_string(), reason));
        }
        let left = resume::left(&record, &model, now);
        Ok(Review { record, left })
    }

    /// Polls only the sources that decide how the run of `record` continues; the slow ones come first,
    /// because other answers would be stale by the time they finish.
    pub async fn look_at(&self, record: &RunRecord) -> Model {
        let needs = resume::needs(record);
        let (slow, quick): (Vec<_>, Vec<_>) = needs
            .kinds
            .into_iter()
            .partition(|kind: &SourceKind| kind.is_costly());
        let mut model = self.survey(|kind| slow.contains(&kind)).await;
        for observation in self.observe(|kind| quick.contains(&kind)).await {
            model.apply(observation);
        }
        self.look_into(&needs.things, &mut model).await;
        model
    }

    /// Polls the details of each of these subjects.
    async fn look_into(&self, things: impl IntoIterator<Item = &Subject>, model: &mut Model) {
        model.resources.keep_all();
        model.vhost.keep_all();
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
