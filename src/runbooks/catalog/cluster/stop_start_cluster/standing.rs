//! Owns the state of a cluster before it is started: which members run, are down, or cannot be started,
//! the metadata store, and who must start first. Pure; runs the checks as it goes.

use super::order::{self, ShutdownRecord, StartOrder};
use crate::catalog::cluster::stop_start_cluster;
use crate::conditions::judge::disk::own_word;
use crate::prelude::*;
use rmqtop_model::{DataDirectory, Feature, NodeFiles, StopRecord, Version};

/// The advice if every member is lost.
pub(super) fn no_survivor() -> Advice {
    advice!(
        "wait for a host with its data; if none ever comes, build a new cluster with bootstrap, \
         and fill it with {}",
        Runbook::DefinitionsRestore.named()
    )
}

const DATA_GONE: &str = "its data directory is gone, so it would start blank";

/// The state of a cluster.
#[derive(Debug)]
pub(super) struct Roster<'a> {
    pub(super) model: &'a Model,
    pub(super) now: Moment,
    /// Members that run, are starting, or can be started, in the order of the configuration.
    pub(super) present: Vec<Target<'a>>,
    /// Members that cannot be started, with the reason.
    pub(super) lost: Vec<(NodeName, String)>,
    /// Nodes that are not touched, with the reason.
    pub(super) left: Vec<(NodeName, String)>,
    /// The metadata store, from a running member or else from the disks.
    pub(super) store: Option<MetadataStore>,
    /// The release, from the same source as the store.
    pub(super) version: Option<Version>,
}

/// Examines every declared node.
///
/// # Errors
///
/// A refusal if the state of one is unknown, or nothing is declared.
pub(super) fn of<'a>(asked: Asked<'a>, checks: &mut Checks<'_>) -> Result<Roster<'a>, Refusal> {
    let members = stop_start_cluster::members(asked)?;
    if let Some(first) = members.first() {
        checks.make(&FRESH_EVERYWHERE, *first);
    }
    let mut standing = Roster {
        model: asked.model,
        now: asked.now,
        present: Vec::new(),
        lost: Vec::new(),
        left: Vec::new(),
        store: None,
        version: None,
    };
    for target in members {
        let why = match target.state {
            NodeState::Unknown | NodeState::NotRunning => {
                "so it is not known whether it must be started"
            }
            NodeState::Hung => "so it does not serve and cannot be started",
            NodeState::Restarting if !target.may_start() => {
                "and would crash again after every start"
            }
            NodeState::Unreachable => {
                let why = format!("its host {} does not answer", target.host.name);
                standing.lost.push((target.node.clone(), why));
                continue;
            }
            NodeState::Running
            | NodeState::AppStopped
            | NodeState::Down
            | NodeState::Starting
            | NodeState::Restarting => {
                standing.present.push(target);
                continue;
            }
        };
        return checks.refuse(target.state_reason(why), target.first());
    }
    standing.sort_out();
    standing.learn_store();
    standing.check_store(checks);
    standing.check_members(checks);
    Ok(standing)
}

fn with_reason(nodes: &[Target<'_>], why: &str) -> Vec<(NodeName, String)> {
    let each = nodes.iter();
    each.map(|target| (target.node.clone(), why.to_owned()))
        .collect()
}

impl<'a> Roster<'a> {
    pub(super) fn running(&self) -> impl Iterator<Item = Target<'a>> {
        let present = self.present.iter().copied();
        present.filter(|target| target.state == NodeState::Running)
    }

    pub(super) fn runs(&self) -> bool {
        self.running().next().is_some()
    }

    pub(super) fn files(&self, target: Target<'a>) -> Option<&'a NodeFiles> {
        self.model.files_of(&target.host.name, self.now)
    }

    /// Why the disks of members could not be read.
    fn unread(&self) -> Vec<String> {
        let why = |target: &Target<'a>| {
            let (model, node) = (self.model, target.node);
            let files = own_word(model, node, &model.files, SourceKind::NodeFiles, self.now);
            let why = files.err()?;
            Some(format!(
                "the state on the disk of {node} is not known: {why}"
            ))
        };
        self.present.iter().filter_map(why).collect()
    }

    fn accounts(&self) -> Vec<ShutdownRecord<'a>> {
        let account = |target: &Target<'a>| {
            let (node, files) = (target.node, self.files(*target)?);
            Some(ShutdownRecord { node, files })
        };
        self.present.iter().filter_map(account).collect()
    }

    pub(super) fn lost_names(&self) -> BTreeSet<NodeName> {
        self.lost.iter().map(|(node, _)| node.clone()).into_set()
    }

    /// All members: those present and those lost.
    pub(super) fn size(&self) -> usize {
        self.present.len() + self.lost.len()
    }

    /// Leaves out members that would start blank. While nothing runs, only the disks show who is a
    /// member.
    fn sort_out(&mut self) {
        if self.runs() {
            return self.leave_out_blank();
        }
        let accounts = self.accounts();
        let foreign = |target: &Target<'a>| {
            let others = || {
                let others = accounts.iter().filter(|one| one.node != target.node);
                others.filter(|one| !one.files.members.is_empty())
            };
            let listed = others().any(|one| one.files.members.contains(target.node));
            others().next().is_some() && !listed
        };
        let blank = |target: &Target<'a>| {
            let has_data = |data| data == DataDirectory::Present;
            let any = accounts.iter().any(|one| has_data(one.files.data));
            any && self
                .files(*target)
                .is_some_and(|files| !has_data(files.data))
        };
        let (strangers, members): (Vec<Target<'a>>, _) =
            self.present.iter().partition(|target| foreign(target));
        let (lost, present): (Vec<_>, _) = members.into_iter().partition(|target| blank(target));
        let listed = accounts.iter().flat_map(|one| &one.files.members);
        let listed: BTreeSet<&NodeName> = listed.into_set();
        // A silent host whose node has already been forgotten.
        self.lost
            .retain(|(node, _)| listed.is_empty() || listed.contains(node));
        let why = "the disks of the others do not list it as a member; start-node starts it alone";
        self.left.extend(with_reason(&strangers, why));
        self.lose(&lost, present);
        self.add_undeclared();
    }

    fn leave_out_blank(&mut self) {
        let is_blank = |target: &Target<'a>| {
            let files = self.files(*target);
            target.state == NodeState::Down
                && self.model.is_member(target.node, self.now) != Some(false)
                && files.is_some_and(|files| files.data == DataDirectory::Absent)
        };
        let (lost, present): (Vec<Target<'a>>, _) =
            self.present.iter().partition(|target| is_blank(target));
        self.lose(&lost, present);
    }

    fn lose(&mut self, blank: &[Target<'a>], present: Vec<Target<'a>>) {
        self.lost.extend(with_reason(blank, DATA_GONE));
        self.present = present;
    }

    fn add_undeclared(&mut self) {
        let declared: Vec<&NodeName> = self.model.inventory.nodes().map(|(_, n)| n).collect();
        let accounts = self.accounts();
        let listed = accounts.iter().flat_map(|account| &account.files.members);
        let undeclared: BTreeSet<_> = listed.filter(|name| !declared.contains(name)).into_set();
        let why = "the disks list it as a member, but your configuration does not name it";
        let undeclared = undeclared.into_iter().cloned();
        self.lost
            .extend(undeclared.map(|name| (name, why.to_owned())));
    }

    /// Whether the broker's own command would delete streams when it forgets a member.
    pub(super) fn may_delete_streams(&self) -> bool {
        let version = self.version.as_ref();
        version.is_some_and(|it| it.has(Feature::ForgetDeletesStreams))
    }

    fn learn_store(&mut self) {
        let capability = self.model.capability(self.now);
        let known = self.runs() && self.model.capability_is_current(self.now);
        if known && capability.store.is_some() {
            self.store = capability.store;
            self.version = capability.version;
            return;
        }
        let accounts = self.accounts();
        let stores: BTreeSet<String> = accounts
            .iter()
            .filter_map(|account| Some(account.files.store?.to_string()))
            .into_set();
        if stores.len() == 1 {
            self.store = accounts.iter().find_map(|account| account.files.store);
        }
        let releases = accounts.iter().filter_map(|a| a.files.release.as_ref());
        self.version = releases.min().cloned();
    }

    fn check_store(&self, checks: &mut Checks<'_>) {
        let answer = if let (Some(version), Some(store)) = (&self.version, self.store) {
            let by = if self.runs() {
                ""
            } else {
                ", read from the disks"
            };
            yes(format!("RabbitMQ {version} · {store}{by}"))
        } else {
            let unread = self.unread();
            let answer = if unread.is_empty() {
                unknown("whether the metadata store is Mnesia or Khepri is not known")
            } else {
                unknown(unread.join("; "))
            };
            answer.instead("check /var/lib/rabbitmq/mnesia on each host as root")
        };
        checks.found(&CAPABILITY, answer);
    }

    fn check_members(&self, checks: &mut Checks<'_>) {
        let out = self.lost.iter().chain(&self.left);
        let out = out.map(|(node, why)| format!("{node} is left out: {why}"));
        let out: Vec<_> = out.collect();
        let answer = if out.is_empty() {
            yes(and(self.present.iter().map(|target| target.node)))
        } else {
            warning(out)
        };
        checks.found(&STARTABLE, answer);
    }

    /// Stops the members that `is_meant` and that are up without running, and counts them as down from here on.
    pub(super) fn halt(&mut self, is_meant: fn(NodeState) -> bool) -> Vec<Step> {
        let mut steps = Vec::new();
        for target in &mut self.present {
            if is_meant(target.state)
                && !matches!(target.state, NodeState::Down | NodeState::Running)
            {
                let id = stop_start_cluster::id("stop", target.node);
                steps.push(Step {
                    id,
                    ..target.kill_node()
                });
                target.state = NodeState::Down;
            }
        }
        steps
    }

    /// Whether enough members can be started for a Raft store to elect a leader.
    pub(super) fn has_majority(&self) -> bool {
        self.present.len() > self.size() / 2
    }

    /// The order on Mnesia: from the disks; if they cannot be read, from the journal. Records what
    /// each of them shows.
    pub(super) fn order(&self, checks: &mut Checks<'_>) -> StartOrder {
        let accounts = self.accounts();
        let words: Vec<_> = accounts.iter().map(ShutdownRecord::words).collect();
        let unread = self.unread().into_iter().next();
        let by_journal = unread.as_ref().and_then(|_| self.by_journal());
        let order = unread.map_or_else(|| self.by_disks(), StartOrder::Unknown);
        let StartOrder::Unknown(why) = order else {
            checks.found(&LAST_STOPPED, yes(words));
            if let StartOrder::Known(waves) = &order {
                checks.found(&SAME_STOP, self.compared(waves, &accounts));
            }
            return order;
        };
        if let Some((by, waves)) = by_journal {
            let line = format!("{why}; so the local journal decides: {by}");
            checks.found(&LAST_STOPPED, warning(line));
            return StartOrder::Known(waves);
        }
        let lines = [vec![why.clone()], words].concat();
        checks.found(&LAST_STOPPED, unknown(lines).instead(advice!(
            "start the member whose data you trust: {}, which waits up to 300 s for the others; \
             then {}",
            Runbook::StartNode.command().placeholder("NODE"),
            Runbook::StartCluster.command()
        )));
        StartOrder::Unknown(why)
    }

    fn by_disks(&self) -> StartOrder {
        order::of(&self.accounts(), &self.lost_names())
    }

    /// The order in the journal, if it covers all members that are down, and the run that recorded
    /// it.
    fn by_journal(&self) -> Option<(String, Vec<Vec<NodeName>>)> {
        let record = self.model.remembered.as_ref()?;
        let down = self.present.iter().map(|target| target.node);
        let down: Vec<&NodeName> = down.collect();
        let waves = order::of_journal(record, &down)?;
        Some((format!("run {} of {}", record.run, record.who), waves))
    }

    fn compared(&self, waves: &[Vec<NodeName>], accounts: &[ShutdownRecord<'_>]) -> Judgement {
        match &self.model.remembered {
            Some(record) => order::compared(record, waves, accounts, self.now),
            None => moot("the journal records no stop: the order comes from the disks"),
        }
    }

    /// Whether a member is a RAM member, according to a member that answers, or else to the disks.
    pub(super) fn is_ram(&self, node: &NodeName) -> Option<bool> {
        if self.store == Some(MetadataStore::Khepri) {
            return Some(false);
        }
        if let Some(kind) = self.model.node(node, self.now).node_type {
            return Some(kind == NodeType::Ram);
        }
        let accounts = self.accounts();
        let own = accounts.iter().find(|account| account.node == node);
        own.and_then(|account| account.files.is_ram(node))
    }

    /// Whether nothing runs, and only RAM members ran at the very end.
    pub(super) fn ram_ran_last(&self) -> bool {
        let is_ram = |node: &NodeName| self.is_ram(node) == Some(true);
        let StartOrder::Known(waves) = self.by_disks() else {
            return false;
        };
        !self.runs() && waves.first().is_some_and(|last| last.iter().all(is_ram))
    }

    /// What the journal of this machine recorded about this stop.
    pub(super) fn recorded(&self) -> Option<&'a StopRecord> {
        let record = self.model.remembered.as_ref()?;
        let waves = match self.by_disks() {
            StartOrder::Known(waves) => waves,
            StartOrder::Blocked { .. } | StartOrder::Unknown(_) => Vec::new(),
        };
        let compared = order::compared(record, &waves, &self.accounts(), self.now);
        (compared.verdict == Verdict::Passed).then_some(record)
    }
}
