//! Owns the loop: wait for anything, apply all that is queued, draw once, and carry out effects.
//! Decides nothing about the screen: `App::update` does.

use super::{Backend, input, terminal};
use crate::app::App;
use crate::app::changes::News;
use crate::app::effect::{Effect, Leaving};
use crate::app::msg::Msg;
use crate::clock;
use crate::model::observation::Observation;
use crate::view::{self, theme::Theme};
use anyhow::{Context, bail};
use crossterm::event::Event;
use futures_util::{FutureExt, Stream, StreamExt};
use ratatui::Terminal;
use std::time::Duration;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

/// The shortest time between two frames, for at most 60 a second; a key is drawn at once.
const FRAME: Duration = Duration::from_millis(17);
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

/// Whether the next frame may wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Urgency {
    /// The operator is waiting for it.
    Now,
    /// The frame may wait for one frame interval.
    Soon,
}

/// The loop and everything it owns.
pub struct Runtime<T: ratatui::backend::Backend> {
    terminal: Terminal<T>,
    app: App,
    theme: Theme,
    backend: Box<dyn Backend>,
    answers: (mpsc::Sender<Msg>, mpsc::Receiver<Msg>),
    drawn_at: Option<Instant>,
    drawn: view::Drawn,
    suspends: bool,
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
            app,
            theme,
            backend,
            answers: mpsc::channel(256),
            drawn_at: None,
            drawn: view::Drawn::default(),
            suspends: false,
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
        self.backend.start();
        let mut runs = self.backend.follow();
        let answers = self.answers.0.clone();
        tokio::spawn(async move {
            while let Some(news) = runs.recv().await {
                if answers.send(Msg::Runs(news)).await.is_err() {
                    return;
                }
            }
        });
    }

    /// Draws the state as it is now.
    ///
    /// # Errors
    /// The terminal cannot be written to.
    pub fn draw(&mut self) -> anyhow::Result<()> {
        let now = clock::now();
        let mut drawn = view::Drawn::default();
        let (app, theme) = (&self.app, &self.theme);
        let mut size = (0, 0);
        let screen = &mut self.terminal;
        let result = terminal::whole(|| {
            let result = screen.draw(|frame| {
                size = (frame.area().width, frame.area().height);
                drawn = view::draw(frame, app, theme, now);
            });
            result.map(drop)
        });
        result.context("draw on the terminal")?;
        let (width, height) = size;
        if size != self.app.size() {
            self.apply(Msg::Resized { width, height });
        }
        self.app.settle(drawn.scroll_limit);
        self.drawn = drawn;
        self.drawn_at = Some(Instant::now());
        Ok(())
    }

    /// Runs until the console exits.
    ///
    /// # Errors The terminal failed.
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
            let Some(msg) = self.gather(msg) else {
                continue;
            };
            let mut quiet = matches!(msg, Msg::Observed(_));
            if let Some(leaving) = self.apply(msg) {
                return Ok(leaving);
            }
            quiet &= self.app.news() == News::None;
            while let Ok(msg) = self.answers.1.try_recv() {
                quiet = false;
                if let Some(leaving) = self.apply(msg) {
                    return Ok(leaving);
                }
            }
            if std::mem::take(&mut self.suspends) {
                terminal::suspend().await?;
                // The alternate screen is empty again: the next frame is drawn whole. `clear` would
                // ask the terminal for its cursor, and the answer goes to whoever reads the keys.
                self.terminal.swap_buffers();
            }
            // A healthy cluster is polled several times a second, and drawing each new value would be
            // most of the work of an idle console. The next full second shows them all.
            if quiet {
                continue;
            }
            due = self.draw_when_due(urgency)?;
        }
    }

    /// Holds back the observations that can wait, and passes them on with the next tick, or with the next
    /// ones that cannot.
    fn gather(&mut self, msg: Msg) -> Option<Msg> {
        if let Msg::Observed(seen) = msg {
            let can_wait = seen.iter().all(|it| self.app.can_wait(it));
            self.gathered.extend(seen);
            return (!can_wait).then(|| Msg::Observed(std::mem::take(&mut self.gathered)));
        }
        let is_due = matches!(msg, Msg::Ticked) && !self.gathered.is_empty();
        Some(if is_due {
            Msg::Gathered(std::mem::take(&mut self.gathered))
        } else {
            msg
        })
    }

    /// Draws now, or returns when the next frame is due.
    fn draw_when_due(&mut self, urgency: Urgency) -> anyhow::Result<Option<Instant>> {
        let earliest = self.drawn_at.map(|at| at + FRAME);
        match earliest {
            Some(earliest) if urgency == Urgency::Soon && Instant::now() < earliest => {
                Ok(Some(earliest))
            }
            _ => {
                self.draw()?;
                Ok(None)
            }
        }
    }

    /// Applies a message and carries out its effects; returns why the console ends, if it does.
    fn apply(&mut self, msg: Msg) -> Option<Leaving> {
        let effects = self.app.update(msg, clock::now());
        effects.into_iter().find_map(|effect| self.perform(effect))
    }

    fn perform(&mut self, effect: Effect) -> Option<Leaving> {
        match effect {
            Effect::Quit(leaving) => return Some(leaving),
            Effect::PollNow => self.backend.poll_now(),
            Effect::PausePolling => self.backend.pause(),
            Effect::ResumePolling => self.backend.resume(),
            Effect::LookAt(kinds) => self.backend.look_at(&kinds),
            Effect::LookInto(thing) => self.backend.look_into(thing.as_ref()),
            Effect::Copy(text) => self.backend.copy(&text),
            Effect::Bell => terminal::ring(),
            Effect::Glance(cluster) => {
                let answer = self.backend.glance(&cluster).map(Box::new);
                self.answer(answer.map(move |line| Msg::Glanced { cluster, line }));
            }
            Effect::Suspend => self.suspends = true,
            Effect::Save(form) => {
                let saved = self.backend.save(&self.app, form);
                return self.apply(Msg::Reported(saved));
            }
            Effect::Keep(views) => {
                if let Err(reason) = self.backend.keep(&views) {
                    return self.apply(Msg::Reported(Err(reason)));
                }
            }
            Effect::StopRun { run } => self.backend.stop_run(&run),
            Effect::Plan { ticket, action } => {
                let answer = self.backend.plan(action).map(Box::new);
                self.answer(answer.map(move |answer| Msg::Planned { ticket, answer }));
            }
            Effect::Review { ticket, run } => {
                let answer = self.backend.review(run).map(Box::new);
                self.answer(answer.map(move |answer| Msg::Reviewed { ticket, answer }));
            }
            Effect::Abandon { record } => {
                let run = record.run.clone();
                let answer = self.backend.abandon(*record);
                self.answer(answer.map(move |answer| Msg::Abandoned { run, answer }));
            }
            Effect::Execute { plan, confirmation } => {
                let begun = self.backend.execute(*plan, confirmation);
                return self.apply(Msg::Begun(begun));
            }
            Effect::Resume {
                record,
                confirmation,
            } => {
                let begun = self.backend.resume_run(*record, confirmation);
                return self.apply(Msg::Begun(begun));
            }
        }
        None
    }

    /// Awaits an answer without blocking the loop.
    fn answer(&self, answer: impl Future<Output = Msg> + Send + 'static) {
        let answers = self.answers.0.clone();
        tokio::spawn(async move {
            // If the console has ended, nobody waits for the answer.
            let _gone = answers.send(answer.await).await;
        });
    }
}
