//! Plans an action: it and the model go in, and a plan or a refusal comes out. Pure.

use crate::action::{Action, Harm, Runbook};
use crate::advice::names;
use crate::advice::refusal::Refusal;
use crate::arguments::fence::Attestation;
use crate::catalog::{ROUTE, envelope, planner};
use crate::conditions::checks::{self, Checks};
use crate::conditions::{contained, rights};
use crate::plan::draft::Draft;
use crate::plan::target::Asked;
use crate::spec::RunbookSpec;
use rmqtop_forecast::Envelope;
use rmqtop_model::{Model, Moment, NodeState};
use strum::IntoEnumIterator;

impl Action {
    /// The row of the action's runbook.
    pub fn spec(&self) -> &'static RunbookSpec {
        Runbook::from(self).spec()
    }

    /// The usual harm of the action. That of its plan can be higher or lower.
    pub fn harm(&self) -> Harm {
        (self.spec().harm)(self)
    }
}

impl RunbookSpec {
    /// Its runbook; `None` for a spec that is not in the catalog.
    pub fn runbook(&self) -> Option<Runbook> {
        Runbook::iter().find(|it| it.spec() == self)
    }
}

/// The questions of `route`, which is no runbook. Their answers make a `publish` without a body.
pub fn route_spec() -> &'static RunbookSpec {
    &ROUTE
}

/// The message whose route a `publish` or the form of `route` asks for.
pub fn message_of(action: &Action) -> Result<Envelope, String> {
    envelope(action)
}

/// Plans `action` with what the operator has attested.
pub fn draft(
    action: &Action,
    attested: Attestation,
    model: &Model,
    now: Moment,
) -> Result<Draft, Refusal> {
    let asked = Asked { action, model, now };
    refuse_blank(action)?;
    rights::check(asked)?;
    let unmet = [
        (&checks::VHOST_THERE, names::absent_vhost(asked)),
        (&checks::PERMITTED, rights::missing_permission(asked)),
    ];
    if let Some((check, answer)) = unmet.into_iter().find_map(|(check, it)| Some((check, it?))) {
        return Err(Checks::refusal(action, check, answer));
    }
    if let Some((reason, outside)) = contained::forbids(asked).zip(action.spec().outside) {
        return Checks::new(action).refuse(reason, (outside.instead)());
    }
    planner(asked, attested.consent, attested.fence)
}

/// Refuses an action with an empty argument, which only Rust callers and their journals can supply.
pub fn refuse_blank(action: &Action) -> Result<(), Refusal> {
    let fault = action.blank_argument();
    fault.map_or(
        Ok(()),
        |fault| Err(Checks::new(action).refused(fault.words)),
    )
}

/// Why `action` cannot start with its node in this state, or on this cluster. An unknown state
/// forbids nothing here, because the plan checks it again.
pub fn forbids(action: &Action, model: &Model, now: Moment) -> Option<String> {
    let spec = action.spec();
    let asked = Asked { action, model, now };
    if let Some(reason) = contained::forbids(asked).or_else(|| (spec.forbids)(asked)) {
        return Some(reason);
    }
    let state = model.node(action.node()?, now).state;
    let fits = match state {
        NodeState::Unknown => true,
        // `NotRunning` may stand for any state but `Running`.
        NodeState::NotRunning => spec.begins.iter().any(|it| *it != NodeState::Running),
        NodeState::Running
        | NodeState::AppStopped
        | NodeState::Down
        | NodeState::Unreachable
        | NodeState::Starting
        | NodeState::Restarting
        | NodeState::Hung => spec.begins.contains(&state),
    };
    (!fits).then(|| wrong_state(action, state))
}

/// Why `action` does not apply to a node in this state.
fn wrong_state(action: &Action, state: NodeState) -> String {
    let words = match (action, state) {
        (Action::StartApp { .. }, NodeState::Running) => "the app is already running",
        (Action::StartApp { .. }, NodeState::Down) => "the node is down: use start-node",
        (Action::StopApp { .. }, NodeState::AppStopped) => "the app is already stopped",
        (Action::StartNode { .. }, NodeState::Running) => "the node is already running",
        (Action::StartNode { .. }, NodeState::AppStopped) => {
            "only the app is stopped: use start-app"
        }
        (Action::StopNode { .. }, NodeState::Down) => "the node is already stopped",
        (_, NodeState::AppStopped) => "the node's app is stopped",
        _ => return format!("the node is {}", state.words()),
    };
    words.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn runbook_names_match_action_names_in_journals() {
        for runbook in Runbook::iter() {
            assert_eq!(runbook.spec().name, <&str>::from(runbook));
        }
    }

    #[test]
    fn argument_names_are_unique_and_labels_fit_the_form() {
        for spec in Runbook::iter().map(Runbook::spec) {
            let keys: BTreeSet<&str> = spec.args.iter().map(|arg| arg.key).collect();
            assert_eq!(keys.len(), spec.args.len(), "{}", spec.name);
            assert!(
                spec.args.iter().all(|arg| arg.label().len() <= 14),
                "{}",
                spec.name
            );
        }
    }

    #[test]
    fn help_is_capitalised_unless_it_starts_with_a_literal_value() {
        let about = |runbook: Runbook, key: &str| {
            let mut args = runbook.spec().args.iter();
            args.find(|arg| arg.key == key).unwrap().about()
        };
        for (runbook, key, begins) in [
            (Runbook::AlarmRelief, "limit", "memory=60: "),
            (Runbook::Service, "program", "haproxy or "),
            (Runbook::LbServer, "to", "drain: "),
            (Runbook::PolicySet, "apply-to", "all, queues"),
            (Runbook::Join, "to", "The member "),
            (Runbook::PolicySet, "name", "An existing policy "),
        ] {
            let about = about(runbook, key);
            assert!(about.starts_with(begins), "{about}");
        }
    }

    #[test]
    fn rabbitmqctl_command_names_rank_their_runbook_first() {
        for (typed, runbook) in [
            ("stop_app", "stop-app"),
            ("start_app", "start-app"),
            ("reset", "leave"),
            ("join_cluster", "join"),
            ("change_cluster_node_type", "node-type"),
            ("forget_cluster_node", "forget"),
            ("set_cluster_name", "rename-cluster"),
            ("set_policy", "policy-set"),
            ("clear_policy", "policy-clear"),
        ] {
            let mut found: Vec<_> = Runbook::iter()
                .map(Runbook::spec)
                .filter_map(|spec| Some((spec.rank(typed)?, spec.name)))
                .collect();
            found.sort_by_key(|(rank, _)| *rank);
            assert_eq!(found.first().map(|(_, name)| *name), Some(runbook));
        }
    }
}
