//! The exchange, the routing keys and the properties with which each message is published.

use super::{Destinations, Parcel, Stay};
use crate::messages::parking::{Leg, copies, park, unpark};
use crate::messages::properties::{
    copied, has_cc, hidden, original_ttl, reborn, scheduled_for, unspent, without,
};
use crate::messages::publisher::try_publish;
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::types::AMQPValue;
use rmqtop_commands::Destination;
use rmqtop_forecast::routing::detour::{detour, original_exchange};
use rmqtop_forecast::{Audience, NameAsKey, Route, Undeliverable};
use rmqtop_model::{Death, Message, QueueName};

impl Parcel {
    /// By the default exchange and the name of its queue.
    fn direct(own: QueueName, properties: BasicProperties) -> Self {
        Self {
            exchange: String::new(),
            key: own.0.raw().to_owned(),
            properties,
            own,
            others: Vec::new(),
            has_name_as_key: false,
        }
    }

    /// With the name of its queue in `BCC`.
    fn beside_name(self) -> Self {
        Self {
            properties: hidden(self.properties, &self.own),
            has_name_as_key: true,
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
        if let Some(to) = self.to.queue() {
            let direct = Parcel::direct(to.clone(), scheduled_for(to, properties));
            return match self.leg {
                Some(leg) => self.on_leg(leg, direct, (delivery, history)).await,
                None => self.moved(from, direct, delivery).await,
            };
        }
        let audience = if *self.to == Destination::Exchange {
            Audience::Bound
        } else {
            Audience::Own
        };
        let (death, properties) = match history.origin() {
            Some(origin) => (
                &self.topology.death_at(&origin, (from, history), audience)?,
                without(&properties, |name| origin.framework.is_failure_header(name)),
            ),
            None => (history.first_death().ok_or(Stay::NotDead)?, properties),
        };
        let properties = copied(reborn(&properties), death, self.stand_ins);
        let direct = Parcel::direct(QueueName(death.queue.clone()), properties);
        let mut parcel = self.replayed(direct, history, death, audience).await?;
        let key = self.stand_ins.routed(&parcel.key);
        if let Some((ttl, queue)) =
            original_ttl(&delivery.properties, death).zip(self.topology.queue(&parcel.own))
            && self.topology.may_restore_ttl(queue, &key, ttl)
        {
            let ttl = ttl.as_millis().to_string();
            parcel.properties = parcel.properties.with_expiration(ttl.into());
        }
        Ok(parcel)
    }

    /// A letter that is meant for its own queue alone still takes its original exchange, if that leads nowhere else.
    async fn replayed(
        &mut self,
        mut direct: Parcel,
        letter: &Message,
        death: &Death,
        audience: Audience,
    ) -> Result<Parcel, Stay> {
        let exchange = original_exchange(death.exchange.raw());
        let key = death.keys.first().map(|key| key.raw().to_owned());
        match self.route(letter, death) {
            Ok(Route::Original(mut others)) => {
                others.retain(|name| *name != direct.own);
                let key = key.clone().unwrap_or_default();
                let is_usable = audience == Audience::Bound
                    || (others.is_empty()
                        && self.topology.is_built_in_exchange(exchange)
                        && self.may_publish(exchange, &key).await);
                if is_usable {
                    return Ok(Parcel {
                        exchange: exchange.to_owned(),
                        key,
                        others,
                        ..direct
                    });
                }
            }
            Ok(Route::Alone) => {}
            Err(Undeliverable::NoExchange(_) | Undeliverable::NoRoute(_))
                if audience == Audience::Own => {}
            Err(reason) => return Err(reason.into()),
        }
        let key = key.unwrap_or_else(|| direct.key.clone());
        // Some releases record the `BCC` of an earlier replay among the keys.
        if death.keys.iter().skip(1).all(|other| *other == death.queue) {
            direct.properties = without(&direct.properties, |name| name == "CC");
        }
        let parcel = self.alone(direct, exchange, key).await?;
        let needs_other_right = parcel.exchange.is_empty() && !exchange.is_empty();
        if needs_other_right && !self.may_publish("", &parcel.key).await {
            return Err(Stay::NoDefaultExchange);
        }
        Ok(parcel)
    }

    /// With `--rekey`, a moved message keeps its key only if the dead-letter exchange of its new queue needs that.
    async fn moved(
        &mut self,
        from: &QueueName,
        direct: Parcel,
        delivery: &Delivery,
    ) -> Result<Parcel, Stay> {
        // Its exchange does not lead to its new queue, so a later replay must not take it.
        let exchange = "";
        if self.keeps_keys {
            // It may come from the holding queue of an abandoned migration.
            let (_, key, properties) = unpark(delivery, &direct.properties, self.stand_ins);
            return self
                .alone(
                    Parcel {
                        properties,
                        ..direct
                    },
                    exchange,
                    key,
                )
                .await;
        }
        let key = delivery.routing_key.to_string();
        let routed = self.stand_ins.routed(&key);
        let target = self.topology.queue(&direct.own);
        if target.is_some_and(|target| self.topology.needs_own_key(from, target, &routed)) {
            return self.alone(direct, exchange, key).await;
        }
        Ok(direct)
    }

    /// To its queue alone, with `key`. The default exchange needs the fewest permissions, and a detour for
    /// `exchange` is the way for a key that would lead to another queue there.
    async fn alone(&mut self, direct: Parcel, exchange: &str, key: String) -> Result<Parcel, Stay> {
        let routed = self.stand_ins.routed(&key);
        let suits_default_exchange = !has_cc(&direct.properties)
            && (key == direct.key || self.topology.is_unused_key(&routed))
            && self.topology.name_as_key(&direct.own, &routed) != NameAsKey::Duplicates;
        if suits_default_exchange {
            return self.by_default_exchange(direct, key);
        }
        self.by_detour(direct, exchange, key).await
    }

    /// By the detour for `exchange`; by the default exchange if that cannot be declared.
    async fn by_detour(
        &mut self,
        direct: Parcel,
        exchange: &str,
        key: String,
    ) -> Result<Parcel, Stay> {
        let exchange = detour(&direct.own, exchange);
        if !self
            .detours
            .open(self.connection, &exchange, &direct.own)
            .await
        {
            return self.by_default_exchange(direct, key);
        }
        let routed = self.stand_ins.routed(&key);
        let needs_name = self.topology.name_as_key(&direct.own, &routed) == NameAsKey::Needed;
        let parcel = Parcel {
            exchange,
            key,
            ..direct
        };
        Ok(if needs_name {
            parcel.beside_name()
        } else {
            parcel
        })
    }

    /// There, `CC` and a key that is the name of another queue would send copies elsewhere.
    fn by_default_exchange(&self, mut direct: Parcel, key: String) -> Result<Parcel, Stay> {
        let is_unused = self.topology.is_unused_key(&self.stand_ins.routed(&key));
        let keeps_all = (is_unused || key == direct.key) && !has_cc(&direct.properties);
        if self.keeps_keys && !keeps_all {
            return Err(Stay::KeyNotKept(direct.own));
        }
        direct.properties = without(&direct.properties, |name| name == "CC");
        Ok(if is_unused {
            Parcel { key, ..direct }.beside_name()
        } else {
            direct
        })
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
        let routed = self.stand_ins.routed(&key);
        let keys = std::iter::once(routed.as_str()).chain(others.iter().map(String::as_str));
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
            if matches!(leg, Leg::Import) {
                let direct = Parcel {
                    properties,
                    ..direct
                };
                return self.by_detour(direct, &exchange, key).await;
            }
            exchange = detour(own, &exchange);
            if !self.detours.open(self.connection, &exchange, own).await {
                return Err(Stay::NoDetour(exchange));
            }
        }
        Ok(Parcel {
            exchange,
            key,
            properties,
            ..direct
        })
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

    /// Where the original exchange of a letter leads now.
    fn route(&mut self, letter: &Message, death: &Death) -> Result<Route, Undeliverable> {
        if let Some((last, route)) = &self.last_route
            && (&last.queue, &last.exchange, &last.keys)
                == (&death.queue, &death.exchange, &death.keys)
        {
            return route.clone();
        }
        let keys: Vec<String> = death
            .keys
            .iter()
            .map(|key| self.stand_ins.routed(key.raw()))
            .collect();
        let (own, address) = (
            QueueName(death.queue.clone()),
            (original_exchange(death.exchange.raw()), keys.as_slice()),
        );
        // It is routed without the headers that a replay removes.
        let mut headers = letter.headers.clone();
        headers.retain(|name, _| !name.contains("-death"));
        let route = self.topology.route_back(&own, address, &headers);
        if !self.topology.routes_by_headers() {
            self.last_route = Some((death.clone(), route.clone()));
        }
        route
    }
}
