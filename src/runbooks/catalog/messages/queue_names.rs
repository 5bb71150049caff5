//! The arguments that name queues, and how a form asks for them.

use crate::arguments::{Answers, one_at_a_time};
use crate::prelude::*;
use rmqtop_model::definitions::policy::given_name;

/// The queues that an action names.
pub(crate) fn looked_up(action: &Action) -> Vec<Subject> {
    let mut queues = action.source_queues().to_vec();
    if let Action::QueueImport { to, .. } = action {
        queues.extend(to.clone());
    } else if let Action::QueueMove { to, .. } = action
        && to.is_beside_source()
    {
        queues.extend(to.queue.clone());
    }
    let each = queues
        .iter()
        .filter_map(|name| Some(Subject::queue(action.vhost()?, name)));
    each.collect()
}

/// The queues that are acted on: those that are marked.
pub(crate) const QUEUES: Arg = Arg {
    key: "queues",
    place: Place::Several,
    help: "their names as `rabbitmqctl list_queues` shows them",
    ask: Some(marked),
    ..QUEUE
};

/// The same, for an action that cannot spare any of their messages.
pub(super) const WHOLE_QUEUES: Arg = Arg {
    place: Place::Words,
    ask: Some(|asking| {
        if asking.looked.is_some() && !asking.marks.is_empty() {
            Prompt::Unanswerable("it acts on whole queues, not on marked messages".to_owned())
        } else {
            marked(asking)
        }
    }),
    ..QUEUES
};

fn marked(asking: &Asking<'_>) -> Prompt {
    match asking.queues.as_slice() {
        [] | [_] => selected_first(asking),
        marked => Prompt::Marks(marked.iter().copied().map(choice).collect(), Marked::Each),
    }
}

/// The queue that is acted on.
pub(crate) const QUEUE: Arg = Arg {
    key: "queue",
    place: Place::Word,
    takes: Takes::Text(|text| fault(given_name(text, "a queue"))),
    value: "QUEUE",
    help: "its name as `rabbitmqctl list_queues` shows it",
    ask: Some(selected_first),
    ..OPTION
};

/// The maximum number of queues in one run; each gets its own step.
pub(super) const MOST: usize = 50;
/// Queues that a form lists; others are selected in their pane, or named on the command line.
const LISTED: usize = 200;

/// The vhost and the names of the queues that are acted on.
pub(crate) fn named(given: &Answers) -> Result<(VhostName, Vec<QueueName>), Fault> {
    let names = given.all("queues");
    if names.len() > MOST {
        let words = format!(
            "{} queues are too many for one run: at most {MOST}",
            names.len()
        );
        return Err(Fault::new("queues", &words));
    }
    let vhost = given.text("vhost");
    if given.all("vhost").iter().any(|other| other != vhost) {
        let words = "these queues are in several vhosts: choose queues from one vhost";
        return Err(Fault::new("queues", words));
    }
    let mut queues: Vec<QueueName> = names.iter().map(|name| QueueName::new(name)).collect();
    queues.order();
    queues.dedup();
    Ok((VhostName(given.shown("vhost")), queues))
}

fn choice(row: &QueueRow) -> Choice {
    let messages = row.figures().messages;
    let messages = messages.map_or_else(String::new, |all| format!(", {}", count(all, "message")));
    Choice::new(row.name.0.raw(), row.name.0.as_str())
        .noted(&format!("vhost {}{messages}", row.vhost))
        .with("vhost", row.vhost.0.raw())
}

/// The queue that is selected, or else the first ones.
fn selected_first(asking: &Asking<'_>) -> Prompt {
    match asking.queues.as_slice() {
        [] => {}
        [row] => return Prompt::pick(vec![choice(row)]),
        marked => return Prompt::Unanswerable(one_at_a_time("queue", marked.len())),
    }
    if let Some(looked) = asking.looked {
        return Prompt::Unanswerable(format!("{} is no longer listed", looked.queue));
    }
    let page = asking.model.queues.last();
    let rows = page.iter().flat_map(|page| &page.rows);
    let rows = rows.filter(|row| asking.scope.is_none_or(|scope| row.vhost == *scope));
    let choices: Vec<Choice> = rows.take(LISTED).map(choice).collect();
    if choices.is_empty() {
        let none = match asking.model.all_queues(asking.now) {
            Ok(_) => "there is no queue".to_owned(),
            Err(gap) => format!("no queue is known: {gap}"),
        };
        return Prompt::Unanswerable(none);
    }
    Prompt::pick(choices)
}
