//! Says what a series of errors was. Log entries are events, so they are told in the past.

use super::{ClientError, ErrorReason, between};
use crate::text::format::bytes;
use crate::text::words::count;

impl ClientError {
    /// Who did what, as one clause.
    pub fn describe(&self) -> String {
        if self.reason == ErrorReason::QueueCrashed {
            return format!("{} crashed", self.object());
        }
        let end = if self.has_given_up {
            "; it has not consumed since"
        } else {
            ""
        };
        format!("{} {}{end}", self.who(), self.deed())
    }

    /// The same with its count.
    pub fn account(&self) -> String {
        format!("{}; {}", self.describe(), count(self.count, "time"))
    }

    #[expect(
        clippy::too_many_lines,
        reason = "a table, with one arm for each reason"
    )]
    fn deed(&self) -> String {
        let (object, words) = (self.object(), &self.latest.words);
        match self.reason {
            ErrorReason::InequivalentArgument => match self.disagreement() {
                Some(found) => format!(
                    "declared {object} {}, but it existed {}",
                    found.with(found.declared),
                    found.with(found.current)
                ),
                None => format!("declared {object} with other arguments than it had"),
            },
            ErrorReason::InvalidDeclaration => {
                format!("declared or bound {object} in a way that is not valid")
            }
            ErrorReason::UnknownExchangeType => {
                "used a type of exchange that the broker did not have".to_owned()
            }
            ErrorReason::Deprecated => {
                let feature = between(words.as_str(), "`", "`").unwrap_or("a feature");
                format!("used {feature}, which the broker no longer permitted")
            }
            ErrorReason::Unsupported => {
                "asked for something that the broker or this type of queue did not support"
                    .to_owned()
            }
            ErrorReason::LimitReached => {
                "had reached a limit on queues, exchanges, consumers or channels".to_owned()
            }
            ErrorReason::NotFound => {
                let verb = match self.operation() {
                    "basic.publish" => "published to",
                    "basic.consume" | "basic.get" => "consumed from",
                    _ => "bound",
                };
                format!("{verb} {object}, which did not exist")
            }
            ErrorReason::Probe if self.misses_object() => {
                format!("asked for {object}, which did not exist")
            }
            ErrorReason::Probe => format!("tried to delete {object}, which was in use"),
            ErrorReason::AccessRefused => {
                format!("lacked a permission for {object}")
            }
            ErrorReason::ResourceLocked => {
                format!("could not use {object}, which was exclusive to another connection")
            }
            ErrorReason::ExclusiveConsumer => {
                format!("could not consume from {object} beside an exclusive consumer")
            }
            ErrorReason::ConsumerTimeout => format!(
                "held messages of {object} for over {} without acknowledging, and lost its channel",
                self.timeout()
            ),
            ErrorReason::MissedHeartbeats if self.latest.is_mqtt_keepalive() => {
                "was cut off for missing its MQTT keepalive".to_owned()
            }
            ErrorReason::MissedHeartbeats => {
                let timeout = self.latest.timeout();
                let timeout = timeout.map_or_default(|_| format!(" (timeout {})", self.timeout()));
                format!("was cut off for missed heartbeats{timeout}")
            }
            ErrorReason::SendTimeout => {
                "was cut off because it did not read what the broker sends".to_owned()
            }
            ErrorReason::UnknownDeliveryTag => {
                "acknowledged messages twice or on the wrong channel, and lost its channel"
                    .to_owned()
            }
            ErrorReason::ProtocolViolation => "was cut off for breaking the protocol".to_owned(),
            ErrorReason::MessageTooLarge => match self.sizes() {
                Some((size, most)) => {
                    format!(
                        "published a message of {}, above max_message_size ({})",
                        bytes(size),
                        bytes(most)
                    )
                }
                None => "published a message above max_message_size".to_owned(),
            },
            ErrorReason::InvalidMessage => "published messages that the broker rejected".to_owned(),
            ErrorReason::QueueDown => format!("could not use {object}, which was down"),
            ErrorReason::QueueHung => format!("could not use {object}, which did not answer"),
            ErrorReason::Negotiation => {
                "could not connect: the broker rejected its connection settings".to_owned()
            }
            ErrorReason::CredentialExpired => "was cut off because its token expired".to_owned(),
            ErrorReason::TlsOnPlainPort => "tried TLS on a port without TLS".to_owned(),
            ErrorReason::TlsAlert => format!("failed its TLS handshake ({words})"),
            ErrorReason::NotAmqp if self.latest.has_proxy_header() => {
                "was turned away: its proxy sent a PROXY header, which the broker did not expect"
                    .to_owned()
            }
            ErrorReason::NotAmqp => "connected without speaking AMQP".to_owned(),
            // The broker cannot tell whether the client or a proxy has ended it.
            ErrorReason::Dropped => "lost its connection".to_owned(),
            ErrorReason::Closed => "was disconnected by an operator or a script".to_owned(),
            ErrorReason::Other | ErrorReason::Remark | ErrorReason::QueueCrashed => {
                format!("failed: {words}")
            }
        }
    }

    /// Whether it says that its queue or exchange does not exist.
    pub fn misses_object(&self) -> bool {
        self.reason == ErrorReason::NotFound
            || (self.reason == ErrorReason::Probe && self.latest.words.raw().starts_with("no "))
    }
}
