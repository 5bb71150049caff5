//! The query for the brokers' samples. The totals say whether to look closer: exchanges, channels and
//! connections are listed only to name the culprit of something that the totals show.

mod close_look;
mod consumers;
mod idle_channels;
pub(crate) mod queues;
mod readers;
mod traffic;
mod unroutable;
mod watchlist;

pub(super) use watchlist::Watchlist;

use super::wire::{self, count_at, text_at};
use super::{Api, ClusterView, catalog, expect_ok, inside, tags};
use crate::polling::poller::{Cadence, is_polling};
use crate::source::{Source, seen};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use idle_channels::IdleChannels;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::metrics::flow::QueueFlow;
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::{
    ChannelUse, ConsumingClient, Cost, ExchangeFlow, FlowReport, HostName, NodeName, Observation,
    Payload, SampleSeries, SourceFailure, SourceId, SourceKind, Thresholds, Totals, VhostName,
};
use serde_json::Value;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;
use traffic::QueueKey;
use watchlist::{Round, Selection};

/// Brokers keep a sample every 5 s for ten minutes, and one a minute for an hour.
const RECENT: &str = "overview?lengths_age=600&lengths_incr=10&msg_rates_age=600&msg_rates_incr=10";
const EARLIER: &str =
    "overview?lengths_age=3600&lengths_incr=60&msg_rates_age=3600&msg_rates_incr=60";
const DISKS: &str = "nodes?node_stats_age=3600&node_stats_incr=60&columns=name,mem_alarm,disk_free_alarm,disk_free_details.samples,\
    mem_used_details.samples";
const MEMORY: &str =
    "nodes?node_stats_age=600&node_stats_incr=10&columns=name,mem_used_details.samples";
const EXCHANGES: &str = "msg_rates_age=300&msg_rates_incr=10&columns=vhost,name,type,message_stats.publish_in_details.samples,\
    message_stats.publish_out_details.samples";
const TOP: &str = "sort_reverse=true&page=1&page_size=5";
const CLIENT: &str = "name,user,protocol,state,connected_at,channels,channel_max,container_id,\
    client_properties.connection_name,client_properties.client_id";
/// Sorting more connections or channels than this costs the broker too much.
const SORTABLE: u64 = 5000;
/// After a list of queues that took this long, the broker is spared a second one.
const COSTLY_LIST: Duration = Duration::from_secs(4);
/// A single look chooses its queues only by a list that is this new.
const JUST_LISTED: Duration = Duration::from_secs(5);

/// With very many queues, even the totals are costly.
const RARELY: Duration = Duration::from_secs(140);

#[derive(Debug)]
pub(crate) struct Flow {
    api: Arc<Api>,
    cluster: ClusterView,
    thresholds: Thresholds,
    has_answered: AtomicBool,
    has_many_queues: AtomicBool,
    /// How many queues had messages the last time.
    filled_queues: AtomicUsize,
    idle_channels: IdleChannels,
}

/// The member that is asked.
#[derive(Clone, Copy)]
struct Member<'a> {
    api: &'a Api,
    host: &'a HostName,
}

impl Member<'_> {
    async fn object(self, path: &str) -> Result<Value, SourceFailure> {
        wire::whole(&expect_ok(
            self.api
                .get_within(self.host, path, SourceKind::Flow.spec().limit, None)
                .await?,
        )?)
    }

    /// The rows of the selected queues.
    async fn selected_rows<T>(
        self,
        path: &str,
        selection: &Selection,
        read: impl Fn(&Value) -> Option<T>,
    ) -> Result<Vec<T>, SourceFailure> {
        let every = |row: &Value| Some(read(row));
        let page = match selection {
            Selection::None => return Ok(Vec::new()),
            Selection::All => None,
            Selection::Named(names) => Some(self.rows(&format!("{path}{names}"), &every).await?),
        };
        // A full page may lack some.
        let rows = match page.filter(|rows| (rows.len() as u64) < traffic::FINE) {
            Some(rows) => rows,
            None => self.rows(path, &every).await?,
        };
        Ok(rows.into_iter().flatten().collect())
    }

    async fn rows<T>(
        self,
        path: &str,
        read: impl Fn(&Value) -> Option<T>,
    ) -> Result<Vec<T>, SourceFailure> {
        Ok(Box::pin(self.api.optional_rows(self.host, path, read))
            .await?
            .unwrap_or_default()
            .rows)
    }
}

pub(super) fn series(row: &Value, figure: &str) -> SampleSeries {
    let samples = row
        .pointer(&format!("{figure}_details/samples"))
        .and_then(Value::as_array);
    SampleSeries(
        samples
            .into_iter()
            .flatten()
            .rev()
            .filter_map(|it| it.get("sample")?.as_u64())
            .collect(),
    )
}

fn totals(overview: &Value) -> Totals {
    let of = |figure: &str| series(overview, figure);
    Totals {
        ready: of("/queue_totals/messages_ready"),
        unacknowledged: of("/queue_totals/messages_unacknowledged"),
        published: of("/message_stats/publish"),
        delivered: of("/message_stats/deliver_get"),
        acknowledged: of("/message_stats/ack"),
        dropped: of("/message_stats/drop_unroutable"),
        returned: of("/message_stats/return_unroutable"),
        opened: of("/churn_rates/connection_created"),
        closed: of("/churn_rates/connection_closed"),
        connections: count_at(overview, "/object_totals/connections"),
    }
}

fn exchange(row: &Value) -> Option<ExchangeFlow> {
    Some(ExchangeFlow {
        vhost: VhostName(text_at(row, "/vhost")?),
        name: text_at(row, "/name")?,
        incoming: series(row, "/message_stats/publish_in"),
        routed: unroutable::routed(
            &series(row, "/message_stats/publish_in"),
            &series(row, "/message_stats/publish_out"),
        ),
        kind: text_at(row, "/type").map_or_default(|kind| kind.to_string()),
        keys: None,
        publishers: Vec::new(),
    })
}

fn client(row: &Value) -> Option<ConsumingClient> {
    let login = catalog::login(row);
    Some(ConsumingClient {
        connection: text_at(row, "/name")?,
        user: login.user,
        application: login.name,
        connected_at: login
            .connected_at
            .and_then(|millis| i64::try_from(millis / 1000).ok()),
        is_blocked: row.get("state").is_some_and(|state| state == "blocked"),
        is_mqtt: text_at(row, "/protocol").is_some_and(|name| name.raw().contains("MQTT")),
        heartbeat: count_at(row, "/timeout"),
        silent_for: silent_for(&series(row, "/recv_oct")),
    })
}

fn channel_use(row: &Value) -> Option<ChannelUse> {
    Some(ChannelUse {
        client: client(row)?,
        channels: count_at(row, "/channels")?,
        limit: count_at(row, "/channel_max")?,
    })
}

async fn name_clients(
    member: Member<'_>,
    channels: u64,
    report: &mut FlowReport,
) -> Result<(), SourceFailure> {
    // Nobody needs to know which of Celery's workers have sent an event in vain.
    let is_habit = |vhost: &VhostName| {
        let own = || {
            report
                .exchanges
                .iter()
                .filter(|exchange| exchange.vhost == *vhost)
        };
        own().any(ExchangeFlow::is_celery_broadcast)
            && own().all(|exchange| exchange.is_celery_broadcast() || exchange.lost() == 0)
    };
    let is_explained = !report.unrouted.is_empty() && report.unrouted.keys().all(is_habit);
    if channels <= SORTABLE && !is_explained {
        Box::pin(unroutable::name_publishers(member, report)).await?;
    }
    let Some(connections) = report.totals.connections.filter(|it| *it <= SORTABLE) else {
        return Ok(());
    };
    if channels > connections + 8 {
        report.channel_users = member
            .rows(
                &format!("connections?sort=channels&{TOP}&columns={CLIENT}"),
                channel_use,
            )
            .await?;
    }
    if report.totals.churn().is_some() {
        report.newest_clients = member
            .rows(
                &format!("connections?sort=connected_at&{TOP}&columns={CLIENT}"),
                client,
            )
            .await?;
    }
    Ok(())
}

/// Adds the members' samples, and the memory breakdown of those that have too little. Returns whether one has
/// an alarm.
async fn ask_nodes(member: Member<'_>, report: &mut FlowReport) -> Result<bool, SourceFailure> {
    let node = |row: &Value| {
        let is_set = |alarm: &str| row.get(alarm) == Some(&Value::Bool(true));
        let name = NodeName::parse(row.get("name")?.as_str()?).ok()?;
        Some((
            name,
            ["/disk_free", "/mem_used"].map(|figure| series(row, figure)),
            is_set("mem_alarm"),
            is_set("disk_free_alarm"),
        ))
    };
    let (hour, recent) = tokio::try_join!(member.rows(DISKS, node), member.rows(MEMORY, node))?;
    report
        .recent_memory
        .extend(recent.into_iter().map(|(name, [_, used], ..)| (name, used)));
    let mut has_alarm = false;
    for (name, [free, used], lacks_memory, lacks_disk) in hour {
        has_alarm |= lacks_memory || lacks_disk;
        if lacks_memory {
            let path = format!(
                "nodes/{}?memory=true&columns=name,memory",
                encoded(name.as_str())
            );
            let row = member.object(&path).await.unwrap_or_default();
            report
                .memory
                .insert(name.clone(), inside::read(&row).memory);
        }
        report.memory_used.insert(name.clone(), used);
        report.disks.insert(name, free);
    }
    Ok(has_alarm)
}

/// What the samples of the queues show.
struct QueueSamples {
    round: Round,
    /// The queues with messages.
    filled: Vec<QueueFlow>,
    screening: traffic::Screening,
}

async fn examine_suspects(member: Member<'_>, suspects: &[QueueKey], queues: &mut Vec<QueueFlow>) {
    Box::pin(queues::add_missing(member, suspects, queues)).await;
    Box::pin(close_look::add(member, queues, suspects)).await;
    queues::confirm_stuck_letters(member, queues).await;
}

/// Tells the next poll which queues it need not sample, and which it must.
fn remember_samples(api: &Api, round: &Round, suspects: Vec<QueueKey>, report: &FlowReport) {
    let stopped = report
        .stops
        .iter()
        .filter_map(|stop| stop.vhost.clone().zip(stop.queue.clone()));
    if is_polling() {
        api.watchlist()
            .note_samples(round, &report.queues, stopped.chain(suspects));
    }
}

impl Flow {
    pub(crate) fn new(api: Arc<Api>, thresholds: Thresholds) -> Self {
        Self {
            cluster: ClusterView::new(Arc::clone(&api), SourceKind::Flow),
            api,
            thresholds,
            has_answered: AtomicBool::new(false),
            has_many_queues: AtomicBool::new(false),
            filled_queues: AtomicUsize::new(0),
            idle_channels: IdleChannels::default(),
        }
    }

    async fn ask(&self, member: Member<'_>, has_many: bool) -> Result<FlowReport, SourceFailure> {
        self.has_many_queues.store(has_many, Ordering::Relaxed);
        let earlier = async {
            if !has_many && !self.has_answered.load(Ordering::Relaxed) {
                member.object(EARLIER).await
            } else {
                Ok(Value::Null)
            }
        };
        let mut report = FlowReport::default();
        let (overview, earlier, long_interval, has_alarm) = tokio::join!(
            Box::pin(member.object(RECENT)),
            Box::pin(earlier),
            member.api.long_interval(member.host),
            Box::pin(ask_nodes(member, &mut report)),
        );
        let overview = overview?;
        let earlier = earlier?;
        report.totals = totals(&overview);
        report.earlier = totals(&earlier);
        if tags::is_tenant(member.api, member.host).await? {
            // The broker counts the new connections of all users, but lists only this user's.
            report.totals.opened = SampleSeries::default();
        }
        if overview.get("disable_stats") == Some(&Value::Bool(true)) {
            report.omitted.push("the brokers keep no statistics".into());
            return Ok(report);
        }
        let has_alarm = has_alarm?;
        report.long_interval = long_interval;
        traffic::of_cluster(&overview, &earlier, &mut report);

        let (suspects, suspect_vhosts) = oneshot::channel();
        let (sampled, ()) = tokio::try_join!(
            Box::pin(self.sample_queues(member, &overview, has_many, suspect_vhosts)),
            Box::pin(self.ask_beside_queues(member, &overview, has_many, suspects, &mut report)),
        )?;
        report.queues = sampled.filled;
        report.stops.extend(sampled.screening.stops);
        report.allow_for_interval();
        if has_many {
            queues::of_many(member, &overview, &self.thresholds, has_alarm, &mut report).await?;
        }

        let suspects = sampled.screening.suspects;
        let streams = queues::streams(&report.queues);
        let idle_channels = async {
            if count_at(&overview, "/object_totals/channels") > Some(SORTABLE) {
                return Vec::new();
            }
            self.idle_channels.search(member, &report.stops).await
        };
        let (idle_channels, waiting, ()) = tokio::join!(
            Box::pin(idle_channels),
            Box::pin(queues::without_streams(member, &earlier, &streams)),
            Box::pin(examine_suspects(member, &suspects, &mut report.queues)),
        );
        report.idle_channels = idle_channels;
        report.earlier_waiting = waiting.unwrap_or_default();
        remember_samples(member.api, &sampled.round, suspects, &report);
        self.has_answered.store(true, Ordering::Relaxed);
        Ok(report)
    }

    /// Samples the queues that hold messages, and screens those that have traffic. A slow broker screens only the
    /// `suspect_vhosts`.
    async fn sample_queues(
        &self,
        member: Member<'_>,
        overview: &Value,
        has_many: bool,
        suspect_vhosts: oneshot::Receiver<Vec<VhostName>>,
    ) -> Result<QueueSamples, SourceFailure> {
        let begun = Instant::now();
        let count = count_at(overview, "/object_totals/queues");
        let is_first = !self.has_answered.load(Ordering::Relaxed);
        if is_first && !has_many && count > Some(traffic::FINE) {
            // The first list is under way, and will show which queues are worth sampling.
            drop(member.api.listing.write().await);
        }
        let round = if is_polling() {
            member.api.watchlist().next_round()
        } else {
            member.api.watchlist().audit(JUST_LISTED)
        };
        // The totals leave out a queue whose leader is away.
        let is_filled = series(overview, "/queue_totals/messages_ready")
            .0
            .iter()
            .any(|ready| *ready > 0)
            || count_at(overview, "/queue_totals/messages") != Some(0);

        let filled = async {
            if !is_filled || has_many {
                return Ok(Vec::new());
            }
            queues::all(member, count, &self.filled_queues, &round).await
        };

        let (filled, screening) = if round.moving == Selection::All {
            // The first list shows whether the broker has time for a second one.
            let filled = Box::pin(filled).await?;
            let mut only = None;
            if traffic::only_suspects(member, overview, begun.elapsed() > COSTLY_LIST) {
                only = Some(suspect_vhosts.await.unwrap_or_default());
            }
            let screening =
                traffic::of_queues(member, overview, has_many, only.as_deref(), &round.moving);
            (filled, Box::pin(screening).await?)
        } else {
            let screening = traffic::of_queues(member, overview, has_many, None, &round.moving);
            tokio::try_join!(Box::pin(filled), Box::pin(screening))?
        };
        Ok(QueueSamples {
            round,
            filled,
            screening,
        })
    }

    /// Adds virtual hosts, exchanges and clients. The suspicious virtual hosts go to `suspects` as soon as they are known.
    async fn ask_beside_queues(
        &self,
        member: Member<'_>,
        overview: &Value,
        has_many: bool,
        suspects: oneshot::Sender<Vec<VhostName>>,
        report: &mut FlowReport,
    ) -> Result<(), SourceFailure> {
        let has_clients = report.totals.connections != Some(0)
            || !report.stops.is_empty()
            || report.totals.opened.increase(60) > 0;
        let vhosts = async {
            if !has_clients {
                return Ok(Vec::new());
            }
            traffic::of_vhosts(member, overview, report).await
        };
        let (vhosts, readers) = tokio::join!(
            Box::pin(vhosts),
            Box::pin(readers::stalled(member, overview))
        );
        report.stalled_readers = readers;
        // A prompt broker screens all queues, and nobody waits for them.
        let _unwanted = suspects.send(vhosts?);
        if overview.get("rates_mode").is_some_and(|it| it == "none") {
            report
                .omitted
                .push("the brokers count no messages (`management.rates_mode = none`)".into());
        } else if report.totals.unroutable() != (0, 0) || !self.thresholds.exchanges.is_empty() {
            let only = report
                .unrouted
                .keys()
                .next()
                .filter(|_| report.unrouted.len() == 1 && self.thresholds.exchanges.is_empty());
            let scope = only.map_or_default(|vhost| format!("/{}", encoded(vhost.0.raw())));
            report.exchanges = member
                .rows(&format!("exchanges{scope}?{EXCHANGES}"), exchange)
                .await?;
        }
        if !has_many {
            Box::pin(unroutable::list_keys(member, report)).await;
        }
        let channels = count_at(overview, "/object_totals/channels").unwrap_or(0);
        name_clients(member, channels, report).await?;
        Box::pin(unroutable::find_direct_replies(member, overview, report)).await;
        Ok(())
    }
}

impl Source for Flow {
    fn id(&self) -> SourceId {
        self.cluster.id()
    }

    fn cadence(&self) -> Cadence {
        let usual = Cadence::of(SourceKind::Flow);
        if self.has_many_queues.load(Ordering::Relaxed) {
            Cadence {
                interval: RARELY,
                ..usual
            }
        } else {
            // After a failure, the findings must not stay blind for as long as a long list pauses.
            Cadence {
                cost: Cost::Little,
                ..usual
            }
        }
    }

    fn observe(&self) -> BoxFuture<'_, Observation> {
        async {
            let begun = Instant::now();
            let (host, counted) = self.cluster.responder().await;
            let member = Member {
                api: &self.api,
                host: &host,
            };
            let report = match counted {
                Ok(queues) => Box::pin(self.ask(member, queues.is_none_or(|it| it > FEW))).await,
                Err(failure) => Err(failure),
            };
            seen(
                SourceId::new(SourceKind::Flow, host),
                begun,
                report.map(Box::new).map(Payload::Flow),
            )
        }
        .boxed()
    }
}

/// For how many seconds a counter with samples `STEP` apart has stood still; `None` without samples.
fn silent_for(received: &SampleSeries) -> Option<u64> {
    let rises = received.rises();
    let steps = rises.iter().take_while(|rise| **rise == 0).count();
    (!rises.is_empty()).then(|| steps as u64 * rmqtop_model::metrics::flow::STEP.as_secs())
}
