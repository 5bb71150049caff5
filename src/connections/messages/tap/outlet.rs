//! Chooses among the messages of a tap, and passes them to the operator or to a file, several at a time.

use crate::amqp::short_strings::StandIns;
use crate::link::Printed;
use crate::messages::Ended;
use crate::messages::candidate::candidate;
use crate::messages::coverage::Coverage;
use crate::messages::file::ExportWriter;
use crate::messages::file::record::Record;
use crate::messages::looking::{head, plain_table, shown_message};
use lapin::message::Delivery;
use rmqtop_commands::messages::live::TAP_OUTPUT;
use rmqtop_commands::{Feed, Tap};
use rmqtop_forecast::routing::route_change::topic_matches;
use rmqtop_forecast::{Envelope, UpstreamFilter};
use rmqtop_model::messages::SHOWN;
use rmqtop_model::text::format::bytes;
use rmqtop_model::text::words::count;
use rmqtop_model::{Bound, MessageFilter, QueueName, Tapped, Unjudged};

pub(crate) struct Outlet<'a> {
    call: &'a Tap,
    stand_ins: &'a StandIns,
    printed: &'a Printed,
    coverage: Coverage,
    filter: Option<MessageFilter>,
    upstream: Option<UpstreamFilter>,
    unjudged: Unjudged,
    file: Option<ExportWriter>,
    waiting: Vec<Delivery>,
    seen: u64,
    chosen: u64,
    bytes: u64,
}

impl<'a> Outlet<'a> {
    pub(crate) fn open(
        call: &'a Tap,
        stand_ins: &'a StandIns,
        (printed, coverage): (&'a Printed, Coverage),
    ) -> Result<Self, Ended> {
        let filter = call
            .filter
            .as_deref()
            .map(|it| MessageFilter::parse(it, call.planned));
        let file = (!call.file.path.is_empty()).then(|| ExportWriter::appending(&call.file));
        Ok(Self {
            call,
            stand_ins,
            printed,
            coverage,
            filter: filter
                .transpose()
                .map_err(|it| Ended::Refused(it.to_string()))?,
            upstream: match &call.feed {
                Feed::Copies(copies) => copies.upstream.as_deref().map(UpstreamFilter::new),
                Feed::Stream(_) => None,
            },
            unjudged: Unjudged::default(),
            file: file.transpose()?,
            waiting: Vec::new(),
            seen: 0,
            chosen: 0,
            bytes: 0,
        })
    }

    pub(super) fn say(&self, line: &str) {
        self.printed.send_modify(|text| text.extend([line, "\n"]));
    }

    pub(super) fn begin(&self) {
        self.coverage.pass_on(self.batch());
        self.say("the tap is listening; ctrl-c ends it");
    }

    fn batch(&self) -> Tapped {
        Tapped {
            vhost: self.call.vhost.clone(),
            source: QueueName(self.call.source.name()),
            ..Tapped::default()
        }
    }

    pub(super) fn is_full(&self) -> bool {
        (1..=self.chosen).contains(&self.call.limit) || self.bytes >= TAP_OUTPUT
    }

    pub(super) fn is_done(&self) -> bool {
        self.is_full() || self.printed.is_closed()
    }

    /// Whether it has reached the tap's queue without passing the tapped exchange.
    fn is_foreign(&self, delivery: &Delivery) -> bool {
        let exchange = delivery.exchange.as_str();
        match (&self.upstream, &self.call.feed) {
            (Some(upstream), _) => {
                let headers = delivery.properties.headers().as_ref();
                !upstream.admits(&Envelope {
                    exchange: exchange.to_owned(),
                    key: delivery.routing_key.as_str().to_owned(),
                    headers: headers.map_or_default(plain_table),
                })
            }
            (None, Feed::Copies(copies)) => {
                !copies.origins.is_empty() && !copies.origins.contains(exchange)
            }
            (None, Feed::Stream(_)) => false,
        }
    }

    pub(super) fn offer(&mut self, delivery: Delivery) {
        let has_key = self
            .call
            .key
            .as_deref()
            .is_none_or(|it| topic_matches(it, delivery.routing_key.as_str()));
        if self.is_full() || !has_key || self.is_foreign(&delivery) {
            return;
        }
        self.seen += 1;
        let verdict = self
            .filter
            .as_ref()
            .map(|it| it.judge(&candidate(&delivery, &head(&delivery), self.stand_ins)));
        if verdict.is_none_or(|it| self.unjudged.chooses(it)) {
            self.chosen += 1;
            self.bytes += delivery.data.len() as u64;
            self.waiting.push(delivery);
        }
    }

    pub(super) fn flush(&mut self) -> Result<(), Ended> {
        let (call, waiting, mut batch) =
            (self.call, std::mem::take(&mut self.waiting), self.batch());
        if waiting.is_empty() {
            return Ok(());
        }
        let queue = matches!(call.source, Bound::Queue(_)).then_some(&batch.source);
        let records = waiting
            .iter()
            .map(|it| Record::of((&call.vhost, queue, &call.file), it, self.stand_ins));
        match &mut self.file {
            Some(file) => file.write(records)?,
            None => {
                batch.lines = records
                    .filter_map(|it| serde_json::to_string(&it).ok())
                    .collect();
            }
        }
        let numbered = waiting.iter().zip(self.chosen + 1 - waiting.len() as u64..);
        let last = numbered.skip(waiting.len().saturating_sub(Tapped::KEPT));
        batch.messages = last
            .map(|(it, number)| shown_message(it, number, Some(SHOWN)))
            .collect();
        self.coverage.pass_on(batch);
        self.printed.send_modify(|_| {});
        Ok(())
    }

    /// Passes on the last messages, and sums up. What the tap has missed makes its run partial.
    pub(super) fn close(
        mut self,
        reason: Result<Option<String>, Ended>,
        dropped: Option<u64>,
    ) -> Result<(), Ended> {
        self.flush()?;
        let too_much =
            (self.bytes >= TAP_OUTPUT).then(|| format!("it has shown {}", bytes(TAP_OUTPUT)));
        if let Some(reason) = reason?.or(too_much) {
            self.coverage
                .report(format!("the tap ended early: {reason}"));
        }
        let dropped = match dropped {
            Some(0) => "none was dropped".to_owned(),
            None => {
                self.coverage
                    .report("the tap may have dropped some of its copies".to_owned());
                "an unknown number dropped".to_owned()
            }
            Some(number) => {
                self.coverage.report(format!(
                    "the tap did not keep up, and dropped {number} of its copies"
                ));
                format!("{number} dropped")
            }
        };
        let matched = self
            .filter
            .as_ref()
            .map(|_| format!(", of which {} matched", self.chosen));
        let doubts = self.unjudged.describe().map(|it| format!("; {it}"));
        self.say(&format!(
            "the tap saw {}{}; {dropped}{}",
            count(self.seen, "message"),
            matched.unwrap_or_default(),
            doubts.unwrap_or_default()
        ));
        Ok(())
    }
}
