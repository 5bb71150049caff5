//! Says what a client does wrong, and what to change on which side. Used by the findings that report or cite
//! a client's errors. A remedy gives the usual repair first, and another way after "; if".

use super::{ClientError, ErrorObject, ErrorReason, between};
use crate::text::aim::{Aim, Rmqtop};
use crate::text::format::age;
use crate::text::{Shown, words};
use std::time::Duration;

/// The highest `max_message_size`.
const LARGEST_MESSAGE: u64 = 512 << 20;
/// The arguments of a queue that a policy can set.
const BY_POLICY: [&str; 8] = [
    "x-message-ttl",
    "x-expires",
    "x-max-length",
    "x-max-length-bytes",
    "x-overflow",
    "x-dead-letter-exchange",
    "x-dead-letter-routing-key",
    "x-delivery-limit",
];

/// How the broker can be made to match what a client declares.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Redeclaration {
    AsQuorumQueue,
    ByPolicy,
    WithArgument,
    NewQueue,
    NewExchange,
}

/// An argument on which a client and the broker disagree; `None` is an absent value.
pub(super) struct ArgumentMismatch<'a> {
    argument: &'a str,
    pub(super) declared: Option<&'a str>,
    pub(super) current: Option<&'a str>,
}

impl<'a> ArgumentMismatch<'a> {
    fn parse(words: &'a str) -> Option<Self> {
        let (declared, current) = words
            .rsplit_once("': received ")?
            .1
            .split_once(" but current is ")?;
        let value = |text: &'a str| {
            let quoted = text
                .split(" of type '")
                .next()
                .unwrap_or(text)
                .trim_start_matches("the value ");
            let plain = quoted.trim_matches('\'');
            (text != "none").then_some(if plain.is_empty() { "''" } else { plain })
        };
        let (plain_declared, plain_current) = (value(declared), value(current));
        // Values that look the same differ in their types.
        let is_alike = plain_declared == plain_current;
        Some(Self {
            argument: between(words, "inequivalent arg '", "'")?,
            declared: if is_alike {
                Some(declared)
            } else {
                plain_declared
            },
            current: if is_alike {
                Some(current)
            } else {
                plain_current
            },
        })
    }

    pub(super) fn with(&self, value: Option<&str>) -> String {
        match value {
            Some(value) => format!("with {} = {value}", self.argument),
            None => format!("without {}", self.argument),
        }
    }
}

impl ClientError {
    /// The client, as far as the evidence names it.
    pub fn who(&self) -> String {
        let families = self.clients();
        if let Some(user) = self.user.as_ref().filter(|_| families.len() > 1) {
            return format!(
                "at least one of the applications {} (user {user})",
                words::some(families)
            );
        }
        match (&self.application, &self.user) {
            (Some(name), Some(user)) if self.has_unnamed && !self.applications.is_empty() => {
                format!("a client of the user {user}, such as {name},")
            }
            (Some(name), Some(user)) => format!("the application {name} (user {user})"),
            (Some(name), None) => format!("the application {name}"),
            (None, Some(user)) => format!("a client of the user {user}"),
            (None, None) => "a client".to_owned(),
        }
    }

    pub(super) fn object(&self) -> String {
        let object = match &self.latest.object {
            Some(ErrorObject::Queue(name)) => format!("the queue {name}"),
            Some(ErrorObject::Exchange(name)) => format!("the exchange {name}"),
            None if self.operation().starts_with("exchange.") => "an exchange".to_owned(),
            None => "a queue".to_owned(),
        };
        match &self.vhost {
            Some(vhost) if vhost.0.raw() != "/" => format!("{object} in {vhost}"),
            _ => object,
        }
    }

    pub(super) fn operation(&self) -> &str {
        self.latest.operation.as_ref().map_or("", Shown::as_str)
    }

    pub(super) fn timeout(&self) -> String {
        let seconds = self.latest.timeout();
        seconds.map_or_else(
            || "the timeout".to_owned(),
            |it| age(Duration::from_secs(it)),
        )
    }

    pub(super) fn disagreement(&self) -> Option<ArgumentMismatch<'_>> {
        ArgumentMismatch::parse(self.latest.words.as_str())
    }

    pub(super) fn sizes(&self) -> Option<(u64, u64)> {
        let fault = &self.latest;
        fault
            .number_after("message size ")
            .zip(fault.number_after("max size "))
    }

    /// What to change, and on which side.
    pub fn remedy(&self, aim: &Aim) -> String {
        let first = if self.has_given_up {
            "restart the application; then "
        } else {
            ""
        };
        format!("{first}{}", self.repair(aim))
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the others need no details")]
    fn repair(&self, aim: &Aim) -> String {
        let (object, said) = (self.object(), &self.latest.words);
        match self.reason {
            ErrorReason::InequivalentArgument => self.redeclare(),
            ErrorReason::InvalidDeclaration => {
                format!("correct the declaration in the application, or roll it back: {said}")
            }
            ErrorReason::UnknownExchangeType => self.enable_plugin(),
            ErrorReason::Deprecated => self.permit_feature(),
            ErrorReason::Unsupported => {
                format!("change the application, or give it another type of queue: {said}")
            }
            ErrorReason::LimitReached => within_limit(said),
            ErrorReason::NotFound => self.declare(),
            ErrorReason::Probe => format!(
                "nothing, if it only looks; if it needs {object}, {}",
                self.declare()
            ),
            ErrorReason::AccessRefused => {
                format!("grant its user the permission with permission-set --add: {said}")
            }
            ErrorReason::ResourceLocked => format!(
                "give each instance of the application its own queue name, or declare {object} \
                 as not exclusive everywhere; if its owner is a leftover, close that connection \
                 ({})",
                aim.quoted(Rmqtop::Connections)
            ),
            ErrorReason::ConsumerTimeout => format!(
                "make the application acknowledge every message within {}, also after a failure, and lower its prefetch; if its \
                 jobs take that long, raise `consumer_timeout` in rabbitmq.conf on every member and restart them, or from \
                 3.12 on set `consumer-timeout` in the queue's policy",
                self.timeout()
            ),
            ErrorReason::NotAmqp if self.latest.has_proxy_header() => {
                "remove `send-proxy` from the load balancer's \
                servers, or set `proxy_protocol = true` on every member"
                    .to_owned()
            }
            ErrorReason::MessageTooLarge => self.shrink(),
            ErrorReason::InvalidMessage => valid_message(said),
            ErrorReason::Negotiation => {
                format!("correct the client's connection settings, or update its library: {said}")
            }
            ErrorReason::Other | ErrorReason::Remark => self.investigation().to_owned(),
            ErrorReason::ExclusiveConsumer => {
                format!(
                    "nothing, if it is a standby; if it should work, stop the consumer that \
                     holds the queue ({}), or make both consume without `exclusive`",
                    aim.quoted(Rmqtop::List("consumers"))
                )
            }
            ErrorReason::QueueCrashed => {
                format!(
                    "read why in {}, and correct the disk or the permissions that it names; if \
                     it names none, restart its member (restart-app), and only then replace it \
                     (queue-redeclare)",
                    aim.quoted(Rmqtop::Logs("Reason for termination"))
                )
            }
            reason => general_remedy(reason).to_owned(),
        }
    }

    fn investigation(&self) -> &'static str {
        if self.latest.is_internal() {
            "the fault may be the broker's: read its log just before these entries, and see that \
             the client connects again"
        } else {
            "look up the broker's words in the client's own log, and correct the client"
        }
    }

    /// How the broker can follow a declaration that differs.
    pub fn redeclaration(&self) -> Option<Redeclaration> {
        Some(self.redeclaration_for(&self.disagreement()?))
    }

    fn redeclaration_for(&self, found: &ArgumentMismatch<'_>) -> Redeclaration {
        match (found.argument, found.declared, found.current) {
            ("x-queue-type", Some("quorum"), _) => Redeclaration::AsQuorumQueue,
            (argument, _, None) if BY_POLICY.contains(&argument) => Redeclaration::ByPolicy,
            _ if self.queue.is_none() => Redeclaration::NewExchange,
            (argument, ..) if argument.starts_with("x-") && argument != "x-queue-type" => {
                Redeclaration::WithArgument
            }
            _ => Redeclaration::NewQueue,
        }
    }

    fn redeclare(&self) -> String {
        let object = self.object();
        let Some(it) = self.disagreement() else {
            return format!("change the application to declare {object} as it is, or roll it back");
        };
        let otherwise = match self.redeclaration_for(&it) {
            Redeclaration::AsQuorumQueue => "migrate the queue with quorum-migrate",
            Redeclaration::ByPolicy => "set it in a policy (policy-set), not in the declaration",
            Redeclaration::WithArgument => "give the queue that argument with queue-redeclare",
            Redeclaration::NewQueue => {
                "declare a queue with a new name (queue-declare), and move the messages there (queue-move)"
            }
            Redeclaration::NewExchange => {
                "declare one with a new name, and bind it like the old one"
            }
        };
        format!(
            "change the application to declare {object} {}, or roll it back; if the change is wanted, {otherwise}",
            it.with(it.current)
        )
    }

    fn declare(&self) -> String {
        format!(
            "make the application declare {} and its bindings each time it connects, or correct the name or virtual host \
             that it uses; if it was deleted, bring it back with definitions-restore, or with {}",
            self.object(),
            if self.queue.is_some() {
                "queue-declare and bind"
            } else {
                "exchange-declare --bind QUEUE=KEY"
            }
        )
    }

    fn shrink(&self) -> String {
        let first = "make the application split that message, or send a reference to it, instead of retrying it";
        let needed = self
            .sizes()
            .and_then(|(size, _)| size.checked_next_power_of_two());
        match needed.filter(|needed| *needed <= LARGEST_MESSAGE) {
            Some(needed) => format!(
                "{first}; if it must be that large, set `max_message_size = {needed}` in rabbitmq.conf on every member, and restart them"
            ),
            None => first.to_owned(),
        }
    }

    fn enable_plugin(&self) -> String {
        let plugin = match between(self.latest.words.raw(), "type '", "'") {
            Some("x-delayed-message") => "rabbitmq_delayed_message_exchange",
            Some("x-consistent-hash") => "rabbitmq_consistent_hash_exchange",
            Some("x-random") => "rabbitmq_random_exchange",
            Some("x-recent-history") => "rabbitmq_recent_history_exchange",
            _ => {
                return format!(
                    "correct the type in the application, or enable its plugin on every member: {}",
                    self.latest.words
                );
            }
        };
        format!(
            "`rabbitmq-plugins enable {plugin}` on every member; if it is not listed there, install it first"
        )
    }

    fn permit_feature(&self) -> String {
        let feature = between(self.latest.words.as_str(), "`", "`").unwrap_or("FEATURE");
        let change = match feature {
            "transient_nonexcl_queues" => "declare its queues as durable or exclusive",
            "global_qos" => "set its prefetch for each consumer, not globally",
            _ => "do without it",
        };
        format!(
            "make the application {change}; if that must wait, set `deprecated_features.permit.{feature} = true` in \
             rabbitmq.conf on every member, and restart them"
        )
    }
}

/// The remedies that name nothing.
#[expect(clippy::wildcard_enum_match_arm, reason = "the others have their own")]
fn general_remedy(reason: ErrorReason) -> &'static str {
    match reason {
        ErrorReason::MissedHeartbeats => {
            "make the application keep its connection served during long jobs and pauses (work in another thread), or give \
             it a heartbeat timeout above its longest job; if it is never blocked, look for a firewall or NAT that drops its packets"
        }
        ErrorReason::SendTimeout => {
            "give the application's consumers a prefetch limit and manual acknowledgements, so that it gets no more than it can read"
        }
        ErrorReason::UnknownDeliveryTag => {
            "make the application acknowledge each message once, on the channel that delivered it, and not at all if it \
             consumes with automatic acknowledgement"
        }
        ErrorReason::ProtocolViolation => {
            "make the application use each channel from one thread only, and open a new channel after an error; if it does, update its library"
        }
        ErrorReason::QueueDown => {
            "start the member that holds the queue, or repair the queue as its own finding says"
        }
        ErrorReason::QueueHung => {
            "bring back the queue's missing replicas; if it has them all, restart the member that leads it (restart-node)"
        }
        ErrorReason::CredentialExpired => {
            "make the application renew its token in time, with `connection.update-secret`"
        }
        ErrorReason::TlsOnPlainPort => {
            "give the client the broker's TLS port, or `amqp://` instead of `amqps://`"
        }
        ErrorReason::TlsAlert => {
            "make the client use TLS on this port, trust the broker's CA, and present a certificate from the broker's \
             `ssl_options.cacertfile` if the broker asks for one; a CLIENT ALERT is the client's objection"
        }
        ErrorReason::NotAmqp => {
            "nothing, if it is a health check; if it is a client, give it the port of its own protocol"
        }
        ErrorReason::Closed => "find the script or person that closes these connections",
        _ => {
            "nothing, if it is a short job; if it should stay connected, see whether its process crashes or is killed, and \
             keep its heartbeat below the idle timeout of every proxy on its way"
        }
    }
}

fn within_limit(said: &Shown) -> String {
    let settings = [
        (
            "consumers per channel",
            " (`consumer_max_per_channel` in rabbitmq.conf)",
        ),
        ("channel_max", " (`channel_max`)"),
    ];
    let setting = settings
        .iter()
        .find(|(sign, _)| said.raw().contains(sign))
        .map_or("", |(_, name)| name);
    format!(
        "make the application close or delete what it no longer uses, or raise the limit{setting}: {said}"
    )
}

fn valid_message(said: &Shown) -> String {
    if said.raw().contains("fast reply") {
        return "make it consume from amq.rabbitmq.reply-to first, on the channel that publishes"
            .to_owned();
    }
    format!("correct what the application publishes: {said}")
}
