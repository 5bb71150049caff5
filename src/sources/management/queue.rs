//! Owns the queries for individual queues: one whose details are open or that a run changes, and
//! those on screen. Unlike a page of the list, their cost does not depend on the number of queues.

use super::cluster::OneThing;
use super::queue_list::{self, ROW};
use super::rows::{self, queue};
use super::{Api, expect_ok, gaps, replicas};
use crate::polling::poller::is_polling;
use futures_util::future::try_join_all;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::queues::is_stopped;
use rmqtop_model::queues::report::SAMPLE;
use rmqtop_model::{
    FailureKind, HostName, NodeName, Payload, QueueFacts, QueueFigures, QueueName, QueuePage,
    QueueRow, SourceFailure, SourceKind, Subject, VhostName,
};

/// How many history samples to request: ten minutes' worth.
const SAMPLES: u64 = 20;
/// The columns needed in addition to the queue's row in the list. The complete answer is three
/// times as long.
const COLUMNS: &str =
    "arguments,auto_delete,consumer_details,messages_ready_returned,message_stats.ack_details";
/// The columns with samples. Without the name, the answer for a queue without statistics would be `[]`.
const HISTORY: &str =
    "name,messages_details,message_stats.publish_details,message_stats.deliver_get_details";

/// One queue.
#[derive(Debug)]
pub(crate) struct OneQueue {
    /// Its vhost.
    pub(crate) vhost: VhostName,
    /// Its name.
    pub(crate) name: QueueName,
}

impl OneThing for OneQueue {
    const KIND: SourceKind = SourceKind::Queue;

    fn subject(&self) -> Subject {
        Subject::queue(&self.vhost, &self.name)
    }

    async fn ask(&self, api: &Api, host: &HostName) -> Result<Payload, SourceFailure> {
        let (vhost, name) = (encoded(self.vhost.0.raw()), encoded(self.name.0.raw()));
        let path = format!("queues/{vhost}/{name}");
        let step = SAMPLE.as_secs();
        let age = step * SAMPLES;
        // With a history, the rates are those of its last step, and no longer the current ones.
        let history = format!(
            "{path}?lengths_age={age}&lengths_incr={step}&msg_rates_age={age}&msg_rates_incr={step}\
             &columns={HISTORY}"
        );
        let (queue, bindings) = (
            format!("{path}?columns={ROW},{COLUMNS}"),
            format!("{path}/bindings"),
        );
        let ask = async |path| expect_ok(api.get(host, path).await?);
        let reports_rarely = async { !is_polling() && api.long_interval(host).await.is_some() };
        let (queue, history, bindings, reports_rarely) =
            tokio::join!(ask(&queue), ask(&history), ask(&bindings), reports_rarely);
        if queue
            .as_ref()
            .is_err_and(|failure| failure.kind == FailureKind::Absent)
        {
            self.rule_out_down(api, host).await?;
        }
        let mut report = rows::queue(&queue?, &history?, &bindings?)?;
        if report.figures.messages.is_none() {
            // The queue is new or statistics are disabled: get the counts from the queues directly.
            let all = queue_list::plain(api, host, &vhost).await;
            let row = all.ok();
            let row = row.and_then(|page| page.rows.into_iter().find(|it| it.name == self.name));
            if let Some(row) = row {
                report.figures = row.figures();
                let effective = row.effective.as_ref();
                let effective = effective.and_then(|it| serde_json::from_str(it.raw()).ok());
                report.effective = effective.unwrap_or_default();
                report.facts = QueueFacts::clone(&row);
            }
        } else if reports_rarely {
            let page = Box::pin(queue_list::plain(api, host, &vhost)).await?;
            let counted = page
                .rows
                .iter()
                .find(|row| row.name == self.name)
                .map(QueueRow::figures);
            if let Some(counted) = counted.filter(|figures| figures.messages.is_some()) {
                report.figures = QueueFigures {
                    messages: counted.messages,
                    ready: counted.ready,
                    unacknowledged: counted.unacknowledged,
                    ..report.figures
                };
            }
            report.figures.consumers = report.consumers.as_ref().map(|all| all.len() as u64);
        }
        let mut row = report.row(&self.name);
        replicas::correct(std::slice::from_mut(&mut row), api, host).await;
        report.facts.online.clone_from(&row.online);
        Ok(Payload::Queue(Box::new(report)))
    }
}

impl OneQueue {
    /// A queue whose node does not run is listed, but not found by its name (seen on 3.10.8). That must
    /// not count as deleted.
    async fn rule_out_down(&self, api: &Api, host: &HostName) -> Result<(), SourceFailure> {
        let stopped = gaps::stopped_members(api, host).await;
        if stopped.is_some_and(|nodes| nodes.is_empty()) {
            return Ok(());
        }
        let all = queue_list::states(api, host, &encoded(self.vhost.0.raw())).await;
        let is_it = |row: &&QueueRow| row.name == self.name && is_stopped(row);
        match &all {
            Ok(all) => all.rows.iter().find(is_it).map_or(Ok(()), |row| {
                let node = row.leader.as_ref().map_or("its node", NodeName::as_str);
                let text = format!(
                    "{} is listed as down, and the broker shows no more until {node} runs",
                    row.name
                );
                Err(SourceFailure::new(FailureKind::HeldUp, text))
            }),
            // There is no such vhost.
            Err(failure) if failure.kind == FailureKind::Absent => Ok(()),
            Err(failure) => Err(failure.clone()),
        }
    }
}

impl Api {
    /// The member on which a queue lives.
    pub(crate) async fn home_of(
        &self,
        vhost: &str,
        queue: &str,
    ) -> Result<Option<NodeName>, SourceFailure> {
        let (vhost, queue) = (encoded(vhost), encoded(queue));
        let path = format!("queues/{vhost}/{queue}?disable_stats=true&columns=node");
        rows::identity(&expect_ok(self.get(&self.preferred(), &path).await?)?)
    }
}

/// The row of a listed queue, requested by its name with this `query`.
pub(super) async fn again(
    row: &QueueRow,
    query: &str,
    api: &Api,
    host: &HostName,
) -> Option<QueueRow> {
    let (vhost, name) = (encoded(row.vhost.0.raw()), encoded(row.name.0.raw()));
    let answer = api
        .get(host, &format!("queues/{vhost}/{name}?{query}"))
        .await;
    queue::single(&answer.and_then(expect_ok).ok()?).ok()
}

/// The queues on screen, when there are very many in total.
#[derive(Debug)]
pub(crate) struct SomeQueues(pub(crate) Vec<(VhostName, QueueName)>);

/// How many of them are requested concurrently.
const AT_ONCE: usize = 8;

impl OneThing for SomeQueues {
    const KIND: SourceKind = SourceKind::OnScreen;

    fn subject(&self) -> Subject {
        Subject::Queues(self.0.clone())
    }

    async fn ask(&self, api: &Api, host: &HostName) -> Result<Payload, SourceFailure> {
        let path = |(vhost, name): &(VhostName, QueueName)| {
            let (vhost, name) = (encoded(vhost.0.raw()), encoded(name.0.raw()));
            format!("queues/{vhost}/{name}?columns={ROW}")
        };
        let paths: Vec<String> = self.0.iter().map(path).collect();
        let mut page = QueuePage::default();
        for some in paths.chunks(AT_ONCE) {
            let asked = try_join_all(some.iter().map(|path| api.get(host, path)));
            for answer in asked.await? {
                match expect_ok(answer) {
                    // It was deleted after it was listed.
                    Err(failure) if failure.kind == FailureKind::Absent => {}
                    answer => page.rows.extend(queue::single(&answer?).ok()),
                }
            }
        }
        replicas::correct(&mut page.rows, api, host).await;
        Ok(Payload::OnScreen(page))
    }
}
