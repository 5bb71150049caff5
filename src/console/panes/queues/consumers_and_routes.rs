//! What a queue's details say about its neighbours: who consumes it, what feeds it, and where its dead
//! letters go.

use crate::details::Page;
use crate::panes::{publishers, readers};
use crate::theme::Role;
use ratatui::text::Span;
use rmqtop_forecast::routing::topology;
use rmqtop_model::definitions::catalog::exchange_name;
use rmqtop_model::text::format;
use rmqtop_model::text::words::count;
use rmqtop_model::{
    ApplicationName, Binding, ChannelRow, ClientOrigin, Consumer, IntoTree, Model, Ordered,
    QueueFlow, QueueReport, QueueRow, Route, Settings, Shown, Subject,
};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of applications, consumers and bindings listed; there may be thousands.
const LISTED: usize = 50;
/// How many kinds of consumers are listed for an application.
const CONSUMERS: usize = 5;

type ChannelsByName<'a> = BTreeMap<&'a Shown, &'a ChannelRow>;

pub(super) fn write(page: &mut Page<'_>, row: &QueueRow, report: &QueueReport) {
    if row.is_stream() {
        readers::of_stream(page, row);
    }
    let is_listed = publishers::of_queue(page, row);
    let feeders = feeders(page, row, &report.bindings);
    // A queue without consumers passes on all that it gets.
    for delay in feeders
        .iter()
        .filter(|queue| queue.figures.consumers == Some(0))
    {
        publishers::through_queue(page, &delay.vhost, &delay.name);
    }
    consumers(page, row, report);
    bindings(page, row, &report.bindings);
    for queue in feeders {
        let lead = page.scene.span(Role::Dim, "dead letters of ");
        link(page, vec![lead], queue.subject(), "");
    }
    if !is_listed {
        publishers::say_none(page);
    }
    let exchanges: Vec<&str> = report
        .bindings
        .iter()
        .map(|binding| binding.source.raw())
        .collect();
    publishers::uncounted(page, &row.vhost, &exchanges);
    if !row.is_stream() {
        dead_letters(page, row, report);
    }
}

/// Writes a row that opens a queue, with its length, and `note` or else its consumers.
pub(crate) fn link(page: &mut Page<'_>, lead: Vec<Span<'static>>, queue: Subject, note: &str) {
    let row = page.scene.app.model.queue_row(&queue);
    let figures = row.map(QueueRow::figures);
    let state = if row.is_some_and(QueueRow::is_stream) {
        "kept"
    } else {
        "ready"
    };
    let ready = figures
        .and_then(|it| it.ready)
        .map(|it| format!("{} {state}", format::count(it)));
    let consumers = figures
        .and_then(|it| it.consumers)
        .map(|it| count(it, "consumer"));
    let note = Some(note.to_owned())
        .filter(|it| !it.is_empty())
        .or(consumers);
    let words: Vec<String> = ready.into_iter().chain(note).collect();
    let (name, rest) = (
        Shown::new(&queue.name()),
        page.scene
            .span(Role::Dim, format!("  {}", words.join(", "))),
    );
    page.link(lead, queue, name.as_str(), vec![rest]);
}

fn consumers(page: &mut Page<'_>, row: &QueueRow, report: &QueueReport) {
    page.heading("Consumed by");
    let Some(consumers) = &report.consumers else {
        return page.say(
            Role::Dim,
            "not known: the broker keeps no statistics, or does not show them to this user",
        );
    };
    if consumers.is_empty() {
        let is_polled = row.figures().delivered > Some(0.0);
        return page.say(
            Role::Text,
            if is_polled {
                "nobody subscribes now; clients may poll it"
            } else {
                "nobody"
            },
        );
    }
    let mut applications: BTreeMap<ApplicationName, Vec<&Consumer>> = BTreeMap::new();
    for consumer in consumers {
        let Some(connection) = connection_name(consumer) else {
            continue;
        };
        let name = page
            .scene
            .app
            .model
            .application_at(&connection, consumer.user.as_ref());
        applications.entry(name).or_default().push(consumer);
    }
    let mut applications = Vec::from_iter(applications);
    let channels = channels(&page.scene.app.model);
    put_laggards_first(&mut applications, &channels);
    page.some(&applications, LISTED, |page, (name, own)| {
        application(page, row, name, own, &channels);
    });
    let unnamed = consumers
        .iter()
        .filter(|consumer| connection_name(consumer).is_none())
        .count();
    if unnamed > 0 {
        page.say(
            Role::Text,
            &format!(
                "{} whose connection the broker does not name: it uses AMQP 1.0, or is just opening or closing",
                count(unnamed, "consumer")
            ),
        );
    }
    if let Some(share) = report.figures.capacity {
        page.say(
            Role::Dim,
            &format!("consumer capacity {:.0}%", share * 100.0),
        );
    }
}

/// How a consumer takes messages, and how it reaches the broker.
fn consumer(page: &Page<'_>, row: &QueueRow, consumer: &Consumer) -> String {
    let prefetch = match consumer.prefetch {
        Some(0) => "unlimited prefetch".to_owned(),
        Some(limit) => format!("prefetch {}", format::count(limit)),
        None => "prefetch not known".to_owned(),
    };
    let acks = match consumer.acknowledges {
        Some(true) => "manual ack",
        Some(false) => "auto-ack",
        None => "ack mode not known",
    };
    let route = consumer.ends.zip(consumer.node.as_ref());
    let route = route.and_then(|(ends, node)| page.scene.app.model.route_between(ends, node));
    let identity = connection_name(consumer)
        .map(|name| page.scene.app.model.identity_at(&Shown::new(&name), None));
    let from = identity
        .and_then(|identity| identity.origin)
        .map(|origin| match (origin, route) {
            (ClientOrigin::Own(own), Some(Route::Through(host))) => {
                format!("from {own} through HAProxy on {host}")
            }
            (ClientOrigin::Balancer(_), Some(Route::Through(host))) => {
                format!("through HAProxy on {host}")
            }
            _ => format!("from {origin}"),
        });
    // The stream protocol has credits, and the stream keeps what was read.
    let is_reader = row.is_stream() && consumer.acknowledges == Some(false);
    let waiting =
        (consumer.active == Some(false)).then(|| "waiting: another consumer is active".to_owned());
    let words: Vec<String> = [
        (!is_reader).then(|| format!("{prefetch}, {acks}")),
        waiting,
        from,
    ]
    .into_iter()
    .flatten()
    .collect();
    words.join(", ")
}

fn bindings(page: &mut Page<'_>, row: &QueueRow, bindings: &[Binding]) {
    page.heading("Fed by");
    // Every queue is bound to the default exchange, so that binding is left out.
    let made: Vec<&Binding> = bindings.iter().filter(|it| !it.source.is_empty()).collect();
    if made.is_empty() {
        page.say(Role::Dim, "only the default exchange, by the queue's name");
    }
    page.some(&made, LISTED, |page, binding| {
        let arguments = Some(&binding.arguments).filter(|it| !it.is_empty());
        let arguments = arguments
            .and_then(|it| serde_json::to_string(it).ok())
            .unwrap_or_default();
        let words = format!("  {}  {}", binding.key, Shown::new(&arguments));
        let rest = page.scene.span_raw(Role::Text, words.trim_end());
        page.link(
            Vec::new(),
            Subject::exchange(&row.vhost, binding.source.raw()),
            binding.source.as_str(),
            vec![rest],
        );
    });
}

fn dead_letters(page: &mut Page<'_>, row: &QueueRow, report: &QueueReport) {
    let (model, now) = (&page.scene.app.model, page.scene.at);
    page.heading("Dead letters");
    let settings = Settings::of(
        row.queue_type.as_ref(),
        &report.arguments,
        &report.effective,
        model.series(now),
    );
    let Some(target) = settings.dead_letter else {
        return page.say(Role::Dim, "what is rejected or expires is dropped");
    };
    let key = target.key.as_ref().map_or_else(
        || "  with their own keys".to_owned(),
        |key| format!("  {}", Shown::new(key)),
    );
    let (exchange, rest) = (
        Subject::exchange(&row.vhost, &target.exchange),
        page.scene.span_raw(Role::Dim, key),
    );
    page.link(
        Vec::new(),
        exchange,
        exchange_name(&target.exchange).as_str(),
        vec![rest],
    );
    let is_open = target.exchange.is_empty() && target.key.is_none();
    let Some(queues) = topology::dead_letter_queues(model, (&row.vhost, &row.name), &target, now)
        .filter(|_| !is_open)
    else {
        return;
    };
    if queues.is_empty() {
        page.say(
            Role::Warn,
            "they reach no queue from there: no binding has their key",
        );
    }
    page.some(&queues, LISTED, |page, (name, is_certain)| {
        let lead = page
            .scene
            .span(Role::Dim, if *is_certain { "→ " } else { "→ some to " });
        link(page, vec![lead], Subject::queue(&row.vhost, name), "");
    });
}

/// Only AMQP 0-9-1 has a channel, whose name begins with that of its connection.
fn connection_name(consumer: &Consumer) -> Option<String> {
    let channel = consumer
        .channel
        .as_ref()
        .map(Shown::raw)
        .filter(|name| !name.is_empty());
    let by_channel = channel.map(|name| {
        name.rsplit_once(" (")
            .map_or(name, |(connection, _)| connection)
            .to_owned()
    });
    by_channel.or_else(|| {
        consumer
            .ends
            .map(|ends| format!("{} -> {}", ends.client, ends.broker).to_uppercase())
    })
}

fn application(
    page: &mut Page<'_>,
    row: &QueueRow,
    name: &ApplicationName,
    own: &[&Consumer],
    channels: &ChannelsByName<'_>,
) {
    let rest = page
        .scene
        .span(Role::Dim, format!("  {}", count(own.len(), "consumer")));
    page.link(
        Vec::new(),
        name.clone().into(),
        name.text().as_str(),
        vec![rest],
    );
    // Tags are long and say little, so only a filter brings them up.
    let is_searched = !page.scene.app.filter_in_force().is_empty();
    let tagged = |it: &Consumer| {
        if is_searched {
            format!("{}: ", it.tag)
        } else {
            String::new()
        }
    };
    let mut seen = BTreeSet::new();
    let mut lines = Vec::new();
    for member in own {
        let channel = channel_of(channels, member);
        let words = tagged(member)
            + &channel.and_then(progress).unwrap_or_default()
            + &consumer(page, row, member);
        if seen.insert(words.clone()) {
            lines.push((
                if channel.is_some_and(is_holding) {
                    Role::Warn
                } else {
                    Role::Dim
                },
                words,
            ));
        }
    }
    page.some(&lines, CONSUMERS, |page, (role, words)| {
        page.say(*role, words);
    });
}

fn channels(model: &Model) -> ChannelsByName<'_> {
    let rows = model
        .channels
        .last()
        .into_iter()
        .flat_map(|list| &list.rows);
    rows.map(|channel| (&channel.name, channel)).into_map()
}

fn put_laggards_first(
    applications: &mut [(ApplicationName, Vec<&Consumer>)],
    channels: &ChannelsByName<'_>,
) {
    let rank = |consumer: &&Consumer| {
        Reverse(
            channel_of(channels, consumer)
                .map(|channel| (is_holding(channel), channel.unacknowledged)),
        )
    };
    for (_, own) in &mut *applications {
        own.order_by_key(rank);
    }
    applications.order_by_key(|(_, own)| own.first().map(rank));
}

fn channel_of<'a>(channels: &ChannelsByName<'a>, consumer: &Consumer) -> Option<&'a ChannelRow> {
    let name = consumer
        .channel
        .as_ref()
        .filter(|_| consumer.acknowledges == Some(true))?;
    channels.get(name).copied()
}

fn is_holding(channel: &ChannelRow) -> bool {
    channel.unacknowledged > Some(0) && channel.acknowledged == Some(0.0)
}

/// The broker counts for a whole channel, which may have several consumers.
fn progress(channel: &ChannelRow) -> Option<String> {
    let whose = if channel.consumers > Some(1) {
        "its shared channel "
    } else {
        ""
    };
    Some(format!(
        "{whose}holds {}, acks {}; ",
        format::count(channel.unacknowledged?),
        format::rate(channel.acknowledged?)
    ))
}

/// The queues with messages whose dead letters come here. The broker counts those as nobody's publishing.
fn feeders<'a>(page: &Page<'a>, row: &QueueRow, bindings: &[Binding]) -> Vec<&'a QueueFlow> {
    let model = &page.scene.app.model;
    let near = model
        .sampled_queues(page.scene.at)
        .iter()
        .filter(|queue| queue.vhost == row.vhost && queue.name != row.name);
    near.filter_map(|queue| Some((queue, queue.settings().dead_letter?)))
        .filter(|(_, target)| {
            if target.exchange.is_empty() {
                target.key.as_deref() == Some(row.name.0.raw())
            } else {
                bindings
                    .iter()
                    .any(|binding| binding.source.raw() == target.exchange)
            }
        })
        .take(LISTED)
        .filter(|(queue, target)| {
            let reached = topology::dead_letter_queues(
                model,
                (&queue.vhost, &queue.name),
                target,
                page.scene.at,
            );
            reached
                .into_iter()
                .flatten()
                .any(|(name, _)| name == row.name)
        })
        .map(|(queue, _)| queue)
        .collect()
}
