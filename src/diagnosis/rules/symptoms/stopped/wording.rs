//! The next step of F2.

use super::Standstill;
use rmqtop_model::{Model, Rmqtop, Stop, StoppedActivity};

pub(super) fn step(model: &Model, stop: &Stop, standstill: &Standstill<'_>) -> String {
    let list = |what| model.aim.quoted(Rmqtop::List(what));
    let has_listener = |protocol: &str| {
        let mut listeners = model.listeners.values().flatten();
        listeners.any(|listener| listener.protocol.raw().starts_with(protocol))
    };
    let has_mqtt_clients = model.connections.last().map_or_else(
        || has_listener("mqtt"),
        |page| {
            let own = page
                .rows
                .iter()
                .filter(|row| stop.vhost.is_none() || row.vhost == stop.vhost);
            own.filter_map(|row| row.protocol.as_ref())
                .any(|protocol| protocol.raw().contains("MQTT"))
        },
    );
    let look: &str = match (stop.activity, stop.consumers) {
        (StoppedActivity::Consuming, Some(0)) => {
            "its consumers are gone: start that application, or restart it if it runs"
        }
        (StoppedActivity::Consuming, Some(_)) => {
            "its consumers are still subscribed: read their log, and restart them if they hang"
        }
        (StoppedActivity::Arriving, _) if has_listener("stream") => {
            "look at what feeds it, since its consumers are only waiting; a named stream producer \
             must continue its publishing ids, or its messages are dropped as duplicates"
        }
        (StoppedActivity::Arriving, _) => {
            "look at what feeds it, since its consumers are only waiting"
        }
        (StoppedActivity::Receiving, _) if has_mqtt_clients => {
            "compare what the publishers send with what the subscribers accept: their topics \
             and filters, and the maximum packet size of MQTT 5"
        }
        (StoppedActivity::Receiving, _) => {
            "compare what the publishers send with what the consumers are bound to"
        }
        _ if standstill.is_cut_off() => {
            "see whether these clients still run, and whether they reach the cluster's \
             address and port; restart those that do not reconnect"
        }
        (StoppedActivity::Publishing, Some(_)) if stop.queue.is_some() => &format!(
            "see with {} whether its publisher still sends, and where to; then check the queue's bindings, or \
             the publisher's log",
            list("publishers")
        ),
        _ => &format!(
            "read the logs of its clients, and restart those that hang; {} shows who is connected",
            list("applications")
        ),
    };
    format!("if that was not intended, {look}")
}
