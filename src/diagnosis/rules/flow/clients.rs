//! Clients that misuse the broker: D23 (a connection runs out of channels) and D24 (connections churn).

use crate::facts::{ClientFact, Fact};
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::text::words::some;
use rmqtop_model::{
    ChannelUse, ConsumingClient, IntoTree, Model, Moment, QueueFlow, SourceKind, Subject,
};
use rmqtop_runbooks::Runbook;
use std::collections::BTreeMap;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Flow],
    D23 [Late] {
        title: "a connection is close to its channel limit",
        impact: "At the limit the client cannot open another channel, and each one costs the broker memory",
        needs: "The management API with statistics. At most 5000 connections.",
        next: "Make the client close or reuse its channels. connection-close frees them until then.",
        plans: [ConnectionClose],
        check: "Whether the Channels pane shows traffic or consumers on most of them. If not, the client opens channels \
            and never closes them.",
        origin: "RabbitMQ documentation, Channels: channel leaks.",
    }
    D24 [Late] {
        title: "clients open and close connections all the time",
        impact: "Every handshake costs the broker CPU time, and the load balancers may run out of ports",
        needs: "The management API with statistics.",
        next: "Make the client keep its connection; the brokers' logs name its user. connection-limit 0 \
            --user USER keeps all clients of that user out meanwhile.",
        plans: [ConnectionLimit],
        check: "Whether a client connects for each message, or crashes and reconnects.",
        origin: "Alert rules of the RabbitMQ cluster operator: HighConnectionChurn.",
    }
};

/// A client may ask for a limit below this because it needs exactly that many channels.
const FEW_CHANNELS: u64 = 16;

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let Some(flow) = model.current_flow(now) else {
        return Vec::new();
    };
    let churn = flow.totals.churn().map(|opened| {
        let title = ClientFact::Churn { opened };
        let open = flow.totals.connections;
        let clients = labels(model, &flow.newest_clients);
        Finding::new(Rule::D24, Severity::Warning, Subject::Clients, title)
            .evidence(open.map(|open| ClientFact::OpenConnections { open }))
            .evidence((!clients.is_empty()).then_some(ClientFact::NewestClients { clients }))
            .evidence(whereabouts(model, &flow.newest_clients))
    });
    flow.channel_users
        .iter()
        .filter_map(|usage| leak(model, usage))
        .chain(churn)
        .collect()
}

fn leak(model: &Model, usage: &ChannelUse) -> Option<Finding> {
    let ChannelUse {
        client,
        channels,
        limit,
    } = usage;
    let connection = &client.connection;
    (*limit >= FEW_CHANNELS && channels * 10 >= limit * 9).then(|| {
        let title = ClientFact::ChannelLeak {
            client: client.describe(model),
            channels: *channels,
            limit: *limit,
        };
        Finding::new(
            Rule::D23,
            Severity::Warning,
            Subject::Connection(connection.clone()),
            title,
        )
        .evidence(whereabouts(model, std::slice::from_ref(client)))
        .also_about([client.identity(model).application])
        .answered_by(Runbook::ConnectionClose.command().word(connection))
    })
}

/// The first few of their labels.
pub(crate) fn describe(model: &Model, clients: &[ConsumingClient]) -> String {
    some(labels(model, clients))
}

/// The names of these clients, with one for each family.
pub(crate) fn labels(model: &Model, clients: &[ConsumingClient]) -> Vec<String> {
    let mut families: BTreeMap<_, Vec<&ConsumingClient>> = BTreeMap::new();
    for client in clients {
        families
            .entry(client.identity(model).application)
            .or_default()
            .push(client);
    }
    let labels = families.iter().filter_map(|(family, members)| {
        let first = members.first()?.describe(model);
        let is_one = members.iter().all(|member| member.describe(model) == first);
        Some(if is_one {
            first
        } else {
            format!("{} x{}", family.pattern(), members.len())
        })
    });
    labels.collect()
}

/// The machines of these clients, unless their names say it.
pub(crate) fn whereabouts(model: &Model, clients: &[ConsumingClient]) -> Option<Fact> {
    let identities = clients.iter().map(|client| client.identity(model));
    let untold = identities.filter(|identity| identity.is_named || clients.len() > 1);
    let origins = untold.filter_map(|identity| identity.origin).into_set();
    (!origins.is_empty()).then(|| ClientFact::ConnectedFrom { origins }.into())
}

/// Whether a finding names a client of which only the load balancer's address is known.
pub(crate) fn needs_addresses(model: &Model, now: Moment) -> bool {
    let is_hidden = |client: &ConsumingClient| client.identity(model).is_hidden();
    model.current_flow(now).is_some_and(|flow| {
        let leaking = flow
            .channel_users
            .iter()
            .filter(|usage| leak(model, usage).is_some());
        let mut named = leaking
            .map(|usage| &usage.client)
            .chain(&flow.unrouted_by)
            .chain(&flow.newest_clients);
        let is_stuck = || {
            model
                .undrained_queues(now)
                .iter()
                .any(|found| found.symptom.is_some() && found.queue.clients().iter().any(is_hidden))
        };
        named.any(is_hidden)
            || (flow
                .queues
                .iter()
                .flat_map(QueueFlow::clients)
                .any(is_hidden)
                && is_stuck())
    })
}
