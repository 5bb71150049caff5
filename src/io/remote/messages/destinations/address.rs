//! The exchange, the routing keys and the properties with which each message is published.

use super::super::parking::{Leg, copies, park, unpark};
use super::super::properties::{copied, hidden, original_ttl, reborn, unspent, without};
use super::super::publisher::try_publish;
use super::super::short_strings::readable;
use super::{Destinations, Parcel, Stay};
use crate::invocation::messages::Destination;
use crate::model::fate::detour::{MovedKey, detour, original_exchange};
use crate::model::fate::replay::{Audience, Route, Undeliverable};
use crate::model::message::{Death, Message};
use crate::model::name::QueueName;
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::types::AMQPValue;
use serde_json::Map;

impl Parcel {
    /// By the default exchange and the name of its queue.
    fn direct(own: QueueName, properties: BasicProperties) -> Self {
        Self {
            exchange: String::new(),
            key: own.0.raw().to_owned(),
            properties,
            own,
            others: Vec::new(),
        }
    }

    /// By the default exchange with `key`, and the name of its queue in `BCC`.
    fn beside_name(self, key: String) -> Self {
        Self {
            key,
            properties: hidden(self.properties, &self.own),
            ..self
        }
    }
}

impl Destinations<'_> {
    pub(super) async fn address(
        &mut self,
        from: &QueueName,
        delivery: &Delivery,
        history: &Message,
    ) -> Result<Parcel, Stay> {
        let properties = unspent(&delivery.properties, Some(self.user));
        let audience = match self.to {
            Destination::Queue(to) => {
                let direct = Parcel::direct(to.clone(), properties);
                return match self.leg {
                    Some(leg) => self.on_leg(leg, direct, (delivery, history)).await,
                    None => Ok(self.moved(from, direct, delivery).await),
                };
            }
            Destination::Exchange => Audience::Bound,
            Destination::OwnQueue => Audience::Own,
        };
        let (death, properties) = match history.origin() {
            Some(origin) => (
                &self.topology.death_at(&origin, (from, history), audience)?,
                without(&properties, |name| origin.framework.is_failure_header(name)),
            ),
            None => (history.first_death().ok_or(Stay::NotDead)?, properties),
        };
        let own = QueueName(death.queue.clone());
        let route = self.route(history, death, audience)?;
        let exchange = original_exchange(death.exchange.raw());
        let key = death.keys.first().map(|key| key.raw().to_owned());
        let direct = Parcel::direct(own, reborn(&properties));
        let mut parcel = match (route, key) {
            (Route::Hidden, Some(key)) => direct.beside_name(key),
            (Route::Original(mut others), key) => {
                others.retain(|name| *name != direct.own);
                Parcel {
                    exchange: exchange.to_owned(),
                    key: key.unwrap_or_default(),
                    properties: copied(direct.properties, death, self.stand_ins),
                    own: direct.own,
                    others,
                }
            }
            (Route::Direct, Some(key)) if key != direct.key => {
                self.by_detour(direct, exchange, key).await
            }
            (Route::Direct | Route::Hidden, _) => direct,
        };
        if let Some((ttl, queue)) =
            original_ttl(&delivery.properties, death).zip(self.topology.queue(&parcel.own))
            && self
                .topology
                .may_restore_ttl(queue, readable(&parcel.key), ttl)
        {
            let ttl = ttl.as_millis().to_string();
            parcel.properties = parcel.properties.with_expiration(ttl.into());
        }
        Ok(parcel)
    }

    /// With `key` by the detour for `exchange`; unchanged if that cannot be declared.
    async fn by_detour(&mut self, direct: Parcel, exchange: &str, key: String) -> Parcel {
        let exchange = detour(&direct.own, exchange);
        if self
            .detours
            .open(self.connection, &exchange, &direct.own)
            .await
        {
            Parcel {
                exchange,
                key,
                ..direct
            }
        } else {
            direct
        }
    }

    /// A moved message keeps its key if the dead-letter exchange of its new queue needs that.
    async fn moved(&mut self, from: &QueueName, direct: Parcel, delivery: &Delivery) -> Parcel {
        let (key, own) = (delivery.routing_key.to_string(), &direct.own);
        let needed = self.topology.queue(own).map_or(MovedKey::Name, |target| {
            self.topology.moved_key((from, target), readable(&key))
        });
        match needed {
            MovedKey::Name => direct,
            MovedKey::OwnBesideName if self.is_free(own, &key) => direct.beside_name(key),
            MovedKey::OwnBesideName | MovedKey::OwnAlone => self.by_detour(direct, "", key).await,
        }
    }

    async fn on_leg(
        &mut self,
        leg: Leg<'_>,
        direct: Parcel,
        (delivery, history): (&Delivery, &Message),
    ) -> Result<Parcel, Stay> {
        let size = delivery.data.len() as u64;
        match leg {
            Leg::Out(Some(most)) if size > most => return Err(Stay::TooLarge { size, most }),
            Leg::Out(_) => {
                let properties = park(delivery, &direct.properties, self.stand_ins);
                return Ok(Parcel {
                    properties,
                    ..direct
                });
            }
            Leg::Back(..) | Leg::Import => {}
        }
        let (exchange, key, properties) = unpark(delivery, &direct.properties, self.stand_ins);
        let others = copies(delivery).and_then(AMQPValue::as_array);
        let others = others
            .into_iter()
            .flat_map(lapin::types::FieldArray::as_slice);
        let others: Vec<String> = others
            .filter_map(|it| Some(it.as_long_string()?.to_string()))
            .collect();
        let keys = std::iter::once(readable(&key)).chain(others.iter().map(String::as_str));
        let keys: Vec<&str> = keys.collect();
        let mut exchange = original_exchange(&exchange).to_owned();
        let (own, address) = (&direct.own, (exchange.as_str(), keys.as_slice()));
        let is_direct = exchange.is_empty() && keys == [own.0.raw()];
        let is_usable = is_direct
            || match leg {
                Leg::Back(topology, open) => {
                    (exchange.is_empty() || open.contains(&exchange))
                        && topology.leads_only_to(own, address, &history.headers)
                }
                Leg::Out(_) | Leg::Import => {
                    self.topology.leads_only_to(own, address, &history.headers)
                        && self.may_publish(&exchange, &key).await
                }
            };
        if !is_usable {
            exchange = detour(own, &exchange);
        }
        if is_usable || self.detours.open(self.connection, &exchange, own).await {
            return Ok(Parcel {
                exchange,
                key,
                properties,
                ..direct
            });
        } else if !matches!(leg, Leg::Import) {
            return Err(Stay::NoDetour(exchange));
        }
        let direct = Parcel::direct(direct.own, unspent(&properties, Some(self.user)));
        Ok(if self.is_free(&direct.own, &key) {
            direct.beside_name(key)
        } else {
            direct
        })
    }

    /// Whether no queue has this key as its name.
    fn is_free(&self, own: &QueueName, key: &str) -> bool {
        let address = ("", &[readable(key).to_owned()][..]);
        self.topology
            .route_back(own, address, &Map::new(), Audience::Own)
            == Ok(Route::Hidden)
    }

    async fn may_publish(&mut self, exchange: &str, key: &str) -> bool {
        if let Some(may) = self.writable.get(exchange) {
            return *may;
        }
        let may = try_publish(self.connection, (exchange, key), &[])
            .await
            .is_ok();
        self.writable.insert(exchange.to_owned(), may);
        may
    }

    fn route(
        &mut self,
        letter: &Message,
        death: &Death,
        audience: Audience,
    ) -> Result<Route, Undeliverable> {
        if let Some((last, route)) = &self.last_route
            && (&last.queue, &last.exchange, &last.keys)
                == (&death.queue, &death.exchange, &death.keys)
        {
            return route.clone();
        }
        let keys: Vec<String> = death
            .keys
            .iter()
            .map(|it| readable(it.raw()).to_owned())
            .collect();
        let (own, address) = (
            QueueName(death.queue.clone()),
            (original_exchange(death.exchange.raw()), keys.as_slice()),
        );
        // It is routed without the headers that a replay removes.
        let mut headers = letter.headers.clone();
        headers.retain(|name, _| !name.contains("-death"));
        let route = self.topology.route_back(&own, address, &headers, audience);
        if !self.topology.routes_by_headers() {
            self.last_route = Some((death.clone(), route.clone()));
        }
        route
    }
}
