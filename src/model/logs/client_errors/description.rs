//! Says what a series of errors is, in the tense of its span.

use super::{ClientError, ErrorReason, between};
use crate::text::format::bytes;

impl ClientError {
    /// Who does what, as one clause.
    pub fn describe(&self) -> String {
        if self.reason == ErrorReason::QueueCrashed {
            let keeps = self.state.tense("keeps", "kept");
            return format!("{} {keeps} crashing", self.object());
        }
        let end = if self.has_given_up {
            "; it has not consumed since"
        } else {
            ""
        };
        format!("{} {}{end}", self.who(), self.deed())
    }

    #[expect(
        clippy::too_many_lines,
        reason = "a table, with one arm for each reason"
    )]
    fn deed(&self) -> String {
        let (object, words) = (self.object(), &self.latest.words);
        let tense = |present, past| self.state.tense(present, past);
        let [keeps, is, does, cannot, declares, uses, publishes, loses] = [
            ("keeps", "kept"),
            ("is", "was"),
            ("does", "did"),
            ("cannot", "could not"),
            ("declares", "declared"),
            ("uses", "used"),
            ("publishes", "published"),
            ("loses", "lost"),
        ]
        .map(|(present, past)| tense(present, past));
        match self.reason {
            ErrorReason::InequivalentArgument => match self.disagreement() {
                Some(found) => format!(
                    "{declares} {object} {}, but it {} {}",
                    found.with(found.declared),
                    tense("exists", "existed"),
                    found.with(found.current)
                ),
                None => format!(
                    "{declares} {object} with other arguments than it {}",
                    tense("has", "had")
                ),
            },
            ErrorReason::InvalidDeclaration => {
                format!(
                    "{declares} or {} {object} in a way that is not valid",
                    tense("binds", "bound")
                )
            }
            ErrorReason::UnknownExchangeType => {
                format!("{uses} a type of exchange that the broker {does} not have")
            }
            ErrorReason::Deprecated => {
                let feature = between(words.as_str(), "`", "`").unwrap_or("a feature");
                format!(
                    "{uses} {feature}, which the broker no longer {}",
                    tense("permits", "permitted")
                )
            }
            ErrorReason::Unsupported => format!(
                "{} for something that the broker or this type of queue {does} not support",
                tense("asks", "asked")
            ),
            ErrorReason::LimitReached => format!(
                "{} reached a limit on queues, exchanges, consumers or channels",
                tense("has", "had")
            ),
            ErrorReason::NotFound => {
                let verb = match self.operation() {
                    "basic.publish" => tense("publishes to", "published to"),
                    "basic.consume" | "basic.get" => tense("consumes from", "consumed from"),
                    _ => tense("binds", "bound"),
                };
                format!("{verb} {object}, which {does} not exist")
            }
            ErrorReason::Probe if self.misses_object() => {
                format!("{keeps} asking for {object}, which {does} not exist")
            }
            ErrorReason::Probe => format!("{keeps} trying to delete {object}, which {is} in use"),
            ErrorReason::AccessRefused => {
                format!("{} a permission for {object}", tense("lacks", "lacked"))
            }
            ErrorReason::ResourceLocked => {
                format!("{cannot} use {object}, which {is} exclusive to another connection")
            }
            ErrorReason::ExclusiveConsumer => {
                format!("{cannot} consume from {object} beside an exclusive consumer")
            }
            ErrorReason::ConsumerTimeout => format!(
                "{} messages of {object} for over {} without acknowledging, and {loses} its channel",
                tense("holds", "held"),
                self.timeout()
            ),
            ErrorReason::MissedHeartbeats if self.latest.is_mqtt_keepalive() => {
                format!("{keeps} being cut off for missing its MQTT keepalive")
            }
            ErrorReason::MissedHeartbeats => {
                let timeout = self.latest.timeout();
                let timeout = timeout.map_or_default(|_| format!(" (timeout {})", self.timeout()));
                format!("{keeps} being cut off for missed heartbeats{timeout}")
            }
            ErrorReason::SendTimeout => {
                format!("{keeps} being cut off because it {does} not read what the broker sends")
            }
            ErrorReason::UnknownDeliveryTag => format!(
                "{} messages twice or on the wrong channel, and {loses} its channel",
                tense("acknowledges", "acknowledged")
            ),
            ErrorReason::ProtocolViolation => {
                format!("{keeps} being cut off for breaking the protocol")
            }
            ErrorReason::MessageTooLarge => match self.sizes() {
                Some((size, most)) => {
                    format!(
                        "{publishes} a message of {}, above max_message_size ({})",
                        bytes(size),
                        bytes(most)
                    )
                }
                None => format!("{publishes} a message above max_message_size"),
            },
            ErrorReason::InvalidMessage => format!(
                "{publishes} messages that the broker {}",
                tense("rejects", "rejected")
            ),
            ErrorReason::QueueDown => format!("{cannot} use {object}, which {is} down"),
            ErrorReason::QueueHung => format!("{cannot} use {object}, which {does} not answer"),
            ErrorReason::Negotiation => {
                format!(
                    "{cannot} connect: the broker {} its connection settings",
                    tense("rejects", "rejected")
                )
            }
            ErrorReason::CredentialExpired => format!(
                "{keeps} being cut off because its token {}",
                tense("expires", "expired")
            ),
            ErrorReason::TlsOnPlainPort => format!("{keeps} trying TLS on a port without TLS"),
            ErrorReason::TlsAlert => format!("{keeps} failing its TLS handshake ({words})"),
            ErrorReason::NotAmqp if self.latest.has_proxy_header() => {
                format!(
                    "{keeps} being turned away: its proxy sends a PROXY header, which the broker does not expect"
                )
            }
            ErrorReason::NotAmqp => format!("{keeps} connecting without speaking AMQP"),
            // The broker cannot tell whether the client or a proxy has ended it.
            ErrorReason::Dropped => format!("{keeps} losing its connection"),
            ErrorReason::Closed => format!("{keeps} being disconnected by an operator or a script"),
            ErrorReason::Other | ErrorReason::Remark | ErrorReason::QueueCrashed => {
                format!("{keeps} failing: {words}")
            }
        }
    }

    /// Whether it says that its queue or exchange does not exist.
    pub fn misses_object(&self) -> bool {
        self.reason == ErrorReason::NotFound
            || (self.reason == ErrorReason::Probe && self.latest.words.raw().starts_with("no "))
    }
}
