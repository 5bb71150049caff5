//! Owns the running pollers of a fleet: which of them are active, and the extra ones for the item
//! whose details are on screen.

use super::{Fleet, reasons, surges, suspicion};
use crate::polling::beat::Beat;
use crate::polling::poller::{Budget, Neighbours, PollControl};
use crate::source::Source;
use rmqtop_connections::LinkUsage;
use rmqtop_model::{Access, Demand, HostName, Observation, Pace, SourceId, SourceKind, Subject};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// Rows that scroll past faster than this are never queried.
const SETTLED: Duration = Duration::from_millis(500);
const FILES: [SourceKind; 2] = [SourceKind::ConfigFiles, SourceKind::Settings];
const FILES_INTERVAL: Duration = Duration::from_secs(300);

/// The running pollers of a fleet. Dropping it ends them.
#[derive(Debug)]
pub struct Watch {
    fleet: Arc<Fleet>,
    out: mpsc::Sender<Observation>,
    calls: Vec<PollerControl>,
    pace: Pace,
    beat: Beat,
    budget: Budget,
    /// The on-demand sources that are on screen now.
    shown: Vec<SourceKind>,
    /// The hosts that can report on streams, which takes an Erlang VM. Only the first is asked each time.
    stream_hosts: VecDeque<HostName>,
    /// When the selected item last changed.
    turned_at: Option<Instant>,
    end: CancellationToken,
    tasks: TaskTracker,
}

/// How a running poller is controlled.
#[derive(Debug)]
struct PollerControl {
    id: SourceId,
    now: Arc<Notify>,
    reason: Arc<Notify>,
    pace: watch::Sender<Pace>,
    end: CancellationToken,
}

impl PollerControl {
    fn new(id: SourceId, end: CancellationToken) -> Self {
        let (pace, _) = watch::channel(Pace::Running);
        let (now, reason) = (Arc::default(), Arc::default());
        Self {
            id,
            now,
            reason,
            pace,
            end,
        }
    }

    /// The signal with which other sources wake it. A listing keeps its pauses, however often their
    /// state changes.
    fn bell(&self) -> Arc<Notify> {
        let is_listing = self.id.kind.is_listing();
        Arc::clone(if is_listing { &self.reason } else { &self.now })
    }

    /// Ends its pause at once, unless nobody wants its answer.
    fn urgent_bell(&self) -> impl Fn() + use<> {
        let (now, pace) = (Arc::clone(&self.now), self.pace.subscribe());
        move || {
            if *pace.borrow() != Pace::Paused {
                now.notify_one();
            }
        }
    }

    fn is_always_asked(&self) -> bool {
        self.id.kind.spec().demand == Demand::Always
    }

    fn control(
        &self,
        out: &mpsc::Sender<Observation>,
        watch: &Watch,
        neighbours: Neighbours,
    ) -> PollControl {
        PollControl {
            now: Arc::clone(&self.now),
            reason: Arc::clone(&self.reason),
            pace: self.pace.subscribe(),
            beat: watch.beat,
            budget: watch.budget.clone(),
            end: self.end.clone(),
            out: out.clone(),
            neighbours,
        }
    }
}

impl Fleet {
    /// Polls and streams every source into `out` until the `Watch` is closed or dropped, or the
    /// receiver is dropped. Sources for a single pane wait for `Watch::look_at`, and those for a
    /// single item for `Watch::look_into`.
    pub fn watch(self: &Arc<Self>, out: &mpsc::Sender<Observation>) -> Watch {
        let is_polled = |source: &&Arc<dyn Source>| {
            let demand = source.id().kind.spec().demand;
            matches!(demand, Demand::Always | Demand::Watchers | Demand::Looking)
        };
        let polled: Vec<&Arc<dyn Source>> = self.sources.iter().filter(is_polled).collect();
        let end = CancellationToken::new();
        let calls = polled
            .iter()
            .map(|source| PollerControl::new(source.id(), end.clone()));
        let watch = Watch {
            fleet: Arc::clone(self),
            out: out.clone(),
            calls: calls.collect(),
            pace: Pace::Running,
            beat: Beat::start(),
            budget: Budget::default(),
            shown: Vec::new(),
            stream_hosts: self
                .inventory
                .nodes()
                .filter(|(host, _)| host.access != Access::None)
                .map(|(host, _)| host.name.clone())
                .collect(),
            turned_at: None,
            end,
            tasks: TaskTracker::new(),
        };
        watch.steer();
        let (suspicious, seen) = mpsc::channel(polled.len().max(1));
        let (telling, told) = mpsc::channel(polled.len().max(1));
        for (source, call) in polled.into_iter().zip(&watch.calls) {
            let out = if reasons::feeds(call.id.kind) {
                &telling
            } else if suspicion::feeds(call.id.kind) {
                &suspicious
            } else {
                out
            };
            let control = call.control(out, &watch, watch.neighbours(&call.id));
            watch.tasks.spawn(Arc::clone(source).watch(control));
        }
        let of = |kinds: &'static [SourceKind]| {
            let calls = watch.calls.iter();
            calls.filter(move |call| kinds.contains(&call.id.kind))
        };
        let lists = Neighbours(of(&[SourceKind::Queues]).map(PollerControl::bell).collect());
        let figures: Vec<_> = of(reasons::FIGURES)
            .map(PollerControl::urgent_bell)
            .collect();
        let hurry = move || figures.iter().for_each(|ring| ring());
        let follow = reasons::follow(told, suspicious, lists, hurry);
        watch
            .tasks
            .spawn(watch.end.clone().run_until_cancelled_owned(follow));
        let follow = suspicion::follow(Arc::clone(self), seen, out.clone(), watch.end.clone());
        watch.tasks.spawn(follow);
        watch.read_files_rarely();
        watch.follow_surges();
        watch.tasks.close();
        watch
    }
}

impl Watch {
    fn follow_surges(&self) {
        let Some(flow) = self
            .calls
            .iter()
            .find(|call| call.id.kind == SourceKind::Flow)
        else {
            return;
        };
        // The brokers' logs often say why a consumer has stopped.
        let first = self
            .calls
            .iter()
            .filter(|call| matches!(call.id.kind, SourceKind::Queues | SourceKind::Admission));
        let first = Neighbours(first.map(|call| Arc::clone(&call.reason)).collect());
        let follow = surges::follow(
            Arc::clone(&self.fleet.api),
            flow.pace.subscribe(),
            move || first.wake(),
            flow.urgent_bell(),
        );
        self.tasks
            .spawn(self.end.clone().run_until_cancelled_owned(follow));
    }

    /// Findings need the configuration files even while no pane shows them.
    fn read_files_rarely(&self) {
        let files = Neighbours(
            self.calls
                .iter()
                .filter(|it| FILES.contains(&it.id.kind))
                .map(PollerControl::bell)
                .collect(),
        );
        let Some(pace) = self
            .calls
            .iter()
            .find(|it| it.is_always_asked())
            .map(|it| it.pace.subscribe())
        else {
            return;
        };
        self.tasks
            .spawn(self.end.clone().run_until_cancelled_owned(async move {
                loop {
                    if *pace.borrow() != Pace::Paused {
                        files.wake();
                    }
                    sleep(FILES_INTERVAL).await;
                }
            }));
    }

    /// Polls every source now, including those that wait for the operator, who may have corrected a
    /// password or a host key.
    pub fn poll_now(&self) {
        self.fleet.forgive();
        self.fleet.links.iter().for_each(|link| link.retry_now());
        let calls = self.calls.iter().filter(|call| self.is_wanted(call));
        calls.for_each(|call| call.now.notify_one());
    }

    /// Polls the small sources that show what a step did to a member or the VIP.
    pub fn poll_members(&self) {
        const KINDS: [SourceKind; 4] = [
            SourceKind::Keepalived,
            SourceKind::Management,
            SourceKind::Services,
            SourceKind::Haproxy,
        ];
        let calls = self
            .calls
            .iter()
            .filter(|call| KINDS.contains(&call.id.kind));
        calls.for_each(|call| call.now.notify_one());
    }

    /// Changes the pace of all sources. A query in flight is reported even after a pause.
    pub fn set_pace(&mut self, pace: Pace) {
        self.pace = pace;
        self.steer();
    }

    /// Sets the sources that the screen needs, replacing the previous set. Those that are polled anyway
    /// are polled more often.
    pub fn look_at(&mut self, kinds: &[SourceKind]) {
        let was_asked =
            self.shown.contains(&SourceKind::Streams) && !kinds.contains(&SourceKind::Streams);
        if was_asked && !self.stream_hosts.is_empty() {
            self.stream_hosts.rotate_left(1);
        }
        self.shown = kinds.to_vec();
        self.steer();
    }

    /// Switches the on-demand polling of details to `thing`.
    pub fn look_into(&mut self, thing: Option<&Subject>) {
        for call in self.calls.extract_if(.., |call| call.id.about.is_some()) {
            call.end.cancel();
        }
        let before = self.turned_at.replace(Instant::now());
        let scrolls = before.is_some_and(|at| at.elapsed() < SETTLED);
        let wait = if scrolls { SETTLED } else { Duration::ZERO };
        for source in thing.map_or_else(Vec::new, |thing| self.fleet.about(thing)) {
            let call = PollerControl::new(source.id(), self.end.child_token());
            let control = call.control(&self.out, self, Neighbours::default());
            let settled = async move {
                sleep(wait).await;
                source.watch(control).await;
            };
            self.tasks
                .spawn(call.end.clone().run_until_cancelled_owned(settled));
            self.calls.push(call);
        }
        self.steer();
    }

    fn is_wanted(&self, call: &PollerControl) -> bool {
        if call.id.kind == SourceKind::Streams && self.stream_hosts.front() != Some(&call.id.host) {
            return false;
        }
        let is_shown = call.id.about.is_some() || self.shown.contains(&call.id.kind);
        is_shown || call.id.kind.spec().demand != Demand::Looking
    }

    fn tell_links(&self, usage: LinkUsage) {
        self.fleet.links.iter().for_each(|link| link.expect(usage));
    }

    fn steer(&self) {
        self.tell_links(match self.pace {
            Pace::Running | Pace::Eager | Pace::Resting => LinkUsage::Polling,
            Pace::Paused => LinkUsage::Occasional,
        });
        for call in &self.calls {
            let kind = call.id.kind;
            let is_quickened = match kind.spec().demand {
                Demand::Always => !kind.is_listing(),
                Demand::Watchers => true,
                Demand::Looking | Demand::Plans | Demand::Runbooks => false,
            };
            let is_watched = is_quickened && self.shown.contains(&kind);
            let pace = match self.pace {
                _ if !self.is_wanted(call) => Pace::Paused,
                Pace::Running | Pace::Resting if is_watched => Pace::Eager,
                Pace::Eager if !is_watched && kind != SourceKind::Queues => Pace::Running,
                Pace::Resting
                    if self.shown.contains(&kind) && kind.spec().demand != Demand::Looking =>
                {
                    Pace::Running
                }
                pace @ (Pace::Running | Pace::Eager | Pace::Resting | Pace::Paused) => pace,
            };
            call.pace
                .send_if_modified(|now| std::mem::replace(now, pace) != pace);
        }
    }

    /// The other sources for the same host; for a node also the queue list, which could otherwise
    /// be minutes out of date.
    fn neighbours(&self, own: &SourceId) -> Neighbours {
        let is_one = |call: &&PollerControl| {
            let follows = (own.kind, call.id.kind) == (SourceKind::Management, SourceKind::Queues);
            // A program that restarted, or begins to refuse clients, may have a new file.
            let explains = FILES.contains(&call.id.kind)
                && call.id.host == own.host
                && matches!(
                    own.kind,
                    SourceKind::Management | SourceKind::Haproxy | SourceKind::Canary
                );
            explains
                || follows
                || (call.id.host == own.host && call.id != *own && call.is_always_asked())
        };
        let calls = self.calls.iter().filter(is_one);
        Neighbours(calls.map(PollerControl::bell).collect())
    }

    /// Stops all pollers and waits for them to finish.
    pub async fn close(self) {
        self.end.cancel();
        self.tasks.wait().await;
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.end.cancel();
        self.tell_links(LinkUsage::Occasional);
    }
}
