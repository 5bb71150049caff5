//! Decides when each read of a management API is sent, and how long it is awaited. Every request of
//! `Api` passes through it.
//!
//! Equal requests that wait at the same time are sent once. Nobody joins one that has been sent, so an
//! answer is never older than its question. Heavy requests go one at a time; the others never wait for
//! them. A late request is awaited for as long as its node shows that it works, up to a deadline that
//! follows what `costs` has measured.

mod costs;
#[cfg(test)]
mod tests;

use super::node_view::NODES;
use crate::http::{Answer, Body, HttpClient};
use crate::polling::poller::is_polling;
use costs::{Costs, LONGEST};
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared, join_all};
use rmqtop_model::{FailureKind, HostName, SourceFailure};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use tokio::sync::{OnceCell, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// How long a request waits for equal ones from the sources that began together with its own.
const GATHERING: Duration = Duration::from_millis(2);
/// A path that a node answers without asking its peers.
pub(super) const WHOAMI: &str = "whoami";

type Outcome = Result<Answer, SourceFailure>;
/// When a probe ended, and the failure if its node does not work.
type Probe = Shared<BoxFuture<'static, (Instant, Option<SourceFailure>)>>;

/// A GET of one node's API.
#[derive(Debug, Clone, Copy)]
pub(super) struct Request<'a> {
    pub(super) host: &'a HostName,
    /// The URL up to `/api/`.
    pub(super) base: &'a str,
    pub(super) path: &'a str,
    /// The deadline on a cluster that answers promptly.
    pub(super) limit: Duration,
    /// Whether the user may list the nodes, which shows that one waits for a peer.
    pub(super) sees_nodes: bool,
}

impl Request<'_> {
    fn url(&self) -> String {
        format!("{}{}", self.base, self.path)
    }
}

#[derive(Debug)]
pub(super) struct Scheduler {
    pub(super) client: HttpClient,
    /// Each host with the URL up to `/api/`.
    bases: Vec<(HostName, String)>,
    costs: Mutex<Costs>,
    /// By URL: the requests that have not been sent yet.
    waiting: Mutex<BTreeMap<String, Weak<OnceCell<Outcome>>>>,
    /// Held while a broker builds the answer to a heavy request.
    heavy_lane: tokio::sync::Mutex<()>,
    /// Lets only one poll line up for that lane, so that a plan or a run never waits behind all of them.
    pub(super) poll_lane: tokio::sync::Mutex<()>,
    /// Polls share it for their costly requests. Whoever holds it alone sees the brokers without that work.
    pub(super) quiet: tokio::sync::RwLock<()>,
    /// When the broker last answered a list or a query for samples.
    costly_at: Mutex<Option<Instant>>,
    /// The latest probe of each host.
    probes: Mutex<BTreeMap<HostName, Probe>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Scheduler {
    /// A prompt node answers a small request within `patience`.
    pub(super) fn new(
        client: HttpClient,
        bases: Vec<(HostName, String)>,
        patience: Duration,
    ) -> Arc<Self> {
        Arc::new(Self {
            client,
            bases,
            costs: Mutex::new(Costs::new(patience)),
            waiting: Mutex::default(),
            heavy_lane: tokio::sync::Mutex::default(),
            poll_lane: tokio::sync::Mutex::default(),
            quiet: tokio::sync::RwLock::default(),
            costly_at: Mutex::default(),
            probes: Mutex::default(),
        })
    }

    pub(super) fn costs(&self) -> MutexGuard<'_, Costs> {
        locked(&self.costs)
    }

    fn is_costly(&self, path: &str) -> bool {
        self.costs().is_heavy(path)
            || (path.contains("_age=")
                && (path.starts_with("vhosts?") || path.starts_with("overview?")))
    }

    pub(super) fn has_worked_since(&self, at: Instant) -> bool {
        *locked(&self.costly_at) > Some(at) || self.heavy_lane.try_lock().is_err()
    }

    /// Ends when a small request that is sent now would be late. What is measured meanwhile counts.
    pub(super) async fn be_patient(&self) {
        self.wait(Costs::patience).await;
    }

    /// Ends when a late answer that needs all members is no longer worth the wait: soon if one of them is
    /// silent here too. If all answer, they are either slow or cut off from each other, and only time tells.
    pub(super) async fn await_members(&self) {
        let mut calls = Vec::new();
        for (host, base) in &self.bases {
            calls.push(self.responds(host, base));
        }
        let (responses, ()) = tokio::join!(join_all(calls), self.be_patient());
        if !responses.contains(&false) {
            self.wait(Costs::longest_patience).await;
        }
    }

    async fn responds(&self, host: &HostName, base: &str) -> bool {
        tokio::select! {
            outcome = self.time(host, base, WHOAMI) => outcome.err().is_none_or(|failure| !failure.kind.suggests_host_dead()),
            () = self.be_patient() => false,
        }
    }

    /// Sends a request only to see how long it takes.
    async fn time(&self, host: &HostName, base: &str, path: &str) -> Outcome {
        let begun = Instant::now();
        let note = || self.costs().note_answer(host, path, begun.elapsed());
        Box::pin(
            self.client
                .send(&format!("{base}{path}"), LONGEST, Body::Short, note),
        )
        .await
    }

    /// Waits for `usual`, or longer on a slow cluster.
    pub(super) async fn wait_stretched(&self, usual: Duration) {
        self.wait(|costs| costs.stretch(usual)).await;
    }

    /// Waits for a time that may grow meanwhile, and returns it.
    async fn wait(&self, length: impl Fn(&Costs) -> Duration) -> Duration {
        let begun = Instant::now();
        let mut longest = Duration::ZERO;
        loop {
            let length = length(&self.costs()).max(longest);
            longest = length;
            if begun.elapsed() >= length {
                return length;
            }
            sleep_until(begun + length).await;
        }
    }

    /// Logs in if that is due, and returns what the node then said about the user.
    pub(super) async fn log_in(
        &self,
        host: &HostName,
        url: &str,
    ) -> Result<Option<Answer>, SourceFailure> {
        let greeting = Box::pin(self.client.greeting(url)).await?;
        if let Some(took) = self.client.take_login_time(url) {
            self.costs().note_answer(host, WHOAMI, took);
        }
        Ok(greeting)
    }

    pub(super) async fn get(self: &Arc<Self>, request: Request<'_>, body: Body) -> Outcome {
        let _place = if is_polling() && self.is_costly(request.path) {
            Some((self.poll_lane.lock().await, self.quiet.read().await))
        } else {
            None
        };
        // A stream has only one reader.
        if matches!(body, Body::Long(Some(_))) {
            return Box::pin(self.send(request, body)).await;
        }
        let outcome = {
            let mut waiting = locked(&self.waiting);
            waiting.retain(|_, outcome| outcome.strong_count() > 0);
            let entry = waiting.entry(request.url()).or_default();
            let outcome = entry.upgrade().unwrap_or_default();
            *entry = Arc::downgrade(&outcome);
            outcome
        };
        // If the caller that sends it is cancelled, another one takes over.
        let send = || Box::pin(self.send(request, body));
        outcome.get_or_init(send).await;
        let own = Arc::unwrap_or_clone(outcome).into_inner();
        own.expect("it was just initialised")
    }

    async fn send(self: &Arc<Self>, request: Request<'_>, body: Body) -> Outcome {
        let Request { host, path, .. } = request;
        let url = request.url();
        let turn = self.await_turn(request).await;
        locked(&self.waiting).remove(&url);
        let lane = turn?;
        let begun = Instant::now();
        let (responded, response) = oneshot::channel::<()>();
        // The broker has done its work when the response begins.
        let on_response = move || {
            self.costs().note_answer(host, path, begun.elapsed());
            if self.is_costly(path) {
                *locked(&self.costly_at) = Some(Instant::now());
            }
            drop((lane, responded));
        };
        let stalled = async {
            tokio::select! {
                biased;
                _begun = response => std::future::pending().await,
                failure = self.stalled(request) => failure,
            }
        };
        let ceiling = request.limit.max(LONGEST) * 2;
        let deadline = tokio::select! {
            biased;
            outcome = self.client.send(&url, ceiling, body, on_response) => return outcome,
            failure = stalled => return Err(failure),
            deadline = self.deadline(request) => deadline,
        };
        self.costs().note_timeout(host, path, deadline);
        Err(self.client.explain_timeout(&url, deadline).await)
    }

    /// Ends when `request` has had its time. Whether it gets more is decided at its usual limit.
    async fn deadline(&self, request: Request<'_>) -> Duration {
        let Request {
            host, path, limit, ..
        } = request;
        sleep(limit).await;
        limit
            + self
                .wait(|costs| costs.deadline(host, path, limit).saturating_sub(limit))
                .await
    }

    /// Returns when `request` may be sent, with the lane if it is heavy.
    async fn await_turn(
        self: &Arc<Self>,
        request: Request<'_>,
    ) -> Result<Option<tokio::sync::MutexGuard<'_, ()>>, SourceFailure> {
        self.log_in(request.host, &request.url()).await?;
        sleep(GATHERING).await;
        if !self.costs().is_heavy(request.path) {
            return Ok(None);
        }
        let turn = async {
            let lane = self.heavy_lane.lock().await;
            let rest = self.costs().rest(request.host);
            sleep(rest).await;
            lane
        };
        tokio::select! {
            biased;
            lane = turn => Ok(Some(lane)),
            failure = self.stalled(request) => Err(failure),
        }
    }

    /// Ends once waiting for `request` is known to be useless.
    async fn stalled(self: &Arc<Self>, request: Request<'_>) -> SourceFailure {
        if !costs::needs_peers(request.path) {
            return std::future::pending().await;
        }
        loop {
            self.be_patient().await;
            if let (_, Some(failure)) = self.probe(request).await {
                return failure;
            }
        }
    }

    /// The probe that is under way or has just passed, or else a new one. It outlives the request that
    /// caused it, so that its measurement is not lost.
    fn probe(self: &Arc<Self>, request: Request<'_>) -> Probe {
        let valid_for = self.costs().patience() * 2;
        let is_current = |probe: &&Probe| {
            let ended = Probe::clone(probe).now_or_never();
            ended.is_none_or(|(at, failure)| failure.is_none() && at.elapsed() < valid_for)
        };
        let mut probes = locked(&self.probes);
        if let Some(probe) = probes.get(request.host).filter(is_current) {
            return probe.clone();
        }
        let scheduler = Arc::clone(self);
        let host = request.host.clone();
        let base = request.base.to_owned();
        let task = tokio::spawn(async move {
            let failure = scheduler.examine(&host, &base, request.sees_nodes).await;
            (Instant::now(), failure)
        });
        let ended = task.map(|ended| ended.unwrap_or_else(|_aborted| (Instant::now(), None)));
        let probe = ended.boxed().shared();
        probes.insert(request.host.clone(), probe.clone());
        probe
    }

    /// Tells a slow node from one that hangs, or waits for a silent member. Until that member's
    /// `net_ticktime` expires (a minute by default), a node answers at once about itself, but stalls on
    /// cluster-wide queries (seen on 4.3.6: 10 to 25 s).
    async fn examine(
        &self,
        host: &HostName,
        base: &str,
        sees_nodes: bool,
    ) -> Option<SourceFailure> {
        let ask = |path| self.time(host, base, path);
        let overdue = async {
            let limit = self.client.time_limit();
            if timeout(limit, ask(WHOAMI)).await.is_err() {
                if self.costs().has_answered_within(host, limit) {
                    return None;
                }
                let url = format!("{base}{WHOAMI}");
                return Some(self.client.explain_timeout(&url, limit).await);
            }
            if !sees_nodes {
                return None;
            }
            self.be_patient().await;
            self.await_members().await;
            let text = format!("{host} answers, but is waiting for a silent or overloaded member");
            Some(SourceFailure::new(FailureKind::HeldUp, text))
        };
        tokio::select! {
            biased;
            failure = overdue => failure,
            _answered = ask(NODES), if sees_nodes => None,
        }
    }
}
