//! Keeps the entries of a broker's log between polls, so that its host reads only the new ones.

use rmqtop_commands::Place;
use std::time::Duration;
use tokio::time::Instant;

/// After this time or this many new bytes, the host selects the entries of the last hour again.
const KEPT_FOR: Duration = Duration::from_mins(30);
const MOST_GAINED: usize = 256 << 10;

#[derive(Debug, Default)]
pub(crate) struct LogTail {
    entries: String,
    gained: usize,
    /// Where they end, and when the first were read.
    offset: Option<(String, Instant)>,
}

impl LogTail {
    pub(super) fn place(&self) -> Place {
        let offset = self
            .offset
            .as_ref()
            .filter(|(_, since)| since.elapsed() < KEPT_FOR && self.gained < MOST_GAINED);
        Place::after(&format!(
            "next {}",
            offset.map_or("0:0", |(offset, _)| offset)
        ))
    }

    /// The output of `read/admission.sh` as if it had read the whole log.
    pub(super) fn complete(&mut self, output: &str) -> String {
        let mut entries = String::new();
        let mut rest = String::new();
        let mut offset = None;
        for line in output.lines() {
            match line.split_once(' ') {
                Some(("offset", place)) => offset = Some(place),
                Some(("line" | "times", _)) => entries.extend([line, "\n"]),
                _ => rest.extend([line, "\n"]),
            }
        }
        if !rest.ends_with("end\n") {
            return rest;
        }
        if let Some((place, (known, _))) = offset
            .and_then(|place| place.strip_suffix(" continued"))
            .zip(self.offset.as_mut())
        {
            place.clone_into(known);
            self.gained += entries.len();
            self.entries.push_str(&entries);
        } else {
            *self = Self {
                entries,
                gained: 0,
                offset: offset.map(|place| (place.to_owned(), Instant::now())),
            };
        }
        format!("{}{rest}", self.entries)
    }
}

#[cfg(test)]
mod tests {
    use super::LogTail;

    #[test]
    fn entries_add_up_until_the_log_is_rotated() {
        let mut tail = LogTail::default();
        tail.complete("offset 7:100\nlog\nline a\nend\n");
        tail.complete("offset 7:150 continued\nlog\nline cut off");
        assert_eq!(tail.place().as_str(), "7:100");
        assert_eq!(
            tail.complete("offset 7:200 continued\nlog\ntimes 2\nline b\nend\n"),
            "line a\ntimes 2\nline b\nlog\nend\n"
        );
        assert_eq!(
            tail.complete("offset 8:10\nlog\nline c\nend\n"),
            "line c\nlog\nend\n"
        );
        assert_eq!(tail.place().as_str(), "8:10");
    }
}
