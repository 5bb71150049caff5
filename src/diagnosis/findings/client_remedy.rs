//! Gives the remedy for a client's error the runbooks that it names. Its words are the model's, because the history
//! uses them too.

use crate::action::Runbook;
use crate::model::aim::Aim;
use crate::model::client_errors::{ClientError, Reason, Redeclaration};
use crate::runbook::advice::Advice;

pub(super) fn advice(error: &ClientError, aim: &Aim) -> Advice {
    let runbooks = runbooks(error).iter().copied().map(Runbook::named);
    Advice::naming(error.remedy(aim), runbooks)
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "only the client can mend the others"
)]
fn runbooks(error: &ClientError) -> &'static [Runbook] {
    match error.reason {
        Reason::AccessRefused => &[Runbook::PermissionSet],
        Reason::NotFound | Reason::Probe if error.queue.is_some() => {
            &[Runbook::DefinitionsRestore, Runbook::QueueDeclare]
        }
        Reason::NotFound | Reason::Probe => {
            &[Runbook::DefinitionsRestore, Runbook::ExchangeDeclare]
        }
        Reason::QueueCrashed => &[Runbook::RestartApp, Runbook::QueueRedeclare],
        Reason::QueueHung => &[Runbook::RestartNode],
        Reason::InequivalentArgument => match error.redeclaration() {
            Some(Redeclaration::AsQuorumQueue) => &[Runbook::QuorumMigrate],
            Some(Redeclaration::ByPolicy) => &[Runbook::PolicySet],
            Some(Redeclaration::WithArgument) => &[Runbook::QueueRedeclare],
            Some(Redeclaration::NewQueue) => &[Runbook::QueueDeclare, Runbook::QueueMove],
            Some(Redeclaration::NewExchange) | None => &[],
        },
        _ => &[],
    }
}
