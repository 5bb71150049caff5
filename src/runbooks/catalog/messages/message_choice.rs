//! The options that choose messages of a queue: the first few, single ones, or those that match a filter.

use super::queue_names::QUEUES;
use crate::action::Selection;
use crate::arguments::hint::Hint;
use crate::arguments::{Answers, number};
use crate::prelude::*;
use jiff::Timestamp;
use rmqtop_model::{Message, MessageDigest, MessageFilter};

/// Among the messages of a look, a form offers their groups of dead letters.
pub(crate) const MATCH: Arg = Arg {
    key: "match",
    takes: Takes::Text(|text| fault(MessageFilter::parse(text, Timestamp::UNIX_EPOCH))),
    value: "FILTER",
    label: "matching",
    help: "only messages that match, from the whole queue: TEXT, or FIELD:TEXT for body, body.PATH, key, \
        header.NAME, age and so on; ! negates, = is exact, < and > compare, ~ takes a regular expression",
    ask: Some(|asking| {
        let Some(looked) = asking.looked else {
            return Prompt::Text(String::new());
        };
        let groups = looked.dead_letters();
        if groups.len() < 2 || !asking.marks.is_empty() {
            return Prompt::Settled;
        }
        let groups = groups
            .iter()
            .map(|it| Choice::new(&it.filter(), &it.to_string()));
        Prompt::pick(
            std::iter::once(Choice::new("", "any"))
                .chain(groups)
                .collect(),
        )
    }),
    hints: |typing| {
        let filter = MessageFilter::parse(typing.answers.text("match"), typing.now.wall).ok();
        Vec::from_iter(filter.map(|it| Hint::Effect(format!("messages {it}"))))
    },
    ..OPTION
};

/// The maximum number of messages to move.
pub(crate) const LIMIT: Arg = Arg {
    key: "limit",
    takes: Takes::Number(0, i64::MAX),
    value: "N",
    label: "at most",
    help: "how many, from the head of each queue; 0 for all that are ready now",
    default: Some(ALL),
    ask: Some(|asking| match asking.looked {
        Some(_) => Prompt::Settled,
        None => Prompt::Text(ALL.to_owned()),
    }),
    hints: |typing| {
        let all = Hint::Effect("0 means all that are ready now".to_owned());
        Vec::from_iter((typing.answers.text("limit") == ALL).then_some(all))
    },
    ..OPTION
};

/// The limit that takes every ready message.
const ALL: &str = "0";

/// Single messages. Their position says nothing: consumers take from the head, and a look may reorder.
pub(crate) const ONLY: Arg = Arg {
    key: "only",
    place: Place::Options,
    takes: Takes::Text(|text| fault(MessageDigest::try_from(text.to_owned()))),
    value: "DIGEST",
    label: "messages",
    help: "only these messages, by the digests that queue-look shows",
    ask: Some(marked_or_looked_at),
    ..OPTION
};

fn marked_or_looked_at(asking: &Asking<'_>) -> Prompt {
    let Some(looked) = asking.looked else {
        return Prompt::Settled;
    };
    // A copy has another address, and so another digest.
    if let Some(copies) = looked.copies() {
        return Prompt::Unanswerable(format!("{copies}; look again"));
    }
    let is_chosen = |it: &&Message| {
        asking.marks.is_empty() || asking.marks.contains(&Subject::Message(it.number))
    };
    let choice = |it: &Message| {
        Choice::new(&it.digest.to_string(), &format!("message {}", it.number))
            .noted(&it.body.start())
    };
    Prompt::Marks(
        looked
            .messages
            .iter()
            .filter(is_chosen)
            .map(choice)
            .collect(),
        Marked::Each,
    )
}

/// The answers for `LIMIT` and `ONLY`.
pub(crate) fn selection(given: &Answers) -> Result<Selection, Fault> {
    let limit = if given.has(LIMIT.key) {
        given.read(LIMIT.key, number)?.unsigned_abs()
    } else {
        0
    };
    let fault = |words: &str| Fault::new(ONLY.key, words);
    if given.has(ONLY.key) && (limit > 0 || given.all(QUEUES.key).len() > 1) {
        return Err(fault("--only takes messages of one queue, and no --limit"));
    }
    let only = given
        .all(ONLY.key)
        .iter()
        .cloned()
        .map(MessageDigest::try_from);
    let only = only
        .collect::<Result<_, _>>()
        .map_err(|words| fault(&words))?;
    Ok(Selection { limit, only })
}
