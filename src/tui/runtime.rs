//! Owns the loop: wait for anything, apply all that is queued, draw once, and carry out effects.
//! Decides nothing about the screen: `App::update` does.

use super::screen::Screen;
use super::{Backend, input, terminal};
use crate::app::App;
use crate::app::changes::News;
use crate::app::effect::{Effect, Leaving};
use crate::app::msg::Msg;
use crate::app::pace::Tick;
use crate::clock;
use crate::model::observation::Observation;
use crate::view::theme::Theme;
use anyhow::{Context, bail};
use crossterm::event::Event;
use futures_util::{FutureExt, Stream, StreamExt};
use ratatui::Terminal;
use std::ops::ControlFlow::{self, Break, Continue};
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

/// What must be drawn after a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Redraw {
    Nothing,
    Clock,
    All,
}

/// The loop and everything it owns.
pub struct Runtime<T: ratatui::backend::Backend> {
    screen: Screen<T>,
    app: App,
    backend: Box<dyn Backend>,
    answers: (mpsc::Sender<Msg>, mpsc::Receiver<Msg>),
    /// The earliest time for a frame that may wait.
    next_frame: Instant,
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
            screen: Screen::new(terminal, theme),
            app,
            backend,
            answers: mpsc::channel(256),
            next_frame: Instant::now(),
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
        &self.screen.terminal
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
        let size = self.screen.draw(&self.app, clock::now());
        let (width, height) = size.context("draw on the terminal")?;
        if (width, height) != self.app.size() {
            let _goes_on = self.apply(Msg::Resized { width, height });
        }
        self.app.settle(self.screen.drawn.fit);
        self.next_frame = Instant::now() + FRAME;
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
                    Some(Ok(event @ Event::Resize(..))) => (input::message(event, &self.app, &self.screen.drawn), Urgency::Soon),
                    Some(Ok(event)) => (input::message(event, &self.app, &self.screen.drawn), Urgency::Now),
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
            if std::mem::take(&mut self.suspends) {
                terminal::suspend().await?;
                // The alternate screen is empty again: the next frame is drawn whole. `clear` would
                // ask the terminal for its cursor, and the answer goes to whoever reads the keys.
                self.screen.terminal.swap_buffers();
            }
            let is_overdue = has_ticked && due.is_some();
            if redraw == Redraw::All
                || is_overdue
                || (redraw == Redraw::Clock && !self.move_clock()?)
            {
                due = self.draw_when_due(urgency)?;
            }
        }
    }

    /// Applies a message, and the answers that are queued behind it.
    fn take(&mut self, msg: Msg) -> ControlFlow<Leaving, Redraw> {
        let mut redraw = if let Msg::Observed(seen) = msg {
            self.gather(seen)?
        } else if matches!(msg, Msg::Ticked) {
            self.tick()?
        } else {
            let rested = self.app.rests(clock::now());
            self.apply(msg)?;
            // At rest, observations may have waited for several seconds.
            if rested && !self.gathered.is_empty() {
                self.pass_on(Msg::Observed)?;
            }
            Redraw::All
        };
        while let Ok(msg) = self.answers.1.try_recv() {
            self.apply(msg)?;
            redraw = Redraw::All;
        }
        Continue(redraw)
    }

    /// Holds back the observations that can wait, until the next tick or the next ones that cannot.
    fn gather(&mut self, seen: Vec<Observation>) -> ControlFlow<Leaving, Redraw> {
        let can_wait = seen.iter().all(|it| self.app.can_wait(it));
        self.gathered.extend(seen);
        if can_wait {
            return Continue(Redraw::Nothing);
        }
        self.pass_on(Msg::Observed)?;
        Continue(match self.app.news() {
            News::None => Redraw::Nothing,
            News::Some => Redraw::All,
        })
    }

    fn tick(&mut self) -> ControlFlow<Leaving, Redraw> {
        let now = clock::now();
        let tick = self.app.tick(&self.gathered, self.screen.drawn_at, now);
        match tick {
            Tick::Clock => {}
            Tick::Judge | Tick::Frame if self.gathered.is_empty() => self.apply(Msg::Ticked)?,
            Tick::Judge | Tick::Frame => self.pass_on(Msg::Gathered)?,
        }
        let is_still = tick != Tick::Frame && self.app.rests(now);
        Continue(if is_still { Redraw::Clock } else { Redraw::All })
    }

    /// Applies the observations that have waited.
    fn pass_on(&mut self, msg: fn(Vec<Observation>) -> Msg) -> ControlFlow<Leaving> {
        let gathered = std::mem::take(&mut self.gathered);
        self.apply(msg(gathered))
    }

    fn move_clock(&mut self) -> anyhow::Result<bool> {
        let moved = self.screen.move_clock(&self.app, clock::now());
        moved.context("draw on the terminal")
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
        let effects = self.app.update(msg, clock::now());
        effects
            .into_iter()
            .try_for_each(|effect| self.perform(effect))
    }

    fn perform(&mut self, effect: Effect) -> ControlFlow<Leaving> {
        match effect {
            Effect::Quit(leaving) => return Break(leaving),
            Effect::PollNow => self.backend.poll_now(),
            Effect::SetPace(pace) => self.backend.set_pace(pace),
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
        Continue(())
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
