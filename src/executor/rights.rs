//! Owns the rights that a configuration needs, and checks which are granted: the programs that `sudo`
//! must allow, the API user's permissions, and the firewall openings. Changes nothing.

mod openings;
mod runbooks;
pub mod sudo;
#[cfg(test)]
mod tests;
mod user;

pub use runbooks::RunbookAccess;

use crate::engine::Engine;
use futures_util::future::join_all;
use openings::{Knocked, Opening};
use rmqtop_commands::Read;
use rmqtop_commands::broker::api::ADMINISTRATORS;
use rmqtop_connections::{Cluster, RemoteError, link};
use rmqtop_model::{
    Access, Demand, HostEntry, HostName, IntoTree, Model, Moment, Ordered, Resource, SourceKind,
    Subject, Sudoer, clock,
};
use rmqtop_runbooks::conditions::rights::{family, for_runbook};
use rmqtop_runbooks::{Group, Programs, Runbook};
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;
use strum::IntoEnumIterator;

/// How long a host may take, including the connection to it.
const HOST_LIMIT: Duration = link::SLOW_HOST;

/// Everything that one purpose needs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PurposeRights {
    /// `watching`, or the heading of a family of runbooks.
    pub purpose: &'static str,
    /// The runbooks of the family.
    pub runbooks: Vec<&'static str>,
    /// The rights that it needs in addition to those for watching.
    pub needs: Vec<Need>,
}

/// One required right.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Need {
    /// The system that grants this right.
    pub kind: Kind,
    /// The hosts or the user that need the right.
    pub of: Vec<String>,
    /// The sudoers line, the tag or permission, or the port.
    pub what: String,
    /// Whether the right is granted.
    pub state: State,
    /// Why the right is missing or could not be checked, or an additional note.
    pub reason: Option<String>,
}

impl Need {
    /// Adds a note to its reason.
    fn note(&mut self, note: &str) {
        let before = self.reason.iter().map(String::as_str);
        self.reason = Some(before.chain([note]).collect::<Vec<_>>().join("; "));
    }
}

/// The systems that grant rights.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// `sudo` on the hosts.
    Sudo,
    /// The broker, which grants rights to the management API user.
    User,
    /// The firewalls between this machine and the hosts.
    FromHere,
    /// The firewalls between the hosts.
    BetweenHosts,
}

/// Whether something is allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, strum::Display)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// The right is granted.
    #[strum(serialize = "granted")]
    There,
    /// The right is missing.
    #[strum(serialize = "missing")]
    Missing,
    /// The right could not be checked.
    #[strum(serialize = "not known")]
    Unknown,
}

/// The results of querying the cluster.
#[derive(Debug)]
struct Known<'a> {
    cluster: &'a Cluster,
    model: &'a Model,
    now: Moment,
    logins: &'a BTreeMap<HostName, Result<Sudoer, RemoteError>>,
    /// Whether the probe of each host that has one answers.
    probes: &'a BTreeMap<HostName, Result<(), RemoteError>>,
    doors: &'a [(Opening, Knocked)],
}

impl Engine {
    /// The rights that the configuration needs: first for watching, then for each family of runbooks.
    pub async fn rights(&self) -> Vec<PurposeRights> {
        self.rights_and_runbooks().await.0
    }

    /// Like `rights`, with what follows from them for each runbook.
    pub async fn rights_and_runbooks(&self) -> (Vec<PurposeRights>, Vec<RunbookAccess>) {
        let polled =
            |kind: SourceKind| kind == SourceKind::User || kind.spec().demand == Demand::Always;
        let (mut model, logins, probes) =
            tokio::join!(self.survey(polled), self.logins(), self.try_probes());
        let may_list = model
            .user
            .last()
            .is_some_and(|it| it.has_any(ADMINISTRATORS));
        let permissions = may_list.then_some(Subject::Resources(Resource::Permissions));
        let doors = openings::doors(&self.cluster, &model);
        let knocks = doors
            .into_iter()
            .map(|door| openings::try_door(&*self.knock, door));
        let ((), doors) = tokio::join!(self.look_into(&permissions, &mut model), join_all(knocks));
        let known = Known {
            cluster: &self.cluster,
            model: &model,
            now: clock::now(),
            logins: &logins,
            probes: &probes,
            doors: &doors,
        };
        let mut groups: Vec<Group> = Runbook::iter().map(|it| it.spec().group).collect();
        groups.order();
        groups.dedup();
        let families = groups.into_iter().map(|group| known.family(group));
        let parts = std::iter::once(known.watching()).chain(families).collect();
        (
            parts,
            Runbook::iter().map(|it| known.standing(it)).collect(),
        )
    }

    async fn try_probes(&self) -> BTreeMap<HostName, Result<(), RemoteError>> {
        let links = self
            .links
            .iter()
            .filter(|(name, _)| self.cluster.probes.contains_key(name));
        let asked = links.map(|(name, link)| async move {
            (
                name.clone(),
                link.read(&Read::Nothing, HOST_LIMIT).await.map(drop),
            )
        });
        join_all(asked).await.into_iter().into_map()
    }

    /// What the login on each host may run.
    async fn logins(&self) -> BTreeMap<HostName, Result<Sudoer, RemoteError>> {
        let asked = self.links.iter().map(|(name, link)| async move {
            let host = self.cluster.inventory.host(name);
            let of = host.map_or_default(sudo::all_programs);
            let of = of.into_iter().collect();
            let answer = link.read(&Read::Rights { of }, HOST_LIMIT).await;
            (
                name.clone(),
                answer.map(|output| Sudoer::read(&output.stdout)),
            )
        });
        join_all(asked).await.into_iter().into_map()
    }
}

impl Known<'_> {
    fn watching(&self) -> PurposeRights {
        let mut needs = self.sudo(|host| self.watched_with(host), true);
        let grants_shell = |host: &&HostEntry| {
            self.watched_with(host).contains("sh")
                && matches!(self.logins.get(&host.name), Some(Ok(login))
                    if login.is_whole && !login.is_root && login.programs.contains_key("sh"))
        };
        let hosts: Vec<String> = self
            .hosts()
            .filter(grants_shell)
            .map(|host| host.name.to_string())
            .collect();
        for need in needs
            .iter_mut()
            .filter(|need| need.of.iter().any(|host| hosts.contains(host)))
        {
            need.note("`sh` runs any command, so this line gives full root rights");
        }
        needs.extend(self.probe_lines());
        needs.extend(self.user_who_watches());
        needs.extend(self.openings_from_here(None));
        needs.extend(self.forwarding());
        needs.extend(self.between_hosts());
        PurposeRights {
            purpose: "watching",
            runbooks: Vec::new(),
            needs: merged(needs),
        }
    }

    fn family(&self, group: Group) -> PurposeRights {
        let runbooks: Vec<Runbook> = family(group).collect();
        let more = |host: &HostEntry| {
            let watched = self.watched_with(host);
            let mut programs: Programs = runbooks
                .iter()
                .flat_map(|it| for_runbook(*it, host))
                .into_set();
            if !programs.is_empty() {
                // Plans read more than a probe has.
                programs.extend(sudo::for_watching(host));
            }
            programs.retain(|program| !watched.contains(program));
            programs
        };
        let mut needs = self.host_access(&runbooks);
        needs.extend(self.sudo(more, false));
        needs.extend(self.user_who_changes(group));
        needs.extend(self.openings_from_here(Some(group)));
        PurposeRights {
            purpose: group.title(),
            runbooks: runbooks.iter().map(|it| it.spec().name).collect(),
            needs: merged(needs),
        }
    }

    /// The hosts on which commands are run.
    fn hosts(&self) -> impl Iterator<Item = &HostEntry> {
        let hosts = self.cluster.inventory.hosts.iter();
        hosts.filter(|host| host.access != Access::None)
    }
}

/// Merges needs that several hosts share.
fn merged(needs: Vec<Need>) -> Vec<Need> {
    let mut all: Vec<Need> = Vec::new();
    for need in needs {
        let same = |known: &&mut Need| {
            let of = need.of.clone();
            Need {
                of,
                ..(**known).clone()
            } == need
        };
        match all.iter_mut().find(same) {
            Some(known) => known.of.extend(need.of),
            None => all.push(need),
        }
    }
    all
}
