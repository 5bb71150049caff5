//! Failed and stuck starts. Repeated attempts become one episode, with the error that stopped them and its remedy.

use super::{Episode, services};
use crate::history::chronicle::Context;
use jiff::Timestamp;
use rmqtop_model::IncidentKind;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::logs::catalogue::fatal::{is_boot_failure, is_wait_for_peers};
use rmqtop_model::logs::client_errors::between;
use rmqtop_model::logs::reader::entries::cut;
use rmqtop_model::logs::start_failures;
use rmqtop_model::text::words::and;
use rmqtop_model::{Entry, Level, Program, Shown};
use rmqtop_model::{Exit, LogEvent};
use rmqtop_model::{Record, Writer};

/// A program that ends within this many seconds has not really started.
const STILLBORN: i64 = 10;
/// The reason of a failure is logged within this many seconds of it.
const NEAR: i64 = 10;

/// `episodes` are ordered by their start.
pub(crate) fn merge_attempts(episodes: &mut Vec<Episode>) {
    for episode in std::mem::take(episodes) {
        let is_same = |earlier: &&mut Episode| {
            earlier.kind.is_outage()
                && (&earlier.host, earlier.program) == (&episode.host, episode.program)
        };
        let earlier = episodes.iter_mut().rev().take(200).find(is_same);
        // systemd calls a simple unit started before it knows.
        let was_only_launched = |earlier: &&mut Episode| {
            earlier
                .evidence
                .last()
                .is_some_and(|last| last.writer != Writer::Broker)
                && earlier.spans(
                    episode.start,
                    0,
                    if episode.program == Some(Program::Broker) {
                        STILLBORN * 6
                    } else {
                        STILLBORN
                    },
                )
        };
        let is_killed = episode
            .evidence
            .first()
            .and_then(LogEvent::recognise)
            .is_some_and(|event| {
                matches!(event, LogEvent::Exited(_, Exit::Killed | Exit::Signal(_)))
            });
        match earlier
            .filter(|_| episode.kind == IncidentKind::Crash && !is_killed)
            .filter(was_only_launched)
        {
            Some(earlier) => {
                earlier.end = episode.end;
                earlier.count += episode.count + 1;
                episode
                    .evidence
                    .iter()
                    .for_each(|record| earlier.quote(record));
            }
            None => episodes.push(episode),
        }
    }
}

/// The warnings and errors of a host that have no event of their own, each with the times of some of them.
fn complaints<'a>(
    context: &Context<'a>,
    host: &'a Shown,
) -> impl Iterator<Item = (&'a Entry, Timestamp, Timestamp)> {
    let logs = context
        .evidence
        .hosts
        .iter()
        .filter(move |logs| logs.host == *host);
    logs.flat_map(|logs| &logs.complaints)
        .flat_map(|(entry, counts)| {
            counts
                .iter()
                .map(move |count| (entry, count.first, count.last))
        })
}

fn is_wait(entry: &Entry) -> bool {
    entry
        .lines
        .first()
        .is_some_and(|line| is_wait_for_peers(line))
}

/// The members for which a boot waits.
fn awaited(context: &Context<'_>, host: &Shown, lines: &[Shown]) -> Option<String> {
    let list = lines.iter().find_map(|line| {
        between(
            line.raw().split_once("timeout_waiting_for_tables")?.1,
            "[",
            "]",
        )
    })?;
    let nodes = list
        .split(',')
        .map(|node| node.trim_matches([' ', '\'']))
        .filter(|node| node.contains('@'));
    let others: Vec<Shown> = nodes
        .map(|node| context.host_of(node))
        .filter(|other| other != host)
        .collect();
    (!others.is_empty()).then(|| format!(" (its peers: {})", and(others)))
}

fn add_cause(episode: &mut Episode, words: &str) {
    let before = episode
        .cause
        .take()
        .filter(|_| episode.kind != IncidentKind::Start);
    episode.cause =
        Some(before.map_or_else(|| words.to_owned(), |before| format!("{before}; {words}")));
}

/// The reason and the remedy, from the last words and the errors around them.
fn diagnose(context: &Context<'_>, words: &[&Record]) -> Option<(String, String)> {
    let last = words.last()?;
    let near = words
        .iter()
        .filter(|record| seconds(record.at, last.at) <= NEAR);
    let mut lines: Vec<Shown> = near.map(|record| record.text.clone()).collect();
    let errors = complaints(context, &last.host).filter(|(entry, first, end)| {
        entry.level != Some(Level::Warning)
            && seconds(last.at, *first) <= NEAR
            && seconds(*end, last.at) <= NEAR
    });
    lines.extend(errors.take(60).map(|(entry, ..)| {
        Shown::new(
            &entry
                .lines
                .iter()
                .map(|line| line.trim())
                .collect::<Vec<_>>()
                .join(" "),
        )
    }));
    let peers = awaited(context, &last.host, &lines).unwrap_or_default();
    start_failures::of_log(last.host.raw(), lines).map(|(reason, remedy)| (reason + &peers, remedy))
}

fn explain_failure(context: &Context<'_>, episode: &mut Episode) -> Option<()> {
    let program = episode.program?;
    let length = episode
        .end
        .map_or(i64::MAX, |end| seconds(episode.start, end));
    let own: Vec<_> = context
        .around(episode.start, 1, length)
        .iter()
        .filter(|(record, _)| episode.is_on(&record.host))
        .collect();
    let words = last_words(&own, program);
    let first = *words
        .iter()
        .find(|record| !matches!(record.writer, Writer::Systemd(_)))
        .or(words.first())?;
    let starts = own
        .iter()
        .filter(|(record, event)| {
            *event == LogEvent::Starting(program)
                && (record.writer == Writer::Broker || program != Program::Broker)
        })
        .count() as u64;
    let boot_failures: Vec<&&Record> = words
        .iter()
        .filter(|record| is_boot_failure(record.text.raw()))
        .collect();
    let attempts = boot_failures
        .chunk_by(|one, next| seconds(one.at, next.at) <= 2)
        .count() as u64;
    episode.count = episode.count.max(attempts).max(starts.saturating_sub(1));
    let has_failed = episode.count > 0
        || (starts > 0
            && episode.end.is_none()
            && own
                .last()
                .is_some_and(|(_, event)| *event != LogEvent::Starting(program)));
    let known = (program == Program::Broker)
        .then(|| diagnose(context, &words))
        .flatten();
    if has_failed || episode.kind == IncidentKind::Crash {
        episode.remedy = known.as_ref().map(|(_, remedy)| remedy.clone());
    }
    let reason = known.map_or_else(|| cut(first.text.as_str(), 240), |(reason, _)| reason);
    let is_first = episode
        .evidence
        .first()
        .is_some_and(|record| boot_failures.iter().any(|failure| failure.at == record.at));
    if has_failed && (episode.kind == IncidentKind::Start || is_first) {
        episode.title = format!("{} failed to start", services::label(program, first));
        (episode.cause, episode.effect) = (Some(reason), None);
    } else if has_failed {
        add_failed_start(episode, &reason);
    } else if episode.kind == IncidentKind::Crash && episode.remedy.is_some() {
        episode.cause = Some(reason);
    }
    episode.evidence.insert(0, first.clone());
    has_failed.then_some(())
}

fn last_words<'a>(entries: &[&(&'a Record, LogEvent<'_>)], program: Program) -> Vec<&'a Record> {
    let own = entries
        .iter()
        .filter(|(_, event)| *event == LogEvent::LastWords(program));
    let mut words: Vec<&Record> = own.map(|(record, _)| *record).collect();
    // The report is logged and printed, and a container's output mixes the two.
    let is_bare = |record: &Record| record.text.raw() == "BOOT FAILED";
    if !words.iter().all(|record| is_bare(record)) {
        words.retain(|record| !is_bare(record));
    }
    words
}

fn add_failed_start(episode: &mut Episode, reason: &str) {
    if episode.kind == IncidentKind::Stop && episode.end.is_none() {
        episode.title += " and did not start again";
    }
    add_cause(episode, &format!("it failed to start: {reason}"));
}

fn explain_wait(context: &Context<'_>, episode: &mut Episode) -> Option<()> {
    let host = episode
        .host
        .clone()
        .filter(|_| episode.program == Some(Program::Broker))?;
    let (entry, ..) = complaints(context, &host)
        .find(|(entry, first, _)| is_wait(entry) && episode.spans(*first, 0, 0))?;
    let lines = vec![Shown::new(&entry.lines.join(" "))];
    let peers = awaited(context, &host, &lines).unwrap_or_default();
    let (reason, remedy) = start_failures::of_log(host.raw(), lines)?;
    if episode.kind == IncidentKind::Start {
        episode.title = format!("the start of the broker on {host} was held up");
    }
    add_cause(episode, &format!("{reason}{peers}"));
    episode.remedy = Some(remedy);
    Some(())
}

pub(crate) fn explain(context: &Context<'_>, episodes: &mut Vec<Episode>) {
    // A log at the level `warning`, or a part of one, has the wait without the start.
    for logs in &context.evidence.hosts {
        for (_, first, last) in complaints(context, &logs.host).filter(|(entry, ..)| is_wait(entry))
        {
            let end = Some(last).filter(|last| {
                logs.ends_at
                    .or(logs.read_at)
                    .is_none_or(|end| seconds(*last, end) > 60)
            });
            let is_own = |known: &&mut Episode| {
                known.kind.is_outage()
                    && known.program == Some(Program::Broker)
                    && known.is_on(&logs.host)
                    && known.spans(first, 0, 60)
            };
            match episodes.iter_mut().find(is_own) {
                Some(known) if known.evidence.is_empty() => known.extend_to(end),
                Some(_) => {}
                None => episodes.push(Episode {
                    host: Some(logs.host.clone()),
                    program: Some(Program::Broker),
                    end,
                    ..Episode::new(IncidentKind::Start, first, String::new())
                }),
            }
        }
    }
    for episode in episodes
        .iter_mut()
        .filter(|episode| episode.kind.is_outage())
    {
        if explain_failure(context, episode).is_none() {
            explain_wait(context, episode);
        }
    }
}
