//! One window of a move: it takes messages, chooses among them, hands the chosen ones on, and only then
//! acknowledges them.

use super::{Transfer, WINDOW_BYTES};
use crate::messages::Ended;
use crate::messages::destinations::{Parcel, Stay};
use crate::messages::properties::digest;
use crate::messages::publisher::Receipt;
use crate::messages::scanning::Scan;
use crate::messages::source::{Held, Settled, Source};
use futures_util::future::join;
use lapin::Connection;
use rmqtop_commands::messages::HELD;
use rmqtop_model::Ordered;

/// A plain move publishes this many messages at a time, while the rest of the window is still arriving.
const BATCH: usize = 90;

/// The messages of a window, by what becomes of them.
#[derive(Default)]
struct Window {
    /// How many more may be chosen.
    left: u64,
    /// These go to other queues.
    parcels: Vec<(Held, Parcel)>,
    /// These are saved, shown or deleted.
    chosen: Vec<Held>,
    /// These go back.
    passed: Vec<Held>,
    /// Why the target takes no more.
    full: Option<String>,
}

fn bodies(parcels: &[(Held, Parcel)]) -> Vec<(&[u8], &Parcel)> {
    parcels
        .iter()
        .map(|(held, parcel)| (held.data.as_slice(), parcel))
        .collect()
}

impl Transfer<'_> {
    /// Whether this message is to be moved. Each digest stands for one message.
    fn picks(&mut self, held: &Held) -> bool {
        if !self.call.only.is_empty() {
            let content = digest(held);
            let own = self.duplicates.next(&content);
            // The digest of a first copy, given twice, also stands for the next one.
            let place = |wanted| self.sought.iter().position(|sought| sought == wanted);
            let Some(place) = place(&own).or_else(|| place(&content)) else {
                return false;
            };
            self.sought.swap_remove(place);
        }
        self.scan.as_mut().is_none_or(|it| it.matches(held))
    }

    /// How many messages to take now.
    async fn width(&mut self, widest: usize) -> Result<usize, Ended> {
        let is_search = self.scan.as_ref().is_some_and(Scan::is_search);
        let places = if is_search {
            u64::MAX
        } else if self.publishes() {
            match self.destinations.places(self.left()).await {
                Ok(places) => places,
                Err(full) => return Err(self.stop_short(&full.to_string()).await),
            }
        } else {
            self.left()
        };
        let room = (self.held() > 0).then(|| HELD.saturating_sub(self.held()) as u64);
        let places = places.min(self.reach().or(room).unwrap_or(u64::MAX));
        let most = usize::try_from(places).map_or(widest, |it| it.min(widest));
        Ok(most.min((WINDOW_BYTES / self.largest).max(1)))
    }

    /// Moves up to `width` messages; returns `true` if there were none to take.
    pub(super) async fn round(
        &mut self,
        connection: &Connection,
        width: usize,
    ) -> Result<bool, Ended> {
        self.destinations.begin_window();
        let most = self.width(width).await?;
        let holds = self.holds();
        let batch = if self.scan.is_some() { most } else { BATCH };
        let mut taken = self
            .source
            .take_subscribed(connection, most, holds, batch)
            .await?;
        if self.settled == Settled::Sent {
            self.note_settled(Settled::Yes);
        }
        // A scan may settle messages at once. A plain move unsubscribes while it publishes.
        if self.scan.is_some() {
            taken.extend(self.source.unsubscribe().await?);
        }
        if taken.is_empty() {
            return Ok(true);
        }
        self.note_taken(taken.len() as u64);
        let mut window = Window {
            left: self.left(),
            ..Window::default()
        };
        while !taken.is_empty() {
            for held in taken {
                self.assign(held, &mut window).await;
            }
            if self.scan.is_none() && !window.parcels.is_empty() {
                self.unsettled = window.parcels.len();
                Box::pin(
                    self.publisher
                        .send_ahead(self.destinations.connection(), &bodies(&window.parcels)),
                )
                .await;
            }
            taken = self.source.take_more(batch, holds).await?;
        }
        let fault = self.deliver(window.chosen, window.passed).await?;
        match self
            .pass_on(window.parcels)
            .await?
            .or(fault)
            .or(window.full)
        {
            Some(reason) => Err(self.stop_short(&reason).await),
            None => Ok(false),
        }
    }

    /// Decides what becomes of a message, and reserves its room.
    async fn assign(&mut self, held: Held, window: &mut Window) {
        self.largest = self.largest.max(held.data.len());
        // Smaller messages must not overtake one that did not fit.
        if window.full.is_some() || window.left == 0 || !self.picks(&held) {
            return window.passed.push(held);
        }
        window.left -= 1;
        if !self.publishes() {
            return window.chosen.push(held);
        }
        match self.destinations.admit(&self.call.from, &held).await {
            Ok(parcel) => window.parcels.push((held, parcel)),
            Err(reason @ (Stay::NoRoom(_) | Stay::KeyNotKept(_))) if self.has_one_target() => {
                window.full = Some(reason.to_string());
                window.passed.push(held);
            }
            Err(reason) => self.stay.push((held, reason.to_string())),
        }
    }

    /// Saves, shows or deletes the `chosen` messages, and holds those that stay. Returns why the move cannot
    /// go on, if it cannot.
    async fn deliver(
        &mut self,
        mut chosen: Vec<Held>,
        mut passed: Vec<Held>,
    ) -> Result<Option<String>, Ended> {
        let Some(scan) = &mut self.scan else {
            self.others.extend(passed);
            return Ok(None);
        };
        let fault = if chosen.is_empty() {
            None
        } else {
            scan.deliver(&chosen).err()
        };
        let done = if fault.is_none() { chosen.len() } else { 0 };
        if fault.is_some() || !scan.call.outlet.removes() {
            passed.append(&mut chosen);
            passed.order_by_key(|it| it.delivery_tag);
        }
        scan.note_held(&passed);
        scan.replaced += self.source.keep(passed, &mut self.others).await?;
        if chosen.is_empty() {
            self.moved += done as u64;
        } else {
            self.unsettled = chosen.len();
            self.settle(&chosen).await?;
        }
        Ok(fault)
    }

    async fn settle(&mut self, confirmed: &[Held]) -> Result<(), Ended> {
        Source::acknowledge(confirmed, self.held()).await?;
        self.moved += confirmed.len() as u64;
        let settled = self.source.end_window(self.holds()).await?;
        self.note_settled(settled);
        Ok(())
    }

    fn note_settled(&mut self, settled: Settled) {
        self.settled = settled;
        if settled == Settled::Yes {
            self.unsettled = 0;
        }
    }

    /// Waits for the proof of the last acknowledgements, when no further window will give it.
    pub(super) async fn await_settled(&mut self) -> Result<(), Ended> {
        if self.settled == Settled::Sent {
            let settled = self.source.settled(self.holds()).await?;
            self.note_settled(settled);
        }
        Ok(())
    }

    fn has_one_target(&self) -> bool {
        self.call.to.queue().is_some()
    }

    /// Publishes the messages, and acknowledges those that the broker confirms; the others stay.
    /// Returns why the move cannot go on, if it cannot. Dead letters go to different places, so one that
    /// is plainly refused does not stop the others.
    async fn pass_on(&mut self, parcels: Vec<(Held, Parcel)>) -> Result<Option<String>, Ended> {
        if parcels.is_empty() {
            self.others.extend(self.source.unsubscribe().await?);
            return Ok(None);
        }
        self.unsettled = parcels.len();
        let bodies = bodies(&parcels);
        let publish = Box::pin(self.publisher.send(self.destinations.connection(), &bodies));
        let (receipts, late) = join(publish, Box::pin(self.source.unsubscribe())).await;
        self.others.extend(late?);
        let receipts = receipts?;
        let (mut confirmed, mut fault) = (Vec::new(), None);
        for ((held, _), receipt) in parcels.into_iter().zip(receipts) {
            let is_doubtful = matches!(receipt, Receipt::Doubtful(_));
            match receipt {
                Receipt::Confirmed => confirmed.push(held),
                Receipt::Refused(reason) | Receipt::Doubtful(reason) => {
                    self.doubtful += usize::from(is_doubtful);
                    if is_doubtful || self.has_one_target() {
                        fault.get_or_insert_with(|| {
                            format!("a message cannot be published: {reason}")
                        });
                    }
                    self.stay.push((held, reason));
                }
            }
        }
        self.settle(&confirmed).await?;
        Ok(fault)
    }
}
