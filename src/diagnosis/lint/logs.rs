//! Owns the lint for where HAProxy and keepalived are configured to log.

use super::Defect;
use super::document::Document;
use super::rules::SHARED_FACILITY;
use rmqtop_model::{Line, Section};

/// The 1-based number of the line with keepalived's options, and the options themselves.
pub(super) fn options(text: &str) -> Option<(usize, &str)> {
    (1..).zip(text.lines()).find_map(|(number, line)| {
        let names = ["KEEPALIVED_OPTIONS=", "DAEMON_ARGS="];
        let options = names
            .iter()
            .find_map(|name| line.trim().strip_prefix(name))?;
        Some((number, options.trim_matches(['"', '\''])))
    })
}

pub(super) fn lint(options: &Document, proxy: &Document, sections: &[Section]) -> Option<Defect> {
    let (line, words) = self::options(&options.text)?;
    let mut words = words.split_whitespace();
    words.find(|word| ["-S", "--log-facility"].contains(word))?;
    let number = words.next()?;
    let facility = format!("local{number}");
    let mut logs = sections.iter().flat_map(|section| section.all("log"));
    let is_here = |log: &&Line| {
        let to = log.word(1).unwrap_or_default();
        ["/", "127.", "localhost", "[::1]"]
            .iter()
            .any(|here| to.starts_with(here))
    };
    let uses_it = |log: &&Line| log.has(&facility) && !log.has("raw") && !log.has("short");
    let shared = logs.find(|log| is_here(log) && uses_it(log))?;
    let words = format!(
        "HAProxy also logs to {facility} ({}:{}): both end up in one file",
        proxy.name, shared.number
    );
    Some(options.defect(&SHARED_FACILITY, line, &format!("-S {number}"), words))
}
