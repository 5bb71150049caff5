//! The cause and the step for an entry that `logs::known_errors` knows. F3 reports an entry whether or not it does.

use crate::causes::cause::{Cause, Proof};
use rmqtop_model::logs::known_errors;
use rmqtop_model::{KnownError, NamedRunbook};
use rmqtop_runbooks::{Advice, Runbook};

/// For an entry that is a sign of an outage.
pub(crate) fn for_entry(words: &str) -> Option<Cause> {
    known_errors::suspect(words).map(cause)
}

/// For any entry that is known.
pub(super) fn meaning(words: &str) -> Option<Cause> {
    known_errors::recognise(words)
        .map(cause)
        .or_else(|| for_entry(words))
}

fn cause(known: &KnownError) -> Cause {
    let runbook = known.runbook.map(|runbook| match runbook {
        NamedRunbook::QueueDelete => Runbook::QueueDelete.named(),
        NamedRunbook::ReplicaRepair => Runbook::ReplicaRepair.named(),
        NamedRunbook::UserSet => Runbook::UserSet.named(),
    });
    let cause = match known.wrong_if {
        Some(wrong_if) => Cause::suspected("by its log", known.meaning, wrong_if),
        None => Cause::proved(Proof::Log, known.meaning),
    };
    cause.then(Advice::naming(known.remedy.to_owned(), runbook))
}
