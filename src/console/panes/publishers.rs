//! Who publishes where: the list, and its sections in the details of queues, exchanges and applications.

use super::queues::group::link_family;
use super::{OfClient, PaneSpec, draw_gathered, gathered};
use crate::details::Page;
use crate::keys::command::CommandSpec;
use crate::panes;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::table::Column;
use rmqtop_model::clients::activity;
use rmqtop_model::definitions::catalog::exchange_name;
use rmqtop_model::queues::family;
use rmqtop_model::text::format;
use rmqtop_model::{
    ApplicationName, Gap, Identity, Model, Moment, Ordered, Publication, QueueName, QueueRow,
    Shown, SourceKind, Subject, Target, VhostName,
};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// How many lines a section has.
const LISTED: usize = 8;

pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Publishers",
        short: "Publishers",
        command: CommandSpec::pane(
            Publishers::ID,
            &[],
            "Who publishes where, the busiest first, with each client's own address.",
        ),
        hint: "<faults> shows who sends unroutable messages; <actions> closes a connection",
        list: &Publishers,
        beside: None,
        runbook: Some("connection-close"),
    },
    draw: |buf, area, scene| {
        draw_gathered::<Publishers>(buf, area, scene, scene.app.model.publisher_gap(scene.at));
    },
    detail: |page, _| page.say(Role::Text, "these channels have closed"),
};

#[derive(Debug)]
struct Publishers;

#[rustfmt::skip]
impl Listing for Publishers {
    type Row<'a> = OfClient<'a, Publication>;
    const ID: &'static str = "publishers";
    const ASKS: &'static [SourceKind] = activity::SOURCES;
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("application", "APPLICATION", 'A', |row| row.identity().map(|client| client.name.to_string()).into(), |row, scene| scene.word(Role::Text, row.identity().map(|client| client.name.to_string()))).names(11, 32),
        Column::<Self>::new("address", "ADDRESS", 'D', |row| row.identity().and_then(|client| client.address()).into(), |row, scene| scene.word(Role::Text, row.identity().and_then(|client| client.address()))).names(15, 44),
        Column::<Self>::new("exchange", "EXCHANGE", 'E', |row| row.exchange.as_ref().map(|name| exchange_name(name.raw()).to_string()).into(), |row, scene| scene.word(Role::Dim, row.exchange.as_ref().map(|name| exchange_name(name.raw()).to_string()))).names(8, 32).drops(1),
        Column::<Self>::new("queue", "QUEUE", 'Q', |row| row.queue().map(|name| name.0.as_str()).into(), |row, scene| row.queue().map_or_else(|| scene.word(Role::Warn, Some("unroutable")), |name| scene.word(Role::Text, Some(name.0.as_str())))).names(12, 40),
        Column::<Self>::new("publish", "PUBLISH", 'B', |row| row.rate.into(), |row, scene| scene.rate(row.rate)).figures(format::RATE_WIDTH),
        Column::<Self>::new("messages", "MESSAGES", 'M', |row| Some(row.messages).into(), |row, scene| scene.count(Some(row.messages))).figures(8).drops(4),
        Column::<Self>::new("routed", "ROUTED", 'T', |row| Some(routed(&row.target)).into(), |row, scene| scene.word(Role::Dim, Some(routed(&row.target)))).words(7).drops(3),
        Column::<Self>::new("vhost", "VHOST", 'V', |row| Value::text(row.vhost.0.raw()), |row, scene| scene.word(Role::Dim, Some(row.vhost.to_string()))).names(5, 20).drops(2),
        Column::<Self>::new("user", "USER", 'U', |row| row.user.as_ref().map(Shown::as_str).into(), |row, scene| scene.word(Role::Dim, row.user.as_ref().map(Shown::as_str))).names(4, 20).drops(5),
        Column::<Self>::new("connection", "CONNECTION", 'C', |row| row.connection.as_ref().map(Shown::as_str).into(), |row, scene| scene.word(Role::Dim, row.connection.as_ref().map(Shown::as_str))).names(10, 60).drops(6),
        Column::<Self>::new("family", "FAMILY", 'F', |row| row.identity().map(|client| client.application.pattern().to_string()).into(), |row, scene| scene.word(Role::Dim, row.identity().map(|client| client.application.pattern().to_string()))).drops(7),
    ];

    fn rows(app: &App, at: Moment) -> Cow<'_, [Self::Row<'_>]> {
        let model = &app.model;
        let rows = model.publications(at).into_iter().filter(|row| row.target != Target::Exchange);
        rows.map(|row| OfClient { row, model }).collect()
    }

    fn health(row: &Self::Row<'_>) -> Health {
        Health::of(row.target != Target::Nowhere)
    }

    fn loaded(app: &App) -> Loaded {
        gathered::<Self>(app, Model::publisher_gap)
    }

    fn subject(row: &Self::Row<'_>) -> Subject {
        row.connection.clone().map_or(Subject::Clients, Subject::Connection)
    }

    fn text(row: &Self::Row<'_>, text: &mut String) {
        panes::words_of::<Self>(row, text);
    }
}

impl<'a> OfClient<'a, Publication> {
    fn identity(&self) -> Option<Cow<'a, Identity>> {
        Some(
            self.model
                .identity_at(self.connection.as_ref()?, self.user.as_ref()),
        )
    }
}

const fn routed(target: &Target) -> &'static str {
    match target {
        Target::Queue(_) => "yes",
        Target::Nowhere => "no",
        Target::Towards(_) | Target::Exchange => "perhaps",
    }
}

/// The rows for which `key` gives one, added up by it; the busiest first.
fn totals<'a, K: Ord>(
    page: &Page<'a>,
    key: impl Fn(&OfClient<'a, Publication>) -> Option<K>,
) -> Vec<(K, Publication)> {
    let model = &page.scene.app.model;
    let mut sums: BTreeMap<K, Publication> = BTreeMap::new();
    for row in model.publications(page.scene.at) {
        if let Some(key) = key(&OfClient { row, model }) {
            sums.entry(key)
                .and_modify(|sum| sum.add(row))
                .or_insert_with(|| row.clone());
        }
    }
    let mut sums = Vec::from_iter(sums);
    sums.order_by_key(|(_, sum)| sum.rank());
    sums
}

/// Its rate, or its count if it is too slow for one.
fn amount(row: &Publication) -> String {
    let rate = row.rate.filter(|rate| *rate > 0.0).map(format::rate);
    let amount = rate.unwrap_or_else(|| format!("{} so far", format::count(row.messages)));
    match row.target {
        Target::Nowhere => format!("{amount} unroutable"),
        Target::Towards(_) => format!("up to {amount}"),
        Target::Exchange | Target::Queue(_) => amount,
    }
}

/// Writes a line for each application and machine. Returns whether there is any.
fn section(
    page: &mut Page<'_>,
    title: &str,
    vhost: &VhostName,
    is_meant: impl Fn(&Publication) -> bool,
) -> bool {
    let lines = totals(page, |row| {
        (row.vhost == *vhost && is_meant(row)).then(|| {
            let client = row
                .identity()
                .map(|client| (client.application.clone(), client.address()));
            (client, row.target == Target::Nowhere)
        })
    });
    if lines.is_empty() {
        return false;
    }
    dated_heading(page, title);
    page.some(&lines, LISTED, |page, ((client, _), sum)| match client {
        Some((name, address)) => {
            client_line(page, &amount(sum), address.as_deref(), name, name.text());
        }
        None => closed_channels(page, sum),
    });
    say_gap(page);
    true
}

/// Counters are read less often than the figures around them.
pub(super) fn dated_heading(page: &mut Page<'_>, title: &str) {
    let age = page
        .scene
        .app
        .model
        .activity_age(page.scene.at)
        .filter(|age| age.as_secs() >= 5);
    page.heading(&age.map_or_else(
        || title.to_owned(),
        |age| format!("{title}, up to {} ago", format::short_age(age)),
    ));
}

/// The broker forgets who a closed channel was, but HAProxy logs each session.
fn closed_channels(page: &mut Page<'_>, sum: &Publication) {
    page.say(
        Role::Text,
        &format!("{} or more by channels that have closed since", amount(sum)),
    );
    let machines = page.scene.app.model.brief_clients(page.scene.at);
    if machines.is_empty() {
        page.say(
            Role::Dim,
            "if they connect each time, :logs shows their logins",
        );
    }
    page.some(&machines, 3, |page, (address, rate)| {
        page.say(
            Role::Text,
            &format!(
                "perhaps {address}: it opens and closes connections, {}",
                format::rate(*rate)
            ),
        );
    });
}

fn client_line(
    page: &mut Page<'_>,
    amount: &str,
    address: Option<&str>,
    name: &ApplicationName,
    label: &Shown,
) {
    let lead = page.scene.span_raw(
        Role::Text,
        format!("{amount:<10} {:<15} ", address.unwrap_or("inside")),
    );
    page.link(vec![lead], name.clone().into(), label.as_str(), Vec::new());
}

/// Returns whether publishers are missing.
fn say_gap(page: &mut Page<'_>) -> bool {
    match page.scene.app.model.publisher_gap(page.scene.at) {
        Some(Gap::Pending) => page.say(
            Role::Dim,
            &format!("publishers: {}", panes::unasked(&page.scene)),
        ),
        Some(gap) => page.say(Role::Dim, &gap.to_string()),
        None => return false,
    }
    true
}

/// The broker does not count where clients without channels publish, but their bytes show who may be the one.
pub(super) fn uncounted(page: &mut Page<'_>, vhost: &VhostName, exchanges: &[&str]) {
    let model = &page.scene.app.model;
    if model.publisher_gap(page.scene.at) == Some(Gap::Pending) {
        return;
    }
    let mut senders: BTreeMap<_, f64> = BTreeMap::new();
    let rows = model
        .connections
        .last()
        .into_iter()
        .flat_map(|list| &list.rows);
    for row in rows.filter(|row| row.vhost.as_ref() == Some(vhost) && row.received > Some(0.0)) {
        // MQTT cannot publish to the default exchange.
        let is_ruled_out = |protocol: &Shown| match protocol.raw() {
            "stream" => model.stream_clients.last().is_some(),
            "MQTT" => !exchanges.iter().any(|name| !name.is_empty()),
            _ => false,
        };
        if row
            .login()
            .uncounted
            .is_some_and(|protocol| !is_ruled_out(&protocol))
        {
            let client = model.identity_of(row);
            *senders
                .entry((
                    client.name.clone(),
                    client.address(),
                    client.application.clone(),
                ))
                .or_default() += row.received.unwrap_or_default();
        }
    }
    let mut senders = Vec::from_iter(senders);
    senders.order_by(|one, other| other.1.total_cmp(&one.1));
    if !senders.is_empty() {
        page.say(
            Role::Dim,
            "The broker does not say where in the vhost these send:",
        );
    }
    page.some(&senders, 3, |page, ((own, address, name), bytes)| {
        client_line(
            page,
            &format::byte_rate(*bytes),
            address.as_deref(),
            name,
            own,
        );
    });
}

/// Says why no publisher is listed.
pub(super) fn say_none(page: &mut Page<'_>) {
    if !say_gap(page) {
        page.say(Role::Dim, "no open AMQP channel has published here");
    }
}

/// Returns whether it has known publishers.
pub(super) fn of_queue(page: &mut Page<'_>, queue: &QueueRow) -> bool {
    section(page, "Published by", &queue.vhost, |row| {
        row.queue() == Some(&queue.name)
    })
}

/// The publishers of a queue that dead-letters to the one on screen.
pub(super) fn through_queue(page: &mut Page<'_>, vhost: &VhostName, queue: &QueueName) {
    section(page, &format!("Published through {queue}"), vhost, |row| {
        row.queue() == Some(queue)
    });
}

pub(super) fn of_exchange(page: &mut Page<'_>, vhost: &VhostName, exchange: &str) {
    let is_meant = |row: &Publication| {
        row.queue().is_none() && row.exchange.as_ref().map(Shown::raw) == Some(exchange)
    };
    if !section(page, "Published by", vhost, is_meant) {
        page.heading("Published by");
        say_none(page);
    }
    uncounted(page, vhost, &[exchange]);
}

pub(super) fn of_application(page: &mut Page<'_>, name: &ApplicationName) {
    let is_own = |row: &OfClient<'_, Publication>| {
        row.identity()
            .is_some_and(|client| client.application == *name)
    };
    let lost = totals(page, |row| {
        (row.target == Target::Nowhere && is_own(row))
            .then_some((row.vhost.clone(), row.exchange.clone()?))
    });
    let queues = totals(page, |row| {
        is_own(row).then_some((row.vhost.clone(), row.queue()?.clone()))
    });
    page.heading("Publishes to");
    page.some(&lost, LISTED, |page, ((vhost, exchange), sum)| {
        let rest = page.scene.span(Role::Warn, format!("  {}", amount(sum)));
        page.link(
            Vec::new(),
            Subject::exchange(vhost, exchange.raw()),
            exchange_name(exchange.raw()).as_str(),
            vec![rest],
        );
    });
    let families = family::group(&queues, |((vhost, queue), _)| (vhost, queue.0.raw()));
    page.some(&families, LISTED, |page, group| {
        let ((vhost, queue), first) = group.first;
        let mut sum = first.clone();
        group
            .members
            .iter()
            .skip(1)
            .for_each(|(_, other)| sum.add(other));
        link_family(page, group, (vhost, queue), &amount(&sum));
    });
    if !say_gap(page) && queues.is_empty() && lost.is_empty() {
        page.say(Role::Dim, "nothing that the broker has counted");
    }
}
