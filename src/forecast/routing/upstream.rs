//! Tells whether a message has passed an exchange. A delivery names only the exchange to which it was published, so a
//! tap routes it again.

use super::route_trace::Envelope;
use super::routes::Routes;
use rmqtop_model::{BindingRow, Bound, ExchangeRow, Keys, QueueName, Upstream};

/// The routes of an `Upstream`, in which its goal leads to a queue without a name.
#[derive(Debug)]
pub struct UpstreamFilter(Routes);

impl UpstreamFilter {
    pub fn new(upstream: &Upstream) -> Self {
        let mut exchanges = upstream.exchanges.clone();
        exchanges.push(ExchangeRow {
            name: upstream.goal.clone(),
            kind: "fanout".to_owned(),
            ..ExchangeRow::default()
        });
        let mut bindings = upstream.bindings.clone();
        bindings.push(BindingRow {
            source: upstream.goal.clone(),
            to: Bound::Queue(QueueName::default()),
            key: String::new(),
            arguments: Keys::new(),
        });
        Self(Routes::new(&exchanges, &bindings, |exchange| {
            let alternate = upstream.alternates.get(&exchange.name);
            Keys::from_iter(
                alternate.map(|name| ("alternate-exchange".to_owned(), name.as_str().into())),
            )
        }))
    }

    /// Whether the message may have passed the goal.
    pub fn admits(&self, envelope: &Envelope) -> bool {
        let reach = self.0.route(
            &envelope.exchange,
            &envelope.keys(),
            Some(&envelope.headers),
        );
        reach.contains_key(&QueueName::default())
    }
}
