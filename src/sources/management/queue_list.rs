//! Owns the listing of queues: complete however many there are, and with as little load on the
//! broker as possible. A small number are requested with statistics. Statistics for many queues
//! would cost the broker seconds each time (measured at 20,000), and paging does not help, because
//! the broker lists and sorts all queues for each page. A large number are therefore fetched in a
//! single request without statistics.

use super::{Api, expect_ok, gaps, prometheus, rows, wire};
use crate::http::arriving;
use futures_util::future::join_all;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::queues::is_stopped;
use rmqtop_model::{
    FailureKind, HostName, IntoTree, QueueFigures, QueuePage, QueueRow, Shown, SourceFailure,
    SourceKind, Sweep, SweptBy, VhostName,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::task::spawn_blocking;

/// The time limit for a short list.
const FEW_LIMIT: Duration = Duration::from_secs(25);
/// How many times to list the queues if fewer are listed than counted, since queues come and go.
const LOOKS: usize = 3;
/// More queues than this do not vanish and return in the same number during one list.
const SHORT_LIVED: u64 = 20;
/// Up to this many virtual hosts are cheaper to list one by one.
const VHOSTS_APART: usize = 3;

/// The route of all queues.
pub(super) const ALL: &str = "queues";
const COUNT: &str = "overview?disable_stats=true&columns=node,object_totals";
/// The columns of a row.
pub(super) const ROW: &str = "vhost,name,type,node,leader,members,online,slave_nodes,\
    synchronised_slave_nodes,state,sync_messages,durable,exclusive,policy,operator_policy,\
    effective_policy_definition,messages,messages_ready,messages_unacknowledged,messages_delayed,head_message_timestamp,consumers,\
    consumer_capacity,message_bytes,message_stats.publish_details,message_stats.deliver_get_details";
/// The columns that show a redelivery loop or stalled consumers. Only short lists are polled often
/// enough to need them.
const LOOP: &str =
    "message_stats.redeliver_details,message_stats.ack_details,message_stats.deliver_get";
/// The columns that are available without statistics.
pub(super) const PLAIN: &str = "vhost,name,type,node,leader,members,online,state,durable,exclusive,policy,\
    operator_policy,effective_policy_definition";
/// These are available too. With `enable_queue_totals` they may be outdated (seen on 3.10.8).
pub(super) const MIRRORS: &str = "slave_nodes,synchronised_slave_nodes";
const DEPTHS: &str = "disable_stats=true&enable_queue_totals=true&columns=vhost,name,\
    messages,messages_ready,messages_unacknowledged";

/// The number of queues, including those hidden from the user; `None` if the user may not see it.
pub(super) type Count = Option<u64>;

/// Counts the queues without listing them. The count is unknown if the user may not request it.
pub(super) async fn count(api: &Api, host: &HostName) -> Result<Count, SourceFailure> {
    let answer = api.get(host, COUNT).await?;
    match expect_ok(answer) {
        Ok(answer) => rows::queue_count(&answer).inspect(|count| {
            api.scheduler.costs().has_many_queues = *count > Some(FEW);
        }),
        Err(failure) if matches!(failure.kind, FailureKind::Absent | FailureKind::Forbidden) => {
            Ok(None)
        }
        Err(failure) => Err(failure),
    }
}

/// All queues that the node of `host` shows this user, out of `count` in total; or those of `vhost`.
pub(super) async fn queues(
    api: &Api,
    host: &HostName,
    vhost: Option<&VhostName>,
    mut count: Count,
) -> Result<QueuePage, SourceFailure> {
    if let Some(vhost) = vhost {
        return Box::pin(queues_of(api, host, vhost, count)).await;
    }
    let listing = api.listing.read().await;
    let mut looks = 1;
    loop {
        let mut page = list(api, host, ALL, count).await?;
        // With a token no user name is configured; the token identifies the user.
        page.user = Some(Shown::new(api.user())).filter(|user| !user.is_empty());
        page.exist = count;
        let shown = page.total.unwrap_or(0);
        let mut later = count;
        if count > Some(shown) {
            // Queues deleted since the count are not missing from the list.
            later = self::count(api, host).await?;
            page.exist = count.min(later);
        }
        let missing = page.exist.unwrap_or(0).saturating_sub(shown);
        // One queue may have gone just before the list and another come just after it, so a few
        // count as hidden from this user only if the previous list lacked as many.
        let lacked = api.hidden_queues.swap(missing, Ordering::Relaxed);
        let is_confirmed = lacked == missing;
        // A long second list is not worth it for a poll: the next one shows whether they stay away.
        let is_churn = lacked == 0 && missing <= SHORT_LIVED.min(shown / 100) && !api.surveys.any();
        if is_churn {
            page.exist = page.exist.min(page.total);
        }
        let are_hidden = later == count && (is_confirmed || missing > SHORT_LIVED);
        if missing == 0 || is_churn || are_hidden || looks >= LOOKS {
            api.watchlist().note_list(&page);
            drop(listing);
            gaps::fill(&mut page, api, host).await;
            return Ok(api.bounded(host, page).await);
        }
        (count, looks) = (later, looks + 1);
    }
}

/// The route of the queues of one virtual host.
pub(super) fn route_of(vhost: &VhostName) -> String {
    format!("{ALL}/{}", encoded(vhost.0.raw()))
}

/// The queues of one virtual host, in a cluster with `count` queues. A user sees all of them, or is refused.
async fn queues_of(
    api: &Api,
    host: &HostName,
    vhost: &VhostName,
    mut count: Count,
) -> Result<QueuePage, SourceFailure> {
    let route = route_of(vhost);
    if count.is_none_or(|count| count > FEW) {
        let path = format!("{route}?disable_stats=true&columns=name&page=1&page_size=1");
        let answer = expect_ok(api.get_within(host, &path, FEW_LIMIT, None).await?)?;
        count = wire::rows(&answer, |_row| Some(()))?.total;
    }
    let mut page = list(api, host, &route, count).await?;
    page.exist = page.total;
    gaps::fill(&mut page, api, host).await;
    Ok(page)
}

/// The message count of each queue, from the cheapest source that works.
pub(super) async fn depths(api: &Api, host: &HostName) -> Result<Sweep, SourceFailure> {
    let (by, page) = match prometheus::depths(api, host).await {
        Some(rows) => (
            SweptBy::Prometheus,
            QueuePage {
                rows,
                ..QueuePage::default()
            },
        ),
        None => (
            SweptBy::Api,
            read(
                api,
                host,
                &format!("{ALL}?{DEPTHS}"),
                SourceKind::Depths.spec().limit,
            )
            .await?,
        ),
    };
    Ok(Sweep { by, page })
}

/// All statistics of all queues, however many there are: the most expensive query of all.
pub(super) async fn statistics(api: &Api, host: &HostName) -> Result<QueuePage, SourceFailure> {
    let limit = SourceKind::Statistics.spec().limit;
    let page = read(api, host, &format!("queues?columns={ROW}"), limit).await?;
    if !page.is_counted() {
        let text = "the broker keeps no statistics; sort or filter by ready or unacked instead";
        return Err(SourceFailure::new(FailureKind::Absent, text));
    }
    Ok(page)
}

/// The queues of a vhost, with message counts but without statistics. `vhost` is percent-encoded.
pub(super) async fn plain(
    api: &Api,
    host: &HostName,
    vhost: &str,
) -> Result<QueuePage, SourceFailure> {
    let path = format!(
        "queues/{vhost}?disable_stats=true&enable_queue_totals=true&columns={PLAIN},messages,\
         messages_ready,messages_unacknowledged"
    );
    let mut page = read(api, host, &path, FEW_LIMIT).await?;
    gaps::define(&mut page, api, host).await;
    Ok(page)
}

/// The queues of a vhost, without any figures. `vhost` is percent-encoded.
pub(super) async fn states(
    api: &Api,
    host: &HostName,
    vhost: &str,
) -> Result<QueuePage, SourceFailure> {
    let path = format!("queues/{vhost}?disable_stats=true&columns=vhost,name,node,state");
    read(api, host, &path, FEW_LIMIT).await
}

async fn list(
    api: &Api,
    host: &HostName,
    route: &str,
    count: Count,
) -> Result<QueuePage, SourceFailure> {
    let few = count.is_some_and(|count| count <= FEW);
    if few {
        let mut page = read_short(api, host, &format!("{route}?columns={ROW},{LOOP}")).await?;
        // No statistics yet, or they are disabled: get the counts from the queues directly.
        let routes = uncounted_routes(&page, route);
        let counts: Vec<_> = routes
            .iter()
            .map(|route| direct(api, host, route))
            .collect();
        for depths in join_all(counts).await.iter().flatten() {
            fill_in(&mut page, depths);
        }
        return Ok(page);
    }
    let limit = SourceKind::Queues.spec().limit;
    let plain = format!("{route}?disable_stats=true&columns={PLAIN},{MIRRORS}");
    read(api, host, &plain, limit).await
}

/// The cheapest lists that have the rows without counts. On a busy cluster some queue is always new.
fn uncounted_routes(page: &QueuePage, whole: &str) -> Vec<String> {
    let uncounted = page
        .rows
        .iter()
        .filter(|row| row.figures().messages.is_none() && !is_stopped(row));
    let vhosts: BTreeSet<&VhostName> = uncounted.map(|row| &row.vhost).into_set();
    let covered = page.rows.iter().filter(|row| vhosts.contains(&row.vhost));
    if vhosts.len() > VHOSTS_APART || covered.count() * 2 > page.rows.len() {
        return vec![whole.to_owned()];
    }
    vhosts.into_iter().map(route_of).collect()
}

/// Parses a short list in place, which is less work than handing it to another thread.
pub(super) async fn read_short(
    api: &Api,
    host: &HostName,
    path: &str,
) -> Result<QueuePage, SourceFailure> {
    let listed = api.get_within(host, path, FEW_LIMIT, None);
    let answer = expect_ok(listed.await?)?;
    let mut known = api.take_known_queues();
    let page = rows::queues(answer.body.as_bytes(), &mut known);
    api.keep_known_queues(known);
    page.map_err(|error| wire::broken(&answer.subject, answer.body, &error))
}

/// Parses a list as it streams in, without blocking other work.
async fn read(
    api: &Api,
    host: &HostName,
    path: &str,
    limit: Duration,
) -> Result<QueuePage, SourceFailure> {
    let (into, mut pieces) = arriving();
    let mut known = api.take_known_queues();
    let reading = spawn_blocking(move || {
        let page = rows::queues(&mut pieces, &mut known);
        (page.map_err(|error| (pieces.beginning(), error)), known)
    });
    let listed = api.get_within(host, path, limit, Some(into));
    let answer = expect_ok(listed.await?)?;
    let Ok((page, known)) = reading.await else {
        let text = format!("{}: the list could not be read", answer.subject);
        return Err(SourceFailure::new(FailureKind::Local, text));
    };
    api.keep_known_queues(known);
    page.map_err(|(beginning, error)| wire::broken(&answer.subject, beginning, &error))
}

/// The message counts and policies as the queues themselves report them.
async fn direct(api: &Api, host: &HostName, route: &str) -> Result<QueuePage, SourceFailure> {
    let path = format!("{route}?{DEPTHS},policy,operator_policy,effective_policy_definition");
    read(api, host, &path, FEW_LIMIT).await
}

/// Adds the message counts and policies of the queues if the statistics lack them.
fn fill_in(page: &mut QueuePage, depths: &QueuePage) {
    let depths: BTreeMap<_, _> = depths
        .rows
        .iter()
        .map(|row| ((&row.vhost, &row.name), row))
        .into_map();
    for row in &mut page.rows {
        if let Some(&depth) = depths.get(&(&row.vhost, &row.name)) {
            let has_policy = |row: &QueueRow| row.policy.is_some() || row.operator_policy.is_some();
            if row.figures().messages.is_none() && !has_policy(row) && has_policy(depth) {
                let facts = row.facts_mut();
                facts.policy.clone_from(&depth.policy);
                facts.operator_policy.clone_from(&depth.operator_policy);
                facts.effective.clone_from(&depth.effective);
            }
            let (figures, depth) = (row.figures(), depth.figures());
            row.count(QueueFigures {
                messages: figures.messages.or(depth.messages),
                ready: figures.ready.or(depth.ready),
                unacknowledged: figures.unacknowledged.or(depth.unacknowledged),
                ..figures
            });
        }
    }
}

/// Replaces the policies in a short list, which are statistics, by those that the queues name now. If this fails, the
/// statistics decide.
pub(super) async fn refresh_policies(
    page: &mut QueuePage,
    api: &Api,
    host: &HostName,
    route: &str,
) {
    let Ok(mut direct) = direct(api, host, route).await else {
        return;
    };
    gaps::define(&mut direct, api, host).await;
    let answered = direct
        .rows
        .iter()
        .filter(|row| row.figures().messages.is_some());
    let answered: BTreeMap<_, _> = answered
        .map(|row| ((&row.vhost, &row.name), row))
        .into_map();
    for row in &mut page.rows {
        if let Some(&current) = answered.get(&(&row.vhost, &row.name)) {
            let facts = row.facts_mut();
            facts.policy.clone_from(&current.policy);
            facts.operator_policy.clone_from(&current.operator_policy);
            facts.effective.clone_from(&current.effective);
        }
    }
}
