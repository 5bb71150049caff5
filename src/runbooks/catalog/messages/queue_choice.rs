//! The queues and messages that a purge or a delete is about: queues by name or by `--pattern`, and the steps
//! that take only some messages, or save them first.

use super::export_file::{SAVE, export_file};
use super::message_choice::{MATCH, selection};
use super::move_steps::{Batch, MoveRequest};
use super::queue_names::{MOST, named};
use crate::action::{Removal, Selection};
use crate::arguments::Answers;
use crate::arguments::consent::Consent;
use crate::prelude::*;
use rmqtop_commands::{ExportFile, Outlet};
use rmqtop_forecast::Topology;
use rmqtop_model::PolicyPattern;
use rmqtop_model::queues::migration::is_auxiliary;

pub(super) const PATTERN: Arg = Arg {
    key: "pattern",
    takes: Takes::Pattern,
    value: "RE",
    help: "instead of names, the queues of the vhost that match this regular expression",
    // The console filters and marks.
    ask: Some(|_| Prompt::Settled),
    ..OPTION
};

/// The most queues that a pattern may choose.
const MOST_MATCHED: usize = 1000;

/// The vhost, the queues that were named, and what is taken of them.
pub(super) fn named_or_matched(
    given: &Answers,
) -> Result<(VhostName, Vec<QueueName>, Removal), Fault> {
    let (vhost, queues) = named(given)?;
    let mut removal = Removal {
        filter: given.optional(MATCH.key),
        pattern: given.optional(PATTERN.key),
        save: given.optional(SAVE.key),
        ..Removal::default()
    };
    if queues.is_empty() == removal.pattern.is_none() {
        return Err(Fault::new(
            "queues",
            "name the queues, or give --pattern instead",
        ));
    }
    if given.has("limit") || given.has("only") {
        let Selection { limit, only } = selection(given)?;
        if !only.is_empty() && removal.pattern.is_some() {
            return Err(Fault::new("only", "--only takes messages of one queue"));
        }
        removal.limit = (limit > 0).then_some(limit);
        removal.only = only;
    }
    Ok((vhost, queues, removal))
}

/// Whether messages are taken one by one.
pub(super) fn needs_amqp(action: &Action) -> bool {
    action.removal().is_some_and(|removal| {
        removal.filter.is_some()
            || removal.save.is_some()
            || removal.limit.is_some()
            || !removal.only.is_empty()
    })
}

/// The queues that match, and those of them that nobody else may change or that a migration needs. A move passes over
/// those without messages, and spares streams.
pub(super) fn matched(
    Asked { action, model, now }: Asked<'_>,
    (vhost, pattern): (&VhostName, &str),
) -> Result<[Vec<QueueName>; 2], String> {
    let is_move = matches!(action, Action::QueueMove { .. });
    let (page, gap) = model.listed_queues(now)?;
    // The broker shows a user all queues of a virtual host, or none.
    let is_whole = page.total == Some(page.rows.len() as u64);
    let is_visible = page.rows.iter().any(|row| row.vhost == *vhost);
    if let Some(gap) = gap.filter(|_| !is_whole || (!is_visible && model.sees_members())) {
        return Err(gap);
    }
    let (pattern, mut chosen, mut spared) = (PolicyPattern::new(pattern), Vec::new(), Vec::new());
    for row in page.rows.iter().filter(|it| it.vhost == *vhost) {
        let name = row.name.clone();
        match pattern.matches(name.0.raw()) {
            None => {
                return Err(format!(
                    "whether the pattern matches {name} cannot be worked out"
                ));
            }
            Some(true) if is_move && row.figures().messages == Some(0) => {}
            Some(true) if is_move && row.queue_type == Some(QueueType::Stream) => spared.push(name),
            Some(true) if row.exclusive == Some(true) || is_auxiliary(&name) => spared.push(name),
            Some(true) => chosen.push(name),
            Some(false) => {}
        }
    }
    chosen.order();
    Ok([chosen, spared])
}

pub(super) fn follow_ups(asked: Asked<'_>) -> Vec<Fact> {
    let action = asked.action;
    let Some(removal) = action.removal() else {
        return Vec::new();
    };
    let mut facts = Vec::from_iter(removal.save.clone().map(Fact::NewFile));
    if needs_amqp(action) {
        facts.extend([SourceKind::OperatorPolicies, SourceKind::Settings].map(Fact::Source));
    }
    facts.extend(of_pattern(asked));
    facts
}

/// The list of queues, and then each one that the pattern chooses.
pub(super) fn of_pattern(asked: Asked<'_>) -> Vec<Fact> {
    let mut facts = Vec::new();
    if let Some((vhost, pattern)) = asked.action.vhost().zip(asked.action.queue_pattern()) {
        facts.push(Fact::Source(SourceKind::Queues));
        let [chosen, _] = matched(asked, (vhost, pattern)).unwrap_or_default();
        let few = chosen.iter().filter(|_| chosen.len() <= MOST);
        facts.extend(few.map(|it| Fact::Details(Subject::queue(vhost, it))));
    }
    facts
}

/// The queues of the action, and a line about those that its pattern spares.
pub(super) fn queues(
    target: Target<'_>,
    vhost: &VhostName,
) -> Result<(Vec<QueueName>, Option<Effect>), Refusal> {
    let mut checks = Checks::new(target.action);
    let Some(pattern) = target.action.queue_pattern() else {
        return Ok((target.action.source_queues().to_vec(), None));
    };
    let found = matched(target.into(), (vhost, pattern));
    let [chosen, spared] =
        found.map_err(|why| checks.refused(format!("the queues are not known: {why}")))?;
    let is_move = matches!(target.action, Action::QueueMove { .. });
    let most = if is_move || needs_amqp(target.action) {
        MOST
    } else {
        MOST_MATCHED
    };
    if chosen.is_empty() {
        let reason = format!(
            "no queue of vhost {vhost} that {} matches {}",
            if is_move {
                "has messages to move"
            } else {
                "can be changed"
            },
            Shown::new(pattern)
        );
        return checks.refuse(
            reason,
            format!(
                "{} shows their names",
                target.model.aim.quoted(Rmqtop::Queues)
            ),
        );
    } else if chosen.len() > most {
        let reason = format!(
            "{} queues match, which are too many for one run: at most {most}",
            chosen.len()
        );
        return checks.refuse(reason, "narrow the pattern");
    }
    let spared = (!spared.is_empty()).then(|| {
        let streams = if is_move { "streams, " } else { "" };
        Effect::change(format!(
            "left out, because they are {streams}exclusive or belong to a migration"
        ))
        .naming(spared)
    });
    Ok((chosen, spared))
}

/// The messages that the options choose, and the file that gets them.
pub(super) fn batch<'a>(
    target: Target<'a>,
    topology: &'a Topology,
    (vhost, queues): (&VhostName, &[QueueName]),
    consent: Consent,
) -> Result<(Checks<'a>, Batch<'a>, Option<ExportFile>), Refusal> {
    let removal = target.action.removal().cloned().unwrap_or_default();
    let file = removal
        .save
        .as_ref()
        .map(|_| export_file(target, &mut Checks::new(target.action)));
    let file = file.transpose()?;
    let which = Selection {
        limit: removal.limit.unwrap_or(0),
        only: removal.only.clone(),
    };
    let request = MoveRequest {
        vhost,
        queues,
        which: &which,
        filter: target.action.filter(),
        outlet: file.clone().map_or(Outlet::Nowhere, Outlet::File),
    };
    let (checks, batch) = Batch::of(target, topology, request, consent)?;
    Ok((checks, batch, file))
}
