//! Polls one HAProxy. Statistics come over HTTP, with the runtime socket as a fallback; server addresses and the limit
//! of the process, which HTTP omits, come from the socket. If the page refuses connections, the client port is probed,
//! because a disabled page does not mean that HAProxy is down. The VIPs are probed when there is no SSH to show which
//! host holds them.

mod counters;
mod csv;
mod greetings;
#[cfg(test)]
mod tests;

pub(crate) use counters::HaproxyCounters;
pub(crate) use greetings::ServerGreetings;

use crate::http::{HttpClient, Limits};
use crate::source::{AskOne, HostAccess};
use futures_util::future::join_all;
use rmqtop_commands::Read;
use rmqtop_connections::{Endpoint, Page, Way};
use rmqtop_model::{
    BalancerEntry, BalancerReport, FailureKind, IntoTree, Payload, ServerRow, Shown, SourceFailure,
    SourceId, SourceKind, StatsVia, model,
};
use std::collections::BTreeMap;
use std::future::ready;
use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// A page of 2,735 lines is 332 kB; no real page comes near this limit.
const LIMITS: Limits = Limits {
    time: model::HUNG,
    bytes: 8 << 20,
};
/// Longer than a healthy page takes.
const STAGGER: Duration = Duration::from_secs(1);
/// The time limit from connecting to the last line over the socket.
const SOCKET_LIMIT: Duration = Duration::from_secs(15);
/// How long addresses from the socket are cached while the servers stay the same.
const ADDRESS_AGE: Duration = Duration::from_secs(60);
/// How long to wait before asking the socket again after a failure, or while HAProxy is full.
const ADDRESS_RETRY: Duration = Duration::from_secs(10);

/// The time limit for probing the client port.
const KNOCK_LIMIT: Duration = Duration::from_secs(1);

/// One HAProxy.
#[derive(Debug)]
pub(crate) struct Haproxy {
    access: HostAccess,
    way: Way,
    entry: BalancerEntry,
    client: HttpClient,
    /// The address for clients, if declared.
    clients: Option<ClientAddress>,
    cache: Mutex<Cache>,
    /// If the page has not responded within this time, the socket is queried too.
    patience: Duration,
}

/// The address for clients.
#[derive(Debug, Clone)]
pub(crate) struct ClientAddress {
    /// The load balancer's host.
    pub(crate) address: String,
    pub(crate) vips: Vec<IpAddr>,
    pub(crate) port: u16,
}

/// The result of a connection attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Knock {
    Accepted,
    Refused,
    Silent,
}

async fn knock(way: &Way, host: String, port: u16) -> Knock {
    match timeout(KNOCK_LIMIT, way.knock(&Endpoint { host, port })).await {
        Ok(Ok(())) => Knock::Accepted,
        Ok(Err(fault)) if fault.kind == FailureKind::Refused => Knock::Refused,
        Ok(Err(_)) | Err(_) => Knock::Silent,
    }
}

/// Backend and server.
type ServerId = (Shown, Shown);

/// What is kept from one poll to the next.
#[derive(Debug, Default)]
struct Cache {
    /// As the socket last reported them.
    addresses: BTreeMap<ServerId, Option<Shown>>,
    ask_again: Option<Instant>,
    /// The limit of the process, if the socket last showed it reached.
    full_at: Option<u64>,
    /// Whether the last report showed sessions.
    had_sessions: bool,
    /// Whether the VIPs accepted the last connection attempt.
    were_open: bool,
    tried_at: Option<Instant>,
}

impl AskOne for Haproxy {
    async fn fetch_password(&self) -> Result<(), SourceFailure> {
        // The socket needs none.
        if self.has_socket() {
            return Ok(());
        }
        self.client.prepare().await
    }

    fn source(&self) -> SourceId {
        self.access.source(SourceKind::Haproxy)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        match self.ask_both_ways().await {
            Ok(report) => Ok(Payload::Haproxy(BalancerReport {
                vips_open: self.vips_open(&report).await,
                ..report
            })),
            Err(failure) if failure.kind == FailureKind::Refused => {
                Err(self.explain_refusal(failure).await)
            }
            Err(failure) => Err(failure),
        }
    }

    async fn is_open(&self) -> bool {
        match &self.entry.stats_url {
            Some(url) => self.client.is_open(url).await,
            None => false,
        }
    }

    fn forgive(&self) {
        self.client.forgive();
    }
}

/// Asks whether a statistics page accepts commands from us.
#[derive(Debug)]
pub(crate) struct StatsAdmin {
    haproxy: Haproxy,
    url: String,
}

impl StatsAdmin {
    /// `None` if HAProxy has a socket, which runs prefer.
    pub(crate) fn of(haproxy: Haproxy) -> Option<Self> {
        if haproxy.entry.socket.is_some() {
            return None;
        }
        let url = haproxy.entry.stats_url.clone()?;
        Some(Self { haproxy, url })
    }
}

impl AskOne for StatsAdmin {
    fn source(&self) -> SourceId {
        self.haproxy.access.source(SourceKind::StatsAdmin)
    }

    /// HAProxy shows its form only to a request that `stats admin` applies to.
    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let page = self
            .haproxy
            .client
            .get(&format!("{};norefresh", self.url))
            .await?;
        Ok(Payload::StatsAdmin(
            page.body.contains("<select name=action>"),
        ))
    }
}

impl Haproxy {
    pub(crate) fn new(
        access: HostAccess,
        way: Way,
        entry: BalancerEntry,
        page: Page,
        clients: Option<ClientAddress>,
    ) -> Self {
        let url = entry.stats_url.as_deref().unwrap_or_default();
        Self {
            client: HttpClient::for_page(url, page, LIMITS).by([(url.to_owned(), way.clone())]),
            access,
            way,
            entry,
            clients,
            cache: Mutex::default(),
            patience: STAGGER,
        }
    }

    fn has_socket(&self) -> bool {
        self.entry.socket.is_some() && self.access.link.is_some()
    }

    async fn ask_both_ways(&self) -> Result<BalancerReport, SourceFailure> {
        let Some(url) = &self.entry.stats_url else {
            return self.over_socket().await;
        };
        let page = self.over_http(url);
        let socket = self.over_socket();
        tokio::pin!(page, socket);
        let has_socket = self.has_socket();
        let failure = match timeout(self.patience, &mut page).await {
            Ok(Ok(report)) => return Ok(self.with_addresses(report, socket).await),
            Ok(Err(failure)) => failure,
            // The page is slow, so use whichever source responds first.
            Err(_elapsed) if has_socket => {
                return tokio::select! {
                    page = &mut page => match page {
                        Ok(report) => Ok(self.with_addresses(report, socket).await),
                        Err(failure) => socket.await.map_err(|other| combined_failure(&failure, &other)),
                    },
                    report = &mut socket => match report {
                        Ok(mut report) => {
                            self.cache_addresses(&mut report.clone(), Some(&mut report));
                            Ok(report)
                        }
                        Err(other) => match page.await {
                            Ok(report) => Ok(self.with_addresses(report, ready(Err(other))).await),
                            Err(failure) => Err(combined_failure(&failure, &other)),
                        },
                    },
                };
            }
            Err(_elapsed) => return page.await,
        };
        if !has_socket {
            return Err(failure);
        }
        socket
            .await
            .map_err(|other| combined_failure(&failure, &other))
    }

    /// Interprets a refused connection to the page: HAProxy is down only if the client port refuses
    /// too. In that case, also records whether the VIP accepts clients.
    async fn explain_refusal(&self, failure: SourceFailure) -> SourceFailure {
        let (Some(clients), Some(_)) = (&self.clients, &self.entry.stats_url) else {
            return failure;
        };
        let port = clients.port;
        let (kind, words) = match knock(&self.way, clients.address.clone(), port).await {
            Knock::Refused => (failure.kind, "refuses connections too"),
            Knock::Accepted => (FailureKind::Absent, "accepts connections"),
            Knock::Silent => (FailureKind::Absent, "does not answer"),
        };
        let mut text = format!("{failure}; port {port} for clients {words}");
        let vips_open = if kind == FailureKind::Refused {
            self.knock_at_vips(clients).await
        } else {
            None
        };
        text += match vips_open {
            Some(true) => "; the VIP accepts clients",
            Some(false) => "; the VIP does not accept clients",
            None => "",
        };
        SourceFailure {
            vips_open,
            ..SourceFailure::new(kind, text)
        }
    }

    /// Whether the VIPs accept connections. Each attempt adds a session to HAProxy's log, so with SSH, which
    /// shows who holds them, they are tried only rarely, and when the last client has left, until they accept.
    async fn vips_open(&self, report: &BalancerReport) -> Option<bool> {
        let clients = self.clients.as_ref()?;
        let mut servers = report.backends.iter().flat_map(|backend| &backend.servers);
        let has_sessions = servers.any(|server| server.sessions > Some(0));
        let is_in_doubt = {
            let mut cache = self.cache();
            let was_busy = std::mem::replace(&mut cache.had_sessions, has_sessions);
            !cache.were_open
                || (was_busy && !has_sessions)
                || cache
                    .tried_at
                    .is_none_or(|at| at.elapsed() > SourceKind::Listeners.spec().interval)
        };
        if self.access.link.is_some() && !is_in_doubt {
            return None;
        }
        let are_open = self.knock_at_vips(clients).await;
        self.cache().tried_at = Some(Instant::now());
        self.cache().were_open = are_open == Some(true);
        are_open
    }

    async fn knock_at_vips(&self, clients: &ClientAddress) -> Option<bool> {
        // Through SSH we cannot tell whether another host's address accepts connections.
        if !self.way.is_direct() || clients.vips.is_empty() {
            return None;
        }
        let vips = clients.vips.iter().map(ToString::to_string);
        let knocks = join_all(vips.map(|vip| knock(&self.way, vip, clients.port))).await;
        Some(knocks.iter().all(|knock| *knock == Knock::Accepted))
    }

    async fn over_http(&self, url: &str) -> Result<BalancerReport, SourceFailure> {
        let answer = self.client.get(&format!("{url};csv;norefresh")).await?;
        if !answer.status.is_success() {
            let code = answer.status.as_u16();
            let kind = match code {
                403 => FailureKind::Forbidden,
                404 => FailureKind::Absent,
                _ => FailureKind::Server,
            };
            let text = format!("{}: status {code}", answer.subject);
            return Err(SourceFailure::new(kind, text));
        }
        csv::parse(&answer.body, StatsVia::Http, &answer.subject)
    }

    async fn over_socket(&self) -> Result<BalancerReport, SourceFailure> {
        let link = self.access.link()?;
        let host = &self.access.host;
        let socket = self.entry.socket.clone().ok_or_else(|| {
            let text = format!("neither a statistics page nor a socket is configured for {host}");
            SourceFailure::new(FailureKind::NotConfigured, text)
        })?;
        let subject = format!("show stat on {socket} of {host}");
        let read = Read::HaproxyStatistics { socket };
        let output = link.read(&read, SOCKET_LIMIT).await?;
        if output.code != Some(0) {
            let words = output.stderr.lines().next_back().unwrap_or("it failed");
            let text = format!("{subject}: {words}");
            return Err(SourceFailure::new(FailureKind::Server, text));
        }
        csv::parse(&output.stdout, StatsVia::Socket, &subject)
    }

    /// Fills in the addresses that the page omitted, querying `socket` if necessary.
    async fn with_addresses(
        &self,
        mut report: BalancerReport,
        socket: impl Future<Output = Result<BalancerReport, SourceFailure>>,
    ) -> BalancerReport {
        if !self.has_socket() {
            return report;
        }
        if !self.has_current_addresses(&mut report) {
            let mut from_socket = socket.await.ok();
            self.cache_addresses(&mut report, from_socket.as_mut());
        }
        let cache = self.cache();
        report.full_at = cache.full_at;
        for (id, server) in servers(&mut report) {
            if server.address.is_none() {
                server.address = cache.addresses.get(&id).cloned().flatten();
            }
        }
        drop(cache);
        report
    }

    /// Whether the stored addresses belong to these servers and are recent enough.
    fn has_current_addresses(&self, report: &mut BalancerReport) -> bool {
        let cache = self.cache();
        cache.ask_again.is_some_and(|then| Instant::now() < then)
            && servers(report).all(|(id, _)| cache.addresses.contains_key(&id))
    }

    fn cache_addresses(
        &self,
        report: &mut BalancerReport,
        from_socket: Option<&mut BalancerReport>,
    ) {
        let mut cache = self.cache();
        cache.full_at = from_socket
            .as_ref()
            .and_then(|from_socket| from_socket.full_at);
        let pause = if from_socket.is_some() && cache.full_at.is_none() {
            ADDRESS_AGE
        } else {
            ADDRESS_RETRY
        };
        cache.ask_again = Some(Instant::now() + pause);
        if let Some(from_socket) = from_socket {
            cache.addresses = servers(from_socket)
                .map(|(id, server)| (id, server.address.clone()))
                .into_map();
        }
        // Also cache the servers for which the socket gave no address.
        for (id, _) in servers(report) {
            cache.addresses.entry(id).or_default();
        }
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn servers(report: &mut BalancerReport) -> impl Iterator<Item = (ServerId, &mut ServerRow)> {
    report.backends.iter_mut().flat_map(|backend| {
        let name = backend.name.clone();
        backend
            .servers
            .iter_mut()
            .map(move |server| ((name.clone(), server.name.clone()), server))
    })
}

fn combined_failure(page: &SourceFailure, socket: &SourceFailure) -> SourceFailure {
    // With `via_ssh`, one failed connection is the reason for both.
    if page.message.as_str().ends_with(socket.message.as_str()) {
        return page.clone();
    }
    SourceFailure::new(page.kind, format!("{page}; {socket}"))
}
