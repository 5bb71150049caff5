//! Publishes the messages of a file, a window at a time, each only where there is room for it. It reports every
//! window that the broker has confirmed, so a resumed run goes on from there.

use super::Ended;
use super::destinations::{Destinations, Parcel};
use super::file::{FileError, Reader};
use super::passing::{ANSWER, Moved, WINDOW_BYTES, mute};
use super::publisher::{Publisher, Receipt};
use super::short_strings::StandIns;
use crate::invocation::messages::window;
use crate::invocation::scan::MessageImport;
use crate::remote::Printed;
use lapin::Connection;
use lapin::message::Delivery;
use std::path::Path;
use tokio::time::timeout;

/// A larger message goes alone: if the broker refuses its size, it leaves no others in doubt.
const LARGE: usize = 1 << 20;

/// An import in progress.
pub(super) struct Import<'a> {
    call: &'a MessageImport,
    reader: Reader,
    stand_ins: &'a StandIns,
    pub(super) destinations: Destinations<'a>,
    publisher: Publisher,
    printed: &'a Printed,
    done: u64,
    /// One that was read, and did not fit into its window.
    next: Option<Delivery>,
}

impl From<FileError> for Ended {
    fn from(error: FileError) -> Self {
        Self::Refused(error.to_string())
    }
}

impl<'a> Import<'a> {
    pub(super) fn open(
        call: &'a MessageImport,
        destinations: Destinations<'a>,
        (stand_ins, printed): (&'a StandIns, &'a Printed),
    ) -> Result<Self, Ended> {
        let path = Path::new(&call.path);
        if Reader::open(path)?.digest()? != call.digest {
            return Err(Ended::Refused(
                "the file has changed since the plan checked it".to_owned(),
            ));
        }
        let mut import = Self {
            call,
            reader: Reader::open(path)?,
            stand_ins,
            destinations,
            publisher: Publisher::default(),
            printed,
            done: 0,
            next: None,
        };
        for _ in call.taken.count..call.messages {
            import.read()?;
        }
        Ok(import)
    }

    fn read(&mut self) -> Result<Delivery, FileError> {
        let (from, to) = (self.call.from.as_ref(), &self.call.taken.from);
        while let Some(mut record) = self.reader.record()? {
            if from.is_none_or(|it| record.queue.as_deref() == Some(it.0.raw())) {
                record
                    .routing_key
                    .get_or_insert_with(|| to.0.raw().to_owned());
                return record
                    .delivery(self.stand_ins)
                    .map_err(|it| self.reader.fault(it));
            }
        }
        Err(self.reader.fault("the file ends earlier than planned"))
    }

    fn left(&self) -> u64 {
        self.call.taken.count - self.done
    }

    /// If nobody reads the progress any more, it stops after the messages in flight.
    pub(super) async fn go(&mut self, connection: &Connection) -> Result<Moved, Ended> {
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
        while parcels.len() < width && (parcels.len() as u64) < self.left() && size < WINDOW_BYTES {
            let message = self.next.take().map_or_else(|| self.read(), Ok)?;
            let is_large = message.data.len() > LARGE;
            if is_large && !parcels.is_empty() {
                self.next = Some(message);
                break;
            }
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
                fault = Some(format!(
                    "{reason}; after a resume, up to {twice} arrive twice"
                ));
                break;
            }
            self.done += 1;
        }
        fault.map_or(Ok(()), |reason| {
            let number = self.call.messages - self.left() + 1;
            Err(Ended::Refused(format!(
                "message {number} of the file cannot be published: {reason}"
            )))
        })
    }
}
