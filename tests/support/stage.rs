//! A console without a terminal: keys go through the real input, update and draw, and the screen is
//! a buffer. Contains no expected screens.

use crate::scene::Scene;
use crokey::KeyCombination;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use rmqtop_console::panes::panes;
use rmqtop_console::screen::draw_on;
use rmqtop_console::terminal::input;
use rmqtop_console::{
    App, Charset, ColorDepth, Drawn, Effect, Msg, Planned, Recheck, Setup, Stroke, Theme,
};
use rmqtop_model::{FailureKind, SourceFailure, SourceId, SourceKind};
use rmqtop_model::{Mode, Moment, Observation, ReadOnly, RunId, Subject};
use rmqtop_runbooks::{Look, RunEvent, RunNews, RunRecord, StoredRun};
use std::time::Duration;

/// A console on a made-up cluster.
#[derive(Debug, Clone)]
pub struct Stage {
    /// The state.
    pub app: App,
    /// The current time.
    pub now: Moment,
    /// Colours and glyphs.
    pub theme: Theme,
}

impl Stage {
    /// A console that may change the cluster, two seconds after its last observation.
    pub fn on(cluster: &Scene) -> Self {
        Self::with(cluster, Mode::Operate)
    }

    /// A console that may only watch.
    pub fn watching(cluster: &Scene) -> Self {
        Self::with(cluster, Mode::Monitor(ReadOnly::Session))
    }

    /// A wall screen that shows each pane for this long.
    pub fn rotating(cluster: &Scene, every: Duration) -> Self {
        let mut stage = Self::watching(cluster);
        let setup = Setup {
            rotate: Some(every),
            ..stage.app.setup.clone()
        };
        stage.app = App::new(setup, cluster.model.inventory.clone(), panes());
        stage.shows(cluster);
        stage
    }

    fn with(cluster: &Scene, mode: Mode) -> Self {
        let setup = Setup {
            color: Some("red".to_owned()),
            ..Setup::new("prod", mode)
        };
        let wall = "2026-11-22T14:02:31Z".parse().unwrap();
        let elapsed = cluster.now.elapsed + Duration::from_secs(2);
        let mut stage = Self {
            app: App::new(setup, cluster.model.inventory.clone(), panes()),
            now: Moment::new(elapsed, wall),
            theme: Theme::embedded("dark", ColorDepth::TrueColor, Charset::Unicode).unwrap(),
        };
        stage.shows(cluster);
        stage
    }

    /// Replaces the model with this cluster's.
    pub fn shows(&mut self, cluster: &Scene) {
        // The scene's changes are dated by another clock.
        let changes = std::mem::take(&mut self.app.model.changes);
        self.app.model = cluster.model.clone();
        self.app.model.changes = changes;
        // Every console reads the hosts' files at its start, for the log of changes.
        for kind in [SourceKind::ConfigFiles, SourceKind::Settings] {
            if self
                .app
                .model
                .sources
                .keys()
                .all(|(known, _)| *known != kind)
            {
                self.app.model.apply(Observation {
                    source: SourceId::new(kind, crate::cluster::host(2)),
                    at: self.now,
                    took: Duration::ZERO,
                    outcome: Err(SourceFailure::new(FailureKind::NotConfigured, "")),
                });
            }
        }
        self.sees(Vec::new());
    }

    /// Applies observations.
    pub fn sees(&mut self, batch: Vec<Observation>) {
        self.app.update(Msg::Observed(batch), self.now);
    }

    /// Lets time pass.
    pub fn passes(&mut self, by: Duration) -> &mut Self {
        self.now = self.now.later(by);
        self
    }

    /// Sends `msg` to the app. If that requests a run, reports the run as started. A confirmed plan still holds
    /// when it is checked again.
    pub fn update(&mut self, msg: Msg) -> Vec<Effect> {
        let mut effects = self.app.update(msg, self.now);
        let is_recheck = |effect: &Effect| matches!(effect, Effect::Recheck(_));
        if let Some(place) = effects.iter().position(is_recheck)
            && let Effect::Recheck(Recheck { ticket, offer }) = effects.remove(place)
        {
            let answer = Box::new(Ok((*offer).clone()));
            let holds = Msg::Rechecked(Planned { ticket, answer });
            effects.extend(self.app.update(holds, self.now));
        }
        for effect in &effects {
            let record = if let Effect::Execute { plan, .. } = effect {
                let id = RunId("20261122-140231-7f3a".to_owned());
                RunRecord::new(id, "anna@ops1".to_owned(), self.now.wall, (**plan).clone())
            } else if let Effect::Resume { record, .. } = effect {
                (**record).clone()
            } else {
                continue;
            };
            let begun = Msg::Begun(Ok(Box::new(record)));
            self.app.update(begun, self.now);
        }
        effects
    }

    /// Delivers an event from a run of this console.
    pub fn ran(&mut self, event: RunEvent) -> Vec<Effect> {
        self.update(Msg::Runs(RunNews::Event(Box::new(event))))
    }

    /// Delivers these runs as if read from their journals.
    pub fn reads(&mut self, kept: Vec<StoredRun>) -> Vec<Effect> {
        let look = Look { kept, older: 0 };
        self.update(Msg::Runs(RunNews::Journals(Ok(look))))
    }

    /// Presses keys, in crokey's notation, one after the other.
    pub fn press(&mut self, chords: &str) -> Vec<Effect> {
        let mut effects = Vec::new();
        for chord in chords.split_whitespace() {
            let chord: KeyCombination = chord.parse().unwrap();
            let press = input::press(chord, Stroke::Fresh);
            effects.extend(self.update(Msg::Key(press)));
        }
        effects
    }

    /// Types text, key by key.
    pub fn types(&mut self, text: &str) -> Vec<Effect> {
        let mut effects = Vec::new();
        for c in text.chars() {
            let chord = KeyCombination::from(crossterm::event::KeyCode::Char(c));
            let press = input::press(chord, Stroke::Fresh);
            effects.extend(self.update(Msg::Key(press)));
        }
        effects
    }

    /// The subjects in the focused list, in display order.
    pub fn listed(&self) -> Vec<Subject> {
        let rows = self.app.list().open(&self.app, self.now);
        let index = self.app.list_state().index().iter();
        index.map(|row| rows.subject(*row).unwrap()).collect()
    }

    /// The screen.
    pub fn draw(&mut self, width: u16, height: u16) -> Buffer {
        self.update(Msg::Resized { width, height });
        self.redraw()
    }

    /// The screen without a resize, which would end a rest.
    pub fn redraw(&mut self) -> Buffer {
        let (width, height) = self.app.size();
        let area = Rect::new(0, 0, width, height);
        let mut buf = Buffer::empty(area);
        let drawn: Drawn = draw_on(&mut buf, area, &self.app, &self.theme, self.now);
        self.app.settle(drawn.fit);
        buf
    }

    /// The screen as text.
    pub fn text(&mut self, width: u16, height: u16) -> String {
        text(&self.draw(width, height))
    }

    /// The text between tabs and footer, without trailing empty rows.
    pub fn body(&mut self, width: u16, height: u16) -> String {
        let mut rows = rows(&self.draw(width, height));
        rows.pop();
        while rows.last().is_some_and(String::is_empty) {
            rows.pop();
        }
        rows.split_off(3).join("\n")
    }
}

/// A buffer's rows.
pub fn rows(buf: &Buffer) -> Vec<String> {
    let width = usize::from(buf.area.width);
    buf.content
        .chunks(width)
        .map(|row| {
            let text: String = row.iter().map(Cell::symbol).collect();
            text.trim_end().to_owned()
        })
        .collect()
}

/// A buffer as text.
pub fn text(buf: &Buffer) -> String {
    let mut text = rows(buf).join("\n");
    text.push('\n');
    text
}

/// Whether a row shows all of these, from left to right.
pub fn has_row(text: &str, parts: &[&str]) -> bool {
    text.lines().any(|row| {
        let mut rest = Some(row);
        for part in parts {
            rest = rest.and_then(|rest| rest.split_once(part)).map(|it| it.1);
        }
        rest.is_some()
    })
}

/// Asserts that, for each entry of `rows`, some row shows all its parts from left to right.
#[track_caller]
pub fn shows(text: &str, rows: &[&[&str]]) {
    for parts in rows {
        assert!(has_row(text, parts), "no row with {parts:?}:\n{text}");
    }
}

/// The first cell of the first occurrence of this text.
pub fn cell<'b>(buf: &'b Buffer, words: &str) -> &'b Cell {
    for (y, row) in rows(buf).iter().enumerate() {
        if let Some(at) = row.find(words) {
            let x = row[..at].chars().count();
            return &buf[(u16::try_from(x).unwrap(), u16::try_from(y).unwrap())];
        }
    }
    panic!("`{words}` is not on screen:\n{}", text(buf));
}
