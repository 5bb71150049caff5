//! Finds the lines that the configuration files of HAProxy, keepalived and the brokers have lost and gained. The hosts
//! have removed their secrets.

use super::{Compared, Look};
use crate::changes::change::ChangeKind;
use crate::changes::span;
use crate::{ConfigKind, Digest, Front, HostName, Shown};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Clone, Default)]
pub(super) struct LastFiles {
    fronts: BTreeMap<HostName, Compared>,
    brokers: BTreeMap<HostName, Compared>,
    /// By host and path.
    contents: BTreeMap<(HostName, Shown), Arc<Content>>,
}

#[derive(Debug, PartialEq)]
struct Content {
    /// Without comments, and with single spaces.
    lines: Vec<String>,
    /// It covers the secrets too.
    digest: Option<Digest>,
}

/// A file as it was just read.
struct ReadFile<'a> {
    host: &'a HostName,
    path: Shown,
    program: Option<Front>,
    content: Content,
}

impl Content {
    fn new(lines: &[String], digest: Option<Digest>) -> Self {
        let plain = lines
            .iter()
            .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
        let lines = plain
            .filter(|line| !line.is_empty() && !line.starts_with(['#', '!', '%']))
            .collect();
        Self { lines, digest }
    }

    /// The lines that it has more often than `other`.
    fn beyond(&self, other: &Self) -> Vec<Shown> {
        let mut spare: HashMap<&str, usize> = HashMap::new();
        for line in &other.lines {
            *spare.entry(line).or_default() += 1;
        }
        let mut more = Vec::new();
        for line in &self.lines {
            match spare.get_mut(line.as_str()) {
                Some(left @ 1..) => *left -= 1,
                _ => more.push(Shown::new(line)),
            }
        }
        more
    }
}

impl LastFiles {
    pub(super) fn compare(&mut self, look: &mut Look<'_>) {
        let model = look.model;
        for (host, reading) in &model.config_files {
            let Some((files, gap)) = self
                .fronts
                .entry(host.clone())
                .or_default()
                .advance(reading, look.now)
            else {
                continue;
            };
            for (kind, program) in [
                (ConfigKind::Haproxy, Front::Haproxy),
                (ConfigKind::Keepalived, Front::Keepalived),
            ] {
                if let Some(file) = files.get(&kind).and_then(|file| file.content.as_ref()) {
                    let content = Content::new(&file.lines, Some(file.digest.clone()));
                    let path = Shown::new(&file.path.to_string());
                    self.compare_file(
                        look,
                        ReadFile {
                            host,
                            path,
                            program: Some(program),
                            content,
                        },
                        gap,
                    );
                }
            }
        }
        for (host, reading) in &model.settings {
            let Some((settings, gap)) = self
                .brokers
                .entry(host.clone())
                .or_default()
                .advance(reading, look.now)
            else {
                continue;
            };
            for (path, lines) in &settings.files {
                let content = Content::new(lines, None);
                self.compare_file(
                    look,
                    ReadFile {
                        host,
                        path: path.clone(),
                        program: None,
                        content,
                    },
                    gap,
                );
            }
        }
    }

    fn compare_file(&mut self, look: &mut Look<'_>, file: ReadFile<'_>, gap: Duration) {
        let ReadFile {
            host,
            path,
            program,
            content,
        } = file;
        let new = Arc::new(content);
        let Some(old) = self
            .contents
            .insert((host.clone(), path.clone()), Arc::clone(&new))
        else {
            return;
        };
        let (from, to) = (old.beyond(&new), new.beyond(&old));
        if from.is_empty() && to.is_empty() && old.digest == new.digest {
            return;
        }
        let kind = ChangeKind::File {
            host: host.clone(),
            path,
            from,
            to,
            program,
        };
        // Clients feel it from the moment at which its program read it.
        let is_loading = |kind: &ChangeKind| {
            matches!(
                kind,
                ChangeKind::Reloaded { .. } | ChangeKind::Program { to: true, .. }
            ) && program.and_then(|program| kind.host_of(program)) == Some(host)
        };
        let loaded = look
            .model
            .changes
            .entries()
            .rfind(|change| is_loading(&change.kind));
        match loaded.map(|change| span::between(change.at, look.now.wall)) {
            Some(ago) if ago <= gap => look.note_at(look.now.earlier(ago), kind),
            _ => look.note_within(gap, kind),
        }
    }
}
