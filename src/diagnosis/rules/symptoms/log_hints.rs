//! The cause and the step for an entry that the catalogue of error texts knows. F3 reports an entry whether or not it does.

use crate::causes::cause::Cause;
use crate::causes::cause::WithStep;
use crate::facts::ClientFact;

use rmqtop_model::{LogScope, LogText, NamedRunbook};
use rmqtop_runbooks::{Advice, Runbook};

/// For an entry that is a sign of an outage.
pub(crate) fn for_entry(words: &str) -> Option<Cause> {
    LogText::of_entry(words, LogScope::Series).map(cause)
}

/// For any entry that is known.
pub(super) fn meaning(words: &str) -> Option<Cause> {
    LogText::of_entry(words, LogScope::Entry)
        .map(cause)
        .or_else(|| for_entry(words))
}

fn cause(known: LogText) -> Cause {
    let runbook = known.runbook().map(|runbook| match runbook {
        NamedRunbook::QueueDelete => Runbook::QueueDelete.named(),
        NamedRunbook::ReplicaRepair => Runbook::ReplicaRepair.named(),
        NamedRunbook::UserSet => Runbook::UserSet.named(),
    });
    let cause = ClientFact::KnownEntry { text: known };
    cause.then(Advice::naming(known.remedy().to_owned(), runbook))
}
