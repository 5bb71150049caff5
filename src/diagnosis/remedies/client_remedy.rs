//! Gives the remedy for a client's error the runbooks that it names. Its words are the model's, because the history
//! uses them too.

use rmqtop_model::{Aim, ClientError, ErrorReason, Redeclaration};
use rmqtop_runbooks::{Advice, Runbook};

pub(crate) fn advice(error: &ClientError, aim: &Aim) -> Advice {
    let runbooks = runbooks(error).iter().copied().map(Runbook::named);
    Advice::naming(error.remedy(aim), runbooks)
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "only the client can mend the others"
)]
fn runbooks(error: &ClientError) -> &'static [Runbook] {
    match error.reason {
        ErrorReason::AccessRefused => &[Runbook::PermissionSet],
        ErrorReason::NotFound | ErrorReason::Probe if error.queue.is_some() => {
            &[Runbook::DefinitionsRestore, Runbook::QueueDeclare]
        }
        ErrorReason::NotFound | ErrorReason::Probe => {
            &[Runbook::DefinitionsRestore, Runbook::ExchangeDeclare]
        }
        ErrorReason::QueueCrashed => &[Runbook::RestartApp, Runbook::QueueRedeclare],
        ErrorReason::QueueHung => &[Runbook::RestartNode],
        ErrorReason::InequivalentArgument => match error.redeclaration() {
            Some(Redeclaration::AsQuorumQueue) => &[Runbook::QuorumMigrate],
            Some(Redeclaration::ByPolicy) => &[Runbook::PolicySet],
            Some(Redeclaration::WithArgument) => &[Runbook::QueueRedeclare],
            Some(Redeclaration::NewQueue) => &[Runbook::QueueDeclare, Runbook::QueueMove],
            Some(Redeclaration::NewExchange) | None => &[],
        },
        _ => &[],
    }
}
