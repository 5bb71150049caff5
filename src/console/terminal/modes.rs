//! Owns the terminal's state: raw mode, alternate screen, bracketed paste, mouse. Each mode is restored
//! exactly once: on return, error, panic or signal.

use anyhow::{Context, bail};
use crossterm::Command;
use crossterm::cursor::{Hide, Show};
use crossterm::event::{
    DisableBracketedPaste, DisableMouseCapture, EnableBracketedPaste, EnableMouseCapture,
};
use crossterm::terminal::{
    BeginSynchronizedUpdate, EndSynchronizedUpdate, EnterAlternateScreen, LeaveAlternateScreen,
    SetTitle, disable_raw_mode, enable_raw_mode,
};
use rustix::process::{Signal, getpid, kill_process};
use std::fmt;
use std::io::{self, IsTerminal, Write, stdin, stdout};
use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::timeout;

/// Whether rmqtop controls the terminal now. A panic hook has no other way to know.
static ENTERED: AtomicBool = AtomicBool::new(false);
static HOOK: Once = Once::new();

/// Controls the terminal; restores it when dropped.
#[derive(Debug)]
pub struct Guard(());

impl Guard {
    /// Takes control of the terminal.
    ///
    /// # Errors
    /// Standard input or output is not a terminal, or it refuses; then it is unchanged.
    pub fn enter(title: &str) -> anyhow::Result<Self> {
        if !stdin().is_terminal() || !stdout().is_terminal() {
            bail!(
                "the console needs a terminal on standard input and output; \
                 `rmqtop status`, `check` and `watch` work without one"
            );
        }
        HOOK.call_once(|| {
            let previous = std::panic::take_hook();
            std::panic::set_hook(Box::new(move |panic| {
                leave();
                previous(panic);
            }));
        });
        let guard = Self(());
        take(title)?;
        Ok(guard)
    }

    /// Whether rmqtop still controls the terminal: a panic elsewhere restores it.
    pub fn is_intact(&self) -> bool {
        ENTERED.load(Ordering::SeqCst)
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        leave();
    }
}

/// Standard output for as long as rmqtop controls the terminal, and nowhere afterwards.
///
/// ratatui shows the cursor when its `Terminal` is dropped. If that fails, as on a terminal that was closed, it prints
/// to standard error, and so panics. A `Guard` must therefore be dropped before the `Terminal` that writes here.
#[derive(Debug)]
pub(super) struct Screen;

impl Write for Screen {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if ENTERED.load(Ordering::SeqCst) {
            stdout().write(bytes)
        } else {
            Ok(bytes.len())
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        if ENTERED.load(Ordering::SeqCst) {
            stdout().flush()
        } else {
            Ok(())
        }
    }
}

/// The window's title is kept and restored by the terminal (xterm control sequences, "Window
/// manipulation").
enum Titles {
    Keep,
    Restore,
}

impl Command for Titles {
    fn write_ansi(&self, f: &mut impl fmt::Write) -> fmt::Result {
        f.write_str(match self {
            Self::Keep => "\u{1b}[22;2t",
            Self::Restore => "\u{1b}[23;2t",
        })
    }
}

/// Switches the terminal to what the console needs.
pub(super) fn take(title: &str) -> anyhow::Result<()> {
    ENTERED.store(true, Ordering::SeqCst);
    enable_raw_mode().context("switch the terminal to raw mode")?;
    crossterm::execute!(
        stdout(),
        EnterAlternateScreen,
        EnableBracketedPaste,
        EnableMouseCapture,
        Hide,
        Titles::Keep,
        SetTitle(title)
    )
    .context("enter the alternate screen")
}

/// Draws a whole frame at once on terminals that can (synchronized updates); others ignore it.
pub(crate) fn whole<T>(draw: impl FnOnce() -> T) -> T {
    if !ENTERED.load(Ordering::SeqCst) {
        return draw();
    }
    // If the terminal is gone, drawing reports it.
    let _begun = crossterm::queue!(stdout(), BeginSynchronizedUpdate);
    let drawn = draw();
    let _ended = crossterm::execute!(stdout(), EndSynchronizedUpdate);
    drawn
}

/// Rings the bell.
pub(crate) fn ring() {
    // If the terminal is gone, drawing reports it.
    let _rung = crossterm::execute!(stdout(), crossterm::style::Print('\u{7}'));
}

/// How long to wait for the process to be stopped; without a shell it never is.
const STOPPED: Duration = Duration::from_secs(1);

/// Restores the terminal and stops the process until the shell resumes it.
///
/// # Errors The terminal or the system refuses.
pub(crate) async fn suspend(title: &str) -> anyhow::Result<()> {
    if !ENTERED.load(Ordering::SeqCst) {
        return Ok(());
    }
    let continued = SignalKind::from_raw(Signal::CONT.as_raw());
    let mut continued = signal(continued).context("listen for signals")?;
    leave();
    kill_process(getpid(), Signal::TSTP).context("stop this process")?;
    // Another thread may take the signal, a moment later.
    drop(timeout(STOPPED, continued.recv()).await);
    take(title)
}

/// Restores the terminal, once. Each part is undone even if another one fails: there is nobody left
/// to report to.
pub(super) fn leave() {
    if !ENTERED.swap(false, Ordering::SeqCst) {
        return;
    }
    let mut out = stdout();
    let _screen = crossterm::execute!(
        out,
        DisableMouseCapture,
        DisableBracketedPaste,
        LeaveAlternateScreen,
        Titles::Restore,
        Show
    );
    let _raw = disable_raw_mode();
    let _flushed = out.flush();
}
