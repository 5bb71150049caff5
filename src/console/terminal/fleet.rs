//! Owns the loop of the screen with all clusters: a much smaller version of the console's loop.

use super::input;
use super::modes::{self, Guard, Screen};
use super::runtime::Signals;
use crate::fleet::view::draw;
use crate::fleet::{ClusterLine, Fleet, Request};
use crate::theme::Theme;
use crossterm::event::{Event, EventStream, KeyCode, KeyEventKind, KeyModifiers, MouseEventKind};
use futures_util::StreamExt;
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use rmqtop_model::clock;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::sleep;

/// Ages are shown in seconds.
const TICK: Duration = Duration::from_secs(1);

/// Shows the clusters until one is opened; returns `None` if the operator quits. Calls `again` to
/// request an immediate refresh of all clusters.
///
/// # Errors
/// Standard input or output is not a terminal, or the terminal failed meanwhile.
pub async fn run(
    fleet: &mut Fleet,
    lines: &mut mpsc::Receiver<ClusterLine>,
    theme: &Theme,
    again: impl Fn(),
) -> anyhow::Result<Option<String>> {
    let mut signals = Signals::new()?;
    let entered = Guard::enter("rmqtop fleet")?;
    let mut screen = Terminal::new(CrosstermBackend::new(Screen))?;
    // Declared last, so that an error drops it first.
    let guard = entered;
    let mut input = input::events(EventStream::new());
    let wish = loop {
        modes::whole(|| {
            screen.draw(|frame| {
                let area = frame.area();
                draw(frame.buffer_mut(), area, fleet, theme, clock::now());
            })
        })?;
        let wish = tokio::select! {
            biased;
            _ = signals.next() => Request::Leave,
            event = input.next() => match event {
                Some(Ok(event)) => answer(fleet, &event),
                Some(Err(_)) | None => Request::Leave,
            },
            Some(line) = lines.recv() => {
                fleet.see(line);
                Request::Nothing
            }
            () = sleep(TICK) => Request::Nothing,
        };
        match wish {
            Request::Nothing => {}
            Request::LookAgain => again(),
            Request::Open(cluster) => break Some(cluster),
            Request::Leave => break None,
        }
    };
    drop(guard);
    Ok(wish)
}

fn answer(fleet: &mut Fleet, event: &Event) -> Request {
    match event {
        Event::Key(key) if key.kind != KeyEventKind::Release => {
            let is_interrupt = key.modifiers.contains(KeyModifiers::CONTROL);
            if is_interrupt && key.code == KeyCode::Char('c') {
                return Request::Leave;
            }
            return fleet.press(key.code);
        }
        Event::Mouse(mouse) if mouse.kind == MouseEventKind::ScrollDown => fleet.step(1),
        Event::Mouse(mouse) if mouse.kind == MouseEventKind::ScrollUp => fleet.step(-1),
        Event::Key(_)
        | Event::Mouse(_)
        | Event::Paste(_)
        | Event::Resize(..)
        | Event::FocusGained
        | Event::FocusLost => {}
    }
    Request::Nothing
}
