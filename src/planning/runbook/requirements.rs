//! Owns the statement of what a runbook requires: facts, rights in the broker, and access to hosts. Each
//! runbook makes it once, beside its spec. The engine's gathering, the preflight checks, the menu,
//! `rmqtop rights` and the help all derive from it.

use super::checks::{Check, MAY_ADMINISTER, MAY_CHANGE_POLICIES, MAY_MONITOR, MAY_SYNCHRONISE};
use super::facts::Fact;
use super::spec::{Ask, RunbookSpec};
use super::target::Asked;
use crate::action::{Action, Runbook};
use crate::invocation::api::{ADMINISTRATORS, POLICYMAKERS, WATCHERS};
use crate::model::permissions::Permission;
use crate::model::subject::Subject;
use crate::model::words::and;

/// What a runbook requires.
#[derive(Debug, Clone, Copy)]
pub struct Requirements {
    /// The queries that its plan needs beyond regular polling.
    pub(super) asks: &'static [Ask],
    /// The subjects that its plan looks up one by one.
    pub(super) looks_into: fn(&Action) -> Vec<Subject>,
    /// The facts that only the first answers call for. It is asked until it names nothing new.
    pub(super) follow_ups: fn(Asked<'_>) -> Vec<Fact>,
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
    pub(super) check: Check,
}

/// The broker lists its members only for this tag.
pub(super) const MONITORING: Tag = Tag {
    names: WATCHERS,
    check: MAY_MONITOR,
};
pub(super) const POLICYMAKER: Tag = Tag {
    names: POLICYMAKERS,
    check: MAY_CHANGE_POLICIES,
};
pub(super) const ADMINISTRATOR: Tag = Tag {
    names: ADMINISTRATORS,
    check: MAY_ADMINISTER,
};
pub(super) const SYNCHRONISER: Tag = Tag {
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
pub(super) const API_ONLY: Requirements = Requirements {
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
pub(super) const fn on_hosts(tools: &'static [Tool]) -> Requirements {
    Requirements {
        tags: &[MONITORING],
        tools: Some(tools),
        ..API_ONLY
    }
}

/// A runbook in the catalog.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) spec: RunbookSpec,
    pub(super) requirements: Requirements,
}

impl RunbookSpec {
    /// The entry of this runbook. The spec's own `asks` and `looks_into` mirror the statement.
    pub(super) const fn requires(self, requirements: Requirements) -> Entry {
        let spec = Self {
            asks: requirements.asks,
            looks_into: requirements.looks_into,
            ..self
        };
        Entry { spec, requirements }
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
