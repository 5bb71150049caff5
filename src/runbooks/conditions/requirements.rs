//! Owns the statement of what a runbook requires: facts, rights in the broker, and access to hosts. Each
//! runbook makes it once, beside its spec. The engine's gathering, the preflight checks, the menu,
//! `rmqtop rights` and the help all derive from it.

use super::checks::{Check, MAY_ADMINISTER, MAY_CHANGE_POLICIES, MAY_MONITOR, MAY_SYNCHRONISE};
use super::facts::Fact;
use crate::action::{Action, Runbook};
use crate::plan::target::Asked;
use crate::spec::Ask;
use rmqtop_commands::broker::api::{ADMINISTRATORS, POLICYMAKERS, WATCHERS};
use rmqtop_model::text::words::and;
use rmqtop_model::{Permission, Subject};

/// What a runbook requires.
#[derive(Debug, Clone, Copy)]
pub struct Requirements {
    /// The queries that its plan needs beyond regular polling.
    pub(crate) asks: &'static [Ask],
    /// The subjects that its plan looks up one by one.
    pub looks_into: fn(&Action) -> Vec<Subject>,
    /// The facts that only the first answers call for. It is asked until it names nothing new.
    pub(crate) follow_ups: fn(Asked<'_>) -> Vec<Fact>,
    /// The API user needs each of these.
    pub tags: &'static [Tag],
    /// A tag that it needs only sometimes, and when; the planner finds out whether that is so.
    pub optional_tag: Option<(Tag, &'static str)>,
    /// What the user must be permitted in the virtual host of the action.
    pub permissions: &'static [Permission],
    /// Whether it always connects over AMQP.
    pub uses_amqp: bool,
    /// What it runs on hosts besides `sh`; `None` if all its steps go over HTTP and AMQP.
    pub(crate) tools: Option<&'static [Tool]>,
}

/// A tag of the API user, and the check that tests it.
#[derive(Debug, Clone, Copy)]
pub struct Tag {
    /// Any of these will do.
    pub names: &'static [&'static str],
    pub(crate) check: Check,
}

/// The broker lists its members only for this tag.
pub(crate) const MONITORING: Tag = Tag {
    names: WATCHERS,
    check: MAY_MONITOR,
};
pub(crate) const POLICYMAKER: Tag = Tag {
    names: POLICYMAKERS,
    check: MAY_CHANGE_POLICIES,
};
pub(crate) const ADMINISTRATOR: Tag = Tag {
    names: ADMINISTRATORS,
    check: MAY_ADMINISTER,
};
pub(crate) const SYNCHRONISER: Tag = Tag {
    names: ADMINISTRATORS,
    check: MAY_SYNCHRONISE,
};

/// A program that steps run as root.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tool {
    /// `rabbitmqctl`.
    Ctl,
    /// `systemctl`, or the container engine.
    Service,
    /// `rabbitmq-upgrade`.
    Upgrade,
    /// `rabbitmq-queues`.
    Queues,
}

/// Any login to the management API, and no host.
pub(crate) const API_ONLY: Requirements = Requirements {
    asks: &[],
    looks_into: |_| Vec::new(),
    follow_ups: |_| Vec::new(),
    tags: &[],
    optional_tag: None,
    permissions: &[],
    uses_amqp: false,
    tools: None,
};

/// Commands on hosts, whose effect the other members confirm.
pub(crate) const fn on_hosts(tools: &'static [Tool]) -> Requirements {
    Requirements {
        tags: &[MONITORING],
        tools: Some(tools),
        ..API_ONLY
    }
}

impl Runbook {
    pub fn requirements(self) -> &'static Requirements {
        &self.spec().requires
    }
}

impl Action {
    pub fn requirements(&self) -> &'static Requirements {
        Runbook::from(self).requirements()
    }
}

impl Requirements {
    pub fn runs_commands(&self) -> bool {
        self.tools.is_some()
    }

    /// The access and the rights, for the help and the manual.
    pub fn words(&self) -> String {
        let hosts = if self.runs_commands() {
            "SSH with root or sudo"
        } else {
            "no SSH"
        };
        let tags = self.tags.iter().map(Tag::words);
        let sometimes = self
            .optional_tag
            .as_ref()
            .map(|(tag, when)| format!("{} {when}", tag.words()));
        let permissions = (!self.permissions.is_empty()).then(|| {
            format!(
                "permission to {} in the virtual host",
                and(self.permissions)
            )
        });
        let all = std::iter::once(hosts.to_owned()).chain(tags);
        let all: Vec<String> = all.chain(sometimes).chain(permissions).collect();
        all.join("; ")
    }
}

impl Tag {
    pub fn words(&self) -> String {
        format!("the tag {}", self.names.join(" or "))
    }
}
