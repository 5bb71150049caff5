//! Owns what a run needs before it starts or resumes: the locks, copies of the definitions that it
//! destroys, and its open journal. Changes nothing on the cluster.

use super::Engine;
use crate::journal::state_dir::{StateDir, StateError, StatePlace};
use crate::journal::{Audit, Durability, Journal, JournalError, Reopened};
use crate::locks::hosts::{HostLockError, HostLocks};
use crate::locks::machine::{ClusterLock, Holder, LockError};
use crate::planning::local_files;
use crate::run::control::{Control, Stop};
use crate::run::definitions::{self, KeepError};
use rmqtop_commands::Permit;
use rmqtop_connections::amqp::url::confirm_api;
use rmqtop_connections::{OtherBroker, system};
use rmqtop_model::{NodeName, RunId, Shown, SourceFailure, SourceKind, clock};
use rmqtop_runbooks::{Action, Plan, RunEvent, RunEventKind, RunOutcome, RunRecord};
use secrecy::{ExposeSecret, SecretString};
use std::path::{Path, PathBuf};

/// A run that may begin: it has every lock, and its journal is open.
#[derive(Debug)]
pub(super) struct Prepared {
    /// The cluster's lock on this machine.
    pub(super) lock: ClusterLock,
    pub(crate) journal: Journal,
    /// The partial line that a killed writer left in the journal.
    pub(super) torn: Option<Shown>,
    /// Whether the plan that was confirmed differs from that of the journal.
    pub(super) is_amended: bool,
    /// Backups of the definitions that the run destroys.
    pub(crate) definitions: Vec<PathBuf>,
    pub(crate) hosts: HostLocks,
}

impl Engine {
    /// Takes the locks for the run of `record`, saves copies of the definitions that it destroys,
    /// and opens its journal.
    pub(super) async fn prepare(
        &self,
        record: &RunRecord,
        permit: &Permit,
    ) -> Result<Prepared, StartError> {
        let state = self.state.open()?;
        let holder = holder(record);
        let take = if record.plan.is_tap() {
            ClusterLock::take_alone
        } else {
            ClusterLock::take
        };
        let lock = take(&state, &record.plan.cluster, &holder)?;
        Box::pin(self.confirm_cluster(&record.plan, permit)).await?;
        let definitions = self.keep_definitions(record, &state).await?;
        let hosts = HostLocks::take(&record.plan, &self.links, permit, &holder).await?;
        Ok(Prepared {
            lock,
            journal: Journal::create(&state, &record.run)?,
            torn: None,
            is_amended: false,
            definitions,
            hosts,
        })
    }

    /// The steps' own checks then fail at an address that leads elsewhere.
    async fn confirm_cluster(&self, plan: &Plan, permit: &Permit) -> Result<(), StartError> {
        self.bar_strangers(&plan.action).await;
        let host = plan
            .steps
            .first()
            .and_then(|step| self.cluster.inventory.host(&step.host));
        if let Some(host) = host {
            confirm_api(&self.cluster, host, plan.action.vhost(), permit).await?;
        }
        Ok(())
    }

    async fn keep_definitions(
        &self,
        record: &RunRecord,
        state: &StateDir,
    ) -> Result<Vec<PathBuf>, StartError> {
        let mut kept = Vec::new();
        for node in &record.plan.definitions {
            let fetched = self.definitions(&record.plan, node).await;
            let json = fetched.map_err(|failure| StartError::Definitions {
                node: node.clone(),
                failure,
            })?;
            let json = json.expose_secret();
            let (output, vhost) =
                if let Action::DefinitionsSave { output, vhost } = &record.plan.action {
                    (output.as_ref(), vhost.as_ref())
                } else {
                    (None, None)
                };
            let json = local_files::excerpt(json, vhost);
            kept.push(match output {
                Some(path) => definitions::keep_at(Path::new(path.raw()), &json)?,
                None => definitions::keep(state, &record.run, node, &json)?,
            });
        }
        Ok(kept)
    }

    /// A host exports everything, whatever the user may read. So does the API for an administrator, and without the
    /// second that `rabbitmqctl` needs to start.
    async fn definitions(
        &self,
        plan: &Plan,
        node: &NodeName,
    ) -> Result<SecretString, SourceFailure> {
        if !plan.has_local_lock() {
            if !plan.action.requirements().runs_commands()
                && self.is_administrator().await
                && let Ok(whole) = self.fleet.readable_definitions(node).await
            {
                return Ok(whole);
            }
            let exported = self.fleet.definitions(node).await;
            if exported.is_ok() || plan.action.requirements().runs_commands() {
                return exported;
            }
        }
        self.fleet.readable_definitions(node).await
    }

    async fn is_administrator(&self) -> bool {
        let model = self.survey(|kind| kind == SourceKind::User).await;
        model
            .user
            .last()
            .is_some_and(|it| it.has_any(&["administrator"]))
    }

    /// Like `prepare`, to resume the run of `seen`, which may be another machine's; fails if its journal
    /// has grown since.
    pub(super) async fn prepare_again(
        &self,
        seen: &RunRecord,
        permit: &Permit,
    ) -> Result<Prepared, StartError> {
        let state = self.state.open()?;
        let holder = holder(seen);
        let lock = ClusterLock::take(&state, &seen.plan.cluster, &holder)?;
        Box::pin(self.confirm_cluster(&seen.plan, permit)).await?;
        let hosts = HostLocks::take(&seen.plan, &self.links, permit, &holder).await;
        let hosts = hosts.map_err(|error| StartError::of_resuming(error, &seen.run))?;
        self.bring_home(&state, seen, &hosts).await?;
        let reopened = reopen(&state, seen)?;
        Ok(Prepared {
            lock,
            is_amended: RunRecord::fold(&reopened.events)
                .is_some_and(|record| record.plan != seen.plan),
            journal: reopened.journal,
            torn: reopened.torn,
            definitions: Vec::new(),
            hosts,
        })
    }
}

/// Awaits `work`. If the operator stops the run first, everything that `work` acquired is released.
///
/// # Errors
///
/// Fails if `work` fails or the run is stopped.
pub async fn unless_stopped<T>(
    control: &Control,
    work: impl Future<Output = Result<T, StartError>>,
) -> Result<T, StartError> {
    tokio::select! {
        biased;
        () = control.wanted(Stop::AfterStep) => Err(StartError::Stopped),
        done = work => done,
    }
}

/// Closes the run of `seen` for good. Nothing is sent.
///
/// # Errors
///
/// Fails if the run is active, or its journal cannot be written.
pub fn abandon(state: &StatePlace, seen: &RunRecord) -> Result<(), StartError> {
    let state = state.open()?;
    let _lock = ClusterLock::take(&state, &seen.plan.cluster, &holder(seen))?;
    let mut reopened = reopen(&state, seen)?;
    let event = RunEvent {
        run: seen.run.clone(),
        at: clock::now().wall,
        elapsed: seen.elapsed,
        what: RunEventKind::Abandoned {
            who: who(),
            torn: reopened.torn,
        },
    };
    Ok(reopened.journal.append(&event, Durability::Synced)?)
}

/// Opens the journal of the run of `seen` to continue it.
fn reopen(state: &StateDir, seen: &RunRecord) -> Result<Reopened, StartError> {
    let reopened = Journal::reopen(state, &seen.run)?;
    if RunRecord::fold(&reopened.events).is_some_and(|record| record.leads_to(seen)) {
        Ok(reopened)
    } else {
        Err(StartError::Moved {
            run: seen.run.clone(),
        })
    }
}

/// Why a run cannot begin. Nothing was sent.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The operator stopped it.
    #[error("the operator stopped the run before it began")]
    Stopped,
    /// The state directory for the journal is unavailable.
    #[error("keep a journal: {0}")]
    State(#[from] StateError),
    /// Another run has locked the cluster.
    #[error(transparent)]
    Locked(#[from] LockError),
    /// Another run has locked a host, or a host cannot be locked.
    #[error(transparent)]
    Host(#[from] HostLockError),
    /// A run cannot be resumed, because a host that its steps use cannot be reached.
    #[error(
        "{error}; this run needs that host: resume it when the host is back, or close it \
         (rmqtop abandon {run}) and plan again"
    )]
    HostGone {
        /// Which host, and why.
        error: HostLockError,
        /// Which run.
        run: RunId,
    },
    /// A node does not return the definitions that must be copied: no copy, no action.
    #[error("copy the definitions of {node}: {failure}")]
    Definitions {
        /// Which node.
        node: NodeName,
        /// Why.
        failure: SourceFailure,
    },
    /// The copy cannot be written.
    #[error(transparent)]
    Keep(#[from] KeepError),
    /// Somebody else resumed the run while the operator was confirming.
    #[error("resume the run {run}: somebody else has resumed it in the meantime; check it again")]
    Moved {
        /// Which run.
        run: RunId,
    },
    /// The journal cannot be written: no audit line, no action.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// The cluster is not the one that the operator has named.
    #[error("confirm the cluster: {0}")]
    OtherBroker(#[from] OtherBroker),
}

impl StartError {
    fn of_resuming(error: HostLockError, run: &RunId) -> Self {
        if matches!(error, HostLockError::Failed { .. }) {
            let run = run.clone();
            Self::HostGone { error, run }
        } else {
            Self::Host(error)
        }
    }

    /// The outcome of a run that ended this way, for its followers.
    pub fn outcome(&self) -> RunOutcome {
        if matches!(self, Self::Stopped) {
            RunOutcome::Interrupted {
                reason: format!("{self}; nothing was sent"),
            }
        } else {
            RunOutcome::Refused {
                reason: format!("failed to {self}; nothing was sent"),
            }
        }
    }
}

/// `user@machine`, for locks and journals.
pub fn who() -> String {
    let user = user(|name| std::env::var(name).ok(), own_name);
    format!("{user}@{}", system::machine_name())
}

/// Reads the user name from the environment, or from the system if it is not set, as after `env -i`
/// or under cron.
fn user(env: impl Fn(&str) -> Option<String>, system: impl FnOnce() -> Option<String>) -> String {
    ["SUDO_USER", "USER", "LOGNAME"]
        .into_iter()
        .find_map(|name| env(name).filter(|value| !value.is_empty()))
        .or_else(system)
        .unwrap_or_else(own_uid)
}

/// Reads the user name from the system's user database.
fn own_name() -> Option<String> {
    let output = system::command("id").arg("-un").output().ok()?;
    let name = Shown::new(String::from_utf8(output.stdout).ok()?.trim());
    (output.status.success() && !name.is_empty()).then(|| name.as_str().to_owned())
}

/// `uid 1000`, if there is no name for it.
fn own_uid() -> String {
    format!("uid {}", rustix::process::getuid().as_raw())
}

/// How the locks of a run describe their holder.
fn holder(record: &RunRecord) -> Holder {
    Holder {
        who: who(),
        what: record.plan.action.to_string(),
        run: record.run.clone(),
        since: clock::now().wall,
        pid: std::process::id(),
    }
}

#[cfg(test)]
mod tests {
    use super::{StartError, unless_stopped, user};
    use crate::locks::hosts::HostLockError;
    use crate::run::control::{Controller, channel};
    use rmqtop_connections::RemoteError;
    use rmqtop_model::{FailureKind, HostName, RunId, Shown};

    #[test]
    fn a_run_whose_host_is_gone_can_be_abandoned() {
        let host = HostName::parse("mq1").unwrap();
        let source = RemoteError {
            destination: Shown::new("mq1"),
            kind: FailureKind::Lost,
            message: Shown::new("no route"),
        };
        let error = HostLockError::Failed { host, source };
        let said = StartError::of_resuming(error, &RunId("r1".to_owned())).to_string();
        assert!(
            said.starts_with("lock mq1: ") && said.contains("rmqtop abandon r1"),
            "{said}"
        );
    }

    #[test]
    fn user_name_falls_back_from_the_environment_to_the_system() {
        let env = |name: &str| (name == "USER").then(|| "ops".to_owned());
        assert_eq!(user(env, || None), "ops");
        let empty = |_: &str| Some(String::new());
        assert_eq!(user(empty, || Some("root".to_owned())), "root");
        assert!(user(empty, || None).starts_with("uid "));
    }

    /// The preparation hangs, as it would if a host took minutes to refuse.
    #[tokio::test(start_paused = true)]
    async fn preparation_stops_at_the_first_interrupt() {
        let hangs = || std::future::pending::<Result<(), StartError>>();
        for stop in [
            |c: &Controller| {
                c.interrupt();
            },
            |c: &Controller| c.terminate(),
        ] {
            let (controller, control) = channel();
            let preparing = unless_stopped(&control, hangs());
            let stopping = async { stop(&controller) };
            let (ended, ()) = tokio::join!(preparing, stopping);
            assert!(matches!(ended, Err(StartError::Stopped)));
        }
    }
}
