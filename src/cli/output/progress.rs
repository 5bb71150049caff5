//! Shows on a terminal what a plan is waiting for. Used by `plan`, `run` and `resume`.

use rmqtop_console::widgets::summary::awaited;
use rmqtop_console::widgets::text::cut_end;
use rmqtop_executor::Engine;
use std::io::{self, IsTerminal, Write};
use std::time::Duration;
use tokio::time::{Instant, timeout};

const TICK: Duration = Duration::from_secs(1);

/// Awaits `planning`. After its first second, one line on standard error names the missing answers, until it ends.
pub(crate) async fn with_progress<T>(engine: &Engine, planning: impl Future<Output = T>) -> T {
    with_status(|| awaited(&engine.fleet.pending()), planning).await
}

/// Like `with_progress`, with any words.
pub(crate) async fn with_status<T>(
    status: impl Fn() -> String,
    planning: impl Future<Output = T>,
) -> T {
    let mut planning = Box::pin(planning);
    if !io::stderr().is_terminal() {
        return planning.await;
    }
    let begun = Instant::now();
    let mut line = String::new();
    loop {
        let planned = timeout(TICK, &mut planning).await;
        // A password command may have a prompt on this line, so only our own text is erased.
        let back = "\x08".repeat(line.len());
        drop(write!(
            io::stderr(),
            "{back}{}{back}",
            " ".repeat(line.len())
        ));
        if let Ok(planned) = planned {
            return planned;
        }
        let columns = crossterm::terminal::size()
            .ok()
            .filter(|(columns, _)| *columns > 1);
        let room = usize::from(columns.map_or(80, |(columns, _)| columns) - 1);
        let words = format!("{} s: {}", begun.elapsed().as_secs(), status());
        line = cut_end(&words, room, "");
        drop(write!(io::stderr(), "{line}"));
    }
}
