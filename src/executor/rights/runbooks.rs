//! Says for each runbook whether this user could run it, from the same requirements that its plan checks. Used by
//! `rmqtop rights`.

use super::{Kind, Known, Need, State, sudo};
use rmqtop_model::text::words::{and, some};
use rmqtop_model::{Access, HostEntry};
use rmqtop_runbooks::Runbook;
use rmqtop_runbooks::conditions::rights::{for_runbook, host_obstacle};
use serde::Serialize;

/// Whether this configuration and this user can run a runbook.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RunbookAccess {
    pub runbook: &'static str,
    pub state: State,
    /// What is missing or not known, or where the runbook does not apply.
    pub reason: Option<String>,
}

/// Whether a right is granted, and if not, why.
pub(super) type Verdict = (State, Option<String>);

impl Known<'_> {
    pub(super) fn standing(&self, runbook: Runbook) -> RunbookAccess {
        let requirements = runbook.requirements();
        let obstacle = host_obstacle(runbook, self.model);
        let obstacle = obstacle.map(|obstacle| (State::Missing, Some(obstacle.words())));
        let hosts = requirements.runs_commands().then(|| self.on_hosts(runbook));
        let amqp = requirements.uses_amqp.then(|| self.reaches_amqp());
        let verdicts = obstacle.into_iter().chain(hosts);
        let verdicts = verdicts.chain(self.in_broker(requirements)).chain(amqp);
        // The first of the gravest counts, and one with a reason before one without.
        let gravest = verdicts.min_by_key(|(state, reason)| {
            let rank = match state {
                State::Missing => 0,
                State::Unknown => 1,
                State::There => 2,
            };
            (rank, reason.is_none())
        });
        let (state, reason) = gravest.unwrap_or((State::There, None));
        RunbookAccess {
            runbook: runbook.spec().name,
            state,
            reason,
        }
    }

    /// With access to only some hosts, the answer depends on the runbook's target.
    fn on_hosts(&self, runbook: Runbook) -> Verdict {
        let programs = |host: &HostEntry| &for_runbook(runbook, host) | &sudo::for_watching(host);
        let lists_root_logins = true;
        let mut needs = self.sudo(programs, lists_root_logins);
        needs.extend(self.without_ssh(""));
        let all = needs.len();
        needs.retain(|need| need.state != State::There);
        let Some(first) = needs.first() else {
            return (State::There, None);
        };
        let is_missing =
            needs.len() == all && needs.iter().all(|need| need.state == State::Missing);
        let hosts = some(needs.iter().flat_map(|need| &need.of));
        let reason = format!("{hosts}: {}", first.reason.as_ref().unwrap_or(&first.what));
        (
            if is_missing {
                State::Missing
            } else {
                State::Unknown
            },
            Some(reason),
        )
    }

    /// What the runbooks of a family lack of the access to hosts, apart from sudoers lines.
    pub(super) fn host_access(&self, family: &[Runbook]) -> Vec<Need> {
        let (on_hosts, by_api): (Vec<Runbook>, Vec<Runbook>) = family
            .iter()
            .partition(|runbook| runbook.requirements().runs_commands());
        let mut needs = Vec::new();
        if !on_hosts.is_empty() {
            needs.extend(self.without_ssh(&only_for(&on_hosts, family)));
        }
        let mut ruled_out = by_api;
        ruled_out.retain(|runbook| host_obstacle(*runbook, self.model).is_some());
        if !ruled_out.is_empty() {
            needs.push(Need {
                kind: Kind::Sudo,
                of: vec![self.cluster.name.clone()],
                what: format!(
                    "`api_changes = true` in your configuration{}",
                    only_for(&ruled_out, family)
                ),
                state: State::Missing,
                reason: Some("a configuration with a probe only watches".to_owned()),
            });
        }
        needs
    }

    /// A missing right for each host that has no SSH destination. `purpose` is appended to its name.
    fn without_ssh(&self, purpose: &str) -> Vec<Need> {
        let hosts = self.cluster.inventory.hosts.iter();
        let need = |host: &HostEntry| Need {
            kind: Kind::Sudo,
            of: vec![host.name.to_string()],
            what: format!("SSH with root or sudo{purpose}"),
            state: State::Missing,
            reason: Some(
                "no SSH destination is configured; `rmqtop init root@HOST` sets that up".to_owned(),
            ),
        };
        hosts
            .filter(|host| host.access == Access::None)
            .map(need)
            .collect()
    }
}

/// `, for a and b`, unless these are the whole family.
pub(super) fn only_for(runbooks: &[Runbook], family: &[Runbook]) -> String {
    if runbooks.len() == family.len() {
        String::new()
    } else {
        format!(", for {}", and(runbooks))
    }
}
