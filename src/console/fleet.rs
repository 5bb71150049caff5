//! Owns the screen that lists all configured clusters: the state of each, the selection, and key
//! handling. Pure, like the console's state.

pub mod view;

use crossterm::event::KeyCode;
use rmqtop_diagnosis::{Finding, Severity, findings};
use rmqtop_model::{Model, Moment, Shown};
use serde::Serialize;

/// A cluster's summary from one poll.
#[derive(Debug, Clone, Serialize)]
pub struct ClusterLine {
    /// Its name in the configuration.
    pub cluster: String,
    /// The name that the cluster itself reports.
    pub name: Option<Shown>,
    /// The release, if all members agree.
    pub version: Option<String>,
    /// The severity of its worst finding.
    #[serde(skip)]
    pub severity: Option<Severity>,
    /// How many findings count.
    pub count: usize,
    /// The worst finding.
    pub worst: Option<String>,
    /// How many members it has; 0, and null in JSON, if they are hidden from the user.
    #[serde(serialize_with = "null_if_hidden")]
    pub members: usize,
    /// How many members are running.
    pub running: usize,
    /// The verdict on each VIP.
    pub vips: Vec<String>,
    /// Client connections.
    pub connections: Option<u64>,
    /// Messages in all queues.
    pub messages: Option<u64>,
    /// When this was seen.
    #[serde(skip)]
    pub at: Moment,
}

impl ClusterLine {
    /// Summarises a cluster.
    pub fn of(model: &Model, findings: &[Finding], now: Moment) -> Self {
        let (running, members) = model.strength(now);
        let found: Vec<&Finding> = findings
            .iter()
            .filter(|finding| finding.counts() && !finding.rule.is_note(finding.severity))
            .collect();
        let vips = model.vips(now);
        let version = model.capability(now).version;
        Self {
            cluster: model.inventory.cluster.clone(),
            name: model.cluster_name().cloned(),
            version: version.map(|version| version.to_string()),
            severity: findings::worst(findings).filter(|_| !found.is_empty()),
            count: found.len(),
            worst: found.first().map(|finding| finding.title.to_string()),
            members: if model.sees_members() { members } else { 0 },
            running,
            vips: vips.iter().map(|vip| vip.verdict.to_string()).collect(),
            connections: model.connection_count(now),
            messages: model.figures(now).messages,
            at: now,
        }
    }

    /// `2/3`: how many members run, of how many.
    pub fn strength(&self) -> String {
        match self.members {
            0 => "hidden".to_owned(),
            members => format!("{}/{members}", self.running),
        }
    }

    /// The worst finding, and how many more there are.
    pub fn summary(&self) -> String {
        let worst = self.worst.as_deref().unwrap_or("nothing is wrong");
        match self.count.saturating_sub(1) {
            0 => worst.to_owned(),
            more => format!("{worst} (and {more} more)"),
        }
    }
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde passes a reference"
)]
fn null_if_hidden<S: serde::Serializer>(members: &usize, to: S) -> Result<S::Ok, S::Error> {
    (*members > 0).then_some(members).serialize(to)
}

/// A cluster with its latest summary.
#[derive(Debug, Clone)]
pub struct ClusterRow {
    /// Its name in the configuration.
    pub cluster: String,
    /// Its own colour, as written in the configuration.
    pub color: Option<String>,
    /// The latest summary; `None` before the first answer.
    pub line: Option<ClusterLine>,
}

/// All clusters, sorted by name.
#[derive(Debug, Clone)]
pub struct Fleet {
    /// The clusters.
    pub rows: Vec<ClusterRow>,
    /// The index of the selected cluster.
    pub selected: usize,
}

/// The request that a key press produces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Request {
    /// Nothing to do outside the screen.
    Nothing,
    /// Refresh all clusters now.
    LookAgain,
    /// Open the console for this cluster.
    Open(String),
    /// Quit.
    Leave,
}

impl Fleet {
    /// Creates a row for each cluster, with no data yet.
    pub fn new(clusters: impl IntoIterator<Item = (String, Option<String>)>) -> Self {
        let row = |(cluster, color)| ClusterRow {
            cluster,
            color,
            line: None,
        };
        Self {
            rows: clusters.into_iter().map(row).collect(),
            selected: 0,
        }
    }

    /// Updates the row of a cluster with its latest summary.
    pub fn see(&mut self, line: ClusterLine) {
        let row = self.rows.iter_mut().find(|row| row.cluster == line.cluster);
        if let Some(row) = row {
            row.line = Some(line);
        }
    }

    /// Moves the selection by this many rows, not past the ends.
    pub fn step(&mut self, rows: isize) {
        let last = self.rows.len().saturating_sub(1);
        self.selected = self.selected.saturating_add_signed(rows).min(last);
    }

    /// Handles a key press, using the same keys as the console.
    pub fn press(&mut self, key: KeyCode) -> Request {
        const PAGE: isize = 10;
        let is = |keys: &[KeyCode]| keys.contains(&key);
        let steps = [
            (is(&[KeyCode::Up, KeyCode::Char('k')]), -1),
            (is(&[KeyCode::Down, KeyCode::Char('j')]), 1),
            (is(&[KeyCode::PageUp]), -PAGE),
            (is(&[KeyCode::PageDown]), PAGE),
            (is(&[KeyCode::Home, KeyCode::Char('g')]), -isize::MAX),
            (is(&[KeyCode::End, KeyCode::Char('G')]), isize::MAX),
        ];
        if let Some((_, rows)) = steps.iter().find(|(is_meant, _)| *is_meant) {
            self.step(*rows);
        } else if is(&[KeyCode::Enter]) {
            let row = self.rows.get(self.selected);
            return row.map_or(Request::Nothing, |row| Request::Open(row.cluster.clone()));
        } else if is(&[KeyCode::Char('r')]) {
            return Request::LookAgain;
        } else if is(&[KeyCode::Char('q'), KeyCode::Esc]) {
            return Request::Leave;
        }
        Request::Nothing
    }
}
