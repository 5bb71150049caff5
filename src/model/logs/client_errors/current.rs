//! The errors in the model's current logs, with what its other readings add to them.

use super::{ClientError, LogGap, ReadLog, groups_of, repeating, series};
use crate::changes::span::SpanState;
use crate::clients::connections::ConnectionRow;
use crate::model::Model;
use crate::moment::Moment;
use crate::queues::row::QueueFigures;
use crate::readings::source::SourceKind;
use jiff::Timestamp;

/// A consumer that has lost its channel opens another within this many seconds.
const RESUBSCRIBES: u64 = 15;

impl Model {
    /// The brokers' logs that are current.
    pub fn broker_logs(&self, now: Moment) -> Vec<ReadLog<'_>> {
        if self.given_logs.iter().any(|log| log.understood > 0) {
            let given = self.given_logs.iter();
            return given
                .map(|log| ReadLog {
                    host: None,
                    tally: &log.tally,
                    delay: now.since(log.read_at),
                })
                .collect();
        }
        let logs = self.admissions.iter().filter_map(|(host, reading)| {
            Some(ReadLog {
                host: Some(host),
                tally: self.admission(host, now)?.log.as_ref()?,
                delay: reading.age(now)?,
            })
        });
        logs.collect()
    }

    /// The errors that are repeating now, and refuse work or make it repeat.
    pub fn client_errors(&self, now: Moment) -> Result<Vec<ClientError>, LogGap> {
        let mut errors = self.all_client_errors(now)?;
        errors.retain(|error| error.is_harmful);
        Ok(errors)
    }

    /// The errors that are repeating now, with those that may be habits of healthy clients.
    pub fn all_client_errors(&self, now: Moment) -> Result<Vec<ClientError>, LogGap> {
        let logs = self.broker_logs(now);
        if logs.is_empty() {
            return Err(LogGap::NoAccess);
        }
        let mut errors = repeating(&logs, now);
        for mut error in self.past_consumer_errors(now) {
            error.has_given_up = self.has_given_up(&error, now);
            if error.has_given_up {
                error.state = SpanState::Ongoing;
                errors.retain(|known| known.latest != error.latest);
                errors.push(error);
            }
        }
        errors.retain_mut(|error| {
            self.identify(error, now);
            !error.latest.client.is_rmqtop() && !self.is_of_orphans(error)
        });
        Ok(errors)
    }

    /// Whether these errors only end the connections that a move of the VIP has left behind.
    fn is_of_orphans(&self, error: &ClientError) -> bool {
        let follows_move =
            |at: Timestamp| self.follows_vip_move(at) || self.has_seen_vip_move_before(at);
        error.latest.may_end_orphan() && follows_move(error.resumed) && follows_move(error.last)
    }

    /// The errors that refused work until lately.
    pub fn quiet_client_errors(&self, now: Moment) -> Vec<ClientError> {
        let mut errors = series(&self.broker_logs(now), SpanState::Quiet, now);
        errors.retain(|error| {
            error.is_harmful && !error.latest.client.is_rmqtop() && !self.is_of_orphans(error)
        });
        errors
    }

    /// The errors whose series began within these ages, in seconds, even if there was only one.
    pub fn errors_beginning(
        &self,
        ages: &std::ops::RangeInclusive<u64>,
        now: Moment,
    ) -> Vec<ClientError> {
        let groups = groups_of(&self.broker_logs(now)).into_iter();
        let begun = groups.filter(|(group, ..)| {
            group
                .counts
                .keys()
                .next_back()
                .is_some_and(|age| ages.contains(age))
        });
        begun
            .map(|(group, hosts, silence)| group.into_error(hosts, silence, now))
            .collect()
    }

    /// The errors that took a consumer's channel a while ago.
    pub fn past_consumer_errors(&self, now: Moment) -> Vec<ClientError> {
        let past = groups_of(&self.broker_logs(now))
            .into_iter()
            .filter(|(group, _, silence)| group.latest.ends_consumer() && *silence > RESUBSCRIBES);
        past.map(|(group, hosts, silence)| group.into_error(hosts, silence, now))
            .collect()
    }

    /// Whether its connection is still open without a channel, or its queue has messages and no consumer.
    fn has_given_up(&self, error: &ClientError, now: Moment) -> bool {
        let figures = self.figures_of(error, now);
        let is_deserted = figures.is_some_and(|it| it.consumers == Some(0) && it.ready > Some(0));
        is_deserted
            || self
                .connection_in(error, now)
                .is_some_and(|row| row.channels == Some(0))
    }

    /// The figures of the queue that an error names.
    pub fn figures_of(&self, error: &ClientError, now: Moment) -> Option<QueueFigures> {
        let (vhost, name) = error.vhost.as_ref().zip(error.queue.as_ref())?;
        let mut rows = self.queues.known(SourceKind::Queues, now).ok()?.rows.iter();
        Some(
            rows.find(|row| row.name == *name && row.vhost == *vhost)?
                .figures(),
        )
    }

    /// The connection of the last error, if it is still open.
    fn connection_in(&self, error: &ClientError, now: Moment) -> Option<&ConnectionRow> {
        let name = error.latest.client.connection.as_ref()?;
        let page = self.connections.known(SourceKind::Connections, now).ok()?;
        page.rows
            .iter()
            .find(|row| row.name == *name && row.user == error.user)
    }

    /// Names the application by its open connection, whose login may have left the log long ago.
    fn identify(&self, error: &mut ClientError, now: Moment) {
        if error.application.is_none() {
            let row = self.connection_in(error, now);
            error.application = row.and_then(|row| row.given_name.clone());
            error
                .latest
                .client
                .application
                .clone_from(&error.application);
        }
    }

    /// The operator's logs, each as it was at its last entry.
    pub fn ends_of_given_logs(&self) -> Vec<ReadLog<'_>> {
        let ends = self.given_logs.iter().filter_map(|log| log.end.as_ref());
        ends.map(|(age, tally)| ReadLog {
            host: None,
            tally,
            delay: *age,
        })
        .collect()
    }
}
