//! Owns the loop: wait for anything, apply all that is queued, draw once, and carry out effects.
//! Decides nothing about the screen: `App::update` does.

use super::editor::BodyFile;
use super::{Backend, Reply, input, modes, title};
use crate::dialogs::Modal;
use crate::screen::{self, Drawn};
use crate::state::App;
use crate::state::effect::{Effect, Leaving};
use crate::state::msg::Msg;
use crate::state::timeline::News;
use crate::theme::Theme;
use anyhow::{Context, bail};
use crossterm::event::Event;
use futures_util::stream::BoxStream;
use futures_util::{Stream, StreamExt};
use ratatui::Terminal;
use rmqtop_model::{Observation, clock};
use std::ops::ControlFlow;
use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

/// The shortest time between two frames, for at most 60 a second; a key is drawn at once.
const FRAME: Duration = Duration::from_millis(17);
/// At rest, a frame follows the first answer of a poll by this much, so that it shows the others too.
const ANSWERS: Duration = Duration::from_millis(400);
/// Messages applied before the next frame, so that a flood cannot starve the screen.
const BATCH: usize = 4096;

/// The timer resolution.
const TIMER_GRAIN: Duration = Duration::from_millis(1);

/// The signals that end or interrupt the console.
#[derive(Debug)]
pub struct Signals {
    term: Signal,
    hangup: Signal,
    interrupt: Signal,
}

impl Signals {
    /// Starts listening for the signals.
    ///
    /// # Errors
    ///
    /// If the system refuses.
    pub fn new() -> anyhow::Result<Self> {
        let listen = |kind| signal(kind).context("listen for signals");
        Ok(Self {
            term: listen(SignalKind::terminate())?,
            hangup: listen(SignalKind::hangup())?,
            interrupt: listen(SignalKind::interrupt())?,
        })
    }

    /// Waits for the next signal.
    pub async fn next(&mut self) -> Msg {
        tokio::select! {
            _ = self.term.recv() => Msg::Terminated,
            _ = self.hangup.recv() => Msg::Terminated,
            _ = self.interrupt.recv() => Msg::Interrupted,
        }
    }
}

/// How long the free space for a copy, and the state of the AMQP port, are believed.
const COPY_FOLDER_AGE: Duration = Duration::from_secs(60);

/// Whether the next frame may wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Urgency {
    /// The operator is waiting for it.
    Now,
    /// The frame may wait for one frame interval.
    Soon,
}

/// When the result of a message must be drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Redraw {
    AtTick,
    AtOnce,
}

/// The loop and everything it owns.
pub struct Runtime<T: ratatui::backend::Backend> {
    terminal: Terminal<T>,
    theme: Theme,
    /// What is known about the last frame.
    drawn: Drawn,
    app: App,
    backend: Box<dyn Backend>,
    answers: (mpsc::Sender<Msg>, mpsc::Receiver<Msg>),
    /// The earliest time for a frame that may wait.
    next_frame: Instant,
    /// An effect that needs the terminal, and waits for the loop.
    handover: Option<Effect>,
    body_file: BodyFile,
    copy_folder_asked: Option<Instant>,
    /// The observations that wait for the next tick.
    gathered: Vec<Observation>,
}

impl<T: ratatui::backend::Backend> std::fmt::Debug for Runtime<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Runtime").finish_non_exhaustive()
    }
}

impl<T> Runtime<T>
where
    T: ratatui::backend::Backend,
    T::Error: std::error::Error + Send + Sync + 'static,
{
    /// Builds the loop without starting it.
    pub fn new(terminal: Terminal<T>, app: App, theme: Theme, backend: Box<dyn Backend>) -> Self {
        Self {
            terminal,
            theme,
            drawn: Drawn::default(),
            app,
            backend,
            answers: mpsc::channel(256),
            next_frame: Instant::now(),
            handover: None,
            body_file: BodyFile::default(),
            copy_folder_asked: None,
            gathered: Vec::new(),
        }
    }

    /// The state, for inspection.
    pub fn app(&self) -> &App {
        &self.app
    }

    /// The terminal, for inspection.
    pub fn terminal(&self) -> &Terminal<T> {
        &self.terminal
    }

    /// Starts the sources.
    pub fn begin(&mut self) {
        let _goes_on = self.perform(Effect::Start);
        self.app.ask_again();
        self.app.earlier.is_searching = true;
    }

    /// Draws the state as it is now.
    ///
    /// # Errors
    /// The terminal cannot be written to.
    pub fn draw(&mut self) -> anyhow::Result<()> {
        let size = modes::whole(|| {
            let frame = self.terminal.draw(|frame| {
                self.drawn = screen::draw(frame, &self.app, &self.theme, clock::now());
            });
            frame.map(|frame| (frame.area.width, frame.area.height))
        });
        let (width, height) = size.context("draw on the terminal")?;
        if (width, height) != self.app.size() {
            let _goes_on = self.apply(Msg::Resized { width, height });
        }
        self.app.settle(self.drawn.fit);
        self.next_frame = Instant::now() + FRAME;
        Ok(())
    }

    /// Gives the terminal to the shell or the editor, if a key has asked for that, and takes it back.
    async fn hand_over_terminal(&mut self) -> anyhow::Result<()> {
        let Some(effect) = self.handover.take() else {
            return Ok(());
        };
        let title = title(&self.app.setup);
        let msg = if let Effect::EditBody(text) = effect {
            let edited = self
                .body_file
                .edit(text, self.backend.editor_shell(), &title)
                .await;
            Msg::BodyEdited(edited.map_err(|error| format!("{error:#}")))
        } else {
            modes::suspend(&title).await?;
            Msg::Continued
        };
        // The alternate screen is empty again: the next frame is drawn whole. `clear` would
        // ask the terminal for its cursor, and the answer goes to whoever reads the keys.
        self.terminal.swap_buffers();
        let _goes_on = self.apply(msg);
        Ok(())
    }

    /// Runs until the console exits.
    ///
    /// # Errors
    ///
    /// The terminal failed.
    pub async fn run(
        &mut self,
        mut input: impl Stream<Item = std::io::Result<Event>> + Unpin,
        mut observations: mpsc::Receiver<Observation>,
        mut signals: Signals,
        is_intact: impl Fn() -> bool,
    ) -> anyhow::Result<Leaving> {
        let mut due: Option<Instant> = None;
        let (mut watching, mut has_ticked) = (true, true);
        let timer = sleep_until(Instant::now());
        tokio::pin!(timer);
        loop {
            let wake = Instant::now() + self.app.wake_after(clock::now());
            let wake = due.map_or(wake, |due| due.min(wake));
            // Setting a timer wakes another thread, so it is set only if needed. One that ran out while
            // a message was applied must still tick.
            if std::mem::take(&mut has_ticked) || wake + TIMER_GRAIN < timer.deadline() {
                timer.as_mut().reset(wake);
            }
            let mut seen = Vec::new();
            // Signals first, so that nothing can keep the console from ending; then the operator,
            // whose key must not wait behind a flood of observations.
            let (msg, urgency) = tokio::select! {
                biased;
                msg = signals.next() => (Some(msg), Urgency::Now),
                event = input.next() => match event {
                    // Dragging a window sends hundreds of resize events a second.
                    Some(Ok(event @ Event::Resize(..))) => (input::message(event, &self.app, &self.drawn), Urgency::Soon),
                    Some(Ok(event)) => (input::message(event, &self.app, &self.drawn), Urgency::Now),
                    // The terminal is gone, so nobody is watching.
                    Some(Err(_)) | None => return Ok(Leaving::Terminated),
                },
                msg = self.answers.1.recv() => (msg, Urgency::Soon),
                count = observations.recv_many(&mut seen, BATCH), if watching => {
                    watching = count > 0;
                    ((count > 0).then_some(Msg::Observed(seen)), Urgency::Soon)
                }
                () = &mut timer => (Some(Msg::Ticked), Urgency::Soon),
            };
            if !is_intact() {
                bail!("part of the program failed; the terminal was restored");
            }
            let Some(msg) = msg else { continue };
            has_ticked = matches!(msg, Msg::Ticked);
            let redraw = match self.take(msg) {
                Continue(redraw) => redraw,
                Break(leaving) => return Ok(leaving),
            };
            self.hand_over_terminal().await?;
            if redraw == Redraw::AtOnce {
                due = self.draw_when_due(urgency)?;
            } else if self.app.redraws_only_on_polls() {
                due.get_or_insert(Instant::now() + ANSWERS);
            }
        }
    }

    /// Applies a message, and the answers that are queued behind it.
    fn take(&mut self, msg: Msg) -> ControlFlow<Leaving, Redraw> {
        if let (Msg::Ticked, Some(Modal::Surveying(_))) = (&msg, self.app.modals.last()) {
            self.perform(Effect::ListAwaited)?;
        }
        let mut redraw = Redraw::AtOnce;
        if let Msg::Observed(seen) = msg {
            redraw = self.gather(seen)?;
        } else if matches!(msg, Msg::Ticked) && !self.gathered.is_empty() {
            self.pass_on(Msg::Gathered)?;
        } else {
            self.apply(msg)?;
        }
        while let Ok(msg) = self.answers.1.try_recv() {
            self.apply(msg)?;
            redraw = Redraw::AtOnce;
        }
        Continue(redraw)
    }

    /// Holds back the observations that can wait, until the next tick or the next ones that cannot.
    fn gather(&mut self, seen: Vec<Observation>) -> ControlFlow<Leaving, Redraw> {
        let can_wait = seen.iter().all(|it| self.app.can_wait(it));
        self.gathered.extend(seen);
        if can_wait {
            return Continue(Redraw::AtTick);
        }
        self.pass_on(Msg::Observed)?;
        Continue(match self.app.news() {
            News::None => Redraw::AtTick,
            News::Some => Redraw::AtOnce,
        })
    }

    /// Applies the observations that have waited.
    fn pass_on(&mut self, msg: fn(Vec<Observation>) -> Msg) -> ControlFlow<Leaving> {
        let gathered = std::mem::take(&mut self.gathered);
        self.apply(msg(gathered))
    }

    /// Draws now, or returns when the next frame is due.
    fn draw_when_due(&mut self, urgency: Urgency) -> anyhow::Result<Option<Instant>> {
        if urgency == Urgency::Soon && Instant::now() < self.next_frame {
            return Ok(Some(self.next_frame));
        }
        self.draw().map(|()| None)
    }

    /// Applies a message and carries out its effects; breaks with the reason if the console ends.
    fn apply(&mut self, msg: Msg) -> ControlFlow<Leaving> {
        let is_key = matches!(msg, Msg::Key(_));
        let effects = self.app.update(msg, clock::now());
        if self.is_copy_folder_due(is_key) {
            self.copy_folder_asked = Some(Instant::now());
            self.perform(Effect::FindCopyFolder)?;
        }
        if let Some(hosts) = self.app.hosts_to_ask_for_runs() {
            self.perform(Effect::AskForRuns(hosts))?;
        }
        for effect in effects {
            self.perform(effect)?;
        }
        Continue(())
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the backend performs all others"
    )]
    fn perform(&mut self, effect: Effect) -> ControlFlow<Leaving> {
        match effect {
            Effect::Quit(leaving) => return Break(leaving),
            Effect::Bell => modes::ring(),
            Effect::Suspend | Effect::EditBody(_) => self.handover = Some(effect),
            _ => match self.backend.perform(effect, &self.app) {
                Reply::None => {}
                Reply::Now(msg) => return self.apply(*msg),
                Reply::Later(messages) => self.forward(messages),
            },
        }
        Continue(())
    }

    /// The place for purged messages is looked for once the cluster is known, and again now and then while keys are
    /// pressed.
    fn is_copy_folder_due(&self, is_key: bool) -> bool {
        if let Some(asked) = self.copy_folder_asked {
            return is_key && asked.elapsed() > COPY_FOLDER_AGE;
        }
        let model = &self.app.model;
        model.queues.last().is_some()
            && model.brokers.values().any(|broker| broker.last().is_some())
    }

    /// Queues the messages as they come, without blocking the loop.
    fn forward(&self, mut messages: BoxStream<'static, Msg>) {
        let answers = self.answers.0.clone();
        tokio::spawn(async move {
            while let Some(msg) = messages.next().await {
                if answers.send(msg).await.is_err() {
                    return;
                }
            }
        });
    }
}
