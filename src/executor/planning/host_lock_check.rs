//! Finds out whether a plan that needs no host can lock its hosts anyway. If not, the plan says that its
//! lock is local.

use crate::engine::Engine;
use rmqtop_commands::Read;
use rmqtop_connections::link;
use rmqtop_model::{HostName, Model, Sudoer};
use rmqtop_runbooks::Action;
use rmqtop_runbooks::conditions::checks::{HOST_ACCESS, HOSTS_LOCKED};
use rmqtop_runbooks::conditions::rights::watch_only;
use rmqtop_runbooks::{Plan, Refusal, Verdict};
use std::time::Duration;

/// How long a host may take, including the connection to it.
const LIMIT: Duration = link::SLOW_HOST;
const SHELL: &str = "sh";

/// What a host has said about its lock before the plan was known.
pub(crate) struct EarlyAnswer {
    host: HostName,
    obstacle: Option<String>,
}

impl Engine {
    /// Asks the host that usually gets the requests of `action`, so that the answer comes with the first readings.
    pub(crate) async fn ask_about_lock(&self, action: &Action) -> Option<EarlyAnswer> {
        if action.requirements().runs_commands() || matches!(action, Action::Tap(_)) {
            return None;
        }
        let (host, _) = self.cluster.inventory.nodes().next()?;
        Some(EarlyAnswer {
            host: host.name.clone(),
            obstacle: self.lock_obstacle(&host.name).await,
        })
    }

    /// # Errors
    ///
    /// Returns a refusal if the configuration allows no local lock.
    pub(crate) async fn check_lock(
        &self,
        plan: &mut Plan,
        model: &Model,
        early: Option<EarlyAnswer>,
    ) -> Result<(), Refusal> {
        // All requests go to one member.
        let request = plan.steps.iter().find(|it| it.change.is_some());
        let Some(step) = request.filter(|_| {
            !plan.action.requirements().runs_commands()
                && (!plan.is_tap() || model.restrictions.needs_host_lock)
        }) else {
            return Ok(());
        };
        let obstacle = match early {
            Some(early) if early.host == step.host => early.obstacle,
            Some(_) | None => self.lock_obstacle(&step.host).await,
        };
        let Some(obstacle) = obstacle else {
            return Ok(());
        };
        if model.restrictions.needs_host_lock {
            let answer = watch_only();
            let reason = answer.words();
            let check = HOST_ACCESS.came_to(Verdict::Failed, answer.evidence);
            return Err(Refusal {
                action: plan.action.to_string(),
                reason,
                preflight: plan.preflight.iter().cloned().chain([check]).collect(),
                instead: answer.instead,
                may_pass: false,
            });
        }
        let line =
            format!("the lock is local ({obstacle}): a colleague could act at the same time");
        plan.preflight
            .push(HOSTS_LOCKED.came_to(Verdict::Warning, vec![line]));
        Ok(())
    }

    /// Why `host` cannot be locked.
    async fn lock_obstacle(&self, host: &HostName) -> Option<String> {
        let Some(link) = self.links.get(host) else {
            return Some("no SSH".to_owned());
        };
        if self.cluster.restrictions().probed.contains(host) {
            return Some(format!("{host} has only a probe"));
        }
        // Asking `sudo` on behalf of a login that has none would alarm the host's owner.
        let uses_sudo = self.cluster.sudo.contains(host);
        let of = Vec::from_iter(uses_sudo.then(|| SHELL.to_owned()));
        let login = match link.read(&Read::Rights { of }, LIMIT).await {
            Ok(output) => Sudoer::read(&output.stdout),
            Err(error) => return Some(error.to_string()),
        };
        let has_sudo = login
            .programs
            .get(SHELL)
            .is_some_and(|(_, is_allowed)| *is_allowed);
        (!login.is_root && !has_sudo).then(|| format!("no root on {host}"))
    }
}
