//! Owns the copies of a journal that hosts keep: reading them, which journal of a run is authoritative,
//! and how a copy becomes the journal of this machine.

use super::reader::load;
use super::state_dir::StateDir;
use super::{JournalError, Line, parse, path_of};
use crate::journal;
use crate::locks::machine::Holder;
use rmqtop_model::{RunId, Shown};
use rmqtop_runbooks::{RunEvent, RunEventKind};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;

/// A host's records of the runs that touched it.
#[derive(Debug, Default)]
pub struct HostRuns {
    /// The run that has locked the host now.
    pub holder: Option<Holder>,
    /// The host's journal copies, each of which may be an error.
    pub copies: Vec<(RunId, Result<JournalCopy, String>)>,
}

impl HostRuns {
    /// Reads the answer to `Read::Journals`; `None` if it is not complete.
    pub fn read(text: &str) -> Option<Self> {
        Self::read_some(text, &mut |_, _| true)
    }

    /// Like `read`, with only the copies that are wanted, by their run and their size.
    pub(crate) fn read_some(
        text: &str,
        is_wanted: &mut dyn FnMut(&RunId, usize) -> bool,
    ) -> Option<Self> {
        let mut runs = Self::default();
        let mut copies: Vec<(Option<RunId>, String)> = Vec::new();
        let lines = text.strip_suffix("end\n")?;
        for line in lines.split_inclusive('\n') {
            if let Some(words) = line.strip_prefix("holder ") {
                runs.holder = serde_json::from_str(words).ok();
            } else if let Some(name) = line.strip_prefix("journal ") {
                copies.push((RunId::parse(name.trim_end()), String::new()));
            } else if let Some((_, copy)) = copies.last_mut() {
                copy.push_str(resealed(line).as_deref().unwrap_or(line));
            }
        }
        for (run, mut text) in copies {
            // The host ends each copy with an extra newline.
            text.pop();
            if let Some(run) = run.filter(|run| is_wanted(run, text.len())) {
                let copy = JournalCopy::read(&run, text);
                runs.copies.push((run, copy));
            }
        }
        Some(runs)
    }
}

/// A line from which a probe has removed digests and the checksum, with a new checksum. Such copies are
/// only listed: the copy of a single run never comes from a probe.
fn resealed(text: &str) -> Option<String> {
    let is_marked = text.contains(r#""crc32":"removed"#);
    let line: Line<'_> = serde_json::from_str(is_marked.then_some(text)?).ok()?;
    (line.crc32 == "removed").then(|| {
        let (seq, body) = (line.seq, line.event.get());
        let (len, sum) = (body.len(), journal::crc32(body.as_bytes()));
        format!("{{\"seq\":{seq},\"len\":{len},\"crc32\":\"{sum:08x}\",\"event\":{body}}}\n")
    })
}

/// A journal copy in which every line is intact.
#[derive(Debug, Clone, PartialEq)]
pub struct JournalCopy {
    text: String,
    events: Vec<RunEvent>,
}

impl JournalCopy {
    /// Validates the copy, because other people can write on the hosts too.
    fn read(run: &RunId, text: String) -> Result<Self, String> {
        let (events, _tail) = parse(text.as_bytes()).map_err(|(line, why)| {
            format!("line {line} is damaged: {}", Shown::new(&why.to_string()))
        })?;
        if text
            .lines()
            .zip(&events)
            .any(|(line, event)| is_odd(line, event))
        {
            return Err("it has control characters".to_owned());
        }
        match events.first() {
            Some(first) if first.run == *run => Ok(Self { text, events }),
            Some(_) => Err("it is the journal of another run".to_owned()),
            None => Err("it contains no plan".to_owned()),
        }
    }

    /// Its events.
    pub fn events(&self) -> &[RunEvent] {
        &self.events
    }

    /// Whether this copy is further along than a journal with these `events`.
    pub fn is_past(&self, events: &[RunEvent]) -> bool {
        age(&self.events) > age(events)
    }
}

/// Whether a line has terminal control characters, which means that rmqtop did not write it. Program
/// output may contain them, and is shown in a safe form.
fn is_odd(line: &str, event: &RunEvent) -> bool {
    !matches!(event.what, RunEventKind::Output { .. })
        && (line.contains(char::is_control) || line.contains(r"\u00"))
}

/// Only one machine at a time continues a run, and it records each resume. The journal with more resumes
/// wins; on a tie, the longer one does.
fn age(events: &[RunEvent]) -> (usize, usize) {
    let resumed = |event: &&RunEvent| matches!(event.what, RunEventKind::Resumed { .. });
    (events.iter().filter(resumed).count(), events.len())
}

/// Makes `copy` the local journal. If the old one has diverged, it is kept alongside.
///
/// # Errors
///
/// If the file cannot be read or written.
pub fn adopt(state: &StateDir, run: &RunId, copy: &JournalCopy) -> Result<(), JournalError> {
    let path = path_of(state, run);
    let own = match load(state, run) {
        Ok(own) => own,
        Err(JournalError::NoSuchRun { .. }) => Vec::new(),
        Err(error) => return Err(error),
    };
    let write = || -> io::Result<()> {
        if !copy.text.as_bytes().starts_with(&own) {
            fs::copy(&path, path.with_extension("jsonl.own"))?;
        }
        let new = path.with_extension("jsonl.new");
        if let Err(error) = fs::remove_file(&new)
            && error.kind() != io::ErrorKind::NotFound
        {
            return Err(error);
        }
        let mut file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&new)?;
        file.write_all(copy.text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&new, &path)?;
        File::open(state.runs())?.sync_all()
    };
    write().map_err(|source| JournalError::File {
        path: path.clone(),
        source,
    })
}

#[cfg(test)]
mod tests {
    use super::is_odd;
    use crate::journal::line;
    use rmqtop_model::{RunId, Shown};
    use rmqtop_runbooks::{RunEvent, RunEventKind};
    use std::time::Duration;

    #[test]
    fn only_the_output_of_programs_may_have_control_characters() {
        let odd = |what| {
            let event = RunEvent {
                run: RunId("20261122-140231-7f3a".to_owned()),
                at: jiff::Timestamp::UNIX_EPOCH,
                elapsed: Duration::ZERO,
                what,
            };
            is_odd(line(0, &event).unwrap().trim_end(), &event)
        };
        let closed = |who: &str| RunEventKind::Abandoned {
            who: who.to_owned(),
            torn: None,
        };
        let (step, line) = (0, Shown::new("\u{1b}(0lqqk"));
        assert!(!odd(RunEventKind::Output { step, line }));
        assert!(!odd(closed("ops@desk")));
        for who in ["ops@\u{1b}[2J", "ops@\u{9b}2J"] {
            assert!(odd(closed(who)), "{who:?}");
        }
    }
}
