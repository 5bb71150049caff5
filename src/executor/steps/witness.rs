//! Owns the observations during a drill: whether clients are served at the VIP, tested every few
//! milliseconds, and which host has the address, as each host reports it.

use super::adverts;
use super::words::Answer;
use crate::run::Run;
use crate::run::links::Links;
use futures_util::stream::{FuturesOrdered, StreamExt};
use rmqtop_commands::Read;
use rmqtop_connections::{Answered, Knock, Operate};
use rmqtop_model::{HostName, MayProbe, Moment};
use rmqtop_runbooks::{Drill, Noticed, RunEventKind};
use rmqtop_sources::keepalived::vip;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use tokio::task::JoinSet;
use tokio::time::error::Elapsed;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

/// The time between two connection attempts.
const PACE: Duration = Duration::from_millis(20);
/// A client that waits longer counts as not served.
const LIMIT: Duration = Duration::from_millis(500);
/// While clients are served, only every tenth attempt waits for the broker, which logs each of them.
const SPOKEN_TO: u32 = 10;
/// How long it may take to start listening to the hosts.
const BEGIN: Duration = Duration::from_secs(5);
/// The delay before retrying an unreachable host.
const AGAIN: Duration = Duration::from_secs(1);

type News = (Moment, Noticed);

/// Watches the drill until it is dropped.
#[derive(Debug)]
pub(crate) struct Witness {
    news: UnboundedReceiver<News>,
    is_served: Arc<AtomicBool>,
    _at_work: JoinSet<()>,
}

impl Witness {
    /// Starts watching.
    pub(crate) async fn begin(
        drill: &Drill,
        may_probe: MayProbe,
        links: &Links,
        knock: Arc<dyn Knock>,
        clock: fn() -> Moment,
    ) -> Self {
        let (sender, news) = mpsc::unbounded_channel();
        let (listens, mut all_listen) = mpsc::channel::<()>(1);
        let is_served = Arc::new(AtomicBool::new(true));
        let mut at_work = JoinSet::new();
        for host in &drill.hosts {
            if let Some(link) = links.get(host) {
                let ear = Ear {
                    host: host.clone(),
                    link: Arc::clone(link),
                    vip: drill.at.ip(),
                    sender: sender.clone(),
                    clock,
                };
                at_work.spawn(ear.listens(listens.clone()));
            }
        }
        if let Some(capture) = drill.capture.clone()
            && let Some(link) = links.get(&capture.on).cloned()
        {
            at_work.spawn(adverts::capture(
                capture,
                may_probe,
                link,
                clock,
                sender.clone(),
                listens.clone(),
            ));
        }
        drop(listens);
        // The channel closes when every listener has dropped its sender.
        timeout(BEGIN, all_listen.recv()).await.ok();
        let client = Client {
            at: drill.at,
            knock,
            is_served: Arc::clone(&is_served),
        };
        at_work.spawn(client.tries(clock, sender));
        Self {
            news,
            is_served,
            _at_work: at_work,
        }
    }
}

/// Reports which addresses a host has.
struct Ear {
    host: HostName,
    link: Arc<dyn Operate>,
    vip: IpAddr,
    sender: UnboundedSender<News>,
    clock: fn() -> Moment,
}

impl Ear {
    /// Follows the host's addresses, and starts again after the host was unreachable. Drops `begun`
    /// after the first attempt.
    async fn listens(self, begun: mpsc::Sender<()>) {
        let mut begun = Some(begun);
        let (mut was_away, mut was_open) = (false, false);
        loop {
            let opened = timeout(BEGIN, self.link.lines(&Read::WatchAddresses)).await;
            drop(begun.take());
            if let Ok(Ok(mut lines)) = opened {
                was_open = true;
                if std::mem::take(&mut was_away) {
                    self.hears_now().await;
                }
                while let Some(Ok(line)) = lines.recv().await {
                    self.hears(&line);
                }
                let host = self.host.clone();
                self.tells(Noticed::Silent { host });
            }
            was_away = true;
            sleep(AGAIN).await;
            // Do not retry a host that never answered: it may be refusing the login.
            if was_open {
                self.link.retry_now();
            }
        }
    }

    /// Reports the addresses of a host that is reachable again.
    async fn hears_now(&self) {
        if let Ok(output) = self.link.read(&Read::Addresses, BEGIN).await {
            output.stdout.lines().for_each(|line| self.hears(line));
        }
    }

    fn hears(&self, line: &str) {
        let host = self.host.clone();
        match vip::address_change(line) {
            Some((address, true)) if address == self.vip => self.tells(Noticed::Took { host }),
            Some((address, false)) if address == self.vip => self.tells(Noticed::GaveUp { host }),
            _ => {}
        }
    }

    fn tells(&self, noticed: Noticed) {
        self.sender.send(((self.clock)(), noticed)).ok();
    }
}

/// A test client that connects repeatedly.
struct Client {
    at: SocketAddr,
    knock: Arc<dyn Knock>,
    is_served: Arc<AtomicBool>,
}

impl Client {
    async fn tries(self, clock: fn() -> Moment, sender: UnboundedSender<News>) {
        let knock = |answered| timeout(LIMIT, self.knock.knock(self.at, answered));
        // A TLS port does not send the broker's greeting in plain text.
        let first = self.knock.knock(self.at, Answered::ByBroker);
        let hears_broker = timeout(BEGIN, first).await == Ok(true);
        let mut pace = interval(PACE);
        pace.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let mut tries = FuturesOrdered::new();
        let mut felt = Felt::new(clock());
        let mut number = 0_u32;
        loop {
            tokio::select! {
                Some((begun, answered, end)) = tries.next() => {
                    // The kernel accepts connections for a load balancer that hangs.
                    if end == AttemptEnd::Served && hears_broker && answered == Answered::ByAnybody {
                        continue;
                    }
                    if let Some(noticed) = felt.tried(begun, end) {
                        sender.send(noticed).ok();
                    }
                    self.is_served.store(end == AttemptEnd::Served, Ordering::Relaxed);
                }
                _ = pace.tick() => {
                    number = number.wrapping_add(1);
                    let asks = !felt.is_well() || number.is_multiple_of(SPOKEN_TO);
                    let answered = if asks && hears_broker { Answered::ByBroker } else { Answered::ByAnybody };
                    let (begun, knocked) = (clock(), knock(answered));
                    tries.push_back(async move { (begun, answered, end_of(&knocked.await)) });
                }
            }
        }
    }
}

/// How an attempt to connect ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum AttemptEnd {
    Served,
    Refused,
}

fn end_of(answered: &Result<bool, Elapsed>) -> AttemptEnd {
    if *answered == Ok(true) {
        AttemptEnd::Served
    } else {
        AttemptEnd::Refused
    }
}

/// Whether all, some or no clients are served, judged by the attempts to connect.
struct Felt {
    state: Noticed,
    /// The current streak of attempts: their result, start time and count.
    row: (AttemptEnd, Moment, u32),
}

/// This many attempts in a row count as all clients.
const ALL: u32 = 10;

impl Felt {
    fn new(now: Moment) -> Self {
        Self {
            state: Noticed::Served,
            row: (AttemptEnd::Served, now, ALL),
        }
    }

    fn is_well(&self) -> bool {
        self.state == Noticed::Served && self.row.0 == AttemptEnd::Served
    }

    /// Adds an attempt; returns what it changes, and since when.
    fn tried(&mut self, begun: Moment, end: AttemptEnd) -> Option<News> {
        let (before, since, count) = self.row;
        let (at, state) = if before == end {
            self.row.2 = count.saturating_add(1);
            let all = match end {
                AttemptEnd::Served => Noticed::Served,
                AttemptEnd::Refused => Noticed::Refused,
            };
            (self.row.2 >= ALL).then_some((since, all))?
        } else {
            self.row = (end, begun, 1);
            (count < ALL).then_some((since, Noticed::Hindered))?
        };
        (self.state != state).then(|| {
            self.state = state.clone();
            (at, state)
        })
    }
}

impl Run<'_> {
    /// Records the observations since the last event.
    pub(crate) fn hear(&mut self) {
        let mut news = Vec::new();
        if let Some(witness) = &mut self.witness {
            while let Ok(noticed) = witness.news.try_recv() {
                news.push(noticed);
            }
        }
        for (at, noticed) in news {
            let after = self.before + at.since(self.started);
            self.record(RunEventKind::Noticed { after, noticed });
        }
    }

    /// In a drill the answer of the cluster only counts once clients are served, too.
    pub(super) fn felt(&mut self, answer: Answer) -> Answer {
        self.hear();
        let is_served = |witness: &Witness| witness.is_served.load(Ordering::Relaxed);
        if matches!(answer, Answer::Holds(_)) && !self.witness.as_ref().is_none_or(is_served) {
            return Answer::Not("clients cannot connect through the VIP".to_owned());
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::{AttemptEnd, Felt};
    use rmqtop_model::Moment;
    use rmqtop_runbooks::Noticed;
    use std::time::Duration;

    /// What is reported for these attempts, made 20 ms apart; times are given as attempt numbers.
    fn noticed(attempts: &str) -> Vec<(u32, Noticed)> {
        let at = |number| Moment::ORIGIN.later(Duration::from_millis(20) * number);
        let mut felt = Felt::new(Moment::ORIGIN);
        let tries = (1..).zip(attempts.chars());
        let news = tries.filter_map(|(number, result)| {
            let end = if result == '+' {
                AttemptEnd::Served
            } else {
                AttemptEnd::Refused
            };
            felt.tried(at(number), end)
        });
        let number = |moment: Moment| u32::try_from(moment.elapsed.as_millis() / 20).unwrap();
        news.map(|(moment, noticed)| (number(moment), noticed))
            .collect()
    }

    #[test]
    fn an_outage_lasts_from_the_first_failure_to_the_first_success() {
        let all = noticed(&format!("++{}{}", "-".repeat(12), "+".repeat(12)));
        assert_eq!(all, [(3, Noticed::Refused), (15, Noticed::Served)]);
    }

    /// One of three servers is gone, and the load balancer does not know it yet.
    #[test]
    fn a_partial_outage_is_reported_as_partial() {
        let all = noticed(&format!(
            "{}{}{}",
            "-".repeat(10),
            "++-".repeat(9),
            "+".repeat(10)
        ));
        let (hindered, served) = (Noticed::Hindered, Noticed::Served);
        assert_eq!(all, [(1, Noticed::Refused), (11, hindered), (38, served)]);
    }

    #[test]
    fn brief_outage_is_reported() {
        let all = noticed(&format!("+--{}", "+".repeat(10)));
        assert_eq!(all, [(2, Noticed::Hindered), (4, Noticed::Served)]);
    }
}
