//! Owns the channel on which a move publishes, and what the broker's answer to each message means.

use super::destinations::Parcel;
use crate::amqp::large_headers::can_be_published;
use futures_util::future::{join_all, try_join_all};
use lapin::PublisherConfirm;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::{BasicProperties, Channel, Confirmation, Connection};

/// What became of a published message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Receipt {
    /// Every queue that it was routed to has it.
    Confirmed,
    /// No queue has it, for this reason.
    Refused(String),
    /// Some queue may have it, but not certainly its own.
    Doubtful(String),
}

/// Publishes with confirms.
#[derive(Default)]
pub(super) struct Publisher {
    /// The broker closes it if a message may not be published.
    channel: Option<Channel>,
    window: Sent,
}

/// The part of a window that is on its way to the broker.
#[derive(Default)]
struct Sent {
    /// How many parcels were handed to lapin.
    parcels: usize,
    confirms: Vec<PublisherConfirm>,
    error: Option<lapin::Error>,
}

impl Publisher {
    /// Publishes those of a window's bodies that it has not published yet, in order, and waits for no answer. `send` must
    /// follow, with the whole window.
    pub(super) async fn send_ahead(
        &mut self,
        connection: &Connection,
        window: &[(&[u8], &Parcel)],
    ) {
        let frame_max = connection.configuration().frame_max();
        let unsent = window.get(self.window.parcels..).unwrap_or_default();
        // Later messages must not overtake one that is too large.
        let fitting = unsent
            .iter()
            .take_while(|(_, parcel)| can_be_published(&parcel.properties, frame_max));
        let fitting: Vec<(&[u8], &Parcel)> = fitting.copied().collect();
        self.window.parcels += fitting.len();
        if self.window.error.is_none() {
            self.window.error = self.publish(connection, &fitting).await.err();
        }
    }

    /// Publishes the rest of a window, and waits for the answer to each of its bodies.
    ///
    /// # Errors
    ///
    /// If the connection has broken.
    pub(super) async fn send(
        &mut self,
        connection: &Connection,
        window: &[(&[u8], &Parcel)],
    ) -> Result<Vec<Receipt>, lapin::Error> {
        self.send_ahead(connection, window).await;
        let sent = std::mem::take(&mut self.window);
        let published = window.get(..sent.parcels).unwrap_or_default();
        let answers: Result<Vec<Confirmation>, lapin::Error> = match sent.error {
            None => join_all(sent.confirms).await.into_iter().collect(),
            Some(error) => Err(error),
        };
        let mut receipts = match answers {
            Ok(answers) => receipts(&answers, published),
            // One of the messages made the broker close the channel; those before it may have arrived.
            Err(error) if connection.status().connected() => {
                self.channel = None;
                let receipt = match published {
                    [_] => Receipt::Refused(error.to_string()),
                    _ => Receipt::Doubtful(error.to_string()),
                };
                vec![receipt; published.len()]
            }
            Err(error) => return Err(error),
        };
        let reason = format!(
            "the headers of a message exceed the {} bytes that a client may publish (frame_max)",
            connection.configuration().frame_max()
        );
        receipts.resize(window.len(), Receipt::Refused(reason));
        Ok(receipts)
    }

    async fn publish(
        &mut self,
        connection: &Connection,
        parcels: &[(&[u8], &Parcel)],
    ) -> Result<(), lapin::Error> {
        let channel = if let Some(channel) = &self.channel {
            channel.clone()
        } else {
            let channel = connection.create_channel().await?;
            channel
                .confirm_select(ConfirmSelectOptions::default())
                .await?;
            self.channel.insert(channel).clone()
        };
        let options = BasicPublishOptions {
            mandatory: true,
            ..BasicPublishOptions::default()
        };
        for some in parcels.chunks(TOGETHER) {
            let sent = some.iter().map(|(body, parcel)| {
                let (exchange, key) = (parcel.exchange.as_str().into(), parcel.key.as_str().into());
                channel.basic_publish(exchange, key, options, body, parcel.properties.clone())
            });
            self.window.confirms.extend(try_join_all(sent).await?);
        }
        Ok(())
    }
}

/// Publishes in a transaction that is rolled back: the broker checks the size and the permission at once, and
/// delivers nothing.
pub(super) async fn try_publish(
    connection: &Connection,
    (exchange, key): (&str, &str),
    body: &[u8],
) -> Result<(), lapin::Error> {
    let channel = connection.create_channel().await?;
    channel.tx_select().await?;
    let (options, properties) = (BasicPublishOptions::default(), BasicProperties::default());
    channel
        .basic_publish(exchange.into(), key.into(), options, body, properties)
        .await?;
    channel.tx_rollback().await?;
    channel.close(200, "done".into()).await
}

/// How many messages are handed to lapin at once. Up to 30, `try_join_all` polls them in order, which
/// is the order in which lapin sends them.
const TOGETHER: usize = 30;

fn receipts(answers: &[Confirmation], parcels: &[(&[u8], &Parcel)]) -> Vec<Receipt> {
    // lapin attaches a returned message to the next confirmation, which may belong to another message.
    let returned = answers.iter().filter_map(|answer| match answer {
        Confirmation::Ack(returned) | Confirmation::Nack(returned) => returned.as_ref(),
        Confirmation::NotRequested => None,
    });
    let returned: Vec<_> = returned.collect();
    let receipt = |(answer, (_, parcel)): (&Confirmation, &(&[u8], &Parcel))| {
        let back = returned.iter().find(|it| {
            it.exchange.as_str() == parcel.exchange && it.routing_key.as_str() == parcel.key
        });
        let full = || "a queue does not accept it: it may be full".to_owned();
        match (back, answer) {
            (Some(back), _) if returned.len() == parcels.len() => {
                Receipt::Refused(back.reply_text.to_string())
            }
            (Some(back), _) => Receipt::Doubtful(back.reply_text.to_string()),
            (None, Confirmation::Ack(_)) => Receipt::Confirmed,
            // The other queues keep a message that one of them rejects.
            (None, Confirmation::Nack(_)) if parcel.others.is_empty() => Receipt::Refused(full()),
            (None, Confirmation::Nack(_)) => Receipt::Doubtful(full()),
            (None, Confirmation::NotRequested) => {
                Receipt::Doubtful("the broker sends no publisher confirms".to_owned())
            }
        }
    };
    answers.iter().zip(parcels).map(receipt).collect()
}
