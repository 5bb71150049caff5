//! Owns what the console knows of policies between two answers of the sources, and the ways into the
//! policy editor.

use super::App;
use super::effect::Effect;
use super::notice::Tone;
use crate::dialogs::Modal;
use crate::dialogs::confirm::Purpose;
use crate::dialogs::form::Form;
use crate::keys::availability::Availability;
use crokey::{KeyCombination, key};
use rmqtop_forecast::Standing;
use rmqtop_forecast::policies::usage;
use rmqtop_forecast::{KeptKeys, Policies, PolicyUse, Safeguards};
use rmqtop_model::{Moment, PolicyName, QueueRow, Reading, Resource, Subject, Support, VhostName};
use rmqtop_model::{Policy, PolicyLayer, PolicyRule, Shown};
use rmqtop_runbooks::{Action, Asking, Consent, Group, RunEvent, RunEventKind, Runbook};
use std::collections::BTreeSet;

/// Keeps the mirroring or dead-lettering that a policy would end, in the editor and in its plan.
pub(crate) const KEEP: KeyCombination = key!(ctrl - o);
pub(crate) const KEEP_NAME: &str = "ctrl-o";

/// Why the policy editor does not open.
#[derive(Debug, thiserror::Error)]
enum NotEditable {
    #[error("policy-set: {0}")]
    Forbidden(String),
    #[error("this queue's policy has not been read; the Policies pane shows what is known")]
    Unread,
    #[error("{0} has a value that rmqtop does not know; change it with rabbitmqctl")]
    Unparsed(PolicyName),
}

/// Identifies the answers that the policy uses are based on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Basis {
    /// The generation of the policies, and whether they could be read.
    policies: (u64, bool),
    queues: Option<Moment>,
    exchanges: Option<Moment>,
}

impl App {
    /// Evaluates policies and queues again, if a new answer has arrived.
    pub(super) fn read_policies(&mut self, now: Moment) {
        let exchanges = Subject::Resources(Resource::Exchanges);
        let basis = Basis {
            policies: (
                self.model.policies.generation(),
                self.model.policies.failure().is_none(),
            ),
            queues: self.model.queues.seen_at(),
            exchanges: self
                .model
                .resources
                .of(&exchanges)
                .and_then(Reading::seen_at),
        };
        if basis != self.uses_basis {
            self.uses_basis = basis;
            self.uses = usage::of(&self.model, now);
            self.look_again(now);
        } else if matches!(self.modals.last(), Some(Modal::Form(form)) if form.routes_of().is_some())
        {
            self.look_again(now);
        }
    }

    /// Definitions are polled rarely, so they are requested at once after a run that has changed some.
    pub(crate) fn after(&self, event: &RunEvent) -> Vec<Effect> {
        let has_ended = matches!(event.what, RunEventKind::Ended { .. });
        let group = self
            .runs
            .get(&event.run)
            .map(|run| run.record.plan.action.spec().group);
        let defines = matches!(
            group,
            Some(
                Group::Policies | Group::Links | Group::Access | Group::Routes | Group::Definitions
            )
        );
        if has_ended && defines && self.frozen.is_none() {
            vec![Effect::PollNow]
        } else {
            Vec::new()
        }
    }

    /// Opens the form of the selected policy or message, or of the selected queue's policy.
    pub(crate) fn edit(&mut self, now: Moment) -> Vec<Effect> {
        if self.forbids_any().is_none() {
            // This applies to the selected row, not to the marked ones.
            self.list_state_mut().marked.clear();
        }
        if !matches!(self.selected(now), Some(Subject::Message(_))) {
            let editor = self.editor_of_selected(now);
            return self.open_editor(editor, now);
        }
        let effects = self.begin_if_possible(Runbook::Publish.spec(), now);
        if let Some(Modal::Form(form)) = self.modals.last_mut() {
            form.go_to("body");
        }
        effects
    }

    /// Opens a blank editor, for the virtual host of the selected policy.
    pub(crate) fn new_policy(&mut self, policy_layer: PolicyLayer, now: Moment) -> Vec<Effect> {
        let marks = BTreeSet::new();
        let mut asking = Asking {
            marks: &marks,
            policy_layer,
            ..self.asking(None, now)
        };
        let vhost = asking
            .policy
            .take()
            .map(|selected| ("vhost", selected.policy.vhost.0.raw().to_owned()));
        let editor = self.editor(&asking, vhost.as_slice());
        self.open_editor(editor, now)
    }

    fn editor_of_selected(&self, now: Moment) -> Result<Form, NotEditable> {
        let operator = self
            .selected(now)
            .and_then(|thing| self.operator_policy(&thing));
        let mut asking = self.asking(None, now);
        if let Some(policy) = &operator {
            asking.policy = Some(policy);
            asking.policy_layer = PolicyLayer::Operator;
        }
        let Some(&queue) = asking.queues.first() else {
            return self.editor(&asking, &[]);
        };
        if let Some(reason) = self.forbids_any() {
            return Err(NotEditable::Forbidden(reason));
        }
        asking.policy = self.governing(queue, asking.now)?;
        // The queue's name is proposed only if that replaces no other policy.
        let name = PolicyName::parse(queue.name.0.raw()).ok().filter(|name| {
            asking.policy.is_none() && self.policy_use(&subject(&queue.vhost, name)).is_none()
        });
        self.editor(
            &asking,
            name.map(|name| ("name", name.raw().to_owned())).as_slice(),
        )
    }

    fn governing(&self, queue: &QueueRow, now: Moment) -> Result<Option<&PolicyUse>, NotEditable> {
        let known = self.model.policies.last().ok_or(NotEditable::Unread)?;
        let listed = |name| {
            self.policy_use(&subject(&queue.vhost, &name))
                .ok_or(NotEditable::Unread)
        };
        // The queue may report a policy that is newer than the list.
        queue
            .policy
            .clone()
            .map(PolicyName)
            .map(listed)
            .transpose()?;
        let policies = Policies::of(known, &queue.vhost, Support::of(&self.model, now));
        policies.policy_of(queue).map(listed).transpose()
    }

    fn editor(&self, asking: &Asking<'_>, presets: &[(&str, String)]) -> Result<Form, NotEditable> {
        let spec = Runbook::PolicySet.spec();
        if let Availability::Disabled(reason) = self.offer(spec, asking).availability {
            return Err(NotEditable::Forbidden(reason));
        }
        if let Some(policy) = asking.policy.filter(|policy| policy.rule.is_none()) {
            return Err(NotEditable::Unparsed(policy.name()));
        }
        Ok(Form::policy_editor(
            asking,
            presets,
            self.drafts.get(spec.name),
        ))
    }

    fn open_editor(&mut self, editor: Result<Form, NotEditable>, now: Moment) -> Vec<Effect> {
        match editor {
            Ok(form) => self.modals.push(Modal::Form(Box::new(form))),
            Err(reason) => self.say(Tone::Refused, reason.to_string(), now),
        }
        Vec::new()
    }

    /// Works out, once for each plan, which policy would keep what the planned change takes from queues.
    pub(super) fn find_kept_keys(&mut self, now: Moment) {
        let rows = self
            .model
            .queues
            .last()
            .map_or(&[][..], |page| page.rows.as_slice());
        let safeguards = |vhost| Safeguards::new(&self.model, vhost, rows, now);
        self.kept_keys = match &self.last_planned {
            Some(Action::PolicySet {
                rule,
                operator: None,
            }) => safeguards(&rule.vhost).after_setting(rule).kept,
            Some(Action::PolicyClear {
                vhost,
                name,
                operator: None,
            }) => safeguards(vhost).after_clearing(name).kept,
            _ => None,
        };
    }

    /// What `KEEP` would plan instead of the plan or refusal on screen.
    pub(crate) fn kept_keys(&self) -> Option<&KeptKeys> {
        let planned = self
            .last_planned
            .as_ref()
            .filter(|action| action.spec().group == Group::Policies)?;
        self.kept_keys
            .as_ref()
            .filter(|_| match self.modals.last() {
                Some(Modal::Confirm(confirm)) => {
                    matches!(confirm.purpose, Purpose::Run) && confirm.plan.action == *planned
                }
                other => other
                    .and_then(Modal::refusal)
                    .is_some_and(|refusal| refusal.action == planned.to_string()),
            })
    }

    /// Replaces that plan by one that keeps the keys, and updates the editor below it.
    pub(super) fn plan_kept_keys(&mut self, now: Moment) -> Vec<Effect> {
        let Some(rule) = self.kept_keys().map(|kept| kept.rule.clone()) else {
            return Vec::new();
        };
        while matches!(
            self.modals.last(),
            Some(Modal::Confirm(_) | Modal::Refused(..))
        ) {
            self.modals.pop();
        }
        if let Some(Modal::Form(form)) = self.modals.last_mut() {
            form.define(&rule);
        }
        self.look_again(now);
        self.ask_for_plan(
            Action::PolicySet {
                rule,
                operator: None,
            },
            Consent::Withheld,
            now,
        )
    }

    /// The operator policy that `thing` names. Its use is not worked out.
    pub(crate) fn operator_policy(&self, thing: &Subject) -> Option<PolicyUse> {
        let mut all = self.model.operator_policies.last()?.iter();
        let policy = all.find(|policy| operator_subject(policy) == *thing)?;
        Some(PolicyUse {
            policy: policy.clone(),
            rule: PolicyRule::of(policy),
            matching: None,
            in_force: 0,
            standing: Standing::Well,
        })
    }

    /// The policy that `subject` names.
    pub fn policy_use(&self, subject: &Subject) -> Option<&PolicyUse> {
        let Subject::Policy { vhost, name } = subject else {
            return None;
        };
        self.uses
            .iter()
            .find(|it| it.policy.vhost == *vhost && it.policy.name == name.0)
    }
}

/// A policy as a subject.
pub(crate) fn subject(vhost: &VhostName, name: &PolicyName) -> Subject {
    Subject::Policy {
        vhost: vhost.clone(),
        name: name.clone(),
    }
}

pub(crate) fn operator_subject(policy: &Policy) -> Subject {
    Subject::Resource {
        kind: Resource::OperatorPolicies,
        name: Shown::new(&format!("{} {}", policy.name.raw(), policy.vhost.0.raw())),
    }
}
