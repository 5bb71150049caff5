//! Where a message in a framework's error queue came from. Spring AMQP, MassTransit and NServiceBus publish a
//! failed message themselves, so it has their headers instead of `x-death`. Used by looks and by replays.

use super::Message;
use crate::text::Shown;
use serde::Serialize;
use serde_json::Value;
use std::fmt;

/// A library that keeps an error queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum Framework {
    /// Its `RepublishMessageRecoverer`.
    Spring,
    MassTransit,
    NServiceBus,
}

impl Framework {
    /// Whether this header records a failure, or counts the retries before it.
    pub fn is_failure_header(self, name: &str) -> bool {
        let starts: &[&str] = match self {
            Self::Spring => &["x-exception-", SPRING_EXCHANGE, SPRING_KEY],
            // The sender sets this one.
            Self::MassTransit if name == "MT-Fault-Address" => &[],
            Self::MassTransit => &["MT-Fault-", "MT-Reason", "MT-Redelivery-Count"],
            Self::NServiceBus => &[
                FAILED_QUEUE,
                "NServiceBus.ExceptionInfo.",
                "NServiceBus.TimeOfFailure",
                "NServiceBus.Retries",
            ],
        };
        starts.iter().any(|start| name.starts_with(start))
    }
}

const SPRING_EXCHANGE: &str = "x-original-exchange";
const SPRING_KEY: &str = "x-original-routingKey";
const INPUT_ADDRESS: &str = "MT-Fault-InputAddress";
const FAILED_QUEUE: &str = "NServiceBus.FailedQ";

/// Where a consumer got the message that it failed on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct MessageOrigin {
    pub framework: Framework,
    #[serde(flatten)]
    pub place: OriginPlace,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum OriginPlace {
    /// Only MassTransit names the virtual host.
    Queue { queue: Shown, vhost: Option<Shown> },
    /// Spring does not name the queue.
    Address { exchange: Shown, key: Shown },
}

/// `failed in orders`, like `rejected in orders` for a dead letter.
impl fmt::Display for MessageOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.place {
            OriginPlace::Queue { queue, .. } => write!(f, "failed in {queue}"),
            OriginPlace::Address { exchange, key } if exchange.is_empty() => {
                write!(f, "failed in {key}")
            }
            OriginPlace::Address { exchange, key } => {
                write!(f, "failed via {exchange} with key {key}")
            }
        }
    }
}

impl Message {
    /// Whether the broker or a framework has set it aside.
    pub fn is_dead_letter(&self) -> bool {
        !self.deaths.is_empty() || self.origin().is_some()
    }

    /// It goes before any `x-death`, which the frameworks' delayed retries leave behind.
    pub fn origin(&self) -> Option<MessageOrigin> {
        let header = |name: &str| self.headers.get(name).and_then(Value::as_str);
        let (framework, place) = if let Some(address) = header(INPUT_ADDRESS) {
            (Framework::MassTransit, endpoint(address)?)
        } else if let Some(queue) = header(FAILED_QUEUE) {
            let (queue, vhost) = (Shown::new(queue), None);
            (Framework::NServiceBus, OriginPlace::Queue { queue, vhost })
        } else {
            let [exchange, key] = [header(SPRING_EXCHANGE)?, header(SPRING_KEY)?].map(Shown::new);
            (Framework::Spring, OriginPlace::Address { exchange, key })
        };
        Some(MessageOrigin { framework, place })
    }
}

/// Reads `rabbitmq://HOST/VHOST/NAME?queue=QUEUE`, in which the virtual host and the query are optional.
fn endpoint(address: &str) -> Option<OriginPlace> {
    let (address, query) = address.split_once('?').unwrap_or((address, ""));
    let (_host, path) = address.split_once("://")?.1.split_once('/')?;
    let (vhost, name) = path.rsplit_once('/').unwrap_or(("/", path));
    let queue = query
        .split('&')
        .find_map(|pair| pair.strip_prefix("queue="));
    Some(OriginPlace::Queue {
        queue: decoded(queue.unwrap_or(name))?,
        vhost: Some(decoded(vhost)?),
    })
}

fn decoded(text: &str) -> Option<Shown> {
    let mut parts = text.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.as_bytes());
    }
    Some(Shown::new(str::from_utf8(&bytes).ok()?))
}

#[cfg(test)]
mod tests {
    use crate::messages::Message;
    use rstest::rstest;
    use serde_json::{Value, json};

    #[rstest]
    #[case("rabbitmq://mq/orders", json!(["/", "orders"]))]
    #[case("rabbitmqs://mq:5671/a%2Fb/Shop%3Aorder?bind=true", json!(["a/b", "Shop:order"]))]
    #[case("rabbitmq://mq/shop/orders?durable=false&queue=eu%20orders", json!(["shop", "eu orders"]))]
    #[case("rabbitmq://mq/100%", json!([null, null]))]
    fn an_endpoint_names_its_queue(#[case] address: &str, #[case] expected: Value) {
        let message = Message {
            headers: serde_json::from_value(json!({ "MT-Fault-InputAddress": address })).unwrap(),
            ..Message::default()
        };
        let origin = json!(message.origin());
        assert_eq!(json!([origin["vhost"], origin["queue"]]), expected);
    }
}
