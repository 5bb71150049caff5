//! Owns the queries that any node can answer for the whole cluster, and the choice of node: a
//! member that is not standalone, starting with the last one that answered. A node that has left
//! its cluster answers only for itself.

use super::queue_list::{self, Count};
use super::{
    Api, POLICIES, QueueExport, activity, catalog, connections, definitions, expect_ok, export,
    gaps, last_member, limits, links, prometheus, rows, tags,
};
use crate::http::Answer;
use crate::polling::poller::Cadence;
use crate::source::{Source, seen};
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::{
    Cost, FailureKind, HostName, Observation, Payload, QueuePage, SourceFailure, SourceId,
    SourceKind, Subject, VhostName,
};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// If a node has not responded within this time, another one is queried too.
const STAGGER: Duration = Duration::from_secs(2);

/// Requested with statistics, which are the only source of data on the other nodes.
const TOTALS: &str = "overview?columns=node,disable_stats,object_totals,queue_totals,message_stats,churn_rates,listeners";

/// A request and the parser for its response.
struct ClusterCall {
    kind: SourceKind,
    path: &'static str,
    read: fn(&Answer) -> Result<Payload, SourceFailure>,
}

/// The queries that need a single request; long lists need more (`lists`, `clients`).
const CALLS: [ClusterCall; 7] = [
    ClusterCall {
        kind: SourceKind::Totals,
        path: TOTALS,
        read: |answer| rows::totals(answer).map(Payload::Totals),
    },
    ClusterCall {
        kind: SourceKind::MetadataStore,
        path: "feature-flags",
        read: |answer| rows::metadata_store(answer).map(Payload::MetadataStore),
    },
    ClusterCall {
        kind: SourceKind::Alarms,
        path: "health/checks/alarms",
        read: |answer| rows::alarms(answer).map(Payload::Alarms),
    },
    ClusterCall {
        kind: SourceKind::Policies,
        path: POLICIES,
        read: |answer| rows::policies(answer).map(Payload::Policies),
    },
    ClusterCall {
        kind: SourceKind::OperatorPolicies,
        path: "operator-policies",
        read: |answer| rows::policies(answer).map(Payload::OperatorPolicies),
    },
    ClusterCall {
        kind: SourceKind::User,
        path: "whoami",
        read: |answer| rows::user(answer).map(Payload::User),
    },
    ClusterCall {
        kind: SourceKind::Deprecated,
        path: "deprecated-features/used",
        read: |answer| rows::names(answer).map(Payload::Deprecated),
    },
];

impl ClusterCall {
    /// The response, if its status is valid for this query: a health check reports a failure with
    /// 503.
    fn accepts(&self, answer: Answer) -> Result<Answer, SourceFailure> {
        let is_no = self.kind == SourceKind::Alarms
            && answer.status == reqwest::StatusCode::SERVICE_UNAVAILABLE
            && rows::alarms(&answer).is_ok();
        if is_no { Ok(answer) } else { expect_ok(answer) }
    }
}

/// One cluster-wide query, sent to one node at a time: first to the last one that answered, then to
/// the next if that fails.
#[derive(Debug)]
pub(crate) struct ClusterView {
    api: Arc<Api>,
    /// The kind of source.
    kind: SourceKind,
    /// Whether the last query requested a long list; only then is a failure costly for the broker.
    asked_for_many: AtomicBool,
    /// The only virtual host whose queues are listed.
    vhost: Option<VhostName>,
}

/// A query about one object, which any node can answer.
pub(crate) trait OneThing: std::fmt::Debug + Send + Sync {
    /// The kind of query.
    const KIND: SourceKind;

    /// What it is about.
    fn subject(&self) -> Subject;

    /// Queries the node of `host`.
    fn ask(
        &self,
        api: &Api,
        host: &HostName,
    ) -> impl Future<Output = Result<Payload, SourceFailure>> + Send;
}

/// The source that runs a `OneThing` query against any node.
#[derive(Debug)]
pub(crate) struct ThingView<T> {
    cluster: ClusterView,
    thing: T,
}

/// The answer of one node.
pub(super) struct NodeAnswer<T> {
    pub(super) host: HostName,
    outcome: Result<T, SourceFailure>,
    /// Whether its cluster is known to contain no other declared node.
    alone: bool,
}

impl<T> NodeAnswer<T> {
    /// Whether it refused the login.
    fn knows_other_users(&self) -> bool {
        let failure = self.outcome.as_ref().err();
        failure.is_some_and(|failure| failure.kind == FailureKind::Unauthorized)
    }
}

impl ClusterView {
    /// The source for this kind of query.
    pub(crate) fn new(api: Arc<Api>, kind: SourceKind) -> Self {
        Self {
            api,
            kind,
            asked_for_many: AtomicBool::new(false),
            vhost: None,
        }
    }

    /// The source of the queues of one virtual host.
    pub(crate) fn queues_of(api: Arc<Api>, vhost: VhostName) -> Self {
        Self {
            vhost: Some(vhost),
            ..Self::new(api, SourceKind::Queues)
        }
    }

    async fn ask(&self, host: &HostName, call: &ClusterCall) -> Result<Payload, SourceFailure> {
        if call.kind == SourceKind::MetadataStore {
            Box::pin(tags::check_flags(&self.api, host)).await?;
        }
        let answer = self.api.get(host, call.path).await?;
        let answer = call.accepts(answer)?;
        if call.kind == SourceKind::Totals && tags::is_tenant(&self.api, host).await? {
            return rows::tenant_totals(&answer).map(Payload::Totals);
        }
        (call.read)(&answer)
    }

    /// Tries the nodes in turn until one gives an answer that is valid for the cluster.
    pub(super) async fn ask_any<T, F>(&self, question: impl Fn(HostName) -> F) -> NodeAnswer<T>
    where
        F: Future<Output = Result<T, SourceFailure>>,
    {
        let put = async |host: HostName| {
            let (outcome, alone) = tokio::join!(question(host.clone()), self.is_alone(&host));
            NodeAnswer {
                host,
                outcome,
                alone,
            }
        };
        let mut candidates = self.api.in_order_of_preference().into_iter();
        let mut asked = FuturesUnordered::new();
        let (mut first_failure, mut first_alone): (Option<NodeAnswer<T>>, Option<NodeAnswer<T>>) =
            (None, None);
        let mut latest = candidates.next();
        asked.extend(latest.clone().map(&put));
        loop {
            let said = tokio::select! {
                said = asked.next() => said,
                () = self.overdue(latest.clone()), if candidates.len() > 0 => {
                    latest = candidates.next();
                    asked.extend(latest.clone().map(&put));
                    continue;
                }
            };
            match said {
                Some(said) => {
                    if said.outcome.is_ok() && said.alone {
                        first_alone.get_or_insert(said);
                    } else if ends_the_search(&said.outcome) || self.is_gone(&said) {
                        if said.outcome.is_ok() {
                            self.api.prefer(&said.host);
                        }
                        return said;
                    } else if first_failure
                        .as_ref()
                        .is_none_or(|it| it.alone || it.knows_other_users())
                    {
                        first_failure = Some(said);
                    }
                    latest = candidates.next();
                    asked.extend(latest.clone().map(&put));
                }
                // If every node answers and each is standalone, there is no cluster that one could
                // have left; and a node that rejects the cluster's login is not a member.
                None => match (first_failure, first_alone) {
                    (None, Some(alone)) => return alone,
                    (Some(failure), Some(alone)) if failure.knows_other_users() => return alone,
                    (Some(failure), _) => return failure,
                    (None, None) => return self.nobody(),
                },
            }
        }
    }

    /// Ends when another node should be asked besides `host`, which has fallen silent. While it answers
    /// anything, a second query would only double the cluster's work.
    async fn overdue(&self, host: Option<HostName>) {
        let scheduler = &self.api.scheduler;
        let mut span = STAGGER;
        loop {
            scheduler.wait_stretched(STAGGER).await;
            let lately = self.api.stretch(span);
            let answers = |host| scheduler.costs().has_answered_within(host, lately);
            if !host.as_ref().is_some_and(answers) {
                return;
            }
            // The scheduler probes a late node at least this often.
            span = STAGGER * 3;
        }
    }

    /// Whether a member reports that the requested queue does not exist.
    fn is_gone<T>(&self, said: &NodeAnswer<T>) -> bool {
        let failure = said.outcome.as_ref().err();
        let is_absent = failure.is_some_and(|failure| failure.kind == FailureKind::Absent);
        self.kind == SourceKind::Queue && is_absent && !said.alone
    }

    /// Whether the node of `host` lists no other declared node as a member, and is not what remains of the
    /// cluster; `false` if unknown.
    async fn is_alone(&self, host: &HostName) -> bool {
        let is_alone = if let Some(alone) = self.api.is_alone(host) {
            alone
        } else {
            tokio::select! {
                alone = self.api.ask_for_members(host) => alone.unwrap_or(false),
                () = self.api.scheduler.be_patient() => false,
            }
        };
        is_alone && !Box::pin(last_member::is_on(&self.api, host)).await
    }

    /// Fetches a long list from the node that counted its rows. That takes time, and no other node
    /// is tried meanwhile.
    async fn ask_for_list(&self) -> (HostName, Result<Payload, SourceFailure>) {
        let is_of_queues = matches!(
            self.kind,
            SourceKind::Queues | SourceKind::Depths | SourceKind::Statistics
        );
        let count = async |host: HostName| {
            if is_of_queues {
                queue_list::count(&self.api, &host).await
            } else {
                connections::count(&self.api, &host).await
            }
        };
        self.asked_for_many.store(false, Ordering::Relaxed);
        let said = self.ask_any(count).await;
        let is_long = |count: &Count| count.is_none_or(|count| count > FEW);
        self.asked_for_many
            .store(said.outcome.as_ref().is_ok_and(is_long), Ordering::Relaxed);
        let (api, host) = (&self.api, said.host);
        let listed = match said.outcome {
            Err(failure) => Err(failure),
            Ok(_) if self.kind == SourceKind::Statistics => queue_list::statistics(api, &host)
                .await
                .map(Payload::Statistics),
            Ok(_) if self.kind == SourceKind::Depths => {
                queue_list::depths(api, &host).await.map(Payload::Depths)
            }
            Ok(count) if is_of_queues => {
                let queues = queue_list::queues(api, &host, self.vhost.as_ref(), count).await;
                queues.map(|page| Payload::Queues(last_member::corrected(api, &host, page)))
            }
            Ok(_) if self.kind == SourceKind::Channels => connections::channels(api, &host).await,
            Ok(count) => connections::connections(api, &host, count).await,
        };
        (host, listed)
    }

    /// Exports the queues if there are very many; `None` if there are few, or nobody counts them.
    pub(crate) async fn export(&self) -> Result<Option<QueueExport>, SourceFailure> {
        let said = self
            .ask_any(async |host| queue_list::count(&self.api, &host).await)
            .await;
        match said.outcome?.filter(|count| *count > FEW) {
            Some(count) => export::queues(&self.api, &said.host, count).await.map(Some),
            None => Ok(None),
        }
    }

    /// The queues as the Prometheus plugin reports them, if there are very many and it has them all.
    pub(crate) async fn sweep(&self) -> Option<QueuePage> {
        let said = self
            .ask_any(async |host| queue_list::count(&self.api, &host).await)
            .await;
        let count = said.outcome.ok()?.filter(|count| *count > FEW)?;
        let (api, host) = (&self.api, &said.host);
        let (all_run, rows) = tokio::join!(gaps::all_run(api, host), prometheus::depths(api, host));
        prometheus::whole(rows.filter(|_| all_run)?, count)
    }

    /// A member that answers for the cluster, and the number of queues.
    pub(super) async fn responder(&self) -> (HostName, Result<Count, SourceFailure>) {
        let said = self
            .ask_any(async |host| queue_list::count(&self.api, &host).await)
            .await;
        (said.host, said.outcome)
    }

    /// Asks what takes several requests, or is too costly to ask of a second member meanwhile.
    async fn ask_one_member(&self) -> (HostName, Result<Payload, SourceFailure>) {
        let (host, counted) = self.responder().await;
        let outcome = match counted {
            Err(failure) => Err(failure),
            Ok(_) if self.kind == SourceKind::Links => {
                links::all(&self.api, &host).await.map(Payload::Links)
            }
            Ok(_) if self.kind == SourceKind::Limits => {
                limits::all(&self.api, &host).await.map(Payload::Limits)
            }
            Ok(queues) if self.kind == SourceKind::Catalog => {
                Box::pin(catalog::all(&self.api, &host, queues))
                    .await
                    .map(Payload::Catalog)
            }
            Ok(_) if self.kind == SourceKind::Subscriptions => {
                Box::pin(catalog::subscriptions(&self.api, &host))
                    .await
                    .map(Payload::Subscriptions)
            }
            Ok(_) if self.kind == SourceKind::StreamClients => {
                Box::pin(activity::of_streams(&self.api, &host))
                    .await
                    .map(Payload::StreamClients)
            }
            Ok(_) if self.kind == SourceKind::DetailedRates => {
                Box::pin(activity::of_exchanges(&self.api, &host))
                    .await
                    .map(Payload::DetailedRates)
            }
            Ok(_) => definitions::all(&self.api, &host)
                .await
                .map(Payload::Definitions),
        };
        (host, outcome)
    }

    fn nobody<T>(&self) -> NodeAnswer<T> {
        NodeAnswer {
            host: self.id().host,
            outcome: Err(SourceFailure::new(
                FailureKind::NotConfigured,
                "no node is configured",
            )),
            alone: false,
        }
    }
}

impl<T: OneThing> ThingView<T> {
    /// The source for `thing`.
    pub(crate) fn new(api: Arc<Api>, thing: T) -> Self {
        let cluster = ClusterView::new(api, T::KIND);
        Self { cluster, thing }
    }

    fn seen_by(&self, host: HostName) -> SourceId {
        SourceId {
            about: Some(self.thing.subject()),
            ..SourceId::new(T::KIND, host)
        }
    }
}

impl<T: OneThing> Source for ThingView<T> {
    fn id(&self) -> SourceId {
        self.seen_by(self.cluster.api.preferred())
    }

    fn observe(&self) -> BoxFuture<'_, Observation> {
        async {
            let begun = Instant::now();
            let api = &self.cluster.api;
            let said = self
                .cluster
                .ask_any(async |host| self.thing.ask(api, &host).await);
            let said = said.await;
            seen(self.seen_by(said.host), begun, said.outcome)
        }
        .boxed()
    }
}

/// Whether another node would give the same result: the same permissions apply on all of them, and
/// an unresponsive member stalls all of them. A rejected login does not count, because a node that
/// has left its cluster no longer knows the cluster's users.
fn ends_the_search<T>(outcome: &Result<T, SourceFailure>) -> bool {
    match outcome {
        Ok(_) => true,
        Err(failure) => {
            matches!(failure.kind, FailureKind::Forbidden | FailureKind::HeldUp)
                || (failure.kind.is_settled() && failure.kind != FailureKind::Unauthorized)
        }
    }
}

impl Source for ClusterView {
    fn id(&self) -> SourceId {
        SourceId::new(self.kind, self.api.preferred())
    }

    fn cadence(&self) -> Cadence {
        let mut cadence = Cadence::of(self.kind);
        if !self.asked_for_many.load(Ordering::Relaxed) {
            cadence.cost = Cost::Little;
        }
        cadence
    }

    fn observe(&self) -> BoxFuture<'_, Observation> {
        async {
            let begun = Instant::now();
            let call = CALLS.iter().find(|call| call.kind == self.kind);
            let (host, outcome) = if let Some(call) = call {
                let said = self.ask_any(async |host| self.ask(&host, call).await).await;
                (said.host, said.outcome)
            } else if matches!(
                self.kind,
                SourceKind::Links
                    | SourceKind::Limits
                    | SourceKind::Definitions
                    | SourceKind::Catalog
                    | SourceKind::Subscriptions
                    | SourceKind::StreamClients
                    | SourceKind::DetailedRates
            ) {
                Box::pin(self.ask_one_member()).await
            } else {
                self.ask_for_list().await
            };
            if let Ok(Payload::User(user)) = &outcome {
                self.api.learn_user(user);
            }
            seen(SourceId::new(self.kind, host), begun, outcome)
        }
        .boxed()
    }
}
