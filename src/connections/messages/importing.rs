//! Publishes the messages of a file, a window at a time, each only where there is room for it. It reports every
//! window that the broker has confirmed, so a resumed run goes on from there.

use super::Ended;
use super::destinations::{Destinations, Parcel};
use super::file::{ExportReader, FileError};
use super::passing::{ANSWER, Moved, WINDOW_BYTES, mute};
use super::publisher::{Publisher, Receipt, try_publish};
use crate::amqp::short_strings::StandIns;
use crate::link::Printed;
use lapin::message::Delivery;
use lapin::protocol::{AMQPErrorKind, AMQPSoftError};
use lapin::{Connection, ErrorKind};
use rmqtop_commands::MessageImport;
use rmqtop_commands::messages::window;
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::text::words::count;
use rmqtop_model::{Position, Shown};
use std::path::Path;
use tokio::time::timeout;

/// A larger message goes alone: if the broker refuses its size, it leaves no others in doubt.
const LARGE: usize = 1 << 20;
/// No broker's size limit is lower.
const TINY: u64 = 1000;

/// An import in progress.
pub(super) struct Import<'a> {
    call: &'a MessageImport,
    reader: ExportReader,
    stand_ins: &'a StandIns,
    pub(super) destinations: Destinations<'a>,
    publisher: Publisher,
    printed: &'a Printed,
    done: u64,
    /// One that was read, and did not fit into its window.
    next: Option<(Delivery, Position)>,
}

impl From<FileError> for Ended {
    fn from(error: FileError) -> Self {
        Self::Refused(error.to_string())
    }
}

impl<'a> Import<'a> {
    pub(crate) fn open(
        call: &'a MessageImport,
        destinations: Destinations<'a>,
        (stand_ins, printed): (&'a StandIns, &'a Printed),
    ) -> Result<Self, Ended> {
        let path = Path::new(&call.path);
        let has_changed = ExportReader::open(path)?.digest()? != call.digest;
        let mut import = Self {
            call,
            reader: ExportReader::open(path)?,
            stand_ins,
            destinations,
            publisher: Publisher::default(),
            printed,
            done: 0,
            next: None,
        };
        let skipped = (call.taken.count..call.messages).try_for_each(|_| import.read().map(drop));
        if has_changed {
            let published = call.messages - call.taken.count;
            let way_on = match import.read().ok().filter(|_| skipped.is_ok()) {
                _ if published == 0 => "import it again".to_owned(),
                Some((_, position)) => format!(
                    "it had published {}. If those are still the first, {}",
                    count(published, "message"),
                    import.rest_from(position)
                ),
                None => {
                    format!("import it again without the first {published}, which were published")
                }
            };
            return Err(Ended::Refused(format!(
                "the file has changed since the plan checked it, so this run cannot go on; {way_on}"
            )));
        }
        skipped?;
        Ok(import)
    }

    /// How to import a mended file from this message on.
    fn rest_from(&self, position: Position) -> String {
        let path = quoted(Shown::new(&self.call.path).as_str());
        let command = match position {
            Position::Line(number) => format!("tail -n +{number} {path}"),
            Position::Element(number) => format!("jq -c '.[{}:][]' {path}", number - 1),
        };
        format!("save the rest with `{command} > rest.jsonl`, and import that")
    }

    /// Tries the size of the largest body before anything is published. Only the broker knows its limit.
    async fn require_size(&self, connection: &Connection) -> Result<(), Ended> {
        let is_first = self.call.taken.count == self.call.messages;
        let Some(largest) = self.call.largest.filter(|it| is_first && it.bytes > TINY) else {
            return Ok(());
        };
        let body = vec![0; usize::try_from(largest.bytes).unwrap_or_default()];
        let tried = timeout(ANSWER, try_publish(connection, ("", ""), &body)).await;
        match tried.map_or_else(mute, Ok)? {
            Err(error) if is_precondition(&error) => Err(Ended::Refused(format!(
                "nothing was published, because the broker refuses the size of {}: {error}",
                largest.position
            ))),
            // The broker tests the size before the permission, which this user may lack.
            Ok(()) | Err(_) => Ok(()),
        }
    }

    fn read(&mut self) -> Result<(Delivery, Position), FileError> {
        let (from, to) = (self.call.from.as_ref(), &self.call.taken.from);
        while let Some(mut record) = self.reader.record()? {
            if from.is_none_or(|it| record.queue.as_deref() == Some(it.0.raw())) {
                record
                    .routing_key
                    .get_or_insert_with(|| to.0.raw().to_owned());
                if self.call.is_persistent_by_default {
                    record.default_to_persistent();
                }
                let message = record.delivery(self.stand_ins);
                let message = message.map_err(|it| self.reader.fault(it))?;
                return Ok((message, self.reader.position()));
            }
        }
        Err(self.reader.fault("the file ends earlier than planned"))
    }

    fn left(&self) -> u64 {
        self.call.taken.count - self.done
    }

    /// If nobody reads the progress any more, it stops after the messages in flight.
    pub(super) async fn go(&mut self, connection: &Connection) -> Result<Moved, Ended> {
        self.require_size(connection).await?;
        // The first message goes alone, to see whether publishing works at all.
        let mut width = 1;
        while self.left() > 0 {
            if self.printed.is_closed() {
                return Ok(Moved::UntilStopped(format!(
                    "{} left to import",
                    self.left()
                )));
            }
            let round = timeout(ANSWER, self.round(connection, width)).await;
            let progress = self.call.taken.progress(self.done);
            self.printed.send_modify(|text| text.push_str(&progress));
            round.unwrap_or_else(mute)?;
            width = window(self.call.messages);
        }
        Ok(Moved::All)
    }

    async fn round(&mut self, connection: &Connection, width: usize) -> Result<(), Ended> {
        self.destinations.begin_window();
        let (mut parcels, mut size, mut fault) = (Vec::<(Delivery, Parcel)>::new(), 0, None);
        let (mut positions, done_before) = (Vec::new(), self.done);
        while parcels.len() < width && (parcels.len() as u64) < self.left() && size < WINDOW_BYTES {
            let (message, position) = self.next.take().map_or_else(|| self.read(), Ok)?;
            let is_large = message.data.len() > LARGE;
            if is_large && !parcels.is_empty() {
                self.next = Some((message, position));
                break;
            }
            positions.push(position);
            size += if is_large {
                WINDOW_BYTES
            } else {
                message.data.len()
            };
            match self
                .destinations
                .admit(&self.call.taken.from, &message)
                .await
            {
                Ok(parcel) => parcels.push((message, parcel)),
                Err(reason) => {
                    fault = Some(reason.to_string());
                    break;
                }
            }
        }
        let bodies: Vec<_> = parcels
            .iter()
            .map(|(it, parcel)| (it.data.as_slice(), parcel))
            .collect();
        for receipt in self.publisher.send(connection, &bodies).await? {
            if let Receipt::Refused(reason) | Receipt::Doubtful(reason) = receipt {
                let twice = bodies.len() - 1;
                let doubt =
                    (twice > 0).then(|| format!("; up to {twice} after it may have arrived"));
                fault = Some(reason + &doubt.unwrap_or_default());
                break;
            }
            self.done += 1;
        }
        let failed = (done_before..)
            .zip(positions)
            .find(|(number, _)| *number == self.done);
        fault.zip(failed).map_or(Ok(()), |(reason, (_, position))| {
            Err(Ended::Refused(format!(
                "{position} of the file cannot be published: {reason}. If you correct the file, {}",
                self.rest_from(position)
            )))
        })
    }
}

fn is_precondition(error: &lapin::Error) -> bool {
    let failed = AMQPErrorKind::Soft(AMQPSoftError::PRECONDITIONFAILED);
    matches!(error.kind(), ErrorKind::ProtocolError(error) if *error.kind() == failed)
}
