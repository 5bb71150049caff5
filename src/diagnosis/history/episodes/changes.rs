//! The episodes of what people did: changes of users, policies and virtual hosts, and rmqtop's own runs.

use super::{Episode, Ledger, services};
use crate::causes::linker::Occurrence;
use crate::history::causes;
use crate::history::chronicle::Context;
use percent_encoding::percent_decode_str;
use rmqtop_model::IncidentKind;
use rmqtop_model::PastRun;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::logs::client_errors::between;
use rmqtop_model::logs::reader::entries::cut;
use rmqtop_model::{Intent, LogEvent};
use rmqtop_model::{Ordered, Program, Shown};
use rmqtop_model::{Record, Writer};

pub(crate) fn of_run(run: &PastRun) -> Episode {
    let title = Shown::new(&run.title).to_string();
    Episode {
        end: Some(run.end),
        names: run.targets.clone(),
        cause: Some(format!("run by {}", Shown::new(&run.author))),
        ..Episode::new(IncidentKind::Run, run.start, title)
    }
}

pub(crate) fn follow(
    context: &Context<'_>,
    ledger: &mut Ledger,
    record: &Record,
    event: LogEvent<'_>,
) {
    let command = LogEvent::Command(Some(Program::Broker), Intent::Configure);
    // A booting broker creates its default user, and imports its definitions.
    let is_booting = ledger
        .outage(&record.host, Program::Broker)
        .is_some_and(|open| {
            open.evidence.last().and_then(LogEvent::recognise)
                == Some(LogEvent::Starting(Program::Broker))
        });
    let episode = if event == command {
        let has_entry = context
            .around(record.at, 0, 10)
            .iter()
            .any(|(later, event)| later.host == record.host && event.is_change());
        (!has_entry).then(|| {
            Episode::from_record(
                IncidentKind::Change,
                record,
                format!("{} on {}", record.text, record.host),
            )
        })
    } else if !event.is_change() || is_booting {
        None
    } else if record.writer == Writer::Api {
        request(record)
    } else {
        Some(services::credit(
            context,
            record,
            command,
            logged_change(record),
        ))
    };
    if let Some(episode) = episode {
        note_change(ledger, record, episode);
    }
}

/// A user's password and its tags are set together, and logged apart.
fn is_one_request(first: &Episode, second: &Episode) -> bool {
    let is_same_log = matches!((first.evidence.as_slice(), second.evidence.first()), ([one], Some(other)) if (one.writer, &one.host) == (other.writer, &other.host));
    first.kind == IncidentKind::Change
        && is_same_log
        && first.title != second.title
        && !first.names.is_empty()
        && first.names == second.names
        && seconds(first.start, second.start) == 0
}

fn note_change(ledger: &mut Ledger, record: &Record, episode: Episode) {
    // The broker's entry says what changed, and the access log who did it.
    let is_same = |known: &&mut Episode| {
        let is_other_log = known
            .evidence
            .iter()
            .all(|entry| entry.writer != record.writer)
            && !known.names.is_empty()
            && known.names.iter().all(|name| episode.names.contains(name));
        known.kind == IncidentKind::Change
            && seconds(known.start, record.at) <= 1
            && (known.title == episode.title || is_other_log)
    };
    if let Some(known) = ledger
        .closed
        .last_mut()
        .filter(|known| is_one_request(known, &episode))
    {
        known.title = format!("{}, and {}", known.title, episode.title);
        return known.quote(record);
    }
    match ledger.closed.iter_mut().rev().take(20).find(is_same) {
        Some(known) => {
            known.cause = known.cause.take().or(episode.cause);
            if record.writer == Writer::Broker {
                known.title = episode.title;
            }
            known.quote(record);
        }
        None => ledger.note(Episode {
            host: None,
            ..episode
        }),
    }
}

fn logged_change(record: &Record) -> Episode {
    let text = record
        .text
        .as_str()
        .trim_start_matches("Successfully ")
        .trim_start_matches("DB: ");
    let text = text
        .split(" (description")
        .next()
        .unwrap_or(text)
        .replacen("Adding vhost", "added vhost", 1)
        .replacen("Deleting vhost", "deleted vhost", 1);
    let mut title = cut(&text, 160);
    if let Some(first) = title.get_mut(..1) {
        first.make_ascii_lowercase();
    }
    Episode {
        names: text
            .split('\'')
            .skip(1)
            .step_by(2)
            .take(2)
            .map(Shown::new)
            .collect(),
        ..Episode::from_record(IncidentKind::Change, record, title)
    }
}

/// `ADDRESS - USER [TIME] "PUT /api/policies/%2F/ttl HTTP/1.1"`.
fn request(record: &Record) -> Option<Episode> {
    let text = record.text.as_str();
    let (address, _) = text.split_once(' ')?;
    let verb = if text.contains("\"DELETE ") {
        "deleted"
    } else {
        "set"
    };
    let mut path = between(text, "/api/", " ")?
        .split('?')
        .next()?
        .split('/')
        .map(|part| Shown::new(&percent_decode_str(part).decode_utf8_lossy()));
    let list = path.next()?;
    let names: Vec<Shown> = path.collect();
    let quoted: Vec<String> = names.iter().rev().map(|name| format!("'{name}'")).collect();
    let title = format!("{verb} {} in the API's {list}", quoted.join(" of "));
    Some(Episode {
        names,
        cause: Some(format!("by {} from {address}", between(text, " - ", " [")?)),
        ..Episode::from_record(IncidentKind::Change, record, title)
    })
}

/// Makes one episode of the changes that a script made in a row. `episodes` are ordered by their start.
pub(crate) fn group(episodes: &mut Vec<Episode>) {
    let changes: Vec<Episode> = episodes
        .extract_if(.., |episode| episode.kind == IncidentKind::Change)
        .collect();
    let runs: Vec<Occurrence> = episodes
        .iter()
        .filter(|episode| episode.kind == IncidentKind::Run)
        .map(causes::occurrence)
        .collect();
    let run_of = |change: &Episode| {
        let change = causes::occurrence(change);
        runs.iter().rposition(|run| run.explains(&change))
    };
    let is_same_script = |one: &Episode, next: &Episode| {
        seconds(one.start, next.start) <= 2
            && one.cause == next.cause
            && run_of(one) == run_of(next)
    };
    for batch in changes.chunk_by(is_same_script) {
        let [first, _, _, .., last] = batch else {
            episodes.extend_from_slice(batch);
            continue;
        };
        episodes.push(Episode {
            title: format!(
                "{} changes in a row, from \"{}\" to \"{}\"",
                batch.len(),
                cut(&first.title, 60),
                cut(&last.title, 60)
            ),
            end: last.end,
            names: batch
                .iter()
                .flat_map(|change| change.names.clone())
                .collect(),
            evidence: batch
                .iter()
                .flat_map(|change| change.evidence.clone())
                .take(100)
                .collect(),
            ..first.clone()
        });
    }
    episodes.order_by_key(|episode| episode.start);
}
