//! Owns what is on the terminal: whole frames, and the clock that moves between them. Decides neither
//! what is shown nor when.

use super::terminal;
use crate::app::App;
use crate::model::moment::Moment;
use crate::view::scene::Scene;
use crate::view::theme::Theme;
use crate::view::{self, Drawn, header};
use ratatui::Terminal;
use ratatui::backend::Backend;
use ratatui::buffer::Buffer;

/// A terminal, and what was last drawn on it.
#[derive(Debug)]
pub(super) struct Screen<T: Backend> {
    pub(super) terminal: Terminal<T>,
    theme: Theme,
    /// What is known about the last frame.
    pub(super) drawn: Drawn,
    /// The time of the last frame.
    pub(super) drawn_at: Moment,
    /// The time of the newest answer in that frame.
    answered_at: Option<Moment>,
    /// The clock, if it has moved since that frame.
    clock: Option<MovedClock>,
}

/// The cells of the clock in the last frame, and those on the terminal now.
#[derive(Debug)]
struct MovedClock {
    framed: Buffer,
    shown: Buffer,
}

impl<T: Backend> Screen<T> {
    pub(super) fn new(terminal: Terminal<T>, theme: Theme) -> Self {
        Self {
            terminal,
            theme,
            drawn: Drawn::default(),
            drawn_at: Moment::ORIGIN,
            answered_at: None,
            clock: None,
        }
    }

    /// Draws everything; returns the columns and rows of the terminal.
    pub(super) fn draw(&mut self, app: &App, now: Moment) -> Result<(u16, u16), T::Error> {
        terminal::whole(|| {
            // ratatui sends only the cells that differ from its last frame, so that must be on screen.
            if let Some(MovedClock { framed, shown }) = self.clock.take() {
                let changed = shown.diff(&framed).into_iter();
                self.terminal.backend_mut().draw(changed)?;
            }
            let frame = self.terminal.draw(|frame| {
                self.drawn = view::draw(frame, app, &self.theme, now);
            })?;
            (self.drawn_at, self.answered_at) = (now, header::newest_answer(app));
            Ok((frame.area.width, frame.area.height))
        })
    }

    /// Moves the clock, and the age beside it. Returns `false` if that takes a whole frame.
    pub(super) fn move_clock(&mut self, app: &App, now: Moment) -> Result<bool, T::Error> {
        let cells = |at| header::clock_alone(&Scene::new(app, &self.theme, at), self.answered_at);
        let clock = self.clock.get_or_insert_with(|| MovedClock {
            framed: cells(self.drawn_at),
            shown: cells(self.drawn_at),
        });
        let new = cells(now);
        if new.area != clock.shown.area || !view::fits(app.size()) {
            return Ok(false);
        }
        let terminal = self.terminal.backend_mut();
        terminal.draw(clock.shown.diff(&new).into_iter())?;
        terminal.flush()?;
        clock.shown = new;
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::{App, Moment, Screen, Terminal, Theme};
    use crate::app::Setup;
    use crate::app::msg::Msg;
    use crate::guard::Mode;
    use crate::model::inventory::Inventory;
    use crate::view::glyphs::Charset;
    use crate::view::pane::panes;
    use crate::view::theme::color::Depth;
    use ratatui::backend::TestBackend;
    use std::time::Duration;

    /// The last digit of the clock returns to that of the first frame, while the terminal shows another.
    #[test]
    fn a_moved_clock_and_the_next_frame_look_like_whole_frames() {
        let setup = Setup::new("prod", Mode::Operate);
        let mut app = App::new(setup, Inventory::default(), panes());
        let (width, height) = (80, 24);
        app.update(Msg::Resized { width, height }, Moment::ORIGIN);
        let at = |second| Moment::ORIGIN.later(Duration::from_secs(second));
        let drawn = |second| {
            let theme = Theme::embedded("dark", Depth::TrueColor, Charset::Unicode).unwrap();
            let terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
            let mut screen = Screen::new(terminal, theme);
            screen.draw(&app, at(second)).unwrap();
            screen
        };
        let cells = |screen: &Screen<TestBackend>| screen.terminal.backend().buffer().clone();
        let mut screen = drawn(101);
        assert_ne!(cells(&screen), cells(&drawn(109)));
        assert!(screen.move_clock(&app, at(109)).unwrap());
        assert_eq!(cells(&screen), cells(&drawn(109)));
        screen.draw(&app, at(111)).unwrap();
        assert_eq!(cells(&screen), cells(&drawn(111)));
    }
}
