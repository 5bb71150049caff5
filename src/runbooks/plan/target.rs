//! Owns a planner's input: the action, the known state of the cluster, the member to change, and
//! the member to send commands through.

use crate::action::Action;
use crate::advice::next_step::{aiming, waiting};
use crate::advice::refusal::Refusal;
use crate::conditions::checks::{COOKIE, Checks, NAMES, PORTS};
use rmqtop_model::{
    Access, FailureKind, HostEntry, Model, Moment, NodeName, NodeState, Reading, Rmqtop,
    SilentHosts,
};

/// An action, and what is known about the cluster.
#[derive(Debug, Clone, Copy)]
pub struct Asked<'a> {
    /// The requested action.
    pub action: &'a Action,
    /// The known state of the cluster.
    pub model: &'a Model,
    /// The current time.
    pub now: Moment,
}

/// The node that a plan changes, and what is known when the plan is made.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Target<'a> {
    pub(crate) action: &'a Action,
    pub(crate) model: &'a Model,
    pub(crate) now: Moment,
    /// Which node.
    pub(crate) node: &'a NodeName,
    /// Its host, which commands can reach.
    pub(crate) host: &'a HostEntry,
    /// Its state.
    pub(crate) state: NodeState,
    /// The other member through which it is changed, if any.
    pub(crate) via: Option<&'a NodeName>,
}

impl<'a> From<Target<'a>> for Asked<'a> {
    fn from(target: Target<'a>) -> Self {
        let Target {
            action, model, now, ..
        } = target;
        Self { action, model, now }
    }
}

impl<'a> Asked<'a> {
    /// The first of `wanted` through which a change to the whole cluster can go.
    pub(crate) fn among<'n>(
        self,
        wanted: impl IntoIterator<Item = &'n NodeName>,
    ) -> Option<Target<'a>> {
        wanted
            .into_iter()
            .find_map(|node| self.running(Some(node)).ok())
    }

    /// The member to change.
    ///
    /// # Errors
    ///
    /// A refusal if it is not a member, or commands cannot reach its host.
    pub(crate) fn at(self, node: &'a NodeName) -> Result<Target<'a>, Refusal> {
        let Self { action, model, now } = self;
        let mut checks = Checks::new(action);
        let members = model.members();
        if !members.contains(node) {
            let known: Vec<&str> = members.iter().map(NodeName::as_str).collect();
            return checks.refuse(
                format!("{node} is not a member of this cluster"),
                format!("name one of {}", known.join(", ")),
            );
        }
        let Some(host) = model.inventory.host_of(node) else {
            return checks.refuse(
                format!("{node} is a member, but your configuration names no host for it"),
                format!("add a host with `node = \"{node}\"` to your configuration"),
            );
        };
        self.reached(host)?;
        Ok(Target {
            action,
            model,
            now,
            node,
            host,
            state: model.node(node, now).state,
            via: None,
        })
    }

    /// Refuses if commands cannot reach a host.
    pub(crate) fn reached(self, host: &HostEntry) -> Result<(), Refusal> {
        let name = &host.name;
        let (reason, instead) = if self.model.takes_commands(host) {
            return Ok(());
        } else if host.access == Access::None {
            let reason = "your configuration names no SSH destination for it";
            (reason, format!("add `ssh = …` to the host {name}"))
        } else {
            let instead = format!("give the host {name} a login as root, or `sudo = true`");
            ("its probe only watches", instead)
        };
        Checks::new(self.action).refuse(format!("commands cannot reach {name}: {reason}"), instead)
    }

    /// Any running member, for a change to the whole cluster.
    pub(crate) fn anywhere(self) -> Result<Target<'a>, Refusal> {
        self.running(None)
    }

    fn running(self, wanted: Option<&NodeName>) -> Result<Target<'a>, Refusal> {
        let Self { action, model, now } = self;
        let node = self.via(None, wanted)?;
        let declared = model.inventory.nodes().find(|(_, it)| *it == node);
        match declared.filter(|_| !action.requirements().runs_commands()) {
            // A request needs only an address that answers, whichever member is behind it.
            Some((host, node)) => Ok(Target {
                action,
                model,
                now,
                node,
                host,
                state: NodeState::Running,
                via: None,
            }),
            None => self.at(node),
        }
    }

    /// The member to change, through `wanted` or through any other running member.
    pub(crate) fn through(
        self,
        node: &'a NodeName,
        wanted: Option<&NodeName>,
    ) -> Result<Target<'a>, Refusal> {
        let target = self.at(node)?;
        let via = self.via(Some(node), wanted)?;
        if self.model.lists(via, node, self.now).is_some() {
            let via = Some(via);
            return Ok(Target { via, ..target });
        }
        Checks::new(self.action).refuse(
            format!(
                "{via} does not list its members: a silent peer delays its answer for about a \
                minute"
            ),
            waiting(self.model, "try again when it answers in full"),
        )
    }

    /// A node that joins, through `to` or through any running member. If none can be asked, names
    /// and cookies are checked next.
    pub(crate) fn joining(
        self,
        node: &'a NodeName,
        to: Option<&NodeName>,
    ) -> Result<Target<'a>, Refusal> {
        let target = self.at(node)?;
        let joining = self.through(node, to);
        joining.map_err(|refusal| unmet(refusal, target, to))
    }

    /// Finds the member through which to make a change: the one that was named, otherwise the first
    /// one that runs and answers. Never `but`, and preferably one in a cluster of several members. Its
    /// host must take commands if the runbook runs any; otherwise that is preferred, for the lock.
    ///
    /// # Errors
    ///
    /// A refusal if no member can be used, or not the one that was named.
    pub(crate) fn via(
        self,
        but: Option<&NodeName>,
        wanted: Option<&NodeName>,
    ) -> Result<&'a NodeName, Refusal> {
        let Self { action, model, now } = self;
        let mut checks = Checks::new(action);
        let runs_commands = action.requirements().runs_commands();
        let usable = |host: &HostEntry, node: &NodeName| {
            let size = model.broker(&host.name, now)?.nodes.len();
            let view = model.node(node, now);
            let serves = view.state == NodeState::Running && view.draining != Some(true);
            let takes_commands = model.takes_commands(host);
            let fits = if runs_commands {
                serves && takes_commands
            } else {
                serves || model.inventory.api.is_shared
            };
            let can_be_locked = takes_commands && (runs_commands || model.answers_ssh(&host.name));
            (fits && Some(node) != but).then_some((size, can_be_locked))
        };
        if let Some(wanted) = wanted {
            let found = model.inventory.nodes().find(|(_, node)| *node == wanted);
            let (reason, instead) = match found {
                Some((host, node)) if usable(host, node).is_some() => return Ok(node),
                Some((_, node)) if Some(node) == but => {
                    ("cannot do this to itself", "name another member")
                }
                Some(_) => (
                    "is not running, does not answer, or cannot be reached for commands",
                    "name another member, or none",
                ),
                None => (
                    "is not in your configuration",
                    "name a configured member, or let rmqtop choose one",
                ),
            };
            return checks.refuse(format!("{wanted} {reason}"), instead);
        }
        let candidates = model.inventory.nodes();
        let candidates = candidates.filter_map(|(host, node)| Some((usable(host, node)?, node)));
        // Pick the first candidate in the largest cluster.
        if let Some((_, node)) = candidates.min_by_key(|(rank, _)| std::cmp::Reverse(*rank)) {
            return Ok(node);
        }
        let mut others = model.inventory.nodes().filter(|(_, it)| Some(*it) != but);
        let answering = others.find(|(it, _)| model.broker(&it.name, now).is_some());
        if let Some((host, _)) = answering.filter(|_| runs_commands) {
            self.reached(host)?;
        }
        self.no_member(but)
    }

    /// The refusal if no member besides `but` can be used.
    fn no_member<T>(self, but: Option<&NodeName>) -> Result<T, Refusal> {
        let Self { action, model, now } = self;
        let mut checks = Checks::new(action);
        let failures = model.brokers.values().filter_map(Reading::failure);
        let mut denied = failures
            .filter(|it| matches!(it.kind, FailureKind::Unauthorized | FailureKind::Forbidden));
        if let Some(why) = denied.next().filter(|_| model.views(now).next().is_none()) {
            let reason = format!("no member tells this user about the cluster: {why}");
            let rights = model.aim.bare(Rmqtop::Rights);
            let instead = format!("check the password, and the user's tags: {rights}");
            return checks.refuse(reason, instead);
        }
        let nodes = model.nodes(now);
        if nodes
            .iter()
            .any(|node| node.known.still_works() && Some(&node.name) != but)
        {
            let reason = format!(
                "the members run, but are too slow to answer: {}",
                self.silences(but)
            );
            let check = model.aim.quoted(Rmqtop::Check);
            let instead = format!("{check} shows their load; try again when they answer");
            return checks.refuse(reason, waiting(model, instead));
        }
        if !nodes.is_empty()
            && nodes.iter().all(|node| {
                node.known.silence == SilentHosts::Everything || node.known.is_unheard()
            })
        {
            let reason = format!(
                "no host answers, so this machine may be cut off: {}",
                self.silences(but)
            );
            return checks.refuse(
                reason,
                waiting(
                    self.model,
                    "check your network or VPN, and try again when the hosts answer",
                ),
            );
        }
        let (other, another) = but.map_or(("", "a"), |_| ("other ", "another"));
        checks.refuse(
            format!(
                "no {other}member runs and answers, and this needs one: {}",
                self.silences(but)
            ),
            aiming(
                self.model,
                format!(
                    "bring {another} member up first, with the plugin rabbitmq_management and the \
                     configured user"
                ),
            ),
        )
    }

    /// Why none of the other nodes can be used.
    fn silences(self, but: Option<&NodeName>) -> String {
        let others = self.model.inventory.nodes();
        let others = others.filter(|(_, node)| Some(*node) != but);
        let words = others.map(|(host, node)| {
            let api = self.model.brokers.get(&host.name);
            let why = api.and_then(Reading::failure).map_or_else(
                || self.model.node(node, self.now).state.words().to_owned(),
                ToString::to_string,
            );
            format!("{node}: {why}")
        });
        let words: Vec<_> = words.collect();
        if words.is_empty() {
            "your configuration names no other".to_owned()
        } else {
            words.join("; ")
        }
    }

    /// Whether its node is a member, as far as that is known.
    pub(crate) fn is_member(self) -> Option<bool> {
        self.model.is_member(self.action.node()?, self.now)
    }

    /// Whether every known node is in one of these states.
    pub(crate) fn all_are(self, states: &[NodeState]) -> bool {
        let nodes = self.model.nodes(self.now);
        !nodes.is_empty() && nodes.iter().all(|node| states.contains(&node.state))
    }
}

/// The checks that need no member that answers: whether the node and each member that it could join
/// know each other's names and share a cookie.
fn unmet(refusal: Refusal, target: Target<'_>, to: Option<&NodeName>) -> Refusal {
    let mut checks = Checks::new(target.action);
    for (_, other) in target.model.inventory.nodes() {
        if other != target.node && to.is_none_or(|to| to == other) {
            let via = Some(other);
            checks.make_all([&NAMES, &PORTS, &COOKIE], Target { via, ..target });
        }
    }
    checks.behind(refusal)
}
