//! Owns what a plan says about a queue or virtual host that is not there: the real name that was
//! probably meant. The lists for that are fetched only after a name was not found.

use crate::prelude::*;
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::text::words::nearest;
use rmqtop_model::{NoQueue, PolicyPattern, Resource};

pub(crate) fn follow_ups(asked: Asked<'_>) -> Vec<Fact> {
    let Asked { action, model, now } = asked;
    let subjects = (action.requirements().looks_into)(action);
    let is_absent = |it: &Subject| {
        matches!(it, Subject::Queue { vhost, name }
            if matches!(model.queue_at(vhost, name, now), Err(NoQueue::Absent)))
    };
    let queues = subjects.iter().any(is_absent);
    let queues = queues.then_some(Fact::Source(SourceKind::Queues));
    let is_seen = |vhost: &VhostName| {
        let mut rows = model.queues.last().into_iter().flat_map(|it| &it.rows);
        let is_found = |it: &Subject| model.queue.of(it).is_some_and(|it| it.last().is_some());
        subjects.iter().any(is_found) || rows.any(|it| it.vhost == *vhost)
    };
    let vhosts = action.vhost().filter(|it| !is_seen(it));
    let vhosts = vhosts.map(|_| Fact::Details(Subject::Resources(Resource::Vhosts)));
    queues.into_iter().chain(vhosts).collect()
}

/// A no if the broker has listed its virtual hosts, and that of the action is not among them.
pub(crate) fn absent_vhost(Asked { action, model, .. }: Asked<'_>) -> Option<Judgement> {
    let vhost = action.vhost()?;
    let page = model.resources.of(&Subject::Resources(Resource::Vhosts))?;
    page.last()
        .filter(|it| it.skipped_rows == 0 && it.total <= Some(it.rows.len() as u64))?;
    let listed = model.listed_words(Resource::Vhosts, ["vhost"])?;
    let names: Vec<&str> = listed.into_iter().flatten().collect();
    if names.contains(&vhost.0.raw()) {
        return None;
    }
    let reason = match model.user.last().filter(|_| !model.sees_members()) {
        Some(user) => format!("the user {} has no vhost {vhost}", user.name),
        None => format!("there is no vhost {vhost}"),
    };
    let meant = match names.as_slice() {
        [only] => Some(*only),
        _ => nearest(vhost.0.raw(), names.iter().copied()),
    };
    let instead = match meant {
        Some(name) => format!("did you mean the vhost {}?", word(name)),
        None if names.is_empty() => "ask an administrator for permissions in it".to_owned(),
        None => format!("name one of {}", some(names.into_iter().map(word))),
    };
    Some(no(reason).instead(instead))
}

/// What to type instead of a queue that `vhost` does not have.
pub(crate) fn queue_advice(model: &Model, vhost: &VhostName, queue: &QueueName) -> String {
    let rows = || model.queues.last().into_iter().flat_map(|it| &it.rows);
    let homes = rows().filter(|it| it.name == *queue && it.vhost != *vhost);
    let homes: Vec<String> = homes
        .map(|it| format!("--vhost {}", word(it.vhost.0.raw())))
        .collect();
    if !homes.is_empty() {
        return format!("another vhost has it: {}", some(homes));
    }
    let typed = queue.0.raw();
    let own = || {
        rows()
            .filter(|it| it.vhost == *vhost)
            .map(|it| it.name.0.raw())
    };
    if typed.contains(['*', '^', '$', '[', '|']) {
        let pattern = PolicyPattern::new(typed);
        let matched = own().filter(|it| pattern.matches(it) == Some(true));
        let matched: Vec<String> = matched.map(word).collect();
        if !matched.is_empty() {
            return format!(
                "name each queue, not a pattern: {}; a purge and a delete take --pattern",
                some(matched)
            );
        }
    }
    if let Some(name) = nearest(typed, own()) {
        return format!("did you mean {}?", word(name));
    }
    let elsewhere = nearest(typed, rows().map(|it| it.name.0.raw()));
    match rows().find(|it| Some(it.name.0.raw()) == elsewhere) {
        Some(it) => format!(
            "did you mean {} --vhost {}?",
            word(it.name.0.raw()),
            word(it.vhost.0.raw())
        ),
        None => format!("use a name that {} shows", model.aim.quoted(Rmqtop::Queues)),
    }
}

/// A name as it is typed in a shell.
fn word(name: &str) -> String {
    quoted(Shown::new(name).as_str())
}
