//! The way back of one run: the action that reverses it, and what must not have changed since. The engine plans it for
//! the command line and the console alike.

mod opposite;

pub(crate) use opposite::with_old_state;

use crate::action::ActsOn;
use crate::catalog::declared_bindings;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof};
use rmqtop_commands::broker::api::path;
use rmqtop_forecast::Edit;
use rmqtop_forecast::routing::route_change::edit;
use rmqtop_model::SavedDefinitions;
use rmqtop_model::definitions::vhost::is_tap;
use rmqtop_model::{Bound, Definitions, DefinitionsPart, RunId, Trace, VhostReport};
use serde::{Deserialize, Serialize};

/// A longer way back would not fit into the journals on the hosts; it is taken from the saved definitions.
const MOST_EDITS: usize = 300;

/// The arguments of `run-undo`. An operator gives the run, and its plan has the rest.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UndoArguments {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run: Option<RunId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) vhost: Option<VhostName>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) edits: Vec<Edit>,
}

impl UndoArguments {
    pub fn from_action(action: &Action) -> Option<Self> {
        let Action::RunUndo(arguments) = action else {
            return None;
        };
        Some(arguments.clone())
    }
}

/// The action with which an operator asks for the way back of a run.
pub fn request(run: &RunId) -> Option<Action> {
    Some(Action::RunUndo(UndoArguments {
        run: Some(run.clone()),
        ..UndoArguments::default()
    }))
}

/// The way back of a plan that saves the definitions first.
pub(crate) fn from_copy() -> Action {
    Action::RunUndo(UndoArguments::default())
}

pub(crate) fn from_edits(vhost: &VhostName, edits: Vec<Edit>) -> Option<Action> {
    match edits.len() {
        0 => None,
        1..=MOST_EDITS => Some(Action::RunUndo(UndoArguments {
            run: None,
            vhost: Some(vhost.clone()),
            edits,
        })),
        _ => Some(from_copy()),
    }
}

/// Puts back what a purge has saved.
fn import_of_copy(purge: &Action) -> Option<Action> {
    let mut answers = vec![
        ("file", purge.saves_to()?),
        ("vhost", purge.vhost()?.0.raw()),
    ];
    if let [queue] = purge.source_queues() {
        answers.push(("to", queue.0.raw()));
    }
    Runbook::QueueImport.with(answers)
}

pub(crate) fn changed_since(action: &Action, what: &str) -> Refusal {
    Refusal {
        instead: Some(
            "take that change back first, or make the change that you want with its own runbook"
                .into(),
        ),
        ..Checks::new(action).refused(format!("that would overwrite a later change: {what}"))
    }
}

/// What a runbook for routes or access has named.
#[derive(Default)]
struct ObjectNames {
    exchange: Option<String>,
    queue: Option<QueueName>,
    user: Option<String>,
}

impl ObjectNames {
    fn of(action: &Action) -> Self {
        let mut names = Self {
            exchange: action.exchange().map(str::to_owned),
            ..Self::default()
        };
        if let ActsOn::User(user) = action.acts_on() {
            names.user = Some(user.raw().to_owned());
        } else if let Action::QueueDeclare(args) = action {
            names.queue = Some(args.queue.clone());
        }
        names
    }
}

#[derive(Debug)]
pub struct WayBack<'a> {
    run: &'a RunId,
    done: &'a Plan,
    pub action: Action,
    /// What an unfinished run has left out of service.
    left: Vec<Trace>,
}

impl<'a> WayBack<'a> {
    /// `None` if the run has none.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most runbooks have no way back"
    )]
    pub fn new(run: &'a RunId, done: &'a Plan) -> Option<Self> {
        let id = run.to_string();
        let restore = || {
            let vhost = done.action.vhost().map(|vhost| ("vhost", vhost.0.raw()));
            Runbook::DefinitionsRestore.with(
                [("from", id.as_str()), ("undo", &id)]
                    .into_iter()
                    .chain(vhost),
            )
        };
        let action = match done.undo.as_deref() {
            Some(action) => match UndoArguments::from_action(action) {
                None => Some(action.clone()),
                Some(kept) if kept.edits.is_empty() => restore(),
                Some(kept) => Some(Action::RunUndo(UndoArguments {
                    run: Some(run.clone()),
                    ..kept
                })),
            },
            None if done.action.undoes().or(done.action.reverts()).is_some() => None,
            None => match Runbook::from(&done.action) {
                own @ (Runbook::LbDeploy | Runbook::VipDeploy) => own.with([("undo", id.as_str())]),
                Runbook::QuorumMigrate => {
                    let pause = done
                        .action
                        .answers()
                        .into_iter()
                        .find(|(key, _)| *key == "pause-clients");
                    Runbook::QuorumMigrate.with(
                        pause
                            .map(|(key, _)| (key, key))
                            .into_iter()
                            .chain([("undo", id.as_str())]),
                    )
                }
                Runbook::QueuePurge => import_of_copy(&done.action),
                // Earlier releases kept only the saved definitions of these.
                Runbook::QueueDelete
                | Runbook::ExchangeDelete
                | Runbook::Unbind
                | Runbook::UserDelete
                | Runbook::VhostDelete => restore(),
                _ => opposite::of_finished(done),
            },
        };
        Some(Self {
            run,
            done,
            action: action?,
            left: Vec::new(),
        })
    }

    /// The return to service of what an unfinished run has `left`.
    pub(crate) fn restoring(run: &'a RunId, done: &'a Plan, left: Vec<Trace>) -> Option<Self> {
        let action = opposite::of_unfinished(done, &left)?;
        Some(Self {
            run,
            done,
            action,
            left,
        })
    }

    /// Whether it may have to give a member its replicas back, for which it needs the queues.
    pub fn restores_replicas(&self) -> bool {
        !self.left.is_empty() && self.done.action.spec().group == Group::Membership
    }

    /// What holds as long as nobody has changed what the way back overwrites.
    pub fn guards(&self) -> Vec<Question> {
        if self.done.action.link().is_some() {
            let proofs = self.done.steps.iter().flat_map(|step| &step.after);
            return proofs
                .filter(|proof| matches!(proof, Question::LinkIs { .. } | Question::NoLink { .. }))
                .cloned()
                .collect();
        }
        let overwrites = self.done.undo.is_some()
            && !matches!(
                self.action,
                Action::RunUndo(_) | Action::DefinitionsRestore { .. } | Action::Bind(_)
            );
        // A bridge, or a pause of the clients, is gone when its run ends.
        let lasting = self.done.steps.iter().filter(|step| {
            overwrites
                && (self.done.steps.len() == 1 || step.migrates().is_some() || step.id == "declare")
        });
        let proofs = lasting.flat_map(|step| &step.already).filter(|question| {
            matches!(
                question,
                Question::ReadBack { .. } | Question::PolicyIs { .. } | Question::NoPolicy { .. }
            )
        });
        let added_user = self
            .names()
            .user
            .filter(|_| matches!(self.action, Action::UserDelete { .. }));
        let no_permissions = added_user.map(|user| Proof {
            goal: format!("{} has no permissions", Shown::new(&user)),
            path: path(["users", &user, "permissions"]),
            expected: Expected::Absent([].into()),
        });
        proofs
            .cloned()
            .chain(no_permissions.map(Proof::question))
            .collect()
    }

    fn names(&self) -> ObjectNames {
        ObjectNames::of(&self.done.action)
    }

    /// Refuses if somebody has changed, or built on, what the run made.
    pub fn check(&self, model: &Model, now: Moment) -> Result<(), Refusal> {
        for guard in self.guards() {
            let answer = guard.evaluate(model, now);
            if answer.verdict == Verdict::Failed {
                return Err(changed_since(
                    &self.action,
                    answer
                        .evidence
                        .first()
                        .map_or("it differs now", String::as_str),
                ));
            } else if !answer.holds() {
                return Err(Checks::new(&self.action).refused(answer.words()));
            }
        }
        let additions = self.additions(model).unwrap_or_default();
        if additions.is_empty() {
            return Ok(());
        }
        Err(changed_since(
            &self.action,
            &format!("{} came after {}", some(additions), self.run),
        ))
    }

    /// What would go with an object that the run has created.
    fn additions(&self, model: &Model) -> Option<Vec<String>> {
        let vhost = self.action.vhost()?;
        let report = model.vhost_report(vhost)?;
        if matches!(self.action, Action::VhostDelete { .. }) {
            let queues = report
                .queues
                .iter()
                .map(|(name, _)| format!("the queue {name}"));
            let exchanges = report
                .exchanges
                .iter()
                .filter(|exchange| !exchange.name.is_empty() && !exchange.name.starts_with("amq."));
            let policies = model
                .policies
                .last()
                .into_iter()
                .flatten()
                .filter(|policy| policy.vhost == *vhost);
            let exchanges =
                exchanges.map(|exchange| format!("the exchange {}", Shown::new(&exchange.name)));
            return Some(
                queues
                    .chain(exchanges)
                    .chain(policies.map(|policy| format!("the policy {}", policy.name)))
                    .collect(),
            );
        }
        let ObjectNames {
            exchange, queue, ..
        } = self.names();
        let deletes = matches!(
            self.action,
            Action::ExchangeDelete { .. } | Action::QueueDelete { .. }
        );
        let created = exchange
            .map(Bound::Exchange)
            .or(queue.map(Bound::Queue))
            .filter(|_| deletes)?;
        let own = declared_bindings(&self.done.action);
        let later = report.bindings.iter().filter(|binding| {
            (binding.to == created || Bound::Exchange(binding.source.clone()) == created)
                && !own.contains(binding)
                && !is_tap(binding.to.name().raw())
        });
        Some(
            later
                .map(|binding| {
                    format!(
                        "the binding from {} to {}",
                        Shown::new(&binding.source),
                        binding.to.name()
                    )
                })
                .collect(),
        )
    }

    /// Says what the plan undoes and what stays lost, and repeats the guards before its first step.
    pub fn complete(&self, draft: &mut Draft, model: &Model, now: Moment) {
        let what = if self.left.is_empty() {
            "undoes"
        } else {
            let asked = Asked {
                action: &self.action,
                model,
                now,
            };
            opposite::complete_return(draft, self.done, &self.left, asked);
            "follows the unfinished run"
        };
        draft.plan.effects.push(Effect::change(format!(
            "this {what} {}: {}",
            self.run,
            self.done.action.brief()
        )));
        if matches!(self.action, Action::Join { .. } | Action::Rejoin { .. }) {
            draft.plan.effects.push(Effect::change(
                "the node comes back empty: data that only it had does not return",
            ));
        }
        let has_deleted = matches!(
            self.done.action,
            Action::QueueDelete { .. } | Action::VhostDelete { .. }
        );
        if has_deleted && self.done.action.saves_to().is_some() {
            draft.plan.effects.push(Effect::change(
                "the queues come back empty; queue-import brings back the saved messages",
            ));
        } else if has_deleted {
            draft.plan.effects.push(Effect::change(
                "the queues come back empty: their messages cannot come back",
            ));
        } else if self.done.action.vhost().is_some() && self.done.action.saves_to().is_none() {
            draft.plan.effects.push(Effect::change(
                "any message that was lost since cannot come back",
            ));
        }
        let sets_expiry = matches!(&self.done.action, Action::PolicySet { rule, .. } if rule.definition.keys().contains_key("expires"));
        draft.plan.effects.extend(sets_expiry.then(|| {
            Effect::change(
                "queues that have expired under the policy stay gone, with their bindings",
            )
        }));
        let has_disconnected = matches!(self.done.action, Action::UserDelete { .. });
        draft.plan.effects.extend(has_disconnected.then(|| {
            Effect::change(
                "the exclusive and auto-delete queues that went with its connections stay gone",
            )
        }));
        if let [only] = draft.plan.steps.as_mut_slice() {
            let mut guards = self.guards();
            guards.retain(|guard| !only.before.contains(guard));
            only.before.extend(guards);
        }
    }
}

/// Leaves of the definitions from before a run only what it deleted, or the link that it changed.
pub fn keep_deleted(saved: &mut SavedDefinitions, done: &Plan) {
    let Some(link) = done.action.link() else {
        return keep_removed_objects(&mut saved.definitions, done);
    };
    saved.is_earlier_link = true;
    saved.definitions.objects.retain(|object| {
        object.id.part == DefinitionsPart::Parameters
            && object.text("component") == link.kind.component()
            && object.text("vhost") == link.vhost.0.raw()
            && object.text("name") == link.name.raw()
    });
}

fn keep_removed_objects(saved: &mut Definitions, done: &Plan) {
    let ObjectNames { exchange, user, .. } = ObjectNames::of(&done.action);
    if let (Action::UserDelete { .. }, Some(user)) = (&done.action, user) {
        return saved.objects.retain(|object| {
            object.text(if object.id.part == DefinitionsPart::Users {
                "name"
            } else {
                "user"
            }) == user
        });
    }
    let vhost = done.action.vhost().map(|vhost| vhost.0.raw());
    saved
        .objects
        .retain(|object| vhost.is_some() && object.id.vhost() == vhost);
    if matches!(done.action, Action::VhostDelete { .. }) {
        return;
    }
    let queues = done
        .steps
        .iter()
        .flat_map(|step| &step.after)
        .filter_map(|question| {
            let Question::QueueGone { queue, .. } = question else {
                return None;
            };
            Some(Edit::DeleteQueue(queue.clone()))
        });
    // An `unbind` saves the definitions only if its exchange goes with the binding.
    let deletions: Vec<Edit> = queues.chain(exchange.map(Edit::DeleteExchange)).collect();
    let mut after = VhostReport::default();
    edit::apply(
        &mut after,
        &saved
            .objects
            .iter()
            .filter_map(edit::creating)
            .collect::<Vec<_>>(),
    );
    let removed = edit::reversal(&after, &deletions);
    let is_removed_exchange = |name: &str| {
        removed
            .iter()
            .any(|edit| matches!(edit, Edit::DeclareExchange(exchange) if exchange.name == name))
    };
    saved.objects.retain(|object| match edit::creating(object) {
        Some(edit) => removed.contains(&edit),
        None => {
            object.id.part == DefinitionsPart::TopicPermissions
                && is_removed_exchange(object.text("exchange"))
        }
    });
}
