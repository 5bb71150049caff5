//! Polls keepalived on one host: whether it is running, which links are up, what it logged, and its configuration with
//! all included files.

mod instances;
#[cfg(test)]
mod tests;
pub mod vip;

use crate::hosts::services::since_boot;
use crate::polling::poller;
use crate::source::{AskOne, HostAccess};
use rmqtop_commands::{FilePattern, Read};
use rmqtop_connections::Output;
use rmqtop_model::syntax::keepalived::read;
use rmqtop_model::{
    Daemon, FailureKind, Files, InterfaceState, Payload, ServiceName, Shown, SourceFailure,
    SourceId, SourceKind, VrrpConfig, VrrpReport,
};
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// How long the configuration is cached; at rest, five times as long.
const CONFIG_AGE: Duration = Duration::from_secs(60);
/// The maximum depth of includes, which are fetched level by level.
const LEVELS: usize = 8;
/// The maximum number of files in one configuration.
const FILES: usize = 128;

/// keepalived on one host.
#[derive(Debug)]
pub(crate) struct Keepalived {
    access: HostAccess,
    service: ServiceName,
    /// The configuration, and when it was read.
    cached_config: Mutex<Option<(Instant, VrrpConfig)>>,
}

impl AskOne for Keepalived {
    fn source(&self) -> SourceId {
        self.access.source(SourceKind::Keepalived)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let (state, config) = tokio::join!(self.state(), self.config());
        let mut report = state?;
        report.config = config;
        Ok(Payload::Keepalived(report))
    }

    /// Drops the cached configuration, so that the files are read again after a change.
    fn forgive(&self) {
        *self
            .cached_config
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = None;
    }
}

impl Keepalived {
    pub(crate) fn new(access: HostAccess, service: ServiceName) -> Self {
        Self {
            access,
            service,
            cached_config: Mutex::default(),
        }
    }

    async fn read(&self, read: &Read) -> Result<Output, SourceFailure> {
        self.access.read(SourceKind::Keepalived, read).await
    }

    fn failure(&self, kind: FailureKind, words: &str) -> SourceFailure {
        SourceFailure::new(kind, format!("keepalived of {}: {words}", self.access.host))
    }

    async fn state(&self) -> Result<VrrpReport, SourceFailure> {
        let service = self.service.clone();
        let output = self.read(&Read::KeepalivedState { service }).await?;
        parse_state(&output.stdout).ok_or_else(|| {
            let words = output
                .stderr
                .lines()
                .next()
                .unwrap_or("its output was incomplete");
            self.failure(FailureKind::Server, words)
        })
    }

    async fn config(&self) -> Result<VrrpConfig, SourceFailure> {
        let max_age = if poller::is_resting() {
            CONFIG_AGE * 5
        } else {
            CONFIG_AGE
        };
        if let Some((read_at, config)) = &*self
            .cached_config
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            && read_at.elapsed() < max_age
        {
            return Ok(config.clone());
        }
        let config = self.read_files().await?;
        let mut cached_config = self
            .cached_config
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        *cached_config = Some((Instant::now(), config.clone()));
        Ok(config)
    }

    pub(crate) async fn read_files(&self) -> Result<VrrpConfig, SourceFailure> {
        let mut files = Files::default();
        let mut gaps = Vec::new();
        let mut refused = BTreeSet::new();
        self.fetch(Vec::new(), &mut files, &mut gaps).await?;
        if !files.texts.contains_key(&files.main) {
            let words = format!("{} does not exist, or cannot be read", files.main);
            return Err(self.failure(FailureKind::Absent, &words));
        }
        for _ in 0..LEVELS {
            let config = read(&files);
            let mut patterns = Vec::new();
            for include in &config.wanted {
                if let Some(pattern) = FilePattern::parse(&include.pattern) {
                    patterns.push(pattern);
                } else if refused.insert(include.pattern.clone()) {
                    gaps.push(format!(
                        "{} is included but could not be read",
                        include.pattern
                    ));
                }
            }
            if patterns.is_empty() {
                break;
            }
            if files.texts.len() + patterns.len() > FILES {
                gaps.push("too many files are included".to_owned());
                break;
            }
            self.fetch(patterns.clone(), &mut files, &mut gaps).await?;
            // A probe takes no patterns, and answers with the includes that it finds itself.
            let mut asked = patterns.iter().map(FilePattern::as_str);
            if let Some(pattern) = asked.find(|pattern| !files.matches.contains_key(*pattern)) {
                gaps.push(format!("{pattern} is included but could not be read"));
                break;
            }
        }
        let parsed = read(&files);
        let mut config = instances::of(&parsed);
        config.gaps.extend(gaps.iter().map(|gap| Shown::new(gap)));
        Ok(config)
    }

    /// Fetches files and stores them.
    async fn fetch(
        &self,
        of: Vec<FilePattern>,
        files: &mut Files,
        gaps: &mut Vec<String>,
    ) -> Result<(), SourceFailure> {
        let output = self.read(&Read::KeepalivedFiles { of }).await?;
        store_files(&output, files, gaps)
            .map_err(|error| self.failure(FailureKind::Server, &error.to_string()))
    }
}

#[derive(Debug, thiserror::Error)]
enum FilesError {
    #[error("its files could not be parsed")]
    Malformed,
    #[error("its files arrived incomplete")]
    Incomplete,
    /// With the script's own error.
    #[error("{0}")]
    Failed(String),
}

/// Stores the output of `Read::KeepalivedFiles`.
fn store_files(
    output: &Output,
    files: &mut Files,
    gaps: &mut Vec<String>,
) -> Result<(), FilesError> {
    let mut pattern = None;
    let mut file = None;
    let mut is_whole = false;
    for line in output.stdout.lines() {
        if let Some(line) = line.strip_prefix('|') {
            let text = file.as_ref().and_then(|file| files.texts.get_mut(file));
            if let Some(text) = text {
                text.push_str(line);
                text.push('\n');
            }
            continue;
        }
        match line.split_once(' ').unwrap_or((line, "")) {
            ("id", id) => id.clone_into(&mut files.id),
            ("main", path) => path.clone_into(&mut files.main),
            ("pattern", text) => {
                files.matches.insert(text.to_owned(), Vec::new());
                pattern = Some(text.to_owned());
            }
            ("file", path) => {
                if let Some(paths) = pattern
                    .as_ref()
                    .and_then(|pattern| files.matches.get_mut(pattern))
                {
                    paths.push(path.to_owned());
                }
                files.texts.insert(path.to_owned(), String::new());
                file = Some(path.to_owned());
            }
            // keepalived also skips anything that is not a regular file.
            ("skipped", _) => {}
            ("cut", path) => gaps.push(format!("{path} is too long to be read")),
            ("closed", path) => gaps.push(format!("a user who cannot read {path} chose it")),
            ("end", _) => is_whole = true,
            _ => return Err(FilesError::Malformed),
        }
    }
    if is_whole {
        return Ok(());
    }
    match output.stderr.lines().next() {
        Some(line) => Err(FilesError::Failed(line.to_owned())),
        None => Err(FilesError::Incomplete),
    }
}

/// Parses keepalived's state; `None` if the output is incomplete.
fn parse_state(text: &str) -> Option<VrrpReport> {
    let mut report = VrrpReport {
        reloaded: None,
        daemon: Daemon::NotFound,
        changed: None,
        links: [].into(),
        config: Ok(VrrpConfig::default()),
        log: Vec::new(),
    };
    let mut load = None;
    let mut active = None;
    let mut processes = None;
    let mut is_whole = false;
    let mut is_frozen = false;
    for line in text.lines() {
        match line.split_once('=').unwrap_or((line, "")) {
            ("LoadState", word) => load = Some(word),
            ("ActiveState", word) => active = Some(word),
            ("StateChangeTimestampMonotonic", micros) => report.changed = since_boot(micros),
            ("processes", count) => processes = count.parse().ok(),
            ("link", words) => {
                let (name, state) = words.split_once(' ')?;
                let link = match state {
                    "up" | "unknown" => InterfaceState::Up,
                    _ => InterfaceState::Down,
                };
                report.links.insert(Shown::new(name), link);
            }
            ("log", line) => report.log.push(Shown::new(line)),
            ("reloaded", time) => report.reloaded = Some(Shown::new(time)),
            ("frozen", "") => is_frozen = true,
            ("end", "") => is_whole = true,
            _ => {}
        }
    }
    report.daemon = Daemon::of(load?, active?, processes?);
    // One that was started by hand stays that: restarting the service would not reach it.
    if is_frozen && report.daemon == Daemon::Active {
        report.daemon = Daemon::Frozen;
    }
    is_whole.then_some(report)
}
