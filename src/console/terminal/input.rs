//! Owns the conversion of terminal events to messages. Key releases are ignored; repeats are marked
//! as held.

use crate::screen::Drawn;
use crate::screen::tab_bar::tab_at;
use crate::state::App;
use crate::state::msg::{KeyPress, Msg, Stroke, Turn};
use crokey::{KeyCombination, OneToThree};
use crossterm::event::{
    Event, KeyCode, KeyEventKind, KeyModifiers, MouseButton, MouseEvent, MouseEventKind,
};
use futures_util::{Stream, StreamExt, stream};
use ratatui::layout::Rect;
use tokio::sync::mpsc;

/// How many events may queue up for the loop.
const QUEUED: usize = 256;

/// The terminal's events, read in a task of their own. The loop asks for the next one at each
/// message of any kind, and crossterm's stream answers by spinning on a lock that its reader holds
/// (crossterm 0.29, `event::poll_internal`).
pub fn events<S>(mut terminal: S) -> impl Stream<Item = S::Item> + Unpin
where
    S: Stream<Item: Send> + Unpin + Send + 'static,
{
    let (sender, mut events) = mpsc::channel(QUEUED);
    tokio::spawn(async move {
        loop {
            let event = tokio::select! {
                () = sender.closed() => return,
                event = terminal.next() => event,
            };
            let Some(event) = event else { return };
            if sender.send(event).await.is_err() {
                return;
            }
        }
    });
    stream::poll_fn(move |context| events.poll_recv(context))
}

/// The message for a terminal event; `None` if it has no meaning on the screen of `app` as `drawn`.
pub fn message(event: Event, app: &App, drawn: &Drawn) -> Option<Msg> {
    match event {
        Event::Key(key) => {
            let stroke = match key.kind {
                KeyEventKind::Press => Stroke::Fresh,
                KeyEventKind::Repeat => Stroke::Held,
                KeyEventKind::Release => return None,
            };
            Some(Msg::Key(press(key.into(), stroke)))
        }
        Event::Paste(text) => Some(Msg::Paste(text)),
        Event::Resize(width, height) => Some(Msg::Resized { width, height }),
        Event::Mouse(mouse) => mouse_message(mouse, app, drawn),
        Event::FocusGained | Event::FocusLost => None,
    }
}

/// A key press in the one form that the keymap uses. Terminals differ in whether `?` comes with
/// shift; for anything but letters the character alone decides.
pub fn press(chord: KeyCombination, stroke: Stroke) -> KeyPress {
    let mut chord = chord.normalized();
    let plain = (chord.modifiers - KeyModifiers::SHIFT).is_empty();
    let typed = if let OneToThree::One(KeyCode::Char(c)) = chord.codes {
        (plain && !c.is_control()).then_some(c)
    } else {
        None
    };
    if typed.is_some_and(|c| !c.is_alphabetic()) {
        chord.modifiers.remove(KeyModifiers::SHIFT);
    }
    KeyPress {
        chord,
        typed,
        stroke,
    }
}

fn mouse_message(mouse: MouseEvent, app: &App, drawn: &Drawn) -> Option<Msg> {
    match mouse.kind {
        MouseEventKind::ScrollUp => Some(Msg::Wheel(Turn::Up)),
        MouseEventKind::ScrollDown => Some(Msg::Wheel(Turn::Down)),
        MouseEventKind::Down(MouseButton::Left) => {
            let is_there = |(area, _): &&(Rect, _)| area.contains((mouse.column, mouse.row).into());
            let row = drawn.rows.iter().find(is_there);
            let row = row.map(|(_, row)| Msg::RowClicked(*row));
            row.or_else(|| tab_at(app, mouse.column, mouse.row).map(Msg::TabClicked))
        }
        MouseEventKind::Down(_)
        | MouseEventKind::Up(_)
        | MouseEventKind::Drag(_)
        | MouseEventKind::Moved
        | MouseEventKind::ScrollLeft
        | MouseEventKind::ScrollRight => None,
    }
}

#[cfg(test)]
mod tests {
    use super::{message, press};
    use crate::keys::command::{COMMANDS, Command};
    use crate::keys::keymap::Keymap;
    use crate::panes::panes;
    use crate::screen::Drawn;
    use crate::state::msg::{Msg, Stroke};
    use crate::state::{App, Setup};
    use crokey::{KeyCombination, key};
    use crossterm::event::{
        Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers, MouseButton, MouseEvent,
        MouseEventKind,
    };
    use rmqtop_model::{Inventory, Mode, Moment};

    fn console() -> App {
        App::new(
            Setup::new("prod", Mode::Operate),
            Inventory::default(),
            panes(),
        )
    }

    fn key(kind: KeyEventKind) -> Event {
        Event::Key(KeyEvent::new_with_kind(
            KeyCode::Char('y'),
            KeyModifiers::NONE,
            kind,
        ))
    }

    #[test]
    fn a_held_key_is_marked_and_a_release_is_ignored() {
        let console = console();
        let stroke = |event| match message(event, &console, &Drawn::default()) {
            Some(Msg::Key(press)) => Some(press.stroke),
            _ => None,
        };
        assert_eq!(stroke(key(KeyEventKind::Press)), Some(Stroke::Fresh));
        assert_eq!(stroke(key(KeyEventKind::Repeat)), Some(Stroke::Held));
        assert_eq!(stroke(key(KeyEventKind::Release)), None);
    }

    #[test]
    fn shifted_symbols_and_letters_are_found_however_the_terminal_reports_them() {
        let map = COMMANDS.iter().collect::<Keymap>();
        let found = |c, modifiers| {
            let chord = KeyCombination::one_key(KeyCode::Char(c), modifiers);
            map.in_pane(press(chord, Stroke::Fresh).chord)
        };
        let (shift, none) = (KeyModifiers::SHIFT, KeyModifiers::NONE);
        assert_eq!(found('?', shift), Some(Command::Help));
        assert_eq!(found('?', none), Some(Command::Help));
        assert_eq!(found('G', none), Some(Command::Bottom));
        assert_eq!(found('G', shift), Some(Command::Bottom));
        assert_eq!(found('g', none), Some(Command::Top));
    }

    #[test]
    fn only_characters_are_typed() {
        let typed = |chord| press(chord, Stroke::Fresh).typed;
        assert_eq!(typed(key!(a)), Some('a'));
        assert_eq!(typed(key!(shift - a)), Some('A'));
        assert_eq!(typed(key!(ctrl - a)), None);
        assert_eq!(typed(key!(enter)), None);
    }

    #[test]
    fn a_click_on_a_tab_opens_it_whatever_the_width() {
        let mut app = console();
        let click = |app: &App, column, row| {
            let click = Event::Mouse(MouseEvent {
                kind: MouseEventKind::Down(MouseButton::Left),
                column,
                row,
                modifiers: KeyModifiers::NONE,
            });
            match message(click, app, &Drawn::default()) {
                Some(Msg::TabClicked(pane)) => Some(pane.name()),
                _ => None,
            }
        };
        let (width, height) = (120, 40);
        app.update(Msg::Resized { width, height }, Moment::ORIGIN);
        assert_eq!(click(&app, 3, 1), Some("overview"));
        assert_eq!(click(&app, 16, 1), Some("nodes"));
        assert_eq!(click(&app, 3, 5), None);
        // The tabs have no keys here.
        let (width, height) = (40, 20);
        app.update(Msg::Resized { width, height }, Moment::ORIGIN);
        assert_eq!(click(&app, 3, 1), Some("overview"));
        assert_eq!(click(&app, 14, 1), Some("nodes"));
        assert_eq!(click(&app, 30, 1), Some("connections"));
    }
}
