//! Owns the address of each node's management API, and which node answered last.

use super::flow::Watchlist;
use super::health_tool::HealthTool;
use super::links::Forwarded;
use super::members::SharedMembers;
use super::recent::RecentAnswers;
use super::rows::queue::ReusedValues;
use super::scheduler::{Request, Scheduler, WHOAMI};
use super::statistics_interval::StatisticsInterval;
use super::strangers::Strangers;
use super::{rows, tags, wire};
use crate::http::{Answer, Body, HttpClient, Limits};
use crate::management;
use hyper::body::Bytes;
use rmqtop_commands::broker::api::WATCHERS;
use rmqtop_connections::http::REPLY_LIMIT;
use rmqtop_connections::{Cluster, Observe, Way};
use rmqtop_model::{
    ApiUser, BrokerReport, FailureKind, HostName, IntoTree, NodeName, Ordered, Page, SourceFailure,
    SourceKind,
};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc::Sender;

/// The pauses before a survey repeats a read that the broker has failed. They outlast a series of deletions.
const REPEAT_AFTER: [Duration; 3] = [
    Duration::from_millis(100),
    Duration::from_millis(500),
    Duration::from_millis(1500),
];

/// The management API of all nodes of a cluster.
#[derive(Debug)]
pub struct Api {
    pub(super) scheduler: Arc<Scheduler>,
    user: String,
    /// Each host with the URL up to `/api/`.
    bases: Vec<(HostName, String)>,
    preferred: AtomicUsize,
    /// The declared nodes.
    pub(super) nodes: BTreeSet<NodeName>,
    /// The URL of each declared node, up to `/api/`.
    homes: BTreeMap<NodeName, String>,
    /// The node that last answered at each host's address, if it gave its name.
    learnt: Mutex<BTreeMap<HostName, NodeName>>,
    /// Whether the only declared address is shared by several members.
    is_shared: AtomicBool,
    /// By host: how many declared nodes its node lists as cluster members.
    company: Mutex<BTreeMap<HostName, usize>>,
    /// The contents of the last list of queues.
    queues: Mutex<ReusedValues>,
    /// The user with its tags; `None` until the broker has said.
    tagged: Mutex<Option<ApiUser>>,
    /// How many queues the last list lacked.
    pub(super) hidden_queues: AtomicU64,
    pub(super) interval: StatisticsInterval,
    watchlist: Mutex<Watchlist>,
    /// Shared by the lists of queues until they are in the watchlist.
    pub(super) listing: tokio::sync::RwLock<()>,
    pub(super) recent: RecentAnswers,
    pub(super) members: SharedMembers,
    pub(super) forwarded: Forwarded,
    /// The surveys under way.
    pub(crate) surveys: Surveys,
    /// The hosts whose addresses lead to another cluster.
    pub(super) strangers: Mutex<Strangers>,
    /// For the health checks that the API of a release lacks.
    tools: BTreeMap<HostName, HealthTool>,
}

/// Counts surveys. Plans and runs act on their answers, so a survey may ask more than a poll, whose
/// errors the next one corrects.
#[derive(Debug, Default)]
pub(crate) struct Surveys(Arc<()>);

impl Surveys {
    /// The survey lasts until the result is dropped.
    pub(crate) fn begin(&self) -> Arc<()> {
        Arc::clone(&self.0)
    }

    pub(super) fn any(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}

impl Api {
    /// Builds the API for the declared nodes; sends nothing.
    pub fn new(cluster: &Cluster, links: &BTreeMap<HostName, Arc<dyn Observe>>) -> Self {
        let inventory = &cluster.inventory;
        let bases: Vec<_> = inventory
            .nodes()
            .map(|(host, _)| (host.name.clone(), inventory.api.url(host)))
            .collect();
        let management = &cluster.management;
        let limits = Limits {
            time: SourceKind::Management.spec().limit,
            bytes: REPLY_LIMIT,
        };
        let ways = bases.iter();
        let ways = ways.map(|(host, base)| (base.clone(), Way::to(host, cluster, links)));
        let client = HttpClient::for_management(management.clone(), limits).by(ways);
        let mut api = Self::with_client(bases, &management.username, client, management::PATIENCE);
        api.nodes = inventory.nodes().map(|(_, node)| node.clone()).into_set();
        let homes = inventory
            .nodes()
            .map(|(host, node)| (node.clone(), inventory.api.url(host)));
        api.homes = homes.into_map();
        api.tools = HealthTool::all(inventory, links);
        api
    }

    /// A client without credentials for another port of a declared node, and the URL up to the path.
    pub(super) fn beside(
        &self,
        node: &NodeName,
        scheme: &str,
        port: u16,
    ) -> Option<(HttpClient, String)> {
        let home = self.homes.get(node)?;
        let url = reqwest::Url::parse(home).ok()?;
        let base = format!("{scheme}://{}:{port}", url.host_str()?);
        Some((self.scheduler.client.beside(home, &base), base))
    }

    pub(super) fn with_client(
        bases: Vec<(HostName, String)>,
        user: &str,
        client: HttpClient,
        patience: Duration,
    ) -> Self {
        Self {
            user: user.to_owned(),
            scheduler: Scheduler::new(client, bases.clone(), patience),
            bases,
            preferred: AtomicUsize::new(0),
            nodes: BTreeSet::new(),
            homes: BTreeMap::new(),
            learnt: Mutex::default(),
            is_shared: AtomicBool::new(false),
            company: Mutex::default(),
            queues: Mutex::default(),
            tagged: Mutex::default(),
            hidden_queues: AtomicU64::new(0),
            interval: StatisticsInterval::default(),
            recent: RecentAnswers::default(),
            members: SharedMembers::default(),
            forwarded: Forwarded::default(),
            listing: tokio::sync::RwLock::default(),
            watchlist: Mutex::default(),
            surveys: Surveys::default(),
            strangers: Mutex::default(),
            tools: BTreeMap::new(),
        }
    }

    /// Drops the total of a list unless the user monitors. The broker tells others only of their own
    /// queues and clients, and calls that the total (`rabbit_mgmt_wm_overview`; seen on 4.0.5).
    pub(super) async fn bounded<T>(&self, host: &HostName, mut page: Page<T>) -> Page<T> {
        let _known = self.known_user(host).await;
        if self.monitors() != Some(true) {
            self.ask_for_user(host).await;
        }
        if self.monitors() == Some(false) {
            page.exist = None;
        }
        page
    }

    /// Reads the user's tags anew; if that fails, the known ones stay.
    pub(super) async fn ask_for_user(&self, host: &HostName) {
        let answer = self.get(host, WHOAMI).await.and_then(management::expect_ok);
        if let Ok(user) = answer.and_then(|answer| rows::user(&answer)) {
            self.learn_user(&user);
        }
    }

    /// Remembers the user's tags; they can be given or taken away at any time.
    pub(super) fn learn_user(&self, user: &ApiUser) {
        *self.tagged() = Some(user.clone());
    }

    /// The user as the broker last described it, which it does at the login.
    pub(super) async fn known_user(
        &self,
        host: &HostName,
    ) -> Result<Option<ApiUser>, SourceFailure> {
        if self.tagged().is_none() {
            let url = format!("{}{WHOAMI}", self.base(host)?);
            let greeting = self.scheduler.log_in(host, &url).await?;
            if let Some(user) = greeting.and_then(|it| rows::user(&it).ok()) {
                self.learn_user(&user);
            }
        }
        Ok(self.tagged().clone())
    }

    pub(super) fn watchlist(&self) -> MutexGuard<'_, Watchlist> {
        self.watchlist
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn monitors(&self) -> Option<bool> {
        self.tagged().as_ref().map(|user| user.has_any(WATCHERS))
    }

    fn tagged(&self) -> MutexGuard<'_, Option<ApiUser>> {
        self.tagged.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Allows a rejected password to be retried.
    pub(crate) fn forgive(&self) {
        self.scheduler.client.forgive();
    }

    /// Like `forgive`, but keeps the logins and connections that work.
    pub fn end_pauses(&self) {
        self.scheduler.client.end_pauses();
    }

    pub(crate) async fn await_polled_lists(&self) {
        drop(self.scheduler.poll_lane.lock().await);
    }

    /// Runs the password command, if one is due.
    pub(crate) async fn prepare(&self) -> Result<(), SourceFailure> {
        self.scheduler.client.prepare().await
    }

    /// The rows of a list; `None` if this broker has no such list, or hides it from this user.
    pub(super) async fn optional_rows<T>(
        &self,
        host: &HostName,
        path: &str,
        read: impl Fn(&Value) -> Option<T>,
    ) -> Result<Option<Page<T>>, SourceFailure> {
        let answer = self.optional(host, path).await?;
        let parse = |answer| wire::rows(&answer, |row| read(&wire::exactly(row)?));
        answer.map(parse).transpose()
    }

    /// Like `optional_rows`, but fails unless every row can be decoded.
    pub(super) async fn every_optional_row<T>(
        &self,
        host: &HostName,
        path: &str,
        read: impl Fn(&Value) -> Option<T>,
    ) -> Result<Option<Vec<T>>, SourceFailure> {
        let answer = self.optional(host, path).await?;
        let parse = |answer| wire::every_row(&answer, |row| read(&wire::exactly(row)?));
        answer.map(parse).transpose()
    }

    async fn optional(&self, host: &HostName, path: &str) -> Result<Option<Answer>, SourceFailure> {
        let asked = self.get_within(host, path, SourceKind::Flow.spec().limit, None);
        match Box::pin(asked).await.and_then(management::expect_ok) {
            Err(failure)
                if [FailureKind::Absent, FailureKind::Forbidden].contains(&failure.kind) =>
            {
                Ok(None)
            }
            answer => answer.map(Some),
        }
    }

    /// Hosts with a node, in the inventory's order.
    pub(crate) fn hosts(&self) -> impl Iterator<Item = &HostName> {
        self.bases.iter().map(|(host, _)| host)
    }

    /// The host that is tried first for cluster-wide queries.
    pub(crate) fn preferred(&self) -> HostName {
        self.in_order_of_preference()
            .into_iter()
            .next()
            .unwrap_or_else(nowhere)
    }

    pub(super) fn in_order_of_preference(&self) -> Vec<HostName> {
        let mut hosts: Vec<HostName> = self.hosts().cloned().collect();
        let first = self.preferred.load(Ordering::Relaxed);
        if first < hosts.len() {
            hosts.rotate_left(first);
        }
        let costs = self.scheduler.costs();
        hosts.order_by_key(|host| costs.overload(host));
        hosts
    }

    /// The user of the API.
    pub(super) fn user(&self) -> &str {
        &self.user
    }

    /// Remembers a host that gave a good answer.
    pub(super) fn prefer(&self, host: &HostName) {
        let place = self.hosts().position(|other| other == host);
        if let Some(place) = place {
            self.preferred.store(place, Ordering::Relaxed);
        }
    }

    /// Remembers which members the node of `host` lists.
    pub(super) fn learn_members<'a>(
        &self,
        host: &HostName,
        members: impl Iterator<Item = &'a NodeName>,
    ) {
        let known = members.filter(|name| self.nodes.contains(name)).count();
        let mut company = self.company.lock().unwrap_or_else(PoisonError::into_inner);
        company.insert(host.clone(), known);
    }

    /// Whether the node of `host` lists no other declared node; `None` if it has not answered. Such
    /// a node has left or never joined, so its reports do not describe this cluster.
    pub(super) fn is_alone(&self, host: &HostName) -> Option<bool> {
        if self.nodes.len() < 2 {
            return Some(false);
        }
        let company = self.company.lock().unwrap_or_else(PoisonError::into_inner);
        company.get(host).map(|known| *known <= 1)
    }

    /// The node that is declared for `host`.
    pub(super) fn declared_on(&self, host: &HostName) -> Option<&NodeName> {
        let (_, base) = self.bases.iter().find(|(name, _)| name == host)?;
        let mut homes = self.homes.iter();
        homes.find_map(|(node, home)| (home == base).then_some(node))
    }

    /// Like `is_alone`, but first queries the node for its members.
    pub(super) async fn ask_for_members(&self, host: &HostName) -> Option<bool> {
        let answer = self.get(host, "nodes?columns=name").await;
        let members = rows::members(&management::expect_ok(answer.ok()?).ok()?).ok()?;
        self.learn_members(host, members.iter());
        self.is_alone(host)
    }

    /// Remembers which node answered at the address of `host`, if it gave its name.
    pub(super) fn learn(&self, host: &HostName, node: Option<&NodeName>) {
        let mut learnt = self.learnt.lock().unwrap_or_else(PoisonError::into_inner);
        match node {
            Some(node) => learnt.insert(host.clone(), node.clone()),
            None => learnt.remove(host),
        };
    }

    /// The node that last answered at the address of `host`.
    pub(super) fn learnt(&self, host: &HostName) -> Option<NodeName> {
        let learnt = self.learnt.lock().unwrap_or_else(PoisonError::into_inner);
        learnt.get(host).cloned()
    }

    /// Whether a response has shown that the only declared address also reaches other members.
    pub(super) fn is_shared(&self) -> bool {
        self.is_shared.load(Ordering::Relaxed)
    }

    /// Accepts a view of the cluster from `declared`, or from another member if only one address is
    /// declared.
    pub(super) fn accept(
        &self,
        report: &BrokerReport,
        host: &HostName,
        declared: &NodeName,
    ) -> Result<(), SourceFailure> {
        if self.nodes.len() == 1 && report.is_by_mate_of(declared) {
            self.is_shared.store(true, Ordering::Relaxed);
            return Ok(());
        }
        self.identify(host, declared)
    }

    /// Fails unless `declared` is certain to be the node at the address of `host`; otherwise
    /// another node's report about itself would be attributed to it.
    pub(super) fn check(&self, host: &HostName, declared: &NodeName) -> Result<(), SourceFailure> {
        if self.is_shared() {
            let text = format!(
                "the address of {host} also leads to other members, so {declared} cannot be \
                 queried directly"
            );
            return Err(SourceFailure::new(FailureKind::NotConfigured, text));
        }
        self.identify(host, declared)
    }

    /// Fails if a node other than `declared` last answered at the address of `host`.
    fn identify(&self, host: &HostName, declared: &NodeName) -> Result<(), SourceFailure> {
        match self.learnt(host) {
            Some(node) if node != *declared => {
                let base = self.bases.iter().find(|(name, _)| name == host);
                let base = base.map_or("", |(_, base)| base.trim_end_matches("/api/"));
                let text = format!(
                    "{base} is the management API of {node}, not of {declared}: the address or \
                     the node name of {host} in your configuration is wrong"
                );
                Err(SourceFailure::new(FailureKind::Malformed, text))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// The contents of the last list of queues; empty while another list is being read.
    pub(super) fn take_known_queues(&self) -> ReusedValues {
        std::mem::take(&mut *self.queues.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Stores them for the next list.
    pub(super) fn keep_known_queues(&self, known: ReusedValues) {
        *self.queues.lock().unwrap_or_else(PoisonError::into_inner) = known;
    }

    /// Whether the API of `host` accepts connections.
    pub(super) async fn is_open(&self, host: &HostName) -> bool {
        match self.bases.iter().find(|(name, _)| name == host) {
            Some((_, base)) => self.scheduler.client.is_open(base).await,
            None => false,
        }
    }

    pub(super) async fn get(&self, host: &HostName, path: &str) -> Result<Answer, SourceFailure> {
        self.refuse_stranger(host)?;
        tags::check_path(self, host, path).await?;
        if let Some(answer) = self.recent.get(host, path) {
            return Ok(answer);
        }
        let mut answer = self.get_unchecked(host, path).await?;
        if let Some(tool) = self.tools.get(host) {
            answer = tool.instead_of(path, answer).await?;
        }
        self.vouch(host, path, answer)
            .await
            .inspect(|answer| self.recent.keep(host, path, answer))
    }

    pub(super) async fn get_unchecked(
        &self,
        host: &HostName,
        path: &str,
    ) -> Result<Answer, SourceFailure> {
        self.send(host, path, self.scheduler.client.time_limit(), Body::Short)
            .await
    }

    async fn send(
        &self,
        host: &HostName,
        path: &str,
        limit: Duration,
        body: Body,
    ) -> Result<Answer, SourceFailure> {
        let request = Request {
            host,
            base: self.base(host)?,
            path,
            limit,
            sees_nodes: !tags::is_tenant(self, host).await?,
        };
        // A list fails if one of its objects is deleted meanwhile (seen on 4.3 with users). A poll just comes again.
        if self.surveys.any() {
            for pause in REPEAT_AFTER {
                let answer = Box::pin(self.scheduler.get(request, body.clone())).await?;
                if answer.status != reqwest::StatusCode::INTERNAL_SERVER_ERROR {
                    return Ok(answer);
                }
                tokio::time::sleep(pause).await;
            }
        }
        self.scheduler.get(request, body).await
    }

    /// What takes `usual` on a prompt cluster may take this long on this one.
    pub(super) fn stretch(&self, usual: Duration) -> Duration {
        self.scheduler.costs().stretch(usual)
    }

    /// Whether `rabbitmqctl` answers for this kind of source.
    pub(crate) fn uses_tool(&self, kind: SourceKind) -> bool {
        self.tools.values().any(|tool| tool.answers(kind))
    }

    /// Like `get`, for slow queries; the body of a successful response is streamed to `into`.
    pub(crate) async fn get_within(
        &self,
        host: &HostName,
        path: &str,
        limit: Duration,
        into: Option<Sender<Bytes>>,
    ) -> Result<Answer, SourceFailure> {
        self.refuse_stranger(host)?;
        tags::check_path(self, host, path).await?;
        let answer = self.send(host, path, limit, Body::Long(into)).await?;
        self.vouch(host, path, answer).await
    }

    fn base(&self, host: &HostName) -> Result<&str, SourceFailure> {
        let base = self.bases.iter().find(|(name, _)| name == host);
        base.map(|(_, base)| base.as_str()).ok_or_else(|| {
            let text = format!("no node is configured on {host}");
            SourceFailure::new(FailureKind::NotConfigured, text)
        })
    }
}

/// The placeholder host name for a cluster that has no nodes.
fn nowhere() -> HostName {
    HostName::parse("cluster").expect("a constant valid name")
}
