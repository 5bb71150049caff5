//! Fetches the facts that a plan lacks until it lacks none. `conditions::facts` says which those are.

mod recount;
#[cfg(test)]
mod tests;

use super::local_files;
use crate::engine::Engine;
use crate::journal::remembered::{drained, last_stop, left_by, replaced, taken_out};
use rmqtop_commands::ServerState;
use rmqtop_model::{IntoTree, Model, SourceKind, Subject, clock};
use rmqtop_runbooks::conditions::facts::{self, is_regular};
use rmqtop_runbooks::record::learn_runs;
use rmqtop_runbooks::{Action, Asked, Fact, Recollection};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// A regular answer that has waited longer than this for the other facts is fetched again, unless
/// it rarely changes.
const REGULAR_AGE: Duration = Duration::from_secs(3);
/// Each costs the broker two lists of its queues.
const VHOSTS_AT_ONCE: usize = 4;

/// When each fact arrived.
type Fetched = BTreeMap<Fact, Instant>;

impl Engine {
    /// Everything that a plan of `action` depends on. The operator asked at `begun`.
    pub(crate) async fn gather(&self, action: &Action, begun: Instant) -> Model {
        let mut model = self.empty_model();
        let background = facts::background(action);
        let mut fetched: Fetched = background
            .iter()
            .map(|kind| (Fact::Source(*kind), Instant::now()))
            .into_map();
        let ((seen, seen_at), ()) = tokio::join!(
            async {
                (
                    Box::pin(self.fleet.survey(&background)).await,
                    Instant::now(),
                )
            },
            async {
                self.bar_strangers(action).await;
                Box::pin(self.complete(action, begun, &mut model, &mut fetched)).await;
            }
        );
        for observation in seen {
            // After a wait for new statistics, everything was asked again.
            let known = model.sources.get(&observation.source.key());
            if known.is_none_or(|known| known.attempted_at < observation.at) {
                fetched.insert(Fact::Source(observation.source.kind), seen_at);
                model.apply(observation);
            }
        }
        Box::pin(self.complete(action, begun, &mut model, &mut fetched)).await;
        if action.requirements().runs_commands() && model.has_parts_out(clock::now()) {
            Box::pin(self.recall_colleagues(&mut model)).await;
        }
        // The regular sources come last again, because their answers age soonest.
        for regular in [false, true] {
            let stale = fetched.iter().filter(|(fact, at)| {
                source_of(fact)
                    .is_some_and(|it| is_regular(it) == regular && at.elapsed() > tolerated_age(it))
            });
            let stale: Vec<Fact> = stale.map(|(fact, _)| fact.clone()).collect();
            self.fetch(action, &stale, &mut model).await;
        }
        Box::pin(self.fleet.refresh(&mut model)).await;
        Box::pin(self.recount(action, &mut model)).await;
        model
    }

    async fn complete(
        &self,
        action: &Action,
        begun: Instant,
        model: &mut Model,
        fetched: &mut Fetched,
    ) {
        loop {
            let asked = Asked {
                action,
                model,
                now: clock::now(),
            };
            let mut missing = facts::missing(asked, |it| fetched.contains_key(it));
            if missing.is_empty() {
                break;
            }
            if missing.contains(&Fact::NewStatistics) && self.is_early(begun) {
                self.await_statistics(begun).await;
                (*model, missing) = (self.empty_model(), vec![Fact::NewStatistics]);
                fetched.clear();
            }
            self.fetch(action, &missing, model).await;
            let now = Instant::now();
            fetched.extend(missing.into_iter().map(|it| (it, now)));
        }
    }

    pub(super) async fn fetch(&self, action: &Action, facts: &[Fact], model: &mut Model) {
        let (mut kinds, mut vhosts, mut others) = (Vec::new(), Vec::new(), Vec::new());
        for fact in facts {
            match fact {
                Fact::Members => kinds.push(SourceKind::Management),
                Fact::Source(kind) => kinds.push(*kind),
                Fact::Details(vhost @ Subject::Vhost(_)) => vhosts.push(vhost.clone()),
                Fact::Details(other) => others.push(other),
                Fact::Journal(what) => self.recall(what, model),
                Fact::Export { from, vhost } => {
                    model.saved_definitions = Some(
                        Box::pin(self.saved_definitions(from, vhost.as_deref(), action.reverts()))
                            .await,
                    );
                }
                Fact::Declarations(vhost) => {
                    model.declarations = Some(self.declarations(model, vhost.as_ref()).await);
                }
                Fact::Migration(run) => {
                    let past = Box::pin(self.past_migration(run)).await;
                    model.migrations.insert(run.clone(), past);
                }
                Fact::NewFile(path) => model.new_file = Some(local_files::new_file(path)),
                Fact::MessageFile(path) => {
                    model.message_file = Some(local_files::message_file(path).await);
                }
                Fact::Target {
                    cluster,
                    vhost,
                    queues,
                } => {
                    let receiving = Action::receiving(vhost, queues);
                    model.target = Some(self.gather_target(cluster.as_deref(), receiving).await);
                }
                Fact::NewStatistics => {}
            }
        }
        for observation in self
            .fleet
            .survey_within(facts::listed_vhost(action), |source| {
                kinds.contains(&source.kind)
            })
            .await
        {
            model.apply(observation);
        }
        self.look_into(others, model).await;
        for some in vhosts.chunks(VHOSTS_AT_ONCE) {
            self.look_into(some, model).await;
        }
    }

    /// Adds the runs of every operator, so that a plan also returns the servers that a colleague's run took out.
    async fn recall_colleagues(&self, model: &mut Model) {
        let runs = self.all_runs(model).await;
        let records = || runs.iter().map(|(record, _)| record);
        model.drained = left_by(
            ServerState::Drain,
            records(),
            std::mem::take(&mut model.drained),
        );
        model.taken_out = left_by(
            ServerState::Maint,
            records(),
            std::mem::take(&mut model.taken_out),
        );
        learn_runs(
            model,
            runs.iter().map(|(record, writer)| (record, *writer)),
            clock::now(),
        );
    }

    /// Without a journal on this machine, the plan rests on what the hosts say.
    fn recall(&self, what: &Recollection, model: &mut Model) {
        let (Ok(state), name) = (self.state.open(), &self.cluster.name) else {
            return;
        };
        match what {
            Recollection::LastStop => {
                model.remembered = last_stop(&state, name).unwrap_or_default();
            }
            Recollection::TakenOut => model.taken_out = taken_out(&state, name).unwrap_or_default(),
            Recollection::Drained => model.drained = drained(&state, name).unwrap_or_default(),
            Recollection::ReplacedBy(run) => {
                model.replaced = replaced(&state, run).unwrap_or_default();
            }
        }
    }
}

/// The source by whose limit a fact goes stale.
fn source_of(fact: &Fact) -> Option<SourceKind> {
    match fact {
        Fact::Source(kind) => Some(*kind),
        Fact::Details(Subject::Vhost(_)) => Some(SourceKind::Vhost),
        Fact::Details(Subject::Queue { .. }) => Some(SourceKind::Queue),
        Fact::Details(_)
        | Fact::Members
        | Fact::Journal(_)
        | Fact::Export { .. }
        | Fact::NewFile(_)
        | Fact::MessageFile(_)
        | Fact::Declarations(_)
        | Fact::Migration(_)
        | Fact::Target { .. }
        | Fact::NewStatistics => None,
    }
}

fn tolerated_age(kind: SourceKind) -> Duration {
    if is_regular(kind) {
        REGULAR_AGE.max(kind.spec().fresh / 8)
    } else {
        kind.spec().fresh / 2
    }
}
