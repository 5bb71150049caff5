//! The sentence of each kind of change.

use super::change::{
    ChangeKind, ConsumerGroup, EffectivePolicy, LimitName, QueueConsumers, holder_names, placed,
};
use crate::text::format::bytes;
use crate::text::words::{and, count, some};
use crate::{Front, Shown, SourceId, VipVerdict};
use serde_json::Value;
use std::collections::{BTreeMap, VecDeque};
use std::fmt;

/// How many lines of a file are quoted.
const QUOTED_LINES: usize = 3;

impl fmt::Display for ChangeKind {
    #[expect(clippy::too_many_lines, reason = "a table, with one arm for each kind")]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::VipMoved {
                address, from, to, ..
            } => write!(
                f,
                "VIP {address} moved from {} to {}",
                holder_names(from),
                holder_names(to)
            ),
            Self::Vip { address, to, .. } => {
                let holders = holder_names(&to.holders);
                if to.verdict != VipVerdict::Unknown {
                    let verdict = to.verdict.to_string().replace('_', " ");
                    write!(f, "VIP {address}: {verdict}, held by {holders}")
                } else if to.holders.is_empty() {
                    write!(f, "VIP {address}: its holder is not known")
                } else {
                    write!(f, "VIP {address}: held by {holders}, standby not known")
                }
            }
            Self::VipRegained { address, host } => {
                write!(f, "{host} lost the VIP {address}, and took it back")
            }
            Self::Node { node, to, .. } => write!(f, "{node}: {}", to.words()),
            Self::NodeStarted { node, .. } => write!(f, "{node} started"),
            Self::Maintenance { node, to: true } => write!(f, "{node} was drained"),
            Self::Maintenance { node, to: false } => write!(f, "{node} left maintenance mode"),
            Self::Contact { node, to: true } => write!(f, "{node} regained contact with its peers"),
            Self::Contact { node, to: false } => write!(f, "{node} lost contact with its peers"),
            Self::Server {
                balancer,
                server,
                to,
                ..
            } => write!(f, "{server} on {balancer}: {to}"),
            Self::Program { host, program, to } => {
                let verb = if *to { "started" } else { "stopped" };
                write!(f, "{} on {host} {verb}", program_name(*program))
            }
            Self::Reloaded {
                host,
                program: Front::Haproxy,
            } => write!(f, "HAProxy on {host} was reloaded or restarted"),
            Self::Reloaded {
                host,
                program: Front::Keepalived,
            } => write!(f, "keepalived on {host} was reloaded"),
            Self::Check { host, name, to } => {
                let verb = if *to { "passed again" } else { "failed" };
                write!(f, "keepalived's check {name} on {host} {verb}")
            }
            Self::File {
                host,
                path,
                from,
                to,
                ..
            } => {
                let name = path.as_str().rsplit('/').next().unwrap_or_default();
                write!(f, "{name} on {host}: {}", changed_lines(from, to))
            }
            Self::Source { source, error } => f.write_str(&readability(source, error.as_ref())),
            Self::Leaders { from, to, queues } => write!(
                f,
                "{} moved from {from} to {to}",
                count(*queues, "queue leader")
            ),
            Self::Policy {
                kind,
                vhost,
                name,
                from,
                to,
                ..
            } => {
                write!(f, "{kind} {name} in vhost {vhost} was ")?;
                match (from, to) {
                    (_, None) => f.write_str("cleared"),
                    (None, Some(to)) => write!(f, "set: {to}"),
                    (Some(from), Some(to)) if from == to => {
                        f.write_str("given another pattern, priority or scope")
                    }
                    (Some(from), Some(to)) => {
                        write!(f, "changed: {}", changed_keys(from, to).join("; "))
                    }
                }
            }
            Self::QueuePolicy {
                vhost,
                queues,
                from,
                to,
            } => write!(
                f,
                "policy of {}: {}",
                placed(some(queues), vhost),
                changed_policy(from, to)
            ),
            Self::Consumers {
                vhost,
                queue,
                from,
                to,
            } => write!(f, "consumers of {}: {from} → {to}", placed(queue, vhost)),
            Self::Emptied { vhost, queue, from } => write!(
                f,
                "queue emptied: {} (it held {})",
                placed(queue, vhost),
                count(*from, "message")
            ),
            Self::Logged(logged) => logged.fmt(f),
            Self::Connections { from, to } => write!(f, "{to} client connections, was {from}"),
            Self::Application {
                name,
                user,
                from,
                to,
            } => {
                let user = user
                    .as_ref()
                    .map_or_default(|user| format!(" (user {user})"));
                if *to == 0 {
                    write!(
                        f,
                        "{name}{user} left; it had {}",
                        count(*from, "connection")
                    )
                } else {
                    write!(
                        f,
                        "{name}{user} appeared, with {}",
                        count(*to, "connection")
                    )
                }
            }
            Self::Limit {
                subject,
                name,
                from,
                to,
            } => write!(
                f,
                "{name} of {subject}: {} → {}",
                limit(*name, *from),
                limit(*name, *to)
            ),
            Self::Object {
                kind,
                name,
                from,
                to,
                ..
            } => match (from.as_deref(), to.as_deref()) {
                (Some(from), Some(to)) => write!(f, "{kind} changed: {name}: {from} → {to}"),
                (None, value) => write!(f, "{kind} added: {name}{}", in_brackets(value)),
                (value, None) => write!(f, "{kind} removed: {name}{}", in_brackets(value)),
            },
        }
    }
}

impl fmt::Display for QueueConsumers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.count == 0 {
            f.write_str("none")
        } else if self.clients.is_empty() {
            self.count.fmt(f)
        } else {
            f.write_str(&some(&self.clients))
        }
    }
}

impl fmt::Display for ConsumerGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.count > 1 {
            write!(f, "{} x{}", self.application.pattern(), self.count)?;
        } else {
            self.application.fmt(f)?;
        }
        match &self.user {
            Some(user) if user != self.application.text() => write!(f, " (user {user})"),
            _ => Ok(()),
        }
    }
}

const fn program_name(program: Front) -> &'static str {
    match program {
        Front::Haproxy => "HAProxy",
        Front::Keepalived => "keepalived",
    }
}

fn in_brackets(value: Option<&str>) -> String {
    match value {
        None | Some("") => String::new(),
        Some(value) => format!(" ({value})"),
    }
}

fn limit(name: LimitName, value: Option<u64>) -> String {
    match (name, value) {
        (_, None) => "none".to_owned(),
        (LimitName::Memory | LimitName::Disk, Some(size)) => bytes(size),
        (LimitName::Connections | LimitName::Maxconn, Some(most)) => most.to_string(),
    }
}

fn readability(source: &SourceId, error: Option<&Shown>) -> String {
    match error.map(Shown::as_str) {
        // Another host may have answered.
        None if source.kind.is_of_cluster() => format!("can read {} again", source.kind.words()),
        None => format!("can read {source} again"),
        Some(error) => {
            // Some failures begin with their source.
            let own = error.strip_prefix(&format!("{source}: "));
            format!("cannot read {source}: {}", own.unwrap_or(error))
        }
    }
}

fn changed_lines(from: &[Shown], to: &[Shown]) -> String {
    let quoted = |lines: &[Shown]| {
        let mut parts: Vec<String> = lines
            .iter()
            .take(QUOTED_LINES)
            .map(|line| format!("`{line}`"))
            .collect();
        if lines.len() > QUOTED_LINES {
            parts.push(format!("{} more", lines.len() - QUOTED_LINES));
        }
        and(parts)
    };
    match (from, to) {
        ([], []) => "a password or a comment changed".to_owned(),
        ([], _) => format!("added {}", quoted(to)),
        (_, []) => format!("removed {}", quoted(from)),
        _ => changed_words(from, to)
            .unwrap_or_else(|| format!("removed {}; added {}", quoted(from), quoted(to))),
    }
}

/// Only the words that differ, if each line has merely been edited. The same edit of several lines is told once.
fn changed_words(from: &[Shown], to: &[Shown]) -> Option<String> {
    if from.len() != to.len() {
        return None;
    }
    let mut edits: Vec<(String, Vec<String>)> = Vec::new();
    for (old, new) in from.iter().zip(to) {
        let (edit, line) = edit_of_line(old.as_str(), new.as_str())?;
        match edits.iter_mut().find(|(known, _)| *known == edit) {
            Some((_, lines)) => lines.push(line),
            None => edits.push((edit, vec![line])),
        }
    }
    let told = edits
        .iter()
        .take(QUOTED_LINES)
        .map(|(edit, lines)| format!("{edit} {}", some(lines)));
    let more = (edits.len() > QUOTED_LINES).then(|| format!("{} more", edits.len() - QUOTED_LINES));
    Some(told.chain(more).collect::<Vec<_>>().join("; "))
}

/// The edit, and the first words of its line; `None` if these are different settings.
fn edit_of_line(old: &str, new: &str) -> Option<(String, String)> {
    let mut old: VecDeque<&str> = old.split_whitespace().collect();
    let mut new: VecDeque<&str> = new.split_whitespace().collect();
    let mut beginning = Vec::new();
    while !old.is_empty() && old.front() == new.front() {
        new.pop_front();
        beginning.extend(old.pop_front());
    }
    while !old.is_empty() && old.back() == new.back() {
        old.pop_back();
        new.pop_back();
    }
    // A number says nothing without its keyword.
    let is_number = |words: &VecDeque<&str>| {
        words
            .front()
            .is_some_and(|word| word.starts_with(|letter: char| letter.is_ascii_digit()))
    };
    if beginning.len() > 2
        && is_number(&old)
        && is_number(&new)
        && let Some(keyword) = beginning.pop()
    {
        old.push_front(keyword);
        new.push_front(keyword);
    }
    if beginning.is_empty() {
        return None;
    }
    beginning.truncate(2);
    let [old, new] = [old, new].map(|words| Vec::from(words).join(" "));
    let edit = match (old.is_empty(), new.is_empty()) {
        (true, _) => format!("`{new}` added to"),
        (_, true) => format!("`{old}` removed from"),
        _ => format!("`{old}` → `{new}` in"),
    };
    Some((
        edit,
        format!("`{}`", beginning.join(" ").trim_end_matches(" =")),
    ))
}

/// `key old → new` for each key in which two definitions differ; what was lost comes first.
fn changed_keys(from: &Shown, to: &Shown) -> Vec<String> {
    let [from, to] = [from, to].map(|json| {
        serde_json::from_str::<BTreeMap<String, Value>>(json.raw()).unwrap_or_default()
    });
    let shown = |value: Option<&Value>| match value {
        None => Shown::new("none"),
        Some(Value::String(text)) if !text.is_empty() => Shown::new(text),
        Some(other) => Shown::new(&other.to_string()),
    };
    let mut lines = Vec::new();
    for key in from
        .keys()
        .chain(to.keys().filter(|key| !from.contains_key(*key)))
    {
        if from.get(key) != to.get(key) {
            lines.push(format!(
                "{} {} → {}",
                Shown::new(key),
                shown(from.get(key)),
                shown(to.get(key))
            ));
        }
    }
    lines
}

fn changed_policy(from: &EffectivePolicy, to: &EffectivePolicy) -> String {
    let names = [
        ("", &from.policy, &to.policy),
        (
            "operator policy ",
            &from.operator_policy,
            &to.operator_policy,
        ),
    ];
    let mut parts = Vec::new();
    for (label, old, new) in names {
        if old != new {
            let [old, new] = [old, new].map(|name| name.as_ref().map_or("none", Shown::as_str));
            parts.push(format!("{label}{old} → {new}"));
        }
    }
    parts.extend(changed_keys(&from.definition, &to.definition));
    parts.join("; ")
}

#[cfg(test)]
mod tests {
    use super::changed_lines;
    use crate::Shown;
    use rstest::rstest;

    #[rstest]
    #[case(
        "server a h:5672 check",
        "server a h:15672 check",
        "`h:5672` → `h:15672` in `server a`"
    )]
    #[case(
        "server a h:1 check\nserver b i:1 check",
        "server a h:1 check send-proxy\nserver b i:1 check send-proxy",
        "`send-proxy` added to `server a`, `server b`"
    )]
    #[case(
        "server a h:1 maxconn 500 check",
        "server a h:1 maxconn 5 check",
        "`maxconn 500` → `maxconn 5` in `server a`"
    )]
    #[case("heartbeat = 60", "heartbeat = 0", "`60` → `0` in `heartbeat`")]
    #[case("nopreempt", "priority 9", "removed `nopreempt`; added `priority 9`")]
    fn only_the_words_that_differ_are_quoted(
        #[case] from: &str,
        #[case] to: &str,
        #[case] told: &str,
    ) {
        let [from, to] = [from, to].map(|text| text.lines().map(Shown::new).collect::<Vec<_>>());
        assert_eq!(changed_lines(&from, &to), told);
    }
}
