//! Which names confirm a plan, and the way from a confirmation to its `Permit`.

use crate::action::Harm;
use crate::plan::Plan;
use rmqtop_commands::{Confirmation, Denied, Execute, Need, Permit, Terms};
use rmqtop_model::{ConfirmRule, Mode};

/// The names that a person types to confirm `plan`; if there are none, a yes is enough.
pub fn asks(plan: &Plan, rule: ConfirmRule) -> Vec<Need> {
    match rule {
        ConfirmRule::Fitted => names(plan, plan.harm()),
        ConfirmRule::Strict => names(plan, plan.harm().max(plan.action.harm())),
    }
}

/// The names that a script gives, besides `Execute::Yes`. They are those of a prompt, but a script always names a node
/// that it disrupts, in case a variable was wrong.
pub fn needs(plan: &Plan) -> Vec<Need> {
    if plan.action.node().is_some() {
        checked_names(plan)
    } else {
        names(plan, plan.harm())
    }
}

/// The names of `plan`, or at least one if its runbook can disrupt.
fn checked_names(plan: &Plan) -> Vec<Need> {
    let least = plan.action.harm().min(Harm::Disruption);
    names(plan, plan.harm().max(least))
}

/// The confirmation of a person who has answered the prompt.
pub fn by_prompt(plan: &Plan) -> Confirmation {
    Confirmation {
        execute: Execute::Yes,
        typed: needs(plan)
            .iter()
            .map(|need| need.name().to_owned())
            .collect(),
    }
}

fn names(plan: &Plan, harm: Harm) -> Vec<Need> {
    let cluster = || Need::Cluster(plan.cluster.clone());
    let target = plan.action.acts_on().named();
    let target = target.map(|(kind, name)| Need::Target {
        kind,
        name: name.to_owned(),
    });
    match harm {
        Harm::None => Vec::new(),
        Harm::Disruption => vec![target.unwrap_or_else(cluster)],
        Harm::Loss => target.into_iter().chain([cluster()]).collect(),
    }
}

/// Gives the permit to run `plan`, if the confirmation has every name that its harm requires.
pub fn permit(plan: &Plan, mode: &Mode, confirmation: &Confirmation) -> Result<Permit, Denied> {
    // A script that gives a name relies on its being checked, also when the plan turns out to be harmless.
    let required = if confirmation.typed.is_empty() {
        needs(plan)
    } else {
        checked_names(plan)
    };
    let terms = Terms {
        digest: plan.digest(),
        required,
        usual: names(plan, plan.action.harm()),
    };
    Permit::grant(terms, mode, confirmation)
}
